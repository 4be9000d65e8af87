/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_writer.c: a transaction's writes to an index.
 *
 * A flush writes one segment under a new id, and a lock key for each rowid. The segment has a
 * tombstone for each of these rowids that was live before, so no stored key is changed.
 *
 * A transaction that flushes often merges its own small segments. No other transaction can see
 * them, so that cannot conflict.
 */
#include "index/inverted/store/inv_writer.h"

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "index/inverted/store/inv_buffer.h"
#include "index/inverted/store/inv_merge.h"
#include "index/inverted/store/inv_remove.h"
#include "index/kv/core/above.h"

enum {
    OWN_MERGE_BYTES_MAX = 4 * 1024 * 1024, /* larger merges are left to the background */
    /* The write set spills at these sizes, beside a full buffer and beside small ones. */
    TXN_MEMORY_BYTES = 16 * 1024 * 1024,
    TXN_MEMORY_ALONE_BYTES = 40 * 1024 * 1024
};

struct inv_writer {
    struct inv_index index;
    struct model *model;
    sdb_txn *txn;
    size_t buffer_limit;
    struct inv_buffer buffer;
    bool in_document;
    int64_t rowid; /* of the open document */
    /* The transaction's view, or NULL. It is current if no id has been drawn after view_id. */
    struct inv_view *view;
    uint64_t view_id;
    /* The buffer had marked_ops operations at the mark. A flush moves them to `saved`. */
    bool has_mark, flushed_since_mark;
    size_t marked_ops;
    struct inv_buffer saved;
};

static uint64_t hash_seed(struct model *model)
{
    struct inv_shared *shared = model->state;

    if (!atomic_load(&shared->seed)) atomic_store(&shared->seed, sdb__random_seed());
    return atomic_load(&shared->seed);
}

sdb_status sdb__inv_writer_open(sdb_txn *txn, const struct inv_index *index,
                                struct inv_writer **out_writer)
{
    struct inv_writer *w;
    struct model *model;

    TRY(sdb__inv_model_open(index, &model));
    TRY(sdb__model_may_write(model, txn));
    w = sdb__mem_alloc(model->allocator, sizeof *w);
    if (!w) return SDB_NOMEM;
    *w = (struct inv_writer){.index = *index,
                             .model = model,
                             .txn = txn,
                             .buffer_limit = sdb__inv_tuning(model).buffer_bytes,
                             .buffer = {.allocator = model->allocator, .seed = hash_seed(model)}};
    w->saved = w->buffer;
    *out_writer = w;
    return SDB_OK;
}

static void forget_view(struct inv_writer *w)
{
    sdb__inv_view_release(w->view);
    w->view = NULL;
}

void sdb__inv_writer_close(struct inv_writer *writer)
{
    if (!writer) return;
    forget_view(writer);
    sdb__inv_buffer_done(&writer->buffer);
    sdb__inv_buffer_done(&writer->saved);
    sdb__mem_free(writer->buffer.allocator, writer);
}

static void abandon_document(struct inv_writer *w)
{
    if (w->in_document) sdb__inv_buffer_truncate(&w->buffer, w->buffer.op_count);
    w->in_document = false;
}

static sdb_status need_view(struct inv_writer *w)
{
    const uint64_t id = sdb__model_current_id(w->model);
    struct inv_view *view;

    if (w->view && w->view_id == id) return SDB_OK;
    forget_view(w);
    TRY(sdb__inv_view_open(w->model, w->txn, &w->index, &view));
    w->view = view;
    w->view_id = id;
    return SDB_OK;
}

/* Ignores the buffer. */
static sdb_status is_stored(struct inv_writer *w, int64_t rowid, bool *out_found)
{
    uint32_t ordinal;
    size_t member;
    const sdb_status status =
        sdb__inv_members_find(w->view->members, w->view->count, w->txn, rowid, &member, &ordinal);

    *out_found = status == SDB_OK && !inv_member_is_deleted(&w->view->members[member], ordinal);
    return status == SDB_NOTFOUND ? SDB_OK : status;
}

/* ---- marks -------------------------------------------------------------------------------- */

/* Empties the buffer, but keeps what a rollback to the mark would restore. */
static void empty_buffer(struct inv_writer *w)
{
    if (w->has_mark && !w->flushed_since_mark && w->marked_ops && !MUTANT(marked_buffer_lost)) {
        w->saved = w->buffer;
        w->buffer = (struct inv_buffer){.allocator = w->saved.allocator, .seed = w->saved.seed};
    } else {
        sdb__inv_buffer_reset(&w->buffer);
    }
    w->flushed_since_mark = w->has_mark;
}

