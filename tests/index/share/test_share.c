/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_share.c: the key-value interface of a guest. A second handle in the same process is a guest
 * like any other, so these cases need no fork().
 */
#include <errno.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "index/kv/core/above.h"
#include "tests/index/share/share_fixture.h"

struct kv_folder share_folder;
char share_path[300];

void share_setup(void)
{
    kv_folder_make(&share_folder);
    (void)snprintf(share_path, sizeof share_path, "%s/t.sdb", share_folder.path);
}

void share_teardown(void)
{
    kv_folder_remove(&share_folder);
}

TCase *share_case(const char *name)
{
    TCase *tcase = tcase_create(name);

    tcase_add_checked_fixture(tcase, share_setup, share_teardown);
    tcase_set_timeout(tcase, suite_count(120, 1200));
    return tcase;
}

sdb_options share_options(unsigned flags)
{
    sdb_options options = SDB_OPTIONS_INIT;

    options.flags = SDB_OPEN_SHARED | flags;
    options.cache_bytes = 8 * (uint64_t)MIB;
    options.checkpoint_bytes = MIB;
    options.durability = SDB_DURABILITY_NONE;
    return options;
}

sdb_db *share_open(unsigned flags)
{
    const sdb_options options = share_options(flags);
    sdb_db *db;

    OK(sdb_open(share_path, &options, &db));
    return db;
}

sdb_sql *share_connect(sdb_db *db)
{
    sdb_sql *sql;

    OK(sdb_sql_open(db, NULL, &sql));
    return sql;
}

void share_run(sdb_sql *sql, const char *text)
{
    ck_assert_msg(sdb_sql_exec(sql, text, NULL, NULL) == SDB_OK, "%s: %s", text, sdb_errmsg());
}

int64_t share_number(sdb_sql *sql, const char *text)
{
    sdb_stmt *stmt = NULL;
    int64_t number;

    ck_assert_msg(sdb_stmt_prepare(sql, text, SDB_SQL_WHOLE, &stmt, NULL) == SDB_OK &&
                      sdb_stmt_step(stmt) == SDB_OK, "%s: %s", text, sdb_errmsg());
    number = sdb_stmt_int(stmt, 0);
    sdb_stmt_free(stmt);
    return number;
}

/* ---- a guest against a handle that is not shared ------------------------------------------ */

struct side {
    sdb_keyspace *keyspace;
    sdb_txn *txn;
    sdb_cursor *cursor;
    uint64_t savepoint;
    sdb_status status;
    sdb_slice key, value;
};

static void move_cursor(struct side *s, uint64_t choice, sdb_slice key)
{
    sdb_slice *value = choice / 8 % 64 ? &s->value : NULL;
    const unsigned steps = choice / 512 % 8 ? 1 : (unsigned)(choice / 4096 % 90);

    for (unsigned i = 0; choice % 8 >= 4 && i < steps; i++) /* without values, so none are sent */
        s->status = choice % 2 ? sdb_cursor_next(s->cursor, &s->key, NULL)
                               : sdb_cursor_prev(s->cursor, &s->key, NULL);
    switch (choice % 8) {
    case 0: s->status = sdb_cursor_first(s->cursor, &s->key, value); break;
    case 1: s->status = sdb_cursor_last(s->cursor, &s->key, value); break;
    case 2: s->status = sdb_cursor_seek(s->cursor, key, &s->key, value); break;
    case 3: s->status = sdb_cursor_seek_back(s->cursor, key, &s->key, value); break;
    case 4:
    case 6: s->status = sdb_cursor_prev(s->cursor, &s->key, value); break;
    default: s->status = sdb_cursor_next(s->cursor, &s->key, value);
    }
}

