/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_buffer.c: appending chunks, and concatenating them into columns.
 *
 * A chunk's column has words, or else codes. Codes number the entries that the buffer has collected
 * for that column, and each chunk holds the entries that it added.
 */
#include "engine/batch/row_buffer.h"

#include <stdlib.h>

#include "engine/base/status.h"
#include "engine/batch/kernels.h"
#include "engine/batch/vector_table.h"

/* A slab adds an eighth to its list, within these sizes. Large ones get huge pages. */
enum { SLAB_BYTES_MIN = 16 << 10, SLAB_BYTES_MAX = 16 << 20, SLAB_HUGE_BYTES = 4 << 20 };
enum { MAPPED_ENTRIES_MAX = 1 << 20 }; /* the values of a larger dictionary are copied by row */

struct slab {
    struct slab *before;
    uint64_t unused;
};

struct chunk_column {
    struct vector vector; /* `codes` is NULL if each row has an entry of its own */
    const struct value *entries;
    uint32_t first_entry, entry_count;
    bool is_null;         /* words that are all NULL, and so fit a column of any form */
};

struct row_chunk {
    struct row_chunk *next;
    uint64_t first;
    const int64_t *numbers; /* may be NULL */
    unsigned count, buffer;
    struct chunk_column columns[];
};

struct column_entries {
    uint32_t count;
    size_t row_bytes;
    uint64_t dictionary_id;
    uint32_t *map; /* by code of that dictionary: its entry plus 1, or 0 */
    size_t map_capacity;
};

static void *slab_alloc(struct slab_list *list, size_t size)
{
    size = (size + 7) & ~(size_t)7;
    if (size > list->left || !list->last) {
        size_t bytes = list->bytes / 64 * 8; /* pieces are cut from the end, and must be aligned */
        struct slab *slab;

        if (bytes >= SLAB_HUGE_BYTES / 4 && bytes < SLAB_HUGE_BYTES) bytes = SLAB_HUGE_BYTES;
        if (bytes > SLAB_BYTES_MAX) bytes = SLAB_BYTES_MAX;
        if (bytes < SLAB_BYTES_MIN) bytes = SLAB_BYTES_MIN;
        if (bytes < size) bytes = size;
        slab = sdb__mem_alloc(list->allocator, sizeof *slab + bytes);
        if (!slab) return NULL;
        slab->before = list->last;
        list->last = slab;
        list->left = bytes;
        list->bytes += bytes;
    }
    list->left -= size;
    return (uint8_t *)(list->last + 1) + list->left;
}

static void free_slabs(const sdb_allocator *a, struct slab *slab)
{
    for (struct slab *before; slab; slab = before) {
        before = slab->before;
        sdb__mem_free(a, slab);
    }
}

void sdb__row_buffer_init(struct row_buffer *buffer, const sdb_allocator *a, unsigned width)
{
    *buffer = (struct row_buffer){.width = width, .arrays.allocator = a, .texts.allocator = a};
}

void sdb__row_buffer_done(struct row_buffer *buffer)
{
    const sdb_allocator *a = buffer->arrays.allocator;

    for (unsigned i = 0; buffer->columns && i < buffer->width; i++)
        sdb__mem_free(a, buffer->columns[i].map);
    sdb__mem_free(a, buffer->columns);
    free_slabs(a, buffer->arrays.last);
    free_slabs(a, buffer->texts.last);
    sdb__row_buffer_init(buffer, a, buffer->width);
}

/* ---- appending ---------------------------------------------------------------------------- */

static const int64_t *copy_words(struct row_buffer *b, const void *from, struct selection s)
{
    int64_t *to = slab_alloc(&b->arrays, s.count * sizeof *to);

    if (to && selection_is_dense(s)) return memcpy(to, from, s.count * sizeof *to);
    for (unsigned i = 0; to && i < s.count; i++)
        memcpy(&to[i], (const uint8_t *)from + s.rows[i] * sizeof *to, sizeof *to);
    return to;
}

static sdb_status copy_mask(struct row_buffer *b, const uint8_t *from, struct selection s,
                            const uint8_t **out)
{
    uint8_t *to = slab_alloc(&b->arrays, s.count);

    if (!to) return SDB_NOMEM;
    for (unsigned i = 0; i < s.count; i++) to[i] = from[s.rows[i]];
    *out = to;
    return SDB_OK;
}

