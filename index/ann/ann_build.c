/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ann_build.c: creates an index on the rows that a table already has.
 *
 * The first pass draws a sample of codes, which takes at most a quarter of cache_bytes. The second
 * gives each row to the nearest of the sample's centroids. A sample of all rows makes it needless,
 * except for an index with derived codes, whose rowid sets are written in order.
 */
#include "engine/base/status.h"
#include "index/ann/ann_rowset.h"
#include "index/kv/core/above.h"
#include "index/kv/core/shared_budget.h"

enum { SAMPLE_CACHE_SHARE = 4, SAMPLE_PER_PARTITION = 128, SAMPLE_CODES_MAX = 1 << 28 };

struct ann_builder {
    struct ann *ann;
    sdb_txn *txn;
    const struct ann_rows *rows;
    struct ann_clusterer clusterer;
    uint64_t count; /* of rows with a vector */
    struct buffer codes, rowids; /* the sample, in random order */
    size_t sampled, capacity;
    size_t partitions;
    uint8_t *centroids;
    uint32_t *sizes;
    struct ann_chunk *chunks; /* with derived codes: one for each partition, then the locations */
};

static sdb_status encode_row(struct ann *ann, int64_t rowid, const struct embedding *vector,
                             uint8_t *out_code)
{
    const sdb_status status = sdb__ann_encode(&ann->encoder, vector, out_code);

    return status == SDB_INVALID ? sdb__status_add(status, "row %lld", (long long)rowid) : status;
}

/* Reservoir sampling, combined with a shuffle so that any prefix is a sample too. */
static sdb_status sample_row(struct ann_builder *b, int64_t rowid, const struct embedding *vector)
{
    const struct ann_store *store = &b->ann->store;
    const size_t size = store->shape.code_bytes;
    const uint64_t place = sdb__ann_random(&b->clusterer, ++b->count);

    if (place >= b->capacity) return SDB_OK;
    if (b->sampled < b->capacity) {
        TRY(sdb__buffer_reserve(store->allocator, &b->codes, (b->sampled + 1) * size));
        TRY(sdb__buffer_reserve(store->allocator, &b->rowids, (b->sampled + 1) * sizeof rowid));
        memmove(b->codes.data + b->sampled * size, b->codes.data + place * size, size);
        memmove(b->rowids.data + b->sampled * sizeof rowid, b->rowids.data + place * sizeof rowid,
                sizeof rowid);
        b->sampled++;
    }
    memcpy(b->rowids.data + place * sizeof rowid, &rowid, sizeof rowid);
    return encode_row(b->ann, rowid, vector, b->codes.data + place * size);
}

