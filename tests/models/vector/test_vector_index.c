/* SPDX-License-Identifier: Apache-2.0 */
/* test_vector_index.c: queries through a vector index: plans, recall, filters and joins. */
#include "engine/base/clock.h"
#include "index/ann/ann_distance.h"
#include "tests/models/vector/vector_fixture.h"

enum { FILLED = 3000, QUERIES = 20, QUERY_SEED = 1000001 };

static sdb_db *db;
static sdb_sql *sql;
static struct vector_model model;

static void set_up(void)
{
    memset(&model, 0, sizeof model);
    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_sql_open(db, NULL, &sql));
}

static void tear_down(void)
{
    sdb__ann_disable_simd(false);
    GIVES("PRAGMA integrity_check", "ok");
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

static void fill_and_index(int rows)
{
    DO(CREATE_TABLE);
    model_fill(sql, &model, 0, rows, 1);
    DO(CREATE_INDEX);
}

#define USES_INDEX(query) plan_has(sql, query, "USING VECTOR INDEX")
#define RECALL(query, tags) model_recall(sql, &model, query, tags, QUERY_SEED, QUERIES)

START_TEST(the_planner_uses_the_index_only_for_the_nearest_few)
{
    fill_and_index(1000);
    ck_assert(USES_INDEX("SELECT id FROM t ORDER BY l2_distance(v, ?) LIMIT 5"));
    ck_assert(USES_INDEX("SELECT id FROM t ORDER BY cosine_distance(?, v), id LIMIT 3 OFFSET 5"));
    ck_assert(USES_INDEX("SELECT id FROM t ORDER BY inner_product(v, ?) DESC LIMIT 5"));
    ck_assert(!USES_INDEX("SELECT id FROM t ORDER BY inner_product(v, ?) LIMIT 5"));
    ck_assert(!USES_INDEX("SELECT id FROM t ORDER BY l2_distance(v, ?) DESC LIMIT 5"));
    ck_assert(!USES_INDEX("SELECT id FROM t ORDER BY l2_distance(v, ?)"));
    ck_assert(!USES_INDEX("SELECT id FROM t ORDER BY l1_distance(v, ?) LIMIT 5"));
    ck_assert(!USES_INDEX("SELECT id FROM t NOT INDEXED ORDER BY l2_distance(v, ?) LIMIT 5"));
    ck_assert(!USES_INDEX("SELECT tag FROM t GROUP BY tag ORDER BY l2_distance(v, ?) LIMIT 5"));
    ck_assert(!USES_INDEX("SELECT row_number() OVER (ORDER BY l2_distance(v, ?)) FROM t LIMIT 5"));
    ck_assert_double_eq(RECALL("SELECT id, l2_distance(v, ?1), rank() OVER (ORDER BY "
                               "l2_distance(v, ?1, 0.01)) FROM t WHERE tag < 500 LIMIT 10", 500),
                        1);
    ck_assert_double_eq(RECALL(NEAREST_WHERE("NOT INDEXED"), 1000), 1);
    /* A limit that turns out to be none needs every row, in order. */
    (void)model_query(sql, &model, "SELECT id, l2_distance(v, ?1) AS d FROM t ORDER BY d "
                                   "LIMIT (SELECT -1)", 1, 1000, MODEL_ROWS);
    (void)model_query(sql, &model, "SELECT id, l2_distance(v, ?1) AS d FROM t WHERE tag < 700 "
                                   "ORDER BY d LIMIT (SELECT -1)", 1, 700, MODEL_ROWS);
    BALKS("SELECT id FROM t ORDER BY l2_distance(v, '[1]') LIMIT 1", "24 dimensions, got 1");
    GIVES("SELECT count(*) FROM (SELECT id FROM t ORDER BY l2_distance(v, NULL) LIMIT 4)", "4");
}
END_TEST

/* Runs a prepared EXPLAIN QUERY PLAN. The limit is a REAL, as JavaScript binds it. */
static bool searches(sdb_stmt *stmt, double limit)
{
    static const char words[] = "USING VECTOR INDEX";
    bool is_found = false;
    sdb_status status;

    if (sdb_stmt_params(stmt)) OK(sdb_stmt_bind_real(stmt, 1, limit));
    while ((status = sdb_stmt_step(stmt)) == SDB_OK) {
        const sdb_slice line = sdb_stmt_text(stmt, sdb_stmt_columns(stmt) - 1);

        is_found |= memmem(line.data, line.size, words, sizeof words - 1) != NULL;
    }
    ck_assert_int_eq(status, SDB_END);
    sdb_stmt_reset(stmt);
    return is_found;
}

#define PLAN_OF_NEAREST(from) "EXPLAIN QUERY PLAN SELECT id FROM " from \
                              " ORDER BY l2_distance(v, zeroblob(96)) LIMIT "

START_TEST(a_prepared_search_follows_the_table_and_its_limit)
{
    static const char *const texts[] = {
        PLAN_OF_NEAREST("t") "30", PLAN_OF_NEAREST("t") "?", PLAN_OF_NEAREST("t") "? OFFSET ?",
        PLAN_OF_NEAREST("t WHERE tag <> 7") "?", PLAN_OF_NEAREST("tags JOIN t USING (tag)") "?"};
    const int limit = _i == 3 ? 5 : 30; /* a filter makes the index pay later */
    sdb_stmt *early, *stmt;

    DO(CREATE_TABLE CREATE_INDEX "CREATE TABLE tags(tag INTEGER PRIMARY KEY);"
       "INSERT INTO tags SELECT value FROM generate_series(0, 999)");
    OK(sdb_stmt_prepare(sql, texts[_i], SDB_SQL_WHOLE, &early, NULL));
    (void)searches(early, limit); /* any plan suits an empty table */
    model_fill(sql, &model, 0, 100, 1);
    OK(sdb_stmt_prepare(sql, texts[_i], SDB_SQL_WHOLE, &stmt, NULL));
    ck_assert(!searches(stmt, limit));
    model_fill(sql, &model, 100, 1500, 1);
    ck_assert(searches(early, limit));
    ck_assert(searches(stmt, limit));
    if (sdb_stmt_params(stmt)) {
        ck_assert(!searches(stmt, 1000));
        ck_assert(searches(stmt, 5));
        ck_assert(!searches(stmt, -1));
        ck_assert(searches(stmt, 0));
    }
    sdb_stmt_free(early);
    sdb_stmt_free(stmt);
}
END_TEST

/* `_i`: 0 builds the index last, 1 first, and 2 last with the portable kernels. */
START_TEST(default_recall_is_high)
{
    sdb__ann_disable_simd(_i == 2);
    DO(_i == 1 ? CREATE_TABLE CREATE_INDEX : CREATE_TABLE);
    for (int first = 0; first < FILLED; first += 250)
        model_fill(sql, &model, first, first + 250, 1);
    if (_i != 1) DO(CREATE_INDEX);
    ck_assert_int_gt(sql_number(sql, "SELECT partitions FROM vector_index_stat('near')"), 40);
    ck_assert_double_ge(RECALL(NEAREST_WHERE(""), 1000), 0.95);
    /* Queries between the clusters are the hard case. */
    ck_assert_double_ge(model_recall(sql, &model, NEAREST_WHERE(""), 1000, 2, QUERIES), 0.95);
    ck_assert_double_lt(model_recall(sql, &model, "SELECT id, l2_distance(v, ?1, 0.01) AS d FROM t "
                                                  "ORDER BY d LIMIT 10", 1000, 2, QUERIES), 0.9);
    model_verify(sql, &model, 2);
}
END_TEST

START_TEST(a_listing_gives_a_query_for_each_of_its_rows)
{
    DO("CREATE TABLE d(id INTEGER PRIMARY KEY, v VECTOR(1)); CREATE INDEX dv ON d USING vector(v);"
       "INSERT INTO d VALUES(1, '[1.5]'), (2, '[2.1]'), (3, '[100]')");
    GIVES("SELECT id, name FROM d, sqlite_schema "
          "ORDER BY l2_distance(v, '[' || length(name) || ']') LIMIT 1", "2|dv");
}
END_TEST

START_TEST(filters_and_joins_keep_their_recall)
{
    fill_and_index(FILLED);
    ck_assert(USES_INDEX(NEAREST_WHERE("WHERE tag < 500")));
    ck_assert_double_ge(RECALL(NEAREST_WHERE("WHERE tag < 500"), 500), 0.95);
    ck_assert_double_ge(RECALL(NEAREST_WHERE("INDEXED BY near WHERE tag < 10"), 10), 0.95);
    ck_assert_double_eq(model_recall(sql, &model, NEAREST_WHERE("INDEXED BY near WHERE tag < 1"), 1,
                                     1, 2), 1);
    GIVES("SELECT id FROM t INDEXED BY near WHERE tag < 0 ORDER BY l2_distance(v, zeroblob(96)) "
          "LIMIT 3", "");
    DO("CREATE TABLE tags(tag INTEGER PRIMARY KEY, is_low); "
       "INSERT INTO tags SELECT id, id < 300 FROM t WHERE id < 1000");
    ck_assert(USES_INDEX(NEAREST_WHERE("JOIN tags USING (tag) WHERE is_low")));
    ck_assert_double_ge(RECALL(NEAREST_WHERE("JOIN tags USING (tag) WHERE is_low"), 300), 0.95);
    ck_assert_double_ge(RECALL(NEAREST_WHERE("WHERE tag IN (SELECT tag FROM tags WHERE is_low)"),
                               300), 0.95);
    DO("CREATE INDEX by_tag ON t(tag)");
    ck_assert(plan_has(sql, NEAREST_WHERE("WHERE tag < 2"), "by_tag"));
    ck_assert_double_eq(RECALL(NEAREST_WHERE("WHERE tag < 2"), 2), 1);
    ck_assert(USES_INDEX(NEAREST_WHERE("WHERE tag < 900")));
    GIVES("SELECT sum(id = (SELECT id FROM t ORDER BY l2_distance(v, q.v) LIMIT 1)) FROM t AS q "
          "WHERE id < 50", "50");
}
END_TEST

#define TO_ROW_5 "(SELECT v FROM t WHERE id = 5)"

START_TEST(the_usual_forms_of_a_search_use_the_index)
{
    static const char *const queries[] = {
        "SELECT id FROM t ORDER BY 1 - l2_distance(v, " TO_ROW_5 ") / 2 DESC LIMIT 1",
        "SELECT t.id FROM t, t AS x WHERE x.id = 5 ORDER BY l2_distance(t.v, x.v) LIMIT 1",
        "WITH q(e) AS " TO_ROW_5 " SELECT id FROM t ORDER BY l2_distance(v, (SELECT e FROM q)) "
        "LIMIT 1",
        "WITH q(e) AS (SELECT " TO_ROW_5 ") SELECT id FROM t, q ORDER BY l2_distance(v, e) LIMIT 1",
        "SELECT id FROM t WHERE l2_distance(v, " TO_ROW_5 ") < 0.001 "
        "ORDER BY l2_distance(v, " TO_ROW_5 ") LIMIT 9"};

    fill_and_index(FILLED);
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++) {
        ck_assert_msg(USES_INDEX(queries[i]), "%s", queries[i]);
        GIVES(queries[i], "5");
    }
    GIVES("SELECT t.id FROM t, t AS x WHERE x.id = -1 ORDER BY l2_distance(t.v, x.v) LIMIT 1", "");
    ck_assert(!USES_INDEX("SELECT id FROM t ORDER BY 1 - l2_distance(v, ?) LIMIT 5"));
    DO("CREATE INDEX by_tag ON t(tag); CREATE TABLE mine(tag PRIMARY KEY); "
       "INSERT INTO mine VALUES (3), (4)");
    ck_assert(!USES_INDEX(NEAREST_WHERE("WHERE tag = ?2")));
    ck_assert(!USES_INDEX(NEAREST_WHERE("WHERE tag IN (1, 2, 3)")));
    ck_assert(!USES_INDEX(NEAREST_WHERE("WHERE id BETWEEN 10 AND 30")));
    ck_assert(!USES_INDEX(NEAREST_WHERE("JOIN mine USING (tag)")));
}
END_TEST

