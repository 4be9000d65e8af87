/* SPDX-License-Identifier: Apache-2.0 */
/* s3_permissions.c: combines a bucket's policy with the ACLs. Roles and scopes are not here. */
#include "services/objects/s3/s3_policy.h"

/* Fails on a Deny. */
static sdb_status ask_policy(struct s3api_request *r, const struct s3_question *question,
                             bool *out_is_allowed)
{
    enum s3_verdict verdict;

    TRY(sdb__s3api_policy_decide(r, question, &verdict));
    if (verdict == S3_DENIED) return S3_DENY(r, "the bucket policy denies s3:%s", question->action);
    *out_is_allowed = verdict == S3_ALLOWED;
    return SDB_OK;
}

static sdb_status check_bucket_acl(struct s3api_request *r)
{
    const char *acl = "";

    if (r->credential.role) return SDB_OK;
    if (*r->bucket.name && r->operation->flags & (S3_BUCKET_ACL | S3_OBJECT_ACL))
        TRY(sdb__s3api_config_get(r, S3_ACL_CONFIG, &acl));
    if (r->is_write ? s3_equals(acl, "public-read-write") : s3_acl_is_public(acl)) return SDB_OK;
    return S3_DENY(r, S3_NOT_SIGNED);
}

/* An upload that sets an ACL or tags needs those actions too, and the attributes need the data. */
static sdb_status ask_about_operation(struct s3api_request *r, const char *action)
{
    const unsigned flags = r->operation->flags;
    const char *acl = s3_header(r, "x-amz-acl"), *tags = s3_header(r, "x-amz-tagging");
    const char *version = s3_query(r, "versionId"), *needed[3] = {action};
    struct s3_question question = {.name = {.bucket = r->name.bucket, .key = r->name.key}};

    if (flags & S3_SETS_ATTRIBUTES && acl && !s3_equals(acl, "private")) needed[1] = "PutObjectAcl";
    if (flags & S3_SETS_ATTRIBUTES && tags && *tags) needed[2] = "PutObjectTagging";
    if (strstr(action, "Attributes")) needed[1] = version ? "GetObjectVersion" : "GetObject";
    if (strstr(action, "ObjectVersion")) question.name.version = version;
    if (flags & S3_LISTS_PREFIX) {
        question.prefix = s3_query(r, "prefix");
        if (!question.prefix) question.prefix = "";
    }
    r->is_allowed_by_policy = true;
    for (size_t i = 0; i < sizeof needed / sizeof *needed; i++) {
        bool is_allowed = true;

        question.action = needed[i];
        if (needed[i]) TRY(ask_policy(r, &question, &is_allowed));
        r->is_allowed_by_policy &= is_allowed;
    }
    return SDB_OK;
}

/* An admin can always repair a policy. A scoped key could lift a Deny that is meant for it. */
static sdb_status check_policy_access(struct s3api_request *r)
{
    if (!r->credential.role) return S3_DENY(r, "only a signed request can use a bucket's policy");
    if (r->is_write && r->credential.is_scoped)
        return S3_DENY(r, "a scoped access key cannot change a bucket's policy");
    if (r->credential.role == SDB_ROLE_ADMIN) return SDB_OK;
    return ask_about_operation(r, sdb__s3api_action(r));
}

sdb_status sdb__s3api_check_permission(struct s3api_request *r)
{
    const unsigned flags = r->operation->flags;
    const char *action = sdb__s3api_action(r);

    r->is_allowed_by_policy = false;
    if (!*r->bucket.name) return check_bucket_acl(r);
    if (flags & S3_POLICY) return check_policy_access(r);
    if (action) TRY(ask_about_operation(r, action));
    else if (flags & S3_MANY_KEYS)
        TRY(sdb__s3api_policy_may_allow(r, "DeleteObject*", &r->is_allowed_by_policy));
    return r->is_allowed_by_policy || flags & S3_OBJECT_ACL ? SDB_OK : check_bucket_acl(r);
}

sdb_status sdb__s3api_check_delete(struct s3api_request *r)
{
    const struct s3_question question = {
        .action = r->name.version ? "DeleteObjectVersion" : "DeleteObject", .name = r->name};
    bool is_allowed = r->is_allowed_by_policy;

    if (r->operation->flags & S3_MANY_KEYS) TRY(ask_policy(r, &question, &is_allowed));
    if (is_allowed || r->credential.role) return SDB_OK;
    if (r->name.version) return S3_DENY(r, "only a signed request can delete a version");
    return check_bucket_acl(r);
}

/* A client learns that a key is missing only if it may list it. */
static sdb_status check_missing(struct s3api_request *r, const sdb_object_name *name)
{
    const struct s3_question question = {
        "ListBucket", {.bucket = name->bucket, .key = ""}, name->key};
    bool is_allowed = false;

    TRY(ask_policy(r, &question, &is_allowed));
    return is_allowed ? SDB_OK : check_bucket_acl(r);
}

sdb_status sdb__s3api_check_object(struct s3api_request *r, const sdb_object_name *name,
                                   const sdb_object *object)
{
    const struct s3_question source = {.action = name->version ? "GetObjectVersion" : "GetObject",
                                       .name = *name};
    bool is_allowed = r->is_allowed_by_policy;

    if (r->operation->flags & S3_COPY) TRY(ask_policy(r, &source, &is_allowed));
    if (!object || object->is_delete_marker) return check_missing(r, name);
    if (is_allowed || r->credential.role || s3_acl_is_public(object->attributes.acl)) return SDB_OK;
    return S3_DENY(r, S3_NOT_SIGNED);
}
