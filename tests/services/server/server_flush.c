/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_flush.c: writes during a Redis flush that an older snapshot makes a large commit, and
 * during other large commits of the write queue. Deleting a large key must not become one.
 *
 * Once the flush is published, the database's allocator adds borrowers that never arrive. The flush
 * then stays in its next pause, where real commits can borrow the lock, until the test ends that.
 */
#include <sdb/replication.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/share/share_guest.h"
#include "index/kv/txn/large_commit.h"
#include "services/core/server_parts.h"
#include "tests/services/server/redis_fixture.h"

enum { ABSENT_BORROWERS = 1000000, MAX_CLIENTS = 8 };

static struct {
    sdb_db *engine; /* served.db, unless that is a guest */
    struct io *disk;
    sdb_allocator allocator;
    atomic_bool is_armed;
    atomic_bool holds_unpublished; /* delays each allocation after the log, for minutes in all */
    atomic_bool needs_hook;        /* hold_batch, which the second commit thread must set itself */
    atomic_bool holds_batch, is_batch_held;
    sdb_keyspace *keyspace;
    sdb_txn *old;
    int clients[MAX_CLIENTS], count;
    int flusher, other; /* on databases 0 and 1 */
} flush;

static bool is_flush_thread(void)
{
    return pthread_equal(pthread_self(), served.server->parts->committer.threads[0].id);
}

static sdb_status hold_batch(void *context, sdb_txn *txn)
{
    (void)context;
    (void)txn;
    for (; flush.holds_batch; fixture_pause()) flush.is_batch_held = true;
    return SDB_OK;
}

/* Any thread of an owner may be the one that applies a guest's flush. */
static void *resize_in_owner(void *context, void *memory, size_t size)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;

    (void)pthread_mutex_lock(&mutex);
    if (flush.is_armed && flush.engine->unapplied.commit) {
        flush.is_armed = false;
        flush.engine->unapplied.borrowers += ABSENT_BORROWERS;
    }
    (void)pthread_mutex_unlock(&mutex);
    return sdb__mem_default.resize(context, memory, size);
}

static void *resize_and_pause(void *context, void *memory, size_t size)
{
    if (flush.needs_hook &&
        pthread_equal(pthread_self(), served.server->parts->committer.threads[1].id)) {
        flush.needs_hook = false;
        sdb_commit_hook_set(served.db, hold_batch, NULL);
    }
    if (flush.is_armed && is_flush_thread() && served.db->unapplied.commit) {
        flush.is_armed = false;
        served.db->unapplied.borrowers += ABSENT_BORROWERS;
    }
    /* It must not stop here: it may hold the versions lock, which the loop's timers need. */
    if (flush.holds_unpublished && is_flush_thread() && served.db->unapplied.spans)
        sdb__clock_sleep_ns(10 * NET_MS);
    return sdb__mem_default.resize(context, memory, size);
}

static int redis_connect(void)
{
    ck_assert_int_lt(flush.count, MAX_CLIENTS);
    return flush.clients[flush.count++] = redis_open();
}

static void fill_keyspace(sdb_db *db, sdb_keyspace *keyspace)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    for (uint32_t i = 0; i < LARGE_COMMIT_OPS; i++)
        MUST(sdb_put(txn, keyspace, (sdb_slice){&i, sizeof i}, TEXT("old")));
    OK(sdb_txn_commit(txn));
}

static void fill_and_serve(sdb_db *db, const char *setting)
{
    char settings[128];

    flush.keyspace = kv_keyspace(db, "redis");
    fill_keyspace(db, flush.keyspace);
    (void)snprintf(settings, sizeof settings, "auth = off\nresp.listen = 127.0.0.1:0\n%s", setting);
    server_start(db, settings);
    flush.flusher = redis_connect();
    flush.other = redis_connect();
    redis_call(flush.flusher, "SET n 41\r\nHSET h f v\r\nXADD s 1-1 f v\r\n",
               "+OK\r\n:1\r\n$3\r\n1-1\r\n");
    redis_call(flush.other, "SELECT 1\r\nSET a 0\r\n", "+OK\r\n+OK\r\n");
    flush.old = kv_begin(db, SDB_TXN_READ);
}

