/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_source.c: the side that replicas fetch from.
 *
 * A pull waits here until there is something to send. A primary sends only commits that are on its
 * own disk, so that a power failure cannot leave a replica ahead of it. All replicas that need a
 * snapshot share one, for as long as the backlog continues it.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/platform/tunable.h"
#include "index/kv/core/database.h"
#include "services/core/log.h"
#include "services/replication/replica/replica_state.h"

#define SILENCE_NS (3 * NET_SECOND)
#define SNAPSHOT_IDLE_NS (30 * NET_SECOND)

#define BATCH_BYTES ((size_t)TUNABLE("replica_batch_bytes", 1 << 20, 1024))

static void observe(void *service, const sdb_applied_entry *applied);
static void pump(void *service);

static uint64_t now_ns(const struct replica_service *s)
{
    return sdb__loop_now_ns(s->server->loop);
}

/* ---- the table of replicas ---------------------------------------------------------------- */

struct downstream *sdb__source_find(struct replica_service *s, const char *name, bool adds)
{
    struct downstream *replica = s->replicas;

    for (; replica < s->replicas + s->replica_count; replica++)
        if (strcmp(replica->pull.name, name) == 0) return replica;
    if (!adds || s->replica_count == REPLICAS_MAX) return NULL;
    s->replica_count++;
    *replica = (struct downstream){0};
    (void)snprintf(replica->pull.name, sizeof replica->pull.name, "%s", name);
    return replica;
}

bool sdb__source_is_connected(const struct replica_service *s, const struct downstream *replica)
{
    return replica->request ||
           (replica->contact_ns && now_ns(s) < replica->contact_ns + SILENCE_NS);
}

static struct api_request *take_request(struct downstream *replica)
{
    struct api_request *request = replica->request;

    replica->request = NULL;
    return request;
}

void sdb__source_remove(struct replica_service *s, struct downstream *replica)
{
    if (replica->request) sdb__http_abort(take_request(replica)->http);
    *replica = s->replicas[--s->replica_count];
    sdb__formats_apply(s);
}

/* ---- work for the workers ----------------------------------------------------------------- */

static void submit(struct replica_service *s, struct replica_job *job, void (*run)(void *service),
                   void (*done)(void *service))
{
    if (job->is_running || s->server->is_draining) return;
    job->job = (struct job){.run = run, .done = done, .context = s};
    job->is_running = sdb__job_submit(s->server, &job->job) == SDB_OK;
}

/* Returns true if it has succeeded. Otherwise the waiting pulls that need it get its error. */
static bool finish(struct replica_service *s, struct replica_job *job, const char *message)
{
    job->is_running = false;
    if (job->status == SDB_OK) return true;
    SERVER_LOG(s->server, LEVEL_ERROR, message, LOG_TEXT("error", job->error));
    for (struct downstream *r = s->replicas; r < s->replicas + s->replica_count; r++)
        if (r->request && (job != &s->copying || r->is_copying))
            sdb__api_error(take_request(r), 503, SDB_BUSY, "%s: %s", message, job->error);
    return false;
}

static void attach(void *service)
{
    struct replica_service *s = service;

    replica_job_note(&s->attaching, sdb__primary_open(s->server->db, &s->attached));
    if (s->attaching.status != SDB_OK) return;
    replica_job_note(&s->attaching, sdb__replica_service_load(s, s->attached));
    if (s->attaching.status != SDB_OK) sdb_replication_close(s->attached);
}

static void add_observer(void *service)
{
    struct replica_service *s = service;
    sdb_replication_info start = {.size = sizeof start};

    replica_job_note(&s->attaching, sdb_replication_observe(s->replication, observe, s, &start));
    if (s->attaching.status == SDB_OK)
        sdb__backlog_start(&s->backlog, start.sequence, start.checksum);
}

static void end_attach(void *service)
{
    struct replica_service *s = service;

    s->is_observing = finish(s, &s->attaching, "this server cannot serve replicas");
    if (s->is_observing) sdb__replica_service_start_timer(s);
    sdb__replica_service_release(s, s->is_observing ? NULL : s->attaching.error);
    if (s->server->is_draining) sdb__source_stop(s);
    else if (s->is_observing) pump(s);
}

static void after_attach(void *service)
{
    struct replica_service *s = service;

    if (s->attaching.status == SDB_OK) {
        s->owns_replication = true;
        replica_job_note(&s->attaching, sdb__replica_service_adopt(s, s->attached));
    }
    s->attaching.job = (struct job){.run = add_observer, .done = end_attach, .context = s};
    if (s->attaching.status == SDB_OK) sdb__job_continue(s->server, &s->attaching.job);
    else end_attach(s);
}

