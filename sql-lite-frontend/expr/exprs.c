/* SPDX-License-Identifier: Apache-2.0 */
/* exprs.c: what can be said of an expression by looking at it. */
#include <string.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/expr/literal_slot.h"

enum affinity sdb__expr_affinity(const struct expr *x)
{
    x = expr_unchecked(x);
    switch (x->kind) {
    case EXPR_COLUMN:
    case EXPR_CAST: return (enum affinity)x->affinity;
    case EXPR_COLLATE: /* one with an affinity of its own is the merged column of a FULL JOIN */
        return x->affinity ? (enum affinity)x->affinity : sdb__expr_affinity(x->left);
    case EXPR_SELECT: return (enum affinity)x->select->columns[x->column].own_affinity;
    default: return AFFINITY_NONE;
    }
}

const struct fact *sdb__expr_fact(const struct expr *x, const struct select *core)
{
    for (x = expr_unchecked(x); x->kind == EXPR_COLUMN && core; core = core->outer)
        for (const struct source *s = core->from.first; s; s = s->next)
            if (s->number == x->source) return &s->columns[x->column];
    return NULL;
}

/* A SELECT that stands for a row: its columns keep their collations, unlike one value. */
static const struct fact *picked(const struct expr *x)
{
    if (x->kind != EXPR_SELECT || x->among < 2 || x->was_computed) return NULL;
    return (unsigned)x->column < x->select->column_count ? &x->select->columns[x->column] : NULL;
}

/* The first COLLATE that somebody wrote within an expression counts for what is made of it. */
static enum ordered_text written_within(const struct expr *x, bool *out_written)
{
    enum ordered_text how = ORDERED_BYTES;

    if (x->left) how = sdb__expr_collation(x->left, out_written);
    for (const struct item *i = x->list.first; i && !*out_written; i = i->next)
        how = sdb__expr_collation(i->expr, out_written);
    if (x->right && !*out_written) how = sdb__expr_collation(x->right, out_written);
    return *out_written ? how : ORDERED_BYTES;
}

static enum ordered_text declared_collation(const struct expr *x, bool *out_written)
{
    *out_written = false;
    x = expr_unchecked(x);
    switch (x->kind) {
    case EXPR_COLUMN: return (enum ordered_text)x->collation;
    case EXPR_COLLATE: *out_written = !x->was_column; return (enum ordered_text)x->collation;
    case EXPR_SELECT: /* of a compound, SQLite asks only the last arm */
        if (!picked(x)) return ORDERED_BYTES;
        return (enum ordered_text)(x->is_standard ? picked(x)->collation
                                                  : picked(x)->own_collation);
    case EXPR_CAST: return sdb__expr_collation(x->left, out_written);
    case EXPR_UNARY:
        if (x->op == OP_PLUS) return sdb__expr_collation(x->left, out_written);
        return written_within(x, out_written);
    default: return written_within(x, out_written);
    }
}

/* A stored TIMESTAMP has its collation by its type, so a cast to another type drops it. */
enum ordered_text sdb__expr_collation(const struct expr *x, bool *out_written)
{
    const enum ordered_text how = declared_collation(x, out_written);

    if (x->strict.flags & TIME_PADDED) return time_collation(how);
    return x->kind == EXPR_CAST && (how == ORDERED_TIMESTAMP || how == ORDERED_NESTED)
               ? ORDERED_BYTES : how;
}

enum affinity sdb__compare_affinity(const struct expr *x, const struct expr *y)
{
    enum affinity a = sdb__expr_affinity(x), b = sdb__expr_affinity(y);

    if (a == AFFINITY_NONE) return b;
    if (b == AFFINITY_NONE) return a;
    return a >= AFFINITY_NUMERIC || b >= AFFINITY_NUMERIC ? AFFINITY_NUMERIC : AFFINITY_BLOB;
}

/* Is it a column, perhaps in disguise? */
static bool is_column(const struct expr *x)
{
    while (x->kind == EXPR_CAST || (x->kind == EXPR_UNARY && x->op == OP_PLUS)) x = x->left;
    if (picked(x)) return picked(x)->has_collation;
    return x->kind == EXPR_COLUMN ? !x->was_computed : x->was_column;
}

bool sdb__expr_has_collation(const struct expr *x)
{
    bool written;

    return sdb__expr_collation(x, &written) == ORDERED_TIMESTAMP || written || is_column(x);
}

