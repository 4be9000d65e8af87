/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_service.c: the server's role in single-leader replication, and how it changes.
 *
 * A server that has never had a replica does nothing here, and its commits take the ordinary path.
 */
#include "services/replication/replica/replica_service.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/core/log.h"
#include "services/core/readiness.h"
#include "services/core/settings.h"
#include "services/replication/replica/replica_state.h"

/* A replica waits so long for its first copy before it starts to serve. */
enum { FIRST_COPY_MS = 3000, HOUR_MS = 3600000, TOKEN_FILE_BYTES = 256 };

/* clang-format off */
static const struct setting settings[] = {
    {"replica.of", SETTING_TEXT, "",
     "URL of the primary whose read replica this server is", 0, 0, NULL},
    {"replica.name", SETTING_TEXT, "",
     "Name by which the primary knows this replica; default: from the host and the file", 0, 0,
     NULL},
    {"replica.token_file", SETTING_TEXT, "",
     "File with an admin token of the primary; default: $SDB_TOKEN, $SDB_TOKEN_FILE or token_file",
     0, 0, NULL},
    {"replica.ca", SETTING_TEXT, "",
     "Certificates to trust for an https primary, in PEM; default: the system's", 0, 0, NULL},
    {"replica.force", SETTING_FLAG, "off",
     "Replace the content of a file that is not a copy of the primary's", 0, 0, NULL},
    {"replication.mode", SETTING_CHOICE, "async",
     "Whether a reply to a write waits for no replica, for some, or for all", 0, 0,
     "async|semi-sync|sync"},
    {"replication.min_replicas", SETTING_COUNT, "1",
     "Replicas that must confirm a write with semi-sync or sync", 1, REPLICAS_MAX, NULL},
    {"replication.timeout", SETTING_DURATION, "5s",
     "Time that a reply waits for replicas", 1, HOUR_MS, NULL},
    {"replication.backlog", SETTING_BYTES, "64MiB",
     "Memory for recent commits; a replica that is further behind gets a snapshot", 4096,
     UINT64_C(1) << 40, NULL},
    {"replication.fence_wait", SETTING_DURATION, "2s",
     "Time that a restarted primary waits to hear whether a replica was promoted", 0, HOUR_MS,
     NULL},
    {NULL, SETTING_TEXT, NULL, NULL, 0, 0, NULL},
};
/* clang-format on */

/* ---- refusing writes ---------------------------------------------------------------------- */

static const char *refusal(void *service)
{
    const struct replica_service *s = service;

    if (s->is_fenced)
        return "this server is read-only, because it was fenced or is a replica without a primary; "
               "write to the current primary, and restart this one with --replica-of";
    return *s->refusal ? s->refusal : "this primary is still asking its replicas whether one of "
                                      "them was promoted; try again";
}

void sdb__replica_service_hold(struct replica_service *s, struct api_request *request)
{
    if (s->held_last)
        s->held_last->user = request;
    else
        s->held_first = request;
    s->held_last = request;
}

void sdb__replica_service_release(struct replica_service *s, const char *error)
{
    struct api_request *next = s->held_first;

    s->held_first = s->held_last = NULL; /* a request may be held again */
    while (next) {
        struct api_request *request = next;

        next = request->user;
        request->user = NULL;
        if (error) sdb__api_error(request, 503, SDB_BUSY, "%s", error);
        else sdb__api_dispatch(request);
    }
}

static void hold_or_refuse(void *service, struct api_request *request)
{
    struct replica_service *s = service;

    if (s->is_checking) sdb__replica_service_hold(s, request);
    else sdb__api_error(request, 403, SDB_READONLY, "%s", refusal(s));
}

static void end_check(struct replica_service *s)
{
    if (!s->is_checking) return;
    s->is_checking = false;
    sdb__server_set_leader(s->server, s->role == SERVER_PRIMARY);
    sdb__replica_service_release(s, NULL);
}

/* ---- roles -------------------------------------------------------------------------------- */

static void tick(void *service)
{
    struct replica_service *s = service;

    sdb__confirm_notice_pause(s);
    sdb__source_tick(s);
    sdb__confirm_advance(s);
    sdb__replica_service_start_timer(s);
}

