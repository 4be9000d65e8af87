/* SPDX-License-Identifier: Apache-2.0 */
/* s3_target.c: parses what a request names, and selects its operation. */
#include <inttypes.h>

#include "engine/base/ascii.h"
#include "engine/net/url.h"
#include "engine/text/ascii_text.h"
#include "engine/text/utf8.h"
#include "engine/net/http_parser.h"
#include "services/objects/s3/s3_api.h"

bool sdb__s3api_is_listed(const char *list, char separator, const char *name)
{
    const size_t size = strlen(name);

    for (const char *end;; list = end + 1) {
        end = strchr(list, separator);
        if (!end) return strcmp(list, name) == 0;
        if ((size_t)(end - list) == size && memcmp(list, name, size) == 0) return true;
    }
}

sdb_status sdb__s3api_number(struct s3api_request *r, const char *name, const char *text,
                             uint64_t min, uint64_t max, uint64_t *out_number)
{
    if (!text || (ascii_read_number(&text, out_number) && !*text && *out_number >= min &&
                  *out_number <= max))
        return SDB_OK;
    return S3_BAD_ARGUMENT(r, "%s must be an integer from %" PRIu64 " to %" PRIu64, name, min, max);
}

sdb_status sdb__s3api_decode(struct s3api_request *r, const char *text, size_t size, bool is_form,
                             const char **out_text)
{
    char *decoded = sdb__arena_alloc(&r->arena, size + 1);

    if (!decoded) return SDB_NOMEM;
    if (sdb__url_decode(text, size, is_form, decoded, &size) != SDB_OK ||
        strlen(decoded) != size || !utf8_is_valid(decoded, size))
        return S3_FAIL(r, 400, "InvalidURI", "names must be percent-encoded UTF-8 without NUL");
    *out_text = decoded;
    return SDB_OK;
}

/* ---- the path and the query --------------------------------------------------------------- */

static void split_path(struct s3api_request *r, const char *path, sdb_object_name *name)
{
    size_t size;

    path += *path == '/';
    size = strcspn(path, "/");
    name->bucket = S3_FORMAT(r, "%.*s", (int)size, path);
    name->key = path + size + (path[size] == '/');
}

static void parse_virtual_host(struct s3api_request *r)
{
    const char *host = r->http->host, *domain = r->service->domain;
    const size_t size = strcspn(host, ":"), suffix = strlen(domain) + 1;

    r->is_virtual_host = *domain && size > suffix && host[size - suffix] == '.' &&
                         ascii_ncasecmp(host + size - suffix + 1, domain, suffix - 1) == 0;
    if (!r->is_virtual_host) return;
    r->name.bucket = S3_FORMAT(r, "%.*s", (int)(size - suffix), host);
    r->name.key = r->path + 1;
}

/* Presigners move headers into the query. Signature Version 2 covers fewer of them. */
static bool is_moved_header(const struct s3api_request *r, const char *name)
{
    if (ascii_ncasecmp(name, "x-amz-", 6) == 0) return true;
    if (s3_query(r, "AWSAccessKeyId"))
        return sdb__http_has_token("content-md5, content-type", name);
    return r->is_write && s3_query(r, "X-Amz-Signature") &&
           sdb__http_has_token("cache-control, content-disposition, content-encoding, "
                               "content-language, content-md5, content-type", name);
}

static sdb_status merge_headers(struct s3api_request *r)
{
    const struct http_request *http = r->http;

    r->headers = sdb__arena_alloc(&r->arena,
                                  (http->header_count + r->query_count + 1) * sizeof *r->headers);
    if (!r->headers) return SDB_NOMEM;
    for (size_t i = 0; i < r->query_count; i++) {
        char *name;

        if (!is_moved_header(r, r->query[i].name)) continue;
        name = sdb__s3_format(&r->arena, "%s", r->query[i].name);
        if (!name) return SDB_NOMEM;
        for (char *at = name; *at; at++) *at = (char)ascii_to_lower(*at);
        if (!s3_after(name, "x-amz-") && !sdb__http_is_field_value(r->query[i].value))
            return S3_BAD_ARGUMENT(r, "the parameter %s has a control character", name);
        r->headers[r->header_count++] = (struct http_header){name, r->query[i].value};
    }
    r->query_header_count = r->header_count;
    for (size_t i = 0; i < http->header_count; i++)
        r->headers[r->header_count++] = http->headers[i];
    return SDB_OK;
}

