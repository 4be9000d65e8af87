/* SPDX-License-Identifier: Apache-2.0 */
/*
 * share_takeover.c: what goes on when the owner changes. Most cases revoke the lease of an owner in
 * this process, as a guest would if it were stopped.
 */
#include <sdb/load.h>
#include <sdb/replication.h>
#include <sdb/share.h>
#include <signal.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/core/above.h"
#include "index/kv/share/share_guest.h"
#include "tests/index/share/share_fixture.h"

enum { ROWS = 60, ROW_BYTES = 9000 };
enum ending { CLOSES, IS_DEPOSED, ENDINGS };

void share_depose(sdb_db *db)
{
    const sdb_db *engine = db->guest ? db->guest->hosted : db;

    engine->host->board->has_deposed = true;
    while (!sdb__write_lease_revoke(engine->io->lease.state)) sdb__clock_sleep_ns(SDB_MS_NS);
}

static void end_ownership(sdb_db *owner, int ending)
{
    if (ending == IS_DEPOSED) share_depose(owner);
    OK(sdb_close(owner));
}

/* In each generation, other rows are absent, small and large. */
static size_t make_row(uint8_t key, unsigned generation, uint8_t value[ROW_BYTES])
{
    static const size_t sizes[] = {0, 100, ROW_BYTES, ROW_BYTES, ROW_BYTES};

    kv_fill(value, sizes[(key + generation) % 5], key * 1000u + generation);
    return sizes[(key + generation) % 5];
}

static void write_rows(sdb_db *db, unsigned generation)
{
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);
    uint8_t *value = malloc(ROW_BYTES); /* a check's callback has little stack left */

    ck_assert_ptr_nonnull(value);
    if (generation % 3 == 2) OK(sdb_del_range(txn, keyspace, &(sdb_range){0}));
    for (uint8_t key = 0; key < (uint8_t)ROWS; key++) {
        const sdb_slice k = {&key, 1}, v = {value, make_row(key, generation, value)};

        MUST(v.size ? sdb_put(txn, keyspace, k, v) : sdb_del(txn, keyspace, k));
    }
    free(value);
    OK(sdb_txn_commit(txn));
}

