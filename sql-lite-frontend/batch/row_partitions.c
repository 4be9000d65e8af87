/* SPDX-License-Identifier: Apache-2.0 */
/*
 * row_partitions.c: staging, writing, spilling and reading blocks.
 *
 * A column of a block is a header and then arrays, each padded to 8 bytes:
 *     words and dictionary codes: the differences from `base`; then the validity mask, if any
 *     tagged values:              their sizes; their tags; their bytes
 * Codes refer to a copy of their dictionary, which stays in memory and has the entries in use.
 */
#include "sql-lite-frontend/batch/row_partitions.h"

#include "engine/base/bytes.h"
#include "engine/base/inline.h"
#include "engine/base/status.h"
#include "engine/batch/group_cell.h"

enum {
    STAGED_ROWS_MIN = 2 * VECTOR_ROWS,
    STAGED_ROWS_MAX = 32 * VECTOR_ROWS,
    STAGED_VALUE_BYTES = 13,
    STAGED_TEXT_MAX = 2 << 20,
    SLAB_MAX = 8 << 20,
    ENTRIES_PER_ROW = 16, /* a dictionary with more, for each row of a batch, is not copied */
    COPY_SLACK = 16,      /* a short value is copied as this many bytes */
    TAG_JSON = 8, /* added to a type */
    TAG_WHOLE = 16 /* a data model's own subtype: the bytes begin with the whole struct value */
};

struct column_header {
    uint8_t type, scale;
    uint8_t width; /* of a word, in bytes */
    bool has_nulls;
    uint64_t base; /* of tagged values: the size of their bytes */
    const struct vector_dictionary *dictionary;
};

struct staged_column {
    struct column_header form; /* VECTOR_MIXED stands for all tagged values */
    int64_t *words;            /* of tagged values: offsets into the staged bytes */
    uint32_t *sizes;
    uint8_t *tags;             /* of words: the validity mask */
    struct value *entries;     /* of form.dictionary; `spare` is 1 in those that are set */
    uint64_t source_id;        /* of the dictionary that it is a copy of */
    uint64_t copied_rank;      /* plus 1: when that was copied */
    bool avoids_dictionaries;  /* they change too often */
};

struct row_segment {
    struct row_segment *next;
    uint64_t id;
};

struct partition {
    struct row_segment *segments, **segments_end;
    struct row_block *blocks, **blocks_end;
};

struct slab {
    struct slab *next;
    size_t used, capacity;
    uint8_t data[];
};

struct row_partitions {
    struct arena arena; /* segments and dictionaries */
    struct spill_file *file;
    uint64_t max_bytes, slab_bytes, rank;
    struct slab *slabs;
    unsigned width, count, capacity;
    uint32_t *hashes;
    uint16_t *order;
    struct buffer bytes, spilled;
    struct partition partitions[PARTITION_COUNT];
    struct staged_column columns[];
};

static inline size_t padded(size_t size) { return (size + 7) & ~(size_t)7; }

struct row_partitions *sdb__row_partitions_new(const sdb_allocator *a, unsigned width,
                                               uint64_t max_bytes, struct spill_file *file)
{
    struct row_partitions *p = sdb__mem_zalloc(a, 1, sizeof *p + width * sizeof *p->columns);
    const uint64_t rows = max_bytes / 8 / (width + 1) / STAGED_VALUE_BYTES;

    if (!p) return NULL;
    p->arena.allocator = a;
    p->file = file;
    p->max_bytes = max_bytes;
    p->width = width;
    p->capacity = rows < STAGED_ROWS_MIN   ? STAGED_ROWS_MIN
                  : rows > STAGED_ROWS_MAX ? STAGED_ROWS_MAX
                                           : (unsigned)rows / 8 * 8;
    p->hashes = sdb__mem_alloc(a, p->capacity * sizeof *p->hashes);
    p->order = sdb__mem_alloc(a, p->capacity * sizeof *p->order);
    for (struct staged_column *c = p->columns; c < p->columns + width; c++) {
        c->words = sdb__mem_alloc(a, (size_t)p->capacity * STAGED_VALUE_BYTES);
        if (!c->words) return NULL;
        c->sizes = (void *)(c->words + p->capacity);
        c->tags = (void *)(c->sizes + p->capacity);
    }
    for (struct partition *part = p->partitions; part < p->partitions + PARTITION_COUNT; part++)
        *part = (struct partition){NULL, &part->segments, NULL, &part->blocks};
    return p->hashes && p->order ? p : NULL;
}

