/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_vector_types.c: random expressions over times, decimals and text must give the same results
 * on column tables, where kernels and caches compute them, as on row tables with the same rows.
 */
#include <sdb/function.h>

#include "engine/base/bytes.h"
#include "tests/engine/batch/vector_tests.h"

#define ANY_OF(g, list) ((list)[random_below(&(g)->random, sizeof(list) / sizeof *(list))])

struct typed_generator {
    uint64_t random;
    char text[QUERY_SIZE_MAX];
    size_t size;
};

/*
 * In a template, @ and a letter stand for an expression: T a timestamp, D a date, M a decimal, I an
 * integer, R a real, S text, V an interval, P a predicate. Others are a unit (U), a format (F), a
 * modifier (O), a comparison (C), a bucket width (W) and a small number (N).
 */
static const char *const time_leaves[] = {"t", "t", "ms", "z", "loose", "wide",
                                          "TIMESTAMP '2024-02-29 12:00:00.25'"};
static const char *const time_forms[] = {
    "date_trunc(@U, @T)", "date_trunc(@U, @D)", "(@T + @V)", "(@T - @V)", "(@D + @V)",
    "@T::TIMESTAMP", "@T::TIMESTAMPTZ", "@D::TIMESTAMP", "time_bucket(@W, @T)",
    "time_bucket(@W, @T, '2024-01-01 00:07:00')", "date_add(@T, @V)", "datetime(@T)",
    "datetime(@T, @O)", "datetime(i * 9973, 'unixepoch', @O)", "to_timestamp(@I)", "epoch_ms(@I)",
    "make_timestamp(@I)", "(@T AT TIME ZONE 'Europe/Berlin')", "coalesce(@T, @T)",
    "CASE WHEN @P THEN @T ELSE @T END"};
static const char *const date_leaves[] = {"d", "d", "DATE '2024-03-01'"};
static const char *const date_forms[] = {
    "@T::DATE", "(@D + @I)", "(@D - @N)", "last_day(@T)", "date(@T)", "date(@T, @O, @O)",
    "date(i * 86399, 'unixepoch')", "CASE WHEN @P THEN @D END"};
static const char *const decimal_leaves[] = {"p", "p", "q", "whole", "huge"};
static const char *const decimal_forms[] = {
    "(@M + @M)", "(@M - @M)", "(@M * @M)", "(@M * 1.05)", "(1 - @M)", "(@M * @I)", "(@M % @N)",
    "(@M % 0.7)", "(- @M)", "abs(@M)", "round(@M, @N)", "round(@M)", "floor(@M)", "ceil(@M)",
    "trunc(@M)", "@M::DECIMAL(12, 1)", "@M::DECIMAL(20, 6)", "try_cast(@M AS DECIMAL(4, 2))",
    "@I::DECIMAL(18, 3)", "@R::DECIMAL(18, 2)", "coalesce(@M, 0)",
    "CASE WHEN @P THEN @M ELSE 0 END", "CASE WHEN @P THEN @M WHEN @P THEN @M END"};
static const char *const integer_leaves[] = {"i", "i", "id", "@N"};
static const char *const integer_forms[] = {
    "date_part(@U, @T)", "date_part(@U, @D)", "date_part('dow', @T)", "date_part('doy', @T)",
    "date_diff(@U, @T, @T)", "date_diff(@U, @D, @T)", "(@D - @D)", "unixepoch(@T)", "epoch_us(@T)",
    "epoch_ms(@T)", "length(@S)", "octet_length(@S)", "@M::INTEGER", "@R::INTEGER",
    "CAST(@R AS INTEGER)", "(@I + @I)", "(@I * @I)", "(@I - @I)", "(- @I)", "abs(@I)", "(@I & 5)",
    "(@P)", "(@P)", "coalesce(@I, @I)", "CASE WHEN @P THEN @I ELSE @N END", "instr(@S, 'e')"};
