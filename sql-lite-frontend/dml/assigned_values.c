/* SPDX-License-Identifier: Apache-2.0 */
/* assigned_values.c: fills in DEFAULT, and applies the type rules, where columns get values. */
#include "engine/base/status.h"
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/method/kind_list.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/parse/extended.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/standard_table.h"
#include "sql-lite-frontend/schema/vector_column.h"
#include "sql-lite-frontend/dml/checked_column.h"
#include "sql-lite-frontend/types/type_nested.h"
#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/types/stored_params.h"
#include "sql-lite-frontend/types/type_standard.h"
#include "sql-lite-frontend/types/written_time.h"

/* These return their first argument, or refuse it. The others name the table and the column. */
static sdb_status refuse_untyped(const struct call *call, const struct value *const *args,
                                 const char *problem)
{
    call->run->broken = CONFLICT_ABORT;
    return FAIL(SDB_CONSTRAINT, "column %.*s.%.*s: %s", (int)args[1]->size,
                (const char *)args[1]->data, (int)args[2]->size, (const char *)args[2]->data,
                problem);
}

static sdb_status guard_interval(const struct call *call, const struct value *const *args,
                                 unsigned count, struct value *out)
{
    (void)count;
    *out = *args[0];
    return out->type == VALUE_TEXT ? refuse_untyped(call, args, UNTYPED_INTERVAL_PROBLEM) : SDB_OK;
}

static sdb_status guard_decimal(const struct call *call, const struct value *const *args,
                                unsigned count, struct value *out)
{
    struct value number;

    (void)count;
    *out = *args[0];
    if (sdb__decimal_as_plain(*out).type != VALUE_TEXT ||
        sdb__numeral_read(out->data, out->size, &number) != NUMERAL_WHOLE)
        return SDB_OK;
    return refuse_untyped(call, args, "a DECIMAL of more than 15 digits would compare as text in a "
                          "column without a type; declare the column DECIMAL, or cast the value to "
                          "DOUBLE or TEXT");
}

static void guard_value(struct parse *p, const struct function *f, const struct table *table,
                        const struct column *column, struct expr **at)
{
    const char *const texts[] = {table->name, column->name};
    struct strict type;

    if (p->status != SDB_OK || expr_is_null_literal(*at)) return;
    type = strict_is_own((*at)->strict) ? (*at)->strict : strict_of(STRICT_ANY);
    *at = sdb__expr_internal_call(p, f, *at, type);
    for (size_t i = 0; i < sizeof texts / sizeof *texts && p->status == SDB_OK; i++) {
        struct expr *text = sdb__expr_constant(p, value_text(texts[i], strlen(texts[i])));

        (*at)->list = sdb__parse_add(p, (*at)->list, text, (struct token){0});
    }
    sdb__expr_set_type(p, *at, type);
}

void sdb__change_type_untyped(struct parse *p, const struct table *table,
                              const struct column *column, struct expr **at)
{
    static const struct function
        interval = {.name = "stored_interval", 3, 3, PURE_IN_RUN, guard_interval},
        decimal = {.name = "stored_decimal", 3, 3, PURE_IN_RUN, guard_decimal};

    if (!*at || column->affinity > AFFINITY_BLOB) return;
    sdb__type_as_plain_number(p, at);
    if (!strict_is_dynamic(column->strict) || table_is_virtual(table)) return;
    const unsigned type = (*at)->strict.type;

    sdb__type_as_stored_number(p, at);
    if (type == STRICT_INTERVAL || type == STRICT_DECIMAL)
        guard_value(p, type == STRICT_INTERVAL ? &interval : &decimal, table, column, at);
}

/* `may_promote`: no GROUP BY or ORDER BY holds an untyped copy of the values. */
void sdb__change_type_values(struct parse *p, const struct table *table, const int *targets,
                             const struct items *values, bool may_promote)
{
    for (struct item *i = values->first; i && targets; i = i->next, targets++) {
        const struct column *column = *targets >= 0 ? &table->columns[*targets] : NULL;
        struct embedding vector;

        if (table->is_always_numbered && p->is_standard && p->limits && /* not a nested copy */
            (*targets < 0 || *targets == table->rowid) && !expr_is_null_literal(i->expr))
            sdb__parse_fail(p, SDB_INVALID, i->expr->at, "column %s is GENERATED ALWAYS AS "
                            "IDENTITY, and takes only DEFAULT", table->columns[table->rowid].name);
        if (column && p->is_standard &&
            sdb__written_time_is_stored(column, sdb__kind_of_table(table)->has_exact_time))
            sdb__written_time_cast(p, &i->expr, column->strict);
        if (column && column->policy == POLICY_ROUND) sdb__standard_assignment(p, &i->expr, column);
        if (column && may_promote) sdb__type_promote_assigned(p, i->expr, column->strict);
        if (column && (column_is_vector(column, &vector) || column_checks_vectors(column)))
            sdb__type_vector_param(p, i->expr);
        if (column && column->affinity == AFFINITY_INTEGER) sdb__type_assigned_integer(p, &i->expr);
        if (column) sdb__type_assigned_literal(p, i->expr, column->strict);
        if (column && strict_is_nested(column->strict) && table->text &&
            strstr(table->text, INFERRED_TYPES_COMMENT))
            sdb__nested_guard(p, &i->expr, column->strict);
        if (column) sdb__type_assigned_arithmetic(p, &i->expr, column->strict);
        if (column && !strict_is_own(column->strict)) sdb__type_as_plain_time(p, &i->expr);
        if (column) sdb__change_type_untyped(p, table, column, &i->expr);
        if (p->is_standard && column && strict_is_nested(column->strict))
            sdb__type_defer_error(p, i->expr); /* as for [day - ?] */
    }
}

void sdb__change_mark_params(struct parse *p, const struct changer *c, const struct items *values,
                             bool are_named)
{
    const struct table *table = c->writer->table;
    unsigned place = 0;

    if (!p->is_standard || !p->param_types) return;
    for (const struct item *i = values->first; i && i->expr && !i->expr->star; i = i->next) {
        int target = ROWID;

        if (are_named) target = sdb__table_column(table, i->name);
        else if (place < c->target_count) target = c->targets[place++];
        if (target < 0) continue;
        const struct column *column = &table->columns[target];
        const bool is_text = column->affinity == AFFINITY_TEXT && !strict_is_own(column->strict);

        sdb__type_stored_params(p, i->expr, is_text ? STRICT_TEXT : column->strict.type);
    }
}

static bool move_to(void *at, struct expr *x)
{
    x->at = *(const uint32_t *)at;
    return true;
}

void sdb__change_fill_defaults(struct resolver *r, const struct changer *c,
                               const struct items *values)
{
    const struct table *table = c->writer->table;
    unsigned place = 0;

    for (struct item *i = values->first; i && r->p->is_extended; i = i->next, place++) {
        uint32_t at = i->expr->at;
        struct resolver aside;
        int column = ROWID;

        if (i->expr->name != sdb__default_value) continue;
        i->expr->name = NULL;
        if (i->name) column = sdb__table_column(table, i->name);
        else if (place < c->target_count) column = c->targets[place];
        if (column < 0 || column == table->rowid || !table->columns[column].standard) continue;
        i->expr = sdb__expr_copy(r->p, table->columns[column].standard);
        if (r->p->status != SDB_OK) return;
        (void)sdb__expr_walk(i->expr, move_to, &at);
        aside = resolver_aside(r); /* under the rules for stored SQL */
        sdb__resolve_over(&aside, i->expr, sdb__parse_alloc(r->p, sizeof(struct select)));
    }
}
