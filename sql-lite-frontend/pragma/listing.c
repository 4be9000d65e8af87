/* SPDX-License-Identifier: Apache-2.0 */
/* listing.c: collects the rows of a listing, and returns them through an operator. */
#include "sql-lite-frontend/pragma/listing.h"

#include <string.h>

struct listing_op {
    struct op op;
    const struct listed_row *first, *next;
};

static sdb_status listing_open(struct op *op)
{
    struct listing_op *l = (struct listing_op *)op;

    l->next = l->first;
    return SDB_OK;
}

static sdb_status listing_next(struct op *op, unsigned want)
{
    struct listing_op *l = (struct listing_op *)op;

    if (!l->next) return SDB_END;
    for (op->count = 0; op->count < want && l->next; op->count++, l->next = l->next->next)
        for (unsigned i = 0; i < op->width; i++)
            op->bindings[i].values[op->count] = l->next->values[i];
    return SDB_OK;
}

static struct op *plan_listing(struct planner *planner, const struct row_generator *generator)
{
    static const struct op_kind kind = {.name = "values", listing_open, listing_next,
                                        sdb__op_nothing};
    const struct listing *list = (const struct listing *)generator;
    struct listing_op *l = sdb__op_new(planner, &kind, sizeof *l, generator->width, true);

    if (!l) return NULL;
    l->first = list->first;
    l->op.rows = list->count ? (double)list->count : 1;
    return &l->op;
}

struct listing sdb__listing_begin(struct parse *p, const char *const *names, unsigned width)
{
    return (struct listing){.generator = {plan_listing, width}, .p = p, .names = names};
}

void sdb__listing_add(struct listing *list, const struct value *values)
{
    const size_t bytes = list->generator.width * sizeof *values;
    struct listed_row *row = sdb__parse_array(list->p, 1, sizeof *row + bytes);

    if (!row) return;
    memcpy(row->values, values, bytes);
    *(list->last ? &list->last->next : &list->first) = row;
    list->last = row;
    list->count++;
}

/* A value of the type that all of a column's values have, apart from NULLs; or else NULL. */
static struct value sample_column(const struct listing *list, unsigned column)
{
    struct value sample = value_null();

    for (const struct listed_row *row = list->first; row; row = row->next) {
        const struct value *v = &row->values[column];

        if (sample.type == VALUE_NULL) sample = *v;
        else if (v->type != VALUE_NULL && v->type != sample.type) return value_null();
    }
    return sample;
}

struct select *sdb__listing_select(const struct listing *list)
{
    struct listing *kept = sdb__parse_array(list->p, 1, sizeof *kept);
    struct value *sample = sdb__parse_array(list->p, list->generator.width, sizeof *sample);

    if (!kept || !sample) return NULL;
    *kept = *list;
    for (unsigned i = 0; i < list->generator.width; i++) sample[i] = sample_column(list, i);
    return select_of_generator(list->p, list->names, sample, &kept->generator);
}
