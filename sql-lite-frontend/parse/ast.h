/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ast.h: statements as they are written.
 *
 * All of it lies in one arena, and goes with it. Names are without their quotes. resolve.h finds
 * out what names mean, and writes it into the same expressions.
 */
#ifndef SDB_SQL_AST_H
#define SDB_SQL_AST_H

#include "engine/value/value.h"
#include "sql-lite-frontend/parse/sql_type.h"

/* The databases of a connection, by number: names before a dot, in their order. */
enum { DATABASE_MAIN, DATABASE_TEMP, DATABASE_ATTACHED, DATABASES_MOST = 12, DATABASE_ANY = -1 };

enum expr_kind {
    EXPR_VALUE,   /* `value` */
    EXPR_PARAM,   /* number `column`, from 1 */
    EXPR_NAME,    /* [[schema.]table.]name */
    EXPR_COLUMN,  /* what that is: number `column` of the source with number `source` */
    EXPR_UNARY,   /* op left */
    EXPR_BINARY,  /* left op right */
    EXPR_IN,      /* left IN (list), or (select) */
    EXPR_CASE,    /* CASE left WHEN list[0] THEN list[1] … ELSE right END;
                   * with OP_AND: left, computed once, BETWEEN list[0] AND list[1];
                   * with OP_GUARD: an argument under FILTER (plan/select/filtered_args.h) */
    EXPR_CAST,    /* left, to `affinity`, or with an `op` to the type `name` */
    EXPR_COLLATE, /* left, with `collation` */
    EXPR_CALL,    /* name(list) */
    EXPR_SELECT,  /* the first value of the first row */
    EXPR_EXISTS,  /* is there a row? */
    EXPR_ANY,     /* left < ANY (select), with the operator in `column`; EXPR_IN until resolved */
    EXPR_ROW      /* (list) of at least two */
};

enum expr_op {
    OP_NONE,
    OP_AND, OP_OR, OP_NOT,
    OP_EQ, OP_NE, OP_LT, OP_LE, OP_GT, OP_GE,
    OP_IS, OP_IS_NOT,
    OP_ADD, OP_SUB, OP_MUL, OP_DIV, OP_REM,
    OP_BIT_AND, OP_BIT_OR, OP_SHIFT_LEFT, OP_SHIFT_RIGHT, OP_BIT_NOT,
    OP_CONCAT, OP_NEGATE, OP_PLUS,
    OP_IS_NULL, OP_NOT_NULL, OP_IS_TRUE, OP_IS_FALSE,
    OP_CAST, OP_TRY_CAST, OP_GUARD
};

struct expr;
struct select;

/* A list of expressions, each with what may stand beside it. */
struct item {
    struct item *next;
    struct expr *expr;
    const char *name;   /* AS name; or a column that is set; may be NULL */
    uint32_t at, size;  /* the text of the expression */
    bool descending, nulls_last, nulls_first;
    bool is_star;       /* it came of a star */
};

struct items {
    struct item *first, *last;
    unsigned count;
};

/* The frame of a window: what it is counted in, where it ends, and what is left out. */
enum frame_unit { FRAME_RANGE, FRAME_ROWS, FRAME_GROUPS };
enum bound_kind { BOUND_FIRST, BOUND_PRECEDING, BOUND_CURRENT, BOUND_FOLLOWING, BOUND_LAST };
enum frame_exclude { EXCLUDE_NOTHING, EXCLUDE_CURRENT, EXCLUDE_GROUP, EXCLUDE_TIES };

struct bound {
    uint8_t kind;
    struct expr *offset;
};

/* OVER, or WINDOW name AS. */
struct window {
    struct window *next;
    const char *name, *base; /* base: the one that it is made of */
    bool is_base;            /* OVER name: it is that one, frame and all */
    bool has_frame;          /* somebody wrote it */
    struct items partition, order;
    uint8_t unit, exclude;
    struct bound from, to;
    uint32_t at;
};