void sdb__inv_writer_mark(struct inv_writer *writer)
{
    sdb__inv_writer_release(writer);
    writer->has_mark = true;
    writer->marked_ops = writer->buffer.op_count;
}

void sdb__inv_writer_release(struct inv_writer *writer)
{
    abandon_document(writer);
    if (writer->flushed_since_mark) sdb__inv_buffer_done(&writer->saved);
    writer->has_mark = writer->flushed_since_mark = false;
}

void sdb__inv_writer_rollback_to_mark(struct inv_writer *writer)
{
    abandon_document(writer);
    if (!writer->has_mark) return;
    if (writer->flushed_since_mark) {
        const struct inv_buffer later = writer->buffer;

        writer->buffer = writer->saved;
        writer->saved = later;
        forget_view(writer);
    }
    if (writer->marked_ops < writer->buffer.op_count)
        sdb__inv_buffer_truncate(&writer->buffer, writer->marked_ops);
    sdb__inv_writer_release(writer);
}

void sdb__inv_writer_discard(struct inv_writer *writer)
{
    abandon_document(writer);
    empty_buffer(writer);
    forget_view(writer);
}

/* ---- merging within the transaction ------------------------------------------------------- */

/* Puts the segment that a builder has written in place of some members of the view. */
static sdb_status splice_output(struct inv_writer *w, const struct inv_builder *builder,
                                size_t first, size_t count)
{
    struct inv_stored *stored = NULL;
    sdb_status status;

    if (!inv_builder_is_empty(builder))
        TRY(sdb__inv_stored_open(w->txn, w->index.keyspace, w->model->allocator, builder->rank,
                                 builder->id, &stored));
    status = sdb__inv_view_splice(&w->view, w->txn, first, count, stored);
    sdb__inv_stored_release(stored);
    return status;
}

static sdb_status delete_own_segment(struct inv_writer *w, const struct inv_stored *stored)
{
    const struct inv_key key = inv_segment_key(stored->rank, stored->id);
    size_t budget = SIZE_MAX;

    if (stored->chunk_size) TRY(sdb__inv_delete_chunks(w->model, w->txn, stored->id, &budget));
    return sdb__del_known(w->txn, w->index.keyspace, inv_key_slice(&key));
}

static sdb_status merge_own(struct inv_writer *w, struct inv_span span)
{
    struct inv_merge *merge;
    sdb_status status;

    sdb__model_limit_txn_memory(w->txn, TXN_MEMORY_ALONE_BYTES);
    TRY(sdb__inv_merge_plan(w->model, w->txn, w->view->members + span.first, span.count,
                            sdb__model_next_id(w->model), &merge));
    status = sdb__inv_merge_restore(merge, w->txn, NULL);
    if (status == SDB_OK) status = sdb__inv_merge_run(merge, UINT64_MAX);
    for (size_t i = 0; i < span.count && status == SDB_OK; i++)
        status = delete_own_segment(w, merge->inputs[i].segment.stored);
    if (status == SDB_OK) status = splice_output(w, &merge->builder, span.first, span.count);
    sdb__inv_merge_free(merge);
    return status;
}

/* The segments from *out_first on are the transaction's own, and no reader uses their chunks. */
static sdb_status find_own(struct inv_writer *w, size_t *out_first)
{
    const uint64_t pinned_rank = sdb__inv_pinned_rank(w->model, w->txn);
    size_t first = w->view->count;

    for (; first > 0; first--) {
        const struct inv_stored *stored = w->view->members[first - 1].stored;
        const struct inv_key key = inv_segment_key(stored->rank, stored->id);
        const sdb_status status =
            sdb__model_is_committed(w->txn, w->index.keyspace, inv_key_slice(&key));

        if (status == SDB_OK || stored->rank <= pinned_rank) break;
        if (status != SDB_NOTFOUND) return status;
    }
    *out_first = first;
    return SDB_OK;
}

