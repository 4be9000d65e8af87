/* SPDX-License-Identifier: Apache-2.0 */
/* server_logging.c: a server whose log callback stalls. */
#include <poll.h>
#include <sdb/server_log.h>
#include <stdlib.h>

#include "services/core/log.h"
#include "tests/services/server/server_fixture.h"

enum { REQUESTS = 200, LOGGERS = 4, LINES = 500, PATIENCE_MS = 10000 };

static long count_in_log(const char *part)
{
    long count = 0;

    for (const char *at = server_log_received(); (at = strstr(at, part)); at++) count++;
    return count;
}

static long sum_of_dropped_lines(void)
{
    static const char name[] = "dropped_lines=";
    long sum = 0;

    for (const char *at = server_log_received(); (at = strstr(at, name)); at++)
        sum += strtol(at + strlen(name), NULL, 10);
    return sum;
}

/* A frozen server fails the test, instead of waiting for its timeout. */
static void request_health(void)
{
    const int fd = client_send("", "GET /health", "", kv_slice(""));

    ck_assert_int_eq(poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, PATIENCE_MS), 1);
    EXPECT(client_receive(fd), 200, "ok");
}

START_TEST(stalled_log_drops_and_counts_lines)
{
    server_start(NULL, "log.requests = on\nlog.buffer = 4K");
    served.stalls_log = true;
    for (int i = 0; i < REQUESTS; i++) request_health();
    WAIT_UNTIL(served.is_log_stalled);
    SERVER_LOG(served.server, LEVEL_ERROR, "an error has room", LOG_NUMBER("n", 1));
    ck_assert_int_gt(server_metric("sdb_dropped_log_lines_total"), REQUESTS / 2);
    request_health();
    served.stalls_log = false;
    WAIT_UNTIL(count_in_log("the reader of the log was too slow"));
    server_finish();
    ck_assert_int_eq(count_in_log("an error has room"), 1);
    ck_assert_int_eq(count_in_log("/health") + count_in_log("/metrics") + sum_of_dropped_lines(),
                     REQUESTS + 2);
}
END_TEST

static void *log_numbered_lines(void *name)
{
    for (uint64_t i = 0; i < LINES; i++)
        SERVER_LOG(served.server, LEVEL_INFO, "numbered", LOG_NUMBER(name, i));
    return NULL;
}

START_TEST(burst_within_the_buffer_is_kept_in_order)
{
    static char names[LOGGERS][8] = {"first", "second", "third", "fourth"};
    pthread_t threads[LOGGERS];

    server_start(NULL, "log.buffer = 256K");
    served.stalls_log = true;
    for (int i = 0; i < LOGGERS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, log_numbered_lines, names[i]), 0);
    request_health();
    served.stalls_log = false;
    for (int i = 0; i < LOGGERS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    server_finish();
    for (int i = 0; i < LOGGERS; i++) {
        long next = 0;

        for (const char *at = server_log_received(); (at = strstr(at, names[i])); at++)
            if (at[strlen(names[i])] == '=')
                ck_assert_int_eq(strtol(at + strlen(names[i]) + 1, NULL, 10), next++);
        ck_assert_int_eq(next, LINES);
    }
    ck_assert_int_eq(sum_of_dropped_lines(), 0);
}
END_TEST

START_TEST(public_calls_return_after_their_lines)
{
    sdb_db *db;

    OK(sdb_open(":memory:", NULL, &db));
    OK(server_open(db, "auth = off"));
    ck_assert_int_eq(count_in_log("message=listening"), 1);
    sdb_server_log_error(served.server, "own", NULL);
    ck_assert_int_eq(count_in_log("message=own"), 1);
    OK(sdb_server_reload(served.server, NULL));
    ck_assert_int_eq(count_in_log("message=reloaded"), 1);
    sdb_server_stop(served.server);
    OK(sdb_server_run(served.server));
    ck_assert_int_eq(count_in_log("message=stopped"), 1);
    sdb_server_close(served.server);
    OK(sdb_close(db));
}
END_TEST

static struct {
    sdb_server *_Atomic server;
    atomic_bool is_closing;
    int stops;
} late;

static void stop_from_log(void *context, const char *line)
{
    (void)context;
    if (!strstr(line, "message=late")) return;
    WAIT_UNTIL(late.is_closing);
    (void)poll(NULL, 0, 1);
    sdb_server_stop(late.server);
    late.stops += sdb_server_address(late.server, "http") != NULL;
}

START_TEST(callback_may_stop_the_server_during_its_close)
{
    enum { BACKLOG = 100 };
    sdb_server_config *config;
    sdb_server *server;
    sdb_db *db;

    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_server_config_new(&config));
    OK(sdb_server_config_set(config, "listen", "127.0.0.1:0"));
    OK(sdb_server_config_set(config, "auth", "off"));
    OK(sdb_server_open(db, &(sdb_server_options){sizeof(sdb_server_options), config,
                                                 .log = stop_from_log}, &server));
    late.server = server;
    for (int i = 0; i < BACKLOG; i++) sdb__log(server, LEVEL_INFO, "late", NULL);
    late.is_closing = true;
    sdb_server_close(server);
    ck_assert_int_eq(late.stops, BACKLOG);
    sdb_server_config_free(config);
    OK(sdb_close(db));
}
END_TEST

void add_logging_tests(Suite *suite)
{
    TCase *tests = tcase_create("logging");

    tcase_set_timeout(tests, 60);
    tcase_add_test(tests, stalled_log_drops_and_counts_lines);
    tcase_add_test(tests, burst_within_the_buffer_is_kept_in_order);
    tcase_add_test(tests, public_calls_return_after_their_lines);
    tcase_add_test(tests, callback_may_stop_the_server_during_its_close);
    suite_add_tcase(suite, tests);
}
