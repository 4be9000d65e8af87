/* SPDX-License-Identifier: Apache-2.0 */
/* s3_actions.c: the names that policies use for the operations. */
#include <assert.h>

#include "engine/base/ascii.h"
#include "services/objects/s3/s3_policy.h"

static const struct action {
    const char *methods, *subresource;
    bool is_for_object;
    const char *name, *name_for_version;
} actions[] = {
    {"GET HEAD", "", true, "GetObject", "GetObjectVersion"},
    {"PUT", "", true, "PutObject", NULL},
    {"DELETE", "", true, "DeleteObject", "DeleteObjectVersion"},
    {"GET", "attributes", true, "GetObjectAttributes", "GetObjectVersionAttributes"},
    {"GET", "acl", true, "GetObjectAcl", "GetObjectVersionAcl"},
    {"PUT", "acl", true, "PutObjectAcl", "PutObjectVersionAcl"},
    {"GET", "tagging", true, "GetObjectTagging", "GetObjectVersionTagging"},
    {"PUT", "tagging", true, "PutObjectTagging", "PutObjectVersionTagging"},
    {"DELETE", "tagging", true, "DeleteObjectTagging", "DeleteObjectVersionTagging"},
    {"POST", "uploads", true, "PutObject", NULL},
    {"PUT POST", "uploadId", true, "PutObject", NULL},
    {"DELETE", "uploadId", true, "AbortMultipartUpload", NULL},
    {"GET", "uploadId", true, "ListMultipartUploadParts", NULL},
    {"GET HEAD", "", false, "ListBucket", NULL},
    {"DELETE", "", false, "DeleteBucket", NULL},
    {"GET", "versions", false, "ListBucketVersions", NULL},
    {"GET", "uploads", false, "ListBucketMultipartUploads", NULL},
    {"GET", "location", false, "GetBucketLocation", NULL},
    {"GET", "versioning", false, "GetBucketVersioning", NULL},
    {"PUT", "versioning", false, "PutBucketVersioning", NULL},
    {"GET", "acl", false, "GetBucketAcl", NULL},
    {"PUT", "acl", false, "PutBucketAcl", NULL},
    {"GET", "tagging", false, "GetBucketTagging", NULL},
    {"PUT DELETE", "tagging", false, "PutBucketTagging", NULL},
    {"GET", "cors", false, "GetBucketCORS", NULL},
    {"PUT DELETE", "cors", false, "PutBucketCORS", NULL},
    {"GET", "lifecycle", false, "GetLifecycleConfiguration", NULL},
    {"PUT DELETE", "lifecycle", false, "PutLifecycleConfiguration", NULL},
    {"GET", "policy", false, "GetBucketPolicy", NULL},
    {"PUT", "policy", false, "PutBucketPolicy", NULL},
    {"DELETE", "policy", false, "DeleteBucketPolicy", NULL},
    {"GET", "policyStatus", false, "GetBucketPolicyStatus", NULL}};

enum { ACTION_ROWS = sizeof actions / sizeof *actions };

static_assert(2 * ACTION_ROWS <= 64, "a set of actions has two bits for each row");

const char *sdb__s3api_action(const struct s3api_request *r)
{
    const struct s3_operation *op = r->operation;
    const bool is_for_object = op->flags & S3_OBJECT && *r->name.key;
    const struct action *a = actions;

    if (op->flags & S3_FORM) return "PutObject";
    if (op->flags & (S3_SERVICE | S3_NEW_BUCKET | S3_MANY_KEYS)) return NULL;
    while (a->is_for_object != is_for_object || !s3_equals(a->subresource, op->subresource) ||
           !sdb__s3api_is_listed(a->methods, ' ', op->method)) {
        a++;
        assert(a < actions + ACTION_ROWS); /* each operation has an action */
    }
    return a->name_for_version && s3_query(r, "versionId") ? a->name_for_version : a->name;
}

uint64_t sdb__s3api_action_set(const char *pattern)
{
    uint64_t set = 0;

    for (size_t bit = 0; bit < 2 * (size_t)ACTION_ROWS; bit++) {
        const char *name = bit % 2 ? actions[bit / 2].name_for_version : actions[bit / 2].name;

        if (name && sdb__s3api_wildcard_matches(pattern, name, true)) set |= UINT64_C(1) << bit;
    }
    return set;
}

static const char *after_character(const char *text)
{
    do text++;
    while ((*text & 0xc0) == 0x80);
    return text;
}

/* Only the last '*' is retried, so the cost is at most the product of the two lengths. */
bool sdb__s3api_wildcard_matches(const char *pattern, const char *text, bool ignores_case)
{
    const char *after_star = NULL, *retry = NULL;

    while (*text) {
        if (*pattern == '*') {
            after_star = ++pattern;
            retry = text;
        } else if (*pattern == '?') {
            pattern++;
            text = after_character(text);
        } else if (ignores_case ? ascii_to_lower(*pattern) == ascii_to_lower(*text)
                                : *pattern == *text) {
            pattern++;
            text++;
        } else if (after_star) {
            pattern = after_star;
            text = retry = after_character(retry);
        } else {
            return false;
        }
    }
    return !pattern[strspn(pattern, "*")];
}
