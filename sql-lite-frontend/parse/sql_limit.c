/* SPDX-License-Identifier: Apache-2.0 */
/* sql_limit.c: the limits that there are, and what is said to whoever goes beyond one. */
#include "sql-lite-frontend/parse/sql_limit.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/parse/parse.h"

#define SENTENCE "%s: the connection allows %u %s"

static const struct limit {
    uint32_t most;
    const char *what; /* in SQLite's words, which programs look for */
    const char *rest; /* behind the number */
} known[LIMITS] = {
    [SDB_LIMIT_VALUE_BYTES] = {1 << 30, "string or blob too big", "bytes; keep it in parts"},
    [SDB_LIMIT_SQL_BYTES] = {1000000000, "statement too long",
                             "bytes; split it, or give values as parameters"},
    [SDB_LIMIT_COLUMNS] = {COLUMNS_MOST, "too many columns", "in one list; name fewer"},
    [SDB_LIMIT_EXPR_DEPTH] = {DEPTH_MOST, "expression tree is too large",
                              "levels; nest it less deeply"},
    [SDB_LIMIT_COMPOUND_TERMS] = {COMPOUND_MOST, "too many terms in compound SELECT",
                                  "SELECTs; split it, or use VALUES"},
    [SDB_LIMIT_FUNCTION_ARGS] = {ARGS_MOST, "too many arguments on function",
                                 "in a call; give it fewer"},
    [SDB_LIMIT_ATTACHED] = {DATABASES_MOST - DATABASE_ATTACHED, "too many attached databases",
                            "at a time; DETACH one"},
    [SDB_LIMIT_PATTERN_BYTES] = {50000, "LIKE or GLOB pattern too complex", "bytes; shorten it"},
    [SDB_LIMIT_PARAM_NUMBER] = {PARAM_MOST, "too many SQL variables",
                                "as the highest number of a parameter; use fewer"},
    [SDB_LIMIT_TRIGGER_DEPTH] = {DEPTH_MOST, "too many levels of trigger recursion",
                                 "levels of triggers and foreign keys' actions; end them sooner"},
    [SDB_LIMIT_QUERY_DEPTH] = {QUERIES_MOST, "queries are nested too deeply",
                               "levels of views, WITH and subqueries; put some rows into a table"},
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
