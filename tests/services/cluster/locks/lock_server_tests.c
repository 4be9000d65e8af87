/* SPDX-License-Identifier: Apache-2.0 */
/* lock_server_tests.c: /v1/locks, the fence headers and the C client, on a real server. */
#include <arpa/inet.h>
#include <sdb/fence.h>
#include <sdb/lock_client.h>
#include <sys/socket.h>
#include <unistd.h>

#include "services/core/fence.h"
#include "services/core/server_parts.h"
#include "services/cluster/locks/locks.h"
#include "tests/services/cluster/locks/lock_tests.h"
#include "tests/services/server/server_fixture.h"

#define ACQUIRE "POST /v1/locks/a/acquire"
#define RENEW "POST /v1/locks/a/renew"
#define RELEASE "POST /v1/locks/a/release"
#define LONG_WAIT "{\"wait_ms\":600000,\"ttl_ms\":600000}"

static struct reply call(const char *method_and_target, const char *body)
{
    return client_call(WRITER, method_and_target, body);
}

static struct reply call_with(const char *headers, const char *method_and_target, const char *body)
{
    return client_receive(client_send(WRITER, method_and_target, headers, kv_slice(body)));
}

static int join_queue(const char *body)
{
    const long waiters = server_metric("sdb_locks_waiters");
    const int fd = client_send(WRITER, ACQUIRE, "", kv_slice(body));

    WAIT_UNTIL(server_metric("sdb_locks_waiters") > waiters);
    return fd;
}

static void restart(void)
{
    OK(server_stop());
    server_start(served.db, "");
}

START_TEST(a_waiter_that_leaves_gives_up_its_place)
{
    int first, second, third;

    server_start(NULL, "locks.max_waiters = 3");
    EXPECT(call(ACQUIRE, "{\"owner\":\"<me>\",\"ttl_ms\":600000}"), 200, "\"fence\":\"a=1\"");
    EXPECT(call(ACQUIRE, ""), 409, "is held");
    EXPECT(call(ACQUIRE, "{\"wait_ms\":5}"), 409, "is held");
    first = join_queue(LONG_WAIT);
    second = join_queue("{\"wait_ms\":600000,\"ttl_ms\":100}");
    third = join_queue(LONG_WAIT);
    EXPECT(call(ACQUIRE, LONG_WAIT), 429, "max_waiters");
    EXPECT(client_call(READER, "GET /v1/locks/a", ""), 200, "\"waiters\":3,\"token\":1");
    EXPECT(client_call(READER, "GET /v1/locks?prefix=a", ""), 200, "\"<me>\"}],\"more\":false");
    EXPECT(client_call(READER, "GET /v1/locks?limit=0", ""), 200, "[],\"more\":true");
    EXPECT(client_call(READER, "GET /v1/locks?after=a", ""), 200, "[],\"more\":false");
    (void)close(first);
    WAIT_UNTIL(server_metric("sdb_locks_waiters") == 2);
    EXPECT(call(RELEASE, "{\"token\":1}"), 200, "true");
    EXPECT(client_receive(second), 200, "\"token\":2,");
    EXPECT(client_receive(third), 200, "\"token\":3,"); /* after the second has expired */
    EXPECT(call(RENEW, "{\"token\":2}"), 409, "the lease has ended");
    EXPECT(call(RELEASE, "{\"token\":2}"), 200, "false");
    ck_assert_int_eq(server_metric("sdb_locks_expiries_total"), 1);
    EXPECT(call("POST /v1/locks/a%00b/acquire", ""), 400, "control");
    EXPECT(call("POST /v1/locks/%ff/acquire", ""), 400, "UTF-8");
    EXPECT(call(ACQUIRE, "{\"ttl\":5}"), 400, "unknown member");
    EXPECT(call(RELEASE, "{}"), 400, "exactly one");
    EXPECT(client_call(READER, ACQUIRE, ""), 403, "write role");
    server_finish();
}
END_TEST

static int has_waiter(void *unused)
{
    (void)unused;
    return server_metric("sdb_locks_waiters") > 0;
}

