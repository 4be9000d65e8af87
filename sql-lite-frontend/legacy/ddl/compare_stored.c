/* SPDX-License-Identifier: Apache-2.0 */
/* compare_stored.c: see compare_stored.h. */
#include "sql-lite-frontend/legacy/ddl/compare_stored.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/method_ddl.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/legacy/resolve/current_values.h"
#include "sql-lite-frontend/method/instance.h"

/* A method's check reports an expression that cannot be planned as damage. */
static sdb_status compare_method_index(struct run *run, const struct index *index)
{
    const struct method *method = sdb__method_of(run->sql, index->spec, true);

    TRY(sdb__definition_check(run->schema, index->table, index->where));
    for (unsigned i = 0; i < index->count; i++)
        TRY(sdb__definition_check(run->schema, index->table, index->parts[i].expr));
    if (method && !method->check)
        return FAIL(SDB_CORRUPT, "index %s cannot be compared with its table", index->name);
    return sdb__method_check_index(run, index);
}

sdb_status sdb__stored_compare(struct run *run, const struct table *table,
                               const struct index *index)
{
    const bool was_migrating = run->sql->is_migrating;
    sdb_status status;

    run->sql->is_migrating = true;
    if (table->is_view)
        status = sdb__matview_compare(run, table);
    else if (index && index->spec)
        status = compare_method_index(run, index);
    else
        status = sdb__ddl_compare_results(run, table, index);
    run->sql->is_migrating = was_migrating;
    return status;
}
