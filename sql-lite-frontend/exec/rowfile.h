/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rowfile.h: rows in the database file that are found by their numbers: 0, 1, 2 … as they came.
 *
 * Idea: neighbours share a key of a spool (spool.h): they are a page, and are read together. The
 *   pages that were used last stay in memory, so several places can each go on row by row.
 * Costs: a sixteenth of the statement's memory, or one row; a search in the file for each page.
 */
#ifndef SDB_SQL_ROWFILE_H
#define SDB_SQL_ROWFILE_H

#include "sql-lite-frontend/exec/spool.h"

enum { ROWFILE_PAGES = 8 };

/* Zeroed, it may be ended. */
struct rowfile {
    struct run *run;
    struct spool spool;
    size_t count, page_rows;
    unsigned page_count;
    struct row_page {
        size_t first;
        struct rowset rows;
    } pages[ROWFILE_PAGES]; /* the one that was used last is the first */
};

/* `row_bytes`: of the largest row, with what it points to. */
void sdb__rowfile_init(struct rowfile *f, struct run *run, unsigned width, size_t row_bytes);
/* Adds a row of a batch. */
SDB_MUST_USE sdb_status sdb__rowfile_add_row(struct rowfile *f, const struct binding *bindings,
                                             unsigned row);
/* One that was added, borrowed until the next call. Nothing may be added any more. */
SDB_MUST_USE sdb_status sdb__rowfile_get(struct rowfile *f, size_t number,
                                         const struct value **out_row);
void sdb__rowfile_done(struct rowfile *f);

#endif
