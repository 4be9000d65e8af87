/* SPDX-License-Identifier: Apache-2.0 */
/* test_collations.c: a column whose own collation does what NOCASE does gives the same. */
#include <ctype.h>
#include <stdlib.h>
#include <sdb/function.h>

#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/schema_entry.h"
#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

#define ROWS "('b'), ('A'), ('a'), ('C'), ('B'), (NULL), (7), (x'41'), ('')"

static unsigned fold_calls;

static sdb_status fold(sdb_call *call)
{
    sdb_slice text = sdb_arg_text(call, 0);
    char folded[8];

    ck_assert(sdb_arg_type(call, 0) == SDB_TEXT && text.size <= sizeof folded);
    for (size_t i = 0; i < text.size; i++)
        folded[i] = (char)tolower(((const uint8_t *)text.data)[i]);
    fold_calls++;
    sdb_give_blob(call, folded, text.size);
    return SDB_OK;
}

static void define(sdb_call_fn fn)
{
    OK(sdb_sql_define(sql, &(sdb_function){.size = sizeof(sdb_function), .name = "collate fold",
                                           .args = 1, .flags = SDB_FUNCTION_PURE, .each = fn}));
}

static void setup(void)
{
    open_memory();
    define(fold);
    DO("CREATE TABLE t(s COLLATE fold CHECK (s <> 'no')); INSERT INTO t VALUES" ROWS ";"
       "CREATE INDEX i ON t(s COLLATE BINARY)");
}

START_TEST(it_holds_wherever_texts_are_compared)
{
    static const char *const queries[] = {
        "SELECT s FROM t ORDER BY s DESC", "SELECT DISTINCT s FROM t",
        "SELECT s FROM t WHERE s = 'a' OR s = 'c'", "SELECT s FROM t WHERE s IN ('b', 'c')",
        "SELECT s, count(*) FROM t GROUP BY s HAVING s > 'a'",
        "SELECT count(DISTINCT s), max(s), group_concat(s ORDER BY s) FROM t WHERE s < 'x'",
        "SELECT nullif(s, 'a'), min(s, 'b'), CASE s WHEN 'c' THEN 1 END, 'a' IS +s FROM t",
        "SELECT count(*) FROM t JOIN t u USING(s)", "SELECT s FROM t EXCEPT SELECT 'c' ORDER BY 1",
        "SELECT 'c' IN (SELECT s FROM t), ('c', NULL) IN (SELECT s, 1 FROM t WHERE s NOTNULL)",
        "SELECT rank() OVER (ORDER BY s), count(*) OVER (PARTITION BY s) FROM t",
        "SELECT * FROM (SELECT s FROM t LIMIT 9) WHERE s BETWEEN 'B' AND 'c'",
        "SELECT s FROM t WHERE s = 'a' COLLATE BINARY"};

    for (unsigned i = 0; i < sizeof queries / sizeof *queries; i++) {
        char *own = strdup(sql_rows(sql, queries[i]));

        ck_assert_msg(!strstr(own, "SDB_"), "%s", own);
        DO("CREATE TEMP TABLE t(s COLLATE NOCASE); INSERT INTO t VALUES" ROWS);
        GIVES(queries[i], own);
        DO("DROP TABLE temp.t");
        free(own);
    }
    BALKS("INSERT INTO t VALUES('NO')", "CHECK");
}
END_TEST

START_TEST(who_lacks_it_reads_but_does_not_compare)
{
    define(NULL);
    BALKS("SELECT s FROM t ORDER BY s", "no such collation sequence: fold");
    sdb_sql_close(sql);
    OK(sdb_sql_open(db, NULL, &sql));
    GIVES("SELECT s, length(s) FROM t LIMIT 1", "b|1");
    BALKS("SELECT s FROM t WHERE s = 'a'", "no such collation sequence: fold");
    BALKS("CREATE TABLE u(s COLLATE fold)", "no such collation sequence: fold");
    BALKS("ALTER TABLE t ADD z COLLATE fold", "no such collation sequence: fold");
    define(fold);
    GIVES("ALTER TABLE t ADD z COLLATE fold DEFAULT 'c'; SELECT s FROM t WHERE z = s", "C");
}
END_TEST

