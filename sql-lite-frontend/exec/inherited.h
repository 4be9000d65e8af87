/* SPDX-License-Identifier: Apache-2.0 */
/*
 * inherited.h: SQL connections in a child process after fork().
 *
 * A connection is unusable there if its main database or an attached one is a file, because every
 * statement begins a transaction on all of them. Its statements are not torn down either: they may
 * hold cursors, spill files and tasks of a thread pool that only the parent has. If the main
 * database is in memory, the transactions are aborted, so that the child can still close it.
 */
#ifndef SDB_SQL_INHERITED_H
#define SDB_SQL_INHERITED_H

#include "engine/base/status.h"
#include "sql-lite-frontend/schema/connection.h"

static inline bool session_is_inherited(const struct sdb_sql *sql)
{
    if (sdb_is_inherited(sql->databases[DATABASE_MAIN].db)) return true;
    if (session_has_only_main(sql)) return false;
    for (int i = DATABASE_ATTACHED; i < DATABASES_MOST; i++)
        if (sql->databases[i].db && sdb_is_inherited(sql->databases[i].db)) return true;
    return false;
}

static inline sdb_status fail_inherited(void)
{
    return FAIL(SDB_INVALID, "a database opened before fork() cannot be used in the child process: "
                "open it again");
}

/* Returns SDB_INVALID for an unusable connection. */
static inline sdb_status session_check_process(const struct sdb_sql *sql)
{
    return session_is_inherited(sql) ? fail_inherited() : SDB_OK;
}

#endif
