/* SPDX-License-Identifier: Apache-2.0 */
/* node_queue.c: work queues. The first argument of most operations is a queue's name. */
#include <assert.h>
#include <sdb/message_queue.h>

#include "bindings/node/src/node_session.h"
#include "services/messaging/queue/store/mq.h"
#include "services/messaging/queue/store/queue_watch.h"

enum settlement { SETTLE_ACK, SETTLE_NACK, SETTLE_REJECT, SETTLE_EXTEND }; /* as in lib/queue.js */

/* whether there are options, visibility, attempts, retry, maximum retry, TTL, dedupe */
static sdb_mq_options *take_options(struct wire_reader *in, sdb_mq_options *out)
{
    if (!take_flag(in)) return NULL;
    *out = (sdb_mq_options){.size = sizeof *out};
    out->visibility_ms = take_count(in);
    out->max_attempts = take_count(in);
    out->retry_ms = take_count(in);
    out->max_retry_ms = take_count(in);
    out->ttl_ms = take_count(in);
    out->dedupe_ms = take_count(in);
    return out;
}

/* name, as take_options */
static sdb_status create_queue(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in);
    sdb_mq_options options;

    return sdb_mq_create(session_database(s), s->txn, name, take_options(in, &options));
}

static sdb_status match_options(struct mq *mq, void *wanted)
{
    const sdb_mq_options *a = &mq->options, *b = wanted;

    if (!wanted) return SDB_OK;
    sdb__mq_fill_defaults(wanted);
    const bool is_same = a->visibility_ms == b->visibility_ms && a->ttl_ms == b->ttl_ms &&
                         a->max_attempts == b->max_attempts && a->dedupe_ms == b->dedupe_ms &&
                         a->retry_ms == b->retry_ms && a->max_retry_ms == b->max_retry_ms &&
                         a->push_concurrency == b->push_concurrency && !a->at_most_once &&
                         !*a->push_url && !*a->push_authorization;

    return is_same ? SDB_OK : SDB_NOTFOUND;
}

/* as create_queue -> 1 if that would change nothing, or else NULL */
static sdb_status find_queue(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in);
    sdb_mq_options options, *wanted = take_options(in, &options);
    const sdb_status status = sdb__mq_with(session_database(s), s->txn, name,
                                           wanted ? 0 : MQ_ALLOW_OUTBOX, match_options, wanted);

    return put_if_found(s, status, 1);
}

static sdb_status drop_queue(struct session *s, struct wire_reader *in)
{
    return sdb_mq_drop(session_database(s), s->txn, take_string(in));
}

static sdb_status put_counts(void *out, const sdb_mq_info *info)
{
    put_int(out, (int64_t)info->ready);
    put_int(out, (int64_t)info->delayed);
    put_int(out, (int64_t)info->leased);
    put_int(out, (int64_t)info->dead);
    return SDB_OK;
}

static sdb_status count_messages(struct session *s, struct wire_reader *in)
{
    return sdb_mq_list(session_database(s), s->txn, take_string(in), put_counts, &s->reply);
}

/* name, body, priority, delay, TTL, dedupe key -> id */
static sdb_status send_message(struct session *s, struct wire_reader *in)
{
    sdb_mq_send_options options = {.size = sizeof options};
    const char *name = take_string(in);
    const sdb_slice body = take_bytes(in);
    sdb_status status;
    uint64_t id = 0;

    options.priority = (unsigned)take_count(in);
    options.delay_ms = take_count(in);
    options.ttl_ms = take_count(in);
    options.dedupe_key = take_string(in);
    status = sdb_mq_send(session_database(s), s->txn, name, body, &options, &id);
    put_int(&s->reply, (int64_t)id);
    return status == SDB_EXISTS ? SDB_OK : status;
}

/* Frees the batch. */
static void put_messages(struct wire_writer *out, sdb_mq_batch *batch)
{
    const sdb_mq_message *message;

    for (size_t i = 0; (message = sdb_mq_batch_at(batch, i)); i++) {
        put_int(out, (int64_t)message->id);
        put_blob(out, message->body);
        put_string(out, sdb_mq_state_name(message->state));
        put_int(out, message->attempts);
        put_int(out, message->priority);
        put_string(out, message->receipt);
        put_string(out, message->error);
    }
    put_tag(out, TAG_END);
    sdb_mq_batch_free(batch);
}

