/* SPDX-License-Identifier: Apache-2.0 */
/* test_sqlcipher_api.c: PRAGMA key, sqlite3_key and their relatives in the drop-in library. */
#include <glob.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sql-lite-frontend/sqlite3/abi.h"
#include "tests/lib/suite.h"

#define DIGITS "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcde"
#define KEY_A "\"x'" DIGITS "a'\""
#define URI_A "file:a.db?key=x'" DIGITS "a'"
#define KEY_B "\"x'" DIGITS "b'\""

#define RUNS(db, sql, expected)                                                                    \
    ck_assert_msg(sqlite3_exec(db, sql, NULL, NULL, NULL) == (expected), "%s: %s", sql,            \
                  sqlite3_errmsg(db))

static char folder[32];

static void enter_folder(void)
{
    (void)snprintf(folder, sizeof folder, "/tmp/sdb-key-XXXXXX");
    ck_assert(mkdtemp(folder) && chdir(folder) == 0);
}

static void leave_folder(void)
{
    (void)unlink("a.db");
    (void)unlink("b.db");
    (void)unlink("c.db");
    ck_assert(chdir("/") == 0 && rmdir(folder) == 0);
}

static sqlite3 *open_and_run(const char *path, const char *sql)
{
    sqlite3 *db;

    ck_assert_int_eq(sqlite3_open(path, &db), SQLITE_OK);
    RUNS(db, sql, SQLITE_OK);
    return db;
}

static void run_and_close(const char *path, const char *sql)
{
    ck_assert_int_eq(sqlite3_close(open_and_run(path, sql)), SQLITE_OK);
}

static void expect_locked(const char *path, const char *sql, const char *reason)
{
    sqlite3 *db = open_and_run(path, sql);

    RUNS(db, "SELECT count(*) FROM sqlite_master", SQLITE_NOTADB);
    ck_assert_msg(strstr(sqlite3_errmsg(db), reason), "%s", sqlite3_errmsg(db));
    RUNS(db, "CREATE TABLE other(a)", SQLITE_NOTADB);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
}

START_TEST(each_connection_needs_the_key)
{
    sqlite3 *db = open_and_run("a.db", "PRAGMA key = " KEY_A "; CREATE TABLE t(a)");

    for (int is_open = 1; is_open >= 0; is_open--) {
        expect_locked("a.db", "", "no key was given");
        expect_locked("a.db", "PRAGMA key = " KEY_B, "wrong encryption key");
        run_and_close("a.db", "PRAGMA key = " KEY_B "; /* again */ pragma MAIN.key(" KEY_A ");"
                              "INSERT INTO t VALUES (1)");
        if (is_open) ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    }
}
END_TEST

/* Each worker opens a pool of two connections before it uses either. */
static void run_worker(int start_fd, bool uses_uri)
{
    sqlite3 *pool[2];
    char byte;

    ck_assert_int_eq(read(start_fd, &byte, 1), 0);
    for (int i = 0; i < 2; i++) {
        pool[i] = open_and_run(uses_uri ? URI_A : "a.db", "");
        ck_assert_int_eq(sqlite3_busy_timeout(pool[i], 30000), SQLITE_OK);
    }
    for (int i = 0; i < 2; i++) {
        if (!uses_uri) RUNS(pool[i], "PRAGMA key = " KEY_A, SQLITE_OK);
        RUNS(pool[i], "CREATE TABLE IF NOT EXISTS t(a); INSERT INTO t VALUES (1)", SQLITE_OK);
    }
    for (int i = 0; i < 2; i++) ck_assert_int_eq(sqlite3_close(pool[i]), SQLITE_OK);
    _exit(0);
}

/* In the odd runs, every second worker has the key in its URI. */
START_TEST(workers_create_an_encrypted_file_together)
{
    enum { WORKERS = 4 };
    sqlite3_stmt *count;
    int start[2], status;
    sqlite3 *db;

    ck_assert_int_eq(pipe(start), 0);
    for (int i = 0; i < WORKERS; i++)
        if (fork() == 0 && close(start[1]) == 0) run_worker(start[0], _i % 2 && i % 2);
    ck_assert(close(start[0]) == 0 && close(start[1]) == 0);
    for (int i = 0; i < WORKERS; i++) ck_assert(wait(&status) > 0 && status == 0);
    expect_locked("a.db", "", "no key was given");
    db = open_and_run("a.db", "PRAGMA key = " KEY_A);
    ck_assert_int_eq(sqlite3_prepare_v2(db, "SELECT count(*) FROM t", -1, &count, NULL), SQLITE_OK);
    ck_assert(sqlite3_step(count) == SQLITE_ROW && sqlite3_column_int(count, 0) == 2 * WORKERS);
    ck_assert(sqlite3_finalize(count) == SQLITE_OK && sqlite3_close(db) == SQLITE_OK);
}
END_TEST

