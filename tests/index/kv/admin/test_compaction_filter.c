/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_compaction_filter.c: the rules of a pass, without threads. A filter that commits a write of
 * its own stands for a concurrent writer. Loop tests run on a B+tree and on an LSM keyspace.
 */
#include <sdb/spatial.h>
#include <sdb/txn.h>

#include "tests/index/kv/admin/filter_fixture.h"
#include "tests/index/replication/replication_fixture.h"

enum { ENTRIES = 3000, ENGINES = 2 };

static struct io *disk;
static sdb_options options;
static sdb_db *db;
static sdb_keyspace *data;

static void open_disk(void)
{
    disk = kv_disk(1);
    options = kv_options(4096);
    options.lsm_memory_bytes = UINT64_C(16) * KIB;
    db = kv_open(disk, &options);
}

static void close_disk(void)
{
    kv_check_sound(db);
    OK(sdb_close(db));
    sdb__io_free(disk);
}

static void create_data(int engine, unsigned count, sdb_compaction_filter_fn fn, void *context)
{
    data = kv_make(db, "data", engine);
    put_entries(data, count);
    OK(sdb_compaction_filter_set(data, fn, context, NULL));
}

static sdb_status run_pass(void)
{
    return sdb_compaction_filter_run(data, NULL, NULL, NULL);
}

/* ---- decisions ---------------------------------------------------------------------------- */

START_TEST(a_pass_keeps_removes_and_changes)
{
    atomic_uint calls = 0;

    create_data(_i, ENTRIES, obey_value, &calls);
    OK(sdb_compact(data, 0, NULL, NULL));
    ck_assert_uint_eq(calls, 0);
    OK(run_pass());
    const sdb_compaction_filter_stats stats = filter_stats(data);

    ck_assert_uint_eq(calls, ENTRIES);
    ck_assert_uint_eq(stats.passes, 1);
    ck_assert_uint_eq(stats.kept, ENTRIES / 3);
    ck_assert_uint_eq(stats.removed, ENTRIES / 3);
    ck_assert_uint_eq(stats.changed, ENTRIES / 3);
    ck_assert_uint_eq(stats.skipped + stats.conflicts + stats.errors, 0);
    db = kv_lose_power(disk, &options, db);
    data = kv_keyspace(db, "data");
    expect_entries(data, 0, ENTRIES, values_after);
    SAYS(run_pass(), SDB_NOTFOUND, "has no compaction filter");
}
END_TEST

START_TEST(a_pass_stays_within_its_range)
{
    const sdb_slice lower = TEXT("00100"), upper = TEXT("02500");

    create_data(_i, ENTRIES, obey_value, NULL);
    OK(sdb_compaction_filter_run(data, &(sdb_range){.lower = &lower, .upper = &upper}, NULL, NULL));
    OK(sdb_compaction_filter_run(data, &(sdb_range){.prefix = TEXT("029")}, NULL, NULL));
    OK(sdb_compaction_filter_run(data, &(sdb_range){.prefix = TEXT("none")}, NULL, NULL));
    expect_entries(data, 0, 100, values_before);
    expect_entries(data, 100, 2500, values_after);
    expect_entries(data, 2500, 2900, values_before);
    expect_entries(data, 2900, ENTRIES, values_after);
}
END_TEST

static sdb_status halve_value(void *context, sdb_txn *txn, sdb_slice key, sdb_slice value,
                              sdb_compaction_decision *decision)
{
    (void)context;
    (void)txn;
    (void)key;
    return sdb_compaction_change(decision, (sdb_slice){value.data, value.size / 2});
}

START_TEST(extreme_keys_and_large_values_are_filtered)
{
    static uint8_t bytes[3 * MIB];
    const sdb_slice keys[] = {{NULL, 0}, {bytes, SDB_KEY_MAX - 1}, {bytes, SDB_KEY_MAX}};
    sdb_slice value;

    create_data(_i, 0, halve_value, NULL);
    kv_fill(bytes, sizeof bytes, 3);
    for (size_t i = 0; i < 3; i++)
        OK(sdb_put(NULL, data, keys[i], (sdb_slice){bytes, sizeof bytes}));
    OK(run_pass());
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    for (size_t i = 0; i < 3; i++) {
        OK(sdb_get(txn, data, keys[i], &value));
        ck_assert_uint_eq(value.size, sizeof bytes / 2);
        ck_assert(memcmp(value.data, bytes, value.size) == 0);
    }
    sdb_txn_abort(txn);
}
END_TEST

