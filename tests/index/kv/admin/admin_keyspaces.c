/* SPDX-License-Identifier: Apache-2.0 */
/* admin_keyspaces.c: keyspaces that a transaction creates, drops and renames; locking reads. */
#include <sdb/kinds.h>
#include <sdb/prepared.h>
#include <sdb/txn.h>

#include "index/kv/core/above.h"
#include "tests/index/kv/admin/admin_fixture.h"

static bool has_keyspace(sdb_db *db, const char *name)
{
    sdb_keyspace *keyspace;

    return sdb_keyspace_open(db, name, SDB_KEYSPACE_MUST_EXIST, &keyspace) == SDB_OK;
}

static sdb_keyspace *create_in(sdb_txn *txn, const char *name)
{
    sdb_keyspace *keyspace;

    OK(sdb_txn_keyspace_create(txn, name, NULL, &keyspace));
    return keyspace;
}

START_TEST(a_new_keyspace_appears_with_its_data_at_the_commit)
{
    struct handles h;
    sdb_cursor *cursor;
    sdb_slice key;
    uint64_t count;

    handles_open(&h, _i);
    for (int commits = 0; commits < 2; commits++) {
        sdb_txn *txn = kv_begin(h.db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE);
        sdb_keyspace *fresh = create_in(txn, "new");

        kv_expect_in(txn, fresh, "m", NULL);
        put_numbered(txn, fresh, 20, 3000);
        OK(sdb_del_range(txn, fresh, &(sdb_range){.prefix = TEXT("00001")}));
        OK(sdb_insert(txn, fresh, TEXT("i"), TEXT("1")));
        OK(sdb_merge(txn, fresh, SDB_MERGE_APPEND, TEXT("m"), TEXT("a")));
        OK(sdb_merge(txn, fresh, SDB_MERGE_APPEND, TEXT("m"), TEXT("b")));
        OK(sdb_count(txn, fresh, NULL, &count));
        ck_assert_uint_eq(count, 12);
        OK(sdb_cursor_open(txn, fresh, NULL, &cursor));
        OK(sdb_cursor_last(cursor, &key, NULL));
        ck_assert(kv_is(key, "m"));
        sdb_cursor_close(cursor);
        IS(sdb_txn_keyspace_create(txn, "new", NULL, &fresh), SDB_EXISTS);
        kv_put_text(kv_keyspace(h.other, "unrelated"), "k", "v");
        ck_assert(!has_keyspace(h.other, "new"));
        if (commits) OK(sdb_txn_commit(txn));
        else sdb_txn_abort(txn);
        ck_assert_int_eq(has_keyspace(h.other, "new"), commits);
    }
    expect_numbered(h.other, "new", 10, 3000);
    kv_expect(kv_keyspace(h.db, "new"), "m", "ab");
    handles_close(&h);
}
END_TEST

static void ignore_step(void *context, const sdb_step *step)
{
    (void)context;
    (void)step;
}

START_TEST(a_provisional_handle_works_only_in_its_transaction)
{
    struct handles h;
    sdb_slice value;
    uint64_t count;
    sdb_load *load;

    handles_open(&h, _i);
    sdb_txn *txn = kv_begin(h.db, SDB_TXN_WRITE), *second = kv_begin(h.db, SDB_TXN_WRITE);
    sdb_keyspace *fresh = create_in(txn, "new");

    OK(sdb_put(second, create_in(second, "other"), TEXT("k"), TEXT("v")));
    SAYS(sdb_get(second, fresh, TEXT("k"), &value), SDB_NOTFOUND, "by name");
    SAYS(sdb_put(second, fresh, TEXT("k"), TEXT("v")), SDB_NOTFOUND, "by name");
    IS(sdb_txn_keyspace_drop(second, fresh), SDB_NOTFOUND);
    OK(sdb_txn_commit(second));
    OK(sdb_txn_commit(txn));
    SAYS(sdb_put(NULL, fresh, TEXT("k"), TEXT("v")), SDB_NOTFOUND, "by name");
    SAYS(sdb_get_copy(fresh, TEXT("k"), NULL, 0, &value.size), SDB_NOTFOUND, "by name");
    IS(sdb_count_approx(fresh, NULL, &count), SDB_NOTFOUND);
    IS(sdb_keyspace_stat(fresh, &(sdb_keyspace_stats){.size = sizeof(size_t)}), SDB_NOTFOUND);
    IS(sdb_keyspace_set_ttl(fresh, 1), SDB_NOTFOUND);
    IS(sdb_keyspace_drop(fresh), SDB_NOTFOUND);
    ck_assert(sdb_explain(fresh, TEXT("k"), ignore_step, NULL) != SDB_OK);
    ck_assert(sdb_load_begin(fresh, &load) != SDB_OK);
    handles_close(&h);
}
END_TEST

