/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net_datagram.c: UDP sockets, independent of the back end.
 *
 * To a back end such a socket is a listener: it waits until the socket is readable, and frees it
 * when the kernel no longer refers to it.
 */
#include "engine/base/status.h"
#include "engine/net/net_backend.h"

/* A simulated datagram on its way. Its timer is on the receiver's loop. */
struct delayed_datagram {
    struct list_link link;
    struct net_timer timer;
    struct net_datagram_socket *socket;
    struct net_address from;
    size_t size;
    uint8_t data[];
};

sdb_status sdb__datagram_open(struct net_loop *loop, const struct net_datagram_options *options,
                              struct net_datagram_socket **out_socket)
{
    struct net_datagram_socket *socket = sdb__mem_alloc(loop->allocator, sizeof *socket);

    if (!socket) return SDB_NOMEM;
    socket->listener = (struct net_listener){
        .loop = loop, .options = {.address = options->address}, .is_datagram = true};
    socket->options = *options;
    socket->destination_size = 0;
    link_init(&socket->delayed);
    TRY(sdb__listener_start(&socket->listener));
    *out_socket = socket;
    return SDB_OK;
}

const struct net_address *sdb__datagram_address(const struct net_datagram_socket *socket)
{
    return sdb__listener_address(&socket->listener);
}

sdb_status sdb__datagram_send(struct net_datagram_socket *socket, const struct net_address *to,
                              const void *data, size_t size)
{
    if (size > NET_DATAGRAM_MAX)
        return FAIL(SDB_LIMIT, "a datagram of %zu bytes exceeds the limit of %d", size,
                    NET_DATAGRAM_MAX);
    return socket->listener.loop->ops->send_datagram(socket, to, data, size);
}

void sdb__datagram_close(struct net_datagram_socket *socket)
{
    if (socket) sdb__listener_close(&socket->listener);
}

static void deliver_delayed(void *context)
{
    struct delayed_datagram *datagram = context;
    const struct net_datagram_options options = datagram->socket->options;
    const sdb_allocator *allocator = datagram->socket->listener.loop->allocator;

    link_remove(&datagram->link);
    options.received(options.context, &datagram->from, datagram->data, datagram->size);
    sdb__mem_free(allocator, datagram);
}

void sdb__datagram_deliver_later(struct net_datagram_socket *socket, const struct net_address *from,
                                 const void *data, size_t size, uint64_t delay_ns)
{
    struct net_loop *loop = socket->listener.loop;
    struct delayed_datagram *datagram = sdb__mem_alloc(loop->allocator, sizeof *datagram + size);

    if (!datagram) return;
    *datagram = (struct delayed_datagram){.socket = socket, .from = *from, .size = size};
    datagram->timer = (struct net_timer){.run = deliver_delayed, .context = datagram};
    if (size) memcpy(datagram->data, data, size);
    link_append(&socket->delayed, &datagram->link);
    sdb__timer_start(loop, &datagram->timer, delay_ns);
}

void sdb__datagram_discard_delayed(struct net_datagram_socket *socket)
{
    struct net_loop *loop = socket->listener.loop;
    struct list_link *link;

    while ((link = link_pop(&socket->delayed))) {
        struct delayed_datagram *datagram = CONTAINER_OF(link, struct delayed_datagram, link);

        sdb__timer_stop(loop, &datagram->timer);
        sdb__mem_free(loop->allocator, datagram);
    }
}
