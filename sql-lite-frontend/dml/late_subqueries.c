/* SPDX-License-Identifier: Apache-2.0 */
/* late_subqueries.c: see late_subqueries.h. */
#include "sql-lite-frontend/dml/late_subqueries.h"

#include "sql-lite-frontend/plan/plan_from.h"

static bool items_have_select(const struct items *items)
{
    for (const struct item *i = items->first; i; i = i->next)
        if (sdb__expr_has_select(i->expr)) return true;
    return false;
}

bool sdb__change_has_late_subquery(const struct change *change)
{
    for (const struct upsert *u = change->upsert; u; u = u->next)
        if (items_have_select(&u->sets) || sdb__expr_has_select(u->where)) return true;
    return items_have_select(&change->returning);
}

/*
 * A CTE on the inner side of a join that cannot be flattened is materialized, as in SQLite, so that
 * a later subquery sees the rows that the join saw.
 */
void sdb__change_materialize_ctes(const struct source *s)
{
    for (; s; s = s->next) {
        const struct select *body = s->with ? s->with->select : s->select;

        if (!body || (s->with && (with_is_kept(s->with) || s->with->keeping == KEEP_NEVER)))
            continue;
        if (select_keeps_rows(body) && body->from.first && !body->before && !body->limit)
            sdb__change_materialize_ctes(body->from.first); /* flattening joins its sources */
        else if (s->with)
            s->with->keeping = KEEP_ALWAYS;
    }
}

/* Has an uncorrelated subquery run once for each execution, whatever triggers write. */
bool sdb__change_pin_subquery(void *changer, struct expr *x)
{
    if (x->select) x->select->epoch = &((struct changer *)changer)->epoch;
    return true;
}

static bool is_other_table(void *changer, struct source *source)
{
    return source->table != ((const struct changer *)changer)->writer->table;
}

/* The same in RETURNING, unless the subquery reads the target table other than through a CTE. */
bool sdb__change_pin_returned(void *changer, struct expr *x)
{
    return !x->select || !sdb__select_walk(x->select, is_other_table, NULL, changer) ||
           sdb__change_pin_subquery(changer, x);
}
