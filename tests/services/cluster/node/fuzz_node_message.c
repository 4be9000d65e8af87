/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_node_message.c: arbitrary messages between nodes.
 *
 * The input is a series of messages, each after a size byte. Each must encode to the same bytes if
 * it decodes. If one does, all go to a running node, from a peer that is authenticated but no
 * member. The node leads a cluster of one, or is joining cluster 7 if the first message is a reply
 * to a join. It may fail, but must not crash or leak. 8 bytes of 0xEE stand for its id.
 */
#include "engine/base/bytes.h"
#include "index/kv/core/format_level.h"
#include "services/cluster/node/node_codec.h"
#include "tests/services/cluster/node/node_fixture.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static sdb_slice next_message(sdb_slice *input)
{
    const uint8_t *bytes = input->data;
    const size_t size = bytes[0] < input->size ? bytes[0] : input->size - 1;

    *input = (sdb_slice){bytes + 1 + size, input->size - 1 - size};
    return (sdb_slice){bytes + 1, size};
}

static bool round_trips(sdb_slice bytes)
{
    static struct member_table table;
    struct node_message message;
    struct buffer again = {0};

    if (sdb__node_message_decode(bytes, &table, &message) != SDB_OK) return false;
    SUCCEEDS(sdb__node_message_encode(&sdb__mem_default, &message, &again));
    SUCCEEDS(sdb__buffer_append(&sdb__mem_default, &again, message.data.data, message.data.size));
    REQUIRE(compare_bytes(again.data, again.size, bytes.data, bytes.size) == 0);
    sdb__buffer_done(&sdb__mem_default, &again);
    return true;
}

static void ignore(void *context, const struct peer_node *from, const uint8_t *data, size_t size)
{
    (void)context;
    (void)from;
    (void)data;
    (void)size;
}

static void deliver(struct peer_transport *transport, sdb_slice message)
{
    const struct peer_node *to = sdb__peer_self(hosts[0].transport);
    uint8_t bytes[256] = {0};
    bool is_join;

    memcpy(bytes, message.data, message.size);
    for (size_t i = 0; i + 8 <= message.size; i++)
        if (get_u64(bytes + i) == UINT64_C(0xEEEEEEEEEEEEEEEE)) put_u64(bytes + i, to->id);
    is_join = bytes[1] == MESSAGE_JOIN || bytes[1] == MESSAGE_JOIN_REPLY;
    (void)sdb__peer_send(transport, is_join ? PEER_CHANNEL_JOIN : PEER_CHANNEL_RAFT, to, bytes,
                         message.size);
    sdb__netsim_run(network, 5 * NET_MS);
}

/* Without this statement, the node would drop most messages unread. */
static void state_level(struct peer_transport *transport)
{
    const struct node_message message = {.type = MESSAGE_FEATURES, .id = FORMAT_LEVEL_CURRENT,
                                         .offset = FORMAT_LEVEL_CURRENT};
    struct buffer bytes = {0};

    SUCCEEDS(sdb__node_message_encode(&sdb__mem_default, &message, &bytes));
    deliver(transport, (sdb_slice){bytes.data, bytes.size});
    sdb__buffer_done(&sdb__mem_default, &bytes);
}

static void send_to_node(sdb_slice input)
{
    const struct peer_channel_options channel = {.message = ignore, .allows_joining = true};
    struct peer_options options = {.node_id = 2};
    struct host *peer = &hosts[1];

    cluster_open(1);
    if (input.size > 2 && ((const uint8_t *)input.data)[2] == MESSAGE_JOIN_REPLY)
        host_join(&hosts[0], peer);
    else
        cluster_form(1);
    options.listen = peer->address;
    options.cluster_id = status_of(&hosts[0])->cluster_id ? status_of(&hosts[0])->cluster_id : 7;
    SUCCEEDS(sdb__netsim_add_host(network, NULL, &peer->address, &peer->loop));
    SUCCEEDS(sdb__peer_open(peer->loop, &options, &peer->transport));
    for (int number = PEER_CHANNEL_JOIN; number <= PEER_CHANNEL_SNAPSHOT; number++)
        sdb__peer_open_channel(peer->transport, (enum peer_channel)number, &channel);
    state_level(peer->transport);
    for (unsigned count = 0; input.size && count < 16; count++)
        deliver(peer->transport, next_message(&input));
    sdb__netsim_run(network, 2 * NET_MS * HEARTBEAT_MS);
    cluster_close();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    bool has_valid = false;

    for (sdb_slice input = {data, size}; input.size;)
        has_valid |= round_trips(next_message(&input));
    if (has_valid) send_to_node((sdb_slice){data, size});
    return 0;
}
