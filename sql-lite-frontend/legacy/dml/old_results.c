/* SPDX-License-Identifier: Apache-2.0 */
/* old_results.c: keeps the stored results of releases 0.3.0 and 0.4.0 (stale_results.h). */
#include <assert.h>
#include <string.h>

#include "index/kv/core/txn_features.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/legacy/dml/migrate_write.h"
#include "sql-lite-frontend/dml/writer.h"
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/legacy/schema/comparisons.h"
#include "sql-lite-frontend/legacy/schema/corrections.h"
#include "sql-lite-frontend/legacy/schema/entry_semantics.h"
#include "sql-lite-frontend/schema/schema_entry.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"
#include "sql-lite-frontend/types/typed_value.h"

struct old_rules {
    struct old_rules *next;
    const struct index *index; /* NULL: the generated columns */
    int version;               /* that the entry needs */
    struct changed_operation *operations;
    struct compared_operand *modifiers;
};

static bool is_held_back(const struct writer *w, int version)
{
    return !sdb__db_may_use_feature(w->eval.run->sql->databases[w->table->database].db,
                                    version == SEMANTICS_MODIFIERS ? FEATURE_SQL_3_54
                                                                   : FEATURE_SQL_TIME_KEYS);
}

/* Whether a stale entry is current for the release before, and a row shows if the rules differ. */
static bool can_keep(const struct schema *schema, const struct table *table,
                     const struct index *index)
{
    const struct made *made = sdb__lookup_entry(schema, table, index);
    const struct entry *entry = &made->entry;

    if (made->semantics_needed == SEMANTICS_COMPARISONS)
        return made->semantics >= sdb__semantics_before_comparisons(entry, table->text);
    if (made->semantics_needed != SEMANTICS_MODIFIERS || !made->has_exact_semantics) return false;
    return made->semantics >= sdb__semantics_before_corrections(entry, table->text) &&
           sdb__semantics_corrections(entry, table->text, true) == CORRECTED_COMPUTED_MODIFIER;
}

/* Adds a stale entry to *version, the lowest that is needed. False: it cannot be kept. */
static bool add_kept(const struct schema *schema, const struct table *table,
                     const struct index *index, int *version)
{
    const int needed = sdb__lookup_entry(schema, table, index)->semantics_needed;

    if (!*version || needed < *version) *version = needed;
    return can_keep(schema, table, index);
}

/* The version that the table's stale results wait for, or 0 unless all of them can be kept. */
static int version_to_wait_for(const struct schema *schema, const struct table *table)
{
    const struct table *view;
    size_t position = 0;
    int version = 0;
    sdb_status status;

    if (table->is_stale && !add_kept(schema, table, NULL, &version)) return 0;
    for (const struct index *i = table->indexes; i; i = i->next)
        if (i->state == INDEX_STALE && !add_kept(schema, table, i, &version)) return 0;
    while ((status = sdb__matviews_next(schema, table, &position, &view)) == SDB_OK)
        if (view->is_stale) return 0;
    return status == SDB_END ? version : 0; /* planning the views reports an error again */
}

struct modifier_search {
    struct planner *planner;
    struct compared_operand **list;
};

static bool list_modifiers(void *context, struct expr *x)
{
    const struct modifier_search *s = context;
    unsigned position = 0;

    for (const struct item *i = x->list.first; i; i = i->next, position++) {
        struct compared_operand *added;

        if (!sdb__argument_is_modifier(x, position)) continue;
        added = sdb__plan_alloc(s->planner, 1, sizeof *added);
        if (!added) return false;
        *added = (struct compared_operand){.next = *s->list, .expr = i->expr};
        *s->list = added;
    }
    return true;
}

static sdb_status list_changes(const struct writer *w, const struct resolver *r, struct expr *x,
                               struct old_rules *rules)
{
    if (rules->version == SEMANTICS_COMPARISONS)
        return sdb__comparisons_list(r->p->arena,
                                     sdb__lookup_entry(r->schema, w->table, NULL)->definition, x,
                                     &rules->operations);
    return sdb__expr_walk(x, list_modifiers,
                          &(struct modifier_search){w->planner, &rules->modifiers})
               ? SDB_OK : SDB_NOMEM;
}

