/* SPDX-License-Identifier: Apache-2.0 */
/*
 * dispatcher.c: consumes the outbox and the push queues on the leader.
 *
 * Each queue has a consumer with at most one write in progress. The write stores the outcomes of
 * the deliveries that have ended, renews the leases of the others, and leases the next messages.
 * The writes of all consumers share a commit, but fail separately. Memory holds only deliveries:
 * if they are dropped, their leases expire.
 */
#include "services/messaging/queue/http/dispatcher.h"

#include <stdio.h>

#include "engine/base/status.h"
#include "engine/net/list.h"
#include "index/kv/core/above.h"
#include "services/core/loop_reads.h"
#include "services/messaging/queue/store/mq.h"
#include "services/core/server_parts.h"
#include "services/core/settings.h"
#include "services/core/wakeup.h"
#include "services/messaging/queue/http/queue_push.h"

enum { ERROR_PAUSE_MS = 500, RENEWALS_PER_LEASE = 3 };

static const struct setting settings[] = {
    {"outbox.lease", SETTING_DURATION, "10s",
     "How long after a crash or failover an interrupted delivery is repeated", 100, 3600000, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

struct dispatcher {
    sdb_server *server;
    struct outbound *outbound;
    struct consumer *consumers;
    struct wakeup wakeup;
    struct net_timer poll_timer;
    uint64_t lease_ms;
    bool is_leader;
    struct metric attempts, failures, dead_letters;
};

struct consumer {
    struct dispatcher *dispatcher;
    struct consumer *next;
    struct outbox_handler handler;
    struct push_target push; /* unless it is an outbox */
    char name[SDB_MQ_NAME_MAX + 1];
    struct net_link deliveries;
    size_t running;     /* deliveries without an outcome */
    sdb_mq_batch taken; /* leased by the write in progress */
    struct server_write write;
    struct net_timer timer;
    uint64_t renew_ns, lease_end_ms, paused_until_ns;
    bool is_writing, is_renewing;
};

enum delivery_state { RUNNING, FINISHED, RECORDED /* by the write in progress */ };

struct delivery {
    struct outbox_delivery shared; /* first */
    struct consumer *consumer;
    struct net_link link;
    enum delivery_state state;
    bool was_started;
    uint64_t delay_ms;
    sdb_mq_message message;
    char texts[]; /* its body and error */
};

static uint64_t now_ns(const struct consumer *consumer)
{
    return sdb__loop_now_ns(consumer->dispatcher->server->loop);
}

static void check_in(struct consumer *consumer, uint64_t delay_ms)
{
    if (consumer->dispatcher->is_leader && !consumer->is_writing)
        sdb__timer_start(consumer->dispatcher->server->loop, &consumer->timer, delay_ms * NET_MS);
}

/* ---- deliveries --------------------------------------------------------------------------- */

/* Returns the first delivery if `delivery` is NULL, and NULL after the last. */
static struct delivery *next_delivery(const struct consumer *consumer,
                                      const struct delivery *delivery)
{
    struct net_link *link = delivery ? delivery->link.next : consumer->deliveries.next;

    return link == &consumer->deliveries ? NULL : NET_CONTAINER(link, struct delivery, link);
}

static void set_outcome(struct delivery *delivery, enum outbox_outcome outcome, uint64_t delay_ms,
                        const char *error)
{
    const bool is_last = delivery->message.attempts >= delivery->consumer->handler.max_attempts;
    const bool is_too_long = delay_ms != SDB_MQ_BACKOFF && delay_ms > SDB_MQ_DURATION_MAX_MS;

    delivery->shared.outcome = outcome == OUTBOX_RETRY && is_last ? OUTBOX_DEAD : outcome;
    delivery->delay_ms = is_too_long ? SDB_MQ_DURATION_MAX_MS : delay_ms;
    (void)snprintf(delivery->shared.error, sizeof delivery->shared.error, "%s", error ? error : "");
}

void sdb__outbox_finish(struct outbox_delivery *delivery, enum outbox_outcome outcome,
                        uint64_t delay_ms, const char *error)
{
    struct delivery *whole = (struct delivery *)delivery;
    struct dispatcher *dispatcher = whole->consumer->dispatcher;

    if (whole->state != RUNNING) return;
    whole->state = FINISHED;
    whole->consumer->running--;
    set_outcome(whole, outcome, delay_ms, error);
    metric_add(&dispatcher->attempts, outcome != OUTBOX_DEFER);
    metric_add(&dispatcher->failures, outcome == OUTBOX_RETRY || outcome == OUTBOX_DEAD);
    metric_add(&dispatcher->dead_letters, delivery->outcome == OUTBOX_DEAD);
    check_in(whole->consumer, 0);
}

static sdb_status start_delivery(struct consumer *consumer, const sdb_mq_message *message)
{
    sdb_server *server = consumer->dispatcher->server;
    const size_t body_size = message->body.size + 1, error_size = strlen(message->error) + 1;
    struct delivery *delivery =
        sdb__mem_alloc(server->allocator, sizeof *delivery + body_size + error_size);

    if (!delivery) return FAIL(SDB_NOMEM, "out of memory");
    *delivery = (struct delivery){
        {server, consumer->dispatcher->outbound, consumer->handler.context, consumer->name,
         .message = &delivery->message},
        consumer, .was_started = message->attempts <= consumer->handler.max_attempts,
        .message = *message};
    delivery->message.body.data = memcpy(delivery->texts, message->body.data, body_size);
    delivery->message.error = memcpy(delivery->texts + body_size, message->error, error_size);
    link_append(&consumer->deliveries, &delivery->link);
    consumer->running++;
    sdb__server_hold(server);
    if (delivery->was_started) consumer->handler.start(&delivery->shared);
    else sdb__outbox_finish(&delivery->shared, OUTBOX_DEAD, 0, message->error);
    return SDB_OK;
}

/* Frees the deliveries that have reached `state`. */
static void drop_deliveries(struct consumer *consumer, enum delivery_state state)
{
    sdb_server *server = consumer->dispatcher->server;

    for (struct delivery *each = next_delivery(consumer, NULL), *next; each; each = next) {
        next = next_delivery(consumer, each);
        if (each->state < state) continue;
        consumer->running -= each->state == RUNNING;
        each->state = RECORDED;
        if (each->was_started && consumer->handler.release)
            consumer->handler.release(&each->shared);
        link_remove(&each->link);
        sdb__mem_free(server->allocator, each);
        sdb__server_release(server);
    }
}

/* ---- the write ---------------------------------------------------------------------------- */

/* Applies the consumer's policy to the open queue, and returns how many messages it may take. */
static size_t apply_policy(struct consumer *consumer, struct mq *mq)
{
    struct outbox_handler *handler = &consumer->handler;

    if (mq_is_outbox(mq->name)) {
        mq->options.retry_ms = handler->retry_ms;
        mq->options.max_retry_ms = handler->max_retry_ms;
        mq->options.max_attempts = UINT64_MAX; /* the handler must see each dead letter */
        sdb__mq_fill_defaults(&mq->options);
    } else {
        handler->max_attempts = mq->options.max_attempts;
        handler->max_running = *mq->options.push_url ? mq->options.push_concurrency : 0;
        handler->context = &consumer->push;
        sdb__queue_push_configure(&consumer->push, &mq->options);
    }
    if (consumer->dispatcher->server->is_draining || consumer->running >= handler->max_running)
        return 0;
    return handler->max_running - consumer->running;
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

        TRY(sdb_savepoint_set(mq->txn, &savepoint));
        status = store_outcome(mq, delivery, true);
        if (status == SDB_OK) sdb__savepoint_release(mq->txn, savepoint);
        if (status == SDB_OK || status == SDB_CONFLICT || sdb__reads_are_void()) return status;
        set_outcome(delivery, OUTBOX_RETRY, SDB_MQ_BACKOFF, sdb_errmsg());
        TRY(sdb_savepoint_rollback(mq->txn, savepoint));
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
    const size_t room = apply_policy(consumer, mq);

    /* The stored time counts too, because the clock may have jumped past a running lease. */
    if (now_ns(consumer) >= consumer->renew_ns || mq->now_ms >= consumer->lease_end_ms)
        consumer->is_renewing = true;
    if (consumer->is_renewing) {
        consumer->renew_ns = now_ns(consumer) + lease_ms * NET_MS / RENEWALS_PER_LEASE;
        consumer->lease_end_ms = mq->now_ms + lease_ms;
    }
    for (struct delivery *each = NULL; (each = next_delivery(consumer, each)) != NULL;) {
        if (!*each->message.receipt) continue; /* at most once: it is already deleted */
        if (each->state != RUNNING) TRY(record_delivery(mq, each));
        else if (consumer->is_renewing) TRY(renew_lease(mq, each));
    }
    return sdb__mq_receive(mq, room < SDB_MQ_BATCH_MAX ? room : SDB_MQ_BATCH_MAX, lease_ms,
                           &consumer->taken);
}

static sdb_status run_write(void *context, sdb_txn *txn)
{
    struct consumer *consumer = context;

    sdb__mq_batch_done(&consumer->taken);
    if (!consumer->dispatcher->is_leader) return SDB_OK;
    for (struct delivery *each = NULL; (each = next_delivery(consumer, each)) != NULL;)
        if (each->state == FINISHED) each->state = RECORDED;
    return sdb__mq_with(consumer->dispatcher->server->db, txn, consumer->name, MQ_ALLOW_OUTBOX,
                        advance, consumer);
}

static void handle_error(struct consumer *consumer, sdb_status status)
{
    if (status == SDB_NOTFOUND) { /* the queue was dropped, or nothing was ever sent */
        drop_deliveries(consumer, RUNNING);
        if (!mq_is_outbox(consumer->name)) consumer->handler.max_running = 0;
        return;
    }
    if (status != SDB_READONLY)
        SERVER_LOG(consumer->dispatcher->server, LEVEL_WARN, "cannot dispatch messages",
                   LOG_TEXT("queue", consumer->name), LOG_TEXT("error", sdb_errmsg()));
    consumer->paused_until_ns = now_ns(consumer) + ERROR_PAUSE_MS * NET_MS;
}

/* After a failure, the next write stores the outcomes again. Receipts make that harmless. */
static void after_write(void *context, sdb_status status)
{
    struct consumer *consumer = context;

    if (status == SDB_OK) {
        drop_deliveries(consumer, RECORDED);
        consumer->is_renewing = false;
    }
    for (size_t i = 0; status == SDB_OK && i < consumer->taken.count; i++)
        status = start_delivery(consumer, &consumer->taken.messages[i]);
    if (status != SDB_OK) handle_error(consumer, status);
    sdb__mq_batch_done(&consumer->taken);
    consumer->is_writing = false;
    check_in(consumer, 0);
}

/* ---- looking for work --------------------------------------------------------------------- */

static sdb_status submit_if_due(struct mq *mq, void *context)
{
    struct consumer *consumer = context;
    struct mq_due due = {.max = apply_policy(consumer, mq) != 0};
    bool has_work = consumer->running && now_ns(consumer) >= consumer->renew_ns;

    for (struct delivery *each = NULL; !has_work && (each = next_delivery(consumer, each));)
        has_work = each->state != RUNNING;
    if (!has_work) TRY(sdb__mq_find_due(mq, &due));
    if (has_work || due.count) {
        consumer->is_writing = true;
        sdb__write_submit(consumer->dispatcher->server, &consumer->write);
    } else if (due.wait_ms <= SIGNAL_POLL_MS) {
        check_in(consumer, due.wait_ms);
    }
    return SDB_OK;
}

static void check_consumer(void *context)
{
    struct consumer *consumer = context;
    sdb_status status;

    if (consumer->is_writing || now_ns(consumer) < consumer->paused_until_ns) return;
    sdb__reads_try(consumer->dispatcher->server, consumer);
    status = sdb__mq_with(consumer->dispatcher->server->db, NULL, consumer->name, MQ_ALLOW_OUTBOX,
                          submit_if_due, consumer);
    if (sdb__reads_postpone_timer(consumer->dispatcher->server, &consumer->timer)) return;
    if (status != SDB_OK) handle_error(consumer, status);
}

/* It also frees the idle consumers of queues that no longer have a push_url. */
static void check_consumers(void *context)
{
    struct dispatcher *dispatcher = context;

    for (struct consumer **link = &dispatcher->consumers; dispatcher->is_leader && *link;) {
        struct consumer *consumer = *link;

        check_consumer(consumer);
        if (consumer->handler.max_running || consumer->is_writing ||
            next_delivery(consumer, NULL)) {
            link = &consumer->next;
        } else {
            *link = consumer->next;
            sdb__timer_stop(dispatcher->server->loop, &consumer->timer);
            sdb__mem_free(dispatcher->server->allocator, consumer);
        }
    }
}

static sdb_status add_consumer(struct dispatcher *dispatcher, const struct outbox_handler *handler)
{
    const sdb_allocator *allocator = dispatcher->server->allocator;
    sdb_mq_options options = {.max_attempts = handler->max_attempts,
                              .push_concurrency = handler->max_running};
    struct consumer *consumer;

    for (consumer = dispatcher->consumers; consumer; consumer = consumer->next)
        if (strcmp(consumer->name, handler->kind) == 0) return SDB_EXISTS;
    consumer = sdb__mem_alloc(allocator, sizeof *consumer);
    if (!consumer) return SDB_NOMEM;
    *consumer = (struct consumer){
        dispatcher, dispatcher->consumers, *handler, .taken.arena.allocator = allocator,
        .write = {.run = run_write, .done = after_write, .context = consumer},
        .timer = {.run = check_consumer, .context = consumer}};
    (void)snprintf(consumer->name, sizeof consumer->name, "%s", handler->kind);
    sdb__mq_fill_defaults(&options);
    consumer->handler.kind = consumer->name;
    consumer->handler.max_attempts = options.max_attempts;
    consumer->handler.max_running = options.push_concurrency;
    link_init(&consumer->deliveries);
    dispatcher->consumers = consumer;
    return SDB_OK;
}

sdb_status sdb__outbox_register(sdb_server *server, const struct outbox_handler *handler)
{
    const struct server_parts *parts = server->parts;

    if (!mq_is_outbox(handler->kind) || strlen(handler->kind) > SDB_MQ_NAME_MAX)
        return FAIL(SDB_INVALID, "\"%s\" is not an outbox queue", handler->kind);
    for (size_t i = 0; i < parts->service_count; i++)
        if (parts->services[i].service == &sdb__service_outbox)
            return add_consumer(parts->services[i].state, handler);
    return FAIL(SDB_INVALID, "the outbox service has not started");
}

static sdb_status add_push_consumers(sdb_txn *txn, void *context)
{
    struct dispatcher *dispatcher = context;
    char name[SDB_MQ_NAME_MAX + 1] = "";
    const struct outbox_handler push = {name, .start = sdb__queue_push_start,
                                        .release = sdb__queue_push_release};

    for (;;) {
        TRY(sdb__mq_next_name(dispatcher->server->db, txn, true, name));
        if (add_consumer(dispatcher, &push) == SDB_NOMEM) return FAIL(SDB_NOMEM, "out of memory");
    }
}

static void poll_queues(void *context)
{
    struct dispatcher *dispatcher = context;
    sdb_server *server = dispatcher->server;
    sdb_status status;

    sdb__reads_try(server, dispatcher);
    status = sdb_txn_run(server->db, SDB_TXN_READ, add_push_consumers, dispatcher, 0);
    if (sdb__reads_postpone_timer(server, &dispatcher->poll_timer)) return;
    if (status != SDB_END)
        SERVER_LOG(server, LEVEL_WARN, "cannot list push queues", LOG_TEXT("error", sdb_errmsg()));
    check_consumers(dispatcher);
    sdb__timer_start(server->loop, &dispatcher->poll_timer, SIGNAL_POLL_MS * NET_MS);
}

/* ---- the service -------------------------------------------------------------------------- */

static void set_leader(void *state, bool is_leader)
{
    struct dispatcher *dispatcher = state;
    struct net_loop *loop = dispatcher->server->loop;

    dispatcher->is_leader = is_leader;
    for (struct consumer *each = dispatcher->consumers; each; each = each->next) {
        sdb__timer_stop(loop, &each->timer);
        drop_deliveries(each, RUNNING);
        sdb__mq_batch_done(&each->taken);
    }
    if (is_leader) sdb__timer_start(loop, &dispatcher->poll_timer, 0);
    else sdb__timer_stop(loop, &dispatcher->poll_timer);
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
    *dispatcher = (struct dispatcher){server,
                                      .poll_timer = {.run = poll_queues, .context = dispatcher},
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
    sdb__wakeup_start(server, &dispatcher->wakeup, MQ_KEYSPACE, check_consumers, dispatcher);
    *out_state = dispatcher;
    return SDB_OK;
}

const struct service sdb__service_outbox = {
    .name = "outbox", .settings = settings, .start = start_dispatcher, .leadership = set_leader,
    .stop = stop_dispatcher, .free = free_dispatcher};
