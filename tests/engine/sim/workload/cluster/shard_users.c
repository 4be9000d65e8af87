/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shard_users.c: transactions, reads and scans of a sharded keyspace, beside splits and moves.
 *
 * A page is a few counters, which are spread over the shards. Each update adds 1 to a digit of its
 * own, in base 4, of some counters of a page. So a value shows which updates it has, and how often.
 * A read must have each update that was acknowledged or seen before it began, and none that was
 * refused. A transaction must see an update on all of its counters or on none.
 */
#include <inttypes.h>
#include <sdb/shard_client.h>
#include <stdlib.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/cluster/http_session.h"

#define KEYSPACE "sharded"
#define KEYSPACE_TARGET "/v1/shards/keyspaces/" KEYSPACE
#define PROBE_TARGET "/v1/shards/keyspaces/" SHARDED_PROBE_KEYSPACE
#define KEY_SUFFIX "." SECRET_TEXT
#define SETTLE_POLL_NS (100 * SIM_MS)

enum { COUNTERS = 6, UPDATES_PER_PAGE = 12, PAGES_MAX = 256, DIGIT_BITS = 2, KEY_BYTES = 24 };
enum { ALL_COUNTERS = (1 << COUNTERS) - 1, REPLICAS = 3, SETTLE_POLLS = 100, RETRIES = 2 };

struct update {
    unsigned counters;       /* a bit for each; 0 until it has begun */
    uint64_t certain_moment; /* when it was first known to be committed; or 0 */
    bool is_refused;
};

struct shard_model {
    bool is_created;
    unsigned update_count;
    struct update updates[PAGES_MAX * UPDATES_PER_PAGE];
};

/* What one request has shown of a page. */
struct page_view {
    unsigned page, counters;
    uint64_t moment; /* when it began */
    bool is_atomic;
    uint64_t values[COUNTERS];
};

static bool is_by_range(void)
{
    return sim_flag("range_shards", 50);
}

static unsigned group_count(void)
{
    return (unsigned)sim_knob("shard_groups", 2, 3);
}

static unsigned first_shard_count(void)
{
    return is_by_range() ? 1 : 2 * group_count();
}

static unsigned page_count(const struct shard_model *model)
{
    return model->update_count / UPDATES_PER_PAGE + 1;
}

/* Keys are ordered by counter first, so that ranges divide a page too. */
static sdb_slice counter_key(unsigned page, unsigned counter, char room[KEY_BYTES])
{
    return slice_of(room, (size_t)snprintf(room, KEY_BYTES, "%u%03u" KEY_SUFFIX, counter, page));
}

static uint64_t parse_counter(sdb_slice text)
{
    int64_t value = 0;

    if (text.data && !sdb__fields_decode_integer(text.data, text.size, &value))
        sim_fail("a sharded counter has the value %.*s", (int)text.size, (const char *)text.data);
    return (uint64_t)value;
}

static void check_view(struct shard_model *model, const struct page_view *view)
{
    for (unsigned digit = 0; digit < UPDATES_PER_PAGE; digit++) {
        const unsigned number = view->page * UPDATES_PER_PAGE + digit;
        struct update *update = &model->updates[number];
        const unsigned expected = update->counters & view->counters;
        unsigned found = 0;

        for (unsigned c = 0; c < COUNTERS; c++) {
            const unsigned times = view->values[c] >> DIGIT_BITS * digit & ((1 << DIGIT_BITS) - 1);

            if (times > 1) sim_fail("the sharded update %u was applied %u times", number, times);
            found |= times << c;
        }
        if (found & ~expected || (found && update->is_refused))
            sim_fail("the sharded update %u is visible, but was refused or not made", number);
        if (found != expected && update->certain_moment && update->certain_moment < view->moment)
            sim_fail("the sharded update %u is missing, although it was committed", number);
        if (found != expected && found && view->is_atomic)
            sim_fail("a transaction has seen a part of the sharded update %u", number);
        if (found && !update->certain_moment) update->certain_moment = next_moment();
    }
}

/* ---- data ---- */

/* Applies `op` to the counters of the view, and checks its results. */
static sdb_status transact(struct shard_model *model, struct http_session *session,
                           struct page_view view, sdb_shard_op op, const char *idempotency_key)
{
    char keys[COUNTERS][KEY_BYTES];
    sdb_shard_op ops[COUNTERS];
    unsigned counters[COUNTERS], count = 0;

    op.keyspace = KEYSPACE;
    for (unsigned i = 0; i < COUNTERS; i++) { /* the order varies, but not in a retry */
        counters[count] = (view.page + view.counters + i) % COUNTERS;
        if (!(view.counters >> counters[count] & 1)) continue;
        op.key = counter_key(view.page, counters[count], keys[count]);
        ops[count++] = op;
    }
    view.is_atomic = true;
    view.moment = next_moment();
    http_begin(session);
    const sdb_status status =
        sdb_shard_transact(session->connection, ops, count, idempotency_key, NULL);

