/* SPDX-License-Identifier: Apache-2.0 */
/* type_compound.c: the column types of VALUES, compound selects and recursive CTEs (typing.h). */
#include "engine/base/status.h"
#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/types/decimal_math.h"
#include "sql-lite-frontend/types/param_literal.h"
#include "sql-lite-frontend/types/type_vector.h"
#include "sql-lite-frontend/types/typed_value.h"
#include "sql-lite-frontend/types/typing.h"

/* A cursor in each list of results, which moves from column to column. */
struct column_walk {
    struct item **items;
    struct expr ***slots; /* of the current column; those of the first arm come last */
    size_t count;
};

static bool begin_column_walk(struct parse *p, struct select *last, const struct select *end,
                              struct column_walk *out)
{
    size_t count = 0;

    for (const struct select *s = last; s != end; s = s->before) {
        count += !s->values;
        for (const struct rows *row = s->values; row; row = row->next) count++;
    }
    out->count = 0;
    out->items = (struct item **)sdb__parse_array(p, count, sizeof(struct item *));
    out->slots = (struct expr ***)sdb__parse_array(p, count, sizeof *out->slots);
    if (!out->items || !out->slots) return false;
    for (struct select *s = last; s != end; s = s->before) {
        if (!s->values) out->items[out->count++] = s->result.first;
        for (struct rows *row = s->values; row; row = row->next)
            out->items[out->count++] = row->items.first;
    }
    return true;
}

static void walk_to_next_column(struct column_walk *walk)
{
    for (size_t i = 0; i < walk->count; i++) {
        walk->slots[i] = &walk->items[i]->expr;
        walk->items[i] = walk->items[i]->next;
    }
}

struct expr ***sdb__column_slots(struct parse *p, struct select *last, unsigned column,
                                 size_t *out_count)
{
    struct column_walk walk;

    *out_count = 0;
    if (!begin_column_walk(p, last, NULL, &walk)) return NULL;
    for (unsigned i = 0; i <= column; i++) walk_to_next_column(&walk);
    *out_count = walk.count;
    return walk.slots;
}

static void set_fact_type(struct fact *fact, struct strict type)
{
    const struct strict old = fact->strict;
    const enum ordered_text collation =
        type.flags & TIME_PADDED ? time_collation(fact->collation) : sdb__strict_collation(type);

    fact->strict = type;
    if (!strict_is_own(type) && !strict_is_own(old)) return;
    if (old.type != type.type || old.precision != type.precision || old.places != type.places ||
        old.nested != type.nested)
        fact->type = NULL;
    if (!type.type) return;
    fact->affinity = fact->own_affinity = (uint8_t)sdb__strict_affinity(type);
    if (collation == ORDERED_BYTES) return;
    fact->collation = fact->own_collation = (uint8_t)collation;
    fact->has_collation = true;
}

void sdb__column_set_type(struct select *last, unsigned column, struct strict type)
{
    for (struct select *s = last; s; s = s->before) set_fact_type(&s->columns[column], type);
    for (struct item *i = last->order.first; i && last->before; i = i->next)
        if (i->expr->kind == EXPR_COLUMN && i->expr->column == (int)column)
            i->expr->collation = last->columns[column].collation;
}

static struct strict unify_column(const struct typing *t, const struct column_walk *walk,
                                  bool compares)
{
    struct plain_type all = {0};

    sdb__param_literal_column(t->p, walk->slots, walk->count);
    const struct strict type = sdb__type_unify(t, walk->slots, walk->count, compares);

    for (size_t i = 0; i < walk->count && t->p->status == SDB_OK; i++)
        if ((*walk->slots[i])->strict.flags & TYPE_DOMAINS)
            return (struct strict){.flags = (*walk->slots[i])->strict.flags & TYPE_DOMAINS};
    if (type.type || type.flags || t->p->status != SDB_OK) return type;
    for (size_t i = 0; i < walk->count; i++) sdb__plain_type_add(&all, *walk->slots[i]);
    return all.type;
}

/* Whether a common type would change the other values, such as '007' beside a decimal. */
static bool has_converting_slot(const struct column_walk *walk)
{
    for (size_t i = 0; i < walk->count; i++) {
        const struct strict type = (*walk->slots[i])->strict;

        if (strict_is_nested(type) || type.type == STRICT_DECIMAL) return true;
    }
    return false;
}

void sdb__type_values(const struct typing *t, struct select *values)
{
    struct column_walk walk;

    if (!values->values->next || !begin_column_walk(t->p, values, values->before, &walk)) return;
    for (unsigned i = 0; i < values->column_count && t->p->status == SDB_OK; i++) {
        walk_to_next_column(&walk);
        if (values->is_stored && has_converting_slot(&walk)) /* each is cast to the target's type */
            set_fact_type(&values->columns[i], strict_of(STRICT_NONE));
        else
            set_fact_type(&values->columns[i], unify_column(t, &walk, false));
    }
}

