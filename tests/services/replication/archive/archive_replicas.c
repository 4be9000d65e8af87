/* SPDX-License-Identifier: Apache-2.0 */
/* archive_replicas.c: replicas through restarts, expiry, damage and take-overs. */
#include <sdb/backup.h>
#include <sdb/replication.h>

#include "engine/base/clock.h"
#include "tests/services/replication/archive/archive_fixture.h"

static unsigned replicated_steps(struct machine *replica)
{
    MUST(sdb_archive_flush(replica->db, PATIENCE_MS));
    return steps_in(replica->db);
}

static void expire_all_but_the_last(struct machine *writer)
{
    for (int i = 0; i < 2; i++) {
        sdb__clock_sleep_ns(3000000);
        MUST(sdb_archive_checkpoint(writer->db));
    }
}

START_TEST(replica_follows_through_restarts)
{
    struct machine writer, replica;
    sdb_txn *txn;

    machine_init(&replica, "r");
    EXPECT(machine_open(&replica, SDB_ARCHIVE_FOLLOW), SDB_NOTFOUND, "no archive");
    machine_start(&writer, "a", SDB_ARCHIVE_WRITE);
    ship_steps(&writer, 3);
    MUST(machine_open(&replica, SDB_ARCHIVE_FOLLOW));
    ck_assert_uint_eq(steps_in(replica.db), 3);
    EXPECT(try_step(replica.db, 100), SDB_READONLY, "read replica of s3://test/db");
    MUST(sdb_txn_begin(replica.db, SDB_TXN_READ, &txn));
    EXPECT(sdb_close(replica.db), SDB_BUSY, "still open");
    sdb_txn_abort(txn);
    for (unsigned i = 0; i < 20; i++) {
        add_steps(writer.db, 1, i == 10 ? 700000 : 100);
        (void)steps_in(replica.db); /* always a whole prefix */
    }
    MUST(machine_close(&writer));
    ck_assert_uint_eq(replicated_steps(&replica), 23);
    machine_crash(&replica);
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    ship_steps(&writer, 1);
    EXPECT(machine_open(&replica, SDB_ARCHIVE_WRITE), SDB_INVALID, "is a read replica");
    MUST(machine_open(&replica, SDB_ARCHIVE_FOLLOW));
    ck_assert_uint_eq(steps_in(replica.db), 24);
    ck_assert_uint_eq(machine_status(&replica).checkpoints, 0);
    ck_assert_uint_eq(machine_status(&replica).commit, machine_status(&writer).commit);
    MUST(machine_close(&replica));
    MUST(machine_close(&writer));
}
END_TEST

START_TEST(replica_survives_expiry_under_a_reader)
{
    struct machine writer, replica;
    sdb_keyspace *keyspace;
    sdb_txn *txn;
    sdb_slice last;

    machine_init(&writer, "a");
    writer.archive.retention_ms = 1;
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    ship_steps(&writer, 2);
    machine_start(&replica, "r", SDB_ARCHIVE_FOLLOW);
    MUST(sdb_keyspace_open(replica.db, "steps", 0, &keyspace));
    MUST(sdb_txn_begin(replica.db, SDB_TXN_READ, &txn));
    replica.client.is_down = true;
    ck_assert(strstr(machine_await(&replica, is_failing).error, "unreachable"));
    ship_steps(&writer, 4);
    expire_all_but_the_last(&writer);
    ck_assert_uint_gt(machine_status(&replica).lag_ms, 0);
    replica.client.is_down = false;
    ck_assert_uint_eq(replicated_steps(&replica), 6);
    MUST(sdb_get(txn, keyspace, (sdb_slice){"last", 4}, &last));
    ck_assert_uint_eq(*(const uint8_t *)last.data, 2);
    sdb_txn_abort(txn);
    MUST(machine_close(&replica));
    ship_steps(&writer, 4);
    expire_all_but_the_last(&writer);
    MUST(machine_open(&replica, SDB_ARCHIVE_FOLLOW));
    ck_assert_uint_eq(steps_in(replica.db), 10);
    MUST(machine_close(&replica));
    MUST(machine_close(&writer));
}
END_TEST

static bool names_object_3(const sdb_archive_status *status)
{
    return strstr(status->error, "s3://test/db/log/0000000000000003 is damaged");
}

START_TEST(replica_names_damage_and_heals_with_a_checkpoint)
{
    struct machine writer, replica;

    machine_init(&writer, "a");
    writer.archive.interval_ms = 3600000;
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    ship_steps(&writer, 1);
    machine_start(&replica, "r", SDB_ARCHIVE_FOLLOW);
    replica.client.is_down = true;
    (void)machine_await(&replica, is_failing);
    ship_steps(&writer, 2);
    memory_bucket_at(&test_bucket, "log/", 2)->data[150] ^= 1;
    replica.client.is_down = false;
    (void)machine_await(&replica, names_object_3);
    EXPECT(sdb_archive_take_over(replica.db), SDB_CORRUPT, "is damaged");
    ship_steps(&writer, 1); /* a standby that cannot follow has not fenced it */
    MUST(sdb_archive_checkpoint(writer.db));
    ck_assert_uint_eq(replicated_steps(&replica), 4);
    MUST(machine_close(&replica));
    MUST(machine_close(&writer));
}
END_TEST

