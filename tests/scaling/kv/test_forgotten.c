/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_forgotten.c: a large transaction forgets the keys that it has created and
 * deleted, and no others. A queue in it costs the same at any length.
 */
#include <sdb/prepared.h>
#include <sdb/txn.h>

#include "engine/base/clock.h"
#include "index/kv/core/above.h"
#include "index/kv/txn/txn.h"
#include "index/model/model.h"
#include "tests/index/kv/kv_fixture.h"

enum { KEYS = 200, MARKS_MAX = 4, KEPT = 1024, CHURN = 60000 };
enum { TREE, UNREAD, LSM, KEYSPACES };

/* The value of each key; 0: it has none. */
struct contents {
    uint64_t values[KEYSPACES][KEYS];
};

static struct kv_ledger ledger;
static sdb_allocator allocator;
static sdb_options options;
static struct io *io;
static sdb_db *db;
static sdb_keyspace *keyspaces[KEYSPACES];

static void open_with(uint64_t txn_memory_bytes)
{
    options = kv_options(4096);
    allocator = kv_ledger_allocator(&ledger);
    options.allocator = &allocator;
    options.txn_memory_bytes = txn_memory_bytes;
    io = kv_disk(1);
    db = kv_open(io, &options);
    keyspaces[TREE] = kv_keyspace(db, "tree");
    keyspaces[UNREAD] = kv_keyspace(db, "unread");
    keyspaces[LSM] = kv_make(db, "lsm", SDB_ENGINE_LSM);
}

static void check_and_close(void)
{
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(io);
}

/* Valid until the next call. */
static sdb_slice key_of(uint64_t number)
{
    static uint64_t key;

    key = htobe64(number);
    return (sdb_slice){&key, sizeof key};
}

static uint64_t number_of(sdb_slice slice)
{
    return get_u64(slice.data);
}

static void put(sdb_txn *txn, int keyspace, uint64_t number, uint64_t value)
{
    MUST(sdb_put(txn, keyspaces[keyspace], key_of(number), (sdb_slice){&value, sizeof value}));
}

/* As with the entry of an index, nothing is read. */
static void del(sdb_txn *txn, int keyspace, uint64_t number)
{
    MUST(sdb__del_known(txn, keyspaces[keyspace], key_of(number)));
}

static uint64_t get(sdb_txn *txn, int keyspace, uint64_t number)
{
    sdb_slice value;
    const sdb_status status = sdb_get(txn, keyspaces[keyspace], key_of(number), &value);

    if (status == SDB_NOTFOUND) return 0;
    MUST(status);
    return number_of(value);
}

static uint64_t get_committed(int keyspace, uint64_t number)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);
    const uint64_t value = get(txn, keyspace, number);

    sdb_txn_abort(txn);
    return value;
}

static void churn(sdb_txn *txn, int keyspace, uint64_t first, uint64_t count)
{
    for (uint64_t i = first; i < first + count; i++) {
        put(txn, keyspace, i, 1);
        del(txn, keyspace, i);
    }
}

/* A transaction that has used up the deletions that are always kept. */
static sdb_txn *begin_forgetful(void)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    txn->writes.forgetting.kept = KEPT;
    return txn;
}

static uint64_t commit_and_count_log(sdb_txn *txn)
{
    const uint64_t before = kv_stats(db).log_body_bytes;

    OK(sdb_txn_commit(txn));
    return kv_stats(db).log_body_bytes - before;
}

/* ---- against a model ---------------------------------------------------------------------- */

static void expect_from(sdb_txn *txn, const struct contents *model, int keyspace, unsigned first,
                        unsigned count)
{
    sdb_slice key, value;
    sdb_cursor *cursor;

    MUST(sdb_cursor_open(txn, keyspaces[keyspace], NULL, &cursor));
    sdb_status status = sdb_cursor_seek(cursor, key_of(first), &key, &value);

    for (unsigned i = first; i < KEYS && count; i++) {
        if (!model->values[keyspace][i]) continue;
        if (status != SDB_OK || be64toh(number_of(key)) != i ||
            number_of(value) != model->values[keyspace][i])
            ck_abort_msg("the cursor did not return key %u of keyspace %d", i, keyspace);
        status = sdb_cursor_next(cursor, &key, &value);
        count--;
    }
    if (count && status != SDB_END) ck_abort_msg("keyspace %d has a key too many", keyspace);
    sdb_cursor_close(cursor);
}

