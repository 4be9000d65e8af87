/* SPDX-License-Identifier: Apache-2.0 */
/*
 * code.h: expressions that run.
 *
 * Idea: an expression becomes a tree of nodes, each of which computes its value for a whole batch
 * of rows in one loop: one row is a short batch, not another way to run. What a node computes lies
 * in `out`, row i's at out[i & mask]; a constant, a parameter or a column of a row outside has one
 * value for all of them (mask 0), and a column's node points to where the column lies.
 *
 *     a + 1 < ?1     column a: out = the batch's column, run = NULL
 *
 * A node runs for the rows it is told, rising numbers: the second half of an AND only for those
 * that the first leaves open, a branch of CASE only for those that take it.
 *
 * Invariants: I1 `out` is valid for the rows that it was run for, until the next batch.
 *   I2 what texts point to stays until then: it is the batch's, the expression's (eval.texts), or
 *   the statement's.
 * Costs: a call a node and batch, some 2 ns a row for numbers.
 */
#ifndef SDB_SQL_CODE_H
#define SDB_SQL_CODE_H

#include <sdb/kv.h>

#include "sql-lite-frontend/parse/ast.h"
#include "sql-lite-frontend/parse/sql_limit.h"

enum { ROWS = 128 }; /* of a batch, at most */
extern const uint16_t sdb__all_rows[ROWS]; /* 0, 1, 2 … */

/* What may end a statement early. */
struct watch {
    _Atomic bool interrupted;
    int (*progress)(void *context); /* NULL: nobody is told */
    void *context;
};

/* State that functions keep between rows, until the statement is reset. */
struct run_cache {
    void (*free)(struct run_cache *cache);
};

/* A statement while it runs: what all its parts share. */
struct run {
    struct sdb_sql *sql;
    sdb_txn *txns[DATABASES_MOST]; /* by database; NULL: there is none */
    const struct schema *schema;  /* its plan's: the connection may have read a newer one since */
    const sdb_allocator *allocator;
    const uint32_t *limits;       /* the connection's, by sdb_limit */
    struct value *params;         /* run_param_slots() of them */
    unsigned param_count;
    uint64_t memory, memory_most; /* bytes that operators hold, and may */
    uint64_t runs;                /* how often it was begun: what was found out before is void */
    uint64_t steps;               /* that recursions have begun */
    uint64_t step;                /* the innermost at work: what was made of another is void, too */
    bool reads_single_rows;       /* scans do not read ahead (api/stmt_read_ahead.h) */
    bool of_step;                 /* what is being made is made of such a step's rows */
    int64_t changes, total_changes, last_rowid;
    int64_t told;                 /* what changes() says: those of the last statement that ended */
    uint64_t *random;
    uint8_t broken;               /* enum conflict: what the constraint that failed asks for */
    uint64_t deadline_ns;         /* 0: none */
    int64_t now_ms;               /* since 1970, for functions of time; 0: not asked for yet */
    bool exact_like;              /* LIKE tells A from a */
    bool ignored;                 /* a trigger has said that the row is to be left alone */
    bool is_quick_check;          /* the integrity check that it runs is PRAGMA quick_check */
    struct watch *watch;
    bool measures;                /* EXPLAIN ANALYZE: each operator notes what it does */
    const struct quota *quota;    /* NULL: it may write as much as it likes */
    uint64_t work, morsel_work;   /* so far; and after which others help (parallel.h) */
    uint64_t rows_read;           /* by table and index scans on this thread, before any filter */
    uint64_t rows_tried;          /* rows from access methods, and candidate rows of joins */
    struct parallel *parallels;   /* those operators */
    bool drains;                  /* all rows of what is being asked will be read (op_read) */
    bool is_twin;                 /* it is one of those who help (twin.h) */
    struct run_cache *geo_cache;  /* of the ST_ functions; NULL: none yet */
    struct run_cache *call_cache; /* patterns and time zones (call_cache.h); NULL until first use */
    struct run_cache *json_cache; /* parsed texts (json_document.c); NULL until first use */
};

