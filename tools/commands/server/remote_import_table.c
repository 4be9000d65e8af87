/* SPDX-License-Identifier: Apache-2.0 */
/*
 * remote_import_table.c: `sdb import URL SOURCE --table NAME`.
 *
 * The file is first imported into a scratch table with the server's column types, which checks and
 * converts every cell. The rows then go to the server as parameters of INSERT. If they need several
 * requests, they gather in a staging table, and the last request moves them, so it is still atomic.
 * A scoped token cannot create that table, and sends all rows in one request.
 */
#include <inttypes.h>
#include <sdb/function.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "sql-lite-frontend/parse/dialect.h"
#include "sql-lite-frontend/schema/column_note.h"
#include "tools/commands/server/remote_statement.h"
#include "tools/commands/server/remote_transfer.h"
#include "tools/common/import_options.h"
#include "tools/common/tool_feature.h"

#define MIRRORED_COLUMNS "\"columns on the server\""
/* Of a row of pragma_table_info. The scratch database has one table. */
#define NOTED_TYPE "column_note((SELECT sql FROM main.sqlite_schema LIMIT 1), cid) || type AS type"

enum { CHUNK_BYTES = 512 * 1024, CHUNK_VALUES = 16000 };

struct table_upload {
    struct remote_transfer *transfer;
    const char *name;
    struct import_feedback feedback;
    sdb_import_options options;
    sdb_import_result result;
    bool is_scoped, is_view, is_committing;
    bool is_standard; /* the dialect of the server's table; unknown to a scoped token */
    bool would_merge; /* a series table without the option `duplicates` */
    bool is_missing[SDB_IMPORT_COLUMNS_MAX]; /* in the file, so the server's default applies */
    sdb_stmt *rows;                          /* of the scratch table */
    uint64_t sent_rows;
    char staging[40];              /* its name, once it may exist */
    struct bytebuf create;         /* the definition of a new table */
    struct bytebuf existing;       /* that of the server's table; unknown to a scoped token */
    struct bytebuf values, params; /* of a chunk */
    struct bytebuf text;
    struct bytebuf held; /* the last request: texts and their parameters, each ending in NUL */
    size_t held_count, held_definitions; /* the definitions come first */
};

static struct bytebuf *start_upload_sql(struct table_upload *upload, const char *start)
{
    bytebuf_clear(&upload->text);
    bytebuf_add_text(&upload->text, start);
    return &upload->text;
}

/* ---- the scratch table -------------------------------------------------------------------- */

/* The default value of each scratch column. */
static sdb_status note_missing_column(sdb_call *call)
{
    struct table_upload *upload = sdb_call_context(call);
    const int64_t column = sdb_arg_int(call, 0);

    if (column >= 0 && column < SDB_IMPORT_COLUMNS_MAX) upload->is_missing[column] = true;
    return SDB_OK;
}

/* column_note(definition, position) */
static sdb_status return_column_note(sdb_call *call)
{
    const sdb_slice definition = sdb_arg_text(call, 0);
    struct bytebuf text = {0};
    struct token note;
    sdb_status status;

    bytebuf_add(&text, definition.data, definition.size);
    note = sdb__column_note(bytebuf_text(&text), (unsigned)sdb_arg_int(call, 1));
    sdb_give_text(call, note.text, note.size);
    status = text.failed ? SDB_NOMEM : SDB_OK;
    bytebuf_done(&text);
    return status;
}

static int note_token_scope(void *is_scoped, sdb_stmt *row)
{
    *(bool *)is_scoped = sdb_stmt_int(row, 0);
    return 0;
}

static sdb_status read_token_scope(struct table_upload *upload)
{
    sdb_slice reply;

    TRY(sdb_client_call(upload->transfer->client, "GET", "/v1/whoami", (sdb_slice){NULL, 0},
                        &reply));
    return remote_query_reply(reply, "SELECT (? ->> 'scope') IS NOT NULL", note_token_scope,
                              &upload->is_scoped);
}

/* `start` ends with the parenthesis that takes the table's name. */
static sdb_status ask_about_table(struct table_upload *upload, const char *start)
{
    struct bytebuf *text = start_upload_sql(upload, start);

    bytebuf_add_quoted_text(text, upload->name, '\'');
    bytebuf_add_byte(text, ')');
    return remote_send_sql(upload->transfer->client, text, NULL);
}

