/* SPDX-License-Identifier: Apache-2.0 */
/*
 * guest_loop.h: a guest's calls from a thread that must not wait (engine/pager/no_wait.h).
 *
 * Such a call waits briefly for the owner. After that it is *late*: another thread finishes it, and
 * the attempt is refused. So is one that would have to connect or take over. The caller repeats the
 * attempt when no_wait.guest.awaited is no longer pending. See README.md for why it gets further.
 */
#ifndef SDB_INDEX_KV_SHARE_GUEST_LOOP_H
#define SDB_INDEX_KV_SHARE_GUEST_LOOP_H

#include <sdb/db.h>

#include "engine/pager/held_reads.h"

/* Turns this on until the handle is closed. An owner is prepared for becoming a guest. */
SDB_MUST_USE sdb_status sdb__guest_loop_enable(sdb_db *db);

/* Records a refused attempt for the next ones, which find it in no_wait.held. */
void sdb__guest_loop_note_wait(struct guest_waits *waits, const struct guest_attempt *attempt);
bool sdb__guest_loop_is_pending(sdb_db *db, uint64_t awaited);
/* On another thread: sdb__held_fetch after an attempt with `missed_in_engine`. */
void sdb__guest_loop_fetch(sdb_db *db, const sdb_allocator *allocator, struct held_read *list);

/* For any handle. Fails if the last try to reach an owner, or to take over, has failed. */
SDB_MUST_USE sdb_status sdb__guest_loop_status(sdb_db *db);

/*
 * For a worker, until it passes NULL: each of its point reads from the owner lowers *first_ms to
 * the expiry of the value. Scans do not, nor does sdb__get_part of a value outside its page.
 */
void sdb__guest_track_expiries(uint64_t *first_ms);
/* Whether that is on, and the transaction reads from an owner in which values can expire. */
bool sdb__guest_tracks_expiries(const sdb_txn *txn);

#endif
