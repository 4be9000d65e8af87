/* SPDX-License-Identifier: Apache-2.0 */
/*
 * peer_handshake.c: mutual authentication by challenge and response.
 *
 *     client: hello    server: hello    client: proof    server: verdict and proof
 *
 * The client proves first, so a stranger who connects learns nothing with which to test guesses of
 * the secret. A refusal is a number, from which each end composes its own message.
 */
#include <inttypes.h>
#include <openssl/crypto.h>
#include <stdio.h>

#include "services/cluster/peer/peer_parts.h"

void sdb__peer_send_hello(struct peer_connection *connection)
{
    struct peer_transport *transport = connection->transport;
    struct peer_transcript *transcript = &connection->transcript;
    uint8_t *bytes = connection->is_outgoing ? transcript->client : transcript->server;
    struct peer_hello hello = {.channel = (uint8_t)connection->channel,
                               .cluster_id = transport->options.cluster_id,
                               .sender = transport->self,
                               .receiver_id = connection->target.id,
                               .timeout_ms = (uint32_t)(transport->options.timeout_ns / NET_MS)};

    sdb__loop_random(transport->loop, hello.nonce, sizeof hello.nonce);
    sdb__peer_hello_encode(&hello, bytes);
    sdb__stream_write(connection->stream, bytes, PEER_HELLO_SIZE);
}

/* Unlike sdb__peer_fail, this sends the queued output, from which the client learns the reason. */
static void refuse(struct peer_connection *connection, enum peer_loss loss, const char *why)
{
    connection->has_failed = true;
    connection->loss = loss;
    (void)snprintf(connection->reason, sizeof connection->reason, "it %s", why);
    sdb__stream_close(connection->stream);
}

static size_t read_hello(struct peer_connection *connection, const uint8_t *data, size_t size)
{
    struct peer_transcript *transcript = &connection->transcript;
    sdb_status status = sdb__peer_hello_decode(data, size, &connection->remote);
    uint8_t proof[PEER_PROOF_SIZE];

    if (status == SDB_END) return 0;
    if (!connection->is_outgoing) sdb__peer_send_hello(connection);
    if (status != SDB_OK) {
        if (connection->is_outgoing)
            sdb__peer_fail(connection, PEER_REJECTED, "it %s", sdb_errmsg());
        else
            refuse(connection, PEER_REJECTED, sdb_errmsg());
        return size;
    }
    memcpy(connection->is_outgoing ? transcript->server : transcript->client, data,
           PEER_HELLO_SIZE);
    connection->state = connection->is_outgoing ? PEER_AWAITS_VERDICT : PEER_AWAITS_PROOF;
    if (!connection->is_outgoing || !sdb__peer_identify_server(connection)) return PEER_HELLO_SIZE;
    if (sdb__peer_derive(connection_secret(connection), transcript, LABEL_CLIENT_PROOF, proof))
        sdb__stream_write(connection->stream, proof, sizeof proof);
    else
        sdb__peer_fail(connection, PEER_UNREACHABLE, "OpenSSL cannot compute HMAC-SHA256");
    return PEER_HELLO_SIZE;
}

static bool is_valid_proof(const struct peer_connection *connection, enum peer_label label,
                           const uint8_t *proof)
{
    uint8_t expected[PEER_PROOF_SIZE];

    return sdb__peer_derive(connection_secret(connection), &connection->transcript, label,
                            expected) &&
           CRYPTO_memcmp(expected, proof, sizeof expected) == 0;
}

/* Both ends make these checks, because either may have joined a cluster since its hello. */
static enum peer_verdict check_peer(const struct peer_connection *connection, enum peer_label label,
                                    const uint8_t *proof)
{
    const struct peer_transport *transport = connection->transport;
    const struct peer_hello *remote = &connection->remote;
    uint64_t cluster_id = transport->options.cluster_id;
    size_t channel = connection->is_outgoing ? connection->channel : remote->channel;

    if (cluster_id && remote->cluster_id && remote->cluster_id != cluster_id)
        return VERDICT_OTHER_CLUSTER;
    if (!is_valid_proof(connection, label, proof)) return VERDICT_WRONG_SECRET;
    if (remote->sender.id == transport->self.id) return VERDICT_SAME_ID;
    if (remote->receiver_id && remote->receiver_id != transport->self.id) return VERDICT_OTHER_NODE;
    if (channel >= PEER_CHANNEL_COUNT || !transport->channels[channel].is_open)
        return VERDICT_CHANNEL_CLOSED;
    if ((!cluster_id || !remote->cluster_id) &&
        !transport->channels[channel].options.allows_joining)
        return VERDICT_NOT_JOINED;
    return VERDICT_ACCEPTED;
}

