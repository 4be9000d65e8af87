/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dispatcher.c: consumes the outbox and the push queues on the leader.
 *
 * Each queue has a consumer with at most one write in progress. The write stores the outcomes of
 * the deliveries that have ended, renews the leases of the others, and leases the next messages.
 * The writes of all consumers share a commit, but fail separately. Memory holds only deliveries:
 * if they are dropped, their leases expire.
 *
 * One poller looks for due messages in all queues. While its read or a write runs, the loop removes
 * nothing from the list that the other thread walks.
 */
#include "services/messaging/queue/http/dispatcher.h"

#include <assert.h>
#include <stdio.h>

#include "engine/base/list.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/txn_owner.h"
#include "services/messaging/queue/store/mq.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"
#include "services/core/wakeup.h"
#include "services/core/poller/poller.h"
#include "services/messaging/queue/http/queue_push.h"

enum { RENEWALS_PER_LEASE = 3 };

#define NO_ROOM SIZE_MAX /* in place of a count of running deliveries: take no more */

static const struct setting settings[] = {
    {"outbox.lease", SETTING_DURATION, "10s",
     "How long after a crash or failover an interrupted delivery is repeated", 100, 3600000, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

struct dispatcher {
    sdb_server *server;
    struct outbound *outbound;
    struct consumer *consumers;
    struct wakeup wakeup;
    struct poller poller;     /* enabled on the leader */
    struct consumer *polled;  /* the first consumer that its round covers */
    struct consumer *created; /* by its read, for new push queues */
    uint64_t lease_ms;
    struct metric attempts, failures, dead_letters;
};

enum consumer_state {
    CONSUMER_IDLE,
    CONSUMER_WRITING,
    CONSUMER_DEPOSED /* the leadership has ended during the write: its end drops the deliveries */
};

struct consumer {
    struct dispatcher *dispatcher;
    struct consumer *next;
    struct outbox_handler handler; /* constant; a push queue has its limits in its options */
    char name[SDB_MQ_NAME_MAX + 1];
    enum consumer_state state;
    struct list_link deliveries;
    size_t running; /* deliveries without an outcome */
    uint64_t renew_ns, paused_until_ns;

    struct { /* the reader has these during a round */
        size_t running;
        struct mq_due due;
        sdb_status status;
        bool is_listed; /* as a push queue */
    } poll;

    struct server_write write; /* the writer has the rest while it runs */
    size_t running_at_write;
    bool is_renewing;
    uint64_t lease_end_ms;
    struct push_target push; /* unless it is an outbox */
    sdb_mq_batch taken;
};

enum delivery_state {
    RUNNING,
    FINISHED,
    DROPPED /* it has left its consumer's list, and is freed when its read has ended */
};

struct delivery {
    struct outbox_delivery shared; /* first */
    struct consumer *consumer;
    struct list_link link;
    enum delivery_state state;
    bool was_started, is_last_attempt;
    bool is_recorded; /* by the write in progress, or by one that has failed */
    uint64_t delay_ms;
    struct server_read read;
    sdb_status (*run_read)(struct outbox_delivery *delivery);
    void (*after_read)(struct outbox_delivery *delivery, sdb_status status);
    sdb_mq_message message;
    char texts[]; /* its body and error */
};

static uint64_t now_ns(const struct consumer *consumer)
{
    return sdb__loop_now_ns(consumer->dispatcher->server->loop);
}

static bool may_write(const struct consumer *consumer)
{
    return consumer->dispatcher->poller.is_enabled && consumer->state == CONSUMER_IDLE &&
           now_ns(consumer) >= consumer->paused_until_ns;
}

static void submit_write(struct consumer *consumer)
{
    if (!may_write(consumer)) return;
    consumer->state = CONSUMER_WRITING;
    sdb__write_submit(consumer->dispatcher->server, &consumer->write);
}

/* Any thread. How many more messages the consumer of this open queue may take. */
static size_t room_for_messages(const struct consumer *consumer, const struct mq *mq,
                                size_t running)
{
    const size_t max = mq_is_outbox(mq->name)  ? consumer->handler.max_running
                       : *mq->options.push_url ? mq->options.push_concurrency
                                               : 0;

    return running < max ? max - running : 0;
}

/* ---- deliveries --------------------------------------------------------------------------- */

/* Returns the first delivery if `delivery` is NULL, and NULL after the last. */
static struct delivery *next_delivery(const struct consumer *consumer,
                                      const struct delivery *delivery)
{
    struct list_link *link = delivery ? delivery->link.next : consumer->deliveries.next;

    return link == &consumer->deliveries ? NULL : CONTAINER_OF(link, struct delivery, link);
}

static void set_outcome(struct delivery *delivery, enum outbox_outcome outcome, uint64_t delay_ms,
                        const char *error)
{
    const bool is_too_long = delay_ms != SDB_MQ_BACKOFF && delay_ms > SDB_MQ_DURATION_MAX_MS;

    delivery->shared.outcome =
        outcome == OUTBOX_RETRY && delivery->is_last_attempt ? OUTBOX_DEAD : outcome;
    delivery->delay_ms = is_too_long ? SDB_MQ_DURATION_MAX_MS : delay_ms;
    (void)snprintf(delivery->shared.error, sizeof delivery->shared.error, "%s", error ? error : "");
}

void sdb__outbox_finish(struct outbox_delivery *delivery, enum outbox_outcome outcome,
                        uint64_t delay_ms, const char *error)
{
    struct delivery *whole = (struct delivery *)delivery;
    struct dispatcher *dispatcher = whole->consumer->dispatcher;

    if (whole->state != RUNNING) return;
    assert(!read_is_running(&whole->read));
    whole->state = FINISHED;
    whole->consumer->running--;
    set_outcome(whole, outcome, delay_ms, error);
    metric_add(&dispatcher->attempts, outcome != OUTBOX_DEFER);
    metric_add(&dispatcher->failures, outcome == OUTBOX_RETRY || outcome == OUTBOX_DEAD);
    metric_add(&dispatcher->dead_letters, delivery->outcome == OUTBOX_DEAD);
    submit_write(whole->consumer);
}

static sdb_status start_delivery(struct consumer *consumer, const sdb_mq_message *message)
{
    sdb_server *server = consumer->dispatcher->server;
    const size_t body_size = message->body.size + 1, error_size = strlen(message->error) + 1;
    const uint64_t max_attempts =
        mq_is_outbox(consumer->name) ? consumer->handler.max_attempts : consumer->push.max_attempts;
    struct delivery *delivery =
        sdb__mem_alloc(server->allocator, sizeof *delivery + body_size + error_size);

    if (!delivery) return FAIL(SDB_NOMEM, "out of memory");
    *delivery = (struct delivery){
        {server, consumer->dispatcher->outbound, consumer->handler.context, consumer->name,
         .message = &delivery->message},
        consumer, .was_started = message->attempts <= max_attempts,
        .is_last_attempt = message->attempts >= max_attempts, .message = *message};
    delivery->message.body.data = memcpy(delivery->texts, message->body.data, body_size);
    delivery->message.error = memcpy(delivery->texts + body_size, message->error, error_size);
    link_append(&consumer->deliveries, &delivery->link);
    consumer->running++;
    sdb__server_hold(server);
    if (delivery->was_started) consumer->handler.start(&delivery->shared);
    else sdb__outbox_finish(&delivery->shared, OUTBOX_DEAD, 0, message->error);
    return SDB_OK;
}

static void free_delivery(struct delivery *delivery)
{
    const struct outbox_handler *handler = &delivery->consumer->handler;
    sdb_server *server = delivery->shared.server;

    if (delivery->was_started && handler->release) handler->release(&delivery->shared);
    sdb__mem_free(server->allocator, delivery);
    sdb__server_release(server);
}

static void drop_deliveries(struct consumer *consumer, bool only_recorded)
{
    for (struct delivery *each = next_delivery(consumer, NULL), *next; each; each = next) {
        next = next_delivery(consumer, each);
        if (only_recorded && !each->is_recorded) continue;
        consumer->running -= each->state == RUNNING;
        each->state = DROPPED;
        link_remove(&each->link);
        if (!read_is_running(&each->read)) free_delivery(each);
    }
}

static bool has_outcomes(const struct consumer *consumer)
{
    for (struct delivery *each = NULL; (each = next_delivery(consumer, each)) != NULL;)
        if (each->state == FINISHED) return true;
    return false;
}

static sdb_status run_delivery_read(void *context)
{
    struct delivery *delivery = context;

    return delivery->run_read(&delivery->shared);
}

static void after_delivery_read(void *context, sdb_status status)
{
    struct delivery *delivery = context;

    if (delivery->state == DROPPED) free_delivery(delivery);
    else if (delivery->consumer->state != CONSUMER_DEPOSED)
        delivery->after_read(&delivery->shared, status);
}

void sdb__outbox_read(struct outbox_delivery *delivery,
                      sdb_status (*run)(struct outbox_delivery *delivery),
                      void (*done)(struct outbox_delivery *delivery, sdb_status status))
{
    struct delivery *whole = (struct delivery *)delivery;

    /* The consumer of a push queue might be freed before the read has ended. */
    assert(whole->state == RUNNING && !read_is_running(&whole->read) &&
           mq_is_outbox(delivery->kind));
    whole->run_read = run;
    whole->after_read = done;
    whole->read = (struct server_read){.run = run_delivery_read, .done = after_delivery_read,
                                       .context = whole};
    sdb__read_submit(delivery->server, &whole->read);
}

/* ---- the write ---------------------------------------------------------------------------- */

static void apply_policy(struct consumer *consumer, struct mq *mq)
{
    if (!mq_is_outbox(mq->name)) {
        sdb__queue_push_configure(&consumer->push, &mq->options);
        return;
    }
    mq->options.retry_ms = consumer->handler.retry_ms;
    mq->options.max_retry_ms = consumer->handler.max_retry_ms;
    mq->options.max_attempts = UINT64_MAX; /* the handler must see each dead letter */
    sdb__mq_fill_defaults(&mq->options);
}

static sdb_status store_outcome(struct mq *mq, struct delivery *delivery, bool calls_handler)
{
    static const enum mq_verb verbs[] = {[OUTBOX_DONE] = MQ_ACK, [OUTBOX_RETRY] = MQ_NACK,
                                         [OUTBOX_DEFER] = MQ_DEFER, [OUTBOX_DEAD] = MQ_REJECT};
    const struct mq_settlement how = {verbs[delivery->shared.outcome], delivery->message.receipt,
                                      delivery->delay_ms, delivery->shared.error};
    const sdb_status status = sdb__mq_settle(mq, &how);

    if (status != SDB_OK || !calls_handler) return status == SDB_NOTFOUND ? SDB_OK : status;
    return delivery->consumer->handler.record(&delivery->shared, mq->txn);
}

/* A handler that fails to record an outcome gets one more call, to record that failure. */
static sdb_status record_delivery(struct mq *mq, struct delivery *delivery)
{
    for (int i = 0; delivery->consumer->handler.record && i < 2; i++) {
        uint64_t savepoint;
        sdb_status status;

        TRY(sdb__savepoint_set(mq->txn, &savepoint));
        status = store_outcome(mq, delivery, true);
        if (status == SDB_OK) sdb__savepoint_release(mq->txn, savepoint);
        if (status == SDB_OK || status == SDB_CONFLICT) return status;
        set_outcome(delivery, OUTBOX_RETRY, SDB_MQ_BACKOFF, sdb_errmsg());
        TRY(sdb__savepoint_rollback(mq->txn, savepoint));
    }
    return store_outcome(mq, delivery, false);
}

static sdb_status renew_lease(struct mq *mq, const struct delivery *delivery)
{
    const struct mq_settlement how = {MQ_EXTEND, delivery->message.receipt,
                                      delivery->consumer->dispatcher->lease_ms, NULL};
    const sdb_status status = sdb__mq_settle(mq, &how);

    return status == SDB_NOTFOUND ? SDB_OK : status;
}

static sdb_status advance(struct mq *mq, void *context)
{
    struct consumer *consumer = context;
    const uint64_t lease_ms = consumer->dispatcher->lease_ms;
    const size_t room = room_for_messages(consumer, mq, consumer->running_at_write);

    apply_policy(consumer, mq);
    /* The stored time counts too, because the clock may have jumped past a running lease. */
    if (mq->now_ms >= consumer->lease_end_ms) consumer->is_renewing = true;
    if (consumer->is_renewing) consumer->lease_end_ms = mq->now_ms + lease_ms;
    for (struct delivery *each = NULL; (each = next_delivery(consumer, each)) != NULL;) {
        if (!*each->message.receipt) continue; /* at most once: it is already deleted */
        if (each->is_recorded) TRY(record_delivery(mq, each));
        else if (consumer->is_renewing) TRY(renew_lease(mq, each));
    }
    return sdb__mq_receive(mq, room < SDB_MQ_BATCH_MAX ? room : SDB_MQ_BATCH_MAX, lease_ms,
                           &consumer->taken);
}

static void prepare_write(void *context)
{
    struct consumer *consumer = context;
    const struct dispatcher *dispatcher = consumer->dispatcher;

    sdb__mq_batch_done(&consumer->taken);
    consumer->running_at_write = NO_ROOM;
    if (consumer->state == CONSUMER_DEPOSED) return;
    if (!dispatcher->server->is_draining) consumer->running_at_write = consumer->running;
    if (now_ns(consumer) >= consumer->renew_ns) consumer->is_renewing = true;
    if (consumer->is_renewing)
        consumer->renew_ns = now_ns(consumer) + dispatcher->lease_ms * NET_MS / RENEWALS_PER_LEASE;
    for (struct delivery *each = NULL; (each = next_delivery(consumer, each)) != NULL;)
        each->is_recorded = each->state == FINISHED;
}

static sdb_status run_write(void *context, sdb_txn *txn)
{
    struct consumer *consumer = context;

    return sdb__mq_with(consumer->dispatcher->server->db, txn, consumer->name, MQ_ALLOW_OUTBOX,
                        advance, consumer);
}

static sdb_status start_deliveries(struct consumer *consumer)
{
    drop_deliveries(consumer, true);
    consumer->is_renewing = false;
    for (size_t i = 0; i < consumer->taken.count; i++)
        TRY(start_delivery(consumer, &consumer->taken.messages[i]));
    return SDB_OK;
}

/* After a failure, the next write stores the outcomes again. Receipts make that harmless. */
static void after_write(void *context, sdb_status status)
{
    struct consumer *consumer = context;

    if (consumer->state == CONSUMER_DEPOSED || status == SDB_NOTFOUND) { /* it was dropped */
        drop_deliveries(consumer, false);
    } else if (status != SDB_OK || (status = start_deliveries(consumer)) != SDB_OK) {
        if (status != SDB_READONLY)
            SERVER_LOG(consumer->dispatcher->server, LEVEL_WARN, "cannot dispatch messages",
                       LOG_TEXT("queue", consumer->name), LOG_TEXT("error", sdb_errmsg()));
        consumer->paused_until_ns = now_ns(consumer) + POLLER_ERROR_PAUSE_MS * NET_MS;
    }
    sdb__mq_batch_done(&consumer->taken);
    consumer->state = CONSUMER_IDLE;
    if (has_outcomes(consumer)) submit_write(consumer);
    else sdb__poller_wake(&consumer->dispatcher->poller);
}

/* ---- consumers ---------------------------------------------------------------------------- */

static struct consumer *find_consumer(struct consumer *first, const char *name)
{
    while (first && strcmp(first->name, name) != 0) first = first->next;
    return first;
}

/* Any thread that may change the list. */
static sdb_status add_consumer(struct dispatcher *dispatcher, const struct outbox_handler *handler,
                               struct consumer **list)
{
    const sdb_allocator *allocator = dispatcher->server->allocator;
    sdb_mq_options options = {.max_attempts = handler->max_attempts,
                              .push_concurrency = handler->max_running};
    struct consumer *consumer = sdb__mem_alloc(allocator, sizeof *consumer);

    if (!consumer) return FAIL(SDB_NOMEM, "out of memory");
    *consumer = (struct consumer){
        dispatcher, *list, *handler, .taken.arena.allocator = allocator,
        .write = {.prepare = prepare_write, .run = run_write, .done = after_write,
                  .context = consumer}};
    (void)snprintf(consumer->name, sizeof consumer->name, "%s", handler->kind);
    sdb__mq_fill_defaults(&options);
    consumer->handler.kind = consumer->name;
    consumer->handler.max_attempts = options.max_attempts;
    consumer->handler.max_running = options.push_concurrency;
    if (!mq_is_outbox(consumer->name)) consumer->handler.context = &consumer->push;
    link_init(&consumer->deliveries);
    *list = consumer;
    return SDB_OK;
}

sdb_status sdb__outbox_register(sdb_server *server, const struct outbox_handler *handler)
{
    const struct server_parts *parts = server->parts;

    if (!mq_is_outbox(handler->kind) || strlen(handler->kind) > SDB_MQ_NAME_MAX)
        return FAIL(SDB_INVALID, "\"%s\" is not an outbox queue", handler->kind);
    for (size_t i = 0; i < parts->service_count; i++) {
        struct dispatcher *dispatcher = parts->services[i].state;

        if (parts->services[i].service != &sdb__service_outbox) continue;
        if (find_consumer(dispatcher->consumers, handler->kind)) return SDB_EXISTS;
        sdb__poller_wake(&dispatcher->poller);
        return add_consumer(dispatcher, handler, &dispatcher->consumers);
    }
    return FAIL(SDB_INVALID, "the outbox service has not started");
}

/* ---- looking for work --------------------------------------------------------------------- */

static void prepare_poll(void *context)
{
    struct dispatcher *dispatcher = context;

    dispatcher->polled = dispatcher->consumers;
    for (struct consumer *each = dispatcher->polled; each; each = each->next) {
        const bool takes_more = may_write(each) && !dispatcher->server->is_draining;

        each->poll.running = takes_more ? each->running : NO_ROOM;
        each->poll.due = (struct mq_due){.wait_ms = UINT64_MAX};
        each->poll.status = SDB_OK;
        each->poll.is_listed = false;
    }
}

static sdb_status find_due_message(struct mq *mq, void *context)
{
    struct consumer *consumer = context;

    consumer->poll.due.max = 1;
    if (!room_for_messages(consumer, mq, consumer->poll.running)) return SDB_OK;
    return sdb__mq_find_due(mq, &consumer->poll.due);
}

/* Returns SDB_END when it has listed all push queues. */
static sdb_status poll_in_transaction(sdb_txn *txn, void *context)
{
    struct dispatcher *dispatcher = context;
    sdb_db *db = dispatcher->server->db;
    char name[SDB_MQ_NAME_MAX + 1] = "";
    const struct outbox_handler push = {name, .start = sdb__queue_push_start,
                                        .release = sdb__queue_push_release};

    for (struct consumer *each = dispatcher->polled; each; each = each->next)
        each->poll.status =
            sdb__mq_with(db, txn, each->name, MQ_ALLOW_OUTBOX, find_due_message, each);
    for (;;) {
        struct consumer *consumer;

        TRY(sdb__mq_next_name(db, txn, true, name));
        consumer = find_consumer(dispatcher->polled, name);
        if (consumer) consumer->poll.is_listed = true;
        else TRY(add_consumer(dispatcher, &push, &dispatcher->created));
    }
}

static sdb_status poll_queues(void *context)
{
    struct dispatcher *dispatcher = context;

    return sdb_txn_run(dispatcher->server->db, SDB_TXN_READ, poll_in_transaction, dispatcher, 0);
}

/* The result of a read may be out of date, so a write confirms and handles its failure. */
static bool needs_write(const struct consumer *consumer)
{
    if (consumer->poll.status == SDB_NOTFOUND) return next_delivery(consumer, NULL) != NULL;
    return consumer->poll.status != SDB_OK || consumer->poll.due.count || has_outcomes(consumer) ||
           (consumer->running && now_ns(consumer) >= consumer->renew_ns);
}

/* It also frees the idle consumers of queues that no longer have a push_url. */
static void after_poll(void *context, sdb_status status)
{
    struct dispatcher *dispatcher = context;
    struct consumer **link = &dispatcher->consumers, *consumer;
    uint64_t wait_ms = dispatcher->created ? 0 : SIGNAL_POLL_MS;

    if (status != SDB_END)
        SERVER_LOG(dispatcher->server, LEVEL_WARN, "cannot list push queues",
                   LOG_TEXT("error", sdb_errmsg()));
    while (*link != dispatcher->polled) link = &(*link)->next;
    while ((consumer = *link) != NULL) {
        if (needs_write(consumer)) submit_write(consumer);
        else if (consumer->poll.due.wait_ms < wait_ms) wait_ms = consumer->poll.due.wait_ms;
        if (status != SDB_END || mq_is_outbox(consumer->name) || consumer->poll.is_listed ||
            consumer->state != CONSUMER_IDLE || next_delivery(consumer, NULL)) {
            link = &consumer->next;
        } else {
            *link = consumer->next;
            sdb__mem_free(dispatcher->server->allocator, consumer);
        }
    }
    *link = dispatcher->created;
    dispatcher->created = NULL;
    sdb__poller_finish(&dispatcher->poller, wait_ms);
}

/* ---- the service -------------------------------------------------------------------------- */

static void set_leader(void *state, bool is_leader)
{
    struct dispatcher *dispatcher = state;

    sdb__poller_enable(&dispatcher->poller, is_leader);
    for (struct consumer *each = dispatcher->consumers; each; each = each->next) {
        if (each->state == CONSUMER_IDLE) drop_deliveries(each, false);
        else each->state = CONSUMER_DEPOSED;
    }
}

static void stop_dispatcher(void *state)
{
    sdb__wakeup_stop(&((struct dispatcher *)state)->wakeup);
    set_leader(state, false);
}

static void free_dispatcher(void *state)
{
    struct dispatcher *dispatcher = state;

    for (struct consumer *each = dispatcher->consumers, *next; each; each = next) {
        next = each->next;
        sdb__mem_free(dispatcher->server->allocator, each);
    }
    sdb__outbound_free(dispatcher->outbound);
    sdb__mem_free(dispatcher->server->allocator, dispatcher);
}

static sdb_status start_dispatcher(sdb_server *server, void **out_state)
{
    struct dispatcher *dispatcher = sdb__mem_alloc(server->allocator, sizeof *dispatcher);
    sdb_status status;

    if (!dispatcher) return SDB_NOMEM;
    *dispatcher = (struct dispatcher){
        server, .poller = {server, prepare_poll, poll_queues, after_poll, .context = dispatcher},
        .lease_ms = sdb__setting_number(server, "outbox.lease")};
    status = sdb__outbound_new(server, &dispatcher->outbound);
    if (status != SDB_OK) {
        free_dispatcher(dispatcher);
        return status;
    }
    sdb__metric_register(server, &dispatcher->attempts, METRIC_COUNTER, "sdb_outbox_attempts_total",
                         "Deliveries from the outbox and push queues that have ended.");
    sdb__metric_register(server, &dispatcher->failures, METRIC_COUNTER, "sdb_outbox_failures_total",
                         "Those that failed.");
    sdb__metric_register(server, &dispatcher->dead_letters, METRIC_COUNTER,
                         "sdb_outbox_dead_letters_total", "Failures that are not retried.");
    sdb__wakeup_start(server, &dispatcher->wakeup, MQ_KEYSPACE, sdb__poller_wake,
                      &dispatcher->poller);
    *out_state = dispatcher;
    return SDB_OK;
}

const struct service sdb__service_outbox = {
    .name = "outbox", .settings = settings, .start = start_dispatcher, .leadership = set_leader,
    .stop = stop_dispatcher, .free = free_dispatcher};