enum ordered_text sdb__compare_collation(const struct expr *x, const struct expr *y)
{
    bool x_written, y_written;
    enum ordered_text a = sdb__expr_collation(x, &x_written);
    enum ordered_text b = sdb__expr_collation(y, &y_written);
    const enum ordered_text how = x_written || (!y_written && is_column(x)) ? a : b;

    if (x_written || y_written) return how;
    return a == ORDERED_TIMESTAMP || b == ORDERED_TIMESTAMP ? time_collation(how) : how;
}

bool sdb__expr_is_literal(const struct expr *x)
{
    if (x->kind == EXPR_UNARY && (x->op == OP_NEGATE || x->op == OP_PLUS)) x = x->left;
    return x->kind == EXPR_VALUE;
}

bool sdb__expr_is_constant(const struct expr *x)
{
    if (x->kind == EXPR_CALL && x->strict.type && x->list.count == 1 && x->function->scalar &&
        x->function->purity == PURE)
        x = x->list.first->expr; /* a parameter, as a STRICT table would store it */
    return x->kind == EXPR_PARAM || sdb__expr_is_literal(x);
}

static bool reads_no_row(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_COLUMN && !x->select && (!x->function || x->function->scalar);
}

bool sdb__expr_is_fixed(const struct expr *x)
{
    return sdb__expr_walk((struct expr *)x, reads_no_row, NULL) && sdb__expr_is_steady(x, false);
}

bool sdb__items_are_constant(const struct items *items)
{
    for (const struct item *i = items->first; i; i = i->next)
        if (!sdb__expr_is_constant(i->expr)) return false;
    return true;
}

struct value sdb__expr_literal(const struct expr *x)
{
    struct value v;

    expr_pin_literal(x);
    if (x->kind == EXPR_VALUE) return x->value;
    if (x->op == OP_PLUS) return x->left->value;
    v = sdb__value_number(&x->left->value);
    if (v.type == VALUE_INT && v.i == INT64_MIN) return v;
    return v.type == VALUE_INT ? value_int(-v.i) : v.type == VALUE_REAL ? value_real(-v.r) : v;
}

bool sdb__expr_fold(struct parse *p, const struct expr *x, struct value *out)
{
    struct expr below = {.kind = EXPR_VALUE};
    const struct expr sign = {.kind = EXPR_UNARY, .op = x->op, .left = &below};

    if (sdb__expr_is_literal(x)) {
        *out = sdb__expr_literal(x);
        return true;
    }
    if (x->kind != EXPR_CAST && (x->kind != EXPR_UNARY || !sdb__expr_is_literal(&sign)))
        return false;
    if (x->op == OP_CAST || x->op == OP_TRY_CAST) return false;
    if (!sdb__expr_fold(p, x->left, &below.value)) return false;
    if (x->kind == EXPR_UNARY)
        below.value = sdb__expr_literal(&sign);
    else if (sdb__value_cast(p->arena, (enum affinity)x->affinity, &below.value) != SDB_OK)
        p->status = SDB_NOMEM;
    *out = below.value;
    return true;
}

static bool same_lists(const struct items *a, const struct items *b)
{
    const struct item *x = a->first, *y = b->first;

    while (x && y && sdb__expr_same(x->expr, y->expr) && items_sort_alike(x, y)) {
        x = x->next;
        y = y->next;
    }
    return !x && !y;
}

/* The impure function with a loop is a lambda's parameter, which its arguments identify. */
bool sdb__expr_needs_identity(const struct expr *x)
{
    return x->select ||
           (x->kind == EXPR_CALL && x->function && x->function->purity == IMPURE &&
            !x->function->loop);
}

static bool same_values(const struct expr *x, const struct expr *y)
{
    if (x->slot != y->slot) {
        expr_pin_literal(x);
        expr_pin_literal(y);
    }
    return x->value.type == y->value.type &&
           sdb__value_compare(&x->value, &y->value, ORDERED_BYTES) == 0;
}

bool sdb__expr_is_check(const struct expr *x)
{
    return x->kind == EXPR_CALL && x->function && x->function->only_checks;
}

