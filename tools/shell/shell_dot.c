/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_dot.c
 *
 * Idea: commands that begin with a dot look at the database as a whole, or at the shell itself.
 *   Those that
 * do the work of a subcommand are that subcommand, on the database that is open.
 * Invariants: I1 none of them works inside a transaction that it could not see.
 * Not here: data commands (shell_data.c).
 */
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "tools/commands/commands.h"
#include "tools/commands/data.h"
#include "tools/common/keys.h"
#include "tools/shell/shell.h"

int shell_needs_no_transaction(const struct shell *shell)
{
    if (!shell->txn) return STATUS_DONE;
    return tool_fail(shell->tool,
                     "cannot run this command within a transaction; commit or rollback first");
}

int shell_switch(const struct shell *shell, const struct args *args, bool *out_on)
{
    static const char *const words[] = {"off", "on", "no", "yes", "false", "true", "0", "1"};
    const char *text = args->count ? args->operand[0].text : "";

    if (!args->count) {
        (void)printf("%s\n", *out_on ? "on" : "off");
        return STATUS_DONE;
    }
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (strcasecmp(text, words[i]) != 0) continue;
        *out_on = i % 2;
        return STATUS_DONE;
    }
    return tool_misuse(shell->tool, "%s must be on or off, got '%s'", args->command->name, text);
}

static void list_commands(const struct shell_command *table)
{
    for (; table->command.name; table++) {
        char head[64];

        (void)snprintf(head, sizeof head, "%s%s%s%s", table->command.name,
                       *table->command.operands ? " " : "", table->command.operands,
                       table->command.accepts ? " [OPTION...]" : "");
        if (strlen(head) > 32)
            (void)printf("  %s\n  %-32s %s\n", head, "", table->command.about);
        else
            (void)printf("  %-32s %s\n", head, table->command.about);
    }
}

static int run_help(struct shell *shell, const struct args *args)
{
    const struct shell_command *command;

    if (args->count) {
        char dotted[64];

        (void)snprintf(dotted, sizeof dotted, ".%s", args->operand[0].text);
        command = shell_find(args->operand[0].text);
        if (!command) command = shell_find(dotted);
        if (!command)
            return tool_misuse(shell->tool, "unknown command '%s'", args->operand[0].text);
        args_help(&command->command, "", stdout);
        return STATUS_DONE;
    }
    (void)puts("SQL statements end with a semicolon, for example: SELECT * FROM t;\n\n"
               "Key-value and transaction commands:");
    list_commands(shell_data_commands);
    (void)puts("\nDot commands:");
    list_commands(shell_dot_commands);
    (void)puts(
        "\nAn argument is a bare word, 'literal text' ('' is a quote), \"with \\n \\t \\xNN\",\n"
        "or hex, x'686578'. An open quote or a trailing backslash continues on the next line.\n"
        "Comments (#, -- and /* */) may precede any command. Outside begin and commit, each\n"
        "change commits on its own.");
    return STATUS_DONE;
}

static int run_keyspaces(struct shell *shell, const struct args *args)
{
    static const struct render_column columns[2] = {{"keyspace", false}, {"entries", true}};
    char name[SDB_KEYSPACE_NAME_MAX + 1] = "", number[24];
    struct data_view view = {0};
    bool count = args_has(args, OPTION_COUNT);
    struct render render;
    sdb_txn *txn = NULL;
    int done = STATUS_DONE;

    if (count) {
        sdb_status status = sdb_txn_begin(shell->db, SDB_TXN_READ, &txn);

        if (status != SDB_OK) return tool_fail_status(shell->tool, status);
    }
    render_begin(&render, shell->mode, columns, count ? 2 : 1, "keyspace/keyspaces", stdout);
    while (!done && data_next_keyspace(shell->db, name)) {
        sdb_slice cells[2] = {{name, strlen(name)}, {number, 0}};
        uint64_t entries = 0;
        sdb_keyspace *keyspace;

        if (count) done = data_keyspace(shell->tool, shell->db, name, &keyspace);
        if (count && !done) done = data_count(shell->tool, txn, keyspace, &view, &entries);
        (void)snprintf(number, sizeof number, "%llu", (unsigned long long)entries);
        cells[1].size = strlen(number);
        if (!done && !render_row(&render, cells)) done = STATUS_FAILED;
    }
    (void)render_end(&render, tool_interrupted());
    sdb_txn_abort(txn);
    return done;
}

