/* SPDX-License-Identifier: Apache-2.0 */
/* range_readers.c: reads the ranges in snapshots, short and long, and without a transaction. */
#include <inttypes.h>
#include <sdb/async.h>
#include <string.h>

#include "index/kv/core/txn_expiry.h"
#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/range_model.h"

enum { BURST_READS = 40, QUEUE_DEPTH = 4 };

struct snapshot_view {
    struct range_model *model;
    struct client *client;
    uint64_t moment, time_ms;
    sdb_txn *txn;
    unsigned range_count;
    const struct version *versions[RANGES_MAX]; /* those that it has read */
};

/* ---- snapshots ---- */

static bool read_head(struct snapshot_view *s, unsigned number, struct range_view *out_view)
{
    struct range *range = &s->model->ranges[number];
    sdb_keyspace *keyspace = find_keyspace(s->client, range_space_name(s->model, number));
    const struct version *version;
    struct key room;
    sdb_slice value;
    sdb_status status;

    if (!keyspace) return false;
    status = READ(s->client,
                  sdb_get(s->txn, keyspace, range_key(s->model, number, HEAD_KEY, &room), &value));
    if (status < 0) return false;
    version = version_of_head(s->model, s->client, number, status == SDB_OK ? &value : NULL);
    if (version->number < range_read_floor(range, s->moment))
        sim_fail("%s: a snapshot has version %u of range %u, but %u was seen before it began",
                 s->client->name, version->number, number, range_read_floor(range, s->moment));
    if (s->versions[number] && s->versions[number] != version)
        sim_fail("%s: a snapshot had version %u of range %u, and now has %u", s->client->name,
                 s->versions[number]->number, number, version->number);
    s->versions[number] = version;
    if (s->client->is_live) range_mark_seen(range, version->number);
    *out_view = (struct range_view){s->model, s->client, s->txn, keyspace, number, version->entries,
                                    s->time_ms};
    return true;
}

/* The versions of all ranges must belong to one point in the order of commits. */
static bool check_consistency(struct snapshot_view *s)
{
    sdb_keyspace *counters = find_keyspace(s->client, "counter");
    uint64_t expected = 0, found = 0;
    struct range_view view;
    sdb_slice value;
    sdb_status status;

    s->range_count = s->model->range_count;
    for (unsigned i = 0; i < s->range_count; i++)
        if (!read_head(s, i, &view)) return false;
    for (unsigned i = 0; i < s->range_count; i++) {
        expected += s->versions[i]->counted;
        for (unsigned j = 0; j < s->range_count; j++)
            if (s->versions[j]->number < s->versions[i]->after[j])
                sim_fail(
                    "%s: a snapshot has version %u of range %u, but not the earlier %u of range %u",
                    s->client->name, s->versions[i]->number, i, s->versions[i]->after[j], j);
    }
    if (!counters) return false;
    status = CALL(s->client, sdb_get(s->txn, counters, slice_of("n", 1), &value));
    if (status == SDB_OK && value.size == sizeof found) memcpy(&found, value.data, sizeof found);
    if (status >= 0 && found != expected)
        sim_fail("%s: the shared counter is %" PRIu64 ", not %" PRIu64, s->client->name, found,
                 expected);
    return status >= 0;
}

bool verify_ranges(void *model, struct client *client, uint64_t moment)
{
    struct snapshot_view s = {model, client, .moment = moment};
    struct range_view view;
    bool is_ok;

    if (!begin_at_known_time(model, client, SDB_TXN_READ, &s.txn, &s.time_ms)) return false;
    is_ok = check_consistency(&s);
    for (unsigned i = 0; is_ok && i < s.range_count; i++)
        is_ok = read_head(&s, i, &view) && check_scan(&view);
    sdb_txn_abort(s.txn);
    return is_ok;
}

static bool read_something(struct snapshot_view *s)
{
    const struct version *newest = s->model->newest;
    const bool follows = newest && sim_one_in(2);
    struct range_view view;

    if (sim_one_in(8)) return check_consistency(s);
    if (!read_head(s, follows ? newest->range : (unsigned)sim_below(s->model->range_count), &view))
        return false;
    switch (sim_below(8)) {
    case 0: return check_scan(&view);
    case 1: return check_count(&view);
    case 2: return check_walk(&view);
    default:
        return check_get(&view, follows ? newest->hot_keys[sim_below(4)]
                                        : (unsigned)sim_below(s->model->key_count));
    }
}

/* Most snapshots begin around a commit. Some stay open across many, and across faults. */
static void read_snapshot(struct worker *worker)
{
    const uint64_t hold_ns = (uint64_t)sim_knob_scale("hold_ms", 1, 4000) * SIM_MS;
    const bool is_long = sim_one_in(4);
    struct snapshot_view s = {worker->model, .client = worker->client};

    (void)sim_await(&world->commit_signal, sim_scale(10 * SIM_MS, SIM_SECOND));
    sim_sleep(sim_scale(1, SIM_MS));
    s.moment = next_moment();
    if (!s.model->range_count ||
        !begin_at_known_time(s.model, s.client, SDB_TXN_READ, &s.txn, &s.time_ms))
        return;
    for (uint64_t left = sim_scale(1, 12); left && client_goes_on(s.client); left--) {
        if (is_long && sim_one_in(2)) client_sleep(s.client, sim_below(hold_ns));
        if (!read_something(&s)) break;
    }
    sdb_txn_abort(s.txn);
    sim_count("snapshots");
}

