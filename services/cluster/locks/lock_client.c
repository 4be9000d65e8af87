/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lock_client.c: the handle of sdb/lock_client.h, and the client for one server or one cluster.
 *
 * A long wait is a series of short requests with one request id, so that a server that hangs is
 * noticed. The server keeps the place between two of them.
 */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/net/url.h"
#include "engine/text/json_fields.h"
#include "services/cluster/locks/lock_handle.h"

enum {
    DEFAULT_TTL_MS = 15000,
    MIN_TTL_MS = 100,
    POLL_MS = 2000,  /* the longest wait of one request */
    REPLY_MS = 2000, /* the time that a server gets to answer, beyond that */
    KEEP_MS = 8000,  /* outlasts a poll of a hung server and an election */
    WITHDRAW_MS = 500
};

static uint64_t after_ms(uint64_t from_ms, uint64_t duration_ms)
{
    return duration_ms < UINT64_MAX - from_ms ? from_ms + duration_ms : UINT64_MAX;
}

/* ---- requests ----------------------------------------------------------------------------- */

void sdb__lock_new_request_id(sdb_lock *lock)
{
    uint64_t random[2];

    sdb__random_fill(random, sizeof random);
    (void)snprintf(lock->request_id, sizeof lock->request_id, "%016" PRIx64 "%016" PRIx64,
                   random[0], random[1]);
}

static struct text_writer *begin_body(sdb_lock *lock)
{
    lock->body.buffer.size = 0;
    lock->body.failed = false;
    return &lock->body;
}

static sdb_status finish_call(sdb_lock *lock, const char *action, struct failover_call *out_call)
{
    (void)snprintf(lock->target, sizeof lock->target, "/v1/locks/%s/%s", lock->encoded_name,
                   action);
    *out_call = (struct failover_call){"POST", lock->target,
                                       {lock->body.buffer.data, lock->body.buffer.size},
                                       .timeout_ms = REPLY_MS};
    return lock->body.failed ? FAIL(SDB_NOMEM, "out of memory") : SDB_OK;
}

sdb_status sdb__lock_prepare_acquire(sdb_lock *lock, uint64_t wait_ms, uint64_t keep_ms,
                                     struct failover_call *out_call)
{
    sdb__write_format(begin_body(lock), "{\"request_id\":\"%s\",\"ttl_ms\":%" PRIu64
                      ",\"wait_ms\":%" PRIu64 ",\"keep_ms\":%" PRIu64 ",\"owner\":",
                      lock->request_id, lock->ttl_ms, wait_ms, keep_ms);
    write_cstring(&lock->body, lock->owner);
    write_text(&lock->body, "}");
    return finish_call(lock, "acquire", out_call);
}

sdb_status sdb__lock_prepare_renew(sdb_lock *lock, uint64_t token, uint64_t min_token,
                                   struct failover_call *out_call)
{
    sdb__write_format(begin_body(lock), "{\"token\":%" PRIu64 ",\"min_token\":%" PRIu64 "}", token,
                      min_token);
    return finish_call(lock, "renew", out_call);
}

sdb_status sdb__lock_prepare_release(sdb_lock *lock, struct failover_call *out_call)
{
    sdb__write_format(begin_body(lock), "{\"request_id\":\"%s\"}", lock->request_id);
    return finish_call(lock, "release", out_call);
}

bool sdb__lock_was_released(const struct failover_call *call)
{
    const struct json released = json_member(call->reply, "released");

    return released.from && *released.from == 't';
}

/* ---- one server or cluster ---------------------------------------------------------------- */

static sdb_status renew_lease(sdb_lock *lock, uint64_t deadline_ms)
{
    struct failover_call call;

    TRY(sdb__lock_prepare_renew(lock, lock->token, 0, &call));
    if (lock->ttl_ms / 6 < call.timeout_ms) call.timeout_ms = lock->ttl_ms / 6;
    TRY(sdb__failover_call(&lock->servers, &call, deadline_ms));
    lock->renewed_ms = call.sent_ms;
    return SDB_OK;
}

