/* SPDX-License-Identifier: Apache-2.0 */
/* test_sqlite3_copies.c: copies through SQLite's API are complete, and have no deleted rows. */
#include <ftw.h>
#include <sdb/kv.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/sql/sqlite3/shim_fixture.h"

static char folder[] = "/tmp/sdb-copies-XXXXXX";
static sqlite3 *db;

static void setup(void)
{
    memcpy(folder + sizeof folder - 7, "XXXXXX", 6);
    ck_assert(mkdtemp(folder) && chdir(folder) == 0);
    OK(sqlite3_open("source", &db));
    RUN(db, "CREATE TABLE swordfish(v TEXT PRIMARY KEY); ALTER TABLE swordfish RENAME TO t;"
            "CREATE VIRTUAL TABLE net USING graph;"
            "INSERT INTO net(id, labels) VALUES (1, '[\"Swordfish\"]'); DELETE FROM net;"
            "CREATE VIRTUAL TABLE f USING fts5(v);"
            "INSERT INTO t VALUES ('swordfish'), ('kept'); INSERT INTO f SELECT v FROM t;"
            "DELETE FROM t WHERE v <> 'kept'; DELETE FROM f WHERE v <> 'kept'");
}

static void teardown(void)
{
    OK(sqlite3_close(db));
    ck_assert(unlink("source") == 0 && chdir("/") == 0 && rmdir(folder) == 0);
}

/* Takes over the image, which must be the database of setup() without its deleted data. */
static sqlite3 *open_clean_image(unsigned char *image, sqlite3_int64 size)
{
    sqlite3 *copy;

    ck_assert(image && !memmem(image, (size_t)size, "ordfish", 7));
    OK(sqlite3_open(":memory:", &copy));
    OK(sqlite3_deserialize(copy, "main", image, size, size, SQLITE_DESERIALIZE_FREEONCLOSE));
    RETURNS(copy, "SELECT v FROM t; SELECT v FROM f('kept'); PRAGMA integrity_check",
            "kept;kept;ok");
    return copy;
}

START_TEST(a_finished_backup_is_in_its_file)
{
    enum { SIZE_MAX_BYTES = 4 << 20 };
    unsigned char *image = sqlite3_malloc(SIZE_MAX_BYTES);
    sqlite3 *to;

    OK(sqlite3_open("target", &to));
    if (_i == 1) RUN(to, "CREATE TABLE old AS SELECT 'sword' || 'fish' AS v");
    if (_i == 2) RUN(db, "BEGIN; PRAGMA user_version = 1"); /* which is copied with SQL */
    ck_assert_int_eq(back_up(db, to), SQLITE_DONE);
    FILE *file = fopen("target", "rb");
    const size_t size = fread(image, 1, SIZE_MAX_BYTES, file);

    ck_assert(size < SIZE_MAX_BYTES && fclose(file) == 0);
    OK(sqlite3_close(open_clean_image(image, (sqlite3_int64)size)));
    OK(sqlite3_close(to));
    ck_assert_int_eq(unlink("target"), 0);
}
END_TEST

START_TEST(serializing_needs_no_room_on_any_disk)
{
    struct rlimit limit, before;
    sqlite3_int64 size;
    char expected[16];
    int rows = 0;

    RUN(db, "PRAGMA synchronous = OFF; CREATE TABLE big(b)");
    ck_assert(signal(SIGXFSZ, SIG_IGN) != SIG_ERR && getrlimit(RLIMIT_FSIZE, &before) == 0);
    limit = (struct rlimit){4 << 20, before.rlim_max};
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
    while (!*query(db, "INSERT INTO big VALUES (randomblob(50000))")) rows++;
    const int code = sqlite3_errcode(db);
    unsigned char *image = sqlite3_serialize(db, "main", &size, 0);

    limit.rlim_cur = 1 << 20; /* so the image is opened in memory */
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
    sqlite3 *copy = open_clean_image(image, size);

    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &before), 0);
    ck_assert_int_eq(code, SQLITE_FULL);
    (void)snprintf(expected, sizeof expected, "%d", rows);
    RETURNS(copy, "SELECT count(*) FROM big", expected);
    RETURNS(copy, "DELETE FROM big WHERE rowid > 1; VACUUM; PRAGMA integrity_check", "ok");
    OK(sqlite3_close(copy));
}
END_TEST

static void note_warning(void *last, int code, const char *message)
{
    if (code == SQLITE_WARNING) (void)snprintf(last, 200, "%s", message);
}

