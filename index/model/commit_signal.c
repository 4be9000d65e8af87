/* SPDX-License-Identifier: Apache-2.0 */
/* commit_signal.c: the listeners of this process, and the transaction hook that calls them. */
#include "index/model/commit_signal.h"

#include "engine/base/clock.h"
#include "engine/base/fork_watch.h"
#include "engine/base/status.h"
#include "engine/platform/futex.h"
#include "index/kv/txn/txn.h"
#include "index/model/signal_subjects.h"

#define MS_NS UINT64_C(1000000)

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct signal_listener *listeners;
static atomic_uint listener_count;

struct signal_hook {
    struct txn_hook hook; /* its owner is the channel */
    const sdb_db *db;
    bool concerns_all;
    size_t size;
    char subjects[SIGNAL_SUBJECT_BYTES];
};

static const struct signal_hook *sending; /* under the lock, while listeners are called */

static sdb_status send_signal(struct txn_hook *hook, enum txn_hook_event event)
{
    const sdb_db *db = ((struct signal_hook *)hook)->db;

    if (event == TXN_COMMITTED && atomic_load(&listener_count)) {
        (void)pthread_mutex_lock(&lock);
        sending = (struct signal_hook *)hook;
        for (const struct signal_listener *each = listeners; each; each = each->next)
            if (each->db == db && strcmp(each->channel, hook->owner) == 0)
                each->notify(each->context);
        sending = NULL;
        (void)pthread_mutex_unlock(&lock);
    }
    if (event == TXN_COMMITTED || event == TXN_ABORTED) sdb__mem_free(db->allocator, hook);
    return SDB_OK;
}

sdb_slice sdb__signal_subjects(void)
{
    assert(sending);
    return (sdb_slice){sending->subjects, sending->concerns_all ? 0 : sending->size};
}

/* False if there is no room. */
static bool add_subject(struct signal_hook *signal, const char *subject)
{
    const size_t size = strlen(subject) + 1;

    for (size_t at = 0; at < signal->size; at += strlen(signal->subjects + at) + 1)
        if (strcmp(signal->subjects + at, subject) == 0) return true;
    if (size > sizeof signal->subjects - signal->size) return false;
    memcpy(signal->subjects + signal->size, subject, size);
    signal->size += size;
    return true;
}

sdb_status sdb__signal_subject_on_commit(sdb_txn *txn, const char *channel, const char *subject)
{
    struct signal_hook *signal = (struct signal_hook *)sdb__txn_hook_find(txn, channel);

    if (!signal) {
        signal = sdb__mem_alloc(txn->db->allocator, sizeof *signal);
        if (!signal) return SDB_NOMEM;
        *signal = (struct signal_hook){{.owner = channel, .notify = send_signal}, .db = txn->db};
        sdb__txn_hook_add(txn, &signal->hook);
    }
    assert(signal->hook.notify == send_signal);
    if (!signal->concerns_all) signal->concerns_all = !subject || !add_subject(signal, subject);
    return SDB_OK;
}

sdb_status sdb__signal_on_commit(sdb_txn *txn, const char *channel)
{
    return sdb__signal_subject_on_commit(txn, channel, NULL);
}

/* The listeners belong to the parent's threads, and one of those may have held the lock. */
static void reset_in_child(void *context)
{
    (void)context;
    (void)pthread_mutex_init(&lock, NULL);
    listeners = NULL;
    atomic_store(&listener_count, 0);
}

static void watch_forks(void)
{
    static struct fork_watch watch;

    sdb__fork_watch_add(&watch, reset_in_child, NULL);
}

void sdb__signal_listen(struct signal_listener *listener)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, watch_forks);
    (void)pthread_mutex_lock(&lock);
    listener->next = listeners;
    listeners = listener;
    atomic_fetch_add(&listener_count, 1);
    (void)pthread_mutex_unlock(&lock);
}

void sdb__signal_unlisten(struct signal_listener *listener)
{
    struct signal_listener **link = &listeners;

    (void)pthread_mutex_lock(&lock);
    while (*link && *link != listener) link = &(*link)->next;
    if (*link) {
        *link = listener->next;
        atomic_fetch_sub(&listener_count, 1);
    }
    (void)pthread_mutex_unlock(&lock);
}

static void wake_thread(void *context)
{
    futex *is_signalled = context;

    if (!atomic_exchange(is_signalled, 1)) sdb__futex_wake(is_signalled, 1);
}

sdb_status sdb__signal_wait(const sdb_db *db, const char *channel, uint64_t timeout_ms,
                            sdb_status (*check)(void *context, uint64_t *pause_ms), void *context)
{
    const uint64_t start_ns = sdb__clock_now_ns();
    futex is_signalled = 0;
    struct signal_listener listener = {db, channel, wake_thread, (void *)&is_signalled, NULL};
    sdb_status status;

    sdb__signal_listen(&listener);
    for (;;) {
        const uint64_t now_ns = sdb__clock_now_ns(), waited_ms = (now_ns - start_ns) / MS_NS;
        uint64_t pause_ms = SIGNAL_POLL_MS;

        atomic_store(&is_signalled, 0);
        status = check(context, &pause_ms);
        if (status != SDB_END || waited_ms >= timeout_ms) break;
        if (pause_ms > timeout_ms - waited_ms) pause_ms = timeout_ms - waited_ms;
        (void)sdb__futex_wait(&is_signalled, 0, now_ns + pause_ms * MS_NS);
    }
    sdb__signal_unlisten(&listener);
    return status == SDB_END ? FAIL(SDB_TIMEOUT, "nothing arrived before the timeout") : status;
}