START_TEST(a_swap_keeps_options_expiries_and_older_snapshots)
{
    const uint64_t far_ms = UINT64_C(1) << 50;
    sdb_keyspace_options options = {sizeof options, SDB_COMPRESSION_ZSTD, 5, far_ms,
                                    SDB_ENGINE_LSM_TIERED, 2}, kept = {.size = sizeof kept};
    sdb_keyspace *a, *moved;
    struct handles h;
    uint64_t expiry;

    handles_open(&h, _i);
    OK(sdb_keyspace_make(h.db, "a", &options, &a));
    OK(sdb_put_expiring(NULL, a, TEXT("k"), TEXT("of a"), far_ms));
    kv_put_text(kv_keyspace(h.db, "b"), "k", "of b");
    sdb_txn *reader = kv_begin(h.other, SDB_TXN_READ), *txn = kv_begin(h.db, SDB_TXN_WRITE);

    put_numbered(txn, a, 500, 100);
    IS(sdb_txn_keyspace_rename(txn, a, "b", NULL), SDB_EXISTS);
    OK(sdb_txn_keyspace_rename(txn, a, "spare", &moved));
    SAYS(sdb_put(txn, a, TEXT("k"), TEXT("lost")), SDB_NOTFOUND, "has dropped");
    OK(sdb_txn_keyspace_rename(txn, kv_keyspace(h.db, "b"), "a", NULL));
    OK(sdb_txn_keyspace_rename(txn, moved, "b", NULL));
    OK(sdb_txn_commit(txn));
    ck_assert(!has_keyspace(h.other, "spare"));
    kv_expect(kv_keyspace(h.other, "a"), "k", "of b");
    expect_numbered(h.other, "b", 500, 100);
    OK(sdb_txn_keyspace_open(reader, "a", &a));
    kv_expect_in(reader, a, "k", "of a");
    sdb_txn_abort(reader);
    reader = kv_begin(h.db, SDB_TXN_READ);
    OK(sdb_expiry_get(reader, kv_keyspace(h.db, "b"), TEXT("k"), &expiry));
    sdb_txn_abort(reader);
    ck_assert_uint_eq(expiry, far_ms);
    OK(sdb_keyspace_settings(kv_keyspace(h.db, "b"), &kept));
    ck_assert(kept.compression == options.compression && kept.level == options.level);
    ck_assert(kept.engine == options.engine && kept.ttl_ms == far_ms && kept.filter_prefix == 2);
    handles_close(&h);
}
END_TEST

START_TEST(a_savepoint_undoes_creates_and_drops)
{
    struct handles h;
    uint64_t savepoint;

    handles_open(&h, _i);
    sdb_keyspace *old = kv_keyspace(h.db, "old"), *found;
    sdb_txn *txn = kv_begin(h.db, SDB_TXN_WRITE);

    OK(sdb_put(txn, old, TEXT("k"), TEXT("v")));
    (void)create_in(txn, "early");
    OK(sdb_savepoint_set(txn, &savepoint));
    OK(sdb_txn_keyspace_drop(txn, old));
    put_numbered(txn, create_in(txn, "late"), 500, 100);
    OK(sdb_savepoint_rollback(txn, savepoint));
    IS(sdb_txn_keyspace_open(txn, "late", &found), SDB_NOTFOUND);
    OK(sdb_txn_keyspace_open(txn, "early", &found));
    kv_expect_in(txn, old, "k", "v");
    OK(sdb_txn_commit(txn));
    kv_expect(old, "k", "v");
    txn = kv_begin(h.db, SDB_TXN_WRITE);
    OK(sdb_txn_keyspace_drop(txn, create_in(txn, "late")));
    OK(sdb_txn_commit(txn));
    ck_assert(has_keyspace(h.other, "early") && !has_keyspace(h.other, "late"));
    handles_close(&h);
}
END_TEST

