/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_websocket.c: arbitrary bytes as frames to an echo server with compression.
 *
 * The server must send the same bytes back however the network cuts the input.
 */
#include "tests/engine/net/net_fixture.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void echo(struct raw_peer *peer, const uint8_t *data, size_t size, size_t max_segment)
{
    const struct net_sim_faults faults = {.max_segment = max_segment};

    world_open(WORLD_SIMULATED, 1, 0);
    world.routes.ws_options.max_message_bytes = 70000;
    world.routes.ws_options.max_queue_bytes = SIZE_MAX;
    world_serve(NULL);
    raw_connect(peer);
    raw_send(peer, WS_HANDSHAKE WS_DEFLATE_OFFER "\r\n");
    RUN_UNTIL(peer->input.size);
    sdb__netsim_set_faults(world.sim, &faults);
    sdb__stream_write(peer->stream, data, size);
    sdb__stream_shutdown(peer->stream);
    RUN_UNTIL(!peer->stream && world.routes.closed);
    world_close();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct raw_peer whole, pieces;

    echo(&whole, data, size, 0);
    echo(&pieces, data, size, 3 + size / 30);
    world_require(whole.input.size == pieces.input.size &&
                      memcmp(whole.input.data, pieces.input.data, whole.input.size) == 0,
                  "the split of the input does not matter");
    raw_done(&whole);
    raw_done(&pieces);
    return 0;
}