START_TEST(a_cancelled_call_gives_up_its_place_while_its_client_stays_open)
{
    sdb_client_options options = {.size = sizeof options, .is_cancelled = has_waiter};
    sdb_client *client;

    server_start(NULL, "");
    EXPECT(call(ACQUIRE, LONG_WAIT), 200, "\"token\":1,");
    options.token = WRITER;
    OK(sdb_client_open(served.url, &options, &client));
    IS(sdb_client_call(client, "POST", "/v1/locks/a/acquire", TEXT(LONG_WAIT), NULL),
       SDB_CANCELLED);
    WAIT_UNTIL(server_metric("sdb_locks_waiters") == 0);
    sdb_client_close(client);
    server_finish();
}
END_TEST

START_TEST(a_restart_keeps_leases_tokens_and_kept_places)
{
    static const char waiter[] = "{\"wait_ms\":600000,\"request_id\":\"w\",\"keep_ms\":600000}";
    int fd;

    server_start(NULL, "");
    EXPECT(call(ACQUIRE, LONG_WAIT), 200, "\"token\":1,");
    EXPECT(call("POST /v1/locks/b/acquire", ""), 200, "\"token\":2,");
    EXPECT(call("POST /v1/locks/b/release", "{\"token\":2}"), 200, "true");
    fd = join_queue(waiter);
    restart();
    EXPECT(client_receive(fd), 503, "shutdown");
    EXPECT(call(RENEW, "{\"token\":1}"), 200, "\"ttl_ms\":600000");
    fd = join_queue(LONG_WAIT);
    EXPECT(call(RELEASE, "{\"token\":1}"), 200, "true");
    EXPECT(call("GET /v1/locks/a", ""), 200, "\"held\":false,\"waiters\":2");
    EXPECT(call(ACQUIRE, waiter), 200, "\"token\":3,");
    EXPECT(call(RELEASE, "{\"request_id\":\"w\"}"), 200, "true");
    EXPECT(client_receive(fd), 200, "\"token\":4,");
    server_finish();
}
END_TEST

START_TEST(every_write_checks_its_fence)
{
    static char large[40000];
    static const char *const writes[][2] = {
        {"PUT /v1/kv/k/small", "value"},
        {"PUT /v1/kv/k/large", large},
        {"DELETE /v1/kv/k/small", ""},
        {"POST /v1/sql", "{\"sql\":\"CREATE TABLE t(a)\"}"},
        {"POST /v1/sql", "{\"batch\":[\"INSERT INTO t VALUES (1)\"]}"},
        {"POST /v1/cypher", "{\"query\":\"CREATE (:N)\"}"},
        {"POST /v1/docs/c", "{\"a\":1}"},
        {"POST /v1/docs/c/indexes", "{\"a\":1}"},
        {"POST /v1/docs/c/delete", "{\"filter\":{}}"},
        {"POST /v1/series", "m v=1 1\n"}};

    memset(large, 'x', sizeof large - 1);
    server_start(NULL, "");
    EXPECT(call_with("Sdb-Fence: a=1\r\n", "PUT /v1/kv/k/x", ""), 412, "the lock is not held");
    EXPECT(call(ACQUIRE, LONG_WAIT), 200, "a=1");
    EXPECT(call(RELEASE, "{\"token\":1}"), 200, "true");
    EXPECT(call(ACQUIRE, LONG_WAIT), 200, "a=2");
    EXPECT(call("POST /v1/locks/x%2Fy%3D%2C/acquire", LONG_WAIT), 200, "x%2Fy%3D%2C=3");
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        EXPECT(call_with("Sdb-Fence: a=1\r\n", writes[i][0], writes[i][1]), 412, "with token 2");
        ck_assert_int_eq(call_with("Sdb-Fence: a=2 , x%2Fy%3D%2C=3\r\n", writes[i][0],
                                   writes[i][1]).status / 100, 2);
    }
    EXPECT(client_sql(READER, "SELECT count(*) FROM t"), 200, "[[1]]");
    EXPECT(call_with("Sdb-Fence: a=2\r\nSdb-Fence: b=2\r\n", "PUT /v1/kv/k/x", ""), 412, "\\\"b");
    EXPECT(call_with("Sdb-Fence: 2\r\n", "PUT /v1/kv/k/x", ""), 400, "NAME=TOKEN");
    EXPECT(call_with("Sdb-Fence:\r\n", "PUT /v1/kv/k/x", ""), 400, "NAME=TOKEN");
    EXPECT(call_with("Sdb-Fence: a=2,\r\n", "PUT /v1/kv/k/x", ""), 400, "NAME=TOKEN");
    EXPECT(call_with("Sdb-Fence: a=2\r\n", "DELETE /v1/services/s/i", ""), 400, "cannot check");
    EXPECT(call("GET /v1/kv/k/x", ""), 404, "no such key");
    EXPECT(call_with("Sdb-External-Fence: r=7\r\n", "PUT /v1/kv/k/x", "7"), 204, "");
    EXPECT(call_with("Sdb-External-Fence: r=7\r\n", writes[4][0], writes[4][1]), 200, "");
    EXPECT(call_with("Sdb-External-Fence: r=6\r\n", "PUT /v1/kv/k/x", "6"), 412, "token 7 has");
    EXPECT(call("GET /v1/kv/k/x", ""), 200, "7");
    server_finish();
}
END_TEST

