/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_secure_delete.c: PRAGMA secure_delete, VACUUM and copies in every kind of table and index.
 *
 * The temporary table r has rows in groups g, each with a marker: as text t, and as an integer n
 * and a real x whose 4 bytes are the end of that. A case stores them, and then removes the odd
 * groups or all. Each case runs once with the setting off, which must leave markers in the files.
 */
#include <sdb/backup.h>
#include <sdb/hook.h>
#include <sdb/kinds.h>
#include <sdb/replication.h>
#include <sdb/snapshot.h>
#include <stdlib.h>

#include "engine/base/bytes.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/api/clean_dump.h"
#include "tests/sql/secure_delete_fixture.h"

enum { GROUPS = 8, ROWS = 2400 };

struct secret_case {
    const char *name, *store, *remove;
    enum { ODD_TEXTS, ALL_TEXTS, ODD_NUMBERS } removed;
};

#define TABLE(columns, rest, values)                                                               \
    "CREATE TABLE t(g INT, " columns ")" rest "; INSERT INTO t SELECT g, " values " FROM r;"
#define DELETE_ODD "DELETE FROM t WHERE g % 2"
#define LARGE "printf('%.3000c', '-') || t"
#define FTS(module) "CREATE VIRTUAL TABLE t USING " module "; INSERT INTO t SELECT g, t FROM r"
#define SERIES(values)                                                                             \
    "CREATE TABLE t(time TIMESTAMP, tag TEXT, g INTEGER, note TEXT, PRIMARY KEY(tag, time)) "      \
    "ENGINE = SERIES; INSERT INTO t SELECT datetime(i, 'unixepoch'), " values " FROM r; VACUUM"

