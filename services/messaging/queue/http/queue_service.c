/* SPDX-License-Identifier: Apache-2.0 */
/*
 * queue_service.c: long polls, and the metrics of queues.
 *
 * The polls of a queue wait in FIFO order, and only as many are woken as there are messages for.
 * No more are woken until their receives have committed, or a message would be counted twice.
 *
 * A forwarded poll is woken only after its follower has confirmed that it still waits. Its messages
 * are kept for it briefly, and then go to the polls behind it.
 */
#include "services/messaging/queue/http/queue_service.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/core/metrics.h"
#include "services/core/request_write.h"

#define RESERVATION_NS (100 * NET_MS)

enum { METRIC_QUEUES = 500, METRIC_EXACT_COUNT = 100 };

struct poll_group {
    struct poll_group *next;
    struct list_link polls;
    struct mq_due due;              /* the reader has it during a round */
    char name[SDB_MQ_NAME_MAX + 2]; /* a name that is too long stays so */
};

struct long_poll {
    struct list_link link;
    struct api_request *request;
    struct net_timer timeout;
    size_t max;
    uint64_t wait_ms;
    uint64_t first_round;     /* the first that looks for its messages */
    uint64_t asked_ns;        /* for the confirmation that is pending; or 0 */
    uint64_t confirmed_until; /* the last round for which it is confirmed; or 0 */
};

/* ---- one poll ----------------------------------------------------------------------------- */

/* Frees the poll, and returns its request. */
static struct api_request *end_poll(struct long_poll *poll)
{
    struct api_request *request = poll->request;

    ((struct queue_service *)request->state)->poll_count--;
    link_remove(&poll->link);
    sdb__timer_stop(request->server->loop, &poll->timeout);
    sdb__http_watch(request->http, NULL);
    request->user = NULL;
    request->revoked = NULL;
    sdb__mem_free(request->server->allocator, poll);
    return request;
}

static void wake_poll(void *poll)
{
    sdb__queue_receive(end_poll(poll));
}

static void reply_empty(struct api_request *request)
{
    struct text_writer out = {.allocator = request->server->allocator};

    write_text(&out, QUEUE_NO_MESSAGES);
    sdb__api_reply(request, 200, &out);
}

/* A client that has left must not take a message with it. */
static void on_http_event(struct http_request *http, enum http_event event)
{
    const struct api_request *request = http->user;
    struct queue_service *service = request->state;
    struct long_poll *poll = request->user;

    if (event == HTTP_CONFIRMED) {
        poll->asked_ns = 0;
        poll->confirmed_until = service->round + 1;
        sdb__poller_wake(&service->poller);
    } else if (event != HTTP_WRITABLE) {
        reply_empty(end_poll(poll));
    }
}

static void on_revoked(struct api_request *request)
{
    sdb__api_error(end_poll(request->user), 401, SDB_DENIED, "the token was revoked");
}

static struct poll_group *find_group(struct queue_service *service, const char *name)
{
    struct poll_group *group = service->groups;

    while (group && strcmp(group->name, name) != 0) group = group->next;
    if (group) return group;
    group = sdb__mem_alloc(service->server->allocator, sizeof *group);
    if (!group) return NULL;
    (void)snprintf(group->name, sizeof group->name, "%s", name);
    link_init(&group->polls);
    group->next = service->groups;
    service->groups = group;
    return group;
}

/* Returns SDB_EXISTS if the request must not wait, because its reply is already determined. */
static sdb_status check_not_repeated(void *poll)
{
    return sdb__idempotency_is_repeated(((struct long_poll *)poll)->request) ? SDB_EXISTS : SDB_OK;
}

static void begin_waiting(void *context, sdb_status status)
{
    struct long_poll *poll = context;
    struct api_request *request = poll->request;
    struct queue_service *service = request->state;
    const sdb_server *server = request->server;
    struct poll_group *group = NULL;

    request->user = poll;
    if (request->is_revoked) {
        on_revoked(request);
    } else if (status != SDB_OK || server->is_draining || !sdb__server_is_leader(server) ||
               sdb__http_has_hung_up(request->http)) {
        wake_poll(poll);
    } else if ((group = find_group(service, queue_name_of(request))) == NULL) {
        sdb__api_fail(end_poll(poll), SDB_NOMEM);
    } else {
        poll->first_round = service->round + 1;
        link_append(&group->polls, &poll->link);
        request->revoked = on_revoked;
        sdb__http_watch(request->http, on_http_event);
        sdb__timer_start(server->loop, &poll->timeout, poll->wait_ms * NET_MS);
        sdb__poller_wake(&service->poller);
    }
}

