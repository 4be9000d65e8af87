/* SPDX-License-Identifier: Apache-2.0 */
/*
 * loop_reads.c: reads that give up instead of waiting, and their retries.
 *
 * A wait for a commit, or for the process that owns the file, uses a timer and not a worker, so
 * that many of them cannot fill the pool.
 */
#include "services/core/loop_reads.h"

#include <assert.h>
#include <limits.h>

#include "engine/base/status.h"
#include "index/kv/share/guest_loop.h"
#include "services/core/jobs.h"
#include "services/core/server_parts.h"

#define COMMIT_POLL_NS (READS_RETRY_MS * NET_MS)
#define ABANDONED_NS (5 * NET_SECOND)

enum { LATE_CALLS_ON_LOOP = 3 };

/* Work for which something was fetched. It may end without a further attempt. */
struct read_owner {
    struct held_reads held;
    const void *address;
    unsigned running_fetches;
    bool is_recent; /* it was active since the last sweep */
};

struct read_retry {
    sdb_server *server;
    void (*run)(void *context); /* NULL for a timer */
    void *context;
    struct net_timer timer;
    struct read_owner *owner; /* NULL unless something is fetched */
    struct held_read *missing;
    struct guest_attempt guest;
};

/* ---- owners ------------------------------------------------------------------------------- */

static struct read_owner *find_owner(const struct loop_reads *reads, const void *address)
{
    return reads->owners ? sdb_table_get(reads->owners, (sdb_slice){&address, sizeof address})
                         : NULL;
}

static void free_owners(sdb_server *server, bool keeps_active)
{
    struct loop_reads *reads = &server->parts->reads;
    sdb_table_walk walk = {0};
    void *value;

    while (sdb_table_next(reads->owners, &walk, NULL, &value)) {
        struct read_owner *owner = value;

        if (keeps_active && (owner->is_recent || owner->running_fetches)) {
            owner->is_recent = false;
            continue;
        }
        (void)sdb_table_del(reads->owners, (sdb_slice){&owner->address, sizeof owner->address});
        sdb__held_done(&owner->held);
        sdb__mem_free(server->allocator, owner);
    }
    if (sdb_table_count(reads->owners)) return;
    sdb_table_free(reads->owners);
    reads->owners = NULL;
}

static void sweep_owners(void *context)
{
    sdb_server *server = context;
    struct loop_reads *reads = &server->parts->reads;

    free_owners(server, true);
    if (reads->owners) sdb__timer_start(server->loop, &reads->sweep_timer, ABANDONED_NS);
}

void sdb__read_owners_done(sdb_server *server)
{
    if (server->parts->reads.owners) free_owners(server, false);
}

/* Returns NULL without memory. */
static struct read_owner *find_or_add_owner(sdb_server *server, const void *address)
{
    struct loop_reads *reads = &server->parts->reads;
    struct read_owner *owner = find_owner(reads, address);

    if (owner) return owner;
    if (!reads->owners) {
        if (sdb_table_new(server->allocator, &reads->owners) != SDB_OK) return NULL;
        reads->sweep_timer = (struct net_timer){.run = sweep_owners, .context = server};
        sdb__timer_start(server->loop, &reads->sweep_timer, ABANDONED_NS);
    }
    owner = sdb__mem_alloc(server->allocator, sizeof *owner);
    if (!owner) return NULL;
    *owner = (struct read_owner){.held.allocator = server->allocator, .address = address};
    if (sdb_table_put(reads->owners, (sdb_slice){&address, sizeof address}, owner, NULL) == SDB_OK)
        return owner;
    sdb__mem_free(server->allocator, owner);
    return NULL;
}

static struct held_reads *held_for(const struct loop_reads *reads, const void *address)
{
    struct read_owner *owner = find_owner(reads, address);

    if (owner && owner->held.copies) owner->is_recent = true;
    return owner ? &owner->held : NULL;
}

static void trim_held(const sdb_server *server, const struct no_wait *ended)
{
    if (ended->held)
        sdb__held_trim(ended->held, !ended->has_refused, sdb__loop_now_ns(server->loop));
}

/* ---- reads and retries -------------------------------------------------------------------- */

