/* SPDX-License-Identifier: Apache-2.0 */
/* wakeup.h: runs a callback on the event loop after the signals of index/model/commit_signal.h. */
#ifndef SDB_SERVICES_CORE_WAKEUP_H
#define SDB_SERVICES_CORE_WAKEUP_H

#include "index/model/commit_signal.h"
#include "services/core/service.h"

/* The fields are private. The memory must last until service.free. */
struct wakeup {
    struct signal_listener listener;
    sdb_server *server;
    struct net_task task;
    struct net_timer timer;
    int64_t batch;
    void (*run)(void *context);
    void *context;
};

/* For service.start. Signals that arrive together share a call. The commit may not be durable. */
void sdb__wakeup_start(sdb_server *server, struct wakeup *wakeup, const char *channel,
                       void (*run)(void *context), void *context);
/* For service.stop. No call follows. */
void sdb__wakeup_stop(struct wakeup *wakeup);

#endif
