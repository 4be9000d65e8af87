/* SPDX-License-Identifier: Apache-2.0 */
/* csv_sniff.h: guesses the dialect of delimited text, and where its table starts. */
#ifndef SDB_ENGINE_FORMATS_TABULAR_CSV_SNIFF_H
#define SDB_ENGINE_FORMATS_TABULAR_CSV_SNIFF_H

#include "engine/formats/tabular/csv_scan.h"
#include "engine/formats/tabular/import_config.h"

enum { SNIFF_ROWS = 256, SNIFF_BYTES = 1 << 20 };

struct csv_guess {
    struct csv_dialect dialect;
    char rival;           /* another separator that fits equally well; 0: none */
    bool has_rows;        /* the sample holds a complete row that is not blank */
    size_t offset;        /* of the table's first row in the sample */
    uint64_t lines;       /* before that row */
    unsigned titles;      /* rows before it that are not blank */
    size_t title_offset;  /* of the first of those */
    bool title_may_be_header; /* there is one, such as #name,age */
    bool looks_like_data; /* that row does not look like a header */
    bool may_name_years;  /* unless its numbers, which are all years, name the columns */
    bool has_extra_cell;  /* the rows after it end with one more separator than it does */
    bool has_unquoted_null; /* an empty cell, or the text of the option `null` */
    bool escapes_quotes; /* some cell shows that the file's writer does */
};

/*
 * Guesses whatever `options` leave open, from the text between `at` and `end`. `cells` is scratch
 * space, as for a struct csv_row.
 */
void sdb__csv_sniff(const sdb_import_options *options, const char *at, const char *end,
                    bool is_last, struct text_cell *cells, struct csv_guess *out);

#endif
