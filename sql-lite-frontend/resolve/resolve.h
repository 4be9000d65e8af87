/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resolve.h: what the names in a statement mean.
 *
 * Names of columns become EXPR_COLUMN, with the number of their source and of the column in it; *
 * in a result becomes its columns; views and names of WITH become selects. Each source has a number
 * of its own in the whole statement, so an expression may be moved, and a column of a query around
 * this one is a column like another: who runs the expression knows where rows come from.
 */
#ifndef SDB_SQL_RESOLVE_H
#define SDB_SQL_RESOLVE_H

#include <sdb/access.h>

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/schema/connection.h"

/* Somebody who wants to know where a table is named, or one of its columns (alter.c). */
struct watching {
    const struct table *table;
    int column;                    /* below ROWID: the table itself */
    const char *new_name;          /* of the column, or NULL; a "string" equal to it is told */
    bool is_dropped;               /* the column: where it is only written to is not told */
    bool is_unsure;                /* there is such a place, or sdb__watch_any was needed */
    bool has_missed;               /* a name means no table, or no column */
    void (*found)(struct watching *watching, uint32_t at);
    /* May be NULL. An operation has resolved operands, and no type rule has rewritten it yet. */
    void (*sees_operation)(struct watching *watching, const struct expr *x);
    void (*sees_select)(struct watching *watching, const struct select *core);
};

struct resolver {
    struct parse *p; /* whose arena is used, and where mistakes go */
    const struct schema *schema;
    int next_source;
    int only; /* 1 + the database in which all names are; 0: any */
    struct nesting at, deepest; /* where it is; how far down it has been */
    unsigned view_count;        /* that were read */
    const struct open_view *views; /* within which it is, the innermost first */
    unsigned view_queries;      /* `at.queries` outside the query of a view or CREATE TABLE AS */
    bool has_named;             /* the view in which a mistake is */
    bool is_definition; /* of a table or an index */
    bool is_aside;      /* made by resolver_aside */
    bool is_lenient;    /* an operation with a type error keeps SQLite's meaning */
    bool is_materialized;    /* the query of a materialized view, whose results are stored */
    bool is_maintained;      /* that view is maintained: a write recomputes rows to find them */
    bool has_old_names;      /* that view needs the names of release 0.6.0 (from_columns.h) */
    bool only_describes; /* the columns of a view are listed, and its query is not run */
    bool builtins_only; /* the library wrote this query: ignore user-defined functions */
    struct with *with; /* whose select is resolved next */
    struct watching *watch; /* NULL: nobody */
    const struct guard *guard; /* NULL: nobody */
    const char *within; /* the view or trigger whose text it is; NULL: the statement's */
    const struct table *unseen; /* that is being made of the statement's rows: it hides no other */
    struct select *row; /* of a trigger: new and old, which all that it does may name */
};

/* Is the text a view's or a trigger's? What files may have in those is never refused later. */
static inline bool resolver_is_stored(const struct resolver *r)
{
    return r->within != NULL;
}

/* For what stands in a table's definition: nobody watches that, or is asked. */
static inline struct resolver resolver_aside(const struct resolver *r)
{
    struct resolver aside = *r;

    aside.watch = NULL;
    aside.guard = NULL;
    aside.is_definition = aside.is_aside = true;
    return aside;
}

/*
 * Questions (access.c). False: what is asked for is ignored, or p has failed. A column; the rows of
 * sources of which no column is read; SELECT, a function, a WITH that reads itself; a function in
 * FROM; a statement, which loses columns that it may not set.
 */
bool sdb__ask_column(const struct resolver *r, const struct source *source, unsigned column,
                     uint32_t at);
void sdb__ask_rows(const struct resolver *r, struct select *core);
bool sdb__ask_plain(const struct resolver *r, sdb_action action, const char *detail, uint32_t at);
void sdb__ask_call_source(const struct resolver *r, struct source *source);
bool sdb__ask_statement(const struct resolver *r, const struct statement *statement);
/* Asks SDB_SELECT or SDB_RECURSIVE before `select` is resolved. If ignored, it returns no rows. */
void sdb__ask_select(const struct resolver *r, sdb_action action, struct select *select);
/* Whether the authorizer has left a table out of ANALYZE, or an index out of REINDEX. */
bool sdb__ask_has_ignored(const struct statement *statement, int database, uint32_t id);

