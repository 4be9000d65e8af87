/* SPDX-License-Identifier: Apache-2.0 */
/*
 * portable_sockets.c: local stream sockets, named by files in /tmp.
 *
 * $TMPDIR differs between users, and a database's own folder may be too long for an address.
 * A packet is its size as 4 bytes, then its data. One call writes both, so they arrive together.
 */
#include <dirent.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include "engine/platform/os_internal.h"

#define SOCKET_FOLDER "/tmp/"
#define SOCKET_SUFFIX ".sdbsock"

enum { ABANDONED_AFTER_S = 60 };

static struct sockaddr_un address_of(const char *name, const char *suffix)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    (void)snprintf(address.sun_path, sizeof address.sun_path, SOCKET_FOLDER "%s%s", name, suffix);
    return address;
}

static int prepare_socket(int fd)
{
    if (fd < 0) return -1;
#ifdef SO_NOSIGPIPE
    (void)setsockopt(fd, SOL_SOCKET, SO_NOSIGPIPE, &(int){1}, sizeof(int));
#endif
    if (fcntl(fd, F_SETFD, FD_CLOEXEC) != 0 || fcntl(fd, F_SETFL, O_NONBLOCK) != 0)
        return os_close_failed(fd);
    return fd;
}

static int connect_to(struct sockaddr_un address)
{
    const int fd = prepare_socket(socket(AF_UNIX, SOCK_STREAM, 0));

    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof address) == 0) return fd;
    if (errno == ENOENT) errno = ECONNREFUSED;
    return os_close_failed(fd);
}

/* Removes the sockets of this user's processes that have ended without closing a database. */
static void remove_abandoned_sockets(void)
{
    DIR *folder = opendir(SOCKET_FOLDER);

    if (!folder) return;
    for (const struct dirent *entry; (entry = readdir(folder));) {
        const char *suffix = strrchr(entry->d_name, '.');
        struct stat about;
        int fd;

        if (!suffix || strcmp(suffix, SOCKET_SUFFIX) != 0 ||
            fstatat(dirfd(folder), entry->d_name, &about, AT_SYMLINK_NOFOLLOW) != 0 ||
            !S_ISSOCK(about.st_mode) || about.st_uid != geteuid() ||
            time(NULL) - about.st_mtime < ABANDONED_AFTER_S)
            continue;
        fd = connect_to(address_of(entry->d_name, ""));
        if (fd >= 0) (void)close(fd);
        else if (errno == ECONNREFUSED) (void)unlinkat(dirfd(folder), entry->d_name, 0);
    }
    (void)closedir(folder);
}

/* Every user may connect, and must then prove its rights. */
int sdb__os_local_listen(const char *name)
{
    static atomic_flag has_swept = ATOMIC_FLAG_INIT;
    const struct sockaddr_un address = address_of(name, SOCKET_SUFFIX);
    int fd;

    if (!atomic_flag_test_and_set(&has_swept)) remove_abandoned_sockets();
    fd = prepare_socket(socket(AF_UNIX, SOCK_STREAM, 0));
    if (fd < 0) return -1;
    if (bind(fd, (const struct sockaddr *)&address, sizeof address) != 0)
        return os_close_failed(fd);
    if (chmod(address.sun_path, 0666) == 0 && listen(fd, SOMAXCONN) == 0) return fd;
    (void)unlink(address.sun_path);
    return os_close_failed(fd);
}

int sdb__os_local_connect(const char *name)
{
    return connect_to(address_of(name, SOCKET_SUFFIX));
}

int sdb__os_local_accept(int listener)
{
    return prepare_socket(accept(listener, NULL, NULL));
}

/* Only Linux can shut a listening socket down, so a last connection interrupts the poll. */
void sdb__os_local_unlisten(int listener, const char *name)
{
    const struct sockaddr_un address = address_of(name, SOCKET_SUFFIX);
    const int fd = connect_to(address);

    (void)listener;
    (void)unlink(address.sun_path);
    if (fd >= 0) (void)close(fd);
}

int sdb__os_packet_send(int socket, const void *data, size_t size, int fd)
{
    uint32_t header = (uint32_t)size;
    struct iovec parts[] = {{&header, sizeof header}, {(void *)data, size}};
    const ssize_t sent = sdb__send_with_descriptor(socket, parts, 2, fd);

    if (sent < 0) return os_fail(errno == ENOTCONN ? EPIPE : errno);
    return (size_t)sent == sizeof header + size ? 0 : os_fail(EMSGSIZE);
}

ssize_t sdb__os_packet_receive(int socket, void *data, size_t capacity, int *out_fd)
{
    uint32_t size = 0;
    const ssize_t header_size =
        sdb__receive_with_descriptor(socket, (struct iovec){&size, sizeof size}, 0, out_fd);
    const size_t kept = size < capacity ? size : capacity; /* another version may send more */

    if (*out_fd >= 0) (void)fcntl(*out_fd, F_SETFD, FD_CLOEXEC);
    if (header_size <= 0) return header_size;
    if (header_size != sizeof size || recv(socket, data, kept, MSG_DONTWAIT) != (ssize_t)kept)
        return os_fail(EPROTO);
    return (ssize_t)kept;
}
