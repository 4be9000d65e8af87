/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/share.h: a database that several processes have open (SDB_OPEN_SHARED).
 *
 * The first handle is the owner: it runs the storage engine and serves the others, its guests.
 * When the owner closes, dies or is stopped, a guest takes over. docs/engine/processes.md describes
 * what a guest sees of that, and the few calls that it cannot make.
 *
 * Transactions need nothing from this header. Every function also accepts a handle that is not
 * shared, and may be called from any thread.
 */
#ifndef SDB_SHARE_H
#define SDB_SHARE_H

#include <sdb/db.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The default of sdb_share_set_timeout, which also applies during sdb_open. */
#define SDB_SHARE_TIMEOUT_MS 5000u

/*
 * For sdb_options.flags, with SDB_OPEN_SHARED: if the file has an owner, depose it and become the
 * owner. That handle goes on as a guest.
 *
 * SDB_BUSY: the owner has a role in replication; or it has an archive folder, merge operators or an
 * encryption key, and these options have none; or it could not be deposed for SDB_SHARE_TIMEOUT_MS.
 * SDB_INVALID: with SDB_OPEN_READONLY or SDB_OPEN_MUST_MAKE.
 */
#define SDB_OPEN_BECOME_OWNER (1u << 17)

/*
 * For sdb_options.flags, with SDB_OPEN_SHARED: if the file has no owner, do not become that until a
 * call needs one, as writes, the write lock, checkpoints, backups and reading changes do. Until
 * then the handle creates no socket, thread or file, and each read transaction costs two system
 * calls. If another handle becomes the owner first, this one goes on as a guest.
 *
 * It has no effect with an archive folder, or on a database that is new, must be recovered, or has
 * background work: expiring values, LSM keyspaces, prepared transactions or replication.
 */
#define SDB_OPEN_LAZY (1u << 22)

/* Nonzero if the handle is a guest. It stays one after its process has taken over. */
SDB_API int sdb_share_is_guest(const sdb_db *db);

/*
 * Sets how long a guest waits for an owner that does not respond at all and cannot be
 * deposed; 0 selects the default. The call that waits then returns SDB_BUSY with sdb_errno()
 * ETIMEDOUT and a message that names the owner's pid. An owner that is merely slow is waited for.
 */
SDB_API void sdb_share_set_timeout(sdb_db *db, unsigned timeout_ms);

/*
 * Takes the database's advisory write lock for this handle, so that handles take turns instead of
 * conflicting. Waiters are served in FIFO order, but running handles may pass the first one for a
 * few milliseconds. The lock outlasts the owner. It does not stop handles that never take it, nor
 * other threads that use the same handle. Taking it again does nothing.
 *
 * The handle's next commit of a SDB_TXN_WRITE transaction with changes releases the lock before it
 * waits for the disk, so that the next holder can share the sync.
 *
 * If another handle's transaction has priority (sdb_txn_run) without the lock, it first waits for
 * that, for at most `timeout_ms`. That wait does not fail.
 *
 * SDB_BUSY: another handle still held it after `timeout_ms` (0: do not wait). SDB_READONLY.
 */
SDB_API SDB_MUST_USE sdb_status sdb_share_lock(sdb_db *db, unsigned timeout_ms);

/* Releases the write lock, if this handle holds it. */
SDB_API void sdb_share_unlock(sdb_db *db);

/* Nonzero if this handle holds the write lock. One that is not shared never does. */
SDB_API int sdb_share_has_lock(sdb_db *db);

/*
 * Returns a number that changes when another handle commits a SDB_TXN_WRITE transaction, and
 * perhaps when the owner changes. A transaction that begins after this call sees the commits it
 * counted.
 */
SDB_API SDB_MUST_USE sdb_status sdb_share_version(sdb_db *db, uint64_t *out_version);

#ifdef __cplusplus
}
#endif
#endif