bool sdb__expr_same(const struct expr *x, const struct expr *y)
{
    if (!x || !y) return x == y;
    if (x == y) return true;
    if (sdb__expr_is_check(x) != sdb__expr_is_check(y))
        return sdb__expr_is_check(x) ? sdb__expr_same(x->list.first->expr, y)
                                     : sdb__expr_same(y, x);
    if (x->kind != y->kind || x->op != y->op || !x->select != !y->select ||
        x->function != y->function ||
        expr_is_standard_arithmetic(x) != expr_is_standard_arithmetic(y))
        return false;
    if (x->kind == EXPR_COLUMN) return x->source == y->source && x->column == y->column;
    if (x->kind == EXPR_PARAM) return x->column == y->column;
    if (x->kind == EXPR_VALUE) return same_values(x, y);
    if (sdb__expr_needs_identity(x) && (!x->identity || x->identity != y->identity)) return false;
    if ((x->kind == EXPR_CAST || x->kind == EXPR_COLLATE) && x->affinity != y->affinity)
        return false;
    if (x->kind == EXPR_COLLATE && (x->collation != y->collation || x->was_column != y->was_column))
        return false;
    if (x->kind == EXPR_CALL &&
        (x->window != y->window || x->distinct != y->distinct ||
         x->sorted != y->sorted || x->star != y->star || !sdb__expr_same(x->filter, y->filter)))
        return false;
    return sdb__expr_same(x->left, y->left) && sdb__expr_same(x->right, y->right) &&
           same_lists(&x->list, &y->list);
}

static struct expr *copy(struct parse *p, const struct expr *x, bool deep);

static struct items copy_items(struct parse *p, const struct items *items, bool deep)
{
    struct items list = {0};

    for (const struct item *i = items->first; i; i = i->next) {
        struct expr *x = copy(p, i->expr, deep);

        list = sdb__parse_add(p, list, x, (struct token){0});
        *list.last = *i;
        list.last->expr = x;
        list.last->next = NULL;
    }
    return list;
}

static struct expr *copy(struct parse *p, const struct expr *x, bool deep)
{
    struct expr *y;

    if (!x) return NULL;
    y = sdb__parse_alloc(p, sizeof *y);
    *y = *x;
    y->left = copy(p, x->left, deep);
    y->right = copy(p, x->right, deep);
    y->filter = copy(p, x->filter, deep);
    y->list = copy_items(p, &x->list, deep);
    if (deep && x->select) y->select = sdb__select_copy(p, x->select);
    if (deep && x->window) {
        struct window *window = sdb__parse_alloc(p, sizeof *window);

        *window = *x->window;
        window->partition = copy_items(p, &x->window->partition, true);
        window->order = copy_items(p, &x->window->order, true);
        window->from.offset = copy(p, x->window->from.offset, true);
        window->to.offset = copy(p, x->window->to.offset, true);
        y->window = window;
    }
    return y;
}

struct items sdb__items_copy(struct parse *p, const struct items *items)
{
    return copy_items(p, items, true);
}

struct expr *sdb__expr_copy(struct parse *p, const struct expr *x)
{
    return copy(p, x, false);
}

/* ---- walks -------------------------------------------------------------------------------- */

struct walk {
    expr_fn fn;
    void *context;
    bool deep;
    struct with **withs; /* of WITH, that it was in, the last first; NULL: it goes into none */
    const struct table *table; /* it ends where that is read, in any name of WITH; may be NULL */
    source_fn source;          /* may be NULL */
    bool enters_ctes; /* also those that read no outer row */
    bool skips_frames; /* the offsets outside of subqueries */
};

static bool walk_expr(const struct walk *w, struct expr *x);

static bool walk_items(const struct walk *w, const struct items *items)
{
    for (struct item *i = items->first; i; i = i->next)
        if (!walk_expr(w, i->expr)) return false;
    return true;
}

static bool walk_select(const struct walk *w, struct select *s);

/* What a name of WITH needs of rows around it; once, though it is read by others, or by itself. */
static bool walk_with(const struct walk *w, struct with *with)
{
    if (!with || (!with->reaches && !w->enters_ctes) || !w->withs || with->walked) return true;
    with->walked = *w->withs ? *w->withs : with;
    *w->withs = with;
    return walk_select(w, with->select);
}

