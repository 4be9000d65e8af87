/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_files.c: scripts that are read, and files that results go to: .read, .output, .once.
 *
 * Idea: a file takes the place of standard output itself, so that whatever prints goes there. The
 *   errors stay where they are.
 * Invariants: I1 standard output is back when the shell ends, and when another file is named.
 *   I2 a file that could not be written in full is removed.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "sql-lite-frontend/api/copy_sources.h"
#include "tools/common/files.h"
#include "tools/common/keys.h"
#include "tools/shell/shell.h"

enum { READ_DEPTH = 25 };

FILE *shell_program(const char *command, const char *way)
{
    return popen(command, way); /* the one place: a person has asked for it */
}

/* Removes an incomplete file. One that was reached through a symbolic link is emptied instead. */
static void discard_file(const char *path, const struct stat *written)
{
    struct stat named;

    if (!S_ISREG(written->st_mode) || stat(path, &named) != 0 || named.st_ino != written->st_ino ||
        named.st_dev != written->st_dev)
        return;
    if (lstat(path, &named) == 0 && S_ISREG(named.st_mode) && unlink(path) == 0) return;
    if (truncate(path, 0) != 0) tool_note("sdb: cannot remove the incomplete file %s; delete it "
                                          "manually", path);
}

int shell_program_end(const struct shell *shell, FILE *pipe, const char *command)
{
    const int status = pclose(pipe);

    if (status == 0) return STATUS_DONE;
    if (status < 0)
        return tool_fail(shell->tool, "cannot wait for \"%s\": %s", command, strerror(errno));
    return tool_fail(shell->tool, "\"%s\" %s %d, so its data may be incomplete", command,
                     WIFEXITED(status) ? "exited with status" : "was ended by signal",
                     WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
}

/* Closes a file. Returns `error`, or the errno of a write that failed only now. */
static int close_target(const struct shell_output *output, int error)
{
    struct stat written;
    bool known;

    known = fstat(output->fd, &written) == 0;
    if (close(output->fd) != 0 && !error) error = errno;
    if (error && known) discard_file(output->target, &written);
    return error;
}

int shell_output_end(struct shell *shell, int done)
{
    struct shell_output *output = &shell->output;
    int error;

    if (!output->redirected) return done;
    error = tool_take_output_error();
    (void)dup2(output->saved, STDOUT_FILENO);
    (void)close(output->saved);
    if (!output->pipe) error = close_target(output, error);
    else if (shell_program_end(shell, output->pipe, output->target + 1)) done = STATUS_FAILED;
    if (error)
        done = tool_fail(shell->tool, "cannot write \"%s\": %s", output->target, strerror(error));
    free(output->target);
    *output = (struct shell_output){.redirected = false};
    return done;
}

int shell_output_after(struct shell *shell, int done)
{
    struct shell_output *output = &shell->output;

    if (!output->redirected) return done;
    tool_flush_output();
    if (ferror(stdout) || (output->commands && --output->commands == 0))
        return shell_output_end(shell, done);
    return done;
}

int shell_create_file(const struct shell *shell, const char *path)
{
    mode_t denied = 0;

    if (!shell->sql || tool_is_directory(path)) return tool_create_file(shell->tool, path);
    if (sdb__sources_denied(shell->sql, NULL, &denied) == SDB_OK &&
        sdb__sources_narrow(shell->sql, NULL, -1, path) == SDB_OK) {
        const mode_t mask = umask(S_IRWXG | S_IRWXO);

        (void)umask(mask | denied);
        const int fd = tool_create_file(shell->tool, path);

        (void)umask(mask);
        if (fd < 0 || sdb__sources_narrow(shell->sql, NULL, fd, path) == SDB_OK) return fd;
        (void)close(fd);
    }
    tool_note("sdb: %s", sdb_errmsg());
    errno = EPERM;
    return -1;
}

sdb_status shell_output_narrow(const struct shell *shell, const sdb_stmt *stmt)
{
    const struct shell_output *output = &shell->output;

    if (!output->redirected || output->pipe || !sdb_stmt_columns(stmt)) return SDB_OK;
    return sdb__query_narrow(stmt, output->fd, output->target);
}

/* Opens the file or starts the program. Returns its descriptor, or -1 with errno set. */
static int open_target(const struct shell *shell, struct shell_output *output)
{
    if (*output->target != '|') return output->fd = shell_create_file(shell, output->target);
    output->pipe = shell_program(output->target + 1, "w");
    return output->pipe ? fileno(output->pipe) : -1;
}

static int redirect(struct shell *shell, const char *target)
{
    struct shell_output *output = &shell->output;
    int fd = -1, done = shell_output_end(shell, STATUS_DONE);

    if (done || strcmp(target, "stdout") == 0) return done;
    if (tool_is_database(shell->tool, target))
        return tool_fail(shell->tool, "%s is the database itself; choose another file", target);
    tool_flush_output();
    if (ferror(stdout)) return STATUS_FAILED; /* reported at exit; the file is not to blame */
    output->target = strdup(target);
    output->saved = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (output->target && output->saved >= 0) fd = open_target(shell, output);
    output->redirected = fd >= 0 && dup2(fd, STDOUT_FILENO) >= 0;
    if (output->redirected) keys_note_plain_export(shell->tool);
    if (output->redirected) return STATUS_DONE;
    done = tool_fail(shell->tool, "cannot write \"%s\": %s", target, strerror(errno));
    if (output->saved >= 0) (void)close(output->saved);
    if (fd >= 0) (void)close_target(output, 0);
    free(output->target);
    *output = (struct shell_output){.redirected = false};
    return done;
}

/* The words of a command that begins with |, or a file's name. */
int shell_output_run(struct shell *shell, const struct args *args)
{
    struct bytebuf target = {0};
    int done;

    for (size_t i = 0; i < args->count; i++)
        bytebuf_add_format(&target, "%s%s", i ? " " : "", args->rest[i].text);
    if (args->count > 1 && *target.data != '|')
        done = tool_misuse(shell->tool, "%s takes one argument: FILE or |COMMAND",
                           args->command->name);
    else
        done = redirect(shell, args->count ? bytebuf_text(&target) : "stdout");
    bytebuf_done(&target);
    return done;
}

int shell_once_run(struct shell *shell, const struct args *args)
{
    int done = args->count ? shell_output_run(shell, args)
                           : tool_misuse(shell->tool, ".once requires FILE or |COMMAND");

    if (!done) shell->output.commands = 2; /* this one, and the next */
    return done;
}

int shell_read_run(struct shell *shell, const struct args *args)
{
    const char *path = args->operand[0].text, *outer = shell->tool->script;
    uint64_t line = shell->tool->line;
    FILE *file;
    int done;

    if (shell->depth == READ_DEPTH)
        return tool_fail(shell->tool,
                         "%s: input nesting limit (%d) reached; check for recursive .read",
                         path, READ_DEPTH);
    file = *path == '|' ? shell_program(path + 1, "r") : fopen(path, "re");
    if (!file) return tool_fail(shell->tool, "cannot open \"%s\": %s", path, strerror(errno));
    shell->depth++;
    shell->tool->script = path;
    done = shell_script(shell, file, args_text(args, OPTION_ENCODING));
    shell->tool->script = outer;
    shell->tool->line = line;
    shell->depth--;
    if (*path == '|' && !done && !shell->leave) return shell_program_end(shell, file, path + 1);
    (void)(*path == '|' ? pclose(file) : fclose(file));
    return done;
}