void sdb__replica_service_start_timer(struct replica_service *s)
{
    if (!s->server->is_draining) sdb__timer_start(s->server->loop, &s->timer, TICK_MS * NET_MS);
}

sdb_status sdb__primary_open(sdb_db *db, sdb_replication **out_replication)
{
    const sdb_replication_options options = {.size = sizeof options, .is_primary = 1};
    sdb_replication_info info = {.size = sizeof info};
    sdb_status status = SDB_OK;

    TRY(sdb_replication_open(db, &options, out_replication));
    sdb_replication_stat(*out_replication, &info);
    if (info.role == SDB_ROLE_PRIMARY && !sdb__database_id_is_set(info.label)) {
        sdb__random_fill(info.label, sizeof info.label);
        status = sdb_replication_set_label(*out_replication, info.label);
    }
    if (status != SDB_OK) sdb_replication_close(*out_replication);
    return status;
}

static sdb_status remember_replica(void *context, const char *name, unsigned level)
{
    struct primary_record *stored = context;

    if (stored->name_count == REPLICAS_MAX) return SDB_OK;
    stored->levels[stored->name_count] = level;
    (void)snprintf(stored->names[stored->name_count++], sizeof *stored->names, "%s", name);
    return SDB_OK;
}

sdb_status sdb__replica_service_load(struct replica_service *s, sdb_replication *replication)
{
    sdb_replication_info info = {.size = sizeof info};

    memset(&s->stored, 0, sizeof s->stored);
    sdb_replication_stat(replication, &info);
    if (info.role != SDB_ROLE_PRIMARY) return SDB_OK;
    TRY(sdb__promotion_load(s->server->db, &s->stored.promotion));
    return sdb__replicas_list(s->server->db, remember_replica, &s->stored);
}

static uint64_t newest_sequence(void *service)
{
    return replication_info(service).sequence;
}

static size_t count_confirming_replicas(void *service, uint64_t sequence)
{
    const struct replica_service *s = service;
    size_t count = 0;

    for (size_t i = 0; i < s->replica_count; i++)
        count += s->replicas[i].confirmed && s->replicas[i].confirmed >= sequence;
    return count;
}

static const char *why_replica_is_stale(void *service)
{
    const struct replica_service *s = service;
    sdb_replica_status status = {.size = sizeof status};

    if (s->role == SERVER_FENCED) return UNREADY_FENCED;
    if (s->role != SERVER_REPLICA) return NULL;
    sdb_replica_stat(s->replica, &status);
    if (status.lag_ms < STALE_REPLICA_MS) return NULL;
    /* The last contact can be somewhat later than the moment from which the lag counts. */
    return status.state == SDB_REPLICA_CONNECTING || status.contact_ms >= STALE_REPLICA_MS / 2
               ? STALE_DISCONNECTED : UNREADY_LAGGING;
}

sdb_status sdb__replica_service_adopt(struct replica_service *s, sdb_replication *replication)
{
    static const struct replicator replicator = {
        .acknowledge = sdb__confirm_wait, .forward = hold_or_refuse, .refusal = refusal,
        .position = newest_sequence, .count_copies = count_confirming_replicas,
        .staleness = why_replica_is_stale};

    s->replication = replication;
    if (s->server->is_draining) return FAIL(SDB_BUSY, "the server is shutting down");
    s->promotion = s->stored.promotion;
    for (size_t i = 0; i < s->stored.name_count; i++) {
        struct downstream *replica = sdb__source_find(s, s->stored.names[i], true);

        if (!replica) continue;
        replica->is_registered = true;
        replica->format.stored_level = s->stored.levels[i];
        if (!replica->contact_ns) replica->format.level = s->stored.levels[i];
    }
    sdb__formats_apply(s);
    if (replication_info(s).role == SDB_ROLE_PRIMARY)
        s->role = SERVER_PRIMARY;
    else
        s->role = s->replica ? SERVER_REPLICA : SERVER_FENCED;
    s->is_fenced = s->role == SERVER_FENCED;
    sdb__server_set_replicator(s->server, &replicator, s);
    sdb__server_set_leader(s->server, s->role == SERVER_PRIMARY);
    return SDB_OK;
}