static void serve_large_database(const char *setting)
{
    sdb_options options = SDB_OPTIONS_INIT;

    flush.allocator = sdb__mem_default;
    flush.allocator.resize = resize_and_pause;
    options.allocator = &flush.allocator;
    flush.disk = kv_disk(1);
    flush.engine = kv_open(flush.disk, &options);
    fill_and_serve(flush.engine, setting);
}

/* The flush is queued between two writes. Returns when both are answered, before its end. */
static void start_flush(const char *commands)
{
    const int first = redis_connect(), before = redis_connect();

    (void)pthread_mutex_lock(&served.db->commit_lock);
    redis_submit(first, "SET first 1\r\n");
    redis_submit(before, "SET before 1\r\n");
    redis_submit(flush.flusher, commands);
    redis_submit(flush.other, "SET a 1\r\n");
    ck_assert(!served.server->parts->committer.threads[1].is_running);
    flush.is_armed = true;
    (void)pthread_mutex_unlock(&served.db->commit_lock);
    redis_call(first, "", "+OK\r\n");
    redis_call(before, "", "+OK\r\n");
    redis_call(flush.other, "", "+OK\r\n");
    ck_assert_msg(sdb__commit_blocker(served.db), "the write has waited for the whole flush");
}

static bool try_resume_flush(void)
{
    struct unapplied *u = &flush.engine->unapplied;
    bool is_idle;

    (void)pthread_mutex_lock(&u->lock);
    is_idle = u->loans_left && !u->is_lent && u->borrowers == ABSENT_BORROWERS;
    if (is_idle) u->borrowers = u->loans_left = 0;
    (void)pthread_cond_broadcast(&u->changed);
    (void)pthread_mutex_unlock(&u->lock);
    return is_idle;
}

static void finish_flush_test(void)
{
    sdb_slice value;

    OK(sdb_get(flush.old, flush.keyspace, TEXT("n"), &value));
    sdb_txn_abort(flush.old);
    while (flush.count) (void)close(flush.clients[--flush.count]);
    server_finish();
    if (flush.disk) sdb__io_free(flush.disk);
}

static const struct {
    const char *setting, *commands, *replies;
} flush_forms[] = {
    {"", "FLUSHDB\r\n", "+OK\r\n"},
    {"durability = everysec", "FLUSHDB ASYNC\r\n", "+OK\r\n"},
    {"", "INCR n\r\nFLUSHDB\r\nEXISTS n\r\n", ":42\r\n+OK\r\n:0\r\n"},
    {"", "MULTI\r\nFLUSHDB\r\nEXEC\r\n", "+OK\r\n+QUEUED\r\n*1\r\n+OK\r\n"},
};

START_TEST(writes_elsewhere_pass_a_flush_and_those_to_its_database_follow_it)
{
    int late;

    serve_large_database(flush_forms[_i].setting);
    EXPECT(client_call("", "PUT /v1/queues/q", "{}"), 204, "");
    start_flush(flush_forms[_i].commands);
    redis_call(flush.flusher, "", flush_forms[_i].replies);
    redis_call(flush.flusher, "GET before\r\n", "");
    late = redis_connect();
    redis_submit(late, "INCR n\r\n");
    redis_call(flush.other, "INCR a\r\nRPUSH l x\r\n", ":2\r\n:1\r\n");
    redis_call(flush.other, "XADD s 1-1 f v\r\n", "$3\r\n1-1\r\n");
    EXPECT(client_call("", "PUT /v1/kv/new/k", "v"), 204, "");
    ck_assert_int_eq(client_call("", "POST /v1/queues/q/messages", "{\"body\":\"b\"}").status / 100,
                     2);
    ck_assert(!has_reply(flush.flusher) && !has_reply(late));
    WAIT_UNTIL(try_resume_flush());
    redis_call(flush.flusher, "", "$-1\r\n");
    redis_call(late, "DBSIZE\r\n", ":1\r\n:1\r\n");
    finish_flush_test();
}
END_TEST

START_TEST(the_first_queue_send_of_another_thread_passes_a_flush)
{
    serve_large_database("");
    EXPECT(client_call("", "PUT /v1/queues/q", "{}"), 204, "");
    start_flush("FLUSHDB\r\n");
    EXPECT(client_sql("", "SELECT queue_send('q', 'b')"), 200, "[[1]]");
    WAIT_UNTIL(try_resume_flush());
    finish_flush_test();
}
END_TEST

