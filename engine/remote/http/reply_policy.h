/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reply_policy.h: which replies to an outgoing HTTP request are retried.
 *
 * A call (a job, a saga step, a provider's API, S3, a crawl) is retried if http_reply_is_transient.
 * A pushed message (a queue, a topic, a webhook) must outlast a misconfigured receiver, so it is
 * retried until http_reply_is_success, or until its attempts are used up.
 */
#ifndef SDB_ENGINE_REMOTE_HTTP_REPLY_POLICY_H
#define SDB_ENGINE_REMOTE_HTTP_REPLY_POLICY_H

#include <stdbool.h>

enum http_reply_class {
    HTTP_REPLY_SUCCESS,
    HTTP_REPLY_BUSY,      /* the request had no effect, and may succeed later */
    HTTP_REPLY_FAULT,     /* its effect is unknown, and it may succeed later */
    HTTP_REPLY_REFUSAL,   /* it had no effect, and would be refused again */
    HTTP_REPLY_UNEXPECTED /* such as a redirect; the effect is unknown */
};

/* `status` is 0 if there was no reply. */
static inline enum http_reply_class http_reply_classify(long status)
{
    if (status / 100 == 2) return HTTP_REPLY_SUCCESS;
    if (status == 408 || status == 425 || status == 429) return HTTP_REPLY_BUSY;
    if (status == 0 || status >= 500) return HTTP_REPLY_FAULT;
    return status / 100 == 4 ? HTTP_REPLY_REFUSAL : HTTP_REPLY_UNEXPECTED;
}

static inline bool http_reply_is_success(long status)
{
    return http_reply_classify(status) == HTTP_REPLY_SUCCESS;
}

static inline bool http_reply_is_transient(long status)
{
    const enum http_reply_class class = http_reply_classify(status);

    return class == HTTP_REPLY_BUSY || class == HTTP_REPLY_FAULT;
}

#endif