START_TEST(an_equal_value_is_not_written)
{
    create_data(_i, 0, halve_value, NULL);
    kv_put_text(data, "empty", "");
    const uint64_t commits = kv_stats(db).commits;

    OK(run_pass());
    ck_assert_uint_eq(filter_stats(data).kept, 1);
    ck_assert_uint_eq(kv_stats(db).commits, commits);
}
END_TEST

START_TEST(a_changed_value_keeps_its_expiry)
{
    atomic_uint calls = 0;
    uint64_t expiry_ms;

    kv_clock_ms = 1000;
    sdb__db_set_clock(db, kv_tell_time);
    create_data(_i, 0, obey_value, &calls);
    OK(sdb_keyspace_set_ttl(data, 50));
    OK(sdb_put_expiring(NULL, data, TEXT("expired"), TEXT("change"), 1500));
    OK(sdb_put_expiring(NULL, data, TEXT("later"), TEXT("change"), 9000));
    OK(sdb_put_expiring(NULL, data, TEXT("never"), TEXT("change"), 0));
    kv_clock_ms = 2000;
    OK(run_pass());
    ck_assert_uint_eq(calls, 2);
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    kv_expect_in(txn, data, "later", "changed");
    OK(sdb_expiry_get(txn, data, TEXT("later"), &expiry_ms));
    ck_assert_uint_eq(expiry_ms, 9000);
    OK(sdb_expiry_get(txn, data, TEXT("never"), &expiry_ms));
    ck_assert_uint_eq(expiry_ms, 0);
    sdb_txn_abort(txn);
}
END_TEST

/* ---- concurrent writers ------------------------------------------------------------------- */

/* While the filter decides on `trigger`, the key `target` is set, for `times` times. */
struct interference {
    const char *trigger, *target, *value;
    unsigned times;
};

/* It also keeps an entry for which the key "pin" + its key exists. */
static sdb_status interfere(void *context, sdb_txn *txn, sdb_slice key, sdb_slice value,
                            sdb_compaction_decision *decision)
{
    struct interference *with = context;
    char pin[32];
    sdb_slice unused;

    (void)snprintf(pin, sizeof pin, "pin%.*s", (int)key.size, (const char *)key.data);
    const sdb_status status = sdb_get(txn, data, kv_slice(pin), &unused);

    if (with->times && kv_is(key, with->trigger)) {
        with->times--;
        kv_put_text(data, with->target, with->value);
    }
    return status == SDB_NOTFOUND ? obey_value(NULL, txn, key, value, decision) : status;
}

START_TEST(a_value_written_after_the_decision_stays)
{
    struct interference with = {"00100", "00100", "new", 1};

    create_data(_i, ENTRIES, interfere, &with);
    OK(run_pass());
    kv_expect(data, "00100", "new");
    expect_entries(data, 0, 100, values_after);
    expect_entries(data, 101, ENTRIES, values_after);
    ck_assert_uint_eq(filter_stats(data).conflicts, 1);
    ck_assert_uint_eq(filter_stats(data).removed, ENTRIES / 3 - 1);
}
END_TEST

START_TEST(a_decision_falls_with_a_key_that_it_has_read)
{
    struct interference with = {"00100", "pin00100", "", 1};

    create_data(_i, 300, interfere, &with);
    OK(run_pass());
    kv_expect(data, "00100", "remove");
    expect_entries(data, 101, 300, values_after);
}
END_TEST

START_TEST(a_write_to_a_kept_entry_is_no_conflict)
{
    struct interference with = {"00100", "00099", "keep", 1};

    create_data(_i, 300, interfere, &with);
    OK(run_pass());
    ck_assert_uint_eq(with.times, 0);
    ck_assert_uint_eq(filter_stats(data).conflicts, 0);
}
END_TEST

