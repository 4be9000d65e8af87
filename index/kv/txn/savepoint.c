/* SPDX-License-Identifier: Apache-2.0 */
/* savepoint.c: setting, releasing and rolling back to the savepoints of a transaction. */
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "index/kv/core/sharing.h"
#include "index/kv/txn/txn.h"

sdb_status sdb__savepoint_set(sdb_txn *txn, uint64_t *out_savepoint)
{
    if (txn->db->inherited) return sdb__db_alive(txn->db);
    if (txn->hooks) TRY(sdb__txn_hooks_before(txn, TXN_BEFORE_SAVEPOINT));
    return sdb__writes_mark(&txn->writes, out_savepoint);
}

sdb_status sdb_savepoint_set(sdb_txn *txn, uint64_t *out_savepoint)
{
    if (!txn || !out_savepoint)
        return FAIL(SDB_INVALID, "sdb_savepoint_set: an argument is NULL");
    if (txn_has_ended(txn)) return txn_fail_ended();
    return txn_is_lent(txn) ? txn->owner->set_savepoint(txn->owner_context, out_savepoint)
                            : sdb__savepoint_set(txn, out_savepoint);
}

void sdb__savepoint_release(sdb_txn *txn, uint64_t savepoint)
{
    sdb__writes_unmark(&txn->writes, savepoint);
}

uint64_t sdb__txn_rollbacks(const sdb_txn *txn)
{
    return txn->rollbacks;
}

sdb_status sdb__savepoint_rollback(sdb_txn *txn, uint64_t savepoint)
{
    if (txn->db->inherited) return sdb__db_alive(txn->db);
    TRY(sdb__writes_rollback(&txn->writes, savepoint));
    txn->rollbacks++;
    if (txn->claims) sdb__claims_end(txn, savepoint, false);
    if (txn->remote.has_claims) /* if this fails, they only last longer */
        ASIDE(sdb__guest_claim(txn, NULL, CLAIM_RELEASE, savepoint));
    sdb__cursors_unsettle(txn);
    if (txn->hooks) sdb__txn_hooks_after(txn->hooks, TXN_AFTER_ROLLBACK);
    return SDB_OK;
}

sdb_status sdb_savepoint_rollback(sdb_txn *txn, uint64_t savepoint)
{
    if (!txn) return FAIL(SDB_INVALID, "sdb_savepoint_rollback: txn is NULL");
    if (txn_has_ended(txn)) return txn_fail_ended();
    return txn_is_lent(txn) ? txn->owner->roll_back_to(txn->owner_context, savepoint)
                            : sdb__savepoint_rollback(txn, savepoint);
}
