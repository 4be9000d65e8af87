/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_follow.c: the thread of a replica.
 *
 * It asks the primary for what follows its last durable commit, which also confirms that commit.
 * The primary holds the request until it has something, or for a second. After a promotion the
 * same thread fences the old primary.
 */
#include "services/replication/replica/replica_follow.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sdb/guard.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/text/json_fields.h"
#include "index/kv/core/format_level.h"

enum { RETRY_MS = 200 };
enum { WRONG_KEY_RETRY_MS = 10 * 60 * 1000 }; /* each attempt downloads a whole snapshot */
enum { REQUEST_TIMEOUT_MS = 30000, IDLE_TIMEOUT_MS = 5000, FENCE_TIMEOUT_MS = 5000 };

static void report(const sdb_replica *r, bool is_warning, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static void report(const sdb_replica *r, bool is_warning, const char *format, ...)
{
    char line[2 * REPLICA_ERROR_BYTES];
    va_list arguments;

    if (!r->options.log) return;
    va_start(arguments, format);
    (void)vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    r->options.log(r->options.context, is_warning, line);
}

static sdb_replication_info info_of(const sdb_replica *r)
{
    sdb_replication_info info = {.size = sizeof info};

    sdb_replication_stat(r->replication, &info);
    return info;
}

/* Publishes the state, with sdb_errmsg() unless `status` is SDB_OK. */
static void set_state(sdb_replica *r, sdb_replica_state state, sdb_status status)
{
    char error[REPLICA_ERROR_BYTES];
    bool is_news;

    (void)snprintf(error, sizeof error, "%s", status == SDB_OK ? "" : sdb_errmsg());
    (void)pthread_mutex_lock(&r->lock);
    is_news = r->status.state != state || r->failure != status;
    r->status.state = state;
    r->failure = status;
    memcpy(r->status.error, error, sizeof error);
    (void)pthread_cond_broadcast(&r->changed);
    (void)pthread_mutex_unlock(&r->lock);
    if (is_news)
        report(r, status != SDB_OK, "%s%s%s", sdb_replica_state_name(state), *error ? ": " : "",
               error);
}

/* ---- requests ----------------------------------------------------------------------------- */

static int is_cancelled(void *context)
{
    const sdb_replica *r = context;

    return r->is_closing || (r->is_idle_request && r->is_wanted) ||
           sdb__clock_now_ns() > r->deadline_ns;
}

sdb_status sdb__replica_connect(sdb_replica *r)
{
    const sdb_client_options options = {
        .size = sizeof options, .token = r->options.token, .ca_file = r->options.ca_file,
        .certificate_file = r->options.certificate_file, .key_file = r->options.key_file,
        .is_cancelled = is_cancelled, .context = r};

    return r->client ? SDB_OK : sdb_client_open(r->url, &options, &r->client);
}

/* A GET if `pull` is NULL. SDB_CANCELLED: the thread is wanted for something else. */
static sdb_status call(sdb_replica *r, const char *target, const struct pull *pull,
                       unsigned timeout_ms, sdb_slice *out_reply)
{
    struct text_writer body = {.allocator = &sdb__mem_default};
    sdb_status status = sdb__replica_connect(r);

    if (pull) sdb__pull_write(&body, pull);
    if (body.failed) status = SDB_NOMEM;
    r->deadline_ns = sdb__clock_now_ns() + timeout_ms * SDB_MS_NS;
    r->is_idle_request = pull && pull->wait_ms;
    if (status == SDB_OK)
        status = sdb_client_call(r->client, pull ? "POST" : "GET", target,
                                 (sdb_slice){body.buffer.data, body.buffer.size}, out_reply);
    writer_done(&body);
    if (status == SDB_CANCELLED && sdb__clock_now_ns() > r->deadline_ns)
        status = FAIL(SDB_TIMEOUT, "no answer within %u ms", timeout_ms);
    if (status == SDB_OK || status == SDB_CANCELLED) return status;
    sdb_client_close(r->client); /* the host may have another address by now */
    r->client = NULL;
    r->has_checked_version = false;
    return sdb__status_add(status, "%s", r->url);
}

/* Orders versions by their first two numbers. 0 if the text is no version. */
static uint64_t release_number(const char *version)
{
    char *rest;
    const uint64_t major = (uint32_t)strtoul(version, &rest, 10);

    return *rest == '.' ? major << 32 | (uint32_t)strtoul(rest + 1, NULL, 10) : 0;
}

/* The reply to a pull states no level, so the version is asked for after each failed request. */
static sdb_status check_primary_version(sdb_replica *r)
{
    const char *oldest = sdb__format_level_release(FORMAT_LEVEL_OLDEST);
    char version[32] = "";
    sdb_slice reply = {NULL, 0};
    struct json object;

    if (r->has_checked_version) return SDB_OK;
    TRY(call(r, VERSION_PATH, NULL, IDLE_TIMEOUT_MS, &reply));
    if (sdb__fields_parse(reply.data, reply.size, &object) == SDB_OK) {
        const struct json text = json_member(object, "version");

        if (text.from && *text.from == '"')
            (void)snprintf(version, sizeof version, "%.*s", (int)json_size(text) - 1,
                           (const char *)text.from + 1);
    }
    if (!release_number(version)) return FAIL(SDB_PEER, "%s is not a server of sdb", r->url);
    r->is_primary_too_old = release_number(version) < release_number(oldest);
    if (r->is_primary_too_old)
        return FAIL(SDB_INVALID, "%s runs a release of sdb before %s, which this replica cannot "
                    "follow: upgrade that server", r->url, oldest);
    r->has_checked_version = true;
    return SDB_OK;
}

static struct pull describe(const sdb_replica *r)
{
    const sdb_replication_info info = info_of(r);
    const struct format_limit limit = sdb__db_format_limit(r->db, READERS_REPLICAS);
    struct pull pull = {.term = info.applied.term, .sequence = info.sequence,
                        .checksum = info.checksum, .part = r->part};

    _Static_assert(FORMAT_LEVEL_END << PULL_LEVEL_SHIFT <= UINT8_MAX, "the flags are a byte");
    pull.flags = limit.level << PULL_LEVEL_SHIFT;
    if (*limit.reader) pull.flags |= PULL_FEEDS_OLDER;
    if (strcmp(sdb_path(r->db), ":memory:") == 0) pull.flags |= PULL_TRANSIENT;
    memcpy(pull.database_id, info.label, DATABASE_ID_BYTES);
    memcpy(pull.name, r->status.name, sizeof pull.name);
    return pull;
}

/* ---- snapshots ---------------------------------------------------------------------------- */

static void note_copied(sdb_replica *r, uint64_t bytes, uint64_t total)
{
    (void)pthread_mutex_lock(&r->lock);
    r->status.copied_bytes = bytes;
    r->status.copy_total_bytes = total;
    r->contact_ns = sdb__clock_now_ns();
    (void)pthread_mutex_unlock(&r->lock);
}

static sdb_status download(sdb_replica *r, const struct batch_head *head, uint64_t offset,
                           sdb_transfer *transfer)
{
    while (offset < head->snapshot_bytes) {
        char target[sizeof SNAPSHOT_PATH + 64];
        sdb_slice chunk = {NULL, 0};

        note_copied(r, offset, head->snapshot_bytes);
        (void)snprintf(target, sizeof target, SNAPSHOT_PATH "/%016" PRIx64 "?offset=%" PRIu64,
                       head->snapshot_id, offset);
        TRY(call(r, target, NULL, REQUEST_TIMEOUT_MS, &chunk));
        if (!chunk.size) return FAIL(SDB_PEER, "the primary has sent an empty part of a snapshot");
        TRY(sdb_transfer_write(transfer, offset, chunk));
        offset += chunk.size;
    }
    note_copied(r, offset, head->snapshot_bytes);
    return SDB_OK;
}

/* Keeps the commits that the primary lacks, in a backup beside the file. */
static sdb_status save_diverged(sdb_replica *r)
{
    struct text_writer path = {.allocator = &sdb__mem_default};
    const char *name;
    sdb_status status;

    if (r->has_saved_copy) return SDB_OK;
    sdb__write_format(&path, "%s-diverged-%" PRIu64, sdb_path(r->db), sdb__clock_unix_ms());
    sdb__write_bytes(&path, "", 1);
    name = (const char *)path.buffer.data;
    if (path.failed)
        status = SDB_NOMEM;
    else if (describe(r).flags & PULL_TRANSIENT)
        status = SDB_OK;
    else if ((status = sdb_backup(r->db, name, NULL, NULL)) == SDB_OK)
        report(r, true, "diverged: this file has commits that the primary lacks; they are kept in "
               "%s, and the primary's data replaces them here", name);
    writer_done(&path);
    TRY(status);
    r->has_saved_copy = true;
    (void)pthread_mutex_lock(&r->lock);
    r->status.divergences++;
    (void)pthread_mutex_unlock(&r->lock);
    return SDB_OK;
}

static sdb_status copy_snapshot(sdb_replica *r, const struct batch_head *head)
{
    sdb_transfer *transfer;
    uint64_t offset;
    sdb_status status;

    set_state(r, SDB_REPLICA_COPYING, SDB_OK);
    if (head->kind == BATCH_DIVERGED) TRY(save_diverged(r));
    if (!head->snapshot_id) return SDB_END;
    TRY(sdb_transfer_receive(r->replication, head->snapshot_id, head->snapshot_bytes, &offset,
                             &transfer));
    status = download(r, head, offset, transfer);
    if (status == SDB_OK) status = sdb_transfer_install(transfer);
    sdb_transfer_close(transfer);
    TRY(status);
    r->part = 0;
    r->has_saved_copy = false;
    (void)pthread_mutex_lock(&r->lock);
    r->status.snapshots++;
    (void)pthread_mutex_unlock(&r->lock);
    return SDB_OK;
}

/* ---- following ---------------------------------------------------------------------------- */

static sdb_status apply_frames(sdb_replica *r, sdb_slice frames)
{
    struct entry_frame frame;
    sdb_status status;

    while ((status = sdb__entry_frame_read(&frames, &frame)) == SDB_OK) {
        r->is_synced = false;
        status = sdb_replication_apply(r->replication, frame.position, frame.entry);
        if (status == SDB_CONFLICT || status == SDB_CORRUPT) r->part = 0;
        TRY(status);
        r->part = info_of(r).checksum == frame.checksum ? 0 : frame.checksum;
    }
    return status == SDB_END ? SDB_OK : status;
}

/* The primary had commit `sequence` at some time after `asked_ns`. */
static void note_progress(sdb_replica *r, uint64_t sequence, uint64_t asked_ns)
{
    const uint64_t applied = info_of(r).sequence;

    (void)pthread_mutex_lock(&r->lock);
    if (r->goal_ns && applied >= r->goal_sequence) {
        r->fresh_ns = r->goal_ns;
        r->goal_ns = 0;
    }
    if (applied >= sequence) {
        r->fresh_ns = asked_ns;
    } else if (!r->goal_ns) {
        r->goal_sequence = sequence;
        r->goal_ns = asked_ns;
    }
    (void)pthread_mutex_unlock(&r->lock);
}

static sdb_status ask(sdb_replica *r, bool may_wait, struct batch_head *out_head,
                      sdb_slice *out_frames)
{
    struct pull pull = describe(r);
    const unsigned timeout_ms = r->status.state == SDB_REPLICA_STREAMING &&
                                        pull.sequence < r->primary_sequence
                                    ? REQUEST_TIMEOUT_MS : IDLE_TIMEOUT_MS;

    if (!r->is_synced) TRY(sdb_replication_sync(r->replication, NULL));
    r->is_synced = true;
    TRY(check_primary_version(r));
    pull.wait_ms = may_wait ? PULL_WAIT_MS : 0;
    TRY(call(r, PULL_PATH, &pull, timeout_ms, out_frames));
    TRY(sdb__batch_head_read(out_frames, out_head));
    if (out_head->kind != BATCH_OTHER_DATABASE) return SDB_OK;
    if (!r->may_replace)
        return FAIL(SDB_INVALID, "%s serves another database than the one that %s is a copy of; "
                    "use --force to replace this copy", r->url, sdb_path(r->db));
    TRY(sdb_replication_set_label(r->replication, (const uint8_t[DATABASE_ID_BYTES]){0}));
    return SDB_END;
}

/* One request. SDB_END: the replica is still behind. */
static sdb_status follow_once(sdb_replica *r, bool may_wait)
{
    const uint64_t asked_ns = sdb__clock_now_ns();
    struct batch_head head;
    sdb_slice frames;

    TRY(ask(r, may_wait, &head, &frames));
    r->may_replace = false;
    if (head.term > r->primary_term) r->primary_term = head.term;
    (void)pthread_mutex_lock(&r->lock);
    r->primary_sequence = head.sequence;
    r->contact_ns = sdb__clock_now_ns();
    (void)pthread_mutex_unlock(&r->lock);
    TRY(head.kind == BATCH_ENTRIES ? apply_frames(r, frames) : copy_snapshot(r, &head));
    if (!sdb__database_id_is_set(info_of(r).label))
        TRY(sdb_replication_set_label(r->replication, head.database_id));
    if (head.kind != BATCH_ENTRIES) { /* it streams once the primary has registered it */
        r->is_wanted = true;
        return SDB_END;
    }
    if (!(head.flags & BATCH_FENCED)) note_progress(r, head.sequence, asked_ns);
    set_state(r, SDB_REPLICA_STREAMING,
              head.flags & BATCH_FENCED
                  ? FAIL(SDB_READONLY, "%s is no longer the primary; follow the new one", r->url)
                  : SDB_OK);
    return info_of(r).sequence < head.sequence ? SDB_END : SDB_OK;
}

/* ---- promotion ---------------------------------------------------------------------------- */

/* After SDB_OK, the primary refuses writes. Only a stored fence outlasts its restart. */
static sdb_status send_fence(sdb_replica *r)
{
    struct pull fence = describe(r);
    sdb_slice reply = {NULL, 0};

    fence.term = r->promotion.term;
    TRY(call(r, FENCE_PATH, &fence, FENCE_TIMEOUT_MS, &reply));
    r->promotion.is_fenced = reply.size == 0;
    return SDB_OK;
}

static bool is_refusal(sdb_status status)
{
    return status == SDB_CONFLICT || status == SDB_DENIED;
}

/* A primary that has been fenced stays so even if this fails, and the call can be repeated. */
static sdb_status promote(sdb_replica *r, unsigned flags)
{
    const sdb_replication_info info = info_of(r);
    sdb_status status;

    if (info.role == SDB_ROLE_PRIMARY && r->status.state >= SDB_REPLICA_FENCING) return SDB_OK;
    if (r->status.state >= SDB_REPLICA_FENCING || !sdb__database_id_is_set(info.label))
        return FAIL(SDB_INVALID, "%s cannot be promoted: it %s", sdb_path(r->db),
                    r->status.state >= SDB_REPLICA_FENCING ? "has been fenced since its promotion"
                                                           : "has no copy of the primary yet");
    /* Once fenced, such a primary could not hand over its last commits. */
    if (r->is_primary_too_old && !(flags & SDB_REPLICA_FORCE) &&
        check_primary_version(r) == SDB_INVALID)
        return sdb__status_add(SDB_INVALID, "not promoted");
    r->promotion = (struct promotion){
        .term = 1 + (info.applied.term > r->primary_term ? info.applied.term : r->primary_term)};
    status = send_fence(r);
    if (is_refusal(status) && !(flags & SDB_REPLICA_FORCE))
        return sdb__status_add(status, "not promoted, because the primary cannot be fenced");
    if (status == SDB_OK) {
        do {
            r->is_wanted = false;
            status = follow_once(r, status == SDB_END);
        } while (status == SDB_END || (status == SDB_CANCELLED && !r->is_closing));
        if (status == SDB_OK) ASIDE(follow_once(r, false)); /* confirms the last commits */
        if (status != SDB_OK && !(flags & SDB_REPLICA_FORCE))
            return sdb__status_add(status, "the primary is fenced, but its last commits have not "
                                           "arrived; promote again");
    }
    r->promotion.sequence = info_of(r).sequence;
    (void)snprintf(r->promotion.url, sizeof r->promotion.url, "%s", r->url);
    TRY(sdb_replication_lead(r->replication, SDB_ROLE_PRIMARY, r->promotion.term));
    set_state(r, r->promotion.is_fenced ? SDB_REPLICA_PROMOTED : SDB_REPLICA_FENCING, SDB_OK);
    return sdb__promotion_store(r->db, &r->promotion, true);
}

/* Gives up when this database has been fenced itself. */
static sdb_status fence_once(sdb_replica *r)
{
    if (info_of(r).role == SDB_ROLE_PRIMARY) {
        TRY(send_fence(r));
        if (!r->promotion.is_fenced)
            return FAIL(SDB_IO, "%s could not write the fence to its disk", r->url);
        TRY(sdb__promotion_store(r->db, &r->promotion, false));
    }
    set_state(r, SDB_REPLICA_PROMOTED, SDB_OK);
    return SDB_OK;
}

/* ---- the thread --------------------------------------------------------------------------- */

static void serve_promotion(sdb_replica *r)
{
    struct promote_request *request;

    (void)pthread_mutex_lock(&r->lock);
    request = r->promote;
    (void)pthread_mutex_unlock(&r->lock);
    if (!request) return;
    request->status = promote(r, request->flags);
    (void)snprintf(request->error, sizeof request->error, "%s", sdb_errmsg());
    (void)pthread_mutex_lock(&r->lock);
    request->is_done = true;
    r->promote = NULL;
    (void)pthread_cond_broadcast(&r->changed);
    (void)pthread_mutex_unlock(&r->lock);
}

static void pause_for(sdb_replica *r, uint64_t ms)
{
    const uint64_t deadline_ns = sdb__clock_now_ns() + ms * SDB_MS_NS;

    (void)pthread_mutex_lock(&r->lock);
    while (!r->is_closing && !r->promote &&
           sdb__cond_wait_until(&r->changed, &r->lock, deadline_ns))
        continue;
    (void)pthread_mutex_unlock(&r->lock);
}

void *sdb__replica_run(void *replica)
{
    sdb_replica *r = replica;

    sdb__thread_introduce("sdb-replica", false);
    while (!r->is_closing) {
        const bool is_wanted = atomic_exchange(&r->is_wanted, false);
        sdb_replica_state state;
        sdb_status status = SDB_OK;

        serve_promotion(r);
        state = r->status.state;
        if (state == SDB_REPLICA_PROMOTED)
            pause_for(r, REQUEST_TIMEOUT_MS);
        else if (state == SDB_REPLICA_FENCING)
            status = fence_once(r);
        else
            status = follow_once(r, !is_wanted && state != SDB_REPLICA_CONNECTING);
        if (status == SDB_OK || status == SDB_END || status == SDB_CANCELLED) continue;
        set_state(r, state == SDB_REPLICA_FENCING ? state : SDB_REPLICA_CONNECTING, status);
        pause_for(r, status == SDB_WRONG_KEY ? WRONG_KEY_RETRY_MS : RETRY_MS);
    }
    return NULL;
}