static const char *const real_leaves[] = {"r", "r", "2.5e0"};
static const char *const real_forms[] = {
    "(@M / @M)", "(@M / 3)", "(@R * @M)", "(@R + 0.5)", "@M::REAL", "@I::REAL", "epoch(@T)",
    "epoch(@T - @T)", "julianday(@T)", "floor(@R)", "ceil(@R)", "abs(@R)", "(- @R)",
    "round(@R)", "round(@R, @N)", "round(@I, 1)", "sqrt(@R)", "ln(@I)", "log(@M)", "exp(@R)",
    "pow(@R, @N)", "pow(@M, 0.5)", "sin(@I)", "CASE WHEN @P THEN @R ELSE 0 END"};
static const char *const text_leaves[] = {"label", "label", "s", "s", "version"};
static const char *const text_forms[] = {
    "strftime(@F, @T)", "strftime(@T, @F)", "strftime(@F, @D)", "strftime(@F, @T, @O)",
    "strftime(@F, i * 1777, 'unixepoch')", "dayname(@T)", "monthname(@D)", "time(@T)",
    "substr(@T, 1, 9 + @N)", "substr(@T, 6 + @N, 5)", "left(@T, 9 + @N)", "substr(@S, @N)",
    "substr(@S, @N, @N)", "lower(@S)", "upper(@S)", "(@S || @S)", "(@S || '-' || @I)", "(@M || '')",
    "CAST(@S AS TEXT)", "@T::TEXT", "nullif(@S, 'red')", "regexp_replace(@S, '[a-e]+', 'x')",
    "split_part(@S, ' ', 2)", "coalesce(@S, 'none')", "CASE WHEN @P THEN 'a' WHEN @P THEN 'b' END",
    "CASE WHEN @P THEN 'a' ELSE 'c' END", "CASE @I WHEN 1 THEN @S ELSE @I END"};
static const char *const interval_leaves[] = {
    "INTERVAL '90 minutes'", "INTERVAL '1 month'", "INTERVAL '-3 days 0.5 seconds'",
    "INTERVAL '7000 years'", "INTERVAL '40 days'"};
static const char *const interval_forms[] = {"(@T - @T)", "(@T - @D)"};
static const char *const predicate_leaves[] = {
    "t @C '2024-03-01 10:00'", "ms @C '2024-01-01 00:10:00.5'", "z @C '2024-01-20 03:00:00+02'",
    "t BETWEEN '2024-01-02' AND '2024-01-03 12:30:00'", "loose @C '2024-01-01 01:00:00.50'",
    "p @C 12.5", "p @C '-3.755'", "q NOT BETWEEN 0.02 AND 0.065", "whole @C 7.5", "p > 1e3",
    "q IN (0.05, 0.1, '0.070', 3)", "whole NOT IN (1, 2.0, 3.5)", "p @C 260",
    "d IN ('2024-01-05', '2024-02-29')", "t IN ('2024-01-01 00:00:00', '2024-01-01 00:37:01')",
    "version @C '1.50'", "version IN ('1.25', '1.5')", "s @C ''", "s LIKE '%e 1%'"};
static const char *const predicate_forms[] = {
    "@T @C @T", "@D @C @T", "@D @C @D", "@M @C @M", "@M @C @I", "@M @C @R", "@M @C 4.20",
    "@I @C @I", "@I @C @N", "@R @C 3", "@S @C @S", "@S @C 'green'", "@V @C @V", "@T IS NULL",
    "@M IS NOT NULL", "@S LIKE '%E%'", "@T LIKE '2024-01%'", "@I IN (1, 3, 2024)",
    "@M IN (1, 2.5, NULL)", "(@P) AND (@P)", "(@P) OR (@P)", "NOT (@P)"};
static const char *const units[] = {"'microsecond'", "'millisecond'", "'second'", "'minute'",
                                    "'hour'", "'day'", "'week'", "'month'", "'quarter'", "'year'"};
