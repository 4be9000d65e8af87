/* SPDX-License-Identifier: Apache-2.0 */
/*
 * socket_file.c: the socket NAME-sdbsock, for guests in other network or user namespaces.
 *
 * Tools that copy a folder stumble over sockets, so an owner creates it only when a process asks
 * for it. The owner vouches for it with a write lock that names its inode (file_locks.h), because a
 * guest tells the proof of its rights to whatever listens there. Addresses go through
 * /proc/self/fd, so the length of the path does not matter. Only OS_HAS_CONTAINERS needs it.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "index/kv/share/share_host.h"

/* Returns an O_PATH descriptor and an address that leads to it, or -1 unless it is a socket. */
static int open_socket_file(struct posix_name name, char address[SOCKET_NAME_MAX],
                            uint64_t *out_inode)
{
    const int fd = sdb__fd_open(name.folder, name.path, OS_OPEN_PATH | O_NOFOLLOW, 0);
    struct stat about;

    if (fd < 0) return -1;
    if (fstat(fd, &about) != 0 || !S_ISSOCK(about.st_mode) || about.st_nlink != 1) {
        (void)close(fd);
        return -1;
    }
    (void)snprintf(address, SOCKET_NAME_MAX, OS_FD_PATH, fd);
    *out_inode = about.st_ino;
    return fd;
}

static uint64_t voucher_of(const struct host *host)
{
    return host->socket_inode + host->address.token;
}

/* It gets its name when it is ready. Anyone may connect, as to the abstract socket. */
static bool bind_socket_file(struct host *host, int folder, const char *name)
{
    char address[SOCKET_NAME_MAX], first_name[32];
    bool is_ready;
    int fd;

    (void)snprintf(first_name, sizeof first_name, "sdb-%" PRIx64, sdb__file_lock_token());
    (void)snprintf(address, sizeof address, OS_FD_PATH "/%s", folder, first_name);
    if (sdb__rendezvous_listen(address, &host->socket) != 0) return false;
    fd = open_socket_file((struct posix_name){folder, first_name}, address, &host->socket_inode);
    is_ready = fd >= 0 && chmod(address, 0666) == 0 &&
               sdb__file_lock_set(host->fd, F_WRLCK, LOCKS_SOCKETS, voucher_of(host)) == 0 &&
               renameat(folder, first_name, folder, name) == 0;
    if (fd >= 0) (void)close(fd);
    if (!is_ready) (void)unlinkat(folder, first_name, 0);
    return is_ready;
}

bool sdb__socket_file_listen(struct host *host)
{
    char path[PATH_MAX], *slash;
    struct posix_name name;
    struct stat about;
    int folder;

    sdb__sidecar_path(host->db->real_path, SIDECAR_SOCKET, path);
    slash = strrchr(path, '/');
    if (!slash || (host->socket.fd >= 0 && lstat(path, &about) == 0 &&
                   about.st_ino == host->socket_inode))
        return false;
    sdb__socket_file_close(host); /* it may have been deleted */
    *slash = 0;
    name = sdb__posix_name(host->db->io, slash == path ? "/" : path);
    folder = sdb__fd_open(name.folder, name.path, OS_OPEN_PATH | O_DIRECTORY, 0);
    if (folder < 0) return false;
    if (!bind_socket_file(host, folder, slash + 1)) sdb__socket_file_close(host);
    (void)close(folder);
    return host->socket.fd >= 0;
}

void sdb__socket_file_close(struct host *host)
{
    if (host->socket.fd < 0) return;
    (void)sdb__file_lock_set(host->fd, F_UNLCK, LOCKS_SOCKETS, voucher_of(host));
    sdb__rendezvous_close(&host->socket);
}

/* The owner's listener wakes up when the database file is opened. */
static void ask_for_socket_file(const struct member *member)
{
    const struct posix_name name = sdb__posix_name(member->db->io, member->db->real_path);
    int fd;

    (void)sdb__file_lock_set(member->fd, F_RDLCK, LOCKS_WANTS_SOCKET, 0);
    fd = sdb__fd_open(name.folder, name.path, O_RDONLY | O_NONBLOCK, 0);
    if (fd >= 0) (void)close(fd);
}

int sdb__socket_file_connect(const struct member *member, const struct address *owner,
                             struct descriptor *out, pid_t *out_pid)
{
    char path[PATH_MAX], address[SOCKET_NAME_MAX];
    int fd, error = ECONNREFUSED;
    uint64_t inode;
    uid_t uid;

    sdb__sidecar_path(member->db->real_path, SIDECAR_SOCKET, path);
    fd = open_socket_file(sdb__posix_name(member->db->io, path), address, &inode);
    if (fd >= 0) {
        if (sdb__file_lock_conflicts(member->fd, F_RDLCK, LOCKS_SOCKETS, inode + owner->token))
            error = sdb__rendezvous_connect(address, out, out_pid, &uid);
        (void)close(fd);
    }
    if (error) ask_for_socket_file(member);
    return error;
}
