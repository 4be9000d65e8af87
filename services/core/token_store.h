/* SPDX-License-Identifier: Apache-2.0 */
/* token_store.h: the text and the stored form of tokens. Any thread may call these functions. */
#ifndef SDB_SERVICES_CORE_TOKEN_STORE_H
#define SDB_SERVICES_CORE_TOKEN_STORE_H

#include <sdb/server.h>
#include <stdbool.h>

#include "services/core/token_scope.h"

#define TOKEN_KEYSPACE "sdb/tokens"
#define SCOPED_TOKEN_KEYSPACE "sdb/scoped-tokens"

enum {
    TOKEN_ID_AT = 4,      /* after "sdb_" */
    TOKEN_ID_DIGITS = SDB_TOKEN_ID_TEXT - 1,
    TOKEN_SECRET_AT = TOKEN_ID_AT + TOKEN_ID_DIGITS + 1,
    TOKEN_HASH_BYTES = 32
};

struct token_record {
    sdb_token_info info;
    uint8_t hash[TOKEN_HASH_BYTES];
    struct token_scope scope;
};

struct token_spec {
    const char *name;
    sdb_role role;
    const char *scope; /* NULL, or one that sdb__scope_validate has accepted with this role */
    uint64_t ttl_ms;
};

/* A SHA-256 context, kept because creating one costs more than a hash. For one thread. */
struct token_hasher;

sdb_status sdb__token_hasher_new(struct token_hasher **out_hasher);
/* Accepts NULL. */
void sdb__token_hasher_free(struct token_hasher *hasher);
sdb_status sdb__token_hash(struct token_hasher *hasher, const char *token,
                           uint8_t out_hash[TOKEN_HASH_BYTES]);

/* True if the text starts with "sdb_", an id and "_". `out_id` may be NULL. */
bool sdb__token_has_prefix(const char *text, size_t size, uint64_t *out_id);

/* Like sdb__token_find for both kinds, but with SDB_BUSY instead of waiting (cached_read.h). */
sdb_status sdb__token_find_cached(sdb_db *db, const char *id, struct token_record *out_record);
/* Reads the record for the TOKEN_ID_DIGITS bytes at `id`. Returns SDB_NOTFOUND if there is none. */
sdb_status sdb__token_find(sdb_db *db, bool is_scoped, const char *id,
                           struct token_record *out_record);

/* sdb_token_revoke in the caller's transaction. */
sdb_status sdb__token_remove(sdb_db *db, sdb_txn *txn, const char *id);
/*
 * sdb__token_store in the caller's serializable transaction. It may create the keyspace with a
 * blocking commit, and then fails with SDB_CONFLICT.
 */
sdb_status sdb__token_insert(sdb_db *db, sdb_txn *txn, const char *token, struct token_spec spec);

/* The two halves of sdb_token_create. */
sdb_status sdb__token_generate(char out_token[SDB_TOKEN_TEXT]);
sdb_status sdb__token_store(sdb_db *db, const char *token, struct token_spec spec);

#endif