struct expr {
    uint8_t kind;       /* enum expr_kind */
    uint8_t op;         /* enum expr_op */
    uint8_t affinity;   /* enum affinity: of a column, or what is cast to */
    uint8_t collation;  /* enum ordered_text */
    bool was_column;    /* a COLLATE that nobody wrote: it counts as a column's does */
    bool was_computed;  /* a column of groups or windows that has no collation of its own */
    bool is_unknown;    /* a COLLATE whose collation does not exist (unknown_collation.h) */
    bool quoted;        /* a name in double quotes, which may have been meant as text */
    bool distinct, star; /* of a call: f(DISTINCT x), f(*) */
    struct strict strict; /* its static type */
    uint8_t promoted;   /* the passes of sdb__type_promote() that have seen it */
    bool is_written_cast; /* the result of :: or TRY_CAST, even if that was folded */
    bool keeps_fraction;  /* a division with it is not one of integers (types/type_division.c) */
    bool is_mixed_member; /* it is or chooses a member of type ANY (types/type_text_number.c) */
    bool has_only_params; /* it chooses among parameters and literals, or computes with them */
    uint8_t param_type;   /* of the parameters that a subquery passes on (types/type_param.c) */
    bool is_standard;     /* it was written in the standard dialect (dialect.h) */
    bool repeats_call;    /* the copy for an alias, in its SELECT list, of a call like random() */
    uint16_t depth;     /* of the tree below it */
    union {
        uint16_t among;  /* of a SELECT: how many columns it has, of which this is one; 0: 1 */
        uint16_t sorted; /* of a call: how many at the end of its list are its ORDER BY */
    };
    uint32_t at;        /* where it stands in the text, in bytes */
    uint32_t identity;  /* shared by copies that have one value; or 0 (resolve/grouped_columns.h) */
    struct expr *left, *right, *filter;
    struct items list;
    struct select *select;
    struct window *window; /* of a call: OVER */
    union {
        const char *schema;
        const char *spelling; /* of a REAL literal: its text; may be NULL */
    };
    const char *table, *name;
    const struct function *function; /* of a call, once it is resolved */
    struct select *owner;            /* of an aggregate: whose rows it is of */
    struct literal_slot *slot;       /* of a literal that may vary (expr/literal_slot.h) */
    int source, column;
    struct value value;
};

/* Whether it is one of the operators that are evaluated differently in the standard dialect. */
static inline bool expr_is_standard_arithmetic(const struct expr *x)
{
    return x->is_standard && x->kind == EXPR_BINARY && x->op >= OP_ADD && x->op <= OP_REM;
}

/* The arguments of a call. */
static inline unsigned expr_arg_count(const struct expr *call)
{
    return call->list.count - call->sorted;
}

/* The terms of a call's ORDER BY, which follow its arguments. NULL if it has none. */
static inline struct item *expr_sort_terms(const struct expr *call)
{
    struct item *term = call->list.first;

    for (unsigned i = 0; i < expr_arg_count(call); i++) term = term->next;
    return term;
}

/* A collation of the program's own that has no number yet (collate.h); bytes of its `name`. */
enum { COLLATION_OWN = 255, COLLATION_MOST = 200 };

static inline bool expr_collates(const struct expr *x)
{
    return x && x->kind == EXPR_COLLATE && x->collation == COLLATION_OWN;
}

enum join_kind {
    JOIN_INNER = 0, /* also a comma */
    JOIN_CROSS,     /* the same, in the order that is written */
    JOIN_LEFT = 1 << 2,
    JOIN_RIGHT = 1 << 3,
    JOIN_FULL = JOIN_LEFT | JOIN_RIGHT
};

/* Which matches a join returns. The resolver rewrites all but the first (special_joins.c). */
enum join_match { JOIN_MATCHES_ALL, JOIN_ASOF, JOIN_SEMI, JOIN_ANTI };

/* A source whose rows describe its `select`, or the schema (inspection.c). */
enum inspection { INSPECT_NONE, INSPECT_DESCRIBE, INSPECT_SUMMARIZE, INSPECT_TABLES };

