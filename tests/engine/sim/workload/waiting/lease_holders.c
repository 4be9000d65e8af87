/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lease_holders.c: renews an expiring key, often behind a slow commit, while readers watch it.
 *
 * It checks the rule of docs/engine/expiry.md. A lease is *safe* until its deadline, plus the time
 * for which its commit has certainly waited. A renewal whose put returns by then is in time, and
 * if it commits, no reader may have missed the key in between. An expired key does not come back.
 *
 * Without faults, any process of a file holds leases. Otherwise only an owner or a leader does,
 * until it loses that role. Times are those of sim_latest_unix_ms, as clocks may be set.
 */
#include <inttypes.h>
#include <sdb/replication.h>
#include <sdb/share.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/waiting/slow_commits.h"

enum { TTL_MIN_MS = 300, TTL_MAX_MS = 1500, RENEWALS_MAX = 4 };
/* A shorter wait, or a smaller part of the lease, does not extend it. */
enum { EXTENDING_WAIT_MS = 25, LEASE_PER_WAIT = 16 };
/* The scheduler may pause a thread a few times before the engine has noted the time of its call. */
enum { PAUSES_MS = 150 };

struct lease {
    struct client *client; /* the holder */
    const struct sim_process *process;
    uint64_t key, ttl_ms, term;
    uint64_t safe_until_ms;
    uint64_t missed_ms; /* when a reader first missed the key; or 0 */
    bool is_over;
};

struct lease_model {
    struct lease *newest; /* that was granted; or NULL */
};

/* ---- who may judge ---- */

/* The term of the last entry that a member has applied. 0 outside a cluster, or after an error. */
static uint64_t applied_term(struct client *client)
{
    sdb_replication_info info = {.size = sizeof info};

    if (!client->cluster_server || CALL(client, sdb_replication_peek(client->db, &info)) != SDB_OK)
        return 0;
    return info.applied.term;
}

static bool owner_stays(void)
{
    return world->topology == TOPOLOGY_ONE_FILE && !world->is_lazy && !world->faults;
}

static bool decides_expiry(struct client *client)
{
    return (owner_stays() || !sdb_share_is_guest(client->db)) && client_leads(client) &&
           !client->is_unusable;
}

/* Whether the client's reads have gone by the holder's clock. */
static bool shares_clock(struct client *client, const struct lease *lease)
{
    if (lease->process != sim_process_self()) return owner_stays();
    return decides_expiry(client) && applied_term(client) == lease->term;
}

/* ---- readers ---- */

static void check_not_missed(const struct lease *lease)
{
    if (lease->missed_ms && lease->missed_ms < lease->safe_until_ms)
        sim_fail("%s: a reader has missed a lease of %" PRIu64 " ms, %" PRIu64
                 " ms before its end", lease->client->name, lease->ttl_ms,
                 lease->safe_until_ms - lease->missed_ms);
}

/* `txn` may be NULL. */
static sdb_status read_lease(struct client *client, sdb_txn *txn, struct lease *lease)
{
    sdb_keyspace *keyspace = find_keyspace(client, "leases");
    const sdb_slice key = slice_of(&lease->key, sizeof lease->key);
    sdb_slice value;
    char room[1];

    if (!keyspace) return SDB_IO;
    const sdb_status status =
        txn ? READ(client, sdb_get(txn, keyspace, key, &value))
            : READ(client, sdb_get_copy(keyspace, key, room, sizeof room, &value.size));
    const uint64_t now_ms = sim_latest_unix_ms();

    if (status != SDB_NOTFOUND || !shares_clock(client, lease) || lease->is_over) return status;
    if (!lease->missed_ms || now_ms < lease->missed_ms) lease->missed_ms = now_ms;
    check_not_missed(lease);
    return status;
}

static void look_at(struct client *client, struct lease *lease)
{
    sdb_txn *txn = NULL;

    if (sim_one_in(2) && !SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_READ, &txn))) return;
    (void)read_lease(client, txn, lease);
    if (txn) sdb_txn_abort(txn);
}

static void watch(struct client *client, struct lease *lease)
{
    while (!lease->is_over && sim_process_is_alive(lease->process) && !client->is_unusable) {
        look_at(client, lease);
        sim_sleep(sim_scale(lease->ttl_ms / 32, lease->ttl_ms / 4) * SIM_MS);
    }
}

static void *watch_own_lease(void *context)
{
    struct lease *lease = context;

    watch(lease->client, lease);
    return NULL;
}

/* ---- the holder ---- */

struct lease_write {
    const struct slow_commit *slow; /* that it may have to wait for */
    uint64_t deadline_ms;
    uint64_t extension_ms; /* by which the lease must at least outlast its deadline */
};

/* A commit hook, because the engine notes the time after any wait for a turn or for priority. */
static sdb_status note_certain_wait(void *context, sdb_txn *txn)
{
    struct lease_write *w = context;
    const uint64_t start_ns = sim_now_ns() + PAUSES_MS * SIM_MS, now_ms = sim_unix_ms();
    const uint64_t until_ns = w->slow->until_ns;
    const uint64_t wait_ms = until_ns > start_ns ? (until_ns - start_ns) / SIM_MS : 0;

    (void)txn;
    if (now_ms == sim_latest_unix_ms() && w->deadline_ms > now_ms + PAUSES_MS &&
        wait_ms >= EXTENDING_WAIT_MS && w->deadline_ms - now_ms <= LEASE_PER_WAIT * wait_ms)
        w->extension_ms = wait_ms;
    return SDB_OK;
}