static void take_step(struct side *s, sdb_db *db, uint64_t seed)
{
    static uint8_t bytes[200 * KIB];
    const uint64_t choice = random_below(&seed, 100), size_class = random_below(&seed, 300);
    const uint8_t key[] = {(uint8_t)random_below(&seed, 20), (uint8_t)random_below(&seed, 20)};
    const uint8_t end[] = {(uint8_t)(key[0] + random_below(&seed, 12))};
    const sdb_slice k = {key, 1 + (key[1] > 0)}, upper = {end, 1};
    const sdb_slice v = {bytes, random_below(&seed, size_class ? 200 : sizeof bytes)};
    const sdb_range range = {.lower = &k, .upper = &upper};

    kv_fill(bytes, v.size, seed);
    s->key = s->value = (sdb_slice){NULL, 0};
    if (!s->txn) {
        s->txn = kv_begin(db, SDB_TXN_WRITE | (seed % 2 ? SDB_TXN_SERIALIZABLE : 0));
        MUST(sdb_savepoint_set(s->txn, &s->savepoint));
        MUST(sdb_cursor_open(s->txn, s->keyspace, seed % 3 ? NULL : &range, &s->cursor));
    }
    if (choice < 30) s->status = sdb_put(s->txn, s->keyspace, k, v);
    else if (choice < 34) s->status = sdb_del(s->txn, s->keyspace, k);
    else if (choice < 38) s->status = sdb_merge(s->txn, s->keyspace, SDB_MERGE_MAX, k, v);
    else if (choice < 50) s->status = sdb_get(s->txn, s->keyspace, k, &s->value);
    else if (choice < 92) move_cursor(s, seed, k);
    else if (choice < 93) s->status = sdb_savepoint_rollback(s->txn, s->savepoint);
    else if (choice < 94) s->status = sdb_put(NULL, s->keyspace, k, v); /* may cause a conflict */
    else if (choice < 95 && seed % 4 == 0) s->status = sdb_del_range(s->txn, s->keyspace, &range);
    if (choice < 97) return;
    sdb_cursor_close(s->cursor);
    s->status = sdb_txn_commit(s->txn);
    s->txn = NULL;
}

static bool are_equal(sdb_slice a, sdb_slice b)
{
    return compare_bytes(a.data, a.size, b.data, b.size) == 0;
}

/* _i: B+tree, LSM tree, or write sets that spill after the guest has taken over. */
START_TEST(guest_agrees_with_private_handle)
{
    uint64_t random = suite_seed("guest_agrees_with_private_handle", 36 + (uint64_t)_i);
    sdb_options options = share_options(0);
    sdb_db *owner = share_open(0), *dbs[2];
    struct side sides[2] = {{0}};
    unsigned conflicts = 0;

    if (_i == 2) options.txn_memory_bytes = 4 * (uint64_t)KIB;
    OK(sdb_open(share_path, &options, &dbs[0]));
    options.flags = 0;
    OK(sdb_open(kv_in(&share_folder, "private.sdb"), &options, &dbs[1]));
    ck_assert(sdb_share_is_guest(dbs[0]) && !sdb_share_is_guest(owner));
    for (int i = 0; i < 2; i++)
        sides[i].keyspace = kv_make(dbs[i], "k", _i == 1 ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE);
    for (unsigned steps = suite_counts(1500, 3000, 100000), n = 0; n < steps || sides[0].txn; n++) {
        const uint64_t seed = random_next(&random);

        if (_i == 2 && owner && n > steps / 2 && !sides[0].txn) {
            OK(sdb_close(owner));
            owner = NULL;
        }
        for (int i = 0; i < 2; i++) take_step(&sides[i], dbs[i], seed);
        ck_assert_msg(sides[0].status == sides[1].status, "step %u: %s, not %s (%s)", n,
                      sdb_status_name(sides[0].status), sdb_status_name(sides[1].status),
                      sdb_errmsg());
        conflicts += sides[0].status == SDB_CONFLICT;
        ck_assert_msg(sides[0].status != SDB_OK || (are_equal(sides[0].key, sides[1].key) &&
                                                    are_equal(sides[0].value, sides[1].value)),
                      "step %u", n);
    }
    ck_assert_uint_gt(conflicts, 0);
    kv_check_sound(dbs[0]);
    OK(sdb_close(dbs[0]));
    OK(sdb_close(dbs[1]));
    OK(sdb_close(owner));
}
END_TEST

