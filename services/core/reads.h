/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reads.h: reading the database for the event loop, which must not do so itself.
 *
 * A read runs on a reader thread, where it may wait for the disk or for another process. Readers
 * are a pool of their own, so reads do not queue behind queries. It grows while reads are slow.
 */
#ifndef SDB_SERVICES_CORE_READS_H
#define SDB_SERVICES_CORE_READS_H

#include "services/core/jobs.h"

enum read_state { READ_IDLE, READ_RUNNING, READ_REPEATING /* running, and submitted again */ };

/* The caller owns the memory, zeroes it, sets the first three fields, and keeps it until `done`. */
struct server_read {
    /* On a reader. It must not commit, or use state that the loop may change meanwhile. */
    sdb_status (*run)(void *context);
    /*
     * On the loop, with that result and its sdb_errmsg(). It is also called after service.stop. It
     * may submit the read again, or free it unless a repetition is due.
     */
    void (*done)(void *context, sdb_status status);
    void *context;

    enum read_state state; /* private from here on */
    struct job job;
    sdb_status status;
    char *message;
};

/*
 * Starts the read. `done` follows, never before this returns, and cannot be cancelled. If the read
 * is running, it is repeated once after its `done`, so a run always begins after this call.
 */
void sdb__read_submit(sdb_server *server, struct server_read *read);

/*
 * Call it before a read for an unknown client. SDB_BUSY: too many reads wait. max_connections does
 * not limit them, because a read outlives its connection.
 */
sdb_status sdb__read_check_room(const sdb_server *server);

/* True from the submission until the last `done` begins. */
static inline bool read_is_running(const struct server_read *read)
{
    return read->state != READ_IDLE;
}

#endif
