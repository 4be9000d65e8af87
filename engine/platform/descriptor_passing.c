/* SPDX-License-Identifier: Apache-2.0 */
/* descriptor_passing.c: one descriptor with a message on a local socket. */
#include <string.h>
#include <sys/socket.h>

#include "engine/platform/os_internal.h"

union control {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(int))];
};

ssize_t sdb__send_with_descriptor(int socket, struct iovec *parts, uint8_t count, int fd)
{
    union control control = {.bytes = {0}};
    struct msghdr message = {.msg_iov = parts, .msg_iovlen = count};

    if (fd >= 0) {
        message.msg_control = &control;
        message.msg_controllen = sizeof control;
        control.header.cmsg_level = SOL_SOCKET;
        control.header.cmsg_type = SCM_RIGHTS;
        control.header.cmsg_len = CMSG_LEN(sizeof fd);
        memcpy(CMSG_DATA(&control.header), &fd, sizeof fd);
    }
    return sendmsg(socket, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
}

/* Returns the first descriptor in a message, or -1. Padding may leave room for a second one. */
static int first_descriptor(const struct msghdr *message, union control *control)
{
    int fds[2] = {-1, -1};

    if (message->msg_controllen < CMSG_LEN(sizeof *fds) ||
        control->header.cmsg_level != SOL_SOCKET || control->header.cmsg_type != SCM_RIGHTS)
        return -1;
    memcpy(fds, CMSG_DATA(&control->header), sizeof *control - CMSG_LEN(0));
    if (control->header.cmsg_len >= CMSG_LEN(sizeof fds) && fds[1] >= 0) (void)close(fds[1]);
    return fds[0];
}

ssize_t sdb__receive_with_descriptor(int socket, struct iovec part, int flags, int *out_fd)
{
    union control control = {.bytes = {0}};
    struct msghdr message = {.msg_iov = &part, .msg_iovlen = 1, .msg_control = &control,
                             .msg_controllen = sizeof control};
    const ssize_t size = recvmsg(socket, &message, MSG_DONTWAIT | flags);

    *out_fd = size < 0 ? -1 : first_descriptor(&message, &control);
    return size > 0 && *out_fd < 0 && (message.msg_flags & MSG_CTRUNC) ? os_fail(EMFILE) : size;
}