/* ---- spilling ----------------------------------------------------------------------------- */

static sdb_status write_segment(struct row_partitions *p, struct partition *part)
{
    struct row_segment *segment = sdb__arena_alloc(&p->arena, sizeof *segment);

    if (!segment) return SDB_NOMEM;
    segment->next = NULL;
    TRY(sdb__spill_file_write(p->file, p->spilled.data, p->spilled.size, &segment->id));
    p->spilled.size = 0;
    *part->segments_end = segment;
    part->segments_end = &segment->next;
    return SDB_OK;
}

static sdb_status spill_blocks(struct row_partitions *p)
{
    const uint64_t segment_bytes = p->max_bytes / 32 < SLAB_MAX ? p->max_bytes / 32 : SLAB_MAX;

    for (struct partition *part = p->partitions; part < p->partitions + PARTITION_COUNT; part++) {
        for (const struct row_block *block = part->blocks; block; block = block->next) {
            TRY(sdb__buffer_append(p->arena.allocator, &p->spilled, block, block->size));
            if (!block->next || p->spilled.size > segment_bytes) TRY(write_segment(p, part));
        }
        part->blocks = NULL;
        part->blocks_end = &part->blocks;
    }
    for (struct slab *slab = p->slabs; slab; slab = slab->next) slab->used = 0;
    return SDB_OK;
}

static struct slab *slab_with_room(const struct row_partitions *p, size_t size)
{
    struct slab *slab = p->slabs;

    while (slab && slab->capacity - slab->used < size) slab = slab->next;
    return slab;
}

static sdb_status find_slab(struct row_partitions *p, size_t size, struct slab **out)
{
    const uint64_t limit = p->max_bytes / 8 * 5;
    size_t capacity = limit / 2 < SLAB_MAX ? (size_t)limit / 2 : SLAB_MAX;

    if (capacity < size) capacity = size;
    *out = slab_with_room(p, size);
    if (!*out && p->file && p->slab_bytes + capacity > limit) {
        TRY(spill_blocks(p));
        *out = slab_with_room(p, size);
        /* All are too small, and empty. */
        for (struct slab *next; !*out && p->slabs; p->slabs = next) {
            next = p->slabs->next;
            p->slab_bytes -= p->slabs->capacity;
            sdb__mem_free(p->arena.allocator, p->slabs);
        }
    }
    if (*out) return SDB_OK;
    if (!p->slabs && p->count < VECTOR_ROWS * 8) capacity = size; /* this may be all */
    *out = sdb__mem_alloc(p->arena.allocator, sizeof **out + capacity);
    if (!*out) return SDB_NOMEM;
    **out = (struct slab){p->slabs, 0, capacity};
    p->slabs = *out;
    p->slab_bytes += capacity;
    return SDB_OK;
}

/* ---- writing blocks ----------------------------------------------------------------------- */

static void choose_width(struct staged_column *c, unsigned count)
{
    int64_t low = INT64_MAX, high = INT64_MIN;
    uint64_t span;

    c->form.width = sizeof(int64_t);
    c->form.base = 0;
    if (c->form.type == VECTOR_MIXED || c->form.type == VECTOR_REAL) return;
    for (unsigned i = 0; i < count; i++) {
        low = c->words[i] < low ? c->words[i] : low;
        high = c->words[i] > high ? c->words[i] : high;
    }
    span = (uint64_t)high - (uint64_t)low;
    c->form.width = span <= UINT8_MAX ? 1 : span <= UINT16_MAX ? 2 : span <= UINT32_MAX ? 4 : 8;
    if (c->form.width < sizeof(int64_t)) c->form.base = (uint64_t)low;
}