static const struct secret_case cases[] = {
    {"rows", TABLE("v", "", "t"), DELETE_ODD, ODD_TEXTS},
    {"update", TABLE("v", "", "t"), "UPDATE t SET v = g WHERE g % 2", ODD_TEXTS},
    {"replace", TABLE("id INTEGER PRIMARY KEY, v", "", "i, t"),
     "REPLACE INTO t SELECT g, i, 'x' FROM r WHERE g % 2", ODD_TEXTS},
    {"keys", TABLE("k TEXT PRIMARY KEY", " WITHOUT ROWID", "t || i"), DELETE_ODD, ODD_TEXTS},
    {"indexes", TABLE("v", "", "t") "CREATE INDEX a ON t(v); "
     "CREATE INDEX b ON t(printf('%.300c', '-') || v); ANALYZE", DELETE_ODD, ODD_TEXTS},
    {"large values", TABLE("v", "", "iif(i % 20, t, " LARGE ")"), DELETE_ODD, ODD_TEXTS},
    {"chunks", TABLE("v", "", "iif(i % 300, t, printf('%.300000c', '-') || t || "
     "printf('%.300000c', '-'))"), DELETE_ODD, ODD_TEXTS},
    {"truncate", TABLE("v UNIQUE", "", "t || i"), "DELETE FROM t", ALL_TEXTS},
    {"drop table", TABLE("v UNIQUE", "", "t || i"), "DROP TABLE t", ALL_TEXTS},
    {"drop index", TABLE("v", "", "upper(t)") "CREATE INDEX a ON t(lower(v))", "DROP INDEX a",
     ALL_TEXTS},
    {"drop column", TABLE("v", "", "t"), "ALTER TABLE t DROP COLUMN v", ALL_TEXTS},
    {"rollback of a spill", "CREATE TABLE t(v); CREATE TABLE u(v); INSERT INTO u SELECT "
     "zeroblob(3000) FROM r LIMIT 600; CREATE TABLE z AS SELECT zeroblob(9000) AS v",
     "BEGIN; INSERT INTO t SELECT printf('%.900c', '-') || t FROM r; "
     "SAVEPOINT s; DELETE FROM u; ROLLBACK TO s; DELETE FROM t; COMMIT; "
     "BEGIN; INSERT INTO t SELECT printf('%.900c', '-') || t FROM r; ROLLBACK", ALL_TEXTS},
    {"LSM keys", TABLE("k TEXT PRIMARY KEY", " WITHOUT ROWID, ENGINE = LSM", "t || i") "VACUUM",
     DELETE_ODD, ODD_TEXTS},
    {"LSM update", TABLE("v", " ENGINE = LSM", "iif(i % 20, t, " LARGE ")")
     "CREATE INDEX a ON t(v); VACUUM", "UPDATE t SET v = g WHERE g % 2", ODD_TEXTS},
    {"LSM replace", TABLE("v", " ENGINE = LSM", "t") "VACUUM", "UPDATE t SET v = g WHERE g % 2",
     ODD_TEXTS},
    {"LSM drop", TABLE("v", " ENGINE = LSM", "t") "VACUUM", "DROP TABLE t", ALL_TEXTS},
    {"fts5", FTS("fts5(g UNINDEXED, v)"), "DELETE FROM t WHERE g % 2 AND rowid % 50 = 0; "
     DELETE_ODD, ODD_TEXTS},
    {"fts4", FTS("fts4(g, v)"), "UPDATE t SET v = 'x' WHERE g % 2", ODD_TEXTS},
    {"fulltext", TABLE("v", "", "iif(g % 2 AND i % 100, 'x', t)")
     "CREATE INDEX a ON t USING fulltext(v)", "DELETE FROM t WHERE g % 2 AND v <> 'x'", ODD_TEXTS},
    {"rtree", "CREATE VIRTUAL TABLE t USING rtree_i32(id, a, b); INSERT INTO t SELECT i, n, n FROM "
     "r WHERE g % 2 = 0 OR i % 100 = 0", "DELETE FROM t WHERE id IN (SELECT i FROM r WHERE g % 2)",
     ODD_NUMBERS},
    {"spatial", "CREATE TABLE t(g, p); INSERT INTO t SELECT g, ST_Point(x, 0) FROM r WHERE "
     "g % 2 = 0 OR i % 100 = 0; CREATE INDEX a ON t USING spatial(p)", DELETE_ODD, ODD_NUMBERS},
    {"column", TABLE("v TEXT", " ENGINE = COLUMN", "iif(g % 2 AND i % 100, 'm', t)"),
     "DELETE FROM t WHERE g % 2 AND v <> 'm'", ODD_TEXTS},
    {"column deltas", "CREATE TABLE t(g INT, v TEXT) ENGINE = COLUMN; INSERT INTO t SELECT g, t "
     "FROM r WHERE i % 100 = 0", "UPDATE t SET v = 'x' WHERE g % 2", ODD_TEXTS},
    {"column drop", TABLE("v TEXT", " ENGINE = COLUMN", "t"), "ALTER TABLE t DROP COLUMN v",
     ALL_TEXTS},
    {"series rows", SERIES("'a', g, t"), DELETE_ODD, ODD_TEXTS},
    {"series tags", SERIES("t, g, NULL"), DELETE_ODD, ODD_TEXTS},
    {"series drop", SERIES("'a', g, t"), "ALTER TABLE t DROP COLUMN note", ALL_TEXTS},
    {"documents", "CREATE VIRTUAL TABLE t USING collection; INSERT INTO t(command, doc) VALUES "
     "('create_index', '{\"key\": {\"v\": 1}}'), ('create_index', '{\"key\": {\"v\": \"text\"}}');"
     "INSERT INTO t(doc) SELECT json_object('_id', t || i, 'g', g, 'v', t) FROM r WHERE i % 4 = 0",
     "DELETE FROM t WHERE (doc ->> 'g') % 2", ODD_TEXTS},
    {"graph", "CREATE VIRTUAL TABLE t USING graph; INSERT INTO t(kind, properties) VALUES('index', "
     "'{\"label\": \"P\", \"key\": \"v\"}'); INSERT INTO t(id, labels, properties) SELECT i + 1, "
     "'[\"P\"]', json_object('v', t, 'g', g) FROM r; INSERT INTO t(type, source, target, "
     "properties) SELECT 'E', i + 1, i + 1, json_object('v', t, 'g', g) FROM r WHERE i % 9 = 0",
     "DELETE FROM t WHERE kind = 'edge' AND (properties ->> 'g') % 2; "
     "DELETE FROM t WHERE kind = 'node' AND (properties ->> 'g') % 2", ODD_TEXTS},
    {"materialized view", TABLE("v", "", "t") "CREATE MATERIALIZED VIEW m AS SELECT g, max(v), "
     "count(*) FROM t GROUP BY g; CREATE MATERIALIZED VIEW d AS SELECT DISTINCT v FROM t; "
     "CREATE INDEX mv ON m(\"max(v)\"); CREATE INDEX dv ON d(v)",
     DELETE_ODD, ODD_TEXTS},
};

