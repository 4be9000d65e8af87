/* SPDX-License-Identifier: Apache-2.0 */
/*
 * typing.h: the type rules. Each takes a node whose operands are resolved and typed, and rewrites
 * it in place. README.md has the design.
 */
#ifndef SDB_SQL_TYPES_TYPING_H
#define SDB_SQL_TYPES_TYPING_H

#include "sql-lite-frontend/types/type_relation.h"
#include "sql-lite-frontend/types/typed_expr.h"

enum { REAL_EXACT_DIGITS = 15 }; /* a real keeps any decimal number with so many digits */

/* Where the SQL comes from decides what a type error does. */
enum typing_origin {
    TYPING_STATEMENT, /* it fails the statement */
    TYPING_STORED,    /* it fails when evaluated, so that a view or table can still be opened */
    TYPING_LENIENT    /* the operation keeps SQLite's meaning */
};

struct typing {
    struct parse *p;
    enum typing_origin origin;
};

/*
 * One more enum strict_flag, beside TIME_PADDED. A file may write a fraction in another way than
 * the table that it came from, and has no index that a conversion would hide.
 */
enum { TIME_OF_FILE = 128 };
/* Another: a TEXT column of a file, such as the partition key in paid=true. */
enum { TEXT_OF_FILE = 64 };
/* Without a time's type, that bit marks a member of a stored document (type_document.h). */
enum { MEMBER_OF_DOCUMENT = TIME_OF_FILE };
/* The domains (type_domain.c): a geometry that the ST_ functions measure on the globe. */
enum { TYPE_GEOGRAPHY = 32, TYPE_DOMAINS = TYPE_GEOGRAPHY };

/* A resolved call of a function of one argument that SQL cannot name. */
struct expr *sdb__expr_internal_call(struct parse *p, const struct function *f, struct expr *x,
                                     struct strict type);

/* ---- type_domain.c ------------------------------------------------------------------------ */

/* The flag of the domain that a declared type names, or 0. `declared` may be NULL. */
uint8_t sdb__domain_of(const char *declared);
/* The name that declares the domain of a type, or NULL if it has none. */
const char *sdb__domain_name(struct strict type);
/* Gives an expression that returns one of its operands the domain of that operand. */
void sdb__domain_pass_on(struct expr *x);

/* ---- type_cast.c -------------------------------------------------------------------------- */

/* Reports a type error at `x`, as `origin` says. */
__attribute__((format(printf, 3, 4))) void sdb__type_refuse(const struct typing *t, struct expr *x,
                                                            const char *format, ...);
/* The message of a type error that stored SQL raises when `x` is evaluated, or NULL. */
const char *sdb__expr_refusal(struct expr *x);
void sdb__type_cast(const struct typing *t, struct expr *x);
/* The target of a CAST that SQLite would accept. NUMERIC alone is SQLite's own type. */
bool sdb__cast_target(const struct expr *x, struct strict *out);
/*
 * Gives an untyped expression the meaning that it has beside a value of type `context`: casts to
 * sdb's types are real ones, CURRENT_DATE is a DATE, and beside a DECIMAL, 0.1 is exact.
 */
void sdb__type_promote(const struct typing *t, struct expr *x, struct strict context);
/* Promotes a cast, or arithmetic on dates, that is assigned to a typed column. */
void sdb__type_promote_assigned(struct parse *p, struct expr *x, struct strict column);
/*
 * Refuses an operator that combines a typed date with an untyped one that has become a number. A
 * subquery is resolved before its use is known, so its results cannot be promoted.
 */
void sdb__type_check_nested_dates(const struct typing *t, struct expr *x,
                                  const struct select *scope);
/* Makes the result of decimal arithmetic a real, for a receiver that would take it for text. */
void sdb__type_as_plain_number(struct parse *p, struct expr **at);
/* A number if that has the digits of the decimal, because SQLite sorts text after all numbers. */
struct value sdb__decimal_as_plain(struct value text);
/* Makes any DECIMAL such a value, on its way into a column without a type. */
void sdb__type_as_stored_number(struct parse *p, struct expr **at);
/* Drops the "+00" of a TIMESTAMPTZ, which SQLite's date functions cannot read in plain text. */
void sdb__type_as_plain_time(struct parse *p, struct expr **at);
/* Lets a DECIMAL column accept an exact result if it would accept the nearest real. */
void sdb__type_assigned_arithmetic(struct parse *p, struct expr **at, struct strict column);
/* Keeps all digits of a numeric literal that is assigned to a DECIMAL column, if they fit. */
void sdb__type_assigned_literal(struct parse *p, struct expr *x, struct strict column);

/* ---- type_arithmetic.c -------------------------------------------------------------------- */

