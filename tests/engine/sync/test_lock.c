/* SPDX-License-Identifier: Apache-2.0 */
/* test_lock.c: read-write locks, cells and epochs among real threads, and what they refuse. */
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>

#include "engine/base/clock.h"
#include "tests/lib/sparing.h"
#include "tests/lib/suite.h"
#include <sdb/guard.h>
#include <sdb/lock.h>

enum { THREADS = 4, ROUNDS = 20000, WORDS = 5 };

static sdb_rwlock *lock;
static sdb_rwlock_options options;

#define OK(call) ck_assert_int_eq(call, SDB_OK)

static void make(sdb_preference preference, int reentrant)
{
    options = (sdb_rwlock_options)SDB_RWLOCK_OPTIONS_INIT;
    options.preference = preference;
    options.reentrant = reentrant;
    OK(sdb_rwlock_new(NULL, &options, &lock));
}

static void run_threads(void *(*body)(void *))
{
    pthread_t threads[THREADS];

    for (uintptr_t i = 0; i < THREADS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, body, (void *)(i + 1)), 0);
    for (int i = 0; i < THREADS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
}

/* Runs `body` on a thread of its own to its end. */
static void run_apart(void *(*body)(void *))
{
    pthread_t thread;

    ck_assert_int_eq(pthread_create(&thread, NULL, body, NULL), 0);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
}

static void *expect_read_only(void *context)
{
    OK(sdb_rwlock_read(lock, 0));
    ck_assert_int_eq(sdb_rwlock_write(lock, 0), SDB_TIMEOUT);
    sdb_rwlock_end(lock);
    return context;
}

static void *expect_nothing(void *context)
{
    ck_assert_int_eq(sdb_rwlock_read(lock, 0), SDB_TIMEOUT);
    ck_assert_int_eq(sdb_rwlock_write(lock, sdb_clock_ns() + SDB_MS_NS), SDB_TIMEOUT);
    return context;
}

START_TEST(who_reads_keeps_out_who_writes)
{
    make(SDB_PREFER_FIRST, 0);
    OK(sdb_rwlock_read(lock, SDB_FOREVER));
    run_apart(expect_read_only);
    OK(sdb_rwlock_upgrade(lock, 0));
    run_apart(expect_nothing);
    sdb_rwlock_downgrade(lock);
    run_apart(expect_read_only);
    sdb_rwlock_end(lock);
    OK(sdb_rwlock_write(lock, 0));
    run_apart(expect_nothing);
    sdb_rwlock_end(lock);
    OK(sdb_rwlock_write(lock, 0));
    sdb_rwlock_end(lock);
    sdb_rwlock_free(lock);
}
END_TEST

static _Atomic int wrote;

static void *write_once(void *context)
{
    OK(sdb_rwlock_write(lock, SDB_FOREVER));
    atomic_store(&wrote, 1);
    sdb_rwlock_end(lock);
    return context;
}

/* _i: the preference. */
START_TEST(a_reader_passes_a_writer_only_if_readers_are_preferred)
{
    bool passes = _i == SDB_PREFER_READERS;
    pthread_t thread;

    make((sdb_preference)_i, 0);
    OK(sdb_rwlock_read(lock, SDB_FOREVER));
    ck_assert_int_eq(pthread_create(&thread, NULL, write_once, NULL), 0);
    for (int i = 0; i < 50; i++) {
        sdb_status status = sdb_rwlock_read(lock, 0);

        if (status == SDB_OK) sdb_rwlock_end(lock);
        if (status != SDB_OK) {
            ck_assert(!passes);
            break;
        }
        ck_assert_int_eq(wrote, 0);
        sdb__clock_sleep_ns(passes ? SDB_MS_NS / 10 : SDB_MS_NS);
        if (!passes) i--; /* until the writer has come */
    }
    sdb_rwlock_end(lock);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert_int_eq(wrote, 1);
    sdb_rwlock_free(lock);
}
END_TEST