static sdb_status draw_sample(struct ann_builder *b)
{
    struct embedding vector;
    sdb_status status;
    int64_t rowid;

    while ((status = b->rows->next(b->rows->context, &rowid, &vector)) == SDB_OK)
        TRY(vector.data ? sample_row(b, rowid, &vector)
                        : sdb__ann_insert(b->ann, b->txn, rowid, NULL));
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status choose_centroids(struct ann_builder *b)
{
    const struct ann_store *store = &b->ann->store;
    const uint64_t wanted = 1 + b->count / sdb__ann_target_size(&store->shape, b->count);
    size_t used;

    b->partitions = wanted < b->sampled ? (size_t)wanted : b->sampled;
    used = b->partitions * SAMPLE_PER_PARTITION;
    b->centroids = sdb__mem_zalloc(store->allocator, b->partitions, store->shape.centroid_bytes);
    b->sizes = sdb__mem_zalloc(store->allocator, b->partitions, sizeof *b->sizes);
    if (!b->centroids || !b->sizes) return SDB_NOMEM;
    return sdb__ann_train(&b->clusterer, store->allocator, &b->rows->poll, b->codes.data,
                          used < b->sampled ? used : b->sampled, b->partitions, b->centroids);
}

static sdb_status flush_built_chunk(const struct ann_builder *b, size_t number)
{
    const struct ann_key set = number == b->partitions
                                   ? ann_tag_key(ANN_LOCATION)
                                   : ann_partition_key(ANN_ENTRY, (uint32_t)number);

    return sdb__ann_chunk_flush(&b->ann->store, b->txn, set, &b->chunks[number]);
}

static sdb_status append_to_chunk(const struct ann_builder *b, size_t number, int64_t rowid,
                                  size_t partition)
{
    struct ann_chunk *chunk = &b->chunks[number];

    assert(!chunk->count || chunk->rowids[chunk->count - 1] < rowid);
    chunk->rowids[chunk->count] = rowid;
    chunk->partitions[chunk->count++] = (uint32_t)partition;
    return chunk->count == ANN_CHUNK_ROWS ? flush_built_chunk(b, number) : SDB_OK;
}

static sdb_status assign_code(struct ann_builder *b, int64_t rowid, const uint8_t *code)
{
    size_t partition;

    TRY(ann_poll(&b->rows->poll));
    sdb__ann_decode(&b->ann->store.shape, code, &b->clusterer.point);
    partition = sdb__ann_nearest(&b->clusterer, b->centroids, b->partitions, NULL);
    b->sizes[partition]++;
    if (!b->chunks)
        return sdb__ann_write_entry(&b->ann->store, b->txn, (uint32_t)partition, rowid, code);
    TRY(append_to_chunk(b, partition, rowid, partition));
    return append_to_chunk(b, b->partitions, rowid, partition);
}

static sdb_status assign_sample(struct ann_builder *b)
{
    for (size_t i = 0; i < b->sampled; i++) {
        int64_t rowid;

        memcpy(&rowid, b->rowids.data + i * sizeof rowid, sizeof rowid);
        TRY(assign_code(b, rowid, b->codes.data + i * b->ann->store.shape.code_bytes));
    }
    return SDB_OK;
}

static sdb_status assign_rows(struct ann_builder *b)
{
    struct embedding vector;
    sdb_status status;
    int64_t rowid;

    sdb__buffer_done(b->ann->store.allocator, &b->codes);
    TRY(b->rows->rewind(b->rows->context));
    while ((status = b->rows->next(b->rows->context, &rowid, &vector)) == SDB_OK) {
        if (!vector.data) continue;
        TRY(encode_row(b->ann, rowid, &vector, b->ann->code));
        TRY(assign_code(b, rowid, b->ann->code));
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status assign_rows_to_sets(struct ann_builder *b)
{
    b->chunks = sdb__mem_zalloc(b->ann->store.allocator, b->partitions + 1, sizeof *b->chunks);
    if (!b->chunks) return SDB_NOMEM;
    TRY(assign_rows(b));
    for (size_t i = 0; i <= b->partitions; i++) TRY(flush_built_chunk(b, i));
    return SDB_OK;
}

static sdb_status write_partitions(const struct ann_builder *b)
{
    const struct ann_store *store = &b->ann->store;
    const size_t size = store->shape.centroid_bytes;
    const uint64_t stamp = sdb__model_next_id(store->model);

    for (uint32_t id = 0; id < b->partitions; id++) {
        if (!b->sizes[id]) continue;
        TRY(sdb__ann_put(store, b->txn, ann_partition_key(ANN_CENTROID, id),
                         b->centroids + id * size, size));
        TRY(sdb__ann_write_partition(store, b->txn, id,
                                     (struct ann_partition){b->sizes[id], stamp}));
    }
    return sdb__ann_write_meta(store, b->txn,
                               &(struct ann_meta){stamp, stamp, b->count,
                                                  .next_partition = (uint32_t)b->partitions});
}

static sdb_status run_builder(struct ann_builder *b)
{
    TRY(sdb__ann_clusterer_init(&b->clusterer, b->ann->store.allocator, &b->ann->store.shape));
    TRY(draw_sample(b));
    if (b->count) {
        TRY(choose_centroids(b));
        if (b->ann->store.is_derived) TRY(assign_rows_to_sets(b));
        else TRY(b->sampled == b->count ? assign_sample(b) : assign_rows(b));
    }
    return write_partitions(b);
}

sdb_status sdb__ann_build(struct ann *ann, sdb_txn *txn, const struct ann_rows *rows)
{
    const sdb_allocator *a = ann->store.allocator;
    const sdb_db *db = ann->store.model->db;
    const uint64_t budget =
        sdb__budget_part(db, sdb__db_options(db)->cache_bytes) / SAMPLE_CACHE_SHARE;
    const uint64_t capacity = 1 + budget / (ann->store.shape.code_bytes + sizeof(int64_t));
    struct ann_builder b = {.ann = ann, .txn = txn, .rows = rows};
    sdb_status status;

    b.capacity = (size_t)(capacity < SAMPLE_CODES_MAX ? capacity : SAMPLE_CODES_MAX);
    ann->store.is_derived = ann->wants_derived;
    status = run_builder(&b);
    sdb__ann_clusterer_done(&b.clusterer, a);
    sdb__buffer_done(a, &b.codes);
    sdb__buffer_done(a, &b.rowids);
    sdb__mem_free(a, b.centroids);
    sdb__mem_free(a, b.sizes);
    sdb__mem_free(a, b.chunks);
    return status;
}
