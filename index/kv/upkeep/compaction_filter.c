/* SPDX-License-Identifier: Apache-2.0 */
/*
 * compaction_filter.c: the compaction filters of a handle, and the threads that run them.
 *
 * A filter does not run inside compaction, whose output is not logged and differs between replicas.
 * It runs in passes of ordinary transactions (filter_pass.c). One background thread serves all
 * filters of a handle, and always takes one batch of the filter that has been due the longest. To
 * the engine it is one of the program's threads, so it works in a guest and outlasts an owner.
 *
 * A filter has at most one *runner*: the background thread for one batch, or a caller of
 * sdb_compaction_filter_run for its whole pass.
 *
 * Invariants: I1 the mutex is not held during a batch, and only the worker's lock is taken under
 *   it. I2 a removed filter stays in the list until its runner frees it, so that every remover can
 *   wait for that. I3 the thread stays while a background filter exists, so only setting one can
 *   fail to start it.
 * Costs: none for a handle that never had a filter. Each batch and call walks the list of filters.
 */
#include "engine/base/clock.h"
#include "engine/base/invariant.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/background_error.h"
#include "index/kv/core/filter_hooks.h"
#include "index/kv/core/handle_state.h"
#include "index/kv/core/replicating.h"
#include "index/kv/upkeep/filter_pass.h"

/* After an error, and while the database is a follower. */
#define FILTER_RETRY_MS ((uint64_t)TUNABLE("filter_retry_ms", 1000, 10))
enum { DEFAULT_INTERVAL_MS = 3600000, WAKE_MS = 1, PROGRESS_MS = 100, LONGEST_SLEEP_MS = 600000 };

struct compaction_filter {
    struct compaction_filter *next;
    struct filter_task task;
    uint64_t interval_ms;
    bool is_background;
    /* Under the mutex. */
    uintptr_t runner; /* thread_self(), or 0 */
    bool is_awaited;  /* by sdb_compaction_filter_run, which goes before the background thread */
    bool is_removed;
    uint64_t due_ns;    /* of the next background batch */
    uint64_t rested_ns; /* the rate allows no batch before this time */
    sdb_compaction_filter_stats stats;
    /* The runner's. */
    struct filter_pass background_pass;
    sdb_status reported_status;
};

struct filter_set {
    const sdb_allocator *allocator;
    pthread_mutex_t mutex;
    pthread_cond_t changed; /* a runner has left, or a filter was removed */
    struct compaction_filter *first;
    struct compaction_filter *in_background; /* whose runner is the background thread, or NULL */
    bool is_suspended;
    struct worker worker;
};

/* ---- the set of a handle ------------------------------------------------------------------ */

static void free_filter(struct filter_set *set, struct compaction_filter *filter)
{
    struct compaction_filter **link = &set->first;

    assert(!filter->runner);
    while (*link != filter) link = &(*link)->next;
    *link = filter->next;
    sdb__filter_pass_reset(&filter->background_pass, set->allocator);
    sdb__mem_free(set->allocator, filter);
}

static void free_filter_set(struct filter_set *set)
{
    sdb__worker_done(&set->worker);
    while (set->first) free_filter(set, set->first);
    (void)pthread_cond_destroy(&set->changed);
    (void)pthread_mutex_destroy(&set->mutex);
    sdb__mem_free(set->allocator, set);
}

struct filter_slot {
    struct filter_set *_Atomic set;
};

static void clear_filter_slot(void *state, const sdb_allocator *allocator)
{
    struct filter_slot *slot = state;

    (void)allocator;
    if (slot->set) free_filter_set(slot->set);
}

static const struct handle_state_type filter_slot_type = {.size = sizeof(struct filter_slot),
                                                          .done = clear_filter_slot};

static struct filter_set *find_filter_set(sdb_db *db)
{
    struct filter_slot *slot = sdb__handle_state_find(db, &filter_slot_type);

    return slot ? atomic_load(&slot->set) : NULL;
}

static sdb_status create_filter_set(sdb_db *db)
{
    struct filter_set *none = NULL;
    void *slot;

    TRY(sdb__handle_state(db, &filter_slot_type, &slot));
    struct filter_set *set = sdb__mem_zalloc(db->allocator, 1, sizeof *set);

    if (!set || !sdb__cond_init(&set->changed)) {
        sdb__mem_free(db->allocator, set);
        return SDB_NOMEM;
    }
    set->allocator = db->allocator;
    (void)pthread_mutex_init(&set->mutex, NULL);
    sdb__worker_init(&set->worker);
    if (!atomic_compare_exchange_strong(&((struct filter_slot *)slot)->set, &none, set))
        free_filter_set(set);
    return SDB_OK;
}

