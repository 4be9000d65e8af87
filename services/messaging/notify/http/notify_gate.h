/* SPDX-License-Identifier: Apache-2.0 */
/* notify_gate.h: the rate limit and the circuit breakers of one provider, on the loop's thread. */
#ifndef SDB_SERVICES_MESSAGING_NOTIFY_HTTP_NOTIFY_GATE_H
#define SDB_SERVICES_MESSAGING_NOTIFY_HTTP_NOTIFY_GATE_H

#include <sdb/guard.h>

#include "services/messaging/notify/store/notify_attempt.h"

enum { NOTIFY_MAX_BREAKERS = 256 };

struct notify_breaker {
    sdb_breaker *breaker;
    uint64_t key, definition, used_ns;
    unsigned calls; /* in progress */
};

/* Zero it. */
struct notify_gate {
    sdb_limiter *limiter;
    sdb_rate rate;
    uint64_t definition; /* a digest of the provider's */
    struct notify_breaker breakers[NOTIFY_MAX_BREAKERS];
};

struct notify_pass {
    struct notify_breaker *entry;
    unsigned ticket;  /* 0: the call may not start */
    uint64_t wait_ms; /* then: when to ask again */
    bool blocks_all;  /* then: the provider's other messages must wait too */
};

sdb_status sdb__notify_gate_enter(struct notify_gate *gate, struct notify_attempt *attempt,
                                  uint64_t now_ns, struct notify_pass *out_pass);
/* After a call that had a ticket. */
void sdb__notify_gate_leave(struct notify_pass pass, uint64_t now_ns, bool has_failed);
unsigned sdb__notify_gate_count_open(struct notify_gate *gate, uint64_t now_ns);
void sdb__notify_gate_done(struct notify_gate *gate);

#endif
