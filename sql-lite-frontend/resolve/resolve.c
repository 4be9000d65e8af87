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
#include "sql-lite-frontend/resolve/failed_values.h"
#include "sql-lite-frontend/resolve/grouped_columns.h"
#include "sql-lite-frontend/resolve/method_resolve.h"
#include "sql-lite-frontend/resolve/real_digits.h"
#include "sql-lite-frontend/resolve/unknown_collation.h"
#include "sql-lite-frontend/types/type_param.h"
#include "sql-lite-frontend/types/stored_params.h"
#include "sql-lite-frontend/types/type_standard.h"

static void resolve_expr(struct resolver *r, struct expr *x, struct select *core);

/* ---- names of columns --------------------------------------------------------------------- */

static const char *name_of(const struct source *source)
{
    return source->alias ? source->alias : source->name;
}

/* The database of a column's table; NULL: it is of a select. */
static const char *schema_of(const struct source *source, const struct fact *fact)
{
    if (fact->table) return fact->schema;
    return source->table ? source->table->schema : NULL;
}

/* May a column be the one that [[schema.]table.]name means? */
static bool is_of(const struct source *source, const struct fact *fact, const struct expr *x)
{
    const char *name = fact->table ? fact->table : name_of(source);
    const char *schema = x->schema ? schema_of(source, fact) : NULL;

    if (!x->table) return !fact->merged;
    if (schema && sdb__name_compare(schema, x->schema) != 0) return false;
    return name && sdb__name_compare(name, x->table) == 0;
}

static bool is_called(const struct fact *fact, const char *name, bool hidden)
{
    if (fact->hidden != hidden) return false;
    if (hidden && !fact->is_argument) return sdb__name_is_rowid(name);
    return !((*fact->name ^ *name) & ~('a' ^ 'A')) && sdb__name_compare(fact->name, name) == 0;
}

/* Takes over what a column is. */
static void take_column(struct expr *x, const struct source *source, unsigned column)
{
    struct fact *fact = &source->columns[column];

    fact->used = true;
    if (source->with && column < source->with->fact_count) source->with->facts[column].used = true;
    x->kind = EXPR_COLUMN;
    x->source = source->number;
    x->column = (int)column;
    x->affinity = fact->affinity;
    x->collation = fact->collation;
    x->strict = fact->strict;
    x->keeps_fraction = fact->keeps_fraction;
    x->is_mixed_member = fact->is_mixed_member;
    x->param_type = fact->param_type;
    x->name = fact->hidden && !fact->is_argument ? "rowid" : fact->name;
}

/* The same for one whose value is wanted: it may have to be nothing. */
static void read_column(struct resolver *r, struct expr *x, const struct source *source,
                        unsigned column)
{
    take_column(x, source, column);
    if (!sdb__ask_column(r, source, column, x->at))
        *x = (struct expr){.kind = EXPR_VALUE, .at = x->at, .value = value_null()};
}

struct expr *sdb__source_column(struct parse *p, const struct source *source, unsigned column)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);

    take_column(x, source, column);
    return x;
}

/* Looks for a column in the sources of one select. Returns how many there are. */
static unsigned find_column(struct resolver *r, struct expr *x, struct select *core,
                            bool hidden)
{
    const struct source *found = NULL;
    unsigned count = 0, at = 0;

    for (const struct source *s = core->from.first; s; s = s->next)
        for (unsigned i = 0; i < s->column_count; i++) {
            if (!is_called(&s->columns[i], x->name, hidden) ||
                !is_of(s, &s->columns[i], x))
                continue;
            if (s->columns[i].is_argument && core->resolving_args && !x->table) continue;
            if (found == s && !source_is_group(s)) continue; /* the first of two is meant */
            if (found && s->columns[i].merged && (s->using.first || s->natural)) continue;
            if (!count++) {
                found = s;
                at = i;
            }
        }
    if (count) read_column(r, x, found, at);
    return count;
}

/*
 * A column that joins have merged, in front of source `end`: after a RIGHT JOIN it is the right
 * one's, after a FULL JOIN that of the first table that has a row.
 */
