/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_index_use.c: random queries (app_queries.c) return what SQLite returns, and visit at most 20
 * times the rows that it does.
 *
 * sdb counts the rows that its scans read. SQLite does not, so its rows are taken to be a quarter
 * of its VM steps: its tightest filtering loop has three instructions. Up to MIN_FLAGGED rows are
 * always allowed, since sdb reads in batches and does not try to save a few hundred rows.
 *
 * Every flagged execution is printed. The test fails on any wrong result, but tolerates
 * FLAGGED_PER_1000, for the kinds that docs/design/sql.md lists under "Rows visited".
 *
 * A statement with parameters runs three times, with other values. SEED chooses the workload,
 * SCHEMAS the number of databases, and SQLITE the library. With SHOW=1, each schema is printed.
 */
#include <dlfcn.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "sql-lite-frontend/api/session.h"
#include "tests/lib/suite.h"
#include "tests/scaling/plan/app_queries.h"

enum { MAX_RATIO = 20, STEPS_PER_ROW = 4, MIN_FLAGGED = 1000, RUNS_WITH_PARAMS = 3, SKIPPED = 77 };
enum { SQLITE_ROW = 100, SQLITE_DONE = 101, SQLITE_INTERRUPT = 9, SQLITE_VM_STEP = 4 };
enum { STEPS_PER_CALL = 1000, FLAGGED_PER_1000 = 25 };

static struct {
    int (*open)(const char *path, void **out);
    int (*close)(void *db);
    int (*exec)(void *db, const char *text, void *callback, void *context, char **out_error);
    int (*prepare_v2)(void *db, const char *text, int size, void **out, const char **out_rest);
    int (*bind_int64)(void *stmt, int number, long long value);
    int (*bind_text)(void *stmt, int number, const char *text, int size, void (*free)(void *));
    int (*step)(void *stmt);
    int (*reset)(void *stmt);
    int (*finalize)(void *stmt);
    int (*column_count)(void *stmt);
    const char *(*column_text)(void *stmt, int column);
    int (*stmt_status)(void *stmt, int counter, int reset);
    void (*progress_handler)(void *db, int steps, int (*handler)(void *), void *context);
    const char *(*errmsg)(void *db);
} lite;

static bool load_symbol(void *library, const char *name, void *out)
{
    void *symbol = dlsym(library, name);

    memcpy(out, &symbol, sizeof symbol);
    return symbol != NULL;
}

static bool load_sqlite(void)
{
    const char *name = getenv("SQLITE");
    void *library = dlopen(name ? name : "libsqlite3.so.0", RTLD_NOW | RTLD_LOCAL);

#define LOAD(function) load_symbol(library, "sqlite3_" #function, (void *)&lite.function)
    return library && LOAD(open) && LOAD(close) && LOAD(exec) && LOAD(prepare_v2) &&
           LOAD(bind_int64) && LOAD(bind_text) && LOAD(step) && LOAD(reset) && LOAD(finalize) &&
           LOAD(column_count) && LOAD(column_text) && LOAD(stmt_status) &&
           LOAD(progress_handler) && LOAD(errmsg);
}

struct engines {
    void *lite, *lite_stmt;
    sdb_db *db;
    sdb_sql *sql;
    sdb_stmt *stmt;
    uint64_t seed;
    unsigned steps_left, max_steps;
};

struct outcome {
    uint64_t rows, digest, row_digest, visited;
};

struct totals {
    unsigned compared, with_rows, too_long, wrong, flagged;
};

/* `text` is NULL for an SQL NULL. The workload has no empty text. */
static void add_column(struct outcome *o, const char *text, size_t size)
{
    o->row_digest = text ? sdb__digest(text, size, o->row_digest + 1) : ~o->row_digest * 3;
}

static void end_row(struct outcome *o, enum agreement agreement)
{
    if (agreement == SAME_SEQUENCE) o->digest *= 1000003;
    if (agreement != SAME_COUNT) o->digest += o->row_digest;
    o->row_digest = 0;
    o->rows++;
}

