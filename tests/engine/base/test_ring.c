/* SPDX-License-Identifier: Apache-2.0 */
/* test_ring.c: nodes have their shares of the keys, and keys move only if they have to. */
#include <stdio.h>
#include <string.h>

#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"
#include <sdb/ring.h>

enum { NODES = 10, KEYS = 100000, KINDS = SDB_RING_KETAMA + 1, NAME = 16 };

static char names[NODES][NAME];
static sdb_ring_node nodes[NODES];

static void setup(void)
{
    for (int i = 0; i < NODES; i++) {
        (void)snprintf(names[i], NAME, "10.0.0.%d:7000", i);
        nodes[i] = (sdb_ring_node){names[i], 1000};
    }
}

static sdb_ring *make(int kind, const sdb_ring_node *from, size_t count)
{
    sdb_ring *ring;

    ck_assert_int_eq(sdb_ring_new(NULL, (sdb_ring_kind)kind, from, count, &ring), SDB_OK);
    return ring;
}

static sdb_slice slice(const int *key)
{
    return (sdb_slice){key, sizeof *key};
}

/* _i: the kind. A node has so much of the keys as its weight says; without weight it has none. */
START_TEST(each_node_has_its_share)
{
    static const double off[KINDS] = {0.05, 0.05, 0.35};
    int count[NODES] = {0};
    double all = 0;
    sdb_ring *ring;

    for (int i = 0; i < NODES; i++) all += nodes[i].weight = (uint32_t)i * 100;
    ring = make(_i, nodes, NODES);
    for (int key = 0; key < KEYS; key++) count[sdb_ring_find(ring, slice(&key))]++;
    ck_assert_int_eq(count[0], 0);
    for (int i = 1; i < NODES; i++) {
        double share = nodes[i].weight / all * KEYS;

        ck_assert_msg(count[i] > share * (1 - off[_i]) && count[i] < share * (1 + off[_i]),
                      "node %d has %d keys, not %.0f", i, count[i], share);
    }
    sdb_ring_free(ring);
}
END_TEST

/* _i: the kind. The last node goes: its keys go to others, and nearly all others stay. */
START_TEST(keys_stay_when_another_node_goes)
{
    sdb_ring *before = make(_i, nodes, NODES), *after = make(_i, nodes, NODES - 1);
    int moved = 0;

    for (int key = 0; key < KEYS; key++) {
        size_t order[2], now = sdb_ring_find(after, slice(&key));

        ck_assert_uint_eq(sdb_ring_order(before, slice(&key), order, 2), 2);
        ck_assert_uint_eq(order[0], sdb_ring_find(before, slice(&key)));
        ck_assert_uint_ne(order[0], order[1]);
        if (order[0] == NODES - 1 && _i != SDB_RING_MAGLEV) ck_assert_uint_eq(now, order[1]);
        moved += order[0] != NODES - 1 && now != order[0];
    }
    ck_assert_msg(moved <= (_i == SDB_RING_MAGLEV ? KEYS / 20 : 0), "%d keys moved", moved);
    sdb_ring_free(before);
    sdb_ring_free(after);
}
END_TEST

START_TEST(the_order_of_nodes_does_not_matter)
{
    sdb_ring_node turned[NODES];
    sdb_ring *one, *other;

    for (uint32_t i = 0; i < NODES; i++) {
        nodes[i].weight += i;
        turned[(i * 7 + 3) % NODES] = nodes[i];
    }
    one = make(_i, nodes, NODES);
    other = make(_i, turned, NODES);
    for (int key = 0; key < KEYS; key++)
        ck_assert_uint_eq((sdb_ring_find(one, slice(&key)) * 7 + 3) % NODES,
                          sdb_ring_find(other, slice(&key)));
    sdb_ring_free(one);
    sdb_ring_free(other);
}
END_TEST

START_TEST(all_nodes_come_in_the_order_but_those_without_weight)
{
    size_t order[NODES + 1];
    unsigned seen = 0;
    sdb_ring *ring;

    nodes[4].weight = 0;
    ring = make(_i, nodes, NODES);
    ck_assert_uint_eq(sdb_ring_order(ring, slice(&(int){1}), order, NODES + 1), NODES - 1);
    for (int i = 0; i < NODES - 1; i++) seen |= 1u << order[i];
    ck_assert_uint_eq(seen, ((1u << NODES) - 1) & ~(1u << 4));
    sdb_ring_free(ring);
}
END_TEST