void sdb__source_attach(struct replica_service *s)
{
    if (s->role == SERVER_STANDALONE) submit(s, &s->attaching, attach, after_attach);
    else if (!s->is_observing) submit(s, &s->attaching, add_observer, end_attach);
}

static void copy(void *service)
{
    struct replica_service *s = service;

    replica_job_note(&s->copying,
                     sdb_transfer_create(s->replication, &s->new_snapshot_info, &s->new_snapshot));
}

static void after_copy(void *service)
{
    struct replica_service *s = service;

    if (!finish(s, &s->copying, "cannot create a snapshot for a replica")) return;
    sdb__source_close_snapshot(s);
    s->snapshot = s->new_snapshot;
    s->snapshot_info = s->new_snapshot_info;
    s->snapshot_used_ns = now_ns(s);
    SERVER_LOG(s->server, LEVEL_INFO, "created a snapshot for a replica",
               LOG_NUMBER("sequence", s->snapshot_info.sequence),
               LOG_NUMBER("bytes", s->snapshot_info.bytes));
    pump(s);
}

static void store_name(void *service)
{
    struct replica_service *s = service;

    replica_job_note(&s->registering,
                     sdb__replica_register(s->server->db, s->registered_name, s->registered_level));
}

static void after_store_name(void *service)
{
    struct replica_service *s = service;
    struct downstream *replica = sdb__source_find(s, s->registered_name, false);

    if (replica) replica->format.stored_level = s->registered_level;
    if (replica && replica->is_registered) { /* no pull has waited for this */
        s->registering.is_running = false;
        if (s->registering.status != SDB_OK)
            SERVER_LOG(s->server, LEVEL_WARN, "cannot store the format level of a replica",
                       LOG_TEXT("error", s->registering.error));
    } else {
        if (!finish(s, &s->registering, "cannot register a replica")) return;
        if (replica) replica->is_registered = true;
        SERVER_LOG(s->server, LEVEL_INFO, "registered a replica",
                   LOG_TEXT("name", s->registered_name));
    }
    pump(s);
}

static void register_replica(struct replica_service *s, const struct downstream *replica)
{
    if (s->registering.is_running) return;
    memcpy(s->registered_name, replica->pull.name, sizeof s->registered_name);
    s->registered_level = replica->format.level;
    submit(s, &s->registering, store_name, after_store_name);
}

/* ---- answering ---------------------------------------------------------------------------- */

static enum batch_kind classify(struct replica_service *s, const struct pull *pull,
                                const sdb_replication_info *info)
{
    const enum backlog_match match = sdb__backlog_match(&s->backlog, pull->sequence,
                                                        pull->checksum);

    if (!sdb__database_id_is_set(pull->database_id))
        return match == BACKLOG_CONTINUES ? BATCH_ENTRIES : BATCH_SNAPSHOT;
    if (memcmp(pull->database_id, info->label, DATABASE_ID_BYTES) != 0) return BATCH_OTHER_DATABASE;
    if (match == BACKLOG_CONTINUES) return BATCH_ENTRIES;
    if (match == BACKLOG_TOO_OLD)
        return pull->term < s->promotion.term && pull->sequence > s->promotion.sequence
                   ? BATCH_DIVERGED : BATCH_SNAPSHOT;
    /* A server that is not the primary may itself be behind, or be the one that has diverged. */
    if (s->role != SERVER_PRIMARY && (match == BACKLOG_AHEAD || pull->term > info->applied.term))
        return BATCH_ENTRIES;
    return BATCH_DIVERGED;
}

static bool has_usable_snapshot(struct replica_service *s)
{
    return s->snapshot && sdb__backlog_match(&s->backlog, s->snapshot_info.sequence,
                                             s->snapshot_info.checksum) == BACKLOG_CONTINUES;
}

/* A replica is registered before it gets commits as one, so that a restart remembers it. */
static bool lacks_registration(const struct replica_service *s, const struct downstream *replica)
{
    return s->role == SERVER_PRIMARY && !replica->is_registered &&
           !(replica->pull.flags & PULL_TRANSIENT);
}

/* Returns true if there is something to send. */
static bool write_batch(struct replica_service *s, struct downstream *replica,
                        struct text_writer *out)
{
    const sdb_replication_info info = replication_info(s);
    const bool is_final = s->role == SERVER_FENCED && !s->is_fencing;
    struct batch_head head = {.kind = classify(s, &replica->pull, &info),
                              .flags = is_final ? BATCH_FENCED : 0,
                              .term = info.applied.term, .sequence = info.sequence};
    size_t size;

