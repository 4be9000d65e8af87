/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/safety/safety_fixture.h"

#include <ftw.h>
#include <grp.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static struct kv_folder folder;

static void enter_folder(void)
{
    kv_folder_make(&folder);
    SYSTEM_OK(chmod(folder.path, 0777));
    SYSTEM_OK(chdir(folder.path));
    (void)umask(022);
}

static int remove_entry(const char *path, const struct stat *about, int kind, struct FTW *walk)
{
    (void)about;
    (void)kind;
    (void)walk;
    return remove(path);
}

static void remove_folder(void)
{
    SYSTEM_OK(nftw(folder.path, remove_entry, 8, FTW_DEPTH | FTW_PHYS));
}

TCase *safety_case(Suite *suite)
{
    TCase *tests = tcase_create("safety");

    tcase_add_checked_fixture(tests, enter_folder, remove_folder);
    tcase_set_timeout(tests, 30);
    suite_add_tcase(suite, tests);
    return tests;
}

sdb_db *safety_open(const char *path, unsigned flags)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db = NULL;

    options.flags = flags;
    options.cache_bytes = UINT64_C(4) * MIB;
    OK(sdb_open(path, &options, &db));
    return db;
}

void safety_put(sdb_db *db, const char *key, const char *value)
{
    kv_put_text(kv_keyspace(db, "k"), key, value);
}

void safety_expect(const char *path, const char *key, const char *value)
{
    sdb_db *db = safety_open(path, SDB_OPEN_MUST_EXIST);

    kv_expect(kv_keyspace(db, "k"), key, value);
    kv_check_sound(db);
    OK(sdb_close(db));
}

void safety_crash(sdb_db *db)
{
    sdb__db_free(db);
}

bool safety_exists(const char *path)
{
    struct stat about;

    return lstat(path, &about) == 0;
}

void safety_wait(pid_t child)
{
    int status = 0;

    ck_assert_int_gt(child, 0);
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_msg(status == 0, "the child ended with wait status %#x", (unsigned)status);
}

void safety_in_child(void (*body)(void))
{
    pid_t child = fork();

    if (child == 0) {
        body();
        _exit(0);
    }
    safety_wait(child);
}

void safety_drop_privileges(void)
{
    if (geteuid() != 0) return;
    SYSTEM_OK(setgroups(0, NULL));
    SYSTEM_OK(setgid(NOBODY));
    SYSTEM_OK(setuid(NOBODY));
}
