/* SPDX-License-Identifier: Apache-2.0 */
/* replica_routes.c: status, metrics, promotion, fencing, and removing a replica. */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "index/kv/core/replicating.h"
#include "services/core/format_json.h"
#include "services/core/metrics.h"
#include "services/replication/replica/replica_state.h"

/* ---- status ------------------------------------------------------------------------------- */

struct lag {
    uint64_t commits, ms, contact_ms;
};

/* The age of the oldest commit that it lacks, or if that is gone, of its last contact. */
static struct lag lag_of(struct replica_service *s, const struct downstream *replica)
{
    const uint64_t sequence = sdb__backlog_sequence(&s->backlog), now_ns = sdb__clock_now_ns();
    const uint64_t added_ns = sdb__backlog_time_ns(&s->backlog, replica->confirmed + 1);
    const uint64_t contact_ns = replica->contact_ns ? replica->contact_ns : s->start_ns;
    const uint64_t since_ns = added_ns ? added_ns : contact_ns;
    struct lag lag = {.contact_ms = now_ns > contact_ns ? (now_ns - contact_ns) / NET_MS : 0};

    if (replica->confirmed >= sequence) return lag;
    lag.commits = sequence - replica->confirmed;
    lag.ms = now_ns > since_ns ? (now_ns - since_ns) / NET_MS : 0;
    return lag;
}

static sdb_replica_status upstream_of(const struct replica_service *s)
{
    sdb_replica_status status = {.size = sizeof status};

    if (s->replica) sdb_replica_stat(s->replica, &status);
    return status;
}

static void write_upstream(const struct replica_service *s, struct text_writer *out)
{
    const sdb_replica_status up = upstream_of(s);

    if (s->role == SERVER_PRIMARY && *s->promotion.url) {
        write_text(out, ",\"old_primary\":{\"url\":");
        write_cstring(out, s->promotion.url);
        sdb__write_format(out, ",\"fenced\":%s}",
                          s->replica && up.state == SDB_REPLICA_FENCING ? "false" : "true");
    }
    if (s->role != SERVER_REPLICA) return;
    sdb__write_format(out, ",\"name\":\"%s\",\"primary\":", up.name);
    write_cstring(out, up.url);
    sdb__write_format(out, ",\"state\":\"%s\",\"lag_commits\":%" PRIu64 ",\"lag_ms\":%" PRIu64
                      ",\"contact_ms\":%" PRIu64 ",\"snapshots\":%" PRIu64
                      ",\"divergences\":%" PRIu64, sdb_replica_state_name(up.state), up.lag_commits,
                      up.lag_ms, up.contact_ms, up.snapshots, up.divergences);
    if (up.state == SDB_REPLICA_COPYING)
        sdb__write_format(out, ",\"copied_bytes\":%" PRIu64 ",\"copy_total_bytes\":%" PRIu64,
                          up.copied_bytes, up.copy_total_bytes);
    if (!*up.error) return;
    write_text(out, ",\"error\":");
    write_cstring(out, up.error);
}

static void reply_status(struct api_request *request)
{
    static const char *const roles[] = {"standalone", "primary", "replica", "fenced", "member"};
    static const char *const modes[] = {"async", "semi-sync", "sync"};
    struct replica_service *s = request->state;
    const sdb_replication_info info = replication_info(s);
    struct text_writer out = {.allocator = s->server->allocator};

    sdb__write_format(&out, "{\"role\":\"%s\",\"term\":%" PRIu64 ",\"sequence\":%" PRIu64,
                      roles[s->role], info.applied.term, info.sequence);
    if (s->role == SERVER_PRIMARY)
        sdb__write_format(&out, ",\"mode\":\"%s\",\"degraded\":%s", modes[s->mode],
                          s->is_degraded ? "true" : "false");
    if (s->role == SERVER_FENCED && !s->is_fencing && s->is_fence_unsaved)
        write_text(&out, ",\"error\":\"the fence could not be written to the disk\"");
    write_upstream(s, &out);
    if (s->role != SERVER_STANDALONE) write_format_version(&out, s->server->db);
    write_text(&out, ",\"replicas\":[");
    for (size_t i = 0; i < s->replica_count; i++) {
        const struct downstream *replica = &s->replicas[i];
        const struct lag lag = lag_of(s, replica);
        const char *state = sdb__source_is_connected(s, replica) ? "streaming" : "disconnected";

        sdb__write_format(&out, "%s{\"name\":\"%s\",\"state\":\"%s\",\"sequence\":%" PRIu64
                          ",\"lag_commits\":%" PRIu64 ",\"lag_ms\":%" PRIu64 ",\"contact_ms\":%"
                          PRIu64, i ? "," : "", replica->pull.name,
                          replica->is_copying ? "copying" : state, replica->confirmed, lag.commits,
                          lag.ms, lag.contact_ms);
        write_format_level(&out, "format", replica->format.level);
        write_text(&out, "}");
    }
    write_text(&out, "]}");
    sdb__api_reply(request, 200, &out);
}

