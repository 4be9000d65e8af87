/* SPDX-License-Identifier: Apache-2.0 */
/*
 * saga_runner.c: runs the steps that are callbacks.
 *
 * A local step is one transaction: claim, callback, outcome. If it fails, that transaction is
 * rolled back and a second one records the failure. An external step commits and syncs its claim
 * before the callback, so that no crash can hide an attempt that may have taken effect.
 */
#include <sdb/changes.h>
#include <sdb/guard.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/database.h"
#include "index/kv/core/no_log.h"
#include "services/messaging/saga/store/saga_store.h"

enum {
    FEED_WAIT_MS = 200, /* the feed reports a commit only when it is durable, which may be late */
    POLL_MS = 20        /* :memory: and guest handles have no feed */
};

struct sdb_saga_runner {
    sdb_db *db;
    sdb_saga_runner_options options;

    bool has_events;
    const sdb_saga_type *type; /* of the entry that is due first; NULL if there is none */
    struct saga_queue_entry entry;

    struct stored_saga *claim;
    struct saga_outcome outcome;
    uint8_t result[SDB_SAGA_RESULT_MAX];
};

/* ---- callbacks ---------------------------------------------------------------------------- */

struct running_call {
    sdb_saga_call call; /* first, because sdb_saga_set_result gets it */
    sdb_saga_runner *runner;
};

sdb_status sdb_saga_set_result(sdb_saga_call *call, sdb_slice result)
{
    sdb_saga_runner *runner = call ? ((struct running_call *)call)->runner : NULL;

    if (!runner) return FAIL(SDB_INVALID, "sdb_saga_set_result: call is NULL");
    TRY(sdb__saga_check_data("a step's result", result, sizeof runner->result));
    if (result.size) memcpy(runner->result, result.data, result.size);
    runner->outcome.result = (sdb_slice){runner->result, result.size};
    return SDB_OK;
}

sdb_status sdb_saga_fail(sdb_status status, const char *message)
{
    char copy[SDB_SAGA_MESSAGE_MAX]; /* the message may be sdb_errmsg() itself */

    (void)snprintf(copy, sizeof copy, "%s", message ? message : "");
    return FAIL(status, "%s", copy);
}

static bool is_local(const struct stored_saga *claim)
{
    return saga_current_step(&claim->saga)->kind == SAGA_LOCAL;
}

static void note_failure(sdb_saga_runner *runner, sdb_status status)
{
    struct saga_outcome *outcome = &runner->outcome;

    outcome->kind = is_local(runner->claim) ? SAGA_FAILED : SAGA_UNKNOWN;
    if (status == SDB_CONSTRAINT) outcome->kind = SAGA_REJECTED;
    (void)snprintf(outcome->message, sizeof outcome->message, "%s",
                   *sdb_errmsg() ? sdb_errmsg() : sdb_status_text(status));
}

static sdb_saga_fn find_callback(const sdb_saga_runner *runner)
{
    const sdb_saga_info *info = &runner->claim->saga.info;

    for (size_t i = 0; i < runner->type->step_count; i++) {
        const sdb_saga_step *step = &runner->type->steps[i];

        if (strcmp(step->name, info->steps[info->step].name) == 0 &&
            (step->is_external == 0) == is_local(runner->claim))
            return info->state == SDB_SAGA_RUNNING ? step->action : step->compensation;
    }
    return NULL;
}

/* Sets runner->outcome, and returns the callback's status. */
static sdb_status invoke(sdb_saga_runner *runner, sdb_txn *txn)
{
    const struct saga *saga = &runner->claim->saga;
    const sdb_saga_step *step = &saga_current_step(saga)->options;
    const sdb_saga_fn callback = find_callback(runner);
    struct saga_call_keys keys;
    struct running_call running = {{&saga->info, runner->options.context, txn, keys.call,
                                    keys.action, saga_attempts(saga), step->timeout_ms}, runner};
    sdb_status status;

    if (!callback) {
        note_failure(runner, FAIL(SDB_INVALID, "the runner has no %s callback for the step %s",
                                  txn ? "local" : "external", step->name));
        runner->outcome.kind = SAGA_FAILED;
        return SDB_INVALID;
    }
    sdb__saga_call_keys(saga, &keys);
    (void)sdb_saga_fail(SDB_OK, ""); /* an older message must not pass for the callback's */
    status = callback(&running.call);
    if (status == SDB_OK && txn &&
        sdb__db_now_ms(runner->db) > saga->info.updated_ms + step->timeout_ms)
        status = FAIL(SDB_TIMEOUT, "the step did not end within %u ms", step->timeout_ms);
    if (status != SDB_OK) note_failure(runner, status);
    return status;
}

