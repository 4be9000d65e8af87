/* SPDX-License-Identifier: Apache-2.0 */
/* test_queue.c: what is put comes out, once and in order, whoever waits for whom. */
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>

#include "tests/lib/suite.h"
#include "tests/engine/sync/wakes.h"
#include <sdb/guard.h>
#include <sdb/sync.h>

enum { THREADS = 3, ELEMENTS = 30000, PAIRS = 20000, BATCH = 7 };

struct element {
    uint32_t from, number;
};

static int one_to_one;

static sdb_queue *make(size_t size, size_t capacity, sdb_queue_full full)
{
    sdb_queue_options options = SDB_QUEUE_OPTIONS_INIT;
    sdb_queue *made;

    options.element_size = size;
    options.capacity = capacity;
    options.full = full;
    options.one_to_one = one_to_one;
    ck_assert_int_eq(sdb_queue_new(NULL, &options, &made), SDB_OK);
    return made;
}

static sdb_queue *queue;
static _Atomic unsigned char seen[THREADS][ELEMENTS];

static void *put_many(void *context)
{
    struct element batch[BATCH];

    for (uint32_t i = 0; i < ELEMENTS;) {
        size_t count = i % BATCH + 1 < ELEMENTS - i ? i % BATCH + 1 : ELEMENTS - i;

        for (uint32_t k = 0; k < count; k++)
            batch[k] = (struct element){(uint32_t)(uintptr_t)context, i + k};
        if (sdb_queue_put(queue, batch, count, SDB_FOREVER) != count) abort();
        i += (uint32_t)count;
    }
    return NULL;
}

/* Of each thread's elements a taker sees the later ones later. */
static void *take_many(void *unused)
{
    int64_t last[THREADS] = {-1, -1, -1};
    struct element batch[BATCH];
    size_t count;

    while ((count = sdb_queue_take(queue, batch, BATCH, SDB_FOREVER)) != 0)
        for (size_t i = 0; i < count; i++) {
            if (batch[i].number <= last[batch[i].from]) abort();
            last[batch[i].from] = batch[i].number;
            atomic_fetch_add(&seen[batch[i].from][batch[i].number], 1);
        }
    return unused;
}

/* Each case: a capacity; with the smallest all wait all the time. */
static const size_t capacities[] = {1, 16, 4096};

START_TEST(each_element_comes_out_once_and_in_order)
{
    pthread_t putters[THREADS], takers[THREADS];

    queue = make(sizeof(struct element), capacities[_i], SDB_QUEUE_WAIT);
    for (uintptr_t i = 0; i < THREADS; i++) {
        ck_assert_int_eq(pthread_create(&putters[i], NULL, put_many, (void *)i), 0);
        ck_assert_int_eq(pthread_create(&takers[i], NULL, take_many, NULL), 0);
    }
    for (int i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(putters[i], NULL), 0);
    sdb_queue_close(queue);
    for (int i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(takers[i], NULL), 0);
    for (size_t i = 0; i < (size_t)THREADS * ELEMENTS; i++)
        if (seen[i / ELEMENTS][i % ELEMENTS] != 1) ck_abort_msg("element %zu", i);
    sdb_queue_free(queue);
}
END_TEST

static sdb_queue *back;

static void *answer_all(void *unused)
{
    int word;

    while (sdb_queue_take(queue, &word, 1, SDB_FOREVER))
        if (sdb_queue_put(back, &word, 1, SDB_FOREVER) != 1) abort();
    return unused;
}

/* _i: one to one. */
START_TEST(no_wake_up_is_lost)
{
    const int pairs = wakes_rounds(4, PAIRS);
    pthread_t thread;

    one_to_one = _i;
    queue = make(sizeof(int), 2, SDB_QUEUE_WAIT);
    back = make(sizeof(int), 2, SDB_QUEUE_WAIT);
    ck_assert_int_eq(pthread_create(&thread, NULL, answer_all, NULL), 0);
    for (int i = 0; i < pairs; i++) {
        int word = -1;

        if (sdb_queue_put(queue, &i, 1, SDB_FOREVER) != 1) ck_abort();
        if (i % 2 && sdb_queue_select(&back, 1, SDB_FOREVER) != 0) ck_abort();
        if (sdb_queue_take(back, &word, 1, SDB_FOREVER) != 1 || word != i) ck_abort();
    }
    sdb_queue_close(queue);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    sdb_queue_free(queue);
    sdb_queue_free(back);
}
END_TEST

