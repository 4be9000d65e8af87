/* SPDX-License-Identifier: Apache-2.0 */
/* serve_tool.h: `sdb serve`, `sdb token`, and the shell as a client of a server. */
#ifndef SDB_TOOLS_COMMANDS_SERVER_SERVE_TOOL_H
#define SDB_TOOLS_COMMANDS_SERVER_SERVE_TOOL_H

#include <string.h>

#include "tools/common/args.h"

#define ACCEPT_SERVE                                                                               \
    (ACCEPT(SET) | ACCEPT(FORCE) | ACCEPT(JSON) | ACCEPT_CLIENT |                                  \
     (ACCEPT_OPENING & ~ACCEPT(NO_LOG)))

#define SERVE_DETAILS                                                                              \
    "Serves FILE over HTTP, creating it if needed, until SIGINT or SIGTERM. The first start\n"     \
    "writes an admin token to FILE.token; send it as 'Authorization: Bearer TOKEN', or run\n"      \
    "'sdb http://HOST:PORT --token-file FILE.token'. Port 0 picks a free port. The addresses\n"    \
    "are printed on standard output, and the log goes to standard error. Options override the\n"   \
    "config file. --durability is always (or full; the default) or everysec (or group).\n"         \
    "SIGHUP reloads the certificates and the config file.\n\n"                                     \
    "'--cluster B --bootstrap' starts a cluster, and '--cluster C --join B' adds a node with a\n"  \
    "new FILE. To restart a member, repeat its command. Tokens work on every node. The nodes\n"    \
    "share a secret, which the first one creates in ~/.config/sdb/cluster.secret; copy it to\n"    \
    "other machines. --tls-ca turns on TLS between the nodes."
#define TOKEN_DETAILS                                                                              \
    "DATABASE is a file, or the URL of a running server. A server needs an admin token, from\n"    \
    "--token-file, $SDB_TOKEN or $SDB_TOKEN_FILE."
#define STATEMENTS_DETAILS                                                                         \
    "The token comes from --token-file, $SDB_TOKEN or $SDB_TOKEN_FILE. An admin token reaches\n"   \
    "all statements of the node at URL, and any other token only its own."

int cmd_serve(struct tool *tool, const struct args *args);
int cmd_token_create(struct tool *tool, const struct args *args);
int cmd_token_list(struct tool *tool, const struct args *args);
int cmd_token_revoke(struct tool *tool, const struct args *args);
int cmd_statements_list(struct tool *tool, const struct args *args);
int cmd_statements_cancel(struct tool *tool, const struct args *args);
int cmd_s3_env(struct tool *tool, const struct args *args);

/* Connects to the URL in the first operand, and sets tool->backend for the shell. */
int remote_shell_open(struct tool *tool, const struct args *args);
/* Returns `status`, or STATUS_FAILED if a script left a transaction open. */
int remote_shell_close(struct tool *tool, int status);

#endif
