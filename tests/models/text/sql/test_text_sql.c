/* SPDX-License-Identifier: Apache-2.0 */
/* test_text_sql.c: fts5 tables and fulltext indexes, through SQL. */
#include "tests/sql/sql_memory.h"

#define EXPECT_ROWS GIVES
#define EXPECT_ERROR BALKS

/* Both faces as a table `t` with the columns a and b. Loop tests run once for each. */
static const char *const faces[] = {
    "CREATE VIRTUAL TABLE t USING fts5(a, b)",
    "CREATE TABLE t(a, b); CREATE INDEX i ON t USING fulltext(a, b)",
};

static void add_animals(const char *definition)
{
    DO(definition);
    DO("INSERT INTO t VALUES('red fox', 'the fox jumps over the dog'), ('lazy dog', 'sleeps'), "
       "('red hen', 'lays an egg'), ('owl', NULL), (42, 'dog dog dog'), ('cat', 'naps'), "
       "('bee', 'hums')");
}

/* Rows 1 to `count`, with "w" and a number of fillers that makes the scores differ. */
static void add_many(const char *definition, int count)
{
    char text[300];

    DO(definition);
    (void)snprintf(text, sizeof text,
                   "WITH RECURSIVE n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n WHERE i < %d) "
                   "INSERT INTO t SELECT 'w k' || (i %% 7), "
                   "replace(hex(zeroblob(i * 37 %% 23)), '00', 'f ') FROM n", count);
    DO(text);
}

static void expect_same_rows(const char *query, const char *reference)
{
    char *wanted = strdup(sql_rows(sql, reference));

    ck_assert_msg(*wanted && !strstr(wanted, "SDB_"), "%s: %s", reference, wanted);
    EXPECT_ROWS(query, wanted);
    free(wanted);
}

/* ---- queries of both faces ---------------------------------------------------------------- */

START_TEST(match_finds_rows_in_any_or_one_column)
{
    add_animals(faces[_i]);
    EXPECT_ROWS("SELECT rowid FROM t WHERE t MATCH 'dog'", "1;2;5");
    EXPECT_ROWS("SELECT rowid FROM t WHERE t = 'dog' ORDER BY rowid DESC", "5;2;1");
    EXPECT_ROWS("SELECT a FROM t WHERE a MATCH 'dog'", "lazy dog");
    EXPECT_ROWS("SELECT rowid FROM t WHERE a MATCH 'red' AND b MATCH 'egg OR owl'", "3");
    EXPECT_ROWS("SELECT a, typeof(a) FROM t WHERE t MATCH 42", "42|integer");
    EXPECT_ROWS("SELECT rowid FROM t WHERE t MATCH '*ps'", "1;2;6");
    EXPECT_ROWS("SELECT rowid FROM t WHERE t MATCH 'slepps~'", "2");
    EXPECT_ROWS("SELECT * FROM t WHERE t MATCH 'owl'", "owl|NULL");
}
END_TEST

START_TEST(rowid_bounds_compare_as_sql_does)
{
    static const char *const operators[] = {"=", "<", "<=", ">", ">="};
    static const char *const bounds[] = {"2", "2.0", "1.5", "'2'", "'x'", "x'00'", "NULL", "1e300",
                                         "-1e300", "9223372036854775807", "-9223372036854775808"};
    char query[200], reference[200];

    add_animals(faces[_i]);
    DO("CREATE TABLE plain(x); INSERT INTO plain(rowid) VALUES(1), (2), (5)");
    for (size_t i = 0; i < 5 * sizeof bounds / sizeof *bounds; i++) {
        (void)snprintf(query, sizeof query, "SELECT count(*), sum(rowid) FROM t WHERE t MATCH "
                       "'dog' AND rowid %s %s", operators[i % 5], bounds[i / 5]);
        (void)snprintf(reference, sizeof reference, "SELECT count(*), sum(rowid) FROM plain WHERE "
                       "rowid %s %s", operators[i % 5], bounds[i / 5]);
        expect_same_rows(query, reference);
    }
}
END_TEST

START_TEST(match_is_right_under_or_not_and_case)
{
    add_animals(faces[_i]);
    EXPECT_ROWS("SELECT rowid FROM t WHERE t MATCH 'red' OR rowid = 4 ORDER BY 1", "1;3;4");
    EXPECT_ROWS("SELECT rowid FROM t WHERE NOT t MATCH 'dog OR red OR bee'", "4;6");
    EXPECT_ROWS("SELECT rowid FROM t WHERE t MATCH 'dog' AND a NOT MATCH 'red'", "2;5");
    EXPECT_ROWS("SELECT group_concat(CASE WHEN b MATCH 'dog' THEN 'y' ELSE 'n' END, '') FROM t",
                "ynnnynn");
}
END_TEST

START_TEST(functions_follow_their_row_through_sorts_and_joins)
{
    add_animals(faces[_i]);
    EXPECT_ROWS("SELECT highlight(t, 1, '[', ']') FROM t WHERE t MATCH 'dog' ORDER BY length(b)",
                "sleeps;[dog] [dog] [dog];the fox jumps over the [dog]");
    EXPECT_ROWS("SELECT snippet(t, -1, '[', ']', '~', 3) FROM t WHERE t MATCH 'jumps'",
                "the fox [jumps]~");
    DO("CREATE TABLE q(word); INSERT INTO q VALUES('red'), ('fox'), ('nothing'), ('hen')");
    EXPECT_ROWS("SELECT highlight(t, 0, '[', ']') FROM q JOIN t ON t MATCH word "
                "ORDER BY t.rowid DESC, word", "red [hen];[red] hen;red [fox];[red] fox");
    EXPECT_ROWS("SELECT highlight(t, 0, '[', ']') FROM q LEFT JOIN t ON t MATCH word "
                "WHERE q.rowid > 2 ORDER BY q.rowid", "NULL;red [hen]");
    EXPECT_ROWS("SELECT (SELECT count(*) FROM t WHERE t MATCH word) FROM q", "2;1;0;1");
    EXPECT_ROWS("SELECT min(bm25(t)) = min(rank), count(*) FROM t WHERE t MATCH 'dog'", "1|3");
    EXPECT_ROWS("SELECT bm25(t), rank, highlight(t, 0, '[', ']') FROM t WHERE rowid = 4",
                "0.0|NULL|owl");
    EXPECT_ERROR("SELECT highlight(t, 0) FROM t WHERE t MATCH 'owl'", "wrong number of arguments");
    EXPECT_ERROR("SELECT snippet(t, 2, '', '', '', 3) FROM t WHERE t MATCH 'owl'", "out of range");
}
END_TEST

