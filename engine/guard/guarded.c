/* SPDX-License-Identifier: Apache-2.0 */
/*
 * guarded.c: calls run by a limiter, a breaker, or again and again. The one file of this floor that
 * looks at the clock and sleeps.
 */
#include "engine/guard/guarded.h"

#include "engine/base/clock.h"
#include "engine/base/status.h"

uint64_t sdb_clock_ns(void)
{
    return sdb__clock_now_ns();
}

sdb_status sdb_limiter_call(sdb_limiter *limiter, uint64_t patience_ns, sdb_call call)
{
    uint64_t begun = sdb__clock_now_ns();

    if (!limiter || !call.fn) return FAIL(SDB_INVALID, "sdb_limiter_call: an argument is NULL");
    for (;;) {
        uint64_t now = sdb__clock_now_ns(), gone = now - begun;
        uint64_t left = gone < patience_ns ? patience_ns - gone : 0;
        sdb_rate_answer answer;
        bool passes = sdb__limiter_take(limiter, 1, now, left, &answer);

        if (!passes && answer.wait_ns > left)
            return FAIL(SDB_LIMIT, "rate limit reached: try again in %llu ms",
                        (unsigned long long)(answer.wait_ns / SDB_MS_NS));
        if (answer.wait_ns) sdb__clock_sleep_ns(answer.wait_ns);
        if (passes) return call.fn(call.context);
    }
}

/* What is wrong with the call itself says nothing of who is called. */
static bool is_failure(sdb_status status)
{
    return status < 0 && status != SDB_INVALID && status != SDB_READONLY &&
           status != SDB_CANCELLED;
}

sdb_status sdb_breaker_call(sdb_breaker *breaker, sdb_call call)
{
    uint64_t begun = sdb__clock_now_ns(), wait, now;
    sdb_status status;
    unsigned ticket;

    if (!breaker || !call.fn) return FAIL(SDB_INVALID, "sdb_breaker_call: an argument is NULL");
    ticket = sdb_breaker_enter(breaker, begun, &wait);
    if (!ticket && wait)
        return FAIL(SDB_BUSY,
                    "the circuit breaker is open after failed or slow calls: try again in %llu ms",
                    (unsigned long long)(wait / SDB_MS_NS));
    if (!ticket)
        return FAIL(SDB_BUSY,
                    "the circuit breaker has reached its limit of concurrent calls: try again");
    status = call.fn(call.context);
    now = sdb__clock_now_ns();
    sdb_breaker_leave(breaker, ticket, now, now - begun, is_failure(status));
    return status;
}

static bool ask_cancelled(void *context)
{
    const sdb_retry *retry = context;

    return retry->options.is_cancelled && retry->options.is_cancelled(retry->options.context);
}

sdb_status sdb_retry_call(const sdb_retry_options *options, sdb_call call)
{
    sdb_retry retry;

    if (!call.fn) return FAIL(SDB_INVALID, "sdb_retry_call: call.fn is NULL");
    if (options && options->size != sizeof *options)
        return FAIL(
            SDB_INVALID,
            "sdb_retry_call: options.size is %zu, not %zu: initialize with SDB_RETRY_OPTIONS_INIT",
            options->size, sizeof *options);
    sdb_retry_begin(&retry, options, sdb__clock_now_ns(), sdb__random_seed());
    for (;;) {
        sdb_status status = call.fn(call.context);
        uint64_t wait;

        if (status >= 0) sdb_retry_done(&retry);
        if (status >= 0 || !sdb__retry_is_passing(&retry, status) ||
            !sdb_retry_again(&retry, sdb__clock_now_ns(), &wait))
            return status;
        if (!sdb__clock_sleep_unless(wait, ask_cancelled, &retry))
            return sdb__status_add(SDB_CANCELLED, "cancelled while waiting to retry");
    }
}
