/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fanout_cases.c: published messages between three simulated nodes
 * (services/cluster/peer/fanout.h).
 */
#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "services/cluster/peer/fanout.h"
#include "tests/engine/net/net_cases.h"

enum { NODES = 3, BUFFER_BYTES = 100000, PAYLOAD_BYTES = 1000 };

static struct net_sim *sim;

static struct fanout_node {
    struct net_loop *loop;
    struct peer_transport *transport;
    struct fanout *fanout;
    struct peer_node self;
    uint32_t published, last[NODES], received[NODES]; /* the last two by publisher */
} nodes[NODES];

static void receive(void *context, sdb_slice name, sdb_slice payload)
{
    struct fanout_node *node = context;
    size_t publisher = *(const uint8_t *)name.data;

    ck_assert(name.size == 1 && payload.size == PAYLOAD_BYTES && &nodes[publisher] != node);
    ck_assert_uint_gt(get_u32(payload.data), node->last[publisher]);
    node->last[publisher] = get_u32(payload.data);
    node->received[publisher]++;
}

static void set_targets(size_t index, size_t count)
{
    const struct peer_node targets[] = {nodes[(index + 1) % NODES].self,
                                        nodes[(index + 2) % NODES].self};

    MUST(sdb__fanout_set_targets(nodes[index].fanout, targets, count));
}

static void start_node(size_t index)
{
    struct fanout_node *node = &nodes[index];
    const struct peer_options options = {
        .listen = node->self.address, .node_id = node->self.id, .cluster_id = 1};

    MUST(sdb__netsim_add_host(sim, NULL, &node->self.address, &node->loop));
    MUST(sdb__peer_open(node->loop, &options, &node->transport));
    MUST(sdb__fanout_open(node->loop, &sdb__mem_default, node->transport, BUFFER_BYTES,
                          &node->fanout));
    sdb__fanout_listen(node->fanout, FANOUT_ROOM, receive, node);
    set_targets(index, 2);
}

static void kill_node(size_t index)
{
    sdb__fanout_close(nodes[index].fanout);
    sdb__peer_close(nodes[index].transport);
    sdb__loop_free(nodes[index].loop);
}

static void start_nodes(uint32_t resets_per_million)
{
    const struct net_sim_faults faults = {
        .max_delay_ns = 2 * NET_MS, .max_segment = 3000, .resets_per_million = resets_per_million};

    MUST(sdb__netsim_new(NULL, net_seed, &sim));
    sdb__netsim_set_faults(sim, &faults);
    for (size_t i = 0; i < NODES; i++)
        nodes[i] = (struct fanout_node){
            .self = {.id = i + 1, .address = {{127, 0, 0, (uint8_t)(i + 1)}, 7, false}}};
    for (size_t i = 0; i < NODES; i++) start_node(i);
}

static void stop_nodes(void)
{
    for (size_t i = 0; i < NODES; i++) kill_node(i);
    sdb__netsim_free(sim);
}

static bool publish(size_t index)
{
    uint8_t name = (uint8_t)index, payload[PAYLOAD_BYTES] = {0};
    struct fanout_node *node = &nodes[index];
    sdb_status status = sdb__fanout_admit(node->fanout, 1 + sizeof payload);

    if (status == SDB_BUSY) return false;
    MUST(status);
    put_u32(payload, ++node->published);
    MUST(sdb__fanout_publish(node->fanout, FANOUT_ROOM, (sdb_slice){&name, 1},
                             (sdb_slice){payload, sizeof payload}));
    return true;
}

START_TEST(messages_arrive_once_and_in_order_despite_resets)
{
    uint64_t random = net_seed;

    start_nodes(20000);
    for (unsigned i = 0; i < suite_count(1000, 30000); i++) {
        while (!publish(random_below(&random, NODES))) sdb__netsim_run(sim, NET_MS);
        if (i % 4 == 0) sdb__netsim_run(sim, NET_MS);
    }
    sdb__netsim_run(sim, 30 * NET_SECOND);
    for (size_t i = 0; i < NODES; i++) {
        ck_assert_uint_gt(nodes[i].published, 100);
        ck_assert_uint_gt(sdb__peer_stats(nodes[i].transport)->connections_lost, 0);
        ck_assert_uint_eq(sdb__fanout_stats(nodes[i].fanout)->buffered_bytes, 0);
        for (size_t j = 0; j < NODES; j++)
            ck_assert_uint_eq(nodes[j].received[i], i == j ? 0 : nodes[i].published);
    }
    stop_nodes();
}

