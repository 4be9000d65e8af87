/* SPDX-License-Identifier: Apache-2.0 */
/*
 * render.h: rows of facts in the form that was chosen.
 *
 *   table  columns side by side, for people; long cells are cut
 *   line   one row a line, cells separated by tabs, each as encode_shown writes it
 *   json   one object a line; bytes that are not UTF-8 become NAME_base64
 *   csv    a header and rows by RFC 4180, bytes as they are
 *   raw    as line, bytes as they are
 */
#ifndef SDB_TOOLS_RENDER_H
#define SDB_TOOLS_RENDER_H

#include <stdio.h>
#include <sdb/kv.h>

#include "tools/common/bytebuf.h"

enum render_mode {
    RENDER_TABLE,
    RENDER_LINE,
    RENDER_JSON,
    RENDER_CSV,
    RENDER_GUARDED_CSV, /* cells that look like formulas are guarded (escape.h) */
    RENDER_RAW
};

static inline bool render_is_csv(enum render_mode mode)
{
    return mode == RENDER_CSV || mode == RENDER_GUARDED_CSV;
}

struct render_column {
    const char *name;
    bool number; /* to the right in tables, bare in JSON */
};

/* One result. render_begin, render_row for each row, render_end. */
struct render {
    enum render_mode mode;
    const struct render_column *columns;
    size_t column_count;
    FILE *out;
    uint64_t rows;
    struct bytebuf text; /* the row being written; in a table also those held back */
    struct bytebuf held; /* table: cells of the first rows, each ended by a NUL */
    size_t held_rows;
    size_t *widths;
    bool widths_known;
    const char *noun; /* "entry/entries": what a table counts in its last line; NULL: none */
};

void render_begin(struct render *render, enum render_mode mode, const struct render_column *columns,
                  size_t column_count, const char *noun, FILE *out);
/* Returns `label` for a table on a terminal, and `key` elsewhere. */
const char *render_label(const struct render *render, const char *key, const char *label);
/* False when a row is too large for memory, or the output cannot be written. */
bool render_row(struct render *render, const sdb_slice *cells);
/* Writes what was held back, and frees. `interrupted` is said in a table. */
bool render_end(struct render *render, bool interrupted);

#endif
