/* SPDX-License-Identifier: Apache-2.0 */
/* admin_fixture.h: a shared file with its owner and a guest, in four modes. */
#ifndef SDB_TESTS_INDEX_KV_ADMIN_ADMIN_FIXTURE_H
#define SDB_TESTS_INDEX_KV_ADMIN_ADMIN_FIXTURE_H

#include <stdio.h>
#include <string.h>

#include "tests/index/kv/kv_fixture.h"

enum { AS_GUEST = 1, ENCRYPTED = 2, MODES = 4 };

struct handles {
    struct kv_folder folder;
    sdb_options options;
    sdb_encryption_key *key;
    sdb_db *db, *other; /* `db` is the guest with AS_GUEST, and otherwise the owner */
};

void handles_open(struct handles *h, int mode);
/* Also checks the file. */
void handles_close(struct handles *h);
/* Puts keys of 6 digits, with the values of kv_fill. */
void put_numbered(sdb_txn *txn, sdb_keyspace *keyspace, unsigned count, size_t value_size);
void expect_numbered(sdb_db *db, const char *name, unsigned count, size_t value_size);

void add_keyspace_cases(TCase *cases);
void add_listener_cases(TCase *cases);
void add_monitor_cases(TCase *cases);
void add_storage_cases(TCase *cases);

#endif
