/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell.h: the shell: a database that is open, a transaction that may be, and commands for both.
 */
#ifndef SDB_TOOLS_SHELL_H
#define SDB_TOOLS_SHELL_H

#include <sdb/changes.h>
#include <sdb/sql.h>

#include "tools/common/args.h"
#include "tools/shell/lineedit.h"
#include "tools/common/progress.h"
#include "tools/output/render.h"
#include "tools/output/sheet.h"
#include "tools/shell/reader.h"

/* What a command answers beside STATUS_…: there was nothing to find. It stops no script. */
enum { STATUS_NOT_FOUND = 3 };

/* Where results go; zeros: to standard output. */
struct shell_output {
    bool redirected;
    int saved;         /* standard output as it was */
    FILE *pipe;        /* of the program that they go to, or NULL */
    int fd;            /* of the file, if `pipe` is NULL */
    char *target;      /* the name of the file, or |COMMAND; owned */
    unsigned commands; /* after so many it ends; 0: after none */
};

/* The keys and values that a command can have. */
enum shell_operand {
    OPERAND_KEY, OPERAND_VALUE, OPERAND_PREFIX, OPERAND_FROM, OPERAND_TO, OPERAND_TOTAL
};

struct shell {
    struct tool *tool;
    sdb_db *db;
    char *path;                          /* of the database; owned */
    bool asked_readonly;                 /* by an option, or in its URI */
    sdb_changes *changes;                /* what .changes has still to print; may be NULL */
    struct bytebuf saved_changes;        /* what it prints first: read before a VACUUM */
    sdb_sql *sql;                        /* NULL: nobody has needed it yet */
    sdb_txn *txn;                        /* that `begin` began, or NULL; SQL's, but for reading */
    bool txn_reads;                      /* it was begun with `begin read` */
    char use[SDB_KEYSPACE_NAME_MAX + 1]; /* the keyspace that `use` chose, or "" */
    struct bytebuf decoded[OPERAND_TOTAL]; /* from hex or a tuple, until the command ends */
    struct pending_vtab *pending_vtabs;  /* of a dump that is being loaded (shell_vtab.c) */
    struct sheet_style style; /* of rows of SQL */
    enum render_mode mode;    /* of facts, which follow it */
    struct shell_output output;
    struct progress progress; /* of a statement that has given no row yet */
    uint64_t worked;
    bool waits;
    unsigned depth; /* of scripts that .read reads */
    bool timer;
    bool echo;  /* commands are printed before they run */
    bool plans; /* and the plans of statements */
    bool plans_as_rows; /* EXPLAIN is not drawn as a tree: .explain off */
    bool expert; /* the next one does not run: .expert */
    bool bail; /* a script ends at its first error */
    bool interactive;
    bool runs_argv; /* the words are arguments of the program, so their quotes are gone */
    bool in_sql; /* what is typed goes on with a statement */
    bool leave;
    int exit_status; /* of .exit N */
    struct shell_parameter *parameters;
    char *scratch; /* a temporary file that stands in for :memory: after .restore; owned */
    bool met_damage; /* the last query of .dump failed with SDB_CORRUPT */
    const char *deferred; /* the database, while it is not open: .timeout or .recover may follow */
    bool has_recovered;   /* the shell need not open `deferred` before it ends */
    struct lineedit *editor;    /* NULL unless the shell is prompting */
    const struct reader *typed; /* the unfinished command that the editor continues */
    struct bytebuf last_sql;    /* for .edit */
    const struct extension_host *host;
    struct hosted_connection *hosted; /* NULL until the first .load */
};

/* Runs the shell's SQL elsewhere (tool->backend). shell->db is then empty, and in memory. */
struct shell_backend {
    int (*run_sql)(struct shell *shell, const char *text); /* replaces shell_sql */
    int (*query)(struct shell *shell, const char *text, sdb_row_fn fn, void *context);
    /* Returns true, with a status, if it has run or refused this shell command itself. */
    bool (*take_command)(struct shell *shell, const struct args *args, int *out_status);
    bool (*is_standard)(struct shell *shell); /* the dialect of its database */
    bool in_transaction;
};

