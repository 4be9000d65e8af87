/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_tables.c: SQL over a schema, rows and index entries that SQL has not written.
 *
 * Idea: checksums keep fuzz_file.c from what is above the trees. Here a sound database is changed
 *   through sdb/kv.h, as whoever forges a file can; then it is read, written, altered and dropped.
 *   Any statement may fail; none may crash, hang or leak.
 * The input: a byte (1: by the connection that knew the schema before; 2: within BEGIN; 4: with
 *   collated keys and large rows), and then changes: a byte each for how (enum harm), the keyspace
 *   (0: the schema), the entry, the field of its record, a place and a count; then bytes up to a
 *   newline. In a chunk or a large row, places from 128 on count back from its end.
 */
#include <stdlib.h>
#include <sdb/blob.h>
#include <sdb/function.h>
#include <sdb/sdb.h>

#include "engine/value/record.h"
#include "sql-lite-frontend/schema/chunks.h"
#include "tests/fuzz/any_sql.h"
#include "tests/fuzz/nibble.h"

enum { HARMS_MOST = 8, INPUT_MOST = 2000, FIELDS = 5 };
enum harm {
    SPLICE_FIELD, /* `count` bytes at `place` give way to the new ones */
    RETYPE_FIELD, /* place: to nothing, an integer, a real, bytes */
    SPLICE_VALUE, SPLICE_KEY, COPY_ENTRY, DELETE_ENTRY, DROP_KEYSPACE, HARMS
};

static const char sound[] =
    "BEGIN; CREATE TABLE t(a INTEGER PRIMARY KEY AUTOINCREMENT, b TEXT UNIQUE, c REAL, d);"
    "CREATE INDEX tc ON t(c DESC, d); CREATE INDEX te ON t(lower(b)) WHERE c > 1;"
    "CREATE TABLE w(k COLLATE NOCASE, n REFERENCES t ON DELETE CASCADE, x CHECK(x <> 9),"
    " g AS (n + 1), PRIMARY KEY(k, n DESC)) WITHOUT ROWID, ENGINE = LSM;"
    "CREATE INDEX wx ON w(x); CREATE VIEW v(p, q) AS SELECT b, x FROM t JOIN w ON n = a;"
    "CREATE TRIGGER r AFTER UPDATE OF c ON t BEGIN UPDATE w SET x = new.c WHERE n = old.a; END;"
    "INSERT INTO t VALUES(1, 'one', 1.5, x'0001'), (2, 'Two', -2, 'text'), (3, NULL, 1e30, 70000),"
    " (4, 'four', NULL, zeroblob(70)); INSERT INTO w SELECT 'k' || a, a, d FROM t;"
    "ANALYZE; PRAGMA user_version = 7; COMMIT";

static const char *const uses[] = {
    "PRAGMA foreign_keys = ON; SELECT * FROM sqlite_schema; PRAGMA user_version",
    "PRAGMA table_list; PRAGMA table_xinfo(w); PRAGMA index_list(t); PRAGMA index_xinfo(te)",
    "PRAGMA foreign_key_list(w); PRAGMA table_info(v)",
    "PRAGMA integrity_check; PRAGMA foreign_key_check",
    "SELECT * FROM t; SELECT count(*) FROM t; SELECT max(a) FROM t; SELECT min(c) FROM t",
    "SELECT * FROM w; SELECT * FROM w WHERE k > 'k1' ORDER BY k DESC",
    "SELECT * FROM v ORDER BY 2",
    "SELECT a, c, d FROM t INDEXED BY tc ORDER BY c; SELECT * FROM t INDEXED BY tc WHERE c < 9",
    "SELECT * FROM t WHERE b IN ('one', 'Two'); SELECT a, b FROM t WHERE b > '' ORDER BY b",
    "SELECT * FROM t INDEXED BY te WHERE lower(b) > 'a' AND c > 1",
    "SELECT * FROM w INDEXED BY wx WHERE x > 0; SELECT x, sum(n) FROM w GROUP BY x",
    "SELECT * FROM t FULL JOIN w ON x = d",
    "INSERT INTO t(b) VALUES('new'), ('one') ON CONFLICT(b) DO UPDATE SET d = c RETURNING *",
    "UPDATE t SET c = c + 1; REPLACE INTO t(a, b) VALUES(9, 'Two')",
    "REPLACE INTO w VALUES('K1', 1, 5); UPDATE w SET k = k || 'x'",
    "DELETE FROM t WHERE c > 9",
    "CREATE UNIQUE INDEX more ON t(d, b); CREATE TABLE u AS SELECT * FROM w",
    "ANALYZE",
    "ALTER TABLE t ADD COLUMN e AS (a * 2); ALTER TABLE w DROP COLUMN g",
    "ALTER TABLE t RENAME COLUMN b TO f; ALTER TABLE w RENAME TO z",
    "DROP INDEX tc; DROP TRIGGER r; DROP VIEW v; DELETE FROM z",
    "DROP TABLE t; DROP TABLE IF EXISTS z; DROP TABLE IF EXISTS w; COMMIT"};

