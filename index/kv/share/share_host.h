/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_host.h: the owner's side of a shared database.
 *
 * A host belongs to a handle that has opened the file itself. A session is what the host knows of
 * one guest handle: its transactions and what else it holds. A peer is one channel of a session,
 * with the thread that serves it. A guest whose own process has taken over has a session without
 * peers, and calls sdb__host_serve directly.
 *
 * txn/commit.c has the order of the locks.
 */
#ifndef SDB_INDEX_KV_SHARE_SHARE_HOST_H
#define SDB_INDEX_KV_SHARE_SHARE_HOST_H

#include <sdb/prepared.h>
#include <sdb/snapshot.h>

#include "engine/io/backend.h"
#include "index/kv/core/keyspace_hold.h"
#include "index/kv/core/sharing.h"
#include "index/kv/read/keyspace_survey.h"
#include "index/kv/read/scan.h"
#include "index/kv/share/read_cache.h"
#include "index/kv/share/share_board.h"
#include "index/kv/share/share_channel.h"
#include "index/kv/share/share_wire.h"

enum { READER_LEASE_NS = 1000000 }; /* see host_tenure.c */
enum { SEAT_LEASE_NS = 250000 };    /* see guest_latest.c */

enum host_state {
    HOST_STARTING, /* the engine is being opened */
    HOST_READY,
    HOST_DRAINING, /* only sessions that hold something are served */
    HOST_PAUSED,   /* none is */
    HOST_CLOSED
};

/* A guest's transaction. The entry and its scan's memory are reused. */
struct served_txn {
    sdb_txn *txn; /* NULL: the entry is free */
    uint32_t id;
    bool is_busy; /* a request is using it */
    bool has_scan;
    uint64_t commit; /* of its snapshot; UINT64_MAX for a batch */
    struct published_snapshot *published; /* or NULL */
    struct served_txn *next_free;
    struct scan scan;
    struct buffer value;
};

/* Under host->mutex. */
struct session {
    struct session *next;
    struct host *host;
    uint64_t secret[2];
    uint32_t slot; /* + 1; 0: it stores no receipts */
    bool may_write;
    bool is_local; /* of the guest that has opened the engine */
    unsigned peers;
    struct served_txn **txns, *free_txns;
    size_t txn_count, txn_capacity;
    unsigned open_txns, fences;
    uint64_t ticket, member;  /* as in struct hello */
    _Atomic uint64_t ending_hold; /* of the write lock, which its commit releases; or 0 */
    _Atomic uint64_t *commits, own_commits; /* its part of the host's */
    uint64_t role_epoch; /* the database's; the session ends when that changes */
    struct {
        uint64_t version, commit, losses;
    } listed; /* the catalog at the last reply that listed it; under keyspace_lock */
};

/* The source of a request. */
struct caller {
    bool (*has_gone)(struct caller *caller);
    /*
     * Called under commit_lock when only the log can still refuse a commit, which goes ahead if
     * this returns SDB_OK. `prepares`: the guest wants to commit other databases now.
     */
    sdb_status (*confirm)(struct caller *caller, bool prepares);
};

struct peer {
    struct caller caller; /* stays first */
    struct peer *next;
    struct host *host;
    struct channel channel;
    struct hello hello;
    pthread_t thread;
    bool has_ended;           /* under host->mutex: its socket is about to be closed */
    _Atomic bool is_joinable; /* its thread has nothing left to do */
    bool is_broken;           /* the channel has lost its turn */
    uint64_t prepared_ns;
};

struct host {
    struct host *next; /* in the listener's list */
    sdb_db *db;
    int fd;                /* of the database file */
    _Atomic bool has_place; /* a seat, or a reader's hold */
    _Atomic bool is_reader;
    _Atomic bool has_seen_writer;
    struct guest *standby; /* what the handle becomes; NULL if a guest has opened the engine */
    struct member *member; /* of the one guest or the other */
    struct board *_Atomic board; /* NULL unless it has been the owner */
    struct address address;
    pthread_mutex_t retire_mutex;

    bool is_listed;           /* these four are the listener's */
    int watch;                /* of inotify; 0: none */
    struct descriptor socket; /* socket_file.c */
    uint64_t socket_inode;

