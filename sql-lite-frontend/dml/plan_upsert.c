/* SPDX-License-Identifier: Apache-2.0 */
/* plan_upsert.c: plans the ON CONFLICT clauses of an INSERT. */
#include "sql-lite-frontend/dml/changer.h"
#include "sql-lite-frontend/exec/compile/compile.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/types/typing.h"

/* Has a term of ON CONFLICT name an expression of an index as that one does. */
static void match_part(struct resolver *r, const struct index *index, struct select *over,
                       struct item *item)
{
    for (unsigned k = 0; k < index->count; k++) {
        struct expr *x = sdb__expr_copy(r->p, index->parts[k].expr), *y = item->expr;

        sdb__resolve_over(r, x, over);
        if (r->p->status != SDB_OK || !x) continue;
        if (x->kind == EXPR_COLLATE && y->kind != EXPR_COLLATE) x = x->left;
        if (y->kind == EXPR_COLLATE && x->kind != EXPR_COLLATE &&
            y->collation == sdb__collate_part(r->schema, &index->parts[k]))
            y = y->left;
        if (!sdb__expr_same(x, y)) continue;
        item->expr = index->parts[k].expr;
        return;
    }
}

/* The same of all its terms and its WHERE, with the first unique index that has them all. */
static void match_index(struct resolver *r, const struct writer *w, struct select *over,
                        struct upsert *upsert)
{
    for (const struct index *i = w->table->indexes; i && r->p->status == SDB_OK; i = i->next) {
        struct upsert tried = *upsert;
        struct expr *where;

        if (!i->unique || (!i->where && !i->has_expressions)) continue;
        tried.target = sdb__items_copy(r->p, &upsert->target);
        where = sdb__expr_copy(r->p, i->where);
        sdb__resolve_over(r, where, over);
        for (struct item *k = tried.target.first; k && r->p->status == SDB_OK; k = k->next)
            match_part(r, i, over, k);
        if (r->p->status != SDB_OK) return;
        if (sdb__expr_same(where, tried.target_where)) tried.target_where = i->where;
        if (!sdb__upsert_is_for(w, &tried, i)) continue;
        *upsert = tried;
        return;
    }
}

/*
 * In SQLite, a column of `excluded` has no collation, so that of the other operand applies. Unlike
 * that of NEW, its rowid has no affinity either.
 */
static bool make_plain_value(void *excluded, struct expr *x)
{
    if (x->kind != EXPR_COLUMN || x->source != ((const struct source *)excluded)->number ||
        strict_is_own(x->strict))
        return true;
    x->collation = ORDERED_BYTES;
    x->affinity = AFFINITY_NONE;
    x->was_computed = true;
    return true;
}

/* Adjusts a resolved expression of DO UPDATE, which may be NULL. */
static void prepare_action(struct changer *c, struct source *excluded, struct expr *x)
{
    (void)sdb__expr_walk(x, sdb__change_pin_subquery, c);
    if (c->writer->has_sqlite_order)
        (void)sdb__expr_walk_deep(x, make_plain_value, excluded);
}

static bool has_update(const struct change *change)
{
    for (const struct upsert *u = change->upsert; u; u = u->next)
        if (u->sets.count) return true;
    return false;
}

