/* SPDX-License-Identifier: Apache-2.0 */
/* test_cache_size.c: a cache that PRAGMA cache_size resizes while the database is in use. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "engine/pager/pool.h"
#include "engine/platform/os.h"
#include "index/kv/core/database.h"
#include "tests/lib/sparing.h"
#include "tests/sql/sql_fixture.h"

#define READ_ALL() GIVES("SELECT count(*), sum(length(a)) FROM t", "6000|4200000")

static struct io *io;
static sdb_options options;
static sdb_db *db;
static sdb_sql *sql;

/* A table of four times the cache. */
static void begin(uint64_t most_bytes, const sdb_allocator *allocator)
{
    io = kv_disk(1);
    options = kv_options(4096);
    options.cache_most_bytes = most_bytes;
    options.allocator = allocator;
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    DO("CREATE TABLE t(a); INSERT INTO t SELECT randomblob(700) FROM generate_series(1, 6000)");
}

static void end(void)
{
    sdb_sql_close(sql);
    db = kv_lose_power(io, &options, db);
    OK(sdb_sql_open(db, NULL, &sql));
    READ_ALL();
    sdb_sql_close(sql);
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}

static uint64_t cache_bytes(void)
{
    sdb_stats stats = kv_stats(db);

    return stats.cache_limit_bytes + stats.cache_other_bytes;
}

static void expect_cache(uint64_t bytes)
{
    ck_assert_uint_le(cache_bytes(), bytes);
    ck_assert_uint_gt(cache_bytes(), bytes / 10 * 9);
}

/* Of reading the table a second time. */
static uint64_t misses(void)
{
    uint64_t before;

    READ_ALL();
    before = kv_stats(db).page_misses;
    READ_ALL();
    return kv_stats(db).page_misses - before;
}

/* _i: the policy */
START_TEST(what_did_not_fit_stays_in_memory_afterwards)
{
    begin(64 * MIB, NULL);
    sdb_sql_close(sql);
    options.cache_policy = (sdb_cache_policy)_i;
    db = kv_lose_power(io, &options, db);
    OK(sdb_sql_open(db, NULL, &sql));
    ck_assert_uint_gt(misses(), 500);
    DO("PRAGMA cache_size = -20480");
    expect_cache(20 * MIB);
    ck_assert_uint_eq(misses(), 0);
    DO("UPDATE t SET a = randomblob(700)");
    OK(sdb_checkpoint(db)); /* of pages in the new frames, too */
    end();
}
END_TEST

START_TEST(it_grows_as_far_as_is_allowed_and_shrinks)
{
    begin(8 * MIB, NULL);
    DO("PRAGMA main.cache_size = 512");
    expect_cache(2 * MIB);
    GIVES("PRAGMA cache_size = 10; PRAGMA cache_size", "10");
    expect_cache(MIB);
    DO("ATTACH ':memory:' AS o; PRAGMA o.cache_size = -4096; PRAGMA temp.cache_size = -4096");
    expect_cache(MIB);
    DO("PRAGMA cache_size = -2000000000");
    expect_cache(8 * MIB);
    end();
}
END_TEST

/* Opens the database again, with a default cache that holds the table. */
static void begin_large(void)
{
    begin(0, NULL);
    sdb_sql_close(sql);
    options.cache_bytes = 16 * MIB;
    db = kv_reopen(io, &options, db);
    OK(sdb_sql_open(db, NULL, &sql));
    ck_assert_uint_eq(misses(), 0);
}

/* The bytes of the cache's frames that the system has in memory. */
static uint64_t resident_bytes(void)
{
    const size_t unit = (size_t)sysconf(_SC_PAGESIZE);
    uint64_t bytes = 0;

    for (uint32_t frame = 0; frame < db->pager->frames_used; frame++) {
        uint8_t *data = frame_data(db->pager, frame);
        unsigned char flags = 0;

        ck_assert_int_eq(mincore(data - (uintptr_t)data % unit, unit, (void *)&flags), 0);
        bytes += flags & 1 ? options.page_size : 0;
    }
    return bytes;
}

/* Some systems take discarded memory only when they need it. */
static bool discards_at_once(void)
{
    const size_t unit = (size_t)sysconf(_SC_PAGESIZE);
    uint8_t *page = sdb__os_map_private(unit);
    unsigned char flags = 0;

    ck_assert_ptr_ne(page, MAP_FAILED);
    *page = 1;
    ck_assert_int_eq(sdb__os_advise(page, unit, OS_ADVISE_DISCARD), 0);
    ck_assert_int_eq(mincore(page, unit, (void *)&flags), 0);
    ck_assert_int_eq(munmap(page, unit), 0);
    return !(flags & 1);
}

