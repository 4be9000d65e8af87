/* SPDX-License-Identifier: Apache-2.0 */
/*
 * main.c: the sdb program: runs a subcommand (tool_feature.h), or else the shell.
 *
 * Idea: `sdb NAME …` is a subcommand if NAME is one, otherwise NAME is a database. A name that is
 *   neither a
 * subcommand nor a file, and does not look like a path, is taken for a slip of the fingers.
 * Invariants: I1 no database is made under a name that looks like a misspelt subcommand.
 * Not here: what the subcommands do (cmd_….c, import.c, export.c), the shell (shell.h).
 */
#include <ctype.h>
#include <fcntl.h>
#include <langinfo.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/commands/about.h"
#include "engine/platform/os.h"
#include "tools/commands/commands.h"
#include "tools/common/keys.h"
#include "tools/common/lifetime.h"
#include "tools/common/tool_feature.h"
#include "tools/shell/shell.h"
#include "tools/shell/startup.h"

static const char shell_details[] =
    "Runs SQL statements, dot commands and key-value commands, creating FILE if needed.\n"
    "FILE may be a URI such as file:app.sdb?mode=ro. Without it, the database is in memory.\n"
    "A script on standard input stops at the first error, with status 1. With COMMAND, the\n"
    "shell runs it and exits; quote each command to pass several. Enter .help in the shell\n"
    "to list its commands. With http://HOST:PORT or https://HOST:PORT as FILE, the shell is a\n"
    "client of 'sdb serve'; the token comes from --token-file, $SDB_TOKEN or $SDB_TOKEN_FILE.";

/* The shell, as a command of its own: FILE, then words that are left alone. */
static const struct command shell_command = {"",
                                             "[FILE [COMMAND...]]",
                                             "Open a database in the SQL shell",
                                             shell_details,
                                             ACCEPT_OPENING | ACCEPT(TIME_LIMIT) | ACCEPT(FORCE) |
                                                 ACCEPT_CLIENT | ACCEPT(FENCE) | ACCEPT(VERSION),
                                             1,
                                             -1,
                                             NULL};

/* ---- finding a command -------------------------------------------------------------------- */

/*
 * The command that words begin with, and in *out_used how many of them it takes; NULL if there is
 * none.
 */
static const struct command *find_command(const struct word *words, size_t count, size_t *out_used)
{
    for (const struct command *command = features_commands(); command->name; command++) {
        const char *space = strchr(command->name, ' ');
        size_t size = space ? (size_t)(space - command->name) : strlen(command->name);

        if (!count || words[0].size != size || memcmp(words[0].text, command->name, size) != 0)
            continue;
        if (space && (count < 2 || strcmp(words[1].text, space + 1) != 0)) continue;
        *out_used = space ? 2 : 1;
        return command;
    }
    return NULL;
}

/* The second words of the commands that begin with `group`, ended by NULL; how many. */
static size_t words_of(const char *group, const char *names[MAX_COMMANDS])
{
    size_t size = strlen(group), count = 0;

    for (const struct command *command = features_commands(); command->name; command++)
        if (strncmp(command->name, group, size) == 0 && command->name[size] == ' ')
            names[count++] = command->name + size + 1;
    names[count] = NULL;
    return count;
}

/* A first word that is no command by itself. */
static bool is_group(const char *name)
{
    const char *names[MAX_COMMANDS];

    return words_of(name, names) > 0;
}

/* Fails if `name` begins the commands of a feature that this build lacks. */
static int require_command(const struct tool *tool, const char *name)
{
    return features_own_command(name) ? features_require(tool, "", name, "this command")
                                      : STATUS_DONE;
}

/* The subcommand that `name` may mean, or NULL. */
static const char *suggest(const char *name)
{
    const char *names[MAX_COMMANDS];
    static char first_words[MAX_COMMANDS][16];
    size_t count = 0;

    for (const struct command *command = features_commands(); command->name; command++, count++) {
        (void)snprintf(first_words[count], sizeof first_words[count], "%.*s",
                       (int)strcspn(command->name, " "), command->name);
        names[count] = first_words[count];
    }
    names[count] = NULL;
    return tool_nearest(name, names);
}

