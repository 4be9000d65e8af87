/* SPDX-License-Identifier: Apache-2.0 */
/* topic_service.h: topics in the server: routes, long polls, push subscriptions and retention. */
#ifndef SDB_SERVICES_MESSAGING_TOPIC_HTTP_TOPIC_SERVICE_H
#define SDB_SERVICES_MESSAGING_TOPIC_HTTP_TOPIC_SERVICE_H

#include "engine/base/list.h"
#include "services/messaging/topic/store/topic_group.h"
#include "services/messaging/topic/store/topic_json.h"
#include "services/core/api_job.h"
#include "services/core/metrics.h"
#include "services/core/outbound.h"
#include "services/core/wakeup.h"
#include "services/core/write_batch.h"
#include "services/core/poller/poller.h"

enum { TOPIC_DEFAULT_PAGE = 100, TOPIC_WAIT_MAX_MS = 60000 };

extern const struct service sdb__service_topic;
extern const struct route sdb__topic_routes[];

struct topic_service {
    sdb_server *server;
    struct outbound *outbound;
    struct wakeup wakeup;

    struct poller waiter_poller; /* enabled until the server drains */
    struct list_link waiters;
    struct topic_waiter *checked; /* the chain of those that its round covers */
    uint64_t check_ns;            /* how long its read took */

    struct poller background;  /* enabled on the leader */
    struct server_write write; /* pushes and sweeps, as part of its round */
    bool is_sweeping;
    uint64_t next_sweep_ns;
    struct topic_sweep sweep;

    struct metric waiter_count, push_count, push_failure_count;
};

/* One attempt of a route that writes. */
struct topic_change {
    struct api_request *request;
    sdb_db *db;
    sdb_txn *txn;
    const char *topic, *group;
    struct json body;
    struct arena arena;
    struct text_writer *out;
    struct buffer *taken; /* of a poll that commits its messages: gets their offset_ranges */
};

/* A capture with a NUL byte becomes "", which is not a valid name. An absent one stays NULL. */
static inline const char *topic_capture(const struct api_request *request, int index)
{
    const sdb_slice text = request->captures[index];

    return text.data && strlen(text.data) != text.size ? "" : text.data;
}

/* topic_routes.c */

/* Fills all but `txn` and `out`. The caller frees the arena. */
sdb_status sdb__topic_begin_change(struct api_request *request, struct topic_change *out_change);
/* Runs the route's change in a write batch. */
void sdb__topic_handle_change(struct api_request *request);
/* Reads a JSON array of messages, which then point into it and into the arena. */
sdb_status sdb__topic_parse_batch(struct json array, struct arena *arena,
                                  sdb_topic_message **out_messages, size_t *out_count);

/* topic_replies.c */

struct offset_range {
    uint64_t partition, first, last;
};

/* The items of a JSON array of messages. It ends at `limit` or after about 1 MiB. */
struct message_page {
    struct text_writer *out;
    uint64_t limit, count;
    size_t range_count;
    struct offset_range ranges[SDB_TOPIC_PARTITIONS_MAX];
};

/* A sdb_topic_message_fn for a message_page. Each partition's messages must come in one run. */
sdb_status sdb__topic_write_message(void *context, const sdb_topic_message *message);
/* Steps of jobs: the list of topics or of a topic's groups, and one topic or group. */
sdb_status sdb__topic_list_step(struct api_job *job);
sdb_status sdb__topic_show_step(struct api_job *job);

/* topic_poll.c */

sdb_status sdb__topic_read_step(struct api_job *job);
sdb_status sdb__topic_apply_poll(struct topic_change *change);
sdb_status sdb__topic_apply_commit(struct topic_change *change);
/* The handler of reads and polls, which may wait before they run. */
void sdb__topic_handle_wait(struct api_request *request);
/* Starts to check the waiting requests, for service.start. */
void sdb__topic_start_waiters(struct topic_service *service);
/* Runs all waiting requests. */
void sdb__topic_end_waiters(struct topic_service *service);

/* topic_push.c */

sdb_status sdb__topic_register_push(struct topic_service *service);
sdb_status sdb__topic_apply_subscribe(struct topic_change *change);
/*
 * Puts the next batch of each idle subscription in the outbox. With `only_checks`, it changes
 * nothing, and returns SDB_END if there is such a batch.
 */
sdb_status sdb__topic_pump(sdb_db *db, struct topic_store *store, bool only_checks);

#endif
