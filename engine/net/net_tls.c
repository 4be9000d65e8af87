/* SPDX-License-Identifier: Apache-2.0 */
/*
 * net_tls.c: TLS by OpenSSL, as a filter between a stream and its back end.
 *
 * OpenSSL never sees the socket. A custom BIO reads from the bytes just received and writes to the
 * stream's wire queue, so TLS works on every back end and an idle session holds no buffers.
 */
#include <assert.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "engine/base/status.h"
#include "engine/base/trust_store.h"
#include "engine/net/net_backend.h"
#include "engine/net/tls.h"
#include "engine/net/tls_parts.h"

enum { RECORD_SIZE = 16 * 1024 };

/* Returns the first queued error as a static string, and clears the queue. */
static const char *take_error(void)
{
    unsigned long code = ERR_get_error();
    const char *reason = ERR_GET_LIB(code) == ERR_LIB_SYS ? strerror(ERR_GET_REASON(code))
                                                          : ERR_reason_error_string(code);

    ERR_clear_error();
    return reason ? reason : "unknown TLS error";
}

bool sdb__tls_trust_system(SSL_CTX *context)
{
    const struct trust_store store = sdb__trust_store_find(
        (struct trust_store){X509_get_default_cert_file(), X509_get_default_cert_dir()});

    /* As with SSL_CTX_set_default_verify_paths, a bad file fails only handshakes that need it. */
    if (store.file && SSL_CTX_load_verify_file(context, store.file) != 1) ERR_clear_error();
    return (!store.folders || SSL_CTX_load_verify_dir(context, store.folders) == 1) &&
           SSL_CTX_set_default_verify_store(context) == 1;
}

/* The BIO */

static int bio_read(BIO *bio, char *out, size_t capacity, size_t *out_size)
{
    struct tls_session *session = ((struct net_stream *)BIO_get_data(bio))->tls;
    size_t size = min_size(capacity, session->input_size);

    BIO_clear_retry_flags(bio);
    if (!size) {
        BIO_set_retry_read(bio);
        return 0;
    }
    memcpy(out, session->input, size);
    session->input += size;
    session->input_size -= size;
    *out_size = size;
    return 1;
}

static int bio_write(BIO *bio, const char *data, size_t size, size_t *out_size)
{
    struct net_stream *stream = BIO_get_data(bio);
    struct net_poller *unlocked = stream->tls->unlocked;
    bool has_memory;

    sdb__loop_relock(unlocked);
    has_memory = sdb__output_append(stream->loop, &stream->wire, data, size);
    if (!has_memory)
        sdb__stream_fail(stream, SDB_NOMEM, "out of memory for the TLS connection with", NULL);
    if (unlocked) (void)sdb__loop_unlock(stream->loop);
    *out_size = has_memory ? size : 0;
    return has_memory;
}

static long bio_control(BIO *bio, int command, long number, void *pointer)
{
    (void)bio;
    (void)number;
    (void)pointer;
    return command == BIO_CTRL_FLUSH;
}

/* One for the process, because sessions may outlive their context. */
static BIO_METHOD *bio_method;

static void create_bio_method(void)
{
    bio_method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "sdb stream");
    if (!bio_method) return;
    (void)BIO_meth_set_read_ex(bio_method, bio_read);
    (void)BIO_meth_set_write_ex(bio_method, bio_write);
    (void)BIO_meth_set_ctrl(bio_method, bio_control);
}

/* Contexts */

/* Without this, OpenSSL would prompt on the terminal for the password of an encrypted key. */
static int refuse_password(char *out, int capacity, int is_writing, void *context)
{
    (void)out;
    (void)capacity;
    (void)is_writing;
    (void)context;
    return -1;
}

static sdb_status fail_to_load(const char *what, const char *path)
{
    return FAIL(SDB_INVALID, "cannot load the TLS %s %s: %s", what, path, take_error());
}

static int choose_protocol(SSL *ssl, const unsigned char **out_name, unsigned char *out_size,
                           const unsigned char *offers, unsigned size, void *context)
{
    const struct net_stream *stream = BIO_get_data(SSL_get_rbio(ssl));

    (void)context;
    for (unsigned at = 0; stream->tls->accepts_http2 && at + 3 <= size; at += offers[at] + 1u) {
        if (memcmp(offers + at, "\2h2", 3) != 0) continue;
        *out_name = offers + at + 1;
        *out_size = 2;
        return SSL_TLSEXT_ERR_OK;
    }
    return SSL_TLSEXT_ERR_NOACK;
}

