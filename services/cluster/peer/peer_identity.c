/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer_identity.c: decides whether a server's TLS certificate is that of the node that was dialed.
 *
 * TLS has verified the chain. A certificate for the dialed IP address passes. Otherwise, a client
 * that was given a host name for the destination requires that name.
 *
 * Members learn only each other's IP addresses, so often the client has no name. It then includes
 * the certificate's digest in its proof of the secret (channel binding, as in RFC 5929). The server
 * accepts that only for its own certificate, and only if that has the host name that the server was
 * given. Another holder of a trusted certificate therefore cannot relay the handshake.
 */
#include <assert.h>

#include "services/cluster/peer/peer_parts.h"

const char *sdb__peer_format_ip(const struct net_address *address, char room[NET_ADDRESS_TEXT_MAX])
{
    (void)sdb__address_format(address, room);
    *(strrchr(room, ':') - address->is_v6) = '\0';
    return room + address->is_v6;
}

static bool bind_transcript(struct peer_connection *connection)
{
    struct peer_transcript *transcript = &connection->transcript;

    transcript->is_bound = sdb__tls_server_digest(connection->stream, transcript->certificate);
    return transcript->is_bound;
}

bool sdb__peer_identify_server(struct peer_connection *connection)
{
    const struct peer_options *options = &connection->transport->options;
    const struct peer_node *target = &connection->target;
    char ip[NET_ADDRESS_TEXT_MAX];
    const char *expected = NULL;

    assert(connection->is_outgoing);
    if (!peer_accepts_host_names(options) ||
        sdb__tls_server_has_name(connection->stream, sdb__peer_format_ip(&target->address, ip)))
        return true;
    for (size_t i = 0; i < options->name_count; i++) {
        const struct peer_name *name = &options->names[i];

        if (name->node.id != target->id || !address_equals(&name->node.address, &target->address))
            continue;
        if (sdb__tls_server_has_name(connection->stream, name->host)) return true;
        expected = *name->host ? name->host : "that IP address";
    }
    if (expected)
        sdb__peer_fail(connection, PEER_REJECTED, "TLS failed: its certificate is not for %s",
                       expected);
    else if (!bind_transcript(connection))
        sdb__peer_fail(connection, PEER_UNREACHABLE, "OpenSSL cannot compute SHA-256");
    return !connection->has_failed;
}

bool sdb__peer_bind_own_certificate(struct peer_connection *connection)
{
    const struct peer_options *options = &connection->transport->options;

    assert(!connection->is_outgoing);
    return options->tls_server && options->host &&
           sdb__tls_server_has_name(connection->stream, options->host) &&
           bind_transcript(connection);
}
