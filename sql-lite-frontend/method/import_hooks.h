/* SPDX-License-Identifier: Apache-2.0 */
/* import_hooks.h: how a table engine that may merge or drop rows takes part in an import. */
#ifndef SDB_SQL_METHOD_IMPORT_HOOKS_H
#define SDB_SQL_METHOD_IMPORT_HOOKS_H

#include <sdb/import.h>
#include <sdb/sql.h>
#include <stdbool.h>

struct arena;

/*
 * All members are required, and all calls belong to one transaction. `is_inferred` says that the
 * column types were inferred from text, so that the option `types` can change them.
 */
struct import_hooks {
    const char *engine;
    /* May change the column types of a table that is about to be created with this engine. */
    sdb_status (*choose_types)(const sdb_import_options *options, bool is_inferred,
                               const char **types, unsigned count);
    /* Precedes the first row. Sets *out_state if the table has this engine, even on failure. */
    sdb_status (*begin)(sdb_sql *sql, const char *table, struct arena *arena, void **out_state);
    /* Counts the inserted rows that the table has stored, and warns of the others or fails. */
    sdb_status (*finish)(void *state, const sdb_import_options *options, bool is_inferred,
                         uint64_t inserted, uint64_t *out_stored);
    void (*done)(void *state);
};

#endif
