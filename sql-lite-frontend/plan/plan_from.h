/* SPDX-License-Identifier: Apache-2.0 */
/*
 * plan_from.h: what the parts of planning FROM share: what is said of its sources (plan_terms.c),
 * how many rows that leaves (plan_rows.c), how they are found (plan_choose.c), in which order
 * they are joined (plan_joins.c) and come (plan_order.c), and the operators for that (plan_from.c).
 */
#ifndef SDB_SQL_PLAN_FROM_H
#define SDB_SQL_PLAN_FROM_H

#include <stddef.h>

#include "sql-lite-frontend/plan/cost.h"
#include "sql-lite-frontend/plan/plan.h"
#include "sql-lite-frontend/ops/scan_order.h"
#include "sql-lite-frontend/resolve/resolve.h"

enum { PARTS_MOST = 16 }; /* of a key, that lead to rows */
enum { SOURCES_MOST = 64, ROWS_SUPPOSED = 100 /* of a query in FROM */ };
enum { ROWS_LEAST = 500 }; /* as if a table had them: it may soon, and the plan stays */
enum { RUNS_FEW = 10 }; /* of a query within, for which nothing is kept at once */

struct term {
    struct expr *expr;
    uint64_t needs; /* sources */
    uint64_t sides[2]; /* of two things that are compared, what each needs */
    uint64_t *passes; /* of which rows of its source's sample it is true; NULL: it was not tried */
    int only;       /* ON of a LEFT JOIN: the source that it decides about; -1: of WHERE */
    bool outside;   /* it may need rows outside */
    bool runs;      /* a query within, anew for each row */
    bool is_implied; /* by others, so it leaves no fewer rows */
    bool done;
};

/* An IN or OR term as a list of keys for one table (plan_lists.c). */
struct key_list {
    struct key_list *next;
    struct term equation;  /* table expression = value; it is not one of the query's terms */
    struct source *values; /* stands for the list, and is not one of the query's sources */
    unsigned origin;       /* the term that it was made of */
    bool is_exact;         /* it replaces that term */
    double cost;           /* of computing the values once */
};

/* A join term with which a subquery in FROM can search its own indexes (plan_lookups.c). */
struct view_lookup {
    struct view_lookup *next;
    unsigned source, term;
    double cost, rows; /* of one search */
    double scan_cost;  /* of the subquery without the term */
};

/*
 * Terms that wait while all rows of a source are read, to be kept: those with rows outside, or only
 * what kept rows are found by. ALL: those with calls, too: so they see no more rows than without.
 */
enum waiting { WAIT_NONE, WAIT_EQUATIONS, WAIT_ALL };

/* How a source's rows may be found, and what that costs for each row so far. */
struct choice {
    const struct method_choice *method; /* an access method's path; NULL: a B-tree's */
    bool is_required;                   /* no other path may replace it */
    struct index *index;
    const struct part *parts; /* of the index or key; NULL: by the row's number */
    const struct expr *equal[PARTS_MOST];
    const struct term *equal_by[PARTS_MOST], *lower_by, *upper_by, *pattern_by; /* that say so */
    unsigned skipped, equal_count;
    uint32_t is; /* of those, a bit each: IS, which finds what is nothing, too */
    const struct expr *lower, *upper;
    const struct pattern *pattern;
    uint8_t converts;        /* as in struct path */
    bool is_converted_equal; /* then `lower` may take the values of a key list */
    bool lower_included, upper_included, one, by_key, hash;
    bool whole; /* no row is left out: whoever reads them judges */
    bool backwards;
    bool not_null;     /* the part after the known ones is not NULL */
    bool is_guess;     /* `visited` is a mean: the bounds are not known while planning */
    bool limits_each;  /* each value of `lists` is read only up to the query's LIMIT */
    struct scan_order order;
    const struct exact_search *exact; /* what an approximate path may give way to, or NULL */
    uint16_t lists;    /* a bit for each of `equal` that takes the values of a key list in turn */
    unsigned distinct; /* as in struct path */
    double cost, rows;
    double visited;    /* rows that a B-tree path reads, before filters */
};

