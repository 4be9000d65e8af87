/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_source.h: cypher(…) in FROM, for the resolver and the planner of SQL. */
#ifndef SDB_SQL_MODELS_CYPHER_CYPHER_SOURCE_H
#define SDB_SQL_MODELS_CYPHER_CYPHER_SOURCE_H

#include "sql-lite-frontend/func/table/rowsource.h"

extern const struct sql_feature sdb__feature_cypher;

/* The function, with the columns of the call's query. NULL: r->p has failed. */
const struct row_function *sdb__cypher_source(struct resolver *r, const struct source *source);
struct op *sdb__cypher_op(struct planner *planner, const struct source *source,
                          const struct scope *scope);

#endif