static const char *const formats[] = {"'%Y-%m'", "'%H'", "'%H:%M'", "'%Y-%m-%d %H:00'", "'%w %j'",
                                      "'%F %T'", "'%a %-d %b'", "'%d %H:%M'", "'%p %%'", "'%f'"};
static const char *const modifiers[] = {
    "'start of month'", "'start of day'", "'+1 day'", "'-5 hours'", "'+90 minutes'", "'weekday 1'",
    "'+1.5 days'", "'+1 month'", "'+30 seconds'"};
static const char *const operators[] = {"=", "<>", "<", "<=", ">", ">="};
static const char *const widths[] = {"'5 minutes'", "INTERVAL '1 day'", "'1 month'", "'7d'", "90",
                                     "'250ms'"};
static const char *const small_numbers[] = {"0", "1", "2", "3", "4", "5", "7", "8"};

static const char *template_of(struct typed_generator *g, char kind, bool is_leaf)
{
    switch (kind) {
    case 'T': return is_leaf ? ANY_OF(g, time_leaves) : ANY_OF(g, time_forms);
    case 'D': return is_leaf ? ANY_OF(g, date_leaves) : ANY_OF(g, date_forms);
    case 'M': return is_leaf ? ANY_OF(g, decimal_leaves) : ANY_OF(g, decimal_forms);
    case 'I': return is_leaf ? ANY_OF(g, integer_leaves) : ANY_OF(g, integer_forms);
    case 'R': return is_leaf ? ANY_OF(g, real_leaves) : ANY_OF(g, real_forms);
    case 'S': return is_leaf ? ANY_OF(g, text_leaves) : ANY_OF(g, text_forms);
    case 'V': return is_leaf ? ANY_OF(g, interval_leaves) : ANY_OF(g, interval_forms);
    case 'P': return is_leaf ? ANY_OF(g, predicate_leaves) : ANY_OF(g, predicate_forms);
    case 'U': return ANY_OF(g, units);
    case 'F': return ANY_OF(g, formats);
    case 'O': return ANY_OF(g, modifiers);
    case 'C': return ANY_OF(g, operators);
    case 'W': return ANY_OF(g, widths);
    default: return ANY_OF(g, small_numbers);
    }
}

/* The first expansion is never a leaf. */
static void expand(struct typed_generator *g, const char *at, unsigned depth)
{
    for (; *at; at++) {
        if (*at == '@')
            expand(g, template_of(g, *++at, depth > 2 || (depth && random_below(&g->random, 3))),
                   depth + 1);
        else if (g->size + 1 < sizeof g->text)
            g->text[g->size++] = *at;
        else
            ck_abort_msg("the query is too long");
    }
    g->text[g->size] = '\0';
}

/* ---- the tables --------------------------------------------------------------------------- */

static struct typed_side {
    sdb_db *db;
    sdb_sql *sql;
} both[2];

static void run_on_each(const char *text)
{
    for (int i = 0; i < 2; i++) OK(sdb_sql_exec(both[i].sql, text, NULL, NULL));
}