static void change_randomly(sdb_txn *txn, struct contents *model, uint64_t *state, bool is_plain)
{
    const unsigned what = (unsigned)(random_next(state) % 1000);
    const unsigned number = (unsigned)(random_next(state) % (KEYS - 3));
    const int keyspace = (int)(random_next(state) % KEYSPACES);
    uint64_t *value = &model->values[keyspace][number];

    if (what < 3 && !is_plain) {
        const uint64_t lower = htobe64(number), upper = htobe64(number + 3);
        const sdb_range range = {.lower = &(sdb_slice){&lower, 8},
                                 .upper = &(sdb_slice){&upper, 8}};

        MUST(sdb_del_range(txn, keyspaces[keyspace], &range));
        memset(value, 0, 3 * sizeof *value);
    } else if (what < 20 && !is_plain) {
        MUST(sdb_merge(txn, keyspaces[keyspace], SDB_MERGE_ADD, key_of(number),
                       (sdb_slice){&(uint64_t){1}, sizeof(uint64_t)}));
        ++*value;
    } else if (what < 600) {
        put(txn, keyspace, number, *value = what + 1);
    }
    if (what >= 200 && what < 900) {
        del(txn, keyspace, number);
        *value = 0;
    } else if (what >= 900 && keyspace != UNREAD) {
        if (get(txn, keyspace, number) != *value) ck_abort_msg("key %u is wrong", number);
        expect_from(txn, model, keyspace, what % 2 ? number : 0, 2);
    }
}

START_TEST(random_changes_and_savepoints_match_a_model)
{
    static struct contents model, saved[MARKS_MAX];
    const bool spills = _i & 1, is_plain = _i & 2;
    uint64_t marks[MARKS_MAX], state = suite_seed("forgotten", (uint64_t)_i + 1);
    unsigned mark_count = 0;

    open_with(0);
    model = (struct contents){0};
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    for (unsigned i = 0; i < KEYSPACES * KEYS; i += 7)
        put(txn, (int)(i / KEYS), i % KEYS, model.values[i / KEYS][i % KEYS] = 1);
    OK(sdb_txn_commit(txn));
    txn = begin_forgetful();
    for (unsigned step = 0; step < 15000; step++) {
        const unsigned what = (unsigned)(random_next(&state) % 2000);

        if (what < 6 && mark_count < MARKS_MAX) {
            saved[mark_count] = model;
            MUST(sdb_savepoint_set(txn, &marks[mark_count++]));
        } else if (what < 8 && mark_count) {
            mark_count = 1 + step % mark_count;
            MUST(sdb_savepoint_rollback(txn, marks[mark_count - 1]));
            model = saved[mark_count - 1];
        } else if (what < 14 && mark_count) {
            sdb__savepoint_release(txn, marks[--mark_count]);
        } else if (what < 22) {
            MUST(sdb__writes_compact(&txn->writes));
        } else if (what < 30 && spills && txn->writes.count > txn->writes.spilled) {
            MUST(sdb__writes_spill(&txn->writes));
        } else {
            change_randomly(txn, &model, &state, is_plain);
        }
    }
    OK(sdb_txn_commit(txn));
    txn = kv_begin(db, SDB_TXN_READ);
    for (int i = 0; i < KEYSPACES; i++) expect_from(txn, &model, i, 0, KEYS + 1);
    sdb_txn_abort(txn);
    check_and_close();
}
END_TEST

/* ---- what is forgotten -------------------------------------------------------------------- */

