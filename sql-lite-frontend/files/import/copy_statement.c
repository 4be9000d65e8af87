/* SPDX-License-Identifier: Apache-2.0 */
/*
 * copy_statement.c: COPY ... TO and COPY ... FROM.
 *
 * COPY has no plan. It runs a query or an import as statements of their own, which the authorizer,
 * the locks and the transaction treat like any other.
 */
#include <stdio.h>

#include "engine/base/ascii.h"
#include "sql-lite-frontend/api/front_end.h"
#include "sql-lite-frontend/api/session.h"
#include "sql-lite-frontend/api/text_export.h"
#include "sql-lite-frontend/expr/sql_feature.h"
#include "sql-lite-frontend/files/import/file_source.h"
#include "sql-lite-frontend/files/import/output_file.h"
#include "sql-lite-frontend/files/import/table_load.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/schema/file_access.h"

struct copy_job {
    sdb_stmt *stmt;
    const struct copy *copy;
    sdb_import_options options; /* those of COPY TO are a subset */
    const char *format, *compression;
    const char *csv_option; /* the name of one that was given */
    bool is_array, is_exact;
    uint64_t rows;
};

/* ---- options ------------------------------------------------------------------------------ */

static bool is_one_of(const char *name, const char *const *words)
{
    while (*words && ascii_casecmp(name, *words) != 0) words++;
    return *words != NULL;
}

#define IS_ONE_OF(name, ...) is_one_of((name), (const char *const[]){__VA_ARGS__, NULL})

static sdb_status copy_option_text(struct copy_job *job, const struct item *option,
                                   const char **out)
{
    struct arena *arena = &job->stmt->texts;
    struct value text;

    *out = "true";
    if (!option->expr) return SDB_OK;
    if (option->expr->kind != EXPR_VALUE || option->expr->value.type == VALUE_NULL)
        return FAIL(SDB_INVALID, "the COPY option %s needs a literal value", option->name);
    TRY(sdb__value_to_text(arena, &option->expr->value, &text));
    *out = sdb__string_keep(arena, text.data, text.size);
    return *out ? SDB_OK : SDB_NOMEM;
}

static sdb_status take_copy_option(struct copy_job *job, const struct item *option)
{
    const char *name = option->name, *value;

    if (IS_ONE_OF(name, "header"))
        job->csv_option = job->csv_option ? job->csv_option : name;
    else if (IS_ONE_OF(name, "delimiter", "delim", "sep", "separator", "null", "nullstr", "raw"))
        job->csv_option = name;
    else if (!job->copy->is_from &&
             !IS_ONE_OF(name, "format", "compression", "array", "exact", "geometry"))
        return FAIL(SDB_INVALID, "COPY TO has no option %s; the options are FORMAT, HEADER, "
                    "DELIMITER, NULL, RAW, ARRAY, EXACT, GEOMETRY and COMPRESSION", name);
    TRY(copy_option_text(job, option, &value));
    if (IS_ONE_OF(name, "array") || (IS_ONE_OF(name, "exact") && !job->copy->is_from)) {
        bool *is_on = IS_ONE_OF(name, "array") ? &job->is_array : &job->is_exact;

        *is_on = IS_ONE_OF(value, "true", "1");
        return *is_on || IS_ONE_OF(value, "false", "0")
                   ? SDB_OK : FAIL(SDB_INVALID, "%s must be true or false", name);
    }
    if (IS_ONE_OF(name, "compression")) {
        job->compression = IS_ONE_OF(value, "uncompressed") ? "none" : value;
        return SDB_OK;
    }
    if (IS_ONE_OF(name, "format")) job->format = value;
    return sdb_import_set(&job->options, name, value);
}

static const char *format_of_path(const char *path)
{
    static const char *const extensions[] = {".tsv",     ".json", ".jsonl",  ".ndjson",
                                             ".parquet", ".xlsx", ".geojson"};

    for (size_t i = 0; i < sizeof extensions / sizeof *extensions; i++)
        if (sdb__path_has_extension(path, extensions[i])) return extensions[i] + 1;
    return "csv";
}

static sdb_status take_compression_option(struct copy_job *job)
{
    return job->compression ? sdb_import_set(&job->options, "compression", job->compression)
                            : SDB_OK;
}

/* ---- COPY TO ------------------------------------------------------------------------------ */

