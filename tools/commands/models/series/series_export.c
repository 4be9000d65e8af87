/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_export.c: `sdb export FILE --table NAME TARGET.lp`.
 *
 * The table, rollup or view must have one TIMESTAMP column. A series table keeps its tags and
 * fields. Elsewhere, text becomes tags and numbers become fields. A value that line protocol cannot
 * express stops the export, and is not changed.
 */
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "engine/value/real_text.h"
#include "tools/common/query.h"
#include "tools/common/target.h"
#include "tools/commands/models/series/series_transfer.h"

enum { FLUSH_BYTES = 64 * 1024 };

struct line_export {
    const struct tool *tool;
    const char *table;
    int64_t precision_ns;
    bool keeps_going; /* rows without a metric are left out */
    sdb_stmt *rows; /* the table's columns, and then the time in nanoseconds */
    unsigned time_column;
    struct bytebuf roles; /* of a series table, a byte for each column: 1 if it is in the key */
    struct bytebuf text;
    uint64_t count, empty_count;
};

static bool has_type(sdb_stmt *stmt, unsigned column, const char *prefix)
{
    const char *type = sdb_stmt_declared(stmt, column);

    return type && strncasecmp(type, prefix, strlen(prefix)) == 0;
}

/* Returns false if the text cannot be written. */
static bool add_escaped(struct bytebuf *to, sdb_slice text, const char *special)
{
    const char *at = text.data;

    for (size_t i = 0; i < text.size; i++) {
        if (at[i] == '\n' || at[i] == '\r' || at[i] == '\0') return false;
        if (strchr(special, at[i])) bytebuf_add_byte(to, '\\');
        bytebuf_add_byte(to, at[i]);
    }
    return text.size > 0;
}

static bool add_name(struct line_export *e, char separator, unsigned column)
{
    const char *name = sdb_stmt_name(e->rows, column);

    bytebuf_add_byte(&e->text, separator);
    if (!add_escaped(&e->text, (sdb_slice){name, strlen(name)}, ", =\\")) return false;
    bytebuf_add_byte(&e->text, '=');
    return true;
}

static bool add_number(struct line_export *e, unsigned column)
{
    const double real = sdb_stmt_real(e->rows, column);
    const long long integer = sdb_stmt_int(e->rows, column);
    char text[REAL_TEXT_MAX];

    if (sdb_stmt_type(e->rows, column) == SDB_INTEGER) {
        if (has_type(e->rows, column, "BOOL"))
            bytebuf_add_text(&e->text, integer ? "true" : "false");
        else
            bytebuf_add_format(&e->text, "%lldi", integer);
        return true;
    }
    if (!isfinite(real)) return false;
    bytebuf_add(&e->text, text, real_write_shortest(text, real, NOTATION_PRINTF));
    return true;
}

static bool add_field(struct line_export *e, unsigned column)
{
    const sdb_type type = sdb_stmt_type(e->rows, column);
    sdb_slice text;

    if (type != SDB_TEXT) return type != SDB_BLOB && add_number(e, column);
    text = sdb_stmt_text(e->rows, column);
    bytebuf_add_byte(&e->text, '"');
    for (const char *at = text.data; text.size; text.size--, at++) {
        if (*at == '\0' || *at == '\r') return false;
        if (*at == '"' || *at == '\\') bytebuf_add_byte(&e->text, '\\');
        bytebuf_add_byte(&e->text, *at);
    }
    bytebuf_add_byte(&e->text, '"');
    return true;
}

static bool is_tag(const struct line_export *e, unsigned column)
{
    if (column < e->roles.size) return e->roles.data[column];
    return sdb_stmt_type(e->rows, column) >= SDB_TEXT && !has_type(e->rows, column, "STRING");
}

static int refuse(const struct line_export *e, unsigned column)
{
    return tool_fail(e->tool, "line protocol cannot express column %s of row %s: it has no blobs, "
                     "infinities, empty tags or line breaks", sdb_stmt_name(e->rows, column),
                     tool_number(e->count + e->empty_count + 1));
}

static int add_line(struct line_export *e)
{
    const unsigned columns = sdb_stmt_columns(e->rows) - 1;
    const int64_t time = sdb_stmt_int(e->rows, columns);
    const size_t start = e->text.size;
    char separator = ' ';

    if (sdb_stmt_type(e->rows, columns) == SDB_NULL || time % e->precision_ns)
        return tool_fail(e->tool, "a row has no time, or one that is finer than --precision");
    if (!add_escaped(&e->text, (sdb_slice){e->table, strlen(e->table)}, ", \\") ||
        e->table[0] == '#')
        return tool_fail(e->tool, "line protocol cannot express the name of the table");
    for (unsigned i = 0; i < columns; i++) {
        if (i == e->time_column || sdb_stmt_type(e->rows, i) == SDB_NULL || !is_tag(e, i)) continue;
        if (sdb_stmt_type(e->rows, i) == SDB_BLOB || !add_name(e, ',', i) ||
            !add_escaped(&e->text, sdb_stmt_text(e->rows, i), ", =\\"))
            return refuse(e, i);
    }
    for (unsigned i = 0; i < columns; i++) {
        if (i == e->time_column || sdb_stmt_type(e->rows, i) == SDB_NULL || is_tag(e, i)) continue;
        if (!add_name(e, separator, i) || !add_field(e, i)) return refuse(e, i);
        separator = ',';
    }
    if (separator == ' ' && !e->keeps_going)
        return tool_fail(e->tool, "line protocol cannot express row %s of %s, whose metrics are "
                         "all NULL; export as CSV or Parquet, or skip such rows with --keep-going",
                         tool_number(e->count + 1), e->table);
    bytebuf_add_format(&e->text, " %lld\n", (long long)(time / e->precision_ns));
    if (separator == ' ') e->text.size = start;
    ++*(separator == ' ' ? &e->empty_count : &e->count);
    return STATUS_DONE;
}