void sdb__queue_poll(struct api_request *request, size_t max, uint64_t wait_ms)
{
    struct long_poll *poll;

    if (!wait_ms) {
        sdb__queue_receive(request);
        return;
    }
    poll = sdb__mem_alloc(request->server->allocator, sizeof *poll);
    if (!poll) {
        sdb__api_fail(request, SDB_NOMEM);
        return;
    }
    *poll = (struct long_poll){.request = request, .timeout = {.run = wake_poll, .context = poll},
                               .max = max, .wait_ms = wait_ms};
    link_init(&poll->link);
    sdb__http_mark_wait(request->http);
    ((struct queue_service *)request->state)->poll_count++;
    request->read =
        (struct server_read){.run = check_not_repeated, .done = begin_waiting, .context = poll};
    if (request->idempotency_key) sdb__read_submit(request->server, &request->read);
    else begin_waiting(poll, SDB_OK);
}

/* ---- all polls ---------------------------------------------------------------------------- */

/* Groups are freed only here, where no read uses them. */
static void free_empty_groups(struct queue_service *service)
{
    for (struct poll_group **link = &service->groups, *group; (group = *link) != NULL;) {
        if (link_is_alone(&group->polls)) {
            *link = group->next;
            sdb__mem_free(service->server->allocator, group);
        } else {
            link = &group->next;
        }
    }
}

static void count_wanted_messages(void *context)
{
    struct queue_service *service = context;

    free_empty_groups(service);
    service->round++;
    service->polled = service->groups;
    for (struct poll_group *group = service->polled; group; group = group->next) {
        group->due = (struct mq_due){0};
        for (struct list_link *link = group->polls.next;
             link != &group->polls && group->due.max < SDB_MQ_BATCH_MAX; link = link->next)
            group->due.max += CONTAINER_OF(link, struct long_poll, link)->max;
    }
}

static sdb_status count_due_messages(void *context)
{
    const struct queue_service *service = context;
    sdb_db *db = service->server->db;

    for (struct poll_group *group = service->polled; group; group = group->next)
        if (sdb__mq_with(db, NULL, group->name, 0, sdb__mq_find_due, &group->due) != SDB_OK)
            group->due.count = SIZE_MAX; /* each receive reports the error */
    return SDB_OK;
}

/* Wakes the polls that the group's due messages are for. Returns true if there were any. */
static bool wake_group(const struct queue_service *service, struct poll_group *group)
{
    const uint64_t now_ns = sdb__loop_now_ns(service->server->loop);
    size_t left = group->due.count;
    bool has_woken = false;

    for (struct list_link *link = group->polls.next; link != &group->polls && left;) {
        struct long_poll *poll = CONTAINER_OF(link, struct long_poll, link);
        struct http_request *http = poll->request->http;
        bool is_confirmed = poll->confirmed_until >= service->round;

        if (!is_confirmed && service->round > poll->first_round)
            sdb__http_forget_confirmation(http);
        is_confirmed = is_confirmed || sdb__http_confirm_client(http, HTTP_UNKNOWN_REPLY);
        link = link->next;
        if (!is_confirmed && !poll->asked_ns) poll->asked_ns = now_ns;
        if (is_confirmed || now_ns - poll->asked_ns < RESERVATION_NS)
            left -= poll->max < left ? poll->max : left;
        if (is_confirmed) wake_poll(poll);
        has_woken |= is_confirmed;
    }
    return has_woken;
}

static void wake_polls(void *context, sdb_status status)
{
    struct queue_service *service = context;
    uint64_t pause_ms = service->polled ? SIGNAL_POLL_MS : POLLER_NEVER;
    bool has_woken = false;

    (void)status;
    for (struct poll_group *group = service->polled; group; group = group->next) {
        has_woken |= wake_group(service, group);
        if (group->due.wait_ms < pause_ms) pause_ms = group->due.wait_ms;
    }
    if (has_woken) sdb__write_submit(service->server, &service->marker);
    else sdb__poller_finish(&service->poller, pause_ms);
}

