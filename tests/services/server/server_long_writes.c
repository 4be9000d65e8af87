/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_long_writes.c: other commands while a long Redis write runs on the writer.
 *
 * The long write ends with a command that has very many arguments. The server's allocator holds the
 * thread when it parses those, after the commands before it have run.
 */
#include <sdb/share.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/core/database.h"
#include "services/core/server_parts.h"
#include "tests/services/server/redis_fixture.h"

enum { PADDING_ARGS = 8192 };

static struct {
    sdb_allocator allocator;
    atomic_int holds, releases; /* the thread waits while there are more of the first */
    atomic_bool is_armed;
    atomic_size_t largest_allocation; /* of the database */
    struct io *disk;
    bool is_guest;
    struct kv_folder folder;
    sdb_db *owner; /* if the server is its guest */
    _Atomic uint64_t skipped_ms;
    int slow, quick, third;
} race;

static void *resize_and_hold(void *context, void *memory, size_t size)
{
    if (race.is_armed && size > PADDING_ARGS * sizeof(sdb_slice) &&
        !pthread_equal(pthread_self(), served.thread)) {
        race.is_armed = false;
        race.holds++;
        WAIT_UNTIL(race.releases == race.holds);
    }
    return sdb__mem_default.resize(context, memory, size);
}

static void *resize_and_measure(void *context, void *memory, size_t size)
{
    if (size > race.largest_allocation) race.largest_allocation = size;
    return sdb__mem_default.resize(context, memory, size);
}

static uint64_t race_clock_ms(void)
{
    return sdb__clock_unix_ms() + race.skipped_ms;
}

static void skip_a_day(void)
{
    race.skipped_ms += 86400000;
}

static sdb_db *open_race_database(sdb_options *options)
{
    char path[300];
    sdb_db *guest;

    if (!race.is_guest) return kv_open(race.disk, options);
    kv_folder_make(&race.folder);
    (void)snprintf(path, sizeof path, "%s/" KV_PATH, race.folder.path);
    options->flags |= SDB_OPEN_SHARED | SDB_OPEN_TAKE_TURNS;
    options->durability = SDB_DURABILITY_NONE;
    OK(sdb_open(path, options, &race.owner));
    sdb__db_set_clock(race.owner, race_clock_ms);
    OK(sdb_open(path, options, &guest));
    ck_assert(sdb_share_is_guest(guest));
    return guest;
}

static void start_race(void)
{
    static const sdb_allocator measuring = {.resize = resize_and_measure};
    sdb_options options = SDB_OPTIONS_INIT;

    options.allocator = &measuring;
    options.txn_memory_bytes = 1 << 20;
    race.disk = kv_disk(1);
    race.allocator = sdb__mem_default;
    race.allocator.resize = resize_and_hold;
    served.allocator = &race.allocator;
    race.skipped_ms = 0;
    server_start(open_race_database(&options), "auth = off\nresp.listen = 127.0.0.1:0");
    sdb__db_set_clock(served.db, race_clock_ms);
    race.slow = redis_open();
    race.quick = redis_open();
    race.third = redis_open();
    redis_call(race.quick, "SET n 1\r\nHSET h f v\r\nXADD s 1-1 f v\r\nCONFIG SET maxmemory 0\r\n",
               "+OK\r\n:1\r\n$3\r\n1-1\r\n+OK\r\n");
}

static void finish_race(void)
{
    (void)close(race.slow);
    (void)close(race.quick);
    (void)close(race.third);
    server_finish();
    sdb__io_free(race.disk);
    if (race.owner) OK(sdb_close(race.owner));
    race.owner = NULL;
    if (race.is_guest) kv_folder_remove(&race.folder);
}

