/* SPDX-License-Identifier: Apache-2.0 */
/*
 * spatial_format.c: the part of test_spatial_sql that pins docs/format/geo.md.
 *
 * format1.txt has the keys and values of three keyspaces in hexadecimal, one pair to a line. They
 * replace the contents of new, empty ones, which must then answer queries and take writes.
 * GOLDEN_OUTPUT=path writes such a file instead; add one for each new format version.
 */
#include "engine/base/ascii.h"
#include "index/geo/spatial/rtree.h"
#include "tests/models/geo/spatial/spatial_sql.h"

static const char *const names[] = {"r", "i", "q"};

static const char schema[] =
    "CREATE VIRTUAL TABLE r USING rtree_i32(id, x0, x1, +note);"
    "CREATE TABLE t(id INTEGER PRIMARY KEY, g);"
    "CREATE INDEX i ON t USING spatial(g);"
    "CREATE INDEX q ON t USING quadtree(g) WITH (max_x = 20) WHERE id < 4";

/* The tree of i gets two levels, and a delta with a tombstone and an inline tree. */
static const char table_rows[] =
    "WITH RECURSIVE n(i) AS (VALUES (-1) UNION ALL SELECT i + 1 FROM n WHERE i < 170) "
    "INSERT INTO t SELECT i, iif(i, ST_Point(i / 10.0, -i % 7), NULL) FROM n;"
    "UPDATE t SET g = 'LINESTRING(-50 0, -40 0)' WHERE id = 100";

static const char rtree_rows[] =
    "INSERT INTO r VALUES (-5, -2147483648, 3, 'low'), (1 << 40, 3, 9, 2.5), (7, 0, 0, NULL);"
    "DELETE FROM r WHERE id = 7";

static void write_hex(FILE *file, sdb_slice bytes, char end)
{
    for (size_t i = 0; i < bytes.size; i++)
        (void)fprintf(file, "%02x", ((const uint8_t *)bytes.data)[i]);
    (void)fputc(end, file);
}

static void write_golden(sdb_db *db, const char *path)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    FILE *file = fopen(path, "w");

    ck_assert_ptr_nonnull(file);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        sdb_cursor *cursor;
        sdb_slice key, value;

        OK(sdb_cursor_open(txn, keyspace_of(db, names[i]), NULL, &cursor));
        while (sdb_cursor_next(cursor, &key, &value) == SDB_OK) {
            (void)fprintf(file, "%s ", names[i]);
            write_hex(file, key, '=');
            write_hex(file, value, '\n');
        }
        sdb_cursor_close(cursor);
    }
    sdb_txn_abort(txn);
    ck_assert_int_eq(fclose(file), 0);
}

/* Decodes in place. */
static sdb_slice read_hex(char *text)
{
    size_t size = 0;

    for (; ascii_is_xdigit(text[2 * size]); size++)
        text[size] =
            (char)(ascii_hex_value(text[2 * size]) * 16 + ascii_hex_value(text[2 * size + 1]));
    return (sdb_slice){text, size};
}

static void load_golden(sdb_db *db)
{
    const char *top = getenv("srcdir");
    FILE *file = fopen(format("%s/tests/models/geo/spatial/format1.txt", top ? top : "."), "r");
    static char line[4 * RTREE_NODE_BYTES_MAX];

    ck_assert_ptr_nonnull(file);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        OK(sdb_del_range(NULL, keyspace_of(db, names[i]), NULL));
    while (fgets(line, sizeof line, file)) {
        sdb_slice value = read_hex(strchr(line, '=') + 1), key = read_hex(line + 2);

        line[1] = '\0';
        OK(sdb_put(NULL, keyspace_of(db, line), key, value));
    }
    ck_assert_int_eq(fclose(file), 0);
}

START_TEST(format_1_can_be_read_and_changed)
{
    sdb_options options = kv_options(4096);
    const char *output = getenv("GOLDEN_OUTPUT");
    struct io *disk = kv_disk(1);
    sdb_db *db = kv_open(disk, &options);
    sdb_sql *sql;

    OK(sdb_sql_open(db, NULL, &sql));
    DO(schema);
    DO(table_rows);
    if (output) DO(rtree_rows);
    sdb_sql_close(sql);
    if (output) write_golden(db, output);
    else load_golden(db);
    db = kv_reopen(disk, &options, db);
    OK(sdb_sql_open(db, NULL, &sql));
    GIVES("PRAGMA integrity_check", "ok");
    GIVES("SELECT * FROM r WHERE x1 >= 0 ORDER BY id",
          "-5|-2147483648|3|low;1099511627776|3|9|2.5");
    GIVES("SELECT id FROM t INDEXED BY i ORDER BY ST_Distance(g, 'POINT(-99 0)') NULLS FIRST "
          "LIMIT 3", "0;100;-1");
    GIVES("SELECT id FROM t INDEXED BY q WHERE id < 4 AND ST_Intersects(g, 'POINT(0.2 -2)')", "2");
    GIVES("DELETE FROM t WHERE id % 2; UPDATE r SET x1 = 99; PRAGMA integrity_check", "ok");
    sdb_sql_close(sql);
    OK(sdb_close(db));
    sdb__io_free(disk);
}
END_TEST

void add_format_cases(Suite *suite)
{
    TCase *cases = tcase_create("format");

    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, format_1_can_be_read_and_changed);
    suite_add_tcase(suite, cases);
}
