/* SPDX-License-Identifier: Apache-2.0 */
/*
 * op.h: the parts of a plan. Each gives batches of rows, made of those of the parts below it.
 *
 * Idea: whoever wants rows asks for a batch; one that is asked for one row reads one. What depends
 *   on a row outside (the right side of a join, a query within an expression) is opened again for
 *   each of them, after its cells (code.h) have got the row's values.
 * Invariants: I1 a batch is valid until the next is asked for, or the part is opened or closed.
 *   I2 a part may be opened whatever it was doing: it begins anew. I3 closing may be done twice.
 * Costs: memory for ROWS values a column, made with the plan.
 */
#ifndef SDB_SQL_OP_H
#define SDB_SQL_OP_H

#include <stdatomic.h>

#include "sql-lite-frontend/expr/code.h"
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/exec/keyset.h"
#include "sql-lite-frontend/schema/schema.h"

struct op;
struct sql_text;
struct twin;
struct vector_stream;

/* The one in which a table is read and written, with its indexes. */
static inline sdb_txn *table_txn(const struct run *run, const struct table *table)
{
    return run->txns[table->database];
}

struct op_kind {
    const char *name;
    sdb_status (*open)(struct op *op);
    /* Rows, at least one; END. `want`: how many may be needed soon, at least 1. */
    sdb_status (*next)(struct op *op, unsigned want);
    void (*close)(struct op *op);
    /* For EXPLAIN; NULL: it is nothing to speak of. */
    void (*describe)(const struct op *op, struct sql_text *to);
    /* The same once more, for another thread (twin.h); NULL: there can be none. */
    struct op *(*twin)(const struct op *op, struct twin *t);
    /* Optional. Right after `open`, passes up to *rows rows unread, and subtracts those. */
    sdb_status (*skip)(struct op *op, int64_t *rows);
    /* Optional, in place of `open`: its rows as vectors (batch/vector_stream.h). */
    sdb_status (*open_stream)(struct op *op, struct vector_stream *out);
};

/* Operators that EXPLAIN puts under a line of their own: a query within another. */
struct group {
    struct group *within;
    const char *text;
    unsigned line; /* from 1; 0: it has none yet */
    bool is_hidden; /* only its own line is shown (use_guard.h) */
};

/* What EXPLAIN ANALYZE tells of an operator, with those below it. */
struct measures {
    uint64_t opened, rows, ns, pages;
};

struct op {
    const struct op_kind *kind;
    struct op *made;          /* the one that was made before it */
    struct group *group;      /* NULL: the statement itself */
    struct measures measures;
    struct eval eval;
    struct binding *bindings; /* its columns */
    unsigned width;
    unsigned count;           /* rows in the batch */
    bool stable;              /* what texts point to stays until it is closed */
    bool single;              /* it gives one row at most, each time that it is opened */
    /*
     * It is a lookup by a unique key, a row of VALUES, or made only of such. It need not be asked
     * again after its row, whose values stay valid until it is opened again or closed.
     */
    bool is_lookup;
    double rows;              /* about, each time that it is opened */
    uint64_t most;            /* that will be asked for, from open on; 0: any number */
};

/* Opens an operator, or has it give rows (want > 0), and notes what that took. */
SDB_MUST_USE sdb_status sdb__op_measure(struct op *op, unsigned want);

static inline sdb_status op_open(struct op *op)
{
    return op->eval.run->measures ? sdb__op_measure(op, 0) : op->kind->open(op);
}

/* sdb__run_stop, where that can be, which costs next to nothing. */
static inline sdb_status run_check(const struct run *run)
{
    return run->deadline_ns || run->watch->progress ||
                   atomic_load_explicit(&run->watch->interrupted, memory_order_relaxed)
               ? sdb__run_stop(run) : SDB_OK;
}

static inline sdb_status op_next(struct op *op, unsigned want)
{
    const struct run *run = op->eval.run;
    sdb_status status = run_check(run);

    if (status != SDB_OK) return status;
    want = want < ROWS ? want : ROWS;
    return run->measures ? sdb__op_measure(op, want) : op->kind->next(op, want);
}

/*
 * op_next for an operator that decides how many rows are read below it, and does not only hand on
 * what its own reader wants. `drains`: it will read all of them; if not, it may stop at any.
 */
static inline sdb_status op_read(struct op *op, unsigned want, bool drains)
{
    struct run *run = op->eval.run;
    bool outer = run->drains;
    sdb_status status;

    run->drains = drains;
    status = op_next(op, want);
    run->drains = outer;
    return status;
}

static inline sdb_status op_drain(struct op *op) { return op_read(op, ROWS, true); }

static inline void op_close(struct op *op) { op->kind->close(op); }
/* Closes one that holds nothing. */
void sdb__op_nothing(struct op *op);

/* ---- rows that are kept ------------------------------------------------------------------- */

/* Rows in memory, with what their texts point to. Counts towards the statement's memory. */
struct rowset {
    struct arena arena;
    struct value **rows; /* each of `width` values */
    size_t count, capacity;
    unsigned width;
    uint64_t counted;    /* bytes told to the run */
};