/* Returns SDB_END if the server has no such table. */
static sdb_status read_remote_traits(struct table_upload *upload, bool *out_is_strict)
{
    enum { TYPE = 2, WITHOUT_ROWID = 4, STRICT, MERGES, STANDARD, SQL }; /* after table_list */
    sdb_client *client = upload->transfer->client;
    sdb_slice type, definition;

    TRY(ask_about_table(upload, upload->is_scoped
        ? "PRAGMA table_list("
        : "SELECT *, wr AND (SELECT lower(sql) LIKE '%)%engine%series%' AND "
          "lower(sql) NOT LIKE '%)%engine%series%(%duplicates%=%' FROM sqlite_schema s WHERE "
          "s.name = pragma_table_list.name AND s.type = 'table'), (SELECT instr(sql, 'CREATE "
          "TABLE " DIALECT_STANDARD "') = 1 FROM sqlite_schema s WHERE s.name = "
          "pragma_table_list.name AND s.type = 'table'), (SELECT sql FROM sqlite_schema s "
          "WHERE s.name = pragma_table_list.name AND s.type = 'table') FROM pragma_table_list("));
    TRY(sdb_client_next_row(client));
    type = sdb_client_column(client, TYPE).bytes;
    upload->is_view = type.size == strlen("view") && memcmp(type.data, "view", type.size) == 0;
    upload->would_merge = sdb_client_column(client, MERGES).integer;
    upload->is_standard = sdb_client_column(client, STANDARD).integer;
    definition = sdb_client_column(client, SQL).bytes;
    bytebuf_add(&upload->existing, definition.data, definition.size);
    if (upload->existing.failed) return SDB_NOMEM;
    *out_is_strict = sdb_client_column(client, STRICT).integer;
    if (upload->is_scoped && *out_is_strict && sdb_client_column(client, WITHOUT_ROWID).integer &&
        !(upload->options.flags & SDB_IMPORT_KEEP_GOING))
        return FAIL(SDB_DENIED, "%s may be a series table that merges duplicate rows, which a "
                    "scoped token cannot see; use --keep-going to skip such rows", upload->name);
    return SDB_OK;
}

/* Gives the scratch database the server's dialect. A scoped token cannot create a table anyway. */
static sdb_status mirror_remote_dialect(struct table_upload *upload)
{
    sdb_client *client = upload->transfer->client;
    sdb_status status;

    if (upload->is_scoped) return SDB_OK;
    TRY(remote_send_sql(client, start_upload_sql(upload, "PRAGMA dialect"), NULL));
    status = sdb_client_next_row(client); /* a server without dialects has none */
    if (status != SDB_OK || sdb_client_column(client, 0).bytes.size != strlen("standard"))
        return status == SDB_END ? SDB_OK : status;
    return sdb_sql_exec(upload->transfer->sql, "PRAGMA dialect = standard", NULL, NULL);
}

/* If the server has no such table, the import creates it. */
static sdb_status mirror_remote_columns(struct table_upload *upload)
{
    const sdb_function function = {.size = sizeof function, .name = "missing_column", .args = 1,
                                   .each = note_missing_column, .context = upload};
    const sdb_function note_function = {.size = sizeof note_function, .name = "column_note",
                                        .args = 2, .each = return_column_note};
    sdb_client *client = upload->transfer->client;
    struct bytebuf *text = &upload->text;
    bool is_strict = false;
    unsigned count = 0;
    sdb_status status = read_remote_traits(upload, &is_strict);

    if (status != SDB_OK) return status == SDB_END ? mirror_remote_dialect(upload) : status;
    TRY(ask_about_table(upload, "PRAGMA table_info("));
    bytebuf_add_text(start_upload_sql(upload, "CREATE TABLE "),
                     dialect_comment(upload->is_standard));
    bytebuf_add_quoted_text(text, upload->name, '"');
    if (strstr(bytebuf_text(&upload->existing), INFERRED_TYPES_COMMENT))
        bytebuf_add_text(text, " " INFERRED_TYPES_COMMENT);
    for (; (status = sdb_client_next_row(client)) == SDB_OK; count++) {
        const sdb_slice name = sdb_client_column(client, 1).bytes;
        const sdb_slice type = sdb_client_column(client, 2).bytes;
        const struct token note = sdb__column_note(bytebuf_text(&upload->existing), count);

        bytebuf_add_byte(text, count ? ',' : '(');
        bytebuf_add_quoted(text, name.data, name.size, '"');
        bytebuf_add_byte(text, ' ');
        bytebuf_add(text, note.text, note.size);
        if (type.size) bytebuf_add_quoted(text, type.data, type.size, '"');
        bytebuf_add_format(text, " DEFAULT (missing_column(%u))", count);
    }
    if (status != SDB_END) return status;
    if (!count) return SDB_OK;
    bytebuf_add_text(text, is_strict ? ") STRICT" : ")");
    bytebuf_add_text(text, "; CREATE TEMP TABLE " MIRRORED_COLUMNS " AS SELECT name, " NOTED_TYPE
                           " FROM pragma_table_info(");
    bytebuf_add_quoted_text(text, upload->name, '\'');
    bytebuf_add_byte(text, ')');
    TRY(sdb_sql_define(upload->transfer->sql, &function));
    TRY(sdb_sql_define(upload->transfer->sql, &note_function));
    return text->failed ? SDB_NOMEM : sdb_sql_exec(upload->transfer->sql, text->data, NULL, NULL);
}

