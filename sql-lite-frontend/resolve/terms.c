/* SPDX-License-Identifier: Apache-2.0 */
/* terms.c: what terms of ORDER BY and GROUP BY mean: columns of the result first (resolve.h). */
#include "engine/base/status.h"
#include "sql-lite-frontend/resolve/extended_query.h"
#include "sql-lite-frontend/types/type_distance.h"

/* Is it a whole number, as a term that stands for a column? */
static bool is_place(const struct expr *x, int64_t *out)
{
    if (!sdb__expr_is_literal(x)) return false;
    *out = sdb__expr_literal(x).i;
    return sdb__expr_literal(x).type == VALUE_INT && *out <= INT32_MAX && *out >= INT32_MIN;
}

/* A term that names a column of the result names what that is, unless it was given the name. */
static void watch_result(const struct resolver *r, const struct item *item, const struct expr *term,
                         const struct select *core)
{
    const struct expr *x = item->expr;

    if (x->kind == EXPR_COLUMN && (item->is_star || !item->name))
        sdb__watch_name(r, &(struct expr){.source = x->source, .column = x->column, .at = term->at},
                        core);
}

static const char *ordinal_suffix(unsigned number)
{
    static const char *const suffixes[] = {"th", "st", "nd", "rd"};

    return suffixes[number % 10 > 3 || number / 10 % 10 == 1 ? 0 : number % 10];
}

/* `number` is the term's 1-based position in its clause, which is "ORDER" or "GROUP". */
static void fail_out_of_range(struct resolver *r, const struct expr *x, const char *clause,
                              unsigned number, unsigned columns)
{
    sdb__parse_fail(r->p, SDB_INVALID, x->at,
                    "%u%s %s BY term out of range - should be between 1 and %u", number,
                    ordinal_suffix(number), clause, columns);
}

/* Whether a name, looked up in the tables, is one of the results. That of USING can be. */
static bool is_among_results(struct resolver *r, struct select *core, const struct expr *term)
{
    struct expr *copy = sdb__expr_copy(r->p, term);
    const struct parse before = *r->p;
    struct resolver aside = resolver_aside(r);
    const struct item *i = core->result.first;

    sdb__status_aside_begin();
    sdb__resolve_over(&aside, copy, core);
    sdb__status_aside_end();
    if (r->p->status == SDB_INVALID) {
        *r->p = before;
        return false;
    }
    while (i && r->p->status == SDB_OK && !sdb__expr_same(copy, i->expr)) i = i->next;
    return i != NULL;
}

static const struct expr *written_column(const struct expr *x)
{
    while (x->kind == EXPR_COLLATE && x->was_column) x = x->left;
    return expr_unchecked(x);
}

/* In the standard dialect, the result `t.id` is named `id`. NULL: the tables decide. */
static struct expr *result_with_column_name(struct resolver *r, struct select *core,
                                            const struct expr *term)
{
    const struct item *found = NULL;

    if (core->from.count == 1 && core->from.first->table) return NULL; /* both ways agree */
    for (const struct item *i = core->result.first; i; i = i->next) {
        const struct expr *x = written_column(i->expr);

        if (i->name || x->kind != EXPR_COLUMN || !x->name ||
            sdb__name_compare(x->name, term->name) != 0)
            continue;
        if (found && !sdb__expr_same(found->expr, i->expr)) return NULL;
        found = i;
    }
    if (!found || is_among_results(r, core, term)) return NULL;
    watch_result(r, &(struct item){.expr = (struct expr *)written_column(found->expr)}, term, core);
    return found->expr;
}

/* ORDER BY 2, GROUP BY name: a column of the result. NULL: it is not one. */
static struct expr *result_term(struct resolver *r, struct select *core, const struct expr *x,
                                const char *clause, unsigned number, bool names)
{
    const struct item *item = core->result.first;
    int64_t place;

    if (is_place(x, &place)) {
        for (int64_t i = 1; item && i < place; i++) item = item->next;
        if (!item || place < 1) fail_out_of_range(r, x, clause, number, core->result.count);
        return item && r->p->status == SDB_OK ? item->expr : NULL;
    }
    if (!names || x->kind != EXPR_NAME || x->table) return NULL;
    while (item && (!item->name || sdb__name_compare(item->name, x->name) != 0)) item = item->next;
    if (item && item->is_star) watch_result(r, item, x, core);
    if (item) return item->expr;
    return core->is_standard ? result_with_column_name(r, core, x) : NULL;
}

void sdb__resolve_terms(struct resolver *r, struct select *core, const struct items *terms,
                        bool names)
{
    const bool is_group = terms->first == core->group.first;
    unsigned number = is_group ? 1 : core->order.count + 1; /* ORDER BY is resolved in parts */

    for (struct item *i = terms->first; i && r->p->status == SDB_OK; i = i->next, number++) {
        struct expr *plain = i->expr->kind == EXPR_COLLATE ? i->expr->left : i->expr;
        struct expr *x = result_term(r, core, plain, is_group ? "GROUP" : "ORDER", number, names);

        sdb__collate_resolve(r, i->expr);
        if (x && plain == i->expr)
            i->expr = x;
        else if (x)
            i->expr->left = x;
        else
            sdb__resolve_over(r, i->expr, core);
    }
}

static bool has_one_row(const struct select *core)
{
    return !core->values && !core->group.count && (core->aggregates || !core->from.first);
}

