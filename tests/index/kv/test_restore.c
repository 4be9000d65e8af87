/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_restore.c: an archive keeps the whole log, and a backup is rolled forward with it to any
 * commit; gaps and damage are said, and whatever dies in the middle of archiving loses nothing.
 */
#include "tests/index/kv/restore_fixture.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "index/kv/core/above.h"
#include "wal/wal_archive.h"
#include "wal/wal_format.h"

START_TEST(backup_is_rolled_forward_to_any_commit)
{
    uint64_t random = suite_seed("test_restore", sdb__random_seed());

    engine = _i;
    archive_begin(random);
    write_much();
    OK(sdb_close(db));
    expect_restored(151);
    expect_restored(152);
    expect_restored(last);
    for (int i = 0; i < 12; i++) expect_restored(151 + random_below(&random, last - 150));
    open_database();
    archive_end();
}
END_TEST

START_TEST(a_load_is_restored)
{
    sdb_load *load;

    engine = SDB_ENGINE_LSM;
    archive_begin(10);
    write_much();
    load_one();
    OK(sdb_load_begin(keyspace, &load));
    OK(sdb_load_put(load, TEXT("k0"), TEXT("never")));
    sdb_load_abort(load);
    commit_many(2);
    OK(sdb_close(db));
    for (unsigned i = 0; i < 4; i++) expect_restored(last - i);
    open_database();
    archive_end();
}
END_TEST

START_TEST(log_of_a_crash_is_the_end_of_the_archive)
{
    sdb_restore_options o = to_commit(0);
    sdb_restore_result result = {.size = sizeof result};

    engine = _i;
    archive_begin(7);
    write_much();
    OK(sdb_sync(db));
    archive_die();
    SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, &result), SDB_NOTFOUND, "has crashed");
    expect_nothing();
    o.allows_partial = 1;
    OK(sdb__restore(io, "b.sdb", "r.sdb", &o, &result)); /* as far as the archive goes */
    ck_assert(result.log_ends_early);
    o.allows_partial = 0;
    ck_assert_uint_lt(result.commit, last);
    expect_state("r.sdb", result.commit);
    OK(sdb__io_remove(io, "r.sdb"));
    o.log_folder = KV_PATH "-wal";
    OK(sdb__restore(io, "b.sdb", "r.sdb", &o, &result));
    ck_assert_uint_eq(result.commit, last);
    expect_state("r.sdb", last);
    open_database();
    archive_end();
}
END_TEST

START_TEST(moment_outside_of_what_there_is_is_refused)
{
    sdb_restore_options o = to_commit(150);

    archive_begin(8);
    write_much();
    OK(sdb_close(db));
    SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL), SDB_NOTFOUND, "is newer than");
    o = to_commit(last + 1);
    SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL), SDB_NOTFOUND, "log ends with commit");
    o = to_commit(0);
    o.until_ms = 1;
    SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL), SDB_NOTFOUND, "is newer than");
    o.until_ms = 0;
    o.until_lsn = UINT64_C(1) << 60;
    SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL), SDB_NOTFOUND, "log ends with commit");
    o = to_commit(0);
    o.archive_folder = "nowhere";
    SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL), SDB_NOTFOUND, "no archive");
    expect_nothing();
    o = to_commit(200);
    SAYS(sdb__restore(io, "b.sdb", "b.sdb", &o, NULL), SDB_EXISTS, "b.sdb already exists");
    open_database();
    archive_end();
}
END_TEST

/* Names of the archive's folders and of the files in the one that is looked at. */
struct names {
    char name[64][40];
    unsigned count;
};

static sdb_status note(void *context, const char *name)
{
    struct names *names = context;

    if (name[0] == '.') return SDB_OK;
    ck_assert_uint_lt(names->count, 64);
    (void)snprintf(names->name[names->count++], 40, "%s", name);
    return SDB_OK;
}

