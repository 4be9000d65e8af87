/* SPDX-License-Identifier: Apache-2.0 */
/* own.h: what functions that a program defines have in common (func_own.c, func_rows.c). */
#ifndef SDB_SQL_OWN_H
#define SDB_SQL_OWN_H

#include <sdb/function.h>

#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/exec/op.h"

struct own_state {
    void *memory;
    uint64_t steps;
    bool begun, finished;
};

/* Rows that a function gives. */
struct giving {
    struct rowset *rows;  /* NULL: the row has names of columns */
    struct value *row;    /* the present one */
    unsigned width, at;
    struct arena texts;   /* what it points to */
};

struct sdb_call {
    const struct call *call;
    struct own_state *state; /* NULL: of a function for each row */
    const struct value *const *args;
    unsigned count;
    struct value out;
    struct giving *giving;   /* NULL: it gives one value */
    sdb_status status;       /* of what it gave */
    bool is_unchanged;       /* sdb_call_is_unchanged */
};

static inline const sdb_function *own_of(const struct call *call)
{
    return &((const struct own_function *)call->function)->own;
}

/* A function in FROM, while its rows are read. Zero-initialise, but for: */
struct own_rows {
    const struct function *function;
    struct arena arena; /* what it keeps */
    struct own_state state;
};

/* Its next rows; *out_over: the last ones. Then, or before, end it. */
SDB_MUST_USE sdb_status sdb__own_rows(struct own_rows *o, struct run *run, struct rowset *rows,
                                      const struct value *const *args, unsigned count,
                                      bool *out_over);
void sdb__own_rows_end(struct own_rows *o, struct run *run);

/* Takes a value of a row that is being given. */
void sdb__own_take(sdb_call *call, const struct value *value);

#endif
