/* SPDX-License-Identifier: Apache-2.0 */
/*
 * objects_service.c: settings, metrics and background maintenance of the object store.
 *
 * The leader runs each chore on a worker when it is due. A database without objects costs one
 * keyspace lookup a tick.
 */
#include "services/objects/http/objects_service.h"

#define OPENSSL_SUPPRESS_DEPRECATED /* the EVP interface would allocate for each object */
#include <inttypes.h>
#include <openssl/md5.h>
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/net/url.h"
#include "services/core/jobs.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/core/metrics.h"
#include "services/core/settings.h"
#include "services/cluster/backup/backup_extension.h"
#include "services/cluster/node/node.h"
#include "services/objects/http/object_transfer.h"

#define YEAR_MS (UINT64_C(365) * 24 * 3600 * 1000)

enum { COLLECT_INTERVAL_MS = 10000 };
enum chore_kind { LIFECYCLE, COLLECT, SCRUB, CHORES };

struct chore {
    struct objects_service *service;
    enum chore_kind kind;
    uint64_t interval_ms;
    struct net_timer timer;
    bool is_running, is_requested;
    sdb_objects_task totals;
    char error[400]; /* of the last run */

    struct server_read check; /* whether it is due */
    struct job job;           /* the worker owns the rest while `is_running` */
    sdb_objects_task task;
    sdb_status status;
    char message[400];
};

struct objects_service {
    sdb_server *server;
    char *drive_text;
    const char *drives[SDB_OBJECT_DRIVES_MAX];
    size_t drive_count;
    _Atomic bool is_active, has_stored_drives, wants_claim;
    uint64_t recorded_errors; /* belongs to the worker of COLLECT */
    struct drive_clients *clients;
    struct chore chores[CHORES];
};

static const struct setting settings[] = {
    {"objects.drives", SETTING_TEXT, "",
     "Folders or URLs of nodes for shards, separated by commas; empty keeps the stored list.",
     0, 0, NULL},
    {"objects.storage", SETTING_CHOICE, "database", "The storage class of new buckets.", 0, 0,
     "database|replicated|erasure"},
    {"objects.grace", SETTING_DURATION, "15m",
     "How long removed data stays for readers on other nodes.", 0, YEAR_MS, NULL},
    {"objects.lifecycle_interval", SETTING_DURATION, "10m",
     "The pause between runs of the lifecycle rules.", 10, YEAR_MS, NULL},
    {"objects.scrub_interval", SETTING_DURATION, "7d",
     "The pause between checks of all shards.", 10, YEAR_MS, NULL},
    {"objects.drive_token_file", SETTING_TEXT, "",
     "A file with admin tokens for the nodes in objects.drives: lines of TOKEN or URL TOKEN.",
     0, 0, NULL},
    {0}};

#define COUNT(kind, type, field, help) {kind, type, #field, offsetof(sdb_objects_task, field), help}

static const struct count {
    enum chore_kind kind;
    enum metric_type type;
    const char *name;
    size_t offset;
    const char *help;
} counts[] = {
    COUNT(LIFECYCLE, METRIC_COUNTER, expired, "Versions that lifecycle rules have expired."),
    COUNT(LIFECYCLE, METRIC_COUNTER, transitioned, "Versions moved to another storage class."),
    COUNT(LIFECYCLE, METRIC_COUNTER, aborted_uploads, "Uploads that lifecycle rules have aborted."),
    COUNT(COLLECT, METRIC_COUNTER, collected_blobs, "Blobs whose space was reclaimed."),
    COUNT(SCRUB, METRIC_COUNTER, scrubbed_bytes, "Bytes of objects whose shards were verified."),
    COUNT(SCRUB, METRIC_COUNTER, repaired_shards, "Missing or damaged shards that were rebuilt."),
    COUNT(SCRUB, METRIC_COUNTER, moved_shards, "Shards moved after a change of drives."),
    COUNT(SCRUB, METRIC_GAUGE, degraded_blobs, "Blobs that the last scrub could not fully repair."),
    COUNT(SCRUB, METRIC_GAUGE, lost_blobs, "Blobs that the last scrub could not read."),
    {0}};

