/* SPDX-License-Identifier: Apache-2.0 */
/* rendezvous.c: the sockets by which processes find each other. See rendezvous.h. */
#include "index/kv/share/rendezvous.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

void sdb__rendezvous_name(uint64_t token, char out_name[SOCKET_NAME_MAX])
{
    (void)snprintf(out_name, SOCKET_NAME_MAX, "sdb-%015" PRIx64, token);
}

static socklen_t name_socket(const char *name, struct sockaddr_un *address)
{
    const size_t size = strnlen(name, SOCKET_NAME_MAX);

    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    memcpy(address->sun_path + (*name != '/'), name, size);
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + size);
}

/* Takes over the result of a call that returns a descriptor, and ends the section it ran in. */
static int adopt(struct descriptor *out, int fd)
{
    int error = 0;

    *out = (struct descriptor){.fd = -1};
    fd = sdb__fd_raise(fd);
    if (fd >= 0)
        sdb__descriptor_adopt(out, fd);
    else
        error = errno;
    sdb__fork_unblock();
    return error;
}

static int new_socket(struct descriptor *out)
{
    sdb__fork_block();
    return adopt(out, socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
}

static int close_failed(struct descriptor *descriptor)
{
    const int error = errno;

    sdb__rendezvous_close(descriptor);
    return error;
}

int sdb__rendezvous_listen(const char *name, struct descriptor *out)
{
    struct sockaddr_un address;
    const socklen_t size = name_socket(name, &address);
    const int error = new_socket(out);

    if (error) return error;
    if (bind(out->fd, (struct sockaddr *)&address, size) != 0 || listen(out->fd, SOMAXCONN) != 0)
        return close_failed(out);
    return 0;
}

int sdb__rendezvous_accept(int listener, struct descriptor *out)
{
    sdb__fork_block();
    return adopt(out, accept4(listener, NULL, NULL, SOCK_CLOEXEC));
}

int sdb__rendezvous_connect(const char *name, struct descriptor *out, pid_t *out_pid,
                            uid_t *out_uid)
{
    struct sockaddr_un address;
    const socklen_t size = name_socket(name, &address);
    const int error = new_socket(out);
    struct ucred peer;
    socklen_t peer_size = sizeof peer;

    if (error) return error;
    if (connect(out->fd, (struct sockaddr *)&address, size) != 0 ||
        getsockopt(out->fd, SOL_SOCKET, SO_PEERCRED, &peer, &peer_size) != 0)
        return close_failed(out);
    *out_pid = peer.pid;
    *out_uid = peer.uid;
    return 0;
}

union control {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(int))];
};

int sdb__rendezvous_send(int socket, const void *data, size_t size, int fd)
{
    union control control = {0};
    struct iovec part = {(void *)data, size};
    struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1};

    if (fd >= 0) {
        message.msg_control = &control;
        message.msg_controllen = sizeof control;
        control.header.cmsg_level = SOL_SOCKET;
        control.header.cmsg_type = SCM_RIGHTS;
        control.header.cmsg_len = CMSG_LEN(sizeof fd);
        memcpy(CMSG_DATA(&control.header), &fd, sizeof fd);
    }
    return sendmsg(socket, &message, MSG_NOSIGNAL | MSG_DONTWAIT) < 0 ? errno : 0;
}

/* Returns the first descriptor in a message, or -1. Padding leaves room for a second one. */
static int first_descriptor(const struct msghdr *message, union control *control)
{
    int fds[2] = {-1, -1};

    if (message->msg_controllen < CMSG_LEN(sizeof *fds) ||
        control->header.cmsg_level != SOL_SOCKET || control->header.cmsg_type != SCM_RIGHTS)
        return -1;
    memcpy(&fds[0], CMSG_DATA(&control->header), sizeof *fds);
    if (sizeof *control >= CMSG_LEN(sizeof fds) && control->header.cmsg_len >= CMSG_LEN(sizeof fds))
        memcpy(fds, CMSG_DATA(&control->header), sizeof fds);
    if (fds[1] >= 0) (void)close(fds[1]);
    return fds[0];
}

int sdb__rendezvous_receive(int socket, void *data, size_t *size, struct descriptor *out_passed)
{
    union control control = {0};
    struct iovec part = {data, *size};
    struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1, .msg_control = &control,
                             .msg_controllen = sizeof control};
    ssize_t received;
    int error;

    sdb__fork_block();
    received = recvmsg(socket, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    error = received < 0 ? errno : received == 0 ? ECONNRESET : 0;
    (void)adopt(out_passed, received < 0 ? -1 : first_descriptor(&message, &control));
    if (!error && out_passed->fd < 0 && (message.msg_flags & MSG_CTRUNC)) error = EMFILE;
    if (error) sdb__rendezvous_close(out_passed);
    *size = received < 0 ? 0 : (size_t)received;
    return error;
}

void sdb__rendezvous_close(struct descriptor *descriptor)
{
    if (descriptor->fd >= 0) sdb__descriptor_close(descriptor);
    descriptor->fd = -1;
}
