/* SPDX-License-Identifier: Apache-2.0 */
/* ddl_warnings.c: see ddl_warnings.h. */
#include "sql-lite-frontend/ddl/ddl_warnings.h"

#include "sql-lite-frontend/schema/standard_table.h"

static bool has_default(const struct column_definition *column)
{
    const struct constraint *c = column->constraints.first;

    while (c && c->kind != CONSTRAINT_DEFAULT) c = c->next;
    return c != NULL;
}

/* The standard dialect numbers such a column, and a spatial table makes it the rowid. */
static bool is_numbered(const struct table *table, const struct column_definition *column)
{
    const int number = sdb__table_column(table, column->name);

    return table->is_standard || (number >= 0 && !sdb__type_is_serial(table->columns[number].type));
}

void sdb__ddl_warn(struct sdb_stmt *stmt)
{
    const struct definition *d = stmt->parse.statement->definition;
    const enum statement_kind kind = stmt->parse.statement->kind;

    /* Statements that the library runs itself copy a definition that exists. */
    if (stmt->sql->depth || stmt->ignores_dialect ||
        (kind != STATEMENT_CREATE_TABLE && kind != STATEMENT_ALTER_TABLE))
        return;
    for (const struct column_definition *c = d->columns; c; c = c->next) {
        const struct table *table;

        if (!sdb__type_is_serial(c->type) || has_default(c)) continue;
        table = sdb__schema_table(stmt->sql->schema, d->database, d->name);
        if (table && !is_numbered(table, c))
            sdb_sql_warn(stmt->sql, "SERIAL does not number rows, and an omitted value is NULL; "
                                    "write INTEGER PRIMARY KEY instead");
    }
}
