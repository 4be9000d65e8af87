/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_tool.h: `sdb cypher`, and Cypher statements among the shell's SQL. */
#ifndef SDB_TOOLS_COMMANDS_MODELS_CYPHER_CYPHER_TOOL_H
#define SDB_TOOLS_COMMANDS_MODELS_CYPHER_CYPHER_TOOL_H

#include <sdb/cypher.h>

#include "tools/common/args.h"
#include "tools/output/sheet.h"

#define ACCEPT_CYPHER                                                                              \
    (ACCEPT(JSON) | ACCEPT(CSV) | ACCEPT(RAW) | ACCEPT(NO_HEADER) | ACCEPT(TIME_LIMIT) |           \
     ACCEPT(ENCODING) | ACCEPT_OPENING)

extern const char cypher_details[];
int cmd_cypher(struct tool *tool, const struct args *args);

/* ---- the shell (cypher_shell.c) ----------------------------------------------------------- */

/* Whether the rows are the lines of EXPLAIN or PROFILE. */
bool cypher_is_plan(const sdb_stmt *stmt);
/* Makes a table style print such lines as they are. */
void cypher_plan_style(struct sheet_style *style);

/* Whether the text begins with words that only a Cypher statement can begin with. */
bool cypher_starts(const char *text, size_t size);
/*
 * Prepares the statement at *text. It first moves *text past the optional prefix CYPHER, which
 * graph=NAME may follow.
 */
sdb_status cypher_shell_prepare(sdb_sql *sql, bool as_json, const char **text, const char *end,
                                sdb_stmt **out_stmt, size_t *out_size);

#endif
