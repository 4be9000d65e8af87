/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_random.c: random queries must give the same results on column tables, where typed
 * pipelines run them on several threads, as on row tables with the same rows.
 */

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "tests/engine/batch/vector_tests.h"

enum { ROWS_PER_INSERT = 20 };

struct side {
    sdb_db *db;
    sdb_sql *sql;
};

struct result {
    const struct random_query *query;
    uint64_t rows, digest;
};

static struct side open_side(const char *engine)
{
    sdb_sql_options sql_options = SDB_SQL_OPTIONS_INIT;
    sdb_options options = SDB_OPTIONS_INIT;
    struct side side;
    char text[256];

    options.scan_threads = 3;
    sql_options.morsel_rows = *engine ? 64 : 0;
    OK(sdb_open(":memory:", &options, &side.db));
    OK(sdb_sql_open(side.db, &sql_options, &side.sql));
    for (const char *name = "tuvx"; *name; name++) {
        (void)snprintf(text, sizeof text, "CREATE TABLE %c" RANDOM_COLUMNS "%s", *name,
                       *name == 'x' ? "" : engine);
        OK(sdb_sql_exec(side.sql, text, NULL, NULL));
    }
    return side;
}

static void run_on_both(const struct side *sides, const char *text)
{
    for (int i = 0; i < 2; i++) MUST(sdb_sql_exec(sides[i].sql, text, NULL, NULL));
}

/* A transaction of enough rows becomes a row group, with encodings of its own. */
static void insert(const struct side *sides, uint64_t *random, char table, unsigned first,
                   unsigned count, unsigned flavor)
{
    static struct random_query q;

    run_on_both(sides, "BEGIN");
    for (unsigned row = first; row < first + count; row += ROWS_PER_INSERT) {
        q.size = (size_t)snprintf(q.text, sizeof q.text, "INSERT INTO %c VALUES ", table);
        for (unsigned i = 0; i < ROWS_PER_INSERT; i++) {
            if (i) q.text[q.size++] = ',';
            random_row(&q, random, row + i, flavor);
        }
        run_on_both(sides, q.text);
    }
    run_on_both(sides, "COMMIT");
}

static uint64_t digest_value(sdb_stmt *stmt, unsigned column, bool merges_equals)
{
    sdb_type type = sdb_stmt_type(stmt, column);
    sdb_slice text = sdb_stmt_text(stmt, column);
    char room[256];

    if (type == SDB_REAL || (type == SDB_INTEGER && merges_equals)) {
        /* Sums may differ in their last bit. The factor moves round numbers away from ties. */
        const double r = sdb_stmt_real(stmt, column) * (1 + 3.7e-13);

        text = (sdb_slice){room, (size_t)snprintf(room, sizeof room, "%.11g",
                                                  merges_equals ? r + 0.0 : r)};
        type = SDB_REAL;
    } else if (type == SDB_TEXT && merges_equals && text.size < sizeof room) {
        for (size_t i = 0; i < text.size; i++)
            room[i] = (char)ascii_to_lower(((const uint8_t *)text.data)[i]);
        while (text.size && room[text.size - 1] == ' ') text.size--;
        text.data = room;
    }
    return sdb__digest(text.size ? text.data : "", text.size, (uint64_t)type);
}

static int add_row(void *context, sdb_stmt *stmt)
{
    struct result *result = context;
    uint64_t digest = result->query->is_ordered ? result->rows : 0;

    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        const uint64_t value = digest_value(stmt, i, result->query->has_any_of_equals);

        digest = sdb__digest(&value, sizeof value, digest);
    }
    result->rows++;
    result->digest += digest;
    return 0;
}

static int print_row(void *context, sdb_stmt *stmt)
{
    printf("%s", (const char *)context);
    for (unsigned i = 0; i < sdb_stmt_columns(stmt); i++) {
        const sdb_slice text = sdb_stmt_text(stmt, i);

        printf("|%d:%.*s", (int)sdb_stmt_type(stmt, i), (int)text.size,
               text.size ? (const char *)text.data : "");
    }
    printf("\n");
    return 0;
}

/* False: an integer sum overflows, which depends on the order of the rows. */
static bool compare(const struct side *sides, const struct random_query *q)
{
    static char labels[2][8] = {"typed", "rows"};
    struct result results[2] = {{.query = q}, {.query = q}};

    for (int i = 0; i < 2; i++) {
        const sdb_status status = sdb_sql_exec(sides[i].sql, q->text, add_row, &results[i]);

        if (status == SDB_LIMIT && strstr(sdb_errmsg(), "integer overflow")) return false;
        if (status != SDB_OK) ck_abort_msg("%s: %s: %s", labels[i], sdb_errmsg(), q->text);
    }
    if (results[0].rows == results[1].rows && results[0].digest == results[1].digest) return true;
    printf("%s\n", q->text);
    for (int i = 0; i < 2; i++) OK(sdb_sql_exec(sides[i].sql, q->text, print_row, labels[i]));
    (void)fflush(stdout);
    ck_abort_msg("the results differ; the log has the query and both results");
    return false;
}

static bool is_typed(sdb_sql *sql, const struct random_query *q)
{
    static char text[QUERY_SIZE_MAX + 32];

    (void)snprintf(text, sizeof text, "EXPLAIN QUERY PLAN %s", q->text);
    return strstr(sql_rows(sql, text), "VECTOR SCAN p") != NULL;
}

START_TEST(typed_pipelines_agree_with_row_tables)
{
    const struct side sides[2] = {open_side(" ENGINE = COLUMN"), open_side("")};
    const unsigned count = suite_counts(60, 300, 4000);
    uint64_t random = suite_seed("typed_pipelines_agree_with_row_tables", 1);
    static struct random_query q;
    unsigned compared = 0, typed = 0;

    for (unsigned flavor = 0; flavor < 4; flavor++)
        insert(sides, &random, 't', flavor * 1100, flavor < 2 ? 1100 : 520, flavor);
    insert(sides, &random, 'u', 900, 520, 2 * (unsigned)random_below(&random, 2));
    insert(sides, &random, 'v', 1090, 20, 3);
    insert(sides, &random, 'x', 1080, 20, 2);
    for (unsigned i = 0; i < count; i++) {
        if (i == count / 4 * 3)
            run_on_both(sides, "DELETE FROM t WHERE k % 7 = 3; UPDATE t SET n = 'none', i = 99 "
                               "WHERE k % 200 = 1; UPDATE u SET s = 'new' WHERE i = 4");
        random_query(&q, &random);
        compared += compare(sides, &q);
        typed += is_typed(sides[0].sql, &q);
    }
    ck_assert_uint_gt(compared, count - count / 4);
    ck_assert_uint_gt(typed, count - count / 10);
    for (int i = 0; i < 2; i++) {
        sdb_sql_close(sides[i].sql);
        OK(sdb_close(sides[i].db));
    }
}
END_TEST

void add_random_cases(Suite *suite)
{
    TCase *cases = tcase_create("random");

    tcase_set_timeout(cases, 600);
    tcase_add_test(cases, typed_pipelines_agree_with_row_tables);
    suite_add_tcase(suite, cases);
}
