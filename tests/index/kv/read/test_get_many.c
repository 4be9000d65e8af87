/* SPDX-License-Identifier: Apache-2.0 */
/* test_get_many.c: sdb_get_many answers like a loop of sdb_get, in fewer submissions of I/O. */
#include <sdb/encryption.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/io/backend.h"
#include "engine/pager/pool.h"
#include "index/kv/read/read.h"
#include "tests/index/kv/kv_fixture.h"

/* Every LARGE_STEP-th row has a large value. Rows from ROWS on are missing. */
enum { ROWS = 8000, LARGE_STEP = 40, SMALL = 200, PAGE = 4096, KEY_ROOM = 600, BATCH_MAX = 9000 };
enum { LSM = 1, COMPRESSED = 2, ENCRYPTED = 4, DIRECT = 8, VARIANTS = 16 };

static struct io *io; /* NULL: the database is in `folder` */
static struct kv_folder folder;
static sdb_options options;
static sdb_encryption_key *encryption_key;
static sdb_db *db;
static sdb_keyspace *rows;
static uint64_t dice;

static char key_rooms[BATCH_MAX][KEY_ROOM];
static sdb_slice keys[BATCH_MAX], values[BATCH_MAX];
static sdb_status statuses[BATCH_MAX];

/* ---- counting the times that a thread waits for the disk ---- */

static const struct io_backend *plain_backend;
static struct io_backend counting_backend;
static unsigned submissions;
static bool is_submitting;

static void count_run(struct io_op *op)
{
    submissions += !is_submitting;
    plain_backend->run(op);
}

static void count_submit(struct io_queue *queue, struct io_op *const *ops, size_t count)
{
    submissions++;
    is_submitting = true;
    plain_backend->submit(queue, ops, count);
    is_submitting = false;
}

static struct io *counting_disk(void)
{
    struct io *disk = kv_disk(1);

    plain_backend = disk->backend;
    counting_backend = *plain_backend;
    counting_backend.run = count_run;
    counting_backend.submit = count_submit;
    disk->backend = &counting_backend;
    return disk;
}

/* ---- the data ---- */

static unsigned below(unsigned limit)
{
    return (unsigned)(random_next(&dice) % limit);
}

/* A few keys are too long for one page. */
static void set_key(size_t i, unsigned row)
{
    const size_t size = (size_t)snprintf(key_rooms[i], KEY_ROOM, "row%08u", row);

    memset(key_rooms[i] + size, 'k', KEY_ROOM - size);
    keys[i] = (sdb_slice){key_rooms[i], row % 1000 == 999 ? KEY_ROOM : size};
}

static sdb_slice row_key(unsigned row)
{
    set_key(BATCH_MAX - 1, row);
    return keys[BATCH_MAX - 1];
}

static sdb_slice row_value(unsigned row, uint64_t seed)
{
    static uint8_t bytes[48 * KIB];
    const size_t size = row % LARGE_STEP == 0 ? 2 * KIB + row * 5 : row % 97 == 1 ? 0 : SMALL;

    kv_fill(bytes, size, seed);
    return (sdb_slice){bytes, size};
}

static void reopen(void)
{
    if (db) OK(sdb_close(db));
    if (io) db = kv_open(io, &options);
    else OK(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
    sdb__db_set_clock(db, kv_tell_time);
    if (rows) rows = kv_keyspace(db, "rows");
}

static void create(int variant, struct io *disk)
{
    static const uint8_t secret[SDB_RAW_KEY_BYTES] = {7};
    sdb_keyspace_options kind = SDB_KEYSPACE_OPTIONS_INIT;

    io = disk;
    db = NULL;
    rows = NULL;
    encryption_key = NULL;
    kv_clock_ms = 1000;
    dice = (uint64_t)variant + 1;
    if (!io) kv_folder_make(&folder);
    if (variant & ENCRYPTED)
        OK(sdb_encryption_key_from_bytes(secret, sizeof secret, &encryption_key));
    options = kv_options(PAGE);
    options.durability = SDB_DURABILITY_NONE;
    options.encryption_key = encryption_key;
    options.direct_io = (variant & DIRECT) != 0;
    options.lsm_memory_bytes = UINT64_C(256) * KIB;
    reopen();
    kind.engine = variant & LSM ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE;
    kind.compression = variant & COMPRESSED ? SDB_COMPRESSION_ZSTD : SDB_COMPRESSION_NONE;
    OK(sdb_keyspace_make(db, "rows", &kind, &rows));
    for (unsigned row = 0; row < ROWS;) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);

        for (unsigned i = 0; i < 500; i++, row++)
            MUST(sdb_put(txn, rows, row_key(row), row_value(row, row)));
        OK(sdb_txn_commit(txn));
    }
    reopen();
}

