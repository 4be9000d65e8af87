/* SPDX-License-Identifier: Apache-2.0 */
/* background_error.c: see background_error.h. The callback is set once, so it needs no lock. */
#include "index/kv/core/background_error.h"

#include "engine/base/status.h"
#include "index/kv/core/handle_state.h"
#include "index/kv/core/sharing.h"

struct error_callback {
    _Atomic bool is_taken;
    void *context; /* is set before `fn` */
    _Atomic sdb_background_error_fn fn;
    _Atomic int last_status[SDB_BACKGROUND_FILTER + 1];
    _Atomic bool was_fatal;
};

static const struct handle_state_type error_callback_type = {.size = sizeof(struct error_callback)};

sdb_status sdb_on_background_error(sdb_db *db, sdb_background_error_fn fn, void *context)
{
    struct error_callback *callback;
    void *state;

    if (!db || !fn) return FAIL(SDB_INVALID, "sdb_on_background_error: an argument is NULL");
    TRY(sdb__db_alive(db));
    TRY(sdb__handle_state(db, &error_callback_type, &state));
    callback = state;
    if (atomic_exchange(&callback->is_taken, true))
        return FAIL(SDB_EXISTS, "%s already has a callback for background errors", db->path);
    callback->context = context;
    callback->fn = fn;
    return SDB_OK;
}

/* Work that has lost a race, or has passed to another owner or leader, has not failed. */
static bool was_interrupted(const sdb_db *db, sdb_status status)
{
    return status == SDB_CONFLICT || status == SDB_BUSY || status == SDB_CANCELLED ||
           (status == SDB_READONLY && db->is_follower) || (!db->dead && sdb__share_is_deposed(db));
}

sdb_status sdb__background_result(sdb_db *db, sdb_background_job job, sdb_status status)
{
    struct error_callback *callback =
        sdb__handle_state_find(sdb__share_public_handle(db), &error_callback_type);
    const sdb_background_error_fn fn = callback ? callback->fn : NULL;

    if (!fn || was_interrupted(db, status)) return status;
    const bool is_repeated = atomic_exchange(&callback->last_status[job], status) == status;

    if (status >= SDB_OK) return status;
    const bool is_fatal = db->dead != SDB_OK;
    const char *message = status == SDB_NOMEM ? sdb_status_text(status) : sdb_errmsg();

    if (atomic_exchange(&callback->was_fatal, is_fatal) != is_fatal || !is_repeated)
        fn(callback->context, &(sdb_background_error){job, status, message, is_fatal});
    return status;
}
