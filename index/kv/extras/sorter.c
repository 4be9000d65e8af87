/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sorter.c
 *
 * Idea: an entry is a put as a transaction would write it, so that runs, their blocks and merging
 *   are those of spilled transactions. Its sequence number is its place among all.
 * Invariants: I1 what is gathered is newer than all runs.
 * Costs: each entry is copied once, and written log16(size / memory) + 1 times; 40 bytes an entry
 *   beside it while a run is sorted, which count towards the memory.
 * Source: Knuth, The Art of Computer Programming 3, 5.4: sorting by merging.
 */
#include "index/kv/extras/sorter.h"

#include <string.h>

#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "index/kv/core/sharing.h"
#include "index/kv/writeset/placed.h"
#include "index/kv/writeset/spill.h"

struct sorter {
    struct spill *spill;
    uint64_t memory_bytes, file_bytes;
    struct buffer ops; /* gathered */
    struct buffer key; /* a long one, as it is kept */
    size_t count;
    struct spill_heap heap;
    bool is_united;    /* all runs have become one, with a filter */
    bool is_read;      /* the heap's first entry was given */
    bool is_found;     /* what is next is at a place of the only run instead: */
    struct spill_place place;
};

bool sdb__sorter_has_file(const sdb_db *db)
{
    return db_is_writable(db) && !db->is_memory;
}

sdb_status sdb__sorter_new(sdb_db *db, uint64_t memory_bytes, uint64_t file_bytes,
                           struct sorter **out_sorter)
{
    struct sorter *s = sdb__mem_zalloc(db->allocator, 1, sizeof *s);
    sdb_status status;

    if (!s) return SDB_NOMEM;
    s->memory_bytes = memory_bytes;
    s->file_bytes = file_bytes;
    status = sdb__spill_new(db->allocator, sdb__share_spill_pager(db), &db->spilled_bytes,
                            &s->spill);
    if (status != SDB_OK) {
        sdb__mem_free(db->allocator, s);
        return status;
    }
    *out_sorter = s;
    return SDB_OK;
}

/* Lists what was gathered in the order of its keys. */
static void list(const struct sorter *s, struct placed *placed)
{
    const uint8_t *at = s->ops.data, *end = at + s->ops.size;

    for (uint32_t rank = 0; at < end; rank++) {
        struct kv_op op;
        size_t step = sdb__op_read(at, end, &op);

        placed[rank] = sdb__placed_make(&op, at, step, rank);
        at += step;
    }
    sdb__placed_sort(placed, s->count);
}

static sdb_status write_entries(struct spill_writer *writer, const struct placed *placed,
                                size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct spill_entry entry = {.at = placed[i].at, .size = placed[i].size,
                                    .seq = writer->run->first_seq + placed[i].rank};

        (void)sdb__op_read(entry.at, entry.at + entry.size, &entry.op);
        TRY(sdb__spill_write(writer, &entry));
    }
    return SDB_OK;
}

/* Writes what was gathered as a run. */
static sdb_status write_run(struct sorter *s)
{
    struct spill *spill = s->spill;
    struct spill_run run;
    struct spill_writer writer = {.s = spill, .run = &run};
    struct placed *placed;
    sdb_status status;

    if (!s->count) return SDB_OK;
    TRY(sdb__spill_run_new(spill, &run));
    placed = sdb__mem_alloc(spill->allocator, s->count * sizeof *placed);
    if (!placed) return SDB_NOMEM;
    list(s, placed);
    run.first_seq = spill->next_seq;
    run.end_seq = spill->next_seq + s->count;
    status = sdb__spill_write_end(&writer, write_entries(&writer, placed, s->count));
    sdb__mem_free(spill->allocator, placed);
    if (status != SDB_OK) {
        sdb__spill_run_done(spill, &run);
        return status;
    }
    spill->runs[spill->run_count++] = run;
    spill->next_seq = run.end_seq;
    s->ops.size = s->count = 0;
    if (spill->bytes > s->file_bytes)
        return FAIL(SDB_LIMIT,
                    "the statement needs more than %llu bytes of temporary space in the database "
                    "file to sort, group or join: process fewer rows, or raise file_bytes",
                    (unsigned long long)s->file_bytes);
    return sdb__spill_compact(spill, NULL);
}

