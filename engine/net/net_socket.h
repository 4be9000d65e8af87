/* SPDX-License-Identifier: Apache-2.0 */
/* net_socket.h: the system calls that the epoll and io_uring back ends share. */
#ifndef SDB_ENGINE_NET_NET_SOCKET_H
#define SDB_ENGINE_NET_NET_SOCKET_H

#include <netinet/in.h>
#include <sys/socket.h>

#include "engine/net/net_backend.h"

union socket_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

/* In net_address.c. The first returns the size of the result. */
socklen_t sdb__address_to_socket(const struct net_address *address, union socket_address *out);
struct net_address sdb__address_from_socket(const struct sockaddr *address);

uint64_t sdb__socket_now_ns(const struct net_loop *loop);
uint64_t sdb__socket_unix_ns(const struct net_loop *loop);
void sdb__socket_random(struct net_loop *loop, void *out_bytes, size_t size);

/* Records "`what`: reason" for an errno, and returns SDB_IO. */
sdb_status sdb__socket_fail(int error, const char *what);

/* An eventfd that wakes a loop. It is never read: the back ends wait for its edges. */
sdb_status sdb__socket_open_wakeup(int *out_fd);
void sdb__socket_wake(int fd);
/* Wakes the loop's first thread. */
void sdb__socket_wake_loop(struct net_loop *loop);

sdb_status sdb__socket_listen(struct net_listener *listener);
/* Takes a batch of connections or datagrams. The caller keeps the listener's memory alive. */
void sdb__socket_accept(struct net_listener *listener);
sdb_status sdb__socket_send_datagram(struct net_datagram_socket *socket,
                                     const struct net_address *to, const void *data, size_t size);

/* Starts to connect. The back end calls sdb__socket_connect_done when the socket is writable. */
sdb_status sdb__socket_connect(struct net_stream *stream);
void sdb__socket_connect_done(struct net_stream *stream);
enum { SOCKET_READ_SIZE = 64 * 1024 };
/* Reads once without blocking, and passes the data, the end or the error to the stream. */
void sdb__socket_receive(struct net_stream *stream, uint8_t buffer[SOCKET_READ_SIZE]);
void sdb__socket_shutdown(struct net_stream *stream);
/* Closes the socket and destroys the stream. */
void sdb__socket_close(struct net_stream *stream);

#endif
