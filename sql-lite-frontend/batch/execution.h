/* SPDX-License-Identifier: Apache-2.0 */
/*
 * execution.h: one run of a typed query.
 *
 * A pipeline scans one relation and passes each batch through join steps. Every relation but one is
 * first loaded into a table, by a pipeline without steps. The remaining one, the driver, then
 * probes those tables. A relation that does not fit into memory is spilled (spilled_rows.h).
 *
 * A batch holds no values, only row numbers: a column is decoded or gathered when a node needs it.
 * Each thread has a worker with all the state that changes. Everything is allocated from one memory
 * pool and freed with it, so error paths free nothing.
 */
#ifndef SDB_SQL_BATCH_EXECUTION_H
#define SDB_SQL_BATCH_EXECUTION_H

#include <stdatomic.h>
#include <sdb/sync.h>

#include "engine/base/status.h"
#include "engine/batch/join_index.h"
#include "engine/batch/memory_pool.h"
#include "engine/batch/value_interner.h"
#include "engine/batch/vector_table.h"
#include "sql-lite-frontend/exec/twin.h"
#include "sql-lite-frontend/batch/typed_query.h"

enum { WORKERS_MAX = STREAM_SEATS_MAX, JOIN_KEYS_MAX = 8, TABLE_MORSEL_ROWS = 16 * VECTOR_ROWS };

/* The rows of a loaded relation, indexed by one key or by a hash of several. */
struct build_side {
    struct build_side *next;
    struct join_key keys[JOIN_KEYS_MAX];
    unsigned key_count;
    struct join_index index;
    const uint32_t *rows; /* of its entries; NULL: entry i is row i */
    uint8_t key_class;    /* enum key_class */
};

/* A relation during a run. */
struct input {
    const struct relation *relation;
    const struct vector_source *source;
    struct vector_request request;
    struct vector_scan_info info;
    uint64_t unsized_rows; /* plus 1, of a stream that cannot be sampled; info.rows is 0 then */
    struct opened *opened;
    void *scan;
    bool is_loaded;
    struct vector_table table;
    struct spilled_rows *spilled; /* not NULL: it has been read, and did not fit into a table */
    struct build_side *builds;
    struct key_filter *key_filters;
    struct vector_dictionary row_codes; /* if it has an id, row numbers stand for GROUP BY keys */
    double estimate; /* rows that pass its filters; negative: unknown */
};

static inline uint64_t input_rows(const struct input *input)
{
    return input->is_loaded ? input->table.rows : input->info.rows + input->unsized_rows;
}

struct node_list {
    const struct node **items;
    unsigned count;
};

struct join_step {
    unsigned relation;
    uint8_t role; /* enum role */
    bool expands; /* a row may match several, so the result is a new batch */
    uint64_t earlier; /* the relations that are joined before it */
    struct join_key probes[JOIN_KEYS_MAX];
    const struct build_side *build; /* of a spilled relation, only its keys are set */
    const struct range_index *ranges; /* not NULL: it finds the candidates, in place of `build` */
    const struct node *asof;          /* as in struct relation; otherwise NULL */
    struct spilled_rows *spilled;   /* the partitions of such a relation; otherwise NULL */
    struct node_list equalities; /* needed only if equal keys do not prove them */
    struct node_list residuals;  /* further conditions of a match */
    struct node_list filters;    /* of its result */
};

struct worker;

struct pipeline {
    struct execution *execution;
    unsigned relation;
    struct spilled_rows *spilled; /* not NULL: it scans these rows instead of the relation */
    uint64_t morsel_count;
    struct join_step *steps;
    unsigned step_count;
    /* Takes the worker's current batch. */
    sdb_status (*sink)(struct worker *w);
};

struct batch {
    struct selection selection;
    /*
     * By relation and position: a row of its table, or a position in the batch of its source. NULL
     * for the source's own batch.
     */
    uint32_t *rows[RELATIONS_MAX];
    uint16_t room[2][VECTOR_ROWS]; /* the selection is in one, and a filter writes the other */
};

/* A condition or key filter of a scan, and how well it has worked. */
struct scan_filter {
    const struct node *node;
    const struct key_filter *key;
    uint64_t tried, passed, work;
    bool is_off;
};

/* The results of a node, by the code of its input: see vector_memo.c. */
struct memo {
    uint64_t dictionary_id;
    uint64_t window; /* the integer that has code 0 */
    uint32_t code_count;
    uint8_t *states;
    int64_t *words;
    struct vector form; /* VECTOR_DICTIONARY: `words` are interned. VECTOR_MIXED: not decided. */
    bool has_nulls, has_other_than_text;
    struct value_interner interner;
    struct vector_dictionary published; /* the first entries of the interner */
    uint64_t waiting_rows;              /* that needed later entries */
    uint64_t rows, misses;
};

