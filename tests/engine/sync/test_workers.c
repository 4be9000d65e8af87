/* SPDX-License-Identifier: Apache-2.0 */
/* test_workers.c: every task runs once, in its turn, whatever threads come, go and sleep. */
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <string.h>

#include "tests/lib/suite.h"
#include "tests/engine/sync/wakes.h"
#include <sdb/guard.h>
#include <sdb/sync.h>

enum { GIVERS = 3, TASKS = 20000, ALONE = 20000, THREADS = 4 };

static sdb_workers *workers;

static void make(unsigned threads, uint64_t waiting_most)
{
    sdb_workers_options options = SDB_WORKERS_OPTIONS_INIT;

    options.threads = threads;
    options.waiting_most = waiting_most;
    ck_assert_int_eq(sdb_workers_new(NULL, &options, &workers), SDB_OK);
}

static void give(sdb_task *task)
{
    ck_assert_int_eq(sdb_workers_give(workers, task), SDB_OK);
}

static sdb_workers_stats stats(void)
{
    sdb_workers_stats s = {.size = sizeof s};

    sdb_workers_stat(workers, &s);
    return s;
}

/* ---- every task, once --------------------------------------------------------------------- */

static sdb_task tasks[GIVERS][TASKS];
static _Atomic unsigned char ran[GIVERS * TASKS];

static void mark(void *context, sdb_status status)
{
    atomic_fetch_add((_Atomic unsigned char *)context, status == SDB_OK ? 1 : 100);
}

static void *give_many(void *context)
{
    size_t giver = (size_t)(uintptr_t)context;

    for (size_t i = 0; i < TASKS; i++) {
        tasks[giver][i] = (sdb_task){.run = mark, .context = (void *)&ran[giver * TASKS + i],
                                     .priority = (sdb_priority)(i % 3)};
        if (sdb_workers_give(workers, &tasks[giver][i]) != SDB_OK) abort();
    }
    return NULL;
}

START_TEST(every_task_runs_once)
{
    pthread_t threads[GIVERS];

    make(THREADS, 0);
    for (size_t i = 0; i < GIVERS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, give_many, (void *)(uintptr_t)i), 0);
    for (int i = 0; i < 200; i++) { /* threads come and go meanwhile */
        sdb_workers_resize(workers, (unsigned)i % THREADS + 1);
        (void)sched_yield();
    }
    for (int i = 0; i < GIVERS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    sdb_workers_drain(workers);
    for (size_t i = 0; i < GIVERS * TASKS; i++)
        if (ran[i] != 1) ck_abort_msg("task %zu ran %d times", i, ran[i]);
    ck_assert_uint_eq(stats().begun, GIVERS * TASKS);
    ck_assert_uint_eq(stats().running + stats().waiting, 0);
    sdb_workers_free(workers);
}
END_TEST

/* Each time all threads have just gone to sleep, or are about to. */
START_TEST(no_wake_up_is_lost)
{
    _Atomic unsigned char count = 0;
    const int rounds = wakes_rounds(2, ALONE);

    make(2, 0);
    for (int i = 0; i < rounds; i++) {
        sdb_task task = {.run = mark, .context = (void *)&count};

        atomic_store(&count, 0);
        give(&task);
        sdb_workers_drain(workers);
        if (atomic_load(&count) != 1) ck_abort_msg("round %d", i);
    }
    sdb_workers_free(workers);
}
END_TEST

/* A task that gives others, down to the bottom of a tree. */
struct branch {
    sdb_task task;
    unsigned depth;
};
static _Atomic unsigned leaves;

static void grow(void *context, sdb_status status)
{
    struct branch *branch = context;

    if (status != SDB_OK || branch->depth == 0) {
        atomic_fetch_add(&leaves, 1);
        free(branch);
        return;
    }
    for (int i = 0; i < 2; i++) {
        struct branch *next = calloc(1, sizeof *next);

        if (!next) abort();
        next->depth = branch->depth - 1;
        next->task = (sdb_task){.run = grow, .context = next};
        if (sdb_workers_give(workers, &next->task) != SDB_OK) abort();
    }
    free(branch);
}

