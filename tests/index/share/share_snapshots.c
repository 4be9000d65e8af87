/* SPDX-License-Identifier: Apache-2.0 */
/* share_snapshots.c: a guest's snapshots, through the read cache and from one owner to the next. */
#include <pthread.h>
#include <stdlib.h>

#include "engine/base/clock.h"
#include "engine/io/backend.h"
#include "index/kv/core/above.h"
#include "index/kv/share/share_guest.h"
#include "tests/index/share/share_fixture.h"

enum { MODEL_KEYS = 70, MODEL_READERS = 4, MODEL_VALUE_MAX = 9000 };

/* What a keyspace holds: the seed of each value, or 0. */
struct contents {
    sdb_keyspace *keyspace; /* the guest's */
    uint32_t seeds[MODEL_KEYS];
    sdb_txn *txn;
};

#define ROWID(n) ((sdb_slice){&(uint64_t){htobe64(n)}, sizeof(uint64_t)})

static size_t size_of_seed(uint32_t seed)
{
    static const size_t sizes[] = {0, 8, 40, 40, 255, 256, 1500, MODEL_VALUE_MAX};

    return sizes[seed % 8];
}

static void expect_seed(sdb_status status, const sdb_slice *value, uint32_t seed)
{
    if (status != (seed ? SDB_OK : SDB_NOTFOUND)) ck_abort_msg("%d: %s", status, sdb_errmsg());
    if (seed &&
        (value->size != size_of_seed(seed) || !kv_is_filled(value->data, value->size, seed)))
        ck_abort_msg("the value is not that of seed %u", seed);
}

static void expect_key(const struct contents *c, uint64_t key)
{
    sdb_slice value;

    expect_seed(sdb_get(c->txn, c->keyspace, ROWID(key), &value), &value, c->seeds[key]);
}

static void expect_scan(const struct contents *c)
{
    sdb_slice key, value;
    sdb_cursor *cursor;

    MUST(sdb_cursor_open(c->txn, c->keyspace, NULL, &cursor));
    for (unsigned i = 0; i < MODEL_KEYS; i++)
        if (c->seeds[i]) expect_seed(sdb_cursor_next(cursor, &key, &value), &value, c->seeds[i]);
    IS(sdb_cursor_next(cursor, &key, &value), SDB_END);
    sdb_cursor_close(cursor);
}

static void change_key(struct contents *now, sdb_keyspace *keyspace, uint64_t *random)
{
    const uint64_t key = random_below(random, MODEL_KEYS), choice = random_below(random, 40);
    const uint32_t seed = choice < 8 ? 0 : 1 + (uint32_t)random_below(random, 1000000);
    const sdb_range range = {.lower = &ROWID(key), .upper = &ROWID(key + 1)};
    uint8_t value[MODEL_VALUE_MAX];

    now->seeds[key] = seed;
    kv_fill(value, size_of_seed(seed), seed);
    if (seed) MUST(sdb_put(NULL, keyspace, ROWID(key), (sdb_slice){value, size_of_seed(seed)}));
    else MUST(choice ? sdb_del(NULL, keyspace, ROWID(key)) : sdb_del_range(NULL, keyspace, &range));
}

/* _i: a B+tree that is sometimes dropped, or an LSM keyspace that is sometimes compacted. */
START_TEST(snapshots_agree_with_a_model)
{
    uint64_t random = suite_seed("snapshots_agree_with_a_model", 57);
    sdb_db *owner = share_open(0), *guest = share_open(0);
    struct contents now = {.keyspace = kv_make(guest, "k", _i ? SDB_ENGINE_LSM : SDB_ENGINE_BTREE)};
    struct contents readers[MODEL_READERS] = {{0}};

    for (unsigned n = 1; n < suite_counts(1500, 3000, 60000); n++) {
        const uint64_t which = random_below(&random, MODEL_READERS);
        struct contents *reader = &readers[which];

        if (n % 2) change_key(&now, n % 3 ? kv_keyspace(owner, "k") : now.keyspace, &random);
        if (!reader->txn || !random_below(&random, UINT64_C(1) << 3 * which)) {
            sdb_txn_abort(reader->txn);
            *reader = now;
            reader->txn = kv_begin(guest, SDB_TXN_READ);
        }
        expect_key(reader, random_below(&random, MODEL_KEYS));
        if (n % 40 == 0) expect_scan(reader);
        if (n % 170 == 0) OK(_i ? sdb_compact(now.keyspace, 0, NULL, NULL) : sdb_checkpoint(guest));
        if (n % 440 == 0 && !_i) {
            OK(sdb_keyspace_drop(now.keyspace));
            now = (struct contents){.keyspace = kv_keyspace(guest, "k")};
        }
        if (n % 250) continue;
        if (random_below(&random, 2)) share_depose(owner);
        OK(sdb_close(owner));
        owner = share_open(0);
    }
    for (unsigned i = 0; i < MODEL_READERS; i++) sdb_txn_abort(readers[i].txn);
    kv_check_sound(guest);
    OK(sdb_close(guest));
    OK(sdb_close(owner));
}
END_TEST