/* How a table is merged with the rows so far. */
struct merge {
    struct choice path;
    struct merged {
        struct term *term;         /* that says that these are equal: */
        struct expr *left, *right; /* a column of the first source, and of the table */
        const struct part *part;   /* that has the right one */
    } keys[PARTS_MOST];
    unsigned count;
    bool unique; /* no two of its rows have them the same */
};

/* What stands in an index, over a source: it is looked at again and again. */
struct resolved {
    struct resolved *next;
    const struct expr *of;
    const struct source *source;
    struct expr *x;
};

struct from {
    struct planner *planner;
    struct resolved **resolved;
    const struct select *core; /* NULL: this is only an estimate */
    struct key_list *lists;
    struct view_lookup *lookups;
    struct cells *cells; /* rows outside */
    struct source *sources[SOURCES_MOST];
    unsigned count, named; /* named: those of the text, which come before the others */
    uint64_t placed;
    uint64_t arguments;  /* lists of values that a virtual table needs before it can be read */
    struct term *terms;
    unsigned term_count, capacity;
    double rows;         /* so far */
    double wanted;       /* that are asked for, if there is a LIMIT */
    double yield;        /* of a join: rows for each of the first source; 0: nobody has asked */
    struct sample *samples[SOURCES_MOST]; /* while the order is chosen; may be NULL */
    unsigned sampled[SOURCES_MOST];       /* rows in each */
    struct choice *own;  /* each source by itself, whatever the others are */
    bool is_sampled;
    bool alone;          /* only what no row outside matters to leads to rows */
    uint8_t order[SOURCES_MOST]; /* in which they are joined */
    struct choice *steps;        /* and how */
    struct op *scan;     /* of the first of them; NULL: it is something else */
    int last_right;      /* the last source of a RIGHT or FULL JOIN; -1: there is none */
    enum waiting waiting;
};

/* `terms` is NULL when there are none, and NULL + 0 is undefined in C. */
static inline const struct term *terms_end(const struct from *f)
{
    return f->terms ? f->terms + f->term_count : NULL;
}

static inline const struct expr *without_collate(const struct expr *x)
{
    while (x->kind == EXPR_COLLATE) x = x->left;
    return x;
}

/* The parts of an index, or of the table's own key (NULL), which may be the rowid. */
static inline unsigned count_key_parts(const struct table *table, const struct index *index)
{
    return index ? index->count : table->without_rowid ? table->key_count : 1;
}

/* The key list whose equation a term is. */
static inline const struct key_list *key_list_of(const struct term *equation)
{
    return (const void *)((const char *)equation - offsetof(struct key_list, equation));
}

/* Whether the query asks for the first rows in some order. */
static inline bool from_is_top_n(const struct from *f)
{
    return f->core && f->core->limit && f->core->order.count && !f->core->before;
}

/* Notes that the reader of a SELECT, which may be a compound, ignores the order of its rows. */
static inline void select_ignore_order(struct select *select)
{
    for (struct select *arm = select->limit ? NULL : select; arm; arm = arm->before)
        arm->is_unordered = true;
}

static inline struct expr *expr_unary(struct parse *p, enum expr_op op, struct expr *of)
{
    struct expr *x = sdb__parse_alloc(p, sizeof *x);

    *x = (struct expr){.kind = EXPR_UNARY, .op = (uint8_t)op, .left = of, .at = of->at};
    return x;
}

static inline struct expr *result_at(const struct select *core, int column)
{
    const struct item *i = core->result.first;

    while (column--) i = i->next;
    return i->expr;
}

/* Does it give one row for each that its WHERE leaves? */
static inline bool select_keeps_rows(const struct select *s)
{
    return !s->values && !s->distinct && !s->aggregates && !s->group.count && !s->windowed;
}

/* Converts integers in the `needs_real` columns of a source, whose rows `op` returns, to reals. */
struct op *sdb__plan_real_affinity(struct planner *planner, const struct source *source,
                                   struct op *op);