const struct activity snapshot_readers = {"readers", 0, 2, .shares_with = &range_writers,
                                          .step = read_snapshot};

/* ---- reads without a transaction ---- */

struct point_read {
    unsigned range, index;
    uint64_t moment, from_ms;
    struct key key_room;
    uint8_t value[VALUE_BYTES_MAX];
};

/* A guest learns its owner's time only through a transaction. Returns 0 if that fails. */
static uint64_t read_expiry_clock(sdb_db *db)
{
    sdb_txn *txn;
    uint64_t time_ms;

    if (sdb_txn_begin(db, SDB_TXN_READ, &txn) != SDB_OK) return 0;
    time_ms = sdb__txn_expiry_ms(txn);
    sdb_txn_abort(txn);
    return time_ms;
}

static sdb_slice begin_point_read(const struct worker *worker, const struct version *version,
                                  struct point_read *read)
{
    const struct range_model *model = worker->model;

    read->from_ms = model->has_expiry ? read_expiry_clock(worker->client->db) : 0;
    read->range = version->range;
    read->index = sim_one_in(8)   ? HEAD_KEY
                  : sim_one_in(8) ? (unsigned)sim_below(model->key_count)
                                  : version->hot_keys[sim_below(4)];
    read->moment = next_moment();
    return range_key(model, read->range, read->index, &read->key_room);
}

static bool could_give(const struct version *version, const struct point_read *read,
                       const sdb_slice *value)
{
    if (!version->is_offered) return false;
    if (read->index == HEAD_KEY) return value ? value_id(*value) == version->id : !version->number;
    const struct entry entry = version->entries[read->index];

    return value ? entry_is_live(entry, read->from_ms) && entry_matches(entry, *value)
                 : !entry_is_live(entry, sim_unix_ms());
}

/* The answer must be that of a version that was current at some time during the read. */
static void judge_point_read(struct worker *worker, struct point_read *read, sdb_status status,
                             size_t size)
{
    struct range *range = &((struct range_model *)worker->model)->ranges[read->range];
    const sdb_slice value = slice_of(read->value, status == SDB_OK ? size : 0);
    const uint32_t floor = range_read_floor(range, read->moment);

    if (judge_read(worker->client, "a read without a transaction", status) < 0) return;
    if (read->from_ms && !client_leads(worker->client)) { /* it may have its leader's time now */
        const uint64_t now_ms = read_expiry_clock(worker->client->db);

        if (now_ms < read->from_ms) read->from_ms = now_ms;
    }
    for (uint32_t number = floor; number < range->count; number++) {
        if (!could_give(range->chain[number], read, status == SDB_OK ? &value : NULL)) continue;
        range_mark_seen(range, number);
        return;
    }
    sim_fail(
        "%s: a read of key %u in range %u got %s %u of %zu bytes, "
        "which no version from %u to %u has",
        worker->client->name, read->index, read->range, status == SDB_OK ? "value" : "no value",
        value_id(value), value.size, floor, range->count - 1);
}

static void read_through_queue(struct worker *worker, const struct version *version,
                               sdb_keyspace *keyspace)
{
    struct point_read reads[QUEUE_DEPTH];
    sdb_get_result results[QUEUE_DEPTH];
    sdb_get_queue *queue;
    unsigned count = 0;

    if (!SUCCEEDS(worker->client, sdb_get_queue_open(worker->client->db, QUEUE_DEPTH, &queue)))
        return;
    for (struct point_read *r = reads; r < reads + QUEUE_DEPTH; r++)
        (void)SUCCEEDS(worker->client,
                       sdb_get_async(queue, keyspace, begin_point_read(worker, version, r),
                                     r->value, sizeof r->value, r));
    if (SUCCEEDS(worker->client,
                 sdb_get_queue_wait(queue, results, QUEUE_DEPTH, QUEUE_DEPTH, &count)))
        for (unsigned i = 0; i < count; i++)
            judge_point_read(worker, results[i].tag, results[i].status, results[i].size);
    sdb_get_queue_close(queue);
}

/* Reads the keys of a commit while it is under way. */
static void read_points(struct worker *worker)
{
    const struct range_model *model = worker->model;
    const uint64_t gap_ns =
        reads_may_lag ? sim_scale(20 * SIM_US, SIM_MS) : sim_scale(1, 100 * SIM_US);
    const struct version *version;
    sdb_keyspace *keyspace;
    struct point_read read;

    (void)sim_await(&world->commit_signal, SIM_SECOND);
    version = model->newest;
    keyspace =
        version ? find_keyspace(worker->client, range_space_name(model, version->range)) : NULL;
    if (!keyspace) return;
    if (sim_one_in(10)) read_through_queue(worker, version, keyspace);
    for (unsigned i = 0; i < BURST_READS && (i < 2 || !version_seen_here(version)); i++) {
        size_t size = 0;
        const sdb_status status = sdb_get_copy(keyspace, begin_point_read(worker, version, &read),
                                               read.value, sizeof read.value, &size);

        judge_point_read(worker, &read, status, size);
        if (status < 0) return;
        sim_sleep(sim_below(gap_ns));
    }
}

const struct activity point_readers = {"point_readers", 0, 2, .shares_with = &range_writers,
                                       .step = read_points};