START_TEST(an_earlier_connection_to_a_new_file_needs_the_key_too)
{
    sqlite3 *early = open_and_run("a.db", "");
    sqlite3_stmt *create;

    ck_assert_int_eq(sqlite3_prepare_v2(early, "CREATE TABLE u(a)", -1, &create, NULL), SQLITE_OK);
    run_and_close("a.db", "PRAGMA key = " KEY_A "; CREATE TABLE t(a)");
    ck_assert_int_eq(sqlite3_step(create), SQLITE_NOTADB);
    (void)sqlite3_finalize(create);
    RUNS(early, "SELECT * FROM sqlite_master", SQLITE_NOTADB);
    RUNS(early, "PRAGMA key = " KEY_A "; INSERT INTO t VALUES (1)", SQLITE_OK);
    ck_assert_int_eq(sqlite3_close(early), SQLITE_OK);
}
END_TEST

static void expect_not_encrypted(const char *uri)
{
    sqlite3 *db;

    ck_assert_int_eq(sqlite3_open(uri, &db), SQLITE_NOTADB);
    ck_assert_msg(strstr(sqlite3_errmsg(db), "not encrypted"), "%s", sqlite3_errmsg(db));
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
}

START_TEST(a_key_in_a_uri_encrypts_a_file_that_is_open_but_unused)
{
    sqlite3 *early = open_and_run("a.db", "");

    expect_not_encrypted(URI_A "&mode=ro");
    run_and_close(URI_A, "CREATE TABLE t(a)");
    expect_locked("a.db", "", "no key was given");
    RUNS(early, "PRAGMA key = " KEY_A "; INSERT INTO t VALUES (1)", SQLITE_OK);
    ck_assert_int_eq(sqlite3_close(early), SQLITE_OK);
}
END_TEST

/* The transaction keeps the file open, so an open that waited would end with SQLITE_BUSY. */
START_TEST(a_key_in_a_uri_is_refused_for_an_open_file_with_data)
{
    sqlite3 *plain = open_and_run("a.db", "CREATE TABLE t(a); BEGIN; INSERT INTO t VALUES (1)");

    expect_not_encrypted(URI_A);
    RUNS(plain, "COMMIT", SQLITE_OK);
    ck_assert_int_eq(sqlite3_close(plain), SQLITE_OK);
    expect_not_encrypted(URI_A);
    run_and_close("a.db", "SELECT * FROM t");
}
END_TEST

static void refuse_key_in_trace(void *context, const char *sql)
{
    ++*(int *)context;
    ck_assert_ptr_null(strstr(sql, "secret"));
}

START_TEST(a_passphrase_is_the_same_in_both_forms_and_is_not_traced)
{
    sqlite3 *db = open_and_run("a.db", "");
    int traced = 0;

    (void)sqlite3_trace(db, refuse_key_in_trace, &traced);
    RUNS(db, "PRAGMA key = 'secret", SQLITE_ERROR);
    ck_assert_ptr_null(strstr(sqlite3_errmsg(db), "secret"));
    RUNS(db, "PRAGMA key = 'it''s secret'; CREATE TABLE t(a)", SQLITE_OK);
    ck_assert_int_gt(traced, 0);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    db = open_and_run("a.db", "");
    ck_assert_int_eq(sqlite3_key(db, "it's secret", 11), SQLITE_OK);
    RUNS(db, "SELECT * FROM t", SQLITE_OK);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
}
END_TEST

START_TEST(a_key_for_a_plain_database_is_not_ignored)
{
    sqlite3 *db = open_and_run("a.db", "CREATE TABLE t(a)");

    expect_locked("a.db", "PRAGMA key = " KEY_A, "not encrypted");
    RUNS(db, "PRAGMA rekey = " KEY_A, SQLITE_ERROR);
    RUNS(db, "PRAGMA hexkey = '00'", SQLITE_ERROR);
    RUNS(db, "PRAGMA key = ''; SELECT * FROM t", SQLITE_OK);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
}
END_TEST