START_TEST(a_second_flush_waits_and_delays_no_other_write)
{
    int second;

    serve_large_database("");
    redis_call(flush.other, "SELECT named\r\nSET a 0\r\n", "+OK\r\n+OK\r\n");
    fill_keyspace(served.db, kv_keyspace(served.db, "named"));
    start_flush("FLUSHALL\r\n");
    second = redis_connect();
    redis_call(second, "SELECT named\r\n", "+OK\r\n");
    redis_submit(second, "FLUSHDB\r\n");
    redis_call(flush.other, "INCR a\r\n", ":2\r\n");
    ck_assert(!has_reply(second));
    WAIT_UNTIL(try_resume_flush());
    redis_call(flush.flusher, "DBSIZE\r\n", "+OK\r\n:0\r\n");
    redis_call(second, "DBSIZE\r\n", "+OK\r\n:0\r\n");
    finish_flush_test();
}
END_TEST

START_TEST(watches_and_blocking_pops_work_during_a_flush)
{
    int watcher, popper;

    serve_large_database("");
    watcher = redis_connect();
    popper = redis_connect();
    redis_call(watcher, "WATCH n\r\nSELECT 1\r\nMULTI\r\nINCR a\r\n",
               "+OK\r\n+OK\r\n+OK\r\n+QUEUED\r\n");
    start_flush("FLUSHDB\r\n");
    redis_submit(watcher, "EXEC\r\n");
    redis_submit(popper, "SELECT 1\r\nBLPOP l 0\r\n");
    redis_call(flush.other, "RPUSH l x\r\n", ":1\r\n");
    redis_call(popper, "", "+OK\r\n*2\r\n$1\r\nl\r\n$1\r\nx\r\n");
    WAIT_UNTIL(try_resume_flush());
    redis_call(watcher, "GET a\r\n", "*-1\r\n$1\r\n1\r\n");
    finish_flush_test();
}
END_TEST

START_TEST(messages_of_a_block_with_a_flush_keep_their_order)
{
    int subscriber;

    serve_large_database("");
    subscriber = redis_connect();
    redis_call(subscriber, "SUBSCRIBE c\r\n", "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n");
    start_flush("MULTI\r\nFLUSHDB\r\nPUBLISH c 1\r\nEXEC\r\n");
    redis_submit(flush.other, "MULTI\r\nINCR a\r\nPUBLISH c 2\r\nEXEC\r\n");
    redis_call(subscriber, "", "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\n1\r\n");
    redis_call(subscriber, "", "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\n2\r\n");
    WAIT_UNTIL(try_resume_flush());
    finish_flush_test();
}
END_TEST

START_TEST(tracking_reports_a_flush_only_when_it_is_visible)
{
    int tracker;

    serve_large_database("");
    tracker = redis_connect();
    redis_call(flush.other, "CLIENT ID\r\nSUBSCRIBE __redis__:invalidate\r\n",
               ":2\r\n*3\r\n$9\r\nsubscribe\r\n$20\r\n__redis__:invalidate\r\n:1\r\n");
    redis_call(tracker, "CLIENT TRACKING ON REDIRECT 2\r\nGET n\r\n", "+OK\r\n$2\r\n41\r\n");
    flush.holds_unpublished = true;
    redis_submit(flush.flusher, "FLUSHDB\r\n");
    WAIT_UNTIL(sdb__commit_blocker(served.db));
    OK(sdb_sync(served.db));
    sdb__clock_sleep_ns(100 * NET_MS); /* lets the server read the log several times */
    ck_assert(!has_reply(flush.other));
    flush.holds_unpublished = false;
    redis_call(flush.other, "", "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n$-1\r\n");
    redis_call(tracker, "GET n\r\n", "$-1\r\n");
    finish_flush_test();
}
END_TEST

START_TEST(shutdown_answers_a_flush_that_was_passed)
{
    serve_large_database("");
    start_flush("FLUSHDB\r\n");
    sdb_server_stop(served.server);
    WAIT_UNTIL(strstr(server_log(), "shutting down"));
    WAIT_UNTIL(try_resume_flush());
    redis_call(flush.flusher, "", "+OK\r\n");
    finish_flush_test();
}
END_TEST

