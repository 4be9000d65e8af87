/* SPDX-License-Identifier: Apache-2.0 */
/* sim_epoll.c: epoll and eventfd, on which an event loop waits. Events come in a random order. */
#include "tests/engine/sim/kernel/calls.h"
#include "tests/engine/sim/kernel/descriptors.h"

/* ---- eventfd ---- */

struct event_counter {
    uint64_t value, writes;
};

static int poll_counter(const struct open_file *file)
{
    return POLLOUT | (((const struct event_counter *)file->state)->value ? POLLIN : 0);
}

static ssize_t read_counter(struct open_file *file, struct msghdr *message, int flags)
{
    struct event_counter *counter = file->state;

    (void)flags;
    if (message->msg_iov->iov_len < sizeof counter->value) return -EINVAL;
    if (!counter->value) return -EAGAIN;
    memcpy(message->msg_iov->iov_base, &counter->value, sizeof counter->value);
    counter->value = 0;
    return sizeof counter->value;
}

static ssize_t write_counter(struct open_file *file, const struct msghdr *message, int flags)
{
    struct event_counter *counter = file->state;
    uint64_t addend;

    (void)flags;
    if (message->msg_iov->iov_len < sizeof addend) return -EINVAL;
    memcpy(&addend, message->msg_iov->iov_base, sizeof addend);
    counter->value += addend;
    counter->writes++;
    notify_pollers();
    return sizeof addend;
}

static const struct file_ops counter_ops = {poll_counter, read_counter, .send = write_counter};

int sys_eventfd(unsigned value, int flags)
{
    struct event_counter *counter;

    if (flags & EFD_SEMAPHORE) sim_fail("the simulator does not implement EFD_SEMAPHORE");
    if (is_fault_due(current->process->faults.allocation, "failed allocations"))
        return fail_with(ENOMEM);
    counter = sim_allocate(sizeof *counter);
    *counter = (struct event_counter){value, value != 0};
    return descriptor_add(file_new(&counter_ops, O_RDWR | (flags & EFD_NONBLOCK), counter));
}

/* ---- epoll ---- */

struct interest {
    struct interest *next;
    struct open_file *file; /* not a reference: the interest ends when the file is released */
    int fd;
    struct epoll_event event;
    uint64_t reported_writes; /* for EPOLLET */
};

struct epoll_set {
    struct interest *first;
};

static uint64_t writes_of(const struct interest *interest)
{
    return ((const struct event_counter *)interest->file->state)->writes;
}

static uint32_t pending_events(const struct interest *interest)
{
    const struct open_file *file = interest->file;

    if (!file->references) return 0;
    if ((interest->event.events & EPOLLET) && interest->reported_writes == writes_of(interest))
        return 0;
    return (uint32_t)file->ops->poll(file) & (interest->event.events | EPOLLHUP | EPOLLERR);
}

static int poll_set(const struct open_file *file)
{
    for (const struct interest *i = ((const struct epoll_set *)file->state)->first; i; i = i->next)
        if (pending_events(i)) return POLLIN;
    return 0;
}

static const struct file_ops set_ops = {.poll = poll_set};

/* Returns NULL with errno unless it is an epoll set. */
static struct open_file *set_of(int fd)
{
    struct open_file *file = descriptor_get(fd);

    if (file && file->ops != &set_ops) errno = EINVAL;
    return file && file->ops == &set_ops ? file : NULL;
}

int sys_epoll_create1(int flags)
{
    (void)flags;
    if (is_fault_due(current->process->faults.allocation, "failed allocations"))
        return fail_with(ENOMEM);
    return descriptor_add(file_new(&set_ops, O_RDWR, sim_allocate(sizeof(struct epoll_set))));
}

int sys_epoll_ctl(int epoll_fd, int operation, int fd, struct epoll_event *event)
{
    struct open_file *set, *file;
    struct interest **link;

    SWITCH_POINT();
    set = set_of(epoll_fd);
    file = set ? descriptor_get(fd) : NULL;
    if (!file) return -1;
    if (!file->ops->poll) return fail_with(EPERM);
    link = &((struct epoll_set *)set->state)->first;
    while (*link && ((*link)->file != file || (*link)->fd != fd)) link = &(*link)->next;
    if ((operation == EPOLL_CTL_ADD) != !*link) return fail_with(*link ? EEXIST : ENOENT);
    if (operation == EPOLL_CTL_DEL) {
        *link = (*link)->next;
        return 0;
    }
    if ((event->events & EPOLLONESHOT) || ((event->events & EPOLLET) && file->ops != &counter_ops))
        sim_fail("the simulator does not implement the epoll flags %#x here", event->events);
    if (!*link && is_fault_due(current->process->faults.allocation, "failed allocations"))
        return fail_with(ENOMEM);
    if (!*link) *link = sim_allocate(sizeof **link);
    **link = (struct interest){(*link)->next, file, fd, .event = *event};
    notify_pollers();
    return 0;
}

static int collect_events(const struct epoll_set *set, struct epoll_event *out_events, int max)
{
    int count = 0;

    for (struct interest *i = set->first; i && count < max; i = i->next) {
        const uint32_t events = pending_events(i);

        if (!events) continue;
        const uint64_t place = count ? sim_below((uint64_t)count + 1) : 0;

        if (i->event.events & EPOLLET) i->reported_writes = writes_of(i);
        out_events[count++] = out_events[place];
        out_events[place] = (struct epoll_event){events, i->event.data};
    }
    return count;
}

int sys_epoll_wait(int epoll_fd, struct epoll_event *out_events, int max, int timeout_ms)
{
    const uint64_t deadline_ns =
        timeout_ms < 0 ? SIM_FOREVER : deadline_after((uint64_t)timeout_ms * SIM_MS);
    struct open_file *set;
    int count;

    SWITCH_POINT();
    set = set_of(epoll_fd);
    if (!set) return -1;
    while ((count = collect_events(set->state, out_events, max)) == 0 && now_ns < deadline_ns)
        (void)file_await(set, POLLIN, deadline_ns);
    return count;
}