enum { CASES = sizeof cases / sizeof *cases };
enum ending {
    BY_PRAGMA, BY_CALL, BY_CLOSE, BY_CLOSE_OF_ONE, BY_ITSELF, AFTER_CRASH, ENABLED_LATE,
    LATE_BY_CALL, LATE_BY_CLOSE, ENDINGS,
    /* With the setting off: */
    NEVER = ENDINGS, BY_VACUUM, INTO_FILE, INTO_MEMORY, INTO_TABLES, INTO_DUMP, ALL_ENDINGS
};

static void create_markers(void)
{
    DO("CREATE TEMP TABLE r(i, g, t, n, x)");
    for (unsigned g = 0; g < GROUPS; g++) {
        char marker[MARKER_SIZE + 1], text[256];
        uint32_t bits;
        float real;

        make_marker(g, marker);
        bits = get_u32((const uint8_t *)marker + MARKER_SIZE - sizeof bits);
        memcpy(&real, &bits, sizeof real);
        (void)snprintf(text, sizeof text, "INSERT INTO r SELECT value, %u, '%s', %u, %.17g FROM "
                       "generate_series(%u, %u)", g, marker, bits, (double)real,
                       g * (ROWS / GROUPS), (g + 1) * (ROWS / GROUPS) - 1);
        DO(text);
    }
}

/* A box has the number twice in a row. */
static bool has_group(const struct secret_case *c, unsigned g)
{
    char marker[MARKER_SIZE + 1];

    if (c->removed != ODD_NUMBERS) return folder_has_marker(g);
    make_marker(g, marker);
    memcpy(marker + MARKER_SIZE - 8, marker + MARKER_SIZE - 4, 4);
    return folder_has(marker + MARKER_SIZE - 8, 8);
}

/* The next connection knows nothing of the setting. */
static void crash(void)
{
    struct kv_folder crashed;

    kv_folder_make(&crashed);
    copy_folder(&folder, &crashed);
    end_case();
    folder = crashed;
    open_connection();
}

static void *allocate_image(void *image, uint64_t size)
{
    *(sdb_slice *)image = (sdb_slice){malloc(size), size};
    return (void *)((sdb_slice *)image)->data;
}

static void save_image(const char *path)
{
    FILE *file = fopen(path, "wb");
    sdb_slice image;

    OK(sdb_backup_to_memory(db, 0, allocate_image, &image));
    ck_assert(file && fwrite(image.data, image.size, 1, file) == 1 && fclose(file) == 0);
    free((void *)image.data);
}

/* As sqlite3_backup does. The files are read while the destination is open. */
static void copy_tables(const struct kv_folder *to)
{
    sdb_sql *writer;
    sdb_db *copy;

    OK(sdb_open(kv_in(to, KV_PATH), sdb__db_options(db), &copy));
    OK(sdb_sql_open(copy, NULL, &writer));
    OK(sdb_sql_exec(writer, "BEGIN", NULL, NULL));
    DO("BEGIN; SELECT 1 FROM sqlite_schema WHERE 0");
    OK(sdb_kinds_copy_tables(sql, NULL, writer));
    DO("COMMIT");
    OK(sdb_sql_exec(writer, "COMMIT", NULL, NULL));
    OK(sdb_kinds_erase(writer));
    read_folder(to);
    sdb_sql_close(writer);
    OK(sdb_close(copy));
}

