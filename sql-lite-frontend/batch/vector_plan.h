/* SPDX-License-Identifier: Apache-2.0 */
/* vector_plan.h: reads the result of an operator as vectors, if it has them. */
#ifndef SDB_SQL_BATCH_VECTOR_PLAN_H
#define SDB_SQL_BATCH_VECTOR_PLAN_H

#include "engine/batch/vector.h"
#include "sql-lite-frontend/exec/op.h"

/* Whether sdb__open_stream gets vectors from an operator, and does not make them of its rows. */
bool sdb__op_has_vectors(const struct op *op);

/*
 * Reads the next rows of an open operator as op->width vectors, which are valid until the next
 * call, or returns SDB_END. It continues after the rows that op_next has returned. SDB_NOTFOUND,
 * without a message: use op_next, because the operator produces rows.
 */
SDB_MUST_USE sdb_status sdb__op_next_vectors(struct op *op, const struct vector **out_columns,
                                             struct selection *out);
/* Whether sdb__op_next_vectors would read from the operator now. */
bool sdb__op_gives_vectors(const struct op *op);

#endif
