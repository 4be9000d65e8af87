/* SPDX-License-Identifier: Apache-2.0 */
/* datagram_cases.c: UDP sockets on each back end, and their simulated faults. */
#include "engine/net/datagram.h"
#include "tests/engine/net/net_cases.h"

static struct net_datagram_socket *server, *client;
static uint8_t payload[NET_DATAGRAM_MAX + 1];
static size_t replies, reply_size, out_of_order;

static void echo(void *context, const struct net_address *from, const uint8_t *data, size_t size)
{
    (void)context;
    MUST(sdb__datagram_send(server, from, data, size));
    if (size != 1) return;
    sdb__datagram_close(server);
    server = NULL;
}

static void count(void *context, const struct net_address *from, const uint8_t *data, size_t size)
{
    (void)context;
    ck_assert_uint_eq(from->port, world.address.port);
    ck_assert_mem_eq(data, payload, size);
    out_of_order += size < reply_size;
    reply_size = size;
    replies++;
}

static void open_sockets(enum world_kind kind)
{
    struct net_datagram_options options = {.received = echo};

    for (size_t i = 0; i < sizeof payload; i++) payload[i] = (uint8_t)(i * 7);
    replies = reply_size = out_of_order = 0;
    world_open(kind, net_seed, 0);
    options.address = world.address;
    MUST(sdb__datagram_open(world.server, &options, &server));
    world.address = *sdb__datagram_address(server);
    options.address.port = 0;
    options.received = count;
    MUST(sdb__datagram_open(world.client, &options, &client));
}

START_TEST(datagrams_of_every_size_are_echoed)
{
    static const size_t sizes[] = {0, 512, NET_DATAGRAM_MAX, 1};
    struct net_datagram_options options = {.received = echo};

    open_sockets((enum world_kind)_i);
    options.address = world.address;
    ck_assert_int_eq(sdb__datagram_open(world.server, &options, &server), SDB_BUSY);
    ck_assert_int_eq(sdb__datagram_send(client, &world.address, payload, sizeof payload),
                     SDB_LIMIT);
    for (size_t i = 0; i < COUNT_OF(sizes); i++) {
        MUST(sdb__datagram_send(client, &world.address, payload, sizes[i]));
        RUN_UNTIL(replies == i + 1);
        ck_assert_uint_eq(reply_size, sizes[i]);
    }
    ck_assert_ptr_null(server); /* it closed itself in its callback */
    MUST(sdb__datagram_open(world.server, &options, &server));
    MUST(sdb__datagram_send(client, &world.address, payload, 9)); /* undelivered at the end */
    world_close();
}

static void send_many(const struct net_sim_faults *faults)
{
    replies = 0;
    sdb__netsim_set_faults(world.sim, faults);
    for (size_t i = 0; i < 400; i++)
        MUST(sdb__datagram_send(client, &world.address, payload, 2 + i));
    sdb__netsim_run(world.sim, NET_SECOND);
}

START_TEST(simulated_datagrams_are_reordered_lost_and_duplicated)
{
    open_sockets(WORLD_SIMULATED);
    send_many(&(struct net_sim_faults){.max_delay_ns = NET_MS});
    ck_assert(replies == 400 && out_of_order);
    send_many(&(struct net_sim_faults){.drops_per_million = 500000});
    ck_assert(replies > 40 && replies < 200);
    send_many(&(struct net_sim_faults){.duplicates_per_million = 1000000});
    ck_assert_uint_eq(replies, 1600);
    MUST(sdb__netsim_partition(world.sim, &world.address, &world.client_address));
    send_many(&(struct net_sim_faults){0});
    sdb__netsim_heal(world.sim);
    sdb__netsim_run(world.sim, NET_SECOND);
    ck_assert_uint_eq(replies, 0);
    world_close();
}

void add_datagram_cases(TCase *cases)
{
    tcase_add_loop_test(cases, datagrams_of_every_size_are_echoed, 0, WORLD_KINDS);
    tcase_add_test(cases, simulated_datagrams_are_reordered_lost_and_duplicated);
}
