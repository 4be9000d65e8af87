/* SPDX-License-Identifier: Apache-2.0 */
/* attached_cases.c: commits over several files, under faults and from several threads. */
#include "tests/services/cluster/prepared/prepared_cases.h"

#include "index/kv/core/above.h"

enum { FILES = 3 };
enum fault { POWER_FAILS, PROCESS_DIES, CALL_FAILS, DISK_FULL, FAULTS };

static const char *const paths[FILES] = {"one/a.sdb", "one/b.sdb", "two/c.sdb"};

static sdb_status open_file(void *io, const char *path, sdb_db **out_db)
{
    sdb_options options = kv_options(4096);

    options.log_limit_bytes = MIB;
    return sdb__db_open(io, path, &options, out_db);
}

static sdb_sql *connect_all(struct io *io, sdb_db **out_db)
{
    const sdb_sql_options options = {.size = sizeof options, .attach = open_file, .context = io};
    sdb_sql *sql;

    OK(open_file(io, paths[0], out_db));
    OK(sdb_sql_open(*out_db, &options, &sql));
    DO("ATTACH 'one/b.sdb' AS b; ATTACH 'two/c.sdb' AS c");
    return sql;
}

/* Opens one file alone, which must resolve the transaction. */
static bool has_committed(struct io *io, const char *path)
{
    bool has_row;
    sdb_sql *sql;
    sdb_db *db;

    OK(open_file(io, path, &db));
    ck_assert_uint_eq(count_prepared(db), 0);
    OK(sdb_sql_open(db, NULL, &sql));
    has_row = strcmp(sql_rows(sql, "SELECT * FROM t"), "1") == 0;
    if (!has_row) DO("SELECT * FROM t");
    if (has_row && path == paths[1]) DO("SELECT * FROM created");
    sdb_sql_close(sql);
    OK(sdb_close(db));
    return has_row;
}

static sdb_status commit_with_fault(struct io *io, enum fault fault, uint64_t step, bool *out_hit)
{
    const struct sim_faults faults = {.fail_at = fault == CALL_FAILS ? step : 0,
                                      .fail_full_at = fault == DISK_FULL ? step : 0};
    sdb_db *db;
    sdb_sql *sql = connect_all(io, &db);
    sdb_status status;
    uint64_t first;

    /* The first commit creates the logs and marks the files. Full runs also cut that short. */
    if (suite_count(true, false))
        DO("BEGIN; PRAGMA user_version = 1; PRAGMA b.user_version = 1; PRAGMA c.user_version = 1;"
           "COMMIT");
    DO("BEGIN; INSERT INTO main.t VALUES (1); INSERT INTO b.t VALUES (1);"
       "INSERT INTO c.t VALUES (1); CREATE TABLE b.created(x); CREATE TEMP TABLE scratch(x)");
    first = sdb__sim_steps(io);
    sdb__sim_set_faults(io, &faults);
    if (fault <= PROCESS_DIES) sdb__sim_power_off_at(io, first + step);
    status = sdb_sql_exec(sql, "COMMIT", NULL, NULL);
    *out_hit = status != SDB_OK || sdb__sim_steps(io) + 2 >= first + step;
    sdb__sim_set_faults(io, &(struct sim_faults){0});
    if (!sdb__sim_is_off(io)) sdb__sim_power_off_at(io, sdb__sim_steps(io) + 1);
    sdb_sql_close(sql);
    (void)sdb_close(db);
    return status;
}

/* Returns whether a backup of the crashed file commits, which must not affect the original. */
static bool recover_copy(struct io *io)
{
    sdb_options options = kv_options(4096);
    sdb_db *db;

    options.flags |= SDB_OPEN_READONLY;
    OK(sdb__db_open(io, paths[1], &options, &db));
    OK(sdb_backup(db, "one/copy.sdb", NULL, NULL));
    OK(sdb_close(db));
    return has_committed(io, "one/copy.sdb");
}

/* The power also fails after each recovery. Unless `keeps_cache`, it fails before the first. */
static bool recover_all(struct io *io, uint64_t seed, bool keeps_cache)
{
    unsigned commits = 0;

    sdb__sim_power_off_at(io, 0);
    for (unsigned i = 0; i < FILES; i++) {
        if (i || !keeps_cache) OK(sdb__sim_restart(io, seed));
        if (i == 1) ck_assert_int_eq(recover_copy(io), commits);
        commits += has_committed(io, paths[(seed % FILES + i + 2) % FILES]);
    }
    ck_assert_msg(commits % FILES == 0, "%u of %d files have committed", commits, FILES);
    return commits;
}