/* Is it another one in each row: the number of those of the only table? */
static bool tells_all_apart(const struct select *core, const struct expr *x)
{
    const struct source *s = core->from.first;

    if (!s || s->next || !s->table || core->group.count || x->kind != EXPR_COLUMN) return false;
    return x->source == s->number &&
           (fact_is_rowid(&s->columns[x->column]) || x->column == s->table->rowid);
}

static bool is_idle(void *context, struct expr *x)
{
    const struct select *core = context;

    if (x->window) return false;
    if (!core->aggregates || x->kind != EXPR_CALL || x->list.count != 1) return true;
    return sdb__name_compare(x->name, "min") != 0 && sdb__name_compare(x->name, "max") != 0;
}

/* Windows are worked out whoever asks for them; min() and max() choose the row of bare columns. */
static bool has_effect(struct select *core, const struct item *terms)
{
    while (terms && sdb__expr_walk(terms->expr, is_idle, core)) terms = terms->next;
    return terms != NULL;
}

/* Their names have to mean something, but they make no group. */
static void resolve_idle(struct resolver *r, struct select *core, struct item *first)
{
    const bool aggregates = core->aggregates;

    core->resolving_idle = true;
    if (has_one_row(core)) core->may_aggregate = true;
    sdb__resolve_terms(r, core, &(struct items){.first = first}, true);
    core->resolving_idle = false;
    core->aggregates = aggregates;
}

void sdb__resolve_order(struct resolver *r, struct select *core)
{
    const bool unnests =
        core->order.first && r->p->status == SDB_OK && sdb__select_multiplies_rows(core);
    bool is_decided = !unnests && has_one_row(core);
    struct item *rest;

    if (items_are_all(&core->order)) sdb__expand_order_all(r->p, core, core->result.count);
    rest = core->order.first;
    sdb__parse_count(r->p, SDB_LIMIT_COLUMNS, core->order.count, core->at);
    core->order = (struct items){0};
    while (rest && (!is_decided || has_effect(core, rest)) && r->p->status == SDB_OK) {
        const struct items one = {rest, rest, 1};

        rest = rest->next;
        one.first->next = NULL;
        sdb__resolve_terms(r, core, &one, true);
        if (r->p->status == SDB_OK) sdb__type_distance_order(one.first, core);
        core->order = sdb__parse_append(core->order, one);
        is_decided = !unnests && r->p->status == SDB_OK && tells_all_apart(core, one.first->expr);
    }
    if (rest) resolve_idle(r, core, rest);
}

/* An expression as one of a compound's selects has it, if it has all names in it. */
static struct expr *resolve_copy(struct resolver *r, const struct expr *x, struct select *core)
{
    struct expr *copy = sdb__expr_copy(r->p, x);
    struct parse before = *r->p;

    sdb__status_aside_begin();
    core->may_aggregate = core->aggregates; /* it may be one of those that it has */
    sdb__resolve_over(r, copy, core);
    core->may_aggregate = false;
    sdb__status_aside_end();
    if (r->p->status == SDB_INVALID) *r->p = before;
    return copy;
}

/* The column of a compound's result that an expression means; the first select has the say. */
static int find_in_result(struct resolver *r, const struct expr *x, struct select *s)
{
    int number = s->before ? find_in_result(r, x, s->before) : -1;
    bool is_bare = x->kind == EXPR_NAME && !x->table;
    struct watching *watch = r->watch;
    struct expr *copy;

    if (number >= 0) return number;
    number = 0;
    for (const struct item *k = s->result.first; is_bare && k; k = k->next, number++) {
        if (sdb__name_compare(s->columns[number].name, x->name) != 0 &&
            (!k->name || sdb__name_compare(k->name, x->name) != 0))
            continue;
        watch_result(r, k, x, s);
        return number;
    }
    r->watch = NULL; /* until it is known that this select is meant */
    copy = resolve_copy(r, x, s);
    r->watch = watch;
    number = 0;
    for (const struct item *k = s->result.first; k && r->p->status == SDB_OK; k = k->next, number++)
        if (sdb__expr_same(copy, k->expr)) {
            if (watch) (void)resolve_copy(r, x, s);
            return number;
        }
    return -1;
}

void sdb__resolve_compound_order(struct resolver *r, struct select *select)
{
    unsigned number = 1;

    if (items_are_all(&select->order)) sdb__expand_order_all(r->p, select, select->column_count);
    for (struct item *i = select->order.first; i && r->p->status == SDB_OK; i = i->next, number++) {
        struct expr *x = i->expr->kind == EXPR_COLLATE ? i->expr->left : i->expr;
        int column = -1;
        int64_t place;

        sdb__collate_resolve(r, i->expr);
        if (is_place(x, &place) && place >= 1 && place <= select->column_count)
            column = (int)place - 1;
        if (column < 0) column = find_in_result(r, x, select);
        if (column < 0) {
            if (is_place(x, &place))
                fail_out_of_range(r, x, "ORDER", number, select->column_count);
            else
                sdb__parse_fail(r->p, SDB_INVALID, x->at, "%u%s ORDER BY term does not match any "
                                "column in the result set", number, ordinal_suffix(number));
            return;
        }
        x->kind = EXPR_COLUMN;
        x->source = ORDER_SOURCE;
        if (select->columns[column].is_distance) item_sort_as_distance(i);
        x->column = column;
        x->collation = select->columns[column].collation;
    }
}