void sdb__rowset_init(struct rowset *set, struct run *run, unsigned width);
/* Copies row `row` of a batch in. SDB_LIMIT: the statement needs more memory than it may. */
SDB_MUST_USE sdb_status sdb__rowset_add(struct rowset *set, struct run *run,
                                        const struct binding *bindings, unsigned row);
/* The same with a row of another set of that width. */
SDB_MUST_USE sdb_status sdb__rowset_copy(struct rowset *set, struct run *run,
                                         const struct value *row);
void sdb__rowset_done(struct rowset *set, struct run *run);
/* Forgets the rows, and keeps a little room for the next ones. */
static inline void rowset_empty(struct rowset *set)
{
    sdb__arena_reset(&set->arena);
    set->count = 0;
}

/* Says how much memory is held; SDB_LIMIT if it is too much. */
SDB_MUST_USE sdb_status sdb__run_hold(struct run *run, uint64_t *counted, uint64_t bytes);
SDB_MUST_USE sdb_status sdb__run_fail_memory(const struct run *run);

/* The first `width` columns of a row of a batch, as a key. */
SDB_MUST_USE sdb_status sdb__row_key(struct buffer *key, const struct op *from, unsigned width,
                                     const uint8_t *collations, unsigned row);

/* ---- making them -------------------------------------------------------------------------- */

/* A value normally takes the affinity of its key part. That of an untyped column does not. */
enum { UNCONVERTED_LOWER = 1 << 29, UNCONVERTED_UPPER = 1 << 30 };

/* How rows of a table are found. */
struct path {
    struct index *index;       /* NULL: by the table's own key */
    unsigned skipped;          /* the first parts of the key may be anything; */
    struct code **equal;       /* the next ones are these */
    unsigned equal_count;
    uint32_t is;               /* of those, a bit each: what is nothing is looked for, too */
    uint32_t unconverted;      /* a bit for each that is searched as it is, and UNCONVERTED_… */
    struct code *lower, *upper; /* of the part behind them; NULL: open */
    const struct pattern *pattern; /* which that part matches; NULL: none is known */
    /* Not 0: the bounds apply to what that part converts to (enum spelling, spelled_keys.h). */
    uint8_t converts;
    bool is_converted_equal;   /* it must equal `lower` */
    struct later_part *later;  /* then equations on the next parts (ops/scan.h), or NULL */
    bool lower_included, upper_included, backwards;
    bool not_null;             /* that part is something, though it may have no bounds */
    bool one;                  /* it leads to one row at most */
    bool covers;               /* the index has all that is wanted */
    unsigned distinct;         /* not 0: return one row for each prefix of this many key parts */
};

/* Do its keys lie apart? */
static inline bool path_jumps(const struct path *path)
{
    return path->skipped || path->pattern || path->distinct || path->converts;
}

/* A trigger that is being planned, and the one whose step fires it. */
struct firing {
    const struct firing *outer;
    const struct trigger *trigger;
};

/* What decides whether a failed statement runs again with a plainer plan (api/stmt_retry.c). */
struct retry {
    bool is_second_plan;      /* the first has failed, so this one avoids vectors */
    bool holds_rows;          /* a second plan may need less memory than this one */
    bool computes_ahead;      /* or may not compute a value that fails in this one */
    bool reads_pipe;          /* a second plan would find it empty */
    bool is_impossible;       /* what is planned may run too late for a second plan, or has none */
};

enum { SIZED_MOST = 16 };

struct planner {
    struct parse *p;      /* the statement's arena, and where mistakes go */
    struct sized {
        struct table *table;
        uint64_t rows;
    } sized[SIZED_MOST];  /* tables that are read, and how large they were when that was planned */
    unsigned sized_count;
    struct planned_pattern *patterns; /* that an index was looked at for */
    struct key_probe *probes;         /* key ranges whose sizes the plan assumes (key_probe.c) */
    const struct select *limited;     /* the caller of sdb__plan_from applies this one's LIMIT */
    const struct outlined *outlined;  /* tables whose large values are not read (row_outline.h) */
    struct method_choice *method_choices; /* answers of access methods (plan_method.c) */
    const struct schema *schema;
    struct run *run;
    struct op *ops;       /* all that were made, the last first */
    struct subquery *subqueries;
    int next_source;
    const struct firing *firing, *planned; /* triggers: that lead here; all, once each */
    struct group *group;  /* what is made belongs to it */
    unsigned groups;      /* that there are */
    double runs;          /* how often a query within is run, about; 0: nobody knows */
    bool live;            /* what is planned runs while the statement changes rows, and sees them */
    bool has_sqlite_order; /* the statement or trigger being planned is in SQLite's dialect */
    struct retry retry;
    bool is_in_step;      /* what is planned runs in each step of a recursion */
    bool runs_often;      /* without `runs`: probably more than RUNS_FEW times */
    bool uses_counters;   /* one of the next, or an action, may use AUTOINCREMENT */
    struct changer *changers; /* of the statement and its triggers, the last one first */
};

