/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shard_bank.c: a bank with accounts in a hash, a range and a directory keyspace, under faults.
 *
 * A transfer also increments its own row in a ledger, and is repeated with a receipt while its
 * outcome is unknown. Every audit must see the total. Every scan of the ledger must be in order and
 * have each transfer that was acknowledged before it, exactly once. At the end the balances must
 * follow from the ledger, and no group may have a row left that it does not need.
 */
#include <stdio.h>
#include <stdlib.h>

#include "engine/text/json_fields.h"
#include "tests/services/cluster/shard/shard_sim.h"

enum { ACCOUNTS = 12, BALANCE = 100, CLIENTS = 6, CHAOS_MS = 2000, MAX_TRANSFERS = 4096 };
enum { BY_HASH = 1, BY_RANGE, BY_DIRECTORY, LEDGER, LEDGER_STRIDE = 1237 };
enum task { OPEN, TRANSFER, AUDIT, SCAN, COUNT, IDLE };

struct transfer {
    unsigned from, to;
    int64_t amount;
    bool is_possible, was_in_doubt, is_in_ledger;
    size_t rank; /* in the order of acknowledgement, from 1; or 0 */
};

struct client {
    struct bank *bank;
    enum task task; /* it is repeated until it has a result */
    bool is_busy, is_reverse;
    uint64_t next_ms;
    unsigned transfer;
    struct shard_scan *scan;
    size_t acknowledged, found; /* transfers before the scan began; those of them that it has had */
    int last_key;
};

struct bank {
    struct shard_sim *sim;
    struct sim_run *run;
    struct bank_counters *counters;
    struct client clients[CLIENTS];
    struct transfer transfers[MAX_TRANSFERS];
    unsigned issued;
    size_t acknowledged;
    int64_t balances[ACCOUNTS]; /* of the last audit */
    uint64_t fault_gap_ms, chaos_ms;
    size_t failures; /* of attempts */
};

static struct shard_op account_op(enum shard_op_type type, unsigned account, int64_t amount)
{
    static const char *const names[] = {"a/x", "b/x", "c/x", "d/x"};

    return (struct shard_op){.type = type, .keyspace = BY_HASH + account % 3,
                             .key = {names[account / 3], 3}, .number = amount};
}

/* ---- Clients ---- */

static void end_attempt(struct client *client, sdb_status status)
{
    struct sim_run *run = client->bank->run;

    sim_trace(run, "task %d of transfer %u: %s", client->task, client->transfer,
              status == SDB_OK ? "ok" : sdb_errmsg());
    sdb__shard_scan_free(client->scan);
    client->scan = NULL;
    client->is_busy = false;
    client->bank->failures += status != SDB_OK;
    client->next_ms = run->now_ms + sim_below(run, 20);
    if (status == SDB_OK) client->task = IDLE;
    else if (status != SDB_BUSY && status != SDB_CANCELLED && status != SDB_IN_DOUBT &&
             status != SDB_IO)
        sim_ok(run, status, "a request");
}

static sdb_status note_transfer(struct bank *bank, struct transfer *transfer, sdb_status status,
                                size_t failed)
{
    transfer->was_in_doubt |= status == SDB_IN_DOUBT;
    bank->counters->doubts += status == SDB_IN_DOUBT;
    bank->counters->replays += status == SDB_EXISTS;
    if (status == SDB_EXISTS && !transfer->was_in_doubt)
        sim_fail(bank->run, "a transfer that was reported as not committed has committed");
    if (status == SDB_CONSTRAINT) {
        if (failed != 2) sim_fail(bank->run, "operation %zu has no condition", failed);
        transfer->is_possible = transfer->was_in_doubt;
        bank->counters->refusals++;
        return SDB_OK;
    }
    if (status != SDB_OK && status != SDB_EXISTS) return status;
    transfer->rank = ++bank->acknowledged;
    bank->counters->transfers++;
    return SDB_OK;
}

static void check_audit(struct bank *bank, const struct shard_op *results)
{
    int64_t total = 0;

    for (unsigned i = 0; i < ACCOUNTS; i++) {
        const sdb_slice text = results[i].value;

        if (!sdb__fields_decode_integer(text.data, text.size, &bank->balances[i]) ||
            bank->balances[i] < 0)
            sim_fail(bank->run, "account %u is missing or overdrawn", i);
        total += bank->balances[i];
    }
    if (total != (int64_t)ACCOUNTS * BALANCE) sim_fail(bank->run, "the total is %" PRId64, total);
    bank->counters->audits++;
}

