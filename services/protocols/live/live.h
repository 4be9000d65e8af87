/* SPDX-License-Identifier: Apache-2.0 */
/* live.h: the state of the WebSocket service at /v1/ws, and of its clients. */
#ifndef SDB_SERVICES_PROTOCOLS_LIVE_LIVE_H
#define SDB_SERVICES_PROTOCOLS_LIVE_LIVE_H

#include <sdb/changes.h>

#include "engine/base/list.h"
#include "engine/base/status.h"
#include "engine/net/websocket.h"
#include "engine/text/json_fields.h"
#include "services/cluster/peer/fanout.h"
#include "services/core/api.h"
#include "services/core/jobs.h"
#include "services/core/metrics.h"
#include "services/core/topics.h"
#include "services/protocols/live/feed_position.h"

#define LIVE_SHUTDOWN "the server is shutting down"

extern const struct service sdb__service_live;

struct feed; /* live_feeds.c */

/* The change feeds of all clients. One job at a time reads the log for them. */
struct feeds {
    struct list_link all;
    size_t count, max_count;
    uint64_t keep_bytes, resume_ns;

    struct job job;
    struct net_timer timer;
    bool is_running, is_stopped;
    const char *staleness; /* of the server, when the job began */

    /* The job owns these while it runs. */
    struct feed *batch;
    sdb_changes *anchors[2]; /* streams that only keep the log: the older and the newer one */
    struct feed_marks marks;
    bool rotates, wants_anchor, wants_mark, is_last;

    uint64_t rotation_ns; /* when the anchors rotate next */
    uint64_t mark_ns;     /* when the next mark is due */
    bool is_anchored;     /* the latest rotation opened an anchor */
};

struct live_service {
    sdb_server *server;
    struct ws_options options;
    struct list_link clients;
    uint64_t last_id;
    struct topics rooms;
    struct feeds feeds;
    struct metric client_count, message_count, dropped_count;
};

struct live_client {
    struct list_link link;
    struct live_service *service;
    struct websocket *ws;
    uint64_t id;
    struct credential credential;
    struct subscriber rooms;
    struct feed *feed;
    char scope[]; /* of its token; a scope never changes, and a revocation closes the client */
};

enum live_member {
    LIVE_OP,
    LIVE_ID,
    LIVE_ROOM,
    LIVE_DATA,
    LIVE_ECHO,
    LIVE_FROM,
    LIVE_KEYSPACES,
    LIVE_TABLES,
    LIVE_MEMBERS
};

/* A message from a client, while it is handled. */
struct live_request {
    struct live_client *client;
    struct json_field fields[LIVE_MEMBERS];
    struct arena arena;
    struct text_writer reply; /* an open JSON object, or empty for no reply */
};

/* live_service.c */

/* Sends the text, or closes the connection if the writer has failed. */
void sdb__live_send(struct live_client *client, const struct text_writer *text);

/* live_rooms.c */

sdb_status sdb__live_join(struct live_request *request);
sdb_status sdb__live_leave(struct live_request *request);
sdb_status sdb__live_broadcast(struct live_request *request);
/* Passes another node's message to the members here. The context is the service. */
void sdb__live_relay(void *context, sdb_slice name, sdb_slice text);

/* live_feeds.c */

void sdb__feeds_init(struct live_service *service);
void sdb__feeds_stop(struct live_service *service);
/* For the last step of shutdown, when no job can be running. */
void sdb__feeds_done(struct live_service *service);

sdb_status sdb__live_subscribe(struct live_request *request);
sdb_status sdb__live_unsubscribe(struct live_request *request);
/* Continues to send after the client's output has drained. */
void sdb__feed_flush(struct live_client *client);
/* Ends the client's feed, if it has one. */
void sdb__feed_detach(struct live_client *client);

#endif
