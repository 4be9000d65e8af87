/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_replication_passing.c: small commits beside a large replicated one.
 *
 * An old snapshot makes the large commit allocate a version for each key. The test's allocator
 * holds it there unless a commit wants to pass, so that the order of events does not depend on
 * timing.
 */
#include <sched.h>
#include <sys/prctl.h>

#include "engine/base/clock.h"
#include "index/kv/extras/long_commit.h"
#include "index/kv/read/loop_read.h"
#include "index/kv/replication/replication_background.h"
#include "index/kv/txn/large_commit.h"
#include "index/kv/txn/loop_commit.h"
#include "tests/index/replication/replication_fixture.h"

enum { KEYS = 2 * LARGE_COMMIT_OPS, NAME_BYTES = 16 };
enum variant { IN_MEMORY, SPILLED, RANGE, IN_PIECES, VARIANTS };
enum fault { NO_FAULT, FAILS_AT_ONCE, FAILS_WHEN_PUBLISHED };

#define INSIDE_KEY "k001000"

static struct group group;
static struct scene {
    struct member *held; /* whose large commit is held */
    sdb_keyspace *big, *small; /* of the leader */
    sdb_txn *old, *large;
    atomic_bool is_held, is_free;
    _Atomic enum fault fault;
    sdb_status outcome;
} scene;
static sdb_allocator plain, holding;

static bool is_large_committer(void)
{
    static _Thread_local char name[NAME_BYTES];

    if (!name[0]) (void)prctl(PR_GET_NAME, name);
    return strcmp(name, "sdb-large-apply") == 0;
}

static void *resize(void *context, void *memory, size_t size)
{
    if (!memory && is_large_committer()) {
        const struct unapplied *u = &scene.held->db->unapplied;

        while (!scene.is_free && u->spans && !u->borrowers) {
            scene.is_held = true;
            (void)sched_yield();
        }
        if (scene.fault == FAILS_AT_ONCE || (scene.fault && u->commit)) return NULL;
    }
    return plain.resize(context, memory, size);
}

static sdb_txn *begin_large(void)
{
    sdb_txn *txn = kv_begin(group.leader->db, SDB_TXN_WRITE);
    char key[NAME_BYTES];

    for (unsigned i = 0; i < KEYS; i++) {
        (void)snprintf(key, sizeof key, "k%06u", i * 7919 % KEYS);
        MUST(sdb_put(txn, scene.big, kv_slice(key), TEXT("a value of the large commit")));
    }
    return txn;
}

static void reopen_member(struct member *m, enum variant variant, uint64_t log_limit_bytes)
{
    member_close(m);
    m->options.cache_bytes = UINT64_C(16) * MIB;
    m->options.version_bytes = UINT64_C(256) * MIB;
    m->options.log_limit_bytes = log_limit_bytes;
    m->options.checkpoint_bytes = log_limit_bytes / 2;
    m->options.txn_memory_bytes = variant == IN_MEMORY ? 64 * MIB : 256 * KIB;
    member_open(m);
}

static void forward_entry(void *unused, const sdb_applied_entry *applied)
{
    (void)unused;
    group_append(&group, applied->position.term, applied->entry);
}

static void start_leading(sdb_replication_role role, enum variant variant)
{
    OK(sdb_replication_lead(group.leader->replication, role, group.term));
    if (role == SDB_ROLE_PRIMARY)
        OK(sdb_replication_observe(group.leader->replication, forward_entry, NULL, NULL));
    group_use_pieces(&group, variant == IN_PIECES ? 64 * KIB : 0);
    scene.big = kv_keyspace(group.leader->db, "big");
    scene.small = kv_keyspace(group.leader->db, "small");
    group.leader->db->unapplied.has_several_writers = true;
}