/* Does the due merges that are small and private, and schedules the others. */
static sdb_status merge_or_schedule(struct inv_writer *w)
{
    while (sdb__inv_policy_choose(w->view, 0, w->view->count).count) {
        struct inv_span span;
        size_t first;

        TRY(find_own(w, &first));
        span = sdb__inv_policy_choose(w->view, first, w->view->count);
        if (span.count == 0 || span.bytes > OWN_MERGE_BYTES_MAX)
            return sdb__model_schedule(w->model, w->txn, sdb__inv_policy_backlog(w->view));
        TRY(merge_own(w, span));
    }
    return SDB_OK;
}

/* ---- flushing ----------------------------------------------------------------------------- */

/* Locks each rowid, adds a tombstone if it is live, and keeps the documents in `ops`. */
static sdb_status write_deletions(struct inv_writer *w, struct inv_builder *builder,
                                  struct inv_sorted *ops, size_t *count)
{
    int64_t tombstones[INV_BLOCK];
    size_t documents = 0;
    uint32_t n = 0;

    for (size_t i = 0; i < *count; i++) {
        const struct inv_op *op = &w->buffer.ops[ops[i].number];
        const struct inv_key key = inv_lock_key(op->rowid);
        bool is_live;

        if (!MUTANT(rowid_not_locked))
            TRY(sdb__model_lock_key(w->txn, w->index.keyspace, inv_key_slice(&key)));
        TRY(is_stored(w, op->rowid, &is_live));
        if (is_live) tombstones[n++] = op->rowid;
        if (n == INV_BLOCK || (n && i + 1 == *count)) {
            TRY(sdb__inv_builder_rowids(builder, INV_TOMBSTONES, tombstones, n));
            n = 0;
        }
        if (!op->is_delete) ops[documents++] = ops[i];
    }
    *count = documents;
    return SDB_OK;
}

static sdb_status write_segment(struct inv_writer *w)
{
    const uint64_t id = sdb__model_next_id(w->model);
    struct inv_sorted *ops = NULL;
    struct inv_builder builder;
    size_t count = 0;
    sdb_status status = sdb__inv_builder_init(&builder, w->model, w->txn, &w->index, id, id);

    if (status == SDB_OK) status = sdb__inv_buffer_sort(&w->buffer, &ops, &count);
    if (status == SDB_OK) status = write_deletions(w, &builder, ops, &count);
    if (status == SDB_OK) status = sdb__inv_buffer_invert(&w->buffer, ops, count, &builder);
    if (status == SDB_OK) status = sdb__inv_builder_finish(&builder);
    if (status == SDB_OK) status = splice_output(w, &builder, w->view->count, 0);
    sdb__mem_free(w->model->allocator, ops);
    sdb__inv_builder_done(&builder);
    return status;
}

/* Loads the view, in which every id must be older than the next one. */
static sdb_status prepare_write(struct inv_writer *w)
{
    TRY(need_view(w));
    for (size_t i = 0; i < w->view->count; i++)
        sdb__model_reserve_id(w->model, w->view->members[i].stored->id);
    return SDB_OK;
}

sdb_status sdb__inv_writer_flush(struct inv_writer *writer)
{
    uint64_t savepoint;
    sdb_status status;

    abandon_document(writer);
    if (writer->buffer.op_count == 0) return SDB_OK;
    TRY(prepare_write(writer));
    TRY(sdb__model_atomic_begin(writer->txn, &savepoint));
    status = write_segment(writer);
    if (status == SDB_OK) status = merge_or_schedule(writer);
    writer->view_id = sdb__model_current_id(writer->model);
    if (status == SDB_OK)
        empty_buffer(writer);
    else
        forget_view(writer);
    return sdb__model_atomic_end(writer->txn, savepoint, status);
}

/* ---- documents ---------------------------------------------------------------------------- */

static sdb_status make_room(struct inv_writer *w)
{
    abandon_document(w);
    if (sdb__inv_buffer_bytes(&w->buffer) < w->buffer_limit) return SDB_OK;
    if (w->buffer.op_count == 0) { /* only the terms of abandoned documents */
        sdb__inv_buffer_reset(&w->buffer);
        return SDB_OK;
    }
    sdb__model_limit_txn_memory(w->txn, TXN_MEMORY_BYTES);
    return sdb__inv_writer_flush(w);
}

sdb_status sdb__inv_writer_begin(struct inv_writer *writer, int64_t rowid)
{
    TRY(make_room(writer));
    writer->in_document = true;
    writer->rowid = rowid;
    return SDB_OK;
}

static sdb_status no_document(void)
{
    return FAIL(SDB_INVALID, "no document has been begun");
}