START_TEST(a_setting_applies_at_once_if_a_flush_ends_during_its_commit)
{
    int subscriber;

    serve_large_database("");
    subscriber = redis_connect();
    redis_call(subscriber, "PSUBSCRIBE *\r\n", "*3\r\n$10\r\npsubscribe\r\n$1\r\n*\r\n:1\r\n");
    redis_call(flush.other, "CONFIG SET notify-keyspace-events E\r\n", "+OK\r\n");
    start_flush("FLUSHDB\r\n");
    flush.needs_hook = true;
    while (flush.needs_hook) redis_call(flush.other, "SET a 1\r\n", "+OK\r\n");
    flush.holds_batch = true;
    redis_submit(flush.other, "CONFIG SET notify-keyspace-events E$\r\n");
    WAIT_UNTIL(flush.is_batch_held);
    WAIT_UNTIL(try_resume_flush());
    redis_call(flush.flusher, "", "+OK\r\n");
    WAIT_UNTIL(!sdb__commit_blocker(served.db));
    sdb__clock_sleep_ns(50 * NET_MS); /* lets the timer, which also reloads settings, go idle */
    flush.holds_batch = false;
    redis_call(flush.other, "", "+OK\r\n");
    redis_call(flush.other, "SET a 2\r\nPUBLISH end 1\r\n", "+OK\r\n:1\r\n");
    redis_call(subscriber, "", "*4\r\n$8\r\npmessage\r\n$1\r\n*\r\n$18\r\n__key");
    finish_flush_test();
}
END_TEST

/* Appends 64 elements for each run. */
static void fill_list(int fd, int runs)
{
    char command[160] = "RPUSH l", reply[16], *end = command + strlen(command);

    for (int i = 0; i < 64; i++) end = stpcpy(end, " x");
    (void)stpcpy(end, "\r\n");
    for (int i = 1; i <= runs; i++) {
        (void)snprintf(reply, sizeof reply, ":%d\r\n", 64 * i);
        redis_call(fd, command, reply);
    }
}

START_TEST(a_range_deletion_passes_a_flush_that_has_the_step_lock)
{
    int deleter;

    serve_large_database("");
    EXPECT(client_call("", "PUT /v1/queues/q", "{}"), 204, "");
    ck_assert_ptr_nonnull(served.db->maintenance.attachments);
    deleter = redis_connect();
    redis_call(deleter, "SELECT 1\r\n", "+OK\r\n");
    fill_list(deleter, 2);
    start_flush("FLUSHDB\r\n");
    redis_call(deleter, "DEL l\r\n", ":1\r\n");
    redis_call(flush.other, "INCR a\r\n", ":2\r\n");
    WAIT_UNTIL(try_resume_flush());
    redis_call(deleter, "EXISTS l\r\n", ":0\r\n");
    finish_flush_test();
}
END_TEST

static size_t count_members(sdb_txn *txn)
{
    sdb_cursor *cursor;
    size_t count = 0;
    sdb_slice key;

    OK(sdb_cursor_open(txn, kv_keyspace(served.db, "sdb/resp1/redis"),
                       &(sdb_range){.prefix = TEXT("m")}, &cursor));
    while (sdb_cursor_next(cursor, &key, NULL) == SDB_OK) count++;
    sdb_cursor_close(cursor);
    return count;
}

static bool has_members(void)
{
    sdb_txn *txn = kv_begin(served.db, SDB_TXN_READ);
    const size_t count = count_members(txn);

    sdb_txn_abort(txn);
    return count != 0;
}

static const struct {
    const char *command, *reply;
} deletions[] = {
    {"DEL l\r\n", ":1\r\n"}, {"SET l v\r\n", "+OK\r\n"}, {"PEXPIRE l 20\r\n", ":1\r\n"}};

START_TEST(a_large_key_is_deleted_without_a_large_commit)
{
    uint64_t long_commit;
    sdb_txn *reader;

    serve_large_database("");
    fill_list(flush.flusher, LARGE_COMMIT_OPS / 64);
    reader = kv_begin(served.db, SDB_TXN_READ);
    long_commit = served.db->unapplied.long_commit;
    redis_call(flush.flusher, deletions[_i].command, deletions[_i].reply);
    WAIT_UNTIL(!has_members());
    ck_assert_uint_eq(served.db->unapplied.long_commit, long_commit);
    ck_assert_uint_eq(count_members(reader), LARGE_COMMIT_OPS);
    sdb_txn_abort(reader);
    finish_flush_test();
}
END_TEST