/* The command `last` gets many arguments, which are all "_". */
static void submit_padded_block(int fd, const char *commands, const char *last)
{
    char padding[2 * PADDING_ARGS + 32], *end = stpcpy(padding, last);

    for (int i = 0; i < PADDING_ARGS; i++) end = stpcpy(end, " _");
    (void)stpcpy(end, "\r\n");
    redis_call(fd, "MULTI\r\n", "+OK\r\n");
    redis_call(fd, commands, "");
    for (const char *at = commands; *at; at++)
        if (*at == '\n') redis_call(fd, "", "+QUEUED\r\n");
    redis_call(fd, padding, "+QUEUED\r\n");
    redis_submit(fd, "EXEC\r\n");
}

/* The block's last reply is ":0". */
static void submit_long_block(int fd, const char *commands)
{
    submit_padded_block(fd, commands, "SREM");
}

static void hold_long_block(const char *commands)
{
    race.is_armed = true;
    submit_long_block(race.slow, commands);
    WAIT_UNTIL(race.holds > race.releases);
}

static void release_long_block(const char *reply)
{
    ck_assert(!has_reply(race.slow));
    race.releases++;
    redis_call(race.slow, "", reply);
}

static const struct {
    const char *slow, *quick, *slow_reply, *quick_reply;
} races[] = {
    {"INCR n\r\n", "INCR n\r\n", "*2\r\n:2\r\n:0\r\n", ":3\r\n"},
    {"COPY h g\r\nHLEN g\r\n", "HSETNX g f 1\r\n", "*3\r\n:1\r\n:1\r\n:0\r\n", ":0\r\n"},
    {"DBSIZE\r\nINCR m\r\n", "INCR m\r\n", "*3\r\n:3\r\n:1\r\n:0\r\n", ":2\r\n"},
    {"XADD s 1-* f v\r\n", "XADD s 1-* f v\r\n", "*2\r\n$3\r\n1-2\r\n:0\r\n", "$3\r\n1-3\r\n"},
    {"RPUSH l x\r\n", "BLPOP l 0\r\n", "*2\r\n:1\r\n:0\r\n", "*2\r\n$1\r\nl\r\n$1\r\nx\r\n"},
    /* It creates a keyspace. */
    {"SELECT 1\r\nINCR k\r\n", "MOVE n 1\r\nSELECT 1\r\nINCR k\r\n", "*3\r\n+OK\r\n:1\r\n:0\r\n",
     ":1\r\n+OK\r\n:2\r\n"},
};

START_TEST(a_long_write_holds_up_writes_but_not_reads)
{
    start_race();
    hold_long_block(races[_i].slow);
    redis_submit(race.quick, races[_i].quick);
    redis_call(race.third, "GET n\r\nDBSIZE\r\nXLEN s\r\n", "$1\r\n1\r\n:3\r\n:1\r\n");
    ck_assert(!has_reply(race.quick));
    release_long_block(races[_i].slow_reply);
    redis_call(race.quick, "", races[_i].quick_reply);
    finish_race();
}
END_TEST

static void put_beside_the_server(const char *key, const char *value)
{
    OK(sdb_put(NULL, kv_keyspace(served.db, "redis"), (sdb_slice){key, strlen(key)},
               (sdb_slice){value, strlen(value)}));
}

/* In run 1, another thread changes a key that it has read. */
START_TEST(a_long_write_that_spills_is_validated)
{
    sdb_stats stats = {.size = sizeof stats};

    start_race();
    for (int i = 1; i <= 4000; i++) {
        char reply[16];

        (void)snprintf(reply, sizeof reply, ":%d\r\n", 10 * i);
        redis_call(race.quick, "RPUSH l 0 1 2 3 4 5 6 7 8 9\r\n", reply);
    }
    hold_long_block("INCR n\r\nCOPY l copy\r\n");
    OK(sdb_stat(served.db, &stats));
    ck_assert_uint_gt(stats.spilled_bytes, 0);
    put_beside_the_server(_i ? "n" : "m", "7");
    release_long_block(_i ? "*3\r\n:8\r\n:1\r\n:0\r\n" : "*3\r\n:2\r\n:1\r\n:0\r\n");
    redis_call(race.slow, "LINDEX copy 39999\r\n", "$1\r\n9\r\n");
    finish_race();
}
END_TEST