    sim_trace("sharded transaction on page %u, adding %#" PRIx64 ", on machine %u: %s %s",
              view.page, (uint64_t)op.by, session->machine, sdb_status_name(status),
              status < 0 ? sdb_errmsg() : "");
    if (status == SDB_NOTFOUND) sim_fail("the sharded keyspace is missing: %s", sdb_errmsg());
    if (http_judge(session, status) != SDB_OK) return status;
    for (unsigned i = 0; i < count; i++) view.values[counters[i]] = parse_counter(ops[i].result);
    check_view(model, &view);
    return status;
}

/* With an idempotency key, an update whose outcome is unknown is sent again. */
static bool update_page(struct shard_model *model, struct http_session *session)
{
    if (page_count(model) == PAGES_MAX) sim_fail("the model has too many sharded updates");
    const unsigned number = model->update_count++;
    const sdb_shard_op add = {SDB_SHARD_ADD,
                              .by = INT64_C(1) << DIGIT_BITS * (number % UPDATES_PER_PAGE)};
    const struct page_view view = {number / UPDATES_PER_PAGE,
                                   .counters = (unsigned)sim_scale(1, ALL_COUNTERS)};
    const bool has_key = sim_one_in(2);
    struct update *update = &model->updates[number];
    char key[KEY_BYTES];

    (void)snprintf(key, sizeof key, "update%u", number);
    update->counters = view.counters;
    sdb_status status = transact(model, session, view, add, has_key ? key : NULL);

    update->is_refused = is_refusal(status);
    if (status == SDB_EXISTS || (update->is_refused && update->certain_moment))
        sim_fail("the sharded update %u returned %s", number, sdb_status_name(status));
    for (unsigned i = 0; has_key && !update->is_refused && status < 0 && i < RETRIES; i++)
        status = transact(model, session, view, add, key);
    if (status < 0) return false;
    if (!update->certain_moment) update->certain_moment = next_moment();
    sim_count("sharded updates");
    return true;
}

static bool read_page(struct shard_model *model, struct http_session *session, unsigned page)
{
    const struct page_view view = {page, .counters = ALL_COUNTERS};

    return transact(model, session, view, (sdb_shard_op){.type = SDB_SHARD_GET}, NULL) == SDB_OK;
}

static bool get_counter(struct shard_model *model, struct http_session *session, unsigned page)
{
    const unsigned counter = (unsigned)sim_below(COUNTERS);
    struct page_view view = {page, 1U << counter, .moment = next_moment()};
    char key[KEY_BYTES], target[2 * KEY_BYTES];
    sdb_slice value = {0};

    (void)counter_key(page, counter, key);
    (void)snprintf(target, sizeof target, "/v1/kv/" KEYSPACE "/%s", key);
    if (http_judge(session, http_request(session, "GET", target, slice_of("", 0), &value)) < 0)
        return false;
    view.values[counter] = parse_counter(value);
    check_view(model, &view);
    return true;
}

static bool scan_counters(struct shard_model *model, struct http_session *session)
{
    struct page_view views[PAGES_MAX] = {{0}};
    const uint64_t moment = next_moment();
    long last = -1;
    struct json reply;
    const sdb_status status = http_get_json(session, "/v1/kv/" KEYSPACE, &reply);

    if (status > 0) sim_fail("the sharded keyspace cannot be scanned: %s", sdb_errmsg());
    if (status != SDB_OK) return false;
    for (struct json_steps item = {.of = json_member(reply, "entries")}; sdb__json_next(&item);) {
        const long key = strtol((const char *)json_member(item.value, "key").from + 1, NULL, 10);

        if (key <= last || key / 1000 >= COUNTERS || key % 1000 >= page_count(model))
            sim_fail("a sharded scan has the key %ld after %ld", key, last);
        views[key % 1000].values[key / 1000] = reply_number(item.value, "value");
        last = key;
    }
    for (unsigned page = 0; page < page_count(model); page++) {
        views[page].page = page;
        views[page].counters = ALL_COUNTERS;
        views[page].moment = moment;
        check_view(model, &views[page]);
    }
    sim_count("sharded scans");
    return true;
}

/* ---- shards ---- */

/* SDB_INVALID: fewer nodes than replicas have joined. */
static void create_sharded_keyspace(struct shard_model *model, struct http_session *session)
{
    const sdb_status status = http_json(
        session, "PUT", KEYSPACE_TARGET, NULL,
        "{\"strategy\":\"%s\",\"shards\":%u,\"groups\":%u,\"replicas\":%u}",
        is_by_range() ? "range" : "hash", first_shard_count(), group_count(), REPLICAS);

    if (status == SDB_OK || status == SDB_EXISTS) model->is_created = true;
    else if (status != SDB_INVALID || !strstr(sdb_errmsg(), "need as many nodes"))
        (void)http_judge(session, status);
}