struct shell_command {
    struct command command;
    int (*run)(struct shell *shell, const struct args *args);
    bool names_keyspace; /* the first operand is one, for completion */
};

/* Both ended by one without a name. */
extern const struct shell_command shell_data_commands[];
extern const struct shell_command shell_dot_commands[];
/* A dot command may be abbreviated, and any other may have either letter case. */
const struct shell_command *shell_find(const char *name);

/*
 * `sdb FILE`: from the terminal, or a script from standard input; after `startup` (startup.h).
 * `sdb FILE COMMAND…`: the words of one command, or a command in each argument.
 */
int shell_main(struct tool *tool, const char *path, const char *startup, bool interactive);
int shell_once(struct tool *tool, const char *path, const char *startup, const struct word *words,
               size_t count);

/* Files and checkpoints stand outside of a transaction that is open: STATUS_FAILED, and is said. */
int shell_needs_no_transaction(const struct shell *shell);
/* Runs the commands of a file. `encoding` is a name that iconv knows, or NULL for UTF-8. */
int shell_script(struct shell *shell, FILE *file, const char *encoding);
/* Says, or sets, what is on or off. */
int shell_switch(const struct shell *shell, const struct args *args, bool *out_on);

/* Opens a path or file: URI in place of the present database, which stays if that fails. */
int shell_open(struct shell *shell, const char *path);
/* Closes the database, and keeps shell->path. Returns `status`, or that of a failure. */
int shell_close(struct shell *shell, int status);

/* shell_system.c */
int shell_cd_run(struct shell *shell, const struct args *args);
int shell_system_run(struct shell *shell, const struct args *args);
int shell_save_run(struct shell *shell, const struct args *args);
int shell_restore_run(struct shell *shell, const struct args *args);
void shell_scratch_remove(struct shell *shell);
/* Runs a command with sh; `argument`, which may be NULL, is its $1. Returns 0 or an errno value. */
int shell_spawn(char *command, char *argument, int *out_status);
/* Returns the path of `name` in a new private directory, or NULL after a message. */
char *shell_temporary_path(const struct shell *shell, const char *name);
/* Removes that file and its directory, and frees the path. */
void shell_temporary_remove(char *path);

/* shell_edit.c */
int shell_edit_run(struct shell *shell, const struct args *args);

/* shell_extension.c. Once an extension is loaded, shell_extensions_close closes shell->sql. */
int shell_extension_run(struct shell *shell, const struct args *args);
/* Call it after each statement. Returns `done`, or the status of a failure. */
int shell_extensions_after(const struct shell *shell, int done);
void shell_extensions_close(struct shell *shell);

/* shell_names.c. If the cursor is in a string, this offers nothing and returns its quote. */
const char *shell_complete_sql(struct shell *shell, const char *text, size_t size,
                               struct candidates *out);
void shell_offer_keywords(struct candidates *out, const char *typed, size_t size);
/* Prints a similar name if `message` reports an unknown table or column in the SQL `text`. */
void shell_suggest_name(struct shell *shell, const char *message, const char *text);

/* shell_parameters.c */
int shell_parameter_run(struct shell *shell, const struct args *args);
int shell_parameters_bind(const struct shell *shell, sdb_stmt *stmt);
void shell_parameters_clear(struct shell *shell);

/* .changes: begins to watch shell->db; ends it, before the database is closed; prints. */
void shell_changes_begin(struct shell *shell);
void shell_changes_end(struct shell *shell);
/* Before a VACUUM, which erases the log: reads the pending changes into memory. */
void shell_changes_save(struct shell *shell);
int shell_changes_run(struct shell *shell, const struct args *args);

/* Runs the command that a reader has completed, or reports its error. */
int shell_run_command(struct shell *shell, const struct reader *reader, enum reader_result result);
/* Runs statements, and prints what they give. */
int shell_sql(struct shell *shell, const char *text);
/* Reports sdb_errmsg() for the statement `text` within `all`, which is wrong at offset `at`. */
int shell_fail_at(struct shell *shell, sdb_status status, const char *all, const char *text,
                  size_t at);