static bool walk_select(const struct walk *w, struct select *s)
{
    if (w->skips_frames) {
        struct walk inner = *w;

        inner.skips_frames = false;
        return walk_select(&inner, s);
    }
    for (; s; s = s->before) {
        for (struct source *f = s->from.first; f; f = f->next)
            if ((w->table && f->table == w->table) || (w->source && !w->source(w->context, f)) ||
                !walk_expr(w, f->on) || !walk_items(w, &f->args) ||
                (f->select && !walk_select(w, f->select)) || !walk_with(w, f->with))
                return false;
        for (struct rows *row = s->values; row; row = row->next)
            if (!walk_items(w, &row->items)) return false;
        if (!walk_items(w, &s->result) || !walk_expr(w, s->where) || !walk_items(w, &s->group) ||
            !walk_expr(w, s->having) || !walk_items(w, &s->order) || !walk_expr(w, s->limit) ||
            !walk_expr(w, s->offset))
            return false;
    }
    return true;
}

static bool walk_expr(const struct walk *w, struct expr *x)
{
    if (!x) return true;
    if (!w->fn(w->context, x)) return false;
    return (!x->left || walk_expr(w, x->left)) && (!x->right || walk_expr(w, x->right)) &&
           (!x->filter || walk_expr(w, x->filter)) && walk_items(w, &x->list) &&
           (!x->window || (walk_items(w, &x->window->partition) &&
                           walk_items(w, &x->window->order) &&
                           (w->skips_frames || (walk_expr(w, x->window->from.offset) &&
                                                walk_expr(w, x->window->to.offset))))) &&
           (!x->select || !w->deep || walk_select(w, x->select));
}

bool sdb__expr_walk(struct expr *x, expr_fn fn, void *context)
{
    return walk_expr(&(struct walk){.fn = fn, .context = context}, x);
}

/* Goes into selects, and into names of WITH. */
static bool walk_deep(struct expr *x, struct walk w)
{
    struct with *withs = NULL;
    bool whole;

    w.deep = true;
    w.withs = &withs;
    whole = walk_expr(&w, x);
    while (withs) {
        struct with *before = withs->walked == withs ? NULL : withs->walked;

        withs->walked = NULL;
        withs = before;
    }
    return whole;
}

bool sdb__expr_walk_deep(struct expr *x, expr_fn fn, void *context)
{
    return walk_deep(x, (struct walk){.fn = fn, .context = context});
}

bool sdb__expr_walk_per_row(struct expr *x, expr_fn fn, void *context)
{
    return walk_deep(x, (struct walk){.fn = fn, .context = context, .skips_frames = true});
}

static bool is_no_select(void *context, struct expr *x)
{
    (void)context;
    return !x->select;
}

bool sdb__expr_has_select(const struct expr *x)
{
    return !sdb__expr_walk((struct expr *)(uintptr_t)x, is_no_select, NULL);
}

static bool is_pure(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_CALL || !x->function || !x->function->scalar ||
           x->function->purity != IMPURE;
}

bool sdb__expr_is_steady(const struct expr *x, bool deep)
{
    return (deep ? sdb__expr_walk_deep : sdb__expr_walk)((struct expr *)(uintptr_t)x, is_pure,
                                                         NULL);
}

static bool go_on(void *context, struct expr *x)
{
    (void)context;
    (void)x;
    return true;
}

bool sdb__select_reads(const struct select *select, const struct table *table)
{
    struct expr whole = {.kind = EXPR_EXISTS, .select = (struct select *)(uintptr_t)select};

    return !walk_deep(&whole, (struct walk){.fn = go_on, .table = table, .enters_ctes = true});
}

void sdb__select_each_source(struct select *select, source_fn source, void *context)
{
    (void)walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = select},
                    (struct walk){go_on, context, .source = source, .enters_ctes = true});
}

static bool is_not_last_rowid(void *context, struct expr *x)
{
    (void)context;
    return x->kind != EXPR_CALL || !x->function ||
           strcmp(x->function->name, "last_insert_rowid") != 0;
}

bool sdb__select_reads_last_rowid(struct select *select)
{
    return !sdb__expr_walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = select},
                                is_not_last_rowid, NULL);
}

bool sdb__select_walk(struct select *select, source_fn source, expr_fn fn, void *context)
{
    return walk_select(&(struct walk){fn ? fn : go_on, context, true, .source = source}, select);
}

/* ---- a select, copied --------------------------------------------------------------------- */

struct owners {
    const struct select *old;
    struct select *new;
};

static bool change_owner(void *context, struct expr *x)
{
    const struct owners *owners = context;

    if (x->owner == owners->old) x->owner = owners->new;
    return true;
}

