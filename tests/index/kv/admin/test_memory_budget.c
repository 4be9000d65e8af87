/* SPDX-License-Identifier: Apache-2.0 */
/* test_memory_budget.c: many databases within one amount of memory. */
#include <pthread.h>
#include <sdb/memory_budget.h>
#include <sdb/sql.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/pager/pool.h"
#include "index/kv/core/shared_budget.h"
#include "tests/index/kv/kv_fixture.h"

enum { TENANTS_MAX = 200, SMALL = 500, LARGE = 9000, BATCH = 200 };

static struct kv_folder folder;
static sdb_options options;
static struct tenant {
    sdb_db *db;
    sdb_keyspace *keyspace;
    size_t value_size;
    unsigned count, round;
} tenants[TENANTS_MAX];

static void setup(void)
{
    kv_folder_make(&folder);
    options = SDB_OPTIONS_INIT;
    options.durability = SDB_DURABILITY_NONE;
    options.flags = SDB_OPEN_NO_THREADS;
    memset(tenants, 0, sizeof tenants);
}

static void teardown(void)
{
    sdb_memory_budget_free(options.memory_budget);
    for (unsigned i = 0; i < TENANTS_MAX; i++) MUST(sdb_close(tenants[i].db));
    kv_folder_remove(&folder);
}

static void make_budget(unsigned mib)
{
    OK(sdb_memory_budget_new((uint64_t)mib * MIB, &options.memory_budget));
}

static sdb_memory_budget_stats budget_stats(void)
{
    sdb_memory_budget_stats stats = {.size = sizeof stats};

    MUST(sdb_memory_budget_stat(options.memory_budget, &stats));
    return stats;
}

static const char *tenant_path(unsigned number)
{
    char name[20];

    (void)snprintf(name, sizeof name, "t%u", number);
    return kv_in(&folder, name);
}

static struct tenant *open_tenant(unsigned number, sdb_engine engine, size_t value_size)
{
    struct tenant *t = &tenants[number];

    MUST(sdb_open(tenant_path(number), &options, &t->db));
    t->keyspace = kv_make(t->db, "k", (int)engine);
    t->value_size = value_size;
    return t;
}

static uint64_t seed_of(const struct tenant *t, unsigned key)
{
    return (uint64_t)(t - tenants) << 40 | (uint64_t)t->round << 24 | key;
}

static void write_tenant(struct tenant *t, size_t bytes)
{
    uint8_t key[4], value[LARGE];

    t->count = (unsigned)(bytes / t->value_size);
    t->round++;
    for (unsigned i = 0; i < t->count;) {
        sdb_txn *txn = kv_begin(t->db, SDB_TXN_BATCH);

        for (const unsigned end = i + BATCH; i < t->count && i < end; i++) {
            put_u32(key, i);
            kv_fill(value, t->value_size, seed_of(t, i));
            MUST(sdb_put(txn, t->keyspace, (sdb_slice){key, 4}, (sdb_slice){value, t->value_size}));
        }
        MUST(sdb_txn_commit(txn));
    }
}

static void read_key(const struct tenant *t, unsigned number)
{
    uint8_t key[4], value[LARGE];
    size_t size;

    put_u32(key, number);
    MUST(sdb_get_copy(t->keyspace, (sdb_slice){key, 4}, value, sizeof value, &size));
    if (size != t->value_size || !kv_is_filled(value, size, seed_of(t, number)))
        ck_abort_msg("key %u of tenant %d is wrong", number, (int)(t - tenants));
}

static void read_tenant(const struct tenant *t, unsigned passes)
{
    for (unsigned i = 0; i < passes * t->count; i++) read_key(t, i % t->count);
}

static uint64_t cached_bytes(const struct tenant *t)
{
    const sdb_stats stats = kv_stats(t->db);

    return stats.cache_bytes + stats.cache_other_bytes;
}

static void expect_within_budget(void)
{
    const sdb_memory_budget_stats stats = budget_stats();
    uint64_t cached = 0;

    for (unsigned i = 0; i < TENANTS_MAX; i++)
        if (tenants[i].db) cached += cached_bytes(&tenants[i]);
    ck_assert_uint_le(cached, stats.assigned_bytes);
    ck_assert_uint_le(stats.least_bytes, stats.assigned_bytes);
    ck_assert_uint_le(stats.assigned_bytes, stats.limit_bytes);
}

