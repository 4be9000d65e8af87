/* SPDX-License-Identifier: Apache-2.0 */
/* archive_restores.c: restore targets, damaged and missing objects, listings, and the format. */
#include <inttypes.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "services/replication/archive/store/archive_restore.h"
#include "tests/services/replication/archive/archive_fixture.h"

static uint64_t moment(void)
{
    uint64_t ms;

    sdb__clock_sleep_ns(3000000);
    ms = sdb__clock_unix_ms();
    sdb__clock_sleep_ns(2000000);
    return ms;
}

START_TEST(restores_to_a_commit_or_a_moment)
{
    sdb_restore_options options = {.size = sizeof options};
    const uint64_t before = moment();
    uint64_t moments[3];
    struct machine writer, copy;

    machine_start(&writer, "a", SDB_ARCHIVE_WRITE);
    for (unsigned i = 0; i < 3; i++) {
        add_steps(writer.db, 4, 100);
        moments[i] = moment();
        if (i == 1) MUST(sdb_archive_checkpoint(writer.db));
    }
    MUST(machine_close(&writer));
    for (unsigned i = 0; i < 3; i++) {
        options.until_ms = moments[i];
        ck_assert_uint_eq(restored_steps(&options), (uint64_t)4 * (i + 1));
    }
    machine_init(&copy, "b");
    options.until_ms = before;
    EXPECT(machine_restore(&copy, &options), SDB_NOTFOUND, "before the oldest checkpoint");
    options.until_ms = 0;
    for (options.until_commit = 3; options.until_commit <= 12; options.until_commit += 3)
        ck_assert_uint_eq(restored_steps(&options), options.until_commit - 1);
    EXPECT(machine_restore(&copy, &options), SDB_NOTFOUND, "does not have commit 15");
    EXPECT(machine_restore(&writer, NULL), SDB_EXISTS, "already exists");
    ck_assert_uint_eq(count_files("b"), 0);
}
END_TEST

static void expect_named(const char *key, sdb_status expected)
{
    struct machine copy;

    machine_init(&copy, "copy");
    EXPECT(machine_restore(&copy, NULL), expected, key);
    ck_assert_uint_eq(count_files("copy"), 0);
}

START_TEST(damaged_or_missing_object_is_named)
{
    uint64_t random = suite_seed("damaged_or_missing_object_is_named", 1);
    sdb_restore_options options = {.size = sizeof options, .until_commit = 2};
    struct stored_object *objects[2];
    struct machine writer;

    machine_init(&writer, "a");
    EXPECT(machine_restore(&writer, NULL), SDB_NOTFOUND, "no archive at s3://test/db");
    writer.archive.interval_ms = 3600000;
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    ship_steps(&writer, 3);
    MUST(machine_close(&writer));
    objects[0] = memory_bucket_at(&test_bucket, "checkpoints/", 0);
    objects[1] = memory_bucket_at(&test_bucket, "log/", 2);
    for (unsigned i = 0; i < suite_count(8, 2000); i++) {
        struct stored_object *object = objects[i % 2];
        const size_t size = object->size, at = random_below(&random, size);
        const uint8_t bit = (uint8_t)(1 << random_below(&random, 8));

        object->data[at] ^= bit;
        if (i % 4 >= 2) object->size = at;
        expect_named(object->key, SDB_CORRUPT);
        object->data[at] ^= bit;
        object->size = size;
    }
    put_u32(objects[1]->data + 8, ARCHIVE_VERSION + 1);
    put_u64(objects[1]->data + 120, sdb__digest(objects[1]->data, 120, 0));
    expect_named("format version 2", SDB_INVALID);
    memory_bucket_remove(&test_bucket, "log/0000000000000003");
    expect_named("only up to commit 2: s3://test/db/log/0000000000000003 is missing", SDB_NOTFOUND);
    ck_assert_uint_eq(restored_steps(&options), 1);
}
END_TEST

/* The commit needs two objects, and the writer is lost after the first. */
START_TEST(unfinished_commit_is_left_out)
{
    struct machine writer, replica;

    machine_start(&writer, "a", SDB_ARCHIVE_WRITE);
    ship_steps(&writer, 1);
    machine_start(&replica, "r", SDB_ARCHIVE_FOLLOW);
    writer.client.puts_left = 1;
    add_steps(writer.db, 1, ARCHIVE_LOG_MAX);
    (void)machine_await(&writer, is_failing);
    machine_crash(&writer);
    ck_assert_uint_eq(restored_steps(NULL), 1);
    MUST(sdb_archive_flush(replica.db, PATIENCE_MS));
    ck_assert_uint_eq(steps_in(replica.db), 1);
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    MUST(machine_close(&writer));
    ck_assert_uint_eq(restored_steps(NULL), 2);
    MUST(sdb_archive_flush(replica.db, PATIENCE_MS));
    ck_assert_uint_eq(steps_in(replica.db), 2);
    MUST(machine_close(&replica));
}
END_TEST