/* What is planned from here on stands under a line of its own, until it is ended. May be NULL. */
struct group *sdb__group_begin(struct planner *planner, const char *what, const char *name);
void sdb__group_end(struct planner *planner, struct group *group);

/* Zeroed memory that lives as long as the plan; NULL: there is none, and planner->p knows. */
void *sdb__plan_alloc(struct planner *planner, size_t count, size_t size);
/* An operator of `size` bytes with `width` columns, whose values it has room for if `own`. */
void *sdb__op_new(struct planner *planner, const struct op_kind *kind, size_t size,
                  unsigned width, bool own);
/* Its rows are those of its child, where they are, or some of them. */
void sdb__op_pass(struct op *op, const struct op *child);
/* Its columns from number `from` on are those of a side of a join. */
void sdb__op_side(struct op *op, unsigned from, const struct op *side);
/* Names its columns 0, 1 and so on of a source. Returns `op`, which may be NULL. */
struct op *sdb__op_as_source(struct op *op, int source);
/* Its columns are the first ones of its child, copied. */
void sdb__op_name(struct op *op, const struct op *child);
/* Its first columns have the child's batch, copied. */
void sdb__op_copy(struct op *op, const struct op *child);
/* Ends what all of them are doing; and frees what they have. */
void sdb__ops_close(struct op *ops);
void sdb__ops_done(struct op *ops);

/* Does a column before number `i` lie at the same place? */
static inline bool op_is_twice(const struct op *op, unsigned i)
{
    for (unsigned k = 0; k < i; k++)
        if (op->bindings[k].values == op->bindings[i].values) return true;
    return false;
}

/* Keeps rows[0 … count) of the batch. */
void sdb__op_pack(struct op *op, const uint16_t *rows, unsigned count);

/* One row without columns. */
struct op *sdb__op_one(struct planner *planner);
/* Conditions; those that no row matters to are in `once`. */
struct op *sdb__op_filter(struct planner *planner, struct op *child, struct code **filters,
                          unsigned count, struct code **once, unsigned once_count);
struct op *sdb__op_project(struct planner *planner, struct op *child, struct code **codes,
                           unsigned count);
/* The same, but computes each row only when it is asked for. */
struct op *sdb__op_project_singly(struct planner *planner, struct op *child, struct code **codes,
                                  unsigned count);
/* `skips` false: the rows before the offset are given, too. */
struct op *sdb__op_limit(struct planner *planner, struct op *child, struct code *count,
                         struct code *offset, bool skips);

/* What ORDER BY says of a column. */
struct order {
    unsigned column;
    uint8_t collation;
    bool descending, nulls_last, nulls_first;
};

/* An aggregate to be computed. */
struct aggregate {
    const struct function *function;
    struct code **args, *filter;
    unsigned arg_count;
    uint8_t collation;
    bool distinct;
    bool has_key; /* DISTINCT compares only the first argument, a key of the others */
    /* f(x ORDER BY y): y stands behind the arguments (ordered_call.h) */
    unsigned order_count;
    const struct order *orders;
};
/*
 * How rows are grouped. The columns of the outcome are the keys, then the aggregates, then bare
 * ones, which have what one row of the group has: the one that a single min or max is of, otherwise
 * the first.
 */
struct grouping {
    struct code **keys, **bare;
    uint8_t *collations; /* of the keys */
    struct aggregate *aggregates;
    unsigned key_count, count, bare_count;
    bool streams;        /* rows come in the order of their keys */
    const bool *sets;    /* as in struct select; then the last key is the number of a set */
    unsigned set_count;
    bool holds_all;      /* all groups stay in memory, so their rows need not be adjacent */
};

/* ---- plans -------------------------------------------------------------------------------- */

/*
 * The key part at position `at` of an index entry, or of the table's key if `index` is NULL. The
 * row's key follows an index's own parts. Returns NULL for the rowid.
 */
static inline const struct part *key_part_at(const struct table *table, const struct index *index,
                                             unsigned at)
{
    if (index && at < index->count) return &index->parts[at];
    return table->without_rowid ? &table->key[at - (index ? index->count : 0)] : NULL;
}

/* A code that computes nothing, and has the values of a column. NULL: planning has failed. */
struct code *sdb__code_of_column(struct planner *planner, const struct binding *column);

/* The outer columns that a code with `queries` reads. */
const struct cells *sdb__subquery_cells(const struct code *code);
/* Whether it runs again for the same outer values, as one that calls random() does. */
bool sdb__subquery_is_live(const struct code *code);
/* Has `x`, the next column of a SELECT that stands for a row, be computed with code `before`. */
SDB_MUST_USE sdb_status sdb__compile_beside(struct planner *planner, const struct expr *x,
                                            const struct code *before, struct code **out);
void sdb__subqueries_close(struct subquery *list, struct run *run);

#endif
