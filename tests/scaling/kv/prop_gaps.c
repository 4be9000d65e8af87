/* SPDX-License-Identifier: Apache-2.0 */
/*
 * prop_gaps.c: transactions that meet long runs of dead entries, against a model.
 *
 * prop_kv.c changes scattered keys. Here changes come in runs of neighboring keys, so that cursors
 * record gaps, scans copy versions in batches, and chains of versions are swept. The model gives
 * each transaction and each savepoint a whole copy of the keyspace.
 */
#include <string.h>
#include <sdb/load.h>

#include "engine/base/clock.h"
#include "tests/index/kv/kv_fixture.h"

enum { KEYS = 900, ACTORS = 4, MARKS = 3, PAGE = 4096, LAYER = PAGE / 16, KEY_ROOM = 600 };
enum { SMALL = 40, LARGE = 3000, NOW = 1000 };
enum { IS_LSM = 1, SPILLS = 2, LONG_KEYS = 4, EXPIRES = 8, VARIANTS = 16 };

struct entry {
    uint64_t serial; /* 0: there is no value */
    uint64_t expiry;
    bool is_written; /* by the transaction whose copy this is */
};

struct state {
    struct entry entries[KEYS];
};

struct actor {
    sdb_txn *txn;
    bool writes;
    uint64_t now_ms, snapshot;
    struct state state, saved[MARKS];
    uint64_t marks[MARKS];
    unsigned mark_count;
    sdb_cursor *cursor;
    int lower, upper, at; /* `at` is -1 if the cursor is not at an entry */
};

static struct {
    unsigned variant;
    uint64_t random, serial, commits;
    sdb_db *db;
    sdb_keyspace *keyspace;
    sdb_slice keys[KEYS];
    uint8_t key_bytes[KEYS][KEY_ROOM];
    struct state committed;
    uint64_t put_at[KEYS]; /* the last commit that gave the key a value */
    struct actor actors[ACTORS];
} w;

static int below(int limit)
{
    return (int)random_below(&w.random, (uint64_t)limit);
}

/* Ascending keys. Every third is the successor of the one before; long ones share layers. */
static void create_keys(void)
{
    for (int i = 0; i < KEYS; i++) {
        int base = i % 3 == 2 ? i - 1 : i, group = base / 75;
        uint8_t *key = w.key_bytes[i];
        size_t size = w.variant & LONG_KEYS ? (size_t)(group % 3) * LAYER + 1 : 1;

        memset(key, group, size);
        key[size++] = (uint8_t)(base % 75);
        if (base != i) key[size++] = 0;
        w.keys[i] = (sdb_slice){key, size};
    }
    w.keys[0].size = 0;
}

static sdb_slice value_of(uint64_t serial, uint8_t room[LARGE])
{
    size_t size = serial % 97 == 0 ? LARGE : 8 + serial % SMALL;

    kv_fill(room, size, serial);
    return (sdb_slice){room, size};
}

static bool is_visible(const struct actor *a, int key)
{
    const struct entry *entry = &a->state.entries[key];

    return entry->serial && (!entry->expiry || entry->expiry > a->now_ms);
}

static bool are_equal(sdb_slice a, sdb_slice b)
{
    return a.size == b.size && (!a.size || memcmp(a.data, b.data, a.size) == 0);
}

static void expect_value(const struct actor *a, int key, sdb_slice value)
{
    uint8_t room[LARGE];

    ck_assert_msg(are_equal(value, value_of(a->state.entries[key].serial, room)),
                  "key %d has a wrong value", key);
}

/* A range of key numbers, and the same for the API. */
static sdb_range pick_range(int max_length, int *out_lower, int *out_upper)
{
    *out_lower = below(4) ? below(KEYS) : 0;
    *out_upper = *out_lower + 1 + below(max_length);
    if (*out_upper > KEYS) *out_upper = KEYS;
    return (sdb_range){.lower = *out_lower ? &w.keys[*out_lower] : NULL,
                       .upper = *out_upper < KEYS ? &w.keys[*out_upper] : NULL};
}

/* ---- changes ------------------------------------------------------------------------------ */

static struct entry new_entry(bool expires)
{
    return (struct entry){++w.serial, expires ? kv_clock_ms + (uint64_t)below(6) : 0, true};
}

static void put_key(sdb_txn *txn, struct state *state, int key, bool expires)
{
    uint8_t room[LARGE];

    state->entries[key] = new_entry(expires);
    MUST(sdb_put_expiring(txn, w.keyspace, w.keys[key], value_of(w.serial, room),
                          state->entries[key].expiry));
}

/* Puts or deletes a few keys or a long run of them. */
static void change_keys(sdb_txn *txn, struct state *state)
{
    const int kind = below(10);
    const bool expires = w.variant & EXPIRES && below(2);
    int lower, upper;
    sdb_range range = pick_range(below(2) ? 250 : 3, &lower, &upper);

    if (kind == 0) MUST(sdb_del_range(txn, w.keyspace, &range));
    for (int key = lower; key < upper; key++) {
        sdb_status status = SDB_OK;

        if (kind > 5) {
            put_key(txn, state, key, expires);
            continue;
        }
        if (kind) status = sdb_del(txn, w.keyspace, w.keys[key]);
        if (status == SDB_NOTFOUND) continue;
        MUST(status);
        state->entries[key] = (struct entry){.is_written = true};
    }
}

