/* SPDX-License-Identifier: Apache-2.0 */
/* remote.h: how the program's commands connect to a server. */
#ifndef SDB_TOOLS_REMOTE_H
#define SDB_TOOLS_REMOTE_H

#include <sdb/client.h>

#include "tools/common/args.h"

/*
 * Opens a client for the URL in the first operand, with the options of ACCEPT_CLIENT, and checks
 * that the server accepts its token. The token comes from --token-file, $SDB_TOKEN or
 * $SDB_TOKEN_FILE, and never from the command line, which other users can see.
 */
int remote_connect(struct tool *tool, const struct args *args, sdb_client **out_client);

#endif
