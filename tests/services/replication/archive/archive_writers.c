/* SPDX-License-Identifier: Apache-2.0 */
/* archive_writers.c: shipping through outages, crashes and rivals; checkpoints and expiry. */
#include <sdb/backup.h>
#include <sdb/load.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "index/kv/prepared/prepared_txn.h"
#include "index/kv/share/share_guest.h"
#include "services/replication/archive/store/archive_handle.h"
#include "tests/services/replication/archive/archive_fixture.h"

enum { LARGE = 700 * 1000 }; /* a commit in several frames */

static void change_without_archive(struct machine *host, unsigned steps)
{
    if (access(host->path, F_OK) == 0) MUST(sdb_log_archive_forget(host->path, &host->options));
    MUST(sdb_open(host->path, &host->options, &host->db));
    add_steps(host->db, steps, 100);
    MUST(machine_close(host));
}

START_TEST(close_flushes_and_reopen_continues)
{
    struct machine writer;

    machine_init(&writer, "a");
    writer.archive.interval_ms = 3600000;
    for (unsigned round = 1; round <= 3; round++) {
        MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
        ck_assert(!machine_status(&writer).has_gap);
        add_steps(writer.db, round == 2 ? 0 : 10, 100);
        MUST(machine_close(&writer));
    }
    ck_assert_uint_eq(restored_steps(NULL), 20);
    /* 3 fences, 2 uploads, 1 checkpoint and the writer's path */
    ck_assert_uint_eq(memory_bucket_count(&test_bucket, ""), 7);
}
END_TEST

START_TEST(bulk_load_is_shipped)
{
    const sdb_keyspace_options lsm = {.size = sizeof lsm, .engine = SDB_ENGINE_LSM};
    struct machine writer, copy;
    sdb_keyspace *keyspace;
    sdb_load *load;
    sdb_txn *txn;
    sdb_slice value;

    machine_start(&writer, "a", SDB_ARCHIVE_WRITE);
    MUST(sdb_keyspace_make(writer.db, "loaded", &lsm, &keyspace));
    MUST(sdb_load_begin(keyspace, &load));
    MUST(sdb_load_put(load, (sdb_slice){"k", 1}, (sdb_slice){"value", 5}));
    MUST(sdb_load_commit(load));
    MUST(machine_close(&writer));
    machine_init(&copy, "b");
    MUST(machine_restore(&copy, NULL));
    MUST(sdb_open(copy.path, NULL, &copy.db));
    MUST(sdb_keyspace_open(copy.db, "loaded", 0, &keyspace));
    MUST(sdb_txn_begin(copy.db, SDB_TXN_READ, &txn));
    MUST(sdb_get(txn, keyspace, (sdb_slice){"k", 1}, &value));
    ck_assert_uint_eq(value.size, 5);
    sdb_txn_abort(txn);
    MUST(machine_close(&copy));
}
END_TEST

START_TEST(commits_go_on_during_an_outage_up_to_the_backlog)
{
    struct machine writer;
    unsigned steps = 0;
    sdb_status status;

    machine_init(&writer, "a");
    writer.archive.backlog_bytes = 1500000;
    writer.options.log_limit_bytes = 1 << 20; /* so that checkpoints want to trim the log */
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    writer.client.is_down = true;
    while ((status = try_step(writer.db, 100000)) == SDB_OK) steps++;
    EXPECT(status, SDB_FULL, "limit of 1500000 bytes");
    ck_assert(strstr(sdb_errmsg(), "s3://test/db/log/"));
    ck_assert(steps >= 12 && steps <= 15);
    ck_assert_uint_eq(steps_in(writer.db), steps);
    MUST(sdb_checkpoint(writer.db));
    EXPECT(sdb_archive_flush(writer.db, 1), SDB_TIMEOUT, "unreachable");
    writer.client.is_down = false;
    MUST(sdb_archive_flush(writer.db, 5000));
    add_steps(writer.db, 20, 100000); /* a store that works only slows commits down */
    MUST(machine_close(&writer));
    ck_assert_uint_eq(restored_steps(NULL), steps + 20);
}
END_TEST

