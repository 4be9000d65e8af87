/* SPDX-License-Identifier: Apache-2.0 */
/* resp_feed.h: follows the database's change stream for CLIENT TRACKING. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_ADMIN_RESP_FEED_H
#define SDB_SERVICES_PROTOCOLS_RESP_ADMIN_RESP_FEED_H

#include <sdb/changes.h>

#include "services/protocols/resp/resp.h"

struct resp_feed;

struct resp_feed_handler {
    /* `part` is NULL if changes were missed. Neither this nor `polled` may close the feed. */
    void (*changed)(void *context, const sdb_committed *part);
    void (*polled)(void *context);
    /* Ends a wait, also after the feed was closed. `error` is NULL if the stream has opened. */
    void (*opened)(struct resp_connection *connection, const char *error);
};

/* Starts to open the stream. Returns NULL without memory. */
struct resp_feed *sdb__resp_feed_open(sdb_server *server, const struct resp_feed_handler *handler,
                                      void *context);
/* NULL is allowed. */
void sdb__resp_feed_close(struct resp_feed *feed);
/* Unless the stream is open, sets connection->is_waiting, and calls `opened` later. */
sdb_status sdb__resp_feed_await(struct resp_feed *feed, struct resp_connection *connection);
/* Reports the changes that can be read without waiting. The others follow. */
void sdb__resp_feed_poll(struct resp_feed *feed);

#endif
