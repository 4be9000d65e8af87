/* SPDX-License-Identifier: Apache-2.0 */
/*
 * matview_walk.c: ordered range scans of a store, whose keys ascend with NULL first.
 *
 * A *level* is a key part that the caller wants sorted. Levels up to the last one that descends or
 * has NULL last are *stepped*: a seek finds each of their values in turn, as in a skip scan. The
 * entries under the current values are a *block*, which is read forwards.
 *
 * A view's key has only the first MATVIEW_PLAIN_BYTES of a long value. The entries that share those
 * are a *run*, which is sorted by its records. A run that exceeds a quarter of the statement's
 * memory is read once for each chunk of about that size.
 */
#include "sql-lite-frontend/dml/matview/matview_walk.h"

#include <stdlib.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/value/record.h"

static sdb_status set_bytes(const sdb_allocator *allocator, struct buffer *to, sdb_slice from)
{
    to->size = 0;
    return sdb__buffer_append(allocator, to, from.data, from.size);
}

static int compare_buffers(const struct buffer *a, const struct buffer *b)
{
    return compare_bytes(a->data, a->size, b->data, b->size);
}

/* Turns a prefix into the first key after all that have it. */
static void pass_prefix(struct buffer *key)
{
    assert(key->size && key->data[0] != UINT8_MAX);
    while (key->data[key->size - 1] == UINT8_MAX) key->size--;
    key->data[key->size - 1]++;
}

/* ---- ranges ------------------------------------------------------------------------------- */

static sdb_status cover_prefix(struct matview_range *r)
{
    TRY(set_bytes(r->allocator, &r->lower, matview_slice(&r->prefix)));
    TRY(set_bytes(r->allocator, &r->upper, matview_slice(&r->prefix)));
    pass_prefix(&r->upper);
    return SDB_OK;
}

sdb_status sdb__matview_range_begin(struct matview_range *r, sdb_slice prefix)
{
    r->fixed = 0;
    TRY(set_bytes(r->allocator, &r->prefix, prefix));
    return cover_prefix(r);
}

sdb_status sdb__matview_range_fix(struct matview_range *r, const struct value *value,
                                  enum ordered_text collation)
{
    const size_t from = r->prefix.size;

    TRY(sdb__value_ordered(r->allocator, &r->prefix, value, collation));
    if (r->is_shortened) TRY(sdb__matview_shorten(r->allocator, &r->prefix, from));
    r->fixed++;
    return cover_prefix(r);
}

sdb_status sdb__matview_range_bound(struct matview_range *r, const struct value *value,
                                    enum ordered_text collation, bool is_upper, bool is_inclusive)
{
    const size_t most = r->is_shortened ? r->prefix.size + MATVIEW_PLAIN_BYTES : SDB_KEY_MAX;

    TRY(set_bytes(r->allocator, &r->bound, matview_slice(&r->prefix)));
    TRY(sdb__value_ordered(r->allocator, &r->bound, value, collation));
    if (r->bound.size > most) {
        r->bound.size = most;
        is_inclusive = true;
    }
    if (is_upper == is_inclusive) pass_prefix(&r->bound);
    if (is_upper ? compare_buffers(&r->bound, &r->upper) >= 0
                 : compare_buffers(&r->bound, &r->lower) <= 0)
        return SDB_OK;
    return set_bytes(r->allocator, is_upper ? &r->upper : &r->lower, matview_slice(&r->bound));
}

bool sdb__matview_range_is_empty(const struct matview_range *r)
{
    return r->prefix.size > MATVIEW_KEY_MAX || compare_buffers(&r->lower, &r->upper) >= 0;
}

void sdb__matview_range_done(struct matview_range *r)
{
    sdb__buffer_done(r->allocator, &r->prefix);
    sdb__buffer_done(r->allocator, &r->lower);
    sdb__buffer_done(r->allocator, &r->upper);
    sdb__buffer_done(r->allocator, &r->bound);
}

/* ---- blocks ------------------------------------------------------------------------------- */