static void on_result(void *context, sdb_status status, const struct shard_op *results,
                      size_t failed)
{
    struct client *client = context;
    struct bank *bank = client->bank;

    if (client->task == TRANSFER)
        status = note_transfer(bank, &bank->transfers[client->transfer], status, failed);
    if (client->task == AUDIT && status == SDB_OK) check_audit(bank, results);
    end_attempt(client, status);
}

static void check_entry(struct client *client, const struct shard_op *entry)
{
    const int key = __builtin_bswap16(get_u16(entry->key.data));
    struct transfer *transfer = &client->bank->transfers[key % MAX_TRANSFERS];

    if (client->is_reverse ? key >= client->last_key : key <= client->last_key)
        sim_fail(client->bank->run, "a scan has key %d after %d", key, client->last_key);
    if (!transfer->is_possible || slice_order(entry->value, (sdb_slice){"1", 1}) != 0)
        sim_fail(client->bank->run, "transfer %d has committed twice, or after its refusal", key);
    transfer->is_in_ledger = true;
    client->found += transfer->rank && transfer->rank <= client->acknowledged;
    client->last_key = key;
}

static void on_page(void *context, sdb_status status, sdb_slice entries, uint64_t count)
{
    struct client *client = context;
    struct bank *bank = client->bank;
    struct field_reader in = {.rest = entries};
    struct shard_op entry;

    while (sdb__shard_read_op(&in, &entry)) check_entry(client, &entry);
    if (client->task == COUNT) client->found += count;
    if (status == SDB_OK) status = sdb__shard_scan_next(client->scan);
    if (status == SDB_OK) return;
    if (status == SDB_END && (client->found < client->acknowledged || client->found > bank->issued))
        sim_fail(bank->run, "a scan has %zu of %zu transfers", client->found, client->acknowledged);
    bank->counters->scans += status == SDB_END;
    end_attempt(client, status == SDB_END ? SDB_OK : status);
}

static sdb_status start_scan(struct client *client, struct shard_host *host)
{
    struct shard_scan_options options = {.keyspace = LEDGER, .limit = UINT64_MAX, .page = on_page,
                                         .context = client};

    client->is_reverse = client->task == SCAN && sim_chance(client->bank->run, 50);
    client->last_key = client->is_reverse ? MAX_TRANSFERS : -1;
    client->acknowledged = client->bank->acknowledged;
    client->found = 0;
    if (client->task == COUNT) options.flags = SHARD_COUNT_ONLY;
    if (client->is_reverse) options.flags = SHARD_REVERSE;
    TRY(sdb__shard_scan_new(host, &options, &client->scan));
    return sdb__shard_scan_next(client->scan);
}

static sdb_status start_attempt(struct client *client, struct shard_host *host)
{
    const struct transfer *transfer = &client->bank->transfers[client->transfer];
    const uint16_t receipt[RECEIPT_BYTES / 2] = {htobe16((uint16_t)client->transfer)};
    struct shard_op ops[ACCOUNTS];

    if (client->task >= SCAN) return start_scan(client, host);
    for (unsigned i = 0; i < ACCOUNTS; i++)
        ops[i] = account_op(client->task == OPEN ? SHARD_ADD : SHARD_GET, i, BALANCE);
    if (client->task != TRANSFER)
        return sdb__shard_transact(host, ops, ACCOUNTS, on_result, client);
    ops[0] = account_op(SHARD_PUT_RECEIPT, transfer->to, 0);
    ops[0].value = (sdb_slice){receipt, sizeof receipt};
    ops[1] = account_op(SHARD_ADD, transfer->to, transfer->amount);
    ops[2] = account_op(SHARD_ADD, transfer->from, -transfer->amount);
    ops[3] = (struct shard_op){SHARD_ADD, LEDGER, {receipt, sizeof *receipt}, .number = 1};
    return sdb__shard_transact(host, ops, 4, on_result, client);
}

static void choose_task(struct bank *bank, struct client *client)
{
    struct transfer *transfer;

    client->task = (enum task)sim_between(bank->run, AUDIT, COUNT);
    if (bank->issued == MAX_TRANSFERS || sim_chance(bank->run, 30)) return;
    client->task = TRANSFER;
    client->transfer = bank->issued++ * LEDGER_STRIDE % MAX_TRANSFERS;
    transfer = &bank->transfers[client->transfer];
    transfer->from = (unsigned)sim_below(bank->run, ACCOUNTS);
    transfer->to = (unsigned)sim_below(bank->run, ACCOUNTS);
    transfer->amount = (int64_t)sim_between(bank->run, 1, BALANCE / 2);
    transfer->is_possible = true;
}