START_TEST(a_block_that_runs_again_does_not_fail_its_own_watch)
{
    start_race();
    redis_call(race.slow, "WATCH w\r\n", "+OK\r\n");
    hold_long_block("INCR w\r\nINCR n\r\n");
    put_beside_the_server("n", "7");
    release_long_block("*3\r\n:1\r\n:8\r\n:0\r\n");
    finish_race();
}
END_TEST

/* The block stores the value that `n` has. In run 1, it has no source. */
START_TEST(only_a_change_fails_a_watcher)
{
    start_race();
    if (!_i) redis_call(race.quick, "SET source 1\r\n", "+OK\r\n");
    hold_long_block("COPY source n REPLACE\r\nINCR m\r\n");
    redis_call(race.third, "WATCH n\r\nMULTI\r\nINCR w\r\n", "+OK\r\n+OK\r\n+QUEUED\r\n");
    release_long_block(_i ? "*3\r\n:0\r\n:1\r\n:0\r\n" : "*3\r\n:1\r\n:1\r\n:0\r\n");
    redis_call(race.third, "EXEC\r\n", _i ? "*1\r\n:1\r\n" : "*-1\r\n");
    finish_race();
}
END_TEST

START_TEST(a_long_write_outlasts_the_owner)
{
    start_race();
    hold_long_block("INCR n\r\n");
    OK(sdb_close(race.owner));
    race.owner = NULL;
    release_long_block("*2\r\n:2\r\n:0\r\n");
    redis_call(race.quick, "INCR n\r\n", ":3\r\n");
    finish_race();
}
END_TEST

START_TEST(a_long_write_commits_after_the_holder_of_the_write_lock)
{
    sdb_txn *txn;

    start_race();
    hold_long_block("INCR n\r\n");
    OK(sdb_share_lock(race.owner, 30000));
    OK(sdb_txn_begin(race.owner, SDB_TXN_WRITE, &txn));
    race.releases++;
    WAIT_UNTIL(served.db->turns.count);
    OK(sdb_put(txn, kv_keyspace(race.owner, "redis"), TEXT("n"), TEXT("7")));
    OK(sdb_txn_commit(txn));
    sdb_share_unlock(race.owner);
    redis_call(race.slow, "", "*2\r\n:8\r\n:0\r\n");
    finish_race();
}
END_TEST

/* The two writes that wait for the long one form the next batch. */
START_TEST(watch_notices_the_same_value_from_an_earlier_write_of_its_batch)
{
    start_race();
    redis_call(race.third, "WATCH n\r\nMULTI\r\nINCR w\r\n", "+OK\r\n+OK\r\n+QUEUED\r\n");
    hold_long_block("INCR m\r\n");
    redis_submit(race.quick, "SET n 1\r\n");
    redis_submit(race.third, "EXEC\r\n");
    release_long_block("*2\r\n:1\r\n:0\r\n");
    redis_call(race.third, "EXISTS w\r\n", "*-1\r\n:0\r\n");
    finish_race();
}
END_TEST

START_TEST(messages_follow_the_order_of_the_commits)
{
    start_race();
    redis_call(race.third, "SUBSCRIBE c\r\n", "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n");
    hold_long_block("INCR n\r\nPUBLISH c 1\r\n");
    redis_submit(race.quick, "MULTI\r\nINCR m\r\nPUBLISH c 2\r\nEXEC\r\n");
    ck_assert(!has_reply(race.third));
    release_long_block("*3\r\n:2\r\n:1\r\n:0\r\n");
    redis_call(race.third, "", "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\n1\r\n");
    redis_call(race.third, "", "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\n2\r\n");
    finish_race();
}
END_TEST