    memcpy(head.database_id, info.label, DATABASE_ID_BYTES);
    replica->is_copying = head.kind == BATCH_SNAPSHOT || head.kind == BATCH_DIVERGED;
    if (replica->is_copying && has_usable_snapshot(s)) {
        head.snapshot_id = s->snapshot_info.id;
        head.snapshot_bytes = s->snapshot_info.bytes;
        s->snapshot_used_ns = now_ns(s);
    } else if (replica->is_copying) {
        submit(s, &s->copying, copy, after_copy);
    }
    sdb__batch_head_write(out, &head);
    if (head.kind != BATCH_ENTRIES) return !replica->is_copying || head.snapshot_id;
    size = out->buffer.size;
    sdb__backlog_write(&s->backlog, &replica->pull, s->durable_sequence, BATCH_BYTES, out);
    if (out->buffer.size < BATCH_BYTES && out->buffer.size > size)
        s->shipped_sequence = s->durable_sequence;
    return out->buffer.size > size;
}

/*
 * Once the handle is unusable, another process may commit to the file, so a reply must not suggest
 * that the replica is up to date. A fenced server's reply never does. It still hands over its
 * durable commits, and fails only a pull that would wait for a sync.
 */
static sdb_status check_can_serve(const struct replica_service *s, const struct pull *pull)
{
    if (s->role == SERVER_FENCED &&
        (pull->sequence < s->durable_sequence || pull->sequence >= replication_info(s).sequence))
        return SDB_OK;
    return sdb__db_alive(s->server->db);
}

/* Answers the replica's waiting pull, if there is something to send or `is_due` is set. */
static void answer(struct replica_service *s, struct downstream *replica, bool is_due)
{
    struct text_writer out = {.allocator = s->server->allocator};
    const sdb_replication_info info = replication_info(s);
    const sdb_status status = check_can_serve(s, &replica->pull);

    if (status != SDB_OK) {
        sdb__api_fail(take_request(replica), status);
        return;
    }
    if (!s->is_observing || !sdb__database_id_is_set(info.label)) {
        sdb__source_attach(s);
        if (!is_due || (s->attaching.is_running && !s->server->is_draining)) return;
        sdb__api_error(take_request(replica), 503, SDB_BUSY, "this server has no data to send yet");
        return;
    }
    if (sdb__formats_check(s, replica) != SDB_OK) {
        sdb__api_fail(take_request(replica), SDB_INVALID);
        return;
    }
    if (lacks_registration(s, replica) && !s->server->is_draining &&
        classify(s, &replica->pull, &info) == BATCH_ENTRIES) {
        register_replica(s, replica);
        return;
    }
    if (s->role == SERVER_PRIMARY && replica->is_registered &&
        replica->format.level != replica->format.stored_level)
        register_replica(s, replica);
    is_due |= write_batch(s, replica, &out);
    /* A feature is in use before its first commit is in the backlog, so this covers the batch. */
    if (sdb__formats_check(s, replica) != SDB_OK) {
        sdb__api_fail(take_request(replica), SDB_INVALID);
    } else if (is_due || out.failed) {
        struct api_request *request = take_request(replica);

        replica->contact_ns = now_ns(s);
        if (out.failed)
            sdb__api_error(request, 503, SDB_NOMEM, "out of memory");
        else
            sdb__http_reply(request->http, 200, CONTENT_BYTES, out.buffer.data, out.buffer.size);
    }
    writer_done(&out);
}

static bool is_due(const struct replica_service *s, const struct downstream *replica)
{
    return s->server->is_draining ||
           now_ns(s) >= replica->contact_ns + replica->pull.wait_ms * NET_MS;
}

static void after_sync(void *service, sdb_status status)
{
    struct replica_service *s = service;

    if (status != SDB_OK) return; /* the database is unusable, and nothing more is shipped */
    s->durable_sequence = s->syncing_sequence;
    s->syncing_sequence = 0;
    pump(s);
}

static void pump(void *service)
{
    struct replica_service *s = service;
    const uint64_t sequence = sdb__backlog_sequence(&s->backlog);

    if (s->role == SERVER_REPLICA || s->role == SERVER_MEMBER) s->durable_sequence = sequence;
    for (struct downstream *r = s->replicas; r < s->replicas + s->replica_count; r++) {
        if (sequence > s->durable_sequence && !s->syncing_sequence && !s->server->is_draining &&
            sdb__source_is_connected(s, r)) {
            s->syncing_sequence = sequence;
            sdb__durable_wait(s->server, &s->sync_wait);
        }
        if (r->request) answer(s, r, is_due(s, r));
    }
}