/* About how many rows a LIMIT lets through; 0: there is none. */
double sdb__from_limit(const struct select *core);
/* The same, with the parameters of `run` unless that is NULL. */
double sdb__limit_rows(const struct expr *limit, const struct expr *offset, const struct run *run);
/* The sources that an expression needs, with the queries in it. */
uint64_t sdb__from_needs(const struct from *f, const struct expr *x);
/* Whether it reads a column of an enclosing query. `cells` may be NULL. */
bool sdb__expr_reads_outer_row(const struct expr *x, struct cells *cells);
/* Does it call a function, which may refuse values that other terms leave out? */
bool sdb__from_calls(const struct expr *x);
/* Takes WHERE (only -1) or an ON apart into terms, and adds what else those say. */
void sdb__from_say(struct from *f, struct expr *x, int only);
/* Fills an empty `f` with the sources and terms of a SELECT. False: planning has failed. */
bool sdb__from_read(struct from *f, const struct select *core);
/* sdb__plan_from, for a `from` that is too large for the stack. */
struct op *sdb__from_plan(struct from *f, struct select *core, bool *out_ordered);
/* What a LIKE or GLOB is tried on; NULL: it is none. */
const struct expr *sdb__from_matched(const struct expr *x);
/* Its pattern, if that has a beginning by which rows can be found; else NULL. */
const struct pattern *sdb__from_pattern(struct planner *planner, const struct expr *x);
/* a = b AND b = c say a = c, by which c may be joined before b. */
void sdb__from_conclude(struct from *f);
/*
 * For a term `h = b`, where h is a hidden column of source `i`: whether b cannot be joined first,
 * but equals a column that is known. If b can, it does, as the module may fail on other values.
 */
bool sdb__from_must_substitute(const struct from *f, const struct term *term, unsigned i);
/*
 * Once the join order is fixed, replaces each such b that comes later by the known column. An added
 * term would leave `h = b` to be tested as a comparison, and h need not return its argument.
 */
void sdb__from_substitute_arguments(struct from *f);

/* t.k = 5 AND t.x = (SELECT … WHERE k = t.k): the subquery gets the 5, and so runs only once. */
void sdb__from_propagate_constants(struct from *f);
/* a = b AND b > 5 imply a > 5, which an index on a may use. */
void sdb__from_imply_bounds(struct from *f);
/* Adds the terms by which an index on a member of type ANY finds numbers (plan_members.c). */
void sdb__from_imply_members(struct from *f);
/* a = 5 AND b = a imply b = 5, which a virtual table needs if b is one of its arguments. */
void sdb__from_imply_arguments(struct from *f);

/*
 * Does a term say that something of source `i` alone equals something known, by = or IS?
 * *out_mine: that; *out_other: what it equals.
 */
bool sdb__from_equation(const struct from *f, const struct term *term, unsigned i,
                        struct expr **out_mine, struct expr **out_other);
/* The same, if a hash table of the source's rows may have that as a key. */
bool sdb__from_hashes(const struct from *f, const struct term *term, unsigned i,
                      struct expr **out_mine, struct expr **out_other);
/* Whether such an equation of a subquery's first source is a speculative key (ops/keep.h). */
bool sdb__from_speculates(const struct from *f, const struct expr *equation);
/* Whether an outer row decides by an equation or a range which rows of source `i` match. */
bool sdb__from_is_searched_from_outside(const struct from *f, unsigned i);
/* Whether path `c` can be joined by equations, a batch at a time. A LEFT JOIN needs only those. */
bool sdb__from_can_batch(const struct from *f, unsigned i, const struct choice *c);
/* Whether a hash join with the sources so far would have a key that path `c` lacks. */
bool sdb__from_lacks_equation(const struct from *f, unsigned i, const struct choice *c);
/* Whether the terms bound an expression of source `i` from both sides, beside any equations. */
bool sdb__from_has_window(const struct from *f, unsigned i);
/*
 * Filters the rows that `child` is about to keep by those waiting terms that need no other row, as
 * far as that raises no error. They remain to be checked. NULL: planning has failed.
 */
