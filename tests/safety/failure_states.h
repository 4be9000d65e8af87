/* SPDX-License-Identifier: Apache-2.0 */
/* failure_states.h: a shared database on a real file, in each state that a failure can leave. */
#ifndef SDB_TESTS_SAFETY_FAILURE_STATES_H
#define SDB_TESTS_SAFETY_FAILURE_STATES_H

#include "tests/safety/safety_fixture.h"

#define STATE_PATH "disk/a.sdb"

/*
 * Each of these keyspaces has the keys below STATE_KEYS, and the table `t` has one row with the
 * column `generation`. The last checkpoint and the named snapshot "early" have fewer keys, and
 * older values.
 */
enum { STATE_KEYSPACES = 3, STATE_KEYS = 3000, STATE_EARLY_KEYS = 1000 };
enum { GENERATION_EARLY = 1, GENERATION_LAST = 2 };
extern const char *const state_keyspaces[STATE_KEYSPACES];

/* The handles that are open in a state. Each may be NULL. */
struct scene {
    sdb_db *owner, *guest;
    sdb_txn *reader; /* of the guest; it began before the failure, after the last commit */
};

struct failure_state {
    const char *name;
    void (*enter)(struct scene *scene);
    sdb_status owner_error; /* what every call of the owner's handle returns */
    bool owner_lacks_room;  /* the owner has changes that it cannot checkpoint */
};

extern const struct failure_state failure_states[];
extern const int failure_state_count;

/* Faults of the directory "disk", in this process. */
extern _Atomic bool disk_is_full;
extern _Atomic int syncs_to_fail;

sdb_options state_options(unsigned flags);
sdb_db *state_open(unsigned flags);
sdb_slice state_key(uint32_t number, uint8_t room[4]);
bool state_is_value(sdb_slice value, uint32_t number, unsigned generation);
/* Commits the last generation through `db`, which has created the file. */
void state_fill(sdb_db *db);

#endif