/* The second group has NULLs, times before 1970, and numbers that overflow. */
static void add_typed_rows(unsigned first, unsigned count, bool is_odd)
{
    char text[2048];

    (void)snprintf(
        text, sizeof text,
        "WITH g(v, h, odd) AS (SELECT value, value * 2654435761 %% 1000003, %d "
        "FROM generate_series(%u, %u)), n AS (SELECT *, iif(odd AND h %% 11 = 0, NULL, h) AS x, "
        "iif(odd AND h %% 13 = 0, NULL, h) AS y FROM g) "
        "INSERT INTO e SELECT v, x %% 50 - 9, y / 64.0 - 99, "
        "datetime(1704067200 + v * 2221 + x * 0, 'unixepoch'), "
        "strftime('%%F %%H:%%M:%%f', 1704067200 + v * 0.75 + y * 0, 'unixepoch'), "
        "to_timestamp(1704067200 + x * 3.000125), "
        "strftime('%%F %%H:%%M:%%S', 1704067200 + y / 90, 'unixepoch') || "
        "iif(odd, '.' || (y %% 200), ''), "
        "make_timestamp((x - 300000) * iif(odd, 99999999977, 1000000)), "
        "date('2024-01-01', (y %% 400) || ' days'), (x %% 30000 - 4000) * 0.01, (y %% 11) * 0.01, "
        "x %% 12, (y - 500000) * iif(odd, 18446744073709, 7) || '.25', "
        "CASE x %% 5 WHEN 0 THEN 'red' WHEN 1 THEN 'green' WHEN 2 THEN 'Gr\303\274n Blue' "
        "WHEN 3 THEN '' WHEN 4 THEN 'SEA 2024' END, "
        "iif(y %% 9, 'The page ' || y || iif(y %% 7, '', ' \303\251t\303\251'), ''), "
        "'1.' || (10 + x %% 90) FROM n",
        is_odd, first, first + count - 1);
    run_on_each(text);
}

static void open_both(void)
{
    for (int i = 0; i < 2; i++) {
        sdb_sql_options sql_options = SDB_SQL_OPTIONS_INIT;
        sdb_options options = SDB_OPTIONS_INIT;

        options.scan_threads = 2;
        sql_options.morsel_rows = i ? 0 : 64;
        OK(sdb_open(":memory:", &options, &both[i].db));
        OK(sdb_sql_open(both[i].db, &sql_options, &both[i].sql));
    }
}

static void open_typed_tables(bool is_strict)
{
    open_both();
    for (int i = 0; i < 2; i++) {
        char text[512];

        (void)snprintf(text, sizeof text,
                       "CREATE TABLE e(id INTEGER, i INTEGER, r REAL, t %1$s, ms %1$s, z %2$s, "
                       "loose %1$s, wide %1$s, d %3$s, p DECIMAL(9, 2), q DECIMAL(4, 3), "
                       "whole DECIMAL(9, 0), huge DECIMAL(30, 2), label TEXT, s TEXT, version TEXT)"
                       "%4$s%5$s",
                       is_strict ? "TIMESTAMP" : "TEXT", is_strict ? "TIMESTAMPTZ" : "TEXT",
                       is_strict ? "DATE" : "TEXT", is_strict ? " STRICT" : "",
                       i ? "" : is_strict ? ", ENGINE = COLUMN" : " ENGINE = COLUMN");
        OK(sdb_sql_exec(both[i].sql, text, NULL, NULL));
    }
    add_typed_rows(0, 1100, false);
    add_typed_rows(1100, 600, true);
    add_typed_rows(1700, 20, true);
    run_on_each("UPDATE e SET p = 260, t = '2024-03-01 10:00:00' WHERE id = 1050");
}

static void close_typed_tables(void)
{
    for (int i = 0; i < 2; i++) {
        sdb_sql_close(both[i].sql);
        OK(sdb_close(both[i].db));
    }
}

/* ---- the comparison ----------------------------------------------------------------------- */

static int digest_typed_row(void *context, sdb_stmt *stmt)
{
    uint64_t digest = 0;

    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        const sdb_type type = sdb_stmt_type(stmt, i);
        const double r = type == SDB_REAL ? sdb_stmt_real(stmt, i) : 0;
        const sdb_slice text =
            type == SDB_REAL ? (sdb_slice){&r, sizeof r} : sdb_stmt_text(stmt, i);

        digest = sdb__digest(text.size ? text.data : "", text.size, digest + (uint64_t)type);
    }
    *(uint64_t *)context += digest;
    return 0;
}

