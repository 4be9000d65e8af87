/* SPDX-License-Identifier: Apache-2.0 */
/*
 * portable_check.c: see portable_check.h.
 *
 * The definition is resolved while a watcher sees each operation before the type rules rewrite it.
 * An operand of one of sdb's own types must be in a form that this file lists as having the same
 * result on the copied value. Every other form is refused, so a new type rule is safe by default.
 */
#include "sql-lite-frontend/ddl/portable_check.h"

#include <stdio.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/rename.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/nested_type.h"
#include "sql-lite-frontend/types/type_vector.h"

struct portability {
    struct watching watching; /* first: the callbacks find the rest through it */
    struct arena *arena;
    const char *kind, *name; /* of the object */
    bool is_in_check;        /* the copy of a CHECK casts each DECIMAL to a number */
    sdb_status status;
    char cause[300]; /* of SDB_INVALID; the resolver may replace the thread's message */
};

static bool is_foreign(const struct expr *x)
{
    return x && (strict_is_own(x->strict) || strict_is_vector(x->strict));
}

static void refuse_operand(struct portability *c, const struct expr *x, const char *use)
{
    char type[STRICT_NAME_MAX];
    const bool is_wide = x->strict.type == STRICT_DECIMAL && !decimal_is_portable(x->strict);

    if (c->status != SDB_OK) return;
    c->status = SDB_INVALID;
    (void)snprintf(c->cause, sizeof c->cause, "%.60s (%.60s) is used in %.60s%s",
                   x->name ? x->name : "a value",
                   strict_is_vector(x->strict) ? "a vector" : sdb__strict_name(x->strict, type),
                   use, is_wide ? ", and is text in the copy, as it may have over 15 digits" : "");
}

/* ---- comparisons -------------------------------------------------------------------------- */

static bool stays_number(const struct portability *c, struct strict type)
{
    return type.type == STRICT_BOOLEAN ||
           (type.type == STRICT_DECIMAL && (c->is_in_check || decimal_is_portable(type)));
}

/* Whether the copied values are equal, and ordered, as the typed ones are. */
static bool keeps_order(const struct portability *c, struct strict type)
{
    if (type.type == STRICT_DECIMAL) return stays_number(c, type);
    return type.type != STRICT_INTERVAL && !strict_is_nested(type);
}

/* `is_bound`: the test is `column >= text` or `column < text`, where a date is its midnight. */
static bool is_stored_form(struct portability *c, struct strict type, struct value text,
                           bool is_bound)
{
    struct value stored = text;
    sdb_status status;

    if (text.type != VALUE_TEXT) return false;
    ASIDE(status = sdb__strict_take(strict_of(type.type), c->arena, &stored));
    if (status == SDB_NOMEM) c->status = status;
    if (status != SDB_OK) return false;
    if (type.type == STRICT_TIMESTAMPTZ) stored.size -= (uint32_t)strlen("+00");
    return (is_bound ? stored.size >= text.size : stored.size == text.size) &&
           memcmp(stored.data, text.data, text.size) == 0;
}

static bool is_plain_number(const struct expr *x)
{
    if (sdb__expr_is_literal(x)) {
        const struct value literal = sdb__expr_literal(x);

        return value_is_number(&literal);
    }
    return strict_is_number(sdb__expr_type(x)) ||
           (x->kind == EXPR_COLUMN && x->affinity >= AFFINITY_NUMERIC);
}

static bool is_time_of_sqlite(struct strict type, const struct expr *x)
{
    if (type.type == STRICT_DATE) return sdb__expr_calls(x, " date current_date ");
    if (type.type == STRICT_TIME) return sdb__expr_calls(x, " time current_time ");
    return strict_is_datetime(type) && sdb__expr_calls(x, " datetime current_timestamp ");
}

