/* SPDX-License-Identifier: Apache-2.0 */
/* test_multileader.c: what a sync makes of ordinary edits, by example and against a model. */
#include <sdb/load.h>

#include "engine/cluster/quorum/version_store.h"
#include "tests/services/replication/multileader/multileader_cases.h"

#define STATE_IS(copy, key, expected) ck_assert_str_eq(state_of(copy, key), expected)

static void resolve(int copy, const char *key, const char *value)
{
    const sdb_sibling choice = {text(value ? value : ""), .is_deleted = !value};

    wall_ms++;
    OK(sdb_multileader_resolve(&copies[copy], KEYSPACE, text(key), NULL, &choice));
}

static void enable_all(sdb_conflict_policy policy)
{
    for (int i = 0; i < COPIES; i++) OK(sdb_multileader_enable(&copies[i], KEYSPACE, policy));
}

START_TEST(edits_of_a_copied_file_replace_what_it_was_copied_with)
{
    fill(A, "old", 2, text("1"));
    OK(sdb_multileader_enable(&copies[A], KEYSPACE, SDB_POLICY_SIBLINGS + (unsigned)_i % 2));
    fill(A, "new", 4, text("1"));
    copy_file(A, B, _i / 2);
    edit(B, "old0", NULL);
    edit(B, "new0", NULL);
    edit(B, "new1", "b");
    edit(A, "new2", "a");
    const sdb_multileader_stats stats = sync_copies(A, B);

    ck_assert(stats.updated_a == 3 && stats.updated_b == 1 && !stats.had_no_history);
    STATE_IS(A, "old0", "-");
    STATE_IS(A, "new0", "-");
    STATE_IS(A, "new1", "b");
    STATE_IS(B, "new2", "a");
    ck_assert_uint_eq(sync_copies(A, B).updated_b, 0);
}
END_TEST

START_TEST(copies_without_history_lose_no_value)
{
    fill(A, "k", 3, text("1"));
    copy_file(A, B, false);
    edit(B, "k0", NULL);
    edit(B, "k1", "2");
    OK(sdb_multileader_enable(&copies[A], KEYSPACE, SDB_POLICY_LAST_WRITER));
    const sdb_multileader_stats stats = sync_copies(A, B);

    ck_assert(stats.had_no_history && stats.conflicts == 1 && stats.updated_b == 2);
    STATE_IS(B, "k0", "1");
    edit(B, "k1", "3");
    ck_assert_uint_eq(sync_copies(A, B).conflicts, 0);
}
END_TEST

START_TEST(a_slow_clock_still_overwrites_what_it_has_seen)
{
    enable_all(SDB_POLICY_LAST_WRITER);
    edit(A, "k", "first");
    sync_copies(A, B);
    wall_ms -= 86400000;
    edit(B, "k", "second");
    sync_copies(A, B);
    STATE_IS(A, "k", "second");
}
END_TEST

START_TEST(only_resolve_removes_a_hidden_sibling)
{
    const sdb_sibling choice = {.is_deleted = true};

    enable_all(SDB_POLICY_SIBLINGS);
    edit(A, "k", "a");
    edit(B, "k", "b");
    edit(C, "k", NULL);
    sync_copies(B, C);
    sync_copies(A, B);
    STATE_IS(A, "k", "b a -");
    edit(A, "k", "a2");
    sync_copies(A, B);
    STATE_IS(B, "k", "a2 a -");
    EXPECT(SDB_CONSTRAINT, sdb_multileader_resolve(&copies[B], KEYSPACE, text("k"), "00", &choice));
    resolve(B, "k", "all");
    EXPECT(SDB_NOTFOUND, sdb_multileader_resolve(&copies[B], KEYSPACE, text("k"), NULL, &choice));
    sync_copies(C, B);
    sync_copies(C, A);
    STATE_IS(A, "k", "all");
}
END_TEST

static void increment(sdb_txn *txn, int copy, int64_t amount)
{
    OK(sdb_crdt_update_key(txn, data_of(copy), text("n"), SDB_CRDT_PN_COUNTER, 0,
                           SDB_CRDT_UPDATE(SDB_CRDT_INCREMENT, .amount = amount)));
}

