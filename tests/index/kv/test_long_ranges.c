/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_long_ranges.c: compares random commits that delete long ranges with a model.
 *
 * Each commit stores its round. A second thread increments counters, and checks that its snapshots
 * hold exactly the keys of the round that they see.
 */
#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "tests/index/kv/kv_fixture.h"

enum { KEYS = 8000, KEY_BYTES = 16, VALUE_BYTES = 600, EXTENT_BYTES = 5000, ROUNDS = 6 };
enum { SPILLED = 1, BATCH = 2, LSM = 4, EXTENTS = 8, VARIANTS = 16 };

struct entry {
    uint32_t size; /* 0: absent */
    uint32_t seed; /* in its first bytes */
};

static struct entry model[ROUNDS + 1][KEYS];
static sdb_db *db;
static sdb_keyspace *big, *small, *rounds;
static _Atomic(sdb_txn *) old_reader;
static atomic_bool is_done;
static uint64_t increments;

static sdb_slice key_of(char text[KEY_BYTES], unsigned number)
{
    return (sdb_slice){text, (size_t)snprintf(text, KEY_BYTES, "k%06u", number)};
}

static unsigned below(unsigned *seed, unsigned limit)
{
    return (unsigned)rand_r(seed) % limit;
}

static void increment(sdb_txn *txn, sdb_keyspace *keyspace)
{
    MUST(sdb_merge(txn, keyspace, SDB_MERGE_ADD, TEXT("count"), TEXT("\1\0\0\0\0\0\0\0")));
}

static uint64_t counter(sdb_txn *txn, sdb_keyspace *keyspace)
{
    sdb_slice value;
    const sdb_status status = sdb_get(txn, keyspace, TEXT("count"), &value);

    if (status == SDB_NOTFOUND) return 0;
    MUST(status);
    return get_u64(value.data);
}

/* Checks `count` keys from `first` on, and ends the transaction. */
static void compare_and_end(sdb_txn *txn, unsigned first, unsigned count)
{
    const struct entry *entries = model[counter(txn, rounds)];
    uint64_t present = counter(txn, big) != 0, counted;
    char text[KEY_BYTES];

    for (unsigned i = first; i < first + count; i++) {
        sdb_slice value;
        const sdb_status status = sdb_get(txn, big, key_of(text, i), &value);

        if (status == SDB_NOTFOUND && !entries[i].size) continue;
        MUST(status);
        if (value.size != entries[i].size || get_u32(value.data) != entries[i].seed)
            ck_abort_msg("%s differs from the model", text);
        present++;
    }
    if (count == KEYS) {
        OK(sdb_count(txn, big, NULL, &counted));
        ck_assert_uint_eq(counted, present);
    }
    sdb_txn_abort(txn);
}

static void *write_and_read(void *context)
{
    unsigned seed = *(const unsigned *)context;

    while (!is_done) {
        sdb_txn *txn;

        MUST(sdb_txn_begin(db, SDB_TXN_BATCH, &txn));
        increment(txn, big);
        increment(txn, small);
        MUST(sdb_txn_commit(txn));
        increments++;
        do { /* a commit would wait for a large one, so only reads go on meanwhile */
            txn = db_has_large_commit(db) && !below(&seed, 3) ? atomic_exchange(&old_reader, NULL)
                                                              : NULL;
            if (!txn && !below(&seed, 6)) MUST(sdb_txn_begin(db, SDB_TXN_READ, &txn));
            if (txn) compare_and_end(txn, below(&seed, KEYS - 8), 8);
        } while (db_has_large_commit(db));
    }
    return NULL;
}

static void put_entry(sdb_txn *txn, struct entry *entries, unsigned key, struct entry entry)
{
    static uint8_t bytes[EXTENT_BYTES];
    const sdb_slice value = {bytes, entry.size};
    char text[KEY_BYTES];

    put_u32(bytes, entry.seed);
    MUST(entry.seed % 4 ? sdb_put(txn, big, key_of(text, key), value)
                        : sdb_put_expiring(txn, big, key_of(text, key), value, UINT64_C(1) << 44));
    entries[key] = entry;
}

