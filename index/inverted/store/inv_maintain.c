/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inv_maintain.c: the index as a model of index/model, and its maintenance step.
 *
 * A step deletes some chunks of replaced segments, and advances the cheapest merge that is due or
 * unfinished. Small merges thus overtake a large one, and the list stays short while that runs.
 *
 * An unfinished merge has a record with its state, and chunks that no segment refers to yet. Its
 * last step replaces the inputs' records by the output's. An input whose chunks do not fit into
 * that step leaves a garbage record.
 */
#include "index/inverted/store/inv_merge.h"
#include "index/inverted/store/inv_writer.h"
#include "index/kv/core/above.h"

enum {
    BUFFER_BYTES = 24 * 1024 * 1024,
    INLINE_BYTES = 16 * 1024,
    GARBAGE_DIVISOR = 512 /* a step deletes step_bytes / this many chunks */
};

struct step {
    struct model *model;
    sdb_txn *txn;
    struct inv_view *view;
    struct inv_pending *pending;
    size_t pending_count, pending_capacity;
    size_t chunk_budget;
    uint64_t garbage; /* the id of the first garbage record, or 0 */
    bool is_new;      /* the chosen merge begins in this step */
    struct buffer record;
};

/* ---- deleting segments -------------------------------------------------------------------- */

struct deletion {
    sdb_txn *txn;
    sdb_keyspace *keyspace;
    size_t budget;
};

static sdb_status delete_key(void *context, sdb_slice key)
{
    struct deletion *d = context;
    struct inv_key copy = {.size = key.size};

    if (d->budget == 0) return SDB_END;
    if (key.size != INV_CHUNK_KEY_SIZE) return inv_corrupt(d->keyspace, 0, "invalid chunk key");
    d->budget--;
    memcpy(copy.bytes, key.data, key.size);
    return sdb__del_known(d->txn, d->keyspace, inv_key_slice(&copy));
}

sdb_status sdb__inv_delete_chunks(struct model *model, sdb_txn *txn, uint64_t id, size_t *budget)
{
    const struct inv_key prefix = inv_id_key(INV_KEY_CHUNK, id);
    struct deletion deletion = {txn, model->keyspace, *budget};

    TRY(sdb__inv_each_key(txn, model->keyspace, inv_key_slice(&prefix), delete_key, &deletion));
    *budget = deletion.budget;
    return SDB_OK;
}

static sdb_status note_garbage(void *context, sdb_slice key)
{
    struct step *step = context;

    step->garbage = key.size == INV_ID_KEY_SIZE ? inv_key_number(key, 0) : 0;
    for (size_t i = 0; i < step->view->count; i++)
        if (step->view->members[i].stored->id == step->garbage) step->garbage = 0;
    return step->garbage ? SDB_END : inv_corrupt(step->model->keyspace, 0, "invalid garbage key");
}

static sdb_status collect_garbage(struct step *step)
{
    static const uint8_t prefix = INV_KEY_GARBAGE;
    sdb_keyspace *keyspace = step->model->keyspace;
    struct inv_key key;

    TRY(sdb__inv_each_key(step->txn, keyspace, (sdb_slice){&prefix, 1}, note_garbage, step));
    if (!step->garbage) return SDB_OK;
    TRY(sdb__inv_delete_chunks(step->model, step->txn, step->garbage, &step->chunk_budget));
    key = inv_id_key(INV_KEY_GARBAGE, step->garbage);
    return step->chunk_budget ? sdb__del_known(step->txn, keyspace, inv_key_slice(&key)) : SDB_OK;
}

static sdb_status retire_segment(struct step *step, const struct inv_stored *stored)
{
    sdb_keyspace *keyspace = step->model->keyspace;
    struct inv_key key = inv_segment_key(stored->rank, stored->id);

    TRY(sdb__del_known(step->txn, keyspace, inv_key_slice(&key)));
    if (!stored->chunk_size) return SDB_OK;
    TRY(sdb__inv_delete_chunks(step->model, step->txn, stored->id, &step->chunk_budget));
    if (step->chunk_budget) return SDB_OK;
    key = inv_id_key(INV_KEY_GARBAGE, stored->id);
    return sdb_put(step->txn, keyspace, inv_key_slice(&key), (sdb_slice){NULL, 0});
}

