/* SPDX-License-Identifier: Apache-2.0 */
/*
 * user_key.c: derives a wrapping key from a user's secret, and wraps the data key with it.
 *
 * A key remembers the wrapping key that it derived last, so that opening a file again does not
 * repeat Argon2id. The cost that a header may ask for is bounded, because it is read before
 * anything has been authenticated.
 */
#include "engine/crypto/user_key.h"

#include <assert.h>
#include <pthread.h>
#include <sdb/encryption.h>
#include <stdatomic.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/fork_watch.h"
#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/crypto/crypto_library.h"
#include "engine/crypto/data_cipher.h"

#ifdef HAS_ENCRYPTION

enum { /* offsets in a key header */
    AT_SUITE = 0,
    AT_KDF = 4,
    AT_PASSES = 8,
    AT_MEMORY = 12,
    AT_SALT = 16,
    AT_NONCE = 32, /* all before it determines the wrapping key */
    AT_WRAPPED = 56
};
enum { SUITE_VERSION = 1, KDF_RAW = 0, KDF_ARGON2ID = 1 };
enum { PASSES = 3, MEMORY_KIB = 64 * 1024 }; /* RFC 9106, section 4, with one lane */
enum { PASSES_MAX = 8, MEMORY_KIB_MIN = 8, MEMORY_KIB_MAX = 1024 * 1024 };
enum { WRAPPING_KEY_BYTES = 32, RAW_KEY_DIGITS = 2 * SDB_RAW_KEY_BYTES };

static_assert(AT_NONCE - AT_SALT == crypto_pwhash_SALTBYTES, "the salt fits");
static_assert(AT_WRAPPED - AT_NONCE == crypto_aead_xchacha20poly1305_ietf_NPUBBYTES, "the nonce");
static_assert(KEY_ID_AT - AT_WRAPPED == DATA_KEY_BYTES + crypto_aead_xchacha20poly1305_ietf_ABYTES,
              "the wrapped key fits");

struct secrets {
    uint8_t wrapping_key[WRAPPING_KEY_BYTES];
    uint8_t secret[SDB_PASSPHRASE_MAX];
};

struct user_key {
    sdb_encryption_key base;
    _Atomic unsigned references;
    uint32_t kdf;
    size_t size;
    struct secrets *secrets; /* in guarded memory */
    struct fork_watch watch;

    pthread_mutex_t lock;          /* for the wrapping key, and: */
    uint8_t derived_for[AT_NONCE]; /* zeros: there is none */
};

struct user_key *sdb__user_key_retain(struct user_key *key)
{
    atomic_fetch_add(&key->references, 1);
    return key;
}

void sdb__user_key_release(struct user_key *key)
{
    if (!key || atomic_fetch_sub(&key->references, 1) > 1) return;
    sdb__fork_watch_remove(&key->watch);
    sdb__crypto.sodium_free(key->secrets);
    (void)pthread_mutex_destroy(&key->lock);
    sdb__mem_free(&sdb__mem_default, key);
}

/* ---- wrapping ----------------------------------------------------------------------------- */

static sdb_status derive_locked(struct user_key *key, const uint8_t *header)
{
    struct secrets *secrets = key->secrets;

    if (memcmp(key->derived_for, header, sizeof key->derived_for) == 0) return SDB_OK;
    memset(key->derived_for, 0, sizeof key->derived_for);
    if (key->kdf == KDF_RAW)
        (void)sdb__crypto.crypto_generichash(secrets->wrapping_key, WRAPPING_KEY_BYTES,
                                             header + AT_SALT, AT_NONCE - AT_SALT, secrets->secret,
                                             key->size);
    else if (sdb__crypto.crypto_pwhash(secrets->wrapping_key, WRAPPING_KEY_BYTES,
                                       (const char *)secrets->secret, key->size, header + AT_SALT,
                                       get_u32(header + AT_PASSES),
                                       (size_t)get_u32(header + AT_MEMORY) * 1024,
                                       crypto_pwhash_ALG_ARGON2ID13) != 0)
        return FAIL(SDB_NOMEM, "out of memory: deriving a key from the passphrase takes %u KiB",
                    get_u32(header + AT_MEMORY));
    memcpy(key->derived_for, header, sizeof key->derived_for);
    return SDB_OK;
}

