/* SPDX-License-Identifier: Apache-2.0 */
/* test_few_rows.c: small sorts and groupings give the vector engine's rows, without its setup. */
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/clock.h"
#include "tests/sql/sql_fixture.h"

enum { TEXT_MAX = 4096, ROUNDS = 300 };

static struct kv_ledger ledger;
static sdb_db *db;
static sdb_sql *sql;

static const char *const literals[] = {
    "NULL", "0", "-0.0", "1", "1.0", "2", "0.1", "0.2", "1e100", "-1e100", "9007199254740993",
    "9007199254740992.0", "9223372036854775807", "''", "'a'", "'A'", "'a '", "'1'", "'1.50'",
    "'1.5'", "'2024-01-01'", "'a rather long text'", "'A RATHER LONG TEXT'", "x''", "x'61'",
    "'a' || char(0) || 'b'", "'A' || char(0) || 'c'"};

/* The shapes with joins and UNION ALL have several batches, some beyond the limit. */
static const char *const queries[] = {
    "SELECT quote(a), quote(b) FROM t ORDER BY a, b DESC",
    "SELECT id FROM t ORDER BY a COLLATE NOCASE DESC NULLS FIRST LIMIT 5 OFFSET 1",
    "SELECT id FROM t ORDER BY a COLLATE RTRIM NULLS LAST",
    "SELECT id, a FROM t WHERE id < 5 UNION ALL SELECT -id, a FROM u ORDER BY 2",
    "SELECT t.id, u.id FROM t JOIN u ON u.id BETWEEN t.id AND t.id + 1 ORDER BY u.b",
    "SELECT json_array(j) FROM (SELECT json_array(id) AS j FROM t ORDER BY a LIMIT 9)",
    "SELECT quote(a), quote(b) FROM (SELECT a, b FROM t UNION SELECT a, b FROM u)",
    "SELECT a COLLATE NOCASE FROM t UNION SELECT a FROM u UNION SELECT b FROM u",
    "SELECT length(z) FROM (SELECT zeroblob(id * 200) AS z FROM t UNION SELECT a FROM u)",
    "SELECT a FROM t EXCEPT SELECT a FROM u",
    "SELECT a COLLATE RTRIM FROM t INTERSECT SELECT b FROM u ORDER BY 1 DESC",
    "SELECT a, count(*), count(b), quote(total(b)), quote(avg(b)), id FROM t GROUP BY a",
    "SELECT a, quote(sum(b)) FROM t GROUP BY a HAVING count(*) > 1",
    "SELECT a, min(b), id FROM t GROUP BY a COLLATE NOCASE",
    "SELECT id % 2, max(a) FILTER (WHERE b), group_concat(id ORDER BY b) FROM t GROUP BY 1",
    "SELECT id / 99, quote(total(a)), group_concat(DISTINCT b), median(id) FROM t GROUP BY 1",
    "SELECT json_array(json_group_array(id)), count(DISTINCT b) FROM t GROUP BY a",
    "SELECT json_array(json_group_array(id)) FROM t GROUP BY a ORDER BY count(*)",
    "SELECT a, total(b) FROM (SELECT a, b FROM t UNION ALL SELECT a, b FROM u) GROUP BY a",
    "SELECT id, (SELECT a FROM u WHERE u.id > t.id UNION SELECT t.b ORDER BY 1 DESC) FROM t",
    "SELECT a, n, rank() OVER (ORDER BY n) FROM (SELECT a, count(*) AS n FROM t GROUP BY a)"};

static void setup(void)
{
    static sdb_allocator allocator;
    sdb_options options = SDB_OPTIONS_INIT;

    ledger.left = -1;
    allocator = kv_ledger_allocator(&ledger);
    options.allocator = &allocator;
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, a, b);"
       "CREATE TABLE u(id INTEGER PRIMARY KEY, a, b)");
}

static void teardown(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
    ck_assert_int_eq(ledger.out, 0);
}

static void fill_table(const char *name, uint64_t *dice)
{
    enum { LITERALS = sizeof literals / sizeof *literals };
    const uint64_t first = random_next(dice) % LITERALS, kinds = 1 + random_next(dice) % LITERALS;
    char text[TEXT_MAX];

    (void)snprintf(text, sizeof text, "DELETE FROM %s", name);
    DO(text);
    for (uint64_t rows = random_next(dice) % 30; rows; rows--) {
        const char *a = literals[(first + random_next(dice) % kinds) % LITERALS];
        const char *b = literals[(first + random_next(dice) % kinds) % LITERALS];

        (void)snprintf(text, sizeof text, "INSERT INTO %s VALUES(NULL, %s, %s)", name, a, b);
        if (*sql_rows(sql, text)) ck_abort_msg("%s", text);
    }
}

START_TEST(answers_equal_those_of_the_engine)
{
    enum { QUERIES = sizeof queries / sizeof *queries };
    const uint64_t seed = kv_number("SEED", 1);
    uint64_t dice = seed;
    char *expected[QUERIES];

    for (unsigned round = 0; round < ROUNDS; round++) {
        fill_table("t", &dice);
        fill_table("u", &dice);
        DO("PRAGMA disabled_optimizations = 'few_rows'");
        for (unsigned i = 0; i < QUERIES; i++) expected[i] = strdup(sql_rows(sql, queries[i]));
        DO("PRAGMA disabled_optimizations = ''");
        for (unsigned i = 0; i < QUERIES; i++) {
            const char *rows = sql_rows(sql, queries[i]);

            if (strcmp(rows, expected[i]) != 0 || strstr(rows, "SDB_INVALID"))
                ck_abort_msg("seed %llu, round %u: %s\n%.900s\ninstead of\n%.900s",
                             (unsigned long long)seed, round, queries[i], rows, expected[i]);
            free(expected[i]);
        }
    }
}
END_TEST

START_TEST(a_tiny_query_allocates_little)
{
    static const char *const tiny[] = {"SELECT 1 UNION SELECT 2", "SELECT a FROM t ORDER BY b",
                                       "SELECT a FROM t EXCEPT SELECT a FROM u",
                                       "SELECT a, sum(b) FROM t GROUP BY a ORDER BY 2"};
    long asked = 0;
    sdb_stmt *stmt;

    DO("INSERT INTO t VALUES(1, 'x', 3), (2, 'y', 2), (3, 'x', 1); BEGIN");
    OK(sdb_stmt_prepare(sql, tiny[_i], strlen(tiny[_i]), &stmt, NULL));
    for (unsigned run = 0; run < 3; run++) {
        unsigned rows = 0;

        asked = ledger.asked;
        while (sdb_stmt_step(stmt) == SDB_OK) rows++;
        ck_assert_uint_ge(rows, 2);
        sdb_stmt_reset(stmt);
    }
    ck_assert_int_le(ledger.asked - asked, 6);
    sdb_stmt_free(stmt);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("few_rows");
    TCase *cases = tcase_create("few_rows");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, answers_equal_those_of_the_engine);
    tcase_add_loop_test(cases, a_tiny_query_allocates_little, 0, 4);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