static sdb_status append_words(struct row_buffer *b, const struct vector *v, struct selection s,
                               struct chunk_column *out)
{
    unsigned nulls = 0;

    for (unsigned i = 0; v->nulls && i < s.count; i++) nulls += v->nulls[s.rows[i]];
    *out = (struct chunk_column){
        {.type = v->type, .scale = v->scale, .ints = copy_words(b, v->ints, s)},
        .is_null = nulls == s.count};
    if (!out->vector.ints) return SDB_NOMEM;
    if (nulls) TRY(copy_mask(b, v->nulls, s, &out->vector.nulls));
    return v->type == VECTOR_NUMERIC && v->is_int ? copy_mask(b, v->is_int, s, &out->vector.is_int)
                                                  : SDB_OK;
}

/* Gives the chunk the values at `s` as new entries, with copies of their text. */
static sdb_status add_entries(struct row_buffer *b, struct column_entries *known,
                              const struct vector *v, struct selection s, struct chunk_column *out)
{
    struct value *entries = slab_alloc(&b->arrays, s.count * sizeof *entries);
    size_t size = 0;
    uint8_t *text;

    if (!entries) return SDB_NOMEM;
    TRY(sdb__vector_to_values(v, s, NULL, entries));
    for (unsigned i = 0; i < s.count; i++)
        size += value_is_bytes(&entries[i]) ? entries[i].size : 0;
    text = slab_alloc(&b->texts, size);
    if (!text) return SDB_NOMEM;
    for (struct value *entry = entries; entry < entries + s.count; entry++) {
        if (!value_is_bytes(entry)) continue;
        if (entry->size) memcpy(text, entry->data, entry->size);
        if (entry->size > known->row_bytes) known->row_bytes = entry->size;
        entry->data = text;
        text += entry->size;
    }
    out->entries = entries;
    out->entry_count = s.count;
    known->count += s.count;
    b->entries += s.count;
    return SDB_OK;
}

static sdb_status append_codes(struct row_buffer *b, struct column_entries *known,
                               const struct vector *v, struct selection s, struct chunk_column *out)
{
    const uint32_t null_code = v->dictionary->count;
    uint32_t *codes = slab_alloc(&b->arrays, s.count * sizeof *codes);
    uint16_t misses[VECTOR_ROWS];
    unsigned count = 0;

    if (!codes) return SDB_NOMEM;
    if (known->dictionary_id != v->dictionary->id) {
        TRY(sdb__mem_reserve(b->arrays.allocator, (void *)&known->map, &known->map_capacity,
                             (size_t)null_code + 1, sizeof *known->map));
        memset(known->map, 0, ((size_t)null_code + 1) * sizeof *known->map);
        known->dictionary_id = v->dictionary->id;
    }
    for (unsigned i = 0; i < s.count; i++) {
        const uint16_t row = s.rows[i];
        uint32_t *entry = &known->map[v->nulls && v->nulls[row] ? null_code : v->codes[row]];

        if (!*entry) {
            misses[count++] = row;
            *entry = known->count + count;
        }
        codes[i] = *entry - 1;
    }
    out->vector.codes = codes;
    return count ? add_entries(b, known, v, (struct selection){misses, count}, out) : SDB_OK;
}

sdb_status sdb__row_buffer_append(struct row_buffer *b, const struct vector *vectors,
                                  struct selection s, uint64_t first, const int64_t *numbers)
{
    struct row_chunk *chunk =
        slab_alloc(&b->arrays, sizeof *chunk + b->width * sizeof *chunk->columns);

    assert(s.count > 0);
    if (!b->columns)
        b->columns = sdb__mem_zalloc(b->arrays.allocator, b->width + 1, sizeof *b->columns);
    if (!chunk || !b->columns) return SDB_NOMEM;
    *chunk = (struct row_chunk){.next = b->chunks, .first = first, .count = s.count};
    if (numbers && !(chunk->numbers = copy_words(b, numbers, s))) return SDB_NOMEM;
    for (unsigned i = 0; i < b->width; i++) {
        const struct vector *v = &vectors[i];
        struct chunk_column *column = &chunk->columns[i];

        *column = (struct chunk_column){{.type = VECTOR_DICTIONARY},
                                        .first_entry = b->columns[i].count};
        if (vector_has_words(v))
            TRY(append_words(b, v, s, column));
        else if (v->type == VECTOR_DICTIONARY && v->dictionary->count <= MAPPED_ENTRIES_MAX)
            TRY(append_codes(b, &b->columns[i], v, s, column));
        else
            TRY(add_entries(b, &b->columns[i], v, s, column));
    }
    b->chunks = chunk;
    b->chunk_count++;
    b->rows += s.count;
    return SDB_OK;
}