void sdb__reads_begin(sdb_server *server, unsigned max_leaves)
{
    server->parts->reads.around = sdb__no_wait_set(NULL);
    assert(server->parts->reads.around != &server->parts->reads.no_wait);
    sdb__loop_read_begin(server->db, &server->parts->reads.no_wait,
                         max_leaves ? max_leaves : UINT_MAX);
}

void sdb__reads_resume(sdb_server *server, const void *context)
{
    server->parts->reads.no_wait.held = held_for(&server->parts->reads, context);
}

void sdb__reads_allow(sdb_server *server, unsigned more_leaves)
{
    struct no_wait *no_wait = &server->parts->reads.no_wait;

    if (no_wait->leaves_left) no_wait->leaves_left += more_leaves;
}

enum reads_outcome sdb__reads_end(sdb_server *server)
{
    struct loop_reads *reads = &server->parts->reads;
    const bool has_refused = sdb__loop_read_end();

    if (reads->around) (void)sdb__no_wait_set(reads->around);
    trim_held(server, &reads->no_wait);
    if (!has_refused) return READS_DONE;
    metric_add(&reads->postponed, 1);
    if (reads->no_wait.miss_count) return READS_NEED_DISK;
    return reads->no_wait.leaves_left ? READS_NEED_COMMIT : READS_TOO_LONG;
}

bool sdb__reads_await_process(const sdb_server *server)
{
    const struct no_wait *ended = &server->parts->reads.no_wait;

    return ended->guest.awaited &&
           (!ended->guest.was_late || !ended->held || ended->held->fetches < LATE_CALLS_ON_LOOP);
}

void sdb__reads_count_postponed(sdb_server *server)
{
    metric_add(&server->parts->reads.postponed, 1);
}

static void fetch_missing(void *context)
{
    const struct read_retry *retry = context;
    struct no_wait *around = sdb__no_wait_set(NULL); /* at shutdown, a job runs on the loop */

    if (retry->guest.missed_in_engine)
        sdb__guest_loop_fetch(retry->server->db, retry->server->allocator, retry->missing);
    else
        sdb__loop_read_fetch(retry->server->db, retry->server->allocator, retry->missing);
    (void)sdb__no_wait_set(around);
}

static void run_retry(void *context)
{
    struct read_retry *retry = context;
    sdb_server *server = retry->server;

    server->parts->reads.waiting--;
    if (retry->owner) {
        /* A wait for a channel, or for another's call, does not count towards a dry run. */
        if (retry->missing || retry->guest.was_late)
            sdb__held_add(&retry->owner->held, retry->missing, sdb__loop_now_ns(server->loop));
        retry->owner->running_fetches--;
        retry->owner->is_recent = true;
    }
    if (retry->run) retry->run(retry->context);
    sdb__mem_free(server->allocator, retry);
}

static void poll_late_call(void *context)
{
    struct read_retry *retry = context;
    sdb_server *server = retry->server;

    if (sdb__guest_loop_is_pending(server->db, retry->guest.awaited))
        sdb__timer_start(server->loop, &retry->timer, COMMIT_POLL_NS);
    else if (!retry->missing || sdb__job_spawn(server, fetch_missing, run_retry, retry) != SDB_OK)
        run_retry(retry);
}

/* A worker is needed only for a dry run, which a lack of memory may leave out. */
static void await_late_call(struct read_retry *retry, const struct no_wait *ended)
{
    if (!ended->held) retry->owner->held.guest = (struct guest_waits){0}; /* a reused address */
    sdb__guest_loop_note_wait(&retry->owner->held.guest, &ended->guest);
    if (ended->guest.was_late && ended->held && ended->held->offer.run)
        retry->missing = sdb__held_plan(retry->server->allocator, ended);
    retry->timer.run = poll_late_call;
    sdb__timer_start(retry->server->loop, &retry->timer, NET_MS);
}