START_TEST(ranked_scans_agree_with_a_full_sort)
{
    add_many(faces[_i], 700);
    DO("CREATE TABLE keep(id INTEGER PRIMARY KEY); INSERT INTO keep SELECT rowid FROM t "
       "WHERE rowid % 50 = 0");
    expect_same_rows("SELECT rowid, rank FROM t WHERE t MATCH 'w OR k3' ORDER BY rank "
                     "LIMIT 5 OFFSET 3",
                     "SELECT rowid, bm25(t) FROM t WHERE t MATCH 'w OR k3' ORDER BY +rank, rowid "
                     "LIMIT 5 OFFSET 3");
    expect_same_rows("SELECT rowid, rank FROM t WHERE t MATCH 'k1 OR f' ORDER BY bm25(t, 0, 3) "
                     "LIMIT 9",
                     "SELECT rowid, rank FROM t WHERE t MATCH 'k1 OR f' "
                     "ORDER BY +bm25(t, 0, 3), rowid LIMIT 9");
    /* The filter and the join drop most rows, so the window has to widen. */
    expect_same_rows("SELECT rowid FROM t WHERE t MATCH 'k2 OR k3' AND rowid % 9 = 0 "
                     "ORDER BY rank LIMIT 15",
                     "SELECT rowid FROM t WHERE t MATCH 'k2 OR k3' AND rowid % 9 = 0 "
                     "ORDER BY +rank, rowid LIMIT 15");
    expect_same_rows("SELECT id FROM t CROSS JOIN keep ON id = t.rowid WHERE t MATCH 'w' "
                     "ORDER BY rank LIMIT 8",
                     "SELECT id FROM keep CROSS JOIN t ON id = t.rowid WHERE t MATCH 'w' "
                     "ORDER BY +rank, id LIMIT 8");
    expect_same_rows("SELECT rowid FROM t WHERE t MATCH 'k1' AND rank MATCH 'tfidf(2)' "
                     "ORDER BY rank LIMIT 20",
                     "SELECT rowid FROM t WHERE t MATCH 'k1' ORDER BY +tfidf(t, 2), 1 LIMIT 20");
    ck_assert(strstr(sql_rows(sql, "EXPLAIN QUERY PLAN SELECT a FROM t WHERE t MATCH 'w' "
                                   "ORDER BY bm25(t, 2) LIMIT 3"), "ranked"));
}
END_TEST

START_TEST(malformed_query_reports_its_position_and_changes_nothing)
{
    add_animals(faces[_i]);
    EXPECT_ERROR("SELECT * FROM t WHERE t MATCH 'red AND )'",
                 "fts5: syntax error near \")\" (at byte 8 of the query)");
    EXPECT_ERROR("SELECT * FROM t WHERE t MATCH 'c : red'", "no such column: c");
    EXPECT_ERROR("SELECT * FROM t WHERE t MATCH NULL", "syntax error");
    EXPECT_ERROR("SELECT * FROM t WHERE t MATCH 'red' AND rank MATCH 'bm25(' ", "rank function");
    EXPECT_ERROR("SELECT rank FROM t WHERE t MATCH 'red' AND rank MATCH 'f()'", "function: f");
    DO("BEGIN; INSERT INTO t VALUES('red ant', '')");
    EXPECT_ERROR("DELETE FROM t WHERE t MATCH 'red \"'", "at byte 4 of the query");
    EXPECT_ERROR("UPDATE t SET a = '' WHERE t MATCH CASE rowid WHEN 3 THEN '(' ELSE 'red' END "
                 "OR rowid = 0", "syntax error");
    EXPECT_ROWS("COMMIT; SELECT rowid FROM t WHERE t MATCH 'red'; PRAGMA integrity_check",
                "1;3;8;ok");
}
END_TEST

START_TEST(trigrams_serve_like_and_glob)
{
    add_animals(_i ? "CREATE TABLE t(a, b); CREATE INDEX i ON t USING fulltext(a, b) "
                     "WITH (tokenize = 'trigram')"
                   : "CREATE VIRTUAL TABLE t USING fts5(a, b, tokenize = trigram)");
    EXPECT_ROWS("SELECT rowid FROM t WHERE b LIKE '%DOG%'", "1;5");
    EXPECT_ROWS("SELECT rowid FROM t WHERE b LIKE 'dog%'", "5");
    EXPECT_ROWS("SELECT rowid FROM t WHERE b GLOB '*DOG*'", "");
    EXPECT_ROWS("SELECT rowid FROM t WHERE b LIKE '%ps'", "2;6");
    EXPECT_ROWS("SELECT rowid FROM t WHERE b LIKE '%d!og%' ESCAPE '!'", "1;5");
    EXPECT_ROWS("SELECT rowid FROM t WHERE a LIKE '%ed _o%' AND t MATCH 'ump'", "1");
}
END_TEST

/* ---- transactions of both faces ----------------------------------------------------------- */

