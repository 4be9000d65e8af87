/* SPDX-License-Identifier: Apache-2.0 */
/* test_changed_file.c: another program overwrites, truncates, replaces or deletes an open file. */
#include <fcntl.h>
#include <sdb/replace.h>
#include <sdb/share.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/core/database.h"
#include "tests/safety/safety_fixture.h"

/* What the handle is when the file changes. */
enum role { IDLE, WRITER, LAZY_READER, LAZY_WRITER, GUEST, ROLES };

static sdb_db *owner; /* of a guest */

/* As cp does: the target keeps its inode. */
static void copy_file(const char *from, const char *to)
{
    const int in = open(from, O_RDONLY), out = open(to, O_WRONLY | O_CREAT | O_TRUNC, 0644);
    char bytes[4096];

    ck_assert(in >= 0 && out >= 0);
    for (ssize_t size; (size = read(in, bytes, sizeof bytes)) != 0;)
        ck_assert(size > 0 && write(out, bytes, (size_t)size) == size);
    SYSTEM_OK(close(in) | close(out));
}

static void expect_same_bytes(const char *a, const char *b)
{
    FILE *x = fopen(a, "rb"), *y = fopen(b, "rb");
    int byte;

    ck_assert(x && y);
    do {
        byte = getc(x);
        if (byte != getc(y)) ck_abort_msg("%s and %s differ at %ld", a, b, ftell(x));
    } while (byte != EOF);
    SYSTEM_OK(fclose(x) | fclose(y));
}

static void put_and_close(const char *path, const char *keyspace, const char *value)
{
    sdb_db *db = safety_open(path, 0);

    kv_put_text(kv_keyspace(db, keyspace), "a", value);
    OK(sdb_close(db));
}

/* Leaves an older copy of a.sdb in copy.sdb, or with `is_foreign` another database. */
static sdb_db *open_as(enum role role, bool is_foreign)
{
    const bool is_lazy = role == LAZY_READER || role == LAZY_WRITER;
    sdb_db *db;

    put_and_close("a.sdb", "k", "old");
    if (is_foreign) put_and_close("copy.sdb", "k", "old");
    else copy_file("a.sdb", "copy.sdb");
    put_and_close("a.sdb", "later", "1");
    owner = role == GUEST ? safety_open("a.sdb", SDB_OPEN_SHARED) : NULL;
    db = safety_open("a.sdb", is_lazy ? SDB_OPEN_SHARED | SDB_OPEN_LAZY
                                      : owner ? SDB_OPEN_SHARED : 0);
    if (role != IDLE && role != LAZY_READER) safety_put(db, "a", "new");
    ck_assert(!sdb_is_overwritten(db));
    return db;
}

static void close_all(sdb_db *db)
{
    ck_assert_int_ne(sdb_close(db), SDB_BUSY);
    ck_assert_int_ne(sdb_close(owner), SDB_BUSY);
}

START_TEST(a_write_after_an_overwrite_fails_and_leaves_the_copy_whole)
{
    sdb_db *db = open_as((enum role)(_i % ROLES), _i >= ROLES);
    sdb_keyspace *keyspace = kv_keyspace(db, "k"), *created;

    copy_file("copy.sdb", "a.sdb");
    SAYS(sdb_put(NULL, keyspace, TEXT("b"), TEXT("lost")), SDB_IO, "overwritten");
    SAYS(sdb_keyspace_open(db, "new", 0, &created), SDB_IO, "overwritten");
    ck_assert(sdb_is_overwritten(db));
    close_all(db);
    expect_same_bytes("a.sdb", "copy.sdb");
    safety_expect("a.sdb", "a", "old");
}
END_TEST

/* The copy has the newest superblock and the same size. Only a large value is missing. */
START_TEST(a_copy_from_after_the_last_checkpoint_is_noticed)
{
    static const uint8_t zeros[4 << 20];
    static uint8_t value[200 << 10];
    sdb_db *db = safety_open("a.sdb", SDB_OPEN_KEEP_SPACE);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    struct stat file, copy;

    memset(value, 'v', sizeof value);
    OK(sdb_put(NULL, keyspace, TEXT("room"), (sdb_slice){zeros, sizeof zeros}));
    OK(sdb_checkpoint(db));
    OK(sdb_del(NULL, keyspace, TEXT("room")));
    OK(sdb_checkpoint(db));
    copy_file("a.sdb", "copy.sdb");
    OK(sdb_put(NULL, keyspace, TEXT("large"), (sdb_slice){value, sizeof value}));
    SYSTEM_OK(stat("a.sdb", &file) | stat("copy.sdb", &copy));
    ck_assert_int_eq(file.st_size, copy.st_size);
    copy_file("copy.sdb", "a.sdb");
    SAYS(sdb_put(NULL, keyspace, TEXT("b"), TEXT("lost")), SDB_IO, "overwritten");
    ck_assert_int_ne(sdb_close(db), SDB_BUSY);
    expect_same_bytes("a.sdb", "copy.sdb");
}
END_TEST