START_TEST(concurrent_changes_conflict)
{
    struct handles h;

    handles_open(&h, _i);
    sdb_keyspace *a = kv_keyspace(h.db, "a");
    sdb_txn *txn = kv_begin(h.db, SDB_TXN_WRITE), *writer;

    OK(sdb_txn_keyspace_rename(txn, a, "b", NULL));
    kv_put_text(kv_keyspace(h.other, "a"), "k", "v");
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
    txn = kv_begin(h.db, SDB_TXN_WRITE);
    OK(sdb_txn_keyspace_rename(txn, a, "b", NULL));
    (void)kv_keyspace(h.other, "b");
    SAYS(sdb_txn_commit(txn), SDB_CONFLICT, "has created");
    kv_expect(a, "k", "v");
    for (int is_prepared = 1; is_prepared >= 0; is_prepared--) {
        writer = kv_begin(h.db, SDB_TXN_WRITE);
        OK(sdb_put(writer, a, TEXT("k"), TEXT("late")));
        if (is_prepared) OK(sdb_txn_prepare(writer, "p"));
        txn = kv_begin(h.db, SDB_TXN_WRITE);
        OK(sdb_txn_keyspace_drop(txn, a));
        IS(sdb_txn_commit(txn), is_prepared ? SDB_CONFLICT : SDB_OK);
        if (is_prepared) OK(sdb_prepared_commit(h.db, "p"));
        else IS(sdb_txn_commit(writer), SDB_CONFLICT);
    }
    handles_close(&h);
}
END_TEST

static void replace_keyspace(sdb_db *db, const char *name)
{
    sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);
    sdb_keyspace *old;

    OK(sdb_txn_keyspace_open(txn, name, &old));
    OK(sdb_txn_keyspace_drop(txn, old));
    (void)create_in(txn, name);
    OK(sdb_txn_commit(txn));
}

START_TEST(a_commit_that_loses_its_keyspace_can_be_retried)
{
    enum { PLAIN, SERIALIZABLE, BATCH, PREPARED, KINDS };
    static const unsigned flags[KINDS] = {SDB_TXN_WRITE, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE,
                                          SDB_TXN_BATCH, SDB_TXN_WRITE};
    struct handles h;

    handles_open(&h, _i);
    for (int round = 0; round < 2 * KINDS; round++) {
        sdb_keyspace *a = kv_keyspace(h.db, "a"), *kept = kv_keyspace(h.db, "kept");
        const int kind = round % KINDS;
        sdb_txn *txn = kv_begin(h.db, flags[kind]);

        OK(sdb_put(txn, kept, TEXT("k"), TEXT("lost")));
        OK(sdb_merge(txn, a, SDB_MERGE_APPEND, TEXT("k"), TEXT("lost")));
        if (round < KINDS) replace_keyspace(h.other, "a");
        else OK(sdb_keyspace_drop(kv_keyspace(h.other, "a")));
        SAYS(kind == PREPARED ? sdb_txn_prepare(txn, "p") : sdb_txn_commit(txn),
             kind == BATCH ? SDB_BUSY : SDB_CONFLICT, "dropped");
        kv_expect(kept, "k", NULL);
    }
    handles_close(&h);
}
END_TEST