START_TEST(changes_are_seen_at_once_and_undone_by_rollback)
{
    add_animals(faces[_i]);
    DO("BEGIN; UPDATE t SET a = 'blue fox' WHERE t MATCH 'fox'; DELETE FROM t WHERE t MATCH 'hen'");
    EXPECT_ROWS("SELECT count(*) FROM t WHERE t MATCH 'red'", "0");
    DO("INSERT INTO t VALUES('blue jay', ''); SAVEPOINT s; INSERT INTO t VALUES('blue cod', ''); "
       "UPDATE t SET rowid = 20 WHERE rowid = 1");
    EXPECT_ROWS("SELECT rowid FROM t WHERE t MATCH 'blue'", "8;9;20");
    DO("INSERT INTO t VALUES('blue elk', ''); ROLLBACK TO s; INSERT INTO t VALUES('blue ox', '')");
    EXPECT_ROWS("SELECT rowid, a FROM t WHERE t MATCH 'blue'; PRAGMA integrity_check",
                "1|blue fox;8|blue jay;9|blue ox;ok");
    EXPECT_ROWS("ROLLBACK; SELECT rowid FROM t WHERE t MATCH 'blue OR red'", "1;3");
}
END_TEST

START_TEST(failed_statement_keeps_the_rows_buffered_before_it)
{
    DO(faces[_i]);
    DO("BEGIN");
    EXPECT_ERROR("INSERT INTO t(rowid, a) VALUES(1, 'x lost'), (1, 'x lost')", "constraint");
    DO("INSERT INTO t(a) VALUES('x one'); INSERT INTO t(a) VALUES('x two')");
    EXPECT_ERROR("INSERT INTO t(rowid, a) VALUES(30, 'x lost'), (1, 'x lost')", "constraint");
    DO("INSERT INTO t(a) VALUES('x three')");
    /* Its subquery flushes the buffer before it fails. */
    EXPECT_ERROR("INSERT INTO t(rowid, a) VALUES(40, 'x lost'), "
                 "((SELECT min(rowid) FROM t WHERE t MATCH 'x'), 'x lost')", "constraint");
    EXPECT_ERROR("INSERT OR FAIL INTO t(rowid, a) VALUES(5, 'x five'), (1, 'x lost')", "constr");
    DO("INSERT OR IGNORE INTO t(rowid, a) VALUES(1, 'x lost'), (6, 'x six'); "
       "REPLACE INTO t(rowid, a) VALUES(2, 'x new'); COMMIT");
    EXPECT_ROWS("SELECT rowid, a FROM t WHERE t MATCH 'x'; PRAGMA integrity_check",
                "1|x one;2|x new;3|x three;5|x five;6|x six;ok");
    EXPECT_ROWS("SELECT count(*) FROM t WHERE t MATCH 'lost OR two'", "0");
}
END_TEST

START_TEST(triggers_write_and_read_the_index)
{
    DO(faces[_i]);
    DO("CREATE TABLE source(x); CREATE TABLE seen(n); CREATE TRIGGER g AFTER INSERT ON source "
       "BEGIN INSERT INTO t(a) VALUES(new.x); "
       "INSERT INTO seen SELECT count(*) FROM t WHERE t MATCH 'x'; "
       "SELECT RAISE(ABORT, 'refused') WHERE new.x = 'x bad'; END");
    DO("BEGIN; INSERT INTO t(a) VALUES('x first'); INSERT INTO source VALUES('x'), ('y'), ('x')");
    DO("INSERT INTO t(a) VALUES('x buffered')");
    EXPECT_ERROR("INSERT INTO source VALUES('x lost'), ('x bad')", "refused");
    EXPECT_ROWS("COMMIT; SELECT group_concat(n) FROM seen; SELECT rowid FROM t WHERE t MATCH 'x'; "
                "PRAGMA integrity_check", "2,2,3;1;2;4;5;ok");
}
END_TEST

START_TEST(two_connections_write_different_rows_and_both_commit)
{
    sdb_sql *other;

    add_animals(_i < 2 ? faces[_i] : "CREATE VIRTUAL TABLE t USING fts5(a, b, content = '', "
                                     "contentless_delete = 1)");
    OK(sdb_sql_open(db, NULL, &other));
    DO("BEGIN; INSERT INTO t(a) VALUES('new one'); DELETE FROM t WHERE rowid = 1");
    OK(sdb_sql_exec(other, "BEGIN; INSERT INTO t(a) VALUES('new two'); "
                           "DELETE FROM t WHERE rowid = 2; COMMIT", NULL, NULL));
    EXPECT_ROWS("SELECT rowid FROM t WHERE t MATCH 'new OR dog'", "2;5;8");
    EXPECT_ROWS("COMMIT; SELECT rowid FROM t WHERE t MATCH 'new OR dog'", "5;8;9");
    DO("BEGIN; REPLACE INTO t(rowid, a) VALUES(3, 'mine')");
    OK(sdb_sql_exec(other, "REPLACE INTO t(rowid, a) VALUES(3, 'theirs')", NULL, NULL));
    EXPECT_ERROR("COMMIT", "SDB_CONFLICT");
    EXPECT_ROWS("SELECT rowid FROM t WHERE t MATCH 'theirs NOT mine'; PRAGMA integrity_check",
                "3;ok");
    sdb_sql_close(other);
}
END_TEST

START_TEST(serializable_inserts_into_an_fts5_table_do_not_conflict)
{
    const char *insert = "PRAGMA foreign_keys = ON; BEGIN; INSERT INTO t(a) VALUES('new')";
    sdb_sql *other;

    add_animals(_i ? "CREATE VIRTUAL TABLE t USING fts5(a, b, content = '')" : faces[0]);
    OK(sdb_sql_open(db, NULL, &other));
    DO(insert);
    OK(sdb_sql_exec(other, insert, NULL, NULL));
    OK(sdb_sql_exec(other, "COMMIT", NULL, NULL));
    EXPECT_ROWS("COMMIT; SELECT rowid FROM t('new')", "8;9");
    sdb_sql_close(other);
}
END_TEST

