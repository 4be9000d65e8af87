/* SPDX-License-Identifier: Apache-2.0 */
/* test_queue_watch.c: queue_watch.h. A second handle of the file stands for another process. */
#include <pthread.h>
#include <sdb/message_queue.h>
#include <sdb/share.h>
#include <unistd.h>

#include "index/model/signal_subjects.h"
#include "services/messaging/queue/store/mq.h"
#include "services/messaging/queue/store/queue_watch.h"
#include "tests/lib/suite.h"

#define IS(call, status) ck_assert_int_eq(call, status)
#define MUST(call) IS(call, SDB_OK)

static char folder[32], path[64];
static sdb_db *db, *other;
static struct queue_watch *watch;

static void setup(void)
{
    sdb_options options = SDB_OPTIONS_INIT;

    (void)snprintf(folder, sizeof folder, "queue-watch-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    (void)snprintf(path, sizeof path, "%s/db", folder);
    options.flags = SDB_OPEN_SHARED;
    options.durability = SDB_DURABILITY_NONE;
    MUST(sdb_open(path, &options, &db));
    MUST(sdb_open(path, &options, &other));
    MUST(sdb_mq_create(db, NULL, "a", NULL));
    MUST(sdb_mq_create(db, NULL, "b", NULL));
    MUST(sdb__queue_watch_open(db, &watch));
}

static void teardown(void)
{
    sdb__queue_watch_close(watch);
    MUST(sdb_close(other));
    MUST(sdb_close(db));
    IS(unlink(path), 0);
    IS(rmdir(folder), 0);
}

static void send_to(sdb_db *from, sdb_txn *txn, const char *queue, uint64_t delay_ms)
{
    const sdb_mq_send_options options = {sizeof options, .delay_ms = delay_ms};

    MUST(sdb_mq_send(from, txn, queue, (sdb_slice){"x", 1}, &options, NULL));
}

/* The name of the queue, or of the status. */
static const char *next_within(uint64_t timeout_ms)
{
    const char *queue;
    const sdb_status status = sdb__queue_watch_next(watch, timeout_ms, &queue);

    return status == SDB_OK ? queue : sdb_status_name(status);
}

#define NEXT_IS(timeout_ms, name) ck_assert_str_eq(next_within(timeout_ms), name)
#define NONE_WITHIN(timeout_ms) NEXT_IS(timeout_ms, sdb_status_name(SDB_TIMEOUT))

START_TEST(a_queue_is_returned_once_and_only_while_it_is_watched)
{
    send_to(db, NULL, "a", 0);
    NONE_WITHIN(0);
    for (int i = 0; i < 3; i++) MUST(sdb__queue_watch_add(watch, i ? "a" : "b"));
    NEXT_IS(0, "a");
    NONE_WITHIN(0);
    send_to(db, NULL, "b", 0);
    NEXT_IS(0, "b");
    MUST(sdb__queue_watch_add(watch, "a"));
    sdb__queue_watch_remove(watch, "a");
    NONE_WITHIN(0);
}
END_TEST

START_TEST(a_queue_that_does_not_exist_is_returned)
{
    static const char *const names[] = {"absent", "not a name", ""};

    MUST(sdb__queue_watch_add(watch, "a"));
    for (int i = 0; i < 3; i++) {
        MUST(sdb__queue_watch_add(watch, names[i]));
        NEXT_IS(0, names[i]);
        IS(sdb_mq_wait(db, names[i], UINT64_MAX), i ? SDB_INVALID : SDB_NOTFOUND);
    }
    MUST(sdb_mq_drop(db, NULL, "a"));
    NEXT_IS(0, "a");
}
END_TEST

/* _i = 0: the owner watches, and a guest sends; 1: the reverse. */
START_TEST(sends_delays_and_leases_of_another_handle_are_noticed)
{
    sdb_db *sender = _i ? db : other;
    sdb_mq_batch *batch;

    sdb__queue_watch_close(watch);
    MUST(sdb__queue_watch_open(_i ? other : db, &watch));
    MUST(sdb__queue_watch_add(watch, "a"));
    MUST(sdb__queue_watch_add(watch, "b"));
    NONE_WITHIN(SIGNAL_POLL_MS);
    send_to(sender, NULL, "a", 0);
    NEXT_IS(UINT64_MAX, "a");
    send_to(sender, NULL, "b", 250);
    for (int delivery = 0; delivery < 2; delivery++) {
        NEXT_IS(UINT64_MAX, "b");
        MUST(sdb_mq_receive(sender, NULL, "b", 1, 50, &batch));
        ck_assert_uint_eq(sdb_mq_batch_count(batch), 1);
        sdb_mq_batch_free(batch);
        MUST(sdb__queue_watch_add(watch, "b"));
    }
}
END_TEST

static void note_subject_bytes(void *size)
{
    *(size_t *)size = sdb__signal_subjects().size;
}

/* _i = 1: their names do not fit in the signal. */
START_TEST(a_commit_signals_each_of_its_queues)
{
    const size_t count = _i ? SIGNAL_SUBJECT_BYTES / 4 : 3;
    size_t bytes = 1;
    struct signal_listener listener = {db, MQ_KEYSPACE, note_subject_bytes, &bytes, NULL};
    char name[32];
    sdb_txn *txn = NULL;

    for (size_t i = 0; i < 3 * count; i++) {
        (void)snprintf(name, sizeof name, "q%03zu", i % count);
        if (i == count) MUST(sdb_txn_begin(db, SDB_TXN_WRITE, &txn));
        if (txn) send_to(db, txn, name, 0);
        else MUST(sdb_mq_create(db, NULL, name, NULL));
        MUST(sdb__queue_watch_add(watch, name));
    }
    NONE_WITHIN(0);
    sdb__signal_listen(&listener);
    MUST(sdb_txn_commit(txn));
    sdb__signal_unlisten(&listener);
    ck_assert_uint_eq(bytes, _i ? 0 : count * sizeof "q000");
    for (size_t i = 0; i < count; i++) IS(*next_within(0), 'q');
    NONE_WITHIN(0);
}
END_TEST

static void *wait_until_stopped(void *unused)
{
    NEXT_IS(UINT64_MAX, sdb_status_name(SDB_CANCELLED));
    return unused;
}

START_TEST(a_stop_ends_all_waits)
{
    pthread_t thread;

    IS(pthread_create(&thread, NULL, wait_until_stopped, NULL), 0);
    send_to(db, NULL, "a", 0);
    sdb__queue_watch_stop(watch);
    IS(pthread_join(thread, NULL), 0);
    MUST(sdb__queue_watch_add(watch, "a"));
    (void)wait_until_stopped(NULL);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("queue_watch");
    TCase *cases = tcase_create("queue_watch");

    tcase_set_timeout(cases, 30);
    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_add_test(cases, a_queue_is_returned_once_and_only_while_it_is_watched);
    tcase_add_test(cases, a_queue_that_does_not_exist_is_returned);
    tcase_add_loop_test(cases, sends_delays_and_leases_of_another_handle_are_noticed, 0, 2);
    tcase_add_loop_test(cases, a_commit_signals_each_of_its_queues, 0, 2);
    tcase_add_test(cases, a_stop_ends_all_waits);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
