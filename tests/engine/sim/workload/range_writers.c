/* SPDX-License-Identifier: Apache-2.0 */
/* range_writers.c: commits versions of a range in transactions, batches, loads or two phases. */
#include <sdb/prepared.h>
#include <sdb/txn.h>
#include <stdio.h>
#include <string.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/range_model.h"

enum { SPARE_RANGES = 16 }; /* one for each writer that can exist at a time */

struct writer {
    struct range_model *model;
    struct client *client;
    struct range *range; /* or NULL */
    unsigned number;
    sdb_keyspace *keyspace;
    bool is_current; /* the last version of the chain is the one in the database */
};

static struct version *new_version(struct range_model *model, unsigned range,
                                   const struct version *parent)
{
    const size_t size = model->key_count * sizeof(struct entry);
    struct version *version = sim_allocate(sizeof *version);

    if (model->version_count == VERSIONS_MAX) sim_fail("the model has too many versions");
    *version = (struct version){model->version_count, range, .parent = parent};
    model->versions[model->version_count++] = version;
    version->entries = sim_allocate(size);
    if (!parent) return version;
    version->number = parent->number + 1;
    version->counted = parent->counted;
    memcpy(version->entries, parent->entries, size);
    return version;
}

static void name_prepared(const struct version *version, char out_name[32])
{
    (void)snprintf(out_name, 32, "version %u", version->id);
}

/* ---- taking over a range ---- */

static void take_range(struct writer *w)
{
    struct range_model *model = w->model;

    for (w->number = 0; w->number < model->range_count; w->number++) {
        struct range *range = &model->ranges[w->number];
        const struct version *last = range->chain[range->count - 1];

        if (range->is_retired || sim_process_is_alive(range->writer)) continue;
        range->is_retired = last->is_blind && !last->confirmed_moment && !last->is_settled;
        if (!range->is_retired) break;
    }
    if (w->number == RANGES_MAX) sim_fail("the model has too many ranges");
    w->range = &model->ranges[w->number];
    w->range->writer = sim_process_self();
    w->is_current = w->number == model->range_count;
    if (!w->is_current) return;
    w->range->chain[w->range->count++] = new_version(model, model->range_count++, NULL);
    w->range->chain[0]->is_offered = true;
}

static void release_range(struct writer *w)
{
    if (w->range) w->range->writer = NULL;
    w->range = NULL;
}

/* A prepared version may be offered again, after a power loss has taken what it first followed. */
static void offer(struct range_model *model, struct version *version)
{
    for (unsigned i = 0; i < model->range_count; i++) {
        const uint16_t confirmed = (uint16_t)range_last_confirmed(&model->ranges[i]);

        if (!version->is_offered || confirmed < version->after[i]) version->after[i] = confirmed;
    }
    version->is_offered = true;
    model->newest = version;
    sim_trace("commit version %u (id %u) of range %u", version->number, version->id,
              version->range);
    sim_signal(&world->commit_signal);
}

static void acknowledge(struct writer *w, struct version *version, bool is_durable, uint64_t began)
{
    range_confirm(w->range, version->number);
    version->is_durable |= is_durable;
    if (is_durable) note_durable(began);
    sim_count("commits");
}

/* Commits or aborts a transaction that may be prepared. False: try again. */
static bool finish_prepared(struct writer *w, struct version *version, bool commits)
{
    const bool must_exist = version->is_surely_prepared;
    const uint64_t began = next_moment();
    sdb_status status;
    char name[32];

    name_prepared(version, name);
    version->is_surely_prepared = false;
    if (commits) offer(w->model, version);
    status = commits ? CALL(w->client, sdb_prepared_commit(w->client->db, name))
                     : CALL(w->client, sdb_prepared_abort(w->client->db, name));
    if (status == SDB_NOTFOUND && must_exist)
        sim_fail("%s: the prepared transaction '%s' is gone", w->client->name, name);
    if (status == SDB_OK && commits) acknowledge(w, version, true, began);
    return status >= 0;
}

