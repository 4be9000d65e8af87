/* SPDX-License-Identifier: Apache-2.0 */
/* peer_cases.c: the transport between nodes (services/cluster/peer). */
#include <unistd.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/net/tls.h"
#include "services/cluster/peer/peer_protocol.h"
#include "tests/engine/net/net_cases.h"

enum { SMALL = PEER_CHANNEL_RAFT, BULK = PEER_CHANNEL_SNAPSHOT, RAW = PEER_CHANNEL_HTTP };

static struct test_node {
    struct peer_transport *transport;
    struct peer_options options;
    struct peer_node self, last_sender;
    bool echoes;
    size_t received, losses, drains, warnings;
    uint32_t last_number;
    enum peer_loss loss;
    char reason[300], warning[300];
    struct raw_peer raw;
} a, b; /* `a` is on the client host, and `b` on the server host */

static uint8_t payload[300000];

static void on_message(void *context, const struct peer_node *from, const uint8_t *data,
                       size_t size)
{
    struct test_node *node = context;

    node->received++;
    node->last_sender = *from;
    if (size >= 4) {
        if (!a.losses && !b.losses) ck_assert_uint_eq(get_u32(data), node->last_number + 1);
        node->last_number = get_u32(data);
        ck_assert(memcmp(data + 4, payload, size - 4) == 0);
    }
    if (node->echoes) MUST(sdb__peer_send(node->transport, PEER_CHANNEL_RAFT, from, data, size));
}

static void on_lost(void *context, const struct peer_node *peer, enum peer_loss loss,
                    const char *reason)
{
    struct test_node *node = context;

    (void)peer;
    node->losses++;
    node->loss = loss;
    (void)snprintf(node->reason, sizeof node->reason, "%s", reason);
}

static void on_drained(void *context, const struct peer_node *peer)
{
    (void)peer;
    ((struct test_node *)context)->drains++;
}

static void on_warning(void *context, const char *message)
{
    struct test_node *node = context;

    node->warnings++;
    (void)snprintf(node->warning, sizeof node->warning, "%s", message);
}

static void on_accepted(void *context, const struct peer_node *from, struct net_stream *stream)
{
    struct test_node *node = context;

    node->last_sender = *from;
    raw_adopt(&node->raw, stream);
    raw_send(&node->raw, "welcome");
}

static sdb_status try_start(struct test_node *node)
{
    struct peer_channel_options channel = {
        .message = on_message, .lost = on_lost, .drained = on_drained, .context = node};
    sdb_status status =
        sdb__peer_open(node == &a ? world.client : world.server, &node->options, &node->transport);

    if (status != SDB_OK) return status;
    node->self = *sdb__peer_self(node->transport);
    sdb__peer_open_channel(node->transport, PEER_CHANNEL_RAFT, &channel);
    channel.max_queued = 1;
    sdb__peer_open_channel(node->transport, PEER_CHANNEL_SNAPSHOT, &channel);
    channel.allows_joining = true;
    sdb__peer_open_channel(node->transport, PEER_CHANNEL_JOIN, &channel);
    channel = (struct peer_channel_options){.accepted = on_accepted, .context = node};
    sdb__peer_open_channel(node->transport, PEER_CHANNEL_HTTP, &channel);
    return SDB_OK;
}

static void stop(struct test_node *node)
{
    sdb__peer_close(node->transport);
    node->transport = NULL;
}

static void prepare(enum world_kind kind, size_t max_segment)
{
    const struct peer_options options = {
        .cluster_id = 7, .secret = "open sesame", .secret_size = 11, .warn = on_warning};

    for (size_t i = 0; i < sizeof payload; i++) payload[i] = (uint8_t)(i % 251);
    world_open(kind, net_seed, max_segment);
    a = b = (struct test_node){.options = options};
    a.options.listen = b.options.listen = world.address;
    a.options.node_id = 1;
    a.options.context = &a;
    b.options.node_id = 2;
    b.options.context = &b;
    b.options.allocator = &world.allocator;
}

static void start_both(void)
{
    MUST(try_start(&a));
    MUST(try_start(&b));
    world.address = b.self.address;
}

static void finish(void)
{
    raw_done(&a.raw);
    raw_done(&b.raw);
    stop(&a);
    stop(&b);
    world_close();
}

