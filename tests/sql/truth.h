/* SPDX-License-Identifier: Apache-2.0 */
/*
 * truth.h: what comparisons and patterns say of values, worked out without the library: the second
 * opinion that oracles.c needs.
 *
 * Source: "Datatypes In SQLite", sections 4.2 (conversions) and 7.1 (which collation counts).
 * Not here: integers that no double is, texts with a NUL, and texts that only C takes for numbers.
 */
#ifndef SDB_TESTS_SQL_TRUTH_H
#define SDB_TESTS_SQL_TRUTH_H

#include <stdbool.h>
#include <sdb/sql.h>

/* In this order AND is the lesser of two, and OR the greater. */
enum truth { NO, UNKNOWN, YES };
enum leaning { TO_NONE, TO_BLOB, TO_TEXT, TO_NUMBER }; /* affinity */
enum ordering { BY_BINARY, BY_NOCASE, BY_RTRIM };      /* collation */
enum rank { OF_NOTHING, OF_COLUMN, OF_COLLATE };       /* where that comes from */
enum { LESS = 1, EQUAL = 2, GREATER = 4, NULLS_TOO = 8 };

/* A value, and how the expression that gave it is compared. */
struct operand {
    sdb_type type;
    char text[32]; /* of a number, too */
    enum leaning leaning;
    enum ordering ordering;
    enum rank rank;
};

static inline enum truth truth_not(enum truth a)
{
    return (enum truth)(YES - a);
}

static inline enum truth truth_and(enum truth a, enum truth b)
{
    return a < b ? a : b;
}

static inline enum truth truth_or(enum truth a, enum truth b)
{
    return a > b ? a : b;
}

/* Is `a` to `b` one of `wanted`: LESS | EQUAL for <=, EQUAL | NULLS_TOO for IS? */
enum truth truth_compare(struct operand a, unsigned wanted, struct operand b);
/* GLOB without [ ]; or LIKE, with ! as its ESCAPE. */
enum truth truth_match(struct operand a, const char *pattern, bool is_glob);

#endif
