/* SPDX-License-Identifier: Apache-2.0 */
/* jsonpath_functions.h: the SQL functions for JSONPath. Each returns a JSON array, or NULL. */
#ifndef SDB_SQL_MODELS_DOCUMENT_JSONPATH_FUNCTIONS_H
#define SDB_SQL_MODELS_DOCUMENT_JSONPATH_FUNCTIONS_H

#include "sql-lite-frontend/expr/function.h"

/* jsonpath_query(json, path): the selected values. */
sdb_status sdb__jsonpath_query_function(const struct call *call, const struct value *const *args,
                                        unsigned count, struct value *out);
/* jsonpath_paths(json, path): their normalized paths. */
sdb_status sdb__jsonpath_paths_function(const struct call *call, const struct value *const *args,
                                        unsigned count, struct value *out);

#endif