START_TEST(the_reserved_option_refuses_a_removed_behavior)
{
    const sdb_restore_options restore = {.size = sizeof restore,
                                         .compatibility = "lenient_restore"};
    struct handles h;
    sdb_db *db;

    handles_open(&h, 0);
    h.options.compatibility = "dropped_keyspace_status";
    SAYS(sdb_open(kv_in(&h.folder, "b"), &h.options, &db), SDB_INVALID, "changelog");
    SAYS(sdb_restore(kv_in(&h.folder, "a"), kv_in(&h.folder, "b"), &restore, NULL), SDB_INVALID,
         "changelog");
    h.options.compatibility = "0.4"; /* the name of the default */
    h.options.flags |= SDB_OPEN_MUST_MAKE;
    OK(sdb_open(kv_in(&h.folder, "b"), &h.options, &db));
    OK(sdb_close(db));
    handles_close(&h);
}
END_TEST

struct racing_writer {
    struct handles handles;
    bool swaps_first;
    int runs;
};

static sdb_status write_beside_a_swap(sdb_txn *txn, void *context)
{
    struct racing_writer *w = context;
    const bool swaps = w->runs++ == 0;
    sdb_keyspace *a;

    if (swaps && w->swaps_first) replace_keyspace(w->handles.other, "a");
    OK(sdb_txn_keyspace_open(txn, "a", &a));
    OK(sdb_put(txn, a, TEXT("k"), TEXT("v")));
    if (swaps && !w->swaps_first) replace_keyspace(w->handles.other, "a");
    return SDB_OK;
}

START_TEST(a_writer_beside_a_swap_runs_again)
{
    struct racing_writer w = {.swaps_first = _i / 2};

    handles_open(&w.handles, _i % 2);
    (void)kv_keyspace(w.handles.db, "a");
    OK(sdb_txn_run(w.handles.db, SDB_TXN_WRITE, write_beside_a_swap, &w, 0));
    ck_assert_int_eq(w.runs, 2);
    kv_expect(kv_keyspace(w.handles.other, "a"), "k", "v");
    handles_close(&w.handles);
}
END_TEST

START_TEST(a_commit_without_its_directory_fails)
{
    struct kv_folder folder;
    sdb_db *db;

    kv_folder_make(&folder);
    OK(sdb_open(kv_in(&folder, "a"), NULL, &db));
    (void)kv_keyspace(db, "a");
    OK(sdb_close(db));
    OK(sdb_open(kv_in(&folder, "a"), NULL, &db));
    kv_folder_remove(&folder);
    SAYS(sdb_put(NULL, kv_keyspace(db, "a"), TEXT("k"), TEXT("v")), SDB_READONLY, "not committed");
    kv_expect(kv_keyspace(db, "a"), "k", NULL);
    OK(sdb_close(db));
}
END_TEST

START_TEST(what_is_unsupported_is_refused_by_name)
{
    sdb_keyspace *keyspace;
    struct handles h;

    handles_open(&h, _i);
    sdb_txn *txn = kv_begin(h.db, SDB_TXN_BATCH);

    SAYS(sdb_txn_keyspace_create(txn, "a", NULL, &keyspace), SDB_INVALID, "batch");
    sdb_txn_abort(txn);
    txn = kv_begin(h.db, SDB_TXN_READ);
    IS(sdb_txn_keyspace_create(txn, "a", NULL, &keyspace), SDB_READONLY);
    sdb_txn_abort(txn);
    txn = kv_begin(h.db, SDB_TXN_WRITE);
    SAYS(sdb_txn_keyspace_create(txn, "sql/1", NULL, &keyspace), SDB_INVALID, "reserved");
    SAYS(sdb_txn_keyspace_create(txn, "\n", NULL, &keyspace), SDB_INVALID, "control");
    for (unsigned i = 0; i < SDB_TXN_KEYSPACE_CHANGES_MAX / 2; i++)
        MUST(sdb_txn_keyspace_drop(txn, create_in(txn, "a")));
    SAYS(sdb_txn_keyspace_create(txn, "a", NULL, &keyspace), SDB_LIMIT, "1024");
    SAYS(sdb_txn_prepare(txn, "p"), SDB_INVALID, "two-phase");
    handles_close(&h);
}
END_TEST

