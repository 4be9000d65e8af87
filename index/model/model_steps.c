/* SPDX-License-Identifier: Apache-2.0 */
/*
 * model_steps.c: running the maintenance steps of models.
 *
 * A commit that has scheduled maintenance wakes the database's maintenance thread, which is started
 * on first use and takes one step of each due model in turn. When the backlog is overdue, the
 * committing thread runs steps too. That bounds the backlog if the thread is too slow, and if
 * processes exit before it gets to run.
 *
 * A step that fails is not retried until the next commit schedules it. Steps commit without a sync,
 * because losing one loses no data.
 *
 * A guest of a shared database runs steps in the committing thread. The owner refuses one if
 * another process has committed a step in the same keyspace meanwhile.
 */
#include <inttypes.h>

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/background_error.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/txn_state.h"
#include "index/model/model_private.h"

enum {
    /* A wake-up that arrives just as a round ends is lost; this interval catches it. */
    POLL_INTERVAL_MS = 250,
    /* A commit that helps may write this many times its own bytes. */
    WRITE_AMPLIFICATION = 8,
    /* Steps stop while versions that could not be spilled use this fraction of version_bytes. */
    VERSION_SHARE = 2,
    /* How often in a row a requested step of a guest may lose to other processes. */
    LOST_STEPS_MAX = 100
};