START_TEST(tasks_give_tasks_and_may_free_themselves)
{
    struct branch *root = calloc(1, sizeof *root);

    make(THREADS, 0);
    ck_assert_ptr_nonnull(root);
    root->depth = 12;
    root->task = (sdb_task){.run = grow, .context = root};
    give(&root->task);
    sdb_workers_drain(workers);
    ck_assert_uint_eq(leaves, 4096);
    sdb_workers_free(workers);
}
END_TEST

/* Tasks that end only when all have begun. */
static _Atomic unsigned together;

static void wait_for_all(void *context, sdb_status status)
{
    (void)context;
    (void)status;
    atomic_fetch_add(&together, 1);
    while (atomic_load(&together) < THREADS) (void)sched_yield();
}

START_TEST(as_many_run_at_once_as_may)
{
    sdb_task task[THREADS];

    make(THREADS, 0);
    for (int round = 0; round < 200; round++) {
        sdb_workers_resize(workers, round % 2 ? 1 : THREADS);
        atomic_store(&together, 0);
        for (int i = 0; i < THREADS; i++) {
            task[i] = (sdb_task){.run = wait_for_all};
            give(&task[i]);
        }
        sdb_workers_resize(workers, THREADS);
        sdb_workers_drain(workers);
    }
    sdb_workers_free(workers);
}
END_TEST

START_TEST(a_pool_grows_beyond_what_it_began_with)
{
    sdb_workers_options options = SDB_WORKERS_OPTIONS_INIT;
    sdb_task task[THREADS];

    options.threads = 1;
    options.threads_most = THREADS;
    ck_assert_int_eq(sdb_workers_new(NULL, &options, &workers), SDB_OK);
    for (int i = 0; i < THREADS; i++) { /* one thread serves all queues */
        task[i] = (sdb_task){.run = mark, .context = (void *)ran};
        give(&task[i]);
    }
    sdb_workers_drain(workers);
    atomic_store(&together, 0);
    for (int i = 0; i < THREADS; i++) {
        task[i] = (sdb_task){.run = wait_for_all};
        give(&task[i]);
    }
    ck_assert_uint_eq(stats().threads, 1);
    sdb_workers_resize(workers, THREADS + 1);
    ck_assert_uint_eq(stats().most, THREADS);
    sdb_workers_drain(workers);
    ck_assert_uint_eq(stats().threads, THREADS);
    sdb_workers_free(workers);
}
END_TEST

/* ---- behind a gate: one thread, and it is busy ---------------------------------------------- */

static _Atomic int gate; /* 1: the thread stands in it; 2: it may go on */
static char order[16];
static _Atomic unsigned noted;

static void stand_in_gate(void *context, sdb_status status)
{
    (void)context;
    (void)status;
    atomic_store(&gate, 1);
    while (atomic_load(&gate) != 2) (void)sched_yield();
}

static void note(void *context, sdb_status status)
{
    char word = *(const char *)context;

    if (status == SDB_TIMEOUT) word = 'T';
    if (status == SDB_CANCELLED) word = 'C';
    order[atomic_fetch_add(&noted, 1)] = word;
}

static sdb_task gate_task;

/* A task that notes its letter. */
static sdb_task letter(const char *word)
{
    return (sdb_task){.run = note, .context = (void *)(uintptr_t)word};
}

static void close_gate(uint64_t waiting_most)
{
    make(1, waiting_most);
    gate_task = (sdb_task){.run = stand_in_gate};
    atomic_store(&gate, 0);
    give(&gate_task);
    while (atomic_load(&gate) != 1) (void)sched_yield();
}

static void open_gate(void)
{
    atomic_store(&gate, 2);
    sdb_workers_drain(workers);
}

START_TEST(the_most_urgent_come_first_and_the_late_are_told)
{
    sdb_task task[] = {letter("l"), letter("a"), letter("h"), letter("b"), letter("c"),
                       letter("i")};

    task[0].priority = SDB_PRIORITY_LOW;
    task[2].priority = task[5].priority = SDB_PRIORITY_HIGH;
    task[3].deadline_ns = 1;
    task[4].deadline_ns = sdb_clock_ns() + 3600 * SDB_SECOND_NS;
    close_gate(0);
    for (size_t i = 0; i < 6; i++) give(&task[i]);
    ck_assert_uint_eq(stats().waiting, 6);
    ck_assert_uint_eq(stats().running, 1);
    open_gate();
    ck_assert_str_eq(order, "hiaTcl");
    sdb_workers_free(workers);
}
END_TEST