/* Every segment in turn is missing, or damaged: never a wrong state, always a sentence. */
START_TEST(gaps_and_damage_are_said)
{
    sdb_restore_options o;
    struct names logs = {.count = 0};
    unsigned refused = 0;

    archive_begin(9);
    write_much();
    OK(sdb_close(db));
    OK(sdb__io_folder_list(io, "arch", note, &logs));
    ck_assert_uint_ge(logs.count, 3);
    o = to_commit(last);
    for (unsigned i = 0; i < logs.count; i++) {
        struct names files = {.count = 0};
        char folder[64];

        (void)snprintf(folder, sizeof folder, "arch/%s", logs.name[i]);
        OK(sdb__io_folder_list(io, folder, note, &files));
        for (unsigned k = 0; k < files.count; k++) {
            /* "begin" and "end" have only a header. */
            const uint64_t damaged = _i || !strstr(files.name[k], ".log") ? 60 : 6000;
            char path[128], aside[128];
            sdb_status status;

            (void)snprintf(path, sizeof path, "%s/%s", folder, files.name[k]);
            (void)snprintf(aside, sizeof aside, "%s.aside", path);
            OK(sdb__io_rename(io, path, aside));
            status = sdb__restore(io, "b.sdb", "r.sdb", &o, NULL);
            if (status == SDB_OK) { /* it was older than the backup */
                expect_state("r.sdb", last);
                OK(sdb__io_remove(io, "r.sdb"));
            } else {
                ck_assert(status == SDB_NOTFOUND || status == SDB_CORRUPT);
                refused++;
                expect_nothing();
            }
            OK(sdb__io_rename(io, aside, path));
            OK(sdb__sim_flip(io, path, damaged, 3));
            status = sdb__restore(io, "b.sdb", "r.sdb", &o, NULL);
            if (status == SDB_OK) {
                expect_state("r.sdb", last);
                OK(sdb__io_remove(io, "r.sdb"));
            } else {
                ck_assert(status == SDB_NOTFOUND || status == SDB_CORRUPT);
                refused++;
                expect_nothing();
            }
            OK(sdb__sim_flip(io, path, damaged, 3));
        }
    }
    ck_assert_uint_ge(refused, 6);
    expect_restored(last);
    open_database();
    archive_end();
}
END_TEST

/* Power fails at one step or another; after recovery the archive has all that recovery has. */
START_TEST(power_failure_while_archiving_loses_nothing)
{
    engine = _i;
    for (uint64_t step = 1;; step += suite_counts(509, 127, 31)) {
        uint64_t first, tried;
        sdb_stats stats = {.size = sizeof stats};
        sdb_status status = SDB_OK;

        archive_begin(step);
        commit_many(20);
        OK(sdb_backup(db, "b.sdb", NULL, NULL));
        first = sdb__sim_steps(io);
        sdb__sim_power_off_at(io, first + step);
        for (tried = last; status == SDB_OK && tried < 2500;) status = try_commit(++tried);
        if (status == SDB_OK) status = sdb_close(db);
        else (void)sdb_close(db);
        if (!sdb__sim_is_off(io)) {
            sdb__sim_power_off_at(io, 0);
            sdb__io_free(io);
            break;
        }
        OK(sdb__sim_restart(io, step));
        open_database();
        OK(sdb_stat(db, &stats));
        last = stats.commit_sequence;
        ck_assert_uint_le(last, tried);
        commit_many(3);
        OK(sdb_close(db));
        expect_restored(last);
        sdb__io_free(io);
    }
}
END_TEST

/*
 * The process dies, and recovery, too, at one step or another; then the power fails, and takes what
 * was not durable. None of that is in the archive, and what is there has its name for good.
 */
