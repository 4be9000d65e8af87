/* SPDX-License-Identifier: Apache-2.0 */
/* rendezvous.c: the locks and sockets by which processes find each other. See rendezvous.h. */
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

#include "engine/base/clock.h"

#define PID_LOCK (INT64_C(1) << 62) /* of engine/io/posix_files.c; the engine locks all below */
#define SLOTS (PID_LOCK + SLOTS_MAX)
#define READERS (PID_LOCK + (INT64_C(1) << 60))
#define OWNER (PID_LOCK + (INT64_C(1) << 61))
#define TOKENS (INT64_C(1) << 59)

/* ---- locks -------------------------------------------------------------------------------- */

static struct flock range_of(short type, int64_t start, int64_t size)
{
    return (struct flock){.l_type = type, .l_whence = SEEK_SET, .l_start = start, .l_len = size};
}

static int set_lock(int fd, short type, int64_t start, int64_t size)
{
    struct flock lock = range_of(type, start, size);

    if (fcntl(fd, F_OFD_SETLK, &lock) == 0) return 0;
    return errno == EACCES ? EAGAIN : errno;
}

uint64_t sdb__rendezvous_token(void)
{
    return sdb__random_seed() % (uint64_t)TOKENS;
}

bool sdb__rendezvous_find_owner(int fd, struct address *out)
{
    struct flock lock = range_of(F_RDLCK, OWNER, 1); /* which only a write lock conflicts with */

    if (fcntl(fd, F_OFD_GETLK, &lock) != 0 || lock.l_type != F_WRLCK) return false;
    /* Another program may have locked the whole file. */
    if (lock.l_len <= 0 || OWNER - lock.l_start > UINT32_MAX) return false;
    out->uid = (uid_t)(OWNER - lock.l_start);
    out->token = (uint64_t)(lock.l_start - OWNER + lock.l_len - 1);
    return true;
}

int sdb__rendezvous_claim(int fd, uint64_t token)
{
    const int64_t uid = geteuid();

    return set_lock(fd, F_WRLCK, OWNER - uid, uid + (int64_t)token + 1);
}

bool sdb__rendezvous_find_reader(int fd, uint64_t *out_token)
{
    struct flock lock = range_of(F_WRLCK, READERS, TOKENS);

    if (fcntl(fd, F_OFD_GETLK, &lock) != 0 || lock.l_type != F_RDLCK || lock.l_len != 1)
        return false;
    *out_token = (uint64_t)(lock.l_start - READERS);
    return true;
}

int sdb__rendezvous_add_reader(int fd, uint64_t token)
{
    return set_lock(fd, F_RDLCK, READERS + (int64_t)token, 1);
}

int sdb__rendezvous_take_slot(int fd, uint32_t *slot)
{
    int error = EAGAIN;

    while (*slot < SLOTS_MAX && (error = set_lock(fd, F_WRLCK, SLOTS + *slot, 1)) == EAGAIN)
        ++*slot;
    return error;
}

void sdb__rendezvous_free_slot(int fd, uint32_t slot)
{
    (void)set_lock(fd, F_UNLCK, SLOTS + slot, 1);
}

void sdb__rendezvous_release(int fd)
{
    (void)set_lock(fd, F_UNLCK, 0, 0);
}

void sdb__rendezvous_show_pid(int fd)
{
    struct flock lock = range_of(F_WRLCK, PID_LOCK, 1);

    (void)fcntl(fd, F_SETLK, &lock);
}

/* ---- sockets ------------------------------------------------------------------------------ */

static socklen_t name_socket(uint64_t token, struct sockaddr_un *name)
{
    int size;

    *name = (struct sockaddr_un){.sun_family = AF_UNIX};
    size = snprintf(name->sun_path + 1, sizeof name->sun_path - 1, "sdb-%015" PRIx64, token);
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)size);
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

int sdb__rendezvous_listen(uint64_t token, struct descriptor *out)
{
    struct sockaddr_un name;
    const socklen_t size = name_socket(token, &name);
    const int error = new_socket(out);

    if (error) return error;
    if (bind(out->fd, (struct sockaddr *)&name, size) != 0 || listen(out->fd, SOMAXCONN) != 0)
        return close_failed(out);
    return 0;
}

int sdb__rendezvous_accept(int listener, struct descriptor *out)
{
    sdb__fork_block();
    return adopt(out, accept4(listener, NULL, NULL, SOCK_CLOEXEC));
}

int sdb__rendezvous_connect(uint64_t token, struct descriptor *out, pid_t *out_pid, uid_t *out_uid)
{
    struct sockaddr_un name;
    const socklen_t size = name_socket(token, &name);
    const int error = new_socket(out);
    struct ucred peer;
    socklen_t peer_size = sizeof peer;

    if (error) return error;
    if (connect(out->fd, (struct sockaddr *)&name, size) != 0 ||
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
