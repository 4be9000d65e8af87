/* SPDX-License-Identifier: Apache-2.0 */
/*
 * server_fixture.h: a server on a thread of the test, and a plain HTTP/1.0 client for it.
 *
 * The server listens on a free loopback port. Its SQL has three more functions: hold() counts its
 * calls in `holding` and returns once `released` is set, tick() counts its calls in `ticks`, and
 * warn(n) reports n, in double quotes, as a warning.
 */
#ifndef SDB_TESTS_SERVICES_SERVER_SERVER_FIXTURE_H
#define SDB_TESTS_SERVICES_SERVER_SERVER_FIXTURE_H

#include <pthread.h>
#include <sdb/server.h>
#include <string.h>

#include "tests/index/kv/kv_fixture.h"

struct test_server {
    sdb_db *db;
    sdb_server *server;
    pthread_t thread;
    sdb_status run_status;
    const sdb_allocator *allocator;
    char url[80];
    uint16_t port;
    char tokens[SDB_ROLE_ADMIN + 1][SDB_TOKEN_TEXT]; /* by role; the first is empty */
    atomic_int holding, ticks;
    atomic_bool released;
    atomic_bool stalls_log, is_log_stalled; /* the log callback waits while the first is set */
};

extern struct test_server served;

#define READER served.tokens[SDB_ROLE_READ]
#define WRITER served.tokens[SDB_ROLE_WRITE]
#define ADMIN served.tokens[SDB_ROLE_ADMIN]

/* Opens a server with the lines of a config file, without tokens and without running it. */
sdb_status server_open(sdb_db *db, const char *settings);
/* Creates a token of each role and runs a server. A NULL `db` means a new one in memory. */
void server_start(sdb_db *db, const char *settings);
/* Shuts it down and leaves the database open. Returns what sdb_server_run did. */
sdb_status server_stop(void);
/* The same, but it must succeed, and the database is closed too. */
void server_finish(void);
/* All log lines so far. Valid until the next call. */
const char *server_log(void);
/* The same, without a wait for the lines that the callback has not received yet. */
const char *server_log_received(void);

/* The strings are valid until this thread reads the next reply. */
struct reply {
    int status; /* 0 if the connection ended without one */
    const char *head, *body;
    size_t body_size;
};

int client_connect(void);
int client_connect_to(uint16_t port);
/* `headers` are whole lines. Returns the socket, for client_receive or close. */
int client_send(const char *token, const char *method_and_target, const char *headers,
                sdb_slice body);
/* Reads to the end of the connection, and closes it. */
struct reply client_receive(int fd);
struct reply client_call(const char *token, const char *method_and_target, const char *body);
/* Sends plain SQL to /v1/sql. */
int client_send_sql(const char *token, const char *sql);
struct reply client_sql(const char *token, const char *sql);
/* The value of an unlabelled metric. */
long server_metric(const char *name);

void expect_reply_at(struct reply reply, int status, const char *part, int line);
/* The reply has this status, and its body, without newlines, contains `part`. */
#define EXPECT(reply, status, part) expect_reply_at(reply, status, part, __LINE__)

void fixture_pause(void);
/* The test's timeout ends a wait that never succeeds. */
#define WAIT_UNTIL(condition)                                                                      \
    while (!(condition)) fixture_pause()

#define ENDLESS_ROWS "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "

void add_eviction_tests(Suite *suite);
void add_expiry_tests(Suite *suite);
void add_flush_tests(Suite *suite);
void add_logging_tests(Suite *suite);
void add_long_write_tests(Suite *suite);
void add_query_tests(Suite *suite);
void add_route_tests(Suite *suite);
void add_safety_tests(Suite *suite);
void add_wait_tests(Suite *suite);

#endif
