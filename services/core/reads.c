/* SPDX-License-Identifier: Apache-2.0 */
/* reads.c: takes a read to the pool of readers, and its result back to the loop. */
#include "services/core/reads.h"

#include <assert.h>

#include "engine/base/status.h"
#include "services/core/server_parts.h"

enum { SPARE_READS = 1024 }; /* beyond one for each connection */

sdb_status sdb__read_check_room(const sdb_server *server)
{
    if (server->parts->readers.count < server->max_connections + SPARE_READS) return SDB_OK;
    return FAIL(SDB_BUSY, "the server is busy: too many reads wait for the database");
}

static void run_read(void *context)
{
    struct server_read *read = context;

    read->status = read->run(read->context);
    read->message =
        read->status == SDB_OK ? NULL : sdb__mem_strdup(read->job.server->allocator, sdb_errmsg());
}

static void finish_read(void *context)
{
    struct server_read *read = context;
    sdb_server *server = read->job.server;
    const bool repeats = read->state == READ_REPEATING;

    assert(read_is_running(read));
    if (read->status != SDB_OK)
        (void)FAIL(read->status, "%s",
                   read->message ? read->message : sdb_status_name(read->status));
    sdb__mem_free(server->allocator, read->message);
    read->state = repeats ? READ_RUNNING : READ_IDLE;
    read->done(read->context, read->status);
    if (!repeats) return;
    read->state = READ_IDLE;
    sdb__read_submit(server, read);
}

void sdb__read_submit(sdb_server *server, struct server_read *read)
{
    if (read_is_running(read)) {
        read->state = READ_REPEATING;
        return;
    }
    read->state = READ_RUNNING;
    read->job = (struct job){.run = run_read, .done = finish_read, .context = read};
    metric_add(&server->parts->reads, 1);
    sdb__job_queue(&server->parts->readers, &read->job);
}