START_TEST(replica_refuses_another_archive_and_local_changes)
{
    struct machine writer, replica;

    machine_start(&writer, "a", SDB_ARCHIVE_WRITE);
    ship_steps(&writer, 1);
    machine_start(&replica, "r", SDB_ARCHIVE_FOLLOW);
    MUST(machine_close(&replica));
    MUST(sdb_log_archive_forget(replica.path, NULL));
    MUST(sdb_open(replica.path, NULL, &replica.db));
    ck_assert_int_eq(try_step(replica.db, 100), SDB_READONLY);
    MUST(sdb_replication_detach(replica.db));
    add_steps(replica.db, 1, 100);
    MUST(machine_close(&replica));
    EXPECT(machine_open(&replica, SDB_ARCHIVE_FOLLOW), SDB_CONFLICT, "was changed");
    MUST(machine_close(&writer));
    memory_bucket_clear(&test_bucket);
    machine_start(&writer, "b", SDB_ARCHIVE_WRITE);
    EXPECT(machine_open(&replica, SDB_ARCHIVE_FOLLOW), SDB_CONFLICT, "another archive");
    MUST(machine_close(&writer));
}
END_TEST

START_TEST(standby_takes_over_and_other_replicas_go_on)
{
    struct machine writer, standby, replica, fresh;

    machine_start(&writer, "a", SDB_ARCHIVE_WRITE);
    machine_start(&standby, "s", SDB_ARCHIVE_FOLLOW);
    machine_start(&replica, "r", SDB_ARCHIVE_FOLLOW);
    ship_steps(&writer, 3);
    standby.client.fails_checkpoints = true;
    EXPECT(sdb_archive_take_over(standby.db), SDB_PEER, "cannot upload a checkpoint");
    EXPECT(try_step(standby.db, 100), SDB_BUSY, "until it has become the writer");
    ck_assert_uint_eq(restored_steps(NULL), 3);
    standby.client.fails_checkpoints = false;
    MUST(sdb_archive_take_over(standby.db));
    (void)try_step(writer.db, 100);
    (void)machine_await(&writer, is_fenced);
    EXPECT(try_step(writer.db, 100), SDB_READONLY, "fenced");
    (void)machine_close(&writer);
    ship_steps(&standby, 2);
    ck_assert_uint_eq(replicated_steps(&replica), 5);
    standby.client.is_down = true;
    add_steps(standby.db, 1, 100);
    machine_crash(&standby);
    MUST(machine_open(&standby, SDB_ARCHIVE_WRITE));
    ck_assert(!machine_status(&standby).has_gap);
    MUST(machine_close(&standby));
    machine_start(&fresh, "f", SDB_ARCHIVE_TAKE_OVER);
    ship_steps(&fresh, 1);
    ck_assert_uint_eq(replicated_steps(&replica), 7);
    ck_assert_uint_eq(restored_steps(NULL), 7);
    EXPECT(machine_open(&standby, SDB_ARCHIVE_WRITE), SDB_CONFLICT, "is fenced");
    MUST(machine_close(&replica));
    MUST(machine_close(&fresh));
}
END_TEST

static void *take_over(void *context)
{
    const sdb_status status = sdb_archive_take_over(((struct machine *)context)->db);

    ck_assert_msg(status == SDB_OK || status == SDB_CONFLICT, "%s", sdb_errmsg());
    return NULL;
}

START_TEST(two_standbys_race_against_a_busy_writer)
{
    for (unsigned round = 0; round < suite_count(1, 50); round++) {
        struct machine hosts[3]; /* the last one is the writer */
        pthread_t threads[2];
        unsigned winners = 0, steps = 0;
        char name[32];

        memory_bucket_clear(&test_bucket);
        for (unsigned i = 3; i--;) {
            (void)snprintf(name, sizeof name, "%u-%u", round, i);
            machine_start(&hosts[i], name, i == 2 ? SDB_ARCHIVE_WRITE : SDB_ARCHIVE_FOLLOW);
        }
        for (unsigned i = 0; i < 2; i++)
            ck_assert_int_eq(pthread_create(&threads[i], NULL, take_over, &hosts[i]), 0);
        while (try_step(hosts[2].db, 100) == SDB_OK) (void)!sdb_archive_flush(hosts[2].db, 1);
        for (unsigned i = 0; i < 2; i++) pthread_join(threads[i], NULL);
        for (unsigned i = 0; i < 3; i++) {
            if (try_step(hosts[i].db, 100) == SDB_OK &&
                sdb_archive_flush(hosts[i].db, PATIENCE_MS) == SDB_OK) {
                winners++;
                steps = steps_in(hosts[i].db);
            }
            (void)machine_close(&hosts[i]);
        }
        ck_assert_uint_eq(winners, 1);
        ck_assert_uint_eq(restored_steps(NULL), steps);
    }
}
END_TEST

void add_replica_tests(Suite *suite)
{
    TCase *tests = archive_case(suite, "replicas");

    tcase_add_test(tests, replica_follows_through_restarts);
    tcase_add_test(tests, replica_survives_expiry_under_a_reader);
    tcase_add_test(tests, replica_names_damage_and_heals_with_a_checkpoint);
    tcase_add_test(tests, replica_refuses_another_archive_and_local_changes);
    tcase_add_test(tests, standby_takes_over_and_other_replicas_go_on);
    tcase_add_test(tests, two_standbys_race_against_a_busy_writer);
}
