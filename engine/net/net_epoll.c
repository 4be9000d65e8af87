/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net_epoll.c: the epoll back end.
 *
 * Sockets are level-triggered and get one recv() per turn, so a request costs one recv() and one
 * send(), and no connection can starve the others. `pending` holds the registered events. A socket
 * that waits for nothing is removed from the set, because epoll would still report its hang-up.
 *
 * With several threads, each makes the sends of its last turn and the receives of its next one
 * without the loop's lock, and reports their results afterwards. What exceeds a batch is done under
 * the lock.
 */
#include <errno.h>
#include <limits.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/net/net_socket.h"

enum { MAX_EVENTS = 256, MAX_SEND_PARTS = 64, BATCH_PARTS = 8, BATCH_INPUT_BYTES = 512 * 1024 };

/* The pointer in an event is NULL for the wake-up, a stream, or a listener plus this offset. */
enum { LISTENER_TAG = 1 };

/* A send or a receive that is made without the loop's lock. */
struct transfer {
    struct net_stream *stream; /* NULL if there is none */
    ssize_t result;            /* a size, or a negated errno */
    size_t part_count;
    struct iovec parts[BATCH_PARTS];
};

struct epoll_batch {
    size_t send_count;
    struct transfer sends[MAX_EVENTS], receives[MAX_EVENTS]; /* the latter by event */
    uint8_t input[BATCH_INPUT_BYTES];
};

struct epoll_backend {
    struct epoll_batch *batch; /* only with threads */
    int epoll_fd, wake_fd;
    struct list_link closed_listeners; /* freed after the events that may refer to them */
    struct epoll_event events[MAX_EVENTS];
    uint8_t input[SOCKET_READ_SIZE];
};

/* Returns 0 or an errno. */
static int watch(struct net_loop *loop, int fd, void *tag, unsigned *current, unsigned wanted)
{
    const struct epoll_backend *backend = loop->backend;
    struct epoll_event event = {.events = wanted, .data.ptr = tag};
    int operation = !*current ? EPOLL_CTL_ADD : wanted ? EPOLL_CTL_MOD : EPOLL_CTL_DEL;

    if (wanted == *current) return 0;
    if (epoll_ctl(backend->epoll_fd, operation, fd, &event) != 0) return errno;
    *current = wanted;
    return 0;
}

static void watch_stream(struct net_stream *stream, bool awaits_room)
{
    unsigned wanted = (stream->wants_input ? EPOLLIN : 0) | (awaits_room ? EPOLLOUT : 0);
    int error = watch(stream->loop, stream->fd, stream, &stream->pending, wanted);

    if (error) sdb__stream_system_error(stream, error);
}

static void epoll_update_reading(struct net_stream *stream)
{
    watch_stream(stream, stream->pending & EPOLLOUT);
}

static sdb_status epoll_connect(struct net_stream *stream)
{
    sdb_status status = sdb__socket_connect(stream);

    if (status == SDB_OK) watch_stream(stream, true);
    return status;
}

/* Returns the bytes sent, or a negated errno. */
static ssize_t send_parts(int fd, struct iovec *parts, size_t count)
{
    struct msghdr message = {.msg_iov = parts};
    ssize_t sent;

    message.msg_iovlen = (uint8_t)count; /* an int in musl, a size_t in glibc */
    sent = count == 1 ? send(fd, parts[0].iov_base, parts[0].iov_len, MSG_NOSIGNAL)
                      : sendmsg(fd, &message, MSG_NOSIGNAL);
    return sent < 0 ? -errno : sent;
}

static void report_send(struct net_stream *stream, const struct iovec *parts, size_t count,
                        ssize_t sent)
{
    size_t total = 0;

    for (size_t i = 0; i < count; i++) total += parts[i].iov_len;
    if (sent < 0 && sent != -EAGAIN && sent != -EINTR) {
        sdb__stream_send_failed(stream, (int)-sent);
        return;
    }
    if (sent < (ssize_t)total) watch_stream(stream, true);
    if (sent > 0) sdb__stream_sent(stream, (size_t)sent);
}

