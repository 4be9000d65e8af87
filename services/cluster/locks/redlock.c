/* SPDX-License-Identifier: Apache-2.0 */
/*
 * redlock.c: a lock that is held on a majority of independent servers, with a fencing token.
 *
 * Round 1 tries the lock on every server. The token is the highest that any of them granted. Round
 * 2 renews it, and raises each server's counter to the token. Any later majority includes a server
 * of round 2, so its token is higher, as long as no server loses its data. Round 2 is the addition
 * to the algorithm as Redis describes it, which has no token.
 *
 * Servers are asked one after the other, each with a time limit that is short beside the TTL.
 */
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/cluster/locks/lock_handle.h"

enum { MIN_TIMEOUT_MS = 200, MAX_TIMEOUT_MS = 1000, MIN_PAUSE_MS = 10, MAX_PAUSE_MS = 200 };

/* The answers of one round. */
struct votes {
    size_t granted, refused;
    sdb_status error; /* one that will not pass, such as SDB_DENIED, or SDB_OK */
    char message[256]; /* of that error, or else of the last transient one */
};

static size_t majority(const sdb_lock *lock)
{
    return lock->servers.count / 2 + 1;
}

static sdb_status ask(sdb_lock *lock, size_t server, struct failover_call *call,
                      struct votes *votes)
{
    const uint64_t share_ms = lock->ttl_ms / (4 * lock->servers.count);
    sdb_status status;

    call->timeout_ms = share_ms < MIN_TIMEOUT_MS   ? MIN_TIMEOUT_MS
                       : share_ms > MAX_TIMEOUT_MS ? MAX_TIMEOUT_MS
                                                   : share_ms;
    status = sdb__failover_ask(&lock->servers, server, call);
    votes->granted += status == SDB_OK;
    votes->refused += status == SDB_CONFLICT;
    if (status == SDB_OK || status == SDB_CONFLICT || votes->error != SDB_OK) return status;
    if (!sdb__failover_is_transient(status)) votes->error = status;
    (void)snprintf(votes->message, sizeof votes->message, "%s", sdb_errmsg());
    return status;
}

/* SDB_CONFLICT: so many have refused that the rest are not a majority. */
static sdb_status decide(const sdb_lock *lock, const struct votes *votes)
{
    const size_t count = lock->servers.count, answers = votes->granted + votes->refused;

    if (votes->granted >= majority(lock)) return SDB_OK;
    if (votes->refused > count - majority(lock))
        return FAIL(SDB_CONFLICT, "%zu of %zu servers have refused the lock or its renewal",
                    votes->refused, count);
    return FAIL(votes->error != SDB_OK ? votes->error : SDB_TIMEOUT, "%zu of %zu servers have "
                "answered, and %zu agreed: %s", answers, count, votes->granted, votes->message);
}

static sdb_status renew_once(sdb_lock *lock, uint64_t deadline_ms)
{
    const uint64_t start_ms = sdb__failover_now_ms();
    const uint64_t min_token = MUTANT(redlock_token_not_written_back) ? 0 : lock->token;
    struct votes votes = {0};

    for (size_t i = 0; i < lock->servers.count && sdb__failover_now_ms() < deadline_ms; i++) {
        struct failover_call call;

        if (!lock->server_tokens[i]) {
            votes.refused++;
            continue;
        }
        TRY(sdb__lock_prepare_renew(lock, lock->server_tokens[i], min_token, &call));
        if (ask(lock, i, &call, &votes) == SDB_CONFLICT) lock->server_tokens[i] = 0;
    }
    TRY(decide(lock, &votes));
    lock->renewed_ms = start_ms;
    return SDB_OK;
}

static sdb_status renew_majority(sdb_lock *lock, uint64_t deadline_ms)
{
    for (;;) {
        const sdb_status status = renew_once(lock, deadline_ms);

        if (status != SDB_TIMEOUT || sdb__failover_now_ms() + MIN_PAUSE_MS >= deadline_ms)
            return status;
        TRY(sdb__failover_sleep(&lock->servers, MIN_PAUSE_MS));
    }
}

/* It also asks the servers that did not answer, since they may have granted the lock. */
static sdb_status release_all(sdb_lock *lock, uint64_t deadline_ms)
{
    struct votes votes = {0};

    (void)deadline_ms;
    for (size_t i = 0; i < lock->servers.count; i++) {
        struct failover_call call;

        lock->server_tokens[i] = 0;
        TRY(sdb__lock_prepare_release(lock, &call));
        if (ask(lock, i, &call, &votes) != SDB_OK || sdb__lock_was_released(&call)) continue;
        votes.granted--;
        votes.refused++;
    }
    return decide(lock, &votes);
}

static sdb_status try_majority(sdb_lock *lock)
{
    struct votes votes = {0};
    sdb_status status;

    for (size_t i = 0; i < lock->servers.count; i++) {
        struct failover_call call;

        lock->server_tokens[i] = 0;
        if (votes.refused > lock->servers.count - majority(lock)) continue;
        TRY(sdb__lock_prepare_acquire(lock, 0, 0, &call));
        if (ask(lock, i, &call, &votes) != SDB_OK) continue;
        TRY(sdb__reply_number(call.reply, "token", &lock->server_tokens[i]));
        if (lock->server_tokens[i] > lock->token) lock->token = lock->server_tokens[i];
    }
    status = decide(lock, &votes);
    if (status == SDB_TIMEOUT && votes.granted + votes.refused >= majority(lock))
        status = SDB_CONFLICT;
    TRY(status);
    TRY(renew_once(lock, UINT64_MAX));
    if (sdb_lock_remaining_ms(lock)) return SDB_OK;
    return FAIL(SDB_TIMEOUT, "asking the servers took longer than the TTL");
}

static sdb_status acquire_majority(sdb_lock *lock, uint64_t deadline_ms)
{
    uint64_t random = sdb__random_seed();
    /* An endless wait needs an answer first, so that a wrong URL is reported. */
    uint64_t end_ms = deadline_ms == UINT64_MAX ? sdb__failover_now_ms() + LOCK_PATIENCE_MS
                                                : deadline_ms;

    for (;;) {
        const sdb_status status = try_majority(lock);

        if (status != SDB_CONFLICT && status != SDB_TIMEOUT) return status;
        ASIDE(release_all(lock, 0));
        lock->token = 0;
        if (status == SDB_CONFLICT) end_ms = deadline_ms;
        if (sdb__failover_now_ms() >= end_ms) return status == SDB_CONFLICT ? SDB_BUSY : status;
        /* A release that arrives late must not end the next attempt's lease. */
        sdb__lock_new_request_id(lock);
        TRY(sdb__failover_sleep(&lock->servers,
                                MIN_PAUSE_MS + random_below(&random, MAX_PAUSE_MS)));
    }
}

sdb_status sdb_redlock_open(const char *urls, const char *name, const sdb_lock_options *options,
                            sdb_lock **out_lock)
{
    static const struct lock_algorithm algorithm = {acquire_majority, renew_majority, release_all};

    return sdb__lock_open(urls, name, options, &algorithm, out_lock);
}