/* These names sort first, so their keyspaces are 1 to 4. */
static const char encoded[] =
    "CREATE TABLE a(k PRIMARY KEY COLLATE own, n) WITHOUT ROWID;"
    "CREATE INDEX b ON a(n COLLATE own DESC); CREATE INDEX c ON a(n COLLATE NOCASE);"
    "INSERT INTO a VALUES('m', 'x'), ('c', char(97, 0, 98)), ('t', 'x'), ('d', 'y');"
    "CREATE TABLE d(name, data, last); INSERT INTO d VALUES('big', zeroblob(40000), 7);"
    "PRAGMA inline_values = 1; INSERT INTO d VALUES('inline', zeroblob(40000), 9);"
    "PRAGMA inline_values = 0";

static const char encoded_uses[] =
    "SELECT * FROM a WHERE k IN ('c', 'm', 'z'); SELECT * FROM a WHERE n > 'b' COLLATE own;"
    "SELECT * FROM a WHERE n = char(97, 0, 99) COLLATE NOCASE;"
    "SELECT name, length(data), last FROM d; SELECT typeof(data) FROM d; UPDATE d SET last = 8;"
    "INSERT INTO a VALUES('e', char(97, 0, 1)); UPDATE a SET k = k || 'x'; REINDEX a";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct damage {
    unsigned how, keyspace, entry, field, place, count;
    struct input bytes;
};

static void must(sdb_status status)
{
    if (status != SDB_OK) abort();
}

static sdb_slice splice(sdb_slice old, const struct damage *d, struct buffer *to)
{
    const bool from_end = old.size >= CHUNKED_VALUE_MIN && d->place >= 128;
    size_t place = from_end ? old.size - (d->place - 128) : d->place % (old.size + 1);
    size_t end = place + d->count;

    must(sdb__buffer_reserve(&sdb__mem_default, to, 1));
    must(sdb__buffer_append(&sdb__mem_default, to, old.data, place));
    must(sdb__buffer_append(&sdb__mem_default, to, d->bytes.data, d->bytes.size));
    if (end < old.size)
        must(sdb__buffer_append(&sdb__mem_default, to, (const char *)old.data + end,
                                old.size - end));
    return (sdb_slice){to->data, to->size};
}

static sdb_slice change_field(sdb_slice old, const struct damage *d, struct buffer *to)
{
    static const uint16_t wanted[FIELDS] = {0, 1, 2, 3, 4};
    static const struct value missing[FIELDS];
    const struct value others[] = {value_null(), value_int(INT64_MAX >> d->count % 64),
                                   value_real(d->count), value_blob(d->bytes.data, d->bytes.size)};
    struct value fields[FIELDS], *at[FIELDS], *field = &fields[d->field];
    struct buffer room = {0};
    sdb_slice text = {"", 0};

    for (int i = 0; i < FIELDS; i++) at[i] = &fields[i];
    if (!old.size || !sdb__record_get(old.data, old.size, wanted, FIELDS, missing, at)) return old;
    if (value_is_bytes(field)) text = (sdb_slice){field->data, field->size};
    text = splice(text, d, &room);
    *field = d->how == SPLICE_FIELD ? value_text(text.data, text.size) : others[d->place % 4];
    must(sdb__record_put(&sdb__mem_default, to, fields, FIELDS));
    sdb__buffer_done(&sdb__mem_default, &room);
    return (sdb_slice){to->data, to->size};
}