static void destroy(void)
{
    /* On a real file, merges read ahead in the background. A leaked fetch ends in a timeout. */
    while (!io && atomic_load(&db->pager->fetching)) sdb__clock_sleep_ns(SDB_MS_NS);
    if (io) ck_assert_uint_eq(atomic_load(&db->pager->fetching), 0);
    OK(sdb_close(db));
    if (io) sdb__io_free(io);
    else kv_folder_remove(&folder);
    sdb_encryption_key_free(encryption_key);
}

static void choose_keys(size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const unsigned row = below(ROWS + ROWS / 10);

        set_key(i, below(4) ? row : row - row % LARGE_STEP);
        if (i && !below(10)) keys[i] = keys[below((unsigned)i)];
    }
}

/* The borrowed values must also outlast these gets. */
static void compare_with_loop(sdb_txn *txn, sdb_keyspace *keyspace, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        sdb_slice value = {NULL, 0};
        const sdb_status status = sdb_get(txn, keyspace, keys[i], &value);

        if (status != statuses[i] || value.size != values[i].size ||
            (value.size && memcmp(value.data, values[i].data, value.size) != 0))
            ck_abort_msg("%.11s: %s with %zu bytes, but sdb_get has %s with %zu",
                         (const char *)keys[i].data, sdb_status_name(statuses[i]), values[i].size,
                         sdb_status_name(status), value.size);
    }
}

static void check_batch(sdb_txn *txn, sdb_keyspace *keyspace, size_t count)
{
    choose_keys(count);
    OK(sdb_get_many(txn, keyspace, keys, count, values, statuses));
    compare_with_loop(txn, keyspace, count);
}

static void check_batches(sdb_db *handle)
{
    sdb_txn *txn = kv_begin(handle, SDB_TXN_READ);

    for (size_t count = 1; count < 500; count *= 3)
        check_batch(txn, kv_keyspace(handle, "rows"), count);
    sdb_txn_abort(txn);
}

static void change_rows(sdb_txn *txn, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        const unsigned row = below(2) ? below(ROWS) : below(ROWS / LARGE_STEP) * LARGE_STEP;
        const sdb_slice key = row_key(row), value = row_value(below(ROWS) / 8 * 8, dice);
        uint8_t room[KV_OPERAND];

        switch (below(4)) {
        case 0: MUST(sdb_put(txn, rows, key, value)); break;
        case 1: MUST(sdb_put_expiring(txn, rows, key, value, kv_clock_ms + 1 + below(20))); break;
        case 2: MUST(sdb_merge(txn, rows, KV_MERGE, key, kv_operand(room, i, value.size))); break;
        default: ck_assert_int_ge(sdb_del(txn, rows, key), SDB_OK);
        }
    }
}

/* ---- answers ---- */

START_TEST(answers_like_a_loop_in_old_snapshots_and_over_own_changes)
{
    create(_i, kv_disk(1));
    sdb_txn *old = kv_begin(db, SDB_TXN_READ);

    for (unsigned round = 0; round < 4; round++) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

        change_rows(txn, 200);
        OK(sdb_del_range(txn, rows, &(sdb_range){.prefix = TEXT("row000012")}));
        check_batch(txn, rows, 200);
        OK(sdb_txn_commit(txn));
        kv_clock_ms += 10;
        if (round % 2) OK(sdb_checkpoint(db));
        check_batch(old, rows, 200);
    }
    sdb_txn_abort(old);
    check_batches(db);
    destroy();
}
END_TEST

START_TEST(a_batch_may_be_larger_than_the_cache)
{
    create(_i, kv_disk(1));
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    check_batch(txn, rows, BATCH_MAX - 1);
    sdb_txn_abort(txn);
    destroy();
}
END_TEST

START_TEST(works_on_a_real_file_mapped_in_a_named_snapshot_and_in_a_guest)
{
    sdb_db *other;

    create(_i, NULL);
    check_batches(db);
    OK(sdb_snapshot_make(db, "then"));
    options.flags = SDB_OPEN_SHARED;
    options.mmap_bytes = UINT64_C(64) * MIB;
    reopen();
    check_batches(db);
    OK(sdb_snapshot_open(db, "then", &other));
    check_batches(other);
    OK(sdb_close(other));
    OK(sdb_open(kv_in(&folder, KV_PATH), &options, &other));
    ck_assert_ptr_nonnull(other->guest);
    check_batches(other);
    OK(sdb_close(other));
    destroy();
}
END_TEST

