/* SPDX-License-Identifier: Apache-2.0 */
/*
 * hrana.h: the service's state, and the calls through which HTTP and WebSocket reach a stream.
 *
 * README.md defines the terms. Everything here is for the loop's thread, unless it says otherwise.
 */
#ifndef SDB_SERVICES_PROTOCOLS_HRANA_HRANA_H
#define SDB_SERVICES_PROTOCOLS_HRANA_HRANA_H

#include "engine/base/list.h"
#include "services/core/api.h"
#include "services/core/jobs.h"
#include "services/core/leadership.h"
#include "services/core/metrics.h"
#include "services/core/sql_session.h"
#include "services/protocols/hrana/hrana_decode.h"

#define HRANA_PEER_PATH "/peer/hrana/1"

enum {
    HRANA_TICKET_BYTES = 16,
    HRANA_BATON_BYTES = 1 + HRANA_TICKET_BYTES + 3 * 8,
    HRANA_MESSAGE_MAX = 512,
    HRANA_INLINE_BYTES = 16 * 1024 /* larger JSON is read on a worker */
};

static inline void *hrana_after(const struct list_link *list, const struct list_link *link)
{
    return link->next == list ? NULL : link->next;
}

/* Visits a list of structs whose first member is `link`. The body must not unlink one. */
#define HRANA_EACH(tag, item, list)                                                                \
    for (struct tag *(item) = hrana_after(list, list); (item);                                     \
         (item) = hrana_after(list, &(item)->link))

struct hrana_service {
    sdb_server *server;
    sdb_pool *pool;
    struct net_timer trim_timer;
    size_t max_sessions;
    uint64_t idle_timeout_ns, transaction_timeout_ns;
    bool foreign_keys;
    struct list_link calls, sessions, sockets;
    struct metric session_count, socket_count, expired_count;
    size_t cursor_count;
    atomic_size_t stored_bytes;

    /* The write lock. Workers take and release it, but only the loop touches the queue. */
    _Atomic(struct hrana_session *) writer;
    struct list_link lock_queue;
    atomic_size_t lock_queue_length;
    struct net_task grant_task;
};

struct hrana_ticket {
    uint8_t bytes[HRANA_TICKET_BYTES];
};

struct hrana_baton {
    bool has_session; /* the leader keeps one under `ticket`; otherwise `state` is all there is */
    struct hrana_ticket ticket;
    struct sql_session_state state;
};

enum hrana_call_kind {
    HRANA_CALL_PIPELINE, /* the body of that route; `out` has the items of "results" */
    HRANA_CALL_CURSOR,   /* the body of that route; `out` has one entry on each line */
    /* See sdb__hrana_decode_single. `out` has a response without its end, or cursor entries. */
    HRANA_CALL_SINGLE,
    HRANA_CALL_FETCH,  /* no body; `out` has the next entries of the cursor */
    HRANA_CALL_ABANDON /* only between nodes */
};

/* A stream reuses one of these for all its calls. */
struct hrana_call {
    struct list_link link;
    struct hrana_service *service;
    struct credential credential;
    struct net_address peer;
    void (*done)(void *context);
    void *context;

    /* The outcome. A failure ends the stream, and has committed nothing unless it is IN_DOUBT. */
    sdb_status status; /* SDB_NOTFOUND: the stream has expired */
    char message[HRANA_MESSAGE_MAX];
    struct text_writer out;
    struct hrana_baton baton; /* the next call starts from it */
    bool is_closed;           /* the stream has been closed */
    bool has_more;            /* the cursor has further entries */
    bool is_active;           /* `done` is still to come */

    enum hrana_call_kind kind; /* private from here on */
    sdb_slice json;
    struct hrana_body body;
    struct hrana_ticket ticket; /* of the session from this call on */
    bool is_from_peer, is_abandoned;
    unsigned attempts;
    struct job job;
    struct net_task completion;
    struct durable_wait barrier; /* and then the check of its token */
    struct leader_call forward;
};

/* hrana_call.c */

/* Sets up the call for a new stream. The caller then sets `credential` and `peer`. */
void sdb__hrana_call_init(struct hrana_call *call, struct hrana_service *service,
                          void (*done)(void *context), void *context);
/* Runs it on the leader. `json` is borrowed until `done`, which is called in a later task. */
void sdb__hrana_call_start(struct hrana_call *call, enum hrana_call_kind kind, sdb_slice json);
/* Ends the stream: interrupts the call if it is active, and rolls back an open transaction. */
void sdb__hrana_call_abandon(struct hrana_call *call);
/* For the session. After a failure sdb_errmsg() has the cause; SDB_READONLY seeks a new leader. */
void sdb__hrana_call_finish(struct hrana_call *call, sdb_status status);
/* Writes the members "baton" and "base_url". */
void sdb__hrana_write_baton(struct text_writer *out, const struct hrana_call *call);
/* Starts the call that another node has sent, or fails with SDB_INVALID. */
sdb_status sdb__hrana_call_start_for_peer(struct hrana_call *call, sdb_slice request);
/* Appends the rest of the outcome to `out`, which is then the reply to that node. */
void sdb__hrana_call_write_outcome(struct hrana_call *call);

/* hrana_http.c and hrana_socket.c */

void sdb__hrana_handle_pipeline(struct api_request *request);
void sdb__hrana_handle_cursor(struct api_request *request);
void sdb__hrana_handle_peer(struct api_request *request);
void sdb__hrana_handle_socket(struct api_request *request);

#endif
