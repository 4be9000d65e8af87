/* SPDX-License-Identifier: Apache-2.0 */
/* import_builtins.c: the access methods and SQL functions for file import. */
#include "sql-lite-frontend/expr/function.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/files/import/file_rows.h"
#include "sql-lite-frontend/files/import/file_source.h"
#include "sql-lite-frontend/resolve/resolve.h"

static const struct method *const import_methods[] = {
    &sdb__method_read_csv, &sdb__method_read_json, &sdb__method_read_geojson,
    &sdb__method_read_xlsx, &sdb__method_read_csv_auto, &sdb__method_read_json_auto, NULL};

static struct table *find_data_file(struct resolver *r, struct source *source)
{
    if (!sdb__file_make_call(r, source) || r->p->status != SDB_OK) return NULL;
    return sdb__file_resolve(r, source);
}

const struct sql_feature sdb__feature_import = {
    .methods = import_methods,
    .find_table = find_data_file,
    .copy = sdb__copy_run,
};
