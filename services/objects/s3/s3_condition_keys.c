/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_condition_keys.c: the facts about a request that a policy can test.
 *
 * A key has a value only where the operation acts on it. Otherwise a client could satisfy a
 * condition by adding a parameter or a header that has no effect.
 */
#include <inttypes.h>

#include "engine/base/ascii.h"
#include "engine/base/clock.h"
#include "engine/net/url.h"
#include "services/objects/s3/s3_policy.h"

enum key_source {
    FROM_ADDRESS, FROM_TLS, FROM_CLOCK, FROM_ACCESS_KEY, FROM_HTTP_HEADER, FROM_WRITE_HEADER,
    FROM_COPY_HEADER, FROM_COPY_SOURCE, FROM_PREFIX, FROM_LISTING, FROM_VERSION,
    FROM_SIGNATURE_VERSION, FROM_AUTH_TYPE, FROM_EXISTING_TAG, FROM_REQUEST_TAG
};

static const struct s3_condition_key {
    const char *name; /* one that ends with '/' is followed by the key of a tag */
    enum s3_value_type type;
    enum key_source source;
    const char *field;
} condition_keys[] = {
    {"aws:SourceIp", S3_ADDRESS, FROM_ADDRESS, NULL},
    {"aws:SecureTransport", S3_FLAG, FROM_TLS, NULL},
    {"aws:CurrentTime", S3_DATE, FROM_CLOCK, NULL},
    {"aws:EpochTime", S3_DATE, FROM_CLOCK, NULL},
    {"aws:userid", S3_TEXT, FROM_ACCESS_KEY, NULL},
    {"aws:Referer", S3_TEXT, FROM_HTTP_HEADER, "referer"},
    {"aws:UserAgent", S3_TEXT, FROM_HTTP_HEADER, "user-agent"},
    {"s3:x-amz-acl", S3_TEXT, FROM_WRITE_HEADER, "x-amz-acl"},
    {"s3:x-amz-storage-class", S3_TEXT, FROM_WRITE_HEADER, "x-amz-storage-class"},
    {"s3:if-match", S3_TEXT, FROM_WRITE_HEADER, "if-match"},
    {"s3:if-none-match", S3_TEXT, FROM_WRITE_HEADER, "if-none-match"},
    {"s3:x-amz-metadata-directive", S3_TEXT, FROM_COPY_HEADER, "x-amz-metadata-directive"},
    {"s3:x-amz-copy-source", S3_TEXT, FROM_COPY_SOURCE, NULL},
    {"s3:prefix", S3_TEXT, FROM_PREFIX, NULL},
    {"s3:delimiter", S3_TEXT, FROM_LISTING, "delimiter"},
    {"s3:max-keys", S3_NUMBER, FROM_LISTING, "max-keys"},
    {"s3:VersionId", S3_TEXT, FROM_VERSION, NULL},
    {"s3:signatureversion", S3_TEXT, FROM_SIGNATURE_VERSION, NULL},
    {"s3:authType", S3_TEXT, FROM_AUTH_TYPE, NULL},
    {"s3:ExistingObjectTag/", S3_TEXT, FROM_EXISTING_TAG, NULL},
    {"s3:RequestObjectTag/", S3_TEXT, FROM_REQUEST_TAG, NULL},
    {0}};

const struct s3_condition_key *sdb__s3api_key_find(const char *name, enum s3_value_type *out_type)
{
    for (const struct s3_condition_key *key = condition_keys; key->name; key++) {
        const size_t size = strlen(key->name);

        if (ascii_ncasecmp(name, key->name, size) != 0) continue;
        if ((key->name[size - 1] == '/') != (name[size] != '\0')) continue;
        *out_type = key->type;
        return key;
    }
    return NULL;
}

/* `tags` is a query string, or NULL. */
static sdb_status find_tag(struct s3api_request *r, const char *tags, const char *wanted,
                           const char **out_value)
{
    for (struct url_parameter item; tags && sdb__url_query_next(&tags, &item);) {
        const char *name;

        TRY(sdb__s3api_decode(r, item.name, item.name_size, true, &name));
        if (s3_equals(name, wanted))
            return sdb__s3api_decode(r, item.value, item.value_size, true, out_value);
    }
    return SDB_OK;
}

