/* SPDX-License-Identifier: Apache-2.0 */
/* test_fork.c: a forked child cannot harm its parent's databases, and can open its own. */
#include <string.h>
#include <unistd.h>

#include <sdb/async.h>
#include <sdb/changes.h>
#include <sdb/id.h>
#include <sdb/load.h>
#include <sdb/sequence.h>
#include <sdb/snapshot.h>

#include "tests/safety/safety_fixture.h"

#define REFUSED(call) SAYS(call, SDB_INVALID, "fork()")

static struct {
    sdb_db *db, *view;
    sdb_keyspace *keyspace;
    sdb_txn *txn;
    sdb_cursor *cursor;
    sdb_changes *changes;
    sdb_get_queue *queue;
    sdb_sequence *sequence;
    sdb_load *load;
    uint64_t savepoint;
} parent;

static void use_the_objects(void)
{
    sdb_get_result result;
    sdb_committed commit;
    sdb_slice key, value;
    uint64_t number;
    unsigned count;

    REFUSED(sdb_get(parent.txn, parent.keyspace, TEXT("a"), &value));
    REFUSED(sdb_cursor_next(parent.cursor, &key, &value));
    REFUSED(sdb_savepoint_set(parent.txn, &number));
    REFUSED(sdb_savepoint_rollback(parent.txn, parent.savepoint));
    REFUSED(sdb_changes_next(parent.changes, 0, &commit));
    REFUSED(sdb_get_queue_wait(parent.queue, &result, 1, 1, &count));
    REFUSED(sdb_sequence_next(parent.sequence, &number));
    REFUSED(sdb_load_commit(parent.load));
    sdb_cursor_close(parent.cursor);
    REFUSED(sdb_txn_commit(parent.txn));
    sdb_changes_close(parent.changes);
    sdb_get_queue_close(parent.queue);
    sdb_sequence_close(parent.sequence);
}

static void use_everything(void)
{
    sdb_stats stats = {.size = sizeof stats};
    sdb_txn *txn;
    sdb_db *db;

    ck_assert(sdb_is_inherited(parent.db) && sdb_is_inherited(parent.view));
    REFUSED(sdb_put(NULL, parent.keyspace, TEXT("a"), TEXT("child")));
    REFUSED(sdb_txn_begin(parent.view, SDB_TXN_READ, &txn));
    REFUSED(sdb_keyspace_drop(parent.keyspace));
    REFUSED(sdb_checkpoint(parent.db));
    REFUSED(sdb_sync(parent.db));
    REFUSED(sdb_stat(parent.db, &stats));
    REFUSED(sdb_backup(parent.db, "copy.sdb", NULL, NULL));
    REFUSED(sdb_vacuum(parent.db, 0, NULL, NULL));
    use_the_objects();
    OK(sdb_close(parent.view));
    OK(sdb_close(parent.db));
    IS(sdb_open("a.sdb", NULL, &db), SDB_BUSY);
}

static void open_everything(void)
{
    uint64_t number;

    parent.db = safety_open("a.sdb", 0);
    parent.keyspace = kv_keyspace(parent.db, "k");
    safety_put(parent.db, "a", "parent");
    OK(sdb_snapshot_make(parent.db, "s"));
    OK(sdb_snapshot_open(parent.db, "s", &parent.view));
    OK(sdb_changes_open(parent.db, 0, 0, &parent.changes));
    OK(sdb_get_queue_open(parent.db, 4, &parent.queue));
    OK(sdb_sequence_open(parent.keyspace, TEXT("s"), 10, &parent.sequence));
    OK(sdb_sequence_next(parent.sequence, &number));
    OK(sdb_load_begin(kv_make(parent.db, "lsm", SDB_ENGINE_LSM), &parent.load));
    OK(sdb_load_put(parent.load, TEXT("a"), TEXT("b")));
    parent.txn = kv_begin(parent.db, SDB_TXN_WRITE);
    OK(sdb_savepoint_set(parent.txn, &parent.savepoint));
    OK(sdb_put(parent.txn, parent.keyspace, TEXT("b"), TEXT("pending")));
    OK(sdb_cursor_open(parent.txn, parent.keyspace, NULL, &parent.cursor));
}

