/* SPDX-License-Identifier: Apache-2.0 */
/* erasure_purge.c: step 1 of an erasure, in which data models apply their deferred deletions. */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/replicating.h"

static _Atomic(open_models_fn) model_opener;

void sdb__erasure_set_model_opener(open_models_fn open_models)
{
    model_opener = open_models;
}

/* A model that fails to open is tried again by the next erasure. */
static void open_foreign_models(sdb_db *db)
{
    const uint64_t version = atomic_load(&db->catalog_version) + 1;
    const open_models_fn open_models = model_opener;
    struct erasure *e = &db->erasure;
    sdb_status status;

    if (!open_models || db->guest || !e->has_foreign_deletions || e->models_version == version)
        return;
    ASIDE(status = open_models(db));
    if (status == SDB_OK) e->models_version = version;
}

/* A model without room does not keep the others from being purged. SDB_FULL is returned last. */
static sdb_status purge_open_models(sdb_db *db, bool is_thorough, enum erasure_delay *delay)
{
    sdb_status result = SDB_OK;

    if (db_is_follower(db) || MUTANT(models_not_purged)) return SDB_OK;
    for (struct attachment *a = NULL; (a = sdb__attachment_hold_next(db, a)) != NULL;) {
        const sdb_status status = sdb__erasure_purge_within_room(a, is_thorough);

        if (status == SDB_END || status == SDB_CONFLICT || status == SDB_BUSY ||
            status == SDB_LIMIT)
            *delay = DELAY_MODEL;
        else if (status == SDB_CORRUPT)
            *delay = DELAY_DAMAGE;
        else if (status == SDB_FULL)
            result = status;
        else if (status != SDB_OK) {
            sdb__keyspace_release(a->keyspace);
            return status;
        }
    }
    return result;
}

sdb_status sdb__erasure_purge_thoroughly(struct attachment *attachment)
{
    struct erasure *e = &attachment->keyspace->db->erasure;

    e->thorough_purges++;
    const sdb_status status = attachment->purge(attachment);

    e->thorough_purges--;
    return status;
}

static sdb_status delay_if_full(sdb_status status, enum erasure_delay *delay)
{
    if (status != SDB_FULL) return status;
    *delay = DELAY_SPACE;
    return SDB_OK;
}

bool sdb__erasure_is_thorough(const sdb_db *db)
{
    return db->erasure.thorough_purges > 0;
}

sdb_status sdb__erasure_purge_models(sdb_db *db, enum erasure_delay *delay)
{
    if (db->erasure.is_purged) return SDB_OK;
    open_foreign_models(db);
    const bool is_thorough = !db->guest && sdb__erasure_needs_full_pass(db);

    return delay_if_full(purge_open_models(db, is_thorough, delay), delay);
}

sdb_status sdb__erasure_purge_and_shrink(sdb_db *db, shrink_fn shrink, void *context,
                                         enum erasure_delay *delay)
{
    sdb_status status = SDB_OK;

    if (!db->is_memory && *delay == DELAY_NONE) status = purge_open_models(db, true, delay);
    if (shrink && status != SDB_OK) { /* which may make the room that was missing */
        TRY(shrink(db, context));
        status = purge_open_models(db, true, delay);
    }
    if (shrink && status == SDB_OK) return shrink(db, context);
    return delay_if_full(status, delay);
}
