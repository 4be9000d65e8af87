/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_functions.c: functions of SQL that only the shell has, since they read files:
 * csv('file'), readfile and writefile.
 *
 * Idea: they are what any program may define (sdb/function.h). A program that takes SQL from others
 *   has none of them unless it wants to.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <sdb/function.h>

#include "engine/io/copy_access.h"
#include "tools/common/regexp_function.h"
#include "sql-lite-frontend/schema/file_access.h"
#include "tools/common/source.h"
#include "tools/common/files.h"
#include "tools/common/import_options.h"
#include "tools/common/tool_feature.h"
#include "tools/shell/shell.h"

enum { SENTENCE = 400 };

/* ---- files -------------------------------------------------------------------------------- */

/* An argument as a string; false: it is nothing, or has a NUL in it. */
static bool take_string(sdb_call *call, unsigned arg, struct bytebuf *to)
{
    sdb_slice text = sdb_arg_text(call, arg);

    bytebuf_clear(to);
    bytebuf_add(to, text.data, text.size);
    return text.data && !to->failed && !memchr(text.data, 0, text.size);
}

static sdb_status fail_with(sdb_call *call, const char *path, const char *what, const char *why)
{
    char sentence[SENTENCE];

    (void)snprintf(sentence, sizeof sentence, "%s %s: %s", path, what, why);
    return sdb_call_fail(call, SDB_IO, sentence);
}

/* The context of each function is the shell. */
static sdb_status check_file_access(sdb_call *call, const char *name)
{
    const struct shell *shell = sdb_call_context(call);
    const char *obstacle = sdb__file_access_obstacle(shell->sql);
    char sentence[SENTENCE];

    if (!obstacle) return SDB_OK;
    (void)snprintf(sentence, sizeof sentence, "%s() is disabled, because %s", name, obstacle);
    return sdb_call_fail(call, SDB_DENIED, sentence);
}

/* Makes the file of .once or .output as private as one that a function reads. */
static sdb_status narrow_output(sdb_call *call, const char *path)
{
    const struct shell *shell = sdb_call_context(call);
    struct stat source;

    if (!shell->output.redirected || shell->output.pipe || stat(path, &source) != 0 ||
        !S_ISREG(source.st_mode))
        return SDB_OK;
    return sdb__access_narrow(shell->output.fd, shell->output.target, &source);
}

/* NULL if there is no such file, as in sqlite3's shell. */
static sdb_status read_file(sdb_call *call)
{
    struct bytebuf path = {0}, all = {0};
    struct source source = {0};
    sdb_status status = check_file_access(call, "readfile");

    if (status != SDB_OK) return status;
    if (take_string(call, 0, &path) && access(bytebuf_text(&path), F_OK) == 0 &&
        (status = narrow_output(call, bytebuf_text(&path))) == SDB_OK) {
        if (source_open(&source, bytebuf_text(&path), false))
            while (!all.failed && !tool_interrupted() && source_fill(&source))
                bytebuf_add(&all, source.block, source.have);
        if (source.failed || source.problem[0])
            status = sdb_call_fail(call, SDB_IO, source.problem);
        else if (all.failed)
            status = fail_with(call, bytebuf_text(&path), "cannot be read", "larger than 1 GiB");
        else
            sdb_give_blob(call, all.data, all.size);
        source_close(&source);
    }
    bytebuf_done(&path);
    bytebuf_done(&all);
    return status;
}

static sdb_status write_to(sdb_call *call, const char *path, sdb_slice data)
{
    const struct shell *shell = sdb_call_context(call);
    const int fd = shell_create_file(shell, path);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "wb");
    const int error = errno;
    bool good;

    if (!file && fd >= 0) (void)close(fd);
    if (!file) return fail_with(call, path, "cannot be written", strerror(error));
    good = fwrite(data.size ? data.data : "", 1, data.size, file) == data.size;
    if (fclose(file) != 0 || !good)
        return fail_with(call, path, "cannot be written", strerror(errno));
    sdb_give_int(call, (int64_t)data.size);
    return SDB_OK;
}

static sdb_status write_file(sdb_call *call)
{
    struct bytebuf path = {0};
    sdb_status status = check_file_access(call, "writefile");

    if (status != SDB_OK) return status;
    status = take_string(call, 0, &path)
                 ? write_to(call, bytebuf_text(&path), sdb_arg_text(call, 1))
                 : sdb_call_fail(call, SDB_INVALID, "writefile() requires a file name");
    bytebuf_done(&path);
    return status;
}

/* ---- csv('file') -------------------------------------------------------------------------- */

enum { CSV_ROWS = 256 }; /* given at a time */

struct csv_reading {
    struct bytebuf path;
    sdb_reader *reader;
};

/* The reader's messages name options, which csv() does not take. */
static const char *options_hint(const char *message)
{
    return strchr(message, '=') ? "; read_csv() takes options" : "";
}

static int csv_progress(void *context, uint64_t done, uint64_t total)
{
    (void)context;
    (void)done;
    (void)total;
    return tool_interrupted();
}

static sdb_status csv_fail(sdb_call *call, const struct csv_reading *csv, const char *why)
{
    char message[2 * SENTENCE];

    (void)snprintf(message, sizeof message, "%s cannot be read as a table: %s%s",
                   bytebuf_text(&csv->path), why, options_hint(why));
    return sdb_call_fail(call, SDB_IO, message);
}