START_TEST(closing_after_an_overwrite_leaves_the_copy_whole)
{
    sdb_db *db = open_as((enum role)_i, false);

    copy_file("copy.sdb", "a.sdb");
    close_all(db);
    expect_same_bytes("a.sdb", "copy.sdb");
}
END_TEST

/* A commit that does not sync looks once a millisecond, as does a write of pages. */
START_TEST(writes_without_a_sync_notice_an_overwrite)
{
    static const char large[64 * KIB];
    sdb_db *db = open_as(WRITER, false);
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    sdb_txn_set_durability(txn, SDB_DURABILITY_NONE);
    OK(sdb_put(txn, kv_keyspace(db, "k"), TEXT("b"), (sdb_slice){large, _i ? sizeof large : 1}));
    copy_file("copy.sdb", "a.sdb");
    sdb__clock_sleep_ns(2 * SDB_MS_NS);
    SAYS(sdb_txn_commit(txn), SDB_IO, "overwritten");
    close_all(db);
    expect_same_bytes("a.sdb", "copy.sdb");
}
END_TEST

/* Here the copy has more commits than the handle has seen, and its ids name other keyspaces. */
START_TEST(a_copy_that_has_diverged_gets_no_write_into_a_wrong_keyspace)
{
    sdb_db *db = open_as(LAZY_READER, false);
    sdb_keyspace *later = kv_keyspace(db, "later");

    for (int i = 0; i < 3; i++) put_and_close("copy.sdb", "other", "kept");
    copy_file("copy.sdb", "a.sdb");
    SAYS(sdb_put(NULL, later, TEXT("a"), TEXT("wrong")), SDB_IO, "overwritten");
    close_all(db);
    db = safety_open("a.sdb", 0);
    kv_expect(kv_keyspace(db, "other"), "a", "kept");
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_write_after_a_truncation_fails)
{
    sdb_db *db = open_as((enum role)(_i % ROLES), false);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    const off_t size = _i < ROLES ? 0 : 8 * KIB; /* the superblocks */
    struct stat about;

    SYSTEM_OK(truncate("a.sdb", size));
    const sdb_status status = sdb_put(NULL, keyspace, TEXT("b"), TEXT("lost"));

    ck_assert_msg(status == SDB_IO || status == SDB_CORRUPT, "%s", sdb_status_name(status));
    close_all(db);
    SYSTEM_OK(stat("a.sdb", &about));
    ck_assert_int_eq(about.st_size, size);
}
END_TEST

START_TEST(a_replaced_file_can_be_read_but_not_written)
{
    sdb_db *db = open_as((enum role)_i, false);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    SYSTEM_OK(rename("copy.sdb", "a.sdb"));
    SAYS(sdb_put(NULL, keyspace, TEXT("b"), TEXT("lost")), SDB_READONLY, "deleted or replaced");
    kv_expect(kv_keyspace(db, "later"), "a", "1");
    OK(sdb_close(db));
    OK(sdb_close(owner));
    safety_expect("a.sdb", "a", "old");
}
END_TEST

START_TEST(a_deleted_file_can_be_read_but_not_written)
{
    static const sdb_durability levels[] = {SDB_DURABILITY_FULL, SDB_DURABILITY_GROUP,
                                            SDB_DURABILITY_NONE};
    const enum role role = (enum role)(_i % ROLES);
    sdb_db *db = open_as(role, false);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    sdb_txn_set_durability(txn, levels[_i / ROLES]);
    OK(sdb_put(txn, keyspace, TEXT("b"), TEXT("lost")));
    SYSTEM_OK(unlink("a.sdb"));
    sdb__clock_sleep_ns(50000); /* commits that do not sync look only after a pause */
    SAYS(sdb_txn_commit(txn), SDB_READONLY, "deleted or replaced");
    SAYS(sdb_put(NULL, keyspace, TEXT("b"), TEXT("lost")), SDB_READONLY, "deleted or replaced");
    kv_expect(kv_keyspace(db, "later"), "a", "1");
    OK(sdb_backup(owner ? owner : db, "saved.sdb", NULL, NULL));
    OK(sdb_close(db));
    OK(sdb_close(owner));
    ck_assert_int_eq(access("a.sdb", F_OK), -1);
    safety_expect("saved.sdb", "a", role == IDLE || role == LAZY_READER ? "old" : "new");
}
END_TEST

