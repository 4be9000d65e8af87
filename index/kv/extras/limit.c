/* SPDX-License-Identifier: Apache-2.0 */
/*
 * limit.c: limits that are kept in a keyspace.
 *
 * Idea: a rate's state (engine/guard/rate.h) is a value, which expires when everything would pass
 *   again: then it says as much as none.
 *
 *     value   rate u64 (a digest)   at u64   used u64   before u64   times u64 … (LOG)
 *
 * Invariants: I1 a state that another rate has made is not used.
 * Costs: a read and a commit for what passes, a read for what does not.
 */
#include <sdb/limit.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/guard/rate.h"
#include "index/kv/core/database.h"
#include "index/kv/txn/txn.h"

enum { HEAD = 32 };

struct asking {
    sdb_keyspace *keyspace;
    sdb_slice key;
    const sdb_rate *rate;
    uint64_t cost;
    int passes;
    sdb_rate_answer answer;
};

/* A number that two rates have in common only by chance. */
static uint64_t digest_of(const sdb_rate *rate)
{
    const uint64_t parts[] = {(uint64_t)rate->kind, rate->count, rate->period_ns, rate->burst};

    return sdb__digest(parts, sizeof parts, 0);
}

static size_t log_size(const sdb_rate *rate)
{
    return rate->kind == SDB_RATE_LOG ? (size_t)rate->count * sizeof(uint64_t) : 0;
}

/* Takes the state out of a value, if it is one of this rate's. */
static void load(const sdb_rate *rate, sdb_slice value, struct rate_state *state)
{
    const uint8_t *data = value.data;

    if (value.size != HEAD + log_size(rate) || get_u64(data) != digest_of(rate)) return;
    state->at = get_u64(data + 8);
    state->used = get_u64(data + 16);
    state->before = get_u64(data + 24);
    if (rate->kind == SDB_RATE_LOG && (state->at >= rate->count || state->used > rate->count))
        state->at = state->used = 0;
    for (size_t i = 0; i * sizeof(uint64_t) < log_size(rate); i++)
        state->log[i] = get_u64(data + HEAD + i * sizeof(uint64_t));
}

static void store(const sdb_rate *rate, const struct rate_state *state, uint8_t *data)
{
    put_u64(data, digest_of(rate));
    put_u64(data + 8, state->at);
    put_u64(data + 16, state->used);
    put_u64(data + 24, state->before);
    for (size_t i = 0; i * sizeof(uint64_t) < log_size(rate); i++)
        put_u64(data + HEAD + i * sizeof(uint64_t), state->log[i]);
}

/* Asks with memory for the value, and behind it for the log. */
static sdb_status ask_with(sdb_txn *txn, struct asking *a, uint8_t *memory)
{
    size_t size = HEAD + log_size(a->rate);
    struct rate_state state = {.log = (uint64_t *)(void *)(memory + size)};
    uint64_t now_ms = sdb__db_now_ms(a->keyspace->db), free_ms;
    sdb_slice value;
    sdb_status status = sdb_get(txn, a->keyspace, a->key, &value);

    if (status == SDB_OK) load(a->rate, value, &state);
    if (status != SDB_OK && status != SDB_NOTFOUND) return status;
    a->passes = sdb__rate_take(a->rate, &state, a->cost, now_ms * SDB_MS_NS, UINT64_MAX,
                               &a->answer);
    if (!a->passes) return SDB_OK;
    store(a->rate, &state, memory);
    free_ms = a->answer.free_ns / SDB_MS_NS + 1;
    return sdb_put_expiring(txn, a->keyspace, a->key, (sdb_slice){memory, size}, now_ms + free_ms);
}

static sdb_status ask(sdb_txn *txn, void *context)
{
    struct asking *a = context;
    const sdb_allocator *allocator = a->keyspace->db->allocator;
    uint8_t *memory = sdb__mem_zalloc(allocator, 1, HEAD + 2 * log_size(a->rate));
    struct read_value lent = sdb__txn_lend(txn);
    sdb_status status = memory ? ask_with(txn, a, memory) : SDB_NOMEM;

    sdb__txn_lent(txn, lent);
    sdb__mem_free(allocator, memory);
    return status;
}

sdb_status sdb_limit_take(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key,
                          const sdb_rate *rate, uint64_t cost, int *out_passes,
                          sdb_rate_answer *out_answer)
{
    struct asking a = {.keyspace = keyspace, .key = key, .rate = rate, .cost = cost};
    const char *wrong;

    if (!keyspace || !rate || !out_passes)
        return FAIL(SDB_INVALID, "sdb_limit_take: an argument is NULL");
    wrong = sdb__rate_judge(rate);
    if (!wrong && rate->period_ns < SDB_MS_NS) wrong = "the period must be at least 1 ms";
    if (wrong) return FAIL(SDB_INVALID, "invalid rate limit: %s", wrong);
    TRY(txn ? ask(txn, &a) : sdb_txn_run(keyspace->db, SDB_TXN_WRITE, ask, &a, 0));
    *out_passes = a.passes;
    if (out_answer) *out_answer = a.answer;
    return SDB_OK;
}
