/* SPDX-License-Identifier: Apache-2.0 */
/* spill_policy.h: keeps the rows of an encrypted attachment out of a plain main file (spool.c). */
#ifndef SDB_SQL_EXEC_SPILL_POLICY_H
#define SDB_SQL_EXEC_SPILL_POLICY_H

#include <sdb/sql.h>
#include <stdbool.h>

/* True if the main database, which takes all spills, is plain and an attached one is encrypted. */
bool sdb__spill_would_expose(const sdb_sql *sql);

/* Text to append to an error about a statement's memory; may be empty. */
static inline const char *spill_refusal_note(const sdb_sql *sql)
{
    return sql && sdb__spill_would_expose(sql)
               ? "; it cannot spill to the plain main database while an encrypted one is attached"
               : "";
}

#endif
