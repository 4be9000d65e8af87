/* SPDX-License-Identifier: Apache-2.0 */
/* share_lazy_handles.c: handles with SDB_OPEN_LAZY. Other handles stand for other processes. */
#include <dirent.h>
#include <pthread.h>
#include <sdb/kinds.h>
#include <sdb/locking.h>
#include <sdb/share.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/platform/os.h"
#include "index/kv/share/share_guest.h"
#include "index/kv/share/share_host.h"
#include "tests/index/share/share_fixture.h"

enum { ROWS = 2000, ROW_BYTES = 500, RACERS = 4, RACER_COMMITS = 20 };

/* Counts the entries, or with a prefix the symbolic links whose target begins with it. */
static int count_entries(const char *folder, const char *prefix)
{
    DIR *list = opendir(folder);
    int count = 0;

    ck_assert_ptr_nonnull(list);
    for (const struct dirent *entry; (entry = readdir(list)) != NULL;) {
        char target[64] = "";

        if (prefix) (void)!readlinkat(dirfd(list), entry->d_name, target, sizeof target - 1);
        count += prefix ? strncmp(target, prefix, strlen(prefix)) == 0 : *entry->d_name != '.';
    }
    (void)closedir(list);
    return count;
}

static int inherited_sockets;

static void count_inherited_sockets(void)
{
    inherited_sockets = count_entries("/proc/self/fd", "socket:");
}

static bool has_listener(void)
{
    return count_entries("/proc/self/fd", "socket:") > inherited_sockets;
}

static void expect_no_owner(void)
{
    ck_assert_int_eq(count_entries(share_folder.path, NULL), 1);
    ck_assert(!has_listener());
}

static void write_rows(sdb_db *db, uint64_t seed)
{
    sdb_keyspace *rows = kv_keyspace(db, "rows");
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    uint8_t value[ROW_BYTES];

    for (uint32_t i = 0; i < ROWS; i++) {
        kv_fill(value, sizeof value, seed + i);
        MUST(sdb_put(txn, rows, (sdb_slice){&i, sizeof i}, (sdb_slice){value, sizeof value}));
    }
    OK(sdb_txn_commit(txn));
}

static void expect_rows(sdb_txn *txn, sdb_keyspace *rows, uint64_t seed)
{
    for (uint32_t i = 0; i < ROWS; i++) {
        sdb_slice value;

        MUST(sdb_get(txn, rows, (sdb_slice){&i, sizeof i}, &value));
        if (!kv_is_filled(value.data, value.size, seed + i)) ck_abort_msg("row %u differs", i);
    }
}

static void put_and_close(const char *value)
{
    sdb_db *db = share_open(0);

    kv_put_text(kv_keyspace(db, "k"), "k", value);
    OK(sdb_close(db));
}

