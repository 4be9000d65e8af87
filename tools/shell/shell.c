/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell.c
 *
 * Idea: the reader (reader.h) collects lines until they form a command. The first word of a shell
 *   command is looked up in one of two tables, which says how its options are parsed. A script
 *   (script.c) and a terminal differ only in where lines come from and what an error does.
 * Invariants: I1 a transaction that is open when the shell ends is rolled back, and that is said.
 *   I2 Ctrl-C ends the command that runs, or gives up the line that is typed; never the shell.
 * Costs: memory for one command.
 * Not here: the commands (shell_data.c, shell_dot.c), the terminal (lineedit.h).
 */
#include "tools/shell/shell.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <sdb/convert.h>

#include "engine/base/ascii.h"
#include "tools/commands/data.h"
#include "tools/common/keys.h"
#include "tools/shell/edit_view.h"
#include "tools/shell/file_uri.h"
#include "tools/shell/reader.h"
#include "tools/shell/startup.h"

const struct shell_command *shell_find(const char *name)
{
    /* What an ambiguous abbreviation means, as in sqlite3. */
    static const char *const preferred[] = {".dump", ".exit", ".headers", ".output", ".print",
                                            ".schema", ".tables", ".indexes", ".mode",
                                            ".parameter"};
    const struct shell_command *command = name[0] == '.' ? shell_dot_commands : shell_data_commands;
    const struct shell_command *found = NULL, *favourite = NULL;
    size_t size = strlen(name), matches = 0;

    if (strcmp(name, ".indices") == 0) return shell_find(".indexes");
    for (; command->command.name; command++) {
        if ((name[0] == '.' ? strcmp : ascii_casecmp)(command->command.name, name) == 0)
            return command;
        if (name[0] != '.' || size < 2 || strncmp(command->command.name, name, size) != 0) continue;
        found = command;
        matches++;
        for (size_t i = 0; !favourite && i < sizeof preferred / sizeof *preferred; i++)
            if (strcmp(preferred[i], command->command.name) == 0) favourite = command;
    }
    return matches == 1 ? found : favourite;
}

/*
 * If another process had the database when the shell started, it is opened before the first
 * command that needs it. A .timeout among the first commands can then take effect.
 */
static int open_deferred(struct shell *shell, const char *command)
{
    static const char *const settings[] = {".timeout", ".mode", ".headers", ".separator", ".guard",
                                           ".nullvalue", ".width", ".bail", ".echo", ".timer",
                                           ".recover", ".maxrows", ".pager"};
    const char *path = shell->deferred;
    struct tool *tool = shell->tool;

    if (!path) return STATUS_DONE;
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
        if (strcmp(settings[i], command) == 0) return STATUS_DONE;
    shell->deferred = NULL;
    if (shell_open(shell, path) == STATUS_DONE) return STATUS_DONE;
    tool->line = 0;
    shell->leave = true;
    return STATUS_FAILED;
}

static int unknown_command(const struct shell *shell, const char *name)
{
    static const char *const verbs[] = {"select", "insert", "update", "delete", "pragma", NULL};
    const char *names[128];
    const char *meant;
    struct bytebuf longer = {0};
    size_t count = 0;

    for (const struct shell_command *c = shell_data_commands; c->command.name; c++)
        names[count++] = c->command.name;
    for (const struct shell_command *c = shell_dot_commands; c->command.name; c++) {
        names[count++] = c->command.name;
        if (strlen(name) > 1 && strncmp(c->command.name, name, strlen(name)) == 0)
            bytebuf_add_format(&longer, "%s%s", longer.size ? ", " : "", c->command.name);
    }
    names[count] = NULL;
    meant = tool_nearest(name, names);
    if (!meant) meant = tool_nearest(name, verbs);
    if (longer.size)
        (void)tool_fail(shell->tool, "ambiguous command '%s': %s", name, bytebuf_text(&longer));
    else if (meant)
        (void)tool_fail(shell->tool, "unknown command '%s'; did you mean '%s'?", name, meant);
    else
        (void)tool_fail(shell->tool, "unknown command '%s'; enter \".help\" for help", name);
    bytebuf_done(&longer);
    return STATUS_MISUSED;
}