START_TEST(unshipped_commits_survive_a_close_and_a_crash)
{
    struct machine writer;

    machine_init(&writer, "a");
    writer.archive.close_timeout_ms = 5;
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    ship_steps(&writer, 2);
    writer.client.is_down = true;
    add_steps(writer.db, 3, 100);
    EXPECT(machine_close(&writer), SDB_TIMEOUT, "3 commits are only in");
    EXPECT(machine_open(&writer, SDB_ARCHIVE_WRITE), SDB_IO, "unreachable");
    writer.client.is_down = false;
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    ck_assert_uint_eq(restored_steps(NULL), 5);
    writer.client.is_down = true;
    add_steps(writer.db, 2, LARGE);
    machine_crash(&writer);
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    ck_assert(!machine_status(&writer).has_gap);
    ck_assert_uint_eq(restored_steps(NULL), 7);
    ck_assert_uint_eq(memory_bucket_count(&test_bucket, "checkpoints/"), 1);
    machine_crash(&writer);
}
END_TEST

START_TEST(lost_reply_between_uploads_is_not_a_rival)
{
    struct machine writer;
    uint64_t objects;

    machine_init(&writer, "a");
    writer.archive.interval_ms = 3600000;
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    add_steps(writer.db, 1, LARGE);
    MUST(sdb_archive_flush(writer.db, PATIENCE_MS));
    objects = machine_status(&writer).objects;
    writer.client.lost_replies = 1;
    add_steps(writer.db, 12, LARGE); /* a full object is sent early, if the busy round still runs */
    MUST(sdb_sync(writer.db));
    for (unsigned ms = 0; ms < 1500 && machine_status(&writer).objects == objects; ms++)
        sdb__clock_sleep_ns(1000000);
    MUST(machine_close(&writer));
}
END_TEST

START_TEST(lost_reply_is_not_a_rival)
{
    struct machine writer;

    machine_start(&writer, "a", SDB_ARCHIVE_WRITE);
    writer.client.lost_replies = 2;
    ship_steps(&writer, 3);
    ck_assert_int_eq(machine_status(&writer).role, SDB_ARCHIVE_WRITER);
    ck_assert_uint_eq(machine_status(&writer).errors, 2);
    MUST(machine_close(&writer));
    ck_assert_uint_eq(restored_steps(NULL), 3);
}
END_TEST

/* The store fails after a random number of PUTs, also inside an open or a large commit. */
START_TEST(random_outages_and_crashes_leave_no_gap)
{
    uint64_t random = suite_seed("random_outages_and_crashes_leave_no_gap", 1);
    unsigned committed = 0;
    struct machine writer;

    machine_start(&writer, "a", SDB_ARCHIVE_WRITE);
    for (unsigned round = 0; round < suite_counts(2, 6, 150); round++) {
        const unsigned durable = committed;
        unsigned restored;

        writer.client.puts_left = (int)random_below(&random, 4);
        for (uint64_t left = random_below(&random, 6); left--; committed++) {
            add_steps(writer.db, 1, random_below(&random, 8) ? 300 : LARGE);
            if (random_below(&random, 3) == 0) (void)!sdb_archive_checkpoint(writer.db);
        }
        machine_crash(&writer);
        restored = restored_steps(NULL);
        ck_assert(restored >= durable && restored <= committed);
        writer.client.puts_left = (int)random_below(&random, 5);
        if (machine_open(&writer, SDB_ARCHIVE_WRITE) != SDB_OK) {
            memory_client_init(&writer.client, &test_bucket);
            MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
        }
        ck_assert(!machine_status(&writer).has_gap);
    }
    machine_crash(&writer);
    ck_assert_uint_eq(restored_steps(NULL), committed);
}
END_TEST

