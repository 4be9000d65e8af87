/* SPDX-License-Identifier: Apache-2.0 */
/* old_entries.h: makes the stored results of SQL look like those of an earlier release. */
#ifndef SDB_TESTS_ENGINE_SIM_WORKLOAD_OLD_ENTRIES_H
#define SDB_TESTS_ENGINE_SIM_WORKLOAD_OLD_ENTRIES_H

#include <sdb/sql.h>

/* In the open transaction, for the main database. */
sdb_status lower_semantics_versions(sdb_sql *sql);

#endif