/* Writes the keys and values that a binary dump would have. */
static void dump_entries(const char *path)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    FILE *file = fopen(path, "wb");
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    struct clean_dump *dump;

    OK(sdb__clean_dump_open(db, txn, NULL, NULL, NULL, &dump));
    while (sdb_keyspace_next(db, name, name) == SDB_OK) {
        sdb_keyspace *keyspace = kv_keyspace(db, name);
        sdb_txn *reader = txn;
        sdb_slice key, value;
        sdb_cursor *cursor;

        sdb__clean_dump_redirect(dump, &reader, &keyspace);
        OK(sdb_cursor_open(reader, keyspace, NULL, &cursor));
        while (sdb_cursor_next(cursor, &key, &value) == SDB_OK)
            ck_assert((!key.size || fwrite(key.data, key.size, 1, file)) &&
                      (!value.size || fwrite(value.data, value.size, 1, file)));
        sdb_cursor_close(cursor);
    }
    sdb__clean_dump_close(dump);
    sdb_txn_abort(txn);
    ck_assert_int_eq(fclose(file), 0);
}

/* Afterwards the connection is on the copy, unless that is a dump. */
static void read_copy(enum ending ending)
{
    const uint64_t written = kv_stats(db).bytes_written;
    struct kv_folder to;
    char text[512];

    kv_folder_make(&to);
    (void)snprintf(text, sizeof text, "VACUUM INTO '%s'", kv_in(&to, KV_PATH));
    if (ending == INTO_FILE) DO(text);
    if (ending == INTO_MEMORY) save_image(kv_in(&to, KV_PATH));
    if (ending == INTO_DUMP) dump_entries(kv_in(&to, KV_PATH));
    if (ending == INTO_TABLES) copy_tables(&to);
    else read_folder(&to);
    ck_assert_uint_eq(kv_stats(db).bytes_written, written);
    if (ending == INTO_DUMP) {
        kv_folder_remove(&to);
        return;
    }
    end_case();
    folder = to;
    open_connection();
    kv_check_sound(db);
}

static void read_after_ending(enum ending ending)
{
    const bool is_late = ending >= ENABLED_LATE && ending < NEVER;

    if (ending >= INTO_FILE) {
        read_copy(ending);
        return;
    }
    if (ending == AFTER_CRASH) crash();
    if (is_late) {
        close_connection();
        open_connection();
        GIVES("PRAGMA secure_delete = FAST", "2");
    }
    if (ending == BY_CLOSE || ending == LATE_BY_CLOSE) {
        close_connection();
        read_folder(&folder);
        open_connection();
        return;
    }
    if (ending == BY_CLOSE_OF_ONE) {
        sdb_sql *closing = sql;

        OK(sdb_sql_open(db, NULL, &sql));
        sdb_sql_close(closing);
    } else if (ending == BY_ITSELF) {
        make_erasure_due(db);
        DO("PRAGMA user_version = 1");
    } else if (ending == BY_VACUUM) {
        DO("VACUUM");
        ck_assert(!sdb__erasure_is_on(db));
    } else if (ending == BY_CALL || ending == LATE_BY_CALL) {
        OK(sdb_checkpoint(db));
    } else {
        GIVES("PRAGMA wal_checkpoint(TRUNCATE)", "0|0|0");
    }
    read_folder(&folder);
}

static void run_case(const struct secret_case *c, enum ending ending)
{
    unsigned found = 0;

    begin_case();
    create_markers();
    if (ending < ENABLED_LATE) GIVES("PRAGMA secure_delete = ON", "1");
    ck_assert_msg(!*sql_rows(sql, c->store), "%s: %s", c->name, sdb_errmsg());
    GIVES("PRAGMA wal_checkpoint", "0|0|0");
    ck_assert_msg(!*sql_rows(sql, c->remove), "%s: %s", c->name, sdb_errmsg());
    read_after_ending(ending);
    for (unsigned g = 0; g < GROUPS; g++) {
        if (g % 2 || c->removed == ALL_TEXTS) found += has_group(c, g);
        else ck_assert_msg(has_group(c, g), "%s: the search misses group %u", c->name, g);
    }
    ck_assert_msg(ending == NEVER ? found > 0 : found == 0, "%s, ending %d: %u markers are found",
                  c->name, ending, found);
    GIVES("PRAGMA integrity_check", "ok");
    end_case();
}

