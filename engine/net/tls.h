/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tls.h: TLS 1.2 and 1.3 contexts for listeners and outgoing connections.
 *
 * A context may be shared by loops and threads. It must outlive the listeners and clients that use
 * it.
 */
#ifndef SDB_ENGINE_NET_TLS_H
#define SDB_ENGINE_NET_TLS_H

#include <stdbool.h>

#include <sdb/db.h>

struct net_stream;
struct net_tls;

/* Paths of PEM files. */
struct net_tls_options {
    const char *certificate_file; /* the chain, leaf first; optional for a client */
    const char *key_file;         /* not encrypted */
    /*
     * Trusted certificates. For a client, NULL means the system's. A server that sets it requires
     * a certificate from each client.
     */
    const char *ca_file;
};

/* A NULL allocator means malloc. Both fail with SDB_INVALID, naming the file, or SDB_NOMEM. */
sdb_status sdb__tls_new_server(const sdb_allocator *allocator,
                               const struct net_tls_options *options, struct net_tls **out_tls);
/* A client always verifies the server's certificate and name. `options` may be NULL. */
sdb_status sdb__tls_new_client(const sdb_allocator *allocator,
                               const struct net_tls_options *options, struct net_tls **out_tls);
/*
 * Adds a certificate to a server context that is not in use yet. A client that names a host (SNI)
 * gets the first one with exactly that name, or else with a matching wildcard, or else the
 * context's own. `ca_file` must be the same for all. Fails like sdb__tls_new_server.
 */
sdb_status sdb__tls_add_certificate(struct net_tls *tls, const struct net_tls_options *options);
/* Swaps the certificates of `tls`, which may be in use, and `unused`. Open sessions keep theirs. */
void sdb__tls_exchange(struct net_tls *tls, struct net_tls *unused);
/* NULL is allowed. */
void sdb__tls_free(struct net_tls *tls);

/* Offers only "h2" by ALPN. Call it right after sdb__stream_connect with TLS. SDB_NOMEM. */
sdb_status sdb__tls_offer_http2(struct net_stream *stream);
/* Selects "h2" if the client offers it. Call it in `accepted`. It ignores a plain stream. */
void sdb__tls_accept_http2(struct net_stream *stream);
/* Whether the stream has failed because its certificate, or the peer's, has expired. */
bool sdb__tls_met_expiry(const struct net_stream *stream);

#endif
