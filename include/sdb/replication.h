/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/replication.h: the storage side of replication. It turns commits into entries on a leader and
 * entries into commits on every member. The caller moves the entries, for example with Raft.
 *
 *     leader:        commit -> validate -> options.replicate(entry) ...... the commit is pending
 *     every member:  sdb_replication_apply(position, entry) -> visible; the pending commit returns
 *
 * The leader applies its own entries with the same call as a follower, and nothing is visible
 * before that. An entry is opaque and has a checksum. It names keyspaces, contains the results of
 * merges instead of their operands (but see SDB_OPEN_REPLICATE_APPENDS), and is chained to the
 * entry before it, so a gap or a diverged history is detected.
 * A large commit is split into several entries, and applied with the last.
 * Commit numbers, LSNs and keyspace ids are local to each member. Positions are not.
 *
 * A commit on a replicated database can fail in these ways:
 *   SDB_IN_DOUBT  The outcome is unknown. The commit may still be applied later.
 *   SDB_READONLY  Not committed: this member is not the leader.
 *   SDB_BUSY      Not committed: too much is pending, or a new leader has discarded the commit.
 *   SDB_CONFLICT  Not committed: as always, and also if the transaction began before this member
 *                 became the leader. A blocking commit first waits for the pending commit that it
 *                 conflicts with, so that a retry does not spin.
 *
 * Threads: every call may come from any thread. Calls that apply, install or change the role run
 * one at a time. No call starts a thread.
 */
#ifndef SDB_REPLICATION_H
#define SDB_REPLICATION_H

#include <sdb/kv.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The replication state of an open database. */
typedef struct sdb_replication sdb_replication;

/* A place in the caller's log. {0, 0} is the start. */
typedef struct sdb_position {
    uint64_t term, index;
} sdb_position;

typedef enum sdb_replication_role {
    SDB_ROLE_FOLLOWER = 0, /* local writes return SDB_READONLY */
    SDB_ROLE_LEADER = 1,   /* commits go to options.replicate, and wait to be applied */
    /*
     * Commits are applied at once, with their own durability, and observers ship the entries
     * afterwards. Each commit gets the next index. The file may be written while replication is
     * closed, which starts a new history.
     */
    SDB_ROLE_PRIMARY = 2
} sdb_replication_role;

typedef struct sdb_replication_options {
    size_t size; /* sizeof(sdb_replication_options) */
    /*
     * Takes the next entry of the leader of `term`. It is called in the committing thread, in log
     * order and under the database's commit lock: copy the entry to a queue, and call nothing in
     * sdb. Any result but SDB_OK fails the commit as not committed. Entries that it has accepted
     * must reach the log in order; after dropping one, drop the rest and call
     * sdb_replication_follow. Needed only for SDB_ROLE_LEADER.
     */
    sdb_status (*replicate)(void *context, uint64_t term, sdb_slice entry);
    /*
     * Optional. Called without locks by a thread that is about to sleep until a pending commit has
     * finished. A program without threads runs its event loop here. It returns 1 to be called
     * again if the commit is still pending, 0 to let the thread sleep, or -1 to give up, which has
     * the effect of a timeout.
     */
    int (*drive)(void *context);
    void *context;
    /*
     * How long a commit waits for its outcome, plus 1 s per 10 MB pending; default 5,000. It starts
     * again whenever an entry of a commit that has several is applied.
     */
    unsigned timeout_ms;
    uint32_t entry_max_bytes;   /* of the entries that are created; default 256 KiB, min 1 KiB */
    uint64_t commit_max_bytes;  /* a larger commit gets SDB_LIMIT; default 1 GiB */
    uint64_t pending_max_bytes; /* beyond this, commits wait or get SDB_BUSY; default 64 MiB */
    /* Not 0: start as SDB_ROLE_PRIMARY, without disturbing writers, unless the file is protected */
    int is_primary;
} sdb_replication_options;

/* ---- opening, and roles ------------------------------------------------------------------- */

/*
 * Starts replication on `db`, as a follower. `options` is copied and may be NULL. The first call on
 * a file creates the keyspace "sdb/replication". All databases without keyspaces start with the
 * same history. Any other one starts its own, which the other members must get from a snapshot.
 *
 * Unless its last role was SDB_ROLE_PRIMARY, the file stays protected: a later sdb_open can read
 * it, but writes return SDB_READONLY until this function or sdb_replication_detach is called.
 *
 * SDB_BUSY: replication is already open, or another process owns the shared file. SDB_READONLY.
 */