static int keep_table_definition(void *create, sdb_stmt *row)
{
    const sdb_slice text = sdb_stmt_text(row, 0);

    bytebuf_add(create, text.data, text.size);
    return 0;
}

static sdb_status load_scratch_table(struct table_upload *upload)
{
    const struct remote_transfer *transfer = upload->transfer;

    TRY(mirror_remote_columns(upload));
    EACH_TOOL_WITH(feature, load_table)
        TRY((*feature)->load_table(transfer->sql, import_path(transfer->file), upload->name,
                                   args_text(transfer->args, OPTION_ENGINE), &upload->options,
                                   &upload->result));
    if (upload->result.created)
        TRY(sdb_sql_exec(transfer->sql, "SELECT sql FROM sqlite_schema LIMIT 1",
                         keep_table_definition, &upload->create));
    bytebuf_add_quoted_text(start_upload_sql(upload, "SELECT * FROM main."), upload->name, '"');
    if (upload->text.failed || upload->create.failed) return SDB_NOMEM;
    TRY(sdb_stmt_prepare(transfer->sql, upload->text.data, SDB_SQL_WHOLE, &upload->rows, NULL));
    if (sdb_stmt_columns(upload->rows) <= SDB_IMPORT_COLUMNS_MAX) return SDB_OK;
    return FAIL(SDB_LIMIT, "the table has more than %d columns", SDB_IMPORT_COLUMNS_MAX);
}

/* ---- sending ------------------------------------------------------------------------------ */

static void add_uploaded_columns(struct table_upload *upload)
{
    for (unsigned i = 0, count = 0; i < sdb_stmt_columns(upload->rows); i++) {
        if (upload->is_missing[i]) continue;
        bytebuf_add_byte(&upload->text, count++ ? ',' : '(');
        bytebuf_add_quoted_text(&upload->text, sdb_stmt_name(upload->rows, i), '"');
    }
    bytebuf_add_text(&upload->text, ") ");
}

/* Starts with the current row. Returns SDB_END if the chunk has the last one. */
static sdb_status encode_row_chunk(struct table_upload *upload)
{
    sdb_status status = SDB_OK;
    size_t count = 0;

    bytebuf_clear(&upload->values);
    bytebuf_clear(&upload->params);
    while (status == SDB_OK && count < CHUNK_VALUES && upload->params.size < CHUNK_BYTES) {
        const size_t first = count;

        bytebuf_add_text(&upload->values, count ? "," : "VALUES ");
        for (unsigned i = 0; i < sdb_stmt_columns(upload->rows); i++) {
            if (upload->is_missing[i]) continue;
            bytebuf_add_text(&upload->values, count == first ? "(?" : ",?");
            bytebuf_add_byte(&upload->params, count++ ? ',' : '[');
            remote_add_value(&upload->params, remote_value_of(upload->rows, i));
        }
        bytebuf_add_byte(&upload->values, ')');
        upload->sent_rows++;
        status = sdb_stmt_step(upload->rows);
    }
    bytebuf_add_byte(&upload->params, ']');
    return upload->values.failed || upload->params.failed ? SDB_NOMEM : status;
}

static sdb_status stage_row_chunk(struct table_upload *upload)
{
    if (!*upload->staging) {
        (void)snprintf(upload->staging, sizeof upload->staging, "import_staging_%016" PRIx64,
                       sdb__random_seed());
        bytebuf_add_text(start_upload_sql(upload, "CREATE TABLE "), upload->staging);
        add_uploaded_columns(upload);
        TRY(remote_send_sql(upload->transfer->client, &upload->text, NULL));
    }
    progress_at(&upload->feedback.progress, upload->sent_rows, upload->result.rows);
    bytebuf_add_format(start_upload_sql(upload, "INSERT INTO "), "%s %s", upload->staging,
                       upload->values.data);
    return remote_send_sql(upload->transfer->client, &upload->text, &upload->params);
}