START_TEST(rekey_needs_the_only_connection)
{
    sqlite3 *db = open_and_run("a.db", "PRAGMA key = " KEY_A "; CREATE TABLE t(a)");
    sqlite3 *other = open_and_run("a.db", "PRAGMA key = " KEY_A);

    RUNS(db, "PRAGMA rekey = " KEY_B, SQLITE_BUSY);
    ck_assert_int_eq(sqlite3_close(other), SQLITE_OK);
    RUNS(db, "SELECT * FROM t; PRAGMA rekey = " KEY_B "; INSERT INTO t VALUES (1)", SQLITE_OK);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    expect_locked("a.db", "PRAGMA key = " KEY_A, "wrong encryption key");
    run_and_close("a.db", "PRAGMA key = " KEY_B "; SELECT * FROM t");
}
END_TEST

START_TEST(attached_files_get_the_key_or_are_read_only)
{
    sqlite3 *db = open_and_run("a.db", "PRAGMA key = " KEY_A "; CREATE TABLE t(a)");

    run_and_close("b.db", "CREATE TABLE plain(a)");
    RUNS(db, "ATTACH 'b.db' AS b; INSERT INTO t SELECT * FROM b.plain", SQLITE_OK);
    RUNS(db, "INSERT INTO b.plain VALUES (1)", SQLITE_READONLY);
    RUNS(db, _i ? "VACUUM INTO 'c.db'" : "ATTACH 'c.db' AS c; CREATE TABLE c.t(a)", SQLITE_OK);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    expect_locked("c.db", "", "no key was given");
    run_and_close("c.db", "PRAGMA key = " KEY_A "; SELECT * FROM t");
}
END_TEST

struct image {
    unsigned char *bytes;
    sqlite3_int64 size;
};

#define MARKER "a secret marker"
#define CREATE_MARKED "CREATE TABLE t(a); INSERT INTO t VALUES ('" MARKER "');"

static struct image serialize(sqlite3 *db, bool is_plain)
{
    struct image image;

    image.bytes = sqlite3_serialize(db, "main", &image.size, 0);
    ck_assert_msg(image.bytes != NULL, "%s", sqlite3_errmsg(db));
    ck_assert_int_eq(memmem(image.bytes, (size_t)image.size, MARKER, strlen(MARKER)) != NULL,
                     is_plain);
    return image;
}

static int deserialize(sqlite3 *db, struct image image, unsigned flags)
{
    return sqlite3_deserialize(db, "main", image.bytes, image.size, image.size, flags);
}

/* 1: within a transaction, whose rows are copied. 2: of a database in memory. */
START_TEST(a_serialized_database_is_encrypted_and_loads_with_the_key)
{
    sqlite3 *db = open_and_run(_i == 2 ? ":memory:" : "a.db", "PRAGMA key = " KEY_A);

    RUNS(db, _i == 1 ? "BEGIN;" CREATE_MARKED : CREATE_MARKED, SQLITE_OK);
    const struct image image = serialize(db, false);

    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    db = open_and_run(":memory:", "");
    ck_assert_int_eq(deserialize(db, image, 0), SQLITE_NOTADB);
    RUNS(db, "PRAGMA key = " KEY_A, SQLITE_OK);
    ck_assert_int_eq(deserialize(db, image, SQLITE_DESERIALIZE_READONLY), SQLITE_OK);
    ck_assert_int_eq(deserialize(db, image, SQLITE_DESERIALIZE_FREEONCLOSE), SQLITE_OK);
    RUNS(db, "INSERT INTO t SELECT * FROM t", SQLITE_OK);
    ck_assert_int_eq(sqlite3_changes(db), 1);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
}
END_TEST

START_TEST(a_plain_image_is_encrypted_before_it_is_written_to)
{
    sqlite3 *db = open_and_run(":memory:", CREATE_MARKED);
    const struct image image = serialize(db, true);

    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    db = open_and_run(":memory:", "PRAGMA key = " KEY_A);
    ck_assert_int_eq(deserialize(db, image, SQLITE_DESERIALIZE_READONLY), SQLITE_OK);
    ck_assert_int_eq(deserialize(db, image, SQLITE_DESERIALIZE_FREEONCLOSE), SQLITE_OK);
    RUNS(db, "INSERT INTO t SELECT * FROM t", SQLITE_OK);
    ck_assert_int_eq(sqlite3_changes(db), 1);
    sqlite3_free(serialize(db, false).bytes);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
}
END_TEST

