/* SPDX-License-Identifier: Apache-2.0 */
/* dump_index.h: a UNIQUE index of a text dump, whose rows may have equal keys (dump_rows.h). */
#ifndef SDB_SQL_LEGACY_DDL_DUMP_INDEX_H
#define SDB_SQL_LEGACY_DDL_DUMP_INDEX_H

#include "sql-lite-frontend/exec/stmt_state.h"

/*
 * Called after the new index has failed with SDB_CONSTRAINT, which it returns unless the dump's
 * exceptions apply. Then it fills the index again, with the duplicates flag.
 */
SDB_MUST_USE sdb_status sdb__dump_fill_index(struct sdb_stmt *stmt, const struct definition *d);

#endif
