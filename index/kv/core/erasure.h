/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erasure.h: secure delete, which removes every trace of deleted data from a database's files.
 *
 * While it is on, commits note what they delete, and pages are written without their unused bytes.
 * An explicit checkpoint or a clean close then runs an *erasure*:
 *
 *   1. Data models apply the deletions that they have deferred (index/model/model.h).
 *   2. LSM keyspaces are compacted, and B+trees replace separators that came from deleted keys.
 *   3. A checkpoint is stored in both superblocks, so that no older page or log record is needed.
 *   4. Free blocks and the log before the checkpoint are zeroed, and undo files are removed.
 *
 * Notes are only in memory. Where they may be missing, as after a crash or after commits with the
 * setting off, step 2 is a *full pass* over all trees. So a request may come late, but is never
 * wrong. Two flags in the superblock carry this from one open to the next.
 *
 * Nothing that a reader needs is overwritten. Such a reader *delays* the erasure to the next one.
 */
#ifndef SDB_INDEX_KV_CORE_ERASURE_H
#define SDB_INDEX_KV_CORE_ERASURE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <sdb/kv.h>

#include "engine/base/mem.h"

struct btree_run;
struct kv_op;

/* Guests receive these numbers. */
enum erasure_delay {
    DELAY_NONE,
    DELAY_TRANSACTION,
    DELAY_FILE_READER,
    DELAY_NAMED_SNAPSHOT,
    DELAY_CHANGE_STREAM,
    DELAY_MODEL,
    DELAY_DAMAGE,
    DELAY_MEMORY,
    DELAY_WRITE,
    DELAY_UNSCRUBBED,
    DELAY_KINDS
};

/* What a keyspace needs besides the notes. */
enum { ERASE_WALK = 1, ERASE_COMPACT = 2, ERASE_REWRITE = 4 };

struct erasure {
    _Atomic unsigned users; /* of this handle, which have turned it on */
    /* Of a guest. */
    _Atomic uint64_t requested_epoch; /* whose owner knows of the users */
    _Atomic bool has_commits;         /* made for users since its last erasure */
    /* Of an engine; changed under commit_lock. */
    _Atomic bool is_on; /* it outlasts the users until an erasure is complete */
    bool has_guest_users, needs_full_pass;
    bool has_marks;    /* a keyspace has erase_marks */
    uint64_t requests; /* counts them, so that an erasure can tell if one came meanwhile */
    struct buffer notes;
    /* Under checkpoint_lock. */
    uint64_t sequence;  /* of the last superblock that an erasure stored */
    bool is_closing;    /* steps 1 and 2 have run for sdb_close, */
    bool close_is_late; /* with a delay or an error */
};

/* ---- for the layers above (upkeep/erasure_request.c) -------------------------------------- */

/* Turns it on for one user of the handle. SDB_INVALID names what rules the guarantee out. */
SDB_MUST_USE sdb_status sdb__erasure_acquire(sdb_db *db);
void sdb__erasure_release(sdb_db *db);
/* True if the handle's next explicit checkpoint erases, and if closing it does. */
bool sdb__erasure_is_on(sdb_db *db);
bool sdb__erasure_is_due_at_close(sdb_db *db);
/* sdb_checkpoint, except that a delay is no error. */
SDB_MUST_USE sdb_status sdb__erasure_checkpoint(sdb_db *db, enum erasure_delay *out_delay);

/* ---- for the key-value store -------------------------------------------------------------- */

/* Returns SDB_BUSY with the cause of a delay if the handle has users, and otherwise SDB_OK. */
SDB_MUST_USE sdb_status sdb__erasure_report(sdb_db *db, enum erasure_delay delay);
/* Resumes an erasure that the superblock says is owed. */
void sdb__erasure_load(sdb_db *db);
/* Before a guest's commit: tells a new owner of the users. */
SDB_MUST_USE sdb_status sdb__erasure_before_guest_commit(sdb_db *db);
/* ADMIN_ERASE. */
SDB_MUST_USE sdb_status sdb__erasure_serve(sdb_db *db, bool runs, uint64_t *out_delay);
/* Before the handle stops its threads, and after its last checkpoint. Neither returns SDB_BUSY. */
SDB_MUST_USE sdb_status sdb__erasure_begin_close(sdb_db *db);
SDB_MUST_USE sdb_status sdb__erasure_end_close(sdb_db *db);

/* Before an operation is applied while it is on. It may end the run. Under commit_lock. */
void sdb__erasure_note(sdb_keyspace *keyspace, const struct kv_op *op, struct btree_run *run);

/* Step 2 (upkeep/erasure_trees.c). It may set *delay. */
SDB_MUST_USE sdb_status sdb__erase_trees(sdb_db *db, enum erasure_delay *delay);

#endif