/* What SQLite stores for CREATE_MARKED: two leaf pages, each with one cell. */
static struct image sqlite_image(void)
{
    enum { PAGE = 512, CELL_AT = 256, BYTES = 2 * PAGE };
    static const char header[] = "SQLite format 3\0\2\0\1\1\0@  ", leaf[] = "\15\0\0\0\1\1\0\0\1";
    static const char schema[] = "\37\1\6\27\17\17\1\57tablett\2CREATE TABLE t(a)";
    static const char row[] = "\21\1\2\53" MARKER;
    const struct image image = {sqlite3_malloc(BYTES), BYTES};

    ck_assert_ptr_nonnull(image.bytes);
    memset(image.bytes, 0, BYTES);
    memcpy(image.bytes, header, sizeof header);
    memcpy(image.bytes + 100, leaf, sizeof leaf);
    memcpy(image.bytes + CELL_AT, schema, sizeof schema);
    memcpy(image.bytes + PAGE, leaf, sizeof leaf);
    memcpy(image.bytes + PAGE + CELL_AT, row, sizeof row);
    return image;
}

/* Searches the images in the current folder, and all open files, which may have no name. */
static bool has_plain_copy(void)
{
    static char bytes[1 << 20];
    bool is_found = false;
    glob_t files;

    ck_assert_int_eq(glob("{sdb-image-*,/proc/self/fd/*}", GLOB_BRACE, NULL, &files), 0);
    for (char **path = files.gl_pathv; *path && !is_found; path++) {
        struct stat facts;
        FILE *file;

        /* Valgrind keeps this program open, which has the marker too. */
        if (stat(*path, &facts) != 0 || !S_ISREG(facts.st_mode) || facts.st_mode & S_IXUSR)
            continue;
        file = fopen(*path, "r");
        if (!file) continue;
        is_found = memmem(bytes, fread(bytes, 1, sizeof bytes, file), MARKER, strlen(MARKER));
        ck_assert_int_eq(fclose(file), 0);
    }
    globfree(&files);
    return is_found;
}

static void expect_marked_row(sqlite3 *db)
{
    sqlite3_stmt *stmt;

    ck_assert_int_eq(sqlite3_prepare_v2(db, "SELECT a FROM t", -1, &stmt, NULL), SQLITE_OK);
    ck_assert_int_eq(sqlite3_step(stmt), SQLITE_ROW);
    ck_assert(strcmp((const char *)sqlite3_column_text(stmt, 0), MARKER) == 0);
    ck_assert_int_eq(sqlite3_finalize(stmt), SQLITE_OK);
}

START_TEST(a_plain_image_reaches_a_file_only_without_a_key)
{
    const bool has_key = _i & 1, is_readonly = _i & 2, is_sqlite = _i & 4;
    sqlite3 *db = open_and_run(":memory:", CREATE_MARKED);
    const struct image image = is_sqlite ? sqlite_image() : serialize(db, true);

    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    db = open_and_run(":memory:", has_key ? "PRAGMA key = " KEY_A : "");
    sqlite3_temp_directory = folder;
    ck_assert_int_ne(deserialize(db, (struct image){image.bytes, 300}, 0), SQLITE_OK);
    ck_assert_msg(!deserialize(db, image, is_readonly ? SQLITE_DESERIALIZE_READONLY : 0), "%s",
                  sqlite3_errmsg(db));
    sqlite3_temp_directory = NULL;
    expect_marked_row(db);
    RUNS(db, "INSERT INTO t SELECT * FROM t", is_readonly ? SQLITE_READONLY : SQLITE_OK);
    ck_assert_int_eq(has_plain_copy(), !has_key);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    sqlite3_free(image.bytes);
}
END_TEST

