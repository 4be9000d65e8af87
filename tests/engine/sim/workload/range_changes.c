/* SPDX-License-Identifier: Apache-2.0 */
/* range_changes.c: the random content of a writer's transaction. */
#include <string.h>

#include "tests/engine/sim/workload/range_model.h"

struct change_context {
    struct range_model *model;
    const struct range_view *view;
    struct version *version;
    unsigned index;
    bool has_expiry, is_time_uncertain;
    sdb_slice key;
    struct key key_room;
    uint8_t value_room[VALUE_BYTES_MAX];
};

/* Returns what sdb has returned. The version changes only if that is not an error. */
typedef sdb_status (*change_fn)(struct change_context *c, struct entry *entry);

static struct entry new_entry(struct range_model *model)
{
    const uint64_t usual = (uint64_t)sim_knob_scale("value_bytes", 8, 1500);
    const bool is_long = sim_flag("long_values", 60) && sim_one_in(60);

    return (struct entry){++model->last_value_id,
                          .size = (uint32_t)(is_long          ? sim_scale(1000, VALUE_BYTES_MAX / 2)
                                             : sim_one_in(30) ? sim_below(8)
                                                              : 4 + sim_below(usual))};
}

static uint64_t new_expiry(void)
{
    return (sim_unix_ms() / TICK_MS + sim_scale(0, 20)) * TICK_MS;
}

static void expect_answer(const struct change_context *c, sdb_status status, sdb_status expected)
{
    if (status >= 0 && status != expected)
        sim_fail("%s: a change of key %u in range %u returned %s, not %s", c->view->client->name,
                 c->index, c->view->range, sdb_status_name(status), sdb_status_name(expected));
}

/* ---- single changes ---- */

static sdb_status put(struct change_context *c, struct entry *entry)
{
    struct entry next = new_entry(c->model);
    const sdb_slice value = entry_value(next, c->value_room);
    sdb_status status;

    if (c->model->has_expiry && sim_one_in(3)) next.expiry_ms = new_expiry();
    status = next.expiry_ms
                 ? sdb_put_expiring(c->view->txn, c->view->keyspace, c->key, value, next.expiry_ms)
                 : sdb_put(c->view->txn, c->view->keyspace, c->key, value);
    expect_answer(c, status, SDB_OK);
    if (status == SDB_OK) *entry = next;
    /* In a database without expiring values, the first one sets the time of the transaction. */
    if (next.expiry_ms && !c->has_expiry)
        c->is_time_uncertain = sim_unix_ms() / TICK_MS != c->view->time_ms / TICK_MS;
    c->has_expiry |= next.expiry_ms && status == SDB_OK;
    return status;
}

static sdb_status insert(struct change_context *c, struct entry *entry)
{
    const struct entry next = new_entry(c->model);
    sdb_status status;

    if (c->version->is_blind) return put(c, entry);
    status = sdb_insert(c->view->txn, c->view->keyspace, c->key, entry_value(next, c->value_room));
    expect_answer(c, status, entry_is_live(*entry, c->view->time_ms) ? SDB_EXISTS : SDB_OK);
    if (status == SDB_OK) *entry = next;
    return status;
}

static sdb_status delete_key(struct change_context *c, struct entry *entry)
{
    const sdb_status status = sdb_del(c->view->txn, c->view->keyspace, c->key);

    expect_answer(c, status, c->version->is_blind || entry_is_live(*entry, c->view->time_ms)
                                 ? SDB_OK : SDB_NOTFOUND);
    /* An expired value stays stored, and a follower whose clock lags can still read it. */
    if (status == SDB_OK) *entry = (struct entry){0};
    return status;
}

/* What a merge onto an expiring value gives depends on the time of the commit, so none is made. */
static sdb_status append(struct change_context *c, struct entry *entry)
{
    struct entry next = entry->id ? *entry : new_entry(c->model);
    sdb_status status;

    if (entry->id) next.size += (uint32_t)sim_scale(1, 2000);
    if (entry->expiry_ms || next.size > VALUE_BYTES_MAX - 8) return put(c, entry);
    (void)entry_value(next, c->value_room);
    status = sdb_merge(c->view->txn, c->view->keyspace, SDB_MERGE_APPEND, c->key,
                       slice_of(c->value_room + entry->size, next.size - entry->size));
    expect_answer(c, status, SDB_OK);
    if (status == SDB_OK) *entry = next;
    return status;
}