static sdb_status wrap(struct user_key *key, const uint8_t *data_key, uint8_t *out_header)
{
    uint8_t header[KEY_HEADER_BYTES] = {0};
    sdb_status status;

    put_u32(header + AT_SUITE, SUITE_VERSION);
    put_u32(header + AT_KDF, key->kdf);
    if (key->kdf == KDF_ARGON2ID) {
        put_u32(header + AT_PASSES, PASSES);
        put_u32(header + AT_MEMORY, MEMORY_KIB);
    }
    sdb__crypto.randombytes_buf(header + AT_SALT, AT_WRAPPED - AT_SALT); /* and the nonce */
    sdb__data_key_id(data_key, header + KEY_ID_AT);
    (void)pthread_mutex_lock(&key->lock);
    status = derive_locked(key, header);
    if (status == SDB_OK)
        (void)sdb__crypto.crypto_aead_xchacha20poly1305_ietf_encrypt(
            header + AT_WRAPPED, NULL, data_key, DATA_KEY_BYTES, header, AT_NONCE, NULL,
            header + AT_NONCE, key->secrets->wrapping_key);
    (void)pthread_mutex_unlock(&key->lock);
    if (status == SDB_OK) memcpy(out_header, header, sizeof header);
    return status;
}

static sdb_status check_header(const uint8_t *header)
{
    const uint32_t kdf = get_u32(header + AT_KDF), passes = get_u32(header + AT_PASSES);
    const uint32_t memory = get_u32(header + AT_MEMORY);

    if (get_u32(header + AT_SUITE) != SUITE_VERSION || kdf > KDF_ARGON2ID)
        return FAIL(SDB_INVALID, "the database has cipher suite %u and key derivation %u: use a "
                    "newer sdb", get_u32(header + AT_SUITE), kdf);
    if (kdf == KDF_ARGON2ID &&
        (passes < 1 || passes > PASSES_MAX || memory < MEMORY_KIB_MIN || memory > MEMORY_KIB_MAX))
        return FAIL(SDB_INVALID, "the database asks for Argon2id with %u passes over %u KiB; the "
                    "limits are 1 to %d passes and %d to %d KiB", passes, memory, PASSES_MAX,
                    MEMORY_KIB_MIN, MEMORY_KIB_MAX);
    return SDB_OK;
}

static sdb_status fail_wrong_key(void)
{
    return FAIL(SDB_WRONG_KEY, "wrong encryption key");
}

static sdb_status unwrap(struct user_key *key, const uint8_t *header, uint8_t *out_data_key)
{
    uint8_t id[KEY_ID_BYTES];
    sdb_status status;

    TRY(check_header(header));
    if (get_u32(header + AT_KDF) != key->kdf) return fail_wrong_key();
    (void)pthread_mutex_lock(&key->lock);
    status = derive_locked(key, header);
    if (status == SDB_OK &&
        sdb__crypto.crypto_aead_xchacha20poly1305_ietf_decrypt(
            out_data_key, NULL, NULL, header + AT_WRAPPED, KEY_ID_AT - AT_WRAPPED, header, AT_NONCE,
            header + AT_NONCE, key->secrets->wrapping_key) != 0)
        status = fail_wrong_key();
    (void)pthread_mutex_unlock(&key->lock);
    TRY(status);
    /* Poly1305 does not commit to its key: one header could be crafted to test many guesses. */
    sdb__data_key_id(out_data_key, id);
    return memcmp(id, header + KEY_ID_AT, sizeof id) == 0 ? SDB_OK : fail_wrong_key();
}

sdb_status sdb__user_key_open(struct user_key *key, const uint8_t *header,
                              struct cipher **out_cipher)
{
    uint8_t data_key[DATA_KEY_BYTES] = {0}, created[KEY_HEADER_BYTES];
    sdb_status status;

    if (header) {
        status = unwrap(key, header, data_key);
    } else {
        sdb__crypto.randombytes_buf(data_key, sizeof data_key);
        status = wrap(key, data_key, created);
    }
    if (status == SDB_OK)
        status = sdb__data_cipher_new(key, data_key, header ? header : created, out_cipher);
    sdb__crypto.sodium_memzero(data_key, sizeof data_key);
    return status;
}