/* What DO UPDATE sets columns to: out of the row that is there, and the one that was to be. */
bool sdb__change_plan_upserts(struct planner *planner, struct resolver *r, struct changer *c,
                              const struct change *change, const struct names *names)
{
    struct table *table = c->writer->table;
    struct source *there = sdb__parse_alloc(r->p, sizeof *there);
    struct source *excluded = sdb__parse_alloc(r->p, sizeof *excluded);
    struct binding *bindings;
    struct select *over;
    struct scope scope;
    unsigned width, at = 0;

    for (struct upsert *u = change->upsert; u; u = u->next) c->upsert_count++;
    if (!c->upsert_count) return true;
    if (c->is_view) sdb__parse_fail(r->p, SDB_INVALID, change->table->at, "cannot UPSERT a view");
    if (table->spec)
        sdb__parse_fail(r->p, SDB_INVALID, change->table->at,
                        table_has_engine(table) ? "ON CONFLICT needs a key, and \"%s\" has none"
                                                : "UPSERT not implemented for virtual table \"%s\"",
                        table->name);
    if (r->p->status != SDB_OK) return false;
    *there = *change->table;
    *excluded = (struct source){.schema = change->table->schema, .name = change->table->name,
                                .alias = "excluded"};
    if (sdb__name_compare(there->alias ? there->alias : there->name, "excluded") == 0)
        excluded->alias = ""; /* that is the table itself then */
    over = (has_update(change) ? sdb__resolve_table : sdb__resolve_written_table)(r, there, names);
    (void)sdb__resolve_written_table(r, excluded, names);
    if (r->p->status != SDB_OK) return false;
    there->next = excluded;
    over->outer = c->outer;
    width = there->column_count;
    sdb__resolve_apart(excluded);
    c->excluded = sdb__plan_alloc(planner, table->column_count + 1, sizeof *c->excluded);
    c->upserts = sdb__plan_alloc(planner, c->upsert_count, sizeof *c->upserts);
    bindings = sdb__plan_alloc(planner, 2 * (size_t)width, sizeof *bindings);
    if (!c->excluded || !c->upserts || !bindings) return false;
    for (unsigned i = 0; i < width; i++) {
        bindings[i] = (struct binding){there->number, (int)i, &c->writer->other[i], 0, false};
        bindings[width + i] = (struct binding){excluded->number, (int)i, &c->excluded[i], 0, false};
    }
    scope = (struct scope){bindings, 2 * width, c->cells};
    for (struct upsert *u = change->upsert; u; u = u->next, at++) {
        struct upserting *to = &c->upserts[at];
        struct resolver aside;

        r->is_definition = true; /* it is an index's, said again */
        for (struct item *i = u->target.first; i; i = i->next) sdb__resolve_over(r, i->expr, over);
        sdb__resolve_over(r, u->target_where, over);
        r->is_definition = false;
        aside = resolver_aside(r);
        match_index(&aside, c->writer, over, u);
        sdb__change_fill_defaults(r, c, &u->sets);
        sdb__change_mark_params(r->p, c, &u->sets, true);
        for (struct item *i = u->sets.first; i; i = i->next) sdb__resolve_over(r, i->expr, over);
        sdb__resolve_over(r, u->where, over);
        sdb__type_lenient_condition(r->p, &u->where);
        if (r->p->status != SDB_OK) return false;
        for (struct item *i = u->sets.first; i; i = i->next) prepare_action(c, excluded, i->expr);
        prepare_action(c, excluded, u->where);
        to->upsert = u;
        to->targets = sdb__change_targets(planner, r, there, &u->sets, false);
        sdb__change_type_values(r->p, table, to->targets, &u->sets, true);
        planner->next_source = r->next_source;
        to->codes = sdb__plan_codes(planner, &u->sets, 0, &scope);
        if (!to->targets || !to->codes ||
            (u->where && sdb__compile(planner, u->where, &scope, &to->where) != SDB_OK))
            return false;
        r->next_source = planner->next_source;
    }
    sdb__writer_note_reads(c->writer, there);
    return true;
}

bool sdb__change_may_upsert(const struct changer *c, const struct upsert *upsert)
{
    const struct writer *w = c->writer;
    bool has_own_key = w->table->without_rowid || w->table->spec;

    for (unsigned i = 0; i < c->target_count; i++)
        has_own_key = has_own_key || c->targets[i] == ROWID || c->targets[i] == w->table->rowid;
    for (unsigned i = 0; upsert->sets.count && i < w->trial_count; i++)
        if ((w->trials[i].index || has_own_key) && w->trials[i].upsert == upsert) return true;
    return false;
}
