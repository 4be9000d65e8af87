/* SPDX-License-Identifier: Apache-2.0 */
/* translate_call.h: what translate.c shares with the two protocols. */
#ifndef SDB_SERVICES_TRANSLATE_TRANSLATE_CALL_H
#define SDB_SERVICES_TRANSLATE_TRANSLATE_CALL_H

#include "services/translate/grpc_client.h"
#include "services/translate/translate.h"

struct translator {
    struct balancer *balancer;
    struct grpc_client grpc; /* also holds the allocator and the loop */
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
    size_t forwarded_count;
    struct net_timer deadline;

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

/* Adds a copy to the reply. Headers past HTTP_MAX_HEADERS are dropped. */
void sdb__translate_add_header(struct translate_call *call, const char *name, const char *value);
/* Delivers the reply later in this turn. */
void sdb__translate_finish(struct translate_call *call, int status);

#endif
