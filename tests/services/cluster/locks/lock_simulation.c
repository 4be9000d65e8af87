/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lock_simulation.c: clients, a lock table and a real database under one seed and virtual time.
 *
 * Clients pause at any point, also between the fence check and the commit. Replies are lost,
 * allocations fail, the table's clock goes back, and failovers lose the uncommitted steps and move
 * the clock. A model that sees only the committed replies checks that tokens increase, grants are
 * FIFO, no lease ends while its client may rely on it, and only the current holder's write commits.
 */
#include <sdb/cluster.h>
#include <sdb/fence.h>
#include <string.h>

#include "engine/base/clock.h"
#include "services/core/fence.h"
#include "tests/services/cluster/locks/lock_tests.h"

enum { CLIENTS = 6, LOCKS = 2, TTL_MS = 60, KEEP_MS = 50, WAIT_MS = 30, MAX_REPLIES = 256 };
enum { CHAOS_MS = 1500, CALM_MS = 700 };

static const char *const names[LOCKS] = {"a", "b"};

struct client {
    unsigned lock, attempt;
    char id[32];
    uint64_t request, sent_ms; /* of the unanswered request; 0 if there is none */
    sdb_lock_event_type asked;
    uint64_t token, valid_until_ms, paused_until_ms;
    sdb_txn *txn;    /* it has passed the fence check */
    uint64_t ticket; /* its place in the model's queue, or 0 */
    uint64_t place_until_ms;
    bool is_queued; /* the place is not committed yet */
    unsigned calm_grants;
};

struct simulation {
    uint64_t random, now_ms, clock_offset_ms, last_request, last_token, last_ticket;
    bool is_calm, fails_allocations;
    sdb_allocator allocator;
    sdb_db *db;
    sdb_keyspace *records, *data;
    sdb_lock_table *table;
    sdb_txn *batch; /* the steps since the last commit */
    sdb_lock_reply replies[MAX_REPLIES];
    size_t reply_count;
    struct client clients[CLIENTS];
    uint64_t granted[LOCKS]; /* the last committed token */
};

static struct {
    unsigned grants, writes, refused, refused_at_commit, failovers;
} totals;

static bool happens(struct simulation *sim, unsigned per_thousand)
{
    return random_below(&sim->random, 1000) < per_thousand;
}

static bool fault(struct simulation *sim, unsigned per_thousand)
{
    return !sim->is_calm && happens(sim, per_thousand);
}

/* ---- the server --------------------------------------------------------------------------- */

static uint64_t server_clock(struct simulation *sim)
{
    return sim->clock_offset_ms + sim->now_ms;
}

static void *resize(void *context, void *memory, size_t size)
{
    struct simulation *sim = context;

    if (size) return sim->fails_allocations && fault(sim, 20) ? NULL : realloc(memory, size);
    free(memory);
    return NULL;
}

static void fail_over(struct simulation *sim)
{
    const sdb_lock_table_options options = {.size = sizeof options, .allocator = &sim->allocator};
    sdb_slice key, value;
    sdb_cursor *cursor;

    sdb_txn_abort(sim->batch);
    sdb_lock_table_free(sim->table);
    sim->reply_count = 0;
    sim->clock_offset_ms = 1000 + random_below(&sim->random, 1000000000);
    MUST(sdb_lock_table_new(&options, &sim->table));
    MUST(sdb_txn_begin(sim->db, SDB_TXN_WRITE, &sim->batch));
    MUST(sdb_cursor_open(sim->batch, sim->records, NULL, &cursor));
    while (sdb_cursor_prev(cursor, &key, &value) == SDB_OK)
        MUST(sdb_lock_table_restore(sim->table, server_clock(sim), key, value));
    sdb_cursor_close(cursor);
    for (struct client *client = sim->clients; client < sim->clients + CLIENTS; client++) {
        client->request = 0;
        if (client->is_queued) client->ticket = 0;
        client->is_queued = false;
        if (client->place_until_ms > sim->now_ms + KEEP_MS)
            client->place_until_ms = sim->now_ms + KEEP_MS;
    }
    totals.failovers++;
}

