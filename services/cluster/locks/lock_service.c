/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lock_service.c: connects the lock table to HTTP requests, the clock and the database.
 *
 * Every reply waits for a commit, even that to a renewal, which changes no record. The commit
 * proves that no other leader had loaded the table when the request arrived. A later leader
 * therefore starts the lease again after the time from which the client counts.
 *
 * A grant is sent only to a client that is confirmed to be there. Otherwise the lock passes on.
 *
 * A restored database cannot know the last token of the history that was undone. Its tokens start
 * above the time of the restore in microseconds, which no earlier history has counted up to.
 */
#include <assert.h>
#include <inttypes.h>
#include <sdb/replication.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/cluster/lock/lock_record.h"
#include "engine/net/url.h"
#include "index/kv/recovery/db_history.h"
#include "services/core/fence.h"
#include "services/core/leadership.h"
#include "services/core/metrics.h"
#include "services/core/settings.h"
#include "services/cluster/locks/locks.h"

/* When a forwarded request ends, it may be the follower that has gone, and not the client. */
#define RECONNECT_NS (500 * NET_MS)

static const struct setting settings[] = {
    {"locks.max_entries", SETTING_COUNT, "100000", "The most holders and waiters of all locks", 1,
     10000000, NULL},
    {"locks.max_waiters", SETTING_COUNT, "1024", "The most waiters of one lock", 1, 100000, NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL}};

static const sdb_slice counter_key = {&(const char){LOCK_KEY_COUNTER}, 1};

/* A request is in `unanswered` until the table replies, and then waits for the commit. */
struct lock_call {
    struct lock_service *service;
    struct api_request *request;
    sdb_lock_event_type type;
    uint64_t number;
    sdb_lock_reply reply;
    struct durable_wait wait;
    bool keeps_place;
    bool has_left; /* it was queued or granted, and its client has gone */
    struct net_timer leave_timer;
};

static sdb_status step(struct lock_service *service, sdb_lock_event *event);

static sdb_slice key_of(const uint64_t *number)
{
    return (sdb_slice){number, sizeof *number};
}

static const char *name_of(const struct lock_call *call)
{
    return call->request->captures[0].data;
}

/* ---- replies ------------------------------------------------------------------------------ */

static void free_call(struct lock_call *call)
{
    sdb_server *server = call->service->stored.server;

    sdb__timer_stop(server->loop, &call->leave_timer);
    sdb__mem_free(server->allocator, call);
}

static void reply_with_lease(const struct lock_call *call, struct text_writer *out)
{
    char encoded[3 * SDB_LOCK_NAME_MAX + 1];

    (void)sdb__url_encode(name_of(call), strlen(name_of(call)), encoded);
    write_text(out, "{\"name\":");
    write_cstring(out, name_of(call));
    sdb__write_format(out, ",\"token\":%" PRIu64 ",\"ttl_ms\":%" PRIu64 ",\"fence\":\"%s=%" PRIu64
                      "\"}", call->reply.token, call->reply.ttl_ms, encoded, call->reply.token);
    sdb__api_reply(call->request, 200, out);
}

static void send_reply(const struct lock_call *call)
{
    struct text_writer out = {.allocator = call->request->server->allocator};
    const sdb_status status = call->reply.status;

    if (call->type == SDB_LOCK_RELEASE) {
        write_text(&out, status == SDB_OK ? "{\"released\":true}" : "{\"released\":false}");
        sdb__api_reply(call->request, 200, &out);
    } else if (status == SDB_OK) {
        reply_with_lease(call, &out);
    } else {
        sdb__api_error(call->request, 409, SDB_CONFLICT, "lock \"%s\" %s", name_of(call),
                       status == SDB_BUSY       ? "is held by, or reserved for, another client"
                       : status == SDB_NOTFOUND ? "is not held with this token: the lease has ended"
                                                : "has received a later request with this id");
    }
}

static void abandon(struct lock_call *call)
{
    sdb_lock_event event = {.type = SDB_LOCK_ABANDON, .request = call->number,
                            .name = name_of(call)};

    if (call->service->table) (void)step(call->service, &event); /* it cannot fail */
    if (call->request->is_revoked)
        sdb__api_error(call->request, 401, SDB_DENIED, "the token was revoked");
    else
        sdb__api_error(call->request, 503, SDB_CANCELLED, "%s",
                       call->request->is_forwarded
                           ? "the wait has ended, because the leader lost contact with the client"
                           : "the client has closed the connection");
}

/* However long the commit has taken, the holder gets a full lease. This changes no record. */
static void restart_lease(const struct lock_call *call)
{
    struct lock_service *service = call->service;
    const sdb_lock_event event = {.size = sizeof event, .type = SDB_LOCK_RENEW,
                                  .request = call->number, .name = name_of(call),
                                  .token = call->reply.token};
    const sdb_lock_output *output;

    if (!service->table || !event.token || MUTANT(waiting_shortens_lease)) return;
    const sdb_status status = sdb_lock_table_step(
        service->table, sdb__leader_state_now_ms(&service->stored), &event, &output);

    assert(status == SDB_OK && !output->write_count);
    (void)status;
}