/* There is no command `group` with the second word `name`, which may be missing: "". */
static int unknown_in(const struct tool *tool, const char *group, const char *name)
{
    const char *names[MAX_COMMANDS], *meant;
    char list[200] = "";
    size_t count = words_of(group, names), at = 0;

    for (size_t i = 0; i < count; i++)
        at += (size_t)snprintf(list + at, sizeof list - at, "%s%s", i ? ", " : "", names[i]);
    if (!*name) return tool_misuse(tool, "%s requires a subcommand: %s", group, list);
    meant = tool_nearest(name, names);
    if (meant)
        return tool_misuse(tool, "unknown command '%s %s'; did you mean '%s %s'?", group, name,
                           group, meant);
    return tool_misuse(tool, "unknown command '%s %s'; use one of: %s", group, name, list);
}

/* Whether `name` can be a database: it is there, or it looks like a path. */
static bool may_be_file(const char *name)
{
    return strpbrk(name, "./:") || access(name, F_OK) == 0;
}

static int no_such_name(const struct tool *tool, const char *name)
{
    const char *meant = suggest(name);

    if (meant && strcmp(meant, name) == 0)
        return tool_misuse(tool, "the command '%s' must come before its options: sdb %s ...",
                           name, name);
    if (meant)
        return tool_misuse(tool, "no such command or file: %s; did you mean '%s'?", name,
                           meant);
    return tool_misuse(tool,
                       "no such command or file: %s; to create a database with this name, "
                       "run 'sdb ./%s'",
                       name, name);
}

/* ---- help --------------------------------------------------------------------------------- */

static int no_such_command(const struct tool *tool, const char *name)
{
    const char *meant = suggest(name);

    if (meant)
        return tool_misuse(tool, "unknown command '%s'; did you mean '%s'?", name, meant);
    return tool_misuse(tool, "unknown command '%s'", name);
}

static void print_group(const char *group)
{
    const char *names[MAX_COMMANDS];
    size_t size = strlen(group);

    for (const struct command *command = features_commands(); command->name; command++)
        if (strncmp(command->name, group, size) == 0 && command->name[size] == ' ')
            (void)printf("sdb %s %s\n    %s.\n", command->name, command->operands, command->about);
    (void)words_of(group, names);
    (void)printf("\nFor details, run for example 'sdb help %s %s'.\n", group, names[0]);
}

int cmd_help(struct tool *tool, const struct args *args)
{
    const struct command *command;
    size_t used = 0;

    if (!args->count) {
        about_print_overview();
        return STATUS_DONE;
    }
    if (strcmp(args->operand[0].text, "shell") == 0) {
        args_help(&shell_command, "sdb", stdout);
        startup_help(stdout);
        return STATUS_DONE;
    }
    command = find_command(args->operand, args->count, &used);
    if (command && used == args->count) {
        args_help(command, "sdb ", stdout);
        return STATUS_DONE;
    }
    if (is_group(args->operand[0].text) && args->count == 1) {
        print_group(args->operand[0].text);
        return STATUS_DONE;
    }
    if (args->count == 1 && about_print_group(args->operand[0].text)) return STATUS_DONE;
    if (require_command(tool, args->operand[0].text)) return STATUS_FAILED;
    if (is_group(args->operand[0].text))
        return unknown_in(tool, args->operand[0].text, args->operand[1].text);
    tool->command = NULL;
    return no_such_command(tool, args->operand[0].text);
}

/* ---- running ------------------------------------------------------------------------------ */

/* Also true if the last option lacks its value, which args_parse reports. */
static bool has_operand(const struct word *words, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (words[i].text[0] != '-' || strcmp(words[i].text, "--") == 0) return true;
        if (args_takes_next(&shell_command, &words[i]) && ++i == count) return true;
    }
    return false;
}

static int open_backend(struct tool *tool, const struct args *args)
{
    EACH_TOOL_WITH(feature, open_backend) return (*feature)->open_backend(tool, args);
    return features_require(tool, "url:", "http", "a server");
}