static void write_gauge(struct text_writer *out, const char *name, const char *help, uint64_t value)
{
    sdb__metric_write(out, METRIC_GAUGE, name, help, value);
}

static void write_replica_metrics(const struct replica_service *s, struct text_writer *out)
{
    const sdb_replica_status up = upstream_of(s);

    write_gauge(out, "sdb_replica_streaming", "1 while this replica receives commits.",
                up.state == SDB_REPLICA_STREAMING && !*up.error);
    write_gauge(out, "sdb_replica_lag_commits", "Commits that this replica is behind.",
                up.lag_commits);
    sdb__write_format(out, "# HELP sdb_replica_lag_seconds Time since this replica was last up to "
                      "date.\n# TYPE sdb_replica_lag_seconds gauge\n"
                      "sdb_replica_lag_seconds %" PRIu64 ".%03u\n", up.lag_ms / 1000,
                      (unsigned)(up.lag_ms % 1000));
    sdb__metric_write(out, METRIC_COUNTER, "sdb_replica_snapshots_total",
                      "Snapshots that this replica has installed.", up.snapshots);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_replica_divergences_total",
                      "Times that this replica had commits which its primary lacked.",
                      up.divergences);
}

void sdb__replica_metrics(void *service, struct text_writer *out)
{
    struct replica_service *s = service;
    uint64_t connected = 0, max_lag = 0;

    if (!s->replication) return;
    for (size_t i = 0; i < s->replica_count; i++) {
        const uint64_t lag = lag_of(s, &s->replicas[i]).commits;

        connected += sdb__source_is_connected(s, &s->replicas[i]);
        if (lag > max_lag) max_lag = lag;
    }
    if (s->role == SERVER_REPLICA) write_replica_metrics(s, out);
    write_gauge(out, "sdb_replication_sequence", "Number of the last replicated commit.",
                replication_info(s).sequence);
    write_gauge(out, "sdb_replication_replicas", "Replicas that are connected.", connected);
    write_gauge(out, "sdb_replication_max_lag_commits", "Commits that the slowest replica lacks.",
                max_lag);
    write_gauge(out, "sdb_replication_degraded", "1 while semi-sync does not wait for replicas.",
                s->is_degraded);
    write_gauge(out, "sdb_replication_fenced", "1 if this server has been fenced.", s->is_fenced);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_replication_timeouts_total",
                      "Writes that replicas have not confirmed in time.", s->timeouts);
}

/* ---- administration ----------------------------------------------------------------------- */

/* The role "fenced" is reported only after the attempt to store it. */
static void get_status(struct api_request *request)
{
    struct replica_service *s = request->state;

    if (s->is_fencing) sdb__replica_service_hold(s, request);
    else reply_status(request);
}

/* A request that waits for a worker. */
struct errand {
    struct job job;
    struct api_request *request;
    bool is_forced, is_fenced;
    sdb_status status;
    char error[MESSAGE_BYTES];
    struct promotion promotion;
};

static void start_errand(struct api_request *request, bool is_forced, void (*run)(void *errand),
                         void (*done)(void *errand))
{
    const struct replica_service *s = request->state;
    struct errand *e = sdb__mem_alloc(request->server->allocator, sizeof *e);
    sdb_status status = SDB_NOMEM;

    if (e) {
        *e = (struct errand){{.run = run, .done = done, .context = e}, request, is_forced,
                             s->role == SERVER_FENCED, SDB_OK, "", {0}};
        status = sdb__job_submit(request->server, &e->job);
    }
    if (status == SDB_OK) return;
    sdb__mem_free(request->server->allocator, e);
    sdb__api_fail(request, status);
}

static void end_errand(struct errand *e)
{
    struct api_request *request = e->request;
    const sdb_allocator *allocator = request->server->allocator;

    if (e->status == SDB_OK)
        reply_status(request);
    else
        sdb__api_error(request, 409, e->status == SDB_DENIED ? SDB_CONFLICT : e->status, "%s",
                       e->error);
    sdb__mem_free(allocator, e);
}

