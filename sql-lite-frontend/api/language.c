/* SPDX-License-Identifier: Apache-2.0 */
/* language.c: chooses the language of a statement, and keeps another language's plan current. */
#include "sql-lite-frontend/api/language.h"

#include <sdb/connection.h>

#include "engine/base/status.h"

sdb_status sdb_stmt_prepare(sdb_sql *sql, const char *text, size_t size, sdb_stmt **out_stmt,
                            size_t *out_size)
{
    return sdb__stmt_prepare(sql, NULL, NULL, text, size, out_stmt, out_size);
}

const struct language sdb__sqlite_dialect = {0};

sdb_status sdb_stmt_prepare_sqlite(sdb_sql *sql, const char *text, size_t size, sdb_stmt **out_stmt,
                                   size_t *out_size)
{
    return sdb__stmt_prepare(sql, &sdb__sqlite_dialect, NULL, text, size, out_stmt, out_size);
}

const struct language sdb__untrusted_sql = {0};

sdb_status sdb_stmt_prepare_untrusted(sdb_sql *sql, const char *text, size_t size,
                                      sdb_stmt **out_stmt, size_t *out_size)
{
    return sdb__stmt_prepare(sql, &sdb__untrusted_sql, NULL, text, size, out_stmt, out_size);
}

int sdb_stmt_is_standard(const sdb_stmt *stmt)
{
    return stmt->parse.is_standard;
}

sdb_status sdb__language_refresh(struct sdb_stmt *s, sdb_status (*replan)(struct sdb_stmt *s))
{
    sdb_status status = SDB_OK;

    do {
        TRY(sdb__session_schema(s->sql, s->run.txns));
        if (status == SDB_END || !stmt_is_current(s) || s->parse.status != SDB_OK) TRY(replan(s));
        status = s->language->begin(s);
    } while (status == SDB_END);
    return status;
}
