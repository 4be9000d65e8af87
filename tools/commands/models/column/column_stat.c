/* SPDX-License-Identifier: Apache-2.0 */
/* column_stat.c: shows the table column_stats as a part of `sdb stat`. */
#include "tools/commands/models/column/column_batch.h"
#include "tools/commands/models/column/column_stat.h"

#include <sdb/sql.h>

#include "tools/common/encode.h"
#include "tools/common/tool.h"
#include "tools/common/tool_feature.h"

enum { TABLE, COLUMN, ENCODING, SEGMENTS, ROWS, BYTES, FIELDS };

/* The parentheses select the built-in table even if the database has one of that name. */
static const char query[] =
    "SELECT table_name AS \"table\", column_name AS \"column\", encoding, segments, "
    "row_count AS \"rows\", bytes FROM column_stats()";

struct stat_output {
    struct render *render;
    unsigned count;
};

static void add_field(struct bytebuf *to, sdb_stmt *row, unsigned field)
{
    const sdb_slice text = sdb_stmt_text(row, field);

    bytebuf_add(to, text.data, text.size);
}

static void print_json(sdb_stmt *row, bool is_first)
{
    struct bytebuf text = {0};

    bytebuf_add_text(&text, is_first ? "{" : ",{");
    for (unsigned i = 0; i < FIELDS; i++) {
        const sdb_slice value = sdb_stmt_text(row, i);

        if (i) bytebuf_add_byte(&text, ',');
        if (sdb_stmt_type(row, i) == SDB_NULL)
            bytebuf_add_format(&text, "\"%s\":null", sdb_stmt_name(row, i));
        else if (i >= SEGMENTS)
            bytebuf_add_format(&text, "\"%s\":%lld", sdb_stmt_name(row, i),
                               (long long)sdb_stmt_int(row, i));
        else
            encode_json_member(&text, sdb_stmt_name(row, i), value.data, value.size);
    }
    (void)printf("%s}", bytebuf_text(&text));
    bytebuf_done(&text);
}

static void render_column(struct render *render, sdb_stmt *row)
{
    const bool is_column = sdb_stmt_type(row, COLUMN) != SDB_NULL;
    struct bytebuf label = {0}, text = {0};

    bytebuf_add_text(&label, is_column ? "column " : "column table ");
    add_field(&label, row, TABLE);
    if (is_column) bytebuf_add_byte(&label, '.');
    add_field(&label, row, COLUMN);
    add_field(&text, row, ENCODING);
    bytebuf_add_format(&text, ", %s for %s %s", tool_bytes((uint64_t)sdb_stmt_int(row, BYTES)),
                       tool_number((uint64_t)sdb_stmt_int(row, ROWS)),
                       sdb_stmt_int(row, ROWS) == 1 ? "row" : "rows");
    (void)render_row(render, (const sdb_slice[]){{bytebuf_text(&label), label.size},
                                                 {bytebuf_text(&text), text.size}});
    bytebuf_done(&label);
    bytebuf_done(&text);
}

static int show_row(void *context, sdb_stmt *row)
{
    struct stat_output *output = context;

    if (output->render)
        render_column(output->render, row);
    else
        print_json(row, !output->count++);
    return 0;
}

void column_stat_show(sdb_db *db, struct render *render)
{
    struct stat_output output = {render, 0};
    sdb_keyspace *schema;
    sdb_sql *sql = NULL;

    if (sdb_keyspace_open(db, "sql/schema", SDB_KEYSPACE_MUST_EXIST, &schema) != SDB_OK) return;
    if (sdb_sql_open(db, NULL, &sql) != SDB_OK ||
        sdb_sql_exec_sqlite(sql, query, show_row, &output) != SDB_OK)
        tool_note("sdb: column tables are not shown: %s", sdb_errmsg());
    sdb_sql_close(sql);
}

const struct tool_feature tool_feature_column = {
    .batcher = &column_batcher,
    .stat = column_stat_show,
    .stat_name = "columns",
};