static void create_table(void)
{
    sdb_db *db = share_open(0);
    sdb_sql *sql = share_connect(db);

    share_run(sql, "CREATE TABLE t(a INTEGER PRIMARY KEY, b); CREATE INDEX tb ON t(b);"
                   "INSERT INTO t VALUES (1, 10), (2, 20)");
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

START_TEST(reading_creates_no_socket_thread_or_file)
{
    create_table();
    const int threads = count_entries("/proc/self/task", NULL);
    sdb_db *db = share_open(SDB_OPEN_LAZY | SDB_OPEN_TAKE_TURNS);
    sdb_sql *sql = share_connect(db);

    sdb_sql_use_locks(sql);
    ck_assert_int_eq(share_number(sql, "SELECT a FROM t WHERE b > 15"), 2);
    share_run(sql, "BEGIN; SELECT count(*) FROM t; COMMIT; PRAGMA page_count; PRAGMA user_version;"
                   "CREATE TEMP TABLE u AS SELECT * FROM t");
    expect_no_owner();
    ck_assert_int_le(count_entries("/proc/self/task", NULL), threads);
    share_run(sql, "INSERT INTO t VALUES (3, 30)");
    ck_assert(has_listener() && !sdb_share_is_guest(db));
    sdb_sql_close(sql);
    OK(sdb_close(db));
    expect_no_owner();
}
END_TEST

START_TEST(sees_each_commit_and_stays_lazy_after_writers_have_gone)
{
    put_and_close("0");
    sdb_db *db = share_open(SDB_OPEN_LAZY), *guest;
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    for (char value[] = "1"; *value < '4'; ++*value) {
        put_and_close(value);
        kv_expect(keyspace, "k", value);
        expect_no_owner();
    }
    kv_put_text(keyspace, "k", "own");
    guest = share_open(SDB_OPEN_LAZY);
    ck_assert(sdb_share_is_guest(guest));
    kv_expect(kv_keyspace(guest, "k"), "k", "own");
    OK(sdb_close(guest));
    OK(sdb_close(db));
    expect_no_owner();
}
END_TEST

/* JavaScript would round a large number, and miss the change. */
START_TEST(data_version_changes_and_has_32_bits)
{
    create_table();
    sdb_db *db = share_open(SDB_OPEN_LAZY);
    sdb_sql *sql = share_connect(db);

    for (char value[] = "1"; *value < '4'; ++*value) {
        const int64_t before = share_number(sql, "PRAGMA data_version");

        ck_assert_int_gt(before, 0);
        ck_assert_int_le(before, INT32_MAX);
        put_and_close(value);
        ck_assert_int_ne(share_number(sql, "PRAGMA data_version"), before);
    }
    sdb_sql_close(sql);
    OK(sdb_close(db));
}
END_TEST

/* In round 1 the transaction is served by the reader of a guest. */
START_TEST(snapshot_outlasts_other_owners_but_idle_handle_holds_no_space)
{
    sdb_db *writer = share_open(0), *db;
    struct stat about;

    write_rows(writer, 0);
    OK(sdb_close(writer));
    db = share_open(SDB_OPEN_LAZY);
    if (_i) put_and_close("0");
    sdb_keyspace *rows = kv_keyspace(db, "rows");
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    writer = share_open(SDB_OPEN_LAZY);
    for (uint64_t seed = 1; seed < 4; seed++) {
        write_rows(writer, seed * ROWS);
        OK(sdb_checkpoint(writer));
    }
    expect_rows(txn, rows, 0);
    sdb_txn_abort(txn);
    OK(sdb_keyspace_drop(kv_keyspace(writer, "rows")));
    OK(sdb_vacuum(writer, 0, NULL, NULL));
    OK(sdb_close(writer));
    ck_assert_int_eq(stat(share_path, &about), 0);
    ck_assert_int_lt(about.st_size, ROWS * ROW_BYTES / 4);
    kv_check_sound(db);
    OK(sdb_close(db));
}
END_TEST

/* What comes between its read and its write: nothing, an owner without commits, or a commit. */
START_TEST(transaction_that_has_read_can_write_unless_stale)
{
    create_table();
    sdb_db *db = share_open(SDB_OPEN_LAZY), *owner = NULL;
    sdb_sql *sql = share_connect(db), *other = NULL;

    sdb_sql_use_locks(sql);
    share_run(sql, "BEGIN; SELECT * FROM t");
    if (_i) other = share_connect(owner = share_open(0));
    if (_i == 2) share_run(other, "INSERT INTO t VALUES (7, 70)");
    OK(sdb_share_lock(db, 0));
    ck_assert(sdb_share_has_lock(db));
    ck_assert_int_eq(sdb_share_is_guest(db), _i != 0);
    IS(sdb_sql_begin_write(sql, db), _i == 2 ? SDB_CONFLICT : SDB_OK);
    ck_assert_int_eq(share_number(sql, "SELECT count(*) FROM t"), 2);
    share_run(sql, _i == 2 ? "ROLLBACK" : "INSERT INTO t VALUES (3, 30); COMMIT");
    ck_assert_int_eq(share_number(other ? other : sql, "SELECT count(*) FROM t"), 3);
    sdb_sql_close(sql);
    sdb_sql_close(other);
    OK(sdb_close(db));
    OK(sdb_close(owner));
}
END_TEST

/* This is what a thread sees if another one makes the first connection while it begins. */
START_TEST(connected_guest_without_a_board_asks_the_owner)
{
    sdb_db *owner = share_open(0), *db = share_open(0);
    uint64_t version;

    kv_put_text(kv_keyspace(owner, "k"), "a", "1");
    kv_expect(kv_keyspace(db, "k"), "a", "1");
    struct guest *guest = db->guest;
    struct board *board = atomic_exchange(&guest->member.board, NULL);

    ck_assert(!sdb__guest_peek_version(guest, &version));
    guest->member.board = board;
    OK(sdb_close(db));
    OK(sdb_close(owner));
}
END_TEST

/* Its lease is extended, as if the writer had come just after it last looked. */
START_TEST(outdated_engine_is_not_promoted)
{
    put_and_close("0");
    sdb_db *db = share_open(SDB_OPEN_LAZY);

    put_and_close("1");
    db->host->current_until_ns = UINT64_MAX;
    kv_put_text(kv_keyspace(db, "k"), "other", "2");
    kv_expect(kv_keyspace(db, "k"), "k", "1");
    OK(sdb_close(db));
}
END_TEST

/* In round 1, the commit is that of a writer which has gone again. */
START_TEST(stream_from_before_the_first_write_gets_it)
{
    sdb_committed commit = {0};
    sdb_changes *changes;

    put_and_close("0");
    sdb_db *db = share_open(SDB_OPEN_LAZY);

    OK(sdb_changes_open(db, 0, MIB, &changes));
    expect_no_owner();
    if (_i) put_and_close("1");
    else kv_put_text(kv_keyspace(db, "k"), "k", "1");
    OK(sdb_sync(db));
    OK(sdb_changes_next(changes, 0, &commit));
    ck_assert(commit.count == 1 && kv_is(commit.changes[0].value, "1"));
    sdb_changes_close(changes);
    OK(sdb_close(db));
    expect_no_owner();
}
END_TEST

START_TEST(stream_gets_the_rows_that_another_handle_copies_into_an_empty_file)
{
    sdb_committed commit = {0};
    sdb_changes *changes;
    sdb_db *source_db;
    size_t rows = 0;

    OK(sdb_close(share_open(0)));
    sdb_db *db = share_open(SDB_OPEN_LAZY);

    OK(sdb_changes_open(db, 0, MIB, &changes));
    OK(sdb_open(":memory:", NULL, &source_db));
    sdb_db *writer = share_open(0);
    sdb_sql *from = share_connect(source_db), *to = share_connect(writer);

    share_run(from, "CREATE TABLE t(a); INSERT INTO t VALUES (1), (2); BEGIN; SELECT a FROM t");
    share_run(to, "BEGIN");
    OK(sdb_kinds_copy_tables(from, NULL, to));
    share_run(to, "COMMIT");
    OK(sdb_sync(writer));
    while (sdb_changes_next(changes, 0, &commit) == SDB_OK)
        for (size_t i = 0; i < commit.count; i++)
            rows += commit.changes[i].kind == SDB_CHANGE_PUT &&
                    strcmp(commit.changes[i].keyspace_name, "sql/t/1") == 0;
    ck_assert_uint_eq(rows, 2);
    sdb_changes_close(changes);
    sdb_sql_close(from);
    sdb_sql_close(to);
    OK(sdb_close(source_db));
    OK(sdb_close(db));
    OK(sdb_close(writer));
}
END_TEST

START_TEST(outdated_engine_returns_its_cache)
{
    sdb_options options = share_options(0);
    struct pager_stats stats;
    sdb_db *db;

    options.page_size = 4096; /* a cache always keeps 64 pages */
    OK(sdb_open(share_path, &options, &db));
    write_rows(db, 0);
    OK(sdb_close(db));
    db = share_open(SDB_OPEN_LAZY);
    sdb_keyspace *rows = kv_keyspace(db, "rows");
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    put_and_close("0");
    kv_expect(kv_keyspace(db, "k"), "k", "0");
    expect_rows(txn, rows, 0);
    sdb__pager_stats(db->pager, &stats);
    ck_assert_uint_gt(stats.cache_bytes, (uint64_t)ROWS * ROW_BYTES);
    sdb_txn_abort(txn);
    kv_expect(kv_keyspace(db, "k"), "k", "0");
    sdb__pager_stats(db->pager, &stats);
    ck_assert_uint_lt(stats.cache_bytes, (uint64_t)ROWS * ROW_BYTES / 2);
    OK(sdb_close(db));
}
END_TEST

START_TEST(counters_of_models_survive_promotion)
{
    put_and_close("0");
    sdb_db *db = share_open(SDB_OPEN_LAZY);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    (void)sdb__share_counter(keyspace, 0, COUNTER_RAISE, 41);
    expect_no_owner();
    ck_assert_uint_eq(sdb__share_counter(keyspace, 0, COUNTER_ADD, 1), 41);
    OK(sdb_close(db));
}
END_TEST

START_TEST(large_sort_leaves_the_file_alone)
{
    sdb_sql_options options = SDB_SQL_OPTIONS_INIT;
    sdb_sql *sql;

    create_table();
    sdb_db *db = share_open(SDB_OPEN_LAZY);

    options.memory_bytes = (uint64_t)64 * KIB;
    OK(sdb_sql_open(db, &options, &sql));
    share_run(sql, "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000)"
                   "SELECT zeroblob(500), i FROM n ORDER BY -i");
    ck_assert_uint_gt(kv_stats(db).spilled_bytes, 0);
    ck_assert_uint_eq(kv_stats(db).pages_written, 0);
    expect_no_owner();
    sdb_sql_close(sql);
    OK(sdb_close(db));
}
END_TEST

START_TEST(unshared_handles_are_refused_in_either_order)
{
    sdb_options unshared = SDB_OPTIONS_INIT, lazy = share_options(SDB_OPEN_LAZY);
    sdb_db *first, *second;

    put_and_close("0");
    unshared.flags = _i ? SDB_OPEN_READONLY : 0;
    first = share_open(SDB_OPEN_LAZY);
    IS(sdb_open(share_path, &unshared, &second), SDB_BUSY);
    OK(sdb_close(first));
    OK(sdb_open(share_path, &unshared, &first));
    IS(sdb_open(share_path, &lazy, &second), SDB_BUSY);
    OK(sdb_close(first));
}
END_TEST

START_TEST(database_with_expiring_values_gets_an_owner_at_once)
{
    sdb_db *db = share_open(0);

    OK(sdb_keyspace_set_ttl(kv_keyspace(db, "k"), 60000));
    OK(sdb_close(db));
    db = share_open(SDB_OPEN_LAZY);
    ck_assert(has_listener() && !sdb_share_is_guest(db));
    OK(sdb_close(db));
}
END_TEST

START_TEST(deleted_file_leaves_the_board_of_its_successor_alone)
{
    struct stat before, after;

    put_and_close("old");
    sdb_db *db = share_open(SDB_OPEN_LAZY);

    ck_assert_int_eq(unlink(share_path), 0);
    sdb_db *successor = share_open(0);

    ck_assert_int_eq(stat(kv_in(&share_folder, "t.sdb-sdbshm"), &before), 0);
    OK(sdb_share_lock(db, 0));
    kv_expect(kv_keyspace(db, "k"), "k", "old");
    OK(sdb_close(db));
    ck_assert_int_eq(stat(kv_in(&share_folder, "t.sdb-sdbshm"), &after), 0);
    ck_assert_uint_eq(before.st_ino, after.st_ino);
    OK(sdb_close(successor));
}
END_TEST

/* In round 1 the file is deleted. */
START_TEST(file_that_was_changed_and_then_moved_stays_usable)
{
    put_and_close("0");
    sdb_db *db = share_open(SDB_OPEN_LAZY);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    put_and_close("1");
    ck_assert_int_eq(_i ? unlink(share_path) : rename(share_path, kv_in(&share_folder, "new")), 0);
    kv_expect(keyspace, "k", "1");
    if (_i) SAYS(sdb_put(NULL, keyspace, TEXT("k"), TEXT("2")), SDB_IO, "renamed or deleted");
    else kv_put_text(keyspace, "k", "2");
    OK(sdb_close(db));
    ck_assert_int_eq(count_entries(share_folder.path, NULL), !_i);
    if (_i) return;
    ck_assert_int_eq(rename(kv_in(&share_folder, "new"), share_path), 0);
    db = share_open(0);
    kv_expect(kv_keyspace(db, "k"), "k", "2");
    OK(sdb_close(db));
}
END_TEST

static sdb_status increment(sdb_txn *txn, void *keyspace)
{
    sdb_slice value;
    const sdb_status status = sdb_get(txn, keyspace, TEXT("k"), &value);

    if (status != SDB_OK) return status;
    const uint8_t next = (uint8_t)(*(const uint8_t *)value.data + 1);

    return sdb_put(txn, keyspace, TEXT("k"), (sdb_slice){&next, 1});
}

static void *read_and_increment(void *db)
{
    sdb_keyspace *keyspace;
    uint8_t value;
    size_t size;

    MUST(sdb_keyspace_open(db, "k", 0, &keyspace));
    for (int i = 0; i < RACER_COMMITS; i++) {
        MUST(sdb_get_copy(keyspace, TEXT("k"), &value, sizeof value, &size));
        MUST(sdb_txn_run(db, SDB_TXN_WRITE, increment, keyspace, 0));
    }
    return NULL;
}

START_TEST(threads_of_two_handles_race_to_own_the_file)
{
    const char sum[] = {1 + RACERS * RACER_COMMITS, 0};
    pthread_t threads[RACERS];

    put_and_close("\1");
    sdb_db *handles[] = {share_open(SDB_OPEN_LAZY), share_open(SDB_OPEN_LAZY)};

    for (int i = 0; i < RACERS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, read_and_increment, handles[i % 2]), 0);
    for (int i = 0; i < RACERS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    for (int i = 0; i < 2; i++) {
        kv_expect(kv_keyspace(handles[i], "k"), "k", sum);
        OK(sdb_close(handles[i]));
    }
}
END_TEST

TCase *share_lazy_case(void)
{
    TCase *tcase = share_case("lazy");

    tcase_add_checked_fixture(tcase, count_inherited_sockets, NULL);
    tcase_add_test(tcase, reading_creates_no_socket_thread_or_file);
    tcase_add_test(tcase, sees_each_commit_and_stays_lazy_after_writers_have_gone);
    tcase_add_test(tcase, data_version_changes_and_has_32_bits);
    tcase_add_loop_test(tcase, snapshot_outlasts_other_owners_but_idle_handle_holds_no_space, 0, 2);
    tcase_add_loop_test(tcase, transaction_that_has_read_can_write_unless_stale, 0, 3);
    tcase_add_test(tcase, connected_guest_without_a_board_asks_the_owner);
    tcase_add_test(tcase, outdated_engine_is_not_promoted);
    tcase_add_loop_test(tcase, stream_from_before_the_first_write_gets_it, 0, 2);
    tcase_add_test(tcase, stream_gets_the_rows_that_another_handle_copies_into_an_empty_file);
    tcase_add_test(tcase, outdated_engine_returns_its_cache);
    tcase_add_test(tcase, counters_of_models_survive_promotion);
    tcase_add_test(tcase, large_sort_leaves_the_file_alone);
    tcase_add_loop_test(tcase, unshared_handles_are_refused_in_either_order, 0, 2);
    tcase_add_test(tcase, database_with_expiring_values_gets_an_owner_at_once);
    tcase_add_test(tcase, deleted_file_leaves_the_board_of_its_successor_alone);
    if (OS_IS_LINUX_PLATFORM)
        tcase_add_loop_test(tcase, file_that_was_changed_and_then_moved_stays_usable, 0, 2);
    tcase_add_test(tcase, threads_of_two_handles_race_to_own_the_file);
    return tcase;
}