/* The lowest effort makes the order of the index rough. */
START_TEST(pages_share_no_row)
{
    char page[200];

    fill_and_index(FILLED);
    DO("CREATE TABLE seen(id INTEGER PRIMARY KEY)");
    for (int offset = 0; offset < 300; offset += TOP) {
        (void)snprintf(page, sizeof page, "INSERT INTO seen SELECT id FROM t INDEXED BY near "
                       "ORDER BY l2_distance(v, zeroblob(96), 0.01) LIMIT 10 OFFSET %d", offset);
        DO(page);
    }
    GIVES("SELECT count(*) FROM seen", "300");
}
END_TEST

#define IN_TOPIC(query)                                                                            \
    "SELECT id FROM line WHERE topic = 3 ORDER BY l2_distance(v, '" query "') LIMIT "

/* The rows lie on a line. Those of topic 3 are at its end, except for one. */
START_TEST(a_search_far_from_its_filter_becomes_exact)
{
    DO("CREATE TABLE line(id INTEGER PRIMARY KEY, topic INT, v VECTOR(2)) STRICT;"
       "INSERT INTO line SELECT value, iif(value = 3, 3, value / 1000), json_array(value, 0) "
       "FROM generate_series(1, 3999);"
       "CREATE INDEX near ON line USING vector(v); CREATE INDEX by_topic ON line(topic)");
    ck_assert(USES_INDEX(IN_TOPIC("[0, 0]") "3"));
    GIVES(IN_TOPIC("[0, 0]") "3", "3;3000;3001");
    GIVES(IN_TOPIC("[0, 0]") "2 OFFSET 2", "3001;3002");
    ck_assert(strstr(sql_rows(sql, "EXPLAIN ANALYZE " IN_TOPIC("[0, 0]") "3"), "rows=1001,"));
    ck_assert(!strstr(sql_rows(sql, "EXPLAIN ANALYZE " IN_TOPIC("[3500, 0]") "3"), "rows=1001,"));
    DO("UPDATE line SET topic = 4 WHERE id > 3300");
    ck_assert(!USES_INDEX(IN_TOPIC("[0, 0]") "3"));
}
END_TEST

