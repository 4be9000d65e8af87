/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net_uring.c: the io_uring back end. It needs Linux 6.0 and liburing 2.3.
 *
 * Each stream has one multishot receive, which takes buffers from a ring that all streams share.
 * The kernel can fill the whole ring before a cancellation arrives, so a stream that has once had
 * to stop reading polls instead, and gets one recv() per turn.
 * The sends of a turn are submitted by the system call that also waits for the next turn.
 * Accepting and connecting are rare, so they poll and then use the code in net_socket.c.
 *
 * `pending` has a bit for each operation in flight. A socket is closed and its memory is freed only
 * when none is left, because the kernel refers to both. The kernel cancels the operations of a
 * thread that exits; they are then submitted again, so a loop may move to another thread.
 */
#include "engine/base/status.h"
#include "engine/net/net_socket.h"

#ifdef HAVE_LIBURING
#include <liburing.h>
#endif

#ifdef IORING_SETUP_DEFER_TASKRUN /* first defined by liburing 2.3 */
#include <errno.h>
#include <poll.h>
#include <sys/mman.h>
#include <unistd.h>

#include "engine/base/clock.h"

enum {
    SUBMISSION_ENTRIES = 512,
    COMPLETION_ENTRIES = 4096,
    BUFFER_COUNT = 256,
    BUFFER_SIZE = 16 * 1024,
    BUFFER_GROUP = 0,
    MAX_MESSAGES = 32,
    MAX_SEND_PARTS = 32
};

/* The low bits of an operation's user data; the rest is the address of its owner. */
enum operation { OP_CANCEL, OP_WAKE, OP_ACCEPT, OP_CONNECT, OP_RECEIVE, OP_POLL, OP_SEND, OP_MASK };

#define BIT(operation) (1u << (operation))
#define RECEIVE_CANCELLED BIT(OP_MASK + 1)
#define BUFFER_RING_SIZE (BUFFER_COUNT * sizeof(struct io_uring_buf))

struct gathered_send {
    struct msghdr header;
    struct iovec parts[MAX_SEND_PARTS];
};

struct uring_backend {
    struct io_uring ring;
    bool has_ring;
    int wake_fd;
    int error;        /* of a submission that failed for good */
    size_t in_flight; /* operations of streams and listeners */
    struct io_uring_buf_ring *buffer_ring;
    uint8_t *buffers;
    struct io_uring_sqe discarded; /* stands in for an entry after `error` */
    size_t message_count;          /* the kernel copies these at submission */
    struct gathered_send messages[MAX_MESSAGES];
    uint8_t input[SOCKET_READ_SIZE]; /* for the streams that poll */
};

static bool is_transient(int result)
{
    return result == -EINTR || result == -EAGAIN || result == -EBUSY || result == -ETIME;
}

static void submit_all(struct uring_backend *backend)
{
    for (int attempt = 0; !backend->error && io_uring_sq_ready(&backend->ring); attempt++) {
        int result = io_uring_submit(&backend->ring);

        if (result > 0) continue;
        if (result < 0 && !is_transient(result)) backend->error = -result;
        if (attempt > 1000) backend->error = EAGAIN;
        sdb__clock_sleep_ns(NET_MS); /* the kernel is short of memory */
    }
    backend->message_count = 0;
}

static struct io_uring_sqe *next_entry(struct uring_backend *backend)
{
    struct io_uring_sqe *entry = io_uring_get_sqe(&backend->ring);

    if (!entry) {
        submit_all(backend);
        entry = io_uring_get_sqe(&backend->ring);
    }
    return entry ? entry : &backend->discarded;
}

static void track(struct uring_backend *backend, struct io_uring_sqe *entry, void *owner,
                  unsigned *pending, enum operation operation)
{
    io_uring_sqe_set_data(entry, (char *)owner + operation);
    *pending |= BIT(operation);
    backend->in_flight++;
}

static void cancel(struct uring_backend *backend, void *owner, enum operation operation)
{
    struct io_uring_sqe *entry = next_entry(backend);

    io_uring_prep_cancel(entry, (char *)owner + operation, 0);
    io_uring_sqe_set_data(entry, NULL);
}

static void poll_wakeup(struct uring_backend *backend)
{
    struct io_uring_sqe *entry = next_entry(backend);

    io_uring_prep_poll_multishot(entry, backend->wake_fd, POLLIN);
    io_uring_sqe_set_data(entry, (char *)backend + OP_WAKE);
}

