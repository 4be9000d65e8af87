/* SPDX-License-Identifier: Apache-2.0 */
/*
 * side_effects.h: calls from stored SQL to functions with SDB_FUNCTION_SIDE_EFFECTS.
 *
 * The resolver binds such a call to a copy of the function (resolve/schema_trust.h). Each time that
 * the copy is called, it reports a warning, or fails during a check of a database.
 * That is decided at run time, because a virtual table may keep a plan that it made earlier.
 */
#ifndef SDB_SQL_EXEC_SIDE_EFFECTS_H
#define SDB_SQL_EXEC_SIDE_EFFECTS_H

#include "sql-lite-frontend/exec/op.h"
#include "sql-lite-frontend/expr/function.h"

struct stored_call {
    struct own_function copy; /* first; its `is_stored_call` is set */
    const char *kind, *name;  /* of the definition that has the call; `name` may be NULL */
};

/* SDB_INVALID: the function must not be called. */
SDB_MUST_USE sdb_status sdb__stored_call_begin(const struct stored_call *call);

/* Precedes each call of a program's function. */
SDB_MUST_USE static inline sdb_status own_call_begin(const struct function *function)
{
    return ((const struct own_function *)function)->is_stored_call
               ? sdb__stored_call_begin((const struct stored_call *)function) : SDB_OK;
}

#endif
