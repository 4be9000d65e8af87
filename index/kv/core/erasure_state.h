/* SPDX-License-Identifier: Apache-2.0 */
/* erasure_state.h: what a database handle keeps for secure delete (erasure.h). */
#ifndef SDB_INDEX_KV_CORE_ERASURE_STATE_H
#define SDB_INDEX_KV_CORE_ERASURE_STATE_H

#include <stdatomic.h>
#include <stdbool.h>

#include "engine/base/mem.h"
#include "index/kv/core/erasure.h"
#include "index/kv/core/kv_worker.h"

/* What a keyspace needs besides the notes. */
enum { ERASE_WALK = 1, ERASE_COMPACT = 2, ERASE_REWRITE = 4 };

/* When the next automatic erasure runs (upkeep/erasure_schedule.c). */
struct erasure_schedule {
    _Atomic bool is_automatic; /* false while only single requests have turned it on */
    _Atomic bool has_work;     /* a commit has followed the last erasure, or that was delayed */
    _Atomic unsigned running;  /* erasures of any kind */
    _Atomic uint64_t ended_ns, duration_ns, lsn; /* of the last one */
    pthread_mutex_t lock; /* held during an automatic one, before all other locks */
    struct worker worker;
};

struct erasure {
    _Atomic unsigned users; /* of this handle, which have turned it on */
    _Atomic unsigned thorough_purges; /* that are running */
    struct erasure_schedule schedule;
    /* Of a guest. */
    _Atomic uint64_t requested_epoch; /* whose owner knows of the users */
    _Atomic bool has_commits;         /* made for users since its last erasure */
    /* Of an engine; changed under commit_lock. */
    _Atomic bool is_on; /* it outlasts the users until an erasure is complete */
    _Atomic bool has_foreign_deletions; /* of guests or earlier handles, in models not open here */
    _Atomic uint64_t models_version;    /* 1 + catalog_version when all models were last opened */
    _Atomic bool has_guest_users;
    bool needs_full_pass;
    bool has_marks;    /* a keyspace has erase_marks */
    bool is_purged;    /* erasures begin at step 2; set before other threads use the handle */
    uint64_t requests; /* counts them, so that an erasure can tell if one came meanwhile */
    _Atomic uint64_t removals; /* grows whenever something is left to erase */
    uint64_t erased_removals, erased_spill_bytes; /* what the last complete erasure has covered */
    struct buffer notes;
    /* Under checkpoint_lock. */
    uint64_t sequence;  /* of the last superblock that an erasure stored */
    bool is_closing;    /* steps 1 and 2 have run for sdb_close, */
    bool close_is_late; /* with a delay or an error */
};

#endif