static uint8_t *write_tags(const struct staged_column *c, struct selection s, uint8_t *to)
{
    const uint8_t *tags = c->tags;

    for (unsigned i = 0; i < s.count; i++) to[i] = tags[s.rows[i]];
    return to + padded(s.count);
}

#define NARROW_WORDS(type)                                                                         \
    for (unsigned i = 0; i < s.count; i++)                                                         \
        ((type *)(void *)to)[i] = (type)((uint64_t)words[s.rows[i]] - base)

static uint8_t *write_words(const struct staged_column *c, struct selection s, uint8_t *to)
{
    const int64_t *words = c->words;
    const uint64_t base = c->form.base;

    switch (c->form.width) {
    case 1: NARROW_WORDS(uint8_t); break;
    case 2: NARROW_WORDS(uint16_t); break;
    case 4: NARROW_WORDS(uint32_t); break;
    default: NARROW_WORDS(uint64_t);
    }
    to += padded((size_t)s.count * c->form.width);
    return c->form.has_nulls ? write_tags(c, s, to) : to;
}

static uint8_t *write_tagged(const struct staged_column *c, const uint8_t *staged,
                             struct selection s, struct column_header *header)
{
    uint32_t *sizes = (void *)(header + 1);
    uint8_t *bytes = write_tags(c, s, (uint8_t *)sizes + padded(s.count * sizeof *sizes));
    size_t at = 0;

    for (unsigned i = 0; i < s.count; i++) {
        const uint32_t size = c->sizes[s.rows[i]];
        const uint8_t *from = staged + c->words[s.rows[i]];

        if (size <= COPY_SLACK)
            memcpy(bytes + at, from, COPY_SLACK);
        else
            memcpy(bytes + at, from, size);
        sizes[i] = size;
        at += size;
    }
    header->base = at;
    return bytes + padded(at);
}

static void write_block(struct row_partitions *p, struct partition *part, struct selection s,
                        struct slab *slab)
{
    struct row_block *block = (void *)(slab->data + slab->used);
    uint8_t *to = (uint8_t *)block->hashes + padded(s.count * sizeof *block->hashes);

    for (unsigned i = 0; i < s.count; i++) block->hashes[i] = p->hashes[s.rows[i]];
    for (const struct staged_column *c = p->columns; c < p->columns + p->width; c++) {
        struct column_header *header = (void *)to;

        *header = c->form;
        to = c->form.type == VECTOR_MIXED ? write_tagged(c, p->bytes.data, s, header)
                                          : write_words(c, s, to + sizeof *header);
    }
    *block = (struct row_block){NULL, (uint64_t)(to - (uint8_t *)block), p->rank, s.count};
    slab->used += block->size;
    assert(slab->used + COPY_SLACK <= slab->capacity);
    *part->blocks_end = block;
    part->blocks_end = &block->next;
}

static sdb_status flush_staged(struct row_partitions *p)
{
    enum { PADDING = 3 * 8, SHIFT = 32 - PARTITION_BITS };
    const size_t blocks = PARTITION_COUNT + p->count / VECTOR_ROWS;
    size_t size = p->bytes.size + COPY_SLACK + p->count * sizeof(uint32_t) +
                  blocks * (sizeof(struct row_block) + PADDING);
    unsigned ends[PARTITION_COUNT + 1] = {0};
    struct slab *slab;

    if (!p->count) return SDB_OK;
    for (struct staged_column *c = p->columns; c < p->columns + p->width; c++) {
        choose_width(c, p->count);
        size += (size_t)p->count * (c->form.width + 1u) + blocks * (sizeof c->form + PADDING);
    }
    TRY(find_slab(p, size, &slab));
    for (unsigned i = 0; i < p->count; i++) ends[(p->hashes[i] >> SHIFT) + 1]++;
    for (unsigned i = 0; i < PARTITION_COUNT; i++) ends[i + 1] += ends[i];
    for (unsigned i = 0; i < p->count; i++) p->order[ends[p->hashes[i] >> SHIFT]++] = (uint16_t)i;
    for (unsigned part = 0, at = 0; part < PARTITION_COUNT; part++)
        for (unsigned count; at < ends[part]; at += count) {
            count = ends[part] - at < VECTOR_ROWS ? ends[part] - at : VECTOR_ROWS;
            write_block(p, &p->partitions[part], (struct selection){p->order + at, count}, slab);
        }
    p->count = 0;
    p->bytes.size = 0;
    return SDB_OK;
}