/* Finds out which versions in doubt were committed, and keeps the others from coming late. */
static bool resolve_doubts(struct writer *w)
{
    struct version *last = w->range->chain[w->range->count - 1], *found = NULL;
    const uint32_t floor = range_read_floor(w->range, next_moment());
    struct key room;
    const sdb_slice head = range_key(w->model, w->number, HEAD_KEY, &room);
    sdb_status status;
    sdb_slice value;
    sdb_txn *txn;

    if (last->is_prepared && !finish_prepared(w, last, sim_one_in(2))) return false;
    if (!SUCCEEDS(w->client, sdb_txn_begin(w->client->db, SDB_TXN_WRITE, &txn))) return false;
    status = CALL(w->client, sdb_get(txn, w->keyspace, head, &value));
    if (status >= 0)
        found = version_of_head(w->model, w->client, w->number, status == SDB_OK ? &value : NULL);
    if (found && found->number < floor)
        sim_fail("%s: a writer finds version %u of range %u, but %u was seen before",
                 w->client->name, found->number, w->number, floor);
    if (!found || !SUCCEEDS(w->client, sdb_put(txn, w->keyspace, head,
                                               slice_of(&found->id, sizeof found->id)))) {
        sdb_txn_abort(txn);
        return false;
    }
    sdb_txn_set_durability(txn, SDB_DURABILITY_FULL);
    if (!SUCCEEDS(w->client, sdb_txn_commit(txn))) return false;
    if (range_floor(w->range, next_moment()) > found->number)
        sim_fail("%s: a transaction has overwritten a later commit of range %u without a conflict",
                 w->client->name, w->number);
    w->range->count = found->number + 1;
    range_confirm(w->range, found->number);
    found->is_durable = true;
    return true;
}

/* ---- committing ---- */

static void conclude_commit(struct writer *w, struct version *version, sdb_status status)
{
    if (status == SDB_OK) return;
    if (is_in_doubt(status)) {
        sim_count("commits in doubt");
        w->is_current = false;
        if (version->is_blind) release_range(w);
        return;
    }
    if (range_floor(w->range, next_moment()) == version->number)
        sim_fail("%s: a commit returned %s, but was visible", w->client->name,
                 sdb_status_name(status));
    w->range->count--;
}

static void commit(struct writer *w, sdb_txn *txn, struct version *version)
{
    const bool is_durable = choose_durability(txn);
    const uint64_t began = next_moment();
    sdb_status status;

    w->range->chain[w->range->count++] = version;
    offer(w->model, version);
    status = CALL(w->client, sdb_txn_commit(txn));
    if (status == SDB_OK) acknowledge(w, version, is_durable, began);
    conclude_commit(w, version, status);
}

static void commit_in_two_phases(struct writer *w, sdb_txn *txn, struct version *version)
{
    sdb_status status;
    char name[32];

    name_prepared(version, name);
    version->is_prepared = true;
    w->range->chain[w->range->count++] = version;
    status = CALL(w->client, sdb_txn_prepare(txn, name));
    conclude_commit(w, version, status);
    if (status != SDB_OK) return;
    version->is_surely_prepared = true;
    sim_count("prepared transactions");
    client_sleep(w->client, sim_scale(SIM_US, SIM_SECOND));
    /* A reader on another member may confirm a commit that is still in doubt on this one. */
    w->is_current = finish_prepared(w, version, !sim_one_in(4)) && version->confirmed_moment != 0;
}

static bool add_head(struct writer *w, sdb_txn *txn, struct version *version)
{
    const uint64_t one = 1;
    struct key room;
    sdb_keyspace *counters;

    if (!SUCCEEDS(w->client,
                  sdb_put(txn, w->keyspace, range_key(w->model, w->number, HEAD_KEY, &room),
                          slice_of(&version->id, sizeof version->id))))
        return false;
    if (!sim_flag("shared_counter", 60) || sim_one_in(2)) return true;
    version->counted++;
    counters = find_keyspace(w->client, "counter");
    return counters && SUCCEEDS(w->client, sdb_merge(txn, counters, SDB_MERGE_ADD, slice_of("n", 1),
                                                     slice_of(&one, sizeof one)));
}

