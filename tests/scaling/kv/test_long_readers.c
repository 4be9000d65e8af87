/* SPDX-License-Identifier: Apache-2.0 */
/* test_long_readers.c: old versions are dropped or spilled, so that readers never stop writers. */
#include "engine/base/clock.h"
#include "tests/index/kv/kv_fixture.h"

enum { KEYS = 300, READERS = 5, PAGE = 4096, VALUE_MAX = 3000, BUDGET = 32 * KIB };

/* The seed of each key's value, or 0 if it has none; and the commit that wrote the key last. */
struct contents {
    uint64_t seeds[KEYS], written[KEYS];
};

static struct io *io;
static sdb_options options;
static sdb_db *db;
static sdb_keyspace *spaces[2];
static uint64_t random_state;

static void open_with(uint64_t version_bytes, int engine)
{
    io = kv_disk(1);
    options = kv_options(PAGE);
    options.durability = SDB_DURABILITY_NONE;
    options.version_bytes = version_bytes;
    options.lsm_memory_bytes = (uint64_t)256 * KIB;
    db = kv_open(io, &options);
    spaces[0] = kv_make(db, "even", engine);
    spaces[1] = kv_make(db, "odd", engine);
}

static void check_and_close(void)
{
    ck_assert_uint_eq(kv_stats(db).version_entries, 0);
    ck_assert_uint_eq(kv_stats(db).version_bytes, 0);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}

static unsigned below(unsigned limit)
{
    return (unsigned)random_below(&random_state, limit);
}

/* Keys sort as their numbers do. The first is empty, and some share a long prefix. */
static sdb_slice key_of(unsigned i)
{
    static _Thread_local char text[700];
    const int size = snprintf(text, sizeof text, "%04u%0*u", i / 20, i / 20 == 3 ? 600 : 2, i % 20);

    return (sdb_slice){text, i ? (size_t)size : 0};
}

static size_t size_of(uint64_t seed)
{
    return seed % 16 ? seed % 200 : VALUE_MAX;
}

static sdb_status put_seed(sdb_txn *txn, unsigned i, uint64_t seed)
{
    uint8_t value[VALUE_MAX];

    kv_fill(value, size_of(seed), seed);
    return sdb_put(txn, spaces[i % 2], key_of(i), (sdb_slice){value, size_of(seed)});
}

static void expect_value(sdb_slice value, uint64_t seed)
{
    if (value.size != size_of(seed) || !kv_is_filled(value.data, value.size, seed))
        ck_abort_msg("a value differs from the model");
}

static void expect_key(sdb_txn *txn, unsigned i, uint64_t seed)
{
    sdb_slice value;
    const sdb_status status = sdb_get(txn, spaces[i % 2], key_of(i), &value);

    if (status != (seed ? SDB_OK : SDB_NOTFOUND)) ck_abort_msg("key %u: status %d", i, status);
    if (seed) expect_value(value, seed);
}

static void expect_scan(sdb_txn *txn, const struct contents *model, unsigned odd, bool backward)
{
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;

    OK(sdb_cursor_open(txn, spaces[odd], NULL, &cursor));
    status = (backward ? sdb_cursor_last : sdb_cursor_first)(cursor, &key, &value);
    for (unsigned n = 0; n < KEYS; n++) {
        const unsigned i = backward ? KEYS - 1 - n : n;

        if (i % 2 != odd || !model->seeds[i]) continue;
        MUST(status);
        if (key.size != key_of(i).size || (i && memcmp(key.data, key_of(i).data, key.size) != 0))
            ck_abort_msg("a scan has missed key %u", i);
        expect_value(value, model->seeds[i]);
        status = (backward ? sdb_cursor_prev : sdb_cursor_next)(cursor, &key, &value);
    }
    IS(status, SDB_END);
    sdb_cursor_close(cursor);
}

/* A batch may write a key several times, and so spills in the middle of that key's versions. */
static void commit_at_random(struct contents *model, uint64_t number)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);

    for (unsigned n = 1 + below(below(20) ? 8 : 200); n > 0; n--) {
        const unsigned i = below(below(2) ? KEYS : 10);

        model->seeds[i] = below(3) ? 1 + below(1000000) : 0;
        model->written[i] = number;
        MUST(model->seeds[i] ? put_seed(txn, i, model->seeds[i])
                             : sdb_del(txn, spaces[i % 2], key_of(i)));
    }
    OK(sdb_txn_commit(txn));
}

