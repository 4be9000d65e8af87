/* SPDX-License-Identifier: Apache-2.0 */
/* test_resp.c: the Redis service, over a socket. resp_clients.py compares it with Redis. */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/core/database.h"
#include "services/protocols/resp/resp_parse.h"
#include "tests/services/protocols/resp/resp_fixture.h"

static const char hello_reply[] = "%7|$6|server|$3|sdb|$7|version|$5|7.0.0|$5|proto|:3|$2|id|:1|"
                                  "$4|mode|$10|standalone|$4|role|$6|master|$7|modules|*0";

static const char *const scripts[][24] = {
    {"GET k", "$-1", "SET k 1", "+OK", "INCRBY k 41", ":42", "APPEND k x", ":3", "INCR k",
     "-ERR value is not an integer or out of range", "MGET k no", "*2|$3|42x|$-1", "SET k 2 NX GET",
     "$3|42x", "INCRBYFLOAT f 0.1", "$3|0.1", "INCRBYFLOAT f 0.2", "$3|0.3", "DEL k f no", ":2"},
    {"CLIENT TRACKING ON\nCLIENT GETREDIR", "-ERR :memory: has no log...|:-1"},
    {"HSET h a 1 b 2", ":2", "GET h", "-WRONGTYPE...", "HGETALL h", "*4|$1|a|$1|1|$1|b|$1|2",
     "EXPIREAT h 4000000000", ":1", "RENAME h g", "+OK", "HDEL g a", ":1", "EXPIRETIME g",
     ":4000000000", "SET g text", "+OK", "DEL g", ":1", "HLEN g", ":0", "DBSIZE", ":0"},
    {"SET k v PXAT 1", "+OK", "EXISTS k", ":0", "SET k v EX 0", "-ERR invalid expire time...",
     "SET k v EXAT 4000000000", "+OK", "SET k w KEEPTTL", "+OK", "PERSIST k", ":1", "TTL k", ":-1"},
    {"MULTI", "+OK", "SET k 1", "+QUEUED", "HGET k f", "+QUEUED", "SELECT 1", "+QUEUED", "INCR k",
     "+QUEUED", "EXEC", "*4|+OK|-WRONGTYPE...|+OK|:1", "INCR k", ":2", "FLUSHALL", "+OK",
     "SELECT 0", "+OK", "GET k", "$-1"},
    {"MULTI", "+OK", "SET k 1", "+QUEUED", "XPUSH l x",
     "-ERR unknown command 'XPUSH', with args beginning with: 'l' 'x' ", "EXEC", "-EXECABORT...",
     "GET k", "$-1", "\"a\\r\\nb\"", "-ERR unknown command 'a  b', with args beginning with: "},
    {"HELLO 3", hello_reply, "GET k", "_", "HSET h a 1", ":1", "HGETALL h",
     "%1|$1|a|$1|1", "SUBSCRIBE c", ">3|$9|subscribe|$1|c|:1", "PUBLISH c hi",
     ":1|>3|$7|message|$1|c|$2|hi", "RESET", "+RESET", "GET k", "$-1", "HELLO 4", "-NOPROTO..."},
    {"CL.THROTTLE u 1 1 3600", "*5|:0|:2|:1|:-1|:3600", "CL.THROTTLE u 1 1 3600",
     "*5|:0|:2|:0|:-1|:7...", "CL.THROTTLE u 1 1 3600 3", "*5|:1|:2|:0|:-1|:7...", "DEL u", ":1",
     "CL.THROTTLE u 1 1 3600 2", "*5|:0|:2|:0|:-1|:7200", "CL.THROTTLE u 1 0 1", "-ERR count..."},
    {"SELECT sdb/tokens", "-ERR SELECT takes...", "SELECT sql/schema", "-ERR SELECT takes...",
     "SELECT 16", "-ERR DB index is out of range", "SCAN 77", "-ERR invalid cursor..."}};