/* _i: whether it is only emptied */
START_TEST(its_memory_returns_to_the_system)
{
    begin_large();
    DO("UPDATE t SET a = randomblob(700) WHERE rowid % 2");
    ck_assert_uint_gt(resident_bytes(), 4 * MIB);
    DO(_i ? "PRAGMA shrink_memory" : "PRAGMA cache_size = -1500");
    ck_assert_uint_le(kv_stats(db).cache_bytes, _i ? MIB / 4 : 1500 * 1024);
    if (discards_at_once()) ck_assert_uint_le(resident_bytes(), 2 * MIB);
    expect_cache(_i ? 16 * MIB : 1500 * 1024);
    ck_assert_int_eq(misses() == 0, _i);
    end();
}
END_TEST

static atomic_int heap_trims;

/* Replaces the library's function, whose effect depends on the C library. */
void sdb__os_heap_trim(void)
{
    heap_trims++;
}

START_TEST(evicting_large_values_trims_the_heap)
{
    begin_large();
    DO("CREATE TABLE large AS SELECT randomblob(3000) AS a FROM generate_series(1, 1000)");
    OK(sdb_checkpoint(db));
    GIVES("SELECT max(a) > x'' FROM large", "1");
    heap_trims = 0;
    DO("PRAGMA cache_size = -15000");
    ck_assert_int_eq(heap_trims, 0);
    DO("PRAGMA cache_size = -1500");
    ck_assert_int_eq(heap_trims, 1);
    end();
}
END_TEST

static uint64_t cached_segment_bytes(void)
{
    sdb_cache_stats stats = {.size = sizeof stats};

    sdb_cache_stat(db->maintenance.segment_cache, &stats);
    return stats.bytes;
}

static uint64_t cached_after_scan(void)
{
    GIVES("SELECT count(*) FROM c WHERE a % 2 + b % 2 + d % 2 + e % 2 < 5", "100000");
    return cached_segment_bytes();
}

/* _i: whether the page cache is small when the table is first read */
START_TEST(the_cache_of_column_tables_follows_it)
{
    begin_large();
    if (_i) DO("PRAGMA cache_size = 1");
    DO("CREATE TABLE c(a INT, b INT, d INT, e INT) ENGINE = COLUMN; INSERT INTO c "
       "SELECT random(), random(), random(), random() FROM generate_series(1, 100000)");
    ck_assert_int_eq(cached_after_scan() <= MIB, _i);
    DO("PRAGMA cache_size = 1");
    ck_assert_uint_le(cached_segment_bytes(), MIB);
    ck_assert_uint_le(cached_after_scan(), MIB);
    DO("PRAGMA cache_size = -16384");
    ck_assert_uint_gt(cached_after_scan(), MIB);
    DO("PRAGMA shrink_memory");
    ck_assert_uint_eq(cached_segment_bytes(), 0);
    ck_assert_uint_gt(cached_after_scan(), MIB);
    end();
}
END_TEST

START_TEST(the_largest_request_counts)
{
    sdb_sql *other;

    begin_large();
    OK(sdb_sql_open(db, NULL, &other));
    DO("PRAGMA cache_size = -2048");
    expect_cache(16 * MIB); /* the other connection has set nothing */
    MUST(sdb_sql_exec(other, "PRAGMA cache_size = -4096", NULL, NULL));
    expect_cache(4 * MIB);
    sdb_sql_close(other);
    expect_cache(2 * MIB);
    DO("PRAGMA cache_size = 0");
    expect_cache(MIB);
    OK(sdb_sql_open(db, NULL, &other));
    expect_cache(16 * MIB);
    sdb_sql_close(other);
    expect_cache(MIB);
    sdb__cache_keep_default(db);
    expect_cache(16 * MIB);
    end();
}
END_TEST

START_TEST(large_work_fits_the_smallest_cache)
{
    enum { CURSORS = 300 };
    sdb_stmt *open[CURSORS];

    begin_large();
    DO("PRAGMA cache_size = 1; BEGIN");
    for (int i = 0; i < CURSORS; i++) {
        OK(sdb_stmt_prepare(sql, "SELECT a FROM t WHERE rowid > ?", SDB_SQL_WHOLE, &open[i], NULL));
        OK(sdb_stmt_bind_int(open[i], 1, i * 19));
        OK(sdb_stmt_step(open[i]));
    }
    for (int i = 0; i < CURSORS; i++) sdb_stmt_free(open[i]);
    DO("CREATE TABLE u(a); INSERT INTO u SELECT a || a FROM t ORDER BY a;"
       "INSERT INTO u VALUES(zeroblob(6000000)); COMMIT");
    GIVES("SELECT count(*), sum(octet_length(a)) FROM u", "6001|14400000");
    ck_assert_uint_gt(kv_stats(db).spilled_bytes, 0);
    expect_cache(MIB);
    end();
}
END_TEST