static void change_keys(sdb_txn *txn, struct entry *entries, unsigned *seed, int variant)
{
    const unsigned kinds = 7 + below(seed, 2);
    char text[KEY_BYTES];

    for (unsigned left = below(seed, 800); left > 0; left--) {
        const unsigned key = below(seed, KEYS), kind = below(seed, kinds);
        const uint32_t size = kind == 1 && (variant & EXTENTS) ? EXTENT_BYTES : VALUE_BYTES;

        if (kind == 7) {
            MUST(sdb_merge(txn, big, SDB_MERGE_APPEND, key_of(text, key), TEXT("\0\0\0\0")));
            entries[key].size += 4;
        } else if (kind == 0 && entries[key].size) {
            MUST(sdb_del(txn, big, key_of(text, key)));
            entries[key] = (struct entry){0};
        } else {
            put_entry(txn, entries, key, (struct entry){size, below(seed, RAND_MAX)});
        }
    }
}

static void delete_ranges(sdb_txn *txn, struct entry *entries, unsigned *seed, int variant)
{
    for (unsigned left = 1 + below(seed, 3); left > 0; left--) {
        const unsigned first = below(seed, KEYS / 4), end = KEYS - below(seed, 3) * (KEYS / 10);
        char texts[2][KEY_BYTES];
        const sdb_slice lower = key_of(texts[0], first), upper = key_of(texts[1], end);
        const sdb_range range = {.lower = &lower, .upper = end < KEYS ? &upper : NULL};

        change_keys(txn, entries, seed, variant);
        OK(sdb_del_range(txn, big, &range));
        memset(entries + first, 0, (end - first) * sizeof *entries);
    }
    change_keys(txn, entries, seed, variant);
}

/* Odd rounds fill the keyspace, and even ones delete most of it. */
static void run_round(unsigned round, unsigned *seed, int variant)
{
    sdb_txn *txn = kv_begin(db, variant & BATCH ? SDB_TXN_BATCH : SDB_TXN_WRITE);
    struct entry *entries = memcpy(model[round], model[round - 1], sizeof *model);

    increment(txn, rounds);
    for (unsigned i = 0; round % 2 && i < KEYS; i++)
        put_entry(txn, entries, i, (struct entry){VALUE_BYTES, below(seed, RAND_MAX)});
    if (round % 2 == 0) {
        delete_ranges(txn, entries, seed, variant);
        old_reader = kv_begin(db, SDB_TXN_READ);
    }
    OK(sdb_txn_commit(txn));
    txn = atomic_exchange(&old_reader, NULL);
    if (txn) compare_and_end(txn, 0, KEYS);
    compare_and_end(kv_begin(db, SDB_TXN_READ), 0, KEYS);
}

