/* SPDX-License-Identifier: Apache-2.0 */
/* events_service.h: the routes of the event store, its subscriptions and its projection runner. */
#ifndef SDB_SERVICES_MESSAGING_EVENTS_HTTP_EVENTS_SERVICE_H
#define SDB_SERVICES_MESSAGING_EVENTS_HTTP_EVENTS_SERVICE_H

#include <pthread.h>

#include "engine/base/list.h"
#include "services/core/api.h"
#include "services/core/jobs.h"
#include "services/core/metrics.h"
#include "services/core/wakeup.h"
#include "services/messaging/events/sql/projection.h"
#include "services/core/poller/poller.h"

enum { EVENTS_DEFAULT_PAGE = 100, EVENTS_MAX_PAGE = 1000 };

struct events_service {
    sdb_server *server;
    struct wakeup wakeup;
    struct poller poller; /* enabled until the server drains */
    uint64_t head;        /* of the log, as its read has found it */

    struct list_link waiting;    /* readers that wait for an event or for their client */
    struct list_link timed;      /* all long polls and subscriptions */
    uint64_t seen_head;          /* up to here, they have been checked, or `must_check` is set */
    bool must_check;             /* the poller's next round takes them */
    struct http_reader *checked; /* the chain of those that its current round has taken */
    struct metric readers, rejected_appends;

    /* Appends with inline projections would all conflict with each other, so they take turns. */
    pthread_mutex_t inline_lock;
    bool has_seen_inline; /* for the loop */

    struct job step; /* of one projection at a time */
    struct projection_id stepped;
    bool is_leader, is_stepping;
    bool may_step; /* the poller's round looks for the next projection */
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
/* Makes sure that the log is watched, for a reader that has begun to wait. */
void sdb__events_watch_log(struct events_service *service);

/* ---- events_routes.c ---------------------------------------------------------------------- */

/* Reads and checks the body of an append. The caller sets batch->stream. */
sdb_status sdb__events_parse_batch(sdb_slice body, struct arena *arena, sdb_event_batch *batch);

/* ---- events_readers.c --------------------------------------------------------------------- */

/* Writes an event as one line of JSON. */
void sdb__events_write_json(struct text_writer *out, const sdb_event *event);
void sdb__events_handle_read(struct api_request *request);
/* Takes the readers that wait for events out of `waiting`, and returns them as a chain. */
struct http_reader *sdb__events_take_readers(struct events_service *service);
/* On a reader thread: notes which of them have new events. */
sdb_status sdb__events_check_readers(struct http_reader *first, const struct event_store *store);
/* Resumes those, and lets the others wait again. */
void sdb__events_resume_readers(struct http_reader *first);
void sdb__events_end_readers(struct events_service *service);
/* service.stale: ends the long polls, and sends each subscription a notice. */
void sdb__events_report_staleness(void *service);

#endif
