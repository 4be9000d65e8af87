/* SPDX-License-Identifier: Apache-2.0 */
/* test_footprint.c: threads, log segments and memory are taken only when they are needed. */
#include <dirent.h>
#include <sched.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/memory_limit.h"
#include "engine/base/processors.h"
#include "engine/pager/pool.h"
#include "engine/platform/os.h"
#include "tests/safety/safety_fixture.h"

/* Sanitizers have threads and address space of their own. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define HAS_SANITIZER true
#elif defined(__has_feature)
#define HAS_SANITIZER (__has_feature(address_sanitizer) || __has_feature(thread_sanitizer))
#else
#define HAS_SANITIZER false
#endif

/* Waits for a background thread; only a failing test takes the 3 seconds. */
#define EVENTUALLY(condition)                                                                      \
    do {                                                                                           \
        for (int tries_ = 0; tries_ < 3000 && !(condition); tries_++)                              \
            sdb__clock_sleep_ns(1000000);                                                          \
        ck_assert(condition);                                                                      \
    } while (0)

static int count_entries(const char *path)
{
    DIR *folder = opendir(path);
    int count = 0;

    ck_assert_ptr_nonnull(folder);
    for (const struct dirent *entry; (entry = readdir(folder)) != NULL;)
        count += entry->d_name[0] != '.';
    SYSTEM_OK(closedir(folder));
    return count;
}

static bool has_thread(const sdb_db *db)
{
    return db->keeper.running || db->checkpointer.running || db->reaper.running ||
           db->tender.running;
}

static sdb_db *open_with(sdb_durability durability)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db;

    options.durability = durability;
    options.group_interval_ms = 2;
    OK(sdb_open("a.sdb", &options, &db));
    return db;
}

static void put_values(sdb_keyspace *keyspace, unsigned count)
{
    static const char value[1000];

    for (unsigned i = 0; i < count; i++)
        MUST(sdb_put(NULL, keyspace, (sdb_slice){&i, sizeof i}, (sdb_slice){value, sizeof value}));
}

static bool is_synced(sdb_db *db)
{
    return sdb__wal_durable(db->wal) >= sdb__wal_end(db->wal);
}

/* Limits the address space to what is mapped now and `more` bytes. */
static void limit_address_space(rlim_t more)
{
    FILE *file = fopen("/proc/self/statm", "r");
    struct rlimit limit;
    char line[128];

    ck_assert(file && fgets(line, sizeof line, file));
    SYSTEM_OK(fclose(file));
    SYSTEM_OK(getrlimit(RLIMIT_AS, &limit));
    limit.rlim_cur = strtoull(line, NULL, 10) * (rlim_t)sysconf(_SC_PAGESIZE) + more;
    SYSTEM_OK(setrlimit(RLIMIT_AS, &limit));
}

START_TEST(a_small_database_has_no_thread_and_one_log_segment)
{
    const int threads = count_entries("/proc/self/task");
    sdb_db *db = open_with(SDB_DURABILITY_FULL);

    safety_put(db, "a", "1");
    ck_assert_int_eq(count_entries("/proc/self/task"), threads);
    ck_assert(!has_thread(db));
    ck_assert_int_eq(count_entries("a.sdb-wal"), 1);
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_busy_log_is_prepared_ahead_and_the_thread_then_exits)
{
    sdb_db *db = open_with(SDB_DURABILITY_NONE);

    put_values(kv_keyspace(db, "k"), 200); /* most of the first segment */
    EVENTUALLY(count_entries("a.sdb-wal") == 2);
    EVENTUALLY(!has_thread(db));
    OK(sdb_close(db));
}
END_TEST

START_TEST(group_commits_are_synced_after_every_pause)
{
    sdb_db *db = open_with(SDB_DURABILITY_GROUP);

    for (int i = 0; i < 3; i++) {
        safety_put(db, "a", "1");
        EVENTUALLY(is_synced(db));
        EVENTUALLY(!has_thread(db));
    }
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_dropped_keyspace_is_freed_after_its_last_reader)
{
    sdb_db *db = open_with(SDB_DURABILITY_NONE);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_txn *reader;

    put_values(keyspace, 80);
    reader = kv_begin(db, SDB_TXN_READ);
    OK(sdb_keyspace_drop(keyspace));
    sdb__clock_sleep_ns(20000000); /* long enough for an idle thread to exit */
    ck_assert_uint_gt(kv_stats(db).pages, 10);
    sdb_txn_abort(reader);
    EVENTUALLY(kv_stats(db).pages == 1);
    EVENTUALLY(!has_thread(db));
    OK(sdb_close(db));
}
END_TEST

START_TEST(the_expiry_thread_sleeps_until_a_commit_needs_it_sooner)
{
    sdb_db *db = open_with(SDB_DURABILITY_NONE);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    OK(sdb_put_expiring(NULL, keyspace, TEXT("late"), TEXT("v"), sdb__db_now_ms(db) + 3600000));
    EVENTUALLY(atomic_load(&db->reaper_state) == 0);
    OK(sdb_put_expiring(NULL, keyspace, TEXT("soon"), TEXT("v"), sdb__db_now_ms(db) + 1));
    EVENTUALLY(kv_stats(db).expired_removed == 1);
    kv_expect(keyspace, "late", "v");
    OK(sdb_close(db));
}
END_TEST

