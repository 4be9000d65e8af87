/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_peer.c: arbitrary bytes to the transport between nodes.
 *
 * The first byte chooses their role: a client's handshake, a server's handshake, or frames after a
 * valid handshake. A fuzzer has no secret, so no message may ever be delivered.
 */
#include "services/cluster/peer/peer_protocol.h"
#include "tests/engine/net/net_fixture.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct peer_secret secret = {"a secret", 8};

static void on_message(void *context, const struct peer_node *from, const uint8_t *data,
                       size_t size)
{
    (void)context;
    (void)from;
    (void)data;
    (void)size;
    world_require(false, "no forged message is delivered");
}

static struct peer_transport *open_transport(struct net_loop *loop)
{
    const struct peer_channel_options channel = {.message = on_message, .max_message = 200};
    const struct peer_options options = {.allocator = &world.allocator,
                                         .listen = world.address,
                                         .node_id = 1,
                                         .cluster_id = 1,
                                         .secret = secret.bytes,
                                         .secret_size = secret.size};
    struct peer_transport *transport;

    MUST(sdb__peer_open(loop, &options, &transport));
    sdb__peer_open_channel(transport, PEER_CHANNEL_JOIN, &channel);
    return transport;
}

static void authenticate(struct raw_peer *peer, const struct peer_transport *transport)
{
    const struct peer_hello hello = {.cluster_id = 1, .sender = {.id = 2}};
    struct peer_transcript transcript = {0};
    uint8_t proof[PEER_PROOF_SIZE];

    sdb__peer_hello_encode(&hello, transcript.client);
    sdb__stream_write(peer->stream, transcript.client, PEER_HELLO_SIZE);
    RUN_UNTIL(peer->input.size == PEER_HELLO_SIZE);
    memcpy(transcript.server, peer->input.data, PEER_HELLO_SIZE);
    world_require(sdb__peer_derive(&secret, &transcript, LABEL_CLIENT_PROOF, proof), "HMAC");
    sdb__stream_write(peer->stream, proof, sizeof proof);
    RUN_UNTIL(sdb__peer_stats(transport)->connections);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct peer_transport *transport;
    struct canned_server server;
    struct raw_peer peer = {0};

    if (!size) return 0;
    world_open(WORLD_SIMULATED, 1, 3 + size / 10);
    transport = open_transport(data[0] % 3 == 1 ? world.client : world.server);
    if (data[0] % 3 == 1) {
        server = (struct canned_server){.reply = data + 1, .size = size - 1};
        canned_listen(&server);
        MUST(sdb__peer_send(transport, PEER_CHANNEL_JOIN,
                            &(struct peer_node){.address = world.address}, "", 0));
    } else {
        raw_connect(&peer);
        if (data[0] % 3 == 2) authenticate(&peer, transport);
        sdb__stream_write(peer.stream, data + 1, size - 1);
    }
    sdb__netsim_run(world.sim, 10 * NET_SECOND);
    world_require(!peer.stream && !sdb__peer_stats(transport)->connections, "the connection ends");
    raw_done(&peer);
    sdb__peer_close(transport);
    world_close();
    return 0;
}