/* It keeps its matches. The text of a row that was deleted meanwhile is NULL. */
START_TEST(open_query_survives_writes_of_its_connection)
{
    const char *query = "SELECT rowid, highlight(t, 0, '[', ']') FROM t WHERE t MATCH 'w'";
    sdb_status status;
    sdb_stmt *stmt;
    int count = 0;

    add_many(faces[_i], 600);
    DO("BEGIN");
    OK(sdb_stmt_prepare(sql, query, strlen(query), &stmt, NULL));
    while ((status = sdb_stmt_step(stmt)) == SDB_OK) {
        ck_assert_int_eq(sdb_stmt_int(stmt, 0), ++count);
        ck_assert_int_eq(sdb_stmt_type(stmt, 1), count > 400 ? SDB_NULL : SDB_TEXT);
        if (count == 1) DO("DELETE FROM t WHERE rowid > 400; SELECT 1 FROM t WHERE t MATCH 'no'");
    }
    IS(status, SDB_END);
    ck_assert_int_eq(count, 600);
    sdb_stmt_free(stmt);
    DO("COMMIT");
}
END_TEST

START_TEST(rename_reopen_and_drop)
{
    struct kv_folder folder;
    sdb_sql *memory = sql;
    sdb_db *file;

    kv_folder_make(&folder);
    for (int round = 0; round < 2; round++) {
        OK(sdb_open(kv_in(&folder, "text.sdb"), NULL, &file));
        OK(sdb_sql_open(file, NULL, &sql));
        if (!round) {
            add_animals(faces[_i]);
            DO("BEGIN; INSERT INTO t(a) VALUES('dog'); ALTER TABLE t RENAME TO u; COMMIT");
        }
        EXPECT_ROWS("SELECT rowid FROM u WHERE u MATCH 'dog'; PRAGMA integrity_check",
                    "1;2;5;8;ok");
        if (round) {
            DO("BEGIN; INSERT INTO u(a) VALUES('dog'); DROP TABLE u; ROLLBACK");
            EXPECT_ROWS("SELECT count(*) FROM u WHERE u MATCH 'dog'; DROP TABLE u", "4");
            DO(faces[_i]);
            EXPECT_ROWS("SELECT count(*) FROM t WHERE t MATCH 'dog'", "0");
        }
        sdb_sql_close(sql);
        OK(sdb_close(file));
    }
    sql = memory;
    kv_folder_remove(&folder);
}
END_TEST

/* Runs the script with each allocation failing in turn. The index must stay whole. */
START_TEST(out_of_memory_is_an_error_and_leaks_nothing)
{
    const char *script = "INSERT INTO t(a) VALUES('red ant'); SELECT bm25(t), snippet(t, -1, '[', "
                         "']', '', 3) FROM t WHERE t MATCH 'red' AND b NOT MATCH 'x' "
                         "ORDER BY rank LIMIT 2; DELETE FROM t WHERE t = 'ant' AND rowid > 7 OR "
                         "iif(b = '', a MATCH 'ant', 0) RETURNING rank, bm25(t);"
                         "DELETE FROM t WHERE t MATCH 'ant'";
    struct kv_ledger ledger = {.left = -1, .once = true};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = kv_options(4096);
    bool has_refused = true;

    close_memory();
    options.allocator = &allocator;
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    add_animals(faces[_i]);
    for (long allowed = 0; has_refused; allowed += suite_count(3, 1)) {
        sdb_status status;

        ledger.left = allowed;
        status = sdb_sql_exec(sql, script, NULL, NULL);
        has_refused = ledger.left < 0;
        ledger.left = -1;
        ck_assert_msg(status == SDB_OK || status == SDB_NOMEM, "%ld: %s", allowed, sdb_errmsg());
        EXPECT_ROWS("PRAGMA integrity_check; DELETE FROM t WHERE rowid > 7", "ok");
    }
    close_memory();
    ck_assert_int_eq(ledger.out, 0);
    open_memory();
}
END_TEST

/* ---- fts5 --------------------------------------------------------------------------------- */

START_TEST(bad_arguments_get_the_messages_of_fts5)
{
    static const char *const cases[][2] = {
        {"a, rank", "reserved fts5 column name: rank"},
        {"a b", "unrecognized column option: b"},
        {"a b c", "parse error in \"a b c\""},
        {"a, x = 1", "unrecognized option: \"x\""},
        {"a, prefix = '1,'", "malformed prefix=... directive"},
        {"a, prefix = 1000", "prefix length out of range (max 999)"},
        {"a, detail = x", "malformed detail=... directive"},
        {"a, columnsize = 2", "malformed columnsize=... directive"},
        {"a, content = b, c = d", "multiple content=... directives"},
        {"a, tokenize = x", "no such tokenizer: x"},
        {"a, contentless_delete = 1", "contentless_delete=1 requires a contentless table"},
        {"content = ''", "at least one column"},
        {"a, t", "duplicate column"},
    };
    char text[100];

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(text, sizeof text, "CREATE VIRTUAL TABLE t USING fts5(%s)", cases[i][0]);
        EXPECT_ERROR(text, cases[i][1]);
    }
    EXPECT_ROWS("SELECT count(*) FROM sqlite_schema", "0");
}
END_TEST

