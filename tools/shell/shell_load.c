/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_load.c: .import: rows of a file into a table, as SQLite's shell does it.
 *
 * Idea: the first row names the columns of a table that is not there. A row that cannot be inserted
 *   is said, and the others go on; one that has too few cells is filled with NULL. A row with more
 *   values than the table has columns is not inserted. In the standard dialect, a new table gets
 *   inferred types instead, as in DuckDB.
 * Invariants: I1 all of it is one transaction, the shell's if it has one open.
 * Costs: memory for a row.
 * Not here: entries of keyspaces (import.c).
 */
#include <string.h>

#include "tools/common/import_options.h"
#include "tools/common/tool_feature.h"
#include "tools/shell/shell.h"

enum { ASCII_UNIT_SEPARATOR = 0x1f, ASCII_RECORD_SEPARATOR = 0x1e };

struct load {
    struct shell *shell;
    const char *path, *table;
    const char *schema; /* NULL: any database */
    struct import_feedback feedback;
    sdb_import_options options;
    FILE *pipe; /* of |COMMAND, until that has ended */
    bool is_typed; /* the table is new, in the standard dialect */
    sdb_reader *reader;
    sdb_stmt *insert;
    unsigned columns;
    uint64_t bad;
};

/* How many columns the table has; 0: it is not there. */
static sdb_status count_columns(struct load *l)
{
    sdb_stmt *stmt = NULL;
    sdb_status status = sdb_stmt_prepare_sqlite(l->shell->sql,
                                                "SELECT count(*) FROM pragma_table_info(?, ?)",
                                                SDB_SQL_WHOLE, &stmt, NULL);

    if (status == SDB_OK) status = sdb_stmt_bind_text(stmt, 1, l->table, strlen(l->table));
    if (status == SDB_OK && l->schema)
        status = sdb_stmt_bind_text(stmt, 2, l->schema, strlen(l->schema));
    if (status == SDB_OK) status = sdb_stmt_step(stmt);
    if (status == SDB_OK) l->columns = (unsigned)sdb_stmt_int(stmt, 0);
    sdb_stmt_free(stmt);
    return status;
}

static void add_table_name(const struct load *l, struct bytebuf *text)
{
    if (l->schema) {
        bytebuf_add_quoted_text(text, l->schema, '"');
        bytebuf_add_byte(text, '.');
    }
    bytebuf_add_quoted_text(text, l->table, '"');
}

