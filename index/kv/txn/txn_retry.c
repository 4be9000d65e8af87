/* SPDX-License-Identifier: Apache-2.0 */
/* txn_retry.c: runs a transaction again after a conflict, with pauses and then with priority. */
#include "index/kv/core/retry_policy.h"

#include <assert.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/guard/backoff.h"
#include "index/kv/core/above.h"
#include "index/kv/txn/priority_wait.h"
#include "index/kv/txn/txn.h"

/* A caller that will take a lock has few attempts to avoid that, so its pauses start longer. */
enum { PAUSE_FIRST_NS = 20000, PAUSE_FIRST_WITH_LOCK_NS = 500000, PAUSE_MAX_NS = 20000000 };
/*
 * A transaction gets priority after so many conflicts, or when their number times its longest
 * attempt reaches that time. Short ones that contend for a hot key do better with pauses alone.
 */
enum { PRIORITY_AFTER_CONFLICTS = 16, PRIORITY_AFTER_MS = 100 };
enum { LEASE_FACTOR = 3, LEASE_MIN_MS = 250 };
enum { PRIORITY_ATTEMPTS_MIN = 3 }; /* before the default timeout applies */

/* 0 if the next attempt needs no priority. */
static uint64_t lease_ns(const struct contention *contention)
{
    if (contention->conflicts < PRIORITY_AFTER_CONFLICTS &&
        contention->conflicts * contention->longest_ns < PRIORITY_AFTER_MS * SDB_MS_NS)
        return 0;
    return LEASE_FACTOR * contention->longest_ns + LEASE_MIN_MS * SDB_MS_NS;
}

struct retry_decision sdb__retry_decide(const struct retry_limits *limits,
                                        const struct contention *contention, uint64_t elapsed_ns)
{
    const unsigned conflicts = contention->conflicts, lock_after = limits->lock_after;
    const uint64_t timeout_ns =
        limits->timeout_ms < UINT64_MAX / SDB_MS_NS ? limits->timeout_ms * SDB_MS_NS : UINT64_MAX;
    const uint64_t left_ns = elapsed_ns < timeout_ns ? timeout_ns - elapsed_ns : 0;
    uint64_t seed = sdb__clock_now_ns() ^ (uintptr_t)contention; /* unlike another thread's */

    assert(conflicts > 0);
    if (!left_ns && conflicts >= limits->attempts &&
        contention->priority_conflicts >= limits->priority_attempts)
        return (struct retry_decision){RETRY_GIVE_UP, 0};
    /* One conflict is no sign of a crowd, and the lock has its own queue. */
    if (conflicts == 1 && lock_after == 1) return (struct retry_decision){RETRY_LOCK, 0};
    const uint64_t first_ns = lock_after ? PAUSE_FIRST_WITH_LOCK_NS : PAUSE_FIRST_NS;
    const uint64_t pause_ns =
        random_below(&seed, sdb__retry_backoff(first_ns, PAUSE_MAX_NS, conflicts));
    const bool locks = lock_after && conflicts >= lock_after;

    return (struct retry_decision){locks ? RETRY_LOCK : RETRY_PAUSE,
                                   pause_ns < left_ns ? pause_ns : left_ns};
}

void sdb__contention_request(const struct contention *contention)
{
    (void)sdb__priority_request((struct priority_request){.lease_ns = lease_ns(contention)});
}

void sdb__attempt_begin(struct contention *contention, uint64_t now_ns)
{
    contention->begun_ns = now_ns;
    if (contention->conflicts) sdb__contention_request(contention);
}

/* Returns true if the attempt has given way to another transaction's priority, and so lost. */
static bool end_attempt(struct contention *contention, sdb_status status)
{
    if (contention->conflicts) (void)sdb__priority_request((struct priority_request){0});
    if (status != SDB_CONFLICT) return false;
    const bool had_priority = lease_ns(contention) != 0;
    const uint64_t elapsed_ns = sdb__clock_now_ns() - contention->begun_ns;
    const uint64_t waited_ns = sdb__priority_take_wait_ns(contention->begun_ns);

    contention->priority_conflicts += had_priority;
    contention->conflicts++;
    if (elapsed_ns > waited_ns + contention->longest_ns)
        contention->longest_ns = elapsed_ns - waited_ns;
    return waited_ns && !had_priority;
}

void sdb__attempt_end(struct contention *contention, sdb_status status)
{
    (void)end_attempt(contention, status);
}

sdb_status sdb__txn_try(sdb_status (*fn)(void *context, bool *out_again), void *context,
                        unsigned timeout_ms)
{
    struct retry_limits limits = {.timeout_ms = timeout_ms ? timeout_ms : RETRY_DEFAULT_TIMEOUT_MS,
                                  .priority_attempts = timeout_ms ? 0 : PRIORITY_ATTEMPTS_MIN};
    struct contention contention = {0};
    const uint64_t begun = sdb__clock_now_ns();

    for (uint64_t now_ns = begun;; now_ns = sdb__clock_now_ns()) {
        const uint64_t losses = sdb__guest_losses();
        bool again = false;
        sdb_status status;

        sdb__attempt_begin(&contention, now_ns);
        status = fn(context, &again);
        if (end_attempt(&contention, status)) limits.attempts = contention.conflicts + 1;
        if (status != SDB_CONFLICT || (!again && losses == sdb__guest_losses())) return status;
        const struct retry_decision next =
            sdb__retry_decide(&limits, &contention, sdb__clock_now_ns() - begun);

        if (next.action == RETRY_GIVE_UP) return status;
        if (next.pause_ns) sdb__clock_sleep_ns(next.pause_ns);
    }
}

/* What sdb_txn_run was asked for. */
struct attempt {
    sdb_db *db;
    unsigned flags;
    sdb_txn_fn fn;
    void *context;
};

static sdb_status run_once(void *context, bool *out_again)
{
    const struct attempt *a = context;
    sdb_txn *txn;
    sdb_status status;

    TRY(sdb_txn_begin(a->db, a->flags, &txn));
    status = a->fn(txn, a->context);
    if (status != SDB_OK) {
        sdb_txn_abort(txn);
        return status;
    }
    *out_again = true;
    return sdb_txn_commit(txn);
}

sdb_status sdb_txn_run(sdb_db *db, unsigned flags, sdb_txn_fn fn, void *context,
                       unsigned timeout_ms)
{
    struct attempt attempt = {db, flags, fn, context};

    if (!db || !fn) return FAIL(SDB_INVALID, "sdb_txn_run: an argument is NULL");
    return sdb__txn_try(run_once, &attempt, timeout_ms);
}
