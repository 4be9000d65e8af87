/* SPDX-License-Identifier: Apache-2.0 */
/*
 * notify_service.c: delivers messages as the outbox's handler for each provider's queue.
 *
 * libcurl blocks, so calls run on a pool of their own, which has a thread for every connection of
 * every provider. While a provider's limit or breaker refuses calls, its few leased messages wait
 * in memory. That stops the dispatcher, and the backlog behind them costs nothing.
 */
#include "services/messaging/notify/http/notify_service.h"

#include <sdb/sync.h>
#include <stdio.h>

#include "engine/base/list.h"
#include "engine/base/status.h"
#include "services/core/log.h"
#include "services/core/metrics.h"
#include "services/core/settings.h"
#include "services/core/wakeup.h"
#include "services/messaging/notify/http/notify_gate.h"
#include "services/messaging/notify/http/notify_providers.h"
#include "services/core/poller/poller.h"
#include "services/messaging/queue/http/dispatcher.h"

enum { CONNECTIONS = 8, POLL_MS = 1000, MAX_INTERRUPTIONS = 100 };

struct notify_service {
    sdb_server *server;
    struct outbound *outbound;
    struct allow_list allowed;
    sdb_workers *workers; /* NULL until the first call */
    struct sender *senders;
    struct wakeup wakeup;
    struct poller poller;   /* finds new providers; enabled on the leader */
    struct sender *created; /* by its read */
    struct metric sent, failures;
};

struct sender {
    struct notify_service *service;
    struct sender *next;
    char queue[SDB_MQ_NAME_MAX + 1];
    struct list_link waiting; /* by priority, then by age */
    struct send_job *reading; /* the waiting job whose message is being read */
    bool is_outdated;         /* its provider may have changed since that read began */
    struct net_timer timer;
    struct notify_gate gate;
    struct notify_tokens tokens;
    struct notify_client clients[CONNECTIONS];
    struct send_job *running[CONNECTIONS];
};

struct send_job {
    struct sender *sender;
    struct outbox_delivery *delivery; /* NULL after it was released during the call */
    struct list_link link;
    struct notify_attempt attempt;
    struct notify_pass pass;
    size_t slot;
    sdb_task task;
    struct net_task completion;
    enum notify_result result;
};

/* ---- one call ----------------------------------------------------------------------------- */

static void free_job(struct send_job *job)
{
    sdb__arena_done(&job->attempt.pool.arena);
    sdb__mem_free(job->sender->service->server->allocator, job);
}

/* The message counts its own attempts, so a retry is a deferral for the outbox. */
static void finish(struct send_job *job)
{
    const bool is_queued = !strcmp(job->attempt.state, "queued");

    sdb__outbox_finish(job->delivery, is_queued ? OUTBOX_DEFER : OUTBOX_DONE, job->attempt.delay_ms,
                       job->attempt.error);
}

static void admit_in(struct sender *sender, uint64_t delay_ms)
{
    if (sender->service->poller.is_enabled && !link_is_alone(&sender->waiting))
        sdb__timer_start(sender->service->server->loop, &sender->timer, delay_ms * NET_MS);
}

static void run_call(void *context, sdb_status status)
{
    struct send_job *job = context;
    struct sender *sender = job->sender;

    if (status == SDB_OK)
        status = sdb__notify_load_attachments(sender->service->server->db, &job->attempt);
    job->result = status != SDB_OK ? NOTIFY_TRANSIENT
                                   : sdb__notify_deliver(&job->attempt, &sender->clients[job->slot],
                                                         &sender->tokens);
    sdb__loop_post(sender->service->server->loop, &job->completion);
}

static void after_call(void *context)
{
    struct send_job *job = context;
    struct notify_service *service = job->sender->service;
    const struct notify_message *message = &job->attempt.message;

    job->sender->running[job->slot] = NULL;
    sdb__notify_gate_leave(job->pass, sdb_clock_ns(),
                           job->delivery && job->result == NOTIFY_TRANSIENT);
    admit_in(job->sender, 0);
    if (!job->delivery) {
        free_job(job);
        return;
    }
    sdb__notify_conclude(&job->attempt, job->result);
    metric_add(job->result == NOTIFY_ACCEPTED ? &service->sent : &service->failures, 1);
    if (!strcmp(job->attempt.state, "dead"))
        SERVER_LOG(service->server, LEVEL_WARN, "cannot deliver a notification",
                   LOG_TEXT("id", message->id), LOG_TEXT("provider", message->provider),
                   LOG_TEXT("error", job->attempt.error));
    finish(job);
}