/* A worker's room for one node. */
struct node_state {
    bool is_filled, is_converted; /* of a constant: `buffer` and `reals` hold it */
    bool is_exact;
    struct vector constant, packed; /* the second as coded text in `spare`, unless VECTOR_MIXED */
    struct vector_buffer *spare;
    struct memo memo;
    struct json_lookup *json; /* of vector_json.c; NULL: not prepared yet */
    struct vector *args;
    struct code *leaves, **leaf_pointers;
    /* What a comparison with constants accepts in vectors of the form of `bound`. */
    struct vector bound;
    struct int_range range;
    int64_t *list;
    unsigned list_count;
    /* Of CASE and coalesce(). */
    struct selection *chosen;
    bool needs_guard; /* skipping it has failed */
    struct vector_dictionary labels;
    uint16_t rows[3][VECTOR_ROWS];
    uint8_t is_int[VECTOR_ROWS];
    union {
        double reals[VECTOR_ROWS]; /* the node's result, converted for its user */
        int64_t ints[VECTOR_ROWS];
        uint32_t codes[VECTOR_ROWS];
    };
    struct vector_buffer buffer;
};

struct source_column {
    uint64_t batch_number; /* for which `vector` was read */
    struct vector vector;
    struct vector_buffer *buffer;
};

struct worker {
    struct execution *execution;
    struct twin *twin; /* NULL: it is the connection's thread */
    struct eval eval;
    struct arena arena;
    struct node_state **states;    /* by node; NULL: not needed yet */
    struct source_column *columns; /* by slot */
    uint64_t work;                 /* a measure of the time spent in filters */
    bool is_in_memo;               /* only the first row of each distinct input is computed */
    bool has_rejected_value;       /* the last error is that of a built-in function or a constant */
    const struct deferred_error *error; /* it follows the current batch; may be NULL */
    struct vector_keys keys;
    int64_t combined_keys[VECTOR_ROWS];
    /* The current pipeline. */
    const struct pipeline *pipeline;
    void *reader; /* NULL: it scans a table or spilled rows */
    struct spilled_scan *spilled; /* NULL: it does not scan those */
    uint64_t morsel, batch_number, table_row, scanned_rows, passed_rows;
    struct scan_filter *filters;
    unsigned filter_count;
    struct batch scanned, *batch;
    struct step_state *steps;
    struct vector *vectors; /* room for what a sink reads */
    struct table_builder *builder;
    struct worker_groups *groups;
    struct vector *surrogates; /* by GROUP BY key; NULL: there are none */
    struct worker_sets *sets; /* NULL: it has added no rows to grouping sets */
};

struct execution {
    struct typed_query *query;
    struct run *run;
    struct memory_pool pool;
    struct arena arena;
    uint64_t counted; /* in run->memory */
    struct input inputs[RELATIONS_MAX];
    struct worker *workers[WORKERS_MAX];
    unsigned worker_count;
    unsigned reader_count;          /* the first so many workers are readers of the result */
    sdb_workers *threads;           /* the pool; NULL until a pipeline is shared */
    struct table_builder *builders; /* by worker */
    struct spilled_rows *spills;    /* a list of all that were created */
    atomic_bool *is_deferred;       /* by node: an early check of that condition has failed */
    uint64_t chunk_bytes;           /* reserved for the workers' chunks of a spilled relation */
    bool can_spill;
    bool is_shared;                 /* several threads are running a pipeline */
    bool is_empty;                  /* a relation that every result needs has no rows */
    bool is_streaming;              /* it needs no more memory that grows with the data */
    bool may_stop_early;            /* there is a LIMIT above */
    struct grouper *grouper;        /* NULL: it does not aggregate */
    struct pipeline main;
};

/* Zeroed memory; NULL if there is none. Only for the connection's thread. */
static inline void *execution_alloc(struct execution *e, size_t count, size_t size)
{
    void *memory = sdb__arena_alloc(&e->arena, count * size + 1);

    return memory ? memset(memory, 0, count * size) : NULL;
}

/* ---- vector_eval.c ------------------------------------------------------------------------ */

SDB_MUST_USE sdb_status sdb__vector_new_state(struct worker *w, const struct node *node);

static inline sdb_status need_state(struct worker *w, const struct node *node)
{
    return w->states[node->id] ? SDB_OK : sdb__vector_new_state(w, node);
}

/*
 * Computes a node for positions of w->batch, of which there is at least one. *out is valid until
 * the node is computed again, the batch changes, or w->eval.texts is reset.
 */
SDB_MUST_USE sdb_status sdb__vector_eval(struct worker *w, const struct node *node,
                                         struct selection s, struct vector *out);
/* Computes the arguments into the node's state; then runs the row executor's loop on them. */
SDB_MUST_USE sdb_status sdb__vector_eval_args(struct worker *w, const struct node *node,
                                              struct selection s);