static void merge_column(struct resolver *r, struct expr *x, const struct select *core,
                         const struct source *end)
{
    const struct source *s = core->from.first;
    const char *name = x->name;
    bool exists;

    while (s && s->number != x->source) s = s->next;
    for (s = s ? s->next : NULL; s && s != end; s = s->next)
        for (unsigned i = 0; s->join & JOIN_RIGHT && i < s->column_count; i++) {
            struct expr *own = sdb__parse_alloc(r->p, sizeof *own);
            struct expr *other = sdb__parse_alloc(r->p, sizeof *other);

            if (!s->columns[i].merged || sdb__name_compare(s->columns[i].name, name) != 0) continue;
            *own = *x;
            read_column(r, other, s, i);
            if (!(s->join & JOIN_LEFT)) { /* there is a row of the right one always */
                *x = *other;
                continue;
            }
            *x = (struct expr){.kind = EXPR_CALL, .name = "coalesce", .at = x->at};
            x->function = sdb__function_find(NULL, x->name, 2, &exists);
            x->list = sdb__parse_add(r->p, x->list, own, (struct token){0});
            x->list = sdb__parse_add(r->p, x->list, other, (struct token){0});
            sdb__resolve_strict(r, x);
        }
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
            x->is_named_result = i->expr->is_named_result = true;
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
    struct expr column = *x;

    if (core->resolving_result ? !earlier || !sdb__expr_is_steady(earlier->expr, true)
                               : !core->may_aggregate)
        return false;
    if (find_column(r, &column, core, false) &&
        (core->resolving_result || sdb__expr_is_group_term(core, &column)))
        return false;
    if (core->resolving_result && !may_copy_alias(r->p, earlier, x->at)) return true;
    return find_alias(r, x, core);
}

