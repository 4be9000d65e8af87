/* SPDX-License-Identifier: Apache-2.0 */
/*
 * token_store.c: creates, lists and revokes tokens, in the keyspace "sdb/tokens".
 *
 * A token is "sdb_", a public id of 16 hex digits, "_" and a secret of 160 random bits in hex. The
 * key of its record is the id. The record expires with the token, and has these fields:
 *
 *     version (1 byte: 1), role (1), created_ms (8), expires_ms (8), SHA-256 of the token, name
 *
 * A scoped token has version 2, and a NUL and its scope after the name. It is stored in
 * "sdb/scoped-tokens", where a release without scopes does not look, and so is unknown there.
 *
 * A secret that is random cannot be guessed from its hash, so a slow password hash adds nothing.
 */
#include "services/core/token_store.h"

#include <assert.h>
#include <inttypes.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/record_version.h"
#include "engine/base/status.h"
#include "index/kv/read/cached_read.h"
#include "engine/text/text_writer.h"
#include "engine/text/utf8.h"

#define MAX_TTL_MS (UINT64_C(100) * 365 * 86400000)

enum {
    RECORD_VERSION = 1,
    SCOPED_RECORD_VERSION = 2,
    ROLE_AT = 1,
    CREATED_AT = 2,
    EXPIRES_AT = 10,
    HASH_AT = 18,
    NAME_AT = HASH_AT + TOKEN_HASH_BYTES,
    RECORD_MAX = NAME_AT + SDB_TOKEN_NAME_MAX + 1 + SDB_TOKEN_SCOPE_MAX
};

static const char *const role_names[] = {"none", "read", "write", "admin"};

const char *sdb_role_name(sdb_role role)
{
    return role_names[(unsigned)role <= SDB_ROLE_ADMIN ? role : SDB_ROLE_NONE];
}

sdb_role sdb_role_from_name(const char *name)
{
    for (int role = SDB_ROLE_READ; name && role <= SDB_ROLE_ADMIN; role++)
        if (strcmp(name, role_names[role]) == 0) return (sdb_role)role;
    return SDB_ROLE_NONE;
}

/* ---- text and hash ------------------------------------------------------------------------ */

sdb_status sdb__token_hasher_new(struct token_hasher **out_hasher)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();

    if (!context || !EVP_DigestInit_ex2(context, EVP_sha256(), NULL)) {
        EVP_MD_CTX_free(context);
        return FAIL(SDB_NOMEM, "OpenSSL cannot set up SHA-256");
    }
    *out_hasher = (struct token_hasher *)context;
    return SDB_OK;
}

void sdb__token_hasher_free(struct token_hasher *hasher)
{
    EVP_MD_CTX_free((EVP_MD_CTX *)hasher);
}

sdb_status sdb__token_hash(struct token_hasher *hasher, const char *token,
                           uint8_t out_hash[TOKEN_HASH_BYTES])
{
    EVP_MD_CTX *context = (EVP_MD_CTX *)hasher;

    if (EVP_DigestInit_ex2(context, NULL, NULL) &&
        EVP_DigestUpdate(context, token, SDB_TOKEN_TEXT - 1) &&
        EVP_DigestFinal_ex(context, out_hash, NULL))
        return SDB_OK;
    return FAIL(SDB_NOMEM, "OpenSSL cannot compute SHA-256");
}

bool sdb__token_has_prefix(const char *text, size_t size, uint64_t *out_id)
{
    uint64_t id = 0;

    if (size < TOKEN_SECRET_AT || memcmp(text, "sdb_", TOKEN_ID_AT) != 0 ||
        text[TOKEN_SECRET_AT - 1] != '_')
        return false;
    for (size_t i = 0; i < TOKEN_ID_DIGITS; i++) {
        const int digit = ascii_hex_value(text[TOKEN_ID_AT + i]);

        if (digit < 0) return false;
        id = id << 4 | (uint64_t)digit;
    }
    if (out_id) *out_id = id;
    return true;
}

sdb_status sdb__token_generate(char out_token[SDB_TOKEN_TEXT])
{
    uint8_t random[SDB_TOKEN_TEXT];

    if (RAND_bytes(random, sizeof random) != 1)
        return FAIL(SDB_IO, "OpenSSL cannot generate random bytes");
    random[TOKEN_ID_AT] |= 1; /* id 0 means no token */
    for (size_t i = 0; i < SDB_TOKEN_TEXT; i++) out_token[i] = "0123456789abcdef"[random[i] & 15];
    memcpy(out_token, "sdb_", TOKEN_ID_AT);
    out_token[TOKEN_SECRET_AT - 1] = '_';
    out_token[SDB_TOKEN_TEXT - 1] = '\0';
    OPENSSL_cleanse(random, sizeof random);
    return SDB_OK;
}

