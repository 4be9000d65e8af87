/* SPDX-License-Identifier: Apache-2.0 */
/* test_resolved_paths.c: a path means what it meant when the call that took it began. */
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/safety/safety_fixture.h"

static void leave_crashed(const char *path)
{
    sdb_db *db = safety_open(path, 0);

    safety_put(db, "a", "kept");
    safety_crash(db);
}

START_TEST(chdir_neither_moves_the_log_nor_removes_another)
{
    sdb_db *db;

    SYSTEM_OK(mkdir("other", 0777));
    leave_crashed("other/a.sdb");
    db = safety_open("a.sdb", 0);
    SYSTEM_OK(chdir("other"));
    safety_put(db, "a", "outer");
    safety_crash(db);
    safety_expect("a.sdb", "a", "kept");
    safety_expect("../a.sdb", "a", "outer");
}
END_TEST

START_TEST(log_follows_a_renamed_folder)
{
    sdb_db *db;

    SYSTEM_OK(mkdir("data", 0777));
    db = safety_open("data/a.sdb", 0);
    SYSTEM_OK(rename("data", "moved"));
    SYSTEM_OK(mkdir("data", 0777));
    safety_put(db, "a", "moved");
    leave_crashed("data/a.sdb");
    safety_crash(db);
    safety_expect("data/a.sdb", "a", "kept");
    safety_expect("moved/a.sdb", "a", "moved");
}
END_TEST

START_TEST(log_is_beside_the_target_of_a_chain_of_dangling_links)
{
    char *wanted;
    sdb_db *db;

    SYSTEM_OK(mkdir("data", 0777));
    SYSTEM_OK(symlink("data/second", "first"));
    SYSTEM_OK(symlink("real.sdb", "data/second"));
    db = safety_open("first", 0);
    wanted = realpath("data/real.sdb", NULL);
    ck_assert_pstr_eq(sdb_path(db), wanted);
    free(wanted);
    safety_put(db, "a", "kept");
    safety_crash(db);
    ck_assert(safety_exists("data/real.sdb-wal") && !safety_exists("first-wal"));
    OK(sdb_check_file("first", NULL, NULL, NULL, NULL, NULL));
    safety_expect("data/real.sdb", "a", "kept");
    SYSTEM_OK(symlink("loop", "loop"));
    SAYS(sdb_open("loop", NULL, &db), SDB_INVALID, "symbolic links");
}
END_TEST

/* Release 0.1.0 named the log after the link. */
START_TEST(log_beside_a_link_is_found)
{
    static const struct {
        const char *link, *target, *log, *opened;
    } cases[] = {{"links/a", "../real.sdb", "links/a-wal", "links/a"},
                 {"a", "real.sdb", "a-wal", "real.sdb"}};
    sdb_db *db;

    SYSTEM_OK(mkdir("links", 0777));
    SYSTEM_OK(symlink(cases[_i].target, cases[_i].link));
    leave_crashed("real.sdb");
    SYSTEM_OK(rename("real.sdb-wal", cases[_i].log));
    OK(sdb_check_file(cases[_i].opened, NULL, NULL, NULL, NULL, NULL));
    db = safety_open(cases[_i].opened, SDB_OPEN_READONLY);
    kv_expect(kv_keyspace(db, "k"), "a", "kept");
    ck_assert_int_eq(db->old_log.folder[0], '/'); /* a full disk can postpone its removal */
    OK(sdb_close(db));
    safety_expect(cases[_i].opened, "a", "kept");
    ck_assert(!safety_exists(cases[_i].log));
}
END_TEST

START_TEST(unnamed_file_is_read_through_its_descriptor)
{
    char path[64];
    sdb_db *db;
    int fd;

    leave_crashed("a.sdb");
    safety_expect("a.sdb", "a", "kept");
    fd = open("a.sdb", O_RDONLY | O_CLOEXEC);
    SYSTEM_OK(unlink("a.sdb"));
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    db = safety_open(path, SDB_OPEN_READONLY);
    kv_expect(kv_keyspace(db, "k"), "a", "kept");
    OK(sdb_close(db));
    SYSTEM_OK(close(fd));
}
END_TEST

