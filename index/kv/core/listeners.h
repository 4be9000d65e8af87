/* SPDX-License-Identifier: Apache-2.0 */
/* listeners.h: the callbacks of a handle (sdb/listener.h and sdb/monitor.h). Any thread. */
#ifndef SDB_INDEX_KV_CORE_LISTENERS_H
#define SDB_INDEX_KV_CORE_LISTENERS_H

#include <pthread.h>
#include <sdb/listener.h>
#include <stdatomic.h>
#include <stdbool.h>

enum { BACKGROUND_JOBS_MAX = 16 };

struct listeners {
    pthread_mutex_t lock; /* is held during a listener, and taken after all other locks */
    struct activity_listener {
        sdb_listener_fn fn;
        void *context;
    } items[SDB_LISTENERS_MAX];
    _Atomic unsigned count;
    _Atomic sdb_background_error_fn on_error; /* is set once, and called without the lock */
    void *error_context;                      /* is set before it */
    sdb_activity recovery; /* the last one, if its kind is SDB_ACTIVITY_RECOVERY */
    _Atomic int last_status[BACKGROUND_JOBS_MAX]; /* of each sdb_background_job */
    _Atomic bool was_fatal;
};

/* Sets the path, and calls the listeners of the program's handle. sdb_errmsg() is preserved. */
void sdb__listeners_notify(sdb_db *db, sdb_activity activity);

#endif
