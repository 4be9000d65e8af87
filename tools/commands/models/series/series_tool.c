/* SPDX-License-Identifier: Apache-2.0 */
/* series_tool.c: what series tables add to import, export and the shell's .import. */
#include <sdb/connection.h>
#include <string.h>
#include <strings.h>

#include "tools/commands/models/series/series_transfer.h"
#include "tools/common/bytebuf.h"
#include "tools/common/tool_feature.h"

/* Merging is unexpected only if the definition does not say what to do with duplicates. */
static sdb_status read_would_merge(sdb_sql *sql, const char *schema, const char *table,
                                   const char **out_message)
{
    struct bytebuf text = {0};
    sdb_stmt *stmt = NULL;
    sdb_status status;

    bytebuf_add_text(&text, "SELECT 1 FROM ");
    bytebuf_add_quoted_text(&text, schema, '"');
    bytebuf_add_text(&text, ".sqlite_master WHERE name = ? COLLATE NOCASE AND "
                            "sql NOT LIKE '%)%engine%series%(%duplicates%=%'");
    status = text.failed ? SDB_NOMEM
                         : sdb_stmt_prepare_sqlite(sql, text.data, text.size, &stmt, NULL);
    if (status == SDB_OK) status = sdb_stmt_bind_text(stmt, 1, table, strlen(table));
    if (status == SDB_OK) status = sdb_stmt_step(stmt);
    if (status == SDB_OK) *out_message = "a row has the same tags and time, or a constraint failed";
    sdb_stmt_free(stmt);
    bytebuf_done(&text);
    return status;
}

static sdb_status find_merging(sdb_sql *sql, const char *database, const char *table,
                               const char **out_message)
{
    struct bytebuf schema = {0};
    sdb_stmt *stmt = NULL;
    sdb_column_facts facts = {.size = sizeof facts};
    sdb_status status = sdb_sql_describe(sql, database, table, NULL, &facts);

    if (status != SDB_OK || !facts.engine || strcasecmp(facts.engine, "series") != 0)
        return status == SDB_NOTFOUND ? SDB_OK : status;
    status = sdb_stmt_prepare_sqlite(
        sql, "SELECT schema FROM pragma_table_list(?) WHERE schema = "
        "coalesce(?, schema) COLLATE NOCASE ORDER BY schema <> 'temp'", SDB_SQL_WHOLE, &stmt, NULL);
    if (status == SDB_OK) status = sdb_stmt_bind_text(stmt, 1, table, strlen(table));
    if (status == SDB_OK && database)
        status = sdb_stmt_bind_text(stmt, 2, database, strlen(database));
    if (status == SDB_OK) status = sdb_stmt_step(stmt);
    if (status == SDB_OK) {
        const sdb_slice name = sdb_stmt_text(stmt, 0);

        bytebuf_add(&schema, name.data, name.size);
        status = schema.failed ? SDB_NOMEM
                               : read_would_merge(sql, bytebuf_text(&schema), table, out_message);
    }
    sdb_stmt_free(stmt);
    bytebuf_done(&schema);
    return status == SDB_END ? SDB_OK : status;
}

static const struct tool_option series_tool_options[] = {
    {"precision", "UNIT", "of line protocol's timestamps: ns, us, ms or s",
     .commands = "import,export", .rank = 30},
    {"skip-strings", NULL, "leave out line protocol's string fields",
     .commands = "import", .rank = 30},
    {0},
};

const struct tool_feature tool_feature_series = {
    .options = series_tool_options,
    .importer = {series_import, NULL, series_is_selected},
    .exporter = {series_export, NULL, series_is_selected},
    .find_merging = find_merging,
};
