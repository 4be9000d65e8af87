/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ws_connection.c: the WebSocket protocol after the handshake.
 *
 * A message that arrives in one piece is unmasked and delivered in the receive buffer, without a
 * copy or an allocation. Others are collected as their bytes arrive, so memory follows the data
 * and not the announced length, and invalid UTF-8 is refused at its first bad byte.
 */
#include "engine/net/ws_connection.h"

#include <stdio.h>

#include "engine/base/mutant.h"
#include "engine/text/utf8.h"

enum {
    DEFAULT_MAX_MESSAGE = 1024 * 1024,
    DEFAULT_MAX_QUEUE = 4 * 1024 * 1024,
    MIN_DEFLATE_INPUT = 256
};

#define DEFAULT_HEARTBEAT_NS (30 * NET_SECOND)
#define CLOSE_TIMEOUT_NS (5 * NET_SECOND)

struct ws_broadcast {
    struct net_loop *loop;
    enum ws_type type;
    size_t size;                 /* of the payload, which ends the plain frame */
    struct net_blob *plain;      /* whole frames */
    struct net_blob *compressed; /* NULL if it is not smaller, or not tried yet */
    bool tried_deflate;
};

/* Closing */

/* Copies the longest prefix that is valid UTF-8 and fits in a close frame. */
static void copy_reason(char out[WS_MAX_CONTROL - 1], const char *reason)
{
    struct utf8_checker checker = {0};
    size_t size = 0;

    for (size_t at = 0; at < WS_MAX_CONTROL - 2 && reason[at]; at++) {
        if (!utf8_check(&checker, (const uint8_t *)reason + at, 1)) break;
        if (!checker.missing) size = at + 1;
    }
    memcpy(out, reason, size);
    out[size] = '\0';
}

void sdb__ws_set_outcome(struct websocket *ws, int code, const char *reason)
{
    if (ws->close_code) return;
    ws->close_code = code;
    copy_reason(ws->close_reason, reason ? reason : "");
}

static void drop(struct websocket *ws, int code, const char *reason)
{
    sdb__ws_set_outcome(ws, code, reason);
    ws->state = WS_ENDED;
    if (ws->stream)
        sdb__stream_abort(ws->stream);
    else
        sdb__ws_cancel_handshake(ws);
}

void sdb__ws_abort(struct websocket *ws) { drop(ws, WS_ABNORMAL, "the connection was aborted"); }

void sdb__ws_finish(struct websocket *ws)
{
    ws->state = WS_ENDED;
    sdb__timer_stop(ws->loop, &ws->deadline.timer);
    if (ws->handler->closed) ws->handler->closed(ws->context, ws->close_code, ws->close_reason);
    sdb__buffer_done(ws->loop->allocator, &ws->message);
    sdb__mem_free(ws->loop->allocator, ws);
}

/* Sending */

static const uint8_t *next_mask(struct websocket *ws)
{
    if (!ws->masks_left) {
        sdb__loop_random(ws->loop, ws->masks, sizeof ws->masks);
        ws->masks_left = sizeof ws->masks;
    }
    ws->masks_left -= 4;
    return ws->masks + ws->masks_left;
}

static bool write_frame(struct websocket *ws, unsigned first, const void *data, size_t size)
{
    uint8_t *to = sdb__stream_reserve(ws->stream, WS_MAX_HEADER + size);
    const uint8_t *mask = ws->is_client ? next_mask(ws) : NULL;
    size_t header_size;

    if (!to) return false;
    header_size = sdb__ws_put_header(to, first | WS_FINAL, size, mask);
    if (size) memcpy(to + header_size, data, size);
    if (mask) sdb__ws_mask(to + header_size, size, mask, 0);
    sdb__stream_commit(ws->stream, header_size + size);
    return true;
}

/* Sends the recorded outcome. */
static void write_close(struct websocket *ws)
{
    uint8_t payload[WS_MAX_CONTROL] = {(uint8_t)(ws->close_code >> 8), (uint8_t)ws->close_code};
    size_t reason_size = strlen(ws->close_reason);

    memcpy(payload + 2, ws->close_reason, reason_size);
    (void)write_frame(ws, WS_OP_CLOSE, payload,
                      sdb__ws_is_close_code(ws->close_code) ? 2 + reason_size : 0);
    sdb__deadline_set(ws->loop, &ws->deadline, CLOSE_TIMEOUT_NS);
}

void sdb__ws_close(struct websocket *ws, int code, const char *reason)
{
    if (ws->state == WS_CONNECTING) drop(ws, code, reason);
    if (ws->state != WS_OPEN) return;
    sdb__ws_set_outcome(ws, code, reason);
    write_close(ws);
    ws->state = WS_CLOSE_SENT;
    sdb__ws_pause(ws, false);
}