/* Starts or finishes the job, or returns SDB_END if it has to keep waiting. */
static sdb_status admit(struct sender *sender, struct send_job *job)
{
    const sdb_workers_options options = {.size = sizeof options, .threads = SDB_WORKERS_MOST};
    struct notify_service *service = sender->service;
    struct notify_attempt *attempt = &job->attempt;
    sdb_status status;

    if (!service->workers)
        TRY(sdb_workers_new(service->server->allocator, &options, &service->workers));
    if (!attempt->state)
        TRY(sdb__notify_gate_enter(&sender->gate, attempt, sdb_clock_ns(), &job->pass));
    if (!attempt->state && !job->pass.ticket) {
        if (job->pass.blocks_all) {
            admit_in(sender, sender->is_outdated ? 0 : job->pass.wait_ms);
            return SDB_END;
        }
        /* This counts as an attempt, or the backlog of an abandoned URL would never end. */
        attempt->delay_ms = job->pass.wait_ms;
        (void)snprintf(attempt->error, sizeof attempt->error, "%s",
                       attempt->message.attempts ? attempt->message.error : "the breaker is open");
        sdb__notify_conclude(attempt, NOTIFY_TRANSIENT);
    }
    if (attempt->state) {
        finish(job);
        return SDB_OK;
    }
    atomic_store(&sender->clients[job->slot].is_cancelled, false);
    status = sdb_workers_give(service->workers, &job->task);
    if (status == SDB_OK) sender->running[job->slot] = job;
    else sdb__notify_gate_leave(job->pass, sdb_clock_ns(), false);
    return status;
}

static sdb_status read_message(struct outbox_delivery *delivery)
{
    return sdb__notify_prepare(delivery->server->db, delivery->message->body.data,
                               &((struct send_job *)delivery->user)->attempt);
}

static void admit_waiting(void *context);

static void after_message(struct outbox_delivery *delivery, sdb_status status)
{
    struct send_job *job = delivery->user;
    struct sender *sender = job->sender;

    sender->reading = NULL;
    if (status == SDB_OK && delivery->server->is_draining)
        sdb__outbox_finish(delivery, OUTBOX_DEFER, 0, NULL);
    else if (status == SDB_OK)
        status = admit(sender, job);
    if (status == SDB_END) return;
    if (status != SDB_OK) sdb__outbox_finish(delivery, OUTBOX_RETRY, SDB_MQ_BACKOFF, sdb_errmsg());
    link_remove(&job->link);
    admit_waiting(sender);
}

/* Reads the first waiting message, if there is a connection for it. */
static void admit_waiting(void *context)
{
    struct sender *sender = context;

    while (!sender->reading && !link_is_alone(&sender->waiting)) {
        struct send_job *job = CONTAINER_OF(sender->waiting.next, struct send_job, link);

        if (sender->service->server->is_draining) {
            link_remove(&job->link);
            sdb__outbox_finish(job->delivery, OUTBOX_DEFER, 0, NULL);
            continue;
        }
        for (job->slot = 0; sender->running[job->slot]; job->slot++)
            if (job->slot == CONNECTIONS - 1) return;
        sender->reading = job;
        sender->is_outdated = false;
        sdb__outbox_read(job->delivery, read_message, after_message);
    }
}

/* ---- the outbox's handler ----------------------------------------------------------------- */

static void start_job(struct outbox_delivery *delivery)
{
    struct sender *sender = delivery->context;
    struct send_job *job = sdb__mem_alloc(delivery->server->allocator, sizeof *job);
    struct list_link *successor = sender->waiting.next;

    if (!job) {
        sdb__outbox_finish(delivery, OUTBOX_RETRY, SDB_MQ_BACKOFF, "out of memory");
        return;
    }
    *job = (struct send_job){sender, delivery, .task = {.run = run_call, .context = job},
                             .attempt.pool.arena.allocator = delivery->server->allocator,
                             .completion = {.run = after_call, .context = job}};
    delivery->user = job;
    while (successor != &sender->waiting &&
           CONTAINER_OF(successor, struct send_job, link)->delivery->message->priority >=
               delivery->message->priority)
        successor = successor->next;
    link_append(successor, &job->link);
    admit_in(sender, 0);
}