/* ---- choosing a merge --------------------------------------------------------------------- */

sdb_status sdb__inv_pending_parse(const struct model *model, const struct inv_view *view,
                                  sdb_slice key, struct inv_pending *out_pending)
{
    struct inv_span span = {0};

    if (key.size != INV_MERGE_KEY_SIZE) return inv_corrupt(model->keyspace, 0, "invalid merge key");
    for (size_t i = 0; i < view->count; i++) {
        const struct inv_stored *stored = view->members[i].stored;

        if (stored->id == inv_key_number(key, 0))
            return inv_stored_corrupt(stored, "also the output of an unfinished merge");
        if (stored->rank < inv_key_number(key, 1) || stored->rank > inv_key_number(key, 2))
            continue;
        if (span.count++ == 0) span.first = i;
        span.bytes += stored->bytes;
    }
    *out_pending = (struct inv_pending){inv_key_number(key, 0), span};
    if (span.count == 0 || view->members[span.first].stored->rank != inv_key_number(key, 1) ||
        view->members[span.first + span.count - 1].stored->rank != inv_key_number(key, 2))
        return inv_corrupt(model->keyspace, out_pending->id, "the inputs of its merge are missing");
    return SDB_OK;
}

static sdb_status note_pending(void *context, sdb_slice key)
{
    struct step *step = context;

    TRY(sdb__mem_reserve(step->model->allocator, &step->pending, &step->pending_capacity,
                         step->pending_count + 1, sizeof *step->pending));
    return sdb__inv_pending_parse(step->model, step->view, key,
                                  &step->pending[step->pending_count++]);
}

static bool is_busy(const struct step *step, size_t member)
{
    for (size_t i = 0; i < step->pending_count; i++)
        if (member - step->pending[i].span.first < step->pending[i].span.count) return true;
    return false;
}

/* The id of the result is 0 for a new merge. Its count is 0 if there is nothing to merge. */
static struct inv_pending choose(const struct step *step)
{
    const struct inv_shared *shared = step->model->state;
    struct inv_pending best = {0};
    size_t first = 0;

    for (size_t i = 0; i < step->pending_count; i++)
        if (i == 0 || step->pending[i].span.bytes < best.span.bytes) best = step->pending[i];
    for (size_t end = 0; end <= step->view->count; end++) {
        struct inv_span span;

        if (end < step->view->count && !is_busy(step, end)) continue;
        span = sdb__inv_policy_choose(step->view, first, end);
        if (span.count && (best.span.count == 0 || span.bytes < best.span.bytes))
            best = (struct inv_pending){0, span};
        first = end + 1;
    }
    if (best.span.count == 0) best.span = sdb__inv_policy_purge(step->view, shared->purge_rank);
    return best;
}

/* ---- advancing a merge -------------------------------------------------------------------- */

/* Frees the plans of merges that have no record: they ended, or their commit failed. */
static void prune_plans(struct model *model, const struct inv_pending *pending, size_t count)
{
    struct inv_shared *shared = model->state;
    struct inv_merge **link = &shared->merges;

    while (*link) {
        struct inv_merge *merge = *link;
        size_t i = 0;

        while (i < count && pending[i].id != merge->id) i++;
        if (i < count) {
            link = &merge->next;
        } else {
            *link = merge->next;
            sdb__inv_merge_free(merge);
        }
    }
}

sdb_status sdb__inv_pending_plan(struct model *model, sdb_txn *txn, const struct inv_view *view,
                                 const struct inv_pending *pending, const struct buffer *record,
                                 struct inv_merge **out_merge)
{
    struct inv_input in = inv_input_of(record->data, record->size);
    struct inv_member *members = sdb__mem_alloc(model->allocator,
                                                pending->span.count * sizeof *members);
    uint64_t wanted, id;
    sdb_status status;
    size_t count = 0;

