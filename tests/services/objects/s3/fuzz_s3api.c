/* SPDX-License-Identifier: Apache-2.0 */
/*
 * fuzz_s3api.c: takes an HTTP request through the S3 parsers and its operation, without a socket.
 *
 * The database has the bucket "box" with the object "a" and an upload, whose id replaces that in
 * the request. The transaction is aborted. A new policy is also evaluated.
 */
#include <stdlib.h>

#include "engine/net/http_parser.h"
#include "engine/text/base64.h"
#include "services/objects/s3/s3_form.h"
#include "services/objects/s3/s3_policy.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static sdb_server server = {.allocator = &sdb__mem_default};
static struct s3_service service = {.server = &server, .region = "r", .domain = "localhost",
                                    .max_put_size = SDB_OBJECT_INLINE_MAX};
static sdb_object_result upload;

static void set_up(void)
{
    const sdb_object_name name = {.bucket = "box", .key = "a", .version = upload.version};
    sdb_object_writer *part = NULL;

    link_init(&service.requests);
    if (sdb_open(":memory:", NULL, &server.db) ||
        sdb_bucket_create(server.db, NULL, name.bucket, SDB_STORAGE_DEFAULT) ||
        sdb_object_put(server.db, NULL, &name, (sdb_slice){"123456789", 9}, NULL, NULL) ||
        sdb_multipart_begin(server.db, NULL, &name, NULL, &upload) ||
        sdb_object_writer_open(server.db, SDB_STORAGE_DEFAULT, &part) ||
        sdb_multipart_put(part, NULL, &name, 1, "crc32:AAAAAA==", NULL))
        abort();
    sdb_object_writer_close(part);
}

/* In small pieces, so that lines and chunks are split. */
static sdb_status receive(struct s3api_request *r)
{
    const size_t size = r->http->body_size, step = 1 + size % 13;
    uint8_t md5[16];

    TRY(sdb_object_writer_open(r->db, SDB_STORAGE_DEFAULT, &r->writer));
    for (size_t at = 0; at < size; at += step) {
        sdb_slice input = {r->http->body + at, size - at < step ? size - at : step}, data;

        while (input.size) {
            TRY(sdb__s3api_payload_next(r, &input, &data));
            sdb__s3api_payload_observe(r, data.data, data.size);
            TRY(sdb_object_write(r->writer, data.data, data.size));
        }
    }
    TRY(sdb_object_writer_finish(r->writer, md5));
    return sdb__s3api_payload_verify(r, md5);
}

/* Parses the form in pieces of `step` bytes, and returns a hash of its file. */
static sdb_status hash_form(struct s3api_request *r, size_t step, uint64_t *out_hash)
{
    const size_t size = r->http->body_size;

    *out_hash = r->payload.size = 0;
    r->payload.max_size = UINT64_MAX;
    TRY(r->operation->prepare(r));
    for (size_t at = 0; at < size; at += step) {
        sdb_slice input = {r->http->body + at, size - at < step ? size - at : step}, data;

        while (input.size) {
            TRY(sdb__s3api_form_next(r, &input, &data));
            for (size_t i = 0; i < data.size; i++)
                *out_hash = *out_hash * 31 + 1 + ((const uint8_t *)data.data)[i];
        }
    }
    return sdb__s3api_form_end(r);
}

/* A policy may be plain JSON here, because mutations rarely survive base64. */
static sdb_status run_form(struct s3api_request *r)
{
    uint64_t whole, split;
    const sdb_status status = hash_form(r, r->http->body_size, &whole);

    if (hash_form(r, 1 + r->http->body_size % 13, &split) != status) abort();
    TRY(status);
    if (whole != split) abort();
    for (size_t i = 0; i < r->form->field_count; i++) {
        struct http_header *field = &r->form->fields[i];
        char *encoded = sdb__arena_alloc(&r->arena, BASE64_LENGTH(strlen(field->value)) + 1);

        if (!encoded || !s3_equals(field->name, "policy") || *field->value != '{') continue;
        sdb__base64_write(field->value, strlen(field->value), encoded);
        field->value = encoded;
    }
    TRY(sdb__s3api_form_read_fields(r));
    TRY(sdb__s3api_form_parse_signature(r));
    if (r->signature.access_key && sdb__s3api_form_verify_signature(r, "unknown") == SDB_OK)
        abort();
    TRY(sdb__s3api_form_prepare(r));
    TRY(sdb_object_writer_open(r->db, SDB_STORAGE_DEFAULT, &r->writer));
    return r->operation->run(r);
}