static sdb_status send_numbered(struct test_node *from, int channel, uint32_t number, size_t size)
{
    uint8_t head[4];
    const struct peer_part parts[] = {{head, sizeof head}, {payload, size}};

    put_u32(head, number);
    return sdb__peer_send_parts(from->transport, (enum peer_channel)channel,
                                from == &a ? &b.self : &a.self, parts, 2);
}

static sdb_status send_empty(int channel)
{
    return sdb__peer_send(a.transport, (enum peer_channel)channel, &b.self, NULL, 0);
}

START_TEST(messages_arrive_in_order_and_replies_share_the_connection)
{
    uint64_t random = net_seed;

    prepare((enum world_kind)_i, 3000);
    start_both();
    b.echoes = true;
    for (uint32_t i = 1; i <= 100; i++) {
        MUST(send_numbered(&a, SMALL, i, random_below(&random, i % 25 ? 200 : sizeof payload)));
        if (i % 30 == 0) RUN_UNTIL(a.received == i);
    }
    MUST(send_empty(SMALL));
    RUN_UNTIL(a.received == 101);
    ck_assert(b.last_sender.id == 1 && b.last_sender.address.port == a.self.address.port);
    ck_assert_uint_eq(sdb__peer_stats(b.transport)->connections, 1);
    ck_assert_int_eq(sdb__peer_send(a.transport, PEER_CHANNEL_RAFT, &b.self, payload, 1 << 21),
                     SDB_LIMIT);
    ck_assert_int_eq(send_empty(PEER_CHANNEL_GOSSIP), SDB_INVALID);
    ck_assert_uint_eq(a.losses + b.losses, 0);

    stop(&b);
    RUN_UNTIL(a.losses == 1);
    ck_assert_int_eq(a.loss, PEER_RESET);
    MUST(send_empty(SMALL));
    RUN_UNTIL(a.losses == 2);
    ck_assert_int_eq(a.loss, PEER_REFUSED);
    finish();
}

START_TEST(nodes_that_connect_at_the_same_time_lose_nothing)
{
    prepare(WORLD_SIMULATED, 50);
    start_both();
    for (uint32_t i = 1; i <= 50; i++) {
        MUST(send_numbered(&a, SMALL, i, 10));
        MUST(send_numbered(&b, SMALL, i, 10));
        sdb__netsim_run(world.sim, NET_MS / 2);
    }
    sdb__netsim_run(world.sim, 60 * NET_SECOND);
    ck_assert(a.received == 50 && b.received == 50 && !a.losses && !b.losses);
    finish();
}

START_TEST(a_paused_channel_fills_its_queue_and_delays_no_other)
{
    uint32_t sent = 0;

    prepare(WORLD_SIMULATED, 0);
    start_both();
    sdb__peer_pause(b.transport, PEER_CHANNEL_SNAPSHOT, true);
    for (int i = 0; i < 100; i++) {
        sent += send_numbered(&a, BULK, sent + 1, 50000) == SDB_OK;
        sdb__netsim_run(world.sim, 200 * NET_MS);
    }
    ck_assert_uint_lt(sent, 20);
    ck_assert_int_eq(send_empty(BULK), SDB_BUSY);
    MUST(send_empty(SMALL));
    sdb__netsim_run(world.sim, 10 * NET_MS);
    ck_assert_uint_eq(b.received, 1);
    a.drains = 0;
    sdb__peer_pause(b.transport, PEER_CHANNEL_SNAPSHOT, false);
    RUN_UNTIL(b.received == sent + 1);
    ck_assert(a.drains && !a.losses && !sdb__peer_is_full(a.transport, PEER_CHANNEL_SNAPSHOT,
                                                          &b.self));
    finish();
}