static void provide_buffer(struct uring_backend *backend, unsigned short id)
{
    io_uring_buf_ring_add(backend->buffer_ring, backend->buffers + (size_t)id * BUFFER_SIZE,
                          BUFFER_SIZE, id, BUFFER_COUNT - 1, 0);
    io_uring_buf_ring_advance(backend->buffer_ring, 1);
}

/* Listeners */

static void uring_update_accepting(struct net_listener *listener)
{
    struct uring_backend *backend = listener->loop->backend;
    struct io_uring_sqe *entry;

    if (!listener->accepting || listener->pending) return;
    entry = next_entry(backend);
    io_uring_prep_poll_add(entry, listener->fd, POLLIN);
    track(backend, entry, listener, &listener->pending, OP_ACCEPT);
}

static void free_listener(struct net_listener *listener)
{
    (void)close(listener->fd);
    sdb__mem_free(listener->loop->allocator, listener);
}

static void uring_unlisten(struct net_listener *listener)
{
    if (!listener->pending) {
        free_listener(listener);
        return;
    }
    (void)shutdown(listener->fd, SHUT_RDWR); /* releases the port at once */
    cancel(listener->loop->backend, listener, OP_ACCEPT);
}

static void complete_accept(struct net_listener *listener)
{
    sdb__socket_accept(listener); /* `pending` keeps the listener alive */
    listener->pending = 0;
    link_remove(&listener->changed_link);
    if (listener->closed)
        free_listener(listener);
    else
        uring_update_accepting(listener);
}

/* Streams */

static void poll_connect(struct net_stream *stream)
{
    struct uring_backend *backend = stream->loop->backend;
    struct io_uring_sqe *entry = next_entry(backend);

    io_uring_prep_poll_add(entry, stream->fd, POLLOUT);
    track(backend, entry, stream, &stream->pending, OP_CONNECT);
}

static sdb_status uring_connect(struct net_stream *stream)
{
    TRY(sdb__socket_connect(stream));
    poll_connect(stream);
    return SDB_OK;
}

static void uring_update_reading(struct net_stream *stream)
{
    struct uring_backend *backend = stream->loop->backend;
    bool is_receiving = stream->pending & BIT(OP_RECEIVE);

    if (stream->wants_input && !is_receiving && !(stream->pending & BIT(OP_POLL))) {
        struct io_uring_sqe *entry = next_entry(backend);

        if (stream->polls_input) {
            io_uring_prep_poll_add(entry, stream->fd, POLLIN);
        } else {
            io_uring_prep_recv_multishot(entry, stream->fd, NULL, 0, 0);
            entry->flags |= IOSQE_BUFFER_SELECT;
            entry->buf_group = BUFFER_GROUP;
        }
        track(backend, entry, stream, &stream->pending, stream->polls_input ? OP_POLL : OP_RECEIVE);
    } else if (!stream->wants_input && is_receiving && !(stream->pending & RECEIVE_CANCELLED)) {
        stream->pending |= RECEIVE_CANCELLED;
        stream->polls_input = true;
        cancel(backend, stream, OP_RECEIVE);
    }
}

static void uring_send(struct net_stream *stream)
{
    struct uring_backend *backend = stream->loop->backend;
    struct gathered_send *message;
    struct io_uring_sqe *entry;
    size_t count;

    if (stream->pending & BIT(OP_SEND)) return;
    if (backend->message_count == MAX_MESSAGES) submit_all(backend);
    entry = next_entry(backend);
    message = &backend->messages[backend->message_count];
    count = sdb__output_gather(&stream->wire, message->parts, MAX_SEND_PARTS);
    if (count == 1) {
        io_uring_prep_send(entry, stream->fd, message->parts[0].iov_base,
                           min_size(message->parts[0].iov_len, INT32_MAX), MSG_NOSIGNAL);
    } else {
        message->header = (struct msghdr){.msg_iov = message->parts, .msg_iovlen = (uint8_t)count};
        io_uring_prep_sendmsg(entry, stream->fd, &message->header, MSG_NOSIGNAL);
        backend->message_count++;
    }
    track(backend, entry, stream, &stream->pending, OP_SEND);
}

static void uring_close(struct net_stream *stream)
{
    if (!stream->pending) {
        sdb__socket_close(stream);
        return;
    }
    for (enum operation operation = OP_CONNECT; operation <= OP_SEND; operation++)
        if (stream->pending & BIT(operation)) cancel(stream->loop->backend, stream, operation);
}

