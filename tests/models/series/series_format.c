/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_format.c: the stored form of docs/format/series.md, and damage to it.
 *
 * format1.txt and format2.txt have a key and a value on each line, in hexadecimal. Every later
 * release must read them. SERIES_GOLDEN=path and SERIES_GOLDEN_2=path write such files.
 */
#include "engine/base/clock.h"
#include "tests/models/series/series_test.h"

#define SCHEMA                                                                                     \
    "CREATE TABLE t(time TIMESTAMP, host TEXT, dc TEXT, walk REAL, near REAL, wave REAL, "         \
    "spike INTEGER, noise INTEGER) ENGINE = SERIES(partition = '1d');"                             \
    "CREATE VIRTUAL TABLE r USING series_rollup(t, '12h');"

/* Between them, the columns use every encoding. The last changes stay pending. */
#define CHANGES(table)                                                                             \
    "WITH RECURSIVE n(i) AS (VALUES (0) UNION ALL SELECT i + 1 FROM n WHERE i < 99) "              \
    "INSERT INTO " table " SELECT datetime(i * 900 + i % 3, 'unixepoch'), 'a', 'x', "              \
    "(i * i / 37 + (i % 5 = 0)) / 10.0, i % 13 * 0.1, iif(i % 4, NULL, 1.0 / (i + 3)), "           \
    "iif(i = 50, 99999, i % 40 = 0), i * 7919 % 256 FROM n; SELECT series_compact();"              \
    "INSERT INTO " table " VALUES ('1970-01-03 00:00:00', NULL, 'y', 1, 2, 3, 4, 5);"              \
    "DELETE FROM " table " WHERE spike = 1"

enum { LINE_MAX_SIZE = 4096 };


static int golden_version = 1;
static sdb_keyspace *table_keyspace(void)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "";
    sdb_keyspace *keyspace = NULL;
    size_t size;

    do {
        MUST(sdb_keyspace_next(db, name, name));
        keyspace = kv_keyspace(db, name);
    } while (sdb_get_copy(keyspace, TEXT("A"), (char[256]){0}, 256, &size) != SDB_OK);
    return keyspace;
}

