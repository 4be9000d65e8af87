/* SPDX-License-Identifier: Apache-2.0 */
/* s3_form.c: treats the fields of a form as the headers of a PUT, and writes the form's reply. */
#include "services/objects/s3/s3_form.h"

#include <inttypes.h>

#include "engine/base/clock.h"
#include "engine/net/http_parser.h"

#define FILENAME_VARIABLE "${filename}"

static sdb_status malformed_form(struct s3api_request *r, sdb_status status)
{
    if (status == SDB_OK) return SDB_OK;
    return S3_FAIL(r, 400,
                   status == SDB_LIMIT ? "MaxPostPreDataLengthExceededError"
                                       : "MalformedPOSTRequest",
                   "%s", S3_FORMAT(r, "%s", sdb_errmsg()));
}

static sdb_status start_form(struct s3api_request *r)
{
    r->form = sdb__arena_alloc(&r->arena, sizeof *r->form);
    if (!r->form) return SDB_NOMEM;
    return malformed_form(r, sdb__form_init(r->form, s3_header(r, "content-type")));
}

sdb_status sdb__s3api_form_next(struct s3api_request *r, sdb_slice *input, sdb_slice *out_content)
{
    TRY(malformed_form(r, sdb__form_next(r->form, input, out_content)));
    return out_content->size ? sdb__s3api_payload_count(r, out_content->size) : SDB_OK;
}

/* Some browsers send the whole path of the file. */
static sdb_status read_form_key(struct s3api_request *r)
{
    const char *key = form_field(r->form, "key"), *filename = r->form->filename, *variable;
    struct text_writer out = {
        .arena = &r->arena, .has_max_size = true, .max_size = SDB_OBJECT_KEY_MAX + 1};

    if (!key) return S3_BAD_ARGUMENT(r, "the form needs the field key before its file");
    for (const char *at = filename; *at; at++)
        if (*at == '/' || *at == '\\') filename = at + 1;
    while ((variable = strstr(key, FILENAME_VARIABLE)) != NULL && !out.failed) {
        sdb__write_bytes(&out, key, (size_t)(variable - key));
        write_text(&out, filename);
        key = variable + strlen(FILENAME_VARIABLE);
    }
    sdb__write_bytes(&out, key, strlen(key) + 1);
    if (out.is_too_long)
        return S3_FAIL(r, 400, "KeyTooLongError", "a key has at most %d bytes", SDB_OBJECT_KEY_MAX);
    if (out.failed) return SDB_NOMEM;
    r->name.key = (const char *)out.buffer.data;
    return *r->name.key ? SDB_OK : S3_BAD_ARGUMENT(r, "the form's key is empty");
}

static sdb_status read_form_tags(struct s3api_request *r, const char *xml, const char **out_tags)
{
    struct xml_node *root;
    const sdb_status status = sdb__s3api_xml_parse(&r->arena, (sdb_slice){xml, strlen(xml)}, &root);

    if (status == SDB_INVALID) return S3_BAD_XML(r, "the field tagging is not XML");
    TRY(status);
    TRY(sdb__s3api_check_children(r, xml_child(root, "TagSet"), "", "Tag"));
    return sdb__s3api_read_tags(r, xml_child(root, "TagSet"), out_tags);
}

/* The headers and parameters of the request itself are not signed, and so are dropped. */
sdb_status sdb__s3api_form_read_fields(struct s3api_request *r)
{
    const struct form_parser *form = r->form;

    TRY(read_form_key(r));
    r->headers = sdb__arena_alloc(&r->arena, (form->field_count + 1) * sizeof *r->headers);
    if (!r->headers) return SDB_NOMEM;
    r->header_count = r->query_count = r->query_header_count = 0;
    for (size_t i = 0; i < form->field_count; i++) {
        struct http_header field = form->fields[i];

        if (sdb__s3api_is_listed("x-amz-content-sha256 x-amz-copy-source x-amz-trailer", ' ',
                                 field.name))
            return S3_BAD_ARGUMENT(r, "a form cannot have the field %s", field.name);
        if (s3_equals(field.name, "acl")) {
            field.name = "x-amz-acl";
        } else if (s3_equals(field.name, "tagging")) {
            field.name = "x-amz-tagging";
            TRY(read_form_tags(r, field.value, &field.value));
        }
        r->headers[r->header_count++] = field;
    }
    return sdb__s3api_check_headers(r);
}

