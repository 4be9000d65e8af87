/* SPDX-License-Identifier: Apache-2.0 */
/* sim_socket.c: the calls on sockets of any family. */
#include "tests/engine/sim/kernel/calls.h"
#include "tests/engine/sim/kernel/descriptors.h"

/* Returns NULL with errno unless it is a socket. */
static struct open_file *socket_of(int fd)
{
    struct open_file *file = descriptor_get(fd);

    if (file && !file->ops->bind) errno = ENOTSOCK;
    return file && file->ops->bind ? file : NULL;
}

static int add_socket(struct open_file *file, int flags)
{
    file->flags = O_RDWR | (flags & SOCK_NONBLOCK ? O_NONBLOCK : 0);
    return descriptor_add(file);
}

int sys_socket(int family, int type, int protocol)
{
    struct open_file *file;

    (void)protocol;
    if (family != AF_UNIX && family != AF_INET)
        sim_fail("the simulator does not implement socket family %d", family);
    if (is_fault_due(current->process->faults.allocation, "failed allocations"))
        return fail_with(ENOMEM);
    file = (family == AF_UNIX ? unix_socket_new
                              : tcp_socket_new)(type & ~(SOCK_NONBLOCK | SOCK_CLOEXEC));
    return file ? add_socket(file, type) : -1;
}

int sys_bind(int fd, __CONST_SOCKADDR_ARG address, socklen_t size)
{
    struct open_file *file = socket_of(fd);

    return file ? (int)system_result(file->ops->bind(file, address.__sockaddr__, size)) : -1;
}

int sys_listen(int fd, int backlog)
{
    struct open_file *file = socket_of(fd);

    (void)backlog;
    return file ? (int)system_result(file->ops->listen(file)) : -1;
}

int sys_connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t size)
{
    struct open_file *file;

    SWITCH_POINT();
    file = socket_of(fd);
    return file ? (int)system_result(file->ops->connect(file, address.__sockaddr__, size)) : -1;
}

int sys_accept4(int fd, __SOCKADDR_ARG out_address, socklen_t *size, int flags)
{
    struct sockaddr *const peer = out_address.__sockaddr__;
    struct open_file *file, *accepted = NULL;
    int result;

    SWITCH_POINT();
    file = socket_of(fd);
    if (!file) return -1;
    while ((result = file->ops->accept(file, &accepted, peer, size)) == -EAGAIN &&
           !(file->flags & O_NONBLOCK))
        (void)file_await(file, POLLIN, SIM_FOREVER);
    return result < 0 ? fail_with(-result) : add_socket(accepted, flags);
}

int sys_shutdown(int fd, int how)
{
    struct open_file *file;

    SWITCH_POINT();
    file = socket_of(fd);
    return file ? (int)system_result(file->ops->shutdown(file, how)) : -1;
}

int sys_getsockopt(int fd, int level, int name, void *out, socklen_t *size)
{
    struct open_file *file = socket_of(fd);

    return file ? (int)system_result(file->ops->get_option(file, level, name, out, size)) : -1;
}

int sys_getsockname(int fd, __SOCKADDR_ARG out_address, socklen_t *size)
{
    struct open_file *file = socket_of(fd);

    if (!file) return -1;
    if (!file->ops->get_name) sim_fail("the simulator does not implement getsockname here");
    return (int)system_result(file->ops->get_name(file, out_address.__sockaddr__, size));
}

int sys_gethostname(char *out_name, size_t size)
{
    const int length = snprintf(out_name, size, "machine%u", current->process->machine);

    return (size_t)length < size ? 0 : fail_with(ENAMETOOLONG);
}

/* The other options tune buffers and timers that are not simulated. */
int sys_setsockopt(int fd, int level, int name, const void *value, socklen_t size)
{
    struct open_file *file = socket_of(fd);
    const struct timeval *timeout = value;
    const struct linger *linger = value;

    (void)size;
    if (!file) return -1;
    if (level == SOL_SOCKET && name == SO_RCVTIMEO)
        file->receive_timeout_ns =
            (uint64_t)timeout->tv_sec * SIM_SECOND + (uint64_t)timeout->tv_usec * SIM_US;
    if (level == SOL_SOCKET && name == SO_LINGER)
        file->resets_on_close = linger->l_onoff && !linger->l_linger;
    return 0;
}

ssize_t sys_sendmsg(int fd, const struct msghdr *message, int flags)
{
    struct open_file *file;

    SWITCH_POINT();
    file = socket_of(fd);
    return file ? file_send(file, message, flags) : -1;
}

ssize_t sys_recvmsg(int fd, struct msghdr *message, int flags)
{
    struct open_file *file;

    SWITCH_POINT();
    file = socket_of(fd);
    return file ? file_receive(file, message, flags) : -1;
}

ssize_t sys_send(int fd, const void *data, size_t size, int flags)
{
    const struct msghdr message = {.msg_iov = &(struct iovec){(void *)data, size}, .msg_iovlen = 1};

    return sys_sendmsg(fd, &message, flags);
}

ssize_t sys_recv(int fd, void *buffer, size_t size, int flags)
{
    struct msghdr message = {.msg_iov = &(struct iovec){buffer, size}, .msg_iovlen = 1};

    return sys_recvmsg(fd, &message, flags);
}
