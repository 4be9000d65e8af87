/* SPDX-License-Identifier: Apache-2.0 */
/* inv_reader.c: a view with the tables that queries need, bound to a transaction. */
#include "engine/base/mutant.h"
#include "index/inverted/store/inv_view.h"
#include "index/kv/core/above.h"

/*
 * Stops the transaction's writer from merging its own segments away under the reader. The pin is
 * a rank, because the writer may hold another copy of the same segment.
 */
static void pin(struct inv_reader *reader)
{
    struct inv_shared *shared = reader->model->state;

    for (size_t i = 0; i < reader->segment_count; i++)
        if (reader->segments[i].stored->chunk_size)
            reader->pinned_rank = reader->segments[i].stored->rank;
    if (!reader->pinned_rank) return;
    (void)pthread_mutex_lock(&reader->model->lock);
    reader->next_pinning = shared->pinning;
    shared->pinning = reader;
    (void)pthread_mutex_unlock(&reader->model->lock);
}

static void unpin(struct inv_reader *reader)
{
    struct inv_shared *shared = reader->model->state;
    struct inv_reader **link = &shared->pinning;

    (void)pthread_mutex_lock(&reader->model->lock);
    while (*link != reader) link = &(*link)->next_pinning;
    *link = reader->next_pinning;
    (void)pthread_mutex_unlock(&reader->model->lock);
}

uint64_t sdb__inv_pinned_rank(struct model *model, const sdb_txn *txn)
{
    const struct inv_shared *shared = model->state;
    uint64_t rank = 0;

    (void)pthread_mutex_lock(&model->lock);
    for (const struct inv_reader *reader = shared->pinning; reader; reader = reader->next_pinning)
        if (reader->segments[0].txn == txn && reader->pinned_rank > rank)
            rank = reader->pinned_rank;
    (void)pthread_mutex_unlock(&model->lock);
    return rank;
}

static sdb_status describe(struct inv_segment *segment, const struct inv_member *member,
                           sdb_txn *txn)
{
    TRY(inv_table_need(member->stored, txn, INV_TABLE_LENGTHS));
    TRY(sdb__inv_segment_init(segment, member->stored, txn));
    segment->lengths = inv_table(member->stored, INV_TABLE_LENGTHS);
    segment->live_count -= member->deleted_count;
    if (member->deleted_count) segment->deleted = member->deleted->words;
    return SDB_OK;
}

sdb_status sdb__inv_reader_from_view(struct model *model, struct inv_view *view, sdb_txn *txn,
                                     const struct inv_index *index, struct inv_reader **out_reader)
{
    static const uint64_t no_tokens[INV_COLUMNS_MAX];
    const struct inv_key first = inv_prefix_key(INV_KEY_LOCK), last = inv_lock_key(INT64_MAX);
    struct inv_reader *reader =
        sdb__mem_alloc(view->allocator, sizeof *reader + view->count * sizeof *reader->segments);
    struct inv_segment *segments;

    if (!reader) return SDB_NOMEM;
    segments = (struct inv_segment *)(reader + 1);
    for (size_t i = 0; i < view->count; i++) {
        const sdb_status status = describe(&segments[i], &view->members[i], txn);

        if (status != SDB_OK) {
            sdb__mem_free(view->allocator, reader);
            return status;
        }
    }
    *reader = (struct inv_reader){.index = *index,
                                  .segment_count = view->count,
                                  .segments = segments,
                                  .doc_count = view->doc_count,
                                  .column_tokens = view->count ? view->column_tokens : no_tokens,
                                  .view = view,
                                  .model = model};
    for (unsigned column = 0; column < view->column_count; column++)
        reader->token_count += view->column_tokens[column];
    atomic_fetch_add_explicit(&view->refs, 1, memory_order_relaxed);
    if (sdb__txn_has_changed(txn)) pin(reader);
    if (!MUTANT(text_query_not_tracked))
        sdb__model_track(txn, index->keyspace, inv_key_slice(&first), inv_key_slice(&last));
    *out_reader = reader;
    return SDB_OK;
}

sdb_status sdb__inv_reader_open(sdb_txn *txn, const struct inv_index *index,
                                struct inv_reader **out_reader)
{
    struct inv_view *view;
    struct model *model;
    sdb_status status;

    TRY(sdb__inv_model_open(index, &model));
    TRY(sdb__inv_view_open(model, txn, index, &view));
    status = sdb__inv_reader_from_view(model, view, txn, index, out_reader);
    sdb__inv_view_release(view);
    return status;
}

void sdb__inv_reader_close(struct inv_reader *reader)
{
    struct inv_view *view;

    if (!reader) return;
    view = reader->view;
    if (reader->pinned_rank) unpin(reader);
    sdb__mem_free(view->allocator, reader);
    sdb__inv_view_release(view);
}

sdb_status sdb__inv_count_documents(const struct inv_index *index, uint64_t *out_count)
{
    struct inv_view *view = NULL;
    struct model *model;
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb__inv_model_open(index, &model));
    TRY(sdb_txn_begin(model->db, SDB_TXN_READ, &txn));
    status = sdb__inv_view_open(model, txn, index, &view);
    if (status == SDB_OK) *out_count = view->doc_count;
    sdb__inv_view_release(view);
    sdb_txn_abort(txn);
    return status;
}

const struct inv_segment *sdb__inv_reader_find(const struct inv_reader *reader, int64_t rowid,
                                               uint32_t *out_ordinal)
{
    for (size_t i = reader->segment_count; i-- > 0;) {
        const struct inv_segment *segment = &reader->segments[i];
        const uint32_t ordinal = sdb__inv_segment_seek(segment, rowid);

        if (ordinal == segment->doc_count || inv_segment_rowid(segment, ordinal) != rowid) continue;
        *out_ordinal = ordinal;
        return inv_segment_is_deleted(segment, ordinal) ? NULL : segment;
    }
    return NULL;
}
