/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_net.c: tests of engine/net and services/cluster/peer. This file has addresses, URLs and
 * timers.
 */
#include "engine/base/clock.h"
#include "engine/net/url.h"
#include "tests/engine/net/net_cases.h"

uint64_t net_seed;

START_TEST(addresses_round_trip_and_bad_ones_are_refused)
{
    static const char *const good[] = {"127.0.0.1:0", "127.9.9.9:65535", "[::1]:80",
                                       "[::ffff:127.0.0.1]:1"};
    static const char *const bad[] = {"", ":", "80", ":80", "127.0.0.1", "127.0.0.1:", "::1:80",
                                      "127.0.0.1:65536", "127.0.0.1:-1", "[127.0.0.1]:80", "[:80",
                                      "name:80", "127.1:80"};
    char text[NET_ADDRESS_TEXT_MAX];
    struct net_address address;

    for (size_t i = 0; i < COUNT_OF(good); i++) {
        MUST(sdb__address_parse(good[i], &address));
        ck_assert_str_eq(sdb__address_format(&address, text), good[i]);
        ck_assert(sdb__address_is_loopback(&address));
    }
    for (size_t i = 0; i < COUNT_OF(bad); i++)
        ck_assert_msg(sdb__address_parse(bad[i], &address) == SDB_INVALID, "%s", bad[i]);
    MUST(sdb__address_parse("0.0.0.0:80", &address));
    ck_assert(!sdb__address_is_loopback(&address));
    MUST(sdb__address_parse("[::]:80", &address));
    ck_assert(!sdb__address_is_loopback(&address));
}

START_TEST(urls_are_split_or_refused)
{
    static const char *const bad[] = {"", "ftp://h/", "http://", "http://:80", "http://u:p@h/",
                                      "http://h:65536", "http://h:8x", "http://[::1", "http://[h]",
                                      "http://[::1]x", "http://h/a b", "http://h/\r\n",
                                      "http://h\\@i/", "http://h%41/"};
    struct url url;

    MUST(sdb__url_parse("HTTPS://Host.Test/a/b?c=d#e", &url));
    ck_assert(url.is_secure && !url.is_websocket && url.port == 443);
    ck_assert_str_eq(url.authority, "host.test");
    ck_assert(url.target_size == 8 && strncmp(url.target, "/a/b?c=d", 8) == 0);
    MUST(sdb__url_parse("ws://[::1]:8080", &url));
    ck_assert(url.is_websocket && url.target_size == 0);
    ck_assert_str_eq(url.host, "::1");
    ck_assert_str_eq(url.authority, "[::1]:8080");
    for (size_t i = 0; i < COUNT_OF(bad); i++)
        ck_assert_msg(sdb__url_parse(bad[i], &url) == SDB_INVALID, "%s", bad[i]);
}

START_TEST(queries_are_decoded)
{
    const char *query = "&a=1+2%2B&flag&%62=x%00y&a=2&bad=%4&e=";
    char all[256], encoded[3 * sizeof all + 1], value[8];
    size_t size;

    MUST(sdb__url_query_get(query, "a", value, sizeof value, NULL));
    ck_assert_str_eq(value, "1 2+");
    MUST(sdb__url_query_get(query, "flag", value, 1, &size));
    ck_assert_uint_eq(size, 0);
    MUST(sdb__url_query_get(query, "b", value, sizeof value, &size));
    ck_assert(size == 3 && memcmp(value, "x\0y", 4) == 0);
    ck_assert_int_eq(sdb__url_query_get(query, "b", value, sizeof value, NULL), SDB_INVALID);
    ck_assert_int_eq(sdb__url_query_get(query, "bad", value, sizeof value, NULL), SDB_INVALID);
    ck_assert_int_eq(sdb__url_query_get(query, "a", value, 4, NULL), SDB_LIMIT);
    ck_assert_int_eq(sdb__url_query_get(query, "fla", value, sizeof value, NULL), SDB_NOTFOUND);
    for (size_t i = 0; i < sizeof all; i++) all[i] = (char)i;
    size = sdb__url_encode(all, sizeof all, encoded);
    MUST(sdb__url_decode(encoded, size, true, encoded, &size));
    ck_assert(size == sizeof all && memcmp(encoded, all, size) == 0);
}

static struct model_timer {
    struct net_timer timer;
    uint64_t due_ns, order; /* `order` is 0 while it is stopped */
} timers[50];

static void fire(void *context)
{
    struct model_timer *fired = context;

    ck_assert(fired->order && fired->due_ns <= sdb__loop_now_ns(world.server));
    for (size_t i = 0; i < COUNT_OF(timers); i++)
        ck_assert(!timers[i].order || timers[i].due_ns > fired->due_ns ||
                  (timers[i].due_ns == fired->due_ns && timers[i].order >= fired->order));
    fired->order = 0;
}

START_TEST(timers_fire_in_order_like_a_model)
{
    uint64_t random = net_seed;

    world_open(WORLD_SIMULATED, net_seed, 0);
    for (unsigned step = 1; step < suite_count(5000, 500000); step++) {
        struct model_timer *chosen = &timers[random_below(&random, COUNT_OF(timers))];
        uint64_t delay_ns = random_below(&random, 40) * NET_MS, action = random_below(&random, 8);

        chosen->timer.run = fire;
        chosen->timer.context = chosen;
        if (action == 0) {
            sdb__netsim_run(world.sim, 2 * NET_MS + 5000);
            for (size_t i = 0; i < COUNT_OF(timers); i++)
                ck_assert(!timers[i].order ||
                          timers[i].due_ns + 2000 > sdb__netsim_now_ns(world.sim));
        } else if (action == 1) {
            sdb__timer_stop(world.server, &chosen->timer);
            chosen->order = 0;
        } else {
            sdb__timer_start(world.server, &chosen->timer, delay_ns);
            chosen->due_ns = sdb__netsim_now_ns(world.sim) + delay_ns;
            chosen->order = step;
        }
    }
    for (size_t i = 0; i < COUNT_OF(timers); i++) sdb__timer_stop(world.server, &timers[i].timer);
    world_close();
}

static void add_basic_cases(TCase *cases)
{
    tcase_add_test(cases, addresses_round_trip_and_bad_ones_are_refused);
    tcase_add_test(cases, urls_are_split_or_refused);
    tcase_add_test(cases, queries_are_decoded);
    tcase_add_test(cases, timers_fire_in_order_like_a_model);
}

static void add_part(Suite *suite, const char *name, void (*add)(TCase *cases))
{
    TCase *cases = tcase_create(name);

    tcase_set_timeout(cases, 120);
    add(cases);
    suite_add_tcase(suite, cases);
}

int main(void)
{
    Suite *suite = suite_create("net");

    net_seed = suite_seed("test_net", 1);
    add_part(suite, "basics", add_basic_cases);
    add_part(suite, "streams", add_stream_cases);
    add_part(suite, "server", add_http_server_cases);
    add_part(suite, "client", add_http_client_cases);
    add_part(suite, "websocket", add_websocket_cases);
    add_part(suite, "datagrams", add_datagram_cases);
    add_part(suite, "peer", add_peer_cases);
    add_part(suite, "fanout", add_fanout_cases);
    return suite_run(suite);
}