sdb_storage_class sdb__objects_default_storage(const sdb_server *server)
{
    return SDB_STORAGE_DATABASE + (unsigned)sdb__setting_number(server, "objects.storage");
}

/* ---- MD5 ---------------------------------------------------------------------------------- */

_Static_assert(sizeof(MD5_CTX) <= OBJ_MD5_STATE_BYTES, "a writer has room for the MD5 state");

static void md5_begin(void *state)
{
    (void)MD5_Init(state);
}

static void md5_add(void *state, const void *data, size_t size)
{
    (void)MD5_Update(state, data, size);
}

static void md5_end(void *state, uint8_t *out_digest)
{
    (void)MD5_Final(out_digest, state);
}

/* ---- maintenance -------------------------------------------------------------------------- */

static int should_stop(void *service, uint64_t done, uint64_t total)
{
    (void)done;
    (void)total;
    return !((struct objects_service *)service)->is_active;
}

static sdb_status store_drives(struct objects_service *service)
{
    if (service->has_stored_drives) return SDB_OK;
    TRY(sdb_objects_set_drives(service->server->db, service->drives, service->drive_count));
    service->has_stored_drives = true;
    return SDB_OK;
}

static sdb_status claim_drives(struct objects_service *service)
{
    if (!service->wants_claim) return SDB_OK;
    TRY(sdb_objects_claim_drives(service->server->db));
    service->wants_claim = false;
    return SDB_OK;
}

/* Readers only count their errors, because they must not write. */
static void record_shard_errors(struct objects_service *service)
{
    sdb_db *db = service->server->db;
    const uint64_t errors = sdb__obj_shard_errors(db);

    if (errors != service->recorded_errors && sdb__obj_request_repair(db) == SDB_OK)
        service->recorded_errors = errors;
}

/*
 * SDB_END if it is not due. The time of the last scrub is in the database, so that restarts do not
 * postpone the next.
 */
static sdb_status check_chore(void *context)
{
    const struct chore *chore = context;
    sdb_db *db = chore->service->server->db;
    sdb_keyspace *keyspace;

    if (!chore->service->has_stored_drives) return SDB_OK;
    TRY(sdb_keyspace_open(db, OBJ_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &keyspace));
    return chore->kind != SCRUB || sdb__obj_is_scrub_due(db, chore->interval_ms) ? SDB_OK : SDB_END;
}

static void run_chore(void *context)
{
    static sdb_status (*const functions[CHORES])(sdb_db *, sdb_objects_task *) = {
        sdb_objects_apply_lifecycle, sdb_objects_collect, sdb_objects_scrub};
    struct chore *chore = context;

    chore->task.degraded_blobs = chore->task.lost_blobs = 0;
    if (chore->kind == COLLECT) record_shard_errors(chore->service);
    chore->status = store_drives(chore->service);
    if (chore->status == SDB_OK) chore->status = claim_drives(chore->service);
    if (chore->status == SDB_OK)
        chore->status = functions[chore->kind](chore->service->server->db, &chore->task);
    (void)snprintf(chore->message, sizeof chore->message, "%s", chore->status ? sdb_errmsg() : "");
}

static void schedule(struct chore *chore)
{
    enum { SCRUB_TICK_MS = 60000 };
    uint64_t delay_ms = chore->is_requested ? 0 : chore->interval_ms;

    if (chore->kind == SCRUB && delay_ms > SCRUB_TICK_MS) delay_ms = SCRUB_TICK_MS;
    if (chore->service->is_active && !chore->is_running)
        sdb__timer_start(chore->service->server->loop, &chore->timer, delay_ms * NET_MS);
}

static void report_chore(struct chore *chore)
{
    sdb_server *server = chore->service->server;
    const bool is_new_error = strcmp(chore->error, chore->message) != 0;

    chore->totals = chore->task;
    memcpy(chore->error, chore->message, sizeof chore->error);
    if (chore->status != SDB_OK && chore->status != SDB_CANCELLED && is_new_error)
        SERVER_LOG(server, LEVEL_WARN, "object maintenance failed",
                   LOG_TEXT("error", chore->error));
    if (chore->task.lost_blobs || chore->task.degraded_blobs)
        SERVER_LOG(server, LEVEL_ERROR, "a scrub could not repair all objects",
                   LOG_NUMBER("lost_blobs", chore->task.lost_blobs),
                   LOG_NUMBER("degraded_blobs", chore->task.degraded_blobs));
}

