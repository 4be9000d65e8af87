/* SPDX-License-Identifier: Apache-2.0 */
/*
 * series_lines.c: sdb_series_write_lines() and sdb_series_import().
 *
 * Both run under a savepoint, which is the transaction if none is open. Rows are collected in a
 * batch for each measurement, and all batches are inserted when together they use too much memory.
 */
#include <inttypes.h>
#include <sdb/table.h>
#include <stdio.h>
#include <time.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/warning_list.h"
#include "index/series/series_time.h"
#include "sql-lite-frontend/method/instance.h"
#include "sql-lite-frontend/schema/connection.h"
#include "sql-lite-frontend/models/series/series_lines.h"
#include "sql-lite-frontend/models/series/series_measurement.h"
#include "sql-lite-frontend/models/series/series_table.h"

enum { BUFFERED_BYTES_MAX = 4 * 1024 * 1024, UNFLUSHED_TABLES_MAX = 4, NOTICES_MAX = 20 };
enum { OPEN_LINES_BYTES_MAX = 1024 * 1024, OPEN_TABLES_MAX = 64 };

/* A time from 1971 on, in seconds, milliseconds or microseconds, lies between these. */
#define SUSPECT_TIME_MIN INT64_C(31536000)
#define SUSPECT_TIME_MAX INT64_C(10000000000000000)

struct line_writer {
    struct line_import import;
    const sdb_import_options *input; /* NULL for text in memory */
    const struct line_router *router;
    struct line line;
    sdb_table *by_name; /* in lower case, as SQL compares them, unless names are exact */
    struct measurement **measurements, *recent;
    size_t count, capacity;
    struct buffer name;
    /* Lines that a string with line feeds continues over, and the number of the first. */
    struct buffer open_lines;
    uint64_t open_number;
    bool is_own_transaction;
};

static sdb_status execute(const struct line_writer *w, const char *text)
{
    return sdb_sql_exec(w->import.sql, text, NULL, NULL);
}

static void warn(const struct line_writer *w, const char *text)
{
    char line[WARNING_BYTES];

    sdb__warning_clean(text, line);
    if (w->input && w->input->notice)
        w->input->notice(w->input->context, SDB_NOTICE_WARNING, line);
    else
        sdb_sql_warn(w->import.sql, line);
}

/* A savepoint flushes the write buffer of each table. */
static sdb_status flush_tables(const struct line_writer *w)
{
    return execute(w, "SAVEPOINT sdb_series_flush; RELEASE sdb_series_flush");
}

/*
 * Every statement visits all open tables, so an import closes the idle ones as it goes. `used`
 * counts the tables so far. One writer stays in each database, which DETACH looks for.
 */
static sdb_status limit_open_tables(const struct line_writer *w, size_t used)
{
    struct sdb_sql *sql = w->import.sql;
    bool has_writer[DATABASES_MOST] = {false};

    if (used < OPEN_TABLES_MAX) return SDB_OK;
    if (used % OPEN_TABLES_MAX == 0) TRY(flush_tables(w));
    for (struct opened *o = sql->methods.instances; o; o = o->next) {
        if (o->instance.method != &sdb__method_series || o->users || o->busy || o->is_dirty ||
            o->is_marked)
            continue;
        if (o->instance.txn && !has_writer[o->instance.database]) {
            has_writer[o->instance.database] = true;
            continue;
        }
        sdb__instance_leave_txn(o);
        o->is_retired = true;
    }
    sql->methods.generation++;
    sdb__instances_collect(sql);
    return SDB_OK;
}

/* ---- lines -------------------------------------------------------------------------------- */

static sdb_status open_measurement(struct line_writer *w, sdb_slice name, sdb_slice key)
{
    if (w->count == SDB_SERIES_MEASUREMENTS_MAX)
        return FAIL(SDB_LIMIT, "too many measurements; the limit is %d",
                    SDB_SERIES_MEASUREMENTS_MAX);
    TRY(sdb__mem_reserve(w->import.allocator, &w->measurements, &w->capacity, w->count + 1,
                         sizeof(struct measurement *)));
    TRY(limit_open_tables(w, w->count));
    if (w->router) TRY(w->router->choose_table(w->router->context, &name));
    TRY(sdb__measurement_open(&w->import, name, &w->line, &w->recent));
    w->measurements[w->count++] = w->recent;
    return sdb_table_put(w->by_name, key, w->recent, NULL);
}

/* Sets w->recent. */
static sdb_status find_measurement(struct line_writer *w)
{
    const char *table = w->import.options.table;
    const sdb_slice name = table ? (sdb_slice){table, strlen(table)} : w->line.measurement;

    w->name.size = 0;
    TRY(sdb__buffer_append(w->import.allocator, &w->name, name.data, name.size));
    for (size_t i = 0; i < name.size && !w->import.has_exact_names; i++)
        w->name.data[i] = (uint8_t)ascii_to_lower(w->name.data[i]);
    w->recent = sdb_table_get(w->by_name, (sdb_slice){w->name.data, name.size});
    return w->recent ? SDB_OK : open_measurement(w, name, (sdb_slice){w->name.data, name.size});
}