/* PIVOT or UNPIVOT over the one source of a `select`. The resolver rewrites it (pivot.c). */
struct pivot {
    struct expr *column;     /* after FOR: the one whose values become names, or the reverse */
    struct items list;       /* after IN: those values, or for UNPIVOT the columns */
    struct items aggregates; /* PIVOT; none: count(*) */
    struct items group;      /* PIVOT; none: all other columns */
    const char *value_name;  /* UNPIVOT; NULL for PIVOT */
    bool keeps_nulls;        /* UNPIVOT */
};

/* What stands in FROM: a table, a view, or a SELECT, joined to what stands before it. */
struct source {
    struct source *next;
    const char *schema, *name, *alias;
    struct select *select;      /* instead of a name; or what the name stands for */
    struct expr *among;         /* the different values behind this IN (plan_among.c), */
    double among_rows;          /* of which there are about so many */
    bool is_call;               /* a function that gives rows, with its arguments */
    bool has_resolved_args;     /* early, because its column type depends on them */
    struct items args;
    bool lateral;               /* a select that sees the rows of those before it */
    uint8_t join;               /* enum join_kind */
    uint8_t match, inspection;  /* enum join_match, enum inspection */
    bool natural, not_indexed;
    bool insists; /* on `indexed_by`: the table is not read in its place */
    bool reads_stored; /* the target of a change: stale generated columns are read as stored */
    const char *indexed_by;
    struct expr *on;
    struct items using;         /* names */
    const struct item *column_aliases; /* AS t(a, b) */
    const struct pivot *pivot;
    uint32_t at;
    /* found out by resolve.c */
    bool is_ignored;            /* by the authorizer: it has no rows */
    int number;                 /* unlike that of any other source in the statement */
    struct table *table;        /* NULL: a select */
    struct with *with;          /* the name that it stands for; NULL: none */
    const struct row_function *function;
    struct fact *columns;       /* of a table with row numbers there is one more: those */
    unsigned column_count;
    struct binding *bindings;   /* the columns that are used, in a batch; the planner's */
    unsigned binding_count;
};

/* What is known of a column of something that rows are taken from. */
struct fact {
    const char *name;
    const char *schema, *table; /* of a join in parentheses: whose column it is */
    const char *type;   /* as it was declared; may be NULL */
    uint8_t affinity, collation;
    struct strict strict; /* as of an expression */
    /* Of a compound's select: without those before it; of VALUES: the last row's. As IN has it. */
    uint8_t own_affinity, own_collation;
    bool has_collation; /* a column has one, and what somebody wrote */
    const struct table *of; /* and a column of that: what it is in the end; NULL: something else */
    int of_column;
    /*
     * The column whose declared type SQLite reports, for this query and for one that reads it: of a
     * compound, that of the first and of the last arm. NULL: this one.
     */
    const struct fact *origin, *inner_origin;
    bool keeps_fraction; /* as of an expression */
    bool is_mixed_member; /* the column holds a member of type ANY (struct expr) */
    bool is_geometry;   /* of a result: it comes from a spatial column, function or cast */
    uint8_t param_type;  /* as in struct expr */
    bool needs_real;    /* it has REAL affinity, but an arm of its compound may return integers */
    bool hidden;        /* not one of *: the row's number, or: */
    bool is_argument;   /* what a function in FROM was called with */
    bool drops_json;    /* what a function of JSON has made is read of it as a text like another */
    bool merged;        /* the same as one before it: by USING, or NATURAL */
    bool used;          /* something needs it */
    bool is_only_compared; /* a TIMESTAMP whose trailing zeros do not matter (covering.c) */
    bool is_carried;    /* only an UPDATE does, to write it back unchanged */
    bool asked, ignored; /* whether it may be read, and that it may not: it gives NULL */
    bool is_unread;     /* it is fetched, but only the type of a chunked value is needed */
    bool is_distance;   /* of a result: it is computed from one (types/type_distance.h) */
    uint8_t vector_format; /* of a result that holds vectors: enum embedding_format; otherwise 0 */
};

static inline bool fact_is_rowid(const struct fact *fact)
{
    return fact->hidden && !fact->is_argument;
}