static struct machine *any_machine(struct shard_sim *sim)
{
    return &sim->machines[sim_below(&sim->run, sim->count)];
}

/* Returns whether any client has a task. */
static bool run_clients(struct bank *bank)
{
    bool has_task = false;

    for (struct client *client = bank->clients; client < bank->clients + CLIENTS; client++) {
        const struct machine *machine = any_machine(bank->sim);
        sdb_status status;

        if (client->task == IDLE && bank->sim->base.is_chaos) choose_task(bank, client);
        has_task |= client->task != IDLE;
        if (client->task == IDLE || client->is_busy || client->next_ms > bank->run->now_ms ||
            !shard_sim_is_running(machine) || machine->shards->catalog->keyspace_count < LEDGER)
            continue;
        client->is_busy = true;
        status = start_attempt(client, machine->shards);
        if (status != SDB_OK) end_attempt(client, status);
    }
    return has_task;
}

/* Finishes the tasks in progress, and then runs one more. */
static void complete(struct bank *bank, enum task task)
{
    const uint64_t deadline_ms = bank->run->now_ms + MAX_WAIT_MS;

    while (shard_sim_step(bank->sim, deadline_ms, "the clients") && run_clients(bank)) continue;
    if (sim_is_sound(bank->run)) bank->clients[0].task = task;
    while (shard_sim_step(bank->sim, deadline_ms, "a client") && run_clients(bank)) continue;
}

/* ---- The operator ---- */

static sdb_status create_bank(struct shard_sim *sim, struct shard_catalog *catalog,
                              const struct node_set *nodes)
{
    TRY(sdb__shard_add_groups(catalog, nodes, 3));
    TRY(sdb__shard_add_keyspace(catalog, "hash", SDB_SHARD_HASH, 3));
    TRY(sdb__shard_add_keyspace(catalog, "range", SDB_SHARD_RANGE, 1));
    TRY(sdb__shard_add_keyspace(catalog, "directory", SDB_SHARD_DIRECTORY, 1));
    if (sim->run.seed % 2) return sdb__shard_add_keyspace(catalog, "ledger", SDB_SHARD_HASH, 3);
    return sdb__shard_add_keyspace(catalog, "ledger", SDB_SHARD_RANGE, 1);
}

static sdb_status split_any(struct shard_sim *sim, struct shard_catalog *catalog,
                            const struct node_set *nodes)
{
    struct sharded_keyspace *keyspace = &catalog->keyspaces[sim_below(&sim->run, LEDGER)];
    const uint8_t byte = (uint8_t)(keyspace->id == LEDGER ? sim_below(&sim->run, MAX_TRANSFERS >> 8)
                                                          : sim_between(&sim->run, 'a', 'd'));
    const sdb_slice key = {&byte, 1};
    sdb_shard_map *map = &keyspace->map;
    size_t index = sim_below(&sim->run, map->count);

    (void)nodes;
    if (map->strategy == SDB_SHARD_HASH) return sdb_shard_map_halve(map, index, &index);
    if (map->strategy == SDB_SHARD_RANGE) return sdb_shard_map_split(map, key, &index);
    return sdb_shard_map_directory(map, key, &index);
}

/* It may also cancel a move. */
static sdb_status move_any(struct shard_sim *sim, struct shard_catalog *catalog,
                           const struct node_set *nodes)
{
    const sdb_shard_map *map = &catalog->keyspaces[sim_below(&sim->run, LEDGER)].map;
    struct shard *shard = &map->shards[sim_below(&sim->run, map->count)];

    (void)nodes;
    return sdb__shard_move(catalog, shard, sim_between(&sim->run, 1, catalog->group_count));
}

static sdb_status place_any(struct shard_sim *sim, struct shard_catalog *catalog,
                            const struct node_set *nodes)
{
    const size_t first = sim_below(&sim->run, nodes->count);
    struct node_set chosen = {.count = sim_one_of(&sim->run, 1, 3, 3)};

    if (sim_chance(&sim->run, 25)) {
        TRY(sdb__shard_add_groups(catalog, nodes, 4));
        return sdb__shard_rebalance(catalog, nodes);
    }
    for (size_t i = 0; i < chosen.count; i++)
        chosen.ids[i] = nodes->ids[(first + i) % nodes->count];
    return sdb__shard_place(&catalog->groups[sim_between(&sim->run, 1, catalog->group_count)],
                            &chosen);
}

static sdb_status drop_ledger(struct shard_sim *sim, struct shard_catalog *catalog,
                              const struct node_set *nodes)
{
    (void)sim;
    (void)nodes;
    if (catalog->keyspace_count == LEDGER)
        sdb__shard_drop_keyspace(catalog, &catalog->keyspaces[LEDGER - 1]);
    return SDB_OK;
}