/* In each keyspace, with or without a savepoint around all, and one for each statement. */
START_TEST(created_and_deleted_keys_take_bounded_memory)
{
    const bool has_outer = _i & 1, has_inner = _i & 2;
    const int keyspace = _i / 4;
    uint64_t outer, inner, memory_max = 0;

    open_with(0);
    put(NULL, keyspace, CHURN / 2, 1);
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    if (has_outer) OK(sdb_savepoint_set(txn, &outer));
    for (uint64_t i = 10; i < CHURN; i++) {
        if (has_inner) MUST(sdb_savepoint_set(txn, &inner));
        if (keyspace != UNREAD) (void)get(txn, keyspace, i - 10);
        del(txn, keyspace, i - 10);
        put(txn, keyspace, i, i);
        if (has_inner) sdb__savepoint_release(txn, inner);
        if (sdb__writes_memory(&txn->writes) > memory_max)
            memory_max = sdb__writes_memory(&txn->writes);
    }
    ck_assert_uint_lt(memory_max, (uint64_t)3 * MIB);
    ck_assert_uint_lt(commit_and_count_log(txn), (uint64_t)CHURN * 12 / 4);
    ck_assert_uint_eq(get_committed(keyspace, CHURN / 2), 0);
    ck_assert_uint_eq(get_committed(keyspace, CHURN - 1), CHURN - 1);
    check_and_close();
}
END_TEST

/* Nothing is read, and the deletions are a small part of the bytes. */
START_TEST(created_and_deleted_large_values_take_bounded_memory)
{
    static uint8_t value[200000];
    const size_t sizes[] = {500, 3000, 20000, sizeof value}, size = sizes[_i];
    uint64_t memory_max = 0;

    open_with(0);
    sdb_txn *txn = begin_forgetful();

    for (uint64_t i = 0; i < 100 * sizeof value / size * 3; i++) {
        MUST(sdb_put(txn, keyspaces[UNREAD], key_of(i), (sdb_slice){value, size}));
        del(txn, UNREAD, i);
        if (sdb__writes_memory(&txn->writes) > memory_max)
            memory_max = sdb__writes_memory(&txn->writes);
    }
    ck_assert_uint_lt(memory_max, (uint64_t)8 * MIB);
    ck_assert_uint_eq(kv_stats(db).spilled_bytes, 0);
    sdb_txn_abort(txn);
    check_and_close();
}
END_TEST

START_TEST(a_keyspace_that_the_transaction_created_forgets_too)
{
    open_with(0);
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_txn_keyspace_create(txn, "new", NULL, &keyspaces[TREE]));
    churn(txn, TREE, 0, CHURN);
    put(txn, TREE, 7, 7);
    ck_assert_uint_lt(commit_and_count_log(txn), (uint64_t)CHURN * 12 / 4);
    keyspaces[TREE] = kv_keyspace(db, "new");
    ck_assert_uint_eq(get_committed(TREE, 7), 7);
    check_and_close();
}
END_TEST

START_TEST(keys_that_were_spilled_are_forgotten_when_runs_merge)
{
    open_with((uint64_t)64 * KIB);
    sdb_txn *txn = begin_forgetful();

    for (uint64_t i = 0; i < 5000; i++) put(txn, TREE, i, 1);
    for (uint64_t i = 0; i < 5000; i++) del(txn, TREE, i);
    ck_assert_uint_gt(kv_stats(db).spilled_bytes, 0);
    ck_assert_uint_eq(commit_and_count_log(txn), BODY_HEAD + 12); /* the first key's deletion */
    check_and_close();
}
END_TEST

/* ---- what is kept ------------------------------------------------------------------------- */

static void spill(sdb_txn *txn)
{
    OK(sdb__writes_spill(&txn->writes));
}

