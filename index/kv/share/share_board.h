/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_board.h: the board, which is the state that outlasts an owner, in the file NAME-sdbshm.
 *
 * It holds no data of the database and is never synced. It counts only while a process has it open,
 * which a lock on the database proves (file_locks.h); an owner replaces any other file of that
 * name. Guests that may write get it from the owner, so it also works when it has no name.
 */
#ifndef SDB_INDEX_KV_SHARE_SHARE_BOARD_H
#define SDB_INDEX_KV_SHARE_SHARE_BOARD_H

#include <limits.h>

#include "engine/io/descriptor.h"
#include "engine/io/write_lease.h"
#include "index/kv/core/expiry_table.h"
#include "index/kv/core/sharing.h"
#include "index/kv/share/file_locks.h"

enum { BOARD_SNAPSHOTS = 1024, BOARD_MODELS = 256, BOARD_SLOTS = 1024, UNDO_FILES = 2 };
enum { BOARD_KEYSPACES = 512, BOARD_LONG_TURNS = 4 };
enum sidecar { SIDECAR_BOARD = UNDO_FILES, SIDECAR_SOCKET }; /* the undo files come first */

/* What an owner was opened with, and a handle that takes over from it needs too. */
enum { SEAT_ARCHIVES = 1, SEAT_MERGES = 2, SEAT_ENCRYPTS = 4, SEAT_SHIPS = 8,
       SEAT_HAS_FAILED = 16 };

struct seat {
    struct lease_state lease;
    _Atomic uint64_t token; /* of the process whose lease that is; 0: none */
    _Atomic uint32_t has_role; /* that no other process can take, so it is never deposed */
    _Atomic uint32_t traits;   /* SEAT_ flags */
    _Atomic uint64_t shown;    /* 1 + the last commit that it has published; 0 while it opens */
};

/* What a transaction has besides its snapshot, and keeps under the next owner. */
enum { HOLDS_FENCE = 1, HOLDS_ROWIDS = 2 };

/* A snapshot of a guest, or of a writer of the owner's own handle. */
struct published_snapshot {
    _Atomic uint64_t ticket; /* 0: the entry is free */
    _Atomic uint64_t commit, now_ms;
    _Atomic uint64_t begun_ns;    /* this and the next: see host_latest.c */
    _Atomic uint32_t is_unserved;
    _Atomic uint32_t holds;       /* HOLDS_ flags */
};

/* Shared by the keyspaces whose ids are equal modulo BOARD_KEYSPACES. */
struct board_keyspace {
    _Atomic uint64_t claim_commit; /* the last commit with a claim */
    _Atomic uint64_t user_commit;  /* the last other than a step, once board.has_steps is set */
    _Atomic int64_t rowid;         /* the last that was taken, */
    _Atomic uint32_t rowid_id;     /* and in which keyspace */
    _Atomic uint32_t step_id;      /* the last keyspace with a maintenance step */
};

/* Processes share a board only if this is the same, so a change of its layout parts releases. */
enum { BOARD_VERSION = 16 };

struct board {
    uint64_t version, id;
    _Atomic uint32_t has_deposed;    /* a guest has tried to depose an owner */
    _Atomic uint32_t has_exclusions; /* a connection has used exclusive locking mode */
    _Atomic uint32_t lacks_counters; /* `models` was full, or a fence has no entry */
    _Atomic uint32_t has_steps;      /* a maintenance step has been committed */
    _Atomic uint32_t snapshot_end;   /* no entry from here on has been used */
    _Atomic uint64_t schema;         /* the last version that SQL was given */
    _Atomic uint64_t undo_commits[UNDO_FILES]; /* the checkpoint that each belongs to, or 0 */

    struct {                                   /* write_lock.c */
        _Alignas(64) _Atomic uint64_t holder; /* a member's id, and above it its generation */
        _Atomic uint32_t has_head, is_wanted, bell, turns, holder_syncs;
        _Atomic uint32_t senior; /* when the next head arrived, or 0 */
        _Atomic uint64_t long_turns[BOARD_LONG_TURNS]; /* the ids of members, or 0 */
        _Atomic uint64_t awaited_ns; /* when a handle was last waiting for them, or 0 */
        struct priority priority;    /* core/priority.h */
    } lock;

    /* Numbers of the last commit of each kind. The first four are set before it is logged. */
    _Alignas(64) _Atomic uint64_t logged;
    _Atomic uint64_t last_write;     /* that changed what a transaction can read */
    _Atomic uint64_t last_exclusive; /* that counts as a claim on every keyspace */
    _Atomic uint64_t last_txn;       /* that `commits` is to count, */
    _Atomic uint64_t last_counted;   /* and that it has counted */
    _Atomic uint64_t last_finished;  /* changes before a commit is acknowledged */
    _Atomic uint64_t commits;        /* for sdb_share_version */
    _Atomic uint64_t shipper;        /* not a commit: the member that ships the log, or 0 */

