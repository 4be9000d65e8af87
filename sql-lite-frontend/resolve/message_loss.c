/* SPDX-License-Identifier: Apache-2.0 */
/*
 * message_loss.c: the clauses that may not stand between a BUILTIN_TAKES function and the result.
 *
 * Such a function takes its messages whether or not the query returns them. Each select that reads
 * them, also through subqueries and CTEs, must pass every row on or feed it to an aggregate. The
 * check precedes planning, so that it does not depend on the plan or the data.
 */
#include "sql-lite-frontend/resolve/message_loss.h"

#include "engine/base/ascii.h"
#include "sql-lite-frontend/exec/builtin.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/expr/literal_slot.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/resolve/resolve.h"

#define STORE_FIRST "store all the rows in a table first"

static const char *taking_function(const struct source *source)
{
    const struct function *own = source->function ? source->function->own : NULL;

    return own && ((const struct own_function *)own)->own.rows == sdb__builtin_rows &&
                   ((const struct builtin *)own)->access == BUILTIN_TAKES
               ? own->name : NULL;
}

static bool note_taker(void *out_name, struct source *source)
{
    if (taking_function(source)) *(const char **)out_name = taking_function(source);
    return true;
}

/* These return the name of a function that takes messages, or NULL. */
static const char *taker_in_select(struct select *select)
{
    const char *name = NULL;

    if (select) sdb__select_each_source(select, note_taker, (void *)&name);
    return name;
}

static const char *taker_in_source(const struct source *source)
{
    if (source->with) return source->with->busy ? NULL : taker_in_select(source->with->select);
    return source->function ? taking_function(source) : taker_in_select(source->select);
}

static void refuse(struct parse *p, uint32_t at, const char *name, const char *clause,
                   const char *advice)
{
    sdb__parse_fail(p, SDB_INVALID, at, "%s could drop messages that %s() has taken; %s", clause,
                    name, advice);
}

void sdb__message_loss_check_subquery(struct parse *p, struct expr *x)
{
    if (p->status != SDB_OK || !p->statement || !p->statement->takes_messages) return;
    const char *name = taker_in_select(x->select);

    if (name) refuse(p, x->at, name, "a subquery in an expression", "call it in the outer FROM");
}

static bool check_rewritten_join(void *p, struct expr *x)
{
    if (x->select) sdb__message_loss_check_subquery(p, x);
    return true;
}

static bool is_not_of_source(void *source, struct expr *x)
{
    return x->kind != EXPR_COLUMN || x->source != ((const struct source *)source)->number;
}

/* A call whose arguments are columns of the first source runs once for each row of that. */
static bool is_called_per_row(const struct select *core, const struct source *source)
{
    if (source != core->from.first->next || source->on || source->natural || source->using.count ||
        source->join & JOIN_RIGHT || !source->function)
        return false;
    for (const struct item *i = source->args.first; i; i = i->next)
        if (!sdb__expr_walk(i->expr, is_not_of_source, core->from.first)) return true;
    return false;
}

static bool joins_keep_rows(const struct select *core, const struct source *source)
{
    if (source != core->from.first && !is_called_per_row(core, source)) return false;
    for (const struct source *s = source->next; s; s = s->next)
        if (s->join != JOIN_LEFT) return false;
    return true;
}

static bool is_not_aggregate_of(void *core, struct expr *x)
{
    return x->kind != EXPR_CALL || x->owner != core;
}

static bool groups_without_aggregate(struct select *core)
{
    for (const struct item *i = core->result.first; i; i = i->next)
        if (!sdb__expr_walk(i->expr, is_not_aggregate_of, core)) return false;
    return core->group.count > 0;
}

/* Whether a part of a result column is harmless, with all that is below it. */
typedef bool covers_fn(const struct select *core, const struct expr *x);

struct cover {
    const struct select *core;
    covers_fn *covers;
};

static bool is_covered_column(void *context, struct expr *x)
{
    const struct cover *cover = context;

    if (x->kind != EXPR_COLUMN) return true;
    for (const struct source *s = cover->core->from.first; s; s = s->next)
        if (s->number == x->source) return cover->covers(cover->core, x);
    return true;
}

/* Whether each column of the select's sources in `x` is in a part that is covered. */
static bool is_covered(struct cover *cover, struct expr *x)
{
    if (!x || cover->covers(cover->core, x)) return true;
    if (x->select || x->kind == EXPR_COLUMN)
        return sdb__expr_walk_deep(x, is_covered_column, cover);
    for (const struct item *i = x->list.first; i; i = i->next)
        if (!is_covered(cover, i->expr)) return false;
    return is_covered(cover, x->left) && is_covered(cover, x->right);
}

static bool results_are_covered(const struct select *core, covers_fn *covers)
{
    for (const struct item *i = core->result.first; i; i = i->next)
        if (!is_covered(&(struct cover){core, covers}, i->expr)) return false;
    return true;
}