static struct compaction_filter *find_filter(struct filter_set *set, const sdb_keyspace *keyspace)
{
    struct compaction_filter *filter = set->first;

    ASSERT_HELD(&set->mutex);
    while (filter && filter->task.keyspace != keyspace) filter = filter->next;
    return filter;
}

/* A runner must not wait for another one, which might be waiting for it. */
static bool is_filter_runner(struct filter_set *set)
{
    const struct compaction_filter *filter = set->first;

    ASSERT_HELD(&set->mutex);
    while (filter && filter->runner != thread_self()) filter = filter->next;
    return filter != NULL;
}

static void remove_filter_locked(struct filter_set *set, const sdb_keyspace *keyspace)
{
    struct compaction_filter *filter;

    while ((filter = find_filter(set, keyspace)) != NULL && filter->runner) {
        filter->is_removed = true;
        atomic_store(&filter->task.must_stop, true);
        (void)pthread_cond_broadcast(&set->changed);
        if (is_filter_runner(set) || MUTANT(filter_removal_does_not_wait)) return;
        (void)pthread_cond_wait(&set->changed, &set->mutex);
    }
    if (filter) free_filter(set, filter);
}

/* ---- running ------------------------------------------------------------------------------ */

/* Saturates at about 30 years. */
static uint64_t time_after(uint64_t time_ns, double seconds)
{
    return time_ns + (uint64_t)((seconds < 1e9 ? seconds : 1e9) * 1e9);
}

static void add_filter_counts(sdb_compaction_filter_stats *sum,
                              const sdb_compaction_filter_stats *counts)
{
    sum->passes += counts->passes;
    sum->kept += counts->kept;
    sum->removed += counts->removed;
    sum->changed += counts->changed;
    sum->skipped += counts->skipped;
    sum->conflicts += counts->conflicts;
    sum->errors += counts->errors;
    sum->bytes += counts->bytes;
}

/* Releases the mutex meanwhile. */
static sdb_status step_filter(struct filter_set *set, struct compaction_filter *filter,
                              struct filter_pass *pass)
{
    const uint64_t begun_ns = sdb__clock_now_ns(), rate = filter->task.bytes_per_second;
    sdb_compaction_filter_stats counts;

    assert(filter->runner == thread_self());
    (void)pthread_mutex_unlock(&set->mutex);
    const sdb_status status = sdb__filter_pass_step(&filter->task, pass, &counts);

    (void)pthread_mutex_lock(&set->mutex);
    add_filter_counts(&filter->stats, &counts);
    if (rate && !MUTANT(filter_ignores_rate))
        filter->rested_ns = time_after(begun_ns, (double)counts.bytes / (double)rate);
    return status;
}

static void release_filter(struct filter_set *set, struct compaction_filter *filter)
{
    ASSERT_HELD(&set->mutex);
    filter->runner = 0;
    atomic_store(&filter->task.must_stop, false);
    if (filter->is_removed) free_filter(set, filter);
    (void)pthread_cond_broadcast(&set->changed);
}

/* ---- in the background -------------------------------------------------------------------- */

/*
 * All filters share one job, whose repeated errors would be reported again after each success of
 * another filter. So each filter reports only when its own status changes. A retry can fit
 * fewer entries in its batch, or lose a race, so only the end of a pass clears an error.
 */
static void report_filter_status(struct filter_set *set, struct compaction_filter *filter,
                                 sdb_status status)
{
    sdb_db *db = filter->task.keyspace->db;

    if (status == SDB_OK ? !filter->background_pass.has_ended
                         : status == SDB_CONFLICT || status == SDB_BUSY)
        return;
    if (status == filter->reported_status || atomic_load(&filter->task.must_stop)) return;
    filter->reported_status = status;
    (void)pthread_mutex_unlock(&set->mutex);
    (void)sdb__background_result(db, SDB_BACKGROUND_FILTER, SDB_OK);
    (void)sdb__background_result(db, SDB_BACKGROUND_FILTER, status);
    (void)pthread_mutex_lock(&set->mutex);
}