struct op *sdb__from_prefilter(struct from *f, unsigned i, struct op *child);
/* Does it say which of the rows that are kept of source `i` go with those before it? */
bool sdb__from_finds(const struct from *f, const struct term *term, unsigned i,
                     struct expr **out_mine);
/* The column that an expression is, of a source; below ROWID: it is none. */
int sdb__from_column(const struct expr *x, const struct source *source);

/* WHERE does not lead to rows on the right of a LEFT JOIN: that there are none counts, too. */
static inline bool term_may_lead(const struct from *f, const struct term *term, unsigned i)
{
    return !term->done &&
           (term->only == (int)i ||
            (!(f->sources[i]->join & JOIN_LEFT) && (int)i > f->last_right && term->only < 0));
}

/* ---- NULL (plan_outer.c) ------------------------------------------------------------------ */

/* What is supposed to be NULL: an expression; or, without one, all columns of a source. */
struct absent {
    const struct expr *expr;
    int source;
};

/* Is x NULL then; is it at least never true? */
bool sdb__expr_is_null(const struct expr *x, struct absent a);
bool sdb__expr_rejects(const struct expr *x, struct absent a);
/* What x IS NOT NULL is about; NULL: it is something else. */
const struct expr *sdb__expr_not_null(const struct expr *x);
/* Without likely() and its like around it. */
const struct expr *sdb__expr_bare(const struct expr *x);
/* Has outer joins add no rows that would be left out anyway. */
void sdb__plan_outer(const struct select *core);

/* ---- paths and orders --------------------------------------------------------------------- */

/* The number of a table's row: the column behind all others. */
struct expr *sdb__from_number(struct parse *p, const struct source *source);
/* x = 1 OR x = 2: x IN (1, 2), which may lead to rows, and is sooner tried. Others stay. */
struct expr *sdb__from_as_list(struct parse *p, struct expr *x);
/* Is `where` true of all rows of source `i` that the terms want (plan_partial.c)? */
bool sdb__from_says(const struct from *f, unsigned i, struct expr *where);
/* Has the statement fail if it is INDEXED BY an index that may lack some. */
void sdb__from_judge_indexed(const struct from *f, const struct select *core);
/* May an index be used (NULL: the table's key), and has it all wanted rows of source `i`? */
bool sdb__from_has_rows(const struct from *f, unsigned i, const struct index *index);
/* The same for a B-tree, whose order and keys the planner knows. */
static inline bool from_has_keys(const struct from *f, unsigned i, const struct index *index)
{
    return !(index ? index->spec : f->sources[i]->table->spec) && sdb__from_has_rows(f, i, index);
}

/* An expression of an index, resolved over a source. NULL: that failed. */
struct expr *sdb__from_over(const struct from *f, const struct source *source,
                            const struct expr *of);
/* A table's rows by an index, or its own key (NULL), whether a term leads there or not. */
void sdb__from_path(const struct from *f, unsigned i, struct index *index, bool with_lists,
                    struct choice *out);
/* Lists the tables in planner->sized, with the sizes that the plan may depend on (estimate.c). */
void sdb__from_note_sizes(const struct from *f);
/* Only what the terms say of its parts, without costs. False: no term bounds the first. */
bool sdb__from_key_terms(const struct from *f, unsigned i, struct index *index, struct choice *out);
/* The same for one part, as if it were the whole key. */
bool sdb__from_part_terms(const struct from *f, unsigned i, const struct part *part,
                          struct choice *out);
/* How many parts after the converted one of path `c` equal a constant; and those, compiled. */
unsigned sdb__count_later_parts(const struct from *f, unsigned i, const struct choice *c);
struct later_part *sdb__later_parts(const struct from *f, unsigned i, const struct choice *c);
/* Bounds the next part of a path by the comparisons that convert its column (plan_spelled.c). */
void sdb__from_spelled(const struct from *f, unsigned i, bool with_lists, struct choice *c);
/* The column below such a conversion, or else `x` without COLLATE. */
const struct expr *sdb__from_unconverted(const struct expr *x);
/* The plain column of TRY_CAST(column AS TIME) or AS INTERVAL; NULL for any other expression. */
const struct expr *sdb__from_tried_column(const struct expr *x);
/* What such a path spends on seeks for one key, in an index of so many rows. */
double sdb__spelled_cost(const struct from *f, unsigned i, const struct choice *c, double rows);
/* A bound of path `c`, which can be planned beside the term that it comes from. */
const struct expr *sdb__spelled_bound(struct parse *p, const struct choice *c,
                                      const struct expr *x);
