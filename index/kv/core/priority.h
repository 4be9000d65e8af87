/* SPDX-License-Identifier: Apache-2.0 */
/*
 * priority.h: how a transaction that keeps losing conflicts gets to commit.
 *
 * A retry loop records its conflicts in a `struct contention`. After many of them, or a few that
 * have wasted much work, its next transaction begins with *priority*: other writers of the
 * database, in all processes, wait until that transaction ends. Readers never wait.
 *
 * Priority is a lease, sized from the attempts that were lost. Waiting writers go on when it
 * expires or when its process dies, so the wait cannot deadlock, and fails only if the waiter is
 * cancelled. It affects only progress: the commit pipeline validates the transaction as usual.
 */
#ifndef SDB_INDEX_KV_CORE_PRIORITY_H
#define SDB_INDEX_KV_CORE_PRIORITY_H

#include <stdatomic.h>
#include <stdbool.h>
#include <sdb/kv.h>

/* A ticket lock with leases (txn/priority.c). A shared file has it on its board. All 0 at first. */
struct priority {
    _Atomic uint64_t state;  /* the ticket being served, its phase, and when its lease ends */
    _Atomic uint64_t thread; /* a random number of the holder's thread, or 0 */
    _Atomic uint64_t member; /* the holder's id on the board, or 0 */
    _Atomic uint32_t next_ticket, waiters, bell;
    _Atomic uint32_t has_write_lock; /* the holder's thread took that before it began */
};

enum priority_phase {
    PRIORITY_FREE,
    PRIORITY_CLOSING, /* no writer begins, but open transactions may still commit */
    PRIORITY_HELD
};
enum { PRIORITY_PHASE_MASK = 3 };

/* ---- for retry loops ---------------------------------------------------------------------- */

/* The history of one transaction's attempts. It starts as all 0. */
struct contention {
    unsigned conflicts;
    unsigned priority_conflicts; /* those of attempts that had asked for priority */
    uint64_t longest_ns;         /* of the lost attempts, without waits for another's priority */
    uint64_t begun_ns;           /* of the current attempt */
};

/*
 * Brackets an attempt, on one thread. If the contention calls for it, the first SDB_TXN_WRITE
 * transaction that the thread begins in between takes priority, and keeps it until it ends.
 */
void sdb__attempt_begin(struct contention *contention, uint64_t now_ns);
void sdb__attempt_end(struct contention *contention, sdb_status status);

/* Replaces the thread's request with what the contention calls for, as sdb__attempt_begin does. */
void sdb__contention_request(const struct contention *contention);

/* What the thread's next SDB_TXN_WRITE transaction is to take. */
struct priority_request {
    uint64_t lease_ns; /* 0: nothing */
    bool skips_queue;  /* if another transaction has priority, it goes without */
};

/* Replaces the calling thread's request, and returns the previous one. */
struct priority_request sdb__priority_request(struct priority_request request);

/* ---- for writers -------------------------------------------------------------------------- */

/* What cancels a thread's waits for priority. It is called every 20 ms of a wait. */
struct priority_watch {
    sdb_status (*check)(void *context); /* or NULL; any result but SDB_OK ends the wait */
    void *context;
};

/*
 * Replaces the calling thread's watch, and returns the previous one. A call whose wait is cancelled
 * returns the result of `check`, and has neither begun nor committed a transaction.
 */
struct priority_watch sdb__priority_watch(struct priority_watch watch);

/* Waits while another thread's transaction has priority. */
SDB_MUST_USE sdb_status sdb__priority_await(sdb_db *db);
/*
 * The same under `watch`, for a caller that is about to take the write lock. It does not wait for a
 * holder that has that lock, so that the caller's busy timeout applies.
 */
SDB_MUST_USE sdb_status sdb__priority_await_before_lock(sdb_db *db, struct priority_watch watch);
/* sdb_share_lock for a caller that has waited in that way. */
SDB_MUST_USE sdb_status sdb__share_lock_at_once(sdb_db *db, unsigned timeout_ms);
/* Whether any transaction has priority. */
bool sdb__priority_is_taken(sdb_db *db);
bool sdb__txn_has_priority(const sdb_txn *txn);
/* For a transaction that is about to wait for a thread that may write. `txn` may be NULL. */
void sdb__txn_yield_priority(sdb_txn *txn);
/*
 * Sets whether the calling thread ignores priority, and returns the previous setting. It is for
 * threads that hold something that a transaction with priority may need.
 */
bool sdb__priority_ignore(bool ignores);

/* sdb_txn_begin that does not wait for another transaction's priority. Its commit still does. */
SDB_MUST_USE sdb_status sdb__txn_begin_at_once(sdb_db *db, unsigned flags, sdb_txn **out_txn);

/* ---- between txn/priority.c and share/share_turns.c --------------------------------------- */

/* The state on the board, or NULL if the handle has no board that it may change. */
struct priority *sdb__share_priority(const sdb_db *db);
/* The handle's id on the board, or 0. */
uint64_t sdb__share_member_id(const sdb_db *db);
bool sdb__share_member_is_alive(const sdb_db *db, uint64_t id);
/* Whether the handle has the write lock from sdb_share_lock, and not for a turn. */
bool sdb__share_is_locked_by_caller(sdb_db *db);
/* The same, if the calling thread may have taken it. */
bool sdb__share_is_locked_by_thread(sdb_db *db);
/* Whether any handle has the write lock or a long turn, or is next in line for the lock. */
bool sdb__share_lock_is_in_use(const sdb_db *db);

#endif