/* ---- Faults ---- */

static void partition(struct shard_sim *sim, size_t victim)
{
    bool cut[SIM_MAX_NODES][SIM_MAX_NODES];

    sim_partition(&sim->run, sim->count, victim, cut);
    for (size_t i = 0; i < sim->count * sim->count; i++) {
        const struct sim_host *from = &sim->machines[i / sim->count].host;
        const struct sim_host *to = &sim->machines[i % sim->count].host;

        if (cut[from->number][to->number] &&
            sdb__netsim_partition(sim->base.network, &from->address, &to->address) != SDB_OK)
            abort();
    }
}

static void inject_fault(struct shard_sim *sim)
{
    enum { KILL, RESTART, KILL_IN_WRITE, PAUSE, SKEW, RESET, PARTITION, HEAL, KINDS = HEAL + 2 };
    struct sim_run *run = &sim->run;
    struct machine *victim = any_machine(sim);
    struct sim_host *host = &victim->host;
    const uint64_t kind = sim_below(run, KINDS);

    if (kind >= PARTITION) sdb__netsim_heal(sim->base.network);
    if (kind == PARTITION) partition(sim, host->number);
    if (!host->loop) return;
    if (kind == KILL && sim_chance(run, 15))
        for (size_t i = 0; i < sim->count; i++) shard_sim_stop(&sim->machines[i], false);
    if (kind <= RESTART) shard_sim_stop(victim, kind == RESTART);
    if (kind == KILL_IN_WRITE && !sdb__sim_is_off(host->disk))
        sdb__sim_power_off_at(host->disk, sdb__sim_steps(host->disk) + sim_between(run, 1, 200));
    if (kind == SKEW)
        sdb__netsim_skew_clock(host->loop, ((int64_t)sim_below(run, 120) - 60) * 1000000000);
    if (kind == RESET)
        sdb__netsim_reset(sim->base.network, &host->address, &any_machine(sim)->host.address);
    if (kind != PAUSE) return;
    sim_trace(run, "pause host %zu", host->number);
    sdb__netsim_pause(host->loop, true);
    host->resume_ms = run->now_ms + sim_below(run, 4 * (uint64_t)HOST_ELECTION_MS);
}

static void end_chaos(struct shard_sim *sim)
{
    sim_trace(&sim->run, "end of chaos");
    sim->base.is_chaos = false;
    sdb__netsim_heal(sim->base.network);
    for (size_t i = 0; i < sim->count; i++) sdb__sim_power_off_at(sim->machines[i].host.disk, 0);
}

static bool step_chaos(void *context)
{
    struct bank *bank = context;
    struct shard_sim *sim = bank->sim;
    const bool goes_on = shard_sim_step(sim, UINT64_MAX, "") && bank->chaos_ms++ < CHAOS_MS;

    if (!goes_on && sim->base.is_chaos) end_chaos(sim);
    if (!goes_on) return false;
    if (!sim_below(bank->run, bank->fault_gap_ms)) inject_fault(sim);
    if (!sim_below(bank->run, 30)) (void)shard_sim_try_edit(sim, move_any);
    if (!sim_below(bank->run, 100)) bank->counters->splits += shard_sim_try_edit(sim, split_any);
    if (!sim_below(bank->run, 400))
        bank->counters->placements += shard_sim_try_edit(sim, place_any);
    (void)run_clients(bank);
    return true;
}

/* ---- The run ---- */

static void wait_for_cleanup(struct shard_sim *sim)
{
    const uint64_t deadline_ms = sim->run.now_ms + 20 * (uint64_t)HOST_ELECTION_MS;

    for (uint32_t group = 1; shard_sim_step(sim, deadline_ms, "leftover rows to be deleted") &&
                             group <= sim->machines[0].shards->catalog->group_count;)
        if (!shard_sim_census(sim, group).leftovers) group++;
}

static void check_balances(struct bank *bank)
{
    complete(bank, SCAN);
    complete(bank, AUDIT);
    for (const struct transfer *at = bank->transfers; at < bank->transfers + MAX_TRANSFERS; at++) {
        if (!at->is_in_ledger) continue;
        bank->balances[at->from] += at->amount;
        bank->balances[at->to] -= at->amount;
    }
    for (unsigned i = 0; i < ACCOUNTS; i++)
        if (bank->balances[i] != BALANCE)
            sim_fail(bank->run, "account %u differs from the ledger", i);
}

