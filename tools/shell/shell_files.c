/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_files.c: scripts that are read, and files that results go to: .read, .output, .once.
 *
 * Idea: a file takes the place of standard output itself, so that whatever prints goes there. The
 *   errors stay where they are.
 * Invariants: I1 standard output is back when the shell ends, and when another file is named.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "tools/shell/shell.h"

enum { READ_DEPTH = 25 };

FILE *shell_program(const char *command, const char *way)
{
    return popen(command, way); /* the one place: a person has asked for it */
}

void shell_output_end(struct shell *shell)
{
    struct shell_output *output = &shell->output;

    if (!output->redirected) return;
    (void)fflush(stdout);
    (void)dup2(output->saved, STDOUT_FILENO);
    (void)close(output->saved);
    if (output->pipe && pclose(output->pipe) != 0) tool_note("sdb: what results went to failed");
    *output = (struct shell_output){.redirected = false};
}

void shell_output_after(struct shell *shell)
{
    if (shell->output.commands && --shell->output.commands == 0) shell_output_end(shell);
}

static int redirect(struct shell *shell, const char *target)
{
    struct shell_output *output = &shell->output;
    int fd;

    shell_output_end(shell);
    if (strcmp(target, "stdout") == 0) return STATUS_DONE;
    (void)fflush(stdout);
    if (*target == '|') {
        output->pipe = shell_program(target + 1, "w");
        fd = output->pipe ? fileno(output->pipe) : -1;
    } else {
        fd = open(target, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
    }
    output->saved = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    output->redirected = fd >= 0 && output->saved >= 0 && dup2(fd, STDOUT_FILENO) >= 0;
    if (!output->redirected) {
        int done = tool_fail(shell->tool, "%s cannot be written: %s", target, strerror(errno));

        if (output->saved >= 0) (void)close(output->saved);
        if (output->pipe) (void)pclose(output->pipe);
        if (!output->pipe && fd >= 0) (void)close(fd);
        *output = (struct shell_output){.redirected = false};
        return done;
    }
    if (!output->pipe) (void)close(fd);
    return STATUS_DONE;
}

/* The words of a command that begins with |, or a file's name. */
int shell_output_run(struct shell *shell, const struct args *args)
{
    struct bytebuf target = {0};
    int done;

    for (size_t i = 0; i < args->count; i++)
        bytebuf_add_format(&target, "%s%s", i ? " " : "", args->rest[i].text);
    if (args->count > 1 && *target.data != '|')
        done = tool_misuse(shell->tool, "%s wants one file, or |COMMAND", args->command->name);
    else
        done = redirect(shell, args->count ? bytebuf_text(&target) : "stdout");
    bytebuf_done(&target);
    return done;
}

int shell_once_run(struct shell *shell, const struct args *args)
{
    int done = args->count ? shell_output_run(shell, args)
                           : tool_misuse(shell->tool, ".once wants a file, or |COMMAND");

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
        return tool_fail(shell->tool, "%s: scripts read scripts %d deep", path, READ_DEPTH);
    file = *path == '|' ? shell_program(path + 1, "r") : fopen(path, "re");
    if (!file) return tool_fail(shell->tool, "%s cannot be read: %s", path, strerror(errno));
    shell->depth++;
    shell->tool->script = path;
    done = shell_script(shell, file);
    shell->tool->script = outer;
    shell->tool->line = line;
    shell->depth--;
    (void)(*path == '|' ? pclose(file) : fclose(file));
    return done;
}
