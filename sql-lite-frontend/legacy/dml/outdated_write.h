/* SPDX-License-Identifier: Apache-2.0 */
/* outdated_write.h: a write to a table whose migration has not been stored (schema/outdated.h). */
#ifndef SDB_SQL_LEGACY_DML_OUTDATED_WRITE_H
#define SDB_SQL_LEGACY_DML_OUTDATED_WRITE_H

#include <sdb/sdb.h>

struct changer;

/*
 * Called before a change of a table. Writers leave stale indexes and views alone, so this records
 * them as invalid, for every other connection. SDB_INVALID: the table's own rows are outdated.
 */
SDB_MUST_USE sdb_status sdb__outdated_admit_write(const struct changer *changer);

#endif
