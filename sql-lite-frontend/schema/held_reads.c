/* SPDX-License-Identifier: Apache-2.0 */
/* held_reads.c: see held_reads.h and read_mark.h. */
#include "sql-lite-frontend/schema/held_reads.h"

#include "engine/base/status.h"

static bool has_other_commits(const struct database *d, const sdb_txn *txn)
{
    /* A commit is visible before it is counted, so the ones in progress are read first. */
    if (atomic_load(&d->counters->committers)) return true;
    return sdb__db_data_version(d->db) - d->own_commits + sdb__txn_foreign_commits(txn) !=
           d->held_commits;
}

void sdb__held_reads_compare(struct sdb_sql *sql, int place, const sdb_txn *txn)
{
    struct database *d = &sql->databases[place];

    assert(!(sql->held.stale & ~sql->held.databases));
    if (!held_reads_apply(sql)) held_reads_forget(sql, place);
    if (!(sql->held.databases & ~sql->held.stale & 1u << place)) return;
    const uint64_t snapshot = sdb__txn_snapshot_commit(txn);

    if (snapshot != d->held_snapshot && has_other_commits(d, txn)) {
        sql->held.stale |= 1u << place;
        return;
    }
    d->held_commits = d->seen_commits;
    d->held_snapshot = snapshot;
}

/* ---- iterators of the packages ------------------------------------------------------------ */

void sdb__reader_add(sdb_sql *sql)
{
    held_reads_begin(sql);
    sql->held.readers++;
}

void sdb__reader_remove(sdb_sql *sql)
{
    assert(sql->held.readers > 0);
    sql->held.readers--;
}

sdb_status sdb__reader_begin_snapshot(sdb_sql *sql, sdb_txn **out_txn)
{
    sdb_txn *txns[DATABASES_MOST] = {NULL};

    /* An open transaction depends on the counts that it began with. */
    if (session_is_open(sql))
        return sdb_txn_begin(sql->databases[DATABASE_MAIN].db, SDB_TXN_READ, out_txn);
    held_reads_begin(sql);
    TRY(sdb__txns_begin_one(sql, DATABASE_MAIN, SDB_TXN_READ, &txns[DATABASE_MAIN]));
    held_reads_add(sql, 1u << DATABASE_MAIN, txns);
    *out_txn = txns[DATABASE_MAIN];
    return SDB_OK;
}

struct read_mark sdb__read_mark_get(const sdb_sql *reader)
{
    const struct database *d = &reader->databases[DATABASE_MAIN];

    return (struct read_mark){reader->held.databases & 1u << DATABASE_MAIN,
                              d->held_commits + d->own_commits, d->held_snapshot};
}

void sdb__read_mark_set(sdb_sql *sql, struct read_mark mark)
{
    sql->held.remote = mark;
}

/* `txn` is the connection's latest. A new owner counts from a random number, so counts may wrap. */
static bool has_stale_mark(const struct sdb_sql *sql, int place, const sdb_txn *txn)
{
    const struct read_mark *mark = &sql->held.remote;
    const struct database *d = &sql->databases[place];

    if (!mark->is_set || place != DATABASE_MAIN) return false;
    const uint64_t since = database_own_since(d), now = d->seen_commits + d->own_commits;

    return sdb__txn_snapshot_commit(txn) > mark->snapshot && mark->commits - since > now - since;
}

/* ---- writes ------------------------------------------------------------------------------- */

static sdb_status check_fresh(const struct sdb_sql *sql, int place, const sdb_txn *txn)
{
    if (!(sql->held.stale & 1u << place) && !has_stale_mark(sql, place, txn)) return SDB_OK;
    return FAIL(SDB_CONFLICT, "another connection has changed \"%s\" while a statement or blob "
                "handle of this one was unfinished; finish or close those and read again, or read "
                "and write in one transaction", sql->databases[place].name);
}

sdb_status sdb__held_reads_admit_writer(struct sdb_sql *sql, int place)
{
    sdb_txn *txns[DATABASES_MOST] = {NULL};

    if (!held_reads_apply(sql)) return SDB_OK;
    if (session_is_open(sql)) {
        held_reads_add(sql, 1u << place, sql->txns);
        return check_fresh(sql, place, sql->txns[place]);
    }
    held_reads_begin(sql);
    TRY(sdb__txns_begin_one(sql, place, SDB_TXN_READ, &txns[place]));
    sdb__held_reads_compare(sql, place, txns[place]);
    held_reads_add(sql, 1u << place, txns);
    const sdb_status status = check_fresh(sql, place, txns[place]);

    sdb__txns_abort(txns);
    return status;
}

sdb_status sdb__held_reads_admit_commit(const struct sdb_sql *sql, sdb_txn *const *txns)
{
    for (int i = 0; held_reads_may_refuse(sql) && i < DATABASES_MOST; i++)
        if (txns[i] && sdb__txn_has_changed(txns[i])) TRY(check_fresh(sql, i, txns[i]));
    return SDB_OK;
}