static void change_entry(sdb_keyspace *keyspace, sdb_slice key, sdb_slice value,
                         const struct damage *d)
{
    struct buffer room = {0};

    if (d->how == SPLICE_KEY || d->how == DELETE_ENTRY) must(sdb_del(NULL, keyspace, key));
    if (d->how <= RETYPE_FIELD)
        value = change_field(value, d, &room);
    else if (d->how == SPLICE_VALUE)
        value = splice(value, d, &room);
    else
        key = splice(key, d, &room);
    if (d->how != DELETE_ENTRY) (void)!sdb_put(NULL, keyspace, key, value); /* keys have limits */
    sdb__buffer_done(&sdb__mem_default, &room);
}

static void do_damage(sdb_db *db, const struct damage *d)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    sdb_status status = d->keyspace ? SDB_OK : SDB_END;
    sdb_keyspace *keyspace;
    sdb_cursor *cursor;
    sdb_slice key, value;
    sdb_txn *txn;

    for (unsigned i = 0; i < d->keyspace && status == SDB_OK; i++)
        status = sdb_keyspace_next(db, name, name);
    must(sdb_keyspace_open(db, status == SDB_OK ? name : "sql/schema", 0, &keyspace));
    if (d->how == DROP_KEYSPACE) {
        must(sdb_keyspace_drop(keyspace));
        return;
    }
    must(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    must(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    status = sdb_cursor_first(cursor, &key, &value);
    for (unsigned i = 0; i < d->entry && status == SDB_OK; i++)
        if (sdb_cursor_next(cursor, &key, &value) != SDB_OK)
            status = sdb_cursor_first(cursor, &key, &value);
    if (status == SDB_OK) change_entry(keyspace, key, value, d);
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
}

static struct damage read_damage(struct input *in)
{
    struct damage d;

    d.how = nibble(in, HARMS);
    d.keyspace = nibble(in, 16);
    d.entry = nibble(in, 16);
    d.field = nibble(in, FIELDS);
    d.place = nibble(in, 256);
    d.count = nibble(in, 256);
    d.bytes = nibble_line(in);
    return d;
}

static sdb_status collate_bytes(sdb_call *call)
{
    const sdb_slice text = sdb_arg_text(call, 0);

    sdb_give_blob(call, text.data, text.size);
    return SDB_OK;
}

static void define_collation(sdb_sql *sql)
{
    must(sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = "collate own",
                                             .args = 1, .flags = SDB_FUNCTION_PURE,
                                             .each = collate_bytes}));
}

static void use_encoded(sdb_sql *sql)
{
    uint8_t part[5000];
    sdb_blob *blob;

    define_collation(sql);
    if (sdb_blob_open(sql, NULL, "d", "data", 1, 0, &blob) == SDB_OK) {
        for (size_t i = 0; i < 8; i++)
            (void)!sdb_blob_read(blob, i * sizeof part, part, sizeof part);
        (void)!sdb_blob_close(blob);
    }
    run(sql, encoded_uses);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_sql_options limits = SDB_SQL_OPTIONS_INIT;
    struct input in = {data, size};
    unsigned mode = nibble(&in, 8);
    sdb_sql *sql;
    sdb_db *db;

    if (size > INPUT_MOST) return 0;
    options.flags = SDB_OPEN_NO_THREADS;
    options.cache_bytes = limits.memory_bytes = 8 << 20;
    must(sdb_open(":memory:", &options, &db));
    must(sdb_sql_open(db, &limits, &sql));
    must(sdb_sql_exec(sql, sound, NULL, NULL));
    if (mode & 4) {
        define_collation(sql);
        must(sdb_sql_exec(sql, encoded, NULL, NULL));
    }
    for (int i = 0; i < HARMS_MOST && in.size; i++) {
        struct damage d = read_damage(&in);

        do_damage(db, &d);
    }
    if (!(mode & 1)) {
        sdb_sql_close(sql);
        if (sdb_sql_open(db, &limits, &sql) != SDB_OK) sql = NULL;
    }
    if (sql && mode & 4) use_encoded(sql);
    for (size_t i = 0; sql && i < sizeof uses / sizeof *uses; i++) {
        run(sql, uses[i]);
        if (i == 0 && mode & 2) run(sql, "BEGIN");
    }
    sdb_sql_close(sql);
    must(sdb_close(db));
    return 0;
}