/* On a worker, because it waits for the running commit and for a sync. */
static void store_fence(void *service)
{
    struct replica_service *s = service;
    sdb_replication_info stored = {.size = sizeof stored};

    sdb_replication_follow(s->replication, "it was fenced, because a replica has been promoted");
    s->is_fence_unsaved = sdb_replication_sync(s->replication, NULL) != SDB_OK ||
                          sdb_replication_peek(s->server->db, &stored) != SDB_OK ||
                          stored.role != SDB_ROLE_FOLLOWER;
}

static void after_fence(void *service)
{
    struct replica_service *s = service;

    s->is_fencing = false;
    if (s->is_fence_unsaved)
        SERVER_LOG(s->server, LEVEL_ERROR, "the fence could not be written to the disk",
                   LOG_TEXT("hint", "restart this server only with --replica-of"));
    sdb__replica_service_release(s, NULL);
}

/* A write that commits before the worker gets its turn is acknowledged only by the successor. */
void sdb__replica_service_fence(struct replica_service *s, const char *successor, uint64_t term)
{
    assert(s->role == SERVER_PRIMARY && !s->is_fencing);
    s->is_fencing = true;
    s->role = SERVER_FENCED;
    s->is_fenced = true;
    (void)snprintf(s->successor, sizeof s->successor, "%s", successor);
    sdb__server_set_leader(s->server, false);
    SERVER_LOG(s->server, LEVEL_WARN, "fenced: a replica has been promoted, and this server no "
               "longer accepts writes", LOG_TEXT("successor", successor), LOG_NUMBER("term", term));
    s->fencing = (struct job){.run = store_fence, .done = after_fence, .context = s};
    sdb__job_continue(s->server, &s->fencing);
}

void sdb__replica_service_promoted(struct replica_service *s, const struct promotion *promotion)
{
    if (s->role == SERVER_PRIMARY || s->is_fencing) return;
    s->role = SERVER_PRIMARY;
    s->is_fenced = false;
    s->successor[0] = '\0';
    for (size_t i = 0; i < s->replica_count; i++) s->replicas[i].is_registered = false;
    s->promotion = *promotion;
    sdb__server_set_leader(s->server, true);
    SERVER_LOG(s->server, LEVEL_INFO, "promoted to primary", LOG_NUMBER("term", s->promotion.term),
               LOG_NUMBER("sequence", s->promotion.sequence));
}

/* ---- starting ----------------------------------------------------------------------------- */

/* Leaves `token` empty if the file is missing and `is_optional` is set. */
static sdb_status read_token(const char *path, bool is_optional, char token[TOKEN_FILE_BYTES])
{
    FILE *file = fopen(path, "re");
    char text[TOKEN_FILE_BYTES] = "", rest[2];

    if (!file && is_optional) return SDB_OK;
    if (!file) return FAIL(SDB_IO, "cannot open %s: %s", path, strerror(errno));
    text[fread(text, 1, sizeof text - 1, file)] = '\0';
    (void)fclose(file);
    /* The content of some other file must not be sent to the primary. */
    if (sscanf(text + (strncmp(text, "\xef\xbb\xbf", 3) == 0 ? 3 : 0), "%255s %1s", token,
               rest) == 1 &&
        strlen(token) == SDB_TOKEN_TEXT - 1 && strncmp(token, "sdb_", 4) == 0)
        return SDB_OK;
    return FAIL(SDB_INVALID, "%s does not hold one token, in ASCII or UTF-8", path);
}

static sdb_status find_token(const sdb_server *server, char token[TOKEN_FILE_BYTES])
{
    const char *path = sdb__setting_text(server, "replica.token_file");
    const char *given = secure_getenv("SDB_TOKEN"), *given_path = secure_getenv("SDB_TOKEN_FILE");

    if (*path) return read_token(path, false, token);
    if (given && *given) {
        (void)snprintf(token, TOKEN_FILE_BYTES, "%s", given);
        return SDB_OK;
    }
    if (given_path && *given_path) return read_token(given_path, false, token);
    path = sdb__setting_text(server, "token_file");
    return *path ? read_token(path, true, token) : SDB_OK;
}

