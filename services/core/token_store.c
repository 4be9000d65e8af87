/* SPDX-License-Identifier: Apache-2.0 */
/*
 * token_store.c: creates, lists and revokes tokens, in the keyspace "sdb/tokens".
 *
 * A token is "sdb_", a public id of 16 hex digits, "_" and a secret of 160 random bits in hex. The
 * key of its record is the id. The record expires with the token, and has these fields:
 *
 *     version (1 byte: 1), role (1), created_ms (8), expires_ms (8), SHA-256 of the token, name
 *
 * A secret that is random cannot be guessed from its hash, so a slow password hash adds nothing.
 */
#include "services/core/token_store.h"

#include <inttypes.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "engine/text/text_writer.h"
#include "engine/text/utf8.h"

#define MAX_TTL_MS (UINT64_C(100) * 365 * 86400000)

enum {
    RECORD_VERSION = 1,
    ROLE_AT = 1,
    CREATED_AT = 2,
    EXPIRES_AT = 10,
    HASH_AT = 18,
    NAME_AT = HASH_AT + TOKEN_HASH_BYTES,
    RECORD_MAX = NAME_AT + SDB_TOKEN_NAME_MAX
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

static sdb_status decode_record(sdb_slice key, sdb_slice value, struct token_record *out_record)
{
    const uint8_t *bytes = value.data;
    sdb_token_info *info = &out_record->info;

    if (key.size != TOKEN_ID_DIGITS || value.size < NAME_AT || value.size > RECORD_MAX ||
        bytes[0] != RECORD_VERSION || bytes[ROLE_AT] < SDB_ROLE_READ ||
        bytes[ROLE_AT] > SDB_ROLE_ADMIN)
        return FAIL(SDB_CORRUPT, "a record in " TOKEN_KEYSPACE " is damaged or of a newer version");
    memcpy(info->id, key.data, TOKEN_ID_DIGITS);
    info->id[TOKEN_ID_DIGITS] = '\0';
    memcpy(info->name, bytes + NAME_AT, value.size - NAME_AT);
    info->name[value.size - NAME_AT] = '\0';
    info->role = (sdb_role)bytes[ROLE_AT];
    info->created_ms = get_u64(bytes + CREATED_AT);
    info->expires_ms = get_u64(bytes + EXPIRES_AT);
    memcpy(out_record->hash, bytes + HASH_AT, TOKEN_HASH_BYTES);
    return SDB_OK;
}

sdb_status sdb__token_load(sdb_keyspace *tokens, const char *id, struct token_record *out_record)
{
    const sdb_slice key = {id, TOKEN_ID_DIGITS};
    uint8_t value[RECORD_MAX];
    size_t size = 0;
    const sdb_status status = sdb_get_copy(tokens, key, value, sizeof value, &size);

    if (status != SDB_OK && status != SDB_LIMIT) return status;
    return decode_record(key, (sdb_slice){value, size}, out_record);
}

struct token_change {
    sdb_db *db;
    const char *text; /* the token, or its id */
    const char *name;
    sdb_role role;
    uint64_t ttl_ms;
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

sdb_status sdb__token_insert(sdb_db *db, sdb_txn *txn, const char *token, const char *name,
                             sdb_role role, uint64_t ttl_ms)
{
    uint8_t record[RECORD_MAX + 1] = {RECORD_VERSION, (uint8_t)role};
    const uint64_t now_ms = sdb__clock_unix_ms(), expires_ms = ttl_ms ? now_ms + ttl_ms : 0;
    struct token_hasher *hasher = NULL;
    sdb_keyspace *tokens;
    uint64_t count = 0;
    sdb_status status;

    TRY(check_name(name));
    if (role < SDB_ROLE_READ || role > SDB_ROLE_ADMIN)
        return FAIL(SDB_INVALID, "a token's role must be read, write or admin");
    if (ttl_ms > MAX_TTL_MS) return FAIL(SDB_LIMIT, "a token may live at most 100 years");
    put_u64(record + CREATED_AT, now_ms);
    put_u64(record + EXPIRES_AT, expires_ms);
    memcpy(record + NAME_AT, name, strlen(name) + 1);
    TRY(sdb__token_hasher_new(&hasher));
    status = sdb__token_hash(hasher, token, record + HASH_AT);
    sdb__token_hasher_free(hasher);
    TRY(status);
    TRY(sdb_keyspace_open(db, TOKEN_KEYSPACE, 0, &tokens));
    status = sdb_count(txn, tokens, NULL, &count);
    if (status == SDB_NOTFOUND) return FAIL(SDB_CONFLICT, "the keyspace of tokens is new");
    TRY(status);
    if (count >= SDB_TOKENS_MAX)
        return FAIL(SDB_LIMIT, "there are already %d tokens; revoke some", SDB_TOKENS_MAX);
    return sdb_put_expiring(txn, tokens, (sdb_slice){token + TOKEN_ID_AT, TOKEN_ID_DIGITS},
                            (sdb_slice){record, NAME_AT + strlen(name)}, expires_ms);
}

static sdb_status insert_durably(sdb_txn *txn, void *context)
{
    const struct token_change *change = context;

    sdb_txn_set_durability(txn, SDB_DURABILITY_FULL);
    return sdb__token_insert(change->db, txn, change->text, change->name, change->role,
                             change->ttl_ms);
}

sdb_status sdb__token_store(sdb_db *db, const char *token, const char *name, sdb_role role,
                            uint64_t ttl_ms)
{
    struct token_change change = {db, token, name, role, ttl_ms};

    return sdb_txn_run(db, SDB_TXN_WRITE | SDB_TXN_SERIALIZABLE, insert_durably, &change, 0);
}

sdb_status sdb_token_create(sdb_db *db, const char *name, sdb_role role, uint64_t ttl_ms,
                            char out_token[SDB_TOKEN_TEXT])
{
    char token[SDB_TOKEN_TEXT];
    sdb_status status;

    if (!db || !name || !out_token)
        return FAIL(SDB_INVALID, "sdb_token_create: an argument is NULL");
    TRY(sdb__token_generate(token));
    status = sdb__token_store(db, token, name, role, ttl_ms);
    if (status == SDB_OK) memcpy(out_token, token, sizeof token);
    OPENSSL_cleanse(token, sizeof token);
    return status;
}

sdb_status sdb__token_remove(sdb_db *db, sdb_txn *txn, const char *id)
{
    sdb_keyspace *tokens = NULL;
    sdb_status status = SDB_NOTFOUND;

    if (strlen(id) == TOKEN_ID_DIGITS)
        status = sdb_keyspace_open(db, TOKEN_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &tokens);
    if (status == SDB_OK) status = sdb_del(txn, tokens, (sdb_slice){id, TOKEN_ID_DIGITS});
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

sdb_status sdb_token_list(sdb_db *db, int (*fn)(void *context, const sdb_token_info *info),
                          void *context)
{
    sdb_keyspace *tokens;
    sdb_cursor *cursor = NULL;
    sdb_txn *txn;
    sdb_status status;

    if (!db || !fn) return FAIL(SDB_INVALID, "sdb_token_list: an argument is NULL");
    status = sdb_keyspace_open(db, TOKEN_KEYSPACE, SDB_KEYSPACE_MUST_EXIST, &tokens);
    if (status != SDB_OK) return status == SDB_NOTFOUND ? SDB_OK : status;
    TRY(sdb_txn_begin(db, SDB_TXN_READ, &txn));
    status = sdb_cursor_open(txn, tokens, NULL, &cursor);
    while (status == SDB_OK) {
        struct token_record record;
        sdb_slice key, value;

        status = sdb_cursor_next(cursor, &key, &value);
        if (status == SDB_OK) status = decode_record(key, value, &record);
        if (status == SDB_OK && fn(context, &record.info))
            status = FAIL(SDB_CANCELLED, "the listing of tokens was stopped");
    }
    sdb_cursor_close(cursor);
    sdb_txn_abort(txn);
    return status == SDB_END ? SDB_OK : status;
}
