/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_injected_failures.c: a statement that meets a failure gives its whole answer or an error.
 *
 * Each query runs on a row table and on a column table, as a SELECT and as an INSERT ... SELECT,
 * with enough memory and with so little that it spills. A clean run gives the answer and counts the
 * points at which a fault can occur. Then a sample of those points fails, one in each run.
 * SDB_TEST_FULL=1 tries every allocation and operator call of each SELECT, or about 1,000 of
 * them if there are over 2,000, and a larger sample of the other faults.
 */
#include <pthread.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sdb/function.h>

#include "tests/sql/sql_fixture.h"

enum { TABLE_ROWS = 2400, SAMPLED_POINTS = 20, SMALL_BUDGET = 600000, LARGE_BUDGET = 1 << 28 };

/* "@" is the table, and "#" is its column `id` behind the expression that may fail. */
static const char *const queries[] = {
    "SELECT id, name FROM @ WHERE # % 3 = 0",
    "SELECT #, upper(name) FROM @ LIMIT 5000 OFFSET 7",
    "SELECT sum(#), count(DISTINCT name) FROM @",
    "SELECT name, sum(#) FROM @ GROUP BY name HAVING count(*) > 1",
    "SELECT k, length(group_concat(name ORDER BY #)) + median(id) FROM @ GROUP BY k",
    "SELECT k, sum(#) FROM @ GROUP BY ROLLUP(k, id % 2)",
    "SELECT DISTINCT # % 700, name FROM @",
    "SELECT id, name FROM @ ORDER BY name, #",
    "SELECT id, name FROM @ ORDER BY # % 97, id LIMIT 20",
    "SELECT rank() OVER (PARTITION BY k ORDER BY name), sum(#) OVER (ORDER BY id ROWS 3 PRECEDING) "
    "FROM @",
    "SELECT id, sum(#) OVER (ORDER BY id ROWS 2 PRECEDING EXCLUDE CURRENT ROW) FROM @",
    "SELECT id, b.n FROM @ JOIN (SELECT id AS i, name AS n FROM @) b ON i = id + 1 WHERE # > 5",
    "SELECT #, i FROM @ FULL JOIN (SELECT id AS i FROM @ WHERE k = 1) ON i = id + 9",
    "SELECT #, i FROM @ ASOF JOIN (SELECT id AS i FROM @ WHERE k = 1) ON i > id",
    "WITH w AS (SELECT k, sum(#) FROM @ GROUP BY k) SELECT a.* FROM w a, w b "
    "WHERE a.k < 2 AND b.k > 1",
    "SELECT id, label FROM @ LEFT JOIN labels ON code = k % 2 + 1 AND (# + code) % 3",
    "SELECT id, label FROM (SELECT # AS id, k FROM @) FULL JOIN labels ON code = k",
    "SELECT id, value FROM @, generate_series(1, # % 2)",
    "SELECT sum(value), sum(#) FROM @, generate_series(k, k) WHERE id + k > 0",
    "SELECT sum(value), sum(#) FROM @ JOIN labels ON code = k % 2 + 1, generate_series(1, code)",
    "SELECT id, k FROM @ WHERE id IN (SELECT # * 2 FROM @) AND k NOT IN (SELECT code FROM labels)",
    "SELECT code, label FROM labels "
    "WHERE NOT EXISTS (SELECT 1 FROM @ WHERE k % 2 + 1 = code AND # < 0)",
    "SELECT id, k FROM @ a WHERE # > (SELECT avg(id) FROM @ b WHERE b.k = a.k)",
    "SELECT id, k FROM @ WHERE id > (SELECT avg(#) FROM @)",
    "SELECT #, name FROM @ UNION ALL SELECT code, label FROM labels",
    "SELECT # % 900, name FROM @ UNION SELECT id, name FROM @ ORDER BY 2, 1",
    "SELECT id, name FROM @ EXCEPT SELECT # * 2, name FROM @ INTERSECT SELECT id, name FROM @",
    "WITH w AS (SELECT # AS n FROM @) "
    "SELECT count(*), max(n) FROM (SELECT n FROM w UNION ALL SELECT -n FROM w)",
    "SELECT count(*), count(name) FROM (WITH w AS MATERIALIZED "
    "(SELECT substr(name, -9) AS name, # AS n FROM @ ORDER BY 1, 2 LIMIT 9000) SELECT * FROM w)",
    "WITH w AS MATERIALIZED (SELECT # AS n, name FROM @) "
    "SELECT n, name FROM w WHERE n > (SELECT avg(n) FROM w)",
    "WITH RECURSIVE w(n, depth) AS (SELECT #, 0 FROM @ UNION SELECT n / 2, depth + 1 FROM w "
    "WHERE depth < 2) SELECT count(*), sum(n) FROM w JOIN @ ON id = n",
};

