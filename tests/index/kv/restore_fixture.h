/* SPDX-License-Identifier: Apache-2.0 */
/*
 * restore_fixture.h: a database with an archive, whose commits follow from their numbers: so it can
 * be said of any copy whether it is that of a moment.
 */
#ifndef SDB_TESTS_KV_RESTORE_FIXTURE_H
#define SDB_TESTS_KV_RESTORE_FIXTURE_H

#include <sdb/load.h>

#include "tests/index/kv/kv_fixture.h"

extern struct io *io;
extern sdb_options options;
extern sdb_db *db;
extern sdb_keyspace *keyspace;
extern int engine; /* what archive_begin makes it with */
extern uint64_t last; /* number of the newest commit; the first one made the keyspace */
/* Commits behind number `parted` are of another history: as long, with other bytes. */
extern uint64_t parted, flavour;

/* Opens it, and finds keyspace "a". */
void open_database(void);
/* A new database with an archive, on a disk of its own. */
void archive_begin(uint64_t seed);
/* Commit n sets one of the slots to bytes that follow from n, and "last" to n. */
sdb_status try_commit(uint64_t n);
/* Commits so many more. */
void commit_many(unsigned count);
/* The same as commit_many(1), by a load. */
void load_one(void);
/* The database at `path` is what it was after commit n. */
void expect_state(const char *path, uint64_t n);
/* Restoring to commit n; 0: as far as the log goes. */
sdb_restore_options to_commit(uint64_t n);
/* b.sdb is rolled forward to commit n, and is right then. */
void expect_restored(uint64_t n);
/* Nothing was made. */
void expect_nothing(void);
/* The process ends, and leaves its log. */
void archive_die(void);
void archive_end(void);
/* A backup after some commits; then clean closes, a crash, and checkpoints in between. */
void write_much(void);

#endif