/* Runs a statement on table o and on its twin n, which has NOCASE. "@" stands for the table. */
static void expect_same_as_nocase(const char *pattern)
{
    char *results[2];

    for (int i = 0; i < 2; i++) {
        char *text = strdup(pattern);

        for (char *at = text; (at = strchr(at, '@'));) *at = "on"[i];
        results[i] = strdup(sql_rows(sql, text));
        free(text);
    }
    ck_assert_msg(strcmp(results[0], results[1]) == 0, "%s: %.300s, expected %.300s", pattern,
                  results[0], results[1]);
    free(results[0]);
    free(results[1]);
}

static void random_literal(unsigned *seed, char out[16])
{
    static const char *const others[] = {"NULL", "5", "x'61'", "''"};
    const int n = rand_r(seed);

    if (n % 16 == 0)
        (void)snprintf(out, 16, "%s", others[n / 16 % 4]);
    else
        (void)snprintf(out, 16, "'%c%c'", "aAbBcCdD"[n / 16 % 8], "aAbBcCdD"[n / 128 % 8]);
}

static const char *const key_shapes[][2] = {
    {", UNIQUE(a))", "b"},
    {", UNIQUE(a DESC, b))", "b DESC, a"},
    {", PRIMARY KEY(a)) WITHOUT ROWID", "b"},
    {", PRIMARY KEY(a DESC, b)) WITHOUT ROWID", "b"},
    {", PRIMARY KEY(b, a DESC)) ENGINE = LSM", "a"}};

START_TEST(keys_behave_like_those_of_a_builtin_collation)
{
    static const char *const steps[][3] = {
        {"INSERT OR IGNORE INTO @ VALUES(", ",", ") RETURNING *"},
        {"INSERT OR IGNORE INTO @ VALUES(", ",", ") ON CONFLICT DO NOTHING"},
        {"REPLACE INTO @ VALUES(ifnull(", ", 1), ifnull(", ", 1))"},
        {"UPDATE OR IGNORE @ SET a = upper(a), b = ", " WHERE (a, b) = (SELECT a, b FROM @ WHERE "
         "a >= ", " ORDER BY a, b)"},
        {"DELETE FROM @ WHERE a = ", " AND b > ", ""},
        {"SELECT * FROM @ WHERE a > ", " AND a <= ", " ORDER BY a DESC, b"},
        {"SELECT count(*) FROM @ WHERE b = ", " AND a >= ", ""},
        {"SELECT count(*) FROM @ WHERE a IN ('ab', 'AB', ", ") OR b = ", ""},
        {"SELECT count(*), lower(min(x.a)) FROM @ x JOIN @ y ON x.a = y.b WHERE x.b BETWEEN ",
         " AND ", ""}};
    unsigned seed = (unsigned)suite_seed("test_collations", 1);
    char text[300], x[16], y[16];

    for (int i = 0; i < 2; i++) {
        const char *collation = i ? "NOCASE" : "fold", name = "on"[i];

        (void)snprintf(text, sizeof text, "CREATE TABLE %c(a COLLATE %s, b COLLATE %s%s;"
                       "CREATE INDEX %c2 ON %c(%s)", name, collation, collation, key_shapes[_i][0],
                       name, name, key_shapes[_i][1]);
        DO(text);
    }
    for (unsigned i = 0; i < suite_count(400, 10000); i++) {
        const char *const *step = steps[(size_t)rand_r(&seed) % (sizeof steps / sizeof *steps)];

        if (i % 50 == 0) DO(i % 100 ? "COMMIT" : "BEGIN");
        random_literal(&seed, x);
        random_literal(&seed, y);
        (void)snprintf(text, sizeof text, "%s%s%s%s%s", step[0], x, step[1], y, step[2]);
        expect_same_as_nocase(text);
    }
    GIVES("PRAGMA integrity_check", "ok");
    GIVES("REINDEX fold; PRAGMA integrity_check", "ok");
}
END_TEST

static const char *const arrival_orders[] = {"i", "999 - i", "i * 617 % 1000",
                                             "iif(i % 2, 999 - i / 2, i / 2)"};