START_TEST(rowids_are_chosen_and_checked)
{
    DO("CREATE VIRTUAL TABLE t USING fts5(a, u UNINDEXED); BEGIN");
    EXPECT_ROWS("INSERT INTO t(rowid, a, u) VALUES(-5, 'x', 'y'), (NULL, 'x', 0); "
                "INSERT INTO t(t) VALUES('optimize'); SELECT last_insert_rowid()", "-4");
    EXPECT_ROWS("DELETE FROM t WHERE rowid = -4; INSERT INTO t(rowid) VALUES(NULL), ('7'); "
                "SELECT rowid FROM t", "-5;-4;7");
    EXPECT_ERROR("INSERT OR IGNORE INTO t(rowid) VALUES('x')", "datatype mismatch");
    EXPECT_ERROR("UPDATE t SET rowid = 7 WHERE rowid = -5", "constraint failed");
    DO("UPDATE OR REPLACE t SET rowid = 7 WHERE rowid = -5; UPDATE t SET u = u || 'z'");
    EXPECT_ROWS("SELECT rowid, * FROM t('x'); SELECT * FROM t('yz')", "7|x|yz");
    EXPECT_ROWS("INSERT INTO t(rowid) VALUES(9223372036854775807), (NULL); COMMIT; "
                "SELECT count(*) FROM t; PRAGMA integrity_check", "4;ok");
}
END_TEST

START_TEST(settings_are_validated_and_stored)
{
    add_animals(faces[0]);
    EXPECT_ROWS("SELECT rowid FROM t('dog') ORDER BY rank", "5;2;1");
    DO("INSERT INTO t(t, rank) VALUES('rank', 'bm25(50.0, 1)'), ('AutoMerge', '8'), "
       "('merge', 100), ('merge', -1), ('flush', NULL)");
    EXPECT_ROWS("SELECT rowid FROM t('dog') ORDER BY rank", "2;5;1");
    EXPECT_ROWS("SELECT rowid FROM t('dog', 'bm25()') ORDER BY rank", "5;2;1");
    EXPECT_ROWS("SELECT rank FROM t('red', 'highlight(0, ''z'', NULL)') ORDER BY rank",
                "zred fox;zred hen");
    EXPECT_ERROR("INSERT INTO t(t, rank) VALUES('usermerge', 1)", "from 2 to 16");
    EXPECT_ERROR("INSERT INTO t(t, rank) VALUES('rank', 'bm25')", "parse error in rank function");
    EXPECT_ERROR("INSERT INTO t(t, rank) VALUES('secure-delete', 'x')", "must be an integer");
    EXPECT_ERROR("INSERT INTO t(t) VALUES('vacuum')", "no such fts5 command: vacuum");
    EXPECT_ERROR("INSERT INTO t(t) VALUES('delete-all')", "may only be used with a contentless");
    EXPECT_ROWS("SELECT k, quote(v) FROM fts5_config('t')", "automerge|8;rank|'bm25(50.0, 1)'");
    EXPECT_ERROR("SELECT * FROM fts5_config('u', 'main')", "no such fts5 table: main.u");
}
END_TEST

#define DELETE_TERMS(values) "INSERT INTO t(t, rowid, a, b) VALUES('delete', 1, " values "); "
#define ROW_TERMS "SELECT term, col, offset FROM fts5_instances('t') WHERE doc = 1"

/* The row is stored in the first round, and still buffered in the second. */
START_TEST(delete_command_removes_only_the_given_terms)
{
    DO("CREATE VIRTUAL TABLE t USING fts5(a, b, content = '')");
    if (_i) DO("BEGIN");
    DO("INSERT INTO t(rowid, a, b) VALUES(2, 'tea', 'cup'), (1, 'tea green tea', 'tea hot')");
    EXPECT_ROWS(DELETE_TERMS("NULL, NULL") DELETE_TERMS("'cup', ''")
                DELETE_TERMS("'TEA tea rice', NULL") ROW_TERMS, "green|a|1;hot|b|1");
    EXPECT_ROWS(DELETE_TERMS("'hot', 'green'") "SELECT rowid FROM t; PRAGMA integrity_check",
                "2;ok");
    EXPECT_ROWS("INSERT INTO t(t, rowid) VALUES('delete', 2); SELECT count(*) FROM t", "0");
    if (_i) DO("COMMIT");
}
END_TEST

START_TEST(contentless_tables_keep_only_what_they_are_asked_to)
{
    add_animals("CREATE VIRTUAL TABLE t USING fts5(a, b, content = '')");
    EXPECT_ROWS("SELECT rowid, a, highlight(t, 0, '[', ']') FROM t('hen')", "3|NULL|NULL");
    EXPECT_ERROR("DELETE FROM t WHERE rowid = 1", "cannot DELETE from contentless fts5 table: t");
    EXPECT_ERROR("UPDATE t SET a = 1, b = 2", "cannot UPDATE contentless fts5 table: t");
    EXPECT_ERROR("INSERT INTO t(t) VALUES('rebuild')", "may not be used with a contentless");
    DO("INSERT INTO t(t, rowid, a, b) VALUES('delete', 2, 'lazy dog', 'sleeps')");
    EXPECT_ROWS("SELECT rowid FROM t WHERE rowid < 5 ORDER BY 1 DESC", "4;3;1");
    EXPECT_ROWS("INSERT INTO t(t) VALUES('delete-all'); SELECT count(*) FROM t", "0");

    DO("CREATE VIRTUAL TABLE d USING fts5(a, b, u UNINDEXED, content = '', "
       "contentless_delete = 1, contentless_unindexed = 1); "
       "INSERT INTO d VALUES('x', 'y', 1), ('x', 'z', 2), ('x', 'w', 3)");
    EXPECT_ERROR("UPDATE d SET a = 'q'", "cannot UPDATE a subset of columns");
    EXPECT_ERROR("INSERT INTO d(d, rowid) VALUES('delete', 1)", "'delete' may not be used");
    DO("UPDATE d SET u = -u; UPDATE d SET a = 'q', b = 'x' WHERE d MATCH 'z'; "
       "DELETE FROM d WHERE rowid = 3");
    EXPECT_ROWS("SELECT * FROM d('x'); SELECT rowid FROM d('y OR z'); PRAGMA integrity_check",
                "NULL|NULL|-1;NULL|NULL|-2;1;ok");
}
END_TEST