/* ---- tables ------------------------------------------------------------------------------- */

struct table_making {
    struct row_table *table;
    struct row_buffer *const *buffers;
    unsigned buffer_count;
    struct row_chunk **chunks; /* in order */
    size_t chunk_count;
    struct slab_list *texts;   /* by column: for coded text that becomes entries */
};

static bool is_number_type(uint8_t type) { return type >= VECTOR_INT && type <= VECTOR_NUMERIC; }

static bool has_exact_reals(const struct vector *v, unsigned count)
{
    for (unsigned i = 0; v->type == VECTOR_INT && i < count; i++)
        if (!(v->nulls && v->nulls[i]) && !vector_is_whole((double)v->ints[i])) return false;
    return true;
}

/* The form of a column, with `nulls` and `is_int` set to anything if it needs those masks. */
static struct vector find_common_form(const struct table_making *m, unsigned column)
{
    struct vector form = {.type = VECTOR_INT};
    bool has_form = false, is_widened = false;

    for (size_t i = 0; i < m->chunk_count; i++) {
        const struct chunk_column *c = &m->chunks[i]->columns[column];

        if (c->vector.nulls) form.nulls = c->vector.nulls;
        if (c->vector.is_int) form.is_int = c->vector.is_int;
        if (c->is_null || (has_form && vector_same_form(&form, &c->vector))) continue;
        if (has_form && !(is_number_type(form.type) && is_number_type(c->vector.type)))
            return (struct vector){.type = VECTOR_DICTIONARY};
        is_widened = has_form;
        form.type = has_form ? VECTOR_NUMERIC : c->vector.type;
        form.scale = c->vector.scale;
        has_form = true;
    }
    for (size_t i = 0; is_widened && i < m->chunk_count; i++)
        if (!has_exact_reals(&m->chunks[i]->columns[column].vector, m->chunks[i]->count))
            return (struct vector){.type = VECTOR_DICTIONARY};
    if (is_widened) form.is_int = (const uint8_t *)m;
    if (form.type != VECTOR_NUMERIC) form.is_int = NULL;
    return form;
}

static void widen_to_numeric(const struct vector *v, unsigned count, double *reals, uint8_t *is_int)
{
    if (v->is_int)
        memcpy(is_int, v->is_int, count);
    else if (v->type == VECTOR_NUMERIC)
        sdb__mark_whole(v->reals, (struct selection){sdb__vector_all, count}, is_int);
    else
        memset(is_int, v->type == VECTOR_INT, count);
    for (unsigned i = 0; v->type == VECTOR_INT && i < count; i++) reals[i] = (double)v->ints[i];
}

static sdb_status join_words(const struct table_making *m, unsigned column, struct vector form)
{
    const sdb_allocator *a = m->table->allocator;
    const size_t rows = m->table->rows;
    double *words = sdb__mem_alloc(a, (rows + 1) * sizeof *words);
    uint8_t *nulls = form.nulls ? sdb__mem_zalloc(a, rows, 1) : NULL;
    uint8_t *is_int = form.is_int ? sdb__mem_alloc(a, rows) : NULL;
    size_t at = 0;

    m->table->columns[column].vector = (struct vector){
        .type = form.type, .scale = form.scale, .reals = words, .nulls = nulls, .is_int = is_int};
    if (!words || (form.nulls && !nulls) || (form.is_int && !is_int)) return SDB_NOMEM;
    for (size_t i = 0; i < m->chunk_count; at += m->chunks[i++]->count) {
        const struct vector *v = &m->chunks[i]->columns[column].vector;
        const unsigned count = m->chunks[i]->count;

        memcpy(words + at, v->ints, count * sizeof *words);
        if (nulls && v->nulls) memcpy(nulls + at, v->nulls, count);
        if (is_int) widen_to_numeric(v, count, words + at, is_int + at);
    }
    return SDB_OK;
}

