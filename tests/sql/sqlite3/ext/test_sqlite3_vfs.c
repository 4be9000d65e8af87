/* SPDX-License-Identifier: Apache-2.0 */
/* test_sqlite3_vfs.c: a program's VFS is used or refused, and is never bypassed. */
#include <stdlib.h>
#include <unistd.h>

#include "sql-lite-frontend/sqlite3/vfs/abi_vfs.h"
#include "tests/sql/sqlite3/shim_fixture.h"

enum { RWC = SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, PREFIX_BYTES = 100 };

static char path[64];
static sqlite3_vfs *base, wrapper;
static sqlite3_io_methods base_methods, wrapper_methods;
static bool has_prefix; /* the wrapper's databases start at PREFIX_BYTES */

static int read_after_prefix(sqlite3_file *file, void *to, int size, sqlite3_int64 offset)
{
    return base_methods.xRead(file, to, size, offset + PREFIX_BYTES);
}

static int size_after_prefix(sqlite3_file *file, sqlite3_int64 *out)
{
    OK(base_methods.xFileSize(file, out));
    *out -= PREFIX_BYTES;
    return SQLITE_OK;
}

static int open_wrapped(sqlite3_vfs *vfs, const char *name, void *memory, int flags, int *out)
{
    sqlite3_file *file = memory;

    ck_assert_ptr_eq(vfs, &wrapper);
    OK(base->open(base, name, file, flags, out));
    wrapper_methods = base_methods = *file->pMethods;
    file->pMethods = &wrapper_methods;
    if (has_prefix) {
        wrapper_methods.xRead = read_after_prefix;
        wrapper_methods.xFileSize = size_after_prefix;
    }
    return SQLITE_OK;
}

static void register_wrapper(void)
{
    (void)snprintf(path, sizeof path, "test_sqlite3_vfs-%d.db", (int)getpid());
    base = sqlite3_vfs_find(NULL);
    wrapper = *base;
    wrapper.name = "wrapper";
    wrapper.open = open_wrapped;
    has_prefix = false;
    OK(sqlite3_vfs_register(&wrapper, 0));
}

static void remove_wrapper(void)
{
    OK(sqlite3_vfs_unregister(&wrapper));
    ck_assert(!sqlite3_vfs_find("wrapper") && sqlite3_vfs_find(NULL) == base);
    (void)unlink(path);
}

static sqlite3_file *open_file(void)
{
    sqlite3_file *file = sqlite3_malloc(base->file_size);

    OK(base->open(base, path, file, RWC, NULL));
    return file;
}

static void close_file(sqlite3_file *file)
{
    OK(file->pMethods->xClose(file));
    sqlite3_free(file);
}

START_TEST(vfs_that_forwards_its_io_opens_the_file)
{
    sqlite3 *db, *plain;

    OK(sqlite3_open_v2(path, &db, RWC, "wrapper"));
    OK(sqlite3_open(path, &plain));
    RUN(db, "CREATE TABLE t AS SELECT 7");
    RETURNS(plain, "SELECT * FROM t", "7");
    OK(sqlite3_close(plain));
    OK(sqlite3_close(db));
}
END_TEST

START_TEST(vfs_with_its_own_io_can_only_be_read)
{
    sqlite3_file *file = open_file();
    unsigned char *image;
    sqlite3_int64 size;
    sqlite3 *db;

    has_prefix = true;
    OK(sqlite3_vfs_register(&wrapper, 1));
    OK(sqlite3_open(":memory:", &db));
    RUN(db, "CREATE TABLE t AS SELECT 7");
    image = sqlite3_serialize(db, "main", &size, 0);
    OK(file->pMethods->xWrite(file, image, (int)size, PREFIX_BYTES));
    sqlite3_free(image);
    close_file(file);
    OK(sqlite3_close(db));

    OK(sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, NULL));
    RETURNS(db, "SELECT * FROM t", "7");
    RETURNS(db, "DELETE FROM t", "attempt to write a readonly database");
    OK(sqlite3_close(db));
    ck_assert_int_eq(sqlite3_open(path, &db), SQLITE_CANTOPEN);
    ck_assert_ptr_nonnull(strstr(sqlite3_errmsg(db), "cannot write through the VFS 'wrapper'"));
    OK(sqlite3_close(db));
}
END_TEST

