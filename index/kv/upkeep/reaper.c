/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reaper.c: what has expired goes from the file.
 *
 * Idea: nobody sees expired values any more, so there is no hurry, and no index of expiries that
 *   each put would have to keep. Keyspaces in which something has expired are gone through from the
 *   first key to the last, a step at a time; what is found is removed by commits of a blind
 *   operation, OP_REAP: "remove the key if its expiry is <= T". It is judged when it is applied, so
 *   who overwrites the key meanwhile is not in the way, and recovery does the same again.
 *
 *     look at 16384 entries │ commit │ look … │ end: next_expiry is known, the keyspace rests
 *
 * Why no version is left. T is at most the time of each open snapshot, and of each that opens
 *   before the commit is visible (snapshot.c): for all of them the value was gone before, and is
 *   now. So removal takes no memory, conflicts with nobody, and is no change to anybody.
 *
 * Invariants: I1 under reap_lock one thread at a time. I2 next_expiry of a keyspace is lowered by
 *   who puts, and raised only at the end of a round that has seen all entries. I3 a keyspace that
 *   is dropped meanwhile may be read wrongly, but what comes of it is not used.
 * Costs: 40 ns an entry looked at, and its pages, at LOOK_MOST entries in INTERVAL_MS; while much
 *   of what is looked at has expired, half of the time at most. A keyspace rests for REST_FACTOR
 *   times what its round took. Nothing is read while nothing can have expired.
 * Source: sampling with a time limit as long as a quarter has expired, Redis (expire.c), here in
 *   the order of keys, so that each page is read once a round.
 * Not here: what readers make of expiries (expiry.c); LSM keyspaces, whose merges remove what has
 *   expired (lsm_due.c), and are woken from here.
 */
#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/background_error.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/lsm/lsm.h"
#include "index/kv/core/range.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/read/scan.h"

enum {
    LOOK_MOST = 16384, /* entries in a step */
    REAP_MOST = 1024,  /* removals in a commit: a quiet one (snapshot.c) */
    INTERVAL_MS = 100,
    REST_LEAST_MS = 1000,
    REST_FACTOR = 4,
    SLEEP_MAX_MS = 600000, /* the system's clock may be set meanwhile */
    STALE_EACH_MS = 5000 /* merges of what has expired are asked for so often */
};
/* REAPER_NONE: the thread is absent or in a long sleep, so the next commit has to arm it. */
enum reaper_state { REAPER_NONE, REAPER_STARTED, REAPER_UNWANTED };

static const uint64_t ms_ns = 1000000;

/* What a step did. */
struct step {
    size_t looked;
    uint64_t removed;
    bool at_end;
};

/* Lowers what is known of a keyspace's next expiry. */
static void lower_next(sdb_keyspace *keyspace, uint64_t to)
{
    uint64_t next = atomic_load(&keyspace->state->next_expiry);

    while (to < next && !atomic_compare_exchange_weak(&keyspace->state->next_expiry, &next, to))
        continue;
}

/* ---- a step ------------------------------------------------------------------------------- */

/* Passes one entry: it goes if it has expired by `limit_ms`. */
static sdb_status look_at(struct reaping *r, const struct scan *scan, uint64_t limit_ms,
                          struct write_set *writes)
{
    enum node_kind kind;
    struct bytes payload = node_payload(scan->leaf.node, scan->at, &kind);
    uint64_t expiry = node_take_expiry(&kind, &payload);
    const struct kv_op op = {.code = OP_REAP, .keyspace = r->keyspace, .key = view(&scan->key),
                          .time = limit_ms};

    if (is_gone(expiry, limit_ms)) return sdb__writes_add_timed(writes, &op, false);
    if (expiry && expiry < r->next) r->next = expiry;
    return SDB_OK;
}

/* Looks at entries from r->place on, and leaves r->place at the first that was not looked at. */
static sdb_status gather(sdb_keyspace *keyspace, struct reaping *r, uint64_t limit_ms,
                         size_t most, struct write_set *writes, struct step *step)
{
    const struct snapshot newest = {.commit = UINT64_MAX};
    struct scan scan;
    sdb_status status;

    sdb__scan_init(&scan, keyspace, &newest);
    status = sdb__scan_seek(&scan, view(&r->place), false);
    for (; status == SDB_OK && step->looked < LOOK_MOST && writes->count < most; step->looked++) {
        status = look_at(r, &scan, limit_ms, writes);
        if (status == SDB_OK) status = sdb__scan_next(&scan);
    }
    if (status == SDB_OK)
        status = sdb__buffer_set(keyspace->db->allocator, &r->place, view(&scan.key));
    sdb__scan_done(&scan);
    step->at_end = status == SDB_END ||
                   atomic_load_explicit(&keyspace->dropped, memory_order_acquire);
    return step->at_end ? SDB_OK : status;
}