/* Each parameter has a plain value and a typed one (types/type_param.h). */
static inline unsigned run_param_slots(const struct run *run) { return 2 * run->param_count; }

/* Whether `value` is that of a parameter itself, not a copy or a result. */
static inline bool run_is_parameter(const struct run *run, const struct value *value)
{
    return (uintptr_t)value - (uintptr_t)run->params < run_param_slots(run) * sizeof *run->params;
}

/* For a copy of a run, which gets caches of its own. */
static inline void run_forget_caches(struct run *run)
{
    run->geo_cache = run->call_cache = run->json_cache = NULL;
}

static inline void run_free_caches(struct run *run)
{
    if (run->geo_cache) run->geo_cache->free(run->geo_cache);
    if (run->call_cache) run->call_cache->free(run->call_cache);
    if (run->json_cache) run->json_cache->free(run->json_cache);
    run_forget_caches(run);
}

/* Somebody has asked the statement to end, or its time is over. */
SDB_MUST_USE sdb_status sdb__run_stop(const struct run *run);

/* May it have a text or blob of that size? SDB_LIMIT: no. */
static inline sdb_status run_judge_size(const struct run *run, uint64_t size)
{
    return limit_judge(run->limits, SDB_LIMIT_VALUE_BYTES, size);
}

/* When something was made that is kept: see run.runs. Zeroed: it was not. */
struct since {
    uint64_t run, step;
    bool of_step;
};

static inline bool since_holds(const struct since *since, struct run *run)
{
    if (since->run != run->runs || (since->of_step && since->step != run->step)) return false;
    run->of_step |= since->of_step;
    return true;
}

/* Before it is made; what it answers goes to since_made. */
static inline bool since_begin(struct since *since, struct run *run)
{
    bool outer = run->of_step;

    since->run = 0;
    run->of_step = false;
    return outer;
}

static inline void since_made(struct since *since, struct run *run, bool outer)
{
    *since = (struct since){run->runs, run->step, run->of_step};
    run->of_step |= outer;
}

/* What the nodes of an operator's expressions share. */
struct eval {
    struct run *run;
    struct arena texts; /* made by them, until the next batch */
};

struct code;
typedef sdb_status (*code_fn)(struct code *code, struct eval *e, const uint16_t *rows,
                              unsigned count);

/* Leaves those of rows[0 … *count) of which a condition is true. */
typedef sdb_status (*filter_fn)(struct code *code, struct eval *e, uint16_t *rows,
                                unsigned *count);

struct code {
    code_fn run; /* NULL: the values are there */
    struct value *out;
    uint32_t mask;
    code_fn loop;                    /* of one that has the same value for all rows: run once */
    filter_fn filter;                /* NULL: it is run, and then looked at */
    uint8_t op, affinity, collation; /* of an operation: enum expr_op; what it compares with */
    bool constant;                   /* it has its value already, for good */
    bool settled;                    /* as a binding's */
    bool queries;                    /* there is a SELECT in it */
    unsigned arg_count;
    struct code **args;
    const void *data;
};

static inline const struct value *code_at(const struct code *code, unsigned row)
{
    return &code->out[row & code->mask];
}

/*
 * Has a value compared as a number if it can be: a text that is one becomes it. What a column of
 * numbers has as text is none.
 */
static inline sdb_status code_settle(const struct code *code, struct eval *e, struct value *v)
{
    if (v->type != VALUE_TEXT || code->settled) return SDB_OK;
    return sdb__value_apply(&e->texts, AFFINITY_NUMERIC, v);
}

static inline sdb_status code_run(struct code *code, struct eval *e, const uint16_t *rows,
                                  unsigned count)
{
    return code->run ? code->run(code, e, rows, count) : SDB_OK;
}

/* For expressions that need no row, or one: the value of row 0. */
SDB_MUST_USE static inline sdb_status sdb__code_value(struct code *code, struct eval *e,
                                                      const struct value **out)
{
    sdb_status status = code_run(code, e, sdb__all_rows, 1);

    if (status == SDB_OK) *out = code->out;
    return status;
}
/*
 * Keeps in `rows` those for which a condition is true; returns how many are left in *count.
 */
