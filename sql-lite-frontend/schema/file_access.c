/* SPDX-License-Identifier: Apache-2.0 */
/* file_access.c: see file_access.h. */
#include "sql-lite-frontend/schema/file_access.h"

#include "engine/base/status.h"
#include "sql-lite-frontend/schema/connection.h"

#define TO_ALLOW                                                                                   \
    "to let it reach other files, use file_access=True in Python, fileAccess: true in Node.js, "   \
    "--file-access in the shell, or SDB_FEATURE_FILES in C"
#define IS_READ_ONLY "this connection is read-only; " TO_ALLOW

void sdb__file_access_reset(sdb_sql *sql, bool is_read_only)
{
    (void)sdb_sql_feature(sql, SDB_FEATURE_FILES, !is_read_only);
    sql->pragmas.file_access = is_read_only ? FILES_CONFINED : FILES_BY_DEFAULT;
}

void sdb__file_access_inherit(sdb_sql *sql, const sdb_sql *original)
{
    if (original->pragmas.file_access == FILES_CONFINED) sdb__file_access_reset(sql, true);
}

const char *sdb__file_access_obstacle(const sdb_sql *sql)
{
    if (sql->pragmas.file_access == FILES_CONFINED) return IS_READ_ONLY;
    /* A program that allows no attached database has not agreed to file access. */
    if (!session_has(sql, SDB_FEATURE_FILES) || !sql->limits[SDB_LIMIT_ATTACHED])
        return "this connection restricts access to other files";
    if (sql->pragmas.query_only && sql->pragmas.file_access != FILES_GRANTED)
        return "this connection has PRAGMA query_only on; " TO_ALLOW;
    return NULL;
}

sdb_status sdb__file_access_check_database(const sdb_sql *sql, const char *statement)
{
    if (sql->pragmas.file_access != FILES_CONFINED) return SDB_OK;
    return FAIL(SDB_DENIED, "%s is disabled, because " IS_READ_ONLY, statement);
}