START_TEST(the_copy_of_an_attached_sqlite_file_has_the_key_of_its_connection)
{
    static const char *const keys[] = {"PRAGMA key = " KEY_A, "PRAGMA key = " KEY_B, ""};
    const struct image image = sqlite_image();
    FILE *file = fopen("a.db", "w");
    sqlite3 *dbs[3];

    ck_assert(file && fwrite(image.bytes, (size_t)image.size, 1, file) == 1 && !fclose(file));
    for (size_t i = 0; i < 3; i++) {
        dbs[i] = open_and_run(":memory:", keys[i]);
        RUNS(dbs[i], "ATTACH 'a.db' AS a", SQLITE_OK);
        expect_marked_row(dbs[i]);
        ck_assert_int_eq(has_plain_copy(), !*keys[i]);
    }
    for (size_t i = 0; i < 3; i++) ck_assert_int_eq(sqlite3_close(dbs[i]), SQLITE_OK);
    sqlite3_free(image.bytes);
}
END_TEST

START_TEST(a_database_in_memory_keeps_its_key_and_its_data)
{
    sqlite3 *db = open_and_run(":memory:", "PRAGMA key = " KEY_A ";" CREATE_MARKED);

    RUNS(db, "PRAGMA key = " KEY_B, SQLITE_NOTADB);
    RUNS(db, "PRAGMA rekey = " KEY_B, SQLITE_ERROR);
    RUNS(db, "PRAGMA key = " KEY_A "; VACUUM INTO 'c.db'", SQLITE_OK);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    expect_locked("c.db", "", "no key was given");
    run_and_close("c.db", "PRAGMA key = " KEY_A "; SELECT * FROM t");
}
END_TEST

static int count_problem(void *context, int count, char **values, char **names)
{
    (void)names;
    ck_assert(count == 1 && values[0]);
    ++*(int *)context;
    return 0;
}

static int count_problems(void)
{
    sqlite3 *db = open_and_run("a.db", "PRAGMA key = " KEY_A);
    int problems = 0;

    ck_assert_int_eq(
        sqlite3_exec(db, "PRAGMA cipher_integrity_check", count_problem, &problems, NULL),
        SQLITE_OK);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    return problems;
}

START_TEST(cipher_integrity_check_reports_a_changed_page)
{
    sqlite3 *db = open_and_run("a.db", "PRAGMA key = " KEY_B);
    FILE *file;

    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    db = open_and_run("a.db", "PRAGMA key = " KEY_A);
    RUNS(db, "PRAGMA cipher_integrity_check", SQLITE_NOTADB);
    ck_assert(sqlite3_close(db) == SQLITE_OK && unlink("a.db") == 0);
    run_and_close("b.db", "PRAGMA key = " KEY_A "; CREATE TABLE t AS SELECT randomblob(500) "
                          "FROM generate_series(1, 2000); VACUUM INTO 'a.db'");
    ck_assert_int_eq(count_problems(), 0);
    file = fopen("a.db", "r+");
    ck_assert(file && fseek(file, 500000, SEEK_SET) == 0 && fputs("a changed page", file) >= 0);
    ck_assert_int_eq(fclose(file), 0);
    ck_assert_int_gt(count_problems(), 0);
}
END_TEST

START_TEST(pragmas_that_give_no_key_still_run)
{
    run_and_close("a.db", "PRAGMA key; PRAGMA rekey; ATTACH 'b.db' AS key; ATTACH '' AS rekey;"
                          "PRAGMA key.user_version = 1; PRAGMA rekey . table_list");
}
END_TEST

START_TEST(a_key_in_a_uri_encrypts_and_is_not_kept_in_the_name)
{
    sqlite3 *db = open_and_run("file:a.db?mode=rwc&key=a%26b&colour=red", "CREATE TABLE t(a)");
    const char *name = sqlite3_db_filename(db, "main");

    ck_assert_ptr_null(sqlite3_uri_parameter(name, "key"));
    ck_assert_str_eq(sqlite3_uri_parameter(name, "colour"), "red");
    run_and_close("file:a.db?hexkey=612662", "INSERT INTO t VALUES (1)");
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    expect_locked("a.db", "", "no key was given");
    run_and_close("a.db", "PRAGMA key = 'a&b'; PRAGMA rekey = " KEY_A);
    expect_locked("file:a.db?key=x'" DIGITS "b'", "", "wrong encryption key");
    run_and_close("file:a.db?text%4Bey=x'" DIGITS "a'&mode=ro", "SELECT * FROM t");
}
END_TEST

static int open_through_default_vfs(sqlite3_vfs *vfs, const char *name, void *file,
                                    int flags, int *out_flags)
{
    vfs = sqlite3_vfs_find(NULL);
    return vfs->open(vfs, name, file, flags, out_flags);
}

