/* SPDX-License-Identifier: Apache-2.0 */
/*
 * batch_vectors.c: turns the values of a batch into typed vectors.
 *
 * A number takes half the space of a value, so each column is rewritten in place from its start.
 */
#include <math.h>

#include "engine/formats/tabular/read_ahead.h"

/* Can doubles stand for these numbers, with the whole ones as integers? */
static bool are_small(const struct value *values, unsigned count)
{
    for (const struct value *v = values; v < values + count; v++)
        if (v->type != VALUE_NULL &&
            !(fabs(v->type == VALUE_INT ? (double)v->i : v->r) < VECTOR_EXACT_LIMIT))
            return false;
    return true;
}

static bool has_blob_value(const struct value *values, unsigned count)
{
    for (const struct value *v = values; v < values + count; v++)
        if (v->type == VALUE_BLOB) return true;
    return false;
}

static enum vector_type type_of(const struct reader_column *c, const struct value *values,
                                unsigned count)
{
    switch (c->format.type) {
    case SDB_READER_INTEGER:
    case SDB_READER_BOOLEAN: return VECTOR_INT;
    case SDB_READER_DATE: return VECTOR_DATE;
    case SDB_READER_BLOB: return VECTOR_MIXED;
    case SDB_READER_REAL:
        if (!c->format.keeps_integers) return VECTOR_REAL;
        return are_small(values, count) ? VECTOR_NUMERIC : VECTOR_MIXED;
    default: return VECTOR_TEXT;
    }
}

static void pack(enum vector_type type, struct value *values, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        struct value v;

        memcpy(&v, &values[i], sizeof v);
        if (type == VECTOR_NUMERIC && v.type == VALUE_INT) v.r = (double)v.i;
        if (type == VECTOR_DATE && v.type == VALUE_TEXT)
            (void)sdb__vector_date_parse(v.data, v.size, &v.i);
        memcpy((char *)values + i * sizeof v.i, &v.i, sizeof v.i);
    }
}

void sdb__batch_to_vectors(const sdb_reader *reader, unsigned width, struct row_batch *batch)
{
    for (unsigned i = 0; i < width; i++) {
        struct value *values = batch->values + (size_t)i * batch->capacity;
        uint8_t *nulls = batch->nulls + (size_t)i * batch->capacity, has_nulls = 0;
        enum vector_type type;

        if (reader->needed && !reader->needed[i]) continue;
        type = reader->target.count && has_blob_value(values, batch->count)
                   ? VECTOR_MIXED
                   : type_of(&reader->columns[reader->shown[i]], values, batch->count);
        for (unsigned row = 0; row < batch->count; row++)
            has_nulls |= nulls[row] = values[row].type == VALUE_NULL;
        batch->vectors[i] = (struct vector){.type = (uint8_t)type, .values = values,
                                            .nulls = has_nulls ? nulls : NULL};
        if (type != VECTOR_MIXED && type != VECTOR_TEXT) pack(type, values, batch->count);
    }
}