struct sources {
    struct source *first, *last;
    unsigned count;
};

enum compound { COMPOUND_NONE, COMPOUND_UNION_ALL, COMPOUND_UNION, COMPOUND_EXCEPT,
                COMPOUND_INTERSECT };

/*
 * How far down something is in a statement (nesting.c): in queries; and in all that takes room on
 * the stack, which operations, joins, windows and the SELECTs of a compound do, too.
 */
struct nesting {
    uint32_t queries, steps;
    uint32_t stack_bytes; /* the most that planning or running takes to get there */
    uintptr_t stack_top;  /* where resolving began; 0 in a height */
};

enum { QUERIES_MOST = 100, STEPS_MOST = 2000 };
/* The stack of one level, which tests/safety/test_deep_sql.c checks. */
enum {
    STACK_PER_QUERY = 2304,
    STACK_PER_BRANCHING = 672, /* OR, IN and CASE, which hold a list of rows */
    STACK_PER_STEP = 448,      /* another operator, an arm of a compound, or a window */
    STACK_PER_TABLE = 256
};
/* How often views are read, or one SELECT is copied: each level may have the one below twice. */
enum { COPIES_MOST = 10000 };

/* AS, AS MATERIALIZED, AS NOT MATERIALIZED. */
enum keeping { KEEP_IF_SHARED, KEEP_ALWAYS, KEEP_NEVER };

/* A name for a SELECT, given before the statement. */
struct with {
    struct with *next;
    const char *name;
    struct items columns; /* names; may be none */
    struct select *select;
    uint8_t keeping;      /* enum keeping */
    bool is_in_copies;    /* copies of its select share it, and may read other columns */
    bool has_late_readers; /* of a write: they may be resolved after it has been planned */
    bool says_recursive;  /* WITH RECURSIVE; set in the head of a list */
    uint32_t at;
    /* found out by resolve.c */
    struct fact *facts;   /* NULL: it has not been resolved. `used`: by any reader */
    unsigned fact_count, uses;
    struct nesting height; /* of its select, above whoever reads it */
    bool busy, recursive; /* it is being resolved; it reads itself: */
    bool reaches;         /* it needs rows that are around the statement it belongs to */
    struct cells *around; /* those, if it does; the planner's */
    struct select *again; /* the first of its selects that does, as do all behind it */
    void *shared;         /* what several uses of it have in common; the planner's */
    struct with *copy;    /* while the select that it belongs to is copied; otherwise NULL */
    struct with *walked;  /* the one that a walk was in before; NULL: it was not in this one */
};

/* Are its rows made once, and kept for those who read them? */
static inline bool with_is_kept(const struct with *with)
{
    return with->recursive || with->keeping == KEEP_ALWAYS ||
           (with->keeping == KEEP_IF_SHARED && with->uses > 1);
}

/* The names that a select may use: its own, then those around it. */
struct names {
    const struct names *outer;
    struct with *with;
    struct select *around; /* the select whose rows they may read; NULL: there is none */
    unsigned copies;       /* of the select, which all of them share */
    const struct with *defines; /* the CTE of `outer` that this select defines; may be NULL */
};

/* What runs the FROM clause of a subquery that the planner has made (plan_engines.c). */
enum select_engine { ENGINE_ANY, ENGINE_VECTORS, ENGINE_ROWS };

