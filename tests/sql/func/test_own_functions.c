/* SPDX-License-Identifier: Apache-2.0 */
/* test_own_functions.c: functions that a program defines (sdb/function.h). */
#include <sdb/function.h>

#include <stdlib.h>

#include "tests/sql/sql_memory.h"
#include "tests/lib/suite.h"

static int begun, finished, done_with;

static void count_done(void *context)
{
    done_with += *(int *)context;
}

/* ---- functions ---------------------------------------------------------------------------- */

static sdb_status twice(sdb_call *call)
{
    switch (sdb_arg_type(call, 0)) {
    case SDB_INTEGER: sdb_give_int(call, 2 * sdb_arg_int(call, 0)); break;
    case SDB_REAL: sdb_give_real(call, 2 * sdb_arg_real(call, 0)); break;
    case SDB_TEXT: {
        sdb_slice text = sdb_arg_text(call, 0);
        char both[64];

        ck_assert_uint_lt(text.size, 32);
        memcpy(both, text.data, text.size);
        memcpy(both + text.size, text.data, text.size);
        sdb_give_text(call, both, 2 * text.size);
        break;
    }
    case SDB_BLOB: return sdb_call_fail(call, SDB_INVALID, "twice() takes no bytes");
    default: break;
    }
    return SDB_OK;
}

static sdb_status count_args(sdb_call *call)
{
    sdb_give_int(call, sdb_call_args(call));
    return SDB_OK;
}

static sdb_status answers_end(sdb_call *call)
{
    (void)call;
    return SDB_END;
}

/* The product of numbers, in memory of its own. */
static sdb_status product_step(sdb_call *call)
{
    int64_t **own = sdb_call_state(call, sizeof *own);

    if (!*own) {
        *own = malloc(sizeof **own);
        ck_assert_ptr_nonnull(*own);
        **own = 1;
        begun++;
    }
    if (sdb_arg_type(call, 0) == SDB_TEXT)
        return sdb_call_fail(call, SDB_INVALID, "product() takes numbers");
    **own *= sdb_arg_int(call, 0);
    return SDB_OK;
}

static sdb_status product_value(sdb_call *call)
{
    int64_t **own = sdb_call_state(call, 0);

    if (own && *own) sdb_give_int(call, **own);
    return SDB_OK;
}

static sdb_status product_inverse(sdb_call *call)
{
    int64_t **own = sdb_call_state(call, sizeof *own);

    **own /= sdb_arg_int(call, 0);
    return SDB_OK;
}

static sdb_status product_finish(sdb_call *call)
{
    int64_t **own = sdb_call_state(call, 0);

    ck_assert_int_eq(product_value(call), SDB_OK);
    if (own && *own) {
        free(*own);
        *own = NULL;
        finished++;
    }
    return SDB_OK;
}

static sdb_status define(const char *name, int args, sdb_call_fn each)
{
    sdb_function f = {.size = sizeof f, .name = name, .args = args, .each = each};

    return sdb_sql_define(sql, &f);
}

static void define_product(sdb_call_fn value, sdb_call_fn inverse)
{
    sdb_function f = {.size = sizeof f, .name = "product", .args = 1, .step = product_step,
                      .finish = product_finish, .value = value, .inverse = inverse};

    ck_assert_int_eq(sdb_sql_define(sql, &f), SDB_OK);
    begun = finished = 0;
}

static void setup(void)
{
    open_memory();
    DO("CREATE TABLE t(id INTEGER PRIMARY KEY, g, v);"
       "INSERT INTO t VALUES(1, 'a', 2), (2, 'a', 3), (3, 'b', 5), (4, 'b', 7), (5, 'b', 1)");
}

/* ---- claims ------------------------------------------------------------------------------- */

START_TEST(a_function_takes_and_gives_values_of_every_type)
{
    ck_assert_int_eq(define("twice", 1, twice), SDB_OK);
    GIVES("SELECT twice(21), twice(0.5), twice('ab'), twice(NULL)", "42|1.0|abab|NULL");
    GIVES("SELECT twice(x'01')", "SDB_INVALID: twice() takes no bytes");
    GIVES("SELECT twice(v) FROM t WHERE twice(v) > 5", "6;10;14");
    GIVES("SELECT twice(1, 2)",
          "SDB_INVALID: line 1, column 8: wrong number of arguments to function twice()");
}
END_TEST

