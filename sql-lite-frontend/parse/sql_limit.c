/* SPDX-License-Identifier: Apache-2.0 */
/* sql_limit.c: the limits that there are, and what is said to whoever goes beyond one. */
#include "sql-lite-frontend/parse/sql_limit.h"

#include "engine/base/status.h"
#include "engine/platform/os.h"
#include "sql-lite-frontend/parse/parse.h"

#define SENTENCE "%s%u%s"
#define ALLOWS "; the connection allows "

static const struct limit {
    uint32_t most;
    const char *what; /* in SQLite's words, which programs look for */
    const char *rest; /* behind the number */
} known[LIMITS] = {
    [SDB_LIMIT_VALUE_BYTES] = {1 << 30, "string or blob too big" ALLOWS, " bytes"},
    [SDB_LIMIT_SQL_BYTES] = {1000000000, "statement too long" ALLOWS,
                             " bytes: split it, or bind values as parameters"},
    [SDB_LIMIT_COLUMNS] = {COLUMNS_MOST, "too many columns" ALLOWS, " in one list"},
    [SDB_LIMIT_EXPR_DEPTH] = {DEPTH_MOST, "Expression tree is too large (maximum depth ", ")"},
    [SDB_LIMIT_COMPOUND_TERMS] = {COMPOUND_MOST, "too many terms in compound SELECT" ALLOWS,
                                  " SELECTs: split it, or use VALUES"},
    [SDB_LIMIT_FUNCTION_ARGS] = {ARGS_MOST, "too many arguments on function" ALLOWS,
                                 " in a call"},
    [SDB_LIMIT_ATTACHED] = {DATABASES_MOST - DATABASE_ATTACHED,
                            "too many attached databases - max ", ""},
    [SDB_LIMIT_PATTERN_BYTES] = {50000, "LIKE or GLOB pattern too complex" ALLOWS, " bytes"},
    [SDB_LIMIT_PARAM_NUMBER] = {PARAM_MOST, "too many SQL variables" ALLOWS,
                                " as the highest parameter number"},
    [SDB_LIMIT_TRIGGER_DEPTH] = {OS_NESTED_STATEMENTS_MAX,
                                 "too many levels of trigger recursion" ALLOWS,
                                 " levels of triggers and foreign key actions"},
    [SDB_LIMIT_QUERY_DEPTH] = {QUERIES_MOST, "queries are nested too deeply" ALLOWS,
                               " levels of views, CTEs and subqueries: store intermediate results "
                               "in a table"},
    [SDB_LIMIT_PARSER_DEPTH] = {PARSER_DEPTH_MAX, "Recursion limit" ALLOWS,
                                " entries on the parser's stack"},
    [SDB_LIMIT_SCHEMA_OBJECTS] = {INT32_MAX, "too many schema objects" ALLOWS, " in a database"},
    [SDB_LIMIT_TRIGGER_STEPS] = {INT32_MAX, "trigger contains too many steps" ALLOWS,
                                 " statements"},
};

void sdb__limits_init(uint32_t *limits)
{
    for (int i = 0; i < LIMITS; i++) limits[i] = known[i].most;
}

sdb_status sdb__limit_fail(sdb_limit which, uint32_t most)
{
    return FAIL(SDB_LIMIT, SENTENCE, known[which].what, most, known[which].rest);
}

void sdb__limit_fail_at(struct parse *p, sdb_limit which, uint32_t most, uint32_t at)
{
    sdb__parse_fail(p, SDB_LIMIT, at, SENTENCE, known[which].what, most, known[which].rest);
}

void sdb__limits_hold(struct parse *p, const uint32_t *limits)
{
    p->limits = limits;
    for (int i = 0; i < LIMITS; i++)
        if (p->peaks[i].count > limits[i])
            sdb__limit_fail_at(p, (sdb_limit)i, limits[i], p->peaks[i].at);
}
