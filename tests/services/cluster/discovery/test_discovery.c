/* SPDX-License-Identifier: Apache-2.0 */
/* test_discovery.c: /v1/services, health checks against loopback mocks, and the caching client. */
#include <arpa/inet.h>
#include <poll.h>
#include <sdb/discovery.h>
#include <sys/socket.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "services/core/server_parts.h"
#include "services/cluster/discovery/discovery.h"
#include "tests/services/cluster/discovery/discovery_tests.h"
#include "tests/services/server/server_fixture.h"

#define PLAIN "{\"address\":\"127.0.0.1\",\"port\":80"

static struct reply call(const char *method_and_target, const char *body)
{
    return client_call(WRITER, method_and_target, body);
}

static int start_watch(const char *target)
{
    const long watches = server_metric("sdb_discovery_watches");
    const int fd = client_send(READER, target, "", TEXT(""));

    WAIT_UNTIL(server_metric("sdb_discovery_watches") > watches);
    return fd;
}

START_TEST(instances_are_stored_filtered_and_limited)
{
    server_start(NULL, "discovery.max_instances = 3\ndiscovery.max_service_instances = 2");
    EXPECT(call("GET /v1/services", ""), 200, "{\"index\":1,\"services\":[]}");
    EXPECT(call("PUT /v1/services/web/a", PLAIN ",\"tags\":[\"v1\"],\"meta\":{\"k\":\"\\\"<\"}}"),
           200, "\"health\":\"passing\",\"tags\":[\"v1\"],\"meta\":{\"k\":\"\\\"<\"}}");
    EXPECT(call("PUT /v1/services/web/b", PLAIN "}"), 200, "\"id\":\"b\"");
    EXPECT(call("PUT /v1/services/web/b", PLAIN "}"), 200, ""); /* which is no change */
    EXPECT(call("PUT /v1/services/web/c", PLAIN "}"), 429, "discovery.max_service_instances");
    EXPECT(call("PUT /v1/services/we/a", PLAIN ",\"ttl_ms\":600000}"), 200, "");
    EXPECT(call("PUT /v1/services/db/a", PLAIN "}"), 429, "discovery.max_instances");
    OK(server_stop());
    server_start(served.db, "");
    EXPECT(call("GET /v1/services/web?tag=V1", ""), 200,
           "{\"index\":3,\"instances\":[{\"id\":\"a\"");
    EXPECT(call("GET /v1/services/web?tag=v2", ""), 200, "\"instances\":[]");
    EXPECT(call("POST /v1/services/we/a/renew", ""), 204, "");
    EXPECT(call("DELETE /v1/services/web/a", ""), 204, "");
    EXPECT(call("DELETE /v1/services/web/a", ""), 204, "");
    EXPECT(call("GET /v1/services/web/a", ""), 404, "no such instance");
    EXPECT(call("GET /v1/services", ""), 200, "{\"index\":5,\"services\":[{\"name\":\"we\","
           "\"instances\":1,\"healthy\":1},{\"name\":\"web\",\"instances\":1,\"healthy\":1}]}");
    server_finish();
}
END_TEST

START_TEST(bad_registrations_are_refused)
{
    static const char *const cases[][2] = {
        {"{\"port\":80}", "\\\"address\\\" is required"},
        {"{\"address\":\"127.0.0.1:80\",\"port\":80}", "without brackets or a port"},
        {"{\"address\":\"127.0.0.256\",\"port\":80}", "an IP address"},
        {"{\"address\":\"a\",\"port\":65536}", "from 1 to 65535"},
        {PLAIN ",\"tags\":[1]}", "string"},
        {PLAIN ",\"meta\":{\"a\":null}}", "string"},
        {PLAIN ",\"meta\":{\"a\":\"\",\"a\":\"\"}}", "twice"},
        {PLAIN ",\"check\":{}}", "exactly one"},
        {PLAIN ",\"check\":{\"tcp\":\"127.0.0.1\"}}", "HOST:PORT"},
        {PLAIN ",\"check\":{\"http\":\"/a\\r\\nX: y\"}}", "must be a path"},
        {PLAIN ",\"check\":{\"http\":\"ws://127.0.0.1/\"}}", "must be a path"}};
    char large[5000];

    server_start(NULL, "outbound.allow = none");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        EXPECT(call("PUT /v1/services/web/a", cases[i][0]), 400, cases[i][1]);
    EXPECT(call("PUT /v1/services/Web/a", PLAIN "}"), 400, "lower-case");
    EXPECT(call("PUT /v1/services/web/a%2Fb", PLAIN "}"), 400, "an instance id");
    (void)snprintf(large, sizeof large, PLAIN ",\"meta\":{\"a\":\"%04096d\"}}", 0);
    EXPECT(call("PUT /v1/services/web/a", large), 413, "4096 bytes");
    EXPECT(call("GET /v1/services", ""), 200, "[]");
    server_finish();
}
END_TEST

