/* SPDX-License-Identifier: Apache-2.0 */
/*
 * deferred_errors.c: keeps a typed pipeline from failing for a row that its query does not need.
 *
 * A pipeline checks a condition as early as it can, and for a whole batch. So a function in it may
 * reject a value in a row that a join, another condition or a LIMIT would have removed. Such an
 * error is deferred: the batch passes the early check, and from then on the condition is also a
 * final check, for the rows that everything else has left.
 *
 * Final checks run in the written order. If one fails, the rows before the failing row are returned
 * first, and the error when the next batch is asked for.
 *
 * Only built-in functions are computed again in this way. No other error is deferred.
 */
#include "sql-lite-frontend/batch/execution.h"

sdb_status sdb__defer_error(struct arena *arena, sdb_status status,
                            const struct deferred_error **out)
{
    const size_t size = strlen(sdb_errmsg()) + 1;
    struct deferred_error *error = sdb__arena_alloc(arena, sizeof *error + size);

    assert(status_rejects_value(status));
    if (!error) return SDB_NOMEM;
    error->status = status;
    memcpy(error->message, sdb_errmsg(), size);
    *out = error;
    return SDB_OK;
}

sdb_status sdb__raise_deferred(struct worker *w, const struct deferred_error *error)
{
    w->has_rejected_value = true;
    return FAIL(error->status, "%s", error->message);
}

/* As sdb__vector_filter, but a failure leaves *s and `room` unchanged. */
static sdb_status try_filter(struct worker *w, const struct node *node, struct selection *s,
                             uint16_t *room)
{
    uint16_t rows[VECTOR_ROWS];
    struct selection passed = *s;

    w->has_rejected_value = false;
    TRY(sdb__vector_filter(w, node, true, &passed, rows));
    *s = (struct selection){memmove(room, passed.rows, passed.count * sizeof *room), passed.count};
    return SDB_OK;
}

sdb_status sdb__vector_filter_early(struct worker *w, const struct node *node, struct selection *s,
                                    uint16_t *room)
{
    sdb_status status;

    if (!node->is_deferrable) return sdb__vector_filter(w, node, true, s, room);
    status = try_filter(w, node, s, room);
    if (status == SDB_OK || !w->has_rejected_value) return status;
    atomic_store_explicit(&w->execution->is_deferred[node->id], true, memory_order_relaxed);
    return SDB_OK;
}

/* Narrows the batch to the rows that pass before the first one that fails, and keeps its error. */
static sdb_status narrow_until_error(struct worker *w, const struct node *node)
{
    const struct selection all = w->batch->selection;
    uint16_t *room = batch_room(w->batch);
    sdb_status status = SDB_OK;
    unsigned count = 0;

    for (unsigned i = 0; i < all.count && status == SDB_OK; i++) {
        struct selection row = {&all.rows[i], 1};

        status = try_filter(w, node, &row, &room[count]);
        if (status == SDB_OK) count += row.count;
    }
    w->batch->selection = (struct selection){room, count};
    return w->has_rejected_value ? sdb__defer_error(&w->arena, status, &w->error) : status;
}

static sdb_status check_again(struct worker *w, const struct node *node)
{
    sdb_status status;

    sdb__arena_reset(&w->eval.texts);
    status = try_filter(w, node, &w->batch->selection, batch_room(w->batch));
    return w->has_rejected_value ? narrow_until_error(w, node) : status;
}

sdb_status sdb__vector_final_checks(struct worker *w)
{
    const struct typed_query *q = w->execution->query;

    for (const struct condition *c = q->conditions; c < q->conditions + q->condition_count; c++) {
        if (c->timing == CHECK_LAST)
            TRY(sdb__vector_narrow(w, c->node));
        else if (c->timing == CHECK_EARLY && c->owner < 0 && is_deferred(w->execution, c->node))
            TRY(check_again(w, c->node));
    }
    return SDB_OK;
}
