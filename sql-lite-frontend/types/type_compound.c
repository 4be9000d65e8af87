/* SPDX-License-Identifier: Apache-2.0 */
/* type_compound.c: the column types of VALUES, compound selects and recursive CTEs (typing.h). */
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

    fact->strict = type;
    if (!strict_is_own(type) && !strict_is_own(old)) return;
    if (old.type != type.type || old.precision != type.precision || old.places != type.places)
        fact->type = NULL;
    if (!type.type) return;
    fact->affinity = fact->own_affinity = (uint8_t)sdb__strict_affinity(type);
    if (sdb__strict_collation(type) == ORDERED_BYTES) return;
    fact->collation = fact->own_collation = (uint8_t)sdb__strict_collation(type);
    fact->has_collation = true;
}

void sdb__column_set_type(struct select *last, unsigned column, struct strict type)
{
    for (struct select *s = last; s; s = s->before) set_fact_type(&s->columns[column], type);
}

static struct strict unify_column(const struct typing *t, const struct column_walk *walk,
                                  bool compares)
{
    const struct strict type = sdb__type_unify(t, walk->slots, walk->count, compares);
    struct plain_type all = {0};

    if (type.type || type.flags || t->p->status != SDB_OK) return type;
    for (size_t i = 0; i < walk->count; i++) sdb__plain_type_add(&all, *walk->slots[i]);
    return all.type;
}

void sdb__type_values(const struct typing *t, struct select *values)
{
    struct column_walk walk;

    if (!values->values->next || !begin_column_walk(t->p, values, values->before, &walk)) return;
    for (unsigned i = 0; i < values->column_count && t->p->status == SDB_OK; i++) {
        walk_to_next_column(&walk);
        set_fact_type(&values->columns[i], unify_column(t, &walk, false));
    }
}

/* The recursive arms were resolved with the type of the first arm, so they must return that. */
static void conform_to_first_arm(struct parse *p, const struct column_walk *walk,
                                 struct strict type)
{
    const bool is_binding = strict_is_temporal(type) || type.type == STRICT_DECIMAL;

    for (size_t i = 0; i < walk->count; i++) {
        struct expr **at = walk->slots[i];

        if (is_binding && !(type.flags & TYPE_UNCERTAIN))
            sdb__expr_coerce(p, at, type);
        else if (!is_binding && (*at)->strict.type == STRICT_DECIMAL)
            *at = sdb__expr_plain_cast(p, *at, AFFINITY_NUMERIC);
    }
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
    }
    for (struct item *i = last->order.first; i && t->p->status == SDB_OK; i = i->next)
        if (i->expr->kind == EXPR_COLUMN)
            i->expr->collation = last->columns[i->expr->column].collation;
}
