/* SPDX-License-Identifier: Apache-2.0 */
/* handlers.h: for the functions that return and set the pragmas of the table in settings.c. */
#ifndef SDB_SQL_PRAGMA_HANDLERS_H
#define SDB_SQL_PRAGMA_HANDLERS_H

#include "sql-lite-frontend/parse/ast.h"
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

/* ---- optimization_setting.c --------------------------------------------------------------- */

struct value sdb__tell_optimizations(const struct asking *a);
SDB_MUST_USE sdb_status sdb__set_optimizations(struct sdb_sql *sql, const struct statement *pragma);
struct value sdb__tell_row_order(const struct asking *a);
SDB_MUST_USE sdb_status sdb__set_row_order(struct sdb_sql *sql, const struct statement *pragma);

#endif