static sdb_status words_to_entries(struct slab_list *texts, const struct vector *v, unsigned count,
                                   struct value *entries)
{
    uint8_t *text = slab_alloc(texts, vector_is_coded_text(v) ? count * VECTOR_TEXT_MAX : 0);

    if (!text) return SDB_NOMEM;
    for (unsigned i = 0; i < count; i++) {
        entries[i] = sdb__vector_get(v, i, text);
        if (entries[i].type == VALUE_TEXT) text += entries[i].size;
    }
    return SDB_OK;
}

/* The first entry of a buffer in the column's dictionary. Chunks of words come after all those. */
static uint32_t first_entry_of(const struct table_making *m, unsigned column, unsigned buffer)
{
    uint32_t first = 0;

    for (unsigned i = 0; i < buffer; i++)
        if (m->buffers[i]->columns) first += m->buffers[i]->columns[column].count;
    return first;
}

static sdb_status join_codes(const struct table_making *m, unsigned column)
{
    const sdb_allocator *a = m->table->allocator;
    struct row_column *out = &m->table->columns[column];
    uint32_t next = first_entry_of(m, column, m->buffer_count), total = next;
    uint32_t *codes = sdb__mem_alloc(a, ((size_t)m->table->rows + 1) * sizeof *codes);
    struct value *entries;

    for (size_t i = 0; i < m->chunk_count; i++)
        if (vector_has_words(&m->chunks[i]->columns[column].vector)) total += m->chunks[i]->count;
    entries = sdb__mem_alloc(a, ((size_t)total + 1) * sizeof *entries);
    out->dictionary = (struct vector_dictionary){entries, total, sdb__vector_dictionary_id()};
    out->vector =
        (struct vector){.type = VECTOR_DICTIONARY, .codes = codes, .dictionary = &out->dictionary};
    if (!codes || !entries) return SDB_NOMEM;
    for (size_t i = 0; i < m->chunk_count; codes += m->chunks[i++]->count) {
        const struct row_chunk *chunk = m->chunks[i];
        const struct chunk_column *c = &chunk->columns[column];
        const uint32_t base = first_entry_of(m, column, chunk->buffer);
        const size_t row_bytes = m->buffers[chunk->buffer]->columns[column].row_bytes;
        const bool has_words = vector_has_words(&c->vector);
        const uint32_t first = has_words ? next : base + c->first_entry;

        if (has_words) {
            TRY(words_to_entries(&m->texts[column], &c->vector, chunk->count, entries + next));
            next += chunk->count;
        }
        if (c->entry_count) memcpy(entries + first, c->entries, c->entry_count * sizeof *entries);
        if (row_bytes > out->row_bytes) out->row_bytes = row_bytes;
        if (has_words || !c->vector.codes)
            for (unsigned k = 0; k < chunk->count; k++) codes[k] = first + k;
        else
            for (unsigned k = 0; k < chunk->count; k++) codes[k] = base + c->vector.codes[k];
    }
    for (uint32_t i = 0; i < total && !out->has_numbers; i++)
        out->has_numbers = value_is_number(&entries[i]);
    return SDB_OK;
}

static sdb_status join_numbers(const struct table_making *m, struct row_column *out)
{
    int64_t *to = sdb__mem_alloc(m->table->allocator, ((size_t)m->table->rows + 1) * sizeof *to);

    if (!to) return SDB_NOMEM;
    out->vector = (struct vector){.type = VECTOR_INT, .ints = to};
    for (size_t i = 0; i < m->chunk_count; i++) {
        const struct row_chunk *chunk = m->chunks[i];

        for (unsigned k = 0; k < chunk->count; k++)
            *to++ = chunk->numbers ? chunk->numbers[k] : (int64_t)(chunk->first + k);
    }
    return SDB_OK;
}

static sdb_status join_column(void *context, size_t index, unsigned seat)
{
    const struct table_making *m = context;
    const unsigned column = (unsigned)index;
    struct vector form;

    (void)seat;
    m->texts[column].allocator = m->table->allocator;
    if (column == m->buffers[0]->width) return join_numbers(m, &m->table->columns[column]);
    form = find_common_form(m, column);
    return form.type == VECTOR_DICTIONARY ? join_codes(m, column) : join_words(m, column, form);
}

