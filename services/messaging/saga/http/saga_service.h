/* SPDX-License-Identifier: Apache-2.0 */
/* saga_service.h: the server's part of sagas: routes, and the executor of HTTP steps. */
#ifndef SDB_SERVICES_MESSAGING_SAGA_HTTP_SAGA_SERVICE_H
#define SDB_SERVICES_MESSAGING_SAGA_HTTP_SAGA_SERVICE_H

#include "engine/base/list.h"
#include "services/messaging/saga/store/saga_store.h"
#include "services/core/api.h"
#include "services/core/jobs.h"
#include "services/core/metrics.h"
#include "services/core/outbound.h"
#include "services/core/write_batch.h"
#include "services/core/poller/poller.h"

extern const struct service sdb__service_saga;
extern const struct route sdb__saga_routes[];

struct saga_service {
    sdb_server *server;
    struct outbound *outbound;
    bool must_sync;       /* claims, because the server does not sync each commit */
    struct poller poller; /* enabled on the leader; its round includes the write and the sync */
    bool is_deposed;      /* the leadership has ended during the round: its end drops the calls */
    struct server_write write;
    struct job sync;
    sdb_status sync_status;
    size_t max_calls;

    /* The loop does not change these while the read or the write of a round runs. */
    struct list_link calls;
    struct list_link claimed; /* calls that start when the write is durable */
    bool may_claim, has_outcomes;
    size_t room;      /* for more calls */
    uint64_t idle_ms; /* until the next work */

    struct metric attempts, failures;
};

/* ---- one attempt of an HTTP step (saga_http.c) -------------------------------------------- */

struct saga_http_call {
    struct saga_service *service;
    struct list_link link;
    bool has_ended;
    bool is_recorded; /* it had ended when the current read or write was prepared */
    struct stored_saga *claim;
    struct saga_outcome outcome;

    struct net_timer timeout; /* private from here on */
    struct outbound_lookup *lookup;
    struct http_client *client;
    struct http_call *http;
    struct text_writer request, reply;
    int http_status;
    bool was_sent;
};

/* Makes the call. At its end it sets `outcome` and `has_ended`, and wakes the poller. */
void sdb__saga_http_start(struct saga_http_call *call);
/* Cancels the call if it is running, and frees its connection and buffers. */
void sdb__saga_http_done(struct saga_http_call *call);

/* ---- JSON (saga_json.c); any thread ------------------------------------------------------- */

/* The steps and strings are in the arena. With `outbound`, it also checks the allow list. */
sdb_status sdb__saga_parse_type(const char *name, sdb_slice json, const struct outbound *outbound,
                                struct arena *arena, sdb_saga_type *out_type);
/* It leaves out `authorization`. */
void sdb__saga_write_plan(struct text_writer *out, const struct saga_plan *plan);
void sdb__saga_write_info(struct text_writer *out, const sdb_saga_info *saga, bool with_details);
void sdb__saga_write_event(struct text_writer *out, const sdb_saga_event *event);
/* The body of the request for the current attempt. */
void sdb__saga_write_call(struct text_writer *out, const struct saga *saga);

#endif
