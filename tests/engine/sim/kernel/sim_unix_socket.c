/* SPDX-License-Identifier: Apache-2.0 */
/* sim_unix_socket.c: SOCK_SEQPACKET sockets, abstract or files, which can pass one descriptor. */
#include <sys/un.h>

#include "tests/engine/sim/kernel/calls.h"
#include "tests/engine/sim/kernel/inode.h"

struct packet {
    struct packet *next;
    struct open_file *passed; /* or NULL; in a listener's queue, the new connection */
    size_t size;
    char data[];
};

struct unix_socket {
    struct unix_socket *peer, *next_bound;
    struct packet *first, **last;
    struct sockaddr_un name;
    socklen_t name_size;
    const struct inode *inode; /* of a socket file */
    unsigned network;          /* the namespace of an abstract name */
    pid_t pid, peer_pid;
    bool listens, has_input_ended, has_output_ended, is_reset;
};

static struct unix_socket *bound;

static void enqueue(struct unix_socket *socket, const void *data, size_t size,
                    struct open_file *passed)
{
    struct packet *packet = malloc(sizeof *packet + size);

    if (!packet) sim_fail("out of memory for a packet");
    *packet = (struct packet){NULL, passed, size};
    memcpy(packet->data, data, size);
    *socket->last = packet;
    socket->last = &packet->next;
    notify_pollers();
}

/* The caller frees the packet. */
static struct packet *dequeue(struct unix_socket *socket)
{
    struct packet *packet = socket->first;

    socket->first = packet->next;
    if (!socket->first) socket->last = &socket->first;
    return packet;
}

/* As in containers, some processes of a machine may share only its files. */
static unsigned own_network(void)
{
    const bool is_apart = sim_flag("network_namespaces", 15) && current->process->pid % 2;

    return 2 * current->process->machine + is_apart;
}

static struct unix_socket **find_bound(const struct sockaddr *address, socklen_t size)
{
    const char *path = ((const struct sockaddr_un *)address)->sun_path;
    const struct inode *inode = *path ? path_find(AT_FDCWD, path) : NULL;
    struct unix_socket **link = &bound;

    for (; *link; link = &(*link)->next_bound) {
        const struct unix_socket *socket = *link;

        if (*path ? inode && socket->inode == inode
                  : socket->network == own_network() && socket->name_size == size &&
                        memcmp(&socket->name, address, size) == 0)
            break;
    }
    return link;
}

static int bind_unix(struct open_file *file, const struct sockaddr *address, socklen_t size)
{
    struct unix_socket *socket = file->state, **link = find_bound(address, size);
    const char *path = ((const struct sockaddr_un *)address)->sun_path;

    if (*link) return -EADDRINUSE;
    if (*path) socket->inode = path_create(AT_FDCWD, path, S_IFSOCK | 0755);
    if (*path && !socket->inode) return -errno;
    memcpy(&socket->name, address, size);
    socket->name_size = size;
    *link = socket;
    return 0;
}

static int listen_unix(struct open_file *file)
{
    ((struct unix_socket *)file->state)->listens = true;
    return 0;
}

static int connect_unix(struct open_file *file, const struct sockaddr *address, socklen_t size)
{
    struct unix_socket *socket = file->state, *listener = *find_bound(address, size);
    struct open_file *accepted;

    if (!listener || !listener->listens || listener->has_input_ended) return -ECONNREFUSED;
    accepted = unix_socket_new(SOCK_SEQPACKET);
    socket->peer = accepted->state;
    socket->peer->peer = socket;
    socket->peer_pid = listener->pid;
    socket->peer->peer_pid = socket->pid;
    enqueue(listener, "", 0, accepted);
    return 0;
}

static int accept_unix(struct open_file *file, struct open_file **out_file,
                       struct sockaddr *out_address, socklen_t *size)
{
    struct unix_socket *socket = file->state;
    struct packet *packet;

    if (!socket->first) return -EAGAIN;
    packet = dequeue(socket);
    *out_file = packet->passed;
    free(packet);
    if (out_address) *size = 0;
    return 0;
}

static int shutdown_unix(struct open_file *file, int how)
{
    struct unix_socket *socket = file->state;

    socket->has_input_ended |= how != SHUT_WR;
    socket->has_output_ended |= how != SHUT_RD;
    if (socket->peer) {
        socket->peer->has_output_ended |= socket->has_input_ended;
        socket->peer->has_input_ended |= socket->has_output_ended;
    }
    notify_pollers();
    return 0;
}

