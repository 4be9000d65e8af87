/* SPDX-License-Identifier: Apache-2.0 */
/*
 * cypher_ast.h: the syntax tree of a Cypher statement, and the passes that build and check it.
 *
 * Everything lives in the statement's arena. A pass that finds an error or runs out of memory
 * leaves by longjmp, so its functions return no status.
 *
 * The checker numbers the clauses in text order, those of subqueries included. A variable records
 * the last clause that uses it, and the planner drops its column after that one.
 */
#ifndef SDB_SQL_MODELS_CYPHER_SYNTAX_CYPHER_AST_H
#define SDB_SQL_MODELS_CYPHER_SYNTAX_CYPHER_AST_H

#include "sql-lite-frontend/models/cypher/value/cypher_value.h"

enum {
    CY_DEPTH_MAX = 200,        /* of expressions and subqueries within each other */
    CY_VARIABLES_MAX = 10000,  /* named variables in one scope */
    CY_PATTERN_MAX = 256       /* nodes and relationships in one MATCH or MERGE */
};
#define CY_UNBOUNDED UINT32_MAX

/* A growing array of pointers in the arena. Zeroed, it is empty. */
#define CY_LIST_OF(type)                                                                           \
    struct {                                                                                       \
        type **at;                                                                                 \
        unsigned count;                                                                            \
    }
#define CY_APPEND(compiler, list, item)                                                            \
    ((list).at = sdb__cy_grow((compiler), (list).at, (list).count, sizeof(void *)),                \
     (list).at[(list).count] = (item), (list).count++)

struct cy_variable {
    const char *name;           /* NULL: it is anonymous */
    int id;
    uint16_t types, item_types; /* what it may hold, and what a list in it may hold */
    unsigned level;             /* the number of subqueries around its declaration */
    unsigned last_use;
    bool is_local;              /* of a comprehension, a quantifier or reduce */
    /* While planning. */
    bool is_pending;            /* of the current pattern, and no operator produces it yet */
    struct value *slot;         /* its one value, if it is not a column */
};

enum cy_expr_kind {
    X_LITERAL, X_PARAMETER, X_VARIABLE,
    X_LIST, X_MAP,      /* a map's `names` are the keys of its `args` */
    X_PROJECTION,       /* args[0] {…}: a map of the other args; `flag`: it has .* */
    X_PROPERTY,         /* args[0].names[0] */
    X_INDEX, X_SLICE,   /* an omitted bound is a literal */
    X_LABELS,           /* args[0] has all `names`, or with `flag` any of them */
    X_AND, X_OR, X_XOR, X_NOT,
    X_COMPARE,          /* a chain: args[0] ops[0] args[1] ops[1] args[2] */
    X_ADD, X_SUBTRACT, X_MULTIPLY, X_DIVIDE, X_MODULO, X_POWER, X_NEGATE, X_PLUS,
    X_IN, X_STARTS_WITH, X_ENDS_WITH, X_CONTAINS, X_REGEX, X_IS_NULL, X_IS_NOT_NULL,
    X_CASE,             /* with `flag` an operand; then WHEN and THEN in pairs; then ELSE */
    X_CALL, X_COALESCE,
    X_COMPREHENSION,    /* list, condition, result */
    X_ALL, X_ANY, X_NONE, X_SINGLE, /* list, condition */
    X_REDUCE,           /* list, initial value, step; `flag`: the accumulator is split */
    X_EXISTS, X_COUNT, X_COLLECT, /* `query`; the args are the outer variables that it uses */
    X_PATH              /* a node, then relationships or lists of them */
};

enum cy_comparison { CY_EQ, CY_NE, CY_LT, CY_LE, CY_GT, CY_GE };

