/* SPDX-License-Identifier: Apache-2.0 */
/* replication_snapshots.c: sending and installing snapshots, and following a plain log. */
#include <sdb/backup.h>
#include <sdb/monitor.h>
#include <sdb/txn.h>

#include "tests/index/replication/replication_fixture.h"
#include "wal/wal.h"

static struct group g;

static void set_up(void)
{
    group_open(&g);
}

static void tear_down(void)
{
    group_close(&g);
}

static void fill(sdb_db *db, const char *name, uint32_t first, uint32_t count)
{
    sdb_keyspace *keyspace = kv_keyspace(db, name);
    sdb_txn *txn = kv_begin(db, SDB_TXN_BATCH);
    uint8_t value[400];

    for (uint32_t i = first; i < first + count; i++) {
        kv_fill(value, sizeof value, i + first);
        MUST(sdb_put(txn, keyspace, (sdb_slice){&i, sizeof i}, (sdb_slice){value, sizeof value}));
    }
    OK(sdb_txn_commit(txn));
}

/* The follower has the first half of these changes. */
static void fall_behind(uint32_t count)
{
    sdb_db *db = g.leader->db;

    fill(db, "kept", 0, 100);
    fill(db, "dropped", 0, 10);
    fill(db, "again", 0, 10);
    member_apply(g.follower);
    OK(sdb_del_range(NULL, kv_keyspace(db, "kept"), NULL));
    fill(db, "kept", 50, count);
    OK(sdb_keyspace_drop(kv_keyspace(db, "dropped")));
    OK(sdb_keyspace_drop(kv_keyspace(db, "again")));
    (void)kv_make(db, "again", SDB_ENGINE_LSM);
    fill(db, "again", 5, 20);
}

START_TEST(readers_and_handles_outlast_an_install)
{
    sdb_db *db = g.follower->db;
    sdb_keyspace *kept, *dropped;
    uint64_t before[2];
    sdb_txn *reader;

    fall_behind(6000); /* twice the cache */
    kept = kv_keyspace(db, "kept");
    dropped = kv_keyspace(db, "dropped");
    reader = kv_begin(db, SDB_TXN_READ);
    before[0] = keyspace_digest(reader, kept);
    before[1] = keyspace_digest(reader, dropped);
    member_install(g.follower, g.leader);
    ck_assert_uint_eq(keyspace_digest(reader, kept), before[0]);
    ck_assert_uint_eq(keyspace_digest(reader, dropped), before[1]);
    sdb_txn_abort(reader);
    ck_assert_ptr_eq(kv_keyspace(db, "kept"), kept);
    ck_assert_uint_gt(kv_stats(db).spilled_bytes, 2 * (uint64_t)MIB);
    kv_put_text(kv_keyspace(g.leader->db, "again"), "after", "the snapshot");
    member_apply(g.follower);
    ck_assert_uint_eq(content_digest(db), content_digest(g.leader->db));
}
END_TEST

/* Returns true if the install has finished before the power failed. */
static bool install_until(uint64_t steps, uint64_t old, uint64_t new)
{
    struct member m = *g.follower;
    sdb_transfer *transfer;
    sdb_status status;

    OK(sdb__sim_clone(g.follower->io, UINT64_MAX, &m.io));
    member_open(&m);
    member_receive(&m, g.leader, &transfer);
    sdb__sim_power_off_at(m.io, sdb__sim_steps(m.io) + steps);
    status = sdb_transfer_install(transfer);
    sdb_transfer_close(transfer);
    member_crash(&m, steps % 2 ? UINT64_MAX : steps);
    ck_assert(status != SDB_OK || m.fed == g.last_index);
    ck_assert_uint_eq(content_digest(m.db), m.fed == g.last_index ? new : old);
    member_apply(&m);
    ck_assert_uint_eq(content_digest(m.db), new);
    kv_check_sound(m.db);
    member_close(&m);
    sdb__io_free(m.io);
    return status == SDB_OK;
}

START_TEST(an_install_is_atomic_across_a_crash)
{
    uint64_t steps = 1, old, new;

    fall_behind(200);
    old = content_digest(g.follower->db);
    new = content_digest(g.leader->db);
    while (!install_until(steps, old, new)) steps++;
    ck_assert_uint_gt(steps, 3);
}
END_TEST

START_TEST(a_transfer_resumes_and_detects_damage)
{
    struct member *m = g.follower;
    sdb_transfer *source, *transfer;
    sdb_transfer_info info;
    uint64_t at, old;
    uint8_t *bytes;
    size_t half;

    fall_behind(200);
    old = content_digest(m->db);
    OK(sdb_transfer_create(g.leader->replication, &info, &source));
    half = (size_t)info.bytes / 2;
    bytes = malloc(2 * half);
    OK(sdb_transfer_read(source, 0, bytes, 2 * half));
    IS(sdb_transfer_read(source, 1, bytes, 2 * half), SDB_INVALID);
    sdb_transfer_close(source);
    for (int is_damaged = 1; is_damaged >= 0; is_damaged--) {
        bytes[half] ^= 1;
        OK(sdb_transfer_receive(m->replication, info.id, info.bytes, &at, &transfer));
        OK(sdb_transfer_write(transfer, at, (sdb_slice){bytes, half}));
        IS(sdb_transfer_write(transfer, 0, (sdb_slice){bytes, half}), SDB_INVALID);
        IS(sdb_transfer_install(transfer), SDB_INVALID);
        sdb_transfer_close(transfer);
        member_close(m);
        member_open(m);
        OK(sdb_transfer_receive(m->replication, info.id, info.bytes, &at, &transfer));
        ck_assert_uint_eq(at, half);
        OK(sdb_transfer_write(transfer, at, (sdb_slice){bytes + half, half}));
        IS(sdb_transfer_install(transfer), is_damaged ? SDB_CORRUPT : SDB_OK);
        sdb_transfer_close(transfer);
        ck_assert_uint_eq(content_digest(m->db), is_damaged ? old : content_digest(g.leader->db));
    }
    free(bytes);
}
END_TEST