static sdb_status replace_a(sdb_txn *txn, void *old)
{
    sdb_keyspace *fresh;
    sdb_status status = sdb_txn_keyspace_rename(txn, old, "b", NULL);

    if (status == SDB_OK) status = sdb_txn_keyspace_create(txn, "a", NULL, &fresh);
    return status == SDB_OK ? sdb_put(txn, fresh, TEXT("k"), TEXT("new")) : status;
}

/* The fault is a power failure, or with _i a failed allocation. */
START_TEST(a_fault_leaves_all_changes_or_none)
{
    struct kv_ledger ledger = {.left = -1};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    sdb_options options = kv_options(4096);
    sdb_status status = SDB_IO;

    options.allocator = &allocator;
    for (unsigned step = 1; status != SDB_OK; step++) {
        struct io *io = kv_disk(step);
        sdb_db *db = kv_open(io, &options);
        sdb_keyspace *a = kv_keyspace(db, "a");

        put_numbered(NULL, a, 3, 3000);
        if (_i) ledger.left = step;
        else sdb__sim_power_off_at(io, sdb__sim_steps(io) + step);
        status = sdb_txn_run(db, SDB_TXN_WRITE, replace_a, a, 0);
        ledger.left = -1;
        db = kv_lose_power(io, &options, db);
        const bool is_done = has_keyspace(db, "b");

        ck_assert(is_done || status != SDB_OK);
        expect_numbered(db, is_done ? "b" : "a", 3, 3000);
        kv_expect(kv_keyspace(db, "a"), "k", is_done ? "new" : NULL);
        kv_check_sound(db);
        OK(sdb_close(db));
        sdb__io_free(io);
        ck_assert_int_eq(ledger.out, 0);
    }
}
END_TEST

START_TEST(aborted_creates_keep_no_memory)
{
    struct kv_ledger ledger = {.left = -1};
    const sdb_allocator allocator = kv_ledger_allocator(&ledger);
    long allocations = 0;
    sdb_db *db;

    OK(sdb_open(":memory:", &(sdb_options){sizeof(sdb_options), .allocator = &allocator}, &db));
    for (int i = 0; i < 10; i++) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

        (void)create_in(txn, "a");
        sdb_txn_abort(txn);
        if (i == 0) allocations = ledger.out;
    }
    ck_assert_int_eq(ledger.out, allocations);
    OK(sdb_close(db));
}
END_TEST

START_TEST(a_change_stream_shows_drops_then_creates_then_data)
{
    sdb_committed commit;
    sdb_changes *stream;
    struct handles h;
    char seen[40] = "";

    handles_open(&h, _i);
    kv_put_text(kv_keyspace(h.db, "a"), "k", "old");
    OK(sdb_changes_open(h.other, 0, 0, &stream));
    OK(sdb_txn_run(h.db, SDB_TXN_WRITE, replace_a, kv_keyspace(h.db, "a"), 0));
    OK(sdb_sync(h.db));
    OK(sdb_changes_next(stream, 60000, &commit));
    for (size_t i = 0; i < commit.count; i++)
        (void)snprintf(seen + strlen(seen), sizeof seen - strlen(seen), "%c%s ",
                       "?=?+-"[commit.changes[i].kind], commit.changes[i].keyspace_name);
    ck_assert_str_eq(seen, "-a +b +a =b =a ");
    sdb_changes_close(stream);
    handles_close(&h);
}
END_TEST