START_TEST(a_thread_may_take_a_reentrant_lock_again)
{
    sdb_rwlock *others[SDB_RWLOCK_HELD_MOST];
    pthread_t thread;

    make(SDB_PREFER_FIRST, 1);
    OK(sdb_rwlock_read(lock, SDB_FOREVER));
    ck_assert_int_eq(pthread_create(&thread, NULL, write_once, NULL), 0);
    sdb__clock_sleep_ns(SDB_MS_NS); /* most likely it waits by now, and is not passed by others */
    OK(sdb_rwlock_read(lock, SDB_FOREVER));
    OK(sdb_rwlock_write(lock, SDB_FOREVER)); /* before the other one */
    OK(sdb_rwlock_write(lock, SDB_FOREVER));
    OK(sdb_rwlock_read(lock, SDB_FOREVER));
    ck_assert_int_eq(wrote, 0);
    for (int i = 0; i < 2; i++) sdb_rwlock_end(lock);
    run_apart(expect_nothing);
    sdb_rwlock_end(lock); /* reads again */
    for (int i = 0; i < 2; i++) sdb_rwlock_end(lock);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert_int_eq(wrote, 1);
    sdb_rwlock_free(lock);

    for (int i = 0; i < SDB_RWLOCK_HELD_MOST; i++) {
        make(SDB_PREFER_FIRST, 1);
        others[i] = lock;
        OK(sdb_rwlock_write(lock, 0));
    }
    make(SDB_PREFER_FIRST, 1);
    ck_assert_int_eq(sdb_rwlock_read(lock, 0), SDB_LIMIT);
    for (int i = 0; i < SDB_RWLOCK_HELD_MOST; i++) {
        sdb_rwlock_end(others[i]);
        sdb_rwlock_free(others[i]);
    }
    OK(sdb_rwlock_read(lock, 0));
    sdb_rwlock_end(lock);
    sdb_rwlock_free(lock);
}
END_TEST

START_TEST(a_reentrant_lock_is_turned_as_a_whole)
{
    make(SDB_PREFER_FIRST, 1);
    for (int i = 0; i < 2; i++) { /* whatever is wrong the first time shows the second */
        OK(sdb_rwlock_write(lock, 0));
        sdb_rwlock_downgrade(lock);
        run_apart(expect_read_only);
        OK(sdb_rwlock_write(lock, 0)); /* takes it anew */
        run_apart(expect_nothing);
        OK(sdb_rwlock_upgrade(lock, 0)); /* it is written already */
        sdb_rwlock_end(lock);
        run_apart(expect_read_only);
        sdb_rwlock_end(lock);

        OK(sdb_rwlock_read(lock, 0));
        OK(sdb_rwlock_write(lock, 0));
        sdb_rwlock_downgrade(lock);
        sdb_rwlock_end(lock);
        run_apart(expect_read_only);
        OK(sdb_rwlock_upgrade(lock, 0));
        OK(sdb_rwlock_write(lock, 0));
        sdb_rwlock_end(lock);
        run_apart(expect_nothing);
        sdb_rwlock_end(lock);
    }
    OK(sdb_rwlock_write(lock, 0));
    sdb_rwlock_end(lock);
    sdb_rwlock_free(lock);
}
END_TEST

static uint64_t value[WORDS]; /* all the same, under the lock */

static void write_value(uint64_t to)
{
    for (int i = 0; i < WORDS; i++) value[i] = to;
}

static void *read_and_write(void *context)
{
    uint64_t random = (uint64_t)(uintptr_t)context, number = random << 32;

    for (int i = 0; i < ROUNDS; i++) {
        uint64_t deadline = random_below(&random, 4) ? SDB_FOREVER
                                                     : sdb_clock_ns() + random_below(&random, 9999);

        if (random_below(&random, 8) == 0) {
            if (sdb_rwlock_write(lock, deadline) != SDB_OK) continue;
            write_value(++number);
        } else {
            if (sdb_rwlock_read(lock, deadline) != SDB_OK) continue;
            ck_assert_uint_eq(value[0], value[WORDS - 1]);
            if (random_below(&random, 8) == 0 && sdb_rwlock_upgrade(lock, deadline) == SDB_OK) {
                write_value(++number);
                sdb_rwlock_downgrade(lock);
                ck_assert_uint_eq(value[WORDS - 1], number);
            }
        }
        sdb_rwlock_end(lock);
    }
    return NULL;
}

/* _i: the preference. */
START_TEST(what_is_written_under_the_lock_is_read_whole)
{
    make((sdb_preference)_i, 0);
    run_threads(read_and_write);
    OK(sdb_rwlock_write(lock, 0));
    sdb_rwlock_end(lock);
    sdb_rwlock_free(lock);
}
END_TEST

static sdb_cell *cell;

static void *get_and_set(void *context)
{
    uint64_t random = (uint64_t)(uintptr_t)context, numbers[WORDS];

    for (int i = 0; i < ROUNDS; i++) {
        if (random_below(&random, 16) == 0) {
            for (int k = 0; k < WORDS; k++) numbers[k] = random;
            sdb_cell_set(cell, numbers);
        }
        sdb_cell_get(cell, numbers);
        for (int k = 1; k < WORDS; k++) ck_assert_uint_eq(numbers[k], numbers[0]);
    }
    return NULL;
}

