/* SPDX-License-Identifier: Apache-2.0 */
/* csv_scan.h: splits one row of delimited text into cells. */
#ifndef SDB_ENGINE_FORMATS_TABULAR_CSV_SCAN_H
#define SDB_ENGINE_FORMATS_TABULAR_CSV_SCAN_H

#include <stddef.h>

#include "engine/text/text_cell.h"

struct csv_dialect {
    char separator;
    char quote;    /* 0: none */
    char line_end; /* 0: LF, CR LF or CR */
    char escape;   /* in a quoted cell, it precedes a quote, a line end or itself; 0: none */
    bool refuses_backslash; /* a stray quote after a backslash is malformed */
    /* If not 0, the row is known to end with its line, and only so many cells are split off. */
    uint16_t cells_wanted;
};

struct csv_row {
    struct text_cell *cells; /* set by the caller: room for SDB_IMPORT_COLUMNS_MAX + 1 */
    unsigned count;
    size_t size;          /* of the row's text; of its first line after SCAN_BAD */
    uint64_t lines;       /* line ends in that text */
    bool has_escapes;     /* some cell is_escaped */
    bool has_stray_quote; /* a quoted cell held a quote that was not doubled */
    bool is_cut;          /* it has more than `cells_wanted` */
    const char *problem;  /* after SCAN_BAD; static storage */
};

/*
 * Scans the row at `at`, which is before `end`. The text is not changed, and must be followed by
 * INPUT_PADDING readable bytes. `is_last`: no more text follows, so SCAN_MORE is not returned.
 */
enum scan_result sdb__csv_scan(const struct csv_dialect *dialect, const char *at, const char *end,
                               bool is_last, struct csv_row *row);

/* Writes a cell's text without its escapes to `to`, which may be the text itself. */
void sdb__csv_unescape(struct text_cell *cell, const struct csv_dialect *dialect, char *to);

#endif
