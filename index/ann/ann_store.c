/* SPDX-License-Identifier: Apache-2.0 */
/* ann_store.c: reads and writes the records of a vector index, and caches their decoded forms. */
#include "index/ann/ann_store.h"

#include <math.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/ann/ann_rowset.h"
#include "index/ann/ann_sketch.h"
#include "index/kv/core/above.h"

enum { ANN_FORMAT_STORED = 1, ANN_FORMAT_DERIVED = 2 };
enum { ANN_META_SIZE = 40, ANN_PARTITION_SIZE = 12 };
/* A centroid is as large as 8 vectors of bits, so it must stand for more of them. */
enum { TARGET_SIZE_MIN = 32, TARGET_SIZE_MIN_OF_BITS = 128 };

uint32_t sdb__ann_target_size(const struct ann_shape *shape, uint64_t entries)
{
    const double least = shape->space == SPACE_BITS ? TARGET_SIZE_MIN_OF_BITS : TARGET_SIZE_MIN;

    return (uint32_t)fmin(fmax(sqrt((double)entries) / 2, least), 1 << 20);
}

sdb_status sdb__ann_corrupt(const char *what)
{
    return FAIL(SDB_CORRUPT, "a vector index is corrupt: %s; REINDEX rebuilds it", what);
}

/* ---- records ------------------------------------------------------------------------------ */

sdb_status sdb__ann_get(struct ann_store *store, sdb_txn *txn, struct ann_key key)
{
    return sdb__model_get(txn, store->keyspace, ann_key_slice(&key), &store->value);
}

sdb_status sdb__ann_put(const struct ann_store *store, sdb_txn *txn, struct ann_key key,
                        const void *value, size_t size)
{
    return sdb_put(txn, store->keyspace, ann_key_slice(&key), (sdb_slice){value, size});
}

sdb_status sdb__ann_del(const struct ann_store *store, sdb_txn *txn, struct ann_key key)
{
    return sdb__del_known(txn, store->keyspace, ann_key_slice(&key));
}

sdb_status sdb__ann_cursor(const struct ann_store *store, sdb_txn *txn, struct ann_key prefix,
                           sdb_cursor **out)
{
    return sdb_cursor_open(txn, store->keyspace, &(sdb_range){.prefix = ann_key_slice(&prefix)},
                           out);
}