enum { QUERY_COUNT = sizeof queries / sizeof *queries };

enum fault {
    FAULT_ALLOCATION, /* the n-th allocation fails; for an odd n, so do all later ones */
    FAULT_OPERATOR,   /* the n-th call of an operator, or batch of a pipeline, is cancelled */
    FAULT_FUNCTION,   /* a user-defined function fails at its n-th call, and at no other */
    FAULT_VALUE,      /* a cast fails in the n-th row, on whichever thread has it */
    FAULT_BUDGET,     /* the statement's memory is limited to n steps */
    FAULT_COUNT
};

enum { BUDGET_STEPS = 40, BUDGET_STEP_BYTES = 25000, POINTS_MAX = 1000 };

struct trial {
    const char *query, *table;
    const char *target; /* the table that the rows are inserted into; NULL: they are returned */
    long budget;
    enum fault fault;
};

struct outcome {
    sdb_status status;
    uint64_t digest; /* of the rows, in any order */
    long calls, points;
};

static struct kv_ledger ledger;
static sdb_allocator counting_allocator;
static pthread_t test_thread;
static long allocations, failing_allocation;
static struct kv_folder folder;
static sdb_db *db;
static sdb_sql *sql;
static atomic_long calls, failing_call, checks, failing_check;

/* Only this thread's allocations fail, so that no background task breaks a later run. */
static void *resize_or_fail(void *context, void *memory, size_t size)
{
    if (size && pthread_equal(pthread_self(), test_thread) && ++allocations >= failing_allocation &&
        (allocations == failing_allocation || failing_allocation % 2))
        return NULL;
    return counting_allocator.resize(context, memory, size);
}

static sdb_status probe(sdb_call *call)
{
    const long number = ++calls;

    if (number == failing_call)
        return sdb_call_fail(call, number % 2 ? SDB_INVALID : SDB_LIMIT, "injected failure");
    sdb_give_int(call, sdb_arg_int(call, 0));
    return SDB_OK;
}

static int on_progress(void *context)
{
    (void)context;
    return ++checks == failing_check;
}

static void run_formatted(const char *format, ...) __attribute__((format(printf, 1, 2)));

static void run_formatted(const char *format, ...)
{
    char text[256];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    OK(sdb_sql_exec(sql, text, NULL, NULL));
}

static void open_tables(bool has_file)
{
    const sdb_function function = {.size = sizeof function, .name = "probe", .args = 1,
                                   .each = probe};
    static const sdb_allocator allocator = {resize_or_fail, &ledger};
    sdb_sql_options sql_options = SDB_SQL_OPTIONS_INIT;
    sdb_options options = SDB_OPTIONS_INIT;

    test_thread = pthread_self();
    counting_allocator = kv_ledger_allocator(&ledger);
    options.allocator = &allocator;
    options.scan_threads = 2;
    options.durability = SDB_DURABILITY_NONE;
    sql_options.morsel_rows = 64;
    kv_folder_make(&folder);
    OK(sdb_open(has_file ? kv_in(&folder, "failures.sdb") : ":memory:", &options, &db));
    OK(sdb_sql_open(db, &sql_options, &sql));
    OK(sdb_sql_define(sql, &function));
    sdb_sql_on_progress(sql, on_progress, NULL);
    DO("CREATE TABLE by_row(id INTEGER, k INTEGER, name TEXT);"
       "CREATE TABLE by_column(id INTEGER, k INTEGER, name TEXT) ENGINE = COLUMN;"
       "CREATE TABLE row_target(a, b); CREATE TABLE column_target(a, b) ENGINE = COLUMN;"
       "CREATE TABLE labels(code INTEGER PRIMARY KEY, label TEXT);"
       "INSERT INTO labels VALUES (1, 'one'), (2, 'two'), (77, 'none')");
    run_formatted("INSERT INTO by_row SELECT value, value %% 10, "
                  "printf('%%0300d', value %% 1900) FROM generate_series(1, %d)", TABLE_ROWS);
    for (int half = 0; half < 2; half++) /* a row group for each thread */
        run_formatted("INSERT INTO by_column SELECT * FROM by_row WHERE (id > %d) = %d",
                      TABLE_ROWS / 2, half);
}

