/* SPDX-License-Identifier: Apache-2.0 */
/* rowsource.h: functions that stand in FROM, and give rows. */
#ifndef SDB_SQL_ROWSOURCE_H
#define SDB_SQL_ROWSOURCE_H

#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/exec/op.h"

enum { ROW_FUNCTION_ROWS = 10 }; /* that one is thought to give */

struct row_function {
    const char *name;
    unsigned least, most; /* arguments */
    const char *const *columns; /* one that is NULL is the rowid */
    unsigned width;
    /* Adds all rows, which are copied. NULL: a series. */
    sdb_status (*list)(struct run *run, struct rowset *rows, const struct value *const *args,
                       unsigned count, int which);
    int which; /* of those that one function lists */
    const struct function *own; /* of the program's own: it is asked for some rows at a time */
};

/* A feature's function with an operator of its own. Its `which` is ROW_FUNCTION_PLANNED. */
enum { ROW_FUNCTION_PLANNED = INT32_MIN };
struct planned_function {
    struct row_function base;
    struct op *(*plan)(struct planner *planner, const struct source *source,
                       const struct scope *scope);
};

extern const struct planned_function sdb__range_function; /* op_range.c */
extern const struct planned_function sdb__unnest_function; /* resolve/unnest_source.c */
/* Gives unnest() a column for each of its arguments, which are resolved. */
void sdb__unnest_set_columns(struct parse *p, struct source *source);

/* One that the connection has of its own; NULL: there is none, or p has failed (func_rows.c). */
struct resolver;
const struct row_function *sdb__own_source(struct resolver *r, const struct source *source);

/* Gives range(), generate_series() and unnest() their column types. Others stay unchanged. */
void sdb__resolve_range(struct resolver *r, struct source *source, struct select *core);
/* Refuses times among the resolved arguments of a generate_series() of integers. */
void sdb__check_integer_series(struct parse *p, const struct source *source);

/* Calls source->function with its arguments, which `scope` has. */
struct op *sdb__op_call(struct planner *planner, const struct source *source,
                        const struct scope *scope);

enum {
    JSON_EACH_DEEP = 1,        /* also the members of members */
    JSON_EACH_BINARY = 2,      /* arrays and objects are returned as JSONB */
    JSON_EACH_UNUSED_SHIFT = 2 /* from there on, a bit for each column whose value is not read */
};
/* Lists the members of an array or object (func_each.c). */
sdb_status sdb__json_each(struct run *run, struct rowset *rows, const struct value *const *args,
                          unsigned count, int flags);
/* Lists the prepared transactions (prepared_sql.c). */
sdb_status sdb__prepared_rows(struct run *run, struct rowset *rows, const struct value *const *args,
                              unsigned count, int which);

#endif