sdb_status sdb__row_partitions_finish(struct row_partitions *p)
{
    const sdb_allocator *a = p->arena.allocator;

    TRY(flush_staged(p));
    sdb__buffer_done(a, &p->bytes);
    sdb__buffer_done(a, &p->spilled);
    for (struct staged_column *c = p->columns; c < p->columns + p->width; c++) {
        sdb__mem_free(a, c->words);
        c->words = NULL;
    }
    return SDB_OK;
}

/* ---- staging ------------------------------------------------------------------------------ */

static bool fits_form(const struct staged_column *c, const struct vector *v)
{
    const bool is_tagged = vector_is_tagged(v) || v->type == VECTOR_NUMERIC;

    if (c->form.type == VECTOR_MIXED) return is_tagged;
    return c->form.type == v->type && c->form.scale == v->scale &&
           (v->type != VECTOR_DICTIONARY || v->dictionary->id == c->source_id);
}

static sdb_status copy_dictionary(struct row_partitions *p, struct staged_column *c,
                                  const struct vector_dictionary *source)
{
    struct vector_dictionary *copy = sdb__arena_alloc(&p->arena, sizeof *copy);

    c->entries = sdb__arena_alloc(&p->arena, source->count * sizeof *c->entries + 1);
    if (!copy || !c->entries) return SDB_NOMEM;
    memset(c->entries, 0, source->count * sizeof *c->entries);
    *copy = (struct vector_dictionary){c->entries, source->count, sdb__vector_dictionary_id()};
    c->form.dictionary = copy;
    c->source_id = source->id;
    c->avoids_dictionaries = c->copied_rank == p->rank + 1;
    c->copied_rank = p->rank + 1;
    return SDB_OK;
}

static sdb_status choose_form(struct row_partitions *p, struct staged_column *c,
                              const struct vector *v, unsigned count)
{
    const bool has_words = vector_has_words(v) && v->type != VECTOR_NUMERIC;

    c->form.type = has_words ? v->type : VECTOR_MIXED;
    c->form.scale = v->scale;
    c->form.has_nulls = false;
    if (v->type != VECTOR_DICTIONARY || c->avoids_dictionaries ||
        v->dictionary->count > count * ENTRIES_PER_ROW || p->arena.used_bytes > p->max_bytes / 8)
        return SDB_OK;
    c->form.type = VECTOR_DICTIONARY;
    return c->source_id == v->dictionary->id ? SDB_OK : copy_dictionary(p, c, v->dictionary);
}

/* A pointer and a user's subtype do not outlast an operator that stores rows, as in SQLite. */
static inline uint8_t tag_of(const struct value *v)
{
    if (v->subtype > SUBTYPE_USER) return TAG_WHOLE;
    return (uint8_t)(v->type + (v->subtype == SUBTYPE_JSON ? TAG_JSON : 0));
}