START_TEST(dropped_lsm_keyspace_shows_no_deleted_key_under_the_next_owner)
{
    sdb_db *owner = share_open(0), *guest = share_open(0);
    struct contents c = {.keyspace = kv_make(guest, "k", SDB_ENGINE_LSM), .seeds = {8, 0, 8}};

    for (uint64_t key = 0; key < 3; key++)
        OK(sdb_put(NULL, c.keyspace, ROWID(key), (sdb_slice){"", 0}));
    OK(sdb_compact(c.keyspace, 0, NULL, NULL));
    OK(sdb_del(NULL, c.keyspace, ROWID(1)));
    c.txn = kv_begin(guest, SDB_TXN_READ);
    OK(sdb_keyspace_drop(c.keyspace));
    OK(sdb_checkpoint(guest));
    OK(sdb_close(owner));
    expect_scan(&c);
    sdb_txn_abort(c.txn);
    OK(sdb_close(guest));
}
END_TEST

/* Every request needs the host's mutex, so a read that sent one would never return. */
START_TEST(cached_read_needs_no_request)
{
    sdb_db *owner = share_open(SDB_OPEN_NO_THREADS), *guest = share_open(0);
    struct contents c = {.keyspace = kv_keyspace(guest, "k"), .seeds = {1, 1}};
    const bool has_cache = owner->host->cache; /* it needs Linux 5.1 */
    uint8_t value[8];

    kv_fill(value, sizeof value, 1);
    for (uint64_t key = 0; key < 2; key++)
        OK(sdb_put(NULL, c.keyspace, ROWID(key), (sdb_slice){value, sizeof value}));
    for (uint64_t key = 0; key < 2; key++) {
        if (key && has_cache) (void)pthread_mutex_lock(&owner->host->mutex);
        c.txn = kv_begin(guest, SDB_TXN_READ);
        expect_key(&c, key);
        sdb_txn_abort(c.txn);
    }
    if (has_cache) (void)pthread_mutex_unlock(&owner->host->mutex);
    OK(sdb_close(guest));
    OK(sdb_close(owner));
}
END_TEST

START_TEST(overwritten_record_is_a_miss)
{
    struct cache_record record = {.commit = 1, .keyspace = 1, .ends = {1, CACHE_RECORD_BYTES}};
    const struct cache_key first = {1, {record.data, 1}, 1};
    struct read_cache *cache = malloc(sizeof *cache);

    ck_assert_ptr_nonnull(cache);
    memset(cache, 0, offsetof(struct read_cache, ring));
    cache->head = 8;
    sdb__read_cache_add(cache, &record);
    ck_assert(sdb__read_cache_get(cache, &first, NULL, NULL));
    cache->head += CACHE_RING_BYTES; /* the owner is about to write there */
    ck_assert(!sdb__read_cache_get(cache, &first, NULL, NULL));
    free(cache);
}
END_TEST

static _Atomic uint64_t pair_committed, pair_goal;

static void *count_in_pair(void *db)
{
    sdb_keyspace *keyspace = kv_keyspace(db, "k");

    for (uint64_t n = pair_committed + 1; n <= pair_goal; pair_committed = n++) {
        sdb_txn *txn = kv_begin(db, SDB_TXN_WRITE);

        for (uint64_t key = 0; key <= CACHE_GROUP_KEYS; key += CACHE_GROUP_KEYS)
            MUST(sdb_put(txn, keyspace, ROWID(key), (sdb_slice){&n, sizeof n}));
        MUST(sdb_txn_commit(txn));
    }
    return NULL;
}