static void write_transaction(struct writer *w, struct version *version)
{
    const unsigned flags = version->is_blind ? SDB_TXN_BATCH
                           : sim_one_in(3)   ? SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE : SDB_TXN_WRITE;
    struct range_view view = {w->model, w->client, .keyspace = w->keyspace, .range = w->number,
                              .entries = version->entries};

    if (!begin_at_known_time(w->model, w->client, flags, &view.txn, &view.time_ms)) return;
    if (!make_changes(w->model, &view, version) || !add_head(w, view.txn, version) ||
        sim_one_in(30)) {
        sdb_txn_abort(view.txn);
        return;
    }
    if (sim_one_in(20)) client_sleep(w->client, sim_scale(SIM_MS, 2 * SIM_SECOND));
    if (!version->is_blind && prepares_transactions() && sim_one_in(6))
        commit_in_two_phases(w, view.txn, version);
    else
        commit(w, view.txn, version);
}

static void write_load(struct writer *w, struct version *version)
{
    struct key room;
    sdb_load *load;
    sdb_status status;

    version->is_load = true;
    if (!SUCCEEDS(w->client, sdb_load_begin(w->keyspace, &load))) return;
    if (!make_load(w->model, w->client, load, version) ||
        !SUCCEEDS(w->client, sdb_load_put(load, range_key(w->model, w->number, HEAD_KEY, &room),
                                          slice_of(&version->id, sizeof version->id)))) {
        sdb_load_abort(load);
        return;
    }
    w->range->chain[w->range->count++] = version;
    offer(w->model, version);
    status = CALL(w->client, sdb_load_commit(load));
    if (status == SDB_OK) acknowledge(w, version, false, 0);
    if (status == SDB_OK) sim_count("loads");
    conclude_commit(w, version, status);
}

static void write_step(struct worker *worker)
{
    struct writer *w = worker->state;
    struct version *version;
    const char *space;

    if (!w) {
        w = worker->state = sim_allocate(sizeof *w);
        *w = (struct writer){worker->model, .client = worker->client};
    }
    if (!w->range) take_range(w);
    space = range_space_name(w->model, w->number);
    w->keyspace = find_keyspace(w->client, space);
    if (!w->keyspace) return;
    if (!w->is_current) w->is_current = resolve_doubts(w);
    if (!w->is_current) return;
    version = new_version(w->model, w->number, w->range->chain[w->range->count - 1]);
    version->is_blind = w->model->range_count + SPARE_RANGES < RANGES_MAX && sim_one_in(3);
    if (version->is_blind && keyspace_is_lsm(space) && sim_flag("loads", 50) && sim_one_in(6))
        write_load(w, version);
    else
        write_transaction(w, version);
}

static void leave_range(struct worker *worker)
{
    if (worker->state) release_range(worker->state);
}

/* A writer that does not lead hands its range over to the leader's writers. */
static void write_or_hand_over(struct worker *worker)
{
    write_step(worker);
    if (!client_leads(worker->client)) leave_range(worker);
}

/* Errors are plausible one by one, but without faults they must not be the rule. */
static void require_commits(void *context, struct client *client)
{
    const struct range_model *model = context;
    uint32_t committed = 0;

    for (unsigned i = 0; i < model->range_count; i++)
        committed += range_last_confirmed(&model->ranges[i]);
    if (!sim_flag("faults", 85) && !sim_flag("final_crash", 30) && !prepares_transactions() &&
        world->topology == TOPOLOGY_ONE_FILE && committed + 20 < model->version_count / 4)
        sim_fail("%s: without any fault, only %u of %u transactions were committed", client->name,
                 committed, model->version_count);
}

static void *create_ranges(struct client *client)
{
    struct range_model *model = sim_allocate(sizeof *model);

    model->key_count = (unsigned)sim_knob_scale("keys", 4, 2000);
    model->space_count = (unsigned)sim_knob("keyspaces", 1, SPACES_MAX);
    model->has_expiry = sim_flag("expiry", 30) && !has_clock_steps(); /* it assumes one clock */
    model->has_long_keys = sim_flag("long_keys", 30);
    for (unsigned i = 0; i < model->space_count; i++)
        create_keyspace(client, range_space_name(model, i));
    create_keyspace(client, "counter");
    return model;
}

const struct activity range_writers = {
    "writers", 1, 3, .writes = true, .needs_writable = true, .create = create_ranges,
    .step = write_or_hand_over, .leave = leave_range, .verify = verify_ranges,
    .lose_power = ranges_lose_power,
    .conclude = require_commits};
