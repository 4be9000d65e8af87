/* SPDX-License-Identifier: Apache-2.0 */
/* rtree_damage.c: the part of test_rtree that stores damaged records and nodes. */
#include "engine/base/bytes.h"
#include "tests/models/geo/spatial/tree_fixture.h"

enum { CAPACITY = 8 };

static struct tree_fixture f;

static void set_up(void)
{
    tree_open(&f, (struct rtree_shape){2, CAPACITY, true}, NULL);
    tree_begin(&f, SDB_TXN_WRITE);
}

/* Stores a node with `count` equal slots. */
static void put_node(uint64_t id, unsigned level, int64_t child, unsigned count)
{
    struct rtree_node *node = sdb__rtree_node_new(&sdb__mem_default, 4, level, count);
    uint8_t key[RTREE_KEY_SIZE], stored[RTREE_NODE_BYTES_MAX];

    while (count--) rtree_node_append(node, child, (int32_t[]){1, 2, 3, 4});
    sdb__rtree_node_summarize(node);
    OK(sdb_put(f.io.txn, f.keyspace, sdb__rtree_key(key, RTREE_KEY_NODE, id),
               (sdb_slice){stored, sdb__rtree_node_encode(node, stored)}));
    sdb__mem_free(&sdb__mem_default, node);
}

static void put_main(uint64_t root, uint64_t count)
{
    OK(sdb__rtree_put_run(&f.io, &(struct rtree_run){.entries = {.count = count, .id = root}}));
}

/* The status with which a search of everything ends. */
static sdb_status search(bool is_nearest)
{
    struct rtree_cursor *cursor;
    struct rtree_filter all;
    sdb_status status;
    double distance;
    unsigned count;
    int64_t id;

    sdb__rtree_filter_all(&all);
    OK(sdb__rtree_cursor_new(f.io.tree, &cursor));
    status = is_nearest ? sdb__rtree_search_nearest(cursor, &f.io, &(struct rtree_metric){0})
                        : sdb__rtree_search(cursor, &f.io, &all);
    while (status == SDB_OK)
        status = is_nearest ? sdb__rtree_next_nearest(cursor, &id, NULL, &distance)
                            : sdb__rtree_next(cursor, 1, &id, NULL, &count);
    sdb__rtree_cursor_free(cursor);
    return status;
}

/* Commits, reopens, and expects the check to fail. So do searches if `stops_searches`. */
static void expect_damage(sdb_status wanted, const char *words, bool stops_searches)
{
    struct rtree_report report;

    tree_commit(&f);
    tree_reopen(&f);
    tree_begin(&f, SDB_TXN_READ);
    SAYS(sdb__box_table_check(&f.io, &report), wanted, words);
    IS(search(false), stops_searches ? wanted : SDB_END);
    IS(search(true), stops_searches ? wanted : SDB_END);
    tree_abort(&f);
}

static void tear_down(void) { tree_close(&f); }

START_TEST(a_cycle_is_corrupt)
{
    put_node(10, 2, 11, 1);
    put_node(11, 1, 10, 1);
    put_main(10, 1);
    expect_damage(SDB_CORRUPT, "not one level below", true);
}
END_TEST

/* It has 8^20 paths. */
START_TEST(shared_subtrees_are_corrupt)
{
    for (unsigned level = 0; level <= 20; level++) put_node(10 + level, level, 9 + level, CAPACITY);
    put_main(30, 1000000);
    expect_damage(SDB_CORRUPT, "more than one parent", true);
}
END_TEST

START_TEST(a_missing_node_is_corrupt)
{
    put_node(10, 1, 11, 1);
    put_main(10, 1);
    expect_damage(SDB_CORRUPT, "a node is missing", true);
}
END_TEST

START_TEST(an_overfull_node_is_corrupt)
{
    put_node(10, 0, 1, CAPACITY + 1);
    put_main(10, CAPACITY + 1);
    expect_damage(SDB_CORRUPT, "invalid header", true);
}
END_TEST

START_TEST(a_wrong_count_is_corrupt)
{
    put_node(10, 0, 1, 1);
    put_main(10, 2);
    expect_damage(SDB_CORRUPT, "wrong number of entries", false);
}
END_TEST

START_TEST(an_unreachable_node_is_corrupt)
{
    put_node(10, 0, 1, 1);
    expect_damage(SDB_CORRUPT, "unreachable", false);
}
END_TEST

START_TEST(a_tombstone_without_an_entry_is_corrupt)
{
    OK(sdb__rtree_delete(&f.io, 1, (int32_t[]){1, 2, 3, 4}));
    expect_damage(SDB_CORRUPT, "tombstones do not match", false);
    SAYS(sdb__rtree_fold_all(f.io.tree), SDB_CORRUPT, "a deleted entry does not exist");
}
END_TEST

START_TEST(an_entry_without_a_row_is_corrupt)
{
    OK(sdb__rtree_insert(&f.io, 1, (int32_t[]){1, 2, 3, 4}));
    expect_damage(SDB_CORRUPT, "do not match its rows", false);
}
END_TEST

START_TEST(a_later_format_version_is_refused)
{
    OK(sdb_put(f.io.txn, f.keyspace, TEXT("m"), TEXT("RTRE\2 and more")));
    expect_damage(SDB_INVALID, "format version 2", true);
}
END_TEST

void add_damage_cases(Suite *suite)
{
    TCase *cases = tcase_create("damage");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, set_up, tear_down);
    tcase_add_test(cases, a_cycle_is_corrupt);
    tcase_add_test(cases, shared_subtrees_are_corrupt);
    tcase_add_test(cases, a_missing_node_is_corrupt);
    tcase_add_test(cases, an_overfull_node_is_corrupt);
    tcase_add_test(cases, a_wrong_count_is_corrupt);
    tcase_add_test(cases, an_unreachable_node_is_corrupt);
    tcase_add_test(cases, a_tombstone_without_an_entry_is_corrupt);
    tcase_add_test(cases, an_entry_without_a_row_is_corrupt);
    tcase_add_test(cases, a_later_format_version_is_refused);
    suite_add_tcase(suite, cases);
}
