/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_standardize.c: sdb standardize runs SET DIALECT standard, and prints its findings. */
#include "tools/commands/cmd_standardize.h"

#include <string.h>

#include "tools/commands/commands.h"
#include "tools/common/encode.h"

enum { SEVERITY, TYPE, NAME, KEY, COLUMN, VALUE, REASON, FINDING_COLUMNS };

struct finding_printer {
    struct bytebuf line;
    bool is_json, is_forced;
    uint64_t count, obstacles;
};

static void add_finding_json(struct finding_printer *p, sdb_stmt *row)
{
    bytebuf_add_text(&p->line, p->count ? ",{" : "{");
    for (unsigned i = 0; i < FINDING_COLUMNS; i++) {
        const sdb_slice text = sdb_stmt_text(row, i);

        if (sdb_stmt_type(row, i) == SDB_NULL) continue;
        if (i) bytebuf_add_byte(&p->line, ',');
        encode_json_member(&p->line, sdb_stmt_name(row, i), text.data, text.size);
    }
    bytebuf_add_byte(&p->line, '}');
}

static void add_finding_line(struct finding_printer *p, sdb_stmt *row)
{
    static const char *const before[] = {"", ": ", " ", ", row ", ", column ", ": ", ": "};

    for (unsigned i = 0; i < FINDING_COLUMNS; i++) {
        const sdb_slice text = sdb_stmt_text(row, i);

        if (sdb_stmt_type(row, i) == SDB_NULL) continue;
        bytebuf_add_text(&p->line, before[i]);
        encode_shown(&p->line, text.data, text.size);
    }
    bytebuf_add_byte(&p->line, '\n');
}

static int print_finding(void *context, sdb_stmt *row)
{
    struct finding_printer *p = context;
    const char initial = *(const char *)sdb_stmt_text(row, SEVERITY).data;

    p->line.size = 0;
    if (p->is_json) add_finding_json(p, row);
    else add_finding_line(p, row);
    (void)fwrite(p->line.data, 1, p->line.size, stdout);
    p->count++;
    p->obstacles += initial == 'e' || (initial == 'c' && !p->is_forced);
    return p->line.failed ? 1 : 0;
}

static sdb_status run_alter(sdb_sql *sql, const char *table, const char *mode,
                            struct finding_printer *printer)
{
    struct bytebuf text = {0};
    sdb_status status;

    bytebuf_add_text(&text, table ? "ALTER TABLE " : "ALTER DATABASE");
    if (table) bytebuf_add_quoted_text(&text, table, '"');
    bytebuf_add_format(&text, " SET DIALECT standard %s", mode);
    status = text.failed ? SDB_NOMEM
                         : sdb_sql_exec_sqlite(sql, bytebuf_text(&text), print_finding, printer);
    bytebuf_done(&text);
    return status;
}

static int standardize_file(const struct tool *tool, sdb_sql *sql, const struct args *args)
{
    struct finding_printer p = {.is_json = args_has(args, OPTION_JSON),
                                .is_forced = args_given(args, "accept-changes")};
    const char *table = args->count > 1 ? args->operand[1].text : NULL;
    const bool is_dry = args_given(args, "dry-run");
    sdb_status status = SDB_OK;
    char refusal[512] = "";

    if (p.is_json) (void)fputs("{\"findings\":[", stdout);
    if (!is_dry) status = run_alter(sql, table, p.is_forced ? "FORCE" : "", &p);
    if (status == SDB_CONSTRAINT) (void)snprintf(refusal, sizeof refusal, "%s", sdb_errmsg());
    if (is_dry || *refusal) status = run_alter(sql, table, "DRY RUN", &p);
    bytebuf_done(&p.line);
    if (p.is_json)
        (void)printf("],\"converted\":%s}\n",
                     status == SDB_OK && !is_dry && !*refusal ? "true" : "false");
    (void)fflush(stdout);
    if (status != SDB_OK) return tool_fail_status(tool, status);
    if (p.obstacles)
        return tool_fail(tool, "nothing was converted; findings that prevent it: %llu",
                         (unsigned long long)p.obstacles);
    if (*refusal) return tool_fail(tool, "%s", refusal);
    if (!p.is_json) (void)puts(is_dry ? "nothing prevents the conversion" : "converted");
    return STATUS_DONE;
}

int cmd_standardize(struct tool *tool, const struct args *args)
{
    const bool is_dry = args_given(args, "dry-run");
    sdb_status status;
    sdb_sql *sql;
    sdb_db *db;
    int done = args_opening(tool, args);

    if (!done) done = tool_open(tool, args->operand[0].text, is_dry ? TOOL_READ : TOOL_WRITE, &db);
    if (done) return done;
    status = sdb_sql_open(db, NULL, &sql);
    if (status != SDB_OK) return tool_close(tool, db, tool_fail_status(tool, status));
    sdb_sql_on_progress(sql, tool_poll_interrupt, NULL);
    done = standardize_file(tool, sql, args);
    sdb_sql_close(sql);
    return tool_close(tool, db, done);
}
