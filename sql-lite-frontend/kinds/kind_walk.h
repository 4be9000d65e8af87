/* SPDX-License-Identifier: Apache-2.0 */
/* kind_walk.h: how the operations walk the kinds of data. See README.md. */
#ifndef SDB_SQL_KINDS_KIND_WALK_H
#define SDB_SQL_KINDS_KIND_WALK_H

#include "sql-lite-frontend/method/kind_list.h"

/* ---- kind_walk.c -------------------------------------------------------------------------- */

struct kind_walk {
    struct kind_scope scope;
    sdb_keyspace **keyspaces;
    size_t keyspace_count;
    bool owns_txn;
};

/* Both leave a walk that sdb__walk_end accepts, also if they fail. */
SDB_MUST_USE sdb_status sdb__walk_begin(struct kind_walk *walk, sdb_sql *sql, const char *schema);
SDB_MUST_USE sdb_status sdb__walk_begin_db(struct kind_walk *walk, sdb_db *db);
/* Returns `status`. */
sdb_status sdb__walk_end(struct kind_walk *walk, sdb_status status);

typedef sdb_status kind_keyspace_fn(struct kind_scope *scope);
typedef sdb_status kind_table_fn(struct kind_scope *scope, const struct table *table);

/* Visits the keyspaces of a kind or its host. */
SDB_MUST_USE sdb_status sdb__walk_keyspaces(struct kind_walk *walk, const struct data_kind *kind,
                                            kind_keyspace_fn *fn);
/* Visits every keyspace outside SQL, with scope->kind set, in the order of restoring. */
SDB_MUST_USE sdb_status sdb__walk_all_keyspaces(struct kind_walk *walk, kind_keyspace_fn *fn);
/* Visits the tables and views. `fn` may run statements. */
SDB_MUST_USE sdb_status sdb__walk_tables(struct kind_walk *walk, kind_table_fn *fn);
SDB_MUST_USE sdb_status sdb__walk_items(struct kind_walk *walk, const struct data_kind *kind,
                                        sdb_kind_item_fn fn, void *context);

/* ---- kind_omitted.c ----------------------------------------------------------------------- */

/* Appends the start of a name or key, with control characters and invalid UTF-8 as \xNN. */
void sdb__kind_add_shown(struct sql_text *text, sdb_slice name);

/* ---- kind_restore.c ----------------------------------------------------------------------- */

/*
 * Makes `name` the empty keyspace that sdb__restore_entry fills in this transaction. If it aborts,
 * a new keyspace is dropped, and an old one gets its settings back. SDB_EXISTS: the keyspace cannot
 * have these options. If it has entries and `replaces` is false, the first new entry is refused.
 */
SDB_MUST_USE sdb_status sdb__restore_keyspace(sdb_db *db, sdb_txn *txn, const char *name,
                                              const sdb_keyspace_options *options, bool replaces);
/* Adds bytes that precede the `value` of the next entry. */
SDB_MUST_USE sdb_status sdb__restore_part(sdb_txn *txn, sdb_slice part);
SDB_MUST_USE sdb_status sdb__restore_entry(sdb_txn *txn, sdb_slice key, sdb_slice value,
                                           uint64_t expiry_ms);
/* Refuses entries until the next sdb__restore_keyspace. */
void sdb__restore_stop(sdb_txn *txn);
/* Empties scope->keyspace, and drops it after the commit. */
kind_keyspace_fn sdb__restore_remove;

/* ---- kind_dump.c -------------------------------------------------------------------------- */

/* Runs PRAGMA restore_keyspace, restore_part or restore_entry. */
SDB_MUST_USE sdb_status sdb__restore_pragma(sdb_sql *sql, const struct statement *pragma);

#endif
