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

/* Their `which` is ROW_FUNCTION_PLANNED too, and sdb__op_call knows their operators. */
extern const struct row_function sdb__range_function, sdb__time_series_function;
extern const struct row_function sdb__unnest_function;

/* The hidden column of an argument. */
struct argument {
    const char *name;
    enum affinity affinity;
    struct value standard; /* if it is left out */
};

enum { HIDDEN_MOST = 3 };

/* One for each argument that the function may take. NULL: it has no hidden columns. */
const struct argument *sdb__row_function_arguments(const struct row_function *f);
/* The built-in function of that name that has hidden columns or no arguments, or NULL. */
const struct row_function *sdb__row_function_find(const char *name);

enum {
    JSON_EACH_DEEP = 1,        /* also the members of members */
    JSON_EACH_BINARY = 2,      /* arrays and objects are returned as JSONB */
    JSON_EACH_UNUSED_SHIFT = 2 /* from there on, a bit for each column whose value is not read */
};
/* Lists the members of an array or object (func_each.c). */
sdb_status sdb__json_each(struct run *run, struct rowset *rows, const struct value *const *args,
                          unsigned count, int flags);

#endif
