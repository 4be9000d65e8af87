/* SPDX-License-Identifier: Apache-2.0 */
/* method_list.c: the built-in access methods. */
#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/spatial/spatial_methods.h"
#include "sql-lite-frontend/text/fts_table.h"

const struct method *const sdb__methods_builtin[] = {
    &sdb__method_rtree, &sdb__method_rtree_i32, &sdb__method_spatial, &sdb__method_quadtree,
    &sdb__fts5_method,
    &sdb__fts5vocab_method,
    &sdb__fts5_config_method,
    &sdb__fts5_documents_method,
    &sdb__fts5_instances_method,
    &sdb__fulltext_method,
    NULL
};