/* ---- attempts ----------------------------------------------------------------------------- */

static sdb_status claim_entry(struct saga_store *store, void *context)
{
    sdb_saga_runner *runner = context;

    return sdb__saga_claim(store, &runner->entry, &runner->claim);
}

static sdb_status record_outcome(struct saga_store *store, void *context)
{
    const sdb_saga_runner *runner = context;

    return sdb__saga_record(store, &runner->claim->saga, &runner->outcome);
}

static sdb_status claim_and_run_local(sdb_txn *txn, void *context)
{
    sdb_saga_runner *runner = context;

    if (!txn) return FAIL(SDB_INVALID, "the runner's transact function passed no transaction");
    sdb__saga_release(runner->claim);
    runner->claim = NULL;
    runner->outcome = (struct saga_outcome){.kind = SAGA_SUCCEEDED};
    TRY(sdb__saga_transact(runner->db, txn, SDB_TXN_WRITE, claim_entry, runner));
    if (!runner->claim || !is_local(runner->claim)) return SDB_OK;
    TRY(invoke(runner, txn));
    return sdb__saga_transact(runner->db, txn, SDB_TXN_WRITE, record_outcome, runner);
}

static sdb_status try_callers_transaction(void *context, bool *out_again)
{
    sdb_saga_runner *runner = context;

    *out_again = true;
    return runner->options.transact(runner->options.context, claim_and_run_local, runner);
}

/* Repeats the claim that was rolled back. SDB_END: the saga has moved on since. */
static sdb_status record_local_failure(struct saga_store *store, void *context)
{
    const sdb_saga_runner *runner = context;
    struct stored_saga *claim;
    bool is_same;

    TRY(sdb__saga_claim(store, &runner->entry, &claim));
    if (!claim) return SDB_OK;
    is_same = claim->saga.serial == runner->claim->saga.serial;
    sdb__saga_release(claim);
    return is_same ? record_outcome(store, context) : SDB_END;
}

/* Whether a commit can fail like this because of what a step wrote. */
static bool is_caused_by_writes(sdb_status status)
{
    return status == SDB_CONFLICT || status == SDB_CONSTRAINT || status == SDB_LIMIT ||
           status == SDB_INVALID;
}

static sdb_status run_attempt(sdb_saga_runner *runner)
{
    sdb_status status = runner->options.transact
                            ? sdb__txn_try(try_callers_transaction, runner, 0)
                            : sdb_txn_run(runner->db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE,
                                          claim_and_run_local, runner, 0);

    if (!runner->claim) return status;
    if (!is_local(runner->claim)) {
        TRY(status);
        if (!MUTANT(saga_claim_not_synced)) TRY(sdb_sync(runner->db));
        (void)invoke(runner, NULL);
        return sdb__saga_transact(runner->db, NULL, SDB_TXN_WRITE, record_outcome, runner);
    }
    if (runner->outcome.kind == SAGA_SUCCEEDED) {
        if (!is_caused_by_writes(status)) return status;
        note_failure(runner, status);
    }
    status = sdb__saga_transact(runner->db, NULL, SDB_TXN_WRITE, record_local_failure, runner);
    return status == SDB_END ? SDB_OK : status;
}

/* ---- waiting for work --------------------------------------------------------------------- */

static sdb_status find_work(struct saga_store *store, void *context)
{
    sdb_saga_runner *runner = context;

    runner->type = NULL;
    runner->entry.due_ms = UINT64_MAX;
    for (size_t i = 0; i < runner->options.type_count; i++) {
        const sdb_saga_type *type = &runner->options.types[i];
        struct saga_queue_entry first = {0};
        const sdb_status status = sdb__saga_queue_next(store, type->name, &first);

        if (status < SDB_OK) return status;
        if (status != SDB_OK || first.due_ms >= runner->entry.due_ms) continue;
        runner->type = type;
        runner->entry = first;
    }
    return sdb__saga_has_events(store, &runner->has_events);
}