sdb_status sdb__s3api_parse_target(struct s3api_request *r)
{
    const char *cursor = r->http->query;
    struct url_parameter p;

    TRY(sdb__s3api_decode(r, r->http->path, r->http->path_size, false, &r->path));
    parse_virtual_host(r);
    if (!r->is_virtual_host) split_path(r, r->path, &r->name);
    if (strlen(r->name.key) > SDB_OBJECT_KEY_MAX)
        return S3_FAIL(r, 400, "KeyTooLongError", "a key has at most %d bytes", SDB_OBJECT_KEY_MAX);
    for (; sdb__url_query_next(&cursor, &p); r->query_count++) {
        if (r->query_count == SIGV4_PAIRS_MAX)
            return S3_BAD_ARGUMENT(r, "a request has at most %d parameters", SIGV4_PAIRS_MAX);
        TRY(sdb__s3api_decode(r, p.name, p.name_size, true, &r->query[r->query_count].name));
        TRY(sdb__s3api_decode(r, p.value, p.value_size, true, &r->query[r->query_count].value));
    }
    r->name.version = s3_query(r, "versionId");
    if (s3_equals(r->name.version, "")) return S3_BAD_ARGUMENT(r, "versionId is empty");
    return merge_headers(r);
}

sdb_status sdb__s3api_parse_copy_source(struct s3api_request *r, sdb_object_name *out_name)
{
    const char *text = s3_header(r, "x-amz-copy-source"), *path;
    const size_t size = strcspn(text, "?");

    *out_name = (sdb_object_name){.version = s3_after(text + size, "?versionId=")};
    TRY(sdb__s3api_decode(r, text, size, false, &path));
    split_path(r, path, out_name);
    if (!*out_name->key || (text[size] && !out_name->version))
        return S3_BAD_ARGUMENT(r, "x-amz-copy-source must be BUCKET/KEY[?versionId=ID]");
    return sdb__s3api_check_scope(r, out_name, false);
}

/* ---- the operation ------------------------------------------------------------------------ */

/* An unknown parameter counts, so that PUT ?retention does not overwrite the object. */
static bool is_subresource(const struct s3api_request *r, const char *name)
{
    if (*r->name.key && !r->is_write) /* links to objects often have parameters of their own */
        return sdb__s3api_is_listed("acl attributes legal-hold retention tagging torrent uploadId",
                                    ' ', name);
    if (ascii_ncasecmp(name, "x-", 2) == 0 || is_moved_header(r, name) ||
        sdb__s3api_is_listed("AWSAccessKeyId Expires Signature", ' ', name))
        return false;
    if (r->is_write)
        return !*r->name.key || !sdb__s3api_is_listed("partNumber versionId", ' ', name);
    if (sdb__s3api_is_listed("bucket key etag", ' ', name)) return false; /* a form's redirect */
    return !sdb__s3api_is_listed("bucket-region continuation-token delimiter encoding-type "
                                 "fetch-owner key-marker list-type marker max-buckets max-keys "
                                 "max-uploads prefix start-after upload-id-marker "
                                 "version-id-marker", ' ', name);
}

