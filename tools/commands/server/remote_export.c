/* SPDX-License-Identifier: Apache-2.0 */
/*
 * remote_export.c: backups and exports of a server.
 *
 * An export runs the local exporter on a scratch database, so it writes the same bytes. For a table
 * or query as text, that holds only the result. For anything else it is a whole backup.
 */
#include <errno.h>
#include <sdb/rados.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/api/text_export.h"
#include "tools/commands/commands.h"
#include "tools/commands/server/remote_transfer.h"
#include "tools/common/files.h"
#include "tools/common/keys.h"
#include "tools/shell/reader.h"

/* ---- backups ------------------------------------------------------------------------------ */

struct backup_download {
    int fd, error;
    uint64_t bytes;
    struct progress progress;
};

static sdb_status write_backup_piece(void *context, sdb_slice piece, uint64_t total)
{
    struct backup_download *download = context;

    for (size_t at = 0; at < piece.size && !download->error;) {
        const ssize_t size = write(download->fd, (const char *)piece.data + at, piece.size - at);

        if (size >= 0) at += (size_t)size;
        else if (errno != EINTR) download->error = errno;
    }
    download->bytes += piece.size;
    progress_at(&download->progress, download->bytes, total);
    return download->error ? SDB_IO : SDB_OK;
}

static int verify_download(const struct tool *tool, const char *path)
{
    struct progress progress;
    sdb_status status;

    progress_begin(&progress, "checking", PROGRESS_PAGES);
    status = sdb_check_file(path, &tool->options, NULL, progress_report, &progress, NULL);
    (void)progress_end(&progress);
    if (status == SDB_WRONG_KEY && !tool->options.encryption_key)
        return tool_fail(tool, "the database is encrypted; give its key with --key-file, so that "
                               "the backup can be checked");
    return status == SDB_OK ? STATUS_DONE : tool_fail_status(tool, status);
}

/* The file appears once it is complete and verified. Only its owner can read it. */
static int download_backup(const struct remote_transfer *transfer, const char *path,
                           uint64_t *out_bytes)
{
    const struct tool *tool = transfer->tool;
    char *part = NULL;
    struct backup_download download = {.fd = tool_begin_file(tool, path, false, &part)};
    sdb_status status;
    int done;

    if (download.fd < 0) return STATUS_FAILED;
    progress_begin(&download.progress, "downloading", PROGRESS_BYTES);
    status = sdb_client_download(transfer->client, "/v1/backup", write_backup_piece, &download);
    (void)progress_end(&download.progress);
    if (status == SDB_OK && fsync(download.fd) != 0) download.error = errno;
    if (close(download.fd) != 0) download.error = errno;
    if (download.error)
        done = tool_fail(tool, "cannot write %s: %s", path, strerror(download.error));
    else if (status == SDB_OK && !download.bytes)
        done = tool_fail(tool, "the server sent an empty backup");
    else
        done = status == SDB_OK ? verify_download(tool, part) : tool_fail_status(tool, status);
    *out_bytes = download.bytes;
    return tool_end_file(tool, part, path, false, done);
}

static int run_on_download(struct remote_transfer *transfer)
{
    struct args args = *transfer->args;
    struct tool tool = *transfer->tool;
    uint64_t bytes;

    if (remote_name_scratch(transfer) ||
        download_backup(transfer, transfer->scratch_path.data, &bytes))
        return STATUS_FAILED;
    args.operand[0] = (struct word){transfer->scratch_path.data, transfer->scratch_path.size, true};
    return args.command->run(&tool, &args);
}

int remote_backup(struct remote_transfer *transfer)
{
    const double begun = tool_seconds();
    uint64_t bytes = 0;
    sdb_db *copy;

    if (sdb_rados_is_url(transfer->file)) return run_on_download(transfer);
    if (access(transfer->file, F_OK) == 0)
        return tool_fail(transfer->tool, "%s already exists", transfer->file);
    if (download_backup(transfer, transfer->file, &bytes)) return STATUS_FAILED;
    backup_sync_folder(transfer->file);
    if (tool_open(transfer->tool, transfer->file, TOOL_READ, &copy)) return STATUS_FAILED;
    backup_report(transfer->file, bytes, tool_seconds() - begun,
                  args_has(transfer->args, OPTION_JSON));
    return tool_close(transfer->tool, copy,
                      kinds_report_omitted(transfer->tool, copy, SDB_COPY_BACKUP));
}

/* ---- the result of a query ---------------------------------------------------------------- */