static sdb_status follow_part(void *context, const struct wal_part *part)
{
    return sdb_replication_apply_log(context, (sdb_slice){part->bytes, part->size}, part->first,
                                     part->last);
}

static void follow_log(sdb_db *source, uint64_t from_lsn)
{
    const char *const folders[2] = {source->wal_folder, NULL};
    struct wal_identity identity = {.log_id = source->log_id};
    struct wal_replay replay = {0};

    memcpy(identity.database_id, sdb__pager_superblock(source->pager)->database_id,
           sizeof identity.database_id);
    OK(sdb_sync(source));
    OK(sdb__wal_replay_parts(source->io, source->allocator, folders, &identity, from_lsn, 4096,
                             follow_part, NULL, g.follower->replication, &replay));
}

static sdb_status rotate_keyspace(sdb_txn *txn, void *keyspace)
{
    sdb_keyspace *fresh;
    sdb_status status = sdb_txn_keyspace_rename(txn, keyspace, "renamed", NULL);

    if (status == SDB_OK)
        status = sdb_txn_keyspace_create(txn, sdb_keyspace_name(keyspace), NULL, &fresh);
    return status == SDB_OK ? sdb_put(txn, fresh, TEXT("k"), TEXT("v")) : status;
}

static int count_reader(void *count, const sdb_open_reader *reader)
{
    *(uint64_t *)count += reader->commits_behind == 0;
    return 0;
}

START_TEST(members_are_measured_and_backed_up_but_refuse_a_rename)
{
    struct member *m = _i ? g.follower : g.leader;
    uint64_t bytes, readers = 0;
    sdb_db *copy;

    OK(sdb_backup_incremental(m->db, "copy.sdb", NULL, NULL, NULL));
    kv_put_text(kv_keyspace(g.leader->db, "a"), "key", "value");
    member_apply(g.follower);
    sdb_txn *txn = kv_begin(m->db, SDB_TXN_WRITE);

    SAYS(rotate_keyspace(txn, kv_keyspace(m->db, "a")), SDB_INVALID, "replicated");
    OK(sdb_readers_list(m->db, count_reader, &readers));
    sdb_txn_abort(txn);
    OK(sdb_size_approx(kv_keyspace(m->db, "a"), NULL, &bytes));
    ck_assert(readers == 1 && bytes == 8);
    OK(sdb_backup_incremental(m->db, "copy.sdb", NULL, NULL, NULL));
    OK(sdb__db_open(m->io, "copy.sdb", &m->options, &copy));
    ck_assert_uint_eq(content_digest(copy), content_digest(m->db));
    OK(sdb_close(copy));
}
END_TEST

/* The source becomes a primary before the backup, after it, or never. */
START_TEST(a_follower_applies_the_log_of_another_database)
{
    const sdb_replication_options options = {.size = sizeof options, .is_primary = 1};
    struct member *m = g.follower;
    sdb_replication *primary = NULL;
    sdb_db *source;
    uint64_t lsn;

    OK(sdb__db_open(m->io, "source.sdb", &m->options, &source));
    sdb__db_set_clock(source, kv_tell_time);
    fill(source, "dropped", 0, 10);
    fill(source, "kept", 0, 10);
    if (_i == 0) OK(sdb_replication_open(source, &options, &primary));
    OK(sdb_backup(source, "base.sdb", NULL, NULL));
    lsn = sdb__wal_end(source->wal);
    if (_i) IS(sdb_replication_install(m->replication, "base.sdb", 0), SDB_INVALID);
    OK(sdb_replication_install(m->replication, "base.sdb", SDB_INSTALL_LOG));
    if (_i == 1) OK(sdb_replication_open(source, &options, &primary));
    OK(sdb_keyspace_drop(kv_keyspace(source, "dropped")));
    fill(source, "new", 0, 300);
    OK(sdb_merge(NULL, kv_keyspace(source, "kept"), SDB_MERGE_APPEND, TEXT("k"), TEXT("a")));
    OK(sdb_merge(NULL, kv_keyspace(source, "kept"), SDB_MERGE_APPEND, TEXT("k"), TEXT("b")));
    IS(sdb_txn_run(source, SDB_TXN_WRITE, rotate_keyspace, kv_keyspace(source, "new"), 0),
       primary ? SDB_INVALID : SDB_OK);
    follow_log(source, lsn);
    ck_assert_uint_eq(member_info(m).applied.index, kv_stats(source).commit_sequence);
    lsn = sdb__wal_end(source->wal);
    OK(sdb_replication_sync(m->replication, NULL));
    member_close(m);
    member_open(m);
    fill(source, "new", 7, 3);
    follow_log(source, lsn);
    ck_assert_uint_eq(content_digest(m->db), content_digest(source));
    sdb_replication_close(primary);
    OK(sdb_close(source));
}
END_TEST

TCase *snapshot_cases(void)
{
    TCase *cases = tcase_create("snapshots");

    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, readers_and_handles_outlast_an_install);
    tcase_add_test(cases, an_install_is_atomic_across_a_crash);
    tcase_add_test(cases, a_transfer_resumes_and_detects_damage);
    tcase_add_loop_test(cases, a_follower_applies_the_log_of_another_database, 0, 3);
    tcase_add_loop_test(cases, members_are_measured_and_backed_up_but_refuse_a_rename, 0, 2);
    return cases;
}