static void finish_call(struct lock_call *call, sdb_status status)
{
    if (call->has_left)
        abandon(call);
    else if (status != SDB_OK)
        sdb__api_fail(call->request, status);
    else
        send_reply(call);
    free_call(call);
}

static void finish_grant(struct lock_call *call)
{
    call->has_left |= sdb__http_client_has_left(call->request->http);
    finish_call(call, SDB_OK);
}

static void after_confirmation(struct http_request *http, enum http_event event)
{
    struct lock_call *call = ((struct api_request *)http->user)->user;

    if (event == HTTP_CONFIRMED) restart_lease(call);
    finish_grant(call);
}

static void on_committed(void *context, sdb_status status)
{
    struct lock_call *call = context;
    struct api_request *request = call->request;
    const bool is_live = status == SDB_OK && !call->has_left;

    if (is_live) restart_lease(call);
    if (!is_live || call->type != SDB_LOCK_ACQUIRE || call->reply.status != SDB_OK) {
        finish_call(call, status);
    } else if (sdb__http_confirm_client(request->http, HTTP_SMALL_REPLY)) {
        finish_grant(call);
    } else {
        request->user = call;
        sdb__http_watch(request->http, after_confirmation);
    }
}

static sdb_status step(struct lock_service *service, sdb_lock_event *event)
{
    const sdb_lock_output *output;

    if (service->must_store_floor) {
        uint8_t counter[sizeof(uint64_t)];

        put_u64(counter, service->token_floor);
        sdb__leader_state_write(&service->stored, counter_key,
                                (sdb_slice){counter, sizeof counter});
        service->must_store_floor = false;
    }
    event->size = sizeof *event;
    TRY(sdb_lock_table_step(service->table, sdb__leader_state_now_ms(&service->stored), event,
                            &output));
    for (size_t i = 0; i < output->write_count; i++)
        sdb__leader_state_write(&service->stored, output->writes[i].key, output->writes[i].value);
    for (size_t i = 0; i < output->reply_count; i++) {
        struct lock_call *call =
            sdb_table_del(service->unanswered, key_of(&output->replies[i].request));

        call->reply = output->replies[i];
        if (sdb__leader_state_wait(&service->stored, &call->wait) != SDB_OK)
            on_committed(call, SDB_NOMEM);
    }
    sdb__leader_state_schedule(&service->stored);
    return SDB_OK;
}

/* ---- requests ----------------------------------------------------------------------------- */

static void leave_queue(void *context)
{
    struct lock_call *call = context;

    if (!sdb_table_del(call->service->unanswered, key_of(&call->number))) return;
    abandon(call);
    free_call(call);
}

static void on_client_gone(struct api_request *request)
{
    struct lock_call *call = request->user;

    call->has_left = true;
    if (call->keeps_place && request->is_forwarded && !request->is_revoked)
        sdb__timer_start(request->server->loop, &call->leave_timer, RECONNECT_NS);
    else
        leave_queue(call);
}

static void on_http_event(struct http_request *http, enum http_event event)
{
    if (event != HTTP_WRITABLE) on_client_gone(http->user);
}

void sdb__lock_submit(struct api_request *request, sdb_lock_event *event)
{
    struct lock_service *service = request->state;
    struct lock_call *call = sdb__mem_zalloc(request->server->allocator, 1, sizeof *call);
    sdb_status status = call ? SDB_OK : SDB_NOMEM;

    event->request = ++service->last_request;
    if (status == SDB_OK) {
        *call = (struct lock_call){service, request, event->type, event->request,
                                   .wait = {.done = on_committed, .context = call},
                                   .keeps_place = event->keep_ms != 0,
                                   .leave_timer = {.run = leave_queue, .context = call}};
        status = sdb_table_put(service->unanswered, key_of(&event->request), call, NULL);
    }
    if (status == SDB_OK) status = step(service, event);
    if (status != SDB_OK) {
        (void)sdb_table_del(service->unanswered, key_of(&event->request));
        sdb__mem_free(request->server->allocator, call);
        if (status == SDB_LIMIT)
            sdb__api_error(request, 429, status, "%s", sdb_errmsg());
        else
            sdb__api_fail(request, status);
    } else if (sdb_table_get(service->unanswered, key_of(&event->request))) {
        request->user = call;
        request->revoked = on_client_gone;
        sdb__http_mark_wait(request->http);
        sdb__http_forget_confirmation(request->http);
        sdb__http_watch(request->http, on_http_event);
        if (sdb__http_has_hung_up(request->http)) on_client_gone(request);
    }
}