/* The first put is in an older run, and hidden by a range while the newer runs are merged. */
START_TEST(a_deletion_still_hides_an_older_run_after_a_rollback)
{
    uint64_t mark;

    open_with(0);
    sdb_txn *txn = begin_forgetful();

    for (uint64_t i = 0; i < SPILL_FAN + 1; i++) {
        put(txn, TREE, i % SPILL_FAN, 1);
        if (i == SPILL_FAN) put(txn, TREE, 5, 2);
        spill(txn);
    }
    del(txn, TREE, 5);
    OK(sdb_savepoint_set(txn, &mark));
    OK(sdb_del_range(txn, keyspaces[TREE], NULL));
    for (uint64_t i = 1; i < SPILL_FAN; i++) {
        put(txn, UNREAD, i, 1);
        spill(txn);
    }
    ck_assert_uint_eq(txn->writes.spill->run_count, 2);
    OK(sdb_savepoint_rollback(txn, mark));
    ck_assert_uint_eq(get(txn, TREE, 5), 0);
    sdb_txn_abort(txn);
    check_and_close();
}
END_TEST

START_TEST(a_deletion_still_hides_a_value_too_large_to_hold_back)
{
    static uint8_t large[SPILL_LAST + 1];

    open_with(0);
    sdb_txn *txn = begin_forgetful();

    put(txn, TREE, 0, 1);
    OK(sdb_put(txn, keyspaces[TREE], key_of(1), (sdb_slice){large, sizeof large}));
    spill(txn);
    put(txn, TREE, 1, 1);
    spill(txn);
    del(txn, TREE, 1);
    OK(sdb_txn_commit(txn));
    IS(sdb_get_copy(keyspaces[TREE], key_of(1), NULL, 0, &(size_t){0}), SDB_NOTFOUND);
    check_and_close();
}
END_TEST

START_TEST(a_transaction_that_leaves_nothing_has_still_changed)
{
    uint64_t mark;

    open_with(0);
    sdb_txn *txn = begin_forgetful();

    churn(txn, TREE, 0, 100);
    (void)get(txn, TREE, 0);
    OK(sdb_savepoint_set(txn, &mark));
    OK(_i ? sdb__writes_spill(&txn->writes) : sdb__writes_compact(&txn->writes));
    OK(sdb_savepoint_rollback(txn, mark));
    ck_assert(sdb__txn_has_changed(txn));
    ck_assert_uint_eq(sdb__txn_written_bytes(txn), (uint64_t)100 * (20 + 12));
    ck_assert_uint_eq(commit_and_count_log(txn), BODY_HEAD + 12);
    check_and_close();
}
END_TEST

START_TEST(an_expired_value_is_still_deleted)
{
    open_with(0);
    sdb__db_set_clock(db, kv_tell_time);
    kv_clock_ms = 1000;
    OK(sdb_put_expiring(NULL, keyspaces[TREE], key_of(50), TEXT("old"), 2000));
    kv_clock_ms = 3000;
    sdb_txn *txn = begin_forgetful();

    churn(txn, TREE, 0, 100);
    OK(sdb__writes_compact(&txn->writes));
    ck_assert_uint_eq(txn->writes.count, 2);
    sdb_txn_abort(txn);
    check_and_close();
}
END_TEST

START_TEST(compaction_without_memory_loses_nothing)
{
    long left = 0;

    for (size_t count = SIZE_MAX; count != 2; left++) {
        open_with(0);
        put(NULL, TREE, 50, 1);
        sdb_txn *txn = begin_forgetful();

        churn(txn, TREE, 0, 100);
        ledger.left = left;
        ledger.once = _i;
        ASIDE(sdb__writes_compact(&txn->writes));
        ledger.left = -1;
        count = txn->writes.count;
        OK(sdb_txn_commit(txn));
        for (uint64_t i = 0; i < 100; i++) ck_assert_uint_eq(get_committed(TREE, i), 0);
        check_and_close();
    }
    ck_assert_int_gt(left, 4);
}
END_TEST

/* ---- other transactions ------------------------------------------------------------------- */

/* The other commit comes before or after the key is forgotten. */
START_TEST(a_forgotten_key_stays_as_another_transaction_has_put_it)
{
    const bool is_early = _i & 1, is_serializable = _i & 2;
    const int keyspace = _i & 4 ? LSM : TREE;
    const uint64_t number = (uint64_t)2 * KEPT;

    open_with(0);
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE | (is_serializable ? SDB_TXN_SERIALIZABLE : 0));

    if (is_early) put(NULL, keyspace, number, 7);
    churn(txn, keyspace, 0, CHURN);
    if (!is_early) put(NULL, keyspace, number, 7);
    IS(sdb_txn_commit(txn), is_serializable ? SDB_CONFLICT : SDB_OK);
    ck_assert_uint_eq(get_committed(keyspace, number), 7);
    check_and_close();
}
END_TEST