START_TEST(the_archive_has_nothing_that_the_log_has_lost)
{
    bool finished = false;

    engine = _i;
    for (uint64_t step = 1; !finished; step++) {
        sdb_stats stats = {.size = sizeof stats};

        archive_begin(step);
        commit_many(20);
        OK(sdb_backup(db, "b.sdb", NULL, NULL));
        OK(sdb_close(db));
        options.durability = SDB_DURABILITY_NONE;
        open_database();
        commit_many(30);
        if (step % 3 == 2) { /* what a sync has failed for stays where it can be read */
            struct sim_faults faults = {.sync_error = 65536}, none = {0};

            sdb__sim_set_faults(io, &faults);
            (void)!sdb_sync(db);
            sdb__sim_set_faults(io, &none);
            (void)!sdb_close(db);
        } else {
            archive_die();
        }
        sdb__sim_power_off_at(io, sdb__sim_steps(io) + step);
        if (sdb__db_open(io, KV_PATH, &options, &db) == SDB_OK) {
            finished = true;
            (void)sdb_close(db);
        }
        sdb__sim_power_off_at(io, 0);
        if (step % 2 && !finished) { /* only the process died: another goes on */
            open_database();
            archive_die();
        }
        OK(sdb__sim_restart(io, 0));
        options.durability = SDB_DURABILITY_FULL;
        open_database();
        OK(sdb_stat(db, &stats));
        parted = last = stats.commit_sequence;
        flavour = 1000000;
        commit_many(5);
        OK(sdb_close(db));
        expect_restored(last);
        sdb__io_free(io);
    }
}
END_TEST

START_TEST(damage_before_it_was_archived_is_said)
{
    archive_begin(3);
    commit_many(20);
    OK(sdb_backup(db, "b.sdb", NULL, NULL));
    commit_many(600); /* several segments */
    OK(sdb__sim_flip(io, KV_PATH "-wal/0000000000000002.log", 5000, 3));
    SAYS(sdb_close(db), SDB_CORRUPT, "make a new backup");
    expect_state(KV_PATH, last); /* which is sound */
    open_database();
    archive_end();
}
END_TEST

/* An archive that cannot be written keeps the log, and says so. */
START_TEST(log_is_kept_while_the_archive_cannot_be_written)
{
    sdb_stats stats = {.size = sizeof stats};
    struct io_file *file;

    archive_begin(11);
    OK(sdb__io_rename(io, "arch", "away"));
    OK(sdb__io_open(io, "arch", IO_OPEN_WRITE | IO_OPEN_CREATE, &file)); /* in the way */
    sdb__io_close(file);
    for (unsigned i = 0; i < 900; i++) {
        sdb_status status = try_commit(++last);

        ck_assert_msg(status == SDB_OK, "%s", sdb_errmsg());
    }
    ck_assert_int_ne(sdb_checkpoint(db), SDB_OK);
    ck_assert_msg(strstr(sdb_errmsg(), "cannot be archived in arch"), "%s", sdb_errmsg());
    OK(sdb_stat(db, &stats));
    ck_assert_uint_gt(stats.log_kept_bytes, 500 * KIB);
    OK(sdb__io_remove(io, "arch"));
    commit_many(1);
    OK(sdb_checkpoint(db));
    OK(sdb_stat(db, &stats));
    ck_assert_uint_lt(stats.log_kept_bytes, 500 * KIB);
    archive_end();
}
END_TEST

/* The program's own operator: the operand twice. */
static sdb_status twice(void *context, const sdb_slice *old_value, const sdb_slice *operand,
                        sdb_merge_result *result)
{
    sdb_status status = sdb_merge_emit(result, operand->data, operand->size);

    (void)context;
    (void)old_value;
    return status == SDB_OK ? sdb_merge_emit(result, operand->data, operand->size) : status;
}

START_TEST(merges_and_ranges_are_restored)
{
    const sdb_merge_operator operator = {.number = SDB_MERGE_USER, .merge = twice};
    sdb_restore_options o = to_commit(0);
    sdb_slice lower = TEXT("k1"), upper = TEXT("k2");
    sdb_db *copy;

    engine = _i;
    archive_begin(12);
    OK(sdb_close(db));
    options.merge_operators = &operator;
    options.merge_operator_count = 1;
    open_database();
    OK(sdb_backup(db, "b.sdb", NULL, NULL));
    commit_many(60);
    OK(sdb_merge(NULL, keyspace, SDB_MERGE_USER, TEXT("m"), TEXT("ab")));
    OK(sdb_merge(NULL, keyspace, SDB_MERGE_APPEND, TEXT("m"), TEXT("c")));
    OK(sdb_del_range(NULL, keyspace, &(sdb_range){.lower = &lower, .upper = &upper}));
    OK(sdb_close(db));
    SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL), SDB_INVALID, "operator 64");
    expect_nothing();
    o.merge_operators = &operator;
    o.merge_operator_count = 1;
    OK(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL));
    OK(sdb__db_open(io, "r.sdb", &options, &copy));
    kv_expect(kv_keyspace(copy, "a"), "m", "ababc");
    kv_expect(kv_keyspace(copy, "a"), "k1", NULL);
    kv_expect(kv_keyspace(copy, "a"), "k15", NULL);
    OK(sdb_close(copy));
    open_database();
    archive_end();
}
END_TEST