START_TEST(every_snapshot_agrees_with_the_model)
{
    unsigned first_seed = (unsigned)(kv_number("SDB_TEST_SEED", 1) * VARIANTS) + (unsigned)_i;
    unsigned seed = first_seed;
    struct io *io = kv_disk(seed);
    sdb_options options = kv_options(4096);
    pthread_t thread;

    options.txn_memory_bytes = _i & SPILLED ? 256 * KIB : 64 * MIB;
    options.version_bytes = below(&seed, 2) ? MIB : 64 * MIB;
    db = kv_open(io, &options);
    big = kv_make(db, "big", _i & LSM ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    small = kv_keyspace(db, "small");
    rounds = kv_keyspace(db, "rounds");
    is_done = false;
    increments = 0;
    ck_assert_int_eq(pthread_create(&thread, NULL, write_and_read, &first_seed), 0);
    for (unsigned round = 1; round <= ROUNDS; round++) run_round(round, &seed, _i);
    is_done = true;
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    db = kv_lose_power(io, &options, db);
    big = kv_keyspace(db, "big");
    rounds = kv_keyspace(db, "rounds");
    old_reader = kv_begin(db, SDB_TXN_READ);
    ck_assert_uint_eq(counter(old_reader, rounds), ROUNDS);
    ck_assert_uint_eq(counter(old_reader, big), increments);
    ck_assert_uint_eq(counter(old_reader, kv_keyspace(db, "small")), increments);
    compare_and_end(atomic_exchange(&old_reader, NULL), 0, KEYS);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

static void *copy_until_done(void *unused)
{
    char value[1];
    size_t size;

    while (!is_done) {
        MUST(sdb_get_copy(big, TEXT("z"), value, sizeof value, &size));
        sdb__clock_sleep_ns(100000); /* so that some copies start in the middle of a commit */
    }
    return unused;
}

START_TEST(a_copy_finds_a_key_that_is_put_back_after_its_range_is_deleted)
{
    struct io *io = kv_disk(1);
    sdb_options options = kv_options(4096);
    pthread_t thread;

    options.txn_memory_bytes = MIB;
    db = kv_open(io, &options);
    big = kv_keyspace(db, "big");
    kv_put_text(big, "z", "v");
    is_done = false;
    ck_assert_int_eq(pthread_create(&thread, NULL, copy_until_done, NULL), 0);
    for (unsigned i = 0; i < 300; i++) {
        char text[KEY_BYTES];
        sdb_txn *txn;

        MUST(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
        MUST(sdb_del_range(txn, big, NULL));
        for (unsigned key = 0; key < 1000; key++)
            MUST(sdb_put(txn, big, key_of(text, key), TEXT("v")));
        MUST(sdb_put(txn, big, TEXT("z"), TEXT("v")));
        MUST(sdb_txn_commit(txn));
    }
    is_done = true;
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

static _Atomic uint64_t commits; /* that have returned */

/* Both keys are deleted together, and come back together with the number of their commit. */
static void *sample_both_keys(void *unused)
{
    for (unsigned i = 0; i < 2000; i++) {
        const uint64_t earlier = commits;
        uint64_t number;
        size_t size;

        if (sdb_get_copy(big, TEXT("k"), &number, sizeof number, &size) == SDB_NOTFOUND &&
            sdb_get_copy(small, TEXT("k"), &number, sizeof number, &size) == SDB_OK)
            ck_assert_uint_ge(number, earlier);
        sdb__clock_sleep_ns(50000); /* waking up interrupts a commit even on one processor */
    }
    is_done = true;
    return unused;
}

/* No snapshot is open, so the deletions keep no versions. */
START_TEST(a_copy_sees_all_range_deletions_of_a_commit_or_none)
{
    struct io *io = kv_disk(1);
    const sdb_options options = kv_options(4096);
    pthread_t thread;

    db = kv_open(io, &options);
    big = kv_keyspace(db, "big");
    small = kv_keyspace(db, "small");
    is_done = false;
    ck_assert_int_eq(pthread_create(&thread, NULL, sample_both_keys, NULL), 0);
    for (uint64_t i = 0; !is_done; commits = ++i) {
        sdb_txn *txn;

        MUST(sdb_txn_begin(db, SDB_TXN_BATCH, &txn));
        for (sdb_keyspace *k = big; k; k = k == big ? small : NULL)
            MUST(i % 2 ? sdb_del_range(txn, k, NULL)
                       : sdb_put(txn, k, TEXT("k"), (sdb_slice){&i, sizeof i}));
        MUST(sdb_txn_commit(txn));
    }
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    OK(sdb_close(db));
    sdb__io_free(io);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("long ranges");
    TCase *tcase = tcase_create("model");

    tcase_set_timeout(tcase, 120);
    tcase_add_loop_test(tcase, every_snapshot_agrees_with_the_model, 0, VARIANTS);
    suite_add_tcase(suite, tcase);
    tcase = tcase_create("copy");
    tcase_set_timeout(tcase, 120);
    tcase_add_test(tcase, a_copy_finds_a_key_that_is_put_back_after_its_range_is_deleted);
    tcase_add_test(tcase, a_copy_sees_all_range_deletions_of_a_commit_or_none);
    suite_add_tcase(suite, tcase);
    return kv_main(suite);
}