START_TEST(own_functions_come_before_those_of_the_library)
{
    GIVES("SELECT upper('a'), upper('b') FROM t LIMIT 1", "A|B");
    ck_assert_int_eq(define("UPPER", SDB_ARGS_ANY, count_args), SDB_OK);
    GIVES("SELECT upper('a'), upper(), upper(1, 2)", "1|0|2");
    ck_assert_int_eq(define("upper", 2, twice), SDB_OK);
    GIVES("SELECT upper('a'), upper(3, 4)", "1|6");
    ck_assert_int_eq(define("upper", SDB_ARGS_ANY, NULL), SDB_OK);
    ck_assert_int_eq(define("upper", 2, NULL), SDB_OK);
    GIVES("SELECT upper('a')", "A");
}
END_TEST

START_TEST(statements_that_were_prepared_before_use_the_new_one)
{
    sdb_stmt *stmt;

    ck_assert_int_eq(define("f", 1, twice), SDB_OK);
    ck_assert_int_eq(sdb_stmt_prepare(sql, "SELECT f(21)", SDB_SQL_WHOLE, &stmt, NULL), SDB_OK);
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_OK);
    ck_assert_int_eq(sdb_stmt_int(stmt, 0), 42);
    ck_assert_int_eq(define("f", 1, count_args), SDB_BUSY);
    sdb_stmt_reset(stmt);
    ck_assert_int_eq(define("f", 1, count_args), SDB_OK);
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_OK);
    ck_assert_int_eq(sdb_stmt_int(stmt, 0), 1);
    sdb_stmt_reset(stmt);
    ck_assert_int_eq(define("f", 1, NULL), SDB_OK);
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_INVALID);
    sdb_stmt_free(stmt);
}
END_TEST

START_TEST(aggregates_have_a_state_for_each_group)
{
    define_product(NULL, NULL);
    GIVES("SELECT g, product(v) FROM t GROUP BY g", "a|6;b|35");
    GIVES("SELECT product(v) FILTER (WHERE v > 2), product(DISTINCT 2), sum(v) FROM t", "105|2|18");
    GIVES("SELECT product(v) FROM t WHERE 0", "NULL");
    GIVES("SELECT product(v) OVER () FROM t",
          "SDB_INVALID: line 1, column 8: product() may not be used as a window function");
    ck_assert_int_eq(begun, 4);
    ck_assert_int_eq(finished, begun);
}
END_TEST

START_TEST(each_group_that_was_begun_is_finished_once)
{
    sdb_stmt *stmt;

    define_product(product_value, NULL);
    GIVES("SELECT g, product(CASE id WHEN 5 THEN 'x' ELSE 1 END) FROM t GROUP BY id",
          "SDB_INVALID: product() takes numbers");
    ck_assert_int_eq(begun, 5);
    ck_assert_int_eq(finished, begun);
    ck_assert_int_eq(sdb_stmt_prepare(sql, "WITH n(i) AS (VALUES(1) UNION ALL SELECT i + 1 FROM n "
                                      "WHERE i < 1000) SELECT product(i) FROM n GROUP BY i",
                                      SDB_SQL_WHOLE, &stmt, NULL), SDB_OK);
    ck_assert_int_eq(sdb_stmt_step(stmt), SDB_OK);
    sdb_stmt_free(stmt);
    ck_assert_int_eq(begun, 6); /* one group at a time, as in SQLite */
    ck_assert_int_eq(finished, begun);
    GIVES("SELECT product(CASE id WHEN 3 THEN 'x' ELSE 1 END) OVER (ORDER BY id) FROM t",
          "SDB_INVALID: product() takes numbers");
    ck_assert_int_eq(finished, begun);
}
END_TEST

START_TEST(frames_that_move_give_the_same_with_an_inverse_and_without)
{
    static const char text[] = "SELECT product(v) OVER (ORDER BY id ROWS 1 PRECEDING), "
                               "product(v) FILTER (WHERE v > 1) OVER (PARTITION BY g ORDER BY id "
                               "ROWS BETWEEN CURRENT ROW AND 1 FOLLOWING) FROM t ORDER BY id";
    int without;

    define_product(product_value, NULL);
    GIVES(text, "2|6;6|3;15|35;35|7;7|NULL");
    ck_assert_int_eq(finished, begun);
    without = begun;
    define_product(product_value, product_inverse);
    GIVES(text, "2|6;6|3;15|35;35|7;7|1");
    ck_assert_int_eq(finished, begun);
    ck_assert_int_lt(begun, without);
}
END_TEST

