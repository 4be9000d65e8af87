/* SPDX-License-Identifier: Apache-2.0 */
/* remote_statement.h: cuts the shell's input into statements for a server. */
#ifndef SDB_TOOLS_COMMANDS_SERVER_REMOTE_STATEMENT_H
#define SDB_TOOLS_COMMANDS_SERVER_REMOTE_STATEMENT_H

#include <sdb/client.h>

#include "tools/shell/shell.h"

enum remote_kind {
    REMOTE_SQL,
    REMOTE_CYPHER,
    /* The client handles the rest itself. */
    REMOTE_BEGIN,
    REMOTE_COMMIT,
    REMOTE_ROLLBACK,
    REMOTE_PREPARE,
    REMOTE_FOREIGN_KEYS_ON,
    REMOTE_FOREIGN_KEYS_OFF
};

struct remote_statement {
    enum remote_kind kind;
    struct bytebuf text;
    struct bytebuf params; /* a JSON object with the values of .parameter; empty if it has none */
    struct bytebuf graph;  /* of the prefix CYPHER graph=NAME */
    uint64_t line;         /* in the script, or 0 */
};

/* Reads the statement at *text, and moves *text past it. Free the result also after a failure. */
int remote_statement_read(struct shell *shell, const char **text, const char *end,
                          struct remote_statement *out_statement);
void remote_statement_done(struct remote_statement *statement);

/* A column's value, in the form in which a server returns one. */
sdb_client_value remote_value_of(sdb_stmt *row, unsigned column);
/* Appends a value as the JSON of a parameter. */
void remote_add_value(struct bytebuf *out, sdb_client_value value);

#endif