/* A guest's commit cannot carry them, so the owner must stay the owner. */
static sdb_status commit_removals(sdb_db *db, struct write_set *writes)
{
    sdb_status status;

    if (!sdb__share_hold_quietly(db)) return sdb__share_fail_deposed(db);
    status = sdb__commit(db, writes, NULL, NULL, SDB_DURABILITY_NONE);
    sdb__share_release(db);
    return status;
}

/* One step of a round, which removes at most `most`. */
static sdb_status take_step(sdb_keyspace *keyspace, struct reaping *r, size_t most,
                            struct step *step)
{
    sdb_db *db = keyspace->db;
    uint64_t before = atomic_load(&db->expired_removed), limit_ms;
    struct write_set writes;
    sdb_status status;

    *step = (struct step){0};
    sdb__writes_init(&writes, db->allocator, false);
    limit_ms = sdb__snapshot_reap_begin(db, sdb__expiry_now_ms(&db->expiry));
    status = gather(keyspace, r, limit_ms, most, &writes, step);
    if (status == SDB_OK && writes.count) status = commit_removals(db, &writes);
    sdb__snapshot_reap_end(db);
    sdb__writes_done(&writes);
    step->removed = atomic_load(&db->expired_removed) - before;
    if (status == SDB_NOTFOUND) { /* it was dropped */
        step->at_end = true;
        status = SDB_OK;
    }
    return status;
}

/* ---- rounds ------------------------------------------------------------------------------- */

static void begin_round(struct reaping *r, sdb_keyspace *keyspace)
{
    r->keyspace = keyspace->tree.id;
    r->place.size = 0;
    r->next = UINT64_MAX;
    r->begun_ns = sdb__clock_now_ns();
    /* A commit notes its expiries before it puts: none of it may be between the two. */
    (void)pthread_mutex_lock(&keyspace->db->commit_lock);
    atomic_store(&keyspace->state->next_expiry, UINT64_MAX); /* a put meanwhile lowers it again */
    (void)pthread_mutex_unlock(&keyspace->db->commit_lock);
}

/* `whole`: all entries have been looked at. */
static void end_round(struct reaping *r, sdb_keyspace *keyspace, bool whole)
{
    uint64_t now_ns = sdb__clock_now_ns(), rest_ns = (now_ns - r->begun_ns) * REST_FACTOR;

    if (rest_ns < REST_LEAST_MS * ms_ns) rest_ns = REST_LEAST_MS * ms_ns;
    if (whole) keyspace->state->rest_until_ns = now_ns + rest_ns;
    lower_next(keyspace, whole ? r->next : 0);
    r->keyspace = 0;
    atomic_fetch_add(&keyspace->db->reap_rounds, whole);
}

/*
 * The first keyspace with a number above `after` in which something may have expired; `rested`: one
 * that has rested. NULL: there is none. The caller releases it.
 */
static sdb_keyspace *find_due(sdb_db *db, uint32_t after, bool rested)
{
    uint64_t now_ms = sdb__expiry_now_ms(&db->expiry), now_ns = sdb__clock_now_ns();
    sdb_keyspace *found = NULL;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    for (size_t i = 0; i < db->keyspace_count && !found; i++) {
        sdb_keyspace *k = db->keyspaces[i];
        bool halfway = k->tree.id == db->reaping.keyspace;

        if (k->tree.id <= after || k->lsm || /* merges remove what has expired */
            !atomic_load(&k->state->expiring) || atomic_load(&k->dropped) ||
            (atomic_load(&k->state->next_expiry) > now_ms && !halfway) ||
            (rested && k->state->rest_until_ns > now_ns))
            continue;
        found = k;
        sdb__keyspace_hold(found);
    }
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return found;
}