START_TEST(external_content_is_read_from_a_table_or_view)
{
    DO("CREATE TABLE c(id INTEGER PRIMARY KEY, x); INSERT INTO c VALUES(3, 'a b'), (9, 'b c'); "
       "CREATE VIEW v AS SELECT id * 10 AS k, upper(x) AS x FROM c; "
       "CREATE VIRTUAL TABLE t USING fts5(x, content = v, content_rowid = k)");
    EXPECT_ROWS("SELECT rowid, x FROM t ORDER BY rowid DESC; SELECT * FROM t('b')",
                "90|B C;30|A B");
    DO("INSERT INTO t(t) VALUES('integrity-check')");
    EXPECT_ERROR("INSERT INTO t(t, rank) VALUES('integrity-check', 1)", "has 0 rows");
    DO("INSERT INTO t(t) VALUES('rebuild'); INSERT INTO t(t, rank) VALUES('integrity-check', 1)");
    EXPECT_ROWS("SELECT rowid, highlight(t, 0, '[', ']') FROM t('b')", "30|A [B];90|[B] C");
    DO("UPDATE c SET x = 'b a' WHERE id = 3");
    EXPECT_ERROR("INSERT INTO t(t, rank) VALUES('integrity-check', 1)", "does not match");
    DO("DELETE FROM c WHERE id = 9");
    EXPECT_ERROR("SELECT x FROM t('c')", "fts5: missing row 90 from content table");
    EXPECT_ROWS("SELECT * FROM fts5_documents('t')", "30;90");

    DO("CREATE VIRTUAL TABLE p USING fts5(x, content = q); "
       "CREATE VIRTUAL TABLE q USING fts5(x, content = p); INSERT INTO p VALUES('a')");
    EXPECT_ERROR("SELECT * FROM p", "recursively defined fts5 content table");
    EXPECT_ERROR("SELECT * FROM p('a')", "recursively defined fts5 content table");
}
END_TEST

START_TEST(vocabulary_tables_list_terms)
{
    DO(faces[_i]);
    DO(_i ? "CREATE VIRTUAL TABLE r USING fts5vocab(i, row); "
            "CREATE VIRTUAL TABLE temp.c USING fts5vocab(main, i, col)"
          : "CREATE VIRTUAL TABLE r USING fts5vocab(t, row); "
            "CREATE VIRTUAL TABLE temp.c USING fts5vocab(main, 't', 'col')");
    DO("BEGIN; INSERT INTO t VALUES('x y x', 'x'), ('gone', 'x'), ('z', 'y'); "
       "DELETE FROM t WHERE rowid = 2");
    EXPECT_ROWS("SELECT * FROM r", "x|1|3;y|2|2;z|1|1");
    EXPECT_ROWS("SELECT * FROM c WHERE term < 'z'", "x|a|1|2;x|b|1|1;y|a|1|1;y|b|1|1");
    EXPECT_ROWS("SELECT term FROM r WHERE term > 'x'; SELECT term FROM r WHERE term = 'Y' "
                "COLLATE NOCASE; SELECT count(*) FROM r WHERE term > 5", "y;z;y;3");
    EXPECT_ERROR("DELETE FROM r", "may not be modified");
    EXPECT_ERROR("CREATE VIRTUAL TABLE w USING fts5vocab(t, word)", "unknown table type: 'word'");
    DO("COMMIT; DROP TABLE t");
    EXPECT_ERROR("SELECT * FROM r", "no such fts5 table: main.");
}
END_TEST

START_TEST(contentless_table_is_copied_by_its_tokens)
{
    add_animals("CREATE VIRTUAL TABLE t USING fts5(a, b, content = '')");
    DO("CREATE VIRTUAL TABLE u USING fts5(a, b, content = ''); "
       "INSERT INTO u(u, rowid, a, b) SELECT 'insert-tokens', doc, "
       "group_concat(hex(term) || ':' || offset, ' ') FILTER (WHERE col = 'a'), "
       "group_concat(hex(term) || ':' || offset, ' ') FILTER (WHERE col = 'b') "
       "FROM fts5_instances('t') GROUP BY doc");
    expect_same_rows("SELECT * FROM fts5_instances('u')", "SELECT * FROM fts5_instances('t')");
    expect_same_rows("SELECT rank FROM u('dog OR \"red hen\"')",
                     "SELECT rank FROM t('dog OR \"red hen\"')");
    EXPECT_ROWS("INSERT INTO u(u, rowid, a) VALUES('insert-tokens', 9, ' 71  72'); "
                "SELECT rowid FROM u('q + r')", "9");
    EXPECT_ERROR("INSERT INTO u(u, rowid, a) VALUES('insert-tokens', 9, '71 7')", "at byte 3");
    EXPECT_ERROR("INSERT INTO u(u, rowid, a) VALUES('insert-tokens', 9, '71:9999999999')",
                 "malformed token");
    EXPECT_ROWS("SELECT rowid FROM u('q + r'); PRAGMA integrity_check", "9;ok");
}
END_TEST

/* ---- fulltext ----------------------------------------------------------------------------- */

