/* SPDX-License-Identifier: Apache-2.0 */
/* queue_push.h: the handler that posts the messages of a queue to its push_url. */
#ifndef SDB_SERVICES_MESSAGING_QUEUE_HTTP_QUEUE_PUSH_H
#define SDB_SERVICES_MESSAGING_QUEUE_HTTP_QUEUE_PUSH_H

#include "services/messaging/queue/http/dispatcher.h"

/* The handler's context: the queue's options, as of the write that has leased the messages. */
struct push_target {
    char url[SDB_MQ_URL_MAX + 1], authorization[SDB_MQ_URL_MAX + 1];
    uint64_t timeout_ms, max_attempts;
};

void sdb__queue_push_configure(struct push_target *target, const sdb_mq_options *options);
void sdb__queue_push_start(struct outbox_delivery *delivery);
void sdb__queue_push_release(struct outbox_delivery *delivery);

#endif
