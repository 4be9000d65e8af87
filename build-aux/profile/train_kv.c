/* SPDX-License-Identifier: Apache-2.0 */
/* Training for the key-value API: loads, reads, cursors, merges and deletions in three kinds
 * of keyspace, and then several threads at once. */
#include "build-aux/profile/train.h"

#include <pthread.h>
#include <sdb/sdb.h>
#include <stdio.h>

enum { KEYS = 40000, THREADS = 3, THREAD_COMMITS = 3000 };

struct store {
    sdb_db *db;
    sdb_keyspace *keyspace;
};

struct key {
    char text[32];
};

static void must(sdb_status status)
{
    if (status != SDB_OK && status != SDB_NOTFOUND && status != SDB_END)
        train_fail("the key-value API", sdb_errmsg());
}

static sdb_slice key_of(struct key *key, unsigned number)
{
    int size = snprintf(key->text, sizeof key->text, "buoy/%03u/%05u", number / 400, number);
    return (sdb_slice){key->text, (size_t)size};
}

static sdb_slice random_value(void)
{
    size_t size = train_random(500) ? 8 + train_random(200) : train_random(60000);
    return (sdb_slice){train_bytes(size), size};
}

static void load(const struct store *store, bool is_ordered)
{
    struct key key;
    for (unsigned number = 0; number < KEYS;) {
        sdb_txn *txn;
        must(sdb_txn_begin(store->db, train_random(2) ? SDB_TXN_BATCH : SDB_TXN_WRITE, &txn));
        for (unsigned left = 1U << train_random(13); left > 0; left--, number++)
            must(sdb_put(txn, store->keyspace,
                         key_of(&key, is_ordered ? number : train_random(KEYS)), random_value()));
        must(sdb_txn_commit(txn));
    }
}

static void scan(sdb_txn *txn, sdb_keyspace *keyspace, unsigned steps)
{
    struct key start;
    sdb_cursor *cursor;
    sdb_slice key, value;
    bool is_forward = train_random(4) != 0;
    must(sdb_cursor_open(txn, keyspace, NULL, &cursor));
    sdb_status status = sdb_cursor_seek(cursor, key_of(&start, train_random(KEYS)), &key, &value);
    for (; status == SDB_OK && steps > 0; steps--)
        status = (is_forward ? sdb_cursor_next : sdb_cursor_prev)(cursor, &key, &value);
    must(status);
    sdb_cursor_close(cursor);
}

static void read_some(const struct store *store)
{
    static char buffer[60000];
    struct key key;
    sdb_slice value;
    sdb_txn *txn;
    size_t size;
    must(sdb_txn_begin(store->db, SDB_TXN_READ, &txn));
    for (unsigned left = 1 + train_random(30); left > 0; left--)
        must(sdb_get(txn, store->keyspace, key_of(&key, train_random(KEYS + KEYS / 8)), &value));
    scan(txn, store->keyspace, 1U << train_random(10));
    sdb_txn_abort(txn);
    for (unsigned left = 8; left > 0; left--)
        must(sdb_get_copy(store->keyspace, key_of(&key, train_random(KEYS)), buffer, sizeof buffer,
                          &size));
}

static void change_some(const struct store *store)
{
    struct key buffer;
    sdb_slice value;
    sdb_txn *txn;
    must(sdb_txn_begin(store->db, SDB_TXN_WRITE, &txn));
    for (unsigned left = 1 + train_random(6); left > 0; left--) {
        sdb_slice key = key_of(&buffer, train_random(KEYS));
        must(sdb_get(txn, store->keyspace, key, &value));
        must(train_random(4) ? sdb_put(txn, store->keyspace, key, random_value())
                             : sdb_del(txn, store->keyspace, key));
    }
    if (train_random(8) == 0) scan(txn, store->keyspace, 20);
    must(sdb_txn_commit(txn));
    must(sdb_put(NULL, store->keyspace, key_of(&buffer, train_random(KEYS)), random_value()));
}

static sdb_status count_visit(sdb_txn *txn, void *context)
{
    const struct store *store = context;
    const int64_t one = 1;
    sdb_slice value;
    must(sdb_get(txn, store->keyspace, (sdb_slice){"visits", 6}, &value));
    return sdb_merge(txn, store->keyspace, SDB_MERGE_ADD, (sdb_slice){"visits", 6},
                     (sdb_slice){&one, sizeof one});
}

/* train_random is not for threads. */
static void *run_thread(void *context)
{
    const struct store *store = context;
    struct key key;
    for (unsigned i = 0; i < THREAD_COMMITS; i++) {
        must(sdb_txn_run(store->db, SDB_TXN_WRITE, count_visit, context, 600000));
        must(sdb_put(NULL, store->keyspace, key_of(&key, i * 13 % KEYS), (sdb_slice){"seen", 4}));
    }
    return NULL;
}

static void train_keyspace(sdb_db *db, const char *name, const sdb_keyspace_options *options)
{
    struct store store = {db, NULL};
    must(sdb_keyspace_make(db, name, options, &store.keyspace));
    load(&store, true);
    load(&store, false);
    for (unsigned i = 0; i < 4000; i++) {
        read_some(&store);
        change_some(&store);
    }
    pthread_t threads[THREADS];
    for (size_t i = 0; i < THREADS; i++)
        if (pthread_create(&threads[i], NULL, run_thread, &store) != 0)
            train_fail("pthread_create", "cannot start a thread");
    for (size_t i = 0; i < THREADS; i++)
        pthread_join(threads[i], NULL);
    must(sdb_del_range(NULL, store.keyspace, &(sdb_range){.prefix = {"buoy/01", 7}}));
}

void train_keys_and_values(const char *path)
{
    sdb_options options = SDB_OPTIONS_INIT;
    sdb_keyspace_options plain = SDB_KEYSPACE_OPTIONS_INIT, compressed = plain, lsm = plain;
    sdb_db *db;
    options.durability = SDB_DURABILITY_NONE;
    options.cache_bytes = 16 << 20;
    options.checkpoint_bytes = 16 << 20;
    compressed.compression = SDB_COMPRESSION_LZ4;
    compressed.ttl_ms = 86400000;
    lsm.engine = SDB_ENGINE_LSM;
    if (sdb_open(path, &options, &db) != SDB_OK) train_fail(path, sdb_errmsg());
    train_keyspace(db, "plain", &plain);
    train_keyspace(db, "compressed", &compressed);
    train_keyspace(db, "lsm", &lsm);
    must(sdb_close(db));
}