/* Does REINDEX ask for this index? Without a name, it skips read-only attached databases. */
bool sdb__reindex_selects(const struct sdb_sql *sql, const struct statement *s,
                          const struct index *index);

/* Report a resolved source, column, qualifier or name to `r->watch`, if it is set. */
void sdb__watch_source(const struct resolver *r, const struct source *source);
void sdb__watch_column(const struct resolver *r, const struct source *source, int column,
                       uint32_t at);
void sdb__watch_qualifier(const struct resolver *r, const struct source *source,
                          const struct expr *x);
void sdb__watch_name(const struct resolver *r, const struct expr *x, const struct select *core);
/* Of a column that INSERT or UPDATE writes to; of a name that means nothing. */
void sdb__watch_target(const struct resolver *r, const struct source *source, int column,
                       uint32_t at);
void sdb__watch_string(const struct resolver *r, const struct expr *quoted);
void sdb__watch_miss(const struct resolver *r);
/*
 * A function in place of one, or of a collation, that this connection has not: who watches wants
 * the names behind it, and runs nothing. NULL: nobody watches.
 */
const struct function *sdb__watch_any(const struct resolver *r);

/* Resolves a select with all that is in it. What it finds wrong is p->status. */
void sdb__resolve_select(struct resolver *r, struct select *select, struct select *outer,
                         const struct names *names);
/*
 * How deep things lie (nesting.c). Notes that there is something `height` below where `r` is;
 * false: that is too deep, or p had failed.
 */
bool sdb__nesting_reach(struct resolver *r, struct nesting height, uint32_t at);
/* The same for the stack that a copy of a resolved expression takes at this place. */
bool sdb__nesting_reach_copy(struct resolver *r, const struct expr *x, uint32_t at);

static inline uint32_t stack_of_operation(const struct expr *x)
{
    const bool branches = x->kind == EXPR_CASE || x->kind == EXPR_IN ||
                          (x->kind == EXPR_BINARY && x->op == OP_OR);

    return branches ? STACK_PER_BRANCHING : STACK_PER_STEP;
}

/* Begins to measure what is resolved next; ends that, given what the first returned: its height. */
struct nesting sdb__nesting_begin(struct resolver *r);
struct nesting sdb__nesting_end(struct resolver *r, struct nesting before);
/* One of those in its FROM (resolve_source.c). */
void sdb__resolve_source(struct resolver *r, struct source *source, struct select *core);
/*
 * WITH (resolve_with.c): has a source be one of its names, if it is; says what columns a name has,
 * by its first select; notes whether this one of its selects reads it; and that what stands in
 * `from` is found in `to`, which is around it.
 */
bool sdb__resolve_with(struct resolver *r, struct source *source, const struct select *core);
void sdb__with_publish(struct resolver *r, struct with *with, const struct select *first);
void sdb__with_note(const struct resolver *r, struct with *with, struct select *one, bool reads);
void sdb__with_reaches(const struct select *from, const struct select *to);
void sdb__resolve_items(struct resolver *r, const struct items *items, struct select *core);
/* A function, before its arguments are resolved; and, once they are, whose rows an aggregate is of
 * (resolve_call.c). */
void sdb__resolve_call(struct resolver *r, struct expr *x, struct select *core);
void sdb__resolve_aggregate(struct resolver *r, struct expr *x, struct select *core);
/* Has a function that tells JSON from text take what a query in FROM made for text, by this. */
extern const struct function sdb__function_plain;
void sdb__resolve_json(struct parse *p, struct expr *x, const struct select *core);
/* WINDOW, used or not: what each is made of, and for whoever watches the names in it. */
void sdb__resolve_windows(struct resolver *r, struct select *core);
/*
 * Collations of the program's own (collate.h): gives a COLLATE its number, if `x` is one; that of
 * a column; is that of a new column there? SDB_INVALID: no.
 */
