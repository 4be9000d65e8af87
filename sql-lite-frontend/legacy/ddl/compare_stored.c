/* SPDX-License-Identifier: Apache-2.0 */
/* compare_stored.c: see compare_stored.h. */
#include "sql-lite-frontend/legacy/ddl/compare_stored.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/ddl/ddl.h"
#include "sql-lite-frontend/ddl/method_ddl.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/legacy/resolve/current_values.h"
#include "sql-lite-frontend/legacy/schema/outdated.h"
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

static bool keeps_all_values(const struct schema *schema, const struct table *table)
{
    for (unsigned i = 0; i < table->column_count; i++)
        if (table->columns[i].generated && !sdb__column_keeps_values(schema, table, i))
            return false;
    return true;
}

static bool only_changes_case(const struct index *index)
{
    for (unsigned i = 0; i < index->count; i++)
        if (index->parts[i].expr &&
            !sdb__expr_only_changes_case(index->table, index->parts[i].expr))
            return false;
    return index->has_expressions && !index->where;
}

static sdb_status compare_once(struct run *run, const struct table *table,
                               const struct index *index)
{
    if (table->is_view) return sdb__matview_compare(run, table);
    if (index && index->spec) return compare_method_index(run, index);
    if (!index && keeps_all_values(run->schema, table)) return SDB_OK;
    return sdb__ddl_compare_results(run, table, index);
}

static bool may_depend_on_like(const struct schema *schema, const struct table *table,
                               const struct index *index)
{
    const char *text = sdb__lookup_entry(schema, table, index)->entry.text;

    return !table->is_view && (sdb__semantics_mentions(table->text, "like") ||
                               (text && sdb__semantics_mentions(text, "like")));
}

/* Whether a difference in an index that has been maintained can be due to who wrote it. */
static bool may_differ_by_program(const struct run *run, const struct index *index)
{
    const struct made *made = sdb__lookup_entry(run->schema, index->table, index);

    return made->semantics != SEMANTICS_INVALID && !made->is_time_unchecked &&
           !made->is_nocase_unchecked && !made->is_flagged &&
           (index->reads_zone || only_changes_case(index));
}

static void toggle_exact_like(struct run *run)
{
    run->exact_like = !run->exact_like;
    run->sql->pragmas.exact_like = !run->sql->pragmas.exact_like;
}

sdb_status sdb__stored_compare(struct run *run, const struct table *table,
                               const struct index *index)
{
    const bool was_migrating = run->sql->is_migrating;

    run->sql->is_migrating = true;
    sdb_status status = compare_once(run, table, index);

    if (status == SDB_CORRUPT && index && may_differ_by_program(run, index)) status = SDB_OK;
    if (status == SDB_CORRUPT && may_depend_on_like(run->schema, table, index)) {
        toggle_exact_like(run);
        status = compare_once(run, table, index);
        toggle_exact_like(run);
    }
    run->sql->is_migrating = was_migrating;
    return status;
}
