/* SPDX-License-Identifier: Apache-2.0 */
/*
 * conflict.c: in which order unique keys are tried, and which ON CONFLICT is for which (writer.h).
 *
 * A row may be in the way of several others. What ON CONFLICT names comes first, in that order; who
 * removes others comes last, for one that fails or ignores the row spares them that.
 */
#include "engine/base/status.h"
#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/schema/time_keys.h"

static bool part_has_named_collation(const struct writer *w, const struct part *part, uint8_t named)
{
    return sdb__part_is_time(w->table, part) ? time_collation(named) == ORDERED_TIMESTAMP
                                             : named == sdb__collate_part(w->planner->schema, part);
}

/* Does an expression of ON CONFLICT name a part of a key? NULL: the row's number. */
static bool is_part(const struct writer *w, const struct expr *x, const struct part *part)
{
    if (part && part->expr) return x == part->expr;
    if (x->kind == EXPR_COLLATE) {
        if (!part || !part_has_named_collation(w, part, x->collation)) return false;
        x = x->left;
    }
    if (x->kind != EXPR_COLUMN) return false;
    if (part) return x->column == part->column;
    return x->column == w->table->rowid || x->column == (int)w->table->column_count; /* rowid */
}

bool sdb__upsert_is_for(const struct writer *w, const struct upsert *upsert,
                        const struct index *index)
{
    const struct part *parts = index ? index->parts : w->table->key;
    unsigned count = index ? index->count : w->table->without_rowid ? w->table->key_count : 1;
    unsigned met = 0;

    if (index && index->where && upsert->target_where != index->where) return false;
    for (const struct item *item = upsert->target.first; item; item = item->next)
        for (unsigned i = 0; i < count; i++)
            met += is_part(w, item->expr, parts ? &parts[i] : NULL);
    return met == count && upsert->target.count == count;
}

struct upsert *sdb__upsert_for(const struct writer *w, const struct index *index)
{
    for (struct upsert *u = w->upserts; u; u = u->next)
        if (!u->target.first || sdb__upsert_is_for(w, u, index)) return u;
    return NULL;
}

/* Adds the keys that are not there yet, and that `upsert` is for; or (NULL) that remove others. */
static void add_trials(struct writer *w, const struct upsert *upsert, bool replaces)
{
    const struct index *index = NULL;
    unsigned number = 0;

    for (bool more = true; more; number++) {
        const struct index *next = number ? index->next : w->table->indexes;
        uint8_t own = index ? index->conflict : w->table->rowid_conflict;
        bool known = false;

        for (unsigned i = 0; i < w->trial_count; i++)
            known = known || w->trials[i].index == index;
        if (!known && (!index || index->unique) &&
            (upsert ? sdb__upsert_is_for(w, upsert, index) : (own == CONFLICT_REPLACE) == replaces))
            w->trials[w->trial_count++] = (struct trial){index, index ? number - 1 : 0};
        more = next != NULL;
        index = next;
    }
}

/* Is an ON CONFLICT for any key? */
static bool is_for_some(const struct writer *w, const struct upsert *upsert)
{
    if (!upsert->target.first || sdb__upsert_is_for(w, upsert, NULL)) return true;
    for (const struct index *i = w->table->indexes; i; i = i->next)
        if (i->unique && sdb__upsert_is_for(w, upsert, i)) return true;
    return false;
}

void sdb__writer_order(struct writer *w, struct parse *p)
{
    unsigned count = 1;

    for (const struct index *i = w->table->indexes; i; i = i->next) count++;
    w->trials = sdb__plan_alloc(w->planner, count, sizeof *w->trials);
    if (!w->trials) return;
    for (const struct upsert *u = w->upserts; u; u = u->next) {
        if (!is_for_some(w, u))
            sdb__parse_fail(p, SDB_INVALID, u->target.first->expr->at,
                            "ON CONFLICT clause does not match any PRIMARY KEY or UNIQUE "
                            "constraint");
        if (u->target.first) add_trials(w, u, false);
    }
    add_trials(w, NULL, false);
    add_trials(w, NULL, true);
}
