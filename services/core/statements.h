/* SPDX-License-Identifier: Apache-2.0 */
/*
 * statements.h: the list of running statements, their cancellation, and the slow-query log.
 *
 *     struct running_statement running = {.service = "jobs"};
 *
 *     sdb__statement_begin(server, &running, text);
 *     ... run it, and call sdb__statement_check from the progress callback ...
 *     sdb__statement_end(&running, status);
 *
 * Any thread may call these, one at a time for each statement. api_job.h does it for its routes.
 */
#ifndef SDB_SERVICES_CORE_STATEMENTS_H
#define SDB_SERVICES_CORE_STATEMENTS_H

#include <stdatomic.h>

#include "engine/base/list.h"
#include "services/core/auth.h"

enum { STATEMENT_TEXT_BYTES = 1024 };

/* The caller owns the memory, zeroes it, and sets the first fields. Only `service` is required. */
struct running_statement {
    const char *service;
    uint64_t token_id;              /* this token may see and cancel it, as every admin may */
    const struct net_address *peer; /* borrowed until the end */
    /* Wakes a statement that is cancelled while it is paused. It is called on the loop's thread. */
    void (*wake)(void *context);
    void *context;

    sdb_server *server; /* private from here on; NULL unless it is listed */
    struct list_link link;
    uint64_t id, start_ns, paused_ns, pause_start_ns;
    atomic_bool is_cancelled;
    char text[STATEMENT_TEXT_BYTES];
};

/* Lists the statement. The start of the text is copied. */
void sdb__statement_begin(sdb_server *server, struct running_statement *statement, sdb_slice text);
/* Goes on to the next statement of a request, which keeps the id and a pending cancellation. */
void sdb__statement_next(struct running_statement *statement, sdb_slice text);
/* Fails with SDB_CANCELLED once it has been cancelled. A slow statement may yield the CPU here. */
sdb_status sdb__statement_check(const struct running_statement *statement);
/* Removes it from the list, if it is there, and logs it if it was slow. Keeps sdb_errmsg(). */
void sdb__statement_end(struct running_statement *statement, sdb_status status);

/* The rest is for the loop's thread. */

/* A statement is paused while it waits for its client. That time does not make it slow. */
void sdb__statement_pause(struct running_statement *statement, bool is_paused);
/* Writes those that the client may see as a JSON array, oldest first. */
void sdb__statements_write(sdb_server *server, struct credential client, struct text_writer *out);
/* SDB_NOTFOUND: it has ended, or the client may not see it. */
sdb_status sdb__statements_cancel(sdb_server *server, struct credential client, uint64_t id);

#endif
