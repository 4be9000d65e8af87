/* SPDX-License-Identifier: Apache-2.0 */
/* test_replication_large.c: reads and failures while a member applies a large commit. */
#include "tests/index/kv/slow_commit.h"
#include "tests/index/replication/replication_fixture.h"

enum { KEYS = 2 * LARGE_COMMIT_OPS, NAME_BYTES = 16 };
enum variant { IN_MEMORY, SPILLED, RANGE, IN_PIECES, VARIANTS };

#define FIRST_KEY "k000000"

static struct group group;
static struct scene {
    struct member *held; /* whose large commit is slowed */
    sdb_keyspace *big;   /* of the leader */
    sdb_txn *old, *large;
    pthread_t thread;
    sdb_status status;
    atomic_bool lacks_memory; /* under commit_lock */
} scene;

/* Not every platform knows the owner of a mutex. */
static bool holds(pthread_mutex_t *mutex)
{
    return sdb__mutex_may_be_held(mutex) &&
           (pthread_mutex_trylock(mutex) != 0 || pthread_mutex_unlock(mutex) != 0);
}

static void *resize(void *context, void *memory, size_t size)
{
    if (!memory && scene.lacks_memory && holds(&scene.held->db->commit_lock)) return NULL;
    return slow_resize(context, memory, size);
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
}

static void open_scene(sdb_replication_role role, enum variant variant)
{
    static const sdb_allocator allocator = {.resize = resize};

    memset(&scene, 0, sizeof scene);
    group_open(&group);
    scene.held = role == SDB_ROLE_FOLLOWER ? group.follower : group.leader;
    scene.held->options.allocator = &allocator;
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
    if (variant == RANGE) scene.old = kv_begin(scene.held->db, SDB_TXN_READ);
    db_expect_readers(scene.held->db);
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

static sdb_status apply_last_entry(void)
{
    return sdb_replication_apply(group.follower->replication,
                                 (sdb_position){group.term, group.last_index},
                                 group.log[group.last_index].bytes);
}

/* A follower gets all but the last entry. */
static void prepare_follower(void)
{
    OK(sdb_txn_commit(scene.large));
    member_apply_to(group.follower, group.last_index - 1);
}

static void *commit_large(void *unused)
{
    scene.status = scene.held == group.follower ? apply_last_entry() : sdb_txn_commit(scene.large);
    return unused;
}

static void start_large_commit(void)
{
    if (scene.held == group.follower) prepare_follower();
    slow_arm(scene.held->db);
    ck_assert_int_eq(pthread_create(&scene.thread, NULL, commit_large, NULL), 0);
    slow_await();
}

START_TEST(reads_do_not_wait_in_any_role)
{
    static const sdb_replication_role roles[] = {SDB_ROLE_LEADER, SDB_ROLE_FOLLOWER,
                                                 SDB_ROLE_PRIMARY};
    const enum variant variant = (enum variant)(_i % VARIANTS);

    open_scene(roles[_i / VARIANTS], variant);
    start_large_commit();
    kv_expect(kv_keyspace(scene.held->db, "big"), FIRST_KEY,
              variant == RANGE ? "a value of the large commit" : NULL);
    slow_release();
    ck_assert_int_eq(pthread_join(scene.thread, NULL), 0);
    OK(scene.status);
    if (scene.held == group.follower) group.follower->fed = group.last_index;
    close_scene(variant == RANGE ? 0 : KEYS);
}
END_TEST

START_TEST(an_apply_that_fails_before_it_is_logged_can_be_repeated)
{
    open_scene(SDB_ROLE_FOLLOWER, (enum variant)_i);
    prepare_follower();
    scene.lacks_memory = true;
    IS(apply_last_entry(), SDB_NOMEM);
    scene.lacks_memory = false;
    ck_assert_uint_eq(count_keys(group.follower->db), _i == RANGE ? KEYS : 0);
    close_scene(_i == RANGE ? 0 : KEYS);
}
END_TEST

START_TEST(a_later_failure_disables_the_handle_and_loses_nothing)
{
    open_scene(SDB_ROLE_FOLLOWER, (enum variant)_i);
    start_large_commit();
    slow.lacks_memory = true;
    ck_assert_int_eq(pthread_join(scene.thread, NULL), 0);
    slow_release();
    IS(scene.status, SDB_IO);
    SAYS(sdb__db_alive(group.follower->db), SDB_NOMEM, "out of memory");
    sdb_txn_abort(scene.old);
    scene.old = NULL;
    member_crash(group.follower, 0);
    close_scene(_i == RANGE ? 0 : KEYS);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("large replicated commits");
    const struct {
        const char *name;
        const TTest *test;
        int count;
    } cases[] = {{"readers", reads_do_not_wait_in_any_role, 2 * VARIANTS + IN_PIECES},
                 {"repeated", an_apply_that_fails_before_it_is_logged_can_be_repeated, VARIANTS},
                 {"failed", a_later_failure_disables_the_handle_and_loses_nothing, VARIANTS}};

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        TCase *tcase = tcase_create(cases[i].name);

        tcase_set_timeout(tcase, 120);
        tcase_add_loop_test(tcase, cases[i].test, 0, cases[i].count);
        suite_add_tcase(suite, tcase);
    }
    return kv_main(suite);
}