static void after_chore(void *context)
{
    struct chore *chore = context;

    chore->is_running = false;
    report_chore(chore);
    schedule(chore);
}

static void after_chore_check(void *context, sdb_status status)
{
    struct chore *chore = context;

    chore->is_running = status == SDB_OK && chore->service->is_active;
    if (chore->is_running) sdb__job_continue(chore->service->server, &chore->job);
    else schedule(chore);
}

static void on_tick(void *context)
{
    struct chore *chore = context;
    const bool is_requested = chore->is_requested;

    chore->is_requested = false;
    chore->is_running = true;
    if (is_requested) sdb__job_continue(chore->service->server, &chore->job);
    else sdb__read_submit(chore->service->server, &chore->check);
}

static void on_leadership(void *state, bool is_leader)
{
    struct objects_service *service = state;

    service->is_active = is_leader && !service->server->is_draining;
    service->wants_claim = false;
    if (is_leader && service->server->node)
        sdb__drive_set_cluster_id(service->clients,
                                  sdb__node_status(service->server->node)->cluster_id);
    for (struct chore *chore = service->chores; chore < service->chores + CHORES; chore++) {
        sdb__timer_stop(service->server->loop, &chore->timer);
        chore->is_requested = chore->kind == COLLECT && !service->has_stored_drives;
        schedule(chore);
    }
}

static uint64_t value_of(const struct objects_service *service, const struct count *count)
{
    return *(const uint64_t *)((const char *)&service->chores[count->kind].totals + count->offset);
}

void sdb__objects_report(struct api_request *request)
{
    const struct objects_service *service = request->state;
    struct text_writer out = {.allocator = request->server->allocator};
    const char *error = "";
    bool is_running = false;

    for (const struct chore *chore = service->chores; chore < service->chores + CHORES; chore++) {
        is_running |= chore->is_running || chore->is_requested;
        if (*chore->error) error = chore->error;
    }
    sdb__write_format(&out, "{\"running\":%s,\"last_error\":", is_running ? "true" : "false");
    write_cstring(&out, error);
    for (const struct count *count = counts; count->name; count++)
        sdb__write_format(&out, ",\"%s\":%" PRIu64, count->name, value_of(service, count));
    write_text(&out, "}");
    sdb__api_reply(request, request->route->status, &out);
}

void sdb__objects_maintain(struct api_request *request)
{
    struct objects_service *service = request->state;
    bool wants_claim = false;
    const sdb_status status = sdb__api_query_flag(request, "claim", &wants_claim);

    if (status != SDB_OK) {
        sdb__api_fail(request, status);
        return;
    }
    if (wants_claim) service->wants_claim = true;
    for (struct chore *chore = service->chores; chore < service->chores + CHORES; chore++) {
        chore->is_requested = true;
        schedule(chore);
    }
    sdb__objects_report(request);
}

static void write_stored_metrics(void *state, struct text_writer *out)
{
    const struct objects_service *service = state;
    sdb_db *db = service->server->db;
    uint64_t buckets = 0, all_objects = 0, all_bytes = 0, objects, bytes;

    for (sdb_bucket bucket = {0}; sdb_bucket_next(db, NULL, &bucket) == SDB_OK; buckets++) {
        if (sdb_bucket_usage(db, NULL, bucket.name, &objects, &bytes) != SDB_OK) continue;
        all_objects += objects;
        all_bytes += bytes;
    }
    sdb__metric_write(out, METRIC_GAUGE, "sdb_objects_buckets", "Buckets.", buckets);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_objects_versions", "Object versions.", all_objects);
    sdb__metric_write(out, METRIC_GAUGE, "sdb_objects_bytes", "Size of all versions.", all_bytes);
    sdb__metric_write(out, METRIC_COUNTER, "sdb_objects_shard_errors_total",
                      "Shards that a read or write could not use.", sdb__obj_shard_errors(db));
}

