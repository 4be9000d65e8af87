/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_source.h: cypher(…) in FROM, for the resolver and the planner of SQL. */
#ifndef SDB_SQL_MODELS_CYPHER_CYPHER_SOURCE_H
#define SDB_SQL_MODELS_CYPHER_CYPHER_SOURCE_H

#include "sql-lite-frontend/ops/rowsource.h"

enum { ROW_FUNCTION_CYPHER = INT32_MIN }; /* row_function.which */

/* The function, with the columns of the call's query. NULL: r->p has failed. */
const struct row_function *sdb__cypher_source(struct resolver *r, const struct source *source);
struct op *sdb__cypher_op(struct planner *planner, const struct source *source,
                          const struct scope *scope);
/* The scalar cypher(), bound to the attached database whose view or trigger calls it. */
const struct function *sdb__cypher_scalar(struct resolver *r);

#endif
