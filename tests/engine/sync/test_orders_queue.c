/* SPDX-License-Identifier: Apache-2.0 */
/* test_orders_queue.c: what is put into a queue comes out once, in every order of the steps. */
#include "tests/engine/sync/explore.h"

#include <stdio.h>

#include "engine/sync/queue.c"
#include "tests/lib/suite.h"

enum { ELEMENTS = 3 };

static sdb_queue *queue;
static int one_to_one;
static unsigned taken_count[ELEMENTS + 1];

static void begin(void)
{
    sdb_queue_options options = SDB_QUEUE_OPTIONS_INIT;

    options.element_size = sizeof(uint64_t);
    options.capacity = 2;
    options.one_to_one = one_to_one;
    memset(taken_count, 0, sizeof taken_count);
    ck_assert_int_eq(sdb_queue_new(NULL, &options, &queue), SDB_OK);
}

/* The first thread puts more than there is room for, and closes; the others take what comes. */
static void put_or_take(unsigned thread)
{
    uint64_t element, last = 0;

    if (thread == 0) {
        for (element = 1; element <= ELEMENTS; element++)
            explore_claim(sdb_queue_put(queue, &element, 1, SDB_FOREVER) == 1);
        sdb_queue_close(queue);
        return;
    }
    while (sdb_queue_take(queue, &element, 1, SDB_FOREVER)) {
        explore_claim(element > last && element <= ELEMENTS);
        taken_count[last = element]++;
    }
}

static void end(void)
{
    for (unsigned i = 1; i <= ELEMENTS; i++) ck_assert_uint_eq(taken_count[i], 1);
    sdb_queue_free(queue);
}

START_TEST(what_is_put_is_taken_once)
{
    const struct explore_case two = {2, 2, begin, put_or_take, end};
    const struct explore_case three = {3, 1, begin, put_or_take, end};
    uint64_t orders = explore(&two);

    orders += explore(&three);
    one_to_one = 1;
    orders += explore(&two);
    printf("%llu orders\n", (unsigned long long)orders);
    ck_assert_uint_gt(orders, 1000);
}
END_TEST

/* ---- a queue that drops ------------------------------------------------------------------- */

static void begin_full(void)
{
    sdb_queue_options options = SDB_QUEUE_OPTIONS_INIT;

    options.element_size = sizeof(unsigned);
    options.capacity = 2;
    options.full = SDB_QUEUE_DROP_NEWEST;
    ck_assert_int_eq(sdb_queue_new(NULL, &options, &queue), SDB_OK);
    ck_assert_uint_eq(sdb_queue_put(queue, (unsigned[]){1, 2}, 2, 0), 2);
}

/* One puts another; two take one each, and the second may be quicker. */
static void put_into_full(unsigned thread)
{
    unsigned element = 3;

    if (thread == 0) {
        uint64_t there = sdb_queue_count(queue);

        explore_claim(sdb_queue_put(queue, &element, 1, 0) == 1);
        explore_claim(there == 2 || !sdb_queue_dropped(queue));
    } else {
        explore_claim(sdb_queue_take(queue, &element, 1, 0) == 1);
    }
}

static void end_full(void)
{
    ck_assert_uint_eq(sdb_queue_count(queue) + sdb_queue_dropped(queue), 1);
    sdb_queue_free(queue);
}

START_TEST(only_a_full_queue_drops)
{
    const struct explore_case c = {3, 2, begin_full, put_into_full, end_full};

    ck_assert_uint_gt(explore(&c), 100);
}
END_TEST

/* ---- without waiting ---------------------------------------------------------------------- */

static void put_and_take(unsigned thread)
{
    uint64_t element = thread + 1;

    explore_claim(sdb_queue_put(queue, &element, 1, SDB_FOREVER) == 1);
    explore_claim(sdb_queue_take(queue, &element, 1, 0) == 1);
    taken_count[element]++;
}

START_TEST(who_has_put_one_finds_one_however_slow_others_are)
{
    const struct explore_case c = {ELEMENTS, 1, begin, put_and_take, end};

    ck_assert_uint_gt(explore(&c), 100);
}
END_TEST

/* ---- those who sleep ---------------------------------------------------------------------- */

/* The first thread puts one for each of the others, and does not close: that would wake all. */
static void put_for_each(unsigned thread)
{
    uint64_t element;

    if (thread == 0)
        explore_claim(sdb_queue_put(queue, (uint64_t[]){1, 2, 3}, ELEMENTS, SDB_FOREVER) == 3);
    else if (sdb_queue_take(queue, &element, 1, SDB_FOREVER))
        taken_count[element]++;
}

START_TEST(each_element_wakes_one_who_sleeps)
{
    const struct explore_case c = {1 + ELEMENTS, 1, begin, put_for_each, end};

    ck_assert_uint_gt(explore(&c), 100);
}
END_TEST

/* The second thread takes one, and no more: that alone has to wake the first. */
static void select_room(unsigned thread)
{
    uint64_t element;

    if (thread == 1) {
        explore_claim(sdb_queue_take(queue, &element, 1, SDB_FOREVER) == 1);
        return;
    }
    for (element = 1; element <= ELEMENTS; element++) {
        explore_claim(sdb_queue_select_both(&queue, 1, 1, SDB_FOREVER) == 0);
        explore_claim(sdb_queue_put(queue, &element, 1, 0) == 1);
    }
}

static void end_with_two(void)
{
    ck_assert_uint_eq(sdb_queue_count(queue), 2);
    sdb_queue_free(queue);
}

/* _i: one to one. */
START_TEST(room_wakes_who_selects_for_it)
{
    const struct explore_case c = {2, 2, begin, select_room, end_with_two};

    one_to_one = _i;
    ck_assert_uint_gt(explore(&c), 100);
}
END_TEST

START_TEST(who_was_woken_and_has_not_run_is_not_woken_again)
{
    struct bell bell = {0};
    uint32_t heard = bell_listen(&bell);

    for (int i = 0; i < 10; i++) bell_ring(&bell, 1);
    ck_assert_uint_eq(bell_listeners(&bell), 1);
    bell_leave(&bell);
    ck_assert_uint_eq(bell_listen(&bell), heard + 1);
    ck_assert(bell_is_awaited(&bell));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("orders of queues");
    TCase *tcase = tcase_create("orders");

    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, what_is_put_is_taken_once);
    tcase_add_test(tcase, only_a_full_queue_drops);
    tcase_add_test(tcase, who_has_put_one_finds_one_however_slow_others_are);
    if (suite_runs_large_cases()) tcase_add_test(tcase, each_element_wakes_one_who_sleeps);
    tcase_add_loop_test(tcase, room_wakes_who_selects_for_it, 0, 2);
    tcase_add_test(tcase, who_was_woken_and_has_not_run_is_not_woken_again);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
