/* SPDX-License-Identifier: Apache-2.0 */
/* test_vector_writers.c: transactions on a vector index, interleaved and on threads. */
#include <pthread.h>

#include "engine/base/clock.h"
#include "tests/models/vector/vector_fixture.h"

enum { WRITERS = 3, IDS_EACH = 200 };

static sdb_db *db;
static sdb_sql *sql;
static struct kv_folder folder;

static void set_up(void)
{
    sdb_options options = SDB_OPTIONS_INIT;

    options.durability = SDB_DURABILITY_NONE;
    kv_folder_make(&folder);
    OK(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    DO(CREATE_TABLE CREATE_INDEX);
}

static void set_up_derived(void)
{
    set_up();
    DO("DROP INDEX near;" CREATE_DERIVED_INDEX);
}

static void tear_down(void)
{
    GIVES("PRAGMA integrity_check", "ok");
    sdb_sql_close(sql);
    OK(sdb_close(db));
    kv_folder_remove(&folder);
}

static void run(sdb_sql *connection, const char *text)
{
    MUST(sdb_sql_exec(connection, text, NULL, NULL));
}

/* Changes random rows of one writer's own ids. */
static void change_rows(sdb_sql *connection, struct vector_model *model, int writer,
                        uint64_t *random)
{
    for (uint64_t left = 1 + random_below(random, 30); left; left--)
        MUST(
            model_write(connection, model, writer * IDS_EACH + (int)random_below(random, IDS_EACH),
                        random_below(random, 4) ? 1 + (uint32_t)random_below(random, 1 << 30) : 0));
}

struct session {
    sdb_sql *sql;
    bool is_open;
    struct vector_model seen, at_savepoint;
};

/* No commit may conflict, whatever the other transactions and the merges do meanwhile. */
START_TEST(each_transaction_sees_its_snapshot_and_its_own_writes)
{
    uint64_t random = suite_seed("test_vector_writers", 1);
    struct session *sessions = calloc(WRITERS, sizeof *sessions);
    struct vector_model *committed = calloc(1, sizeof *committed);

    for (int i = 0; i < WRITERS; i++) OK(sdb_sql_open(db, NULL, &sessions[i].sql));
    for (unsigned step = 0; step < suite_counts(120, 400, 20000); step++) {
        const int writer = (int)random_below(&random, WRITERS);
        struct session *s = &sessions[writer];
        const uint64_t action = random_below(&random, 10);

        if (!s->is_open) {
            run(s->sql, "BEGIN; SELECT count(*) FROM t; SAVEPOINT s");
            s->seen = s->at_savepoint = *committed;
            s->is_open = true;
        }
        if (action == 0) {
            run(s->sql, "ROLLBACK TO s");
            s->seen = s->at_savepoint;
        } else if (action == 1) {
            run(s->sql, "RELEASE s; SAVEPOINT s");
            s->at_savepoint = s->seen;
        } else {
            change_rows(s->sql, &s->seen, writer, &random);
        }
        model_verify(s->sql, &s->seen, step + 1);
        if (action < 5) continue;
        run(s->sql, action == 5 ? "ROLLBACK" : "COMMIT");
        s->is_open = false;
        for (int id = writer * IDS_EACH; action != 5 && id < (writer + 1) * IDS_EACH; id++)
            committed->seeds[id] = s->seen.seeds[id];
    }
    for (int i = 0; i < WRITERS; i++) sdb_sql_close(sessions[i].sql);
    model_verify(sql, committed, 1);
    free(committed);
    free(sessions);
}
END_TEST

START_TEST(a_merge_does_not_conflict_with_a_change_of_the_same_row)
{
    struct vector_model *model = calloc(1, sizeof *model);
    sdb_sql *other;

    OK(sdb_sql_open(db, NULL, &other));
    OK(model_write(sql, model, 1, 1));
    DO("BEGIN");
    OK(model_write(sql, model, 1, 2));
    model_fill(other, model, 10, 700, 1); /* so many that the commit merges them itself */
    ck_assert_int_gt(sql_number(other, "SELECT entries FROM vector_index_stat('near')"), 0);
    DO("COMMIT");
    model_verify(sql, model, 1);
    sdb_sql_close(other);
    free(model);
}
END_TEST

START_TEST(a_serializable_search_conflicts_with_a_new_row)
{
    sdb_sql *other;

    OK(sdb_sql_open(db, NULL, &other));
    model_fill(sql, NULL, 0, 5, 1);
    DO("CREATE TABLE log(id); BEGIN ISOLATION LEVEL SERIALIZABLE;"
       "INSERT INTO log SELECT id FROM vector_top_k('near', zeroblob(96), 1)");
    run(other, "INSERT INTO t VALUES (99, 0, zeroblob(96))");
    BALKS("COMMIT", "SDB_CONFLICT");
    sdb_sql_close(other);
}
END_TEST

START_TEST(a_scan_survives_writes_of_its_transaction)
{
    static const char text[] = "SELECT id FROM t INDEXED BY near WHERE tag >= 0 "
                               "ORDER BY l2_distance(v, zeroblob(96)) LIMIT 400";
    sdb_stmt *stmt;
    int rows = 0;

    model_fill(sql, NULL, 0, 600, 1);
    DO("BEGIN");
    OK(sdb_stmt_prepare(sql, text, strlen(text), &stmt, NULL));
    for (; sdb_stmt_step(stmt) == SDB_OK; rows++)
        OK(model_write(sql, NULL, (int)sdb_stmt_int(stmt, 0), rows % 2 ? 0 : 7));
    sdb_stmt_free(stmt);
    ck_assert_int_eq(rows, 400);
    GIVES("DELETE FROM t WHERE id IN (SELECT id FROM vector_top_k('near', zeroblob(96), 150)); "
          "COMMIT; SELECT count(*) FROM t", "250");
}
END_TEST

struct writer_thread {
    pthread_t thread;
    int number;
    struct vector_model model;
};

/* The other writers' rows are filtered out, so each result can be compared with the own model. */
static void *write_and_search(void *context)
{
    struct writer_thread *w = context;
    uint64_t random = (uint64_t)w->number + 1;
    sdb_sql *own;
    char text[200];

    (void)snprintf(text, sizeof text, "SELECT id, l2_distance(v, ?1, 1000) AS d FROM t INDEXED BY "
                   "near WHERE id / %d = %d ORDER BY d LIMIT 10", IDS_EACH, w->number);
    MUST(sdb_sql_open(db, NULL, &own));
    for (unsigned round = 0; round < suite_counts(25, 120, 5000); round++) {
        run(own, "BEGIN");
        change_rows(own, &w->model, w->number, &random);
        run(own, "COMMIT");
        ck_assert_double_eq(model_query(own, &w->model, text, round + 1, 1000, TOP), 1);
    }
    sdb_sql_close(own);
    return NULL;
}

START_TEST(threads_write_without_conflicts)
{
    struct writer_thread *writers = calloc(WRITERS, sizeof *writers);

    for (int i = 0; i < WRITERS; i++) {
        writers[i].number = i;
        ck_assert_int_eq(pthread_create(&writers[i].thread, NULL, write_and_search, &writers[i]),
                         0);
    }
    for (int i = 0; i < WRITERS; i++) {
        ck_assert_int_eq(pthread_join(writers[i].thread, NULL), 0);
        for (int id = i * IDS_EACH; id < (i + 1) * IDS_EACH; id++)
            writers[0].model.seeds[id] = writers[i].model.seeds[id];
    }
    model_verify(sql, &writers[0].model, 1);
    free(writers);
}
END_TEST

START_TEST(a_writer_of_a_dropped_index_gets_a_conflict)
{
    static struct vector_model model;
    sdb_sql *writer;

    OK(sdb_sql_open(db, NULL, &writer));
    run(writer, "BEGIN");
    OK(model_write(writer, &model, 1, 1));
    DO("DROP INDEX near");
    ck_assert_int_eq(sdb_sql_exec(writer, "COMMIT", NULL, NULL), SDB_CONFLICT);
    sdb_sql_close(writer);
}
END_TEST

static TCase *writer_cases(const char *name, void (*fixture)(void))
{
    TCase *cases = tcase_create(name);

    tcase_set_timeout(cases, 900);
    tcase_add_checked_fixture(cases, fixture, tear_down);
    if (!suite_is_quick_tsan()) {
        tcase_add_test(cases, each_transaction_sees_its_snapshot_and_its_own_writes);
        tcase_add_test(cases, a_scan_survives_writes_of_its_transaction);
    }
    tcase_add_test(cases, a_merge_does_not_conflict_with_a_change_of_the_same_row);
    tcase_add_test(cases, a_serializable_search_conflicts_with_a_new_row);
    tcase_add_test(cases, a_writer_of_a_dropped_index_gets_a_conflict);
    tcase_add_test(cases, threads_write_without_conflicts);
    return cases;
}

int main(void)
{
    Suite *suite = suite_create("vector_writers");

    suite_add_tcase(suite, writer_cases("writers", set_up));
    suite_add_tcase(suite, writer_cases("derived", set_up_derived));
    return kv_main(suite);
}
