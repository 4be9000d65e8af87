/* SPDX-License-Identifier: Apache-2.0 */
/*
 * type_nested.h: the type rules for lists and structs. Errors go to `p`, and a function that
 * returns a type then returns STRICT_NONE.
 */
#ifndef SDB_SQL_TYPES_TYPE_NESTED_H
#define SDB_SQL_TYPES_TYPE_NESTED_H

#include "sql-lite-frontend/types/nested_value.h"
#include "sql-lite-frontend/types/typing.h"

/*
 * An enum strict_flag of a list or struct column of a JSON file. Earlier releases read it as JSON,
 * so a cast to TEXT still returns its JSON, and not DuckDB's form.
 */
enum { NESTED_OF_JSON = 128 };

/* ---- nested_expr.c ------------------------------------------------------------------------ */

/* Whether `x` computes a truth value, which in SQLite's dialect has no static type. */
bool sdb__expr_is_predicate(const struct expr *x);
/* Whether `x` is a list, or is converted where one is expected. Programs bind lists as text. */
bool sdb__expr_may_be_list(const struct expr *x);
/* The type of `x` as a member: STRICT_NONE for NULL, and STRICT_ANY if it is unknown. */
struct strict sdb__member_type_of(const struct expr *x);
struct strict sdb__list_type_of(struct parse *p, struct strict element);
/* The type that holds the values of both. `at` is the place of an error. */
struct strict sdb__member_type_union(struct parse *p, struct strict a, struct strict b,
                                     uint32_t at);
/* The type that holds `known` and all the expressions. A string literal adapts to the others. */
struct strict sdb__member_type_common(struct parse *p, struct strict known,
                                      struct expr **const *slots, size_t count);

/* A cast from or to a nested type. */
void sdb__nested_coerce(struct parse *p, struct expr **at, struct strict to, bool is_try);
/* The cast for a column. It refuses a field of a JSON file that the column lacks. */
void sdb__nested_assign(struct parse *p, struct expr **at, struct strict column);
/* Requires a list, and returns the type of its elements. An untyped value is read as JSON. */
struct strict sdb__expr_require_list(struct parse *p, struct expr **at, const char *function);
/* Casts *at to `type`, and makes it return its text as a member, which is never SQL's NULL. */
void sdb__expr_to_member(struct parse *p, struct expr **at, struct strict type);
/* The reverse, for a resolved call that returns a member of `type`, or NULL. */
void sdb__expr_from_member(struct parse *p, struct expr *x, struct strict type);
/* Appends a constant to the arguments of a call. */
void sdb__call_append(struct parse *p, struct expr *call, struct value v);

/* ---- nested_guard.c ----------------------------------------------------------------------- */

/* SDB_CONSTRAINT: a cast of the value to the type would drop a field or round a number. */
SDB_MUST_USE sdb_status sdb__nested_check_loss(struct arena *arena, struct json value,
                                               struct strict type);
/* Makes *at fail in that case. The type is a list or struct. */
void sdb__nested_guard(struct parse *p, struct expr **at, struct strict type);

/* ---- type_nested.c ------------------------------------------------------------------------ */

/* Applies to any node with resolved operands. Returns true if no other rule may see it. */
bool sdb__type_nested(const struct typing *t, struct expr *x);
/* If any expression is nested, casts all to their common type, *out, and returns true. */
bool sdb__nested_unify(struct parse *p, struct expr **const *slots, size_t count,
                       struct strict *out);

#endif
