/* SPDX-License-Identifier: Apache-2.0 */
/*
 * crash_all_models.c: transactions that change every data model are atomic, also across a power
 * failure. MODELS_STEPS sets at how many steps of the disk the power fails, and SEED at which.
 *
 * Transaction n adds item n to each model and deletes item n - KEPT, so each model must hold the
 * same range of items, whatever has been merged in the meantime.
 */
#include <sdb/cypher.h>
#include <sdb/doc.h>

#include "engine/base/clock.h"
#include "tests/crash/outage.h"
#include "tests/sql/sql_fixture.h"

enum { TRANSACTIONS = 14, KEPT = 5, FATES = 3 };

static const char schema[] =
    "BEGIN; CREATE TABLE item(n INTEGER PRIMARY KEY, about TEXT, place BLOB, facts TEXT);"
    "CREATE INDEX item_text ON item USING fulltext(about);"
    "CREATE INDEX item_place ON item USING spatial(place);"
    "CREATE TABLE sale(n INTEGER) ENGINE = COLUMN;"
    "CREATE TABLE reading(time TIMESTAMP, kind TEXT, n INTEGER) ENGINE = SERIES;"
    "CREATE VIRTUAL TABLE note USING collection;"
    "CREATE VIRTUAL TABLE graph USING graph; COMMIT";

/* Each gives the column n. */
static const char *const models[] = {
    "SELECT n FROM item NOT INDEXED",
    "SELECT n FROM item WHERE item MATCH 'tea'",
    "SELECT n FROM item INDEXED BY item_place WHERE ST_DWithin(place, 'POINT(0 0)', 99)",
    "SELECT n FROM sale",
    "SELECT n FROM reading WHERE kind = 'a'",
    "SELECT doc ->> 'n' AS n FROM doc_find('note', '{\"n\": {\"$gt\": 0}}')",
    "SELECT n FROM cypher('MATCH (:Item)-[e:NEXT]->() RETURN e.n AS n')"};

static bool run_text(sdb_sql *sql, const char *text)
{
    return sdb_sql_exec(sql, text, NULL, NULL) == SDB_OK;
}

static bool change_documents(sdb_sql *sql, int n)
{
    sdb_collection *notes = NULL;
    char added[40], deleted[40];
    bool succeeded;

    (void)snprintf(added, sizeof added, "{\"n\": %d}", n);
    (void)snprintf(deleted, sizeof deleted, "{\"n\": %d}", n - KEPT);
    succeeded = sdb_collection_open(sql, "note", 0, &notes) == SDB_OK &&
                sdb_doc_insert(notes, added, SDB_SQL_WHOLE, NULL) == SDB_OK &&
                sdb_doc_delete(notes, deleted, NULL, NULL) == SDB_OK;
    sdb_collection_close(notes);
    return succeeded;
}

static bool change_all(sdb_sql *sql, int n)
{
    char text[600], cypher[200];

    (void)snprintf(text, sizeof text,
                   "INSERT INTO item VALUES (%d, 'tea ' || iif(%d %% 2, 'green', 'black'),"
                   "  ST_Point(%d, 1), json_object('stock', %d %% 3));"
                   "INSERT INTO sale VALUES (%d);"
                   "INSERT INTO reading VALUES (datetime(%d * 40000, 'unixepoch'), 'a', %d);"
                   "DELETE FROM item WHERE n = %d; DELETE FROM sale WHERE n = %d;"
                   "DELETE FROM reading WHERE n = %d",
                   n, n, n, n, n, n, n, n - KEPT, n - KEPT, n - KEPT);
    (void)snprintf(cypher, sizeof cypher,
                   "CREATE (:Item {n: %d})-[:NEXT {n: %d}]->(:End);"
                   "MATCH (i:Item {n: %d})-->(e) DETACH DELETE i, e", n, n, n - KEPT);
    return run_text(sql, text) && change_documents(sql, n) &&
           sdb_cypher_exec(sql, NULL, cypher, NULL, NULL) == SDB_OK;
}

static bool commit_all(sdb_sql *sql, int n)
{
    return run_text(sql, "BEGIN") && change_all(sql, n) && run_text(sql, "COMMIT");
}

/* Every model holds exactly what transaction `last` left. */
static void expect_items(sdb_sql *sql, int last, const char *when)
{
    char wanted[100] = "", text[300];

    for (int n = last > KEPT ? last - KEPT + 1 : 1; n <= last; n++)
        (void)snprintf(wanted + strlen(wanted), sizeof wanted - strlen(wanted), "%d.", n);
    for (size_t i = 0; i < sizeof models / sizeof *models; i++) {
        const char *found;

        (void)snprintf(text, sizeof text, "SELECT coalesce(group_concat(n || '.', ''), '') FROM "
                       "(SELECT n FROM (%s) ORDER BY n)", models[i]);
        found = sql_rows(sql, text);
        ck_assert_msg(strcmp(found, wanted) == 0, "%s: %s gives %s, not %s", when, models[i], found,
                      wanted);
    }
}