START_TEST(removed_values_are_gone_from_all_files)
{
    run_case(&cases[_i], NEVER);
    for (unsigned i = 0; i < suite_count(1, ENDINGS); i++)
        run_case(&cases[_i], (enum ending)((i + (unsigned)_i) % ENDINGS));
}
END_TEST

START_TEST(vacuum_and_copies_have_no_removed_values)
{
    enum { WAYS = ALL_ENDINGS - BY_VACUUM };

    for (unsigned i = 0; i < suite_count(2, WAYS); i++)
        run_case(&cases[_i], (enum ending)(BY_VACUUM + (i * 2 + (unsigned)_i) % WAYS));
}
END_TEST

static void note_warning(void *last, const char *message)
{
    (void)snprintf(last, 200, "%s", message);
}

START_TEST(vacuum_warns_of_what_it_cannot_erase)
{
    char warning[200] = "";
    sdb_txn *reader;

    begin_case();
    sdb_sql_on_warning(sql, note_warning, warning);
    DO("CREATE TABLE t AS SELECT printf('%.3000c', '-') || 'sword' || 'fish' AS v");
    OK(sdb_snapshot_make(db, "s"));
    DO("VACUUM");
    ck_assert(strstr(warning, "a named snapshot") && !sdb__erasure_is_on(db));
    OK(sdb_snapshot_drop(db, "s"));
    reader = kv_begin(db, SDB_TXN_READ);
    DO("DELETE FROM t; VACUUM");
    ck_assert(strstr(warning, "an open transaction"));
    sdb_txn_abort(reader);
    make_erasure_due(db);
    DO("PRAGMA user_version = 1");
    read_folder(&folder);
    ck_assert(!folder_has("ordfish", 7) && !sdb__erasure_is_on(db));
    end_case();
}
END_TEST

START_TEST(with_the_setting_a_vacuum_that_cannot_erase_fails)
{
    begin_case();
    GIVES("PRAGMA secure_delete = ON; CREATE TABLE t AS SELECT 'swordfish' AS v", "1");
    OK(sdb_snapshot_make(db, "s"));
    ck_assert(strstr(sql_rows(sql, "DELETE FROM t; VACUUM"), "a named snapshot"));
    OK(sdb_snapshot_drop(db, "s"));
    DO("VACUUM");
    end_case();
}
END_TEST

/* The handle stays open. In round 1, another connection has prepared the transaction. */
START_TEST(a_close_erases_a_prepared_transaction_that_was_rolled_back)
{
    begin_case();
    GIVES("PRAGMA secure_delete = ON", "1");
    GIVES("CREATE TABLE t(v); PRAGMA wal_checkpoint", "0|0|0");
    sdb_sql *first = sql;

    OK(sdb_sql_open(db, NULL, &sql));
    DO("BEGIN; INSERT INTO t VALUES ('sword' || 'fish'); PREPARE TRANSACTION 'p'");
    if (_i) {
        sdb_sql_close(sql);
        OK(sdb_sql_open(db, NULL, &sql));
    }
    DO("ROLLBACK PREPARED 'p'");
    sdb_sql_close(sql);
    sql = first;
    read_folder(&folder);
    ck_assert(!folder_has("ordfish", 7));
    end_case();
}
END_TEST