static sdb_status ask_for_lease(sdb_lock *lock, uint64_t wait_ms, uint64_t keep_ms)
{
    const uint64_t deadline_ms = sdb__failover_now_ms() + wait_ms + LOCK_PATIENCE_MS;
    struct failover_call call;

    TRY(sdb__lock_prepare_acquire(lock, wait_ms, keep_ms, &call));
    call.timeout_ms += wait_ms;
    TRY(sdb__failover_call(&lock->servers, &call, deadline_ms));
    lock->renewed_ms = call.sent_ms;
    TRY(sdb__reply_number(call.reply, "token", &lock->token));
    /* The lease began at an unknown time during the wait. */
    if (sdb__failover_now_ms() - call.sent_ms <= lock->ttl_ms / 10) return SDB_OK;
    return renew_lease(lock, deadline_ms);
}

static sdb_status acquire_lease(sdb_lock *lock, uint64_t deadline_ms)
{
    uint64_t now_ms = sdb__failover_now_ms();
    const uint64_t keep_ms = deadline_ms > now_ms ? KEEP_MS : 0;
    bool has_answer = false;

    for (;;) {
        const uint64_t left_ms = deadline_ms > now_ms ? deadline_ms - now_ms : 0;
        const sdb_status status =
            ask_for_lease(lock, left_ms < POLL_MS ? left_ms : POLL_MS, keep_ms);

        if (status != SDB_CONFLICT && status != SDB_TIMEOUT) return status;
        now_ms = sdb__failover_now_ms();
        has_answer |= status == SDB_CONFLICT;
        if (now_ms >= deadline_ms || (deadline_ms == UINT64_MAX && !has_answer))
            return status == SDB_CONFLICT ? SDB_BUSY : status;
    }
}

static sdb_status release_lease(sdb_lock *lock, uint64_t deadline_ms)
{
    struct failover_call call;

    TRY(sdb__lock_prepare_release(lock, &call));
    TRY(sdb__failover_call(&lock->servers, &call, deadline_ms));
    /* An earlier attempt may have released it without an answer. */
    return sdb__lock_was_released(&call) || call.attempts > 1 ? SDB_OK : SDB_CONFLICT;
}

sdb_status sdb_lock_open(const char *urls, const char *name, const sdb_lock_options *options,
                         sdb_lock **out_lock)
{
    static const struct lock_algorithm algorithm = {acquire_lease, renew_lease, release_lease};

    return sdb__lock_open(urls, name, options, &algorithm, out_lock);
}

/* ---- the handle --------------------------------------------------------------------------- */

static sdb_status set_up(sdb_lock *lock, const char *urls, const char *name,
                         const sdb_lock_options *options)
{
    const char *owner = options->owner ? options->owner : "";
    char key[SDB_LOCK_KEY_MAX];
    size_t size;

    TRY(sdb_lock_holder_key(name, key, &size));
    (void)sdb__url_encode(name, strlen(name), lock->encoded_name);
    lock->ttl_ms = options->ttl_ms ? options->ttl_ms : DEFAULT_TTL_MS;
    if (lock->ttl_ms < MIN_TTL_MS || lock->ttl_ms > SDB_LOCK_MS_MAX)
        return FAIL(SDB_INVALID, "the TTL of a lock must be from %d to %d ms, got %" PRIu64,
                    MIN_TTL_MS, SDB_LOCK_MS_MAX, lock->ttl_ms);
    if (strlen(owner) > SDB_LOCK_OWNER_MAX)
        return FAIL(SDB_INVALID, "the owner of a lock may have at most %d bytes",
                    SDB_LOCK_OWNER_MAX);
    memcpy(lock->owner, owner, strlen(owner));
    return sdb__failover_init(&lock->servers, urls, options->client);
}