START_TEST(a_full_queue_does_as_it_was_told)
{
    const int words[] = {1, 2, 3, 4, 5, 6};
    int got[6];

    queue = make(sizeof(int), 4, SDB_QUEUE_WAIT);
    ck_assert_uint_eq(sdb_queue_put(queue, words, 6, 0), 4);
    ck_assert_uint_eq(sdb_queue_put(queue, words, 1, sdb_clock_ns() + SDB_MS_NS), 0);
    ck_assert_uint_eq(sdb_queue_count(queue), 4);
    ck_assert_uint_eq(sdb_queue_take(queue, got, 6, 0), 4);
    ck_assert_uint_eq(sdb_queue_take(queue, got, 6, sdb_clock_ns() + SDB_MS_NS), 0);
    ck_assert_mem_eq(got, words, 4 * sizeof(int));
    sdb_queue_free(queue);
    queue = make(sizeof(int), 4, SDB_QUEUE_DROP_NEWEST);
    ck_assert_uint_eq(sdb_queue_put(queue, words, 6, 0), 6);
    ck_assert_uint_eq(sdb_queue_take(queue, got, 6, 0), 4);
    ck_assert_mem_eq(got, words, 4 * sizeof(int));
    ck_assert_uint_eq(sdb_queue_dropped(queue), 2);
    sdb_queue_free(queue);
    queue = make(sizeof(int), 4, SDB_QUEUE_DROP_OLDEST);
    ck_assert_uint_eq(sdb_queue_put(queue, words, 6, 0), 6);
    ck_assert_uint_eq(sdb_queue_take(queue, got, 6, 0), 4);
    ck_assert_mem_eq(got, words + 2, 4 * sizeof(int));
    ck_assert_uint_eq(sdb_queue_dropped(queue), 2);
    sdb_queue_free(queue);
}
END_TEST

START_TEST(one_of_several_is_found)
{
    sdb_queue *queues[3];
    int word = 1, found[3] = {0};

    for (int i = 0; i < 3; i++) queues[i] = make(sizeof(int), 4, SDB_QUEUE_WAIT);
    ck_assert_int_eq(sdb_queue_select(queues, 3, 0), -1);
    ck_assert_int_eq(sdb_queue_select(queues, 3, sdb_clock_ns() + SDB_MS_NS), -1);
    ck_assert_uint_eq(sdb_queue_put(queues[1], &word, 1, 0), 1);
    ck_assert_int_eq(sdb_queue_select(queues, 3, SDB_FOREVER), 1);
    ck_assert_uint_eq(sdb_queue_put(queues[2], &word, 1, 0), 1);
    for (int i = 0; i < 30; i++) found[sdb_queue_select(queues, 3, SDB_FOREVER)]++;
    ck_assert_int_eq(found[0], 0);
    ck_assert(found[1] && found[2]); /* both have their turn */
    sdb_queue_close(queues[0]);
    for (int i = 0; i < 3; i++) found[0] += sdb_queue_select(queues, 3, 0) == 0;
    ck_assert_int_gt(found[0], 0);
    for (int i = 0; i < 3; i++) sdb_queue_free(queues[i]);
}
END_TEST

START_TEST(one_that_has_room_is_found)
{
    sdb_queue *full = make(sizeof(int), 2, SDB_QUEUE_WAIT), *queues[SDB_QUEUE_SELECT_MOST];
    sdb_queue *drops = make(sizeof(int), 2, SDB_QUEUE_DROP_OLDEST);
    const unsigned count = SDB_QUEUE_SELECT_MOST, last = count - 1;
    int words[2] = {0};

    for (unsigned i = 0; i < count; i++) queues[i] = full;
    ck_assert_int_eq(sdb_queue_select_both(queues, count, UINT64_C(1) << last, 0), last);
    ck_assert_uint_eq(sdb_queue_put(full, words, 2, 0) + sdb_queue_put(drops, words, 2, 0), 4);
    ck_assert_int_eq(sdb_queue_select_both(queues, 2, 3, sdb_clock_ns() + SDB_MS_NS), -1);
    ck_assert_int_eq(sdb_queue_select_both(queues, 2, 1, 0), 1); /* to take from */
    queues[1] = drops;
    ck_assert_int_eq(sdb_queue_select_both(queues, 2, 3, 0), 1);
    sdb_queue_close(full);
    ck_assert_int_eq(sdb_queue_select_both(queues, 1, 1, 0), 0);
    sdb_queue_free(full);
    sdb_queue_free(drops);
}
END_TEST

START_TEST(what_makes_no_sense_is_refused)
{
    sdb_queue_options options = SDB_QUEUE_OPTIONS_INIT;

    ck_assert_int_eq(sdb_queue_new(NULL, &options, &queue), SDB_INVALID);
    options.element_size = 1;
    options.capacity = SDB_QUEUE_CAPACITY_MOST + 1;
    ck_assert_int_eq(sdb_queue_new(NULL, &options, &queue), SDB_INVALID);
    options.capacity = 1;
    options.full = SDB_QUEUE_DROP_OLDEST;
    options.one_to_one = 1;
    ck_assert_int_eq(sdb_queue_new(NULL, &options, &queue), SDB_INVALID);
    options.one_to_one = 0;
    options.size = 1;
    ck_assert_int_eq(sdb_queue_new(NULL, &options, &queue), SDB_INVALID);
    sdb_queue_free(NULL);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("queue");
    TCase *cases = tcase_create("queue");

    tcase_set_timeout(cases, 30);
    tcase_add_loop_test(cases, each_element_comes_out_once_and_in_order, 0, 3);
    tcase_add_loop_test(wakes_case(suite), no_wake_up_is_lost, 0, 2);
    tcase_add_test(cases, a_full_queue_does_as_it_was_told);
    tcase_add_test(cases, one_of_several_is_found);
    tcase_add_test(cases, one_that_has_room_is_found);
    tcase_add_test(cases, what_makes_no_sense_is_refused);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