static int write_lines(struct line_export *e, struct target *target)
{
    sdb_status status = SDB_OK;
    int done = STATUS_DONE;

    while (!done && (status = sdb_stmt_step(e->rows)) == SDB_OK) {
        done = add_line(e);
        if (!done && e->text.size >= FLUSH_BYTES) done = target_flush(target, &e->text);
    }
    if (done) return done;
    return status == SDB_END ? target_flush(target, &e->text) : tool_fail_status(e->tool, status);
}

/* Replaces the scan of the table by one that also returns the time as a number. */
static int add_time(struct line_export *e, sdb_sql *sql)
{
    struct bytebuf query = {0};
    unsigned count = 0;
    sdb_status status;

    for (unsigned i = 0; i < sdb_stmt_columns(e->rows); i++)
        if ((has_type(e->rows, i, "TIMESTAMP") || has_type(e->rows, i, "DATETIME")) && !count++)
            e->time_column = i;
    if (count != 1)
        return tool_fail(e->tool, "line protocol needs exactly one TIMESTAMP column, but %s has %u",
                         e->table, count);
    bytebuf_add_text(&query, "SELECT *, epoch_ns(");
    bytebuf_add_quoted_text(&query, sdb_stmt_name(e->rows, e->time_column), '"');
    bytebuf_add_text(&query, ") FROM ");
    bytebuf_add_quoted_text(&query, e->table, '"');
    sdb_stmt_free(e->rows);
    e->rows = NULL;
    status = query.failed ? SDB_NOMEM
                          : sdb_stmt_prepare_sqlite(sql, query.data, query.size, &e->rows, NULL);
    bytebuf_done(&query);
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(e->tool, status);
}

static int read_roles(struct line_export *e, sdb_sql *sql)
{
    sdb_stmt *stmt = NULL;
    sdb_status status = sdb_stmt_prepare_sqlite(
        sql, "SELECT pk > 0 FROM pragma_table_xinfo(?1) "
             "WHERE EXISTS (SELECT 1 FROM pragma_table_engine(?1) WHERE engine = 'series')",
        SDB_SQL_WHOLE, &stmt, NULL);

    if (status == SDB_OK) status = sdb_stmt_bind_text(stmt, 1, e->table, strlen(e->table));
    while (status == SDB_OK && (status = sdb_stmt_step(stmt)) == SDB_OK)
        bytebuf_add_byte(&e->roles, (char)sdb_stmt_int(stmt, 0));
    sdb_stmt_free(stmt);
    if (e->roles.failed) status = SDB_NOMEM;
    return status == SDB_END ? STATUS_DONE : tool_fail_status(e->tool, status);
}

static int export_table(struct line_export *e, sdb_db *db, const struct args *args)
{
    const char *name = args->operand[1].text;
    struct target target;
    sdb_sql *sql = NULL;
    int done = query_open(e->tool, db, e->table, NULL, &sql, &e->rows);

    if (!done) done = add_time(e, sql);
    if (!done) done = read_roles(e, sql);
    if (!done) done = target_open(&target, e->tool, name, args_has(args, OPTION_FORCE));
    if (!done) done = target_close(&target, write_lines(e, &target));
    if (!done && strcmp(name, "-") != 0)
        (void)printf("exported %s row%s\n", tool_number(e->count), e->count == 1 ? "" : "s");
    if (!done && e->empty_count)
        tool_note("sdb: rows left out because all their metrics are NULL: %s",
                  tool_number(e->empty_count));
    sdb_stmt_free(e->rows);
    sdb_sql_close(sql);
    bytebuf_done(&e->text);
    bytebuf_done(&e->roles);
    return done;
}

int series_export(struct tool *tool, const struct args *args)
{
    struct line_export e = {.tool = tool, .table = args_text(args, OPTION_TABLE),
                            .keeps_going = args_has(args, OPTION_KEEP_GOING)};
    const char *name = args->operand[args->count - 1].text;
    sdb_db *db;
    int done =
        series_refuse_options(tool, args, ACCEPT(FORCE) | ACCEPT(SNAPSHOT) | ACCEPT(KEEP_GOING));

    if (!done && !e.table) done = tool_misuse(tool, "line protocol needs --table");
    if (!done && (strstr(name, ".lp.gz") || strstr(name, ".lp.zst") || strstr(name, ".line.gz") ||
                  strstr(name, ".line.zst")))
        done = tool_misuse(tool, "line protocol is written uncompressed; export to - and pipe it");
    if (!done) done = args_opening(tool, args);
    if (!done) done = series_precision(tool, args, &e.precision_ns);
    if (!done) done = tool_open(tool, args->operand[0].text, TOOL_READ, &db);
    if (done) return done;
    if (!e.precision_ns) e.precision_ns = 1;
    return tool_close(tool, db, export_table(&e, db, args));
}