START_TEST(a_cell_is_read_whole)
{
    uint8_t bytes[11] = "elevenbytes", copy[12] = "xxxxxxxxxxxx";

    OK(sdb_cell_new(NULL, NULL, sizeof(uint64_t) * WORDS, &cell));
    run_threads(get_and_set);
    sdb_cell_free(cell);
    OK(sdb_cell_new(NULL, bytes, sizeof bytes, &cell));
    sdb_cell_get(cell, copy);
    ck_assert_int_eq(memcmp(copy, "elevenbytesx", 12), 0);
    sdb_cell_free(cell);
    sdb_cell_free(NULL);
    ck_assert_int_eq(sdb_cell_new(NULL, NULL, SDB_CELL_MOST + 1, &cell), SDB_INVALID);
    ck_assert_int_eq(sdb_cell_new(NULL, NULL, 0, &cell), SDB_INVALID);
}
END_TEST

struct thing {
    sdb_retired retired;
    uint64_t number;
};

static sdb_epoch *epoch;
static _Atomic(struct thing *) current;
static _Atomic long there;

static void free_thing(sdb_retired *retired)
{
    ((struct thing *)(void *)retired)->number = 0;
    free(retired);
    atomic_fetch_sub(&there, 1);
}

static void *look_and_replace(void *context)
{
    uint64_t random = (uint64_t)(uintptr_t)context;

    for (int i = 0; i < ROUNDS; i++) {
        unsigned visit = sdb_epoch_enter(epoch);

        ck_assert_uint_eq(atomic_load(&current)->number, 7);
        if (random_below(&random, 16) == 0) {
            struct thing *thing = calloc(1, sizeof *thing), *old;

            *thing = (struct thing){{free_thing, NULL}, 7};
            atomic_fetch_add(&there, 1);
            old = atomic_exchange(&current, thing);
            ck_assert_uint_eq(old->number, 7);
            sdb_epoch_retire(epoch, &old->retired);
        }
        sdb_epoch_leave(epoch, visit);
        if (random_below(&random, 2000) == 0) sdb_epoch_wait(epoch);
    }
    return NULL;
}

START_TEST(what_is_looked_at_is_there)
{
    struct thing *first = calloc(1, sizeof *first);

    *first = (struct thing){{free_thing, NULL}, 7};
    atomic_store(&there, 1);
    atomic_store(&current, first);
    OK(sdb_epoch_new(NULL, &epoch));
    run_threads(look_and_replace);
    sdb_epoch_retire(epoch, &atomic_load(&current)->retired);
    sdb_epoch_free(epoch);
    ck_assert_int_eq(there, 0);
    sdb_epoch_free(NULL);
}
END_TEST

START_TEST(nothing_stays_when_there_is_no_memory)
{
    struct sparing sparing = {.refusals = 0};
    const sdb_allocator allocator = sparing_allocator(&sparing);

    sparing.refusals = 1;
    ck_assert_int_eq(sdb_rwlock_new(&allocator, NULL, &lock), SDB_NOMEM);
    sparing.refusals = 1;
    ck_assert_int_eq(sdb_cell_new(&allocator, NULL, 8, &cell), SDB_NOMEM);
    sparing.refusals = 1;
    ck_assert_int_eq(sdb_epoch_new(&allocator, &epoch), SDB_NOMEM);
    options.size = 1;
    ck_assert_int_eq(sdb_rwlock_new(NULL, &options, &lock), SDB_INVALID);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lock");
    TCase *tcase = tcase_create("lock");
    int end = SDB_PREFER_WRITERS + 1;

    tcase_set_timeout(tcase, 30);
    tcase_add_test(tcase, who_reads_keeps_out_who_writes);
    tcase_add_loop_test(tcase, a_reader_passes_a_writer_only_if_readers_are_preferred, 0, end);
    tcase_add_test(tcase, a_thread_may_take_a_reentrant_lock_again);
    tcase_add_test(tcase, a_reentrant_lock_is_turned_as_a_whole);
    tcase_add_loop_test(tcase, what_is_written_under_the_lock_is_read_whole, 0, end);
    tcase_add_test(tcase, a_cell_is_read_whole);
    tcase_add_test(tcase, what_is_looked_at_is_there);
    tcase_add_test(tcase, nothing_stays_when_there_is_no_memory);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