START_TEST(a_context_is_done_with_when_nothing_needs_it)
{
    int one = 1, ten = 10, hundred = 100;
    sdb_function f = {.size = sizeof f, .name = "f", .args = 1, .each = twice, .context = &one,
                      .done = count_done};

    done_with = 0;
    ck_assert_int_eq(sdb_sql_define(sql, &f), SDB_OK);
    f.context = &ten;
    ck_assert_int_eq(sdb_sql_define(sql, &f), SDB_OK);
    ck_assert_int_eq(done_with, 1);
    f.context = &hundred;
    f.step = twice; /* which makes no sense beside `each` */
    ck_assert_int_eq(sdb_sql_define(sql, &f), SDB_INVALID);
    ck_assert_int_eq(done_with, 101);
    GIVES("SELECT f(1)", "2");
    sdb_sql_close(sql);
    ck_assert_int_eq(done_with, 111);
    ck_assert_int_eq(sdb_sql_open(db, NULL, &sql), SDB_OK);
}
END_TEST

static sdb_status defines(sdb_call *call)
{
    sdb_function f = {.size = sizeof f, .name = "g", .args = 1, .each = twice};

    return sdb_sql_define(sdb_call_sql(call), &f);
}

static sdb_status looks_up(sdb_call *call)
{
    sdb_stmt *stmt;
    sdb_status status = sdb_stmt_prepare(sdb_call_sql(call), "SELECT v FROM t WHERE id = ?",
                                         SDB_SQL_WHOLE, &stmt, NULL);

    if (status != SDB_OK) return status;
    status = sdb_stmt_bind_int(stmt, 1, sdb_arg_int(call, 0));
    if (status == SDB_OK) status = sdb_stmt_step(stmt);
    if (status == SDB_OK) sdb_give_int(call, sdb_stmt_int(stmt, 0));
    sdb_stmt_free(stmt);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status ends_transaction(sdb_call *call)
{
    return sdb_sql_exec(sdb_call_sql(call), "COMMIT", NULL, NULL);
}

START_TEST(a_function_may_run_statements_and_not_replace_functions)
{
    ck_assert_int_eq(define("v_of", 1, looks_up), SDB_OK);
    GIVES("SELECT v_of(id + 1) FROM t", "3;5;7;1;NULL");
    DO("UPDATE t SET v = v_of(id) + 1");
    GIVES("SELECT v FROM t", "3;4;6;8;2");
    ck_assert_int_eq(define("d", 1, defines), SDB_OK);
    GIVES("SELECT d(1)", "NULL");
    GIVES("INSERT INTO t(v) SELECT d(1)", "SDB_BUSY: unable to delete/modify user-function due to "
          "active statements; finish or reset them before defining g()");
    ck_assert_int_eq(define("ends", 0, ends_transaction), SDB_OK);
    GIVES("BEGIN; SELECT ends() FROM t",
          "SDB_BUSY: cannot change the transaction or its savepoints from within an SQL function");
    DO("COMMIT");
    ck_assert_int_eq(define("bad", 0, answers_end), SDB_OK);
    GIVES("SELECT bad()", "SDB_INVALID: bad() returned SDB_END; it must return SDB_OK or an error");
}
END_TEST

/* The order of texts read from their ends. */
static sdb_status backwards(sdb_call *call)
{
    sdb_slice text = sdb_arg_text(call, 0);
    char turned[64];

    ck_assert_uint_lt(text.size, sizeof turned);
    for (size_t i = 0; i < text.size; i++)
        turned[i] = ((const char *)text.data)[text.size - 1 - i];
    sdb_give_text(call, turned, text.size);
    return SDB_OK;
}

START_TEST(a_collation_is_a_function_that_gives_what_is_compared)
{
    sdb_function order = {.size = sizeof order, .name = "collate ends", .args = 1,
                          .flags = SDB_FUNCTION_PURE, .each = backwards};

    DO("CREATE TABLE w(s, n INT); INSERT INTO w VALUES('ab', 1), ('ba', 2), ('aa', 3), ('cb', 4)");
    GIVES("SELECT s FROM w ORDER BY s COLLATE ends",
          "SDB_INVALID: line 1, column 26: no such collation sequence: ends");
    OK(sdb_sql_define(sql, &order));
    GIVES("SELECT s FROM w ORDER BY s COLLATE ends", "aa;ba;ab;cb");
    GIVES("SELECT s AS x FROM w ORDER BY x COLLATE Ends DESC LIMIT 2", "cb;ab");
    GIVES("SELECT count(*) FROM w WHERE n COLLATE ends = '2' AND s COLLATE BINARY < 'c' COLLATE "
          "ends", "1");
    GIVES("SELECT s COLLATE ends FROM w ORDER BY 1", "aa;ba;ab;cb");
    GIVES("SELECT s FROM w WHERE s COLLATE ends < 'ab' ORDER BY n", "ba;aa");
    GIVES("SELECT s FROM w WHERE 'aa' < s COLLATE ends AND s COLLATE ends BETWEEN 'ba' AND 'ab'",
          "ab;ba");
    GIVES("SELECT count(*) FROM w WHERE s COLLATE ends IN ('ab', 'cb', s || 'x')", "2");
    GIVES("SELECT group_concat(s) OVER (ORDER BY s COLLATE ends) FROM w WHERE n > 2", "aa;aa,cb");
    GIVES("SELECT s, count(*) FROM w GROUP BY s COLLATE ends", "aa|1;ba|1;ab|1;cb|1");
    GIVES("SELECT max(s COLLATE ends) FROM w WHERE n < 4", "ab");
    GIVES("SELECT s FROM w UNION SELECT 'z' ORDER BY s COLLATE ends", "aa;ba;ab;cb;z");
}
END_TEST

/* ---- rows --------------------------------------------------------------------------------- */

struct place {
    int64_t words;
    size_t offset;
};

/* The words of a text, one at a time; "-" has no word. */
static sdb_status words(sdb_call *call)
{
    struct place *place = sdb_call_state(call, sizeof *place);
    sdb_slice text = sdb_arg_text(call, 0);
    const char *word = text.data;
    size_t size;

    ck_assert_ptr_nonnull(place);
    if (place->offset >= text.size) return SDB_END;
    word += place->offset;
    for (size = 0; place->offset + size < text.size && word[size] != ' ';) size++;
    place->offset += size + 1;
    begun += place->words == 0;
    sdb_give_int(call, ++place->words);
    if (*word != '-') sdb_give_text(call, word, size);
    return sdb_give_row(call);
}

static sdb_status words_finish(sdb_call *call)
{
    const struct place *place = sdb_call_state(call, sizeof *place);

    finished += place->words > 0;
    return SDB_OK;
}

/* As many columns as its argument says. */
static sdb_status wide_head(sdb_call *call)
{
    for (char name = 'a'; name < 'a' + sdb_arg_int(call, 0); name++) sdb_give_text(call, &name, 1);
    return SDB_OK;
}

static sdb_status wide(sdb_call *call)
{
    for (int row = 0; row < 2; row++) {
        for (int64_t i = 0; i < sdb_arg_int(call, 0); i++) sdb_give_int(call, 10 * row + i);
        OK(sdb_give_row(call));
    }
    return SDB_END;
}

static sdb_status gives_nothing(sdb_call *call)
{
    (void)call;
    return SDB_OK;
}

static sdb_status gives_too_much(sdb_call *call)
{
    sdb_give_int(call, 1);
    sdb_give_int(call, 2);
    return sdb_give_row(call);
}

START_TEST(functions_give_rows_in_from)
{
    sdb_function f = {.size = sizeof f, .name = "words", .args = 1, .rows = words,
                      .columns = "at, word", .finish = words_finish};

    begun = finished = 0;
    OK(sdb_sql_define(sql, &f));
    GIVES("SELECT * FROM words('a bc - d')", "1|a;2|bc;3|NULL;4|d");
    GIVES("SELECT word FROM words('a bc d') WHERE at > 1 ORDER BY at DESC", "d;bc");
    GIVES("SELECT at FROM words('a b c d') LIMIT 2", "1;2");
    GIVES("SELECT count(*) FROM words(NULL)", "0");
    DO("CREATE TABLE line(text); INSERT INTO line VALUES('x y'), ('z'), (NULL)");
    GIVES("SELECT word, count(*) OVER () FROM line, words(text)", "x|3;y|3;z|3");
    GIVES("SELECT text, word FROM line LEFT JOIN words(text) ON at = 2", "x y|y;z|NULL;NULL|NULL");
    ck_assert_int_eq(begun, finished);
    ck_assert_int_ge(begun, 6);
    GIVES("SELECT words('a')", "SDB_INVALID: line 1, column 8: no such function: words");
    GIVES("SELECT * FROM words()", "SDB_INVALID: line 1, column 15: no such table: words; no "
          "table-valued function has this name");
}
END_TEST

START_TEST(columns_may_depend_on_the_arguments)
{
    sdb_function f = {.size = sizeof f, .name = "wide", .args = 1, .rows = wide, .head = wide_head};

    OK(sdb_sql_define(sql, &f));
    GIVES("SELECT * FROM wide(3)", "0|1|2;10|11|12");
    GIVES("SELECT b, a FROM wide(2) WHERE a", "11|10");
    GIVES("SELECT * FROM wide(1 + 1)", "SDB_INVALID: line 1, column 20: the arguments of wide() "
          "must be literals, because they determine its columns");
}
END_TEST

START_TEST(what_rows_are_not_is_told)
{
    sdb_function f = {.size = sizeof f, .name = "bad", .args = 0, .rows = gives_nothing,
                      .columns = "x"};

    OK(sdb_sql_define(sql, &f));
    GIVES("SELECT * FROM bad()", "SDB_INVALID: bad() returned neither a row nor SDB_END");
    f.rows = gives_too_much;
    OK(sdb_sql_define(sql, &f));
    GIVES("SELECT * FROM bad()", "SDB_INVALID: bad() returned more values than its 1 columns");
    f.columns = NULL;
    ck_assert_int_eq(sdb_sql_define(sql, &f), SDB_INVALID);
}
END_TEST

START_TEST(long_lists_of_columns_may_find_no_memory)
{
    static char names[40000];
    sdb_function f = {.size = sizeof f, .name = "vast", .rows = gives_nothing, .columns = names};
    struct kv_ledger ledger = {.left = -1};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_status status = SDB_NOMEM;
    sdb_stmt *stmt = NULL;

    for (size_t i = 0; i + 1 < sizeof names; i++) names[i] = i < 1000 && i % 2 ? ',' : 'a';
    close_memory();
    options.allocator = &allocator;
    options.flags = SDB_OPEN_NO_THREADS;
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    OK(sdb_sql_define(sql, &f));
    for (long n = 0; status == SDB_NOMEM; n++) {
        atomic_store(&ledger.left, n);
        status = sdb_stmt_prepare(sql, "SELECT 1 FROM vast()", SDB_SQL_WHOLE, &stmt, NULL);
    }
    atomic_store(&ledger.left, -1);
    OK(status);
    sdb_stmt_free(stmt);
    close_memory();
    open_memory();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("own functions");
    TCase *cases = tcase_create("own functions");

    tcase_add_checked_fixture(cases, setup, close_memory);
    tcase_add_test(cases, a_function_takes_and_gives_values_of_every_type);
    tcase_add_test(cases, own_functions_come_before_those_of_the_library);
    tcase_add_test(cases, statements_that_were_prepared_before_use_the_new_one);
    tcase_add_test(cases, aggregates_have_a_state_for_each_group);
    tcase_add_test(cases, each_group_that_was_begun_is_finished_once);
    tcase_add_test(cases, frames_that_move_give_the_same_with_an_inverse_and_without);
    tcase_add_test(cases, a_context_is_done_with_when_nothing_needs_it);
    tcase_add_test(cases, a_function_may_run_statements_and_not_replace_functions);
    tcase_add_test(cases, a_collation_is_a_function_that_gives_what_is_compared);
    tcase_add_test(cases, functions_give_rows_in_from);
    tcase_add_test(cases, columns_may_depend_on_the_arguments);
    tcase_add_test(cases, what_rows_are_not_is_told);
    tcase_add_test(cases, long_lists_of_columns_may_find_no_memory);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
