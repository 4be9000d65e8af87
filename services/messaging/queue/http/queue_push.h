/* SPDX-License-Identifier: Apache-2.0 */
/* queue_push.h: the handler that posts the messages of a queue to its push_url. */
#ifndef SDB_SERVICES_MESSAGING_QUEUE_HTTP_QUEUE_PUSH_H
#define SDB_SERVICES_MESSAGING_QUEUE_HTTP_QUEUE_PUSH_H

#include "services/messaging/queue/http/dispatcher.h"

void sdb__queue_push_start(struct outbox_delivery *delivery);
void sdb__queue_push_release(struct outbox_delivery *delivery);

#endif
