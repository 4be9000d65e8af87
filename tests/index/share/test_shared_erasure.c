/* SPDX-License-Identifier: Apache-2.0 */
/* test_shared_erasure.c: secure delete among several connections and processes. */
#include <sys/wait.h>
#include <unistd.h>

#include "tests/sql/secure_delete_fixture.h"

enum { POLLS_MAX = 6000 };

/* Lets only this handle's thread find that an erasure is due. */
static void await_erasure(sdb_db *handle)
{
    unsigned polls = 0;

    for (read_folder(&folder); folder_has("ordfish", 7); read_folder(&folder)) {
        ck_assert_msg(++polls < POLLS_MAX, "no thread has erased the text");
        make_erasure_due(handle);
        (void)sdb__worker_wake(&handle->erasure.schedule.worker);
        sdb__clock_sleep_ns(10 * SDB_MS_NS);
    }
}

/* The owner has no connection, so it has not opened the index by itself. */
START_TEST(a_guests_deletions_are_erased_beside_the_owner)
{
    const sdb_options options = {.size = sizeof options, .flags = SDB_OPEN_SHARED};
    sdb_db *owner;

    kv_folder_make(&folder);
    OK(sdb_open(kv_in(&folder, KV_PATH), &options, &owner));
    OK(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    if (_i < 2) GIVES("PRAGMA secure_delete = ON", "1");
    GIVES("CREATE VIRTUAL TABLE t USING fts5(v); INSERT INTO t VALUES ('swordfish'), ('kept');"
          "PRAGMA wal_checkpoint; DELETE FROM t WHERE rowid = 1", "0|0|0");
    if (_i == 0) sdb_sql_close(sql);
    if (_i == 2) DO("VACUUM");
    if (_i == 1) await_erasure(owner);
    read_folder(&folder);
    ck_assert(!folder_has("ordfish", 7) && folder_has("kept", 4));
    ck_assert(sdb__erasure_is_on(owner) == (_i < 2));
    if (_i) sdb_sql_close(sql);
    OK(sdb_close(db));
    OK(sdb_close(owner));
    kv_folder_remove(&folder);
}
END_TEST

/* Owns the file until the pipe `stop` is closed. A byte in it asks for a checkpoint. */
static int run_key_value_owner(const sdb_options *options, int ready, int stop)
{
    sdb_db *owner;
    char byte = 0;

    if (sdb_open(kv_in(&folder, KV_PATH), options, &owner) != SDB_OK) return 1;
    if (write(ready, &byte, 1) != 1) return 1;
    while (read(stop, &byte, 1) == 1)
        if (sdb_checkpoint(owner) != SDB_OK || write(ready, &byte, 1) != 1) return 1;
    return sdb_close(owner) != SDB_OK;
}

/* An owner that is linked without the SQL layer leaves it to the idle guest. Others erase too. */
START_TEST(a_key_value_owner_does_not_keep_a_guests_deletions)
{
    const sdb_options options = {.size = sizeof options, .flags = SDB_OPEN_SHARED};
    int ready[2], stop[2], result;
    char byte;

    kv_folder_make(&folder);
    ck_assert(pipe(ready) == 0 && pipe(stop) == 0);
    const pid_t owner = fork();

    if (owner == 0 && _i == 0) sdb__erasure_set_model_opener(NULL);
    if (owner == 0) _exit(close(stop[1]) || run_key_value_owner(&options, ready[1], stop[0]));
    ck_assert(owner > 0 && close(ready[1]) == 0 && read(ready[0], &byte, 1) == 1);
    OK(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    GIVES("PRAGMA secure_delete = ON; CREATE VIRTUAL TABLE t USING fts5(v); INSERT INTO t VALUES "
          "('swordfish'); INSERT INTO t SELECT 'kept' FROM generate_series(1, 99);"
          "INSERT INTO t(t) VALUES ('optimize'); PRAGMA wal_checkpoint;"
          "DELETE FROM t WHERE rowid = 1", "1;0|0|0");
    if (_i == 0) await_erasure(db);
    else ck_assert(write(stop[1], &byte, 1) == 1 && read(ready[0], &byte, 1) == 1);
    read_folder(&folder);
    ck_assert(db->guest && folder_has("kept", 4) && !folder_has("ordfish", 7));
    close_connection();
    ck_assert(close(stop[1]) == 0 && waitpid(owner, &result, 0) == owner && result == 0);
    ck_assert(close(stop[0]) == 0 && close(ready[0]) == 0);
    kv_folder_remove(&folder);
}
END_TEST

/* Only the other connection has the setting. The closing one is on the owner, or on a guest. */
START_TEST(a_close_erases_only_after_a_removal)
{
    static const char *const writes[] = {
        "INSERT INTO t VALUES (2, 'kept')", "DELETE FROM t", "UPDATE t SET v = 'sword--ish'",
        "UPDATE t SET v = 'x'", "DROP TABLE t"};
    const sdb_options options = {.size = sizeof options, .flags = SDB_OPEN_SHARED};
    const bool removes = _i / 2 > 0;
    sdb_sql *closing;

    kv_folder_make(&folder);
    OK(sdb_open(kv_in(&folder, KV_PATH), &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
    GIVES("PRAGMA secure_delete = ON; CREATE TABLE t(id INTEGER PRIMARY KEY, v);"
          "INSERT INTO t VALUES (1, 'swordfish')", "1");
    sdb_db *handle = db;

    if (_i % 2) OK(sdb_open(kv_in(&folder, KV_PATH), &options, &handle));
    OK(sdb_sql_open(handle, NULL, &closing));
    OK(sdb_sql_exec(closing, "INSERT INTO t VALUES (0, 'first')", NULL, NULL));
    GIVES("PRAGMA wal_checkpoint", "0|0|0");
    (void)pthread_mutex_lock(&db->erasure.schedule.lock); /* no automatic erasure runs */
    const uint64_t checkpoints = kv_stats(db).checkpoints;

    OK(sdb_sql_exec(closing, writes[_i / 2], NULL, NULL));
    sdb_sql_close(closing);
    ck_assert((kv_stats(db).checkpoints > checkpoints) == removes);
    read_folder(&folder);
    ck_assert(folder_has("ordfish", 7) == !removes);
    (void)pthread_mutex_unlock(&db->erasure.schedule.lock);
    if (_i % 2) OK(sdb_close(handle));
    end_case();
}
END_TEST

START_TEST(a_close_erases_what_a_transaction_has_overwritten)
{
    sdb_sql *closing;

    begin_case();
    GIVES("PRAGMA secure_delete = ON; CREATE TABLE t(v); PRAGMA wal_checkpoint", "1;0|0|0");
    OK(sdb_sql_open(db, NULL, &closing));
    OK(sdb_sql_exec(closing, "BEGIN; INSERT INTO t VALUES ('swordfish'); UPDATE t SET v = 1;"
                    "COMMIT", NULL, NULL));
    sdb_sql_close(closing);
    read_folder(&folder);
    ck_assert(!folder_has("ordfish", 7));
    end_case();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("shared_erasure");
    TCase *tests = tcase_create("shared_erasure");

    tcase_set_timeout(tests, 120);
    tcase_add_loop_test(tests, a_guests_deletions_are_erased_beside_the_owner, 0, 3);
    tcase_add_loop_test(tests, a_key_value_owner_does_not_keep_a_guests_deletions, 0, 2);
    tcase_add_loop_test(tests, a_close_erases_only_after_a_removal, 0, 10);
    tcase_add_test(tests, a_close_erases_what_a_transaction_has_overwritten);
    suite_add_tcase(suite, tests);
    return suite_run(suite);
}
