/* SPDX-License-Identifier: Apache-2.0 */
/* test_sync_memory.c: whichever request for memory is refused, that is said and nothing is left. */
#include <stdatomic.h>

#include "engine/base/status.h"
#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"
#include <sdb/promise.h>

#define OK(call) ck_assert_int_eq(call, SDB_OK)

enum { PARTS = 1000 };

/* What a call that has failed answers; it has not touched its output. */
static sdb_status refused(sdb_status status, const void *output)
{
    ck_assert_ptr_null(output);
    return status;
}

static sdb_status use_queue(const sdb_allocator *allocator)
{
    const sdb_queue_options options = {.size = sizeof options, .element_size = 1, .capacity = 2};
    sdb_queue *queue = NULL;
    sdb_status status = sdb_queue_new(allocator, &options, &queue);

    if (status != SDB_OK) return refused(status, queue);
    ck_assert_int_eq(sdb_queue_select(&queue, 1, 1), -1);
    ck_assert_uint_eq(sdb_queue_put(queue, "abc", 3, 1), 2);
    ck_assert_uint_eq(sdb_queue_take(queue, (char[3]){0}, 3, 1), 2);
    sdb_queue_free(queue);
    return SDB_OK;
}

static sdb_status use_semaphore(const sdb_allocator *allocator)
{
    sdb_semaphore *semaphore = NULL;
    sdb_status status = sdb_semaphore_new(allocator, 1, &semaphore);

    if (status != SDB_OK) return refused(status, semaphore);
    ck_assert(sdb_semaphore_take(semaphore, 1, 1));
    ck_assert(!sdb_semaphore_take(semaphore, 1, 1));
    sdb_semaphore_free(semaphore);
    return SDB_OK;
}

static sdb_status count_part(void *context, size_t index, unsigned seat)
{
    (void)index;
    (void)seat;
    atomic_fetch_add((_Atomic unsigned *)context, 1);
    return SDB_OK;
}

static sdb_status use_workers_and_fan(const sdb_allocator *allocator)
{
    const sdb_workers_options options = {.size = sizeof options, .threads = 1, .threads_most = 3};
    _Atomic unsigned count = 0;
    const sdb_fan fan = {.size = sizeof fan, .count = PARTS, .part = count_part,
                         .context = (void *)&count};
    sdb_workers *workers = NULL;
    sdb_status status = sdb_workers_new(allocator, &options, &workers);

    if (status != SDB_OK) return refused(status, workers);
    sdb_workers_resize(workers, 3);
    OK(sdb_fan_run(workers, &fan));
    ck_assert_uint_eq(count, PARTS);
    sdb_workers_free(workers);
    return SDB_OK;
}

static sdb_status open_thing(void *context, void **out_thing)
{
    *out_thing = sparing_resize(context, NULL, 1);
    return *out_thing ? SDB_OK : SDB_NOMEM;
}

static void close_thing(void *context, void *thing)
{
    (void)sparing_resize(context, thing, 0);
}

/* Tending opens one, taking the other. After a refusal the pool has as many places as before. */
static sdb_status use_pool(const sdb_allocator *allocator)
{
    const sdb_pool_options options = {.size = sizeof options, .most = 2, .least = 1,
                                      .open = open_thing, .close = close_thing,
                                      .context = allocator->context};
    sdb_pool *pool = NULL;
    sdb_status status = sdb_pool_new(allocator, &options, &pool);
    void *things[2] = {NULL};

    if (status != SDB_OK) return refused(status, pool);
    status = sdb_pool_tend(pool);
    for (int i = 0; i < 2; i++) {
        sdb_status taken = sdb_pool_take(pool, 0, &things[i]);

        if (taken == SDB_OK) continue;
        status = refused(taken, things[i]);
        OK(sdb_pool_take(pool, 0, &things[i]));
    }
    for (int i = 0; i < 2; i++) sdb_pool_give(pool, things[i], 0);
    sdb_pool_free(pool);
    return status;
}

static sdb_outcome break_it(void *context, sdb_status status, void *value)
{
    (void)status;
    (void)value;
    ++*(int *)context;
    return (sdb_outcome){.status = FAIL(SDB_PEER, "it hung up")};
}

/* Without memory for its sentence a broken promise still has its status. */
static sdb_status use_promises(const sdb_allocator *allocator)
{
    sdb_promise *first = NULL, *next = NULL;
    int calls = 0;
    sdb_status status = sdb_promise_run(allocator, NULL, break_it, &calls, &first);

    ck_assert_int_eq(calls, status == SDB_OK);
    if (status != SDB_OK) return refused(status, first);
    status = sdb_promise_then(first, NULL, SDB_THEN_BROKEN, break_it, &calls, &next);
    ck_assert_int_eq(calls, 1 + (status == SDB_OK));
    for (int i = 0; i < calls; i++) {
        ck_assert_int_eq(sdb_promise_wait(i ? next : first, 0, NULL), SDB_PEER);
        if (!*sdb_errmsg()) status = SDB_NOMEM;
    }
    sdb_promise_release(first);
    sdb_promise_release(next);
    return status;
}

static const struct {
    sdb_status (*use)(const sdb_allocator *allocator);
    int requests; /* none but these: waiting, tasks and fans need no memory */
} uses[] = {{use_queue, 1}, {use_semaphore, 1}, {use_workers_and_fan, 1}, {use_pool, 6},
            {use_promises, 5}};

START_TEST(each_refusal_is_answered_and_nothing_is_left_over)
{
    for (int n = 1; n <= uses[_i].requests + 1; n++) {
        struct sparing sparing = {.refusals = n};
        const sdb_allocator allocator = sparing_allocator(&sparing);

        ck_assert_int_eq(uses[_i].use(&allocator), n <= uses[_i].requests ? SDB_NOMEM : SDB_OK);
        ck_assert_int_eq(sparing.refusals > 0, n > uses[_i].requests);
        ck_assert_int_eq(sparing.out, 0);
    }
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("sync_memory");
    TCase *cases = tcase_create("memory");

    tcase_set_timeout(cases, 30);
    tcase_add_loop_test(cases, each_refusal_is_answered_and_nothing_is_left_over, 0,
                        sizeof uses / sizeof *uses);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
