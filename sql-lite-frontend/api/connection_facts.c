/* SPDX-License-Identifier: Apache-2.0 */
/* connection_facts.c: features, constraint details and column metadata (sdb/connection.h). */
#include <sdb/connection.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/exec/inherited.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/dml/foreign_pending.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/pragma/catalog.h"

sdb_violation sdb_sql_violation(sdb_sql *sql)
{
    const sdb_violation violation = sql->violation;

    sql->violation = SDB_VIOLATION_OTHER;
    return violation;
}

sdb_status sdb_sql_check_foreign_keys(sdb_sql *sql)
{
    TRY(session_check_process(sql));
    return sdb__pending_test(sql);
}

void sdb_sql_waive_foreign_keys(sdb_sql *sql)
{
    sdb__pending_waive(sql);
}

static const sdb_column_facts rowid_facts = {.type = "INTEGER", .collation = "BINARY",
                                             .primary_key = 1};

/* sqlite_schema is not a table of the schema. */
static sdb_status describe_catalog(const char *column, sdb_column_facts *out)
{
    static const char *const columns[][2] = {{"type", "TEXT"}, {"name", "TEXT"}, {"sql", "TEXT"},
                                             {"tbl_name", "TEXT"}, {"rootpage", "INT"}};

    if (!column || sdb__name_is_rowid(column)) return SDB_OK;
    for (size_t i = 0; i < sizeof columns / sizeof *columns; i++) {
        if (sdb__name_compare(column, columns[i][0]) != 0) continue;
        *out = (sdb_column_facts){.type = columns[i][1], .collation = "BINARY"};
        return SDB_OK;
    }
    return SDB_NOTFOUND;
}

/* *out has the facts of a rowid at first. */
static sdb_status describe_table(struct sdb_sql *sql, int place, const char *name,
                                 const char *column, sdb_column_facts *out)
{
    const struct column *c;
    struct table *t = NULL;
    int number;

    TRY(sdb__schema_use(sql->schema, place, name, &t));
    if (!t || t->is_view) return SDB_NOTFOUND;
    if (table_has_engine(t)) out->engine = t->spec->name;
    if (!column) return SDB_OK;
    if (table_is_virtual(t)) TRY(sdb__method_connect(sql->schema, &sql->schema->arena, t, NULL));
    number = sdb__table_column(t, column);
    if (number < 0 && (t->without_rowid || !sdb__name_is_rowid(column))) return SDB_NOTFOUND;
    if (number < 0) number = t->rowid;
    if (number < 0) return SDB_OK;
    c = &t->columns[number];
    out->type = c->type && *c->type ? c->type : NULL;
    if (out->type) out->type = sdb__type_reported(out->type);
    out->collation = c->collation_text ? c->collation_text : column_collation(c);
    out->not_null = c->not_null;
    out->primary_key = c->is_key || number == t->rowid;
    out->autoincrement = t->autoincrement && number == t->rowid;
    return SDB_OK;
}

sdb_status sdb_sql_describe(sdb_sql *sql, const char *database, const char *table,
                            const char *column, sdb_column_facts *facts)
{
    sdb_column_facts found = rowid_facts;
    int place;

    if (!sql || !table || !facts)
        return FAIL(SDB_INVALID, "sdb_sql_describe: an argument is NULL");
    TRY(session_check_process(sql));
    TRY(sdb__session_look(sql));
    place = sdb__schema_database(sql->schema, database);
    if (place == DATABASES_MOST) return SDB_NOTFOUND;
    TRY(sdb__catalog_of(place, table) == DATABASE_ANY
            ? describe_table(sql, place, table, column, &found) : describe_catalog(column, &found));
    sdb__mem_give(facts, &found, sizeof found);
    return SDB_OK;
}
