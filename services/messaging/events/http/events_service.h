/* SPDX-License-Identifier: Apache-2.0 */
/* events_service.h: the routes of the event store, its subscriptions and its projection runner. */
#ifndef SDB_SERVICES_MESSAGING_EVENTS_HTTP_EVENTS_SERVICE_H
#define SDB_SERVICES_MESSAGING_EVENTS_HTTP_EVENTS_SERVICE_H

#include <pthread.h>

#include "engine/net/list.h"
#include "services/core/api.h"
#include "services/core/jobs.h"
#include "services/core/metrics.h"
#include "services/core/wakeup.h"
#include "services/messaging/events/sql/projection.h"

enum { EVENTS_DEFAULT_PAGE = 100, EVENTS_MAX_PAGE = 1000 };

struct events_service {
    sdb_server *server;
    struct wakeup wakeup;
    struct net_timer timer;
    bool is_ending; /* the server drains or stops */

    struct net_link waiting; /* readers that wait for an event or for their client */
    uint64_t seen_head;      /* when they were last checked */
    struct metric readers, rejected_appends;

    /* Appends with inline projections would all conflict with each other, so they take turns. */
    pthread_mutex_t inline_lock;
    bool has_seen_inline;

    struct job step; /* of one projection at a time */
    struct projection_id stepped;
    bool is_leader, is_stepping;
    sdb_status step_status;
    uint64_t next_step_ns;
};

extern const struct service sdb__service_events;
extern const struct route sdb__events_routes[];

/* A captured name. One with a NUL byte becomes "", which is invalid; an absent one is NULL. */
static inline const char *events_captured_name(const struct api_request *request)
{
    const sdb_slice name = request->captures[0];

    return !name.data || strlen(name.data) == name.size ? name.data : "";
}

/* Checks shortly for readers and projections that have work. */
void sdb__events_look_soon(struct events_service *service);

/* ---- events_routes.c ---------------------------------------------------------------------- */

/* Reads and checks the body of an append. The caller sets batch->stream. */
sdb_status sdb__events_parse_batch(sdb_slice body, struct arena *arena, sdb_event_batch *batch);

/* ---- events_readers.c --------------------------------------------------------------------- */

/* Writes an event as one line of JSON. */
void sdb__events_write_json(struct text_writer *out, const sdb_event *event);
void sdb__events_handle_read(struct api_request *request);
/* Resumes the waiting readers that have new events. */
sdb_status sdb__events_wake_readers(struct events_service *service,
                                    const struct event_store *store);
void sdb__events_end_readers(struct events_service *service);

#endif
