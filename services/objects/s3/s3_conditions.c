/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_conditions.c: the operators in the Condition of a policy statement.
 *
 * All conditions of a statement must hold. One holds if the request's value matches any of its
 * values or, for a negated operator, none. A missing value matches nothing.
 */
#include "engine/text/ascii_text.h"
#include "engine/text/timestamp.h"
#include "services/objects/s3/s3_policy.h"

enum { COMPARED_MAX_BYTES = 4096, MAPPED_V4_BITS = 96, V6_BITS = 128 };
enum comparison { LESS = 1, EQUAL = 2, GREATER = 4, ANY_CASE = 8, LIKE = 16, IS_MISSING = 32 };

static const struct condition_operator {
    const char *name;
    enum s3_value_type type;
    unsigned comparison;
    bool is_negated;
} condition_operators[] = {{"StringEquals", S3_TEXT, EQUAL, false},
                           {"StringNotEquals", S3_TEXT, EQUAL, true},
                           {"StringEqualsIgnoreCase", S3_TEXT, ANY_CASE, false},
                           {"StringNotEqualsIgnoreCase", S3_TEXT, ANY_CASE, true},
                           {"StringLike", S3_TEXT, LIKE, false},
                           {"StringNotLike", S3_TEXT, LIKE, true},
                           {"NumericEquals", S3_NUMBER, EQUAL, false},
                           {"NumericNotEquals", S3_NUMBER, EQUAL, true},
                           {"NumericLessThan", S3_NUMBER, LESS, false},
                           {"NumericLessThanEquals", S3_NUMBER, LESS | EQUAL, false},
                           {"NumericGreaterThan", S3_NUMBER, GREATER, false},
                           {"NumericGreaterThanEquals", S3_NUMBER, GREATER | EQUAL, false},
                           {"DateEquals", S3_DATE, EQUAL, false},
                           {"DateNotEquals", S3_DATE, EQUAL, true},
                           {"DateLessThan", S3_DATE, LESS, false},
                           {"DateLessThanEquals", S3_DATE, LESS | EQUAL, false},
                           {"DateGreaterThan", S3_DATE, GREATER, false},
                           {"DateGreaterThanEquals", S3_DATE, GREATER | EQUAL, false},
                           {"Bool", S3_FLAG, ANY_CASE, false},
                           {"IpAddress", S3_ADDRESS, EQUAL, false},
                           {"NotIpAddress", S3_ADDRESS, EQUAL, true},
                           {"Null", S3_FLAG, IS_MISSING, false},
                           {0}};

struct s3_condition {
    struct s3_condition *next;
    const struct condition_operator *op;
    const struct s3_condition_key *key;
    const char *name; /* of the key */
    bool holds_if_missing;
    struct s3_strings values;
};

/* IPv4 is mapped into IPv6, as a listener on "[::]" reports it. */
struct address_range {
    uint8_t ip[16];
    uint64_t bits;
};

static bool parse_range(const char *text, struct address_range *out_range)
{
    const size_t size = strcspn(text, "/");
    const bool is_v6 = memchr(text, ':', size) != NULL;
    const uint64_t skipped = is_v6 ? 0 : MAPPED_V4_BITS;
    char host[NET_ADDRESS_TEXT_MAX] = "";
    uint64_t bits = V6_BITS - skipped;
    struct net_address address;

    if (size >= sizeof host || (!is_v6 && !ascii_is_digit(*text))) return false;
    memcpy(host, text, size);
    text += size;
    if (*text++ && (!ascii_read_number(&text, &bits) || *text)) return false;
    if (bits > V6_BITS - skipped || !sdb__address_from_host(host, 0, &address)) return false;
    *out_range = (struct address_range){{[10] = 255, 255}, bits + skipped};
    if (address.is_v6) memcpy(out_range->ip, address.ip, 16);
    else memcpy(out_range->ip + MAPPED_V4_BITS / 8, address.ip, 4);
    return true;
}

static bool range_contains(const char *range_text, const char *address_text)
{
    struct address_range range, address;

    if (!parse_range(range_text, &range) || !parse_range(address_text, &address)) return false;
    for (uint64_t bit = 0; bit < range.bits; bit++)
        if ((range.ip[bit / 8] ^ address.ip[bit / 8]) & 0x80 >> bit % 8) return false;
    return true;
}

/* A date is ISO 8601 or Unix seconds. */
static bool parse_ordered(const char *text, enum s3_value_type type, int64_t *out_number)
{
    struct timestamp time;
    uint64_t number;

    if (type == S3_DATE && sdb__timestamp_parse(text, strlen(text), TIMESTAMP_EXACT, &time)) {
        *out_number = time.seconds;
        return true;
    }
    if (!ascii_read_number(&text, &number) || *text) return false;
    *out_number = (int64_t)number;
    return true;
}

/* ---- parsing ------------------------------------------------------------------------------ */

static bool is_valid_value(enum s3_value_type type, const char *text)
{
    struct address_range range;
    int64_t number;

    if (type == S3_ADDRESS) return parse_range(text, &range);
    if (type == S3_FLAG) return !ascii_casecmp(text, "true") || !ascii_casecmp(text, "false");
    return type == S3_TEXT || parse_ordered(text, type, &number);
}