/* Nobody has more than a quarter above his share, though a third of all asks for one key. */
START_TEST(no_node_is_given_too_much)
{
    uint64_t loads[NODES] = {0};
    sdb_ring *ring;

    nodes[0].weight = 3000;
    ring = make(_i, nodes, NODES);
    for (int i = 0; i < KEYS / 10; i++) {
        int key = i % 3 ? i : 0;

        loads[sdb_ring_balance(ring, slice(&key), loads, 25)]++;
    }
    for (int i = 0; i < NODES; i++)
        ck_assert_uint_le(loads[i], KEYS / 10 * nodes[i].weight / 12000 * 5 / 4 + 2);
    ck_assert_uint_eq(sdb_ring_balance(ring, slice(&(int){5}), (uint64_t[NODES]){0}, 25),
                      sdb_ring_find(ring, slice(&(int){5})));
    sdb_ring_free(ring);
}
END_TEST

START_TEST(numbers_stay_or_become_the_new_one)
{
    int moved = 0;

    ck_assert_uint_eq(sdb_ring_jump(5, 0), 0);
    for (uint64_t key = 0; key < KEYS; key++) {
        uint32_t before = sdb_ring_jump(key * 0x9e3779b97f4a7c15, 99);
        uint32_t after = sdb_ring_jump(key * 0x9e3779b97f4a7c15, 100);

        ck_assert(after == before || after == 99);
        moved += after != before;
    }
    ck_assert_msg(moved > KEYS / 125 && moved < KEYS / 80, "%d moved", moved);
}
END_TEST

START_TEST(wrong_nodes_are_refused)
{
    sdb_ring *ring = NULL;

    ck_assert_int_eq(sdb_ring_new(NULL, SDB_RING_KETAMA, nodes, 0, &ring), SDB_INVALID);
    ck_assert_int_eq(sdb_ring_new(NULL, (sdb_ring_kind)9, nodes, 1, &ring), SDB_INVALID);
    for (int i = 0; i < NODES; i++) nodes[i].weight = 0;
    ck_assert_int_eq(sdb_ring_new(NULL, 0, nodes, NODES, &ring), SDB_INVALID);
    nodes[3].weight = 1;
    nodes[1].name = nodes[7].name;
    ck_assert_int_eq(sdb_ring_new(NULL, 0, nodes, NODES, &ring), SDB_INVALID);
    ck_assert_str_eq(sdb_errmsg(), "duplicate ring node name 10.0.0.7:7000");
    nodes[1].name = NULL;
    ck_assert_int_eq(sdb_ring_new(NULL, 0, nodes, NODES, &ring), SDB_INVALID);
    ck_assert_ptr_null(ring);
}
END_TEST

START_TEST(without_memory_there_is_no_ring)
{
    struct sparing sparing = {.refusals = 1};
    const sdb_allocator allocator = sparing_allocator(&sparing);
    sdb_ring *ring;
    int n = 1;

    while (sdb_ring_new(&allocator, (sdb_ring_kind)_i, nodes, NODES, &ring) != SDB_OK) {
        ck_assert_int_eq(sparing.out, 0);
        sparing.refusals = ++n;
    }
    ck_assert_int_gt(n, 3);
    sdb_ring_free(ring);
    ck_assert_int_eq(sparing.out, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("ring");
    TCase *cases = tcase_create("ring");

    tcase_add_checked_fixture(cases, setup, NULL);
    tcase_add_loop_test(cases, each_node_has_its_share, 0, KINDS);
    tcase_add_loop_test(cases, keys_stay_when_another_node_goes, 0, KINDS);
    tcase_add_loop_test(cases, the_order_of_nodes_does_not_matter, 0, KINDS);
    tcase_add_loop_test(cases, all_nodes_come_in_the_order_but_those_without_weight, 0, KINDS);
    tcase_add_loop_test(cases, no_node_is_given_too_much, 0, KINDS);
    tcase_add_loop_test(cases, without_memory_there_is_no_ring, 0, KINDS);
    tcase_add_test(cases, numbers_stay_or_become_the_new_one);
    tcase_add_test(cases, wrong_nodes_are_refused);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