static bool is_grouped_or_aggregated(const struct select *core, const struct expr *x)
{
    return (x->kind == EXPR_CALL && x->owner == core && !x->window) ||
           items_have(&core->group, x);
}

/* A call that writes, or what the select passes to one. */
static bool is_written(const struct select *core, const struct expr *x)
{
    for (const struct item *i = core->result.first; i; i = i->next)
        if (sdb__builtin_writes(i->expr) && items_have(&i->expr->list, x)) return true;
    return sdb__builtin_writes(x);
}

/* The grammar needs WHERE true between the FROM of an INSERT and its ON CONFLICT. */
static bool is_filter(const struct expr *x)
{
    if (!x) return false;
    expr_pin_literal(x);
    return x->kind != EXPR_VALUE || x->value.type != VALUE_INT || !x->value.i;
}

static void check_core(struct parse *p, struct select *core, const struct source *source,
                       const char *name)
{
    if (core->is_part)
        refuse(p, source->at, name, "UPDATE, DELETE or MERGE", "use INSERT, or " STORE_FIRST);
    else if (!joins_keep_rows(core, source))
        refuse(p, source->at, name, "this join", "put the call first, and use LEFT JOIN");
    else if (is_filter(core->where) || is_filter(core->having))
        refuse(p, source->at, name, "a filter such as WHERE or HAVING", STORE_FIRST);
    else if (core->distinct || groups_without_aggregate(core))
        refuse(p, source->at, name, "removing duplicates", STORE_FIRST);
    else if ((core->aggregates || core->group.count) &&
             !results_are_covered(core, is_grouped_or_aggregated))
        refuse(p, source->at, name, "a result column that is neither grouped nor aggregated",
               "add it to GROUP BY, or " STORE_FIRST);
}

static bool has_row_per_message(const struct select *select)
{
    const struct source *source = select ? select->from.first : NULL;

    if (!source || select->before || select->order.count || select->aggregates ||
        select->group.count || select->windowed || select->from.count != 1)
        return false;
    if (source->function) return taking_function(source) != NULL;
    return has_row_per_message(source->with ? source->with->select : source->select);
}

/* Such a statement cannot give messages back, so its rows must not be their only copy. */
static bool returns_beside_write(const struct statement *statement, const struct select *select,
                                 const struct select *core)
{
    return statement->kind == STATEMENT_SELECT && select == statement->select &&
           statement->calls_writers && !results_are_covered(core, is_written);
}

void sdb__message_loss_check(struct parse *p, struct select *select)
{
    struct statement *statement = p->statement;
    bool is_set_operation = false;

    if (p->status != SDB_OK || !statement || !statement->takes_messages) return;
    for (struct select *core = select; core && p->status == SDB_OK; core = core->before) {
        is_set_operation |= core->before && core->compound != COMPOUND_UNION_ALL;
        (void)sdb__expr_walk(core->where, check_rewritten_join, p);
        for (const struct source *s = core->from.first; s && p->status == SDB_OK; s = s->next) {
            const char *name = taker_in_source(s);

            if (!name) continue;
            if (select->limit || select->offset)
                refuse(p, s->at, name, "LIMIT or OFFSET", "pass the limit as its argument");
            else if (is_set_operation)
                refuse(p, s->at, name, "UNION, EXCEPT or INTERSECT", "use UNION ALL");
            else if (statement->analyze && statement->kind == STATEMENT_SELECT)
                refuse(p, s->at, name, "EXPLAIN ANALYZE", "use EXPLAIN QUERY PLAN");
            else if (returns_beside_write(statement, select, core))
                refuse(p, s->at, name, "returning columns beside a call that writes",
                       "read the rows, and then make a call such as queue_ack for each");
            else
                check_core(p, core, s, name);
        }
    }
    if (select == statement->select && p->status == SDB_OK)
        statement->has_row_per_message = has_row_per_message(select);
}

bool sdb__message_loss_only_counts(const struct select *select)
{
    const struct expr *x = select->result.count == 1 ? select->result.first->expr : NULL;

    /* The planner turns the call into a column, which keeps these fields. */
    return x && !select->before && !select->group.count && x->star && x->owner == select &&
           ascii_casecmp(x->name, "count") == 0;
}

static bool is_not_writer(void *context, struct expr *x)
{
    (void)context;
    return !sdb__builtin_writes(x);
}

void sdb__message_loss_check_trigger(struct parse *p, struct select *select)
{
    if (p->status != SDB_OK || !p->statement || !p->statement->takes_messages) return;
    const char *name = taker_in_select(select);

    if (!name || sdb__message_loss_only_counts(select)) return;
    for (const struct item *i = select->result.first; i; i = i->next)
        if (!sdb__expr_walk(i->expr, is_not_writer, NULL)) return;
    refuse(p, 0, name, "a SELECT in a trigger", "use INSERT; to skip messages, select count(*)");
}
