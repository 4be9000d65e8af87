/* SPDX-License-Identifier: Apache-2.0 */
/* translate_call.h: what translate.c shares with the two protocols. */
#ifndef SDB_SERVICES_WEB_TRANSLATE_TRANSLATE_CALL_H
#define SDB_SERVICES_WEB_TRANSLATE_TRANSLATE_CALL_H

#include "services/core/jobs.h"
#include "services/web/translate/grpc_client.h"
#include "services/web/translate/translate.h"

struct translator {
    sdb_server *server;
    struct balancer *balancer;
    struct grpc_client grpc; /* also holds the allocator and the loop */
    struct list_link waiting; /* calls whose conversion waits for a worker */
    unsigned job_count;
};

struct conversion {
    /* May run on a worker, so it uses only the call's memory and the route's configuration. */
    sdb_status (*run)(struct translate_call *call);
    /* On the loop's thread, with the status and sdb_errmsg() of `run`. */
    void (*done)(struct translate_call *call, sdb_status status);
};

struct translation {
    const struct translate_protocol *protocol;
    size_t references;
    struct arena arena;
    const void *route; /* the protocol's configuration, in the arena */
};

/* The first member of a protocol's own call. */
struct translate_call {
    struct translator *translator;
    struct translation *translation;
    struct net_loop *loop;
    const struct http_request *origin;
    struct arena arena;
    struct http_header *forwarded; /* lower-case names, with room for 2 more */
    size_t forwarded_count, client_header_count; /* the route's headers follow the client's */
    struct net_timer deadline;

    struct {
        struct conversion conversion;
        struct list_link link;
        struct job job;
        sdb_status status;
        char error[512];
        bool is_running, is_cancelled, has_expired;
    } worker;

    int status;
    struct http_header headers[HTTP_MAX_HEADERS];
    size_t header_count;
    struct text_writer body;
    struct net_task delivery;
    translate_done *done;
    void *context;
};

struct translate_protocol {
    const char *name;
    size_t call_size;
    sdb_status (*parse)(struct translation *translation, struct json configuration);
    /* Both lead to sdb__translate_finish; `expire` calls it at once. */
    void (*start)(struct translate_call *call, const struct translate_request *request);
    void (*expire)(void *call);
    /* Cancels what is running, and frees what is not in the arena. */
    void (*destroy)(struct translate_call *call);
};

extern const struct translate_protocol sdb__translate_grpc, sdb__translate_graphql;

/*
 * Runs a conversion now, or on a worker if it `is_large`. The call must have no I/O pending. `done`
 * is not called if the call is cancelled or expires first.
 */
void sdb__translate_convert(struct translate_call *call, struct conversion conversion,
                            bool is_large);
/* Adds a copy to the reply. Headers past HTTP_MAX_HEADERS are dropped. */
void sdb__translate_add_header(struct translate_call *call, const char *name, const char *value);
/* Delivers the reply later in this turn. */
void sdb__translate_finish(struct translate_call *call, int status);

#endif
