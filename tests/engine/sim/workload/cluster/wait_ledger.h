/* SPDX-License-Identifier: Apache-2.0 */
/*
 * wait_ledger.h: accounts for grants, such as of a message or a lock, that no client has received.
 *
 * A wait is a request for one grant. It is in doubt if it ends without a clear answer. Each lost
 * grant needs such a wait of its own, which was pending at a time when the grant could be made.
 */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_CLUSTER_WAIT_LEDGER_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_CLUSTER_WAIT_LEDGER_H

#include "tests/engine/sim/workload/cluster/http_session.h"

enum { LEDGER_WAITS_MAX = 8192 };

struct period {
    uint64_t from_ns, until_ns;
};

struct recorded_wait {
    struct period pending; /* at its client */
    uint64_t resume_ns;    /* of a leader that was stopped when it ended */
    bool is_in_doubt;
    bool is_visited;       /* by the search for the loss that is being added */
    struct period loss;    /* the one that it explains; until_ns is 0 if none */
};

struct wait_ledger {
    unsigned count;
    struct recorded_wait waits[LEDGER_WAITS_MAX];
};

/*
 * Posts a wait with a random "wait_ms" and further `members`, and judges its status. The session
 * must be with the member on this machine, which then learns at once if its client has gone.
 */
sdb_status ledger_wait(struct wait_ledger *ledger, struct http_session *session, const char *target,
                       const char *members, struct json *out_reply);
/* Whether a grant that was made within `loss` may have been lost on its way to this wait. */
bool wait_may_lose(const struct recorded_wait *wait, struct period loss);
/* Adds a grant that was made within `loss`. Returns false if the waits cannot explain it. */
bool ledger_add_loss(struct wait_ledger *ledger, struct period loss);

#endif