static int compare_chunks(const void *a, const void *b)
{
    const uint64_t x = (*(struct row_chunk *const *)a)->first;
    const uint64_t y = (*(struct row_chunk *const *)b)->first;

    return (x > y) - (x < y);
}

static sdb_status list_chunks(struct table_making *m)
{
    uint64_t rows = 0;
    size_t count = 1;

    for (unsigned i = 0; i < m->buffer_count; i++) {
        rows += m->buffers[i]->rows;
        count += m->buffers[i]->chunk_count;
    }
    if (rows > ROW_TABLE_ROWS_MAX)
        return FAIL(SDB_LIMIT, "a sort has more than %u rows in memory", ROW_TABLE_ROWS_MAX);
    m->table->rows = (uint32_t)rows;
    m->chunks = sdb__mem_alloc(m->table->allocator, count * sizeof(struct row_chunk *));
    if (!m->chunks) return SDB_NOMEM;
    for (unsigned i = 0; i < m->buffer_count; i++)
        for (struct row_chunk *chunk = m->buffers[i]->chunks; chunk; chunk = chunk->next) {
            chunk->buffer = i;
            m->chunks[m->chunk_count++] = chunk;
        }
    qsort((void *)m->chunks, m->chunk_count, sizeof(struct row_chunk *), compare_chunks);
    return SDB_OK;
}

static void adopt_texts(struct row_table *table, struct slab_list *list)
{
    for (struct slab *slab = list->last, *before; slab; slab = before) {
        before = slab->before;
        slab->before = table->texts;
        table->texts = slab;
    }
    list->last = NULL;
}

sdb_status sdb__row_table_make(struct row_buffer *const *buffers, unsigned count, bool is_numbered,
                               sdb_workers *threads, struct row_table *out)
{
    const sdb_allocator *a = buffers[0]->arrays.allocator;
    struct table_making m = {.table = out, .buffers = buffers, .buffer_count = count};
    sdb_fan fan = SDB_FAN_INIT;
    sdb_status status;

    *out = (struct row_table){.allocator = a, .width = buffers[0]->width + is_numbered};
    out->columns = sdb__mem_zalloc(a, out->width + 1, sizeof *out->columns);
    m.texts = sdb__mem_zalloc(a, out->width + 1, sizeof *m.texts);
    status = out->columns && m.texts ? list_chunks(&m) : SDB_NOMEM;
    fan.count = out->width;
    fan.part = join_column;
    fan.context = &m;
    if (status == SDB_OK) status = sdb_fan_run(threads, &fan);
    for (unsigned i = 0; m.texts && i < out->width; i++) adopt_texts(out, &m.texts[i]);
    for (unsigned i = 0; i < count; i++) {
        adopt_texts(out, &buffers[i]->texts);
        sdb__row_buffer_done(buffers[i]);
    }
    sdb__mem_free(a, m.texts);
    sdb__mem_free(a, (void *)m.chunks);
    return status;
}

void sdb__row_table_done(struct row_table *table)
{
    if (!table->allocator) return;
    for (unsigned i = 0; table->columns && i < table->width; i++) {
        const struct row_column *c = &table->columns[i];
        const void *const arrays[] = {c->vector.ints, c->vector.nulls, c->vector.is_int,
                                      c->dictionary.entries};

        for (size_t k = 0; k < sizeof arrays / sizeof *arrays; k++)
            sdb__mem_free(table->allocator, (void *)arrays[k]);
    }
    sdb__mem_free(table->allocator, table->columns);
    free_slabs(table->allocator, table->texts);
    *table = (struct row_table){0};
}

void sdb__row_table_gather(const struct row_column *column, const uint32_t *rows,
                           struct selection s, struct vector_buffer *buffer, struct vector *out)
{
    if (!column->has_numbers) {
        sdb__vector_gather(&column->vector, rows, s, buffer, out);
        if (out->type == VECTOR_DICTIONARY) sdb__vector_prefetch_entries(out, s);
        return;
    }
    for (unsigned i = 0; i < s.count; i++)
        buffer->values[s.rows[i]] =
            column->dictionary.entries[column->vector.codes[rows[s.rows[i]]]];
    sdb__vector_from_values(buffer->values, s, buffer, out);
}
