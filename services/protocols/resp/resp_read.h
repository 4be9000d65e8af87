/* SPDX-License-Identifier: Apache-2.0 */
/* resp_read.h: the reads of a connection, which run on a reader while the connection waits. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_READ_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_READ_H

#include "services/protocols/resp/resp.h"

struct resp_read_steps {
    /* On the reader, in a transaction; may be NULL. After SDB_CONFLICT it runs in a new one. */
    sdb_status (*run)(struct resp_read *read, struct resp_call *call);
    /* On the loop. After a failure, the reply has the error. It must end the connection's read. */
    void (*done)(struct resp_read *read, sdb_status status);
};

struct resp_read {
    struct resp_connection *connection; /* only for the loop */
    struct resp_service *context;       /* has the reply */
    struct buffer commands, watches;    /* copies */
    size_t used;                        /* bytes of `commands` that have been answered */
    struct resp_selection selection;

    const struct resp_read_steps *steps; /* private from here on */
    struct server_read read;
    struct buffer tracked; /* for sdb__tracking_look_up */
    struct resp_read *next_idle;
};

/* Starts connection->read, and lets the connection wait. */
sdb_status sdb__resp_start_read(struct resp_connection *connection,
                                const struct resp_read_steps *steps, sdb_slice commands,
                                sdb_slice watches);
/* Starts a read of admitted commands. One command's failure does not affect another. */
sdb_status sdb__resp_read_commands(struct resp_connection *connection, sdb_slice commands);
/* A `done` step: sends the reply, unless a blocked command goes on waiting, and ends the wait. */
void sdb__resp_finish_read(struct resp_read *read, sdb_status status);
/* Submits or frees the commands of connection->read that have not run yet. */
void sdb__resp_continue_read(struct resp_connection *connection);
void sdb__resp_drop_read(struct resp_connection *connection);
void sdb__resp_free_idle_reads(struct resp_service *service);

#endif
