/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_sqlite3_ext.c: R*Tree callbacks, deprecated calls, and sessions where they meet features of
 * sdb. sessions.py compares the rest of the session API with SQLite's.
 */
#include <sys/uio.h>
#include <stdlib.h>

#include "sql-lite-frontend/sqlite3/session/abi_session.h"
#include "tests/sql/sqlite3/shim_fixture.h"

static sqlite3 *db, *other;
static int calls;

static void open_both(void)
{
    OK(sqlite3_open(":memory:", &db));
    OK(sqlite3_open(":memory:", &other));
    calls = 0;
}

static void close_both(void)
{
    OK(sqlite3_close(db));
    OK(sqlite3_close(other));
}

/* ---- sessions ----------------------------------------------------------------------------- */

static sqlite3_session *record_after(const char *schema)
{
    sqlite3_session *session;

    RUN(db, schema);
    RUN(other, schema);
    OK(sqlite3session_create(db, "main", &session));
    OK(sqlite3session_object_config(session, SQLITE_SESSION_OBJCONFIG_SIZE, &(int){1}));
    OK(sqlite3session_attach(session, NULL));
    return session;
}

static int replace_if_possible(void *context, int type, sqlite3_changeset_iter *iter)
{
    (void)context;
    ck_assert_int_eq(sqlite3changeset_next(iter), SQLITE_MISUSE);
    return type == SQLITE_CHANGESET_DATA || type == SQLITE_CHANGESET_CONFLICT;
}

/* Applies the session's changes to `other`, and deletes it. */
static int replay(sqlite3_session *session)
{
    int size, code;
    void *data;

    OK(sqlite3session_changeset(session, &size, &data));
    ck_assert_int_eq(sqlite3session_changeset_size(session), size);
    sqlite3session_delete(session);
    code = sqlite3changeset_apply(other, size, data, NULL, replace_if_possible, NULL);
    sqlite3_free(data);
    return code;
}

START_TEST(session_covers_generated_columns_collations_and_lsm_tables)
{
    sqlite3_session *session = record_after(
        "CREATE TABLE t(g AS (v * 2), k TEXT PRIMARY KEY COLLATE NOCASE, v) ENGINE = lsm;"
        "INSERT INTO t VALUES('a', 1), ('b', 2); ALTER TABLE t ADD late DEFAULT 7");

    ck_assert(sqlite3session_isempty(session));
    RUN(db, "UPDATE t SET k = 'A' WHERE v = 1; UPDATE t SET v = 3 WHERE k = 'b'");
    ck_assert(!sqlite3session_isempty(session) && sqlite3session_memory_used(session) > 0);
    OK(replay(session));
    RETURNS(other, "SELECT * FROM t ORDER BY v", "2|A|1|7;6|b|3|7");
}
END_TEST

START_TEST(session_records_blob_writes)
{
    sqlite3_session *session = record_after(
        "CREATE TABLE t(k INTEGER PRIMARY KEY, v); INSERT INTO t VALUES(5, zeroblob(3))");
    sqlite3_blob *blob;

    OK(sqlite3_blob_open(db, "main", "t", "v", 5, 1, &blob));
    OK(sqlite3_blob_write(blob, "A", 1, 0));
    OK(sqlite3_blob_write(blob, "B", 1, 2));
    OK(sqlite3_blob_close(blob));
    OK(replay(session));
    RETURNS(other, "SELECT hex(v) FROM t", "410042");
}
END_TEST

static int is_t(void *context, const char *table)
{
    (void)context;
    return strcmp(table, "t") == 0;
}

START_TEST(session_skips_filtered_tables_and_disabled_periods)
{
    sqlite3_session *session =
        record_after("CREATE TABLE t(k PRIMARY KEY); CREATE TABLE u(k PRIMARY KEY)");

    sqlite3session_table_filter(session, is_t, NULL);
    RUN(db, "INSERT INTO t VALUES(1); INSERT INTO u VALUES(2)");
    ck_assert_int_eq(sqlite3session_enable(session, 0), 0);
    RUN(db, "INSERT INTO t VALUES(3)");
    OK(replay(session));
    RETURNS(other, "SELECT * FROM t UNION ALL SELECT * FROM u", "1");
}
END_TEST