/* Sends the INSERT OR IGNORE, and a statement that fails by overflow if that has skipped a row. */
static sdb_status send_refusing_merges(const struct table_upload *upload,
                                       sdb_client_statement insert)
{
    char guard[96];
    const sdb_client_statement statements[] = {insert, {guard, NULL}};
    const sdb_client_query query = {.size = sizeof query, .statements = statements, .count = 2};
    size_t failed, offset;
    sdb_status status;

    (void)snprintf(guard, sizeof guard, "SELECT abs(%" PRId64 " - (changes() < %" PRIu64 "))",
                   -INT64_MAX, upload->sent_rows);
    status = sdb_client_send(upload->transfer->client, &query);
    sdb_client_error_position(upload->transfer->client, &failed, &offset);
    if (status != SDB_LIMIT || failed != 1) return status;
    return FAIL(SDB_CONSTRAINT, "a row would replace another with the same tags and time, or is "
                "beyond the retention, or a constraint failed; --keep-going skips such rows");
}

/* Writes the INSERT into the target, up to its source. */
static struct bytebuf *start_final_insert(struct table_upload *upload)
{
    const bool ignores = upload->options.flags & SDB_IMPORT_KEEP_GOING || upload->would_merge;

    bytebuf_add_quoted_text(
        start_upload_sql(upload, ignores ? "INSERT OR IGNORE INTO " : "INSERT INTO "), upload->name,
        '"');
    add_uploaded_columns(upload);
    return &upload->text;
}

/* Adds a statement to the last request. `params` may be NULL. */
static sdb_status hold_statement(struct table_upload *upload, const struct bytebuf *text,
                                 const struct bytebuf *params)
{
    if (text->failed) return SDB_NOMEM;
    bytebuf_add(&upload->held, text->data, text->size + 1);
    bytebuf_add(&upload->held, params ? params->data : "", params ? params->size + 1 : 1);
    upload->held_count++;
    if (upload->held.failed == BYTEBUF_FULL)
        return FAIL(SDB_LIMIT, "the rows do not fit in one request");
    return upload->held.failed ? SDB_NOMEM : SDB_OK;
}