static const char *redirect_of(const struct s3api_request *r)
{
    const char *url = form_field(r->form, "success_action_redirect");

    if (!url) url = form_field(r->form, "redirect");
    return url && *url ? url : NULL;
}

sdb_status sdb__s3api_form_prepare(struct s3api_request *r)
{
    const char *url = redirect_of(r);

    if (url && (!sdb__http_is_field_value(url) ||
                (!s3_after(url, "http://") && !s3_after(url, "https://"))))
        return S3_BAD_ARGUMENT(r, "success_action_redirect must be an http or https URL");
    TRY(sdb__s3api_payload_init(r));
    TRY(sdb__s3api_form_check_policy(r, sdb__clock_unix_ms()));
    TRY(sdb__s3api_read_conditions(r));
    return sdb__s3api_read_attributes(r);
}

sdb_status sdb__s3api_form_end(struct s3api_request *r)
{
    if (r->form->state != FORM_EPILOGUE)
        return S3_FAIL(r, 400, "MalformedPOSTRequest", "the form ends before its last boundary");
    if (!r->form->filename) return S3_BAD_ARGUMENT(r, "the form has no field named file");
    if (r->payload.size >= r->payload.min_size) return SDB_OK;
    return S3_FAIL(r, 400, "EntityTooSmall", "the file must have at least %" PRIu64 " bytes",
                   r->payload.min_size);
}

static void redirect_form(struct s3api_request *r, const char *url, const char *etag)
{
    const int size = (int)strcspn(url, "#");

    r->http_status = 303;
    sdb__s3api_add_header(
        r, "Location",
        S3_FORMAT(r, "%.*s%cbucket=%s&key=%s&etag=%%22%s%%22%s", size, url,
                  memchr(url, '?', (size_t)size) ? '&' : '?', r->name.bucket,
                  s3_checked(r, sdb__s3_encode(&r->arena, r->name.key, false)), etag, url + size));
}

static sdb_status post_object(struct s3api_request *r)
{
    const char *status = form_field(r->form, "success_action_status"), *location;
    sdb_object_result result;

    TRY(sdb__s3api_commit_object(r, &result));
    if (redirect_of(r)) {
        redirect_form(r, redirect_of(r), result.etag);
        return SDB_OK;
    }
    location = S3_FORMAT(r, "%s://%s%s%s/%s", r->is_client_secure ? "https" : "http", r->http->host,
                         r->is_virtual_host ? "" : "/", r->is_virtual_host ? "" : r->name.bucket,
                         s3_checked(r, sdb__s3_encode(&r->arena, r->name.key, true)));
    sdb__s3api_add_header(r, "Location", location);
    r->http_status = s3_equals(status, "200") ? 200 : s3_equals(status, "201") ? 201 : 204;
    if (r->http_status != 201) return SDB_OK;
    write_text(&r->out, XML_DECLARATION "<PostResponse>");
    sdb__s3api_xml_string(&r->out, "Location", location);
    sdb__s3api_xml_string(&r->out, "Bucket", r->name.bucket);
    sdb__s3api_xml_string(&r->out, "Key", r->name.key);
    xml_write_etag(&r->out, result.etag);
    write_text(&r->out, "</PostResponse>");
    return SDB_OK;
}

const struct s3_operation sdb__s3api_form_operations[] = {
    {"POST", "", S3_BUCKET | S3_BUCKET_ACL | S3_FORM | S3_SETS_ATTRIBUTES | S3_BATCHED,
     .prepare = start_form, .run = post_object},
    {0}};
