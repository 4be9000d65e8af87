/* SPDX-License-Identifier: Apache-2.0 */
/*
 * bulk_insert.h: one INSERT statement whose rows come from typed vectors.
 *
 * It works for any table, with the transactions, constraints and triggers of an ordinary INSERT.
 * A table engine that has `append` takes whole vectors, unless the table needs row-by-row checks.
 */
#ifndef SDB_SQL_DML_BULK_INSERT_H
#define SDB_SQL_DML_BULK_INSERT_H

#include <sdb/sql.h>

#include "engine/batch/vector.h"

struct bulk_insert {
    const char *schema;         /* NULL: any database */
    const char *table;
    const char *const *columns; /* their names; NULL: all columns of the table, in order */
    unsigned column_count;
    /*
     * Returns 1 to VECTOR_ROWS rows as column_count vectors, which last until the next call, or
     * SDB_END. An error undoes the whole statement.
     */
    sdb_status (*next)(void *context, const struct vector **out_columns, unsigned *out_count);
    void *context;
    /* Makes `next` start again. Without it, a write conflict is not retried. */
    void (*rewind)(void *context);
    unsigned engine_mode; /* its meaning is up to the table's engine; 0: an ordinary INSERT */
};

SDB_MUST_USE sdb_status sdb__bulk_insert(sdb_sql *sql, const struct bulk_insert *insert,
                                         uint64_t *out_rows);
/* The `engine_mode` of the running bulk insert, or 0. */
unsigned sdb__bulk_engine_mode(const sdb_sql *sql);

#endif