static _Atomic int rounds;

static sdb_status arm_in_second_round(void *worker, bool woken)
{
    (void)woken;
    if (++rounds == 2) (void)sdb__worker_arm(worker);
    return SDB_OK;
}

START_TEST(work_that_arrives_in_the_last_round_is_not_lost)
{
    const struct worker_job job = {"test", false, 1, arm_in_second_round};
    struct worker worker;

    sdb__worker_init(&worker);
    ck_assert(sdb__worker_start(&worker, &job, &worker));
    EVENTUALLY(!worker.running);
    ck_assert_int_eq(rounds, 4);
    sdb__worker_done(&worker);
}
END_TEST

static void run_without_threads(void)
{
    const struct rlimit none = {1, 1};
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_keyspace *keyspace;
    sdb_db *db;

    safety_drop_privileges(); /* the limit does not hold for root */
    SYSTEM_OK(setrlimit(RLIMIT_NPROC, &none));
    db = open_with(SDB_DURABILITY_GROUP);
    safety_put(db, "a", "0");
    SYSTEM_OK(usleep(3000)); /* the first commit after an interval syncs */
    safety_put(db, "a", "1");
    ck_assert(is_synced(db));
    OK(sdb_close(db));
    options.durability = SDB_DURABILITY_NONE;
    options.log_limit_bytes = MIB;
    OK(sdb_open("a.sdb", &options, &db));
    keyspace = kv_keyspace(db, "dropped");
    put_values(keyspace, 1500);
    ck_assert_uint_ge(kv_stats(db).checkpoints, 2);
    OK(sdb_keyspace_drop(keyspace));
    ck_assert_uint_eq(kv_stats(db).pages, 2);
    OK(sdb_close(db));
}

START_TEST(commits_do_the_work_of_threads_that_are_refused)
{
    safety_in_child(run_without_threads);
}
END_TEST

static void open_many(void)
{
    enum { COUNT = 20 };
    sdb_db *dbs[COUNT];

    limit_address_space((rlim_t)COUNT * 2 * MIB);
    for (int i = 0; i < COUNT; i++) {
        sdb_options options = SDB_OPTIONS_INIT;
        char path[16];

        (void)snprintf(path, sizeof path, "%d.sdb", i);
        options.cache_most_bytes = UINT64_MAX;
        options.durability = SDB_DURABILITY_GROUP; /* each would like a thread */
        options.group_interval_ms = 60000;
        OK(sdb_open(path, &options, &dbs[i]));
        safety_put(dbs[i], "a", "1");
    }
    ck_assert((uint64_t)count_entries("/proc/self/task") <= 1 + sdb__memory_limit() / (192 << 20));
    ck_assert_uint_le(dbs[0]->options.cache_bytes, sdb__memory_limit() / 4);
    ck_assert_uint_le(dbs[0]->options.cache_most_bytes, sdb__memory_limit() / 2);
    for (int i = 0; i < COUNT; i++) OK(sdb_close(dbs[i]));
}

START_TEST(a_small_database_takes_under_2_mib_of_address_space)
{
    safety_in_child(open_many);
}
END_TEST

static void outgrow_address_space(void)
{
    sdb_db *db = safety_open("a.sdb", SDB_OPEN_NO_THREADS);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    uint32_t starved_frames;

    db->options.durability = SDB_DURABILITY_NONE;
    limit_address_space((rlim_t)4 * MIB);
    put_values(keyspace, 5000);
    ck_assert_uint_gt(kv_stats(db).pages_evicted, 0);
    ck_assert_uint_lt(kv_stats(db).cache_limit_bytes, (uint64_t)4 * MIB);
    starved_frames = db->pager->frames_ready;
    limit_address_space((rlim_t)256 * MIB);
    put_values(keyspace, 8000);
    ck_assert_uint_gt(db->pager->frames_ready, starved_frames);
    kv_check_sound(db);
    OK(sdb_close(db));
}

START_TEST(a_cache_that_cannot_grow_evicts_and_grows_later)
{
    safety_in_child(outgrow_address_space);
}
END_TEST

/* Writes a file, and creates the folders on its path. */
static void write_file(const char *path, const char *text)
{
    char folder[128];
    FILE *file;

    for (const char *slash = strchr(path, '/'); slash; slash = strchr(slash + 1, '/')) {
        (void)snprintf(folder, sizeof folder, "%.*s", (int)(slash - path), path);
        (void)mkdir(folder, 0777);
    }
    file = fopen(path, "w");
    ck_assert(file && fputs(text, file) >= 0);
    SYSTEM_OK(fclose(file));
}

