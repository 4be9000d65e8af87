/* SPDX-License-Identifier: Apache-2.0 */
/*
 * saga_machine.c: the transitions of a saga, with backward recovery.
 *
 *     running -> completed
 *        |           | abort
 *        +-----------+-> compensating -> compensated
 *                          |      ^ retry, resolve
 *                          parked-+
 *
 * Invariants: one attempt is in progress at a time. No action begins after a compensation has. A
 * step that may have taken effect is compensated, and before all earlier steps.
 */
#include <sdb/guard.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/cluster/saga/saga_core.h"

/* An attempt's lease is longer than its timeout, to cover the commits before and after the call. */
enum { MAX_LEASE_MARGIN_MS = 1000 };

const char *sdb_saga_state_name(sdb_saga_state state)
{
    static const char *const names[] = {NULL,     "running",   "compensating",
                                        "parked", "completed", "compensated"};

    return (unsigned)state <= SDB_SAGA_COMPENSATED ? names[state] : NULL;
}

const char *sdb_saga_step_state_name(sdb_saga_step_state state)
{
    static const char *const names[] = {"pending", "failed",      "unknown",
                                        "done",    "compensated", "resolved"};

    return (unsigned)state <= SDB_SAGA_STEP_RESOLVED ? names[state] : NULL;
}

sdb_status sdb_saga_state_parse(const char *name, sdb_saga_state *out_state)
{
    if (!name || !out_state) return FAIL(SDB_INVALID, "sdb_saga_state_parse: an argument is NULL");
    for (sdb_saga_state state = SDB_SAGA_RUNNING; state <= SDB_SAGA_COMPENSATED; state++) {
        if (strcmp(name, sdb_saga_state_name(state)) != 0) continue;
        *out_state = state;
        return SDB_OK;
    }
    return FAIL(SDB_INVALID,
                "the state must be running, compensating, parked, completed or compensated");
}

void sdb__saga_call_keys(const struct saga *saga, struct saga_call_keys *out_keys)
{
    const sdb_saga_info *info = &saga->info;

    (void)snprintf(out_keys->action, sizeof out_keys->action, "%s-%u", info->key, info->step + 1);
    (void)snprintf(out_keys->call, sizeof out_keys->call, "%s-%u%s", info->key, info->step + 1,
                   info->state == SDB_SAGA_RUNNING ? "" : "-undo");
}

static void enter(struct saga *saga, sdb_saga_state state, unsigned step, uint64_t now_ms)
{
    saga->info.state = state;
    saga->info.step = step;
    saga->info.updated_ms = now_ms;
    saga->info.due_ms = saga_is_active(saga) ? now_ms : 0;
}

void sdb__saga_init(struct saga *saga, const char *id, const char *key, sdb_slice input,
                    uint64_t now_ms)
{
    saga->info = (sdb_saga_info){
        .type = saga->plan.type.name, .id = id, .input = input, .reason = "", .key = key,
        .created_ms = now_ms, .step_count = (unsigned)saga->plan.type.step_count,
        .steps = saga->steps};
    for (unsigned i = 0; i < saga->info.step_count; i++)
        saga->steps[i] = (sdb_saga_step_info){saga->plan.steps[i].options.name, .message = ""};
    saga->serial = 0;
    saga->is_calling = false;
    enter(saga, SDB_SAGA_RUNNING, 0, now_ms);
}

static void compensate_next(struct saga *saga, uint64_t now_ms)
{
    for (unsigned i = saga->info.step + 1; i--;) {
        const sdb_saga_step_state state = saga->steps[i].state;
        const bool may_have_effect =
            state == SDB_SAGA_STEP_DONE ||
            (state == SDB_SAGA_STEP_UNKNOWN && !MUTANT(saga_unknown_step_not_compensated));

        if (may_have_effect && saga->plan.steps[i].has_compensation) {
            enter(saga, SDB_SAGA_COMPENSATING, i, now_ms);
            return;
        }
    }
    enter(saga, SDB_SAGA_COMPENSATED, 0, now_ms);
}

static void roll_back(struct saga *saga, const char *reason, uint64_t now_ms)
{
    if (!*saga->info.reason) saga->info.reason = reason;
    saga->serial++;
    compensate_next(saga, now_ms);
}

/* Compensations have no deadline. */
static uint64_t deadline_ms(const struct saga *saga)
{
    if (saga->info.state != SDB_SAGA_RUNNING || !saga->plan.type.timeout_ms) return UINT64_MAX;
    return saga->info.created_ms + saga->plan.type.timeout_ms;
}

