/* SPDX-License-Identifier: Apache-2.0 */
/* test_clean_backup.c: when a copy from VACUUM INTO stays a backup, and what a dump copies. */
#include <sdb/connection.h>
#include <sdb/backup.h>
#include <sdb/hook.h>
#include <stdlib.h>
#include <unistd.h>

#include "engine/io/overlay.h"
#include "index/kv/core/disk_room.h"
#include "index/kv/extras/clean_copy.h"
#include "sql-lite-frontend/api/clean_dump.h"
#include "tests/index/kv/admin/byte_search.h"
#include "tests/sql/sql_fixture.h"

/* `add` stores the rows of the view r. */
static const struct {
    const char *create, *add, *remove;
} models[] = {
    {"CREATE TABLE t(v) ENGINE = COLUMN", "INSERT INTO t SELECT i FROM r",
     "DELETE FROM t WHERE v = 2"},
    {"CREATE VIRTUAL TABLE t USING rtree(id, a, b)", "INSERT INTO t SELECT i, i, i FROM r",
     "DELETE FROM t WHERE id = 2"},
    {"CREATE VIRTUAL TABLE t USING fts5(v)", "INSERT INTO t SELECT 'word' || i FROM r",
     "DELETE FROM t WHERE rowid = 2"},
    {"CREATE TABLE t(v VECTOR(3)); CREATE INDEX a ON t USING vector(v)",
     "INSERT INTO t SELECT json_array(i, i % 7, 1) FROM r", "DELETE FROM t WHERE rowid = 2"},
    {"CREATE TABLE t(time TIMESTAMP, tag TEXT, v INTEGER, PRIMARY KEY(tag, time)) ENGINE = SERIES",
     "INSERT INTO t SELECT datetime(i, 'unixepoch'), 'a', i FROM r", "DELETE FROM t WHERE v = 2"},
    {"CREATE VIRTUAL TABLE t USING graph",
     "INSERT INTO t(id, labels) SELECT i, '[\"P\"]' FROM r; "
     "INSERT INTO t(type, source, target) SELECT 'E', i, i FROM r",
     "DELETE FROM t WHERE kind = 'edge' AND source = 2"},
    {"CREATE TABLE t(v); CREATE MATERIALIZED VIEW m AS SELECT v, sum(v) FROM t GROUP BY v",
     "INSERT INTO t SELECT i FROM r", "DELETE FROM t WHERE v = 2"}};

enum { MODELS = sizeof models / sizeof *models, COLUMNS = 0, FTS = 2, VECTORS = 3 };
enum { ROOMS = 9, WARNING_BYTES = 600 };

static struct kv_folder folder;
static char archive[512], base[512];
static sdb_db *db;
static sdb_sql *sql;

static void open_file(const char *name, unsigned flags, const char *archive_folder)
{
    const sdb_options options = {.size = sizeof options, .flags = SDB_OPEN_NO_THREADS | flags,
                                 .durability = SDB_DURABILITY_NONE,
                                 .archive_folder = archive_folder};

    OK(sdb_open(kv_in(&folder, name), &options, &db));
    OK(sdb_sql_open(db, NULL, &sql));
}

static void close_file(void)
{
    sdb_sql_close(sql);
    OK(sdb_close(db));
}

static void setup(void)
{
    kv_folder_make(&folder);
    (void)snprintf(archive, sizeof archive, "%s", kv_in(&folder, "archive"));
    (void)snprintf(base, sizeof base, "%s", kv_in(&folder, "base"));
}

static void teardown(void)
{
    close_file();
    kv_folder_remove(&folder);
}

static void add_rows(int model, unsigned first, unsigned last)
{
    char text[200];

    (void)snprintf(text, sizeof text, "DROP VIEW IF EXISTS r; CREATE TEMP VIEW r AS "
                   "SELECT value AS i FROM generate_series(%u, %u)", first, last);
    DO(text);
    DO(models[model].add);
}

static void fill(int model, const char *archive_folder)
{
    open_file(KV_PATH, 0, archive_folder);
    DO(models[model].create);
    add_rows(model, 1, 600);
    add_rows(model, 601, 601);
}