/* Sets the keys from m00000 on. The text is valid until the next call. */
static const char *large_mset(char value)
{
    static char command[32 * LARGE_COMMIT_OPS];
    char *end = command;

    end += snprintf(end, 32, "*%d\r\n$4\r\nMSET\r\n", 2 * LARGE_COMMIT_OPS + 1);
    for (int i = 0; i < LARGE_COMMIT_OPS; i++)
        end += snprintf(end, 32, "$6\r\nm%05d\r\n$1\r\n%c\r\n", i, value);
    return command;
}

/* Has a write pass the commit that `holds_unpublished` delays. */
static void pass_held_commit(void)
{
    WAIT_UNTIL(sdb__commit_blocker(served.db));
    redis_submit(flush.other, "SET a 1\r\n");
    WAIT_UNTIL(served.server->parts->committer.threads[0].hook.is_requested);
    flush.holds_unpublished = false;
    redis_call(flush.other, "", "+OK\r\n");
    ck_assert(sdb__commit_blocker(served.db));
}

/* Small writes overtake one that moves to a worker, so the next is sent during the commit. */
static void start_long_write(const char *command)
{
    redis_call(flush.flusher, "SET before 1\r\n", "+OK\r\n");
    flush.is_armed = flush.holds_unpublished = true;
    redis_submit(flush.flusher, command);
    pass_held_commit();
}

/* Returns when the write has been set aside. */
static void submit_blocked(int fd, const char *commands)
{
    const struct metric *blocked = &served.server->parts->batcher.blocked_writes;
    const int64_t before = (int64_t)blocked->value;

    redis_call(fd, commands, "");
    WAIT_UNTIL((int64_t)blocked->value > before);
}

static const struct {
    const char *command, *reply, *check, *result;
} large_writes[] = {
    {"LTRIM l -2 -1\r\n", "+OK\r\n", "LPUSH l y\r\nLRANGE l 0 1\r\n",
     ":3\r\n*2\r\n$1\r\ny\r\n$1\r\nx\r\n"},
    {"COPY l m\r\n", ":1\r\n", "RPUSH m y\r\n", ":16449\r\n"},
    {"SORT l ALPHA STORE m\r\n", ":16448\r\n", "RPUSH m y\r\n", ":16449\r\n"},
    {NULL, "+OK\r\n", "INCR m16000\r\n", ":8\r\n"},
};

START_TEST(writes_pass_any_large_write_unless_they_need_its_keys)
{
    serve_large_database("");
    fill_list(flush.flusher, LARGE_COMMIT_OPS / 64 + 1);
    if (!large_writes[_i].command) start_long_write(large_mset('7'));
    else if (strstr(large_writes[_i].command, "COPY")) start_long_write(large_writes[_i].command);
    else start_flush(large_writes[_i].command);
    redis_call(flush.flusher, "", large_writes[_i].reply);
    submit_blocked(flush.flusher, large_writes[_i].check);
    redis_call(flush.other, "INCR a\r\n", ":2\r\n");
    redis_call(redis_connect(), "INCR before\r\n", ":2\r\n");
    ck_assert(!has_reply(flush.flusher));
    WAIT_UNTIL(try_resume_flush());
    redis_call(flush.flusher, "", large_writes[_i].result);
    finish_flush_test();
}
END_TEST

START_TEST(other_keys_of_its_database_pass_a_large_ltrim)
{
    serve_large_database("");
    fill_list(flush.flusher, LARGE_COMMIT_OPS / 64 + 1);
    start_flush("LTRIM l 8000 8001\r\n");
    redis_call(flush.flusher, "SET z 1\r\nRPUSH y x\r\nHSET x f v\r\n",
               "+OK\r\n+OK\r\n:1\r\n:1\r\n");
    WAIT_UNTIL(try_resume_flush());
    redis_call(flush.flusher, "LRANGE l 0 -1\r\n", "*2\r\n$1\r\nx\r\n$1\r\nx\r\n");
    finish_flush_test();
}
END_TEST

