/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_queue.c: the queue_ functions of docs/messaging/queues.md. Argument 0 is the name of the
 * queue.
 */
#include "engine/base/status.h"
#include "index/model/data_kind.h"
#include "services/messaging/queue/store/mq.h"
#include "sql-lite-frontend/exec/builtin.h"
#include "sql-lite-frontend/exec/taken_messages.h"
#include "sql-lite-frontend/expr/sql_feature.h"

#define DB_AND_TXN(call) sdb__builtin_db(call), sdb__builtin_txn(call)

static sdb_status queue_create(sdb_call *call)
{
    sdb_mq_options options;
    struct json object;
    const char *queue;

    TRY(sdb__builtin_text(call, 0, &queue));
    TRY(sdb__builtin_object(call, 1, &object));
    TRY(sdb__mq_parse_options(object, sdb__builtin_arena(call), &options));
    sdb_give_int(call, 1);
    return sdb_mq_create(DB_AND_TXN(call), queue, json_has_members(object) ? &options : NULL);
}

static sdb_status queue_drop(sdb_call *call)
{
    const char *queue;

    TRY(sdb__builtin_text(call, 0, &queue));
    sdb_give_int(call, 1);
    return sdb_mq_drop(DB_AND_TXN(call), queue);
}

static sdb_status queue_send(sdb_call *call)
{
    struct json_field fields[] = {MQ_SEND_FIELDS};
    sdb_mq_send_options options;
    struct json object;
    const char *queue;
    sdb_status status;
    sdb_slice body;
    uint64_t id = 0;

    TRY(sdb__builtin_text(call, 0, &queue));
    TRY(sdb__builtin_bytes(call, 1, &body));
    TRY(sdb__builtin_object(call, 2, &object));
    TRY(sdb__fields_find(object, fields, MQ_SEND_FIELD_COUNT));
    TRY(sdb__mq_parse_send_options(fields, sdb__builtin_arena(call), &options));
    status = sdb_mq_send(DB_AND_TXN(call), queue, body, &options, &id);
    sdb_give_int(call, (int64_t)id);
    return status == SDB_EXISTS ? SDB_OK : status;
}

/* ---- settling ----------------------------------------------------------------------------- */

static sdb_status settle_or_fail(struct mq *mq, void *settlement)
{
    const sdb_status status = sdb__mq_settle(mq, settlement);

    return status == SDB_NOTFOUND ? SDB_CONSTRAINT : status;
}

static sdb_status settle(sdb_call *call, enum mq_verb verb)
{
    const bool extends = verb == MQ_EXTEND;
    const bool backs_off = !extends && verb != MQ_DEFER;
    struct mq_settlement how = {verb, .duration_ms = backs_off ? SDB_MQ_BACKOFF : 0};
    const char *queue;

    TRY(sdb__builtin_text(call, 0, &queue));
    TRY(sdb__builtin_text(call, 1, &how.receipt));
    if (!extends && sdb_arg_type(call, 2) != SDB_NULL) TRY(sdb__builtin_text(call, 2, &how.error));
    TRY(sdb__builtin_number(call, extends ? 2 : 3, extends, SDB_MQ_DURATION_MAX_MS,
                            &how.duration_ms));
    sdb_give_int(call, 1);
    return sdb__mq_with(DB_AND_TXN(call), queue, 0, settle_or_fail, &how);
}

static sdb_status queue_ack(sdb_call *call) { return settle(call, MQ_ACK); }
static sdb_status queue_nack(sdb_call *call) { return settle(call, MQ_NACK); }
static sdb_status queue_give_back(sdb_call *call) { return settle(call, MQ_DEFER); }
static sdb_status queue_reject(sdb_call *call) { return settle(call, MQ_REJECT); }
static sdb_status queue_extend(sdb_call *call) { return settle(call, MQ_EXTEND); }

/* ---- operators ---------------------------------------------------------------------------- */

/* A NULL id, as from a subquery without rows, must not mean "all". */
static sdb_status read_id(sdb_call *call, uint64_t *out_id)
{
    if (sdb_call_args(call) > 1 && sdb_arg_type(call, 1) == SDB_NULL)
        return FAIL(SDB_INVALID, "the message id is NULL");
    return sdb__builtin_number(call, 1, 1, INT64_MAX, out_id);
}

static sdb_status queue_redrive(sdb_call *call)
{
    uint64_t id = 0, count;
    const char *queue;

    TRY(sdb__builtin_text(call, 0, &queue));
    TRY(read_id(call, &id));
    TRY(sdb_mq_redrive(DB_AND_TXN(call), queue, id, UINT64_MAX, &count));
    sdb_give_int(call, (int64_t)count);
    return SDB_OK;
}