static void log_line(void *service, int is_warning, const char *line)
{
    const struct replica_service *s = service;

    SERVER_LOG(s->server, is_warning ? LEVEL_WARN : LEVEL_INFO, "replica", LOG_TEXT("state", line));
}

static sdb_status take_first_role(struct replica_service *s, sdb_replication *replication)
{
    s->replication = replication; /* so that it is closed after a failure */
    TRY(sdb__replica_service_load(s, replication));
    TRY(sdb__replica_service_adopt(s, replication));
    return sdb__source_start(s);
}

static sdb_status follow(struct replica_service *s, const char *url, bool is_forced)
{
    const sdb_server *server = s->server;
    char token[TOKEN_FILE_BYTES] = "";
    const sdb_replica_options options = {
        .size = sizeof options, .flags = is_forced ? SDB_REPLICA_FORCE : 0, .token = token,
        .ca_file = sdb__setting_text(server, "replica.ca"),
        .certificate_file = sdb__setting_text(server, "tls.certificate"),
        .key_file = sdb__setting_text(server, "tls.key"),
        .name = sdb__setting_text(server, "replica.name"), .log = log_line, .context = s};

    TRY(find_token(server, token));
    TRY(sdb_replica_open(server->db, url, &options, &s->replica));
    TRY(take_first_role(s, sdb_replication_of(server->db)));
    if (s->role == SERVER_REPLICA)
        (void)snprintf(s->refusal, sizeof s->refusal,
                       "this server is a read replica; send writes to the primary, %s", url);
    else
        SERVER_LOG(s->server, LEVEL_INFO, "this file has been promoted, and stays the primary",
                   LOG_TEXT("old_primary", url));
    return SDB_OK;
}

static sdb_status note_any(void *out_has_any, const char *name, unsigned level)
{
    (void)level;
    *(bool *)out_has_any = *name;
    return SDB_OK;
}

static sdb_status choose_role(struct replica_service *s)
{
    sdb_db *db = s->server->db;
    const char *url = sdb__setting_text(s->server, "replica.of");
    sdb_replication_info info = {.size = sizeof info};
    sdb_replication *replication;
    bool has_replicas = false, is_stored;

    if (s->role == SERVER_MEMBER) return SDB_OK;
    if (*url) return follow(s, url, sdb__setting_number(s->server, "replica.force"));
    is_stored = !sdb_is_readonly(db) && sdb_replication_peek(db, &info) == SDB_OK;
    if (is_stored && info.role == SDB_ROLE_PRIMARY) {
        TRY(sdb__promotion_load(db, &s->promotion));
        if (*s->promotion.url && !s->promotion.is_fenced) return follow(s, s->promotion.url, false);
        TRY(sdb__replicas_list(db, note_any, &has_replicas));
    }
    if (s->mode == MODE_ASYNC && !has_replicas && !*s->promotion.url &&
        !(is_stored && info.role == SDB_ROLE_FOLLOWER))
        return SDB_OK;
    TRY(sdb__primary_open(db, &replication));
    s->owns_replication = true;
    return take_first_role(s, replication);
}

static void stop(void *service)
{
    struct replica_service *s = service;

    sdb__timer_stop(s->server->loop, &s->timer);
    end_check(s);
    sdb__source_stop(s);
    sdb__confirm_advance(s);
}

static void free_service(void *service)
{
    struct replica_service *s = service;

    sdb_transfer_close(s->snapshot);
    sdb_replica_close(s->replica);
    if (s->owns_replication) sdb_replication_close(s->replication);
    sdb__backlog_done(&s->backlog);
    sdb__mem_free(s->server->allocator, s);
}

/* A replica that has lost its primary stays ready, because it exists to serve reads then. */
static const char *why_replica_is_unready(void *service)
{
    const struct replica_service *s = service;
    sdb_replica_status status = {.size = sizeof status};

    if (s->role == SERVER_FENCED) return UNREADY_FENCED;
    if (s->role != SERVER_REPLICA) return s->is_checking ? UNREADY_JOINING : NULL;
    sdb_replica_stat(s->replica, &status);
    if (status.state == SDB_REPLICA_COPYING) return UNREADY_JOINING;
    return sdb__database_id_is_set(replication_info(s).label) ? NULL : UNREADY_JOINING;
}

