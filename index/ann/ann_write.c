/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ann_write.c: opening an index, and the writes of users' transactions.
 *
 * A change is appended to its row's pending changes, under the next sequence number. A step deletes
 * only the changes that it sees, and any later transaction that still sees one takes a higher
 * number. So the two never write the same key, and no counter is shared.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/ann/ann_store.h"
#include "index/kv/core/above.h"

sdb_status sdb__ann_open(sdb_keyspace *keyspace, const struct ann_shape *shape, struct ann **out)
{
    struct model *model;
    struct ann *ann;
    sdb_status status;

    TRY(sdb__model_open(keyspace, &sdb__ann_model_type, &model));
    ann = sdb__mem_zalloc(model->allocator, 1, sizeof *ann + shape->code_bytes + 1);
    if (!ann) return SDB_NOMEM;
    ann->store = (struct ann_store){.model = model, .allocator = model->allocator,
                                    .keyspace = keyspace, .shape = *shape};
    ann->code = (uint8_t *)(ann + 1);
    status = sdb__ann_encoder_init(&ann->encoder, model->allocator, shape);
    if (status == SDB_OK) *out = ann;
    else sdb__ann_close(ann);
    return status;
}

void sdb__ann_close(struct ann *ann)
{
    if (!ann) return;
    assert(!ann->store.deriver);
    sdb__ann_encoder_done(&ann->encoder, ann->store.allocator);
    sdb__buffer_done(ann->store.allocator, &ann->store.value);
    sdb__mem_free(ann->store.allocator, ann);
}

void sdb__ann_use_derived_codes(struct ann *ann, const struct ann_table_reader *reader)
{
    ann->wants_derived = true;
    sdb__ann_set_reader(ann->store.model, reader);
}

sdb_status sdb__ann_clear(struct ann *ann, sdb_txn *txn)
{
    uint64_t stamp;

    TRY(sdb__txn_claim(txn, ann->store.keyspace));
    TRY(sdb_del_range(txn, ann->store.keyspace, NULL));
    ann->store.is_derived = ann->wants_derived;
    stamp = sdb__model_next_id(ann->store.model);
    return sdb__ann_write_meta(&ann->store, txn,
                               &(struct ann_meta){.stamp = stamp, .layout_stamp = stamp});
}

static sdb_status next_sequence(const struct ann_store *store, sdb_txn *txn, struct ann_key row,
                                uint64_t *out)
{
    const unsigned tracking = sdb__model_untracked_begin(txn);
    sdb_cursor *cursor = NULL;
    sdb_status status = sdb__ann_cursor(store, txn, row, &cursor);
    sdb_slice key;

    *out = 0;
    if (status == SDB_OK) status = sdb_cursor_last(cursor, &key, NULL);
    if (status == SDB_OK && key.size != ANN_PENDING_KEY_SIZE)
        status = sdb__ann_corrupt("a pending change is invalid");
    if (status == SDB_OK && !MUTANT(vector_change_reuses_its_key))
        *out = ann_key_number(key, ANN_ROW_KEY_SIZE) + 1;
    sdb_cursor_close(cursor);
    sdb__model_untracked_end(txn, tracking);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status append_change(struct ann *ann, sdb_txn *txn, int64_t rowid, size_t code_bytes)
{
    const struct ann_key row = ann_row_key(ANN_PENDING, rowid);
    uint64_t sequence;

    TRY(next_sequence(&ann->store, txn, row, &sequence));
    return sdb__ann_put(&ann->store, txn, ann_key_add_number(row, sequence), ann->code, code_bytes);
}

sdb_status sdb__ann_insert(struct ann *ann, sdb_txn *txn, int64_t rowid,
                           const struct embedding *vector)
{
    if (!vector) return sdb__ann_put(&ann->store, txn, ann_row_key(ANN_NULL, rowid), NULL, 0);
    TRY(sdb__ann_encode(&ann->encoder, vector, ann->code));
    return append_change(ann, txn, rowid, ann->store.shape.code_bytes);
}

sdb_status sdb__ann_delete(struct ann *ann, sdb_txn *txn, int64_t rowid, bool has_vector)
{
    if (!has_vector) return sdb__ann_del(&ann->store, txn, ann_row_key(ANN_NULL, rowid));
    assert(!ann->wants_derived);
    return append_change(ann, txn, rowid, 0);
}

sdb_status sdb__ann_delete_derived(struct ann *ann, sdb_txn *txn, int64_t rowid,
                                   const struct embedding *old)
{
    TRY(sdb__ann_encode(&ann->encoder, old, ann->code));
    return append_change(ann, txn, rowid, ann->store.shape.code_bytes + 1);
}

sdb_status sdb__ann_schedule(struct ann *ann, sdb_txn *txn, uint64_t changes)
{
    const struct ann_key prefix = ann_tag_key(ANN_PENDING);
    uint64_t pending = 0;

    /* An index that was dropped meanwhile needs no merge, and the commit reports the conflict. */
    if (changes < ANN_MERGE_OVERDUE) {
        const sdb_status status = sdb_count_approx(
            ann->store.keyspace, &(sdb_range){.prefix = ann_key_slice(&prefix)}, &pending);

        if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    }
    pending += changes;
    return sdb__model_schedule(ann->store.model, txn,
                               pending >= ANN_MERGE_OVERDUE ? MODEL_OVERDUE
                               : pending >= ANN_MERGE_DUE   ? MODEL_DUE : MODEL_IDLE);
}

sdb_status sdb__ann_merge(sdb_keyspace *keyspace, const struct ann_table_reader *reader)
{
    struct model *model;

    TRY(sdb__model_open(keyspace, &sdb__ann_model_type, &model));
    sdb__ann_set_reader(model, reader);
    return sdb__model_maintain(keyspace, 1);
}

sdb_status sdb__ann_open_nulls(struct ann *ann, sdb_txn *txn, sdb_cursor **out)
{
    return sdb__ann_cursor(&ann->store, txn, ann_tag_key(ANN_NULL), out);
}

sdb_status sdb__ann_next_null(sdb_cursor *cursor, int64_t *out_rowid)
{
    sdb_slice key;

    TRY(sdb_cursor_next(cursor, &key, NULL));
    if (key.size != ANN_ROW_KEY_SIZE) return sdb__ann_corrupt("the key of a NULL row is invalid");
    *out_rowid = ann_key_rowid(key, 1);
    return SDB_OK;
}
