/* SPDX-License-Identifier: Apache-2.0 */
/* test_host_effects.c: the list in docs/engine/host.md of what the library does to a process. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sdb/async.h>
#include <sdb/share.h>
#include <sdb/sync.h>
#include <signal.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/platform/os.h"
#include "tests/safety/safety_fixture.h"
#include "tests/safety/syscall_filter.h"

enum { ROWS = 4000, VALUE_BYTES = 500, FDS = 256 };

static sdb_options options;

static sdb_db *open_with(unsigned flags)
{
    sdb_options own = options;
    sdb_db *db;

    own.size = sizeof own;
    own.flags = flags;
    own.cache_bytes = UINT64_C(4) * MIB;
    OK(sdb_open("a.sdb", &own, &db));
    return db;
}

static sdb_slice key_of(const unsigned *number)
{
    return (sdb_slice){number, sizeof *number};
}

static void write_rows(sdb_db *db)
{
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    uint8_t value[VALUE_BYTES];

    for (unsigned i = 0; i < ROWS; i++) {
        kv_fill(value, sizeof value, i);
        MUST(sdb_put(txn, keyspace, key_of(&i), (sdb_slice){value, sizeof value}));
    }
    OK(sdb_txn_commit(txn));
}

/* Returns a handle whose file is in no cache. */
static sdb_db *open_cold(unsigned flags)
{
    sdb_db *db = open_with(flags);

    write_rows(db);
    OK(sdb_close(db));
    const int fd = open("a.sdb", O_RDONLY);

    SYSTEM_OK(posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED) | close(fd));
    return open_with(flags);
}

static void scan_rows(sdb_db *db)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_slice key, value;
    sdb_cursor *cursor;
    unsigned count = 0, number;

    OK(sdb_cursor_open(txn, kv_keyspace(db, "k"), NULL, &cursor));
    while (sdb_cursor_next(cursor, &key, &value) == SDB_OK) {
        memcpy(&number, key.data, sizeof number);
        count += kv_is_filled(value.data, value.size, number);
    }
    ck_assert_uint_eq(count, ROWS);
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
}

/* It only polls, so the reads must complete without a wait. */
static void get_rows_at_once(sdb_db *db)
{
    enum { DEPTH = 32 };
    static uint8_t values[DEPTH][VALUE_BYTES];
    sdb_get_result results[DEPTH];
    sdb_get_queue *queue;
    unsigned count;

    OK(sdb_get_queue_open(db, DEPTH, &queue));
    for (unsigned i = 0; i < DEPTH; i++)
        OK(sdb_get_async(queue, kv_keyspace(db, "k"), key_of(&(unsigned){i * 100}), values[i],
                         VALUE_BYTES, NULL));
    for (unsigned done = 0; done < DEPTH; done += count)
        MUST(sdb_get_queue_wait(queue, results + done, DEPTH - done, 0, &count));
    for (unsigned i = 0; i < DEPTH; i++) {
        OK(results[i].status);
        ck_assert(kv_is_filled(values[i], VALUE_BYTES, (uint64_t)i * 100));
    }
    sdb_get_queue_close(queue);
}

/* Most kinds of I/O, and of background work. It leaves the handle open. */
static sdb_db *work(unsigned flags)
{
    sdb_db *db = open_cold(flags);

    get_rows_at_once(db);
    scan_rows(db);
    write_rows(db);
    OK(sdb_put_expiring(NULL, kv_keyspace(db, "e"), TEXT("a"), TEXT("1"), UINT64_C(1) << 50));
    OK(sdb_checkpoint(db));
    OK(sdb_backup(db, "copy.sdb", NULL, NULL));
    OK(sdb_restore("copy.sdb", "restored.sdb", NULL, NULL));
    kv_check_sound(db);
    return db;
}

static bool has_direct_io(void)
{
    sdb_options direct = SDB_OPTIONS_INIT;
    sdb_db *db;

    direct.direct_io = 1;
    return sdb_open("direct.sdb", &direct, &db) == SDB_OK && sdb_close(db) == SDB_OK;
}

/* ---- interruptions ------------------------------------------------------------------------ */

/* The kernel interrupts the users of a ring some milliseconds after it is closed. */
static void work_close_and_wait(void *unused, sdb_status status)
{
    const int poller = epoll_create1(EPOLL_CLOEXEC);
    struct epoll_event event;

    (void)unused, (void)status;
    OK(sdb_close(work(0)));
    ck_assert_int_eq(epoll_wait(poller, &event, 1, 200), 0);
    SYSTEM_OK(close(poller));
}

/* Odd rounds use direct I/O, and the last two run as a task of a worker pool. */
START_TEST(no_call_of_the_program_is_interrupted)
{
    sdb_task task = {.run = work_close_and_wait};
    sdb_workers *workers;

    options = (sdb_options){.direct_io = _i % 2 && has_direct_io()};
    if (_i < 2) {
        work_close_and_wait(NULL, SDB_OK);
        return;
    }
    OK(sdb_workers_new(NULL, NULL, &workers));
    OK(sdb_workers_give(workers, &task));
    sdb_workers_drain(workers);
    sdb_workers_free(workers);
}
END_TEST