SDB_API SDB_MUST_USE sdb_status sdb_replication_open(sdb_db *db,
                                                     const sdb_replication_options *options,
                                                     sdb_replication **out_replication);

/*
 * Ends pending commits with SDB_IN_DOUBT. No callback runs after it returns. Call it before
 * sdb_close. The pointer stays valid until sdb_close. NULL is allowed.
 */
SDB_API void sdb_replication_close(sdb_replication *replication);

/* The open replication state of `db`, or NULL. */
SDB_API sdb_replication *sdb_replication_of(sdb_db *db);

/*
 * Makes a member's file an ordinary database again, which forgets its position, its label and its
 * history. SDB_BUSY while replication is open.
 */
SDB_API SDB_MUST_USE sdb_status sdb_replication_detach(sdb_db *db);

/*
 * Accepts writes from now on, as SDB_ROLE_LEADER or SDB_ROLE_PRIMARY of `term`. A Raft leader calls
 * this after it has applied the first entry of its term. Commits that are still pending from an
 * earlier term fail as not committed. SDB_INVALID: `term` is below the applied one.
 */
SDB_API SDB_MUST_USE sdb_status sdb_replication_lead(sdb_replication *replication,
                                                     sdb_replication_role role, uint64_t term);

/*
 * Refuses writes from now on. `hint` (copied, at most 255 bytes, may be NULL) is added to the error
 * message, for example "the leader is 10.0.0.2:7070". Call it again to change the hint.
 *
 * Pending commits stay pending. Each succeeds if its entries are applied after all, fails as not
 * committed when a position of a later term is applied first, and is in doubt after the timeout.
 *
 * A primary also stores its new role. It is durable if sdb_replication_sync then succeeds, and
 * sdb_replication_peek reports a follower.
 */
SDB_API void sdb_replication_follow(sdb_replication *replication, const char *hint);

typedef struct sdb_replication_info {
    size_t size; /* sizeof(sdb_replication_info), set by the caller */
    sdb_replication_role role;
    sdb_position applied; /* stored with the data: after a restart, apply from index + 1 */
    uint64_t sequence;    /* replicated commits so far */
    uint64_t checksum;    /* of the history: equal sequence and checksum mean equal content */
    uint64_t time_ms;     /* the leader's Unix time of the last replicated commit, or 0 */
    uint64_t pending_commits, pending_bytes;
    int was_modified; /* the file was written without replication, so it has a new history */
    uint8_t label[16]; /* sdb_replication_set_label; zeros at first */
} sdb_replication_info;

/* Fills *out_info, as far as its `size` reaches. It does not wait for an apply or an install. */
SDB_API void sdb_replication_stat(sdb_replication *replication, sdb_replication_info *out_info);

/*
 * The same from what `db` has stored, without opening replication or writing. The role is
 * SDB_ROLE_FOLLOWER if the file is protected. SDB_NOTFOUND: the database is not replicated.
 */
SDB_API SDB_MUST_USE sdb_status sdb_replication_peek(sdb_db *db, sdb_replication_info *out_info);

/*
 * Stores 16 bytes of the caller's durably in this file, such as the id of its cluster. They are not
 * replicated, and installing a snapshot does not change them.
 */
SDB_API SDB_MUST_USE sdb_status sdb_replication_set_label(sdb_replication *replication,
                                                          const uint8_t label[16]);

/* ---- applying ----------------------------------------------------------------------------- */

/*
 * Applies the entry at `position`, and stores the position in the same commit. An empty entry only
 * stores the position. So does one that was created in a term other than position.term, because
 * its leader had lost the right to append it. Readers keep their snapshots. The call does not wait
 * for a sync. Callbacks of the commits that it finishes run before it returns. A position of a
 * later term makes a leader a follower.
 *
 * Between the entries of one large commit the stored position does not move. A restart therefore
 * repeats them, and the log must be kept from `applied.index` + 1 on.
 *
 * SDB_EXISTS: the position has been applied already, and nothing was done.
 * SDB_LIMIT, SDB_FULL, SDB_NOMEM: nothing was done; repeat the call later. SDB_LIMIT means that
 *   old versions exceed version_bytes and cannot be spilled. If the repeated last entry of
 *   a large commit gets SDB_CONFLICT, its other entries were lost: apply from `applied.index` + 1.
 * SDB_CONFLICT: the entry does not continue this database's history; install a snapshot.
 * SDB_CORRUPT: the entry is malformed, and nothing was done.
 */
