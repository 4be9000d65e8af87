/* SPDX-License-Identifier: Apache-2.0 */
/* method_list.c: the built-in access methods. */
#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/models/spatial/spatial_methods.h"
#include "sql-lite-frontend/models/text/fts_table.h"

static const struct method *const text_and_spatial[] = {
    &sdb__method_rtree, &sdb__method_rtree_i32, &sdb__method_spatial, &sdb__method_quadtree,
    &sdb__fts5_method,
    &sdb__fts5vocab_method,
    &sdb__fts5_config_method,
    &sdb__fts5_documents_method,
    &sdb__fts5_instances_method,
    &sdb__fulltext_method,
    NULL
};

const struct method *const *const sdb__methods_builtin[] = {
    text_and_spatial,
    sdb__methods_import,
    sdb__methods_column,
    sdb__methods_parquet,
    sdb__methods_series,
    sdb__methods_document,
    sdb__methods_pipeline,
    sdb__methods_graph,
    sdb__methods_cypher,
    NULL
};