/* False: both refuse it. */
static bool agrees(const char *query)
{
    uint64_t digests[2] = {0};
    sdb_status statuses[2];

    for (int i = 0; i < 2; i++)
        statuses[i] = sdb_sql_exec(both[i].sql, query, digest_typed_row, &digests[i]);
    if (statuses[0] != statuses[1] || (statuses[0] == SDB_OK && digests[0] != digests[1]))
        ck_abort_msg("the results differ (%d, %d): %s", statuses[0], statuses[1], query);
    return statuses[0] == SDB_OK;
}

/* With _i, the table is not STRICT, and its times are text that looks like them. */
START_TEST(expressions_agree_with_row_tables)
{
    static const char *const queries[] = {
        "SELECT id, min(@T) FROM e GROUP BY id", "SELECT id, min(@D) FROM e GROUP BY id",
        "SELECT id, min(@M) FROM e GROUP BY id", "SELECT id, min(@I) FROM e GROUP BY id",
        "SELECT id, min(@R) FROM e GROUP BY id", "SELECT id, min(@S) FROM e GROUP BY id",
        "SELECT id, min(@V) FROM e GROUP BY id", "SELECT id FROM e WHERE @P",
        "SELECT id, @T, @M FROM e WHERE (@P) OR id % 3 = 0",
        "SELECT count(*), min(id) FROM e GROUP BY @T",
        "SELECT count(*), min(id) FROM e GROUP BY @M",
        "SELECT count(*), min(id) FROM e GROUP BY @S",
        "SELECT count(*), sum(id - n) FROM e, (SELECT id n, @M k FROM e LIMIT 40) WHERE k = p",
        "SELECT count(*), sum(a.id - b.id) FROM e a JOIN e b ON a.ms = b.loose AND a.i < @N"};
    static struct typed_generator g;
    const unsigned count = suite_counts(60, 350, 20000);
    unsigned accepted = 0;

    g.random = suite_seed("expressions_agree_with_row_tables", 1);
    open_typed_tables(!_i);
    for (unsigned i = 0; i < count; i++) {
        g.size = 0;
        expand(&g, queries[i % (sizeof queries / sizeof *queries)], 0);
        accepted += agrees(g.text);
    }
    ck_assert_uint_gt(accepted, count / 2);
    close_typed_tables();
}
END_TEST

static void expect_plan(const char *query, const char *line)
{
    char text[1024];
    const char *plan;

    (void)snprintf(text, sizeof text, "EXPLAIN ANALYZE %s", query);
    plan = sql_rows(both[0].sql, text);
    ck_assert_msg(strstr(plan, line), "%s: %s", query, plan);
}

static pthread_t test_thread;

static sdb_status third(sdb_call *call)
{
    if (!pthread_equal(pthread_self(), test_thread)) return SDB_INVALID;
    sdb_give_int(call, sdb_arg_int(call, 0) / 3);
    return SDB_OK;
}

