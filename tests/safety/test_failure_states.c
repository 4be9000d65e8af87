/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_failure_states.c: the table of failure states against the ways to read.
 *
 * Each state (failure_states.c) is read through each kind of handle with each operation. A cell
 * must give the last acknowledged commit, unless expected_status names its error. Afterwards the
 * fault ends, and another handle must be able to write while all earlier ones are still open.
 */
#include <limits.h>
#include <sdb/recover.h>
#include <sdb/snapshot.h>
#include <sdb/sql.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "tests/safety/failure_states.h"

enum reader { OWNER, GUEST, NEW_READ_ONLY, NEW_WRITER, COMMANDS, READERS };

static const char *const reader_names[READERS] = {"owner", "guest", "new read-only handle",
                                                  "new writer", "commands"};
static char program[PATH_MAX], cell[200];

#define EXPECT(condition) ck_assert_msg(condition, "%s: %s", cell, #condition)

/* ---- operations: each returns an error, or asserts that the data is right ------------------ */

static sdb_status get_keys(sdb_db *db)
{
    for (unsigned k = 0; k < STATE_KEYSPACES; k++) {
        sdb_keyspace *keyspace;

        TRY(sdb_keyspace_open(db, state_keyspaces[k], 0, &keyspace));
        for (uint32_t i = 0; i < STATE_KEYS; i += 97) {
            uint8_t key[4], value[256];
            size_t size;

            TRY(sdb_get_copy(keyspace, state_key(i, key), value, sizeof value, &size));
            EXPECT(state_is_value((sdb_slice){value, size}, i, GENERATION_LAST));
        }
    }
    return SDB_OK;
}

