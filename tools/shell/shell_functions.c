/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shell_functions.c: functions of SQL that only the shell has, since they read files or are the
 * system's: csv('file'), readfile, writefile, and x REGEXP 'pattern'.
 *
 * Idea: they are what any program may define (sdb/function.h). A program that takes SQL from others
 *   has none of them unless it wants to.
 * Costs: a pattern is compiled once while it stays the same.
 */
#include <errno.h>
#include <regex.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <sdb/function.h>

#include "tools/formats/csvtext.h"
#include "tools/shell/regexp_limits.h"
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

/* NULL if there is no such file, as in sqlite3's shell. */
static sdb_status read_file(sdb_call *call)
{
    struct bytebuf path = {0}, all = {0};
    struct source source = {0};
    sdb_status status = SDB_OK;

    if (take_string(call, 0, &path) && access(bytebuf_text(&path), F_OK) == 0) {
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
    FILE *file = fopen(path, "wb");
    bool good;

    if (!file) return fail_with(call, path, "cannot be written", strerror(errno));
    good = fwrite(data.size ? data.data : "", 1, data.size, file) == data.size;
    if (fclose(file) != 0 || !good)
        return fail_with(call, path, "cannot be written", strerror(errno));
    sdb_give_int(call, (int64_t)data.size);
    return SDB_OK;
}

static sdb_status write_file(sdb_call *call)
{
    struct bytebuf path = {0};
    sdb_status status;

    status = take_string(call, 0, &path)
                 ? write_to(call, bytebuf_text(&path), sdb_arg_text(call, 1))
                 : sdb_call_fail(call, SDB_INVALID, "writefile() requires a file name");
    bytebuf_done(&path);
    return status;
}

/* ---- REGEXP ------------------------------------------------------------------------------- */

struct pattern {
    regex_t regex;
    char *text; /* NULL: there is none yet */
    struct bytebuf asked, subject;
};

static void forget_pattern(struct pattern *p)
{
    if (p->text) regfree(&p->regex);
    free(p->text);
    p->text = NULL;
}

static void free_pattern(void *context)
{
    struct pattern *p = context;

    if (!p) return;
    forget_pattern(p);
    bytebuf_done(&p->asked);
    bytebuf_done(&p->subject);
    free(p);
}

static sdb_status compile(sdb_call *call, struct pattern *p, const char *text)
{
    char why[SENTENCE / 2];
    const char *limit;
    int answer;

    if (p->text && strcmp(p->text, text) == 0) return SDB_OK;
    forget_pattern(p);
    limit = regexp_exceeded_limit(text);
    if (limit) return fail_with(call, "the REGEXP pattern", "is too complex", limit);
    answer = regcomp(&p->regex, text, REG_EXTENDED | REG_NOSUB);
    if (answer) {
        (void)regerror(answer, &p->regex, why, sizeof why);
        return fail_with(call, text, "is not a valid regular expression", why);
    }
    p->text = strdup(text);
    if (!p->text) regfree(&p->regex);
    return p->text ? SDB_OK : SDB_NOMEM;
}

/* x REGEXP y is regexp(y, x) */
static sdb_status match(sdb_call *call)
{
    struct pattern *p = sdb_call_context(call);
    sdb_status status;

    if (!take_string(call, 0, &p->asked) || !take_string(call, 1, &p->subject)) return SDB_OK;
    status = compile(call, p, bytebuf_text(&p->asked));
    if (status == SDB_OK)
        sdb_give_int(call, regexec(&p->regex, bytebuf_text(&p->subject), 0, NULL, 0) == 0);
    return status;
}

/* ---- csv('file') -------------------------------------------------------------------------- */

enum { CSV_ROWS = 256 }; /* given at a time */

struct csv_reading {
    struct bytebuf path;
    struct source source;
    struct csv_row row;
};

static sdb_status next_line(sdb_call *call, struct csv_reading *csv, enum csv_answer *out)
{
    const char *reason;
    char where[SENTENCE / 2];

    *out = csv_read(&csv->source, ',', &csv->row, &reason);
    if (*out == CSV_BAD) {
        (void)snprintf(where, sizeof where, "line %llu: %s", (unsigned long long)csv->row.line,
                       reason);
        return fail_with(call, bytebuf_text(&csv->path), "cannot be read as a table", where);
    }
    return csv->source.failed ? sdb_call_fail(call, SDB_IO, csv->source.problem) : SDB_OK;
}

static void csv_free(struct csv_reading *csv)
{
    if (!csv) return;
    bytebuf_done(&csv->path);
    csv_done(&csv->row);
    source_close(&csv->source);
    free(csv);
}

/* Opens the file, and reads the line that names its columns. */
static sdb_status csv_begin(sdb_call *call, struct csv_reading **out)
{
    struct csv_reading *csv = calloc(1, sizeof *csv);
    enum csv_answer answer;
    struct stat what;
    sdb_status status;

    *out = csv;
    if (!csv) return SDB_NOMEM;
    if (!take_string(call, 0, &csv->path))
        return sdb_call_fail(call, SDB_INVALID, "csv() requires a file name");
    /* it is opened for its columns, and then for its rows */
    if (stat(bytebuf_text(&csv->path), &what) == 0 && !S_ISREG(what.st_mode))
        return fail_with(call, bytebuf_text(&csv->path), "cannot be read as a table",
                         "csv() requires a regular file");
    if (!source_open(&csv->source, bytebuf_text(&csv->path), false))
        return sdb_call_fail(call, SDB_IO, csv->source.problem);
    source_skip_mark(&csv->source);
    status = next_line(call, csv, &answer);
    if (status == SDB_OK && answer == CSV_END)
        status = fail_with(call, bytebuf_text(&csv->path), "cannot be read as a table",
                           "no header row");
    return status;
}

static void give_cells(sdb_call *call, const struct csv_row *row)
{
    for (size_t i = 0; i < row->count; i++) {
        sdb_slice cell = csv_cell(row, i);

        sdb_give_text(call, cell.size ? cell.data : "", cell.size);
    }
}

static sdb_status csv_head(sdb_call *call)
{
    struct csv_reading *csv;
    sdb_status status = csv_begin(call, &csv);

    if (status == SDB_OK) give_cells(call, &csv->row);
    csv_free(csv);
    return status;
}

static sdb_status csv_rows(sdb_call *call)
{
    struct csv_reading **state = sdb_call_state(call, sizeof *state);
    enum csv_answer answer = CSV_ROW;
    sdb_status status = SDB_OK;

    if (!state) return SDB_NOMEM;
    if (!*state) status = csv_begin(call, state);
    for (unsigned i = 0; i < CSV_ROWS && status == SDB_OK; i++) {
        status = next_line(call, *state, &answer);
        if (status == SDB_OK && answer == CSV_END) return SDB_END;
        if (status != SDB_OK) break;
        give_cells(call, &(*state)->row);
        status = sdb_give_row(call);
    }
    return status;
}

static sdb_status csv_finish(sdb_call *call)
{
    struct csv_reading **state = sdb_call_state(call, sizeof *state);

    if (state) csv_free(*state);
    return SDB_OK;
}

/* ---- all of them -------------------------------------------------------------------------- */

sdb_status shell_functions(sdb_sql *sql)
{
    struct pattern *pattern = calloc(1, sizeof *pattern);
    const sdb_function functions[] = {
        {.name = "regexp", .args = 2, .each = match, .context = pattern, .done = free_pattern},
        {.name = "readfile", .args = 1, .each = read_file},
        {.name = "writefile", .args = 2, .each = write_file},
        {.name = "csv", .args = 1, .rows = csv_rows, .head = csv_head, .finish = csv_finish},
    };
    sdb_status status = pattern ? SDB_OK : SDB_NOMEM;

    for (size_t i = 0; status == SDB_OK && i < sizeof functions / sizeof *functions; i++) {
        sdb_function function = functions[i];

        function.size = sizeof function;
        status = sdb_sql_define(sql, &function);
    }
    return status;
}
