/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_guest.h: the guest's side of a shared database.
 *
 * A guest has one session with the owner at a time. Each new session starts an epoch, in which open
 * transactions are resumed. A lane is what one call needs: its buffers and a channel. Threads take
 * lanes from a pool, so a guest has as many channels as it has had concurrent calls.
 *
 * Lock order: catalog_mutex, connect_mutex, mutex.
 */
#ifndef SDB_INDEX_KV_SHARE_SHARE_GUEST_H
#define SDB_INDEX_KV_SHARE_SHARE_GUEST_H

#include "index/kv/core/txn_state.h"
#include "index/kv/share/share_host.h"

/*
 * What is left of a session while calls or transactions refer to it. Owners keep its snapshots for
 * as long as its id is locked (LOCKS_ALIVE).
 */
struct ticket {
    uint64_t id, board_id;
    _Atomic unsigned uses;
    struct read_cache *cache; /* its owner's, or NULL */
    _Atomic uint64_t seated_until_ns; /* the owner counts as alive until then */
    struct session *local; /* not NULL: the session is in this process */
    sdb_db *engine;        /* outdated, and closed with the ticket; or NULL */
    bool is_reader;        /* its engine only reads, and so serves its transactions to their end */
    bool has_old_owner; /* the session speaks PROTOCOL_VERSION_PREVIOUS */
};

/* Where a session is. */
struct link {
    struct address address;
    pid_t pid;
    uint32_t version; /* of the protocol */
    uint64_t secret[2];
    struct ticket *ticket;
    bool uses_socket_file;
};

struct lane {
    struct channel channel; /* stays first */
    struct lane *next;
    struct guest *guest;
    uint64_t epoch; /* of the channel; 0: it has none */
    struct link link;
    bool owes_reply; /* a request was posted, and its reply has not been taken */
    struct wire_out request, reply;
};

struct guest {
    sdb_db *db;
    struct member member;
    uint32_t slot; /* + 1; 0: none */
    struct io *scratch_io; /* the backend and file of db->pager, which only holds spilled data */
    struct io_file *scratch_file;
    struct pager *spill_pager; /* takes its place if the handle has had an engine */

    pthread_mutex_t connect_mutex;
    sdb_db *hosted;   /* the engine that this guest has opened by taking over, or NULL */
    char *owner_path; /* by which the last owner knew the file; its log is beside that name */
    _Atomic bool is_bypassing; /* `hosted` only reads, beside a stopped owner (guest_bypass.c) */
    _Atomic pid_t silent_pid;  /* of that owner, for messages */
    struct descriptor probe;   /* that this owner answers when it continues */

    pthread_mutex_t mutex;
    pthread_cond_t changed;
    _Atomic uint64_t epoch;
    _Atomic bool is_connected;
    bool is_overwritten; /* its file (guest_history.c) */
    struct link link;
    struct lane *lanes; /* idle ones */
    unsigned local_calls;
    uint64_t receipts; /* a bit for each receipt number that is in use */
    uint64_t nonce;
    struct guest_claim *claims; /* of all transactions */
    uint8_t seen_database_id[16]; /* these two: guest_history.c */
    uint64_t seen_commit;         /* 0: none */

    _Atomic uint64_t failures;   /* calls of sdb__guest_fail_all */
    _Atomic uint64_t own_ids_epoch; /* the last in which it took ids that no owner knows of */
    _Atomic uint64_t models_epoch; /* that the state of data models belongs to */

    _Atomic uint64_t version_offset; /* these four: sdb__guest_continue_version */
    _Atomic bool continues_version;
    uint64_t continued_commit, continued_version;

    pthread_mutex_t catalog_mutex;
    _Atomic uint64_t catalog_version;
};

/* One request and its reply. */
struct call {
    struct caller caller; /* stays first */
    struct guest *guest;
    struct lane *lane;
    struct wire_out *out;
    sdb_txn *txn;
    /*
     * The epoch that the call belongs to: it fails in any other. If this is 0, it is repeated with
     * the next owner as needed, and this is set to the epoch in which it ran.
     */
    uint64_t epoch;
    bool is_slow;             /* it will wait for the disk or a lock */
    bool is_posted;           /* the reply does not matter */
    bool is_commit;
    bool is_final;            /* like a commit, it does not resume its transaction */
    bool takes_ticket;
    bool begins_writer; /* or resumes one */
    struct commit_options *with; /* of a commit that prepares */