START_TEST(a_task_that_has_not_begun_can_be_taken_back)
{
    sdb_task task[] = {letter("a"), letter("b"), letter("c")};

    close_gate(0);
    for (size_t i = 0; i < 3; i++) give(&task[i]);
    ck_assert_int_eq(sdb_workers_cancel(workers, &task[1]), 1);
    ck_assert_int_eq(sdb_workers_cancel(workers, &task[1]), 0);
    ck_assert_int_eq(sdb_workers_cancel(workers, &gate_task), 0);
    open_gate();
    ck_assert_str_eq(order, "ac");
    ck_assert_int_eq(sdb_workers_cancel(workers, &task[0]), 0);
    sdb_workers_free(workers);
}
END_TEST

START_TEST(no_more_wait_than_may_and_others_can_help)
{
    sdb_task task[] = {letter("a"), letter("b"), letter("c")};

    close_gate(2);
    give(&task[0]);
    give(&task[1]);
    ck_assert_int_eq(sdb_workers_give(workers, &task[2]), SDB_BUSY);
    ck_assert_int_eq(sdb_workers_help(workers), 1);
    ck_assert_str_eq(order, "a");
    give(&task[2]);
    open_gate();
    ck_assert_str_eq(order, "abc");
    ck_assert_int_eq(sdb_workers_help(workers), 0);
    sdb_workers_free(workers);
}
END_TEST

static void *free_pool(void *unused)
{
    sdb_workers_free(workers);
    return unused;
}

START_TEST(who_waits_when_the_pool_goes_is_told)
{
    sdb_task task = letter("a");
    pthread_t thread;

    close_gate(0);
    give(&task);
    ck_assert_int_eq(pthread_create(&thread, NULL, free_pool, NULL), 0);
    for (int i = 0; i < 1000; i++) (void)sched_yield();
    atomic_store(&gate, 2);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert(strcmp(order, "C") == 0 || strcmp(order, "a") == 0); /* it may have been quicker */
}
END_TEST

START_TEST(what_makes_no_sense_is_refused)
{
    sdb_workers_options options = SDB_WORKERS_OPTIONS_INIT;
    sdb_task task = {.run = NULL};

    options.threads = SDB_WORKERS_MOST + 1;
    ck_assert_int_eq(sdb_workers_new(NULL, &options, &workers), SDB_INVALID);
    options.threads = 2;
    options.threads_most = 1;
    ck_assert_int_eq(sdb_workers_new(NULL, &options, &workers), SDB_INVALID);
    options.threads_most = SDB_WORKERS_MOST + 1;
    ck_assert_int_eq(sdb_workers_new(NULL, &options, &workers), SDB_INVALID);
    options.threads_most = 0;
    options.size = 1;
    ck_assert_int_eq(sdb_workers_new(NULL, &options, &workers), SDB_INVALID);
    ck_assert_int_eq(sdb_workers_new(NULL, NULL, &workers), SDB_OK);
    ck_assert_uint_ge(stats().most, 1);
    ck_assert_int_eq(sdb_workers_give(workers, &task), SDB_INVALID);
    task.run = mark;
    task.priority = (sdb_priority)7;
    ck_assert_int_eq(sdb_workers_give(workers, &task), SDB_INVALID);
    ck_assert_uint_eq(stats().threads, 0);
    sdb_workers_free(workers);
    sdb_workers_free(NULL);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("workers");
    TCase *cases = tcase_create("workers");

    tcase_set_timeout(cases, 30);
    tcase_add_test(cases, every_task_runs_once);
    tcase_add_test(wakes_case(suite), no_wake_up_is_lost);
    tcase_add_test(cases, as_many_run_at_once_as_may);
    tcase_add_test(cases, a_pool_grows_beyond_what_it_began_with);
    tcase_add_test(cases, tasks_give_tasks_and_may_free_themselves);
    tcase_add_test(cases, the_most_urgent_come_first_and_the_late_are_told);
    tcase_add_test(cases, a_task_that_has_not_begun_can_be_taken_back);
    tcase_add_test(cases, no_more_wait_than_may_and_others_can_help);
    tcase_add_test(cases, who_waits_when_the_pool_goes_is_told);
    tcase_add_test(cases, what_makes_no_sense_is_refused);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
