/* SPDX-License-Identifier: Apache-2.0 */
/*
 * remote_transfer.h: `sdb backup`, `import` and `export` with the URL of a server.
 *
 * The client reads and writes all files, so the server parses none. Functions that return an int
 * print their own errors, and return the exit status.
 */
#ifndef SDB_TOOLS_COMMANDS_SERVER_REMOTE_TRANSFER_H
#define SDB_TOOLS_COMMANDS_SERVER_REMOTE_TRANSFER_H

#include "tools/commands/server/remote.h"
#include "tools/common/bytebuf.h"

struct remote_transfer {
    struct tool *tool;
    const struct args *args; /* without the options of ACCEPT_CLIENT */
    const char *file;        /* the source or target */
    sdb_client *client;
    sdb_client_options client_options;
    struct bytebuf scratch_folder, scratch_path; /* removed at the end */
    sdb_db *scratch;
    sdb_sql *sql; /* on `scratch` */
};

int remote_transfer_run(struct tool *tool, const struct args *args);

int remote_backup(struct remote_transfer *transfer);
int remote_export(struct remote_transfer *transfer);
int remote_import(struct remote_transfer *transfer);
int remote_import_table(struct remote_transfer *transfer);

/* Sets scratch_path to a name in a new, private folder under $TMPDIR. */
int remote_name_scratch(struct remote_transfer *transfer);
/* The same, and creates a database there. */
int remote_open_scratch(struct remote_transfer *transfer);
/* Runs SQL on the server, and moves to its result. `params` may be NULL. */
sdb_status remote_send_sql(sdb_client *client, const struct bytebuf *text,
                           const struct bytebuf *params);
/* Whether a write that failed with this status may have been committed. */
bool remote_outcome_is_unknown(sdb_status status);

#endif
