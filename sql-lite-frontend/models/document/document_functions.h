/* SPDX-License-Identifier: Apache-2.0 */
/* document_functions.h: the scalar SQL functions that apply filters and updates to JSON text. */
#ifndef SDB_SQL_MODELS_DOCUMENT_DOCUMENT_FUNCTIONS_H
#define SDB_SQL_MODELS_DOCUMENT_DOCUMENT_FUNCTIONS_H

#include "sql-lite-frontend/expr/function.h"

/* doc_match(document, filter) and doc_update(document, update) */
sdb_status sdb__doc_match_function(const struct call *call, const struct value *const *args,
                                   unsigned count, struct value *out);
sdb_status sdb__doc_update_function(const struct call *call, const struct value *const *args,
                                    unsigned count, struct value *out);

#endif