/* SQL ends with a semicolon, so one after a data command is probably not meant as data. */
static int refuse_semicolon(const struct tool *tool, const char *command, const struct word *last)
{
    if (command[0] == '.' || last->quoted || !last->size || last->text[last->size - 1] != ';')
        return STATUS_DONE;
    return tool_misuse(tool, "%s takes no final semicolon; leave it out, or quote the argument to "
                       "keep it", command);
}

/* Runs one command. STATUS_… or STATUS_NOT_FOUND. */
static int run_words(struct shell *shell, const struct word *words, size_t count)
{
    const struct shell_command *command;
    const struct shell_backend *backend = shell->tool->backend;
    struct args args;
    double begun = tool_seconds();
    int done;

    if (!count) return STATUS_DONE;
    command = shell_find(words[0].text);
    if (!command) return unknown_command(shell, words[0].text);
    if (open_deferred(shell, command->command.name)) return STATUS_FAILED;
    shell->tool->command = command->command.name;
    done = args_parse(shell->tool, &command->command, words + 1, count - 1, &args);
    if (!done && !shell->runs_argv)
        done = refuse_semicolon(shell->tool, command->command.name, &words[count - 1]);
    if (!done && args_has(&args, OPTION_HELP))
        args_help(&command->command, "", stdout);
    else if (!done && !(backend && backend->take_command(shell, &args, &done)))
        done = command->run(shell, &args);
    for (size_t i = 0; i < OPERAND_TOTAL; i++) bytebuf_done(&shell->decoded[i]);
    shell->tool->command = NULL;
    if (shell->timer) tool_note("time: %s", tool_duration(tool_seconds() - begun));
    return shell_output_after(shell, done);
}

/* ---- the database ------------------------------------------------------------------------- */

int shell_close(struct shell *shell, int status)
{
    shell_sql_close(shell);
    shell_changes_end(shell);
    shell->tool->path = shell->path;
    if (shell->db) status = tool_close(shell->tool, shell->db, status);
    shell->db = NULL;
    shell_scratch_remove(shell);
    return status;
}

/* The history file is plain text, so it gets no key, and nothing of an encrypted database. */
static void remember(const struct shell *shell, struct lineedit *edit, const struct bytebuf *text)
{
    if (keys_is_encrypted(shell->tool)) lineedit_never_save(edit);
    if (!keys_may_be_in(bytebuf_text(text))) lineedit_remember(edit, text);
}

/* Opens `name` without touching the shell's database. *out_path is owned. */
static int open_named(struct tool *tool, const char *name, char **out_path, sdb_db **out_db,
                      bool *out_asked_readonly)
{
    const char *before = tool->path, *problem = NULL;
    unsigned flags = tool->options.flags;
    struct bytebuf path = {0};
    int done = keys_refuse_in_uri(tool, name);

    *out_path = NULL;
    if (done) return done;
    /* Older releases created files with such names, and those still open. */
    if (strncmp(name, "file:", 5) == 0 && access(name, F_OK) != 0)
        problem = file_uri_parse(name, &path, &tool->options.flags);
    else
        bytebuf_add_text(&path, name);
    *out_path = problem || path.failed ? NULL : strdup(bytebuf_text(&path));
    bytebuf_done(&path);
    if (*out_path)
        done = tool_open(tool, tool->backend ? ":memory:" : *out_path, TOOL_SHELL, out_db);
    else
        done = tool_fail(tool, "%s: %s", name, problem ? problem : "out of memory");
    *out_asked_readonly = tool->options.flags & SDB_OPEN_READONLY;
    tool->options.flags = flags;
    tool->path = before;
    return done;
}

