/* SPDX-License-Identifier: Apache-2.0 */
/* websocket_cases.c: the WebSocket server against raw frames, and against the client. */
#include "engine/base/ascii.h"
#include "engine/base/clock.h"
#include "tests/engine/net/net_cases.h"

static struct raw_peer peer;

static void start(int kind, size_t max_segment)
{
    world_open((enum world_kind)kind, net_seed, max_segment);
    world_serve(NULL);
}

/* Hexadecimal bytes, in which spaces are ignored and '.' is a mask of zeros. */
static size_t decode(const char *text, uint8_t *out)
{
    size_t size = 0;

    for (; *text; text++) {
        if (*text == '.') {
            memset(out + size, 0, 4);
            size += 4;
        } else if (*text != ' ') {
            out[size++] = (uint8_t)(ascii_hex_value(text[0]) * 16 + ascii_hex_value(text[1]));
            text++;
        }
    }
    return size;
}

static void open_raw(const char *handshake)
{
    raw_connect(&peer);
    raw_send(&peer, handshake);
    sdb__netsim_run(world.sim, 100 * NET_MS);
}

static void send_frames(const char *frames)
{
    uint8_t bytes[100];

    open_raw(WS_HANDSHAKE WS_DEFLATE_OFFER "\r\n");
    peer.input.size = 0;
    sdb__stream_write(peer.stream, bytes, decode(frames, bytes));
    sdb__netsim_run(world.sim, 100 * NET_MS);
}

START_TEST(valid_frames_are_echoed)
{
    static const char *const cases[][2] = {
        {"8185 37fa213d 7f9f4d5158", "8105 48656c6c6f"},
        {"8280.", "8200"},
        {"0181. e2 8981. 78 0080. 8a80. 8082. 82ac", "8a01 78 8103 e282ac"},
        {"8184. f48fbfbf", "8104 f48fbfbf"},
        {"c187. f248cdc9c90700 c181. 00", "8105 48656c6c6f 8100"},
        {"4183. f248cd 8084. c9c90700", "8105 48656c6c6f"},
        {"c188. f348cdc9c9070000", "8105 48656c6c6f"}, /* a final block */
        {"8880. 8180.", "8800"},
        {"8883. 0fa0 61", "8803 0fa0 61"},
    };

    start(WORLD_SIMULATED, _i ? 2 : 0);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        uint8_t expected[100];
        size_t size = decode(cases[i][1], expected);

        send_frames(cases[i][0]);
        ck_assert_msg(peer.input.size == size && memcmp(peer.input.data, expected, size) == 0,
                      "case %zu", i);
        raw_done(&peer);
    }
    world_close();
}

START_TEST(invalid_frames_close_with_their_code)
{
    static const struct {
        int code;
        const char *frames;
    } cases[] = {
        {1002, "8100"},
        {1002, "a180."},
        {1002, "8380."},
        {1002, "8b80."},
        {1002, "0980."},
        {1002, "c980."},
        {1002, "89fe007e."},
        {1002, "8080."},
        {1002, "0180. 8180."},
        {1002, "4180. c080."},
        {1002, "82fe0005."},
        {1002, "82ff8000000000000000."},
        {1002, "8881. 03"},
        {1002, "8882. 03ed"},
        {1002, "8882. 1388"},
        {1007, "8883. 03e8 ff"},
        {1007, "8182. c080"},
        {1007, "8183. eda080"},
        {1007, "8182. e282"},
        {1007, "018f. 61616161616161616161 f490"}, /* before the frame is complete */
        {1007, "c181. ff"},
        {1007, "c183. f248cd"},
        {1007, "c183. fa0f00"}, /* inflates to 0xff */
        {1009, "82ff0000000000100001."},
        {1009, "0281. 00 80ff0000000000100000."},
    };

    start(WORLD_SIMULATED, _i ? 2 : 0);
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        const uint8_t *reply;

        send_frames(cases[i].frames);
        reply = peer.input.data;
        ck_assert_msg(!peer.stream && peer.input.size > 4 && reply[0] == 0x88 &&
                          (reply[2] << 8 | reply[3]) == cases[i].code,
                      "%s", cases[i].frames);
        ck_assert_int_eq(world.routes.close_code, cases[i].code);
        raw_done(&peer);
    }
    world_close();
}