START_TEST(it_exceeds_its_size_while_all_pages_are_in_use)
{
    enum { PAGES = 400 };
    struct page pages[PAGES];

    begin_large();
    DO("PRAGMA cache_size = 1");
    for (int i = 0; i < PAGES; i++) OK(sdb__pager_page_new(db->pager, &pages[i]));
    ck_assert_uint_gt(kv_stats(db).cache_bytes, MIB);
    for (int i = 0; i < PAGES; i++) OK(sdb__pager_page_free(db->pager, &pages[i]));
    DO("UPDATE t SET a = randomblob(700)");
    expect_cache(MIB);
    end();
}
END_TEST

START_TEST(it_stays_unless_the_program_allows_more)
{
    begin(0, NULL);
    DO("PRAGMA cache_size = -20480");
    expect_cache(MIB);
    end();
}
END_TEST

START_TEST(without_memory_it_works_on_as_it_was)
{
    struct sparing sparing = {.refusals = -1};
    const sdb_allocator allocator = sparing_allocator(&sparing);
    int refused = 0;

    begin(64 * MIB, &allocator);
    DO("PRAGMA cache_size = -20480");
    for (;;) { /* the cache takes its memory while it fills */
        sdb_status status;

        sparing.refusals = refused + 1;
        status = sdb_sql_exec(sql, "SELECT sum(length(hex(a))) FROM t", NULL, NULL);
        ck_assert(status == SDB_OK || status == SDB_NOMEM);
        if (sparing.refusals > 0) break;
        sparing.refusals = -1;
        refused++;
    }
    sparing.refusals = -1;
    ck_assert_int_gt(refused, 4);
    for (int i = 0; i < 4; i++) READ_ALL();
    ck_assert_uint_eq(misses(), 0);
    end();
    ck_assert_int_eq(sparing.out, 0);
}
END_TEST

static _Atomic bool is_over;

static void *change_and_checkpoint(void *context)
{
    sdb_sql *own;

    MUST(sdb_sql_open(db, NULL, &own));
    MUST(sdb_sql_exec(own, "PRAGMA cache_size = 1", NULL, NULL));
    while (!atomic_load(&is_over)) {
        MUST(sdb_sql_exec(own, "UPDATE t SET a = randomblob(700) WHERE rowid % 9 = 0", NULL, NULL));
        MUST(sdb_checkpoint(db));
    }
    sdb_sql_close(own);
    return context;
}

START_TEST(it_is_resized_under_readers_writers_and_checkpoints)
{
    pthread_t other;
    char text[64];

    begin(64 * MIB, NULL);
    atomic_store(&is_over, false);
    ck_assert_int_eq(pthread_create(&other, NULL, change_and_checkpoint, NULL), 0);
    for (int kib = 1024; kib < 6000; kib += (int)suite_counts(503, 101, 101)) {
        (void)snprintf(text, sizeof text, "PRAGMA cache_size = -%d", kib);
        DO(text);
        READ_ALL();
        DO(kib % 2 ? "PRAGMA cache_size = 1" : "PRAGMA shrink_memory");
    }
    atomic_store(&is_over, true);
    (void)pthread_join(other, NULL);
    end();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("cache size");
    TCase *cases = tcase_create("cache size");

    tcase_set_timeout(cases, 60);
    if (!suite_is_quick_tsan()) { /* these have one thread */
        tcase_add_loop_test(cases, what_did_not_fit_stays_in_memory_afterwards, SDB_CACHE_S3FIFO,
                            SDB_CACHE_TINYLFU + 1);
        tcase_add_test(cases, it_grows_as_far_as_is_allowed_and_shrinks);
        tcase_add_loop_test(cases, its_memory_returns_to_the_system, 0, 2);
        tcase_add_test(cases, evicting_large_values_trims_the_heap);
        tcase_add_loop_test(cases, the_cache_of_column_tables_follows_it, 0, 2);
        tcase_add_test(cases, the_largest_request_counts);
        tcase_add_test(cases, large_work_fits_the_smallest_cache);
        tcase_add_test(cases, it_exceeds_its_size_while_all_pages_are_in_use);
        tcase_add_test(cases, it_stays_unless_the_program_allows_more);
        tcase_add_test(cases, without_memory_it_works_on_as_it_was);
    }
    tcase_add_test(cases, it_is_resized_under_readers_writers_and_checkpoints);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