static int run_stat(struct shell *shell, const struct args *args)
{
    if (args->count)
        return keyspace_show(shell->tool, shell->db, args->operand[0].text,
                             shell->mode == RENDER_JSON);
    return stat_show(shell->tool, shell->db, shell->mode);
}

static int run_check(struct shell *shell, const struct args *args)
{
    (void)args;
    return check_show(shell->tool, shell->db, shell->mode == RENDER_JSON);
}

static int run_backup(struct shell *shell, const struct args *args)
{
    if (shell_needs_no_transaction(shell)) return STATUS_FAILED;
    if (keys_refuse_in_uri(shell->tool, args->operand[0].text)) return STATUS_MISUSED;
    if (kinds_require_whole(shell->tool, shell->db, args)) return STATUS_FAILED;
    return backup_to(shell->tool, shell->db, args->operand[0].text, shell->mode == RENDER_JSON);
}

static int run_snapshot(struct shell *shell, const struct args *args)
{
    const char *what = args->count ? args->operand[0].text : "list";
    bool make = strcmp(what, "make") == 0;

    if (args->count < 2 && strcmp(what, "list") == 0)
        return snapshot_list(shell->tool, shell->db, shell->mode);
    if (args->count < 2 || (!make && strcmp(what, "drop") != 0))
        return tool_misuse(shell->tool, "usage: .snapshot [list | make NAME | drop NAME]");
    if (shell_needs_no_transaction(shell)) return STATUS_FAILED;
    return snapshot_change(shell->tool, shell->db, args->operand[1].text, make,
                           shell->mode == RENDER_JSON);
}

static int run_expire(struct shell *shell, const struct args *args)
{
    return expire_show(shell->tool, shell->db, args, shell->mode == RENDER_JSON);
}

static int run_timer(struct shell *shell, const struct args *args)
{
    return shell_switch(shell, args, &shell->timer);
}

static int run_bail(struct shell *shell, const struct args *args)
{
    return shell_switch(shell, args, &shell->bail);
}

static int run_echo(struct shell *shell, const struct args *args)
{
    return shell_switch(shell, args, &shell->echo);
}

static int run_eqp(struct shell *shell, const struct args *args)
{
    return shell_switch(shell, args, &shell->plans);
}

/* SQLite's "auto" is for EXPLAIN alone, and its "on" for all rows: here only plans are trees. */
static int run_explain(struct shell *shell, const struct args *args)
{
    bool is_auto = args->count && strcmp(args->operand[0].text, "auto") == 0;
    bool on = is_auto || !shell->plans_as_rows;
    int done = is_auto ? STATUS_DONE : shell_switch(shell, args, &on);

    shell->plans_as_rows = !on;
    return done;
}

static int run_expert(struct shell *shell, const struct args *args)
{
    int done;

    shell->expert = true;
    if (!args->count) return STATUS_DONE; /* it comes next */
    done = shell_sql(shell, args->operand[0].text);
    shell->expert = false;
    return done;
}

static int run_print(struct shell *shell, const struct args *args)
{
    (void)shell;
    for (size_t i = 0; i < args->count; i++)
        (void)printf("%s%s", i ? " " : "", args->rest[i].text);
    (void)putchar('\n');
    return STATUS_DONE;
}

static int run_open(struct shell *shell, const struct args *args)
{
    if (shell_needs_no_transaction(shell)) return STATUS_FAILED;
    return shell_open(shell, args->operand[0].text);
}

