/* SPDX-License-Identifier: Apache-2.0 */
/* wait_ledger.c: records waits, and matches lost grants with them by augmenting paths. */
#include "tests/engine/sim/workload/cluster/wait_ledger.h"

#include <inttypes.h>

enum { WAIT_MIN_MS = 20, WAIT_MAX_MS = 120000, IMPATIENT_ONE_IN = 10, NOTICE_ELECTIONS = 2 };

/* The leader learns that a wait has ended from a message, or from the silence of its follower. */
static uint64_t notice_ns(void)
{
    return 500 * SIM_MS + NOTICE_ELECTIONS * election_timeout_ns();
}

sdb_status ledger_wait(struct wait_ledger *ledger, struct http_session *session, const char *target,
                       const char *members, struct json *out_reply)
{
    const uint64_t wait_ms = sim_one_in(4) ? sim_scale(WAIT_MIN_MS, WAIT_MAX_MS) : WAIT_MAX_MS;
    const uint64_t patience_ns = session->patience_ns;

    if (session->machine != sim_machine_self()) sim_fail("a wait must use its own member");
    if (ledger->count == LEDGER_WAITS_MAX) sim_fail("the model has too many waits");
    struct recorded_wait *wait = &ledger->waits[ledger->count++];

    *wait = (struct recorded_wait){{sim_now_ns(), sim_now_ns()}, .is_in_doubt = true};
    session->pending_ns = &wait->pending.until_ns; /* the process may be killed */
    session->patience_ns = sim_one_in(IMPATIENT_ONE_IN) ? sim_scale(SIM_MS, patience_ns)
                                                        : wait_ms * SIM_MS + patience_ns;
    const sdb_status status = http_json(session, "POST", target, out_reply,
                                        "{\"wait_ms\":%" PRIu64 "%s}", wait_ms, members);

    session->pending_ns = NULL;
    session->patience_ns = patience_ns;
    wait->pending.until_ns = sim_now_ns();
    wait->resume_ns = world->leader_resume_ns;
    wait->is_in_doubt = status != SDB_OK && status != SDB_CONFLICT && !is_refusal(status);
    return http_judge(session, status);
}

bool wait_may_lose(const struct recorded_wait *wait, struct period loss)
{
    const uint64_t end_ns =
        wait->resume_ns > wait->pending.until_ns ? wait->resume_ns : wait->pending.until_ns;

    return wait->is_in_doubt && wait->pending.from_ns <= loss.until_ns &&
           loss.from_ns <= end_ns + notice_ns();
}

/* A wait that explains another loss is taken if that one finds a further wait. */
static bool explain(struct wait_ledger *ledger, struct period loss)
{
    for (struct recorded_wait *w = ledger->waits; w < ledger->waits + ledger->count; w++) {
        if (w->is_visited || !wait_may_lose(w, loss)) continue;
        w->is_visited = true;
        if (w->loss.until_ns && !explain(ledger, w->loss)) continue;
        w->loss = loss;
        return true;
    }
    return false;
}

bool ledger_add_loss(struct wait_ledger *ledger, struct period loss)
{
    for (unsigned i = 0; i < ledger->count; i++) ledger->waits[i].is_visited = false;
    if (explain(ledger, loss)) return true;
    sim_trace("a grant was lost between %" PRIu64 " and %" PRIu64 " ms", loss.from_ns / SIM_MS,
              loss.until_ns / SIM_MS);
    for (const struct recorded_wait *w = ledger->waits; w < ledger->waits + ledger->count; w++)
        if (w->is_in_doubt)
            sim_trace("a wait in doubt was pending from %" PRIu64 " to %" PRIu64 " ms",
                      w->pending.from_ns / SIM_MS, w->pending.until_ns / SIM_MS);
    return false;
}
