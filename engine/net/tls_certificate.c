/* SPDX-License-Identifier: Apache-2.0 */
/* tls_certificate.c: the dates, chains and names of certificates, as OpenSSL checks them. */
#include "engine/net/tls_certificate.h"

#include <assert.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <time.h>

#include "engine/base/status.h"
#include "engine/net/tls_parts.h"

static X509 *leaf_at(const struct tls_identities *set, size_t index)
{
    X509 *leaf = SSL_CTX_get0_certificate(set->contexts[index]);

    assert(leaf);
    return leaf;
}

/* ---- dates -------------------------------------------------------------------------------- */

/* A malformed time counts as 1970. */
static int64_t expiry_of(const X509 *certificate)
{
    const ASN1_TIME *time = X509_get0_notAfter(certificate);
    const struct tm epoch = {.tm_year = 70, .tm_mday = 1};
    struct tm parts;
    int days, seconds;

    if (!ASN1_TIME_to_tm(time, &parts) || !OPENSSL_gmtime_diff(&days, &seconds, &epoch, &parts))
        return 0;
    return (int64_t)days * 24 * 60 * 60 + seconds;
}

/*
 * The leaf's issuer with the latest expiry in the same file, or else the leaf. Clients often bypass
 * the rest of a chain, such as an expired cross-signature of a root.
 */
static X509 *issuer_at(const struct tls_identities *set, size_t index)
{
    X509 *leaf = leaf_at(set, index), *best = NULL;
    STACK_OF(X509) *chain = NULL;

    (void)SSL_CTX_get0_chain_certs(set->contexts[index], (void *)&chain);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        X509 *issuer = sk_X509_value(chain, i);

        if (X509_check_issued(issuer, leaf) != X509_V_OK) continue;
        if (!best || expiry_of(issuer) > expiry_of(best)) best = issuer;
    }
    return best ? best : leaf;
}

int64_t sdb__tls_expiry(struct net_tls *tls)
{
    struct tls_identities *set = sdb__tls_hold_identities(tls);
    int64_t first = INT64_MAX;

    for (size_t i = 0; i < set->count; i++) {
        const int64_t leaf = expiry_of(leaf_at(set, i)), issuer = expiry_of(issuer_at(set, i));

        if (leaf < first) first = leaf;
        if (issuer < first) first = issuer;
    }
    sdb__tls_release_identities(set);
    return first;
}

static sdb_status check_validity(const X509 *cert, const struct tls_identities *exempt)
{
    const bool is_early = X509_cmp_current_time(X509_get0_notBefore(cert)) > 0;
    char subject[128] = "";
    struct tm at = {0};

    if (!is_early && X509_cmp_current_time(X509_get0_notAfter(cert)) > 0) return SDB_OK;
    for (size_t i = 0; exempt && i < exempt->count; i++)
        if (!X509_cmp(cert, leaf_at(exempt, i)) || !X509_cmp(cert, issuer_at(exempt, i)))
            return SDB_OK;
    (void)X509_NAME_oneline(X509_get_subject_name(cert), subject, sizeof subject);
    (void)ASN1_TIME_to_tm(is_early ? X509_get0_notBefore(cert) : X509_get0_notAfter(cert), &at);
    return FAIL(SDB_INVALID, "the certificate %s %s %d-%02d-%02d %02d:%02d:%02d UTC", subject,
                is_early ? "is not valid until" : "expired on", at.tm_year + 1900, at.tm_mon + 1,
                at.tm_mday, at.tm_hour, at.tm_min, at.tm_sec);
}

sdb_status sdb__tls_check_dates(struct net_tls *tls, struct net_tls *current)
{
    struct tls_identities *set = sdb__tls_hold_identities(tls);
    struct tls_identities *exempt = current ? sdb__tls_hold_identities(current) : NULL;
    sdb_status status = SDB_OK;

    for (size_t i = 0; i < set->count && status == SDB_OK; i++) {
        status = check_validity(leaf_at(set, i), exempt);
        if (status == SDB_OK) status = check_validity(issuer_at(set, i), exempt);
    }
    sdb__tls_release_identities(exempt);
    sdb__tls_release_identities(set);
    return status;
}

