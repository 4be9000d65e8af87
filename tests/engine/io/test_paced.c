/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_paced.c: a sync that hands the disk a piece at a time. The calls that it makes are our own
 * (--wrap): they note what was asked for, take long, or fail.
 */
#include <errno.h>
#include <fcntl.h>
#include <sdb/sdb.h>

#include "engine/base/clock.h"
#include "tests/engine/io/io_fixture.h"

enum { PIECES = 3, SLOW_NS = 15 * 1000 * 1000 };

static struct {
    unsigned ranges, flushes, syncs;
    off_t longest, end, asked;
    int range_error, flush_error;
} seen;

int __wrap_sync_file_range(int fd, off_t at, off_t size, unsigned flags);
int __wrap_msync(void *memory, size_t size, int flags);
int __wrap_fdatasync(int fd);
int __wrap_posix_fadvise(int fd, off_t at, off_t size, int advice);

static int answer(int error)
{
    errno = error;
    return error ? -1 : 0;
}

/* A disk that is never done with what others write. */
int __wrap_sync_file_range(int fd, off_t at, off_t size, unsigned flags)
{
    (void)fd;
    if (seen.range_error == ENOSYS) seen.ranges++;
    if (!flags) return answer(seen.range_error == ENOSYS ? ENOSYS : 0);
    ck_assert(flags & SYNC_FILE_RANGE_WAIT_AFTER);
    ck_assert(at == 0 || at == seen.end);
    seen.ranges++;
    seen.end = at + size;
    if (size > seen.longest) seen.longest = size;
    sdb__clock_sleep_ns(SLOW_NS);
    return answer(seen.range_error);
}

int __wrap_msync(void *memory, size_t size, int flags)
{
    (void)memory, (void)size, (void)flags;
    seen.flushes++;
    return answer(seen.flush_error);
}

/* As the kernel's, which has told of a failure once. */
int __wrap_fdatasync(int fd)
{
    (void)fd;
    seen.syncs++;
    return 0;
}

int __wrap_posix_fadvise(int fd, off_t at, off_t size, int advice)
{
    (void)fd, (void)at;
    if (advice == POSIX_FADV_WILLNEED) seen.asked += size;
    return 0;
}

static sdb_status sync_with(int range_error, int flush_error)
{
    struct io_file *file;
    struct fixture f;
    sdb_status status;

    ck_assert(fixture_begin(&f, POSIX, 1));
    file = make_file(&f, "a");
    OK(sdb__io_truncate(file, (PIECES - 1) * IO_BURST + 1));
    memset(&seen, 0, sizeof seen);
    seen.range_error = range_error;
    seen.flush_error = flush_error;
    status = sdb__io_sync_paced(f.queue, file);
    sdb__io_close(file);
    fixture_end(&f, POSIX);
    return status;
}

START_TEST(each_piece_is_flushed_and_the_passes_end_with_a_sync)
{
    OK(sync_with(0, 0));
    ck_assert_int_eq(seen.longest, IO_BURST);
    ck_assert_int_eq(seen.end, PIECES * IO_BURST);
    ck_assert_uint_gt(seen.ranges, PIECES);
    ck_assert_uint_eq(seen.flushes, seen.ranges);
    ck_assert_uint_eq(seen.syncs, 1);
}
END_TEST

START_TEST(a_piece_that_fails_fails_the_sync)
{
    IS(sync_with(EIO, 0), SDB_IO);
    IS(sync_with(EPERM, 0), SDB_IO); /* as a file server may say */
    IS(sync_with(0, EIO), SDB_IO);
    IS(sync_with(ENOSPC, 0), SDB_FULL);
}
END_TEST

START_TEST(a_system_without_the_call_syncs_at_once)
{
    OK(sync_with(ENOSYS, 0));
    ck_assert_uint_eq(seen.syncs, 1);
}
END_TEST

/* Of the log, and of pages. */
START_TEST(a_database_paces_only_what_is_much)
{
    static const char value[1000];
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_keyspace *keyspace;
    struct fixture f;
    sdb_db *db;

    ck_assert(fixture_begin(&f, POSIX, 1));
    memset(&seen, 0, sizeof seen);
    seen.range_error = ENOSYS;
    options.flags = SDB_OPEN_NO_THREADS;
    options.durability = SDB_DURABILITY_NONE;
    OK(sdb_open(in(&f, "a.sdb"), &options, &db));
    OK(sdb_keyspace_open(db, "a", 0, &keyspace));
    for (unsigned round = 0; round < 2; round++) {
        uint64_t count = round ? 1 : 2 * IO_BURST / sizeof value;

        for (uint64_t i = 0; i < count; i++)
            OK(sdb_put(NULL, keyspace, (sdb_slice){&i, 8}, (sdb_slice){value, sizeof value}));
        seen.ranges = 0;
        OK(sdb_sync(db));
        ck_assert_int_eq(seen.ranges > 0, count > 1);
        seen.ranges = 0;
        OK(sdb_checkpoint(db));
        ck_assert_int_eq(seen.ranges > 0, count > 1);
    }
    OK(sdb_close(db));
    fixture_end(&f, POSIX);
}
END_TEST

START_TEST(a_segment_that_serves_again_is_read_ahead)
{
    static const char value[1000];
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_keyspace *keyspace;
    struct fixture f;
    sdb_db *db;

    ck_assert(fixture_begin(&f, POSIX, 1));
    memset(&seen, 0, sizeof seen);
    options.flags = SDB_OPEN_NO_THREADS;
    options.durability = SDB_DURABILITY_NONE;
    options.checkpoint_bytes = 256 * 1024;
    OK(sdb_open(in(&f, "a.sdb"), &options, &db));
    OK(sdb_keyspace_open(db, "a", 0, &keyspace));
    for (unsigned i = 0; i < 4000; i++)
        OK(sdb_put(NULL, keyspace, (sdb_slice){"k", 1}, (sdb_slice){value, sizeof value}));
    ck_assert_int_gt(seen.asked, 2000 * sizeof value);
    OK(sdb_close(db));
    fixture_end(&f, POSIX);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("paced");
    TCase *cases = tcase_create("paced");

    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, each_piece_is_flushed_and_the_passes_end_with_a_sync);
    tcase_add_test(cases, a_piece_that_fails_fails_the_sync);
    tcase_add_test(cases, a_system_without_the_call_syncs_at_once);
    tcase_add_test(cases, a_database_paces_only_what_is_much);
    tcase_add_test(cases, a_segment_that_serves_again_is_read_ahead);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
