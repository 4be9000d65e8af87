/* SPDX-License-Identifier: Apache-2.0 */
/* ann_rowset.c: see ann_rowset.h. A chunk's key ends with its bound, so one seek finds a rowid. */
#include "index/ann/ann_rowset.h"

#include "engine/base/status.h"

enum { CHUNK_UNDERFULL = ANN_CHUNK_ROWS / 4 };

static bool take_chunk_varint(const uint8_t **at, const uint8_t *end, uint64_t *out)
{
    const size_t size = sdb__varint_get(*at, end, out);

    *at += size;
    return size != 0;
}

static bool parse_rowid_chunk(sdb_slice key, sdb_slice value, struct ann_chunk *out)
{
    const bool has_partitions = *(const uint8_t *)key.data == ANN_LOCATION;
    const size_t key_size = has_partitions ? ANN_ROW_KEY_SIZE : ANN_ENTRY_KEY_SIZE;
    int64_t previous = 0;

    out->count = 0;
    if (key.size != key_size || !value.size) return false;
    out->bound = ann_key_rowid(key, key_size - sizeof out->bound);
    for (const uint8_t *at = value.data, *end = at + value.size; at < end; out->count++) {
        uint64_t delta, partition = 0;
        int64_t rowid;

        if (out->count == ANN_CHUNK_ROWS || !take_chunk_varint(&at, end, &delta) ||
            (has_partitions && !take_chunk_varint(&at, end, &partition)))
            return false;
        rowid = (int64_t)((uint64_t)previous + delta);
        if ((out->count && rowid <= previous) || partition > UINT32_MAX) return false;
        out->rowids[out->count] = previous = rowid;
        out->partitions[out->count] = (uint32_t)partition;
    }
    return previous <= out->bound;
}

sdb_status sdb__ann_chunk_decode(sdb_slice key, sdb_slice value, struct ann_chunk *out)
{
    assert(key.size);
    if (parse_rowid_chunk(key, value, out)) return SDB_OK;
    return sdb__ann_corrupt("a list of rowids is invalid");
}

static sdb_status store_rowid_chunk(const struct ann_store *store, sdb_txn *txn, struct ann_key set,
                                    const struct ann_chunk *chunk)
{
    uint8_t bytes[ANN_CHUNK_ROWS * 2 * VARINT_MAX];
    uint64_t previous = 0;
    size_t size = 0;

    assert(chunk->count && chunk->rowids[chunk->count - 1] <= chunk->bound);
    for (size_t i = 0; i < chunk->count; i++) {
        size += sdb__varint_put(bytes + size, (uint64_t)chunk->rowids[i] - previous);
        previous = (uint64_t)chunk->rowids[i];
        if (set.bytes[0] == ANN_LOCATION)
            size += sdb__varint_put(bytes + size, chunk->partitions[i]);
    }
    return sdb__ann_put(store, txn, ann_key_add_rowid(set, chunk->bound), bytes, size);
}

sdb_status sdb__ann_chunk_flush(const struct ann_store *store, sdb_txn *txn, struct ann_key set,
                                struct ann_chunk *chunk)
{
    if (!chunk->count) return SDB_OK;
    chunk->bound = chunk->rowids[chunk->count - 1];
    TRY(store_rowid_chunk(store, txn, set, chunk));
    chunk->count = 0;
    return SDB_OK;
}

/* Reads the chunk that a rowid belongs in. Above the last bound, that is a new, empty one. */
static sdb_status seek_rowid_chunk(const struct ann_store *store, sdb_txn *txn, struct ann_key set,
                                   int64_t rowid, struct ann_chunk *out)
{
    const struct ann_key wanted = ann_key_add_rowid(set, rowid);
    const unsigned tracking = sdb__model_untracked_begin(txn);
    sdb_cursor *cursor = NULL;
    sdb_status status = sdb__ann_cursor(store, txn, set, &cursor);
    sdb_slice key, value;

    out->bound = INT64_MAX;
    out->count = 0;
    if (status == SDB_OK) status = sdb_cursor_seek(cursor, ann_key_slice(&wanted), &key, &value);
    if (status == SDB_OK) status = sdb__ann_chunk_decode(key, value, out);
    sdb_cursor_close(cursor);
    sdb__model_untracked_end(txn, tracking);
    return status == SDB_END ? SDB_OK : status;
}

