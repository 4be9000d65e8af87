/* SPDX-License-Identifier: Apache-2.0 */
/* refresher.h: keeps state on the loop in step with the database, by a read that is repeated. */
#ifndef SDB_SERVICES_WEB_BALANCER_REFRESHER_H
#define SDB_SERVICES_WEB_BALANCER_REFRESHER_H

#include "services/core/durable.h"
#include "services/core/reads.h"

/* The steps of a poll. Polls do not overlap. */
struct refresher_type {
    void (*prepare)(void *context);    /* optional; on the loop */
    sdb_status (*read)(void *context); /* on a reader; SDB_END if nothing has changed */
    /*
     * On the loop, with that result, or with SDB_CANCELLED if the refresher has stopped. Returns
     * the nanoseconds until the next poll, or NET_FOREVER.
     */
    uint64_t (*apply)(void *context, sdb_status status);
};

/* A zeroed refresher is stopped. The memory must last until service.free. */
struct refresher {
    struct refresher *before; /* optional; polled between reading a change and applying it */
    struct refresher *after;  /* optional; a wait also covers a later poll of this one */

    sdb_server *server; /* private from here on */
    const struct refresher_type *type;
    void *context;
    bool is_started;
    enum read_state state;             /* of the whole poll */
    struct wait_list covered, waiting; /* by the running poll; for the next one */
    struct server_read read;
    struct durable_wait before_wait;
    struct net_timer timer;
};

void sdb__refresher_start(sdb_server *server, struct refresher *refresher,
                          const struct refresher_type *type, void *context);
/* For service.start and service.listening, which may read: polls on this thread. */
void sdb__refresher_run_here(struct refresher *refresher);
/*
 * Makes a poll begin, now or after the running one. `wait` is optional. It gets SDB_OK after that
 * poll, whatever its outcome, or at once if the refresher is stopped.
 */
void sdb__refresher_run(struct refresher *refresher, struct durable_wait *wait);
void sdb__refresher_stop(struct refresher *refresher);

#endif