static sdb_status open_with_user_key(const sdb_encryption_key *key, const uint8_t *header,
                                     struct cipher **out_cipher)
{
    return sdb__user_key_open((struct user_key *)key, header, out_cipher);
}

sdb_status sdb__user_key_rewrap(const sdb_encryption_key *key, struct cipher *cipher)
{
    assert(key->open == open_with_user_key);
    return wrap((struct user_key *)key, sdb__data_cipher_key(cipher), cipher->header);
}

/* ---- creating keys ------------------------------------------------------------------------ */

/* The child of a fork inherits no memory locks. */
static void lock_secrets(void *secrets)
{
    (void)sdb__crypto.sodium_mlock(secrets, sizeof(struct secrets));
}

static sdb_status new_key(uint32_t kdf, const void *secret, size_t size,
                          sdb_encryption_key **out_key)
{
    struct user_key *key = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *key);

    if (!key) return SDB_NOMEM;
    key->secrets = sdb__crypto.sodium_malloc(sizeof *key->secrets);
    if (!key->secrets) {
        sdb__mem_free(&sdb__mem_default, key);
        return FAIL(SDB_NOMEM, "out of memory for a key");
    }
    sdb__fork_watch_add(&key->watch, lock_secrets, key->secrets);
    assert(size <= sizeof key->secrets->secret);
    memcpy(key->secrets->secret, secret, size);
    key->base.open = open_with_user_key;
    key->references = 1;
    key->kdf = kdf;
    key->size = size;
    (void)pthread_mutex_init(&key->lock, NULL);
    *out_key = &key->base;
    return SDB_OK;
}

sdb_status sdb_encryption_key_from_bytes(const void *bytes, size_t size,
                                         sdb_encryption_key **out_key)
{
    if (!bytes || !out_key || size != SDB_RAW_KEY_BYTES)
        return FAIL(SDB_INVALID, "a raw key must have %d bytes", SDB_RAW_KEY_BYTES);
    TRY(sdb__crypto_load());
    return new_key(KDF_RAW, bytes, size, out_key);
}

static bool parse_raw_key(const char *text, size_t size, uint8_t out[SDB_RAW_KEY_BYTES])
{
    return size == RAW_KEY_DIGITS + 3 && (text[0] == 'x' || text[0] == 'X') && text[1] == '\'' &&
           text[size - 1] == '\'' &&
           sdb__crypto.sodium_hex2bin(out, SDB_RAW_KEY_BYTES, text + 2, RAW_KEY_DIGITS, NULL, NULL,
                                      NULL) == 0;
}

sdb_status sdb_encryption_key_from_text(const char *text, size_t size, sdb_encryption_key **out_key)
{
    uint8_t raw[SDB_RAW_KEY_BYTES];
    sdb_status status;

    if (!text || !out_key || size == 0 || size > SDB_PASSPHRASE_MAX)
        return FAIL(SDB_INVALID, "a passphrase must have 1 to %d bytes", SDB_PASSPHRASE_MAX);
    TRY(sdb__crypto_load());
    status = parse_raw_key(text, size, raw) ? new_key(KDF_RAW, raw, sizeof raw, out_key)
                                            : new_key(KDF_ARGON2ID, text, size, out_key);
    sdb__crypto.sodium_memzero(raw, sizeof raw);
    return status;
}

void sdb_encryption_key_free(sdb_encryption_key *key)
{
    sdb__user_key_release((struct user_key *)key);
}

#else /* No key can be created, so these fail with the reason. */

sdb_status sdb_encryption_key_from_bytes(const void *bytes, size_t size,
                                         sdb_encryption_key **out_key)
{
    return sdb_encryption_key_from_text(bytes, size, out_key);
}

sdb_status sdb_encryption_key_from_text(const char *text, size_t size, sdb_encryption_key **out_key)
{
    (void)text;
    (void)size;
    (void)out_key;
    return sdb__crypto_load();
}

sdb_status sdb__user_key_rewrap(const sdb_encryption_key *key, struct cipher *cipher)
{
    (void)key;
    (void)cipher;
    return sdb__crypto_load();
}

void sdb_encryption_key_free(sdb_encryption_key *key)
{
    assert(!key);
    (void)key;
}

#endif
