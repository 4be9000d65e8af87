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

struct attachment;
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
    DELAY_RESERVED, /* an owner sends these numbers to its guests */
    DELAY_SPACE,
    DELAY_DICTIONARY,
    DELAY_KINDS
};

/* What a guest asks the owner to run (ADMIN_ERASE). */
enum erasure_run { RUN_NOTHING, RUN_ERASURE, RUN_PENDING };

/* ---- for the layers above (upkeep/erasure_request.c, erasure_purge.c) --------------------- */

/* False for a handle that is read-only or in memory, where all requests do nothing. */
bool sdb__erasure_is_possible(const sdb_db *db);
/* Turns it on for one user of the handle. SDB_INVALID names what rules the guarantee out. */
SDB_MUST_USE sdb_status sdb__erasure_acquire(sdb_db *db);
void sdb__erasure_release(sdb_db *db);
/* True if the handle's next explicit checkpoint erases, and if closing it does. */
bool sdb__erasure_is_on(sdb_db *db);
bool sdb__erasure_is_due_at_close(sdb_db *db);
/* sdb_checkpoint, except that a delay is no error. */
SDB_MUST_USE sdb_status sdb__erasure_checkpoint(sdb_db *db, enum erasure_delay *out_delay);
/*
 * Erases if any connection has it on, and something was removed or replaced since the last complete
 * erasure. It does not wait for readers. What is delayed stays scheduled.
 */
SDB_MUST_USE sdb_status sdb__erasure_run_pending(sdb_db *db);
/* A checkpoint without an erasure, unless the handle is a guest whose owner has it on. */
SDB_MUST_USE sdb_status sdb__erasure_plain_checkpoint(sdb_db *db);

/*
 * A single request, which is never refused. It leaves the log to replication or an archive, and
 * does nothing beside a named snapshot. Call the first before the writes that it is to cover
 * without a full pass. The second repeats the request, and makes the erasure or at least its
 * checkpoint. After a delay that will pass, an automatic erasure follows. They may set *delay.
 */
SDB_MUST_USE sdb_status sdb__erasure_request(sdb_db *db, enum erasure_delay *delay);
SDB_MUST_USE sdb_status sdb__erasure_finish(sdb_db *db, enum erasure_delay *delay);
/*
 * A *thorough* purge of one model, which also covers what was deleted with the setting off. It may
 * fill the disk. SDB_END: another transaction is in the way.
 */
SDB_MUST_USE sdb_status sdb__erasure_purge_thoroughly(struct attachment *attachment);
bool sdb__erasure_is_thorough(const sdb_db *db);
/*
 * All of a single request, with a thorough purge. `shrink` may be NULL. It runs after the purge,
 * and first too if the purge lacks room. Lack of room for the erasure is a delay, and no error.
 */
typedef sdb_status (*shrink_fn)(sdb_db *db, void *context);
SDB_MUST_USE sdb_status sdb__erase_once(sdb_db *db, shrink_fn shrink, void *context,
                                        enum erasure_delay *delay);
/* The same around sdb_vacuum (upkeep/vacuum.c). */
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
/*
 * A single request for a new file whose pages were all written scrubbed, and whose models the
 * caller purges. The handle's erasures then begin at step 2, without a full pass.
 */
void sdb__erasure_assume_scrubbed(sdb_db *db);
/* Withdraws the single requests of an engine. */
SDB_MUST_USE sdb_status sdb__erasure_abandon(sdb_db *db);
/* Before a guest's commit: tells a new owner of the users. SDB_INVALID: it cannot erase. */
SDB_MUST_USE sdb_status sdb__erasure_before_guest_commit(sdb_db *db);
/* After it: schedules the purge of the guest's models, which the owner may be unable to open. */
void sdb__erasure_after_guest_commit(sdb_db *db);
/* SDB_INVALID if the engine has users. Otherwise runs the erasure that may be pending. */
SDB_MUST_USE sdb_status sdb__erasure_before_training(sdb_db *db);
/* ADMIN_ERASE. */
SDB_MUST_USE sdb_status sdb__erasure_serve(sdb_db *db, enum erasure_run run, bool is_single,
                                           uint64_t *out_delay);
