/* SPDX-License-Identifier: Apache-2.0 */
/* rtree_api.c: the part of test_rtree that uses <sdb/spatial.h>, also from several threads. */
#include <math.h>
#include <pthread.h>
#include <sdb/spatial.h>

#include "tests/models/geo/spatial/tree_fixture.h"

#define BOX(...) ((const double[]){__VA_ARGS__})

static sdb_db *db;
static sdb_spatial *places;

static void set_up(void)
{
    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_spatial_open(db, "places", NULL, &places));
}

static void tear_down(void)
{
    sdb_spatial_close(places);
    OK(sdb_close(db));
}

static int64_t sum_of_ids(sdb_txn *txn, sdb_spatial_relation relation, const double *window)
{
    sdb_spatial_cursor *cursor;
    int64_t id, sum = 0;
    sdb_status status;

    MUST(sdb_spatial_search(txn, places, relation, window, &cursor));
    while ((status = sdb_spatial_next(cursor, &id, NULL, NULL)) == SDB_OK) sum += id;
    IS(status, SDB_END);
    sdb_spatial_cursor_close(cursor);
    return sum;
}

static int64_t sum_of_all(sdb_txn *txn)
{
    return sum_of_ids(txn, SDB_SPATIAL_WITHIN, BOX(-INFINITY, INFINITY, -INFINITY, INFINITY));
}

START_TEST(queries_return_ids_boxes_and_distances)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    sdb_spatial_cursor *cursor;
    double box[4], distance;
    int64_t id;

    OK(sdb_spatial_insert(txn, places, 1, BOX(0, 10, 0, 10)));
    OK(sdb_spatial_insert(txn, places, 2, BOX(4, 5, 4, 5)));
    OK(sdb_spatial_insert(txn, places, 4, BOX(20.1, 20.1, 0, 0)));
    IS(sdb_spatial_insert(txn, places, 4, BOX(0, 0, 0, 0)), SDB_EXISTS);
    ck_assert_int_eq(sum_of_ids(txn, SDB_SPATIAL_INTERSECTS, BOX(10, 20.1, -1, 0)), 5);
    ck_assert_int_eq(sum_of_ids(txn, SDB_SPATIAL_WITHIN, BOX(1, 20.1, 0, 9)), 6);
    ck_assert_int_eq(sum_of_ids(txn, SDB_SPATIAL_COVERS, BOX(4, 6, 4, 5)), 1);
    OK(sdb_spatial_get(txn, places, 4, box));
    ck_assert(box[0] < 20.1 && box[1] > 20.1 && box[1] - box[0] < 1e-5);
    OK(sdb_spatial_nearest(txn, places, BOX(-3, 14), &cursor));
    OK(sdb_spatial_next(cursor, &id, box, &distance));
    ck_assert(id == 1 && distance == 5 && box[1] == 10);
    OK(sdb_spatial_delete(txn, places, 2));
    IS(sdb_spatial_delete(txn, places, 2), SDB_NOTFOUND);
    OK(sdb_spatial_next(cursor, &id, NULL, NULL));
    ck_assert_int_eq(id, 2);
    OK(sdb_txn_commit(txn));
    SAYS(sdb_spatial_next(cursor, &id, NULL, NULL), SDB_INVALID, "has ended");
    sdb_spatial_cursor_close(cursor);
}
END_TEST

START_TEST(commits_and_savepoints_need_no_flush)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    sdb_spatial *again;
    uint64_t savepoint, count;

    OK(sdb_spatial_open(db, "places", NULL, &again));
    OK(sdb_spatial_insert(txn, again, 1, BOX(0, 1, 0, 1)));
    sdb_spatial_close(again);
    OK(sdb_savepoint_set(txn, &savepoint));
    OK(sdb_spatial_insert(txn, places, 2, BOX(0, 1, 0, 1)));
    ck_assert_int_eq(sum_of_all(txn), 3);
    OK(sdb_spatial_insert(txn, places, 4, BOX(0, 1, 0, 1)));
    OK(sdb_savepoint_rollback(txn, savepoint));
    OK(sdb_spatial_insert(txn, places, 8, BOX(0, 1, 0, 1)));
    OK(sdb_txn_commit(txn));
    txn = kv_begin(db, SDB_TXN_WRITE);
    OK(sdb_spatial_insert(txn, places, 16, BOX(0, 1, 0, 1)));
    sdb_txn_abort(txn);
    txn = kv_begin(db, SDB_TXN_READ);
    ck_assert_int_eq(sum_of_all(txn), 9);
    OK(sdb_spatial_check(txn, places, &count));
    ck_assert_uint_eq(count, 2);
    sdb_txn_abort(txn);
}
END_TEST