    _Atomic uint64_t current_until_ns; /* these four are a reader's */
    uint64_t file_stamp;
    uint64_t ignored_token, ignored_progress; /* of an owner that did not respond, or 0 */
    const struct seat *ignored_seat;          /* of that owner, */
    uint64_t ignored_shown;                   /* and its `shown` when this engine was opened */

    bool may_own;               /* these six: share_lazy.c. The handle began as a lazy reader, */
    _Atomic bool is_lazy;       /* and has not needed an owner yet */
    _Atomic unsigned reads;
    uint64_t held_bytes;        /* not 0: the hold covers so many only while `reads` is not 0 */
    pthread_mutex_t lazy_mutex; /* for `reads`, promotion and revocation */
    struct lease_state revoked_lease;

    struct read_cache *_Atomic cache; /* NULL before the first guest */
    struct descriptor cache_memory;
    pthread_mutex_t cache_mutex, latest_mutex; /* for adding records; for cache->latest */
    unsigned announcements_left;               /* under commit_lock */

    pthread_mutex_t orphan_mutex;
    struct orphan *_Atomic orphans;
    _Atomic uint64_t next_sweep_ns;
    _Atomic uint64_t cut_commit, undo_bytes; /* of the last checkpoint */
    struct undo_file *unread_undo;  /* until a snapshot needs its versions; under commit_lock */
    _Atomic uint64_t unread_before; /* its checkpoint, or 0 */
    bool may_extend_undo[UNDO_FILES]; /* no deposed owner can still be writing to it */

    uint64_t catalog_base; /* random, so that no other host's catalog version is taken for ours */

    pthread_mutex_t mutex;
    pthread_cond_t changed;
    _Atomic int state; /* enum host_state; changed under the mutex */
    struct session *sessions;
    struct session local; /* stands for the owner's own handle */
    struct peer *peers;
    unsigned peer_count;
    bool has_new_format;  /* it has allowed a feature that the previous release lacks */
    unsigned running;     /* requests */
    unsigned fences;
    uint64_t fence_ended;     /* the newest commit when a fence last ended */
    uint64_t recovered_commit; /* the last commit before this handle became the owner */
    _Atomic bool has_had_guests;
    /* Of transactions, on the board if there is one. A guest's are counted under the mutex. */
    _Atomic uint64_t *commits, own_commits;
    _Atomic uint64_t guest_commits;
    _Atomic uint64_t flushed; /* a commit that would survive the death of this process */
};

/* The board for reading, which a reader may have too. */
static inline struct board *host_board(const struct host *host)
{
    return host->member ? host->member->board : NULL;
}

static inline bool host_is_deposed(const struct host *host)
{
    return lease_is_revoked(&host->db->io->lease);
}

/* It stays one if it becomes a guest. */
static inline bool host_is_lazy_reader(const struct host *host)
{
    return host->may_own && host->is_reader;
}

/* Whether a commit releases the write lock: not while a thread has a turn (turns.h). */
static inline bool commit_ends_turns(const sdb_db *db)
{
    return atomic_load(&db->turns.count) == 0 && atomic_load(&db->turns.long_count) == 0 &&
           !sdb__share_keeps_lock();
}

/* A request while it is served. */
struct request {
    struct session *session;
    sdb_db *db;
    struct caller *caller;
    struct served_txn *served; /* NULL: it names no transaction */
    struct wire_in in;
    struct wire_out *out;
    unsigned flags;   /* of the reply */
    uint64_t foreign; /* of the reply */
    uint32_t new_txn_id; /* of the reply */
    sdb_keyspace *keyspace;      /* held: the last one that sdb__request_find has returned */
    sdb_keyspace *step_keyspace; /* held: that of the maintenance step that it commits */
    bool is_deferred; /* nothing was done: try it again when the host's state allows */
};

/* ---- share_host.c ---- */
SDB_MUST_USE sdb_status sdb__host_new(sdb_db *db, struct host **out_host);
void sdb__host_free(struct host *host);
void sdb__host_set_state(struct host *host, enum host_state state);
/* Under host->mutex. NULL: out of memory. */
struct session *sdb__session_new(struct host *host, bool may_write);
/* Sets what outlasts the session: its ids, and the count of its commits. */
void sdb__session_identify(struct session *session, const struct hello *hello);
/* Ends all that the session holds, and frees it. No request of it is running. */
void sdb__session_end(struct session *session);
/*
 * Runs one request and writes its reply. False if the host has closed, or the caller has gone: then
 * nothing was done, and there is no reply. The same holds if reply->status is SDB_NOMEM. Also false
 * if the owner was deposed meanwhile; then only the next owner knows what was done.
 */