/* Returns the disk after a power failure at `step`; *out_last is -1 without the schema. */
static struct io *run_until(const sdb_options *options, uint64_t step, int *out_last)
{
    struct io *io = kv_disk(1);
    sdb_sql *sql = NULL;
    sdb_db *db = NULL;

    *out_last = -1;
    sdb__sim_power_off_at(io, step);
    if (sdb__db_open(io, KV_PATH, options, &db) == SDB_OK &&
        sdb_sql_open(db, NULL, &sql) == SDB_OK && run_text(sql, schema)) {
        *out_last = 0;
        while (*out_last < TRANSACTIONS && commit_all(sql, *out_last + 1)) ++*out_last;
    }
    ck_assert_msg(*out_last == TRANSACTIONS || sdb__sim_is_off(io), "%s", sdb_errmsg());
    sdb_sql_close(sql);
    (void)!sdb_close(db);
    return io;
}

static void expect_recovery(const sdb_options *options, struct io *io, int acknowledged,
                            const char *when)
{
    sdb_sql *sql;
    sdb_db *db;
    int last;

    OK(sdb__db_open(io, KV_PATH, options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    if (acknowledged < 0 && strcmp(sql_rows(sql, "SELECT count(*) FROM sqlite_schema"), "0") == 0)
        ck_assert(run_text(sql, schema));
    last = (int)strtol(sql_rows(sql, "SELECT coalesce(max(n), 0) FROM item"), NULL, 10);
    ck_assert_msg(last == acknowledged || last == acknowledged + 1, "%s: %d of %d", when, last,
                  acknowledged);
    expect_items(sql, last, when);
    ck_assert_msg(commit_all(sql, last + 1), "%s: %s", when, sdb_errmsg());
    expect_items(sql, last + 1, when);
    ck_assert_str_eq(sql_rows(sql, "PRAGMA integrity_check"), "ok");
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

/* With `_i`, transactions spill. */
START_TEST(a_crash_keeps_a_transaction_in_all_models_or_none)
{
    uint64_t random = suite_seed("crash_all_models", 1) * 2 + (uint64_t)_i, steps, stride;
    sdb_options options = kv_options(4096);
    struct io *io;
    int last;

    options.checkpoint_bytes = UINT64_C(16) * KIB;
    if (_i) options.txn_memory_bytes = UINT64_C(4) * KIB;
    io = run_until(&options, 0, &last);
    steps = sdb__sim_steps(io);
    sdb__io_free(io);
    stride = 1 + steps / kv_number("MODELS_STEPS", suite_counts(50, 200, 2000));
    for (uint64_t from = 1; from <= steps; from += stride) {
        const uint64_t step = from + random_below(&random, stride);

        io = run_until(&options, step, &last);
        for (int fate = 0; fate < FATES; fate++) {
            const char *what = "";
            struct io *copy = outage_fate(io, fate, &random, &what);
            char when[200];

            (void)snprintf(when, sizeof when, "step %llu, %s", (unsigned long long)step, what);
            expect_recovery(&options, copy, last, when);
            sdb__io_free(copy);
        }
        sdb__io_free(io);
    }
}
END_TEST

START_TEST(rollbacks_and_snapshots_cover_all_models)
{
    sdb_sql *sql, *reader;
    sdb_db *db;

    OK(sdb_open(":memory:", NULL, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    OK(sdb_sql_open(db, NULL, &reader));
    ck_assert(run_text(sql, schema));
    for (int n = 1; n <= 6; n++) ck_assert_msg(commit_all(sql, n), "%s", sdb_errmsg());
    ck_assert(run_text(reader, "BEGIN; SELECT count(*) FROM item"));
    ck_assert(run_text(sql, "BEGIN") && change_all(sql, 7));
    ck_assert(run_text(sql, "SAVEPOINT s") && change_all(sql, 8));
    expect_items(sql, 8, "own writes");
    ck_assert(run_text(sql, "ROLLBACK TO s"));
    expect_items(sql, 7, "after ROLLBACK TO");
    ck_assert(run_text(sql, "COMMIT; BEGIN") && change_all(sql, 8) && run_text(sql, "ROLLBACK"));
    expect_items(sql, 7, "after ROLLBACK");
    expect_items(reader, 6, "an older snapshot");
    ck_assert_str_eq(sql_rows(sql, "SELECT n FROM item WHERE item MATCH 'green' AND "
                              "ST_DWithin(place, 'POINT(3 1)', 2.5) AND facts ->> 'stock' > 0"),
                     "5");
    sdb_sql_close(reader);
    sdb_sql_close(sql);
    OK(sdb_close(db));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("all models");
    TCase *cases = tcase_create("atomicity");

    outage_keep_memory();
    tcase_set_timeout(cases, 600);
    tcase_add_loop_test(cases, a_crash_keeps_a_transaction_in_all_models_or_none, 0, 2);
    tcase_add_test(cases, rollbacks_and_snapshots_cover_all_models);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
