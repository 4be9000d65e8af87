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
#include <string.h>

#include "tools/commands/commands.h"
#include "tools/commands/data.h"
#include "tools/shell/shell.h"

int shell_needs_no_transaction(const struct shell *shell)
{
    if (!shell->txn) return STATUS_DONE;
    return tool_fail(shell->tool, "a transaction is open; commit or rollback first");
}

int shell_switch(const struct shell *shell, const struct args *args, bool *out_on)
{
    const char *text = args->count ? args->operand[0].text : "";

    if (!args->count) {
        (void)printf("%s\n", *out_on ? "on" : "off");
    } else if (strcmp(text, "on") == 0 || strcmp(text, "off") == 0) {
        *out_on = text[1] == 'n';
    } else {
        return tool_misuse(shell->tool, "%s wants on or off, not '%s'", args->command->name, text);
    }
    return STATUS_DONE;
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
        command = shell_find(args->operand[0].text);
        if (!command)
            return tool_misuse(shell->tool, "there is no command '%s'", args->operand[0].text);
        args_help(&command->command, "", stdout);
        return STATUS_DONE;
    }
    (void)puts("Entries, keyspaces, transactions:");
    list_commands(shell_data_commands);
    (void)puts("\nThe database, the shell:");
    list_commands(shell_dot_commands);
    (void)puts(
        "\nA word is bare (up to a blank), 'as it is' ('' is a quote), \"with \\n \\t \\xNN\", or\n"
        "x'686578'. An open quote, or a backslash at the end, goes on in the next line. SQL runs\n"
        "to its semicolon. Comments (#, -- and /* */) may come before any command. Outside of\n"
        "begin and commit each change is a transaction of its own.");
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
    return backup_to(shell->tool, shell->db, args->operand[0].text, shell->mode == RENDER_JSON);
}

