/* SPDX-License-Identifier: Apache-2.0 */
/*
 * translate.h: edits a definition in SQLite's dialect so that it keeps its results in the standard
 * one, and reports each place where no edit does.
 *
 * Most differences depend on the types of the operands, before and after the conversion. Those are
 * inferred on the unresolved syntax tree, because resolving rewrites the tree and loses its places.
 * The inference errs towards "any value", and so towards a finding.
 *
 * A definition that is already standard gets no edits. It is checked for columns with a new type.
 */
#ifndef SDB_SQL_DDL_TRANSLATE_H
#define SDB_SQL_DDL_TRANSLATE_H

#include "sql-lite-frontend/ddl/standardize_job.h"
#include "sql-lite-frontend/types/type_distance.h"

/* An expression's *kind* is a set of these. NULL has the empty set. */
enum {
    KIND_INT = 1 << 0,
    KIND_REAL = 1 << 1,
    KIND_TEXT = 1 << 2,
    KIND_BLOB = 1 << 3,
    KIND_TYPED = 1 << 4,   /* it has an extended type already */
    KIND_WIDENED = 1 << 5, /* an integer before the conversion may be a real after it */
    /* The rest get their type through the conversion. */
    KIND_BOOLEAN = 1 << 6,
    KIND_DECIMAL = 1 << 7,
    KIND_DATE = 1 << 8,
    KIND_TIMESTAMP = 1 << 9,
    KIND_JSON = 1 << 10,
    KIND_OTHER = 1 << 11,

    KIND_ANY = KIND_INT | KIND_REAL | KIND_TEXT | KIND_BLOB,
    KIND_NUMBER = KIND_INT | KIND_REAL | KIND_WIDENED | KIND_BOOLEAN | KIND_DECIMAL,
    KIND_TIME = KIND_DATE | KIND_TIMESTAMP,
    KIND_RETYPED = KIND_BOOLEAN | KIND_DECIMAL | KIND_TIME | KIND_JSON | KIND_OTHER
};

static inline bool kind_is_within(unsigned kind, unsigned set) { return !(kind & ~set); }

/* The names that an expression can use. */
struct name_scope {
    const struct name_scope *outer;
    const struct with *with;
    const struct source *from;
    const struct item *aliases;  /* the results of its SELECT, where they can be named */
    const struct table *table;   /* that is defined or changed; may be NULL */
    const char *row_names;       /* blank-separated qualifiers of `table`; NULL: any, or none */
};

struct translator {
    struct standardizer *z;
    struct subject *subject;
    sdb_status status;
    unsigned lookups; /* nested ones; during a lookup, nothing is edited or reported */
    unsigned depth;   /* of expressions within those lookups */
    unsigned steps;   /* of the outermost lookup */
    unsigned visits;  /* to expressions, in all */
    unsigned distances; /* visits to calls of distance functions */
};

static inline bool token_becomes_string(const struct edited_token *token)
{
    return token && token->replacement && *token->replacement == '\'';
}

/* ---- translate_query.c -------------------------------------------------------------------- */

/* Replaces the brackets around names, which would be lists. */
SDB_MUST_USE sdb_status sdb__translate_brackets(const struct standardizer *z, struct subject *s);
/* The types of all tables must have been edited. */
SDB_MUST_USE sdb_status sdb__translate_subject(struct standardizer *z, struct subject *s);
/* Returns the kind of its first column. */
unsigned sdb__translate_select(struct translator *t, const struct name_scope *outer,
                               const struct select *select);
void sdb__translate_order(struct translator *t, const struct name_scope *scope,
                          const struct items *terms);
void sdb__translate_window(struct translator *t, const struct name_scope *scope,
                           const struct window *window);

/* The first token of an expression, after any parentheses. NULL if it must not be edited. */
struct edited_token *sdb__translate_token(const struct translator *t, const struct expr *x);
/* Reports a difference between the dialects, unless the text is standard already. */
void sdb__translate_differs(struct translator *t, const struct expr *x, enum severity severity,
                            const char *reason);
/* Reports the effect of a column's new type. */
void sdb__translate_retyped(struct translator *t, const struct expr *x, enum severity severity,
                            const char *reason);
/* Puts a token's name into other quotes. */
void sdb__translate_requote(struct translator *t, struct edited_token *token, char quote);

/* ---- translate_expr.c, translate_calls.c -------------------------------------------------- */

/* Translates an expression, which may be NULL, and returns its kind. */
unsigned sdb__translate_expr(struct translator *t, const struct name_scope *scope,
                             const struct expr *x);
/* The same, but a literal such as 0.5 may become a DECIMAL. */
unsigned sdb__translate_exact(struct translator *t, const struct name_scope *scope,
                              const struct expr *x);
/* The same for an expression whose truth is tested. */
void sdb__translate_condition(struct translator *t, const struct name_scope *scope,
                              const struct expr *x);
unsigned sdb__translate_call(struct translator *t, const struct name_scope *scope,
                             const struct expr *x);
/* Checks a choice among values, such as CASE, given the union of their kinds. Returns its own. */
unsigned sdb__translate_choice(struct translator *t, const struct expr *x, unsigned kind);
/* Checks a comparison of two operands that have been translated. */
void sdb__translate_comparison(struct translator *t, enum expr_op op, const struct expr *a,
                               unsigned a_kind, const struct expr *b, unsigned b_kind);
/* Checks an operand that becomes text. */
void sdb__translate_as_text(struct translator *t, const struct expr *x, unsigned kind);
/* KIND_DATE or KIND_TIMESTAMP if `x` is always text in the stored form of that type; or else 0. */
unsigned sdb__translate_time_form(const struct expr *x);

/* ---- translate_names.c -------------------------------------------------------------------- */

/* Puts the strings of a view or trigger that are in double quotes into single ones. */
void sdb__translate_strings(struct translator *t);
/* The kind of a column of a table of the old schema. */
unsigned sdb__translate_column(const struct translator *t, const struct table *table, int column);
/* The table or view that a source names, or NULL. */
const struct table *sdb__translate_table(const struct translator *t, const struct source *source);

enum name_lookup_result { NAME_MISSING, NAME_POSSIBLE, NAME_FOUND };
/* NAME_POSSIBLE: a source has columns that are not known here. `qualifier` may be NULL. */
enum name_lookup_result sdb__translate_lookup(struct translator *t, const struct name_scope *scope,
                                              const char *qualifier, const char *name,
                                              unsigned *out_kind);
/* The kind of a result column of one arm of a compound, which has been translated. */
unsigned sdb__translate_result(struct translator *t, const struct name_scope *outer,
                               const struct select *arm, unsigned position,
                               const struct expr **out_expr);
/* The number of result columns of an arm, with those of its stars. */
unsigned sdb__translate_width(struct translator *t, const struct name_scope *outer,
                              const struct select *arm);

#endif
