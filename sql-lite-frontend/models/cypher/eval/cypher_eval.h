/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_eval.h: evaluation of expressions, and the built-in functions and aggregates. */
#ifndef SDB_SQL_MODELS_CYPHER_EVAL_CYPHER_EVAL_H
#define SDB_SQL_MODELS_CYPHER_EVAL_CYPHER_EVAL_H

#include "sql-lite-frontend/models/cypher/syntax/cypher_ast.h"

/* ---- expressions (cypher_eval.c, cypher_operators.c) -------------------------------------- */

SDB_MUST_USE sdb_status sdb__cy_eval(struct cy_eval *e, const struct cy_expr *x, struct value *out);

/*
 * Evaluates the planner's copy of an expression for row e->row. The result may borrow from the
 * row, the statement or e->arena.
 */
static inline sdb_status cy_eval(struct cy_eval *e, const struct cy_expr *x, struct value *out)
{
    if (x->kind != X_VARIABLE) return sdb__cy_eval(e, x, out);
    *out = x->values[e->row & x->mask];
    return SDB_OK;
}

/* A condition: 1, 0 or CY_UNKNOWN. */
SDB_MUST_USE sdb_status sdb__cy_test(struct cy_eval *e, const struct cy_expr *x, int *out_truth);
/* Fails unless the value is null or has one of `types`. `what` completes "… must be a list". */
SDB_MUST_USE sdb_status sdb__cy_require(const struct cy_eval *e, const struct value *v,
                                        unsigned types, const char *what);

/* The operators from X_ADD to X_REGEX, X_INDEX and X_SLICE, given their operands. */
SDB_MUST_USE sdb_status sdb__cy_operate(struct cy_eval *e, enum cy_expr_kind kind,
                                        const struct value *args, struct value *out);
/* A slice that has not been copied. Its list may be null. */
struct cy_slice {
    struct value list;
    size_t start, end;
};

/* Takes the operands of X_SLICE. */
SDB_MUST_USE sdb_status sdb__cy_slice(struct cy_eval *e, const struct value *args,
                                      struct cy_slice *out);
/* The operator IN. */
SDB_MUST_USE sdb_status sdb__cy_find_in_slice(struct cy_eval *e, const struct value *item,
                                              const struct cy_slice *slice, struct value *out);
/* The result expression that a CASE selects. */
SDB_MUST_USE sdb_status sdb__cy_choose(struct cy_eval *e, const struct cy_expr *x,
                                       const struct cy_expr **out);
/* Frees what evaluations have cached. */
void sdb__cy_context_done(struct cy_context *context);
/* Milliseconds since 1970, which stay the same throughout the statement. */
int64_t sdb__cy_statement_ms(struct cy_context *context);

/* ---- large lists (cypher_list_cache.c) ---------------------------------------------------- */

/* `item` IN `list`. SDB_END: the caller must scan the list. */
SDB_MUST_USE sdb_status sdb__cy_search_cached(struct cy_context *context, const struct value *item,
                                              const struct value *list, int *out_truth);
/* The same for a slice. */
SDB_MUST_USE sdb_status sdb__cy_search_slice(struct cy_context *context, const struct value *item,
                                             const struct cy_slice *slice, int *out_truth);
/* Sets context->scratch to a key with the equivalence of sdb__cy_key(), but not its order. */
SDB_MUST_USE sdb_status sdb__cy_group_key(struct cy_context *context, const struct value *v);
/* Notes that `list` is the one that had `old_stamp`, with one more item. */
SDB_MUST_USE sdb_status sdb__cy_list_grew(struct cy_context *context, uint64_t old_stamp,
                                          const struct value *list, const struct value *item);
void sdb__cy_list_cache_done(struct cy_context *context);

/* ---- memoization (cypher_memo.c) ---------------------------------------------------------- */

/* For a bound expression. `is_lent`: its result is not used after its next evaluation. */
void sdb__cy_add_memos(struct cy_compiler *c, struct cy_expr *x, bool is_lent);
/* sdb__cy_eval is one of these two, for an expression with and without a memo. */
SDB_MUST_USE sdb_status sdb__cy_eval_memo(struct cy_eval *e, const struct cy_expr *x,
                                          struct value *out);
SDB_MUST_USE sdb_status sdb__cy_compute(struct cy_eval *e, const struct cy_expr *x,
                                        struct value *out);
void sdb__cy_memos_done(struct cy_context *context);

