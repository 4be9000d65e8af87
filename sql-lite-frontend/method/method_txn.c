/* SPDX-License-Identifier: Apache-2.0 */
/*
 * method_txn.c: keeps the write buffers of access methods in step with storage savepoints.
 *
 * SAVEPOINT, nested statements and definitions flush every buffer first, so rolling back to them
 * only has to discard. An outermost statement does not flush, or a transaction of single-row
 * INSERTs would write one delta for each row. Instead an instance gets a mark before the statement
 * first uses it.
 *
 * Invariant: while a statement's savepoint is open, a buffer is written or flushed only under a
 * mark.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "index/kv/core/txn_owner.h"
#include "index/kv/writeset/forgetting.h"
#include "sql-lite-frontend/method/instance.h"

/* How many savepoints are open, those of statements included. */
static unsigned savepoint_count(const struct sdb_sql *sql)
{
    unsigned count = sql->methods.statements;

    for (const struct mark *m = sql->marks; m; m = m->next) count++;
    return count;
}

static sdb_status notify(struct opened *o, enum txn_event event, unsigned level)
{
    struct instance *instance = &o->instance;
    sdb_status status;

    /* A method is not told of the statements that it runs itself. */
    if (!instance->method->on_txn || (o->busy && event >= TXN_SAVEPOINT)) return SDB_OK;
    o->busy++;
    status = instance->method->on_txn(instance, event, level);
    o->busy--;
    return status;
}

static void set_mark(struct opened *o)
{
    if (o->is_marked) return;
    o->is_marked = true;
    if (o->instance.method->mark) o->instance.method->mark(&o->instance);
}

static void end_mark(struct opened *o, bool keeps_writes)
{
    const struct method *method = o->instance.method;

    if (!o->is_marked) return;
    o->is_marked = false;
    if (keeps_writes) {
        if (method->release) method->release(&o->instance);
        return;
    }
    if (method->rollback_to_mark) method->rollback_to_mark(&o->instance);
    o->is_dirty = true;
}

static void discard(struct opened *o)
{
    if (o->instance.method->discard) o->instance.method->discard(&o->instance);
    o->is_dirty = false;
}

/* Outside a statement, a flush has a savepoint of its own, so that a failure loses nothing. */
static sdb_status flush(struct opened *o)
{
    struct instance *instance = &o->instance;
    const bool is_alone = !instance->sql->methods.statements;
    uint64_t savepoint = 0;
    sdb_status status;

    if (!o->is_dirty || !instance->method->flush) return SDB_OK;
    if (is_alone) TRY(sdb__savepoint_set(instance->txn, &savepoint));
    if (is_alone || !MUTANT(flush_without_mark)) set_mark(o);
    status = instance->method->flush(instance);
    if (status == SDB_OK) o->is_dirty = false;
    if (!is_alone) return status;
    if (status != SDB_OK) ASIDE(sdb__savepoint_rollback(instance->txn, savepoint));
    sdb__savepoint_release(instance->txn, savepoint);
    end_mark(o, status == SDB_OK);
    return status;
}

static sdb_status flush_all(const struct sdb_sql *sql)
{
    for (struct opened *o = sql->methods.instances; o; o = o->next)
        if (o->instance.txn) TRY(flush(o));
    return SDB_OK;
}

/* ---- one instance ------------------------------------------------------------------------- */

void sdb__instance_leave_txn(struct opened *opened)
{
    if (!opened->instance.txn) return;
    end_mark(opened, true);
    discard(opened);
    opened->instance.txn = NULL;
    opened->instance.sql->methods.writers--;
}

static sdb_status join_txn(struct opened *o, sdb_txn *txn)
{
    struct sdb_sql *sql = o->instance.sql;
    const unsigned savepoints = o->instance.method->on_txn ? savepoint_count(sql) : 0;

    TRY(notify(o, TXN_BEGIN, 0));
    o->instance.txn = txn;
    sql->methods.writers++;
    sdb__txn_keep_deletions(txn); /* a method relies on the conflicts of deleted rows */
    return savepoints ? notify(o, TXN_SAVEPOINT, savepoints - 1) : SDB_OK;
}

sdb_status sdb__instance_begin_write(struct opened *opened, sdb_txn *txn)
{
    struct instance *instance = &opened->instance;

    if (!instance->txn) {
        TRY(sdb__database_may_write(&instance->sql->databases[instance->database]));
        TRY(join_txn(opened, txn));
    }
    if (instance->sql->methods.statements) set_mark(opened);
    opened->is_dirty = true;
    return SDB_OK;
}

