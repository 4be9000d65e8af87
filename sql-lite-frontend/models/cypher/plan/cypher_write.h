/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_write.h: the changes to the graph that the updating clauses make for one row. */
#ifndef SDB_SQL_MODELS_CYPHER_PLAN_CYPHER_WRITE_H
#define SDB_SQL_MODELS_CYPHER_PLAN_CYPHER_WRITE_H

#include "sql-lite-frontend/models/cypher/plan/cypher_generator.h"

/* A node, relationship or path that CREATE or MERGE binds. The expressions are bound. */
struct cy_creation {
    struct cy_variable *variable;
    struct value *slot;
    const struct cy_element *element; /* NULL: a path */
    struct cy_expr *value;            /* the properties, which may be NULL, or the path */
    struct cy_expr *source, *target;  /* of a relationship */
    struct graph_edge edge;
};

/* Creates it, and sets the slot. MERGE refuses a null property. */
SDB_MUST_USE sdb_status sdb__cy_create(struct cy_eval *e, struct cy_creation *creation,
                                       bool is_merge);
/* An item of SET or REMOVE, with bound expressions. A null target is skipped. */
SDB_MUST_USE sdb_status sdb__cy_update(struct cy_eval *e, const struct cy_update *update);
/*
 * Deletes a node, a relationship, or those of a path or list. Without `detach`, a node that has
 * relationships is postponed, because the statement may yet delete them.
 */
SDB_MUST_USE sdb_status sdb__cy_delete(struct cy_eval *e, const struct value *v, bool detach);
/* Deletes the postponed nodes. `is_final`: one that still has relationships is an error. */
SDB_MUST_USE sdb_status sdb__cy_delete_postponed(struct cy_context *context, bool is_final);
/* Adds the position to an error of the graph, and reports SDB_NOTFOUND as a deleted entity. */
SDB_MUST_USE sdb_status sdb__cy_locate(const struct cy_eval *e, sdb_status status);
/* Finds or adds a name. */
SDB_MUST_USE sdb_status sdb__cy_intern(const struct cy_eval *e, struct cy_name *name);

#endif