/* ---- the catalog and administration ------------------------------------------------------- */

START_TEST(catalog_changes_are_seen_and_receipts_are_not)
{
    sdb_db *owner = share_open(0), *guest = share_open(0);
    sdb_keyspace *theirs = kv_keyspace(owner, "a"), *ours, *again;
    char name[SDB_KEYSPACE_NAME_MAX + 1];
    sdb_changes *changes;
    sdb_committed commit;
    uint64_t expiry;
    sdb_txn *txn;

    OK(sdb_keyspace_open(guest, "a", SDB_KEYSPACE_MUST_EXIST, &ours));
    OK(sdb_keyspace_set_ttl(theirs, 3600000));
    kv_put_text(ours, "first", "1");
    OK(sdb_changes_open(owner, 0, MIB, &changes));
    kv_put_text(ours, "k", "v");
    OK(sdb_sync(guest));
    OK(sdb_changes_next(changes, 0, &commit));
    ck_assert_uint_eq(commit.count, 1);
    sdb_changes_close(changes);
    OK(sdb_keyspace_next(owner, NULL, name));
    IS(sdb_keyspace_next(owner, name, name), SDB_END);
    ck_assert_uint_eq(kv_stats(guest).keyspaces, 1);
    SAYS(sdb_keyspace_open(owner, RECEIPTS_NAME, 0, &again), SDB_INVALID, "reserved");

    txn = kv_begin(guest, SDB_TXN_READ);
    OK(sdb_expiry_get(txn, ours, TEXT("k"), &expiry));
    ck_assert_uint_gt(expiry, 0);
    OK(sdb_keyspace_drop(theirs));
    kv_put_text(kv_keyspace(owner, "a"), "k", "new");
    again = kv_keyspace(guest, "a");
    ck_assert_ptr_ne(again, ours);
    kv_expect_in(txn, ours, "k", "v");
    sdb_txn_abort(txn);
    kv_expect(again, "k", "new");
    SAYS(sdb_put(NULL, ours, TEXT("k"), TEXT("v")), SDB_NOTFOUND, "dropped");
    OK(sdb_close(guest));
    OK(sdb_close(owner));
}
END_TEST

START_TEST(guest_administers_and_loads)
{
    sdb_db *owner = share_open(0), *guest = share_open(0), *copy;
    sdb_keyspace *keyspace = kv_make(guest, "lsm", SDB_ENGINE_LSM);
    sdb_keyspace_stats stats = {.size = sizeof stats};
    sdb_snapshot_info snapshot = {.size = sizeof snapshot};
    sdb_level level = {.size = sizeof level};
    sdb_get_result result;
    sdb_get_queue *queue;
    uint8_t value[500] = {0};
    uint64_t count;
    unsigned ended;
    sdb_load *load;

    OK(sdb_load_begin(keyspace, &load));
    for (uint32_t i = 0; i < 3000; i++) { /* more than one request holds */
        const uint32_t key = __builtin_bswap32(i);

        MUST(sdb_load_put(load, (sdb_slice){&key, sizeof key}, (sdb_slice){value, sizeof value}));
    }
    OK(sdb_load_commit(load));
    OK(sdb_keyspace_set_engine(keyspace, SDB_ENGINE_LSM_TIERED));
    OK(sdb_compact(keyspace, 0, NULL, NULL));
    OK(sdb_keyspace_stat(keyspace, &stats));
    ck_assert_int_eq(stats.engine, SDB_ENGINE_LSM_TIERED);
    OK(sdb_keyspace_level(keyspace, 0, &level));
    OK(sdb_count_approx(keyspace, NULL, &count));
    ck_assert(count > 2000 && count < 4000);
    OK(sdb_get_queue_open(guest, 1, &queue));
    OK(sdb_get_async(queue, keyspace, TEXT("\0\0\0\1"), value, sizeof value, NULL));
    OK(sdb_get_queue_wait(queue, &result, 1, 1, &ended));
    ck_assert(result.status == SDB_OK && result.size == sizeof value);
    sdb_get_queue_close(queue);
    OK(sdb_snapshot_make(guest, "s"));
    OK(sdb_snapshot_next(guest, NULL, &snapshot));
    ck_assert_str_eq(snapshot.name, "s");
    OK(sdb_snapshot_drop(guest, "s"));
    OK(sdb_vacuum(guest, 0, NULL, NULL));
    kv_put_text(keyspace, "last", "commit");
    OK(sdb_backup(guest, kv_in(&share_folder, "copy.sdb"), NULL, NULL));
    OK(sdb_open(kv_in(&share_folder, "copy.sdb"), NULL, &copy));
    kv_expect(kv_keyspace(copy, "lsm"), "last", "commit");
    OK(sdb_close(copy));
    OK(sdb_close(guest));
    OK(sdb_close(owner));
}
END_TEST