/* Reads the operand, if there is one. */
static int take_integer(const struct shell *shell, const struct args *args, int max, int *out)
{
    const char *text = args->operand[0].text;
    char *end;
    long number;

    if (!args->count) return STATUS_DONE;
    number = strtol(text, &end, 10);
    if (end == text || *end || number < 0 || number > max)
        return tool_misuse(shell->tool, "%s requires an integer from 0 to %d, got '%s'",
                           args->command->name, max, text);
    *out = (int)number;
    return STATUS_DONE;
}

static int run_timeout(struct shell *shell, const struct args *args)
{
    if (!args->count) (void)printf("%d\n", shell->tool->busy_ms);
    return take_integer(shell, args, INT_MAX, &shell->tool->busy_ms);
}

static int run_maxrows(struct shell *shell, const struct args *args)
{
    enum { ROWS_MIN = 2, ROWS_MAX = 10000 };
    uint64_t rows = shell->style.max_rows;

    if (!args->count)
        (void)printf("%zu\n", shell->style.max_rows);
    else if (!tool_parse_size(args->operand[0].text, &rows) || rows < ROWS_MIN || rows > ROWS_MAX)
        return tool_misuse(shell->tool, ".maxrows must be from %d to %d, got '%s'; .mode box "
                           "prints all rows", ROWS_MIN, ROWS_MAX, args->operand[0].text);
    shell->style.max_rows = (size_t)rows;
    return STATUS_DONE;
}

static int run_quit(struct shell *shell, const struct args *args)
{
    int done = take_integer(shell, args, 255, &shell->exit_status);

    shell->leave = !done;
    return done;
}