static sdb_status close_tables(void)
{
    sdb_status status;

    sdb_sql_close(sql);
    status = sdb_close(db);
    kv_folder_remove(&folder);
    ck_assert_int_eq(ledger.out, 0);
    return status;
}

/* The storage layer gives up its handle if it runs out of memory while it changes the file. */
static bool replace_unusable_database(void)
{
    if (!strstr(sql_rows(sql, "SELECT count(*) FROM labels"), "handle is unusable")) return false;
    (void)close_tables();
    open_tables(true);
    return true;
}

/* ---- one run ------------------------------------------------------------------------------ */

/* It allocates nothing, because each value is read as its own type. */
static int digest_row(void *digest, sdb_stmt *stmt)
{
    uint64_t hash = 1;

    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        const sdb_type type = sdb_stmt_type(stmt, i);
        const sdb_slice text = type == SDB_TEXT ? sdb_stmt_text(stmt, i) : (sdb_slice){0};

        for (size_t k = 0; k < text.size; k++) hash = hash * 31 + ((const uint8_t *)text.data)[k];
        hash += type == SDB_TEXT ? 0 : (uint64_t)sdb_stmt_int(stmt, i);
        hash = (hash ^ hash >> 29) * UINT64_C(0x9e3779b97f4a7c15) + type;
    }
    *(uint64_t *)digest += hash;
    return 0;
}

static void write_statement(const struct trial *t, long point, char *text, size_t size)
{
    /* A user-defined function keeps a query on one thread, so some runs must do without. */
    const bool uses_cast = t->fault == FAULT_VALUE ||
                           (t->fault != FAULT_FUNCTION && t->fault != FAULT_BUDGET &&
                            t->budget == LARGE_BUDGET);
    size_t at = t->target ? (size_t)snprintf(text, size, "INSERT INTO %s ", t->target) : 0;

    for (const char *c = t->query; *c; c++) {
        if (*c == '#' && uses_cast)
            at += (size_t)snprintf(text + at, size - at, "iif(id = %ld, 'n/a', id)::INTEGER",
                                   t->fault == FAULT_VALUE ? point : 0);
        else if (*c == '#' || *c == '@')
            at += (size_t)snprintf(text + at, size - at, "%s", *c == '@' ? t->table : "probe(id)");
        else
            at += (size_t)snprintf(text + at, size - at, "%c", *c);
        ck_assert_uint_lt(at, size);
    }
}

/* The fault occurs at `point`, which counts from 1, or not at all if that is 0. */
static struct outcome run_trial(const struct trial *t, long point, const char *text)
{
    struct outcome o = {0};
    char stored[64];

    run_formatted("PRAGMA soft_heap_limit = %ld",
                  t->fault == FAULT_BUDGET && point ? point * BUDGET_STEP_BYTES : t->budget);
    /* The statement must undo its own changes. A failed commit is tested with the storage layer. */
    if (t->target) DO("BEGIN");
    calls = checks = allocations = 0;
    failing_call = t->fault == FAULT_FUNCTION ? point : 0;
    failing_check = t->fault == FAULT_OPERATOR ? point : 0;
    failing_allocation = t->fault == FAULT_ALLOCATION ? point : 0;
    o.status = sdb_sql_exec(sql, text, digest_row, &o.digest);
    failing_call = failing_check = failing_allocation = 0;
    o.calls = calls;
    o.points = (const long[]){allocations, checks, calls, TABLE_ROWS, BUDGET_STEPS}[t->fault];
    if (t->fault == FAULT_ALLOCATION && replace_unusable_database()) {
        if (t->target) o.status = SDB_NOMEM; /* its transaction is lost */
        return o;
    }
    if (!t->target) return o;
    run_formatted("PRAGMA soft_heap_limit = %d", LARGE_BUDGET);
    (void)snprintf(stored, sizeof stored, "SELECT * FROM %s", t->target);
    OK(sdb_sql_exec(sql, stored, digest_row, &o.digest));
    ck_assert_msg(o.status == SDB_OK || !o.digest, "stored rows at point %ld: %s", point, text);
    if (sdb_sql_txn(sql)) DO("ROLLBACK");
    return o;
}

/* ---- the sweep ---------------------------------------------------------------------------- */