SDB_API SDB_MUST_USE sdb_status sdb_replication_apply(sdb_replication *replication,
                                                      sdb_position position, sdb_slice entry);

/*
 * The same for a follower of a database that is not replicated: applies a commit from that
 * database's own log (docs/format), whole or in consecutive parts that may end anywhere, of which
 * the first has at least 16 bytes. The position becomes {0, the commit's number}. Start with
 * sdb_replication_install and SDB_INSTALL_LOG. After a failure, repeat from the first part.
 */
SDB_API SDB_MUST_USE sdb_status sdb_replication_apply_log(sdb_replication *replication,
                                                          sdb_slice part, int is_first,
                                                          int is_last);

/* Makes all that has been applied durable. The caller's log is not needed up to *out_position. */
SDB_API SDB_MUST_USE sdb_status sdb_replication_sync(sdb_replication *replication,
                                                     sdb_position *out_position);

/* An entry that has been applied. */
typedef struct sdb_applied_entry {
    sdb_position position;
    sdb_slice entry;   /* borrowed during the call; empty after a snapshot was installed */
    uint64_t sequence; /* of its commit */
    uint64_t checksum; /* of the history, once `is_last` */
    uint64_t time_ms;
    int is_first, is_last; /* of its commit; a new first entry cancels an unfinished commit */
} sdb_applied_entry;
typedef void (*sdb_observer_fn)(void *context, const sdb_applied_entry *applied);

/*
 * Calls `fn` for every entry that is applied from now on, in order and in any role. It must be
 * quick and call nothing in sdb. *out_start, which may be NULL, is the state that the first entry
 * continues. SDB_LIMIT: there are 4 observers already.
 */
SDB_API SDB_MUST_USE sdb_status sdb_replication_observe(sdb_replication *replication,
                                                        sdb_observer_fn fn, void *context,
                                                        sdb_replication_info *out_start);
SDB_API void sdb_replication_unobserve(sdb_replication *replication, sdb_observer_fn fn,
                                       void *context);

/* ---- committing without blocking ---------------------------------------------------------- */

/*
 * Reports an outcome, exactly once. After a failure sdb_errmsg() has the message. It runs without
 * locks inside sdb_replication_apply, _tick, _lead, _install or _close, and may commit again.
 */
typedef void (*sdb_outcome_fn)(void *context, sdb_status status);

/*
 * sdb_txn_commit that never waits for other members. It ends the transaction in every case.
 *
 * SDB_END: the commit is pending, and `done` will be called, in commit order. Any other result is
 * the outcome, and `done` is not called. That is always so unless the role is SDB_ROLE_LEADER.
 * Even a batch may get SDB_CONFLICT here, if it depends on a pending commit: retry after
 * sdb_replication_notify.
 */
SDB_API SDB_MUST_USE sdb_status sdb_txn_commit_async(sdb_txn *txn, sdb_outcome_fn done,
                                                     void *context);

/*
 * Calls `done` when all commits that are pending now have an outcome: with SDB_OK if the last of
 * them was committed, and otherwise with its error. Returns SDB_END if it will do so, SDB_OK if
 * nothing is pending, or SDB_NOMEM.
 */
SDB_API SDB_MUST_USE sdb_status sdb_replication_notify(sdb_replication *replication,
                                                       sdb_outcome_fn done, void *context);

/* Blocks until all commits that are pending now have finished. SDB_TIMEOUT. */
SDB_API SDB_MUST_USE sdb_status sdb_replication_wait(sdb_replication *replication);

/*
 * Gives callbacks their timeout: those that have waited for timeout_ms get SDB_IN_DOUBT. Call it
 * every 100 ms or so, with any monotonic clock.
 */
SDB_API void sdb_replication_tick(sdb_replication *replication, uint64_t now_ms);

/*
 * Declares that the calling thread must never wait for other members, because it is the one that
 * applies entries. On a leader its blocking commits, which include creating a keyspace, then fail
 * at once with SDB_INVALID, and it runs no maintenance of data models. One thread at a time can be
 * declared; 0 ends it.
 */
SDB_API void sdb_replication_set_loop_thread(sdb_replication *replication, int is_loop);

/* ---- metadata in the user's commit -------------------------------------------------------- */