static sdb_status stage_tagged(struct row_partitions *p, struct staged_column *c,
                               const struct vector *v, struct selection s)
{
    uint8_t text[VECTOR_TEXT_MAX];

    sdb__dictionary_prefetch(v, s);
    for (unsigned i = 0, at = p->count; i < s.count; i++, at++) {
        const struct value value = vector_is_tagged(v) ? *vector_tagged_at(v, s.rows[i])
                                                       : sdb__vector_get(v, s.rows[i], text);
        const bool is_bytes = value_is_bytes(&value);
        const uint32_t size = is_bytes ? value.size : value.type == VALUE_NULL ? 0 : sizeof value.i;

        c->words[at] = (int64_t)p->bytes.size;
        c->tags[at] = tag_of(&value);
        if (SELDOM(c->tags[at] == TAG_WHOLE))
            TRY(sdb__buffer_append(p->arena.allocator, &p->bytes, &value, sizeof value));
        TRY(sdb__buffer_reserve(p->arena.allocator, &p->bytes, p->bytes.size + size + COPY_SLACK));
        if (size)
            memcpy(p->bytes.data + p->bytes.size, is_bytes ? value.data : (void *)&value, size);
        p->bytes.size += size;
        c->sizes[at] = (uint32_t)(p->bytes.size - (size_t)c->words[at]);
    }
    return SDB_OK;
}

static sdb_status stage_codes(struct row_partitions *p, struct staged_column *c,
                              const struct vector *v, struct selection s)
{
    for (unsigned i = 0; i < s.count; i++) {
        const uint32_t code = v->codes[s.rows[i]];

        if (v->nulls && v->nulls[s.rows[i]]) continue;
        c->words[p->count + i] = code;
        if (c->entries[code].spare) continue;
        c->entries[code] = v->dictionary->entries[code];
        c->entries[code].spare = 1;
        TRY(sdb__value_keep(&p->arena, &c->entries[code]));
    }
    return SDB_OK;
}

static sdb_status stage_words(struct row_partitions *p, struct staged_column *c,
                              const struct vector *v, struct selection s)
{
    int64_t *words = c->words + p->count;
    const int64_t *ints = v->ints;

    if (v->type == VECTOR_DICTIONARY)
        TRY(stage_codes(p, c, v, s));
    else if (selection_is_dense(s))
        memcpy(words, ints, s.count * sizeof *words);
    else
        for (unsigned i = 0; i < s.count; i++) memcpy(&words[i], &ints[s.rows[i]], sizeof *words);
    if (v->nulls && !c->form.has_nulls) memset(c->tags, 0, p->count);
    c->form.has_nulls |= v->nulls != NULL;
    for (unsigned i = 0; c->form.has_nulls && i < s.count; i++) {
        c->tags[p->count + i] = v->nulls && v->nulls[s.rows[i]];
        if (c->tags[p->count + i]) words[i] = 0;
    }
    return SDB_OK;
}

sdb_status sdb__row_partitions_add(struct row_partitions *p, const struct vector *vectors,
                                   struct selection s, const uint32_t *hashes, uint64_t rank)
{
    bool fits = rank == p->rank && p->count + s.count <= p->capacity &&
                p->bytes.size < STAGED_TEXT_MAX && p->bytes.size < p->max_bytes / 16;

    assert(rank >= p->rank);
    for (unsigned i = 0; fits && i < p->width; i++) fits = fits_form(&p->columns[i], &vectors[i]);
    if (!fits) TRY(flush_staged(p));
    p->rank = rank;
    for (unsigned i = 0; i < p->width; i++) {
        struct staged_column *c = &p->columns[i];

        if (!p->count) TRY(choose_form(p, c, &vectors[i], s.count));
        TRY(c->form.type == VECTOR_MIXED ? stage_tagged(p, c, &vectors[i], s)
                                         : stage_words(p, c, &vectors[i], s));
    }
    for (unsigned i = 0; i < s.count; i++) p->hashes[p->count + i] = hashes[s.rows[i]];
    p->count += s.count;
    return SDB_OK;
}

/* ---- reading ------------------------------------------------------------------------------ */

sdb_status sdb__partition_next(struct partition_cursor *cursor)
{
    const struct row_partitions *p = cursor->rows;

    if (cursor->offset == cursor->segment.size && cursor->next_segment) {
        TRY(sdb__spill_file_read(p->file, cursor->next_segment->id, p->arena.allocator,
                                 &cursor->segment));
        cursor->next_segment = cursor->next_segment->next;
        cursor->offset = 0;
    }
    if (cursor->offset < cursor->segment.size) {
        cursor->block = (const void *)(cursor->segment.data + cursor->offset);
        cursor->offset += cursor->block->size;
    } else {
        cursor->block = cursor->resident;
        if (cursor->resident) cursor->resident = cursor->resident->next;
    }
    return SDB_OK;
}

