/* SPDX-License-Identifier: Apache-2.0 */
/* shell_extension.c: .load. The drop-in library, loaded at first use, supplies SQLite's API. */
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>

#include "sql-lite-frontend/sqlite3/extension_host.h"
#include "engine/platform/os.h"
#include "tools/shell/shell.h"

static int start_hosting(struct shell *shell)
{
    void *const library =
        dlopen(OS_RUN_PATH "libsdb-sqlite3" OS_LIBRARY_SUFFIX, RTLD_NOW | RTLD_LOCAL);
    const struct extension_host *host = library ? dlsym(library, "sdb__extension_host") : NULL;

    if (!host) return tool_fail(shell->tool, ".load needs libsdb-sqlite3: %s", dlerror());
    if (host->version() != sdb_version())
        return tool_fail(shell->tool, ".load needs an sdb that is linked to the shared libsdb");
    shell->host = host;
    shell->hosted =
        host->adopt(shell->db, shell->sql, strcmp(shell->path, ":memory:") == 0 ? "" : shell->path);
    return shell->hosted ? STATUS_DONE : tool_fail(shell->tool, "out of memory");
}

int shell_extension_run(struct shell *shell, const struct args *args)
{
    const char *problem;

    if (shell_sql_ready(shell) || (!shell->hosted && start_hosting(shell))) return STATUS_FAILED;
    problem = shell->host->load(shell->hosted, args->operand[0].text,
                                args->count > 1 ? args->operand[1].text : NULL);
    shell->txn = sdb_sql_txn(shell->sql);
    return problem ? tool_fail(shell->tool, "%s", problem) : STATUS_DONE;
}

int shell_extensions_after(const struct shell *shell, int done)
{
    const char *problem = shell->hosted ? shell->host->end_statement(shell->hosted) : NULL;

    return problem ? tool_fail(shell->tool, "%s", problem) : done;
}

void shell_extensions_close(struct shell *shell)
{
    if (!shell->hosted) return;
    shell->host->close(shell->hosted);
    shell->hosted = NULL;
    shell->sql = NULL;
}
