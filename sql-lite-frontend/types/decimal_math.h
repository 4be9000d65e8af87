/* SPDX-License-Identifier: Apache-2.0 */
/* decimal_math.h: rounding and remainders of decimals. False: more than DECIMAL_MOST digits. */
#ifndef SDB_SQL_TYPES_DECIMAL_MATH_H
#define SDB_SQL_TYPES_DECIMAL_MATH_H

#include "engine/base/decimal.h"

/* DECIMAL_HALF_UP rounds a tie away from zero. */
enum decimal_rounding { DECIMAL_HALF_UP, DECIMAL_TRUNCATE, DECIMAL_FLOOR, DECIMAL_CEILING };

/* Gives it exactly `places` places. A negative count rounds to tens, hundreds and so on. */
bool sdb__decimal_rescale(struct decimal *d, int places, enum decimal_rounding rounding);
/* The result keeps the sign of *d. The divisor must not be 0. */
bool sdb__decimal_remainder(struct decimal *d, const struct decimal *divisor);

#endif