static sdb_status queue_delete(sdb_call *call)
{
    const char *queue;
    uint64_t id = 0;

    TRY(sdb__builtin_text(call, 0, &queue));
    TRY(read_id(call, &id));
    sdb_give_int(call, 1);
    return sdb__mq_with(DB_AND_TXN(call), queue, MQ_ALLOW_OUTBOX, sdb__mq_delete, &id);
}

static sdb_status read_selection(sdb_call *call, const char **out_queue, unsigned *out_flags)
{
    const char *which = "all";

    TRY(sdb__builtin_text(call, 0, out_queue));
    if (sdb_call_args(call) > 1) TRY(sdb__builtin_text(call, 1, &which));
    *out_flags = strcmp(which, "dead") == 0 ? SDB_MQ_DEAD_ONLY : 0;
    if (*out_flags || strcmp(which, "all") == 0) return SDB_OK;
    return FAIL(SDB_INVALID, "the selection must be 'all' or 'dead'");
}

static sdb_status queue_purge(sdb_call *call)
{
    const char *queue;
    unsigned flags;

    TRY(read_selection(call, &queue, &flags));
    sdb_give_int(call, 1);
    return sdb_mq_purge(DB_AND_TXN(call), queue, flags);
}

/* ---- tables ------------------------------------------------------------------------------- */

#define MESSAGE_COLUMNS "body, attempts, priority, sent_ms, visible_ms, expires_ms, error"

static sdb_status give_messages(sdb_call *call, const sdb_mq_batch *batch, bool with_receipts)
{
    sdb_status status = SDB_OK;

    for (size_t i = 0; status == SDB_OK && i < batch->count; i++) {
        const sdb_mq_message *message = &batch->messages[i];

        sdb_give_int(call, (int64_t)message->id);
        sdb__builtin_give_string(call, with_receipts ? message->receipt
                                                     : sdb_mq_state_name(message->state));
        sdb__builtin_give_bytes(call, message->body);
        sdb_give_int(call, message->attempts);
        sdb_give_int(call, message->priority);
        sdb_give_int(call, (int64_t)message->sent_ms);
        sdb_give_int(call, (int64_t)message->visible_ms);
        if (message->expires_ms) sdb_give_int(call, (int64_t)message->expires_ms);
        else sdb_give_null(call);
        sdb__builtin_give_string(call, message->error);
        status = sdb_give_row(call);
    }
    return status;
}

/* `undo` is the name of the queue, a NUL, and what the receive has added to mq.undo. */
static sdb_status give_back(sdb_db *db, sdb_txn *txn, sdb_slice undo, uint64_t first)
{
    const char *queue = undo.data;
    const size_t name_size = strlen(queue) + 1;
    sdb_slice items =
        sdb__mq_undo_from((sdb_slice){queue + name_size, undo.size - name_size}, first);
    const sdb_status status = sdb__mq_with(db, txn, queue, 0, sdb__mq_give_back, &items);

    /* A drop or a purge would have deleted the messages too. */
    return status == SDB_NOTFOUND || status == SDB_CONSTRAINT ? SDB_OK : status;
}

struct sql_receive {
    sdb_call *call;
    uint64_t max, visibility_ms;
};

static sdb_status receive_rows(struct mq *mq, void *context)
{
    const struct sql_receive *receive = context;
    sdb_call *call = receive->call;
    sdb_stmt *stmt = sdb__taken_statement(call->call->run);
    sdb_mq_batch batch = {.arena.allocator = mq->allocator};
    struct buffer undo = {0};
    sdb_status status = sdb__buffer_append(mq->allocator, &undo, mq->name, mq->name_size + 1);

    mq->undo = stmt ? &undo : NULL;
    if (status == SDB_OK)
        status = sdb__mq_receive(mq, receive->max, receive->visibility_ms, &batch);
    if (status == SDB_OK && stmt && batch.count)
        status = sdb__taken_add(stmt, sdb__builtin_database(call), give_back,
                                (sdb_slice){undo.data, undo.size});
    if (status == SDB_OK) status = give_messages(call, &batch, true);
    mq->undo = NULL;
    sdb__buffer_done(mq->allocator, &undo);
    sdb__mq_batch_done(&batch);
    return status;
}

static sdb_status queue_receive(sdb_call *call)
{
    struct sql_receive receive = {call, 1, 0};
    const char *queue;

    TRY(sdb__builtin_text(call, 0, &queue));
    TRY(sdb__builtin_number(call, 1, 1, SDB_MQ_BATCH_MAX, &receive.max));
    TRY(sdb__builtin_number(call, 2, 1, SDB_MQ_DURATION_MAX_MS, &receive.visibility_ms));
    TRY(sdb__mq_with(DB_AND_TXN(call), queue, 0, receive_rows, &receive));
    return SDB_END;
}

