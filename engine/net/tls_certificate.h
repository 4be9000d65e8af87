/* SPDX-License-Identifier: Apache-2.0 */
/* tls_certificate.h: checks on the certificates of TLS contexts and sessions. */
#ifndef SDB_ENGINE_NET_TLS_CERTIFICATE_H
#define SDB_ENGINE_NET_TLS_CERTIFICATE_H

#include <stdbool.h>

#include "engine/net/tls.h"

enum { TLS_DIGEST_SIZE = 32, TLS_NAME_SIZE = 256 };

/* The Unix time, in seconds, at which the first of the context's own certificates expires. */
int64_t sdb__tls_expiry(struct net_tls *tls);
/*
 * Fails with SDB_INVALID if a certificate has expired or is not valid yet. It skips those that
 * `current`, which may be NULL, also has.
 */
sdb_status sdb__tls_check_dates(struct net_tls *tls, struct net_tls *current);
/* SDB_INVALID if a peer with the same CA file would refuse the chain, the leaf's dates aside. */
sdb_status sdb__tls_check_chain(struct net_tls *tls);
/* Whether the context's default certificate is for this host name or IP address. */
bool sdb__tls_has_name(struct net_tls *tls, const char *name);

/*
 * Call it right after sdb__stream_connect with an IP address as the server name. The handshake then
 * verifies only the chain, and the caller must identify the server before it trusts the stream.
 */
void sdb__tls_defer_name_check(struct net_stream *stream);
/* These two read the server's certificate, at either end, after the handshake. */
bool sdb__tls_server_has_name(const struct net_stream *stream, const char *name);
bool sdb__tls_server_digest(const struct net_stream *stream, uint8_t out_sha256[TLS_DIGEST_SIZE]);

#endif
