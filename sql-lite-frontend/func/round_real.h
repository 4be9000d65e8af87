/* SPDX-License-Identifier: Apache-2.0 */
/* round_real.h: round() of a real without printing it, for both executors. */
#ifndef SDB_SQL_FUNC_ROUND_REAL_H
#define SDB_SQL_FUNC_ROUND_REAL_H

#include <math.h>
#include <stdbool.h>

/*
 * The double nearest to `r` rounded to 1 or more places, with ties away from zero. False: it has
 * too many digits. The rounded product cannot cross a half, but may land on one; its exact error
 * then decides.
 */
static inline bool round_to_places(double r, int places, double *out)
{
    static const double powers[] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11};
    double scaled, whole, rest;

    if (places >= (int)(sizeof powers / sizeof *powers)) return false;
    scaled = fabs(r) * powers[places];
    if (!(scaled < 0x1p50)) return false;
    whole = (double)(long long)scaled;
    rest = scaled - whole;
    whole += rest == 0.5 ? fma(fabs(r), powers[places], -scaled) >= 0 : rest > 0.5;
    *out = copysign(whole / powers[places], r);
    return true;
}

#endif