START_TEST(a_file_that_was_moved_aside_for_another_takes_no_commit)
{
    sdb_db *db = open_as((enum role)_i, false);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    SYSTEM_OK(rename("a.sdb", "b.sdb") | rename("copy.sdb", "a.sdb"));
    sdb__clock_sleep_ns(2 * SDB_MS_NS);
    SAYS(sdb_put(NULL, keyspace, TEXT("b"), TEXT("lost")), SDB_READONLY, "deleted or replaced");
    close_all(db);
    safety_expect("a.sdb", "a", "old");
}
END_TEST

START_TEST(a_file_whose_directory_was_replaced_takes_no_commit)
{
    SYSTEM_OK(mkdir("data", 0700));
    sdb_db *db = safety_open("data/a.sdb", 0);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    SYSTEM_OK(rename("data", "old") | mkdir("data", 0700));
    sdb__clock_sleep_ns(2 * SDB_MS_NS);
    kv_put_text(keyspace, "a", "kept");
    put_and_close("data/a.sdb", "k", "restored");
    sdb__clock_sleep_ns(2 * SDB_MS_NS);
    SAYS(sdb_put(NULL, keyspace, TEXT("b"), TEXT("lost")), SDB_READONLY, "deleted or replaced");
    OK(sdb_close(db));
    safety_expect("old/a.sdb", "a", "kept");
    safety_expect("data/a.sdb", "a", "restored");
}
END_TEST

/* The new handle is a writer, a reader or a lazy one. The first handle is idle meanwhile. */
START_TEST(a_new_handle_reads_the_copy_that_has_overwritten_a_shared_file)
{
    static const unsigned flags[] = {0, SDB_OPEN_READONLY, SDB_OPEN_LAZY};
    sdb_db *db = open_as(_i % 2 ? GUEST : LAZY_WRITER, false);

    copy_file("copy.sdb", "a.sdb");
    sdb_db *next = safety_open("a.sdb", SDB_OPEN_SHARED | flags[_i / 2]);

    kv_expect(kv_keyspace(next, "k"), "a", "old");
    OK(sdb_close(next));
    close_all(db);
    safety_expect("a.sdb", "a", "old");
}
END_TEST

START_TEST(a_renamed_file_keeps_its_commits)
{
    sdb_db *db = open_as((enum role)_i, false);

    SYSTEM_OK(rename("a.sdb", "b.sdb"));
    safety_put(db, "b", "kept");
    OK(sdb_close(db));
    OK(sdb_close(owner));
    safety_expect("b.sdb", "b", "kept");
}
END_TEST

START_TEST(a_damaged_superblock_is_not_taken_for_an_overwrite)
{
    static const char zeros[512];
    sdb_db *db = open_as(WRITER, false);
    const int fd = open("a.sdb", O_WRONLY);

    ck_assert_int_eq(pwrite(fd, zeros, sizeof zeros, (off_t)_i * SUPERBLOCK_SIZE), sizeof zeros);
    safety_put(db, "b", "kept");
    OK(sdb_close(db));
    SYSTEM_OK(close(fd));
    safety_expect("a.sdb", "b", "kept");
}
END_TEST

#define FIRST_SEGMENT "a.sdb-wal/0000000000000001.log"

static void delete_log(void)
{
    SYSTEM_OK(unlink(FIRST_SEGMENT) | rmdir("a.sdb-wal"));
}

START_TEST(a_deleted_log_takes_no_commit_and_the_file_keeps_the_earlier_ones)
{
    static const sdb_durability levels[] = {SDB_DURABILITY_FULL, SDB_DURABILITY_GROUP,
                                            SDB_DURABILITY_NONE};
    sdb_db *db = open_as(WRITER, false);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    sdb_txn_set_durability(txn, levels[_i]);
    OK(sdb_put(txn, keyspace, TEXT("a"), TEXT("lost")));
    delete_log();
    sdb__clock_sleep_ns(50000); /* commits that do not sync look only after a pause */
    SAYS(sdb_txn_commit(txn), SDB_READONLY, "a.sdb-wal was deleted");
    SAYS(sdb_put(NULL, keyspace, TEXT("a"), TEXT("lost")), SDB_READONLY, "a.sdb-wal was deleted");
    kv_expect(keyspace, "a", "new");
    OK(sdb_checkpoint(db));
    safety_crash(db);
    safety_expect("a.sdb", "a", "new");
}
END_TEST