static void publish(const struct state *state)
{
    w.commits++;
    for (int key = 0; key < KEYS; key++) {
        if (!state->entries[key].is_written) continue;
        w.committed.entries[key] = state->entries[key];
        w.committed.entries[key].is_written = false;
        if (state->entries[key].serial) w.put_at[key] = w.commits;
    }
}

static void commit_batch(bool hot)
{
    struct state state = {0};
    sdb_txn *txn = kv_begin(w.db, SDB_TXN_BATCH);

    if (!hot) change_keys(txn, &state);
    for (int i = hot ? 1 + below(3) : 0; i > 0; i--) put_key(txn, &state, 300 * below(2), false);
    MUST(sdb_txn_commit(txn));
    publish(&state);
}

/* Nearly ascending puts with no snapshot open: most of them are appended to the last leaf. */
static void ordered_load(void)
{
    struct state state = {0};
    sdb_txn *txn = kv_begin(w.db, SDB_TXN_BATCH);

    for (int key = 0; key < KEYS; key += key > 3 && below(30) == 0 ? -below(3) : 1)
        put_key(txn, &state, key, w.variant & EXPIRES && below(10) == 0);
    MUST(sdb_txn_commit(txn));
    publish(&state);
}

static void bulk_load(void)
{
    struct state state = {0};
    uint8_t room[LARGE];
    sdb_load *load;
    int lower, upper;

    (void)pick_range(100, &lower, &upper);
    MUST(sdb_load_begin(w.keyspace, &load));
    for (int key = lower; key < upper; key++) {
        state.entries[key] = new_entry(w.variant & EXPIRES && below(4));
        if (w.serial % 97 == 0) state.entries[key].serial = ++w.serial; /* no large value */
        MUST(sdb_load_put_expiring(load, w.keys[key], value_of(w.serial, room),
                                   state.entries[key].expiry));
    }
    MUST(sdb_load_commit(load));
    publish(&state);
}

/* ---- reads -------------------------------------------------------------------------------- */

static void close_cursor(struct actor *a)
{
    sdb_cursor_close(a->cursor);
    a->cursor = NULL;
}

/* Makes a random move. The entry must be the first visible one from *out_from in that direction. */
static sdb_status move(struct actor *a, int kind, int *out_from, sdb_slice *key, sdb_slice *value)
{
    int target = below(KEYS);

    if (a->at >= 0 && kind >= 4) {
        *out_from = a->at + (kind % 2 ? -1 : 1);
        return (kind % 2 ? sdb_cursor_prev : sdb_cursor_next)(a->cursor, key, value);
    }
    if (kind < 2) {
        *out_from = kind % 2 ? KEYS : 0;
        return (kind % 2 ? sdb_cursor_last : sdb_cursor_first)(a->cursor, key, value);
    }
    *out_from = target;
    return (kind % 2 ? sdb_cursor_seek_back : sdb_cursor_seek)(a->cursor, w.keys[target], key,
                                                               value);
}

static void check_move(struct actor *a, int kind)
{
    const int step = kind % 2 ? -1 : 1;
    sdb_slice key, value;
    int at;
    sdb_status status = move(a, kind, &at, &key, &value);

    if (step > 0 && at < a->lower) at = a->lower;
    if (step < 0 && at >= a->upper) at = a->upper - 1;
    while (at >= a->lower && at < a->upper && !is_visible(a, at)) at += step;
    a->at = at >= a->lower && at < a->upper ? at : -1;
    IS(status, a->at < 0 ? SDB_END : SDB_OK);
    if (a->at < 0) return;
    ck_assert_msg(are_equal(key, w.keys[at]), "the cursor is not at key %d", at);
    expect_value(a, at, value);
}

static void use_cursor(struct actor *a)
{
    const int kind = below(8);

    if (below(4) == 0) close_cursor(a);
    if (!a->cursor) {
        sdb_range range = pick_range(2 * KEYS, &a->lower, &a->upper);

        MUST(sdb_cursor_open(a->txn, w.keyspace, &range, &a->cursor));
        a->at = -1;
    }
    check_move(a, kind);
    for (int i = below(8) ? below(3) : KEYS; i > 0 && a->at >= 0; i--) check_move(a, 4 + kind % 2);
}

/* Walks over all keys in one direction, which uses every gap and records new ones. */
static void check_all(struct actor *a)
{
    const int backward = below(2);

    close_cursor(a);
    MUST(sdb_cursor_open(a->txn, w.keyspace, NULL, &a->cursor));
    a->lower = 0;
    a->upper = KEYS;
    check_move(a, backward);
    while (a->at >= 0) check_move(a, 4 + backward);
}

