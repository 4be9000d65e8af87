/* SPDX-License-Identifier: Apache-2.0 */
/*
 * api.h: HTTP routes, and the requests that reach their handlers.
 *
 * Before a handler runs, the core has checked Host, Origin, the token, its role and scope, the
 * request rate and the names of the query parameters, and has read the body.
 *
 * A handler runs on the loop, and so does not use the database itself. It passes the request to
 * sdb__api_read, sdb__api_write or api_job.h.
 */
#ifndef SDB_SERVICES_CORE_API_H
#define SDB_SERVICES_CORE_API_H

#include "engine/net/http_presence.h"
#include "engine/text/text_writer.h"
#include "index/kv/core/expiry_clock.h"
#include "services/core/auth.h"
#include "services/core/durable.h"
#include "services/core/reads.h"

#define CONTENT_JSON "application/json"

#define CONSISTENCY_PARAMETER "consistency"

enum { ROUTE_MAX_CAPTURES = 4 };
/* The reply to a forwarded request that has not run, because this node is not the leader. */
enum { HTTP_NOT_LEADER = 421 };

enum {
    /* The route needs no token. Without this flag, a route with SDB_ROLE_NONE is refused. */
    ROUTE_PUBLIC = 1 << 0,
    ROUTE_ANY_QUERY = 1 << 1, /* undeclared query parameters are ignored instead of refused */
    /* The token may be an item of Sec-WebSocket-Protocol, the one header that a browser can set. */
    ROUTE_WEBSOCKET = 1 << 2,
    ROUTE_GZIP = 1 << 3, /* the handler decodes Content-Encoding: gzip; otherwise that is a 415 */

    /*
     * Where a route runs in a cluster or on a replica (leadership.h). Without one of these flags, a
     * GET is ROUTE_READS and any other method is ROUTE_LEADER, but a public route is local.
     */
    ROUTE_LEADER = 1 << 4, /* on the leader, after a read barrier; other nodes forward it */
    ROUTE_READS = 1 << 5,  /* on this node, after a read barrier unless a stale read is asked for */
    ROUTE_LOCAL = 1 << 6,  /* on this node at once, even without a quorum */
    /* On the leader without a barrier: the handler reads only inside a write of write_batch.h. */
    ROUTE_WRITE_BATCH = 1 << 7,
    /* Only for sdb__leader_call of another node, which needs no token. It is not published. */
    ROUTE_PEER = 1 << 8,
    /* For OpenAPI: `admit` requires the login token of one of the service's own accounts. */
    ROUTE_ACCOUNT = 1 << 9,
    ROUTE_ROOT_SOCKET = 1 << 10, /* it also takes the WebSocket handshakes for the path "/" */
    /*
     * The first capture is a keyspace. If that is sharded, services/cluster/shard takes the
     * request.
     */
    ROUTE_SHARDED = 1 << 12,
    /* The token may be the password of Basic authentication, or the query parameter "p". */
    ROUTE_PASSWORD = 1 << 16,
    ROUTE_SNAPPY = 1 << 17,     /* the handler decodes Content-Encoding: snappy */
    ROUTE_UNRECORDED = 1 << 18, /* its requests are neither logged nor counted */
    /* It takes or awaits messages or a lock, so it is not forwarded after its client has left. */
    ROUTE_TAKES = 1 << 19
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

/* What a route touches. It needs a write grant if its role is write. */
struct route_scope {
    enum {
        SCOPE_UNDECLARED, /* scoped tokens are refused */
        SCOPE_BY_HANDLER, /* the handler checks or filters whatever data it touches */
        SCOPE_BY_NAME,    /* all of the object that the first capture names */
        SCOPE_BY_KEY,     /* its key in the second capture */
        SCOPE_BY_PREFIX,  /* its keys that begin with the query parameter "prefix" */
        SCOPE_BY_BODY     /* those of its keys that the handler checks */
    } rule;
    enum scope_kind kind;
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

