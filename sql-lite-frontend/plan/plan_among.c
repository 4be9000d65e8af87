/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_among.c: rows that are found by a list of values: x IN (1, 2, 3), x IN (SELECT …), x = 1 OR
 * x = 2; and those of x = 1 OR y = 2, by a list of their numbers.
 *
 * Idea: the different values are one more source, joined by an equation. So whatever leads to rows
 *   by x = y leads there by a list, too: a key, an index, or one of some columns of which others
 *   are known; and the order of joins decides whether it is worth it. If not, the term is tried on
 *   the rows as before; on very few of them, by searching the table whose keys the list is.
 * Invariants: I1 each value comes once (op_among.c), so each row does.
 * Costs: for each such term the joins are ordered once more.
 * Not here: lists within a table's access path, which may also depend on other rows (plan_lists.c);
 *   more than one column of (x, y) IN ….
 */
#include <math.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/plan/plan_method.h"
#include "sql-lite-frontend/plan/plan_sources.h"

enum { QUERY_ROWS = 25, AMONG_MOST = 4 };

bool sdb__source_has_key_on(const struct source *source, const struct expr *x)
{
    const struct table *table = source->table;
    const int column = sdb__from_column(table->spec ? without_collate(x) : sdb__from_unconverted(x),
                                        source);
    bool found = column == ROWID || (column > ROWID && table->spec) ||
                 sdb__virtual_number_expression(source, x) >= 0;

    for (unsigned i = 0; i < table->key_count; i++) found = found || table->key[i].column == column;
    for (const struct index *index = table->indexes; index; index = index->next)
        for (unsigned i = 0; i < index->count; i++) /* any expression part may be the same */
            found = found || (column < ROWID ? index->parts[i].expr && !index->spec
                                             : index->parts[i].column == column);
    return found;
}

/* The table of which a select gives all rows; NULL: it does something else. */
static const struct source *whole_table(const struct select *s)
{
    const struct source *source = s ? s->from.first : NULL;

    return source && source->table && !source->next && !s->where && !s->before && !s->limit &&
                   select_keeps_rows(s) ? source : NULL;
}

double sdb__list_rows(const struct expr *in)
{
    const struct source *all = whole_table(in->select);
    const struct source *first = in->select ? in->select->from.first : NULL;

    if (all) return (double)sdb__estimate_rows(all->table);
    if (first && first->is_call && first->among_rows > 0) return first->among_rows;
    return in->select ? QUERY_ROWS : in->list.count;
}

/* The table to whose rows a term may lead, whatever the others are; NULL: there is none. */
static struct source *table_of(const struct from *f, const struct term *term)
{
    struct source *source;

    if (term->only >= 0 || term->outside || term->runs || !term->needs ||
        term->needs & (term->needs - 1))
        return NULL;
    source = f->sources[__builtin_ctzll(term->needs)];
    return source->table && !(source->join & JOIN_LEFT) ? source : NULL;
}

/* Is it x IN … of a table's key, whose values are the same for all rows? */
static bool is_list(const struct from *f, const struct term *term)
{
    const struct expr *x = term->expr;
    const struct source *source = x->kind == EXPR_IN ? table_of(f, term) : NULL;

    if (!source || x->left->kind == EXPR_ROW || !sdb__from_needs(f, x->left) ||
        !sdb__source_has_key_on(source, x->left) || sdb__virtual_takes_lists(source->table))
        return false;
    for (const struct item *i = x->list.first; i; i = i->next)
        if (sdb__from_needs(f, i->expr) || i->expr->select) return false;
    return x->left->kind == EXPR_COLUMN || sdb__expr_is_repeatable(x->left);
}

/* Does a key with all rows begin with a column, and compare it as `collation` does? */
static bool begins_key(const struct table *table, int column, enum ordered_text collation)
{
    const struct part *key = table->without_rowid ? table->key : NULL;

    if (column < ROWID || table->spec) return false;
    if (column == ROWID || (key && key->column == column && key->collation == collation))
        return true;
    for (const struct index *index = table->indexes; index; index = index->next)
        if (!index->where && !index->spec && index->parts->column == column &&
            index->parts->collation == collation)
            return true;
    return false;
}

/* ---- several columns ------------------------------------------------------------------------ */

/* SELECT that column FROM (select) */
static struct select *column_of(struct from *f, const struct select *select, int column)
{
    struct parse *p = f->planner->p;
    struct source *source = sdb__parse_alloc(p, sizeof *source);
    struct select *s = sdb__parse_alloc(p, sizeof *s);
    struct expr *x = sdb__parse_alloc(p, sizeof *x);
    struct fact *facts = sdb__parse_array(p, select->column_count, sizeof *facts);