sdb_status sdb__instance_begin_read(struct opened *opened, const sdb_txn *txn)
{
    if (!opened->is_dirty || opened->instance.txn != txn) return SDB_OK;
    if (opened->instance.sql->methods.statements) set_mark(opened); /* it may flush by itself */
    return opened->instance.method->reads_buffer ? SDB_OK : flush(opened);
}

bool sdb__methods_have_written(const struct sdb_sql *sql, int database)
{
    for (const struct opened *o = sql->methods.instances; o; o = o->next)
        if (o->instance.txn && o->instance.database == database) return true;
    return false;
}

/* ---- savepoints --------------------------------------------------------------------------- */

static sdb_status notify_all(const struct sdb_sql *sql, enum txn_event event, unsigned level)
{
    for (struct opened *o = sql->methods.instances; o; o = o->next)
        if (o->instance.txn) TRY(notify(o, event, level));
    return SDB_OK;
}

/* For events that cannot fail. The message of the error that caused a rollback is kept. */
static void announce(const struct sdb_sql *sql, enum txn_event event, unsigned level)
{
    for (struct opened *o = sql->methods.instances; o; o = o->next)
        if (o->instance.txn && o->instance.method->on_txn) ASIDE(notify(o, event, level));
}

static void discard_all(const struct sdb_sql *sql)
{
    for (struct opened *o = sql->methods.instances; o; o = o->next)
        if (o->instance.txn) discard(o);
}

sdb_status sdb__methods_begin_statement(struct sdb_sql *sql, bool is_definition)
{
    if (sql->methods.writers) {
        if (sql->methods.statements || is_definition) TRY(flush_all(sql));
        /* After a rename, another instance writes the same keyspaces. */
        if (is_definition) discard_all(sql);
        TRY(notify_all(sql, TXN_SAVEPOINT, savepoint_count(sql)));
    }
    sql->methods.statements++;
    return SDB_OK;
}

void sdb__methods_end_statement(struct sdb_sql *sql, bool succeeded)
{
    sql->methods.statements--;
    if (!sql->methods.writers) return;
    if (!sql->methods.statements) {
        for (struct opened *o = sql->methods.instances; o; o = o->next) end_mark(o, succeeded);
    } else if (!succeeded) {
        discard_all(sql);
    }
    if (!succeeded) announce(sql, TXN_ROLLBACK_TO, savepoint_count(sql));
    announce(sql, TXN_RELEASE, savepoint_count(sql));
}

sdb_status sdb__methods_savepoint(struct sdb_sql *sql)
{
    if (!sql->methods.writers) return SDB_OK;
    if (!MUTANT(savepoint_without_flush)) TRY(flush_all(sql));
    return notify_all(sql, TXN_SAVEPOINT, savepoint_count(sql));
}

void sdb__methods_release(struct sdb_sql *sql)
{
    if (sql->methods.writers) announce(sql, TXN_RELEASE, savepoint_count(sql));
}

void sdb__methods_rollback_to(struct sdb_sql *sql)
{
    if (!sql->methods.writers) return;
    discard_all(sql);
    announce(sql, TXN_ROLLBACK_TO, savepoint_count(sql) - 1);
}

/* ---- the end of a transaction ------------------------------------------------------------- */

sdb_status sdb__methods_sync(struct sdb_sql *sql)
{
    if (!sql->methods.writers) return SDB_OK;
    TRY(notify_all(sql, TXN_SYNC, 0)); /* which may write to other instances */
    return flush_all(sql);
}

bool sdb__methods_have_outside_writes(const struct sdb_sql *sql)
{
    for (const struct opened *o = sql->methods.instances; o; o = o->next)
        if (o->instance.txn && o->instance.method->on_txn) return true;
    return false;
}

void sdb__methods_end_txn(struct sdb_sql *sql, bool committed)
{
    if (!sql->methods.writers) return;
    for (struct opened *o = sql->methods.instances; o; o = o->next) {
        if (!o->instance.txn) continue;
        sdb__instance_leave_txn(o);
        ASIDE(notify(o, committed ? TXN_COMMIT : TXN_ROLLBACK, 0));
    }
    sdb__instances_collect(sql);
}