static sdb_status evaluate_policy(struct s3api_request *r)
{
    const struct s3_question question = {"GetObject", {.bucket = r->name.bucket, .key = "a"}, "a"};
    enum s3_verdict verdict;

    return sdb__s3api_policy_decide(r, &question, &verdict);
}

static sdb_status run(struct s3api_request *r)
{
    TRY(sdb__s3api_parse_target(r));
    TRY(sdb__s3api_parse_signature(r));
    if (r->signature.access_key &&
        sdb__s3api_verify_signature(r, "unknown", r->signature.time_ms) == SDB_OK)
        abort();
    for (size_t i = 0; i < r->query_count; i++)
        if (s3_equals(r->query[i].name, "uploadId")) r->query[i].value = upload.version;
    TRY(sdb__s3api_find_operation(r));
    if (r->operation->flags & S3_NEW_BUCKET) return SDB_OK; /* it needs the server's settings */
    if (*r->name.bucket) TRY(sdb_bucket_get(r->db, r->txn, r->name.bucket, &r->bucket));
    if (r->operation->flags & S3_FORM) return run_form(r);
    TRY(sdb__s3api_check_permission(r));
    TRY(sdb__s3api_payload_init(r));
    if (r->operation->prepare) TRY(r->operation->prepare(r));
    if (r->length && r->offset + r->length > sdb_object_info(r->reader)->size) abort();
    TRY(receive(r));
    TRY(sdb__s3api_parse_body(r));
    if (r->operation->run) TRY(r->operation->run(r));
    return r->operation->flags & S3_POLICY ? evaluate_policy(r) : SDB_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct http_limits limits = {HTTP_DEFAULT_MAX_TARGET, HTTP_DEFAULT_MAX_HEAD};
    struct http_header headers[HTTP_MAX_HEADERS];
    struct http_request http = {.headers = headers, .peer = {{10, 0, 0, 1}, .port = 1}};
    struct s3api_request *r;
    struct http_head head;
    size_t examined = 0;
    char *copy;

    if (size > SDB_OBJECT_INLINE_MAX ||
        sdb__http_parse_request(data, size, &limits, &examined, &head) != HTTP_COMPLETE ||
        data[head.target.at] != '/')
        return 0;
    if (!server.db) set_up();
    copy = calloc(1, size + 1);
    if (!copy) abort();
    memcpy(copy, data, size);
    sdb__http_index_headers(&head, copy, headers);
    copy[head.method.size] = copy[head.target.at + head.target.size] = '\0';
    http.method = copy;
    http.path = copy + head.target.at;
    http.path_size = strcspn(http.path, "?");
    http.query = http.path + http.path_size + (http.path_size < head.target.size);
    http.host = head.host_field < 0 ? "" : headers[head.host_field].value;
    http.header_count = head.field_count;
    http.body = copy + head.size;
    http.content_length = http.body_size = size - head.size;
    r = sdb__s3api_request_new(&service, &http);
    if (!r || sdb_txn_begin(server.db, SDB_TXN_WRITE, &r->txn) != SDB_OK) abort();
    r->credential.role = SDB_ROLE_WRITE;
    (void)run(r);
    sdb_txn_abort(r->txn);
    sdb_object_close(r->reader);
    sdb_object_writer_close(r->writer);
    sdb__s3api_request_free(r);
    free(copy);
    return 0;
}
