/* SPDX-License-Identifier: Apache-2.0 */
/*
 * topic_poll.c: reads by offset and polls of a group, and the wait that may precede them.
 *
 * A long poll holds no thread or transaction. It is checked after commits, and runs as an ordinary
 * request once it would return messages or an error, or its time is up. Meanwhile a member's
 * session is renewed and its partitions are rebalanced.
 */
#include <inttypes.h>

#include "engine/base/clock.h"
#include "index/kv/core/database.h"
#include "services/core/leadership.h"
#include "services/core/request_write.h"
#include "services/messaging/topic/http/topic_service.h"

#define NO_MESSAGES "{\"messages\":[],\n\"commit\":[]}\n"

enum {
    SESSION_MIN_MS = 500, /* several times the interval at which waiters are checked */
    REST_FACTOR = 3,      /* a rest follows a long check, so that waiters cannot occupy a reader */
    SHORT_CHECK_NS = 200 * 1000
};

/* ---- reading and polling ------------------------------------------------------------------ */

struct read_query {
    uint64_t partition, offset, time_ms, limit;
};

static sdb_status parse_read(const struct api_request *request, struct read_query *out_query)
{
    *out_query = (struct read_query){.limit = TOPIC_DEFAULT_PAGE};
    TRY(sdb__api_query_number(request, "partition", 0, SDB_TOPIC_PARTITIONS_MAX - 1,
                              &out_query->partition));
    TRY(sdb__api_query_number(request, "offset", 0, INT64_MAX, &out_query->offset));
    TRY(sdb__api_query_number(request, "time_ms", 0, INT64_MAX, &out_query->time_ms));
    return sdb__api_query_number(request, "limit", 1, SDB_TOPIC_BATCH_MAX, &out_query->limit);
}

sdb_status sdb__topic_read_step(struct api_job *job)
{
    const char *topic = topic_capture(job->request, 0);
    struct message_page page = {.out = &job->out};
    struct read_query query;
    uint64_t offset = 0;

    TRY(parse_read(job->request, &query));
    if (query.time_ms)
        TRY(sdb_topic_offset_at(job->server->db, NULL, topic, (unsigned)query.partition,
                                query.time_ms, &offset));
    if (offset < query.offset) offset = query.offset;
    page.limit = query.limit;
    write_text(&job->out, "{\"messages\":[");
    TRY(sdb_topic_read(job->server->db, NULL, topic, (unsigned)query.partition, offset,
                       sdb__topic_write_message, &page));
    sdb__write_format(&job->out, "],\n\"next_offset\":%" PRIu64 "}\n",
                      page.count ? page.ranges[0].last + 1 : offset);
    /* Otherwise a power failure could give these offsets to other messages. */
    job->has_committed = page.count && sdb__server_is_leader(job->server);
    return SDB_END;
}

static sdb_status commit_ranges(const struct topic_change *change, struct json ranges)
{
    struct json_steps items = {.of = ranges};

    if (!ranges.from) return SDB_OK;
    if (*ranges.from != '[') return FAIL(SDB_INVALID, "\"commit\" must be an array");
    for (int count = 0; sdb__json_next(&items); count++) {
        struct json_field fields[] = {{.name = "partition"}, {.name = "first"}, {.name = "last"}};
        uint64_t numbers[3];

        if (count == SDB_TOPIC_PARTITIONS_MAX)
            return FAIL(SDB_LIMIT, "\"commit\" may have at most %d ranges", count);
        TRY(sdb__fields_find(items.value, fields, 3));
        for (int i = 0; i < 3; i++) {
            TRY(sdb__field_require(&fields[i]));
            TRY(sdb__field_number(&fields[i], 0, i ? INT64_MAX : SDB_TOPIC_PARTITIONS_MAX - 1,
                                  &numbers[i]));
        }
        TRY(sdb_topic_commit(change->db, change->txn, change->topic, change->group,
                             (unsigned)numbers[0], numbers[1], numbers[2]));
    }
    return SDB_OK;
}

sdb_status sdb__topic_apply_commit(struct topic_change *change)
{
    struct json_field ranges = {.name = "commit"};

    TRY(sdb__fields_find(change->body, &ranges, 1));
    TRY(sdb__field_require(&ranges));
    return commit_ranges(change, ranges.value);
}

struct poll_query {
    sdb_topic_consumer consumer;
    struct json commit;
    uint64_t wait_ms;
};