START_TEST(inherited_objects_are_refused_without_taking_a_lock)
{
    pthread_mutex_t *locks[4];

    open_everything();
    locks[0] = &parent.db->checkpoint_lock;
    locks[1] = &parent.db->commit_lock;
    locks[2] = &parent.db->snapshot_lock;
    locks[3] = &parent.db->stream_lock;
    for (size_t i = 0; i < 4; i++) SYSTEM_OK(pthread_mutex_lock(locks[i]));
    safety_in_child(use_everything);
    for (size_t i = 0; i < 4; i++) SYSTEM_OK(pthread_mutex_unlock(locks[i]));
    ck_assert(!sdb_is_inherited(parent.db));
    sdb_cursor_close(parent.cursor);
    OK(sdb_txn_commit(parent.txn));
    OK(sdb_load_commit(parent.load));
    sdb_changes_close(parent.changes);
    sdb_get_queue_close(parent.queue);
    sdb_sequence_close(parent.sequence);
    OK(sdb_close(parent.view));
    safety_crash(parent.db);
    safety_expect("a.sdb", "a", "parent");
    safety_expect("a.sdb", "b", "pending");
}
END_TEST

static int parent_alive[2], results[2];

/* Leaves a child behind and dies with the database open, its log mapped and rings set up. */
static void die_before_the_child(void)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_db *db;
    char byte;

    options.durability = SDB_DURABILITY_NONE;
    OK(sdb_open("a.sdb", &options, &db));
    for (int i = 0; i < 10; i++) safety_put(db, "a", "parent");
    OK(sdb_checkpoint(db));
    safety_put(db, "a", "last");
    SYSTEM_OK(pipe(parent_alive));
    if (fork() != 0) return;
    SYSTEM_OK(close(parent_alive[1]));
    ck_assert_int_eq(read(parent_alive[0], &byte, 1), 0);
    db = safety_open("a.sdb", 0);
    safety_put(db, "b", "child");
    OK(sdb_close(db));
    ck_assert_int_eq(write(results[1], "y", 1), 1);
}

START_TEST(child_holds_no_lock_and_takes_over_from_a_dead_parent)
{
    char result;

    SYSTEM_OK(pipe(results));
    safety_in_child(die_before_the_child);
    SYSTEM_OK(close(results[1]));
    ck_assert_int_eq(read(results[0], &result, 1), 1);
    safety_expect("a.sdb", "a", "last");
    safety_expect("a.sdb", "b", "child");
}
END_TEST

static void change_the_copy(void)
{
    ck_assert(!sdb_is_inherited(parent.db));
    safety_put(parent.db, "a", "child");
    kv_expect(kv_keyspace(parent.db, "k"), "a", "child");
    OK(sdb_close(parent.db));
}

START_TEST(memory_database_is_copied)
{
    parent.db = safety_open(":memory:", 0);
    safety_put(parent.db, "a", "parent");
    safety_in_child(change_the_copy);
    kv_expect(kv_keyspace(parent.db, "k"), "a", "parent");
    OK(sdb_close(parent.db));
}
END_TEST

static sdb_ids *ids;

static void send_an_id(void)
{
    sdb_id id;

    sdb_uuid4_make(ids, &id);
    ck_assert_int_eq(write(results[1], &id, sizeof id), sizeof id);
}

START_TEST(child_does_not_repeat_its_parents_random_ids)
{
    sdb_id own, childs;

    SYSTEM_OK(pipe(results));
    OK(sdb_ids_new(NULL, 0, &ids));
    sdb_uuid4_make(ids, &own);
    safety_in_child(send_an_id);
    sdb_uuid4_make(ids, &own);
    ck_assert_int_eq(read(results[0], &childs, sizeof childs), sizeof childs);
    ck_assert_mem_ne(&own, &childs, sizeof own);
    sdb_ids_free(ids);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("fork");
    TCase *tests = safety_case(suite);

    tcase_add_test(tests, inherited_objects_are_refused_without_taking_a_lock);
    tcase_add_test(tests, child_holds_no_lock_and_takes_over_from_a_dead_parent);
    tcase_add_test(tests, memory_database_is_copied);
    tcase_add_test(tests, child_does_not_repeat_its_parents_random_ids);
    return kv_main(suite);
}
