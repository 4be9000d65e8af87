/* SPDX-License-Identifier: Apache-2.0 */
/* test_change_buffer.c: puts into leaves that are not cached, compared with a model. */
#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/io/sim_ops.h"
#include "engine/pager/change_buffer.h"
#include "engine/pager/pool.h"
#include "tests/index/kv/kv_fixture.h"

enum { KEYS = 10000, KEY_SIZE = 8, SMALL = 340, LARGE = 5000, STRIDE = 2503, THREADS = 4 };

struct entry {
    uint64_t seed; /* 0: absent */
    size_t size;
};

static struct entry model[KEYS];
static struct io *disk;
static sdb_options options;
static sdb_db *db;
static sdb_keyspace *keyspace;
static uint64_t random_state;

static unsigned below(unsigned limit)
{
    return (unsigned)(random_next(&random_state) % limit);
}

static sdb_slice key_of(unsigned n, char text[KEY_SIZE + 1])
{
    (void)snprintf(text, KEY_SIZE + 1, "%08u", n);
    return (sdb_slice){text, KEY_SIZE};
}

static sdb_status put_entry(sdb_txn *txn, unsigned n, struct entry entry)
{
    char key[KEY_SIZE + 1];
    uint8_t value[LARGE];
    sdb_status status;

    kv_fill(value, entry.size, entry.seed);
    status = sdb_put(txn, keyspace, key_of(n, key), (sdb_slice){value, entry.size});
    if (status == SDB_OK) model[n] = entry;
    return status;
}

static struct entry new_entry(size_t size)
{
    return (struct entry){random_next(&random_state) | 1, size};
}

static void overwrite(unsigned count)
{
    while (count--) MUST(put_entry(NULL, below(KEYS), new_entry(SMALL)));
}

static bool has_entry(unsigned n, struct entry entry)
{
    char key[KEY_SIZE + 1];
    uint8_t value[LARGE];
    size_t size;
    const sdb_status status = sdb_get_copy(keyspace, key_of(n, key), value, sizeof value, &size);

    if (!entry.seed) return status == SDB_NOTFOUND;
    return status == SDB_OK && size == entry.size && kv_is_filled(value, size, entry.seed);
}

