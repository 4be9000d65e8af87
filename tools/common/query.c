/* SPDX-License-Identifier: Apache-2.0 */
/* query.c: the statement whose rows an export writes (query.h). */
#include "tools/common/query.h"

#include <sdb/hook.h>
#include <string.h>

#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/schema/file_access.h"
#include "tools/common/bytebuf.h"
#include "tools/common/regexp_function.h"

static bool has_table(sdb_sql *sql, const char *name)
{
    static const char select[] = "SELECT 1 FROM sqlite_schema WHERE name = ? COLLATE NOCASE AND "
                                 "type IN ('table', 'view')";
    sdb_stmt *stmt = NULL;
    bool found = sdb_stmt_prepare(sql, select, SDB_SQL_WHOLE, &stmt, NULL) == SDB_OK &&
                 sdb_stmt_bind_text(stmt, 1, name, strlen(name)) == SDB_OK &&
                 sdb_stmt_step(stmt) == SDB_OK;

    sdb_stmt_free(stmt);
    return found;
}

bool query_has_table(sdb_db *db, const char *name)
{
    sdb_sql *sql = NULL;
    bool found = sdb_sql_open(db, NULL, &sql) == SDB_OK && has_table(sql, name);

    sdb_sql_close(sql);
    return found;
}

static int prepare_scan(const struct tool *tool, sdb_sql *sql, const char *table, sdb_stmt **out)
{
    struct bytebuf select = {0};
    sdb_status status = SDB_NOMEM;

    /* The schema name keeps a missing table from being read as a file. */
    bytebuf_add_text(&select, "SELECT * FROM main.");
    bytebuf_add_quoted_text(&select, table, '"');
    if (!select.failed) status = sdb_stmt_prepare(sql, select.data, select.size, out, NULL);
    bytebuf_done(&select);
    if (status == SDB_INVALID && strstr(sdb_errmsg(), "no such table"))
        return tool_fail(tool, "%s", strstr(sdb_errmsg(), "no such table"));
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);
}

static int prepare_query(const struct tool *tool, sdb_sql *sql, const char *query, sdb_stmt **out)
{
    sdb_stmt *next = NULL;
    size_t size = 0;
    sdb_status status = sdb_stmt_prepare(sql, query, SDB_SQL_WHOLE, out, &size);
    bool has_more;

    if (status != SDB_OK) return tool_fail_status(tool, status);
    has_more = sdb_stmt_prepare(sql, query + size, SDB_SQL_WHOLE, &next, NULL) != SDB_OK || next;
    sdb_stmt_free(next);
    if (*out && sdb__stmt_takes_messages(*out))
        return tool_misuse(tool, "--query must be read-only; to export messages that it takes, "
                                 "insert them into a table first");
    if (has_more || !*out || !sdb_stmt_columns(*out) || !sdb_stmt_reads_only(*out))
        return tool_misuse(tool, "--query must be one read-only statement that returns rows");
    return STATUS_DONE;
}

int query_open(const struct tool *tool, sdb_db *db, const char *table, const char *query,
               sdb_sql **out_sql, sdb_stmt **out_stmt)
{
    sdb_status status;

    *out_sql = NULL;
    *out_stmt = NULL;
    if (table && query) return tool_misuse(tool, "give a table or --query, not both");
    status = sdb_sql_open(db, NULL, out_sql);
    if (status == SDB_OK) status = regexp_define(NULL, *out_sql);
    if (status != SDB_OK) return tool_fail_status(tool, status);
    sdb__file_access_reset(*out_sql, false); /* an export opens its source read-only by itself */
    sdb_sql_on_progress(*out_sql, tool_poll_interrupt, NULL);
    sdb_sql_on_warning(*out_sql, tool_warn, NULL);
    return table ? prepare_scan(tool, *out_sql, table, out_stmt)
                 : prepare_query(tool, *out_sql, query, out_stmt);
}