    if (p->status != SDB_OK) return NULL;
    for (unsigned i = 0; i < select->column_count; i++) {
        facts[i] = select->columns[i];
        facts[i].affinity = facts[i].own_affinity;
        facts[i].collation = facts[i].own_collation;
        facts[i].used = true;
    }
    *source = (struct source){.select = sdb__select_copy(p, select), .columns = facts,
                              .column_count = select->column_count, .at = select->at,
                              .number = f->planner->next_source++};
    *x = (struct expr){.kind = EXPR_COLUMN, .source = source->number, .column = column,
                       .affinity = facts[column].affinity, .collation = facts[column].collation};
    *s = (struct select){.result = sdb__parse_add(p, s->result, x, (struct token){0}),
                         .from = {source, source, 1}, .columns = &facts[column], .column_count = 1};
    return p->status == SDB_OK ? s : NULL;
}

/* (x, y) IN (SELECT a, b …) says x IN (SELECT a …), if x begins a key. NULL: none of them does. */
static struct expr *as_column(struct from *f, const struct term *term)
{
    const struct expr *x = term->expr;
    const struct source *source = x->kind == EXPR_IN && x->select ? table_of(f, term) : NULL;
    struct expr *in;
    int at = 0;

    if (!source || x->left->kind != EXPR_ROW || !sdb__expr_is_steady(x, true)) return NULL;
    for (const struct item *i = x->left->list.first; i; i = i->next, at++) {
        if (!begins_key(source->table, sdb__from_column(i->expr, source), i->expr->collation))
            continue;
        in = sdb__parse_alloc(f->planner->p, sizeof *in);
        *in = (struct expr){.kind = EXPR_IN, .left = i->expr, .select = column_of(f, x->select, at),
                            .at = x->at};
        return in->select ? in : NULL;
    }
    return NULL;
}

/* ---- OR ----------------------------------------------------------------------------------- */

struct expr *sdb__from_number(struct parse *p, const struct source *source)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);

    *x = (struct expr){.kind = EXPR_COLUMN, .source = source->number, .at = source->at,
                       .column = (int)source->table->column_count, .affinity = AFFINITY_INTEGER};
    return x;
}

/* The table that an OR can search by a join with the rowids of its branches, or NULL. */
static struct source *table_of_or(const struct from *f, const struct term *term)
{
    struct source *source = is_op(term->expr, OP_OR) ? table_of(f, term) : NULL;

    return source && !source->table->without_rowid ? source : NULL;
}

/* ---- sources ------------------------------------------------------------------------------ */

struct source *sdb__list_source(struct planner *planner, struct expr *in, double rows,
                                struct expr **out_equation)
{
    struct parse *p = planner->p;
    struct source *source = sdb__parse_alloc(p, sizeof *source);
    struct fact *fact = sdb__parse_alloc(p, sizeof *fact);
    struct expr *value = sdb__parse_alloc(p, sizeof *value);

    *fact = (struct fact){.name = "value", .used = true};
    if (in->select) {
        select_ignore_order(in->select);
        fact->affinity = in->select->columns[0].own_affinity;
        fact->collation = in->select->columns[0].own_collation;
    }
    *source = (struct source){.among = in, .among_rows = rows, .at = in->at,
                              .number = planner->next_source++, .columns = fact, .column_count = 1};
    *value = (struct expr){.kind = EXPR_COLUMN, .source = source->number, .at = in->at,
                           .affinity = fact->affinity, .collation = fact->collation};
    if (p->status != SDB_OK) return NULL;
    *out_equation = sdb__parse_binary(p, OP_EQ, in->left, value);
    return p->status == SDB_OK ? source : NULL;
}

/* Its values as a source, and what joins them. False: there is no memory. */
static bool add_source(struct from *f, struct expr *x, double rows)
{
    struct expr *equation;
    struct source *source = sdb__list_source(f->planner, x, rows, &equation);

    if (!source) return false;
    f->sources[f->count++] = source;
    sdb__from_say(f, equation, -1);
    return f->planner->p->status == SDB_OK;
}

bool sdb__from_joins_or(const struct from *f, const struct term *term)
{
    return f->last_right < 0 && table_of_or(f, term);
}

/* x = ANY(list) as IN, for a table that has no key lists (plan_lists.c); or NULL. */
static struct expr *membership_as_list(struct from *f, const struct term *term)
{
    const struct source *source = table_of(f, term);
    struct term as_in = *term;
    struct expr values;

    if (!source || source->table->method == &sdb__row_tables) return NULL;
    as_in.expr = sdb__membership_as_in(f->planner, term->expr);
    if (!as_in.expr || !is_list(f, &as_in)) return NULL;
    values = (struct expr){.kind = EXPR_EXISTS, .select = as_in.expr->select};
    return sdb__from_needs(f, &values) ? NULL : as_in.expr;
}

/* What a term says as x IN …; NULL: it does not. *out_rows: of how many values, about. */
static struct expr *as_list(struct from *f, const struct term *term, double cost, double *out_rows)
{
    struct expr *x = is_list(f, term) ? term->expr : as_column(f, term);

    if (!x) x = membership_as_list(f, term);
    if (!x && !table_of_or(f, term)) return NULL;
    if (!x) {
        const unsigned i = (unsigned)__builtin_ctzll(term->needs);

        x = sdb__from_or_keys(f, term, i, cost, &cost, out_rows);
        if (x) f->sources[i]->columns[x->left->column].used = true;
        return x;
    }
    *out_rows = sdb__list_rows(term->expr->kind == EXPR_IN ? term->expr : x);
    return x;
}