/* Ends the transaction. */
static void expect_rows_in(sdb_txn *txn, sdb_keyspace *keyspace, unsigned generation)
{
    uint8_t value[ROW_BYTES];
    sdb_cursor *cursor;
    sdb_slice k, v;

    OK(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    for (uint8_t key = 0; key < (uint8_t)ROWS; key++) {
        const size_t size = make_row(key, generation, value);

        if (size) MUST(sdb_cursor_next(cursor, &k, &v));
        if (size)
            ck_assert_msg(v.size == size && memcmp(v.data, value, size) == 0,
                          "generation %u, key %u: %zu bytes at key %u", generation, key, v.size,
                          *(const uint8_t *)k.data);
    }
    IS(sdb_cursor_next(cursor, &k, &v), SDB_END);
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
}

static void expect_rows(sdb_txn *txn, unsigned generation)
{
    expect_rows_in(txn, kv_keyspace(txn->db, "k"), generation);
}

/* Other handles come, overwrite all rows, make the file as small as they can, and go. */
static void churn_rows(unsigned first, unsigned last)
{
    for (unsigned generation = first; generation <= last; generation++) {
        sdb_db *db = share_open(0);

        write_rows(db, generation);
        OK(sdb_vacuum(db, 0, NULL, NULL));
        OK(sdb_close(db));
    }
}

/* _i: the ending; and whether the guest may write, only reads, or the versions spill. */
START_TEST(snapshots_outlast_checkpoints_and_owners)
{
    sdb_options options = share_options(0);
    sdb_db *owner, *guest;
    sdb_txn *txns[5];

    if (_i / ENDINGS == 2) options.version_bytes = 16 * (uint64_t)KIB;
    OK(sdb_open(share_path, &options, &owner));
    guest = share_open(_i / ENDINGS == 1 ? SDB_OPEN_READONLY : 0);
    for (unsigned i = 0; i < 5; i++) {
        write_rows(owner, i);
        txns[i] = kv_begin(guest, SDB_TXN_READ);
        if (i == 2) OK(sdb_checkpoint(owner));
    }
    for (unsigned i = 5; i < 7; i++) {
        end_ownership(owner, _i % ENDINGS);
        OK(sdb_open(share_path, &options, &owner));
        write_rows(owner, i);
    }
    end_ownership(owner, _i % ENDINGS);
    for (unsigned i = 0; i < 5; i++) expect_rows(txns[i], i);
    expect_rows(kv_begin(guest, SDB_TXN_READ), 6);
    owner = share_open(0);
    write_rows(owner, 7);
    kv_check_sound(guest);
    ck_assert_uint_eq(kv_stats(guest).open_snapshots, 0);
    OK(sdb_close(guest));
    OK(sdb_close(owner));
    ck_assert_int_ne(access(kv_in(&share_folder, "t.sdb-sdbundo0"), F_OK), 0);
}
END_TEST

static void load_rows(sdb_db *db)
{
    sdb_load *load;

    OK(sdb_load_begin(kv_keyspace(db, "k"), &load));
    for (uint8_t key = 0; key < 2 * (uint8_t)ROWS; key++)
        MUST(sdb_load_put(load, (sdb_slice){&key, 1}, TEXT("loaded")));
    OK(sdb_load_commit(load));
}

/* _i: the ending; and whether a load or a drop follows the snapshots. */
START_TEST(snapshots_outlast_lsm_loads_and_drops)
{
    sdb_db *owner = share_open(0), *guest = share_open(0);
    sdb_keyspace *keyspace = kv_make(guest, "k", SDB_ENGINE_LSM);
    sdb_txn *txns[3];

    for (unsigned i = 0; i < 3; i++) {
        write_rows(owner, i);
        OK(sdb_compact(kv_keyspace(owner, "k"), 0, NULL, NULL));
        txns[i] = kv_begin(guest, SDB_TXN_READ);
    }
    if (_i / ENDINGS) write_rows(owner, 3);
    load_rows(owner);
    if (_i / ENDINGS) OK(sdb_keyspace_drop(kv_keyspace(owner, "k")));
    for (unsigned i = 0; i < 2; i++) {
        kv_put_text(kv_keyspace(owner, "other"), "k", "v");
        OK(sdb_checkpoint(owner));
        end_ownership(owner, _i % ENDINGS);
        owner = share_open(0);
    }
    for (unsigned i = 0; i < 3; i++) expect_rows_in(txns[i], keyspace, i);
    kv_check_sound(guest);
    OK(sdb_close(owner));
    OK(sdb_close(guest));
}
END_TEST

/* _i: the undo file is cut short, or has a wrong byte. */
START_TEST(snapshot_that_cannot_be_restored_fails_as_retryable)
{
    sdb_db *owner = share_open(0), *guest = share_open(0);
    sdb_keyspace *keyspace = kv_keyspace(guest, "k");
    sdb_slice value;
    sdb_txn *txn;

    write_rows(owner, 0);
    txn = kv_begin(guest, SDB_TXN_READ);
    write_rows(owner, 1);
    OK(sdb_checkpoint(owner));
    end_ownership(owner, IS_DEPOSED);
    for (char name[] = "t.sdb-sdbundo0"; name[13] < '2'; name[13]++) {
        const int fd = open(kv_in(&share_folder, name), O_WRONLY | O_CLOEXEC);

        if (fd < 0) continue;
        ck_assert(_i ? pwrite(fd, "wrong", 5, 300000) == 5 : ftruncate(fd, 300000) == 0);
        (void)close(fd);
    }
    SAYS(sdb_get(txn, keyspace, TEXT("\1"), &value), SDB_CONFLICT, "retry");
    sdb_txn_abort(txn);
    expect_rows(kv_begin(guest, SDB_TXN_READ), 1);
    OK(sdb_close(guest));
}
END_TEST

/* _i: a deposed owner, a read-only handle, or either as the engine of a guest. */
START_TEST(old_engine_serves_its_transactions_beside_writers)
{
    sdb_db *first = share_open(0), *db = NULL;
    const unsigned flags = _i % 2 ? SDB_OPEN_READONLY : 0;
    sdb_txn *txn, *twin;
    sdb_slice value;

    write_rows(first, 0);
    if (_i / 2) db = share_open(flags);
    OK(sdb_close(first));
    if (!db) db = share_open(flags);
    txn = kv_begin(db, SDB_TXN_READ);
    if (!flags) share_depose(db);
    if (_i == 0) IS(sdb__pager_extent_write(db->pager, "x", 1, &(struct extent){0}), SDB_IO);
    churn_rows(1, 3);
    first = share_open(0);
    kv_put_text(kv_keyspace(first, "new"), "k", "v");
    expect_rows(kv_begin(db, SDB_TXN_READ), 3);
    IS(sdb_get(txn, kv_keyspace(db, "new"), TEXT("k"), &value), SDB_NOTFOUND);
    OK(sdb__txn_twin(txn, &twin));
    expect_rows(txn, 0);
    expect_rows(twin, 0);
    OK(sdb_close(first));
    if (!flags) write_rows(db, 4);
    kv_check_sound(db);
    OK(sdb_close(db));
}
END_TEST

static int churn_once(void *has_run, uint64_t done, uint64_t total)
{
    (void)done;
    (void)total;
    if (!*(bool *)has_run) churn_rows(1, 3);
    *(bool *)has_run = true;
    return 0;
}

START_TEST(backup_and_check_let_writers_in)
{
    const sdb_options options = share_options(SDB_OPEN_NO_THREADS);
    bool has_run[2] = {false, false};
    char copy[sizeof share_path + 8];
    sdb_db *db = share_open(0);

    write_rows(db, 0);
    end_ownership(db, IS_DEPOSED); /* which leaves a log */
    OK(sdb_check_file(share_path, &options, NULL, churn_once, &has_run[0], NULL));
    churn_rows(0, 0);
    db = share_open(SDB_OPEN_READONLY);
    (void)snprintf(copy, sizeof copy, "%s.copy", share_path);
    OK(sdb_backup(db, copy, churn_once, &has_run[1]));
    OK(sdb_close(db));
    ck_assert(has_run[0] && has_run[1]);
    OK(sdb_open(copy, NULL, &db));
    expect_rows(kv_begin(db, SDB_TXN_READ), 0);
    OK(sdb_close(db));
}
END_TEST

static int depose_and_churn(void *owner, uint64_t done, uint64_t total)
{
    if (sdb__share_is_deposed(owner)) return 0;
    share_depose(owner);
    return churn_once(&(bool){false}, done, total);
}

START_TEST(backup_of_a_deposed_owner_goes_on)
{
    char copy[sizeof share_path + 8];
    sdb_db *db = share_open(0);

    write_rows(db, 0);
    (void)snprintf(copy, sizeof copy, "%s.copy", share_path);
    OK(sdb_backup(db, copy, depose_and_churn, db));
    expect_rows(kv_begin(db, SDB_TXN_READ), 3);
    OK(sdb_close(db));
    OK(sdb_open(copy, NULL, &db));
    expect_rows(kv_begin(db, SDB_TXN_READ), 0);
    OK(sdb_close(db));
}
END_TEST

START_TEST(changes_of_other_tables_outlast_the_owner)
{
    sdb_db *owner = share_open(0), *guest = share_open(0);
    sdb_sql *writer = share_connect(guest), *definer = share_connect(guest);

    share_run(definer, "CREATE TABLE t(a); CREATE TABLE u(b); CREATE TABLE gone AS SELECT 7 c");
    share_run(writer, "BEGIN; INSERT INTO t VALUES (1)");
    share_run(definer, "DROP TABLE gone; CREATE TABLE gone(c); BEGIN; CREATE INDEX i ON u(b)");
    OK(sdb_checkpoint(owner));
    end_ownership(owner, _i);
    share_run(writer, "INSERT INTO t SELECT c FROM gone; COMMIT");
    share_run(definer, "INSERT INTO u VALUES (8); COMMIT");
    ck_assert_int_eq(share_number(writer, "SELECT b FROM u WHERE b = (SELECT sum(a) FROM t)"), 8);
    sdb_sql_close(writer);
    sdb_sql_close(definer);
    kv_check_sound(guest);
    OK(sdb_close(guest));
}
END_TEST

/* The release is that of an owner which was stopped just before it. */
START_TEST(late_release_leaves_a_newer_write_lock)
{
    sdb_db *owner = share_open(0), *guest = share_open(0);
    const struct member *member = &guest->guest->member;
    uint64_t hold;

    OK(sdb_share_lock(guest, 0));
    hold = write_lock_hold(member->board, member->id);
    share_depose(owner);
    OK(sdb_sync(guest));
    sdb_share_unlock(guest);
    OK(sdb_share_lock(guest, 0));
    sdb__write_lock_end_hold(member->board, hold);
    IS(sdb_share_lock(owner, 0), SDB_BUSY);
    OK(sdb_close(owner));
    OK(sdb_close(guest));
}
END_TEST

static sdb_txn *begin_put(sdb_db *db, const char *key)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);

    OK(sdb_put(txn, kv_keyspace(db, "k"), (sdb_slice){key, strlen(key)}, TEXT("guest")));
    return txn;
}