START_TEST(claim_holds_across_handles_until_rolled_back)
{
    sdb_db *owner = share_open(0), *guest = share_open(0);
    sdb_keyspace *theirs = kv_keyspace(owner, "k"), *ours = kv_keyspace(guest, "k");
    sdb_txn *claimant = kv_begin(guest, SDB_TXN_WRITE), *other;
    uint64_t savepoint;

    OK(sdb_savepoint_set(claimant, &savepoint));
    OK(sdb__txn_claim(claimant, ours));
    for (int i = 0; i < 2; i++) {
        other = kv_begin(owner, SDB_TXN_WRITE);
        OK(sdb_put(other, theirs, TEXT("k"), TEXT("v")));
        IS(sdb_txn_commit(other), i ? SDB_OK : SDB_CONFLICT);
        OK(sdb_savepoint_rollback(claimant, savepoint));
    }
    IS(sdb__txn_claim(claimant, ours), SDB_CONFLICT);
    sdb_txn_abort(claimant);
    OK(sdb_close(guest));
    OK(sdb_close(owner));
}
END_TEST

START_TEST(write_lock_ends_with_a_commit_or_the_handle)
{
    sdb_db *owner = share_open(0), *guest = share_open(0);
    sdb_keyspace *keyspace = kv_keyspace(guest, "k");
    uint64_t before, after;
    sdb_txn *txn;

    OK(sdb_share_version(owner, &before));
    OK(sdb_share_lock(guest, 0));
    IS(sdb_share_lock(owner, 10), SDB_BUSY);
    txn = kv_begin(guest, SDB_TXN_WRITE);
    OK(sdb_put(txn, keyspace, TEXT("k"), TEXT("v")));
    OK(sdb_txn_commit(txn));
    OK(sdb_share_lock(owner, 0));
    OK(sdb_share_version(owner, &after));
    ck_assert_uint_ne(before, after);
    IS(sdb_share_lock(guest, 10), SDB_BUSY);
    sdb_share_unlock(owner);
    OK(sdb_share_lock(guest, 0));
    OK(sdb_close(guest));
    OK(sdb_share_lock(owner, 60000));
    OK(sdb_close(owner));
}
END_TEST

/* ---- opening and closing ------------------------------------------------------------------ */

static void *close_db(void *db)
{
    OK(sdb_close(db));
    return NULL;
}

