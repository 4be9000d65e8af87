/* SPDX-License-Identifier: Apache-2.0 */
/* commit_route.c: takes a transaction's commit to the owner, to replication or to the pipeline. */
#include <assert.h>

#include "engine/base/clock.h"
#include "engine/base/mutant.h"
#include "engine/base/thread.h"
#include "index/kv/core/catalog_change.h"
#include "index/kv/core/replicating.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/two_phase.h"
#include "index/kv/txn/commit.h"

enum { BATCH_PATIENCE_MS = 10000, BATCH_WAIT_MS = 2 };

/* ---- a local commit ----------------------------------------------------------------------- */

struct local_commit {
    struct commit commit;
    bool has_step_lock;
};

/* Waits for a running maintenance step, if its snapshot would make this commit costly. */
static void pause_maintenance(struct commit *c)
{
    const struct write_set *w = c->options->writes;
    sdb_db *db = c->db;

    if (!atomic_load_explicit(&db->maintenance.attachments, memory_order_relaxed) || c->is_step ||
        MUTANT(large_commit_ignores_step))
        return;
    if (!writes_may_keep_many(db, w) && w->bytes < db->options.version_bytes / 2) return;
    sdb__maintenance_lock(&db->maintenance);
    ((struct local_commit *)c)->has_step_lock = true;
}

static void resume_maintenance(struct commit *c)
{
    if (((struct local_commit *)c)->has_step_lock) sdb__maintenance_unlock(&c->db->maintenance);
}

static sdb_status validate_local(struct commit *c)
{
    const struct commit_options *options = c->options;

    if (db_is_replicated(c->db))
        return FAIL(SDB_CONFLICT, "replication was started during this commit: retry it");
    TRY(sdb__commit_validate(c->db, options->writes, options->reads, options->snapshot, &c->keys));
    if (c->catalog) {
        TRY(sdb__catalog_validate(c->db, c->catalog, options->snapshot));
        c->keys = UINT64_MAX;
    }
    TRY(sdb__commit_check_versions(c->db, options->writes));
    return c->merged ? sdb__commit_resolve_merges(c->db, options->writes, true, c->merged) : SDB_OK;
}

static sdb_status commit_locally(sdb_db *db, struct commit_options *options,
                                 struct write_set *catalog)
{
    static const struct commit_kind local = {
        .enter = pause_maintenance, .validate = validate_local, .leave = resume_maintenance};
    struct local_commit c = {{db, &local, options, catalog,
                              .is_step = maintenance_in_step(&db->maintenance)}, false};
    struct write_set merged;
    sdb_status status;

    if (options->writes->merges) {
        sdb__writes_init(&merged, db->allocator, false);
        c.commit.merged = &merged;
    }
    status = sdb__commit_run(&c.commit);
    if (c.commit.merged) sdb__writes_done(&merged);
    return status;
}

static sdb_status commit_with_catalog(sdb_db *db, struct commit_options *options)
{
    struct write_set catalog;
    sdb_status status;

    sdb__writes_init(&catalog, db->allocator, false);
    status = sdb__catalog_translate(db, options->writes, &catalog);
    if (status == SDB_OK && (catalog.count || options->writes->count)) {
        status = commit_locally(db, options, &catalog);
    } else if (status == SDB_OK) { /* it has dropped all that it created */
        status = sdb__commit_reads(db, options);
        options->is_done = status == SDB_OK;
    }
    sdb__writes_done(&catalog);
    return status;
}

/* ---- routing ------------------------------------------------------------------------------ */

/* Each attempt reads the whole batch, so their time is limited rather than their number. */
static bool pause_before_retry(uint64_t *deadline_ns)
{
    const uint64_t now_ns = sdb__clock_now_ns();

    if (!*deadline_ns) *deadline_ns = now_ns + (uint64_t)BATCH_PATIENCE_MS * SDB_MS_NS;
    if (now_ns >= *deadline_ns) return false;
    sdb__clock_sleep_ns(BATCH_WAIT_MS * SDB_MS_NS);
    return true;
}

/*
 * A batch has read nothing, so it is repeated after a conflict. It meets one only if replication
 * has just started, or in the locks of a commit over attached databases.
 */
static sdb_status commit_as_owner(sdb_db *db, struct commit_options *options)
{
    const bool has_catalog = writes_change_catalog(options->writes) && options->snapshot;
    uint64_t deadline_ns = 0;

    if (options->writes->spill) TRY(sdb__db_alive(db));
    TRY(sdb__writes_settle(options->writes));
    while (!db_is_replicated(db)) {
        const sdb_status status =
            has_catalog ? commit_with_catalog(db, options) : commit_locally(db, options, NULL);

        if (status != SDB_CONFLICT) return status;
        sdb__attached_recover(db);
        if (options->snapshot) return status;
        if (!pause_before_retry(&deadline_ns)) return SDB_BUSY;
    }
    if (has_catalog) return catalog_refuse("the database is replicated");
    return sdb__replication_commit(db, options);
}

static sdb_status route_commit(sdb_db *db, struct commit_options *options)
{
    sdb_status status;

    if (db->shipper) TRY(db->shipper->admit(db->shipper, db));
    if (db->host ? !sdb__share_hold(db) : db->guest != NULL) {
        if (!db->guest) return sdb__share_fail_deposed(db);
        TRY(sdb__erasure_before_guest_commit(db));
        status = sdb__guest_commit(db, options);
        sdb__erasure_after_guest_commit(db);
        return status;
    }
    status = commit_as_owner(db, options);
    if (db->host) sdb__share_release(db);
    return status;
}

sdb_status sdb__commit_with(sdb_db *db, struct commit_options *options)
{
    assert(sdb__thread_may_wait());
    const sdb_status status = route_commit(db, options);

    commit_close_snapshot(db, options);
    return status;
}
