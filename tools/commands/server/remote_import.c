/* SPDX-License-Identifier: Apache-2.0 */
/*
 * remote_import.c: imports keys, documents and line protocol through a server.
 *
 * A transaction is one request: the whole source, or with --batch a part of it.
 */
#include <inttypes.h>
#include <string.h>

#include "tools/commands/commands.h"
#include "tools/commands/models/series/series_transfer.h"
#include "tools/commands/server/remote_transfer.h"
#include "tools/common/encode.h"

struct item_upload {
    const struct remote_transfer *transfer;
    const char *opening, *separator, *closing; /* around the items of a body */
    struct bytebuf target, body;
    uint64_t pending, committed, batch;
    bool is_unknown; /* whether the pending items were committed */
};

static void begin_upload_item(struct item_upload *upload)
{
    bytebuf_add_text(&upload->body, upload->pending++ ? upload->separator : upload->opening);
}

static int check_upload_size(const struct item_upload *upload)
{
    if (!upload->body.failed && !upload->target.failed) return STATUS_DONE;
    return tool_fail(upload->transfer->tool, "the request is too large; use --batch N");
}

static int print_warning(void *context, sdb_stmt *row)
{
    enum { LINE_BYTES = 1024 };
    char line[LINE_BYTES];

    remote_copy_column(line, sizeof line, row, 0);
    tool_warn(context, line);
    return 0;
}

static void print_warnings(sdb_slice reply)
{
    if (strstr(reply.data, "\"warnings\"") &&
        remote_query_reply(reply, "SELECT value FROM json_each(?, '$.warnings')", print_warning,
                           NULL) != SDB_OK)
        tool_note("sdb: cannot read the server's warnings: %s", sdb_errmsg());
}

static int commit_upload(void *context, bool *out_is_unknown)
{
    struct item_upload *upload = context;
    sdb_slice reply = {"", 0};
    sdb_status status;

    if (!upload->pending) return STATUS_DONE;
    bytebuf_add_text(&upload->body, upload->closing);
    if (check_upload_size(upload)) return STATUS_FAILED;
    status = sdb_client_call(upload->transfer->client, "POST", upload->target.data,
                             (sdb_slice){upload->body.data, upload->body.size}, &reply);
    *out_is_unknown = remote_outcome_is_unknown(status);
    if (status != SDB_OK) {
        (void)tool_fail_status(upload->transfer->tool, status);
        if (status == SDB_LIMIT || status == SDB_TIMEOUT)
            tool_note("sdb: each transaction is one request; --batch N makes them smaller");
        return STATUS_FAILED;
    }
    print_warnings(reply);
    upload->committed += upload->pending;
    upload->pending = 0;
    bytebuf_clear(&upload->body);
    return STATUS_DONE;
}

static int refuse_other_options(const struct remote_transfer *transfer, option_set common,
                                const char *names)
{
    const char *other = args_other(
        transfer->args, common | ACCEPT_ENCODING | ACCEPT(FORMAT) | ACCEPT(BATCH) | ACCEPT(JSON),
        names);

    if (!other) return STATUS_DONE;
    return tool_misuse(transfer->tool, "--%s does not apply to this import into a server", other);
}

/* ---- keys --------------------------------------------------------------------------------- */

static int add_upload_entry(void *context, sdb_slice key, sdb_slice value,
                            const uint64_t *expiry_ms)
{
    struct item_upload *upload = context;

    begin_upload_item(upload);
    bytebuf_add_byte(&upload->body, '{');
    encode_json_member(&upload->body, "key", key.data, key.size);
    bytebuf_add_byte(&upload->body, ',');
    encode_json_member(&upload->body, "value", value.data, value.size);
    if (expiry_ms) bytebuf_add_format(&upload->body, ",\"expires_ms\":%" PRIu64, *expiry_ms);
    bytebuf_add_byte(&upload->body, '}');
    return check_upload_size(upload);
}

static int upload_keys(const struct remote_transfer *transfer)
{
    const option_set local = ACCEPT(BULK) | ACCEPT(COMPRESSION) | ACCEPT(ENGINE) | ACCEPT(FORCE);
    const char *keyspace = transfer->args->count > 2 ? transfer->args->operand[1].text : NULL;
    struct item_upload upload = {transfer, "{\"entries\":[", ",", .closing = "]}"};
    const struct import_sink sink = {add_upload_entry, commit_upload, &upload};
    int done;

    if (refuse_other_options(transfer, ACCEPT_IMPORT & ~local, "key-hex,value-hex,key-order"))
        return STATUS_MISUSED;
    bytebuf_add_text(&upload.target, "/v1/kv/");
    if (keyspace) encode_percent(&upload.target, keyspace, strlen(keyspace), "");
    done = import_into_sink(transfer->tool, &sink, transfer->args, keyspace, transfer->file);
    bytebuf_done(&upload.target);
    bytebuf_done(&upload.body);
    return done;
}

/* ---- documents and line protocol ---------------------------------------------------------- */

static int add_upload_text(struct item_upload *upload, const void *text, size_t size)
{
    begin_upload_item(upload);
    bytebuf_add(&upload->body, text, size);
    return upload->pending == upload->batch ? commit_upload(upload, &upload->is_unknown)
                                            : check_upload_size(upload);
}