static void open_scene(sdb_replication_role role, enum variant variant)
{
    static struct kv_ledger ledger = {.left = -1};

    holding = plain = kv_ledger_allocator(&ledger);
    holding.resize = resize;
    memset(&scene, 0, sizeof scene);
    group_open(&group);
    scene.held = role == SDB_ROLE_FOLLOWER ? group.follower : group.leader;
    scene.held->options.flags &= ~(unsigned)SDB_OPEN_NO_THREADS;
    scene.held->options.allocator = &holding;
    for (size_t i = 0; i < MEMBERS; i++)
        reopen_member(&group.members[i], variant, UINT64_C(64) * MIB);
    start_leading(role == SDB_ROLE_PRIMARY ? role : SDB_ROLE_LEADER, variant);
    scene.large = begin_large();
    if (variant == RANGE) {
        OK(sdb_txn_commit(scene.large));
        scene.large = kv_begin(group.leader->db, SDB_TXN_WRITE);
        OK(sdb_del_range(scene.large, scene.big, &(sdb_range){.prefix = TEXT("k")}));
    }
    member_apply(group.follower);
    scene.old = kv_begin(scene.held->db, SDB_TXN_READ);
    sdb__replication_use_background(scene.held->replication);
}

static uint64_t count_keys(sdb_db *db)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    uint64_t count = 0;

    OK(sdb_count(txn, kv_keyspace(db, "big"), &(sdb_range){.prefix = TEXT("k")}, &count));
    sdb_txn_abort(txn);
    return count;
}

/* Both members have the same content and history, also after recovery from their logs. */
static void close_scene(uint64_t keys)
{
    sdb_position position;

    scene.is_free = true;
    sdb_txn_abort(scene.old);
    member_apply(group.follower);
    const uint64_t digest = content_digest(group.leader->db);
    const uint64_t checksum = member_info(group.leader).checksum;

    for (struct member *m = group.members; m < group.members + MEMBERS; m++) {
        ck_assert_uint_eq(count_keys(m->db), keys);
        OK(sdb_replication_sync(m->replication, &position));
        member_crash(m, 0);
        ck_assert_uint_eq(content_digest(m->db), digest);
        ck_assert_uint_eq(member_info(m).checksum, checksum);
        kv_check_sound(m->db);
        m->fed = group.last_index;
    }
    group_close(&group);
}

static void write_beside(void)
{
    kv_put_text(scene.small, "s", "another keyspace");
    kv_put_text(scene.big, "a", "before the span");
}

static void assert_unapplied(void)
{
    ck_assert_uint_ne(scene.held->db->unapplied.commit, 0);
}

static sdb_txn *begin_inside(void)
{
    sdb_txn *txn = kv_begin(group.leader->db, SDB_TXN_BATCH);

    OK(sdb_put(txn, scene.big, TEXT(INSIDE_KEY), TEXT("later")));
    return txn;
}

static void *commit_large(void *unused)
{
    sdb__thread_introduce("sdb-large-apply", false);
    MUST(sdb_txn_commit(scene.large));
    return unused;
}

static void *release_for_waiter(void *unused)
{
    while (!scene.held->db->commits_waiting) (void)sched_yield();
    scene.is_free = true;
    return unused;
}

/* The large commit is held until this write waits for it. */
static void write_inside(void)
{
    pthread_t thread;

    ck_assert_int_eq(pthread_create(&thread, NULL, release_for_waiter, NULL), 0);
    OK(sdb_txn_commit(begin_inside()));
    member_apply(group.follower);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert_uint_eq(scene.held->db->unapplied.commit, 0);
    kv_expect(kv_keyspace(scene.held->db, "big"), INSIDE_KEY, "later");
}

START_TEST(small_commits_pass_on_a_primary)
{
    pthread_t thread;
    bool is_blocked;

    open_scene(SDB_ROLE_PRIMARY, _i);
    ck_assert_int_eq(pthread_create(&thread, NULL, commit_large, NULL), 0);
    while (!scene.is_held) (void)sched_yield();
    write_beside();
    IS(sdb__commit_unless_blocked(begin_inside(), &is_blocked), SDB_BUSY);
    ck_assert(is_blocked);
    assert_unapplied();
    write_inside();
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    close_scene(_i == RANGE ? 1 : KEYS);
}
END_TEST