static int run_snapshot(struct shell *shell, const struct args *args)
{
    const char *what = args->count ? args->operand[0].text : "list";
    bool make = strcmp(what, "make") == 0;

    if (args->count < 2 && strcmp(what, "list") == 0)
        return snapshot_list(shell->tool, shell->db, shell->mode);
    if (args->count < 2 || (!make && strcmp(what, "drop") != 0))
        return tool_misuse(shell->tool, ".snapshot wants make NAME, drop NAME, or nothing: then it "
                           "lists them");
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

static int run_quit(struct shell *shell, const struct args *args)
{
    (void)args;
    shell->leave = true;
    return STATUS_DONE;
}

/* clang-format off */
const struct shell_command shell_dot_commands[] = {
    {{".help", "[COMMAND]",
      "List the commands, or describe one", NULL, 0, 0, 1, NULL}, run_help, false},
    {{".tables", "[PATTERN]",
      "List the tables and views of SQL, all or those that are LIKE something",
      NULL, 0, 0, 1, NULL}, shell_tables_run, false},
    {{".indexes", "[TABLE]", "List the indexes, all or a table's", NULL, 0, 0, 1, NULL},
     shell_indexes_run, false},
    {{".schema", "[PATTERN]",
      "Print the statements that define tables, all or those that are LIKE something",
      NULL, 0, 0, 1, NULL}, shell_schema_run, false},
    {{".databases", "", "List the files that are attached", NULL, 0, 0, 0, NULL},
     shell_databases_run, false},
    {{".dump", "[TABLE]",
      "Print statements that make the tables anew, with their rows",
      "SQLite's shell reads them, and this one reads those of SQLite's:\n"
      "    sqlite3 old.db .dump | sdb new.sdb\n"
      "SQLite knows no ENGINE, nor sdb's own types in STRICT tables: --sqlite leaves the first\n"
      "out, and writes INT for BOOLEAN, TEXT for DATE, TIMESTAMP, DECIMAL and UUID.",
      ACCEPT(SQLITE), 0, 1, NULL}, shell_dump_run, false},
    {{".keyspaces", "",
      "List the keyspaces", NULL, ACCEPT(COUNT), 0, 0, NULL}, run_keyspaces, false},
    {{".stat", "[KEYSPACE]", "Print sizes and counters, or how a keyspace is stored", NULL, 0, 0, 1,
      NULL}, run_stat, false},
    {{".check", "",
      "Write a checkpoint, read everything back and verify it",
      NULL, 0, 0, 0, NULL}, run_check, false},
    {{".mode", "[MODE [TABLE]]",
      "Choose how results are printed, or say how they are",
      "ascii, csv, list, quote, tabs and tcl print a row as a line, insert as a statement; box,\n"
      "column, markdown and table put columns side by side; line prints a line for each value;\n"
      "html and json are what they say. Keys and other facts are printed as what comes nearest.",
      0, 0, 2, NULL},
     shell_mode_run, false},
    {{".headers", "[on|off]",
      "Print the names of columns above them, or do not", NULL, 0, 0, 1, NULL},
     shell_headers_run, false},
    {{".separator", "COLUMN [ROW]",
      "Choose what stands between cells, and behind rows", NULL, 0, 1, 2, NULL},
     shell_separator_run, false},
    {{".nullvalue", "TEXT",
      "Choose what stands where there is no value", NULL, 0, 1, 1, NULL},
     shell_nullvalue_run, false},
    {{".width", "[N...]",
      "Choose how wide columns side by side are: 0 by themselves, below 0 to the right",
      NULL, 0, 0, -1, NULL}, shell_width_run, false},
    {{".show", "", "Print these settings", NULL, 0, 0, 0, NULL}, shell_show_run, false},
    {{".output", "[FILE]",
      "Write results to a file from now on, to a program (|COMMAND), or again here",
      NULL, 0, 0, -1, NULL}, shell_output_run, false},
    {{".once", "FILE", "Write the results of the next command there", NULL, 0, 0, -1, NULL},
     shell_once_run, false},
    {{".read", "FILE", "Run the commands of a file, or of a program (|COMMAND)",
      NULL, 0, 1, 1, NULL}, shell_read_run, false},
    {{".print", "[TEXT...]", "Print a text", NULL, 0, 0, -1, NULL}, run_print, false},
    {{".import", "SOURCE TABLE",
      "Insert the rows of a text file, or of a program's output (|COMMAND), into a table",
      "Cells are separated as .separator says, or by commas. The first row names the columns of a\n"
      "table that is not there yet. Rows that cannot be inserted are named, and the others kept.\n"
      "For keyspaces there is import.", ACCEPT(CSV) | ACCEPT(SKIP), 2, 2, NULL},
     shell_import_run, false},
    {{".backup", "TARGET",
      "Copy the database, as of now, to a new file", NULL, 0, 1, 1, NULL}, run_backup, false},
    {{".snapshot", "[make|drop NAME]",
      "Keep the database as it is under a name, let one go, or list them", NULL, 0, 0, 2, NULL},
     run_snapshot, false},
    {{".changes", "[KEYSPACE]",
      "List what was committed since the shell opened the file, or since the last .changes",
      "One row a change: the number of its commit, the place in the log behind it, what was done,\n"
      "and where. Of several changes of a transaction to one key only the last is there. Of\n"
      "delrange, key and value are the bounds; of merge the value is the operand. A large commit\n"
      "comes in parts, with its own place before the last: --lsn begins there again. A checkpoint\n"
      "removes what is older than 16 MiB of log; what is gone is said. What other processes did\n"
      "cannot be seen: a file is open for writing in one. Programs follow with sdb/changes.h.",
      ACCEPT(LSN), 0, 1, NULL}, shell_changes_run, true},
    {{".expire", "",
      "Remove values that have expired from the file",
      NULL, ACCEPT(LIMIT), 0, 0, NULL}, run_expire, false},
    {{".timer", "[on|off]",
      "Print how long each command took", NULL, 0, 0, 1, NULL}, run_timer, false},
    {{".eqp", "[on|off]",
      "Print the plan of each statement before it runs", NULL, 0, 0, 1, NULL}, run_eqp, false},
    {{".explain", "[on|off|auto]",
      "Draw what EXPLAIN gives as a tree, or print it as rows", NULL, 0, 0, 1, NULL}, run_explain,
     false},
    {{".expert", "[STATEMENT]",
      "Say which indexes would help a statement, or the next one, which does not run",
      "The schema and some thousand rows of its tables are copied into memory for that.", 0, 0, 1,
      NULL}, run_expert, false},
    {{".echo", "[on|off]",
      "Print the commands of a script before they run", NULL, 0, 0, 1, NULL}, run_echo, false},
    {{".bail", "[on|off]",
      "End a script at its first error (on), or go on", NULL, 0, 0, 1, NULL}, run_bail, false},
    {{".open", "FILE",
      "Close this database and open another", NULL, 0, 1, 1, NULL}, run_open, false},
    {{".quit", "", "Leave", NULL, 0, 0, 0, NULL}, run_quit, false},
    {{".exit", "", "Leave", NULL, 0, 0, 0, NULL}, run_quit, false},
    {{NULL, NULL, NULL, NULL, 0, 0, 0, NULL}, NULL, false},
};
/* clang-format on */