/* Holds the keyspace that the background is going through, or the next. NULL: nothing is due. */
static sdb_keyspace *find_round(sdb_db *db)
{
    sdb_keyspace *keyspace = NULL;

    if (db->reaping.keyspace) {
        (void)pthread_mutex_lock(&db->keyspace_lock);
        keyspace = sdb__keyspace_by_id(db, db->reaping.keyspace);
        if (keyspace && atomic_load(&keyspace->dropped)) keyspace = NULL;
        if (keyspace) sdb__keyspace_hold(keyspace);
        (void)pthread_mutex_unlock(&db->keyspace_lock);
        if (keyspace) return keyspace;
        db->reaping.keyspace = 0;
    }
    keyspace = find_due(db, 0, true); /* those just gone through rest: the others' turn comes */
    if (keyspace) begin_round(&db->reaping, keyspace);
    return keyspace;
}

/* ---- in the background -------------------------------------------------------------------- */

/* A step of the background's. SDB_END: nothing is due. */
static sdb_status step_on(sdb_db *db, struct step *step)
{
    sdb_keyspace *keyspace = db_is_follower(db) ? NULL : find_round(db);
    sdb_status status;

    if (!keyspace) return SDB_END;
    status = sdb__db_alive(db);
    if (status == SDB_OK) status = take_step(keyspace, &db->reaping, REAP_MOST, step);
    if (status == SDB_OK && step->at_end) end_round(&db->reaping, keyspace, true);
    if (status != SDB_OK) end_round(&db->reaping, keyspace, false);
    sdb__keyspace_release(keyspace);
    return status;
}

/* Whether the next step should follow at once. */
static bool finds_much(const struct step *step)
{
    return step->looked && step->removed * 4 >= step->looked;
}

/* The earliest time at which there may be something to remove; UINT64_MAX: never. */
static uint64_t next_due_ms(sdb_db *db)
{
    uint64_t next = UINT64_MAX;

    (void)pthread_mutex_lock(&db->keyspace_lock);
    for (size_t i = 0; i < db->keyspace_count; i++) {
        const sdb_keyspace *k = db->keyspaces[i];
        const uint64_t due = atomic_load(k->lsm ? &k->lsm->stale_ms : &k->state->next_expiry);

        if ((k->lsm || atomic_load(&k->state->expiring)) && !atomic_load(&k->dropped) && due < next)
            next = due;
    }
    (void)pthread_mutex_unlock(&db->keyspace_lock);
    return next;
}

/* Sleeps until the next expiry, or lets the thread exit if there is none. */
static void plan_next_round(sdb_db *db, bool is_busy)
{
    int started = REAPER_STARTED;
    uint64_t next_ms;

    if (sdb__db_alive(db) != SDB_OK) return;
    /* A test's clock may jump, and a running compaction changes when tables become stale. */
    if (is_busy || atomic_load(&db->clock) || atomic_load(&db->tender.running)) {
        sdb__worker_repeat(&db->reaper, INTERVAL_MS);
        return;
    }
    /* Each commit either is seen by next_due_ms, or sees the state. */
    (void)pthread_mutex_lock(&db->commit_lock);
    if (!MUTANT(sleeping_reaper_not_woken))
        (void)atomic_compare_exchange_strong(&db->reaper_state, &started, REAPER_NONE);
    (void)pthread_mutex_unlock(&db->commit_lock);
    next_ms = next_due_ms(db);
    if (next_ms == UINT64_MAX) return;
    next_ms = sdb__expiry_remaining_ms(&db->expiry, next_ms);
    if (next_ms < INTERVAL_MS) next_ms = INTERVAL_MS;
    sdb__worker_repeat(&db->reaper, next_ms < SLEEP_MAX_MS ? next_ms : SLEEP_MAX_MS);
}

/* What cannot be done now (a full disk) is put off: the next round comes. */
static sdb_status reap(void *context, bool woken)
{
    uint64_t begun = sdb__clock_now_ns();
    sdb_db *db = context;
    struct step step;
    int none = REAPER_NONE;
    sdb_status status;

    (void)woken;
    (void)atomic_compare_exchange_strong(&db->reaper_state, &none, REAPER_STARTED);
    do {
        (void)pthread_mutex_lock(&db->reap_lock);
        status = step_on(db, &step);
        (void)pthread_mutex_unlock(&db->reap_lock);
    } while (status == SDB_OK && finds_much(&step) &&
             sdb__clock_now_ns() - begun < INTERVAL_MS * ms_ns / 2);
    (void)sdb__background_result(db, SDB_BACKGROUND_EXPIRY, status);
    if (begun >= db->stale_after_ns && db_is_writable(db) && sdb__lsm_is_stale(db)) {
        db->stale_after_ns = begun + STALE_EACH_MS * ms_ns; /* it may fail, on a full disk */
        atomic_store(&db->lsm_due, true);
        sdb__lsm_tend(db);
    }
    plan_next_round(db, status != SDB_END);
    return SDB_OK;
}