START_TEST(entries_pass_on_a_leader_and_on_a_follower)
{
    const enum variant variant = _i % VARIANTS;

    open_scene(_i < VARIANTS ? SDB_ROLE_LEADER : SDB_ROLE_FOLLOWER, variant);
    OK(sdb_txn_commit(scene.large));
    write_beside();
    member_apply(group.follower);
    assert_unapplied();
    ck_assert_uint_eq(member_info(scene.held).applied.index, group.last_index);
    write_inside();
    kv_expect_in(scene.old, kv_keyspace(scene.held->db, "big"), INSIDE_KEY,
                 variant == RANGE ? "a value of the large commit" : NULL);
    close_scene(variant == RANGE ? 1 : KEYS);
}
END_TEST

START_TEST(an_estimate_includes_an_acknowledged_commit)
{
    struct no_wait attempt;
    uint64_t count = 0;

    open_scene(SDB_ROLE_LEADER, _i);
    OK(sdb_txn_commit(scene.large));
    sdb__loop_read_begin(group.leader->db, &attempt, 1);
    IS(sdb_count_approx(scene.big, NULL, &count), SDB_BUSY);
    ck_assert(sdb__loop_read_end());
    scene.is_free = true;
    OK(sdb_count_approx(scene.big, NULL, &count));
    ck_assert_uint_gt(count, KEYS / 2);
    close_scene(KEYS);
}
END_TEST

static void note_outcome(void *unused, sdb_status status)
{
    (void)unused;
    scene.outcome = status;
}

START_TEST(a_write_in_the_span_of_a_pending_commit_is_not_proposed)
{
    struct no_wait attempt;
    sdb_txn *txn;

    open_scene(SDB_ROLE_LEADER, _i);
    scene.outcome = sdb_txn_commit_async(scene.large, note_outcome, NULL);
    IS(scene.outcome, SDB_END);
    txn = begin_inside();
    sdb__loop_read_begin(group.leader->db, &attempt, 1);
    attempt.covers_commit = true;
    IS(sdb_txn_commit_async(txn, note_outcome, NULL), SDB_BUSY);
    ck_assert(sdb__loop_read_end());
    /* A transaction that can wait does so, and has no conflict with a key that is only nearby. */
    scene.is_free = true;
    txn = kv_begin(group.leader->db, SDB_TXN_WRITE);
    OK(sdb_put(txn, scene.big, TEXT(INSIDE_KEY "x"), TEXT("later")));
    OK(sdb_txn_commit(txn));
    OK(scene.outcome);
    close_scene(KEYS + 1);
}
END_TEST

static sdb_status apply_last_entry(void)
{
    member_apply_to(group.follower, group.last_index - 1);
    return sdb_replication_apply(group.follower->replication,
                                 (sdb_position){group.term, group.last_index},
                                 group.log[group.last_index].bytes);
}

START_TEST(an_apply_that_fails_before_it_is_logged_can_be_repeated)
{
    open_scene(SDB_ROLE_FOLLOWER, _i);
    OK(sdb_txn_commit(scene.large));
    scene.fault = FAILS_AT_ONCE;
    IS(apply_last_entry(), SDB_NOMEM);
    ck_assert_uint_eq(count_keys(group.follower->db), _i == RANGE ? KEYS : 0);
    scene.fault = NO_FAULT;
    close_scene(_i == RANGE ? 0 : KEYS);
}
END_TEST

START_TEST(a_later_failure_disables_the_handle_and_loses_nothing)
{
    sdb_position position;

    open_scene(SDB_ROLE_FOLLOWER, _i);
    OK(sdb_txn_commit(scene.large));
    write_beside();
    member_apply(group.follower);
    OK(sdb_replication_sync(group.follower->replication, &position));
    scene.fault = FAILS_WHEN_PUBLISHED;
    scene.is_free = true;
    while (sdb__replication_is_in_background(group.follower->replication)) (void)sched_yield();
    SAYS(sdb__db_alive(group.follower->db), SDB_IO, "out of memory");
    IS(apply_last_entry(), SDB_IO);
    sdb_txn_abort(scene.old);
    scene.old = NULL;
    member_crash(group.follower, 0);
    ck_assert_uint_eq(group.follower->fed, position.index);
    close_scene(_i == RANGE ? 0 : KEYS);
}
END_TEST