static int count_steps(void *context)
{
    struct engines *e = context;

    if (e->steps_left < STEPS_PER_CALL) return 1;
    e->steps_left -= STEPS_PER_CALL;
    return 0;
}

/* False: SQLite itself takes too long for the comparison to show anything. */
static bool run_sqlite(struct engines *e, const struct query *q, struct outcome *o)
{
    int status;

    for (unsigned i = 0; i < q->param_count; i++) {
        const struct parameter *p = &q->params[i];

        ck_assert(!(p->text[0] ? lite.bind_text(e->lite_stmt, (int)i + 1, p->text, -1, NULL)
                               : lite.bind_int64(e->lite_stmt, (int)i + 1, p->number)));
    }
    e->steps_left = e->max_steps;
    if (q->writes) ck_assert(!lite.exec(e->lite, "BEGIN", NULL, NULL, NULL));
    while ((status = lite.step(e->lite_stmt)) == SQLITE_ROW) {
        for (int i = 0; i < lite.column_count(e->lite_stmt); i++) {
            const char *text = lite.column_text(e->lite_stmt, i);

            add_column(o, text, text ? strlen(text) : 0);
        }
        end_row(o, q->agreement);
    }
    ck_assert_msg(status == SQLITE_DONE || status == SQLITE_INTERRUPT, "%s: %s", q->text,
                  lite.errmsg(e->lite));
    o->visited = (uint64_t)lite.stmt_status(e->lite_stmt, SQLITE_VM_STEP, 1) / STEPS_PER_ROW;
    (void)lite.reset(e->lite_stmt);
    e->steps_left = UINT32_MAX;
    if (q->writes) (void)lite.exec(e->lite, "ROLLBACK", NULL, NULL, NULL); /* unless interrupted */
    return status == SQLITE_DONE;
}

static void run_sdb(struct engines *e, const struct query *q, struct outcome *o)
{
    sdb_status status;

    for (unsigned i = 0; i < q->param_count; i++) {
        const struct parameter *p = &q->params[i];

        ck_assert((p->text[0] ? sdb_stmt_bind_text(e->stmt, i + 1, p->text, strlen(p->text))
                              : sdb_stmt_bind_int(e->stmt, i + 1, p->number)) == SDB_OK);
    }
    if (q->writes) ck_assert(sdb_sql_exec(e->sql, "BEGIN", NULL, NULL) == SDB_OK);
    e->stmt->run.rows_read = 0;
    while ((status = sdb_stmt_step(e->stmt)) == SDB_OK) {
        for (unsigned i = 0; i < sdb_stmt_columns(e->stmt); i++) {
            const sdb_slice text = sdb_stmt_text(e->stmt, i);

            add_column(o, text.size ? text.data : NULL, text.size);
        }
        end_row(o, q->agreement);
    }
    ck_assert_msg(status == SDB_END, "%s: %s", q->text, sdb_errmsg());
    o->visited = e->stmt->run.rows_read;
    sdb_stmt_reset(e->stmt);
    if (q->writes) ck_assert(sdb_sql_exec(e->sql, "ROLLBACK", NULL, NULL) == SDB_OK);
}

static void report(const struct engines *e, const struct query *q, const char *what, uint64_t ours,
                   uint64_t theirs)
{
    printf("SEED=%llu shape %u: %s: %llu, SQLite %llu: %s", (unsigned long long)e->seed, q->shape,
           what, (unsigned long long)ours, (unsigned long long)theirs, q->text);
    for (const struct parameter *p = q->params; p < q->params + q->param_count; p++) {
        if (p->text[0])
            printf(" ['%s']", p->text);
        else
            printf(" [%lld]", (long long)p->number);
    }
    printf("\n");
    (void)fflush(stdout);
}