START_TEST(a_busy_database_takes_the_memory_of_an_idle_one)
{
    make_budget(12);
    const struct tenant *first = open_tenant(0, SDB_ENGINE_BTREE, _i ? LARGE : SMALL);
    const struct tenant *second = open_tenant(1, SDB_ENGINE_BTREE, _i ? LARGE : SMALL);

    write_tenant(&tenants[0], (size_t)10 * MIB);
    read_tenant(first, 3);
    ck_assert_uint_gt(cached_bytes(first), (uint64_t)8 * MIB);
    write_tenant(&tenants[1], (size_t)10 * MIB);
    read_tenant(second, 3);
    ck_assert_uint_gt(cached_bytes(second), (uint64_t)8 * MIB);
    ck_assert_uint_gt(budget_stats().reclaimed_bytes, (uint64_t)6 * MIB);
    expect_within_budget();
    read_tenant(first, 1);
    kv_check_sound(first->db);
}
END_TEST

START_TEST(busy_databases_get_equal_shares)
{
    uint64_t random = 1;

    make_budget(12);
    for (unsigned i = 0; i < 3; i++)
        write_tenant(open_tenant(i, SDB_ENGINE_BTREE, SMALL), (size_t)8 * MIB);
    for (unsigned i = 0; i < 30000; i++) {
        const struct tenant *t = &tenants[i % 6 < 2 ? i % 6 : 2];

        read_key(t, (unsigned)random_below(&random, t->count));
    }
    for (unsigned i = 0; i < 3; i++)
        ck_assert_uint_gt(cached_bytes(&tenants[i]), (uint64_t)3 * MIB);
    expect_within_budget();
}
END_TEST

START_TEST(cache_bytes_limits_a_share)
{
    make_budget(32);
    options.cache_bytes = (uint64_t)2 * MIB;
    write_tenant(open_tenant(0, SDB_ENGINE_BTREE, SMALL), (size_t)6 * MIB);
    ck_assert_uint_eq(sdb__budget_share(tenants[0].db), options.cache_bytes);
    ck_assert_uint_le(cached_bytes(&tenants[0]), options.cache_bytes);
}
END_TEST

START_TEST(a_full_budget_refuses_another_database)
{
    sdb_memory_budget *none;
    sdb_db *db;

    SAYS(sdb_memory_budget_new(MIB, &none), SDB_INVALID, "at least 2 MiB");
    make_budget(2);
    write_tenant(open_tenant(0, SDB_ENGINE_BTREE, SMALL), MIB);
    write_tenant(open_tenant(1, SDB_ENGINE_LSM, SMALL), MIB);
    SAYS(sdb_open(tenant_path(2), &options, &db), SDB_LIMIT, "beside 2 open databases");
    OK(sdb_open(":memory:", &options, &db));
    OK(sdb_close(db));
    OK(sdb_close(tenants[0].db));
    tenants[0].db = NULL;
    ck_assert_uint_eq(budget_stats().databases, 1);
    write_tenant(open_tenant(2, SDB_ENGINE_BTREE, SMALL), MIB);
    read_tenant(&tenants[1], 1);
}
END_TEST

START_TEST(a_failed_database_is_not_written_to)
{
    make_budget(8);
    write_tenant(open_tenant(0, SDB_ENGINE_BTREE, SMALL), MIB / 2);
    const uint64_t written = tenants[0].db->pager->written;

    ck_assert_uint_gt(tenants[0].db->pager->frames_used, POOL_FRAMES_LEAST);
    (void)sdb__db_kill(tenants[0].db, SDB_IO);
    write_tenant(open_tenant(1, SDB_ENGINE_BTREE, SMALL), (size_t)12 * MIB);
    ck_assert_uint_eq(tenants[0].db->pager->written, written);
    IS(sdb_close(tenants[0].db), SDB_IO);
    tenants[0].db = NULL;
}
END_TEST

START_TEST(pages_that_cannot_be_written_keep_their_memory)
{
    struct io *io = kv_disk(1);
    struct tenant *stuck = &tenants[0];

    make_budget(8);
    *stuck = (struct tenant){kv_open(io, &options), .value_size = SMALL};
    stuck->keyspace = kv_keyspace(stuck->db, "k");
    write_tenant(stuck, (size_t)2 * MIB);
    sdb__sim_set_faults(io, &(struct sim_faults){.full = 65536});
    write_tenant(open_tenant(1, SDB_ENGINE_BTREE, SMALL), (size_t)12 * MIB);
    ck_assert_uint_gt(cached_bytes(stuck), (uint64_t)2 * MIB);
    expect_within_budget();
    sdb__sim_set_faults(io, &(struct sim_faults){0});
    read_tenant(stuck, 1);
    OK(sdb_close(stuck->db));
    stuck->db = NULL;
    sdb__io_free(io);
}
END_TEST

