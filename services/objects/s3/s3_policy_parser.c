/* SPDX-License-Identifier: Apache-2.0 */
/* s3_policy_parser.c: turns the JSON of a bucket policy into statements. It does no I/O. */
#include "engine/base/ascii.h"
#include "engine/text/utf8.h"
#include "services/core/token_store.h"
#include "services/objects/s3/s3_policy.h"

#define RESOURCE_PREFIX "arn:aws:s3:::"
#define USER_PREFIX "arn:aws:iam::sdb:user/"

const char *sdb__s3api_json_text(struct s3api_request *r, struct json value)
{
    size_t size;
    char *text;

    if (!value.from || strchr("[{n", *value.from)) return NULL;
    size = (size_t)(value.to - value.from);
    if (*value.from != '"') return S3_FORMAT(r, "%.*s", (int)size, (const char *)value.from);
    text = sdb__arena_alloc(&r->arena, size);
    if (!text) return s3_checked(r, NULL);
    size = sdb__json_unescape(value, (uint8_t *)text);
    text[size] = '\0';
    return strlen(text) == size ? text : NULL;
}

static sdb_status add_string(struct s3api_request *r, const char *element, struct json value,
                             struct s3_strings *strings)
{
    const char *text = sdb__s3api_json_text(r, value);

    if (!text) return S3_BAD_POLICY(r, "%s must be a string or a list of strings", element);
    if (strstr(text, "${"))
        return S3_BAD_POLICY(r, "the policy variable in %s is not supported", text);
    strings->items[strings->count++] = text;
    return SDB_OK;
}

sdb_status sdb__s3api_policy_strings(struct s3api_request *r, const char *element,
                                     struct json value, struct s3_strings *out_strings)
{
    const bool is_list = *value.from == '[';
    size_t count = !is_list;

    for (struct json_steps steps = {.of = value}; is_list && sdb__json_next(&steps);) count++;
    if (!count) return S3_BAD_POLICY(r, "%s is an empty list", element);
    *out_strings = (struct s3_strings){sdb__arena_alloc(&r->arena, count * sizeof(char *)), 0};
    if (!out_strings->items) return SDB_NOMEM;
    if (!is_list) return add_string(r, element, value, out_strings);
    for (struct json_steps steps = {.of = value}; sdb__json_next(&steps);)
        TRY(add_string(r, element, steps.value, out_strings));
    return SDB_OK;
}

/* Sets out_values[i] to the member names[i]. `names` ends with NULL, and lists all that may be. */
static sdb_status read_members(struct s3api_request *r, const char *element, struct json object,
                               const char *const *names, struct json *out_values)
{
    if (*object.from != '{') return S3_BAD_POLICY(r, "%s must be a JSON object", element);
    for (struct json_steps steps = {.of = object}; sdb__json_next(&steps);) {
        size_t i = 0;

        while (names[i] && !sdb__json_is_key(steps.key, names[i], strlen(names[i]))) i++;
        if (!names[i] || out_values[i].from)
            return S3_BAD_POLICY(r, "%.*s in %s is %s", (int)(steps.key.to - steps.key.from),
                                 (const char *)steps.key.from, element,
                                 names[i] ? "repeated" : "not supported");
        out_values[i] = steps.value;
    }
    return SDB_OK;
}

/* `pair` holds the members NAME and NotNAME. */
static sdb_status choose_member(struct s3api_request *r, const char *name, const struct json *pair,
                                struct json *out_value, bool *out_is_negated)
{
    if (!pair[0].from == !pair[1].from)
        return S3_BAD_POLICY(r, "a statement needs either %s or Not%s", name, name);
    *out_is_negated = pair[1].from != NULL;
    *out_value = pair[*out_is_negated];
    return SDB_OK;
}

static sdb_status read_principals(struct s3api_request *r, const struct json *pair,
                                  struct s3_statement *s)
{
    static const char *const kinds[] = {"AWS", NULL};
    struct json value, list = {0};

    TRY(choose_member(r, "Principal", pair, &value, &s->is_not_principal));
    if (s->is_not_principal && !s->is_deny)
        return S3_BAD_POLICY(r, "NotPrincipal needs the effect Deny");
    if (s3_equals(sdb__s3api_json_text(r, value), "*")) list = value;
    else TRY(read_members(r, "Principal", value, kinds, &list));
    if (!list.from) return S3_BAD_POLICY(r, "Principal is empty");
    TRY(sdb__s3api_policy_strings(r, "Principal", list, &s->principals));
    for (size_t i = 0; i < s->principals.count; i++) {
        const char *text = s->principals.items[i], *id = s3_after(text, USER_PREFIX);

        if (s3_equals(text, "*")) continue;
        if (!id) id = text;
        if (strlen(id) != TOKEN_ID_DIGITS || id[strspn(id, "0123456789abcdef")])
            return S3_BAD_POLICY(r, "the principal %s is not supported; use \"*\" or the id of an "
                                    "access key", text);
        if (!s->is_deny)
            return S3_BAD_POLICY(r, "an Allow for the principal %s is not supported, because a "
                                    "policy never adds to a key's role or scope", text);
        s->principals.items[i] = id;
    }
    return SDB_OK;
}

