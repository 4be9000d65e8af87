/* SPDX-License-Identifier: Apache-2.0 */
/*
 * column_format.c: pins docs/format/column.md, and damages stored tables.
 *
 * formatN.txt has a line for each key of a column table: the key and its value, in hexadecimal.
 * GOLDEN_OUTPUT=path writes the newest instead of reading it; add one for each format version.
 */
#include "engine/base/ascii.h"
#include "engine/base/mem.h"
#include "tests/models/column/column_tests.h"

/* Fills a table so that it has every kind of segment and every encoding, gaps, and deltas. */
static void fill_table(const char *name, const char *engine)
{
    expect_rows(sql, format("CREATE TABLE %s(a, b, c, d, e, f, g, h, i, j, k, l, m, old) %s", name,
                            engine), "");
    expect_rows(sql, format("%s INSERT INTO %s SELECT 7, nullif(i * 7 %% 5, 0), i * 60, i / 300, "
                            "(i %% 3) << 40, iif(i = 9, 1e300, i / 4.0), iif(i %% 2, 0.5, 1), "
                            "(i / 600 + 1) / 3.0, date('2026-01-01', (i / 100) || ' days'), "
                            "datetime(i, 'unixepoch'), 'tag ' || (i %% 2), "
                            "'the page number ' || i, iif(i %% 500, 1, x'00ff'), 0 FROM n",
                            NUMBERS(1100), name), "");
    expect_rows(sql, format("DELETE FROM %s WHERE rowid = 5; VACUUM; ALTER TABLE %s DROP old;"
                            "ALTER TABLE %s ADD z DEFAULT 'z'; DELETE FROM %s WHERE rowid = 6;"
                            "UPDATE %s SET a = -2.5 WHERE rowid = 7; UPDATE %s SET b = 'b' WHERE "
                            "rowid = 7; INSERT INTO %s(a, z) VALUES (-1, x'')",
                            name, name, name, name, name, name, name), "");
}

/* The same for what format 2 adds. */
static void fill_coded_table(const char *name, const char *engine)
{
    expect_rows(sql, format("CREATE TABLE %s(a INT, c DECIMAL(9, 2), d DECIMAL(30, 0), "
                            "e TIMESTAMP, f TIMESTAMPTZ) STRICT%s", name, engine), "");
    expect_rows(sql, format("%s INSERT INTO %s SELECT i, nullif(i - 300, 7) * 0.25, i %% 7, "
                            "strftime('%%Y-%%m-%%d %%H:%%M:%%f', i * 1.5, 'unixepoch'), "
                            "datetime(i, 'unixepoch') FROM n", NUMBERS(600), name), "");
    expect_rows(sql, format("UPDATE %s SET c = 9999 WHERE rowid = 70", name), "");
}

static void write_golden(sdb_keyspace *keyspace, FILE *file)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_slice entry[2];
    sdb_cursor *cursor;

    OK(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    while (sdb_cursor_next(cursor, &entry[0], &entry[1]) == SDB_OK) {
        for (int part = 0; part < 2; part++) {
            for (size_t i = 0; i < entry[part].size; i++)
                (void)fprintf(file, "%02x", ((const uint8_t *)entry[part].data)[i]);
            (void)fputc(part ? '\n' : '=', file);
        }
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
}

static void read_golden(sdb_keyspace *keyspace, FILE *file)
{
    static uint8_t bytes[16 * KIB];
    size_t size = 0, key_size = 0;

    OK(sdb_del_range(NULL, keyspace, NULL));
    for (int c; (c = fgetc(file)) != EOF;) {
        if (c == '=') {
            key_size = size;
        } else if (c == '\n') {
            OK(sdb_put(NULL, keyspace, (sdb_slice){bytes, key_size},
                       (sdb_slice){bytes + key_size, size - key_size}));
            size = 0;
        } else if (size < sizeof bytes) {
            bytes[size++] = (uint8_t)(ascii_hex_value(c) * 16 + ascii_hex_value(fgetc(file)));
        }
    }
}

START_TEST(each_format_can_be_read_and_changed)
{
    const char *output = _i == 2 ? getenv("GOLDEN_OUTPUT") : NULL, *top = getenv("srcdir");
    void (*fill)(const char *, const char *) = _i == 1 ? fill_table : fill_coded_table;
    FILE *file =
        output ? fopen(output, "w")
               : fopen(format("%s/tests/models/column/format%d.txt", top ? top : ".", _i), "r");

    ck_assert_ptr_nonnull(file);
    fill("r", "");
    fill("c", _i == 1 ? "ENGINE = COLUMN" : ", ENGINE = COLUMN");
    (output ? write_golden : read_golden)(keyspace_of("c"), file);
    ck_assert_int_eq(fclose(file), 0);
    reopen_database();
    for (int changed = 0; changed < 2; changed++) {
        expect_rows(sql, "PRAGMA integrity_check", "ok");
        ck_assert(query_digest(sql, "SELECT rowid, * FROM c") ==
                  query_digest(sql, "SELECT rowid, * FROM r"));
        expect_rows(sql, "UPDATE r SET c = 0 WHERE rowid < 9; INSERT INTO r(a) VALUES (1);"
                         "UPDATE c SET c = 0 WHERE rowid < 9; INSERT INTO c(a) VALUES (1); VACUUM",
                    "");
    }
}
END_TEST

static unsigned stored_format(void)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_slice layout;
    unsigned number;

    OK(sdb_get(txn, keyspace_of("c"), TEXT("m"), &layout));
    number = *(const uint8_t *)layout.data;
    sdb_txn_abort(txn);
    return number;
}