START_TEST(handshakes_are_checked_and_negotiated)
{
#define OFFER(terms) WS_HANDSHAKE "Sec-WebSocket-Extensions: " terms "\r\n\r\n"
    static const char *const cases[][2] = {
        {WS_HANDSHAKE "\r\n", "Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\nUpgrade: websocket\r\n"},
        {WS_HANDSHAKE "Sec-WebSocket-Protocol: a, chat\r\n\r\n", "Protocol: chat\r\n"},
        {WS_HANDSHAKE "Sec-WebSocket-Version: 8\r\n\r\n", " 426 "},
        {WS_HANDSHAKE "Sec-WebSocket-Key: x\r\n\r\n", " 400 "},
        {WS_HANDSHAKE "Content-Length: 1\r\n\r\n", " 400 "},
        {"GET /ws HTTP/1.1\r\nHost: h\r\n\r\n", " 426 "},
        {OFFER("x, permessage-deflate; server_max_window_bits=\"10\""), "window_bits=10\r\n"},
        {OFFER("permessage-deflate; y, permessage-deflate;client_max_window_bits"), "takeover\r\n"},
        {OFFER("permessage-deflate; server_max_window_bits=16"), "xOo=\r\nUpgrade"},
        {OFFER("permessage-deflate; server_max_window_bits"), "xOo=\r\nUpgrade"},
    };

    start(WORLD_SIMULATED, 0);
    world.routes.ws_options.protocol = "chat";
    for (size_t i = 0; i < COUNT_OF(cases); i++) {
        open_raw(cases[i][0]);
        assert_contains(raw_text(&peer), cases[i][1]);
        raw_done(&peer);
    }
    world_close();
}

START_TEST(a_silent_peer_is_pinged_and_dropped)
{
    start(WORLD_SIMULATED, 0);
    send_frames("");
    sdb__netsim_run(world.sim, 59 * NET_SECOND);
    ck_assert(peer.stream && peer.input.size == 2 && peer.input.data[0] == 0x89);
    sdb__netsim_run(world.sim, 2 * NET_SECOND);
    ck_assert(!peer.stream && world.routes.close_code == WS_ABNORMAL);
    raw_done(&peer);
    send_frames("");
    sdb__ws_close(world.routes.sockets[1], WS_GOING_AWAY, NULL); /* and never answers this */
    sdb__netsim_run(world.sim, 11 * NET_SECOND);
    ck_assert(!peer.stream && world.routes.close_code == WS_GOING_AWAY);
    raw_done(&peer);
    world_close();
}

static uint8_t message[4 << 20];

struct talker {
    struct websocket *ws;
    bool is_open;
    size_t messages, last_size;
    int code;
    char reason[128];
};

static void note_message(void *context, enum ws_type type, const uint8_t *data, size_t size)
{
    struct talker *talker = context;

    ck_assert(type == WS_BINARY && memcmp(data, message, size) == 0);
    talker->messages++;
    talker->last_size = size;
}

static void note_open(void *context) { ((struct talker *)context)->is_open = true; }

static void note_closed(void *context, int code, const char *reason)
{
    struct talker *talker = context;

    ck_assert_int_eq(talker->code, 0);
    talker->code = code;
    (void)snprintf(talker->reason, sizeof talker->reason, "%s", reason);
}

static void connect_talker(struct talker *talker, const char *url, bool no_deflate)
{
    static const struct ws_handler handler = {
        .message = note_message, .opened = note_open, .closed = note_closed};
    const struct ws_connect_options options = {
        .url = url, .address = &world.address, .ws.no_deflate = no_deflate};

    *talker = (struct talker){0};
    MUST(sdb__ws_connect(world.client, &options, &handler, talker, &talker->ws));
}

static void open_talker(struct talker *talker, bool no_deflate)
{
    connect_talker(talker, "ws://h/ws", no_deflate);
    RUN_UNTIL(talker->is_open);
}

START_TEST(random_messages_round_trip)
{
    uint64_t random = net_seed;
    struct talker talker;

    start(_i / 2, 5000);
    open_talker(&talker, _i % 2);
    for (size_t i = 0; i < suite_count(30, 2000); i++) {
        size_t size = (size_t)random_below(&random, (uint64_t)1 << random_below(&random, 18));

        for (size_t at = 0; at < size; at++)
            message[at] = i % 2 ? routes_pattern(at) : (uint8_t)random_next(&random);
        ck_assert(sdb__ws_send(talker.ws, WS_BINARY, message, size));
        RUN_UNTIL(talker.messages > i);
        ck_assert_uint_eq(talker.last_size, size);
    }
    if (world.sim) sdb__netsim_run(world.sim, 600 * NET_SECOND); /* heartbeats keep it open */
    sdb__ws_close(world.routes.sockets[0], 4000, "bye");
    ck_assert(!sdb__ws_send(world.routes.sockets[0], WS_BINARY, "", 0));
    RUN_UNTIL(talker.code && world.routes.closed);
    ck_assert(talker.code == 4000 && world.routes.close_code == 4000);
    ck_assert_str_eq(talker.reason, "bye");
    world_close();
}