START_TEST(a_change_stream_gets_only_the_last_write_of_a_key)
{
    enum { WRITES = 20000 };
    const bool is_guest = _i;
    sdb_committed commit;
    sdb_changes *changes;
    struct handles h;
    sdb_db *dbs[2];

    handles_open(&h, 0);
    h.options.txn_memory_bytes = 0;
    for (int i = 0; i < 2; i++) OK(sdb_open(kv_in(&h.folder, "b"), &h.options, &dbs[i]));
    sdb_keyspace *a = kv_keyspace(dbs[is_guest], "a");

    OK(sdb_changes_open(dbs[0], 0, (uint64_t)64 * MIB, &changes));
    sdb_txn *txn = kv_begin(dbs[is_guest], SDB_TXN_WRITE);

    for (int i = 0; i < WRITES; i++)
        OK(sdb_put(txn, a, TEXT("k"), TEXT("a value long enough to cause a compaction of them")));
    OK(sdb_txn_commit(txn));
    OK(sdb_sync(dbs[0]));
    do OK(sdb_changes_next(changes, 0, &commit));
    while (commit.count == 0); /* a guest's first commit is internal */
    ck_assert_uint_eq(commit.count, 1);
    sdb_changes_close(changes);
    for (int i = 2; i--;) OK(sdb_close(dbs[i]));
    handles_close(&h);
}
END_TEST

START_TEST(a_locking_read_conflicts_only_on_its_key)
{
    struct handles h;
    sdb_slice value;

    handles_open(&h, _i);
    sdb_keyspace *a = kv_keyspace(h.db, "a");

    for (int round = 0; round < 3; round++) {
        sdb_txn *txn = kv_begin(h.db, SDB_TXN_WRITE);

        IS(sdb_get_for_update(txn, a, TEXT("locked"), &value), round ? SDB_OK : SDB_NOTFOUND);
        ck_assert(!round || kv_is(value, "v"));
        kv_expect_in(txn, a, "read", NULL);
        OK(sdb_put(txn, a, TEXT("written"), TEXT("v")));
        kv_put_text(kv_keyspace(h.other, "a"), round < 2 ? "locked" : "read", "v");
        IS(sdb_txn_commit(txn), round < 2 ? SDB_CONFLICT : SDB_OK);
    }
    handles_close(&h);
}
END_TEST

START_TEST(a_conditional_drop_notices_a_write_under_an_earlier_owner)
{
    struct handles h;

    handles_open(&h, AS_GUEST);
    sdb_keyspace *a = kv_keyspace(h.db, "a");
    const uint64_t seen = kv_stats(h.db).commit_sequence;

    kv_put_text(kv_keyspace(h.other, "a"), "k", "v");
    OK(sdb_close(h.other));
    h.other = NULL;
    SAYS(sdb__keyspace_drop_unchanged(a, seen, SDB_DURABILITY_DEFAULT), SDB_BUSY, "not dropped");
    kv_expect(a, "k", "v");
    handles_close(&h);
}
END_TEST

void add_keyspace_cases(TCase *cases)
{
    tcase_add_test(cases, a_conditional_drop_notices_a_write_under_an_earlier_owner);
    tcase_add_loop_test(cases, a_new_keyspace_appears_with_its_data_at_the_commit, 0, MODES);
    tcase_add_loop_test(cases, a_provisional_handle_works_only_in_its_transaction, 0, 2);
    tcase_add_loop_test(cases, a_swap_keeps_options_expiries_and_older_snapshots, 0, MODES);
    tcase_add_loop_test(cases, a_savepoint_undoes_creates_and_drops, 0, 2);
    tcase_add_loop_test(cases, concurrent_changes_conflict, 0, 2);
    tcase_add_loop_test(cases, a_commit_that_loses_its_keyspace_can_be_retried, 0, 2);
    tcase_add_test(cases, the_reserved_option_refuses_a_removed_behavior);
    tcase_add_loop_test(cases, a_writer_beside_a_swap_runs_again, 0, 4);
    tcase_add_test(cases, a_commit_without_its_directory_fails);
    tcase_add_loop_test(cases, what_is_unsupported_is_refused_by_name, 0, 2);
    tcase_add_loop_test(cases, a_fault_leaves_all_changes_or_none, 0, 2);
    tcase_add_test(cases, aborted_creates_keep_no_memory);
    tcase_add_loop_test(cases, a_change_stream_shows_drops_then_creates_then_data, 0, 2);
    tcase_add_loop_test(cases, a_change_stream_gets_only_the_last_write_of_a_key, 0, 2);
    tcase_add_loop_test(cases, a_locking_read_conflicts_only_on_its_key, 0, MODES);
}
