/* SPDX-License-Identifier: Apache-2.0 */
/* series_tally.h: finds out how many of the rows of an import a series table has stored. */
#ifndef SDB_SQL_MODELS_SERIES_SERIES_TALLY_H
#define SDB_SQL_MODELS_SERIES_SERIES_TALLY_H

#include <sdb/sql.h>
#include <stdbool.h>

/* Zero-initialize it. All calls belong to one open transaction. */
struct series_tally {
    struct opened *table; /* NULL if it is not a series table */
    bool has_policy;      /* its definition has the option `duplicates` */
    uint64_t rows_before;
    uint64_t stored, expired, merged; /* set by sdb__series_tally_count() */
};

/* Begins, or begins again, before the first row is inserted. */
SDB_MUST_USE sdb_status sdb__series_tally_begin(struct series_tally *tally, sdb_sql *sql,
                                                const char *table);
/* Divides up the rows that were inserted since then. Needs tally->table. */
SDB_MUST_USE sdb_status sdb__series_tally_count(struct series_tally *tally, uint64_t inserted);
void sdb__series_tally_done(struct series_tally *tally);

#endif
