/* SPDX-License-Identifier: Apache-2.0 */
/*
 * turns.h: locks between the users of a shared file, on top of its write lock (sdb/share.h).
 *
 * A handle with SDB_OPEN_TAKE_TURNS takes a *turn* for whatever could make another handle's commit
 * conflict. It holds the write lock for as long as any of its threads has a turn.
 *
 * The commits of such handles need not exclude each other, because they expect conflicts. So one
 * that may take long exchanges the lock for a *long turn*. Turns for a commit ignore that, while
 * other turns and sdb_share_lock wait for it as for the lock.
 *
 * An *exclusion* is the lock of PRAGMA locking_mode = EXCLUSIVE. It belongs to one SQL connection.
 */
#ifndef SDB_INDEX_KV_CORE_TURNS_H
#define SDB_INDEX_KV_CORE_TURNS_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <sdb/kv.h>

struct turns {
    pthread_mutex_t mutex;
    _Atomic unsigned count;      /* changed under the mutex */
    _Atomic unsigned long_count; /* not included in `count` */
    _Atomic uint64_t since_ns;   /* when other handles last had a chance to take the lock */
    _Atomic unsigned exclusions; /* of this handle's connections */
    _Atomic bool was_clear;      /* the last test found no exclusion at all */
};

/* Sets *has_turn, unless none is needed. SDB_BUSY after the handle's timeout. */
SDB_MUST_USE sdb_status sdb__turn_begin(sdb_db *db, bool *has_turn);
/* Counts the times that this thread has waited for a turn and got SDB_BUSY. */
uint64_t sdb__turn_timeouts(void);
/* sdb__turn_begin for a turn that covers only a commit. */
SDB_MUST_USE sdb_status sdb__turn_begin_commit(sdb_db *db, bool *has_turn);
/* Takes a turn for the transaction's commit, which may be a long one, unless it has a turn. */
SDB_MUST_USE sdb_status sdb__turn_begin_txn(sdb_txn *txn);
void sdb__turn_end_txn(sdb_txn *txn);
/* Clears *has_turn. Does nothing unless it is set. */
void sdb__turn_end(sdb_db *db, bool *has_turn);
bool sdb__share_holds_lock(sdb_db *db);
/* While it is set, the calling thread's commits do not release the lock of sdb_share_lock. */
void sdb__share_set_keeps_lock(bool keeps);
bool sdb__share_keeps_lock(void);

struct exclusion;

/* SDB_BUSY if an exclusion forbids writing, or reading. For a caller that has none itself. */
SDB_MUST_USE sdb_status sdb__exclusion_check(sdb_db *db, bool writes);
/* Whether the handle shares a file, and so can have exclusions. */
bool sdb__exclusion_is_possible(const sdb_db *db);
/*
 * Creates or strengthens *exclusion, which starts as NULL. A reader's keeps writers out, and a
 * writer's also readers. SDB_BUSY: another one is in the way.
 */
SDB_MUST_USE sdb_status sdb__exclusion_take(sdb_db *db, bool writes, struct exclusion **exclusion);
void sdb__exclusion_free(sdb_db *db, struct exclusion *exclusion); /* NULL is allowed */

#endif
