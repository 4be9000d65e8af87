/* SPDX-License-Identifier: Apache-2.0 */
/* sim_descriptors.c: the descriptor table, and the calls that work on every kind of file. */
#include <stdarg.h>

#include "tests/engine/sim/kernel/calls.h"
#include "tests/engine/sim/kernel/inode.h"

enum { FIRST_DESCRIPTOR = 3, STATUS_FLAGS = O_APPEND | O_NONBLOCK | O_DIRECT };

struct open_file *file_new(const struct file_ops *ops, int flags, void *state)
{
    struct open_file *file = sim_allocate(sizeof *file);

    *file = (struct open_file){ops, 1, flags, .state = state};
    return file;
}

void file_release(struct open_file *file)
{
    if (--file->references == 0 && file->ops->release) file->ops->release(file);
}

static int add_from(struct open_file *file, int first)
{
    for (int fd = first < FIRST_DESCRIPTOR ? FIRST_DESCRIPTOR : first; fd < DESCRIPTORS_MAX; fd++) {
        if (current->process->descriptors[fd]) continue;
        current->process->descriptors[fd] = file;
        return fd;
    }
    file_release(file);
    return fail_with(EMFILE);
}

int descriptor_add(struct open_file *file)
{
    return add_from(file, FIRST_DESCRIPTOR);
}

static struct open_file *file_of(const struct sim_process *process, int fd)
{
    return fd >= 0 && fd < DESCRIPTORS_MAX ? process->descriptors[fd] : NULL;
}

struct open_file *descriptor_get(int fd)
{
    struct open_file *file = file_of(current->process, fd);

    /* In a real process the number could be another thread's file by now. */
    if (!file && fd >= 0) sim_fail("descriptor %d is used although it is not open", fd);
    if (!file) errno = EBADF;
    return file;
}

static void close_in(struct sim_process *process, int fd)
{
    struct open_file *file = process->descriptors[fd];

    if (!file) return;
    process->descriptors[fd] = NULL;
    if (file->inode) record_locks_drop(file->inode, process);
    file_release(file);
}

void descriptors_close_all(struct sim_process *process)
{
    for (int fd = 0; fd < DESCRIPTORS_MAX; fd++) close_in(process, fd);
}

int sys_close(int fd)
{
    SWITCH_POINT();
    if (!descriptor_get(fd)) return -1;
    close_in(current->process, fd);
    return 0;
}

int sys_dup3(int fd, int new_fd, int flags)
{
    struct open_file *file = descriptor_get(fd);

    (void)flags;
    if (!file) return -1;
    if (new_fd < 0 || new_fd >= DESCRIPTORS_MAX || new_fd == fd) return fail_with(EINVAL);
    file->references++;
    close_in(current->process, new_fd);
    current->process->descriptors[new_fd] = file;
    return new_fd;
}

static int control(struct open_file *file, int command, va_list arguments)
{
    switch (command) {
    case F_DUPFD_CLOEXEC: file->references++; return add_from(file, va_arg(arguments, int));
    case F_GETFL: return file->flags;
    case F_SETFL:
        file->flags = (file->flags & ~STATUS_FLAGS) | (va_arg(arguments, int) & STATUS_FLAGS);
        return 0;
    case F_GET_SEALS: return file->inode ? file->inode->seals : fail_with(EINVAL);
    case F_ADD_SEALS:
        if (!file->inode) return fail_with(EINVAL);
        file->inode->seals |= va_arg(arguments, int);
        return 0;
    case F_GETLK:
    case F_SETLK:
    case F_OFD_GETLK:
    case F_OFD_SETLK: return record_lock_call(file, command, va_arg(arguments, struct flock *));
    default: sim_fail("the simulator does not implement fcntl(%d)", command);
    }
}

int sys_fcntl(int fd, int command, ...)
{
    struct open_file *file;
    va_list arguments;
    int result;

    SWITCH_POINT();
    file = descriptor_get(fd);
    if (!file) return -1;
    va_start(arguments, command);
    result = control(file, command, arguments);
    va_end(arguments);
    return result;
}

/* ---- polling ---- */

struct poll_call {
    const struct sim_process *process;
    struct pollfd *entries;
    nfds_t count;
};

