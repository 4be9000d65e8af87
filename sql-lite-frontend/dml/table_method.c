/* SPDX-License-Identifier: Apache-2.0 */
/* table_method.c: the kinds of tables (table_method.h). */
#include "sql-lite-frontend/schema/table_method.h"

#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/dml/matview.h"
#include "sql-lite-frontend/dml/matview_origin.h"
#include "sql-lite-frontend/dml/method_write.h"
#include "sql-lite-frontend/plan/plan_method.h"
#include "sql-lite-frontend/resolve/source_calls.h"

const struct table_method sdb__row_tables = {
    .estimate = sdb__rows_estimate,
    .consider = sdb__rows_consider,
    .scan = sdb__rows_scan,
    .insert = sdb__writer_insert,
    .update = sdb__writer_update,
    .remove = sdb__writer_delete,
    .fetch = sdb__writer_read,
};

/* As in SQLite, a virtual table gets the row as the statement first read it. */
static sdb_status keep_row(struct writer *w, const struct value **row)
{
    (void)w;
    (void)row;
    return SDB_OK;
}

const struct table_method sdb__virtual_tables = {
    .estimate = sdb__virtual_estimate,
    .consider = sdb__virtual_consider,
    .scan = sdb__method_scan,
    .insert = sdb__virtual_insert,
    .update = sdb__virtual_update,
    .remove = sdb__virtual_delete,
    .fetch = keep_row,
};

const struct table_method sdb__engine_tables = {
    .estimate = sdb__virtual_estimate,
    .consider = sdb__virtual_consider,
    .scan = sdb__method_scan,
    .insert = sdb__engine_insert,
    .update = sdb__engine_update,
    .remove = sdb__virtual_delete,
    .fetch = sdb__engine_fetch,
    .define = sdb__engine_define,
};

const struct stored_views sdb__stored_views = {
    .resolve = sdb__matview_resolve_guarded,
    .reads_stale_table = sdb__matview_reads_stale_table,
};