static bool is_expected(const struct trial *t, long point, const struct outcome *o)
{
    switch (t->fault) {
    case FAULT_ALLOCATION: return o->status == SDB_NOMEM || o->status == SDB_OK; /* as in a cache */
    case FAULT_OPERATOR: return o->status == (o->points >= point ? SDB_CANCELLED : SDB_OK);
    case FAULT_FUNCTION:
        return o->status == (point % 2 ? SDB_INVALID : SDB_LIMIT) && o->calls == point;
    case FAULT_VALUE: return o->status == SDB_INVALID;
    default: return o->status == SDB_LIMIT || o->status == SDB_OK;
    }
}

static void sweep(const struct trial *t, long seed)
{
    const bool is_by_row = t->fault == FAULT_FUNCTION || t->fault == FAULT_VALUE || t->target;
    const long tries = suite_counts(1, 2, is_by_row ? SAMPLED_POINTS : POINTS_MAX);
    struct outcome clean;
    char text[1024];
    long step;

    write_statement(t, 0, text, sizeof text);
    clean = run_trial(t, 0, text);
    ck_assert_msg(clean.status == SDB_OK && clean.digest, "%s: %s", text, sdb_errmsg());
    step = clean.points / tries | 1;
    for (long point = 1 + seed * 7919 % step; point <= clean.points; point += step) {
        struct outcome o;

        write_statement(t, point, text, sizeof text);
        o = run_trial(t, point, text);
        ck_assert_msg(is_expected(t, point, &o) &&
                          (o.status != SDB_OK || o.digest == clean.digest) &&
                          o.calls <= clean.calls,
                      "fault %d at %ld of %ld, budget %ld: %s (%s) after %ld of %ld calls: %s",
                      t->fault, point, clean.points, t->budget, sdb_status_name(o.status),
                      sdb_errmsg(), o.calls, clean.calls, text);
    }
}

static struct trial trial_of(int index, enum fault fault, bool inserts, long budget)
{
    const int query = index / 2;
    const char *target = (query + (int)fault) % 2 ? "row_target" : "column_target";

    return (struct trial){queries[query], index % 2 ? "by_column" : "by_row",
                          inserts ? target : NULL, budget, fault};
}

START_TEST(a_failure_gives_the_whole_answer_or_an_error)
{
    open_tables(true);
    for (int i = 0; i < 4 * FAULT_COUNT; i++) {
        const bool inserts = i & 1, spills = i & 2;
        const struct trial t =
            trial_of(_i, (enum fault)(i / 4), inserts, spills ? SMALL_BUDGET : LARGE_BUDGET);

        /* By default, each fault is tried in one of the four ways. */
        if (suite_count(i % 4 == (_i / 2 + i / 4) % 4, t.fault != FAULT_BUDGET || !spills))
            sweep(&t, _i + i);
    }
    OK(close_tables());
}
END_TEST

START_TEST(so_does_a_budget_that_is_exceeded_without_a_file)
{
    open_tables(false);
    /* So the sorts of the test above have to spill. */
    run_formatted("PRAGMA soft_heap_limit = %d", SMALL_BUDGET);
    BALKS("SELECT id FROM by_row ORDER BY name", "SDB_LIMIT");
    for (int i = 0; i < 2 * QUERY_COUNT; i++) {
        const struct trial t = trial_of(i, FAULT_BUDGET, _i, LARGE_BUDGET);

        sweep(&t, i);
    }
    OK(close_tables());
}
END_TEST

START_TEST(a_grouping_that_spills_computes_a_volatile_key_once)
{
    open_tables(true);
    run_formatted("PRAGMA soft_heap_limit = %d", SMALL_BUDGET);
    calls = 0;
    GIVES("SELECT count(*), sum(n) FROM (SELECT count(probe(1)) FILTER (WHERE probe(1)) AS n "
          "FROM by_row GROUP BY name || probe(0))", "1900|2400");
    ck_assert_int_eq(calls, 3L * TABLE_ROWS);
    OK(close_tables());
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("injected failures");
    TCase *cases = tcase_create("sweep");

    tcase_set_timeout(cases, 1200);
    tcase_add_loop_test(cases, a_failure_gives_the_whole_answer_or_an_error, 0, 2 * QUERY_COUNT);
    tcase_add_loop_test(cases, so_does_a_budget_that_is_exceeded_without_a_file, 0, 2);
    tcase_add_test(cases, a_grouping_that_spills_computes_a_volatile_key_once);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
