/* SPDX-License-Identifier: Apache-2.0 */
/*
 * get_many.c: sdb_get_many is the ordinary get of each key, after a prefetch (key_prefetch.h).
 *
 * A prefetch searches for each key at least once more. So after one has found nothing to read, the
 * next one waits until a get has read from the file. That state outlasts the transaction, whose
 * memory goes to the thread's next one.
 *
 * A small value is copied, and a large one stays pinned where the get has put it.
 */
#include "index/kv/read/get_many.h"

#include <assert.h>
#include <string.h>

#include "index/kv/core/catalog_change.h"
#include "index/kv/core/sharing.h"
#include "index/kv/read/get.h"
#include "index/kv/read/key_prefetch.h"
#include "index/kv/read/read.h"

enum { VALUE_ALIGNMENT = 8 };

/* The values of one call. */
struct value_set {
    struct buffer copies; /* in the order of the keys, each padded to VALUE_ALIGNMENT */
    struct value_pin *pins;
    size_t pin_count, pin_capacity;
};

struct get_many {
    struct value_set lent, spare; /* the keys of a call may lie in the values of the last one */
    struct read_value scratch;    /* stands in for txn->value, which the program may be using */
    struct prefetch_history history;
};

static size_t padded(size_t size)
{
    return (size + VALUE_ALIGNMENT - 1) / VALUE_ALIGNMENT * VALUE_ALIGNMENT;
}

static void release_values(const sdb_allocator *allocator, struct value_set *set, size_t kept_bytes)
{
    while (set->pin_count) value_unpin(allocator, &set->pins[--set->pin_count]);
    set->copies.size = 0;
    if (set->copies.capacity > kept_bytes) sdb__buffer_done(allocator, &set->copies);
    if (set->pin_capacity * sizeof *set->pins <= kept_bytes) return;
    sdb__mem_free(allocator, set->pins);
    set->pins = NULL;
    set->pin_capacity = 0;
}

void sdb__get_many_release(sdb_txn *txn, size_t kept_bytes)
{
    release_values(txn->db->allocator, &txn->many->lent, kept_bytes);
    release_values(txn->db->allocator, &txn->many->spare, kept_bytes);
    read_value_release(txn->db->allocator, &txn->many->scratch, kept_bytes);
}

void sdb__get_many_free(sdb_txn *txn)
{
    sdb__get_many_release(txn, 0);
    sdb__mem_free(txn->db->allocator, txn->many);
    txn->many = NULL;
}

/* Gets a value into `set`. Its `data` is NULL unless it is pinned, because the copies may move. */
static sdb_status get_one(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                          struct value_set *set, sdb_slice *out_value)
{
    const sdb_allocator *allocator = txn->db->allocator;
    struct buffer *copies = &set->copies;
    sdb_slice value;

    *out_value = (sdb_slice){NULL, 0};
    TRY(sdb__buffer_reserve(allocator, copies, copies->size + SMALL_RECORD_MAX));
    struct buffer room = {.data = copies->data + copies->size,
                          .capacity = (copies->capacity - copies->size) & -(size_t)VALUE_ALIGNMENT};

    TRY(sdb__get_into(txn, keyspace, key, false, &room, &value));
    if (value.data != room.data && value_is_pinned(&txn->value.pinned)) {
        TRY(sdb__mem_reserve(allocator, &set->pins, &set->pin_capacity, set->pin_count + 1,
                             sizeof *set->pins));
        set->pins[set->pin_count++] = txn->value.pinned;
        txn->value.pinned = (struct value_pin){0};
        *out_value = value;
        return SDB_OK;
    }
    if (value.data != room.data && value.size) {
        TRY(sdb__buffer_reserve(allocator, copies, copies->size + padded(value.size)));
        memcpy(copies->data + copies->size, value.data, value.size);
    }
    copies->size += padded(value.size);
    out_value->size = value.size;
    return SDB_OK;
}

static void point_at_copies(const struct value_set *set, size_t count, sdb_slice *values,
                            const sdb_status *statuses)
{
    size_t offset = 0;

    for (size_t i = 0; i < count; i++) {
        if (statuses[i] != SDB_OK || values[i].data) continue;
        values[i].data = set->copies.data + offset;
        offset += padded(values[i].size);
    }
    assert(offset == set->copies.size);
}

static uint64_t count_misses(const struct extent_prefetch *extents)
{
    return sdb__pager_own_misses(extents->pager) + extents->misses;
}

static sdb_status get_all(sdb_txn *txn, sdb_keyspace *keyspace, const sdb_slice *keys, size_t count,
                          sdb_slice *out_values, sdb_status *out_statuses)
{
    struct prefetch_history *history = &txn->many->history;
    const bool reads_file = !txn->db->is_memory && !id_is_provisional(keyspace->tree.id) &&
                            !reads_as_guest(keyspace, &txn->snapshot);
    struct extent_prefetch extents;
    sdb_status status = SDB_OK;
    size_t prefetched = 0;

    sdb__extent_prefetch_begin(&extents, txn->db->pager);
    uint64_t misses = reads_file ? count_misses(&extents) : 0;

    for (size_t i = 0; i < count && status >= SDB_OK; i++) {
        if (reads_file && !history->was_cached && i >= prefetched && count - i > 1) {
            prefetched =
                i + sdb__prefetch_keys(txn, keyspace, keys + i, count - i, &extents, history);
            misses = count_misses(&extents);
        }
        status = get_one(txn, keyspace, keys[i], &txn->many->spare, &out_values[i]);
        out_statuses[i] = status;
        if (reads_file && history->was_cached && count_misses(&extents) != misses)
            history->was_cached = false;
    }
    sdb__extent_prefetch_end(&extents);
    return status < SDB_OK ? status : SDB_OK;
}

static void swap_scratch(sdb_txn *txn)
{
    const struct read_value value = txn->value;

    txn->value = txn->many->scratch;
    txn->many->scratch = value;
}

sdb_status sdb_get_many(sdb_txn *txn, sdb_keyspace *keyspace, const sdb_slice *keys, size_t count,
                        sdb_slice *out_values, sdb_status *out_statuses)
{
    if (!txn || !keyspace || (count && (!keys || !out_values || !out_statuses)))
        return FAIL(SDB_INVALID, "sdb_get_many: an argument is NULL");
    sdb_status status = sdb__txn_may_read(txn, keyspace);

    if (status == SDB_NOTFOUND) { /* the keyspace was dropped, and each get would say so */
        for (size_t i = 0; i < count; i++) {
            out_values[i] = (sdb_slice){NULL, 0};
            out_statuses[i] = SDB_NOTFOUND;
        }
        return SDB_OK;
    }
    TRY(status);
    if (!txn->many) txn->many = sdb__mem_zalloc(txn->db->allocator, 1, sizeof *txn->many);
    if (!txn->many) return SDB_NOMEM;
    struct get_many *many = txn->many;

    assert(many->spare.copies.size == 0 && many->spare.pin_count == 0);
    swap_scratch(txn);
    status = get_all(txn, keyspace, keys, count, out_values, out_statuses);
    swap_scratch(txn);
    if (status == SDB_OK) {
        const struct value_set previous = many->lent;

        point_at_copies(&many->spare, count, out_values, out_statuses);
        many->lent = many->spare;
        many->spare = previous;
    }
    release_values(txn->db->allocator, &many->spare, SIZE_MAX);
    return status;
}
