/* SPDX-License-Identifier: Apache-2.0 */
/* index_checks.c: see index_checks.h. */
#include "sql-lite-frontend/ddl/index_checks.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/resolve/failed_values.h"

sdb_status sdb__index_check_values(struct sdb_sql *sql, const struct table *table,
                                   const struct index *index)
{
    for (unsigned i = 0; i < index->count; i++) {
        struct sql_text query = {.allocator = sql->allocator};

        if (!sdb__column_may_have_failed(table, index->parts[i].column)) continue;
        sdb__text_add(&query, "SELECT count(");
        sdb__text_name(&query, table->columns[index->parts[i].column].name);
        sdb__text_add(&query, ") FROM ");
        sdb__text_table(&query, table);
        TRY(sdb__nested_run(sql, &query));
    }
    return SDB_OK;
}

bool sdb__index_is_table_key(struct sdb_stmt *stmt, const struct definition *d)
{
    for (const struct table *t = stmt->sql->schema->tables; t; t = t->next) {
        const char *name;

        if (!t->without_rowid || (d->database != DATABASE_ANY && d->database != t->database))
            continue;
        name = sdb__constraint_name(&stmt->parse, t, t->key_number);
        if (name && sdb__name_compare(name, d->name) == 0) return true;
    }
    return false;
}
