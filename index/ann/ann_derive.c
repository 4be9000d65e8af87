/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ann_derive.c: computes the codes of a partition from the table, for an index that stores none.
 *
 * A decoded partition is cached by its stamp, so every snapshot must derive the same codes for it.
 * The table has the vector that an entry was made of, unless the row has pending changes. The first
 * of those is then a deletion, which carries the old code.
 */
#include <stdatomic.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/ann/ann_store.h"

struct ann_deriver {
    const struct ann_table_reader *reader;
    void *table;
    struct ann_encoder encoder;
};

void sdb__ann_set_reader(struct model *model, const struct ann_table_reader *reader)
{
    struct ann_shared *shared = model->state;

    atomic_store(&shared->reader, reader);
}

void sdb__ann_release_table(struct ann_store *store)
{
    struct ann_deriver *d = store->deriver;

    if (!d) return;
    if (d->table) d->reader->close(d->table);
    sdb__ann_encoder_done(&d->encoder, store->allocator);
    sdb__mem_free(store->allocator, d);
    store->deriver = NULL;
}

static sdb_status open_deriver(struct ann_store *store, sdb_txn *txn)
{
    struct ann_shared *shared = store->model->state;
    struct ann_deriver *d = store->deriver = sdb__mem_zalloc(store->allocator, 1, sizeof *d);

    if (!d) return SDB_NOMEM;
    d->reader = atomic_load(&shared->reader);
    if (!d->reader) return sdb__ann_corrupt("its header does not match its definition");
    TRY(sdb__ann_encoder_init(&d->encoder, store->allocator, &store->shape));
    return d->reader->open(store->model->db, txn, store->keyspace, &d->table);
}

static sdb_status code_from_table(struct ann_deriver *d, sdb_txn *txn, int64_t rowid,
                                  uint8_t *out_code)
{
    struct embedding vector;
    sdb_status status = d->reader->read(d->table, txn, rowid, d->encoder.shape.space, &vector);

    if (status == SDB_OK) status = sdb__ann_encode(&d->encoder, &vector, out_code);
    if (status != SDB_NOTFOUND && status != SDB_INVALID) return status;
    return sdb__ann_corrupt("it lists a row that has no valid vector");
}

/* Entries and pending changes are both in rowid order, so most entries need no seek. */
static sdb_status derive_each_code(const struct ann_store *store, sdb_txn *txn, sdb_cursor *pending,
                                   struct ann_entries *entries)
{
    const size_t size = store->shape.code_bytes;
    bool has_change = !MUTANT(vector_codes_ignore_pending_changes);
    int64_t changed_row = 0;
    sdb_slice key, value = {0};

    for (size_t i = 0; i < entries->count; i++) {
        const int64_t rowid = entries->rowids[i];

        if (has_change && (i == 0 || changed_row <= rowid)) {
            const struct ann_key row = ann_row_key(ANN_PENDING, rowid);
            const sdb_status status = sdb_cursor_seek(pending, ann_key_slice(&row), &key, &value);

            if (status < SDB_OK) return status;
            has_change = status == SDB_OK;
            if (has_change) TRY(sdb__ann_check_pending(store, key, value));
            if (has_change) changed_row = ann_key_rowid(key, 1);
        }
        if (!has_change || changed_row != rowid)
            TRY(code_from_table(store->deriver, txn, rowid, entries->codes + i * size));
        else if (value.size > size) memcpy(entries->codes + i * size, value.data, size);
        else return sdb__ann_corrupt("a changed row lacks its old code");
    }
    return SDB_OK;
}

sdb_status sdb__ann_derive_entries(struct ann_store *store, sdb_txn *txn,
                                   struct ann_entries *entries)
{
    const unsigned tracking = sdb__model_untracked_begin(txn);
    sdb_status status = store->deriver ? SDB_OK : open_deriver(store, txn);
    sdb_cursor *pending = NULL;

    assert(store->is_derived);
    if (status == SDB_OK) status = sdb__ann_cursor(store, txn, ann_tag_key(ANN_PENDING), &pending);
    if (status == SDB_OK) status = derive_each_code(store, txn, pending, entries);
    sdb_cursor_close(pending);
    sdb__model_untracked_end(txn, tracking);
    if (status != SDB_OK) sdb__ann_release_table(store);
    return status;
}
