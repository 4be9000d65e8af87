/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net_stream.c: buffered byte streams, independent of the back end.
 *
 * Input is offered straight from the back end's buffer, and only what the handler leaves is copied.
 * Output is queued and sent at the end of the turn. A stream is freed only by its own deferred
 * task, so any function may close or fail it while callers up the stack still use the pointer.
 */
#include <errno.h>
#include <string.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/net/net_backend.h"

enum { PAUSED_READ_AHEAD = 64 * 1024 };

#define CONNECT_TIMEOUT_NS (10 * NET_SECOND)
#define SEND_TIMEOUT_NS (60 * NET_SECOND)
#define LINGER_NS (2 * NET_SECOND)

static void schedule(struct net_stream *stream) { sdb__loop_defer(stream->loop, &stream->task); }

static size_t buffered_input(const struct net_stream *stream)
{
    return stream->input.size - stream->input_start;
}

static void update_reading(struct net_stream *stream)
{
    bool is_backed_up = stream->state == STREAM_OPEN && stream->paused &&
                        buffered_input(stream) >= PAUSED_READ_AHEAD &&
                        !MUTANT(net_paused_stream_keeps_reading);
    bool wants = stream->is_connected && !stream->has_eof && !is_backed_up;

    if (stream->state >= STREAM_FINISHED || wants == stream->wants_input) return;
    stream->wants_input = wants;
    if (stream->nested) {
        stream->nested->update_reading(stream);
    } else if (stream->poller == stream->loop->poller) {
        stream->loop->ops->update_reading(stream);
    } else {
        stream->is_reading_stale = true;
        sdb__stream_mark_dirty(stream);
    }
}

/* Closing */

void sdb__stream_fail(struct net_stream *stream, sdb_status status, const char *failure,
                      const char *detail)
{
    if (stream->state >= STREAM_FINISHED) return;
    stream->state = STREAM_FINISHED;
    stream->status = status;
    stream->failure = failure;
    stream->detail = detail;
    if (stream->stalled_bytes) sdb__stall_end(stream);
    schedule(stream);
}

static void finish(struct net_stream *stream) { sdb__stream_fail(stream, SDB_OK, NULL, NULL); }

static void fail_without_memory(struct net_stream *stream)
{
    sdb__stream_fail(stream, SDB_NOMEM, "out of memory for the connection with", NULL);
}

static bool is_lingering(const struct net_stream *stream)
{
    return stream->state == STREAM_CLOSING && stream->is_shut_down;
}

void sdb__stream_system_error(struct net_stream *stream, int error)
{
    if (stream->state >= STREAM_FINISHED) return;
    if (is_lingering(stream)) {
        finish(stream);
        return;
    }
    stream->error = error;
    sdb__stream_fail(stream, error == ETIMEDOUT ? SDB_TIMEOUT : SDB_IO,
                     stream->is_connected ? "lost the connection with" : "cannot connect to", NULL);
}

void sdb__stream_outlive_peer(struct net_stream *stream) { stream->outlives_peer = true; }

static bool survives_lost_connection(const struct net_stream *stream)
{
    return stream->outlives_peer && stream->state == STREAM_OPEN && stream->is_established &&
           !MUTANT(net_lost_peer_loses_input);
}

/* The kernel keeps what arrived before a reset, so reading continues. */
void sdb__stream_send_failed(struct net_stream *stream, int error)
{
    if (!survives_lost_connection(stream)) {
        sdb__stream_system_error(stream, error);
        return;
    }
    stream->has_lost_output = true;
    sdb__output_consume(stream->loop, &stream->plain, stream->plain.size);
    sdb__stream_sent(stream, stream->wire.size);
    schedule(stream); /* for `hangup` */
}

void sdb__stream_receive_failed(struct net_stream *stream, int error)
{
    if (survives_lost_connection(stream)) sdb__stream_deliver(stream, NULL, 0);
    else sdb__stream_system_error(stream, error);
}

void sdb__stream_abort(struct net_stream *stream)
{
    sdb__stream_fail(stream, SDB_CANCELLED, "aborted the connection with", NULL);
}

void sdb__stream_shutdown(struct net_stream *stream)
{
    stream->wants_shutdown = true;
    sdb__stream_mark_dirty(stream);
}