/* Whether `x`, of a type that SQLite lacks, meets `other` in SQLite as it does here. */
static bool meets_alike(struct portability *c, const struct expr *x, const struct expr *other,
                        bool is_bound)
{
    const struct strict type = x->strict;

    assert(is_foreign(x));
    if (other == x || expr_is_null_literal(other)) return true;
    if (stays_number(c, type))
        return is_foreign(other) ? stays_number(c, other->strict) : is_plain_number(other);
    if (type.type == STRICT_JSON) return !strict_has_shape(type);
    if (is_foreign(other))
        return strict_to_code(type) == strict_to_code(other->strict) &&
               type.places == other->strict.places;
    if (type.type == STRICT_DECIMAL || !strict_is_own(type) || !keeps_order(c, type)) return false;
    return other->kind == EXPR_VALUE ? is_stored_form(c, type, other->value, is_bound)
                                     : is_time_of_sqlite(type, other);
}

static void check_comparison(struct portability *c, const struct expr *a, const struct expr *b,
                             unsigned op)
{
    if (is_foreign(a) &&
        !(keeps_order(c, a->strict) && meets_alike(c, a, b, op == OP_GE || op == OP_LT)))
        refuse_operand(c, a, "a comparison");
    if (is_foreign(b) &&
        !(keeps_order(c, b->strict) && meets_alike(c, b, a, op == OP_LE || op == OP_GT)))
        refuse_operand(c, b, "a comparison");
}

static struct expr column_like(const struct fact *fact)
{
    return (struct expr){.kind = EXPR_COLUMN, .name = fact->name, .strict = fact->strict,
                         .affinity = fact->affinity};
}

static void check_membership(struct portability *c, const struct expr *x)
{
    const struct item *part = x->left->kind == EXPR_ROW ? x->left->list.first : NULL;

    for (const struct item *i = x->list.first; i; i = i->next)
        check_comparison(c, x->left, i->expr, OP_EQ);
    for (unsigned i = 0; x->select && i < x->select->column_count; i++) {
        const struct expr column = column_like(&x->select->columns[i]);

        check_comparison(c, part ? part->expr : x->left, &column, OP_EQ);
        if (part) part = part->next;
    }
}

static void check_keys(struct portability *c, const struct item *keys, const char *use)
{
    for (const struct item *i = keys; i; i = i->next)
        if (!keeps_order(c, i->expr->strict)) refuse_operand(c, i->expr, use);
}

/* ---- other operations --------------------------------------------------------------------- */

static void check_branches(struct portability *c, const struct expr *a, const struct expr *b)
{
    if (is_foreign(a) && !meets_alike(c, a, b, false)) refuse_operand(c, a, "a mix of types");
    if (is_foreign(b) && !meets_alike(c, b, a, false)) refuse_operand(c, b, "a mix of types");
}

/* CASE, coalesce() and the like convert their results to one type. */
static void check_choice(struct portability *c, const struct expr *x)
{
    const struct expr *typed = is_foreign(x->right) ? x->right : NULL;
    unsigned position = 0;

    for (const struct item *i = x->list.first; i; i = i->next)
        if (sdb__choice_returns(x, position++) && is_foreign(i->expr)) typed = i->expr;
    if (typed && x->right) check_branches(c, typed, x->right);
    if (sdb__expr_calls(x, " min max nullif ")) check_keys(c, x->list.first, "a comparison");
    if (x->list.first && sdb__expr_calls(x, " nullif "))
        check_comparison(c, x->list.first->expr, x->list.last->expr, OP_EQ);
    position = 0;
    for (const struct item *i = x->list.first; i; i = i->next) {
        if (sdb__choice_returns(x, position++)) {
            if (typed) check_branches(c, typed, i->expr);
        } else if (x->left) {
            check_comparison(c, x->left, i->expr, OP_EQ);
        }
    }
}

static bool keeps_text(struct strict type)
{
    return type.type == STRICT_DATE || type.type == STRICT_TIME || type.type == STRICT_TIMESTAMP ||
           type.type == STRICT_UUID || type.type == STRICT_JSON;
}

