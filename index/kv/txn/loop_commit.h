/* SPDX-License-Identifier: Apache-2.0 */
/* loop_commit.h: committing from a thread that must not wait (engine/pager/no_wait.h). */
#ifndef SDB_INDEX_KV_TXN_LOOP_COMMIT_H
#define SDB_INDEX_KV_TXN_LOOP_COMMIT_H

#include <sdb/kv.h>
#include <stdatomic.h>
#include <stdbool.h>

struct write_set;

/*
 * True if committing the transaction without a sync would now change only memory. It may then be
 * committed with no_wait.covers_commit, which refuses if the lock is taken or a page is missing.
 */
bool sdb__commit_is_quick(sdb_txn *txn);
/* The same for a write set that is logged with `extra_bytes` more. */
bool sdb__writes_are_quick(sdb_db *db, const struct write_set *w, size_t extra_bytes);

/* True if it needs a key in the span of a large commit that is being applied. False in a guest. */
bool sdb__commit_is_blocked(sdb_txn *txn);
/* sdb_txn_commit, but instead of waiting for that commit, it fails and changes nothing. */
sdb_status sdb__commit_unless_blocked(sdb_txn *txn, bool *out_is_blocked);
/* The same around another kind of commit. The end returns true if it was blocked. */
void sdb__span_refusal_begin(const sdb_txn *txn);
bool sdb__span_refusal_end(void);
/*
 * A number that identifies that large commit, or 0 if there is none. In a guest it also changes
 * every 100 ms, because only another attempt finds out that the owner has died or stopped.
 */
uint64_t sdb__commit_blocker(sdb_db *db);
/* True in a guest for 100 ms after a blocked commit, while a large one is being applied. */
bool sdb__guest_was_blocked(sdb_db *db);

/* For a caller that queues its own writers, which a large commit therefore cannot see waiting. */
struct publication_hook {
    atomic_bool is_requested; /* see sdb__commit_request_publication */
    const _Atomic uint8_t *guest_request; /* replaces that while a guest is served; or NULL */
    /* Called under commit_lock when the commit is logged and visible, but not yet applied. */
    void (*published)(void *context);
    void *context;
};

/* Applies to this thread's later large commits; in a guest, to one with SDB_DURABILITY_NONE. */
void sdb__commit_set_publication_hook(struct publication_hook *hook);
/* Sets whether the commit should be published early. Any thread may call it, at any time. */
void sdb__commit_request_publication(sdb_db *db, struct publication_hook *hook, bool is_requested);

#endif
