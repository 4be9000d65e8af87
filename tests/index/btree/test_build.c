/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_build.c: trees made in bulk: how full they are, what they cost, and what is left of one that
 * is given up. That they are trees prop_btree.c shows.
 */
#include <check.h>
#include <stdlib.h>

#include "index/btree/btree_build.h"
#include "tests/index/btree/btree_fixture.h"
#include "tests/lib/suite.h"

enum { TREE = 7, COUNT = 60000 };

/* Makes a tree of COUNT entries, and the pages the pager's. */
static sdb_status build(struct rig *rig, struct btree *out_tree)
{
    struct bulk bulk = {.pager = rig->pager};
    struct btree_build build = {&rig->memory.allocator, &bulk, .id = TREE};
    uint8_t key[8], value[40] = {0};
    sdb_status status = SDB_OK;

    for (uint64_t n = 0; status == SDB_OK && n < COUNT; n++) {
        put_u64(key, htobe64(n * n));
        status = sdb__btree_build_add(&build, (struct bytes){key, sizeof key}, NODE_INLINE,
                                      (struct bytes){value, n % sizeof value});
    }
    if (status == SDB_OK) status = sdb__btree_build_end(&build, out_tree);
    if (status == SDB_OK) status = sdb__bulk_write(&bulk);
    if (status == SDB_OK) status = sdb__bulk_adopt(&bulk);
    sdb__btree_build_done(&build);
    sdb__bulk_done(&bulk);
    return status;
}

static void begin(struct rig *rig)
{
    rig_init(rig, false, 1, 4096, 64);
    rig->verify = sdb__node_verify;
    rig_create(rig);
}

/* Nothing is in the database, and nothing in use. */
static void end(struct rig *rig)
{
    struct pager_stats stats;

    rig->state.catalog_root = 0;
    OK(rig_checkpoint(rig));
    OK(rig_checkpoint(rig));
    rig_check_space(rig);
    sdb__pager_stats(rig->pager, &stats);
    ck_assert_uint_eq(stats.pages, 0);
    rig_done(rig);
}

START_TEST(pages_are_full_and_none_passes_through_the_cache)
{
    static struct rig rig;
    struct pager_stats before, after;
    struct grove_census census;
    struct grove g;
    struct btree tree;
    bool done = false;

    begin(&rig);
    sdb__pager_stats(rig.pager, &before);
    OK(build(&rig, &tree));
    sdb__pager_stats(rig.pager, &after);
    ck_assert_uint_eq(after.hits + after.misses, before.hits + before.misses);
    ck_assert_uint_eq(after.dirty_pages, 0);
    ck_assert(tree.plain);
    g = (struct grove){.rig = &rig, .tree = tree, .key_most = btree_key_most(4096),
                       .count = COUNT};
    census = grove_check(&g, true);
    ck_assert_uint_eq(census.entries, COUNT);
    ck_assert_uint_ge(census.height, 3);
    ck_assert_uint_ge(census.leaf_bytes * 100, census.leaves * 4096 * 97);
    while (!done) OK(sdb__btree_free_some(&tree, &done));
    end(&rig);
}
END_TEST

START_TEST(a_plain_tree_is_freed_without_reading_its_leaves)
{
    static struct rig rig;
    struct pager_stats before, after;
    struct btree tree;
    bool done = false;

    begin(&rig);
    OK(build(&rig, &tree));
    rig.state.catalog_root = tree.root;
    OK(rig_checkpoint(&rig));
    rig_reopen(&rig);
    tree.pager = rig.pager;
    sdb__pager_stats(rig.pager, &before);
    while (!done) {
        OK(sdb__btree_free_some(&tree, &done));
        if (rand() % 2) OK(rig_checkpoint(&rig)); /* what is left is a tree */
    }
    sdb__pager_stats(rig.pager, &after);
    ck_assert_uint_ge(before.pages, 400);
    ck_assert_uint_le(after.misses - before.misses, before.pages / 50);
    end(&rig);
}
END_TEST

START_TEST(of_a_tree_that_was_not_made_nothing_is_left)
{
    static struct rig rig;
    struct btree tree;
    sdb_status status = SDB_NOMEM;
    bool done = false;

    begin(&rig);
    for (uint64_t n = 1; status != SDB_OK; n++) {
        struct pager_stats stats;

        rig.memory.requests = 0;
        rig.memory.fail_at = n;
        status = build(&rig, &tree);
        rig.memory.fail_at = 0;
        ck_assert(status == SDB_OK || status == SDB_NOMEM);
        sdb__pager_stats(rig.pager, &stats);
        if (status != SDB_OK) ck_assert_uint_eq(stats.pages, 0);
        rig_check_space(&rig);
    }
    while (!done) OK(sdb__btree_free_some(&tree, &done));
    end(&rig);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("build");
    TCase *cases = tcase_create("build");

    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, pages_are_full_and_none_passes_through_the_cache);
    tcase_add_test(cases, a_plain_tree_is_freed_without_reading_its_leaves);
    tcase_add_test(cases, of_a_tree_that_was_not_made_nothing_is_left);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