struct cy_expr {
    uint8_t kind;  /* enum cy_expr_kind */
    bool flag;     /* see the kinds. A call: DISTINCT. X_EXISTS: it was written as a bare pattern */
    bool has_aggregate, is_random; /* anywhere in it */
    uint16_t types, item_types, depth;
    uint32_t at, end;
    CY_LIST_OF(struct cy_expr) args;
    CY_LIST_OF(struct cy_name) names;
    uint8_t *ops;       /* enum cy_comparison */
    struct value value; /* a literal; a parameter's number, from 0 */
    const char *name;   /* of a variable or function */
    /* A variable, or the one that a loop declares; and the accumulator of reduce. */
    struct cy_variable *variable, *accumulator;
    const struct cy_function *function;
    struct cy_query *query;
    /* Set in the planner's copy. */
    struct value *values; /* a variable's column, or where a loop puts its item and accumulator */
    uint32_t mask;
    struct op *plan;
    struct cells *cells;
    struct cy_memo *memo; /* may be NULL */
};

/* A node or relationship of a pattern. */
struct cy_element {
    uint32_t at;
    const char *name;
    CY_LIST_OF(struct cy_name) labels; /* or types */
    bool any_label;                    /* they are alternatives */
    struct cy_expr *properties, *where;
    uint8_t direction;                 /* sdb_graph_direction, from left to right */
    bool is_variable_length;
    uint32_t min, max;
    struct cy_variable *variable;
    bool is_new;                       /* this element declares its variable */
    /*
     * A quantified path pattern stands in the place of a variable-length relationship, whose list
     * has all its relationships. This MATCH is one repetition, and has only local variables.
     */
    struct cy_clause *group;
};

enum cy_search { CY_EVERY_PATH, CY_ONE_SHORTEST, CY_ALL_SHORTEST, CY_REACHABLE };
/* For each pair of ends: all paths, the shortest `keep`, or all of the shortest `keep` lengths. */
enum cy_selector { CY_SELECT_ALL, CY_SELECT_PATHS, CY_SELECT_GROUPS };

/* A chain of nodes, at even positions, and relationships. */
struct cy_part {
    uint32_t at;
    const char *name;
    uint8_t search; /* enum cy_search */
    CY_LIST_OF(struct cy_element) elements;
    struct cy_variable *variable;
    struct cy_expr *path; /* the variable's value */
    uint8_t selector;     /* enum cy_selector */
    uint64_t keep;
    struct cy_expr *where; /* within parentheses around the whole part */
    /* The variables that are computed from the elements: the path, and the lists of a group. */
    CY_LIST_OF(struct cy_item) derived;
};

/* A column of WITH or RETURN, a term of ORDER BY, or an aggregate. */
struct cy_item {
    struct cy_expr *expr;
    const char *name;
    bool has_alias, is_descending, is_key;
    struct cy_variable *variable;
};

enum cy_update_kind { U_PROPERTY, U_REPLACE, U_MERGE, U_ADD_LABELS, U_REMOVE_LABELS };

/* An item of SET or REMOVE. Removing a property sets it to null. */
struct cy_update {
    uint8_t kind; /* enum cy_update_kind */
    bool on_create, on_match;
    struct cy_expr *target, *value;
    struct cy_expr *key; /* U_PROPERTY, if it is written target[key] */
    CY_LIST_OF(struct cy_name) names;
};

enum cy_clause_kind {
    C_MATCH, C_UNWIND, C_WITH, C_RETURN, C_CALL,
    C_PROCEDURE, C_LOAD, /* like UNWIND, each has one item */
    /* These write. FOREACH and a CALL subquery that writes are C_EACH. */
    C_CREATE, C_MERGE, C_SET, C_DELETE, C_EACH
};

struct cy_clause {
    uint8_t kind; /* enum cy_clause_kind */
    uint32_t at;
    bool is_optional, is_distinct, has_star, is_detach, is_foreach;
    bool is_predicate; /* a MATCH that may declare no named variable */
    bool is_standalone; /* a call of a procedure that is the whole statement */
    bool has_headers;   /* LOAD CSV */
    char separator;
    CY_LIST_OF(struct cy_part) parts;
    CY_LIST_OF(struct cy_item) items, orders, aggregates;
    CY_LIST_OF(struct cy_update) updates;
    struct cy_expr *where, *skip, *limit;
    struct cy_query *query;
    /* Set by the checker. */
    CY_LIST_OF(struct cy_expr) conditions; /* of MATCH and MERGE: labels, properties and WHERE */
    unsigned pattern_conditions;           /* the leading ones, which are not from its WHERE */
    unsigned first, last;                  /* its number, and that of the last clause within it */
};

