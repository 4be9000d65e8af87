/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_host.h: the owner's side of a shared database.
 *
 * A host belongs to a handle that has opened the file itself. A session is what the host knows of
 * one guest handle: its transactions and what else it holds. A peer is one channel of a session,
 * with the thread that serves it. A guest whose own process has taken over has a session without
 * peers, and calls sdb__host_serve directly.
 *
 * Lock order: the listener's locks, commit_lock, host->mutex, snapshot_lock.
 */
#ifndef SDB_INDEX_KV_SHARE_SHARE_HOST_H
#define SDB_INDEX_KV_SHARE_SHARE_HOST_H

#include <sdb/prepared.h>
#include <sdb/snapshot.h>

#include "index/kv/core/sharing.h"
#include "index/kv/read/keyspace_survey.h"
#include "index/kv/read/scan.h"
#include "index/kv/share/share_channel.h"
#include "index/kv/share/share_wire.h"

/* An open flag: the engine is opened for a guest of this process, and must not become a guest. */
enum { OPEN_FOR_GUEST = 1 << 30 };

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
    bool writes, has_scan;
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
    unsigned peers;
    struct served_txn **txns, *free_txns;
    size_t txn_count, txn_capacity;
    unsigned open_txns, writing_txns, pins, fences;
    uint64_t commits;
    uint64_t role_epoch; /* the database's; the session ends when that changes */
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

struct lock_waiter;

struct host {
    struct host *next; /* in the listener's list */
    sdb_db *db;
    int fd; /* of the database file; -1: the host is not published */
    uint64_t device, inode;
    _Atomic bool is_owner; /* it has won the election. False for a reader */
    struct guest *standby; /* what a reader becomes when it yields */
    uint64_t catalog_base; /* random, so that no other host's catalog version is taken for ours */

    pthread_mutex_t mutex;
    pthread_cond_t changed;
    _Atomic int state; /* enum host_state; changed under the mutex */
    struct session *sessions;
    struct session local; /* stands for the owner's own handle */
    struct peer *peers;
    unsigned peer_count;
    unsigned running;     /* requests */
    uint64_t served;      /* requests in total */
    unsigned fences;
    uint64_t fence_ended;     /* the newest commit when a fence last ended */
    _Atomic bool has_had_guests;
    _Atomic uint64_t commits; /* of transactions; a guest's are counted under the mutex */
    _Atomic uint64_t guest_commits;
    _Atomic uint64_t flushed; /* a commit that would survive the death of this process */

    struct session *_Atomic writer; /* holds the write lock */
    _Atomic unsigned waiter_count;
    struct lock_waiter *waiters;
};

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
    bool is_deferred; /* nothing was done: try it again when the host's state allows */
};

/* ---- share_host.c ---- */
SDB_MUST_USE sdb_status sdb__host_new(sdb_db *db, struct host **out_host);
void sdb__host_free(struct host *host);
void sdb__host_set_state(struct host *host, enum host_state state);
/* Under host->mutex. NULL: out of memory. */
struct session *sdb__session_new(struct host *host, bool may_write);
/* Ends all that the session holds, and frees it. No request of it is running. */
void sdb__session_end(struct session *session);
/*
 * Runs one request and writes its reply. False if the host has closed, or the caller has gone: then
 * nothing was done, and there is no reply. The same holds if reply->status is SDB_NOMEM.
 */
bool sdb__host_serve(struct session *session, struct caller *caller, struct bytes message,
                     struct wire_out *reply);
/* Under host->mutex. */
uint64_t sdb__session_foreign(const struct session *session);
/* Gives a transaction an entry in the request's session, and makes it the request's. */
SDB_MUST_USE sdb_status sdb__request_adopt(struct request *r, sdb_txn *txn);
/* Reads a keyspace id. SDB_NOTFOUND if there is no such keyspace; it may be a dropped one. */
SDB_MUST_USE sdb_status sdb__request_keyspace(struct request *r, sdb_keyspace **out_keyspace);
SDB_MUST_USE sdb_status sdb__request_find(const struct request *r, uint64_t id,
                                          sdb_keyspace **out_keyspace);
/* True if long work should stop. */
bool sdb__request_is_abandoned(const struct request *r);

/* ---- host_lock.c ---- */
/* SDB_END if `r`, which may be NULL, has to wait for the host's state instead. */
SDB_MUST_USE sdb_status sdb__host_lock(struct session *session, const struct request *r,
                                       unsigned timeout_ms);
void sdb__host_unlock(struct session *session);
/* Under host->mutex. */
void sdb__host_wake_waiters(struct host *host);
void sdb__host_fence(sdb_txn *txn);
bool sdb__host_is_fenced(sdb_txn *txn);
uint64_t sdb__keyspace_counter(sdb_keyspace *keyspace, unsigned which, enum counter_op op,
                               uint64_t a, uint64_t b);

/* ---- host_peer.c ---- */
/* Starts the peer's thread, and takes it over if the result is WELCOME_OK. */
enum welcome_code sdb__host_admit(struct host *host, struct peer *peer);
/* Disconnects and joins all peers of a closed host. */
void sdb__host_dismiss(struct host *host);
void sdb__peer_refuse(struct peer *peer, enum welcome_code code);

/* ---- share_listener.c ---- */
/* Returns 0 or an errno, and the token of this process. */
int sdb__listener_add(struct host *host, uint64_t *out_token);
void sdb__listener_remove(struct host *host);

/* ---- share_open.c ---- */
/* A reader unlocks the file, unless it is in use. */
void sdb__host_yield(struct host *host);

/* ---- the requests, in host_read.c, host_write.c and host_admin.c ---- */
sdb_status sdb__serve_catalog(struct request *r);
sdb_status sdb__serve_begin(struct request *r);
sdb_status sdb__serve_end(struct request *r);
sdb_status sdb__serve_get(struct request *r);
sdb_status sdb__serve_part(struct request *r);
sdb_status sdb__serve_scan(struct request *r);
sdb_status sdb__serve_count(struct request *r);
sdb_status sdb__serve_write(struct request *r);
sdb_status sdb__serve_commit(struct request *r);
sdb_status sdb__serve_receipt(struct request *r);
sdb_status sdb__serve_claim(struct request *r);
sdb_status sdb__serve_number(struct request *r);
sdb_status sdb__serve_counter(struct request *r);
sdb_status sdb__serve_fence(struct request *r);
sdb_status sdb__serve_lock(struct request *r);
sdb_status sdb__serve_unlock(struct request *r);
sdb_status sdb__serve_pin(struct request *r);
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