sdb_status sdb__lock_open(const char *urls, const char *name, const sdb_lock_options *options,
                          const struct lock_algorithm *algorithm, sdb_lock **out_lock)
{
    sdb_lock_options own = {0};
    sdb_lock *lock;
    sdb_status status;

    if (!urls || !out_lock || (options && options->size < sizeof options->size))
        return FAIL(SDB_INVALID, "opening a lock: an argument is NULL, or the size of the options "
                                 "is not set");
    if (options) memcpy(&own, options, options->size < sizeof own ? options->size : sizeof own);
    lock = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *lock);
    if (!lock) return SDB_NOMEM;
    lock->algorithm = algorithm;
    lock->body.allocator = &sdb__mem_default;
    status = set_up(lock, urls, name, &own);
    if (status == SDB_OK)
        *out_lock = lock;
    else
        sdb_lock_close(lock);
    return status;
}

void sdb_lock_close(sdb_lock *lock)
{
    if (!lock) return;
    sdb__failover_done(&lock->servers);
    writer_done(&lock->body);
    sdb__mem_free(&sdb__mem_default, lock);
}

/* It ignores cancellation, which is often the reason for it. */
static sdb_status give_up(sdb_lock *lock, uint64_t timeout_ms)
{
    int (*const is_cancelled)(void *context) = lock->servers.options.is_cancelled;
    sdb_status status;

    lock->servers.options.is_cancelled = NULL;
    status = lock->algorithm->release(lock, sdb__failover_now_ms() + timeout_ms);
    lock->servers.options.is_cancelled = is_cancelled;
    lock->token = 0;
    return status;
}

sdb_status sdb_lock_acquire(sdb_lock *lock, uint64_t wait_ms)
{
    sdb_status status;

    if (!lock || lock->token)
        return FAIL(SDB_INVALID, "sdb_lock_acquire: the handle is NULL, or already holds the lock");
    sdb__lock_new_request_id(lock);
    status = lock->algorithm->acquire(lock, after_ms(sdb__failover_now_ms(), wait_ms));
    if (status == SDB_OK)
        (void)snprintf(lock->fence, sizeof lock->fence, "%s=%" PRIu64, lock->encoded_name,
                       lock->token);
    else if (status != SDB_BUSY || wait_ms || lock->token)
        ASIDE(give_up(lock, status == SDB_BUSY ? LOCK_PATIENCE_MS : WITHDRAW_MS));
    return status;
}

static sdb_status require_held(const sdb_lock *lock)
{
    if (!lock) return FAIL(SDB_INVALID, "the lock handle is NULL");
    return lock->token ? SDB_OK : FAIL(SDB_CONFLICT, "the handle does not hold the lock");
}

sdb_status sdb_lock_renew(sdb_lock *lock, uint64_t timeout_ms)
{
    sdb_status status;

    TRY(require_held(lock));
    status = lock->algorithm->renew(
        lock, after_ms(sdb__failover_now_ms(), timeout_ms ? timeout_ms : lock->ttl_ms));
    if (status == SDB_CONFLICT) lock->token = 0;
    return status;
}

sdb_status sdb_lock_release(sdb_lock *lock)
{
    sdb_status status;

    TRY(require_held(lock));
    status = give_up(lock, LOCK_PATIENCE_MS);
    return status == SDB_CONFLICT ? FAIL(status, "the lease had ended before the release") : status;
}

uint64_t sdb_lock_token(const sdb_lock *lock)
{
    return lock->token;
}

const char *sdb_lock_fence(const sdb_lock *lock)
{
    return lock->fence;
}

uint64_t sdb_lock_remaining_ms(const sdb_lock *lock)
{
    const uint64_t end_ms = lock->renewed_ms + lock->ttl_ms - lock->ttl_ms / 100 - 2;
    const uint64_t now_ms = sdb__failover_now_ms();

    return lock->token && end_ms > now_ms ? end_ms - now_ms : 0;
}