START_TEST(a_key_in_a_uri_is_never_ignored_or_quoted)
{
    static const char *const names[] = {
        "file:a.db?key=", "file:a.db?key", "file:a.db?hexkey=secret", "file:a.db?hexkey=616",
        "file:a.db?key=secret&key=secret", "file://a.db?key=secret", "file:b.db?key=secret",
        "file:a.db?key=secret&vfs=wrapper", "file:a.db?key=a%00secret"};
    sqlite3 *plain = open_and_run("b.db", "CREATE TABLE t(a)"), *db;
    sqlite3_vfs wrapper = *sqlite3_vfs_find(NULL);
    struct stat facts;

    wrapper.name = "wrapper";
    wrapper.open = open_through_default_vfs;
    ck_assert_int_eq(sqlite3_vfs_register(&wrapper, 0), SQLITE_OK);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        ck_assert_msg(sqlite3_open(names[i], &db) != SQLITE_OK, "%s", names[i]);
        ck_assert_ptr_null(strstr(sqlite3_errmsg(db), "secret"));
        ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    }
    ck_assert_int_eq(sqlite3_vfs_unregister(&wrapper), SQLITE_OK);
    RUNS(plain, "ATTACH 'file:a.db?key=secret' AS a", SQLITE_ERROR);
    ck_assert_ptr_null(strstr(sqlite3_errmsg(plain), "secret"));
    RUNS(plain, "ATTACH 'file:a.db?key=secret' AS a KEY 'secret'", SQLITE_ERROR);
    RUNS(plain, "VACUUM INTO 'file:a.db?hexkey=61'", SQLITE_ERROR);
    ck_assert(stat("a.db", &facts) != 0 || facts.st_size == 0);
    ck_assert_int_eq(sqlite3_close(plain), SQLITE_OK);
}
END_TEST

START_TEST(a_backup_of_an_encrypted_database_needs_an_encrypted_destination)
{
    sqlite3 *from = open_and_run("a.db", "PRAGMA key = " KEY_A "; CREATE TABLE t(a)");
    sqlite3 *to = open_and_run(_i ? ":memory:" : "b.db", "");

    ck_assert_ptr_null(sqlite3_backup_init(to, "main", from, "main"));
    ck_assert_ptr_nonnull(strstr(sqlite3_errmsg(to), "open the destination with a key"));
    RUNS(to, "PRAGMA key = " KEY_B, SQLITE_OK);
    sqlite3_backup *backup = sqlite3_backup_init(to, "main", from, "main");

    ck_assert_int_eq(sqlite3_backup_step(backup, -1), SQLITE_DONE);
    RUNS(to, "SELECT * FROM t", SQLITE_OK);
    ck_assert(!sqlite3_backup_finish(backup) && !sqlite3_close(from) && !sqlite3_close(to));
}
END_TEST

START_TEST(a_backup_narrows_the_permissions_of_its_destination)
{
    const mode_t mask = umask(022);
    sqlite3 *from = open_and_run("a.db", "CREATE TABLE t(a)");
    sqlite3 *to = open_and_run("b.db", "CREATE TABLE u(a)");
    sqlite3_backup *backup = sqlite3_backup_init(to, "main", from, "main");
    struct stat facts;
    glob_t files;

    ck_assert_int_eq(chmod("a.db", _i ? 0640 : 0600), 0);
    ck_assert_int_eq(sqlite3_backup_step(backup, -1), SQLITE_DONE);
    ck_assert(glob("b.db*", 0, NULL, &files) == 0 && files.gl_pathc > 1);
    for (size_t i = 0; i < files.gl_pathc; i++) {
        ck_assert_int_eq(stat(files.gl_pathv[i], &facts), 0);
        if (!S_ISSOCK(facts.st_mode)) ck_assert_uint_eq(facts.st_mode & 066, _i ? 040 : 0);
    }
    globfree(&files);
    (void)umask(mask);
    ck_assert(!sqlite3_backup_finish(backup) && !sqlite3_close(from) && !sqlite3_close(to));
}
END_TEST