START_TEST(resumed_writers_meet_the_same_conflicts)
{
    sdb_db *owner = share_open(0), *guest = share_open(0);
    sdb_keyspace *keyspace = kv_keyspace(guest, "k"), *claimed = kv_keyspace(guest, "claimed");
    sdb_txn *before_claim = begin_put(guest, "a"), *claimant = begin_put(guest, "b");
    sdb_txn *writes, *reads, *apart;
    sdb_slice value;

    OK(sdb__txn_claim(claimant, keyspace));
    OK(sdb_txn_commit(claimant));
    writes = begin_put(guest, "contested");
    reads = begin_put(guest, "c");
    apart = begin_put(guest, "d");
    claimant = begin_put(guest, "e");
    OK(sdb__txn_claim(claimant, claimed));
    IS(sdb_get(reads, keyspace, TEXT("contested"), &value), SDB_NOTFOUND);
    kv_put_text(keyspace, "contested", "first");
    end_ownership(owner, _i);
    IS(sdb_txn_commit(before_claim), SDB_CONFLICT);
    IS(sdb_txn_commit(writes), SDB_CONFLICT);
    IS(sdb_txn_commit(reads), SDB_CONFLICT);
    OK(sdb_put(apart, claimed, TEXT("k"), TEXT("v")));
    OK(sdb_txn_commit(apart));
    IS(sdb_txn_commit(claimant), SDB_CONFLICT);
    OK(sdb_close(guest));
}
END_TEST