static bool commit_lease(struct lease *lease, sdb_txn *txn, struct lease_write *w)
{
    struct client *client = lease->client;
    const uint64_t moment = next_moment();

    if (w->deadline_ms < lease->safe_until_ms) lease->safe_until_ms = w->deadline_ms;
    sdb_commit_hook_set(client->db, note_certain_wait, w);
    const bool is_committed = SUCCEEDS(client, sdb_txn_commit(txn));

    sdb_commit_hook_set(client->db, NULL, NULL);
    if (!is_committed || !shares_clock(client, lease)) return false;
    if (world->last_event_moment > moment) w->extension_ms = 0;
    if (w->extension_ms) sim_count("extended leases");
    lease->safe_until_ms = w->deadline_ms + w->extension_ms;
    check_not_missed(lease);
    return true;
}

/* Grants the lease, or renews it. Returns false if that has failed or come too late. */
static bool write_lease(struct lease *lease, const struct slow_commit *slow)
{
    struct client *client = lease->client;
    sdb_keyspace *keyspace = find_keyspace(client, "leases");
    const sdb_slice key = slice_of(&lease->key, sizeof lease->key);
    const bool renews = lease->safe_until_ms != 0;
    sdb_txn *txn;

    if (!keyspace || !SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_WRITE, &txn)))
        return false;
    struct lease_write w = {slow, .deadline_ms = sim_latest_unix_ms() + lease->ttl_ms};

    if ((renews && read_lease(client, txn, lease) != SDB_OK) ||
        !succeeds(client, "the write of a lease",
                  renews && sim_one_in(2)
                      ? sdb_expiry_set(txn, keyspace, key, w.deadline_ms)
                      : sdb_put_expiring(txn, keyspace, key, slice_of("", 0), w.deadline_ms)) ||
        (renews && sim_latest_unix_ms() >= lease->safe_until_ms)) {
        sdb_txn_abort(txn);
        return false;
    }
    if (sim_one_in(4)) sim_sleep(sim_below(lease->ttl_ms) * SIM_MS);
    return commit_lease(lease, txn, &w);
}

static bool renew(struct lease *lease)
{
    const uint64_t now_ms = sim_latest_unix_ms();
    struct slow_commit slow = {0};
    bool is_renewed;

    if (now_ms < lease->safe_until_ms) sim_sleep(sim_below(lease->safe_until_ms - now_ms) * SIM_MS);
    if (sim_one_in(2))
        slow_commit_begin(&slow, lease->client, (1 + sim_below(2 * lease->ttl_ms)) * SIM_MS);
    is_renewed = write_lease(lease, &slow);
    slow_commit_join(&slow);
    if (is_renewed) sim_count("renewals");
    if (is_renewed && sdb_share_is_guest(lease->client->db)) sim_count("renewals by guests");
    return is_renewed;
}

/* Lets the lease run out, and looks at it for as long again. */
static void outlive(struct lease *lease)
{
    struct client *client = lease->client;

    while (client_goes_on(client) && !lease->missed_ms && shares_clock(client, lease))
        client_sleep(client, lease->ttl_ms * SIM_MS / 4);
    client_sleep(client, lease->ttl_ms * SIM_MS);
    if (lease->missed_ms && read_lease(client, NULL, lease) == SDB_OK &&
        shares_clock(client, lease))
        sim_fail("%s: a lease that had expired is back", client->name);
}

static void hold_lease(struct lease_model *model, struct client *client)
{
    struct lease *lease = sim_allocate(sizeof *lease);
    uint64_t left = sim_scale(1, RENEWALS_MAX);

    *lease = (struct lease){client, sim_process_self(), ++world->last_name,
                            .ttl_ms = sim_scale(TTL_MIN_MS, TTL_MAX_MS)};
    lease->term = applied_term(client);
    if (!write_lease(lease, &(struct slow_commit){0})) return;
    struct sim_thread *watcher = sim_thread_start("lease watcher", watch_own_lease, lease);

    model->newest = lease;
    while (left && renew(lease)) left--;
    if (!left && sim_one_in(2)) outlive(lease);
    lease->is_over = true;
    sim_thread_join(watcher);
}

static void hold_or_watch(struct worker *worker)
{
    struct lease_model *model = worker->model;
    struct client *client = worker->client;

    client_await_steps(client, sim_scale(1, 50));
    if (!client_goes_on(client)) return;
    if (!client->is_readonly && decides_expiry(client)) hold_lease(model, client);
    else if (model->newest && world->topology == TOPOLOGY_ONE_FILE) watch(client, model->newest);
}

static void *create_leases(struct client *client)
{
    create_keyspace(client, "leases");
    return sim_allocate(sizeof(struct lease_model));
}

static bool leases_are_chosen(void)
{
    return sim_flag("leases", has_clock_steps() ? 60 : 15);
}

const struct activity lease_holders = {"lease_holders", 1, 1, .is_chosen = leases_are_chosen,
                                       .create = create_leases, .step = hold_or_watch};
