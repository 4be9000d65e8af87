/* SPDX-License-Identifier: Apache-2.0 */
/* recover_schema.h: makes the SQL schema of a recovered database loadable again. */
#ifndef SDB_SQL_API_RECOVER_SCHEMA_H
#define SDB_SQL_API_RECOVER_SCHEMA_H

#include <sdb/sql.h>

#include "index/kv/salvage/salvage.h"
#include "sql-lite-frontend/schema/schema.h"

/* A valid schema entry. The list lives in the arena of the salvage, newest first. */
struct saved_entry {
    struct saved_entry *next;
    struct entry entry;
    struct table *table; /* the table or view that it defines, or NULL */
};

/* Call this before any SQL connection opens `db`, which would drop keyspaces without an entry. */
SDB_MUST_USE sdb_status sdb__recover_schema(struct salvage *s, sdb_db *db,
                                            struct saved_entry **out_entries);
/* The entry that owns a keyspace, or NULL. */
const struct entry *sdb__recover_owner(const struct saved_entry *entries, const char *keyspace);
/* Decodes the schema entry of a table that has a keyspace. Anything else is an error. */
SDB_MUST_USE sdb_status sdb__recover_read_table(struct salvage *s, sdb_slice record,
                                                struct saved_entry *out);
/*
 * recover_names.c. Calls sdb__salvage_name for the nameless keyspaces of `db`, a first copy, that
 * hold the schema, rows or chunks.
 */
SDB_MUST_USE sdb_status sdb__recover_names(struct salvage *s, sdb_db *db, bool *out_has_named);

typedef sdb_status (*repair_fn)(void *context, sdb_slice key, sdb_slice value);
/* Calls `fn` for each entry of a snapshot, up to the first error. */
SDB_MUST_USE sdb_status sdb__recover_scan(sdb_db *db, sdb_keyspace *keyspace, repair_fn fn,
                                          void *context);
/* Copies a keyspace to lost+found/, and reports that. */
SDB_MUST_USE sdb_status sdb__recover_set_aside(struct salvage *s, sdb_db *db,
                                               sdb_keyspace *keyspace, const char *message);
/* recover_reload.c. After a failure, the table keeps its data. */
SDB_MUST_USE sdb_status sdb__recover_reload(struct salvage *s, sdb_sql *sql,
                                            const struct saved_entry *saved);

/* recover_chunks.c. Whether a table may have a missing, wrong or orphaned chunk. */
SDB_MUST_USE sdb_status sdb__recover_has_bad_chunks(struct salvage *s, sdb_db *db, bool *out);
/* Removes and reports rows with incomplete values, and chunks without a row. */
SDB_MUST_USE sdb_status sdb__recover_chunks(struct salvage *s, sdb_db *db,
                                            const struct saved_entry *entries);

/* ---- for the `reload` callback of a kind of data ------------------------------------------ */

#define STAGING_TABLE "sdb_recovered"

struct table_reload {
    struct salvage *s;
    sdb_db *db;
    sdb_sql *sql;
    const struct saved_entry *saved;
    struct entry staging;
    sdb_keyspace *damaged;
    const char *columns;
    int64_t last_rowid; /* for the callback; 0 at first */
};

/* Runs a statement, and frees its text. */
SDB_MUST_USE sdb_status sdb__reload_run(struct table_reload *r, struct sql_text *text);
/* Copies r->columns of the rows that `where`, which may be "", selects into STAGING_TABLE. */
SDB_MUST_USE sdb_status sdb__reload_rows(struct table_reload *r, const char *where);

#endif