static sdb_status flush_all(struct line_writer *w)
{
    for (size_t i = 0; i < w->count; i++) {
        TRY(limit_open_tables(w, i));
        TRY(sdb__measurement_flush(w->measurements[i]));
    }
    w->import.buffered_bytes = 0;
    return w->count > UNFLUSHED_TABLES_MAX ? flush_tables(w) : SDB_OK;
}

static sdb_status time_of_line(struct line_writer *w, int64_t *out_time)
{
    const sdb_series_options *options = &w->import.options;

    *out_time = options->now_ns;
    if ((w->line.has_time &&
         __builtin_mul_overflow(w->line.time, options->precision_ns ? options->precision_ns : 1,
                                out_time)) ||
        !time_is_valid(*out_time))
        return FAIL(SDB_INVALID, "the timestamp is outside " TIME_RANGE_TEXT
                                 "; check the precision");
    if (!options->precision_ns && w->line.has_time && *out_time >= SUSPECT_TIME_MIN &&
        *out_time < SUSPECT_TIME_MAX)
        return FAIL(SDB_INVALID, "in nanoseconds, the timestamp %" PRId64 " is in early 1970; set "
                    "the precision to s, ms, us or ns", *out_time);
    return SDB_OK;
}

/* SDB_END: the line ends within a string. */
static sdb_status add_line(struct line_writer *w, sdb_slice text, bool may_continue)
{
    sdb_status status = sdb__line_parse(&w->line, text);
    int64_t time = 0;

    if (status == SDB_NOTFOUND) return SDB_OK;
    if (w->line.ends_in_string && may_continue) return SDB_END;
    if (status == SDB_OK) status = time_of_line(w, &time);
    w->import.is_line_bad = status == SDB_INVALID || status == SDB_LIMIT;
    TRY(status);
    TRY(find_measurement(w));
    TRY(sdb__measurement_add(w->recent, &w->line, time));
    return w->import.buffered_bytes > BUFFERED_BYTES_MAX ? flush_all(w) : SDB_OK;
}

static sdb_status take_line(struct line_writer *w, sdb_slice text, uint64_t number,
                            bool may_continue)
{
    const sdb_status status = add_line(w, text, may_continue);

    if (status >= SDB_OK || status == SDB_NOMEM) return status;
    (void)sdb__status_add(status, "%s %" PRIu64, w->import.is_line_bad ? "line" : "up to line",
                          number);
    if (!w->import.is_line_bad || !w->input || !(w->input->flags & SDB_IMPORT_KEEP_GOING))
        return status;
    if (w->import.result.skipped_lines++ < NOTICES_MAX) warn(w, sdb_errmsg());
    return SDB_OK;
}

/* The quote was not closed after all. Each line then stands alone, and the first is malformed. */
static sdb_status split_open_lines(struct line_writer *w)
{
    const struct buffer *lines = &w->open_lines;

    for (size_t at = 0; at < lines->size;) {
        const uint8_t *end = memchr(lines->data + at, '\n', lines->size - at);
        const size_t length = end ? (size_t)(end - lines->data) - at : lines->size - at;

        TRY(take_line(w, (sdb_slice){lines->data + at, length}, w->open_number++, false));
        at += length + 1;
    }
    w->open_lines.size = 0;
    return SDB_OK;
}

static bool has_closing_quote(sdb_slice text)
{
    const char *bytes = text.data;

    for (size_t i = 0; i < text.size; i += bytes[i] == '\\' ? 2 : 1)
        if (bytes[i] == '"') return true;
    return false;
}

/* Takes a line of the input, which may begin or continue a string with line feeds. */
static sdb_status feed_line(struct line_writer *w, sdb_slice text, uint64_t number)
{
    struct buffer *lines = &w->open_lines;
    sdb_status status;

    if (!lines->size) {
        status = take_line(w, text, number, true);
        w->open_number = number;
        return status == SDB_END
                   ? sdb__buffer_append(w->import.allocator, lines, text.data, text.size) : status;
    }
    TRY(sdb__buffer_append(w->import.allocator, lines, "\n", 1));
    TRY(sdb__buffer_append(w->import.allocator, lines, text.data, text.size));
    if (lines->size > OPEN_LINES_BYTES_MAX) return split_open_lines(w);
    if (!has_closing_quote(text)) return SDB_OK;
    status = sdb__line_parse(&w->line, (sdb_slice){lines->data, lines->size});
    if (status != SDB_OK) return w->line.ends_in_string ? SDB_OK : split_open_lines(w);
    text = (sdb_slice){lines->data, lines->size};
    lines->size = 0;
    return take_line(w, text, w->open_number, false);
}

