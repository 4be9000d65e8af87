/* SPDX-License-Identifier: Apache-2.0 */
/* vector_table.c: appending batches, concatenating them into columns, and gathering rows. */
#include "engine/batch/vector_table.h"

#include "engine/base/status.h"
#include "engine/batch/kernels.h"
#include "engine/batch/value_interner.h"

struct table_batch {
    struct table_batch *next;
    uint64_t morsel;
    unsigned count;
    struct vector vectors[];
};

/* ---- appending ---------------------------------------------------------------------------- */

static sdb_status compact_bytes(struct arena *arena, const uint8_t *from, struct selection s,
                                const uint8_t **out)
{
    uint8_t *to = from ? sdb__arena_alloc(arena, s.count) : NULL;

    if (from && !to) return SDB_NOMEM;
    for (unsigned i = 0; to && i < s.count; i++) to[i] = from[s.rows[i]];
    *out = to;
    return SDB_OK;
}

static sdb_status compact_words(struct arena *arena, const struct vector *from, struct selection s,
                                struct vector *out)
{
    int64_t *to = sdb__arena_alloc(arena, s.count * sizeof *to);

    if (!to) return SDB_NOMEM;
    for (unsigned i = 0; i < s.count; i++) memcpy(&to[i], &from->ints[s.rows[i]], sizeof *to);
    *out = (struct vector){.type = from->type, .scale = from->scale, .ints = to};
    TRY(compact_bytes(arena, from->nulls, s, &out->nulls));
    if (from->type != VECTOR_NUMERIC) return SDB_OK;
    return compact_bytes(arena, from->is_int, s, &out->is_int);
}

static sdb_status compact_values(struct table_builder *builder, const struct vector *from,
                                 struct selection s, struct vector *out)
{
    struct value *to = sdb__arena_alloc(&builder->batches, s.count * sizeof *to);
    uint8_t *text;
    size_t size = 0;

    if (!to) return SDB_NOMEM;
    TRY(sdb__vector_to_values(from, s, &builder->texts, to));
    *out = (struct vector){.type = VECTOR_MIXED, .values = to};
    for (unsigned i = 0; i < s.count; i++) size += value_is_bytes(&to[i]) ? to[i].size : 0;
    text = sdb__arena_alloc(&builder->texts, size + 1);
    if (!text) return SDB_NOMEM;
    for (struct value *v = to; v < to + s.count; v++) {
        if (!value_is_bytes(v)) continue;
        if (v->size) memcpy(text, v->data, v->size);
        v->data = text;
        text += v->size;
    }
    return SDB_OK;
}

sdb_status sdb__vector_table_append(struct table_builder *builder, uint64_t morsel,
                                    const struct vector *vectors, unsigned width,
                                    struct selection s)
{
    struct table_batch *batch =
        sdb__arena_alloc(&builder->batches, sizeof *batch + width * sizeof *vectors);

    if (!batch) return SDB_NOMEM;
    *batch = (struct table_batch){.morsel = morsel, .count = s.count};
    for (unsigned i = 0; i < width; i++)
        TRY(vector_has_words(&vectors[i])
                ? compact_words(&builder->batches, &vectors[i], s, &batch->vectors[i])
                : compact_values(builder, &vectors[i], s, &batch->vectors[i]));
    *(builder->last ? &builder->last->next : &builder->first) = batch;
    builder->last = batch;
    return SDB_OK;
}

sdb_status sdb__vector_table_unload(struct table_builder *builder, table_batch_fn take,
                                    void *context)
{
    for (const struct table_batch *batch = builder->first; batch; batch = batch->next)
        TRY(take(context, batch->morsel, batch->vectors,
                 (struct selection){sdb__vector_all, batch->count}));
    sdb__arena_done(&builder->batches);
    sdb__arena_done(&builder->texts);
    builder->first = builder->last = NULL;
    return SDB_OK;
}

/* ---- finishing ---------------------------------------------------------------------------- */

static struct table_batch *merge_by_morsel(struct table_batch *a, struct table_batch *b)
{
    struct table_batch *first = NULL, **link = &first;

    while (a && b) {
        struct table_batch **earlier = a->morsel <= b->morsel ? &a : &b;

        *link = *earlier;
        link = &(*earlier)->next;
        *earlier = *link;
    }
    *link = a ? a : b;
    return first;
}