static sdb_status csv_check(sdb_call *call, const struct csv_reading *csv, sdb_status status)
{
    if (status >= SDB_OK || status == SDB_NOMEM || status == SDB_CANCELLED) return status;
    return csv_fail(call, csv, import_error_after(bytebuf_text(&csv->path)));
}

static void csv_done(struct csv_reading *csv)
{
    sdb_reader_close(csv->reader);
    bytebuf_done(&csv->path);
}

/* The file is opened for its columns, and then again for its rows. */
static sdb_status csv_begin(sdb_call *call, struct csv_reading *csv)
{
    sdb_import_options options = {
        .size = sizeof options, .format = SDB_IMPORT_CSV, .progress = csv_progress,
        .flags = SDB_IMPORT_TEXT | SDB_IMPORT_RAGGED | SDB_IMPORT_SQL_MESSAGES,
        .likely_separator = ',', .max_row_bytes = SDB_IMPORT_ROW_BYTES_MAX};
    struct bytebuf separator = {0};
    struct stat what;
    sdb_status status = check_file_access(call, "csv");

    if (status != SDB_OK) return status;
    if (sdb_call_args(call) < 1 || sdb_call_args(call) > 2 || !take_string(call, 0, &csv->path))
        return sdb_call_fail(call, SDB_INVALID,
                             "csv() takes a file name and an optional separator");
    if (stat(bytebuf_text(&csv->path), &what) == 0 && !S_ISREG(what.st_mode))
        return csv_fail(call, csv, "csv() requires a regular file");
    if (sdb_call_args(call) == 2)
        status = sdb_import_set(&options, "separator",
                                take_string(call, 1, &separator) ? bytebuf_text(&separator) : "");
    bytebuf_done(&separator);
    if (status == SDB_OK) status = narrow_output(call, bytebuf_text(&csv->path));
    if (status != SDB_OK) return status;
    status =
        csv_check(call, csv, sdb_reader_open(bytebuf_text(&csv->path), &options, &csv->reader));
    if (status == SDB_OK && !sdb_reader_columns(csv->reader))
        status = csv_fail(call, csv, "no header row");
    return status;
}

static sdb_status csv_head(sdb_call *call)
{
    struct csv_reading csv = {0};
    const sdb_status status = csv_begin(call, &csv);

    for (unsigned i = 0; status == SDB_OK && i < sdb_reader_columns(csv.reader); i++) {
        const char *name = sdb_reader_name(csv.reader, i);

        sdb_give_text(call, name, strlen(name));
    }
    csv_done(&csv);
    return status;
}

static sdb_status csv_give_row(sdb_call *call, struct csv_reading *csv, const sdb_reader_row *row)
{
    const unsigned columns = sdb_reader_columns(csv->reader);
    char why[SENTENCE / 2];

    if (row->count != columns) {
        (void)snprintf(why, sizeof why, "line %llu has %u column%s, but the header has %u%s",
                       (unsigned long long)row->line, row->count, row->count == 1 ? "" : "s",
                       columns, row->count < columns ? "; pad_rows=true adds NULLs" : "");
        return csv_fail(call, csv, why);
    }
    for (unsigned i = 0; i < row->count; i++)
        sdb_give_text(call, row->values[i].as.text, row->values[i].size);
    return sdb_give_row(call);
}

static sdb_status csv_rows(sdb_call *call)
{
    struct csv_reading *csv = sdb_call_state(call, sizeof *csv);
    sdb_status status = SDB_OK;
    sdb_reader_row row;

    if (!csv) return SDB_NOMEM;
    if (!csv->reader) status = csv_begin(call, csv);
    for (unsigned i = 0; i < CSV_ROWS && status == SDB_OK; i++) {
        status = csv_check(call, csv, sdb_reader_next(csv->reader, &row));
        if (status == SDB_OK) status = csv_give_row(call, csv, &row);
    }
    return status;
}

static sdb_status csv_finish(sdb_call *call)
{
    struct csv_reading *csv = sdb_call_state(call, sizeof *csv);

    if (csv) csv_done(csv);
    return SDB_OK;
}

/* ---- all of them -------------------------------------------------------------------------- */

sdb_status shell_functions(struct shell *shell)
{
    sdb_sql *sql = shell->sql;
    const sdb_function functions[] = {
        {.name = "readfile", .args = 1, .each = read_file},
        {.name = "writefile", .args = 2, .each = write_file},
        {.name = "csv", .args = SDB_ARGS_ANY, .rows = csv_rows, .head = csv_head,
         .finish = csv_finish},
    };
    sdb_status status = regexp_define(NULL, sql);

    for (size_t i = 0; status == SDB_OK && i < sizeof functions / sizeof *functions; i++) {
        sdb_function function = functions[i];

        function.size = sizeof function;
        function.flags = SDB_FUNCTION_SIDE_EFFECTS;
        function.context = shell;
        status = sdb_sql_define(sql, &function);
    }
    EACH_TOOL_WITH(feature, connect)
        if (status == SDB_OK) status = (*feature)->connect(sql);
    return status;
}