START_TEST(closing_owner_lets_a_transaction_finish)
{
    sdb_db *owner = share_open(0), *guest = share_open(0);
    sdb_keyspace *keyspace = kv_make(guest, "k", SDB_ENGINE_LSM);
    sdb_keyspace *dropped = kv_make(guest, "dropped", SDB_ENGINE_LSM);
    sdb_txn *txn = kv_begin(owner, SDB_TXN_READ);
    pthread_t closer;

    SAYS(sdb_close(owner), SDB_BUSY, "1 transactions are still open");
    sdb_txn_abort(txn);
    kv_put_text(dropped, "k", "old");
    txn = kv_begin(guest, SDB_TXN_WRITE);
    kv_put_text(keyspace, "later", "v");
    OK(sdb_keyspace_drop(dropped));
    ck_assert_int_eq(pthread_create(&closer, NULL, close_db, owner), 0);
    sdb__clock_sleep_ns(100 * SDB_MS_NS);
    kv_expect_in(txn, dropped, "k", "old");
    OK(sdb_put(txn, keyspace, TEXT("k"), TEXT("v")));
    OK(sdb_txn_commit(txn));
    kv_expect(keyspace, "k", "v");
    ck_assert_int_eq(pthread_join(closer, NULL), 0);
    OK(sdb_close(guest));
    ck_assert_int_ne(access(kv_in(&share_folder, "t.sdb-wal"), F_OK), 0);
}
END_TEST

START_TEST(reader_yields_to_a_writer_and_outlasts_it)
{
    sdb_db *writer = share_open(0), *readers[2];
    sdb_keyspace *seen[2];

    kv_put_text(kv_keyspace(writer, "k"), "k", "0");
    OK(sdb_close(writer));
    for (int i = 0; i < 2; i++) {
        readers[i] = share_open(SDB_OPEN_READONLY);
        seen[i] = kv_keyspace(readers[i], "k");
        kv_expect(seen[i], "k", "0");
    }
    for (char value[] = "1"; *value < '3'; ++*value) {
        writer = share_open(0);
        kv_put_text(kv_keyspace(writer, "k"), "k", value);
        kv_expect(seen[0], "k", value);
        IS(sdb_put(NULL, seen[0], TEXT("k"), TEXT("v")), SDB_READONLY);
        OK(sdb_close(writer));
        for (int i = 0; i < 2; i++) kv_expect(seen[i], "k", value);
    }
    for (int i = 0; i < 2; i++) {
        kv_check_sound(readers[i]);
        OK(sdb_close(readers[i]));
    }
}
END_TEST

START_TEST(exclusive_and_shared_handles_refuse_each_other)
{
    const sdb_options shared = share_options(0), fresh = share_options(SDB_OPEN_MUST_MAKE);
    sdb_options archived = shared;
    sdb_db *db = share_open(0), *other;

    IS(sdb_open(share_path, NULL, &other), SDB_BUSY);
    IS(sdb_open(share_path, &fresh, &other), SDB_EXISTS);
    archived.archive_folder = kv_in(&share_folder, "archive");
    SAYS(sdb_open(share_path, &archived, &other), SDB_BUSY, "does not archive");
    OK(sdb_close(db));
    OK(sdb_open(share_path, NULL, &db));
    SAYS(sdb_open(share_path, &shared, &other), SDB_BUSY, "is open in process");
    OK(sdb_close(db));
}
END_TEST

START_TEST(links_and_long_paths_lead_to_one_owner)
{
    const sdb_options options = share_options(0);
    char name[201] = {0};
    sdb_db *owner = share_open(0), *guests[2];
    sdb_keyspace *keyspace;

    memset(name, 'x', sizeof name - 1);
    ck_assert_int_eq(link(share_path, kv_in(&share_folder, name)), 0);
    ck_assert_int_eq(symlink("t.sdb", kv_in(&share_folder, "symbolic")), 0);
    OK(sdb_open(kv_in(&share_folder, name), &options, &guests[0]));
    OK(sdb_open(kv_in(&share_folder, "symbolic"), &options, &guests[1]));
    kv_put_text(kv_keyspace(guests[0], "k"), "k", "v");
    keyspace = kv_keyspace(guests[1], "k");
    ck_assert_int_eq(rename(share_path, kv_in(&share_folder, "renamed")), 0);
    kv_expect(keyspace, "k", "v");
    OK(sdb_close(owner));
    SAYS(sdb_put(NULL, keyspace, TEXT("k"), TEXT("w")), SDB_IO, "renamed or deleted");
    ck_assert_int_ne(access(share_path, F_OK), 0);
    kv_expect(kv_keyspace(guests[0], "k"), "k", "v"); /* its name still holds */
    kv_expect(keyspace, "k", "v");
    OK(sdb_close(guests[1]));
    OK(sdb_close(guests[0]));
}
END_TEST

