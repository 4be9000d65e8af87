/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stmt_columns.c: what a statement gives: its columns, and their values in the present row; and
 * which database it changes.
 */
#include "engine/base/status.h"
#include "engine/value/real_text.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/dml/write_order.h"
#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/api/stmt_plan.h"
#include "sql-lite-frontend/exec/taken_messages.h"
#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/resolve/message_loss.h"
#include "sql-lite-frontend/schema/nested_type.h"
#include "sql-lite-frontend/schema/strict.h"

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

sdb_result_type sdb_stmt_result_type(const sdb_stmt *stmt, unsigned column)
{
    struct strict type = {0};
    sdb_status status;

    /* If that fails, there are no columns, and the next step reports why. */
    ASIDE(status = sdb__stmt_follow_params((sdb_stmt *)stmt));
    if (status != SDB_OK) return (sdb_result_type){0};
    if (column < stmt->column_count) type = type_or_shape(stmt->columns[column].strict);
    if (strict_is_dynamic(type) || type.flags & TYPE_UNCERTAIN) return (sdb_result_type){0};
    if (type.type == STRICT_INT) type.type = STRICT_INTEGER;
    if (type.type != STRICT_DECIMAL) type.places = 0;
    return (sdb_result_type){sdb__strict_base_name(type), type.precision, type.places};
}

static sdb_origin origin_of_fact(const struct fact *fact)
{
    const struct column *of;

    if (!fact || !fact->of) return (sdb_origin){0};
    if (fact->of_column == ROWID)
        return (sdb_origin){fact->of->schema, fact->of->name, "rowid", "BINARY"};
    of = &fact->of->columns[fact->of_column];
    return (sdb_origin){fact->of->schema, fact->of->name, of->name,
                        column_collation(of)};
}

sdb_origin sdb_stmt_origin(const sdb_stmt *stmt, unsigned column)
{
    return origin_of_fact(column < stmt->column_count ? &stmt->columns[column] : NULL);
}

static const struct fact *traced_fact(const sdb_stmt *stmt, unsigned column)
{
    const struct fact *fact = column < stmt->column_count ? &stmt->columns[column] : NULL;

    return fact && fact->origin ? fact->origin : fact;
}

sdb_origin sdb_stmt_sqlite_origin(const sdb_stmt *stmt, unsigned column)
{
    return origin_of_fact(traced_fact(stmt, column));
}

const char *sdb_stmt_sqlite_declared(const sdb_stmt *stmt, unsigned column)
{
    const struct fact *fact = traced_fact(stmt, column);

    return fact && fact->type && *fact->type ? sdb__type_reported(fact->type) : NULL;
}

sdb_type sdb_stmt_type(const sdb_stmt *stmt, unsigned column)
{
    return (sdb_type)stmt_value_at(stmt, column)->type;
}

int64_t sdb_stmt_int(const sdb_stmt *stmt, unsigned column)
{
    return sdb__value_integer(stmt_value_at(stmt, column));
}

double sdb_stmt_real(const sdb_stmt *stmt, unsigned column)
{
    return sdb__value_double(stmt_value_at(stmt, column));
}

unsigned sdb__stmt_values(const sdb_stmt *stmt, unsigned first, struct value *out, unsigned most)
{
    const unsigned left = stmt->column_count - first, count = left < most ? left : most;

    assert(stmt->state == STMT_ROWS && first <= stmt->column_count);
    if (!stmt->rows || stmt->kept) {
        if (sdb__stmt_takes_messages(stmt)) return 0;
        for (unsigned i = 0; i < count; i++) out[i] = stmt->present[first + i];
        return count;
    }
    const struct binding *from = stmt->rows->bindings + first;
    const unsigned row = stmt->row;

    for (unsigned i = 0; i < count; i++) out[i] = from[i].values[row & from[i].mask];
    return count;
}

bool sdb__stmt_takes_messages(const sdb_stmt *stmt)
{
    return stmt->parse.statement->takes_messages;
}

bool sdb__stmt_returns_messages(const sdb_stmt *stmt)
{
    return sdb__taken_are_returned(stmt->parse.statement);
}

sdb_status sdb__stmt_check_may_drop_rows(const sdb_stmt *stmt, const char *caller)
{
    if (!sdb__stmt_returns_messages(stmt) ||
        sdb__message_loss_only_counts(stmt->parse.statement->select))
        return SDB_OK;
    return FAIL(SDB_INVALID, "%s could drop the messages that this query takes; fetch its rows, "
                "or insert them into a table; to skip messages, select count(*)", caller);
}