static void move_header(const char *path, uint8_t header[WAL_SEGMENT_HEADER], bool writes)
{
    struct io_queue *queue;
    struct io_file *file;

    OK(sdb__io_open(io, path, IO_OPEN_WRITE, &file));
    OK(sdb__io_queue_new(io, 1, &queue));
    OK(writes ? sdb__io_write(queue, file, header, WAL_SEGMENT_HEADER, 0)
              : sdb__io_read(queue, file, header, WAL_SEGMENT_HEADER, 0));
    sdb__io_queue_free(queue);
    sdb__io_close(file);
}

/* Sets a field to 0, the id of a log, or a number near its own or anywhere, with a valid digest. */
static void forge_header(uint8_t bytes[WAL_SEGMENT_HEADER], uint64_t log_id, uint64_t *random)
{
    struct wal_header header;
    uint64_t *const fields[] = {&header.first_lsn, &header.previous,    &header.skipped,
                                &header.end_lsn,   &header.restored_ms, &header.statement.time_ms};
    uint64_t *field = fields[random_below(random, sizeof fields / sizeof *fields)];

    OK(sdb__wal_format_get_header(bytes, &header));
    const uint64_t near = *field + 8 * random_below(random, 200) - 800;
    const uint64_t values[] = {0, log_id, near, random_next(random) / 8 * 8, UINT64_MAX - 7};

    *field = values[random_below(random, sizeof values / sizeof *values)];
    sdb__wal_format_put_header(bytes, &header);
}

START_TEST(forged_headers_give_a_true_state_or_an_error)
{
    uint64_t random = suite_seed("forged_headers", 99);
    struct names logs = {.count = 0};
    unsigned restored = 0, refused = 0;

    archive_begin(14);
    for (unsigned i = 0; i < 5; i++) {
        commit_many(3);
        if (i == 1) OK(sdb_backup(db, "b.sdb", NULL, NULL));
        OK(sdb_close(db));
        open_database();
    }
    OK(sdb__io_folder_list(io, "arch", note, &logs));
    for (unsigned round = 0; round < suite_counts(100, 400, 20000); round++) {
        static const char *const files[] = {"begin", "end", "0000000000000001.log"};
        sdb_restore_options o = to_commit(round % 3 ? 0 : last - round % 5);
        sdb_restore_result result = {.size = sizeof result};
        uint8_t whole[WAL_SEGMENT_HEADER], forged[WAL_SEGMENT_HEADER];
        const char *other = logs.name[random_below(&random, logs.count)];
        const char *folder = logs.name[random_below(&random, logs.count)];
        char path[128];

        (void)snprintf(path, sizeof path, "arch/%s/%s", folder, files[random_below(&random, 3)]);
        move_header(path, whole, false);
        memcpy(forged, whole, sizeof forged);
        forge_header(forged, strtoull(other, NULL, 16), &random);
        move_header(path, forged, true);
        o.allows_partial = round % 2;
        if (sdb__restore(io, "b.sdb", "r.sdb", &o, &result) == SDB_OK) {
            expect_state("r.sdb", result.commit);
            OK(sdb__io_remove(io, "r.sdb"));
            restored++;
        } else {
            expect_nothing();
            refused++;
        }
        move_header(path, whole, true);
    }
    ck_assert(restored && refused);
    archive_end();
}
END_TEST

