/* SPDX-License-Identifier: Apache-2.0 */
/* client_state.h: what the transport and the result reader of sdb/client.h share. */
#ifndef SDB_SERVICES_CLIENT_CLIENT_STATE_H
#define SDB_SERVICES_CLIENT_CLIENT_STATE_H

#include <sdb/client.h>

#include "engine/net/http.h"
#include "engine/text/json.h"
#include "engine/text/text_writer.h"

enum result_state { RESULTS_ENDED, BEFORE_RESULT, IN_ROWS };

struct sdb_client {
    sdb_client_options options;
    char *authorization; /* the header's value, or NULL */
    char *fence;         /* likewise */
    bool is_external_fence;
    const char *idempotency_key; /* borrowed for one request, or NULL */
    struct net_loop *loop;
    struct net_tls *tls;
    struct http_client *http;

    struct http_call *call; /* NULL once it has ended */
    int http_status;        /* 0 until the head has arrived */
    bool is_repeated;       /* as in struct http_response */
    uint64_t reply_bytes;   /* 0 if unknown */
    sdb_status call_status;
    char call_error[256];
    struct text_writer input; /* the body; the bytes before `consumed` may be dropped */
    size_t consumed;
    size_t error_statement, error_offset;

    enum result_state state;
    bool is_batch, is_cypher, has_row;
    struct arena result_arena, row_arena;
    unsigned column_count;
    const char **names;
    sdb_client_value *values;
    int64_t changes;
    sdb_warning_fn warn;
    void *warn_context;
};

/* Starts a request and waits for the head of its reply. A refusal is returned as an error. */
sdb_status sdb__client_start(sdb_client *client, const char *method, const char *target,
                             sdb_slice body);
/* Waits until `input` has at least `size` unconsumed bytes. SDB_END: the body ended before that. */
sdb_status sdb__client_fill(sdb_client *client, size_t size);
/* Prepares to read results from `input`, whose form is_batch and is_cypher describe. */
sdb_status sdb__client_begin_results(sdb_client *client);
/* Cancels the call, if one is running. */
void sdb__client_abandon(sdb_client *client);
/* Fails with the status and message of the members "code" and "error"; `code` may be absent. */
sdb_status sdb__client_fail_as_server(sdb_client *client, struct json error, struct json code);

#endif