/* Repeats on the server how the import has added or widened columns of the scratch table. */
static sdb_status hold_alterations(struct table_upload *upload)
{
    static const char changed[] =
        "SELECT format('ALTER TABLE \"%w\" %s COLUMN \"%w\" %s', ?1, iif(old.name IS NULL, 'ADD', "
        "'ALTER'), new.name, iif(old.name IS NULL, '', 'TYPE ') || new.type) "
        "FROM (SELECT cid, name, " NOTED_TYPE " FROM pragma_table_info(?1)) new "
        "LEFT JOIN " MIRRORED_COLUMNS " old USING (name) "
        "WHERE old.type IS NOT new.type ORDER BY new.cid";
    sdb_stmt *stmt = NULL;
    sdb_status status =
        sdb_stmt_prepare_sqlite(upload->transfer->sql, changed, SDB_SQL_WHOLE, &stmt, NULL);

    if (status == SDB_OK) status = sdb_stmt_bind_text(stmt, 1, upload->name, strlen(upload->name));
    while (status == SDB_OK && (status = sdb_stmt_step(stmt)) == SDB_OK) {
        const sdb_slice alter = sdb_stmt_text(stmt, 0);

        bytebuf_add(start_upload_sql(upload, upload->is_standard ? DIALECT_STANDARD
                                                                 : DIALECT_SQLITE),
                    alter.data, alter.size);
        status = hold_statement(upload, &upload->text, NULL);
    }
    sdb_stmt_free(stmt);
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status hold_row_chunk(struct table_upload *upload)
{
    bytebuf_add_text(start_final_insert(upload), upload->values.data);
    return hold_statement(upload, &upload->text, &upload->params);
}

static sdb_status send_held_statements(struct table_upload *upload)
{
    sdb_client_statement *statements = calloc(upload->held_count, sizeof *statements);
    const sdb_client_query query = {.size = sizeof query, .statements = statements,
                                    .count = upload->held_count};
    const char *text = upload->held.data;
    sdb_status status;

    if (!statements) return SDB_NOMEM;
    for (size_t i = 0; i < query.count; i++) {
        const char *params = text + strlen(text) + 1;

        statements[i] = (sdb_client_statement){text, *params ? params : NULL};
        text = params + strlen(params) + 1;
    }
    upload->is_committing = true;
    status = upload->would_merge && !(upload->options.flags & SDB_IMPORT_KEEP_GOING)
                 ? send_refusing_merges(upload, statements[0])
                 : sdb_client_send(upload->transfer->client, &query);
    free(statements);
    if (status != SDB_LIMIT || !upload->is_scoped) return status;
    return sdb__status_add(status, "a scoped token must send all rows in one request");
}

static sdb_status commit_uploaded_rows(struct table_upload *upload)
{
    sdb_client *client = upload->transfer->client;
    uint64_t changes = 0;

    if (*upload->staging) {
        bytebuf_add_format(start_final_insert(upload), "SELECT * FROM %s", upload->staging);
        TRY(hold_statement(upload, &upload->text, NULL));
    }
    if (!upload->held_count) return SDB_OK;
    progress_last(&upload->feedback.progress, "committing");
    TRY(send_held_statements(upload));
    for (size_t i = 0; i < upload->held_count; i++) {
        sdb_status status;

        TRY(sdb_client_next_result(client));
        status = sdb_client_next_row(client);
        if (status != SDB_END) return status;
        if (i >= upload->held_definitions) changes += (uint64_t)sdb_client_changes(client);
    }
    if (!upload->is_view) upload->result.rows = changes;
    upload->result.skipped += upload->sent_rows - upload->result.rows;
    return SDB_OK;
}

static sdb_status upload_table(struct table_upload *upload)
{
    sdb_status status;

    TRY(read_token_scope(upload));
    TRY(load_scratch_table(upload));
    if (upload->result.created) TRY(hold_statement(upload, &upload->create, NULL));
    else if (!upload->would_merge) TRY(hold_alterations(upload));
    upload->held_definitions = upload->held_count;
    (void)progress_end(&upload->feedback.progress);
    progress_begin(&upload->feedback.progress, "sending", PROGRESS_ROWS);
    status = sdb_stmt_step(upload->rows);
    while (status == SDB_OK) {
        status = encode_row_chunk(upload);
        if (status != SDB_OK && status != SDB_END) return status;
        TRY(upload->is_scoped || (status == SDB_END && !*upload->staging)
                ? hold_row_chunk(upload) : stage_row_chunk(upload));
    }
    return status == SDB_END ? commit_uploaded_rows(upload) : status;
}

/* It has a client of its own, which goes on after Ctrl-C. A second one ends the program. */
static void drop_staging_table(struct table_upload *upload)
{
    const struct remote_transfer *transfer = upload->transfer;
    sdb_client_options options = transfer->client_options;
    sdb_client *client = NULL;

    options.is_cancelled = NULL;
    bytebuf_add_text(start_upload_sql(upload, "DROP TABLE IF EXISTS "), upload->staging);
    if (sdb_client_open(transfer->args->operand[0].text, &options, &client) != SDB_OK ||
        remote_send_sql(client, &upload->text, NULL) != SDB_OK)
        tool_note("sdb: cannot drop the table %s on the server: %s", upload->staging, sdb_errmsg());
    sdb_client_close(client);
}

int remote_import_table(struct remote_transfer *transfer)
{
    struct table_upload upload = {transfer, args_text(transfer->args, OPTION_TABLE),
                                  .result.size = sizeof upload.result};
    const struct tool *tool = transfer->tool;
    const double begun = tool_seconds();
    int done = features_require(tool, "import:", "table", "import --table");
    sdb_status status;

    if (!done) done = import_table_options(tool, transfer->args, &upload.feedback, &upload.options);
    if (!done) done = remote_open_scratch(transfer);
    if (done) return done;
    status = upload_table(&upload);
    (void)progress_end(&upload.feedback.progress);
    if (status != SDB_OK)
        done = tool_fail(tool, "%s: %s", upload.is_committing && remote_outcome_is_unknown(status)
                                             ? "the rows may or may not be committed"
                                             : "nothing was imported",
                         status == SDB_NOMEM ? sdb_status_text(status) : sdb_errmsg());
    if (*upload.staging) drop_staging_table(&upload);
    if (!done) import_table_report(transfer->args, &upload.result, tool_seconds() - begun);
    sdb_stmt_free(upload.rows);
    bytebuf_done(&upload.create);
    bytebuf_done(&upload.existing);
    bytebuf_done(&upload.values);
    bytebuf_done(&upload.params);
    bytebuf_done(&upload.text);
    bytebuf_done(&upload.held);
    return done;
}