void sdb__stream_close(struct net_stream *stream)
{
    if (stream->state != STREAM_OPEN) return;
    stream->state = STREAM_CLOSING;
    stream->corked = false;
    if (!stream->is_established && !sdb__stream_queued(stream)) finish(stream);
    sdb__stream_shutdown(stream);
    update_reading(stream);
}

void sdb__stream_close_idle(struct net_stream *stream)
{
    stream->skips_linger = true;
    sdb__stream_close(stream);
}

static void record_failure(const struct net_stream *stream)
{
    const char *detail = stream->error ? strerror(stream->error) : stream->detail;
    char peer[NET_ADDRESS_TEXT_MAX];

    (void)FAIL(stream->status, "%s %s%s%s", stream->failure,
               sdb__address_format(&stream->peer, peer), detail ? ": " : "", detail ? detail : "");
    if (stream->error) (void)sdb__status_system(stream->error, stream->status);
}

static void release(struct net_stream *stream)
{
    struct net_loop *loop = stream->loop;

    stream->state = STREAM_RELEASED;
    stream->wants_input = false;
    if (stream->handler && stream->handler->closed) {
        if (stream->status != SDB_OK) record_failure(stream);
        stream->handler->closed(stream->context, stream->status);
    }
    sdb__loop_undefer(loop, &stream->task);
    sdb__timer_stop(loop, &stream->timer);
    link_remove(&stream->link);
    link_remove(&stream->dirty_link);
    if (stream->nested) {
        stream->nested->close(stream);
        sdb__stream_destroy(stream);
    } else if (stream->poller == loop->poller) {
        loop->ops->close(stream);
    } else {
        link_append(&stream->poller->released, &stream->link);
    }
}

void sdb__stream_destroy(struct net_stream *stream)
{
    struct net_loop *loop = stream->loop;

    if (stream->tls) sdb__tls_detach(stream);
    stream->poller->stream_count--;
    link_remove(&stream->link);
    sdb__output_consume(loop, &stream->wire, stream->wire.size);
    sdb__output_consume(loop, &stream->plain, stream->plain.size);
    sdb__buffer_done(loop->allocator, &stream->input);
    sdb__mem_free(loop->allocator, stream);
}

/* Input */

static bool takes_input(const struct net_stream *stream)
{
    return stream->state == STREAM_OPEN && !stream->paused && stream->handler;
}

static size_t offer(struct net_stream *stream, uint8_t *data, size_t size)
{
    size_t used = 0;

    do {
        size_t (*const take)(void *, uint8_t *, size_t) = stream->handler->data;
        const uint64_t start_ns = callback_begin(stream->loop);

        stream->handler_changed = false;
        used += take(stream->context, data + used, size - used);
        if (start_ns) sdb__callback_end(stream->loop, start_ns, "stream", (uintptr_t)take);
    } while (stream->handler_changed && used < size && takes_input(stream));
    return used;
}

static void offer_buffered(struct net_stream *stream)
{
    if (!takes_input(stream) || !buffered_input(stream)) return;
    stream->input_start +=
        offer(stream, stream->input.data + stream->input_start, buffered_input(stream));
    if (buffered_input(stream)) return;
    sdb__buffer_done(stream->loop->allocator, &stream->input);
    stream->input_start = 0;
}

static void buffer_input(struct net_stream *stream, const uint8_t *data, size_t size)
{
    struct buffer *input = &stream->input;

    if (stream->input_start) {
        input->size -= stream->input_start;
        memmove(input->data, input->data + stream->input_start, input->size);
        stream->input_start = 0;
    }
    if (sdb__buffer_append(stream->loop->allocator, input, data, size) != SDB_OK)
        fail_without_memory(stream);
}

void sdb__stream_expect_input(struct net_stream *stream, size_t size)
{
    struct buffer *input = &stream->input;

    if (input->data) return; /* the caller may be reading it */
    input->data = sdb__mem_alloc(stream->loop->allocator, size);
    input->capacity = input->data ? size : 0;
}

static void after_input(struct net_stream *stream)
{
    update_reading(stream);
    if (!takes_input(stream) || stream->input_due) return;
    if (buffered_input(stream) > stream->input_limit) {
        sdb__stream_fail(stream, SDB_LIMIT, "input buffer limit exceeded by", NULL);
    } else if (stream->has_eof && !stream->eof_reported) {
        stream->eof_reported = true;
        if (stream->handler->eof)
            stream->handler->eof(stream->context);
        else
            sdb__stream_close(stream);
    }
}

