/* SPDX-License-Identifier: Apache-2.0 */
/* resolve.c */
#include "sql-lite-frontend/resolve/resolve.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/exec/use_guard.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/exec/builtin.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/resolve/from_columns.h"
#include "sql-lite-frontend/resolve/grouped_columns.h"
#include "sql-lite-frontend/resolve/message_loss.h"
#include "sql-lite-frontend/resolve/method_resolve.h"
#include "sql-lite-frontend/resolve/unknown_collation.h"
#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/types/stored_params.h"
#include "sql-lite-frontend/types/type_standard.h"

static void resolve_expr(struct resolver *r, struct expr *x, struct select *core);

/* ---- names of columns --------------------------------------------------------------------- */

/* Turns `x` into the column that it names in `core`, if any. Returns how many there are. */
static unsigned find_column(struct resolver *r, struct expr *x, struct select *core,
                            bool hidden)
{
    struct column_lookup lookup = {0};

    sdb__column_lookup(r, x, core, hidden, &lookup);
    if (lookup.count) sdb__column_read(r, x, core, &lookup, true);
    return lookup.count;
}

/* The same for a name that is written in the statement, which must not be ambiguous. */
static APART bool resolve_column(struct resolver *r, struct expr *x, struct select *core)
{
    struct column_lookup lookup = {0};

    sdb__column_lookup(r, x, core, false, &lookup);
    const bool is_hidden = !lookup.count;

    if (is_hidden) sdb__column_lookup(r, x, core, true, &lookup);
    if (!lookup.count) return false;
    if (lookup.count > 1 && !(is_hidden && r->has_old_names)) sdb__column_fail_ambiguous(r->p, x);
    sdb__watch_column(r, lookup.first.source, (int)lookup.first.column, x->at);
    sdb__watch_qualifier(r, lookup.first.source, x);
    sdb__column_read(r, x, core, &lookup, true);
    return true;
}

static bool is_plain(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_CALL || !x->function || x->function->scalar;
}

/* A name that the result gives to one of its columns. */
static bool find_alias(struct resolver *r, struct expr *x, const struct select *core)
{
    struct parse *p = r->p;
    uint32_t at = x->at;

    if (x->table) return false;
    for (const struct item *i = core->result.first; i; i = i->next)
        if (i->name && i->expr != x && sdb__name_compare(i->name, x->name) == 0 &&
            (core->may_aggregate || core->may_window ||
             sdb__expr_walk(i->expr, is_plain, NULL))) {
            if (!sdb__nesting_reach_copy(r, i->expr, at)) return true;
            struct item one = {.expr = i->expr}; /* planning rewrites each in its own way */
            const struct items copy = sdb__items_copy(p, &(struct items){&one, &one, 1});

            sdb__builtin_check_alias(p, i, at);
            if (p->status == SDB_OK) *x = *copy.first->expr;
            x->at = at;
            return true;
        }
    return false;
}

/* If `x` is in the SELECT list, returns the earlier item whose alias it names. May return NULL. */
static const struct item *reuses_select_alias(const struct expr *x, const struct select *core)
{
    const struct item *alias = NULL;

    if (x->table || !core) return NULL;
    for (const struct item *i = core->result.first; i; i = i->next) {
        if (x->at >= i->at && x->at - i->at < i->size) return alias;
        if (!alias && i->name && sdb__name_compare(i->name, x->name) == 0) alias = i;
    }
    return NULL;
}

static bool count_node(void *left, struct expr *x)
{
    (void)x;
    return --*(unsigned *)left > 0;
}

/* Each alias may use the one before it twice, so the copies could grow exponentially. */
static bool may_copy_alias(struct parse *p, const struct item *alias, uint32_t at)
{
    enum { ALIAS_NODES_MAX = 500 };

    if (sdb__expr_walk_deep(alias->expr, count_node, &(unsigned){ALIAS_NODES_MAX})) return true;
    sdb__parse_fail(p, SDB_LIMIT, at, "alias %s has over %d operations and operands; compute it "
                    "in a subquery", alias->name, ALIAS_NODES_MAX);
    return false;
}