START_TEST(crdt_updates_of_all_copies_add_up)
{
    sdb_txn *first, *second;
    sdb_crdt *counter;
    char state[512];
    int64_t sum;
    size_t size;

    enable_all(SDB_POLICY_CRDT);
    increment(NULL, A, 1);
    copy_file(A, B, false);
    copy_file(A, C, true);
    wall_ms -= 5000;
    increment(NULL, B, 10);
    increment(NULL, C, 100);
    OK(sdb_txn_begin(copies[A].db, SDB_TXN_WRITE, &first));
    OK(sdb_txn_begin(copies[A].db, SDB_TXN_WRITE, &second));
    increment(first, A, 1000);
    increment(second, A, 10000);
    OK(sdb_txn_commit(second));
    sync_copies(A, B);
    OK(sdb_txn_commit(first));
    sync_copies(B, C);
    ck_assert_uint_eq(sync_copies(C, A).conflicts, 0);
    OK(sdb_get_copy(data_of(C), text("n"), state, sizeof state, &size));
    OK(sdb_crdt_decode((sdb_slice){state, size}, 0, NULL, &counter));
    OK(sdb_crdt_counter(counter, NULL, &sum));
    sdb_crdt_free(counter);
    ck_assert_int_eq(sum, 11111);
    edit(A, "n", "not a CRDT");
    EXPECT(SDB_INVALID, sdb_multileader_sync(&copies[A], &copies[B], KEYSPACE, NULL, NULL));
    edit(A, "n", NULL);
    sync_copies(A, B);
    STATE_IS(B, "n", "-");
}
END_TEST

START_TEST(bulk_loads_range_deletes_and_expiry_are_synced)
{
    sdb_keyspace_options options = SDB_KEYSPACE_OPTIONS_INIT;
    sdb_keyspace *keyspace;
    sdb_load *load;

    options.engine = SDB_ENGINE_LSM;
    OK(sdb_keyspace_make(copies[A].db, KEYSPACE, &options, &keyspace));
    enable_all(SDB_POLICY_LAST_WRITER);
    OK(sdb_load_begin(keyspace, &load));
    OK(sdb_load_put(load, text(""), text("loaded")));
    OK(sdb_load_commit(load));
    fill(A, "r", 3, text("1"));
    OK(sdb_put_expiring(NULL, keyspace, text("t0"), text("1"), wall_ms + 100));
    OK(sdb_put_expiring(NULL, keyspace, text("t1"), text("1"), wall_ms + 100));
    sync_copies(A, B);
    edit(B, "r0", "before");
    wall_ms++;
    OK(sdb_del_range(NULL, keyspace, &(sdb_range){.prefix = text("r")}));
    edit(B, "r1", "after");
    edit(B, "t1", "renewed");
    wall_ms += 100;
    STATE_IS(B, "t0", "-");
    ck_assert_uint_eq(sync_copies(A, B).updated_b, 2);
    STATE_IS(B, "", "loaded");
    STATE_IS(B, "r0", "-");
    STATE_IS(A, "r1", "after");
    STATE_IS(A, "t1", "renewed");
}
END_TEST

/* Each range delete is a new actor. */
START_TEST(a_copy_older_than_the_history_gets_a_sibling_that_can_be_resolved)
{
    enable_all(SDB_POLICY_SIBLINGS);
    edit(C, "k", "ancient");
    sync_copies(A, C);
    for (int i = 0; i < 2 * HISTORY_MAX; i++) {
        OK(sdb_del_range(NULL, data_of(A), NULL));
        sync_copies(A, B);
        edit(A, "k", "recent");
        ck_assert_uint_eq(sync_copies(A, B).conflicts, 0);
    }
    sync_copies(A, C);
    STATE_IS(C, "k", "recent ancient");
    resolve(A, "k", "final");
    ck_assert_uint_eq(sync_copies(A, C).conflicts, 0);
}
END_TEST

static sdb_status count_conflict(void *count, sdb_slice key, const sdb_siblings *siblings)
{
    ++*(unsigned *)count;
    return sdb_multileader_resolve(&copies[A], KEYSPACE, key, siblings->context, siblings->items);
}

START_TEST(traffic_follows_the_difference_across_batches)
{
    static char large[BATCH_BYTES / 2];
    const unsigned count = suite_count(BATCH_KEYS + 500, 100000);
    unsigned conflicts = 0;

    enable_all(SDB_POLICY_SIBLINGS);
    fill(A, "k", count, text("value"));
    fill(B, "large", 5, (sdb_slice){large, sizeof large});
    ck_assert_uint_eq(sync_copies(A, B).updated_b, count);
    ck_assert_uint_lt(sync_copies(A, B).bytes, 400);
    fill(B, "k", 10, text("b"));
    ck_assert_uint_lt(sync_copies(A, B).bytes, 10000);
    fill(A, "k", BATCH_NODES + 9, text("a"));
    fill(B, "k", BATCH_NODES + 9, text("b"));
    sync_copies(A, B);
    OK(sdb_multileader_conflicts(&copies[A], KEYSPACE, text(""), count_conflict, &conflicts));
    ck_assert_uint_eq(conflicts, BATCH_NODES + 9);
    ck_assert_uint_eq(sync_copies(B, A).conflicts, 0);
    ck_assert_uint_lt(sync_copies(A, B).bytes, 400);
}
END_TEST