SDB_MUST_USE sdb_status sdb__vector_eval_tagged(struct worker *w, const struct node *node,
                                                struct selection s, struct vector *out);
/* The numbers of an argument as doubles. NULL: it has other values, or inexact integers. */
const double *sdb__vector_arg_reals(struct worker *w, const struct node *node, unsigned arg,
                                    struct selection s);

/* ---- vector_choice.c ---------------------------------------------------------------------- */

SDB_MUST_USE sdb_status sdb__vector_eval_choice(struct worker *w, const struct node *node,
                                                struct selection s, struct vector *out);

/* ---- vector_compare.c --------------------------------------------------------------------- */

/* The orderings that make a NODE_COMPARE true. */
unsigned sdb__vector_accepted(const struct node *comparison);
/* These are sdb__vector_filter for NODE_COMPARE, NODE_RANGE and NODE_IN. */
SDB_MUST_USE sdb_status sdb__vector_filter_comparison(struct worker *w, const struct node *node,
                                                      bool wanted, struct selection *s,
                                                      uint16_t *room);
SDB_MUST_USE sdb_status sdb__vector_filter_range(struct worker *w, const struct node *node,
                                                 bool wanted, struct selection *s, uint16_t *room);
SDB_MUST_USE sdb_status sdb__vector_filter_in(struct worker *w, const struct node *node,
                                              bool wanted, struct selection *s, uint16_t *room);
/* Whether a value that is not NULL is in the list of a NODE_IN. */
SDB_MUST_USE sdb_status sdb__vector_is_listed(struct worker *w, const struct node *node,
                                              struct value value, bool *out_found);

/* ---- vector_filter.c ---------------------------------------------------------------------- */

/*
 * Keeps the positions of *s at which a node is true, or false, as `wanted` says. They are written
 * to `room`, which may be s->rows unless *s is the selection of the source's batch.
 */
SDB_MUST_USE sdb_status sdb__vector_filter(struct worker *w, const struct node *node, bool wanted,
                                           struct selection *s, uint16_t *room);
/* The positions of `all` that are not in its subset `some`. `room` may be all.rows. */
struct selection sdb__selection_minus(struct selection all, struct selection some, uint16_t *room);
/* The same for a vector of truth values. */
void sdb__vector_filter_truth(const struct vector *v, bool wanted, struct selection *s,
                              uint16_t *room);

/* ---- batch/deferred_errors.c ---------------------------------------------------------------- */

struct deferred_error {
    sdb_status status;
    char message[];
};

/* Whether an expression may have failed because of a value, and not of I/O, memory or a timeout. */
static inline bool status_rejects_value(sdb_status status)
{
    return status == SDB_INVALID || status == SDB_LIMIT;
}

static inline bool is_deferred(const struct execution *e, const struct node *condition)
{
    return atomic_load_explicit(&e->is_deferred[condition->id], memory_order_relaxed);
}

/* Copies such a failure, with the thread's current message. */
SDB_MUST_USE sdb_status sdb__defer_error(struct arena *arena, sdb_status status,
                                         const struct deferred_error **out);
SDB_MUST_USE sdb_status sdb__raise_deferred(struct worker *w, const struct deferred_error *error);
/* sdb__vector_filter for a condition, which keeps all rows if it defers an error. */
SDB_MUST_USE sdb_status sdb__vector_filter_early(struct worker *w, const struct node *node,
                                                 struct selection *s, uint16_t *room);
/* Narrows a batch of the main pipeline after its last step. It may set w->error. */
SDB_MUST_USE sdb_status sdb__vector_final_checks(struct worker *w);

/* ---- vector_memo.c ------------------------------------------------------------------------ */

SDB_MUST_USE sdb_status sdb__vector_memo_eval(struct worker *w, const struct node *node,
                                              struct selection s, struct vector *out);
/* Computes a node from its computed arguments: by its kernel, by the cache, or row by row. */
SDB_MUST_USE sdb_status sdb__vector_memo_call(struct worker *w, const struct node *node,
                                              struct selection s, struct vector *out);
SDB_MUST_USE sdb_status sdb__vector_memo_filter(struct worker *w, const struct node *node,
                                                bool wanted, struct selection *s, uint16_t *room);

/* ---- vector_row.c ------------------------------------------------------------------------- */

SDB_MUST_USE sdb_status sdb__vector_eval_row(struct worker *w, const struct node *node,
                                             struct selection s, struct vector *out);

/* ---- vector_like.c ------------------------------------------------------------------------ */

/* Sets node->pattern, or leaves it NULL. */
SDB_MUST_USE sdb_status sdb__like_prepare(struct execution *e, struct node *node);
bool sdb__like_matches(const struct like_pattern *pattern, const uint8_t *text, size_t size);

