/* SPDX-License-Identifier: Apache-2.0 */
/* linux_sockets.c: local sockets with SOCK_SEQPACKET and abstract names; inotify and epoll. */
#include <string.h>
#include <sys/epoll.h>
#include <sys/inotify.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "engine/platform/os_internal.h"

static int open_socket(const char *name, bool listens)
{
    const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    const size_t length = strnlen(name, OS_SOCKET_NAME_MAX);
    const socklen_t size = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + length);
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    if (fd < 0) return -1;
    memcpy(address.sun_path + (*name != '/'), name, length);
    if (listens ? bind(fd, (struct sockaddr *)&address, size) != 0 || listen(fd, SOMAXCONN) != 0
                : connect(fd, (struct sockaddr *)&address, size) != 0)
        return os_close_failed(fd);
    return fd;
}

int sdb__os_local_listen(const char *name)
{
    return open_socket(name, true);
}

int sdb__os_local_connect(const char *name)
{
    return open_socket(name, false);
}

int sdb__os_local_accept(int listener)
{
    return accept4(listener, NULL, NULL, SOCK_CLOEXEC);
}

void sdb__os_local_unlisten(int listener, const char *name)
{
    (void)name;
    (void)shutdown(listener, SHUT_RDWR);
}

int sdb__os_packet_send(int socket, const void *data, size_t size, int fd)
{
    struct iovec part = {(void *)data, size};

    return sdb__send_with_descriptor(socket, &part, 1, fd) < 0 ? -1 : 0;
}

ssize_t sdb__os_packet_receive(int socket, void *data, size_t capacity, int *out_fd)
{
    return sdb__receive_with_descriptor(socket, (struct iovec){data, capacity}, MSG_CMSG_CLOEXEC,
                                        out_fd);
}

int sdb__os_open_watch_create(void)
{
    return inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
}

int sdb__os_open_watch_add(int fd, const char *path)
{
    return inotify_add_watch(fd, path, IN_OPEN);
}

void sdb__os_open_watch_remove(int fd, int watch)
{
    (void)inotify_rm_watch(fd, watch);
}

int sdb__os_poll_set_create(void)
{
    return epoll_create1(EPOLL_CLOEXEC);
}

int sdb__os_poll_set_add(int fd, int member)
{
    return epoll_ctl(fd, EPOLL_CTL_ADD, member, &(struct epoll_event){.events = EPOLLIN});
}