/* A column is qualified, because an unknown name in quotes would be read as a string. */
static void add_copied_column(struct sql_text *text, const struct copy *copy, const char *name)
{
    sdb__text_add(text, text->buffer.size ? ", " : "SELECT ");
    sdb__text_name(text, copy->table->name);
    sdb__text_add(text, ".");
    sdb__text_name(text, name);
}

/* Lists the columns that COPY FROM expects: all but the generated ones. */
static sdb_status add_stored_columns(struct sql_text *text, const struct copy_job *job)
{
    const char *name = job->copy->table->name, *schema = job->copy->table->schema;
    sdb_stmt *stmt;
    sdb_status status;

    TRY(sdb_stmt_prepare(job->stmt->sql, schema ? "SELECT name FROM pragma_table_info(?, ?)"
                                                : "SELECT name FROM pragma_table_info(?)",
                         SDB_SQL_WHOLE, &stmt, NULL));
    status = sdb_stmt_bind_text(stmt, 1, name, strlen(name));
    if (status == SDB_OK && schema) status = sdb_stmt_bind_text(stmt, 2, schema, strlen(schema));
    while (status == SDB_OK && (status = sdb_stmt_step(stmt)) == SDB_OK) {
        const sdb_slice column = sdb_stmt_text(stmt, 0);

        name = sdb__string_keep(&job->stmt->texts, column.data, column.size);
        if (name)
            add_copied_column(text, job->copy, name);
        else
            status = SDB_NOMEM;
    }
    sdb_stmt_free(stmt);
    return status == SDB_END ? text->status : status;
}

static void add_table_query(struct sql_text *text, const struct copy_job *job)
{
    const struct copy *copy = job->copy;

    for (const struct item *column = copy->columns.first; column; column = column->next)
        add_copied_column(text, copy, column->name);
    if (!copy->columns.first) text->status = add_stored_columns(text, job);
    sdb__text_add(text, text->buffer.size ? " FROM " : "SELECT * FROM ");
    if (copy->table->schema) {
        sdb__text_name(text, copy->table->schema);
        sdb__text_add(text, ".");
    }
    sdb__text_name(text, copy->table->name);
}

static sdb_status prepare_copied_query(struct copy_job *job, sdb_stmt **out_query)
{
    struct sql_text text = {.allocator = job->stmt->sql->allocator};
    const char *query = job->copy->query;

    if (job->copy->table) {
        add_table_query(&text, job);
    } else {
        sdb__text_add(&text, dialect_comment(job->stmt->parse.is_standard));
        sdb__text_add(&text, query);
    }
    TRY(sdb__text_keep(&text, &job->stmt->texts, &query));
    TRY(sdb_stmt_prepare_sqlite(job->stmt->sql, query, SDB_SQL_WHOLE, out_query, NULL));
    if (sdb__stmt_takes_messages(*out_query))
        return FAIL(SDB_INVALID, "COPY would lose the messages that its query takes if the file "
                    "cannot be written; insert them into a table, and copy that");
    assert(sdb_stmt_params(*out_query) <= sdb_stmt_params(job->stmt));
    for (unsigned i = 0; i < sdb_stmt_params(*out_query); i++)
        TRY(sdb__stmt_copy_binding(job->stmt, *out_query, i + 1));
    return SDB_OK;
}

static sdb_status copy_to_text(struct copy_job *job, sdb_stmt *query, struct text_export *text)
{
    const char *path = job->copy->path, *extension = strrchr(path, '.');
    sdb_import_options *o = &job->options;
    struct output_file file;
    sdb_status status;

    o->codec = SDB_IMPORT_UNCOMPRESSED;
    if (extension && IS_ONE_OF(extension, ".gz")) o->codec = SDB_IMPORT_GZIP;
    if (extension && IS_ONE_OF(extension, ".zst")) o->codec = SDB_IMPORT_ZSTD;
    TRY(take_compression_option(job));
    if (o->separator) text->separator = o->separator;
    if (o->separator && (ascii_is_alnum(o->separator) || strchr("+-.\\'", o->separator)))
        return FAIL(SDB_INVALID, "the delimiter must not be a letter, a digit or one of +-.\\'");
    if (o->null_text && (strpbrk(o->null_text, "\"\r\n") || strchr(o->null_text, text->separator)))
        return FAIL(SDB_INVALID, "the NULL text must not have a quote, a delimiter or a line end");
    if (text->format == EXPORT_JSON || text->format == EXPORT_JSON_LINES)
        text->format = job->is_array ? EXPORT_JSON : EXPORT_JSON_LINES;
    text->omits_header = o->flags & SDB_IMPORT_NO_HEADER;
    text->is_raw = o->flags & SDB_IMPORT_RAW;
    text->null_text = o->null_text;
    text->context = &file;
    status = sdb__output_open(&file, query, path, o->codec);
    if (status == SDB_OK) status = sdb__export_text(text, query);
    text->context = NULL;
    job->rows = text->rows;
    return sdb__output_close(&file, status);
}

