/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_builtins.c: the access methods and SQL functions for Parquet files. */
#include "sql-lite-frontend/files/parquet/parquet_scan.h"

const struct method *const sdb__methods_parquet[] = {&sdb__read_parquet, NULL};

const struct function sdb__functions_parquet[] = {{.name = NULL}};
