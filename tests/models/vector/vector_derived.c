/* SPDX-License-Identifier: Apache-2.0 */
/* vector_derived.c: indexes that compute their codes from the table, and their rowid sets. */
#include "engine/base/clock.h"
#include "index/ann/ann_rowset.h"
#include "tests/models/vector/vector_fixture.h"

static sdb_db *db;
static sdb_sql *sql;

static void open_database(void)
{
    const sdb_options options = kv_options(4096);

    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
}

static void close_database(void)
{
    GIVES("PRAGMA integrity_check", "ok");
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

/* The set grows and then shrinks, so chunks are split and joined. */
START_TEST(a_rowid_set_matches_an_array)
{
    enum { ROWS = 771, STEPS = 9000 }; /* 771 divides UINT64_MAX, so both extremes are rowids */
    const struct ann_key set = ann_tag_key(ANN_LOCATION);
    uint64_t random = suite_seed("vector_derived", 1);
    uint32_t partitions[ROWS + 1] = {0};
    struct ann_store store = {0};
    sdb_txn *txn;

    OK(sdb_keyspace_open(db, "set", 0, &store.keyspace));
    txn = kv_begin(db, SDB_TXN_WRITE);
    for (uint32_t step = 0; step < STEPS; step++) {
        const uint64_t row = random_below(&random, ROWS + 1);
        const int64_t rowid = (int64_t)(row * (UINT64_MAX / ROWS) ^ UINT64_C(1) << 63);
        uint32_t found = 0;

        IS(sdb__ann_rowset_get(&store, txn, set, rowid, &found),
           partitions[row] ? SDB_OK : SDB_NOTFOUND);
        ck_assert_uint_eq(found, partitions[row]);
        partitions[row] = random_below(&random, STEPS * 2 / 3) > step ? UINT32_MAX - step : 0;
        if (partitions[row]) OK(sdb__ann_rowset_put(&store, txn, set, rowid, partitions[row]));
        else IS(sdb__ann_rowset_remove(&store, txn, set, rowid), found ? SDB_OK : SDB_CORRUPT);
    }
    sdb_txn_abort(txn);
}
END_TEST

/* Each vector has 128 bytes. */
START_TEST(default_indexes_take_under_half_of_their_vectors)
{
    static const char pages[] = "SELECT sum(pgsize) FROM dbstat WHERE name = 'i'";
    static const char *const tables[] = {
        "CREATE TABLE m(raw, v INT8VEC(128) AS (vector_from_blob(raw, 'int8')))",
        "CREATE TABLE m(raw, v BIT(1024) AS (vector_from_blob(raw, 'bit')))",
        "CREATE TABLE m(raw, v HALFVEC(64) AS (vector16(vector_from_blob(substr(raw,65),'int8'))))",
        "CREATE TABLE m(raw, v VECTOR(32) AS (vector32(vector_from_blob(substr(raw,97),'int8'))))"};

    DO(tables[_i]);
    DO(SERIES(4000) "INSERT INTO m SELECT randomblob(128) FROM n;"
       "CREATE INDEX i ON m USING vector(v)");
    ck_assert_int_lt(sql_number(sql, pages), 4000 * 128 / 2);
    DO("UPDATE m SET raw = randomblob(128) WHERE rowid % 2; VACUUM");
    ck_assert_int_lt(sql_number(sql, pages), 4000 * 128 / 2);
    GIVES("SELECT sum(n.id = m.rowid) FROM m, vector_top_k('i', v, 1, 100) n WHERE m.rowid <= 20",
          "20");
}
END_TEST

/* The writer is the first to decode the partitions, and the reader then finds them in the cache. */
START_TEST(uncommitted_changes_do_not_reach_the_cache)
{
    static struct vector_model model;
    sdb_sql *reader;

    DO(CREATE_TABLE);
    model_fill(sql, &model, 0, 400, 1);
    DO(CREATE_DERIVED_INDEX "BEGIN; UPDATE t SET v = zeroblob(96) WHERE id % 3;"
       "DELETE FROM t WHERE id % 5 = 0; UPDATE t SET id = -id WHERE id % 7 = 0");
    GIVES("SELECT count(*) FROM vector_top_k('near', zeroblob(96), 1000)", "320");
    OK(sdb_sql_open(db, NULL, &reader));
    model_verify(reader, &model, 1);
    sdb_sql_close(reader);
    DO("COMMIT; VACUUM");
}
END_TEST

START_TEST(the_column_is_found_after_alter_table)
{
    static const char *const tables[] = {"CREATE TABLE m(a, b)", "CREATE TEMP TABLE m(a, b)",
                                         "ATTACH ':memory:' AS o; CREATE TABLE o.m(a, b)",
                                         "CREATE TABLE m(a, b) ENGINE = lsm"};

    DO(tables[_i]);
    DO("INSERT INTO m VALUES (1, 2); ALTER TABLE m ADD v INT8VEC(2) DEFAULT '[-9,-9]'");
    DO(_i == 2 ? "CREATE INDEX o.i ON m USING vector(v)" : "CREATE INDEX i ON m USING vector(v)");
    DO(SERIES(100) "INSERT INTO m SELECT 1, zeroblob(i * 200), json_array(i, 0) FROM n;"
       "ALTER TABLE m DROP a; ALTER TABLE m RENAME v TO w; ALTER TABLE m RENAME TO r;"
       SERIES(100) "INSERT INTO r SELECT 2, json_array(0, i) FROM n");
    GIVES("SELECT entries, pending FROM vector_index_stat('i')", "201|0");
    GIVES("SELECT id FROM vector_top_k('i', '[-8,-8]', 1);"
          "SELECT id FROM vector_top_k('i', '[99,1]', 1)", "1;100");
    BALKS("CREATE TABLE e(v); CREATE INDEX j ON e USING vector(v -> 'e') "
          "WITH (dimensions = 2, codes = derived)", "needs a column");
    BALKS("CREATE INDEX j ON e USING vector(v) WITH (codes = none)", "stored or derived");
}
END_TEST

TCase *vector_derived_cases(void)
{
    TCase *cases = tcase_create("derived");

    tcase_set_timeout(cases, 300);
    tcase_add_checked_fixture(cases, open_database, close_database);
    tcase_add_test(cases, a_rowid_set_matches_an_array);
    tcase_add_loop_test(cases, default_indexes_take_under_half_of_their_vectors, 0, 4);
    tcase_add_test(cases, uncommitted_changes_do_not_reach_the_cache);
    tcase_add_loop_test(cases, the_column_is_found_after_alter_table, 0, 4);
    return cases;
}