/* Ends the transaction. */
static void expect_scan(sdb_txn *txn, const struct entry *entries)
{
    sdb_cursor *cursor;
    sdb_slice key, value;
    sdb_status status;

    OK(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    status = sdb_cursor_first(cursor, &key, &value);
    for (unsigned n = 0; n < KEYS; n++) {
        char text[KEY_SIZE + 1];

        if (!entries[n].seed) continue;
        MUST(status);
        if (!kv_is(key, key_of(n, text).data) || value.size != entries[n].size ||
            !kv_is_filled(value.data, value.size, entries[n].seed))
            ck_abort_msg("key %u is wrong", n);
        status = sdb_cursor_next(cursor, &key, &value);
    }
    IS(status, SDB_END);
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
}

static void expect_model(void)
{
    expect_scan(kv_begin(db, SDB_TXN_READ), model);
}

/* Loads about 5 times the cache, and leaves puts in the buffer. */
static void load(sdb_compression compression)
{
    sdb_keyspace_options settings = SDB_KEYSPACE_OPTIONS_INIT;

    settings.compression = compression;
    OK(sdb_keyspace_make(db, "a", &settings, &keyspace));
    for (unsigned i = 0; i < KEYS; i++) MUST(put_entry(NULL, i * STRIDE % KEYS, new_entry(SMALL)));
    overwrite(1000);
    ck_assert_uint_gt(db->pager->changes.used_cells, 0);
}

static void choose_options(void)
{
    random_state = suite_seed("change_buffer", 1);
    memset(model, 0, sizeof model);
    options = kv_options(16384);
    options.durability = SDB_DURABILITY_NONE;
}

static void begin(sdb_compression compression)
{
    choose_options();
    disk = kv_disk(1);
    db = kv_open(disk, &options);
    load(compression);
}

static void finish(void)
{
    expect_model();
    kv_check_sound(db);
    db = kv_reopen(disk, &options, db);
    keyspace = kv_keyspace(db, "a");
    expect_model();
    OK(sdb_close(db));
    sdb__io_free(disk);
}

START_TEST(several_puts_share_one_read_and_write)
{
    sdb_stats before, after;

    begin(SDB_COMPRESSION_NONE);
    before = kv_stats(db);
    overwrite(4000);
    after = kv_stats(db);
    ck_assert_uint_lt(after.page_misses - before.page_misses, 2500); /* unbuffered: over 3,000 */
    ck_assert_uint_lt(after.pages_written - before.pages_written, 2500);
    ck_assert_uint_le(sdb__change_buffer_bytes_locked(db->pager), options.cache_bytes / 100 * 51);
    finish();
}
END_TEST

/* With _i, readers miss the cache more often than puts are buffered. */
START_TEST(buffer_grows_only_where_puts_dominate)
{
    uint64_t peak = 0;

    begin(SDB_COMPRESSION_NONE);
    OK(sdb_checkpoint(db));
    for (unsigned i = 0; i < 4000; i++) {
        const uint64_t bytes = sdb__change_buffer_bytes_locked(db->pager);

        if (bytes > peak) peak = bytes;
        overwrite(1);
        for (int reads = 0; reads < 2 * _i; reads++) {
            const unsigned n = below(KEYS);

            if (!has_entry(n, model[n])) ck_abort_msg("key %u is wrong", n);
        }
    }
    ck_assert_uint_gt(peak, options.cache_bytes / (_i ? 10 : 3));
    ck_assert_uint_le(peak, options.cache_bytes / 100 * (_i ? 20 : 51));
    finish();
}
END_TEST

START_TEST(writing_ahead_leaves_room_for_commits)
{
    const struct change_buffer *buffer;

    begin(SDB_COMPRESSION_NONE);
    buffer = &db->pager->changes;
    while (buffer->max_cells < buffer->mapped_cells / 4 * 3 ||
           buffer->max_cells - buffer->used_cells >= buffer->max_cells / 32)
        overwrite(1);
    ck_assert(sdb__change_buffer_write_ahead(db->pager));
    ck_assert_uint_ge(buffer->max_cells - buffer->used_cells, buffer->max_cells / 32);
    ck_assert_uint_gt(buffer->used_cells, buffer->max_cells - buffer->max_cells / 4);

    const uint64_t written = kv_stats(db).pages_written;

    ck_assert_int_eq(sdb__change_buffer_poll(db->pager), CHANGES_RECENT);
    ck_assert(!sdb__change_buffer_write_ahead(db->pager)); /* no change was added since */
    ck_assert_uint_eq(kv_stats(db).pages_written, written);
    finish();
}
END_TEST

static void delete_range(unsigned from, unsigned count)
{
    char lower[KEY_SIZE + 1], upper[KEY_SIZE + 1];
    const sdb_slice first = key_of(from, lower), end = key_of(from + count, upper);
    const sdb_range range = {.lower = &first, .upper = &end};

    OK(sdb_del_range(NULL, keyspace, &range));
    for (unsigned n = from; n < from + count && n < KEYS; n++) model[n].seed = 0;
}

static void put_batch(unsigned first, unsigned span, unsigned count)
{
    sdb_txn *txn = kv_begin(db, below(2) ? SDB_TXN_BATCH : SDB_TXN_WRITE);

    while (count--) MUST(put_entry(txn, (first + below(span)) % KEYS, new_entry(below(900))));
    OK(sdb_txn_commit(txn));
}

static void random_step(void)
{
    const unsigned dice = below(4000), n = below(KEYS);
    char key[KEY_SIZE + 1];

    if (dice == 0) {
        OK(below(4) ? sdb_checkpoint(db) : sdb_vacuum(db, 0, NULL, NULL));
    } else if (dice < 4) {
        delete_range(n, below(400));
    } else if (dice < 6) {
        put_batch(n, KEYS, below(1500));
    } else if (dice < 50) {
        put_batch(n, 20, 30);
    } else if (dice < 250) {
        ck_assert_int_ge(sdb_del(NULL, keyspace, key_of(n, key)), SDB_OK);
        model[n].seed = 0;
    } else if (dice < 800) {
        ck_assert(has_entry(n, model[n]));
    } else {
        MUST(put_entry(NULL, n, new_entry(dice < 830 ? LARGE : below(900))));
    }
}

START_TEST(random_work_matches_the_model)
{
    const unsigned steps = suite_counts(4000, 12000, 400000);
    unsigned buffering = 0;

    begin(_i ? SDB_COMPRESSION_LZ4 : SDB_COMPRESSION_NONE);
    for (unsigned i = 0; i < steps; i++) {
        const uint64_t before = db->pager->changes.added;

        random_step();
        buffering += db->pager->changes.added > before;
    }
    ck_assert_uint_gt(buffering, steps / 8);
    finish();
}
END_TEST

START_TEST(snapshot_sees_earlier_puts_and_no_later_ones)
{
    static struct entry before[KEYS];
    sdb_txn *txn;

    begin(SDB_COMPRESSION_NONE);
    memcpy(before, model, sizeof model);
    txn = kv_begin(db, SDB_TXN_READ);
    put_batch(0, KEYS, 1000);
    expect_scan(txn, before);
    finish();
}
END_TEST

START_TEST(dropped_keyspace_leaves_nothing_for_reused_pages)
{
    begin(SDB_COMPRESSION_NONE);
    OK(sdb_keyspace_drop(keyspace));
    load(SDB_COMPRESSION_NONE);
    finish();
}
END_TEST

START_TEST(power_failure_loses_no_durable_put)
{
    begin(SDB_COMPRESSION_NONE);
    options.durability = SDB_DURABILITY_FULL;
    db = kv_reopen(disk, &options, db);
    keyspace = kv_keyspace(db, "a");
    for (unsigned round = 0; round < suite_counts(4, 10, 300); round++) {
        struct entry last;
        unsigned n;

        overwrite(600);
        ck_assert_uint_gt(db->pager->changes.used_cells, 0);
        sdb__sim_power_off_at(disk, sdb__sim_steps(disk) + 1 + below(200));
        if (round % 2) (void)!sdb_checkpoint(db);
        do {
            n = below(KEYS);
            last = new_entry(SMALL);
        } while (put_entry(NULL, n, last) == SDB_OK);
        OK(sdb__sim_restart(disk, random_next(&random_state)));
        (void)!sdb_close(db);
        db = kv_open(disk, &options);
        keyspace = kv_keyspace(db, "a");
        if (has_entry(n, last)) model[n] = last;
        expect_model();
    }
    finish();
}
END_TEST

START_TEST(full_disk_keeps_buffered_puts_readable)
{
    begin(SDB_COMPRESSION_NONE);
    sdb__sim_set_faults(disk, &(struct sim_faults){.full = 65535});
    sdb__pager_place(db->pager, PAGER_PLACE_LAST); /* each write grows the file */
    IS(sdb_checkpoint(db), SDB_FULL);
    ck_assert_uint_gt(db->pager->changes.used_cells, 0);
    expect_model();
    sdb__sim_set_faults(disk, &(struct sim_faults){0});
    overwrite(500);
    finish();
}
END_TEST

START_TEST(failed_close_leaves_the_log_synced)
{
    begin(SDB_COMPRESSION_NONE);
    sdb__sim_set_faults(disk, &(struct sim_faults){.full = 65535});
    sdb__pager_place(db->pager, PAGER_PLACE_LAST);
    IS(sdb_close(db), SDB_FULL);
    sdb__sim_set_faults(disk, &(struct sim_faults){0});
    OK(sdb__sim_restart(disk, 0));
    db = kv_open(disk, &options);
    keyspace = kv_keyspace(db, "a");
    finish();
}
END_TEST

START_TEST(nearly_full_disk_does_not_defer_checkpoints)
{
    uint64_t used;

    begin(SDB_COMPRESSION_NONE);
    OK(sdb_checkpoint(db));
    used = sdb__sim_disk_used(((struct sim_io *)disk)->disk);
    sdb__sim_set_faults(disk, &(struct sim_faults){.capacity = used + 4 * options.cache_bytes});
    overwrite(1000);
    ck_assert_uint_eq(db->pager->changes.replaced_max, 0);
    ck_assert_uint_eq(db->pager->changes.used_cells, 0);
    finish();
}
END_TEST

START_TEST(idle_buffer_returns_its_memory)
{
    struct kv_folder folder;

    choose_options();
    options.flags = 0;
    kv_folder_make(&folder);
    OK(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
    keyspace = kv_keyspace(db, "a");
    while (!db->pager->changes.used_cells) overwrite(1);
    while (db->pager->changes.format) sdb__clock_sleep_ns(10000000);
    ck_assert_uint_eq(db->pager->changes.used_cells, 0);
    expect_model();
    OK(sdb_close(db));
    kv_folder_remove(&folder);
}
END_TEST

/* Damages the stored image of every page that has buffered puts and is not cached. */
static unsigned damage_buffered_pages(void)
{
    unsigned count = 0;

    for (uint64_t id = 1; id < db->pager->next_id; id++) {
        if (!sdb__change_buffer_has(db->pager, id) || sdb__pager_is_here(db->pager, id)) continue;
        OK(sdb__sim_flip(disk, KV_PATH, place_offset(sdb__pool_entry(db->pager, id).place), 0));
        count++;
    }
    return count;
}

START_TEST(reopening_repairs_damage_under_buffered_puts)
{
    begin(SDB_COMPRESSION_NONE);
    OK(sdb_checkpoint(db));
    overwrite(300);
    ck_assert_uint_gt(damage_buffered_pages(), 0);
    SAYS(sdb_checkpoint(db), SDB_CORRUPT, "reopen");
    IS(sdb_close(db), SDB_CORRUPT);
    db = kv_open(disk, &options);
    keyspace = kv_keyspace(db, "a");
    finish();
}
END_TEST

START_TEST(commit_that_overflows_a_damaged_leaf_is_refused)
{
    unsigned n = 0;
    struct entry before;
    sdb_txn *txn;

    begin(SDB_COMPRESSION_NONE);
    ck_assert_uint_gt(damage_buffered_pages(), 0);
    while (has_entry(n, model[n])) n++;
    before = model[n];
    txn = kv_begin(db, SDB_TXN_BATCH);
    for (unsigned i = 0; i < 300; i++) MUST(put_entry(txn, n, new_entry(1)));
    IS(sdb_txn_commit(txn), SDB_CORRUPT);
    model[n] = before;
    kv_put_text(kv_keyspace(db, "other"), "still", "usable");
    IS(sdb_close(db), SDB_CORRUPT);
    db = kv_open(disk, &options);
    keyspace = kv_keyspace(db, "a");
    finish();
}
END_TEST

/* Each thread owns the keys with one remainder. Thread 0 also makes checkpoints. */
static void *write_and_read(void *context)
{
    const unsigned thread = *(unsigned *)context;
    uint64_t state = thread;

    for (unsigned i = 1; i <= suite_counts(1500, 4000, 200000); i++) {
        const unsigned n = (unsigned)(random_next(&state) % (KEYS / THREADS)) * THREADS + thread;

        if (i % 3)
            MUST(put_entry(NULL, n, (struct entry){random_next(&state) | 1, SMALL + i % 16}));
        else if (!has_entry(n, model[n]))
            ck_abort_msg("key %u is wrong", n);
        if (thread == 0 && i % 500 == 0) MUST(sdb_checkpoint(db));
    }
    return NULL;
}

/* With _i, the database's own thread writes buffered pages too. */
START_TEST(threads_read_their_puts_during_checkpoints)
{
    pthread_t threads[THREADS];
    unsigned numbers[THREADS];
    struct kv_folder folder;

    choose_options();
    kv_folder_make(&folder);
    OK(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
    load(SDB_COMPRESSION_NONE);
    if (_i) {
        options.flags = 0;
        options.group_interval_ms = 1;
        OK(sdb_close(db));
        OK(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
        keyspace = kv_keyspace(db, "a");
        overwrite(4000);
    }
    for (unsigned i = 0; i < THREADS; i++) {
        numbers[i] = i;
        ck_assert_int_eq(pthread_create(&threads[i], NULL, write_and_read, &numbers[i]), 0);
    }
    for (unsigned i = 0; i < THREADS; i++) pthread_join(threads[i], NULL);
    expect_model();
    kv_check_sound(db);
    OK(sdb_close(db));
    kv_folder_remove(&folder);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("change_buffer");
    TCase *cases = tcase_create("buffer");

    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, several_puts_share_one_read_and_write);
    tcase_add_loop_test(cases, buffer_grows_only_where_puts_dominate, 0, 2);
    tcase_add_test(cases, writing_ahead_leaves_room_for_commits);
    tcase_add_loop_test(cases, random_work_matches_the_model, 0, 2);
    tcase_add_test(cases, snapshot_sees_earlier_puts_and_no_later_ones);
    tcase_add_test(cases, dropped_keyspace_leaves_nothing_for_reused_pages);
    tcase_add_test(cases, power_failure_loses_no_durable_put);
    tcase_add_test(cases, full_disk_keeps_buffered_puts_readable);
    tcase_add_test(cases, commit_that_overflows_a_damaged_leaf_is_refused);
    tcase_add_test(cases, reopening_repairs_damage_under_buffered_puts);
    tcase_add_loop_test(cases, threads_read_their_puts_during_checkpoints, 0, 2);
    tcase_add_test(cases, failed_close_leaves_the_log_synced);
    tcase_add_test(cases, nearly_full_disk_does_not_defer_checkpoints);
    tcase_add_test(cases, idle_buffer_returns_its_memory);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