START_TEST(change_without_the_archive_starts_a_history)
{
    sdb_restore_options options = {.size = sizeof options};
    sdb_restore_options in_gap = options;
    struct machine writer, copy;

    machine_start(&writer, "a", SDB_ARCHIVE_WRITE);
    add_steps(writer.db, 3, 100);
    MUST(machine_close(&writer));
    change_without_archive(&writer, 4);
    sdb__clock_sleep_ns(2000000);
    in_gap.until_ms = sdb__clock_unix_ms();
    sdb__clock_sleep_ns(2000000);
    writer.client.fails_checkpoints = true;
    EXPECT(machine_open(&writer, SDB_ARCHIVE_WRITE), SDB_PEER, "cannot upload a checkpoint");
    machine_init(&copy, "c");
    EXPECT(machine_restore(&copy, NULL), SDB_NOTFOUND, "has a gap after commit 4");
    ck_assert_uint_eq(restored_steps(&(sdb_restore_options){sizeof options, .allows_partial = 1}),
                      3);
    writer.client.fails_checkpoints = false;
    change_without_archive(&writer, 1);
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    ck_assert(machine_status(&writer).has_gap);
    ship_steps(&writer, 1);
    MUST(sdb_archive_checkpoint(writer.db));
    ck_assert_msg(strlen(test_bucket.aborted) > strlen("checkpoints/"), "no upload was aborted");
    MUST(machine_close(&writer));
    ck_assert_uint_eq(restored_steps(NULL), 9);
    options.until_commit = 4; /* the first commit creates the keyspace */
    ck_assert_uint_eq(restored_steps(&options), 3);
    options.until_commit = 6;
    machine_init(&copy, "b");
    EXPECT(machine_restore(&copy, &options), SDB_NOTFOUND, "does not have commit 6");
    EXPECT(machine_restore(&copy, &in_gap), SDB_NOTFOUND, "is in a gap");
}
END_TEST

START_TEST(only_a_file_that_continues_the_archive_may_write)
{
    struct machine writer, stranger, old, missing;

    machine_start(&writer, "a", SDB_ARCHIVE_WRITE);
    ship_steps(&writer, 2);
    machine_init(&old, "old");
    MUST(machine_restore(&old, NULL));
    ship_steps(&writer, 1);
    EXPECT(machine_open(&old, SDB_ARCHIVE_WRITE), SDB_CONFLICT, "has commits up to 4");
    change_without_archive(&old, 5);
    EXPECT(machine_open(&old, SDB_ARCHIVE_TAKE_OVER), SDB_CONFLICT, "another history");
    machine_init(&stranger, "stranger");
    change_without_archive(&stranger, 3);
    EXPECT(machine_open(&stranger, SDB_ARCHIVE_WRITE), SDB_CONFLICT, "another database");
    EXPECT(machine_open(&stranger, SDB_ARCHIVE_FOLLOW), SDB_INVALID, "not a replica");
    machine_init(&missing, "missing");
    EXPECT(machine_open(&missing, SDB_ARCHIVE_WRITE), SDB_CONFLICT, "already holds a database");
    ck_assert_uint_eq(count_files("missing"), 0);
    ship_steps(&writer, 1);
    MUST(machine_open(&old, SDB_ARCHIVE_REPLACE));
    ck_assert_uint_eq(restored_steps(NULL), 7);
    MUST(machine_close(&old));
    MUST(machine_close(&writer));
}
END_TEST

START_TEST(store_that_ignores_create_only_is_refused)
{
    struct machine writer;

    machine_init(&writer, "a");
    writer.client.ignores_create = true;
    EXPECT(machine_open(&writer, SDB_ARCHIVE_WRITE), SDB_INVALID, "If-None-Match");
    ck_assert_uint_eq(count_files("a"), 0);
}
END_TEST