/*
 * In the standard dialect, a SELECT list may use its own aliases. After grouping, an alias also
 * hides a column that is not grouped.
 */
static APART bool find_standard_alias(struct resolver *r, struct expr *x, struct select *core)
{
    const struct item *earlier = reuses_select_alias(x, core);
    const bool repeats_call =
        core->resolving_result && earlier && !sdb__expr_is_steady(earlier->expr, true);
    struct expr column = *x;

    if (core->resolving_result
            ? !earlier || (repeats_call && !(core->group.count && core->may_aggregate))
            : !core->may_aggregate)
        return false;
    if (find_column(r, &column, core, false) &&
        (core->resolving_result || sdb__expr_is_group_term(core, &column)))
        return false;
    if (core->resolving_result && !may_copy_alias(r->p, earlier, x->at)) return true;
    if (core->resolving_result && core->group.count) sdb__identify_result(r, earlier->expr);
    if (!find_alias(r, x, core)) return false;
    x->repeats_call |= repeats_call;
    return true;
}

static void resolve_name(struct resolver *r, struct expr *x, struct select *core)
{
    bool truth;

    if (x->is_standard && core && find_standard_alias(r, x, core)) return;
    for (struct select *s = core; s; s = s->outer) {
        if (resolve_column(r, x, s) || (!s->resolving_result && find_alias(r, x, s))) {
            sdb__with_reaches(core, s);
            return;
        }
    }
    for (struct select *s = core; s; s = s->outer) {
        if (!sdb__resolve_index_column(r, x, s) || !find_column(r, x, s, true)) continue;
        sdb__with_reaches(core, s);
        return;
    }
    truth = sdb__name_compare(x->name, "true") == 0;
    if (x->quoted && (r->is_definition || /* as others take it */
                      session_has(r->schema->sql, SDB_FEATURE_QUOTED_STRINGS))) {
        sdb__watch_string(r, x);
        x->kind = EXPR_VALUE;
        x->value = value_text(x->name, strlen(x->name));
    } else if (!x->table && (truth || sdb__name_compare(x->name, "false") == 0)) {
        x->kind = EXPR_VALUE;
        x->value = value_int(truth);
        if (x->is_standard) x->strict = strict_of(STRICT_BOOLEAN);
    } else if (!sdb__resolve_field(r, x, core) && !sdb__resolve_typed_literal(r, x, core)) {
        sdb__watch_miss(r);
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "no such column: %s%s%s%s",
                        x->table ? x->table : "", x->table ? "." : "", x->name,
                        reuses_select_alias(x, core)
                            ? "; sdb does not support reusing an alias in its SELECT list: "
                              "repeat the expression, or use a subquery"
                            : sdb__column_hint(r, x));
    }
}

void sdb__resolve_column_name(struct resolver *r, struct expr *x, struct select *core)
{
    if (x->kind == EXPR_NAME && !x->star) resolve_name(r, x, core);
}

/* ---- subqueries ------------------------------------------------------------------------------ */

/* a IN (SELECT b COLLATE c): a COLLATE c IN … */
static void take_collation(struct parse *p, struct expr **at, const struct expr *result)
{
    bool own, other;
    enum ordered_text how = sdb__expr_collation(result, &other);
    struct expr *left = *at;

    if (!other || sdb__expr_collation(left, &own) == how || own) return;
    *at = sdb__parse_alloc(p, sizeof *left);
    **at = (struct expr){.kind = EXPR_COLLATE, .collation = (uint8_t)how, .left = left,
                         .at = left->at};
}

/* The same for each value of a row. */
static void take_collations(struct parse *p, struct expr *x)
{
    const struct rows *values = x->select->values;
    const struct item *result = values ? values->items.first : x->select->result.first;

    if (x->left->kind != EXPR_ROW) {
        take_collation(p, &x->left, result->expr);
        return;
    }
    for (struct item *i = x->left->list.first; i && result; i = i->next, result = result->next)
        take_collation(p, &i->expr, result->expr);
}