static int read_upload_documents(struct item_upload *upload, sdb_import_options *options)
{
    const struct tool *tool = upload->transfer->tool;
    sdb_reader *reader = NULL;
    sdb_reader_row row;
    sdb_status status;
    int done = STATUS_DONE;

    options->format = SDB_IMPORT_JSON;
    options->flags |= SDB_IMPORT_DOCUMENTS;
    status = sdb_reader_open(import_path(upload->transfer->file), options, &reader);
    while (!done && status == SDB_OK && (status = sdb_reader_next(reader, &row)) == SDB_OK) {
        const sdb_reader_value *value = row.values;

        if (value->type == SDB_TEXT && value->size && *value->as.text == '{')
            done = add_upload_text(upload, value->as.text, value->size);
        else
            done = tool_fail(tool, "line %" PRIu64 ": a document must be an object", row.line);
    }
    if (!done && status != SDB_END) done = tool_fail_status(tool, status);
    sdb_reader_close(reader);
    return done;
}

static int read_upload_lines(struct item_upload *upload, sdb_import_options *options)
{
    sdb_input *input = NULL;
    sdb_status status = sdb_input_open(import_path(upload->transfer->file), options, &input);
    int done = STATUS_DONE;
    uint64_t number;
    sdb_slice line;

    while (!done && status == SDB_OK && (status = sdb_input_line(input, &line, &number)) == SDB_OK)
        done = add_upload_text(upload, line.data, line.size);
    if (!done && status != SDB_END) done = tool_fail_status(upload->transfer->tool, status);
    sdb_input_close(input);
    return done;
}

static void report_upload(const struct item_upload *upload, const char *unit, int done)
{
    const struct tool *tool = upload->transfer->tool;
    const char *count = tool_number(upload->committed);

    if (upload->is_unknown)
        (void)tool_fail(tool, "%s %ss are committed, and the next %s may or may not be", count,
                        unit, tool_number(upload->pending));
    else if (done && upload->committed)
        (void)tool_fail(tool, "the first %s %ss are committed", count, unit);
    else if (done)
        (void)tool_fail(tool, "nothing was imported");
    else if (args_has(upload->transfer->args, OPTION_JSON))
        (void)printf("{\"imported\":%" PRIu64 "}\n", upload->committed);
    else
        (void)printf("imported %s %s%s\n", count, unit, upload->committed == 1 ? "" : "s");
}

/* Frees the buffers of `upload`. */
static int upload_texts(struct item_upload *upload, const char *unit,
                        int (*read_all)(struct item_upload *upload, sdb_import_options *options))
{
    const struct remote_transfer *transfer = upload->transfer;
    struct import_feedback feedback;
    sdb_import_options options;
    int done = args_number(transfer->tool, transfer->args, OPTION_BATCH, 1, &upload->batch);

    if (!done) done = import_options_from_args(transfer->tool, transfer->args, &feedback, &options);
    if (!done) {
        feedback.hides_detected = true;
        done = read_all(upload, &options);
        (void)progress_end(&feedback.progress);
        if (!done) done = commit_upload(upload, &upload->is_unknown);
        report_upload(upload, unit, done);
    }
    bytebuf_done(&upload->target);
    bytebuf_done(&upload->body);
    return done;
}

static int upload_documents(const struct remote_transfer *transfer)
{
    const char *name = args_value(transfer->args, "collection");
    struct item_upload upload = {transfer, "[", ",", .closing = "]"};

    if (refuse_other_options(transfer, ACCEPT(SKIP), "collection")) return STATUS_MISUSED;
    bytebuf_add_text(&upload.target, "/v1/docs/");
    encode_percent(&upload.target, name, strlen(name), "");
    return upload_texts(&upload, "document", read_upload_documents);
}

static int upload_line_protocol(const struct remote_transfer *transfer)
{
    const char *precision = args_value(transfer->args, "precision");
    struct item_upload upload = {transfer, "", "\n", .closing = "\n"};
    int64_t unit_ns;

    if (refuse_other_options(transfer, 0, "precision,skip-strings") ||
        series_precision(transfer->tool, transfer->args, &unit_ns))
        return STATUS_MISUSED;
    bytebuf_add_format(&upload.target, "/v1/series?skip_strings=%s",
                       args_given(transfer->args, "skip-strings") ? "true" : "false");
    if (precision) bytebuf_add_format(&upload.target, "&precision=%s", precision);
    return upload_texts(&upload, "line", read_upload_lines);
}

int remote_import(struct remote_transfer *transfer)
{
    const struct args *args = transfer->args;

    if (args_any(args, "graph,nodes,edges"))
        return tool_misuse(transfer->tool, "a graph cannot be imported through a server; import "
                                           "it into the database file");
    if (args->count < 2) return tool_misuse(transfer->tool, "import requires a SOURCE");
    if (!args_any(args, "collection,table") && !series_is_selected(args))
        return upload_keys(transfer);
    if (args->count > 2) return tool_misuse(transfer->tool, "this import takes no KEYSPACE");
    if (args_given(args, "collection")) return upload_documents(transfer);
    if (series_is_selected(args)) return upload_line_protocol(transfer);
    return remote_import_table(transfer);
}
