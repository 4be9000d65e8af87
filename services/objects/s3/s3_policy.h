/* SPDX-License-Identifier: Apache-2.0 */
/*
 * s3_policy.h: bucket policies, in the subset of the IAM policy language that sdb can enforce.
 *
 * A matching Deny refuses any client. A matching Allow admits a client without a key. It never
 * adds to the role or the scope of a key. Anything that could not be enforced is refused when the
 * policy is parsed, because an ignored condition would publish more than its author intended.
 */
#ifndef SDB_SERVICES_OBJECTS_S3_S3_POLICY_H
#define SDB_SERVICES_OBJECTS_S3_S3_POLICY_H

#include "engine/text/json.h"
#include "services/objects/s3/s3_api.h"

#define S3_POLICY_CONFIG "s3.policy"
#define S3_BAD_POLICY(r, ...) S3_FAIL(r, 400, "MalformedPolicy", __VA_ARGS__)

enum { S3_POLICY_MAX_BYTES = 20 * 1024 };

struct s3_strings {
    const char **items;
    size_t count;
};

struct s3_statement {
    struct s3_statement *next;
    bool is_deny, is_not_principal, is_not_resource;
    uint64_t actions;             /* see sdb__s3api_action_set */
    struct s3_strings principals; /* "*" or the id of an access key */
    struct s3_strings resources;  /* patterns for BUCKET or BUCKET/KEY */
    struct s3_condition *conditions;
};

/* What a policy is asked to decide. */
struct s3_question {
    const char *action;   /* without "s3:" */
    sdb_object_name name; /* the key is "" for an action on the bucket */
    const char *prefix;   /* the value of s3:prefix, or NULL */
};

enum s3_verdict { S3_UNDECIDED, S3_ALLOWED, S3_DENIED };

/* ---- s3_actions.c ------------------------------------------------------------------------- */

/* The action of r->operation, or NULL if it has none or one for each key. */
const char *sdb__s3api_action(const struct s3api_request *r);
/* A bit for each known action that matches a pattern in any case; 0 if there is none. */
uint64_t sdb__s3api_action_set(const char *pattern);
/* '*' matches any text, and '?' one character. */
bool sdb__s3api_wildcard_matches(const char *pattern, const char *text, bool ignores_case);

/* ---- s3_policy_parser.c ------------------------------------------------------------------- */

/* The statements are in the request's arena. */
sdb_status sdb__s3api_policy_parse(struct s3api_request *r, const char *bucket, sdb_slice text,
                                   struct s3_statement **out_first);
/* A string, number or Boolean as text in the arena. NULL for other values, or a NUL in a string. */
const char *sdb__s3api_json_text(struct s3api_request *r, struct json value);
/* Reads one such value, or an array of at least one. `element` is for the message. */
sdb_status sdb__s3api_policy_strings(struct s3api_request *r, const char *element,
                                     struct json value, struct s3_strings *out_strings);

/* ---- s3_conditions.c ---------------------------------------------------------------------- */

sdb_status sdb__s3api_conditions_parse(struct s3api_request *r, struct json block,
                                       struct s3_condition **out_first);
sdb_status sdb__s3api_conditions_hold(struct s3api_request *r, const struct s3_statement *statement,
                                      const struct s3_question *question, bool *out_hold);
/* Whether they admit only some ranges of addresses. */
bool sdb__s3api_conditions_limit_address(const struct s3_condition *first);

/* ---- s3_condition_keys.c ------------------------------------------------------------------ */

enum s3_value_type { S3_TEXT, S3_NUMBER, S3_DATE, S3_FLAG, S3_ADDRESS };

/* Returns NULL for a key that is not supported. */
const struct s3_condition_key *sdb__s3api_key_find(const char *name, enum s3_value_type *out_type);
/* NULL if the request has no such value. SDB_END: it is in a body that has not been read yet. */
sdb_status sdb__s3api_key_value(struct s3api_request *r, const struct s3_condition_key *key,
                                const char *name, const struct s3_question *question,
                                const char **out_value);

/* ---- s3_policy.c -------------------------------------------------------------------------- */

/* Evaluates the policy of the question's bucket in r->txn. */
sdb_status sdb__s3api_policy_decide(struct s3api_request *r, const struct s3_question *question,
                                    enum s3_verdict *out_verdict);
/* Whether the policy of r->bucket has an Allow for an action that matches the pattern. */
sdb_status sdb__s3api_policy_may_allow(struct s3api_request *r, const char *pattern,
                                       bool *out_may_allow);

#endif
