/* SPDX-License-Identifier: Apache-2.0 */
/* queue_service.h: the routes of work queues, and their long polls. */
#ifndef SDB_SERVICES_MESSAGING_QUEUE_HTTP_QUEUE_SERVICE_H
#define SDB_SERVICES_MESSAGING_QUEUE_HTTP_QUEUE_SERVICE_H

#include "engine/base/list.h"
#include "services/messaging/queue/store/mq.h"
#include "services/core/api.h"
#include "services/core/outbound.h"
#include "services/core/wakeup.h"
#include "services/core/write_batch.h"
#include "services/core/poller/poller.h"

extern const struct service sdb__service_queues;
extern const struct route sdb__queue_routes[];

struct queue_service {
    sdb_server *server;
    struct outbound *outbound;
    struct wakeup wakeup;
    struct poller poller;
    struct poll_group *groups;
    struct poll_group *polled; /* the first group that the poller's round covers */
    size_t poll_count;
    uint64_t round; /* counts the poller's rounds */
    struct server_write marker; /* ends with the receives of the polls that the round has woken */
};

/* A name with a NUL byte becomes "", which is refused like any other invalid name. */
static inline const char *queue_name_of(const struct api_request *request)
{
    const sdb_slice name = request->captures[0];

    return strlen(name.data) == name.size ? name.data : "";
}

#define QUEUE_NO_MESSAGES "{\"messages\":[]}"

/* Runs a receive without waiting. */
void sdb__queue_receive(struct api_request *request);
/* Calls sdb__queue_receive when a message is ready for this receive, or after wait_ms. */
void sdb__queue_poll(struct api_request *request, size_t max, uint64_t wait_ms);

#endif