/* Does the first source, which is a table, give its rows in this order? */
bool sdb__from_comes_by(const struct from *f, const struct items *order);
/* Is it cheaper to merge source `i` with the `rows` so far than what was chosen (plan_merge.c)? */
bool sdb__from_merges(struct from *f, unsigned i, const struct choice *chosen, double rows,
                      struct merge *out);
/*
 * Whether the first source returns the rows of each group together; `c` may become a path that
 * does. *out_ordered: the groups also come as ORDER BY wants them.
 */
bool sdb__from_groups(const struct from *f, const struct select *core, unsigned i,
                      struct choice *c, bool *out_ordered);
/*
 * Makes `c` a loose index scan, if the query is a DISTINCT over few values of a key prefix. Returns
 * whether that changed its index, and so its order.
 */
bool sdb__from_distinct(const struct from *f, const struct select *core, struct choice *c);
/*
 * Has the first source give its rows as ORDER BY wants them, if it can for little: then `c` may be
 * another path. If not, it may be by some of its terms: core->presorted.
 */
bool sdb__from_order(const struct from *f, struct select *core, unsigned i, struct choice *c);

/*
 * Of the rows of source `i`, the part that is left by what is said of it alone, but for the terms
 * by which path `c` leads (NULL: none does); the part that lies between the path's bounds; that
 * which has what it equals, if that is common, or 0.
 */
double sdb__from_left(const struct from *f, unsigned i, const struct choice *c);
double sdb__from_between(const struct from *f, unsigned i, const struct choice *c);
double sdb__from_common(const struct from *f, unsigned i, const struct choice *c);
/* Rows of source `i` that go with one so far, by equations. */
double sdb__from_fan(const struct from *f, unsigned i);
/*
 * The share of the rows of path `c` that a subquery reads before it has its first result, because
 * of equations or a window that the path does not use. 0: there are none, or no other path may
 * replace it.
 */
double sdb__from_share_read(const struct from *f, unsigned i, const struct choice *c);
/* Of searches for source `i` by a unique key, the part that is not for what was found before. */
double sdb__from_new(const struct from *f, unsigned i);
/* Reads samples, and tries on them what is said of one source. */
void sdb__from_sample(struct from *f);
/* Whether the rows of a function or subquery are the same for all earlier and outer rows. */
bool sdb__from_is_independent(const struct from *f, unsigned i);
/* The sources whose rows are needed to have those of a function, or of LATERAL. */
uint64_t sdb__from_args_need(const struct from *f, unsigned i);
/* What it costs to join the other sources to so many rows of those that are `placed`; or -1. */
double sdb__from_cost_behind(struct from *f, uint64_t placed, double rows);
/* The best way to a source's rows, given those before it; and as if it were alone. */
void sdb__from_consider(const struct from *f, unsigned i, struct choice *best);
void sdb__from_alone(struct from *f, unsigned i, struct choice *out);
/*
 * Chooses the order; returns what it costs, in rows that are read. Below 0: functions have
 * arguments of each other, or p has failed.
 */
double sdb__from_order_joins(struct from *f);
/*
 * A cheap order that begins with source `first`, whose path is *out_path; what it costs, and
 * *out_rows, what it gives. Below 0: there is none.
 */
double sdb__from_order_behind(struct from *f, unsigned first, uint8_t *order,
                              struct choice *out_path, double *out_rows);
