/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_builtins.c: the access methods and SQL functions for Parquet files. */
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/files/parquet/parquet_scan.h"

static const struct method *const parquet_methods[] = {&sdb__read_parquet, NULL};

const struct sql_feature sdb__feature_parquet = {
    .methods = parquet_methods,
};
