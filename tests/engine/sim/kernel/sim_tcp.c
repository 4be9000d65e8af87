/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sim_tcp.c: non-blocking TCP sockets over IPv4. Machine N has the address 127.0.0.N.
 *
 * A send is cut into segments at random, and may take only a part of its data. The window counts
 * the bytes that the peer has not read yet. A socket's state outlives its descriptor, so that it
 * can finish sending, and answer later data with a reset. As on Linux, it retransmits only for a
 * while after a close, and not at all after an abort.
 */
#include <arpa/inet.h>

#include "tests/engine/sim/kernel/calls.h"
#include "tests/engine/sim/kernel/descriptors.h"
#include "tests/engine/sim/kernel/network.h"

#define ORPHAN_MIN_NS (200 * SIM_MS)
#define ORPHAN_MAX_NS (60 * SIM_SECOND)

enum { LOOPBACK_NETWORK = 0x7f000000, FIRST_FREE_PORT = 32768, FREE_PORTS = 28000 };

enum tcp_state { TCP_NEW, TCP_LISTENING, TCP_CONNECTING, TCP_CONNECTED, TCP_CLOSED };

struct tcp_socket {
    struct flow output; /* first, for tcp_arrive; its machines are those of the two ends */
    struct tcp_socket *next, *peer;
    struct tcp_socket *next_waiting; /* a listener's queue of connections starts here */
    struct segment_queue input;
    enum tcp_state state;
    uint16_t port, peer_port;
    size_t unread_bytes; /* of those that it has sent */
    int error;
    bool has_input_ended, has_output_ended, is_released;
};

static struct tcp_socket *sockets; /* those that are not released */
static const struct file_ops tcp_ops;

static struct tcp_socket *new_socket(unsigned machine)
{
    struct tcp_socket *socket = sim_allocate(sizeof *socket);

    socket->output.from = machine;
    socket->next = sockets;
    return sockets = socket;
}

/* ---- addresses ---- */

static unsigned parse_address(const struct sockaddr *address, socklen_t size, uint16_t *out_port)
{
    struct sockaddr_in in = {0};

    if (size >= sizeof in) memcpy(&in, address, sizeof in);
    const uint32_t host = ntohl(in.sin_addr.s_addr);
    const uint32_t machine = host == INADDR_ANY ? sim_machine_self() : host - LOOPBACK_NETWORK;

    if (in.sin_family != AF_INET || machine >= SIM_MACHINES_MAX)
        sim_fail("no simulated machine has the address %s", inet_ntoa(in.sin_addr));
    *out_port = ntohs(in.sin_port);
    return machine;
}

static void give_address(unsigned machine, uint16_t port, struct sockaddr *out, socklen_t *size)
{
    const struct sockaddr_in in = {AF_INET, htons(port),
                                   .sin_addr = {htonl(LOOPBACK_NETWORK + machine)}};

    memcpy(out, &in, *size < sizeof in ? *size : sizeof in);
    *size = sizeof in;
}

static uint16_t free_port(void)
{
    static unsigned count;

    return (uint16_t)(FIRST_FREE_PORT + count++ % FREE_PORTS);
}

static struct tcp_socket *find_listener(unsigned machine, uint16_t port)
{
    struct tcp_socket *s = sockets;

    while (s && (s->state != TCP_LISTENING || s->output.from != machine || s->port != port))
        s = s->next;
    return s;
}

static int name_tcp(struct open_file *file, struct sockaddr *out_address, socklen_t *size)
{
    const struct tcp_socket *socket = file->state;

    give_address(socket->output.from, socket->port, out_address, size);
    return 0;
}

/* ---- ending ---- */

/* What has arrived can still be read. */
static void break_connection(struct tcp_socket *socket, int error)
{
    segments_clear(&socket->output.segments);
    socket->state = TCP_CLOSED;
    socket->error = error;
    socket->has_input_ended = socket->has_output_ended = true;
}

static int take_error(struct tcp_socket *socket)
{
    const int error = socket->error;

    socket->error = 0;
    return error;
}

static int shutdown_tcp(struct open_file *file, int how)
{
    struct tcp_socket *socket = file->state;

    if (how != SHUT_WR) sim_fail("the simulator does not implement shutdown(%d) for TCP", how);
    if (socket->state != TCP_CONNECTED) return -ENOTCONN;
    if (!socket->has_output_ended) (void)flow_send(&socket->output, SEGMENT_FIN, 0);
    socket->has_output_ended = true;
    notify_pollers();
    return 0;
}

