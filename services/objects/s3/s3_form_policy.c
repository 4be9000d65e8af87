/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_form_policy.c: the POST policy of a form, and its signature. It does no I/O.
 *
 * The field "policy" is JSON in base64, with an expiration and a list of conditions. It is all that
 * is signed, so each other field must appear in a condition, unless it can only refuse the file.
 */
#include "engine/base/mutant.h"
#include "engine/text/ascii_text.h"
#include "engine/text/base64.h"
#include "engine/text/timestamp.h"
#include "services/objects/s3/s3_form.h"
#include "services/objects/s3/s3_policy.h"

#define BAD_FORM_POLICY(r, ...) S3_FAIL(r, 400, "InvalidPolicyDocument", __VA_ARGS__)

sdb_status sdb__s3api_form_parse_signature(struct s3api_request *r)
{
    const char *credential = form_field(r->form, "x-amz-credential");
    const char *v2_key = form_field(r->form, "awsaccesskeyid");
    struct s3_signature *s = &r->signature;

    s->is_v2 = !credential && !form_field(r->form, "x-amz-signature");
    s->claimed = form_field(r->form, s->is_v2 ? "signature" : "x-amz-signature");
    if (!credential && !v2_key && !s->claimed) return SDB_OK;
    if (!s->claimed || !(s->is_v2 ? v2_key : credential) || !form_field(r->form, "policy"))
        return S3_BAD_ARGUMENT(r, "a signed form needs policy, and either x-amz-credential and "
                                  "x-amz-signature, or AWSAccessKeyId and signature");
    if (s->is_v2) {
        s->access_key = v2_key;
        s->service = "s3";
        return SDB_OK;
    }
    if (!s3_equals(form_field(r->form, "x-amz-algorithm"), S3_V4_ALGORITHM))
        return S3_BAD_ARGUMENT(r, "x-amz-algorithm must be " S3_V4_ALGORITHM);
    return sdb__s3api_parse_credential(r, credential);
}

sdb_status sdb__s3api_form_verify_signature(struct s3api_request *r, const char *secret)
{
    const char *policy = form_field(r->form, "policy");

    if (!r->signature.is_v2) return sdb__s3api_verify_text(r, secret, policy);
    return sdb__s3api_compare_v2(r, secret, (sdb_slice){policy, strlen(policy)});
}

struct form_check {
    struct s3api_request *request;
    bool is_covered[FORM_FIELDS_MAX], has_bucket;
};

/* Browsers read the last of several types in a list, so each must have the prefix. */
static bool each_starts_with(const char *list, const char *prefix)
{
    for (; s3_after(list, prefix); list += 1 + strspn(list + 1, " ")) {
        list = strchr(list + strlen(prefix), ',');
        if (!list) return true;
    }
    return false;
}

/* A missing field counts as empty. */
static sdb_status check_form_field(struct form_check *check, const char *name, const char *wanted,
                                   bool is_prefix)
{
    struct s3api_request *r = check->request;
    const char *value = "";
    bool holds;

    for (size_t i = 0; i < r->form->field_count; i++) {
        if (ascii_casecmp(r->form->fields[i].name, name) != 0) continue;
        check->is_covered[i] = true;
        value = r->form->fields[i].value;
    }
    if (ascii_casecmp(name, "bucket") == 0) {
        check->has_bucket = true;
        value = r->name.bucket;
    }
    if (ascii_casecmp(name, "key") == 0 && (is_prefix || !s3_equals(value, wanted)))
        value = r->name.key;
    holds = !is_prefix                                 ? s3_equals(value, wanted)
            : ascii_casecmp(name, "content-type") == 0 ? each_starts_with(value, wanted)
                                                       : s3_after(value, wanted) != NULL;
    if (holds) return SDB_OK;
    return S3_DENY(r, "the form's policy requires that %s %s \"%s\"", name,
                   is_prefix ? "starts with" : "is", wanted);
}

static sdb_status narrow_sizes(struct s3api_request *r, const char *low, const char *high)
{
    uint64_t min, max;

    if (!ascii_read_number(&low, &min) || *low || !ascii_read_number(&high, &max) || *high)
        return BAD_FORM_POLICY(r, "content-length-range needs two integers from 0");
    if (min > r->payload.min_size) r->payload.min_size = min;
    if (max < r->payload.max_size) r->payload.max_size = max;
    return SDB_OK;
}

