/* SPDX-License-Identifier: Apache-2.0 */
/* test_collations.c: a column whose own collation does what NOCASE does gives the same. */
#include <ctype.h>
#include <stdlib.h>
#include <sdb/function.h>

#include "tests/lib/suite.h"
#include "tests/sql/sql_memory.h"

#define ROWS "('b'), ('A'), ('a'), ('C'), ('B'), (NULL), (7), (x'41'), ('')"

static sdb_status fold(sdb_call *call)
{
    sdb_slice text = sdb_arg_text(call, 0);
    char folded[8];

    ck_assert(sdb_arg_type(call, 0) == SDB_TEXT && text.size <= sizeof folded);
    for (size_t i = 0; i < text.size; i++)
        folded[i] = (char)tolower(((const uint8_t *)text.data)[i]);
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

START_TEST(keys_and_indexes_refuse_it)
{
    BALKS("CREATE INDEX j ON t(s)", "cannot be used in a key or index");
    BALKS("CREATE INDEX j ON t(lower(s) COLLATE fold)", "cannot be used in a key or index");
    BALKS("CREATE TABLE u(s UNIQUE COLLATE fold)", "cannot be used in a key or index");
    BALKS("CREATE TABLE u(s COLLATE fold, PRIMARY KEY(s))", "cannot be used in a key or index");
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
    tcase_add_test(cases, keys_and_indexes_refuse_it);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
