/* SPDX-License-Identifier: Apache-2.0 */
/* retry_policy.h: what follows a conflict, in the library, the server and the packages. */
#ifndef SDB_INDEX_KV_CORE_RETRY_POLICY_H
#define SDB_INDEX_KV_CORE_RETRY_POLICY_H

#include "index/kv/core/priority.h"

enum { RETRY_DEFAULT_TIMEOUT_MS = 10000 };
/* The only limit of the server's loops that hold up other clients, and so must not pause. */
enum { RETRY_SERVER_ATTEMPTS = 100 };

/* What an interface promises. It gives up when it has used its time and both kinds of attempts. */
struct retry_limits {
    uint64_t timeout_ms; /* no pause ends later, so with 0 there is none */
    unsigned attempts, priority_attempts;
    unsigned lock_after; /* so many conflicts; 0 if the caller has no lock to take */
};

struct retry_decision {
    enum retry_action { RETRY_GIVE_UP, RETRY_PAUSE, RETRY_LOCK } action;
    uint64_t pause_ns; /* before the next attempt, with or without the lock */
};

/* Any thread. `contention` includes the latest conflict. The time is since the first attempt. */
struct retry_decision sdb__retry_decide(const struct retry_limits *limits,
                                        const struct contention *contention, uint64_t elapsed_ns);

/* For such a loop: whether it makes another attempt. */
static inline bool retry_at_once(const struct contention *contention)
{
    const struct retry_limits limits = {.attempts = RETRY_SERVER_ATTEMPTS};

    return sdb__retry_decide(&limits, contention, 0).action != RETRY_GIVE_UP;
}

#endif