START_TEST(commit_is_atomic_at_every_step)
{
    const unsigned seeds = suite_counts(1, _i == POWER_FAILS ? 3 : 1, 6);
    struct io *start = kv_disk(3);
    unsigned outcomes[2] = {0};
    bool is_hit = true;
    sdb_sql *sql;
    sdb_db *db;

    OK(sdb__io_folder_make(start, "one"));
    OK(sdb__io_folder_make(start, "two"));
    sql = connect_all(start, &db);
    DO("CREATE TABLE t(x); CREATE TABLE b.t(x); CREATE TABLE c.t(x)");
    sdb_sql_close(sql);
    OK(sdb_close(db));
    for (uint64_t step = 1; is_hit; step++) {
        for (unsigned i = 0; i < seeds; i++) {
            struct io *io;
            sdb_status status;
            bool committed;

            OK(sdb__sim_clone(start, UINT64_MAX, &io));
            status = commit_with_fault(io, (enum fault)_i, step, &is_hit);
            committed = recover_all(io, i == 1 ? UINT64_MAX : step * i, _i != POWER_FAILS);
            if (status != SDB_IO) ck_assert_int_eq(committed, status == SDB_OK);
            outcomes[committed]++;
            sdb__io_free(io);
        }
    }
    printf("fault %d: %u runs aborted, %u committed\n", _i, outcomes[0], outcomes[1]);
    ck_assert(outcomes[0] && outcomes[1]);
    sdb__io_free(start);
}
END_TEST

TCase *attached_cases(void)
{
    TCase *cases = tcase_create("attached");

    tcase_set_timeout(cases, 600);
    tcase_add_loop_test(cases, commit_is_atomic_at_every_step, 0, FAULTS);
    return cases;
}

/* ---- threads ------------------------------------------------------------------------------ */

struct client {
    pthread_t thread;
    sdb_db *dbs[2];
    unsigned number, rounds;
};

static sdb_txn *increment(sdb_db *db)
{
    sdb_keyspace *keys = kv_keyspace(db, "keys");
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    uint8_t next[8];
    sdb_slice value;

    MUST(sdb_get(txn, keys, TEXT("n"), &value));
    put_u64(next, get_u64(value.data) + 1);
    MUST(sdb_put(txn, keys, TEXT("n"), (sdb_slice){next, sizeof next}));
    return txn;
}

/* Clients 0 and 1 commit over both files, 2 prepares in the first, and 3 merges in the second. */
static sdb_status run_round(void *context, bool *out_again)
{
    const struct client *c = context;
    sdb_status status;

    *out_again = c->number != 3;
    if (c->number < 2)
        return sdb__txns_commit((sdb_txn *[]){increment(c->dbs[0]), increment(c->dbs[1])}, 2, 0);
    if (c->number == 3)
        return sdb_merge(NULL, kv_keyspace(c->dbs[1], "keys"), SDB_MERGE_ADD, TEXT("n"),
                         TEXT("\1\0\0\0\0\0\0\0"));
    status = sdb_txn_prepare(increment(c->dbs[0]), "own");
    if (status == SDB_OK) MUST(sdb_prepared_commit(c->dbs[0], "own"));
    return status;
}

static void *run_client(void *context)
{
    struct client *c = context;

    for (unsigned i = 0; i < c->rounds; i++) {
        MUST(sdb__txn_try(run_round, c, 200000));
        if (c->number == 3 && i % 8 == 0) MUST(sdb_checkpoint(c->dbs[0]));
    }
    return NULL;
}

static sdb_status refuse_decision(void *context, const char *name)
{
    (void)context;
    return strncmp(name, "sdb-commit-", 11) == 0 ? SDB_EXISTS : SDB_OK;
}

START_TEST(owners_and_guests_lose_no_update)
{
    const unsigned rounds = suite_count(40, 1000);
    sdb_options options = SDB_OPTIONS_INIT;
    struct client clients[4];
    struct kv_folder folder;
    uint8_t value[8] = {0};
    size_t size;

    kv_folder_make(&folder);
    options.flags = SDB_OPEN_SHARED;
    options.durability = SDB_DURABILITY_NONE;
    for (unsigned i = 0; i < 4; i++) {
        clients[i] = (struct client){.number = i, .rounds = rounds};
        for (unsigned j = 0; j < 2; j++) {
            OK(sdb_open(kv_in(&folder, j ? "b" : "a"), &options, &clients[i].dbs[j]));
            OK(sdb_put(NULL, kv_keyspace(clients[i].dbs[j], "keys"), TEXT("n"),
                       (sdb_slice){value, sizeof value}));
        }
    }
    for (unsigned i = 0; i < 4; i++)
        ck_assert_int_eq(pthread_create(&clients[i].thread, NULL, run_client, &clients[i]), 0);
    for (unsigned i = 0; i < 4; i++) ck_assert_int_eq(pthread_join(clients[i].thread, NULL), 0);
    OK(sdb__io_folder_list(clients[0].dbs[0]->io, folder.path, refuse_decision, NULL));
    for (unsigned i = 8; i-- > 0;) {
        sdb_db *db = clients[i / 2].dbs[i % 2];

        OK(sdb_get_copy(kv_keyspace(db, "keys"), TEXT("n"), value, sizeof value, &size));
        ck_assert_uint_eq(get_u64(value), UINT64_C(3) * rounds);
        ck_assert_uint_eq(count_prepared(db), 0);
        OK(sdb_close(db));
    }
    kv_folder_remove(&folder);
}
END_TEST

TCase *thread_cases(void)
{
    TCase *cases = tcase_create("threads");

    tcase_set_timeout(cases, 600);
    tcase_add_test(cases, owners_and_guests_lose_no_update);
    return cases;
}
