/* SPDX-License-Identifier: Apache-2.0 */
/* range_checks.c: compares the reads of a transaction with one version of a range. */
#include <inttypes.h>

#include "index/kv/core/txn_expiry.h"
#include "tests/engine/sim/workload/range_model.h"

enum { WALK_MOVES = 24, MANY_KEYS_MAX = 16 };

/*
 * A renewal may hold the expiry clock back. A follower may then show its leader's time, and already
 * have removed values by its own. So it has to wait until the two agree.
 */
static bool read_time(const struct client *client, sdb_txn *txn, bool has_led,
                      uint64_t *out_time_ms)
{
    *out_time_ms = sdb__txn_expiry_ms(txn);
    if (*out_time_ms > sim_unix_ms())
        sim_fail("%s: the expiry clock is ahead of the wall clock", client->name);
    return *out_time_ms / TICK_MS == sim_unix_ms() / TICK_MS || (has_led && client_leads(client));
}

bool begin_at_known_time(const struct range_model *model, struct client *client, unsigned flags,
                         sdb_txn **out_txn, uint64_t *out_time_ms)
{
    for (;; sim_sleep(TICK_MS * SIM_MS / 4)) {
        const bool has_led = client_leads(client);

        if (!SUCCEEDS(client, sdb_txn_begin(client->db, flags, out_txn))) return false;
        *out_time_ms = client->made_from_ms ? client->made_until_ms : sim_unix_ms();
        if (!model->has_expiry ||
            (client->made_from_ms ? client->made_from_ms / TICK_MS == *out_time_ms / TICK_MS
                                  : read_time(client, *out_txn, has_led, out_time_ms)))
            return true;
        sdb_txn_abort(*out_txn);
        if (client->made_from_ms) return false;
    }
}

static bool is_live(const struct range_view *view, long index)
{
    return entry_is_live(view->entries[index], view->time_ms);
}

/* `value` is NULL if the key was not found. */
static void compare(const struct range_view *view, const char *how, unsigned index,
                    const sdb_slice *value)
{
    const struct entry entry = view->entries[index];

    if (is_live(view, index) ? value && entry_matches(entry, *value) : !value) return;
    sim_fail(
        "%s: %s of key %u in range %u: expected value %u of %u bytes%s, got %s %u of %zu bytes",
        view->client->name, how, index, view->range, entry.id, entry.size,
        entry.id && !is_live(view, index) ? " (expired)" : "", value ? "value" : "no value",
        value ? value_id(*value) : 0, value ? value->size : 0);
}

/* Gets `index` among random keys, which may repeat. */
static bool check_get_many(const struct range_view *view, unsigned index)
{
    const unsigned count = 1 + (unsigned)sim_below(MANY_KEYS_MAX), at = (unsigned)sim_below(count);
    unsigned indexes[MANY_KEYS_MAX];
    struct key rooms[MANY_KEYS_MAX];
    sdb_slice keys[MANY_KEYS_MAX], values[MANY_KEYS_MAX];
    sdb_status statuses[MANY_KEYS_MAX];

    for (unsigned i = 0; i < count; i++) {
        indexes[i] = i == at ? index : (unsigned)sim_below(view->model->key_count);
        keys[i] = range_key(view->model, view->range, indexes[i], &rooms[i]);
    }
    if (READ(view->client,
             sdb_get_many(view->txn, view->keyspace, keys, count, values, statuses)) != SDB_OK)
        return false;
    for (unsigned i = 0; i < count; i++)
        compare(view, "sdb_get_many", indexes[i], statuses[i] == SDB_OK ? &values[i] : NULL);
    sim_count("gets of many keys");
    return true;
}

static bool check_one_get(const struct range_view *view, unsigned index)
{
    struct key room;
    const sdb_slice key = range_key(view->model, view->range, index, &room);
    sdb_slice value;
    uint64_t expiry_ms;
    const sdb_status status = READ(view->client, sdb_get(view->txn, view->keyspace, key, &value));

    if (status < 0) return false;
    compare(view, "sdb_get", index, status == SDB_OK ? &value : NULL);
    if (status != SDB_OK || !view->model->has_expiry || !sim_one_in(4)) return true;
    if (!SUCCEEDS(view->client, sdb_expiry_get(view->txn, view->keyspace, key, &expiry_ms)))
        return false;
    if (expiry_ms != view->entries[index].expiry_ms)
        sim_fail("%s: key %u in range %u has another expiry", view->client->name, index,
                 view->range);
    return true;
}

bool check_get(const struct range_view *view, unsigned index)
{
    return (sim_one_in(3) ? check_get_many : check_one_get)(view, index);
}

/* ---- cursors over the keys from `first` to before `end` ---- */