static sdb_status configure(SSL_CTX *context, const struct net_tls_options *options, bool is_server)
{
    static const unsigned char session_context[] = "sdb";

    (void)SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
    (void)SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION);
    (void)SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    (void)SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF); /* tickets still resume */
    (void)SSL_CTX_set_session_id_context(context, session_context, sizeof session_context);
    SSL_CTX_set_default_passwd_cb(context, refuse_password);
    if (is_server) SSL_CTX_set_alpn_select_cb(context, choose_protocol, NULL);
    else /* as in curl, a trusted certificate need not be a root */
        (void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
    if (options->certificate_file) {
        if (SSL_CTX_use_certificate_chain_file(context, options->certificate_file) != 1)
            return fail_to_load("certificate", options->certificate_file);
        if (SSL_CTX_use_PrivateKey_file(context, options->key_file, SSL_FILETYPE_PEM) != 1)
            return fail_to_load("key", options->key_file);
        if (SSL_CTX_check_private_key(context) != 1) {
            ERR_clear_error();
            return FAIL(SDB_INVALID, "cannot load the TLS key %s: it does not match %s",
                        options->key_file, options->certificate_file);
        }
    }
    if (options->ca_file) {
        if (SSL_CTX_load_verify_locations(context, options->ca_file, NULL) != 1)
            return fail_to_load("CA file", options->ca_file);
    } else if (!is_server && !sdb__tls_trust_system(context)) {
        return fail_to_load("certificates of", "the system");
    }
    if (!is_server || options->ca_file)
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    return SDB_OK;
}

static SSL_CTX *find_identity(const struct tls_identities *set, const char *name, unsigned flags)
{
    for (size_t i = 0; i < set->count; i++)
        if (X509_check_host(SSL_CTX_get0_certificate(set->contexts[i]), name, 0, flags, NULL) == 1)
            return set->contexts[i];
    return NULL;
}

static int choose_identity(SSL *ssl, int *out_alert, void *set)
{
    const char *name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    SSL_CTX *context;

    if (!name) return SSL_TLSEXT_ERR_NOACK;
    context = find_identity(set, name, X509_CHECK_FLAG_NO_WILDCARDS);
    if (!context) context = find_identity(set, name, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    if (!context) return SSL_TLSEXT_ERR_NOACK;
    if (SSL_set_SSL_CTX(ssl, context)) return SSL_TLSEXT_ERR_OK;
    *out_alert = SSL_AD_INTERNAL_ERROR;
    return SSL_TLSEXT_ERR_ALERT_FATAL;
}

sdb_status sdb__tls_add_certificate(struct net_tls *tls, const struct net_tls_options *options)
{
    struct tls_identities *set = tls->identities;
    SSL_CTX *context;
    sdb_status status;

    assert(set->references == 1 && (tls->is_server || !set->count));
    TRY(sdb__mem_reserve(set->allocator, &set->contexts, &set->capacity, set->count + 1,
                         sizeof(SSL_CTX *)));
    ERR_clear_error();
    context = SSL_CTX_new(tls->is_server ? TLS_server_method() : TLS_client_method());
    status = context && bio_method ? configure(context, options, tls->is_server)
                                   : FAIL(SDB_NOMEM, "cannot set up TLS: %s", take_error());
    if (status != SDB_OK) {
        SSL_CTX_free(context);
        return status;
    }
    set->contexts[set->count++] = context;
    if (set->count == 1) return SDB_OK;
    (void)SSL_CTX_set_tlsext_servername_callback(set->contexts[0], choose_identity);
    (void)SSL_CTX_set_tlsext_servername_arg(set->contexts[0], set);
    return SDB_OK;
}

struct tls_identities *sdb__tls_hold_identities(struct net_tls *tls)
{
    struct tls_identities *set;

    (void)pthread_mutex_lock(&tls->lock);
    set = tls->identities;
    set->references++;
    (void)pthread_mutex_unlock(&tls->lock);
    return set;
}

void sdb__tls_release_identities(struct tls_identities *set)
{
    if (!set || --set->references) return;
    for (size_t i = 0; i < set->count; i++) SSL_CTX_free(set->contexts[i]);
    sdb__mem_free(set->allocator, set->contexts);
    sdb__mem_free(set->allocator, set);
}

void sdb__tls_exchange(struct net_tls *tls, struct net_tls *unused)
{
    struct tls_identities *set = unused->identities;

    assert(tls->is_server == unused->is_server);
    (void)pthread_mutex_lock(&tls->lock);
    unused->identities = tls->identities;
    tls->identities = set;
    (void)pthread_mutex_unlock(&tls->lock);
}

static sdb_status new_context(const sdb_allocator *allocator, const struct net_tls_options *options,
                              bool is_server, struct net_tls **out_tls)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    struct net_tls *tls;
    sdb_status status;

    if (!options->certificate_file != !options->key_file || (is_server && !options->key_file))
        return FAIL(SDB_INVALID, "TLS needs both a certificate file and a key file");
    if (!allocator) allocator = &sdb__mem_default;
    tls = sdb__mem_alloc(allocator, sizeof *tls);
    if (!tls) return SDB_NOMEM;
    (void)pthread_once(&once, create_bio_method);
    *tls = (struct net_tls){.allocator = allocator, .is_server = is_server};
    (void)pthread_mutex_init(&tls->lock, NULL);
    tls->identities = sdb__mem_alloc(allocator, sizeof *tls->identities);
    if (tls->identities)
        *tls->identities = (struct tls_identities){.allocator = allocator, .references = 1};
    status = tls->identities ? sdb__tls_add_certificate(tls, options) : SDB_NOMEM;
    if (status != SDB_OK) {
        sdb__tls_free(tls);
        return status;
    }
    *out_tls = tls;
    return SDB_OK;
}

