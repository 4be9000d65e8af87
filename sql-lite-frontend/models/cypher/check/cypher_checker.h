/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_checker.h: the state of the semantic check, and its parts. */
#ifndef SDB_SQL_MODELS_CYPHER_CHECK_CYPHER_CHECKER_H
#define SDB_SQL_MODELS_CYPHER_CHECK_CYPHER_CHECKER_H

#include "sql-lite-frontend/models/cypher/syntax/cypher_ast.h"

/*
 * A scope is a list of names, the newest first, which shares its tail with the scopes before it.
 * `WITH n AS m` gives the same variable another name.
 */
struct cy_scope {
    const struct cy_scope *next;
    const char *name;
    struct cy_variable *variable;
    unsigned count;
};

/* A subquery expression that is being checked. It collects the outer variables that it uses. */
struct cy_capture {
    struct cy_capture *outer;
    struct cy_expr *expr;
    unsigned level; /* of the query around it */
};

enum cy_aggregation { CY_NO_AGGREGATES, CY_AGGREGATES, CY_WITHIN_AGGREGATE };

struct cy_checker {
    struct cy_compiler *c;
    const struct cy_scope *scope;
    const struct cy_scope *base; /* the names that stay visible after WITH in a subquery */
    struct cy_capture *capture;
    unsigned level, clause_number;
    enum cy_aggregation aggregation;
};

/* cypher_check_clause.c */
struct cy_variable *sdb__cy_lookup(const struct cy_checker *k, const char *name);
void sdb__cy_bind_name(struct cy_checker *k, const char *name, struct cy_variable *variable,
                       uint32_t at);
/* Creates a variable at the current level. Without a name it stays out of the scope. */
struct cy_variable *sdb__cy_declare(struct cy_checker *k, const char *name, unsigned types,
                                    uint32_t at);
/* Notes a use of the variable in the current clause. Returns a reference to it. */
struct cy_expr *sdb__cy_use(struct cy_checker *k, struct cy_variable *variable, uint32_t at);
/* Checks the branches of a subquery in the current scope, which it leaves unchanged. */
void sdb__cy_check_subquery(struct cy_checker *k, struct cy_query *query, bool is_call);

/* cypher_check_expr.c */
void sdb__cy_check_expr(struct cy_checker *k, struct cy_expr *x);
/* Also requires one of `types`. `what` completes "… must be a list". */
void sdb__cy_check_typed(struct cy_checker *k, struct cy_expr *x, unsigned types, const char *what);
/* A boolean, where a bare pattern is allowed. */
void sdb__cy_check_condition(struct cy_checker *k, struct cy_expr *x);

/* cypher_check_pattern.c */
void sdb__cy_check_match(struct cy_checker *k, struct cy_clause *clause);
/* CREATE and the pattern of MERGE. */
void sdb__cy_check_create(struct cy_checker *k, struct cy_clause *clause);

/* cypher_check_projection.c: WITH and RETURN. */
void sdb__cy_check_projection(struct cy_checker *k, struct cy_clause *clause);

#endif
