/* SPDX-License-Identifier: Apache-2.0 */
/*
 * two_phase.h: the points at which the store calls the code for prepared transactions. See
 * index/kv/prepared/README.md. Only sdb__attached_commit accepts a guest's handle.
 */
#ifndef SDB_INDEX_KV_CORE_TWO_PHASE_H
#define SDB_INDEX_KV_CORE_TWO_PHASE_H

#include <sdb/prepared.h>

#include "index/kv/core/txn_state.h"

enum phase { PHASE_PREPARE, PHASE_COMMIT, PHASE_ABORT };
enum { PARTICIPANTS_MAX = 32, DECISION_FOLDER_MAX = 4096 };

/* One phase of a transaction, which is a commit of its own. */
struct phase_request {
    enum phase phase;
    struct bytes id;
    /* Only in requests from the coordinator of a commit over attached databases: */
    unsigned participant; /* counted from 1 */
    struct bytes folder;  /* of the decision file, with a final slash; empty: the database's */
};

/* Fills the write set of `txn`, which is a batch unless it prepares. After a failure, abort it. */
SDB_MUST_USE sdb_status sdb__phase_begin(sdb_txn *txn, const struct phase_request *request);
/* Commits that write set if `status` is SDB_OK. The caller then calls sdb__txn_finish. */
SDB_MUST_USE sdb_status sdb__phase_end(sdb_txn *txn, const struct phase_request *request,
                                       struct commit_options *with, sdb_status status);

/* Takes the locks and the ids of the stored transactions. Call it before any writer begins. */
SDB_MUST_USE sdb_status sdb__prepared_load(sdb_db *db);
void sdb__prepared_done(sdb_db *db);
/* sdb__share_is_fenced, for the fences of prepared transactions. */
bool sdb__prepared_is_fenced(const sdb_txn *step);
/* Makes older releases refuse the file, if a transaction is prepared or about to be. */
SDB_MUST_USE sdb_status sdb__prepared_mark_file(sdb_db *db);

/* Finishes the commits over attached databases whose coordinator has gone, where it can. */
void sdb__attached_recover(sdb_db *db);
/*
 * Commits sorted transactions whose hooks have run, atomically across a crash, and ends them.
 * SDB_END: nothing was done, because fewer than two of them change a suitable file.
 */
SDB_MUST_USE sdb_status sdb__attached_commit(sdb_txn **txns, size_t count);

/* ---- under commit_lock -------------------------------------------------------------------- */

/* The stored transactions may have changed without sdb__phase_end. */
static inline void prepared_invalidate(sdb_db *db)
{
    db->prepared.is_stale = db->prepared.is_active = true;
}

/* Checks a commit against the locks, if db->prepared.is_active. All but `db` may be NULL. */
SDB_MUST_USE sdb_status sdb__prepared_validate(sdb_db *db, const struct write_set *writes,
                                               const struct read_set *reads,
                                               const struct snapshot *snapshot);
/* The same for a transaction that wants a keyspace to itself. */
SDB_MUST_USE sdb_status sdb__prepared_check_claim(const sdb_keyspace *keyspace);
/* True if the write set finishes a prepared transaction, and may exceed version_bytes. */
bool sdb__prepared_is_finishing(const sdb_db *db, const struct write_set *writes);
/* Sets FEATURE_PREPARED for a checkpoint if it is needed, and otherwise may clear it. */
void sdb__prepared_checkpoint(sdb_db *db, bool may_clear, struct superblock *state);

#endif