static sdb_status step_locked(struct model *model, model_work_fn work, void *context)
{
    sdb_db *db = model->db;
    sdb_status status;
    unsigned tracking;
    bool has_written;
    sdb_txn *txn;

    if (!model->type->step || sdb__model_is_dropped(model)) return SDB_OK;
    if (db_is_follower(db)) return sdb__replication_refuse(db);
    if (atomic_load(&db->versions.bytes) > db->options.version_bytes / VERSION_SHARE)
        return FAIL(SDB_LIMIT,
                    "maintenance of %s \"%s\" is postponed, because old versions use over "
                    "half of version_bytes (%" PRIu64 "): end long-running readers",
                    model->type->name, model->keyspace->name, db->options.version_bytes);
    TRY(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    if (db->guest) txn->remote.step = model->keyspace->tree.id;
    tracking = sdb__model_untracked_begin(txn);
    status = work(model, txn, context);
    sdb__model_untracked_end(txn, tracking);
    if (status == SDB_OK && txn->writes.count)
        status = sdb__erasure_admit_step(&entry_of_model(model)->attachment, txn->writes.bytes);
    if (status != SDB_OK) {
        sdb_txn_abort(txn);
        return status;
    }
    has_written = txn->writes.count || txn->hooks;
    status = sdb_txn_commit(txn);
    if (has_written) model->keyspace->state->step_commit = sdb__snapshot_visible(db);
    return status;
}

static sdb_status try_as_step(struct model *model, model_work_fn work, void *context)
{
    struct maintenance *m = &model->db->maintenance;
    sdb_status status;

    sdb__maintenance_begin_step(m);
    status = step_locked(model, work, context);
    sdb__maintenance_end_step(m);
    if (status != SDB_NOTFOUND && status != SDB_CORRUPT) return status;
    /*
     * A drop can commit before the step's snapshot, also in another process, and leaves nothing to
     * do. Every read then returns SDB_NOTFOUND, which a model takes for damage if it needs the key.
     */
    TRY(sdb__guest_refresh(model->db));
    return sdb__model_is_dropped(model) ? SDB_OK : status;
}

sdb_status sdb__model_run_as_step(struct model *model, model_work_fn work, void *context)
{
    sdb_status status = try_as_step(model, work, context);

    for (unsigned i = 0; status == SDB_CONFLICT && model->db->guest && i < LOST_STEPS_MAX; i++)
        status = try_as_step(model, work, context);
    return status;
}

static sdb_status call_own_step(struct model *model, sdb_txn *txn, void *out_backlog)
{
    *(enum model_backlog *)out_backlog = MODEL_IDLE;
    return model->type->step(model, txn, out_backlog);
}

static sdb_status run_step(struct model *model, enum model_backlog *out_backlog)
{
    *out_backlog = MODEL_IDLE;
    const sdb_status status = try_as_step(model, call_own_step, out_backlog);

    /* All models are one job, so the steps of a healthy one must not renew another's report. */
    if (atomic_exchange(&entry_of_model(model)->step_status, status) == status && !model->db->dead)
        return status;
    return sdb__background_result(model->db, SDB_BACKGROUND_MODEL, status);
}

static sdb_status run_requested_step(struct model *model, enum model_backlog *out_backlog)
{
    *out_backlog = MODEL_IDLE;
    return sdb__model_run_as_step(model, call_own_step, out_backlog);
}

sdb_status sdb__model_maintain(sdb_keyspace *keyspace, unsigned max_steps)
{
    struct attachment *attachment = atomic_load(&keyspace->state->attachment);
    enum model_backlog backlog;

    TRY(sdb__db_alive(keyspace->db));
    if (!attachment) return SDB_OK;
    do {
        TRY(run_requested_step(&entry_of_attachment(attachment)->model, &backlog));
    } while (backlog != MODEL_IDLE && (max_steps == 0 || --max_steps > 0));
    return backlog == MODEL_IDLE ? SDB_OK : SDB_END;
}

/* ---- the background thread ---------------------------------------------------------------- */

static sdb_status run_round(void *context, bool woken)
{
    sdb_db *db = context;
    bool worked;

    (void)woken;
    do {
        struct attachment *attachment = NULL;

        worked = false;
        while ((attachment = sdb__attachment_hold_next(db, attachment)) != NULL) {
            struct model_entry *entry = entry_of_attachment(attachment);
            enum model_backlog backlog;

            if (atomic_load(&db->closing) || !atomic_exchange(&entry->due, false)) continue;
            worked = true;
            if (run_step(&entry->model, &backlog) == SDB_OK && backlog != MODEL_IDLE)
                atomic_store(&entry->due, true);
        }
    } while (worked);
    return SDB_OK;
}

/* Returns false if there is no background thread. */
static bool wake_thread(struct model *model)
{
    /* Normal priority, because commits may wait for the step lock. */
    static const struct worker_job job = {"sdb-models", false, POLL_INTERVAL_MS, run_round};
    sdb_db *db = model->db;
    struct maintenance *m = &db->maintenance;
    int expected = MAINTENANCE_NOT_STARTED;

    if (!db->has_workers || db->guest) return false;
    if (atomic_compare_exchange_strong(&m->worker_state, &expected, MAINTENANCE_STARTED) &&
        !sdb__worker_start(&m->worker, &job, db)) {
        atomic_store(&m->worker_state, MAINTENANCE_NOT_STARTED);
        return false;
    }
    atomic_store(&entry_of_model(model)->due, true);
    return sdb__worker_wake(&m->worker);
}

/* ---- after a commit ----------------------------------------------------------------------- */

struct schedule {
    struct txn_hook hook;
    struct model *model;
    enum model_backlog backlog;
    uint64_t written_bytes;
};

static void after_commit(const struct schedule *schedule)
{
    const enum model_backlog tolerated = wake_thread(schedule->model) ? MODEL_DUE : MODEL_IDLE;
    uint64_t steps = 1 + schedule->written_bytes * WRITE_AMPLIFICATION / MODEL_STEP_BYTES;
    enum model_backlog backlog = schedule->backlog;

    if (MUTANT(commit_never_helps) || !sdb__replication_may_block(schedule->model->db)) return;
    for (; backlog > tolerated && steps > 0; steps--)
        if (run_step(schedule->model, &backlog) != SDB_OK) break;
}

static sdb_status on_txn_event(struct txn_hook *hook, enum txn_hook_event event)
{
    struct schedule *schedule = (struct schedule *)hook;

    if (event == TXN_COMMITTED) after_commit(schedule);
    if (event != TXN_COMMITTED && event != TXN_ABORTED) return SDB_OK;
    sdb_keyspace *keyspace = schedule->model->keyspace;

    sdb__mem_free(schedule->model->allocator, schedule);
    sdb__keyspace_release(keyspace);
    return SDB_OK;
}

sdb_status sdb__model_schedule(struct model *model, sdb_txn *txn, enum model_backlog backlog)
{
    const void *owner = &entry_of_model(model)->due;
    struct schedule *schedule = (struct schedule *)sdb__txn_hook_find(txn, owner);

    if (backlog == MODEL_IDLE || maintenance_in_step(&txn->db->maintenance)) return SDB_OK;
    if (!schedule) {
        schedule = sdb__mem_alloc(model->allocator, sizeof *schedule);
        if (!schedule) return SDB_NOMEM;
        *schedule = (struct schedule){.hook = {owner, .notify = on_txn_event}, .model = model};
        sdb__keyspace_hold(model->keyspace); /* the hook runs after the snapshot has ended */
        sdb__txn_hook_add(txn, &schedule->hook);
    }
    if (backlog > schedule->backlog) schedule->backlog = backlog;
    schedule->written_bytes = txn->writes.bytes;
    return SDB_OK;
}
