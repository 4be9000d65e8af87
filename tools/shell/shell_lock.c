/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_lock.c: SQLite's locking rules for the shell's statements (sdb/locking.h), so that it takes
 * turns with programs on the drop-in library, which do not expect a COMMIT to conflict.
 */
#include <sdb/locking.h>
#include <time.h>

#include "engine/base/status.h"
#include "index/kv/core/lock_wait.h"
#include "index/kv/core/priority.h"
#include "tools/shell/shell.h"

enum { ADMISSION_POLL_NS = 5000000 };

static sdb_status check_shell_interrupt(void *unused)
{
    (void)unused;
    return tool_interrupted() ? FAIL(SDB_CANCELLED, "interrupted") : SDB_OK;
}

static sdb_status lock_database(const struct shell *shell, sdb_db *db, sdb_use use)
{
    const int busy_ms = shell->tool->busy_ms;
    const unsigned timeout_ms = busy_ms > 0 ? (unsigned)busy_ms : SDB_SHARE_TIMEOUT_MS;
    const double deadline = tool_seconds() + timeout_ms / 1000.0;
    sdb_status status;

    while ((status = sdb_sql_admit(shell->sql, db, use)) == SDB_BUSY && !tool_interrupted() &&
           tool_seconds() < deadline)
        (void)nanosleep(&(struct timespec){0, ADMISSION_POLL_NS}, NULL);
    if (status != SDB_OK || use != SDB_USE_WRITE) return status;
    TRY(sdb__priority_await_before_lock(db, (struct priority_watch){check_shell_interrupt, NULL}));
    status = sdb__share_lock_at_once(db, timeout_ms);
    if (status == SDB_OK) status = sdb_sql_begin_write(shell->sql, db);
    if (status != SDB_OK) sdb_share_unlock(db);
    return status;
}

sdb_status shell_lock(struct shell *shell, sdb_stmt *stmt)
{
    sdb_status status = SDB_OK;
    sdb_db *db;

    for (unsigned i = 0; status == SDB_OK && sdb_sql_database(shell->sql, i, &db); i++) {
        sdb_use use = sdb_stmt_use(stmt, db);
        struct expiry_hold hold = {0};

        if (use == SDB_USE_NONE || sdb_share_has_lock(db)) continue;
        if (sdb_is_readonly(db)) use = SDB_USE_READ;
        if (use == SDB_USE_WRITE) sdb__lock_wait_begin(db, &hold);
        status = lock_database(shell, db, use);
        sdb__lock_wait_end(db, &hold, status == SDB_BUSY);
    }
    if (status != SDB_OK) shell_unlock(shell);
    return status;
}

void shell_unlock(struct shell *shell)
{
    sdb_db *db;

    if (sdb_sql_txn(shell->sql)) return;
    for (unsigned i = 0; sdb_sql_database(shell->sql, i, &db); i++) sdb_share_unlock(db);
}
