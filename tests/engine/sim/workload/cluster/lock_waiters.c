/* SPDX-License-Identifier: Apache-2.0 */
/*
 * lock_waiters.c: waits for one lock of the server over HTTP, and accounts for each grant.
 *
 * The tokens of the only lock count its grants. No grant may come before the previous holder has
 * released it or its lease has ended. One that no client has received needs a wait in doubt.
 * The lock's owner is the number of a wait, so an inspection often tells which one that must be.
 */
#include <inttypes.h>

#include "tests/engine/sim/workload/activities.h"
#include "tests/engine/sim/workload/cluster/wait_ledger.h"

#define LOCK_TARGET "/v1/locks/report"
#define HOLD_MAX_NS (30 * SIM_SECOND)

struct grant {
    uint64_t noticed_ns; /* when it was first known to have been made */
    uint64_t held_ns;    /* the lock was not free again before; 0 if no client has received it */
    const struct recorded_wait *wait; /* that it was made to; or NULL if that is unknown */
};

struct lock_model {
    uint64_t last_token;
    struct grant grants[LEDGER_WAITS_MAX]; /* from token 1 on */
    struct wait_ledger waits;
};

static struct grant *notice_token(struct lock_model *model, uint64_t token)
{
    if (!token || token > model->waits.count)
        sim_fail("the lock has the token %" PRIu64 " after %u waits", token, model->waits.count);
    while (model->last_token < token) model->grants[model->last_token++].noticed_ns = sim_now_ns();
    return &model->grants[token - 1];
}

static void inspect_lock(struct lock_model *model, struct http_session *session)
{
    struct json reply;

    if (http_get_json(session, LOCK_TARGET, &reply) == SDB_OK && json_member(reply, "token").from)
        notice_token(model, reply_number(reply, "token"))->wait =
            &model->waits.waits[reply_number(reply, "owner")];
}

static void hold_lock(struct lock_model *model, struct http_session *session, uint64_t token,
                      uint64_t lease_end_ns)
{
    struct grant *grant = notice_token(model, token);

    sim_trace("holds the lock with token %" PRIu64, token);
    if (grant->held_ns) sim_fail("the lock's token %" PRIu64 " was granted twice", token);
    grant->held_ns = lease_end_ns;
    sim_count("granted locks");
    client_await_steps_for(session->owner, sim_scale(1, 40), sim_below(HOLD_MAX_NS));
    if (sim_now_ns() < grant->held_ns) grant->held_ns = sim_now_ns();
    if (http_judge(session, http_json(session, "POST", LOCK_TARGET "/release", NULL,
                                      "{\"token\":%" PRIu64 "}", token)) == SDB_OK)
        inspect_lock(model, session);
}

static void wait_for_lock(struct worker *worker)
{
    struct lock_model *model = worker->model;
    const uint64_t ttl_ms = sim_one_in(4) ? sim_scale(100, 30000) : 30000, start_ns = sim_now_ns();
    struct http_session session;
    struct json reply;
    char members[64];

    if (!http_open(&session, worker->client, sim_machine_self())) return;
    (void)snprintf(members, sizeof members, ",\"ttl_ms\":%" PRIu64 ",\"owner\":\"%u\"", ttl_ms,
                   model->waits.count);
    if (ledger_wait(&model->waits, &session, LOCK_TARGET "/acquire", members, &reply) == SDB_OK)
        /* The server's clock has whole milliseconds. */
        hold_lock(model, &session, reply_number(reply, "token"), start_ns + (ttl_ms - 1) * SIM_MS);
    else
        client_sleep(worker->client, sim_scale(50 * SIM_MS, SIM_SECOND));
    http_close(&session);
}

static void account_for_grants(void *context, struct client *client)
{
    struct lock_model *model = context;
    uint64_t free_ns = 0;

    (void)client;
    for (uint64_t token = 1; token <= model->last_token; token++) {
        const struct grant *grant = &model->grants[token - 1];

        if (grant->noticed_ns < free_ns)
            sim_fail("the lock was granted with token %" PRIu64 " while it was held", token);
        if (grant->held_ns > free_ns) free_ns = grant->held_ns;
        if (grant->held_ns) continue;
        const struct period loss = {free_ns, grant->noticed_ns};

        if ((grant->wait && !wait_may_lose(grant->wait, loss)) ||
            !ledger_add_loss(&model->waits, loss))
            sim_fail("the lock's token %" PRIu64 " went to a wait that had ended", token);
        sim_count("grants in doubt");
    }
}

static void *create_lock_model(struct client *client)
{
    (void)client;
    return sim_allocate(sizeof(struct lock_model));
}

static bool locks_are_chosen(void)
{
    return world->topology == TOPOLOGY_CLUSTER && sim_flag("locks", 35);
}

const struct activity lock_waiters = {"lock_waiters", 1, 2, .is_chosen = locks_are_chosen,
                                      .create = create_lock_model, .step = wait_for_lock,
                                      .conclude = account_for_grants};
