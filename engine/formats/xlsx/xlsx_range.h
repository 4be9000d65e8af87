/* SPDX-License-Identifier: Apache-2.0 */
/* xlsx_range.h: references to cells, such as B2 and B2:E10. Rows and columns count from 1. */
#ifndef SDB_ENGINE_FORMATS_XLSX_XLSX_RANGE_H
#define SDB_ENGINE_FORMATS_XLSX_XLSX_RANGE_H

#include <stdint.h>

#include "engine/base/status.h"

enum { SHEET_COLUMNS_MAX = 16384, SHEET_ROWS_MAX = 1 << 24 };

struct xlsx_range {
    uint64_t first_row, last_row, first_column, last_column;
};

struct xlsx_cell_name {
    char text[24];
};

/* Moves past the letters of a column. Returns 0 if there are none; the result may be past XFD. */
uint64_t sdb__xlsx_take_column(const char **at);
/* Reads B2:E10, B2:E, B2:, B:E, 2:10 or B2. NULL is the whole sheet. SDB_INVALID. */
SDB_MUST_USE sdb_status sdb__xlsx_range_parse(const char *text, struct xlsx_range *out);
struct xlsx_cell_name sdb__xlsx_cell_name(uint64_t row, uint64_t column);

#endif