sdb_status sdb__inv_writer_token(struct inv_writer *writer, const void *term, size_t size,
                                 uint32_t column, uint32_t offset)
{
    sdb_status status;

    if (!writer->in_document) return no_document();
    status = sdb__inv_buffer_token(&writer->buffer, term, size, inv_position(column, offset),
                                   writer->index.column_count);
    if (status != SDB_OK) abandon_document(writer);
    return status;
}

sdb_status sdb__inv_writer_end(struct inv_writer *writer)
{
    sdb_status status;

    if (!writer->in_document) return no_document();
    status = sdb__inv_buffer_add(&writer->buffer, writer->rowid, false);
    abandon_document(writer);
    return status;
}

sdb_status sdb__inv_writer_delete(struct inv_writer *writer, int64_t rowid)
{
    TRY(make_room(writer));
    return sdb__inv_buffer_add(&writer->buffer, rowid, true);
}

/* ---- reading ------------------------------------------------------------------------------ */

sdb_status sdb__inv_writer_contains(struct inv_writer *writer, int64_t rowid, bool *out_found)
{
    const struct inv_key key = inv_lock_key(rowid), all = inv_prefix_key(INV_KEY_LOCK);
    const struct inv_op *op;

    abandon_document(writer);
    TRY(sdb__inv_buffer_find(&writer->buffer, rowid, &op));
    *out_found = op && !op->is_delete;
    if (op) return SDB_OK;
    sdb__model_track(writer->txn, writer->index.keyspace, inv_key_slice(&key), inv_key_slice(&key));
    sdb__model_track(writer->txn, writer->index.keyspace, inv_key_slice(&all), inv_key_slice(&all));
    TRY(need_view(writer));
    return is_stored(writer, rowid, out_found);
}

sdb_status sdb__inv_writer_locate(struct inv_writer *writer, int64_t rowid,
                                  struct inv_location *out)
{
    struct inv_stored *stored;
    size_t member;
    bool is_live;

    TRY(sdb__inv_writer_contains(writer, rowid, &is_live));
    if (!is_live) return SDB_END;
    out->buffer = &writer->buffer;
    TRY(sdb__inv_buffer_find(&writer->buffer, rowid, &out->op));
    if (out->op) return SDB_OK;
    TRY(sdb__inv_members_find(writer->view->members, writer->view->count, writer->txn, rowid,
                              &member, &out->ordinal));
    stored = writer->view->members[member].stored;
    TRY(inv_table_need(stored, writer->txn, INV_TABLE_LENGTHS));
    TRY(sdb__inv_segment_init(&out->segment, stored, writer->txn));
    out->segment.lengths = inv_table(stored, INV_TABLE_LENGTHS);
    return SDB_OK;
}

/* Raises *rowid to the member's highest live one, if that is higher or none was found yet. */
static sdb_status raise_to_last(sdb_txn *txn, const struct inv_member *member, bool *found,
                                int64_t *rowid)
{
    uint32_t ordinal = member->stored->doc_count;
    struct inv_segment segment;

    if (member->deleted_count == ordinal || (*found && member->stored->last_rowid <= *rowid))
        return SDB_OK;
    while (inv_member_is_deleted(member, --ordinal))
        if (member->deleted->words[ordinal / 64] == UINT64_MAX) ordinal -= ordinal % 64;
    TRY(sdb__inv_segment_init(&segment, member->stored, txn));
    if (!*found || inv_segment_rowid(&segment, ordinal) > *rowid)
        *rowid = inv_segment_rowid(&segment, ordinal);
    *found = true;
    return SDB_OK;
}

/* The highest rowid that is live in storage or occurs in the buffer. */
static sdb_status highest_candidate(struct inv_writer *w, int64_t *out_rowid)
{
    bool found = w->buffer.op_count > 0;

    *out_rowid = found ? w->buffer.ops[w->buffer.op_count - 1].max_rowid : 0;
    TRY(need_view(w));
    for (size_t i = w->view->count; i-- > 0;)
        TRY(raise_to_last(w->txn, &w->view->members[i], &found, out_rowid));
    return found ? SDB_OK : SDB_END;
}

sdb_status sdb__inv_writer_last_rowid(struct inv_writer *writer, int64_t *out_rowid)
{
    const struct inv_op *op;

    abandon_document(writer);
    TRY(highest_candidate(writer, out_rowid));
    TRY(sdb__inv_buffer_find(&writer->buffer, *out_rowid, &op));
    if (!op || !op->is_delete) return SDB_OK;
    TRY(sdb__inv_writer_flush(writer));
    return highest_candidate(writer, out_rowid);
}

