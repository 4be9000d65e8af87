/* SPDX-License-Identifier: Apache-2.0 */
/*
 * child_process.h: runs one command, passes signals on to it, and can end all its descendants.
 *
 * The command stays in this process group, so a terminal and job control treat it as usual.
 */
#ifndef SDB_TOOLS_COMMANDS_CLUSTER_LOCKS_CHILD_PROCESS_H
#define SDB_TOOLS_COMMANDS_CLUSTER_LOCKS_CHILD_PROCESS_H

#include <stdbool.h>
#include <stdint.h>

enum { STATUS_NOT_EXECUTABLE = 126, STATUS_NOT_FOUND = 127 };

/* Returns false, with errno set, if there can be no new process. A failed exec is an exit. */
bool child_start(char *const *argv);

/* Waits up to `timeout_ms` for the command to end. Returns whether it has. */
bool child_wait(uint64_t timeout_ms);
/* After it has ended: its exit status, or 128 plus the number of the signal. */
int child_status(void);

/* Sends SIGTERM to the command and its descendants, and SIGKILL to those left after `grace_ms`. */
void child_stop_all(uint64_t grace_ms);

#endif
