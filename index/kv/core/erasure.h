/* SPDX-License-Identifier: Apache-2.0 */
/*
 * erasure.h: secure delete, which removes every trace of deleted data from a database's files.
 *
 * While it is on, commits note what they delete, and pages are written without their unused bytes.
 * An *erasure* then runs automatically, at an explicit checkpoint, and at a clean close:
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
 *
 * VACUUM and copies make a *single request*, which turns it on for one erasure.
 */
#ifndef SDB_INDEX_KV_CORE_ERASURE_H
#define SDB_INDEX_KV_CORE_ERASURE_H

#include <stdbool.h>
#include <sdb/kv.h>

struct btree_run;
struct erasure_schedule;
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
    DELAY_OLD_OWNER,
    DELAY_KINDS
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

/*
 * A single request, which is never refused. It leaves the log to replication or an archive, and
 * does nothing beside a named snapshot. Call the first before the writes that it is to cover
 * without a full pass. The second repeats the request, and makes the erasure or at least its
 * checkpoint. After a delay that will pass, an automatic erasure follows. They may set *delay.
 */
SDB_MUST_USE sdb_status sdb__erasure_request(sdb_db *db, enum erasure_delay *delay);
SDB_MUST_USE sdb_status sdb__erasure_finish(sdb_db *db, enum erasure_delay *delay);
/* A *thorough* step 1, which also covers what was deleted with the setting off. */
SDB_MUST_USE sdb_status sdb__erasure_purge(sdb_db *db, enum erasure_delay *delay);
bool sdb__erasure_is_thorough(const sdb_db *db);
/* sdb_vacuum within a single request (upkeep/vacuum.c). */
SDB_MUST_USE sdb_status sdb__vacuum_and_erase(sdb_db *db, sdb_progress_fn progress, void *context,
                                              enum erasure_delay *delay);
/* Completes the sentence "deleted data remains, because ...". */
const char *sdb__erasure_cause(enum erasure_delay delay);

/* Sets, for the whole process, how an engine opens the models that its SQL schema has. */
typedef sdb_status (*open_models_fn)(sdb_db *db);
void sdb__erasure_set_model_opener(open_models_fn open_models);

/* ---- for the key-value store -------------------------------------------------------------- */

/* Returns SDB_BUSY with the cause of a delay if the handle has users, and otherwise SDB_OK. */
SDB_MUST_USE sdb_status sdb__erasure_report(sdb_db *db, enum erasure_delay delay);
/* Resumes an erasure that the superblock says is owed. */
void sdb__erasure_load(sdb_db *db);
/* A single request without a full pass, for a new file whose pages were all written scrubbed. */
void sdb__erasure_assume_scrubbed(sdb_db *db);
/* Withdraws the single requests of an engine. */
SDB_MUST_USE sdb_status sdb__erasure_abandon(sdb_db *db);
/* Before a guest's commit: tells a new owner of the users. */
SDB_MUST_USE sdb_status sdb__erasure_before_guest_commit(sdb_db *db);
/* SDB_INVALID if the engine has users. Otherwise runs the erasure that may be pending. */
SDB_MUST_USE sdb_status sdb__erasure_before_training(sdb_db *db);
/* ADMIN_ERASE. */
SDB_MUST_USE sdb_status sdb__erasure_serve(sdb_db *db, bool runs, bool is_single,
                                           uint64_t *out_delay);
/* Before the handle stops its threads, and after its last checkpoint. Neither returns SDB_BUSY. */
SDB_MUST_USE sdb_status sdb__erasure_begin_close(sdb_db *db);
SDB_MUST_USE sdb_status sdb__erasure_end_close(sdb_db *db);
/* An engine runs all steps, and a guest only step 1. No lock but the schedule's may be held. */
SDB_MUST_USE sdb_status sdb__erasure_run_automatic(sdb_db *db);

/* ---- upkeep/erasure_schedule.c -------------------------------------------------------------- */

void sdb__erasure_schedule_init(struct erasure_schedule *schedule);
void sdb__erasure_schedule_done(struct erasure_schedule *schedule);
/* Lets a thread run the automatic erasures. */
void sdb__erasure_enable_thread(sdb_db *db);
/* Starts the wait for the next one. */
void sdb__erasure_restart_clock(sdb_db *db, uint64_t duration_ns);
/* Schedules one, after a commit or whatever else may have left something to erase. */
void sdb__erasure_schedule(sdb_db *db);
/* At the end of a transaction, if there is work: runs one that is due and has no thread. */
void sdb__erasure_run_if_due(sdb_db *db, bool has_written);

/* ---- upkeep/erasure_trees.c ----------------------------------------------------------------- */

/* Before an operation is applied while it is on. It may end the run. Under commit_lock. */
void sdb__erasure_note(sdb_keyspace *keyspace, const struct kv_op *op, struct btree_run *run);
/* For a B+tree that has received separators of deleted keys. Under commit_lock. */
void sdb__erasure_note_tree(sdb_keyspace *keyspace);
/* True if step 2 will be a full pass, which also compacts every LSM keyspace. */
bool sdb__erasure_needs_full_pass(sdb_db *db);

/* Step 2. It may set *delay. `progress` may be NULL, and is only asked whether to cancel. */
SDB_MUST_USE sdb_status sdb__erase_trees(sdb_db *db, sdb_progress_fn progress, void *context,
                                         enum erasure_delay *delay);

#endif