START_TEST(silence_is_detected_and_attempts_back_off)
{
    prepare(WORLD_SIMULATED, 0);
    b.options.timeout_ns = NET_SECOND;
    start_both();
    MUST(send_empty(SMALL));
    sdb__netsim_run(world.sim, 30 * NET_SECOND);
    ck_assert_uint_eq(a.losses + b.losses, 0);
    MUST(sdb__netsim_partition(world.sim, &b.self.address, &a.self.address));
    sdb__netsim_run(world.sim, 1300 * NET_MS);
    ck_assert(a.losses == 1 && a.loss == PEER_BROKEN);
    MUST(send_empty(SMALL));
    RUN_UNTIL(a.losses == 2);
    ck_assert_int_eq(a.loss, PEER_UNREACHABLE);
    ck_assert_int_eq(send_empty(SMALL), SDB_IO);
    assert_contains(sdb_errmsg(), "127.0.0.1:80: no answer within 5000 ms");

    sdb__netsim_heal(world.sim);
    stop(&b);
    for (int i = 0; i < 5000; i++) {
        (void)send_empty(SMALL);
        sdb__netsim_run(world.sim, NET_MS);
    }
    ck_assert(a.losses > 10 && a.losses < 30);
    MUST(try_start(&b));
    sdb__netsim_run(world.sim, 500 * NET_MS);
    MUST(send_empty(SMALL));
    RUN_UNTIL(b.received == 2);
    finish();
}

static void assert_refused(enum peer_loss loss, const char *at_client, const char *at_server)
{
    for (size_t attempt = 1; attempt <= 2; attempt++) {
        MUST(send_empty(SMALL));
        sdb__netsim_run(world.sim, 3 * NET_SECOND);
        ck_assert_uint_eq(a.losses, attempt);
    }
    ck_assert_int_eq(a.loss, loss);
    assert_contains(a.reason, at_client);
    ck_assert_uint_eq(b.warnings, at_server != NULL);
    if (at_server) assert_contains(b.warning, at_server);
    ck_assert_uint_eq(b.received + b.losses, 0);
    finish();
}

START_TEST(strangers_are_refused_with_a_reason_at_both_ends)
{
    prepare(WORLD_SIMULATED, 20);
    a.options.cluster_id = 8;
    start_both();
    assert_refused(PEER_REJECTED, "another cluster (0000000000000007; this node's is",
                   "from 127.0.0.2: it belongs to another cluster (0000000000000008;");
    prepare(WORLD_SIMULATED, 20);
    a.options.secret_size = 0;
    start_both();
    assert_refused(PEER_REJECTED, "different cluster secret", "different cluster secret");
    prepare(WORLD_SIMULATED, 20);
    b.options.node_id = 1;
    start_both();
    b.self.id = 0;
    assert_refused(PEER_REJECTED, "has this node's id", "has this node's id");
    prepare(WORLD_SIMULATED, 20);
    start_both();
    b.self.id = 3;
    assert_refused(PEER_REFUSED, "is node 0000000000000002, not 0000000000000003", NULL);
    prepare(WORLD_SIMULATED, 20);
    MUST(try_start(&a));
    world_serve(NULL);
    b.self.address = world.address;
    assert_refused(PEER_REJECTED, "is an HTTP server", NULL);
}

START_TEST(a_joining_node_may_use_only_the_channels_that_allow_it)
{
    prepare(WORLD_SIMULATED, 0);
    a.options.cluster_id = 0;
    start_both();
    b.self.id = 0;
    MUST(send_empty(SMALL));
    MUST(send_empty(PEER_CHANNEL_JOIN));
    sdb__netsim_run(world.sim, NET_SECOND);
    ck_assert(b.received == 1 && b.last_sender.is_joining && a.loss == PEER_UNREACHABLE);
    sdb__peer_set_cluster_id(a.transport, 7);
    MUST(send_empty(SMALL));
    RUN_UNTIL(b.received == 2);
    ck_assert(!b.last_sender.is_joining && !b.warnings);
    finish();
}

/* Runs a client's side of the handshake by hand. A `transcript` that is filled in is replayed. */
static uint8_t shake_hands(struct raw_peer *peer, struct peer_transcript *transcript)
{
    const struct peer_secret secret = {"open sesame", 11};
    const struct peer_hello hello = {.channel = SMALL, .cluster_id = 7, .sender = a.self,
                                     .timeout_ms = 5000};
    bool is_replay = transcript->server[0];
    uint8_t proof[PEER_PROOF_SIZE];

    raw_connect(peer);
    sdb__peer_hello_encode(&hello, transcript->client);
    sdb__stream_write(peer->stream, transcript->client, PEER_HELLO_SIZE);
    RUN_UNTIL(peer->input.size == PEER_HELLO_SIZE);
    if (!is_replay) memcpy(transcript->server, peer->input.data, PEER_HELLO_SIZE);
    ck_assert(sdb__peer_derive(&secret, transcript, LABEL_CLIENT_PROOF, proof));
    sdb__stream_write(peer->stream, proof, sizeof proof);
    RUN_UNTIL(peer->input.size == PEER_HELLO_SIZE + PEER_VERDICT_SIZE);
    ck_assert_ptr_null(memmem(peer->input.data, peer->input.size, "sesame", 6));
    return peer->input.data[PEER_HELLO_SIZE];
}

