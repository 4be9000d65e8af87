/* SPDX-License-Identifier: Apache-2.0 */
/* archive_standbys.c: several handles of one file with one archive, and archives in folders. */
#include <sdb/backup.h>
#include <stdio.h>
#include <unistd.h>

#include "tests/services/replication/archive/archive_fixture.h"

static void start_worker(struct machine *worker)
{
    machine_init(worker, "app");
    worker->options.flags = SDB_OPEN_SHARED;
    worker->archive.stands_by = 1;
    MUST(machine_open(worker, SDB_ARCHIVE_WRITE));
}

static sdb_db *open_without_archive(void)
{
    struct machine plain;

    machine_init(&plain, "app");
    plain.options.flags = SDB_OPEN_SHARED;
    MUST(sdb_open(plain.path, &plain.options, &plain.db));
    return plain.db;
}

static bool is_writer(const sdb_archive_status *status)
{
    return status->role == SDB_ARCHIVE_WRITER;
}

START_TEST(standby_sees_the_writers_progress_and_errors)
{
    struct machine writer, standby;

    start_worker(&writer);
    start_worker(&standby);
    ck_assert_int_eq(machine_status(&standby).role, SDB_ARCHIVE_STANDBY);
    ship_steps(&standby, 3);
    ck_assert_uint_eq(restored_steps(NULL), 3);
    ck_assert_uint_eq(machine_status(&standby).commit, machine_status(&writer).commit);
    EXPECT(sdb_archive_checkpoint(standby.db), SDB_READONLY, "not the writer");
    EXPECT(sdb_archive_take_over(standby.db), SDB_BUSY, "another process");
    writer.client.is_down = true;
    add_steps(standby.db, 1, 10);
    (void)machine_await(&standby, is_failing);
    EXPECT(sdb_archive_flush(standby.db, 1), SDB_TIMEOUT, "unreachable");
    writer.client.is_down = false;
    MUST(machine_close(&standby));
    ck_assert_uint_eq(restored_steps(NULL), 4);
    MUST(machine_close(&writer));
}
END_TEST

START_TEST(standbys_succeed_each_other_without_a_gap)
{
    struct machine workers[3];
    sdb_db *plain;

    for (unsigned i = 0; i < 3; i++) start_worker(&workers[i]);
    plain = open_without_archive();
    for (unsigned round = 0; round < 9; round++) {
        struct machine *next = &workers[(round + 1) % 3];

        MUST(machine_close(&workers[round % 3]));
        add_steps(round % 2 ? plain : next->db, 2, 100);
        MUST(sdb_archive_flush(next->db, PATIENCE_MS));
        ck_assert(!machine_status(next).has_gap);
        ck_assert_uint_eq(restored_steps(NULL), 2 * round + 2);
        start_worker(&workers[round % 3]);
    }
    MUST(sdb_close(plain));
    for (unsigned i = 0; i < 3; i++) MUST(machine_close(&workers[i]));
}
END_TEST

START_TEST(standby_ships_what_a_failed_writer_left)
{
    struct machine writer, standby;

    start_worker(&writer);
    start_worker(&standby);
    writer.client.is_down = true;
    add_steps(standby.db, 5, 100);
    MUST(sdb_sync(standby.db));
    machine_crash(&writer);
    ck_assert(!machine_await(&standby, is_writer).has_gap);
    MUST(machine_close(&standby));
    ck_assert_uint_eq(restored_steps(NULL), 5);
}
END_TEST

START_TEST(writer_takes_the_file_from_an_owner_without_archive)
{
    struct machine writer;
    sdb_db *plain = open_without_archive();

    for (unsigned round = 1; round <= 3; round++) {
        if (round > 1) {
            EXPECT(try_step(plain, 100), SDB_READONLY, "no process has that archive open");
            MUST(sdb_close(plain));
            MUST(sdb_log_archive_forget(writer.path, &writer.options));
            plain = open_without_archive();
        }
        add_steps(plain, 2, 100);
        if (round == 3) { /* the close removes the log */
            MUST(sdb_close(plain));
            plain = open_without_archive();
        }
        start_worker(&writer);
        ck_assert_int_eq(machine_status(&writer).has_gap, round == 3);
        ck_assert_uint_eq(restored_steps(NULL), 3 * round - 1);
        add_steps(plain, 1, 100);
        MUST(machine_close(&writer));
        ck_assert_uint_eq(restored_steps(NULL), steps_in(plain));
    }
    MUST(sdb_close(plain));
}
END_TEST

START_TEST(folder_holds_an_archive)
{
    struct machine host, copy, folder, moved;
    char url[300];

    machine_init(&host, "app");
    machine_init(&copy, "copy");
    machine_init(&folder, "backups/app");
    machine_init(&moved, "moved");
    (void)snprintf(url, sizeof url, "file://%s", folder.path);
    host.archive.url = "file://relative";
    EXPECT(sdb_archive_open(host.path, &host.options, &host.archive, &host.db), SDB_INVALID,
           "file:///PATH");
    host.archive.url = url;
    MUST(sdb_archive_open(host.path, &host.options, &host.archive, &host.db));
    add_steps(host.db, 11, 1 << 20); /* a checkpoint of several parts */
    MUST(sdb_archive_checkpoint(host.db));
    ck_assert_int_eq(rename(folder.path, moved.path), 0);
    add_steps(host.db, 1, 10);
    ck_assert(strstr(machine_await(&host, is_failing).error, "backups/app"));
    ck_assert_int_ne(access(folder.path, F_OK), 0);
    ck_assert_int_eq(rename(moved.path, folder.path), 0);
    MUST(machine_close(&host));
    MUST(sdb_archive_restore(url, NULL, copy.path, NULL, NULL));
    MUST(sdb_open(copy.path, &copy.options, &copy.db));
    ck_assert_uint_eq(steps_in(copy.db), 12);
    MUST(machine_close(&copy));
}
END_TEST

void add_standby_tests(Suite *suite)
{
    TCase *tests = archive_case(suite, "standbys");

    tcase_add_test(tests, standby_sees_the_writers_progress_and_errors);
    tcase_add_test(tests, standbys_succeed_each_other_without_a_gap);
    tcase_add_test(tests, standby_ships_what_a_failed_writer_left);
    tcase_add_test(tests, writer_takes_the_file_from_an_owner_without_archive);
    tcase_add_test(tests, folder_holds_an_archive);
}