/* Writes the rest of a sentence about the other end. */
static enum peer_loss explain(const struct peer_connection *connection, unsigned verdict,
                              char out[PEER_REASON_SIZE])
{
    const struct peer_hello *remote = &connection->remote;
    enum peer_loss loss = PEER_REJECTED;
    const char *text;

    switch (verdict) {
    case VERDICT_OTHER_CLUSTER:
        (void)snprintf(out, PEER_REASON_SIZE,
                       "belongs to another cluster (%016" PRIx64 "; this node's is %016" PRIx64 ")",
                       remote->cluster_id, connection->transport->options.cluster_id);
        return PEER_REJECTED;
    case VERDICT_OTHER_NODE:
        (void)snprintf(out, PEER_REASON_SIZE, "is node %016" PRIx64 ", not %016" PRIx64,
                       remote->sender.id, connection->target.id);
        return PEER_REFUSED;
    case VERDICT_WRONG_SECRET:
        text = connection->is_outgoing && connection->transcript.is_bound
                   ? "has a different cluster secret, or a certificate for neither its IP address "
                     "nor the host name in its --cluster"
                   : "has a different cluster secret";
        break;
    case VERDICT_SAME_ID: text = "has this node's id: it is this node, or a copy of it"; break;
    case VERDICT_NOT_JOINED:
        loss = PEER_UNREACHABLE;
        text = "or this node has not joined a cluster yet";
        break;
    case VERDICT_CHANNEL_CLOSED:
        loss = PEER_UNREACHABLE;
        text = "is not ready for this kind of message";
        break;
    default: text = "refused the connection for an unknown reason";
    }
    (void)snprintf(out, PEER_REASON_SIZE, "%s", text);
    return loss;
}

static void report_if_misdirected(const struct peer_connection *connection, const uint8_t *proof)
{
    const struct peer_options *options = &connection->transport->options;
    const struct peer_hello *remote = &connection->remote;

    if (options->misdirected && remote->cluster_id && remote->cluster_id != options->cluster_id &&
        remote->receiver_id && remote->receiver_id != options->node_id)
        options->misdirected(options->context, &remote->sender,
                             is_valid_proof(connection, LABEL_CLIENT_PROOF, proof));
}

/* Selects the secret that the client has used. Returns false if its proof fits neither. */
static bool select_secret(struct peer_connection *connection, const uint8_t *proof)
{
    connection->uses_accepted_secret = false;
    if (is_valid_proof(connection, LABEL_CLIENT_PROOF, proof)) return true;
    if (!connection->transport->accepted_secret.size) return false;
    connection->uses_accepted_secret = true;
    return is_valid_proof(connection, LABEL_CLIENT_PROOF, proof);
}

static void answer_proof(struct peer_connection *connection, const uint8_t *proof)
{
    if (!select_secret(connection, proof) && sdb__peer_bind_own_certificate(connection))
        (void)select_secret(connection, proof);
    enum peer_verdict verdict = check_peer(connection, LABEL_CLIENT_PROOF, proof);
    uint8_t reply[PEER_VERDICT_SIZE] = {(uint8_t)verdict};
    char why[PEER_REASON_SIZE];

    if (verdict == VERDICT_ACCEPTED &&
        !sdb__peer_derive(connection_secret(connection), &connection->transcript,
                          LABEL_SERVER_PROOF, reply + 1)) {
        sdb__peer_fail(connection, PEER_UNREACHABLE, "OpenSSL cannot compute HMAC-SHA256");
        return;
    }
    sdb__stream_write(connection->stream, reply, sizeof reply);
    if (verdict != VERDICT_ACCEPTED) {
        report_if_misdirected(connection, proof);
        refuse(connection, explain(connection, verdict, why), why);
        return;
    }
    connection->channel = (enum peer_channel)connection->remote.channel;
    sdb__peer_establish(connection);
}

static void read_verdict(struct peer_connection *connection, const uint8_t *reply)
{
    unsigned verdict = reply[0];
    char why[PEER_REASON_SIZE];

    if (verdict == VERDICT_ACCEPTED)
        verdict = check_peer(connection, LABEL_SERVER_PROOF, reply + 1);
    if (verdict == VERDICT_ACCEPTED)
        sdb__peer_establish(connection);
    else
        sdb__peer_fail(connection, explain(connection, verdict, why), "it %s", why);
}

size_t sdb__peer_handshake(struct peer_connection *connection, const uint8_t *data, size_t size)
{
    if (connection->state == PEER_AWAITS_HELLO) return read_hello(connection, data, size);
    if (connection->state == PEER_AWAITS_PROOF) {
        if (size < PEER_PROOF_SIZE) return 0;
        answer_proof(connection, data);
        return PEER_PROOF_SIZE;
    }
    if (size < PEER_VERDICT_SIZE) return 0;
    read_verdict(connection, data);
    return PEER_VERDICT_SIZE;
}