START_TEST(the_image_of_an_attached_database_keeps_its_key_in_a_transaction)
{
    sqlite3 *db = open_and_run("a.db", "ATTACH 'b.db' AS b KEY " KEY_B "; BEGIN;"
                                       "CREATE TABLE b.confidential(a)");
    sqlite3_int64 size;
    unsigned char *image = sqlite3_serialize(db, "b", &size, 0);

    ck_assert(image && !memmem(image, (size_t)size, "confidential", 12));
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    db = open_and_run(":memory:", "PRAGMA key = " KEY_B);
    ck_assert_int_eq(sqlite3_deserialize(db, "main", image, size, size, 0), SQLITE_OK);
    RUNS(db, "SELECT * FROM confidential", SQLITE_OK);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    sqlite3_free(image);
}
END_TEST

START_TEST(a_shared_database_in_memory_is_encrypted_or_refuses_the_key)
{
    static const char name[] = "file:m?mode=memory&cache=shared";
    sqlite3 *db = open_and_run(name, ""), *other = open_and_run(name, "");

    RUNS(db, "PRAGMA key = " KEY_A, SQLITE_ERROR);
    ck_assert_int_eq(sqlite3_close(other), SQLITE_OK);
    RUNS(db, "PRAGMA key = " KEY_A "; CREATE TABLE t(a); VACUUM INTO 'c.db'", SQLITE_OK);
    run_and_close(name, "PRAGMA key = " KEY_A "; SELECT * FROM t");
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
    expect_locked("c.db", "", "no key was given");
    db = open_and_run(":memory:", "CREATE TABLE t(a)");
    RUNS(db, "PRAGMA key = " KEY_A, SQLITE_ERROR);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
}
END_TEST

static void read_key_id(char out[16])
{
    enum { KEY_ID_OFFSET = 256 + 104 }; /* docs/format/encryption.md */
    FILE *file = fopen("a.db", "rb");

    ck_assert(file && !fseek(file, KEY_ID_OFFSET, SEEK_SET) && fread(out, 16, 1, file) == 1);
    ck_assert_int_eq(fclose(file), 0);
}

START_TEST(rekey_replaces_the_data_key)
{
    char before[16], after[16];

    run_and_close("a.db", "PRAGMA key = " KEY_A "; CREATE TABLE t(a)");
    read_key_id(before);
    run_and_close("a.db", "PRAGMA key = " KEY_A "; PRAGMA rekey = " KEY_B "; SELECT * FROM t");
    read_key_id(after);
    ck_assert_mem_ne(before, after, sizeof before);
}
END_TEST

/* abs() fails for the smallest integer. */
#define HOLDS(condition) "SELECT abs(-9223372036854775807 - ((" condition ") IS NOT 1));"
#define HAS_EXPORTED_DATA                                                                          \
    HOLDS("SELECT a = 'secret' FROM v") HOLDS("SELECT count(*) FROM f('word')")                    \
    HOLDS("SELECT seq = 7 FROM sqlite_sequence") HOLDS("SELECT count(*) FROM log")

START_TEST(sqlcipher_export_encrypts_and_decrypts)
{
    run_and_close("a.db",
                  "CREATE TABLE t(id INTEGER PRIMARY KEY AUTOINCREMENT, a UNIQUE);"
                  "CREATE TABLE log(a); CREATE VIEW v AS SELECT a FROM t;"
                  "CREATE TRIGGER r AFTER INSERT ON t BEGIN INSERT INTO log VALUES (1); END;"
                  "CREATE VIRTUAL TABLE f USING fts5(a); INSERT INTO f VALUES ('a word');"
                  "INSERT INTO t VALUES (7, 'secret'); PRAGMA user_version = 3;"
                  "ATTACH 'b.db' AS b KEY " KEY_B "; PRAGMA b.user_version = 4;"
                  "SELECT sqlcipher_export('b');" HOLDS("SELECT count(*) FROM b.t") "DETACH b");
    expect_locked("b.db", "", "no key was given");
    run_and_close("b.db", "PRAGMA key = " KEY_B ";" HAS_EXPORTED_DATA
                          HOLDS("SELECT user_version = 4 FROM pragma_user_version")
                          "ATTACH 'c.db' AS c KEY ''; SELECT sqlcipher_export('c')");
    run_and_close("c.db", HAS_EXPORTED_DATA);
    run_and_close(":memory:", "ATTACH 'b.db' AS b KEY " KEY_B ";"
                              "SELECT sqlcipher_export('main', 'b'); DETACH b;" HAS_EXPORTED_DATA);
}
END_TEST