/* Returns the milliseconds until the filter's next batch. */
static uint64_t step_in_background(struct filter_set *set, struct compaction_filter *filter)
{
    const sdb_keyspace *keyspace = filter->task.keyspace;

    if (db_is_follower(keyspace->db) && !atomic_load(&keyspace->dropped)) return FILTER_RETRY_MS;
    const sdb_status status = step_filter(set, filter, &filter->background_pass);

    if (status == SDB_NOTFOUND) filter->is_removed = true;
    report_filter_status(set, filter, status);
    if (status != SDB_OK) return atomic_load(&filter->task.must_stop) ? 0 : FILTER_RETRY_MS;
    if (!filter->background_pass.has_ended) return 0;
    sdb__filter_pass_reset(&filter->background_pass, set->allocator);
    return filter->interval_ms;
}

/* UINT64_MAX until another thread wakes the worker. */
static uint64_t filter_due_ns(const struct filter_set *set, const struct compaction_filter *filter)
{
    if (set->is_suspended || filter->runner || filter->is_awaited) return UINT64_MAX;
    return filter->due_ns > filter->rested_ns ? filter->due_ns : filter->rested_ns;
}

static struct compaction_filter *next_background_filter(struct filter_set *set)
{
    struct compaction_filter *next = NULL;

    for (struct compaction_filter *f = set->first; f; f = f->next)
        if (f->is_background && (!next || filter_due_ns(set, f) < filter_due_ns(set, next)))
            next = f;
    return next;
}

static sdb_status run_due_filters(void *context, bool woken)
{
    struct filter_set *set = context;
    struct compaction_filter *filter;

    (void)woken;
    sdb__worker_unmark_engine_thread();
    (void)pthread_mutex_lock(&set->mutex);
    while ((filter = next_background_filter(set)) != NULL) {
        const uint64_t due_ns = filter_due_ns(set, filter), now_ns = sdb__clock_now_ns();

        if (due_ns > now_ns) {
            const uint64_t wait_ms = (due_ns - now_ns) / SDB_MS_NS + 1;

            sdb__worker_repeat(&set->worker,
                               wait_ms < LONGEST_SLEEP_MS ? wait_ms : LONGEST_SLEEP_MS);
            break;
        }
        filter->runner = thread_self();
        set->in_background = filter;
        const uint64_t pause_ms = step_in_background(set, filter);

        filter->due_ns = time_after(sdb__clock_now_ns(), (double)pause_ms / 1000);
        set->in_background = NULL;
        release_filter(set, filter);
    }
    (void)pthread_mutex_unlock(&set->mutex);
    return SDB_OK;
}

/* Makes the thread look at the filters again. Without one, no filter needs it (I3). */
static void wake_filter_thread(struct filter_set *set)
{
    ASSERT_HELD(&set->mutex);
    if (atomic_load(&set->worker.running)) (void)sdb__worker_arm(&set->worker);
}

/* ---- filter_hooks.h ----------------------------------------------------------------------- */

void sdb__filters_suspend(sdb_db *db)
{
    struct filter_set *set = find_filter_set(db);

    if (!set) return;
    (void)pthread_mutex_lock(&set->mutex);
    if (!is_filter_runner(set)) { /* else its transaction makes the close fail */
        set->is_suspended = true;
        if (set->in_background) atomic_store(&set->in_background->task.must_stop, true);
        while (set->in_background && !MUTANT(close_does_not_wait_for_filter))
            (void)pthread_cond_wait(&set->changed, &set->mutex);
    }
    (void)pthread_mutex_unlock(&set->mutex);
}

void sdb__filters_resume(sdb_db *db)
{
    struct filter_set *set = find_filter_set(db);

    if (!set || MUTANT(refused_close_stops_filter)) return;
    (void)pthread_mutex_lock(&set->mutex);
    set->is_suspended = false;
    wake_filter_thread(set);
    (void)pthread_mutex_unlock(&set->mutex);
}

void sdb__filters_remove(sdb_keyspace *keyspace)
{
    struct filter_set *set = find_filter_set(keyspace->db);

    if (!set) return;
    (void)pthread_mutex_lock(&set->mutex);
    remove_filter_locked(set, keyspace);
    wake_filter_thread(set); /* it may exit now */
    (void)pthread_mutex_unlock(&set->mutex);
}

