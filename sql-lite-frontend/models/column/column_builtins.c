/* SPDX-License-Identifier: Apache-2.0 */
/* column_builtins.c: the access methods and SQL functions for column tables. */
#include "sql-lite-frontend/models/column/column_method.h"
#include "sql-lite-frontend/expr/function.h"

const struct method *const sdb__methods_column[] = {&sdb__column_method, &sdb__column_stats_method,
                                                    NULL};

const struct function sdb__functions_column[] = {{.name = NULL}};