int shell_open(struct shell *shell, const char *name)
{
    sdb_stats stats = {.size = sizeof stats};
    sdb_db *db = NULL;
    char *path;
    bool asked_readonly = false;
    int done = open_named(shell->tool, name, &path, &db, &asked_readonly);

    if (done || !db) {
        free(path);
        return done;
    }
    done = shell_close(shell, STATUS_DONE);
    free(shell->path);
    shell->tool->path = shell->path = path;
    shell->db = db;
    shell->asked_readonly = asked_readonly;
    shell_changes_begin(shell);
    shell->use[0] = '\0';
    if (shell->interactive && sdb_is_readonly(db) &&
        !(shell->tool->options.flags & SDB_OPEN_READONLY))
        tool_note(sdb_convert_is_sqlite(path)
                      ? "sdb: %s is an SQLite database; opened a read-only copy (see 'sdb convert')"
                      : "sdb: %s is not writable; opened read-only", path);
    if (shell->interactive && sdb_stat(db, &stats) == SDB_OK && stats.recovered_commits)
        tool_note("sdb: %s was not closed cleanly; recovered %s commits from its log", path,
                  tool_number(stats.recovered_commits));
    return done;
}

static int begin(struct shell *shell, struct tool *tool, const char *path, bool interactive)
{
    int done;

    memset(shell, 0, sizeof *shell);
    shell->tool = tool;
    tool->in_shell = true;
    shell->interactive = interactive;
    shell->bail = true;
    shell_style_begin(shell, isatty(STDOUT_FILENO));
    tool->tolerates_busy = true;
    done = shell_open(shell, path);
    tool->tolerates_busy = false;
    if (!done && !shell->db) shell->deferred = path;
    return done;
}

static int end(struct shell *shell, int status)
{
    shell->tool->line = 0;
    if (!status && !shell->has_recovered) status = open_deferred(shell, "");
    status = shell_output_end(shell, status);
    if (shell->txn && !shell->txn_reads) {
        (void)tool_fail(shell->tool, "the open transaction was rolled back");
        if (!shell->interactive && !status) status = STATUS_FAILED;
    } else {
        sdb_txn_abort(shell->txn);
    }
    status = shell_close(shell, status);
    shell_parameters_clear(shell);
    shell->tool->path = NULL;
    free(shell->path);
    if (status == STATUS_NOT_FOUND) status = STATUS_FAILED;
    return shell->exit_status ? shell->exit_status : status;
}

static int run_sql(struct shell *shell, const char *text)
{
    const struct shell_backend *backend = shell->tool->backend;
    double begun = tool_seconds();
    int done = open_deferred(shell, "");

    if (!done) done = backend ? backend->run_sql(shell, text) : shell_sql(shell, text);
    if (shell->timer) tool_note("time: %s", tool_duration(tool_seconds() - begun));
    return shell_output_after(shell, done);
}

int shell_run_command(struct shell *shell, const struct reader *reader, enum reader_result result)
{
    if (result == READER_SQL) return run_sql(shell, reader_command(reader));
    if (result == READER_WORDS) return run_words(shell, reader->words.list, reader->words.count);
    return result == READER_ERROR ? tool_fail(shell->tool, "%s", reader->problem) : STATUS_DONE;
}

/* ---- a person ----------------------------------------------------------------------------- */

static void after_failure(const struct shell *shell)
{
    if (shell->txn && !shell->txn_reads)
        tool_note("sdb: the transaction is still open; use commit to keep its earlier changes, or "
                  "rollback to discard them");
}

static void run_typed(struct shell *shell, struct lineedit *edit, struct reader *reader,
                      enum reader_result result)
{
    int done;

    if (result == READER_MORE) return;
    remember(shell, edit, &reader->text);
    if (result == READER_SQL && !keys_may_be_in(bytebuf_text(&reader->text))) {
        bytebuf_clear(&shell->last_sql);
        bytebuf_add(&shell->last_sql, reader->text.data, reader->text.size);
    }
    done = shell_run_command(shell, reader, result);
    if (done == STATUS_FAILED || done == STATUS_MISUSED) after_failure(shell);
    tool_flush_output();
    reader_reset(reader);
}

