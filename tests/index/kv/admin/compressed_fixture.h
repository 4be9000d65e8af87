/* SPDX-License-Identifier: Apache-2.0 */
/* compressed_fixture.h: a database in a folder, with a compressed keyspace of large values. */
#ifndef SDB_TESTS_KV_ADMIN_COMPRESSED_FIXTURE_H
#define SDB_TESTS_KV_ADMIN_COMPRESSED_FIXTURE_H

#include "engine/pager/map.h"
#include "tests/index/kv/kv_fixture.h"

/* A variant has these bits. Without them it is a plain B+tree with LZ4. */
enum { WITH_ZSTD = 1, WITH_LSM = 2, WITH_KEY = 4, VARIANTS = 8 };

/* The number of a value, modulo 3. A mixed one has text and random bytes in turn. */
enum { TEXT_VALUE, RANDOM_VALUE, MIXED_VALUE };

extern struct kv_folder folder;
extern sdb_options options;
extern sdb_db *db;
extern sdb_keyspace *keyspace; /* "k" */

void make_folder(void);
/* Checks and closes the database if it is open. */
void remove_folder(void);
const char *in_folder(const char *name);
sdb_keyspace_options variant_options(int variant);
void create_database(int variant);
/* Closes the database if it is open, and opens this file in its place. */
void open_file(const char *name);
void close_database(void);

/* The bytes stay valid until the next call. */
sdb_slice make_value(unsigned number, size_t size);
sdb_slice key_of(unsigned number);
void put_value(sdb_txn *txn, unsigned number, size_t size);
/* `txn` may be NULL. */
void expect_value(sdb_txn *txn, unsigned number, size_t size);

/* Values of all kinds, and of sizes around the limits of a page, a piece and a window. */
void put_samples(void);
void expect_samples(void);

uint64_t address_of(unsigned number);
bool is_compressed(unsigned number);
/* Of the last checkpoint. */
bool has_feature(void);

#endif