static sdb_status check_form_condition(struct form_check *check, struct json condition)
{
    struct s3api_request *r = check->request;
    struct json_steps steps = {.of = condition};
    const char *items[4] = {0};
    size_t count = 0;

    while (strchr("[{", *condition.from) && count < 4 && sdb__json_next(&steps))
        items[count++] = sdb__s3api_json_text(r, steps.value);
    if (*condition.from == '{' && count == 1 && items[0]) {
        const char *name = sdb__s3api_json_text(r, steps.key);

        if (name) return check_form_field(check, name, items[0], false);
    }
    if (*condition.from == '[' && count == 3 && items[0] && items[1] && items[2]) {
        const bool is_prefix = ascii_casecmp(items[0], "starts-with") == 0;

        if (ascii_casecmp(items[0], "content-length-range") == 0)
            return narrow_sizes(r, items[1], items[2]);
        if (*items[1] == '$' && (is_prefix || ascii_casecmp(items[0], "eq") == 0))
            return check_form_field(check, items[1] + 1, items[2], is_prefix);
    }
    return BAD_FORM_POLICY(r, "the condition %.*s is not {\"NAME\": VALUE}, eq, starts-with or "
                              "content-length-range", (int)(condition.to - condition.from),
                           (const char *)condition.from);
}

static sdb_status check_coverage(const struct form_check *check)
{
    struct s3api_request *r = check->request;

    if (!check->has_bucket) return S3_DENY(r, "the form's policy has no condition for the bucket");
    for (size_t i = 0; i < r->form->field_count; i++) {
        const char *name = r->form->fields[i].name;

        if (!check->is_covered[i] && !s3_after(name, "x-ignore-") &&
            !s3_after(name, S3_CHECKSUM_HEADER) &&
            !sdb__s3api_is_listed("awsaccesskeyid policy signature x-amz-signature", ' ', name) &&
            !MUTANT(s3api_accepts_unlisted_field))
            return S3_DENY(r, "the form's policy has no condition for the field %s", name);
    }
    return SDB_OK;
}

static sdb_status decode_form_policy(struct s3api_request *r, const char *text,
                                     struct json *out_conditions, struct timestamp *out_expiry)
{
    uint8_t *bytes = sdb__arena_alloc(&r->arena, strlen(text) + 1);
    struct json_steps steps = {0};
    const char *expiration = NULL;
    size_t size = 0;

    if (!bytes) return SDB_NOMEM;
    for (; *text; text++)
        if (!ascii_is_space(*text)) bytes[size++] = (uint8_t)*text;
    if (!sdb__base64_read(bytes, size, BASE64_STANDARD | BASE64_PADDING, bytes, &size))
        return BAD_FORM_POLICY(r, "the form's policy is not base64");
    if (!sdb__json_whole(bytes, size, &steps.of) || *steps.of.from != '{')
        return BAD_FORM_POLICY(r, "the form's policy is not a JSON object");
    while (sdb__json_next(&steps)) {
        const char *name = sdb__s3api_json_text(r, steps.key);

        if (s3_equals(name, "expiration") && !expiration)
            expiration = sdb__s3api_json_text(r, steps.value);
        else if (s3_equals(name, "conditions") && !out_conditions->from)
            *out_conditions = steps.value;
        else
            return BAD_FORM_POLICY(r, "%s in the form's policy is unknown or repeated",
                                   name ? name : "a name");
    }
    if (!expiration ||
        !sdb__timestamp_parse(expiration, strlen(expiration), TIMESTAMP_EXACT, out_expiry) ||
        !strchr(expiration, 'T'))
        return BAD_FORM_POLICY(r, "the form's policy needs an expiration such as "
                                  "2030-01-01T00:00:00Z");
    if (out_conditions->from && *out_conditions->from == '[') return SDB_OK;
    return BAD_FORM_POLICY(r, "the form's policy needs a list of conditions");
}

sdb_status sdb__s3api_form_check_policy(struct s3api_request *r, uint64_t now_ms)
{
    const char *text = form_field(r->form, "policy");
    struct form_check check = {.request = r};
    struct json_steps conditions = {0};
    struct timestamp expiry;

    if (!text) return SDB_OK;
    TRY(decode_form_policy(r, text, &conditions.of, &expiry));
    if (timestamp_ms(&expiry) < (int64_t)now_ms) return S3_DENY(r, "the form's policy has expired");
    while (sdb__json_next(&conditions)) TRY(check_form_condition(&check, conditions.value));
    return check_coverage(&check);
}