START_TEST(a_guest_joins_when_it_takes_over)
{
    make_budget(2);
    options.flags = SDB_OPEN_SHARED;
    write_tenant(open_tenant(0, SDB_ENGINE_BTREE, SMALL), MIB);
    sdb_db *owner = tenants[0].db;

    OK(sdb_open(tenant_path(0), &options, &tenants[0].db));
    tenants[0].keyspace = kv_keyspace(tenants[0].db, "k");
    ck_assert_uint_eq(budget_stats().databases, 1);
    OK(sdb_close(owner));
    (void)open_tenant(1, SDB_ENGINE_BTREE, SMALL);
    (void)open_tenant(2, SDB_ENGINE_BTREE, SMALL);
    write_tenant(&tenants[0], MIB);
    read_tenant(&tenants[0], 1);
    ck_assert_uint_eq(budget_stats().databases, 3);
}
END_TEST

START_TEST(an_attached_database_joins)
{
    char text[400];
    sdb_sql *sql;

    make_budget(8);
    OK(sdb_sql_open(open_tenant(0, SDB_ENGINE_BTREE, SMALL)->db, NULL, &sql));
    (void)snprintf(text, sizeof text, "ATTACH '%s' AS other", tenant_path(1));
    OK(sdb_sql_exec(sql, text, NULL, NULL));
    ck_assert_uint_eq(budget_stats().databases, 2);
    sdb_sql_close(sql);
    ck_assert_uint_eq(budget_stats().databases, 1);
}
END_TEST

START_TEST(a_forked_child_leaves_the_parents_databases_alone)
{
    int state;

    make_budget(8);
    write_tenant(open_tenant(0, SDB_ENGINE_BTREE, SMALL), (size_t)3 * MIB);
    const pid_t child = fork();

    if (child == 0) {
        write_tenant(open_tenant(1, SDB_ENGINE_BTREE, SMALL), (size_t)10 * MIB);
        _exit(budget_stats().databases != 1 || budget_stats().reclaimed_bytes != 0);
    }
    ck_assert(waitpid(child, &state, 0) == child && state == 0);
    read_tenant(&tenants[0], 1);
    kv_check_sound(tenants[0].db);
}
END_TEST

enum { THREADS = 4 };
static unsigned tenant_count;

static void *serve_tenants(void *first)
{
    for (unsigned round = 0; round < 2; round++) {
        for (struct tenant *t = first; t < tenants + tenant_count; t += THREADS) {
            write_tenant(t, MIB);
            read_tenant(t, 1);
        }
    }
    return NULL;
}

START_TEST(many_busy_databases_share_a_budget)
{
    pthread_t threads[THREADS];

    tenant_count = suite_count(20, TENANTS_MAX);
    make_budget(tenant_count * 256 / TENANTS_MAX);
    options.flags = 0;
    for (unsigned i = 0; i < tenant_count; i++)
        (void)open_tenant(i, i % 3 ? SDB_ENGINE_BTREE : SDB_ENGINE_LSM, i % 5 ? SMALL : LARGE);
    for (unsigned i = 0; i < THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, serve_tenants, &tenants[i]), 0);
    for (unsigned i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    ck_assert_uint_gt(budget_stats().reclaimed_bytes, 0);
    for (unsigned i = 0; i < tenant_count; i++) {
        read_tenant(&tenants[i], 1);
        kv_check_sound(tenants[i].db);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("memory_budget");
    TCase *cases = tcase_create("memory_budget");

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 600);
    tcase_add_loop_test(cases, a_busy_database_takes_the_memory_of_an_idle_one, 0, 2);
    tcase_add_test(cases, busy_databases_get_equal_shares);
    tcase_add_test(cases, cache_bytes_limits_a_share);
    tcase_add_test(cases, a_full_budget_refuses_another_database);
    tcase_add_test(cases, a_failed_database_is_not_written_to);
    tcase_add_test(cases, pages_that_cannot_be_written_keep_their_memory);
    tcase_add_test(cases, a_guest_joins_when_it_takes_over);
    tcase_add_test(cases, an_attached_database_joins);
    tcase_add_test(cases, a_forked_child_leaves_the_parents_databases_alone);
    tcase_add_test(cases, many_busy_databases_share_a_budget);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