START_TEST(watches_wake_for_their_own_service_only)
{
    int web, all, leaver;

    server_start(NULL, "");
    web = start_watch("GET /v1/services/web?index=1");
    all = start_watch("GET /v1/services?index=1");
    leaver = start_watch("GET /v1/services/web?index=1");
    (void)close(leaver);
    EXPECT(call("PUT /v1/services/db/a", PLAIN "}"), 200, "");
    EXPECT(client_receive(all), 200, "{\"index\":2,");
    WAIT_UNTIL(server_metric("sdb_discovery_watches") == 1);
    EXPECT(call("PUT /v1/services/web/a", PLAIN "}"), 200, "");
    EXPECT(client_receive(web), 200, "{\"index\":3,\"instances\":[{");
    EXPECT(call("GET /v1/services/web?index=3&wait_ms=1", ""), 200, "{\"index\":3,");
    EXPECT(call("GET /v1/services/web?index=99", ""), 200, "{\"index\":3,");
    EXPECT(call("PUT /v1/services/web/a", PLAIN ",\"ttl_ms\":100}"), 200, "");
    EXPECT(call("GET /v1/services/web?index=4&wait_ms=10000", ""), 200,
           "{\"index\":5,\"instances\":[]}");
    EXPECT(call("POST /v1/services/web/a/renew", ""), 404, "register it again");
    web = start_watch("GET /v1/services/web?index=5");
    server_finish();
    EXPECT(client_receive(web), 200, "{\"index\":5,");
}
END_TEST

/* ---- health checks ------------------------------------------------------------------------ */

/* Listens on 127.0.0.LAST. The test accepts each probe itself, so it decides their order. */
static int open_mock(unsigned last, uint16_t *port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(*port),
                                  .sin_addr.s_addr = htonl(0x7f000000 | last)};
    socklen_t size = sizeof address;
    const int fd = socket(AF_INET, SOCK_STREAM, 0);

    ck_assert(fd >= 0 && bind(fd, (struct sockaddr *)&address, size) == 0 && listen(fd, 16) == 0);
    ck_assert_int_eq(getsockname(fd, (struct sockaddr *)&address, &size), 0);
    *port = ntohs(address.sin_port);
    return fd;
}

static void register_with_check(const char *type, const char *host, uint16_t port, const char *rest)
{
    char body[300];

    (void)snprintf(body, sizeof body, PLAIN ",\"check\":{\"interval_ms\":100,\"%s\":\"%s:%u%s}}",
                   type, host, port, rest);
    EXPECT(call("PUT /v1/services/web/a", body), 200, "\"starting\"");
}

static void await_instance(const char *part)
{
    WAIT_UNTIL(strstr(call("GET /v1/services/web/a", "").body, part));
}

/* When the next probe has connected, the result of the one before has been staged. */
static void answer_probe(int mock, const char *health_before, const char *response)
{
    const int fd = accept(mock, NULL, NULL);
    char request[500] = "";

    ck_assert(fd >= 0 && recv(fd, request, sizeof request - 1, 0) > 0);
    ck_assert_ptr_eq(strstr(request, "GET /up?x HTTP/1.1\r\n"), request);
    EXPECT(call("DELETE /v1/services/other/a", ""), 204, ""); /* waits for its commit */
    EXPECT(call("GET /v1/services/web/a", ""), 200, health_before);
    ck_assert_int_gt(send(fd, response, strlen(response), MSG_NOSIGNAL), 0);
    (void)close(fd);
}

START_TEST(health_changes_at_the_thresholds)
{
    static const char ok[] = "HTTP/1.1 204 No Content\r\n\r\n";
    static const char moved[] = "HTTP/1.1 302 Found\r\nLocation: /b\r\nContent-Length: 0\r\n\r\n";
    uint16_t port = 0;
    const int mock = open_mock(1, &port);

    server_start(NULL, "");
    register_with_check("http", "http://127.0.0.1", port,
                        "/up?x\",\"timeout_ms\":60000,\"successes\":2,\"failures\":2");
    EXPECT(call("GET /v1/services/web", ""), 200, "\"instances\":[]");
    EXPECT(call("GET /v1/services/web?all", ""), 200, "\"starting\"");
    answer_probe(mock, "starting", ok);
    answer_probe(mock, "starting", ok);
    answer_probe(mock, "passing", "nonsense\r\n\r\n");
    answer_probe(mock, "passing", ok);
    answer_probe(mock, "passing", moved);
    answer_probe(mock, "passing", moved);
    await_instance("\"reason\":\"HTTP status 302\"");
    ck_assert_int_eq(server_metric("sdb_discovery_unhealthy_instances"), 1);
    register_with_check("http", "http://127.0.0.1", port, "\",\"timeout_ms\":10,\"failures\":1");
    await_instance("\"failing\"");
    register_with_check("tcp", "127.0.0.1", port, "\",\"failures\":1");
    await_instance("\"passing\"");
    (void)close(mock);
    await_instance("refused");
    server_finish();
}
END_TEST

static atomic_uint resolved_last_byte;

