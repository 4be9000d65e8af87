/* SPDX-License-Identifier: Apache-2.0 */
/* old_formats.c: see old_formats.h. */
#include "sql-lite-frontend/legacy/api/old_formats.h"

#include "sql-lite-frontend/legacy/resolve/migrate_keys.h"
#include "sql-lite-frontend/legacy/schema/old_time_keys.h"

static bool has_index_in_state(const struct table *table, enum index_state state)
{
    for (const struct index *i = table->indexes; i; i = i->next)
        if (i->state == state) return true;
    return false;
}

static bool has_time_keys(const struct schema *schema, const struct table *table)
{
    (void)schema;
    for (const struct index *i = table->indexes; i; i = i->next)
        if (index_has_old_time_key(i)) return true;
    return table_has_old_time_key(table);
}

static bool has_nocase_keys(const struct schema *schema, const struct table *table)
{
    return sdb__keys_are_unchecked(schema, table, false);
}

static bool has_stale_results(const struct schema *schema, const struct table *table)
{
    (void)schema;
    return table->is_stale || has_index_in_state(table, INDEX_STALE);
}

static bool has_duplicate_keys(const struct schema *schema, const struct table *table)
{
    (void)schema;
    return has_index_in_state(table, INDEX_DUPLICATES);
}

static const struct old_format old_formats[] = {
    {"timestamp_keys", "TIMESTAMP keys", "up to 0.3.0", "searches all spellings of an instant",
     "REINDEX", has_time_keys},
    {"nocase_keys", "NOCASE keys", "up to 0.2.0",
     "searches them, and scans once before it trusts their order",
     "a write to the table, or REINDEX", has_nocase_keys},
    {"stored_results", "stored results of expressions", "up to 0.5.0",
     "verifies an index or view once, and computes generated columns",
     "a write to the table, or REINDEX", has_stale_results},
    {"duplicate_keys", "duplicate keys", "a migration or a dump, from 0.2.0",
     "finds each of the equal rows", "REINDEX, once the rows differ", has_duplicate_keys},
};

const struct old_format *sdb__old_format(size_t number)
{
    return number < sizeof old_formats / sizeof *old_formats ? &old_formats[number] : NULL;
}