static void epoll_send(struct net_stream *stream)
{
    struct epoll_batch *batch = ((struct epoll_backend *)stream->loop->backend)->batch;
    struct iovec parts[MAX_SEND_PARTS];
    size_t count;

    if (stream->pending & EPOLLOUT || stream->endpoint) return;
    /* An alert is sent at once, because a failed handshake closes the stream in this turn. */
    if (batch && batch->send_count < MAX_EVENTS && stream->is_established) {
        struct transfer *transfer = stream->endpoint = &batch->sends[batch->send_count++];

        transfer->stream = stream;
        transfer->part_count = sdb__output_gather(&stream->wire, transfer->parts, BATCH_PARTS);
        return;
    }
    count = sdb__output_gather(&stream->wire, parts, MAX_SEND_PARTS);
    report_send(stream, parts, count, send_parts(stream->fd, parts, count));
}

static void send_batch(struct epoll_batch *batch)
{
    for (struct transfer *t = batch->sends; t < batch->sends + batch->send_count; t++)
        if (t->stream) t->result = send_parts(t->stream->fd, t->parts, t->part_count);
}

static void report_batch(struct epoll_batch *batch)
{
    for (struct transfer *t = batch->sends; t < batch->sends + batch->send_count; t++) {
        if (!t->stream) continue;
        t->stream->endpoint = NULL;
        report_send(t->stream, t->parts, t->part_count, t->result);
    }
    batch->send_count = 0;
}

static void epoll_submit(struct net_loop *loop)
{
    struct epoll_batch *batch = ((struct epoll_backend *)loop->backend)->batch;

    if (!batch) return;
    send_batch(batch);
    report_batch(batch);
}

/* `fd` and `pending` of a stream are its own thread's, so they can be read without the lock. */
static void receive_batch(struct epoll_backend *backend, int event_count)
{
    struct epoll_batch *batch = backend->batch;
    size_t used = 0;

    for (int i = 0; i < event_count; i++) {
        struct net_stream *stream = backend->events[i].data.ptr;
        struct transfer *t = &batch->receives[i];

        t->stream = NULL;
        if (!stream || (uintptr_t)stream & LISTENER_TAG || !(stream->pending & EPOLLIN) ||
            !(backend->events[i].events & EPOLLIN) || used + SOCKET_READ_SIZE > BATCH_INPUT_BYTES)
            continue;
        t->stream = stream;
        t->parts[0].iov_base = batch->input + used;
        t->result = recv(stream->fd, t->parts[0].iov_base, SOCKET_READ_SIZE, MSG_DONTWAIT);
        if (t->result < 0) t->result = -errno;
        else used += (size_t)t->result;
    }
}

static void epoll_close(struct net_stream *stream)
{
    if (stream->endpoint) ((struct transfer *)stream->endpoint)->stream = NULL;
    /* close() alone would leave the socket in the set while a forked child has a copy. */
    (void)watch(stream->loop, stream->fd, stream, &stream->pending, 0);
    sdb__socket_close(stream);
}

static void handle_stream(struct epoll_backend *backend, struct net_stream *stream, int index)
{
    const struct transfer *received = backend->batch ? &backend->batch->receives[index] : NULL;
    const unsigned events = backend->events[index].events;

    if (stream->state >= STREAM_FINISHED) return;
    if ((stream->pending & EPOLLOUT) && (events & (EPOLLOUT | EPOLLERR | EPOLLHUP))) {
        watch_stream(stream, false);
        if (!stream->is_connected) {
            sdb__socket_connect_done(stream);
            return;
        }
        sdb__stream_mark_dirty(stream);
    }
    if (!received || !received->stream) {
        if (stream->wants_input && (events & (EPOLLIN | EPOLLERR | EPOLLHUP)))
            sdb__socket_receive(stream, backend->input);
    } else if (received->result >= 0) {
        sdb__stream_received(stream, received->parts[0].iov_base, (size_t)received->result);
    } else if (received->result != -EAGAIN && received->result != -EINTR) {
        sdb__stream_receive_failed(stream, (int)-received->result);
    }
}

static void epoll_update_accepting(struct net_listener *listener)
{
    int error = watch(listener->loop, listener->fd, (char *)listener + LISTENER_TAG,
                      &listener->pending, listener->accepting ? EPOLLIN : 0);

    if (error && listener->accepting) sdb__listener_failed(listener, error);
}