static void write_metrics(void *state, struct text_writer *out)
{
    const struct objects_service *service = state;
    char name[64];

    for (const struct count *count = counts; count->name; count++) {
        (void)snprintf(name, sizeof name, "sdb_objects_%s%s", count->name,
                       count->type == METRIC_COUNTER ? "_total" : "");
        sdb__metric_write(out, count->type, name, count->help, value_of(service, count));
    }
}

/* ---- starting and stopping ---------------------------------------------------------------- */

static sdb_status configure_drives(struct objects_service *service)
{
    sdb_server *server = service->server;
    const sdb_storage_class storage = sdb__objects_default_storage(server);
    struct url url;
    char *rest;

    service->drive_text = rest =
        sdb__mem_strdup(server->allocator, sdb__setting_text(server, "objects.drives"));
    if (!rest) return SDB_NOMEM;
    while (rest && *rest) {
        const char *drive = strsep(&rest, ",");

        drive += strspn(drive, " ");
        if (service->drive_count == SDB_OBJECT_DRIVES_MAX)
            return FAIL(SDB_LIMIT, "there are at most %d drives", SDB_OBJECT_DRIVES_MAX);
        if (drive_is_node(drive)) TRY(sdb__url_parse(drive, &url));
        else if (server->node)
            return FAIL(SDB_INVALID, "in a cluster, each drive must be the URL of a node");
        service->drives[service->drive_count++] = drive;
    }
    if (server->node && !service->drive_count) TRY(sdb__obj_check_cluster_drives(server->db));
    TRY(sdb__obj_check_drives(storage, service->drive_count));
    service->has_stored_drives = !service->drive_count;
    if (sdb__server_has_replicator(server) || *sdb__setting_text(server, "replica.of"))
        return SDB_OK;
    /* A server that runs alone can write already, and so report a bad folder at its start. */
    return store_drives(service);
}

static void free_service(void *state)
{
    struct objects_service *service = state;

    sdb__drive_clients_free(service->clients);
    sdb__mem_free(service->server->allocator, service->drive_text);
    sdb__mem_free(service->server->allocator, service);
}

static sdb_status start_service(sdb_server *server, void **out_state)
{
    static const struct obj_hooks hooks = {md5_begin, md5_add, md5_end, sdb__drive_call_node,
                                           sdb__drive_cluster_id};
    const uint64_t intervals[CHORES] = {sdb__setting_number(server, "objects.lifecycle_interval"),
                                        COLLECT_INTERVAL_MS,
                                        sdb__setting_number(server, "objects.scrub_interval")};
    struct objects_service *service = sdb__mem_zalloc(server->allocator, 1, sizeof *service);
    sdb_status status;

    if (!service) return SDB_NOMEM;
    service->server = server;
    for (enum chore_kind kind = 0; kind < CHORES; kind++) {
        struct chore *chore = &service->chores[kind];

        *chore = (struct chore){
            service, kind, intervals[kind], .timer = {.run = on_tick, .context = chore},
            .check = {.run = check_chore, .done = after_chore_check, .context = chore},
            .job = {.run = run_chore, .done = after_chore, .context = chore},
            .task = {sizeof chore->task, .grace_ms = sdb__setting_number(server, "objects.grace"),
                     .progress = should_stop, .context = service}};
    }
    sdb__obj_set_hooks(&hooks);
    status = configure_drives(service);
    if (status == SDB_OK) status = sdb__drive_clients_new(server, &service->clients);
    else (void)sdb__status_add(status, "objects.drives");
    if (status == SDB_OK) *out_state = service;
    else free_service(service);
    return status;
}

static void stop_service(void *state)
{
    on_leadership(state, false);
}

static const struct external_data external_drives = {
    sdb__objects_list_blobs, sdb__objects_next_block, sdb__objects_free_export,
    sdb__objects_absorb_blobs};

const struct service sdb__service_objects = {
    .name = "objects",
    .external = &external_drives,
    .settings = settings,
    .routes = sdb__objects_routes,
    .start = start_service,
    .metrics = write_metrics,
    .stored_metrics = write_stored_metrics,
    .leadership = on_leadership,
    .drain = stop_service,
    .stop = stop_service,
    .free = free_service};