START_TEST(other_keys_pass_the_deletion_of_a_large_stream)
{
    char command[32], reply[32];

    serve_large_database("durability = everysec");
    for (int id = 10000; id < 10000 + LARGE_COMMIT_OPS; id++) {
        (void)snprintf(command, sizeof command, "XADD s %d-1 f v\r\n", id);
        (void)snprintf(reply, sizeof reply, "$7\r\n%d-1\r\n", id);
        redis_call(flush.flusher, command, reply);
    }
    flush.is_armed = flush.holds_unpublished = true;
    redis_submit(flush.flusher, "DEL s\r\n");
    pass_held_commit();
    redis_call(flush.flusher, "SET z 1\r\nEXISTS s\r\n", ":1\r\n+OK\r\n:0\r\n");
    WAIT_UNTIL(try_resume_flush());
    finish_flush_test();
}
END_TEST

START_TEST(writes_that_wait_for_a_large_one_run_before_the_next)
{
    int small, large;

    serve_large_database("");
    small = redis_connect();
    large = redis_connect();
    start_long_write(large_mset('1'));
    submit_blocked(large, large_mset('5'));
    submit_blocked(small, "INCR m16000\r\n");
    redis_call(flush.other, "INCR a\r\n", ":2\r\n");
    WAIT_UNTIL(try_resume_flush());
    redis_call(small, "", ":2\r\n");
    redis_call(large, "", "+OK\r\n");
    redis_call(flush.flusher, "INCR m16000\r\n", "+OK\r\n:6\r\n");
    finish_flush_test();
}
END_TEST

/* The block changes its watched key before it is set aside. In run 1, so does another client. */
START_TEST(a_block_that_is_set_aside_goes_on_watching)
{
    int watcher;

    serve_large_database("");
    watcher = redis_connect();
    start_flush("FLUSHDB\r\n");
    redis_call(watcher, "SELECT 1\r\nWATCH a\r\nMULTI\r\nINCR a\r\nSELECT 0\r\nINCR n\r\n",
               "+OK\r\n+OK\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n");
    submit_blocked(watcher, "EXEC\r\n");
    if (_i) redis_call(flush.other, "INCR a\r\nDECR a\r\n", ":2\r\n:1\r\n");
    WAIT_UNTIL(try_resume_flush());
    redis_call(watcher, "", _i ? "*-1\r\n" : "*3\r\n:2\r\n+OK\r\n:1\r\n");
    finish_flush_test();
}
END_TEST

/* The write that has the flush published is set aside, so no later commit syncs the log. */
START_TEST(an_acknowledged_flush_survives_a_power_failure_before_it_is_applied)
{
    int first, late;

    serve_large_database("");
    first = redis_connect();
    late = redis_connect();
    (void)pthread_mutex_lock(&served.db->commit_lock);
    redis_submit(first, "SET first 1\r\n");
    redis_submit(flush.flusher, "FLUSHDB\r\n");
    redis_submit(late, "INCR n\r\n");
    flush.is_armed = true;
    (void)pthread_mutex_unlock(&served.db->commit_lock);
    redis_call(flush.flusher, "", "+OK\r\n");
    ck_assert(sdb__commit_blocker(served.db));
    for (uint64_t seed = 1; seed <= 8; seed++) {
        sdb_options options = SDB_OPTIONS_INIT;
        struct io *disk;
        sdb_slice value;
        sdb_txn *txn;
        sdb_db *db;

        OK(sdb__sim_clone(flush.disk, seed, &disk));
        db = kv_open(disk, &options);
        txn = kv_begin(db, SDB_TXN_READ);
        ck_assert_int_eq(sdb_get(txn, kv_keyspace(db, "redis"), TEXT("n"), &value), SDB_NOTFOUND);
        sdb_txn_abort(txn);
        OK(sdb_close(db));
        sdb__io_free(disk);
    }
    WAIT_UNTIL(try_resume_flush());
    redis_call(late, "", ":1\r\n");
    finish_flush_test();
}
END_TEST

