/* SPDX-License-Identifier: Apache-2.0 */
/* call_cache.h: compiled patterns and time zones, kept by each thread until a statement ends. */
#ifndef SDB_SQL_FUNC_ANALYTICS_CALL_CACHE_H
#define SDB_SQL_FUNC_ANALYTICS_CALL_CACHE_H

#include "engine/text/regex.h"
#include "engine/text/time_zone.h"
#include "sql-lite-frontend/expr/function.h"

/* The regex is valid until the next call of this function. */
SDB_MUST_USE sdb_status sdb__cached_regex(struct run *run, struct value pattern, unsigned flags,
                                          struct regex **out);
/* The zone is valid until the statement ends. */
SDB_MUST_USE sdb_status sdb__cached_zone(struct run *run, const struct value *name,
                                         const struct time_zone **out);
/* A hash that is the same for values that are equal in the call's collation. It is not 0. */
SDB_MUST_USE sdb_status sdb__collated_hash(const struct call *call, const struct value *v,
                                           uint64_t *out);

#endif
