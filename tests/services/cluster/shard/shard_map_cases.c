/* SPDX-License-Identifier: Apache-2.0 */
/* shard_map_cases.c: shard maps, and the format of the catalog. */
#include "engine/base/clock.h"
#include "services/cluster/shard/shard_catalog.h"
#include "tests/lib/suite.h"
#include "tests/services/cluster/shard/shard_cases.h"

START_TEST(hash_slots_are_the_top_bits_of_xxh3)
{
    sdb_shard_map *map = NULL;
    size_t index = 0;

    SUCCEEDS(sdb_shard_map_new(NULL, SDB_SHARD_HASH, SDB_SHARD_MAX_SHARDS, 1, &map));
    ck_assert_uint_eq(sdb_shard_map_find(map, (sdb_slice){NULL, 0}), 0x2d0);
    ck_assert_uint_eq(sdb_shard_map_find(map, TEXT("abc")), 0x78a);
    ck_assert_int_eq(sdb_shard_map_halve(map, 0, &index), SDB_LIMIT);
    sdb_shard_map_free(map);

    SUCCEEDS(sdb_shard_map_new(NULL, SDB_SHARD_HASH, 1, 1, &map));
    for (int i = 0; i < 16; i++) SUCCEEDS(sdb_shard_map_halve(map, 0, &index));
    ck_assert_int_eq(sdb_shard_map_halve(map, 0, &index), SDB_LIMIT);
    ck_assert_int_eq(sdb_shard_map_split(map, TEXT("a"), &index), SDB_INVALID);
    sdb_shard_map_free(map);
}
END_TEST

START_TEST(a_directory_holds_exactly_its_keys)
{
    sdb_shard_map *map = NULL;
    size_t index = 0;

    SUCCEEDS(sdb_shard_map_new(NULL, SDB_SHARD_DIRECTORY, 1, 1, &map));
    SUCCEEDS(sdb_shard_map_directory(map, TEXT("ab"), &index));
    SUCCEEDS(sdb_shard_map_directory(map, TEXT("ab"), &index));
    ck_assert_int_eq(sdb_shard_map_directory(map, TEXT("a/b"), &index), SDB_INVALID);
    ck_assert_uint_eq(sdb_shard_map_count(map), 3);
    ck_assert_uint_eq(sdb_shard_map_find(map, TEXT("ab")), index - 1);
    ck_assert_uint_eq(sdb_shard_map_find(map, TEXT("ab/")), index);
    ck_assert_uint_eq(sdb_shard_map_find(map, TEXT("ab/\xff")), index);
    ck_assert_uint_eq(sdb_shard_map_find(map, TEXT("ab0")), index + 1);
    for (char name[8]; sdb_shard_map_count(map) < SDB_SHARD_MAX_SHARDS - 1;) {
        const int size = snprintf(name, sizeof name, "%04u", (unsigned)map->count % 10000);

        SUCCEEDS(sdb_shard_map_directory(map, (sdb_slice){name, (size_t)size}, &index));
    }
    ck_assert_int_eq(sdb_shard_map_directory(map, TEXT("z"), &index), SDB_LIMIT);
    ck_assert_uint_eq(sdb_shard_map_count(map), SDB_SHARD_MAX_SHARDS - 1);
    sdb_shard_map_free(map);
}
END_TEST

START_TEST(a_plan_is_even_and_no_group_both_gives_and_takes)
{
    enum { MAX_SHARDS = 200, MAX_GROUPS = 40 };
    uint64_t random = suite_seed("plans", 1);

    for (unsigned round = 0; round < suite_count(30, 1000); round++) {
        const uint32_t shards = 1 + (uint32_t)random_below(&random, MAX_SHARDS);
        const uint32_t before = 1 + (uint32_t)random_below(&random, MAX_GROUPS);
        const uint32_t after = 1 + (uint32_t)random_below(&random, MAX_GROUPS);
        uint32_t plan[MAX_SHARDS], loads[MAX_GROUPS + 1] = {0}, placed = 0;
        uint64_t givers = 0, takers = 0;
        sdb_shard_map *map = NULL;

        SUCCEEDS(sdb_shard_map_new(NULL, SDB_SHARD_HASH, shards, before, &map));
        SUCCEEDS(sdb_shard_map_plan(map, after, plan));
        for (size_t i = 0; i < shards; i++) {
            const uint32_t old = sdb_shard_map_get(map, i).group;

            loads[plan[i]]++;
            givers |= (uint64_t)(plan[i] != old) << old;
            takers |= (uint64_t)(plan[i] != old) << plan[i];
        }
        for (uint32_t group = 1; group <= after; group++)
            if (loads[group] - shards / after <= 1) placed += loads[group];
        ck_assert_uint_eq(placed, shards);
        ck_assert_uint_eq(givers & takers, 0);
        ck_assert(after < before || takers % (UINT64_C(2) << before) == 0);
        sdb_shard_map_free(map);
    }
}
END_TEST