START_TEST(inflating_stops_at_the_limit)
{
    struct talker talker;

    start(WORLD_SIMULATED, 0);
    world.routes.ws_options.max_message_bytes = 100000;
    memset(message, 0, sizeof message);
    open_talker(&talker, false);
    ck_assert(sdb__ws_send(talker.ws, WS_BINARY, message, 100000));
    ck_assert(sdb__ws_send(talker.ws, WS_BINARY, message, sizeof message));
    RUN_UNTIL(talker.code);
    ck_assert(talker.messages == 1 && talker.code == WS_TOO_BIG);
    assert_contains(talker.reason, "the limit is 100000 bytes");
    ck_assert_uint_lt(world.peak_bytes, 700000);
    world_close();
}

START_TEST(a_slow_client_is_dropped_without_stalling_others)
{
    struct talker talkers[3];

    start(WORLD_SIMULATED, 0);
    world.routes.ws_options.max_queue_bytes = 100000;
    for (size_t i = 0; i < 3; i++) open_talker(&talkers[i], i > 0);
    sdb__ws_pause(talkers[2].ws, true);
    for (size_t round = 1; round <= 100; round++) {
        struct ws_broadcast *broadcast =
            sdb__ws_broadcast_new(world.server, WS_BINARY, message, 10000);

        for (size_t i = 0; i < 3; i++)
            if (world.routes.sockets[i])
                (void)sdb__ws_broadcast_send(broadcast, world.routes.sockets[i]);
        sdb__ws_broadcast_free(broadcast);
        RUN_UNTIL(talkers[0].messages == round && talkers[1].messages == round);
    }
    ck_assert(world.routes.closed == 1 && !world.routes.sockets[2]);
    ck_assert_int_eq(world.routes.close_code, WS_POLICY_VIOLATION);
    world_close();
    ck_assert_int_eq(talkers[2].code, WS_ABNORMAL);
}

START_TEST(a_client_reports_a_failed_handshake)
{
    static const char forged[] = "HTTP/1.1 101 \r\nUpgrade: websocket\r\nConnection: upgrade\r\n"
                                 "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n";
    struct canned_server server = {forged, sizeof forged - 1, NULL};
    struct talker talker;

    start(WORLD_SIMULATED, 0);
    connect_talker(&talker, "ws://h/other", false);
    RUN_UNTIL(talker.code);
    ck_assert_str_eq(talker.reason, "the server answered 200 OK");
    connect_talker(&talker, "ws://h/ws", false);
    sdb__ws_close(talker.ws, WS_NORMAL, NULL);
    RUN_UNTIL(talker.code);
    ck_assert(talker.code == WS_NORMAL && !talker.is_open);
    world.address.port++;
    connect_talker(&talker, "ws://h/ws", false);
    RUN_UNTIL(talker.code);
    assert_contains(talker.reason, "cannot connect to");
    canned_listen(&server);
    connect_talker(&talker, "ws://h/ws", false);
    RUN_UNTIL(talker.code);
    ck_assert_str_eq(talker.reason, "wrong Sec-WebSocket-Accept");
    connect_talker(&talker, "ws://h/ws", false);
    world_close();
    ck_assert_int_eq(talker.code, WS_ABNORMAL);
}

void add_websocket_cases(TCase *cases)
{
    tcase_add_loop_test(cases, valid_frames_are_echoed, 0, 2);
    tcase_add_loop_test(cases, invalid_frames_close_with_their_code, 0, 2);
    tcase_add_test(cases, handshakes_are_checked_and_negotiated);
    tcase_add_test(cases, a_silent_peer_is_pinged_and_dropped);
    tcase_add_loop_test(cases, random_messages_round_trip, 0, 2 * WORLD_KINDS);
    tcase_add_test(cases, inflating_stops_at_the_limit);
    tcase_add_test(cases, a_slow_client_is_dropped_without_stalling_others);
    tcase_add_test(cases, a_client_reports_a_failed_handshake);
}
