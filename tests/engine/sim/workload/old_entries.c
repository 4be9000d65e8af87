/* SPDX-License-Identifier: Apache-2.0 */
/* old_entries.c: see old_entries.h. The names of the SQL front end clash with the workload's. */
#include "tests/engine/sim/workload/old_entries.h"

#include "tests/sql/outdate.h"

sdb_status lower_semantics_versions(sdb_sql *sql)
{
    return outdate_entries(sql);
}
