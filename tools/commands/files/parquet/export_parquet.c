/* SPDX-License-Identifier: Apache-2.0 */
/* export_parquet.c: the options, target and report of a Parquet export. */
#include "tools/commands/files/parquet/export_parquet.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>
#include <sdb/parquet.h>

#include "tools/common/progress.h"
#include "tools/common/query.h"
#include "tools/common/target.h"
#include "tools/common/tool_feature.h"

struct output {
    struct target target;
    struct progress progress;
    uint64_t bytes;
    int done; /* of the last write */
};

static int write_bytes(void *context, const void *data, size_t size)
{
    struct output *out = context;

    out->bytes += size;
    progress_at(&out->progress, out->bytes, 0);
    out->done = target_write(&out->target, data, size);
    return out->done;
}

/* NAME or NAME:LEVEL. The library checks the level's range. */
static int take_compression(const struct tool *tool, const char *text, sdb_parquet_options *out)
{
    static const char *const names[] = {"zstd", "none", "snappy", "gzip", "lz4", "brotli", NULL};
    const size_t size = strcspn(text, ":");
    const char *level = text[size] ? text + size + 1 : "0";
    unsigned i = 0;

    while (names[i] && (strlen(names[i]) != size || strncasecmp(names[i], text, size) != 0)) i++;
    if (!names[i] || !*level || strlen(level) > 2 || level[strspn(level, "0123456789")])
        return tool_misuse(tool, "--compression for Parquet is none, snappy, lz4, gzip[:LEVEL], "
                           "zstd[:LEVEL] or brotli[:LEVEL], not '%s'", text);
    out->codec = (sdb_parquet_codec)i;
    out->level = (int)strtol(level, NULL, 10);
    return STATUS_DONE;
}

static int take_parquet_options(const struct tool *tool, const struct args *args,
                                sdb_parquet_options *out)
{
    static const enum option_id foreign[] = {OPTION_KEY,       OPTION_COLUMNS,   OPTION_SQLITE,
                                             OPTION_DOCUMENTS, OPTION_SEPARATOR, OPTION_NO_HEADER,
                                             OPTION_GUARD,     OPTION_RAW};
    uint64_t version = 1;
    int done = args_named_number(tool, args, "row-group", 1, &out->row_group_rows);

    for (size_t i = 0; !done && i < sizeof foreign / sizeof *foreign; i++)
        if (args_has(args, foreign[i]))
            done =
                tool_misuse(tool, "--%s does not apply to Parquet", args_option_name(foreign[i]));
    if (!done) done = args_named_number(tool, args, "parquet-version", 1, &version);
    if (!done && version > 2) done = tool_misuse(tool, "--parquet-version is 1 or 2");
    out->version = (unsigned)version;
    out->nanoseconds = args_given(args, "nanoseconds");
    if (args_given(args, "geometry")) out->flags |= SDB_PARQUET_GEOMETRY;
    if (done || !args_has(args, OPTION_COMPRESSION)) return done;
    return take_compression(tool, args_text(args, OPTION_COMPRESSION), out);
}

static int write_parquet(const struct tool *tool, const struct args *args, sdb_stmt *stmt,
                         const sdb_parquet_options *options, const char *path)
{
    struct output out = {0};
    uint64_t rows = 0;
    sdb_status status;
    double seconds;
    int done = target_open_for(&out.target, tool, path, args_has(args, OPTION_FORCE), stmt);

    if (done) return done;
    if (out.target.file && isatty(fileno(out.target.file)))
        return target_close(&out.target, tool_misuse(tool, "Parquet is binary, and is not written "
                                                           "to a terminal"));
    progress_begin(&out.progress, "exporting", PROGRESS_BYTES);
    status = sdb_parquet_export(stmt, options, write_bytes, &out, &rows);
    seconds = progress_end(&out.progress);
    if (status != SDB_OK) done = out.done ? out.done : tool_fail_status(tool, status);
    done = target_close(&out.target, done);
    if (done || strcmp(path, "-") == 0) return done;
    if (args_has(args, OPTION_JSON))
        (void)printf("{\"rows\":%llu,\"bytes\":%llu,\"seconds\":%.6f}\n", (unsigned long long)rows,
                     (unsigned long long)out.bytes, seconds);
    else
        (void)printf("exported %s %s to %s (%s): %s\n", tool_number(rows),
                     rows == 1 ? "row" : "rows", path, tool_bytes(out.bytes),
                     tool_duration(seconds));
    return STATUS_DONE;
}

int export_parquet(struct tool *tool, sdb_db *db, const struct args *args, const char *table,
                   const char *path)
{
    sdb_parquet_options options = SDB_PARQUET_OPTIONS_INIT;
    sdb_stmt *stmt = NULL;
    sdb_sql *sql = NULL;
    int done = take_parquet_options(tool, args, &options);

    if (!done) done = query_open(tool, db, table, args_text(args, OPTION_QUERY), &sql, &stmt);
    if (!done) done = write_parquet(tool, args, stmt, &options, path);
    sdb_stmt_free(stmt);
    sdb_sql_close(sql);
    return done;
}

static const struct tool_option parquet_tool_options[] = {
    {"row-group", "N", "rows in a Parquet row group (default 122880)",
     .commands = "export,shell:export"},
    {"parquet-version", "1|2", "2 writes version 2 pages and delta encodings (default 1)",
     .commands = "export,shell:export"},
    {"nanoseconds", NULL, "write all times to Parquet in nanoseconds",
     .commands = "export,shell:export"},
    {"geometry", NULL, "write geometries as Parquet's own types, and as GeoParquet",
     .commands = "export,shell:export"},
    {0},
};

const struct tool_feature tool_feature_parquet = {
    .options = parquet_tool_options,
    .export_table = export_parquet,
    .table_format = "parquet",
    .table_format_title = "Parquet",
};
