/* SPDX-License-Identifier: Apache-2.0 */
/* redis_source.c: a blocking RESP2 connection, with TLS for rediss://. */
#include "services/protocols/resp/import/redis_source.h"

#include <errno.h>
#include <netdb.h>
#include <openssl/err.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "engine/net/tls_parts.h"
#include "services/protocols/resp/import/redis_url.h"

enum { TIMEOUT_SECONDS = 60, READ_BYTES = 64 * 1024 };

#define REPLY_MAX ((size_t)1 << 30)

static sdb_status connect_socket(struct redis_source *source, const struct url *url)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    const struct timeval timeout = {TIMEOUT_SECONDS, 0};
    struct addrinfo *addresses;
    char port[8];
    int error;

    (void)snprintf(port, sizeof port, "%u", (unsigned)url->port);
    error = getaddrinfo(url->host, port, &hints, &addresses);
    if (error) return FAIL(SDB_IO, "cannot resolve %s: %s", url->host, gai_strerror(error));
    for (const struct addrinfo *a = addresses; a && source->socket < 0; a = a->ai_next) {
        const int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

        if (fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout) == 0 &&
            setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout) == 0 &&
            connect(fd, a->ai_addr, a->ai_addrlen) == 0) {
            source->socket = fd;
        } else {
            error = errno;
            if (fd >= 0) (void)close(fd);
        }
    }
    freeaddrinfo(addresses);
    if (source->socket >= 0) return SDB_OK;
    return FAIL(SDB_IO, "cannot connect to %s:%s: %s", url->host, port, strerror(error));
}

static sdb_status start_tls(struct redis_source *source, char *host)
{
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    const char *reason;

    if (context && sdb__tls_trust_system(context)) {
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER, NULL);
        source->tls = SSL_new(context);
    }
    SSL_CTX_free(context);
    if (source->tls && SSL_set_fd(source->tls, source->socket) &&
        SSL_set1_host(source->tls, host) && SSL_set_tlsext_host_name(source->tls, host) &&
        SSL_connect(source->tls) == 1)
        return SDB_OK;
    reason = ERR_reason_error_string(ERR_peek_last_error());
    ERR_clear_error();
    return FAIL(SDB_IO, "TLS with %s has failed: %s", host, reason ? reason : "no handshake");
}

sdb_status sdb__source_open(struct redis_source *source, const sdb_allocator *allocator,
                            const char *url, const char *password)
{
    struct redis_url parsed;
    sdb_slice reply;

    *source = (struct redis_source){-1, .output = {allocator, .max_size = REPLY_MAX}};
    TRY(sdb__redis_url_parse(url, &parsed));
    source->database = parsed.database;
    if (!parsed.password.size && password)
        parsed.password = (sdb_slice){password, strlen(password)};
    TRY(connect_socket(source, &parsed.parts));
    if (parsed.parts.is_secure) TRY(start_tls(source, parsed.parts.host));
    if (!parsed.password.size) return SDB_OK;
    if (parsed.user.size)
        return sdb__source_call(source, &reply, WORDS(WORD("AUTH"), parsed.user, parsed.password));
    return sdb__source_call(source, &reply, WORDS(WORD("AUTH"), parsed.password));
}

void sdb__source_close(struct redis_source *source)
{
    SSL_free(source->tls);
    if (source->socket >= 0) (void)close(source->socket);
    sdb__buffer_done(source->output.allocator, &source->output.bytes);
    sdb__buffer_done(source->output.allocator, &source->input);
}

void sdb__source_queue(struct redis_source *source, const sdb_slice *args, size_t count)
{
    (void)sdb__reply_begin(&source->output, RESP_ARRAY, count);
    for (size_t i = 0; i < count; i++) (void)sdb__reply_bulk(&source->output, args[i]);
}

/* OpenSSL writes without MSG_NOSIGNAL, so a SIGPIPE is blocked and then taken back. */
static ssize_t write_with_tls(SSL *tls, const void *data, size_t size)
{
    sigset_t pipe_signal, previous;
    size_t written = 0;

    (void)sigemptyset(&pipe_signal);
    (void)sigaddset(&pipe_signal, SIGPIPE);
    (void)pthread_sigmask(SIG_BLOCK, &pipe_signal, &previous);
    if (!SSL_write_ex(tls, data, size, &written))
        (void)sigtimedwait(&pipe_signal, NULL, &(struct timespec){0, 0});
    (void)pthread_sigmask(SIG_SETMASK, &previous, NULL);
    return (ssize_t)written;
}

