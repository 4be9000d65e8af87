/* SPDX-License-Identifier: Apache-2.0 */
/*
 * serve_output.h: the standard output and error of `sdb serve`, whose readers may stall.
 *
 * While the server runs, only threads that nothing waits for write to them. Once the process is
 * ending, it gives up an output that accepts nothing for 2 seconds, or is still full after 10.
 */
#ifndef SDB_TOOLS_COMMANDS_SERVER_SERVE_OUTPUT_H
#define SDB_TOOLS_COMMANDS_SERVER_SERVE_OUTPUT_H

#include "tools/common/tool.h"

/* Returns the exit status. After STATUS_DONE, the same thread must call serve_output_end. */
int serve_output_begin(const struct tool *tool);
/* For sdb_server_options.log. */
void serve_output_log(void *context, const char *line);
/* Writes to the standard output in the background, once. Returns the exit status. */
int serve_output_announce(const struct tool *tool, const char *text);
/* The process is ending. A signal that tool_interrupted reports has the same effect. */
void serve_output_limit_waits(void);
void serve_output_end(void);

#endif