void sdb__tls_free(struct net_tls *tls)
{
    if (!tls) return;
    sdb__tls_release_identities(tls->identities);
    (void)pthread_mutex_destroy(&tls->lock);
    sdb__mem_free(tls->allocator, tls);
}

/* Sessions */

static bool expect_name(SSL *ssl, const char *name)
{
    if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), name) == 1) return true;
    SSL_set_hostflags(ssl, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
    /* To OpenSSL, a leading dot would mean any subdomain. */
    return name[0] != '.' && SSL_set1_host(ssl, name) == 1 &&
           SSL_set_tlsext_host_name(ssl, name) == 1;
}

sdb_status sdb__tls_attach(struct net_stream *stream, struct net_tls *tls, const char *server_name)
{
    struct tls_session *session;
    BIO *bio;

    if (tls->is_server != !server_name)
        return FAIL(SDB_INVALID, "a TLS server context cannot be used by a client, or the reverse");
    session = stream->tls = sdb__mem_zalloc(stream->loop->allocator, 1, sizeof *session);
    if (!session) return SDB_NOMEM;
    session->identities = sdb__tls_hold_identities(tls);
    session->ssl = SSL_new(session->identities->contexts[0]);
    bio = session->ssl ? BIO_new(bio_method) : NULL;
    if (!bio) return FAIL(SDB_NOMEM, "cannot start a TLS session: %s", take_error());
    BIO_set_data(bio, stream);
    BIO_set_init(bio, 1);
    SSL_set_bio(session->ssl, bio, bio);
    if (!server_name) {
        SSL_set_accept_state(session->ssl);
        return SDB_OK;
    }
    SSL_set_connect_state(session->ssl);
    if (expect_name(session->ssl, server_name)) return SDB_OK;
    ERR_clear_error();
    return FAIL(SDB_INVALID, "invalid TLS server name \"%.100s\"", server_name);
}

sdb_status sdb__tls_offer_http2(struct net_stream *stream)
{
    static const unsigned char protocols[] = {2, 'h', '2'};

    if (SSL_set_alpn_protos(stream->tls->ssl, protocols, sizeof protocols) == 0) return SDB_OK;
    ERR_clear_error();
    return FAIL(SDB_NOMEM, "out of memory");
}

void sdb__tls_accept_http2(struct net_stream *stream)
{
    if (stream->tls) stream->tls->accepts_http2 = true;
}

void sdb__tls_detach(struct net_stream *stream)
{
    SSL_free(stream->tls->ssl);
    sdb__tls_release_identities(stream->tls->identities);
    sdb__mem_free(stream->loop->allocator, stream->tls);
    stream->tls = NULL;
}

