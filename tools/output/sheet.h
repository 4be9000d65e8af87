/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sheet.h: rows of SQL in the forms that sqlite3's shell has, so that whoever reads its output
 * reads this one's. Facts about keys and the database have forms of their own (render.h).
 *
 *   list, tabs, ascii             cells as they are, with separators between them
 *   csv, quote, insert, tcl       the same, so that a program or a statement can have them
 *   line                          a line for each cell, with its name
 *   json, html
 *   column, table, box, markdown  side by side; what is wide goes on in the next line
 */
#ifndef SDB_TOOLS_SHEET_H
#define SDB_TOOLS_SHEET_H

#include <stdio.h>
#include <sdb/sql.h>

#include "tools/common/bytebuf.h"

enum sheet_mode {
    SHEET_ASCII,
    SHEET_BOX,
    SHEET_COLUMN,
    SHEET_CSV,
    SHEET_HTML,
    SHEET_INSERT,
    SHEET_JSON,
    SHEET_LINE,
    SHEET_LIST,
    SHEET_MARKDOWN,
    SHEET_QUOTE,
    SHEET_TABLE,
    SHEET_TABS,
    SHEET_TCL,
    SHEET_MODES
};

enum { SHEET_SEPARATOR = 20, SHEET_NULL = 40, SHEET_WIDTHS = 100, SHEET_WRAP = 60 };

/* What stands behind the backslash for a byte that C writes with one; 0: it needs none. */
char sheet_escape(char byte);

/* How the next sheets look. */
struct sheet_style {
    enum sheet_mode mode;
    bool headers;     /* where the form leaves it open */
    bool guards;      /* csv and tabs guard cells that look like formulas (escape.h) */
    bool headers_set; /* somebody has said so */
    char between[SHEET_SEPARATOR], behind[SHEET_SEPARATOR]; /* cells; rows */
    char null[SHEET_NULL];    /* what stands where there is no value */
    int widths[SHEET_WIDTHS]; /* of columns side by side; 0: by themselves; below 0: to the right */
    size_t wrap;              /* the width at which their cells wrap; 0: SHEET_WRAP */
    char table[SDB_KEYSPACE_NAME_MAX + 1]; /* that `insert` puts into */
    /* The rest applies only on a terminal. */
    bool fits;       /* .mode fit; `mode` is then SHEET_COLUMN */
    size_t max_rows; /* that it shows; at least 2 */
    char pager[256]; /* a command, or "" */
    FILE *(*start_program)(const char *command, const char *way); /* as popen */
};

/* Appends a column of the current row as "name":value. */
void sheet_add_json_member(struct bytebuf *to, sdb_stmt *stmt, unsigned column);

/* The mode of that name or abbreviation, or SHEET_MODES. */
enum sheet_mode sheet_mode_named(const char *name);
const char *sheet_mode_name(enum sheet_mode mode);
/* Chooses a mode, with its separators. */
void sheet_choose(struct sheet_style *style, enum sheet_mode mode);

struct sheet_column {
    size_t width;
    const char *rest; /* of the cell that is being written */
};

struct sheet {
    const struct sheet_style *style;
    sdb_stmt *stmt;
    FILE *out;
    uint64_t rows;
    struct bytebuf text; /* the row that is being written */
    struct bytebuf held; /* side by side: cells of the first rows, each ended by a NUL */
    size_t held_rows, put_rows, name_width;
    struct sheet_column *columns; /* side by side; owned */
    bool widths_known;
    bool parted; /* cells have several lines: then something stands between rows */
    bool is_on_screen, fits;
    bool takes_messages;   /* each row is flushed, and those that are not written go back */
    uint64_t flushed_rows; /* then: how many have been written */
    struct sheet_style boxed; /* `style` points here if fit mode writes to a pager */
    bool has_failed;       /* set by the caller if the statement ended with an error */
    bool pager_has_quit;   /* further rows are discarded, so the caller may stop */
    FILE *pager;           /* started by the first write */
    struct sheet_fit *fit; /* owned */
    struct bytebuf blob;   /* the text of the last blob from sheet_cell */
};

/* For the rows of a statement that gives some. sheet_row after each step; sheet_end. */
void sheet_begin(struct sheet *sheet, const struct sheet_style *style, sdb_stmt *stmt, FILE *out);
/* False: there is no memory for the row, or the output cannot be written. */
bool sheet_row(struct sheet *sheet);
bool sheet_end(struct sheet *sheet);

/* sheet_grid.c: the forms that stand side by side. */
bool sheet_is_grid(enum sheet_mode mode);
void sheet_grid_row(struct sheet *sheet);
void sheet_grid_end(struct sheet *sheet);
/* The cell's text, or what stands for none. */
sdb_slice sheet_cell(struct sheet *sheet, unsigned column);

/* sheet_fit.c. A row that cannot be kept sets held.failed. */
void sheet_fit_row(struct sheet *sheet);
bool sheet_fit_end(struct sheet *sheet);
void sheet_add_row_count(struct bytebuf *to, const struct sheet *sheet);

/* sheet_blob.c. Appends [1,2] if the blob fits the `declared` vector type, or else X'0102'. */
void sheet_add_blob(struct bytebuf *to, sdb_slice blob, const char *declared);
bool sheet_is_vector(const sdb_stmt *stmt, unsigned column);

/* sheet_output.c. Both return false after a failure. Closing waits for the pager. */
bool sheet_write(struct sheet *sheet, const char *text, size_t size);
/* After a write for a statement that takes messages: flushes it, and counts its rows. */
bool sheet_flush_messages(struct sheet *sheet);
bool sheet_close_output(struct sheet *sheet);

#endif
