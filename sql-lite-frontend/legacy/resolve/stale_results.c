/* SPDX-License-Identifier: Apache-2.0 */
/* stale_results.c: decides which stale results a plan may assume (stale_results.h). */
#include "sql-lite-frontend/legacy/resolve/stale_results.h"

#include <assert.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/resolve/source_calls.h"
#include "sql-lite-frontend/schema/schema_entry.h"

static void resolve_copy(struct resolver *r, struct select *over, const struct expr *x)
{
    if (x && r->p->status == SDB_OK) sdb__resolve_over(r, sdb__expr_copy(r->p, x), over);
}

/*
 * Whether the expressions of an index, or else the generated columns, can be planned. They cannot
 * if the connection lacks a function, and that must not fail a query that can do without them.
 */
static bool expressions_resolve(const struct schema *schema, const struct table *table,
                                const struct index *index)
{
    struct arena arena = {.allocator = schema->arena.allocator};
    struct source source = {.schema = table->schema, .name = table->name};
    struct parse p;
    struct resolver r = {.p = &p, .schema = schema, .is_definition = true};
    struct select *over;

    sdb__status_aside_begin();
    parse_init(&p, &arena, index && index->text ? index->text : table->text);
    over = sdb__resolve_table(&r, &source, NULL);
    if (index) resolve_copy(&r, over, index->where);
    for (unsigned i = 0; i < (index ? index->count : table->column_count); i++)
        resolve_copy(&r, over, index ? index->parts[i].expr : table->columns[i].generated);
    sdb__arena_done(&arena);
    sdb__status_aside_end();
    return p.status == SDB_OK || p.status == SDB_NOMEM; /* the caller then fails too, or plans */
}

bool sdb__results_may_assume(const struct schema *schema, const struct index *index)
{
    if (index->state > INDEX_STALE || !schema->sql || !schema->sql->migration.may_assume)
        return false;
    if (index->verdict.results != RESULTS_UNKNOWN) return index->verdict.results == RESULTS_CURRENT;
    return sdb__lookup_entry(schema, index->table, index)->semantics >= 0 &&
           expressions_resolve(schema, index->table, index);
}

static void add_assumption(const struct planner *planner, struct table *table, struct index *index)
{
    struct assumption *added;

    assert(planner->run->sql->migration.may_assume || table->is_view);
    for (const struct assumption *a = planner->run->assumptions; a; a = a->next)
        if (a->table == table && a->index == index) return;
    added = sdb__plan_alloc((struct planner *)planner, 1, sizeof *added);
    if (!added) return;
    *added = (struct assumption){planner->run->assumptions, table, index};
    planner->run->assumptions = added;
}

void sdb__results_assume(struct planner *planner, const struct index *index)
{
    add_assumption(planner, index->table, (struct index *)index);
}

bool sdb__results_may_assume_view(const struct schema *schema, const struct table *view)
{
    return schema->sql && schema->sql->migration.may_assume &&
           view->verdict.results != RESULTS_DIFFER &&
           !sdb__stored_views.reads_stale_table(schema, view);
}

bool sdb__results_need_computing(const struct planner *planner, const struct source *source)
{
    struct table *table = source->table;
    struct table *defined = sdb__schema_table_by_id(planner->schema, table->database, table->id);
    bool reads_generated = false;

    if (table->spec && defined && defined->is_view) { /* the resolver has chosen the view's store */
        add_assumption(planner, defined, NULL);
        return false;
    }
    for (unsigned i = 0; i < table->column_count; i++)
        reads_generated |= table->columns[i].generated && source->columns[i].used;
    if (!reads_generated || source->reads_stored ||
        !expressions_resolve(planner->schema, table, NULL))
        return false;
    if (table->spec && table->verdict.results != RESULTS_DIFFER &&
        planner->run->sql->migration.may_assume) {
        add_assumption(planner, table, NULL);
        return false;
    }
    for (unsigned i = 0; table->spec && i < source->column_count; i++)
        source->columns[i].used = true; /* there is no record to take them from */
    return true;
}