static bool call_takes(const struct portability *c, const struct expr *x, const struct expr *arg)
{
    const struct strict type = arg->strict;

    if (sdb__expr_calls(x, " count first_value last_value nth_value "))
        return !x->distinct || keeps_order(c, type);
    if (sdb__expr_calls(x, " lag lead ")) return x->list.count < 3;
    if (sdb__expr_calls(x, " min max ")) return keeps_order(c, type);
    if (type.type == STRICT_BOOLEAN) return sdb__expr_calls(x, " sum total avg likely unlikely ");
    if (type.type == STRICT_DECIMAL)
        return stays_number(c, type) && sdb__expr_calls(x, " abs sign ");
    if (type.type == STRICT_JSON && x->function && !strict_has_shape(type) &&
        sdb__words_contain("json* -> ->>", x->function->name))
        return true;
    if (strict_is_temporal(type) && type.type != STRICT_INTERVAL &&
        (sdb__expr_calls(x, " date time datetime julianday unixepoch timediff ") ||
         (sdb__expr_calls(x, " strftime ") && arg != x->list.first->expr)))
        return true;
    return keeps_text(type) &&
           sdb__expr_calls(x, " length substr substring like glob instr replace lower upper "
                              "group_concat concat concat_ws ");
}

static void check_call(struct portability *c, const struct expr *x)
{
    const struct item *arg = x->list.first;
    char use[64];

    (void)snprintf(use, sizeof use, "%.60s()", x->name);
    for (unsigned left = expr_arg_count(x); left; left--, arg = arg->next)
        if (is_foreign(arg->expr) && !call_takes(c, x, arg->expr))
            refuse_operand(c, arg->expr, use);
    check_keys(c, arg, "ORDER BY");
    if (!x->window) return;
    check_keys(c, x->window->partition.first, "PARTITION BY");
    check_keys(c, x->window->order.first, "ORDER BY");
    if (x->window->unit == FRAME_RANGE && (x->window->from.offset || x->window->to.offset) &&
        x->window->order.first && is_foreign(x->window->order.first->expr))
        refuse_operand(c, x->window->order.first->expr, "a RANGE frame");
}

static bool operator_takes(const struct portability *c, const struct expr *x, struct strict type)
{
    const bool is_to_text = x->kind == EXPR_CAST ? x->affinity == AFFINITY_TEXT
                                                 : x->op == OP_CONCAT;

    if (is_to_text || x->kind == EXPR_COLLATE) return keeps_text(type);
    if (x->kind == EXPR_CAST)
        return stays_number(c, type) && (x->affinity == AFFINITY_REAL ||
                                         (x->affinity == AFFINITY_INTEGER &&
                                          type.type == STRICT_BOOLEAN));
    if (x->op == OP_IS_NULL || x->op == OP_NOT_NULL) return true;
    return type.type == STRICT_BOOLEAN ||
           (stays_number(c, type) && (x->op == OP_NEGATE || x->op == OP_PLUS));
}

static void check_operator(struct portability *c, const struct expr *x, const struct expr *operand)
{
    if (!is_foreign(operand) || operator_takes(c, x, operand->strict)) return;
    refuse_operand(c, operand, x->kind == EXPR_CAST      ? "a cast"
                               : x->kind == EXPR_COLLATE ? "COLLATE"
                               : x->op == OP_CONCAT      ? "a concatenation" : "arithmetic");
}

static void see_operation(struct watching *watching, const struct expr *x)
{
    struct portability *c = (struct portability *)watching;

    if (sdb__expr_is_choice(x)) {
        check_choice(c, x);
    } else if (x->kind == EXPR_CALL) {
        check_call(c, x);
    } else if (x->kind == EXPR_IN) {
        check_membership(c, x);
    } else if (x->kind == EXPR_BINARY && x->op >= OP_EQ && x->op <= OP_IS_NOT) {
        if (!expr_is_null_literal(x->right)) check_comparison(c, x->left, x->right, x->op);
    } else {
        check_operator(c, x, x->left);
        check_operator(c, x, x->right);
    }
}