START_TEST(vacuum_warns_of_the_samples_in_a_dictionary)
{
    const sdb_keyspace_options zstd = {.size = sizeof zstd, .compression = SDB_COMPRESSION_ZSTD};
    char warning[200] = "";
    sdb_keyspace *keyspace;

    begin_case();
    sdb_sql_on_warning(sql, note_warning, warning);
    OK(sdb_keyspace_make(db, "k", &zstd, &keyspace));
    for (unsigned i = 0; i < 20000; i++) {
        char text[80];

        (void)snprintf(text, sizeof text, "user %u lives at %u Example Street", i, i * 7919);
        kv_put_text(keyspace, text, text);
    }
    OK(sdb_keyspace_train(keyspace, 0, 0, NULL, NULL, NULL));
    DO("VACUUM");
    ck_assert(strstr(warning, "a compression dictionary") && !sdb__erasure_is_on(db));
    end_case();
}
END_TEST

START_TEST(vacuum_leaves_only_the_log_of_an_archived_database)
{
    enum { IMAGE_BYTES_MAX = 4 << 20 };
    sdb_options options = {.size = sizeof options};
    struct kv_folder archive;
    char warning[200] = "";

    kv_folder_make(&folder);
    kv_folder_make(&archive);
    options.archive_folder = kv_in(&archive, "archive");
    OK(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    sdb_sql_on_warning(sql, note_warning, warning);
    GIVES("CREATE VIRTUAL TABLE t USING fts5(v); INSERT INTO t VALUES ('swordfish'), ('kept');"
          "PRAGMA wal_checkpoint; DELETE FROM t WHERE rowid = 1; VACUUM", "0|0|0");
    FILE *file = fopen(kv_in(&folder, KV_PATH), "rb");
    char *image = malloc(IMAGE_BYTES_MAX);

    ck_assert(file && image);
    const size_t size = fread(image, 1, IMAGE_BYTES_MAX, file);

    ck_assert(size < IMAGE_BYTES_MAX && fclose(file) == 0 && !*warning);
    ck_assert(memmem(image, size, "kept", 4) && !memmem(image, size, "ordfish", 7));
    free(image);
    end_case();
    kv_folder_remove(&archive);
}
END_TEST

START_TEST(the_pragma_opens_the_models_for_sdb_checkpoint)
{
    for (unsigned i = 0; i < CASES; i++)
        if (strcmp(cases[i].name, "fulltext") == 0 || strcmp(cases[i].name, "column") == 0)
            run_case(&cases[i], LATE_BY_CALL);
}
END_TEST

/* Releases up to 0.4.0 kept a series registered when compaction deleted its last chunk. */
START_TEST(a_series_without_chunks_loses_its_tags)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "", after[sizeof name] = "";

    begin_case();
    DO("CREATE TABLE t(time TIMESTAMP, tag TEXT, v REAL) ENGINE = SERIES; INSERT INTO t SELECT "
       "'2026-01-01', 'swordfish' || value, 1 FROM generate_series(1, 300); VACUUM");
    for (; sdb_keyspace_next(db, after, name) == SDB_OK; memcpy(after, name, sizeof name)) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
        sdb_slice value;

        if (sdb_get(txn, kv_keyspace(db, name), TEXT("A"), &value) == SDB_OK)
            OK(sdb_del_range(txn, kv_keyspace(db, name), &(sdb_range){.prefix = TEXT("C")}));
        OK(sdb_txn_commit(txn));
    }
    DO("INSERT INTO t VALUES ('2026-01-02', 'kept', 2)");
    OK(sdb_kinds_vacuum(sql));
    GIVES("SELECT series, row_count FROM series_stat('t')", "301|1");
    GIVES("PRAGMA secure_delete = ON; PRAGMA wal_checkpoint; SELECT tag FROM t;"
          "SELECT series FROM series_stat('t'); PRAGMA integrity_check", "1;0|0|0;kept;1;ok");
    read_folder(&folder);
    ck_assert(!folder_has("ordfish", 7));
    end_case();
}
END_TEST

