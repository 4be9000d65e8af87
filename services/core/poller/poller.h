/* SPDX-License-Identifier: Apache-2.0 */
/*
 * poller.h: looks for work in the database, one round at a time. Its functions are for the loop.
 *
 * A round calls `prepare` on the loop, `read` on a reader and `done` on the loop, and lasts until
 * its owner calls sdb__poller_finish or sdb__poller_fail, so it may include a write. A wake-up
 * during a round leads to another round, and so is never lost.
 */
#ifndef SDB_SERVICES_CORE_POLLER_POLLER_H
#define SDB_SERVICES_CORE_POLLER_POLLER_H

#include "services/core/reads.h"

#define POLLER_NEVER UINT64_MAX /* as a delay: only a wake-up starts the next round */

enum { POLLER_ERROR_PAUSE_MS = 500 };

/* The owner zeroes it, sets the first five fields, and keeps it until service.free. */
struct poller {
    sdb_server *server;
    void (*prepare)(void *context); /* optional: copies what `read` needs of the loop's state */
    sdb_status (*read)(void *context);
    void (*done)(void *context, sdb_status status); /* also if it was disabled meanwhile */
    void *context;

    bool is_enabled, is_in_round; /* the owner may read these */

    bool is_due; /* private from here on */
    uint64_t due_ns, pause_end_ns;
    struct net_timer timer;
    struct server_read reading;
};

/* Enabling it is also a wake-up. A round in progress continues. service.stop must disable it. */
void sdb__poller_enable(struct poller *poller, bool is_enabled);
/* Starts a round within this time, or else as soon as the current round and pause have ended. */
void sdb__poller_wake_in(struct poller *poller, uint64_t delay_ms);
/* The same without a delay. It fits sdb__wakeup_start. */
void sdb__poller_wake(void *poller);

/* During a round: keeps the next one from starting for this long, even after a wake-up. */
void sdb__poller_pause(struct poller *poller, uint64_t pause_ns);
/* Ends the round. The next one starts after the delay, or after an earlier wake-up. */
void sdb__poller_finish(struct poller *poller, uint64_t delay_ms);
/* Ends the round with a pause. Unless it is SDB_READONLY, logs the failure and sdb_errmsg(). */
void sdb__poller_fail(struct poller *poller, sdb_status status, const char *message);

#endif
