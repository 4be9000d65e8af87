/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_kinds.c: `sdb kinds`, and the parts of other commands that walk the kinds of data. */
#include <sdb/hook.h>
#include <string.h>

#include "sql-lite-frontend/api/clean_backup.h"
#include "tools/commands/commands.h"

static sdb_status connect_to(sdb_db *db, sdb_sql **out_sql)
{
    const sdb_status status = sdb_sql_open(db, NULL, out_sql);

    if (status == SDB_OK) sdb_sql_on_progress(*out_sql, tool_poll_interrupt, NULL);
    return status;
}

void kinds_note_omission(void *context, const char *message)
{
    tool_note("sdb: warning: the %s does not include the %s", context ? (char *)context : "copy",
              message);
}

int kinds_require_whole(const struct tool *tool, sdb_db *db, const struct args *args)
{
    /* Damage must not stop a copy from starting. kinds_report_omitted fails for it afterwards. */
    const sdb_status status = args_has(args, OPTION_PARTIAL) ? SDB_OK : sdb_kinds_require_local(db);

    return status == SDB_OK || status == SDB_CORRUPT ? STATUS_DONE : tool_fail_status(tool, status);
}

int kinds_report_omitted(const struct tool *tool, sdb_db *db, sdb_copy_format format)
{
    char *noun = format == SDB_COPY_BACKUP ? (char[]){"backup"} : NULL;

    if (sdb_kinds_omitted(db, format, kinds_note_omission, noun) == SDB_OK) return STATUS_DONE;
    return tool_fail(tool, "the copy was written, but what it lacks is unknown: %s", sdb_errmsg());
}

static void note_skipped(void *context, const char *message)
{
    (void)context;
    tool_note("sdb: %s", message);
}

sdb_status kinds_check(sdb_db *db, sdb_problem_fn report, void *context)
{
    sdb_sql *sql = NULL;
    sdb_status status = connect_to(db, &sql);

    if (status == SDB_CORRUPT) report(context, sdb_errmsg());
    if (status == SDB_OK) sdb_sql_on_warning(sql, tool_warn, NULL);
    if (status == SDB_OK) status = sdb_kinds_check(sql, report, note_skipped, context);
    sdb_sql_close(sql);
    return status;
}

sdb_status kinds_vacuum(sdb_db *db, sdb_progress_fn progress, void *context)
{
    sdb_sql *sql = NULL;
    sdb_status status = connect_to(db, &sql);

    if (status == SDB_OK) status = sdb_kinds_vacuum(sql);
    if (status == SDB_OK) {
        sdb_sql_on_warning(sql, tool_warn, NULL);
        status = sdb__sql_vacuum_and_erase(sql, progress, context);
    } else if (status != SDB_CANCELLED) {
        /* Merging needs space and the right to commit. The file can shrink without either. */
        tool_note("sdb: warning: the segments of tables were not merged, and deleted data was not "
                  "erased: %s", sdb_errmsg());
        status = sdb_vacuum(db, 0, progress, context);
    }
    sdb_sql_close(sql);
    return status;
}

static sdb_slice kind_cell(const char *text)
{
    return (sdb_slice){text, strlen(text)};
}

static int print_registered_kinds(enum render_mode mode)
{
    static const struct render_column columns[] = {
        {"kind", false}, {"backup", false}, {"dump", false}, {"sqlite", false}, {"sync", false}};
    static const sdb_copy_format formats[] = {SDB_COPY_BACKUP, SDB_COPY_LOGICAL, SDB_COPY_SQLITE,
                                              SDB_COPY_SYNC};
    enum { COLUMN_COUNT = sizeof columns / sizeof *columns };
    const sdb_kind *kind;
    struct render render;
    int done = STATUS_DONE;

    render_begin(&render, mode, columns, COLUMN_COUNT, NULL, stdout);
    for (size_t i = 0; (kind = sdb_kind_at(i)); i++) {
        sdb_slice cells[COLUMN_COUNT] = {kind_cell(kind->name)};

        for (size_t k = 1; k < COLUMN_COUNT; k++)
            cells[k] = kind_cell(kind->formats & formats[k - 1] ? "yes" : "no");
        done |= !render_row(&render, cells);
    }
    return done | !render_end(&render, false);
}

static sdb_status print_kind_item(void *render, const sdb_kind *kind, sdb_slice name)
{
    return !tool_interrupted() && render_row(render, (sdb_slice[]){kind_cell(kind->name), name})
               ? SDB_OK : SDB_CANCELLED;
}

static enum render_mode kinds_mode(const struct args *args)
{
    return args_has(args, OPTION_JSON) ? RENDER_JSON : RENDER_TABLE;
}

static sdb_status print_kind_items(sdb_sql *sql, const struct args *args)
{
    static const struct render_column columns[] = {{"kind", false}, {"name", false}};
    const char *kind = args->count > 1 ? args->operand[1].text : NULL;
    struct render render;
    sdb_status status;

    render_begin(&render, kinds_mode(args), columns, 2, NULL, stdout);
    status = sdb_kinds_list(sql, NULL, kind, print_kind_item, &render);
    return render_end(&render, false) ? status : SDB_CANCELLED;
}

int cmd_kinds(struct tool *tool, const struct args *args)
{
    const bool deletes = args_has(args, OPTION_DELETE);
    sdb_sql *sql = NULL;
    sdb_status status;
    sdb_db *db;
    int done;

    if (deletes && args->count < 2) return tool_misuse(tool, "--delete needs FILE and KIND");
    if (!args->count) return print_registered_kinds(kinds_mode(args));
    done = args_opening(tool, args);
    if (!done) done = tool_open(tool, args->operand[0].text, deletes ? TOOL_WRITE : TOOL_READ, &db);
    if (done) return done;
    status = connect_to(db, &sql);
    if (status == SDB_OK)
        status = deletes ? sdb_kind_drop(sql, args->operand[1].text) : print_kind_items(sql, args);
    if (status == SDB_CANCELLED) done = tool_fail(tool, "interrupted");
    else if (status != SDB_OK) done = tool_fail_status(tool, status);
    sdb_sql_close(sql);
    return tool_close(tool, db, done);
}
