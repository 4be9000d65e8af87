/* SPDX-License-Identifier: Apache-2.0 */
/*
 * convert_faults.c: a conversion that crashes, runs out of space, or meets other processes.
 *
 * The functions below replace the C library's for the whole program. Each call is a step at which
 * a fault can be injected.
 */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/files/convert/convert_fixture.h"

enum { CRASHED = 40, NOT_REACHED, FAILED, CONVERTED };

static int steps_left = -1; /* until the fault; -1: none is due */
static bool crashes, lacks_links;

static bool fault(void)
{
    if (steps_left < 0 || steps_left--) return false;
    if (crashes) _exit(CRASHED);
    errno = ENOSPC;
    return true;
}

#define VISIBLE __attribute__((visibility("default")))

/* NOLINTBEGIN(readability-inconsistent-declaration-parameter-name) */
VISIBLE int fsync(int fd)
{
    (void)fd; /* no test here loses the page cache */
    return fault() ? -1 : 0;
}

VISIBLE int renameat(int from_folder, const char *from, int to_folder, const char *to)
{
    return fault() ? -1 : (int)syscall(SYS_renameat2, from_folder, from, to_folder, to, 0);
}

VISIBLE int linkat(int from_folder, const char *from, int to_folder, const char *to, int flags)
{
    errno = EPERM;
    if (lacks_links || fault()) return -1;
    return (int)syscall(SYS_linkat, from_folder, from, to_folder, to, flags);
}
/* NOLINTEND(readability-inconsistent-declaration-parameter-name) */

static int exit_status(pid_t child)
{
    int status;

    ck_assert(waitpid(child, &status, 0) == child && WIFEXITED(status));
    return WEXITSTATUS(status);
}

static int convert_with_fault(int step, bool crash)
{
    const pid_t child = fork();
    sdb_status status;

    if (child) return exit_status(child);
    steps_left = step;
    crashes = crash;
    status = sdb_convert("a.db", NULL, NULL);
    _exit(steps_left >= 0 ? NOT_REACHED : status == SDB_OK ? CONVERTED : FAILED);
}

static void remove_databases(void)
{
    char names[1000];

    (void)snprintf(names, sizeof names, "%s", listing());
    for (char *rest = names, *name; (name = strsep(&rest, " "));)
        if (strncmp(name, "a.db", 4) == 0) ck_assert_msg(unlink(name) == 0, "%s is left", name);
}

/* Bit 0 of _i selects a -wal, and bit 1 an error in place of a crash. */
START_TEST(a_fault_at_any_step_loses_nothing)
{
    const char *sidecar = _i & 1 ? "a.db-wal" : "a.db-journal";
    int step = 0;

    leave_crashed(_i & 1);
    ck_assert(rename("a.db", "main") == 0 && rename(sidecar, "sidecar") == 0);
    for (;; step++) {
        int outcome;
        sdb_status status;

        copy_file("main", "a.db");
        copy_file("sidecar", sidecar);
        outcome = convert_with_fault(step, !(_i & 2));
        if (outcome == NOT_REACHED) break;
        ck_assert(outcome == CRASHED || access("a.db-convert", F_OK) != 0);
        if (step % 2) expect_committed("a.db"); /* SQLite recovers it before the next attempt */
        status = sdb_convert("a.db", NULL, NULL);
        ck_assert_msg(status == SDB_OK || status == SDB_EXISTS, "%d: %s", step, sdb_errmsg());
        expect_committed("a.db");
        expect_committed("a.db.sqlite");
        remove_databases();
    }
    ck_assert_int_ge(step, 8);
}
END_TEST

START_TEST(a_full_disk_changes_nothing)
{
    const struct rlimit limit = {8192, RLIM_INFINITY};
    pid_t child;

    leave_crashed(true);
    copy_file("a.db", "main");
    child = fork();
    if (!child)
        _exit(signal(SIGXFSZ, SIG_IGN) == SIG_ERR || setrlimit(RLIMIT_FSIZE, &limit) != 0 ||
              sdb_convert("a.db", NULL, NULL) != SDB_FULL);
    ck_assert_int_eq(exit_status(child), 0);
    ck_assert_str_eq(listing(), "a.db a.db-wal main");
    ck_assert(same_bytes("a.db", "main"));
}
END_TEST