/* The key is one of few, or only deleted, or another transaction has deleted it, or on request. */
START_TEST(a_kept_deletion_still_conflicts)
{
    open_with(0);
    if (_i == 2) put(NULL, TREE, 1, 1);
    sdb_txn *txn = _i ? begin_forgetful() : kv_begin(db, SDB_TXN_WRITE);

    if (_i == 2) del(NULL, TREE, 1);
    if (_i == 3) sdb__txn_keep_deletions(txn);
    churn(txn, UNREAD, 0, KEPT - 1);
    if (_i == 1) del(txn, TREE, 1);
    else churn(txn, TREE, 1, 1);
    OK(sdb__writes_index_all(&txn->writes));
    OK(sdb__writes_compact(&txn->writes));
    ck_assert_uint_le(txn->writes.count, KEPT);
    if (_i != 2) put(NULL, TREE, 1, 7);
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
    check_and_close();
}
END_TEST

START_TEST(a_program_may_still_pass_the_retired_flag)
{
    sdb_txn *txn;

    open_with(0);
    IS(sdb_txn_begin(db, 1u << 3, &txn), SDB_INVALID);
    IS(sdb_txn_begin(db, SDB_TXN_WRITE | SDB_TXN_BATCH | 1u << 3, &txn), SDB_INVALID);
    txn = kv_begin(db, SDB_TXN_WRITE | 1u << 3);
    ck_assert_uint_eq(txn->flags, SDB_TXN_WRITE); /* an owner would refuse the bit */
    churn(txn, TREE, 0, CHURN);
    ck_assert_uint_lt(txn->writes.count, CHURN);
    OK(sdb_txn_commit(txn));
    check_and_close();
}
END_TEST

/* The other transaction commits before or after this one is prepared. */
START_TEST(a_prepared_transaction_leaves_a_forgotten_key_to_others)
{
    const bool is_early = _i > 0, is_serializable = _i == 2;
    const uint64_t number = (uint64_t)2 * KEPT;

    open_with(0);
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE | (is_serializable ? SDB_TXN_SERIALIZABLE : 0));

    churn(txn, TREE, 0, CHURN);
    put(txn, LSM, 1, 5);
    if (is_early) put(NULL, TREE, number, 7);
    if (is_serializable) {
        IS(sdb_txn_prepare(txn, "p"), SDB_CONFLICT);
    } else {
        OK(sdb_txn_prepare(txn, "p"));
        if (!is_early) put(NULL, TREE, number, 7);
        OK(sdb_prepared_commit(db, "p"));
        ck_assert_uint_eq(get_committed(LSM, 1), 5);
    }
    ck_assert_uint_eq(get_committed(TREE, number), 7);
    check_and_close();
}
END_TEST

START_TEST(a_lock_on_a_created_key_still_conflicts)
{
    open_with(0);
    sdb_txn *txn = begin_forgetful();

    churn(txn, TREE, 0, 100);
    OK(sdb__model_lock_key(txn, keyspaces[TREE], key_of(50)));
    OK(sdb__writes_compact(&txn->writes));
    put(NULL, TREE, 50, 7);
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
    check_and_close();
}
END_TEST

/* ---- queues ------------------------------------------------------------------------------- */

struct queue_cost {
    uint64_t file_bytes, search_bytes; /* for each item */
};

static void take_head(sdb_txn *txn, int keyspace, uint64_t number, bool deletes_range)
{
    sdb_cursor *cursor;
    sdb_slice key;

    MUST(sdb_cursor_open(txn, keyspaces[keyspace], NULL, &cursor));
    MUST(sdb_cursor_first(cursor, &key, NULL));
    if (be64toh(number_of(key)) != number) ck_abort_msg("the head is wrong");
    sdb_cursor_close(cursor);
    if (deletes_range)
        MUST(sdb_del_range(txn, keyspaces[keyspace], &(sdb_range){.prefix = key_of(number)}));
    else
        MUST(sdb_del(txn, keyspaces[keyspace], key_of(number)));
}

