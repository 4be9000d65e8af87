/* SPDX-License-Identifier: Apache-2.0 */
/* test_lock_queue.c: the order of the write lock's waiters, which sleep on Linux futexes. */
#include <linux/futex.h>
#include <pthread.h>
#include <sdb/share.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "engine/base/clock.h"
#include "engine/platform/futex.h"
#include "index/kv/share/share_host.h"
#include "tests/index/kv/kv_fixture.h"

enum { FOREVER_MS = 600000 };

struct waiter {
    pthread_t thread;
    sdb_db *handle;
    sdb_status result;
};

static struct kv_folder folder;
static sdb_db *owner, *holder;

static sdb_db *open_handle(void)
{
    const sdb_options options = {.size = sizeof options, .flags = SDB_OPEN_SHARED};
    sdb_db *opened;

    OK(sdb_open(kv_in(&folder, "db"), &options, &opened));
    return opened;
}

static void setup(void)
{
    kv_folder_make(&folder);
    owner = open_handle();
    holder = open_handle();
}

static void teardown(void)
{
    OK(sdb_close(holder));
    OK(sdb_close(owner));
    kv_folder_remove(&folder);
}

static sdb_status join_waiter(const struct waiter *waiter)
{
    ck_assert_int_eq(pthread_join(waiter->thread, NULL), 0);
    return waiter->result;
}

/* After this long, a waiter skips a queue that does not move. */
enum { QUEUE_STALL_MS = 200 };

/* Requeuing a word's sleepers to the same word only counts them. */
static bool has_sleeper(futex *word)
{
    return syscall(SYS_futex, word, FUTEX_CMP_REQUEUE, 0, 1L, word, *word) > 0;
}

static void *sleep_as_senior(void *word)
{
    while (!sdb__futex_wait_shared(word, *(futex *)word, FOREVER_MS * SDB_MS_NS)) continue;
    return NULL;
}

static void start_senior(struct board *board, uint32_t arrival, struct waiter *senior)
{
    board->lock.senior = arrival;
    ck_assert(!pthread_create(&senior->thread, NULL, sleep_as_senior, (void *)&board->lock.senior));
    while (!has_sleeper(&board->lock.senior)) sdb__clock_sleep_ns(SDB_MS_NS);
}

/* A head that times out appoints the next one. */
static void time_out_as_head(struct board *board, sdb_db *handle)
{
    board->lock.has_head = false;
    ck_assert_int_eq(sdb_share_lock(handle, 1), SDB_BUSY);
}

START_TEST(a_displaced_senior_is_woken)
{
    sdb_db *head = open_handle();
    struct waiter senior = {0};

    OK(sdb_share_lock(holder, 0));
    struct board *board = sdb__writing_member(holder)->board;

    start_senior(board, 1, &senior);
    board->lock.senior = 0; /* an older waiter has posted its arrival, and has left */
    time_out_as_head(board, head);
    ck_assert(!has_sleeper(&board->lock.senior));
    (void)join_waiter(&senior);
    OK(sdb_close(head));
}
END_TEST

static void *take_file_lock_unobserved(void *context)
{
    struct waiter *waiter = context;

    waiter->result = sdb_share_lock(waiter->handle, FOREVER_MS);
    sdb_share_unlock(waiter->handle);
    return NULL;
}

/* Returns false if the queue has stalled, which leaves the order undefined. */
static bool find_next_head(sdb_db *head, struct waiter *waiter, bool is_senior_older,
                           bool *out_is_senior)
{
    enum { ARRIVAL_UNIT_NS = 16384, AGE_GAP = 1 << 28 };
    const uint64_t start_ns = sdb__clock_now_ns();
    const uint32_t now = (uint32_t)(start_ns / ARRIVAL_UNIT_NS) | 1U;
    struct waiter senior = {0};

    OK(sdb_share_lock(holder, 0));
    struct board *board = sdb__writing_member(holder)->board;

    board->lock.has_head = true;
    start_senior(board, is_senior_older ? now - AGE_GAP : now + AGE_GAP, &senior);
    ck_assert(!pthread_create(&waiter->thread, NULL, take_file_lock_unobserved, waiter));
    while (!has_sleeper(&board->lock.has_head) && !board->lock.is_wanted)
        sdb__clock_sleep_ns(SDB_MS_NS);
    time_out_as_head(board, head);
    while (has_sleeper(&board->lock.senior) && !board->lock.is_wanted)
        sdb__clock_sleep_ns(SDB_MS_NS);
    *out_is_senior = !has_sleeper(&board->lock.senior);
    const bool has_stalled = sdb__clock_now_ns() - start_ns >= QUEUE_STALL_MS * SDB_MS_NS;

    sdb_share_unlock(holder);
    OK(join_waiter(waiter));
    (void)join_waiter(&senior);
    return !has_stalled;
}

/* _i: whether the senior has arrived first. */
START_TEST(the_older_of_the_senior_and_an_unobserved_waiter_goes_first)
{
    struct waiter waiter = {.handle = open_handle()};
    sdb_db *head = open_handle();
    bool is_senior;

    while (!find_next_head(head, &waiter, _i, &is_senior)) continue;
    ck_assert_int_eq(is_senior, _i);
    OK(sdb_close(head));
    OK(sdb_close(waiter.handle));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("lock_queue");
    TCase *cases = tcase_create("lock_queue");

    tcase_set_timeout(cases, 60);
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, a_displaced_senior_is_woken);
    tcase_add_loop_test(cases, the_older_of_the_senior_and_an_unobserved_waiter_goes_first, 0, 2);
    suite_add_tcase(suite, cases);
    return kv_main(suite);
}