void sdb__resolve_subquery(struct resolver *r, struct expr *x, struct select *core)
{
    unsigned count = x->kind == EXPR_IN && x->left->kind == EXPR_ROW ? x->left->list.count : 1;

    if (x->kind == EXPR_IN && x->column && count > 1)
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "a row value allows only = ANY and <> ALL");
    if (x->among) count = x->among;
    /* several may be of one SELECT: they are copies of its expression */
    if (!x->select->names)
        sdb__resolve_select(r, x->select, core, core ? core->names : NULL);
    sdb__message_loss_check_subquery(r->p, x);
    if (r->p->status != SDB_OK || (x->kind == EXPR_IN && core && core->resolving_idle)) return;
    if (x->kind == EXPR_EXISTS) {
        if (x->select->before) return;
        x->select->order = (struct items){0}; /* neither changes whether there is a row */
        x->select->distinct = false; /* (and OFFSET counts equal ones, as in SQLite) */
    } else if (x->select->column_count != count)
        sdb__parse_fail(r->p, SDB_INVALID, x->at, "sub-select returns %u columns - expected %u",
                        x->select->column_count, count);
    else if (x->kind == EXPR_IN && (!x->select->values || !x->select->values->next))
        take_collations(r->p, x);
}

void sdb__resolve_subquery_width(struct resolver *r, struct expr *x, struct select *core)
{
    if (!x || x->kind != EXPR_SELECT || x->among || x->select->names) return;
    for (const struct item *i = x->select->result.first; i; i = i->next)
        if (i->expr->kind == EXPR_NAME && i->expr->star) {
            sdb__resolve_select(r, x->select, core, core ? core->names : NULL);
            return;
        }
}

/* ---- expressions -------------------------------------------------------------------------- */

void sdb__resolve_items(struct resolver *r, const struct items *items, struct select *core)
{
    for (struct item *i = items->first; i; i = i->next) {
        expr_row_to_struct(i->expr);
        resolve_expr(r, i->expr, core);
    }
}

static void resolve_operation(struct resolver *r, struct expr *x, struct select *core)
{
    bool may = core && core->may_aggregate, may_window = core && core->may_window, is_aggregate;
    const struct expr *truth;

    if (sdb__resolve_nested(r, x, core)) return;
    if (x->kind == EXPR_BINARY || x->kind == EXPR_IN || x->kind == EXPR_CASE) {
        sdb__resolve_subquery_width(r, x->left, core);
        sdb__resolve_subquery_width(r, x->right, core);
        sdb__resolve_between_row(r, x, core);
        if (r->p->status != SDB_OK) return;
    }
    if (x->op == OP_AND) sdb__resolve_between(r->p, x, false);
    sdb__resolve_row_truths(r, x, core);
    sdb__resolve_rows(r->p, x);
    if (r->p->status != SDB_OK) return;
    sdb__collation_resolve_or_mark(r, x);
    truth = sdb__truth_word(x);
    if (x->kind == EXPR_CALL || x->kind == EXPR_CAST ||
        (x->kind == EXPR_BINARY && (x->op == OP_EQ || x->op == OP_NE) &&
         (x->left->kind == EXPR_CAST || x->right->kind == EXPR_CAST)))
        EACH_FEATURE(feature)
            if ((*feature)->expand) (*feature)->expand(r, x, core);
    if (x->kind == EXPR_CALL) {
        if (x->list.count == 1 && x->list.first->expr->left) sdb__resolve_position(r, x);
        if (!sdb__ask_plain(r, SDB_CALL, x->name, x->at)) {
            *x = (struct expr){.kind = EXPR_VALUE, .at = x->at, .value = value_null()};
            return;
        }
        if (core && core->group.count) sdb__allow_grouping_aliases(r, x);
        if (!sdb__resolve_method_call(r, x, core)) sdb__resolve_call(r, x, core);
        sdb__use_check_call(r, x);
    }
    is_aggregate = x->kind == EXPR_CALL && x->function && !x->function->scalar && !x->window;
    if ((is_aggregate || x->window) && core) core->may_window = false;
    if (is_aggregate && core) core->may_aggregate = false; /* none within another */
    resolve_expr(r, x->left, core);
    resolve_expr(r, x->right, core);
    resolve_expr(r, x->filter, core);
    sdb__resolve_items(r, &x->list, core);
    if (core) {
        core->may_aggregate = may;
        core->may_window = may_window;
    }
    if (r->p->status != SDB_OK) return;
    sdb__resolve_row_collations(r->p, x);
    if (x->kind == EXPR_CALL) sdb__resolve_json(r->p, x, core);
    if (r->p->status != SDB_OK) return;
    if (is_aggregate) sdb__resolve_aggregate(r, x, core);
    if (truth && truth->kind == EXPR_VALUE) sdb__ask_truth(r->p, x, truth);
    if (x->select) sdb__resolve_subquery(r, x, core);
    sdb__collation_check_operation(r, x);
    sdb__resolve_in_scope(r, x, core);
    if (x->kind == EXPR_IN && x->column) x->kind = EXPR_ANY;
    if (r->p->status == SDB_OK) sdb__resolve_between(r->p, x, true);
}

