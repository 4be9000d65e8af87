/* SPDX-License-Identifier: Apache-2.0 */
/* restore_fixture.c */
#include "tests/index/kv/restore_fixture.h"

#include <stdio.h>

#include "engine/base/bytes.h"

enum { SLOTS = 40, VALUE_MOST = 9000 };

struct io *io;
sdb_options options;
sdb_db *db;
sdb_keyspace *keyspace;
int engine;
uint64_t last, parted, flavour;

static uint64_t seed_of(uint64_t n)
{
    return n > parted ? n + flavour : n;
}

void open_database(void)
{
    OK(sdb__db_open(io, KV_PATH, &options, &db));
    keyspace = last ? kv_keyspace(db, "a") : kv_make(db, "a", engine);
    if (last == 0) last = 1;
}

void archive_begin(uint64_t seed)
{
    io = kv_disk(seed);
    options = kv_options(4096);
    options.cache_bytes = 4 * (uint64_t)MIB;
    options.log_limit_bytes = MIB;
    options.lsm_memory_bytes = 16 * KIB;
    options.archive_folder = "arch";
    if (seed % 2) options.log_compression = SDB_COMPRESSION_LZ4;
    last = parted = flavour = 0;
    open_database();
}

static size_t size_of(uint64_t n)
{
    return n % 11 == 3 ? 4000 + n % 5000 : n % 1500;
}

/* What commit n sets: "last", and a slot. */
struct change {
    uint8_t number[8], value[VALUE_MOST];
    char key[8];
};

static const struct change *change_of(uint64_t n)
{
    static struct change c;

    put_u64(c.number, n);
    kv_fill(c.value, size_of(n), seed_of(n));
    (void)snprintf(c.key, sizeof c.key, "k%u", (unsigned)(n % SLOTS));
    return &c;
}

sdb_status try_commit(uint64_t n)
{
    const struct change *c = change_of(n);
    sdb_txn *txn;

    OK(sdb_txn_begin(db, SDB_TXN_BATCH, &txn));
    OK(sdb_put(txn, keyspace, TEXT("last"), (sdb_slice){c->number, sizeof c->number}));
    OK(sdb_put(txn, keyspace, kv_slice(c->key), (sdb_slice){c->value, size_of(n)}));
    return sdb_txn_commit(txn);
}

void load_one(void)
{
    const struct change *c = change_of(++last);
    sdb_load *load;

    OK(sdb_load_begin(keyspace, &load));
    OK(sdb_load_put(load, kv_slice(c->key), (sdb_slice){c->value, size_of(last)}));
    IS(sdb_load_put(load, TEXT("a"), TEXT("")), SDB_INVALID);
    OK(sdb_load_put(load, TEXT("last"), (sdb_slice){c->number, sizeof c->number}));
    OK(sdb_load_commit(load));
}

void commit_many(unsigned count)
{
    for (; count; count--) OK(try_commit(++last));
}

void expect_state(const char *path, uint64_t n)
{
    sdb_options reading = kv_options(4096);
    sdb_db *copy;
    sdb_txn *txn;
    sdb_keyspace *space;
    sdb_slice value;
    uint64_t slots = 0;

    reading.flags |= SDB_OPEN_READONLY;
    OK(sdb__db_open(io, path, &reading, &copy));
    OK(sdb_keyspace_open(copy, "a", SDB_KEYSPACE_MUST_EXIST, &space));
    OK(sdb_txn_begin(copy, SDB_TXN_READ, &txn));
    OK(sdb_get(txn, space, TEXT("last"), &value));
    ck_assert_uint_eq(get_u64(value.data), n);
    for (uint64_t i = n; i > 1 && i + SLOTS > n; i--, slots++) {
        char key[8];

        (void)snprintf(key, sizeof key, "k%u", (unsigned)(i % SLOTS));
        OK(sdb_get(txn, space, kv_slice(key), &value));
        ck_assert_uint_eq(value.size, size_of(i));
        ck_assert(kv_is_filled(value.data, value.size, seed_of(i)));
    }
    OK(sdb_count(txn, space, NULL, &n));
    ck_assert_uint_eq(n, slots + 1);
    sdb_txn_abort(txn);
    OK(sdb_close(copy));
}

sdb_restore_options to_commit(uint64_t n)
{
    return (sdb_restore_options){.size = sizeof(sdb_restore_options), .archive_folder = "arch",
                                 .until_commit = n};
}

void expect_restored(uint64_t n)
{
    sdb_restore_options o = to_commit(n);
    sdb_restore_result result = {.size = sizeof result};

    OK(sdb__restore(io, "b.sdb", "r.sdb", &o, &result));
    ck_assert_uint_eq(result.commit, n);
    expect_state("r.sdb", n);
    OK(sdb__io_remove(io, "r.sdb"));
}

void expect_nothing(void)
{
    struct io_file *file;

    IS(sdb__io_open(io, "r.sdb", 0, &file), SDB_NOTFOUND);
    IS(sdb__io_open(io, "r.sdb.part", 0, &file), SDB_NOTFOUND);
}

void archive_die(void)
{
    IS(sdb__db_kill(db, SDB_IO), SDB_IO);
    (void)sdb_close(db);
}

void archive_end(void)
{
    OK(sdb_close(db));
    sdb__io_free(io);
}

void write_much(void)
{
    commit_many(150);
    OK(sdb_backup(db, "b.sdb", NULL, NULL));
    commit_many(2500); /* so many that segments are used again */
    OK(sdb_close(db));
    open_database();
    commit_many(300);
    OK(sdb_sync(db));
    archive_die();
    open_database();
    commit_many(300);
}