START_TEST(commands_reply_as_documented)
{
    int client;

    server_start(NULL);
    client = client_open();
    for (size_t i = 0; scripts[_i][i]; i += 2) expect(client, scripts[_i][i], scripts[_i][i + 1]);
    server_finish();
}
END_TEST

static void assert_stored(const char *name, sdb_slice key, sdb_slice value)
{
    sdb_keyspace *keyspace;
    char buffer[128];
    size_t size;

    OK(sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace));
    OK(sdb_get_copy(keyspace, key, buffer, sizeof buffer, &size));
    ck_assert_uint_eq(size, value.size);
    ck_assert_mem_eq(buffer, value.data, size);
}

START_TEST(keys_are_stored_in_format_1)
{
    sdb_keyspace *keyspace;
    sdb_txn *txn;
    int client;

    server_start(NULL);
    client = client_open();
    expect(client, "SET k v\nHSET h f w\nSELECT 3\nSET k 3\nSELECT users\nSET k u",
           "+OK|:1|+OK|+OK|+OK|+OK");
    assert_stored("redis", TEXT("k"), TEXT("v"));
    assert_stored("redis-3", TEXT("k"), TEXT("3"));
    assert_stored("users", TEXT("k"), TEXT("u"));
    /* The change count of a new hash is random. */
    OK(sdb_keyspace_open(db, "sdb/resp1/redis", SDB_KEYSPACE_MUST_EXIST, &keyspace));
    OK(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    OK(sdb_put(txn, keyspace, TEXT("hh"), TEXT("\1\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0")));
    OK(sdb_txn_commit(txn));
    expect(client, "SELECT 0\nHSET h g x", "+OK|:1");
    assert_stored("sdb/resp1/redis", TEXT("hh"), TEXT("\2\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0"));
    assert_stored("sdb/resp1/redis", TEXT("f\1\0\0\0hf"), TEXT("w"));
    server_finish();
}
END_TEST

#define MEMBER_OF(id) "m\177\0\0\0\0\0\0" id
#define ID(low) low "\0\0\0\0\0\0\177"
#define U64(low) low "\0\0\0\0\0\0\0"

START_TEST(members_are_stored_in_format_1)
{
    const char *space = "sdb/resp1/redis";
    sdb_keyspace *keyspace;
    sdb_txn *txn;
    int client;

    server_start(NULL);
    client = client_open();
    /* Ids follow the clock unless the last one is ahead of it. */
    expect(client, "SADD first 1", ":1");
    OK(sdb_keyspace_open(db, space, SDB_KEYSPACE_MUST_EXIST, &keyspace));
    OK(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    OK(sdb_put(txn, keyspace, TEXT("n"), TEXT(ID("\0"))));
    OK(sdb_txn_commit(txn));
    expect(client, "SADD s xy\nZADD z 1 w\nRPUSH l e\nSETBIT b 262152 1", ":1|:1|:1|:0");
    assert_stored(space, TEXT("hs"),
                  TEXT(U64("\1") ID("\2") ID("\1") U64("\1") U64("\2") U64("\0") "\5\0"));
    assert_stored(space, TEXT(MEMBER_OF("\1") "\0xy"), TEXT(""));
    assert_stored(space, TEXT(MEMBER_OF("\2") "\0\277\360\0\0\0\0\0\0w"), TEXT(""));
    assert_stored(space, TEXT(MEMBER_OF("\2") "sw"), TEXT("\277\360\0\0\0\0\0\0"));
    assert_stored(space, TEXT(MEMBER_OF("\3") "\0\200\0\0\0\0\0\0\0"), TEXT("e"));
    assert_stored(space, TEXT("n"), TEXT(ID("\4")));
    expect(client, "HSET h f v\nHPEXPIREAT h 4398046511104 FIELDS 1 f", ":1|*1|:1");
    assert_stored(space, TEXT("hh"),
                  TEXT(U64("\1") ID("\7") ID("\5") U64("\1") U64("\2") U64("\0") "\2\0" U64("\1")
                       "\0\0\0\0\0\4\0\0" "\0\0\0\0\0\4\0\0"));
    assert_stored(space, TEXT(MEMBER_OF("\5") "ef"), TEXT("\0\0\4\0\0\0\0\0"));
    assert_stored(space, TEXT(MEMBER_OF("\5") "d\0\0\4\0\0\0\0\0f"), TEXT(""));
    expect(client, "HPERSIST h FIELDS 1 f", "*1|:1");
    assert_stored(space, TEXT("hh"),
                  TEXT(U64("\1") ID("\10") ID("\5") U64("\1") U64("\2") U64("\0") "\2\0"));
    expect(client, "CONFIG SET maxmemory 1gb", "+OK");
    assert_stored("sdb/resp-shared", TEXT("cmaxmemory"), TEXT("1gb"));
    server_finish();
}
END_TEST

START_TEST(dropped_keyspace_is_created_again)
{
    sdb_keyspace *keyspace;
    int client;

    server_start(NULL);
    client = client_open();
    expect(client, "SET k v", "+OK");
    OK(sdb_keyspace_open(db, "redis", 0, &keyspace));
    OK(sdb_keyspace_drop(keyspace));
    expect(client, "GET k\nINCR k", "$-1|:1");
    server_finish();
}
END_TEST

static void expect_auth(int client, sdb_role role, char out_token[SDB_TOKEN_TEXT])
{
    char command[100];

    OK(sdb_token_create(db, "test", role, 0, out_token));
    (void)snprintf(command, sizeof command, "AUTH %s", out_token);
    expect(client, command, "+OK");
}

START_TEST(commands_need_a_token_with_their_role)
{
    char token[SDB_TOKEN_TEXT];
    int reader, writer, stranger;

    server_start((const char *const[]){"auth", "on", NULL});
    reader = client_open();
    writer = client_open();
    stranger = client_open();
    expect(stranger, "GET k", "-NOAUTH...");
    expect(stranger, "MULTI", "-NOAUTH...");
    expect(stranger, "HELLO 3", "-NOAUTH...");
    expect(stranger, "HELLO 3 AUTH default wrong", "-WRONGPASS...");
    expect(stranger, "*2\r\n$4\r\nAUTH\r\n$20000", "-ERR Protocol error: request is larger...");
    expect_auth(writer, SDB_ROLE_WRITE, token);
    expect(writer, "SET k v", "+OK");
    expect(writer, "RESET\nGET k", "+RESET|-NOAUTH...");
    expect_auth(reader, SDB_ROLE_READ, token);
    expect(reader, "GET k\nDEL k", "$1|v|-NOPERM...");
    expect(reader, "PUBLISH c m", "-NOPERM...");
    expect(reader, "MULTI\nFLUSHALL", "+OK|-NOPERM...");
    expect(reader, "EXEC", "-EXECABORT...");
    token[4 + SDB_TOKEN_ID_TEXT - 1] = '\0';
    OK(sdb_token_revoke(db, token + 4));
    ck_assert_uint_eq(client_drain(reader), 0);
    server_finish();
}
END_TEST

static const char *const bad_requests[][2] = {
    {"*x", "-ERR Protocol error: invalid multibulk length"},
    {"*2000000", "-ERR Protocol error: request has more than 1048576 arguments"},
    {"*1\r\n:1", "-ERR Protocol error: expected '$', got ':'"},
    {"*1\r\n$-1", "-ERR Protocol error: invalid bulk length"},
    {"*1\r\n$99999999999", "-ERR Protocol error: request is larger than the limit..."},
    {"*1\r\n$1\r\nabc", "-ERR Protocol error: bulk string does not end with CRLF"},
    {"GET \"open", "-ERR Protocol error: unbalanced quotes in request"},
    {"POST / HTTP/1.1\r\n\r\nSET k v", "-ERR Protocol error: this port speaks the Redis..."},
    {"*2\r\n$3\r\nGET", "-ERR resp.timeout passed..."}};

START_TEST(bad_request_ends_only_its_connection)
{
    bool is_slow = strstr(bad_requests[_i][1], "timeout") != NULL;
    int client;

    server_start((const char *const[]){"resp.timeout", is_slow ? "20ms" : "1m", NULL});
    client = client_open();
    expect(client, bad_requests[_i][0], bad_requests[_i][1]);
    ck_assert_uint_eq(client_drain(client), 0);
    expect(client_open(), "GET k", "$-1");
    server_finish();
}
END_TEST

/* The second pair of the MSET has a key that is too long. */
START_TEST(failed_command_is_atomic_and_spares_its_pipeline)
{
    static const char head[] = "INCR n\r\n*5\r\n$4\r\nMSET\r\n$1\r\na\r\n$1\r\n1\r\n$70000\r\n";
    static const char tail[] = "\r\n$1\r\n2\r\nINCR n\r\nGET a\r\n";
    static char request[sizeof head - 1 + 70000 + sizeof tail - 1];
    int client;

    memcpy(request, head, sizeof head - 1);
    memcpy(request + sizeof head - 1 + 70000, tail, sizeof tail - 1);
    server_start(NULL);
    client = client_open();
    client_send(client, request, sizeof request);
    expect(client, NULL, ":1|-ERR ...");
    expect(client, NULL, ":2|$-1");
    server_finish();
}
END_TEST

START_TEST(reply_past_the_limit_is_an_error)
{
    int client;

    server_start((const char *const[]){"resp.max_reply", "1MiB", NULL});
    client = client_open();
    expect(client, "SETRANGE k 600000 x\nMGET k k", ":600001|-ERR reply is larger than...");
    expect(client, "MULTI\nINCR n\nMGET k k\nEXEC", "+OK|+QUEUED|+QUEUED|-ERR reply is larger...");
    expect(client, "GET n", "$-1");
    server_finish();
}
END_TEST

START_TEST(watch_sees_every_writer)
{
    sdb_keyspace *keyspace;
    int client, other;

    server_start(NULL);
    client = client_open();
    other = client_open();
    expect(client, "SET k 1\nWATCH k", "+OK|+OK");
    expect(other, "SET k 1", "+OK");
    expect(client, "MULTI\nINCR k\nEXEC\nWATCH k", "+OK|+QUEUED|*-1|+OK");
    OK(sdb_keyspace_open(db, "redis", 0, &keyspace));
    OK(sdb_put(NULL, keyspace, TEXT("k"), TEXT("7")));
    expect(client, "MULTI\nINCR k\nEXEC\nWATCH k", "+OK|+QUEUED|*-1|+OK");
    expect(other, "SET unrelated 1", "+OK");
    expect(client, "MULTI\nINCR k\nEXEC", "+OK|+QUEUED|*1|:8");
    server_finish();
}
END_TEST

START_TEST(slow_subscriber_is_disconnected)
{
    static char command[60000] = "PUBLISH c ";
    int slow, publisher, sent = 0;

    server_start((const char *const[]){"resp.max_backlog", "64K", NULL});
    slow = client_open();
    publisher = client_open();
    expect(slow, "PSUBSCRIBE c*\nGET k", "*3|$10|psubscribe|$2|c*|:1|-ERR Can't execute 'get'...");
    expect(publisher, "PUBLISH cd hi", ":1");
    expect(slow, NULL, "*4|$8|pmessage|$2|c*|$2|cd|$2|hi");
    memset(command + 10, 'x', sizeof command - 10);
    command[sizeof command - 1] = '\n';
    do {
        ck_assert_int_lt(sent++, 2000);
        client_send(publisher, command, sizeof command);
    } while (!strcmp(client_line(publisher), ":1"));
    ck_assert_uint_lt(client_drain(slow), (size_t)sent * sizeof command);
    server_finish();
}
END_TEST

START_TEST(scan_returns_each_remaining_key_once)
{
    char cursor[32] = "0", command[64];
    unsigned seen[50] = {0};
    int client;

    server_start(NULL);
    client = client_open();
    for (int i = 0; i < 50; i++) {
        (void)snprintf(command, sizeof command, i % 3 ? "SETNX k%d v" : "HSET k%d f v", i);
        expect(client, command, ":1");
    }
    do {
        long numbers[7], count;

        (void)snprintf(command, sizeof command, "SCAN %s MATCH k* COUNT 7", cursor);
        expect(client, command, "*2|$...");
        (void)snprintf(cursor, sizeof cursor, "%s", client_line(client));
        count = strtol(client_line(client) + 1, NULL, 10);
        ck_assert_int_le(count, 7);
        for (long i = 0; i < count; i++) {
            expect(client, NULL, "$...");
            numbers[i] = strtol(client_line(client) + 1, NULL, 10);
            seen[numbers[i]]++;
        }
        for (long i = 0; i < count; i += 2) {
            (void)snprintf(command, sizeof command, "DEL k%ld", numbers[i]);
            expect(client, command, ":1");
        }
    } while (strcmp(cursor, "0") != 0);
    for (int i = 0; i < 50; i++) ck_assert_uint_eq(seen[i], 1);
    server_finish();
}
END_TEST

enum { APPENDS = 300 };

static void *append_directly(void *keyspace)
{
    for (int i = 0; i < APPENDS; i++)
        if (sdb_merge(NULL, keyspace, SDB_MERGE_APPEND, TEXT("k"), TEXT("d")) != SDB_OK)
            return keyspace;
    return NULL;
}

START_TEST(conflicts_with_the_program_are_retried)
{
    sdb_keyspace *keyspace;
    pthread_t thread;
    void *failed;
    int client;

    server_start(NULL);
    client = client_open();
    OK(sdb_keyspace_open(db, "redis", 0, &keyspace));
    ck_assert_int_eq(pthread_create(&thread, NULL, append_directly, keyspace), 0);
    for (int i = 0; i < APPENDS; i += 2) {
        expect(client, "APPEND k r\nAPPEND k r", ":...");
        expect(client, NULL, ":...");
    }
    ck_assert_int_eq(pthread_join(thread, &failed), 0);
    ck_assert_ptr_null(failed);
    expect(client, "STRLEN k", ":600");
    server_finish();
}
END_TEST

/* In the second run, the only client that tracks is gone before the change stream opens. */
START_TEST(tracking_waits_for_a_checkpoint_off_the_loop)
{
    char folder[] = "resp-XXXXXX", path[32];
    int first, second;

    ck_assert(mkdtemp(folder));
    (void)snprintf(path, sizeof path, "%s/test.sdb", folder);
    server_start_at(path, NULL);
    first = client_open();
    expect(first, "CLIENT ID", ":1");
    second = client_open();
    ck_assert_int_eq(pthread_mutex_lock(&db->checkpoint_lock), 0);
    expect(first, "PING\nCLIENT TRACKING ON\nCLIENT GETREDIR", "+PONG");
    if (_i) expect(second, "CLIENT KILL ID 1", ":1");
    expect(second, "PING\nCLIENT TRACKING ON\nCLIENT GETREDIR", "+PONG");
    expect(client_open(), "PING", "+PONG");
    ck_assert_int_eq(pthread_mutex_unlock(&db->checkpoint_lock), 0);
    if (!_i) expect(first, NULL, "+OK|:0");
    expect(second, NULL, "+OK|:0");
    server_finish();
    ck_assert(unlink(path) == 0 && rmdir(folder) == 0);
}
END_TEST

START_TEST(both_glob_matchers_agree)
{
    static const char symbols[] = "aaab\xff-]^\\[[??******";
    uint64_t seed = suite_seed("glob", 1), steps;
    unsigned long_matches = 0;

    for (unsigned round = suite_count(50000, 5000000); round; round--) {
        char elements[12], bytes[200];
        const sdb_slice pattern = {elements, random_below(&seed, sizeof elements)};
        const sdb_slice text = {bytes, random_below(&seed, round % 4 ? sizeof bytes : 4)};
        bool matches;

        for (size_t i = 0; i < pattern.size; i++)
            elements[i] = symbols[random_below(&seed, sizeof symbols)];
        memset(bytes, 'a', sizeof bytes);
        for (size_t i = 0; i < text.size; i += random_below(&seed, 16))
            bytes[i] = symbols[random_below(&seed, sizeof symbols)];
        matches = sdb__resp_glob_try(pattern, text, UINT64_MAX, &steps);
        if (matches != sdb__resp_glob_parallel(pattern, text)) ck_abort_msg("round %u", round);
        long_matches += matches && text.size > RESP_GLOB_BLOCK;
    }
    ck_assert_uint_gt(long_matches, 1000);
}
END_TEST

/* The first write waits for commit_lock, so the rest is still input when the reset arrives. */
START_TEST(commands_run_after_their_client_has_gone)
{
    static const char commands[] =
        "SET first 1\nPING\nBLPOP none 0\nWAIT 1 0\nINCR n\nPING\nINCR n\nPING\nINCR n\nPING\n"
        "SELECT 1\nMULTI\nSET a 1\nSET b 2\nEXEC\nSELECT 0\nRPUSH done yes\n"
        "MULTI\nSET unfinished 1\nSET cut 1";
    const struct linger resets = {.l_onoff = _i % 2};
    int client, other;

    server_start((const char *[]){"event_loop", _i / 2 ? "epoll" : "auto", NULL});
    client = client_open();
    other = client_open();
    expect(client, "PING", "+PONG");
    (void)pthread_mutex_lock(&db->commit_lock);
    client_send(client, commands, sizeof commands - 1);
    ck_assert_int_eq(setsockopt(client, SOL_SOCKET, SO_LINGER, &resets, sizeof resets), 0);
    ck_assert_int_eq(dup2(other, client), client); /* closes it, and leaves one for the fixture */
    for (int i = 0; i < 3; i++) expect(other, "PING", "+PONG");
    (void)pthread_mutex_unlock(&db->commit_lock);
    expect(other, "BLPOP done 0", "*2|$4|done|$3|yes");
    expect(other, "MGET first n unfinished cut", "*4|$1|1|$1|3|$-1|$-1");
    expect(other, "SELECT 1\nMGET a b", "+OK|*2|$1|1|$1|2");
    server_finish();
}
END_TEST

#define COUNT(array) ((int)(sizeof(array) / sizeof((array)[0])))

int main(void)
{
    Suite *suite = suite_create("resp");
    TCase *cases = tcase_create("resp");

    tcase_add_loop_test(cases, commands_reply_as_documented, 0, COUNT(scripts));
    tcase_add_test(cases, keys_are_stored_in_format_1);
    tcase_add_test(cases, members_are_stored_in_format_1);
    tcase_add_test(cases, dropped_keyspace_is_created_again);
    tcase_add_test(cases, commands_need_a_token_with_their_role);
    tcase_add_loop_test(cases, bad_request_ends_only_its_connection, 0, COUNT(bad_requests));
    tcase_add_test(cases, failed_command_is_atomic_and_spares_its_pipeline);
    tcase_add_test(cases, reply_past_the_limit_is_an_error);
    tcase_add_test(cases, watch_sees_every_writer);
    tcase_add_test(cases, slow_subscriber_is_disconnected);
    tcase_add_test(cases, scan_returns_each_remaining_key_once);
    tcase_add_test(cases, conflicts_with_the_program_are_retried);
    tcase_add_loop_test(cases, tracking_waits_for_a_checkpoint_off_the_loop, 0, 2);
    tcase_add_loop_test(cases, commands_run_after_their_client_has_gone, 0, 4);
    suite_add_tcase(suite, cases);
    cases = tcase_create("random");
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, both_glob_matchers_agree);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
