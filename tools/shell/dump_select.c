/* SPDX-License-Identifier: Apache-2.0 */
/* dump_select.c: see dump_select.h. */
#include "tools/shell/dump_select.h"

#include <string.h>

/*
 * The next column: || ',' || quote("name"); but not of texts with a zero byte, which quote() cuts,
 * or with CR LF, of which SQLite's shell reads only the second. Nor of -0.0, whose sign quote()
 * drops and atan2() shows. The + makes a list or struct plain text.
 */
void dump_select_value(struct bytebuf *select, sdb_slice name, bool is_first)
{
    struct bytebuf text = {0};
    static const char *const around[] = {
        "iif(typeof(", ") = 'text' AND instr(", ", char(0)) + instr(",
        ", char(13, 10)), 'CAST(' || quote(CAST(", " AS BLOB)) || ' AS TEXT)', iif(typeof(",
        ") = 'real' AND NOT +", " AND atan2(+", ", -1) < 0, '-0.0', quote(", ")))"};
    const size_t count = sizeof around / sizeof *around;

    bytebuf_add(&text, name.data, name.size);
    bytebuf_add_text(select, is_first ? " || " : " || ',' || ");
    for (size_t i = 0; i < count; i++) {
        bytebuf_add_text(select, around[i]);
        if (i + 1 < count) bytebuf_add_quoted_text(select, bytebuf_text(&text), '"');
    }
    bytebuf_done(&text);
}

static bool has_time_zone(const sdb_stmt *types, const char *column)
{
    for (unsigned i = 0; types && i < sdb_stmt_columns(types); i++) {
        const char *type = sdb_stmt_result_type(types, i).name;

        if (strcmp(sdb_stmt_name(types, i), column) == 0)
            return type && strcmp(type, "TIMESTAMPTZ") == 0;
    }
    return false;
}

/* SQLite's date functions take UTC without an offset, and cannot read "+00". */
void dump_select_column(struct bytebuf *select, sdb_slice name, bool is_first,
                        const sdb_stmt *types)
{
    struct bytebuf column = {0};

    bytebuf_add(&column, name.data, name.size);
    select->failed |= column.failed;
    if (has_time_zone(types, bytebuf_text(&column))) {
        bytebuf_add_text(select, is_first ? " || " : " || ',' || ");
        bytebuf_add_text(select, "replace(quote(");
        bytebuf_add_quoted_text(select, bytebuf_text(&column), '"');
        bytebuf_add_text(select, "), '+00', '')");
    } else {
        dump_select_value(select, name, is_first);
    }
    bytebuf_done(&column);
}