static void resolve_expr(struct resolver *r, struct expr *x, struct select *core)
{
    if (x && x->kind == EXPR_PARAM) sdb__type_nested_param(r->p, x);
    if (!x || r->p->status != SDB_OK || x->kind == EXPR_VALUE || x->kind == EXPR_PARAM) return;
    /* it was resolved: BETWEEN has its left side twice */
    if (x->strict.type || x->function == &sdb__function_plain || expr_unchecked(x) != x)
        return;
    if (x->kind == EXPR_NAME) {
        resolve_name(r, x, core);
        return;
    }
    const uint32_t stack_bytes = stack_of_operation(x);

    r->at.steps++;
    r->at.stack_bytes += stack_bytes;
    if ((r->at.steps <= r->deepest.steps && r->at.stack_bytes <= r->deepest.stack_bytes) ||
        sdb__nesting_reach(r, (struct nesting){0}, x->at))
        resolve_operation(r, x, core);
    r->at.stack_bytes -= stack_bytes;
    r->at.steps--;
}

/* ---- joins -------------------------------------------------------------------------------- */

/* Joins are resolved before any name: a column that is merged later is one and the same. */
static void resolve_from(struct resolver *r, struct select *core)
{
    struct source *unjoined = core->from.first;

    for (struct source *s = core->from.first; s && r->p->status == SDB_OK; s = s->next) {
        if (r->has_old_names && s->alias && source_is_group(s)) s->select->grouped = false;
        sdb__resolve_source(r, s, core);
        sdb__use_check_source(r, s);
        if (s->column_aliases) sdb__resolve_column_aliases(r, s);
        if (s->next && s->match < JOIN_SEMI) continue;
        for (; unjoined != s->next && r->p->status == SDB_OK; unjoined = unjoined->next)
            sdb__resolve_using(r, core, unjoined);
        if (s->match >= JOIN_SEMI && r->p->status == SDB_OK) sdb__resolve_semi_join(r, core, s);
    }
}

void sdb__resolve_source_terms(struct resolver *r, struct source *s, struct select *core)
{
    if (!s->using.first && !s->natural) resolve_expr(r, s->on, core);
    core->resolving_args = true;
    if (!s->has_resolved_args) sdb__resolve_items(r, &s->args, core);
    core->resolving_args = false;
    if (s->table) sdb__resolve_table_args(r, s);
}

/* ---- a select ----------------------------------------------------------------------------- */