/* Copies the end of the first value with that prefix in the one keyspace that has one. */
static void read_index_value(char prefix, uint8_t out[MARKER_SIZE])
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "", after[sizeof name];
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_slice key, value = {NULL, 0};

    while (value.size < MARKER_SIZE) {
        sdb_cursor *cursor;

        memcpy(after, name, sizeof name);
        OK(sdb_keyspace_next(db, after, name));
        OK(sdb_cursor_open(txn, kv_keyspace(db, name), &(sdb_range){.prefix = {&prefix, 1}},
                           &cursor));
        if (sdb_cursor_next(cursor, &key, &value) != SDB_OK) value.size = 0;
        if (value.size >= MARKER_SIZE)
            memcpy(out, (const uint8_t *)value.data + value.size - MARKER_SIZE, MARKER_SIZE);
        sdb_cursor_close(cursor);
    }
    sdb_txn_abort(txn);
}

/* The first vector of an index also becomes its first centroid. */
START_TEST(a_vector_leaves_neither_code_nor_centroid)
{
    static const enum ending endings[] = {NEVER,     BY_PRAGMA,   ENABLED_LATE, BY_VACUUM,
                                          INTO_FILE, INTO_TABLES, INTO_DUMP};
    uint8_t code[MARKER_SIZE], centroid[MARKER_SIZE];

    begin_case();
    if (_i == 1) GIVES("PRAGMA secure_delete = ON", "1");
    DO("CREATE TABLE t(v VECTOR(64)) STRICT;"
       "CREATE INDEX a ON t USING vector(v) WITH (codes = 'stored');"
       "INSERT INTO t SELECT (SELECT json_group_array(sin(value * value * r.value)) FROM "
       "generate_series(1, 64)) FROM generate_series(1, 9) AS r");
    OK(sdb_kinds_vacuum(sql));
    read_index_value('e', code);
    read_index_value('c', centroid);
    GIVES("DELETE FROM t WHERE rowid = 1; PRAGMA wal_checkpoint; PRAGMA integrity_check",
          "0|0|0;ok");
    if (_i > 1) OK(sdb_kinds_vacuum(sql)); /* which merges the deletion, and keeps the centroid */
    read_after_ending(endings[_i]);
    ck_assert(folder_has(code, sizeof code) == !_i && folder_has(centroid, sizeof centroid) == !_i);
    GIVES("PRAGMA integrity_check", "ok");
    end_case();
}
END_TEST

START_TEST(each_database_has_its_level)
{
    char text[512], marker[MARKER_SIZE + 1];

    begin_case();
    GIVES("PRAGMA secure_delete; PRAGMA secure_delete = 2; PRAGMA secure_delete = fast", "0;1;2");
    (void)snprintf(text, sizeof text, "ATTACH '%s' AS a", kv_in(&folder, "a.sdb"));
    DO(text);
    GIVES("PRAGMA a.secure_delete; PRAGMA main.secure_delete = OFF; PRAGMA a.secure_delete;"
          "SELECT * FROM pragma_secure_delete", "2;0;2;0");
    make_marker(1, marker);
    (void)snprintf(text, sizeof text, "CREATE VIRTUAL TABLE a.t USING fts5(v); INSERT INTO t "
                   "VALUES('%s'); PRAGMA wal_checkpoint; DELETE FROM t; DETACH a", marker);
    GIVES(text, "0|0|0");
    read_folder(&folder);
    ck_assert(!folder_has_marker(1));
    BALKS("PRAGMA a.secure_delete = ON", "unknown database a");
    end_case();
}
END_TEST

START_TEST(a_delayed_erasure_is_busy)
{
    sdb_txn *reader;

    begin_case();
    GIVES("PRAGMA secure_delete = ON; CREATE TABLE t AS SELECT 1", "1");
    reader = kv_begin(db, SDB_TXN_READ);
    GIVES("DELETE FROM t; PRAGMA wal_checkpoint", "1|0|0");
    sdb_txn_abort(reader);
    GIVES("PRAGMA wal_checkpoint", "0|0|0");
    end_case();
}
END_TEST