/* Sends a close frame unless one was sent, and reads no more. Returns 0 for the parser. */
static size_t end_with(struct websocket *ws, int code, const char *reason)
{
    sdb__ws_set_outcome(ws, code, reason);
    if (ws->state == WS_OPEN) write_close(ws);
    ws->state = WS_ENDED;
    sdb__stream_close(ws->stream);
    return 0;
}

/* A close frame would wait behind the backlog, so a slow peer is dropped without one. */
static bool admits_output(struct websocket *ws)
{
    char reason[80];

    if (ws->state != WS_OPEN) return false;
    if (sdb__stream_queued(ws->stream) <= ws->max_queue || MUTANT(ws_keeps_slow_peer)) return true;
    (void)snprintf(reason, sizeof reason, "the peer is too slow: over %zu bytes are queued",
                   ws->max_queue);
    drop(ws, WS_POLICY_VIOLATION, reason);
    return false;
}

static bool should_deflate(const struct websocket *ws, size_t size)
{
    return ws->uses_deflate && size >= MIN_DEFLATE_INPUT && size <= ws->max_deflate_input;
}

bool sdb__ws_send(struct websocket *ws, enum ws_type type, const void *data, size_t size)
{
    const struct buffer *deflated;
    bool is_queued;

    if (!admits_output(ws)) return false;
    deflated = should_deflate(ws, size) ? sdb__ws_deflate(ws->loop, data, size) : NULL;
    if (!deflated) return write_frame(ws, type, data, size);
    is_queued = write_frame(ws, (unsigned)type | WS_COMPRESSED, deflated->data, deflated->size);
    sdb__ws_trim_codec(ws->loop, deflated);
    return is_queued;
}

bool sdb__ws_is_full(const struct websocket *ws)
{
    return ws->stream && sdb__stream_is_full(ws->stream);
}

static struct net_blob *new_frame(struct net_loop *loop, unsigned first, const void *data,
                                  size_t size)
{
    struct net_blob *blob = sdb__blob_new(loop, WS_MAX_HEADER + size);

    if (!blob) return NULL;
    blob->size = sdb__ws_put_header(blob->data, first | WS_FINAL, size, NULL);
    if (size) memcpy(blob->data + blob->size, data, size);
    blob->size += size;
    return blob;
}

struct ws_broadcast *sdb__ws_broadcast_new(struct net_loop *loop, enum ws_type type,
                                           const void *data, size_t size)
{
    struct ws_broadcast *broadcast = sdb__mem_alloc(loop->allocator, sizeof *broadcast);

    if (!broadcast) return NULL;
    *broadcast = (struct ws_broadcast){
        .loop = loop, .type = type, .size = size, .plain = new_frame(loop, type, data, size)};
    if (broadcast->plain) return broadcast;
    sdb__mem_free(loop->allocator, broadcast);
    return NULL;
}

bool sdb__ws_broadcast_send(struct ws_broadcast *broadcast, struct websocket *ws)
{
    struct net_blob *frame = broadcast->plain;
    const uint8_t *payload = frame->data + frame->size - broadcast->size;

    /* A client masks each frame differently. */
    if (ws->is_client) return sdb__ws_send(ws, broadcast->type, payload, broadcast->size);
    if (!admits_output(ws)) return false;
    if (should_deflate(ws, broadcast->size)) {
        const struct buffer *deflated =
            broadcast->tried_deflate ? NULL : sdb__ws_deflate(ws->loop, payload, broadcast->size);

        broadcast->tried_deflate = true;
        if (deflated) {
            broadcast->compressed = new_frame(ws->loop, (unsigned)broadcast->type | WS_COMPRESSED,
                                              deflated->data, deflated->size);
            sdb__ws_trim_codec(ws->loop, deflated);
        }
        if (broadcast->compressed) frame = broadcast->compressed;
    }
    sdb__stream_write_blob(ws->stream, frame);
    return sdb__stream_is_open(ws->stream);
}

void sdb__ws_broadcast_free(struct ws_broadcast *broadcast)
{
    if (!broadcast) return;
    sdb__blob_release(broadcast->loop, broadcast->plain);
    sdb__blob_release(broadcast->loop, broadcast->compressed);
    sdb__mem_free(broadcast->loop->allocator, broadcast);
}

/* Receiving */

static size_t refuse_text(struct websocket *ws)
{
    return end_with(ws, WS_INVALID_DATA, "the text is not valid UTF-8");
}

