/* SPDX-License-Identifier: Apache-2.0 */
/*
 * notify_gate.c: admits calls to a provider. Each webhook URL and each push service has a breaker
 * of its own, so that one user's broken endpoint does not stop the others. A changed definition
 * gets new breakers, so corrected credentials are tried at once.
 */
#include "services/messaging/notify/http/notify_gate.h"

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "services/messaging/notify/http/notify_providers.h"

enum { PROBE_WAIT_MS = 1000 };

static sdb_status update_limiter(struct notify_gate *gate, const struct notify_attempt *attempt)
{
    const sdb_rate rate = {SDB_RATE_LOG, sdb__notify_number(attempt->provider, "limit", 0),
                           sdb__notify_number(attempt->provider, "limit_ms", 1000) * SDB_MS_NS, 0};
    sdb_limiter *limiter = NULL;

    if (rate.count == gate->rate.count && rate.period_ns == gate->rate.period_ns) return SDB_OK;
    if (rate.count) TRY(sdb_limiter_new(attempt->pool.arena.allocator, &rate, 1, &limiter));
    sdb_limiter_free(gate->limiter);
    gate->limiter = limiter;
    gate->rate = rate;
    return SDB_OK;
}

/* A new breaker replaces the idle one that was used longest ago. */
static sdb_status find_breaker(struct notify_gate *gate, const struct notify_attempt *attempt,
                               const char *destination, struct notify_breaker **out_entry)
{
    const uint64_t key = sdb__digest(destination, strlen(destination), gate->definition);
    sdb_breaker_options options = {.size = sizeof options, .failed_percent = 100, .probes = 1};
    struct notify_breaker *oldest = NULL;

    for (size_t i = 0; i < NOTIFY_MAX_BREAKERS; i++) {
        struct notify_breaker *entry = *out_entry = &gate->breakers[i];

        if (entry->breaker && entry->key == key) return SDB_OK;
        if (!entry->calls && (!oldest || entry->used_ns < oldest->used_ns)) oldest = entry;
    }
    if (!oldest) return FAIL(SDB_BUSY, "too many calls are in progress");
    options.calls = (unsigned)sdb__notify_number(attempt->provider, "breaker_calls", 10);
    options.least_calls = options.calls;
    options.open_ns = sdb__notify_number(attempt->provider, "breaker_ms", 30000) * SDB_MS_NS;
    sdb_breaker_free(oldest->breaker);
    *oldest = (struct notify_breaker){.key = key, .definition = gate->definition};
    *out_entry = oldest;
    return sdb_breaker_new(attempt->pool.arena.allocator, &options, &oldest->breaker);
}

sdb_status sdb__notify_gate_enter(struct notify_gate *gate, struct notify_attempt *attempt,
                                  uint64_t now_ns, struct notify_pass *out_pass)
{
    const char *destination = attempt->type == NOTIFY_WEBHOOK
                                  ? notify_field(&attempt->pool, attempt->address, "to")
                                  : sdb__notify_origin(attempt);
    sdb_rate_answer answer = {.left = 1};
    uint64_t wait_ns = 0;

    *out_pass = (struct notify_pass){.blocks_all = true};
    gate->definition = sdb__digest(attempt->provider.from, notify_size(attempt->provider), 0);
    TRY(update_limiter(gate, attempt));
    /* A cost of 0 only looks, so a call that the breaker refuses does not use up the limit. */
    if (gate->limiter) (void)sdb_limiter_take(gate->limiter, 0, now_ns, &answer);
    if (!answer.left) {
        (void)sdb_limiter_take(gate->limiter, 1, now_ns, &answer);
        out_pass->wait_ms = answer.wait_ns / SDB_MS_NS + 1;
        return SDB_OK;
    }
    TRY(find_breaker(gate, attempt, destination, &out_pass->entry));
    out_pass->entry->used_ns = now_ns;
    out_pass->ticket = sdb_breaker_enter(out_pass->entry->breaker, now_ns, &wait_ns);
    out_pass->wait_ms = wait_ns ? wait_ns / SDB_MS_NS + 1 : PROBE_WAIT_MS;
    out_pass->blocks_all = !*destination;
    if (!out_pass->ticket) return SDB_OK;
    out_pass->entry->calls++;
    if (gate->limiter) (void)sdb_limiter_take(gate->limiter, 1, now_ns, NULL);
    return SDB_OK;
}

void sdb__notify_gate_leave(struct notify_pass pass, uint64_t now_ns, bool has_failed)
{
    pass.entry->calls--;
    sdb_breaker_leave(pass.entry->breaker, pass.ticket, now_ns, 0, has_failed);
}

unsigned sdb__notify_gate_count_open(struct notify_gate *gate, uint64_t now_ns)
{
    unsigned count = 0;

    for (size_t i = 0; i < NOTIFY_MAX_BREAKERS; i++) {
        const struct notify_breaker *entry = &gate->breakers[i];
        sdb_breaker_stats stats = {.size = sizeof stats};

        if (entry->breaker && entry->definition == gate->definition)
            sdb_breaker_stat(entry->breaker, now_ns, &stats);
        count += stats.state == SDB_BREAKER_OPEN;
    }
    return count;
}

void sdb__notify_gate_done(struct notify_gate *gate)
{
    for (size_t i = 0; i < NOTIFY_MAX_BREAKERS; i++) sdb_breaker_free(gate->breakers[i].breaker);
    sdb_limiter_free(gate->limiter);
}