START_TEST(a_database_without_its_log_is_writable_after_a_close)
{
    static const enum role roles[] = {WRITER, LAZY_WRITER, GUEST};
    sdb_db *db = open_as(roles[_i / 2], false);

    if (_i % 2) SYSTEM_OK(rename("a.sdb-wal", "moved"));
    else delete_log();
    sdb__clock_sleep_ns(2 * SDB_MS_NS);
    SAYS(sdb_put(NULL, kv_keyspace(db, "k"), TEXT("a"), TEXT("lost")), SDB_READONLY,
         "deleted or moved");
    OK(sdb_close(db));
    OK(sdb_close(owner));
    db = safety_open("a.sdb", 0);
    safety_put(db, "b", "later");
    safety_crash(db);
    safety_expect("a.sdb", "a", "new");
    safety_expect("a.sdb", "b", "later");
}
END_TEST

START_TEST(a_deleted_old_segment_is_noticed)
{
    static const char value[WAL_SEGMENT_LEAST];
    sdb_db *db = open_as(WRITER, false);
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    OK(sdb_put(NULL, keyspace, TEXT("large"), (sdb_slice){value, sizeof value}));
    SYSTEM_OK(unlink(FIRST_SEGMENT));
    sdb__clock_sleep_ns(2 * SDB_MS_NS);
    SAYS(sdb_put(NULL, keyspace, TEXT("a"), TEXT("lost")), SDB_READONLY, "a.sdb-wal was deleted");
    safety_crash(db);
    safety_expect("a.sdb", "a", "new");
}
END_TEST

START_TEST(a_segment_that_cannot_be_made_in_a_deleted_log_leaves_the_handle_alive)
{
    sdb_db *db = open_as(WRITER, false);

    delete_log();
    ck_assert_int_eq(sdb__wal_prepare(db->wal), SDB_NOTFOUND);
    kv_expect(kv_keyspace(db, "k"), "a", "new");
    OK(sdb_close(db));
    safety_expect("a.sdb", "a", "new");
}
END_TEST

START_TEST(a_close_that_cannot_archive_a_deleted_log_keeps_its_commits)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db;

    options.archive_folder = "archive";
    OK(sdb_open("a.sdb", &options, &db));
    safety_put(db, "a", "new");
    delete_log();
    SAYS(sdb_close(db), SDB_CORRUPT, "take a new backup");
    safety_expect("a.sdb", "a", "new");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("changed file");
    TCase *tests = safety_case(suite);

    tcase_add_loop_test(tests, a_write_after_an_overwrite_fails_and_leaves_the_copy_whole, 0,
                        2 * ROLES);
    tcase_add_loop_test(tests, closing_after_an_overwrite_leaves_the_copy_whole, 0, ROLES);
    tcase_add_loop_test(tests, writes_without_a_sync_notice_an_overwrite, 0, 2);
    tcase_add_test(tests, a_copy_that_has_diverged_gets_no_write_into_a_wrong_keyspace);
    tcase_add_test(tests, a_copy_from_after_the_last_checkpoint_is_noticed);
    tcase_add_loop_test(tests, a_write_after_a_truncation_fails, 0, 2 * ROLES);
    tcase_add_loop_test(tests, a_replaced_file_can_be_read_but_not_written, 0, ROLES);
    tcase_add_loop_test(tests, a_deleted_file_can_be_read_but_not_written, 0, 3 * ROLES);
    tcase_add_test(tests, a_file_whose_directory_was_replaced_takes_no_commit);
    tcase_add_loop_test(tests, a_file_that_was_moved_aside_for_another_takes_no_commit, 0, ROLES);
    tcase_add_loop_test(tests, a_new_handle_reads_the_copy_that_has_overwritten_a_shared_file, 0,
                        6);
    tcase_add_loop_test(tests, a_renamed_file_keeps_its_commits, 0, ROLES);
    tcase_add_loop_test(tests, a_damaged_superblock_is_not_taken_for_an_overwrite, 0, 2);
    tcase_add_loop_test(tests, a_deleted_log_takes_no_commit_and_the_file_keeps_the_earlier_ones, 0,
                        3);
    tcase_add_loop_test(tests, a_database_without_its_log_is_writable_after_a_close, 0, 6);
    tcase_add_test(tests, a_deleted_old_segment_is_noticed);
    tcase_add_test(tests, a_segment_that_cannot_be_made_in_a_deleted_log_leaves_the_handle_alive);
    tcase_add_test(tests, a_close_that_cannot_archive_a_deleted_log_keeps_its_commits);
    return kv_main(suite);
}
