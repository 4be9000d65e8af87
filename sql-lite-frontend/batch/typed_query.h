/* SPDX-License-Identifier: Apache-2.0 */
/*
 * typed_query.h: the plan of a SELECT that runs on typed vectors.
 *
 * A relation is a table or subquery that takes part in the join. A condition is a conjunct of WHERE
 * or ON, compiled into a tree of nodes. The plan has no join order: that is chosen at run time.
 * Threads share the plan and only read it.
 */
#ifndef SDB_SQL_BATCH_TYPED_QUERY_H
#define SDB_SQL_BATCH_TYPED_QUERY_H

#include "engine/batch/kernels.h"
#include "sql-lite-frontend/exec/join_search.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/batch/grouper.h"
#include "sql-lite-frontend/batch/vector_plan.h"
#include "sql-lite-frontend/batch/vector_stream.h"

enum { RELATIONS_MAX = 32 };

/* Every relation but an inner one has conditions of its own, which decide what matches. */
enum role { ROLE_INNER, ROLE_LEFT, ROLE_SEMI, ROLE_ANTI, ROLE_NOT_IN };

struct relation {
    struct source *source;
    uint8_t role;                        /* enum role */
    const struct vector_source *vectors; /* NULL: `rows` produces it */
    struct method_ref ref;
    bool *needed, needs_rowids;
    const struct expr **arg_exprs;
    struct code **args;
    unsigned arg_count;
    struct op *rows;
    /* Of a subquery that was correlated: it is grouped by its first columns. */
    bool is_decorrelated;
    struct typed_query *child; /* which runs that subquery and takes join filters; may be NULL */
    struct node **stored;      /* the columns that are needed after its scan */
    unsigned stored_count;
    const struct join_search *search; /* if no equality joins it; may be NULL */
    /* The inequality of an ASOF join: a left join that keeps the first match in row order. */
    struct search_operand asof;
    struct op *line;           /* only for EXPLAIN */
};

/* A column of a relation that the query reads. */
struct slot {
    struct slot *next;
    unsigned id, relation;
    int column;        /* as expressions number it */
    int source_column; /* as the vector source does, or the index of a binding of `rows` */
    int stored;        /* its index in relation->stored; -1: it is not there */
};

enum node_kind {
    NODE_COLUMN,
    NODE_CONSTANT,   /* any expression without columns, computed once by ordinary code */
    NODE_ARITHMETIC,
    NODE_COMPARE,
    NODE_RANGE,      /* args: a column, and comparisons of it with constants, joined by AND */
    NODE_IN,         /* args: the value, which is sought in a list of constants */
    NODE_LIKE,       /* args: a constant pattern, and the text */
    NODE_AND,
    NODE_OR,
    NODE_NOT,
    NODE_CASE,       /* args: when, then, ..., and perhaps else */
    NODE_COALESCE,
    NODE_MEMO,       /* args: an expression, and its only column; cached by dictionary code */
    NODE_ROW,        /* args: the columns of an expression that only ordinary code can compute */
    NODE_TAGGED      /* anything else: a kernel, or the row executor's loop on tagged values */
};

/* The periods of time within which a call has one result: see vector_periods.c. */
struct periods {
    int64_t micros;     /* their length, which divides a day; 1: there are none */
    bool repeats_daily; /* the day does not matter */
    bool takes_seconds; /* an integer argument is seconds since 1970 */
};

struct node;
struct worker;
typedef sdb_status (*call_kernel)(struct worker *w, const struct node *node, struct selection s,
                                  struct vector *out);