START_TEST(replaced_rows_keep_recall_and_free_their_space)
{
    int64_t bytes;

    DO(CREATE_TABLE);
    model_fill(sql, &model, 0, FILLED, 1);
    DO(_i ? CREATE_DERIVED_INDEX : CREATE_INDEX);
    bytes = sql_number(sql, "SELECT bytes FROM vector_index_stat('near')");
    for (int first = 0; first < FILLED / 2; first += 100)
        model_fill(sql, &model, first, first + 100, 20000);
    DO("VACUUM");
    ck_assert_double_ge(RECALL(NEAREST_WHERE(""), 1000), 0.95);
    ck_assert_double_ge(model_recall(sql, &model, NEAREST_WHERE(""), 1000, 2, QUERIES), 0.95);
    ck_assert_int_lt(sql_number(sql, "SELECT bytes FROM vector_index_stat('near')"),
                     bytes * 11 / 10);
    GIVES("DELETE FROM t WHERE id >= 5; VACUUM; "
          "SELECT entries, partitions, pending FROM vector_index_stat('near')", "5|1|0");
    GIVES("DELETE FROM t WHERE id >= 0; VACUUM; SELECT partitions FROM vector_index_stat('near')",
          "0");
    model_fill(sql, NULL, 0, 100, 1);
    GIVES("DELETE FROM t; SELECT entries, pending FROM vector_index_stat('near')", "0|0");
}
END_TEST

