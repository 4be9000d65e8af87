/* SPDX-License-Identifier: Apache-2.0 */
/* test_orders_lock.c: semaphores, read-write locks and cells, in every order of their steps. */
#include "tests/engine/sync/explore.h"

#include <stdio.h>

#include "engine/sync/cell.c"
#include "engine/sync/rwlock.c"
#include "engine/sync/semaphore.c"
#include "tests/lib/suite.h"

enum { COUNT = 2, LATE = 1 };

static sdb_semaphore *semaphore;
static sdb_rwlock_options options;
static sdb_rwlock *lock;
static sdb_cell *cell;
static int out, readers, writers, written;

static void note_orders(const char *what, uint64_t orders)
{
    printf("%s: %llu orders\n", what, (unsigned long long)orders);
    ck_assert_uint_gt(orders, 1000);
}

/* ---- semaphores: the second thread wants both, the third waits only for a while ---- */

static void begin_semaphore(void)
{
    out = 0;
    ck_assert_int_eq(sdb_semaphore_new(NULL, COUNT, &semaphore), SDB_OK);
}

static void take_some(unsigned thread)
{
    int count = thread == 1 ? COUNT : 1;

    for (int round = 0; round < 2; round++) {
        if (!sdb_semaphore_take(semaphore, (uint64_t)count, thread == 2 ? LATE : SDB_FOREVER))
            continue;
        out += count;
        explore_claim(out <= COUNT);
        explore_step();
        out -= count;
        sdb_semaphore_give(semaphore, (uint64_t)count);
    }
}

static void end_semaphore(void)
{
    ck_assert_uint_eq(sdb_semaphore_count(semaphore), COUNT);
    ck_assert_ptr_null(semaphore->first);
    sdb_semaphore_free(semaphore);
}

START_TEST(a_semaphore_loses_nobody)
{
    const struct explore_case c = {3, 2, begin_semaphore, take_some, end_semaphore};

    note_orders("semaphore", explore(&c));
}
END_TEST

/* ---- read-write locks: one writes, one reads, one reads and then writes, or two do ---- */

static void begin_lock(void)
{
    readers = writers = written = 0;
    ck_assert_int_eq(sdb_rwlock_new(NULL, &options, &lock), SDB_OK);
}

static void write_a_little(void)
{
    writers++;
    explore_claim(writers == 1 && readers == 0);
    explore_step();
    explore_claim(writers == 1 && readers == 0);
    written++;
    writers--;
}

/* Reads, and then writes if it can; nobody has written in between. */
static void read_and_write(bool upgrades)
{
    int before = written;
    sdb_status status;

    if (sdb_rwlock_read(lock, SDB_FOREVER) != SDB_OK)
        explore_fail("readers wait", __FILE__, __LINE__);
    readers++;
    explore_claim(writers == 0);
    before = written;
    explore_step();
    explore_claim(writers == 0 && written == before);
    readers--; /* as one who writes, if it does, it does not count */
    if (upgrades) {
        status = sdb_rwlock_upgrade(lock, SDB_FOREVER);
        explore_claim(status == SDB_OK || status == SDB_CONFLICT);
        explore_claim(written == before);
        if (status == SDB_OK) {
            write_a_little();
            sdb_rwlock_downgrade(lock);
            explore_claim(writers == 0 && written == before + 1);
        }
    }
    sdb_rwlock_end(lock);
}

static void one_writes(unsigned thread)
{
    if (thread != 0) {
        read_and_write(thread == 1);
        return;
    }
    if (sdb_rwlock_write(lock, SDB_FOREVER) != SDB_OK)
        explore_fail("writers wait", __FILE__, __LINE__);
    write_a_little();
    sdb_rwlock_end(lock);
}

static void two_upgrade(unsigned thread)
{
    (void)thread;
    read_and_write(true);
}

static void end_lock(void)
{
    ck_assert_int_ge(written, 1);
    ck_assert_uint_eq(sdb_semaphore_count(&lock->places), PLACES);
    sdb_rwlock_free(lock);
}

/* _i: the preference. */
START_TEST(who_writes_is_alone)
{
    const struct explore_case one = {3, 2, begin_lock, one_writes, end_lock};
    const struct explore_case two = {2, 3, begin_lock, two_upgrade, end_lock};

    options = (sdb_rwlock_options)SDB_RWLOCK_OPTIONS_INIT;
    options.preference = (sdb_preference)_i;
    note_orders("one writes", explore(&one));
    note_orders("two upgrade", explore(&two));
}
END_TEST

/* ---- cells ---- */

static void begin_cell(void)
{
    ck_assert_int_eq(sdb_cell_new(NULL, NULL, 2 * sizeof(uint64_t), &cell), SDB_OK);
}

static void set_or_get(unsigned thread)
{
    uint64_t seen[2], value[2] = {thread, thread};

    for (int round = 0; round < 2; round++) {
        if (thread) sdb_cell_set(cell, value);
        sdb_cell_get(cell, seen);
        explore_claim(seen[0] == seen[1]);
    }
}

static void end_cell(void)
{
    sdb_cell_free(cell);
}

START_TEST(a_copy_is_of_one_time)
{
    const struct explore_case c = {3, 2, begin_cell, set_or_get, end_cell};

    note_orders("cell", explore(&c));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("orders of locks");
    TCase *tcase = tcase_create("orders");

    tcase_set_timeout(tcase, 60);
    tcase_add_test(tcase, a_semaphore_loses_nobody);
    tcase_add_loop_test(tcase, who_writes_is_alone, SDB_PREFER_FIRST, SDB_PREFER_WRITERS + 1);
    tcase_add_test(tcase, a_copy_is_of_one_time);
    suite_add_tcase(suite, tcase);
    return suite_run(suite);
}
