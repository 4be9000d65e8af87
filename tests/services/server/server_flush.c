/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_flush.c: requests during a Redis flush that an older snapshot makes a large commit, and
 * during other large commits of the write queue. Deleting a large key must not become one.
 */
#include <sdb/replication.h>
#include <unistd.h>

#include "index/kv/share/share_guest.h"
#include "services/core/server_parts.h"
#include "tests/index/kv/slow_commit.h"
#include "tests/services/server/redis_fixture.h"

enum { MAX_CLIENTS = 8 };

static struct {
    sdb_db *engine; /* served.db, unless that is a guest */
    struct io *disk;
    sdb_keyspace *keyspace;
    sdb_txn *old;
    int clients[MAX_CLIENTS], count;
    int flusher, other; /* on databases 0 and 1 */
} flush;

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

    options.allocator = &slow_allocator;
    flush.disk = kv_disk(1);
    flush.engine = kv_open(flush.disk, &options);
    fill_and_serve(flush.engine, setting);
}

/* Returns when the commit of the commands has changed its first keys. */
static void start_flush(const char *commands)
{
    slow_arm(flush.engine);
    redis_submit(flush.flusher, commands);
    slow_await();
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

START_TEST(reads_go_on_during_a_flush_and_writes_follow_it)
{
    int late;

    serve_large_database(flush_forms[_i].setting);
    start_flush(flush_forms[_i].commands);
    late = redis_connect();
    redis_call(late, "GET n\r\nHGET h f\r\n", "$2\r\n41\r\n$1\r\nv\r\n");
    redis_submit(late, "INCR n\r\n");
    redis_call(flush.other, "GET a\r\n", "$1\r\n0\r\n");
    EXPECT(client_call("", "GET /health", ""), 200, "");
    EXPECT(client_sql("", "SELECT 1"), 200, "[[1]]");
    ck_assert(!has_reply(late));
    slow_release();
    redis_call(flush.flusher, "", flush_forms[_i].replies);
    redis_call(late, "DBSIZE\r\n", ":1\r\n:1\r\n");
    finish_flush_test();
}
END_TEST

static void *fill_again(void *keyspace)
{
    fill_keyspace(served.db, keyspace);
    return NULL;
}

START_TEST(a_write_that_waits_for_the_large_commit_of_another_thread_is_counted)
{
    pthread_t thread;

    serve_large_database("");
    slow_arm(served.db);
    ck_assert_int_eq(pthread_create(&thread, NULL, fill_again, flush.keyspace), 0);
    slow_await();
    redis_submit(flush.other, "INCR a\r\n");
    WAIT_UNTIL(served.db->commits_waiting);
    redis_call(flush.flusher, "GET n\r\n", "$2\r\n41\r\n");
    slow_release();
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    redis_call(flush.other, "", ":1\r\n");
    ck_assert_int_eq(server_metric("sdb_blocked_writes_total"), 1);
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
    redis_submit(flush.other, "RPUSH l x\r\n");
    slow_release();
    redis_call(popper, "", "+OK\r\n*2\r\n$1\r\nl\r\n$1\r\nx\r\n");
    redis_call(watcher, "GET a\r\n", "*-1\r\n$1\r\n0\r\n");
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
    slow_release();
    redis_call(subscriber, "", "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\n1\r\n");
    redis_call(subscriber, "", "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\n2\r\n");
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
    start_flush("FLUSHDB\r\n");
    OK(sdb_sync(served.db));
    sdb__clock_sleep_ns(100 * NET_MS); /* lets the server read the log several times */
    ck_assert(!has_reply(flush.other));
    slow_release();
    redis_call(flush.other, "", "*3\r\n$7\r\nmessage\r\n$20\r\n__redis__:invalidate\r\n$-1\r\n");
    redis_call(tracker, "GET n\r\n", "$-1\r\n");
    finish_flush_test();
}
END_TEST

START_TEST(shutdown_answers_a_running_flush)
{
    serve_large_database("");
    start_flush("FLUSHDB\r\n");
    sdb_server_stop(served.server);
    WAIT_UNTIL(strstr(server_log(), "shutting down"));
    slow_release();
    redis_call(flush.flusher, "", "+OK\r\n");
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
    sdb_txn *reader;

    serve_large_database("");
    fill_list(flush.flusher, LARGE_COMMIT_OPS / 64);
    reader = kv_begin(served.db, SDB_TXN_READ);
    slow_arm(served.db);
    redis_call(flush.flusher, deletions[_i].command, deletions[_i].reply);
    WAIT_UNTIL(!has_members());
    ck_assert(!slow.is_slowed);
    slow_release();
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

static const struct {
    const char *command, *reply, *check, *result;
} large_writes[] = {
    {"LTRIM l -2 -1\r\n", "+OK\r\n", "LPUSH l y\r\nLRANGE l 0 1\r\n",
     ":3\r\n*2\r\n$1\r\ny\r\n$1\r\nx\r\n"},
    {"COPY l m\r\n", ":1\r\n", "RPUSH m y\r\n", ":16449\r\n"},
    {"SORT l ALPHA STORE m\r\n", ":16448\r\n", "RPUSH m y\r\n", ":16449\r\n"},
    {NULL, "+OK\r\n", "INCR m16000\r\n", ":8\r\n"},
};

START_TEST(reads_go_on_during_any_large_write)
{
    int late;

    serve_large_database("");
    fill_list(flush.flusher, LARGE_COMMIT_OPS / 64 + 1);
    start_flush(large_writes[_i].command ? large_writes[_i].command : large_mset('7'));
    late = redis_connect();
    redis_call(late, "LLEN l\r\nEXISTS m m00000\r\n", ":16448\r\n:0\r\n");
    redis_submit(late, large_writes[_i].check);
    slow_release();
    redis_call(flush.flusher, "", large_writes[_i].reply);
    redis_call(late, "", large_writes[_i].result);
    finish_flush_test();
}
END_TEST

/* With _i, the server has taken over. */
START_TEST(a_guest_reads_during_its_flush)
{
    sdb_options options = SDB_OPTIONS_INIT;
    struct kv_folder folder;
    sdb_db *owner, *guest;
    int late;
    char path[300];

    kv_folder_make(&folder);
    (void)snprintf(path, sizeof path, "%s/" KV_PATH, folder.path);
    options.flags |= SDB_OPEN_SHARED | SDB_OPEN_TAKE_TURNS;
    options.allocator = &slow_allocator;
    OK(sdb_open(path, &options, &owner));
    OK(sdb_open(path, &options, &guest));
    if (_i) OK(sdb_close(owner));
    fill_and_serve(guest, "");
    flush.disk = NULL;
    flush.engine = _i ? guest->guest->hosted : owner;
    start_flush("FLUSHDB\r\n");
    late = redis_connect();
    redis_call(late, "EXISTS h\r\n", ":1\r\n");
    redis_submit(late, "INCR n\r\n");
    redis_call(flush.other, "GET a\r\n", "$1\r\n0\r\n");
    slow_release();
    redis_call(flush.flusher, "", "+OK\r\n");
    redis_call(late, "DBSIZE\r\n", ":1\r\n:1\r\n");
    finish_flush_test();
    if (!_i) OK(sdb_close(owner));
    kv_folder_remove(&folder);
}
END_TEST

void add_flush_tests(Suite *suite)
{
    TCase *tcase = tcase_create("flush");

    tcase_set_timeout(tcase, 60);
    tcase_add_loop_test(tcase, reads_go_on_during_a_flush_and_writes_follow_it, 0,
                        sizeof flush_forms / sizeof *flush_forms);
    tcase_add_test(tcase, a_write_that_waits_for_the_large_commit_of_another_thread_is_counted);
    tcase_add_test(tcase, watches_and_blocking_pops_work_during_a_flush);
    tcase_add_test(tcase, messages_of_a_block_with_a_flush_keep_their_order);
    tcase_add_test(tcase, tracking_reports_a_flush_only_when_it_is_visible);
    tcase_add_test(tcase, shutdown_answers_a_running_flush);
    tcase_add_loop_test(tcase, a_large_key_is_deleted_without_a_large_commit, 0,
                        sizeof deletions / sizeof *deletions);
    tcase_add_loop_test(tcase, reads_go_on_during_any_large_write, 0,
                        sizeof large_writes / sizeof *large_writes);
    tcase_add_loop_test(tcase, a_guest_reads_during_its_flush, 0, 2);
    suite_add_tcase(suite, tcase);
}