START_TEST(attach_never_ignores_a_key_and_export_replaces_nothing)
{
    sqlite3 *db = open_and_run("a.db", "ATTACH 'b.db' AS b KEY " KEY_B "; CREATE TABLE b.t(a);"
                                       "DETACH b; CREATE TABLE own(a)");

    run_and_close("c.db", "CREATE TABLE t(a)");
    RUNS(db, "ATTACH 'b.db' AS b KEY " KEY_A, SQLITE_NOTADB);
    RUNS(db, "ATTACH 'b.db' AS b KEY ''", SQLITE_NOTADB);
    RUNS(db, "ATTACH 'b.db' AS b KEY 5", SQLITE_ERROR);
    RUNS(db, "ATTACH 'c.db' AS c KEY " KEY_A, SQLITE_NOTADB);
    RUNS(db, "ATTACH 'c.db' AS c KEY NULL; SELECT sqlcipher_export('c')", SQLITE_ERROR);
    ck_assert_str_eq(sqlite3_errmsg(db), "sqlcipher_export: database c is not empty");
    RUNS(db, "SELECT * FROM c.t; ATTACH '' AS empty KEY " KEY_A, SQLITE_OK);
    RUNS(db, "SELECT sqlcipher_export('missing')", SQLITE_ERROR);
    RUNS(db, "SELECT sqlcipher_export('temp')", SQLITE_ERROR);
    RUNS(db, "SELECT sqlcipher_export('main')", SQLITE_ERROR);
    RUNS(db, "SELECT sqlcipher_export(NULL)", SQLITE_ERROR);
    RUNS(db, "BEGIN; SELECT sqlcipher_export('empty')", SQLITE_ERROR);
    ck_assert_int_eq(sqlite3_close(db), SQLITE_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sqlcipher_api");
    TCase *cases = tcase_create("keys");

    tcase_add_checked_fixture(cases, enter_folder, leave_folder);
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, each_connection_needs_the_key);
    tcase_add_loop_test(cases, workers_create_an_encrypted_file_together, 0, 10);
    tcase_add_test(cases, a_key_in_a_uri_encrypts_a_file_that_is_open_but_unused);
    tcase_add_test(cases, a_key_in_a_uri_is_refused_for_an_open_file_with_data);
    tcase_add_test(cases, an_earlier_connection_to_a_new_file_needs_the_key_too);
    tcase_add_test(cases, a_passphrase_is_the_same_in_both_forms_and_is_not_traced);
    tcase_add_test(cases, a_key_for_a_plain_database_is_not_ignored);
    tcase_add_test(cases, rekey_needs_the_only_connection);
    tcase_add_loop_test(cases, attached_files_get_the_key_or_are_read_only, 0, 2);
    tcase_add_loop_test(cases, a_serialized_database_is_encrypted_and_loads_with_the_key, 0, 3);
    tcase_add_test(cases, a_plain_image_is_encrypted_before_it_is_written_to);
    tcase_add_loop_test(cases, a_plain_image_reaches_a_file_only_without_a_key, 0, 8);
    tcase_add_test(cases, the_copy_of_an_attached_sqlite_file_has_the_key_of_its_connection);
    tcase_add_test(cases, a_database_in_memory_keeps_its_key_and_its_data);
    tcase_add_test(cases, cipher_integrity_check_reports_a_changed_page);
    tcase_add_test(cases, pragmas_that_give_no_key_still_run);
    tcase_add_test(cases, a_key_in_a_uri_encrypts_and_is_not_kept_in_the_name);
    tcase_add_test(cases, a_key_in_a_uri_is_never_ignored_or_quoted);
    tcase_add_loop_test(cases, a_backup_of_an_encrypted_database_needs_an_encrypted_destination, 0,
                        2);
    tcase_add_loop_test(cases, a_backup_narrows_the_permissions_of_its_destination, 0, 2);
    tcase_add_test(cases, the_image_of_an_attached_database_keeps_its_key_in_a_transaction);
    tcase_add_test(cases, a_shared_database_in_memory_is_encrypted_or_refuses_the_key);
    tcase_add_test(cases, rekey_replaces_the_data_key);
    tcase_add_test(cases, sqlcipher_export_encrypts_and_decrypts);
    tcase_add_test(cases, attach_never_ignores_a_key_and_export_replaces_nothing);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