static sdb_status set_expiry(struct change_context *c, struct entry *entry)
{
    const uint64_t expiry_ms = sim_one_in(3) ? 0 : new_expiry();
    sdb_status status;

    if (c->version->is_blind || !c->has_expiry) return put(c, entry);
    status = sdb_expiry_set(c->view->txn, c->view->keyspace, c->key, expiry_ms);
    expect_answer(c, status, entry_is_live(*entry, c->view->time_ms) ? SDB_OK : SDB_NOTFOUND);
    if (status == SDB_OK) entry->expiry_ms = expiry_ms;
    return status;
}

/* It deletes keys around the current one, which later changes may put back. */
static sdb_status delete_range(struct change_context *c, struct entry *entry)
{
    const unsigned first = c->index - (unsigned)sim_scale(0, c->index);
    const unsigned end = c->index + (unsigned)sim_scale(1, c->model->key_count - c->index);
    struct key rooms[2];
    const sdb_slice lower = range_key(c->model, c->view->range, first, &rooms[0]);
    const sdb_slice upper = range_key(c->model, c->view->range, end, &rooms[1]);
    const sdb_status status = sdb_del_range(c->view->txn, c->view->keyspace,
                                            &(sdb_range){.lower = &lower, .upper = &upper});

    expect_answer(c, status, SDB_OK);
    if (status == SDB_OK) memset(entry - c->index + first, 0, (end - first) * sizeof *entry);
    return status;
}

/* ---- transactions ---- */

/* After a lack of memory or space the transaction is as before, and may go on. */
static bool change_key(struct change_context *c, unsigned index, change_fn change)
{
    sdb_status status;

    c->index = index;
    c->key = range_key(c->model, c->view->range, index, &c->key_room);
    status = judge(c->view->client, "a change", change(c, &c->version->entries[index]));
    if (c->is_time_uncertain) return false;
    return status >= 0 || ((status == SDB_NOMEM || status == SDB_FULL) && !sim_one_in(4));
}

static change_fn choose_change(bool merges)
{
    const uint64_t choice = sim_below(20);

    if (choice < 3) return delete_key;
    if (choice < 5) return insert;
    if (choice < 6) return set_expiry;
    return choice < 10 && merges ? append : put;
}

static bool read_own_changes(const struct change_context *c)
{
    const unsigned index = sim_one_in(2) ? c->index : (unsigned)sim_below(c->model->key_count);

    if (c->version->is_blind) return true;
    if (sim_one_in(6)) return sim_one_in(3) ? check_count(c->view) : check_walk(c->view);
    return check_get(c->view, index);
}

/* Puts keys and deletes them a little later, so that the write set forgets the new ones. */
static bool pass_through_keys(struct change_context *c)
{
    const unsigned count = c->model->key_count;
    const uint64_t first = sim_below(count), lag = sim_scale(0, 100), end = sim_scale(20, 400);

    for (uint64_t i = 0; i < end; i++)
        if (!change_key(c, (unsigned)((first + i) % count), put) ||
            (i >= lag && !change_key(c, (unsigned)((first + i - lag) % count), delete_key)))
            return false;
    sim_count("queues in one transaction");
    return read_own_changes(c);
}

/* Changes a few keys so often that the write set is compacted. */
static bool rewrite_keys(struct change_context *c, bool merges)
{
    if (sim_one_in(2)) return pass_through_keys(c);
    const uint64_t first = sim_below(c->model->key_count), width = sim_scale(1, 8);
    const bool reads = !c->version->is_blind && sim_one_in(2);

    for (uint64_t left = sim_scale(20, 400); left; left--) {
        const unsigned index = (unsigned)((first + sim_below(width)) % c->model->key_count);

        if (!change_key(c, index, reads ? choose_change(merges) : put)) return false;
    }
    sim_count("rewrites of hot keys");
    return read_own_changes(c);
}