/* ---- records ------------------------------------------------------------------------------ */

static sdb_status open_token_keyspace(sdb_db *db, bool is_scoped, unsigned flags,
                                      sdb_keyspace **out_tokens)
{
    return sdb_keyspace_open(db, is_scoped ? SCOPED_TOKEN_KEYSPACE : TOKEN_KEYSPACE, flags,
                             out_tokens);
}

static bool decode_name_and_scope(const uint8_t *bytes, size_t size, struct token_record *record)
{
    const char *name = (const char *)bytes + NAME_AT;
    const size_t rest = size - NAME_AT, name_size = strnlen(name, rest);
    const size_t scope_size = name_size < rest ? rest - name_size - 1 : 0;

    if (name_size > SDB_TOKEN_NAME_MAX || scope_size > SDB_TOKEN_SCOPE_MAX) return false;
    memcpy(record->info.name, name, name_size);
    record->info.name[name_size] = '\0';
    memcpy(record->scope.text, name + rest - scope_size, scope_size);
    record->scope.text[scope_size] = '\0';
    if (bytes[0] == RECORD_VERSION) return name_size == rest;
    return bytes[0] == SCOPED_RECORD_VERSION && *record->scope.text &&
           bytes[ROLE_AT] != SDB_ROLE_ADMIN;
}

static sdb_status decode_record(sdb_slice key, sdb_slice value, struct token_record *out_record)
{
    const uint8_t *bytes = value.data;
    sdb_token_info *info = &out_record->info;

    TRY(record_check_version(bytes, value.size, SCOPED_RECORD_VERSION, "the record of a token"));
    if (key.size != TOKEN_ID_DIGITS || value.size < NAME_AT || value.size > RECORD_MAX ||
        bytes[ROLE_AT] < SDB_ROLE_READ || bytes[ROLE_AT] > SDB_ROLE_ADMIN ||
        !decode_name_and_scope(bytes, value.size, out_record))
        return FAIL(SDB_CORRUPT, "the record of a token is damaged");
    memcpy(info->id, key.data, TOKEN_ID_DIGITS);
    info->id[TOKEN_ID_DIGITS] = '\0';
    info->role = (sdb_role)bytes[ROLE_AT];
    info->created_ms = get_u64(bytes + CREATED_AT);
    info->expires_ms = get_u64(bytes + EXPIRES_AT);
    memcpy(out_record->hash, bytes + HASH_AT, TOKEN_HASH_BYTES);
    return SDB_OK;
}

/* Writers can delay the expiry of the record, but must not prolong a token. */
static sdb_status decode_valid_record(sdb_slice key, sdb_slice value,
                                      struct token_record *out_record)
{
    TRY(decode_record(key, value, out_record));
    const uint64_t expires_ms = out_record->info.expires_ms;

    return expires_ms && expires_ms <= sdb__clock_unix_ms() ? SDB_NOTFOUND : SDB_OK;
}

static sdb_status load_token(sdb_keyspace *tokens, const char *id, struct token_record *out_record)
{
    const sdb_slice key = {id, TOKEN_ID_DIGITS};
    uint8_t value[RECORD_MAX];
    size_t size = 0;
    const sdb_status status = sdb_get_copy(tokens, key, value, sizeof value, &size);

    if (status != SDB_OK && status != SDB_LIMIT) return status;
    return decode_valid_record(key, (sdb_slice){value, size}, out_record);
}

static sdb_status load_cached_token(sdb_db *db, const char *keyspace, const char *id,
                                    struct token_record *out_record)
{
    const sdb_slice key = {id, TOKEN_ID_DIGITS};
    uint8_t value[RECORD_MAX];
    sdb_keyspace *tokens = NULL;
    size_t size = 0;

    TRY(sdb__keyspace_cached(db, keyspace, &tokens));
    TRY(sdb__get_cached(tokens, key, value, sizeof value, &size));
    return decode_valid_record(key, (sdb_slice){value, size}, out_record);
}

sdb_status sdb__token_find_cached(sdb_db *db, const char *id, struct token_record *out_record)
{
    const sdb_status status = load_cached_token(db, TOKEN_KEYSPACE, id, out_record);

    return status == SDB_NOTFOUND ? load_cached_token(db, SCOPED_TOKEN_KEYSPACE, id, out_record)
                                  : status;
}

sdb_status sdb__token_find(sdb_db *db, bool is_scoped, const char *id,
                           struct token_record *out_record)
{
    sdb_keyspace *tokens;

