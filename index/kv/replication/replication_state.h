/* SPDX-License-Identifier: Apache-2.0 */
/*
 * replication_state.h: what the files of this folder share.
 *
 * Locks, in this order: apply_lock, the database's commit_lock, `lock`. A field says which of them
 * guard it. One that is written under two can be read under either.
 */
#ifndef SDB_INDEX_KV_REPLICATION_STATE_H
#define SDB_INDEX_KV_REPLICATION_STATE_H

#include "index/kv/core/format_level.h"
#include "index/kv/core/replicating.h"
#include "index/kv/replication/replication_entry.h"
#include "index/kv/replication/replication_join.h"
#include "index/kv/replication/replication_stage.h"
#include "index/kv/txn/commit.h"
#include "index/kv/writeset/body.h"

enum { OBSERVERS_MAX = 4, HINT_MAX = 255, LABEL_BYTES = 16 };
enum { RECORD_KEY = 'p' };
enum { RECORD_PROTECTED = 1, RECORD_MODIFIED = 2 };

/* What every commit of a replicated database stores beside the data. */
struct replication_record {
    unsigned flags;
    sdb_position position;
    uint64_t sequence, checksum, time_ms;
    uint64_t local_commit; /* the commit that has stored it */
    uint8_t label[LABEL_BYTES];
};

/* A thread or a callback that waits until the pending commit `serial` has an outcome. */
struct commit_waiter {
    struct commit_waiter *next;
    uint64_t serial;
    uint64_t since_ms; /* 1 + the first tick that has seen it; 0: none has */
    uint64_t extra_ms; /* of timeout, for the bytes that were pending */
    uint64_t pieces;   /* r->pieces when its timeout last began */
    bool is_own;       /* the commit is its own, and is abandoned if it stops waiting */
    bool is_finished;
    bool is_armed;     /* no thread waits for it: it is called and freed when it finishes */
    sdb_status status;
    const char *message; /* static */
    sdb_txn *txn;        /* to be ended with the outcome, or NULL */
    bool tells_host;
    sdb_outcome_fn done;
    void *context;
};

struct waiter_list {
    struct commit_waiter *first, *last;
};

struct pending_commit;

/* The commit whose entries or log parts are arriving. */
struct arrival {
    bool is_active;
    struct entry_head head; /* of its first entry, with the checksum of the latest */
    bool must_retry;        /* the latest entry is in `stream`, but has failed */
    struct buffer stream;   /* payload from `taken` on is not staged yet */
    size_t taken;
    bool is_join;
    struct piece_ref pieces; /* of a join */
    struct stage stage;
};

/* A keyspace of the database whose log is followed. */
struct log_keyspace {
    uint32_t source_id;
    sdb_keyspace *keyspace; /* NULL: the arriving commit creates it */
    size_t slots[2];        /* 1 + its slot and that of its large values; 0: none yet */
};

struct sdb_replication {
    sdb_db *db;
    _Atomic bool is_open;
    _Atomic sdb_replication_role role; /* changed under `lock` */
    _Atomic uint32_t keyspace_mark;    /* sdb__replication_take_mark */
    _Atomic uintptr_t loop_thread;
    _Atomic uint64_t min_time_ms; /* this and ignores_clock: sdb__replication_set_time */
    _Atomic uint64_t piece_ids;   /* transactions that were sent in pieces */
    _Atomic uint64_t piece_min_bytes; /* from replication_pieces.h */
    _Atomic bool ignores_clock;
    bool is_applying_piece; /* under `lock` */
    sdb_replication_options options; /* changed under all three locks */

    pthread_mutex_t apply_lock;
    struct arrival arrival;
    struct joined_pieces joined;
    uint32_t stored_features; /* that the superblock is known to have */
    struct {
        sdb_observer_fn fn;
        void *context;
    } observers[OBSERVERS_MAX];
    size_t observer_count;
    struct body log_body;
    struct log_keyspace *log_keyspaces; /* sorted by source_id; valid if has_log_keyspaces */
    size_t log_keyspace_count, log_keyspace_capacity;
    bool has_log_keyspaces;

    /* under commit_lock */
    uint64_t term;
    struct pending_commit *first_pending, *last_pending;
    sdb_trie *pending_keys;
    size_t pending_spans;
    struct buffer key, entry; /* scratch */
    uint64_t encodings;
    _Atomic uint64_t oldest_writer; /* a transaction with an older snapshot cannot commit */

    pthread_mutex_t lock;
    pthread_cond_t finished;
    struct replication_record record; /* under all three locks */
    char hint[HINT_MAX + 1];
    struct format_limit limits[READERS_END]; /* one without a reader is not set */
    uint32_t proposed_features; /* that a leader has begun to use, and may not have stored */
    uint64_t last_serial, finished_serial, pending_bytes; /* also under commit_lock */
    uint64_t abandoned_serial; /* the newest commit whose caller has stopped waiting */
    uint64_t pieces;           /* applied entries of large commits, and of those with several */
    struct waiter_list waiters; /* in the order of their serials */
    char *transfer_folder;      /* NULL until it is needed */
};

/* ---- replication_state.c ---- */
/* Reads the record of any open database. SDB_NOTFOUND: it has none. */
SDB_MUST_USE sdb_status sdb__record_load(sdb_db *db, struct replication_record *out_record);
SDB_MUST_USE sdb_status sdb__record_write(const struct replication_record *record,
                                          uint32_t keyspace, struct write_set *writes);