static void vacuum_into_base(void)
{
    char text[600];

    (void)snprintf(text, sizeof text, "VACUUM INTO '%s'", base);
    DO(text);
}

/* Commits more, and goes on with a database that is restored from the base. */
static void roll_forward(int model)
{
    const sdb_restore_options how = {.size = sizeof how, .archive_folder = archive};
    char expected[32];

    add_rows(model, 602, 1500);
    (void)snprintf(expected, sizeof expected, "%s", sql_rows(sql, "SELECT count(*) FROM t"));
    close_file();
    OK(sdb_restore(base, kv_in(&folder, "restored"), &how, NULL));
    open_file("restored", 0, NULL);
    GIVES("SELECT count(*) FROM t", expected);
    GIVES("PRAGMA integrity_check", "ok");
}

START_TEST(a_copy_without_deletions_can_be_updated)
{
    fill(_i, NULL);
    vacuum_into_base();
    add_rows(_i, 602, 602);
    OK(sdb_backup_incremental(db, base, NULL, NULL, NULL));
}
END_TEST

START_TEST(a_merged_copy_is_refused_with_the_cause)
{
    fill(_i, NULL);
    DO(models[_i].remove);
    vacuum_into_base();
    SAYS(sdb_backup_incremental(db, base, NULL, NULL, NULL), SDB_INVALID, "deleted rows");
}
END_TEST

START_TEST(the_copy_of_an_archived_database_rolls_forward)
{
    fill(_i / 2, archive);
    if (_i % 2) DO(models[_i / 2].remove);
    OK(sdb_backup_clean(db, base, NULL, NULL));
    roll_forward(_i / 2);
}
END_TEST

START_TEST(a_guest_merges_the_archived_database)
{
    fill(FTS, archive);
    close_file();
    open_file(KV_PATH, SDB_OPEN_SHARED, archive);
    sdb_db *owner = db;

    DO(models[FTS].remove);
    sdb_sql_close(sql);
    open_file(KV_PATH, SDB_OPEN_SHARED, NULL);
    OK(sdb_backup_clean(db, base, NULL, NULL));
    OK(sdb_close(owner));
    OK(sdb_backup_incremental(db, base, NULL, NULL, NULL));
}
END_TEST

START_TEST(a_read_only_archived_database_with_deleted_rows_is_refused)
{
    fill(_i, archive);
    DO(models[_i].remove);
    close_file();
    open_file(KV_PATH, SDB_OPEN_READONLY, NULL);
    SAYS(sdb_backup_clean(db, base, NULL, NULL), SDB_INVALID, "read-only");
    OK(sdb_backup(db, base, NULL, NULL)); /* the refusal has left no file */
    close_file();
    open_file(KV_PATH, 0, archive);
    roll_forward(_i);
}
END_TEST

START_TEST(the_copy_of_a_renamed_table_has_its_rows_and_no_old_name)
{
    struct kv_folder to;
    char expected[32];

    open_file(KV_PATH, 0, NULL);
    DO("CREATE TABLE former_name(a UNIQUE, b); INSERT INTO former_name VALUES (1, zeroblob(9000))");
    DO(models[_i].create);
    add_rows(_i, 1, 600);
    DO("ANALYZE former_name");
    DO("ALTER TABLE former_name RENAME TO plain; ALTER TABLE t RENAME TO u");
    (void)snprintf(expected, sizeof expected, "%s", sql_rows(sql, "SELECT count(*) FROM u"));
    kv_folder_make(&to);
    OK(sdb_backup_clean(db, kv_in(&to, KV_PATH), NULL, NULL));
    read_folder(&to);
    ck_assert(!folder_has("former_name", 11) && !folder_has("sql/t/", 6));
    SAYS(sdb_backup_incremental(db, kv_in(&to, KV_PATH), NULL, NULL, NULL), SDB_INVALID,
         "old names");
    ck_assert_int_eq(rename(kv_in(&to, KV_PATH), base), 0);
    kv_folder_remove(&to);
    close_file();
    open_file("base", 0, NULL);
    GIVES("SELECT count(*) FROM u", expected);
    GIVES("SELECT length(b) FROM plain WHERE a = 1", "9000");
    GIVES("PRAGMA integrity_check", "ok");
}
END_TEST