/* Returns the id of the new shard, or 0. */
static uint64_t split_shard(struct http_session *session)
{
    struct json reply;
    const sdb_status status =
        is_by_range() ? http_json(session, "POST", KEYSPACE_TARGET "/split", &reply,
                                  "{\"key\":\"%u\"}", 1 + (unsigned)sim_below(COUNTERS - 1))
                      : http_json(session, "POST", KEYSPACE_TARGET "/split", &reply,
                                  "{\"shard\":%u}", 1 + (unsigned)sim_below(first_shard_count()));

    if (status == SDB_LIMIT && strstr(sdb_errmsg(), "one slot")) return 0;
    return http_judge(session, status) == SDB_OK ? reply_number(reply, "shard") : 0;
}

static bool move_shard(struct http_session *session, uint64_t shard, uint64_t group)
{
    const sdb_status status =
        http_json(session, "POST", KEYSPACE_TARGET "/move", NULL,
                  "{\"shard\":%" PRIu64 ",\"group\":%" PRIu64 "}", shard, group);

    if (http_judge(session, status) == SDB_OK) sim_count("shard moves");
    return status == SDB_OK;
}

static bool rearrange_shards(struct http_session *session)
{
    const uint64_t shard =
        sim_one_in(2) ? split_shard(session) : 1 + sim_below(first_shard_count());

    return shard && move_shard(session, shard, 1 + sim_below(group_count()));
}

/* Waits until all groups are ready and no shard moves. Returns false if that takes long. */
static bool await_settled_shards(struct http_session *session)
{
    struct json reply;

    for (unsigned i = 0; i < SETTLE_POLLS; i++, sim_sleep(SETTLE_POLL_NS)) {
        if (http_get_json(session, "/v1/shards", &reply) != SDB_OK) return false;
        if (!reply_number(reply, "pending")) return true;
    }
    return false;
}

/* ---- the activity ---- */

static bool use_shards_once(struct shard_model *model, struct http_session *session)
{
    const unsigned newest = page_count(model) - 1;
    const unsigned page = sim_one_in(4) ? (unsigned)sim_below(newest + 1) : newest;

    if (sim_one_in(2) && newest < PAGES_MAX / 2) return update_page(model, session);
    if (sim_one_in(2)) return read_page(model, session, page);
    if (sim_one_in(2)) return get_counter(model, session, page);
    return sim_one_in(2) ? scan_counters(model, session) : rearrange_shards(session);
}

static void use_shards(struct worker *worker)
{
    struct shard_model *model = worker->model;
    struct http_session session;

    client_await_steps_for(worker->client, sim_scale(1, 16), SIM_SECOND);
    if (!http_open(&session, worker->client, any_member_machine())) return;
    if (!model->is_created) create_sharded_keyspace(model, &session);
    for (uint64_t left = sim_scale(1, 4); left && model->is_created; left--)
        if (!client_goes_on(worker->client) || !use_shards_once(model, &session)) break;
    http_close(&session);
}

/* A short run would otherwise end before the groups have formed. */
static void start_shards(void *context)
{
    struct shard_model *model = context;
    struct http_session session;

    if (sim_flag("shards_start_late", 20) || !http_open(&session, NULL, DATABASE_MACHINE)) return;
    create_sharded_keyspace(model, &session);
    if (model->is_created && is_by_range()) (void)move_shard(&session, split_shard(&session), 2);
    world->has_sharded_probe =
        model->is_created &&
        http_judge(&session, http_json(&session, "PUT", PROBE_TARGET, NULL, "{}")) == SDB_OK;
    (void)await_settled_shards(&session);
    http_close(&session);
}

/* Only a running member reaches the shards. Each does so before it counts as converged. */
static bool verify_shards(void *context, struct client *client, uint64_t moment)
{
    struct shard_model *model = context;
    struct http_session session;

    (void)moment;
    if (!client->cluster_server || !model->is_created) return true;
    if (!http_open(&session, NULL, sim_machine_self())) return false;
    const bool is_verified = await_settled_shards(&session) && scan_counters(model, &session) &&
                             read_page(model, &session, page_count(model) - 1) &&
                             update_page(model, &session);

    http_close(&session);
    return is_verified;
}

static void *create_shard_model(struct client *client)
{
    (void)client;
    return sim_allocate(sizeof(struct shard_model));
}

bool starts_shards(void)
{
    return world->topology == TOPOLOGY_CLUSTER && sim_flag("shards", 25);
}

const struct activity shard_users = {"shard_users", 1, 2, .is_chosen = starts_shards,
                                     .create = create_shard_model, .set_up = start_shards,
                                     .step = use_shards, .verify = verify_shards};