static size_t refuse_size(struct websocket *ws)
{
    char reason[80];

    (void)snprintf(reason, sizeof reason, "the message is too large; the limit is %zu bytes",
                   ws->max_message);
    return end_with(ws, WS_TOO_BIG, reason);
}

static void receive_close(struct websocket *ws, const uint8_t *payload, size_t size)
{
    char reason[WS_MAX_CONTROL] = "";
    int code = size >= 2 ? payload[0] << 8 | payload[1] : WS_NO_STATUS;

    if (size && !sdb__ws_is_close_code(code)) {
        (void)end_with(ws, WS_PROTOCOL_ERROR, "invalid close code");
    } else if (size && !utf8_is_valid(payload + 2, size - 2)) {
        (void)refuse_text(ws);
    } else {
        if (size) memcpy(reason, payload + 2, size - 2);
        (void)end_with(ws, code, reason);
    }
}

static void receive_control(struct websocket *ws, const struct ws_header *header, uint8_t *payload)
{
    size_t size = (size_t)header->size;

    if (header->is_masked) sdb__ws_mask(payload, size, header->mask, 0);
    if ((header->first & WS_OPCODE) == WS_OP_CLOSE)
        receive_close(ws, payload, size);
    else if ((header->first & WS_OPCODE) == WS_OP_PING && admits_output(ws))
        (void)write_frame(ws, WS_OP_PONG, payload, size);
}

static void deliver(struct websocket *ws, unsigned first, const uint8_t *data, size_t size)
{
    const enum ws_type type = first & WS_OPCODE;
    const struct buffer *inflated;
    int code;

    if (!(first & WS_COMPRESSED)) {
        if (ws->utf8.missing)
            (void)refuse_text(ws);
        else
            ws->handler->message(ws->context, type, data, size);
        return;
    }
    code = sdb__ws_inflate(ws->loop, data, size, ws->max_message, &inflated);
    if (code == WS_TOO_BIG) (void)refuse_size(ws);
    if (code == WS_INVALID_DATA) (void)end_with(ws, code, "invalid compressed data");
    if (code == WS_INTERNAL_ERROR) (void)end_with(ws, code, "out of memory");
    if (code) return;
    if (type == WS_TEXT && !utf8_is_valid(inflated->data, inflated->size))
        (void)refuse_text(ws);
    else
        ws->handler->message(ws->context, type, inflated->size ? inflated->data : data,
                             inflated->size);
    sdb__ws_trim_codec(ws->loop, inflated);
}

/* Consumes what has arrived of the current data frame's payload, which may be nothing. */
static size_t read_payload(struct websocket *ws, uint8_t *data, size_t available)
{
    const unsigned first = ws->message_first;
    const uint64_t left = ws->frame.size - ws->frame_offset;
    const size_t size = left < available ? (size_t)left : available;
    const bool ends_message = size == left && (ws->frame.first & WS_FINAL);

    if (ws->frame.is_masked) sdb__ws_mask(data, size, ws->frame.mask, ws->frame_offset);
    ws->frame_offset += size;
    ws->in_frame = size < left;
    if (ends_message) ws->message_first = 0;
    if (ws->state != WS_OPEN) return size;
    if ((first & (WS_OPCODE | WS_COMPRESSED)) == WS_TEXT &&
        !utf8_check(&ws->utf8, data, size))
        return refuse_text(ws);
    if (ends_message && !ws->message.size) {
        deliver(ws, first, data, size);
        return size;
    }
    if (sdb__buffer_append(ws->loop->allocator, &ws->message, data, size) != SDB_OK)
        return end_with(ws, WS_INTERNAL_ERROR, "out of memory");
    if (ends_message) {
        deliver(ws, first, ws->message.data, ws->message.size);
        sdb__buffer_done(ws->loop->allocator, &ws->message);
    }
    return size;
}

static const char *check_frame(const struct websocket *ws, const struct ws_header *header)
{
    unsigned opcode = header->first & WS_OPCODE;

    if (header->error) return header->error;
    if (header->is_masked == ws->is_client)
        return ws->is_client ? "a server must not mask frames" : "a client must mask frames";
    if ((header->first & WS_COMPRESSED) && !ws->uses_deflate)
        return "compression was not negotiated";
    if (opcode == WS_OP_CONTINUATION && !ws->message_first) return "no message to continue";
    if (opcode != WS_OP_CONTINUATION && opcode < WS_OP_CLOSE && ws->message_first)
        return "the previous message is not finished";
    return NULL;
}

