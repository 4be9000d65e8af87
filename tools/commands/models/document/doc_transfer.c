/* SPDX-License-Identifier: Apache-2.0 */
/*
 * doc_transfer.c: `sdb import --collection` and `sdb export --collection`.
 *
 * An import inserts documents in batches. A batch that fails changes nothing, so its documents are
 * then inserted one by one, to find the line that is at fault.
 */
#include <inttypes.h>
#include <string.h>

#include "engine/platform/os.h"
#include "tools/common/target.h"
#include "tools/commands/models/document/cmd_doc.h"
#include "tools/common/import_options.h"

enum { BATCH_DOCUMENTS = 1024, BATCH_BYTES = 1 << 20 };

/* Refuses the options that are for tables or keyspaces. */
static int check_usage(const struct tool *tool, const struct args *args, option_set allowed)
{
    const char *format = args_text(args, OPTION_FORMAT);
    const char *other = args_other(args, allowed | ACCEPT(FORMAT) | ACCEPT(JSON) | ACCEPT_OPENING,
                                   "collection,canonical");

    if (other) return tool_misuse(tool, "--%s cannot be used with --collection", other);
    if (format && strcmp(format, "json") != 0 && strcmp(format, "jsonl") != 0)
        return tool_misuse(tool, "the format of a collection is json or jsonl");
    return args->count == 2 ? STATUS_DONE
                            : tool_misuse(tool, "--collection takes a database and one file");
}

/* ---- import ------------------------------------------------------------------------------- */

struct importer {
    struct doc_session session;
    const char *source;
    bool keeps_going;
    uint64_t imported, skipped;
    struct bytebuf batch; /* an array that is not closed yet */
    struct {
        size_t offset, size;
        uint64_t line;
    } documents[BATCH_DOCUMENTS];
    size_t count;
};

static int reject(struct importer *im, uint64_t line, const char *reason)
{
    if (!im->keeps_going)
        return tool_fail(im->session.tool, "%s, line %" PRIu64 ": %s; nothing was imported",
                         im->source, line, reason);
    tool_note("%s, line %" PRIu64 ": %s; skipped", im->source, line, reason);
    im->skipped++;
    return STATUS_DONE;
}

static bool is_bad_document(sdb_status status)
{
    return status == SDB_INVALID || status == SDB_CONSTRAINT || status == SDB_LIMIT;
}

static int insert_each(struct importer *im, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const sdb_status status = sdb_doc_insert(im->session.collection,
                                                 im->batch.data + im->documents[i].offset,
                                                 im->documents[i].size, NULL);

        if (status == SDB_OK) im->imported++;
        else if (!is_bad_document(status)) return tool_fail_status(im->session.tool, status);
        else if (reject(im, im->documents[i].line, sdb_errmsg())) return STATUS_FAILED;
    }
    return STATUS_DONE;
}

static int flush_batch(struct importer *im)
{
    const size_t count = im->count;
    int done = STATUS_DONE;
    sdb_status status;

    if (!count) return done;
    bytebuf_add_byte(&im->batch, ']');
    if (im->batch.failed) return tool_fail(im->session.tool, "out of memory");
    status = sdb_doc_insert(im->session.collection, im->batch.data, im->batch.size, NULL);
    if (status == SDB_OK) im->imported += count;
    else if (is_bad_document(status)) done = insert_each(im, count);
    else done = tool_fail_status(im->session.tool, status);
    bytebuf_clear(&im->batch);
    im->count = 0;
    return done;
}

static int add_document(struct importer *im, const sdb_reader_row *row)
{
    const sdb_reader_value *value = row->values;

    if (value->type != SDB_TEXT || !value->size || *value->as.text != '{')
        return flush_batch(im) ? STATUS_FAILED
                               : reject(im, row->line, "a document must be an object");
    bytebuf_add_byte(&im->batch, im->count ? ',' : '[');
    im->documents[im->count].offset = im->batch.size;
    im->documents[im->count].size = value->size;
    im->documents[im->count++].line = row->line;
    bytebuf_add(&im->batch, value->as.text, value->size);
    return im->count == BATCH_DOCUMENTS || im->batch.size > BATCH_BYTES ? flush_batch(im)
                                                                        : STATUS_DONE;
}

static int import_all(struct importer *im, sdb_reader *reader)
{
    sdb_reader_row row;
    sdb_status status;

    while ((status = sdb_reader_next(reader, &row)) == SDB_OK)
        if (add_document(im, &row)) return STATUS_FAILED;
    if (status != SDB_END) return tool_fail_status(im->session.tool, status);
    im->skipped += sdb_reader_skipped(reader);
    return doc_session_commit(&im->session, flush_batch(im));
}