START_TEST(only_a_contended_entry_is_skipped)
{
    struct interference with = {"00100", "00100", "remove", UINT32_MAX};

    create_data(_i, 300, interfere, &with);
    OK(run_pass());
    ck_assert_uint_eq(filter_stats(data).skipped, 1);
    expect_entries(data, 0, 100, values_after);
    kv_expect(data, "00100", "remove");
    expect_entries(data, 101, 300, values_after);
    with.times = 0;
    OK(run_pass());
    kv_expect(data, "00100", NULL);
}
END_TEST

static int append_entry(void *context, uint64_t done, uint64_t total)
{
    unsigned *next = context;
    const struct numbered_key key = key_of((*next)++);

    (void)done;
    (void)total;
    kv_put_text(data, key.text, "remove");
    return 0;
}

START_TEST(a_pass_ends_at_the_last_key_of_its_start)
{
    unsigned next = ENTRIES;

    create_data(_i, ENTRIES, obey_value, NULL);
    OK(sdb_compaction_filter_run(data, NULL, append_entry, &next));
    ck_assert_uint_gt(next, ENTRIES + 1);
    ck_assert_uint_eq(filter_stats(data).removed, ENTRIES / 3);
}
END_TEST

/* ---- snapshots, streams and replicas ------------------------------------------------------ */

START_TEST(snapshots_keep_the_old_entries)
{
    sdb_db *named;

    create_data(_i, ENTRIES, obey_value, NULL);
    OK(sdb_snapshot_make(db, "before"));
    sdb_txn *reader = kv_begin(db, SDB_TXN_READ);

    OK(run_pass());
    OK(sdb_compact(data, 0, NULL, NULL));
    expect_entries_in(reader, data, 0, ENTRIES, values_before);
    sdb_txn_abort(reader);
    OK(sdb_snapshot_open(db, "before", &named));
    expect_entries(kv_keyspace(named, "data"), 0, ENTRIES, values_before);
    SAYS(sdb_compaction_filter_set(kv_keyspace(named, "data"), obey_value, NULL, NULL),
         SDB_READONLY, "read-only");
    OK(sdb_close(named));
    expect_entries(data, 0, ENTRIES, values_after);
}
END_TEST

START_TEST(a_change_stream_has_every_decision)
{
    sdb_changes *stream;
    sdb_committed commit;
    unsigned number = 0;

    create_data(_i, ENTRIES, obey_value, NULL);
    OK(sdb_changes_open(db, 0, UINT64_MAX, &stream));
    OK(run_pass());
    while (sdb_changes_next(stream, 0, &commit) == SDB_OK) {
        for (size_t i = 0; i < commit.count; i++) {
            const sdb_change *change = &commit.changes[i];

            number += number % 3 == 2 ? 2 : 1;
            const struct numbered_key key = key_of(number);

            ck_assert(kv_is(change->key, key.text));
            ck_assert_int_eq(change->kind, number % 3 == 1 ? SDB_CHANGE_DEL : SDB_CHANGE_PUT);
            ck_assert(kv_is(change->value, number % 3 == 1 ? "" : "changed"));
        }
    }
    ck_assert_uint_eq(number, ENTRIES - 1);
    sdb_changes_close(stream);
}
END_TEST

START_TEST(only_the_leader_filters_and_the_follower_gets_the_result)
{
    atomic_uint calls = 0;
    struct group g;

    group_open(&g);
    sdb_keyspace *first = kv_make(g.leader->db, "data", _i);

    member_apply(g.follower);
    sdb_keyspace *second = kv_keyspace(g.follower->db, "data");

    OK(sdb_compaction_filter_set(first, obey_value, &calls, NULL));
    OK(sdb_compaction_filter_set(second, obey_value, &calls, NULL));
    for (unsigned term = 0; term < 2; term++) {
        sdb_keyspace *leading = term ? second : first, *following = term ? first : second;

        put_entries(leading, ENTRIES);
        member_apply(g.follower);
        calls = 0;
        IS(sdb_compaction_filter_run(following, NULL, NULL, NULL), SDB_READONLY);
        ck_assert_uint_eq(calls, 0);
        OK(sdb_compaction_filter_run(leading, NULL, NULL, NULL));
        member_apply(g.follower);
        expect_entries(following, 0, ENTRIES, values_after);
        ck_assert_uint_eq(content_digest(g.leader->db), content_digest(g.follower->db));
        group_switch(&g);
    }
    group_close(&g);
}
END_TEST

