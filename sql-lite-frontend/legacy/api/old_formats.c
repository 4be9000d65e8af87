/* SPDX-License-Identifier: Apache-2.0 */
/* old_formats.c: see old_formats.h. */
#include "sql-lite-frontend/legacy/api/old_formats.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/schema/schema_entry.h"

enum { OLD_TIME_KEYS, OLD_NOCASE_KEYS, OLD_RESULTS, OLD_DUPLICATES };

#define AT_FIRST_STATEMENT "the first statement of a connection that can write"

static const struct old_format old_formats[] = {
    [OLD_TIME_KEYS] = {"timestamp_keys", "TIMESTAMP keys", "up to 0.6.0",
                       "searches them if they are right, and otherwise scans", AT_FIRST_STATEMENT},
    [OLD_NOCASE_KEYS] = {"nocase_keys", "NOCASE keys", "up to 0.2.0",
                         "searches them if they are right, and otherwise scans",
                         AT_FIRST_STATEMENT},
    [OLD_RESULTS] = {"stored_results", "stored results of expressions", "up to 0.6.0",
                     "reads them if they are right, and otherwise computes them",
                     AT_FIRST_STATEMENT},
    [OLD_DUPLICATES] = {"duplicate_keys", "duplicate keys", "a migration or a dump",
                        "finds each of the equal rows", "REINDEX, once the rows differ"},
};

const struct old_format *sdb__old_format(size_t number)
{
    return number < sizeof old_formats / sizeof *old_formats ? &old_formats[number] : NULL;
}

static unsigned formats_of(const struct made *made)
{
    const bool has_duplicates = made->has_equal_keys || (made->index && made->is_flagged);
    const unsigned keys = (unsigned)made->is_time_unchecked << OLD_TIME_KEYS |
                          (unsigned)made->is_nocase_unchecked << OLD_NOCASE_KEYS;

    return (made->has_equal_keys ? 0 : keys) | (unsigned)made->has_old_results << OLD_RESULTS |
           (unsigned)has_duplicates << OLD_DUPLICATES;
}

sdb_status sdb__old_formats_list(sdb_sql *sql, pending_fn fn, void *context)
{
    TRY(sdb__session_look(sql));
    TRY(sdb__schema_parse(sql->schema, NULL));
    for (const struct table *t = sql->schema->tables; t; t = t->next) {
        unsigned pending = formats_of(sdb__lookup_entry(sql->schema, t, NULL));

        for (const struct index *i = t->indexes; i; i = i->next)
            pending |= formats_of(sdb__lookup_entry(sql->schema, t, i));
        if (pending) TRY(fn(context, t->name, pending));
    }
    return SDB_OK;
}