int cmd_doc_import(struct tool *tool, const struct args *args)
{
    const char *name = args_value(args, "collection");
    struct importer im = {.keeps_going = args_has(args, OPTION_KEEP_GOING)};
    struct import_feedback feedback;
    sdb_import_options options;
    sdb_reader *reader;
    sdb_status status;
    int done = check_usage(tool, args, ACCEPT_ENCODING | ACCEPT(KEEP_GOING) | ACCEPT(SKIP));

    if (!done) done = import_options_from_args(tool, args, &feedback, &options);
    if (done) return done;
    feedback.hides_detected = true;
    im.source = args->operand[1].text;
    options.format = SDB_IMPORT_JSON;
    options.flags |= SDB_IMPORT_DOCUMENTS;
    status = sdb_reader_open(import_path(im.source), &options, &reader);
    if (status != SDB_OK) return tool_fail_status(tool, status);
    done = doc_session_open(&im.session, tool, args, name, TOOL_MAKE);
    if (!done) done = import_all(&im, reader);
    progress_end(&feedback.progress);
    sdb_reader_close(reader);
    bytebuf_done(&im.batch);
    if (!done && args_has(args, OPTION_JSON))
        printf("{\"imported\":%" PRIu64 ",\"skipped\":%" PRIu64 "}\n", im.imported, im.skipped);
    else if (!done)
        printf("imported %s document%s into %s%s%s\n", tool_number(im.imported),
               im.imported == 1 ? "" : "s", name, im.skipped ? ", skipped " : "",
               im.skipped ? tool_number(im.skipped) : "");
    return doc_session_close(&im.session, done);
}

/* ---- export ------------------------------------------------------------------------------- */

static int write_documents(struct target *target, sdb_doc_cursor *cursor, bool is_array,
                           uint64_t *count)
{
    int done = is_array ? target_write(target, "[\n", 2) : STATUS_DONE;
    sdb_status status = SDB_OK;
    sdb_slice json;

    for (; !done && (status = sdb_doc_next(cursor, &json)) == SDB_OK; ++*count) {
        if (*count) done = target_write(target, is_array ? ",\n" : "\n", is_array ? 2 : 1);
        if (!done) done = target_write(target, json.data, json.size);
    }
    if (!done && status != SDB_END) return tool_fail_status(target->tool, status);
    if (!done && *count) done = target_write(target, "\n", 1);
    return done || !is_array ? done : target_write(target, "]\n", 2);
}

int cmd_doc_export(struct tool *tool, const struct args *args)
{
    const sdb_doc_options options = {
        .size = sizeof options,
        .flags = args_given(args, "canonical") ? SDB_DOC_CANONICAL : SDB_DOC_EXACT};
    const char *format = args_text(args, OPTION_FORMAT), *path, *dot;
    sdb_doc_cursor *cursor = NULL;
    struct doc_session s;
    struct target target;
    uint64_t count = 0;
    sdb_status status;
    int done = check_usage(tool, args, ACCEPT(FORCE) | ACCEPT(SNAPSHOT));

    if (done) return done;
    path = args->operand[1].text;
    dot = strrchr(path + os_name_offset(path), '.');
    if (!format) format = dot ? dot + 1 : "jsonl";
    if (strcmp(format, "json") != 0 && strcmp(format, "jsonl") != 0 &&
        strcmp(format, "ndjson") != 0)
        return tool_misuse(tool, "a collection is exported as .json or .jsonl; or give --format");
    done = doc_session_open(&s, tool, args, args_value(args, "collection"), TOOL_READ);
    if (!done && (status = sdb_doc_find(s.collection, NULL, &options, &cursor)) != SDB_OK)
        done = tool_fail_status(tool, status);
    if (!done && !(done = target_open(&target, tool, path, args_has(args, OPTION_FORCE))))
        done = target_close(&target,
                            write_documents(&target, cursor, strcmp(format, "json") == 0, &count));
    sdb_doc_cursor_close(cursor);
    if (!done && strcmp(path, "-") != 0 && args_has(args, OPTION_JSON))
        printf("{\"exported\":%" PRIu64 "}\n", count);
    else if (!done && strcmp(path, "-") != 0)
        printf("exported %s document%s to %s\n", tool_number(count), count == 1 ? "" : "s", path);
    return doc_session_close(&s, done);
}