/* As in S3, the tags of an object do not decide whether it may be overwritten or deleted. */
static sdb_status existing_tag(struct s3api_request *r, const struct s3_question *question,
                               const char *wanted, const char **out_value)
{
    sdb_object_reader *reader;
    sdb_status status;

    if (!*question->name.key ||
        sdb__s3api_is_listed("PutObject DeleteObject DeleteObjectVersion", ' ', question->action))
        return SDB_OK;
    status = sdb_object_open(r->db, r->txn, &question->name, SDB_OBJECT_HEAD, &reader);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    status = find_tag(r, sdb_object_info(reader)->attributes.tags, wanted, out_value);
    sdb_object_close(reader);
    return status;
}

static sdb_status request_tag(struct s3api_request *r, const char *wanted, const char **out_value)
{
    const char *tags = NULL;

    if (s3_equals(r->operation->body_root, "Tagging")) {
        if (!r->has_document) return SDB_END;
        TRY(sdb__s3api_read_tags(r, xml_child(r->xml, "TagSet"), &tags));
    } else if (r->operation->flags & S3_SETS_ATTRIBUTES) {
        if (!(r->operation->flags & S3_COPY) ||
            s3_equals(s3_header(r, "x-amz-tagging-directive"), "REPLACE"))
            tags = s3_header(r, "x-amz-tagging");
    }
    return find_tag(r, tags, wanted, out_value);
}

/* It is decoded, so that another spelling of the same source cannot evade a Deny. */
static sdb_status copy_source(struct s3api_request *r, const char **out_value)
{
    sdb_object_name source;

    if (!(r->operation->flags & S3_COPY)) return SDB_OK;
    TRY(sdb__s3api_parse_copy_source(r, &source));
    *out_value = S3_FORMAT(r, "%s/%s", source.bucket, source.key);
    return SDB_OK;
}

static const char *client_host(struct s3api_request *r)
{
    char text[NET_ADDRESS_TEXT_MAX];
    const char *host = sdb__address_format(&r->client, text) + r->client.is_v6;

    return S3_FORMAT(r, "%.*s", (int)strcspn(host, r->client.is_v6 ? "]" : ":"), host);
}

static const char *plain_value(struct s3api_request *r, const struct s3_condition_key *key,
                               const struct s3_question *question)
{
    const struct s3_signature *s = &r->signature;
    const unsigned flags = r->operation->flags;

    switch (key->source) {
    case FROM_ADDRESS: return client_host(r);
    case FROM_TLS: return r->is_client_secure ? "true" : "false";
    case FROM_CLOCK: return S3_FORMAT(r, "%" PRIu64, sdb__clock_unix_ms() / 1000);
    case FROM_ACCESS_KEY:
        return r->credential.token_id ? S3_FORMAT(r, "%016" PRIx64, r->credential.token_id)
                                      : "anonymous";
    case FROM_HTTP_HEADER: return http_request_header(r->http, key->field);
    case FROM_WRITE_HEADER: return r->is_write ? s3_header(r, key->field) : NULL;
    case FROM_COPY_HEADER: return flags & S3_COPY ? s3_header(r, key->field) : NULL;
    case FROM_PREFIX: return question->prefix;
    case FROM_LISTING: return flags & S3_LISTS_PREFIX ? s3_query(r, key->field) : NULL;
    case FROM_VERSION: return question->name.version;
    case FROM_SIGNATURE_VERSION: return !s->access_key ? NULL : s->is_v2 ? "AWS" : S3_V4_ALGORITHM;
    case FROM_AUTH_TYPE:
        if (!s->access_key) return NULL;
        return flags & S3_FORM ? "POST" : s->is_presigned ? "REST-QUERY-STRING" : "REST-HEADER";
    default: return NULL;
    }
}

sdb_status sdb__s3api_key_value(struct s3api_request *r, const struct s3_condition_key *key,
                                const char *name, const struct s3_question *question,
                                const char **out_value)
{
    const char *tag = name + strlen(key->name);

    *out_value = NULL;
    if (key->source == FROM_EXISTING_TAG) return existing_tag(r, question, tag, out_value);
    if (key->source == FROM_REQUEST_TAG) return request_tag(r, tag, out_value);
    if (key->source == FROM_COPY_SOURCE) return copy_source(r, out_value);
    if (key->source == FROM_ADDRESS && !r->client.port)
        return S3_DENY(r, "the bucket policy tests aws:SourceIp, but the node that forwarded the "
                          "request did not report it; upgrade that node");
    *out_value = plain_value(r, key, question);
    return SDB_OK;
}
