/* SPDX-License-Identifier: Apache-2.0 */
/*
 * source_calls.h: the callbacks for names in FROM that stand for a generated query.
 *
 * This recursion is real: the code that generates such a query resolves other queries for it.
 */
#ifndef SDB_SQL_RESOLVE_SOURCE_CALLS_H
#define SDB_SQL_RESOLVE_SOURCE_CALLS_H

#include "sql-lite-frontend/schema/schema.h"

struct resolver;
struct row_function;

/* sqlite_schema and pragma_*. The members are the sdb__catalog_* functions of pragma/catalog.h. */
struct system_tables {
    struct select *(*schema)(struct parse *p, const struct schema *schema, int database,
                             const char *name);
    void (*declare)(struct fact *columns);
    bool (*is_check)(const char *name);
    struct select *(*check)(struct parse *p, const struct schema *schema,
                            const struct source *source);
    const struct row_function *(*function)(const char *name);
};

extern const struct system_tables sdb__system_tables; /* pragma/catalog_check.c */

/* Materialized views. The members are the sdb__matview_* functions of dml/matview.h. */
struct stored_views {
    struct select *(*resolve)(struct resolver *r, const struct source *named,
                              const struct table *view);
    bool (*reads_stale_table)(const struct schema *schema, const struct table *view);
};

extern const struct stored_views sdb__stored_views; /* dml/table_method.c */

#endif