static bool change_and_roll_back(struct change_context *c)
{
    const size_t size = c->model->key_count * sizeof(struct entry);
    struct entry *saved = memcpy(sim_allocate(size), c->version->entries, size);
    uint64_t savepoint;

    if (!SUCCEEDS(c->view->client, sdb_savepoint_set(c->view->txn, &savepoint))) return false;
    for (uint64_t left = sim_scale(1, c->model->key_count); left; left--)
        if (!change_key(c, (unsigned)sim_below(c->model->key_count),
                        sim_one_in(50) ? delete_range : choose_change(true)))
            return false;
    if (sim_flag("rewrites", 50) && sim_one_in(2) && !rewrite_keys(c, true)) return false;
    if (!read_own_changes(c)) return false;
    memcpy(c->version->entries, saved, size);
    return SUCCEEDS(c->view->client, sdb_savepoint_rollback(c->view->txn, savepoint));
}

static uint64_t choose_size(const struct range_model *model, const struct version *version)
{
    const bool is_large = version->number == 1
                              ? !sim_one_in(4)
                              : sim_below(100) < (uint64_t)sim_knob_scale("large_percent", 1, 30);

    return is_large ? model->key_count / 4 + 1 + sim_below(model->key_count) : sim_scale(1, 12);
}

bool make_changes(struct range_model *model, const struct range_view *view, struct version *version)
{
    struct change_context c = {model, view, .version = version};
    const uint64_t count = choose_size(model, version), start = sim_below(model->key_count);
    const bool is_sorted = sim_one_in(2), merges = sim_flag("merges", 70) && sim_one_in(3);
    const bool reads = sim_one_in(2), repeats = sim_one_in(2);
    const bool deletes_ranges = sim_flag("range_deletes", 70) && sim_one_in(5);
    const bool rolls_back = sim_flag("savepoints", 50) && sim_one_in(8);
    const bool rewrites = sim_flag("rewrites", 50) && sim_one_in(8);
    unsigned hot_count = 0;

    for (uint64_t i = 0; i < count; i++) {
        unsigned index = (unsigned)(is_sorted ? (start + i) % model->key_count
                                              : sim_below(model->key_count));
        const bool is_repeated = i && repeats && sim_below(count) < 3;

        if (is_repeated) index = version->hot_keys[sim_below(hot_count)];
        else if (hot_count < 4) version->hot_keys[hot_count++] = (uint16_t)index;
        if (deletes_ranges && sim_one_in(count) && !change_key(&c, index, delete_range))
            return false;
        if (!change_key(&c, index, choose_change(merges))) return false;
        if (reads && sim_below(count) < 3 && !read_own_changes(&c)) return false;
        if (rewrites && sim_one_in(count) && !rewrite_keys(&c, merges)) return false;
        if (rolls_back && sim_one_in(count) && !change_and_roll_back(&c)) return false;
    }
    while (hot_count < 4) version->hot_keys[hot_count++] = version->hot_keys[0];
    return true;
}

bool make_load(struct range_model *model, struct client *client, sdb_load *load,
               struct version *version)
{
    const uint64_t gap = sim_scale(1, 8);
    uint8_t value_room[VALUE_BYTES_MAX];
    struct key room;

    for (uint64_t i = sim_below(model->key_count); i < model->key_count; i += 1 + sim_below(gap)) {
        struct entry *entry = &version->entries[i];

        *entry = new_entry(model);
        entry->size %= 512; /* a load may refuse many long values */
        if (model->has_expiry && sim_one_in(3)) entry->expiry_ms = new_expiry();
        if (!SUCCEEDS(client, sdb_load_put_expiring(
                                  load, range_key(model, version->range, (unsigned)i, &room),
                                  entry_value(*entry, value_room), entry->expiry_ms)))
            return false;
        version->hot_keys[sim_below(4)] = (uint16_t)i;
    }
    return true;
}