/* The old writer cannot reach the store until the key of its next object has passed expiry. */
START_TEST(old_writer_is_fenced_however_long_it_was_away)
{
    struct machine old, heir;

    machine_start(&old, "a", SDB_ARCHIVE_WRITE);
    ship_steps(&old, 3);
    old.client.is_down = true;
    add_steps(old.db, 20, 100);
    machine_init(&heir, "b");
    heir.archive.retention_ms = 1;
    MUST(machine_restore(&heir, NULL));
    MUST(machine_open(&heir, SDB_ARCHIVE_TAKE_OVER));
    ck_assert_uint_eq(machine_status(&heir).checkpoints, 0);
    for (int i = 0; i < 2; i++) {
        ship_steps(&heir, 2);
        sdb__clock_sleep_ns(2000000);
        MUST(sdb_archive_checkpoint(heir.db));
    }
    ck_assert_uint_ge(machine_status(&heir).expired, 4);
    old.client.is_down = false;
    EXPECT(sdb_archive_flush(old.db, PATIENCE_MS), SDB_READONLY, "fenced");
    EXPECT(try_step(old.db, 100), SDB_READONLY, "took over s3://test/db after commit 4");
    EXPECT(machine_close(&old), SDB_READONLY, "20 commits are only in");
    EXPECT(machine_open(&old, SDB_ARCHIVE_WRITE), SDB_CONFLICT, "is fenced");
    EXPECT(machine_open(&old, SDB_ARCHIVE_TAKE_OVER), SDB_CONFLICT, "is fenced");
    MUST(machine_close(&heir));
    ck_assert_uint_eq(restored_steps(NULL), 7);
}
END_TEST

START_TEST(restored_copy_writes_only_once_its_original_is_gone)
{
    struct machine original, heir, copy;

    machine_start(&original, "a", SDB_ARCHIVE_WRITE);
    ship_steps(&original, 2);
    machine_init(&heir, "b");
    MUST(machine_restore(&heir, NULL));
    EXPECT(machine_open(&heir, SDB_ARCHIVE_WRITE), SDB_CONFLICT, "/a, which still exists");
    MUST(sdb_archive_flush(original.db, PATIENCE_MS));
    MUST(machine_close(&original));
    EXPECT(machine_open(&heir, SDB_ARCHIVE_WRITE), SDB_CONFLICT, "/a, which still exists");
    ck_assert_int_eq(unlink(original.path), 0);
    heir.client.denies_replace = true;
    MUST(machine_open(&heir, SDB_ARCHIVE_WRITE));
    ship_steps(&heir, 1);
    MUST(machine_close(&heir));
    machine_init(&copy, "c");
    MUST(machine_restore(&copy, NULL));
    EXPECT(machine_open(&copy, SDB_ARCHIVE_WRITE), SDB_CONFLICT, "/b, which still exists");
    ck_assert_uint_eq(restored_steps(NULL), 3);
}
END_TEST

static void *open_as_writer(void *context)
{
    struct machine *host = context;
    const sdb_status status = machine_open(host, SDB_ARCHIVE_WRITE);

    ck_assert_msg(status == SDB_OK || status == SDB_CONFLICT, "%s", sdb_errmsg());
    return NULL;
}

/* Even rounds race for an empty prefix, and odd ones as two restored copies. */
START_TEST(two_writers_race_and_one_wins)
{
    for (unsigned round = 0; round < suite_counts(2, 4, 100); round++) {
        struct machine hosts[2];
        pthread_t threads[2];
        unsigned winners = 0;
        char name[32];

        if (round % 2 == 0) memory_bucket_clear(&test_bucket);
        for (unsigned i = 0; i < 2; i++) {
            (void)snprintf(name, sizeof name, "%u-%u", round, i);
            machine_init(&hosts[i], name);
            if (round % 2) MUST(machine_restore(&hosts[i], NULL));
        }
        for (unsigned i = 0; i < 2; i++)
            ck_assert_int_eq(pthread_create(&threads[i], NULL, open_as_writer, &hosts[i]), 0);
        for (unsigned i = 0; i < 2; i++) pthread_join(threads[i], NULL);
        for (unsigned i = 0; i < 2; i++) {
            winners += hosts[i].db && try_step(hosts[i].db, 100) == SDB_OK &&
                       sdb_archive_flush(hosts[i].db, PATIENCE_MS) == SDB_OK;
            (void)machine_close(&hosts[i]);
        }
        for (unsigned i = 0; i < 2; i++) (void)unlink(hosts[i].path);
        ck_assert_uint_eq(winners, 1);
        ck_assert_uint_eq(restored_steps(NULL), 1 + round % 2);
    }
}
END_TEST