/* Before the handle stops its threads, and after its last checkpoint. Neither returns SDB_BUSY. */
SDB_MUST_USE sdb_status sdb__erasure_begin_close(sdb_db *db);
SDB_MUST_USE sdb_status sdb__erasure_end_close(sdb_db *db);
/* No lock but the schedule's may be held. */
SDB_MUST_USE sdb_status sdb__erasure_run_automatic(sdb_db *db);

/* ---- upkeep/erasure_purge.c ----------------------------------------------------------------- */

/* Step 1, alone and as sdb__erase_once runs it. Lack of room is a delay. */
SDB_MUST_USE sdb_status sdb__erasure_purge_models(sdb_db *db, enum erasure_delay *delay);
SDB_MUST_USE sdb_status sdb__erasure_purge_and_shrink(sdb_db *db, shrink_fn shrink, void *context,
                                                      enum erasure_delay *delay);

/* ---- upkeep/erasure_room.c ------------------------------------------------------------------ */

/* The bytes that checkpoints can store beyond the dirty pages: in free blocks, or by growing. */
SDB_MUST_USE sdb_status sdb__erasure_room(sdb_db *db, uint64_t *out_bytes);
/* Purges a model. SDB_FULL: it has stopped before a step whose log or pages might not fit. */
SDB_MUST_USE sdb_status sdb__erasure_purge_within_room(struct attachment *attachment,
                                                       bool is_thorough);
/* Before a step commits `bytes`: returns SDB_FULL if such a purge must stop. */
SDB_MUST_USE sdb_status sdb__erasure_admit_step(struct attachment *attachment, uint64_t bytes);

/* ---- upkeep/erasure_schedule.c -------------------------------------------------------------- */

void sdb__erasure_schedule_init(struct erasure_schedule *schedule);
void sdb__erasure_schedule_done(struct erasure_schedule *schedule);
/* Lets a thread run the automatic erasures. */
void sdb__erasure_enable_thread(sdb_db *db);
/*
 * Whether the file says that an erasure is owed. It does not ask the owner, because that would make
 * a guest take over from one that has gone.
 */
bool sdb__erasure_is_owed(sdb_db *db);
/* Lets a guest complete the erasure of an owner that dies, if it has users or one is owed. */
void sdb__erasure_watch_owner(sdb_db *db);
/* Starts the wait for the next one. */
void sdb__erasure_restart_clock(sdb_db *db, uint64_t duration_ns);
/* Schedules one, after a commit or whatever else may have left something to erase. */
void sdb__erasure_schedule(sdb_db *db);
/* At the end of a transaction, if there is work: runs one that is due and has no thread. */
void sdb__erasure_run_if_due(sdb_db *db, bool has_written);

/* ---- upkeep/erasure_trees.c ----------------------------------------------------------------- */

/* Before an operation is applied while it is on. It may end the run. Under commit_lock. */
void sdb__erasure_note(sdb_keyspace *keyspace, const struct kv_op *op, struct btree_run *run);
/* After a value was replaced, also within its transaction. */
void sdb__erasure_note_replaced(sdb_db *db, uint32_t keyspace_id);
/* For a B+tree that has received separators of deleted keys. Under commit_lock. */
void sdb__erasure_note_tree(sdb_keyspace *keyspace);
/* True if step 2 will be a full pass, which also compacts every LSM keyspace. */
bool sdb__erasure_needs_full_pass(sdb_db *db);

/*
 * Step 2. It waits up to `wait_ms` for readers to end, and may set *delay. `progress` may be NULL,
 * and is only asked whether to cancel.
 */
enum { ERASURE_READER_WAIT_MS = 50 };
SDB_MUST_USE sdb_status sdb__erase_trees(sdb_db *db, unsigned wait_ms, sdb_progress_fn progress,
                                         void *context, enum erasure_delay *delay);

#endif
