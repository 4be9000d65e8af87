/* SPDX-License-Identifier: Apache-2.0 */
/* resp_slow_read.h: read commands that would hold up the event loop. */
#ifndef SDB_SERVICES_PROTOCOLS_RESP_RESP_SLOW_READ_H
#define SDB_SERVICES_PROTOCOLS_RESP_RESP_SLOW_READ_H

#include "engine/pager/held_reads.h"
#include "services/protocols/resp/resp.h"

/* The pages that a command's cursors may visit on the loop. Each pipelined command adds two. */
enum { RESP_LOOP_LEAVES = 64 };

/*
 * Runs the admitted command, whose request is `command`, into the empty reply. If that would take
 * long, the reply stays empty, and the connection waits for it.
 */
sdb_status sdb__resp_read_or_postpone(struct resp_call *call, sdb_slice command);
/* The same for the connection's read-only MULTI block. After a wait, it discards the block. */
sdb_status sdb__resp_read_block_or_postpone(struct resp_call *call);
/* Runs a blocked connection's read on a worker. After a null reply, it may go on blocking. */
sdb_status sdb__resp_read_for_blocked(struct resp_connection *connection, sdb_slice command);

/*
 * In an attempt, if a dry run is due: offers one that reads the watched keys and runs the commands.
 * Without memory, it leaves that to the next attempt.
 */
void sdb__resp_offer_dry_run(const struct resp_connection *connection, sdb_slice watches,
                             sdb_slice commands);

#endif
