/* SPDX-License-Identifier: Apache-2.0 */
/*
 * list_appenders.c: transactions of all clients append to a few lists and read them.
 *
 * The checker of tests/histories judges the recorded history, as strictly serializable or as strong
 * snapshot isolation. A read counts only once it is durable, since a crash can still undo it.
 */
#include <sdb/prepared.h>
#include <stdio.h>
#include <string.h>

#include "tests/histories/txn_history.h"
#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/unshared.h"

enum { HOT_LISTS = 4, TXNS_PER_GENERATION = 60, STEPS_MAX = 4, TXNS_MAX = 16384 };
enum { FILLER_LANES = 8 };

struct record {
    struct txn txn;
    struct txn_step steps[STEPS_MAX];
};

struct list_model {
    struct record *records[TXNS_MAX];
    uint32_t count, last_element;
    uint32_t copies; /* a list has each element so many times, which can make it a large value */
    bool is_serializable;
};

/* Returns the stored form of the elements. */
static sdb_slice expand_elements(const struct list_model *model, const uint32_t *elements,
                                 uint32_t count)
{
    const size_t total = (size_t)count * model->copies;
    uint32_t *stored = sim_allocate(total * sizeof *stored);

    for (size_t i = 0; i < total; i++) stored[i] = elements[i / model->copies];
    return slice_of(stored, total * sizeof *stored);
}

/* The elements are copied, with room for one more. */
static bool read_list(const struct list_model *model, struct client *client, sdb_txn *txn,
                      sdb_keyspace *lists, struct txn_step *step)
{
    const size_t width = model->copies * sizeof *step->read;
    sdb_slice value;
    const sdb_status status =
        CALL(client, sdb_get(txn, lists, slice_of(&step->key, sizeof step->key), &value));

    if (status < 0) return false;
    if (status == SDB_NOTFOUND) value = slice_of("", 0);
    if (value.size % width) sim_fail("a list has a part of an element");
    step->count = (uint32_t)(value.size / width);
    uint32_t *elements = sim_allocate((step->count + 1) * sizeof *elements);

    for (uint32_t i = 0; i < step->count; i++) {
        const uint8_t *at = (const uint8_t *)value.data + i * width;

        memcpy(&elements[i], at, sizeof *elements);
        if (memcmp(at, at + sizeof *elements, width - sizeof *elements) != 0)
            sim_fail("the copies of a list's element differ");
    }
    step->read = elements;
    return true;
}

static bool append_element(struct worker *worker, sdb_txn *txn, sdb_keyspace *lists,
                           struct txn_step *step)
{
    struct list_model *model = worker->model;
    const sdb_slice key = slice_of(&step->key, sizeof step->key);
    struct txn_step old = {.key = step->key};

    step->f = TXN_APPEND;
    step->value = ++model->last_element;
    if (model->is_serializable && sim_flag("merges", 70) &&
        !sim_one_in(model->copies > 1 ? 8 : 2))
        return SUCCEEDS(worker->client, sdb_merge(txn, lists, SDB_MERGE_APPEND, key,
                                                  expand_elements(model, &step->value, 1)));
    if (!read_list(model, worker->client, txn, lists, &old)) return false;
    ((uint32_t *)old.read)[old.count++] = step->value;
    return SUCCEEDS(worker->client,
                    sdb_put(txn, lists, key, expand_elements(model, old.read, old.count)));
}

/* Writes keys between the lists, so that the commit is large and others meet it halfway. */
static bool add_filler(struct client *client, sdb_txn *txn, sdb_keyspace *lists, uint32_t first_key)
{
    const uint32_t lane = (uint32_t)sim_below(FILLER_LANES);

    for (uint32_t left = (uint32_t)sim_scale(16, 400); left; left--) {
        const uint32_t key[] = {first_key + left % HOT_LISTS, lane, left};

        if (!SUCCEEDS(client, sdb_put(txn, lists, slice_of(key, sizeof key), slice_of("", 0))))
            return false;
    }
    return true;
}

static struct record *new_record(struct list_model *model)
{
    struct record *record = sim_allocate(sizeof *record);

    if (model->count == TXNS_MAX) sim_fail("the history has too many transactions");
    record->txn = (struct txn){model->count, OUTCOME_FAIL, next_moment(), PLACE_NEVER,
                               .steps = record->steps};
    model->records[model->count++] = record;
    return record;
}

/* A transaction that stays prepared locks its lists until the next generation replaces them. */
static sdb_status prepare_and_commit(struct client *client, sdb_txn *txn,
                                     const struct record *record)
{
    sdb_status status;
    char name[24];

    (void)snprintf(name, sizeof name, "T%d", (int)record->txn.process);
    status = CALL(client, sdb_txn_prepare(txn, name));
    if (status != SDB_OK) return status;
    client_sleep(client, sim_scale(SIM_US, 100 * SIM_MS));
    return CALL(client, sdb_prepared_commit(client->db, name)) == SDB_OK ? SDB_OK : SDB_IN_DOUBT;
}

