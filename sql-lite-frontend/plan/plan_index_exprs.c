/* SPDX-License-Identifier: Apache-2.0 */
/* plan_index_exprs.c: resolves the expressions of an index over a source of a query, once each. */
#include <string.h>

#include "sql-lite-frontend/plan/plan_from.h"

static struct expr *resolve_over(const struct from *f, const struct source *source,
                                 const struct expr *of)
{
    struct resolver r = {.p = f->planner->p, .schema = f->planner->schema, .is_definition = true};
    struct source *copy = sdb__parse_alloc(r.p, sizeof *copy);
    struct select *over = sdb__parse_alloc(r.p, sizeof *over);
    struct expr *x = sdb__expr_copy(r.p, of);

    *copy = *source; /* with columns of its own: these are not used by what is looked at */
    copy->next = NULL;
    copy->alias = NULL;
    copy->name = source->table->name; /* which an index may say */
    copy->columns = sdb__plan_alloc(f->planner, source->column_count, sizeof *copy->columns);
    if (!copy->columns) return NULL;
    memcpy(copy->columns, source->columns, source->column_count * sizeof *copy->columns);
    for (unsigned i = 0; i < source->column_count; i++) copy->columns[i].merged = false;
    over->from = (struct sources){copy, copy, 1};
    sdb__resolve_over(&r, x, over);
    return r.p->status == SDB_OK ? x : NULL;
}

/* What stands in an index, over a source: to be compared with other terms. NULL: it fails. */
struct expr *sdb__from_over(const struct from *f, const struct source *source,
                            const struct expr *of)
{
    struct resolved *r = *f->resolved;

    while (r && (r->of != of || r->source != source)) r = r->next;
    if (r) return r->x;
    r = sdb__plan_alloc(f->planner, 1, sizeof *r);
    if (!r) return NULL;
    *r = (struct resolved){*f->resolved, of, source, resolve_over(f, source, of)};
    *f->resolved = r;
    return r->x;
}