static void report_hangup(struct net_stream *stream)
{
    if (stream->hangup_reported) return;
    stream->hangup_reported = true;
    if (stream->state == STREAM_OPEN && stream->handler && stream->handler->hangup)
        stream->handler->hangup(stream->context);
}

static void end_input(struct net_stream *stream)
{
    stream->has_eof = true;
    if (is_lingering(stream)) finish(stream);
    report_hangup(stream);
}

void sdb__stream_deliver(struct net_stream *stream, uint8_t *data, size_t size)
{
    if (stream->has_eof) return;
    if (!size) {
        end_input(stream);
    } else if (stream->state != STREAM_OPEN) {
        return;
    } else if (takes_input(stream) && !buffered_input(stream)) {
        size_t used = offer(stream, data, size);

        if (used == size && stream->wants_input) return;
        if (used < size && stream->state == STREAM_OPEN)
            buffer_input(stream, data + used, size - used);
    } else {
        buffer_input(stream, data, size);
        offer_buffered(stream);
    }
    after_input(stream);
}

void sdb__stream_received(struct net_stream *stream, uint8_t *data, size_t size)
{
    if (stream->state >= STREAM_FINISHED) return;
    if (!size && !stream->is_established)
        sdb__stream_fail(stream, SDB_PEER, "TLS handshake failed with", "connection closed");
    else if (size && stream->tls && !is_lingering(stream))
        sdb__tls_receive(stream, data, size);
    else
        sdb__stream_deliver(stream, data, size);
}

static void schedule_input(struct net_stream *stream)
{
    if (stream->state != STREAM_OPEN) return;
    stream->input_due = true;
    schedule(stream);
}

void sdb__stream_pause(struct net_stream *stream) { stream->paused = true; }

void sdb__stream_resume(struct net_stream *stream)
{
    if (!stream->paused) return;
    stream->paused = false;
    schedule_input(stream);
}

void sdb__stream_set_handler(struct net_stream *stream, const struct net_stream_handler *handler,
                             void *context)
{
    stream->handler = handler;
    stream->context = context;
    stream->handler_changed = true;
    stream->eof_reported = false;
    if (handler && (buffered_input(stream) || stream->has_eof)) schedule_input(stream);
}

void sdb__stream_set_input_limit(struct net_stream *stream, size_t max_bytes)
{
    stream->input_limit = max_bytes;
}

/* Output */

void sdb__stream_mark_dirty(struct net_stream *stream)
{
    if (stream->state < STREAM_FINISHED && link_is_alone(&stream->dirty_link))
        link_append(&stream->poller->dirty, &stream->dirty_link);
}

size_t sdb__stream_queued(const struct net_stream *stream)
{
    return stream->wire.size + stream->plain.size;
}

static bool takes_output(const struct net_stream *stream)
{
    return stream->state == STREAM_OPEN && !stream->wants_shutdown && !stream->has_lost_output;
}

static struct net_queue *output_of(struct net_stream *stream)
{
    return stream->tls ? &stream->plain : &stream->wire;
}

static void after_write(struct net_stream *stream, bool had_memory)
{
    if (!had_memory) fail_without_memory(stream);
    if (sdb__stream_queued(stream) >= NET_HIGH_WATER) stream->is_full = true;
    if (stream->stalled_bytes) sdb__stall_count(stream);
    sdb__stream_mark_dirty(stream);
}

void sdb__stream_write(struct net_stream *stream, const void *data, size_t size)
{
    if (size && takes_output(stream))
        after_write(stream, sdb__output_append(stream->loop, output_of(stream), data, size));
}

void sdb__stream_write_blob(struct net_stream *stream, struct net_blob *blob)
{
    if (blob->size && takes_output(stream))
        after_write(stream, sdb__output_append_blob(stream->loop, output_of(stream), blob));
}

uint8_t *sdb__stream_reserve(struct net_stream *stream, size_t size)
{
    uint8_t *room;

    if (!takes_output(stream)) return NULL;
    room = sdb__output_reserve(stream->loop, output_of(stream), size);
    if (!room) fail_without_memory(stream);
    return room;
}

void sdb__stream_commit(struct net_stream *stream, size_t used)
{
    output_commit(output_of(stream), used);
    after_write(stream, true);
}

bool sdb__stream_is_full(const struct net_stream *stream) { return stream->is_full; }

