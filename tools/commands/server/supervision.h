/* SPDX-License-Identifier: Apache-2.0 */
/* supervision.h: the signals of `sdb serve`, and its reports to a service manager (sd_notify). */
#ifndef SDB_TOOLS_COMMANDS_SERVER_SUPERVISION_H
#define SDB_TOOLS_COMMANDS_SERVER_SUPERVISION_H

#include <pthread.h>
#include <sdb/server.h>

#include "tools/common/tool.h"

/* Starts a thread that has every signal blocked. Returns the exit status. */
int supervision_start_thread(const struct tool *tool, pthread_t *out_thread,
                             void *(*body)(void *context), void *context);

/* Call it before the database is opened. From then on, a SIGHUP waits for supervision_start. */
void supervision_prepare(void);
/*
 * Reports that the server is ready. SIGINT and SIGTERM then stop it, and SIGHUP calls `reload` on a
 * thread of its own. Returns the exit status.
 */
int supervision_start(const struct tool *tool, sdb_server *server,
                      bool (*reload)(void *context, sdb_server *server), void *context);
/* After a successful start, and before the server is closed. */
void supervision_end(void);

#endif
