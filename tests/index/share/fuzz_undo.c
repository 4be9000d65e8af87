/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_undo.c: arbitrary undo files, beside a database in memory.
 *
 * The input is the file, and each whole chunk is given its digest. Whatever it says, the snapshots
 * that it restores can be scanned, and the newest data stays as it is.
 */
#include <stdlib.h>

#include "index/kv/share/undo_file.h"

#define REQUIRE(holds) ((holds) ? (void)0 : abort())

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { UNDO_KEYSPACES = 3, UNDO_COMMITS = 7 };

/* A B+tree, an LSM keyspace, and a dropped one as a new owner finds it. *out_txn keeps that. */
static sdb_db *open_with_keyspaces(sdb_keyspace **keyspaces, sdb_txn **out_txn)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_keyspace_options engine = SDB_KEYSPACE_OPTIONS_INIT;
    char name[SDB_KEYSPACE_NAME_MAX + 1] = {0};
    sdb_db *db;

    options.flags = SDB_OPEN_NO_THREADS;
    options.cache_bytes = 1 << 20;
    REQUIRE(sdb_open(":memory:", &options, &db) == SDB_OK);
    for (int i = 0; i < UNDO_KEYSPACES; i++) {
        memset(name, 'a' + i, SDB_KEYSPACE_NAME_MAX);
        engine.engine = i == 1 ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE;
        REQUIRE(sdb_keyspace_make(db, name, &engine, &keyspaces[i]) == SDB_OK);
        REQUIRE(sdb_put(NULL, keyspaces[i], (sdb_slice){"k", 1}, (sdb_slice){"v", 1}) == SDB_OK);
    }
    REQUIRE(sdb_txn_begin(db, SDB_TXN_READ, out_txn) == SDB_OK);
    REQUIRE(sdb_keyspace_drop(keyspaces[2]) == SDB_OK && db->last_commit == UNDO_COMMITS);
    memset(keyspaces[2]->name, 0, SDB_KEYSPACE_NAME_MAX);
    return db;
}

static void store_undo_file(sdb_db *db, const uint8_t *data, size_t size)
{
    struct undo_file u;
    struct buffer *chunk = &u.chunk.buffer;

    REQUIRE(sdb__undo_open(&u, db, 0, IO_OPEN_WRITE | IO_OPEN_CREATE) == SDB_OK);
    for (; u.offset < size; u.offset += chunk->size) {
        const size_t left = size - (size_t)u.offset;
        const uint64_t stated = left < UNDO_HEAD ? 0 : get_u64(data + u.offset + UNDO_SIZE);
        const bool is_whole = stated >= UNDO_HEAD && stated <= left;

        chunk->size = 0;
        REQUIRE(sdb__buffer_append(db->allocator, chunk, data + u.offset,
                                   is_whole ? (size_t)stated : left) == SDB_OK);
        if (is_whole) put_u64(chunk->data + UNDO_DIGEST, undo_digest(&u));
        REQUIRE(sdb__io_write(u.queue, u.file, chunk->data, chunk->size, u.offset) == SDB_OK);
    }
    sdb__undo_close(&u);
}

static unsigned count_entries_at(sdb_db *db, uint64_t commit, sdb_keyspace *keyspace)
{
    unsigned count = 0;
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_txn *txn;

    REQUIRE(sdb_txn_begin(db, SDB_TXN_READ, &txn) == SDB_OK);
    (void)sdb__host_copy_orphan(db->host, &(struct resumption){.commit = commit}, txn);
    if (sdb_cursor_open(txn, keyspace, NULL, &cursor) == SDB_OK) {
        while (sdb_cursor_next(cursor, &key, &value) == SDB_OK) count++;
        sdb_cursor_close(cursor);
    }
    sdb_txn_abort(txn);
    return count;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct board board;
    struct member member = {.board = &board};
    sdb_keyspace *keyspaces[UNDO_KEYSPACES];
    sdb_txn *txn;
    sdb_db *db = open_with_keyspaces(keyspaces, &txn);

    memset(&board, 0, sizeof board);
    board.undo_commits[0] = UNDO_COMMITS;
    for (uint64_t commit = 1; commit < UNDO_COMMITS; commit++)
        REQUIRE(sdb__board_publish(&board, 1, &(struct snapshot){.commit = commit}, false));
    REQUIRE(sdb__host_new(db, &db->host) == SDB_OK);
    db->host->member = &member;
    store_undo_file(db, data, size);
    sdb__host_open_undo(db->host); /* the first scan of an old snapshot reads the rest */
    for (int i = 0; i < UNDO_KEYSPACES; i++) {
        for (uint64_t commit = 1; commit < UNDO_COMMITS; commit++)
            (void)count_entries_at(db, commit, keyspaces[i]);
        REQUIRE(count_entries_at(db, UNDO_COMMITS, keyspaces[i]) == (i < 2));
    }
    sdb__host_drop_orphans(db->host, ORPHANS_ALL);
    sdb__host_close_undo(db->host);
    db->host->member = NULL;
    sdb_txn_abort(txn);
    REQUIRE(sdb_check(db, NULL, NULL, NULL, NULL) == SDB_OK);
    REQUIRE(sdb_close(db) == SDB_OK);
    return 0;
}
