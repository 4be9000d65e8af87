/* SPDX-License-Identifier: Apache-2.0 */
/* cmd_upgrade.c: sdb upgrade migrates all tables to the current format, or lists the old ones. */
#include "tools/commands/cmd_upgrade.h"

#include <string.h>

#include "sql-lite-frontend/legacy/api/migrate_all.h"
#include "tools/commands/commands.h"
#include "tools/common/encode.h"

static const struct {
    unsigned flag;
    const char *name, *text;
} pending_kinds[] = {
    {PENDING_TIME_KEYS, "timestamp_keys", "TIMESTAMP keys"},
    {PENDING_NOCASE_KEYS, "nocase_keys", "NOCASE keys"},
    {PENDING_RESULTS, "stored_results", "stored results of expressions"},
    {PENDING_DUPLICATES, "duplicate_keys", "duplicate keys"},
};

struct table_list {
    struct bytebuf text; /* lines, or the elements of a JSON array */
    bool is_json;
    unsigned count;
};

static sdb_status list_table(void *context, const char *table, unsigned pending)
{
    struct table_list *list = context;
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
    for (size_t i = 0; i < sizeof pending_kinds / sizeof *pending_kinds; i++) {
        if (!(pending & pending_kinds[i].flag)) continue;
        if (list->is_json)
            bytebuf_add_format(&list->text, "%s\"%s\"", separator, pending_kinds[i].name);
        else
            bytebuf_add_format(&list->text, "%s%s", separator, pending_kinds[i].text);
        separator = list->is_json ? "," : ", ";
    }
    bytebuf_add_text(&list->text, list->is_json ? "]}" : "\n");
    list->count++;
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

static int upgrade_tables(const struct tool *tool, sdb_db *db, bool is_dry, bool is_json)
{
    struct table_list list = {.is_json = is_json};
    sdb_sql *sql;
    sdb_status status = sdb_sql_open(db, NULL, &sql);
    int done = STATUS_DONE;

    if (status != SDB_OK) return tool_fail_status(tool, status);
    sdb_sql_on_progress(sql, tool_poll_interrupt, NULL);
    status = sdb__migrate_list(sql, list_table, &list);
    if (status == SDB_OK && list.count && !is_dry) status = sdb__migrate_reindex(sql, NULL);
    if (status == SDB_OK)
        print_tables(&list, list.count && !is_dry);
    else
        done = tool_fail_status(tool, status);
    bytebuf_done(&list.text);
    sdb_sql_close(sql);
    return done;
}

int cmd_upgrade(struct tool *tool, const struct args *args)
{
    const bool is_dry = args_given(args, "dry-run");
    sdb_db *db;
    int done = args_opening(tool, args);

    if (!done) done = tool_open(tool, args->operand[0].text, is_dry ? TOOL_READ : TOOL_WRITE, &db);
    if (done) return done;
    return tool_close(tool, db, upgrade_tables(tool, db, is_dry, args_has(args, OPTION_JSON)));
}