static void observe(void *service, const sdb_applied_entry *applied)
{
    struct replica_service *s = service;

    sdb__backlog_add(&s->backlog, applied);
    if (applied->is_last) sdb__loop_post(s->server->loop, &s->pump_task);
}

/* ---- routes ------------------------------------------------------------------------------- */

static void drop_pull(struct api_request *request)
{
    struct replica_service *s = request->state;

    for (struct downstream *r = s->replicas; r < s->replicas + s->replica_count; r++)
        if (r->request == request) r->request = NULL;
    sdb__http_abort(request->http);
}

static void on_pull_event(struct http_request *http, enum http_event event)
{
    if (event != HTTP_WRITABLE) drop_pull(http->user);
}

static void note_pull(struct replica_service *s, struct downstream *replica)
{
    const sdb_replication_info info = replication_info(s);
    const struct pull *pull = &replica->pull;

    if (!s->is_observing) return;
    if (s->role == SERVER_PRIMARY && pull->term > info.applied.term &&
        memcmp(pull->database_id, info.label, DATABASE_ID_BYTES) == 0)
        sdb__replica_service_fence(s, "", pull->term);
    replica->confirmed =
        sdb__backlog_match(&s->backlog, pull->sequence, pull->checksum) == BACKLOG_CONTINUES
            ? pull->sequence : 0;
    sdb__confirm_note_progress(s);
}

void sdb__source_pull(struct api_request *request)
{
    struct replica_service *s = request->state;
    struct downstream *replica;
    struct pull pull;
    sdb_status status =
        sdb__pull_read((sdb_slice){request->http->body, request->http->body_size}, &pull);

    if (s->server->node && !s->replication) s->replication = sdb_replication_of(s->server->db);
    if (status == SDB_OK && s->role == SERVER_MEMBER && !s->replication)
        status = FAIL(SDB_INVALID, "this server is a replica that cannot be followed; follow its "
                                   "primary");
    if (status == SDB_OK) status = check_can_serve(s, &pull);
    if (status != SDB_OK) {
        sdb__api_fail(request, status);
        return;
    }
    replica = sdb__source_find(s, pull.name, true);
    if (!replica) {
        sdb__api_error(request, 409, SDB_LIMIT, "a server can have at most %d replicas; remove one "
                       "with `sdb replica remove`", REPLICAS_MAX);
        return;
    }
    if (replica->request)
        sdb__api_error(take_request(replica), 409, SDB_CONFLICT,
                       "another replica has the name %s", pull.name);
    if (pull.wait_ms > PULL_WAIT_MS) pull.wait_ms = PULL_WAIT_MS;
    replica->pull = pull;
    replica->request = request;
    replica->contact_ns = now_ns(s);
    request->revoked = drop_pull;
    sdb__http_watch(request->http, on_pull_event);
    sdb__formats_note_pull(s, replica);
    note_pull(s, replica);
    pump(s);
}

/* ---- lifetime ----------------------------------------------------------------------------- */

void sdb__source_init(struct replica_service *s)
{
    s->pump_task = (struct net_task){.run = pump, .context = s};
    s->sync_wait = (struct durable_wait){.done = after_sync, .context = s};
}

sdb_status sdb__source_start(struct replica_service *s)
{
    add_observer(s);
    TRY(s->attaching.status);
    s->is_observing = true;
    sdb__replica_service_start_timer(s);
    return SDB_OK;
}

void sdb__source_tick(struct replica_service *s)
{
    for (size_t i = s->replica_count; i--;) {
        struct downstream *replica = &s->replicas[i];

        if (!replica->is_registered && !replica->request &&
            now_ns(s) > replica->contact_ns + SNAPSHOT_IDLE_NS)
            sdb__source_remove(s, replica);
    }
    if (s->snapshot && now_ns(s) > s->snapshot_used_ns + SNAPSHOT_IDLE_NS)
        sdb__source_close_snapshot(s);
    pump(s);
}

void sdb__source_stop(struct replica_service *s)
{
    pump(s);
    s->is_observing = false;
    /* It waits for a running commit, which the loop may do only after the drain. */
    if (s->replication && sdb__jobs_cancelled(s->server))
        sdb_replication_unobserve(s->replication, observe, s);
}