static sdb_status read_actions(struct s3api_request *r, const struct json *pair,
                               struct s3_statement *s)
{
    const uint64_t for_policies = sdb__s3api_action_set("*BucketPolicy*");
    struct s3_strings names;
    struct json value;
    bool is_negated;

    TRY(choose_member(r, "Action", pair, &value, &is_negated));
    TRY(sdb__s3api_policy_strings(r, "Action", value, &names));
    for (size_t i = 0; i < names.count; i++) {
        const char *name = names.items[i];
        const uint64_t set = s3_equals(name, "*")                  ? UINT64_MAX
                             : ascii_ncasecmp(name, "s3:", 3) == 0 ? sdb__s3api_action_set(name + 3)
                                                                   : 0;

        if (!set) return S3_BAD_POLICY(r, "the action %s is not supported", name);
        if (!s->is_deny && !is_negated && !(set & ~for_policies))
            return S3_BAD_POLICY(r, "%s cannot be allowed to clients without a key", name);
        s->actions |= set;
    }
    if (is_negated) s->actions = ~s->actions;
    return SDB_OK;
}

static sdb_status read_resources(struct s3api_request *r, const char *bucket,
                                 const struct json *pair, struct s3_statement *s)
{
    struct json value;

    TRY(choose_member(r, "Resource", pair, &value, &s->is_not_resource));
    TRY(sdb__s3api_policy_strings(r, "Resource", value, &s->resources));
    for (size_t i = 0; i < s->resources.count; i++) {
        const char *text = s->resources.items[i];
        const char *path = s3_equals(text, "*") ? text : s3_after(text, RESOURCE_PREFIX);

        if (!path || !sdb__s3api_wildcard_matches(
                         S3_FORMAT(r, "%.*s", (int)strcspn(path, "/"), path), bucket, false))
            return S3_BAD_POLICY(r, "the resource %s is not " RESOURCE_PREFIX "%s or a key in it",
                                 text, bucket);
        s->resources.items[i] = path;
    }
    return SDB_OK;
}

static sdb_status add_statement(struct s3api_request *r, const char *bucket, struct json object,
                                struct s3_statement **first)
{
    enum { SID, EFFECT, PRINCIPAL, ACTION = 4, RESOURCE = 6, CONDITION = 8, MEMBERS };
    static const char *const names[MEMBERS + 1] = {
        "Sid",       "Effect",   "Principal",   "NotPrincipal", "Action",
        "NotAction", "Resource", "NotResource", "Condition"};
    struct s3_statement *s = sdb__arena_alloc(&r->arena, sizeof *s);
    struct json members[MEMBERS] = {0};
    const char *effect;

    if (!s) return SDB_NOMEM;
    TRY(read_members(r, "a statement", object, names, members));
    effect = sdb__s3api_json_text(r, members[EFFECT]);
    *s = (struct s3_statement){.next = *first, .is_deny = s3_equals(effect, "Deny")};
    if (!s->is_deny && !s3_equals(effect, "Allow"))
        return S3_BAD_POLICY(r, "Effect must be Allow or Deny");
    TRY(read_principals(r, &members[PRINCIPAL], s));
    TRY(read_actions(r, &members[ACTION], s));
    TRY(read_resources(r, bucket, &members[RESOURCE], s));
    if (members[CONDITION].from)
        TRY(sdb__s3api_conditions_parse(r, members[CONDITION], &s->conditions));
    *first = s;
    return SDB_OK;
}

sdb_status sdb__s3api_policy_parse(struct s3api_request *r, const char *bucket, sdb_slice text,
                                   struct s3_statement **out_first)
{
    enum { LANGUAGE, ID, STATEMENT, MEMBERS };
    static const char *const names[MEMBERS + 1] = {"Version", "Id", "Statement"};
    struct json document, members[MEMBERS] = {0};
    const char *version;

    *out_first = NULL;
    if (text.size > S3_POLICY_MAX_BYTES)
        return S3_BAD_POLICY(r, "a policy has at most %d bytes", S3_POLICY_MAX_BYTES);
    if (!utf8_is_valid(text.data, text.size) || !sdb__json_whole(text.data, text.size, &document))
        return S3_BAD_POLICY(r, "the policy is not JSON in UTF-8");
    TRY(read_members(r, "the policy", document, names, members));
    version = sdb__s3api_json_text(r, members[LANGUAGE]);
    if (members[LANGUAGE].from && !s3_equals(version, "2012-10-17") &&
        !s3_equals(version, "2008-10-17"))
        return S3_BAD_POLICY(r, "Version must be 2012-10-17 or 2008-10-17");
    if (members[STATEMENT].from && *members[STATEMENT].from == '[') {
        for (struct json_steps steps = {.of = members[STATEMENT]}; sdb__json_next(&steps);)
            TRY(add_statement(r, bucket, steps.value, out_first));
    } else if (members[STATEMENT].from) {
        TRY(add_statement(r, bucket, members[STATEMENT], out_first));
    }
    if (r->is_out_of_memory) return SDB_NOMEM;
    return *out_first ? SDB_OK : S3_BAD_POLICY(r, "a policy needs a Statement");
}