START_TEST(snapshots_and_conflicts_match_the_model)
{
    struct contents now = {0}, seen[READERS];
    sdb_txn *readers[READERS] = {0};

    random_state = suite_seed("test_long_readers", 57) + (uint64_t)_i;
    open_with(_i & 2 ? 16 * BUDGET : BUDGET, _i & 1 ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    for (uint64_t n = 1; n <= suite_counts(300, 800, 20000); n++) {
        const unsigned r = below(READERS), i = below(KEYS);

        if (!readers[r]) {
            readers[r] = kv_begin(db, SDB_TXN_WRITE);
            seen[r] = now;
        }
        commit_at_random(&now, 2 * n);
        ck_assert_uint_le(db->versions.bytes, options.version_bytes / 2);
        for (unsigned k = 0; k < 10; k++) expect_key(readers[r], k, seen[r].seeds[k]);
        expect_key(readers[r], i, seen[r].seeds[i]);
        if (!below(8)) expect_scan(readers[r], &seen[r], below(2), below(2));
        if (!below(100)) OK(sdb_checkpoint(db));
        if (!below(300)) OK(sdb_vacuum(db, 0, NULL, NULL));
        if (below(1u << 2 * r)) continue;
        OK(put_seed(readers[r], i, n));
        IS(sdb_txn_commit(readers[r]), now.written[i] > seen[r].written[i] ? SDB_CONFLICT : SDB_OK);
        readers[r] = NULL;
        if (now.written[i] > seen[r].written[i]) continue;
        now.seeds[i] = n;
        now.written[i] = 2 * n + 1;
    }
    ck_assert_uint_gt(kv_stats(db).spilled_bytes, 0);
    kv_check_sound(db);
    for (unsigned r = 0; r < READERS; r++) sdb_txn_abort(readers[r]);
    check_and_close();
}
END_TEST

START_TEST(rows_that_came_and_went_keep_no_value)
{
    static const uint8_t job[900];
    sdb_txn *reader;

    open_with(MIB, SDB_ENGINE_BTREE);
    reader = kv_begin(db, SDB_TXN_READ);
    for (unsigned i = 100; i < 3100; i++) {
        MUST(sdb_put(NULL, spaces[0], key_of(i), (sdb_slice){job, sizeof job}));
        MUST(sdb_del(NULL, spaces[0], key_of(i)));
    }
    ck_assert_uint_lt(kv_stats(db).spilled_bytes, 3000 * sizeof job / 10);
    expect_scan(reader, &(struct contents){0}, 0, false);
    sdb_txn_abort(reader);
    check_and_close();
}
END_TEST

START_TEST(a_full_disk_refuses_commits_and_loses_nothing)
{
    sdb_status status = SDB_OK;
    unsigned count = 0;
    sdb_txn *reader;
    sdb_slice value;

    open_with(BUDGET, SDB_ENGINE_BTREE);
    for (unsigned i = 0; i < KEYS; i++) MUST(put_seed(NULL, i, 101));
    reader = kv_begin(db, SDB_TXN_READ);
    sdb__sim_set_faults(io, &(struct sim_faults){.full = 65536});
    while (count < KEYS && (status = put_seed(NULL, count, 1)) == SDB_OK) count++;
    SAYS(status, SDB_LIMIT, "cannot be spilled");
    sdb__sim_set_faults(io, &(struct sim_faults){0});
    while (count < KEYS) MUST(put_seed(NULL, count++, 1));
    sdb__sim_set_faults(io, &(struct sim_faults){.read_error = 65536});
    IS(sdb_get(reader, spaces[0], key_of(0), &value), SDB_IO);
    sdb__sim_set_faults(io, &(struct sim_faults){0});
    for (unsigned i = 0; i < KEYS; i++) expect_key(reader, i, 101);
    sdb_txn_abort(reader);
    check_and_close();
}
END_TEST

static atomic_bool is_done;

/* Each commit gives all keys one seed, which is also the size of their values. */
static void *read_snapshots(void *unused)
{
    while (!is_done) {
        sdb_slice value;
        sdb_txn *txn;

        MUST(sdb_txn_begin(db, SDB_TXN_READ, &txn));
        MUST(sdb_get(txn, spaces[0], key_of(0), &value));
        for (unsigned i = KEYS; i-- > 0;) expect_key(txn, i, value.size);
        sdb_txn_abort(txn);
    }
    return unused;
}

START_TEST(readers_come_and_go_during_spills)
{
    pthread_t threads[2];

    open_with(BUDGET, SDB_ENGINE_BTREE);
    is_done = false;
    for (unsigned i = 0; i < KEYS; i++) MUST(put_seed(NULL, i, 1));
    for (unsigned i = 0; i < 2; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, read_snapshots, NULL), 0);
    for (unsigned n = 0; n < suite_counts(15, 40, 1000); n++) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);

        for (unsigned i = 0; i < KEYS; i++) MUST(put_seed(txn, i, 1 + n % 100 * 2));
        MUST(sdb_txn_commit(txn));
    }
    is_done = true;
    for (unsigned i = 0; i < 2; i++) (void)pthread_join(threads[i], NULL);
    check_and_close();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("long_readers");
    TCase *model = tcase_create("model"), *threads = tcase_create("threads");

    tcase_set_timeout(model, 120);
    tcase_set_timeout(threads, 120);
    if (!suite_is_quick_tsan())
        tcase_add_loop_test(model, snapshots_and_conflicts_match_the_model, 0, 4);
    tcase_add_test(model, rows_that_came_and_went_keep_no_value);
    tcase_add_test(model, a_full_disk_refuses_commits_and_loses_nothing);
    tcase_add_test(threads, readers_come_and_go_during_spills);
    suite_add_tcase(suite, model);
    suite_add_tcase(suite, threads);
    return kv_main(suite);
}