START_TEST(session_refuses_to_omit_changes_to_a_virtual_table)
{
    static const char *const tables[] = {"CREATE VIRTUAL TABLE f USING fts5(a, b, c)",
                                         "CREATE VIRTUAL TABLE f USING FTS4(a, b, c)",
                                         "CREATE VIRTUAL TABLE f USING rtree(a, b, c)"};
    sqlite3_session *session = record_after(
        "CREATE TABLE t(k PRIMARY KEY);"
        "CREATE TRIGGER g AFTER INSERT ON t BEGIN INSERT INTO f VALUES(new.k, 1, 2); END");
    void *data;
    int size;

    RUN(db, tables[_i]);
    RUN(other, tables[_i]);
    RUN(db, "INSERT INTO t VALUES(7)");
    OK(replay(session));
    RETURNS(other, "SELECT a FROM f", "7");
    session = record_after("");
    RUN(db, "DELETE FROM f");
    ck_assert(!sqlite3session_isempty(session));
    ck_assert_int_eq(sqlite3session_changeset(session, &size, &data), SQLITE_ERROR);
    ck_assert_ptr_nonnull(strstr(sqlite3_errmsg(db), "virtual table f; exclude f_"));
    sqlite3session_table_filter(session, is_t, NULL);
    OK(replay(session));
}
END_TEST

START_TEST(altered_table_gives_no_changeset)
{
    sqlite3_session *session = record_after("CREATE TABLE t(k PRIMARY KEY, v)");
    void *data;
    int size;

    RUN(db, "INSERT INTO t VALUES(1, 2); ALTER TABLE t DROP v");
    ck_assert_int_eq(sqlite3session_changeset(session, &size, &data), SQLITE_SCHEMA);
    ck_assert_ptr_null(data);
    sqlite3session_delete(session);
}
END_TEST

static const char *const swap_targets[][2] = {
    {"", "1|b|x;2|a|y"},
    {"CREATE TRIGGER g AFTER DELETE ON t BEGIN DELETE FROM c; END", "1|a|x;2|b|y"},
    {"CREATE TABLE d(u REFERENCES t(u) ON UPDATE CASCADE)", "1|a|x;2|b|y"}};

/* The target has one more column than the changeset, and children that a delete would remove. */
START_TEST(swapped_unique_values_lose_no_other_data)
{
    sqlite3_session *session = record_after("CREATE TABLE t(k INTEGER PRIMARY KEY, u UNIQUE);"
                                            "INSERT INTO t VALUES(1, 'a'), (2, 'b')");

    RUN(other, "ALTER TABLE t ADD more; UPDATE t SET more = char(119 + k); PRAGMA foreign_keys=1;"
        "CREATE TABLE c(k REFERENCES t ON DELETE CASCADE); INSERT INTO c VALUES(1), (2)");
    RUN(other, swap_targets[_i][0]);
    RUN(db, "UPDATE t SET u = k; UPDATE t SET u = char(99 - k)");
    OK(replay(session));
    RETURNS(other, "SELECT * FROM t", swap_targets[_i][1]);
    RETURNS(other, "SELECT count(*) FROM c; DELETE FROM t; SELECT count(*) FROM c", "2;0");
}
END_TEST

static const char *step_to_text(sqlite3_stmt *stmt)
{
    (void)sqlite3_reset(stmt);
    return sqlite3_step(stmt) == SQLITE_ROW ? (const char *)sqlite3_column_text(stmt, 0)
                                            : sqlite3_errmsg(db);
}

static void count_release(void *count)
{
    ++*(int *)count;
}