/* Fails one allocation: the one that takes the count to 0. */
static void *resize_or_fail(void *countdown, void *memory, size_t size)
{
    if (size == 0) {
        free(memory);
        return NULL;
    }
    return atomic_fetch_sub((_Atomic long *)countdown, 1) == 1 ? NULL : realloc(memory, size);
}

/* Each call either works or fails cleanly, and then works when it is repeated. */
START_TEST(out_of_memory_is_an_ordinary_error)
{
    static _Atomic long countdown;
    static const sdb_allocator allocator = {resize_or_fail, (void *)&countdown};
    const bool restores = _i == SDB_ARCHIVE_REPLACE;
    struct machine writer, other;
    bool has_failed = true;
    char name[32];

    machine_start(&writer, "a", SDB_ARCHIVE_WRITE);
    ship_steps(&writer, 2);
    MUST(machine_close(&writer));
    for (long at = 1; has_failed; at += suite_count(150, 1)) {
        sdb_status status;

        (void)snprintf(name, sizeof name, "%ld", at);
        machine_init(&other, _i == SDB_ARCHIVE_WRITE ? "a" : name);
        other.options.allocator = other.client.store.allocator = &allocator;
        countdown = at;
        status = restores ? machine_restore(&other, NULL) : machine_open(&other, (unsigned)_i);
        has_failed = atomic_exchange(&countdown, -1) <= 0;
        /* While a commit is applied, the engine reports any failure as SDB_IO. */
        ck_assert_msg(status == SDB_OK || status == SDB_NOMEM ||
                          (status == SDB_IO && strstr(sdb_errmsg(), "out of memory")),
                      "%ld: %s", at, sdb_errmsg());
        if (status != SDB_OK)
            MUST(restores ? machine_restore(&other, NULL) : machine_open(&other, (unsigned)_i));
        if (restores) MUST(sdb_open(other.path, NULL, &other.db));
        ck_assert_uint_eq(steps_in(other.db), 2);
        MUST(machine_close(&other));
    }
}
END_TEST

static int describe(void *context, const sdb_archive_generation *g)
{
    char *text = context;

    (void)snprintf(text + strlen(text), 64, "%" PRIu64 "-%" PRIu64 " in %" PRIu64 "/%" PRIu64 "%s;",
                   g->first_commit, g->last_commit, g->log_objects, g->missing_objects,
                   g->starts_history ? " new" : "");
    return 0;
}

START_TEST(listing_shows_generations_and_holes)
{
    struct machine writer;
    char text[256] = "";

    machine_init(&writer, "a");
    writer.archive.interval_ms = 3600000;
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    ship_steps(&writer, 3);
    MUST(sdb_archive_checkpoint(writer.db));
    ship_steps(&writer, 2);
    MUST(machine_close(&writer));
    memory_bucket_remove(&test_bucket, "log/0000000000000003");
    MUST(sdb__archive_list(&writer.client.store, describe, text));
    ck_assert_str_eq(text, "0-4 in 2/1 new;4-6 in 2/0;");
}
END_TEST

/* format1.txt has one line for each object of a small archive: its key, and its bytes in hex. */
START_TEST(reads_format_1)
{
    static char line[32768];
    const char *source = getenv("srcdir");
    struct machine replica;
    FILE *file;

    (void)snprintf(line, sizeof line, "%s/tests/services/replication/archive/format1.txt",
                   source ? source : ".");
    file = fopen(line, "r");
    ck_assert(file);
    machine_init(&replica, "r");
    while (fgets(line, sizeof line, file)) {
        char *hex = strchr(line, ' ');
        uint8_t *bytes = (uint8_t *)hex + 1;
        size_t size = 0;

        for (*hex++ = '\0'; *hex != '\n'; hex += 2)
            bytes[size++] = (uint8_t)strtoul((char[]){hex[0], hex[1], '\0'}, NULL, 16);
        MUST(replica.client.store.ops->put(&replica.client.store, line, bytes, size, OBJECT_CREATE,
                                           NULL));
    }
    (void)fclose(file);
    ck_assert_uint_eq(restored_steps(NULL), 20);
}
END_TEST

void add_restore_tests(Suite *suite)
{
    TCase *tests = archive_case(suite, "restore");

    tcase_add_test(tests, restores_to_a_commit_or_a_moment);
    tcase_add_test(tests, damaged_or_missing_object_is_named);
    if (suite_runs_large_cases()) tcase_add_test(tests, unfinished_commit_is_left_out);
    tcase_add_test(tests, listing_shows_generations_and_holes);
    tcase_add_test(tests, reads_format_1);
    /* The three modes that open, and in place of the fourth a restore. */
    tcase_add_loop_test(archive_case(suite, "memory"), out_of_memory_is_an_ordinary_error,
                        SDB_ARCHIVE_WRITE, SDB_ARCHIVE_REPLACE + 1);
}
