/* SPDX-License-Identifier: Apache-2.0 */
/* share_fixture.h: what the tests of shared databases have in common. */
#ifndef SDB_TESTS_INDEX_SHARE_SHARE_FIXTURE_H
#define SDB_TESTS_INDEX_SHARE_SHARE_FIXTURE_H

#include <sdb/sql.h>

#include "tests/index/kv/kv_fixture.h"

extern struct kv_folder share_folder;
extern char share_path[300];

void share_setup(void);
void share_teardown(void);
/* A test case with that fixture. */
TCase *share_case(const char *name);

/* Shared, with a small cache and no syncs. */
sdb_options share_options(unsigned flags);
sdb_db *share_open(unsigned flags);
sdb_sql *share_connect(sdb_db *db);
void share_run(sdb_sql *sql, const char *text);
/* The first column of the first row. */
int64_t share_number(sdb_sql *sql, const char *text);
/* Revokes the lease of the engine that this handle has opened. */
void share_depose(sdb_db *db);

TCase *share_snapshot_case(void);
TCase *share_sql_case(void);
TCase *share_process_case(void);
TCase *share_takeover_case(void);
TCase *share_transfer_case(void);
TCase *share_undo_case(void);
TCase *share_writer_case(void);
TCase *share_large_commit_case(void);
TCase *share_bypass_case(void);
TCase *share_access_case(void);
TCase *share_lazy_case(void);
TCase *share_priority_case(void);
TCase *share_expiry_case(void);

#endif
