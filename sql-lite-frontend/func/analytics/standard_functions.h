/* SPDX-License-Identifier: Apache-2.0 */
/* standard_functions.h: the functions that the standard dialect adds, or defines differently. */
#ifndef SDB_SQL_FUNC_ANALYTICS_STANDARD_FUNCTIONS_H
#define SDB_SQL_FUNC_ANALYTICS_STANDARD_FUNCTIONS_H

#include "sql-lite-frontend/expr/function.h"

/* The usual name of a function that has several. */
const char *sdb__standard_synonym(const char *name, unsigned count);
/* NULL: the name means what it does in SQLite's dialect. */
const struct function *sdb__standard_function(const char *name, unsigned count);
bool sdb__function_is_standard(const struct function *function);

#endif
