/* SPDX-License-Identifier: Apache-2.0 */
/*
 * stmt_warnings.h: attributes warnings to statements (sdb_sql_warn of sdb/hook.h).
 *
 * A warning belongs to the outermost statement that is running, or else to the one that is being
 * planned. That statement remembers what it has reported until its run ends, so planning it again
 * repeats nothing. The warnings of a plan, such as those about a file's types, hold for every run
 * of that plan, so each run reports them.
 *
 * A statement without warnings has no state, and tests one pointer when it starts and stops.
 */
#ifndef SDB_SQL_METHOD_STMT_WARNINGS_H
#define SDB_SQL_METHOD_STMT_WARNINGS_H

#include "engine/text/warning_list.h"
#include "sql-lite-frontend/exec/stmt_state.h"

struct stmt_warnings {
    struct warning_list planned, reported;
};

/* Reports the warnings of the statement's plan. It must have `warnings`. */
void sdb__stmt_repeat_warnings(struct sdb_stmt *stmt);
void sdb__stmt_free_warnings(struct sdb_stmt *stmt);

#endif
