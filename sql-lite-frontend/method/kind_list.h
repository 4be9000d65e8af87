/* SPDX-License-Identifier: Apache-2.0 */
/* kind_list.h: the list of the kinds of data (see kinds/README.md). */
#ifndef SDB_SQL_KINDS_KIND_LIST_H
#define SDB_SQL_KINDS_KIND_LIST_H

#include "engine/base/status.h"
#include "index/model/data_kind.h"
#include "sql-lite-frontend/schema/connection.h"

/* Returns NULL past the last one. */
const struct data_kind *sdb__kind_at(size_t index);
SDB_MUST_USE sdb_status sdb__kind_named(const char *name, const struct data_kind **out_kind);
/* These never return NULL. Only a kind with `keyspaces` is copied by its entries. */
const struct data_kind *sdb__kind_of_keyspace(const char *name);
const struct data_kind *sdb__kind_of_method(const char *name);
const struct data_kind *sdb__kind_of_table(const struct table *table);
SDB_MUST_USE sdb_status sdb__kinds_vacuum(sdb_sql *sql, int database);

extern const struct data_kind sdb__kind_tables, sdb__kind_module_tables, sdb__kind_other;

/* What statements need of kinds/, whose operations open connections and run statements. */
struct kind_calls {
    /* PRAGMA restore_keyspace, restore_part and restore_entry */
    sdb_status (*restore)(sdb_sql *sql, const struct statement *pragma);
    /* For VACUUM INTO: as sdb_kinds_require_local and sdb_kinds_omitted. */
    sdb_status (*require_local)(sdb_db *db);
    sdb_status (*omitted)(sdb_db *db, sdb_copy_format format, sdb_omission_fn fn, void *context);
};

extern const struct kind_calls sdb__kind_calls; /* kinds/kind_dump.c */

#endif