struct select {
    struct with *with;
    struct select *before;  /* of a compound, the selects in front of this one, the last first */
    uint32_t place;         /* how many were written there */
    uint8_t compound;       /* enum compound: how this one joins them */
    bool by_name;           /* UNION BY NAME: `before` is one select, and both are SELECT * */
    bool distinct;
    bool is_standard;       /* as of an expression */
    struct items result;
    struct sources from;
    struct expr *where, *having;
    struct items group;
    unsigned rolled;        /* the number of grouping sets; 0 for a plain GROUP BY */
    const bool *sets;       /* [set * group.count + term]: whether the set has that term */
    struct expr *qualify, *distinct_on; /* the second is a row; the resolver rewrites both */
    struct window *windows; /* WINDOW */
    struct rows *values;    /* instead of all that: VALUES */
    const char *const *value_names; /* of its columns; NULL: column1 … */
    const struct row_generator *generator; /* it has the real rows of that VALUES; or NULL */
    struct items order;     /* of the last of a compound, for all of it; as are these: */
    struct expr *limit, *offset;
    uint32_t at;
    /* found out by resolve.c */
    bool grouped;           /* a join in parentheses (resolve/from_columns.h) */
    bool is_part;           /* of a statement that does more: it is not asked for as a SELECT */
    bool is_stored;         /* its results go to the columns of a table */
    bool reads_typed_table; /* one that SQLite cannot have, also through a subquery */
    bool only_exists;       /* nothing matters but whether it has a row */
    bool is_asof;           /* it finds the right row of an ASOF join (op_asof.c) */
    bool aggregates, windowed;
    bool streams;           /* rows come in the order of their groups; the planner's */
    bool is_unordered;      /* its reader takes all rows, in any order; set by the planner */
    uint8_t engine;         /* enum select_engine; set by the planner */
    unsigned presorted;     /* they come by so many terms of ORDER BY, if not by all; likewise */
    bool is_approximate;    /* that order is only roughly right, as from a vector index */
    bool finds_extreme;     /* the planner added ORDER BY and LIMIT to compute min() or max() */
    const struct expr *skips_nulls; /* the IS NOT NULL that it added to WHERE; may be NULL */
    bool may_window;
    bool may_aggregate, resolving_result; /* of the part that is being resolved */
    bool resolving_args;    /* of functions in FROM: bare names do not mean arguments */
    bool resolving_idle;    /* terms of ORDER BY that will not be run */
    const uint64_t *epoch;  /* if set, an uncorrelated subquery reruns only when this changes */
    struct select *outer;   /* around it */
    struct with *of;        /* the name whose rows it makes; NULL: none */
    const struct names *names;
    struct fact *columns;
    unsigned column_count;
};

static inline void select_mark_stored(struct select *last)
{
    for (struct select *arm = last; arm; arm = arm->before) arm->is_stored = true;
}

/* Several sources in parentheses? */
static inline bool source_is_group(const struct source *source)
{
    return source->select && source->select->grouped;
}

/* The result of a compound, as its ORDER BY sees it. */
enum { ORDER_SOURCE = -1, COMPOUND_MOST = 500 };

/* Rows of VALUES. */
struct rows {
    struct rows *next, *last; /* last: of the first one */
    struct items items;
};

/* ---- changes ------------------------------------------------------------------------------ */

enum conflict { CONFLICT_DEFAULT, CONFLICT_ROLLBACK, CONFLICT_ABORT, CONFLICT_FAIL,
                CONFLICT_IGNORE, CONFLICT_REPLACE };

/* ON CONFLICT (target) WHERE … DO UPDATE SET … WHERE …; DO NOTHING: no sets. */
struct upsert {
    struct upsert *next;
    struct items target;
    struct expr *target_where;
    struct items sets;
    struct expr *where;
};

/* WHEN MATCHED, WHEN NOT MATCHED [BY TARGET], WHEN NOT MATCHED BY SOURCE. */
enum merge_match { MERGE_BOTH, MERGE_SOURCE_ONLY, MERGE_TARGET_ONLY };

struct merge_clause {
    struct merge_clause *next, *last; /* last: of the first one */
    uint8_t match;                    /* enum merge_match */
    struct expr *condition;           /* may be NULL */
    struct statement *action;         /* NULL: DO NOTHING */
};

struct change {
    struct with *with;
    struct source *table;  /* that is changed */
    uint8_t conflict;      /* enum conflict */
    struct items columns;  /* INSERT: those that are given; UPDATE: what is set, and to what */
    struct select *select; /* INSERT: the rows; NULL: DEFAULT VALUES */
    const struct packed_rows *packed; /* the rest of its VALUES (packed_rows.h); may be NULL */
    bool is_new;           /* CREATE TABLE … AS: the table was not there for `select` */
    struct upsert *upsert;
    struct merge_clause *merge; /* MERGE is an INSERT with these, `from`, and ON as `where` */
    bool is_merge_action;  /* a MERGE finds its rows, and computes its values */
    struct sources from;   /* UPDATE … FROM, DELETE … USING */
    struct expr *where;
    struct items order;
    struct expr *limit, *offset;
    struct items returning;
};