/* Small new clusters, spread evenly over the old partitions, cause no splits. */
START_TEST(centroids_follow_the_data)
{
    fill_and_index(MODEL_ROWS);
    for (int first = 0; first < MODEL_ROWS; first += 600) {
        DO("BEGIN");
        for (int id = first; id < first + 600; id += 3)
            OK(model_write(sql, &model, id, 20000 + 2 * (uint32_t)id));
        DO("COMMIT; VACUUM");
    }
    ck_assert_double_ge(model_recall(sql, &model, "SELECT id, l2_distance(v, ?1, 0.3) AS d FROM t "
                                                  "ORDER BY d LIMIT 10", 1000, 2, 300), 0.86);
}
END_TEST

/* How many of the distances of 20 queries' results are those of an exact scan. */
static int64_t agreeing_distances(const char *distance, const char *direction)
{
    char text[900];

    (void)snprintf(text, sizeof text, "SELECT 1 FROM m ORDER BY %s(v, ?) %s LIMIT 10", distance,
                   direction);
    ck_assert(USES_INDEX(text));
    (void)snprintf(
        text, sizeof text,
        "SELECT sum((SELECT count(*) FROM (SELECT %1$s(v, q.v) AS d FROM m ORDER BY d "
        "%2$s LIMIT 10) WHERE d IN (SELECT %1$s(v, q.v) AS e FROM m NOT INDEXED ORDER BY "
        "e %2$s LIMIT 10))) FROM m AS q WHERE rowid <= 20",
        distance, direction);
    return sql_number(sql, text);
}