/* Has the table of ORDER BY come first, if a LIMIT makes that cost less than `cost`. */
void sdb__from_try_order(struct from *f, const struct select *core, double cost);
/* Has x IN (SELECT key FROM table) search that table, if the steps leave few rows. */
void sdb__from_try_searches(struct from *f);
/* Joins the values of IN on a hidden column, which a virtual table takes as arguments. */
void sdb__from_add_argument_lists(struct from *f);
/* Has lists of values lead to rows where that is less than `cost`; returns what it costs then. */
double sdb__from_try_lists(struct from *f, double cost);
/* Whether sdb__from_try_lists considers an OR term. */
bool sdb__from_joins_or(const struct from *f, const struct term *term);
/* The estimated number of values after IN. */
double sdb__list_rows(const struct expr *in);
/* A source for the values after IN, and in *out_equation what joins it. NULL: p has failed. */
struct source *sdb__list_source(struct planner *planner, struct expr *in, double rows,
                                struct expr **out_equation);
/*
 * Rewrites an OR term for source `i` as `key IN (the keys that an index finds for each branch)`.
 * Returns NULL if a branch would scan the table, or if the branches cost more than `max_cost`.
 */
struct expr *sdb__from_or_keys(struct from *f, const struct term *term, unsigned i, double max_cost,
                               double *out_cost, double *out_rows);
/* Fills f->lists. */
void sdb__from_add_key_lists(struct from *f);
/*
 * A loop over the values of a list source, around a scan of source `i`. The scan is built between
 * the two calls, with *outer as the first one leaves it. NULL: planning has failed.
 */
struct op *sdb__list_loop_begin(struct from *f, unsigned i, const struct source *values,
                                struct cells **outer);
struct op *sdb__list_loop_end(struct from *f, struct op *loop, struct op *scan);
/* Whether an expression may be planned and evaluated more than once. */
bool sdb__expr_is_repeatable(const struct expr *x);
/* Whether some key of a table has this expression of `source` as a part. */
bool sdb__source_has_key_on(const struct source *source, const struct expr *x);

/* ---- subqueries in FROM (plan_views.c, plan_pushdown.c, plan_lookups.c) --------------------- */

/* Gives a source of a SELECT another number, also in the columns that read it. */
void sdb__select_renumber(struct select *select, struct source *source, int number);
void sdb__plan_flatten(struct planner *planner, struct select *core);
/* Turns a CTE whose rows are not kept into an ordinary subquery in FROM. */
void sdb__plan_unfold(struct planner *planner, struct source *s);
/* Copies the predicates of `core` that need only its source `s` into that subquery. */
void sdb__push_predicates(struct planner *planner, const struct select *core,
                          const struct source *s);
/* Copies the HAVING predicates on group keys to WHERE. */
void sdb__push_having(struct parse *p, struct select *core);
/*
 * A predicate on subquery `s`, rewritten for one arm of it. Columns of other sources become outer
 * references. NULL: the arm cannot apply it.
 */
struct expr *sdb__predicate_for_arm(struct parse *p, const struct source *s,
                                    const struct select *arm, const struct expr *x);
/* The rows of a SELECT over one table; INFINITY for any other. */
double sdb__from_estimate_select(const struct from *f, const struct select *select);
/* Fills f->lookups, and estimates the rows of the subqueries in it. */
void sdb__from_add_view_lookups(struct from *f);
/* Pushes the usable lookups of source `i` into its subquery, which becomes correlated. */
void sdb__from_push_lookups(struct from *f, unsigned i);

/* The way to each source's rows in that order: f->steps. */
bool sdb__from_take_steps(struct from *f);
/* Rows of a source, without what is said of them. */
static inline double from_rows(const struct source *source)
{
    if (source->table) return (double)source->table->rows;
    return source->among || source->among_rows > 0 ? source->among_rows : ROWS_SUPPOSED;
}

/* ---- vector_sources.c --------------------------------------------------------------------- */

struct vector_source;

/* NULL: the source is not a table that has one. */
const struct vector_source *sdb__vector_source_of(const struct planner *planner,
                                                  const struct source *source);
/* Whether a source is a subquery that has one in its FROM, directly or in a further subquery. */
bool sdb__vector_reads_source(const struct planner *planner, const struct source *source);
bool sdb__vector_has_source(const struct planner *planner, const struct select *core);

#endif