START_TEST(replayed_proofs_and_frames_are_refused)
{
    const struct peer_secret secret = {"open sesame", 11};
    uint8_t frame[PEER_HEADER_SIZE + PEER_TAG_SIZE] = {0};
    struct peer_transcript transcript = {0};
    struct peer_signer signer = {0};

    prepare(WORLD_SIMULATED, 0);
    start_both();
    ck_assert_int_eq(shake_hands(&a.raw, &transcript), VERDICT_ACCEPTED);
    ck_assert(sdb__peer_signer_init(&signer, &secret, &transcript, LABEL_CLIENT_KEY));
    ck_assert(sdb__peer_sign(&signer, 0, NULL, 0, frame + PEER_HEADER_SIZE));
    sdb__peer_signer_done(&signer);
    for (int i = 0; i < 2; i++) sdb__stream_write(a.raw.stream, frame, sizeof frame);
    RUN_UNTIL(!a.raw.stream);
    ck_assert(b.received == 1 && b.loss == PEER_BROKEN);
    assert_contains(b.reason, "failed authentication");
    raw_done(&a.raw);
    ck_assert_int_eq(shake_hands(&a.raw, &transcript), VERDICT_WRONG_SECRET);
    raw_done(&a.raw);
    raw_exchange(&a.raw, "sdbP\2\0", 6);
    sdb__netsim_run(world.sim, NET_SECOND);
    assert_contains(b.warning, "version 2 of the cluster protocol, but this node uses 1");
    finish();
}

START_TEST(unauthenticated_connections_cost_bounded_memory_and_time)
{
    static struct raw_peer idle[2 * PEER_HANDSHAKES_MAX];
    size_t open = 0;

    prepare(WORLD_SIMULATED, 0);
    start_both();
    for (size_t i = 0; i < COUNT_OF(idle); i++) {
        raw_connect(&idle[i]);
        raw_send(&idle[i], "sdbP");
    }
    sdb__netsim_run(world.sim, NET_SECOND);
    for (size_t i = 0; i < COUNT_OF(idle); i++) open += idle[i].stream != NULL;
    ck_assert_uint_eq(open, PEER_HANDSHAKES_MAX);
    ck_assert_uint_lt(world.peak_bytes, 1 << 20);
    MUST(send_empty(SMALL));
    sdb__netsim_run(world.sim, 5 * NET_SECOND);
    ck_assert_uint_eq(b.received, 1);
    for (size_t i = 0; i < COUNT_OF(idle); i++) ck_assert_ptr_null(idle[i].stream);
    finish();
}

static void on_dialed(void *context, struct net_stream *stream, enum peer_loss loss,
                      const char *reason)
{
    if (stream)
        raw_adopt(&a.raw, stream);
    else
        on_lost(context, NULL, loss, reason);
}

START_TEST(raw_streams_are_handed_over_after_the_handshake)
{
    struct peer_connection *dial;

    prepare((enum world_kind)_i, 0);
    start_both();
    MUST(sdb__peer_dial(a.transport, PEER_CHANNEL_HTTP, &b.self, on_dialed, &a, &dial));
    sdb__peer_cancel_dial(dial);
    MUST(sdb__peer_dial(a.transport, PEER_CHANNEL_HTTP, &b.self, on_dialed, &a, &dial));
    RUN_UNTIL(a.raw.input.size == 7);
    ck_assert_str_eq(raw_text(&a.raw), "welcome");
    ck_assert_int_eq(send_empty(RAW), SDB_INVALID);

    world_serve(&(struct http_server_options){.has_no_listener = true});
    sdb__http_server_adopt(world.http, b.raw.stream);
    b.raw.stream = NULL;
    stop(&b);
    raw_send(&a.raw, "GET / HTTP/1.0\r\n\r\n");
    RUN_UNTIL(!a.raw.stream);
    assert_contains(raw_text(&a.raw), " 200 ");
    MUST(sdb__peer_dial(a.transport, PEER_CHANNEL_HTTP, &b.self, on_dialed, &a, &dial));
    RUN_UNTIL(a.losses);
    ck_assert_int_eq(a.loss, PEER_REFUSED);
    finish();
}