START_TEST(checkpoint_is_never_ahead_of_the_log)
{
    struct machine writer;

    machine_init(&writer, "a");
    writer.archive.interval_ms = 3600000;
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    add_steps(writer.db, 3, 100);
    MUST(sdb_archive_checkpoint(writer.db));
    ck_assert_uint_eq(machine_status(&writer).checkpoint_commit, 4);
    ck_assert_uint_eq(machine_status(&writer).commit, 4);
    MUST(machine_close(&writer));
}
END_TEST

static bool has_only_a_current_checkpoint(const sdb_archive_status *status)
{
    return status->checkpoint_commit == status->commit &&
           memory_bucket_count(&test_bucket, "checkpoints/") == 1;
}

static bool has_expired_twice(const sdb_archive_status *status)
{
    return status->expired >= 2 && has_only_a_current_checkpoint(status);
}

static bool has_a_checkpoint(const sdb_archive_status *status)
{
    (void)status;
    return memory_bucket_count(&test_bucket, "checkpoints/") == 1;
}

START_TEST(old_generations_expire_but_not_the_last)
{
    struct machine writer;
    char key[128];

    machine_init(&writer, "a");
    writer.archive.checkpoint_interval_ms = writer.archive.retention_ms = 2;
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    /* Two rounds, because one checkpoint that starts slowly can cover every step of a round. */
    ship_steps(&writer, 3);
    (void)machine_await(&writer, has_only_a_current_checkpoint);
    ship_steps(&writer, 2);
    (void)machine_await(&writer, has_expired_twice);
    MUST(machine_close(&writer));
    ck_assert_uint_eq(restored_steps(NULL), 5);
    (void)snprintf(key, sizeof key, "%s", memory_bucket_at(&test_bucket, "checkpoints/", 0)->key);
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    memory_bucket_remove(&test_bucket, key);
    (void)machine_await(&writer, has_a_checkpoint); /* a deleted one is replaced */
    MUST(machine_close(&writer));
    ck_assert_uint_eq(restored_steps(NULL), 5);
}
END_TEST

/* ---- commits over attached databases ------------------------------------------------------ */

#define ATTACHED_ID IO_DECISION_PREFIX "0123456789abcdef0123456789abcdef"