static void copy_rows_as(const char *type, const char *value, const char *options)
{
    char text[400];

    (void)snprintf(text, sizeof text, "DROP TABLE IF EXISTS m; CREATE TABLE m(v %s) STRICT;"
                   "CREATE INDEX i ON m USING vector(v) %s; INSERT INTO m SELECT %s FROM t", type,
                   options, value);
    DO(text);
}

#define SCALED(factor) "(SELECT json_group_array(" factor ") FROM json_each(vector_extract(v)))"

START_TEST(every_metric_and_format_is_served)
{
    DO(CREATE_TABLE);
    model_fill(sql, NULL, 0, 800, 1);
    copy_rows_as("VECTOR(24)", SCALED("value * (1 + t.id % 7)"), "");
    ck_assert_int_ge(agreeing_distances("cosine_distance", ""), 190);
    ck_assert_int_ge(agreeing_distances("inner_product", "DESC"), 190);
    ck_assert_int_ge(agreeing_distances("vector_distance_dot", ""), 190);
    copy_rows_as("HALFVEC(24)", "iif(id = 30, zeroblob(96), v)", "WITH (metric = 'cosine')");
    ck_assert_int_ge(agreeing_distances("vector_distance_cos", ""), 190);
    ck_assert(!USES_INDEX("SELECT 1 FROM m ORDER BY l2_distance(v, ?) LIMIT 10"));
    copy_rows_as("INT8VEC(24)", SCALED("round(value * 70)"), "WITH (effort = 2)");
    ck_assert_int_ge(agreeing_distances("l2_distance", ""), 190);
    copy_rows_as("BIT(24)", "binary_quantize(v)", "");
    ck_assert_int_ge(agreeing_distances("hamming_distance", ""), 190);
    /* The codes cannot tell these apart, so exact distances must do all the work. */
    copy_rows_as("VECTOR(24)", SCALED("value + 5000"), "");
    ck_assert_int_ge(agreeing_distances("l2_distance", ""), 190);
}
END_TEST

START_TEST(equal_vectors_are_spread_over_partitions)
{
    DO("CREATE TABLE m(v VECTOR(2)); CREATE INDEX i ON m USING vector(v);"
       SERIES(1000) "INSERT INTO m SELECT iif(i = 77, '[5,5]', '[1,2]') FROM n; VACUUM");
    ck_assert_int_le(sql_number(sql, "SELECT largest_partition FROM vector_index_stat('i')"), 100);
    GIVES("SELECT id FROM vector_top_k('i', '[4,4]', 1)", "77");
    GIVES("REINDEX i; SELECT count(DISTINCT id) FROM vector_top_k('i', '[0,0]', 2000)", "1000");
}
END_TEST

START_TEST(replaced_pending_changes_hide_no_rows)
{
    DO("CREATE TABLE m(v VECTOR(2)); CREATE INDEX i ON m USING vector(v);"
       "INSERT INTO m VALUES ('[1,0]'), ('[50,0]'); BEGIN");
    DO(SERIES(12) "INSERT INTO m SELECT json_array(0, i) FROM n; DELETE FROM m WHERE rowid > 2;"
       "UPDATE m SET v = '[60,0]' WHERE rowid = 1");
    GIVES("SELECT id FROM vector_top_k('i', '[0,0]', 5)", "2;1");
    GIVES("SELECT rowid FROM m INDEXED BY i ORDER BY l2_distance(v, '[0,0]') LIMIT 5", "2;1");
    DO("COMMIT");
}
END_TEST

