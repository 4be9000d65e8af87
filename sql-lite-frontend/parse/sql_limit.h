/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sql_limit.h: how much a connection lets its statements have (sdb_sql_set_limit).
 *
 * Idea: whoever reads a text only counts what it has (sdb__parse_count). A statement of the
 *   program's is held to the limits each time that it is planned, and what grows while it runs is
 *   judged where it grows.
 * Invariants: I1 texts of the schema, and those that sdb writes for itself, are never held to them.
 *   I2 none is higher than it was at first: arrays and the stack count on that. I3 no plan outlives
 *   a change of one, since constants are computed when it is made.
 * Costs: a comparison for each value that a function gives; nothing for rows that are read.
 */
#ifndef SDB_SQL_LIMIT_H
#define SDB_SQL_LIMIT_H

#include <sdb/sql.h>

enum { LIMITS = SDB_LIMIT_TRIGGER_STEPS + 1 };
enum { ARGS_MOST = 1000, COLUMNS_MOST = 2000, PARSER_DEPTH_MAX = 300 };

/* Has all LIMITS of them be as high as they may. */
void sdb__limits_init(uint32_t *limits);
/* SDB_LIMIT, with the sentence for more than `most` of something. */
SDB_MUST_USE sdb_status sdb__limit_fail(sdb_limit which, uint32_t most) __attribute__((cold));

/* May there be so many? SDB_LIMIT: no. */
static inline sdb_status limit_judge(const uint32_t *limits, sdb_limit which, uint64_t count)
{
    return count <= limits[which] ? SDB_OK : sdb__limit_fail(which, limits[which]);
}

struct parse;
/* The same as a mistake at a place of a text. */
void sdb__limit_fail_at(struct parse *p, sdb_limit which, uint32_t most, uint32_t at);
/* Holds a text to limits, which are borrowed: what was counted in it, and what will be. */
void sdb__limits_hold(struct parse *p, const uint32_t *limits);

#endif
