/* SPDX-License-Identifier: Apache-2.0 */
/* http_session.h: a client of one member's HTTP server, which gives up after a time. */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_CLUSTER_HTTP_SESSION_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_CLUSTER_HTTP_SESSION_H

#include <sdb/client.h>

#include "engine/text/json_fields.h"
#include "tests/engine/sim/workload/replicated.h"

struct http_session {
    sdb_client *connection;
    const char *name;
    const struct client *owner; /* requests also end when it does not go on; or NULL */
    unsigned machine;
    uint64_t patience_ns, deadline_ns;
    uint64_t *pending_ns; /* gets the time again and again while a request is pending; or NULL */
};

/* The session must not move until it is closed. `owner` may be NULL. False after an error. */
bool http_open(struct http_session *session, const struct client *owner, unsigned machine);
void http_close(struct http_session *session);
/* Starts the patience. Only needed before a direct use of `connection`. */
void http_begin(struct http_session *session);
/* sdb_client_call, with a line in the trace. */
sdb_status http_request(struct http_session *session, const char *method, const char *target,
                        sdb_slice body, sdb_slice *out_reply);
/* The same for JSON, with a short formatted body. `out_reply` may be NULL. */
sdb_status http_json(struct http_session *session, const char *method, const char *target,
                     struct json *out_reply, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* Returns `status`. Fails the run if neither the network nor the mix explains it. */
sdb_status http_judge(const struct http_session *session, sdb_status status);
/* Gets JSON, and judges the status. */
sdb_status http_get_json(struct http_session *session, const char *target, struct json *out_reply);

/* True if a request that has returned `status` has changed nothing, and never will. */
static inline bool is_refusal(sdb_status status)
{
    return status == SDB_BUSY || status == SDB_READONLY;
}

/* The member of a reply that is an integer, or a string with one. The run fails if it is not. */
uint64_t reply_number(struct json object, const char *name);

#endif
