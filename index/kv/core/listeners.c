/* SPDX-License-Identifier: Apache-2.0 */
/* listeners.c: see listeners.h. */
#include "index/kv/core/listeners.h"

#include "engine/base/invariant.h"
#include "engine/base/status.h"
#include "index/kv/core/background_error.h"
#include "index/kv/core/database.h"

const char *sdb_activity_name(sdb_activity_kind kind)
{
    switch (kind) {
    case SDB_ACTIVITY_CHECKPOINT: return "checkpoint";
    case SDB_ACTIVITY_FLUSH: return "flush";
    case SDB_ACTIVITY_COMPACTION: return "compaction";
    case SDB_ACTIVITY_LOG_STALL: return "log stall";
    case SDB_ACTIVITY_COMPACTION_STALL: return "compaction stall";
    case SDB_ACTIVITY_RECOVERY: return "recovery";
    case SDB_ACTIVITY_ERROR: return "background error";
    }
    return "unknown";
}

/* The index of a listener, or the number of listeners. */
static unsigned find_listener(struct listeners *all, sdb_listener_fn fn, const void *context)
{
    unsigned at = 0;

    ASSERT_HELD(&all->lock);
    while (at < all->count && (all->items[at].fn != fn || all->items[at].context != context)) at++;
    return at;
}

/* Has the jobs that are failing already reported again. */
static void forget_errors(struct listeners *all)
{
    for (unsigned job = 0; job < BACKGROUND_JOBS_MAX; job++) all->last_status[job] = SDB_OK;
}

sdb_status sdb_listener_add(sdb_db *db, sdb_listener_fn fn, void *context)
{
    sdb_status status = SDB_OK;

    if (!db || !fn) return FAIL(SDB_INVALID, "sdb_listener_add: an argument is NULL");
    TRY(sdb__db_alive(db));
    struct listeners *all = &db->listeners;

    (void)pthread_mutex_lock(&all->lock);
    if (find_listener(all, fn, context) < all->count) {
        status = FAIL(SDB_EXISTS, "%s already has this listener", db->path);
    } else if (all->count == SDB_LISTENERS_MAX) {
        status = FAIL(SDB_LIMIT, "%s has the maximum of %d listeners", db->path, SDB_LISTENERS_MAX);
    } else {
        all->items[all->count++] = (struct activity_listener){fn, context};
        if (!all->on_error) forget_errors(all); /* which hears of each failure once */
        if (all->recovery.kind == SDB_ACTIVITY_RECOVERY) fn(context, &all->recovery);
    }
    (void)pthread_mutex_unlock(&all->lock);
    return status;
}

void sdb_listener_remove(sdb_db *db, sdb_listener_fn fn, void *context)
{
    if (!db || db->inherited) return;
    struct listeners *all = &db->listeners;

    (void)pthread_mutex_lock(&all->lock);
    unsigned at = find_listener(all, fn, context);

    if (at < all->count)
        for (all->count--; at < all->count; at++) all->items[at] = all->items[at + 1];
    (void)pthread_mutex_unlock(&all->lock);
}

sdb_status sdb_on_background_error(sdb_db *db, sdb_background_error_fn fn, void *context)
{
    if (!db || !fn) return FAIL(SDB_INVALID, "sdb_on_background_error: an argument is NULL");
    TRY(sdb__db_alive(db));
    struct listeners *all = &db->listeners;

    (void)pthread_mutex_lock(&all->lock);
    const bool is_taken = all->on_error != NULL;

    if (!is_taken) {
        all->error_context = context;
        all->on_error = fn;
        forget_errors(all);
    }
    (void)pthread_mutex_unlock(&all->lock);
    if (!is_taken) return SDB_OK;
    return FAIL(SDB_EXISTS, "%s already has a callback for background errors", db->path);
}

void sdb__listeners_notify(sdb_db *db, sdb_activity activity)
{
    sdb_db *handle = sdb__share_public_handle(db);
    struct listeners *all = &handle->listeners;

    assert((activity.kind == SDB_ACTIVITY_ERROR) == (activity.error != NULL));
    const sdb_background_error_fn on_error = all->on_error;

    if (activity.error && on_error) on_error(all->error_context, activity.error);
    if (!all->count && activity.kind != SDB_ACTIVITY_RECOVERY) return;
    activity.path = handle->path;
    sdb__status_aside_begin();
    (void)pthread_mutex_lock(&all->lock);
    if (activity.kind == SDB_ACTIVITY_RECOVERY) all->recovery = activity;
    for (unsigned i = 0; i < all->count; i++) all->items[i].fn(all->items[i].context, &activity);
    (void)pthread_mutex_unlock(&all->lock);
    sdb__status_aside_end();
}
