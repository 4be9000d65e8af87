/* SPDX-License-Identifier: Apache-2.0 */
#include "services/web/balancer/refresher.h"

#include <assert.h>

static void pass_waits_on(const struct refresher *refresher, struct durable_wait *first)
{
    for (struct durable_wait *wait = first, *next; wait; wait = next) {
        next = wait->next;
        if (refresher->after) sdb__refresher_run(refresher->after, wait);
        else wait->done(wait->context, SDB_OK);
    }
}

static void begin_poll(struct refresher *refresher)
{
    assert(refresher->state == READ_IDLE && !refresher->covered.first);
    refresher->state = READ_RUNNING;
    refresher->covered.first = wait_list_take(&refresher->waiting);
    sdb__timer_stop(refresher->server->loop, &refresher->timer);
    if (refresher->type->prepare) refresher->type->prepare(refresher->context);
}

static void finish_poll(void *context, sdb_status status)
{
    struct refresher *refresher = context;
    const uint64_t delay_ns =
        refresher->type->apply(refresher->context, refresher->is_started ? status : SDB_CANCELLED);
    struct durable_wait *covered = wait_list_take(&refresher->covered);
    const bool repeats = refresher->state == READ_REPEATING;

    refresher->state = READ_IDLE;
    if (!refresher->is_started) pass_waits_on(refresher, wait_list_take(&refresher->waiting));
    else if (repeats) sdb__refresher_run(refresher, NULL);
    else if (delay_ns != NET_FOREVER)
        sdb__timer_start(refresher->server->loop, &refresher->timer, delay_ns);
    pass_waits_on(refresher, covered);
}

static sdb_status read_for_poll(void *context)
{
    const struct refresher *refresher = context;

    return refresher->type->read(refresher->context);
}

static void after_poll_read(void *context, sdb_status status)
{
    struct refresher *refresher = context;

    if (status == SDB_OK && refresher->before)
        sdb__refresher_run(refresher->before, &refresher->before_wait);
    else
        finish_poll(refresher, status);
}

static void on_poll_timer(void *refresher)
{
    sdb__refresher_run(refresher, NULL);
}

void sdb__refresher_start(sdb_server *server, struct refresher *refresher,
                          const struct refresher_type *type, void *context)
{
    *refresher = (struct refresher){
        .server = server, .type = type, .context = context, .is_started = true,
        .read = {.run = read_for_poll, .done = after_poll_read, .context = refresher},
        .before_wait = {.done = finish_poll, .context = refresher},
        .timer = {.run = on_poll_timer, .context = refresher}};
}

void sdb__refresher_run_here(struct refresher *refresher)
{
    begin_poll(refresher);
    finish_poll(refresher, read_for_poll(refresher));
}

void sdb__refresher_run(struct refresher *refresher, struct durable_wait *wait)
{
    if (!refresher->is_started) {
        if (wait) wait->done(wait->context, SDB_OK);
        return;
    }
    if (wait) wait_list_add(&refresher->waiting, wait);
    if (refresher->state != READ_IDLE) {
        refresher->state = READ_REPEATING;
        return;
    }
    begin_poll(refresher);
    sdb__read_submit(refresher->server, &refresher->read);
}

void sdb__refresher_stop(struct refresher *refresher)
{
    if (refresher->is_started) sdb__timer_stop(refresher->server->loop, &refresher->timer);
    refresher->is_started = false;
}