static sdb_status parse_poll(struct topic_change *change, struct poll_query *out_query)
{
    enum { MEMBER, SESSION, LIMIT, WAIT, AUTO_COMMIT, COMMIT, FIELDS };
    struct json_field fields[] = {{.name = "member"},      {.name = "session_ms"},
                                  {.name = "limit"},       {.name = "wait_ms"},
                                  {.name = "auto_commit"}, {.name = "commit"}};
    sdb_topic_consumer *consumer = &out_query->consumer;
    bool commits = false;

    *out_query = (struct poll_query){
        .consumer = {sizeof *consumer, change->topic, .group = change->group}};
    TRY(sdb__fields_find(change->body, fields, FIELDS));
    TRY(sdb__field_text(&fields[MEMBER], &change->arena, &consumer->member));
    TRY(sdb__field_number(&fields[SESSION], SESSION_MIN_MS, SDB_TOPIC_SESSION_MAX_MS,
                          &consumer->session_ms));
    TRY(sdb__field_number(&fields[LIMIT], 1, SDB_TOPIC_BATCH_MAX, &consumer->limit));
    TRY(sdb__field_flag(&fields[AUTO_COMMIT], &commits));
    consumer->auto_commit = commits;
    out_query->commit = fields[COMMIT].value;
    return sdb__field_number(&fields[WAIT], 0, TOPIC_WAIT_MAX_MS, &out_query->wait_ms);
}

sdb_status sdb__topic_apply_poll(struct topic_change *change)
{
    struct message_page page = {change->out, .limit = UINT64_MAX};
    struct poll_query query;

    TRY(parse_poll(change, &query));
    TRY(commit_ranges(change, query.commit));
    write_text(page.out, "{\"messages\":[");
    if (!change->request->must_take_nothing)
        TRY(sdb_topic_poll(change->db, change->txn, &query.consumer, sdb__topic_write_message,
                           &page));
    for (size_t i = 0; change->taken && i < page.range_count; i++) {
        const struct offset_range *range = &page.ranges[i];
        struct topic_take take = {range->partition, range->first, range->last, 0};

        TRY(sdb__topic_note_take(change->db, change->txn, change->topic, change->group, &take));
        TRY(sdb__buffer_append(change->db->allocator, change->taken, &take, sizeof take));
    }
    write_text(page.out, "],\n\"commit\":[");
    for (size_t i = 0; i < page.range_count && !query.consumer.auto_commit; i++)
        sdb__write_format(page.out, "%s{\"partition\":%" PRIu64 ",\"first\":%" PRIu64 ",\"last\":%"
                          PRIu64 "}", i ? "," : "", page.ranges[i].partition, page.ranges[i].first,
                          page.ranges[i].last);
    write_text(page.out, "]}\n");
    return SDB_OK;
}

static sdb_status take_and_commit(struct api_request *request, sdb_txn *txn,
                                  struct text_writer *out, struct buffer *taken)
{
    struct topic_change change;
    sdb_status status;

    TRY(sdb__topic_begin_change(request, &change));
    change.txn = txn;
    change.out = out;
    change.taken = taken;
    status = sdb__topic_apply_poll(&change);
    sdb__arena_done(&change.arena);
    return status;
}

static sdb_status rewind_group(struct api_request *request, sdb_txn *txn, sdb_slice taken)
{
    const struct topic_take *takes = taken.data;

    for (size_t i = 0; i < taken.size / sizeof *takes; i++)
        TRY(sdb__topic_give_back(request->server->db, txn, topic_capture(request, 0),
                                 topic_capture(request, 1), takes[i]));
    return SDB_OK;
}

/* ---- waiting ------------------------------------------------------------------------------ */

/* Ordered by precedence. */
enum wait_state { WAITING, READY, ABANDONED };

struct topic_waiter {
    struct list_link link;
    struct topic_change change; /* its group is NULL for a read */
    struct poll_query poll;
    struct read_query read;
    struct net_timer timeout;
    struct server_write heartbeat;
    enum wait_state state;
    bool is_busy;     /* a read or its heartbeat uses it, so it cannot end yet */
    bool needs_check; /* it was busy when a round began, or has changed its group */
    struct topic_waiter *next_checked;
    enum poll_outlook outlook; /* the result of the last check */
};

static void run_request(struct api_request *request, bool commits)
{
    static const struct api_take_type take = {take_and_commit, rewind_group, NO_MESSAGES};

    if (commits) sdb__api_take(request, &take);
    else if (topic_capture(request, 1)) sdb__topic_handle_change(request);
    else sdb__api_job_handle(request);
}