static void complete_receive(struct net_stream *stream, int result, unsigned flags)
{
    struct uring_backend *backend = stream->loop->backend;

    if (flags & IORING_CQE_F_BUFFER) {
        unsigned short id = (unsigned short)(flags >> IORING_CQE_BUFFER_SHIFT);

        if (result > 0)
            sdb__stream_received(stream, backend->buffers + (size_t)id * BUFFER_SIZE,
                                 (size_t)result);
        provide_buffer(backend, id);
    }
    if (flags & IORING_CQE_F_MORE) return;
    stream->pending &= ~(BIT(OP_RECEIVE) | RECEIVE_CANCELLED);
    if (result == 0)
        sdb__stream_received(stream, NULL, 0);
    else if (result < 0 && result != -ENOBUFS && result != -ECANCELED && !is_transient(result))
        sdb__stream_receive_failed(stream, -result);
    if (stream->state < STREAM_FINISHED) uring_update_reading(stream);
}

static void complete_poll(struct net_stream *stream, int result)
{
    struct uring_backend *backend = stream->loop->backend;

    stream->pending &= ~BIT(OP_POLL);
    if (result >= 0 && stream->wants_input)
        sdb__socket_receive(stream, backend->input);
    else if (result < 0 && result != -ECANCELED && !is_transient(result))
        sdb__stream_system_error(stream, -result);
    if (stream->state < STREAM_FINISHED) uring_update_reading(stream);
}

static void complete_send(struct net_stream *stream, int result)
{
    stream->pending &= ~BIT(OP_SEND);
    if (result >= 0)
        sdb__stream_sent(stream, (size_t)result);
    else if (result == -ECANCELED || is_transient(result))
        sdb__stream_mark_dirty(stream);
    else
        sdb__stream_send_failed(stream, -result);
}

static void complete_connect(struct net_stream *stream, int result)
{
    stream->pending &= ~BIT(OP_CONNECT);
    if (stream->state >= STREAM_FINISHED) return;
    if (result >= 0)
        sdb__socket_connect_done(stream);
    else if (result == -ECANCELED)
        poll_connect(stream);
    else
        sdb__stream_system_error(stream, -result);
}

/* The loop */

static void complete(struct uring_backend *backend, char *tag, int result, unsigned flags)
{
    enum operation operation = (uintptr_t)tag & OP_MASK;
    bool is_last = !(flags & IORING_CQE_F_MORE);
    struct net_stream *stream;

    if (operation == OP_CANCEL) return;
    if (operation == OP_WAKE) {
        if (is_last) poll_wakeup(backend);
        return;
    }
    backend->in_flight -= is_last;
    if (operation == OP_ACCEPT) {
        complete_accept((void *)(tag - operation));
        return;
    }
    stream = (void *)(tag - operation);
    if (operation == OP_RECEIVE)
        complete_receive(stream, result, flags);
    else if (operation == OP_SEND)
        complete_send(stream, result);
    else if (operation == OP_POLL)
        complete_poll(stream, result);
    else
        complete_connect(stream, result);
    if (stream->state == STREAM_RELEASED && !stream->pending) sdb__socket_close(stream);
}

static sdb_status uring_wait(struct net_loop *loop, uint64_t timeout_ns)
{
    struct uring_backend *backend = loop->backend;
    struct __kernel_timespec timeout = {(long long)(timeout_ns / NET_SECOND),
                                        (long long)(timeout_ns % NET_SECOND)};
    struct net_poller *poller = sdb__loop_unlock(loop);
    struct io_uring_cqe *completion;
    int result;

    if (!timeout_ns || io_uring_cq_ready(&backend->ring))
        result = io_uring_submit_and_get_events(&backend->ring);
    else
        result = io_uring_submit_and_wait_timeout(&backend->ring, &completion, 1,
                                                  timeout_ns > INT64_MAX ? NULL : &timeout, NULL);
    if (result < 0 && !is_transient(result)) backend->error = -result;
    submit_all(backend);
    sdb__loop_relock(poller);
    if (backend->error) return sdb__socket_fail(backend->error, "io_uring_enter failed");
    loop->now_ns = sdb__clock_now_ns();
    /* Later completions wait for the next turn, so a fast sender cannot prolong this one. */
    for (unsigned left = io_uring_cq_ready(&backend->ring); left; left--) {
        struct io_uring_cqe copy;

        if (io_uring_peek_cqe(&backend->ring, &completion) != 0 || !completion) break;
        copy = *completion;
        io_uring_cqe_seen(&backend->ring, completion);
        complete(backend, io_uring_cqe_get_data(&copy), copy.res, copy.flags);
    }
    return SDB_OK;
}

static void uring_submit(struct net_loop *loop) { submit_all(loop->backend); }

