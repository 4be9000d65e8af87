/* SPDX-License-Identifier: Apache-2.0 */
/* tls_parts.h: what the files that call OpenSSL share. */
#ifndef SDB_ENGINE_NET_TLS_PARTS_H
#define SDB_ENGINE_NET_TLS_PARTS_H

#include <openssl/ssl.h>

#include "engine/net/net_backend.h"

/* A context for each certificate. Sessions hold a reference, as a reload may replace the set. */
struct tls_identities {
    const sdb_allocator *allocator;
    atomic_size_t references;
    SSL_CTX **contexts; /* the first is the default */
    size_t count, capacity;
};

struct net_tls {
    const sdb_allocator *allocator;
    pthread_mutex_t lock; /* guards the pointer below */
    struct tls_identities *identities;
    bool is_server;
};

struct tls_session {
    struct tls_identities *identities;
    SSL *ssl;
    const uint8_t *input; /* received bytes that OpenSSL has not read yet */
    size_t input_size;
    bool sent_close_notify, accepts_http2;
    bool met_expiry; /* it has failed because either end's certificate has expired */
    struct net_poller *unlocked; /* while the handshake runs without the loop's lock */
};

/* Any thread. The set stays valid until it is released, which accepts NULL. */
struct tls_identities *sdb__tls_hold_identities(struct net_tls *tls);
void sdb__tls_release_identities(struct tls_identities *set);

/* Adds the default trust store (trust_store.h). Returns false if memory runs out. */
bool sdb__tls_trust_system(SSL_CTX *context);

#endif