/* A follower that was only slow passes this on, and its client polls again. */
static void end_abandoned(struct api_request *request)
{
    if (request->is_forwarded && !request->is_revoked && topic_capture(request, 1))
        sdb__http_reply(request->http, 200, CONTENT_JSON, NO_MESSAGES, sizeof NO_MESSAGES - 1);
    else
        sdb__http_abort(request->http);
}

static void advance(struct topic_waiter *waiter, enum wait_state state)
{
    struct api_request *request = waiter->change.request;
    struct topic_service *service = request->state;
    const bool commits = waiter->poll.consumer.auto_commit;

    if (state > waiter->state) waiter->state = state;
    state = waiter->state;
    if (state == WAITING) return;
    sdb__timer_stop(service->server->loop, &waiter->timeout);
    if (waiter->is_busy) return;
    link_remove(&waiter->link);
    metric_add(&service->waiter_count, -1);
    sdb__arena_done(&waiter->change.arena);
    sdb__mem_free(service->server->allocator, waiter);
    request->user = NULL;
    request->revoked = NULL;
    sdb__http_watch(request->http, NULL);
    if (state == ABANDONED) end_abandoned(request);
    else if (service->waiter_poller.is_enabled) run_request(request, commits);
    else sdb__api_error(request, 503, SDB_BUSY, "the server is stopping");
}

static void on_wait_timeout(void *waiter)
{
    advance(waiter, READY);
}

static void abandon(struct api_request *request)
{
    advance(request->user, ABANDONED);
}

static void on_http_event(struct http_request *http, enum http_event event)
{
    if (event != HTTP_WRITABLE) abandon(http->user);
}

static sdb_status run_heartbeat(void *context, sdb_txn *txn)
{
    struct topic_waiter *waiter = context;

    return sdb__topic_transact(waiter->change.db, txn, SDB_TXN_WRITE, sdb__topic_heartbeat,
                               &waiter->poll.consumer);
}

/* Acts on the outlook of a busy waiter. */
static void after_check(struct topic_waiter *waiter)
{
    struct topic_service *service = waiter->change.request->state;

    if (waiter->outlook == POLL_CHANGES_GROUP && waiter->state == WAITING) {
        sdb__write_submit(service->server, &waiter->heartbeat);
        return;
    }
    waiter->is_busy = false;
    if (waiter->outlook == POLL_HAS_MESSAGES) {
        advance(waiter, READY);
        return;
    }
    sdb__http_forget_confirmation(waiter->change.request->http);
    sdb__poller_wake_in(&service->waiter_poller, waiter->needs_check ? 0 : SIGNAL_POLL_MS);
    /* A hang-up before the wait began does not repeat its event. */
    advance(waiter, sdb__http_has_hung_up(waiter->change.request->http) ? ABANDONED : WAITING);
}

static void after_heartbeat(void *context, sdb_status status)
{
    struct topic_waiter *waiter = context;

    waiter->outlook = status == SDB_OK ? POLL_IS_IDLE : POLL_HAS_MESSAGES;
    waiter->needs_check = true;
    after_check(waiter);
}

static sdb_status predict_read(struct topic_store *store, const struct topic_waiter *waiter,
                               enum poll_outlook *out_outlook)
{
    struct topic_entry last;
    struct topic_log log;
    sdb_status status;

    *out_outlook = POLL_IS_IDLE;
    TRY(sdb__topic_open(store, waiter->change.topic, &log));
    TRY(sdb__topic_select(&log, waiter->read.partition));
    if (waiter->read.offset >= log.head.next_offset) return SDB_OK;
    status = sdb__topic_peek(&log, UINT64_MAX, true, &last);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (last.offset >= waiter->read.offset && last.id.ms >= waiter->read.time_ms)
        *out_outlook = POLL_HAS_MESSAGES;
    return SDB_OK;
}

/* On a reader, for a chain of waiters. After an error, the request runs and reports it. */
static sdb_status check_chain(struct topic_store *store, void *first)
{
    for (struct topic_waiter *each = first; each; each = each->next_checked) {
        const sdb_status status =
            each->change.group
                ? sdb__topic_predict_poll(store, &each->poll.consumer, &each->outlook)
                : predict_read(store, each, &each->outlook);

        if (status != SDB_OK) each->outlook = POLL_HAS_MESSAGES;
    }
    return SDB_OK;
}

static void after_chain(void *first, sdb_status status)
{
    for (struct topic_waiter *each = first, *next; each; each = next) {
        next = each->next_checked;
        if (status != SDB_OK) each->outlook = POLL_HAS_MESSAGES;
        after_check(each);
    }
}