START_TEST(a_serializable_transaction_conflicts_on_just_the_keys_that_it_read)
{
    static const unsigned changed[] = {10, 40, ROWS + 5, 11};

    create(_i, kv_disk(1));
    for (unsigned i = 0; i < 4; i++) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);

        for (unsigned k = 0; k < 3; k++) set_key(k, changed[k]);
        OK(sdb_get_many(txn, rows, keys, 3, values, statuses));
        OK(sdb_put(txn, rows, TEXT("other"), TEXT("1")));
        OK(sdb_put(NULL, rows, row_key(changed[i]), TEXT("2")));
        IS(sdb_txn_commit(txn), i < 3 ? SDB_CONFLICT : SDB_OK);
    }
    destroy();
}
END_TEST

START_TEST(keys_may_be_borrowed_values)
{
    sdb_slice last;

    create(_i, kv_disk(1));
    kv_put_text(rows, "a", "b");
    kv_put_text(rows, "b", "c");
    kv_put_text(rows, "c", "a");
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    OK(sdb_get(txn, rows, TEXT("a"), &last));
    for (size_t i = 0; i < 1000; i++) values[i] = i % 2 ? last : TEXT("a");
    for (unsigned step = 0; step < 3; step++)
        OK(sdb_get_many(txn, rows, values, 1000, values, statuses));
    for (size_t i = 0; i < 1000; i++) ck_assert(kv_is(values[i], i % 2 ? "b" : "a"));
    ck_assert(kv_is(last, "b"));
    sdb_txn_abort(txn);
    destroy();
}
END_TEST

START_TEST(refuses_what_a_get_refuses)
{
    static char long_key[SDB_KEY_MAX + 1];

    create(_i, kv_disk(1));
    sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);

    choose_keys(3);
    SAYS(sdb_get_many(txn, rows, keys, 3, values, statuses), SDB_INVALID, "batch");
    sdb_txn_abort(txn);
    SAYS(sdb_get_many(txn, rows, keys, 3, values, statuses), SDB_INVALID, "has ended");
    txn = kv_begin(db, SDB_TXN_READ);
    SAYS(sdb_get_many(NULL, rows, keys, 3, values, statuses), SDB_INVALID, "NULL");
    SAYS(sdb_get_many(txn, rows, keys, 3, values, NULL), SDB_INVALID, "NULL");
    OK(sdb_get_many(txn, rows, NULL, 0, NULL, NULL));
    keys[1] = (sdb_slice){long_key, sizeof long_key};
    SAYS(sdb_get_many(txn, rows, keys, 3, values, statuses), SDB_LIMIT, "a key can have");
    OK(sdb_keyspace_drop(rows));
    check_batch(txn, rows, 100);
    sdb_txn_abort(txn);
    txn = kv_begin(db, SDB_TXN_READ);
    check_batch(txn, rows, 3);
    IS(statuses[0], SDB_NOTFOUND);
    sdb_txn_abort(txn);
    destroy();
}
END_TEST

/* ---- failures ---- */

START_TEST(any_allocation_may_fail)
{
    struct kv_ledger ledger;
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    unsigned failures = 0;

    create(_i, kv_disk(1));
    options.allocator = &allocator;
    choose_keys(24);
    for (long allowed = 0, left = -1; left < 0; allowed++) {
        reopen();
        sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

        ledger.once = true;
        ledger.left = allowed;
        const sdb_status status = sdb_get_many(txn, rows, keys, 24, values, statuses);

        left = atomic_exchange(&ledger.left, -1);
        if (status != SDB_OK) {
            IS(status, SDB_NOMEM);
            failures++;
            OK(sdb_get_many(txn, rows, keys, 24, values, statuses));
        }
        compare_with_loop(txn, rows, 24);
        sdb_txn_abort(txn);
    }
    ck_assert_uint_gt(failures, 0);
    destroy();
    ck_assert_int_eq(ledger.out, 0);
}
END_TEST

START_TEST(a_failed_prefetch_is_repeated_and_a_failed_get_is_reported)
{
    create(_i, kv_disk(1));
    choose_keys(12);
    for (uint64_t at = 0; at < 30; at++) {
        reopen();
        sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

        sdb__sim_set_faults(io, &(struct sim_faults){.read_error = at ? 0 : 65536, .fail_at = at});
        const sdb_status status = sdb_get_many(txn, rows, keys, 12, values, statuses);

        sdb__sim_set_faults(io, &(struct sim_faults){0});
        if (at <= 1) IS(status, at ? SDB_OK : SDB_IO);
        if (status == SDB_OK) compare_with_loop(txn, rows, 12);
        else IS(status, SDB_IO);
        sdb_txn_abort(txn);
    }
    destroy();
}
END_TEST