bool sdb__host_serve(struct session *session, struct caller *caller, struct bytes message,
                     struct wire_out *reply);
/* Under host->mutex. */
uint64_t sdb__session_foreign(const struct session *session);
/* Gives a transaction an entry in the request's session, and makes it the request's. */
SDB_MUST_USE sdb_status sdb__request_adopt(struct request *r, sdb_txn *txn,
                                           struct published_snapshot *published);
/* Reads a keyspace id. SDB_NOTFOUND if there is no such keyspace; it may be a dropped one. */
SDB_MUST_USE sdb_status sdb__request_keyspace(struct request *r, sdb_keyspace **out_keyspace);
SDB_MUST_USE sdb_status sdb__request_find(struct request *r, uint64_t id,
                                          sdb_keyspace **out_keyspace);
/* True if long work should stop. */
bool sdb__request_is_abandoned(const struct request *r);

/* ---- share_open.c: the steps of becoming the owner. Two return 0, EAGAIN or an errno. ---- */
int sdb__host_take_seat(struct host *host);
/* Creates a board beside `path` if there is none. A section of the lease is open afterwards. */
int sdb__host_take_lease(struct host *host, const char *path);
void sdb__host_end_opening(struct host *host);

/* ---- share_lazy.c ---- */
/* Makes a new reader hold the file only while it reads. */
void sdb__lazy_release_file(struct host *host);
/* True if sdb__share_end_read must follow. The caller then tests whether the host is outdated. */
bool sdb__lazy_hold_file(struct host *host);
/* Marks any reader as outdated. Does nothing if the handle has been promoted. */
void sdb__lazy_revoke(struct host *host);
/* sdb__keyspace_counter for a handle that may be promoted meanwhile. */
uint64_t sdb__lazy_counter(sdb_keyspace *keyspace, unsigned which, enum counter_op op, uint64_t a);
/* Ends a handle's laziness, and gets it the board, which has the write lock. */
SDB_MUST_USE sdb_status sdb__share_need_board(sdb_db *db);

/* ---- host_latest.c, host_cache.c ---- */
/* Starts announcing commits, unless one is being made. */
void sdb__latest_request(struct host *host);
/* Withdraws the announcement, so that every unserved snapshot has an orphan. */
void sdb__latest_suspend(struct host *host);
/* Sets r->served for an id with TXN_UNSERVED. */
SDB_MUST_USE sdb_status sdb__request_open_unserved(struct request *r, uint32_t id);
/* Creates the cache if necessary. Negative if there is none. */
int sdb__host_cache_fd(struct host *host);
/* Offers the cache a value that the request's transaction has read. */
void sdb__host_cache_value(struct request *r, sdb_keyspace *keyspace, struct bytes key,
                           struct bytes value);

/* ---- host_lock.c ---- */
void sdb__host_fence(sdb_txn *txn);
bool sdb__host_is_fenced(sdb_txn *txn);
uint64_t sdb__keyspace_counter(sdb_keyspace *keyspace, unsigned which, enum counter_op op,
                               uint64_t a, uint64_t b);

/* ---- host_peer.c ---- */
/* Starts the peer's thread, and takes it over if the result is WELCOME_OK. */
enum welcome_code sdb__host_admit(struct host *host, struct peer *peer);
/* Disconnects and joins all peers of a closed host. */
void sdb__host_dismiss(struct host *host);
void sdb__peer_refuse(struct peer *peer, enum welcome_code code, int board_fd); /* or -1 */

/* ---- share_listener.c ---- */
/* Returns 0 or an errno, and the token of this process. */
int sdb__listener_add(struct host *host, uint64_t *out_token);
void sdb__listener_remove(struct host *host);

/* ---- socket_file.c ---- */
/* True if it has created host->socket. */
bool sdb__socket_file_listen(struct host *host);
void sdb__socket_file_close(struct host *host);
/* Returns 0 or an errno. After a failure the owner is asked to create the socket. */
int sdb__socket_file_connect(const struct member *member, const struct address *owner,
                             struct descriptor *out, pid_t *out_pid);

/* ---- host_tenure.c ---- */
uint64_t sdb__file_stamp(int fd);
bool sdb__host_is_outdated(struct host *host);
/* Ends all sessions that have peers, and closes the orphans. */
void sdb__host_shut(struct host *host);
/* Gives up the seat or the hold. The engine must not use the file any more. */
void sdb__host_vacate(struct host *host);