START_TEST(a_backup_without_room_to_erase_succeeds_with_a_warning)
{
    struct rlimit limit, before;
    static char warning[200];
    struct stat source;
    sqlite3 *to;

    RUN(db, "INSERT INTO f SELECT 'word' || value || ' ' || hex(randomblob(8)) FROM "
            "generate_series(1, 40000); INSERT INTO f(f) VALUES ('optimize'); VACUUM;"
            "DELETE FROM f WHERE rowid = 77");
    OK(sqlite3_config(SQLITE_CONFIG_LOG, note_warning, warning));
    OK(sqlite3_open("target", &to));
    ck_assert(signal(SIGXFSZ, SIG_IGN) != SIG_ERR && getrlimit(RLIMIT_FSIZE, &before) == 0);
    ck_assert_int_eq(stat("source", &source), 0);
    limit = (struct rlimit){(rlim_t)source.st_size / 10 * 13, before.rlim_max};
    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
    const int code = back_up(db, to), closed = sqlite3_close(to);

    ck_assert_int_eq(setrlimit(RLIMIT_FSIZE, &before), 0);
    ck_assert_int_eq(code, SQLITE_DONE);
    ck_assert(closed == SQLITE_OK && access("target-wal", F_OK) != 0);
    ck_assert_msg(strstr(warning, "not yet erased"), "%s", warning);
    OK(sqlite3_open("target", &to));
    RETURNS(to, "SELECT count(*) FROM f; PRAGMA integrity_check", "40000;ok");
    OK(sqlite3_close(to));
    ck_assert_int_eq(unlink("target"), 0);
}
END_TEST

static void return_argument(sqlite3_context *context, int count, sqlite3_value **values)
{
    (void)count;
    sqlite3_result_value(context, values[0]);
}

static int compare_bytes(void *context, int size_a, const void *a, int size_b, const void *b)
{
    const int order = memcmp(a, b, (size_t)(size_a < size_b ? size_a : size_b));

    (void)context;
    return order ? order : size_a - size_b;
}

/* The copy is purged through a connection that has neither. */
START_TEST(a_schema_may_use_the_programs_functions_and_collations)
{
    sqlite3_int64 size;

    OK(sqlite3_create_function(db, "own", 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC, NULL,
                               return_argument, NULL, NULL));
    OK(sqlite3_create_collation(db, "own", SQLITE_UTF8, NULL, compare_bytes));
    RUN(db, "CREATE TABLE u(v TEXT COLLATE own CHECK (own(v) NOT NULL), w AS (own(v)) STORED);"
            "CREATE INDEX a ON u(own(v)); CREATE INDEX b ON u USING fulltext(v, w);"
            "CREATE VIEW view AS SELECT rowid AS id, own(v) AS v FROM u;"
            "CREATE VIRTUAL TABLE g USING fts5(v, content = 'view', content_rowid = 'id');"
            "CREATE VIRTUAL TABLE h USING fts4(content='view');"
            "CREATE TABLE c(v TEXT COLLATE own CHECK (own(v) NOT NULL)) ENGINE = COLUMN;"
            "INSERT INTO u VALUES ('swordfish'); INSERT INTO c SELECT v FROM u;"
            "DELETE FROM u; DELETE FROM c");
    unsigned char *image = sqlite3_serialize(db, "main", &size, 0);

    ck_assert_msg(image, "%s", sqlite3_errmsg(db));
    ck_assert(!memmem(image, (size_t)size, "ordfish", 7));
    sqlite3_free(image);
}
END_TEST

static int remove_entry(const char *path, const struct stat *facts, int kind, struct FTW *walk)
{
    (void)facts;
    (void)kind;
    (void)walk;
    return remove(path);
}

static uint64_t last_commit_of_source(void)
{
    sdb_stats stats = {.size = sizeof stats};
    sdb_db *handle;

    OK(sdb_open("source", NULL, &handle));
    OK(sdb_stat(handle, &stats));
    OK(sdb_close(handle));
    return stats.commit_sequence;
}

START_TEST(a_read_only_connection_serializes_without_a_commit)
{
    const sdb_options options = {.size = sizeof options, .archive_folder = "archive"};
    sdb_keyspace *keyspace;
    sqlite3_int64 size;
    sdb_db *handle;

    OK(sqlite3_close(db));
    OK(sdb_open("source", &options, &handle));
    OK(sdb_keyspace_open(handle, "k", 0, &keyspace)); /* after a commit, the file remembers it */
    OK(sdb_close(handle));
    const uint64_t commit = last_commit_of_source();

    OK(sqlite3_open_v2("source", &db, _i ? SQLITE_OPEN_READWRITE : SQLITE_OPEN_READONLY, NULL));
    if (_i) RUN(db, "PRAGMA query_only = ON");
    unsigned char *image = sqlite3_serialize(db, "main", &size, 0);

    ck_assert_msg(image, "%s", sqlite3_errmsg(db));
    sqlite3_free(image);
    OK(sqlite3_close(db));
    db = NULL;
    ck_assert_uint_eq(last_commit_of_source(), commit);
    ck_assert_int_eq(nftw("archive", remove_entry, 4, FTW_DEPTH | FTW_PHYS), 0);
    ck_assert_int_eq(unlink("source-archref"), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sqlite3 copies");
    TCase *cases = tcase_create("sqlite3 copies");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, a_finished_backup_is_in_its_file, 0, 3);
    tcase_add_test(cases, a_backup_without_room_to_erase_succeeds_with_a_warning);
    tcase_add_loop_test(cases, a_read_only_connection_serializes_without_a_commit, 0, 2);
    tcase_add_test(cases, serializing_needs_no_room_on_any_disk);
    tcase_add_test(cases, a_schema_may_use_the_programs_functions_and_collations);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