static uint64_t count_search_bytes(const struct spill *s)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < s->run_count; i++) bytes += s->runs[i].read_bytes;
    return bytes;
}

/* Two keyspaces alternate, as a table and its index do. */
static struct queue_cost run_queue(uint64_t length, bool deletes_ranges)
{
    uint64_t search_bytes = 0;

    open_with((uint64_t)128 * KIB);
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    for (uint64_t i = 0; i < 2 * length; i++) put(txn, (int)(i % 2), i / 2 * 2, 1);
    const uint64_t before = kv_stats(db).bytes_read;

    for (uint64_t i = 0; i < 2 * length; i++) {
        put(txn, (int)(i % 2), 2 * length + i / 2 * 2, 1);
        const uint64_t spilled = txn->writes.spilled;
        const uint64_t searched = count_search_bytes(txn->writes.spill);

        take_head(txn, (int)(i % 2), i / 2 * 2, deletes_ranges);
        if (spilled == txn->writes.spilled)
            search_bytes += count_search_bytes(txn->writes.spill) - searched;
    }
    const uint64_t file_bytes = kv_stats(db).bytes_read - before;

    sdb_txn_abort(txn);
    check_and_close();
    return (struct queue_cost){file_bytes / (2 * length), search_bytes / (2 * length)};
}

START_TEST(a_spilled_queue_costs_little_at_any_length)
{
    const struct queue_cost small = run_queue(1500, _i);
    const struct queue_cost large = run_queue(12000, _i);

    ck_assert_uint_lt(large.file_bytes, SPILL_FRESH / 4);
    ck_assert_uint_lt(large.search_bytes, 3 * small.search_bytes);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("forgotten");
    TCase *model = tcase_create("model"), *dropped = tcase_create("dropped");
    TCase *kept = tcase_create("kept"), *others = tcase_create("others");
    TCase *queues = tcase_create("queues");

    tcase_add_loop_test(model, random_changes_and_savepoints_match_a_model, 0, 24);
    suite_add_tcase(suite, model);
    tcase_add_loop_test(dropped, created_and_deleted_keys_take_bounded_memory, 0, 4 * KEYSPACES);
    tcase_add_loop_test(dropped, created_and_deleted_large_values_take_bounded_memory, 0, 4);
    tcase_add_test(dropped, a_keyspace_that_the_transaction_created_forgets_too);
    tcase_add_test(dropped, keys_that_were_spilled_are_forgotten_when_runs_merge);
    suite_add_tcase(suite, dropped);
    tcase_add_test(kept, a_deletion_still_hides_an_older_run_after_a_rollback);
    tcase_add_test(kept, a_deletion_still_hides_a_value_too_large_to_hold_back);
    tcase_add_loop_test(kept, a_transaction_that_leaves_nothing_has_still_changed, 0, 2);
    tcase_add_test(kept, an_expired_value_is_still_deleted);
    tcase_add_loop_test(kept, compaction_without_memory_loses_nothing, 0, 2);
    suite_add_tcase(suite, kept);
    tcase_add_loop_test(others, a_forgotten_key_stays_as_another_transaction_has_put_it, 0, 8);
    tcase_add_loop_test(others, a_kept_deletion_still_conflicts, 0, 4);
    tcase_add_test(others, a_program_may_still_pass_the_retired_flag);
    tcase_add_loop_test(others, a_prepared_transaction_leaves_a_forgotten_key_to_others, 0, 3);
    tcase_add_test(others, a_lock_on_a_created_key_still_conflicts);
    suite_add_tcase(suite, others);
    tcase_add_loop_test(queues, a_spilled_queue_costs_little_at_any_length, 0, 2);
    suite_add_tcase(suite, queues);
    return kv_main(suite);
}
