/* SPDX-License-Identifier: Apache-2.0 */
/* test_permissions.c: copies of a database's data are as private as the database. */
#include <fcntl.h>
#include <ftw.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/safety/safety_fixture.h"
#include "engine/platform/os.h"

static const struct {
    mode_t file, folder, umask;
} modes[] = {{0600, 0700, 0}, {0640, 0750, 022}, {0666, 0777, 077}};

static struct stat database;
static mode_t folder_mode;
static unsigned files_seen;

static int expect_access(const char *path, const struct stat *about, int kind, struct FTW *walk)
{
    mode_t wanted = kind == FTW_D ? folder_mode : database.st_mode & 0777;

    if (walk->level == 0) return 0;
    ck_assert_msg((about->st_mode & 0777) == wanted, "%s has mode %o", path, about->st_mode);
    ck_assert_msg(about->st_uid == database.st_uid && about->st_gid == database.st_gid,
                  "%s has another owner", path);
    files_seen += kind == FTW_F;
    return 0;
}

static void create_empty(const char *path)
{
    SYSTEM_OK(close(open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600)));
}

START_TEST(log_archive_backup_and_restore_get_mode_and_owner)
{
    const sdb_restore_options restore = {.size = sizeof restore, .archive_folder = "archive"};
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db;

    create_empty("a.sdb");
    SYSTEM_OK(chmod("a.sdb", modes[_i].file));
    if (geteuid() == 0) SYSTEM_OK(chown("a.sdb", NOBODY, NOBODY - 1));
    (void)umask(modes[_i].umask);
    options.archive_folder = "archive";
    OK(sdb_open("a.sdb", &options, &db));
    safety_put(db, "a", "private");
    OK(sdb_backup(db, "copy.sdb", NULL, NULL));
    OK(sdb_close(db));
    OK(sdb_restore("copy.sdb", "restored.sdb", &restore, NULL));
    db = safety_open("a.sdb", SDB_OPEN_NO_THREADS);
    safety_put(db, "b", "private");
    safety_crash(db);
    SYSTEM_OK(stat("a.sdb", &database));
    folder_mode = modes[_i].folder;
    SYSTEM_OK(nftw(".", expect_access, 8, FTW_PHYS));
    /* Three databases, a.sdb-archref, a log segment, an archived one, two "begin" and an "end". */
    ck_assert_uint_eq(files_seen, 9);
}
END_TEST

START_TEST(link_in_the_log_folder_is_not_followed)
{
    sdb_db *db = safety_open("a.sdb", SDB_OPEN_NO_THREADS);
    static const char large[MIB];
    struct stat about;

    safety_put(db, "a", "b");
    create_empty("victim");
    SYSTEM_OK(symlink("../victim", "a.sdb-wal/0000000000000002.log"));
    ck_assert_int_lt(sdb_put(NULL, kv_keyspace(db, "k"), TEXT("b"), (sdb_slice){large, MIB}), 0);
    safety_crash(db);
    SYSTEM_OK(stat("victim", &about));
    ck_assert_int_eq(about.st_size, 0);
}
END_TEST

static void use_unlistable_folder(void)
{
    sdb_db *db;

    safety_drop_privileges();
    SYSTEM_OK(mkdir("drop", 0300));
    if (!OS_IS_LINUX_PLATFORM) {
        SAYS(sdb_open("drop/a.sdb", NULL, &db), SDB_READONLY, "cannot sync the directory");
        return;
    }
    db = safety_open("drop/a.sdb", 0);
    safety_put(db, "a", "kept");
    safety_crash(db);
    safety_expect("drop/a.sdb", "a", "kept");
}

START_TEST(folder_need_not_be_listable)
{
    safety_in_child(use_unlistable_folder);
    SYSTEM_OK(chmod("drop", 0700));
}
END_TEST

static void read_protected_files(void)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db;

    safety_drop_privileges();
    IS(sdb_open("protected/a.sdb", NULL, &db), SDB_READONLY);
    options.flags = SDB_OPEN_READONLY_FALLBACK;
    SAYS(sdb_open("protected/new.sdb", &options, &db), SDB_READONLY, "Permission denied");
    OK(sdb_open("protected/a.sdb", &options, &db));
    ck_assert(sdb_is_readonly(db));
    kv_expect(kv_keyspace(db, "k"), "a", "in the log");
    IS(sdb_put(NULL, kv_keyspace(db, "k"), TEXT("a"), TEXT("b")), SDB_READONLY);
    OK(sdb_backup(db, "copy.sdb", NULL, NULL));
    OK(sdb_close(db));
    safety_expect("copy.sdb", "a", "in the log");
}

START_TEST(write_protected_database_is_read_with_its_log)
{
    sdb_db *db;

    SYSTEM_OK(mkdir("protected", 0755));
    db = safety_open("protected/a.sdb", SDB_OPEN_READONLY_FALLBACK);
    ck_assert(!sdb_is_readonly(db));
    safety_put(db, "a", "in the log");
    safety_crash(db);
    SYSTEM_OK(chmod("protected/a.sdb", 0444));
    SYSTEM_OK(chmod("protected", 0555));
    safety_in_child(read_protected_files);
    SYSTEM_OK(chmod("protected", 0755));
}
END_TEST

START_TEST(empty_file_is_an_empty_database_on_request)
{
    sdb_options options = SDB_OPTIONS_INIT;
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    struct stat about;
    sdb_db *db;

    create_empty("a.sdb");
    options.flags = SDB_OPEN_MUST_EXIST;
    IS(sdb_open("a.sdb", &options, &db), SDB_INVALID);
    db = safety_open("a.sdb", SDB_OPEN_READONLY | SDB_OPEN_EMPTY_OK);
    IS(sdb_keyspace_next(db, NULL, name), SDB_END);
    OK(sdb_close(db));
    SYSTEM_OK(stat("a.sdb", &about));
    ck_assert_int_eq(about.st_size, 0);
    db = safety_open("a.sdb", SDB_OPEN_MUST_EXIST | SDB_OPEN_EMPTY_OK);
    safety_put(db, "a", "b");
    OK(sdb_close(db));
    safety_expect("a.sdb", "a", "b");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("permissions");
    TCase *tests = safety_case(suite);

    tcase_add_loop_test(tests, log_archive_backup_and_restore_get_mode_and_owner, 0,
                        sizeof modes / sizeof *modes);
    tcase_add_test(tests, link_in_the_log_folder_is_not_followed);
    tcase_add_test(tests, folder_need_not_be_listable);
    tcase_add_test(tests, write_protected_database_is_read_with_its_log);
    tcase_add_test(tests, empty_file_is_an_empty_database_on_request);
    return kv_main(suite);
}
