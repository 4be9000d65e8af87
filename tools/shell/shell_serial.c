/* SPDX-License-Identifier: Apache-2.0 */
/* shell_serial.c: see shell_serial.h. */
#include "tools/shell/shell_serial.h"

#include "sql-lite-frontend/parse/extended.h"
#include "tools/common/bytebuf.h"
#include "tools/common/tool.h"

/* Where the name is, if the statement creates or alters a table. Otherwise NULL. */
static const char *find_table_name(const char *text, const char *end)
{
    static const char *const heads[] = {"create table", "create temp table",
                                        "create temporary table", "alter table"};

    for (size_t i = 0; i < sizeof heads / sizeof *heads; i++) {
        const char *at = sdb__phrase_match(text, end, heads[i]);
        const char *later = at ? sdb__phrase_match(at, end, "if not exists") : NULL;

        if (at) return later ? later : at;
    }
    return NULL;
}

static bool mentions_serial(const char *at, const char *end)
{
    static const char *const types[] = {"serial",  "bigserial", "smallserial",
                                        "serial2", "serial4",   "serial8"};

    for (struct token word = {at, 1}; at < end && word.size; (void)sdb__token_next(&at, end, &word))
        for (size_t i = 0; i < sizeof types / sizeof *types; i++)
            if (sdb__phrase_match(at, end, types[i])) return true;
    return false;
}

/* The stored definition decides, since a spatial table gets INTEGER in place of SERIAL. */
static int note_serial_column(void *found, sdb_stmt *table_info)
{
    enum { TYPE_COLUMN = 2, DEFAULT_COLUMN = 4 };
    const sdb_slice type = sdb_stmt_text(table_info, TYPE_COLUMN);

    if (type.size && mentions_serial(type.data, (const char *)type.data + type.size) &&
        sdb_stmt_type(table_info, DEFAULT_COLUMN) == SDB_NULL)
        *(bool *)found = true;
    return 0;
}

void shell_warn_of_serial(struct shell *shell, shell_query_fn *query, const char *text, size_t size)
{
    const char *end = text + size, *at = find_table_name(text, end);
    struct bytebuf pragma = {0};
    struct token name, next;
    bool found = false;

    if (!at || !mentions_serial(at, end)) return;
    (void)sdb__token_next(&at, end, &name);
    (void)sdb__token_next(&at, end, &next);
    bytebuf_add_text(&pragma, "PRAGMA ");
    if (next.size == 1 && *next.text == '.') { /* each name is one token, with its quotes */
        bytebuf_add_format(&pragma, "%.*s.", (int)name.size, name.text);
        (void)sdb__token_next(&at, end, &name);
    }
    bytebuf_add_format(&pragma, "table_info(%.*s)", (int)name.size, name.text);
    if (!pragma.failed && !query(shell, bytebuf_text(&pragma), note_serial_column, &found) && found)
        tool_note("sdb: warning: SERIAL does not number rows, and an omitted value is NULL; write "
                  "INTEGER PRIMARY KEY instead");
    bytebuf_done(&pragma);
}