/* One branch of a UNION. */
struct cy_query {
    CY_LIST_OF(struct cy_clause) clauses;
    struct cy_query *next;
    bool is_union_all; /* in the first branch */
    bool writes;       /* in the first branch */
    /* In the first branch of CALL (a, b) { … }: the outer variables that it sees. */
    bool has_scope, imports_all;
    CY_LIST_OF(struct cy_expr) imports;
};

/* The RETURN clause of a branch, or NULL. */
static inline struct cy_clause *cy_returned(const struct cy_query *query)
{
    struct cy_clause *last = query->clauses.at[query->clauses.count - 1];

    return last->kind == C_RETURN ? last : NULL;
}

enum cy_command_kind { CY_QUERY, CY_CREATE_INDEX, CY_DROP_INDEX, CY_SHOW_INDEXES };

struct cy_command {
    uint8_t kind; /* enum cy_command_kind */
    uint32_t at;
    bool is_explain, is_profile;
    struct cy_query *query;
    /* An index, or with `is_unique` a constraint. Each name may be NULL. */
    bool is_unique, on_edges, is_lenient;
    struct cy_name *name, *label;
    CY_LIST_OF(struct cy_name) keys;
};

/* ---- the passes --------------------------------------------------------------------------- */

struct cy_compiler {
    struct parse *parse; /* the text, the arena, the parameters and the error */
    jmp_buf escape;
    CY_LIST_OF(struct cy_variable) variables; /* by id */
    bool reads_files;
};

/* Records an error in c->parse, and leaves the pass. */
_Noreturn void sdb__cy_stop(struct cy_compiler *c, uint32_t at, enum cy_error error,
                            const char *format, ...) __attribute__((format(printf, 4, 5)));
/* Notes the stack that the statement needs, and leaves the pass if this thread lacks it. */
void sdb__cy_need_stack(struct cy_compiler *c, uint32_t at, uint32_t bytes);
/* Returns `pointer`, or leaves the pass if it is NULL: the memory has run out. */
void *sdb__cy_need(struct cy_compiler *c, void *pointer) __attribute__((returns_nonnull));
/* Zeroed memory. */
void *sdb__cy_new(struct cy_compiler *c, size_t count, size_t size)
    __attribute__((returns_nonnull));
/* Returns an array with room for `count` + 1 items, given one that this function returned. */
void *sdb__cy_grow(struct cy_compiler *c, void *array, unsigned count, size_t size)
    __attribute__((returns_nonnull));

/* An expression with up to two arguments, which may be NULL. */
struct cy_expr *sdb__cy_expr(struct cy_compiler *c, enum cy_expr_kind kind, uint32_t at,
                             struct cy_expr *first, struct cy_expr *second);
void sdb__cy_add_arg(struct cy_compiler *c, struct cy_expr *x, struct cy_expr *arg);
struct cy_expr *sdb__cy_comparison(struct cy_compiler *c, struct cy_expr *left,
                                   enum cy_comparison op, struct cy_expr *right);
struct cy_variable *sdb__cy_variable(struct cy_compiler *c, const char *name, unsigned types);
struct cy_expr *sdb__cy_reference(struct cy_compiler *c, struct cy_variable *variable, uint32_t at);
/* Does the expression use the variable? */
bool sdb__cy_uses(const struct cy_expr *x, const struct cy_variable *variable);

/*
 * Parses the first statement of c->parse's text, and sets the end of that text to the end of the
 * statement. *out is NULL if the statement is empty.
 */
SDB_MUST_USE sdb_status sdb__cy_parse(struct cy_compiler *c, uint32_t max_bytes,
                                      struct cy_command **out);
/* Resolves variables and functions, infers types, and enforces the rules of the language. */
SDB_MUST_USE sdb_status sdb__cy_check(struct cy_compiler *c, struct cy_query *query);

#endif