START_TEST(an_old_name_is_refused_if_the_log_or_a_prepared_transaction_needs_it)
{
    open_file(KV_PATH, 0, _i ? archive : NULL);
    DO("CREATE TABLE t(a); ALTER TABLE t RENAME TO u");
    if (!_i) DO("BEGIN; INSERT INTO u VALUES (1); PREPARE TRANSACTION 'p'");
    SAYS(sdb_backup_clean(db, base, NULL, NULL), _i ? SDB_INVALID : SDB_BUSY, "old name of u");
    ck_assert_int_ne(access(base, F_OK), 0);
}
END_TEST

START_TEST(an_empty_keyspace_of_a_dropped_table_is_left_out)
{
    struct kv_folder to;

    open_file(KV_PATH, 0, NULL);
    DO("CREATE TABLE t(a)");
    (void)kv_keyspace(db, "sql/dropped_name/9"); /* as after a crash in DROP TABLE */
    kv_folder_make(&to);
    OK(sdb_backup_clean(db, kv_in(&to, KV_PATH), NULL, NULL));
    read_folder(&to);
    ck_assert(!folder_has("dropped_name", 12));
    kv_folder_remove(&to);
}
END_TEST

static int always_reads_only(void *context, const sdb_db *handle)
{
    (void)context;
    (void)handle;
    return 1;
}

static void note_warning(void *last, const char *message)
{
    (void)snprintf(last, WARNING_BYTES, "%s", message);
}

START_TEST(a_read_only_connection_does_not_merge_the_archived_database)
{
    const sdb_sql_options options = {.size = sizeof options, .reads_only = always_reads_only,
                                     .asks_about_main = 1};
    char warning[WARNING_BYTES] = "";

    fill(FTS, archive);
    DO(models[FTS].remove);
    sdb_sql_close(sql);
    OK(sdb_sql_open(db, &options, &sql));
    (void)sdb_sql_feature(sql, SDB_FEATURE_FILES, 1);
    sdb_sql_on_warning(sql, note_warning, warning);
    const uint64_t commit = db->last_commit;

    vacuum_into_base();
    ck_assert_uint_eq(db->last_commit, commit);
    ck_assert(strstr(warning, "a new database") && strstr(warning, "read-only"));
    SAYS(sdb_backup_incremental(db, base, NULL, NULL, NULL), SDB_INVALID, "deleted rows");
}
END_TEST

static void *allocate_image(void *out_image, uint64_t size)
{
    return *(void **)out_image = malloc(size);
}

/* A file with a full-text index of one segment, a deleted row in it, and gaps. */
static struct io *disk_with_index(const sdb_options *options)
{
    struct io *io = kv_disk(1);

    db = kv_open(io, options);
    OK(sdb_sql_open(db, NULL, &sql));
    DO("CREATE TABLE gap AS SELECT randomblob(1000) FROM generate_series(1, 1400)");
    OK(sdb_checkpoint(db));
    DO("CREATE TABLE o(a); CREATE VIRTUAL TABLE t USING fts5(v); INSERT INTO t SELECT "
       "'word' || value || ' ' || hex(randomblob(16)) FROM generate_series(1, 30000)");
    DO("INSERT INTO t VALUES ('last'); INSERT INTO t(t) VALUES ('optimize')");
    OK(sdb_checkpoint(db));
    DO("DELETE FROM t WHERE rowid = 30001; DROP TABLE gap");
    close_file();
    return io;
}

static void leave_free(struct io *io, uint64_t bytes)
{
    const uint64_t capacity = UINT64_C(1024) * MIB;

    sdb__sim_set_faults(io, &(struct sim_faults){.capacity = capacity});
    db = kv_open(io, &(sdb_options){.size = sizeof(sdb_options), .flags = SDB_OPEN_READONLY});
    const uint64_t used = capacity - sdb__io_free_space(db->file);

    OK(sdb_close(db));
    sdb__sim_set_faults(io, &(struct sim_faults){.capacity = used + bytes});
}

