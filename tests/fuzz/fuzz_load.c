/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_load.c: any bytes as what a log says of a load (index/kv/extras/load.c): they are refused,
 * or the keyspace can be read, changed and merged afterwards, without a crash.
 *
 * The input is the value of the OP_LOAD. There are tables for it to name, of load number 1.
 */
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/mem.h"
#include "index/kv/lsm/lsm_build.h"

enum { KEYS = 60, VALUE = 60, STEPS_MOST = 100000 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void must(bool held)
{
    if (!held) abort();
}

static sdb_keyspace *make_keyspace(struct io *io)
{
    sdb_keyspace_options how = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_keyspace *keyspace;
    sdb_db *db;

    options.page_size = 4096;
    options.cache_bytes = 1 << 20;
    options.lsm_memory_bytes = 4096;
    options.flags = SDB_OPEN_NO_THREADS;
    how.engine = SDB_ENGINE_LSM;
    must(sdb__db_open(io, "f.sdb", &options, &db) == SDB_OK);
    must(sdb_keyspace_make(db, "loaded", &how, &keyspace) == SDB_OK);
    return keyspace;
}

/* Makes some tables that are cut off, as a load does before its commit. */
static void make_tables(sdb_keyspace *keyspace)
{
    static const uint8_t value[VALUE];
    struct lsm_build build;

    sdb__lsm_build_begin(&build, keyspace, FILTER_BITS_LEAST);
    build.load = 1;
    for (unsigned i = 0; i < KEYS; i++) {
        const uint8_t key[2] = {(uint8_t)('a' + i / 8), (uint8_t)('a' + i % 8)};

        must(sdb__lsm_build_add(&build, (struct bytes){key, sizeof key}, NODE_INLINE,
                                (struct bytes){value, sizeof value}) == SDB_OK);
    }
    must(sdb__lsm_build_finish(&build) == SDB_OK);
    for (size_t i = 0; i < build.table_count; i++)
        sdb__lsm_table_free(keyspace->db, build.tables[i]);
    sdb__lsm_build_done(&build);
}

static void use(sdb_keyspace *keyspace)
{
    sdb_slice key, value;
    sdb_cursor *cursor;
    unsigned steps = 0;
    sdb_txn *txn;

    must(sdb_txn_begin(keyspace->db, SDB_TXN_READ, &txn) == SDB_OK);
    must(sdb_cursor_open(txn, keyspace, NULL, &cursor) == SDB_OK);
    while (sdb_cursor_next(cursor, &key, &value) == SDB_OK) must(++steps < STEPS_MOST);
    while (sdb_cursor_prev(cursor, &key, &value) == SDB_OK) must(++steps < STEPS_MOST);
    sdb_cursor_close(cursor);
    (void)!sdb_get(txn, keyspace, (sdb_slice){"cc", 2}, &value);
    sdb_txn_abort(txn);
    (void)!sdb_put(NULL, keyspace, (sdb_slice){"cc", 2}, (sdb_slice){"new", 3});
    (void)!sdb_compact(keyspace, 0, NULL, NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sdb_keyspace *keyspace;
    sdb_status status;
    struct io *io;
    sdb_db *db;

    must(sdb__io_new_memory(&sdb__mem_default, &io) == SDB_OK);
    keyspace = make_keyspace(io);
    db = keyspace->db;
    make_tables(keyspace);
    (void)pthread_mutex_lock(&db->commit_lock);
    status = sdb__apply_load(keyspace, (struct bytes){data, size}, db->last_commit);
    must(status == SDB_OK || status == SDB_CORRUPT);
    if (status != SDB_OK) (void)sdb__db_kill(db, status); /* as recovery does */
    (void)pthread_mutex_unlock(&db->commit_lock);
    if (status == SDB_OK) use(keyspace);
    (void)!sdb_close(db);
    sdb__io_free(io);
    return 0;
}