static sdb_status start_fetch(struct read_retry *retry, const struct no_wait *ended,
                              const void *owner)
{
    sdb_server *server = retry->server;

    retry->owner = find_or_add_owner(server, owner);
    if (!retry->owner) return SDB_NOMEM;
    if (ended->guest.awaited) {
        await_late_call(retry, ended);
    } else {
        retry->missing = sdb__held_plan(server->allocator, ended);
        if (!retry->missing) return SDB_NOMEM;
        TRY(sdb__job_spawn(server, fetch_missing, run_retry, retry));
    }
    retry->owner->running_fetches++;
    return SDB_OK;
}

static sdb_status retry_after(sdb_server *server, const struct no_wait *ended, const void *owner,
                              void (*retry)(void *context), void *context)
{
    struct loop_reads *reads = &server->parts->reads;
    struct read_retry *pending = sdb__mem_alloc(server->allocator, sizeof *pending);

    if (!pending) return SDB_NOMEM;
    *pending = (struct read_retry){server, retry, context, {.run = run_retry, .context = pending},
                                   NULL, NULL, ended->guest};
    if (!ended->miss_count) {
        sdb__timer_start(server->loop, &pending->timer, COMMIT_POLL_NS);
    } else if (start_fetch(pending, ended, owner) != SDB_OK) {
        sdb__held_free_list(server->allocator, pending->missing);
        sdb__mem_free(server->allocator, pending);
        return SDB_NOMEM;
    }
    reads->waiting++;
    return SDB_OK;
}

sdb_status sdb__reads_retry(sdb_server *server, void (*retry)(void *context), void *context)
{
    return retry_after(server, &server->parts->reads.no_wait, context, retry, context);
}

/* ---- attempts ----------------------------------------------------------------------------- */

void sdb__reads_try(sdb_server *server, const void *owner)
{
    struct loop_reads *reads = &server->parts->reads;
    struct read_attempt *attempt = &reads->attempts[reads->depth];

    assert(reads->depth < READ_ATTEMPT_DEPTH);
    reads->depth++;
    attempt->owner = owner;
    attempt->outer = sdb__no_wait_set(NULL);
    sdb__loop_read_begin(server->db, &attempt->no_wait, UINT_MAX);
    attempt->no_wait.held = held_for(reads, owner);
}

bool sdb__reads_are_void(void)
{
    const struct no_wait *no_wait = sdb__no_wait_current();

    return no_wait && no_wait->has_refused;
}

/* Returns the attempt if it was void and `may_repeat` is set, or else NULL. */
static const struct read_attempt *end_attempt(sdb_server *server, bool may_repeat)
{
    struct loop_reads *reads = &server->parts->reads;
    const struct read_attempt *ended;

    assert(reads->depth);
    ended = &reads->attempts[--reads->depth];
    (void)sdb__no_wait_set(ended->outer);
    trim_held(server, &ended->no_wait);
    if (!may_repeat || !ended->no_wait.has_refused) return NULL;
    metric_add(&reads->postponed, 1);
    return ended;
}

void sdb__reads_finish(sdb_server *server)
{
    (void)end_attempt(server, false);
}

bool sdb__reads_postpone(sdb_server *server, void (*retry)(void *context), void *context)
{
    const struct read_attempt *ended = end_attempt(server, true);

    return ended && retry_after(server, &ended->no_wait, ended->owner, retry, context) == SDB_OK;
}

/* The timer does not wait for the fetch, so its owner may stop it as usual. */
bool sdb__reads_postpone_timer(sdb_server *server, struct net_timer *timer)
{
    const struct read_attempt *ended = end_attempt(server, true);
    const struct read_owner *owner;

    if (!ended) return false;
    owner = find_owner(&server->parts->reads, ended->owner);
    if (ended->no_wait.miss_count && !(owner && owner->running_fetches))
        ASIDE(retry_after(server, &ended->no_wait, ended->owner, NULL, NULL)); /* or next time */
    sdb__timer_start(server->loop, timer, COMMIT_POLL_NS);
    return true;
}

sdb_status sdb__database_check(sdb_server *server)
{
    sdb_txn *txn = NULL;
    sdb_status status;

    sdb__reads_begin(server, 0);
    status = sdb_txn_begin(server->db, SDB_TXN_READ, &txn);
    if (sdb__reads_end(server) != READS_DONE) status = sdb__guest_loop_status(server->db);
    sdb_txn_abort(txn);
    return status;
}