struct bounds {
    long first, end;
    struct key rooms[2];
    sdb_slice lower, upper;
    sdb_range range;
};

static void set_bounds(const struct range_view *view, bool is_whole, struct bounds *out)
{
    const unsigned count = view->model->key_count;

    out->first = is_whole ? 0 : (long)sim_below(count);
    out->end = is_whole ? count : out->first + (long)sim_scale(0, count - (uint64_t)out->first);
    out->lower = range_key(view->model, view->range, (unsigned)out->first, &out->rooms[0]);
    out->upper = range_key(view->model, view->range, (unsigned)out->end, &out->rooms[1]);
    out->range = (sdb_range){.lower = &out->lower, .upper = &out->upper};
    if (sim_one_in(2)) out->range.prefix = slice_of(out->rooms[0].bytes, 2);
}

/* Checks that a move has arrived at the first live key from `*at` on. -1 stands for the end. */
static bool check_move(const struct range_view *view, const struct bounds *bounds,
                       sdb_status status, const sdb_slice entry[2], long *at, int direction)
{
    unsigned range = view->range, index = 0;

    if (judge_read(view->client, "a cursor's move", status) < 0) return false;
    while (*at >= bounds->first && *at < bounds->end && !is_live(view, *at)) *at += direction;
    if (*at < bounds->first || *at >= bounds->end) *at = -1;
    if (status == SDB_OK) range_key_parse(view->model, entry[0], &range, &index);
    if (range != view->range || *at != (status == SDB_OK ? (long)index : -1))
        sim_fail("%s: a cursor in range %u, going %s: expected key %ld, got %ld of range %u",
                 view->client->name, view->range, direction > 0 ? "forward" : "backward", *at,
                 status == SDB_OK ? (long)index : -1, range);
    if (status == SDB_OK) compare(view, "a cursor's value", index, &entry[1]);
    return true;
}

static sdb_status step(sdb_cursor *cursor, int direction, sdb_slice entry[2])
{
    return (direction > 0 ? sdb_cursor_next : sdb_cursor_prev)(cursor, &entry[0], &entry[1]);
}

bool check_walk(const struct range_view *view)
{
    struct bounds bounds;
    struct key room;
    sdb_cursor *cursor;
    sdb_slice entry[2];
    long at = -1;
    int direction = 1;
    bool is_ok = true;

    set_bounds(view, sim_one_in(2), &bounds);
    if (bounds.first == bounds.end) return true;
    if (!SUCCEEDS(view->client, sdb_cursor_open(view->txn, view->keyspace, &bounds.range, &cursor)))
        return false;
    for (unsigned i = 0; is_ok && i < WALK_MOVES; i++) {
        const bool seeks = at < 0 || sim_one_in(10);
        sdb_status status;

        if (seeks || sim_one_in(5)) direction = sim_one_in(2) ? 1 : -1;
        at = seeks ? bounds.first + (long)sim_below((uint64_t)(bounds.end - bounds.first))
                   : at + direction;
        if (seeks)
            status = (direction > 0 ? sdb_cursor_seek : sdb_cursor_seek_back)(
                cursor, range_key(view->model, view->range, (unsigned)at, &room), &entry[0],
                &entry[1]);
        else
            status = step(cursor, direction, entry);
        is_ok = check_move(view, &bounds, status, entry, &at, direction);
    }
    sdb_cursor_close(cursor);
    return is_ok;
}

bool check_scan(const struct range_view *view)
{
    const int direction = sim_one_in(3) ? -1 : 1;
    struct bounds bounds;
    sdb_cursor *cursor;
    sdb_slice entry[2];
    bool is_ok;
    long at;

    set_bounds(view, true, &bounds);
    if (!SUCCEEDS(view->client, sdb_cursor_open(view->txn, view->keyspace, &bounds.range, &cursor)))
        return false;
    at = direction > 0 ? -1 : bounds.end;
    do {
        at += direction;
        is_ok = check_move(view, &bounds, step(cursor, direction, entry), entry, &at, direction);
        if (view->client->is_live && sim_one_in(100)) sim_sleep(sim_scale(SIM_US, 20 * SIM_MS));
    } while (is_ok && at >= 0);
    sdb_cursor_close(cursor);
    return is_ok;
}

bool check_count(const struct range_view *view)
{
    struct bounds bounds;
    uint64_t count, expected = 0;

    set_bounds(view, sim_one_in(2), &bounds);
    for (long i = bounds.first; i < bounds.end; i++) expected += is_live(view, i);
    if (!SUCCEEDS(view->client, sdb_count(view->txn, view->keyspace, &bounds.range, &count)))
        return false;
    if (count != expected)
        sim_fail("%s: sdb_count in range %u: expected %" PRIu64 ", got %" PRIu64,
                 view->client->name, view->range, expected, count);
    return true;
}
