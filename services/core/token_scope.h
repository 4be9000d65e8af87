/* SPDX-License-Identifier: Apache-2.0 */
/*
 * token_scope.h: what a scoped token may use. Every protocol describes an access as a scope_need,
 * and sdb__scope_allows decides. Any thread may call these functions.
 */
#ifndef SDB_SERVICES_CORE_TOKEN_SCOPE_H
#define SDB_SERVICES_CORE_TOKEN_SCOPE_H

#include <sdb/server.h>
#include <stdbool.h>
#include <string.h>

enum scope_kind {
    SCOPE_TABLE,
    SCOPE_COLLECTION,
    SCOPE_KEYSPACE,
    SCOPE_BUCKET,
    SCOPE_QUEUE,
    SCOPE_TOPIC,
    SCOPE_WEBHOOK,
    SCOPE_KINDS
};

/* Grants of the form ACCESS:KIND:NAME[:PREFIX], separated by spaces. Empty means unrestricted. */
struct token_scope {
    char text[SDB_TOKEN_SCOPE_MAX + 1];
};

struct scope_need {
    enum scope_kind kind;
    sdb_slice name;
    bool writes;
    sdb_slice prefix;   /* a key, or a prefix of all keys that are used; empty for the whole */
    bool is_any_prefix; /* a grant for some of the keys is enough, as for listing the name */
};

static inline sdb_slice scope_name(const char *name)
{
    return (sdb_slice){name, strlen(name)};
}

const char *sdb__scope_kind_name(enum scope_kind kind);
/* Fails with SDB_INVALID or SDB_LIMIT. The role is the lowest that covers all grants. */
sdb_status sdb__scope_validate(const char *text, sdb_role *out_role);

bool sdb__scope_allows(const struct token_scope *scope, struct scope_need need);
/* The same, with SDB_DENIED and a message. */
sdb_status sdb__scope_check(const struct token_scope *scope, struct scope_need need);
/* Whether a listing shows this name. */
bool sdb__scope_lists(const struct token_scope *scope, enum scope_kind kind, const char *name);

#endif