static sdb_status require_midnight(const struct call *call, const struct value *const *args,
                                   unsigned count, struct value *out)
{
    (void)count;
    *out = *args[0];
    if (sdb__strict_take(strict_of(STRICT_DATE), call->arena, out) == SDB_OK) return SDB_OK;
    return FAIL(SDB_INVALID, "a recursive query that starts with a DATE has reached a time of "
                "day; cast its first value to TIMESTAMP");
}

/* A cast would drop a step of less than a day, and the recursion would never end. */
static struct expr *as_whole_day(struct parse *p, struct expr *x)
{
    static const struct function f = {.name = "whole_day", 1, 1, PURE, require_midnight};

    return sdb__expr_internal_call(p, &f, x, strict_of(STRICT_DATE));
}

/* Whether it is text from SQLite's functions or operators, which `type` may not hold. */
static bool is_wider_text(const struct expr *x, struct strict type)
{
    if (type.type != STRICT_DATE && type.type != STRICT_TIMESTAMP) return false;
    if (x->strict.hint) return x->strict.hint > type.type;
    return sdb__expr_strong_type(x).type == STRICT_TEXT;
}

void sdb__type_recursive_start(struct with *with)
{
    const struct select *first = with->select;
    const struct item *item;

    while (first->before) first = first->before;
    item = first->values ? first->values->items.first : first->result.first;
    for (struct fact *fact = with->facts; item; item = item->next, fact++) {
        if (!fact->strict.precision || item->expr->is_written_cast) continue;
        set_fact_type(fact, (struct strict){.type = STRICT_DECIMAL, .flags = DECIMAL_COMPUTED});
    }
}

/* Repeated multiplication would soon exceed DECIMAL_MOST digits. */
static sdb_status limit_places(const struct call *call, const struct value *const *args,
                               unsigned count, struct value *out)
{
    struct decimal d;
    unsigned zeros;

    (void)count;
    *out = *args[0];
    if (out->type == VALUE_NULL) return SDB_OK;
    TRY(sdb__decimal_from_value(call->arena, out, &d));
    zeros = d.count && d.count < d.places ? d.places - d.count : 0;
    if (d.places > zeros + STRICT_PRECISION_PORTABLE) /* fewer places always fit */
        (void)sdb__decimal_rescale(&d, (int)zeros + STRICT_PRECISION_PORTABLE, DECIMAL_HALF_UP);
    return sdb__decimal_to_value(call->arena, &d, out);
}

static struct expr *with_limited_places(struct parse *p, struct expr *x, struct strict type)
{
    static const struct function f = {.name = "limit_places", 1, 1, PURE, limit_places};

    x = sdb__expr_internal_call(p, &f, x, type);
    sdb__expr_set_type(p, x, type);
    return x;
}

/* The recursive arms were resolved with the type of the first arm, so they must return that. */
static void conform_to_first_arm(struct parse *p, const struct column_walk *walk,
                                 struct strict type)
{
    const bool is_binding = strict_is_temporal(type) || type.type == STRICT_DECIMAL || type.nested;

    for (size_t i = 0; i < walk->count; i++) {
        struct expr **at = walk->slots[i];

        if (is_wider_text(*at, type)) continue;
        if (type.type == STRICT_DATE && (*at)->strict.type == STRICT_TIMESTAMP)
            *at = as_whole_day(p, *at);
        else if (type.type == STRICT_DECIMAL && !type.precision &&
                 (*at)->strict.flags == DECIMAL_COMPUTED)
            *at = with_limited_places(p, *at, type);
        else if (is_binding && !(type.flags & TYPE_UNCERTAIN))
            sdb__expr_coerce(p, at, type);
        else if (!is_binding && (*at)->strict.type == STRICT_DECIMAL)
            *at = sdb__expr_plain_cast(p, *at, AFFINITY_NUMERIC);
    }
}

/* A declared type has a dimension, which CREATE TABLE AS would require of the other arms too. */
static void drop_unshared_dimension(struct select *last, unsigned column)
{
    const char *declared = last->columns[column].type;
    bool is_shared = declared != NULL;

    for (const struct select *s = last->before; s && is_shared; s = s->before)
        is_shared = s->columns[column].type &&
                    sdb__name_compare(s->columns[column].type, declared) == 0;
    for (struct select *s = last; s && !is_shared; s = s->before) s->columns[column].type = NULL;
}

void sdb__type_compound(const struct typing *t, struct select *last)
{
    const struct select *first = last;
    struct column_walk walk;
    bool compares = false;

    for (; first->before; first = first->before) compares |= first->compound != COMPOUND_UNION_ALL;
    if (!begin_column_walk(t->p, last, NULL, &walk)) return;
    for (unsigned i = 0; i < last->column_count && t->p->status == SDB_OK; i++) {
        walk_to_next_column(&walk);
        if (last->of && last->of->recursive)
            conform_to_first_arm(t->p, &walk, first->columns[i].strict);
        sdb__column_set_type(last, i, unify_column(t, &walk, compares));
        if (strict_is_vector(strict_unless_weak(last->columns[i].strict)))
            drop_unshared_dimension(last, i);
    }
}