/* clang-format off */
const struct shell_command shell_dot_commands[] = {
    {{".help", "[COMMAND]",
      "List the commands, or describe one", NULL, 0, 0, 1, NULL}, run_help, false},
    {{".tables", "[PATTERN]",
      "List tables and views, optionally matching a LIKE pattern",
      NULL, 0, 0, 1, NULL}, shell_tables_run, false},
    {{".indexes", "[TABLE]", "List indexes, optionally of one table", NULL, 0, 0, 1, NULL},
     shell_indexes_run, false},
    {{".schema", "[PATTERN]",
      "Show CREATE statements, optionally matching a LIKE pattern",
      NULL, 0, 0, 1, NULL}, shell_schema_run, false},
    {{".databases", "", "List attached databases", NULL, 0, 0, 0, NULL},
     shell_databases_run, false},
    {{".dump", "[PATTERN...]",
      "Print the schema and rows as SQL",
      "Without a PATTERN, it includes keyspaces, queues and all other kinds of data, as PRAGMA\n"
      "statements that only sdb runs. sdb and sqlite3 read each other's tables:\n"
      "    sqlite3 old.db .dump | sdb new.sdb\n"
      "SQLite supports neither ENGINE nor sdb's own types in STRICT tables. --sqlite omits\n"
      "ENGINE, and writes INT for BOOLEAN and TEXT for DATE, TIMESTAMP, DECIMAL and UUID.\n"
      "It also omits indexes with USING, and writes a materialized view or a rollup as a table.\n"
      "A contentless FTS5 table moves between the two only with sdb import and sdb export.",
      ACCEPT(SQLITE) | ACCEPT(PARTIAL), 0, ARGS_MAX, NULL}, shell_dump_run, false},
    {{".recover", "[NEW]", "Print what is readable in a damaged database as SQL, or save it as NEW",
      "    sdb bad.sdb .recover | sdb new.sdb\n"
      "Without NEW, it holds what .dump holds. See sdb help recover.",
      ACCEPT(SQLITE), 0, 1, NULL}, shell_recover_run, false},
    {{".keyspaces", "",
      "List the keyspaces", NULL, ACCEPT(COUNT), 0, 0, NULL}, run_keyspaces, false},
    {{".stat", "[KEYSPACE]", "Print statistics for the database or one keyspace", NULL, 0, 0, 1,
      NULL}, run_stat, false},
    {{".check", "",
      "Checkpoint, then verify the integrity of the database",
      NULL, 0, 0, 0, NULL}, run_check, false},
    {{".mode", "[MODE [TABLE]]",
      "Set or show the output mode",
      "ascii, csv, list, quote, tabs and tcl print one line per row; insert prints INSERT\n"
      "statements; box, column, markdown and table align columns; line prints one value per\n"
      "line; html and json print those formats. Output other than SQL uses the closest mode.\n"
      "fit, the default on a terminal, shortens a table to the screen's width and to .maxrows.",
      0, 0, 2, NULL},
     shell_mode_run, false},
    {{".headers", "[on|off]",
      "Turn column headers on or off", NULL, 0, 0, 1, NULL},
     shell_headers_run, false},
    {{".guard", "[on|off]",
      "Keep csv and tabs cells from running as spreadsheet formulas",
      "Text that starts with = + - @, a tab or CR gets a leading apostrophe.", 0, 0, 1, NULL},
     shell_guard_run, false},
    {{".separator", "COLUMN [ROW]",
      "Set the column and row separators", NULL, 0, 1, 2, NULL},
     shell_separator_run, false},
    {{".nullvalue", "TEXT",
      "Set the text printed for NULL", NULL, 0, 1, 1, NULL},
     shell_nullvalue_run, false},
    {{".width", "[N...]",
      "Set column widths: 0 is automatic, negative right-aligns",
      NULL, 0, 0, -1, NULL}, shell_width_run, false},
    {{".maxrows", "[N]", "Set or show how many rows .mode fit prints", NULL, 0, 0, 1, NULL},
     run_maxrows, false},
    {{".pager", "[on|off|COMMAND]", "Show whole SQL results in a pager",
      "on uses $PAGER, or else less. Quote a COMMAND that has arguments.", 0, 0, 1, NULL},
     shell_pager_run, false},
    {{".edit", "", "Open the last SQL statement in an editor",
      "Runs $VISUAL, $EDITOR or vi. The saved text returns to the prompt, where Enter runs it.",
      0, 0, 0, NULL}, shell_edit_run, false},
    {{".load", "FILE [ENTRY]", "Load an SQLite extension",
      "It stays loaded until the database is closed.", 0, 1, 2, NULL}, shell_extension_run, false},
    {{".show", "", "Show the current output settings", NULL, 0, 0, 0, NULL}, shell_show_run, false},
    {{".output", "[FILE]",
      "Send output to a file, a pipe (|COMMAND) or standard output",
      NULL, 0, 0, -1, NULL}, shell_output_run, false},
    {{".once", "FILE", "Send the next command's output to a file or pipe", NULL, 0, 0, -1, NULL},
     shell_once_run, false},
    {{".read", "FILE", "Run commands from a file or pipe (|COMMAND)",
      NULL, ACCEPT(ENCODING), 1, 1, NULL}, shell_read_run, false},
    {{".print", "[TEXT...]", "Print literal text", NULL, 0, 0, -1, NULL}, run_print, false},
    {{".import", "SOURCE TABLE",
      "Import rows from a file or pipe (|COMMAND) into a table",
      "Values are text. Fields are split at .separator; if that is | or a comma and the file\n"
      "clearly has another separator, at that one. If the table does not exist, the first row\n"
      "names its columns. Rows that fail are reported; the rest are kept. For typed columns,\n"
      "use import SOURCE --table NAME. A new table of the standard dialect always has them.",
      ACCEPT(CSV) | ACCEPT(ASCII) | ACCEPT(SCHEMA) | ACCEPT_DIALECT | ACCEPT_TYPING |
          ACCEPT(NO_HEADER) | ACCEPT(KEEP_GOING), 2, 2, NULL},
     shell_import_run, false},
    {{".backup", "TARGET",
      "Back up the database to a new file", NULL, ACCEPT(PARTIAL), 1, 1, NULL}, run_backup, false},
    {{".save", "FILE", "Copy the database to a file, replacing an earlier copy", NULL,
      ACCEPT(PARTIAL), 1, 2, NULL}, shell_save_run, false},
    {{".restore", "FILE", "Replace the database by a copy made with .save or .backup",
      "This reconnects, so temporary tables, attached databases and PRAGMA settings are lost.\n"
      "An in-memory database is replaced by a temporary file, which is removed on exit.",
      0, 1, 2, NULL}, shell_restore_run, false},
    {{".parameter", "set NAME VALUE|unset NAME|list|clear",
      "Set the values of SQL parameters such as :id or ?1",
      "VALUE is an SQL expression, or else text. Write \"'007'\" for text that looks like a\n"
      "number. .parameter init is accepted and does nothing.",
      0, 0, -1, NULL}, shell_parameter_run, false},
    {{".timeout", "[MS]", "Wait this long for another process to close the database",
      "It applies to .open, and to the shell's own FILE if it comes before the first statement.",
      0, 0, 1, NULL}, run_timeout, false},
    {{".cd", "DIRECTORY", "Change the working directory", NULL, 0, 1, 1, NULL}, shell_cd_run,
     false},
    {{".shell", "COMMAND...", "Run a command with sh", NULL, 0, 0, -1, NULL}, shell_system_run,
     false},
    {{".system", "COMMAND...", "The same as .shell", NULL, 0, 0, -1, NULL}, shell_system_run,
     false},
    {{".snapshot", "[make|drop NAME]",
      "Create, drop or list named snapshots", NULL, 0, 0, 2, NULL},
     run_snapshot, false},
    {{".changes", "[KEYSPACE]",
      "List changes committed since opening or the last .changes",
      "Prints one row per change: the commit number, the next log position, the operation and\n"
      "its target. Only a transaction's last change to a key is listed. For delrange, key and\n"
      "value are the bounds; for merge, value is the operand. A large commit comes in parts; all\n"
      "but the last show the commit's own position, where --lsn can resume. A checkpoint keeps\n"
      "at most 16 MiB of log, and a gap is reported. All processes' changes appear, if this\n"
      "shell was the first to open the database. For the C API, see sdb/changes.h.",
      ACCEPT(LSN), 0, 1, NULL}, shell_changes_run, true},
    {{".expire", "",
      "Remove expired values from the file",
      NULL, ACCEPT(LIMIT), 0, 0, NULL}, run_expire, false},
    {{".timer", "[on|off]",
      "Turn the command timer on or off", NULL, 0, 0, 1, NULL}, run_timer, false},
    {{".eqp", "[on|off]",
      "Show the query plan before each statement", NULL, 0, 0, 1, NULL}, run_eqp, false},
    {{".explain", "[on|off|auto]",
      "Show EXPLAIN output as a tree or as rows", NULL, 0, 0, 1, NULL}, run_explain,
     false},
    {{".expert", "[STATEMENT]",
      "Suggest indexes for this or the next statement, without running it",
      "Copies the schema and a sample of a few thousand rows into memory.", 0, 0, 1,
      NULL}, run_expert, false},
    {{".echo", "[on|off]",
      "Echo script commands before running them", NULL, 0, 0, 1, NULL}, run_echo, false},
    {{".bail", "[on|off]",
      "Stop a script after an error (default on)", NULL, 0, 0, 1, NULL}, run_bail, false},
    {{".open", "FILE",
      "Close this database and open another", NULL, 0, 1, 1, NULL}, run_open, false},
    {{".quit", "", "Exit the shell", NULL, 0, 0, 0, NULL}, run_quit, false},
    {{".exit", "[STATUS]", "Exit the shell with this status", NULL, 0, 0, 1, NULL}, run_quit,
     false},
    {{NULL, NULL, NULL, NULL, 0, 0, 0, NULL}, NULL, false},
};
/* clang-format on */