static sdb_status read_condition(struct s3api_request *r, const struct json_steps *member,
                                 struct s3_condition *c)
{
    enum s3_value_type type;

    c->name = sdb__s3api_json_text(r, member->key);
    c->key = c->name ? sdb__s3api_key_find(c->name, &type) : NULL;
    if (!c->key)
        return S3_BAD_POLICY(r, "the condition key %s is not supported", c->name ? c->name : "");
    if (c->op->comparison != IS_MISSING && c->op->type != type &&
        !(c->op->type == S3_NUMBER && type == S3_DATE))
        return S3_BAD_POLICY(r, "the operator %s does not apply to %s", c->op->name, c->name);
    TRY(sdb__s3api_policy_strings(r, c->name, member->value, &c->values));
    for (size_t i = 0; i < c->values.count; i++) {
        const char **value = &c->values.items[i];

        if (!is_valid_value(c->op->type, *value))
            return S3_BAD_POLICY(r, "%s is not a valid value for %s", *value, c->op->name);
        /* The first slash of a source is optional, and the request's value has none. */
        if (**value == '/' && !ascii_casecmp(c->name, "s3:x-amz-copy-source")) ++*value;
    }
    return SDB_OK;
}

static sdb_status read_operator(struct s3api_request *r, const struct json_steps *member,
                                struct s3_condition **first)
{
    const char *name = sdb__s3api_json_text(r, member->key), *suffix = NULL;
    const struct condition_operator *op = condition_operators;

    for (; op->name; op++) {
        suffix = s3_after(name, op->name);
        if (s3_equals(suffix, "")) break;
        if (s3_equals(suffix, "IfExists") && op->comparison != IS_MISSING) break;
    }
    if (!op->name)
        return S3_BAD_POLICY(r, "the condition operator %s is not supported", name ? name : "");
    if (*member->value.from != '{' || !sdb__json_next(&(struct json_steps){.of = member->value}))
        return S3_BAD_POLICY(r, "%s must be a JSON object with a condition key", name);
    for (struct json_steps steps = {.of = member->value}; sdb__json_next(&steps);) {
        struct s3_condition *c = sdb__arena_alloc(&r->arena, sizeof *c);

        if (!c) return SDB_NOMEM;
        *c = (struct s3_condition){*first, op, .holds_if_missing = op->is_negated || *suffix};
        TRY(read_condition(r, &steps, c));
        *first = c;
    }
    return SDB_OK;
}

sdb_status sdb__s3api_conditions_parse(struct s3api_request *r, struct json block,
                                       struct s3_condition **out_first)
{
    *out_first = NULL;
    if (*block.from != '{') return S3_BAD_POLICY(r, "Condition must be a JSON object");
    for (struct json_steps steps = {.of = block}; sdb__json_next(&steps);)
        TRY(read_operator(r, &steps, out_first));
    return SDB_OK;
}

/* ---- evaluation --------------------------------------------------------------------------- */

static bool value_matches(const struct condition_operator *op, const char *listed,
                          const char *actual)
{
    int64_t left, right;

    if (op->comparison == IS_MISSING) return !ascii_casecmp(listed, actual ? "false" : "true");
    if (op->comparison == LIKE) return sdb__s3api_wildcard_matches(listed, actual, false);
    if (op->comparison == ANY_CASE) return !ascii_casecmp(listed, actual);
    if (op->type == S3_TEXT) return s3_equals(listed, actual);
    if (op->type == S3_ADDRESS) return range_contains(listed, actual);
    if (!parse_ordered(actual, op->type, &left) || !parse_ordered(listed, op->type, &right))
        return false;
    return op->comparison & (left < right ? LESS : left > right ? GREATER : EQUAL);
}

static bool condition_holds(const struct s3_condition *c, const char *actual)
{
    if (!actual && c->op->comparison != IS_MISSING) return c->holds_if_missing;
    for (size_t i = 0; i < c->values.count; i++)
        if (value_matches(c->op, c->values.items[i], actual)) return !c->op->is_negated;
    return c->op->is_negated;
}

sdb_status sdb__s3api_conditions_hold(struct s3api_request *r, const struct s3_statement *statement,
                                      const struct s3_question *question, bool *out_hold)
{
    *out_hold = true;
    for (const struct s3_condition *c = statement->conditions; c && *out_hold; c = c->next) {
        const char *actual = NULL;
        const sdb_status status = sdb__s3api_key_value(r, c->key, c->name, question, &actual);

        if (status == SDB_END) { /* the request's transaction decides again, with the body */
            *out_hold = !statement->is_deny;
            continue;
        }
        TRY(status);
        if (actual && strlen(actual) > COMPARED_MAX_BYTES)
            return S3_DENY(r, "the bucket policy tests %s, which may have at most %d bytes",
                           c->name, COMPARED_MAX_BYTES);
        *out_hold = condition_holds(c, actual);
    }
    return SDB_OK;
}

bool sdb__s3api_conditions_limit_address(const struct s3_condition *first)
{
    for (const struct s3_condition *c = first; c; c = c->next) {
        bool is_limited = c->op->type == S3_ADDRESS && !c->op->is_negated;

        for (size_t i = 0; is_limited && i < c->values.count; i++)
            is_limited = !s3_equals(strchr(c->values.items[i], '/'), "/0");
        if (is_limited) return true;
    }
    return false;
}
