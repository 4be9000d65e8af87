/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_doc.h: `sdb doc`, and the import and export of collections. */
#ifndef SDB_TOOLS_COMMANDS_MODELS_DOCUMENT_CMD_DOC_H
#define SDB_TOOLS_COMMANDS_MODELS_DOCUMENT_CMD_DOC_H

#include <sdb/doc.h>

#include "tools/common/args.h"

#define ACCEPT_DOC_QUERY (ACCEPT(TIME_LIMIT) | ACCEPT(SNAPSHOT) | ACCEPT_READING)
#define ACCEPT_DOC_CHANGE (ACCEPT(IF_VERSION) | ACCEPT(TIME_LIMIT) | ACCEPT_OPENING)

extern const char doc_query_details[], doc_change_details[], doc_index_details[];

/* Each opens the database, works, and closes it. */
int cmd_doc_import(struct tool *tool, const struct args *args);
int cmd_doc_export(struct tool *tool, const struct args *args);

/* An open collection. */
struct doc_session {
    struct tool *tool;
    sdb_db *db;
    sdb_sql *sql;
    sdb_collection *collection;
};

/*
 * Opens the database named by the first operand. With TOOL_MAKE it also begins a transaction, and
 * creates the collection if needed. Call doc_session_close in any case.
 */
int doc_session_open(struct doc_session *s, struct tool *tool, const struct args *args,
                     const char *name, enum tool_access access);
/* Commits the open transaction, if there is one and `done` is STATUS_DONE. Returns the status. */
int doc_session_commit(const struct doc_session *s, int done);
int doc_session_close(struct doc_session *s, int done);

#endif