void sdb__stream_cork(struct net_stream *stream, bool corked)
{
    if (stream->state != STREAM_OPEN) return;
    stream->corked = corked;
    if (!corked) sdb__stream_mark_dirty(stream);
}

void sdb__stream_set_send_timeout(struct net_stream *stream, uint64_t timeout_ns)
{
    stream->send_timeout_ns = timeout_ns;
    if (stream->state == STREAM_OPEN && stream->is_established && stream->timer.active)
        sdb__timer_start(stream->loop, &stream->timer, 0);
}

/* All output is sent, and the owner has closed or shut down the stream. */
static void end_output(struct net_stream *stream)
{
    bool is_closing = stream->state == STREAM_CLOSING;

    if (is_closing && (stream->has_eof || stream->skips_linger)) {
        finish(stream);
        return;
    }
    if (!stream->is_shut_down) stream->loop->ops->shutdown(stream);
    stream->is_shut_down = true;
    if (is_closing) sdb__timer_start(stream->loop, &stream->timer, LINGER_NS);
}

/* When to look at a stream again whose output has been waiting for `waited_ns`. */
static void start_send_timer(struct net_stream *stream, uint64_t waited_ns)
{
    uint64_t delay_ns = stream->send_timeout_ns - waited_ns;
    const uint64_t until_stall_ns = waited_ns < STALL_NS ? STALL_NS - waited_ns : STALL_NS;

    if (stream->loop->stalls.max_bytes && until_stall_ns < delay_ns) delay_ns = until_stall_ns;
    sdb__timer_start(stream->loop, &stream->timer, delay_ns);
}

void sdb__stream_flush(struct net_stream *stream)
{
    struct net_loop *loop = stream->loop;

    if (stream->state >= STREAM_FINISHED || !stream->is_connected) return;
    if (stream->is_reading_stale) loop->ops->update_reading(stream);
    stream->is_reading_stale = false;
    if (stream->is_established && stream->corked) return;
    if (stream->tls && stream->is_established) sdb__tls_encrypt(stream, stream->wants_shutdown);
    if (stream->state >= STREAM_FINISHED) return;
    if (!stream->wire.size) {
        sdb__output_consume(loop, &stream->wire, 0); /* room that was reserved but not used */
        if (stream->wants_shutdown && stream->is_established) end_output(stream);
        return;
    }
    if (!stream->is_sending) stream->progress_ns = loop->now_ns;
    stream->is_sending = true;
    if (!stream->timer.active) start_send_timer(stream, 0);
    if (!stream->nested) loop->ops->send(stream);
    else stream->nested->send(stream);
}

void sdb__stream_sent(struct net_stream *stream, size_t size)
{
    if (stream->state >= STREAM_FINISHED) return;
    sdb__output_consume(stream->loop, &stream->wire, size);
    if (stream->stalled_bytes) sdb__stall_end(stream);
    stream->progress_ns = stream->loop->now_ns;
    stream->is_sending = stream->wire.size > 0;
    if (stream->is_sending || stream->wants_shutdown) sdb__stream_mark_dirty(stream);
    if (stream->is_full && sdb__stream_queued(stream) <= NET_LOW_WATER) {
        stream->drain_due = true;
        schedule(stream);
    }
}

/* Events */

static void run_due_callbacks(void *context)
{
    struct net_stream *stream = context;

    if (stream->has_lost_output) report_hangup(stream);
    if (stream->drain_due) {
        stream->drain_due = false;
        if (stream->state == STREAM_OPEN && sdb__stream_queued(stream) < NET_HIGH_WATER) {
            stream->is_full = false;
            if (stream->handler && stream->handler->drained)
                stream->handler->drained(stream->context);
        }
    }
    if (stream->input_due) {
        stream->input_due = false;
        offer_buffered(stream);
        after_input(stream);
    }
    if (stream->state == STREAM_FINISHED && !stream->task.queued) release(stream);
}

static void keep_waiting_to_send(struct net_stream *stream, uint64_t waited_ns)
{
    start_send_timer(stream, waited_ns);
    if (waited_ns >= STALL_NS) sdb__stall_count(stream);
}