static sdb_status make_table(struct load *l)
{
    struct bytebuf text = {0};
    sdb_stmt *create = NULL;
    sdb_status status;

    l->columns = sdb_reader_columns(l->reader);
    bytebuf_add_text(&text, "CREATE TABLE ");
    add_table_name(l, &text);
    for (unsigned i = 0; i < l->columns; i++) {
        bytebuf_add_text(&text, i ? ", " : "(");
        bytebuf_add_quoted_text(&text, sdb_reader_name(l->reader, i), '"');
        bytebuf_add_text(&text, " TEXT");
    }
    bytebuf_add_text(&text, ")");
    status = text.failed ? SDB_NOMEM
                         : sdb_stmt_prepare_sqlite(l->shell->sql, bytebuf_text(&text), text.size,
                                                   &create, NULL);
    if (status == SDB_OK) status = shell_lock(l->shell, create);
    if (status == SDB_OK) status = sdb_stmt_step(create);
    sdb_stmt_free(create);
    bytebuf_done(&text);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status prepare_insert(struct load *l)
{
    struct bytebuf text = {0};
    sdb_status status;

    bytebuf_add_text(&text, "INSERT INTO ");
    add_table_name(l, &text);
    for (unsigned i = 0; i < l->columns; i++) bytebuf_add_text(&text, i ? ",?" : " VALUES(?");
    bytebuf_add_text(&text, ")");
    status = text.failed ? SDB_NOMEM
                         : sdb_stmt_prepare_sqlite(l->shell->sql, bytebuf_text(&text), text.size,
                                                   &l->insert, NULL);
    bytebuf_done(&text);
    return status;
}

/* Takes the locks for an existing table, before anything is read from it. */
static sdb_status lock_import_table(struct load *l)
{
    sdb_status status = prepare_insert(l);

    if (status == SDB_OK) status = shell_lock(l->shell, l->insert);
    sdb_stmt_free(l->insert);
    l->insert = NULL;
    return status;
}

static void insert_row(void *context, const sdb_reader_row *row)
{
    struct load *l = context;
    sdb_status status = SDB_OK;

    if (row->count != l->columns)
        tool_note("%s:%llu: expected %u columns but found %u - %s", l->path,
                  (unsigned long long)row->line, l->columns, row->count,
                  row->count < l->columns ? "filling the rest with NULL" : "the extras are empty");
    for (unsigned i = 0; i < l->columns && status == SDB_OK; i++)
        status = i < row->count && row->values[i].type != SDB_NULL
                     ? sdb_stmt_bind_text(l->insert, i + 1, row->values[i].as.text,
                                          row->values[i].size)
                     : sdb_stmt_bind_null(l->insert, i + 1);
    if (status == SDB_OK) status = sdb_stmt_step(l->insert);
    sdb_stmt_reset(l->insert);
    if (status == SDB_END) return;
    l->bad++;
    tool_note("%s:%llu: INSERT failed: %s", l->path, (unsigned long long)row->line, sdb_errmsg());
}

/* Reports a row that has a value beyond the table's last column. */
static bool refuse_long_row(struct load *l, const sdb_reader_row *row)
{
    unsigned i = l->columns;

    while (i < row->count && !row->values[i].size) i++;
    if (i >= row->count) return false;
    l->bad++;
    tool_note("%s:%llu: expected %u columns but found %u; add columns to the table, or quote the "
              "cells that contain the separator", l->path, (unsigned long long)row->line,
              l->columns, row->count);
    return true;
}

static sdb_status load_rows(struct load *l)
{
    sdb_status status = SDB_OK;
    sdb_sql *sql = l->shell->sql;
    const struct tool_batcher *batcher = NULL;
    void *batch = NULL;
    sdb_reader_row row;

    EACH_TOOL_WITH(feature, batcher) {
        if (batch || !l->columns) break;
        batcher = (*feature)->batcher;
        batch = batcher->open(sql, l->schema, l->table, l->columns, insert_row, l);
    }
    if (!l->columns && sdb_reader_columns(l->reader)) status = make_table(l);
    if (status == SDB_OK && l->columns) status = prepare_insert(l);
    while (status == SDB_OK && l->columns) {
        status = tool_interrupted() ? SDB_CANCELLED : sdb_reader_next(l->reader, &row);
        if (status == SDB_OK && refuse_long_row(l, &row)) continue;
        if (status == SDB_OK && batch) batcher->add(batch, &row);
        if (status == SDB_OK && !batch) insert_row(l, &row);
        if (status != SDB_CONSTRAINT) continue;
        tool_note("%s:%s", l->path, import_error_after(l->path) + strlen("line "));
        l->bad++;
        status = SDB_OK;
    }
    if (status == SDB_END && batch) batcher->flush(batch);
    if (batch) batcher->close(batch);
    (void)progress_end(&l->feedback.progress);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status load_typed_rows(struct load *l, const char *path)
{
    sdb_status status = SDB_OK;

    EACH_TOOL_WITH(feature, load_table)
        status = (*feature)->load_table(l->shell->sql, path, l->table, NULL, &l->options, NULL);
    (void)progress_end(&l->feedback.progress);
    return status;
}

/* All in one transaction. */
static int load_all(struct load *l, const char *path)
{
    bool own = !l->shell->txn;
    sdb_status status = own ? shell_sql_run(l->shell, "BEGIN") : SDB_OK;
    int done = STATUS_DONE;

    if (status == SDB_OK && l->columns) status = lock_import_table(l);
    if (status == SDB_OK) status = l->is_typed ? load_typed_rows(l, path) : load_rows(l);
    if (status == SDB_CANCELLED)
        done = tool_fail(l->shell->tool, "interrupted; %s was not imported", l->path);
    else if (status != SDB_OK)
        done = tool_fail_status(l->shell->tool, status);
    sdb_stmt_free(l->insert);
    if (!done && l->pipe) {
        done = shell_program_end(l->shell, l->pipe, l->path + 1);
        l->pipe = NULL;
    }
    if (own) status = shell_sql_run(l->shell, done ? "ROLLBACK" : "COMMIT");
    if (own && status != SDB_OK && !done) done = tool_fail_status(l->shell->tool, status);
    if (!done && l->bad)
        done = tool_fail(l->shell->tool, "%s rows of %s could not be imported",
                         tool_number(l->bad), l->path);
    return done;
}

/* The separators of .mode and .separator, unless an option names others. */
static int take_separators(struct load *l, const struct args *args)
{
    const struct sheet_style *style = &l->shell->style;
    const bool is_csv = args_has(args, OPTION_CSV), is_ascii = args_has(args, OPTION_ASCII);
    const bool has_newlines =
        strcmp(style->behind, "\n") == 0 || strcmp(style->behind, "\r\n") == 0;
    sdb_import_options *o = &l->options;
    char separator = is_csv ? ',' : is_ascii ? ASCII_UNIT_SEPARATOR : *style->between;

    if (is_csv && is_ascii)
        return tool_misuse(l->shell->tool, "--csv and --ascii cannot be used together");
    if (!is_csv && !is_ascii && !o->separator && strlen(style->between) != 1)
        return tool_misuse(l->shell->tool, "multi-character column separators not allowed for "
                           "import; see .separator");
    if (!is_csv && !is_ascii && !has_newlines && strlen(style->behind) != 1)
        return tool_misuse(l->shell->tool, "multi-character row separators not allowed for import; "
                           "see .separator");
    if (is_ascii)
        o->line_end = ASCII_RECORD_SEPARATOR;
    else if (!is_csv && !has_newlines && !o->line_end)
        o->line_end = *style->behind;
    if (is_ascii || (!is_csv && style->mode == SHEET_ASCII)) o->flags |= SDB_IMPORT_NO_QUOTES;
    if (o->separator) return STATUS_DONE;
    /* A default yields to the file, except that a table of one column may be for whole lines. */
    if ((separator == ',' || separator == '|') && l->columns != 1)
        o->likely_separator = separator;
    else
        o->separator = separator;
    return STATUS_DONE;
}

static int take_options(struct load *l, const struct args *args)
{
    sdb_import_options *o = &l->options;

    if (import_options_from_args(l->shell->tool, args, &l->feedback, o) || take_separators(l, args))
        return STATUS_MISUSED;
    l->feedback.hides_detected = true;
    o->name = l->path;
    l->is_typed = !l->columns && shell_is_standard(l->shell);
    if (l->is_typed && l->schema)
        return tool_misuse(l->shell->tool, "in the standard dialect, --schema needs a table that "
                           "exists");
    if (l->is_typed) return features_require(l->shell->tool, "import:", "table", ".import");
    for (int id = 0; id < OPTION_TOTAL; id++)
        if ((ACCEPT_TYPING | ACCEPT(NO_HEADER) | ACCEPT(KEEP_GOING)) >> id & 1 &&
            args_has(args, (enum option_id)id))
            return tool_misuse(l->shell->tool, "--%s applies only to a new table in the standard "
                               "dialect, and to import --table",
                               args_option_name((enum option_id)id));
    o->flags |= SDB_IMPORT_TEXT | SDB_IMPORT_RAGGED | SDB_IMPORT_SQLITE_NAMES |
                SDB_IMPORT_SKIP_IS_EXACT;
    if (l->columns) o->flags |= SDB_IMPORT_NO_HEADER;
    if (l->columns <= 1) o->flags |= SDB_IMPORT_KEEP_EMPTY_ROWS;
    if (!o->max_row_bytes) o->max_row_bytes = SDB_IMPORT_ROW_BYTES_MAX;
    return STATUS_DONE;
}

static int load_from(struct load *l, const char *path)
{
    sdb_status status;
    int done;

    if (l->is_typed) return load_all(l, path);
    status = sdb_reader_open(path, &l->options, &l->reader);
    if (status != SDB_OK) return tool_fail_status(l->shell->tool, status);
    /* .import fills columns by position, and the members of JSON objects have none. */
    if (l->columns && sdb_reader_format(l->reader) == SDB_IMPORT_JSON)
        done = tool_fail(l->shell->tool, "%s is JSON; to append it to a table, use: import SOURCE "
                         "--table NAME", l->path);
    else
        done = load_all(l, path);
    sdb_reader_close(l->reader);
    return done;
}

int shell_import_run(struct shell *shell, const struct args *args)
{
    struct load l = {.shell = shell, .path = args->operand[0].text, .table = args->operand[1].text,
                     .schema = args_text(args, OPTION_SCHEMA)};
    char piped[32];
    sdb_status status;
    int done = shell_sql_ready(shell);

    if (done) return done;
    status = count_columns(&l);
    done = status == SDB_OK ? take_options(&l, args) : tool_fail_status(shell->tool, status);
    if (!done && *l.path != '|' && !l.schema) status = tool_narrow_if_empty(shell->db, l.path);
    if (!done && status != SDB_OK) done = tool_fail_status(shell->tool, status);
    if (done || *l.path != '|') return done ? done : load_from(&l, import_path(l.path));
    l.pipe = shell_program(l.path + 1, "r");
    if (!l.pipe) return tool_fail(shell->tool, "cannot run \"%s\"", l.path + 1);
    (void)snprintf(piped, sizeof piped, "/dev/fd/%d", fileno(l.pipe));
    done = load_from(&l, piped);
    if (l.pipe) (void)pclose(l.pipe);
    return done;
}