START_TEST(log_of_another_file_is_not_taken)
{
    sdb_db *db;

    leave_crashed("a.sdb");
    SYSTEM_OK(rename("a.sdb-wal", "b.sdb-wal"));
    OK(sdb_close(safety_open("c.sdb", 0)));
    SYSTEM_OK(rename("c.sdb", "b.sdb"));
    SAYS(sdb_open("a.sdb", NULL, &db), SDB_CORRUPT, "a.sdb-wal is missing");
    ck_assert(safety_exists("b.sdb-wal"));
}
END_TEST

static int cancel_elsewhere(void *context, uint64_t done, uint64_t total)
{
    (void)context;
    (void)done;
    (void)total;
    SYSTEM_OK(chdir("other"));
    return 1;
}

static int go_elsewhere(void *context, sdb_phase phase, uint64_t done, uint64_t total)
{
    (void)context;
    (void)phase;
    (void)done;
    (void)total;
    (void)!chdir("other"); /* fails from the second call on */
    return 0;
}

static void archive_and_restore(void)
{
    sdb_options options = SDB_OPTIONS_INIT;
    const sdb_restore_options restore = {.size = sizeof restore, .archive_folder = "archive/",
                                         .progress = go_elsewhere};
    sdb_db *db;

    SYSTEM_OK(mkdir("other", 0777));
    leave_crashed("other/copy.sdb");
    options.flags = SDB_OPEN_READONLY_FALLBACK; /* which must not see a reason to */
    options.archive_folder = "archive/";
    OK(sdb_open("a.sdb", &options, &db));
    safety_put(db, "a", "early");
    OK(sdb_backup(db, "early.sdb", NULL, NULL));
    IS(sdb_backup(db, "copy.sdb", cancel_elsewhere, NULL), SDB_CANCELLED);
    safety_put(db, "a", "late");
    OK(sdb_close(db));
    safety_expect("copy.sdb", "a", "kept");
    ck_assert(!safety_exists("archive") && !safety_exists("../copy.sdb"));
    SYSTEM_OK(chdir(".."));
    OK(sdb_restore("early.sdb", "restored.sdb", &restore, NULL));
    safety_expect("../restored.sdb", "a", "late");
}

START_TEST(archive_backup_and_restore_ignore_chdir)
{
    archive_and_restore();
}
END_TEST

static void work_below_a_closed_folder(void)
{
    safety_drop_privileges();
    SYSTEM_OK(mkdir("closed", 0700));
    SYSTEM_OK(mkdir("closed/work", 0700));
    SYSTEM_OK(chdir("closed/work"));
    SYSTEM_OK(chmod("..", 0));
    archive_and_restore();
}

START_TEST(relative_paths_work_below_a_folder_that_cannot_be_searched)
{
    safety_in_child(work_below_a_closed_folder);
    SYSTEM_OK(chmod("closed", 0700));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("resolved paths");
    TCase *tests = safety_case(suite);

    tcase_add_test(tests, chdir_neither_moves_the_log_nor_removes_another);
    tcase_add_test(tests, log_follows_a_renamed_folder);
    tcase_add_test(tests, log_is_beside_the_target_of_a_chain_of_dangling_links);
    tcase_add_loop_test(tests, log_beside_a_link_is_found, 0, 2);
    tcase_add_test(tests, unnamed_file_is_read_through_its_descriptor);
    tcase_add_test(tests, log_of_another_file_is_not_taken);
    tcase_add_test(tests, archive_backup_and_restore_ignore_chdir);
    tcase_add_test(tests, relative_paths_work_below_a_folder_that_cannot_be_searched);
    return kv_main(suite);
}
