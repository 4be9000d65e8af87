/* SPDX-License-Identifier: Apache-2.0 */
/* test_net_threads.c: posting to a loop, and moving a loop between threads. */
#include <pthread.h>

#include "tests/lib/suite.h"
#include "tests/engine/net/net_fixture.h"

enum { POSTERS = 3, TASKS = 500 };

static struct net_task tasks[POSTERS][TASKS];
static size_t ran[POSTERS], ran_total;

static void run_in_order(void *context)
{
    size_t index = (size_t)((struct net_task *)context - &tasks[0][0]);

    ck_assert_uint_eq(ran[index / TASKS]++, index % TASKS);
    if (++ran_total == (size_t)POSTERS * TASKS) sdb__loop_stop(world.server);
}

static void *post_all(void *context)
{
    for (struct net_task *task = context; task < (struct net_task *)context + TASKS; task++) {
        *task = (struct net_task){.run = run_in_order, .context = task};
        sdb__loop_post(world.server, task);
    }
    return NULL;
}

START_TEST(posted_tasks_run_once_and_in_order)
{
    pthread_t threads[POSTERS];

    world_open((enum world_kind)_i, 0, 0);
    memset(ran, 0, sizeof ran);
    ran_total = 0;
    for (size_t i = 0; i < POSTERS; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, post_all, tasks[i]), 0);
    MUST(sdb__loop_run(world.server));
    for (size_t i = 0; i < POSTERS; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    ck_assert_uint_eq(ran_total, (size_t)POSTERS * TASKS);
    world_close();
}

static struct raw_peer peer;

static void *receive_request(void *context)
{
    raw_connect(&peer);
    raw_send(&peer, "GET /hold HTTP/1.1\r\nHost: h\r\n\r\n");
    RUN_UNTIL(world.routes.held);
    return context;
}

static void send_reply(void *context)
{
    sdb__http_reply(context, 200, NULL, "posted", 6);
    world.routes.held = NULL;
}

static void *post_reply(void *context)
{
    static struct net_task task = {.run = send_reply};

    task.context = context;
    sdb__loop_post(world.server, &task);
    return NULL;
}

START_TEST(a_loop_changes_threads_and_a_worker_replies)
{
    pthread_t thread;

    world_open((enum world_kind)_i, 0, 0);
    world_serve(NULL);
    ck_assert_int_eq(pthread_create(&thread, NULL, receive_request, NULL), 0);
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    ck_assert_int_eq(pthread_create(&thread, NULL, post_reply, world.routes.held), 0);
    RUN_UNTIL(strstr(raw_text(&peer), "posted"));
    ck_assert_int_eq(pthread_join(thread, NULL), 0);
    raw_send(&peer, "GET /next HTTP/1.1\r\nHost: h\r\n\r\n");
    RUN_UNTIL(strstr(raw_text(&peer), "/next"));
    raw_done(&peer);
    world_close();
}

int main(void)
{
    Suite *suite = suite_create("net threads");
    TCase *cases = tcase_create("threads");

    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, posted_tasks_run_once_and_in_order, WORLD_EPOLL, WORLD_KINDS);
    tcase_add_loop_test(cases, a_loop_changes_threads_and_a_worker_replies, WORLD_EPOLL,
                        WORLD_KINDS);
    suite_add_tcase(suite, cases);
    return suite_run(suite);
}