/* Reads what lies both in the block and in the range. */
static sdb_status read_block(struct matview_walk *w, bool is_backward)
{
    const struct matview_range *r = &w->range;
    const struct buffer *from = compare_buffers(&w->from, &r->lower) > 0 ? &w->from : &r->lower;
    const struct buffer *to = compare_buffers(&w->to, &r->upper) < 0 ? &w->to : &r->upper;
    const sdb_slice lower = matview_slice(from), upper = matview_slice(to);

    sdb__matview_reader_stop(&w->reader);
    if (compare_buffers(from, to) >= 0 || sdb__matview_range_is_empty(r)) return SDB_OK;
    return sdb__matview_reader_start(&w->reader, w->txn, w->keyspace,
                                     &(sdb_range){.lower = &lower, .upper = &upper}, is_backward);
}

static sdb_status cover_values(struct matview_walk *w)
{
    TRY(set_bytes(w->range.allocator, &w->from, matview_slice(&w->values)));
    TRY(set_bytes(w->range.allocator, &w->to, matview_slice(&w->values)));
    pass_prefix(&w->to);
    return SDB_OK;
}

/* The size of the part at `at`, as far as it is plain. *out_is_cut: a hash follows. */
static size_t plain_size(const struct matview_walk *w, sdb_slice key, size_t at, bool *out_is_cut)
{
    const size_t size = at < key.size ? sdb__ordered_size((const uint8_t *)key.data + at,
                                                          key.size - at, false) : 0;

    *out_is_cut = w->range.is_shortened && size > MATVIEW_PLAIN_BYTES;
    return *out_is_cut ? MATVIEW_PLAIN_BYTES : size;
}

/* Sets the block to the values of a level that are still to come, other than NULL. */
static sdb_status cover_remaining(struct matview_walk *w, const struct matview_step *step,
                                  bool is_descending)
{
    const sdb_allocator *allocator = w->range.allocator;
    const sdb_slice current = matview_slice(&w->values);

    w->values.size = step->at;
    TRY(cover_values(w));
    if (step->has_value && is_descending) TRY(set_bytes(allocator, &w->to, current));
    TRY(step->has_value && !is_descending ? set_bytes(allocator, &w->from, current)
                                          : sdb__ordered_nothing(allocator, &w->from));
    pass_prefix(&w->from);
    return SDB_OK;
}

/* Narrows the block to its first or last value. */
static sdb_status seek_value(struct matview_walk *w, bool is_descending, bool *out_is_cut)
{
    const size_t at = w->values.size;
    struct matview_entry entry;
    size_t size;

    TRY(read_block(w, is_descending));
    TRY(sdb__matview_reader_next(&w->reader, &entry));
    size = plain_size(w, entry.key, at, out_is_cut);
    if (!size) return sdb__matview_corrupt();
    TRY(sdb__buffer_append(w->range.allocator, &w->values, (const uint8_t *)entry.key.data + at,
                           size));
    return cover_values(w);
}

/* Moves the innermost open level on. It has two segments: NULL, and the other values. */
static sdb_status step_level(struct matview_walk *w, bool *out_is_cut)
{
    const struct matview_level *level = &w->order->levels[w->open - 1];
    struct matview_step *step = &w->steps[w->open - 1];

    for (; step->segment < 2; step->segment++, step->has_value = false) {
        const bool is_null = step->segment == (unsigned)level->nulls_last;
        const bool is_one_block = is_null || (!level->descending && w->open == w->stepped);
        sdb_status status = SDB_OK;

        if (is_one_block && step->has_value) continue;
        if (is_null) {
            w->values.size = step->at;
            TRY(sdb__ordered_nothing(w->range.allocator, &w->values));
        }
        TRY(is_null ? cover_values(w) : cover_remaining(w, step, level->descending));
        step->has_value = true;
        if (!is_one_block) status = seek_value(w, level->descending, out_is_cut);
        if (status != SDB_END) return status;
    }
    return SDB_END;
}

static sdb_status next_block(struct matview_walk *w)
{
    while (w->open) {
        bool is_cut = false;
        const sdb_status status = step_level(w, &is_cut);

        if (status == SDB_END) {
            w->values.size = w->steps[--w->open].at;
            continue;
        }
        TRY(status);
        if (is_cut || w->open == w->stepped) return read_block(w, false);
        w->steps[w->open++] = (struct matview_step){.at = w->values.size};
    }
    return SDB_END;
}