/* _i: the writer is the owner, or another guest. */
START_TEST(reads_beside_commits_are_whole_and_fresh)
{
    sdb_db *dbs[3];
    sdb_keyspace *keyspace;
    pthread_t writer;

    for (int i = 0; i < 3; i++) dbs[i] = share_open(0);
    keyspace = kv_keyspace(dbs[2], "k");
    pair_goal++;
    (void)count_in_pair(dbs[_i]);
    pair_goal += suite_counts(500, 2000, 100000);
    ck_assert_int_eq(pthread_create(&writer, NULL, count_in_pair, dbs[_i]), 0);
    for (uint64_t before; (before = pair_committed) < pair_goal;) {
        uint64_t first;
        sdb_slice value;
        sdb_txn *txn;

        MUST(sdb_txn_begin(dbs[2], SDB_TXN_READ, &txn));
        MUST(sdb_get(txn, keyspace, ROWID(0), &value));
        first = get_u64(value.data);
        MUST(sdb_get(txn, keyspace, ROWID(CACHE_GROUP_KEYS), &value));
        if (first < before || first != get_u64(value.data)) ck_abort_msg("a stale or torn read");
        sdb_txn_abort(txn);
    }
    ck_assert_int_eq(pthread_join(writer, NULL), 0);
    for (int i = 3; i-- > 0;) OK(sdb_close(dbs[i]));
}
END_TEST

static sdb_db *checkpointer; /* NULL once it has run */

static void checkpoint_between_superblocks(struct io_op *op)
{
    if (checkpointer && op->offset == SUPERBLOCK_SIZE) {
        for (unsigned i = 0; i < 4; i++) {
            kv_put_text(kv_keyspace(checkpointer, "k"), "k", "new");
            OK(sdb_checkpoint(checkpointer));
        }
        checkpointer = NULL;
    }
    sdb__posix_run(op);
}

START_TEST(a_guest_checks_a_named_snapshot_beside_checkpoints)
{
    sdb_db *owner = share_open(0), *guest = share_open(0), *view;
    const struct io_backend *original = guest->io->backend;
    struct io_backend backend = *original;

    kv_put_text(kv_keyspace(owner, "k"), "k", "old");
    OK(sdb_snapshot_make(owner, "s"));
    OK(sdb_snapshot_open(guest, "s", &view));
    checkpointer = owner;
    backend.run = checkpoint_between_superblocks;
    guest->io->backend = &backend;
    kv_check_sound(view);
    guest->io->backend = original;
    ck_assert_ptr_null(checkpointer);
    OK(sdb_close(view));
    OK(sdb_close(guest));
    OK(sdb_close(owner));
}
END_TEST

/* With an expiring value, a guest must ask the owner for each snapshot. */
START_TEST(a_transaction_whose_renewal_failed_reads_no_empty_database)
{
    sdb_db *owner = share_open(0), *guest = share_open(0);
    sdb_keyspace *keyspace = kv_keyspace(guest, "k");
    sdb_slice value;

    OK(sdb_put_expiring(NULL, keyspace, TEXT("k"), TEXT("old"), 2 * sdb__clock_unix_ms()));
    sdb_txn *txn = kv_begin(guest, SDB_TXN_WRITE);

    owner->dead = SDB_IO;
    IS(sdb__txn_renew(txn), SDB_IO);
    owner->dead = SDB_OK;
    IS(sdb_get(txn, keyspace, TEXT("k"), &value), SDB_CONFLICT);
    OK(sdb_put(txn, keyspace, TEXT("k"), TEXT("new")));
    IS(sdb_txn_commit(txn), SDB_CONFLICT);
    kv_expect(keyspace, "k", "old");
    OK(sdb_close(guest));
    OK(sdb_close(owner));
}
END_TEST

TCase *share_snapshot_case(void)
{
    TCase *tcase = share_case("snapshots");

#ifndef __SANITIZE_THREAD__ /* like the other takeover tests */
    tcase_add_loop_test(tcase, snapshots_agree_with_a_model, 0, 2);
#endif
    tcase_add_test(tcase, dropped_lsm_keyspace_shows_no_deleted_key_under_the_next_owner);
    tcase_add_test(tcase, cached_read_needs_no_request);
    tcase_add_test(tcase, overwritten_record_is_a_miss);
    tcase_add_loop_test(tcase, reads_beside_commits_are_whole_and_fresh, 0, 2);
    tcase_add_test(tcase, a_guest_checks_a_named_snapshot_beside_checkpoints);
    tcase_add_test(tcase, a_transaction_whose_renewal_failed_reads_no_empty_database);
    return tcase;
}
