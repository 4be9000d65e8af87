/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net_epoll.c: the epoll back end.
 *
 * Sockets are level-triggered and get one recv() per turn, so a request costs one recv() and one
 * send(), and no connection can starve the others. `pending` holds the registered events. A socket
 * that waits for nothing is removed from the set, because epoll would still report its hang-up.
 */
#include <errno.h>
#include <limits.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/net/net_socket.h"

enum { MAX_EVENTS = 256, MAX_SEND_PARTS = 64 };

/* The pointer in an event is NULL for the wake-up, a stream, or a listener plus this offset. */
enum { LISTENER_TAG = 1 };

struct epoll_backend {
    int epoll_fd, wake_fd;
    struct net_link closed_listeners; /* freed after the events that may refer to them */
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

static void epoll_send(struct net_stream *stream)
{
    struct iovec parts[MAX_SEND_PARTS];
    struct msghdr message = {.msg_iov = parts};
    size_t count, total = 0;
    ssize_t sent;

    if (stream->pending & EPOLLOUT) return;
    count = sdb__output_gather(&stream->wire, parts, MAX_SEND_PARTS);
    for (size_t i = 0; i < count; i++) total += parts[i].iov_len;
    message.msg_iovlen = (uint8_t)count; /* an int in musl, a size_t in glibc */
    sent = count == 1 ? send(stream->fd, parts[0].iov_base, total, MSG_NOSIGNAL)
                      : sendmsg(stream->fd, &message, MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR) {
        sdb__stream_system_error(stream, errno);
        return;
    }
    if (sent < (ssize_t)total) watch_stream(stream, true);
    if (sent > 0) sdb__stream_sent(stream, (size_t)sent);
}

static void epoll_close(struct net_stream *stream)
{
    /* close() alone would leave the socket in the set while a forked child has a copy. */
    (void)watch(stream->loop, stream->fd, stream, &stream->pending, 0);
    sdb__socket_close(stream);
}

static void handle_stream(struct epoll_backend *backend, struct net_stream *stream, unsigned events)
{
    if (stream->state >= STREAM_FINISHED) return;
    if ((stream->pending & EPOLLOUT) && (events & (EPOLLOUT | EPOLLERR | EPOLLHUP))) {
        watch_stream(stream, false);
        if (!stream->is_connected) {
            sdb__socket_connect_done(stream);
            return;
        }
        sdb__stream_mark_dirty(stream);
    }
    if (stream->wants_input && (events & (EPOLLIN | EPOLLERR | EPOLLHUP)))
        sdb__socket_receive(stream, backend->input);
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
    struct net_link *link;

    while ((link = link_pop(&backend->closed_listeners)))
        sdb__mem_free(loop->allocator, NET_CONTAINER(link, struct net_listener, link));
}

static sdb_status epoll_wait_for_events(struct net_loop *loop, uint64_t timeout_ns)
{
    struct epoll_backend *backend = loop->backend;
    uint64_t timeout_ms = timeout_ns / NET_MS + (timeout_ns % NET_MS != 0);
    int count = epoll_wait(backend->epoll_fd, backend->events, MAX_EVENTS,
                           timeout_ms > INT_MAX ? -1 : (int)timeout_ms);

    if (count < 0 && errno != EINTR) return sdb__socket_fail(errno, "epoll_wait failed");
    loop->now_ns = sdb__clock_now_ns();
    for (int i = 0; i < count; i++) {
        char *tag = backend->events[i].data.ptr;

        if ((uintptr_t)tag & LISTENER_TAG)
            sdb__socket_accept((void *)(tag - LISTENER_TAG));
        else if (tag)
            handle_stream(backend, (void *)tag, backend->events[i].events);
    }
    free_closed_listeners(loop);
    return SDB_OK;
}

static void epoll_wake(struct net_loop *loop)
{
    sdb__socket_wake(((const struct epoll_backend *)loop->backend)->wake_fd);
}

static void epoll_destroy(struct net_loop *loop)
{
    struct epoll_backend *backend = loop->backend;

    free_closed_listeners(loop);
    if (backend->wake_fd >= 0) (void)close(backend->wake_fd);
    if (backend->epoll_fd >= 0) (void)close(backend->epoll_fd);
    sdb__mem_free(loop->allocator, backend);
}

static const struct net_backend_ops epoll_ops = {
    .name = "epoll",
    .now_ns = sdb__socket_now_ns,
    .unix_ns = sdb__socket_unix_ns,
    .random = sdb__socket_random,
    .wait = epoll_wait_for_events,
    .wake = epoll_wake,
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
    backend->epoll_fd = -1;
    status = sdb__socket_open_wakeup(&backend->wake_fd);
    if (status == SDB_OK) {
        backend->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
        if (backend->epoll_fd < 0 ||
            watch(loop, backend->wake_fd, NULL, &registered, EPOLLIN | (unsigned)EPOLLET) != 0)
            status = sdb__socket_fail(errno, "cannot set up epoll");
    }
    if (status == SDB_OK)
        loop->ops = &epoll_ops;
    else
        epoll_destroy(loop);
    return status;
}