    TRY(open_token_keyspace(db, is_scoped, SDB_KEYSPACE_MUST_EXIST, &tokens));
    return load_token(tokens, id, out_record);
}

struct token_change {
    sdb_db *db;
    const char *text; /* the token, or its id */
    struct token_spec spec;
};

static sdb_status check_name(const char *name)
{
    const size_t size = strlen(name);

    if (size > SDB_TOKEN_NAME_MAX)
        return FAIL(SDB_LIMIT, "a token's name may have at most %d bytes", SDB_TOKEN_NAME_MAX);
    for (const uint8_t *at = (const uint8_t *)name; *at; at++)
        if (*at < ' ' || *at == 0x7f || (*at == 0xc2 && at[1] < 0xa0))
            return FAIL(SDB_INVALID, "a token's name may not contain control characters");
    if (!size || !utf8_is_valid(name, size))
        return FAIL(SDB_INVALID, "a token's name must be UTF-8 and not empty");
    return SDB_OK;
}

/* Creates the keyspace of unscoped tokens in any case, because it marks a database as served. */
static sdb_status check_token_count(sdb_db *db, sdb_txn *txn, bool adds_scoped)
{
    uint64_t total = 0;

    for (int is_scoped = 0; is_scoped < 2; is_scoped++) {
        const unsigned flags = is_scoped && !adds_scoped ? SDB_KEYSPACE_MUST_EXIST : 0;
        sdb_keyspace *tokens;
        uint64_t count = 0;
        sdb_status status = open_token_keyspace(db, is_scoped, flags, &tokens);

        if (status == SDB_NOTFOUND) continue;
        if (status == SDB_OK) status = sdb_count(txn, tokens, NULL, &count);
        if (status == SDB_NOTFOUND) return FAIL(SDB_CONFLICT, "the keyspace of tokens is new");
        TRY(status);
        total += count;
    }
    if (total < SDB_TOKENS_MAX) return SDB_OK;
    return FAIL(SDB_LIMIT, "there are already %d tokens; revoke some", SDB_TOKENS_MAX);
}

sdb_status sdb__token_insert(sdb_db *db, sdb_txn *txn, const char *token, struct token_spec spec)
{
    char record[RECORD_MAX + 1] = {spec.scope ? SCOPED_RECORD_VERSION : RECORD_VERSION,
                                   (char)spec.role};
    const uint64_t now_ms = sdb__clock_unix_ms();
    const uint64_t expires_ms = spec.ttl_ms ? now_ms + spec.ttl_ms : 0;
    struct token_hasher *hasher = NULL;
    sdb_keyspace *tokens;
    sdb_status status;
    char *end;

    assert(!spec.scope || (*spec.scope && strlen(spec.scope) <= SDB_TOKEN_SCOPE_MAX));
    TRY(check_name(spec.name));
    if (spec.role < SDB_ROLE_READ || spec.role > SDB_ROLE_ADMIN)
        return FAIL(SDB_INVALID, "a token's role must be read, write or admin");
    if (spec.ttl_ms > MAX_TTL_MS) return FAIL(SDB_LIMIT, "a token may live at most 100 years");
    put_u64(record + CREATED_AT, now_ms);
    put_u64(record + EXPIRES_AT, expires_ms);
    end = stpcpy(record + NAME_AT, spec.name);
    if (spec.scope) end = stpcpy(end + 1, spec.scope);
    TRY(sdb__token_hasher_new(&hasher));
    status = sdb__token_hash(hasher, token, (uint8_t *)record + HASH_AT);
    sdb__token_hasher_free(hasher);
    TRY(status);
    TRY(check_token_count(db, txn, spec.scope != NULL));
    TRY(open_token_keyspace(db, spec.scope != NULL, 0, &tokens));
    return sdb_put_expiring(txn, tokens, (sdb_slice){token + TOKEN_ID_AT, TOKEN_ID_DIGITS},
                            (sdb_slice){record, (size_t)(end - record)}, expires_ms);
}

static sdb_status insert_durably(sdb_txn *txn, void *context)
{
    const struct token_change *change = context;

    sdb_txn_set_durability(txn, SDB_DURABILITY_FULL);
    return sdb__token_insert(change->db, txn, change->text, change->spec);
}

sdb_status sdb__token_store(sdb_db *db, const char *token, struct token_spec spec)
{
    struct token_change change = {db, token, spec};

    return sdb_txn_run(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE, insert_durably, &change, 0);
}