/* _i: the ending, or else the writer is the deposed owner itself. */
START_TEST(locked_sql_transaction_commits_under_the_next_owner)
{
    sdb_db *owner = share_open(0), *db = _i == ENDINGS ? owner : share_open(0), *next;
    sdb_keyspace *counted = kv_keyspace(db, "k");
    sdb_sql *sql = share_connect(db), *other;
    uint64_t versions[2];

    share_run(sql, "CREATE TABLE t(a); CREATE VIRTUAL TABLE f USING fts5(b)");
    OK(sdb_share_lock(db, 0));
    OK(sdb_share_version(db, &versions[0]));
    share_run(sql, "BEGIN; INSERT INTO t VALUES (1); CREATE INDEX i ON t(a); CREATE TABLE u(c);"
                   "INSERT INTO f VALUES ('one word'); SELECT * FROM f('word')");
    (void)sdb__share_counter(counted, 0, COUNTER_ADD, 7);
    if (db == owner) share_depose(owner);
    else end_ownership(owner, _i);
    next = share_open(0);
    other = share_connect(next);
    ck_assert_int_eq(share_number(other, "SELECT count(*) FROM t"), 0);
    IS(sdb_share_lock(next, 0), SDB_BUSY);
    ck_assert_uint_eq(sdb__share_counter(kv_keyspace(next, "k"), 0, COUNTER_ADD, 0), 7);
    OK(sdb_share_version(db, &versions[1]));
    ck_assert(db == owner || versions[0] == versions[1]);
    share_run(sql, "INSERT INTO u SELECT a FROM t; INSERT INTO f VALUES ('a word'); COMMIT");
    OK(sdb_share_lock(next, 0));
    share_run(other, "INSERT INTO f VALUES ('third word')");
    ck_assert_int_eq(share_number(sql, "SELECT count(*) FROM f('word'), t, u WHERE a = c"), 3);
    share_run(sql, "INSERT INTO f(f) VALUES ('optimize'), ('integrity-check')");
    sdb_sql_close(sql);
    sdb_sql_close(other);
    OK(sdb_close(db));
    OK(sdb_close(next));
}
END_TEST

