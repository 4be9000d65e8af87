/* SPDX-License-Identifier: Apache-2.0 */
/*
 * convert_thread.c: runs a conversion on a thread with a large stack.
 *
 * A conversion creates a database and runs any SQL, perhaps within a statement. The caller waits,
 * and runs the program's callbacks, which may depend on their thread.
 */
#include <stdio.h>

#include "engine/base/status.h"
#include "engine/base/thread.h"
#include "engine/sync/stack.h"
#include "sql-lite-frontend/files/convert/conversion.h"

enum {
    NEEDED_BYTES = 3 << 20,
    THREAD_BYTES = 4 << 20,
    SHALLOW_BYTES = 48 << 10 /* for a file without deep definitions */
};

struct copy_task {
    struct conversion *conversion;
    const char *path;
    convert_fn copy;
    sdb_convert_options options; /* the program's */
    pthread_mutex_t lock;
    pthread_cond_t changed;
    enum task_request { REQUEST_NONE, REQUEST_PROGRESS, REQUEST_SKIPPED, REQUEST_JOIN } request;
    uint64_t done, total;
    int cancels;
    sdb_status status;
    int error;
    char message[1024];
};

static void ask_caller(struct copy_task *task, enum task_request request)
{
    (void)pthread_mutex_lock(&task->lock);
    task->request = request;
    (void)pthread_cond_signal(&task->changed);
    while (task->request != REQUEST_NONE) (void)pthread_cond_wait(&task->changed, &task->lock);
    (void)pthread_mutex_unlock(&task->lock);
}

static int relay_progress(void *context, uint64_t done, uint64_t total)
{
    struct copy_task *task = context;

    task->done = done;
    task->total = total;
    ask_caller(task, REQUEST_PROGRESS);
    return task->cancels;
}

static void relay_skipped(void *context, const char *message)
{
    struct copy_task *task = context;

    (void)snprintf(task->message, sizeof task->message, "%s", message);
    ask_caller(task, REQUEST_SKIPPED);
}

static void *run_copy_task(void *context)
{
    struct copy_task *task = context;

    sdb__thread_introduce("sdb-convert", false);
    task->status = task->copy(task->conversion, task->path);
    task->error = sdb_errno();
    (void)snprintf(task->message, sizeof task->message, "%s", sdb_errmsg());
    ask_caller(task, REQUEST_JOIN);
    return NULL;
}

static void serve_copy_task(struct copy_task *task)
{
    const sdb_convert_options *o = &task->options;

    (void)pthread_mutex_lock(&task->lock);
    for (enum task_request served = REQUEST_NONE; served != REQUEST_JOIN;) {
        while (task->request == REQUEST_NONE) (void)pthread_cond_wait(&task->changed, &task->lock);
        served = task->request;
        if (served == REQUEST_PROGRESS)
            task->cancels = o->progress(o->context, task->done, task->total);
        if (served == REQUEST_SKIPPED) o->skipped(o->context, task->message);
        task->request = REQUEST_NONE;
        (void)pthread_cond_signal(&task->changed);
    }
    (void)pthread_mutex_unlock(&task->lock);
}

sdb_status sdb__convert_on_large_stack(struct conversion *c, const char *path, convert_fn copy)
{
    struct copy_task task = {.conversion = c, .path = path, .copy = copy, .options = c->options,
                             .lock = PTHREAD_MUTEX_INITIALIZER,
                             .changed = PTHREAD_COND_INITIALIZER};
    pthread_t thread;

    if (sdb__stack_has(NEEDED_BYTES / sdb__stack_scale())) return copy(c, path);
    if (c->options.progress) c->options.progress = relay_progress;
    if (c->options.skipped) c->options.skipped = relay_skipped;
    c->options.context = &task;
    const bool is_started =
        sdb__thread_start_small(&thread, THREAD_BYTES * sdb__stack_scale(), run_copy_task, &task);

    if (is_started) {
        serve_copy_task(&task);
        (void)pthread_join(thread, NULL);
    }
    c->options = task.options;
    (void)pthread_cond_destroy(&task.changed);
    (void)pthread_mutex_destroy(&task.lock);
    if (!is_started) return sdb__stack_has(SHALLOW_BYTES) ? copy(c, path) : sdb__stack_fail();
    if (task.status == SDB_OK) return SDB_OK;
    return sdb__status_system(task.error, FAIL(task.status, "%s", task.message));
}