static int start_held_insert(void)
{
    const int fd = client_send(WRITER, "POST /v1/sql", "Sdb-Fence: a=1\r\n",
                               TEXT("{\"sql\":\"INSERT INTO t VALUES (hold())\"}"));

    WAIT_UNTIL(served.holding);
    return fd;
}

START_TEST(a_release_during_a_write_stops_it_and_a_renewal_does_not)
{
    int fd;

    server_start(NULL, "");
    EXPECT(client_sql(WRITER, "CREATE TABLE t(a)"), 200, "");
    EXPECT(call(ACQUIRE, LONG_WAIT), 200, "a=1");
    fd = start_held_insert();
    EXPECT(call(RENEW, "{\"token\":1}"), 200, "a=1");
    served.released = true;
    EXPECT(client_receive(fd), 200, "\"changes\":1");
    ck_assert_int_eq(server_metric("sdb_request_retries_total"), 0);
    served.released = false;
    served.holding = 0;
    fd = start_held_insert();
    EXPECT(call(RELEASE, "{\"token\":1}"), 200, "true");
    served.released = true;
    EXPECT(client_receive(fd), 412, "stale");
    EXPECT(client_sql(READER, "SELECT count(*) FROM t"), 200, "[[1]]");
    server_finish();
}
END_TEST

/* The transaction is what a newer leader would commit while this one still has its table. */
static sdb_status take_over(sdb_txn *txn, void *keyspace)
{
    const sdb_status status = sdb_put(txn, keyspace, TEXT("#"), TEXT("new-lead"));

    if (status != SDB_OK) return status;
    return sdb_put(txn, keyspace, TEXT("c"), TEXT("\x63\0\0\0\0\0\0\0"));
}

START_TEST(a_table_that_was_replaced_grants_nothing)
{
    sdb_keyspace *keyspace;
    int fd;

    server_start(NULL, "");
    EXPECT(call(ACQUIRE, LONG_WAIT), 200, "\"token\":1,");
    fd = join_queue(LONG_WAIT);
    OK(sdb_keyspace_open(served.db, LOCKS_KEYSPACE, 0, &keyspace));
    OK(sdb_txn_run(served.db, SDB_TXN_WRITE, take_over, keyspace, 0));
    EXPECT(call("POST /v1/locks/b/acquire", ""), 200, "\"token\":100,");
    EXPECT(client_receive(fd), 503, "try again");
    EXPECT(call(RENEW, "{\"token\":1}"), 200, "a=1");
    server_finish();
}
END_TEST

static void store_status(void *out_status, sdb_status status)
{
    *(sdb_status *)out_status = status;
}

START_TEST(a_write_staged_before_a_takeover_does_not_commit)
{
    sdb_status status = SDB_END;
    struct durable_wait wait = {.done = store_status, .context = &status};
    const struct running_service *running;
    struct leader_state *state;
    sdb_keyspace *keyspace;
    sdb_db *db;
    size_t size;

    OK(sdb_open(":memory:", NULL, &db));
    OK(server_open(db, "auth = off"));
    for (running = served.server->parts->services; running->service != &sdb__service_locks;)
        running++;
    state = &((struct lock_service *)running->state)->stored;
    while (!state->is_loaded) OK(sdb__loop_turn(served.server->loop, NET_MS));
    sdb__leader_state_write(state, TEXT("stale"), TEXT("grant"));
    OK(sdb__leader_state_wait(state, &wait));
    OK(sdb_keyspace_open(db, LOCKS_KEYSPACE, 0, &keyspace));
    OK(sdb_txn_run(db, SDB_TXN_WRITE, take_over, keyspace, 0));
    while (status == SDB_END) OK(sdb__loop_turn(served.server->loop, NET_MS));
    IS(status, SDB_BUSY);
    IS(sdb_get_copy(keyspace, TEXT("stale"), NULL, 0, &size), SDB_NOTFOUND);
    sdb_server_close(served.server);
    OK(sdb_close(db));
}
END_TEST