static int events_of(const struct open_file *file, int wanted)
{
    const int events = file->ops->poll ? file->ops->poll(file) : POLLIN | POLLOUT;

    return events & (wanted | POLLHUP | POLLERR);
}

static int count_ready(const struct poll_call *call)
{
    int ready = 0;

    for (struct pollfd *entry = call->entries; entry < call->entries + call->count; entry++) {
        const struct open_file *file = file_of(call->process, entry->fd);

        entry->revents = (short)(file            ? events_of(file, entry->events)
                                 : entry->fd < 0 ? 0
                                                 : POLLNVAL);
        ready += entry->revents != 0;
    }
    return ready;
}

static bool is_any_ready(void *context)
{
    return count_ready(context) > 0;
}

static int poll_until(struct pollfd *entries, nfds_t count, uint64_t deadline_ns)
{
    struct poll_call call = {current->process, entries, count};
    int ready;

    while ((ready = count_ready(&call)) == 0 && now_ns < deadline_ns)
        (void)thread_wait((struct wait){"a descriptor", .deadline_ns = deadline_ns,
                                        .is_ready = is_any_ready, .context = &call});
    return ready;
}

int sys_poll(struct pollfd *entries, nfds_t count, int timeout_ms)
{
    SWITCH_POINT();
    return poll_until(entries, count,
                      timeout_ms < 0 ? SIM_FOREVER : deadline_after((uint64_t)timeout_ms * SIM_MS));
}

int sys_ppoll(struct pollfd *entries, nfds_t count, const struct timespec *timeout,
              const sigset_t *mask)
{
    (void)mask;
    SWITCH_POINT();
    return poll_until(entries, count, timeout ? deadline_after(timespec_ns(timeout)) : SIM_FOREVER);
}

struct file_wait {
    const struct open_file *file;
    int events;
};

static bool is_file_ready(void *context)
{
    const struct file_wait *wait = context;

    return events_of(wait->file, wait->events) != 0;
}

bool file_await(struct open_file *file, int events, uint64_t deadline_ns)
{
    struct file_wait wait = {file, events};

    return thread_wait((struct wait){"a descriptor", .deadline_ns = deadline_ns,
                                     .is_ready = is_file_ready, .context = &wait});
}

/* ---- reading and writing ---- */

static bool may_wait(const struct open_file *file, int flags)
{
    return !(file->flags & O_NONBLOCK) && !(flags & MSG_DONTWAIT);
}

ssize_t file_receive(struct open_file *file, struct msghdr *message, int flags)
{
    const uint64_t deadline_ns =
        file->receive_timeout_ns ? deadline_after(file->receive_timeout_ns) : SIM_FOREVER;
    ssize_t result;

    if (!file->ops->receive) return fail_with(EINVAL);
    while ((result = file->ops->receive(file, message, flags)) == -EAGAIN &&
           may_wait(file, flags) && file_await(file, POLLIN, deadline_ns))
        continue;
    return system_result(result);
}

ssize_t file_send(struct open_file *file, const struct msghdr *message, int flags)
{
    ssize_t result;

    if (!file->ops->send) return fail_with(EINVAL);
    while ((result = file->ops->send(file, message, flags)) == -EAGAIN && may_wait(file, flags))
        (void)file_await(file, POLLOUT, SIM_FOREVER);
    return system_result(result);
}

ssize_t sys_read(int fd, void *buffer, size_t size)
{
    struct msghdr message = {.msg_iov = &(struct iovec){buffer, size}, .msg_iovlen = 1};
    struct open_file *file;

    SWITCH_POINT();
    file = descriptor_get(fd);
    return file ? file_receive(file, &message, 0) : -1;
}

ssize_t sys_write(int fd, const void *data, size_t size)
{
    const struct msghdr message = {.msg_iov = &(struct iovec){(void *)data, size}, .msg_iovlen = 1};
    struct open_file *file;

    SWITCH_POINT();
    file = descriptor_get(fd);
    return file ? file_send(file, &message, 0) : -1;
}

/* ---- inotify is absent, so the engine polls ---- */

int sys_inotify_init1(int flags)
{
    (void)flags;
    return fail_with(ENOSYS);
}

int sys_inotify_add_watch(int fd, const char *path, uint32_t mask)
{
    (void)path;
    (void)mask;
    return descriptor_get(fd) ? fail_with(EINVAL) : -1;
}
