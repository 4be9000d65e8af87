/* SPDX-License-Identifier: Apache-2.0 */
/* unread_values.c: see unread_values.h. Sets of columns are made of outline_bit(). */
#include "sql-lite-frontend/plan/unread_values.h"

#include <string.h>

#include "sql-lite-frontend/exec/compile/row_outline.h"
#include "sql-lite-frontend/expr/exprs.h"

struct reads {
    int source;
    uint64_t columns;
    const struct expr *typed; /* the next node, if only its type is needed */
};

static bool note_read(void *context, struct expr *x)
{
    struct reads *r = context;

    if (x->kind == EXPR_COLUMN && x->source == r->source && x != r->typed)
        r->columns |= outline_bit(x->column);
    r->typed = sdb__typed_operand(x);
    return true;
}

/* The columns of `inner` that `arm` needs in order to compute the `results` that are read. */
static uint64_t columns_read(const struct select *arm, uint64_t results, const struct source *inner)
{
    struct reads r = {.source = inner->number};
    struct select clauses = *arm;
    int column = 0;

    clauses.result = (struct items){0};
    clauses.before = NULL;
    (void)sdb__expr_walk_deep(&(struct expr){.kind = EXPR_EXISTS, .select = &clauses}, note_read,
                              &r);
    for (const struct item *i = arm->result.first; i; i = i->next, column++)
        if (!outline_bit(column) || results & outline_bit(column) || i->expr->kind != EXPR_COLUMN)
            (void)sdb__expr_walk_deep(i->expr, note_read, &r);
    return r.columns;
}

static uint64_t needed_columns(const struct fact *facts, unsigned count)
{
    uint64_t columns = 0;

    for (int k = 0; k < (int)count; k++)
        if (facts[k].used && !facts[k].is_unread) columns |= outline_bit(k);
    return columns;
}

/* The facts are copied, because all copies of a select share them. */
static void mark_unread(struct parse *p, struct fact **facts, unsigned count, uint64_t read)
{
    struct fact *own = sdb__parse_array(p, count, sizeof *own);

    if (!own) return;
    *facts = memcpy(own, *facts, count * sizeof *own);
    for (int k = 0; k < (int)count; k++)
        own[k].is_unread = outline_bit(k) & ~read && !own[k].strict.nested;
}

static bool passes_columns_on(const struct select *select, const struct select *arm)
{
    if (select->before && select->order.count) return false;
    for (; select->before; select = select->before)
        if (select->compound != COMPOUND_UNION_ALL) return false;
    return !arm->distinct && !arm->aggregates && !arm->group.count;
}

void sdb__skip_unread_values(struct parse *p, const struct select *select,
                             const struct fact *results)
{
    for (const struct select *arm = select; arm; arm = arm->before)
        for (struct source *i = passes_columns_on(select, arm) ? arm->from.first : NULL; i;
             i = i->next) {
            uint64_t read;

            if (i->table ? i->table->method != &sdb__row_tables : !i->select)
                continue;
            read = columns_read(arm, needed_columns(results, arm->result.count), i);
            for (unsigned k = 0; i->table && k < i->table->key_count; k++)
                read |= outline_bit(i->table->key[k].column); /* a plan may add terms on it */
            mark_unread(p, &i->columns, i->column_count, read);
        }
}

/* ---- CTEs, which are planned once for all their readers ----------------------------------- */

static void mark_readers(struct parse *p, const struct select *select, uint64_t results);

static bool mark_in_subquery(void *p, struct expr *x)
{
    if (x->select) mark_readers(p, x->select, x->kind == EXPR_EXISTS ? 0 : UINT64_MAX);
    return true;
}

/* Marks the subqueries and CTEs that `select` reads. One that this misses needs all it uses. */
static void mark_readers(struct parse *p, const struct select *select, uint64_t results)
{
    for (const struct select *arm = select; arm && p->status == SDB_OK; arm = arm->before) {
        const uint64_t own = passes_columns_on(select, arm) ? results : UINT64_MAX;

        for (struct source *i = arm->from.first; i; i = i->next) {
            if (!i->select && !i->with) continue;
            mark_unread(p, &i->columns, i->column_count, columns_read(arm, own, i));
            if (!i->with) mark_readers(p, i->select, needed_columns(i->columns, i->column_count));
        }
        (void)sdb__expr_walk(arm->where, mark_in_subquery, p);
    }
}

struct readers {
    const struct with *with;
    uint64_t columns;
};

static bool note_reader(void *context, struct source *s)
{
    struct readers *r = context;

    if (s->with == r->with) r->columns |= needed_columns(s->columns, s->column_count);
    return true;
}

void sdb__note_unread_cte_columns(struct parse *p, struct select *owner)
{
    const struct with *kept = owner->with;

    while (kept && (!kept->facts || kept->recursive || !with_is_kept(kept))) kept = kept->next;
    if (!kept) return;
    mark_readers(p, owner, UINT64_MAX);
    /* The list begins with the last CTE, so most readers are marked before what they read. */
    for (struct with *with = owner->with; with && p->status == SDB_OK; with = with->next) {
        struct readers readers = {.with = with};

        if (!with->facts || with->recursive || with->is_in_copies) continue;
        sdb__select_each_source(owner, note_reader, &readers);
        mark_unread(p, &with->facts, with->fact_count, readers.columns);
        mark_readers(p, with->select, readers.columns);
    }
}