static sdb_status lost_connection(void)
{
    ERR_clear_error();
    if (errno == EINTR) return FAIL(SDB_CANCELLED, "the import was interrupted");
    return FAIL(SDB_IO, "the Redis server has closed the connection, or was silent for %d s",
                TIMEOUT_SECONDS);
}

static sdb_status send_queued(struct redis_source *source)
{
    struct buffer *output = &source->output.bytes;

    TRY(source->output.status);
    for (size_t at = 0; at < output->size;) {
        const ssize_t sent =
            source->tls ? write_with_tls(source->tls, output->data + at, output->size - at)
                        : send(source->socket, output->data + at, output->size - at, MSG_NOSIGNAL);

        if (sent <= 0) return lost_connection();
        at += (size_t)sent;
    }
    output->size = 0;
    return SDB_OK;
}

/* Also drops the replies that were consumed. */
static sdb_status read_more(struct redis_source *source)
{
    struct buffer *input = &source->input;
    ssize_t size;

    if (input->data && source->consumed)
        memmove(input->data, input->data + source->consumed, input->size -= source->consumed);
    source->consumed = 0;
    if (input->size > REPLY_MAX) return FAIL(SDB_LIMIT, "a reply of Redis is larger than 1 GiB");
    if (sdb__buffer_reserve(source->output.allocator, input, input->size + READ_BYTES) != SDB_OK)
        return FAIL(SDB_NOMEM, "out of memory for a reply of Redis");
    errno = 0;
    size = source->tls ? SSL_read(source->tls, input->data + input->size, READ_BYTES)
                       : recv(source->socket, input->data + input->size, READ_BYTES, 0);
    if (size <= 0) return lost_connection();
    input->size += (size_t)size;
    return SDB_OK;
}

sdb_status sdb__source_receive_any(struct redis_source *source, sdb_slice *out_reply)
{
    const struct buffer *input = &source->input;
    struct resp_value value;
    size_t size = 0;

    *out_reply = (sdb_slice){"", 0};
    TRY(send_queued(source));
    if (!input->data) TRY(read_more(source));
    for (uint64_t missing = 1; missing;) {
        sdb_slice rest = {input->data + source->consumed + size,
                          input->size - source->consumed - size};
        const sdb_status status = sdb__resp_take_value(&rest, &value);

        TRY(status == SDB_END ? read_more(source) : status);
        if (status == SDB_END) continue;
        size = input->size - source->consumed - rest.size;
        missing += value.children - 1;
    }
    *out_reply = (sdb_slice){input->data + source->consumed, size};
    source->consumed += size;
    return SDB_OK;
}

sdb_status sdb__source_check(sdb_slice reply)
{
    struct resp_value error;

    if (!source_reply_begins(reply, "-")) return SDB_OK;
    TRY(sdb__source_take(&reply, "-", &error));
    return FAIL(SDB_INVALID, "the Redis server says: %.*s",
                (int)(error.text.size < 200 ? error.text.size : 200),
                (const char *)error.text.data);
}

sdb_status sdb__source_receive(struct redis_source *source, sdb_slice *out_reply)
{
    TRY(sdb__source_receive_any(source, out_reply));
    return sdb__source_check(*out_reply);
}

sdb_status sdb__source_try(struct redis_source *source, sdb_slice *out_reply,
                           const sdb_slice *args, size_t count)
{
    sdb__source_queue(source, args, count);
    return sdb__source_receive_any(source, out_reply);
}

sdb_status sdb__source_call(struct redis_source *source, sdb_slice *out_reply,
                            const sdb_slice *args, size_t count)
{
    sdb__source_queue(source, args, count);
    return sdb__source_receive(source, out_reply);
}

sdb_status sdb__source_take(sdb_slice *reply, const char *kinds, struct resp_value *out_value)
{
    if (sdb__resp_take_value(reply, out_value) == SDB_OK && strchr(kinds, out_value->kind))
        return SDB_OK;
    return FAIL(SDB_INVALID, "the Redis server has sent an unexpected reply");
}

sdb_status sdb__source_skip(sdb_slice *reply)
{
    struct resp_value value;

    for (uint64_t missing = 1; missing; missing += value.children - 1)
        TRY(sdb__source_take(reply, "+-:$*_", &value));
    return SDB_OK;
}