void sdb__collate_resolve(struct resolver *r, struct expr *x);
uint8_t sdb__collate_column(struct resolver *r, const struct column *column);
SDB_MUST_USE sdb_status sdb__collate_judge(const struct schema *schema,
                                           const struct column *column);
/* The same for a key, and for all columns and keys of a table. */
SDB_MUST_USE sdb_status sdb__collate_judge_key(const struct schema *schema,
                                               const struct part *parts, unsigned count);
SDB_MUST_USE sdb_status sdb__collate_judge_table(const struct schema *schema,
                                                 const struct table *table);
/* A key part's collation as expressions number it. COLLATION_OWN: none has used it yet. */
uint8_t sdb__collate_part(const struct schema *schema, const struct part *part);
/* Resolves `x` if it is a name. Resolving it again later does nothing. */
void sdb__resolve_column_name(struct resolver *r, struct expr *x, struct select *core);
/* An expression over one table, such as a CHECK, or what a column is set to. */
void sdb__resolve_over(struct resolver *r, struct expr *x, struct select *over);
/* A select over a table alone, for sdb__resolve_over: its source. */
struct select *sdb__resolve_table(struct resolver *r, struct source *source,
                                  const struct names *names);
/* The same for the row that is being written. The statement does not count as reading the table. */
struct select *sdb__resolve_written_table(struct resolver *r, struct source *source,
                                          const struct names *names);

/*
 * The source is a row, which is new, old or excluded: its columns are meant only with that word
 * before them. As in SQLite they are compared as they are, without the types of the table's.
 */
void sdb__resolve_apart(struct source *row);
/* The result of a select over one table, for RETURNING. */
void sdb__resolve_results(struct resolver *r, struct select *over);
/* Has rows of VALUES with functions OVER windows be selects of their own (values.c). */
void sdb__resolve_values(struct resolver *r, struct select *core);
/* "column1" and so on; NULL: p has failed. */
const char *sdb__values_column_name(struct parse *p, unsigned number);
/* What the columns of a select are, and are called (results.c). */
void sdb__resolve_facts(struct resolver *r, struct select *core);
/*
 * The unresolved results that are only a name, in order and ended by an empty entry. NULL: this
 * query does not need them. Once the facts exist, the second function names the columns by them.
 * Results can be added in between, as by unnest() of a struct.
 */
struct written_name {
    const struct item *item;
    const char *name;
};
struct written_name *sdb__written_names(struct resolver *r, const struct select *core);
void sdb__name_as_written(struct select *core, const struct written_name *names);
/* Gives each column whose name is that of one before it another: name:1 */
void sdb__facts_tell_apart(struct parse *p, struct fact *facts, unsigned count);
/*
 * Terms of GROUP BY, and (`names`) of ORDER BY, which may name columns of the result (terms.c).
 * Those of a compound are columns of its result, by number, name or expression. Of another
 * ORDER BY those are dropped that cannot decide: there is one row, or its number stands before.
 */
void sdb__resolve_terms(struct resolver *r, struct select *core, const struct items *terms,
                        bool names);
void sdb__resolve_order(struct resolver *r, struct select *core);
void sdb__resolve_compound_order(struct resolver *r, struct select *select);
/* The database that a source is looked for in, or DATABASE_ANY, or DATABASES_MOST: none has it. */
int sdb__resolve_place(const struct resolver *r, const struct source *source);
/* What `only` is for a definition of this database: temporary ones may name all others. */
static inline int resolver_only(int database)
{
    return database == DATABASE_TEMP ? 0 : database + 1;
}

