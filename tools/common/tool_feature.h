/* SPDX-License-Identifier: Apache-2.0 */
/*
 * tool_feature.h: the descriptor by which a model or a service extends the sdb program.
 *
 * A folder of tools/commands defines `const struct tool_feature tool_feature_NAME`, and features.m4
 * lists it. A hook that returns an int prints its own messages, and returns the exit status.
 */
#ifndef SDB_TOOLS_COMMON_TOOL_FEATURE_H
#define SDB_TOOLS_COMMON_TOOL_FEATURE_H

#include <sdb/import.h>

#include "tools/common/args.h"

struct render;
struct sheet_style;

enum help_group {
    HELP_DATA, HELP_TRANSFER, HELP_RECOVERY, HELP_MAINTENANCE, HELP_SERVER, HELP_MESSAGING,
    HELP_REPLICATION, HELP_ABOUT, HELP_GROUP_COUNT
};

/* Takes over a whole `sdb import` or `sdb export`, including opening the database. */
struct tool_transfer {
    int (*run)(struct tool *tool, const struct args *args);
    const char *options;                          /* comma-separated; any of them selects it */
    bool (*is_selected)(const struct args *args); /* asked if no feature's options were given */
};

/* A query language whose statements may stand among the shell's SQL. */
struct tool_language {
    bool (*starts)(const char *text, size_t size);
    /* Prepares the statement at *text, after moving *text past any prefix. */
    sdb_status (*prepare)(sdb_sql *sql, bool as_json, const char **text, const char *end,
                          sdb_stmt **out_stmt, size_t *out_size);
    /* May change how the rows of this one statement are printed. */
    void (*adjust_style)(const sdb_stmt *stmt, struct sheet_style *style);
    const char *line_comment;
    bool has_backslash_escapes, has_bracket_quotes;
};

/* Inserts one row the ordinary way, and reports its error. */
typedef void (*tool_insert_fn)(void *context, const sdb_reader_row *row);

/* Collects the rows of .import, to store many at once. */
struct tool_batcher {
    /* Returns a batch, or NULL if it does not take this table. The names must outlive the batch. */
    void *(*open)(sdb_sql *sql, const char *schema, const char *table, unsigned columns,
                  tool_insert_fn insert_row, void *context);
    /* Takes a row of text and NULLs. Each row of a batch that is refused goes to `insert_row`. */
    void (*add)(void *batch, const sdb_reader_row *row);
    void (*flush)(void *batch);
    void (*close)(void *batch); /* does not flush */
};

/* What a value means, if its SQL type does not tell. */
enum value_form { FORM_SQL, FORM_BOOLEAN, FORM_JSON };

/* Every member is optional. */
struct tool_feature {
    const struct command *commands; /* ends with one without a name; the first match wins */
    enum help_group group;
    const struct tool_option *options; /* for any commands; ends with one without a name */

    struct tool_transfer importer, exporter;
    /* `import --table`. If *db is NULL, tool->path may be opened into it. */
    int (*import_table)(struct tool *tool, sdb_db **db, const struct args *args,
                        const char *source);
    /* sdb_import_table, for the commands of features that do not depend on it. */
    __typeof__(sdb_import_table) *load_table;
    /* Writes a table, or --query if `table` is NULL, in the format `table_format`. */
    int (*export_table)(struct tool *tool, sdb_db *db, const struct args *args, const char *table,
                        const char *path);
    const char *table_format, *table_format_title;

    /* Prepares each SQL connection of the shell. */
    sdb_status (*connect)(sdb_sql *sql);
    const struct tool_language *language;
    enum value_form (*value_form)(const sdb_stmt *stmt, unsigned column);
    const struct tool_batcher *batcher;
    /* Sets and releases tool->backend, for a shell whose first operand is an HTTP URL. */
    int (*open_backend)(struct tool *tool, const struct args *args);
    int (*close_backend)(struct tool *tool, int status);
    /* Takes over `sdb backup`, `import` and `export` if their first operand is such a URL. */
    int (*transfer_remotely)(struct tool *tool, const struct args *args);

    /* Adds rows of two cells to `sdb stat`, or without `render` prints the array `stat_name`. */
    void (*stat)(sdb_db *db, struct render *render);
    const char *stat_name;
    /* These replace sdb_open and sdb_restore if the log is archived at an s3:// URL. */
    tool_open_fn *open_archived;
    sdb_status (*restore_archived)(const char *url, const char *path,
                                   const sdb_restore_options *options, sdb_restore_result *result);
    /* Takes over `sdb archive list` for such a URL. */
    int (*list_archived)(struct tool *tool, const struct args *args);
};

/* Ends with NULL. */
extern const struct tool_feature *const tool_features[];

/* Runs a statement with a pointer to each feature that has the member. */
#define EACH_TOOL_WITH(each, member)                                                               \
    for (const struct tool_feature *const *(each) = tool_features; *(each); (each)++)              \
        if ((*(each))->member)
/* The same for each option of each feature. */
#define EACH_TOOL_OPTION(each)                                                                     \
    EACH_TOOL_WITH(feature_, options)                                                              \
    for (const struct tool_option *(each) = (*feature_)->options; (each)->name; (each)++)

enum { MAX_COMMANDS = 256 }; /* including the last entry */

/* The subcommands of all features, ended by one without a name. */
const struct command *features_commands(void);
/* The language of the statement that begins the text, or NULL. */
const struct tool_language *features_language(const char *text, size_t size);
/* Whether `name` is the first word of an optional feature's commands, built or not. */
bool features_own_command(const char *name);

/*
 * If `prefix` and `name` form one of the names that features.m4 gives to a feature which this build
 * lacks, says that `what` needs that feature and returns STATUS_FAILED. Otherwise STATUS_DONE.
 */
int features_require(const struct tool *tool, const char *prefix, const char *name,
                     const char *what);
/* The same for the file format of an import or export. */
int features_require_transfer(const struct tool *tool, const struct args *args, const char *path);

/* The value of --format, or else the extension of `path` without its dot, or else "". */
const char *transfer_format(const struct args *args, const char *path);

#endif