START_TEST(the_original_is_copied_without_hard_links_and_replaces_no_file)
{
    sdb_convert_result result = {.size = sizeof result};

    leave_crashed(true);
    lite_script("a.db.sqlite", "CREATE TABLE other(a)");
    copy_file("a.db.sqlite", "other");
    lacks_links = true;
    OK(sdb_convert("a.db", NULL, &result));
    lacks_links = false;
    ck_assert_str_eq(result.original_suffix, ".sqlite.1");
    ck_assert(same_bytes("a.db.sqlite", "other"));
    expect_committed("a.db.sqlite.1");
}
END_TEST

START_TEST(concurrent_conversions_convert_once)
{
    enum { CHILDREN = 4 };
    pid_t children[CHILDREN];
    int converted = 0;

    leave_crashed(true);
    for (int i = 0; i < CHILDREN; i++) {
        children[i] = fork();
        if (!children[i]) _exit(sdb_convert("a.db", NULL, NULL) & 0xff);
    }
    for (int i = 0; i < CHILDREN; i++) {
        const int status = exit_status(children[i]);

        ck_assert(status == SDB_OK || status == SDB_EXISTS);
        converted += status == SDB_OK;
    }
    ck_assert_int_eq(converted, 1);
    ck_assert_str_eq(listing(), "a.db a.db.sqlite a.db.sqlite-wal");
    expect_committed("a.db");
}
END_TEST

/* In rollback mode, the idle connection holds no lock. */
START_TEST(a_file_that_sqlite_has_open_is_refused)
{
    sqlite3 *lite = lite_open("a.db");
    char wanted[40];
    pid_t child;

    if (_i) lite_run(lite, "PRAGMA journal_mode = WAL");
    lite_run(lite, "CREATE TABLE t(a)");
    (void)snprintf(wanted, sizeof wanted, "in use by process %d", (int)getpid());
    child = fork();
    if (!child) _exit(sdb_convert("a.db", NULL, NULL) != SDB_BUSY || !strstr(sdb_errmsg(), wanted));
    ck_assert_int_eq(exit_status(child), 0);
    lite_run(lite, "INSERT INTO t VALUES(1)");
    ck_assert_int_eq(sqlite3_close(lite), SQLITE_OK);
    ck_assert_str_eq(listing(), "a.db");
}
END_TEST

static int cancel(void *context, uint64_t done, uint64_t total)
{
    (void)context;
    return done <= total;
}

START_TEST(cancelled_and_damaged_files_stay_as_they_are)
{
    const sdb_convert_options options = {.size = sizeof options, .progress = cancel};

    lite_script("a.db", "CREATE TABLE t(a); INSERT INTO t VALUES(zeroblob(20000))");
    ck_assert_int_eq(sdb_convert("a.db", &options, NULL), SDB_CANCELLED);
    ck_assert_int_eq(truncate("a.db", 12288), 0);
    ck_assert_int_eq(sdb_convert("a.db", NULL, NULL), SDB_CORRUPT);
    ck_assert_int_eq(truncate("a.db", 10), 0);
    ck_assert_int_eq(sdb_convert("a.db", NULL, NULL), SDB_INVALID);
    ck_assert_int_eq(sdb_convert("b.db", NULL, NULL), SDB_NOTFOUND);
    ck_assert_str_eq(listing(), "a.db");
}
END_TEST

void add_fault_cases(Suite *suite)
{
    TCase *cases = convert_case(suite, "faults");

    tcase_add_loop_test(cases, a_fault_at_any_step_loses_nothing, (int)suite_count(1, 0),
                        (int)suite_count(3, 4));
    tcase_add_test(cases, a_full_disk_changes_nothing);
    tcase_add_test(cases, the_original_is_copied_without_hard_links_and_replaces_no_file);
    tcase_add_test(cases, concurrent_conversions_convert_once);
    tcase_add_loop_test(cases, a_file_that_sqlite_has_open_is_refused, 0, (int)suite_count(1, 2));
    tcase_add_test(cases, cancelled_and_damaged_files_stay_as_they_are);
}