/* COPY. The rows of COPY TO are the statement's `select`. */
struct copy {
    struct source *table; /* NULL: COPY (query) TO */
    struct items columns; /* names */
    bool is_from;
    const char *path;
    struct items options; /* names; `expr` is NULL for an option without a value */
    const char *query;    /* the text in parentheses; NULL for a table */
};

/* ---- definitions -------------------------------------------------------------------------- */

enum constraint_kind {
    CONSTRAINT_PRIMARY,
    CONSTRAINT_UNIQUE,
    CONSTRAINT_CHECK,
    CONSTRAINT_NOT_NULL,
    CONSTRAINT_NULL, /* which means nothing */
    CONSTRAINT_DEFAULT,
    CONSTRAINT_COLLATE,
    CONSTRAINT_REFERENCES,
    CONSTRAINT_DEFERRABLE, /* it says something of the one before it */
    CONSTRAINT_IDENTITY,   /* GENERATED … AS IDENTITY; `expr` is its first number */
    CONSTRAINT_GENERATED  /* AS (expr): what the column is computed of */
};

/* What becomes of rows that refer to one that goes, or gets another key. */
enum action { ACTION_NONE, ACTION_RESTRICT, ACTION_CASCADE, ACTION_SET_NULL, ACTION_SET_DEFAULT };

struct actions {
    uint8_t on_delete, on_update; /* enum action */
    bool deferred;                /* it need not hold before the transaction is committed */
};

struct constraint {
    struct constraint *next;
    const char *name;
    uint8_t kind;          /* enum constraint_kind */
    uint8_t conflict;      /* enum conflict */
    bool descending, autoincrement;
    bool stored;           /* GENERATED */
    bool is_always;        /* IDENTITY */
    struct items columns;  /* of a table's; a column's has none */
    struct expr *expr;     /* CHECK, DEFAULT */
    const char *text;      /* COLLATE: its name; REFERENCES: that of the table */
    struct items target;   /* REFERENCES: its columns; none: its primary key */
    struct actions actions;
    uint32_t at, size;     /* its text */
};

struct constraints {
    struct constraint *first, *last;
};

struct column_definition {
    struct column_definition *next;
    const char *name, *type; /* the type as written, or "" */
    bool has_quoted_type;
    struct constraints constraints;
    uint32_t at;
};

enum trigger_time { TRIGGER_BEFORE, TRIGGER_AFTER, TRIGGER_INSTEAD };

/* ALTER_LAYOUT: RENAME, ADD COLUMN or DROP COLUMN. */
enum alter_kind { ALTER_LAYOUT, ALTER_SET_NOT_NULL, ALTER_DROP_NOT_NULL, ALTER_ADD_CONSTRAINT,
                  ALTER_DROP_CONSTRAINT, ALTER_REDEFINE_COLUMN, ALTER_SET_DEFAULT,
                  ALTER_DROP_DEFAULT, ALTER_TYPE, ALTER_DIALECT, ALTER_DIALECT_FORCE,
                  ALTER_DIALECT_DRY_RUN };

/* USING name(arguments), of a virtual table or an index; or ENGINE = name(arguments). */
struct method_spec {
    const char *name;
    bool is_engine;
    const char *const *args;
    unsigned arg_count;
    const char *keys_text, *where_text; /* of an index; where_text may be NULL */
    const char *operator_class;         /* after the last key; may be NULL */
};

/* What follows the columns of CREATE TABLE. */
struct table_options {
    bool without_rowid, strict, is_typed, has_engine;
    uint8_t engine;             /* sdb_engine */
    bool is_unchecked;
    struct method_spec *method; /* of a table engine */
};