/* The entries of deleted rows stay in their partitions until the transaction ends. */
START_TEST(uncommitted_deletions_keep_recall)
{
    fill_and_index(FILLED);
    DO("BEGIN");
    for (int id = 0; id < FILLED; id++)
        if (id % 11) OK(model_write(sql, &model, id, 0));
    ck_assert_double_ge(model_recall(sql, &model, NEAREST_WHERE("INDEXED BY near"), 1000, 2, 40),
                        0.95);
    DO("COMMIT");
}
END_TEST

START_TEST(null_distances_sort_as_without_the_index)
{
    DO("CREATE TABLE m(v VECTOR(1)); " SERIES(500) "INSERT INTO m SELECT json_array(i) FROM n;"
       "UPDATE m SET v = NULL WHERE rowid = 9; CREATE INDEX i ON m USING vector(v);"
       "UPDATE m SET v = NULL WHERE rowid = 3");
    ck_assert(
        USES_INDEX("SELECT rowid FROM m WHERE v NOT NULL ORDER BY l2_distance(v, ?) LIMIT 3"));
    GIVES("SELECT rowid FROM m ORDER BY l2_distance(v, '[0]') NULLS FIRST LIMIT 3", "3;9;1");
    GIVES("SELECT rowid FROM m ORDER BY l2_distance(v, '[0]') LIMIT 3", "1;2;4");
    GIVES("SELECT rowid FROM m ORDER BY l2_distance(v, '[0]') NULLS LAST LIMIT 3", "1;2;4");
    GIVES("SELECT rowid FROM m WHERE v NOT NULL ORDER BY l2_distance(v, '[0]') LIMIT 3", "1;2;4");
    GIVES("SELECT rowid FROM m INDEXED BY i ORDER BY l2_distance(v, '[0]') NULLS LAST "
          "LIMIT 3 OFFSET 497", "500;3;9");
    GIVES("UPDATE m SET v = '[0]' WHERE rowid = 9; DELETE FROM m WHERE rowid = 3;"
          "SELECT rowid FROM m ORDER BY l2_distance(v, '[0]') LIMIT 2", "9;1");
}
END_TEST

START_TEST(expressions_and_partial_indexes_work)
{
    DO("CREATE TABLE m(doc, is_live); " SERIES(900)
       "INSERT INTO m SELECT json_object('e', json_array(i, 0)), i % 2 FROM n;"
       "CREATE INDEX i ON m USING vector(doc -> 'e') WITH (dimensions = 2) WHERE is_live");
#define BY_MEMBER                                                                                  \
    "SELECT rowid FROM m WHERE is_live ORDER BY l2_distance(doc -> 'e', '[9.9,0]') LIMIT 2"
    ck_assert(USES_INDEX(BY_MEMBER));
    GIVES(BY_MEMBER, "9;11");
    GIVES("UPDATE m SET is_live = NOT is_live WHERE rowid IN (9, 10);" BY_MEMBER, "10;11");
    BALKS("CREATE INDEX j ON m USING vector(doc)", "or WITH (dimensions = n)");
    BALKS("CREATE INDEX j ON m USING vector(doc, is_live)", "one key");
    BALKS("CREATE INDEX j ON m USING vector(doc) WITH (dimensions = 16001)", "between 1 and 16000");
    BALKS("CREATE INDEX j ON m USING vector(doc) WITH (metric = l3)", "metric must be");
    BALKS("CREATE INDEX j ON m USING vector(doc) WITH (effort = none)", "effort must be");
    BALKS("CREATE INDEX j ON m USING vector(doc) WITH (lists = 9)", "invalid vector index option");
    BALKS(CREATE_TABLE "CREATE INDEX j ON t USING vector(v) WITH (dimensions = 3)", "VECTOR(24)");
    BALKS("CREATE INDEX j ON t USING vector(v) WITH (metric = hamming)", "a column of bits");
}
END_TEST