/* `words` has room for one more. */
static int run_shell(struct tool *tool, struct word *words, size_t count)
{
    struct bytebuf startup = {0};
    struct args args;
    const char *path;
    bool interactive = isatty(STDIN_FILENO);
    int done = startup_take(tool, &shell_command, words, &count, &startup, &interactive);

    if (!done && !has_operand(words, count))
        words[count++] = (struct word){":memory:", strlen(":memory:"), false};
    if (!done) done = args_parse(tool, &shell_command, words, count, &args);
    if (!done && args_has(&args, OPTION_HELP)) {
        about_print_overview();
    } else if (!done && args_has(&args, OPTION_VERSION)) {
        done = cmd_version(tool, &args);
    } else if (!done) {
        done = args_opening(tool, &args);
        if (!done) done = args_backend(tool, &args);
        if (!done) done = keys_take(tool, &args);
        if (!done) done = lifetime_duration(tool, &args, OPTION_TIME_LIMIT, &tool->statement_ms);
        tool->force_sql = args_has(&args, OPTION_FORCE);
        path = args.operand[0].text;
        if (!done && tool_is_url(path)) done = open_backend(tool, &args);
        if (!done && !tool_is_url(path) && args_has(&args, OPTION_FENCE))
            done = tool_misuse(tool, "--fence needs the URL of a server");
        if (!done && tool_is_url(path) && tool->distrusts_schema)
            done = tool_misuse(tool, "--untrusted needs a file; a server runs its own stored SQL");
        if (!done && !may_be_file(path))
            done = no_such_name(tool, path);
        else if (!done && args.count > 1)
            done = shell_once(tool, path, bytebuf_text(&startup), args.rest, args.count - 1);
        else if (!done)
            done = shell_main(tool, path, bytebuf_text(&startup), interactive);
        EACH_TOOL_WITH(feature, close_backend) done = (*feature)->close_backend(tool, done);
    }
    bytebuf_done(&startup);
    return done;
}

static int run(struct tool *tool, struct word *words, size_t count)
{
    const struct command *command;
    struct args args;
    size_t used = 0;
    int done;

    if (!count) return run_shell(tool, words, count);
    command = find_command(words, count, &used);
    if (!command && require_command(tool, words[0].text)) return STATUS_FAILED;
    if (!command && is_group(words[0].text)) {
        if (count < 2 || strcmp(words[1].text, "--help") != 0)
            return unknown_in(tool, words[0].text, count > 1 ? words[1].text : "");
        print_group(words[0].text);
        return STATUS_DONE;
    }
    if (!command) return run_shell(tool, words, count);
    tool->command = command->name;
    if (command->run == cmd_bench && cmd_bench_has_flags(command, words + used, count - used))
        return cmd_bench_flags(tool, words + used, count - used);
    done = args_parse(tool, command, words + used, count - used, &args);
    if (done) return done;
    if (args_has(&args, OPTION_HELP)) {
        args_help(command, "sdb ", stdout);
        return STATUS_DONE;
    }
    done = args_backend(tool, &args);
    if (!done) done = keys_take(tool, &args);
    return done ? done : command->run(tool, &args);
}

/*
 * Occupies descriptors 0 to 2 if they are closed, with files that cannot be written. Otherwise a
 * database could get one of them, and be overwritten by a message. Returns false if that fails.
 */
static bool fill_standard_files(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
        if (fcntl(fd, F_GETFD) >= 0) continue;
        if (open("/dev/null", O_RDONLY) != fd && open("/", OS_OPEN_PATH) != fd) return false;
    }
    return true;
}

/*
 * Text is UTF-8 and keywords fold as ASCII, whatever the user's locale. That locale is used only
 * where C.UTF-8 is missing, and only if it agrees on both: Turkish has no I/i pair.
 */
static void choose_locale(void)
{
    if (setlocale(LC_CTYPE, "C.UTF-8")) return;
    if (setlocale(LC_CTYPE, "") && strcmp(nl_langinfo(CODESET), "UTF-8") == 0 &&
        tolower('I') == 'i')
        return;
    if (!setlocale(LC_CTYPE, "en_US.UTF-8")) (void)setlocale(LC_CTYPE, "C");
}

int main(int argc, char **argv)
{
    struct tool tool = {.options = SDB_OPTIONS_INIT};
    struct word *words;
    int done;

    if (!fill_standard_files()) return STATUS_FAILED;
    words = calloc((size_t)argc + 1, sizeof *words);
    choose_locale();
    tool_catch_signals(false);
    EACH_TOOL_WITH(feature, open_archived) tool.open_archived = (*feature)->open_archived;
    if (!words) return tool_fail(&tool, "out of memory");
    for (int i = 1; i < argc; i++) words[i - 1] = (struct word){argv[i], strlen(argv[i]), false};
    done = run(&tool, words, argc > 0 ? (size_t)argc - 1 : 0);
    keys_release(&tool);
    free(words);
    return tool_finish(&tool, done);
}
