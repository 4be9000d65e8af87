/* SPDX-License-Identifier: Apache-2.0 */
/*
 * long_retriers.c: a long transaction under sdb_txn_run, beside short ones on the same keys.
 *
 * While a long one runs, each process commits short ones several times as often, so without
 * priority every attempt would lose. It must commit, unless faults disturb it to the end.
 * All of them move amounts between accounts, whose sum stays 0.
 */
#include <inttypes.h>
#include <string.h>

#include "tests/engine/sim/workload/activities.h"

enum { ACCOUNTS = 4, SHORT_PER_LONG = 3, SHORT_TIMEOUT_MS = 200 };

/* After the last fault, the attempts with priority need no longer than this. */
#define UNDISTURBED_NS (5 * SIM_SECOND)

struct retry_model {
    const struct sim_process *runner; /* of the long transaction; or NULL */
    uint64_t work_ns;                 /* that each of its attempts takes */
};

struct transfer {
    struct retry_model *model;
    struct client *client;
    sdb_keyspace *keyspace;
    unsigned attempts;
};

static sdb_status add_amount(sdb_txn *txn, sdb_keyspace *keyspace, uint8_t account, int64_t amount)
{
    int64_t balance;
    sdb_slice value;
    const sdb_status status = sdb_get(txn, keyspace, slice_of(&account, 1), &value);

    if (status != SDB_OK) return status;
    memcpy(&balance, value.data, sizeof balance);
    balance += amount;
    return sdb_put(txn, keyspace, slice_of(&account, 1), slice_of(&balance, sizeof balance));
}

static sdb_status transfer_once(sdb_txn *txn, void *context)
{
    const struct transfer *t = context;
    const sdb_status status = add_amount(txn, t->keyspace, (uint8_t)sim_below(ACCOUNTS), -1);

    return status == SDB_OK ? add_amount(txn, t->keyspace, (uint8_t)sim_below(ACCOUNTS), 1)
                            : status;
}

static sdb_status transfer_to_all(sdb_txn *txn, void *context)
{
    struct transfer *t = context;
    sdb_status status = add_amount(txn, t->keyspace, 0, -ACCOUNTS);

    t->attempts++;
    for (uint8_t account = 0; status == SDB_OK && account < (uint8_t)ACCOUNTS; account++) {
        sim_sleep(t->model->work_ns / ACCOUNTS);
        status = add_amount(txn, t->keyspace, account, 1);
    }
    return status;
}

static void *run_short_ones(void *context)
{
    struct transfer *t = context;
    struct client *client = t->client;

    while (sim_process_is_alive(t->model->runner) && !client->is_unusable && client_leads(client)) {
        (void)SUCCEEDS(client,
                       sdb_txn_run(client->db, SDB_TXN_WRITE, transfer_once, t, SHORT_TIMEOUT_MS));
        sim_sleep(t->model->work_ns / SHORT_PER_LONG);
    }
    return NULL;
}

static void run_long_one(struct transfer *t)
{
    struct client *client = t->client;
    const unsigned flags = SDB_TXN_WRITE | (sim_one_in(3) ? SDB_TXN_SERIALIZABLE : 0);

    *t->model = (struct retry_model){sim_process_self(), sim_scale(10, 400) * SIM_MS};
    struct sim_thread *rival = sim_thread_start("short ones", run_short_ones, t);
    const sdb_status status = sdb_txn_run(client->db, flags, transfer_to_all, t, 0);

    if (status == SDB_CONFLICT && sim_now_ns() > world->faults_end_ns + UNDISTURBED_NS &&
        !is_locked_by_prepared())
        sim_fail("%s: a retried transaction of %" PRIu64 " ms has lost all its %u attempts: %s",
                 client->name, t->model->work_ns / SIM_MS, t->attempts, sdb_errmsg());
    if (succeeds(client, "sdb_txn_run", status) && t->attempts > 1)
        sim_count("long transactions that were retried");
    t->model->runner = NULL;
    sim_thread_join(rival);
}

static void contend(struct worker *worker)
{
    struct transfer t = {worker->model, .client = worker->client};

    client_await_steps(t.client, sim_scale(2, 100));
    if (!client_goes_on(t.client) || !client_leads(t.client)) return;
    t.keyspace = find_keyspace(t.client, "accounts");
    if (!t.keyspace) return;
    if (sim_process_is_alive(t.model->runner)) (void)run_short_ones(&t);
    else run_long_one(&t);
}

static bool verify_accounts(void *model, struct client *client, uint64_t moment)
{
    sdb_keyspace *keyspace = find_keyspace(client, "accounts");
    int64_t sum = 0, balance;
    uint8_t account = 0;
    sdb_slice value;
    sdb_txn *txn;

    (void)model;
    (void)moment;
    if (!keyspace || !SUCCEEDS(client, sdb_txn_begin(client->db, SDB_TXN_READ, &txn))) return false;
    for (; account < (uint8_t)ACCOUNTS; account++) {
        if (!SUCCEEDS(client, sdb_get(txn, keyspace, slice_of(&account, 1), &value))) break;
        memcpy(&balance, value.data, sizeof balance);
        sum += balance;
    }
    sdb_txn_abort(txn);
    if (account == ACCOUNTS && sum)
        sim_fail("%s: the accounts add up to %" PRId64 ", not 0", client->name, sum);
    return account == ACCOUNTS;
}

static void *create_accounts(struct client *client)
{
    const int64_t balance = 0;

    create_keyspace(client, "accounts");
    for (uint8_t account = 0; account < (uint8_t)ACCOUNTS; account++)
        REQUIRE(sdb_put(NULL, find_keyspace(client, "accounts"), slice_of(&account, 1),
                        slice_of(&balance, sizeof balance)));
    return sim_allocate(sizeof(struct retry_model));
}

static bool long_retries_are_chosen(void)
{
    return sim_flag("long_retries", 15);
}

const struct activity long_retriers = {
    "long_retriers", 1, 1, .needs_writable = true, .is_chosen = long_retries_are_chosen,
    .create = create_accounts, .step = contend, .verify = verify_accounts};