static bool step(struct simulation *sim, uint64_t clock_ms, sdb_lock_event *event)
{
    const sdb_lock_output *output;
    sdb_status status;

    event->size = sizeof *event;
    sim->fails_allocations = true;
    status = sdb_lock_table_step(sim->table, clock_ms, event, &output);
    sim->fails_allocations = false;
    if (status == SDB_NOMEM) return false;
    MUST(status);
    for (const sdb_lock_write *w = output->writes; w < output->writes + output->write_count; w++)
        MUST(w->value.size ? sdb_put(sim->batch, sim->records, w->key, w->value)
                           : sdb_del(sim->batch, sim->records, w->key));
    ck_assert_uint_le(sim->reply_count + output->reply_count, MAX_REPLIES);
    for (size_t i = 0; i < output->reply_count; i++)
        sim->replies[sim->reply_count++] = output->replies[i];
    return true;
}

/* ---- the model ---------------------------------------------------------------------------- */

static void check_grant(struct simulation *sim, const struct client *winner, uint64_t token)
{
    ck_assert_msg(token > sim->last_token, "token %d does not increase", (int)token);
    sim->last_token = sim->granted[winner->lock] = token;
    totals.grants++;
    for (const struct client *other = sim->clients; other < sim->clients + CLIENTS; other++) {
        if (other == winner || other->lock != winner->lock) continue;
        ck_assert_msg(!other->token || other->valid_until_ms <= sim->now_ms, "a lease ended early");
        ck_assert_msg(!other->ticket || other->place_until_ms <= sim->now_ms ||
                          other->ticket > winner->ticket, "a waiter was overtaken");
    }
}

static void start_over(struct simulation *sim, struct client *client)
{
    client->token = client->ticket = client->request = 0;
    client->is_queued = false;
    client->lock = (unsigned)random_below(&sim->random, LOCKS);
    (void)snprintf(client->id, sizeof client->id, "%d.%u", (int)(client - sim->clients),
                   ++client->attempt);
}

static void deliver(struct simulation *sim, const sdb_lock_reply *reply)
{
    struct client *client = sim->clients;

    while (client < sim->clients + CLIENTS && client->request != reply->request) client++;
    if (client == sim->clients + CLIENTS) return;
    client->request = 0;
    if (client->asked == SDB_LOCK_ACQUIRE && reply->status == SDB_OK) {
        if (reply->token != sim->granted[client->lock]) check_grant(sim, client, reply->token);
        client->place_until_ms = 0; /* a retry may find the lease, or have to queue again */
    }
    if (fault(sim, 50)) return; /* the reply is lost */
    if (reply->status == SDB_OK) {
        client->calm_grants += sim->is_calm && !client->token;
        client->token = reply->token;
        client->valid_until_ms = client->sent_ms + TTL_MS;
    } else if (reply->status == SDB_NOTFOUND) {
        ck_assert_msg(client->valid_until_ms <= sim->now_ms, "a renewal was refused early");
        start_over(sim, client);
    }
}

static void commit_batch(struct simulation *sim)
{
    MUST(sdb_txn_commit(sim->batch));
    MUST(sdb_txn_begin(sim->db, SDB_TXN_WRITE, &sim->batch));
    for (size_t i = 0; i < CLIENTS; i++) sim->clients[i].is_queued = false;
    for (size_t i = 0; i < sim->reply_count; i++) deliver(sim, &sim->replies[i]);
    sim->reply_count = 0;
}

/* ---- the clients -------------------------------------------------------------------------- */

static bool send_request(struct simulation *sim, struct client *client, sdb_lock_event_type type)
{
    sdb_lock_event event = {.type = type, .request = ++sim->last_request,
                            .name = names[client->lock], .id = client->id, .ttl_ms = TTL_MS,
                            .wait_ms = WAIT_MS, .keep_ms = KEEP_MS, .token = client->token};

    /* The table has ticked at this time, so it must take an earlier one for the same. */
    if (!step(sim, server_clock(sim) - (fault(sim, 50) ? 1000 : 0), &event)) return false;
    client->request = event.request;
    client->asked = type;
    client->sent_ms = sim->now_ms;
    return true;
}

/* After its place may have lapsed, a client is either where it was or at the end. */
static void ask_for_lock(struct simulation *sim, struct client *client)
{
    const size_t waiters = sdb_lock_table_counts(sim->table).waiters;

    if (!send_request(sim, client, SDB_LOCK_ACQUIRE)) return;
    if (sdb_lock_table_counts(sim->table).waiters > waiters) {
        client->ticket = ++sim->last_ticket;
        client->is_queued = true;
    } else if (client->place_until_ms <= sim->now_ms) {
        return;
    }
    client->place_until_ms = sim->now_ms + KEEP_MS;
}