/* _i: a B+tree or an LSM keyspace. */
START_TEST(merges_are_replayed_on_the_newest_value)
{
    sdb_db *owner = share_open(0), *guest = share_open(0);
    sdb_keyspace *keyspace = kv_make(guest, "k", _i ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    char value[ROW_BYTES] = {0};
    sdb_txn *txn;
    size_t size;

    kv_put_text(keyspace, "k", "0");
    txn = kv_begin(guest, SDB_TXN_READ);
    for (const char *first = "91"; *first; first++) {
        *value = *first;
        OK(sdb_merge(NULL, keyspace, SDB_MERGE_MAX, TEXT("k"), (sdb_slice){value, sizeof value}));
    }
    end_ownership(owner, IS_DEPOSED);
    OK(sdb_get_copy(keyspace, TEXT("k"), value, sizeof value, &size));
    ck_assert_int_eq(*value, '9');
    kv_expect_in(txn, keyspace, "k", "0");
    sdb_txn_abort(txn);
    OK(sdb_close(guest));
}
END_TEST

START_TEST(reader_passes_a_stopped_owner_and_the_lock_ends_with_it)
{
    const pid_t owner = fork();
    sdb_db *db, *writer;
    sdb_txn *txn;

    if (owner == 0) {
        db = share_open(0);
        write_rows(db, 0);
        (void)raise(SIGSTOP);
        churn_rows(1, 3);
        if (sdb_share_lock(db, 0) == SDB_OK) (void)raise(SIGKILL);
        _exit(1);
    }
    ck_assert_int_eq(waitpid(owner, NULL, WUNTRACED), owner);
    db = share_open(SDB_OPEN_READONLY);
    txn = kv_begin(db, SDB_TXN_READ);
    ck_assert_int_eq(kill(owner, SIGCONT), 0);
    ck_assert_int_eq(waitpid(owner, NULL, 0), owner);
    expect_rows(txn, 0);
    expect_rows(kv_begin(db, SDB_TXN_READ), 3);
    writer = share_open(0);
    OK(sdb_share_lock(writer, 0));
    OK(sdb_close(writer));
    OK(sdb_close(db));
}
END_TEST

START_TEST(board_may_be_stale_or_deleted)
{
    sdb_db *owner, *guest;
    sdb_txn *txn;

    ck_assert_int_eq(close(creat(kv_in(&share_folder, "t.sdb-sdbshm"), 0600)), 0);
    owner = share_open(0);
    ck_assert_int_eq(unlink(kv_in(&share_folder, "t.sdb-sdbshm")), 0);
    guest = share_open(0);
    OK(sdb_share_lock(guest, 0));
    IS(sdb_share_lock(owner, 0), SDB_BUSY);
    txn = begin_put(guest, "k");
    share_depose(owner);
    OK(sdb_txn_commit(txn));
    kv_expect(kv_keyspace(owner, "k"), "k", "guest");
    OK(sdb_close(owner));
    OK(sdb_close(guest));
}
END_TEST

/* _i: whether a handle that does not share recovers the log, which ends the transaction. */
START_TEST(new_label_outlasts_an_owner_whose_log_is_optional)
{
    const char *insert = "BEGIN; INSERT INTO g(kind, labels) VALUES ('node', '[\"New\"]')";
    sdb_db *owner = share_open(SDB_OPEN_SQLITE_NAMES), *guest = share_open(SDB_OPEN_SQLITE_NAMES);
    sdb_sql *sql = share_connect(guest);

    share_run(sql, "CREATE VIRTUAL TABLE g USING graph");
    OK(sdb_checkpoint(owner));
    share_run(sql, insert);
    end_ownership(owner, IS_DEPOSED);
    if (_i) {
        OK(sdb_open(share_path, NULL, &owner));
        OK(sdb_close(owner));
        IS(sdb_sql_exec(sql, "COMMIT", NULL, NULL), SDB_CONFLICT);
        share_run(sql, insert);
    }
    share_run(sql, "COMMIT");
    ck_assert_int_eq(share_number(sql, "SELECT labels ->> 0 IS 'New' FROM g"), 1);
    ck_assert_int_eq(access(kv_in(&share_folder, "t.sdb-sdblog"), F_OK), 0);
    sdb_sql_close(sql);
    OK(sdb_close(guest));
}
END_TEST

START_TEST(deleted_file_leaves_its_successors_log_alone)
{
    const unsigned flags = _i ? SDB_OPEN_SQLITE_NAMES : 0;
    sdb_db *deleted, *db;

    churn_rows(0, 0);
    deleted = share_open(flags);
    ck_assert_int_eq(unlink(share_path), 0);
    db = share_open(flags);
    write_rows(db, 1);
    end_ownership(db, IS_DEPOSED); /* which leaves a log */
    IS(sdb_put(NULL, kv_keyspace(deleted, "k"), TEXT("k"), TEXT("v")),
       _i ? SDB_READONLY : SDB_BUSY);
    OK(sdb_close(deleted));
    db = share_open(flags);
    expect_rows(kv_begin(db, SDB_TXN_READ), 1);
    OK(sdb_close(db));
}
END_TEST

/* _i: a deposed owner or a reader; and which call is its first. */
START_TEST(outdated_handle_finds_new_keyspaces_and_snapshots)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_db *db, *next, *past = NULL;

    churn_rows(0, 0);
    db = share_open(_i % 2 ? SDB_OPEN_READONLY : 0);
    if (_i % 2 == 0) share_depose(db);
    next = share_open(0);
    (void)kv_keyspace(next, "new");
    OK(sdb_snapshot_make(next, "s"));
    OK(_i / 2 ? sdb_snapshot_open(db, "s", &past) : sdb_keyspace_next(db, "k", name));
    OK(sdb_close(past));
    OK(sdb_close(db));
    OK(sdb_close(next));
}
END_TEST

