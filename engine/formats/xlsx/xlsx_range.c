/* SPDX-License-Identifier: Apache-2.0 */
/* xlsx_range.c: reads and writes A1 notation. */
#include "engine/formats/xlsx/xlsx_range.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/ascii.h"

enum { COLUMN_LETTERS = 26 };

uint64_t sdb__xlsx_take_column(const char **at)
{
    uint64_t column = 0;

    for (; ascii_is_alpha(**at) && column <= SHEET_COLUMNS_MAX; ++*at)
        column = column * COLUMN_LETTERS + (uint64_t)(ascii_to_upper(**at) - 'A' + 1);
    return column;
}

/* A row or column that is left out keeps its value. */
static const char *take_range_corner(const char *at, uint64_t *row, uint64_t *column)
{
    at += *at == '$' && ascii_is_alpha(at[1]);
    if (ascii_is_alpha(*at)) *column = sdb__xlsx_take_column(&at);
    at += *at == '$' && ascii_is_digit(at[1]);
    if (!ascii_is_digit(*at)) return at;
    for (*row = 0; ascii_is_digit(*at) && *row <= SHEET_ROWS_MAX; at++)
        *row = *row * 10 + (uint64_t)(*at - '0');
    return at;
}

sdb_status sdb__xlsx_range_parse(const char *text, struct xlsx_range *out)
{
    const char *at;

    *out = (struct xlsx_range){1, SHEET_ROWS_MAX, 1, SHEET_COLUMNS_MAX};
    if (!text) return SDB_OK;
    at = take_range_corner(text, &out->first_row, &out->first_column);
    at = take_range_corner(*at == ':' ? at + 1 : text, &out->last_row, &out->last_column);
    if (*text && !*at && out->first_row && out->first_row <= out->last_row &&
        out->last_row <= SHEET_ROWS_MAX && out->first_column <= out->last_column &&
        out->last_column <= SHEET_COLUMNS_MAX)
        return SDB_OK;
    return FAIL(SDB_INVALID, "the range must name its top left and bottom right cells, as in "
                "B2:E10, B2:E or B:E");
}

struct xlsx_cell_name sdb__xlsx_cell_name(uint64_t row, uint64_t column)
{
    char letters[sizeof "XFD"] = "", *first = letters + sizeof letters - 1;
    struct xlsx_cell_name name;

    assert(column <= SHEET_COLUMNS_MAX);
    for (; column && first > letters; column = (column - 1) / COLUMN_LETTERS)
        *--first = (char)('A' + (column - 1) % COLUMN_LETTERS);
    (void)snprintf(name.text, sizeof name.text, "%s%" PRIu64, first, row);
    return name;
}