/* ---- a call ------------------------------------------------------------------------------- */

static sdb_status begin(struct line_writer *w, sdb_sql *sql, const sdb_series_options *options)
{
    sdb_series_options *own = &w->import.options;
    struct timespec now = {0};
    int64_t clock_ns;
    sdb_status status;

    if (!sql) return FAIL(SDB_INVALID, "the connection is NULL");
    if (options && options->size < sizeof *own)
        return FAIL(SDB_INVALID, "the options must begin with SDB_SERIES_OPTIONS_INIT");
    if (options) *own = *options;
    if (own->precision_ns < 0) return FAIL(SDB_INVALID, "precision_ns cannot be negative");
    (void)clock_gettime(CLOCK_REALTIME, &now);
    clock_ns = (int64_t)now.tv_sec * TIME_SECOND + now.tv_nsec;
    if (!own->now_ns)
        own->now_ns = clock_ns - (own->precision_ns ? clock_ns % own->precision_ns : 0);
    w->import.sql = sql;
    w->import.allocator = w->line.allocator = sql->allocator;
    w->is_own_transaction = !sdb_sql_txn(sql);
    TRY(sdb_table_new(sql->allocator, &w->by_name));
    status = execute(w, "SAVEPOINT sdb_series_lines");
    if (status != SDB_OK) sdb_table_free(w->by_name);
    return status;
}

static sdb_status finish(struct line_writer *w, sdb_status status, sdb_series_result *out_result)
{
    if (status == SDB_OK) status = flush_all(w);
    if (status == SDB_OK) status = execute(w, "RELEASE sdb_series_lines");
    if (status != SDB_OK && sdb_sql_txn(w->import.sql)) {
        sdb_status undone = SDB_END;

        if (!w->is_own_transaction)
            ASIDE(undone = execute(w, "ROLLBACK TO sdb_series_lines; RELEASE sdb_series_lines"));
        if (undone != SDB_OK) ASIDE(execute(w, "ROLLBACK"));
    }
    for (size_t i = 0; i < w->count; i++) sdb__measurement_free(w->measurements[i]);
    sdb__mem_free(w->import.allocator, (void *)w->measurements);
    sdb__buffer_done(w->import.allocator, &w->name);
    sdb__buffer_done(w->import.allocator, &w->open_lines);
    sdb_table_free(w->by_name);
    sdb__line_done(&w->line);
    if (status != SDB_OK) w->import.result = (sdb_series_result){0};
    if (out_result) sdb__mem_give(out_result, &w->import.result, sizeof w->import.result);
    return status;
}

sdb_status sdb_series_write_lines(sdb_sql *sql, const char *text, size_t size,
                                  const sdb_series_options *options, sdb_series_result *out_result)
{
    return sdb__series_route_lines(sql, text, size, options, NULL, out_result);
}

sdb_status sdb__series_route_lines(sdb_sql *sql, const char *text, size_t size,
                                   const sdb_series_options *options,
                                   const struct line_router *router, sdb_series_result *out_result)
{
    struct line_writer w = {.import.has_exact_names = router && router->has_exact_names,
                            .import.is_influx = router && router->is_influx, .router = router};
    sdb_status status = SDB_OK;
    uint64_t number = 0;

    if (size && !text) return FAIL(SDB_INVALID, "the text is NULL");
    TRY(begin(&w, sql, options));
    if (size == SDB_SQL_WHOLE) size = strlen(text);
    for (size_t at = 0; at < size && status == SDB_OK;) {
        const char *end = memchr(text + at, '\n', size - at);
        const size_t length = end ? (size_t)(end - text) - at : size - at;

        status = feed_line(&w, (sdb_slice){text + at, length}, ++number);
        at += length + 1;
    }
    return finish(&w, status == SDB_OK ? split_open_lines(&w) : status, out_result);
}

static sdb_status read_lines(struct line_writer *w, sdb_input *file, const char *name)
{
    sdb_status status;
    uint64_t number;
    sdb_slice text;

    while ((status = sdb_input_line(file, &text, &number)) == SDB_OK) {
        status = feed_line(w, text, number);
        if (status != SDB_OK) return sdb__status_add(status, "%s", name);
    }
    if (status != SDB_END) return status;
    status = split_open_lines(w);
    return status == SDB_OK ? SDB_OK : sdb__status_add(status, "%s", name);
}

sdb_status sdb_series_import(sdb_sql *sql, const char *path, const sdb_import_options *input,
                             const sdb_series_options *options, sdb_series_result *out_result)
{
    struct line_writer w = {.input = input};
    sdb_status status;
    sdb_input *file;

    TRY(sdb_input_open(path, input, &file));
    status = begin(&w, sql, options);
    if (status == SDB_OK)
        status = finish(&w, read_lines(&w, file, input && input->name ? input->name
                                                 : path               ? path : "standard input"),
                        out_result);
    sdb_input_close(file);
    return status;
}