void shard_bank_run(struct shard_sim *sim, uint64_t seed, struct bank_counters *counters)
{
    shard_bank_observe(sim, seed, counters, NULL);
}

static struct bank *new_bank(struct shard_sim *sim, uint64_t seed, struct bank_counters *counters)
{
    struct bank *bank = calloc(1, sizeof *bank);

    if (!bank) abort();
    shard_sim_begin(sim, seed);
    bank->sim = sim;
    bank->run = &sim->run;
    bank->counters = counters;
    for (size_t i = 0; i < CLIENTS; i++) bank->clients[i] = (struct client){bank, .task = IDLE};
    return bank;
}

static void run_for_elections(struct bank *bank, unsigned count)
{
    for (unsigned ms = 0; ms < count * HOST_ELECTION_MS &&
                          shard_sim_step(bank->sim, UINT64_MAX, "");
         ms++)
        (void)run_clients(bank);
}

static sdb_status spread_shards(struct shard_sim *sim, struct shard_catalog *catalog,
                                const struct node_set *nodes)
{
    (void)nodes;
    for (uint32_t k = 1; k < LEDGER; k++)
        TRY(sdb__shard_move(catalog, catalog->keyspaces[k].map.shards,
                            (k + sim->run.seed) % catalog->group_count + 1));
    return SDB_OK;
}

void shard_bank_cut_link(struct shard_sim *sim, uint64_t seed, struct bank_counters *counters)
{
    struct bank *bank = new_bank(sim, seed, counters);
    const struct net_address *a = &sim->machines[seed % 3].host.address;
    const struct net_address *b = &sim->machines[(seed + 1) % 3].host.address;
    size_t acknowledged;

    sdb__netsim_set_faults(sim->base.network,
                           &(struct net_sim_faults){.min_delay_ns = NET_MS / 10,
                                                    .max_delay_ns = NET_MS});
    shard_sim_grow(sim, 3);
    shard_sim_settle(sim, create_bank);
    complete(bank, OPEN);
    sim->base.is_chaos = true; /* the clients work, but there are no other faults */
    run_for_elections(bank, 2);
    if (sdb__netsim_partition(sim->base.network, a, b) != SDB_OK ||
        (seed / 3 % 2 == 0 && sdb__netsim_partition(sim->base.network, b, a) != SDB_OK))
        abort();
    run_for_elections(bank, 12);
    bank->failures = 0;
    acknowledged = bank->acknowledged;
    while (shard_sim_step(sim, MAX_WAIT_MS, "an edit") && !shard_sim_try_edit(sim, spread_shards))
        continue;
    run_for_elections(bank, 12);
    if (bank->failures || bank->acknowledged < acknowledged + CLIENTS)
        sim_fail(bank->run, "with a cut link, %zu attempts failed and %zu transfers succeeded",
                 bank->failures, bank->acknowledged - acknowledged);
    end_chaos(sim);
    check_balances(bank);
    shard_sim_end(sim);
    free(bank);
}

void shard_bank_observe(struct shard_sim *sim, uint64_t seed, struct bank_counters *counters,
                        void (*observe)(bank_step_fn *step, void *bank))
{
    struct bank *bank = new_bank(sim, seed, counters);
    struct net_sim_faults faults = {.min_delay_ns = NET_MS / 10};

    faults.max_delay_ns = sim_one_of(bank->run, 1, 1, 3) * NET_MS;
    sdb__netsim_set_faults(sim->base.network, &faults);
    sim->base.disk_delay_ns = sim_one_of(bank->run, 1, 1, 4) * NET_MS;
    sim->base.retained_log_bytes = sim_one_of(bank->run, 8192, 65536, 65536);
    if (observe) sim->base.retained_log_bytes = 1 << 20;
    shard_sim_grow(sim, sim_between(bank->run, 3, 5));
    shard_sim_settle(sim, create_bank);
    complete(bank, OPEN);

    bank->fault_gap_ms = sim_one_of(bank->run, 40, 100, 200);
    sim->base.is_chaos = true;
    if (observe) observe(step_chaos, bank);
    while (step_chaos(bank)) continue;
    complete(bank, COUNT);
    shard_sim_settle(sim, NULL);
    wait_for_cleanup(sim);
    check_balances(bank);
    shard_sim_settle(sim, drop_ledger);
    wait_for_cleanup(sim);

    shard_sim_end(sim);
    counters->kills += sim->run.counters.kills;
    counters->partitions += sim->run.counters.partitions;
    counters->moves += sim->ended.moves;
    counters->cross_commits += sim->ended.cross_commits;
    counters->recoveries += sim->ended.recoveries;
    free(bank);
}
