/* SPDX-License-Identifier: Apache-2.0 */
/* stale_results.c: compares stored results with current ones (stale_results.h). */
#include "sql-lite-frontend/api/stale_results.h"

#include <assert.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/txn_base.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/dml/writer.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/resolve/resolve.h"
#include "sql-lite-frontend/schema/comparisons.h"
#include "sql-lite-frontend/schema/schema_entry.h"
#include "sql-lite-frontend/schema/semantics.h"
#include "sql-lite-frontend/types/typed_value.h"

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
           view->verdict.results != RESULTS_DIFFER && !sdb__matview_reads_stale_table(schema, view);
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

/* SDB_CORRUPT: they differ. SDB_INVALID: the current ones cannot be computed. */
static sdb_status compare_results(struct run *run, const struct table *table,
                                  const struct index *index)
{
    const struct method *method;

    if (table->is_view) return sdb__matview_compare(run, table);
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

/* ---- keeping the results of release 0.3.0 ------------------------------------------------- */

struct old_rules {
    struct old_rules *next;
    const struct index *index; /* NULL: the generated columns */
    struct changed_operation *operations;
};

/* Whether a stale entry is current for release 0.3.0. */
static bool can_keep(const struct schema *schema, const struct table *table,
                     const struct index *index)
{
    const struct made *made = sdb__lookup_entry(schema, table, index);

    return made->semantics_needed == SEMANTICS_COMPARISONS &&
           made->semantics >= sdb__semantics_before_comparisons(&made->entry, table->text);
}

static bool must_keep(const struct writer *w, const struct schema *schema)
{
    const struct table *table = w->table;
    bool has_stale = table->is_stale;

    if (has_stale && !can_keep(schema, table, NULL)) return false;
    for (const struct index *i = table->indexes; i; i = i->next) {
        if (i->state != INDEX_STALE) continue;
        if (!can_keep(schema, table, i)) return false;
        has_stale = true;
    }
    return has_stale && !sdb__db_may_use_feature(w->eval.run->sql->databases[table->database].db,
                                                 FEATURE_SQL_TIME_KEYS);
}

static sdb_status list_operations(const struct resolver *r, const struct table *table,
                                  struct old_rules *rules)
{
    const struct definition *d = sdb__lookup_entry(r->schema, table, NULL)->definition;
    const struct index *index = rules->index;

    if (index) TRY(sdb__comparisons_list(r->p->arena, d, index->where, &rules->operations));
    for (unsigned i = 0; i < (index ? index->count : table->column_count); i++)
        TRY(sdb__comparisons_list(r->p->arena, d,
                                  index ? index->parts[i].expr : table->columns[i].generated,
                                  &rules->operations));
    return SDB_OK;
}

static void plan_old_rules(struct writer *w, struct resolver *r, struct select *over,
                           const struct index *index)
{
    struct old_rules *rules = sdb__plan_alloc(w->planner, 1, sizeof *rules);

    if (!rules || r->p->status != SDB_OK) return;
    *rules = (struct old_rules){.next = w->old_rules, .index = index};
    w->old_rules = rules;
    r->p->status = list_operations(r, w->table, rules);
    for (const struct changed_operation *o = rules->operations; o; o = o->next)
        for (struct compared_operand *a = o->operands; a && r->p->status == SDB_OK; a = a->next)
            a->code = index ? sdb__writer_compile(w, r, over, a->expr)
                            : sdb__writer_compile_rule(w, r, over, a->expr);
}

void sdb__results_plan_keeping(struct writer *w, struct resolver *r, struct select *over)
{
    if (!w->table->keyspace || w->eval.run->sql->is_migrating || !must_keep(w, r->schema)) return;
    if (w->table->is_stale) plan_old_rules(w, r, over, NULL);
    for (const struct index *i = w->table->indexes; i; i = i->next)
        if (i->state == INDEX_STALE) plan_old_rules(w, r, over, i);
}

/* An operand that fails counts as NULL: the whole expression either skips it or fails as well. */
static sdb_status compute_operands(struct writer *w, const struct changed_operation *operation)
{
    for (struct compared_operand *a = operation->operands; a; a = a->next) {
        const struct value *value = NULL;
        const sdb_status status = sdb__code_value(a->code, &w->eval, &value);

        if (status != SDB_OK && status != SDB_INVALID) return status;
        a->value = status == SDB_OK ? *value : value_null();
    }
    return SDB_OK;
}

static bool has_trailing_zero(const struct value *text)
{
    const char *start = (const char *)text->data;
    const char *at = text->size ? memchr(start, '.', text->size) : NULL;

    if (!at) return false;
    while (at + 1 < start + text->size && ascii_is_digit(at[1])) at++;
    return *at == '0';
}

static bool is_same_order(int64_t a, int64_t b)
{
    return (a < 0) == (b < 0) && (a > 0) == (b > 0);
}

/* Whether two texts may compare differently as times than they do as they are spelled. */
static bool spelling_matters(const struct compared_operand *a, const struct compared_operand *b)
{
    const int by_bytes = sdb__value_compare(&a->value, &b->value, ORDERED_BYTES);
    struct datetime x, y;

    if (!is_same_order(by_bytes, sdb__value_compare(&a->value, &b->value, ORDERED_TIMESTAMP)))
        return true;
    if (!sdb__time_literal_read(&a->value, &x) || !sdb__time_literal_read(&b->value, &y))
        return false;
    if (!is_same_order(by_bytes, x.seconds != y.seconds ? x.seconds - y.seconds
                                                        : x.nanos - y.nanos))
        return true;
    /* Release 0.3.0 may have removed the zeros from only one side. */
    return !by_bytes && has_trailing_zero(&a->value) && !(a->is_stored_time && b->is_stored_time);
}

static bool may_convert(struct arena *arena, struct value text, enum strict_type to)
{
    sdb_status status;

    ASIDE(status = sdb__typed_cast(arena, strict_of(STRICT_NONE), strict_of(to), &text));
    return status != SDB_INVALID;
}

/* Whether the value of `a` may be treated differently now because of operand `b`. */
static bool differs_beside(struct arena *arena, const struct compared_operand *a,
                           const struct compared_operand *b)
{
    if (a->value.type == VALUE_BLOB) return b->uses_types;
    if (a->value.type != VALUE_TEXT) return false;
    if (a->is_computed && b->may_be_number &&
        (may_convert(arena, a->value, STRICT_BOOLEAN) ||
         may_convert(arena, a->value, STRICT_DECIMAL)))
        return true;
    return (a->uses_time || b->uses_time) && b->value.type == VALUE_TEXT && spelling_matters(a, b);
}

/* Whether both rules give the same result for the values of the operands. In doubt, false. */
static bool rules_agree(struct arena *arena, const struct changed_operation *operation)
{
    for (const struct compared_operand *a = operation->operands; a; a = a->next) {
        if (a->is_literal) continue; /* no pairs of literals */
        for (const struct compared_operand *b = operation->operands; b; b = b->next)
            if (a != b && (differs_beside(arena, a, b) || differs_beside(arena, b, a)))
                return false;
    }
    return true;
}

static sdb_status refuse_row(const struct writer *w, const struct index *index)
{
    sdb_db *db = w->eval.run->sql->databases[w->table->database].db;
    sdb_status status = sdb__schema_need_semantics(db, SEMANTICS_COMPARISONS);

    if (status == SDB_OK) status = FAIL(SDB_INVALID, "that release has just left; try again");
    return sdb__status_add(status, "sdb 0.3.0 may compute another result for this row in %s \"%s\"",
                           index ? "index" : "a generated column of table",
                           index ? index->name : w->table->name);
}

sdb_status sdb__results_check_row(struct writer *w, const struct index *index)
{
    assert(w->keeps_old_results && w->old_rules);
    for (const struct old_rules *rules = w->old_rules; rules; rules = rules->next) {
        if (rules->index != index) continue;
        for (const struct changed_operation *o = rules->operations; o; o = o->next) {
            TRY(compute_operands(w, o));
            if (!rules_agree(&w->eval.texts, o)) return refuse_row(w, index);
        }
    }
    return SDB_OK;
}