START_TEST(catalog_format_1_is_read_and_written)
{
    static const uint8_t bytes[] = {
        1, 9, 77, 3, 4,                                  /* format, epoch, id, replicas, last id */
        2, 1, 50, 1, 1, 10, 2, 51, 1, 2, 11, 10,         /* two groups */
        1, 4, 5, 1, 'k', 1,                              /* one range keyspace */
        2, 1, 1, 0, 0, 2, 1, 1, 'm', 2, 2, 8};           /* two shards */
    const sdb_slice whole = {bytes, sizeof bytes};
    struct text_writer out = {.allocator = &sdb__mem_default};
    struct shard_catalog *catalog = NULL;
    const struct shard *shard;

    for (size_t size = 1; size < sizeof bytes; size++)
        ck_assert_int_eq(
            sdb__shard_catalog_decode(out.allocator, (sdb_slice){bytes, size}, &catalog),
            SDB_CORRUPT);
    SUCCEEDS(sdb__shard_catalog_decode(out.allocator, whole, &catalog));
    shard = shard_of_key(&sdb__shard_keyspace_named(catalog, TEXT("k"))->map, TEXT("m"));
    ck_assert(shard->phase == SHARD_COPYING && shard->other == 2 && shard->move == 8);
    ck_assert(group_wants(&catalog->groups[2], 11) && !group_wants(&catalog->groups[2], 10));
    sdb__shard_catalog_encode(catalog, &out);
    ck_assert_int_eq(slice_order(written_bytes(&out), whole), 0);
    writer_done(&out);
    sdb__shard_catalog_free(catalog);
}
END_TEST

START_TEST(a_group_that_loses_a_node_while_it_forms_is_founded_again)
{
    const struct node_set nodes = {3, {11, 12, 13}}; /* 13 has replaced 10 */
    struct shard_catalog *catalog = NULL;

    SUCCEEDS(sdb__shard_catalog_decode(&sdb__mem_default, (sdb_slice){NULL, 0}, &catalog));
    catalog->group_count = 2;
    catalog->groups[1] = (struct shard_group){GROUP_FORMING, 77, 3, 3, {10, 11, 12}};
    catalog->groups[2] = (struct shard_group){GROUP_READY, 88, 3, 3, {10, 11, 12}};
    ck_assert(sdb__shard_repair(catalog, &nodes));
    ck_assert_uint_eq(catalog->groups[1].raft_id, 0);
    ck_assert_uint_eq(catalog->groups[1].nodes[0], 13);
    ck_assert(group_wants(&catalog->groups[1], 11) && group_wants(&catalog->groups[1], 12));
    ck_assert_uint_eq(catalog->groups[2].raft_id, 88);
    ck_assert(group_wants(&catalog->groups[2], 13));
    ck_assert(!sdb__shard_repair(catalog, &nodes));
    sdb__shard_catalog_free(catalog);
}
END_TEST

TCase *shard_map_cases(void)
{
    TCase *cases = tcase_create("map");

    tcase_set_timeout(cases, 120);
    tcase_add_test(cases, hash_slots_are_the_top_bits_of_xxh3);
    tcase_add_test(cases, a_directory_holds_exactly_its_keys);
    tcase_add_test(cases, a_plan_is_even_and_no_group_both_gives_and_takes);
    tcase_add_test(cases, catalog_format_1_is_read_and_written);
    tcase_add_test(cases, a_group_that_loses_a_node_while_it_forms_is_founded_again);
    return cases;
}