static bool change_with(void *context, struct source *s)
{
    (void)context;
    if (s->with && s->with->copy) s->with = s->with->copy;
    return true;
}

/*
 * Names that need rows around them belong to the copy: who plans a query around them rewrites what
 * they read of it. The others are the same for all copies, and need not be in the list.
 */
static struct with *copy_withs(struct parse *p, struct with *list)
{
    struct with *copies = NULL;

    for (struct with *with = list; with && p->status == SDB_OK; with = with->next) {
        struct with *own = with->reaches ? sdb__parse_array(p, 1, sizeof *own) : NULL;

        with->is_in_copies |= !own;
        if (!own) continue;
        *own = *with;
        own->next = copies;
        own->shared = NULL;
        own->again = own->select = sdb__select_copy(p, with->select);
        for (const struct select *i = with->select; i != with->again && p->status == SDB_OK;
             i = i->before)
            own->again = own->again->before;
        copies = with->copy = own;
    }
    return copies ? copies : list;
}

static struct sources copy_sources(struct parse *p, const struct sources *from)
{
    struct sources list = {.count = from->count};

    for (const struct source *i = from->first; i; i = i->next) {
        struct source *s = sdb__parse_alloc(p, sizeof *s);

        *s = *i;
        s->next = NULL;
        s->on = copy(p, i->on, true);
        s->args = copy_items(p, &i->args, true);
        if (i->select && !i->with) s->select = sdb__select_copy(p, i->select);
        if (list.last)
            list.last->next = s;
        else
            list.first = s;
        list.last = s;
    }
    return list;
}

static struct rows *copy_rows(struct parse *p, const struct rows *rows)
{
    struct rows *first = NULL, **next = &first;

    for (; rows; rows = rows->next, next = &(*next)->next) {
        *next = sdb__parse_alloc(p, sizeof **next);
        if (p->status != SDB_OK) return NULL; /* the spare node cannot be linked */
        (*next)->items = copy_items(p, &rows->items, true);
        first->last = *next;
    }
    return first;
}

/*
 * A term of ORDER BY that names a result column is the same node as that column. A call such as
 * random() is computed once for both only while that holds.
 */
static void share_results(const struct select *from, struct select *to)
{
    struct item *own = to->order.first;

    for (const struct item *term = from->order.first; term; term = term->next, own = own->next) {
        const struct item *result = from->result.first, *shared = to->result.first;
        const struct expr *x = term->expr;
        struct expr **place = &own->expr;

        if (sdb__expr_is_steady(x, true)) continue;
        while (result && result->expr != x &&
               (x->kind != EXPR_COLLATE || result->expr != x->left)) {
            result = result->next;
            shared = shared->next;
        }
        if (result && result->expr != x) place = &own->expr->left;
        if (result) *place = shared->expr;
    }
}

struct select *sdb__select_copy(struct parse *p, const struct select *select)
{
    struct names *names = (struct names *)(uintptr_t)select->names;
    struct select *s;

    if (p->status == SDB_OK && names && !select->before && ++names->copies > COPIES_MOST)
        sdb__parse_fail(p, SDB_LIMIT, NOWHERE, "queries are nested too deeply: a subquery would be "
                        "planned more than %d times; mark some CTEs MATERIALIZED", COPIES_MOST);
    s = sdb__parse_alloc(p, sizeof *s);
    *s = *select;
    if (p->status != SDB_OK) return s;
    if (select->before) s->before = sdb__select_copy(p, select->before);
    s->result = copy_items(p, &select->result, true);
    s->from = copy_sources(p, &select->from);
    s->where = copy(p, select->where, true);
    s->having = copy(p, select->having, true);
    s->group = copy_items(p, &select->group, true);
    s->values = copy_rows(p, select->values);
    s->order = copy_items(p, &select->order, true);
    s->limit = copy(p, select->limit, true);
    s->offset = copy(p, select->offset, true);
    s->with = copy_withs(p, select->with);
    if (p->status == SDB_OK) /* else the lists may be circles of the spare node */
        (void)walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = s},
                        (struct walk){.fn = change_owner, .context = &(struct owners){select, s},
                                      .source = change_with});
    if (p->status == SDB_OK) share_results(select, s);
    for (struct with *with = select->with; with; with = with->next) with->copy = NULL;
    return s;
}