/* Returns false if a retry would not help, or the attempts are used up. */
static bool schedule_retry(struct saga *saga, const struct saga_outcome *outcome, uint64_t now_ms)
{
    const sdb_saga_step *step = &saga_current_step(saga)->options;
    const bool is_action = saga->info.state == SDB_SAGA_RUNNING;
    const sdb_retry_options options = {
        .size = sizeof options, .jitter = SDB_JITTER_EQUAL, .within_ns = UINT64_MAX,
        .first_ns = step->backoff_ms * SDB_MS_NS, .most_ns = step->max_backoff_ms * SDB_MS_NS,
        .tries = is_action ? step->attempts : step->compensation_attempts};
    const uint64_t min_delay_ms =
        outcome->min_delay_ms < step->max_backoff_ms ? outcome->min_delay_ms : step->max_backoff_ms;
    sdb_retry retry;
    uint64_t wait_ns;

    if (outcome->kind == SAGA_REJECTED || outcome->is_final) return false;
    sdb_retry_begin(&retry, &options, 0,
                    sdb__digest(saga->info.key, SAGA_KEY_DIGITS, saga->serial));
    retry.failed = saga_attempts(saga) - 1;
    if (!sdb_retry_again(&retry, 0, &wait_ns)) return false;
    saga->info.due_ms = now_ms + wait_ns / SDB_MS_NS;
    if (saga->info.due_ms < now_ms + min_delay_ms) saga->info.due_ms = now_ms + min_delay_ms;
    if (saga->info.due_ms > deadline_ms(saga)) saga->info.due_ms = deadline_ms(saga);
    return true;
}

static void end_action(struct saga *saga, const struct saga_outcome *outcome, uint64_t now_ms)
{
    const unsigned index = saga->info.step;
    sdb_saga_step_info *step = &saga->steps[index];

    if (outcome->kind == SAGA_SUCCEEDED) {
        step->state = SDB_SAGA_STEP_DONE;
        step->result = outcome->result;
    } else if (outcome->kind == SAGA_UNKNOWN) {
        step->state = SDB_SAGA_STEP_UNKNOWN;
    } else if (step->state != SDB_SAGA_STEP_UNKNOWN || MUTANT(saga_rejection_clears_unknown)) {
        step->state = SDB_SAGA_STEP_FAILED; /* a failure says nothing about earlier attempts */
    }

    if (*saga->info.reason) /* it was aborted during the attempt */
        roll_back(saga, saga->info.reason, now_ms);
    else if (outcome->kind == SAGA_SUCCEEDED && index + 1 == saga->info.step_count)
        enter(saga, SDB_SAGA_COMPLETED, index, now_ms);
    else if (outcome->kind == SAGA_SUCCEEDED)
        enter(saga, SDB_SAGA_RUNNING, index + 1, now_ms);
    else if (!schedule_retry(saga, outcome, now_ms))
        roll_back(saga, outcome->message, now_ms);
}

void sdb__saga_end_attempt(struct saga *saga, const struct saga_outcome *outcome, uint64_t now_ms)
{
    sdb_saga_step_info *step = &saga->steps[saga->info.step];

    saga->is_calling = false;
    saga->info.updated_ms = now_ms;
    if (outcome->kind != SAGA_SUCCEEDED) step->message = outcome->message;
    if (saga->info.state == SDB_SAGA_RUNNING) {
        end_action(saga, outcome, now_ms);
    } else if (outcome->kind == SAGA_SUCCEEDED) {
        step->state = SDB_SAGA_STEP_COMPENSATED;
        compensate_next(saga, now_ms);
    } else if (!schedule_retry(saga, outcome, now_ms)) {
        enter(saga, SDB_SAGA_PARKED, saga->info.step, now_ms);
    }
}

bool sdb__saga_begin_attempt(struct saga *saga, uint64_t now_ms)
{
    static const struct saga_outcome lost = {
        SAGA_UNKNOWN, .message = "the attempt was interrupted, or did not end within timeout_ms"};
    const uint64_t timeout_ms = saga_current_step(saga)->options.timeout_ms;
    sdb_saga_step_info *step = &saga->steps[saga->info.step];

    if (saga->is_calling) {
        sdb__saga_end_attempt(saga, &lost, now_ms);
        return false;
    }
    if (now_ms >= deadline_ms(saga)) {
        roll_back(saga, "the saga did not complete within its timeout_ms", now_ms);
        return false;
    }
    if (saga->info.state == SDB_SAGA_RUNNING) step->attempts++;
    else step->compensation_attempts++;
    saga->serial++;
    saga->is_calling = true;
    saga->info.updated_ms = now_ms;
    saga->info.due_ms =
        now_ms + timeout_ms + (timeout_ms < MAX_LEASE_MARGIN_MS ? timeout_ms : MAX_LEASE_MARGIN_MS);
    return true;
}

void sdb__saga_request_abort(struct saga *saga, const char *reason, uint64_t now_ms)
{
    if (saga->info.state != SDB_SAGA_RUNNING && saga->info.state != SDB_SAGA_COMPLETED) return;
    if (!saga->is_calling) roll_back(saga, reason, now_ms);
    else if (!*saga->info.reason) saga->info.reason = reason;
}

sdb_status sdb__saga_unpark(struct saga *saga, const char *note, uint64_t now_ms)
{
    sdb_saga_step_info *step = &saga->steps[saga->info.step];

    if (saga->info.state != SDB_SAGA_PARKED)
        return FAIL(SDB_CONSTRAINT, "the saga %s/%s is %s, not parked", saga->info.type,
                    saga->info.id, sdb_saga_state_name(saga->info.state));
    if (note) {
        step->state = SDB_SAGA_STEP_RESOLVED;
        step->message = note;
    } else {
        step->compensation_attempts = 0;
    }
    compensate_next(saga, now_ms);
    return SDB_OK;
}