START_TEST(a_stalled_node_first_blocks_publishers_and_then_misses_messages)
{
    const struct fanout_stats *stats;

    start_nodes(0);
    stats = sdb__fanout_stats(nodes[0].fanout);
    ck_assert_int_eq(sdb__fanout_admit(nodes[0].fanout, BUFFER_BYTES + 1), SDB_LIMIT);
    sdb__netsim_pause(nodes[2].loop, true);
    while (publish(0)) sdb__netsim_run(sim, NET_MS);
    ck_assert(nodes[0].published < 100 && !stats->dropped);
    sdb__netsim_run(sim, 6 * NET_SECOND); /* the connection times out */
    for (int i = 0; i < 300; i++) {
        ck_assert(publish(0) && stats->buffered_bytes < BUFFER_BYTES + 100);
        sdb__netsim_run(sim, NET_MS);
    }
    sdb__netsim_pause(nodes[2].loop, false);
    sdb__netsim_run(sim, 10 * NET_SECOND);
    ck_assert_uint_eq(nodes[1].received[0], nodes[0].published);
    ck_assert_uint_eq(nodes[2].last[0], nodes[0].published);
    ck_assert(stats->dropped == 300 && nodes[2].received[0] + 300 >= nodes[0].published);
    stop_nodes();
}

START_TEST(the_buffer_is_bounded_even_without_admission)
{
    static const uint8_t payload[PAYLOAD_BYTES];

    start_nodes(0);
    for (int i = 0; i < 500; i++)
        MUST(sdb__fanout_publish(nodes[0].fanout, FANOUT_REDIS, (sdb_slice){0},
                                 (sdb_slice){payload, sizeof payload}));
    ck_assert_uint_lt(sdb__fanout_stats(nodes[0].fanout)->buffered_bytes, 2 * BUFFER_BYTES + 2000);
    sdb__netsim_run(sim, NET_SECOND);
    ck_assert_uint_eq(sdb__fanout_stats(nodes[0].fanout)->buffered_bytes, 0);
    stop_nodes();
}

START_TEST(restarts_neither_repeat_nor_block_messages)
{
    start_nodes(0);
    ck_assert(publish(0) && publish(1));
    sdb__netsim_run(sim, NET_SECOND);
    MUST(sdb__netsim_partition(sim, &nodes[1].self.address, &nodes[0].self.address));
    ck_assert(publish(0)); /* delivered, but its acknowledgement is lost */
    sdb__netsim_run(sim, 100 * NET_MS);
    kill_node(1);
    sdb__netsim_heal(sim);
    sdb__netsim_run(sim, 100 * NET_MS);
    start_node(1);
    ck_assert(publish(0) && publish(1));
    sdb__netsim_run(sim, 10 * NET_SECOND);
    ck_assert(nodes[1].received[0] == 3 && nodes[0].received[1] == 2);

    set_targets(0, 1);
    ck_assert(publish(0));
    set_targets(0, 2);
    ck_assert(publish(0));
    sdb__netsim_run(sim, NET_SECOND);
    ck_assert(nodes[1].received[0] == 5 && nodes[2].received[0] == 4 && nodes[2].last[0] == 5);
    stop_nodes();
}

static void ignore(void *context, const struct peer_node *from, const uint8_t *data, size_t size)
{
    (void)context;
    (void)from;
    (void)data;
    (void)size;
}

static void check_bounds(void *context, sdb_slice name, sdb_slice payload)
{
    ck_assert(name.size + payload.size <= 6 && payload.data == (const char *)name.data + name.size);
    ++*(size_t *)context;
}

START_TEST(malformed_messages_are_ignored)
{
    uint64_t random = net_seed;
    size_t delivered = 0;

    start_nodes(0);
    sdb__fanout_listen(nodes[0].fanout, FANOUT_ROOM, check_bounds, &delivered);
    sdb__peer_open_channel(nodes[1].transport, PEER_CHANNEL_PUBSUB,
                           &(struct peer_channel_options){.message = ignore});
    for (unsigned i = 0; i < suite_count(5000, 500000); i++) {
        static const uint8_t fields[] = {0, 1, 9, 17, 25, 29, 30};
        uint8_t bytes[40] = {0};

        for (size_t j = 0; j < sizeof fields; j++)
            bytes[fields[j]] = (uint8_t)(random_next(&random) % 3);
        if (i % 2) bytes[random_below(&random, sizeof bytes)] = (uint8_t)random_next(&random);
        MUST(sdb__peer_send(nodes[1].transport, PEER_CHANNEL_PUBSUB, &nodes[0].self, bytes,
                            random_below(&random, sizeof bytes + 1)));
        if (i % 500 == 0 && publish(0)) sdb__netsim_run(sim, 3 * NET_SECOND);
    }
    ck_assert_uint_gt(delivered, 0);
    stop_nodes();
}

void add_fanout_cases(TCase *cases)
{
    tcase_add_test(cases, messages_arrive_once_and_in_order_despite_resets);
    tcase_add_test(cases, a_stalled_node_first_blocks_publishers_and_then_misses_messages);
    tcase_add_test(cases, the_buffer_is_bounded_even_without_admission);
    tcase_add_test(cases, restarts_neither_repeat_nor_block_messages);
    tcase_add_test(cases, malformed_messages_are_ignored);
}
