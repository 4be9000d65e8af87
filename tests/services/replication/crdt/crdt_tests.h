/* SPDX-License-Identifier: Apache-2.0 */
/* crdt_tests.h: what the parts of test_crdt share. */
#ifndef SDB_TESTS_SERVICES_REPLICATION_CRDT_CRDT_TESTS_H
#define SDB_TESTS_SERVICES_REPLICATION_CRDT_CRDT_TESTS_H

#include <sdb/crdt.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "tests/index/kv/kv_fixture.h"

#define BYTES(encoded) sdb_encoded_slice(&(encoded))

enum { VALUE_TEXT_MAX = 1024 };

extern uint64_t test_seed;

static inline bool same_bytes(sdb_slice a, sdb_slice b)
{
    return !compare_bytes(a.data, a.size, b.data, b.size);
}

sdb_crdt *new_replica(sdb_crdt_type type, uint64_t actor);
/* Writes a counter's digits, a text, or the concatenated values of a set or register. */
void read_value(sdb_crdt *crdt, const sdb_crdt_path *path, char out[VALUE_TEXT_MAX]);
void expect_value(sdb_crdt *crdt, const char *expected);
void expect_encoding(const sdb_crdt *crdt, sdb_slice expected);

TCase *clock_cases(void);
TCase *property_cases(void);
TCase *stored_cases(void);

#endif
