/* SPDX-License-Identifier: Apache-2.0 */
/* remote.h: how the program's commands connect to a server. */
#ifndef SDB_TOOLS_COMMANDS_SERVER_REMOTE_H
#define SDB_TOOLS_COMMANDS_SERVER_REMOTE_H

#include <sdb/client.h>

#include "tools/common/args.h"

enum { REMOTE_TOKEN_BYTES = 256 };

/*
 * Reads the options of ACCEPT_CLIENT. The token, which may be stored in `text`, comes from
 * --token-file, $SDB_TOKEN or $SDB_TOKEN_FILE, and never from the command line, which other users
 * can see.
 */
int remote_options(const struct tool *tool, const struct args *args, char text[REMOTE_TOKEN_BYTES],
                   sdb_client_options *out_options);
/* Opens a client for the URL in the first operand, and checks that the server accepts its token. */
int remote_connect(struct tool *tool, const struct args *args, sdb_client **out_client);
int remote_connect_with(struct tool *tool, const struct args *args,
                        const sdb_client_options *options, sdb_client **out_client);
/* Runs one statement, and moves to its result. `flags` are those of sdb_client_query. */
sdb_status remote_send_statement(sdb_client *client, sdb_client_statement statement,
                                 unsigned flags);

/* Reads a server's reply with the JSON functions of SQL. `select` gets it as its parameter. */
sdb_status remote_query_reply(sdb_slice reply, const char *select, sdb_row_fn fn, void *context);
/* Copies the text of a column, cut to fit. NULL becomes "". */
void remote_copy_column(char *to, size_t capacity, sdb_stmt *row, unsigned column);

#endif