/* ---- scratch databases ---- */

#define NO_FOLDER "/no such folder/"

static bool has_locks, fails_writes;

/* The relocating VFS keeps the files of NO_FOLDER in the current folder. */
static const char *relocate(const char *name)
{
    return strncmp(name, NO_FOLDER, strlen(NO_FOLDER)) == 0 ? name + strlen(NO_FOLDER) : name;
}

static int name_relocated(sqlite3_vfs *vfs, const char *name, int size, char *out)
{
    (void)vfs;
    (void)snprintf(out, (size_t)size, "%s%s", *name == '.' ? "" : NO_FOLDER, name);
    return SQLITE_OK;
}

static int access_relocated(sqlite3_vfs *vfs, const char *name, int flags, int *out)
{
    return base->access(vfs, relocate(name), flags, out);
}

static int remove_relocated(sqlite3_vfs *vfs, const char *name, int syncs)
{
    (void)syncs;
    return base->remove(vfs, relocate(name), 0);
}

static int write_relocated(sqlite3_file *file, const void *from, int size, sqlite3_int64 offset)
{
    return fails_writes ? SQLITE_FULL : base_methods.xWrite(file, from, size, offset);
}

static int ignore_lock(sqlite3_file *file, int level)
{
    (void)file;
    (void)level;
    return SQLITE_OK;
}

static int open_relocated(sqlite3_vfs *vfs, const char *name, void *file, int flags, int *out)
{
    OK(open_wrapped(vfs, relocate(name), file, flags, out));
    wrapper_methods.xWrite = write_relocated;
    if (!has_locks) wrapper_methods.xLock = ignore_lock;
    return SQLITE_OK;
}

static void use_relocating_vfs(void)
{
    has_locks = fails_writes = false;
    wrapper.full_path = name_relocated;
    wrapper.open = open_relocated;
    wrapper.access = access_relocated;
    wrapper.remove = remove_relocated;
}

/* Returns the message, which is valid until the next call. */
static const char *expect_refusal(const char *name, int flags, const char *reason)
{
    static char message[RESULT_MAX];
    sqlite3 *db;

    ck_assert_int_eq(sqlite3_open_v2(name, &db, flags, "wrapper"), SQLITE_CANTOPEN);
    (void)snprintf(message, sizeof message, "%s", sqlite3_errmsg(db));
    ck_assert_msg(strstr(message, reason), "%s", message);
    OK(sqlite3_close(db));
    return message;
}

START_TEST(scratch_database_has_one_connection_and_is_written_back)
{
    sqlite3 *db;

    use_relocating_vfs();
    OK(sqlite3_open_v2(path, &db, RWC, "wrapper"));
    RUN(db, "CREATE TABLE t AS SELECT 7");
    expect_refusal(path, RWC, "is open for writing");
    expect_refusal(path, SQLITE_OPEN_READONLY, "is open for writing");
    OK(sqlite3_close(db));
    OK(sqlite3_open_v2(path, &db, RWC, "wrapper"));
    RUN(db, "INSERT INTO t VALUES (8)");
    OK(sqlite3_close(db));
    OK(sqlite3_open(path, &db));
    RETURNS(db, "SELECT * FROM t", "7;8");
    OK(sqlite3_close(db));
}
END_TEST

START_TEST(vfs_with_locks_or_a_real_folder_has_no_scratch_database)
{
    char in_real_folder[sizeof path + 2];

    use_relocating_vfs();
    (void)snprintf(in_real_folder, sizeof in_real_folder, "./%s", path);
    expect_refusal(in_real_folder, RWC, "cannot write through the VFS");
    has_locks = true;
    expect_refusal(path, RWC, "cannot write through the VFS");
}
END_TEST