START_TEST(a_lookup_compares_few_texts)
{
    char text[300];

    (void)snprintf(text, sizeof text, "CREATE TABLE u(g, s COLLATE fold, UNIQUE(g, s));"
                   "WITH n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 999) "
                   "INSERT INTO u SELECT (%s) %% 2, printf('k%%03d', %s) FROM n",
                   arrival_orders[_i], arrival_orders[_i]);
    DO(text);
    fold_calls = 0;
    GIVES("SELECT s FROM u WHERE g = 1 AND s = 'K501'", "k501");
    GIVES("SELECT s FROM u WHERE g = 0 ORDER BY s DESC LIMIT 1", "k998");
    GIVES("SELECT s FROM u WHERE s = 'K333'", "k333"); /* a skip scan */
    if (_i < 3) ck_assert_uint_lt(fold_calls, 200); /* the last order is the linear worst case */
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(concurrent_writers_cannot_add_equal_keys)
{
    sdb_sql *first = sql;

    DO("CREATE TABLE u(s UNIQUE COLLATE fold); BEGIN; INSERT INTO u VALUES('a')");
    OK(sdb_sql_open(db, NULL, &sql));
    BALKS("INSERT INTO u VALUES('A')", "no such collation sequence: fold");
    define(fold);
    DO("INSERT INTO u VALUES('A')");
    ck_assert_int_eq(sdb_sql_exec(first, "COMMIT", NULL, NULL), SDB_CONFLICT);
    sdb_sql_close(first);
}
END_TEST

START_TEST(a_large_transaction_keeps_its_lock_on_equal_keys)
{
    static const char churn[] = "REPLACE INTO work(v) SELECT 'x' FROM generate_series(1, 12000)";
    sdb_sql *first = sql;

    DO("CREATE TABLE u(id INTEGER PRIMARY KEY, s UNIQUE COLLATE fold);"
       "CREATE TABLE work(k INTEGER PRIMARY KEY, v UNIQUE); BEGIN");
    DO(churn);
    DO("INSERT INTO u VALUES(1, 'z'), (3, 'A'); DELETE FROM u WHERE id = 1");
    DO(churn);
    OK(sdb_sql_open(db, NULL, &sql));
    define(fold);
    DO("INSERT INTO u VALUES(2, 'a')");
    ck_assert_int_eq(sdb_sql_exec(first, "COMMIT", NULL, NULL), SDB_CONFLICT);
    sdb_sql_close(first);
}
END_TEST

START_TEST(foreign_keys_and_upserts_use_it)
{
    DO("PRAGMA foreign_keys = ON; CREATE TABLE p(k PRIMARY KEY COLLATE fold);"
       "CREATE TABLE c(k REFERENCES p ON UPDATE SET NULL ON DELETE CASCADE);"
       "INSERT INTO p VALUES('ab'); INSERT INTO c VALUES('aB');"
       "INSERT INTO p VALUES('AB') ON CONFLICT(k COLLATE fold) DO UPDATE SET k = excluded.k");
    GIVES("SELECT * FROM p, c", "AB|aB");
    GIVES("DELETE FROM p; SELECT count(*) FROM c", "0");
}
END_TEST

START_TEST(nocase_compares_only_sizes_after_a_nul)
{
    GIVES("SELECT char(97, 0, 98) = char(65, 0, 99) COLLATE NOCASE,"
          "       char(97, 0, 99) < char(97, 0, 98, 98) COLLATE NOCASE", "1|1");
    GIVES("CREATE TABLE u(s UNIQUE COLLATE NOCASE);"
          "INSERT OR IGNORE INTO u VALUES(char(97, 0, 98)), (char(97, 0, 99)), (char(97, 0));"
          "SELECT hex(s) FROM u WHERE s >= char(65, 0, 100)", "610062");
}
END_TEST

/* Stores char(97, 0, last) in table u as release 0.2.0 did, whose entries have no NOCASE mark. */
static void put_legacy_row(uint8_t last, bool descends)
{
    uint8_t row[] = {1, 0x11, 'a', 0, last}, key[] = {0x40, 'a', 0, 0xff, last, 0, 1};
    sdb_keyspace *rows;

    for (size_t i = 0; descends && i < sizeof key; i++) key[i] = (uint8_t)~key[i];
    OK(sdb_keyspace_open(db, "sql/u/3", SDB_KEYSPACE_MUST_EXIST, &rows));
    DO("BEGIN; SELECT 1 FROM u WHERE 0");
    struct made made =
        *sdb__lookup_entry(sql->schema, sdb__schema_table(sql->schema, DATABASE_MAIN, "u"), NULL);

    made.is_nocase_unchecked = true;
    OK(sdb__schema_write(db, sdb_sql_txn(sql), &made));
    OK(sdb_put(sdb_sql_txn(sql), rows, (sdb_slice){key, sizeof key}, (sdb_slice){row, sizeof row}));
    DO("COMMIT");
    sdb_sql_close(sql);
    OK(sdb_sql_open(db, NULL, &sql));
    define(fold);
}

START_TEST(nocase_keys_of_earlier_releases_are_found)
{
    DO(_i ? "CREATE TABLE u(s PRIMARY KEY DESC COLLATE NOCASE) WITHOUT ROWID"
          : "CREATE TABLE u(s PRIMARY KEY COLLATE NOCASE) WITHOUT ROWID");
    put_legacy_row('b', _i);
    DO("INSERT INTO u VALUES(char(97, 0, 98, 98)), (char(98, 0, 98))");
    GIVES("SELECT hex(s) FROM u WHERE s = char(65, 0, 122)", "610062");
    GIVES("SELECT hex(s) FROM u WHERE s = char(65, 0, 1, 1)", "61006262");
    GIVES("SELECT hex(s) FROM u WHERE s >= char(98, 0, 122)", "620062");
    BALKS("INSERT INTO u VALUES(char(97, 0, 122))", "UNIQUE");
    GIVES("SELECT hex(s) FROM u WHERE s > char(97, 0, 122) ORDER BY s", "61006262;620062");
    put_legacy_row('c', _i);
    GIVES("SELECT hex(s) FROM u WHERE s = char(97, 0, 98) ORDER BY 1", "610062;610063");
    DO("DELETE FROM u WHERE hex(s) = '610062';"
       "UPDATE u SET s = char(97, 0, 100) WHERE s = char(97, 0, 98)");
    GIVES("SELECT hex(s) FROM u WHERE s = char(97, 0, 98)", "610064");
    GIVES("PRAGMA integrity_check", "ok");
    GIVES("DELETE FROM u WHERE s > ''; SELECT count(*) FROM u", "0");
}
END_TEST

START_TEST(a_recursive_union_takes_the_collation_of_any_arm)
{
    GIVES("WITH r(s) AS (SELECT 'q' UNION SELECT upper(s) COLLATE NOCASE FROM r) "
          "SELECT count(*) FROM r", "1");
}
END_TEST

START_TEST(keys_need_a_known_collation)
{
    BALKS("CREATE INDEX j ON t(s COLLATE other)", "no such collation sequence: other");
    BALKS("CREATE TABLE u(s, UNIQUE(s COLLATE other))", "no such collation sequence: other");
    GIVES("CREATE INDEX j ON t(upper(s) COLLATE fold);"
          "SELECT s FROM t INDEXED BY j WHERE upper(s) COLLATE fold = 'b'", "b;B");
    GIVES("CREATE TABLE u(k PRIMARY KEY, s COLLATE fold) WITHOUT ROWID;"
          "SELECT coll FROM pragma_index_xinfo('u')", "BINARY;fold");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("collations");
    TCase *cases = tcase_create("collations");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_test(cases, it_holds_wherever_texts_are_compared);
    tcase_add_test(cases, who_lacks_it_reads_but_does_not_compare);
    tcase_add_loop_test(cases, keys_behave_like_those_of_a_builtin_collation, 0,
                        sizeof key_shapes / sizeof *key_shapes);
    tcase_add_loop_test(cases, a_lookup_compares_few_texts, 0,
                        (int)suite_count(3, sizeof arrival_orders / sizeof *arrival_orders));
    tcase_add_test(cases, concurrent_writers_cannot_add_equal_keys);
    tcase_add_test(cases, a_large_transaction_keeps_its_lock_on_equal_keys);
    tcase_add_test(cases, foreign_keys_and_upserts_use_it);
    tcase_add_test(cases, nocase_compares_only_sizes_after_a_nul);
    tcase_add_loop_test(cases, nocase_keys_of_earlier_releases_are_found, 0, 2);
    tcase_add_test(cases, a_recursive_union_takes_the_collation_of_any_arm);
    tcase_add_test(cases, keys_need_a_known_collation);
    tcase_set_timeout(cases, 60);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
