/* SPDX-License-Identifier: Apache-2.0 */
/*
 * queue_watchers.c: a thread waits on a queue watch, while another changes its set and sends.
 *
 * Each step has a new queue, so no other receiver takes its message. The watch must return that
 * queue, and a stop must end the wait that follows.
 */
#include <inttypes.h>
#include <sdb/message_queue.h>
#include <stdio.h>
#include <string.h>

#include "services/messaging/queue/store/queue_watch.h"
#include "tests/engine/sim/workload/activities.h"

struct watching_step {
    struct queue_watch *watch;
    char queue[32];
    bool is_returned;
};

static void *wait_on_watch(void *context)
{
    struct watching_step *step = context;
    const char *queue;
    sdb_status status;

    while ((status = sdb__queue_watch_next(step->watch, UINT64_MAX, &queue)) == SDB_OK) {
        if (strcmp(queue, step->queue) != 0) sim_fail("a watch returned the queue %s", queue);
        step->is_returned = true;
        sim_signal(step);
    }
    if (status != SDB_CANCELLED) sim_fail("a watch returned %s", sdb_status_name(status));
    return NULL;
}

/* The scheduler reports a stall if the message is never noticed. */
static void send_to_watcher(struct client *client, struct watching_step *step)
{
    const sdb_mq_send_options options = {sizeof options,
                                         .delay_ms = sim_one_in(2) ? sim_scale(1, 300) : 0};

    for (uint64_t left = sim_scale(1, 4); left; left--) {
        sdb__queue_watch_remove(step->watch, step->queue);
        if (!SUCCEEDS(client, sdb__queue_watch_add(step->watch, step->queue))) return;
        sim_sleep(sim_scale(SIM_US, 20 * SIM_MS));
    }
    if (step->is_returned && !world->faults) sim_fail("a watch returned an empty queue");
    if (!SUCCEEDS(client,
                  sdb_mq_send(client->db, NULL, step->queue, slice_of("x", 1), &options, NULL)))
        return;
    while (!step->is_returned) (void)sim_await(step, SIM_FOREVER);
    sim_count("watched messages");
}

static void watch_new_queue(struct worker *worker)
{
    struct client *client = worker->client;
    struct watching_step step = {0};

    (void)snprintf(step.queue, sizeof step.queue, "q%" PRIu64, ++*(uint64_t *)worker->model);
    if (!SUCCEEDS(client, sdb_mq_create(client->db, NULL, step.queue, NULL)) ||
        !SUCCEEDS(client, sdb__queue_watch_open(client->db, &step.watch)))
        return;
    struct sim_thread *thread = sim_thread_start("queue watch", wait_on_watch, &step);

    send_to_watcher(client, &step);
    sdb__queue_watch_stop(step.watch);
    sim_thread_join(thread);
    sdb__queue_watch_close(step.watch);
}

/* The model is the number of the last queue. */
static void *create_queues(struct client *client)
{
    REQUIRE(sdb_mq_create(client->db, NULL, "q0", NULL));
    return sim_allocate(sizeof(uint64_t));
}

static bool queue_watches_are_chosen(void)
{
    return world->topology == TOPOLOGY_ONE_FILE && sim_flag("queue_watches", 10);
}

const struct activity queue_watchers = {
    "queue_watchers", 1, 1, .writes = true, .needs_writable = true,
    .is_chosen = queue_watches_are_chosen, .create = create_queues, .step = watch_new_queue};
