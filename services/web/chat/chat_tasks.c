/* SPDX-License-Identifier: Apache-2.0 */
/*
 * chat_tasks.c: a FIFO queue of work for the sockets, each item of which may first have to read.
 *
 * One reader at a time reads for the tasks that have gathered, in one transaction. That begins
 * after they were queued, so it sees the commits behind them.
 */
#include "services/web/chat/chat.h"

/* A batch ends when its results have reached this size. */
enum { BATCH_RESULT_BYTES = 8 << 20 };

static sdb_status read_for_task(struct chat *chat, struct chat_task *task)
{
    struct chat_store *store = &chat->tasks.store;

    if (!task->read) return SDB_OK;
    if (!store->txn) TRY(sdb__chat_store_begin(chat->server->db, store));
    return task->read(task, store);
}

static sdb_status read_for_tasks(void *context)
{
    struct chat *chat = context;
    struct chat_tasks *tasks = &chat->tasks;
    struct chat_task *task = tasks->batch;

    for (; task && tasks->store.arena.used_bytes < BATCH_RESULT_BYTES; task = task->next) {
        task->status = read_for_task(chat, task);
        if (task->status != SDB_OK)
            task->message = sdb__mem_strdup(chat->server->allocator, sdb_errmsg());
    }
    tasks->unread = task;
    sdb_txn_abort(tasks->store.txn);
    tasks->store.txn = NULL;
    return SDB_OK;
}

static void finish_tasks(void *context, sdb_status status);

static void start_tasks(struct chat *chat)
{
    struct chat_tasks *tasks = &chat->tasks;

    if (!tasks->batch) {
        tasks->batch = tasks->first;
        tasks->first = NULL;
    }
    if (!tasks->batch) return;
    tasks->store = (struct chat_store){.arena.allocator = chat->server->allocator};
    tasks->read =
        (struct server_read){.run = read_for_tasks, .done = finish_tasks, .context = chat};
    sdb__read_submit(chat->server, &tasks->read);
}

/* A task stays in the batch during its `done`, so one that this queues does not start a read. */
static void finish_tasks(void *context, sdb_status status)
{
    struct chat *chat = context;
    struct chat_tasks *tasks = &chat->tasks;

    while (tasks->batch != tasks->unread) {
        struct chat_task *task = tasks->batch;

        status = task->status;
        if (status != SDB_OK)
            (void)FAIL(status, "%s", task->message ? task->message : sdb_status_name(status));
        task->done(task, status);
        tasks->batch = task->next;
        tasks->bytes -= task->size;
        sdb__mem_free(chat->server->allocator, task->message);
        sdb__mem_free(chat->server->allocator, task);
    }
    sdb__arena_done(&tasks->store.arena);
    start_tasks(chat);
}

sdb_status sdb__chat_task_new(struct chat *chat, size_t size, struct chat_task **out_task)
{
    if (chat->tasks.bytes + size > CHAT_QUEUE_BYTES)
        return FAIL(SDB_LIMIT, "more than %d bytes of chat events are waiting", CHAT_QUEUE_BYTES);
    *out_task = sdb__mem_zalloc(chat->server->allocator, 1, size);
    if (!*out_task) return SDB_NOMEM;
    (*out_task)->chat = chat;
    (*out_task)->size = size;
    return SDB_OK;
}

void sdb__chat_task_submit(struct chat_task *task)
{
    struct chat_tasks *tasks = &task->chat->tasks;

    *(tasks->first ? &tasks->last->next : &tasks->first) = task;
    tasks->last = task;
    tasks->bytes += task->size;
    if (!tasks->batch) start_tasks(task->chat);
}
