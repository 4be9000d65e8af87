/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_required.c: hash joins for table functions, and for other paths that a method requires.
 *
 * Only the method can evaluate its arguments, so no other path may replace its own. But if that
 * path uses nothing of the earlier sources, each scan returns the same rows, and they can be read
 * once and kept. This is decided after the join order, so rows come as a nested loop returns them.
 */
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/func/table/rowsource.h"
#include "sql-lite-frontend/plan/plan_search.h"
#include "sql-lite-frontend/plan/plan_sources.h"

/* An equality with an outer row goes to the scan, and so cannot also be the key of a hash join. */
static bool has_same_rows_each_time(const struct from *f, unsigned i, const struct choice *c)
{
    struct expr *key;

    if (!c->method || sdb__method_path(c->method)->verdict == PATH_IMPOSSIBLE) return false;
    for (const struct term *t = f->terms; t < terms_end(f); t++)
        if (sdb__method_uses_term(c->method, t) &&
            (t->needs & ~(UINT64_C(1) << i) || !sdb__expr_is_steady(t->expr, true) ||
             sdb__from_finds(f, t, i, &key) ||
             (!f->placed && sdb__expr_reads_outer_row(t->expr, f->cells))))
            return false;
    return true;
}

/* The method of a table if the program has registered it; otherwise NULL. */
static const struct method *program_method(const struct planner *planner, const struct table *table)
{
    const struct method *method =
        table_is_virtual(table) ? sdb__method_of(planner->run->sql, table->spec, false) : NULL;

    EACH_BUILTIN_METHOD(builtin)
        if (*builtin == method) return NULL;
    return method;
}

static bool follows_one_row(const struct from *f, unsigned n)
{
    for (unsigned k = 0; k < n; k++)
        if (!f->steps[k].one || f->steps[k].lists) return false;
    return !f->cells;
}

/* Whether a built-in call, such as cypher(), may do much more work than its rows take to keep. */
static bool is_worth_keeping(const struct from *f, unsigned i)
{
    const struct source *source = f->sources[i];
    const struct row_function *function = source->function;

    for (const struct item *arg = source->args.first; arg; arg = arg->next)
        if (!sdb__expr_is_steady(arg->expr, true)) return false;
    if (function->own || !sdb__from_is_independent(f, i)) return false;
    if (function == &sdb__range_function || function == &sdb__time_series_function) return false;
    return function->list || function->which == ROW_FUNCTION_PLANNED;
}

void sdb__from_keep_required(struct from *f, unsigned n)
{
    const unsigned i = f->order[n];
    struct choice *c = &f->steps[n];
    const struct method *own;
    struct join_search search;
    struct expr *key;
    bool is_searched = false;

    if (f->planner->live || f->sources[i]->join & JOIN_RIGHT || follows_one_row(f, n)) return;
    if (n && f->sources[i]->is_call && is_worth_keeping(f, i)) c->hash = true;
    if (!c->is_required || !has_same_rows_each_time(f, i, c)) return;
    for (unsigned t = 0; t < f->term_count && !is_searched; t++)
        is_searched = sdb__from_finds(f, &f->terms[t], i, &key);
    is_searched = is_searched || sdb__from_search(f, i, true, &search);
    own = program_method(f->planner, f->sources[i]->table);
    if (!is_searched && (own || !n)) return;
    /* A program's rows may have no end, and its functions may read the row at its cursor. */
    if (own && (own->find_function || (f->core && f->core->limit))) return;
    f->own[i] = *c;
    *c = (struct choice){.hash = is_searched, .rows = c->rows, .cost = c->cost};
}
