/* SPDX-License-Identifier: Apache-2.0 */
/*
 * vector_calls.h: the kernels of functions, casts and other operators.
 *
 * A kernel runs after the arguments that are not constant have been computed. It returns SDB_END
 * if it cannot give exactly the row executor's results for this batch, as after an overflow. The
 * row executor's loop then runs, and also raises any error.
 */
#ifndef SDB_SQL_BATCH_VECTOR_CALLS_H
#define SDB_SQL_BATCH_VECTOR_CALLS_H

#include "sql-lite-frontend/batch/execution.h"
#include "sql-lite-frontend/types/typed_ops.h"

#define KERNEL_PARAMS                                                                              \
    struct worker *w, const struct node *node, struct selection s, struct vector *out

/* The kernel of the built-in functions with a name. A list ends with one without a name. */
struct named_kernel {
    const char *name;
    call_kernel kernel;
};

extern const struct named_kernel sdb__math_kernels[], sdb__time_kernels[], sdb__string_kernels[];

/* The function of a call; NULL for other nodes. */
static inline const struct function *node_function(const struct node *node)
{
    return node->tagged.loop == sdb__eval_call ? node->tagged.data : NULL;
}

/* For a node that calls an element of sdb__typed_ops. */
static inline enum typed_op node_typed_op(const struct node *node)
{
    return (enum typed_op)(node_function(node) - sdb__typed_ops);
}

/* NULL: the argument is missing, is not a constant, or has another type. */
static inline const struct value *constant_arg(const struct node *node, unsigned arg,
                                               enum value_type type)
{
    const struct node *own = arg < node->arg_count ? node->args[arg] : NULL;

    return own && own->kind == NODE_CONSTANT && own->value.type == type ? &own->value : NULL;
}

/* ---- vector_calls.c ----------------------------------------------------------------------- */

/* The kernel of a node with a loop of the row executor; NULL: it has none. */
call_kernel sdb__vector_kernel_of(const struct node *node);
/* Runs a node's kernel if that applies, and otherwise the row executor's loop. */
SDB_MUST_USE sdb_status sdb__vector_call(KERNEL_PARAMS);
/* An argument, which may be a constant. */
SDB_MUST_USE sdb_status sdb__vector_arg(struct worker *w, const struct node *node, unsigned arg,
                                        struct selection s, struct vector *out);
/* The same, with text converted to `type` if all of it has one form. */
SDB_MUST_USE sdb_status sdb__vector_coded_arg(struct worker *w, const struct node *node,
                                              unsigned arg, enum vector_type type,
                                              struct selection s, struct vector *out);
/* Room for a converted copy of a node's result. NULL: there is no memory. */
struct vector_buffer *sdb__vector_spare(struct worker *w, const struct node *node);
/*
 * Begins a result of words in the node's buffer, which is NULL where `a` or `b` is. Both have
 * words, and `b` may be NULL. Returns the positions that are left to compute.
 */
struct selection sdb__vector_begin_result(struct node_state *state, const struct vector *a,
                                          const struct vector *b, struct selection s,
                                          struct vector *out);
/* Runs the function itself on one row, whose other arguments are constants. */
SDB_MUST_USE sdb_status sdb__vector_call_on_row(struct worker *w, const struct node *node,
                                                const struct value *first, struct value *out);

/* ---- vector_json.c ------------------------------------------------------------------------ */

/* NULL: the node does not read a constant path of a JSON document. */
call_kernel sdb__json_kernel_of(const struct node *node);

/* ---- vector_decimal.c --------------------------------------------------------------------- */

SDB_MUST_USE sdb_status sdb__decimal_operator_kernel(KERNEL_PARAMS);
SDB_MUST_USE sdb_status sdb__decimal_rounding_kernel(KERNEL_PARAMS);
SDB_MUST_USE sdb_status sdb__decimal_cast_kernel(struct worker *w, const struct node *node,
                                                 struct strict to, struct selection s,
                                                 struct vector *out);
/* Gives the first two arguments, which are decimals or integers, the same scale. SDB_END. */
SDB_MUST_USE sdb_status sdb__decimal_align(struct worker *w, const struct node *node,
                                           struct selection s, struct vector args[2]);
/* Reads decimals as SQLite's arithmetic does, into `room`. False: that would round twice. */
bool sdb__decimal_to_numbers(struct vector *v, struct selection s, double *room);

/* ---- vector_time.c, vector_periods.c ------------------------------------------------------ */

SDB_MUST_USE sdb_status sdb__time_cast_kernel(struct worker *w, const struct node *node,
                                              enum strict_type to, struct selection s,
                                              struct vector *out);
/* Sets node->periods, once the constants are known. */
void sdb__vector_bind_periods(struct node *node);
/* Reads the width of time_bucket() in microseconds, which is 0 for months. False: it is unusual. */
bool sdb__vector_bucket_width(const struct node *node, int64_t *out_width);

/* ---- vector_math.c, vector_strings.c ------------------------------------------------------ */

/* Unary minus, and abs(). */
SDB_MUST_USE sdb_status sdb__sign_kernel(KERNEL_PARAMS);
SDB_MUST_USE sdb_status sdb__concat_kernel(KERNEL_PARAMS);

#endif