static sdb_status scan_keyspace(sdb_txn *txn, sdb_keyspace *keyspace, unsigned generation)
{
    const uint32_t keys = generation == GENERATION_LAST ? STATE_KEYS : STATE_EARLY_KEYS;
    uint32_t seen = 0, right = 0;
    sdb_slice key, value;
    sdb_cursor *cursor;
    sdb_status status;
    uint64_t count;

    TRY(sdb_count(txn, keyspace, NULL, &count));
    EXPECT(count == keys);
    TRY(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    for (status = sdb_cursor_first(cursor, &key, &value); status == SDB_OK;
         status = sdb_cursor_next(cursor, &key, &value))
        right += state_is_value(value, seen++, generation);
    sdb_cursor_close(cursor);
    if (status != SDB_END) return status;
    EXPECT(seen == keys && right == keys);
    return SDB_OK;
}

static sdb_status scan_in(sdb_db *db, sdb_txn *txn, unsigned generation)
{
    for (unsigned k = 0; k < STATE_KEYSPACES; k++) {
        sdb_keyspace *keyspace;

        TRY(sdb_keyspace_open(db, state_keyspaces[k], 0, &keyspace));
        TRY(scan_keyspace(txn, keyspace, generation));
    }
    return SDB_OK;
}

static sdb_status scan_generation(sdb_db *db, unsigned generation)
{
    sdb_status status;
    sdb_txn *txn;

    TRY(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    status = scan_in(db, txn, generation);
    sdb_txn_abort(txn);
    return status;
}

static sdb_status count_and_scan(sdb_db *db)
{
    return scan_generation(db, GENERATION_LAST);
}

static sdb_status query(sdb_db *db)
{
    sdb_stmt *stmt = NULL;
    sdb_status status;
    sdb_sql *sql;

    TRY(sdb_sql_open(db, NULL, &sql));
    status = sdb_stmt_prepare(sql, "SELECT generation FROM t", SDB_SQL_WHOLE, &stmt, NULL);
    if (status == SDB_OK) status = sdb_stmt_step(stmt);
    if (status == SDB_OK) EXPECT(sdb_stmt_int(stmt, 0) == GENERATION_LAST);
    sdb_stmt_free(stmt);
    sdb_sql_close(sql);
    return status;
}

static sdb_status read_named_snapshot(sdb_db *db)
{
    sdb_status status;
    sdb_db *snapshot;

    TRY(sdb_snapshot_open(db, "early", &snapshot));
    status = scan_generation(snapshot, GENERATION_EARLY);
    OK(sdb_close(snapshot));
    return status;
}

static sdb_status check(sdb_db *db)
{
    return sdb_check(db, NULL, NULL, NULL, NULL);
}

static void expect_copy(const char *path)
{
    sdb_db *copy = safety_open(path, SDB_OPEN_MUST_EXIST);

    OK(count_and_scan(copy));
    OK(query(copy));
    OK(sdb_close(copy));
    SYSTEM_OK(unlink(path));
}

static sdb_status back_up(sdb_db *db)
{
    TRY(sdb_backup(db, "copy.sdb", NULL, NULL));
    expect_copy("copy.sdb");
    return SDB_OK;
}

static const struct operation {
    const char *name;
    sdb_status (*run)(sdb_db *db);
    bool needs_checkpoint;
} operations[] = {
    {"backup", back_up, true},  {"check", check, true},
    {"get", get_keys, false},   {"count and scan", count_and_scan, false},
    {"query", query, false},    {"named snapshot", read_named_snapshot, false},
};

static sdb_status expected_status(const struct failure_state *state, enum reader reader,
                                  const struct operation *operation)
{
    if (reader != OWNER) return SDB_OK;
    return state->owner_lacks_room && operation->needs_checkpoint ? SDB_FULL : state->owner_error;
}

/* ---- the readers -------------------------------------------------------------------------- */

static void run_operations(const struct failure_state *state, enum reader reader, sdb_db *db)
{
    for (size_t i = 0; i < sizeof operations / sizeof *operations; i++) {
        sdb_status status;

        (void)snprintf(cell, sizeof cell, "%s, %s, %s", state->name, reader_names[reader],
                       operations[i].name);
        status = operations[i].run(db);
        ck_assert_msg(status == expected_status(state, reader, &operations[i]), "%s: %s (%s)",
                      cell, sdb_status_name(status), sdb_errmsg());
    }
}

static void run_command(const struct failure_state *state, const char *arguments)
{
    char command[PATH_MAX + 200], shell[] = "sh", option[] = "-c";
    char *const words[] = {shell, option, command, NULL};
    int status;
    pid_t child;

    (void)snprintf(cell, sizeof cell, "%s, sdb %s", state->name, arguments);
    (void)snprintf(command, sizeof command, "'%s' %s", program, arguments);
    EXPECT(posix_spawn(&child, "/bin/sh", NULL, NULL, words, environ) == 0);
    EXPECT(waitpid(child, &status, 0) == child && status == 0);
}

/* sdb_recover refuses a file that has an owner, also one that was deposed or has failed. */
static void run_commands(const struct failure_state *state, const struct scene *scene)
{
    const sdb_options options = state_options(0);
    const sdb_status status = sdb_recover(STATE_PATH, "copy.sdb", &options, NULL, NULL, NULL, NULL);

    ck_assert_msg(status == (scene->owner ? SDB_BUSY : SDB_OK), "%s, recover: %s (%s)", state->name,
                  sdb_status_name(status), sdb_errmsg());
    (void)snprintf(cell, sizeof cell, "%s, recover", state->name);
    if (status == SDB_OK) expect_copy("copy.sdb");
    run_command(state, "backup " STATE_PATH " copy.sdb >/dev/null");
    expect_copy("copy.sdb");
    run_command(state, "export " STATE_PATH " all.dump >/dev/null");
    run_command(state, "import copy.sdb all.dump >/dev/null");
    expect_copy("copy.sdb");
    run_command(state, "--readonly " STATE_PATH " '.dump t' | grep -q 'VALUES *(2)'");
    run_command(state, "check " STATE_PATH " >/dev/null");
}

static void expect_others_to_continue(const struct failure_state *state, struct scene *scene)
{
    sdb_db *db;

    (void)snprintf(cell, sizeof cell, "%s, afterwards", state->name);
    disk_is_full = false;
    db = state_open(0);
    kv_put_text(kv_keyspace(db, "other"), "after", "1");
    if (scene->guest) kv_expect(kv_keyspace(scene->guest, "other"), "after", "1");
    OK(count_and_scan(db));
    OK(sdb_close(db));
    sdb_txn_abort(scene->reader);
    OK(sdb_close(scene->guest));
    IS(sdb_close(scene->owner), state->owner_error);
    db = state_open(0);
    OK(count_and_scan(db));
    kv_expect(kv_keyspace(db, "other"), "after", "1");
    kv_check_sound(db);
    OK(sdb_close(db));
}

START_TEST(every_read_gives_the_last_commit_or_an_error)
{
    const struct failure_state *state = &failure_states[_i / READERS];
    const enum reader reader = (enum reader)(_i % READERS);
    struct scene scene = {0};

    disk_is_full = false;
    SYSTEM_OK(mkdir("disk", 0777));
    state->enter(&scene);
    if (reader == OWNER && scene.owner) run_operations(state, reader, scene.owner);
    if (reader == GUEST && scene.guest) run_operations(state, reader, scene.guest);
    if (reader == COMMANDS) run_commands(state, &scene);
    if (reader == NEW_READ_ONLY || reader == NEW_WRITER) {
        sdb_db *db = state_open(reader == NEW_READ_ONLY ? SDB_OPEN_READONLY : 0);

        run_operations(state, reader, db);
        OK(sdb_close(db));
    }
    (void)snprintf(cell, sizeof cell, "%s, open transaction", state->name);
    if (scene.reader) OK(scan_in(scene.guest, scene.reader, GENERATION_LAST));
    expect_others_to_continue(state, &scene);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("failure states");

    if (!realpath("sdb", program)) {
        perror("sdb");
        return 1;
    }
    tcase_add_loop_test(safety_case(suite), every_read_gives_the_last_commit_or_an_error, 0,
                        failure_state_count * READERS);
    return kv_main(suite);
}