/* To ignore one of these would break a promise to the client. */
sdb_status sdb__s3api_check_headers(struct s3api_request *r)
{
    static const char *const unsupported[] = {
        "server-side-encryption", "copy-source-server-side-encryption", "object-lock-", "grant-",
        "bucket-object-lock-",    "write-offset-bytes",                 "if-match-",    "mfa"};

    for (size_t i = 0; i < r->header_count; i++) {
        const char *name = s3_after(r->headers[i].name, "x-amz-");

        if (s3_equals(name, "expected-bucket-owner") ||
            s3_equals(name, "source-expected-bucket-owner")) {
            if (!s3_equals(r->headers[i].value, "sdb"))
                return S3_DENY(r, "x-amz-%s differs from the owner of all buckets, sdb", name);
        }
        for (size_t k = 0; name && k < sizeof unsupported / sizeof *unsupported; k++)
            if (s3_after(name, unsupported[k]) && ascii_casecmp(r->headers[i].value, "false") != 0)
                return S3_UNSUPPORTED(r, "the header x-amz-%s is not supported", name);
    }
    return SDB_OK;
}

sdb_status sdb__s3api_find_operation(struct s3api_request *r)
{
    static const struct s3_operation *const lists[] = {
        sdb__s3api_object_operations,    sdb__s3api_multipart_operations,
        sdb__s3api_listing_operations,   sdb__s3api_bucket_operations,
        sdb__s3api_attribute_operations, sdb__s3api_cors_operations,
        sdb__s3api_lifecycle_operations, sdb__s3api_policy_operations,
        sdb__s3api_form_operations,      NULL};
    const unsigned level = *r->name.key ? S3_OBJECT : *r->name.bucket ? S3_BUCKET : S3_SERVICE;
    const char *method = r->http->method, *subresource = "";
    const bool is_copy = s3_equals(method, "PUT") && s3_header(r, "x-amz-copy-source");

    TRY(sdb__s3api_check_headers(r));
    for (size_t i = 0; i < r->query_count; i++) {
        if (!is_subresource(r, r->query[i].name)) continue;
        if (*subresource)
            return S3_UNSUPPORTED(r, "?%s&%s is not supported", subresource, r->query[i].name);
        subresource = r->query[i].name;
    }
    for (size_t i = 0; lists[i]; i++) {
        for (const struct s3_operation *op = lists[i]; op->method; op++) {
            if (!(op->flags & level) || is_copy != !!(op->flags & S3_COPY) ||
                !s3_equals(op->method, method) || !s3_equals(op->subresource, subresource))
                continue;
            r->operation = op;
            return SDB_OK;
        }
    }
    if (*subresource) return S3_UNSUPPORTED(r, "%s ?%s is not supported", method, subresource);
    return S3_FAIL(r, 405, "MethodNotAllowed", "%s is not allowed on this resource", method);
}

/* ---- the document ------------------------------------------------------------------------- */

sdb_status sdb__s3api_parse_body(struct s3api_request *r)
{
    const sdb_slice body = {r->http->body, r->http->body_size};
    sdb_status status;

    if (!body.size || !r->operation->body_root) return SDB_OK;
    if (strlen(body.data) != body.size) return S3_BAD_XML(r, "the XML must be in UTF-8");
    status = sdb__s3api_xml_parse(&r->arena, body, &r->xml);
    if (status == SDB_INVALID)
        return S3_BAD_XML(r, "invalid XML: %s", S3_FORMAT(r, "%s", sdb_errmsg()));
    if (status != SDB_OK || s3_equals(r->xml->name, r->operation->body_root)) return status;
    return S3_BAD_XML(r, "the root element must be %s", r->operation->body_root);
}

sdb_status sdb__s3api_check_children(struct s3api_request *r, const struct xml_node *node,
                                     const char *single, const char *repeated)
{
    if (!node) return S3_BAD_XML(r, "the XML document or a required element is missing");
    if (node->text[strspn(node->text, " \t\r\n")])
        return S3_BAD_XML(r, "%s must contain elements, not text", node->name);
    for (const struct xml_node *child = node->first; child; child = child->next)
        if (!sdb__s3api_is_listed(repeated, ' ', child->name) &&
            (!sdb__s3api_is_listed(single, ' ', child->name) || xml_next(child)))
            return S3_BAD_XML(r, "%s is unknown or repeated in %s", child->name, node->name);
    return SDB_OK;
}