static void *depose_and_write(void *owner)
{
    sdb__clock_sleep_ns(50 * SDB_MS_NS);
    share_depose(owner);
    churn_rows(1, 1);
    return NULL;
}

START_TEST(waiting_stream_follows_the_next_owner)
{
    sdb_db *owner = share_open(0);
    sdb_changes *changes;
    sdb_committed commit;
    pthread_t thread;

    write_rows(owner, 0);
    OK(sdb_sync(owner));
    OK(sdb_changes_open(owner, 0, UINT64_MAX, &changes));
    ck_assert_int_eq(pthread_create(&thread, NULL, depose_and_write, owner), 0);
    OK(sdb_changes_next(changes, UINT_MAX, &commit));
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert_uint_eq(commit.count, ROWS);
    sdb_changes_close(changes);
    OK(sdb_close(owner));
}
END_TEST

static void *take_write_lock(void *db)
{
    return sdb_share_lock(db, 0) == SDB_OK ? db : NULL;
}

START_TEST(killed_holder_commits_nothing_under_the_next_holder)
{
    const pid_t guest = fork();
    pthread_t thread;
    sdb_txn *txn;
    sdb_db *db;

    if (guest == 0) {
        (void)raise(SIGSTOP);
        db = share_open(0);
        OK(sdb_txn_commit(begin_put(db, "first")));
        OK(sdb_share_lock(db, 0));
        txn = begin_put(db, "contested");
        (void)raise(SIGSTOP);
        _exit(sdb_txn_commit(txn) != SDB_OK);
    }
    ck_assert_int_eq(waitpid(guest, NULL, WUNTRACED), guest);
    db = share_open(0);
    ck_assert(kill(guest, SIGCONT) == 0 && waitpid(guest, NULL, WUNTRACED) == guest);
    txn = begin_put(db, "contested");
    (void)pthread_mutex_lock(&db->commit_lock);
    ck_assert_int_eq(kill(guest, SIGCONT), 0);
    while (!db->commits_waiting) sdb__clock_sleep_ns(SDB_MS_NS);
    ck_assert(kill(guest, SIGKILL) == 0 && waitpid(guest, NULL, 0) == guest);
    ck_assert_int_eq(pthread_create(&thread, NULL, take_write_lock, db), 0);
    while (!sdb_share_has_lock(db)) sdb__clock_sleep_ns(SDB_MS_NS);
    (void)pthread_mutex_unlock(&db->commit_lock);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    while (db->commits_waiting) sdb__clock_sleep_ns(SDB_MS_NS);
    OK(sdb_txn_commit(txn));
    OK(sdb_close(db));
}
END_TEST

START_TEST(an_open_can_take_over_from_a_running_owner)
{
    sdb_db *first = share_open(SDB_OPEN_BECOME_OWNER), *second;
    sdb_txn *reader, *writer;

    write_rows(first, 0);
    reader = kv_begin(first, SDB_TXN_READ);
    kv_put_text(kv_keyspace(first, "other"), "k", "old");
    writer = kv_begin(first, SDB_TXN_WRITE);
    OK(sdb_put(writer, kv_keyspace(first, "other"), TEXT("k"), TEXT("new")));
    second = share_open(SDB_OPEN_BECOME_OWNER);
    kv_expect(kv_keyspace(second, "other"), "k", "old");
    write_rows(second, 1);
    OK(sdb_txn_commit(writer));
    kv_expect(kv_keyspace(second, "other"), "k", "new");
    ck_assert(sdb_share_is_guest(first) && !sdb_share_is_guest(second));
    expect_rows_in(reader, kv_keyspace(first, "k"), 0);
    OK(sdb_close(second));
    expect_rows_in(kv_begin(first, SDB_TXN_READ), kv_keyspace(first, "k"), 1);
    OK(sdb_close(first));
}
END_TEST

