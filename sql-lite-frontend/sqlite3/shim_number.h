/* SPDX-License-Identifier: Apache-2.0 */
/* shim_number.h: the numeric conversions of sqlite3_mprintf. */
#ifndef SDB_SQLITE3_SHIM_NUMBER_H
#define SDB_SQLITE3_SHIM_NUMBER_H

#include "sql-lite-frontend/sqlite3/shim.h"

struct directive {
    int width, precision; /* precision -1: none */
    int longs;            /* the number of "l" */
    char sign;            /* of a positive number: '+', ' ' or 0 */
    bool left, zeros, alternate /* # */, exact /* ! */, thousands /* , */;
};

/* `conversion` is one of "dir", for which `value` is signed, or of "uoxXp". */
void shim_format_integer(sqlite3_str *out, const struct directive *d, char conversion,
                         unsigned long long value);
/* `conversion` is one of "eEfgG". */
void shim_format_real(sqlite3_str *out, const struct directive *d, char conversion, double real);

#endif
