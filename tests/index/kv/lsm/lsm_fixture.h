/* SPDX-License-Identifier: Apache-2.0 */
/* lsm_fixture.h: a database on a simulated disk, with an LSM keyspace that merges often. */
#ifndef SDB_TESTS_KV_LSM_FIXTURE_H
#define SDB_TESTS_KV_LSM_FIXTURE_H

#include "tests/index/kv/kv_fixture.h"

extern struct io *io;
extern sdb_options options;
extern sdb_db *db;
extern sdb_keyspace *space;

/* Makes it; the keyspace freezes and merges after each few hundred puts. */
void lsm_begin(sdb_engine engine);
/* Closes it cleanly, or cuts the power, and opens it again. */
void lsm_reopen(void);
void lsm_lose_power(void);
/* Checks that it is sound, open and closed. */
void lsm_end(void);

#endif