void sdb__resolve_arm(struct resolver *r, struct select *core)
{
    const struct fact *labels = NULL;
    const struct written_name *written;

    core->resolving_result = true;
    sdb__resolve_values(r, core);
    for (struct rows *row = core->values; row; row = row->next) {
        if (row->items.count != core->values->items.count)
            sdb__parse_fail(r->p, SDB_INVALID, core->at,
                            "all VALUES must have the same number of terms");
        if (core->is_standard && !core->is_stored) sdb__type_passed_params(r->p, &row->items);
        sdb__resolve_items(r, &row->items, core);
        if (core->is_standard && !core->is_stored && !core->values->next)
            sdb__standard_literals(r->p, &row->items);
    }
    resolve_from(r, core);
    if (r->p->status != SDB_OK) return;
    sdb__type_note_sources(core);
    if (core->grouped) labels = sdb__group_expand(r, core);
    else sdb__expand_stars(r, core);
    written = sdb__written_names(r, core);
    if (r->p->status != SDB_OK) return;
    core->may_aggregate = core->may_window = true;
    if (core->is_standard && !core->is_stored) sdb__type_passed_params(r->p, &core->result);
    sdb__resolve_items(r, &core->result, core);
    if (core->is_standard && !core->is_stored) sdb__standard_literals(r->p, &core->result);
    if (sdb__select_is_returned(r->p, core)) sdb__resolve_result_params(r, core);
    core->may_aggregate = core->may_window = core->resolving_result = false;
    for (struct source *s = core->from.first; s && r->p->status == SDB_OK; s = s->next)
        if (s->match < JOIN_SEMI) sdb__resolve_source_terms(r, s, core);
    resolve_expr(r, core->where, core);
    for (struct source *s = core->from.first; s && r->p->status == SDB_OK; s = s->next)
        if (s->function) sdb__resolve_call_terms(r->p, s, core->where);
    if (core->group.first) sdb__resolve_group(r, core);
    core->may_aggregate = true;
    resolve_expr(r, core->having, core);
    sdb__resolve_windows(r, core);
    if (core->having && !core->group.count) core->aggregates = true;
    core->may_aggregate = core->aggregates || core->group.count; /* ORDER BY alone makes no group */
    core->may_window = true;
    if (!core->before && !core->compound) sdb__resolve_order(r, core);
    core->may_aggregate = core->may_window = false;
    sdb__match_grouped_clauses(r->p, core);
    if (core->is_standard) sdb__check_grouped_columns(r->p, core);
    sdb__type_select_clauses(r->p, core);
    if (r->p->status == SDB_OK) sdb__resolve_facts(r, core);
    if (r->p->status == SDB_OK && labels) sdb__group_label(core, labels);
    if (r->p->status == SDB_OK && written) sdb__name_as_written(core, written);
}

void sdb__resolve_over(struct resolver *r, struct expr *x, struct select *over)
{
    resolve_expr(r, x, over);
}

struct select *sdb__resolve_table(struct resolver *r, struct source *source,
                                  const struct names *names)
{
    struct select *over = sdb__parse_alloc(r->p, sizeof *over);

    if (r->p->status != SDB_OK) return over;
    over->from = (struct sources){source, source, 1};
    over->names = names;
    sdb__resolve_source(r, source, over);
    sdb__use_check_source(r, source);
    sdb__type_note_sources(over);
    return over;
}

struct select *sdb__resolve_written_table(struct resolver *r, struct source *source,
                                          const struct names *names)
{
    struct sdb_sql *sql = r->schema->sql;
    const unsigned reads = sql ? sql->locking.planned.reads : 0;
    struct select *over = sdb__resolve_table(r, source, names);

    if (sql && source->table) sql->locking.planned.reads = reads;
    return over;
}

void sdb__resolve_apart(struct source *row)
{
    int number = row->table ? row->table->rowid : ROWID; /* a view has none */

    for (unsigned i = 0; i < row->column_count; i++) {
        struct fact *fact = &row->columns[i];

        fact->merged = true;
        if (strict_is_own(fact->strict)) continue;
        if (!fact->hidden && (int)i != number) fact->affinity = AFFINITY_NONE;
    }
}

void sdb__resolve_results(struct resolver *r, struct select *over)
{
    over->resolving_result = true;
    sdb__expand_stars(r, over);
    if (r->p->status != SDB_OK) return;
    sdb__resolve_items(r, &over->result, over);
    sdb__resolve_result_params(r, over);
    over->resolving_result = false;
    if (r->p->status == SDB_OK) sdb__resolve_facts(r, over);
}