static sdb_status record_job(struct outbox_delivery *delivery, sdb_txn *txn)
{
    struct notify_attempt lost = {.message.id = delivery->message->body.data, .state = "dead"};
    struct send_job *job = delivery->user;

    if (delivery->outcome == OUTBOX_DEAD) {
        memcpy(lost.error, delivery->error, sizeof lost.error);
        return sdb__notify_record(delivery->server->db, txn, &lost);
    }
    if (delivery->outcome == OUTBOX_RETRY || !job || !job->attempt.state) return SDB_OK;
    return sdb__notify_record(delivery->server->db, txn, &job->attempt);
}

static void release_job(struct outbox_delivery *delivery)
{
    struct send_job *job = delivery->user;

    if (!job) return;
    job->delivery = NULL;
    link_remove(&job->link);
    if (job->sender->reading == job) {
        job->sender->reading = NULL;
        admit_in(job->sender, 0);
    }
    if (job->sender->running[job->slot] == job)
        atomic_store(&job->sender->clients[job->slot].is_cancelled, true);
    else
        free_job(job);
}

/* ---- finding providers -------------------------------------------------------------------- */

static sdb_status add_sender(struct notify_store *store, void *context, const char *provider)
{
    struct notify_service *service = context;
    struct sender *sender;

    (void)store;
    for (sender = service->senders; sender; sender = sender->next)
        if (!strcmp(sender->queue + strlen(NOTIFY_OUTBOX), provider)) return SDB_OK;
    sender = sdb__mem_zalloc(service->server->allocator, 1, sizeof *sender);
    if (!sender) return FAIL(SDB_NOMEM, "out of memory");
    sender->service = service;
    sender->next = service->created;
    sender->tokens.lock = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
    sender->timer = (struct net_timer){.run = admit_waiting, .context = sender};
    (void)snprintf(sender->queue, sizeof sender->queue, NOTIFY_OUTBOX "%s", provider);
    link_init(&sender->waiting);
    for (size_t i = 0; i < CONNECTIONS; i++) {
        sender->clients[i].allowed = &service->allowed;
        sender->clients[i].ca_file = sdb__setting_text(service->server, "outbound.ca_file");
    }
    service->created = sender;
    return SDB_OK;
}

static sdb_status add_senders(struct notify_store *store, void *service)
{
    return sdb__notify_scan(store, (struct notify_scan){NOTIFY_OUTBOXES, .prefix = ""}, add_sender,
                            service);
}

static sdb_status find_providers(void *context)
{
    struct notify_service *service = context;

    return sdb__notify_transact(service->server->db, NULL, SDB_TXN_READ, add_senders, service);
}

/* Frees the sender if it fails. The next round finds its provider again. */
static sdb_status register_sender(struct notify_service *service, struct sender *sender)
{
    const struct outbox_handler handler = {
        sender->queue, MAX_INTERRUPTIONS, .max_running = CONNECTIONS, .context = sender,
        .start = start_job, .record = record_job, .release = release_job};
    const sdb_status status = sdb__outbox_register(service->server, &handler);

    sender->next = service->senders;
    if (status == SDB_OK) service->senders = sender;
    else sdb__mem_free(service->server->allocator, sender);
    return status;
}

static void wake_senders(void *state)
{
    const struct notify_service *service = state;

    for (struct sender *each = service->senders; each; each = each->next) {
        each->is_outdated = true;
        admit_in(each, 0);
    }
}

static void after_providers(void *context, sdb_status status)
{
    struct notify_service *service = context;

    for (struct sender *sender; (sender = service->created) != NULL;) {
        sdb_status registered;

        service->created = sender->next;
        registered = register_sender(service, sender);
        if (registered != SDB_OK) status = registered;
    }
    wake_senders(service);
    if (status == SDB_OK) sdb__poller_finish(&service->poller, POLL_MS);
    else sdb__poller_fail(&service->poller, status, "cannot list providers");
}

/* ---- the service -------------------------------------------------------------------------- */