static void close_socket(struct tcp_socket *socket, bool resets)
{
    struct tcp_socket **link = &sockets;

    while (*link != socket) link = &(*link)->next;
    *link = socket->next;
    socket->is_released = true;
    if (socket->state == TCP_CONNECTING) {
        break_connection(socket, 0);
    } else if (socket->state == TCP_CONNECTED && (resets || socket->input.first)) {
        if (sim_one_in(2)) segments_clear(&socket->output.segments); /* they had not left yet */
        socket->state = TCP_CLOSED;
        socket->output.give_up_ns = now_ns;
        (void)flow_send(&socket->output, SEGMENT_RESET, 0);
    } else if (socket->state == TCP_CONNECTED) {
        socket->output.give_up_ns = now_ns + sim_scale(ORPHAN_MIN_NS, ORPHAN_MAX_NS);
        if (!socket->has_output_ended) (void)flow_send(&socket->output, SEGMENT_FIN, 0);
    }
    segments_clear(&socket->input);
}

static void release_tcp(struct open_file *file)
{
    struct tcp_socket *socket = file->state;

    close_socket(socket, file->resets_on_close);
    while ((socket = socket->next_waiting)) close_socket(socket, true);
}

void tcp_forget(unsigned machine)
{
    for (struct tcp_socket *socket = sockets; socket; socket = socket->next)
        if (socket->output.from == machine) break_connection(socket, 0);
}

void sim_network_reset(unsigned machine)
{
    for (struct tcp_socket *socket = sockets; socket; socket = socket->next) {
        if (socket->output.from != machine || socket->state != TCP_CONNECTED || sim_one_in(2))
            continue;
        break_connection(socket, ECONNRESET);
        if (socket->output.to == machine || sim_one_in(2)) /* the loopback loses nothing */
            (void)flow_send(&socket->output, SEGMENT_RESET, 0);
    }
    notify_pollers();
}

void sim_network_stall(unsigned machine, unsigned directions, unsigned one_in, uint64_t ns)
{
    for (struct tcp_socket *socket = sockets; socket; socket = socket->next) {
        if (socket->output.from != machine || socket->output.to == machine ||
            socket->state != TCP_CONNECTED || !sim_one_in(one_in))
            continue;
        if (directions & SIM_OUTBOUND) flow_stall(&socket->output, ns);
        if (directions & SIM_INBOUND) flow_stall(&socket->peer->output, ns);
    }
}

/* ---- connecting ---- */

static int bind_tcp(struct open_file *file, const struct sockaddr *address, socklen_t size)
{
    struct tcp_socket *socket = file->state;
    uint16_t port;

    if (parse_address(address, size, &port) != socket->output.from) return -EADDRNOTAVAIL;
    if (find_listener(socket->output.from, port)) return -EADDRINUSE;
    socket->port = port ? port : free_port();
    return 0;
}

static int listen_tcp(struct open_file *file)
{
    ((struct tcp_socket *)file->state)->state = TCP_LISTENING;
    return 0;
}

static int connect_tcp(struct open_file *file, const struct sockaddr *address, socklen_t size)
{
    struct tcp_socket *socket = file->state;

    if (!(file->flags & O_NONBLOCK))
        sim_fail("the simulator does not implement blocking TCP connections");
    if (socket->state != TCP_NEW) return -EISCONN;
    socket->output.to = parse_address(address, size, &socket->peer_port);
    socket->port = free_port();
    socket->state = TCP_CONNECTING;
    (void)flow_send(&socket->output, SEGMENT_SYN, 0);
    return -EINPROGRESS;
}

static void answer_connect(struct tcp_socket *caller)
{
    struct tcp_socket *last = find_listener(caller->output.to, caller->peer_port);
    struct tcp_socket *socket = new_socket(caller->output.to);

    socket->output.to = caller->output.from;
    socket->port = caller->peer_port;
    socket->peer_port = caller->port;
    socket->peer = caller;
    socket->state = TCP_CONNECTED;
    caller->peer = socket;
    if (!last) {
        close_socket(socket, true);
        return;
    }
    while (last->next_waiting) last = last->next_waiting;
    last->next_waiting = socket;
    (void)flow_send(&socket->output, SEGMENT_SYN_ACK, 0);
}

static int accept_tcp(struct open_file *file, struct open_file **out_file,
                      struct sockaddr *out_address, socklen_t *size)
{
    struct tcp_socket *listener = file->state, *socket = listener->next_waiting;

    if (listener->state != TCP_LISTENING) return -EINVAL;
    if (!socket) return -EAGAIN;
    listener->next_waiting = socket->next_waiting;
    socket->next_waiting = NULL;
    if (out_address) give_address(socket->output.to, socket->peer_port, out_address, size);
    *out_file = file_new(&tcp_ops, O_RDWR, socket);
    return 0;
}

/* ---- data ---- */

static void receive_segment(struct tcp_socket *socket, enum segment_kind kind)
{
    const bool is_gone = socket->state == TCP_CLOSED;

    if (kind == SEGMENT_RESET) {
        if (!is_gone)
            break_connection(socket, socket->state == TCP_CONNECTING ? ECONNREFUSED : ECONNRESET);
    } else if (is_gone || kind == SEGMENT_DATA) {
        socket->state = TCP_CLOSED;
        socket->output.give_up_ns = 0; /* the peer would retransmit until it has the answer */
        (void)flow_send(&socket->output, SEGMENT_RESET, 0);
    } else if (kind == SEGMENT_SYN_ACK) {
        socket->state = TCP_CONNECTED;
    } else {
        socket->has_input_ended = true;
    }
}