/* The bit is known, or is one of a later release. */
START_TEST(features_of_the_log_are_set_or_refused)
{
    const uint32_t feature = _i ? UINT32_C(1) << 25 : FEATURE_SQL_STANDARD;
    sdb_restore_options o = to_commit(0);
    struct wal_archived *logs;
    sdb_db *copy;
    size_t count;

    archive_begin(12);
    OK(sdb_backup(db, "b.sdb", NULL, NULL));
    OK(sdb__db_need_feature(db, feature));
    commit_many(5);
    OK(sdb__wal_archive_list_all(io, &sdb__mem_default, "arch",
                                 sdb__pager_superblock(db->pager)->database_id, NULL, &logs,
                                 &count));
    ck_assert(count == 1 && logs->begun_ms && !logs->has_ended && !logs->features);
    sdb__mem_free(&sdb__mem_default, logs);
    OK(sdb_close(db));
    if (_i) {
        SAYS(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL), SDB_INVALID, "features 0x2000000");
        expect_nothing();
    } else {
        OK(sdb__restore(io, "b.sdb", "r.sdb", &o, NULL));
        OK(sdb__db_open(io, "r.sdb", NULL, &copy));
        ck_assert_uint_eq(sdb__pager_superblock(copy->pager)->features & feature, feature);
        OK(sdb_close(copy));
    }
    sdb__io_free(io);
}
END_TEST

START_TEST(the_background_leaves_an_archive_alone_that_keeps_failing)
{
    sdb_stats stats = {.size = sizeof stats};
    char why[WORKER_WHY];
    struct io_file *file;
    uint64_t kept;

    archive_begin(12);
    OK(sdb_close(db));
    options.flags &= ~(unsigned)SDB_OPEN_NO_THREADS;
    options.checkpoint_bytes = options.log_limit_bytes = 64 * MIB;
    options.archive_folder = "down";
    open_database();
    OK(sdb__io_open(io, "down", IO_OPEN_WRITE | IO_OPEN_CREATE, &file)); /* in the way */
    sdb__io_close(file);
    commit_many(600);
    for (int i = 0; i < 3; i++) {
        commit_many(1);
        OK(sdb__worker_wait(&db->checkpointer, why));
    }
    OK(sdb__io_remove(io, "down"));
    OK(sdb_stat(db, &stats));
    kept = stats.log_kept_bytes;
    OK(sdb_checkpoint(db)); /* who asks himself has it tried, though nothing has changed */
    OK(sdb_stat(db, &stats));
    ck_assert_uint_ge(stats.archive_outages, 1);
    ck_assert_uint_lt(stats.log_kept_bytes, kept);
    archive_end();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("restore");
    TCase *tcase = tcase_create("archive");

    tcase_set_timeout(tcase, 120);
    tcase_add_loop_test(tcase, backup_is_rolled_forward_to_any_commit, 0, 2);
    tcase_add_test(tcase, a_load_is_restored);
    tcase_add_loop_test(tcase, log_of_a_crash_is_the_end_of_the_archive, 0, 2);
    tcase_add_test(tcase, moment_outside_of_what_there_is_is_refused);
    tcase_add_loop_test(tcase, gaps_and_damage_are_said, 0, 2);
    tcase_add_loop_test(tcase, power_failure_while_archiving_loses_nothing, 0, 2);
    tcase_add_loop_test(tcase, the_archive_has_nothing_that_the_log_has_lost, 0, 2);
    tcase_add_test(tcase, damage_before_it_was_archived_is_said);
    tcase_add_loop_test(tcase, merges_and_ranges_are_restored, 0, 2);
    tcase_add_test(tcase, forged_headers_give_a_true_state_or_an_error);
    tcase_add_loop_test(tcase, features_of_the_log_are_set_or_refused, 0, 2);
    tcase_add_test(tcase, log_is_kept_while_the_archive_cannot_be_written);
    tcase_add_test(tcase, the_background_leaves_an_archive_alone_that_keeps_failing);
    suite_add_tcase(suite, tcase);
    return kv_main(suite);
}