static void on_timeout(void *context)
{
    struct net_stream *stream = context;
    uint64_t stalled_ns = stream->loop->now_ns - stream->progress_ns;

    if (!stream->is_connected)
        sdb__stream_fail(stream, SDB_TIMEOUT, "timed out connecting to", NULL);
    else if (!stream->is_established)
        sdb__stream_fail(stream, SDB_TIMEOUT, "timed out in the TLS handshake with", NULL);
    else if (is_lingering(stream))
        finish(stream);
    else if (!stream->is_sending || stream->corked)
        stream->is_sending = false;
    else if (stalled_ns >= stream->send_timeout_ns)
        sdb__stream_fail(stream, SDB_TIMEOUT, "timed out sending to", NULL);
    else
        keep_waiting_to_send(stream, stalled_ns);
}

void sdb__stream_established(struct net_stream *stream)
{
    stream->is_established = true;
    sdb__timer_stop(stream->loop, &stream->timer);
    sdb__stream_mark_dirty(stream);
    if (stream->is_outgoing && stream->state == STREAM_OPEN && stream->handler &&
        stream->handler->connected)
        stream->handler->connected(stream->context);
}

void sdb__stream_connected(struct net_stream *stream)
{
    if (stream->state >= STREAM_FINISHED) return;
    stream->is_connected = true;
    update_reading(stream);
    if (!stream->tls)
        sdb__stream_established(stream);
    else if (stream->is_outgoing)
        sdb__tls_receive(stream, NULL, 0);
}

/* Opening */

struct net_stream *sdb__stream_alloc(struct net_poller *poller, const struct net_address *peer)
{
    struct net_loop *loop = poller->loop;
    struct net_stream *stream = sdb__mem_zalloc(loop->allocator, 1, sizeof *stream);

    if (!stream) return NULL;
    stream->loop = loop;
    stream->poller = poller;
    poller->stream_count++;
    stream->peer = *peer;
    stream->fd = -1;
    stream->input_limit = NET_INPUT_LIMIT;
    stream->send_timeout_ns = SEND_TIMEOUT_NS;
    stream->task = (struct net_task){.run = run_due_callbacks, .context = stream};
    stream->timer = (struct net_timer){.run = on_timeout, .context = stream};
    link_init(&stream->dirty_link);
    link_init(&stream->stall_link);
    link_append(&loop->streams, &stream->link);
    return stream;
}

struct net_stream *sdb__stream_nest(const struct net_stream *outer,
                                    const struct nested_stream_ops *ops, void *endpoint)
{
    struct net_stream *stream = sdb__stream_alloc(outer->poller, &outer->peer);

    if (!stream) return NULL;
    stream->nested = ops;
    stream->endpoint = endpoint;
    stream->is_nested_in_tls = sdb__stream_is_tls(outer);
    stream->is_connected = stream->is_established = stream->wants_input = true;
    stream->skips_linger = true;
    return stream;
}

bool sdb__stream_accept(struct net_stream *stream, struct net_tls *tls)
{
    if (tls) {
        if (sdb__tls_attach(stream, tls, NULL) != SDB_OK) sdb__stream_abort(stream);
        sdb__timer_start(stream->loop, &stream->timer, CONNECT_TIMEOUT_NS);
    }
    sdb__stream_connected(stream);
    return stream->state == STREAM_OPEN;
}

sdb_status sdb__stream_connect(struct net_loop *loop, const struct net_connect_options *options,
                               const struct net_stream_handler *handler, void *context,
                               struct net_stream **out_stream)
{
    struct net_stream *stream;
    sdb_status status = SDB_OK;

    if (options->tls && (!options->server_name || !options->server_name[0]))
        return FAIL(SDB_INVALID, "a TLS connection needs a server name to verify");
    stream = sdb__stream_alloc(loop->poller, &options->address);
    if (!stream) return SDB_NOMEM;
    stream->is_outgoing = true;
    stream->handler = handler;
    stream->context = context;
    if (options->tls) status = sdb__tls_attach(stream, options->tls, options->server_name);
    if (status == SDB_OK) status = loop->ops->connect(stream);
    if (status != SDB_OK) {
        sdb__stream_destroy(stream);
        return status;
    }
    sdb__timer_start(loop, &stream->timer,
                     options->timeout_ns ? options->timeout_ns : CONNECT_TIMEOUT_NS);
    *out_stream = stream;
    return SDB_OK;
}

bool sdb__stream_is_open(const struct net_stream *stream) { return stream->state == STREAM_OPEN; }

const struct net_address *sdb__stream_peer(const struct net_stream *stream)
{
    return &stream->peer;
}

bool sdb__stream_is_tls(const struct net_stream *stream)
{
    return stream->tls || stream->is_nested_in_tls;
}
