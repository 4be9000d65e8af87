/* SPDX-License-Identifier: Apache-2.0 */
/* renew.c: moving a transaction that has not used its snapshot to the newest commit. */
#include "engine/base/mutant.h"
#include "index/kv/core/above.h"
#include "index/kv/core/sharing.h"
#include "index/kv/core/txn_base.h"
#include "index/kv/txn/txn.h"
#include "index/kv/writeset/gaps.h"

bool sdb__txn_has_read(const sdb_txn *txn)
{
    return txn->has_read || txn->flags == SDB_TXN_READ;
}

void sdb__txn_note_read(sdb_txn *txn)
{
    txn->has_read = true;
}

void sdb__txn_disregard_reads(sdb_txn *txn)
{
    txn->has_read = false;
}

/* After a failure the transaction is lost, as with its owner. A local snapshot would look empty. */
static sdb_status renew_as_guest(sdb_txn *txn)
{
    const sdb_status status = sdb__guest_begin(txn, NULL);

    if (status == SDB_OK) return SDB_OK;
    sdb__guest_end(txn, false);
    txn->snapshot.is_remote = true;
    txn->remote.failures = UINT64_MAX;
    return status;
}

sdb_status sdb__txn_renew(sdb_txn *txn)
{
    sdb_db *db = txn->db;

    if ((sdb__txn_has_read(txn) && !MUTANT(snapshot_renewed_after_read)) || txn->writes.count ||
        txn->cursors || txn->hooks)
        return SDB_END;
    if (txn->remote.ticket) sdb__guest_end(txn, false);
    sdb__gaps_clear(&txn->snapshot_gaps);
    sdb__gaps_clear(&txn->writes.gaps);
    sdb__snapshot_close(db, &txn->snapshot);
    if (txn->expiry.time_ms) txn->expiry.time_ms = sdb__expiry_now_ms(&db->expiry);
    sdb__snapshot_open(db, &txn->snapshot);
    return db_reads_as_guest(db) ? renew_as_guest(txn) : SDB_OK;
}