static void uring_destroy(struct net_loop *loop)
{
    struct uring_backend *backend = loop->backend;

    while (backend->in_flight && uring_wait(loop, NET_FOREVER) == SDB_OK) continue;
    if (backend->has_ring) io_uring_queue_exit(&backend->ring);
    if (backend->wake_fd >= 0) (void)close(backend->wake_fd);
    if (!backend->in_flight) { /* after a broken ring the kernel may still write to these */
        if (backend->buffer_ring) (void)munmap(backend->buffer_ring, BUFFER_RING_SIZE);
        sdb__mem_free(loop->allocator, backend->buffers);
    }
    sdb__mem_free(loop->allocator, backend);
}

static const struct net_backend_ops uring_ops = {
    .name = "io_uring",
    .now_ns = sdb__socket_now_ns,
    .unix_ns = sdb__socket_unix_ns,
    .random = sdb__socket_random,
    .attach = sdb__uring_attach,
    .wait = uring_wait,
    .submit = uring_submit,
    .wake = sdb__socket_wake_loop,
    .destroy = uring_destroy,
    .listen = sdb__socket_listen,
    .update_accepting = uring_update_accepting,
    .unlisten = uring_unlisten,
    .send_datagram = sdb__socket_send_datagram,
    .connect = uring_connect,
    .update_reading = uring_update_reading,
    .send = uring_send,
    .shutdown = sdb__socket_shutdown,
    .close = uring_close,
};

static sdb_status unavailable(int error)
{
    return sdb__status_system(error,
                              FAIL(SDB_INVALID, "io_uring is unavailable: %s", strerror(error)));
}

/* Multishot receive cannot be probed, but it came with the same kernel as zero-copy send. */
static bool has_multishot_receive(struct io_uring *ring)
{
    struct io_uring_probe *probe = io_uring_get_probe_ring(ring);
    bool supported = probe && io_uring_opcode_supported(probe, IORING_OP_SEND_ZC);

    io_uring_free_probe(probe);
    return supported;
}

static sdb_status set_up(struct net_loop *loop, struct uring_backend *backend)
{
    struct io_uring_params params = {
        .flags = IORING_SETUP_CQSIZE | IORING_SETUP_SUBMIT_ALL | IORING_SETUP_COOP_TASKRUN,
        .cq_entries = COMPLETION_ENTRIES};
    struct io_uring_buf_reg registration = {.ring_entries = BUFFER_COUNT, .bgid = BUFFER_GROUP};
    void *memory;
    int result;

    TRY(sdb__socket_open_wakeup(&backend->wake_fd));
    result = io_uring_queue_init_params(SUBMISSION_ENTRIES, &backend->ring, &params);
    if (result < 0 && result != -EINVAL) return unavailable(-result);
    backend->has_ring = result == 0;
    if (!backend->has_ring || !has_multishot_receive(&backend->ring))
        return FAIL(SDB_INVALID, "io_uring is unavailable: networking with it needs Linux 6.0");
    memory = mmap(NULL, BUFFER_RING_SIZE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1,
                  0);
    if (memory == MAP_FAILED) return unavailable(errno);
    backend->buffer_ring = memory;
    backend->buffers = sdb__mem_alloc(loop->allocator, (size_t)BUFFER_COUNT * BUFFER_SIZE);
    if (!backend->buffers) return SDB_NOMEM;
    registration.ring_addr = (uintptr_t)memory;
    for (unsigned id = 0; id < BUFFER_COUNT; id++) provide_buffer(backend, (unsigned short)id);
    result = io_uring_register_buf_ring(&backend->ring, &registration, 0);
    if (result < 0) return unavailable(-result);
    poll_wakeup(backend);
    /* The kernel completes an operation on the thread that has submitted it. */
    if (loop->poller != loop->pollers) return SDB_OK;
    submit_all(backend); /* a seccomp filter may allow the setup but not io_uring_enter */
    return backend->error ? unavailable(backend->error) : SDB_OK;
}

sdb_status sdb__uring_attach(struct net_loop *loop)
{
    struct uring_backend *backend = sdb__mem_zalloc(loop->allocator, 1, sizeof *backend);
    sdb_status status;

    if (!backend) return SDB_NOMEM;
    loop->backend = backend;
    status = set_up(loop, backend);
    loop->poller->wake_fd = backend->wake_fd;
    if (status != SDB_OK) uring_destroy(loop);
    else if (!loop->ops) loop->ops = &uring_ops;
    return status;
}

#else

sdb_status sdb__uring_attach(struct net_loop *loop)
{
    (void)loop;
    return FAIL(SDB_INVALID, "io_uring is unavailable: sdb was built without liburing 2.3");
}

#endif
