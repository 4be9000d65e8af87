/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/net/net_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/tcp.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/base/thread.h"

enum { BACKLOG = 4096, ACCEPT_BATCH = 64 };

uint64_t sdb__socket_now_ns(const struct net_loop *loop)
{
    (void)loop;
    return sdb__clock_now_ns();
}

uint64_t sdb__socket_unix_ns(const struct net_loop *loop)
{
    struct timespec now = {0};

    (void)loop;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * NET_SECOND + (uint64_t)now.tv_nsec;
}

void sdb__socket_random(struct net_loop *loop, void *out_bytes, size_t size)
{
    (void)loop;
    sdb__random_fill(out_bytes, size);
}

sdb_status sdb__socket_fail(int error, const char *what)
{
    return sdb__status_system(error, FAIL(SDB_IO, "%s: %s", what, strerror(error)));
}

/* If the program has closed a standard stream, its output must not end up in a connection. */
static int avoid_standard_streams(int fd)
{
    int moved, error;

    if (fd < 0 || fd > STDERR_FILENO) return fd;
    moved = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    error = errno;
    (void)close(fd);
    errno = error;
    return moved;
}

sdb_status sdb__socket_open_wakeup(int *out_fd)
{
    *out_fd = avoid_standard_streams(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
    return *out_fd < 0 ? sdb__socket_fail(errno, "cannot create an eventfd") : SDB_OK;
}

void sdb__socket_wake_loop(struct net_loop *loop)
{
    sdb__socket_wake(loop->pollers[0].wake_fd);
}

void sdb__socket_wake(int fd)
{
    const uint64_t one = 1;
    int saved = errno; /* this may be a signal handler */

    (void)!write(fd, &one, sizeof one);
    errno = saved;
}

static int enable(int fd, int level, int option)
{
    const int on = 1;

    return setsockopt(fd, level, option, &on, sizeof on);
}

/* Writes are already coalesced per turn, so Nagle's algorithm would only add delay. */
static sdb_status open_socket(const struct net_address *address, int type, int *out_fd)
{
    int fd = socket(address->is_v6 ? AF_INET6 : AF_INET, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    *out_fd = fd = avoid_standard_streams(fd);
    if (fd < 0) return sdb__socket_fail(errno, "cannot create a socket");
    if (type != SOCK_STREAM) return SDB_OK;
    (void)enable(fd, IPPROTO_TCP, TCP_NODELAY); /* accepted sockets inherit both options */
    (void)enable(fd, SOL_SOCKET, SO_KEEPALIVE);
    return SDB_OK;
}

/*
 * The kernel frees a killed process's io_uring, and so its port, shortly after it has exited. A
 * running loop must not sleep, so a listener that opens there has to retry with a timer.
 */
static int bind_when_free(int fd, const struct sockaddr *address, socklen_t size)
{
    enum { ATTEMPTS = 100, PAUSE_NS = 10000000 };
    const int attempts = sdb__thread_may_wait() ? ATTEMPTS : 1;
    int result = bind(fd, address, size);

    for (int i = 1; result != 0 && errno == EADDRINUSE && i < attempts; i++) {
        sdb__clock_sleep_ns(PAUSE_NS);
        result = bind(fd, address, size);
    }
    return result;
}

/* A client ignores a reply from another address than the one that it asked (RFC 2181, 4.1). */
static int ask_for_destinations(int fd, const struct net_address *address)
{
    if (!sdb__address_same_host(address, &(struct net_address){.is_v6 = address->is_v6})) return 0;
    return address->is_v6 ? enable(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO)
                          : enable(fd, IPPROTO_IP, IP_PKTINFO);
}

/* The same control message sets the source of a reply. Its interface is left to the routes. */
static size_t keep_destination(struct msghdr *message)
{
    struct cmsghdr *control = CMSG_FIRSTHDR(message);

    if (!control || message->msg_flags & MSG_CTRUNC) return 0;
    memset(CMSG_DATA(control) + (control->cmsg_level == IPPROTO_IP
                                     ? offsetof(struct in_pktinfo, ipi_ifindex)
                                     : offsetof(struct in6_pktinfo, ipi6_ifindex)),
           0, sizeof(int));
    return message->msg_controllen;
}

sdb_status sdb__socket_listen(struct net_listener *listener)
{
    struct net_address *address = &listener->options.address;
    union socket_address bound;
    socklen_t size = sdb__address_to_socket(address, &bound);
    bool is_stream = !listener->is_datagram;
    int fd;

    TRY(open_socket(address, is_stream ? SOCK_STREAM : SOCK_DGRAM, &fd));
    if ((is_stream && enable(fd, SOL_SOCKET, SO_REUSEADDR) != 0) ||
        (!is_stream && ask_for_destinations(fd, address) != 0) ||
        (listener->options.reuse_port && enable(fd, SOL_SOCKET, SO_REUSEPORT) != 0) ||
        bind_when_free(fd, &bound.any, size) != 0 || (is_stream && listen(fd, BACKLOG) != 0) ||
        getsockname(fd, &bound.any, &size) != 0) {
        char text[NET_ADDRESS_TEXT_MAX];
        int error = errno;

        (void)close(fd);
        return sdb__status_system(error, FAIL(error == EADDRINUSE ? SDB_BUSY : SDB_IO,
                                              "cannot listen on %s: %s",
                                              sdb__address_format(address, text), strerror(error)));
    }
    *address = sdb__address_from_socket(&bound.any);
    listener->fd = fd;
    return SDB_OK;
}

static void receive_datagrams(struct net_datagram_socket *socket)
{
    for (int i = 0; i < ACCEPT_BATCH && socket->listener.accepting; i++) {
        union socket_address from = {0};
        struct msghdr message = {.msg_name = &from, .msg_namelen = sizeof from, .msg_iovlen = 1,
                                 .msg_iov = &(struct iovec){socket->input, sizeof socket->input},
                                 .msg_control = socket->destination,
                                 .msg_controllen = sizeof socket->destination};
        ssize_t size = recvmsg(socket->listener.fd, &message, 0);
        struct net_address peer;

        if (size < 0) {
            if (errno != EAGAIN && errno != EINTR) sdb__listener_failed(&socket->listener, errno);
            return;
        }
        peer = sdb__address_from_socket(&from.any);
        socket->destination_size = keep_destination(&message);
        socket->options.received(socket->options.context, &peer, socket->input, (size_t)size);
        socket->destination_size = 0;
    }
}

sdb_status sdb__socket_send_datagram(struct net_datagram_socket *socket,
                                     const struct net_address *to, const void *data, size_t size)
{
    union socket_address address;
    struct iovec part = {.iov_len = size};
    const struct msghdr message = {.msg_name = &address,
                                   .msg_namelen = sdb__address_to_socket(to, &address),
                                   .msg_iov = &part, .msg_iovlen = 1,
                                   .msg_control = socket->destination,
                                   .msg_controllen = socket->destination_size};

    memcpy((void *)&part.iov_base, (const void *)&data, sizeof data); /* iovec lacks const */
    if (sendmsg(socket->listener.fd, &message, 0) >= 0) return SDB_OK;
    if (errno == EAGAIN || errno == ENOBUFS)
        return FAIL(SDB_BUSY, "cannot send a datagram: the socket's buffer is full");
    return sdb__socket_fail(errno, "cannot send a datagram");
}

/*
 * By default a socket holds megabytes, and is writable again only when a third of them has left.
 * A peer that reads steadily would seem stalled meanwhile. Bytes in flight are not limited.
 */
static void limit_unsent_bytes(int fd)
{
    const int bytes = 32 * 1024;

    (void)setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
}

/* It cannot fail on an open TCP socket, for a value within the option's range. */
static void set_tcp_option(const struct net_stream *stream, int option, uint64_t value, int max)
{
    const int bounded = value < (uint64_t)max ? (int)value : max;

    if (stream->fd >= 0)
        (void)setsockopt(stream->fd, IPPROTO_TCP, option, &bounded, sizeof bounded);
}

void sdb__stream_keep_alive(struct net_stream *stream, uint64_t timeout_ns)
{
    enum { MIN_PROBES = 4, MAX_PROBES = 127 }; /* one is sent each second */
    const uint64_t probes = timeout_ns / NET_SECOND;

    set_tcp_option(stream, TCP_KEEPIDLE, 1, 1);
    set_tcp_option(stream, TCP_KEEPINTVL, 1, 1);
    set_tcp_option(stream, TCP_KEEPCNT, probes > MIN_PROBES ? probes : MIN_PROBES, MAX_PROBES);
    if (stream->fd >= 0) (void)enable(stream->fd, SOL_SOCKET, SO_KEEPALIVE);
}

void sdb__stream_set_ack_timeout(struct net_stream *stream, uint64_t timeout_ns)
{
    set_tcp_option(stream, TCP_USER_TIMEOUT, timeout_ns / NET_MS, INT_MAX);
}

void sdb__socket_accept(struct net_listener *listener)
{
    if (listener->is_datagram) {
        receive_datagrams((struct net_datagram_socket *)listener);
        return;
    }
    for (int i = 0; i < ACCEPT_BATCH && listener->accepting; i++) {
        union socket_address from = {0};
        socklen_t size = sizeof from;
        int fd = accept4(listener->fd, &from.any, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
        struct net_address peer;
        struct net_stream *stream;

        fd = avoid_standard_streams(fd);
        if (fd < 0) {
            if (errno == ECONNABORTED || errno == EINTR || errno == EPROTO) continue;
            if (errno != EAGAIN) sdb__listener_failed(listener, errno);
            return;
        }
        peer = sdb__address_from_socket(&from.any);
        stream = sdb__stream_alloc(sdb__loop_choose_poller(listener->loop), &peer);
        if (!stream) {
            (void)close(fd);
            sdb__listener_failed(listener, ENOMEM);
            return;
        }
        stream->fd = fd;
        if (listener->loop->stalls.max_bytes) limit_unsent_bytes(fd);
        sdb__listener_accepted(listener, stream);
    }
}

sdb_status sdb__socket_connect(struct net_stream *stream)
{
    union socket_address to;
    socklen_t size = sdb__address_to_socket(&stream->peer, &to);

    TRY(open_socket(&stream->peer, SOCK_STREAM, &stream->fd));
    if (connect(stream->fd, &to.any, size) != 0 && errno != EINPROGRESS && errno != EINTR)
        sdb__stream_system_error(stream, errno);
    return SDB_OK;
}

void sdb__socket_connect_done(struct net_stream *stream)
{
    int error = 0;
    socklen_t size = sizeof error;

    if (getsockopt(stream->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
    if (error)
        sdb__stream_system_error(stream, error);
    else
        sdb__stream_connected(stream);
}

void sdb__socket_receive(struct net_stream *stream, uint8_t buffer[SOCKET_READ_SIZE])
{
    const ssize_t size = recv(stream->fd, buffer, SOCKET_READ_SIZE, MSG_DONTWAIT);

    if (size >= 0)
        sdb__stream_received(stream, buffer, (size_t)size);
    else if (errno != EAGAIN && errno != EINTR)
        sdb__stream_receive_failed(stream, errno);
}

void sdb__socket_shutdown(struct net_stream *stream)
{
    (void)shutdown(stream->fd, SHUT_WR); /* if the connection is gone, the next read says so */
}

void sdb__socket_close(struct net_stream *stream)
{
    if (stream_ends_with_reset(stream)) {
        const struct linger reset = {.l_onoff = 1, .l_linger = 0};

        (void)setsockopt(stream->fd, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    }
    (void)close(stream->fd);
    sdb__stream_destroy(stream);
}