static sdb_status keep_operand(void *context, const sdb_slice *old, const sdb_slice *operand,
                               sdb_merge_result *result)
{
    (void)context;
    (void)old;
    return sdb_merge_emit(result, operand->data, operand->size);
}

START_TEST(an_open_leaves_the_file_to_an_owner_that_it_cannot_replace)
{
    enum { MERGES, ARCHIVES, REPLICATES, ONLY_READS };
    static const char *const causes[] = {"merge operators", "an archive folder",
                                         "a role in replication", "read-only"};
    const sdb_replication_options primary = {.size = sizeof primary, .is_primary = 1};
    const sdb_merge_operator keep = {SDB_MERGE_USER, keep_operand, NULL};
    sdb_options options = share_options(0);
    char archive[sizeof share_path + 8];
    sdb_replication *replication;
    sdb_db *owner, *other;

    (void)snprintf(archive, sizeof archive, "%s.logs", share_path);
    options.archive_folder = _i == ARCHIVES ? archive : NULL;
    options.merge_operators = &keep;
    options.merge_operator_count = _i == MERGES;
    OK(sdb_open(share_path, &options, &owner));
    if (_i == REPLICATES) OK(sdb_replication_open(owner, &primary, &replication));
    options = share_options(SDB_OPEN_BECOME_OWNER | (_i == ONLY_READS ? SDB_OPEN_READONLY : 0));
    SAYS(sdb_open(share_path, &options, &other), _i == ONLY_READS ? SDB_INVALID : SDB_BUSY,
         causes[_i]);
    ck_assert(!sdb_share_is_guest(owner));
    OK(sdb_close(owner));
}
END_TEST

TCase *share_takeover_case(void)
{
    TCase *tcase = share_case("takeover");

    tcase_add_loop_test(tcase, snapshots_outlast_checkpoints_and_owners, 0, 3 * ENDINGS);
    tcase_add_loop_test(tcase, snapshot_that_cannot_be_restored_fails_as_retryable, 0, 2);
    tcase_add_loop_test(tcase, snapshots_outlast_lsm_loads_and_drops, 0, 2 * ENDINGS);
    tcase_add_loop_test(tcase, old_engine_serves_its_transactions_beside_writers, 0, 4);
    tcase_add_test(tcase, backup_and_check_let_writers_in);
    tcase_add_loop_test(tcase, resumed_writers_meet_the_same_conflicts, 0, ENDINGS);
    tcase_add_loop_test(tcase, locked_sql_transaction_commits_under_the_next_owner, 0, ENDINGS + 1);
    tcase_add_loop_test(tcase, merges_are_replayed_on_the_newest_value, 0, 2);
    tcase_add_test(tcase, reader_passes_a_stopped_owner_and_the_lock_ends_with_it);
    tcase_add_test(tcase, backup_of_a_deposed_owner_goes_on);
    tcase_add_loop_test(tcase, changes_of_other_tables_outlast_the_owner, 0, ENDINGS);
    tcase_add_test(tcase, late_release_leaves_a_newer_write_lock);
    tcase_add_test(tcase, board_may_be_stale_or_deleted);
    tcase_add_loop_test(tcase, new_label_outlasts_an_owner_whose_log_is_optional, 0, 2);
    tcase_add_loop_test(tcase, deleted_file_leaves_its_successors_log_alone, 0, 2);
    tcase_add_loop_test(tcase, outdated_handle_finds_new_keyspaces_and_snapshots, 0, 4);
    tcase_add_test(tcase, waiting_stream_follows_the_next_owner);
    tcase_add_test(tcase, killed_holder_commits_nothing_under_the_next_holder);
    tcase_add_test(tcase, an_open_can_take_over_from_a_running_owner);
    tcase_add_loop_test(tcase, an_open_leaves_the_file_to_an_owner_that_it_cannot_replace, 0, 4);
    return tcase;
}
