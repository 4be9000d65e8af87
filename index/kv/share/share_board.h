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
#include "index/kv/core/sharing.h"
#include "index/kv/share/file_locks.h"

enum { BOARD_SNAPSHOTS = 1024, BOARD_MODELS = 256, BOARD_SLOTS = 1024, UNDO_FILES = 2 };
enum sidecar { SIDECAR_BOARD = UNDO_FILES, SIDECAR_SOCKET }; /* the undo files come first */

struct seat {
    struct lease_state lease;
    _Atomic uint64_t token; /* of the process whose lease that is; 0: none */
};

/* A snapshot of a guest. */
struct published_snapshot {
    _Atomic uint64_t ticket; /* 0: the entry is free */
    _Atomic uint64_t commit, now_ms;
};

/* Raise PROTOCOL_VERSION with any change. */
struct board {
    uint64_t version, id;
    _Atomic uint32_t has_deposed;    /* a guest has tried to depose an owner */
    _Atomic uint32_t has_exclusions; /* a connection has used exclusive locking mode */
    _Atomic uint32_t lacks_counters; /* `models` was full */
    _Atomic uint32_t snapshot_end;   /* no entry from here on has been used */
    _Atomic uint64_t schema;         /* the last version that SQL was given */
    _Atomic uint64_t undo_commits[UNDO_FILES]; /* the checkpoint that each belongs to, or 0 */

    struct {                                   /* write_lock.c */
        _Alignas(64) _Atomic uint64_t holder;
        _Atomic uint32_t has_head, is_wanted, bell, turns, holder_syncs;
    } lock;

    /* Numbers of the last commit of each kind. The first four are set before it is logged. */
    _Alignas(64) _Atomic uint64_t logged;
    _Atomic uint64_t last_write;     /* that changed what a transaction can read */
    _Atomic uint64_t last_exclusive; /* of a transaction that had a claim */
    _Atomic uint64_t last_txn;       /* that `commits` is to count, */
    _Atomic uint64_t last_counted;   /* and that it has counted */
    _Atomic uint64_t last_finished;  /* changes before a commit is acknowledged */
    _Atomic uint64_t commits;        /* for sdb_share_version */

    _Alignas(64) struct seat seats[SEATS_MAX];
    struct {
        _Atomic uint64_t keyspace, counters[KEYSPACE_COUNTERS];
    } models[BOARD_MODELS];
    _Atomic uint64_t slot_commits[BOARD_SLOTS]; /* each guest's part of `commits` */
    struct published_snapshot snapshots[BOARD_SNAPSHOTS];
};

/* A handle's access to the board. An engine that a guest has opened uses the guest's. */
struct member {
    sdb_db *db;
    int fd;                      /* of the database file */
    uint64_t id;                 /* as a holder of the write lock */
    struct board *_Atomic board; /* NULL, or an address that stays when the board is replaced */
    struct descriptor file;
    uint64_t inode;
    _Atomic uint64_t silent_token; /* of an owner that this read-only handle ignores */
};

/* ---- share_board.c. `path` is the database's. An int result is 0 or an errno. ---- */
void sdb__sidecar_path(const char *path, unsigned which, char out[PATH_MAX]);
/* Switches to the board beside `path`, if that is in use. */
void sdb__board_find(struct member *member, const char *path);
/* Switches to the board that an owner has passed. */
int sdb__board_adopt(struct member *member, int fd);
/* For a new owner that has none. */
int sdb__board_create(struct member *member, const char *path);
/* The last member removes the files. */
void sdb__board_leave(struct member *member, const char *path);
/* While `db` is opened: whether other handles may have seen commits after its checkpoint. */
bool sdb__board_needs_log(sdb_db *db);

bool sdb__board_is_deposed(const struct member *member, const struct address *owner);
/* Finds the lowest seat that was not deposed, other than that of `fd`. */
bool sdb__board_find_owner(const struct member *member, int fd, struct address *out);
/* Deposes an owner that does not respond; a read-only member ignores it instead. False: wait. */
bool sdb__board_give_up_on(struct member *member, const struct address *owner);
/* False if processes of other machines may use the file, whose mappings are not coherent. */
bool sdb__board_is_coherent(int fd);

/* ---- write_lock.c ---- */
SDB_MUST_USE sdb_status sdb__write_lock_take(const struct member *member, unsigned timeout_ms);
/* Does nothing unless the member with this id holds it. `board` may be NULL. */
void sdb__write_lock_release(struct board *board, uint64_t id);

#endif