/* ---- threads, descriptors and signals ----------------------------------------------------- */

/* Returns the number of sdb's threads, and asserts that they block the program's signals. */
static unsigned count_threads(void)
{
    const unsigned long long wanted = 1ULL << (SIGINT - 1) | 1ULL << (SIGTERM - 1) |
                                      1ULL << (SIGALRM - 1) | 1ULL << (SIGCHLD - 1);
    DIR *tasks = opendir("/proc/self/task");
    unsigned count = 0;

    ck_assert_ptr_nonnull(tasks);
    for (const struct dirent *task; (task = readdir(tasks)) != NULL;) {
        char text[4096] = "", path[300];

        (void)snprintf(path, sizeof path, "/proc/self/task/%s/status", task->d_name);
        const int fd = task->d_name[0] == '.' ? -1 : open(path, O_RDONLY);

        if (fd < 0) continue;
        if (read(fd, text, sizeof text - 1) > 0 && strncmp(text, "Name:\tsdb-", 10) == 0 &&
            !strstr(text, "Threads:\t0")) {
            ck_assert((strtoull(strstr(text, "SigBlk:") + 7, NULL, 16) & wanted) == wanted);
            count++;
        }
        SYSTEM_OK(close(fd));
    }
    SYSTEM_OK(closedir(tasks));
    return count;
}

START_TEST(threads_block_signals_and_end_with_the_database)
{
    options = (sdb_options){.direct_io = has_direct_io()};
    sdb_db *db = work(_i ? SDB_OPEN_NO_THREADS : 0);

    ck_assert_int_eq(count_threads() == 0, _i);
    OK(sdb_close(db));
    while (count_threads()) sdb__clock_sleep_ns(SDB_MS_NS); /* the kernel lists them a bit longer */
}
END_TEST

START_TEST(descriptors_are_closed_on_exec_and_with_the_database)
{
    bool was_open[FDS];
    unsigned count = 0;

    options = (sdb_options){.direct_io = has_direct_io()};
    for (int fd = 0; fd < FDS; fd++) was_open[fd] = fcntl(fd, F_GETFD) >= 0;
    sdb_db *db = work(_i ? SDB_OPEN_SHARED : 0);

    for (int fd = 0; fd < FDS; fd++) {
        const int flags = was_open[fd] ? -1 : fcntl(fd, F_GETFD);

        ck_assert_msg(flags < 0 || (flags & FD_CLOEXEC), "descriptor %d is inherited", fd);
        count += flags >= 0;
    }
    ck_assert_uint_gt(count, 0);
    OK(sdb_close(db));
    for (int fd = 0; fd < FDS; fd++) ck_assert_int_eq(fcntl(fd, F_GETFD) >= 0, was_open[fd]);
}
END_TEST

START_TEST(signal_handlers_and_the_mask_stay_as_they_are)
{
    struct sigaction before[SIGSYS + 1], after;
    sigset_t mask_before, mask_after;

    options = (sdb_options){0};
    for (int i = 1; i <= SIGSYS; i++) SYSTEM_OK(sigaction(i, NULL, &before[i]));
    SYSTEM_OK(pthread_sigmask(SIG_SETMASK, NULL, &mask_before));
    sdb_db *db = work(SDB_OPEN_SHARED);

    SYSTEM_OK(pthread_sigmask(SIG_SETMASK, NULL, &mask_after));
    for (int i = 1; i <= SIGSYS; i++) {
        SYSTEM_OK(sigaction(i, NULL, &after));
        ck_assert(after.sa_handler == before[i].sa_handler);
        ck_assert_int_eq(sigismember(&mask_after, i), sigismember(&mask_before, i));
    }
    OK(sdb_close(db));
}
END_TEST

static void exceed_file_size_limit(void)
{
    static const char value[MIB];
    sdb_db *db = safety_open("a.sdb", 0);

    safety_put(db, "a", "kept");
    (void)signal(SIGXFSZ, SIG_IGN);
    SYSTEM_OK(setrlimit(RLIMIT_FSIZE, &(struct rlimit){MIB / 2, MIB / 2}));
    IS(sdb_put(NULL, kv_keyspace(db, "k"), TEXT("b"), (sdb_slice){value, sizeof value}), SDB_FULL);
}

START_TEST(the_file_size_limit_is_a_full_disk_if_its_signal_is_ignored)
{
    safety_in_child(exceed_file_size_limit);
    safety_expect("a.sdb", "a", "kept");
}
END_TEST

/* ---- system calls ------------------------------------------------------------------------- */

static void work_without_io_uring(void)
{
    options = (sdb_options){.backend = SDB_BACKEND_POSIX};
    options.direct_io = has_direct_io();
    if (!kill_at_io_uring()) return;
    sdb_db *db = work(SDB_OPEN_SHARED), *guest = open_with(SDB_OPEN_SHARED);

    OK(sdb_backup(guest, "guest.sdb", NULL, NULL));
    OK(sdb_close(db));
    scan_rows(guest);
    OK(sdb_close(guest));
}

