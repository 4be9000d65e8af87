/* SPDX-License-Identifier: Apache-2.0 */
/* column_builtins.c: the access methods and SQL functions for column tables. */
#include "index/model/data_kind.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/models/column/column_method.h"
#include "sql-lite-frontend/expr/function.h"

static const struct method *const column_methods[] = {
    &sdb__column_method, &sdb__column_stats_method, NULL};

extern const struct data_kind sdb__kind_columns;

const struct sql_feature sdb__feature_column = {
    .methods = column_methods,
    .kinds = FEATURE_KINDS(&sdb__kind_columns),
};