static void fail_session(struct net_stream *stream)
{
    long verification = SSL_get_verify_result(stream->tls->ssl);
    const unsigned long code = ERR_peek_error();
    const char *reason = take_error();

    stream->tls->met_expiry = verification == X509_V_ERR_CERT_HAS_EXPIRED ||
                              (ERR_GET_LIB(code) == ERR_LIB_SSL &&
                               ERR_GET_REASON(code) == SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED);
    if (verification != X509_V_OK) reason = X509_verify_cert_error_string(verification);
    if (stream->is_established) {
        sdb__stream_fail(stream, SDB_PEER, "TLS error in the connection with", reason);
        return;
    }
    /* The alert tells the peer why. The queue holds no application data yet. */
    if (stream->wire.size && stream->state < STREAM_FINISHED) stream->loop->ops->send(stream);
    sdb__stream_fail(stream, SDB_PEER, "TLS handshake failed with", reason);
}

/* Handles a call that made no progress. */
static void handle_result(struct net_stream *stream, int result)
{
    int error = SSL_get_error(stream->tls->ssl, result);

    if (error == SSL_ERROR_ZERO_RETURN && stream->is_established)
        sdb__stream_deliver(stream, NULL, 0);
    else if (error != SSL_ERROR_WANT_READ)
        fail_session(stream);
}

bool sdb__tls_met_expiry(const struct net_stream *stream)
{
    return stream->tls && stream->tls->met_expiry;
}

bool sdb__tls_ended_abruptly(const struct net_stream *stream)
{
    return stream->tls && !(SSL_get_shutdown(stream->tls->ssl) & SSL_RECEIVED_SHUTDOWN);
}

void sdb__tls_receive(struct net_stream *stream, const uint8_t *data, size_t size)
{
    struct tls_session *session = stream->tls;
    uint8_t plain[RECORD_SIZE];
    int result = 1;

    session->input = data;
    session->input_size = size;
    if (!stream->is_established) {
        ERR_clear_error();
        session->unlocked = sdb__loop_unlock(stream->loop);
        result = SSL_do_handshake(session->ssl);
        sdb__loop_relock(session->unlocked);
        session->unlocked = NULL;
        if (result == 1 && stream->state < STREAM_FINISHED) sdb__stream_established(stream);
    }
    /* Without read-ahead and with room for a whole record, OpenSSL keeps no plaintext back. */
    while (result > 0 && session->input_size && stream->state < STREAM_FINISHED) {
        ERR_clear_error();
        result = SSL_read(session->ssl, plain, sizeof plain);
        if (result > 0) sdb__stream_deliver(stream, plain, (size_t)result);
    }
    if (result <= 0) handle_result(stream, result);
    session->input_size = 0;
    if (stream->wire.size) sdb__stream_mark_dirty(stream);
}

void sdb__tls_encrypt(struct net_stream *stream, bool is_last)
{
    struct tls_session *session = stream->tls;
    uint8_t joined[RECORD_SIZE];
    struct iovec part;

    ERR_clear_error();
    while (sdb__output_gather(&stream->plain, &part, 1)) {
        if (part.iov_len < RECORD_SIZE && part.iov_len < stream->plain.size)
            part = (struct iovec){joined, sdb__output_peek(&stream->plain, joined, sizeof joined)};
        part.iov_len = min_size(part.iov_len, RECORD_SIZE);
        if (SSL_write(session->ssl, part.iov_base, (int)part.iov_len) <= 0) {
            fail_session(stream);
            return;
        }
        sdb__output_consume(stream->loop, &stream->plain, part.iov_len);
    }
    sdb__output_consume(stream->loop, &stream->plain, 0);
    if (is_last && !session->sent_close_notify) {
        session->sent_close_notify = true;
        if (SSL_shutdown(session->ssl) < 0) fail_session(stream);
    }
}

sdb_status sdb__tls_new_server(const sdb_allocator *allocator,
                               const struct net_tls_options *options, struct net_tls **out_tls)
{
    return new_context(allocator, options, true, out_tls);
}

sdb_status sdb__tls_new_client(const sdb_allocator *allocator,
                               const struct net_tls_options *options, struct net_tls **out_tls)
{
    static const struct net_tls_options defaults;

    return new_context(allocator, options ? options : &defaults, false, out_tls);
}