/* The successor of a fenced primary has the next term, so this one takes the term after that. */
static sdb_status promote_fenced(const struct replica_service *s)
{
    const sdb_replication_info info = replication_info(s);
    const struct promotion promotion = {.term = info.applied.term + 2, .sequence = info.sequence};

    TRY(sdb_replication_lead(s->replication, SDB_ROLE_PRIMARY, promotion.term));
    return sdb__promotion_store(s->server->db, &promotion, true);
}

static void promote(void *errand)
{
    struct errand *e = errand;
    const struct replica_service *s = e->request->state;

    if (e->is_fenced)
        e->status = promote_fenced(s);
    else
        e->status = sdb_replica_promote(s->replica, e->is_forced ? SDB_REPLICA_FORCE : 0);
    (void)snprintf(e->error, sizeof e->error, "%s", sdb_errmsg());
    ASIDE(sdb__promotion_load(s->server->db, &e->promotion));
}

static void after_promote(void *errand)
{
    struct errand *e = errand;
    struct replica_service *s = e->request->state;

    if (replication_info(s).role == SDB_ROLE_PRIMARY)
        sdb__replica_service_promoted(s, &e->promotion);
    end_errand(e);
}

static void post_promote(struct api_request *request)
{
    struct replica_service *s = request->state;
    struct json_field force = {.name = "force"};
    bool is_forced = false;
    sdb_status status =
        sdb__fields_of_body(request->http->body, request->http->body_size, &force, 1);

    if (status == SDB_OK) status = sdb__field_flag(&force, &is_forced);
    if (status != SDB_OK)
        sdb__api_fail(request, status);
    else if (s->is_fencing)
        sdb__replica_service_hold(s, request);
    else if (s->role == SERVER_PRIMARY && s->promotion.term)
        reply_status(request);
    else if (s->role == SERVER_FENCED && !is_forced)
        sdb__api_error(request, 409, SDB_CONFLICT, "this server follows no primary, so it cannot "
                       "fence one; if no other server accepts writes, promote it with --force");
    else if (s->role != SERVER_REPLICA && s->role != SERVER_FENCED)
        sdb__api_error(request, 409, SDB_CONFLICT, "this server is not a read replica");
    else
        start_errand(request, is_forced, promote, after_promote);
}

/* NULL, or why this server will not be fenced. */
static const char *objection(const struct replica_service *s, const struct pull *fence)
{
    const sdb_replication_info info = replication_info(s);

    if (s->role == SERVER_MEMBER) return "it is a member of a cluster";
    if (memcmp(fence->database_id, info.label, DATABASE_ID_BYTES) != 0 || !s->replication)
        return "it serves another database";
    if (s->role == SERVER_REPLICA && info.applied.term < fence->term)
        return "it is a replica itself";
    if (*s->successor && strcmp(s->successor, fence->name) != 0)
        return "another replica has been promoted already";
    return s->role == SERVER_PRIMARY && info.applied.term >= fence->term
               ? "it has been promoted since" : NULL;
}

/* After an error, a successor of version 0.2 would not fetch the last commits. */
static void reply_fenced(const struct replica_service *s, struct api_request *request)
{
    struct text_writer out = {.allocator = s->server->allocator};

    if (!s->is_fence_unsaved) {
        sdb__http_reply(request->http, 204, NULL, NULL, 0);
        return;
    }
    write_text(&out, "{\"stored\":false}");
    sdb__api_reply(request, 202, &out);
}

static sdb_status read_fence(const struct api_request *request, struct pull *out_fence)
{
    return sdb__pull_read((sdb_slice){request->http->body, request->http->body_size}, out_fence);
}

static void apply_fence(struct api_request *request)
{
    struct replica_service *s = request->state;
    struct pull fence;
    const sdb_status status = read_fence(request, &fence);
    const char *reason;

    if (status != SDB_OK) {
        sdb__api_fail(request, status);
    } else if (s->attaching.is_running) {
        sdb__replica_service_hold(s, request);
    } else if ((reason = objection(s, &fence)) != NULL) {
        sdb__api_error(request, 409, SDB_CONFLICT, "%s", reason);
    } else {
        if (s->role == SERVER_PRIMARY) sdb__replica_service_fence(s, fence.name, fence.term);
        if (s->is_fencing) sdb__replica_service_hold(s, request);
        else reply_fenced(s, request);
    }
}