/* ---- host_snapshots.c, host_undo.c ---- */
struct resumption {
    unsigned flags; /* RESUME_ */
    uint64_t commit, now_ms, board_id;
};
void sdb__host_unpublish(const struct host *host, struct published_snapshot *entry,
                         uint64_t ticket);
void sdb__host_add_orphan(struct host *host, struct published_snapshot *entry, uint64_t commit);
/* Adds one for each unserved snapshot of the last commit. */
void sdb__host_keep_unserved(struct host *host, uint64_t commit);
enum orphan_sweep {
    ORPHANS_ENDED,     /* those whose entry has been freed or handed over */
    ORPHANS_ABANDONED, /* also those whose ticket has gone, at a system call each */
    ORPHANS_ALL
};
void sdb__host_drop_orphans(struct host *host, enum orphan_sweep which);
/* Calls `fn` under orphan_mutex. */
void sdb__host_each_orphan(struct host *host,
                           void (*fn)(void *context, uint64_t ticket, uint64_t commit),
                           void *context);
bool sdb__host_copy_orphan(struct host *host, const struct resumption *wanted, sdb_txn *txn);
/* Gives a new transaction the snapshot that is wanted, if it can. */
bool sdb__host_resume(struct host *host, const struct resumption *wanted, sdb_txn *txn);
/* Takes the fence and the rowids of a resumed transaction again, once it has an entry. */
void sdb__host_renew_holds(sdb_txn *txn, unsigned resume_flags);
/* Whether a transaction that has not been resumed yet has a fence. */
bool sdb__host_has_fenced_orphan(struct host *host);
/* Ends the orphans before a commit, except those of the `count` commits in `kept`. */
void sdb__host_end_orphans(struct host *host, uint64_t before, const uint64_t *kept, size_t count);
/* Opens the undo file of the checkpoint, and adopts the snapshots that are older. */
void sdb__host_open_undo(struct host *host);
/* Restores its versions, once. Snapshots that it lacks end. Takes commit_lock. */
void sdb__host_read_undo(struct host *host);
void sdb__host_close_undo(struct host *host);

/* ---- the requests, in host_read.c, host_write.c and host_admin.c ---- */
/* Makes all that has been applied survive the death of this process. */
SDB_MUST_USE sdb_status sdb__host_flush_log(sdb_db *db);
/* The scan of the request's transaction, ready for a seek. */
struct scan *sdb__request_scan(struct request *r, sdb_keyspace *keyspace);
sdb_status sdb__serve_catalog(struct request *r);
sdb_status sdb__serve_begin(struct request *r);
sdb_status sdb__serve_end(struct request *r);
sdb_status sdb__serve_get(struct request *r);
sdb_status sdb__serve_part(struct request *r);
sdb_status sdb__serve_scan(struct request *r);
sdb_status sdb__serve_count(struct request *r);
sdb_status sdb__serve_size(struct request *r);
sdb_status sdb__serve_readers(struct request *r); /* open_readers.c */
sdb_status sdb__serve_write(struct request *r);
sdb_status sdb__serve_commit(struct request *r);
sdb_status sdb__serve_receipt(struct request *r);
sdb_status sdb__serve_claim(struct request *r);
sdb_status sdb__serve_number(struct request *r);
sdb_status sdb__serve_counter(struct request *r);
sdb_status sdb__serve_fence(struct request *r);
sdb_status sdb__serve_flush(struct request *r);
sdb_status sdb__serve_admin(struct request *r);

union admin_result {
    uint64_t number;
    size_t size; /* of any of the structs */
    sdb_stats stats;
    sdb_snapshot_info snapshot;
    sdb_keyspace_stats keyspace;
    sdb_level level;
    sdb_prepared_info prepared;
    sdb_train_result train;
    struct log_state log;
    struct page_survey page;
};

/* Adds an untrusted operation with the checks of a local call. SDB_PEER: it is malformed. */
SDB_MUST_USE sdb_status sdb__host_add_op(sdb_txn *txn, sdb_keyspace *keyspace,
                                         const struct kv_op *op);

/* The size of an operation's result: 0, a uint64_t, or a public struct. */
size_t sdb__admin_result_size(enum admin_op op);

#endif
