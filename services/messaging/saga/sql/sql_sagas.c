/* SPDX-License-Identifier: Apache-2.0 */
/* sql_sagas.c: sagas have no SQL functions, and register only their kind of data. */
#include "index/model/data_kind.h"
#include "sql-lite-frontend/expr/sql_feature.h"

extern const struct data_kind sdb__kind_sagas;

const struct sql_feature sdb__feature_sagas = {
    .kinds = FEATURE_KINDS(&sdb__kind_sagas),
};