START_TEST(tls_is_used_by_both_nodes_or_by_neither)
{
    char path[] = "/tmp/sdb-tls-XXXXXX";
    const struct net_tls_options files = {path, path, path};
    struct net_tls *server, *client;

    write_identity(path);
    MUST(sdb__tls_new_server(NULL, &files, &server));
    MUST(sdb__tls_new_client(NULL, &files, &client));
    (void)unlink(path);
    for (int variant = 0; variant < 4; variant++) {
        prepare(WORLD_SIMULATED, 0);
        a.options.tls_name = variant == 1 ? NULL : "h";
        a.options.tls_server = variant == 2 ? NULL : server;
        a.options.tls_client = variant == 2 ? NULL : client;
        b.options.tls_server = variant == 3 ? NULL : server;
        b.options.tls_client = variant == 3 ? NULL : client;
        start_both();
        if (variant == 1) assert_refused(PEER_REJECTED, "IP address mismatch", "TLS failed");
        if (variant == 2) assert_refused(PEER_REJECTED, "TLS", "TLS failed");
        if (variant == 3) assert_refused(PEER_REJECTED, "TLS", "uses TLS, but this node does not");
        if (variant) continue;
        MUST(send_numbered(&a, SMALL, 1, 100000));
        RUN_UNTIL(b.received);
        finish();
    }
    sdb__tls_free(server);
    sdb__tls_free(client);
}

static uint64_t run_with_resets(void)
{
    uint64_t hash;

    prepare(WORLD_SIMULATED, 0);
    sdb__netsim_set_faults(world.sim, &(struct net_sim_faults){.max_delay_ns = NET_MS,
                                                               .max_segment = 100,
                                                               .resets_per_million = 10000});
    start_both();
    for (uint32_t i = 1; i <= 300; i++) {
        (void)send_numbered(i % 2 ? &a : &b, SMALL, (i + 1) / 2, 200);
        sdb__netsim_run(world.sim, 3 * NET_MS);
    }
    ck_assert(a.losses && a.received > 30 && b.received > 30);
    hash = sdb__netsim_hash(world.sim);
    finish();
    return hash;
}

START_TEST(a_run_with_resets_is_repeatable) { ck_assert(run_with_resets() == run_with_resets()); }

START_TEST(every_allocation_may_fail)
{
    bool has_failed = true;

    for (size_t failing = 1; has_failed; failing++) {
        prepare(WORLD_SIMULATED, 100);
        MUST(try_start(&a));
        world.failing_allocation = world.allocations + failing;
        if (try_start(&b) != SDB_OK) MUST(try_start(&b));
        for (int round = 0; round < 3; round++) {
            (void)sdb__peer_send(b.transport, PEER_CHANNEL_JOIN, &a.self, "x", 1);
            (void)send_empty(SMALL);
            sdb__netsim_run(world.sim, NET_SECOND);
        }
        ck_assert(a.received >= 2 && b.received >= 2);
        has_failed = world.allocations >= world.failing_allocation;
        finish();
    }
}

void add_peer_cases(TCase *cases)
{
    tcase_add_loop_test(cases, messages_arrive_in_order_and_replies_share_the_connection, 0,
                        WORLD_KINDS);
    tcase_add_test(cases, nodes_that_connect_at_the_same_time_lose_nothing);
    tcase_add_test(cases, a_paused_channel_fills_its_queue_and_delays_no_other);
    tcase_add_test(cases, silence_is_detected_and_attempts_back_off);
    tcase_add_test(cases, strangers_are_refused_with_a_reason_at_both_ends);
    tcase_add_test(cases, a_joining_node_may_use_only_the_channels_that_allow_it);
    tcase_add_test(cases, replayed_proofs_and_frames_are_refused);
    tcase_add_test(cases, unauthenticated_connections_cost_bounded_memory_and_time);
    tcase_add_loop_test(cases, raw_streams_are_handed_over_after_the_handshake, 0, WORLD_KINDS);
    tcase_add_test(cases, tls_is_used_by_both_nodes_or_by_neither);
    tcase_add_test(cases, a_run_with_resets_is_repeatable);
    tcase_add_test(cases, every_allocation_may_fail);
}
