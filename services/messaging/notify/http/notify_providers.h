/* SPDX-License-Identifier: Apache-2.0 */
/* notify_providers.h: the protocols of the six types of provider. */
#ifndef SDB_SERVICES_MESSAGING_NOTIFY_HTTP_NOTIFY_PROVIDERS_H
#define SDB_SERVICES_MESSAGING_NOTIFY_HTTP_NOTIFY_PROVIDERS_H

#include <pthread.h>

#include "services/messaging/notify/store/notify_attempt.h"
#include "services/messaging/notify/http/notify_transport.h"

/* The bearer token that the threads of one FCM or APNs provider share. */
struct notify_token {
    pthread_mutex_t lock;
    uint64_t fingerprint; /* of the definition that it was made for */
    uint64_t expires_ms;
    char text[4096];
};

/* Calls the provider, which blocks. Sets the attempt's error, provider_id and delay_ms. */
enum notify_result sdb__notify_deliver(struct notify_attempt *attempt, struct notify_client *client,
                                       struct notify_token *token);
/* The scheme, host and port of an address that is a URL; otherwise "". */
const char *sdb__notify_origin(struct notify_attempt *attempt);
/* The message in MIME, as 7-bit lines. */
const char *sdb__notify_compose_mail(struct notify_attempt *attempt);

#endif