/* Even rounds run VACUUM. Odd ones copy a database whose archive is on the same disk. */
START_TEST(a_purge_leaves_room_for_the_log)
{
    static const unsigned free_kib[ROOMS] = {300, 600, 1000, 1500, 2200, 2600, 3000, 5000, 30000};
    const sdb_options options = {.size = sizeof options,
                                 .flags = SDB_OPEN_NO_THREADS | SDB_OPEN_KEEP_SPACE,
                                 .archive_folder = _i % 2 ? "archive" : NULL};
    struct io *io = disk_with_index(&options);
    char warning[WARNING_BYTES] = "";
    void *image = NULL;

    leave_free(io, (uint64_t)free_kib[_i / 2] * KIB);
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    sdb_sql_on_warning(sql, note_warning, warning);
    if (_i % 2) {
        const sdb_status status = sdb_backup_to_memory(db, 0, allocate_image, &image);

        if (status == SDB_END) note_warning(warning, sdb_errmsg());
        else OK(status);
        free(image);
    } else {
        DO("VACUUM");
    }
    if (_i / 2 == ROOMS - 1) ck_assert_str_eq(warning, "");
    else if (_i / 2 == 0 || *warning) ck_assert_msg(strstr(warning, "no room"), "%s", warning);
    close_file();
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    GIVES("INSERT INTO o VALUES (1); SELECT count(*) FROM t('word7')", "1");
    close_file();
    sdb__io_free(io);
    open_file(KV_PATH, 0, NULL); /* for teardown */
}
END_TEST

/* A new handle does not know that the gaps are holes. The free space can fill the holes. */
START_TEST(holes_are_no_room_for_a_purge)
{
    const sdb_options options = {.size = sizeof options, .flags = SDB_OPEN_NO_THREADS};
    struct io *io = disk_with_index(&options);

    db = kv_open(io, &options);
    OK(sdb_vacuum(db, SDB_VACUUM_HOLES, NULL, NULL));
    const sdb_stats stats = kv_stats(db);

    OK(sdb_close(db));
    leave_free(io, sdb__disk_room_reserve(stats.page_size, stats.used_bytes, ROOM_ADD) +
                       (uint64_t)(1800 + 150 * _i) * KIB);
    db = kv_open(io, &options);
    OK(sdb_sql_open(db, NULL, &sql));
    GIVES("VACUUM; INSERT INTO o VALUES (1); SELECT count(*) FROM t('word7')", "1");
    close_file();
    sdb__io_free(io);
    open_file(KV_PATH, 0, NULL); /* for teardown */
}
END_TEST

START_TEST(a_prepared_load_that_prevents_a_merge_is_refused)
{
    fill(COLUMNS, NULL);
    DO(models[COLUMNS].remove);
    DO("BEGIN; INSERT INTO t SELECT value FROM generate_series(1, 100000); "
       "PREPARE TRANSACTION 'p'");
    SAYS(sdb_backup_clean(db, base, NULL, NULL), SDB_BUSY, "prepared transaction");
}
END_TEST

static sdb_keyspace *keyspace_of(const char *object)
{
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "", prefix[32];

    (void)snprintf(prefix, sizeof prefix, "sql/%s/", object);
    OK(sdb_keyspace_next(db, prefix, name));
    ck_assert(strncmp(name, prefix, strlen(prefix)) == 0);
    return kv_keyspace(db, name);
}

/* The first centroid is the first row's vector, also after that row is deleted and merged. */
START_TEST(a_centroid_keeps_no_deleted_vector)
{
    uint8_t centroid[8 + 64];
    sdb_slice value;

    open_file(KV_PATH, 0, NULL);
    DO(models[VECTORS].create);
    DO("INSERT INTO t VALUES ('[900, -500, 3]')");
    add_rows(VECTORS, 1, 20);
    DO("BEGIN; DELETE FROM t WHERE rowid = 1; UPDATE t SET v = '[1, 1, 1]'; COMMIT");
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    OK(sdb_get(txn, keyspace_of("a"), (sdb_slice){"c\0\0\0", 5}, &value));
    ck_assert_uint_eq(value.size, sizeof centroid);
    memcpy(centroid, value.data, sizeof centroid);
    sdb_txn_abort(txn);
    struct kv_folder to;

    kv_folder_make(&to);
    OK(sdb_backup_clean(db, kv_in(&to, KV_PATH), NULL, NULL));
    read_folder(&to);
    ck_assert(!folder_has((const char *)centroid, sizeof centroid));
    OK(sdb_backup_incremental(db, kv_in(&to, KV_PATH), NULL, NULL, NULL));
    kv_folder_remove(&to);
}
END_TEST

