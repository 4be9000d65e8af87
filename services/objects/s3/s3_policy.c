/* SPDX-License-Identifier: Apache-2.0 */
/* s3_policy.c: stores the policy of a bucket as the client's JSON, and evaluates it. */
#include "services/objects/s3/s3_policy.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/mutant.h"

/* A request parses a policy once, although it may ask about 1,000 keys. */
struct s3_parsed_policy {
    struct s3_parsed_policy *next;
    const char *bucket, *text;
    struct s3_statement *first;
};

static sdb_status load_policy(struct s3api_request *r, const char *bucket,
                              const struct s3_statement **out_first)
{
    struct s3_parsed_policy *parsed;
    sdb_status status;
    sdb_slice text;

    *out_first = NULL;
    status = sdb_bucket_config_get(r->db, r->txn, bucket, S3_POLICY_CONFIG, &text);
    if (status != SDB_OK || !text.size) return status == SDB_NOTFOUND ? SDB_OK : status;
    for (parsed = r->policies; parsed; parsed = parsed->next)
        if (s3_equals(parsed->bucket, bucket) && strlen(parsed->text) == text.size &&
            memcmp(parsed->text, text.data, text.size) == 0)
            break;
    if (!parsed) {
        parsed = sdb__arena_alloc(&r->arena, sizeof *parsed);
        if (!parsed) return SDB_NOMEM;
        status = sdb__s3api_policy_parse(r, bucket, text, &parsed->first);
        if (status == SDB_INVALID) /* from a newer version, or from sdb_bucket_config_set */
            return S3_DENY(r, "an admin must replace the bucket policy: %s",
                           S3_FORMAT(r, "%s", sdb_errmsg()));
        TRY(status);
        parsed->bucket = bucket;
        parsed->text = S3_FORMAT(r, "%.*s", (int)text.size, (const char *)text.data);
        parsed->next = r->policies;
        r->policies = parsed;
    }
    *out_first = parsed->first;
    return SDB_OK;
}

static bool any_matches(const struct s3_strings *patterns, const char *text)
{
    for (size_t i = 0; i < patterns->count; i++)
        if (sdb__s3api_wildcard_matches(patterns->items[i], text, false)) return true;
    return false;
}

sdb_status sdb__s3api_policy_decide(struct s3api_request *r, const struct s3_question *question,
                                    enum s3_verdict *out_verdict)
{
    const sdb_object_name *name = &question->name;
    char principal[SDB_TOKEN_ID_TEXT] = "";
    const struct s3_statement *s;
    const char *resource;
    uint64_t action;

    *out_verdict = S3_UNDECIDED;
    TRY(load_policy(r, name->bucket, &s));
    if (!s) return SDB_OK;
    action = sdb__s3api_action_set(question->action);
    assert(action);
    resource = *name->key ? S3_FORMAT(r, "%s/%s", name->bucket, name->key) : name->bucket;
    if (r->credential.token_id)
        (void)snprintf(principal, sizeof principal, "%016" PRIx64, r->credential.token_id);
    for (; s && *out_verdict != S3_DENIED; s = s->next) {
        bool applies = s->actions & action &&
                       any_matches(&s->principals, principal) != s->is_not_principal &&
                       any_matches(&s->resources, resource) != s->is_not_resource;

        if (applies) TRY(sdb__s3api_conditions_hold(r, s, question, &applies));
        if (s->is_deny && MUTANT(s3api_ignores_deny)) continue;
        if (applies) *out_verdict = s->is_deny ? S3_DENIED : S3_ALLOWED;
    }
    return r->is_out_of_memory ? SDB_NOMEM : SDB_OK;
}

sdb_status sdb__s3api_policy_may_allow(struct s3api_request *r, const char *pattern,
                                       bool *out_may_allow)
{
    const uint64_t actions = sdb__s3api_action_set(pattern);
    const struct s3_statement *s;

    TRY(load_policy(r, r->name.bucket, &s));
    while (s && (s->is_deny || !(s->actions & actions))) s = s->next;
    *out_may_allow = s != NULL;
    return SDB_OK;
}

/* ---- operations --------------------------------------------------------------------------- */

static sdb_status put_policy(struct s3api_request *r)
{
    struct s3_statement *first;

    TRY(sdb__s3api_policy_parse(r, r->name.bucket, (sdb_slice){r->http->body, r->http->body_size},
                                &first));
    r->http_status = 204;
    return sdb__s3api_config_set(r, S3_POLICY_CONFIG, r->http->body);
}

static sdb_status get_policy(struct s3api_request *r)
{
    const char *text;

    TRY(sdb__s3api_config_get(r, S3_POLICY_CONFIG, &text));
    if (!*text) return S3_FAIL(r, 404, "NoSuchBucketPolicy", "the bucket has no policy");
    write_text(&r->out, text);
    return SDB_OK;
}

static sdb_status delete_policy(struct s3api_request *r)
{
    return sdb__s3api_config_set(r, S3_POLICY_CONFIG, "");
}

static sdb_status get_policy_status(struct s3api_request *r)
{
    const struct s3_statement *s;
    const char *acl;

    TRY(sdb__s3api_config_get(r, S3_ACL_CONFIG, &acl));
    TRY(load_policy(r, r->name.bucket, &s));
    while (s && (s->is_deny || sdb__s3api_conditions_limit_address(s->conditions))) s = s->next;
    xml_write_flag(&r->out, "IsPublic", s || s3_acl_is_public(acl));
    return SDB_OK;
}

const struct s3_operation sdb__s3api_policy_operations[] = {
    {"PUT", "policy", S3_BUCKET | S3_POLICY | S3_JSON_BODY, .run = put_policy},
    {"GET", "policy", S3_BUCKET | S3_POLICY, .run = get_policy},
    {"DELETE", "policy", S3_BUCKET | S3_POLICY, .run = delete_policy},
    {"GET", "policyStatus", S3_BUCKET | S3_POLICY, .reply_root = "PolicyStatus",
     .run = get_policy_status},
    {0}};
