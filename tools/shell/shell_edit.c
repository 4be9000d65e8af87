/* SPDX-License-Identifier: Apache-2.0 */
/* shell_edit.c: .edit, which opens the last statement in the user's editor. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/shell/shell.h"

static int write_for_editor(const struct shell *shell, const char *path)
{
    FILE *file = fopen(path, "w");
    bool is_written = file && fputs(bytebuf_text(&shell->last_sql), file) >= 0;

    if (file && fclose(file) != 0) is_written = false;
    if (is_written) return STATUS_DONE;
    return tool_fail(shell->tool, "cannot write %s: %s", path, strerror(errno));
}

static int propose_edited(const struct shell *shell, const char *path)
{
    struct bytebuf text = {.limit = LINEEDIT_TEXT_MAX};
    FILE *file = fopen(path, "r");
    const char *problem;
    int byte;

    if (!file) return tool_fail(shell->tool, "cannot read %s: %s", path, strerror(errno));
    while (!text.failed && (byte = getc(file)) != EOF) bytebuf_add_byte(&text, (char)byte);
    while (text.size && text.data[text.size - 1] == '\n') text.data[--text.size] = '\0';
    problem = ferror(file) ? "cannot be read" : lineedit_check_text(&text);
    (void)fclose(file);
    if (!problem) lineedit_propose(shell->editor, &text);
    bytebuf_done(&text);
    return problem ? tool_fail(shell->tool, "%s %s", path, problem) : STATUS_DONE;
}

static int run_editor(const struct shell *shell, char *path)
{
    char command[] = "eval \"exec ${VISUAL:-${EDITOR:-vi}}\" '\"$1\"'";
    int status = 0;
    const int error = shell_spawn(command, path, &status);

    if (error) return tool_fail(shell->tool, "cannot run the editor: %s", strerror(error));
    return status ? tool_fail(shell->tool, "the editor failed; check $VISUAL and $EDITOR")
                  : STATUS_DONE;
}

int shell_edit_run(struct shell *shell, const struct args *args)
{
    char *path;
    int done;

    (void)args;
    if (!shell->editor || !lineedit_is_multiline(shell->editor) || shell->output.redirected)
        return tool_fail(shell->tool, ".edit needs a terminal with line editing");
    path = shell_temporary_path(shell, "statement.sql");
    if (!path) return STATUS_FAILED;
    done = write_for_editor(shell, path);
    if (!done) done = run_editor(shell, path);
    if (!done && propose_edited(shell, path)) {
        free(path); /* the file stays, so that the user's work is not lost */
        return STATUS_FAILED;
    }
    shell_temporary_remove(path);
    return done;
}
