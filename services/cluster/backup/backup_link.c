/* SPDX-License-Identifier: Apache-2.0 */
/*
 * backup_link.c: see backup_link.h.
 *
 * At a stop the caller leaves before its reply has come. It then clears `answer`, and the loop
 * frees the call.
 */
#include "services/cluster/backup/backup_link.h"

#include <assert.h>
#include <stdio.h>

#include "engine/base/status.h"

static struct backup_call *next_call(struct backup_link *link)
{
    struct list_link *first;

    (void)pthread_mutex_lock(&link->lock);
    first = link_pop(&link->queue);
    (void)pthread_mutex_unlock(&link->lock);
    return first ? CONTAINER_OF(first, struct backup_call, link) : NULL;
}

static void start_queued_calls(void *context)
{
    struct backup_link *link = context;

    for (struct backup_call *call; (call = next_call(link));) link->start(link->context, call);
}

static sdb_status shutting_down(void)
{
    return FAIL(SDB_CANCELLED, "the server is shutting down");
}

void sdb__backup_link_init(struct backup_link *link)
{
    (void)pthread_mutex_init(&link->lock, NULL);
    (void)pthread_cond_init(&link->finished, NULL);
    link_init(&link->queue);
    link->task = (struct net_task){.run = start_queued_calls, .context = link};
    link->is_stopped = false;
}

void sdb__backup_link_stop(struct backup_link *link)
{
    const struct shard_message refusal = {.status = SDB_CANCELLED, .lower = {"stopped", 7}};

    (void)pthread_mutex_lock(&link->lock);
    link->is_stopped = true;
    (void)pthread_cond_broadcast(&link->finished);
    (void)pthread_mutex_unlock(&link->lock);
    for (struct backup_call *call; (call = next_call(link));)
        sdb__backup_call_finish(call, &refusal);
}

void sdb__backup_link_done(struct backup_link *link)
{
    (void)pthread_cond_destroy(&link->finished);
    (void)pthread_mutex_destroy(&link->lock);
}

void sdb__backup_call_finish(void *context, const struct shard_message *reply)
{
    struct backup_call *call = context;
    struct backup_link *link = call->owner;
    struct backup_answer *answer;

    (void)pthread_mutex_lock(&link->lock);
    assert(!call->is_finished);
    call->is_finished = true;
    answer = call->answer;
    if (answer) {
        answer->reply = *reply;
        answer->reply.groups = answer->reply.lower = (sdb_slice){"", 0};
        answer->reply.upper = answer->reply.ops = (sdb_slice){"", 0};
        writer_reset(&answer->data);
        sdb__write_bytes(&answer->data, reply->ops.data, reply->ops.size);
        if (reply->status != SDB_OK)
            (void)snprintf(call->error, sizeof call->error, "%.*s", (int)reply->lower.size,
                           (const char *)reply->lower.data);
        (void)pthread_cond_broadcast(&link->finished);
    }
    (void)pthread_mutex_unlock(&link->lock);
    if (!answer) sdb__mem_free(link->allocator, call);
}

sdb_status sdb__backup_call(struct backup_link *link, const struct shard_message *request,
                            struct backup_answer *answer)
{
    struct backup_call *call = sdb__mem_alloc(link->allocator, sizeof *call);
    bool is_queued, is_finished;
    sdb_status status;

    if (!call) return SDB_NOMEM;
    assert(request->lower.size <= sizeof call->lower.bytes);
    *call = (struct backup_call){.request = *request, .owner = link, .answer = answer};
    call->request.lower = row_append(&call->lower, request->lower);
    (void)pthread_mutex_lock(&link->lock);
    is_queued = !link->is_stopped;
    if (is_queued) {
        link_append(&link->queue, &call->link);
        sdb__loop_post(link->loop, &link->task);
    }
    while (!call->is_finished && !link->is_stopped)
        (void)pthread_cond_wait(&link->finished, &link->lock);
    is_finished = call->is_finished;
    call->answer = NULL;
    (void)pthread_mutex_unlock(&link->lock);
    if (!is_finished || answer->reply.status == SDB_CANCELLED) status = shutting_down();
    else if (answer->reply.status != SDB_OK) status = FAIL(answer->reply.status, "%s", call->error);
    else status = answer->data.failed ? SDB_NOMEM : SDB_OK;
    if (is_finished || !is_queued) sdb__mem_free(link->allocator, call);
    return status;
}