/* *out_at is where the rowid is, or would be inserted. */
static bool chunk_has_rowid(const struct ann_chunk *chunk, int64_t rowid, size_t *out_at)
{
    size_t at = 0;

    while (at < chunk->count && chunk->rowids[at] < rowid) at++;
    *out_at = at;
    return at < chunk->count && chunk->rowids[at] == rowid;
}

/* Replaces the rows of `to` from `at` on with those of `from` from `first` on. They may overlap. */
static void move_chunk_tail(struct ann_chunk *to, size_t at, const struct ann_chunk *from,
                            size_t first)
{
    const size_t count = from->count - first;

    assert(first <= from->count && at + count <= ANN_CHUNK_ROWS);
    memmove(to->rowids + at, from->rowids + first, count * sizeof *to->rowids);
    memmove(to->partitions + at, from->partitions + first, count * sizeof *to->partitions);
    to->count = at + count;
}

sdb_status sdb__ann_rowset_get(const struct ann_store *store, sdb_txn *txn, struct ann_key set,
                               int64_t rowid, uint32_t *out_partition)
{
    struct ann_chunk chunk;
    size_t at;

    TRY(seek_rowid_chunk(store, txn, set, rowid, &chunk));
    if (!chunk_has_rowid(&chunk, rowid, &at)) return SDB_NOTFOUND;
    *out_partition = chunk.partitions[at];
    return SDB_OK;
}

/* Stores one part of a full chunk. The other, which contains position *at, remains in `chunk`. */
static sdb_status split_rowid_chunk(const struct ann_store *store, sdb_txn *txn, struct ann_key set,
                                    struct ann_chunk *chunk, size_t *at)
{
    const size_t cut = *at == chunk->count ? *at : chunk->count / 2; /* appends leave it full */
    struct ann_chunk upper = {.bound = chunk->bound};

    move_chunk_tail(&upper, 0, chunk, cut);
    chunk->count = cut;
    chunk->bound = chunk->rowids[cut - 1];
    if (*at < cut) return store_rowid_chunk(store, txn, set, &upper);
    TRY(store_rowid_chunk(store, txn, set, chunk));
    *chunk = upper;
    *at -= cut;
    return SDB_OK;
}

sdb_status sdb__ann_rowset_put(const struct ann_store *store, sdb_txn *txn, struct ann_key set,
                               int64_t rowid, uint32_t partition)
{
    struct ann_chunk chunk;
    size_t at;

    TRY(seek_rowid_chunk(store, txn, set, rowid, &chunk));
    if (!chunk_has_rowid(&chunk, rowid, &at)) {
        if (chunk.count == ANN_CHUNK_ROWS) TRY(split_rowid_chunk(store, txn, set, &chunk, &at));
        move_chunk_tail(&chunk, at + 1, &chunk, at);
    }
    chunk.rowids[at] = rowid;
    chunk.partitions[at] = partition;
    return store_rowid_chunk(store, txn, set, &chunk);
}

/* Takes over the rows and the key of the next chunk, if there is one and they fit. */
static sdb_status absorb_next_chunk(const struct ann_store *store, sdb_txn *txn, struct ann_key set,
                                    struct ann_chunk *chunk)
{
    struct ann_chunk next;

    if (chunk->bound == INT64_MAX) return SDB_OK;
    TRY(seek_rowid_chunk(store, txn, set, chunk->bound + 1, &next));
    if (!next.count || chunk->count + next.count > ANN_CHUNK_ROWS) return SDB_OK;
    TRY(sdb__ann_del(store, txn, ann_key_add_rowid(set, chunk->bound)));
    move_chunk_tail(chunk, chunk->count, &next, 0);
    chunk->bound = next.bound;
    return SDB_OK;
}

sdb_status sdb__ann_rowset_remove(const struct ann_store *store, sdb_txn *txn, struct ann_key set,
                                  int64_t rowid)
{
    struct ann_chunk chunk;
    size_t at;

    TRY(seek_rowid_chunk(store, txn, set, rowid, &chunk));
    if (!chunk_has_rowid(&chunk, rowid, &at))
        return sdb__ann_corrupt("an entry is not at its recorded location");
    move_chunk_tail(&chunk, at, &chunk, at + 1);
    if (!chunk.count) return sdb__ann_del(store, txn, ann_key_add_rowid(set, chunk.bound));
    if (chunk.count < CHUNK_UNDERFULL) TRY(absorb_next_chunk(store, txn, set, &chunk));
    return store_rowid_chunk(store, txn, set, &chunk);
}
