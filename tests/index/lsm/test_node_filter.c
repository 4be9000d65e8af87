/* SPDX-License-Identifier: Apache-2.0 */
/*
 * test_node_filter.c: Bloom filters in pages: no key that is there is denied, few that are not are
 * taken for there, and a filter comes back from the file as it was.
 */
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/mem.h"
#include "index/btree/btree.h"
#include "index/lsm/node_filter.h"
#include "tests/lib/suite.h"
#include "tests/engine/pager/pager_fixture.h"

enum { TREE = 7, MOST = 200000, ABSENT = 40000 };

static uint64_t hash_of(uint64_t n)
{
    uint8_t key[8];

    put_u64(key, htobe64(n));
    return sdb__filter_hash((struct bytes){key, sizeof key});
}

static bool ask(const struct filter *filter, uint64_t n)
{
    bool maybe = false;

    OK(sdb__filter_ask(filter, hash_of(n), &maybe));
    return maybe;
}

static const size_t counts[] = {0, 1, 100, 6000, 30000, MOST};

/* Each case: so many keys, in pages of 4 and 16 KiB, with 10 and 16 bits a key. */
START_TEST(a_filter_denies_no_key_and_few_others_pass)
{
    static uint64_t hashes[MOST];
    size_t count = counts[_i / 4], wrong = 0;
    unsigned bits = _i & 2 ? 16 : 10;
    struct filter filter;
    struct bulk bulk = {0};
    struct rig rig;
    struct btree tree = {.id = TREE};
    bool done = false;

    rig_init(&rig, false, 1, _i % 2 ? 16384 : 4096, 400);
    rig.verify = sdb__node_verify;
    rig_create(&rig);
    for (size_t i = 0; i < count; i++) hashes[i] = hash_of(i);
    bulk.pager = rig.pager;
    OK(sdb__filter_make(&sdb__mem_default, &bulk, TREE, hashes, count, bits, &tree.root));
    OK(sdb__bulk_write(&bulk));
    OK(sdb__bulk_adopt(&bulk));
    sdb__bulk_done(&bulk);
    rig.state.catalog_root = tree.root;
    OK(rig_checkpoint(&rig));
    rig_reopen(&rig);
    OK(sdb__filter_open(&sdb__mem_default, rig.pager, TREE, tree.root, &filter));
    for (size_t i = 0; i < count; i++)
        if (!ask(&filter, i)) ck_abort_msg("key %zu of %zu is denied", i, count);
    for (size_t i = 0; i < ABSENT; i++) wrong += ask(&filter, MOST + i);
    /* in theory 1 of 118, and 1 of 1067 */
    ck_assert_msg(wrong < ABSENT / (bits == 10 ? 40 : 300), "%zu of %d pass", wrong, ABSENT);
    if (count == 0) ck_assert_uint_eq(wrong, 0);
    sdb__filter_close(&sdb__mem_default, &filter);
    ck_assert_int_eq(sdb__filter_open(&sdb__mem_default, rig.pager, TREE + 1, tree.root, &filter),
                     SDB_CORRUPT);
    tree.pager = rig.pager;
    while (!done) OK(sdb__btree_free_some(&tree, &done)); /* it is a tree like any other */
    OK(rig_checkpoint(&rig));
    rig_done(&rig);
}
END_TEST

/* Each case: 10 and 16 bits a key. */
START_TEST(a_filter_in_memory_answers_as_one_in_pages)
{
    size_t wrong = 0;
    struct live_filter *live = sdb__live_new(&sdb__mem_default, MOST / 8 * (_i ? 16 : 10));

    ck_assert_ptr_nonnull(live);
    for (size_t i = 0; i < ABSENT; i++) ck_assert(!sdb__live_ask(live, hash_of(i)));
    for (size_t i = 0; i < MOST; i++) {
        sdb__live_add(live, hash_of(i));
        if (!sdb__live_ask(live, hash_of(i / 2))) ck_abort_msg("%zu is denied after %zu", i / 2, i);
    }
    for (size_t i = 0; i < ABSENT; i++) wrong += sdb__live_ask(live, hash_of(MOST + i));
    ck_assert_msg(wrong < ABSENT / (_i ? 300 : 40), "%zu of %d pass", wrong, ABSENT);
    sdb__mem_free(&sdb__mem_default, live);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("filter");
    TCase *cases = tcase_create("filter");

    tcase_set_timeout(cases, 60);
    tcase_add_loop_test(cases, a_filter_denies_no_key_and_few_others_pass, 0,
                        4 * (int)(sizeof counts / sizeof *counts));
    tcase_add_loop_test(cases, a_filter_in_memory_answers_as_one_in_pages, 0, 2);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