/* On a reader. Returns SDB_NOTFOUND unless the file has the id that the fence names. */
static sdb_status match_stored_id(void *context)
{
    const struct api_request *request = context;
    sdb_replication_info info = {.size = sizeof info};
    struct pull fence;

    TRY(read_fence(request, &fence));
    TRY(sdb__replication_read_stored(request->server->db, &info));
    return memcmp(fence.database_id, info.label, DATABASE_ID_BYTES) == 0 ? SDB_OK : SDB_NOTFOUND;
}

static void wake_primary(void *context, sdb_status status)
{
    struct api_request *request = context;
    struct replica_service *s = request->state;

    if (status == SDB_OK && s->role == SERVER_STANDALONE) {
        sdb__source_attach(s);
        if (!s->attaching.is_running) status = FAIL(SDB_BUSY, "the server is busy or stopping");
    }
    if (status == SDB_OK || status == SDB_NOTFOUND) apply_fence(request);
    else sdb__api_fail(request, status);
}

/* A primary without registered replicas has not opened replication, but its file has the id. */
static void post_fence(struct api_request *request)
{
    const struct replica_service *s = request->state;

    if (s->role != SERVER_STANDALONE) {
        apply_fence(request);
        return;
    }
    request->read =
        (struct server_read){.run = match_stored_id, .done = wake_primary, .context = request};
    sdb__read_submit(request->server, &request->read);
}

static void unregister(void *errand)
{
    struct errand *e = errand;

    e->status = sdb__replica_unregister(e->request->server->db, e->request->captures[0].data);
    (void)snprintf(e->error, sizeof e->error, "%s", sdb_errmsg());
}

static void after_unregister(void *errand)
{
    struct errand *e = errand;
    struct replica_service *s = e->request->state;
    struct downstream *replica = sdb__source_find(s, e->request->captures[0].data, false);

    if (e->status == SDB_OK && replica) sdb__source_remove(s, replica);
    sdb__confirm_advance(s);
    end_errand(e);
}

static void delete_replica(struct api_request *request)
{
    struct replica_service *s = request->state;

    if (s->role != SERVER_PRIMARY || !sdb__source_find(s, request->captures[0].data, false))
        sdb__api_error(request, 404, SDB_NOTFOUND, "this server is not the primary of a replica "
                                                   "with that name");
    else
        start_errand(request, false, unregister, after_unregister);
}

/* clang-format off */
static const struct route_parameter chunk_query[] = {
    {"offset", "integer", "The first byte to send"},
    {NULL, NULL, NULL},
};

const struct route sdb__replica_routes[] = {
    {"GET", "/v1/replica", SDB_ROLE_READ, ROUTE_LOCAL, get_status,
     .summary = "This server's role in replication, its lag, and that of its replicas",
     .reply = {CONTENT_JSON, NULL}},
    {"POST", "/v1/replica/promote", SDB_ROLE_ADMIN, ROUTE_LOCAL, post_promote,
     .summary = "Make this replica the primary, and fence the old one",
     .body = {CONTENT_JSON,
              "{\"type\":\"object\",\"properties\":{\"force\":{\"type\":\"boolean\"}}}"},
     .reply = {CONTENT_JSON, NULL}},
    {"DELETE", "/v1/replica/replicas/{name}", SDB_ROLE_ADMIN, ROUTE_LOCAL, delete_replica,
     .summary = "Forget a replica that is gone, so that nothing waits for it",
     .reply = {CONTENT_JSON, NULL}},
    {"POST", PULL_PATH, SDB_ROLE_ADMIN, ROUTE_LOCAL, sdb__source_pull,
     .summary = "For replicas: confirm commits, and fetch the next ones",
     .body = {CONTENT_BYTES, NULL}, .reply = {CONTENT_BYTES, NULL}},
    {"GET", SNAPSHOT_PATH "/{id}", SDB_ROLE_ADMIN, ROUTE_LOCAL, sdb__source_chunk,
     .summary = "For replicas: fetch a part of a snapshot", .query = chunk_query,
     .reply = {CONTENT_BYTES, NULL}},
    {"POST", FENCE_PATH, SDB_ROLE_ADMIN, ROUTE_LOCAL, post_fence,
     .summary = "For a promoted replica: make this primary refuse writes; 202 if not durably",
     .body = {CONTENT_BYTES, NULL}, .status = 204},
    {0},
};
/* clang-format on */