static void resolve_name(struct resolver *r, struct expr *x, struct select *core)
{
    bool truth;

    if (x->is_standard && core && find_standard_alias(r, x, core)) return;
    for (struct select *s = core; s; s = s->outer) {
        unsigned count = find_column(r, x, s, false);

        if (count > 1)
            sdb__parse_fail(r->p, SDB_INVALID, x->at, "ambiguous column name: %s%s%s", x->table
                            ? x->table : "", x->table ? "." : "", x->name);
        if (count) sdb__watch_name(r, x, s);
        if (count && !x->table && x->kind == EXPR_COLUMN) merge_column(r, x, s, NULL);
        if (count) sdb__check_failed_column(r, x, s);
        if (count || find_column(r, x, s, true) ||
            (!s->resolving_result && find_alias(r, x, s))) {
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
    if (x->kind == EXPR_BINARY || x->kind == EXPR_IN) {
        sdb__resolve_subquery_width(r, x->left, core);
        sdb__resolve_subquery_width(r, x->right, core);
        if (r->p->status != SDB_OK) return;
    }
    if (x->op == OP_AND) sdb__resolve_between(r->p, x, false);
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
    if (x->kind == EXPR_CALL) sdb__resolve_json(r->p, x, core);
    if (r->schema && r->schema->sql && r->schema->sql->pragmas.real_digits)
        sdb__resolve_real_digits(r, x);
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
    if (x->strict.type || x->function == &sdb__function_plain ||
        x->function == &sdb__function_real_text || expr_unchecked(x) != x)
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

/* The column that both sides have: the left one's source is the first that has it. */
static bool find_left(const struct select *core, const struct source *right, const char *name,
                      struct expr *out)
{
    for (const struct source *s = core->from.first; s != right; s = s->next)
        for (unsigned i = 0; i < s->column_count; i++)
            if ((!s->columns[i].hidden || (s->columns[i].is_argument && !right->natural)) &&
                !s->columns[i].merged && sdb__name_compare(s->columns[i].name, name) == 0) {
                take_column(out, s, i);
                return true;
            }
    return false;
}

static void join_by(struct resolver *r, struct select *core, struct source *right, unsigned column,
                    enum expr_op op)
{
    struct fact *fact = &right->columns[column];
    struct expr *x = sdb__parse_alloc(r->p, sizeof *x), *y = sdb__parse_alloc(r->p, sizeof *y);

    if (r->p->status != SDB_OK || !find_left(core, right, fact->name, x)) return;
    merge_column(r, x, core, right);
    take_column(y, right, column);
    sdb__check_failed_column(r, x, core);
    sdb__check_failed_column(r, y, core);
    fact->merged = true;
    x = sdb__parse_binary(r->p, op, x, y);
    sdb__resolve_strict(r, x);
    right->on = right->on ? sdb__parse_binary(r->p, OP_AND, right->on, x) : x;
}

static void resolve_join(struct resolver *r, struct select *core, struct source *right)
{
    for (const struct item *name = right->using.first; name; name = name->next) {
        struct expr left = {.at = name->at};
        const struct item *same = right->using.first;
        unsigned i = 0;

        while (sdb__name_compare(same->name, name->name) != 0) same = same->next;
        if (same != name) continue; /* it is named twice */
        while (i < right->column_count &&
               (right->columns[i].merged ||
                sdb__name_compare(right->columns[i].name, name->name) != 0))
            i++;
        if (i == right->column_count || !find_left(core, right, name->name, &left)) {
            sdb__watch_miss(r);
            sdb__parse_fail(r->p, SDB_INVALID, name->at,
                            "cannot join using column %s - column not present in both tables",
                            name->name);
            return;
        }
        sdb__watch_name(r, &left, core);
        sdb__watch_column(r, right, (int)i, name->at);
        join_by(r, core, right, i, right->match == JOIN_ASOF && !name->next ? OP_GE : OP_EQ);
    }
    for (unsigned i = 0; right->natural && i < right->column_count; i++)
        if (!right->columns[i].hidden && !right->columns[i].merged)
            join_by(r, core, right, i, OP_EQ);
}

/* Joins are resolved before any name: a column that is merged later is one and the same. */
static void resolve_from(struct resolver *r, struct select *core)
{
    struct source *unjoined = core->from.first;

    for (struct source *s = core->from.first; s && r->p->status == SDB_OK; s = s->next) {
        sdb__resolve_source(r, s, core);
        sdb__use_check_source(r, s);
        if (s->column_aliases) sdb__resolve_column_aliases(r, s);
        if (s->next && s->match < JOIN_SEMI) continue;
        for (; unjoined != s->next && r->p->status == SDB_OK; unjoined = unjoined->next)
            resolve_join(r, core, unjoined);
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

/* ---- results ------------------------------------------------------------------------------ */

/* FROM t, t: nobody can say which one t.a is, unless they are joined by it. */
static bool is_twice(const struct select *core, const struct source *source, unsigned column)
{
    if (!source->table || source->alias || source->columns[column].merged) return false;
    for (const struct source *s = core->from.first; s; s = s->next)
        if (s != source && s->table == source->table && !s->alias && !s->columns[column].merged)
            return true;
    return false;
}

static struct items add_starred(struct parse *p, struct items list, struct expr *x,
                                const char *name, bool merged)
{
    list = sdb__parse_add(p, list, x, (struct token){0});
    list.last->name = name;
    list.last->is_star = true;
    list.last->merged = merged;
    return list;
}

/* In front of a RIGHT JOIN table.* has a column that a later join merges as its bare name means. */
static void merge_starred(struct resolver *r, struct expr *x, struct select *core,
                          const struct source *source)
{
    struct expr bare = {.kind = EXPR_NAME, .name = x->name, .at = x->at};
    bool has_right = false, is_merged = false;

    for (const struct source *s = source->next; s; s = s->next) {
        has_right = has_right || s->join & JOIN_RIGHT;
        for (unsigned i = 0; (s->using.first || s->natural) && i < s->column_count; i++)
            if (s->columns[i].merged && is_called(&s->columns[i], x->name, false)) is_merged = true;
    }
    if (!has_right || !is_merged || find_column(r, &bare, core, false) != 1) return;
    if (bare.kind == EXPR_COLUMN) merge_column(r, &bare, core, NULL);
    *x = bare;
}

/* Puts the columns of * in its place. */
static struct items expand(struct resolver *r, const struct expr *star, struct select *core)
{
    struct items list = {0};

    for (const struct source *s = core->from.first; s; s = s->next)
        for (unsigned i = 0; i < s->column_count; i++) {
            struct fact *fact = &s->columns[i];
            const struct item *modifier;
            struct expr *x, own;

            if (fact->hidden || (!is_of(s, fact, star) && !core->grouped)) continue;
            if (is_twice(core, s, i)) {
                sdb__parse_fail(r->p, SDB_INVALID, star->at,
                                "ambiguous column name: %s.%s", s->table->name,
                                fact->name);
                return list;
            }
            sdb__watch_star(r, s, star);
            modifier = star->list.first ? sdb__star_modifier(r, star, core, s, i) : NULL;
            if (modifier && modifier->expr->left)
                list = add_starred(r->p, list, modifier->expr->left, fact->name, false);
            if (modifier && (modifier->expr->left || !modifier->name)) continue;
            x = sdb__parse_alloc(r->p, sizeof *x);
            x->at = star->at;
            read_column(r, x, s, i);
            x->schema = schema_of(s, fact);
            x->table = fact->table ? fact->table : name_of(s);
            own = *x;
            if (!star->table && !fact->merged && x->kind == EXPR_COLUMN)
                merge_column(r, x, core, NULL);
            if (star->table && x->kind == EXPR_COLUMN) merge_starred(r, x, core, s);
            sdb__check_failed_column(r, x, core);
            sdb__check_failed_column(r, &own, core);
            list = add_starred(r->p, list, x, modifier ? modifier->name : fact->name, fact->merged);
            if (!core->grouped || r->p->status != SDB_OK || sdb__expr_same(x, &own)) continue;
            x = sdb__expr_copy(r->p, &own); /* table.name is not what the join made of it */
            list = add_starred(r->p, list, x, fact->name, true);
        }
    if (!list.count && !star->list.first) list = sdb__expand_struct_star(r->p, star, core);
    if (star->list.first)
        sdb__star_check_modifiers(r, star);
    else if (!list.count && star->table)
        sdb__parse_fail(r->p, SDB_INVALID, star->at, "no such table: %s", star->table);
    else if (!list.count)
        sdb__parse_fail(r->p, SDB_INVALID, star->at, "no tables specified");
    return list;
}

static void expand_stars(struct resolver *r, struct select *core)
{
    struct items list = {0};

    for (struct item *i = core->result.first, *next; i && r->p->status == SDB_OK; i = next) {
        struct items more = {i, i, 1};

        next = i->next;
        i->next = NULL;
        if (i->expr->star && i->expr->kind == EXPR_NAME) more = expand(r, i->expr, core);
        if (more.count) list = sdb__parse_append(list, more);
    }
    if (core->result.count && !list.count)
        sdb__parse_fail(r->p, SDB_INVALID, core->at, "EXCLUDE leaves no result columns");
    core->result = list;
}

/* ---- a select ----------------------------------------------------------------------------- */

void sdb__resolve_arm(struct resolver *r, struct select *core)
{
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
    expand_stars(r, core);
    if (r->p->status != SDB_OK) return;
    core->may_aggregate = core->may_window = true;
    if (core->is_standard && !core->is_stored) sdb__type_passed_params(r->p, &core->result);
    if (core->is_standard) sdb__type_returned_params(r->p, core);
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
    if (core->is_standard) sdb__check_grouped_columns(r->p, core);
    sdb__type_select_clauses(r->p, core);
    if (r->p->status == SDB_OK) sdb__resolve_facts(r, core);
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
    expand_stars(r, over);
    if (r->p->status != SDB_OK) return;
    sdb__resolve_items(r, &over->result, over);
    sdb__resolve_result_params(r, over);
    over->resolving_result = false;
    if (r->p->status == SDB_OK) sdb__resolve_facts(r, over);
}