/* ---- failures ----------------------------------------------------------------------------- */

/* The filtered entries must be a prefix. Returns their number. */
static unsigned expect_filtered_prefix(void)
{
    uint64_t left;
    sdb_txn *txn = kv_begin(db, SDB_TXN_READ);

    OK(sdb_count(txn, data, NULL, &left));
    sdb_txn_abort(txn);
    const unsigned end = 3 * (ENTRIES - (unsigned)left);

    /* A batch may have ended between the removal and the change of a triple. */
    expect_entries(data, 0, end ? end - 1 : 0, values_after);
    expect_entries(data, end, ENTRIES, values_before);
    return end;
}

START_TEST(a_power_failure_leaves_whole_batches)
{
    bool has_seen_part = false;
    sdb_status status = SDB_IO;

    create_data(_i, 0, obey_value, NULL);
    for (uint64_t steps = 1; status != SDB_OK; steps += 1 + steps / 8) {
        put_entries(data, ENTRIES);
        OK(sdb_compaction_filter_set(data, obey_value, NULL, NULL));
        sdb__sim_power_off_at(disk, sdb__sim_steps(disk) + steps);
        status = run_pass();
        OK(sdb__sim_restart(disk, steps));
        (void)!sdb_close(db);
        db = kv_open(disk, &options);
        data = kv_keyspace(db, "data");
        const unsigned end = expect_filtered_prefix();

        ck_assert(status != SDB_OK || end == ENTRIES);
        has_seen_part |= end > 0 && end < ENTRIES;
    }
    ck_assert(has_seen_part);
}
END_TEST

START_TEST(a_pass_can_be_repeated_after_a_full_disk)
{
    create_data(_i, ENTRIES, obey_value, NULL);
    db = kv_reopen(disk, &options, db);
    data = kv_keyspace(db, "data");
    OK(sdb_compaction_filter_set(data, obey_value, NULL, NULL));
    sdb__sim_set_faults(disk, &(struct sim_faults){.full = 65536});
    IS(run_pass(), SDB_FULL);
    ck_assert_uint_eq(filter_stats(data).errors, 1);
    ck_assert_uint_lt(expect_filtered_prefix(), ENTRIES);
    sdb__sim_set_faults(disk, &(struct sim_faults){0});
    OK(run_pass());
    expect_entries(data, 0, ENTRIES, values_after);
}
END_TEST

START_TEST(each_allocation_may_fail)
{
    static struct kv_ledger ledger;
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options counted = options;
    sdb_status status = SDB_NOMEM;

    ledger.left = -1;
    counted.allocator = &allocator;
    put_entries(kv_make(db, "data", _i), 6);
    for (long left = 0; status != SDB_OK; left++) {
        db = kv_reopen(disk, &counted, db);
        data = kv_keyspace(db, "data");
        ledger.left = left;
        status = sdb_compaction_filter_set(data, obey_value, NULL, NULL);
        if (status == SDB_OK) status = run_pass();
        ledger.left = -1;
        ck_assert_msg(status == SDB_OK || status == SDB_NOMEM || db->dead, "%s", sdb_errmsg());
        (void)!sdb_close(db);
        ck_assert_int_eq(ledger.out, 0);
        db = kv_open(disk, &options);
    }
    expect_entries(kv_keyspace(db, "data"), 0, 6, values_after);
}
END_TEST

enum misuse { RETURNS_ERROR, RETURNS_NOTFOUND, WRITES, ABORTS, CALLS_FILTERS, MISUSES };