/* With _i, the server has taken over. */
START_TEST(writes_of_a_guest_pass_its_flush_and_those_that_wait_for_it)
{
    const sdb_allocator allocator = {.resize = resize_in_owner};
    sdb_options options = SDB_OPTIONS_INIT;
    struct kv_folder folder;
    sdb_db *owner, *guest;
    int late, blind;
    char path[300];

    kv_folder_make(&folder);
    (void)snprintf(path, sizeof path, "%s/" KV_PATH, folder.path);
    options.flags |= SDB_OPEN_SHARED | SDB_OPEN_TAKE_TURNS;
    options.allocator = &allocator;
    OK(sdb_open(path, &options, &owner));
    OK(sdb_open(path, &options, &guest));
    if (_i) OK(sdb_close(owner));
    fill_and_serve(guest, "");
    flush.disk = NULL;
    flush.engine = _i ? guest->guest->hosted : owner;
    (void)pthread_mutex_lock(&flush.engine->commit_lock);
    redis_submit(flush.flusher, "FLUSHDB\r\n");
    WAIT_UNTIL(guest->turns.long_count);
    redis_submit(flush.other, "SET a 1\r\n");
    redis_call(late = redis_connect(), "PING\r\n", "+PONG\r\n"); /* the loop has noted the waiter */
    flush.is_armed = true;
    (void)pthread_mutex_unlock(&flush.engine->commit_lock);
    redis_call(flush.flusher, "", "+OK\r\n");
    redis_call(flush.other, "", "+OK\r\n");
    redis_call(flush.flusher, "EXISTS h\r\n", "");
    redis_submit(late, "INCR n\r\n");
    blind = client_send("", "PUT /v1/kv/redis/k", "", TEXT("v"));
    WAIT_UNTIL(guest->guest->blocked_ns);
    for (int i = 0; i < 20; i++) redis_call(flush.other, "SET a 2\r\n", "+OK\r\n");
    ck_assert(!has_reply(flush.flusher) && !has_reply(late) && !has_reply(blind));
    WAIT_UNTIL(try_resume_flush());
    redis_call(flush.flusher, "", ":0\r\n");
    EXPECT(client_receive(blind), 204, "");
    redis_call(late, "DBSIZE\r\n", ":1\r\n:2\r\n");
    finish_flush_test();
    if (!_i) OK(sdb_close(owner));
    kv_folder_remove(&folder);
}
END_TEST

void add_flush_tests(Suite *suite)
{
    TCase *tcase = tcase_create("flush");

    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, writes_elsewhere_pass_a_flush_and_those_to_its_database_follow_it, 0,
                        sizeof flush_forms / sizeof *flush_forms);
    tcase_add_test(tcase, the_first_queue_send_of_another_thread_passes_a_flush);
    tcase_add_test(tcase, a_second_flush_waits_and_delays_no_other_write);
    tcase_add_test(tcase, watches_and_blocking_pops_work_during_a_flush);
    tcase_add_test(tcase, messages_of_a_block_with_a_flush_keep_their_order);
    tcase_add_test(tcase, tracking_reports_a_flush_only_when_it_is_visible);
    tcase_add_test(tcase, shutdown_answers_a_flush_that_was_passed);
    tcase_add_test(tcase, a_setting_applies_at_once_if_a_flush_ends_during_its_commit);
    tcase_add_test(tcase, a_range_deletion_passes_a_flush_that_has_the_step_lock);
    tcase_add_loop_test(tcase, a_large_key_is_deleted_without_a_large_commit, 0,
                        sizeof deletions / sizeof *deletions);
    tcase_add_loop_test(tcase, writes_pass_any_large_write_unless_they_need_its_keys, 0,
                        sizeof large_writes / sizeof *large_writes);
    tcase_add_test(tcase, writes_that_wait_for_a_large_one_run_before_the_next);
    tcase_add_test(tcase, an_acknowledged_flush_survives_a_power_failure_before_it_is_applied);
    tcase_add_loop_test(tcase, a_block_that_is_set_aside_goes_on_watching, 0, 2);
    tcase_add_test(tcase, other_keys_of_its_database_pass_a_large_ltrim);
    tcase_add_test(tcase, other_keys_pass_the_deletion_of_a_large_stream);
    tcase_add_loop_test(tcase, writes_of_a_guest_pass_its_flush_and_those_that_wait_for_it, 0, 2);
    suite_add_tcase(suite, tcase);
}