START_TEST(invalid_calls_are_refused)
{
    sdb_spatial_options options = SDB_SPATIAL_OPTIONS_INIT;
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    sdb_spatial_cursor *cursor;
    sdb_spatial *other;

    IS(sdb_spatial_insert(txn, places, 1, BOX(0, 1, 0, 1)), SDB_READONLY);
    SAYS(sdb_spatial_insert(txn, places, 1, BOX(0, 1, 2, 1)), SDB_INVALID, "axis 1");
    SAYS(sdb_spatial_insert(txn, places, 1, BOX(NAN, 1, 0, 1)), SDB_INVALID, "NaN");
    SAYS(sdb_spatial_nearest(txn, places, BOX(0, INFINITY), &cursor), SDB_INVALID, "not finite");
    IS(sdb_spatial_delete(NULL, places, 1), SDB_INVALID);
    sdb_txn_abort(txn);
    txn = kv_begin(db, SDB_TXN_BATCH);
    SAYS(sdb_spatial_insert(txn, places, 1, BOX(0, 1, 0, 1)), SDB_INVALID, "batch");
    sdb_txn_abort(txn);
    options.dimensions = 3;
    SAYS(sdb_spatial_open(db, "places", &options, &other), SDB_INVALID, "has 2 dimensions");
    options.dimensions = 6;
    SAYS(sdb_spatial_open(db, "six", &options, &other), SDB_INVALID, "1 to 5");
    options = (sdb_spatial_options){sizeof options, 0, SDB_KEYSPACE_MUST_EXIST};
    IS(sdb_spatial_open(db, "absent", &options, &other), SDB_NOTFOUND);
    kv_put_text(kv_keyspace(db, "plain"), "key", "value");
    SAYS(sdb_spatial_open(db, "plain", NULL, &other), SDB_INVALID, "not a spatial index");
}
END_TEST

static sdb_status count_down(void *context, int64_t *out_id, double *out_box)
{
    int64_t *left = context;

    *out_id = (*left)--;
    for (int c = 0; c < 4; c++) out_box[c] = (double)(*out_id % (c < 2 ? 31 : 37));
    return *out_id ? SDB_OK : SDB_END;
}

START_TEST(a_failed_bulk_load_inserts_nothing)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_spatial_insert(txn, places, 3, BOX(0, 1, 0, 1)));
    SAYS(sdb_spatial_load(txn, places, count_down, &(int64_t){1000}), SDB_CONSTRAINT, "id 3");
    ck_assert_int_eq(sum_of_all(txn), 3);
    OK(sdb_spatial_delete(txn, places, 3));
    OK(sdb_spatial_load(txn, places, count_down, &(int64_t){1000}));
    ck_assert_int_eq(sum_of_all(txn), 500500);
    OK(sdb_spatial_check(txn, places, NULL));
    OK(sdb_txn_commit(txn));
}
END_TEST

/* Inserts an id in a transaction of its own. */
static void insert_one(int64_t id)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_spatial_insert(txn, places, id, BOX(0, 1, 0, 1)));
    OK(sdb_txn_commit(txn));
}

START_TEST(a_serializable_search_conflicts_with_writers_but_not_with_maintenance)
{
    for (int has_writer = 0; has_writer < 2; has_writer++) {
        sdb_txn *txn;

        insert_one(10 + has_writer);
        insert_one(20 + has_writer);
        txn = kv_begin(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
        ck_assert_int_gt(sum_of_all(txn), 0);
        OK(sdb_spatial_insert(txn, places, has_writer, BOX(0, 1, 0, 1)));
        if (has_writer) insert_one(30);
        OK(sdb_spatial_compact(places));
        IS(sdb_txn_commit(txn), has_writer ? SDB_CONFLICT : SDB_OK);
    }
}
END_TEST

START_TEST(changes_of_the_same_id_conflict)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_spatial_insert(txn, places, 1, BOX(5, 6, 5, 6)));
    insert_one(1);
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
}
END_TEST

enum { THREADS = 3, PAIRS = 150 };

/* Moves pairs of boxes whose ids are opposite, so the ids of every snapshot add up to 0. */
static void *move_pairs(void *context)
{
    uint64_t random = (uint64_t)*(int *)context;

    for (unsigned round = 0; round < suite_count(300, 20000); round++) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE | (round % 2 ? SDB_TXN_SERIALIZABLE : 0));

        for (unsigned n = round % 50 ? 1 : PAIRS; n; n--) {
            int64_t id = 1 + (int64_t)random_below(&random, PAIRS) * THREADS + *(int *)context;

            for (int side = 0; side < 2; side++, id = -id) {
                double x = (double)random_below(&random, 1000);
                double y = (double)random_below(&random, 1000);

                ck_assert(sdb_spatial_delete(txn, places, id) >= SDB_OK);
                MUST(sdb_spatial_insert(txn, places, id, BOX(x, x + 3, y, y + 3)));
            }
        }
        if (round % 8 == 0) ck_assert_int_eq(sum_of_all(txn), 0);
        MUST(sdb_txn_commit(txn));
    }
    return NULL;
}

START_TEST(concurrent_writers_and_background_folds_never_conflict)
{
    pthread_t threads[THREADS];
    int numbers[THREADS];
    uint64_t count;
    sdb_txn *txn;

    for (int i = 0; i < THREADS; i++) {
        numbers[i] = i;
        ck_assert_int_eq(pthread_create(&threads[i], NULL, move_pairs, &numbers[i]), 0);
    }
    for (int i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    txn = kv_begin(db, SDB_TXN_READ);
    OK(sdb_spatial_check(txn, places, &count));
    ck_assert_uint_gt(count, (uint64_t)THREADS * PAIRS);
    sdb_txn_abort(txn);
}
END_TEST

void add_api_cases(Suite *suite)
{
    TCase *cases = tcase_create("api");

    tcase_set_timeout(cases, 600);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_test(cases, queries_return_ids_boxes_and_distances);
    tcase_add_test(cases, commits_and_savepoints_need_no_flush);
    tcase_add_test(cases, invalid_calls_are_refused);
    tcase_add_test(cases, a_failed_bulk_load_inserts_nothing);
    tcase_add_test(cases, a_serializable_search_conflicts_with_writers_but_not_with_maintenance);
    tcase_add_test(cases, changes_of_the_same_id_conflict);
    tcase_add_test(cases, concurrent_writers_and_background_folds_never_conflict);
    suite_add_tcase(suite, cases);
}