START_TEST(ordinary_code_runs_inside_the_pipeline)
{
    static const char *const cases[][2] = {
        {"SELECT label, sum(i) FROM e WHERE third(id) % 5 = 1 GROUP BY 1", "VECTOR HASH FOR GROUP"},
        {"SELECT third(i), max(third(id) + p) FROM e GROUP BY 1", "VECTOR HASH FOR GROUP"},
        {"SELECT count(*) FROM e a JOIN e b ON a.id = b.i WHERE third(a.id + b.id) % 2",
         "VECTOR HASH JOIN, AGGREGATE"},
        {"SELECT count(b.id) FROM e a LEFT JOIN e b ON a.i = b.id WHERE third(b.id) < 4",
         "VECTOR HASH JOIN, AGGREGATE"},
        {"SELECT sum((SELECT max(n) FROM k WHERE n < e.i)) FROM e", "VECTOR AGGREGATE"},
        {"SELECT count(*) FROM e WHERE (i, whole) IN (SELECT n, n FROM k)", "VECTOR AGGREGATE"},
        {"SELECT id, (SELECT min(n) || s FROM k WHERE n > i) FROM e ORDER BY 2, 1 LIMIT 200",
         "ROW BY ROW EXPRESSION"},
        {"SELECT a.id, b.id FROM e a LEFT JOIN e b ON third(a.id) = b.id AND third(b.i) > 0",
         "VECTOR HASH JOIN"},
        {"SELECT a.id, b.id FROM e a JOIN e b ON a.id = third(b.id) + 9", "VECTOR HASH JOIN"},
        {"SELECT n, count(id) FROM e RIGHT JOIN k ON third(i) < n AND third(id) = 1 GROUP BY 1",
         "VECTOR HASH JOIN"},
        {"SELECT i, count(*) FROM e GROUP BY 1 HAVING third(count(*)) > 0 ORDER BY 2",
         "VECTOR SORT"},
        {"SELECT id FROM e WHERE third(id) = 4", "ROW BY ROW FILTER: a subquery"},
        {"SELECT third(id) FROM e", "ROW BY ROW RESULTS: a subquery"}};
    const sdb_function function = {.size = sizeof function, .name = "third", .args = 1,
                                   .flags = SDB_FUNCTION_PURE, .each = third};

    test_thread = pthread_self();
    open_typed_tables(true);
    run_on_each("CREATE TABLE k(n INTEGER); INSERT INTO k VALUES (1), (4), (9), (30)");
    for (int i = 0; i < 2; i++) OK(sdb_sql_define(both[i].sql, &function));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ck_assert_msg(agrees(cases[i][0]), "%s", cases[i][0]);
        expect_plan(cases[i][0], cases[i][1]);
    }
    expect_plan("SELECT count(*) FROM k FULL JOIN e ON n = id", "ROW BY ROW SELECT: a FULL JOIN");
    expect_plan("SELECT 1 FROM k, e RIGHT JOIN k j ON j.n = id", "SELECT: a RIGHT JOIN after");
    expect_plan("SELECT DISTINCT i FROM e LIMIT 3", "ROW BY ROW DISTINCT: it can stop");
    expect_plan("SELECT row_number() OVER () FROM e", "ROW BY ROW WINDOW: all calls");
    close_typed_tables();
}
END_TEST

static int64_t ticks;

/* Returns 1, 2, 3 and so on, and fails once at the number that its argument gives. */
static sdb_status tick(sdb_call *call)
{
    if (!pthread_equal(pthread_self(), test_thread) || ++ticks == sdb_arg_int(call, 0))
        return SDB_INVALID;
    sdb_give_int(call, ticks);
    return SDB_OK;
}