START_TEST(index_options_choose_the_tokenizer_and_the_ranking)
{
    add_animals("CREATE TABLE t(a, b)");
    DO("CREATE INDEX i ON t USING fulltext(a, b) WITH (tokenize = 'english', ranking = 'tfidf', "
       "weights = '50, 1')");
    EXPECT_ROWS("SELECT rowid FROM t WHERE i MATCH 'the dogs' ORDER BY rank", "2;5;1");
    EXPECT_ROWS("SELECT rank = tfidf(t, 50, 1), rank = tfidf(i), rank = bm25(t) FROM t "
                "WHERE t MATCH 'lazy'", "1|1|0");
    EXPECT_ERROR("CREATE INDEX j ON t USING fulltext(a) WITH (weights = '1, 2')", "one number");
    EXPECT_ERROR("CREATE INDEX j ON t USING fulltext(a) WITH (ranking = x)", "'bm25' or 'tfidf'");
    EXPECT_ERROR("CREATE INDEX j ON t USING fulltext(a) WITH (stem = 1)", "unrecognized option");
    EXPECT_ERROR("CREATE INDEX j ON t USING fulltext(a || b)", "is an expression");
}
END_TEST

START_TEST(index_follows_its_table)
{
    add_animals(faces[1]);
    DO("ALTER TABLE t RENAME COLUMN a TO title; ALTER TABLE t ADD COLUMN rank DEFAULT 'own'");
    EXPECT_ROWS("SELECT rank FROM t WHERE t MATCH 'title : dog'", "own");
    EXPECT_ERROR("ALTER TABLE t DROP COLUMN b", "index");
    DO("CREATE UNIQUE INDEX u ON t(title); INSERT INTO t(title, b) VALUES('owl', 'hoots') "
       "ON CONFLICT DO UPDATE SET b = excluded.b; REPLACE INTO t(title, b) VALUES('cat', 'hoots')");
    EXPECT_ROWS("SELECT rowid FROM t WHERE t MATCH 'hoots OR naps'; REINDEX i; VACUUM; "
                "PRAGMA integrity_check", "4;8;ok");
    EXPECT_ROWS("DELETE FROM t; SELECT count(*) FROM t WHERE t MATCH 'dog'; "
                "PRAGMA integrity_check", "0;ok");
    DO("DROP INDEX i");
    EXPECT_ERROR("SELECT * FROM t WHERE t MATCH 'dog'", "no such column");
}
END_TEST

START_TEST(table_has_several_indexes)
{
    add_animals("CREATE TABLE t(a, b); CREATE INDEX i ON t USING fulltext(a); "
                "CREATE INDEX j ON t USING fulltext(b)");
    EXPECT_ERROR("SELECT rowid FROM t WHERE t MATCH 'dog'", "t is ambiguous");
    EXPECT_ERROR("SELECT bm25(t) FROM t WHERE b MATCH 'dog'", "t is ambiguous");
    EXPECT_ROWS("SELECT rowid FROM t WHERE i MATCH 'dog'; SELECT rowid FROM t WHERE b MATCH 'dog'",
                "2;1;5");
    EXPECT_ROWS("SELECT rowid FROM t WHERE a MATCH 'red' AND j MATCH 'dog'", "1");
    EXPECT_ROWS("SELECT highlight(j, 0, '[', ']') FROM t WHERE j MATCH 'dog' ORDER BY bm25(j) "
                "LIMIT 1", "[dog] [dog] [dog]");
    EXPECT_ROWS("SELECT rowid, rank < 0 FROM t WHERE j MATCH 'dog' ORDER BY rank", "5|1;1|1");
}
END_TEST

START_TEST(a_locale_is_kept_beside_its_text)
{
    DO("CREATE VIRTUAL TABLE t USING fts5(a, u UNINDEXED, b, locale = 1); INSERT INTO t VALUES "
       "(fts5_locale('de', 'guten Tag'), fts5_locale('fr', 'non'), fts5_locale('', 7))");
    EXPECT_ROWS("SELECT *, fts5_get_locale(t, 0), fts5_get_locale(t, 1), fts5_get_locale(t, 2) "
                "FROM t", "guten Tag|non|7|de|NULL|NULL");
    EXPECT_ROWS("SELECT highlight(t, 0, '[', ']') FROM t(fts5_locale('de', 'tag'))", "guten [Tag]");
    EXPECT_ROWS("SELECT rowid FROM t(fts5_insttoken('gut*')); SELECT rowid FROM t('de')", "1");
    DO("UPDATE t SET rowid = 5, b = fts5_locale('en', 'day'); INSERT INTO t(t) VALUES('rebuild')");
    EXPECT_ROWS("SELECT * FROM t_content; PRAGMA integrity_check", "5|guten Tag|non|day|de|en;ok");
    EXPECT_ROWS("UPDATE t SET a = a; SELECT l0, l2 FROM t_content", "NULL|en");
    EXPECT_ERROR("SELECT fts5_get_locale(t, 3) FROM t", "out of range");
    EXPECT_ERROR("SELECT fts5_get_locale(t, 'a') FROM t", "non-integer");
    DO("CREATE VIRTUAL TABLE plain USING fts5(a)");
    EXPECT_ERROR("INSERT OR IGNORE INTO plain VALUES(fts5_locale('de', 'x'))",
                 "datatype mismatch; fts5_locale() requires locale=1");
    /* No prefix of a localized value may be read past its end. */
    DO("INSERT INTO t(a) SELECT substr(fts5_locale('de', 'x'), 1, value) "
       "FROM generate_series(0, 20); INSERT INTO t(t) VALUES('integrity-check')");
    EXPECT_ROWS("SELECT count(*) FROM t WHERE fts5_get_locale(t, 0) = 'de'", "2");
}
END_TEST

