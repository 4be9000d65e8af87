/* SPDX-License-Identifier: Apache-2.0 */
/* rendezvous.c: the sockets by which processes find each other. See rendezvous.h. */
#include "index/kv/share/rendezvous.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

void sdb__rendezvous_name(uint64_t token, char out_name[SOCKET_NAME_MAX])
{
    (void)snprintf(out_name, SOCKET_NAME_MAX, "sdb-%015" PRIx64, token);
}

int sdb__rendezvous_listen(const char *name, struct descriptor *out)
{
    sdb__fork_block();
    return sdb__descriptor_finish(out, sdb__os_local_listen(name));
}

int sdb__rendezvous_accept(int listener, struct descriptor *out)
{
    sdb__fork_block();
    return sdb__descriptor_finish(out, sdb__os_local_accept(listener));
}

int sdb__rendezvous_connect(const char *name, struct descriptor *out, pid_t *out_pid,
                            uid_t *out_uid)
{
    int error;

    sdb__fork_block();
    error = sdb__descriptor_finish(out, sdb__os_local_connect(name));
    if (!error && sdb__os_local_peer(out->fd, out_pid, out_uid) != 0) error = errno;
    if (error) sdb__rendezvous_close(out);
    return error;
}

int sdb__rendezvous_send(int socket, const void *data, size_t size, int fd)
{
    return sdb__os_packet_send(socket, data, size, fd) == 0 ? 0 : errno;
}

int sdb__rendezvous_receive(int socket, void *data, size_t *size, struct descriptor *out_passed)
{
    ssize_t received;
    int error, passed;

    sdb__fork_block();
    received = sdb__os_packet_receive(socket, data, *size, &passed);
    error = received < 0 ? errno : received == 0 ? ECONNRESET : 0;
    (void)sdb__descriptor_finish(out_passed, passed);
    if (error) sdb__rendezvous_close(out_passed);
    *size = received < 0 ? 0 : (size_t)received;
    return error;
}

void sdb__rendezvous_close(struct descriptor *descriptor)
{
    if (descriptor->fd >= 0) sdb__descriptor_close(descriptor);
    descriptor->fd = -1;
}
