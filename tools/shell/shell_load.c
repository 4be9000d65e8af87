/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_load.c: .import: rows of a file into a table, as SQLite's shell does it.
 *
 * Idea: the first row names the columns of a table that is not there. A row that cannot be inserted
 *   is said, and the others go on; one that has too few cells is filled with NULL.
 * Invariants: I1 all of it is one transaction, the shell's if it has one open.
 * Costs: memory for a row.
 * Not here: entries of keyspaces (import.c).
 */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "tools/formats/csvtext.h"
#include "tools/common/progress.h"
#include "tools/shell/shell.h"

struct load {
    struct shell *shell;
    const char *path, *table;
    char separator;
    struct source source;
    struct csv_row *row;
    sdb_stmt *insert;
    unsigned columns;
    uint64_t bad;
};

/* Reads a row; what is wrong with one is said, and it is passed over. False: there is none. */
static bool next_row(struct load *l)
{
    const char *reason = NULL;
    enum csv_answer answer;

    while ((answer = csv_read(&l->source, l->separator, l->row, &reason)) == CSV_BAD) {
        tool_note("%s:%llu: %s", l->path, (unsigned long long)l->row->line, reason);
        l->bad++;
    }
    return answer == CSV_ROW;
}

/* How many columns the table has; 0: it is not there. */
static sdb_status count_columns(struct load *l)
{
    sdb_stmt *stmt;
    sdb_status status = sdb_stmt_prepare(l->shell->sql, "SELECT count(*) FROM pragma_table_info(?)",
                                         SDB_SQL_WHOLE, &stmt, NULL);

    if (status == SDB_OK) status = sdb_stmt_bind_text(stmt, 1, l->table, strlen(l->table));
    if (status == SDB_OK) status = sdb_stmt_step(stmt);
    if (status == SDB_OK) l->columns = (unsigned)sdb_stmt_int(stmt, 0);
    sdb_stmt_free(stmt);
    return status;
}

static sdb_slice name_at(const struct csv_row *row, size_t i)
{
    return csv_cell(row, i).size ? csv_cell(row, i) : (sdb_slice){"?", 1};
}

static bool is_repeated(const struct csv_row *row, size_t i)
{
    const sdb_slice name = name_at(row, i);

    for (size_t k = 0; k < row->count; k++)
        if (k != i && name_at(row, k).size == name.size &&
            strncasecmp(name_at(row, k).data, name.data, name.size) == 0)
            return true;
    return false;
}

/* Makes the table, with columns of the names that the row has; of equal ones with their places. */
static sdb_status make_table(struct load *l)
{
    enum { COLUMNS_MOST = 2000 }; /* more are refused, whatever they are called */
    struct bytebuf text = {0}, own = {0};
    sdb_status status;

    bytebuf_add_text(&text, "CREATE TABLE ");
    bytebuf_add_quoted_text(&text, l->table, '"');
    for (size_t i = 0; i < l->row->count; i++) {
        sdb_slice name = name_at(l->row, i);

        own.size = 0;
        bytebuf_add(&own, name.data, name.size);
        if (l->row->count <= COLUMNS_MOST && is_repeated(l->row, i))
            bytebuf_add_format(&own, "_%zu", i + 1);
        bytebuf_add_text(&text, i ? ", " : "(");
        bytebuf_add_quoted(&text, own.data, own.size, '"');
        bytebuf_add_text(&text, " TEXT");
    }
    bytebuf_add_text(&text, ")");
    status = text.failed || own.failed
                 ? SDB_NOMEM : sdb_sql_exec(l->shell->sql, bytebuf_text(&text), NULL, NULL);
    bytebuf_done(&own);
    l->columns = (unsigned)l->row->count;
    bytebuf_done(&text);
    return status;
}

static sdb_status prepare_insert(struct load *l)
{
    struct bytebuf text = {0};
    sdb_status status;

    bytebuf_add_text(&text, "INSERT INTO ");
    bytebuf_add_quoted_text(&text, l->table, '"');
    for (unsigned i = 0; i < l->columns; i++) bytebuf_add_text(&text, i ? ",?" : " VALUES(?");
    bytebuf_add_text(&text, ")");
    status = text.failed ? SDB_NOMEM
                         : sdb_stmt_prepare(l->shell->sql, bytebuf_text(&text), text.size,
                                            &l->insert, NULL);
    bytebuf_done(&text);
    return status;
}