/* ---- reduce (cypher_reduce.c) ------------------------------------------------------------- */

/* The `values` of a loop are its item, its accumulator, and the members of a split one. */
enum { CY_MEMBERS_MAX = 16, CY_LOOP_VALUES = 2 + CY_MEMBERS_MAX };

/* For a bound X_REDUCE, before it gets memos. */
void sdb__cy_split_accumulator(struct cy_expr *loop);
/* It resets the arena of `inner`, and returns its result in that of `e`. */
SDB_MUST_USE sdb_status sdb__cy_reduce(struct cy_eval *e, struct cy_eval *inner,
                                       const struct cy_expr *loop, const struct value *list,
                                       struct value *out);
/* One `target.name = value` of SET, for a buffered property that is not null. */
struct cy_assignment {
    const struct cy_update *update;
    struct cy_name *name;
    const struct cy_expr *value;
    struct cy_buffered *property;
    struct cy_array changes;
};

/* Evaluates the operands of the value into a->changes, as a step does for an accumulator. */
SDB_MUST_USE sdb_status sdb__cy_plan_assignment(struct cy_eval *e, struct cy_assignment *a);
/* SDB_END: the property has its new value, but that is null or may be impossible to store. */
SDB_MUST_USE sdb_status sdb__cy_set_in_place(struct cy_eval *e, const struct cy_assignment *a);

/* ---- functions ---------------------------------------------------------------------------- */

enum { CY_ARGS_MAX = 3 };

enum {
    F_TAKES_NULL = 1 << 0, /* otherwise a null argument makes the result null */
    F_RANDOM = 1 << 1,
    F_COALESCE = 1 << 2,   /* it takes any number of arguments, and evaluates them lazily */
    F_COLLECTS = 1 << 3,   /* it returns a list of its argument's values */
    F_OR_NULL = 1 << 4     /* a conversion that returns null for a type that it cannot convert */
};

struct cy_call {
    const struct cy_function *function;
    struct value args[CY_ARGS_MAX]; /* of the declared types */
    unsigned count;
};

struct cy_function {
    const char *name;
    uint8_t min_args, max_args;
    uint16_t arg_types[CY_ARGS_MAX];
    uint16_t types; /* of the result; 0: those of the first argument */
    sdb_status (*scalar)(struct cy_eval *e, const struct cy_call *call, struct value *out);
    int variant;    /* for an implementation that several functions share */
    uint8_t flags;
    uint16_t item_types;
    double (*math)(double);
    const struct function *aggregate; /* for the grouping operator */
};

/* Each ends with an entry without a name. */
extern const struct cy_function sdb__cy_general_functions[];
extern const struct cy_function sdb__cy_string_functions[];
extern const struct cy_function sdb__cy_math_functions[];
extern const struct cy_function sdb__cy_temporal_functions[];
extern const struct cy_function sdb__cy_aggregates[];

/* Names are case-insensitive. NULL: there is no such function. */
const struct cy_function *sdb__cy_find_function(const char *name);

/* (path, position, hops): the elements at one position of a pattern that the path repeats. */
extern const struct cy_function sdb__cy_group_items;

/* A procedure is a function that returns its rows as a list. It has one column, or none. */
struct cy_procedure {
    struct cy_function function;
    const char *column;
};

/* NULL: there is no such procedure. */
const struct cy_procedure *sdb__cy_find_procedure(const char *name);

/* A boolean, number, string or temporal value as a string. */
SDB_MUST_USE sdb_status sdb__cy_to_string(struct cy_eval *e, const struct value *v,
                                          struct value *out);
/* The number of characters of a string. */
size_t sdb__cy_string_length(const struct value *v);
SDB_MUST_USE sdb_status sdb__cy_reverse_string(struct cy_eval *e, const struct value *v,
                                               struct value *out);
/* Checks the arguments of range(). Returns the number of items, or UINT64_MAX if there are more. */
SDB_MUST_USE sdb_status sdb__cy_range(const struct cy_eval *e, const struct value *args,
                                      unsigned count, int64_t *out_step, uint64_t *out_count);

/*
 * One use of an aggregate. The grouping operator passes `function` to the callbacks, which find the
 * rest from it. With DISTINCT, a key comes before the arguments.
 */
struct cy_aggregate_call {
    struct function function;
    struct cy_context *context;
    const struct cy_expr *expr;
};

#endif
