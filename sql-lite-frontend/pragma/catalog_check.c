/* SPDX-License-Identifier: Apache-2.0 */
/* catalog_check.c: the queries behind PRAGMA integrity_check, quick_check and foreign_key_check. */
#include <string.h>

#include "sql-lite-frontend/exec/stmt_state.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/pragma/catalog.h"
#include "sql-lite-frontend/resolve/source_calls.h"

struct select *sdb__catalog_check_query(struct parse *p, const struct schema *schema,
                                        const char *pragma, const char *place, const char *table)
{
    const int database = sdb__schema_database(schema, place);
    struct sql_text t = {.allocator = p->arena->allocator};
    bool whole = sdb__name_compare(pragma, "integrity_check") == 0;

    if (database == DATABASES_MOST) {
        sdb__parse_fail(p, SDB_INVALID, 0, "unknown database %s", place);
        return NULL;
    }
    if (sdb__name_compare(pragma, "foreign_key_check") == 0) {
        /* no rows would say that a table is sound whose name is misspelt */
        if (!*table || sdb__schema_table(schema, database, table) ||
            sdb__catalog_of(DATABASE_ANY, table) != DATABASE_ANY)
            return sdb__foreign_key_check(p, schema, database, table);
        sdb__parse_fail(p, SDB_INVALID, 0, "no such table: %s", table);
        return NULL;
    }
    sdb__text_add(&t, "SELECT integrity_check(");
    sdb__text_quote(&t, table, '\'');
    sdb__text_add(&t, whole ? ", 1) AS integrity_check" : ", 0) AS quick_check");
    return sdb__text_select(p, &t);
}

bool sdb__catalog_is_check(const char *name)
{
    return sdb__name_compare(name, "pragma_foreign_key_check") == 0 ||
           sdb__name_compare(name, "pragma_integrity_check") == 0 ||
           sdb__name_compare(name, "pragma_quick_check") == 0;
}

struct select *sdb__catalog_check(struct parse *p, const struct schema *schema,
                                  const struct source *source)
{
    const char *words[2] = {NULL, NULL}; /* the table and its database */
    const struct item *item = source->args.first;

    if (!schema_complete(p, schema)) return NULL;
    for (unsigned i = 0; i < 2 && item && sdb__expr_is_literal(item->expr); i++, item = item->next)
        if (sdb__expr_literal(item->expr).type != VALUE_NULL)
            words[i] = sdb__catalog_argument(&(struct statement){.expr = item->expr});
    if (!item)
        return sdb__catalog_check_query(p, schema, source->name + strlen("pragma_"), words[1],
                                        words[0] ? words[0] : "");
    sdb__parse_fail(p, SDB_INVALID, source->at,
                    "%s() takes at most a table name and a schema name, both as literals",
                    source->name);
    return NULL;
}

const struct system_tables sdb__system_tables = {
    .schema = sdb__catalog_schema,
    .declare = sdb__catalog_declare,
    .is_check = sdb__catalog_is_check,
    .check = sdb__catalog_check,
    .function = sdb__catalog_function,
};