START_TEST(scratch_database_that_is_not_written_back_keeps_its_commits)
{
    const char *const before_path = "its commits are in ", *copy;
    char marker[sizeof path + sizeof "-sdbcopy"];
    sqlite3 *db;

    use_relocating_vfs();
    OK(sqlite3_open_v2(path, &db, RWC, "wrapper"));
    RUN(db, "CREATE TABLE t AS SELECT 7");
    fails_writes = true;
    OK(sqlite3_close(db));
    fails_writes = false;
    copy = strstr(expect_refusal(path, RWC, before_path), before_path) + strlen(before_path);
    OK(sqlite3_open_v2(copy, &db, SQLITE_OPEN_READWRITE, NULL));
    RETURNS(db, "SELECT * FROM t", "7");
    OK(sqlite3_close(db));
    (void)snprintf(marker, sizeof marker, "%s-sdbcopy", path);
    ck_assert(unlink(copy) == 0 && unlink(marker) == 0);
}
END_TEST

START_TEST(scratch_database_in_sqlites_format_is_only_read)
{
    /* The header, with pages of 512 bytes, and an empty leaf for the schema. */
    unsigned char page[512] = "SQLite format 3\0\2\0\1\1\0@  ";
    sqlite3_file *file = open_file();
    sqlite3 *db;

    page[100] = 13;
    page[105] = 2;
    OK(file->pMethods->xWrite(file, page, sizeof page, 0));
    close_file(file);
    use_relocating_vfs();
    expect_refusal(path, RWC, "SQLite's format");
    OK(sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, "wrapper"));
    RETURNS(db, "SELECT count(*) FROM sqlite_schema", "0");
    OK(sqlite3_close(db));
}
END_TEST

START_TEST(scratch_database_is_never_a_geopackage)
{
    char name[sizeof path + sizeof ".gpkg"];
    sqlite3 *db;

    use_relocating_vfs();
    (void)snprintf(name, sizeof name, "%s.gpkg", path);
    expect_refusal(name, RWC, "must be in SQLite's format");
    ck_assert_int_eq(unlink(name), 0);
    OK(sqlite3_open_v2(path, &db, RWC, "wrapper"));
    ck_assert(strstr(query(db, "PRAGMA application_id = 1196444487"), "must be in SQLite's"));
    OK(sqlite3_close(db));
}
END_TEST

/* ---- files and their names ---- */

START_TEST(files_lock_as_in_sqlite)
{
    sqlite3_file *a = open_file(), *b = open_file();
    const sqlite3_io_methods *io = a->pMethods;
    int is_reserved;

    OK(io->xLock(a, SQLITE_LOCK_SHARED));
    OK(io->xLock(b, SQLITE_LOCK_RESERVED));
    OK(io->xCheckReservedLock(a, &is_reserved));
    ck_assert(is_reserved && io->xLock(b, SQLITE_LOCK_EXCLUSIVE) == SQLITE_BUSY);
    OK(io->xUnlock(a, SQLITE_LOCK_NONE));
    ck_assert_int_eq(io->xLock(a, SQLITE_LOCK_SHARED), SQLITE_BUSY);
    OK(io->xLock(b, SQLITE_LOCK_EXCLUSIVE));
    close_file(a);
    close_file(b);
}
END_TEST

START_TEST(each_file_name_leads_to_the_others)
{
    const char *options[] = {"x", "", "y", "2"};
    const char *name = sqlite3_create_filename("a", "j", "w", 2, options);
    const char *wal = sqlite3_filename_wal(name);

    ck_assert_str_eq(sqlite3_filename_journal(wal), "j");
    ck_assert_str_eq(sqlite3_uri_parameter(wal, "y"), "2");
    ck_assert_ptr_eq(sqlite3_filename_database(wal), name);
    sqlite3_free_filename(name);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sqlite3_vfs");
    TCase *cases = tcase_create("sqlite3_vfs");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, register_wrapper, remove_wrapper);
    tcase_add_test(cases, vfs_that_forwards_its_io_opens_the_file);
    tcase_add_test(cases, vfs_with_its_own_io_can_only_be_read);
    tcase_add_test(cases, scratch_database_has_one_connection_and_is_written_back);
    tcase_add_test(cases, vfs_with_locks_or_a_real_folder_has_no_scratch_database);
    tcase_add_test(cases, scratch_database_that_is_not_written_back_keeps_its_commits);
    tcase_add_test(cases, scratch_database_in_sqlites_format_is_only_read);
    tcase_add_test(cases, scratch_database_is_never_a_geopackage);
    tcase_add_test(cases, files_lock_as_in_sqlite);
    tcase_add_test(cases, each_file_name_leads_to_the_others);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