    struct wire_in in; /* the results */
    unsigned flags;    /* of the reply */
    uint64_t catalog_version, foreign;
    sdb_db *engine; /* that has served it, if that is in this process */
    struct ticket *ticket; /* with takes_ticket, after SDB_OK: the caller must drop it */
    bool has_reply, was_repeated;
    bool by_reader;    /* it was served by an engine that only reads */
    bool is_lost;      /* the session ended before there was a reply */
    bool is_in_doubt;  /* and the commit may have been made */
    bool has_prepared; /* with->confirm was called, */
    sdb_status prepared; /* and returned this */
};

/* ---- share_open.c ---- */
SDB_MUST_USE sdb_status sdb__guest_open_scratch(struct guest *guest, struct pager **out_pager);
/* Sets guest->hosted. SDB_EXISTS if another process was first, or the file was replaced. */
SDB_MUST_USE sdb_status sdb__guest_open_engine(struct guest *guest, const char *path);
/* Opens the file of `like` with its options and shipper, and deposes any owner to do so. */
SDB_MUST_USE sdb_status sdb__share_open_deposing(const sdb_db *like, sdb_db **out_engine);
/* False for an owner whose place no other process could take. */
bool sdb__share_may_be_deposed(const sdb_db *db);

/* ---- share_lazy.c ---- */
/* Makes a new handle a lazy reader. SDB_END: it must become the owner or a guest. */
SDB_MUST_USE sdb_status sdb__lazy_join(sdb_db *db, struct guest *guest);

/* ---- share_shipping.c ---- */
/* Gives a new owner the archive folder of a shipper that has been deposed. */
SDB_MUST_USE sdb_status sdb__share_archive_for_shipper(sdb_db *db);

/* ---- guest_history.c ---- */
/* Notes which database the file holds, and how far its checkpoints have come. */
void sdb__guest_note_history(struct guest *guest);
/* SDB_IO, from then on, if the file no longer continues that. */
SDB_MUST_USE sdb_status sdb__guest_check_history(struct guest *guest);
/* Records that an owner contradicts what the handle knows of the file, and returns SDB_IO. */
sdb_status sdb__guest_fail_history(struct guest *guest);

/* ---- guest_connect.c ---- */
SDB_MUST_USE sdb_status sdb__guest_new(sdb_db *db, struct guest **out_guest);
void sdb__guest_free(struct guest *guest);
/* Starts a session with the owner. SDB_END if the file has none. Fills in `welcome`. */
SDB_MUST_USE sdb_status sdb__guest_find_owner(struct guest *guest, struct welcome *welcome);
/* Starts a session with an engine of its own. SDB_EXISTS if another process was first. */
SDB_MUST_USE sdb_status sdb__guest_host_itself(struct guest *guest);
/* Makes sure that there is a session, by taking over if necessary. */
SDB_MUST_USE sdb_status sdb__guest_connect(struct guest *guest);
/* Ends the session of this epoch, if it is the current one. */
void sdb__guest_disconnect(struct guest *guest, uint64_t epoch);
/* Drops the ticket of a session that has ended, so that no owner keeps its snapshots for long. */
void sdb__guest_forget_session(struct guest *guest);
/* Gives a lane a channel to the session at lane->link. SDB_END if that has ended. */
SDB_MUST_USE sdb_status sdb__lane_connect(struct lane *lane);
/* Asks for a sign of life, which makes *out readable. Its fd is negative after a failure. */
void sdb__guest_probe(const struct guest *guest, struct link *link, struct descriptor *out);
/* In milliseconds. */
unsigned sdb__guest_timeout(const struct guest *guest);
/* Returns SDB_BUSY with the message for an owner that does not respond. */
SDB_MUST_USE sdb_status sdb__guest_fail_timeout(const struct guest *guest, pid_t pid);
/* False if there is no owner, or if the guest has given up on it. */
bool sdb__guest_sees_owner(const struct guest *guest, struct address *out);
/* Whether the owner was deposed, or this guest ignores it. */
bool sdb__guest_has_given_up(const struct guest *guest, const struct address *owner);
void sdb__ticket_drop(struct guest *guest, struct ticket *ticket); /* NULL is allowed */
/* For tests: how long this process waits for a silent owner, in place of half a second. */
void sdb__guest_set_patience(unsigned ms);