struct node {
    struct node *next; /* of all in the query; an argument comes after its user */
    unsigned id;
    uint8_t kind;      /* enum node_kind */
    bool divides_reals; /* / in the standard dialect */
    bool may_fail;     /* it calls a function that may refuse a value */
    bool has_bounds;   /* a comparison or IN that zone maps can decide */
    bool is_decimal;   /* by its static type */
    bool is_deferrable; /* of a condition: see deferred_errors.c */
    bool may_skip_guard; /* of NODE_CASE: see vector_choice.c */
    int varying;       /* the only argument that is not a constant; -1: there is no such one */
    call_kernel kernel; /* of NODE_TAGGED; may be NULL */
    uint64_t relations;
    struct node **args;
    unsigned arg_count;
    struct slot *slot;
    struct code tagged;  /* op, affinity, collation, data and loop, as in the row executor */
    struct code *code;   /* of NODE_CONSTANT and NODE_ROW */
    struct binding *bindings; /* of NODE_ROW: where its code reads each argument */
    struct code **codes; /* of NODE_IN */
    unsigned code_count;
    /* Set for each run. */
    struct value value; /* of a constant; of a comparison with one, after its affinity */
    struct value *list; /* of NODE_IN: sorted, and without NULL */
    unsigned list_count;
    bool is_int_list;
    struct periods periods;
    struct like_pattern *pattern; /* NULL: it needs the general function */
    const struct deferred_error *error; /* of a constant that it needs for every row; may be NULL */
};

/* One side of an equality. */
struct join_key {
    struct node *node;
    struct key_rule rule;
};

static inline bool is_same_key(const struct join_key *a, const struct join_key *b)
{
    return (a->node == b->node || (a->node->slot && a->node->slot == b->node->slot)) &&
           a->rule.affinity == b->rule.affinity && a->rule.collation == b->rule.collation &&
           a->rule.matches_null == b->rule.matches_null;
}

enum check_timing {
    CHECK_EARLY,     /* as soon as its relations are joined */
    CHECK_PREFILTER, /* the same, but only to save work: a row filter above checks it again */
    CHECK_LAST       /* after all joins */
};

struct condition {
    struct node *node;
    uint64_t needs;
    int owner;     /* the relation whose matches it decides; -1: it filters the result */
    int local;     /* the relation whose scan checks it; -1: none can */
    struct join_key sides[2]; /* of an equality between relations; otherwise their nodes are NULL */
    uint8_t timing;           /* enum check_timing */
};

struct aggregation {
    struct group_plan plan;
    struct node **values; /* by column of its first channel */
    const bool *is_filter; /* by the same column: the value is the condition of a FILTER */
};

/* Lets only rows pass whose key is in a join index. */
struct key_filter {
    struct key_filter *next;
    struct join_key key;
    const struct join_index *index;
    bool is_of_ints; /* the index has only integers, which are their own keys */
};

struct typed_query {
    struct planner *planner;
    struct typed_query *root; /* itself, unless it is a stage above another (vector_results.c) */
    const struct select *original;
    struct select *core; /* the copy */
    struct from *from;   /* only for the planner; source i is relation i */
    unsigned relation_count; /* set when `op` is made */
    struct resolved *resolved;
    struct relation relations[RELATIONS_MAX];
    struct condition *conditions;
    unsigned condition_count;
    struct slot *slots;
    struct node *nodes;
    unsigned slot_count, node_count;
    struct op *op;
    struct node **outputs;           /* the columns of `op`, unless it aggregates */
    struct aggregation *aggregation; /* NULL: it does not */
    bool has_row_filter;             /* a row operator checks some conjuncts afterwards */
    bool reads_clock, reads_cte;
    bool is_in_write;                /* its transaction cannot be shared with other threads */
    bool is_drained;                 /* an operator above reads all its rows when it is opened */
    bool is_unordered;               /* the order of its groups does not matter */
    bool is_distinct_unordered;      /* nor that of the rows of its DISTINCT */
    bool has_row_code;               /* it has a NODE_ROW, which only one thread may compute */
    bool is_volatile;                /* it calls a function that is not deterministic */
    /* Set for each run. */
    struct key_filter *parent_filters; /* from the query that has this one as a child */
};

static inline uint64_t relation_bit(unsigned relation) { return UINT64_C(1) << relation; }

/* Whether the rows of a query, which may be NULL, have stayed vectors up to an operator. */
static inline bool is_stream_of(const struct op *op, const struct typed_query *query)
{
    return query && op_is_stream(op) && ((const struct stream_op *)op)->root == query;
}

/* The relation in a set of exactly one; otherwise -1. */
static inline int only_relation(uint64_t set)
{
    return set && !(set & (set - 1)) ? __builtin_ctzll(set) : -1;
}

#endif