/* ---- vector_constants.c ------------------------------------------------------------------- */

/* Computes the constants of a run, and what depends on them. */
SDB_MUST_USE sdb_status sdb__vector_bind_constants(struct execution *e);
/* Gives a request the simple comparisons among the filters of a relation's scan. */
SDB_MUST_USE sdb_status sdb__vector_list_hints(struct execution *e, unsigned relation,
                                               struct vector_request *request);
/* False: the zone maps show that no row of the morsel passes the scan's filters. */
bool sdb__vector_morsel_may_match(const struct execution *e, unsigned relation, uint64_t morsel);

/* ---- vector_scan.c ------------------------------------------------------------------------ */

SDB_MUST_USE sdb_status sdb__vector_open_input(struct execution *e, unsigned relation);
void sdb__vector_close_input(struct execution *e, unsigned relation);
/* Sets a worker up for the scan of its pipeline. */
SDB_MUST_USE sdb_status sdb__vector_begin_scan(struct worker *w);
void sdb__vector_end_scan(struct worker *w);
/* SDB_END: the morsel has no rows of interest. */
SDB_MUST_USE sdb_status sdb__vector_seek(struct worker *w, uint64_t morsel);
/* Makes the morsel's next rows the current batch, filtered and perhaps empty. SDB_END. */
SDB_MUST_USE sdb_status sdb__vector_scan_next(struct worker *w);
/* Narrows the current batch by sdb__vector_filter_early. */
SDB_MUST_USE sdb_status sdb__vector_narrow(struct worker *w, const struct node *node);

static inline uint16_t *batch_room(struct batch *batch)
{
    return batch->room[batch->selection.rows == batch->room[0]];
}

/* ---- vector_join.c ------------------------------------------------------------------------ */

/* Finds or builds the index of a loaded relation. */
SDB_MUST_USE sdb_status sdb__vector_build_side(struct execution *e, unsigned relation,
                                               const struct join_key *keys, unsigned count,
                                               struct build_side **out);
/* Indexes a loaded relation by the keys of its search. */
SDB_MUST_USE sdb_status sdb__vector_build_ranges(struct execution *e, unsigned relation,
                                                 const struct range_index **out);
/* Computes the keys of the current batch into w->keys. */
SDB_MUST_USE sdb_status sdb__vector_batch_keys(struct worker *w, const struct join_key *keys,
                                               unsigned count);
SDB_MUST_USE sdb_status sdb__vector_begin_steps(struct worker *w);
/* Makes the pipeline's next rows of the morsel the current batch, which is not empty. SDB_END. */
SDB_MUST_USE sdb_status sdb__vector_next(struct worker *w);

/* ---- vector_workers.c --------------------------------------------------------------------- */

/* Creates the worker of the connection's thread. */
SDB_MUST_USE sdb_status sdb__vector_first_worker(struct execution *e);
/* Creates a worker for another thread. SDB_END: the transactions cannot be copied. */
SDB_MUST_USE sdb_status sdb__vector_add_helper(struct execution *e);
/* Whether several threads could run a pipeline. */
bool sdb__vector_may_share(const struct pipeline *p);
/* Ends the other workers' transactions. Their memory stays. */
void sdb__vector_end_workers(struct execution *e);
struct pipeline sdb__vector_pipeline(struct execution *e, unsigned relation);
/* An estimate of the rows that it reads. */
uint64_t sdb__vector_pipeline_rows(const struct pipeline *p);
SDB_MUST_USE sdb_status sdb__vector_begin_pipeline(struct worker *w, const struct pipeline *p);
/* Passes all batches to p->sink, on several threads if that is possible and worthwhile. */
SDB_MUST_USE sdb_status sdb__vector_run(struct pipeline *p);
/* Fails if the statement is cancelled or out of time, or another worker has failed. */
SDB_MUST_USE sdb_status sdb__vector_check(struct worker *w);
/* Adds the pool's memory to the statement's, and sets the pool's limit from what is left. */
void sdb__vector_count_memory(struct execution *e);
/* Counts the memory, and returns how much of the statement's budget is left. */
uint64_t sdb__vector_memory_left(struct execution *e);
/* The status for a failed allocation from a pool: SDB_NOMEM or SDB_LIMIT. */
sdb_status sdb__vector_memory_failure(const struct run *run, struct memory_pool *pool);

/* ---- vector_order.c ----------------------------------------------------------------------- */

/* Loads or spills all relations but the driver, and sets up e->main. */
SDB_MUST_USE sdb_status sdb__vector_prepare_joins(struct execution *e);

/* ---- vector_aggregate.c ------------------------------------------------------------------- */

/* Runs e->main, closes the inputs, and returns the groups in no particular order. */
SDB_MUST_USE sdb_status sdb__vector_aggregate(struct execution *e, struct vector_stream *out);

#endif