START_TEST(the_client_skips_a_dead_server_and_fences_its_writes)
{
    sdb_client_options client_options = {.size = sizeof client_options};
    const sdb_lock_options options = {sizeof options, &client_options, 600000, "test"};
    struct sockaddr_in address = {AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    const int dead = socket(AF_INET, SOCK_STREAM, 0); /* it never listens */
    socklen_t size = sizeof address;
    sdb_lock *lock, *rival;
    sdb_client *client;
    sdb_txn *txn;
    char urls[200];

    server_start(NULL, "");
    ck_assert(bind(dead, (struct sockaddr *)&address, size) == 0 &&
              getsockname(dead, (struct sockaddr *)&address, &size) == 0);
    (void)snprintf(urls, sizeof urls, "http://127.0.0.1:%u, %s", ntohs(address.sin_port),
                   served.url);
    client_options.token = WRITER;
    OK(sdb_lock_open(urls, "a/b", &options, &lock));
    OK(sdb_lock_open(served.url, "a/b", &options, &rival));
    OK(sdb_client_open(served.url, &client_options, &client));
    OK(sdb_lock_acquire(lock, SDB_LOCK_FOREVER));
    ck_assert_str_eq(sdb_lock_fence(lock), "a%2Fb=1");
    IS(sdb_lock_acquire(lock, 0), SDB_INVALID);
    IS(sdb_lock_acquire(rival, 0), SDB_BUSY);
    IS(sdb_lock_acquire(rival, 5), SDB_BUSY);
    ck_assert_int_eq(server_metric("sdb_locks_waiters"), 0);
    OK(sdb_lock_renew(lock, 0));
    ck_assert(sdb_lock_remaining_ms(lock) > 0 && sdb_lock_remaining_ms(lock) < 594000);
    OK(sdb_client_set_fence(client, sdb_lock_fence(lock), 0));
    OK(sdb_client_call(client, "PUT", "/v1/kv/k/x", TEXT("1"), NULL));
    EXPECT(call("POST /v1/locks/a%2Fb/release", "{\"token\":1}"), 200, "true");
    OK(sdb_lock_acquire(rival, 0));
    SAYS(sdb_client_call(client, "PUT", "/v1/kv/k/x", TEXT("2"), NULL), SDB_DENIED, "stale");
    IS(sdb_lock_renew(lock, 0), SDB_CONFLICT);
    ck_assert(!sdb_lock_token(lock) && !sdb_lock_remaining_ms(lock));
    OK(sdb_txn_begin(served.db, SDB_TXN_READ, &txn));
    SAYS(sdb_fence_check(txn, "a/b", 2), SDB_INVALID, "SDB_TXN_WRITE");
    sdb_txn_abort(txn);
    OK(sdb_lock_release(rival));
    sdb_lock_close(rival);
    SAYS(sdb_redlock_open("http://localhost:1,http://localhost:1", "a", NULL, &rival), SDB_INVALID,
         "twice");
    IS(sdb_lock_open("", "a", NULL, &rival), SDB_INVALID);
    sdb_client_close(client);
    sdb_lock_close(lock);
    (void)close(dead);
    server_finish();
}
END_TEST

void add_lock_server_tests(Suite *suite)
{
    TCase *server = tcase_create("server");

    tcase_set_timeout(server, 20);
    tcase_add_test(server, a_waiter_that_leaves_gives_up_its_place);
    tcase_add_test(server, a_cancelled_call_gives_up_its_place_while_its_client_stays_open);
    tcase_add_test(server, a_restart_keeps_leases_tokens_and_kept_places);
    tcase_add_test(server, every_write_checks_its_fence);
    tcase_add_test(server, a_release_during_a_write_stops_it_and_a_renewal_does_not);
    tcase_add_test(server, a_table_that_was_replaced_grants_nothing);
    tcase_add_test(server, a_write_staged_before_a_takeover_does_not_commit);
    tcase_add_test(server, the_client_skips_a_dead_server_and_fences_its_writes);
    suite_add_tcase(suite, server);
}