/* Says which indexes would help the statement that a text begins with. */
int shell_expert(struct shell *shell, const char *text, size_t size);
/* EXPLAIN QUERY PLAN for the statement that a text is. */
SDB_MUST_USE sdb_status shell_plan_prepare(sdb_sql *sql, const char *text, size_t size,
                                           sdb_stmt **out_stmt);
/* Prints the rows of EXPLAIN as a tree. */
int shell_plan_show(struct shell *shell, sdb_stmt *stmt);
/* shell_schema.c */
int shell_tables_run(struct shell *shell, const struct args *args);
int shell_indexes_run(struct shell *shell, const struct args *args);
int shell_databases_run(struct shell *shell, const struct args *args);
int shell_schema_run(struct shell *shell, const struct args *args);
int shell_recover_run(struct shell *shell, const struct args *args);
int shell_dump_run(struct shell *shell, const struct args *args);
/* The same, but the dump may lack what the database keeps in other files. */
int shell_dump_print(struct shell *shell, const struct args *args);
/* shell_vtab.c. Takes a dump's INSERT into sqlite_schema, and sets *out_size to its length. */
int shell_vtab_defer(struct shell *shell, const char *text, const char *end, size_t *out_size);
/* Creates the deferred tables. */
int shell_vtab_finish(struct shell *shell);
void shell_vtab_forget(struct shell *shell);
/* shell_load.c */
int shell_import_run(struct shell *shell, const struct args *args);

/* shell_style.c: how results are printed; at first as people like it, or as SQLite's shell. */
void shell_style_begin(struct shell *shell, bool terminal);
int shell_mode_run(struct shell *shell, const struct args *args);
int shell_headers_run(struct shell *shell, const struct args *args);
int shell_guard_run(struct shell *shell, const struct args *args);
int shell_separator_run(struct shell *shell, const struct args *args);
int shell_nullvalue_run(struct shell *shell, const struct args *args);
int shell_width_run(struct shell *shell, const struct args *args);
int shell_pager_run(struct shell *shell, const struct args *args);
int shell_show_run(struct shell *shell, const struct args *args);

/*
 * shell_files.c. After each command; at the end. Both return `done`, or STATUS_FAILED if redirected
 * output could not be written: that is reported, and the incomplete file is removed.
 */
int shell_output_after(struct shell *shell, int done);
int shell_output_end(struct shell *shell, int done);
/* tool_create_file, for a file that is also as private as the attached databases. */
int shell_create_file(const struct shell *shell, const char *path);
/* Makes the file of .output or .once as private as the sources of a statement's rows. */
sdb_status shell_output_narrow(const struct shell *shell, const sdb_stmt *stmt);
/* Runs |COMMAND: "r" reads what it prints, "w" writes what it reads. pclose; NULL: see errno. */
FILE *shell_program(const char *command, const char *way);
/* Closes that pipe and waits for the command. Fails unless its exit status is 0. */
int shell_program_end(const struct shell *shell, FILE *pipe, const char *command);
int shell_output_run(struct shell *shell, const struct args *args);
int shell_once_run(struct shell *shell, const struct args *args);
int shell_read_run(struct shell *shell, const struct args *args);
/* Opens the connection if need be; closes it, which rolls back. */
int shell_sql_open(struct shell *shell);
/* Defines what only the shell has: csv, readfile, regexp, writefile (shell_functions.c). */
sdb_status shell_functions(struct shell *shell);
/* Opens it for statements, which `begin read` has no room for. */
int shell_sql_ready(struct shell *shell);
/* For struct reader: whether the database of a shell is in the standard dialect. */
bool shell_is_standard(void *context);
void shell_sql_close(struct shell *shell);
/* BEGIN, COMMIT or ROLLBACK, for the commands of these names. */
sdb_status shell_sql_run(struct shell *shell, const char *statement);
/* Takes the locks that a statement needs; releases them unless a transaction is open. */
sdb_status shell_lock(struct shell *shell, sdb_stmt *stmt);
void shell_unlock(struct shell *shell);

/* Completion: a lineedit_complete_fn whose context is a struct shell. */
void shell_complete(void *context, const char *line, size_t size, struct candidates *out);

#endif
