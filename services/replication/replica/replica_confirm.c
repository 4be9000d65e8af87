/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replica_confirm.c: holds the replies to writes until enough replicas have them on disk.
 *
 * A wait does not know its commit, so it waits for the newest one at the time that it arrives.
 */
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/database.h"
#include "services/core/log.h"
#include "services/replication/replica/replica_state.h"

/* A loop that has not turned for so long may have been stopped, and replaced meanwhile. */
#define PAUSE_NS (1500 * NET_MS)

static bool is_confirmed(const struct replica_service *s, uint64_t sequence)
{
    uint64_t count = 0;

    for (size_t i = 0; i < s->replica_count; i++) {
        const struct downstream *replica = &s->replicas[i];

        if (s->role == SERVER_FENCED && strcmp(replica->pull.name, s->successor) == 0)
            return replica->confirmed >= sequence;
        if (s->role == SERVER_FENCED || !replica->is_registered) continue;
        if (replica->confirmed >= sequence)
            count++;
        else if (s->mode != MODE_SEMI_SYNC)
            return false;
    }
    return s->role != SERVER_FENCED && (s->mode == MODE_ASYNC || count >= s->min_replicas);
}

static bool has_stopped_streaming(const struct replica_service *s)
{
    return s->server->is_draining ||
           (s->role == SERVER_PRIMARY && sdb__db_alive(s->server->db) != SDB_OK);
}

/* What becomes of a write that has not been confirmed in time. */
static sdb_status give_up(struct replica_service *s)
{
    s->timeouts += s->mode != MODE_ASYNC;
    if (s->role == SERVER_FENCED)
        return FAIL(SDB_IN_DOUBT, "the outcome is unknown: this server committed the write, but "
                                  "was fenced before its successor confirmed it");
    /* A primary that stops will never let its replicas catch up, so it must not degrade. */
    if ((s->mode == MODE_SYNC && !MUTANT(sync_replication_falls_back)) ||
        (s->mode == MODE_SEMI_SYNC && !s->is_degraded && has_stopped_streaming(s)))
        return FAIL(SDB_IN_DOUBT, "the outcome is unknown: the primary has committed the write, "
                                  "but its replicas have not confirmed it, so a failover may lose "
                                  "it");
    if (s->mode == MODE_SEMI_SYNC && !s->is_degraded) {
        s->is_degraded = true;
        SERVER_LOG(s->server, LEVEL_WARN, "replicas have not confirmed a commit in time; "
                   "replication is asynchronous until they catch up",
                   LOG_NUMBER("timeout_ms", s->timeout_ns / NET_MS));
    }
    return SDB_OK;
}

static bool must_wait(const struct replica_service *s)
{
    if (s->role != SERVER_PRIMARY) return s->role == SERVER_FENCED;
    if (s->mode == MODE_SYNC || (s->mode == MODE_SEMI_SYNC && !s->is_degraded)) return true;
    return sdb__loop_now_ns(s->server->loop) < s->suspect_until_ns;
}

void sdb__confirm_advance(struct replica_service *s)
{
    const uint64_t now_ns = sdb__loop_now_ns(s->server->loop);
    struct confirmation *c;

    while ((c = s->first_confirmation) != NULL) {
        const bool is_done = !must_wait(s) || is_confirmed(s, c->sequence);

        if (!is_done && now_ns < c->deadline_ns && !has_stopped_streaming(s)) return;
        s->first_confirmation = c->next;
        if (!c->next) s->last_confirmation = NULL;
        for (struct durable_wait *wait = c->first, *next; wait; wait = next) {
            next = wait->next;
            wait->done(wait->context, is_done ? SDB_OK : give_up(s));
        }
        sdb__mem_free(s->server->allocator, c);
    }
}

/* A replica must receive and apply a large commit before it confirms that one or any later one. */
static uint64_t large_commit_allowance_ns(const sdb_db *db)
{
    enum { SLOWER = 4 }; /* how many times as long as here that may take */
    const uint64_t until_ns = db->last_large_end_ns + SLOWER * db->last_large_duration_ns;
    const uint64_t now_ns = sdb__clock_now_ns();

    return until_ns > now_ns ? until_ns - now_ns : 0;
}

static bool enqueue(struct replica_service *s, struct durable_wait *wait, uint64_t sequence)
{
    struct confirmation *c = s->last_confirmation;

    wait->next = NULL;
    if (c && c->sequence == sequence) {
        c->last = c->last->next = wait;
        return true;
    }
    c = sdb__mem_alloc(s->server->allocator, sizeof *c);
    if (!c) return false;
    *c = (struct confirmation){NULL, wait, wait, sequence,
                               sdb__loop_now_ns(s->server->loop) + s->timeout_ns +
                                   large_commit_allowance_ns(s->server->db)};
    *(s->last_confirmation ? &s->last_confirmation->next : &s->first_confirmation) = c;
    s->last_confirmation = c;
    return true;
}

void sdb__confirm_notice_pause(struct replica_service *s)
{
    const uint64_t now_ns = sdb__loop_now_ns(s->server->loop);

    if (s->tick_ns && now_ns > s->tick_ns + PAUSE_NS)
        s->suspect_until_ns = now_ns + s->fence_wait_ns;
    s->tick_ns = now_ns;
}

void sdb__confirm_wait(void *service, struct durable_wait *wait)
{
    struct replica_service *s = service;

    sdb__confirm_notice_pause(s);
    if (wait == &s->sync_wait || (!s->first_confirmation && !must_wait(s)))
        wait->done(wait->context, SDB_OK);
    else if (enqueue(s, wait, replication_info(s).sequence))
        sdb__confirm_advance(s);
    else
        wait->done(wait->context, give_up(s));
}

void sdb__confirm_note_progress(struct replica_service *s)
{
    if (s->is_degraded && is_confirmed(s, s->shipped_sequence)) {
        s->is_degraded = false;
        SERVER_LOG(s->server, LEVEL_INFO, "replication is semi-synchronous again",
                   LOG_NUMBER("sequence", s->shipped_sequence));
    }
    sdb__confirm_advance(s);
}