sdb_status sdb__partition_first(struct partition_cursor *cursor, const struct row_partitions *p,
                                unsigned partition)
{
    cursor->rows = p;
    cursor->next_segment = p->partitions[partition].segments;
    cursor->resident = p->partitions[partition].blocks;
    cursor->offset = cursor->segment.size = 0;
    return sdb__partition_next(cursor);
}

#define WIDEN_WORDS(type, to, element)                                                             \
    for (unsigned i = 0; i < count; i++)                                                           \
        (to)[i] = (element)(((const type *)(const void *)from)[i] + base)

static const uint8_t *read_words(const struct column_header *header, unsigned count,
                                 struct vector_buffer *buffer, struct vector *out)
{
    const uint8_t *from = (const uint8_t *)(header + 1);
    const uint64_t base = header->base;

    *out = (struct vector){.type = header->type, .scale = header->scale, .ints = buffer->ints};
    if (header->type == VECTOR_DICTIONARY) {
        assert(header->width <= 2);
        out->dictionary = header->dictionary;
        if (header->width == 1)
            WIDEN_WORDS(uint8_t, buffer->codes, uint32_t);
        else
            WIDEN_WORDS(uint16_t, buffer->codes, uint32_t);
    } else {
        switch (header->width) {
        case 1: WIDEN_WORDS(uint8_t, buffer->ints, int64_t); break;
        case 2: WIDEN_WORDS(uint16_t, buffer->ints, int64_t); break;
        case 4: WIDEN_WORDS(uint32_t, buffer->ints, int64_t); break;
        default: out->ints = (const void *)from;
        }
    }
    from += padded((size_t)count * header->width);
    if (!header->has_nulls) return from;
    out->nulls = from;
    return from + padded(count);
}

static const uint8_t *read_tagged(const struct column_header *header, unsigned count,
                                  struct vector_buffer *buffer, struct vector *out)
{
    const uint32_t *sizes = (const void *)(header + 1);
    const uint8_t *tags = (const uint8_t *)sizes + padded(count * sizeof *sizes);
    const uint8_t *bytes = tags + padded(count), *at = bytes;
    bool has_numbers = false;

    for (unsigned i = 0; i < count; at += sizes[i++]) {
        struct value *value = &buffer->values[i];

        if (SELDOM(tags[i] == TAG_WHOLE)) {
            memcpy(value, at, sizeof *value);
            if (value_is_bytes(value)) value->data = at + sizeof *value;
            continue;
        }
        *value = (struct value){.data = at, .size = sizes[i], .type = tags[i] % TAG_JSON,
                                .subtype = tags[i] & TAG_JSON ? SUBTYPE_JSON : 0};
        if (value_is_bytes(value)) continue;
        value->i = sizes[i] ? (int64_t)get_u64(at) : 0;
        value->size = 0;
        has_numbers |= sizes[i] != 0;
    }
    *out = (struct vector){.type = VECTOR_MIXED, .values = buffer->values};
    if (has_numbers)
        sdb__vector_from_values(buffer->values, (struct selection){sdb__vector_all, count}, buffer,
                                out);
    return bytes + padded(header->base);
}

void sdb__partition_read(const struct partition_cursor *cursor, struct vector_buffer *buffers,
                         struct vector *out)
{
    const struct row_block *block = cursor->block;
    const unsigned count = (unsigned)block->count;
    const uint8_t *at = (const uint8_t *)block->hashes + padded(count * sizeof *block->hashes);

    for (unsigned i = 0; i < cursor->rows->width; i++) {
        const struct column_header *header = (const void *)at;

        at = header->type == VECTOR_MIXED ? read_tagged(header, count, &buffers[i], &out[i])
                                          : read_words(header, count, &buffers[i], &out[i]);
    }
    assert(at == (const uint8_t *)block + block->size);
}