START_TEST(volatile_functions_are_called_once_for_each_row)
{
    static const char *const cases[][2] = {
        {"SELECT count(*), sum(id) FROM e WHERE tick(0) % 3 = 0", "VECTOR AGGREGATE"},
        {"SELECT sum(tick(0) * id), count(*) FROM e WHERE id % 2", "VECTOR AGGREGATE"},
        {"SELECT tick(0) % 7 AS t, sum(id) FROM e GROUP BY t", "VECTOR HASH FOR GROUP BY"},
        {"SELECT id, tick(0) * 7 % 1009 AS t FROM e ORDER BY t DESC, id LIMIT 9", "VECTOR SORT"},
        {"SELECT id, rank() OVER (ORDER BY tick(0) % 50) FROM e", "VECTOR SORT FOR WINDOWS"},
        {"SELECT DISTINCT tick(0) % 11 FROM e", "VECTOR HASH FOR DISTINCT"},
        {"SELECT sum(t - u), max(t) FROM (SELECT t, t AS u FROM (SELECT tick(0) t FROM e))",
         "VECTOR AGGREGATE"},
        {"SELECT id, tick(0) FROM e LIMIT 5", "VECTOR SCAN"},
        {"SELECT count(*) FROM e a JOIN e b USING (id) WHERE tick(0) % 4 = 0", "VECTOR HASH JOIN"},
        {"SELECT count(*) FROM e a, e b WHERE tick(-1 - a.id) % 9 = 0 AND b.id = 5", "HASH JOIN"},
        {"SELECT count(*), count(b.id) FROM e a LEFT JOIN e b ON a.id = b.id AND tick(0) % 2",
         "VECTOR HASH JOIN"},
        {"SELECT count(*), count(a.id) FROM e a RIGHT JOIN e b ON a.id = b.id AND tick(0) % 2",
         "VECTOR HASH JOIN"},
        {"SELECT (SELECT random() r FROM e ORDER BY r LIMIT 1) < -(1 << 62)", "VECTOR SORT"},
        {"SELECT count(DISTINCT random()) = count(*) FROM e", "a function that is not determin"}};
    const sdb_function function = {.size = sizeof function, .name = "tick", .args = 1,
                                   .each = tick};

    test_thread = pthread_self();
    open_typed_tables(true);
    for (int i = 0; i < 2; i++) OK(sdb_sql_define(both[i].sql, &function));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint64_t digests[2] = {0};

        for (int side = 0; side < 2; side++) {
            ticks = 0;
            MUST(sdb_sql_exec(both[side].sql, cases[i][0], digest_typed_row, &digests[side]));
        }
        ck_assert_msg(digests[0] == digests[1], "%s", cases[i][0]);
        expect_plan(cases[i][0], cases[i][1]);
    }
    expect_plan("SELECT count(*) FROM e a JOIN e b ON a.id = tick(-b.id - 1) WHERE a.id < 3",
                "ROW BY ROW SELECT: a join key that is not deterministic");
    /* The statement ends at the failure. */
    ticks = 0;
    ck_assert_int_lt(sdb_sql_exec(both[0].sql, "SELECT sum(tick(9)) FROM e", NULL, NULL), SDB_OK);
    ck_assert_int_eq(ticks, 9);
    close_typed_tables();
}
END_TEST

static sdb_status last_byte_key(sdb_call *call)
{
    const sdb_slice text = sdb_arg_text(call, 0);
    const size_t size = text.size != 0;

    sdb_give_text(call, size ? (const char *)text.data + text.size - size : "", size);
    return SDB_OK;
}

START_TEST(user_collations_leave_the_scan_vectorized)
{
    static const char *const cases[][2] = {
        {"SELECT count(*) FROM e WHERE s COLLATE last > 'c'", "VECTOR AGGREGATE"},
        {"SELECT id FROM e ORDER BY s COLLATE last, id LIMIT 9", "RESULTS: a user-defined coll"},
        {"SELECT count(*) FROM e GROUP BY s COLLATE last", "GROUP BY: a user-defined collation"},
        {"SELECT s FROM e UNION ALL SELECT 'x' ORDER BY 1 COLLATE last", "SORT FOR ORDER BY"}};
    const sdb_function function = {.size = sizeof function, .name = "collate last", .args = 1,
                                   .flags = SDB_FUNCTION_PURE, .each = last_byte_key};

    open_typed_tables(true);
    for (int i = 0; i < 2; i++) OK(sdb_sql_define(both[i].sql, &function));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ck_assert_msg(agrees(cases[i][0]), "%s", cases[i][0]);
        expect_plan(cases[i][0], cases[i][1]);
        expect_plan(cases[i][0], "VECTOR SCAN e");
    }
    close_typed_tables();
}
END_TEST

START_TEST(subqueries_of_decimals_become_joins)
{
    static const char *const conditions[] = {
        "p = (SELECT min(p) FROM e g WHERE g.i = e.i)",
        "(SELECT max(p) FROM e g WHERE g.whole = e.whole) < p * 2",
        "id > (SELECT 0.5 * sum(p) FROM e g WHERE g.id = e.i)",
        "(SELECT sum(q) FROM e g WHERE g.id = e.i) IS NULL",
        "(SELECT max(whole) FROM e g WHERE g.id = e.i) > 9",
        "(SELECT max(ms) - min(ms) FROM e g WHERE g.i = e.i) > t - ms"};
    char query[256];

    open_typed_tables(true);
    run_on_each("DELETE FROM e WHERE id > 100 AND id % 9");
    for (size_t i = 0; i < sizeof conditions / sizeof *conditions; i++) {
        (void)snprintf(query, sizeof query, "SELECT id FROM e WHERE %s", conditions[i]);
        ck_assert_msg(agrees(query), "%s", query);
        expect_plan(query, "VECTOR SCAN g");
    }
    close_typed_tables();
}
END_TEST

