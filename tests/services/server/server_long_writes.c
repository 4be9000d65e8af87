/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_long_writes.c: small writes while a long Redis write computes on a worker.
 *
 * The long write ends with a command that has too many arguments for the loop. The server's
 * allocator holds the worker when it parses those, after the commands before it have run.
 */
#include <sdb/share.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/core/database.h"
#include "services/core/server_parts.h"
#include "services/protocols/resp/resp.h"
#include "tests/services/server/redis_fixture.h"

static struct {
    sdb_allocator allocator;
    atomic_int holds, releases; /* the worker waits while there are more of the first */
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
    if (race.is_armed && size > RESP_LOOP_ARGS * sizeof(sdb_slice) &&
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
    char padding[2 * RESP_LOOP_ARGS + 16], *end = stpcpy(padding, last);

    for (int i = 0; i < RESP_LOOP_ARGS; i++) end = stpcpy(end, " _");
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

static void hold_next_run(void)
{
    race.is_armed = true;
    race.releases++;
    WAIT_UNTIL(race.holds > race.releases);
}

static void release_long_block(const char *reply, long exclusive_runs)
{
    ck_assert(!has_reply(race.slow));
    race.releases++;
    redis_call(race.slow, "", reply);
    ck_assert_int_eq(server_metric("sdb_exclusive_writes_total"), exclusive_runs);
}

static const struct {
    const char *slow, *quick, *quick_reply, *slow_reply;
    long exclusive_runs;
} races[] = {
    {"INCR n\r\n", "INCR m\r\nRPUSH l x\r\nXADD s 2-1 f v\r\n", ":1\r\n:1\r\n$3\r\n2-1\r\n",
     "*2\r\n:2\r\n:0\r\n", 0},
    {"HSET g a 1\r\nHSET g b 1\r\n", "HSET h b 1\r\n", ":1\r\n", "*3\r\n:1\r\n:1\r\n:0\r\n", 0},
    {"SADD t x\r\n", "RPUSH q x\r\nLPOP q\r\n", ":1\r\n$1\r\nx\r\n", "*2\r\n:1\r\n:0\r\n", 0},
    {"INCR n\r\n", "INCR n\r\n", ":2\r\n", "*2\r\n:3\r\n:0\r\n", 1},
    {"COPY h g\r\nHLEN g\r\n", "HSET h b 1\r\n", ":1\r\n", "*3\r\n:1\r\n:2\r\n:0\r\n", 1},
    {"DBSIZE\r\nINCR n\r\n", "INCR m\r\n", ":1\r\n", "*3\r\n:4\r\n:2\r\n:0\r\n", 1},
    {"INCR n\r\n", "FLUSHDB\r\n", "+OK\r\n", "*2\r\n:1\r\n:0\r\n", 1},
    {"XADD s 1-* f v\r\n", "XADD s 1-* f v\r\n", "$3\r\n1-2\r\n", "*2\r\n$3\r\n1-3\r\n:0\r\n", 1},
    /* Reads of members are covered only by the read of their header. */
    {"HSTRLEN h f\r\nINCR n\r\n", "HSET h f vvv\r\n", ":0\r\n", "*3\r\n:3\r\n:2\r\n:0\r\n", 1},
    {"XRANGE s - +\r\nINCR n\r\n", "XDEL s 1-1\r\n", ":1\r\n", "*3\r\n*0\r\n:2\r\n:0\r\n", 1},
    /* The keyspace that it has read is missing at first. */
    {"INCR n\r\nSELECT 1\r\nEXISTS k\r\n", "SELECT 1\r\nINCR k\r\n", "+OK\r\n:1\r\n",
     "*4\r\n:2\r\n+OK\r\n:1\r\n:0\r\n", 1},
    {"INCR n\r\n", "CONFIG SET notify-keyspace-events E$\r\n", "+OK\r\n", "*2\r\n:2\r\n:0\r\n", 1},
    /* It changes nothing, so only a message makes it run again. */
    {"DEL x\r\nEXISTS n\r\n", "DEL n\r\n", ":1\r\n", "*3\r\n:0\r\n:1\r\n:0\r\n", 0},
    {"DEL x\r\nEXISTS n\r\nPUBLISH c 1\r\n", "DEL n\r\n", ":1\r\n",
     "*4\r\n:0\r\n:0\r\n:0\r\n:0\r\n", 1},
};

START_TEST(a_long_write_is_overtaken_and_runs_again_if_outdated)
{
    start_race();
    hold_long_block(races[_i].slow);
    redis_call(race.quick, races[_i].quick, races[_i].quick_reply);
    release_long_block(races[_i].slow_reply, races[_i].exclusive_runs);
    finish_race();
}
END_TEST

/* In run 1, the small write changes the source. */
START_TEST(a_long_write_that_spills_is_validated)
{
    sdb_stats stats = {.size = sizeof stats};

    start_race();
    for (int i = 1; i <= 4000; i++) {
        char reply[16];

        (void)snprintf(reply, sizeof reply, ":%d\r\n", 10 * i);
        redis_call(race.quick, "RPUSH l 0 1 2 3 4 5 6 7 8 9\r\n", reply);
    }
    hold_long_block("COPY l copy\r\n");
    OK(sdb_stat(served.db, &stats));
    ck_assert_uint_gt(stats.spilled_bytes, 0);
    redis_call(race.quick, _i ? "LSET l -1 x\r\n" : "SET n x\r\n", "+OK\r\n");
    release_long_block("*2\r\n:1\r\n:0\r\n", _i);
    redis_call(race.slow, "LINDEX copy 39999\r\n", _i ? "$1\r\nx\r\n" : "$1\r\n9\r\n");
    finish_race();
}
END_TEST

START_TEST(the_second_run_is_exclusive)
{
    start_race();
    hold_long_block("INCR n\r\n");
    redis_call(race.quick, "INCR n\r\n", ":2\r\n");
    hold_next_run();
    redis_submit(race.quick, "INCR n\r\n");
    release_long_block("*2\r\n:3\r\n:0\r\n", 1);
    redis_call(race.quick, "", ":4\r\n");
    finish_race();
}
END_TEST

START_TEST(exclusive_runs_get_rarer_while_another_thread_causes_the_conflicts)
{
    start_race();
    hold_long_block("INCR n\r\n");
    for (int rerun = 1; rerun <= 20; rerun++) {
        OK(sdb_put(NULL, kv_keyspace(served.db, "redis"), TEXT("n"), TEXT("7")));
        hold_next_run();
    }
    redis_call(race.quick, "INCR m\r\n", ":1\r\n");
    release_long_block("*2\r\n:8\r\n:0\r\n", 5);
    finish_race();
}
END_TEST

/* The block stores the value that `n` has. In run 1, a small write keeps it from doing so. */
START_TEST(only_a_run_that_commits_fails_a_watcher)
{
    start_race();
    redis_call(race.quick, "SET source 1\r\n", "+OK\r\n");
    redis_call(race.third, "WATCH n\r\nMULTI\r\nINCR w\r\n", "+OK\r\n+OK\r\n+QUEUED\r\n");
    hold_long_block("COPY source n REPLACE\r\nINCR m\r\n");
    if (_i) redis_call(race.quick, "DEL source\r\n", ":1\r\n");
    release_long_block(_i ? "*3\r\n:0\r\n:1\r\n:0\r\n" : "*3\r\n:1\r\n:1\r\n:0\r\n", _i);
    redis_call(race.third, "EXEC\r\n", _i ? "*1\r\n:1\r\n" : "*-1\r\n");
    finish_race();
}
END_TEST

/* In run 1, the small write changes the key of the long one. */
START_TEST(a_long_write_outlasts_the_owner)
{
    start_race();
    hold_long_block("INCR n\r\n");
    OK(sdb_close(race.owner));
    race.owner = NULL;
    redis_call(race.quick, _i ? "INCR n\r\n" : "INCRBY m 2\r\n", ":2\r\n");
    release_long_block(_i ? "*2\r\n:3\r\n:0\r\n" : "*2\r\n:2\r\n:0\r\n", 1);
    hold_long_block("INCR a\r\n");
    redis_call(race.quick, "INCR b\r\n", ":1\r\n");
    release_long_block("*2\r\n:1\r\n:0\r\n", 1);
    finish_race();
}
END_TEST

START_TEST(a_long_write_commits_after_the_holder_of_the_write_lock)
{
    sdb_txn *txn;

    start_race();
    hold_long_block("INCR n\r\n");
    redis_call(race.quick, "INCR m\r\n", ":1\r\n");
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

START_TEST(another_long_write_waits_and_delays_no_small_one)
{
    start_race();
    hold_long_block("INCR n\r\n");
    submit_long_block(race.third, "INCR n\r\n");
    redis_call(race.quick, "INCR m\r\n", ":1\r\n");
    EXPECT(client_call("", "PUT /v1/kv/redis/k", "v"), 204, "");
    release_long_block("*2\r\n:2\r\n:0\r\n", 0);
    redis_call(race.third, "", "*2\r\n:3\r\n:0\r\n");
    finish_race();
}
END_TEST

START_TEST(watch_notices_an_overtaking_write_of_the_same_value)
{
    start_race();
    redis_call(race.slow, "WATCH n\r\n", "+OK\r\n");
    hold_long_block("INCR m\r\n");
    redis_call(race.quick, "SET n 1\r\n", "+OK\r\n");
    release_long_block("*-1\r\n", 1);
    redis_call(race.quick, "EXISTS m\r\n", ":0\r\n");
    finish_race();
}
END_TEST

START_TEST(messages_follow_the_order_of_the_commits)
{
    start_race();
    redis_call(race.third, "SUBSCRIBE c\r\n", "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n");
    hold_long_block("INCR n\r\nPUBLISH c 2\r\n");
    redis_submit(race.quick, "MULTI\r\nINCR m\r\nPUBLISH c 1\r\nEXEC\r\n");
    redis_call(race.third, "", "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\n1\r\n");
    release_long_block("*3\r\n:2\r\n:1\r\n:0\r\n", 0);
    redis_call(race.third, "", "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\n2\r\n");
    finish_race();
}
END_TEST

START_TEST(a_long_write_wakes_a_pop_that_blocked_meanwhile)
{
    start_race();
    hold_long_block("RPUSH l x\r\n");
    redis_submit(race.quick, "BLPOP l 0\r\n");
    release_long_block("*2\r\n:1\r\n:0\r\n", 0);
    redis_call(race.quick, "", "*2\r\n$1\r\nl\r\n$1\r\nx\r\n");
    finish_race();
}
END_TEST

static const struct {
    const char *key, *command, *reply;
} expiries[] = {
    {"n", "PERSIST n", ":0"}, {"h", "PERSIST h", ":0"}, {"s", "PERSIST s", ":0"},
    {"n", "DEL n", ":0"},     {"h", "DEL h", ":0"},     {"s", "DEL s", ":0"},
    {"n", "KEYS n*", "*0"},   {"h", "KEYS h*", "*0"},   {"n", "DBSIZE", ":2"},
    {"n", "GET n", "$-1"},    {"n", "EXISTS n", ":0"},
};

/* The small command sees neither the key nor the long write's change, so it comes first. */
static void expire_during_long_write(int index, const char *observer)
{
    char text[64];

    start_race();
    (void)snprintf(text, sizeof text, "EXPIRE %s 3600\r\n", expiries[index].key);
    redis_call(race.quick, text, ":1\r\n");
    (void)snprintf(text, sizeof text, "%s\r\nINCR m\r\n", expiries[index].command);
    hold_long_block(text);
    skip_a_day();
    (void)snprintf(text, sizeof text, "%s %s m\r\n", observer, expiries[index].key);
    redis_call(race.quick, text, ":0\r\n");
    (void)snprintf(text, sizeof text, "*3\r\n%s\r\n:1\r\n:0\r\n", expiries[index].reply);
    release_long_block(text, 1);
    finish_race();
}

START_TEST(a_key_that_a_write_or_a_read_found_expired_does_not_return)
{
    expire_during_long_write(_i / 2, _i % 2 ? "DEL" : "EXISTS");
}
END_TEST

static const struct {
    const char *command, *reply;
    long exclusive_runs;
} extensions[] = {
    {"PERSIST n", ":0", 2},         {"EXPIRE h 900000", ":0", 2}, {"PERSIST s", ":0", 2},
    {"SET n 2 XX", "$-1", 2},       {"INCR n", ":2", 1},          {"EXPIRE h 1800", ":1", 1},
    {"EXISTS n h s", ":3", 1},
};

START_TEST(an_exclusive_run_is_repeated_only_if_it_would_revive_a_key)
{
    char text[64];

    start_race();
    redis_call(race.quick, "EXPIRE n 3600\r\nEXPIRE h 3600\r\nEXPIRE s 3600\r\n",
               ":1\r\n:1\r\n:1\r\n");
    (void)snprintf(text, sizeof text, "%s\r\nINCR m\r\n", extensions[_i].command);
    hold_long_block(text);
    redis_call(race.quick, "INCR m\r\n", ":1\r\n");
    hold_next_run();
    skip_a_day();
    redis_call(race.quick, "EXISTS n h s\r\n", ":0\r\n");
    (void)snprintf(text, sizeof text, "*3\r\n%s\r\n:2\r\n:0\r\n", extensions[_i].reply);
    release_long_block(text, extensions[_i].exclusive_runs);
    redis_call(race.quick, "EXISTS n h s\r\n", ":0\r\n");
    finish_race();
}
END_TEST

START_TEST(a_long_write_ends_although_a_key_expires_during_every_run)
{
    start_race();
    for (int day = 0; day < 5; day++) {
        char text[64];

        (void)snprintf(text, sizeof text, "SET %d v EX %d\r\n", day, 86400 * day + 3600);
        redis_call(race.quick, text, "+OK\r\n");
    }
    hold_long_block("INCR m\r\nPERSIST 0\r\nPERSIST 1\r\nPERSIST 2\r\nPERSIST 3\r\nPERSIST 4\r\n");
    for (int day = 0; day < 4; day++) {
        skip_a_day();
        hold_next_run();
    }
    skip_a_day();
    release_long_block("*7\r\n:1\r\n:0\r\n:0\r\n:0\r\n:0\r\n", 3);
    finish_race();
}
END_TEST

START_TEST(a_key_that_expires_at_the_end_of_a_long_listing_is_noticed)
{
    sdb_txn *txn;

    start_race();
    OK(sdb_txn_begin(served.db, SDB_TXN_WRITE, &txn));
    for (int i = 0; i < 5000; i++) {
        char key[16];

        (void)snprintf(key, sizeof key, "%04d", i);
        OK(sdb_put(txn, kv_keyspace(served.db, "redis"), (sdb_slice){key, 4}, TEXT("v")));
    }
    OK(sdb_txn_commit(txn));
    redis_call(race.quick, "EXPIRE n 3600\r\n", ":1\r\n");
    hold_long_block("DBSIZE\r\nINCR m\r\n");
    skip_a_day();
    release_long_block("*3\r\n:5002\r\n:1\r\n:0\r\n", 1);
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

/* The block changes nothing, and first looks for the stream in its last command. */
START_TEST(a_stream_that_a_write_made_persistent_does_not_expire_for_a_long_one)
{
    start_race();
    redis_call(race.quick, "RENAME s _\r\nEXPIRE _ 3600\r\n", "+OK\r\n:1\r\n");
    hold_long_block("SETNX n 1\r\n");
    redis_call(race.quick, "PERSIST _\r\n", ":1\r\n");
    skip_a_day();
    release_long_block("*2\r\n:0\r\n-WRO", 0); /* WRONGTYPE, since it exists */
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
    release_long_block("*2\r\n$1\r\n1\r\n-WRO", 0);
    finish_race();
}
END_TEST

static const char *const paired_commands[] = {
    "GET a", "SET a 1", "SET a 2 KEEPTTL", "SETNX x 1", "SET l 1", "SET s 1", "INCR a",
    "APPEND a 0", "SETBIT a 6 1", "GETDEL a", "BITOP OR x a", "DECR x", "DEL a h", "DEL l t z",
    "DEL s x", "TYPE x", "RENAME h x", "RENAME s x", "RENAME l a", "COPY z x", "COPY s x",
    "EXPIREAT h 9000000000", "EXPIREAT s 9000000000", "EXPIRETIME h", "KEYS *", "DBSIZE", "FLUSHDB",
    "HGET h f", "HGETALL h", "HSET h f 2", "HSET x f 1", "HSETNX h g 1", "HINCRBY h f 1",
    "HDEL h f", "LRANGE l 0 -1", "LINDEX l 1", "LSET l 1 7", "LPOP l", "RPUSH x 1",
    "LMOVE l l LEFT RIGHT", "LINSERT l BEFORE 2 5", "LREM l 0 2", "LTRIM l 1 1",
    "SORT l GET h->f STORE x", "SISMEMBER t 3", "SADD t 3", "SREM t 1", "SMOVE t x 1",
    "SUNIONSTORE x t", "ZSCORE z p", "ZRANK z p", "ZADD z 5 p", "ZINCRBY z 3 p", "ZPOPMIN z",
    "ZUNIONSTORE x 2 z t", "ZREMRANGEBYSCORE z 0 1", "XRANGE s - +", "XREAD STREAMS s 1-2",
    "XADD s 1-* f v", "XADD x 1-* f v", "XDEL s 1-1", "XDEL s 1-2", "XTRIM s MAXLEN 1",
    "XSETID s 1-9", "XREADGROUP GROUP g d STREAMS s >", "XREADGROUP GROUP g c STREAMS s 0",
    "XACK s g 1-1", "XCLAIM s g d 0 1-1", "XAUTOCLAIM s g e 0 0", "XPENDING s g", "XINFO GROUPS s",
    "XGROUP CREATE s k $", "XGROUP SETID s g 0", "XGROUP DESTROY s g", "XGROUP DELCONSUMER s g c",
    "XGROUP CREATECONSUMER s g d",
};

enum { TRANSCRIPT_MAX = 2000 };

/* Sends the commands, and appends all outstanding replies. */
static void record_replies(int fd, const char *commands, char transcript[TRANSCRIPT_MAX])
{
    char request[512], *start = transcript + strlen(transcript), *end = start;

    (void)snprintf(request, sizeof request, "%s\r\nPING\r\n", commands);
    redis_call(fd, request, "");
    while (!strstr(start, "+PONG\r\n")) {
        const ssize_t size = read(fd, end, (size_t)(transcript + TRANSCRIPT_MAX - 1 - end));

        ck_assert_int_gt(size, 0);
        *(end += size) = '\0';
    }
}

static void run_pair(const char *slow, const char *quick, bool overlaps,
                     char transcript[TRANSCRIPT_MAX])
{
    char block[128];

    (void)snprintf(transcript, TRANSCRIPT_MAX, "%s, then %s: ", quick, slow);
    record_replies(race.quick, "FLUSHDB\r\nSET a 1\r\nHSET h f 1 e 1\r\nRPUSH l 1 2 3\r\n"
                   "SADD t 1 2\r\nZADD z 1 p 2 q\r\nXADD s 1-1 f v\r\nXADD s 1-2 f v\r\n"
                   "XGROUP CREATE s g 0\r\nXREADGROUP GROUP g c COUNT 1 STREAMS s >", transcript);
    (void)snprintf(block, sizeof block, "%s\r\nINCR m\r\n", slow);
    if (overlaps) hold_long_block(block);
    record_replies(race.quick, quick, transcript);
    if (overlaps) race.releases++;
    else submit_long_block(race.slow, block);
    record_replies(race.slow, "KEYS *\r\nMGET a x\r\nTYPE x\r\nHGETALL h\r\nEXPIRETIME h\r\n"
                   "LRANGE l 0 -1\r\nSMEMBERS t\r\nZRANGE z 0 -1 WITHSCORES\r\nSORT x ALPHA\r\n"
                   "XRANGE s - +\r\nXINFO GROUPS s\r\nXPENDING s g\r\nEXPIRETIME s\r\n"
                   "HGETALL x\r\nXRANGE x - +\r\nXPENDING x g", transcript);
}

/* The stride is a prime, so the full count covers every pair. */
START_TEST(an_overtaken_write_has_the_result_of_running_second)
{
    enum { COUNT = sizeof paired_commands / sizeof *paired_commands, STRIDE = 1009 };
    uint64_t pair = suite_seed("long_writes", 1);

    start_race();
    for (unsigned left = suite_counts(20, 200, COUNT * COUNT); left; left--, pair += STRIDE) {
        const char *slow = paired_commands[pair % COUNT];
        const char *quick = paired_commands[pair / COUNT % COUNT];
        char serial[TRANSCRIPT_MAX], overlapped[TRANSCRIPT_MAX];

        run_pair(slow, quick, false, serial);
        run_pair(slow, quick, true, overlapped);
        ck_assert_str_eq(overlapped, serial);
    }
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

/* The long argument has the worker held while the script runs. */
START_TEST(a_killed_script_does_not_run_again_after_a_conflict)
{
    start_race();
    race.is_armed = true;
    redis_submit(race.slow, "INCR n\r\nEVAL \"redis.call('SET', 'k', ('x'):rep(200000)) "
                            "redis.call('GET', 'k') while true do end\" 0\r\n");
    WAIT_UNTIL(race.holds > race.releases);
    redis_call(race.quick, "INCR n\r\n", ":2\r\n");
    WAIT_UNTIL(try_kill_script());
    release_long_block("-ERR a script was killed", 0);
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
    (void)snprintf(text, sizeof text, "EVAL \"redis.call('SET', 'k', ('x'):rep(200000)) "
                   "redis.call('GET', 'k') while true do end\" 0\r\n%s", _i ? "INCR n\r\n" : "");
    race.is_armed = true;
    redis_submit(race.slow, text);
    WAIT_UNTIL(race.holds > race.releases);
    WAIT_UNTIL(try_kill_script());
    release_long_block("-ERR", 0);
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
    tcase_add_loop_test(tcase, a_long_write_is_overtaken_and_runs_again_if_outdated, 0,
                        sizeof races / sizeof *races);
    tcase_add_loop_test(tcase, a_key_that_a_write_or_a_read_found_expired_does_not_return, 0,
                        2 * (sizeof expiries / sizeof *expiries));
    tcase_add_loop_test(tcase, an_exclusive_run_is_repeated_only_if_it_would_revive_a_key, 0,
                        sizeof extensions / sizeof *extensions);
    tcase_add_test(tcase, a_key_that_expires_at_the_end_of_a_long_listing_is_noticed);
    tcase_add_test(tcase, a_long_write_finds_a_large_string_without_reading_it);
    tcase_add_loop_test(tcase, only_a_run_that_commits_fails_a_watcher, 0, 2);
    return tcase;
}

void add_long_write_tests(Suite *suite)
{
    TCase *tcase = create_race_case("guest_long_writes");

    tcase_add_checked_fixture(tcase, toggle_guest, toggle_guest);
    tcase_add_loop_test(tcase, a_long_write_outlasts_the_owner, 0, 2);
    tcase_add_test(tcase, a_long_write_commits_after_the_holder_of_the_write_lock);
    suite_add_tcase(suite, tcase);

    tcase = create_race_case("long_writes");
    tcase_add_test(tcase, a_long_write_ends_although_a_key_expires_during_every_run);
    tcase_add_test(tcase, exclusive_runs_get_rarer_while_another_thread_causes_the_conflicts);
    tcase_add_loop_test(tcase, a_long_write_that_spills_is_validated, 0, 2);
    tcase_add_test(tcase, the_second_run_is_exclusive);
    tcase_add_test(tcase, another_long_write_waits_and_delays_no_small_one);
    tcase_add_test(tcase, watch_notices_an_overtaking_write_of_the_same_value);
    tcase_add_test(tcase, messages_follow_the_order_of_the_commits);
    tcase_add_test(tcase, a_long_write_wakes_a_pop_that_blocked_meanwhile);
    tcase_add_test(tcase, a_stream_that_a_write_made_persistent_does_not_expire_for_a_long_one);
    tcase_add_test(tcase, a_stream_that_a_write_made_persistent_does_not_expire_for_a_long_read);
    tcase_add_test(tcase, an_overtaken_write_has_the_result_of_running_second);
    tcase_add_test(tcase, shutdown_answers_running_and_waiting_long_writes);
#ifdef HAVE_LUA
    tcase_add_test(tcase, a_killed_script_does_not_run_again_after_a_conflict);
    tcase_add_loop_test(tcase, a_killed_script_fails_no_watcher, 0, 2);
#endif
    suite_add_tcase(suite, tcase);
}