/* ---- threads ------------------------------------------------------------------------------ */

enum { ADDERS = 4, ADDITIONS = 60 };

static sdb_status add_one(sdb_txn *txn, void *keyspace)
{
    uint64_t sum = 0;
    sdb_slice value;
    const sdb_status status = sdb_get(txn, keyspace, TEXT("sum"), &value);

    if (status == SDB_OK) sum = get_u64(value.data);
    if (status < SDB_OK) return status;
    sum++;
    return sdb_put(txn, keyspace, TEXT("sum"), (sdb_slice){&sum, sizeof sum});
}

static void *add_many(void *db)
{
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    for (int i = 0; i < ADDITIONS; i++)
        MUST(sdb_txn_run(db, SDB_TXN_WRITE, add_one, keyspace, 100000));
    return NULL;
}

START_TEST(threads_of_two_guests_go_on_while_the_owner_closes)
{
    sdb_db *owner = share_open(0), *guests[] = {share_open(0), share_open(0)};
    pthread_t threads[ADDERS];
    uint64_t sum;
    size_t size;

    for (int i = 0; i < ADDERS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, add_many, guests[i % 2]), 0);
    (void)add_many(owner);
    OK(sdb_close(owner));
    for (int i = 0; i < ADDERS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    OK(sdb_get_copy(kv_keyspace(guests[0], "k"), TEXT("sum"), &sum, sizeof sum, &size));
    ck_assert_uint_eq(sum, (uint64_t)(ADDERS + 1) * ADDITIONS);
    OK(sdb_close(guests[0]));
    OK(sdb_close(guests[1]));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("share");
    TCase *tcase = share_case("handles");

    tcase_add_loop_test(tcase, guest_agrees_with_private_handle, 0, 3);
    tcase_add_test(tcase, catalog_changes_are_seen_and_receipts_are_not);
    tcase_add_test(tcase, guest_administers_and_loads);
    tcase_add_test(tcase, claim_holds_across_handles_until_rolled_back);
    tcase_add_test(tcase, write_lock_ends_with_a_commit_or_the_handle);
    tcase_add_test(tcase, closing_owner_lets_a_transaction_finish);
    tcase_add_test(tcase, reader_yields_to_a_writer_and_outlasts_it);
    tcase_add_test(tcase, exclusive_and_shared_handles_refuse_each_other);
    tcase_add_test(tcase, links_and_long_paths_lead_to_one_owner);
    tcase_add_test(tcase, threads_of_two_guests_go_on_while_the_owner_closes);
    suite_add_tcase(suite, tcase);
    suite_add_tcase(suite, share_access_case());
    suite_add_tcase(suite, share_snapshot_case());
    suite_add_tcase(suite, share_lazy_case());
    suite_add_tcase(suite, share_priority_case());
    suite_add_tcase(suite, share_expiry_case());
#ifndef __SANITIZE_THREAD__ /* which cannot follow a fork() of a process with threads */
    suite_add_tcase(suite, share_sql_case());
    suite_add_tcase(suite, share_process_case());
    suite_add_tcase(suite, share_takeover_case());
    suite_add_tcase(suite, share_transfer_case());
    suite_add_tcase(suite, share_undo_case());
    suite_add_tcase(suite, share_writer_case());
    suite_add_tcase(suite, share_large_commit_case());
    suite_add_tcase(suite, share_bypass_case());
#endif
    return kv_main(suite);
}