START_TEST(the_lowest_cgroup_limit_counts)
{
    ck_assert_uint_eq(sdb__cgroup_memory_limit("."), UINT64_MAX);
    write_file("proc/self/cgroup", "0::/a/b\n");
    write_file("sys/fs/cgroup/a/b/memory.max", "max\n");
    ck_assert_uint_eq(sdb__cgroup_memory_limit("."), UINT64_MAX);
    write_file("sys/fs/cgroup/a/memory.max", "9000000\n");
    ck_assert_uint_eq(sdb__cgroup_memory_limit("."), 9000000);
    write_file("sys/fs/cgroup/a/b/memory.high", "8000000\n");
    ck_assert_uint_eq(sdb__cgroup_memory_limit("."), 8000000);
    write_file("proc/self/cgroup", "0::/\n");
    write_file("sys/fs/cgroup/memory.max", "7000000\n");
    ck_assert_uint_eq(sdb__cgroup_memory_limit("."), 7000000);

    write_file("proc/self/cgroup", "nonsense\n5:cpu:/other\n4:blkio,memory:/docker/x\n");
    write_file("sys/fs/cgroup/memory/other/memory.limit_in_bytes", "1\n");
    write_file("sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n");
    ck_assert_uint_eq(sdb__cgroup_memory_limit("."), UINT64_MAX);
    write_file("sys/fs/cgroup/memory/memory.limit_in_bytes", "6000000\n"); /* in a container */
    ck_assert_uint_eq(sdb__cgroup_memory_limit("."), 6000000);
    write_file("sys/fs/cgroup/memory/docker/x/memory.limit_in_bytes", "5x\n");
    ck_assert_uint_eq(sdb__cgroup_memory_limit("."), 6000000);
    write_file("sys/fs/cgroup/memory/docker/x/memory.limit_in_bytes", "5000000");
    ck_assert_uint_eq(sdb__cgroup_memory_limit("."), 5000000);
}
END_TEST

START_TEST(the_lowest_processor_quota_counts)
{
    ck_assert_uint_eq(sdb__cgroup_processor_limit("."), UINT64_MAX);
    write_file("proc/self/cgroup", "0::/a/b\n");
    write_file("sys/fs/cgroup/a/b/cpu.max", "max 100000\n");
    ck_assert_uint_eq(sdb__cgroup_processor_limit("."), UINT64_MAX);
    write_file("sys/fs/cgroup/a/cpu.max", "250000 100000\n");
    ck_assert_uint_eq(sdb__cgroup_processor_limit("."), 3);
    write_file("sys/fs/cgroup/a/b/cpu.max", "5000 50000\n");
    ck_assert_uint_eq(sdb__cgroup_processor_limit("."), 1);

    write_file("proc/self/cgroup", "3:cpuset:/other\n4:cpu,cpuacct:/x\n");
    write_file("sys/fs/cgroup/cpu/x/cpu.cfs_period_us", "100000\n");
    write_file("sys/fs/cgroup/cpu/x/cpu.cfs_quota_us", "-1\n");
    ck_assert_uint_eq(sdb__cgroup_processor_limit("."), UINT64_MAX);
    write_file("sys/fs/cgroup/cpu/x/cpu.cfs_quota_us", "400000\n");
    ck_assert_uint_eq(sdb__cgroup_processor_limit("."), 4);
}
END_TEST

START_TEST(the_processor_count_follows_the_affinity)
{
    cpu_set_t all, one;

    ck_assert_int_eq(sched_getaffinity(0, sizeof all, &all), 0);
    CPU_ZERO(&one);
    CPU_SET((size_t)sched_getcpu(), &one);
    ck_assert_int_eq(sched_setaffinity(0, sizeof one, &one), 0);
    ck_assert_uint_eq(sdb__processor_count(), 1);
    ck_assert_int_eq(sched_setaffinity(0, sizeof all, &all), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("footprint");
    TCase *tests = safety_case(suite);

    tcase_add_test(tests, a_small_database_has_no_thread_and_one_log_segment);
    tcase_add_test(tests, a_busy_log_is_prepared_ahead_and_the_thread_then_exits);
    tcase_add_test(tests, group_commits_are_synced_after_every_pause);
    tcase_add_test(tests, a_dropped_keyspace_is_freed_after_its_last_reader);
    tcase_add_test(tests, the_expiry_thread_sleeps_until_a_commit_needs_it_sooner);
    tcase_add_test(tests, work_that_arrives_in_the_last_round_is_not_lost);
    tcase_add_test(tests, the_lowest_cgroup_limit_counts);
    tcase_add_test(tests, the_lowest_processor_quota_counts);
    if (OS_IS_LINUX_PLATFORM) tcase_add_test(tests, the_processor_count_follows_the_affinity);
    if (!HAS_SANITIZER) {
        tcase_add_test(tests, commits_do_the_work_of_threads_that_are_refused);
        tcase_add_test(tests, a_small_database_takes_under_2_mib_of_address_space);
        tcase_add_test(tests, a_cache_that_cannot_grow_evicts_and_grows_later);
    }
    return kv_main(suite);
}