static void work_without_changing_the_process(void)
{
    static const int calls[] = {__NR_chdir, __NR_fchdir, __NR_umask, __NR_execve, __NR_kill,
                                __NR_setitimer, __NR_timer_create, __NR_socket, -1};

    options = (sdb_options){0};
    if (filter_calls(calls, SECCOMP_RET_KILL_PROCESS)) OK(sdb_close(work(0)));
}

static void work_without_optional_calls(void)
{
    static const int calls[] = {__NR_io_uring_setup, __NR_preadv2, __NR_pwritev2, __NR_fallocate,
                                __NR_sync_file_range, __NR_statx, __NR_renameat2, __NR_fadvise64,
                                -1};
    sdb_db *db;

    options = (sdb_options){0};
    db = open_cold(0);
    if (!filter_calls(calls, SECCOMP_RET_ERRNO | ENOSYS)) return;
    get_rows_at_once(db);
    scan_rows(db);
    write_rows(db);
    OK(sdb_backup(db, "copy.sdb", NULL, NULL));
    OK(sdb_close(db));
    db = open_with(0);
    kv_check_sound(db);
    OK(sdb_close(db));
}

START_TEST(a_sandbox_can_forbid_system_calls)
{
    void (*const bodies[])(void) = {work_without_io_uring, work_without_changing_the_process,
                                    work_without_optional_calls};

    safety_in_child(bodies[_i]);
}
END_TEST

/* ---- no thread can start ------------------------------------------------------------------ */

static void refuse_threads(void)
{
    safety_drop_privileges(); /* the limit does not hold for root */
    SYSTEM_OK(setrlimit(RLIMIT_NPROC, &(struct rlimit){1, 1}));
}

static uint64_t syncs_of_commits(unsigned interval_ms, uint64_t pause_ns)
{
    enum { COMMITS = 50 };

    options = (sdb_options){.durability = SDB_DURABILITY_GROUP, .group_interval_ms = interval_ms};
    sdb_db *db = open_with(0);

    safety_put(db, "a", "creates the log");
    const uint64_t before = kv_stats(db).syncs;

    for (unsigned i = 0; i < COMMITS; i++) {
        sdb__clock_sleep_ns(pause_ns);
        safety_put(db, "a", "1");
    }
    const uint64_t syncs = kv_stats(db).syncs - before;

    OK(sdb_close(db));
    return syncs;
}

static void commit_in_groups(void)
{
    refuse_threads();
    ck_assert_uint_eq(syncs_of_commits(3600 * 1000, 0), 0);
    ck_assert_uint_ge(syncs_of_commits(1, SDB_MS_NS), 50);
}

static void expire_values(void)
{
    refuse_threads();
    sdb_db *db = safety_open("a.sdb", 0);
    sdb_keyspace *keyspace = kv_keyspace(db, "e");

    kv_clock_ms = 1000;
    sdb__db_set_clock(db, kv_tell_time);
    OK(sdb_put_expiring(NULL, keyspace, TEXT("a"), TEXT("1"), 2000));
    kv_clock_ms = 3000;
    while (!kv_stats(db).expired_removed) {
        sdb__clock_sleep_ns(20 * SDB_MS_NS);
        safety_put(db, "a", "1");
    }
    OK(sdb_close(db));
}

static void checkpoint_and_compact(void)
{
    refuse_threads();
    options = (sdb_options){.checkpoint_bytes = UINT64_C(256) * KIB, .direct_io = has_direct_io(),
                            .lsm_memory_bytes = UINT64_C(64) * KIB};
    sdb_db *db = open_with(0);

    (void)kv_make(db, "k", SDB_ENGINE_LSM);
    const uint64_t checkpoints = kv_stats(db).checkpoints;

    write_rows(db);
    ck_assert_uint_gt(kv_stats(db).checkpoints, checkpoints);
    ck_assert(!db->lsm_due);
    OK(sdb_close(db));
    OK(sdb_close(work(0)));
}

START_TEST(commits_do_the_work_of_threads_that_cannot_start)
{
    void (*const bodies[])(void) = {commit_in_groups, expire_values, checkpoint_and_compact};

    safety_in_child(bodies[_i]);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("host effects");
    TCase *tests = safety_case(suite);

    tcase_add_loop_test(tests, no_call_of_the_program_is_interrupted, 0, 4);
    if (OS_IS_LINUX_PLATFORM) /* the other does not name its threads */
        tcase_add_loop_test(tests, threads_block_signals_and_end_with_the_database, 0, 2);
    tcase_add_loop_test(tests, descriptors_are_closed_on_exec_and_with_the_database, 0, 2);
    tcase_add_test(tests, signal_handlers_and_the_mask_stay_as_they_are);
    tcase_add_test(tests, the_file_size_limit_is_a_full_disk_if_its_signal_is_ignored);
    tcase_add_loop_test(tests, a_sandbox_can_forbid_system_calls, 0, 3);
    tcase_add_loop_test(tests, commits_do_the_work_of_threads_that_cannot_start, 0, 3);
    return kv_main(suite);
}