START_TEST(a_new_table_has_format_2)
{
    expect_rows(sql, "CREATE TABLE c(a TEXT, b DATE) STRICT, ENGINE = COLUMN", "");
    ck_assert_uint_eq(stored_format(), 2);
}
END_TEST

/* Without its segments, a group can only be skipped. An update widens its zone map. */
START_TEST(zone_maps_skip_decimals_and_timestamps)
{
    fill_coded_table("c", ", ENGINE = COLUMN");
    OK(sdb_del_range(NULL, keyspace_of("c"), &(sdb_range){.prefix = TEXT("s")}));
    reopen_database();
    expect_rows(sql, "SELECT count(*) FROM c WHERE c < -74.75 OR c > 9999 OR d IN (7, 10)", "0");
    expect_rows(sql, "SELECT count(*) FROM c WHERE e > '1970-01-01 00:15' OR f < '1969'", "0");
    expect_error(sql, "SELECT count(*) FROM c WHERE c <= -74.5", "missing or corrupt segment");
    expect_error(sql, "SELECT count(*) FROM c WHERE c >= 9999", "missing or corrupt segment");
}
END_TEST

START_TEST(a_newer_format_is_refused)
{
    expect_rows(sql, "CREATE TABLE c(a) ENGINE = COLUMN", "");
    OK(sdb_put(NULL, keyspace_of("c"), TEXT("m"), TEXT("\3")));
    expect_error(sql, "SELECT * FROM c", "format 3");
    expect_error(sql, "INSERT INTO c VALUES (1)", "format 3");
    expect_rows(sql, "DROP TABLE c", "");
}
END_TEST

/* Each key in turn is cut short. The check must report it, and the table can still be dropped. */
START_TEST(damage_is_reported)
{
    struct buffer key = {0}, value = {0};
    unsigned damaged = 0;

    fill_table("c", "ENGINE = COLUMN");
    for (sdb_status status = SDB_OK; status == SDB_OK;) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
        sdb_slice found, stored;
        sdb_cursor *cursor;

        OK(sdb__buffer_append(&sdb__mem_default, &key, "", 1));
        OK(sdb_cursor_open(txn, keyspace_of("c"), NULL, &cursor));
        status = sdb_cursor_seek(cursor, (sdb_slice){key.data, key.size}, &found, &stored);
        key.size = value.size = 0;
        if (status == SDB_OK) {
            OK(sdb__buffer_append(&sdb__mem_default, &key, found.data, found.size));
            OK(sdb__buffer_append(&sdb__mem_default, &value, stored.data, stored.size));
        }
        sdb_cursor_close(cursor);
        sdb_txn_abort(txn);
        if (!value.size) continue;
        found = (sdb_slice){key.data, key.size};
        OK(sdb_put(NULL, keyspace_of("c"), found, (sdb_slice){value.data, value.size - 1}));
        ck_assert_ptr_nonnull(strstr(sql_rows(sql, "PRAGMA quick_check"), "corrupt"));
        OK(sdb_put(NULL, keyspace_of("c"), found, (sdb_slice){value.data, value.size}));
        damaged++;
    }
    ck_assert_uint_gt(damaged, 15);
    OK(sdb_put(NULL, keyspace_of("c"), TEXT("s"), TEXT("")));
    ck_assert_ptr_nonnull(strstr(sql_rows(sql, "PRAGMA quick_check"), "segments and descriptors"));
    OK(sdb_del_range(NULL, keyspace_of("c"), &(sdb_range){.prefix = TEXT("s")}));
    reopen_database();
    expect_error(sql, "SELECT sum(c) FROM c", "missing or corrupt segment");
    expect_rows(sql, "DROP TABLE c", "");
    sdb__buffer_done(&sdb__mem_default, &key);
    sdb__buffer_done(&sdb__mem_default, &value);
}
END_TEST

void add_format_cases(Suite *suite)
{
    TCase *cases = new_case(suite, "format");

    tcase_add_loop_test(cases, each_format_can_be_read_and_changed, 1, 3);
    tcase_add_test(cases, a_new_table_has_format_2);
    tcase_add_test(cases, zone_maps_skip_decimals_and_timestamps);
    tcase_add_test(cases, a_newer_format_is_refused);
    tcase_add_test(cases, damage_is_reported);
}
