/* SPDX-License-Identifier: Apache-2.0 */
/*
 * proxy.h: sends HTTP/1.1 requests to the back ends of a pool, on the loop's thread.
 *
 * The proxy streams both bodies with back-pressure, reuses connections, removes hop-by-hop headers,
 * sets X-Forwarded-For, -Proto and -Host, applies the pool's timeouts, retries, breaker and sticky
 * cookie, and turns a WebSocket upgrade into a tunnel.
 */
#ifndef SDB_SERVICES_WEB_BALANCER_PROXY_H
#define SDB_SERVICES_WEB_BALANCER_PROXY_H

#include "services/web/balancer/balancer.h"

enum { PROXY_MAX_HEADERS = HTTP_MAX_HEADERS + 64, PROXY_NO_RETRIES = -1 };

/* What to send. It is copied, except for `body`. A zeroed field keeps what the client sent. */
struct proxy_options {
    const char *method;
    const char *target; /* encoded path and query */
    const char *host;
    /*
     * Each replaces the client's headers of its lower-case name, or with a NULL value only removes
     * them. The client's Connection header cannot remove these. Host, Content-Length and hop-by-hop
     * headers are ignored here. Invalid text fails the request with a 500.
     */
    const struct http_header *headers;
    size_t header_count;
    /* Required if the caller has read the request's body. Borrowed until `done`. */
    bool has_body;
    sdb_slice body;
    uint64_t max_request_bytes; /* of a streamed body, with a 413; 0: no limit */
    size_t max_response_bytes;  /* of a buffered response; 0: 8 MiB */
    uint64_t timeout_ms;        /* 0: the pool's */
    int retries;                /* 0: the pool's; or PROXY_NO_RETRIES */
    bool is_idempotent;         /* it may be sent again, whatever its method */
};

struct proxy_response {
    int status;
    /* Lower-case names, without Content-Length, hop-by-hop headers and the sticky cookie. */
    struct http_header *headers; /* has room for PROXY_MAX_HEADERS */
    size_t header_count;
    uint64_t content_length; /* or HTTP_UNKNOWN_LENGTH; read-only */
    sdb_slice body;          /* of a buffered response; followed by a NUL byte */
};

struct proxy_result {
    int status;          /* of the reply; 0 if the client left before it */
    const char *error;   /* NULL if the whole response was passed on */
    const char *backend; /* the authority of the last one tried, or "" */
    unsigned attempts;
    uint64_t body_bytes; /* of the reply */
    /* The body had no framing, and TLS ended without close_notify (RFC 9112, 9.8). */
    bool may_be_truncated;
};

enum proxy_mode { PROXY_STREAM, PROXY_BUFFER };

/*
 * Each may be NULL, and none may finish the request. Arguments are valid during the call. Memory
 * that a hook puts into a response must last until `done`.
 */
struct proxy_hooks {
    /*
     * The final head has arrived; the hook may change its status and headers. With PROXY_BUFFER
     * nothing is sent before `buffered`, and a body over the limit is a 502. A 101, 204 or 304, and
     * the response to a HEAD, are never buffered.
     */
    enum proxy_mode (*response)(void *context, struct proxy_response *response);
    /* With PROXY_STREAM: observes each piece of the body, as a cache does. */
    void (*body)(void *context, const uint8_t *data, size_t size);
    /* With PROXY_BUFFER: may change the status, headers and body. A failure is a 502. */
    sdb_status (*buffered)(void *context, struct proxy_response *response);
    /* Called exactly once, perhaps inside sdb__proxy_request, while the request is still valid. */
    void (*done)(void *context, const struct proxy_result *result);
};

/*
 * Takes over the request, and finishes it with the response, or with a 502, 503 or 504. Headers
 * that were added with sdb__http_add_header go out with either. It uses request->user, and restores
 * it before `done`. `options` and `hooks` may be NULL; `hooks` is borrowed.
 */
void sdb__proxy_request(struct backend_pool *pool, struct http_request *request,
                        const struct proxy_options *options, const struct proxy_hooks *hooks,
                        void *context);

/* ---- buffered calls ----------------------------------------------------------------------- */

struct proxy;

/* After a failure, `response` is NULL, and result->status is 500, 502, 503 or 504. */
typedef void proxy_call_done(void *context, const struct proxy_result *result,
                             const struct proxy_response *response);

/*
 * Sends a request of the caller's own, by default GET /. `origin` is optional and is only read,
 * until `done`: it supplies the hash key and X-Forwarded headers, but none of its own headers. The
 * call fails only with SDB_NOMEM. Otherwise `done` runs once, after it has returned, also if the
 * server stops. `out_call` may be NULL.
 */
sdb_status sdb__proxy_call(struct backend_pool *pool, const struct http_request *origin,
                           const struct proxy_options *options, proxy_call_done *done,
                           void *context, struct proxy **out_call);
/* Before `done` was called. No callback follows. */
void sdb__proxy_cancel(struct proxy *call);

#endif