static sdb_status start(sdb_server *server, void **out_state)
{
    const bool is_member = sdb__server_has_replicator(server) || sdb_replication_of(server->db);
    struct replica_service *s;

    if (is_member && (*sdb__setting_text(server, "replica.of") ||
                      sdb__setting_number(server, "replication.mode")))
        return FAIL(SDB_INVALID, "replica.of and replication.mode do not apply to a member of a "
                                 "cluster, or to a database that is already a replica");
    s = sdb__mem_zalloc(server->allocator, 1, sizeof *s);
    if (!s) return SDB_NOMEM;
    s->server = server;
    s->role = is_member ? SERVER_MEMBER : SERVER_STANDALONE;
    s->start_ns = sdb__clock_now_ns();
    s->mode = (enum replication_mode)sdb__setting_number(server, "replication.mode");
    s->min_replicas = sdb__setting_number(server, "replication.min_replicas");
    s->timeout_ns = sdb__setting_number(server, "replication.timeout") * NET_MS;
    s->fence_wait_ns = sdb__setting_number(server, "replication.fence_wait") * NET_MS;
    s->timer = (struct net_timer){.run = tick, .context = s};
    sdb__backlog_init(&s->backlog, server->allocator,
                      sdb__setting_number(server, "replication.backlog"));
    sdb__source_init(s);
    sdb__readiness_add(server, why_replica_is_unready, s);
    *out_state = s;
    return SDB_OK;
}

/* One that has not pulled since the start may have been promoted, or upgraded. */
static bool has_silent_replica(const struct replica_service *s)
{
    for (size_t i = 0; i < s->replica_count; i++)
        if (s->replicas[i].is_registered && !s->replicas[i].format.is_confirmed) return true;
    return false;
}

/* A replica that was promoted keeps trying to fence this server, and the others keep pulling. */
static sdb_status await_replicas(struct replica_service *s)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + s->fence_wait_ns;
    sdb_status status = SDB_OK;

    if (!has_silent_replica(s) || MUTANT(restarted_primary_does_not_wait)) return SDB_OK;
    s->is_checking = true;
    sdb__server_set_leader(s->server, false);
    while (status == SDB_OK && s->role == SERVER_PRIMARY && has_silent_replica(s) &&
           sdb__clock_now_ns() < deadline_ns)
        status = sdb__loop_turn(s->server->loop, TICK_MS * NET_MS);
    end_check(s);
    return status;
}

static int stop_at_first(void *context, const sdb_token_info *info)
{
    (void)context;
    (void)info;
    return 1;
}

/* The role is chosen here, before the first turn of the loop, when the ports are known to work. */
static sdb_status listening(void *service)
{
    struct replica_service *s = service;
    sdb_status status;

    TRY(choose_role(s));
    if (s->role == SERVER_FENCED)
        SERVER_LOG(s->server, LEVEL_WARN, "the file is that of a fenced primary, a replica or a "
                   "cluster's member, so it is served read-only",
                   LOG_TEXT("hint", "use --replica-of or --cluster"));
    if (s->role == SERVER_PRIMARY) return await_replicas(s);
    if (s->role != SERVER_REPLICA || sdb__database_id_is_set(replication_info(s).label))
        return SDB_OK;
    status = sdb_replica_wait(s->replica, FIRST_COPY_MS);
    if (status == SDB_OK && s->server->requires_auth &&
        sdb_token_list(s->server->db, stop_at_first, NULL) == SDB_OK)
        SERVER_LOG(s->server, LEVEL_WARN, "no client can sign in: a replica has its primary's "
                   "tokens, and that has none", LOG_TEXT("hint", "create one, or use --no-auth"));
    if (status == SDB_DENIED)
        return sdb__status_add(status, "a replica needs an admin token of its primary, from "
                                       "--token-file or $SDB_TOKEN");
    return status == SDB_TIMEOUT ? SDB_OK : status;
}

const struct service sdb__service_replica = {
    .name = "replica",
    .settings = settings,
    .routes = sdb__replica_routes,
    .start = start,
    .listening = listening,
    .metrics = sdb__replica_metrics,
    .drain = stop,
    .stop = stop,
    .free = free_service,
};