/* ---- runs --------------------------------------------------------------------------------- */

/* The sort key, which ends with the entry's key, is followed by the record and the counters. */
struct sorted_entry {
    size_t sort_size, key_size, record_size, counters_size;
    uint8_t bytes[];
};

static size_t sorted_entry_bytes(const struct sorted_entry *e)
{
    return sizeof *e + e->sort_size + e->record_size + e->counters_size;
}

static int compare_sorted_entries(const void *left, const void *right)
{
    const struct sorted_entry *a = *(struct sorted_entry *const *)left;
    const struct sorted_entry *b = *(struct sorted_entry *const *)right;

    return compare_bytes(a->bytes, a->sort_size, b->bytes, b->sort_size);
}

static void sort_chunk(struct matview_run *r)
{
    if (r->count)
        qsort((void *)r->entries, r->count, sizeof(struct sorted_entry *), compare_sorted_entries);
}

static void truncate_chunk(struct matview_walk *w, size_t count)
{
    struct matview_run *r = &w->long_run;

    while (r->count > count) {
        r->bytes -= sorted_entry_bytes(r->entries[--r->count]);
        sdb__mem_free(w->range.allocator, r->entries[r->count]);
    }
    r->next = 0;
}

static sdb_status make_sort_key(struct matview_walk *w, const struct matview_entry *entry)
{
    const sdb_allocator *allocator = w->range.allocator;
    struct buffer *key = &w->long_run.sort_key;

    key->size = 0;
    for (unsigned i = 0; i < w->order->count; i++) {
        const struct matview_level *level = &w->order->levels[i];
        const uint16_t number = (uint16_t)(w->range.fixed + i);
        const struct value null = value_null();
        struct value value, *place = &value;
        const size_t from = key->size + 1;
        uint8_t segment;

        if (!entry->record.size ||
            !sdb__record_get(entry->record.data, entry->record.size, &number, 1, &null, &place))
            return sdb__matview_corrupt();
        segment = (value.type == VALUE_NULL) == level->nulls_last;
        TRY(sdb__buffer_append(allocator, key, &segment, 1));
        TRY(sdb__value_ordered(allocator, key, &value, (enum ordered_text)level->collation));
        if (level->descending) sdb__ordered_turn(key, from);
    }
    return sdb__buffer_append(allocator, key, entry->key.data, entry->key.size);
}

/* A chunk that outgrows its memory leaves its upper half to later ones. */
static sdb_status add_to_chunk(struct matview_walk *w, const struct matview_entry *entry)
{
    const sdb_allocator *allocator = w->range.allocator;
    struct matview_run *r = &w->long_run;
    const struct sorted_entry head = {r->sort_key.size, entry->key.size, entry->record.size,
                                      entry->counters.size};
    struct sorted_entry *e;

    TRY(sdb__mem_reserve(allocator, (void *)&r->entries, &r->capacity, r->count + 1,
                         sizeof(struct sorted_entry *)));
    e = sdb__mem_alloc(allocator, sorted_entry_bytes(&head));
    if (!e) return SDB_NOMEM;
    *e = head;
    memcpy(e->bytes, r->sort_key.data, e->sort_size);
    memcpy(e->bytes + e->sort_size, entry->record.data, e->record_size);
    memcpy(e->bytes + e->sort_size + e->record_size, entry->counters.data, e->counters_size);
    r->entries[r->count++] = e;
    r->bytes += sorted_entry_bytes(e);
    if (r->bytes <= w->run->memory_most / 4 || r->count < 2) return SDB_OK;
    sort_chunk(r);
    e = r->entries[r->count / 2];
    TRY(set_bytes(allocator, &r->ceiling, (sdb_slice){e->bytes, e->sort_size}));
    truncate_chunk(w, r->count / 2);
    return SDB_OK;
}