/* Is it IN on a hidden column of a virtual table? That needs each value as an argument. */
static bool lists_arguments(const struct from *f, const struct term *term)
{
    const struct source *source = term->expr->kind == EXPR_IN ? table_of(f, term) : NULL;
    const int column = source ? sdb__from_column(term->expr->left, source) : ROWID;

    return column >= 0 && source->table->columns[column].is_hidden;
}

void sdb__from_add_argument_lists(struct from *f)
{
    const unsigned terms = f->term_count;

    for (unsigned t = 0; t < terms && f->last_right < 0 && f->count < SOURCES_MOST; t++) {
        if (!lists_arguments(f, &f->terms[t]) || !is_list(f, &f->terms[t])) continue;
        f->terms[t].done = true;
        if (!add_source(f, f->terms[t].expr, sdb__list_rows(f->terms[t].expr))) return;
        f->arguments |= UINT64_C(1) << (f->count - 1);
    }
}

double sdb__from_try_lists(struct from *f, double cost)
{
    unsigned terms = f->term_count;

    for (unsigned t = 0; t < terms && cost > LISTS_TRIED_COST && f->last_right < 0; t++) {
        unsigned count = f->count, term_count = f->term_count;
        struct choice *own = f->own;
        uint8_t order[SOURCES_MOST];
        double with, rows;
        struct expr *list;

        if (count == SOURCES_MOST || count - f->named >= AMONG_MOST) break;
        list = f->terms[t].done ? NULL : as_list(f, &f->terms[t], cost, &rows);
        if (!list) continue;
        memcpy(order, f->order, sizeof order);
        f->terms[t].done = f->terms[t].expr->kind != EXPR_CALL && /* the list says all of it */
                           f->terms[t].expr->left->kind != EXPR_ROW;
        if (!add_source(f, list, rows)) return cost;
        with = sdb__from_order_joins(f);
        if (with >= 0 && with < cost) {
            cost = with;
            continue;
        }
        f->terms[t].done = false;
        memcpy(f->order, order, sizeof order);
        f->own = own;
        f->count = count;
        f->term_count = term_count;
    }
    return cost;
}

/* ---- the other way round -------------------------------------------------------------------- */

/* Is it column IN (SELECT key FROM table), of a table with more than so many rows? */
static bool may_search(const struct expr *x, double rows)
{
    const struct source *source = x->kind == EXPR_IN ? whole_table(x->select) : NULL;
    const struct expr *key;

    if (!source || source->indexed_by || source->not_indexed || x->left->kind != EXPR_COLUMN)
        return false;
    key = x->select->result.first->expr;
    return begins_key(source->table, sdb__from_column(key, source),
                      sdb__compare_collation(x->left, key)) && sdb__list_rows(x) > rows;
}

/* EXISTS (SELECT key FROM table WHERE column = key); OP_IS_NULL: key IS NULL; OP_NONE: any. */
static struct expr *search(struct parse *p, const struct expr *in, enum expr_op op)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);
    struct select *s = sdb__select_copy(p, in->select);

    if (p->status != SDB_OK) return x;
    s->order = (struct items){0};
    if (op == OP_EQ) s->where = sdb__parse_binary(p, op, in->left, s->result.first->expr);
    if (op == OP_IS_NULL) s->where = expr_unary(p, op, s->result.first->expr);
    *x = (struct expr){.kind = EXPR_EXISTS, .select = s, .at = in->at};
    return x;
}

/* Is x IN … true, or NULL? */
static struct expr *search_doubts(struct parse *p, const struct expr *in)
{
    struct expr *found = search(p, in, OP_EQ);

    if (MUTANT(not_in_overlooks_null)) return found;
    return sdb__parse_binary(
        p, OP_OR, sdb__parse_binary(p, OP_OR, found, search(p, in, OP_IS_NULL)),
        sdb__parse_binary(p, OP_AND, expr_unary(p, OP_IS_NULL, in->left), search(p, in, OP_NONE)));
}

void sdb__from_try_searches(struct from *f)
{
    struct parse *p = f->planner->p;
    double rows = 1;

    if (f->cells || f->planner->live || f->last_right >= 0 ||
        !planner_optimizes(f->planner, OPTIMIZE_INDEXES))
        return;
    for (unsigned n = 0; n < f->count; n++) rows *= f->steps[n].rows;
    for (struct term *term = f->terms; term < terms_end(f); term++) {
        bool negated = term->expr->kind == EXPR_UNARY && term->expr->op == OP_NOT;
        const struct expr *in = negated ? term->expr->left : term->expr;

        if (term->done || term->only >= 0 || !may_search(in, fmax(rows, 1) * LIST_SEARCH_COST))
            continue;
        term->expr = negated ? expr_unary(p, OP_NOT, search_doubts(p, in)) : search(p, in, OP_EQ);
        term->runs = true;
    }
}