static void insert_row(struct load *l)
{
    const struct csv_row *row = l->row;
    sdb_status status = SDB_OK;

    if (row->count != l->columns)
        tool_note("%s:%llu: expected %u columns but found %zu - %s", l->path,
                  (unsigned long long)row->line, l->columns, row->count,
                  row->count < l->columns ? "filling the rest with NULL" : "extras ignored");
    for (unsigned i = 0; i < l->columns && status == SDB_OK; i++) {
        sdb_slice cell = i < row->count ? csv_cell(row, i) : (sdb_slice){NULL, 0};

        status = i < row->count ? sdb_stmt_bind_text(l->insert, i + 1, cell.data, cell.size)
                                : sdb_stmt_bind_null(l->insert, i + 1);
    }
    if (status == SDB_OK) status = sdb_stmt_step(l->insert);
    sdb_stmt_reset(l->insert);
    if (status == SDB_END) return;
    l->bad++;
    tool_note("%s:%llu: INSERT failed: %s", l->path, (unsigned long long)row->line, sdb_errmsg());
}

static sdb_status load_rows(struct load *l)
{
    struct progress progress;
    uint64_t rows = 0;
    sdb_status status = count_columns(l);

    if (status == SDB_OK && !l->columns && next_row(l)) status = make_table(l);
    if (status == SDB_OK && l->columns) status = prepare_insert(l);
    if (status != SDB_OK || !l->columns) return status;
    progress_begin(&progress, "importing", PROGRESS_BYTES);
    while (!tool_interrupted() && next_row(l)) {
        insert_row(l);
        if (++rows % 1000 == 0) progress_at(&progress, source_position(&l->source), l->source.size);
    }
    (void)progress_end(&progress);
    return tool_interrupted() ? SDB_CANCELLED : SDB_OK;
}

/* All in one transaction. */
static int load_all(struct load *l)
{
    bool own = !l->shell->txn;
    sdb_status status = own ? shell_sql_run(l->shell, "BEGIN") : SDB_OK;
    int done = STATUS_DONE;

    if (status == SDB_OK) status = load_rows(l);
    if (status == SDB_CANCELLED)
        done = tool_fail(l->shell->tool, "interrupted; %s was not imported", l->path);
    else if (status != SDB_OK)
        done = tool_fail_status(l->shell->tool, status);
    else if (l->source.failed)
        done = tool_fail(l->shell->tool, "%s", l->source.problem);
    sdb_stmt_free(l->insert);
    if (own) status = shell_sql_run(l->shell, done ? "ROLLBACK" : "COMMIT");
    if (own && status != SDB_OK && !done) done = tool_fail_status(l->shell->tool, status);
    if (!done && l->bad)
        done = tool_fail(l->shell->tool, "%s rows of %s could not be imported",
                         tool_number(l->bad), l->path);
    return done;
}

int shell_import_run(struct shell *shell, const struct args *args)
{
    struct load l = {.shell = shell, .path = args->operand[0].text, .table = args->operand[1].text};
    const char *between = shell->style.between;
    char piped[32];
    FILE *pipe = NULL;
    uint64_t skip = 0;
    int done = args_number(shell->tool, args, OPTION_SKIP, 0, &skip);

    if (!done) done = shell_sql_ready(shell);
    if (done) return done;
    if (!args_has(args, OPTION_CSV) && strlen(between) != 1)
        return tool_misuse(shell->tool,
                           "multi-character column separators not allowed for import; see "
                           ".separator");
    if (!args_has(args, OPTION_CSV) && strcmp(shell->style.behind, "\n") != 0 &&
        strcmp(shell->style.behind, "\r\n") != 0)
        return tool_misuse(shell->tool,
                           ".import requires a newline as the row separator; see .separator");
    l.separator = args_has(args, OPTION_CSV) ? ',' : *between;
    if (*l.path == '|') {
        pipe = shell_program(l.path + 1, "r");
        if (!pipe) return tool_fail(shell->tool, "cannot run \"%s\"", l.path + 1);
        (void)snprintf(piped, sizeof piped, "/dev/fd/%d", fileno(pipe));
    }
    l.row = calloc(1, sizeof *l.row);
    if (!l.row) {
        done = tool_fail(shell->tool, "out of memory");
    } else if (!source_open(&l.source, pipe ? piped : l.path, false)) {
        done = tool_fail(shell->tool, "%s", l.source.problem);
    } else {
        l.row->lenient = true;
        source_skip_mark(&l.source);
        while (skip-- && source_peek(&l.source) >= 0 && !tool_interrupted())
            source_skip_line(&l.source);
        done = load_all(&l);
    }
    source_close(&l.source);
    if (l.row) csv_done(l.row);
    free(l.row);
    if (pipe) (void)pclose(pipe);
    return done;
}