static void begin_write(struct simulation *sim, struct client *client)
{
    sdb_status status;

    MUST(sdb_txn_begin(sim->db, SDB_TXN_WRITE, &client->txn));
    status = sdb_fence_check(client->txn, names[client->lock], client->token);
    if (status == SDB_OK) {
        MUST(sdb_put(client->txn, sim->data, kv_slice(client->id), TEXT("written")));
        return;
    }
    IS(status, SDB_DENIED);
    ck_assert_msg(client->valid_until_ms <= sim->now_ms, "a valid token was refused");
    sdb_txn_abort(client->txn);
    client->txn = NULL;
    totals.refused++;
}

static void commit_write(struct simulation *sim, struct client *client)
{
    const sdb_status status = sdb_txn_commit(client->txn);

    client->txn = NULL;
    if (status == SDB_OK) {
        ck_assert_msg(client->token == sim->granted[client->lock], "a stale holder has written");
        totals.writes++;
        return;
    }
    IS(status, SDB_CONFLICT);
    ck_assert_msg(client->valid_until_ms <= sim->now_ms, "a valid write has conflicted");
    totals.refused_at_commit++;
}

/* It never looks at the time left on its lease, as a program that was paused just after it. */
static void run_client(struct simulation *sim, struct client *client)
{
    if (fault(sim, 15))
        client->paused_until_ms = sim->now_ms + random_below(&sim->random, UINT64_C(3) * TTL_MS);
    if (client->paused_until_ms > sim->now_ms) return;
    if (client->txn) {
        commit_write(sim, client);
    } else if (client->request) {
        return;
    } else if (!client->token) {
        ask_for_lock(sim, client);
    } else if (happens(sim, 500)) {
        begin_write(sim, client);
    } else if (happens(sim, 800)) {
        (void)send_request(sim, client, SDB_LOCK_RENEW);
    } else if (send_request(sim, client, SDB_LOCK_RELEASE)) {
        start_over(sim, client);
    }
}

static void run_seed(uint64_t seed)
{
    struct simulation sim = {.random = seed};
    sdb_lock_event tick = {.type = SDB_LOCK_TICK};

    sim.allocator = (sdb_allocator){resize, &sim};
    MUST(sdb_open(":memory:", NULL, &sim.db));
    MUST(sdb_keyspace_open(sim.db, LOCKS_KEYSPACE, 0, &sim.records));
    MUST(sdb_keyspace_open(sim.db, "data", 0, &sim.data));
    for (size_t i = 0; i < CLIENTS; i++) start_over(&sim, &sim.clients[i]);
    fail_over(&sim);
    for (; sim.now_ms < CHAOS_MS + CALM_MS; sim.now_ms += 1 + random_below(&sim.random, 3)) {
        sim.is_calm = sim.now_ms >= CHAOS_MS;
        if (fault(&sim, 8)) fail_over(&sim);
        do (void)step(&sim, server_clock(&sim), &tick);
        while (sdb_lock_table_deadline(sim.table) <= server_clock(&sim));
        for (size_t i = 0; i < CLIENTS; i++) run_client(&sim, &sim.clients[i]);
        if (!fault(&sim, 400) || sim.reply_count > MAX_REPLIES / 2) commit_batch(&sim);
    }
    for (size_t i = 0; i < CLIENTS; i++) {
        ck_assert_msg(sim.clients[i].calm_grants, "a client starves");
        sdb_txn_abort(sim.clients[i].txn);
    }
    sdb_txn_abort(sim.batch);
    sdb_lock_table_free(sim.table);
    MUST(sdb_close(sim.db));
}

START_TEST(paused_holders_cannot_write_and_no_lease_ends_early)
{
    const uint64_t first = suite_seed("lock simulation", 1);

    memset(&totals, 0, sizeof totals);
    for (uint64_t seed = first; seed < first + suite_counts(10, 50, 5000); seed++) run_seed(seed);
    (void)printf("%u grants, %u failovers, %u writes, %u refused, %u refused at the commit\n",
                 totals.grants, totals.failovers, totals.writes, totals.refused,
                 totals.refused_at_commit);
    ck_assert(totals.writes && totals.refused && totals.refused_at_commit);
}
END_TEST

void add_lock_simulation(Suite *suite)
{
    TCase *simulation = tcase_create("simulation");

    tcase_set_timeout(simulation, suite_count(20, 300));
    tcase_add_test(simulation, paused_holders_cannot_write_and_no_lease_ends_early);
    suite_add_tcase(suite, simulation);
}
