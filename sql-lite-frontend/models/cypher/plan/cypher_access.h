/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_access.h: chooses how to find the nodes or relationships at which a pattern starts. */
#ifndef SDB_SQL_MODELS_CYPHER_PLAN_CYPHER_ACCESS_H
#define SDB_SQL_MODELS_CYPHER_PLAN_CYPHER_ACCESS_H

#include "sql-lite-frontend/models/cypher/plan/cypher_generator.h"

/* The conditions of a MATCH. One that has been applied is NULL. */
struct cy_conditions {
    struct cy_expr **at;
    unsigned count;
};

struct cy_access {
    struct cy_lookup lookup;
    double cost;
    double selectivity;          /* of the conditions that need only this variable */
    bool is_single;              /* it finds at most one */
    struct cy_expr **implied[2]; /* conditions that the lookup makes redundant, or NULL */
};

/* Can the expression be evaluated now, or once `next` is bound? `next` may be NULL. */
bool sdb__cy_is_ready(const struct cy_expr *x, const struct cy_variable *next);

/* The cheapest way to find a pending variable. `edge` is its pattern, or NULL for a node. */
struct cy_access sdb__cy_choose_access(const struct cy_planner *p, struct cy_conditions conditions,
                                       struct cy_variable *variable, const struct cy_element *edge);

#endif