START_TEST(libsql_statements_run_unchanged)
{
    DO("CREATE TABLE movies(title TEXT, embedding F32_BLOB(2));"
       "INSERT INTO movies VALUES ('far', vector32('[9,0]')), ('near', vector32('[1,1]'));"
       "CREATE INDEX movies_idx ON movies(libsql_vector_idx(embedding));"
       "CREATE INDEX IF NOT EXISTS movies_idx ON movies(libsql_vector_idx(embedding));"
       "CREATE INDEX l2 ON movies(libsql_vector_idx(embedding, 'metric=l2', 'max_neighbors=9')) "
       "WHERE title <> ')';");
    GIVES("SELECT title FROM vector_top_k('movies_idx', vector32('[1,0]'), 1) "
          "JOIN movies ON movies.rowid = id", "far");
    GIVES("SELECT *, distance FROM vector_top_k('main.l2', '[1,0]', 5.0)", "2|1.0;1|8.0");
    GIVES("SELECT sql FROM sqlite_schema WHERE name = 'l2'",
          "CREATE INDEX \"l2\" ON movies USING vector(embedding) WITH (metric = l2) WHERE title <> "
          "')'");
    GIVES("SELECT m.title, id FROM movies m, vector_top_k('l2', m.embedding, 1)", "far|1;near|2");
    GIVES("SELECT * FROM vector_top_k('l2', '[1,0]', 0)", "");
    /* The arrays are bits to the function. By the cosine of numbers, row 1 would be nearest. */
    GIVES("CREATE TABLE bits(v F1BIT_BLOB(3)); CREATE INDEX b ON bits(libsql_vector_idx(v));"
          SERIES(900) "INSERT INTO bits SELECT iif(i = 1, '[1,1,1]', '[0,0,0]') FROM n;"
          "SELECT rowid FROM bits ORDER BY vector_distance_cos(v, '[1,0,0]'), rowid LIMIT 1", "2");
    BALKS("SELECT * FROM vector_top_k('movies', '[1,0]', 1)", "no such vector index: movies");
    BALKS("SELECT * FROM vector_top_k('l2', '[1,0]', -1)", "k must be");
    BALKS("SELECT * FROM vector_top_k('l2', NULL, 1)", "got NULL");
    BALKS("CREATE INDEX j ON movies(libsql_vector_idx(embedding, 'fast'))", "invalid option");
    BALKS("CREATE INDEX j ON movies(libsql_vector_idx(title))", "declared VECTOR(n)");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("vector_index");
    TCase *cases = tcase_create("queries");

    tcase_set_timeout(cases, 300);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_test(cases, the_planner_uses_the_index_only_for_the_nearest_few);
    tcase_add_loop_test(cases, a_prepared_search_follows_the_table_and_its_limit, 0, 5);
    tcase_add_loop_test(cases, default_recall_is_high, 0, 3);
    tcase_add_test(cases, a_listing_gives_a_query_for_each_of_its_rows);
    tcase_add_test(cases, filters_and_joins_keep_their_recall);
    tcase_add_test(cases, the_usual_forms_of_a_search_use_the_index);
    tcase_add_test(cases, pages_share_no_row);
    tcase_add_test(cases, a_search_far_from_its_filter_becomes_exact);
    tcase_add_loop_test(cases, replaced_rows_keep_recall_and_free_their_space, 0, 2);
    tcase_add_test(cases, centroids_follow_the_data);
    tcase_add_test(cases, every_metric_and_format_is_served);
    tcase_add_test(cases, equal_vectors_are_spread_over_partitions);
    tcase_add_test(cases, replaced_pending_changes_hide_no_rows);
    tcase_add_test(cases, uncommitted_deletions_keep_recall);
    tcase_add_test(cases, null_distances_sort_as_without_the_index);
    tcase_add_test(cases, expressions_and_partial_indexes_work);
    tcase_add_test(cases, libsql_statements_run_unchanged);
    suite_add_tcase(suite, cases);
    suite_add_tcase(suite, vector_storage_cases());
    suite_add_tcase(suite, vector_derived_cases());
    return kv_main(suite);
}