/* Gives a forbidden loopback address first, and then the one that the test has chosen. */
static sdb_status resolve_to_mocks(const char *host, uint16_t port, struct net_address *out,
                                   size_t max, size_t *out_count)
{
    if (strcmp(host, "app.test") != 0 || max < 2 || !resolved_last_byte)
        return FAIL(SDB_IO, "cannot resolve it");
    out[0] = (struct net_address){{127, 0, 0, 2}, port, false};
    out[1] = (struct net_address){{127, 0, 0, (uint8_t)resolved_last_byte}, port, false};
    *out_count = 2;
    return SDB_OK;
}

START_TEST(probes_go_only_to_allowed_addresses)
{
    uint16_t port = 0;
    struct pollfd forbidden = {open_mock(2, &port), POLLIN, 0};
    const int allowed = open_mock(3, &port);
    const struct running_service *running;
    char body[200];

    server_start(NULL, "outbound.allow = 127.0.0.3");
    for (running = served.server->parts->services; running->service != &sdb__service_discovery;)
        running++;
    sdb__outbound_set_resolver(((struct discovery *)running->state)->checker.outbound,
                               resolve_to_mocks);
    (void)snprintf(body, sizeof body, "{\"address\":\"127.0.0.2\",\"port\":%u,"
                   "\"check\":{\"tcp\":true}}", port);
    EXPECT(call("PUT /v1/services/web/a", body), 403, "outbound.allow");
    resolved_last_byte = 0;
    register_with_check("tcp", "app.test", port, "\",\"failures\":1");
    await_instance("cannot resolve it");
    resolved_last_byte = 3;
    await_instance("\"passing\"");
    ck_assert_int_eq(poll(&forbidden, 1, 0), 0);
    resolved_last_byte = 2; /* the name is bound to another address */
    await_instance("not allowed by the setting outbound.allow");
    ck_assert_int_eq(poll(&forbidden, 1, 0), 0);
    server_finish();
    (void)close(allowed);
    (void)close(forbidden.fd);
}
END_TEST

/* ---- the client --------------------------------------------------------------------------- */

static sdb_instances *next_list(sdb_discovery *discovery, sdb_instances *list)
{
    const uint64_t version = list->version;

    sdb_instances_free(list);
    OK(sdb_discovery_get(discovery, version, 15000, &list));
    return list;
}

START_TEST(the_client_follows_changes_and_outlasts_the_server)
{
    sdb_client_options client = {.size = sizeof client};
    const sdb_discovery_options options = {.size = sizeof options, .client = &client, .tag = "a&b"};
    sdb_discovery *web;
    sdb_instances *list, *unused;
    char listen[100];

    server_start(NULL, "");
    OK(sdb_discovery_open(served.url, "web", &options, &web));
    SAYS(sdb_discovery_get(web, 0, 15000, &list), SDB_DENIED, "token");
    sdb_discovery_close(web);
    client.token = READER;
    OK(sdb_discovery_open(served.url, "web", &options, &web));
    OK(sdb_discovery_get(web, 0, 15000, &list));
    ck_assert(!list->count && !list->is_stale);
    IS(sdb_discovery_get(web, list->version, 1, &unused), SDB_TIMEOUT);
    EXPECT(call("PUT /v1/services/web/b", PLAIN "}"), 200, "");
    EXPECT(call("PUT /v1/services/web/a", PLAIN ",\"tags\":[\"a&b\"],\"meta\":{\"k\":\"v\"}}"),
           200, "");
    list = next_list(web, list);
    ck_assert(list->count == 1 && list->instances[0]->port == 80 && list->instances[0]->is_healthy);
    OK(server_stop());
    list = next_list(web, list);
    ck_assert(list->is_stale && list->count == 1 && list->instances[0]->meta_count == 1);
    (void)snprintf(listen, sizeof listen, "listen = %s", served.url + strlen("http://"));
    server_start(served.db, listen);
    list = next_list(web, list);
    ck_assert(!list->is_stale);
    sdb_discovery_close(web);
    ck_assert_str_eq(list->instances[0]->tags[0], "a&b");
    ck_assert_str_eq(list->instances[0]->meta_values[0], "v");
    sdb_instances_free(list);
    IS(sdb_discovery_open(served.url, "Web", NULL, &web), SDB_INVALID);
    server_finish();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("discovery");
    TCase *server = tcase_create("server");

    tcase_set_timeout(server, 20);
    tcase_add_test(server, instances_are_stored_filtered_and_limited);
    tcase_add_test(server, bad_registrations_are_refused);
    tcase_add_test(server, watches_wake_for_their_own_service_only);
    tcase_add_test(server, health_changes_at_the_thresholds);
    tcase_add_test(server, probes_go_only_to_allowed_addresses);
    tcase_add_test(server, the_client_follows_changes_and_outlasts_the_server);
    suite_add_tcase(suite, server);
    add_outbound_tests(suite);
    add_dns_tests(suite);
    return suite_run(suite);
}