START_TEST(no_key_expires_for_a_write_that_is_running)
{
    start_race();
    redis_call(race.quick, "EXPIRE n 3600\r\nEXPIRE h 3600\r\nEXPIRE s 3600\r\n",
               ":1\r\n:1\r\n:1\r\n");
    race.is_armed = true;
    submit_padded_block(race.slow, "EXISTS n h s\r\nINCR m\r\n", "EXISTS n h s");
    WAIT_UNTIL(race.holds > race.releases);
    skip_a_day();
    release_long_block("*3\r\n:3\r\n:1\r\n:3\r\n");
    redis_call(race.quick, "EXISTS n h s\r\n", ":0\r\n");
    finish_race();
}
END_TEST

START_TEST(a_long_write_finds_a_large_string_without_reading_it)
{
    enum { SIZE = 6000000 };
    void *zeros = calloc(1, SIZE);

    start_race();
    OK(sdb_put_expiring(NULL, kv_keyspace(served.db, "redis"), TEXT("bits"),
                        (sdb_slice){zeros, SIZE}, INT64_MAX));
    free(zeros);
    OK(sdb_checkpoint(served.db));
    race.largest_allocation = 0;
    submit_long_block(race.slow, "INCR n\r\nSTRLEN bits\r\nEXISTS bits\r\n");
    redis_call(race.slow, "", "*4\r\n:2\r\n:6000000\r\n:1\r\n:0\r\n");
    ck_assert_uint_lt(race.largest_allocation, SIZE);
    finish_race();
}
END_TEST

START_TEST(a_stream_that_a_write_made_persistent_does_not_expire_for_a_long_read)
{
    start_race();
    redis_call(race.quick, "RENAME s _\r\nEXPIRE _ 3600\r\n", "+OK\r\n:1\r\n");
    race.is_armed = true;
    submit_padded_block(race.slow, "GET n\r\n", "SUNION");
    WAIT_UNTIL(race.holds > race.releases);
    redis_call(race.quick, "PERSIST _\r\n", ":1\r\n");
    skip_a_day();
    release_long_block("*2\r\n$1\r\n1\r\n-WRO"); /* WRONGTYPE, since it exists */
    finish_race();
}
END_TEST

START_TEST(shutdown_answers_running_and_waiting_long_writes)
{
    start_race();
    hold_long_block("INCR n\r\n");
    submit_long_block(race.third, "INCR n\r\n");
    sdb_server_stop(served.server);
    WAIT_UNTIL(strstr(server_log(), "shutting down"));
    race.releases++;
    redis_call(race.slow, "", "*2\r\n:2\r\n:0\r\n");
    redis_call(race.third, "", "*2\r\n:3\r\n:0\r\n");
    finish_race();
}
END_TEST

#ifdef HAVE_LUA
static bool try_kill_script(void)
{
    char reply[128] = "";

    redis_call(race.third, "SCRIPT KILL\r\n", "");
    for (size_t at = 0; !strchr(reply, '\n'); at++)
        ck_assert(at + 1 < sizeof reply && read(race.third, reply + at, 1) == 1);
    return reply[0] == '+';
}

/* The script runs for 100 ms, and is then held, because its string is long. */
START_TEST(a_long_script_runs_once_and_is_atomic_beside_writes_to_its_keys)
{
    const char *log;

    start_race();
    race.is_armed = true;
    redis_submit(race.slow,
                 "EVAL \"redis.log(redis.LOG_WARNING, 'script began') "
                 "local function now() local t = redis.call('TIME') return t[1] + t[2] / 1e6 end "
                 "local n, stop = redis.call('INCR', 'n'), now() + 0.1 "
                 "redis.call('SELECT', 5) redis.call('RPUSH', 'new', n) redis.call('SELECT', 0) "
                 "while now() < stop do end local s = ('x'):rep(200000) "
                 "redis.call('SET', 'copy', redis.call('GET', 'n')) return n\" 0\r\n");
    redis_submit(race.quick, "INCR n\r\nGET copy\r\n");
    WAIT_UNTIL(race.holds > race.releases);
    redis_call(race.third, "MGET n copy\r\n", "*2\r\n$1\r\n1\r\n$-1\r\n");
    release_long_block(":2\r\n");
    redis_call(race.quick, "", ":3\r\n$1\r\n2\r\n");
    redis_call(race.third, "SELECT 5\r\nLRANGE new 0 -1\r\n", "+OK\r\n*1\r\n$1\r\n2\r\n");
    log = strstr(server_log(), "script began");
    ck_assert(log && !strstr(log + 1, "script began"));
    finish_race();
}
END_TEST

