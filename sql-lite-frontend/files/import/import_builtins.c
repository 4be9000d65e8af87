/* SPDX-License-Identifier: Apache-2.0 */
/* import_builtins.c: the access methods and SQL functions for file import. */
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/files/import/file_rows.h"

const struct method *const sdb__methods_import[] = {&sdb__method_read_csv, &sdb__method_read_json,
                                                    NULL};

const struct function sdb__functions_import[] = {{.name = NULL}};