struct message_scan {
    uint64_t after_id;
    uint64_t last_id; /* when the scan began, so that it does not chase the statement's own sends */
};

static sdb_status queue_messages(sdb_call *call)
{
    struct message_scan *scan = sdb_call_state(call, sizeof *scan);
    sdb_mq_batch *batch;
    const char *queue;
    unsigned flags;

    if (!scan) return SDB_NOMEM;
    TRY(read_selection(call, &queue, &flags));
    if (!scan->after_id)
        TRY(sdb__mq_with(DB_AND_TXN(call), queue, MQ_ALLOW_OUTBOX, sdb__mq_find_last,
                         &scan->last_id));
    TRY(sdb_mq_peek(DB_AND_TXN(call), queue, flags, scan->after_id, ROWS, &batch));
    while (batch->count && batch->messages[batch->count - 1].id > scan->last_id) batch->count--;
    scan->after_id = batch->count ? batch->messages[batch->count - 1].id : scan->last_id;
    const sdb_status status = give_messages(call, batch, false);

    sdb_mq_batch_free(batch);
    TRY(status);
    return scan->after_id < scan->last_id ? SDB_OK : SDB_END;
}

static sdb_status give_queue(void *call, const sdb_mq_info *info)
{
    const sdb_mq_options *options = info->options;
    const uint64_t numbers[] = {info->ready, info->delayed, info->leased, info->dead,
                                info->is_estimate != 0, options->visibility_ms,
                                options->max_attempts, options->retry_ms, options->max_retry_ms,
                                options->ttl_ms, options->dedupe_ms, options->at_most_once != 0,
                                options->push_concurrency};
    enum { COUNTS = 5 }; /* an outbox queue has no options of its own */
    const size_t count = mq_is_outbox(info->name) ? COUNTS : sizeof numbers / sizeof *numbers;

    sdb__builtin_give_string(call, info->name);
    for (size_t i = 0; i < count; i++) sdb_give_int(call, (int64_t)numbers[i]);
    sdb__builtin_give_string(call, options->push_url);
    return sdb_give_row(call);
}

static sdb_status queue_list(sdb_call *call)
{
    char *name = sdb_call_state(call, SDB_MQ_NAME_MAX + 1);

    if (!name) return SDB_NOMEM;
    TRY(sdb__mq_next_name(DB_AND_TXN(call), false, name));
    return sdb_mq_list(DB_AND_TXN(call), name, give_queue, call);
}

static const struct builtin queues_functions[] = {
    BUILTIN_SCALAR("queue_create", 1, 2, BUILTIN_WRITES, queue_create),
    BUILTIN_SCALAR("queue_drop", 1, 1, BUILTIN_WRITES, queue_drop),
    BUILTIN_SCALAR("queue_send", 2, 3, BUILTIN_WRITES, queue_send),
    BUILTIN_SCALAR("queue_ack", 2, 2, BUILTIN_WRITES, queue_ack),
    BUILTIN_SCALAR("queue_nack", 2, 4, BUILTIN_WRITES, queue_nack),
    BUILTIN_SCALAR("queue_give_back", 2, 2, BUILTIN_WRITES, queue_give_back),
    BUILTIN_SCALAR("queue_reject", 2, 3, BUILTIN_WRITES, queue_reject),
    BUILTIN_SCALAR("queue_extend", 2, 3, BUILTIN_WRITES, queue_extend),
    BUILTIN_SCALAR("queue_redrive", 1, 2, BUILTIN_WRITES, queue_redrive),
    BUILTIN_SCALAR("queue_delete", 2, 2, BUILTIN_WRITES, queue_delete),
    BUILTIN_SCALAR("queue_purge", 1, 2, BUILTIN_WRITES, queue_purge),
    BUILTIN_TABLE("queue_receive", 1, 3, BUILTIN_TAKES, queue_receive,
                  "id, receipt, " MESSAGE_COLUMNS),
    BUILTIN_TABLE("queue_messages", 1, 2, BUILTIN_READS, queue_messages,
                  "id, state, " MESSAGE_COLUMNS),
    BUILTIN_TABLE("queue_list", 0, 0, BUILTIN_READS, queue_list,
                  "name, ready, delayed, leased, dead, is_estimate, visibility_ms, max_attempts, "
                  "retry_ms, max_retry_ms, ttl_ms, dedupe_ms, at_most_once, push_concurrency, "
                  "push_url"),
    BUILTIN_END};

extern const struct data_kind sdb__kind_queues;

const struct sql_feature sdb__feature_queues = {
    .txn_functions = queues_functions,
    .kinds = FEATURE_KINDS(&sdb__kind_queues),
};
