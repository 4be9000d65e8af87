/* SPDX-License-Identifier: Apache-2.0 */
/*
 * func_traits.c: what sdb is like, for programs that ask SQLite how it was compiled.
 *
 * Nothing is chosen when sdb is built: these are the options by which SQLite would behave the same.
 */
#include <string.h>
#include <strings.h>
#include <sdb/sql.h>

#include "engine/base/status.h"
#include "engine/base/ascii.h"
#include "sql-lite-frontend/expr/function.h"

static const char *const traits[] = {
    "ENABLE_COLUMN_METADATA",
    "ENABLE_DBSTAT_VTAB",
    "ENABLE_FTS3",
    "ENABLE_FTS3_PARENTHESIS",
    "ENABLE_FTS4",
    "ENABLE_FTS5",
    "ENABLE_MATH_FUNCTIONS",
    "ENABLE_PREUPDATE_HOOK",
    "ENABLE_RTREE",
    "ENABLE_SESSION",
    "MAX_ATTACHED=10",
    "MAX_COLUMN=2000",
    "MAX_COMPOUND_SELECT=500",
    "MAX_EXPR_DEPTH=1000",
    "MAX_FUNCTION_ARG=1000",
    "MAX_LENGTH=1073741824",
    "MAX_LIKE_PATTERN_LENGTH=50000",
    "MAX_MMAP_SIZE=0x7fffffffffffffff",
    "MAX_SQL_LENGTH=1000000000",
    "MAX_TRIGGER_DEPTH=1000",
    "MAX_VARIABLE_NUMBER=250000",
    "SOUNDEX",
    "TEMP_STORE=3",
    "THREADSAFE=1",
    "USE_URI",
};
enum { TRAITS = sizeof traits / sizeof *traits };

const char *sdb_sql_trait(int64_t number)
{
    return number >= 0 && number < TRAITS ? traits[number] : NULL;
}

int sdb_sql_has_trait(const char *name, size_t size)
{
    const size_t prefix = strlen("SQLITE_");

    if (size == SDB_SQL_WHOLE) size = strlen(name);
    if (size >= prefix && ascii_ncasecmp(name, "SQLITE_", prefix) == 0) {
        name += prefix;
        size -= prefix;
    }
    for (int i = 0; i < TRAITS; i++)
        if ((size == strlen(traits[i]) || size == strcspn(traits[i], "=")) &&
            ascii_ncasecmp(name, traits[i], size) == 0)
            return 1;
    return 0;
}

static sdb_status f_get(const struct call *call, const struct value *const *args, unsigned count,
                        struct value *out)
{
    const char *trait = sdb_sql_trait(sdb__value_integer(args[0]));

    (void)call;
    (void)count;
    if (trait) *out = value_text(trait, strlen(trait));
    return SDB_OK;
}

static sdb_status f_used(const struct call *call, const struct value *const *args, unsigned count,
                         struct value *out)
{
    struct value name;

    (void)count;
    if (args[0]->type == VALUE_NULL) return SDB_OK;
    TRY(sdb__value_to_text(call->arena, args[0], &name));
    *out = value_int(sdb_sql_has_trait((const char *)name.data, name.size));
    return SDB_OK;
}

static sdb_status f_source(const struct call *call, const struct value *const *args, unsigned count,
                           struct value *out)
{
    (void)call;
    (void)args;
    (void)count;
    *out = value_text(SDB_SQL_SOURCE, strlen(SDB_SQL_SOURCE));
    return SDB_OK;
}

/* They are not pure, for another version answers otherwise: no index may keep what they give. */
const struct function sdb__functions_traits[] = {
    {.name = "sqlite_compileoption_get", 1, 1, IMPURE, f_get},
    {.name = "sqlite_compileoption_used", 1, 1, IMPURE, f_used},
    {.name = "sqlite_source_id", 0, 0, IMPURE, f_source},
    {.name = NULL},
};
