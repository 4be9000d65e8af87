/* SPDX-License-Identifier: Apache-2.0 */
/* fts5_segment.h: an index as one segment of SQLite's FTS5, for NAME_data and NAME_idx. */
#ifndef SDB_SQL_MODELS_TEXT_FTS5_SEGMENT_H
#define SDB_SQL_MODELS_TEXT_FTS5_SEGMENT_H

#include "sql-lite-frontend/models/text/fts_table.h"

/* Rowids in NAME_data. Page n, from 1, has FTS5_SEGMENT_BLOCKS + n. */
enum { FTS5_TOTALS_BLOCK = 1, FTS5_STRUCTURE_BLOCK = 10 };
#define FTS5_SEGMENT_BLOCKS (INT64_C(1) << 37)

struct fts5_block {
    int64_t id;
    struct value data;
    struct value separator; /* the page's term in NAME_idx, or NULL */
};

struct fts5_segment;

/* The arguments must outlive it. */
SDB_MUST_USE sdb_status sdb__fts5_segment_open(struct run *run, const struct fts_config *config,
                                               const struct inv_reader *reader,
                                               struct fts5_segment **out);
/* Returns the structure record, then each page, valid until the next call. Then SDB_END. */
SDB_MUST_USE sdb_status sdb__fts5_segment_next(struct fts5_segment *s, struct fts5_block *out);
/* Accepts NULL. */
void sdb__fts5_segment_close(struct fts5_segment *s);

#endif