/* Of CREATE VIEW and DROP VIEW. REFRESH MATERIALIZED VIEW is parsed as the latter. */
enum materialization { MATERIALIZED_NO, MATERIALIZED_CURRENT, MATERIALIZED_ON_DEMAND,
                       MATERIALIZED_REFRESH };

struct definition {
    const char *schema, *name, *on; /* on: the table of an index, or a trigger */
    const char *on_schema;
    int database;                   /* that `schema` means, or the rest; ddl.c finds it out */
    const char *old, *to;           /* ALTER: the column or constraint, or NULL; its new name */
    bool quoted;                    /* that was written in quotes */
    uint8_t alter;                  /* enum alter_kind */
    uint32_t constraint_at;         /* of the constraint, default or type that ALTER adds */
    struct expr *conversion;        /* ALTER COLUMN … TYPE … USING; may be NULL */
    bool unique, temporary;
    bool is_standard;               /* as of an expression */
    uint8_t materialization;        /* enum materialization */
    bool is_unnamed;                /* CREATE INDEX ON t: `name` was generated, and `at` is at ON */
    bool lenient;                   /* IF EXISTS, or IF NOT EXISTS */
    bool without_rowid, strict, is_typed;
    uint8_t engine;                 /* sdb_engine */
    bool is_unchecked;
    struct method_spec *method;     /* NULL: there is no USING, and no table engine */
    struct column_definition *columns;
    struct constraints constraints;
    struct items keys;              /* of an index; or a view's column names */
    struct expr *where;
    struct select *select;          /* a view's; or the rows of a new table */
    uint8_t time, event;            /* of a trigger: enum trigger_time, enum statement_kind */
    struct statement *steps;        /* what it does; `where` is its WHEN, `keys` are UPDATE OF */
    uint32_t at;                    /* where its text begins */
};

enum statement_kind {
    STATEMENT_NONE, /* nothing but blanks and comments */
    STATEMENT_SELECT,
    STATEMENT_INSERT, STATEMENT_UPDATE, STATEMENT_DELETE,
    STATEMENT_CREATE_TABLE, STATEMENT_CREATE_INDEX, STATEMENT_CREATE_VIEW,
    STATEMENT_CREATE_TRIGGER,
    STATEMENT_DROP_TABLE, STATEMENT_DROP_INDEX, STATEMENT_DROP_VIEW, STATEMENT_DROP_TRIGGER,
    STATEMENT_ALTER_TABLE, STATEMENT_ANALYZE,
    STATEMENT_REINDEX, STATEMENT_VACUUM, /* `select`: the file behind INTO; NULL: there is none */
    /* of no text: a table's rows against its indexes, without a column, with one computed */
    STATEMENT_VERIFY, STATEMENT_SHORTEN, STATEMENT_WIDEN,
    STATEMENT_BEGIN, STATEMENT_COMMIT, STATEMENT_ROLLBACK,
    STATEMENT_PREPARE, STATEMENT_COMMIT_PREPARED, STATEMENT_ROLLBACK_PREPARED,
    STATEMENT_SAVEPOINT, STATEMENT_RELEASE, STATEMENT_ROLLBACK_TO,
    STATEMENT_PRAGMA,
    STATEMENT_ATTACH, STATEMENT_DETACH, /* `select`: what is attached, and as what */
    STATEMENT_COPY
};

struct statement {
    struct statement *next; /* of a trigger's */
    uint8_t kind;       /* enum statement_kind */
    bool explain;
    bool analyze; /* it runs, and tells what that took */
    bool in_json; /* the plan */
    bool serializable, immediate; /* of BEGIN */
    /* Set by the resolver, for exec/taken_messages.h. */
    bool takes_messages, calls_writers; /* it calls a BUILTIN_TAKES function; a writing scalar */
    bool has_row_per_message;           /* its result is the messages of one call, in order */
    struct select *select;
    struct change *change;
    struct copy *copy;
    struct definition *definition;
    const char *schema, *name; /* of a savepoint, a pragma */
    struct expr *expr;         /* a pragma's argument */
    struct ignored_object *ignored; /* what the authorizer leaves out of ANALYZE or REINDEX */
};

#endif
