/* SPDX-License-Identifier: Apache-2.0 */
/* outage.h: what becomes of a simulated disk whose power has failed, whatever was done on it. */
#ifndef SDB_TESTS_CRASH_OUTAGE_H
#define SDB_TESTS_CRASH_OUTAGE_H

#include "tests/index/kv/kv_fixture.h"

/*
 * A copy of the disk. Of what was not synced it has nothing (fate 0), all (1) or some; *out_what
 * says so, for messages. Owned: sdb__io_free.
 */
struct io *outage_fate(struct io *io, int fate, uint64_t *random, const char **out_what);

/*
 * Lets the power fail during recovery, up to three times, within the `first` steps and then within
 * 30; returns how often. `more`: what belongs to recovery once the database is open, or NULL.
 */
unsigned outage_cut_recovery(struct io *io, const sdb_options *options, void (*more)(sdb_db *db),
                             unsigned first, uint64_t *random);

/*
 * Memory that was freed stays with the process: each recovery asks for the same large pieces, and
 * having the system clear them anew takes longer than the recovery.
 */
void outage_keep_memory(void);

#endif
