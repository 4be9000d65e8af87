/* SPDX-License-Identifier: Apache-2.0 */
/* mq_api.c: sdb/message_queue.h. It gives each operation a transaction or a savepoint. */
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/model/model.h"
#include "services/messaging/queue/store/mq.h"

/* The arguments and results of any operation. It is the context of `fn`. */
struct operation {
    sdb_db *db;
    const char *queue;
    mq_fn *fn;
    unsigned open_flags, flags;
    const void *input;
    sdb_slice body;
    uint64_t id, max, visibility_ms, result;
    sdb_mq_batch *batch;
    sdb_mq_info_fn report;
    void *context;
};

static sdb_status run(sdb_txn *txn, void *context)
{
    const struct operation *op = context;

    return sdb__mq_with(op->db, txn, op->queue, op->open_flags, op->fn, context);
}

static sdb_status run_atomically(sdb_txn *txn, void *context)
{
    const struct operation *op = context;
    uint64_t savepoint;

    if (!op->db) return FAIL(SDB_INVALID, "the database is NULL");
    if (!txn) return sdb_txn_run(op->db, SDB_TXN_WRITE, run, context, 0);
    TRY(sdb__model_atomic_begin(txn, &savepoint));
    return sdb__model_atomic_end(txn, savepoint, run(txn, context));
}

/* Copies an optional struct that begins with its size. */
static sdb_status copy_options(void *to, size_t capacity, const void *from)
{
    const size_t *size = from;

    if (!from) return SDB_OK;
    if (*size < sizeof *size) return FAIL(SDB_INVALID, "the 'size' of the options is not set");
    memcpy(to, from, *size < capacity ? *size : capacity);
    return SDB_OK;
}

/* ---- queues ------------------------------------------------------------------------------- */

static sdb_status create_queue(struct mq *mq, void *context)
{
    const struct operation *op = context;
    sdb_mq_options options = {0};

    if (!op->input) return sdb__mq_ensure(mq);
    TRY(copy_options(&options, sizeof options, op->input));
    return sdb__mq_configure(mq, options);
}

sdb_status sdb_mq_create(sdb_db *db, sdb_txn *txn, const char *queue, const sdb_mq_options *options)
{
    struct operation op = {db, queue, create_queue, MQ_CREATE, .input = options};

    return run_atomically(txn, &op);
}

static sdb_status drop_queue(struct mq *mq, void *context)
{
    (void)context;
    return sdb__mq_drop(mq);
}

sdb_status sdb_mq_drop(sdb_db *db, sdb_txn *txn, const char *queue)
{
    return run_atomically(txn, &(struct operation){db, queue, .fn = drop_queue});
}

static sdb_status report_queue(struct mq *mq, void *context)
{
    const struct operation *op = context;
    sdb_mq_info info;

    TRY(sdb__mq_count(mq, MQ_EXACT_COUNT, &info));
    return op->report(op->context, &info);
}