bool sdb__stmt_is_on_last_message(const sdb_stmt *stmt)
{
    assert(sdb__stmt_takes_messages(stmt));
    return stmt->state == STMT_ROWS && stmt->delivery.steps == stmt->delivery.total;
}

void sdb__stmt_withhold_rows(sdb_stmt *stmt, uint64_t rows)
{
    if (stmt->state != STMT_ROWS || !rows) return;
    assert(sdb__stmt_takes_messages(stmt) && rows <= stmt->delivery.steps);
    stmt->delivery.steps -= rows - 1;
    stmt->delivery.read = 0;
}

bool sdb__stmt_is_on_only_row(const sdb_stmt *stmt)
{
    return stmt->state == STMT_ROWS && stmt->rows && stmt->rows->is_lookup;
}

sdb_slice sdb_stmt_text(sdb_stmt *stmt, unsigned column)
{
    const struct value *value = stmt_value_at(stmt, column);
    char *text;

    if (value_is_bytes(value)) return (sdb_slice){value->data, value->size};
    if (value->type != VALUE_REAL || !stmt->parse.is_standard)
        return sdb__value_slice(&stmt->texts, value);
    text = sdb__arena_alloc(&stmt->texts, REAL_TEXT_MAX);
    return (sdb_slice){text, text ? sdb__real_write_standard(text, value->r) : 0};
}

/* ---- what it changes ---------------------------------------------------------------------- */

/* They alone may change another database than that of their table, and come first in its list. */
static bool has_temporary_triggers(const struct schema *schema)
{
    if (!schema->made[DATABASE_TEMP].count) return false;
    for (const struct table *t = schema->tables; t; t = t->next)
        if (t->triggers && t->triggers->database == DATABASE_TEMP) return true;
    return false;
}

/* Where a definition that names no database finds what it is about. */
static int database_of(const struct schema *schema, const struct statement *s)
{
    const struct definition *d = s->definition;
    const struct table *table = NULL;

    if (d->temporary) return DATABASE_TEMP;
    if (s->kind == STATEMENT_DROP_TRIGGER) {
        const struct trigger *trigger = sdb__schema_trigger(schema, DATABASE_ANY, d->name);

        return trigger ? trigger->database : DATABASE_MAIN;
    }
    if (s->kind == STATEMENT_DROP_INDEX) {
        const struct index *index = sdb__schema_index(schema, DATABASE_ANY, d->name);

        if (index) table = index->table;
    } else if (s->kind > STATEMENT_CREATE_TRIGGER) {
        table = sdb__schema_table(schema, DATABASE_ANY, d->name);
    } else if (d->on) {
        table = sdb__schema_fires(schema, DATABASE_ANY, d);
    }
    return table ? table->database : DATABASE_MAIN;
}

const char *sdb_stmt_database(const sdb_stmt *stmt)
{
    const struct statement *s = stmt->parse.statement;
    const struct schema *schema = stmt->planner.schema;

    if (!stmt->is_planned || stmt->entries) return NULL;
    if (s->kind == STATEMENT_COPY) return s->copy->is_from ? s->copy->table->schema : NULL;
    if (stmt->changer) {
        const struct table *table = stmt->changer->writer->table;

        if ((table->triggers ||
             (stmt->sql->pragmas.references && sdb__table_cascades(schema, table))) &&
            has_temporary_triggers(schema))
            return NULL;
        return schema->names[table->database];
    }
    if (s->kind < STATEMENT_CREATE_TABLE || s->kind > STATEMENT_ANALYZE)
        return s->kind == STATEMENT_PRAGMA && s->schema ? s->schema : "main";
    if (s->definition->schema) return s->definition->schema;
    return s->kind == STATEMENT_ANALYZE ? NULL : schema->names[database_of(schema, s)];
}

int sdb_stmt_sets_application_id(const sdb_stmt *stmt, int32_t *out_id)
{
    const struct statement *s = stmt->parse.statement;
    struct value id;

    if (!stmt->is_planned || s->kind != STATEMENT_PRAGMA || !s->expr ||
        sdb__name_compare(s->name, "application_id") != 0 || !sdb__expr_is_literal(s->expr))
        return 0;
    id = sdb__expr_literal(s->expr);
    *out_id = (int32_t)sdb__value_integer(&id);
    return 1;
}