static sdb_status run_marker(void *context, sdb_txn *txn)
{
    (void)context;
    (void)txn;
    return SDB_OK;
}

static void after_marker(void *service, sdb_status status)
{
    (void)status;
    sdb__poller_finish(&((struct queue_service *)service)->poller, 0);
}

static void on_queue_commit(void *context)
{
    struct queue_service *service = context;

    if (service->poll_count) sdb__poller_wake(&service->poller);
}

static void end_polls(void *state)
{
    struct queue_service *service = state;

    for (struct poll_group *group = service->groups; group; group = group->next)
        for (struct list_link *link; (link = link_pop(&group->polls)) != NULL;)
            reply_empty(end_poll(CONTAINER_OF(link, struct long_poll, link)));
}

/* ---- the service -------------------------------------------------------------------------- */

static sdb_status write_counts(struct mq *mq, void *out)
{
    sdb_mq_info info;
    const uint64_t *const counts[] = {&info.ready, &info.delayed, &info.leased, &info.dead};

    TRY(sdb__mq_count(mq, METRIC_EXACT_COUNT, &info));
    for (sdb_mq_state state = SDB_MQ_READY; state <= SDB_MQ_DEAD; state++)
        sdb__write_format(out, "sdb_queue_messages{queue=\"%s\",state=\"%s\"} %" PRIu64 "\n",
                          mq->name, sdb_mq_state_name(state), *counts[state]);
    return SDB_OK;
}

static void write_metrics(void *state, struct text_writer *out)
{
    sdb__metric_write(out, METRIC_GAUGE, "sdb_queue_long_polls", "Receives that are waiting.",
                      ((const struct queue_service *)state)->poll_count);
}

static void write_stored_metrics(void *state, struct text_writer *out)
{
    const struct queue_service *service = state;
    sdb_db *db = service->server->db;
    char name[SDB_MQ_NAME_MAX + 1] = "";
    sdb_txn *txn = NULL;
    sdb_status status = sdb_txn_begin(db, SDB_TXN_READ, &txn);

    for (int i = 0; status == SDB_OK && i < METRIC_QUEUES; i++) {
        status = sdb__mq_next_name(db, txn, false, name);
        if (status != SDB_OK) break;
        if (!i)
            write_text(out, "# HELP sdb_queue_messages Messages by state; an estimate above 100.\n"
                            "# TYPE sdb_queue_messages gauge\n");
        status = sdb__mq_with(db, txn, name, MQ_ALLOW_OUTBOX, write_counts, out);
    }
    if (status != SDB_OK && status != SDB_END)
        SERVER_LOG(service->server, LEVEL_WARN, "cannot count messages",
                   LOG_TEXT("error", sdb_errmsg()));
    sdb_txn_abort(txn);
}

static void on_leadership(void *state, bool is_leader)
{
    sdb__poller_enable(&((struct queue_service *)state)->poller, is_leader);
    if (!is_leader) end_polls(state);
}

static void drain_queues(void *state)
{
    on_leadership(state, false);
}

static void stop_queues(void *state)
{
    sdb__wakeup_stop(&((struct queue_service *)state)->wakeup);
    drain_queues(state);
}

static void free_queues(void *state)
{
    struct queue_service *service = state;

    free_empty_groups(service);
    sdb__outbound_free(service->outbound);
    sdb__mem_free(service->server->allocator, service);
}

static sdb_status start_queues(sdb_server *server, void **out_state)
{
    struct queue_service *service = sdb__mem_alloc(server->allocator, sizeof *service);
    sdb_status status;

    if (!service) return SDB_NOMEM;
    *service = (struct queue_service){
        server,
        .poller = {server, count_wanted_messages, count_due_messages, wake_polls,
                   .context = service},
        .marker = {.run = run_marker, .done = after_marker, .context = service}};
    status = sdb__outbound_new(server, &service->outbound);
    if (status != SDB_OK) {
        free_queues(service);
        return status;
    }
    sdb__wakeup_start(server, &service->wakeup, MQ_KEYSPACE, on_queue_commit, service);
    *out_state = service;
    return SDB_OK;
}

const struct service sdb__service_queues = {
    .name = "queues", .routes = sdb__queue_routes, .accepts_fences = true, .start = start_queues,
    .metrics = write_metrics, .stored_metrics = write_stored_metrics, .leadership = on_leadership,
    .drain = drain_queues, .stop = stop_queues, .free = free_queues};