static size_t read_frame(struct websocket *ws, uint8_t *data, size_t size)
{
    struct ws_header header;
    size_t header_size = sdb__ws_parse_header(data, size, &header);
    const char *error = header_size ? check_frame(ws, &header) : NULL;

    if (error) return end_with(ws, WS_PROTOCOL_ERROR, error);
    if (!header_size) return 0;
    if ((header.first & WS_OPCODE) >= WS_OP_CLOSE) {
        if (header.size > size - header_size) return 0;
        receive_control(ws, &header, data + header_size);
        return header_size + (size_t)header.size;
    }
    if (header.size > ws->max_message - ws->message.size) return refuse_size(ws);
    if (!ws->message_first) ws->message_first = header.first;
    ws->frame = header;
    ws->frame_offset = 0;
    return header_size + read_payload(ws, data + header_size, size - header_size);
}

/* Stream events */

static void restart_heartbeat(struct websocket *ws)
{
    ws->awaits_pong = false;
    if (ws->state == WS_OPEN) sdb__deadline_set(ws->loop, &ws->deadline, ws->heartbeat_ns);
}

static size_t on_data(void *context, uint8_t *data, size_t size)
{
    struct websocket *ws = context;
    size_t used = 0, step = 1;

    restart_heartbeat(ws);
    while (step && used < size && ws->state != WS_ENDED && !ws->is_paused) {
        step = ws->in_frame ? read_payload(ws, data + used, size - used)
                            : read_frame(ws, data + used, size - used);
        used += step;
    }
    return used;
}

void sdb__ws_raise_max_message(struct websocket *ws, size_t bytes)
{
    if (bytes > ws->max_message) ws->max_message = min_size(bytes, SIZE_MAX / 4);
}

void sdb__ws_pause(struct websocket *ws, bool paused)
{
    if (paused == ws->is_paused || (paused && ws->state > WS_OPEN)) return;
    ws->is_paused = paused;
    if (!ws->stream) return;
    restart_heartbeat(ws);
    if (paused)
        sdb__stream_pause(ws->stream);
    else
        sdb__stream_resume(ws->stream);
}

static void on_drained(void *context)
{
    struct websocket *ws = context;

    if (ws->state == WS_OPEN && ws->handler->drained) ws->handler->drained(ws->context);
}

static void on_eof(void *context)
{
    struct websocket *ws = context;

    sdb__ws_set_outcome(ws, WS_ABNORMAL, "the peer closed the connection without a close frame");
    ws->state = WS_ENDED;
    sdb__stream_close(ws->stream);
}

static void on_closed(void *context, sdb_status status)
{
    sdb__ws_set_outcome(context, WS_ABNORMAL, status == SDB_OK ? "" : sdb_errmsg());
    sdb__ws_finish(context);
}

static void on_deadline(void *context)
{
    struct websocket *ws = context;

    if (!sdb__deadline_has_passed(ws->loop, &ws->deadline)) return;
    if (ws->state != WS_OPEN) {
        if (ws->loop->now_ns - ws->stream->progress_ns < CLOSE_TIMEOUT_NS)
            sdb__deadline_set(ws->loop, &ws->deadline, CLOSE_TIMEOUT_NS); /* still sending */
        else
            sdb__ws_abort(ws);
    } else if (ws->awaits_pong) {
        drop(ws, WS_ABNORMAL, "the peer did not answer a ping");
    } else {
        (void)write_frame(ws, WS_OP_PING, NULL, 0);
        restart_heartbeat(ws);
        ws->awaits_pong = !ws->is_paused;
    }
}

/* Opening */

struct websocket *sdb__ws_alloc(struct net_loop *loop, const struct ws_options *options,
                                const struct ws_handler *handler, void *context)
{
    struct websocket *ws = sdb__mem_alloc(loop->allocator, sizeof *ws);

    if (!ws) return NULL;
    *ws = (struct websocket){
        .loop = loop,
        .handler = handler,
        .context = context,
        .max_message = options->max_message_bytes
                           ? min_size(options->max_message_bytes, SIZE_MAX / 4)
                           : DEFAULT_MAX_MESSAGE,
        .max_queue = options->max_queue_bytes ? options->max_queue_bytes : DEFAULT_MAX_QUEUE,
        .heartbeat_ns = options->heartbeat_ns ? options->heartbeat_ns : DEFAULT_HEARTBEAT_NS,
        .deadline = {.timer = {.run = on_deadline, .context = ws}},
        .max_deflate_input = SIZE_MAX};
    return ws;
}

void sdb__ws_start(struct websocket *ws, struct net_stream *stream)
{
    static const struct net_stream_handler handler = {
        .data = on_data, .drained = on_drained, .eof = on_eof, .closed = on_closed};

    ws->stream = stream;
    ws->state = WS_OPEN;
    sdb__stream_set_handler(stream, &handler, ws);
    if (ws->is_paused) sdb__stream_pause(stream);
    restart_heartbeat(ws);
}