sdb_status sdb__ann_scan(const struct ann_store *store, sdb_txn *txn, struct ann_key prefix,
                         ann_record_fn *fn, void *context)
{
    const unsigned tracking = sdb__model_untracked_begin(txn);
    sdb_cursor *cursor = NULL;
    sdb_status status = sdb__ann_cursor(store, txn, prefix, &cursor);
    sdb_slice key, value;

    while (status == SDB_OK && (status = sdb_cursor_next(cursor, &key, &value)) == SDB_OK)
        status = fn(context, key, value);
    sdb_cursor_close(cursor);
    sdb__model_untracked_end(txn, tracking);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb__ann_read_meta(struct ann_store *store, sdb_txn *txn, struct ann_meta *out)
{
    const sdb_status status = sdb__ann_get(store, txn, ann_tag_key(ANN_META));
    const uint8_t *bytes = store->value.data;
    uint32_t dimensions;

    if (status == SDB_NOTFOUND) return sdb__ann_corrupt("its header is missing");
    TRY(status);
    if (store->value.size != ANN_META_SIZE ||
        (bytes[0] != ANN_FORMAT_STORED && bytes[0] != ANN_FORMAT_DERIVED))
        return sdb__ann_corrupt("its header has an unknown version");
    store->is_derived = bytes[0] == ANN_FORMAT_DERIVED;
    dimensions = get_u16(bytes + 2);
    if (!store->shape.dimensions && dimensions <= EMBEDDING_DIMENSIONS_MAX &&
        bytes[1] >= SPACE_EUCLIDEAN && bytes[1] <= SPACE_BITS)
        store->shape = sdb__ann_shape((enum ann_space)bytes[1], dimensions);
    if (!dimensions || dimensions != store->shape.dimensions || bytes[1] != store->shape.space)
        return sdb__ann_corrupt("its header does not match its definition");
    *out = (struct ann_meta){.next_partition = get_u32(bytes + 4), .stamp = get_u64(bytes + 8),
                             .layout_stamp = get_u64(bytes + 16), .entries = get_u64(bytes + 24),
                             .sweep_slot = get_u32(bytes + 32),
                             .sweep_credit = get_u32(bytes + 36)};
    return SDB_OK;
}

sdb_status sdb__ann_write_meta(const struct ann_store *store, sdb_txn *txn,
                               const struct ann_meta *meta)
{
    uint8_t bytes[ANN_META_SIZE] = {store->is_derived ? ANN_FORMAT_DERIVED : ANN_FORMAT_STORED,
                                    (uint8_t)store->shape.space};

    put_u16(bytes + 2, (uint16_t)store->shape.dimensions);
    put_u32(bytes + 4, meta->next_partition);
    put_u64(bytes + 8, meta->stamp);
    put_u64(bytes + 16, meta->layout_stamp);
    put_u64(bytes + 24, meta->entries);
    put_u32(bytes + 32, meta->sweep_slot);
    put_u32(bytes + 36, meta->sweep_credit);
    return sdb__ann_put(store, txn, ann_tag_key(ANN_META), bytes, sizeof bytes);
}

sdb_status sdb__ann_read_partition(struct ann_store *store, sdb_txn *txn, uint32_t id,
                                   struct ann_partition *out)
{
    TRY(sdb__ann_get(store, txn, ann_partition_key(ANN_PARTITION, id)));
    if (store->value.size != ANN_PARTITION_SIZE) return sdb__ann_corrupt("a partition is invalid");
    *out = (struct ann_partition){get_u32(store->value.data), get_u64(store->value.data + 4)};
    return SDB_OK;
}

sdb_status sdb__ann_write_partition(const struct ann_store *store, sdb_txn *txn, uint32_t id,
                                    struct ann_partition partition)
{
    uint8_t bytes[ANN_PARTITION_SIZE];

    put_u32(bytes, partition.size);
    put_u64(bytes + 4, partition.stamp);
    return sdb__ann_put(store, txn, ann_partition_key(ANN_PARTITION, id), bytes, sizeof bytes);
}

sdb_status sdb__ann_read_location(struct ann_store *store, sdb_txn *txn, int64_t rowid,
                                  uint32_t *out_partition)
{
    if (store->is_derived)
        return sdb__ann_rowset_get(store, txn, ann_tag_key(ANN_LOCATION), rowid, out_partition);
    TRY(sdb__ann_get(store, txn, ann_row_key(ANN_LOCATION, rowid)));
    if (store->value.size != sizeof *out_partition)
        return sdb__ann_corrupt("a location is invalid");
    *out_partition = get_u32(store->value.data);
    return SDB_OK;
}

sdb_status sdb__ann_write_entry(const struct ann_store *store, sdb_txn *txn, uint32_t partition,
                                int64_t rowid, const uint8_t *code)
{
    uint8_t location[sizeof partition];

    if (store->is_derived) {
        TRY(sdb__ann_rowset_put(store, txn, ann_partition_key(ANN_ENTRY, partition), rowid, 0));
        return sdb__ann_rowset_put(store, txn, ann_tag_key(ANN_LOCATION), rowid, partition);
    }
    put_u32(location, partition);
    TRY(sdb__ann_put(store, txn, ann_entry_key(partition, rowid), code, store->shape.code_bytes));
    return sdb__ann_put(store, txn, ann_row_key(ANN_LOCATION, rowid), location, sizeof location);
}

sdb_status sdb__ann_remove_entry(const struct ann_store *store, sdb_txn *txn, uint32_t partition,
                                 int64_t rowid)
{
    if (!store->is_derived) return sdb__ann_del(store, txn, ann_entry_key(partition, rowid));
    return sdb__ann_rowset_remove(store, txn, ann_partition_key(ANN_ENTRY, partition), rowid);
}

sdb_status sdb__ann_remove_location(const struct ann_store *store, sdb_txn *txn, int64_t rowid)
{
    if (!store->is_derived) return sdb__ann_del(store, txn, ann_row_key(ANN_LOCATION, rowid));
    return sdb__ann_rowset_remove(store, txn, ann_tag_key(ANN_LOCATION), rowid);
}

sdb_status sdb__ann_check_pending(const struct ann_store *store, sdb_slice key, sdb_slice value)
{
    if (value.size == store->shape.code_bytes + 1) value.size--; /* a deletion with the old code */
    if (key.size == ANN_PENDING_KEY_SIZE &&
        (!value.size || sdb__ann_code_is_valid(&store->shape, value)))
        return SDB_OK;
    return sdb__ann_corrupt("a pending change is invalid");
}

/* A damaged header counts as no stamp, so that the index can still be opened and rebuilt. */
static sdb_status read_last_stamp(sdb_txn *txn, sdb_keyspace *keyspace, uint64_t *out_id)
{
    const struct ann_key key = ann_tag_key(ANN_META);
    sdb_slice value;
    const sdb_status status = sdb_get(txn, keyspace, ann_key_slice(&key), &value);

    if (status == SDB_OK && value.size == ANN_META_SIZE)
        *out_id = get_u64((const uint8_t *)value.data + 8) & (UINT64_MAX >> 2);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

const struct model_type sdb__ann_model_type = {
    .name = "vector index", .state_size = sizeof(struct ann_shared), .last_id = read_last_stamp,
    .step = sdb__ann_merge_step, .purge = sdb__ann_purge,
    .find_deleted = sdb__ann_find_deleted, .recompute_hints = sdb__ann_recompute_centroids};

/* ---- decoded forms ------------------------------------------------------------------------ */

/* Collects records. Their stored counts are not trusted for an allocation. */
struct ann_loader {
    const struct ann_store *store;
    struct buffer ids, items;
    size_t count;
};

static sdb_status add_loaded(struct ann_loader *l, const void *id, size_t id_size, sdb_slice item)
{
    TRY(sdb__buffer_append(l->store->allocator, &l->ids, id, id_size));
    l->count++;
    return sdb__buffer_append(l->store->allocator, &l->items, item.data, item.size);
}

static void ann_loader_done(struct ann_loader *l)
{
    sdb__buffer_done(l->store->allocator, &l->ids);
    sdb__buffer_done(l->store->allocator, &l->items);
}

static sdb_status load_centroid(void *context, sdb_slice key, sdb_slice value)
{
    struct ann_loader *l = context;
    uint32_t id;

    if (key.size != ANN_PARTITION_KEY_SIZE || !sdb__ann_centroid_is_valid(&l->store->shape, value))
        return sdb__ann_corrupt("a centroid is invalid");
    id = ann_key_partition(key);
    return add_loaded(l, &id, sizeof id, value);
}

static size_t directory_bytes(const struct ann_shape *shape, size_t count)
{
    return sizeof(struct ann_directory) + count * (sizeof(uint32_t) + shape->centroid_bytes);
}

sdb_status sdb__ann_copy_directory(const struct ann_store *store, const struct ann_directory *from,
                                   size_t spare, struct ann_directory **out)
{
    const size_t capacity = from->count + spare;
    struct ann_directory *d = sdb__mem_alloc(store->allocator,
                                             directory_bytes(&store->shape, capacity));

    if (!d) return SDB_NOMEM;
    d->count = from->count;
    d->ids = (uint32_t *)(d + 1);
    d->centroids = (uint8_t *)(d->ids + capacity);
    if (d->count) {
        memcpy(d->ids, from->ids, d->count * sizeof *d->ids);
        memcpy(d->centroids, from->centroids, d->count * store->shape.centroid_bytes);
    }
    *out = d;
    return SDB_OK;
}

sdb_status sdb__ann_load_directory(const struct ann_store *store, sdb_txn *txn,
                                   struct ann_directory **out)
{
    struct ann_loader l = {.store = store};
    sdb_status status = sdb__ann_scan(store, txn, ann_tag_key(ANN_CENTROID), load_centroid, &l);

    if (status == SDB_OK)
        status = sdb__ann_copy_directory(
            store, &(struct ann_directory){l.count, (void *)l.ids.data, l.items.data}, 0, out);
    ann_loader_done(&l);
    return status;
}

struct entry_loader {
    const struct ann_shape *shape;
    struct ann_entries *entries;
    size_t capacity;
};

static sdb_status load_entry(void *context, sdb_slice key, sdb_slice value)
{
    const struct entry_loader *l = context;
    struct ann_entries *e = l->entries;

    if (key.size != ANN_ENTRY_KEY_SIZE || !sdb__ann_code_is_valid(l->shape, value))
        return sdb__ann_corrupt("an entry is invalid");
    if (e->count == l->capacity) return sdb__ann_corrupt("a partition has a wrong size");
    e->rowids[e->count] = ann_key_rowid(key, ANN_PARTITION_KEY_SIZE);
    memcpy(e->codes + e->count++ * value.size, value.data, value.size);
    return SDB_OK;
}

static sdb_status load_rowid_chunk(void *context, sdb_slice key, sdb_slice value)
{
    const struct entry_loader *l = context;
    struct ann_entries *e = l->entries;
    struct ann_chunk chunk;

    TRY(sdb__ann_chunk_decode(key, value, &chunk));
    if (chunk.count > l->capacity - e->count)
        return sdb__ann_corrupt("a partition has a wrong size");
    if (e->count && chunk.rowids[0] <= e->rowids[e->count - 1])
        return sdb__ann_corrupt("a partition's rows are out of order");
    memcpy(e->rowids + e->count, chunk.rowids, chunk.count * sizeof *e->rowids);
    e->count += chunk.count;
    return SDB_OK;
}

static sdb_status count_record(void *count, sdb_slice key, sdb_slice value)
{
    (void)key;
    (void)value;
    ++*(uint64_t *)count;
    return SDB_OK;
}

static uint64_t entries_bytes(const struct ann_shape *shape, uint64_t count)
{
    return sizeof(struct ann_entries) +
           count * (sizeof(int64_t) + shape->code_bytes + ann_sketch_bytes(shape));
}

sdb_status sdb__ann_load_entries(struct ann_store *store, sdb_txn *txn, uint32_t id,
                                 uint32_t size, struct ann_entries **out)
{
    enum { TRUSTED_BYTES = 16 << 20 }; /* a larger size is verified before it is allocated */
    const struct ann_key prefix = ann_partition_key(ANN_ENTRY, id);
    const uint64_t bytes = entries_bytes(&store->shape, size);
    struct entry_loader l = {&store->shape, NULL, size};
    sdb_status status;
    uint64_t count = 0;

    if (bytes > TRUSTED_BYTES) {
        TRY(sdb__ann_scan(store, txn, prefix, count_record, &count));
        if (size > count * (store->is_derived ? ANN_CHUNK_ROWS : 1))
            return sdb__ann_corrupt("a partition has a wrong size");
    }
    l.entries = sdb__mem_alloc(store->allocator, (size_t)bytes);
    if (!l.entries) return SDB_NOMEM;
    l.entries->count = 0;
    l.entries->rowids = (int64_t *)(l.entries + 1);
    l.entries->sketches = (uint8_t *)(l.entries->rowids + size);
    l.entries->codes = l.entries->sketches + size * ann_sketch_bytes(&store->shape);
    status = sdb__ann_scan(store, txn, prefix, store->is_derived ? load_rowid_chunk : load_entry,
                           &l);
    if (status == SDB_OK && l.entries->count != size)
        status = sdb__ann_corrupt("a partition has a wrong size");
    if (status == SDB_OK && store->is_derived)
        status = sdb__ann_derive_entries(store, txn, l.entries);
    if (status == SDB_OK)
        sdb__ann_sketch_codes(&store->shape, l.entries->codes, size, l.entries->sketches);
    if (status == SDB_OK) *out = l.entries;
    else sdb__mem_free(store->allocator, l.entries);
    return status;
}

/* ---- the cache ---------------------------------------------------------------------------- */

enum { DIRECTORY_CACHE_ID = -1 };

/* `partition` is an id, with its size, or DIRECTORY_CACHE_ID. */
static sdb_status pin_decoded(struct ann_store *store, sdb_txn *txn, int64_t partition,
                              struct ann_partition state, sdb_cached **out)
{
    const uint64_t words[] = {sdb__model_cache_id(store->model), (uint64_t)partition,
                              MUTANT(vector_cache_ignores_stamps) ? 0 : state.stamp};
    const sdb_slice key = {words, sizeof words};
    struct ann_directory *directory = NULL;
    struct ann_entries *entries = NULL;
    sdb_cache *cache;
    sdb_status status;

    TRY(sdb__model_segment_cache(store->model, &cache));
    *out = sdb_cache_pin(cache, key);
    if (*out) return SDB_OK;
    if (partition == DIRECTORY_CACHE_ID) {
        TRY(sdb__ann_load_directory(store, txn, &directory));
        status = sdb_cache_put(cache, key, directory,
                               directory_bytes(&store->shape, directory->count), 0, out);
    } else {
        TRY(sdb__ann_load_entries(store, txn, (uint32_t)partition, state.size, &entries));
        status = sdb_cache_put(cache, key, entries, entries_bytes(&store->shape, state.size), 0,
                               out);
    }
    if (status != SDB_OK) sdb__mem_free(store->allocator, directory ? (void *)directory : entries);
    return status;
}

sdb_status sdb__ann_pin_directory(struct ann_store *store, sdb_txn *txn,
                                  const struct ann_meta *meta, sdb_cached **out)
{
    return pin_decoded(store, txn, DIRECTORY_CACHE_ID,
                       (struct ann_partition){.stamp = meta->layout_stamp}, out);
}

sdb_status sdb__ann_pin_entries(struct ann_store *store, sdb_txn *txn, uint32_t id,
                                struct ann_partition partition, sdb_cached **out)
{
    return pin_decoded(store, txn, id, partition, out);
}

void sdb__ann_unpin(const struct ann_store *store, sdb_cached *pinned)
{
    sdb_cache *cache;

    /* The cache exists once something is pinned, so this cannot fail. */
    if (pinned && sdb__model_segment_cache(store->model, &cache) == SDB_OK)
        sdb_cache_unpin(cache, pinned);
}
