/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer_protocol.c: hellos, proofs and frame tags.
 *
 * Proofs and keys are HMAC-SHA256 of a label and both hellos under the cluster secret. Each end
 * contributes a nonce, so nothing can be replayed, and the labels prevent reflection. A tag is
 * AES-256-GMAC with the frame's sequence number as its IV. Without tags, a process that merely
 * relays a handshake between two nodes could take over the connection.
 */
#include "services/cluster/peer/peer_protocol.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"

enum {
    AT_VERSION = 4,
    AT_CHANNEL = 6,
    AT_FAMILY = 7,
    AT_CLUSTER = 8,
    AT_SENDER = 16,
    AT_RECEIVER = 24,
    AT_IP = 32,
    AT_PORT = 48,
    AT_RESERVED = 50,
    AT_TIMEOUT = 52,
    AT_NONCE = 56,
    IV_SIZE = 12,
    TLS_ALERT = 21,
    TLS_HANDSHAKE = 22
};

static const uint8_t magic[AT_VERSION] = {'s', 'd', 'b', 'P'};

void sdb__peer_hello_encode(const struct peer_hello *hello, uint8_t out[PEER_HELLO_SIZE])
{
    const struct net_address *address = &hello->sender.address;

    memcpy(out, magic, sizeof magic);
    put_u16(out + AT_VERSION, PEER_VERSION);
    out[AT_CHANNEL] = hello->channel;
    out[AT_FAMILY] = address->is_v6 ? 6 : 4;
    put_u64(out + AT_CLUSTER, hello->cluster_id);
    put_u64(out + AT_SENDER, hello->sender.id);
    put_u64(out + AT_RECEIVER, hello->receiver_id);
    memcpy(out + AT_IP, address->ip, sizeof address->ip);
    put_u16(out + AT_PORT, address->port);
    put_u16(out + AT_RESERVED, 0);
    put_u32(out + AT_TIMEOUT, hello->timeout_ms);
    memcpy(out + AT_NONCE, hello->nonce, PEER_NONCE_SIZE);
}

static const char *describe_other_protocol(const uint8_t *data)
{
    if (data[0] == TLS_ALERT || data[0] == TLS_HANDSHAKE) return "uses TLS, but this node does not";
    if (memcmp(data, "HTTP", 4) == 0) return "is an HTTP server, not a cluster address";
    return "does not speak the sdb cluster protocol";
}

sdb_status sdb__peer_hello_decode(const uint8_t *data, size_t size, struct peer_hello *out_hello)
{
    struct peer_hello hello = {0};

    if (size < sizeof magic) return SDB_END;
    if (memcmp(data, magic, sizeof magic) != 0)
        return FAIL(SDB_PEER, "%s", describe_other_protocol(data));
    if (size < AT_CHANNEL) return SDB_END;
    if (get_u16(data + AT_VERSION) != PEER_VERSION)
        return FAIL(SDB_PEER, "uses version %u of the cluster protocol, but this node uses %d",
                    (unsigned)get_u16(data + AT_VERSION), PEER_VERSION);
    if (size < PEER_HELLO_SIZE) return SDB_END;
    hello.channel = data[AT_CHANNEL];
    hello.cluster_id = get_u64(data + AT_CLUSTER);
    hello.sender.id = get_u64(data + AT_SENDER);
    hello.sender.is_joining = !hello.cluster_id;
    hello.sender.address.is_v6 = data[AT_FAMILY] == 6;
    memcpy(hello.sender.address.ip, data + AT_IP, hello.sender.address.is_v6 ? 16 : 4);
    hello.sender.address.port = get_u16(data + AT_PORT);
    hello.receiver_id = get_u64(data + AT_RECEIVER);
    hello.timeout_ms = get_u32(data + AT_TIMEOUT);
    memcpy(hello.nonce, data + AT_NONCE, PEER_NONCE_SIZE);
    if (!hello.sender.id || (data[AT_FAMILY] != 4 && data[AT_FAMILY] != 6))
        return FAIL(SDB_PEER, "sent a malformed handshake");
    *out_hello = hello;
    return SDB_OK;
}

bool sdb__peer_derive(const struct peer_secret *secret, const struct peer_transcript *transcript,
                      enum peer_label label, uint8_t out[PEER_PROOF_SIZE])
{
    uint8_t input[1 + 2 * PEER_HELLO_SIZE + TLS_DIGEST_SIZE] = {(uint8_t)label};
    const size_t size = sizeof input - (transcript->is_bound ? 0 : TLS_DIGEST_SIZE);

    memcpy(input + 1, transcript->client, PEER_HELLO_SIZE);
    if (!MUTANT(peer_proof_ignores_the_challenge))
        memcpy(input + 1 + PEER_HELLO_SIZE, transcript->server, PEER_HELLO_SIZE);
    memcpy(input + sizeof input - TLS_DIGEST_SIZE, transcript->certificate, TLS_DIGEST_SIZE);
    return HMAC(EVP_sha256(), secret->bytes, (int)secret->size, input, size, out, NULL);
}

bool sdb__peer_signer_init(struct peer_signer *signer, const struct peer_secret *secret,
                           const struct peer_transcript *transcript, enum peer_label label)
{
    uint8_t key[PEER_PROOF_SIZE];
    bool is_ready;

    signer->cipher = EVP_CIPHER_CTX_new();
    is_ready = signer->cipher && sdb__peer_derive(secret, transcript, label, key) &&
               EVP_EncryptInit_ex(signer->cipher, EVP_aes_256_gcm(), NULL, key, NULL) == 1;
    OPENSSL_cleanse(key, sizeof key);
    return is_ready;
}

void sdb__peer_signer_done(struct peer_signer *signer)
{
    EVP_CIPHER_CTX_free(signer->cipher);
    signer->cipher = NULL;
}

static bool authenticate(EVP_CIPHER_CTX *cipher, const void *data, size_t size)
{
    int ignored;

    return !size || EVP_EncryptUpdate(cipher, NULL, &ignored, data, (int)size) == 1;
}

bool sdb__peer_sign(struct peer_signer *signer, uint32_t header, const struct peer_part *parts,
                    size_t count, uint8_t out_tag[PEER_TAG_SIZE])
{
    uint8_t iv[IV_SIZE] = {0}, header_bytes[PEER_HEADER_SIZE];
    int ignored;

    put_u64(iv, signer->sequence++);
    put_u32(header_bytes, header);
    if (EVP_EncryptInit_ex(signer->cipher, NULL, NULL, NULL, iv) != 1 ||
        !authenticate(signer->cipher, header_bytes, sizeof header_bytes))
        return false;
    for (size_t i = 0; i < count; i++)
        if (!authenticate(signer->cipher, parts[i].data, parts[i].size)) return false;
    return EVP_EncryptFinal_ex(signer->cipher, out_tag, &ignored) == 1 &&
           EVP_CIPHER_CTX_ctrl(signer->cipher, EVP_CTRL_GCM_GET_TAG, PEER_TAG_SIZE, out_tag) == 1;
}
