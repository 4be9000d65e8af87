/* SPDX-License-Identifier: Apache-2.0 */
/* s3_reply.c: sends what an operation has produced, or an error document. */
#include <inttypes.h>
#include <stdio.h>

#include "engine/text/ascii_text.h"
#include "services/core/api.h"
#include "services/core/leadership.h"
#include "services/core/log.h"
#include "services/objects/s3/s3_api.h"

void sdb__s3api_add_header(struct s3api_request *r, const char *name, const char *value)
{
    sdb__write_bytes(&r->reply_headers, name, strlen(name) + 1);
    sdb__write_bytes(&r->reply_headers, value, strlen(value) + 1);
    r->is_out_of_memory |= r->reply_headers.failed;
}

void sdb__s3api_add_version(struct s3api_request *r, const char *version)
{
    if (r->bucket.versioning && *version) sdb__s3api_add_header(r, "x-amz-version-id", version);
}

void sdb__s3api_add_checksum(struct s3api_request *r, struct text_writer *xml, const char *checksum,
                             bool with_type)
{
    const char *value = checksum ? strchr(checksum, ':') : NULL, *type;
    const enum s3_algorithm algorithm = value ? sdb__s3api_algorithm_find(checksum) : 0;

    if (!algorithm) return;
    type = strchr(++value, '-') ? "COMPOSITE" : "FULL_OBJECT";
    if (xml) {
        sdb__s3api_xml_string(xml, sdb__s3api_algorithms[algorithm].element, value);
        if (with_type) sdb__s3api_xml_string(xml, "ChecksumType", type);
    } else {
        sdb__s3api_add_header(r, sdb__s3api_algorithms[algorithm].header, value);
        if (with_type) sdb__s3api_add_header(r, "x-amz-checksum-type", type);
    }
}

/* For a failure of the store or the server. Clients retry a 500 or 503. */
static void classify(struct s3api_request *r, sdb_status status)
{
    static const struct {
        sdb_status status;
        int http_status;
        const char *code;
    } known[] = {{SDB_NOTFOUND, 404, "NoSuchKey"},      {SDB_CONSTRAINT, 412, "PreconditionFailed"},
                 {SDB_INVALID, 400, "InvalidArgument"}, {SDB_LIMIT, 400, "InvalidRequest"},
                 {SDB_READONLY, 403, "AccessDenied"},   {SDB_BUSY, 503, "ServiceUnavailable"},
                 {SDB_CONFLICT, 503, "SlowDown"},       {SDB_NOMEM, 503, "SlowDown"},
                 {SDB_FULL, 507, "InsufficientStorage"}};

    if (status == SDB_READONLY && sdb__server_forwards(r->service->server)) status = SDB_BUSY;
    r->reply_headers.buffer.size = 0;
    r->http_status = 500;
    r->error_code = "InternalError";
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        if (known[i].status != status) continue;
        r->http_status = known[i].http_status;
        r->error_code = known[i].code;
    }
    if (r->http_status >= 500)
        SERVER_LOG(r->service->server, LEVEL_ERROR, "an S3 request failed",
                   LOG_TEXT("path", r->http->path), LOG_TEXT("error", sdb_errmsg()));
}

static void write_error(struct s3api_request *r, sdb_status status, const char *request_id)
{
    char text[512];

    ascii_copy_printable(text, sizeof text, status == SDB_NOMEM ? "out of memory" : sdb_errmsg());
    if (status != SDB_INVALID || !r->error_code) classify(r, status);
    writer_done(&r->out);
    write_text(&r->out, XML_DECLARATION "<Error>");
    sdb__s3api_xml_string(&r->out, "Code", r->error_code);
    sdb__s3api_xml_string(&r->out, "Message", text);
    ascii_copy_printable(text, sizeof text, r->http->path);
    sdb__s3api_xml_string(&r->out, "Resource", text);
    sdb__s3api_xml_string(&r->out, "RequestId", request_id);
    write_text(&r->out, "</Error>");
}

void sdb__s3api_reply(struct s3api_request *r, sdb_status status)
{
    const struct buffer *headers = &r->reply_headers.buffer, *body = &r->out.buffer;
    char request_id[17];

    (void)snprintf(request_id, sizeof request_id, "%016" PRIX64, r->id);
    if (r->is_out_of_memory) status = SDB_NOMEM;
    if (status != SDB_OK) write_error(r, status, request_id);
    if (!r->http_status) r->http_status = s3_equals(r->http->method, "DELETE") ? 204 : 200;
    (void)sdb__http_add_header(r->http, "x-amz-request-id", request_id);
    for (size_t at = 0; at < headers->size;) {
        const char *name = (const char *)headers->data + at, *value = name + strlen(name) + 1;

        (void)sdb__http_add_header(r->http, name, value);
        at += strlen(name) + strlen(value) + 2;
    }
    if (r->upload) sdb__upload_free(r->upload);
    else sdb_object_writer_close(r->writer);
    if (status == SDB_OK && r->content_type) {
        sdb__objects_send(r->service->server, r->http, r->http_status, r->content_type, r->reader,
                          r->offset, r->length);
        return;
    }
    sdb_object_close(r->reader);
    sdb__http_reply(r->http, r->http_status,
                    !body->size          ? NULL
                    : *body->data == '<' ? "application/xml"
                                         : "application/json",
                    body->data, body->size);
}
