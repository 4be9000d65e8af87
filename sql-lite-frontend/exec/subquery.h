/* SPDX-License-Identifier: Apache-2.0 */
/* subquery.h: the state of a SELECT within an expression, which plan_subquery.c plans. */
#ifndef SDB_SQL_EXEC_SUBQUERY_H
#define SDB_SQL_EXEC_SUBQUERY_H

#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/exec/rowfile.h"
#include "sql-lite-frontend/exec/spillset.h"

/* A column of the first row that somebody wants; of EXISTS, whether there is one. */
struct pick {
    struct pick *next;
    unsigned column;
    struct value found;
    struct value *out; /* for each row of the batch */
};

struct subquery {
    struct subquery *next;
    uint8_t kind;         /* EXPR_SELECT, EXPR_EXISTS, EXPR_IN */
    struct op *plan;
    unsigned width;
    struct cells cells;
    struct pick pick;     /* the first of them */
    const struct value **values; /* room for a row of IN */
    struct since since;   /* it was found */
    const uint64_t *epoch; /* of its SELECT; may be NULL */
    uint64_t found_in;    /* the value of *epoch then */
    struct arena arena;   /* what it points to */
    struct spillset set;  /* of IN */
    const struct keyset *lent; /* of a twin: the original's, in its place */
    uint8_t comparison;   /* of ANY, which is otherwise run as IN; else OP_NONE */
    struct buffer extremes[2]; /* of ANY: the least and the greatest key; empty without one */
    bool has_null, any;
    bool is_single;       /* a second row is an error */
    bool live;            /* with the same cells it may find something else */
    struct rowlist rows;  /* of IN with several columns, for where one of them is nothing */
    uint8_t *affinities, *collations; /* of IN's columns */
};

/* With `width` values before IN. NULL: planner->p has failed. */
struct subquery *sdb__subquery_new(struct planner *planner, uint8_t kind, unsigned width);
/* The loop of a code whose `data` is a subquery. */
sdb_status sdb__subquery_run(struct code *code, struct eval *e, const uint16_t *rows,
                             unsigned count);

/* This recursion is real: an expression or a FROM clause may contain a SELECT. */
struct subquery_planner {
    /* The arguments of `code` are what stands before IN. */
    sdb_status (*compile)(struct planner *planner, const struct expr *x, const struct scope *scope,
                          struct code *code);
    /* sdb__plan_select */
    struct op *(*select)(struct planner *planner, struct select *select, struct cells *cells,
                         int number);
};

extern const struct subquery_planner sdb__subquery_planner; /* plan/select/plan_subquery.c */

#endif