    _Alignas(64) struct seat seats[SEATS_MAX];
    struct {
        _Atomic uint64_t keyspace, counters[KEYSPACE_COUNTERS];
    } models[BOARD_MODELS];
    struct board_keyspace keyspaces[BOARD_KEYSPACES];
    _Atomic uint64_t slot_commits[BOARD_SLOTS]; /* each guest's part of `commits` */
    struct published_snapshot snapshots[BOARD_SNAPSHOTS];
    _Alignas(64) struct expiry_table expiry;
};

static inline struct board_keyspace *board_keyspace(struct board *board, uint32_t id)
{
    return &board->keyspaces[id % BOARD_KEYSPACES];
}

/* Changes with every commit. A leader acknowledges one before it has finished it. */
static inline uint64_t board_progress(const struct board *board)
{
    return board->logged + board->last_finished;
}

/* Returns the value before. */
static inline uint64_t raise_counter(_Atomic uint64_t *counter, uint64_t floor)
{
    uint64_t before = atomic_load(counter);

    while (before < floor && !atomic_compare_exchange_weak(counter, &before, floor)) continue;
    return before;
}

/* A handle's access to the board. An engine that a guest has opened uses the guest's. */
struct member {
    sdb_db *db;
    int fd;                      /* of the database file */
    uint64_t id;                 /* as a holder of the write lock */
    _Atomic uint64_t generation; /* sessions that it has lost */
    struct board *_Atomic board; /* NULL, or an address that stays when the board is replaced */
    struct descriptor file;
    uint64_t inode;
    struct expiry_peer expiry; /* valid if there is a board */
    _Atomic uint64_t silent_token; /* of an owner that this handle ignores */
    _Atomic bool silent_has_role;  /* of the last such owner, in replication */
};

/* ---- share_board.c. `path` is the database's. An int result is 0 or an errno. ---- */
void sdb__sidecar_path(const char *path, unsigned which, char out[PATH_MAX]);
/* Switches to the board beside `path`, if that is in use. */
void sdb__board_find(struct member *member, const char *path);
/* Switches to the board that an owner has passed. */
int sdb__board_adopt(struct member *member, int fd);
/* Whether there is a board beside `path`, in use or not. */
bool sdb__board_has_name(const struct member *member, const char *path);
/* For a new owner that has none. With a NULL path, the board has no name. */
int sdb__board_create(struct member *member, const char *path);
/* The last member removes the files. */
void sdb__board_leave(struct member *member, const char *path);
/* While `db` is opened: whether other handles may have seen commits after its checkpoint. */
bool sdb__board_needs_log(sdb_db *db);
/* Whether another handle uses any board of this file. */
bool sdb__board_has_others(sdb_db *db);

bool sdb__board_is_deposed(const struct member *member, const struct address *owner);
/* Finds the lowest seat that was not deposed, other than that of `fd`. */
bool sdb__board_find_owner(const struct member *member, int fd, struct address *out);
/* False if the owner has a role or is in a section of its lease, or if the member is read-only. */
bool sdb__board_depose(struct member *member, const struct address *owner);
/* Deposes an owner that does not respond, or else ignores it. False: neither is possible. */
bool sdb__board_give_up_on(struct member *member, const struct address *owner);
/* Deposes an owner, also one that responds, for a handle with these traits. SDB_END: wait. */
SDB_MUST_USE sdb_status sdb__board_take_over(struct member *member, const struct address *owner,
                                             uint32_t traits);

/* ---- host_snapshots.c ---- */
/* NULL if there is no board, or it has no room. */
struct published_snapshot *sdb__board_publish(struct board *board, uint64_t ticket,
                                              const struct snapshot *snapshot, bool is_unserved);
void sdb__board_unpublish(struct published_snapshot *entry, uint64_t ticket);

/* ---- write_lock.c ---- */
/* True if the lock was free, or the member held it already. */
bool sdb__write_lock_try(const struct member *member);
SDB_MUST_USE sdb_status sdb__write_lock_take(const struct member *member, unsigned timeout_ms);
/* Does nothing unless the member with this id holds it. `board` may be NULL. */
void sdb__write_lock_release(struct board *board, uint64_t id);
/* Does nothing if the member has lost its session and taken the lock again since `hold`. */
void sdb__write_lock_end_hold(struct board *board, uint64_t hold);
/* Registers a long turn (core/turns.h) of the lock's holder. False: it must keep the lock. */
bool sdb__long_turn_add(const struct member *member);
void sdb__long_turn_remove(const struct member *member);
/* Waits until no other member has a long turn. SDB_BUSY at the deadline. */
SDB_MUST_USE sdb_status sdb__long_turns_await(const struct member *member, uint64_t deadline_ns);

static inline bool others_have_long_turns(const struct member *member)
{
    const struct board *board = member->board;

    for (unsigned i = 0; i < BOARD_LONG_TURNS; i++) {
        const uint64_t id = board->lock.long_turns[i];

        if (id && id != member->id) return true;
    }
    return false;
}

/* What identifies this member's hold of the lock, or 0 if it has none. */
static inline uint64_t write_lock_hold(const struct board *board, uint64_t id)
{
    const uint64_t holder = board ? board->lock.holder : 0;

    return holder % LOCK_NUMBERS == id ? holder : 0;
}

/* ---- share_api.c ---- */
/* NULL unless the handle has a board that it may change. */
struct member *sdb__writing_member(const sdb_db *db);

#endif