/* Gives the reader the line at *text, and moves *text past it. */
static enum reader_result scan_next_line(struct reader *reader, const char **text, const char *end)
{
    const char *newline = memchr(*text, '\n', (size_t)(end - *text));

    bytebuf_add(&reader->text, *text, (size_t)((newline ? newline : end) - *text));
    bytebuf_add_byte(&reader->text, '\n');
    *text = newline ? newline + 1 : end;
    return reader_scan(reader);
}

static bool ends_command(void *context, const char *text)
{
    const struct shell *shell = context;
    const char *end = text + strlen(text);
    struct reader reader = {.is_standard = shell_is_standard, .context = context};
    enum reader_result result;

    bytebuf_add(&reader.text, shell->typed->text.data, shell->typed->text.size);
    do {
        result = scan_next_line(&reader, &text, end);
        if (result != READER_MORE) reader_reset(&reader);
    } while (text < end);
    reader_done(&reader);
    return result != READER_MORE;
}

/* Reads one input, which may hold several commands, and runs it. Returns false at the end. */
static bool take_input(struct shell *shell, struct reader *reader, const char *prompt)
{
    struct bytebuf input = {0};
    const enum lineedit_answer answer = lineedit_read(shell->editor, prompt, &input);
    const char *text = bytebuf_text(&input), *end = text + input.size;

    if (input.failed) {
        (void)tool_fail(shell->tool, "the input does not fit in memory");
        reader_reset(reader);
    } else if (answer == LINE_INTERRUPTED) {
        bytebuf_add(&reader->text, text, input.size);
        remember(shell, shell->editor, &reader->text);
    } else if (answer == LINE_GIVEN || isatty(STDIN_FILENO)) {
        /* Ctrl-D ends the last statement. After a hangup, isatty fails and nothing runs. */
        while (text < end && !shell->leave && !tool_interrupted())
            run_typed(shell, shell->editor, reader, scan_next_line(reader, &text, end));
        if (answer == LINE_END && reader->kind == KIND_SQL && !tool_interrupted())
            run_typed(shell, shell->editor, reader, reader_finish(reader));
    }
    if (tool_interrupted()) reader_reset(reader);
    bytebuf_done(&input);
    return answer != LINE_END;
}

static int talk(struct shell *shell)
{
    struct lineedit *edit = lineedit_new(shell_complete, ends_command, shell);
    struct reader *reader = calloc(1, sizeof *reader);

    if (!edit || !reader) {
        lineedit_free(edit);
        free(reader);
        return tool_fail(shell->tool, "out of memory");
    }
    reader->is_standard = shell_is_standard;
    reader->context = shell;
    shell->editor = edit;
    shell->typed = reader;
    (void)printf("sdb %s, %s. Type .help for the commands, .quit to leave.\n", sdb_version(),
                 shell->path);
    if (strcmp(shell->path, ":memory:") == 0)
        (void)puts("This database is in memory: .save FILE keeps it, and .open FILE opens "
                   "another.\nRun 'sdb help' for import, backup and the other subcommands.");
    while (!shell->leave && !tool_told_to_end()) {
        const bool in_txn =
            shell->txn || (shell->tool->backend && shell->tool->backend->in_transaction);
        const char *prompt = reader->text.size ? CONTINUATION_PROMPT : in_txn ? "sdb*> " : "sdb> ";

        shell->in_sql = reader->kind == KIND_SQL;
        if (!take_input(shell, reader, prompt)) break;
        tool_forget_interrupt();
    }
    shell->editor = NULL;
    bytebuf_done(&shell->last_sql);
    lineedit_free(edit);
    reader_done(reader);
    free(reader);
    return STATUS_DONE;
}

/* ---- ways in ------------------------------------------------------------------------------ */