/* With _i there are so few series that each is divided by time. Some rows stay pending. */
START_TEST(series_tables_agree_with_row_tables)
{
    static const char *const queries[] = {
        "SELECT * FROM m WHERE n % 97 = 3 ORDER BY n",
        "SELECT hour(t), count(*), sum(n * v) FROM m GROUP BY 1",
        "SELECT host, count(v), max(t) FROM m WHERE t >= '2024-01-01 03:00' AND v < 9 GROUP BY 1",
        "SELECT sum(n) FROM m WHERE t BETWEEN '2024' AND '2024-01-01 01:00' AND host > 'h2' AND n",
        "SELECT upper(host), median(n) FROM m WHERE host IS NULL OR n < 900 GROUP BY 1",
        "SELECT name, sum(n) FROM m JOIN hosts USING (host) GROUP BY 1",
        "SELECT sum(step) FROM (SELECT n - lag(n) OVER (PARTITION BY host ORDER BY t) step FROM m)",
        "SELECT t, n FROM m ORDER BY v DESC, n LIMIT 5"};
    char text[512];

    open_both();
    OK(sdb_sql_exec(both[0].sql, "CREATE TABLE m(t TIMESTAMP, host TEXT, v REAL, n INTEGER) "
                                 "ENGINE = SERIES", NULL, NULL));
    OK(sdb_sql_exec(both[1].sql, "CREATE TABLE m(t TIMESTAMP, host TEXT, v REAL, n INTEGER) STRICT",
                    NULL, NULL));
    (void)snprintf(text, sizeof text,
                   "INSERT INTO m SELECT datetime(1704067200 + value, 'unixepoch'), "
                   "nullif('h' || (value %% %d), 'h0'), nullif(value %% 41, 7) / 4.0, value "
                   "FROM generate_series(1, %d); VACUUM", _i ? 2 : 9, _i ? 140000 : 9000);
    run_on_each(text);
    run_on_each("INSERT INTO m VALUES ('2023-06-01 00:00:00.000000001', 'h1', 1, 3), "
                "('2025-01-01 00:00:00.250', 'h1', 2, 100), ('2024-01-01', 'new', 3, 197);"
                "DELETE FROM m WHERE n = 294; CREATE TABLE hosts(host TEXT, name TEXT);"
                "INSERT INTO hosts VALUES ('h1', 'one'), ('new', 'two'), ('none', 'three')");
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i += _i ? 2 : 1) {
        ck_assert_msg(agrees(queries[i]), "%s", queries[i]);
        expect_plan(queries[i], "VECTOR SCAN m");
    }
    expect_plan("SELECT host, avg(v) FROM m GROUP BY 1", "aggregates");
    close_typed_tables();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("vector_types");
    TCase *cases = tcase_create("types");

    tcase_set_timeout(cases, 600);
    tcase_add_loop_test(cases, expressions_agree_with_row_tables, 0, 2);
    tcase_add_test(cases, subqueries_of_decimals_become_joins);
    tcase_add_test(cases, ordinary_code_runs_inside_the_pipeline);
    tcase_add_test(cases, volatile_functions_are_called_once_for_each_row);
    tcase_add_test(cases, user_collations_leave_the_scan_vectorized);
    tcase_add_loop_test(cases, series_tables_agree_with_row_tables, 0,
                        suite_runs_large_cases() ? 2 : 1);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
