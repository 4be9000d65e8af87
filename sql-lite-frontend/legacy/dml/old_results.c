/* SPDX-License-Identifier: Apache-2.0 */
/* old_results.c: keeps the stored results of release 0.3.0 (legacy/resolve/stale_results.h). */
#include <assert.h>
#include <string.h>

#include "sql-lite-frontend/legacy/dml/migrate_write.h"
#include "sql-lite-frontend/dml/writer.h"
#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/pager/superblock.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/legacy/schema/comparisons.h"
#include "sql-lite-frontend/schema/schema_entry.h"
#include "sql-lite-frontend/legacy/schema/semantics.h"
#include "sql-lite-frontend/types/typed_value.h"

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