    if (!members) return SDB_NOMEM;
    (void)inv_read(&in); /* sdb__inv_merge_restore checks the version */
    wanted = inv_read(&in);
    id = inv_read(&in);
    /* The span may include segments that were committed after the merge began. */
    for (size_t i = 0; i < pending->span.count && count < wanted; i++) {
        if (view->members[pending->span.first + i].stored->id != id) continue;
        members[count++] = view->members[pending->span.first + i];
        if (count < wanted) id = inv_read(&in);
    }
    if (in.bad || count == 0 || count != wanted)
        status = inv_corrupt(model->keyspace, pending->id, "the inputs of its merge are missing");
    else
        status = sdb__inv_merge_plan(model, txn, members, count, pending->id, out_merge);
    sdb__mem_free(model->allocator, members);
    return status;
}

/* Returns a merge that is ready to run. The shared state owns it. */
static sdb_status open_merge(struct step *step, const struct inv_pending *chosen, sdb_slice key,
                             struct inv_merge **out_merge)
{
    struct model *model = step->model;
    struct inv_shared *shared = model->state;
    struct inv_merge *merge = shared->merges;

    if (!step->is_new) TRY(sdb__model_get(step->txn, model->keyspace, key, &step->record));
    while (merge && merge->id != chosen->id) merge = merge->next;
    if (!merge) {
        if (step->is_new)
            TRY(sdb__inv_merge_plan(model, step->txn, step->view->members + chosen->span.first,
                                    chosen->span.count, chosen->id, &merge));
        else
            TRY(sdb__inv_pending_plan(model, step->txn, step->view, chosen, &step->record, &merge));
        merge->next = shared->merges;
        shared->merges = merge;
    }
    *out_merge = merge;
    return sdb__inv_merge_restore(merge, step->txn, step->is_new ? NULL : &step->record);
}

static sdb_status advance(struct step *step, struct inv_pending chosen)
{
    sdb_keyspace *keyspace = step->model->keyspace;
    const struct inv_member *members = step->view->members + chosen.span.first;
    struct inv_merge *merge = NULL;
    struct inv_key key;

    step->is_new = chosen.id == 0;
    if (step->is_new) chosen.id = sdb__model_next_id(step->model);
    key = inv_id_key(INV_KEY_MERGE, chosen.id);
    inv_key_append(&key, members[0].stored->rank);
    inv_key_append(&key, members[chosen.span.count - 1].stored->rank);
    TRY(open_merge(step, &chosen, inv_key_slice(&key), &merge));
    TRY(sdb__inv_merge_run(merge, sdb__inv_tuning(step->model).step_bytes));
    if (!merge->is_done) {
        TRY(sdb__inv_merge_save(merge, &step->record));
        return sdb_put(step->txn, keyspace, inv_key_slice(&key),
                       (sdb_slice){step->record.data, step->record.size});
    }
    for (size_t i = 0; i < merge->input_count; i++)
        TRY(retire_segment(step, merge->inputs[i].segment.stored));
    return step->is_new ? SDB_OK : sdb__del_known(step->txn, keyspace, inv_key_slice(&key));
}

static sdb_status do_step(struct step *step, enum model_backlog *out_backlog)
{
    static const uint8_t prefix = INV_KEY_MERGE;
    struct inv_pending chosen;

    TRY(sdb__inv_view_open(step->model, step->txn, NULL, &step->view));
    TRY(sdb__inv_each_key(step->txn, step->model->keyspace, (sdb_slice){&prefix, 1}, note_pending,
                          step));
    prune_plans(step->model, step->pending, step->pending_count);
    TRY(collect_garbage(step));
    chosen = choose(step);
    if (chosen.span.count) TRY(advance(step, chosen));
    *out_backlog = chosen.span.count || step->garbage ? sdb__inv_policy_backlog(step->view)
                                                      : MODEL_IDLE;
    return SDB_OK;
}

/* ---- the model ---------------------------------------------------------------------------- */

