/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_background.c: applies a large commit on a thread of its own.
 *
 * The caller keeps apply_lock and sleeps until the commit is visible or has failed, so until then
 * the thread may use all that the caller could. From then on it has only commit_lock, which it
 * lends to later entries and proposals (txn/large_commit.c), and what its `job` owns.
 */
#include "index/kv/replication/replication_background.h"

#include <stdio.h>

#include "engine/base/status.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/replication/replication_state.h"

enum { MESSAGE_BYTES = 512 };

/* On the caller's stack. */
struct outcome {
    bool is_known; /* under r->lock */
    sdb_status status;
    char message[MESSAGE_BYTES];
};

struct apply_job {
    struct entry_commit commit;
    struct stage sets; /* its `data` and `merged` are exchanged with the caller's */
    struct large_commit large;
    struct entry_commit *caller; /* NULL once it has its outcome */
    struct outcome *outcome;
};

static void exchange_sets(struct apply_job *job)
{
    const struct write_set data = job->sets.data, merged = job->sets.merged;
    struct local_commit *theirs = &job->caller->local;

    job->sets.data = *theirs->data;
    job->sets.merged = *theirs->merged;
    *theirs->data = data;
    *theirs->merged = merged;
}

static void release_caller(struct apply_job *job, sdb_status status)
{
    sdb_replication *r = job->commit.r;

    if (status != SDB_OK) {
        (void)snprintf(job->outcome->message, MESSAGE_BYTES, "%s", sdb_errmsg());
        exchange_sets(job); /* it may try again */
    }
    job->caller = NULL;
    job->outcome->status = status;
    (void)pthread_mutex_lock(&r->lock);
    job->outcome->is_known = true;
    (void)pthread_cond_broadcast(&r->finished);
    (void)pthread_mutex_unlock(&r->lock);
}

static void on_visible(void *context)
{
    struct apply_job *job = context;
    struct local_commit *theirs = &job->caller->local;

    theirs->is_own = job->commit.local.is_own;
    theirs->lsn = job->commit.local.lsn;
    theirs->visible(theirs->context);
    release_caller(job, SDB_OK);
}

static void *run_job(void *context)
{
    struct apply_job *job = context;
    sdb_replication *r = job->commit.r;
    const sdb_status status = sdb__entry_commit_run(&job->commit);

    if (job->caller) release_caller(job, status);
    if (job->commit.local.large) sdb__large_commit_done(&job->large);
    sdb__stage_done(&job->sets);
    sdb__mem_free(r->db->allocator, job);
    if (status == SDB_OK) { /* the caller's conclusion came before the changes */
        sdb__reaper_need(r->db);
        sdb__lsm_tend(r->db);
        ASIDE(sdb__db_maybe_checkpoint(r->db)); /* it fails only in a dead handle */
    }
    (void)pthread_mutex_lock(&r->lock);
    r->background.is_running = false;
    r->pieces++;
    (void)pthread_mutex_unlock(&r->lock);
    return NULL;
}

static void *run_thread(void *job)
{
    sdb__thread_introduce("sdb-large-apply", false);
    return run_job(job);
}

/* The results of a join's merges have no operation in its data, from which spans are made. */
static bool may_have_long_ranges(const struct local_commit *c)
{
    return c->data->range_ops && !c->merged->count;
}

static void find_spans(struct apply_job *job)
{
    struct local_commit *c = &job->commit.local;

    if (c->large) {
        job->large = *c->large;
        job->commit.stage->joined->has_large = false;
        c->large = &job->large;
    } else if (may_have_long_ranges(c)) {
        c->spare = &job->large;
    } else if (sdb__large_commit_add(&job->large, c->data) &&
               (!c->merged->count || sdb__large_commit_add(&job->large, c->merged))) {
        c->large = &job->large;
    }
}

static sdb_status run_in_background(struct entry_commit *e)
{
    sdb_replication *r = e->r;
    struct outcome outcome = {0};
    struct apply_job *job = sdb__mem_alloc(r->db->allocator, sizeof *job);

    if (!job) return SDB_NOMEM;
    *job = (struct apply_job){.commit = *e, .large.db = r->db, .caller = e, .outcome = &outcome};
    sdb__stage_init(&job->sets, r->db);
    exchange_sets(job);
    job->commit.local.data = &job->sets.data;
    job->commit.local.merged = &job->sets.merged;
    job->commit.local.visible = on_visible;
    job->commit.local.context = job;
    find_spans(job);
    sdb__background_join(r);
    r->background.is_running = true;
    r->background.has_thread = sdb__thread_start(&r->background.thread, run_thread, job);
    if (!r->background.has_thread) (void)run_job(job); /* a committed entry cannot be refused */
    (void)pthread_mutex_lock(&r->lock);
    while (!outcome.is_known) (void)pthread_cond_wait(&r->finished, &r->lock);
    (void)pthread_mutex_unlock(&r->lock);
    return outcome.status == SDB_OK ? SDB_OK : FAIL(outcome.status, "%s", outcome.message);
}

/* Most ranges are short, and need no thread. SDB_END: these are long, and nothing was done. */
static sdb_status run_unless_long(struct entry_commit *e)
{
    const struct local_commit before = e->local;
    struct large_commit spare;
    sdb_status status;

    e->local.spare = &spare;
    e->local.defers_large = true;
    status = sdb__entry_commit_run(e);
    if (e->local.large) sdb__large_commit_done(&spare);
    e->local.spare = NULL;
    if (status != SDB_OK) e->local = before;
    return status;
}

sdb_status sdb__background_run(struct entry_commit *e)
{
    const struct local_commit *c = &e->local;
    sdb_status status;

    if (c->catalog->count || c->is_step) return sdb__entry_commit_run(e);
    if (c->large || c->data->count >= LARGE_COMMIT_OPS) return run_in_background(e);
    if (!may_have_long_ranges(c)) return sdb__entry_commit_run(e);
    status = run_unless_long(e);
    return status == SDB_END ? run_in_background(e) : status;
}

void sdb__replication_use_background(sdb_replication *r)
{
    if (!r->db->has_workers) return;
    atomic_store(&r->db->shared, true);
    r->background.is_enabled = true;
}

bool sdb__replication_is_in_background(sdb_replication *r)
{
    return r->background.is_running;
}