sdb_status sdb__filters_check_drop(sdb_keyspace *keyspace)
{
    struct filter_set *set = keyspace->db->inherited ? NULL : find_filter_set(keyspace->db);

    if (!set) return SDB_OK;
    (void)pthread_mutex_lock(&set->mutex);
    const struct compaction_filter *filter = find_filter(set, keyspace);
    const bool cannot_wait = filter && filter->runner != thread_self() && is_filter_runner(set);

    (void)pthread_mutex_unlock(&set->mutex);
    if (!cannot_wait) return SDB_OK;
    return FAIL(SDB_INVALID, "a compaction filter or its progress callback must not drop keyspace "
                "\"%s\", which has another filter", keyspace->name);
}

bool sdb__filters_have_thread(sdb_db *db)
{
    const struct filter_set *set = find_filter_set(db);

    return set && set->worker.started;
}

/* ---- the public calls --------------------------------------------------------------------- */

static sdb_status refuse_filter_runner(sdb_db *db, const char *call)
{
    struct filter_set *set = find_filter_set(db);

    if (!set) return SDB_OK;
    (void)pthread_mutex_lock(&set->mutex);
    const bool is_runner = is_filter_runner(set);

    (void)pthread_mutex_unlock(&set->mutex);
    if (!is_runner) return SDB_OK;
    return FAIL(SDB_INVALID, "a compaction filter must not call %s, nor may its progress callback",
                call);
}

static sdb_status fail_no_filter(const sdb_keyspace *keyspace)
{
    return FAIL(SDB_NOTFOUND, "keyspace \"%s\" has no compaction filter", keyspace->name);
}

static sdb_status read_filter_options(const sdb_compaction_filter_options *given,
                                      sdb_compaction_filter_options *out)
{
    *out = SDB_COMPACTION_FILTER_OPTIONS_INIT;
    if (given && given->size < sizeof given->size)
        return FAIL(SDB_INVALID, "options: size is not set; begin with "
                    "SDB_COMPACTION_FILTER_OPTIONS_INIT");
    if (given) memcpy(out, given, given->size < sizeof *out ? given->size : sizeof *out);
    if (out->flags & ~(unsigned)SDB_COMPACTION_FILTER_MANUAL)
        return FAIL(SDB_INVALID, "sdb_compaction_filter_set: unknown flags %#x", out->flags);
    if (!out->interval_ms) out->interval_ms = DEFAULT_INTERVAL_MS;
    return SDB_OK;
}

/* Takes over `filter`. */
static sdb_status install_filter(struct filter_set *set, struct compaction_filter *filter)
{
    /* Normal priority, because the thread may become the owner and start the engine's threads. */
    static const struct worker_job job = {"sdb-filter", false, WAKE_MS, run_due_filters};

    (void)pthread_mutex_lock(&set->mutex);
    remove_filter_locked(set, filter->task.keyspace);
    filter->next = set->first;
    set->first = filter;
    const bool has_thread = !filter->is_background || sdb__worker_start(&set->worker, &job, set);

    if (!has_thread) free_filter(set, filter);
    (void)pthread_mutex_unlock(&set->mutex);
    return has_thread ? SDB_OK : sdb__thread_fail("the compaction filter");
}

sdb_status sdb_compaction_filter_set(sdb_keyspace *keyspace, sdb_compaction_filter_fn fn,
                                     void *context, const sdb_compaction_filter_options *options)
{
    sdb_compaction_filter_options o;

    if (!keyspace || !fn)
        return FAIL(SDB_INVALID, "sdb_compaction_filter_set: an argument is NULL");
    sdb_db *db = keyspace->db;

    TRY(read_filter_options(options, &o));
    TRY(sdb__filter_check_keyspace(keyspace));
    if (db->readonly) return FAIL(SDB_READONLY, "%s is open read-only", db->path);
    TRY(refuse_filter_runner(db, "sdb_compaction_filter_set"));
    if (!find_filter_set(db)) TRY(create_filter_set(db));
    struct compaction_filter *filter = sdb__mem_zalloc(db->allocator, 1, sizeof *filter);

    if (!filter) return SDB_NOMEM;
    filter->task = (struct filter_task){keyspace, fn, context, o.bytes_per_second, false};
    filter->interval_ms = o.interval_ms;
    filter->is_background = !(o.flags & SDB_COMPACTION_FILTER_MANUAL) &&
                            !(db->options.flags & SDB_OPEN_NO_THREADS);
    return install_filter(find_filter_set(db), filter);
}

sdb_status sdb_compaction_filter_clear(sdb_keyspace *keyspace)
{
    if (!keyspace) return FAIL(SDB_INVALID, "sdb_compaction_filter_clear: keyspace is NULL");
    if (keyspace->db->inherited) return SDB_OK;
    TRY(refuse_filter_runner(keyspace->db, "sdb_compaction_filter_clear"));
    sdb__filters_remove(keyspace);
    return SDB_OK;
}

