/* SPDX-License-Identifier: Apache-2.0 */
/* shim_fts5.c: the drop-in library's side of fts5_api (models/text/fts5_abi.h). */
#include "sql-lite-frontend/models/text/fts5_abi.h"
#include "sql-lite-frontend/sqlite3/shim.h"

static void run_auxiliary(sqlite3_context *context, int count, sqlite3_value **args)
{
    const struct fts5_invocation *invocation = context->user_data;

    invocation->function(invocation->api, invocation->row, context, count, args);
}

static sdb_status invoke_auxiliary(void *db, sdb_call *call, struct fts5_invocation *invocation)
{
    return shim_call(call, db, invocation, run_auxiliary);
}

static int install_fts5_host(sqlite3 *db, struct fts5_api *first, struct fts5_api *second)
{
    struct fts5_host host = {db, invoke_auxiliary, shim_fail_callback, {first, second}, NULL};
    sqlite3_stmt *stmt;
    int code = shim_prepare_internal(db, &stmt, "SELECT fts5(?1)"), stepped;

    if (code != SQLITE_OK) return code;
    code = sqlite3_bind_pointer(stmt, 1, &host, FTS5_HOST_POINTER, NULL);
    if (code == SQLITE_OK) (void)sqlite3_step(stmt);
    stepped = sqlite3_finalize(stmt);
    db->fts5 = host.api;
    return code == SQLITE_OK ? stepped : code;
}

void shim_expect_pointer(sqlite3 *db, const char *type)
{
    /* After a failure, the program's own call of fts5() reports an error. */
    if (!db->fts5 && type && strcmp(type, FTS5_API_POINTER) == 0)
        (void)install_fts5_host(db, NULL, NULL);
}

int shim_lend_tokenizers(const sqlite3 *first, const sqlite3 *second, sqlite3 *to)
{
    if (!first->fts5 && !second->fts5) return SQLITE_OK;
    return install_fts5_host(to, first->fts5, second->fts5);
}