static sdb_status issue_token(sdb_db *db, struct token_spec spec, char out_token[SDB_TOKEN_TEXT])
{
    char token[SDB_TOKEN_TEXT];
    sdb_status status;

    TRY(sdb__token_generate(token));
    status = sdb__token_store(db, token, spec);
    if (status == SDB_OK) memcpy(out_token, token, sizeof token);
    OPENSSL_cleanse(token, sizeof token);
    return status;
}

sdb_status sdb_token_create(sdb_db *db, const char *name, sdb_role role, uint64_t ttl_ms,
                            char out_token[SDB_TOKEN_TEXT])
{
    if (!db || !name || !out_token)
        return FAIL(SDB_INVALID, "sdb_token_create: an argument is NULL");
    return issue_token(db, (struct token_spec){name, role, NULL, ttl_ms}, out_token);
}

sdb_status sdb_token_create_scoped(sdb_db *db, const char *name, const char *scope, uint64_t ttl_ms,
                                   char out_token[SDB_TOKEN_TEXT])
{
    struct token_spec spec = {name, SDB_ROLE_NONE, scope, ttl_ms};

    if (!db || !name || !scope || !out_token)
        return FAIL(SDB_INVALID, "sdb_token_create_scoped: an argument is NULL");
    TRY(sdb__scope_validate(scope, &spec.role));
    return issue_token(db, spec, out_token);
}

static sdb_status remove_token_record(sdb_db *db, sdb_txn *txn, bool is_scoped, const char *id)
{
    sdb_keyspace *tokens;

    if (strlen(id) != TOKEN_ID_DIGITS) return SDB_NOTFOUND;
    TRY(open_token_keyspace(db, is_scoped, SDB_KEYSPACE_MUST_EXIST, &tokens));
    return sdb_del(txn, tokens, (sdb_slice){id, TOKEN_ID_DIGITS});
}

sdb_status sdb__token_remove(sdb_db *db, sdb_txn *txn, const char *id)
{
    sdb_status status = remove_token_record(db, txn, false, id);

    if (status == SDB_NOTFOUND) status = remove_token_record(db, txn, true, id);
    if (status != SDB_NOTFOUND) return status;
    /* The text is not repeated, because it may be a whole token. */
    return FAIL(SDB_NOTFOUND, "no token has this id; an id is the 16 digits after \"sdb_\"");
}

static sdb_status remove_durably(sdb_txn *txn, void *context)
{
    const struct token_change *change = context;

    sdb_txn_set_durability(txn, SDB_DURABILITY_FULL);
    return sdb__token_remove(change->db, txn, change->text);
}

sdb_status sdb_token_revoke(sdb_db *db, const char *id)
{
    struct token_change change = {.db = db, .text = id};

    if (!db || !id) return FAIL(SDB_INVALID, "sdb_token_revoke: an argument is NULL");
    return sdb_txn_run(db, SDB_TXN_WRITE, remove_durably, &change, 0);
}

static sdb_status list_token_records(sdb_db *db, bool is_scoped, sdb_token_scope_fn fn,
                                     void *context)
{
    sdb_keyspace *tokens;
    sdb_cursor *cursor = NULL;
    sdb_txn *txn;
    sdb_status status;

    status = open_token_keyspace(db, is_scoped, SDB_KEYSPACE_MUST_EXIST, &tokens);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    TRY(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    status = sdb_cursor_open(txn, tokens, NULL, &cursor);
    while (status == SDB_OK) {
        struct token_record record;
        sdb_slice key, value;

        status = sdb_cursor_next(cursor, &key, &value);
        if (status == SDB_OK) status = decode_record(key, value, &record);
        if (status == SDB_OK && fn(context, &record.info, record.scope.text))
            status = FAIL(SDB_CANCELLED, "the listing of tokens was stopped");
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    return status == SDB_END ? SDB_OK : status;
}

sdb_status sdb_token_list_scopes(sdb_db *db, sdb_token_scope_fn fn, void *context)
{
    if (!db || !fn) return FAIL(SDB_INVALID, "sdb_token_list_scopes: an argument is NULL");
    TRY(list_token_records(db, false, fn, context));
    return list_token_records(db, true, fn, context);
}

struct token_visitor {
    int (*fn)(void *context, const sdb_token_info *info);
    void *context;
};

static int visit_without_scope(void *context, const sdb_token_info *info, const char *scope)
{
    const struct token_visitor *visitor = context;

    (void)scope;
    return visitor->fn(visitor->context, info);
}

sdb_status sdb_token_list(sdb_db *db, int (*fn)(void *context, const sdb_token_info *info),
                          void *context)
{
    if (!db || !fn) return FAIL(SDB_INVALID, "sdb_token_list: an argument is NULL");
    return sdb_token_list_scopes(db, visit_without_scope, &(struct token_visitor){fn, context});
}
