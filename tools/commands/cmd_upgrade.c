/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_upgrade.c: sdb upgrade migrates all tables to the current format, or lists the old ones. */
#include "tools/commands/cmd_upgrade.h"

#include <string.h>

#include "sql-lite-frontend/legacy/api/migrate_all.h"
#include "sql-lite-frontend/legacy/api/old_formats.h"
#include "tools/commands/commands.h"
#include "tools/common/encode.h"

struct table_list {
    struct bytebuf text; /* lines, or the elements of a JSON array */
    bool is_json;
    unsigned count, formats;
};

static sdb_status list_table(void *context, const char *table, unsigned pending)
{
    struct table_list *list = context;
    const struct old_format *format;
    const char *separator = "";

    if (list->is_json) {
        bytebuf_add_text(&list->text, list->count ? ",{" : "{");
        encode_json_member(&list->text, "table", table, strlen(table));
        bytebuf_add_text(&list->text, ",\"changes\":[");
    } else {
        bytebuf_add_text(&list->text, "table ");
        bytebuf_add_quoted_text(&list->text, table, '"');
        bytebuf_add_text(&list->text, ": ");
    }
    for (size_t i = 0; (format = sdb__old_format(i)) != NULL; i++) {
        if (!(pending >> i & 1)) continue;
        if (list->is_json)
            bytebuf_add_format(&list->text, "%s\"%s\"", separator, format->name);
        else
            bytebuf_add_format(&list->text, "%s%s", separator, format->title);
        separator = list->is_json ? "," : ", ";
    }
    bytebuf_add_text(&list->text, list->is_json ? "]}" : "\n");
    list->count++;
    list->formats |= pending;
    return list->text.failed ? SDB_NOMEM : SDB_OK;
}

static void print_tables(struct table_list *list, bool has_upgraded)
{
    const char *text = bytebuf_text(&list->text);

    if (list->is_json)
        (void)printf("{\"upgraded\":%s,\"tables\":[%s]}\n", has_upgraded ? "true" : "false", text);
    else if (!list->count)
        (void)puts("all tables have the current format");
    else
        (void)printf("%s%s %u table%s\n", text, has_upgraded ? "upgraded" : "would upgrade",
                     list->count, list->count == 1 ? "" : "s");
}

static void explain_formats(unsigned set)
{
    const struct old_format *format;

    for (size_t i = 0; (format = sdb__old_format(i)) != NULL; i++)
        if (set >> i & 1)
            (void)printf("\n%s (%s)\n  written by: %s\n  a query: %s\n  migrated by: %s\n",
                         format->title, format->name, format->releases, format->reading,
                         format->migration);
}

static int upgrade_tables(const struct tool *tool, sdb_db *db, bool is_dry, const struct args *args)
{
    struct table_list list = {.is_json = args_has(args, OPTION_JSON)};
    sdb_sql *sql;
    sdb_status status = sdb_sql_open(db, NULL, &sql);
    int done = STATUS_DONE;

    if (status != SDB_OK) return tool_fail_status(tool, status);
    sdb_sql_on_progress(sql, tool_poll_interrupt, NULL);
    status = sdb__old_formats_list(sql, list_table, &list);
    if (status == SDB_OK && list.count && !is_dry) status = sdb__migrate_all(sql);
    if (status == SDB_OK)
        print_tables(&list, list.count && !is_dry);
    else
        done = tool_fail_status(tool, status);
    if (!done && args_given(args, "explain")) explain_formats(list.formats);
    bytebuf_done(&list.text);
    sdb_sql_close(sql);
    return done;
}

int cmd_upgrade(struct tool *tool, const struct args *args)
{
    const bool is_dry = args_given(args, "dry-run");
    sdb_db *db;
    int done = args_opening(tool, args);

    if (!done && args_given(args, "explain") && args_has(args, OPTION_JSON))
        done = tool_fail(tool, "--explain prints text, so it cannot be used with --json");
    if (!done) done = tool_open(tool, args->operand[0].text, is_dry ? TOOL_READ : TOOL_WRITE, &db);
    if (done) return done;
    return tool_close(tool, db, upgrade_tables(tool, db, is_dry, args));
}