void tcp_arrive(struct flow *flow, struct segment *segment)
{
    struct tcp_socket *sender = (struct tcp_socket *)flow, *receiver = sender->peer;
    const enum segment_kind kind = segment->kind;

    if (kind == SEGMENT_DATA && receiver->state == TCP_CONNECTED && !receiver->is_released) {
        segments_append(&receiver->input, segment);
        return;
    }
    free(segment);
    if (kind == SEGMENT_SYN) answer_connect(sender);
    else receive_segment(receiver, kind);
}

static size_t window_bytes(void)
{
    static size_t bytes;

    if (!bytes) bytes = (size_t)sim_knob_scale("tcp_window_kib", 16, 2048) * 1024;
    return bytes;
}

bool tcp_may_give_up(const struct flow *flow)
{
    const struct tcp_socket *receiver = ((const struct tcp_socket *)flow)->peer;

    return receiver->state != TCP_CONNECTING && receiver->unread_bytes < window_bytes();
}

static int poll_tcp(const struct open_file *file)
{
    const struct tcp_socket *socket = file->state;
    const bool has_room = socket->state == TCP_CONNECTED && socket->unread_bytes < window_bytes();

    if (socket->state == TCP_LISTENING) return socket->next_waiting ? POLLIN : 0;
    return (has_room || socket->has_output_ended ? POLLOUT : 0) |
           (socket->input.first ? POLLIN : 0) | (socket->error ? POLLERR : 0) |
           (socket->has_input_ended ? POLLIN | POLLRDHUP : 0) |
           (socket->has_input_ended && socket->has_output_ended ? POLLHUP : 0);
}

static void send_bytes(struct tcp_socket *socket, const char *data, size_t size)
{
    socket->unread_bytes += size;
    while (size) {
        const size_t part = sim_one_in(8) ? sim_scale(1, size) : size;

        memcpy(flow_send(&socket->output, SEGMENT_DATA, part)->data, data, part);
        data += part;
        size -= part;
    }
}

static ssize_t send_tcp(struct open_file *file, const struct msghdr *message, int flags)
{
    struct tcp_socket *socket = file->state;
    size_t sent = 0;

    (void)flags;
    if (socket->error) return -take_error(socket);
    if (socket->has_output_ended) return -EPIPE;
    if (socket->state == TCP_NEW || socket->state == TCP_LISTENING) return -ENOTCONN;
    if (!(poll_tcp(file) & POLLOUT)) return -EAGAIN;
    for (size_t i = 0; i < message->msg_iovlen; i++) {
        const struct iovec *part = &message->msg_iov[i];
        const size_t room = window_bytes() - socket->unread_bytes;
        const size_t size = part->iov_len < room ? part->iov_len : room;

        send_bytes(socket, part->iov_base, size);
        sent += size;
    }
    return (ssize_t)sent;
}

static ssize_t receive_tcp(struct open_file *file, struct msghdr *message, int flags)
{
    struct tcp_socket *socket = file->state;
    const struct iovec *buffer = message->msg_iov;
    size_t received = 0;

    if ((flags & ~MSG_DONTWAIT) || message->msg_iovlen != 1)
        sim_fail("the simulator does not implement this form of recv for TCP");
    if (!socket->input.first) return socket->has_input_ended ? -take_error(socket) : -EAGAIN;
    while (socket->input.first && received < buffer->iov_len) {
        struct segment *segment = socket->input.first;
        const size_t left = segment->size - segment->consumed, room = buffer->iov_len - received;
        const size_t size = left < room ? left : room;

        memcpy((char *)buffer->iov_base + received, segment->data + segment->consumed, size);
        received += size;
        segment->consumed += size;
        if (size == left) free(segments_take(&socket->input));
    }
    const bool was_full = socket->peer->unread_bytes >= window_bytes();

    socket->peer->unread_bytes -= received;
    if (was_full) notify_pollers();
    return (ssize_t)received;
}

static int get_tcp_option(struct open_file *file, int level, int name, void *out, socklen_t *size)
{
    if (level != SOL_SOCKET || name != SO_ERROR || *size < sizeof(int))
        sim_fail("the simulator does not implement getsockopt(%d, %d) for TCP", level, name);
    *(int *)out = take_error(file->state);
    return 0;
}

static const struct file_ops tcp_ops = {poll_tcp,     receive_tcp,    send_tcp,    release_tcp,
                                        bind_tcp,     listen_tcp,     connect_tcp, accept_tcp,
                                        shutdown_tcp, get_tcp_option, name_tcp};

struct open_file *tcp_socket_new(int type)
{
    if (type != SOCK_STREAM) sim_fail("the simulator does not implement IP socket type %d", type);
    network_attach(current->process->machine);
    return file_new(&tcp_ops, O_RDWR, new_socket(current->process->machine));
}