/* The peer of a socket that is closed with unread packets gets ECONNRESET once. */
static void release_unix(struct open_file *file)
{
    struct unix_socket *socket = file->state, **link = &bound;

    while (*link && *link != socket) link = &(*link)->next_bound;
    if (*link) *link = socket->next_bound;
    if (socket->peer && socket->first) socket->peer->is_reset = true;
    (void)shutdown_unix(file, SHUT_RDWR);
    while (socket->first) {
        struct packet *packet = dequeue(socket);

        if (packet->passed) file_release(packet->passed);
        free(packet);
    }
}

static int poll_unix(const struct open_file *file)
{
    const struct unix_socket *socket = file->state;

    return POLLOUT | (socket->first ? POLLIN : 0) | (socket->is_reset ? POLLERR : 0) |
           (socket->has_input_ended ? POLLIN | POLLRDHUP : 0) |
           (socket->has_input_ended && socket->has_output_ended ? POLLHUP : 0);
}

static ssize_t send_unix(struct open_file *file, const struct msghdr *message, int flags)
{
    const struct unix_socket *socket = file->state;
    const struct cmsghdr *control = CMSG_FIRSTHDR(message);
    struct open_file *passed = NULL;
    int fd;

    (void)flags;
    if (!socket->peer) return -ENOTCONN;
    if (socket->has_output_ended) return -EPIPE;
    if (control) {
        memcpy(&fd, CMSG_DATA(control), sizeof fd);
        passed = descriptor_get(fd);
        if (!passed) return -EBADF;
        passed->references++;
    }
    enqueue(socket->peer, message->msg_iov->iov_base, message->msg_iov->iov_len, passed);
    return (ssize_t)message->msg_iov->iov_len;
}

static void deliver_descriptor(struct msghdr *message, struct open_file *passed)
{
    struct cmsghdr *control = CMSG_FIRSTHDR(message);
    const int fd = passed && control ? descriptor_add(passed) : -1;

    if (passed && !control) file_release(passed);
    message->msg_flags = passed && fd < 0 ? MSG_CTRUNC : 0;
    message->msg_controllen = fd < 0 ? 0 : CMSG_SPACE(sizeof fd);
    if (fd < 0) return;
    *control = (struct cmsghdr){CMSG_LEN(sizeof fd), SOL_SOCKET, SCM_RIGHTS};
    memcpy(CMSG_DATA(control), &fd, sizeof fd);
}

static ssize_t receive_unix(struct open_file *file, struct msghdr *message, int flags)
{
    struct unix_socket *socket = file->state;
    struct packet *packet;
    size_t size;

    (void)flags;
    if (socket->is_reset) {
        socket->is_reset = false;
        return -ECONNRESET;
    }
    if (!socket->first && !socket->has_input_ended) return -EAGAIN;
    packet = socket->first ? dequeue(socket) : NULL;
    deliver_descriptor(message, packet ? packet->passed : NULL);
    if (!packet) return 0;
    size = packet->size < message->msg_iov->iov_len ? packet->size : message->msg_iov->iov_len;
    memcpy(message->msg_iov->iov_base, packet->data, size);
    free(packet);
    return (ssize_t)size;
}

static int get_unix_option(struct open_file *file, int level, int name, void *out, socklen_t *size)
{
    const struct unix_socket *socket = file->state;
    const struct ucred peer = {socket->peer_pid, sys_geteuid(), 0};

    if (level != SOL_SOCKET || name != SO_PEERCRED || *size < sizeof peer) return -ENOPROTOOPT;
    memcpy(out, &peer, sizeof peer);
    return 0;
}

struct open_file *unix_socket_new(int type)
{
    static const struct file_ops ops = {poll_unix,    receive_unix, send_unix,     release_unix,
                                        bind_unix,    listen_unix,  connect_unix,  accept_unix,
                                        shutdown_unix, .get_option = get_unix_option};
    struct unix_socket *socket;

    if (type != SOCK_SEQPACKET) {
        errno = ESOCKTNOSUPPORT;
        return NULL;
    }
    socket = sim_allocate(sizeof *socket);
    *socket = (struct unix_socket){.last = &socket->first, .network = own_network(),
                                   .pid = current->process->pid};
    return file_new(&ops, O_RDWR, socket);
}
