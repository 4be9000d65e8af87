/* SPDX-License-Identifier: Apache-2.0 */
/*
 * api.h: HTTP routes, and the requests that reach their handlers.
 *
 * Before a handler runs, the core has checked Host, Origin, the token, the role, the request rate
 * and the names of the query parameters, and has read the body.
 */
#ifndef SDB_SERVICES_CORE_API_H
#define SDB_SERVICES_CORE_API_H

#include "engine/net/http.h"
#include "services/core/auth.h"
#include "services/core/durable.h"
#include "services/core/text_writer.h"

#define CONTENT_JSON "application/json"

enum { ROUTE_MAX_CAPTURES = 4 };

enum {
    /* The route needs no token. Without this flag, a route with SDB_ROLE_NONE is refused. */
    ROUTE_PUBLIC = 1 << 0,
    ROUTE_ANY_QUERY = 1 << 1, /* undeclared query parameters are ignored instead of refused */
    /* The token may be an item of Sec-WebSocket-Protocol, the one header that a browser can set. */
    ROUTE_WEBSOCKET = 1 << 2,
    ROUTE_GZIP = 1 << 3 /* the handler decodes Content-Encoding: gzip; otherwise that is a 415 */
};

struct api_request;

struct route_parameter {
    const char *name;
    const char *type; /* "string", "integer" or "boolean" */
    const char *description;
};

/* The content of a request or reply, for OpenAPI. */
struct route_content {
    const char *type;   /* the media type; NULL if there is no body */
    const char *schema; /* JSON Schema; optional */
};

struct route {
    const char *method; /* a GET route also answers HEAD */
    /* {name} captures one segment that is not empty. A final {name...} captures the rest. */
    const char *path;
    sdb_role role; /* the lowest that may call it */
    unsigned flags;
    /* Must finish request->http, now or later, with a function of this header or of http.h. */
    void (*handle)(struct api_request *request);
    const void *argument; /* for a handler that serves several routes */

    const char *summary;
    const struct route_parameter *query; /* ends with a NULL name; optional */
    struct route_content body;           /* if it has a type, the body is read before `handle` */
    int status;                          /* of success; 0 means 200 */
    struct route_content reply;
};

/* Valid until `http` is finished. A worker thread may read it. */
struct api_request {
    sdb_server *server;
    struct http_request *http; /* its `user` is this struct */
    const struct route *route;
    void *state; /* of the route's service */
    struct credential credential;
    sdb_slice captures[ROUTE_MAX_CAPTURES]; /* decoded and NUL-terminated; they may contain NUL */

    /* For a handler that finishes later. `revoked` is called if the token is revoked meanwhile. */
    void *user;
    void (*revoked)(struct api_request *request);

    struct api_request *previous, *next; /* private from here on */
    struct route_entry *entry;
    struct durable_wait wait;
    bool is_revoked;
};

/* Each of these finishes the request. */

/* Sends the JSON, or a 503 if the writer has failed, and frees the writer. */
void sdb__api_reply(struct api_request *request, int http_status, struct text_writer *json);
/* Sends {"error":MESSAGE,"code":CODE}. The code is the lower-case name of `status`. */
void sdb__api_error(struct api_request *request, int http_status, sdb_status status,
                    const char *format, ...) __attribute__((format(printf, 4, 5)));
/* The same for a call that has just failed, with sdb_errmsg() and a fitting HTTP status. */
void sdb__api_fail(struct api_request *request, sdb_status status);
/* Replies 204 when the commits so far are durable. */
void sdb__api_reply_committed(struct api_request *request);

/* Any thread may call the rest. */

int sdb__api_http_status(sdb_status status);
/* Writes the members "error" and "code". */
void sdb__api_write_error(struct text_writer *out, sdb_status status, const char *message);

/* Query parameters. An absent one leaves the output unchanged; a bad one is SDB_INVALID. */
sdb_status sdb__api_query_number(const struct api_request *request, const char *name, uint64_t min,
                                 uint64_t max, uint64_t *out_number);
sdb_status sdb__api_query_flag(const struct api_request *request, const char *name, bool *out_flag);
/* The bytes are allocated in the arena, and NUL-terminated. */
sdb_status sdb__api_query_bytes(const struct api_request *request, const char *name,
                                struct arena *arena, sdb_slice *out_bytes);

/* Writes the OpenAPI 3.1 description of all routes. */
void sdb__openapi_write(const sdb_server *server, struct text_writer *out);

#endif