void sdb__reaper_start(sdb_db *db)
{
    bool unwanted = db->readonly || (db->options.flags & SDB_OPEN_NO_THREADS);
    static const struct worker_job reaping = {"sdb-reaper", true, INTERVAL_MS, reap};
    int none = REAPER_NONE;

    if (!atomic_compare_exchange_strong(&db->reaper_state, &none,
                                        unwanted ? REAPER_UNWANTED : REAPER_STARTED) ||
        unwanted)
        return;
    if (!sdb__worker_start(&db->reaper, &reaping, db))
        atomic_store(&db->reaper_state, REAPER_NONE); /* the next commit tries it again */
}

/* While much has expired, each commit takes a step, so removal keeps up with any rate of puts. */
void sdb__reaper_stand_in(sdb_db *db)
{
    struct step step = {0};

    /* A replicated removal waits for other machines, and a step must not take reap_lock. */
    if (!db->has_workers || db->guest || db_is_replicated(db) || !db_is_writable(db) ||
        maintenance_in_step(&db->maintenance) || pthread_mutex_trylock(&db->reap_lock) != 0)
        return;
    const uint64_t now_ns = sdb__clock_now_ns();

    if (now_ns >= db->reaping.next_step_ns) {
        ASIDE(sdb__background_result(db, SDB_BACKGROUND_EXPIRY, step_on(db, &step)));
        if (!finds_much(&step)) db->reaping.next_step_ns = now_ns + INTERVAL_MS * ms_ns;
    }
    (void)pthread_mutex_unlock(&db->reap_lock);
}

void sdb__reaper_stop(sdb_db *db)
{
    atomic_store(&db->reaper_state, REAPER_UNWANTED);
    sdb__worker_stop(&db->reaper);
}

/* ---- on request --------------------------------------------------------------------------- */

/* Goes through one keyspace and removes at most `limit`. */
static sdb_status reap_keyspace(sdb_keyspace *keyspace, uint64_t limit, uint64_t *removed)
{
    struct reaping r = {0};
    struct step step = {0};
    sdb_status status = SDB_OK;

    begin_round(&r, keyspace);
    while (status == SDB_OK && !step.at_end && *removed < limit) {
        uint64_t left = limit - *removed;

        status = sdb__db_alive(keyspace->db);
        if (status == SDB_OK)
            status = take_step(keyspace, &r, left < REAP_MOST ? (size_t)left : REAP_MOST, &step);
        if (status == SDB_OK) *removed += step.removed;
    }
    end_round(&r, keyspace, status == SDB_OK && step.at_end);
    sdb__buffer_done(keyspace->db->allocator, &r.place);
    return status;
}

sdb_status sdb_expire(sdb_db *db, uint64_t limit, uint64_t *out_removed)
{
    sdb_keyspace *keyspace;
    uint64_t removed = 0;
    uint32_t after = 0;
    sdb_status status = SDB_OK;

    if (!db) return FAIL(SDB_INVALID, "sdb_expire: db is NULL");
    TRY(sdb__db_alive(db));
    if (db->readonly) return FAIL(SDB_READONLY, "%s is open read-only", db->path);
    if (db_is_follower(db)) return sdb__replication_refuse(db);
    if (db_is_deferred(db)) TRY(sdb__recover_store(db));
    if (out_removed) *out_removed = 0;
    if (db_is_guest(db)) return GUEST_ADMIN(db, ADMIN_EXPIRE, .a = limit, .result = out_removed);
    if (limit == 0) limit = UINT64_MAX;
    (void)pthread_mutex_lock(&db->reap_lock);
    while (status == SDB_OK && removed < limit &&
           (keyspace = find_due(db, after, false)) != NULL) {
        status = reap_keyspace(keyspace, limit, &removed);
        after = keyspace->tree.id;
        sdb__keyspace_release(keyspace);
    }
    (void)pthread_mutex_unlock(&db->reap_lock);
    if (out_removed) *out_removed = removed;
    return status == SDB_OK && sdb__lsm_is_stale(db) ? sdb__lsm_work(db) : status;
}