/* ---- the stored state --------------------------------------------------------------------- */

static sdb_status create_table(void *context)
{
    struct lock_service *service = context;
    const sdb_server *server = service->stored.server;
    const sdb_lock_table_options options = {sizeof options, server->allocator,
                                            sdb__setting_number(server, "locks.max_entries"),
                                            sdb__setting_number(server, "locks.max_waiters")};
    uint8_t counter[sizeof(uint64_t)];

    TRY(sdb_lock_table_new(&options, &service->table));
    /* Only this node's file records the restore, and another node may lead next. */
    service->must_store_floor = service->token_floor && sdb_replication_of(server->db) &&
                                !MUTANT(token_floor_not_replicated);
    put_u64(counter, service->token_floor);
    return sdb_lock_table_restore(service->table, 0, counter_key,
                                  (sdb_slice){counter, sizeof counter});
}

static sdb_status restore_record(void *context, sdb_slice key, sdb_slice value)
{
    struct lock_service *service = context;

    if (key.size == 1 && *(const char *)key.data == LOCK_KEY_COUNTER &&
        value.size == sizeof(uint64_t) && get_u64(value.data) >= service->token_floor)
        service->must_store_floor = false;
    return sdb_lock_table_restore(service->table, sdb__leader_state_now_ms(&service->stored), key,
                                  value);
}

static sdb_lock_counts total_counts(const struct lock_service *service)
{
    sdb_lock_counts counts = {0};

    if (service->table) counts = sdb_lock_table_counts(service->table);
    counts.grants += service->earlier.grants;
    counts.expiries += service->earlier.expiries;
    return counts;
}

static void drop_table(void *context)
{
    struct lock_service *service = context;
    const sdb_server *server = service->stored.server;
    sdb_table_walk walk = {0};
    void *found;

    service->earlier = total_counts(service);
    sdb_lock_table_free(service->table);
    service->table = NULL;
    while (sdb_table_next(service->unanswered, &walk, NULL, &found)) {
        struct lock_call *call = found;

        (void)sdb_table_del(service->unanswered, key_of(&call->number));
        if (!sdb__server_is_leader(server) && !server->is_draining && !call->has_left)
            sdb__api_reroute(call->request);
        else
            sdb__api_error(call->request, 503, SDB_BUSY, "the wait was interrupted by a shutdown "
                           "or a failed commit; try again");
        free_call(call);
    }
}

static uint64_t next_deadline(void *context)
{
    const struct lock_service *service = context;

    return service->must_store_floor ? 0 : sdb_lock_table_deadline(service->table);
}

static void tick(void *context)
{
    sdb_lock_event event = {.type = SDB_LOCK_TICK};

    (void)step(context, &event); /* it cannot fail */
}

/* ---- the service -------------------------------------------------------------------------- */

static sdb_status start(sdb_server *server, void **out_state)
{
    static const struct leader_state_type type = {LOCKS_KEYSPACE, create_table,  restore_record,
                                                  drop_table,     next_deadline, tick};
    struct lock_service *service;
    struct history history;

    TRY(sdb__history_read(server->db, &history));
    service = sdb__mem_zalloc(server->allocator, 1, sizeof *service);
    if (!service || sdb_table_new(server->allocator, &service->unanswered) != SDB_OK) {
        sdb__mem_free(server->allocator, service);
        return SDB_NOMEM;
    }
    if (!MUTANT(tokens_repeat_after_restore)) service->token_floor = history.restored_ms * 1000;
    sdb__leader_state_init(&service->stored, server, &type, service);
    *out_state = service;
    return SDB_OK;
}

static void write_metrics(void *state, struct text_writer *out)
{
    const sdb_lock_counts counts = total_counts(state);

    sdb__metric_write(out, METRIC_GAUGE, "sdb_locks_held", "Locks that are held; 0 on a follower.",
                      counts.holders);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_locks_waiters", "Clients that wait for a lock.",
                      counts.waiters);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_locks_grants_total", "Leases that were granted.",
                      counts.grants);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_locks_expiries_total",
                      "Leases that ended because they were not renewed.", counts.expiries);
}

static void on_leadership(void *state, bool is_leader)
{
    sdb__leader_state_lead(&((struct lock_service *)state)->stored, is_leader);
}

static void stop(void *state)
{
    on_leadership(state, false);
}

static void free_service(void *state)
{
    struct lock_service *service = state;

    sdb__leader_state_done(&service->stored);
    sdb_table_free(service->unanswered);
    sdb__mem_free(service->stored.server->allocator, service);
}

const struct service sdb__service_locks = {.name = "locks",
                                           .settings = settings,
                                           .routes = sdb__lock_routes,
                                           .start = start,
                                           .metrics = write_metrics,
                                           .leadership = on_leadership,
                                           .drain = stop,
                                           .stop = stop,
                                           .free = free_service};