sdb_status sdb__inv_writer_read(struct inv_writer *writer, struct inv_reader **out_reader)
{
    TRY(sdb__inv_writer_flush(writer));
    TRY(need_view(writer));
    return sdb__inv_reader_from_view(writer->model, writer->view, writer->txn, &writer->index,
                                     out_reader);
}

/* ---- the whole index ---------------------------------------------------------------------- */

static sdb_status delete_keys(struct inv_writer *w, struct inv_key lower, struct inv_key upper)
{
    const sdb_slice from = inv_key_slice(&lower), to = inv_key_slice(&upper);
    const sdb_range range = {.lower = &from, .upper = &to};

    return sdb_del_range(w->txn, w->index.keyspace, &range);
}

static sdb_status delete_all(struct inv_writer *w)
{
    const struct inv_key all = inv_prefix_key(INV_KEY_LOCK);

    TRY(sdb__txn_claim(w->txn, w->index.keyspace));
    TRY(delete_keys(w, (struct inv_key){{0}, 0}, all));
    TRY(delete_keys(w, all, inv_prefix_key(INV_FIRST_FREE_PREFIX)));
    return sdb__model_lock_key(w->txn, w->index.keyspace, inv_key_slice(&all));
}

sdb_status sdb__inv_writer_clear(struct inv_writer *writer)
{
    uint64_t savepoint;

    abandon_document(writer);
    TRY(sdb__model_atomic_begin(writer->txn, &savepoint));
    TRY(sdb__model_atomic_end(writer->txn, savepoint, delete_all(writer)));
    (void)sdb__model_next_id(writer->model); /* outdates the views of other writers */
    sdb__inv_writer_discard(writer);
    return SDB_OK;
}

/*
 * Steps may have committed since the snapshot, so the old data is deleted by range. They cannot
 * commit after the claim, so the new id is above all of theirs.
 */
static sdb_status rewrite(struct inv_writer *w, struct inv_merge *merge, sdb_progress_fn progress,
                          void *context)
{
    const struct inv_key chunks = inv_prefix_key(INV_KEY_CHUNK);
    uint64_t done = 0, total = 0;

    for (size_t i = 0; i < w->view->count; i++) total += w->view->members[i].stored->bytes;
    TRY(delete_keys(w, inv_prefix_key(INV_KEY_SEGMENT), chunks));
    TRY(sdb__inv_merge_restore(merge, w->txn, NULL));
    while (!merge->is_done) {
        if (progress && progress(context, done < total ? done : total, total))
            return FAIL(SDB_CANCELLED, "optimizing the full-text index was cancelled");
        TRY(sdb__inv_merge_run(merge, done + 4 * sdb__inv_tuning(w->model).step_bytes));
        done = merge->work;
    }
    TRY(delete_keys(w, chunks, inv_id_key(INV_KEY_CHUNK, merge->id)));
    return delete_keys(w, inv_prefix_key(INV_KEY_MERGE), inv_prefix_key(INV_KEY_LOCK));
}

static sdb_status optimize(struct inv_writer *w, sdb_progress_fn progress, void *context)
{
    struct inv_merge *merge;
    sdb_status status;

    TRY(sdb__txn_claim(w->txn, w->index.keyspace));
    TRY(sdb__inv_merge_plan(w->model, w->txn, w->view->members, w->view->count,
                            sdb__model_next_id(w->model), &merge));
    status = rewrite(w, merge, progress, context);
    sdb__inv_merge_free(merge);
    return status;
}

sdb_status sdb__inv_writer_optimize(struct inv_writer *writer, sdb_progress_fn progress,
                                    void *context)
{
    uint64_t savepoint;
    sdb_status status;

    TRY(sdb__inv_writer_flush(writer));
    TRY(prepare_write(writer));
    if (writer->view->count < 2) return SDB_OK;
    sdb__model_limit_txn_memory(writer->txn, TXN_MEMORY_BYTES);
    TRY(sdb__model_atomic_begin(writer->txn, &savepoint));
    status = optimize(writer, progress, context);
    sdb__inv_writer_discard(writer);
    return sdb__model_atomic_end(writer->txn, savepoint, status);
}
