/* SPDX-License-Identifier: Apache-2.0 */
/* shell_recover.c: .recover. It closes the database, which the next command opens again. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/commands/cmd_recover.h"
#include "tools/shell/shell.h"

/* Recovers into a temporary file, and dumps that. */
static int dump_recovered(struct shell *shell, const struct args *args, const char *path)
{
    const char *temporary = getenv("TMPDIR");
    char folder[PATH_MAX], file[PATH_MAX + sizeof "/recovered.sdb"];
    bool created;
    int done;

    (void)snprintf(folder, sizeof folder, "%s/sdb-recover.XXXXXX",
                   temporary && *temporary ? temporary : "/tmp");
    if (!mkdtemp(folder))
        return tool_fail(shell->tool, "cannot create %s: %s", folder, strerror(errno));
    (void)snprintf(file, sizeof file, "%s/recovered.sdb", folder);
    done = recover_to(shell->tool, path, file, stderr, false, &created);
    if (created && tool_open(shell->tool, file, TOOL_READ, &shell->db)) done = STATUS_FAILED;
    shell->tool->path = path;
    (void)unlink(file); /* now, because a closed pipe may end the process */
    (void)rmdir(folder);
    if (shell->db && shell_dump_print(shell, args)) done = STATUS_FAILED;
    return shell_close(shell, done);
}

int shell_recover_run(struct shell *shell, const struct args *args)
{
    const char *path = shell->deferred ? shell->deferred : shell->path;
    bool created;

    if (shell->tool->backend || shell->scratch || strcmp(path, ":memory:") == 0)
        return tool_fail(shell->tool, "only a database file can be recovered");
    if (shell->txn) return tool_fail(shell->tool, "end the open transaction first");
    if (shell->db) { /* the resolved path is still right after .cd */
        char *resolved = strdup(sdb_path(shell->db));

        if (!resolved) return tool_fail(shell->tool, "out of memory");
        free(shell->path);
        path = shell->path = resolved;
    }
    (void)shell_close(shell, STATUS_DONE); /* a failure has been printed, and leaves the log */
    shell->deferred = path;
    shell->has_recovered = true;
    if (!args->count) return dump_recovered(shell, args, path);
    return recover_to(shell->tool, path, args->operand[0].text, stdout, false, &created);
}