/* One column of a list of batches, and where it is copied to. */
struct concatenation {
    const struct table_batch *first;
    unsigned column;
    size_t rows;
    struct arena *texts;
    bool has_nulls, has_is_int;
};

static sdb_status concatenate_words(const struct concatenation *c, struct vector *out)
{
    const sdb_allocator *a = c->texts->allocator;
    int64_t *words = sdb__mem_alloc(a, (c->rows + 1) * sizeof *words);
    uint8_t *nulls = c->has_nulls ? sdb__mem_zalloc(a, c->rows + 1, 1) : NULL;
    uint8_t *is_int = c->has_is_int ? sdb__mem_zalloc(a, c->rows + 1, 1) : NULL;
    size_t at = 0;

    if (!words || (c->has_nulls && !nulls) || (c->has_is_int && !is_int)) return SDB_NOMEM;
    for (const struct table_batch *batch = c->first; batch; batch = batch->next) {
        const struct vector *v = &batch->vectors[c->column];

        memcpy(words + at, v->ints, batch->count * sizeof *words);
        if (nulls && v->nulls) memcpy(nulls + at, v->nulls, batch->count);
        if (is_int && v->is_int)
            memcpy(is_int + at, v->is_int, batch->count);
        else if (is_int)
            sdb__mark_whole(v->reals, (struct selection){sdb__vector_all, batch->count},
                            is_int + at);
        at += batch->count;
    }
    words[at] = 0;
    if (nulls) nulls[at] = 1;
    out->ints = words;
    out->nulls = nulls;
    out->is_int = is_int;
    return SDB_OK;
}

/*
 * Leaves each value once in the dictionary, unless many are distinct. Expressions and groupings
 * over the column then work on few codes.
 */
static sdb_status remove_repeated_entries(const sdb_allocator *a, struct table_column *column)
{
    enum { TRIAL_ENTRIES = 1024, ENTRIES_MAX = 8192 };
    const uint32_t rows = column->dictionary.count;
    struct value_interner interner = {.texts.allocator = a};
    uint32_t *codes = sdb__mem_alloc(a, rows * sizeof *codes), row = 0;

    if (!codes) return SDB_NOMEM;
    for (; row < rows && interner.count < TRIAL_ENTRIES + row / 4 && interner.count < ENTRIES_MAX;
         row++)
        TRY(sdb__value_intern(&interner, &column->dictionary.entries[row], &codes[row]));
    sdb__mem_free(a, interner.slots);
    if (row < rows) {
        sdb__mem_free(a, codes);
        sdb__mem_free(a, interner.entries);
        sdb__arena_done(&interner.texts);
        return SDB_OK;
    }
    column->dictionary.entries = interner.entries;
    column->dictionary.count = interner.count;
    column->codes = codes;
    return SDB_OK;
}

static sdb_status concatenate_values(const struct concatenation *c, struct table_column *out)
{
    struct value *values = sdb__mem_alloc(c->texts->allocator, (c->rows + 1) * sizeof *values);
    size_t at = 0;

    if (!values) return SDB_NOMEM;
    for (const struct table_batch *batch = c->first; batch; batch = batch->next) {
        TRY(sdb__vector_to_values(&batch->vectors[c->column],
                                  (struct selection){sdb__vector_all, batch->count}, c->texts,
                                  values + at));
        at += batch->count;
    }
    values[at] = value_null();
    out->vector.values = values;
    for (size_t i = 0; i < at && !out->dictionary.id; i++)
        if (value_is_bytes(&values[i]))
            out->dictionary = (struct vector_dictionary){values, (uint32_t)at + 1,
                                                         sdb__vector_dictionary_id()};
    return out->dictionary.id ? remove_repeated_entries(c->texts->allocator, out) : SDB_OK;
}

static sdb_status concatenate(struct concatenation c, struct table_column *out)
{
    out->vector.type = c.first ? c.first->vectors[c.column].type : VECTOR_INT;
    out->vector.scale = c.first ? c.first->vectors[c.column].scale : 0;
    for (const struct table_batch *batch = c.first; batch; batch = batch->next) {
        const struct vector *v = &batch->vectors[c.column];

        if (!vector_same_form(v, &out->vector)) out->vector = (struct vector){.type = VECTOR_MIXED};
        c.has_nulls |= v->nulls != NULL;
        c.has_is_int |= v->is_int != NULL;
    }
    return vector_has_words(&out->vector) ? concatenate_words(&c, &out->vector)
                                          : concatenate_values(&c, out);
}

