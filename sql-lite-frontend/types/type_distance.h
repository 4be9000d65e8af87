/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_distance.h: the order of distances between vectors or geometries.
 *
 * A row without a distance is never the nearest. So a sort key that is computed from a distance
 * puts NULL last, in both dialects and both directions, unless it says NULLS FIRST.
 */
#ifndef SDB_SQL_TYPES_TYPE_DISTANCE_H
#define SDB_SQL_TYPES_TYPE_DISTANCE_H

#include "sql-lite-frontend/expr/function.h"

/* Whether it is one of the library's distance functions. `f` may be NULL. */
bool sdb__function_is_distance(const struct function *f);
/* Whether a resolved expression of `core` is computed from a distance. `x` may be NULL. */
bool sdb__expr_has_distance(const struct expr *x, const struct select *core);
/* Applies the rule to the resolved sort keys from `keys` on. */
void sdb__type_distance_order(struct item *keys, const struct select *core);

/* Applies the rule to a key that is known to be a distance. A descending one has NULL last. */
static inline void item_sort_as_distance(struct item *key)
{
    if (!key->descending && !key->nulls_first) key->nulls_last = true;
}

#endif