static void set_leader(void *state, bool is_leader)
{
    struct notify_service *service = state;

    sdb__poller_enable(&service->poller, is_leader);
    for (struct sender *each = service->senders; each; each = each->next)
        sdb__timer_stop(service->server->loop, &each->timer);
}

static sdb_status write_counts(struct notify_store *store, void *out)
{
    for (int i = 0; i < 2; i++) {
        const sdb_range range = {
            .prefix = sdb__notify_key(store, NOTIFY_BY_STATE, i ? "dead\n" : "queued\n")};
        uint64_t count = 0;

        if (store->keyspace) TRY(sdb_count_approx(store->keyspace, &range, &count));
        sdb__metric_write(out, METRIC_GAUGE, i ? "sdb_notify_dead" : "sdb_notify_queued",
                          "Messages in this state; an estimate if there are many.", count);
    }
    return SDB_OK;
}

static void write_metrics(void *state, struct text_writer *out)
{
    const struct notify_service *service = state;
    uint64_t open = 0;

    for (struct sender *each = service->senders; each; each = each->next)
        open += sdb__notify_gate_count_open(&each->gate, sdb_clock_ns());
    sdb__metric_write(out, METRIC_GAUGE, "sdb_notify_open_breakers",
                      "Providers and destinations that are not called for now.", open);
}

static void write_stored_metrics(void *state, struct text_writer *out)
{
    const struct notify_service *service = state;

    if (sdb__notify_transact(service->server->db, NULL, SDB_TXN_READ, write_counts, out) != SDB_OK)
        SERVER_LOG(service->server, LEVEL_WARN, "cannot count notifications",
                   LOG_TEXT("error", sdb_errmsg()));
}

static void stop_service(void *state)
{
    struct notify_service *service = state;

    sdb__wakeup_stop(&service->wakeup);
    set_leader(service, false);
    for (struct sender *each = service->senders; each; each = each->next)
        for (size_t i = 0; i < CONNECTIONS; i++) atomic_store(&each->clients[i].is_cancelled, true);
    sdb_workers_free(service->workers);
}

static void free_service(void *state)
{
    struct notify_service *service = state;

    for (struct sender *each = service->senders, *next; each; each = next) {
        next = each->next;
        for (size_t i = 0; i < CONNECTIONS; i++) {
            if (each->running[i]) free_job(each->running[i]);
            sdb__notify_client_done(&each->clients[i]);
        }
        sdb__notify_gate_done(&each->gate);
        (void)pthread_mutex_destroy(&each->tokens.lock);
        sdb__mem_free(service->server->allocator, each);
    }
    sdb__outbound_free(service->outbound);
    sdb__mem_free(service->server->allocator, service);
}

const struct outbound *sdb__notify_outbound(const void *state)
{
    return ((const struct notify_service *)state)->outbound;
}

static sdb_status start_service(sdb_server *server, void **out_state)
{
    struct notify_service *service = sdb__mem_alloc(server->allocator, sizeof *service);
    sdb_status status;

    if (!service) return SDB_NOMEM;
    *service = (struct notify_service){
        server, .poller = {server, NULL, find_providers, after_providers, .context = service}};
    status = sdb__allow_list_parse(sdb__setting_text(server, "outbound.allow"), &service->allowed);
    if (status == SDB_OK) status = sdb__outbound_new(server, &service->outbound);
    if (status != SDB_OK) {
        free_service(service);
        return status;
    }
    sdb__metric_register(server, &service->sent, METRIC_COUNTER, "sdb_notify_sent_total",
                         "Messages that a provider has accepted.");
    sdb__metric_register(server, &service->failures, METRIC_COUNTER, "sdb_notify_failures_total",
                         "Calls to providers that failed.");
    sdb__wakeup_start(server, &service->wakeup, NOTIFY_KEYSPACE, sdb__poller_wake,
                      &service->poller);
    *out_state = service;
    return SDB_OK;
}

const struct service sdb__service_notify = {
    .name = "notify", .routes = sdb__notify_routes, .accepts_fences = true, .start = start_service,
    .metrics = write_metrics, .stored_metrics = write_stored_metrics, .leadership = set_leader,
    .drain = wake_senders, .stop = stop_service, .free = free_service};