/* Runs the commands that options stand for. Each is its own script, so none can swallow another. */
static int run_startup(struct shell *shell, const char *startup)
{
    int done = STATUS_DONE;

    shell->tool->script = "options";
    for (; *startup && !shell->leave && (!done || !shell->bail); startup += strlen(startup) + 1) {
        FILE *file;

        shell->leave = strcmp(startup, STARTUP_EXIT) == 0;
        if (shell->leave) break;
        file = fmemopen((void *)(uintptr_t)startup, strlen(startup), "r");
        if (!file) {
            done = tool_fail(shell->tool, "out of memory");
            break;
        }
        if (shell_script(shell, file, NULL)) done = STATUS_FAILED;
        (void)fclose(file);
    }
    shell->tool->script = NULL;
    shell->tool->line = 0;
    return done;
}

int shell_main(struct tool *tool, const char *path, const char *startup, bool interactive)
{
    struct shell shell;
    int done;

    if (interactive) tool_catch_signals(true);
    done = begin(&shell, tool, path, interactive);
    if (!done) done = run_startup(&shell, startup);
    if (!done && interactive) done = open_deferred(&shell, "");
    if (!done) done = interactive ? talk(&shell) : shell_script(&shell, stdin, NULL);
    return end(&shell, done);
}

/* Runs a command that is one argument; shell NULL: only sees whether it is whole. */
static int run_line(struct tool *tool, struct shell *shell, const struct word *line)
{
    struct reader *reader = calloc(1, sizeof *reader);
    enum reader_result result;
    int done = STATUS_DONE;

    if (!reader) return tool_fail(tool, "out of memory");
    bytebuf_add(&reader->text, line->text, line->size);
    result = reader_scan(reader);
    if (result == READER_MORE && reader->kind != KIND_WORDS) result = reader_finish(reader);
    if (result == READER_MORE)
        done = tool_misuse(tool, "unterminated quoted argument");
    else if (result == READER_ERROR)
        done = tool_misuse(tool, "%s", reader->problem);
    else if (shell)
        done = shell_run_command(shell, reader, result);
    reader_done(reader);
    free(reader);
    return done;
}

/* Whether an argument reads as a command, and not as a table name or a pattern. */
static bool is_command(const struct word *word)
{
    size_t size = strcspn(word->text, " \t\n");
    char name[32];

    if (*word->text != '.') return size < word->size && reader_starts_with_keyword(word->text);
    (void)snprintf(name, sizeof name, "%.*s", (int)size, word->text);
    return shell_find(name) != NULL;
}

/* Whether each argument is a command, or all are the words of one. */
static bool are_lines(const struct word *words, size_t count)
{
    const struct shell_command *first = shell_find(words->text);

    if (count == 1 || strpbrk(words->text, " \t\n")) return true;
    if (first && first->command.least > 0) return false;
    if (reader_is_sql(words->text, words->size)) return true; /* as is BEGIN, but not begin */
    if (!first) return false;
    /* .tables "SELECT 1": the first needs no operand, and the second is not meant as one. */
    return first->command.most >= 0 &&
           (*words->text == '.' || first->command.most == 0 || strcmp(words->text, "begin") == 0) &&
           strcmp(words->text, ".help") != 0 && is_command(&words[1]);
}

int shell_once(struct tool *tool, const char *path, const char *startup, const struct word *words,
               size_t count)
{
    bool lines = are_lines(words, count);
    struct shell shell;
    int done = STATUS_DONE;

    for (size_t i = 0; lines && i < count && !done; i++) done = run_line(tool, NULL, &words[i]);
    if (done) return done;
    done = begin(&shell, tool, path, false);
    if (!done) done = run_startup(&shell, startup);
    shell.runs_argv = !lines && *words->text != '.'; /* .read has words of its own */
    if (!done && !lines) done = run_words(&shell, words, count);
    for (size_t i = 0; lines && i < count && !done && !shell.leave; i++)
        done = run_line(tool, &shell, &words[i]);
    return end(&shell, done);
}