SDB_MUST_USE sdb_status sdb__code_filter(struct code *code, struct eval *e, uint16_t *rows,
                                         unsigned *count);
/* The same of several: each is tried on what those before it have left, if they have left any. */
SDB_MUST_USE static inline sdb_status codes_filter(struct code *const *codes, unsigned code_count,
                                                   struct eval *e, uint16_t *rows, unsigned *count)
{
    sdb_status status = SDB_OK;

    for (unsigned i = 0; i < code_count && *count && status == SDB_OK; i++)
        status = sdb__code_filter(codes[i], e, rows, count);
    return status;
}

/* ---- where columns come from -------------------------------------------------------------- */

/* A column of a batch: which one it is in the statement. */
struct binding {
    int source, column;
    struct value *values; /* ROWS of them, or one */
    uint32_t mask;
    bool settled; /* a table's column: a text is there because it could not be made a number */
};

/*
 * The present row of something outside: a join's left side, or the query around. Each column that
 * is needed of it has a cell, into which its value goes when that row changes.
 */
struct cell {
    struct cell *next;
    int source, column;
    const struct binding *from; /* of the row outside */
    const struct binding *binding; /* to `value` */
    struct value value, last;   /* last: what it had when something was found out by it */
};

struct scope;
struct cells {
    struct cell *first;
    const struct scope *outside;
    struct arena kept; /* what `last` of the cells points to */
    bool runs_once; /* its query will need none, so it gains nothing by keeping rows */
};

/* Where an expression's columns are looked for: in a batch, then in the rows outside. */
struct scope {
    const struct binding *bindings;
    unsigned count;
    struct cells *cells; /* NULL: there is nothing outside */
};

/* Takes over the values of row `row` outside. */
static inline void cells_set(struct cells *cells, unsigned row)
{
    for (struct cell *c = cells->first; c; c = c->next)
        c->value = c->from->values[row & c->from->mask];
}

/* Are they what they were when this was asked last? */
SDB_MUST_USE sdb_status sdb__cells_same(struct cells *cells, struct run *run, bool *out_same);
void sdb__cells_forget(struct cells *cells);

/* ---- making it ---------------------------------------------------------------------------- */

struct planner;

/* The loops of sdb__compile, by kind. */
code_fn sdb__eval_binary(enum expr_op op);
/* The same as a condition; NULL: it has no loop of its own for that. */
filter_fn sdb__eval_filter(enum expr_op op);
/* The same for an EXPR_BINARY, in its dialect. */
code_fn sdb__eval_operator(const struct expr *x);
code_fn sdb__eval_unary(enum expr_op op);
sdb_status sdb__eval_and(struct code *code, struct eval *e, const uint16_t *rows, unsigned count);
sdb_status sdb__eval_or(struct code *code, struct eval *e, const uint16_t *rows, unsigned count);
sdb_status sdb__filter_and(struct code *code, struct eval *e, uint16_t *rows, unsigned *count);
sdb_status sdb__filter_or(struct code *code, struct eval *e, uint16_t *rows, unsigned *count);
sdb_status sdb__eval_case(struct code *code, struct eval *e, const uint16_t *rows, unsigned count);
sdb_status sdb__eval_coalesce(struct code *code, struct eval *e, const uint16_t *rows,
                              unsigned count);
sdb_status sdb__eval_cast(struct code *code, struct eval *e, const uint16_t *rows, unsigned count);
sdb_status sdb__eval_in(struct code *code, struct eval *e, const uint16_t *rows, unsigned count);
sdb_status sdb__eval_call(struct code *code, struct eval *e, const uint16_t *rows, unsigned count);

/* Has both sides of a comparison become what its affinity asks for. */
SDB_MUST_USE sdb_status sdb__eval_convert(struct eval *e, enum affinity affinity, struct value *a,
                                          struct value *b);

#endif
