/* SPDX-License-Identifier: Apache-2.0 */
/* keyspace.h: a keyspace's handle from inside. keyspace_hold.h says how long it lives. */
#ifndef SDB_INDEX_KV_CORE_KEYSPACE_H
#define SDB_INDEX_KV_CORE_KEYSPACE_H

#include <sdb/kv.h>
#include <stdatomic.h>

#include "index/btree/btree.h"

struct snapshot;

enum { KEYSPACE_COUNTERS = 3 };

/* The exclusive lock of a transaction on a keyspace (claim.c). Under commit_lock. */
struct claim {
    const struct snapshot *by; /* NULL: it is not locked */
    sdb_keyspace *next;        /* another one of his */
    uint64_t savepoint;        /* the last one that he had set by then */
    uint64_t ended;            /* the last commit, when the last one ended who committed */
};

/* The part of a keyspace that a tombstone does not have. */
struct keyspace_state {
    _Atomic uint64_t last_leaf; /* the tree's */
    uint32_t packing; /* packing.h */
    const struct dictionary *dictionary; /* to pack with; NULL: none. Under keyspace_lock */
    _Atomic uint64_t ttl_ms;  /* of values that are put without an expiry of their own; 0: none */
    sdb_keyspace *_Atomic edit_stamps; /* gets a stamp for each write (edit_stamp.h), or NULL */
    _Atomic bool expiring;    /* values in it may have an expiry; set under commit_lock */
    /* No value in it expires before; 0: not known. UINT64_MAX: none does. */
    _Atomic uint64_t next_expiry;
    uint64_t rest_until_ns;   /* the reaper's; under reap_lock */
    _Atomic int64_t number;   /* the last one that was taken (numbers.c) */
    uint64_t created;         /* names_commit when the handle was made; under keyspace_lock */
    struct claim claim;
    struct attachment *_Atomic attachment; /* of the data model that lives in it, or NULL */
    uint64_t last_user_commit; /* the last change that was no maintenance step; under commit_lock */
    uint64_t step_commit;     /* the last step; under the step lock */
    _Atomic bool has_steps;   /* a guest has committed one */
    _Atomic uint64_t counters[KEYSPACE_COUNTERS]; /* of its data model; not stored */
    uint64_t version;         /* catalog_version when it last changed; under keyspace_lock */
    uint64_t encoding;        /* the last encoding of entries that has named it, */
    uint32_t encoding_slot;   /* and its number there; under commit_lock */
    uint64_t stamp_actor;     /* in a keyspace of stamps: the id of this opening, */
    _Atomic uint64_t stamp_count; /* and how many it has made */
    uint8_t erase_marks;      /* erasure.h; under commit_lock */
    bool freed;               /* its pages are gone, or leaked; under commit_lock */
    _Atomic bool is_empty;    /* it was dropped, and has no pages, not even leaked ones */
    bool is_retired;          /* under keyspace_lock */
    struct keyspace_state *next_spare;
};

/* A program may leave millions of these behind, so new fields belong in keyspace_state. */
struct sdb_keyspace {
    sdb_db *db;
    struct lsm *_Atomic lsm; /* NULL: it is one B+tree, or has been retired */
    struct btree tree;
    _Atomic uint64_t dropped; /* the commit that dropped it; 0: it is there */
    struct keyspace_state *_Atomic state;
    _Atomic uint32_t holds; /* their number, and KEYSPACE_BORROWED (keyspace_hold.h) */
    char name[];            /* empty: it has none */
};

#define KEYSPACE_BORROWED UINT32_C(0x80000000)

static inline bool keyspace_is_borrowed(const sdb_keyspace *keyspace)
{
    return (atomic_load(&keyspace->holds) & KEYSPACE_BORROWED) != 0;
}

/* What is left of dropped keyspaces (keyspace_retire.h). Changed under keyspace_lock. */
struct retired_keyspaces {
    sdb_keyspace **handles; /* tombstones, in the order of their ids */
    size_t handle_count, handle_capacity;
    struct retired_name **names; /* in the order of their ids */
    size_t name_count, name_capacity;
    uint64_t first_name_lsn; /* no name can be forgotten before the log begins here; 0: none */
    uint64_t last_drop;      /* the newest commit that has dropped one of them */
    uint64_t losses;         /* counts the times that names were forgotten */
    struct keyspace_state no_state, *spare_states;
    _Atomic size_t waiting;    /* keyspaces that are empty, but not retired */
    _Atomic size_t next_sweep; /* it is due when more than so many are waiting */
};

#endif