static void check_count(const struct actor *a)
{
    int lower, upper;
    sdb_range range = pick_range(2 * KEYS, &lower, &upper);
    uint64_t count = 0, expected = 0;

    MUST(sdb_count(a->txn, w.keyspace, &range, &count));
    for (int key = lower; key < upper; key++) expected += is_visible(a, key);
    ck_assert_uint_eq(count, expected);
}

static void check_get(const struct actor *a, int key)
{
    sdb_slice value;

    IS(sdb_get(a->txn, w.keyspace, w.keys[key], &value),
       is_visible(a, key) ? SDB_OK : SDB_NOTFOUND);
    if (is_visible(a, key)) expect_value(a, key, value);
}

/* ---- transactions ------------------------------------------------------------------------- */

static void begin(struct actor *a)
{
    a->writes = below(2);
    a->txn = kv_begin(w.db, !a->writes ? SDB_TXN_READ
                            : below(3) ? SDB_TXN_WRITE : SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
    a->state = w.committed;
    a->snapshot = w.commits;
    a->now_ms = sdb__expiry_now_ms(&w.db->expiry); /* another actor may be holding it back */
    a->mark_count = 0;
}

static void end(struct actor *a)
{
    sdb_status status;

    close_cursor(a);
    status = sdb_txn_commit(a->txn);
    a->txn = NULL;
    if (status == SDB_CONFLICT && a->snapshot < w.commits) return;
    MUST(status);
    for (int key = 0; key < KEYS; key++)
        ck_assert_msg(!a->state.entries[key].is_written || w.put_at[key] <= a->snapshot,
                      "a write conflict on key %d was missed", key);
    publish(&a->state);
}

static void use_savepoint(struct actor *a)
{
    if (a->mark_count && below(2)) {
        a->mark_count = 1 + (unsigned)below((int)a->mark_count);
        MUST(sdb_savepoint_rollback(a->txn, a->marks[a->mark_count - 1]));
        a->state = a->saved[a->mark_count - 1];
    } else if (a->mark_count < MARKS) {
        MUST(sdb_savepoint_set(a->txn, &a->marks[a->mark_count]));
        a->saved[a->mark_count++] = a->state;
    }
}

/* Actors with higher numbers keep their transactions longer. */
static void act(int number)
{
    struct actor *a = &w.actors[number];
    const int choice = below(20);

    if (!a->txn) begin(a);
    if (below(3 << 2 * number) == 0)
        end(a);
    else if (choice < 5 && a->writes)
        change_keys(a->txn, &a->state);
    else if (choice < 8 && a->writes)
        use_savepoint(a);
    else if (choice < 10)
        check_count(a);
    else if (choice < 13)
        check_get(a, below(2) ? 300 * below(2) : below(KEYS));
    else
        use_cursor(a);
    if (a->txn && a->writes && choice < 8 && below(2)) check_all(a);
}

static void take_step(void)
{
    const int choice = below(400);

    if (choice < 20)
        commit_batch(false);
    else if (choice < 70)
        commit_batch(true);
    else if (choice < 80)
        kv_clock_ms++;
    else if (choice == 80 && w.variant & IS_LSM)
        MUST(sdb_compact(w.keyspace, 0, NULL, NULL));
    else if (choice == 81 && w.variant & IS_LSM && below(2))
        bulk_load();
    else
        act(below(ACTORS));
}

START_TEST(reads_match_the_model)
{
    const uint64_t seed = suite_seed("prop_gaps", 35) * VARIANTS + (uint64_t)_i;
    struct io *io = kv_disk(seed);
    sdb_options options = kv_options(PAGE);

    memset(&w, 0, sizeof w);
    w.variant = (unsigned)_i;
    w.random = seed;
    options.cache_bytes = (uint64_t)8 * MIB;
    options.lsm_memory_bytes = (uint64_t)256 * KIB;
    if (w.variant & SPILLS) options.txn_memory_bytes = (uint64_t)48 * KIB;
    if (w.variant & SPILLS) options.version_bytes = (uint64_t)suite_count(0, 128) * KIB;
    w.db = kv_open(io, &options);
    kv_clock_ms = NOW;
    sdb__db_set_clock(w.db, kv_tell_time);
    w.keyspace = kv_make(w.db, "a", w.variant & IS_LSM ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    create_keys();
    /* From the first expiry on, every snapshot takes the time when it opens. */
    if (w.variant & EXPIRES) OK(sdb_put_expiring(NULL, w.keyspace, w.keys[0], w.keys[0], NOW));
    ordered_load();
    kv_check_sound(w.db);
    for (unsigned i = suite_counts(1000, 4000, 20000); i > 0; i--) take_step();
    for (int i = 0; i < ACTORS; i++)
        if (w.actors[i].txn) end(&w.actors[i]);
    ck_assert_uint_eq(kv_stats(w.db).version_bytes, 0);
    kv_check_sound(w.db);
    OK(sdb_close(w.db));
    sdb__io_free(io);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("prop_gaps");
    TCase *cases = tcase_create("model");

    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, reads_match_the_model, 0, VARIANTS);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
