/* SPDX-License-Identifier: Apache-2.0 */
/*
 * txns.c: a transaction of each of a connection's databases, as if they were one.
 *
 * All are begun and ended together, whether a statement needs them or not: that takes less than
 * knowing. Changes to several of them are committed atomically (index/kv/core/above.h).
 */
#include <string.h>
#include <sdb/share.h>

#include "engine/base/status.h"
#include "index/kv/core/priority.h"
#include "index/kv/core/takeover.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/held_reads.h"
#include "sql-lite-frontend/schema/session_calls.h"

/* What a transaction's own changes may take. */
static uint64_t txn_bytes(const struct sdb_sql *sql)
{
    return sql->cache_spill ? cache_size_bytes(sql->cache_size) : UINT64_MAX;
}

/* A writer with the lock expects to commit, which it could not beside a stopped owner. */
static sdb_status begin_with_owner(sdb_db *db, unsigned flags, sdb_txn **txn)
{
    while (sdb__txn_bypasses_owner(*txn)) {
        sdb_txn_abort(*txn);
        *txn = NULL;
        TRY(sdb__share_admit_writer(db));
        TRY(sdb__txn_begin_at_once(db, flags, txn));
    }
    return SDB_OK;
}

sdb_status sdb__txns_begin_one(struct sdb_sql *sql, int place, unsigned flags, sdb_txn **out)
{
    struct database *d = &sql->databases[place];
    const bool may_lock = flags != SDB_TXN_READ && sql->locking.is_used;
    uint64_t epoch;

    database_see(d);
    d->begun_commits = d->seen_commits;
    if (may_lock && !sdb_share_is_guest(d->db)) TRY(sdb_share_version(d->db, &d->begun_version));
    TRY((may_lock ? sdb__txn_begin_lazily : sdb__txn_begin_at_once)(
        d->db, d->is_readonly ? SDB_TXN_READ : flags, out));
    if (may_lock && !d->is_readonly && sdb_share_has_lock(d->db))
        TRY(begin_with_owner(d->db, flags, out));
    d->seen_commits += sdb__txn_foreign_commits(*out);
    if (may_lock && sdb_share_is_guest(d->db)) d->begun_version = sdb__txn_foreign_commits(*out);
    /* A new owner may use a schema version again that this connection has rolled back. */
    epoch = sdb__txn_epoch(*out);
    if (d->epoch && d->epoch != epoch) session_expire_schema(sql);
    d->epoch = epoch;
    if (flags != SDB_TXN_READ && sql->held.databases) sdb__held_reads_compare(sql, place, *out);
    if (out == &sql->txns[DATABASE_MAIN]) sdb__txn_set_owner(*out, &sdb__sql_txn_owner, sql);
    if (d->cache_bytes && flags != SDB_TXN_READ) sdb__txn_follow_cache(*out, d->cache_bytes);
    sdb__txn_hold(*out, txn_bytes(sql));
    if (d->durability) sdb_txn_set_durability(*out, d->durability);
    return SDB_OK;
}

sdb_status sdb__txns_begin(struct sdb_sql *sql, unsigned flags, sdb_txn **txns)
{
    sdb_status status = SDB_OK;

    held_reads_begin(sql);
    memset(txns, 0, DATABASES_MOST * sizeof *txns);
    if (session_has_only_main(sql)) return sdb__txns_begin_one(sql, DATABASE_MAIN, flags, txns);
    const struct priority_request request = sdb__priority_request((struct priority_request){0});

    EACH_DATABASE(i) {
        if (!sql->databases[i].db) continue;
        /* Connections attach files in any order, so they queue for the priority of only one. */
        (void)sdb__priority_request((struct priority_request){
            i == DATABASE_TEMP ? 0 : request.lease_ns, .skips_queue = i != DATABASE_MAIN});
        status = sdb__txns_begin_one(sql, i, flags, &txns[i]);
        if (status != SDB_OK) break;
    }
    (void)sdb__priority_request(flags == SDB_TXN_READ ? request : (struct priority_request){0});
    if (status != SDB_OK) sdb__txns_abort(txns);
    return status;
}

sdb_status sdb__database_may_write(const struct database *d)
{
    if (!d->is_readonly) return SDB_OK;
    return FAIL(SDB_READONLY, "attempt to write a readonly database; \"%s\" is open read-only",
                d->name);
}

void sdb__txns_keep_loose(struct sdb_sql *sql)
{
    while (sql->loose) {
        struct loose *loose = sql->loose;

        sql->loose = loose->next;
        sdb__mem_free(sql->allocator, loose);
    }
}

sdb_status sdb__txns_end(struct sdb_sql *sql, sdb_txn **txns)
{
    struct database *changed[DATABASES_MOST];
    size_t count = 0, changes = 0;
    sdb_status status;

    EACH_DATABASE(i) {
        if (!txns[i]) continue;
        if (sdb__txn_has_changed(txns[i])) changed[changes++] = &sql->databases[i];
        txns[count++] = txns[i];
    }
    for (size_t i = 0; i < changes; i++) atomic_fetch_add(&changed[i]->counters->committers, 1);
    status = sdb__txns_commit(txns, count, sql->serializable); /* foreign keys stay in one */
    if (status == SDB_IN_DOUBT || status == SDB_IO) sdb__txns_keep_loose(sql);
    while (changes) {
        struct database *d = changed[--changes];

        /* After another failure some may be committed. One too many only makes others read anew. */
        if (status != SDB_CONFLICT) database_count(d);
        atomic_fetch_sub(&d->counters->committers, 1);
        d->held_snapshot += status == SDB_OK;
    }
    memset(txns, 0, DATABASES_MOST * sizeof *txns);
    return status;
}

void sdb__txns_abort(sdb_txn **txns)
{
    EACH_DATABASE(i) {
        sdb_txn *txn = txns[i];

        if (!txn) continue;
        txns[i] = NULL; /* first, so that the call is not passed back to the connection */
        sdb_txn_abort(txn);
    }
}

sdb_status sdb__txns_mark(sdb_txn *const *txns, uint64_t *savepoints)
{
    sdb_status status = SDB_OK;
    int failed = 0;

    EACH_DATABASE(i) {
        if (!txns[i]) continue;
        status = sdb__savepoint_set(txns[i], &savepoints[i]);
        if (status == SDB_OK) continue;
        failed = i;
        break;
    }
    while (failed--)
        if (txns[failed]) sdb__savepoint_release(txns[failed], savepoints[failed]);
    return status;
}

sdb_status sdb__txns_rollback(sdb_txn *const *txns, const uint64_t *savepoints)
{
    sdb_status status = SDB_OK;

    (void)sdb__schema_stirred(true); /* it may be the one before again */
    for (int i = 0; i < DATABASES_MOST; i++) {
        sdb_status own = txns[i] ? sdb__savepoint_rollback(txns[i], savepoints[i]) : SDB_OK;

        if (status == SDB_OK) status = own;
    }
    return status;
}

void sdb__txns_release(sdb_txn *const *txns, const uint64_t *savepoints)
{
    EACH_DATABASE(i)
        if (txns[i]) sdb__savepoint_release(txns[i], savepoints[i]);
}
