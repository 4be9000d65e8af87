/* SPDX-License-Identifier: Apache-2.0 */
/*
 * translate.h: protocol translation for the gateway: JSON to unary gRPC calls, and one GraphQL
 * endpoint for several services. docs/web/gateway-protocols.md describes the configurations.
 *
 * A translation is the parsed configuration of one route. A translator runs the calls of one loop
 * and keeps its HTTP/2 connections. Any thread may parse a translation; from its first call on, it
 * belongs to that loop's thread, like everything else here.
 */
#ifndef SDB_SERVICES_WEB_TRANSLATE_TRANSLATE_H
#define SDB_SERVICES_WEB_TRANSLATE_TRANSLATE_H

#include "engine/net/http.h"
#include "engine/text/json.h"
#include "services/core/service.h"

struct backend_pool;
struct balancer;
struct translation;
struct translator;
struct translate_call;

enum { TRANSLATE_MAX_BODY = 4 << 20 }; /* of a request */

enum translation_kind { TRANSLATE_GRPC, TRANSLATE_GRAPHQL };

/*
 * Parses the value of a route's "grpc" or "graphql" member, and copies what it needs. It does no
 * I/O. Fails with SDB_NOMEM, or with SDB_INVALID and a message for the user.
 */
sdb_status sdb__translation_parse(const sdb_allocator *allocator, enum translation_kind kind,
                                  struct json configuration, struct translation **out_translation);
/* Running calls keep the translation until they end. NULL is allowed. */
void sdb__translation_release(struct translation *translation);

sdb_status sdb__translator_new(sdb_server *server, struct balancer *balancer,
                               struct translator **out_translator);
/* The number of conversions that have been given to the workers and have not ended. */
unsigned sdb__translator_job_count(const struct translator *translator);
/* For service.stop, after every call has ended or was cancelled. Closes the connections. */
void sdb__translator_stop(struct translator *translator);
/* For service.free, when no worker holds a cancelled call any more. NULL is allowed. */
void sdb__translator_free(struct translator *translator);

/* Everything but `origin` is borrowed only until sdb__translate_start returns. */
struct translate_request {
    struct backend_pool *pool; /* the route's, for gRPC */
    /* For the pool's hash key, X-Forwarded headers and Content-Type. Read until the call ends. */
    const struct http_request *origin;
    const char *method;
    const char *query; /* percent-encoded, without the gateway's own parameters; may be NULL */
    const struct http_header *parameters; /* those of the route's path, decoded */
    size_t parameter_count;
    /* What a proxied request would carry. Hop-by-hop and content headers are not passed on. */
    const struct http_header *headers;
    size_t header_count;
    size_t client_header_count; /* the route has set those that follow */
    const char *body;
    size_t body_size;
    uint64_t timeout_ns; /* for the whole call; 0 means 30 seconds */
};

struct translate_reply {
    int status;
    const struct http_header *headers; /* without Content-Type, which is application/json */
    size_t header_count;
    const char *body;
    size_t body_size;
};

/* The reply is valid until the callback returns. The call is then freed. */
typedef void translate_done(void *context, const struct translate_reply *reply);

/*
 * Starts a call. `done` is called once, never inside this function; bad requests, timeouts and
 * failed back ends are replies too. Fails only with SDB_NOMEM, and then makes no callback.
 */
sdb_status sdb__translate_start(struct translator *translator, struct translation *translation,
                                const struct translate_request *request, translate_done *done,
                                void *context, struct translate_call **out_call);
/* Cancels the work of the back ends and frees the call. No callback follows. */
void sdb__translate_cancel(struct translate_call *call);

#endif