START_TEST(the_fts5_setting_needs_no_pragma)
{
    static const char *const removals[] = {
        "DELETE FROM t WHERE rowid = 1", "UPDATE t SET v = 'x' WHERE rowid = 1",
        "REPLACE INTO t(rowid, v) VALUES (1, 'x')"};

    begin_case();
    DO("CREATE VIRTUAL TABLE t USING fts5(v); INSERT INTO t(t, rank) VALUES ('secure-delete', 1)");
    GIVES("PRAGMA secure_delete = OFF; INSERT INTO t VALUES ('swordfish'), ('kept');"
          "PRAGMA wal_checkpoint; PRAGMA secure_delete", "0;0|0|0;0");
    read_folder(&folder);
    ck_assert(folder_has("ordfish", 7));
    DO(removals[_i]);
    GIVES("PRAGMA wal_checkpoint; PRAGMA secure_delete", "0|0|0;1");
    read_folder(&folder);
    ck_assert(!folder_has("ordfish", 7));
    end_case();
}
END_TEST

START_TEST(a_replicated_database_refuses_it)
{
    sdb_replication *replication;
    char text[512];

    begin_case();
    OK(sdb_replication_open(db, NULL, &replication));
    (void)snprintf(text, sizeof text, "ATTACH '%s' AS a", kv_in(&folder, "a.sdb"));
    DO(text);
    ck_assert(strstr(sql_rows(sql, "PRAGMA secure_delete = ON"), "is replicated"));
    ck_assert(strstr(sql_rows(sql, "PRAGMA a.secure_delete = enabled"), "must be ON or OFF"));
    ck_assert(strstr(sql_rows(sql, "PRAGMA foreign_keys = enabled"), "must be ON or OFF"));
    ck_assert(strstr(sql_rows(sql, "PRAGMA query_only = enabled"), "must be ON or OFF"));
    GIVES("PRAGMA secure_delete; PRAGMA a.secure_delete; PRAGMA a.secure_delete = ON;"
          "PRAGMA wal_checkpoint", "0;0;1;0|0|0");
    sdb_replication_close(replication);
    end_case();
}
END_TEST

START_TEST(replication_that_begins_later_delays_the_erasure)
{
    sdb_replication *replication;

    begin_case();
    GIVES("PRAGMA secure_delete = ON; CREATE TABLE t AS SELECT 1; DELETE FROM t", "1");
    OK(sdb_replication_open(db, NULL, &replication));
    GIVES("PRAGMA wal_checkpoint; PRAGMA secure_delete = OFF; PRAGMA wal_checkpoint",
          "1|0|0;0;0|0|0");
    sdb_replication_close(replication);
    end_case();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("secure_delete");
    TCase *tests = tcase_create("secure_delete");

    tcase_set_timeout(tests, 120);
    tcase_add_loop_test(tests, removed_values_are_gone_from_all_files, 0, CASES);
    tcase_add_loop_test(tests, a_vector_leaves_neither_code_nor_centroid, 0, 7);
    tcase_add_loop_test(tests, vacuum_and_copies_have_no_removed_values, 0, CASES);
    tcase_add_test(tests, vacuum_warns_of_the_samples_in_a_dictionary);
    tcase_add_test(tests, vacuum_leaves_only_the_log_of_an_archived_database);
    tcase_add_test(tests, vacuum_warns_of_what_it_cannot_erase);
    tcase_add_loop_test(tests, the_fts5_setting_needs_no_pragma, 0, 3);
    tcase_add_loop_test(tests, a_close_erases_a_prepared_transaction_that_was_rolled_back, 0, 2);
    tcase_add_test(tests, with_the_setting_a_vacuum_that_cannot_erase_fails);
    tcase_add_test(tests, each_database_has_its_level);
    tcase_add_test(tests, a_delayed_erasure_is_busy);
    tcase_add_test(tests, the_pragma_opens_the_models_for_sdb_checkpoint);
    tcase_add_test(tests, a_series_without_chunks_loses_its_tags);
    tcase_add_test(tests, a_replicated_database_refuses_it);
    tcase_add_test(tests, replication_that_begins_later_delays_the_erasure);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
