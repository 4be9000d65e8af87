/* SPDX-License-Identifier: Apache-2.0 */
#include "services/web/balancer/poller.h"

#include <assert.h>

static void pass_waits_on(const struct poller *poller, struct durable_wait *first)
{
    for (struct durable_wait *wait = first, *next; wait; wait = next) {
        next = wait->next;
        if (poller->after) sdb__poller_run(poller->after, wait);
        else wait->done(wait->context, SDB_OK);
    }
}

static void begin_poll(struct poller *poller)
{
    assert(poller->state == READ_IDLE && !poller->covered.first);
    poller->state = READ_RUNNING;
    poller->covered.first = wait_list_take(&poller->waiting);
    sdb__timer_stop(poller->server->loop, &poller->timer);
    if (poller->type->prepare) poller->type->prepare(poller->context);
}

static void finish_poll(void *context, sdb_status status)
{
    struct poller *poller = context;
    const uint64_t delay_ns =
        poller->type->apply(poller->context, poller->is_started ? status : SDB_CANCELLED);
    struct durable_wait *covered = wait_list_take(&poller->covered);
    const bool repeats = poller->state == READ_REPEATING;

    poller->state = READ_IDLE;
    if (!poller->is_started) pass_waits_on(poller, wait_list_take(&poller->waiting));
    else if (repeats) sdb__poller_run(poller, NULL);
    else if (delay_ns != NET_FOREVER)
        sdb__timer_start(poller->server->loop, &poller->timer, delay_ns);
    pass_waits_on(poller, covered);
}

static sdb_status read_for_poll(void *context)
{
    const struct poller *poller = context;

    return poller->type->read(poller->context);
}

static void after_poll_read(void *context, sdb_status status)
{
    struct poller *poller = context;

    if (status == SDB_OK && poller->before) sdb__poller_run(poller->before, &poller->before_wait);
    else finish_poll(poller, status);
}

static void on_poll_timer(void *poller)
{
    sdb__poller_run(poller, NULL);
}

void sdb__poller_start(sdb_server *server, struct poller *poller, const struct poller_type *type,
                       void *context)
{
    *poller = (struct poller){
        .server = server, .type = type, .context = context, .is_started = true,
        .read = {.run = read_for_poll, .done = after_poll_read, .context = poller},
        .before_wait = {.done = finish_poll, .context = poller},
        .timer = {.run = on_poll_timer, .context = poller}};
}

void sdb__poller_run_here(struct poller *poller)
{
    begin_poll(poller);
    finish_poll(poller, read_for_poll(poller));
}

void sdb__poller_run(struct poller *poller, struct durable_wait *wait)
{
    if (!poller->is_started) {
        if (wait) wait->done(wait->context, SDB_OK);
        return;
    }
    if (wait) wait_list_add(&poller->waiting, wait);
    if (poller->state != READ_IDLE) {
        poller->state = READ_REPEATING;
        return;
    }
    begin_poll(poller);
    sdb__read_submit(poller->server, &poller->read);
}

void sdb__poller_stop(struct poller *poller)
{
    if (poller->is_started) sdb__timer_stop(poller->server->loop, &poller->timer);
    poller->is_started = false;
}
