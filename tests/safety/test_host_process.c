/* SPDX-License-Identifier: Apache-2.0 */
/* test_host_process.c: the library leaves its host alone, and names the limits that it meets. */
#include <errno.h>
#include <fcntl.h>
#include <sdb/replace.h>
#include <sdb/share.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <unistd.h>

#include "tests/safety/safety_fixture.h"
#include "engine/platform/os.h"

static void fill(sdb_db *db)
{
    static const char value[500];
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    for (unsigned i = 0; i < 2000; i++)
        MUST(sdb_put(txn, keyspace, (sdb_slice){&i, sizeof i}, (sdb_slice){value, sizeof value}));
    OK(sdb_txn_commit(txn));
}

static void run_without_standard_streams(void)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db;
    sdb_status status;

    for (int fd = 0; fd <= STDERR_FILENO; fd++) (void)close(fd);
    options.backend = SDB_BACKEND_URING; /* which creates its rings at once */
    status = sdb_open("a.sdb", &options, &db);
    if (status == SDB_INVALID) status = sdb_open("a.sdb", NULL, &db); /* no io_uring here */
    OK(status);
    fill(db);
    OK(sdb_checkpoint(db));
    for (int fd = 0; fd <= STDERR_FILENO; fd++) {
        if (OS_IS_LINUX_PLATFORM) ck_assert_int_eq(fcntl(fd, F_GETFD), -1);
        ck_assert(write(fd, "x", 1) < 0 && errno == EBADF);
    }
    OK(sdb_close(db));
}

START_TEST(descriptors_0_to_2_stay_free)
{
    safety_in_child(run_without_standard_streams);
}
END_TEST

static void expect_descriptor_error(sdb_status status)
{
    ck_assert_int_eq(sdb_errno(), EMFILE);
    SAYS(status, SDB_NOMEM, "file descriptor");
}

/* Every limit makes another step of open, recovery, commit or close fail. */
static void run_out_of_descriptors(void)
{
    struct rlimit limit;
    unsigned failures = 0;
    sdb_status status = SDB_NOMEM;
    sdb_db *db = safety_open("a.sdb", 0);

    safety_put(db, "a", "kept");
    safety_crash(db);
    SYSTEM_OK(getrlimit(RLIMIT_NOFILE, &limit));
    for (limit.rlim_cur = 3; status != SDB_OK; limit.rlim_cur++) {
        sdb_options options = SDB_OPTIONS_INIT;

        options.flags = SDB_OPEN_NO_THREADS;
        SYSTEM_OK(setrlimit(RLIMIT_NOFILE, &limit));
        status = sdb_open("a.sdb", &options, &db);
        if (status == SDB_OK) {
            status = sdb_put(NULL, kv_keyspace(db, "k"), TEXT("b"), TEXT("new"));
            if (status != SDB_OK) expect_descriptor_error(status);
            OK(sdb_close(db));
        } else {
            expect_descriptor_error(status);
        }
        failures += status != SDB_OK;
    }
    ck_assert_uint_ge(failures, 3);
}

START_TEST(running_out_of_descriptors_is_named)
{
    safety_in_child(run_out_of_descriptors);
    safety_expect("a.sdb", "a", "kept");
    safety_expect("a.sdb", "b", "new");
}
END_TEST

static void run_out_of_threads(void)
{
    const struct rlimit none = {1, 1};
    sdb_db *db;

    safety_drop_privileges(); /* the limit does not hold for root */
    SYSTEM_OK(setrlimit(RLIMIT_NPROC, &none));
    db = safety_open("a.sdb", 0);
    safety_put(db, "a", "kept");
    safety_crash(db);
    safety_expect("a.sdb", "a", "kept"); /* recovery, too */
    db = safety_open("a.sdb", 0);
    fill(db);
    OK(sdb_close(db));
}

START_TEST(a_database_works_without_threads)
{
    safety_in_child(run_out_of_threads);
}
END_TEST

START_TEST(closing_does_not_interrupt_epoll_wait)
{
    struct epoll_event event;
    int poller = epoll_create1(EPOLL_CLOEXEC);
    sdb_db *db = safety_open("a.sdb", 0);

    fill(db);
    OK(sdb_close(db));
    ck_assert_int_eq(epoll_wait(poller, &event, 1, 300), 0);
    SYSTEM_OK(close(poller));
}
END_TEST

static void expect_no_second_engine(void)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_replace_lock *lock;
    sdb_status status;
    sdb_db *db;

    options.flags = SDB_OPEN_SHARED;
    status = sdb_open("a.sdb", &options, &db);
    ck_assert(status == SDB_BUSY || (status == SDB_OK && sdb_share_is_guest(db)));
    if (status == SDB_OK) OK(sdb_close(db));
    IS(sdb_replace_lock_take("a.sdb", &lock), SDB_BUSY);
}

/* fclose() drops all POSIX record locks. The writer has no log yet. */
START_TEST(closing_the_file_elsewhere_admits_no_second_writer)
{
    sdb_db *db = safety_open("a.sdb", _i ? 0 : SDB_OPEN_SHARED);
    FILE *file = fopen("a.sdb", "r");

    ck_assert(file && fclose(file) == 0);
    safety_in_child(expect_no_second_engine);
    safety_put(db, "a", "kept");
    OK(sdb_close(db));
    safety_expect("a.sdb", "a", "kept");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("host process");
    TCase *tests = safety_case(suite);

    tcase_add_test(tests, descriptors_0_to_2_stay_free);
    tcase_add_test(tests, running_out_of_descriptors_is_named);
    tcase_add_test(tests, a_database_works_without_threads);
    tcase_add_test(tests, closing_does_not_interrupt_epoll_wait);
    tcase_add_loop_test(tests, closing_the_file_elsewhere_admits_no_second_writer, 0, 2);
    return kv_main(suite);
}