/* name, maximum, visibility -> messages... */
static sdb_status receive_messages(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in);
    const size_t max = take_count(in);
    sdb_mq_batch *batch;

    PROPAGATE(sdb_mq_receive(session_database(s), s->txn, name, max, take_count(in), &batch));
    put_messages(&s->reply, batch);
    return SDB_OK;
}

/* name, only dead letters, after this id, maximum -> messages... */
static sdb_status peek_messages(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in);
    const unsigned flags = take_flag(in) ? SDB_MQ_DEAD_ONLY : 0;
    const uint64_t after = take_count(in), max = take_count(in);
    sdb_mq_batch *batch;

    PROPAGATE(sdb_mq_peek(session_database(s), s->txn, name, flags, after, max, &batch));
    put_messages(&s->reply, batch);
    return SDB_OK;
}

/* name, timeout -> whether a message is ready */
static sdb_status await_message(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in);
    const sdb_status status = sdb_mq_wait(session_database(s), name, take_count(in));

    put_int(&s->reply, status == SDB_OK);
    return status == SDB_TIMEOUT ? SDB_OK : status;
}

static sdb_status open_watch(struct session *s, struct wire_reader *in)
{
    (void)in;
    assert(!s->watch && !s->is_in_background);
    return sdb__queue_watch_open(session_database(s), &s->watch);
}

/* -> the name of a watched queue that has a ready message */
static sdb_status await_queue(struct session *s, struct wire_reader *in)
{
    const char *name = NULL;
    sdb_status status;

    (void)in;
    status = sdb__queue_watch_next(s->watch, 0, &name);
    while (status == SDB_TIMEOUT && session_may_wait(s))
        status = sdb__queue_watch_next(s->watch, INT32_MAX, &name);
    if (status == SDB_OK) put_string(&s->reply, name);
    return status;
}

/* name, settlement, receipt, error, whether there is a duration, that duration */
static sdb_status settle_message(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in);
    const enum settlement how = (enum settlement)take_count(in);
    const char *receipt = take_string(in), *error = take_string(in);
    const bool has_duration = take_flag(in);
    const uint64_t ms = take_count(in);
    sdb_db *db = session_database(s);

    switch (how) {
    case SETTLE_ACK: return sdb_mq_ack(db, s->txn, name, receipt);
    case SETTLE_REJECT: return sdb_mq_reject(db, s->txn, name, receipt, error);
    case SETTLE_EXTEND: return sdb_mq_extend(db, s->txn, name, receipt, ms);
    default:
        return sdb_mq_nack(db, s->txn, name, receipt, has_duration ? ms : SDB_MQ_BACKOFF, error);
    }
}

/* name, id or NULL for all -> count */
static sdb_status redrive_messages(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in);
    const uint64_t id = take_count(in);
    uint64_t count;

    PROPAGATE(sdb_mq_redrive(session_database(s), s->txn, name, id, UINT64_MAX, &count));
    put_int(&s->reply, (int64_t)count);
    return SDB_OK;
}

/* name, only dead letters */
static sdb_status purge_messages(struct session *s, struct wire_reader *in)
{
    const char *name = take_string(in);

    return sdb_mq_purge(session_database(s), s->txn, name, take_flag(in) ? SDB_MQ_DEAD_ONLY : 0);
}

const struct operation queue_operations[] = {
    {"createQueue", create_queue, ACCESS_WRITE},
    {"findQueue", find_queue, ACCESS_READ},
    {"dropQueue", drop_queue, ACCESS_WRITE},
    {"countMessages", count_messages, ACCESS_READ},
    {"sendMessage", send_message, ACCESS_WRITE},
    {"receiveMessages", receive_messages, ACCESS_WRITE},
    {"peekMessages", peek_messages, ACCESS_READ},
    {"awaitMessage", await_message, ACCESS_NONE},
    {"openWatch", open_watch, ACCESS_NONE},
    {"awaitQueue", await_queue, ACCESS_NONE},
    {"settleMessage", settle_message, ACCESS_WRITE},
    {"redriveMessages", redrive_messages, ACCESS_WRITE},
    {"purgeMessages", purge_messages, ACCESS_WRITE},
    {0},
};