static sdb_status report_all(sdb_txn *txn, struct operation op)
{
    char name[SDB_MQ_NAME_MAX + 1] = "";
    sdb_status status;

    op.queue = name;
    while ((status = sdb__mq_next_name(op.db, txn, false, name)) == SDB_OK) TRY(run(txn, &op));
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb_mq_list(sdb_db *db, sdb_txn *txn, const char *queue, sdb_mq_info_fn fn,
                       void *context)
{
    struct operation op = {db, queue, report_queue, MQ_ALLOW_OUTBOX, .report = fn,
                           .context = context};
    sdb_status status;

    if (!db || !fn) return FAIL(SDB_INVALID, "sdb_mq_list: an argument is NULL");
    if (queue) return run(txn, &op);
    if (txn) return report_all(txn, op);
    TRY(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    status = report_all(txn, op);
    sdb_txn_abort(txn);
    return status;
}

/* ---- producers ---------------------------------------------------------------------------- */

static sdb_status run_for_number(sdb_txn *txn, struct operation *op, uint64_t *out_number)
{
    const sdb_status status = run_atomically(txn, op);

    if (out_number && (status == SDB_OK || status == SDB_EXISTS)) *out_number = op->result;
    return status;
}

static sdb_status send_message(struct mq *mq, void *context)
{
    struct operation *op = context;
    sdb_mq_send_options options = {0};

    TRY(copy_options(&options, sizeof options, op->input));
    return sdb__mq_send(mq, op->body, &options, &op->result);
}

sdb_status sdb_mq_send(sdb_db *db, sdb_txn *txn, const char *queue, sdb_slice body,
                       const sdb_mq_send_options *options, uint64_t *out_id)
{
    struct operation op = {db, queue, send_message, .input = options, .body = body};

    return run_for_number(txn, &op, out_id);
}

sdb_status sdb__outbox_send(sdb_db *db, sdb_txn *txn, const char *kind, sdb_slice body,
                            const sdb_mq_send_options *options, uint64_t *out_id)
{
    struct operation op = {db, kind, send_message, MQ_ALLOW_OUTBOX | MQ_CREATE, .input = options,
                           .body = body};

    if (!mq_is_outbox(kind)) return FAIL(SDB_INVALID, "\"%s\" is not an outbox queue", kind);
    return run_for_number(txn, &op, out_id);
}

/* ---- consumers ---------------------------------------------------------------------------- */

static sdb_status run_for_batch(sdb_txn *txn, struct operation *op, sdb_txn_fn runner,
                                sdb_mq_batch **out_batch)
{
    sdb_status status;

    if (!op->db || !out_batch) return FAIL(SDB_INVALID, "the database or out_batch is NULL");
    if (!op->max || op->max > SDB_MQ_BATCH_MAX)
        return FAIL(SDB_INVALID, "a batch has 1 to %d messages", SDB_MQ_BATCH_MAX);
    op->batch = sdb__mem_zalloc(sdb__db_allocator(op->db), 1, sizeof *op->batch);
    if (!op->batch) return SDB_NOMEM;
    op->batch->arena.allocator = sdb__db_allocator(op->db);
    status = runner(txn, op);
    if (status == SDB_OK) *out_batch = op->batch;
    else sdb_mq_batch_free(op->batch);
    return status;
}

static sdb_status receive_messages(struct mq *mq, void *context)
{
    const struct operation *op = context;

    sdb__mq_batch_done(op->batch); /* of an attempt that had a conflict */
    return sdb__mq_receive(mq, op->max, op->visibility_ms, op->batch);
}

sdb_status sdb_mq_receive(sdb_db *db, sdb_txn *txn, const char *queue, size_t max,
                          uint64_t visibility_ms, sdb_mq_batch **out_batch)
{
    struct operation op = {db, queue, receive_messages, .max = max, .visibility_ms = visibility_ms};

    return run_for_batch(txn, &op, run_atomically, out_batch);
}

static sdb_status settle_delivery(struct mq *mq, void *context)
{
    return sdb__mq_settle(mq, ((struct operation *)context)->input);
}

static sdb_status settle(sdb_db *db, sdb_txn *txn, const char *queue, struct mq_settlement how)
{
    return run_atomically(txn, &(struct operation){db, queue, settle_delivery, .input = &how});
}

sdb_status sdb_mq_ack(sdb_db *db, sdb_txn *txn, const char *queue, const char *receipt)
{
    return settle(db, txn, queue, (struct mq_settlement){MQ_ACK, receipt, 0, NULL});
}

sdb_status sdb_mq_nack(sdb_db *db, sdb_txn *txn, const char *queue, const char *receipt,
                       uint64_t delay_ms, const char *error)
{
    return settle(db, txn, queue, (struct mq_settlement){MQ_NACK, receipt, delay_ms, error});
}

sdb_status sdb_mq_reject(sdb_db *db, sdb_txn *txn, const char *queue, const char *receipt,
                         const char *error)
{
    return settle(db, txn, queue, (struct mq_settlement){MQ_REJECT, receipt, 0, error});
}

sdb_status sdb_mq_extend(sdb_db *db, sdb_txn *txn, const char *queue, const char *receipt,
                         uint64_t visibility_ms)
{
    return settle(db, txn, queue, (struct mq_settlement){MQ_EXTEND, receipt, visibility_ms, NULL});
}

/* ---- operators ---------------------------------------------------------------------------- */

static sdb_status peek_messages(struct mq *mq, void *context)
{
    const struct operation *op = context;

    return sdb__mq_peek(mq, op->flags, op->id, op->max, op->batch);
}

sdb_status sdb_mq_peek(sdb_db *db, sdb_txn *txn, const char *queue, unsigned flags,
                       uint64_t after_id, size_t max, sdb_mq_batch **out_batch)
{
    struct operation op = {db, queue, peek_messages, MQ_ALLOW_OUTBOX, flags, .id = after_id,
                           .max = max};

    return run_for_batch(txn, &op, run, out_batch);
}

static sdb_status redrive_messages(struct mq *mq, void *context)
{
    struct operation *op = context;

    return sdb__mq_redrive(mq, op->id, op->max, &op->result);
}

sdb_status sdb_mq_redrive(sdb_db *db, sdb_txn *txn, const char *queue, uint64_t id, uint64_t max,
                          uint64_t *out_count)
{
    struct operation op = {db, queue, redrive_messages, MQ_ALLOW_OUTBOX, .id = id, .max = max};

    return run_for_number(txn, &op, out_count);
}

static sdb_status delete_message(struct mq *mq, void *context)
{
    struct mq_record record;

    TRY(sdb__mq_load(mq, ((struct operation *)context)->id, &record));
    return sdb__mq_remove(mq, &record);
}

sdb_status sdb_mq_delete(sdb_db *db, sdb_txn *txn, const char *queue, uint64_t id)
{
    struct operation op = {db, queue, delete_message, MQ_ALLOW_OUTBOX, .id = id};

    return run_atomically(txn, &op);
}

static sdb_status purge_messages(struct mq *mq, void *context)
{
    return sdb__mq_purge(mq, ((struct operation *)context)->flags);
}

sdb_status sdb_mq_purge(sdb_db *db, sdb_txn *txn, const char *queue, unsigned flags)
{
    struct operation op = {db, queue, purge_messages,
                           flags & SDB_MQ_DEAD_ONLY ? MQ_ALLOW_OUTBOX : 0, .flags = flags};

    return run_atomically(txn, &op);
}
