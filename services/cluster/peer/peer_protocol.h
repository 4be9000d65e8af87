/* SPDX-License-Identifier: Apache-2.0 */
/* peer_protocol.h: the messages and the cryptography of docs/format/peer.md, without I/O. */
#ifndef SDB_SERVICES_CLUSTER_PEER_PEER_PROTOCOL_H
#define SDB_SERVICES_CLUSTER_PEER_PEER_PROTOCOL_H

#include "engine/net/tls_certificate.h"
#include "services/cluster/peer/peer.h"

enum {
    PEER_VERSION = 1,
    PEER_HELLO_SIZE = 88,
    PEER_NONCE_SIZE = 32,
    PEER_PROOF_SIZE = 32,
    PEER_VERDICT_SIZE = 1 + PEER_PROOF_SIZE,
    PEER_HEADER_SIZE = 4,
    PEER_TAG_SIZE = 16
};

/* The header of a frame that only shows that its sender is alive. */
#define PEER_PING UINT32_MAX

struct peer_hello {
    uint8_t channel;
    uint64_t cluster_id;
    struct peer_node sender;
    uint64_t receiver_id; /* 0: any node */
    uint32_t timeout_ms;
    uint8_t nonce[PEER_NONCE_SIZE];
};

/* The accepting node's answer to a proof. */
enum peer_verdict {
    VERDICT_ACCEPTED,
    VERDICT_OTHER_CLUSTER,
    VERDICT_WRONG_SECRET,
    VERDICT_SAME_ID,
    VERDICT_OTHER_NODE,
    VERDICT_NOT_JOINED,
    VERDICT_CHANNEL_CLOSED
};

void sdb__peer_hello_encode(const struct peer_hello *hello, uint8_t out[PEER_HELLO_SIZE]);
/*
 * Decodes the first bytes of a connection. Returns SDB_END if they are a valid but incomplete
 * start. Fails with SDB_PEER, and a message that continues a sentence about their sender.
 */
sdb_status sdb__peer_hello_decode(const uint8_t *data, size_t size, struct peer_hello *out_hello);

/* The two hellos of a connection, from which its proofs and keys are derived. */
struct peer_transcript {
    uint8_t client[PEER_HELLO_SIZE], server[PEER_HELLO_SIZE];
    bool is_bound; /* proofs and keys also cover the digest of the server's certificate */
    uint8_t certificate[TLS_DIGEST_SIZE];
};

enum peer_label { LABEL_CLIENT_PROOF = 1, LABEL_SERVER_PROOF, LABEL_CLIENT_KEY, LABEL_SERVER_KEY };

struct peer_secret {
    uint8_t bytes[PEER_SECRET_MAX];
    size_t size;
};

/* This function and those below return false if OpenSSL fails. */
bool sdb__peer_derive(const struct peer_secret *secret, const struct peer_transcript *transcript,
                      enum peer_label label, uint8_t out[PEER_PROOF_SIZE]);

/* Computes the tags of the frames in one direction. Zero it first. */
struct peer_signer {
    struct evp_cipher_ctx_st *cipher;
    uint64_t sequence;
};

bool sdb__peer_signer_init(struct peer_signer *signer, const struct peer_secret *secret,
                           const struct peer_transcript *transcript, enum peer_label label);
void sdb__peer_signer_done(struct peer_signer *signer);
/* Computes the tag of the next frame. */
bool sdb__peer_sign(struct peer_signer *signer, uint32_t header, const struct peer_part *parts,
                    size_t count, uint8_t out_tag[PEER_TAG_SIZE]);

#endif