sdb_status sdb__vector_table_finish(struct table_builder *builders, unsigned count, unsigned width,
                                    bool has_null_row, struct vector_table *out)
{
    struct concatenation c = {.texts = &builders->texts, .has_nulls = has_null_row};
    struct table_batch *first = NULL;

    for (unsigned i = 0; i < count; i++) first = merge_by_morsel(first, builders[i].first);
    for (c.first = first; first; first = first->next) c.rows += first->count;
    if (c.rows > VECTOR_TABLE_ROWS_MAX)
        return FAIL(SDB_LIMIT, "a join input has more than %u rows", VECTOR_TABLE_ROWS_MAX);
    out->rows = (uint32_t)c.rows;
    out->columns = sdb__mem_zalloc(c.texts->allocator, width, sizeof *out->columns);
    if (!out->columns) return SDB_NOMEM;
    for (; c.column < width; c.column++) TRY(concatenate(c, &out->columns[c.column]));
    for (unsigned i = 0; i < count; i++) {
        sdb__arena_done(&builders[i].batches);
        builders[i].first = builders[i].last = NULL;
    }
    return SDB_OK;
}

/* ---- gathering ---------------------------------------------------------------------------- */

static const uint8_t *gather_bytes(const uint8_t *from, const uint32_t *rows, struct selection s,
                                   uint8_t *to)
{
    if (!from) return NULL;
    for (unsigned i = 0; i < s.count; i++) to[s.rows[i]] = from[rows[s.rows[i]]];
    return to;
}

void sdb__vector_gather(const struct vector *from, const uint32_t *rows, struct selection s,
                        struct vector_buffer *buffer, struct vector *out)
{
    *out = *from;
    out->ints = buffer->ints;
    if (vector_has_words(from)) {
        const int64_t *words = from->ints;

        for (unsigned i = 0; i < s.count; i++)
            memcpy(&buffer->ints[s.rows[i]], &words[rows[s.rows[i]]], sizeof *words);
    } else if (from->type == VECTOR_DICTIONARY) {
        for (unsigned i = 0; i < s.count; i++)
            buffer->codes[s.rows[i]] = from->codes[rows[s.rows[i]]];
    } else {
        for (unsigned i = 0; i < s.count; i++)
            buffer->values[s.rows[i]] = from->values[rows[s.rows[i]]];
    }
    if (from->type != VECTOR_MIXED) out->nulls = gather_bytes(from->nulls, rows, s, buffer->nulls);
    if (from->type == VECTOR_NUMERIC)
        out->is_int = gather_bytes(from->is_int, rows, s, buffer->is_int);
}

void sdb__vector_prefetch_entries(const struct vector *v, struct selection s)
{
    enum { CACHED_ENTRIES = 16384 };
    const struct value *entries = v->dictionary->entries;

    if (v->dictionary->count <= CACHED_ENTRIES) return;
    __asm__ volatile(""); /* otherwise gcc finds no effect in this function, and drops its calls */
    for (unsigned i = 0; i < s.count; i++) __builtin_prefetch(entries[v->codes[s.rows[i]]].data);
}

void sdb__vector_table_gather(const struct table_column *column, const uint32_t *rows,
                              struct selection s, struct vector_buffer *buffer, struct vector *out)
{
    if (column->dictionary.id) {
        for (unsigned i = 0; column->codes && i < s.count; i++)
            buffer->codes[s.rows[i]] = column->codes[rows[s.rows[i]]];
        *out = (struct vector){.type = VECTOR_DICTIONARY, .dictionary = &column->dictionary,
                               .codes = column->codes ? buffer->codes : rows};
        sdb__vector_prefetch_entries(out, s);
        return;
    }
    sdb__vector_gather(&column->vector, rows, s, buffer, out);
    if (out->type == VECTOR_MIXED) sdb__vector_from_values(buffer->values, s, buffer, out);
}