START_TEST(a_killed_script_does_not_run_again_after_a_conflict)
{
    start_race();
    race.is_armed = true;
    redis_submit(race.slow, "INCR n\r\nEVAL \"redis.call('SET', 'k', ('x'):rep(200000)) "
                            "while true do end\" 0\r\n");
    WAIT_UNTIL(race.holds > race.releases);
    put_beside_the_server("n", "2");
    race.releases++;
    WAIT_UNTIL(try_kill_script());
    redis_call(race.slow, "", "-ERR a script was killed");
    redis_call(race.quick, "INCR n\r\nEXISTS k\r\n", ":3\r\n:0\r\n");
    finish_race();
}
END_TEST

/* In run 1, a command that is pipelined with the script commits. */
START_TEST(a_killed_script_fails_no_watcher)
{
    char text[128];

    start_race();
    redis_call(race.quick, "WATCH k\r\nMULTI\r\nINCR w\r\n", "+OK\r\n+OK\r\n+QUEUED\r\n");
    (void)snprintf(text, sizeof text,
                   "EVAL \"redis.call('SET', 'k', 1) while true do end\" 0\r\n%s",
                   _i ? "INCR n\r\n" : "");
    redis_submit(race.slow, text);
    WAIT_UNTIL(try_kill_script());
    redis_call(race.slow, "", "-ERR");
    redis_call(race.quick, "EXEC\r\n", "*1\r\n:1\r\n");
    finish_race();
}
END_TEST
#endif

static void toggle_guest(void)
{
    race.is_guest = !race.is_guest;
}

/* With the tests that run in an owner and in a guest. */
static TCase *create_race_case(const char *name)
{
    TCase *tcase = tcase_create(name);

    tcase_set_timeout(tcase, suite_count(60, 600));
    tcase_add_loop_test(tcase, a_long_write_holds_up_writes_but_not_reads, 0,
                        sizeof races / sizeof *races);
    tcase_add_test(tcase, no_key_expires_for_a_write_that_is_running);
    tcase_add_test(tcase, a_long_write_finds_a_large_string_without_reading_it);
    tcase_add_loop_test(tcase, only_a_change_fails_a_watcher, 0, 2);
#ifdef HAVE_LUA
    tcase_add_test(tcase, a_long_script_runs_once_and_is_atomic_beside_writes_to_its_keys);
#endif
    return tcase;
}

void add_long_write_tests(Suite *suite)
{
    TCase *tcase = create_race_case("guest_long_writes");

    tcase_add_checked_fixture(tcase, toggle_guest, toggle_guest);
    tcase_add_test(tcase, a_long_write_outlasts_the_owner);
    tcase_add_test(tcase, a_long_write_commits_after_the_holder_of_the_write_lock);
    suite_add_tcase(suite, tcase);

    tcase = create_race_case("long_writes");
    tcase_add_loop_test(tcase, a_long_write_that_spills_is_validated, 0, 2);
    tcase_add_test(tcase, watch_notices_the_same_value_from_an_earlier_write_of_its_batch);
    tcase_add_test(tcase, a_block_that_runs_again_does_not_fail_its_own_watch);
    tcase_add_test(tcase, messages_follow_the_order_of_the_commits);
    tcase_add_test(tcase, a_stream_that_a_write_made_persistent_does_not_expire_for_a_long_read);
    tcase_add_test(tcase, shutdown_answers_running_and_waiting_long_writes);
#ifdef HAVE_LUA
    tcase_add_test(tcase, a_killed_script_does_not_run_again_after_a_conflict);
    tcase_add_loop_test(tcase, a_killed_script_fails_no_watcher, 0, 2);
#endif
    suite_add_tcase(suite, tcase);
}