static void compare_run(struct engines *e, const struct query *q, struct totals *t)
{
    struct outcome ours = {0}, theirs = {0};

    if (!run_sqlite(e, q, &theirs)) {
        t->too_long++;
        return;
    }
    run_sdb(e, q, &ours);
    t->compared++;
    t->with_rows += theirs.rows > 0;
    if (ours.rows != theirs.rows || ours.digest != theirs.digest) {
        t->wrong++;
        report(e, q, "different result; rows", ours.rows, theirs.rows);
    }
    if (ours.visited > MIN_FLAGGED && ours.visited >= MAX_RATIO * theirs.visited) {
        t->flagged++;
        report(e, q, "rows visited", ours.visited, theirs.visited);
    }
}

static void compare_query(struct engines *e, struct query *q, struct totals *t)
{
    ck_assert_msg(!lite.prepare_v2(e->lite, q->text, -1, &e->lite_stmt, NULL), "%s: %s", q->text,
                  lite.errmsg(e->lite));
    ck_assert_msg(sdb_stmt_prepare(e->sql, q->text, strlen(q->text), &e->stmt, NULL) == SDB_OK,
                  "%s: %s", q->text, sdb_errmsg());
    for (unsigned run = 0; run < (q->param_count ? RUNS_WITH_PARAMS : 1); run++) {
        compare_run(e, q, t);
        workload_rebind(q);
    }
    (void)lite.finalize(e->lite_stmt);
    sdb_stmt_free(e->stmt);
}

static void compare_schema(uint64_t seed, unsigned rows, unsigned queries, struct totals *t)
{
    const char *script = workload_schema(seed, rows);
    struct engines e = {.seed = seed, .steps_left = UINT32_MAX, .max_steps = 25 * rows};
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    static struct query query;

    if (getenv("SHOW")) printf("%s", script);
    options.morsel_rows = UINT64_MAX / 2; /* rows that other threads read would not be counted */
    ck_assert(!lite.open(":memory:", &e.lite));
    ck_assert_msg(!lite.exec(e.lite, script, NULL, NULL, NULL), "%s", lite.errmsg(e.lite));
    lite.progress_handler(e.lite, STEPS_PER_CALL, count_steps, &e);
    ck_assert(sdb_open(":memory:", NULL, &e.db) == SDB_OK);
    ck_assert(sdb_sql_open(e.db, &options, &e.sql) == SDB_OK);
    ck_assert_msg(sdb_sql_exec(e.sql, script, NULL, NULL) == SDB_OK, "%s", sdb_errmsg());
    for (unsigned i = 0; i < queries; i++) {
        workload_query(seed, i, &query);
        compare_query(&e, &query, t);
    }
    sdb_sql_close(e.sql);
    ck_assert(sdb_close(e.db) == SDB_OK);
    ck_assert(!lite.close(e.lite));
}

START_TEST(queries_match_sqlite_and_read_no_more_than_20_times_its_rows)
{
    const uint64_t seed = suite_seed("index_use", 1);
    const char *wanted = getenv("SCHEMAS");
    const unsigned schemas = wanted ? (unsigned)strtoul(wanted, NULL, 10) : suite_counts(1, 2, 12);
    struct totals t = {0};

    for (unsigned i = 0; i < schemas; i++)
        compare_schema(seed + i, seed + i < 3 || (seed + i) % 4 ? 4000 : 30000,
                       suite_count(150, 600), &t);
    printf("%u executions compared, %u too long for SQLite; %u wrong, %u flagged\n", t.compared,
           t.too_long, t.wrong, t.flagged);
    (void)fflush(stdout);
    ck_assert_uint_eq(t.wrong, 0);
    ck_assert_uint_le(t.flagged, t.compared * FLAGGED_PER_1000 / 1000);
    ck_assert_uint_gt(t.with_rows, t.compared / 2);
    ck_assert_uint_lt(t.too_long, t.compared / 4);
}
END_TEST

int main(void)
{
    Suite *suite;
    TCase *cases;

    if (!load_sqlite()) {
        printf("skipped: cannot load libsqlite3.so.0; set SQLITE to its path\n");
        return SKIPPED;
    }
    suite = suite_create("index_use");
    cases = tcase_create("differential");
    tcase_set_timeout(cases, 1800);
    tcase_add_test(cases, queries_match_sqlite_and_read_no_more_than_20_times_its_rows);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