/* Arithmetic and bitwise operators, with at least one typed operand. */
void sdb__type_arithmetic(const struct typing *t, struct expr *x);
/* Makes an unchecked time fail at run time unless it is a number. *at may be NULL. */
void sdb__type_require_number(struct parse *p, struct expr **at);
/* The narrowest DECIMAL that holds a decimal or an integer. */
struct strict sdb__decimal_type_of(const struct expr *x);

/* ---- type_division.c ---------------------------------------------------------------------- */

/* Records whether a select reads a table that SQLite cannot have. Its FROM is resolved. */
void sdb__type_note_sources(struct select *core);
/* Marks `x` if it is a number cast to DECIMAL in such a select, and lets / keep the fraction. */
void sdb__type_division(const struct typing *t, struct expr *x, const struct select *core,
                        bool is_definition);

/* ---- type_common.c ------------------------------------------------------------------------ */

/* The SQLite type that several expressions share. Zeroed, it has seen none. */
struct plain_type {
    struct strict type;
    bool has_any;
};

void sdb__plain_type_add(struct plain_type *all, const struct expr *x);
/*
 * Converts expressions to their common type, if there is one, and returns it. `compares`: equal
 * values must also have equal text.
 */
struct strict sdb__type_unify(const struct typing *t, struct expr **const *slots, size_t count,
                              bool compares);
/* Whether it returns one of its operands, as CASE and coalesce() do. */
bool sdb__expr_is_choice(const struct expr *x);
/* Whether such an expression may return that element of its list. */
bool sdb__choice_returns(const struct expr *x, unsigned position);
/* The operands that `x` may return, or those that it compares. There may be none. */
struct expr ***sdb__chosen_slots(struct parse *p, struct expr *x, size_t *out_count);
struct expr ***sdb__compared_slots(struct parse *p, struct expr *x, size_t *out_count);
void sdb__type_choice(const struct typing *t, struct expr *x);

/* ---- type_call.c -------------------------------------------------------------------------- */

void sdb__type_call(const struct typing *t, struct expr *x);
/* Whether it calls a function that puts its arguments into JSON. */
bool sdb__expr_builds_json(const struct expr *x);

/* ---- type_clauses.c ----------------------------------------------------------------------- */

/* ON, WHERE and HAVING. */
void sdb__type_select_clauses(struct parse *p, struct select *core);
/* Applies sdb__type_condition() to the operands that `x` uses as truth values. */
void sdb__type_condition_operands(struct parse *p, struct expr *x);

/* ---- type_compare.c, time_operand.c ------------------------------------------------------- */

/* Reads standard text, or that of a file, as a BOOLEAN where it spells one. *at may be NULL. */
void sdb__type_lenient_condition(struct parse *p, struct expr **at);
/* The same, but it refuses a list, a struct, and other text in a standard TEXT expression. */
void sdb__type_condition(struct parse *p, struct expr **at);
/* Whether a comparison is not a test for equality. */
bool sdb__comparison_orders(const struct expr *x);
/* Whether a text is whole leading fields of the stored form, like 2024-03 or 2024-02-31. */
bool sdb__text_sorts_like_time(const struct value *text);
/* Gives the text of a time at *at the form of `type`. Other values stay as they are. */
void sdb__time_convert(struct parse *p, struct expr **at, struct strict type);
/* Reports that *at cannot be compared with a value of `type`. */
void sdb__type_refuse_comparison(const struct typing *t, struct strict type, struct expr **at);
/* A comparison, IN, or the tests of a CASE with an operand. */
void sdb__type_comparison(const struct typing *t, struct expr *x);
/* The part of that which gives dates and timestamps the same textual form. */
void sdb__time_resolve(const struct typing *t, struct expr *x);
/* Whether it is a call that only changes the form of a time, and refuses no value. */
bool sdb__time_is_respelling(const struct expr *x);
/* The same, or any such conversion of a value that is certain to be a time. */
bool sdb__time_cannot_fail(const struct expr *x);
/* Whether that form is a date's. */
bool sdb__time_respells_as_date(const struct expr *x);
/* The form of VECTOR_TIMESTAMP in which a function writes every time; -1: it is no such one. */
int sdb__time_conversion_form(const struct function *f);

/* ---- type_compound.c ---------------------------------------------------------------------- */

/* Unifies each column of a VALUES, or of a compound and its ORDER BY, and updates their facts. */
void sdb__type_values(const struct typing *t, struct select *values);
void sdb__type_compound(const struct typing *t, struct select *last);
/* Lets the decimals of a recursive CTE gain places, unless a cast in its first arm fixes them. */
void sdb__type_recursive_start(struct with *with);
/* The expressions that produce a column, in all arms and rows. NULL: `p` has failed. */
struct expr ***sdb__column_slots(struct parse *p, struct select *last, unsigned column,
                                 size_t *out_count);
/* Records in all arms that the values of a column have been converted to `type`. */
void sdb__column_set_type(struct select *last, unsigned column, struct strict type);

#endif