static int note_copied(void *out_bytes, uint64_t done, uint64_t total)
{
    (void)total;
    *(uint64_t *)out_bytes = done;
    return 0;
}

static bool needs_copy(const char *name)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    struct clean_dump *dump;
    uint64_t copied = 0;

    OK(sdb__clean_dump_open(db, txn, name, note_copied, &copied, &dump));
    const bool has_copy = dump != NULL;

    ck_assert_uint_lt(copied, MIB);
    sdb__clean_dump_close(dump);
    sdb_txn_abort(txn);
    return has_copy;
}

START_TEST(a_dump_copies_only_what_has_deleted_rows)
{
    fill(_i, NULL);
    DO("CREATE TABLE big AS SELECT randomblob(1000) FROM generate_series(1, 4000)");
    ck_assert(needs_copy(NULL) == (_i == VECTORS)); /* its centroids are always computed again */
    DO(models[_i].remove);
    ck_assert(needs_copy(NULL));
    ck_assert(!needs_copy(sdb_keyspace_name(keyspace_of("big"))));
}
END_TEST

START_TEST(a_temporary_database_takes_bounded_memory)
{
    static const uint8_t value[64 * KIB];
    sdb_status status = SDB_OK;
    sdb_db *temporary;

    open_file(KV_PATH, 0, NULL);
    OK(sdb__temporary_db_open(db, &temporary));
    sdb__overlay_limit_memory(temporary->file, MIB / 2); /* which is reached before it spills */
    for (unsigned i = 0; i < 1000 && status == SDB_OK; i++)
        status = sdb_put(NULL, kv_keyspace(temporary, "k"), (sdb_slice){&i, sizeof i},
                         (sdb_slice){value, sizeof value});
    IS(status, SDB_FULL);
    ck_assert_int_le(sdb_close(temporary), SDB_OK);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("clean backup");
    TCase *cases = tcase_create("clean backup");

    tcase_set_timeout(cases, 120);
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_loop_test(cases, a_copy_without_deletions_can_be_updated, 0, MODELS);
    tcase_add_loop_test(cases, a_merged_copy_is_refused_with_the_cause, 0, MODELS);
    tcase_add_loop_test(cases, the_copy_of_an_archived_database_rolls_forward, 0, 2 * MODELS);
    tcase_add_test(cases, a_guest_merges_the_archived_database);
    tcase_add_loop_test(cases, a_read_only_archived_database_with_deleted_rows_is_refused, 0,
                        MODELS);
    tcase_add_loop_test(cases, the_copy_of_a_renamed_table_has_its_rows_and_no_old_name, 0,
                        MODELS - 1); /* a materialized view keeps its table from being renamed */
    tcase_add_loop_test(cases, an_old_name_is_refused_if_the_log_or_a_prepared_transaction_needs_it,
                        0, 2);
    tcase_add_test(cases, an_empty_keyspace_of_a_dropped_table_is_left_out);
    tcase_add_test(cases, a_read_only_connection_does_not_merge_the_archived_database);
    tcase_add_loop_test(cases, a_purge_leaves_room_for_the_log, 0, 2 * ROOMS);
    tcase_add_loop_test(cases, holes_are_no_room_for_a_purge, 0, 8);
    tcase_add_test(cases, a_prepared_load_that_prevents_a_merge_is_refused);
    tcase_add_test(cases, a_centroid_keeps_no_deleted_vector);
    tcase_add_loop_test(cases, a_dump_copies_only_what_has_deleted_rows, 0, MODELS);
    tcase_add_test(cases, a_temporary_database_takes_bounded_memory);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