static void prepare_attached(sdb_db *db)
{
    const struct phase_request request = {.id = bytes_of_text(ATTACHED_ID), .participant = 1};
    struct txn_hook *hooks;
    sdb_keyspace *keyspace;
    sdb_txn *txn;

    MUST(sdb_keyspace_open(db, "attached", 0, &keyspace));
    MUST(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
    sdb_txn_set_durability(txn, SDB_DURABILITY_FULL);
    MUST(sdb_put(txn, keyspace, (sdb_slice){"k", 1}, (sdb_slice){"v", 1}));
    MUST(sdb__phase_prepare(txn, request, &hooks));
}

static void expect_attached_and_close(struct machine *host)
{
    sdb_prepared_info info = {.size = sizeof info};
    sdb_keyspace *keyspace;
    size_t size;
    char value;

    if (!host->db) MUST(sdb_open(host->path, &host->options, &host->db));
    MUST(sdb_keyspace_open(host->db, "attached", 0, &keyspace));
    MUST(sdb_get_copy(keyspace, (sdb_slice){"k", 1}, &value, 1, &size));
    ck_assert_int_eq(sdb_prepared_next(host->db, NULL, &info), SDB_END);
    MUST(machine_close(host));
}

START_TEST(writer_recovers_an_attached_commit)
{
    struct machine writer, decision, copy;
    FILE *file;

    machine_start(&writer, "a", SDB_ARCHIVE_WRITE);
    prepare_attached(writer.db);
    machine_init(&decision, ATTACHED_ID);
    file = fopen(decision.path, "w");
    ck_assert(file && fputs(ATTACHED_ID, file) >= 0 && fclose(file) == 0);
    machine_crash(&writer);
    MUST(machine_open(&writer, SDB_ARCHIVE_WRITE));
    expect_attached_and_close(&writer);
    ck_assert_int_eq(unlink(decision.path), 0);
    machine_init(&copy, "b");
    MUST(machine_restore(&copy, NULL));
    expect_attached_and_close(&copy);
}
END_TEST

START_TEST(checkpoint_during_an_attached_commit_rolls_forward)
{
    struct machine writer, copy, replica;

    machine_start(&writer, "a", SDB_ARCHIVE_WRITE);
    prepare_attached(writer.db);
    MUST(sdb_archive_checkpoint(writer.db));
    MUST(sdb_prepared_commit(writer.db, ATTACHED_ID));
    MUST(machine_close(&writer));
    machine_start(&replica, "c", SDB_ARCHIVE_FOLLOW);
    expect_attached_and_close(&replica);
    machine_init(&copy, "b");
    MUST(machine_restore(&copy, NULL));
    MUST(machine_open(&copy, SDB_ARCHIVE_TAKE_OVER));
    expect_attached_and_close(&copy);
}
END_TEST

START_TEST(backup_during_an_attached_commit_rolls_forward)
{
    struct machine writer, logs, backup, copy;
    const sdb_restore_options options = {.size = sizeof options, .archive_folder = logs.path};

    machine_init(&writer, "a");
    machine_init(&logs, "logs");
    machine_init(&backup, "backup");
    machine_init(&copy, "b");
    writer.options.archive_folder = logs.path;
    MUST(sdb_open(writer.path, &writer.options, &writer.db));
    prepare_attached(writer.db);
    MUST(sdb_backup(writer.db, backup.path, NULL, NULL));
    MUST(sdb_prepared_commit(writer.db, ATTACHED_ID));
    MUST(machine_close(&writer));
    MUST(sdb_restore(backup.path, copy.path, &options, NULL));
    expect_attached_and_close(&copy);
}
END_TEST

/* Deposes the writer's engine as a guest would. Its threads stay away until `control` is free. */
static struct archive *stop_writer(const struct machine *writer)
{
    struct archive *archive = (struct archive *)writer->db->shipper;

    for (;;) {
        (void)pthread_mutex_lock(&archive->control);
        archive->db->host->board->has_deposed = true;
        if (sdb__write_lease_revoke(archive->db->io->lease.state)) return archive;
        (void)pthread_mutex_unlock(&archive->control);
        sdb__clock_sleep_ns(SDB_MS_NS);
    }
}

static void start_shared_writer(struct machine *writer)
{
    machine_init(writer, "a");
    writer->options.flags = SDB_OPEN_SHARED;
    MUST(machine_open(writer, SDB_ARCHIVE_WRITE));
}

/* _i: whether the other process also has a log to hand on at a close. */
START_TEST(stopped_writer_is_deposed_and_ships_the_rest_later)
{
    struct machine writer, copy;
    struct archive *archive;
    sdb_db *other;

    start_shared_writer(&writer);
    MUST(sdb_open(writer.path, &writer.options, &other));
    for (unsigned round = 0; round < 3; round++) {
        add_steps(other, 2, round == 1 ? LARGE : 100);
        archive = stop_writer(&writer);
        add_steps(other, 3, 100);
        MUST(sdb_checkpoint(other));
        if (_i) MUST(sdb_close(other));
        if (_i) MUST(sdb_open(writer.path, &writer.options, &other));
        add_steps(other, 1, 100);
        (void)pthread_mutex_unlock(&archive->control);
        add_steps(other, 2, 100);
        add_steps(writer.db, 2, 100);
        MUST(sdb_archive_flush(writer.db, PATIENCE_MS));
        ck_assert_uint_eq(restored_steps(NULL), (uintmax_t)10 * (round + 1));
        ck_assert(!machine_status(&writer).has_gap);
    }
    archive = stop_writer(&writer);
    add_steps(other, 1, 100);
    (void)pthread_mutex_unlock(&archive->control);
    MUST(machine_close(&writer));
    sdb__clock_sleep_ns(2 * SDB_MS_NS); /* the owner looks for its shipper once a millisecond */
    EXPECT(try_step(other, 100), SDB_READONLY, "no process has that archive open");
    MUST(sdb_close(other));
    machine_init(&copy, "b");
    MUST(machine_restore(&copy, NULL));
    MUST(sdb_open(copy.path, NULL, &copy.db));
    ck_assert_uint_eq(steps_in(copy.db), 31);
    MUST(machine_close(&copy));
}
END_TEST

START_TEST(deposed_writer_finds_that_it_is_fenced)
{
    struct machine writer, standby;
    struct archive *archive;

    start_shared_writer(&writer);
    ship_steps(&writer, 2);
    archive = stop_writer(&writer);
    machine_start(&standby, "b", SDB_ARCHIVE_TAKE_OVER);
    ship_steps(&standby, 1);
    (void)pthread_mutex_unlock(&archive->control);
    (void)machine_await(&writer, is_fenced);
    EXPECT(try_step(writer.db, 100), SDB_READONLY, "fenced");
    MUST(machine_close(&writer));
    MUST(machine_close(&standby));
    ck_assert_uint_eq(restored_steps(NULL), 3);
}
END_TEST

void add_writer_tests(Suite *suite)
{
    TCase *shipping = archive_case(suite, "shipping"), *fencing = archive_case(suite, "fencing");
    TCase *attached = archive_case(suite, "attached");

    tcase_add_test(attached, writer_recovers_an_attached_commit);
    tcase_add_test(attached, checkpoint_during_an_attached_commit_rolls_forward);
    tcase_add_test(attached, backup_during_an_attached_commit_rolls_forward);
    tcase_add_test(shipping, close_flushes_and_reopen_continues);
    tcase_add_test(shipping, bulk_load_is_shipped);
    tcase_add_loop_test(shipping, stopped_writer_is_deposed_and_ships_the_rest_later, 0, 2);
    tcase_add_test(shipping, commits_go_on_during_an_outage_up_to_the_backlog);
    tcase_add_test(shipping, unshipped_commits_survive_a_close_and_a_crash);
    tcase_add_test(shipping, lost_reply_is_not_a_rival);
    tcase_add_test(shipping, lost_reply_between_uploads_is_not_a_rival);
    tcase_add_test(shipping, change_without_the_archive_starts_a_history);
    tcase_add_test(shipping, checkpoint_is_never_ahead_of_the_log);
    tcase_add_test(shipping, old_generations_expire_but_not_the_last);
    tcase_add_test(archive_case(suite, "random"), random_outages_and_crashes_leave_no_gap);
    tcase_add_test(fencing, only_a_file_that_continues_the_archive_may_write);
    tcase_add_test(fencing, store_that_ignores_create_only_is_refused);
    tcase_add_test(fencing, old_writer_is_fenced_however_long_it_was_away);
    tcase_add_test(fencing, deposed_writer_finds_that_it_is_fenced);
    tcase_add_test(fencing, restored_copy_writes_only_once_its_original_is_gone);
    tcase_add_test(fencing, two_writers_race_and_one_wins);
}
