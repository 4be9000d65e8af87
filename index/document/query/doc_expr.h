/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_expr.h: MongoDB's aggregation expressions and accumulators.
 *
 * An operator is a row of a table (`doc_operator`) in one of the doc_op_*.c files. Unless it is
 * lazy, it gets the values of its arguments; NULL is a missing value or an omitted argument.
 */
#ifndef SDB_INDEX_DOCUMENT_DOC_EXPR_H
#define SDB_INDEX_DOCUMENT_DOC_EXPR_H

#include "index/document/query/doc_view.h"
#include "index/document/value/doc_number.h"

enum expr_form { FORM_LITERAL, FORM_PATH, FORM_OBJECT, FORM_ARRAY, FORM_CALL };

struct doc_expr {
    enum expr_form form;
    doc_ref literal;
    sdb_slice variable;   /* of a path: empty for the current document */
    struct doc_path path; /* may have no parts */
    const struct doc_operator *op;
    const struct doc_expr **args; /* NULL where an optional one is omitted */
    sdb_slice *names;             /* of an object's fields, or of the variables that it binds */
    unsigned count;
    void *compiled;               /* what the operator's `compile` left */
    uint64_t variables;           /* a bit for the scope depth of each free variable */
    struct doc_invariant *invariant; /* not NULL: a loop around it keeps its value */
    const struct doc_program *program; /* of a path that may meet a shared value */
    struct doc_view *constant;         /* of a long literal array in such a program, or NULL */
    struct doc_memo *memo;             /* not NULL: the results of one $unwind may share it */
};

/* A value, and its view if it has one. The value is then as stale as the view. */
struct doc_operand {
    doc_ref value;
    struct doc_view *view;
};

static inline struct doc_operand doc_operand_of(struct doc_view *view)
{
    return (struct doc_operand){view ? view->value : NULL, view};
}

static inline doc_ref doc_operand_value(struct doc_operand operand, struct doc_env *env)
{
    return operand.view ? sdb__doc_view_value(operand.view, env) : operand.value;
}

/* A call with its evaluated arguments. */
struct doc_call {
    const struct doc_expr *expr;
    struct doc_env *env;
    const doc_ref *args; /* the first four can always be read */
    unsigned count;
    const char *name;
    int variant;
    struct doc_view *views[2]; /* of the first two arguments; each may be NULL */
};

enum {
    CALL_LAZY = 1,        /* it evaluates its own arguments */
    NULL_IF_ANY = 2, /* the result is null if any argument is null or missing */
    NULL_IF_FIRST = 4,
    LAST_MAY_BE_STALE = 8, /* it reads its last argument, of one or two, through the view */
    CALL_SELECTS = 16,     /* it returns one of its arguments, and has sdb__doc_select for `run` */
    ANY_COUNT = 255
};

struct doc_operator {
    const char *name;
    doc_ref (*run)(const struct doc_call *call);
    uint8_t min_args, max_args;
    unsigned flags;
    int variant;
    /* NULL, or the names of its arguments, separated by spaces. The first min_args are required. */
    const char *names;
    /* Replaces the usual compilation of the arguments. May be NULL. */
    sdb_status (*compile)(struct doc_program *p, struct doc_expr *x, doc_ref spec);
};

/* Each ends with a NULL name. */
extern const struct doc_operator sdb__doc_ops_logic[], sdb__doc_ops_math[], sdb__doc_ops_string[],
    sdb__doc_ops_array[], sdb__doc_ops_convert[], sdb__doc_ops_date[], sdb__doc_ops_date_math[];

SDB_MUST_USE sdb_status sdb__doc_expr(struct doc_program *p, doc_ref spec,
                                      const struct doc_expr **out);
/* Returns NULL for a missing value, and after an error (env->status). `x` may be NULL. */
doc_ref sdb__doc_eval(const struct doc_expr *x, struct doc_env *env);
/* The same, without encoding a stale view. */
struct doc_operand sdb__doc_operand(const struct doc_expr *x, struct doc_env *env);

/* ---- for operators ------------------------------------------------------------------------ */

/* Gives `x` room for its arguments and their names. */
SDB_MUST_USE sdb_status sdb__doc_expr_reserve(struct doc_program *p, struct doc_expr *x,
                                              size_t count);
/* Compiles the arguments in the usual way. */
SDB_MUST_USE sdb_status sdb__doc_expr_args(struct doc_program *p, struct doc_expr *x, doc_ref spec);
/* Brings a variable into scope until the caller restores p->scope. */
SDB_MUST_USE sdb_status sdb__doc_declare(struct doc_program *p, sdb_slice name);

/* Fails with "$name needs WHAT, got TYPE". Returns NULL. */
doc_ref sdb__doc_wrong_type(const struct doc_call *call, const char *what, doc_ref v);
/* Reads argument `i` as a 32-bit integer of at least `min`. Leaves *out if it was omitted. */
bool sdb__doc_integer_arg(const struct doc_call *call, unsigned i, int64_t min, int64_t *out);
doc_ref sdb__doc_return_integer(const struct doc_call *call, int64_t value);
doc_ref sdb__doc_return_double(const struct doc_call *call, double value);
doc_ref sdb__doc_return_string(const struct doc_call *call, sdb_slice text);
/* What $toString gives, or NULL if there is no conversion. */
doc_ref sdb__doc_to_string(struct doc_env *env, doc_ref v);

/* The milliseconds of a unit of dates, from "millisecond" to "week". Otherwise 0. */
int64_t sdb__doc_unit_ms(doc_ref name);