static void epoll_unlisten(struct net_listener *listener)
{
    struct epoll_backend *backend = listener->loop->backend;

    epoll_update_accepting(listener);
    (void)close(listener->fd);
    link_append(&backend->closed_listeners, &listener->link);
}

static void free_closed_listeners(struct net_loop *loop)
{
    struct epoll_backend *backend = loop->backend;
    struct list_link *link;

    while ((link = link_pop(&backend->closed_listeners)))
        sdb__mem_free(loop->allocator, CONTAINER_OF(link, struct net_listener, link));
}

static sdb_status epoll_wait_for_events(struct net_loop *loop, uint64_t timeout_ns)
{
    struct epoll_backend *backend = loop->backend;
    uint64_t timeout_ms = timeout_ns / NET_MS + (timeout_ns % NET_MS != 0);
    struct net_poller *poller;
    int count, error;

    if (loop->has_threads && !backend->batch) {
        backend->batch = sdb__mem_alloc(loop->allocator, sizeof *backend->batch);
        if (backend->batch) backend->batch->send_count = 0;
    }
    poller = sdb__loop_unlock(loop);
    if (backend->batch && backend->batch->send_count) {
        send_batch(backend->batch);
        timeout_ms = 0; /* their results may leave work */
    }
    count = epoll_wait(backend->epoll_fd, backend->events, MAX_EVENTS,
                       timeout_ms > INT_MAX ? -1 : (int)timeout_ms);
    error = count < 0 && errno != EINTR ? errno : 0;
    if (backend->batch) receive_batch(backend, count);
    sdb__loop_relock(poller);
    loop->now_ns = sdb__clock_now_ns();
    if (backend->batch) report_batch(backend->batch);
    if (error) return sdb__socket_fail(error, "epoll_wait failed");
    for (int i = 0; i < count; i++) {
        char *tag = backend->events[i].data.ptr;

        if ((uintptr_t)tag & LISTENER_TAG)
            sdb__socket_accept((void *)(tag - LISTENER_TAG));
        else if (tag)
            handle_stream(backend, (void *)tag, i);
    }
    free_closed_listeners(loop);
    return SDB_OK;
}

static void epoll_destroy(struct net_loop *loop)
{
    struct epoll_backend *backend = loop->backend;

    free_closed_listeners(loop);
    if (backend->wake_fd >= 0) (void)close(backend->wake_fd);
    if (backend->epoll_fd >= 0) (void)close(backend->epoll_fd);
    sdb__mem_free(loop->allocator, backend->batch);
    sdb__mem_free(loop->allocator, backend);
}

static const struct net_backend_ops epoll_ops = {
    .name = "epoll",
    .now_ns = sdb__socket_now_ns,
    .unix_ns = sdb__socket_unix_ns,
    .random = sdb__socket_random,
    .attach = sdb__epoll_attach,
    .wait = epoll_wait_for_events,
    .submit = epoll_submit,
    .wake = sdb__socket_wake_loop,
    .destroy = epoll_destroy,
    .listen = sdb__socket_listen,
    .update_accepting = epoll_update_accepting,
    .unlisten = epoll_unlisten,
    .send_datagram = sdb__socket_send_datagram,
    .connect = epoll_connect,
    .update_reading = epoll_update_reading,
    .send = epoll_send,
    .shutdown = sdb__socket_shutdown,
    .close = epoll_close,
};

sdb_status sdb__epoll_attach(struct net_loop *loop)
{
    struct epoll_backend *backend = sdb__mem_alloc(loop->allocator, sizeof *backend);
    unsigned registered = 0;
    sdb_status status;

    if (!backend) return SDB_NOMEM;
    loop->backend = backend;
    link_init(&backend->closed_listeners);
    backend->batch = NULL;
    backend->epoll_fd = -1;
    status = sdb__socket_open_wakeup(&backend->wake_fd);
    if (status == SDB_OK) {
        backend->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
        if (backend->epoll_fd < 0 ||
            watch(loop, backend->wake_fd, NULL, &registered, EPOLLIN | (unsigned)EPOLLET) != 0)
            status = sdb__socket_fail(errno, "cannot set up epoll");
    }
    loop->poller->wake_fd = backend->wake_fd;
    if (status != SDB_OK) epoll_destroy(loop);
    else if (!loop->ops) loop->ops = &epoll_ops;
    return status;
}