/* Loads the chunk that begins at the ceiling of the last one. */
static sdb_status load_chunk(struct matview_walk *w)
{
    struct matview_run *r = &w->long_run;
    struct matview_entry entry;
    sdb_status status;

    truncate_chunk(w, 0);
    TRY(set_bytes(w->range.allocator, &r->floor, matview_slice(&r->ceiling)));
    r->ceiling.size = 0;
    TRY(sdb__matview_reader_start(&w->reader, w->txn, w->keyspace,
                                  &(sdb_range){.prefix = matview_slice(&r->prefix)}, false));
    while ((status = sdb__matview_reader_next(&w->reader, &entry)) == SDB_OK) {
        TRY(run_check(w->run));
        TRY(make_sort_key(w, &entry));
        if ((!r->floor.size || compare_buffers(&r->sort_key, &r->floor) >= 0) &&
            (!r->ceiling.size || compare_buffers(&r->sort_key, &r->ceiling) < 0))
            TRY(add_to_chunk(w, &entry));
    }
    if (status != SDB_END) return status;
    sort_chunk(r);
    if (r->ceiling.size) return SDB_OK;
    TRY(set_bytes(w->range.allocator, &w->from, matview_slice(&r->prefix)));
    pass_prefix(&w->from);
    return read_block(w, false);
}

/* The size of the prefix of the run that a key belongs to, or 0. */
static size_t run_prefix_size(const struct matview_walk *w, sdb_slice key)
{
    size_t at = w->range.prefix.size;
    bool is_cut = false;

    for (unsigned i = 0; w->order && w->range.is_shortened && i < w->order->count && !is_cut; i++)
        at += plain_size(w, key, at, &is_cut);
    return is_cut ? at : 0;
}

/* ---- the walk ----------------------------------------------------------------------------- */

sdb_status sdb__matview_walk_start(struct matview_walk *w, const struct run *run, sdb_txn *txn,
                                   sdb_keyspace *keyspace, const struct matview_order *order)
{
    w->run = run;
    w->txn = txn;
    w->keyspace = keyspace;
    w->order = order;
    w->reader.allocator = w->range.allocator;
    sdb__matview_reader_stop(&w->reader);
    truncate_chunk(w, 0);
    w->long_run.ceiling.size = 0;
    w->stepped = 0;
    for (unsigned i = 0; order && i < order->count; i++)
        if (order->levels[i].descending || order->levels[i].nulls_last) w->stepped = i + 1;
    w->open = w->stepped != 0;
    w->steps[0] = (struct matview_step){.at = w->range.prefix.size};
    TRY(set_bytes(w->range.allocator, &w->values, matview_slice(&w->range.prefix)));
    TRY(cover_values(w));
    return w->stepped ? SDB_OK : read_block(w, false);
}

sdb_status sdb__matview_walk_next(struct matview_walk *w, struct matview_entry *out)
{
    struct matview_run *r = &w->long_run;
    const struct sorted_entry *e;

    while (r->next == r->count) {
        const sdb_status status = r->ceiling.size ? SDB_OK
                                                  : sdb__matview_reader_next(&w->reader, out);

        if (status == SDB_END) {
            TRY(next_block(w));
            continue;
        }
        TRY(status);
        if (!r->ceiling.size) {
            const sdb_slice prefix = {out->key.data, run_prefix_size(w, out->key)};

            if (!prefix.size) return SDB_OK;
            TRY(set_bytes(w->range.allocator, &r->prefix, prefix));
        }
        TRY(load_chunk(w));
    }
    e = r->entries[r->next++];
    *out = (struct matview_entry){{e->bytes + e->sort_size - e->key_size, e->key_size},
                                  {e->bytes + e->sort_size, e->record_size},
                                  {e->bytes + e->sort_size + e->record_size, e->counters_size}};
    return SDB_OK;
}

void sdb__matview_walk_done(struct matview_walk *w)
{
    struct matview_run *r = &w->long_run;
    struct buffer *const buffers[] = {&w->values,   &w->from,  &w->to,     &r->prefix,
                                      &r->sort_key, &r->floor, &r->ceiling};
    const sdb_allocator *allocator = w->range.allocator;

    truncate_chunk(w, 0);
    sdb__mem_free(allocator, (void *)r->entries);
    for (size_t i = 0; i < sizeof buffers / sizeof(struct buffer *); i++)
        sdb__buffer_done(allocator, buffers[i]);
    w->reader.allocator = allocator;
    sdb__matview_reader_done(&w->reader);
    sdb__matview_range_done(&w->range);
}
