/* SPDX-License-Identifier: Apache-2.0 */
/*
 * list_members.h: what the list and struct functions share.
 *
 * They work on members (types/nested_value.h). Their `bind` converts scalar arguments to members,
 * and a returned member back, so most of them need no types at run time.
 */
#ifndef SDB_SQL_FUNC_ANALYTICS_LIST_MEMBERS_H
#define SDB_SQL_FUNC_ANALYTICS_LIST_MEMBERS_H

#include "sql-lite-frontend/func/analytics/analytics.h"
#include "sql-lite-frontend/types/type_nested.h"

/* An array in the arena of a call. */
struct members {
    struct json *items;
    size_t count;
};

/* NULL has no members. */
SDB_MUST_USE sdb_status sdb__members_read(const struct call *call, const struct value *v,
                                          struct members *out);
/* A stable sort, with NULL last. */
void sdb__members_sort(struct members list);
SDB_MUST_USE sdb_status sdb__members_to_list(const struct call *call, struct members list,
                                             struct value *out);

/* Builds a list in a zeroed `struct grown`. */
SDB_MUST_USE sdb_status sdb__list_add(const struct call *call, struct grown *list,
                                      struct json member);
SDB_MUST_USE sdb_status sdb__list_add_integer(const struct call *call, struct grown *list,
                                              int64_t number);
SDB_MUST_USE sdb_status sdb__list_end(const struct call *call, struct grown *list,
                                      struct value *out);

/*
 * Types a call. `signature` has a letter for the result, a colon, and one for each argument, the
 * last of which repeats:
 *
 *     e  an element, as a member. All `e` and `L` are cast to one element type.
 *     L  a list of those
 *     i, b, t, r  INTEGER, BOOLEAN, TEXT, REAL
 *     I, B, T, R  a list of those
 */
void sdb__list_bind(struct parse *p, struct expr *call, const char *signature);

/* The parts of a resolved x = ANY(list) or list_contains(list, x). */
struct list_membership {
    struct expr *operand; /* x, cast to the type of the elements */
    struct expr *member;  /* the same as a member */
    struct expr *list;
};

bool sdb__call_is_membership(const struct expr *x, struct list_membership *out);

/* Turns a list into a blob that is fit for a binary search. SQL cannot name it. */
extern const struct function sdb__function_sorted_list;
/*
 * For those two calls and x <> ALL(list): a function of that blob and the member, which has the
 * same result. NULL: `x` is another expression.
 */
const struct function *sdb__sorted_list_search(const struct expr *x, struct list_membership *out);

#define LIST_BINDER(name, signature)                                                               \
    static void name(struct parse *p, struct expr *call) { sdb__list_bind(p, call, signature); }
#define NESTED_SCALAR(word, min_args, max_args, fn, binder)                                        \
    {PURE_SCALAR(word, min_args, max_args, fn, STRICT_NONE), .bind = (binder)}
#define LIST_AND_ARRAY(word, min_args, max_args, fn, binder)                                       \
    NESTED_SCALAR("list_" word, min_args, max_args, fn, binder),                                   \
    NESTED_SCALAR("array_" word, min_args, max_args, fn, binder)

extern const struct function sdb__functions_list[], sdb__functions_list_access[],
    sdb__functions_list_search[], sdb__functions_list_aggregate[], sdb__functions_lambda[],
    sdb__functions_struct[];

/* A parameter in the body of a lambda: (the lambda's number, its own position). */
extern const struct function sdb__function_lambda_parameter;

#endif