static sdb_status misbehave(void *context, sdb_txn *txn, sdb_slice key, sdb_slice value,
                            sdb_compaction_decision *decision)
{
    (void)value;
    sdb_compaction_remove(decision);
    switch (*(const enum misuse *)context) {
    case RETURNS_ERROR: return SDB_CORRUPT;
    case RETURNS_NOTFOUND: return SDB_NOTFOUND;
    case WRITES: return sdb_put(txn, data, key, TEXT("own"));
    case ABORTS: sdb_txn_abort(txn); return SDB_OK;
    default: break;
    }
    SAYS(sdb_compaction_filter_set(data, obey_value, NULL, NULL), SDB_INVALID, "must not call");
    SAYS(sdb_compaction_filter_clear(data), SDB_INVALID, "must not call");
    SAYS(run_pass(), SDB_INVALID, "must not call");
    IS(sdb_close(db), SDB_BUSY);
    IS(sdb_compaction_change(decision, (sdb_slice){NULL, 1}), SDB_INVALID);
    return sdb_compaction_change(decision, (sdb_slice){"", (size_t)SDB_VALUE_MAX + 1});
}

START_TEST(a_failing_filter_changes_nothing)
{
    static const struct {
        sdb_status status;
        const char *words;
    } results[MISUSES] = {{SDB_CORRUPT, "filter of keyspace \"data\" returned"},
                          {SDB_INVALID, "NOTFOUND"},
                          {SDB_INVALID, "may only read"},
                          {SDB_INVALID, "may only read"},
                          {SDB_LIMIT, "returned"}};
    enum misuse misuse = (enum misuse)_i;

    create_data(SDB_ENGINE_BTREE, 6, misbehave, &misuse);
    SAYS(run_pass(), results[_i].status, results[_i].words);
    expect_entries(data, 0, 6, values_before);
}
END_TEST

static sdb_status drop_own_keyspace(void *context, sdb_txn *txn, sdb_slice key, sdb_slice value,
                                    sdb_compaction_decision *decision)
{
    SAYS(sdb_keyspace_drop(kv_keyspace(db, "other")), SDB_INVALID, "has another filter");
    OK(sdb_keyspace_drop(data));
    return obey_value(context, txn, key, value, decision);
}

START_TEST(a_filter_may_drop_its_keyspace)
{
    sdb_compaction_filter_options manual = SDB_COMPACTION_FILTER_OPTIONS_INIT;

    manual.flags = SDB_COMPACTION_FILTER_MANUAL;
    create_data(_i, 6, drop_own_keyspace, NULL);
    OK(sdb_compaction_filter_set(kv_keyspace(db, "other"), obey_value, NULL, &manual));
    ck_assert_int_ne(run_pass(), SDB_OK);
    SAYS(run_pass(), SDB_NOTFOUND, "has no compaction filter");
    OK(sdb_compaction_filter_clear(data));
}
END_TEST

START_TEST(bad_keyspaces_and_options_are_refused)
{
    sdb_compaction_filter_options o = {0};
    sdb_spatial *index;
    sdb_keyspace *provisional;

    create_data(SDB_ENGINE_BTREE, 0, obey_value, NULL);
    SAYS(sdb_compaction_filter_set(data, obey_value, NULL, &o), SDB_INVALID, "size");
    o = (sdb_compaction_filter_options){.size = sizeof o, .flags = 2};
    SAYS(sdb_compaction_filter_set(data, obey_value, NULL, &o), SDB_INVALID, "flags");
    IS(sdb_compaction_filter_set(data, NULL, NULL, NULL), SDB_INVALID);
    IS(sdb_compaction_filter_stat(data, &(sdb_compaction_filter_stats){0}), SDB_INVALID);
    OK(run_pass());
    SAYS(sdb_compaction_filter_set(kv_keyspace(db, "sql/7/t"), obey_value, NULL, NULL), SDB_INVALID,
         "belongs to SQL");
    OK(sdb_spatial_open(db, "places", NULL, &index));
    SAYS(sdb_compaction_filter_set(kv_keyspace(db, "places"), obey_value, NULL, NULL), SDB_INVALID,
         "data model");
    sdb_spatial_close(index);
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

    OK(sdb_txn_keyspace_create(txn, "new", NULL, &provisional));
    IS(sdb_compaction_filter_set(provisional, obey_value, NULL, NULL), SDB_NOTFOUND);
    OK(sdb_txn_keyspace_drop(txn, data));
    OK(sdb_txn_commit(txn));
    SAYS(run_pass(), SDB_NOTFOUND, "dropped");
    IS(sdb_compaction_filter_set(data, obey_value, NULL, NULL), SDB_NOTFOUND);
}
END_TEST