static uint64_t monotonic_ms(void)
{
    return sdb__clock_now_ns() / SDB_MS_NS;
}

static uint64_t shorter(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms < b_ms ? a_ms : b_ms;
}

/* Returns when a commit may have changed a saga, or after `wait_ms` at the latest. */
static sdb_status await_change(sdb_db *db, sdb_changes **feed, uint64_t wait_ms)
{
    const uint64_t end_ms = monotonic_ms() + shorter(wait_ms, FEED_WAIT_MS);
    sdb_status status = SDB_OK;
    sdb_committed commit;

    if (db->is_memory || db->guest || db_skips_log(db)) {
        sdb__clock_sleep_ns(shorter(wait_ms, POLL_MS) * SDB_MS_NS);
        return SDB_OK;
    }
    /* The caller then looks again, so a commit just before the opening is not missed. */
    if (!*feed) return sdb_changes_open(db, 0, 0, feed);
    for (uint64_t now_ms; status == SDB_OK && (now_ms = monotonic_ms()) < end_ms;) {
        status = sdb_changes_next_part(*feed, (unsigned)(end_ms - now_ms), &commit);
        for (size_t i = 0; status == SDB_OK && i < commit.count; i++)
            if (strcmp(commit.changes[i].keyspace_name, SAGA_KEYSPACE) == 0) return SDB_OK;
    }
    if (status != SDB_NOTFOUND) return status == SDB_TIMEOUT ? SDB_OK : status;
    sdb_changes_close(*feed); /* a checkpoint has removed that part of the log */
    *feed = NULL;
    return SDB_OK;
}

static sdb_status await_work(sdb_saga_runner *runner, sdb_changes **feed, unsigned wait_ms)
{
    const uint64_t start_ms = monotonic_ms();

    for (;;) {
        uint64_t now_ms, waited_ms;

        TRY(sdb__saga_transact(runner->db, NULL, SDB_TXN_READ, find_work, runner));
        now_ms = sdb__db_now_ms(runner->db);
        waited_ms = monotonic_ms() - start_ms;
        if (runner->has_events || runner->entry.due_ms <= now_ms) return SDB_OK;
        if (waited_ms >= wait_ms)
            return runner->type ? FAIL(SDB_TIMEOUT, "no saga is due yet") : SDB_END;
        TRY(await_change(runner->db, feed,
                         shorter(wait_ms - waited_ms, runner->entry.due_ms - now_ms)));
    }
}

sdb_status sdb_saga_run(sdb_saga_runner *runner, unsigned wait_ms)
{
    sdb_changes *feed = NULL;
    sdb_status status;

    if (!runner || runner->claim)
        return FAIL(SDB_INVALID, "sdb_saga_run: the runner is NULL, or is running a step");
    status = await_work(runner, &feed, wait_ms);
    sdb_changes_close(feed);
    TRY(status);
    if (runner->has_events)
        TRY(sdb__saga_transact(runner->db, NULL, SDB_TXN_WRITE, sdb__saga_deliver, NULL));
    if (runner->entry.due_ms > sdb__db_now_ms(runner->db)) return SDB_OK;
    status = run_attempt(runner);
    sdb__saga_release(runner->claim);
    runner->claim = NULL;
    return status;
}

sdb_status sdb_saga_runner_open(sdb_db *db, const sdb_saga_runner_options *options,
                                sdb_saga_runner **out_runner)
{
    sdb_saga_runner *runner;
    struct saga_plan plan;

    if (!db || !options || !out_runner || options->size != sizeof *options ||
        (options->type_count && !options->types))
        return FAIL(SDB_INVALID, "sdb_saga_runner_open: an argument is NULL, or `size` is not set");
    for (size_t i = 0; i < options->type_count; i++)
        TRY(sdb__saga_plan_init(&plan, &options->types[i]));
    runner = sdb__mem_zalloc(db->allocator, 1, sizeof *runner);
    if (!runner) return SDB_NOMEM;
    runner->db = db;
    runner->options = *options;
    *out_runner = runner;
    return SDB_OK;
}

void sdb_saga_runner_close(sdb_saga_runner *runner)
{
    if (runner) sdb__mem_free(runner->db->allocator, runner);
}
