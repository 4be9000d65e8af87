/* SPDX-License-Identifier: Apache-2.0 */
/* handlers.h: for the functions that return and set the pragmas of the table in settings.c. */
#ifndef SDB_SQL_PRAGMA_HANDLERS_H
#define SDB_SQL_PRAGMA_HANDLERS_H

#include <stdlib.h>

#include "sql-lite-frontend/expr/exprs.h"
#include "sql-lite-frontend/parse/ast.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/schema/connection.h"

struct pragma;

/* What a statement asks. */
struct asking {
    const struct pragma *pragma;
    const struct sdb_sql *sql;
    const struct database *database; /* NULL: there is no such one */
    const struct expr *given;        /* NULL: nothing is set */
};

/* A pragma's argument, in quotes or not. NULL: it is not a word. */
static inline const char *word_of(const struct expr *x)
{
    if (x->kind == EXPR_NAME) return x->name;
    if (x->kind != EXPR_VALUE || x->value.type != VALUE_TEXT) return NULL;
    return (const char *)x->value.data;
}

/* The number that a PRAGMA is told; `otherwise`: it is told something else, or nothing. */
static inline int64_t number_of(const struct expr *x, int64_t otherwise)
{
    struct value v = x && sdb__expr_is_literal(x) ? sdb__expr_literal(x) : value_int(otherwise);

    return sdb__value_integer(&v);
}

static inline bool is_on(const struct expr *x)
{
    const char *word = word_of(x);

    if (!word) return number_of(x, 0) != 0;
    return sdb__name_compare(word, "on") == 0 || sdb__name_compare(word, "true") == 0 ||
           sdb__name_compare(word, "yes") == 0 || strtol(word, NULL, 10) != 0;
}

/* ---- safety_settings.c -------------------------------------------------------------------- */

struct value sdb__tell_trust(const struct asking *a);
SDB_MUST_USE sdb_status sdb__set_trust(struct sdb_sql *sql, const struct statement *pragma);
SDB_MUST_USE sdb_status sdb__set_heap_limit(struct sdb_sql *sql, const struct statement *pragma);
/* SDB_INVALID for a word that is_on would take as false although it does not say so. */
SDB_MUST_USE sdb_status sdb__pragma_require_boolean(const struct statement *pragma);
/* Warns if the pragma asks for a maximum below `actual`, which is negative if there is none. */
void sdb__pragma_warn_of_maximum(struct sdb_sql *sql, const struct statement *pragma,
                                 int64_t actual);

/* ---- optimization_setting.c --------------------------------------------------------------- */

struct value sdb__tell_optimizations(const struct asking *a);
SDB_MUST_USE sdb_status sdb__set_optimizations(struct sdb_sql *sql, const struct statement *pragma);

/* Fails for a pragma that gives a key (safety_settings.c). */
SDB_MUST_USE sdb_status sdb__refuse_key_pragma(const struct statement *pragma);

static inline sdb_status no_database(const struct statement *pragma)
{
    return FAIL(SDB_INVALID, "unknown database %s", pragma->schema);
}

/* PRAGMA mmap_size (resource_settings.c) */
struct value sdb__tell_mmap(const struct asking *a);
SDB_MUST_USE sdb_status sdb__set_mmap(struct sdb_sql *sql, const struct statement *pragma);

#endif