/* ---- chains ------------------------------------------------------------------------------- */

/* The leaf's dates are left to sdb__tls_check_dates, which can exempt a certificate. */
static int ignore_leaf_dates(int is_valid, X509_STORE_CTX *verifier)
{
    const int error = X509_STORE_CTX_get_error(verifier);

    if (is_valid || X509_STORE_CTX_get_error_depth(verifier) > 0) return is_valid;
    return error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID;
}

static sdb_status verify_own_chain(X509_STORE_CTX *verifier, SSL_CTX *context, bool is_server)
{
    STACK_OF(X509) *chain = NULL;

    (void)SSL_CTX_get0_chain_certs(context, (void *)&chain);
    if (!verifier ||
        !X509_STORE_CTX_init(verifier, SSL_CTX_get_cert_store(context),
                             SSL_CTX_get0_certificate(context), chain) ||
        !X509_STORE_CTX_set_default(verifier, is_server ? "ssl_server" : "ssl_client"))
        return FAIL(SDB_NOMEM, "OpenSSL cannot verify a certificate");
    X509_STORE_CTX_set_verify_cb(verifier, ignore_leaf_dates);
    if (is_server) X509_STORE_CTX_set_flags(verifier, X509_V_FLAG_PARTIAL_CHAIN);
    if (X509_verify_cert(verifier) == 1) return SDB_OK;
    return FAIL(SDB_INVALID, "a peer with this CA file would refuse the %s of a %s: %s",
                X509_STORE_CTX_get_error_depth(verifier) ? "authority" : "certificate",
                is_server ? "server" : "client",
                X509_verify_cert_error_string(X509_STORE_CTX_get_error(verifier)));
}

sdb_status sdb__tls_check_chain(struct net_tls *tls)
{
    struct tls_identities *set = sdb__tls_hold_identities(tls);
    X509_STORE_CTX *verifier = X509_STORE_CTX_new();
    const sdb_status status = verify_own_chain(verifier, set->contexts[0], tls->is_server);

    X509_STORE_CTX_free(verifier);
    ERR_clear_error();
    sdb__tls_release_identities(set);
    return status;
}

/* ---- names -------------------------------------------------------------------------------- */

static bool leaf_has_name(X509 *leaf, const char *name)
{
    enum { NOT_AN_ADDRESS = -2 };
    const int as_address = leaf ? X509_check_ip_asc(leaf, name, 0) : 0;
    size_t size = strlen(name);

    if (as_address != NOT_AN_ADDRESS) return as_address == 1;
    if (!size || *name == '.') return false; /* to OpenSSL, that dot would mean any subdomain */
    if (name[size - 1] == '.') size--;
    return X509_check_host(leaf, name, size, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS, NULL) == 1;
}

bool sdb__tls_has_name(struct net_tls *tls, const char *name)
{
    struct tls_identities *set = sdb__tls_hold_identities(tls);
    const bool has_name = leaf_has_name(leaf_at(set, 0), name);

    sdb__tls_release_identities(set);
    return has_name;
}

void sdb__tls_defer_name_check(struct net_stream *stream)
{
    assert(stream->tls && !stream->is_established);
    (void)X509_VERIFY_PARAM_set1_ip(SSL_get0_param(stream->tls->ssl), NULL, 0);
}

static X509 *server_leaf(const struct net_stream *stream)
{
    const SSL *ssl = stream->tls->ssl;

    assert(stream->is_established);
    return SSL_is_server(ssl) ? SSL_get_certificate(ssl) : SSL_get0_peer_certificate(ssl);
}

bool sdb__tls_server_has_name(const struct net_stream *stream, const char *name)
{
    return leaf_has_name(server_leaf(stream), name);
}

bool sdb__tls_server_digest(const struct net_stream *stream, uint8_t out_sha256[TLS_DIGEST_SIZE])
{
    const X509 *leaf = server_leaf(stream);

    return leaf && X509_digest(leaf, EVP_sha256(), out_sha256, NULL) == 1;
}
