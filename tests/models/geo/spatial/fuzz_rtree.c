/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_rtree.c: any bytes as the stored runs and nodes of an R-tree.
 *
 * The first byte selects the shape. Records follow: a byte with the kind in its top bit (0: a run,
 * 1: a node) and the id below, a size byte, and the value. Searches, the check and
 * maintenance must succeed or report corruption. If the check passes before and after maintenance,
 * the number of entries must be the same.
 */
#include <stdlib.h>
#include <sdb/sdb.h>

#include "index/geo/spatial/rtree_inner.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition) abort();
}

static bool succeeds(sdb_status status)
{
    require(status >= SDB_OK || status == SDB_CORRUPT || status == SDB_LIMIT);
    return status == SDB_OK;
}

static void store(sdb_db *db, sdb_keyspace *keyspace, const uint8_t *data, size_t size)
{
    sdb_txn *txn;

    require(sdb_txn_begin(db, SDB_TXN_WRITE, &txn) == SDB_OK);
    for (size_t at = 0; at + 2 <= size && at + 2 + data[at + 1] <= size; at += 2u + data[at + 1]) {
        uint8_t key[RTREE_KEY_SIZE], kind = data[at] & 0x80 ? RTREE_KEY_NODE : RTREE_KEY_RUN;

        require(sdb_put(txn, keyspace, sdb__rtree_key(key, kind, data[at] & 0x7f),
                        (sdb_slice){data + at + 2, data[at + 1]}) == SDB_OK);
    }
    require(sdb_txn_commit(txn) == SDB_OK);
}

static void search(const struct rtree_io *io)
{
    int32_t box[RTREE_COLUMNS_MAX];
    struct rtree_cursor *cursor;
    struct rtree_filter filter;
    double distance;
    unsigned count;
    int64_t id;

    sdb__rtree_filter_all(&filter);
    filter.low[1] = 0;
    require(sdb__rtree_cursor_new(io->tree, &cursor) == SDB_OK);
    if (succeeds(sdb__rtree_search(cursor, io, &filter)))
        while (succeeds(sdb__rtree_next(cursor, 1, &id, box, &count))) require(box[1] >= 0);
    if (succeeds(sdb__rtree_search_nearest(cursor, io, &(struct rtree_metric){0})))
        while (succeeds(sdb__rtree_next_nearest(cursor, &id, box, &distance)))
            require(distance >= 0);
    sdb__rtree_cursor_free(cursor);
}

static void exercise(sdb_db *db, struct rtree_io *io)
{
    struct rtree_report before, after;
    bool is_sound;

    require(sdb_txn_begin(db, SDB_TXN_WRITE, &io->txn) == SDB_OK);
    require(sdb__rtree_create(io) == SDB_OK);
    search(io);
    is_sound = succeeds(sdb__rtree_check(io, &before));
    require(sdb_txn_commit(io->txn) == SDB_OK);
    if (!succeeds(sdb__rtree_fold_all(io->tree))) return;
    require(sdb_txn_begin(db, SDB_TXN_READ, &io->txn) == SDB_OK);
    search(io);
    if (succeeds(sdb__rtree_check(io, &after)) && is_sound)
        require(after.entries.count == before.entries.count && !after.deltas);
    sdb_txn_abort(io->txn);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sdb_options options = SDB_OPTIONS_INIT;
    struct rtree_io io = {0};
    struct rtree_shape shape;
    sdb_keyspace *keyspace;
    sdb_db *db;

    if (!size) return 0;
    options.cache_bytes = UINT64_C(1) << 20;
    options.flags = SDB_OPEN_NO_THREADS;
    require(sdb_open(":memory:", &options, &db) == SDB_OK);
    require(sdb_keyspace_open(db, "tree", 0, &keyspace) == SDB_OK);
    store(db, keyspace, data + 1, size - 1);
    shape = (struct rtree_shape){1u + (data[0] & 7) % RTREE_DIMENSIONS_MAX,
                                 RTREE_CAPACITY_MIN + (data[0] >> 4u), data[0] & 8};
    require(sdb__rtree_open(keyspace, &shape, &io.tree) == SDB_OK);
    exercise(db, &io);
    sdb__rtree_close(io.tree);
    require(sdb_close(db) == SDB_OK);
    return 0;
}