/* A new waiter is checked alone. It does not wait if its reply is already determined. */
static sdb_status check_new_waiter(void *context)
{
    struct topic_waiter *waiter = context;

    if (waiter->change.group && sdb__idempotency_is_repeated(waiter->change.request))
        return SDB_EXISTS;
    return sdb__topic_transact(waiter->change.db, NULL, SDB_TXN_READ, check_chain, waiter);
}

static void chain_waiters(void *context)
{
    struct topic_service *service = context;

    service->checked = NULL;
    for (struct list_link *at = service->waiters.previous; at != &service->waiters;
         at = at->previous) {
        struct topic_waiter *waiter = CONTAINER_OF(at, struct topic_waiter, link);

        waiter->needs_check = waiter->is_busy;
        if (waiter->is_busy) continue;
        waiter->is_busy = true;
        waiter->next_checked = service->checked;
        service->checked = waiter;
    }
}

static sdb_status check_waiters(void *context)
{
    struct topic_service *service = context;
    const uint64_t start_ns = sdb__clock_now_ns();
    const sdb_status status =
        sdb__topic_transact(service->server->db, NULL, SDB_TXN_READ, check_chain, service->checked);

    service->check_ns = sdb__clock_now_ns() - start_ns;
    return status;
}

static void after_waiters(void *context, sdb_status status)
{
    struct topic_service *service = context;
    const uint64_t rest_ns = REST_FACTOR * service->check_ns, max_ns = SIGNAL_POLL_MS * NET_MS;

    if (service->check_ns >= SHORT_CHECK_NS)
        sdb__poller_pause(&service->waiter_poller, rest_ns < max_ns ? rest_ns : max_ns);
    after_chain(service->checked, status);
    sdb__poller_finish(&service->waiter_poller, POLLER_NEVER); /* each waiter asks for a round */
}

void sdb__topic_start_waiters(struct topic_service *service)
{
    link_init(&service->waiters);
    service->waiter_poller = (struct poller){service->server, chain_waiters, check_waiters,
                                             after_waiters, .context = service};
    sdb__poller_enable(&service->waiter_poller, true);
}

void sdb__topic_end_waiters(struct topic_service *service)
{
    for (struct list_link *at = service->waiters.next, *next; at != &service->waiters; at = next) {
        next = at->next;
        advance(CONTAINER_OF(at, struct topic_waiter, link), READY);
    }
}

/* A poll that commits does not wait, so that its client learns the outcome at once. */
static sdb_status parse_wait(struct api_request *request, struct topic_waiter *waiter)
{
    struct json_steps ranges = {0};

    TRY(sdb__topic_begin_change(request, &waiter->change));
    if (!waiter->change.group) {
        TRY(parse_read(request, &waiter->read));
        return sdb__api_query_number(request, "wait_ms", 0, TOPIC_WAIT_MAX_MS,
                                     &waiter->poll.wait_ms);
    }
    TRY(parse_poll(&waiter->change, &waiter->poll));
    ranges.of = waiter->poll.commit;
    if (ranges.of.from && (*ranges.of.from != '[' || sdb__json_next(&ranges)))
        waiter->poll.wait_ms = 0;
    return SDB_OK;
}

void sdb__topic_handle_wait(struct api_request *request)
{
    struct topic_service *service = request->state;
    sdb_server *server = request->server;
    struct topic_waiter *waiter = sdb__mem_zalloc(server->allocator, 1, sizeof *waiter);
    const sdb_status status = waiter ? parse_wait(request, waiter) : SDB_NOMEM;

    if (status != SDB_OK || !waiter->poll.wait_ms || !service->waiter_poller.is_enabled) {
        const bool commits = waiter && waiter->poll.consumer.auto_commit;

        if (waiter) sdb__arena_done(&waiter->change.arena);
        sdb__mem_free(server->allocator, waiter);
        if (status == SDB_OK) run_request(request, commits);
        else sdb__api_fail(request, status);
        return;
    }
    waiter->timeout = (struct net_timer){.run = on_wait_timeout, .context = waiter};
    waiter->heartbeat =
        (struct server_write){.run = run_heartbeat, .done = after_heartbeat, .context = waiter};
    link_append(&service->waiters, &waiter->link);
    metric_add(&service->waiter_count, 1);
    request->user = waiter;
    request->revoked = abandon;
    sdb__http_mark_wait(request->http);
    sdb__http_watch(request->http, on_http_event);
    sdb__timer_start(server->loop, &waiter->timeout, waiter->poll.wait_ms * NET_MS);
    waiter->is_busy = true;
    request->read =
        (struct server_read){.run = check_new_waiter, .done = after_chain, .context = waiter};
    sdb__read_submit(server, &request->read);
}
