/* SPDX-License-Identifier: Apache-2.0 */
/* shim_preupdate.c: sqlite3_preupdate_hook, over sdb_sql_before_row. */
#include "sql-lite-frontend/sqlite3/ext/shim_preupdate.h"

#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/ext/abi_ext.h"

struct preupdate_call {
    const sdb_row_update *update;
    unsigned columns;
    sqlite3_value *values; /* the old row, then the new one; NULL until one is asked for */
};

static void notify_observers(void *context, const sdb_row_update *update)
{
    const sqlite3 *db = context;

    for (const struct row_observer *o = db->observers; o; o = o->next) o->fn(o->context, update);
}

void shim_observe_rows(sqlite3 *db, struct row_observer *observer, bool observes)
{
    struct row_observer **at = &db->observers;

    while (*at && *at != observer) at = &(*at)->next;
    if (observes && !*at) {
        observer->next = NULL;
        *at = observer;
    } else if (!observes && *at) {
        *at = observer->next;
    }
    if (observes) shim_watch(db, db->sql); /* enables the updates of virtual tables */
    if (db->sql) sdb_sql_before_row(db->sql, db->observers ? notify_observers : NULL, db);
}

static void call_preupdate_hook(void *context, const sdb_row_update *update)
{
    sqlite3 *db = context;
    struct preupdate_call *outer = db->preupdating;
    struct preupdate_call call = {
        update, sdb_call_args(update->old_row ? update->old_row : update->new_row), NULL};

    if (shim_is_virtual_update(update)) return;
    db->preupdating = &call;
    /* SQLite reports a blob write as a delete, because it has no new row either. */
    db->preupdate(db->preupdate_context, db, update->new_row ? (int)update->action : SQLITE_DELETE,
                  update->database, update->table, update->old_rowid, update->new_rowid);
    db->preupdating = outer;
    for (unsigned i = 0; call.values && i < 2 * call.columns; i++) shim_value_done(&call.values[i]);
    free(call.values);
}

void *sqlite3_preupdate_hook(sqlite3 *db, sqlite3_preupdate_fn fn, void *context)
{
    void *before;

    shim_lock(db);
    before = db->preupdate_context;
    db->preupdate = fn;
    db->preupdate_context = context;
    db->preupdate_observer.fn = call_preupdate_hook;
    db->preupdate_observer.context = db;
    shim_observe_rows(db, &db->preupdate_observer, fn != NULL);
    shim_unlock(db);
    return before;
}

static int preupdate_value(sqlite3 *db, bool is_new, unsigned column, sqlite3_value **out)
{
    struct preupdate_call *call = db->preupdating;
    sdb_call *row = !call ? NULL : is_new ? call->update->new_row : call->update->old_row;

    if (!row) return shim_fail(db, SQLITE_MISUSE, sqlite3_errstr(SQLITE_MISUSE));
    if (column >= call->columns) return shim_fail(db, SQLITE_RANGE, sqlite3_errstr(SQLITE_RANGE));
    if (!call->values) call->values = shim_new(2 * sizeof *call->values * call->columns);
    if (!call->values) return shim_note(db, SDB_NOMEM);
    *out = &call->values[is_new ? call->columns + column : column];
    (*out)->call = row;
    (*out)->arg = column;
    return SQLITE_OK;
}

int sqlite3_preupdate_old(sqlite3 *db, int column, sqlite3_value **out)
{
    return preupdate_value(db, false, (unsigned)column, out);
}

int sqlite3_preupdate_new(sqlite3 *db, int column, sqlite3_value **out)
{
    return preupdate_value(db, true, (unsigned)column, out);
}

int sqlite3_preupdate_count(sqlite3 *db)
{
    return db->preupdating ? (int)db->preupdating->columns : 0;
}

int sqlite3_preupdate_depth(sqlite3 *db)
{
    return db->preupdating ? (int)db->preupdating->update->depth : 0;
}

int sqlite3_preupdate_blobwrite(sqlite3 *db)
{
    return db->preupdating ? db->preupdating->update->blob_column : -1;
}
