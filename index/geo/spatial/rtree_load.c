/* SPDX-License-Identifier: Apache-2.0 */
/*
 * rtree_load.c: bulk loading in bounded memory.
 *
 * Entries that fit in the write buffer are sorted there. Otherwise they take two passes through the
 * external sorter, because the Hilbert grid is known only after the last entry: the first pass
 * stores them in chunks, and the second sorts them.
 */
#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/geo/spatial/rtree_inner.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_state.h"
#include "index/kv/extras/sorter.h"

enum { CHUNK_ENTRIES = 1024, SPOOL_BYTES = 1024 * 1024, SORT_BYTES = 8 * 1024 * 1024 };

struct load {
    const struct rtree_io *io;
    struct rtree_changes entries; /* not spooled yet */
    struct hilbert_grid grid;     /* of those that are */
    struct sorter *spool, *sorter;
    uint64_t count;
};

static sdb_status new_sorter(const struct load *load, uint64_t memory, struct sorter **out)
{
    sdb_db *db = load->io->txn->db;

    return sdb__sorter_new(db, sdb__sorter_has_file(db) ? memory : UINT64_MAX, UINT64_MAX, out);
}

static sdb_status spool_entries(struct load *load)
{
    const struct rtree_shape *shape = &load->io->tree->shape;
    const struct rtree_changes *entries = &load->entries;

    if (!load->spool) TRY(new_sorter(load, SPOOL_BYTES, &load->spool));
    for (size_t i = 0; i < entries->count; i++)
        sdb__hilbert_grid_extend(&load->grid, shape,
                                 rtree_entry_at(shape, entries->entries, i)->box);
    for (size_t i = 0; i < entries->count; i += CHUNK_ENTRIES) {
        size_t count = entries->count - i < CHUNK_ENTRIES ? entries->count - i : CHUNK_ENTRIES;

        TRY(sdb__sorter_add(load->spool, (sdb_slice){"", 1},
                            (sdb_slice){rtree_entry_at(shape, entries->entries, i),
                                        count * rtree_entry_size(shape)}));
    }
    load->entries.count = 0;
    return SDB_OK;
}

static sdb_status gather(struct load *load, rtree_source_fn source, void *context)
{
    const struct rtree *tree = load->io->tree;
    int32_t box[RTREE_COLUMNS_MAX];
    sdb_status status;
    int64_t id;

    while ((status = source(context, &id, box)) == SDB_OK) {
        TRY(rtree_poll(load->io));
        if (load->entries.count == tree->buffer_limit) TRY(spool_entries(load));
        TRY(sdb__rtree_changes_reserve(tree, &load->entries, load->entries.count + 1));
        rtree_changes_add(&tree->shape, &load->entries, false, id, box);
        load->count++;
    }
    return status == SDB_END ? SDB_OK : status;
}

/* The sorter's values are not aligned. */
union aligned_entry {
    struct rtree_entry entry;
    uint8_t bytes[sizeof(struct rtree_entry) + RTREE_COLUMNS_MAX * sizeof(int32_t)];
};

static sdb_status sort_spool(struct load *load)
{
    const struct rtree_shape *shape = &load->io->tree->shape;
    size_t size = rtree_entry_size(shape);
    union aligned_entry e;
    sdb_slice key, chunk;
    sdb_status status;

    TRY(spool_entries(load));
    sdb__rtree_changes_done(load->io->tree, &load->entries);
    sdb__hilbert_grid_finish(&load->grid, shape);
    TRY(new_sorter(load, SORT_BYTES, &load->sorter));
    TRY(sdb__sorter_open(load->spool));
    while ((status = sdb__sorter_next(load->spool, &key, &chunk)) == SDB_OK) {
        for (size_t at = 0; at < chunk.size; at += size) {
            uint64_t position;

            memcpy(e.bytes, (const uint8_t *)chunk.data + at, size);
            position = htobe64(sdb__hilbert_key(&load->grid, shape, e.entry.box, 64));
            TRY(sdb__sorter_add(load->sorter, (sdb_slice){&position, sizeof position},
                                (sdb_slice){e.bytes, size}));
            TRY(rtree_poll(load->io));
        }
    }
    return status == SDB_END ? sdb__sorter_open(load->sorter) : status;
}

static sdb_status write_run(const struct rtree_io *io, void *context)
{
    struct rtree_run run = {.id = sdb__model_next_id(io->tree->model)};
    struct rtree_packer packer = {.io = io};
    const struct load *load = context;
    union aligned_entry e;
    sdb_slice key, value;
    sdb_status status;

    if (!load->sorter) return sdb__rtree_pack_run(io, &load->entries, run.id);
    while ((status = sdb__sorter_next(load->sorter, &key, &value)) == SDB_OK) {
        memcpy(e.bytes, value.data, rtree_entry_size(&io->tree->shape));
        status = sdb__rtree_packer_add(&packer, &e.entry);
        if (status != SDB_OK) break;
    }
    if (status == SDB_END) status = sdb__rtree_packer_finish(&packer, &run.entries);
    if (status == SDB_OK) status = sdb__rtree_put_run(io, &run);
    sdb__rtree_unpin(io->tree, &run.entries.pin);
    sdb__rtree_packer_done(&packer);
    return status;
}

sdb_status sdb__rtree_load(const struct rtree_io *io, rtree_source_fn source, void *context)
{
    struct load load = {.io = io};
    sdb_status status;

    TRY(sdb__rtree_reserve(io, 0));
    TRY(sdb__rtree_flush(io)); /* earlier deletes must be in an earlier run */
    sdb__hilbert_grid_init(&load.grid);
    status = gather(&load, source, context);
    if (status == SDB_OK && load.spool) status = sort_spool(&load);
    sdb__sorter_free(load.spool);
    if (status == SDB_OK && load.count) status = sdb__rtree_schedule(io, load.count, 0);
    if (status == SDB_OK && load.count) status = sdb__rtree_atomically(io, write_run, &load);
    sdb__sorter_free(load.sorter);
    sdb__rtree_changes_done(io->tree, &load.entries);
    return status;
}