sdb_status sdb_compaction_filter_stat(sdb_keyspace *keyspace,
                                      sdb_compaction_filter_stats *out_stats)
{
    if (!keyspace || !out_stats || out_stats->size < sizeof out_stats->size)
        return FAIL(SDB_INVALID, "sdb_compaction_filter_stat: an argument is NULL, or has no size");
    TRY(sdb__db_alive(keyspace->db));
    struct filter_set *set = find_filter_set(keyspace->db);

    if (!set) return fail_no_filter(keyspace);
    (void)pthread_mutex_lock(&set->mutex);
    const struct compaction_filter *filter = find_filter(set, keyspace);

    if (filter) sdb__mem_give(out_stats, &filter->stats, sizeof filter->stats);
    (void)pthread_mutex_unlock(&set->mutex);
    return filter ? SDB_OK : fail_no_filter(keyspace);
}

/* ---- a pass on request -------------------------------------------------------------------- */

struct requested_pass {
    struct filter_pass pass;
    sdb_progress_fn progress; /* or NULL */
    void *context;
    uint64_t total_bytes;
};

/* Waits to become the runner of the keyspace's filter. NULL: there is none. */
static struct compaction_filter *acquire_filter(struct filter_set *set,
                                                const sdb_keyspace *keyspace)
{
    struct compaction_filter *filter;

    while ((filter = find_filter(set, keyspace)) != NULL && filter->runner) {
        filter->is_awaited = true;
        (void)pthread_cond_wait(&set->changed, &set->mutex);
    }
    if (!filter) return NULL;
    filter->is_awaited = false;
    filter->runner = thread_self();
    return filter;
}

/* Releases the mutex meanwhile. */
static sdb_status report_filter_progress(struct filter_set *set, const struct requested_pass *r)
{
    const uint64_t done = r->pass.done_bytes;
    const uint64_t total = r->pass.has_ended || r->total_bytes < done ? done : r->total_bytes;

    if (!r->progress) return SDB_OK;
    (void)pthread_mutex_unlock(&set->mutex);
    const bool cancels = r->progress(r->context, done, total) != 0;

    (void)pthread_mutex_lock(&set->mutex);
    return cancels && !r->pass.has_ended
               ? FAIL(SDB_CANCELLED, "the pass of the compaction filter was cancelled") : SDB_OK;
}

static sdb_status run_requested_pass(struct filter_set *set, struct compaction_filter *filter,
                                     struct requested_pass *r)
{
    while (!r->pass.has_ended) {
        const uint64_t now_ns = sdb__clock_now_ns(), report_ns = now_ns + PROGRESS_MS * SDB_MS_NS;

        if (now_ns >= filter->rested_ns || filter->is_removed) /* the second stops at once */
            TRY(step_filter(set, filter, &r->pass));
        else
            (void)sdb__cond_wait_until(&set->changed, &set->mutex,
                                       filter->rested_ns < report_ns ? filter->rested_ns
                                                                     : report_ns);
        TRY(report_filter_progress(set, r));
    }
    return SDB_OK;
}

sdb_status sdb_compaction_filter_run(sdb_keyspace *keyspace, const sdb_range *range,
                                     sdb_progress_fn progress, void *context)
{
    struct requested_pass r = {.pass.range = range, .progress = progress, .context = context};

    if (!keyspace) return FAIL(SDB_INVALID, "sdb_compaction_filter_run: keyspace is NULL");
    sdb_db *db = keyspace->db;
    struct filter_set *set = find_filter_set(db);

    TRY(sdb__db_alive(db));
    if (!set) return fail_no_filter(keyspace);
    TRY(refuse_filter_runner(db, "sdb_compaction_filter_run"));
    if (progress) TRY(sdb_size_approx(keyspace, range, &r.total_bytes));
    db_enter(db); /* sdb_close is refused between the batches too */
    (void)pthread_mutex_lock(&set->mutex);
    struct compaction_filter *filter = acquire_filter(set, keyspace);
    const sdb_status status = filter ? run_requested_pass(set, filter, &r)
                                     : fail_no_filter(keyspace);

    if (filter) release_filter(set, filter);
    wake_filter_thread(set);
    (void)pthread_mutex_unlock(&set->mutex);
    sdb__filter_pass_reset(&r.pass, db->allocator);
    db_leave(db);
    return status;
}