START_TEST(external_content_may_have_locales)
{
    DO("CREATE TABLE c(a, lang); INSERT INTO c VALUES('x y', 'de');"
       "CREATE VIEW v AS SELECT rowid AS id, fts5_locale(lang, a) AS a FROM c;"
       "CREATE VIRTUAL TABLE t USING fts5(a, content = v, content_rowid = id, locale = 1);"
       "INSERT INTO t(t) VALUES('rebuild'); INSERT INTO t(t, rank) VALUES('integrity-check', 1)");
    EXPECT_ROWS("SELECT a, fts5_get_locale(t, 0), snippet(t, 0, '[', ']', '', 5) FROM t('x')",
                "x y|de|[x] y");
    DO("INSERT INTO t(t, rowid, a) SELECT 'delete', id, a FROM v; SELECT * FROM t('x')");
}
END_TEST

START_TEST(sql_cannot_read_the_terms_of_a_deleted_row)
{
    DO("CREATE VIRTUAL TABLE t USING fts5(a); CREATE VIRTUAL TABLE v USING fts5vocab(t, row);"
       "INSERT INTO t(t, rank) VALUES('secure-delete', 1);"
       "INSERT INTO t VALUES('swordfish'), ('kept'), ('other')");
    for (int is_deleted = 0; is_deleted < 2; is_deleted++) {
        EXPECT_ROWS("SELECT count(*) FROM v WHERE term = 'swordfish';"
                    "SELECT count(*) FROM t_data WHERE instr(block, CAST('swordfish' AS BLOB))",
                    is_deleted ? "0;0" : "1;1");
        DO("DELETE FROM t WHERE rowid = 1");
    }
    EXPECT_ROWS("SELECT v FROM t_config WHERE k = 'secure-delete'", "1");
}
END_TEST

START_TEST(the_structure_record_changes_with_the_index)
{
    DO("CREATE VIRTUAL TABLE t USING fts5(a); INSERT INTO t VALUES('one');"
       "CREATE TABLE seen AS SELECT block FROM t_data WHERE id = 10");
    EXPECT_ROWS("SELECT count(*) FROM t_data JOIN seen USING (block)", "1");
    DO("UPDATE t SET a = 'two'");
    EXPECT_ROWS("SELECT count(*) FROM t_data JOIN seen USING (block)", "0");
}
END_TEST

START_TEST(tokendata_matches_terms_up_to_a_nul)
{
    DO(_i ? "CREATE VIRTUAL TABLE t USING fts5(a, content = '', tokendata = 1)"
          : "CREATE VIRTUAL TABLE t USING fts5(a, content = '')");
    DO("INSERT INTO t(t, rowid, a) VALUES('insert-tokens', 1, '61 62'), "
       "('insert-tokens', 2, '610078 620079'), ('insert-tokens', 3, '6161 610079')");
    EXPECT_ROWS("SELECT rowid FROM t('a')", _i ? "1;2;3" : "1");
    EXPECT_ROWS("SELECT rowid FROM t('a + b')", _i ? "1;2" : "1");
    EXPECT_ROWS("SELECT rowid FROM t('aa'); SELECT count(*) FROM t('a*')", "3;3");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("text_sql");
    TCase *cases = tcase_create("text_sql");

    tcase_add_checked_fixture(cases, open_memory, close_memory);
    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, match_finds_rows_in_any_or_one_column, 0, 2);
    tcase_add_loop_test(cases, rowid_bounds_compare_as_sql_does, 0, 2);
    tcase_add_loop_test(cases, match_is_right_under_or_not_and_case, 0, 2);
    tcase_add_loop_test(cases, functions_follow_their_row_through_sorts_and_joins, 0, 2);
    tcase_add_loop_test(cases, ranked_scans_agree_with_a_full_sort, 0, 2);
    tcase_add_loop_test(cases, malformed_query_reports_its_position_and_changes_nothing, 0, 2);
    tcase_add_loop_test(cases, trigrams_serve_like_and_glob, 0, 2);
    tcase_add_loop_test(cases, changes_are_seen_at_once_and_undone_by_rollback, 0, 2);
    tcase_add_loop_test(cases, failed_statement_keeps_the_rows_buffered_before_it, 0, 2);
    tcase_add_loop_test(cases, triggers_write_and_read_the_index, 0, 2);
    tcase_add_loop_test(cases, two_connections_write_different_rows_and_both_commit, 0, 3);
    tcase_add_loop_test(cases, serializable_inserts_into_an_fts5_table_do_not_conflict, 0, 2);
    tcase_add_loop_test(cases, open_query_survives_writes_of_its_connection, 0, 2);
    tcase_add_loop_test(cases, rename_reopen_and_drop, 0, 2);
    tcase_add_loop_test(cases, out_of_memory_is_an_error_and_leaks_nothing, 0, 2);
    tcase_add_test(cases, bad_arguments_get_the_messages_of_fts5);
    tcase_add_test(cases, rowids_are_chosen_and_checked);
    tcase_add_test(cases, settings_are_validated_and_stored);
    tcase_add_loop_test(cases, delete_command_removes_only_the_given_terms, 0, 2);
    tcase_add_test(cases, contentless_tables_keep_only_what_they_are_asked_to);
    tcase_add_test(cases, external_content_is_read_from_a_table_or_view);
    tcase_add_loop_test(cases, vocabulary_tables_list_terms, 0, 2);
    tcase_add_test(cases, contentless_table_is_copied_by_its_tokens);
    tcase_add_test(cases, index_options_choose_the_tokenizer_and_the_ranking);
    tcase_add_test(cases, index_follows_its_table);
    tcase_add_test(cases, table_has_several_indexes);
    tcase_add_test(cases, a_locale_is_kept_beside_its_text);
    tcase_add_test(cases, external_content_may_have_locales);
    tcase_add_test(cases, sql_cannot_read_the_terms_of_a_deleted_row);
    tcase_add_test(cases, the_structure_record_changes_with_the_index);
    tcase_add_loop_test(cases, tokendata_matches_terms_up_to_a_nul, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