sdb_status sdb__sorter_key(struct sorter *s, sdb_slice key, sdb_slice *out_kept)
{
    const size_t most = SDB_KEY_MAX, digest = 2 * sizeof(uint64_t);

    *out_kept = key;
    if (key.size < most) return SDB_OK;
    TRY(sdb__buffer_reserve(s->spill->allocator, &s->key, most));
    memcpy(s->key.data, key.data, most - digest);
    put_u64(s->key.data + most - digest, sdb__digest(key.data, key.size, 0));
    put_u64(s->key.data + most - sizeof(uint64_t), sdb__digest(key.data, key.size, 1));
    *out_kept = (sdb_slice){s->key.data, most};
    return SDB_OK;
}

sdb_status sdb__sorter_add(struct sorter *s, sdb_slice key, sdb_slice value)
{
    const sdb_allocator *a = s->spill->allocator;
    size_t need;
    uint8_t *to;

    if (value.size > SDB_VALUE_MAX)
        return FAIL(SDB_LIMIT,
                    "a row of %zu bytes is too large to sort or group on disk: raise memory_bytes",
                    value.size);
    TRY(sdb__sorter_key(s, key, &key));
    need = OP_HEAD_MOST + key.size + value.size;
    if (s->ops.size + need + (s->count + 1) * sizeof(struct placed) > s->memory_bytes)
        TRY(write_run(s));
    TRY(sdb__buffer_reserve(a, &s->ops, s->ops.size + need));
    to = s->ops.data + s->ops.size;
    to += sdb__op_head(to, OP_PUT, 0, key.size, value.size);
    if (key.size) memcpy(to, key.data, key.size);
    if (value.size) memcpy(to + key.size, value.data, value.size);
    s->ops.size = (size_t)(to + key.size + value.size - s->ops.data);
    s->count++;
    return SDB_OK;
}

sdb_status sdb__sorter_open(struct sorter *s)
{
    TRY(write_run(s));
    sdb__buffer_done(s->spill->allocator, &s->ops);
    sdb__spill_heap_done(&s->heap);
    s->is_read = s->is_found = false;
    return sdb__spill_heap_open(&s->heap, s->spill, s->spill->runs, s->spill->run_count);
}

static sdb_status sorter_position(struct sorter *s, sdb_slice key, bool is_exact)
{
    struct spill *spill = s->spill;
    const struct bytes bytes = {key.data, key.size};

    TRY(write_run(s));
    if (!spill->run_count) return SDB_END;
    if (!s->is_found) sdb__spill_heap_done(&s->heap);
    if (!s->is_united) TRY(sdb__spill_unite(spill, (size_t)(spill->next_seq - 1)));
    s->is_found = s->is_united = true;
    if (is_exact && spill->runs[0].keys &&
        !sdb__live_ask(spill->runs[0].keys, spill_hash(0, bytes)))
        return SDB_END;
    return sdb__spill_place(spill, &spill->runs[0], 0, bytes, &s->place);
}

sdb_status sdb__sorter_find(struct sorter *s, sdb_slice key)
{
    return sorter_position(s, key, true);
}

sdb_status sdb__sorter_seek(struct sorter *s, sdb_slice key)
{
    return sorter_position(s, key, false);
}

static sdb_status give(const struct spill_entry *entry, sdb_slice *out_key, sdb_slice *out_value)
{
    *out_key = (sdb_slice){entry->op.key.data, entry->op.key.size};
    *out_value = (sdb_slice){entry->op.value.data, entry->op.value.size};
    return SDB_OK;
}

sdb_status sdb__sorter_next(struct sorter *s, sdb_slice *out_key, sdb_slice *out_value)
{
    const struct spill_entry *entry;
    struct spill_entry found;

    if (s->is_found) {
        TRY(sdb__spill_at(s->spill, &s->spill->runs[0], &s->place, &found));
        s->place.op++;
        return give(&found, out_key, out_value);
    }
    if (s->is_read) TRY(sdb__spill_heap_next(&s->heap));
    s->is_read = s->heap.count > 0;
    if (!s->is_read) return SDB_END;
    TRY(sdb__spill_heap_read(&s->heap, &entry));
    return give(entry, out_key, out_value);
}

void sdb__sorter_free(struct sorter *s)
{
    const sdb_allocator *a;

    if (!s) return;
    a = s->spill->allocator;
    sdb__spill_heap_done(&s->heap);
    sdb__buffer_done(a, &s->ops);
    sdb__buffer_done(a, &s->key);
    sdb__spill_free(s->spill);
    sdb__mem_free(a, s);
}