START_TEST(a_damaged_large_value_is_reported)
{
    struct extent extent;

    create(_i, kv_disk(1));
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    for (unsigned i = 0; i < 4; i++) set_key(i, (i + 50) * LARGE_STEP);
    ck_assert(sdb__read_find_uncached(rows, bytes_of(keys[2]), &txn->snapshot, &extent));
    OK(sdb__sim_flip(io, KV_PATH, place_offset(extent.place) + 100, 0));
    SAYS(sdb_get_many(txn, rows, keys, 4, values, statuses), SDB_CORRUPT, "large value");
    sdb_txn_abort(txn);
    destroy();
}
END_TEST

/* ---- I/O ---- */

/* Returns the submissions for 16 scattered rows, from `first` on. */
static unsigned count_submissions(unsigned first, bool is_loop)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    for (unsigned i = 0; i < 16; i++) set_key(i, first + i * 10 * LARGE_STEP);
    submissions = 0;
    for (unsigned i = 0; is_loop && i < 16; i++) OK(sdb_get(txn, rows, keys[i], &values[i]));
    if (!is_loop) OK(sdb_get_many(txn, rows, keys, 16, values, statuses));
    sdb_txn_abort(txn);
    return submissions;
}

START_TEST(reads_pages_and_large_values_together)
{
    create(_i, counting_disk());
    options.cache_bytes = UINT64_C(4) * MIB;
    for (unsigned first = 200; first < 204; first += 3) { /* large values, then small ones */
        reopen();
        uint64_t bytes = kv_stats(db).bytes_read;
        const unsigned in_loop = count_submissions(first, true);
        const uint64_t loop_bytes = kv_stats(db).bytes_read - bytes;

        reopen();
        bytes = kv_stats(db).bytes_read;
        ck_assert_uint_ge(in_loop, 16);
        ck_assert_uint_le(count_submissions(first, false), _i & LSM ? 8 : 4);
        ck_assert_uint_le(kv_stats(db).bytes_read - bytes, loop_bytes + UINT64_C(4) * PAGE);
    }
    ck_assert_uint_eq(count_submissions(203, false), 0);
    /* After cached keys, the first miss is read alone. */
    ck_assert_uint_le(count_submissions(303, false), _i & LSM ? 6 : 2);
    destroy();
}
END_TEST

START_TEST(little_is_prefetched_from_the_kernels_cache)
{
    create(0, NULL);
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    check_batch(txn, rows, BATCH_MAX - 1); /* now the kernel has the file */
    const sdb_stats before = kv_stats(db);

    OK(sdb_get_many(txn, rows, keys, BATCH_MAX - 1, values, statuses));
    const sdb_stats after = kv_stats(db);

    ck_assert_uint_gt(after.pages_read_ahead, before.pages_read_ahead);
    ck_assert_uint_lt(after.pages_read_ahead - before.pages_read_ahead,
                      (after.page_misses - before.page_misses) / 2);
    sdb_txn_abort(txn);
    destroy();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("get_many");
    TCase *tcase = tcase_create("get_many");

    tcase_set_timeout(tcase, 120);
    tcase_add_loop_test(tcase, answers_like_a_loop_in_old_snapshots_and_over_own_changes, 0,
                        VARIANTS);
    tcase_add_loop_test(tcase, a_batch_may_be_larger_than_the_cache, 0, 2);
    tcase_add_loop_test(tcase, works_on_a_real_file_mapped_in_a_named_snapshot_and_in_a_guest, 0,
                        4);
    tcase_add_loop_test(tcase, a_serializable_transaction_conflicts_on_just_the_keys_that_it_read,
                        0, 2);
    tcase_add_loop_test(tcase, keys_may_be_borrowed_values, 0, 2);
    tcase_add_loop_test(tcase, refuses_what_a_get_refuses, 0, 2);
    tcase_add_loop_test(tcase, any_allocation_may_fail, 0, 2);
    tcase_add_loop_test(tcase, a_failed_prefetch_is_repeated_and_a_failed_get_is_reported, 0, 2);
    tcase_add_test(tcase, a_damaged_large_value_is_reported);
    tcase_add_loop_test(tcase, reads_pages_and_large_values_together, 0, VARIANTS);
    tcase_add_test(tcase, little_is_prefetched_from_the_kernels_cache);
    suite_add_tcase(suite, tcase);
    return kv_main(suite);
}