static void *release_after_a_while(void *unused)
{
    sdb__clock_sleep_ns(200 * SDB_MS_NS); /* time for a call that wrongly does not wait */
    scene.is_free = true;
    return unused;
}

/* The snapshot undoes the large commit, so it equals the follower's content before that. */
START_TEST(a_snapshot_is_compared_with_all_of_a_large_commit)
{
    pthread_t thread;

    open_scene(SDB_ROLE_FOLLOWER, IN_MEMORY);
    OK(sdb_txn_commit(scene.large));
    member_apply(group.follower);
    assert_unapplied();
    OK(sdb_del_range(NULL, scene.big, NULL));
    ck_assert_int_eq(pthread_create(&thread, NULL, release_after_a_while, NULL), 0);
    member_install(group.follower, group.leader);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    close_scene(0);
}
END_TEST

/* A server confirms the reads of an empty batch only if its event loop commits it. */
START_TEST(a_spill_that_was_rolled_back_is_not_slow_to_encode)
{
    uint64_t savepoint;
    sdb_txn *txn;

    group_open(&group);
    scene.big = kv_keyspace(group.leader->db, "big");
    txn = kv_begin(group.leader->db, SDB_TXN_WRITE);
    OK(sdb_savepoint_set(txn, &savepoint));
    for (uint32_t i = 0; i < LARGE_COMMIT_OPS / 2; i++)
        MUST(sdb_put(txn, scene.big, (sdb_slice){&i, sizeof i}, TEXT("a value")));
    ck_assert(sdb__txn_is_slow_to_encode(txn));
    OK(sdb_savepoint_rollback(txn, savepoint));
    ck_assert(!sdb__txn_is_slow_to_encode(txn));
    sdb_txn_abort(txn);
    group_close(&group);
}
END_TEST

/* The log has segments of 512 KiB, and no checkpoint takes its place. */
START_TEST(a_staged_commit_is_recovered_with_its_position)
{
    sdb_db *db;

    memset(&scene, 0, sizeof scene);
    group_open(&group);
    reopen_member(group.leader, IN_PIECES, UINT64_C(2) * MIB);
    db = group.leader->db;
    db->options.log_limit_bytes = db->options.checkpoint_bytes = UINT64_C(64) * MIB;
    start_leading(_i ? SDB_ROLE_LEADER : SDB_ROLE_PRIMARY, IN_PIECES);
    scene.large = begin_large();
    write_beside();
    sdb_txn_set_durability(scene.large, SDB_DURABILITY_NONE);
    OK(sdb_txn_commit(scene.large));
    ck_assert_uint_eq(sdb__wal_durable(db->wal), sdb__wal_end(db->wal)); /* only staging syncs */
    write_beside();
    close_scene(KEYS);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("replication passing");
    const struct {
        const char *name;
        const TTest *test;
        int count;
    } cases[] = {{"primary", small_commits_pass_on_a_primary, IN_PIECES},
                 {"members", entries_pass_on_a_leader_and_on_a_follower, 2 * VARIANTS},
                 {"estimate", an_estimate_includes_an_acknowledged_commit, 1},
                 {"pending", a_write_in_the_span_of_a_pending_commit_is_not_proposed, RANGE},
                 {"repeated", an_apply_that_fails_before_it_is_logged_can_be_repeated, VARIANTS},
                 {"failed", a_later_failure_disables_the_handle_and_loses_nothing, VARIANTS},
                 {"snapshot", a_snapshot_is_compared_with_all_of_a_large_commit, 1},
                 {"empty", a_spill_that_was_rolled_back_is_not_slow_to_encode, 1},
                 {"staged", a_staged_commit_is_recovered_with_its_position, 2}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        TCase *tcase = tcase_create(cases[i].name);

        tcase_set_timeout(tcase, 120);
        tcase_add_loop_test(tcase, cases[i].test, 0, cases[i].count);
        suite_add_tcase(suite, tcase);
    }
    return kv_main(suite);
}
