/* SPDX-License-Identifier: Apache-2.0 */
/* stale_results.c: compares stored results with current ones (stale_results.h). */
#include "sql-lite-frontend/api/stale_results.h"

#include <assert.h>

#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/txn_base.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/schema_entry.h"

struct assumption {
    struct assumption *next;
    struct table *table;
    struct index *index; /* NULL: the generated columns */
};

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
    const bool aside = sdb__status_aside(true);
    struct arena arena = {.allocator = schema->arena.allocator};
    struct source source = {.schema = table->schema, .name = table->name};
    struct parse p;
    struct resolver r = {.p = &p, .schema = schema, .is_definition = true};
    struct select *over;

    parse_init(&p, &arena, index && index->text ? index->text : table->text);
    over = sdb__resolve_table(&r, &source, NULL);
    if (index) resolve_copy(&r, over, index->where);
    for (unsigned i = 0; i < (index ? index->count : table->column_count); i++)
        resolve_copy(&r, over, index ? index->parts[i].expr : table->columns[i].generated);
    sdb__arena_done(&arena);
    (void)sdb__status_aside(aside);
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

    assert(planner->run->sql->migration.may_assume);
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

bool sdb__results_need_computing(const struct planner *planner, const struct source *source)
{
    struct table *table = source->table;
    bool reads_generated = false;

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

/* SDB_CORRUPT: they differ. SDB_INVALID: the current ones cannot be computed. */
static sdb_status compare_results(struct run *run, const struct table *table,
                                  const struct index *index)
{
    const struct method *method;

    if (!index || !index->spec) return sdb__ddl_compare_results(run, table, index);
    method = sdb__method_of(run->sql, index->spec, true);
    return method && method->check ? sdb__method_check(run, table) : SDB_CORRUPT;
}

static bool is_verdict_valid(const struct run *run, const struct assumption *a,
                             const struct verdict *verdict)
{
    const sdb_txn *txn = table_txn(run, a->table);

    if (verdict->results != RESULTS_CURRENT) return verdict->results == RESULTS_DIFFER;
    return verdict->epoch == sdb__txn_epoch(txn) &&
           (!db_is_follower(run->sql->databases[a->table->database].db) ||
            (verdict->commit && verdict->commit == sdb__txn_base(txn)));
}

static sdb_status verify_assumption(struct run *run, const struct assumption *a)
{
    struct verdict *verdict = a->index ? &a->index->verdict : &a->table->verdict;

    if (!is_verdict_valid(run, a, verdict)) {
        const sdb_txn *txn = table_txn(run, a->table);
        sdb_status status;

        /* The queries of the comparison must not assume what it is to find out. */
        *verdict = (struct verdict){RESULTS_DIFFER, sdb__txn_epoch(txn), sdb__txn_base(txn)};
        status = compare_results(run, a->table, a->index);
        if (status == SDB_OK) {
            verdict->results = RESULTS_CURRENT;
        } else if (status != SDB_CORRUPT && status != SDB_INVALID) {
            verdict->results = RESULTS_UNKNOWN;
            return status;
        }
    }
    return verdict->results == RESULTS_CURRENT ? SDB_OK : SDB_END;
}

sdb_status sdb__results_verify(struct run *run)
{
    for (const struct assumption *a = run->assumptions; a; a = a->next)
        TRY(verify_assumption(run, a));
    return SDB_OK;
}

sdb_status sdb__results_are_computable(struct run *run, const struct table *table, bool *out)
{
    sdb_status status = table->is_stale ? compare_results(run, table, NULL) : SDB_OK;

    for (const struct index *i = table->indexes; i; i = i->next)
        if (i->state == INDEX_STALE && (status == SDB_OK || status == SDB_CORRUPT))
            status = compare_results(run, table, i);
    *out = status != SDB_INVALID;
    return status == SDB_CORRUPT || status == SDB_INVALID ? SDB_OK : status;
}