static sdb_status list_operations(const struct writer *w, const struct resolver *r,
                                  struct old_rules *rules)
{
    const struct table *table = w->table;
    const struct index *index = rules->index;

    if (index) TRY(list_changes(w, r, index->where, rules));
    for (unsigned i = 0; i < (index ? index->count : table->column_count); i++)
        TRY(list_changes(w, r, index ? index->parts[i].expr : table->columns[i].generated, rules));
    return SDB_OK;
}

static void compile_operands(struct writer *w, struct resolver *r, struct select *over,
                             const struct index *index, struct compared_operand *first)
{
    for (struct compared_operand *a = first; a && r->p->status == SDB_OK; a = a->next)
        a->code = index ? sdb__writer_compile(w, r, over, a->expr)
                        : sdb__writer_compile_rule(w, r, over, a->expr);
}

static void plan_old_rules(struct writer *w, struct resolver *r, struct select *over,
                           const struct index *index)
{
    struct old_rules *rules = sdb__plan_alloc(w->planner, 1, sizeof *rules);

    if (!rules || r->p->status != SDB_OK) return;
    *rules = (struct old_rules){w->old_rules, index,
                                sdb__lookup_entry(r->schema, w->table, index)->semantics_needed,
                                NULL, NULL};
    w->old_rules = rules;
    r->p->status = list_operations(w, r, rules);
    for (const struct changed_operation *o = rules->operations; o; o = o->next)
        compile_operands(w, r, over, index, o->operands);
    compile_operands(w, r, over, index, rules->modifiers);
}

void sdb__results_plan_keeping(struct writer *w, struct resolver *r, struct select *over)
{
    if (!w->table->keyspace || w->table->is_view || w->eval.run->sql->is_migrating) return;
    const int version = version_to_wait_for(r->schema, w->table);

    if (!version || !is_held_back(w, version)) return;
    w->awaited_version = (uint8_t)version;
    if (w->table->is_stale) plan_old_rules(w, r, over, NULL);
    for (const struct index *i = w->table->indexes; i; i = i->next)
        if (i->state == INDEX_STALE) plan_old_rules(w, r, over, i);
}

bool sdb__results_still_wait(const struct writer *w)
{
    return is_held_back(w, w->awaited_version);
}

/* An operand that fails counts as NULL: the whole expression either skips it or fails as well. */
static sdb_status compute_operands(struct writer *w, struct compared_operand *first)
{
    for (struct compared_operand *a = first; a; a = a->next) {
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

static sdb_status refuse_row(const struct writer *w, const struct old_rules *rules)
{
    const struct index *index = rules->index;
    sdb_status status =
        sdb__txn_need_feature(writer_txn(w), sdb__schema_semantics_features(rules->version));

    if (status == SDB_OK) status = FAIL(SDB_INVALID, "that release has just left; try again");
    return sdb__status_add(status, "sdb %s may compute another result for this row in %s \"%s\"",
                           rules->version == SEMANTICS_COMPARISONS ? "0.3.0" : "0.4.0",
                           index ? "index" : "a generated column of table",
                           index ? index->name : w->table->name);
}

sdb_status sdb__results_check_row(struct writer *w, const struct index *index)
{
    assert(w->keeps_old_results);
    for (const struct old_rules *rules = w->old_rules; rules; rules = rules->next) {
        if (rules->index != index) continue;
        for (const struct changed_operation *o = rules->operations; o; o = o->next) {
            TRY(compute_operands(w, o->operands));
            if (!rules_agree(&w->eval.texts, o)) return refuse_row(w, rules);
        }
        TRY(compute_operands(w, rules->modifiers));
        for (const struct compared_operand *a = rules->modifiers; a; a = a->next)
            if (sdb__modifier_is_new(&a->value)) return refuse_row(w, rules);
    }
    return SDB_OK;
}
