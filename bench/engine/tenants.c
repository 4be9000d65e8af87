/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tenants.c: the peak memory of many open databases with one memory budget.
 *
 *     tenants FOLDER [DATABASES [BUDGET_MIB [MIB_EACH]]]
 *
 * Four threads take turns with the databases, and write and read random keys of each. Every third
 * one has an LSM keyspace, and every fourth is compressed. A budget of 0 is none.
 */
#include <pthread.h>
#include <sdb/memory_budget.h>
#include <sdb/sdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

enum { THREADS = 4, TURNS = 2, VALUE_BYTES = 400, BATCH = 20, MIB = 1 << 20 };

struct tenant {
    sdb_db *db;
    sdb_keyspace *keyspace;
};

static struct tenant *tenants;
static size_t tenant_count;
static uint64_t key_count;

static void require(sdb_status status)
{
    if (status == SDB_OK) return;
    (void)fprintf(stderr, "tenants: %s: %s\n", sdb_status_name(status), sdb_errmsg());
    _Exit(1);
}

static uint64_t key_of(uint64_t number)
{
    return number * UINT64_C(0x9e3779b97f4a7c15);
}

static void take_turn(const struct tenant *t, uint64_t first, uint64_t end)
{
    uint64_t value[VALUE_BYTES / sizeof(uint64_t)] = {0};
    size_t size;

    for (uint64_t i = first; i < end;) {
        sdb_txn *txn;

        require(sdb_txn_begin(t->db, SDB_TXN_BATCH, &txn));
        for (unsigned left = BATCH; left && i < end; left--, i++) {
            value[0] = key_of(i);
            require(sdb_put(txn, t->keyspace, (sdb_slice){value, 8},
                            (sdb_slice){value, VALUE_BYTES}));
        }
        require(sdb_txn_commit(txn));
    }
    for (uint64_t i = 0; i < end; i++) {
        const uint64_t key = key_of(i);

        require(sdb_get_copy(t->keyspace, (sdb_slice){&key, 8}, value, sizeof value, &size));
        require(value[0] == key ? SDB_OK : SDB_CORRUPT);
    }
}

static void *serve(void *first)
{
    for (uint64_t turn = 0; turn < TURNS; turn++)
        for (size_t i = (size_t)((struct tenant *)first - tenants); i < tenant_count; i += THREADS)
            take_turn(&tenants[i], key_count * turn / TURNS, key_count * (turn + 1) / TURNS);
    return NULL;
}

static void open_tenants(const char *folder, const sdb_options *options)
{
    for (size_t i = 0; i < tenant_count; i++) {
        sdb_keyspace_options keyspace = SDB_KEYSPACE_OPTIONS_INIT;
        char path[4096];

        keyspace.engine = i % 3 ? SDB_ENGINE_BTREE : SDB_ENGINE_LSM;
        keyspace.compression = i % 4 ? SDB_COMPRESSION_NONE : SDB_COMPRESSION_ZSTD;
        (void)snprintf(path, sizeof path, "%s/tenant%zu.sdb", folder, i);
        require(sdb_open(path, options, &tenants[i].db));
        require(sdb_keyspace_make(tenants[i].db, "data", &keyspace, &tenants[i].keyspace));
    }
}

static uint64_t argument(int argc, char **argv, int index, uint64_t usual)
{
    return index < argc ? strtoull(argv[index], NULL, 10) : usual;
}

int main(int argc, char **argv)
{
    const uint64_t budget_mib = argument(argc, argv, 3, 256);
    sdb_options options = SDB_OPTIONS_INIT;
    pthread_t threads[THREADS];
    struct rusage usage;

    if (argc < 2) {
        (void)fputs("usage: tenants FOLDER [DATABASES [BUDGET_MIB [MIB_EACH]]]\n", stderr);
        return 2;
    }
    tenant_count = (size_t)argument(argc, argv, 2, 200);
    key_count = argument(argc, argv, 4, 8) * MIB / VALUE_BYTES;
    tenants = calloc(tenant_count + THREADS, sizeof *tenants);
    require(tenants ? SDB_OK : SDB_NOMEM);
    options.durability = SDB_DURABILITY_NONE;
    if (budget_mib) require(sdb_memory_budget_new(budget_mib * MIB, &options.memory_budget));
    open_tenants(argv[1], &options);
    for (size_t i = 0; i < THREADS; i++)
        require(pthread_create(&threads[i], NULL, serve, &tenants[i]) ? SDB_NOMEM : SDB_OK);
    for (size_t i = 0; i < THREADS; i++) (void)pthread_join(threads[i], NULL);
    for (size_t i = 0; i < tenant_count; i++) require(sdb_close(tenants[i].db));
    sdb_memory_budget_free(options.memory_budget);
    free(tenants);
    (void)getrusage(RUSAGE_SELF, &usage);
    printf("%zu databases: peak resident memory %ld MiB, %ld s of CPU\n", tenant_count,
           usage.ru_maxrss / 1024, (long)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec));
    return 0;
}