struct result_copy {
    struct bytebuf query, describe; /* for the server */
    struct bytebuf create, insert, select;
    struct bytebuf lost_types; /* the names of columns */
    unsigned columns;
    sdb_stmt *stmt;
};

/* BLOB in a type's name keeps values unconverted, and the exporter looks at its first word. */
static const char *scratch_column_type(sdb_slice declared)
{
    if (declared.size < 4) return "BLOB";
    if (strncasecmp(declared.data, "BOOL", 4) == 0) return "BOOLEAN_BLOB";
    return strncasecmp(declared.data, "JSON", 4) == 0 ? "JSON_BLOB" : "BLOB";
}

/* Whether an import does not infer the type. The exporter sees only the scratch table's. */
static bool text_loses_type(sdb_slice declared)
{
    static const char *const starts[] = {"DECIMAL", "NUMERIC", "INTERVAL", "UUID",   "JSON",
                                         "GEOG",    "STRUCT",  "ARRAY",    "VECTOR", "HALFVEC"};

    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
        if (declared.size >= strlen(starts[i]) &&
            strncasecmp(declared.data, starts[i], strlen(starts[i])) == 0)
            return true;
    return declared.size && memchr(declared.data, '[', declared.size);
}

/* After DESCRIBE, any statement but a query is a syntax error. */
static sdb_status describe_remote_query(sdb_client *client, struct result_copy *copy)
{
    sdb_status status;

    bytebuf_add_format(&copy->describe, "DESCRIBE %s", bytebuf_text(&copy->query));
    status = remote_send_sql(client, &copy->describe, NULL);
    if (status != SDB_INVALID || !strstr(sdb_errmsg(), "syntax error")) return status;
    if (strstr(sdb_errmsg(), "\"DESCRIBE\"")) return FAIL(status, "--query must be a SELECT");
    return sdb__status_add(status, "--query must be a SELECT");
}

static sdb_status create_result_table(const struct remote_transfer *transfer,
                                      struct result_copy *copy)
{
    sdb_status status;

    TRY(describe_remote_query(transfer->client, copy));
    for (unsigned i = 0; (status = sdb_client_next_row(transfer->client)) == SDB_OK; i++) {
        const sdb_slice name = sdb_client_column(transfer->client, 0).bytes;

        bytebuf_add_format(&copy->create, "%s c%u %s", i ? "," : "CREATE TABLE result(", i,
                           scratch_column_type(sdb_client_column(transfer->client, 1).bytes));
        bytebuf_add_text(&copy->insert, i ? ", ?" : "INSERT INTO result VALUES (?");
        copy->columns++;
        if (!text_loses_type(sdb_client_column(transfer->client, 1).bytes)) continue;
        if (copy->lost_types.size) bytebuf_add_text(&copy->lost_types, ", ");
        bytebuf_add_quoted(&copy->lost_types, name.data, name.size, '"');
    }
    if (status != SDB_END) return status;
    bytebuf_add_text(&copy->create, "); BEGIN");
    bytebuf_add_text(&copy->insert, ")");
    if (copy->create.failed || copy->insert.failed) return SDB_NOMEM;
    TRY(sdb_sql_exec(transfer->sql, copy->create.data, NULL, NULL));
    return sdb_stmt_prepare(transfer->sql, copy->insert.data, SDB_SQL_WHOLE, &copy->stmt, NULL);
}

static sdb_status bind_received_value(sdb_stmt *stmt, unsigned number, sdb_client_value value)
{
    const char *bytes = value.bytes.size ? value.bytes.data : "";

    switch (value.type) {
    case SDB_INTEGER: return sdb_stmt_bind_int(stmt, number, value.integer);
    case SDB_REAL: return sdb_stmt_bind_real(stmt, number, value.real);
    case SDB_TEXT: return sdb_stmt_bind_text(stmt, number, bytes, value.bytes.size);
    case SDB_BLOB: return sdb_stmt_bind_blob(stmt, number, bytes, value.bytes.size);
    default: return sdb_stmt_bind_null(stmt, number);
    }
}

/* A SELECT can write, as when it takes messages, which a failed export would lose. */
static sdb_status send_read_only(sdb_client *client, struct bytebuf *text)
{
    const sdb_client_statement statement = {bytebuf_text(text), NULL};
    const sdb_status status =
        text->failed ? SDB_NOMEM : remote_send_statement(client, statement, SDB_CLIENT_READ_ONLY);

    if (status == SDB_READONLY)
        return FAIL(status, "--query must be read-only; to export messages that it takes, insert "
                    "them into a table first");
    return status;
}