static void commit_record(struct client *client, sdb_txn *txn, struct record *record, bool writes)
{
    sdb_status status;

    if (may_lose_commits()) sdb_txn_set_durability(txn, SDB_DURABILITY_FULL);
    if (writes) record->txn.outcome = OUTCOME_INFO;
    status = writes && prepares_transactions() && sim_one_in(8)
                 ? prepare_and_commit(client, txn, record) : CALL(client, sdb_txn_commit(txn));
    const uint64_t ended = next_moment();

    if (status == SDB_OK && !writes) status = CALL(client, sdb_sync(client->db));
    sim_trace("T%d, which %s: %s", (int)record->txn.process, writes ? "writes" : "only reads",
              sdb_status_name(status));
    if (is_in_doubt(status)) return;
    record->txn.outcome = status == SDB_OK ? OUTCOME_OK : OUTCOME_FAIL;
    /* A transaction that only reads is local, so it has no place in real time. */
    if (reads_may_lag && !writes) record->txn.call = 0;
    else record->txn.ret = ended;
}

static void run_transaction(struct worker *worker)
{
    struct list_model *model = worker->model;
    struct client *client = worker->client;
    const uint32_t first_key = model->count / TXNS_PER_GENERATION * HOT_LISTS;
    const unsigned flags = sim_one_in(4) ? SDB_TXN_READ
                           : SDB_TXN_WRITE | (model->is_serializable ? SDB_TXN_SERIALIZABLE : 0);
    sdb_keyspace *lists = find_keyspace(client, "lists");
    struct record *record = new_record(model);
    bool is_ok = true, writes = false;
    sdb_txn *txn;

    if (!lists || !SUCCEEDS(client, (sim_one_in(2) ? sdb_txn_begin : begin_lazily)(
                                        client->db, flags, &txn)))
        return;
    for (uint64_t left = 1 + sim_below(STEPS_MAX); is_ok && left; left--) {
        struct txn_step *step = &record->steps[record->txn.count++];
        const bool appends = flags != SDB_TXN_READ && sim_one_in(2);

        step->key = first_key + (uint32_t)sim_below(HOT_LISTS);
        is_ok = appends ? append_element(worker, txn, lists, step)
                        : read_list(model, client, txn, lists, step);
        writes |= appends;
        if (sim_one_in(4))
            client_sleep(client, sim_scale(SIM_US, sim_one_in(10) ? SIM_SECOND : SIM_MS));
    }
    if (is_ok && writes && sim_flag("large_list_commits", 50) && sim_one_in(4))
        is_ok = add_filler(client, txn, lists, first_key);
    if (is_ok) commit_record(client, txn, record, writes);
    else sdb_txn_abort(txn);
}

/* ---- the verdict ---- */

static void read_all_lists(struct list_model *model, struct client *client)
{
    const uint32_t count = (model->count / TXNS_PER_GENERATION + 1) * HOT_LISTS;
    sdb_keyspace *lists = find_keyspace(client, "lists");

    for (uint32_t key = 0; key < count; key++) {
        struct record *record = new_record(model);
        sdb_txn *txn;

        REQUIRE(sdb_txn_begin(client->db, SDB_TXN_READ, &txn));
        record->steps[record->txn.count++].key = key;
        if (!read_list(model, client, txn, lists, record->steps))
            sim_fail("a list cannot be read");
        sdb_txn_abort(txn);
        record->txn.outcome = OUTCOME_OK;
        record->txn.ret = next_moment();
    }
}

static void judge_history(void *context, struct client *client)
{
    struct list_model *model = context;
    const struct level level = {model->is_serializable ? SERIALIZABLE : SNAPSHOT_ISOLATION,
                                STRENGTH_REALTIME};
    struct txn_history history = {.arena.allocator = &sdb__mem_default,
                                  .pairs.arena.allocator = &sdb__mem_default};
    struct findings findings = {0};

    read_all_lists(model, client);
    for (uint32_t i = 0; i < model->count; i++) {
        struct record *record = model->records[i];

        for (uint32_t j = 0; record->txn.outcome != OUTCOME_OK && j < record->txn.count; j++)
            record->steps[j] = (struct txn_step){record->steps[j].f, record->steps[j].key,
                                                 .value = record->steps[j].value};
        txn_history_add(&history, &record->txn);
    }
    if (!txn_history_index(&history)) sim_fail("the history is malformed: %s", history.error);
    check_list_append(&history, &findings);
    if (!findings_allow(&findings, level))
        sim_fail("the history of lists breaks its isolation level:\n%.*s", (int)findings.text.size,
                 (const char *)findings.text.data);
    findings_done(&findings);
    txn_history_done(&history);
    sim_count("judged histories");
}

static void *create_lists(struct client *client)
{
    struct list_model *model = sim_allocate(sizeof *model);

    model->is_serializable = sim_flag("serializable_lists", 50);
    model->copies = sim_flag("large_lists", 40) ? (uint32_t)sim_scale(50, 500) : 1;
    create_keyspace(client, "lists");
    return model;
}

const struct activity list_appenders = {
    "appenders", 0, 2, .writes = true, .needs_writable = true, .create = create_lists,
    .step = run_transaction, .conclude = judge_history};