START_TEST(carray_reads_bound_arrays)
{
    sqlite3_stmt *stmt = prepare(db, "SELECT '' || group_concat(quote(value)) FROM carray(?1)");
    char word[] = "one", *texts[] = {word, NULL};
    struct iovec blobs[] = {{word, 2}};
    int32_t small[] = {1, -2};
    int64_t large[] = {INT64_MAX};
    double reals[] = {0.5};
    int released = 0;

    OK(sqlite3_carray_bind_v2(stmt, 1, small, 2, SQLITE_CARRAY_INT32, count_release, &released));
    ck_assert_str_eq(step_to_text(stmt), "1,-2");
    OK(sqlite3_reset(stmt));
    OK(sqlite3_carray_bind(stmt, 1, reals, 1, SQLITE_CARRAY_DOUBLE, SQLITE_STATIC));
    ck_assert_int_eq(released, 1);
    ck_assert_str_eq(step_to_text(stmt), "0.5");
    OK(sqlite3_reset(stmt));
    OK(sqlite3_carray_bind(stmt, 1, texts, 2, SQLITE_CARRAY_TEXT, SQLITE_TRANSIENT));
    word[0] = 'x';
    ck_assert_str_eq(step_to_text(stmt), "'one',NULL");
    OK(sqlite3_reset(stmt));
    OK(sqlite3_carray_bind(stmt, 1, blobs, 1, SQLITE_CARRAY_BLOB, SQLITE_TRANSIENT));
    word[0] = 'o';
    ck_assert_str_eq(step_to_text(stmt), "X'786E'");
    ck_assert_int_eq(sqlite3_carray_bind_v2(stmt, 1, small, 2, 5, count_release, &released),
                     SQLITE_ERROR);
    ck_assert_int_eq(released, 2);
    OK(sqlite3_finalize(stmt));
    stmt = prepare(db, "SELECT value FROM carray(?1, 1, ?2)");
    OK(sqlite3_bind_pointer(stmt, 1, large, "carray", NULL));
    ck_assert_str_eq(step_to_text(stmt), "unknown datatype: NULL");
    (void)sqlite3_reset(stmt);
    OK(sqlite3_bind_text(stmt, 2, "int64", -1, SQLITE_STATIC));
    ck_assert_str_eq(step_to_text(stmt), "9223372036854775807");
    OK(sqlite3_finalize(stmt));
    RETURNS(db, "SELECT count(*) FROM carray(4096, 10); SELECT 1 IN carray(4096)", "0;0");
}
END_TEST

START_TEST(failed_replacement_keeps_the_original_row)
{
    sqlite3_session *session = record_after("CREATE TABLE t(k PRIMARY KEY, v UNIQUE)");

    RUN(db, "INSERT INTO t VALUES(1, 'b')");
    RUN(other, "BEGIN; INSERT INTO t VALUES(1, 'a'), (2, 'b')");
    OK(replay(session));
    RETURNS(other, "COMMIT; SELECT * FROM t ORDER BY k", "1|a;2|b");
}
END_TEST

START_TEST(rollback_by_a_constraint_ends_the_apply)
{
    sqlite3_session *session =
        record_after("CREATE TABLE t(k PRIMARY KEY, v UNIQUE ON CONFLICT ROLLBACK)");

    RUN(db, "INSERT INTO t VALUES(1, 'a'), (2, 'b'), (3, 'c')");
    RUN(other, "INSERT INTO t VALUES(9, 'b')");
    ck_assert_int_eq(replay(session), SQLITE_CONSTRAINT);
    RETURNS(other, "SELECT k FROM t", "9");
}
END_TEST

static void sum_changes(void *context, sqlite3 *on, int op, const char *schema, const char *table,
                        sqlite3_int64 old_rowid, sqlite3_int64 new_rowid)
{
    sqlite3_value *value;

    ck_assert(!context && *schema && *table && op && old_rowid == new_rowid);
    if (sqlite3_preupdate_old(on, 0, &value) == SQLITE_OK) calls -= sqlite3_value_int(value);
    if (sqlite3_preupdate_new(on, 0, &value) == SQLITE_OK) calls += sqlite3_value_int(value);
}

START_TEST(preupdate_hook_sees_column_tables_and_statements_prepared_earlier)
{
    sqlite3_stmt *clear;

    RUN(db, "CREATE TABLE t(a INT) ENGINE = column");
    clear = prepare(db, "DELETE FROM t");
    (void)sqlite3_preupdate_hook(db, sum_changes, NULL);
    RUN(db, "INSERT INTO t VALUES(1), (2); UPDATE t SET a = 10 WHERE a = 2");
    ck_assert_int_eq(calls, 11);
    ck_assert_int_eq(sqlite3_step(clear), SQLITE_DONE);
    ck_assert_int_eq(calls, 0);
    OK(sqlite3_finalize(clear));
}
END_TEST