static sdb_status copy_result(const struct remote_transfer *transfer, struct result_copy *copy,
                              struct progress *progress)
{
    enum { COMMIT_ROWS = 20000 };
    sdb_client *client = transfer->client;
    sdb_status status;

    TRY(create_result_table(transfer, copy));
    TRY(send_read_only(client, &copy->query));
    if (sdb_client_columns(client) != copy->columns)
        return FAIL(SDB_CONFLICT, "the columns changed during the export; try again");
    for (unsigned i = 0; i < copy->columns; i++) {
        bytebuf_add_format(&copy->select, "%s c%u AS ", i ? "," : "SELECT", i);
        bytebuf_add_quoted_text(&copy->select, sdb_client_name(client, i), '"');
    }
    bytebuf_add_text(&copy->select, " FROM result ORDER BY result.rowid");
    if (copy->select.failed) return SDB_NOMEM;
    for (uint64_t rows = 1; (status = sdb_client_next_row(client)) == SDB_OK; rows++) {
        for (unsigned i = 0; i < copy->columns; i++)
            TRY(bind_received_value(copy->stmt, i + 1, sdb_client_column(client, i)));
        status = sdb_stmt_step(copy->stmt);
        if (status != SDB_END) return status;
        sdb_stmt_reset(copy->stmt);
        if (rows % COMMIT_ROWS == 0) TRY(sdb_sql_exec(transfer->sql, "COMMIT; BEGIN", NULL, NULL));
        progress_at(progress, rows, 0);
    }
    return status == SDB_END ? sdb_sql_exec(transfer->sql, "COMMIT", NULL, NULL) : status;
}

static bool has_second_statement(const char *text)
{
    text = reader_skip_comments(text);
    for (const char *end = strchr(text, ';'); end; end = strchr(end + 1, ';'))
        if (sdb_sql_is_whole(text, (size_t)(end + 1 - text)))
            return *reader_skip_comments(end + 1) != '\0';
    return false;
}

static int export_result(struct remote_transfer *transfer, const char *table, const char *query)
{
    struct args args = *transfer->args;
    struct result_copy copy = {0};
    struct progress progress;
    sdb_status status;
    int done;

    if (table && query) return tool_misuse(transfer->tool, "give a table or --query, not both");
    if (query && has_second_statement(query))
        return tool_misuse(transfer->tool, "--query must be one read-only statement");
    if (remote_open_scratch(transfer)) return STATUS_FAILED;
    bytebuf_add_text(&copy.query, table ? "SELECT * FROM main." : query);
    if (table) bytebuf_add_quoted_text(&copy.query, table, '"');
    progress_begin(&progress, "downloading", PROGRESS_ROWS);
    status = copy_result(transfer, &copy, &progress);
    (void)progress_end(&progress);
    args.option[OPTION_QUERY] = &(struct word){copy.select.data, copy.select.size, true};
    done = status == SDB_OK
               ? export_table(transfer->tool, transfer->scratch, &args, NULL, transfer->file)
               : tool_fail_status(transfer->tool, status);
    if (!done && copy.lost_types.size)
        tool_note("sdb: the file may not keep the type of %s; import it into an existing table, or "
                  "export as Parquet", bytebuf_text(&copy.lost_types));
    if (!done) keys_note_plain_export(transfer->tool);
    sdb_stmt_free(copy.stmt);
    bytebuf_done(&copy.lost_types);
    bytebuf_done(&copy.query);
    bytebuf_done(&copy.describe);
    bytebuf_done(&copy.create);
    bytebuf_done(&copy.insert);
    bytebuf_done(&copy.select);
    return done;
}

int remote_export(struct remote_transfer *transfer)
{
    const struct args *args = transfer->args;
    const char *table = args_text(args, OPTION_TABLE), *query = args_text(args, OPTION_QUERY);
    const char *format = transfer_format(args, transfer->file);
    struct text_export text = {0};

    /* A workbook and --exact need the declared types, which the copied result lacks. */
    if ((table || query) && args->count == 2 &&
        !args_any(args, "collection,graph,precision,exact") &&
        (!*format || (sdb__export_choose(&text, format) && text.format != EXPORT_XLSX)))
        return export_result(transfer, table, query);
    tool_note("sdb: this export reads a temporary backup of the whole database");
    return run_on_download(transfer);
}