static sdb_status write_copy(struct copy_job *job, sdb_stmt *query)
{
    const char *format = job->format ? job->format : format_of_path(job->copy->path);
    struct text_export text = {.write = sdb__output_write, .allows_blank_lines = true,
                               .writes_hex_blobs = true, .is_exact = job->is_exact};
    char reader[32];

    /* A workbook always has a header, but statements written for DuckDB ask for it. */
    if (IS_ONE_OF(format, "xlsx") && job->options.flags & SDB_IMPORT_HEADER && job->csv_option &&
        IS_ONE_OF(job->csv_option, "header"))
        job->csv_option = NULL;
    if (job->csv_option && !IS_ONE_OF(format, "csv", "tsv"))
        return FAIL(SDB_INVALID, "the option %s applies only to CSV", job->csv_option);
    if (job->options.flags & SDB_IMPORT_GEOMETRY && !IS_ONE_OF(format, "parquet"))
        return FAIL(SDB_INVALID, "the option GEOMETRY applies only to Parquet");
    if (sdb__export_choose(&text, format)) return copy_to_text(job, query, &text);
    EACH_FEATURE(feature)
        if ((*feature)->write_file && IS_ONE_OF(format, (*feature)->file_format))
            return (*feature)->write_file(query, job->copy->path, job->compression,
                                          job->options.flags, &job->rows);
    (void)snprintf(reader, sizeof reader, "read_%s", format);
    return FAIL(SDB_INVALID, "COPY cannot write %s files, but it can write CSV%s", format,
                sdb__feature_hint(reader));
}

static sdb_status copy_to_file(struct copy_job *job)
{
    sdb_stmt *query = NULL;
    sdb_status status = prepare_copied_query(job, &query);

    if (status == SDB_OK) status = write_copy(job, query);
    if (status == SDB_OK && sdb__file_is_for_encrypted(job->stmt->sql)) {
        sdb__file_route_notices(job->stmt->sql, &job->options);
        job->options.notice(job->options.context, SDB_NOTICE_WARNING,
                            "the database is encrypted, but this export is plain text");
    }
    sdb_stmt_free(query);
    return status;
}

/* ---- COPY FROM ---------------------------------------------------------------------------- */

static sdb_status copy_from_file(struct copy_job *job)
{
    const struct copy *copy = job->copy;
    struct table_load load = {.sql = job->stmt->sql, .path = copy->path,
                              .table = copy->table->name, .copy = copy,
                              .runs_in_standard = job->stmt->parse.is_standard};
    sdb_import_result result = {.size = sizeof result};

    TRY(take_compression_option(job));
    if (!IS_ONE_OF(job->format ? job->format : format_of_path(copy->path), "xlsx"))
        job->options.flags |= SDB_IMPORT_SKIP_IS_EXACT;
    sdb__file_route_notices(load.sql, &job->options);
    TRY(sdb__load_table(&load, &job->options, &result));
    job->rows = result.rows;
    return SDB_OK;
}

sdb_status sdb__copy_run(sdb_stmt *stmt)
{
    struct copy_job job = {
        stmt, stmt->parse.statement->copy,
        .options = {sizeof job.options,
                    .flags = SDB_IMPORT_SQL_MESSAGES | IMPORT_COPY_MESSAGES |
                             SDB_IMPORT_KEEP_EMPTY_ROWS}};
    const char *obstacle = sdb__file_access_obstacle(stmt->sql);

    if (obstacle) return FAIL(SDB_DENIED, "COPY is disabled, because %s", obstacle);
    for (const struct item *option = job.copy->options.first; option; option = option->next)
        TRY(take_copy_option(&job, option));
    TRY(job.copy->is_from ? copy_from_file(&job) : copy_to_file(&job));
    stmt->sql->changes = (int64_t)job.rows;
    return SDB_OK;
}
