/* SPDX-License-Identifier: Apache-2.0 */
/* method_list.c: the built-in access methods. */
#include "sql-lite-frontend/method/method.h"
#include "sql-lite-frontend/spatial/spatial_methods.h"

const struct method *const sdb__methods_builtin[] = {
    &sdb__method_rtree, &sdb__method_rtree_i32, &sdb__method_spatial, &sdb__method_quadtree,
    NULL
};
