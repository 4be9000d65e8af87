/* SPDX-License-Identifier: Apache-2.0 */
/* changer.h: INSERT, UPDATE or DELETE as plan_change.c planned it and change.c does it. */
#ifndef SDB_SQL_CHANGER_H
#define SDB_SQL_CHANGER_H

#include "sql-lite-frontend/dml/change.h"
#include "sql-lite-frontend/dml/trigger.h"
#include "sql-lite-frontend/exec/spool.h"

struct changer {
    uint8_t kind;           /* enum statement_kind */
    struct writer *writer;
    struct op *rows;
    bool is_direct;         /* they need not be kept */
    bool reads_singly;      /* and each is computed after the one before it is inserted */
    bool is_all;            /* DELETE of all rows, one by one or not */
    bool is_view;           /* its INSTEAD OF triggers do what is to be done */
    int *targets;           /* the columns that values go to; ROWID: the row's number */
    unsigned target_count;
    struct index *index;    /* CREATE INDEX: the one that rows are entered in */
    unsigned index_number;  /* its number; SHORTEN: the column's */
    struct triggers *triggers;
    struct value *old;      /* the row as it was, for them; then its number */
    bool compares_results;  /* VERIFY of only the index, or else the generated columns */
    bool is_joined;         /* FROM or USING: a row may come up several times */
    struct rowlist list;    /* the rows to change, unless is_direct; empty between executions */
    struct value *only_row; /* if `rows` is a lookup, whose row is changed at once; else NULL */
    struct binding *joined; /* scratch for a row of that join */
    bool is_merge_action;
    bool sorts_by_key;      /* the rows that LIMIT has chosen are changed in key order */
    struct set_values *set; /* NULL: `rows` computes the new values */
    bool is_stale;          /* others have written since the rows were read */
    bool has_begun_row;     /* false: this execution has so far only read */
    bool has_written;       /* false: last_changer may be an earlier one at the same address */
    struct changer *earlier; /* in planner->changers */
    const struct schema *schema; /* that it was planned with; only compared */
    struct select *outer;   /* of a trigger whose step this is */
    struct cells *cells;
    uint64_t epoch;         /* run.runs when this execution began; triggers advance that */
    bool pins_ctes;         /* RETURNING or an upsert has a subquery, which may read a CTE */
    struct select *returning;
    bool returns_own;       /* a SELECT in it reads the table that is changed */
    uint64_t returns;       /* how often it was computed then */
    struct code **returned;
    struct binding *result; /* what they compute */
    /* Values for RETURNING that `rows` computes, after its other columns (returning.c). */
    struct value *found;
    unsigned found_count;
    int found_source;
    /* ON CONFLICT DO UPDATE */
    struct value *excluded; /* the row that could not be inserted */
    struct upserting {
        struct upsert *upsert;
        struct code **codes, *where;
        int *targets;
        struct triggers *triggers; /* of UPDATE */
    } *upserts;
    unsigned upsert_count;
    int64_t upserted;       /* rows that they have changed in this run */
    /* MERGE has only this, `rows`, and the `writer` and `returning` of its first action. */
    struct merge *merge;
    const struct source *searched; /* the table as a source of `rows`; NULL: it is none */
    /* INSERT: the position in `targets` of each column, and last of the rowid; -1: it has none. */
    int *positions;
};

/* plan_change.c. The columns that `names` mean; NULL: r->p has failed. */
int *sdb__change_targets(struct planner *planner, struct resolver *r, const struct source *source,
                         const struct items *names, bool is_insert);
/* Replaces each DEFAULT among the unresolved values of a SET, or of a row for c->targets. */
void sdb__change_fill_defaults(struct resolver *r, const struct changer *c,
                               const struct items *values);
/*
 * Before such values are resolved: see sdb__type_stored_params. `are_named`: they are a SET's.
 */
void sdb__change_mark_params(struct parse *p, const struct changer *c, const struct items *values,
                             bool are_named);
void sdb__change_type_values(struct parse *p, const struct table *table, const int *targets,
                             const struct items *values, bool may_promote);
bool sdb__change_pin_subquery(void *changer, struct expr *x);
struct op *sdb__change_sort_by_key(struct planner *planner, const struct changer *c);
/* plan_upsert.c */
bool sdb__change_plan_upserts(struct planner *planner, struct resolver *r, struct changer *c,
                              const struct change *change, const struct names *names);
/* False for DO NOTHING, and for a DO UPDATE whose only key is a rowid that the INSERT omits. */
bool sdb__change_may_upsert(const struct changer *c, const struct upsert *upsert);

/* change.c. Whether a row of c->rows, which are sorted, has another key than the row `last`. */
bool sdb__change_is_other_row(const struct changer *c, const struct value *last, unsigned row);
/* Starts a run, whose changes are counted in run->changes. */
SDB_MUST_USE sdb_status sdb__change_begin(struct changer *changer);
/* `row` has the new values, the old ones and the rowid. `from`: an INSERT's scratch; else NULL. */
SDB_MUST_USE sdb_status sdb__change_one(struct changer *c, const struct value *row,
                                        struct binding *from, struct rowlist *returned);

/* merge_into.c */
bool sdb__merge_plan(struct planner *planner, struct resolver *r, const struct change *change,
                     struct changer *c);
SDB_MUST_USE sdb_status sdb__merge_run(struct changer *c, struct rowlist *returned);
void sdb__merge_each_action(const struct merge *merge, void (*visit)(struct changer *action));

/* Inserts one row of a batch that has a binding for each target. The INSERT has no RETURNING. */
SDB_MUST_USE sdb_status sdb__change_insert(struct changer *changer, const struct binding *from,
                                           unsigned row);

/* returning.c. Sets c->returning to `over`, with `list` as its results, unless that is done. */
void sdb__returning_resolve(struct resolver *r, struct changer *c, struct select *over,
                            const struct items *list);
/* Has `search`, the SELECT that finds the rows, compute the parts of RETURNING that only it can. */
void sdb__returning_from_search(struct resolver *r, struct changer *c, struct select *over,
                                const struct items *list, struct select *search);
/* Whether a resolved query reads a column of a source outside it. */
bool sdb__select_is_correlated(struct select *select);
/* The columns that RETURNING reads. */
struct scope sdb__returning_scope(struct planner *planner, const struct changer *c);

/* bulk_insert.c: whether this is the INSERT that it runs; and if so, inserts all of its rows. */
struct bulk_run;
bool sdb__bulk_is_for(const struct bulk_run *bulk, const struct changer *changer);
SDB_MUST_USE sdb_status sdb__bulk_run(struct bulk_run *bulk, struct changer *changer);
/*
 * Appends the remaining rows of an INSERT ... SELECT as whole vectors. SDB_NOTFOUND, without a
 * message: the statement or its SELECT does not allow that, and nothing was read.
 */
SDB_MUST_USE sdb_status sdb__bulk_drain(struct changer *changer);

/* If the column has no type, makes the value at *at one that keeps its order there, or fails. */
void sdb__change_type_untyped(struct parse *p, const struct table *table,
                              const struct column *column, struct expr **at);
/* Sets c->writer->type_checks, once the targets are known (type_checks.c). */
void sdb__type_checks_plan(const struct changer *c);

/* Whether the plan has to read a column of the row as it was; the last one is the rowid. */
bool sdb__change_needs_old_value(const struct changer *c, const struct change *change,
                                 unsigned column);
/* Decides which chunked values it need not load, once all its expressions have been resolved. */
void sdb__change_plan_stand_ins(struct changer *c, const struct source *target);

#endif
