/* SPDX-License-Identifier: Apache-2.0 */
/* os_internal.h: what the implementations of os.h have in common. */
#ifndef SDB_ENGINE_PLATFORM_OS_INTERNAL_H
#define SDB_ENGINE_PLATFORM_OS_INTERNAL_H

#include <errno.h>
#include <sys/uio.h>
#include <unistd.h>

#include "engine/platform/os.h"

static inline int os_fail(int error)
{
    errno = error;
    return -1;
}

/* Closes a descriptor after a failed call, whose errno is kept. Returns -1. */
static inline int os_close_failed(int fd)
{
    const int error = errno;

    (void)close(fd);
    return os_fail(error);
}

/* sendmsg(2) and recvmsg(2), with a descriptor as in sdb__os_packet_send and its counterpart. */
ssize_t sdb__send_with_descriptor(int socket, struct iovec *parts, uint8_t count, int fd);
ssize_t sdb__receive_with_descriptor(int socket, struct iovec part, int flags, int *out_fd);

#endif