static void write_golden(const char *path)
{
    sdb_keyspace *keyspace = table_keyspace();
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    FILE *file = fopen(path, "w");
    sdb_slice entry[2];
    sdb_cursor *cursor;

    ck_assert_ptr_nonnull(file);
    MUST(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    while (sdb_cursor_next(cursor, &entry[0], &entry[1]) == SDB_OK)
        for (int part = 0; part < 2; part++) {
            for (size_t i = 0; i < entry[part].size; i++)
                (void)fprintf(file, "%02x", ((const uint8_t *)entry[part].data)[i]);
            (void)fputc(part ? '\n' : ':', file);
        }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    ck_assert_int_eq(fclose(file), 0);
}

static size_t from_hex(const char *text, uint8_t *to)
{
    size_t size = 0;

    for (; *text != ':' && *text != '\n'; text += 2)
        to[size++] = (uint8_t)strtoul((char[]){text[0], text[1], 0}, NULL, 16);
    return size;
}

/* Replaces the table's data. Line `damaged` is left out, or with `random`, has a byte changed. */
static unsigned load_golden(sdb_keyspace *keyspace, unsigned damaged, uint64_t *random)
{
    const char *top = getenv("srcdir");
    uint8_t key[LINE_MAX_SIZE], value[LINE_MAX_SIZE];
    char line[LINE_MAX_SIZE];
    unsigned count = 0;
    FILE *file;

    (void)snprintf(line, sizeof line, "%s/tests/models/series/format%d.txt", top ? top : ".",
                   golden_version);
    file = fopen(line, "r");
    ck_assert_ptr_nonnull(file);
    MUST(sdb_del_range(NULL, keyspace, NULL));
    while (fgets(line, sizeof line, file)) {
        const size_t key_size = from_hex(line, key), size = from_hex(strchr(line, ':') + 1, value);

        if (++count == damaged && !random) continue;
        if (count == damaged) {
            const size_t at = random_below(random, key_size + size);

            *(at < key_size ? &key[at] : &value[at - key_size]) ^= 1 << random_below(random, 8);
        }
        MUST(sdb_put(NULL, keyspace, (sdb_slice){key, key_size}, (sdb_slice){value, size}));
    }
    (void)fclose(file);
    series_reopen();
    return count;
}

START_TEST(format_1_is_read)
{
    const char *golden = getenv("SERIES_GOLDEN");

    RUN(SCHEMA "CREATE TABLE plain AS SELECT * FROM t");
    if (golden) {
        ROWS_ARE(CHANGES("t"), "NULL");
        write_golden(golden);
    }
    ROWS_ARE(CHANGES("plain"), "NULL");
    (void)load_golden(table_keyspace(), 0, NULL);
    for (int compacted = 0; compacted < 2; compacted++)
        ROWS_ARE("SELECT count(*) FROM t; SELECT * FROM plain EXCEPT SELECT * FROM t;"
                 "SELECT row_count, spike_sum FROM r WHERE dc = 'x';"
                 "VACUUM; PRAGMA integrity_check",
                 "98;46|0;47|99999;4|0;ok");
    MUST(sdb_put(NULL, table_keyspace(), TEXT("A"), TEXT("\3")));
    FAILS("SELECT * FROM t", "format version 3");
}
END_TEST

START_TEST(format_2_is_read)
{
    const char *golden = getenv("SERIES_GOLDEN_2");

    RUN("CREATE TABLE t(time TIMESTAMP, id INT, at REAL, gone INT, s TEXT, v REAL, "
        "PRIMARY KEY(id, at, time)) ENGINE = SERIES(duplicates = last)");
    if (golden)
        RUN("INSERT INTO t SELECT datetime(value, 'unixepoch'), -7, 0.5, 9, "
            "nullif('s' || (value % 3), 's0'), value FROM generate_series(1, 4); VACUUM");
    RUN("ALTER TABLE t DROP COLUMN gone");
    if (golden) {
        RUN("INSERT INTO t VALUES ('1970-01-01 00:00:02', -7, 0.5, '', NULL)");
        write_golden(golden);
    }
    golden_version = 2;
    (void)load_golden(table_keyspace(), 0, NULL);
    golden_version = 1;
    for (int compacted = 0; compacted < 2; compacted++)
        ROWS_ARE("SELECT DISTINCT id, at FROM t; SELECT quote(s), v FROM t;"
                 "VACUUM; PRAGMA integrity_check", "-7|0.5;'s1'|1.0;''|2.0;NULL|3.0;'s1'|4.0;ok");
}
END_TEST
START_TEST(damage_is_reported_and_the_table_can_be_dropped)
{
    uint64_t random = suite_seed("series_format", 1);
    unsigned lines, noticed = 0;
    char name[SDB_KEYSPACE_NAME_MAX + 1];

    RUN(SCHEMA);
    (void)snprintf(name, sizeof name, "%s", sdb_keyspace_name(table_keyspace()));
    lines = load_golden(table_keyspace(), 0, NULL);
    for (unsigned round = 0, rounds = suite_count(3, 120) * lines; round < rounds; round++) {
        static const char *const statements[] = {
            "SELECT * FROM t WHERE dc = 'x'", "SELECT * FROM r", "SELECT sum(walk) FROM t",
            "SELECT * FROM t ORDER BY time DESC LIMIT 1", "SELECT series_compact()"};

        (void)load_golden(kv_keyspace(db, name), 1 + round % lines, round < lines ? NULL : &random);
        noticed += strcmp(sql_rows(sql, "PRAGMA integrity_check"), "ok") != 0;
        for (size_t i = 0; i < sizeof statements / sizeof *statements; i++) {
            const sdb_status status = sdb_sql_exec(sql, statements[i], NULL, NULL);

            ck_assert(status == SDB_OK || status == SDB_CORRUPT || status == SDB_INVALID);
        }
    }
    ck_assert_uint_gt(noticed, lines);
    (void)load_golden(kv_keyspace(db, name), 1, NULL);
    FAILS("SELECT * FROM t", "settings are missing");
    RUN("DROP TABLE r; DROP TABLE t");
}
END_TEST

void add_format_tests(Suite *suite)
{
    TCase *cases = series_case(suite, "format");

    tcase_add_test(cases, format_1_is_read);
    tcase_add_test(cases, format_2_is_read);
    tcase_add_test(cases, damage_is_reported_and_the_table_can_be_dropped);
}