/*
 * Sets a hook for the calling thread; `fn` NULL removes it. The hook runs just before each commit
 * of a transaction of `db` that has changes, also one that SQL or a data model has begun, but not
 * for maintenance or for creating and dropping keyspaces. It may read and write in `txn`, for
 * example to store an idempotency key. It runs again if the transaction is retried. An error
 * aborts the transaction and is the commit's result. The database need not be replicated.
 */
typedef sdb_status (*sdb_commit_hook_fn)(void *context, sdb_txn *txn);
SDB_API void sdb_commit_hook_set(sdb_db *db, sdb_commit_hook_fn fn, void *context);

/*
 * Makes the commit of a SDB_TXN_WRITE transaction fail with SDB_CONFLICT if another one has changed
 * `key` since it began, at any isolation level. Guards do not conflict with each other, so many
 * writers can depend on one fencing token. The database need not be replicated.
 */
SDB_API SDB_MUST_USE sdb_status sdb_txn_guard(sdb_txn *txn, sdb_keyspace *keyspace, sdb_slice key);

/* ---- snapshots ---------------------------------------------------------------------------- */

/* A snapshot is a backup (sdb_backup). In transfer it is a file in the folder FILE-transfer. */
typedef struct sdb_transfer sdb_transfer;

typedef struct sdb_transfer_info {
    uint64_t id;    /* tells this copy from others; not 0 */
    uint64_t bytes; /* of the whole snapshot */
    sdb_position position;
    uint64_t sequence, checksum; /* as in sdb_replication_info */
} sdb_transfer_info;

/*
 * Copies the database, while commits go on, for sending to any number of members. It takes as long
 * as a backup, so run it on a worker. *out_transfer is owned: sdb_transfer_close.
 */
SDB_API SDB_MUST_USE sdb_status sdb_transfer_create(sdb_replication *replication,
                                                    sdb_transfer_info *out_info,
                                                    sdb_transfer **out_transfer);
/* Reads `size` bytes at `offset`. SDB_INVALID if they are not all within the snapshot. */
SDB_API SDB_MUST_USE sdb_status sdb_transfer_read(sdb_transfer *transfer, uint64_t offset,
                                                  void *buffer, size_t size);

/*
 * Starts to receive the snapshot `id` of `bytes` bytes, and removes what is left of any other. If
 * a part of this one has arrived before, even before a restart, *out_offset is where to resume.
 */
SDB_API SDB_MUST_USE sdb_status sdb_transfer_receive(sdb_replication *replication, uint64_t id,
                                                     uint64_t bytes, uint64_t *out_offset,
                                                     sdb_transfer **out_transfer);
/* Appends a chunk. SDB_INVALID unless `offset` is the end of what has arrived. */
SDB_API SDB_MUST_USE sdb_status sdb_transfer_write(sdb_transfer *transfer, uint64_t offset,
                                                   sdb_slice chunk);
/* sdb_replication_install for a complete snapshot. After SDB_CORRUPT, receive it again. */
SDB_API SDB_MUST_USE sdb_status sdb_transfer_install(sdb_transfer *transfer);

/*
 * Frees a transfer, before sdb_close. The file is removed, unless it is still being received or
 * its install may succeed later. NULL is allowed. One thread at a time may use a transfer.
 */
SDB_API void sdb_transfer_close(sdb_transfer *transfer);

enum { SDB_INSTALL_LOG = 1 /* the position becomes {0, the backup's last commit number} */ };

/*
 * Gives a follower the content, the position and the history of the backup at `path`, in one
 * durable commit that holds only the differences. The database may be larger than memory, and may
 * have any content before. Handles of the keyspaces that remain, SQL connections and open readers
 * stay valid. If no reader is open, new ones wait while the commit is applied. Pending commits end
 * with SDB_IN_DOUBT. It reads both databases in full, so run it on a worker.
 *
 * SDB_LIMIT, SDB_FULL, SDB_NOMEM: as for sdb_replication_apply. SDB_CORRUPT: the file is damaged.
 * SDB_INVALID: this member is not a follower, or the backup is of a database that is not replicated
 * and SDB_INSTALL_LOG is not set. After a failure nothing has changed.
 */
SDB_API SDB_MUST_USE sdb_status sdb_replication_install(sdb_replication *replication,
                                                        const char *path, unsigned flags);

#ifdef __cplusplus
}
#endif
#endif