static void see_select(struct watching *watching, const struct select *core)
{
    struct portability *c = (struct portability *)watching;
    const struct select *before = core->before;
    const struct item *earlier = before ? before->result.first : NULL;

    check_keys(c, core->group.first, "GROUP BY");
    if (!before) check_keys(c, core->order.first, "ORDER BY");
    if (core->distinct || (before && (core->order.count || core->compound != COMPOUND_UNION_ALL)))
        check_keys(c, core->result.first, "a comparison of rows");
    for (const struct item *i = core->result.first; i && earlier; i = i->next) {
        check_branches(c, earlier->expr, i->expr);
        earlier = earlier->next;
    }
}

static void ignore_name(struct watching *watching, uint32_t at)
{
    (void)watching;
    (void)at;
}

/* ---- definitions -------------------------------------------------------------------------- */

static void resolve_constraints(struct resolver *r, const struct constraint *first,
                                struct select *row)
{
    struct portability *c = (struct portability *)r->watch;

    for (const struct constraint *i = first; i; i = i->next) {
        c->is_in_check = i->kind == CONSTRAINT_CHECK;
        if (c->is_in_check || i->kind == CONSTRAINT_GENERATED) sdb__resolve_over(r, i->expr, row);
    }
}

/* The expressions of a table or an index, which read one row of `table`. */
static void resolve_row_expressions(struct resolver *r, const struct definition *d,
                                    const char *table)
{
    struct source *source = sdb__parse_alloc(r->p, sizeof *source);
    struct select *row;

    *source = (struct source){.name = table};
    row = sdb__resolve_table(r, source, NULL);
    for (const struct column_definition *column = d->columns; column; column = column->next)
        resolve_constraints(r, column->constraints.first, row);
    resolve_constraints(r, d->constraints.first, row);
    sdb__resolve_items(r, &d->keys, row);
    sdb__resolve_over(r, d->where, row);
}

static sdb_status plan_trigger(sdb_stmt *host, struct portability *c, const struct definition *d)
{
    sdb_sql *sql = host->sql;
    struct table *table = NULL;
    const struct trigger *trigger;
    sdb_status status;

    TRY(sdb__schema_use(sql->schema, DATABASE_MAIN, d->on, &table));
    trigger = table ? table->triggers : NULL;
    while (trigger && sdb__name_compare(trigger->name, d->name) != 0) trigger = trigger->next;
    if (!trigger) return FAIL(SDB_INVALID, "no such trigger: %s", d->name);
    sql->watching = &c->watching;
    status = sdb__rename_check_plan(host, table, trigger);
    sql->watching = NULL;
    return status;
}

static sdb_status watch_definition(sdb_stmt *host, struct portability *c, const char *text)
{
    struct parse p;
    struct resolver r = {.p = &p, .schema = host->sql->schema, .watch = &c->watching,
                         .only = resolver_only(DATABASE_MAIN)};
    const struct definition *d;
    size_t size;

    TRY(sdb__parse_statement(c->arena, text, strlen(text), &p, &size));
    d = p.statement->definition;
    r.within = c->name = d->name;
    if (p.statement->kind == STATEMENT_CREATE_TRIGGER) {
        c->kind = "trigger";
        return plan_trigger(host, c, d);
    }
    c->kind = d->select ? "view" : d->on ? "index" : "table";
    if (d->select) sdb__resolve_select(&r, d->select, NULL, NULL);
    else resolve_row_expressions(&r, d, d->on ? d->on : d->name);
    return p.status;
}

sdb_status sdb__portable_check(sdb_stmt *host, const char *definition)
{
    struct arena arena = {.allocator = host->sql->allocator};
    struct portability c = {{.column = ROWID, .found = ignore_name, .sees_operation = see_operation,
                             .sees_select = see_select}, .arena = &arena};
    sdb_status status = watch_definition(host, &c, definition);

    /* SQLite's files may have definitions that name what is missing. They give no answers. */
    if (status == SDB_INVALID || status == SDB_OK) status = c.status;
    if (c.status == SDB_INVALID)
        status = FAIL(SDB_INVALID, "%s %.100s could give other answers in SQLite: %s; change or "
                      "drop it in a copy of the database, and export that", c.kind, c.name,
                      c.cause);
    sdb__arena_done(&arena);
    return status;
}