/* ---- R*Tree ------------------------------------------------------------------------------- */

/* The squared distance from a point to a box. */
static double distance(const double *point, const double *box)
{
    double sum = 0;

    for (size_t i = 0; i < 2; i++) {
        const double below = box[2 * i] - point[i], above = point[i] - box[2 * i + 1];

        sum += below > 0 ? below * below : above > 0 ? above * above : 0;
    }
    return sum;
}

static int circle(sqlite3_rtree_geometry *geometry, int count, double *box, int *out)
{
    if (geometry->nParam != 3 || count != 4) return SQLITE_RANGE;
    if (!geometry->pUser) geometry->pUser = malloc(1);
    geometry->xDelUser = free;
    calls++;
    *out = distance(geometry->aParam, box) <= geometry->aParam[2] * geometry->aParam[2];
    return SQLITE_OK;
}

static int nearest_except(sqlite3_rtree_query_info *info)
{
    info->rScore = distance(info->geometry.aParam, info->aCoord);
    info->eWithin = info->iLevel || info->iRowid != sqlite3_value_int(info->apSqlParam[2]);
    ck_assert(info->iLevel < info->mxLevel && info->rScore >= info->rParentScore);
    return SQLITE_OK;
}

START_TEST(rtree_callbacks_prune_and_rank)
{
    OK(sqlite3_rtree_geometry_callback(db, "circle", circle, NULL));
    OK(sqlite3_rtree_query_callback(db, "nearest", nearest_except, malloc(1), free));
    RUN(db, "CREATE VIRTUAL TABLE r USING rtree(id, x0, x1, y0, y1, +label); INSERT INTO r "
            "SELECT value, value / 100, value / 100, value % 100, value % 100, 'p' || value "
            "FROM generate_series(0, 4999)");
    RETURNS(db, "SELECT id FROM r WHERE id MATCH circle(20, 30, 1) ORDER BY 1",
            "1930;2029;2030;2031;2130");
    ck_assert_int_lt(calls, 2000);
    RETURNS(db, "SELECT label FROM r WHERE id MATCH nearest(20.1, 30.3, 2030) LIMIT 2",
            "p2031;p2130");
    RETURNS(db, "SELECT id FROM r WHERE id MATCH circle(20, 30, 1) AND id MATCH circle(21, 31, 1) "
                "AND x0 > 20", "2130");
    RETURNS(db, "SELECT id FROM r WHERE id MATCH circle(20, 30, 1) AND id IN (7, 2029)", "2029");
    RETURNS(db, "SELECT count(*) FROM r, generate_series(5, 7) WHERE id MATCH circle(value, 9, 1)",
            "15");
    RETURNS(db, "BEGIN; DELETE FROM r WHERE id MATCH circle(20, 29, 1); INSERT INTO r VALUES(-1, "
                "20, 21, 30, 31, ''); SELECT id FROM r WHERE id MATCH circle(20, 30, 1) ORDER BY 1",
            "-1;1930;2031;2130");
    RETURNS(db, "SELECT id FROM r WHERE id MATCH circle(1)", "column index out of range");
    RETURNS(db, "SELECT id FROM r WHERE id MATCH x'00'",
            "MATCH on an rtree table needs a geometry function");
}
END_TEST

/* ---- other calls -------------------------------------------------------------------------- */

static void ignore_row(sqlite3_context *context, int count, sqlite3_value **args)
{
    ck_assert(context && count == 1 && args);
}

static void count_rows(sqlite3_context *context)
{
    sqlite3_result_int(context, sqlite3_aggregate_count(context));
}

START_TEST(window_function_without_inverse_is_an_aggregate)
{
    OK(sqlite3_create_window_function(db, "n", 1, SQLITE_UTF8, NULL, ignore_row, count_rows, NULL,
                                      NULL, NULL));
    RETURNS(db, "SELECT n(value) FROM generate_series(1, 5) GROUP BY value % 2", "2;3");
}
END_TEST