static sdb_status run_step(struct model *model, sdb_txn *txn, enum model_backlog *out_backlog)
{
    struct step step = {.model = model, .txn = txn,
                        .chunk_budget = 1 + sdb__inv_tuning(model).step_bytes / GARBAGE_DIVISOR};
    const sdb_status status = do_step(&step, out_backlog);

    sdb__buffer_done(model->allocator, &step.record);
    sdb__mem_free(model->allocator, step.pending);
    sdb__inv_view_release(step.view);
    return status;
}

static sdb_status purge_deleted(struct model *model)
{
    struct inv_shared *shared = model->state;
    const uint64_t rank = sdb__model_current_id(model);

    for (uint64_t old = shared->purge_rank; old < rank;)
        if (atomic_compare_exchange_weak(&shared->purge_rank, &old, rank)) break;
    return sdb__model_maintain(model->keyspace, 0);
}

static sdb_status note_presence(void *is_present, sdb_slice key)
{
    (void)key;
    *(bool *)is_present = true;
    return SDB_END;
}

/* The chunks of a replaced segment may have the documents that its merge has left out. */
static sdb_status find_deleted(struct model *model, sdb_txn *txn)
{
    static const uint8_t prefix = INV_KEY_GARBAGE;
    struct inv_view *view;
    bool has_deleted = false;

    TRY(sdb__inv_each_key(txn, model->keyspace, (sdb_slice){&prefix, 1}, note_presence,
                          &has_deleted));
    TRY(sdb__inv_view_open(model, txn, NULL, &view));
    for (size_t i = 0; i < view->count; i++)
        if (view->members[i].stored->tombstone_count) has_deleted = true;
    sdb__inv_view_release(view);
    return has_deleted ? SDB_OK : SDB_END;
}

static void clear(struct model *model)
{
    prune_plans(model, NULL, 0);
    sdb__inv_view_forget(model);
}

static sdb_status note_id(void *context, sdb_slice key)
{
    uint64_t *id = context;

    if (key.size == INV_SEGMENT_KEY_SIZE && inv_key_number(key, 1) > *id)
        *id = inv_key_number(key, 1);
    return SDB_OK;
}

static sdb_status last_id(sdb_txn *txn, sdb_keyspace *keyspace, uint64_t *out_id)
{
    static const uint8_t prefix = INV_KEY_SEGMENT;

    TRY(sdb__inv_each_key(txn, keyspace, (sdb_slice){&prefix, 1}, note_id, out_id));
    TRY(sdb__model_scan_ids(txn, keyspace, INV_KEY_CHUNK, out_id));
    TRY(sdb__model_scan_ids(txn, keyspace, INV_KEY_MERGE, out_id));
    return sdb__model_scan_ids(txn, keyspace, INV_KEY_GARBAGE, out_id);
}

sdb_status sdb__inv_model_open(const struct inv_index *index, struct model **out_model)
{
    static const struct model_type type = {"full-text index", sizeof(struct inv_shared), last_id,
                                           clear, run_step, purge_deleted,
                                           .find_deleted = find_deleted};

    if (index->column_count == 0 || index->column_count > INV_COLUMNS_MAX)
        return FAIL(SDB_LIMIT, "a full-text index must have 1 to %d columns, got %u",
                    INV_COLUMNS_MAX, index->column_count);
    if ((unsigned)index->detail > INV_DETAIL_NONE)
        return FAIL(SDB_INVALID, "unknown level of detail %u", (unsigned)index->detail);
    return sdb__model_open(index->keyspace, &type, out_model);
}

/* Steps take the number of columns and the detail from the segments. */
sdb_status sdb__inv_open_model(sdb_keyspace *keyspace)
{
    struct model *model;

    return sdb__inv_model_open(&(struct inv_index){.keyspace = keyspace, .column_count = 1},
                               &model);
}

struct inv_tuning sdb__inv_tuning(const struct model *model)
{
    const struct inv_shared *shared = model->state;

    if (shared->tuning.buffer_bytes) return shared->tuning;
    return (struct inv_tuning){BUFFER_BYTES, INLINE_BYTES, sdb__model_chunk_size(model->keyspace),
                               MODEL_STEP_BYTES};
}