/* Appends an array of the distinct elements of `array`, in order of first occurrence. */
void sdb__doc_add_distinct(struct doc_builder *b, doc_ref array, struct doc_env *env);
/* Returns an object in which each name has its first position and its last value. */
doc_ref sdb__doc_merge_fields(doc_ref object, struct doc_env *env);

/* ---- loop invariants (doc_invariant.c) ---------------------------------------------------- */

enum { DOC_SCOPE_DEPTH_MAX = 63 }; /* variables that lie deeper share one bit */

unsigned sdb__doc_scope_depth(const struct doc_binding *scope);
/* Marks what uses only the variables now in scope. The loop increments *run each time it starts. */
SDB_MUST_USE sdb_status sdb__doc_mark_invariants(struct doc_program *p, const struct doc_expr *body,
                                                 const uint64_t *run);
/* sdb__doc_operand is one of these two, for an expression with and without the mark. */
struct doc_operand sdb__doc_eval_invariant(const struct doc_expr *x, struct doc_env *env);
struct doc_operand sdb__doc_compute(const struct doc_expr *x, struct doc_env *env);

/* ---- $reduce and branches (doc_reduce.c, doc_op_logic.c) ---------------------------------- */

doc_ref sdb__doc_reduce(const struct doc_expr *body, doc_ref input, doc_ref initial,
                        struct doc_env *env);
/* Evaluates $cond, $switch, $let or $ifNull, whose result keeps its view. */
struct doc_operand sdb__doc_select(const struct doc_expr *x, struct doc_env *env);
/* What gives the result of nested $cond, $switch and $let. The caller restores env->scope. */
const struct doc_expr *sdb__doc_enter_branch(const struct doc_expr *x, struct doc_env *env);

/* ---- shared values (doc_shared.c) --------------------------------------------------------- */

enum { DOC_UNSHARED_BYTES_MAX = 1024 }; /* a value up to this size is not worth sharing */

bool sdb__doc_has_room_to_share(const struct doc_program *p, doc_ref v, struct doc_env *env);
/* Returns a reference to a copy of `v`, or `v` itself if the program has no room for one. */
doc_ref sdb__doc_share(struct doc_program *p, doc_ref v, struct doc_env *env);
/* A document with the values in the place of its references. */
doc_ref sdb__doc_unshare(const struct doc_program *p, doc_ref document, struct doc_env *env);
/* NULL unless `v` is such a reference. */
struct doc_view *sdb__doc_find_shared(const struct doc_program *p, doc_ref v);
/* The first shared value that a path through objects meets, or NULL. */
struct doc_view *sdb__doc_shared_on_path(const struct doc_program *p, doc_ref v,
                                         const struct doc_path *path);
/* A document in which that path meets no reference. The others stay. */
doc_ref sdb__doc_unshare_path(const struct doc_program *p, doc_ref document,
                              const struct doc_path *path, struct doc_env *env);
/* Appends bytes that are equal for the documents of one group. A missing value is null. */
void sdb__doc_group_key(const struct doc_expr *x, struct doc_env *env, struct doc_builder *key);
/* As sdb__doc_order_key for env->root, which may have references. */
void sdb__doc_shared_order_key(const struct doc_order *order, struct doc_env *env,
                               struct doc_builder *key);
/* If `source` is shared, these cache what `reader`, a part of the program, computes from it. */
struct doc_view *sdb__doc_find_derived(const struct doc_view *source, const void *reader);
void sdb__doc_keep_derived(struct doc_view *source, const void *reader, doc_ref v,
                           struct doc_env *env);

/* ---- expressions over shared values (doc_memo.c) ------------------------------------------ */

/* Sets x->memo if the result depends only on a few fields of the document. */
SDB_MUST_USE sdb_status sdb__doc_add_memo(struct doc_program *p, struct doc_expr *x);
/* As sdb__doc_compute, for such an expression. */
struct doc_operand sdb__doc_eval_memoized(const struct doc_expr *x, struct doc_env *env);

/* ---- accumulators ------------------------------------------------------------------------- */

enum accumulator_kind {
    ACC_SUM, ACC_AVG, ACC_STDDEV_POP, ACC_STDDEV_SAMP, ACC_MIN, ACC_MAX, ACC_FIRST, ACC_LAST,
    ACC_PUSH, ACC_ADD_TO_SET, ACC_MERGE_OBJECTS, ACC_COUNT
};

/* Zeroed, it is empty. It is aligned like a double, and may be moved between calls. */
struct doc_accumulator {
    uint64_t count;
    union {
        struct {
            struct doc_number exact; /* the sum of the integers and decimals */
            double sum, error;       /* of the doubles */
            bool has_exact, has_double;
        } total;
        struct {
            double mean, squares;
        } spread;
        struct {
            uint8_t *data;
            uint32_t size, capacity, compacted_size;
            doc_ref shared; /* the last input of a group if it is shared, or NULL */
        } values;
    };
};

/* Returns false if there is no accumulator of that name. */
bool sdb__doc_accumulator_kind(sdb_slice name, enum accumulator_kind *out);
/* `arena` holds the accumulator's values, and must be the same in each call. */
void sdb__doc_accumulate(struct doc_accumulator *a, enum accumulator_kind kind, doc_ref v,
                         struct arena *arena, struct doc_env *env);
/* Adds what another has seen. Only for the kinds up to ACC_STDDEV_SAMP, which can be copied. */
void sdb__doc_accumulator_merge(struct doc_accumulator *a, const struct doc_accumulator *other,
                                enum accumulator_kind kind);
doc_ref sdb__doc_accumulated(const struct doc_accumulator *a, enum accumulator_kind kind,
                             struct doc_env *env);

#endif