/* ---- guest_bypass.c ---- */
/* Whether a writing guest has given up on an owner that it cannot depose. */
bool sdb__guest_must_bypass(const struct guest *guest);
/* These two under connect_mutex. */
void sdb__guest_begin_bypass(struct guest *guest);
void sdb__guest_end_bypass(struct guest *guest);
/* Disconnects from the reader's engine if the owner responds or has gone. False: it is stopped. */
bool sdb__guest_retry_owner(struct guest *guest, bool may_depose);
/* The status of a call that the reader's engine has refused. Sets is_lost if it can be repeated. */
SDB_MUST_USE sdb_status sdb__call_refused_in_bypass(struct call *call);

/* ---- guest_call.c ---- */
SDB_MUST_USE sdb_status sdb__lane_take(struct guest *guest, struct lane **out_lane);
void sdb__lane_put(struct lane *lane);
void sdb__lane_free(struct lane *lane);
/* Sends lane->request once, on a channel whose epoch has not begun. SDB_END: the owner has gone. */
SDB_MUST_USE sdb_status sdb__lane_exchange(struct lane *lane, enum request_op op,
                                           struct wire_in *out_results);
/* Starts a request, in `txn` unless that is NULL. After SDB_OK, sdb__call_end must follow. */
SDB_MUST_USE sdb_status sdb__call_begin(sdb_db *db, sdb_txn *txn, enum request_op op,
                                        struct call *call);
/* Sends the request, and returns the status of the reply or the reason why there is none. */
SDB_MUST_USE sdb_status sdb__call_run(struct call *call);
/* Returns `status`, or SDB_PEER if that is SDB_OK and the results were malformed. */
sdb_status sdb__call_end(struct call *call, sdb_status status);
void sdb__guest_note_visible(sdb_db *db, uint64_t commit);
/* Keeps sdb_share_version at `version` under the next engine, if its last commit is `commit`. */
void sdb__guest_continue_version(struct guest *guest, uint64_t commit, uint64_t version);
/* Returns SDB_CONFLICT for a transaction whose session has ended. */
SDB_MUST_USE sdb_status sdb__guest_fail_lost(const struct guest *guest);

/* ---- guest_latest.c: false means that the owner must be asked ---- */
bool sdb__guest_begin_unserved(sdb_txn *txn, struct snapshot *out_snapshot);
bool sdb__guest_end_unserved(const sdb_txn *txn);
bool sdb__guest_peek_version(struct guest *guest, uint64_t *out_version);

/* ---- guest_claims.c ---- */
/* Remembers the claims that a transaction has taken in its own engine, which was deposed. */
SDB_MUST_USE sdb_status sdb__guest_adopt_claims(sdb_txn *txn);
/* Takes a resumed transaction's claims again. SDB_END: the session was lost meanwhile. */
SDB_MUST_USE sdb_status sdb__guest_renew_claims(sdb_txn *txn);
/* Forgets those that were taken since the savepoint. */
void sdb__guest_forget_claims(const sdb_txn *txn, uint64_t savepoint);

/* ---- guest_txn.c ---- */
/* Opens the transaction again in the current session. */
SDB_MUST_USE sdb_status sdb__guest_resume(sdb_txn *txn);

/* ---- guest_admin.c ---- */
/* Reads the catalog's changes unless the guest has this version. */
SDB_MUST_USE sdb_status sdb__guest_catch_up(sdb_db *db, uint64_t catalog_version);
/* Releases 0.5.0 and 0.6.0 both speak version 16. SDB_NOTFOUND: the lane's owner runs the first. */
SDB_MUST_USE sdb_status sdb__lane_expect_0_6(struct lane *lane);

static inline bool guest_is_in_epoch(const struct guest *guest, uint64_t epoch)
{
    return atomic_load(&guest->is_connected) && atomic_load(&guest->epoch) == epoch;
}

/* The transaction that a guest's snapshot belongs to. */
static inline sdb_txn *txn_of_snapshot(const struct snapshot *snapshot)
{
    return snapshot ? (sdb_txn *)((const char *)snapshot - offsetof(sdb_txn, snapshot)) : NULL;
}

#endif
