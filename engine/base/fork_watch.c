/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fork_watch.c: a process-wide list of callbacks, run by a pthread_atfork handler.
 *
 * The handlers are installed when the library is loaded. They therefore run inside the
 * application's own handlers, which may close a database before a fork and open one after it.
 * Lock order: `gate`, `list_lock`, and the platform's table of file locks.
 */
#include "engine/base/fork_watch.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stddef.h>

#include "engine/base/clock.h"
#include "engine/base/process_version.h"
#include "engine/platform/os.h"

_Atomic uint64_t sdb__process_version;

enum { SECTION_POLL_NS = 50000 };

static pthread_mutex_t gate = PTHREAD_MUTEX_INITIALIZER; /* held to enter a section, or to fork */
static _Atomic unsigned open_sections;
static pthread_mutex_t list_lock = PTHREAD_MUTEX_INITIALIZER;
static struct fork_watch list = {.previous = &list, .next = &list};
static unsigned depth; /* written only while the process has one thread */

static void before_fork(void)
{
    (void)pthread_mutex_lock(&gate);
    while (atomic_load(&open_sections)) sdb__clock_sleep_ns(SECTION_POLL_NS);
    (void)pthread_mutex_lock(&list_lock);
    sdb__os_locks_before_fork();
}

static void after_fork(void)
{
    (void)pthread_mutex_unlock(&list_lock);
    (void)pthread_mutex_unlock(&gate);
}

static void in_parent(void)
{
    sdb__os_locks_after_fork(false);
    after_fork();
}

static void in_child(void)
{
    sdb__os_locks_after_fork(true);
    depth++;
    (void)process_version_raise();
    for (struct fork_watch *watch = list.next; watch != &list; watch = watch->next)
        watch->in_child(watch->context);
    after_fork();
}

__attribute__((constructor(101))) static void install_handlers(void)
{
    (void)pthread_atfork(before_fork, in_parent, in_child);
}

void sdb__fork_watch_add(struct fork_watch *watch, void (*callback)(void *context), void *context)
{
    (void)pthread_mutex_lock(&list_lock);
    *watch = (struct fork_watch){list.previous, &list, callback, context};
    list.previous->next = watch;
    list.previous = watch;
    (void)pthread_mutex_unlock(&list_lock);
}

void sdb__fork_watch_remove(struct fork_watch *watch)
{
    (void)pthread_mutex_lock(&list_lock);
    if (watch->next) {
        watch->previous->next = watch->next;
        watch->next->previous = watch->previous;
        watch->previous = watch->next = NULL;
    }
    (void)pthread_mutex_unlock(&list_lock);
}

void sdb__fork_block(void)
{
    (void)pthread_mutex_lock(&gate);
    atomic_fetch_add(&open_sections, 1);
    (void)pthread_mutex_unlock(&gate);
}

void sdb__fork_unblock(void)
{
    atomic_fetch_sub(&open_sections, 1);
}

unsigned sdb__fork_depth(void)
{
    return depth;
}
