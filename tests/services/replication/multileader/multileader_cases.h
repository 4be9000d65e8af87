/* SPDX-License-Identifier: Apache-2.0 */
/* multileader_cases.h: the parts of test_multileader, and a fixture of three synced files. */
#ifndef SDB_TESTS_SERVICES_REPLICATION_MULTILEADER_MULTILEADER_CASES_H
#define SDB_TESTS_SERVICES_REPLICATION_MULTILEADER_MULTILEADER_CASES_H

#include <sdb/crdt.h>
#include <sdb/multileader.h>
#include <string.h>

#include "engine/base/clock.h"
#include "tests/lib/suite.h"

#define EXPECT(expected, call)                                                                     \
    do {                                                                                           \
        const sdb_status status_ = (call);                                                         \
        ck_assert_msg(status_ == (expected), "%s: %s", sdb_status_name(status_), sdb_errmsg());    \
    } while (0)
#define OK(call) EXPECT(SDB_OK, call)

#define KEYSPACE "notes"

enum { A, B, C, COPIES };

extern sdb_endpoint copies[COPIES];
extern _Atomic uint64_t wall_ms; /* the clock of all copies; each edit advances it */

static inline sdb_slice text(const char *string)
{
    return (sdb_slice){string, strlen(string)};
}

/* Adds a case whose tests start with three empty databases. */
TCase *add_sync_case(Suite *suite, const char *name);
void reopen(int copy);
/* Overwrites a copy with the closed file of another, or with a backup of the open one. */
void copy_file(int from, int to, bool is_backup);
sdb_keyspace *data_of(int copy);
/* A NULL value deletes the key. */
void edit(int copy, const char *key, const char *value);
/* Sets the keys PREFIX0 to PREFIX<count - 1>, in one commit. */
void fill(int copy, const char *prefix, unsigned count, sdb_slice value);
/* The key's value, or its siblings separated by spaces. "-" is a missing or deleted value. */
const char *state_of(int copy, const char *key);
sdb_multileader_stats sync_copies(int a, int b);
/* Covers the keys and values of a keyspace. */
uint64_t checksum(sdb_db *db, const char *keyspace);

void add_fault_cases(Suite *suite);
void add_quorum_cases(Suite *suite);

#endif
