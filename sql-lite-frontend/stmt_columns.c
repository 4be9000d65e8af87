/* SPDX-License-Identifier: Apache-2.0 */
/* stmt_columns.c: what a statement gives: its columns, and their values in the present row. */
#include "sql-lite-frontend/session.h"

unsigned sdb_stmt_columns(const sdb_stmt *stmt)
{
    return stmt->column_count;
}

const char *sdb_stmt_name(const sdb_stmt *stmt, unsigned column)
{
    return column < stmt->column_count ? stmt->columns[column].name : NULL;
}

const char *sdb_stmt_declared(const sdb_stmt *stmt, unsigned column)
{
    return column < stmt->column_count ? stmt->columns[column].type : NULL;
}

sdb_origin sdb_stmt_origin(const sdb_stmt *stmt, unsigned column)
{
    const struct fact *fact = column < stmt->column_count ? &stmt->columns[column] : NULL;
    const struct column *of;

    if (!fact || !fact->of) return (sdb_origin){0};
    if (fact->of_column == ROWID)
        return (sdb_origin){fact->of->schema, fact->of->name, "rowid", "BINARY"};
    of = &fact->of->columns[fact->of_column];
    return (sdb_origin){fact->of->schema, fact->of->name, of->name,
                        column_collation(of)};
}

static const struct value *value_at(const sdb_stmt *s, unsigned column)
{
    static const struct value nothing = {.type = VALUE_NULL};
    const struct binding *b;

    if (s->state != STMT_ROWS || column >= s->column_count) return &nothing;
    if (!s->rows || s->kept) return &s->present[column];
    b = &s->rows->bindings[column];
    return &b->values[s->row & b->mask];
}

sdb_type sdb_stmt_type(const sdb_stmt *stmt, unsigned column)
{
    return (sdb_type)value_at(stmt, column)->type;
}

int64_t sdb_stmt_int(const sdb_stmt *stmt, unsigned column)
{
    return sdb__value_integer(value_at(stmt, column));
}

double sdb_stmt_real(const sdb_stmt *stmt, unsigned column)
{
    return sdb__value_double(value_at(stmt, column));
}

sdb_slice sdb_stmt_text(sdb_stmt *stmt, unsigned column)
{
    return sdb__value_slice(&stmt->texts, value_at(stmt, column));
}