/* ---- progress and rate -------------------------------------------------------------------- */

struct reports {
    unsigned count, cancel_at;
    uint64_t done, total;
};

static int note_report(void *context, uint64_t done, uint64_t total)
{
    struct reports *r = context;

    ck_assert(done >= r->done && done <= total);
    IS(sdb_close(db), SDB_BUSY);
    r->done = done;
    r->total = total;
    return ++r->count == r->cancel_at;
}

START_TEST(progress_ends_at_its_total_and_can_cancel)
{
    struct reports r = {.cancel_at = 1};

    create_data(_i, ENTRIES, obey_value, NULL);
    IS(sdb_compaction_filter_run(data, NULL, note_report, &r), SDB_CANCELLED);
    ck_assert_uint_lt(expect_filtered_prefix(), ENTRIES);
    ck_assert_uint_eq(filter_stats(data).passes, 0);
    put_entries(data, ENTRIES);
    r = (struct reports){0};
    OK(sdb_compaction_filter_run(data, NULL, note_report, &r));
    ck_assert_uint_eq(r.done, ENTRIES / 3 * (3 * strlen("00000") + strlen("keepremovechange")));
    ck_assert_uint_eq(r.total, r.done);
}
END_TEST

/* At 1 byte a second, the first entry is followed by a pause of an hour. */
START_TEST(the_rate_holds_back_the_next_batch)
{
    static const char large[3600] = "";
    const sdb_compaction_filter_options slow = {.size = sizeof slow, .bytes_per_second = 1};
    struct reports r = {.cancel_at = 3};
    atomic_uint calls = 0;

    create_data(SDB_ENGINE_BTREE, 6, obey_value, NULL);
    OK(sdb_put(NULL, data, TEXT("0"), (sdb_slice){large, sizeof large}));
    OK(sdb_compaction_filter_set(data, obey_value, &calls, &slow));
    IS(sdb_compaction_filter_run(data, NULL, note_report, &r), SDB_CANCELLED);
    ck_assert_uint_eq(calls, 1);
    ck_assert_uint_eq(filter_stats(data).bytes, 1 + sizeof large);
}
END_TEST

int main(void)
{
    const TTest *const on_both_trees[] = {
        a_pass_keeps_removes_and_changes, a_pass_stays_within_its_range,
        extreme_keys_and_large_values_are_filtered, an_equal_value_is_not_written,
        a_changed_value_keeps_its_expiry, a_value_written_after_the_decision_stays,
        a_decision_falls_with_a_key_that_it_has_read, a_write_to_a_kept_entry_is_no_conflict,
        only_a_contended_entry_is_skipped, a_pass_ends_at_the_last_key_of_its_start,
        snapshots_keep_the_old_entries, a_change_stream_has_every_decision,
        only_the_leader_filters_and_the_follower_gets_the_result,
        a_power_failure_leaves_whole_batches, a_pass_can_be_repeated_after_a_full_disk,
        each_allocation_may_fail, a_filter_may_drop_its_keyspace,
        progress_ends_at_its_total_and_can_cancel, NULL};
    Suite *suite = suite_create("compaction_filter");
    TCase *rules = tcase_create("rules");

    tcase_set_timeout(rules, 120);
    tcase_add_checked_fixture(rules, open_disk, close_disk);
    for (const TTest *const *test = on_both_trees; *test; test++)
        tcase_add_loop_test(rules, *test, 0, ENGINES);
    tcase_add_loop_test(rules, a_failing_filter_changes_nothing, 0, MISUSES);
    tcase_add_test(rules, bad_keyspaces_and_options_are_refused);
    tcase_add_test(rules, the_rate_holds_back_the_next_batch);
    suite_add_tcase(suite, rules);
    return kv_main(suite);
}