    size_t max_body; /* if it is not 0, it lowers the setting max_body */
    /*
     * Optional, for a public route: checks the client before the body is read, on a reader of each
     * node that the request passes. SDB_LIMIT is a 429. SDB_DENIED is a 401, but a follower first
     * asks again after a read barrier.
     */
    sdb_status (*admit)(struct api_request *request);
    struct route_scope scope;
};

/* What a request waits for. Only after a reroute does it return to an earlier stage. */
enum request_stage {
    STAGE_ADMISSION,   /* the check of its token, or route.admit */
    STAGE_READMISSION, /* a read barrier, and then route.admit again */
    STAGE_BODY,
    STAGE_LEADER,  /* the replicator, which forwards it or dispatches it again */
    STAGE_BARRIER, /* a read barrier, and on a follower then another check of its token */
    STAGE_HANDLER
};

/* Valid until `http` is finished. A worker thread may read it. */
struct api_request {
    sdb_server *server;
    struct http_request *http; /* its `user` is this struct */
    const struct route *route;
    void *state; /* of the route's service */
    struct credential credential;
    sdb_slice captures[ROUTE_MAX_CAPTURES]; /* decoded and NUL-terminated; they may contain NUL */
    const char *idempotency_key;            /* NULL without one, or if the role cannot write */
    bool is_forwarded;                      /* by another node of the cluster */
    bool must_take_nothing; /* for the `take` of request_write.h: the client has left */
    int http_status; /* the `fn` of a read or write may set it, for its reply or its failure */
    uint64_t forward_deadline_ns; /* for the replicator; 0 at first */

    /* For a handler that finishes later. `revoked` is called if the token is revoked meanwhile. */
    void *user;
    void (*revoked)(struct api_request *request);
    struct durable_wait wait; /* these two are free for the handler's use */
    struct server_read read;

    struct api_request *previous, *next; /* private from here on */
    struct expiry_hold hold;             /* while a possible write waits for its read barrier */
    struct route_entry *entry;
    uint64_t epoch; /* of the leadership, when the handler was called */
    enum request_stage stage;
    bool is_revoked, needs_leader;
};

/* Each of these finishes the request. */

/*
 * Sends the JSON, and frees the writer. If the writer has failed, it sends a 503 instead, or a 504
 * with an unknown outcome if the request may have committed.
 */
void sdb__api_reply(struct api_request *request, int http_status, struct text_writer *json);
/* Before the reply to a wait for changes: adds the header Sdb-Stale if the server is stale. */
void sdb__api_mark_stale(struct api_request *request);
/*
 * Sends {"error":MESSAGE,"code":CODE}. The code is the lower-case name of `status`. A 5xx reply
 * also has the member "outcome".
 */
void sdb__api_error(struct api_request *request, int http_status, sdb_status status,
                    const char *format, ...) __attribute__((format(printf, 4, 5)));
/*
 * The same for a call that has just failed, with sdb_errmsg() and a fitting HTTP status. After
 * SDB_READONLY from a server that no longer leads, it calls sdb__api_reroute instead.
 */
void sdb__api_fail(struct api_request *request, sdb_status status);

/*
 * Runs `fn` on a reader (reads.h) in a read transaction, and replies with the route's status and
 * content type and what `fn` wrote to `out`, or with the error.
 */
void sdb__api_read(struct api_request *request,
                   sdb_status (*fn)(struct api_request *request, sdb_txn *txn,
                                    struct text_writer *out));
/*
 * Runs `fn` as a write of write_batch.h, and replies when it has committed: with the route's status
 * and content type and what `fn` wrote to `out`, which is empty at each attempt, or with the error.
 * It honours Idempotency-Key, and forwards the request if this node has just lost its leadership.
 * `committed` is optional, and is called before a reply of success that is not a replayed one.
 */
void sdb__api_write(struct api_request *request,
                    sdb_status (*fn)(struct api_request *request, sdb_txn *txn,
                                     struct text_writer *out),
                    void (*committed)(struct api_request *request));
/* Passes on a request that has changed nothing, and that needs a leader which this node is not. */
void sdb__api_reroute(struct api_request *request);
/* For the replicator: runs a request where its route belongs, or reroutes it. */
void sdb__api_dispatch(struct api_request *request);
/* Whether the request could renew a lease, so that nothing may expire while it waits. */
bool sdb__api_may_renew(const struct api_request *request);

/* Any thread may call the rest. */

int sdb__api_http_status(sdb_status status);
/* Writes the members "error" and "code". */
void sdb__api_write_error(struct text_writer *out, sdb_status status, const char *message);
/* For a 5xx reply, writes a comma and "outcome", which is "not_committed" or "unknown". */
void sdb__api_write_outcome(struct text_writer *out, int http_status, sdb_status status);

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