START_TEST(bindings_move_between_statements)
{
    sqlite3_stmt *from = prepare(db, "SELECT ? IS NULL"), *to = prepare(db, "SELECT upper(?)");

    OK(sqlite3_bind_text(from, 1, strdup("moved"), -1, free));
    OK(sqlite3_transfer_bindings(from, to));
    ck_assert(sqlite3_step(from) == SQLITE_ROW && sqlite3_column_int(from, 0));
    OK(sqlite3_finalize(from));
    ck_assert_int_eq(sqlite3_step(to), SQLITE_ROW);
    ck_assert_str_eq((const char *)sqlite3_column_text(to, 0), "MOVED");
    OK(sqlite3_finalize(to));
}
END_TEST

START_TEST(serialize_includes_the_open_transaction)
{
    static const char *const schemas[] = {"main", "aux", "temp"};

    RUN(db, "ATTACH ':memory:' AS aux; BEGIN; CREATE TABLE t AS SELECT 'main' AS a;"
            "CREATE TABLE aux.t AS SELECT 'aux' AS a; CREATE TEMP TABLE t AS SELECT 'temp' AS a");
    for (size_t i = 0; i < sizeof schemas / sizeof *schemas; i++) {
        sqlite3_int64 size;
        unsigned char *image = sqlite3_serialize(db, schemas[i], &size, 0);

        OK(sqlite3_deserialize(other, "main", image, size, size, SQLITE_DESERIALIZE_FREEONCLOSE));
        RETURNS(other, "SELECT a FROM t", schemas[i]);
    }
    RETURNS(db, "ROLLBACK; SELECT * FROM t", "no such table: t");
}
END_TEST

START_TEST(backup_into_an_attached_database_reports_that_it_was_busy)
{
    RUN(db, "CREATE TABLE t(a); CREATE VIRTUAL TABLE s USING dbstat;"
            "ATTACH 'file:/busy?vfs=memdb' AS aux");
    RUN(other, "ATTACH 'file:/busy?vfs=memdb' AS aux");
    for (int is_busy = 1; is_busy >= 0; is_busy--) {
        sqlite3_backup *backup = sqlite3_backup_init(other, "aux", db, "main");

        RUN(db, is_busy ? "BEGIN IMMEDIATE" : "COMMIT");
        ck_assert_int_eq(sqlite3_backup_step(backup, -1), is_busy ? SQLITE_BUSY : SQLITE_DONE);
        ck_assert_int_eq(sqlite3_backup_finish(backup), is_busy ? SQLITE_BUSY : SQLITE_OK);
    }
    RETURNS(other, "SELECT name, rootpage FROM aux.sqlite_schema", "t|2;s|0");
    RETURNS(other, "SELECT ncell FROM aux.s('aux') WHERE name = 't'", "0");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sqlite3_ext");
    TCase *cases = tcase_create("sqlite3_ext");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, open_both, close_both);
    tcase_add_test(cases, session_covers_generated_columns_collations_and_lsm_tables);
    tcase_add_test(cases, session_records_blob_writes);
    tcase_add_test(cases, session_skips_filtered_tables_and_disabled_periods);
    tcase_add_loop_test(cases, session_refuses_to_omit_changes_to_a_virtual_table, 0, 3);
    tcase_add_test(cases, altered_table_gives_no_changeset);
    tcase_add_loop_test(cases, swapped_unique_values_lose_no_other_data, 0, 3);
    tcase_add_test(cases, carray_reads_bound_arrays);
    tcase_add_test(cases, failed_replacement_keeps_the_original_row);
    tcase_add_test(cases, rollback_by_a_constraint_ends_the_apply);
    tcase_add_test(cases, preupdate_hook_sees_column_tables_and_statements_prepared_earlier);
    tcase_add_test(cases, rtree_callbacks_prune_and_rank);
    tcase_add_test(cases, window_function_without_inverse_is_an_aggregate);
    tcase_add_test(cases, bindings_move_between_statements);
    tcase_add_test(cases, serialize_includes_the_open_transaction);
    tcase_add_test(cases, backup_into_an_attached_database_reports_that_it_was_busy);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