/* In (a, b) IS (TRUE, 1), TRUE is a value. Resolves such words before the row is taken apart. */
void sdb__resolve_row_truths(struct resolver *r, struct expr *x, struct select *core);
/* (a, b) = (c, d) and the like become comparisons of their values. */
void sdb__resolve_rows(struct parse *p, struct expr *x);
/* After the operands are resolved, a COLLATE in a subquery that gives a row counts as written. */
void sdb__resolve_row_collations(struct parse *p, struct expr *x);
/* What the types of STRICT tables mean for an operation that was resolved (resolve_strict.c). */
void sdb__resolve_strict(struct resolver *r, struct expr *x);
/* The same, after the rules that depend on the tables that `core` reads. */
void sdb__resolve_in_scope(struct resolver *r, struct expr *x, struct select *core);
/* The same for the columns of VALUES and of a compound; and the type of a table's column. */
void sdb__resolve_values_types(struct resolver *r, struct select *values);
bool sdb__select_is_returned(const struct parse *p, const struct select *core);
void sdb__resolve_result_params(struct resolver *r, struct select *core);
void sdb__resolve_compound_types(struct resolver *r, struct select *last);
struct strict sdb__resolve_column_type(const struct table *table, const struct column *column);
/* Turns a subquery of several columns before BETWEEN into a row. Ignores other expressions. */
void sdb__resolve_between_row(struct resolver *r, struct expr *x, struct select *core);
/* Has a BETWEEN compute its left side once, where that matters; resolved or not. */
void sdb__resolve_between(struct parse *p, struct expr *x, bool is_resolved);
/*
 * x IS TRUE: the word that may be meant so, or NULL; if it is no column, what `x` means is whether
 * its left side is true.
 */
const struct expr *sdb__truth_word(const struct expr *x);
void sdb__ask_truth(struct parse *p, struct expr *x, const struct expr *word);
/*
 * A window with what it takes over from the one that it is made of, of the core's WINDOW clause.
 * Its items are its own. `depth`: 0.
 */
struct window *sdb__window_whole(struct parse *p, const struct window *w,
                                 const struct select *core, int depth);
/*
 * Functions in FROM (table_function.c): is one of sdb's called so; its columns; and, once all is
 * resolved, the arguments that its ON and `where` give it.
 */
bool sdb__name_is_call(const char *name);
void sdb__resolve_call_source(struct resolver *r, struct source *source);
void sdb__resolve_call_terms(struct parse *p, struct source *source, struct expr *where);

/* One that the connection has of its own; NULL: there is none, or p has failed (own_source.c). */
const struct row_function *sdb__own_source(struct resolver *r, const struct source *source);
/* Gives range(), generate_series() and unnest() their column types. Others stay unchanged. */
void sdb__resolve_range(struct resolver *r, struct source *source, struct select *core);
/* Gives unnest() a column for each of its arguments, which are resolved. */
void sdb__unnest_set_columns(struct parse *p, struct source *source);
/* Refuses times among the resolved arguments of a generate_series() of integers. */
void sdb__check_integer_series(struct parse *p, const struct source *source);
/* Whether the resolver is inside the query of that view. */
bool sdb__view_is_open(const struct resolver *r, const struct table *view);
/* The columns of a view; none if it is not good any more. */
const struct fact *sdb__catalog_view(struct parse *p, const struct schema *schema,
                                     const struct table *view, unsigned *out_count);

/* ---- resolve_builtin.c -------------------------------------------------------------------- */

/* Like sdb__function_own. It also checks where a writing function is used, and records the use. */
const struct function *sdb__builtin_resolve(struct resolver *r, const char *name, unsigned count,
                                            bool is_table, uint32_t at, bool *out_exists);
/* True if a resolved expression is a call of a writing function. */
bool sdb__builtin_writes(const struct expr *x);
/* Refuses a use of a result column's alias if that would repeat a write. */
void sdb__builtin_check_alias(struct parse *p, const struct item *column, uint32_t at);

/* ---- report_uses.c ------------------------------------------------------------------------ */

/* These fail the resolver. The source and the call have just been resolved. */
void sdb__use_check_source(const struct resolver *r, const struct source *source);
void sdb__use_check_call(const struct resolver *r, const struct expr *call);
void sdb__use_check_target(const struct resolver *r, const struct source *target);

#endif