/* The state of a database, which is created on first use and freed with the database. */
SDB_MUST_USE sdb_status sdb__replication_find(sdb_db *db, sdb_replication **out);
void sdb__replication_set_role(sdb_replication *r, sdb_replication_role role);
/* SDB_INVALID unless replication is open. */
SDB_MUST_USE sdb_status sdb__replication_check(sdb_replication *r);
/* From now on ids and schema versions that this process has handed out may mean something else. */
void sdb__replication_new_epoch(sdb_db *db);
/* Forgets the commit that is arriving. Under apply_lock. */
void sdb__arrival_reset(sdb_replication *r);
/* Tells the observers. Under apply_lock. */
void sdb__replication_announce(sdb_replication *r, sdb_position position,
                               const struct entry_head *head, sdb_slice entry);
/* Stores the features in the superblock, unless it has them. Under apply_lock. */
SDB_MUST_USE sdb_status sdb__replication_need_features(sdb_replication *r, uint32_t features);
/* Requests FEATURE_COMPRESSED_VALUES if a value would shrink, and all readers have that format. */
SDB_MUST_USE sdb_status sdb__replication_request_compression(sdb_db *db,
                                                             const struct write_set *writes);

/* ---- replication_commit.c ---- */
/* A commit that also stores the record. Its kind validates and publishes under apply_lock. */
struct replicated_commit {
    struct commit commit;
    sdb_replication *r;
    struct replication_record record;
    uint32_t record_keyspace; /* only if commit.catalog creates it */
};
SDB_MUST_USE sdb_status sdb__replicated_run(struct replicated_commit *c);
/* The last step of a kind's `validate`: adds `record` to the commit. */
SDB_MUST_USE sdb_status sdb__replicated_add_record(struct replicated_commit *c);
/* The first step of its `published`: sets r->record. */
void sdb__replicated_adopt_record(struct commit *commit);
/* Commits the record, and `writes` if given, which change no content. Under apply_lock. */
SDB_MUST_USE sdb_status sdb__record_store(sdb_replication *r,
                                          const struct replication_record *record,
                                          struct write_set *writes, sdb_durability durability);

/* ---- replication_join.c: under apply_lock ---- */
/* Deletes the stored pieces, when no join can follow them. */
SDB_MUST_USE sdb_status sdb__replication_drop_pieces(sdb_replication *r);

/* ---- replication_apply.c: under apply_lock ---- */
/*
 * Commits the sealed stage, or only the record if `stage` is NULL. Pending commits that this
 * decides are finished, and their callbacks are moved to `finished`.
 */
SDB_MUST_USE sdb_status sdb__replication_apply_stage(sdb_replication *r, struct stage *stage,
                                                     const struct replication_record *record,
                                                     bool is_step, struct waiter_list *finished);

/* ---- replication_pending.c: all under commit_lock ---- */
struct pending_commit {
    struct pending_commit *next;
    uint64_t serial, term, sequence, checksum, time_ms, bytes;
    bool is_step;
    struct arena memory;
    struct pending_key *keys;   /* newest first */
    struct pending_span *spans;
};

/* SDB_CONFLICT if the commit depends on a pending one. */
SDB_MUST_USE sdb_status sdb__pending_validate(sdb_replication *r, const struct write_set *writes,
                                              const struct read_set *reads,
                                              const struct snapshot *snapshot);
/* Indexes a commit's changes. Then it must be either queued or discarded. */
SDB_MUST_USE sdb_status sdb__pending_new(sdb_replication *r, const struct write_set *writes,
                                         const struct write_set *merged,
                                         struct pending_commit **out_pending);
void sdb__pending_discard(sdb_replication *r, struct pending_commit *pending);
/* `waiter` may be NULL. */
void sdb__pending_queue(sdb_replication *r, struct pending_commit *pending,
                        struct commit_waiter *waiter);
/* Ends the oldest one. Returns true if its caller had stopped waiting. `message` is static. */
bool sdb__pending_finish(sdb_replication *r, sdb_status status, const char *message,
                         struct waiter_list *finished);
void sdb__pending_finish_all(sdb_replication *r, sdb_status status, const char *message,
                             struct waiter_list *finished);

/* ---- replication_wait.c ---- */
extern const char sdb__discarded_message[];
/* Around applying an entry of a commit that has several. No waiter times out meanwhile. */
void sdb__waiters_begin_piece(sdb_replication *r);
void sdb__waiters_end_piece(sdb_replication *r, bool is_applied);
/* Makes it wait for the newest pending commit. Under r->lock. */
void sdb__waiter_queue(sdb_replication *r, struct commit_waiter *waiter);
/* Gives an outcome to those that wait for commits up to r->finished_serial. Under r->lock. */
void sdb__waiters_finish(sdb_replication *r, sdb_status status, const char *message,
                         struct waiter_list *finished);
/* Runs and frees finished callbacks. Nothing is locked. Keeps the thread's error message. */
void sdb__waiters_call(sdb_replication *r, struct waiter_list *finished);
/* Blocks until a queued waiter has its outcome, or the deadline of sdb__clock_now_ns has come. */
SDB_MUST_USE sdb_status sdb__waiter_block(sdb_replication *r, struct commit_waiter *waiter,
                                          uint64_t deadline_ns);
/* Blocks until all that is pending has finished. False at the deadline. Sets no message. */
bool sdb__pending_await(sdb_replication *r, uint64_t deadline_ns);
uint64_t sdb__replication_deadline(sdb_replication *r);

/* ---- replication_install.c, replication_transfer_files.c ---- */
/* Opens a backup read-only. *out_source is owned: sdb_close. */
SDB_MUST_USE sdb_status sdb__replication_open_backup(sdb_db *db, const char *path,
                                                     sdb_db **out_source);
/* Removes the copies that an earlier process was sending. */
void sdb__transfers_clean(sdb_replication *r);

#endif