/* ---- a model with complete causal histories ----------------------------------------------- */

enum { MODEL_KEYS = 3, WRITES_MAX = 64 };

/* Bit i stands for write i of the key, whose value is "<i>". */
struct key_model {
    char name[16];
    unsigned writes;
    uint64_t deletes, known[COPIES], replaced[COPIES];
};

static void check_key(const struct key_model *key, int copy, sdb_conflict_policy policy)
{
    uint64_t expected = key->known[copy] & ~key->replaced[copy], found = 0;
    const char *state = state_of(copy, key->name);

    while (policy == SDB_POLICY_LAST_WRITER && expected & (expected - 1)) expected &= expected - 1;
    for (const char *at = strchr(state, '<'); at; at = strchr(at + 1, '<'))
        found |= UINT64_C(1) << strtoul(at + 1, NULL, 10);
    ck_assert_uint_eq(found, expected & ~key->deletes);
    ck_assert_int_eq(strchr(state, '-') != NULL, !expected || expected & key->deletes);
}

static void write_key(struct key_model *key, int copy, bool is_delete)
{
    char value[16];

    if (key->writes == WRITES_MAX) return;
    (void)snprintf(value, sizeof value, "<%u>", key->writes);
    (strchr(state_of(copy, key->name), ' ') ? resolve : edit)(copy, key->name,
                                                              is_delete ? NULL : value);
    key->replaced[copy] = key->known[copy];
    key->known[copy] |= UINT64_C(1) << key->writes;
    key->deletes |= (uint64_t)is_delete << key->writes++;
}

static void random_step(struct key_model *keys, sdb_conflict_policy policy, uint64_t *random)
{
    const int a = (int)random_below(random, COPIES);
    const int b = (a + 1 + (int)random_below(random, COPIES - 1)) % COPIES;
    const uint64_t action = random_below(random, 40);
    const bool is_copy = action == 1 || action == 2;

    if (action == 0) reopen(a);
    if (action > 10) write_key(&keys[action % MODEL_KEYS], a, !random_below(random, 4));
    if (action == 0 || action > 10) return;
    if (is_copy)
        copy_file(a, b, action == 1);
    else
        sync_copies(a, b);
    for (struct key_model *key = keys; key < keys + MODEL_KEYS; key++) {
        if (is_copy) key->known[b] = key->replaced[b] = 0;
        key->known[a] = key->known[b] |= key->known[a];
        key->replaced[a] = key->replaced[b] |= key->replaced[a];
        check_key(key, a, policy);
        check_key(key, b, policy);
    }
}

START_TEST(random_edits_copies_and_syncs_match_the_model)
{
    uint64_t random = suite_seed("sync model", 1) + (uint64_t)_i;

    enable_all((sdb_conflict_policy)_i);
    for (unsigned round = 0; round < suite_count(1, 20); round++) {
        struct key_model keys[MODEL_KEYS] = {0};

        for (int i = 0; i < MODEL_KEYS; i++)
            (void)snprintf(keys[i].name, sizeof keys[i].name, "%u.%c", round, 'a' + i);
        for (int step = 0; step < 250; step++) random_step(keys, (sdb_conflict_policy)_i, &random);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("multileader");

    add_fault_cases(suite);
    if (suite_is_quick_tsan()) return suite_run(suite);
    TCase *edits = add_sync_case(suite, "edits");

    tcase_add_loop_test(edits, edits_of_a_copied_file_replace_what_it_was_copied_with, 0, 4);
    tcase_add_test(edits, copies_without_history_lose_no_value);
    tcase_add_test(edits, a_slow_clock_still_overwrites_what_it_has_seen);
    tcase_add_test(edits, only_resolve_removes_a_hidden_sibling);
    tcase_add_test(edits, crdt_updates_of_all_copies_add_up);
    tcase_add_test(edits, bulk_loads_range_deletes_and_expiry_are_synced);
    tcase_add_test(edits, a_copy_older_than_the_history_gets_a_sibling_that_can_be_resolved);
    tcase_add_test(edits, traffic_follows_the_difference_across_batches);
    tcase_add_loop_test(add_sync_case(suite, "model"),
                        random_edits_copies_and_syncs_match_the_model, SDB_POLICY_SIBLINGS,
                        SDB_POLICY_CRDT);
    add_quorum_cases(suite);
    return suite_run(suite);
}
