/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_ann.c: damage to the records of a vector index, and any text as its options.
 *
 * An input that begins with a letter is the options, in sdb's syntax and in libSQL's. Any other is
 * a list of edits of four bytes: the number of a record, an action, an offset and a byte. Queries,
 * writes and merges must then succeed or report the damage, and REINDEX must repair it. If the
 * input has an odd size, the index has derived codes.
 */
#include <stdio.h>
#include <stdlib.h>
#include <sdb/sdb.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/schema/connection.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { EDITS_MAX = 16, RECORD_MAX = 200, OPTIONS_MAX = 200 };

static void require(bool condition)
{
    if (!condition) abort();
}

static sdb_status run(sdb_sql *sql, const char *text)
{
    return sdb_sql_exec(sql, text, NULL, NULL);
}

static void try_options(sdb_sql *sql, const uint8_t *data, size_t size)
{
    char options[OPTIONS_MAX + 1] = "", text[2 * OPTIONS_MAX];

    for (size_t i = 0; i < size && i < OPTIONS_MAX; i++)
        options[i] = (char)(data[i] == ';' ? ' ' : data[i]);
    (void)snprintf(text, sizeof text, "CREATE INDEX a ON t USING vector(v) WITH (%s)", options);
    require(run(sql, text) != SDB_CORRUPT);
    (void)snprintf(text, sizeof text, "CREATE INDEX b ON t(libsql_vector_idx(v, '%s'))", options);
    require(run(sql, text) != SDB_CORRUPT);
}

static void edit_record(sdb_txn *txn, sdb_keyspace *keyspace, const uint8_t edit[4])
{
    uint8_t key_bytes[RECORD_MAX] = {0}, value_bytes[RECORD_MAX] = {0};
    sdb_slice key = {0}, value = {0};
    sdb_status status = SDB_OK;
    sdb_cursor *cursor;

    require(sdb_cursor_open(txn, keyspace, NULL, &cursor) == SDB_OK);
    for (unsigned i = 0; i <= edit[0] && status == SDB_OK; i++)
        status = sdb_cursor_next(cursor, &key, &value);
    if (status == SDB_OK && key.size) key.data = memcpy(key_bytes, key.data, key.size);
    if (status == SDB_OK && value.size) memcpy(value_bytes, value.data, value.size);
    sdb_cursor_close(cursor);
    if (status != SDB_OK) return;
    switch (edit[1] % 5) {
    case 0: require(sdb_del(txn, keyspace, key) == SDB_OK); return;
    case 1: value_bytes[edit[2] % (value.size + !value.size)] = edit[3]; break;
    case 2: key_bytes[edit[2] % (key.size + !key.size)] = edit[3]; break;
    case 3: value.size = edit[2] % RECORD_MAX; break;
    default: key.size = edit[2] % 20;
    }
    require(sdb_put(txn, keyspace, (sdb_slice){key_bytes, key.size},
                    (sdb_slice){value_bytes, value.size}) == SDB_OK);
}

static void try_damage(sdb_db *db, sdb_sql *sql, const uint8_t *data, size_t size)
{
    static const char *const statements[] = {
        "SELECT * FROM vector_top_k('near', '[1,2]', 200)",
        "SELECT 1 FROM t INDEXED BY near WHERE rowid > 9 ORDER BY l2_distance(v, '[1,2]') LIMIT 3",
        "SELECT * FROM vector_index_stat('near')", "INSERT INTO t SELECT v FROM t",
        "DELETE FROM t WHERE rowid > 4", "VACUUM", "PRAGMA integrity_check"};
    sdb_keyspace *keyspace;
    sdb_txn *txn;

    require(run(sql, size % 2 ? "CREATE INDEX near ON t USING vector(v) WITH (codes = derived)"
                              : "CREATE INDEX near ON t USING vector(v) WITH (codes = stored)") ==
            SDB_OK);
    require(run(sql,
                "INSERT INTO t VALUES ('[0,0]'), (NULL); DELETE FROM t WHERE rowid = 2") == SDB_OK);
    require(sdb__schema_parse(sql->schema, NULL) == SDB_OK);
    keyspace = sdb__schema_index(sql->schema, DATABASE_MAIN, "near")->keyspace;
    require(sdb_txn_begin(db, SDB_TXN_WRITE, &txn) == SDB_OK);
    for (size_t i = 0; i < size / 4 && i < EDITS_MAX; i++) edit_record(txn, keyspace, data + 4 * i);
    require(sdb_txn_commit(txn) == SDB_OK);
    for (size_t i = 0; i < sizeof statements / sizeof *statements; i++) {
        const sdb_status status = run(sql, statements[i]);

        require(status == SDB_OK || status == SDB_CORRUPT || status == SDB_LIMIT);
    }
    require(run(sql, "REINDEX near; SELECT * FROM vector_index_stat('near')") == SDB_OK);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_sql *sql;
    sdb_db *db;

    options.cache_bytes = UINT64_C(1) << 20;
    options.flags = SDB_OPEN_NO_THREADS;
    require(sdb_open(":memory:", &options, &db) == SDB_OK);
    require(sdb_sql_open(db, NULL, &sql) == SDB_OK);
    require(run(sql, "CREATE TABLE t(v VECTOR(2)) STRICT; WITH RECURSIVE n(i) AS (VALUES (1) UNION "
                     "ALL SELECT i + 1 FROM n LIMIT 70) INSERT INTO t SELECT json_array(i % 9 - 4, "
                     "i % 11 - 5) FROM n") == SDB_OK);
    if (size && ascii_is_alpha(data[0])) try_options(sql, data, size);
    else try_damage(db, sql, data, size);
    sdb_sql_close(sql);
    require(sdb_close(db) == SDB_OK);
    return 0;
}
