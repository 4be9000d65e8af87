/* SPDX-License-Identifier: Apache-2.0 */
/*
 * data_cipher.c: AES-256-OCB under subkeys of the data key.
 *
 * A nonce is a salt, which is random for each cipher, and a counter. The salt and the counter's
 * high bits select a subkey, and the counter is the IV under it.
 *
 * Short log records use libsodium's AES-256-GCM, whose fixed cost is lower. The top bit of their
 * counter says so, and gives them subkeys of their own. OpenSSL decrypts them, on any processor.
 *
 * A context serves one thread at a time, so a cipher has several for each direction. Each of them
 * keeps several subkeys ready: the pages of a file come from different openings, and changing the
 * subkey costs a third as much as decrypting one.
 */
#include "engine/crypto/data_cipher.h"

#include <assert.h>
#include <sched.h>
#include <stdatomic.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/fork_watch.h"
#include "engine/base/mem.h"
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/crypto/crypto_library.h"

#ifdef HAS_ENCRYPTION

#include <openssl/core_names.h>

enum { SALT_BYTES = 16, NONCE_BYTES = SALT_BYTES + 8, TAG_BYTES = 16, IV_BYTES = 12 };
enum { SUBKEY_BYTES = 32, SUBKEY_SHIFT = 20, LABEL_BYTES = 40 };
enum { CONTEXTS = 32, SUBKEYS = 16, GCM_MAX_BYTES = 384, AES_BLOCK_BYTES = 16 };
enum direction { DECRYPTING = 0, ENCRYPTING = 1 };

#define COUNTER_GCM (UINT64_C(1) << 63)

static_assert(NONCE_BYTES + TAG_BYTES == SEAL_BYTES, "a seal is a nonce and a tag");

struct subkey {
    void *state;             /* NULL: the entry is free */
    const struct aead *aead; /* NULL: the state is libsodium's */
    uint8_t name[NONCE_BYTES];
};

struct context {
    struct subkey *subkeys; /* SUBKEYS of them, or NULL before the first use */
    struct subkey *current; /* of the last message */
    unsigned replaced;      /* entries are replaced in turn */
    _Atomic bool is_busy;
    uint8_t padding[43]; /* to a cache line */
};

struct data_cipher {
    struct cipher base;
    struct user_key *user_key;
    uint8_t *data_key; /* in guarded memory */
    struct fork_watch watch;
    uint8_t salt[SALT_BYTES];
    _Atomic uint64_t counter;
    struct context contexts[2][CONTEXTS]; /* by direction */
};

/* Keyed BLAKE2b-256 of the purpose and the data. */
static void derive(const uint8_t *data_key, enum cipher_purpose purpose, const void *data,
                   size_t size, uint8_t *out)
{
    const uint8_t first = (uint8_t)purpose;
    crypto_generichash_state state;

    (void)sdb__crypto.crypto_generichash_init(&state, data_key, DATA_KEY_BYTES, CIPHER_MAC_BYTES);
    (void)sdb__crypto.crypto_generichash_update(&state, &first, 1);
    (void)sdb__crypto.crypto_generichash_update(&state, data, size);
    (void)sdb__crypto.crypto_generichash_final(&state, out, CIPHER_MAC_BYTES);
    sdb__crypto.sodium_memzero(&state, sizeof state);
}

void sdb__data_key_id(const uint8_t *data_key, uint8_t *out_id)
{
    uint8_t mac[CIPHER_MAC_BYTES];

    derive(data_key, CIPHER_KEY_ID, "", 0, mac);
    memcpy(out_id, mac, KEY_ID_BYTES);
}

const uint8_t *sdb__data_cipher_key(const struct cipher *cipher)
{
    return ((const struct data_cipher *)cipher)->data_key;
}

static void sign_data(const struct cipher *cipher, enum cipher_purpose purpose, const void *data,
                      size_t size, uint8_t *out_mac)
{
    assert(purpose != CIPHER_SUBKEY);
    derive(sdb__data_cipher_key(cipher), purpose, data, size, out_mac);
}

static bool verify_data(const struct cipher *cipher, enum cipher_purpose purpose, const void *data,
                        size_t size, const uint8_t *mac)
{
    uint8_t expected[CIPHER_MAC_BYTES];

    sign_data(cipher, purpose, data, size, expected);
    return sdb__crypto.sodium_memcmp(expected, mac, sizeof expected) == 0;
}

/* ---- contexts ----------------------------------------------------------------------------- */

/* A thread returns to the context that it had last, so that threads settle on different ones. */
static struct context *take_context(struct data_cipher *cipher, enum direction direction)
{
    static _Thread_local unsigned preferred;

    for (unsigned tries = 1;; tries++) {
        struct context *context = &cipher->contexts[direction][preferred];

        if (!atomic_exchange_explicit(&context->is_busy, true, memory_order_acquire))
            return context;
        preferred = (preferred + 1) % CONTEXTS;
        if (tries % CONTEXTS == 0) (void)sched_yield();
    }
}

static bool has_name(const struct subkey *subkey, const uint8_t *name)
{
    return memcmp(subkey->name, name, sizeof subkey->name) == 0 && subkey->state;
}

static void free_subkey(struct subkey *subkey)
{
    if (!subkey->state) return;
    if (subkey->aead) {
        subkey->aead->freectx(subkey->state); /* which wipes it */
    } else {
        sdb__crypto.sodium_memzero(subkey->state, sizeof(crypto_aead_aes256gcm_state));
        sdb__mem_free(&sdb__mem_default, subkey->state);
    }
    subkey->state = NULL;
}

static bool set_subkey(struct subkey *subkey, enum direction direction, const uint8_t *bytes)
{
    const struct aead *aead = subkey->aead;

    if (!subkey->state)
        subkey->state = aead ? aead->newctx(aead->provider)
                             : sdb__mem_alloc(&sdb__mem_default,
                                              sizeof(crypto_aead_aes256gcm_state));
    if (!subkey->state) return false;
    if (aead)
        return (direction == ENCRYPTING ? aead->encrypt_init : aead->decrypt_init)(
            subkey->state, bytes, SUBKEY_BYTES, NULL, 0, NULL);
    assert((uintptr_t)subkey->state % _Alignof(crypto_aead_aes256gcm_state) == 0);
    return sdb__crypto.crypto_aead_aes256gcm_beforenm(subkey->state, bytes) == 0;
}

/* Sets context->current. After a failure, end_message frees that entry. */
static bool select_subkey(const struct data_cipher *cipher, struct context *context,
                          enum direction direction, const uint8_t *name)
{
    const struct aead *aead = &sdb__crypto.aes_ocb;
    uint8_t bytes[SUBKEY_BYTES];
    struct subkey *subkey;
    bool is_done;

    if (!context->subkeys)
        context->subkeys = sdb__mem_zalloc(&sdb__mem_default, SUBKEYS, sizeof *subkey);
    if (!context->subkeys) return false;
    for (size_t i = 0; i < SUBKEYS; i++) {
        context->current = &context->subkeys[i];
        if (has_name(context->current, name)) return true;
    }
    if (get_u64(name + SALT_BYTES) & COUNTER_GCM >> SUBKEY_SHIFT)
        aead = direction == DECRYPTING ? &sdb__crypto.aes_gcm : NULL;
    context->current = subkey = &context->subkeys[context->replaced++ % SUBKEYS];
    if (subkey->aead != aead) free_subkey(subkey);
    subkey->aead = aead;
    memcpy(subkey->name, name, sizeof subkey->name);
    derive(cipher->data_key, CIPHER_SUBKEY, name, sizeof subkey->name, bytes);
    is_done = set_subkey(subkey, direction, bytes);
    sdb__crypto.sodium_memzero(bytes, sizeof bytes);
    return is_done;
}

/* ---- messages ----------------------------------------------------------------------------- */

struct message {
    uint8_t label[LABEL_BYTES], iv[IV_BYTES];
};

/* Returns the subkey of the nonce, or NULL. */
static inline const struct subkey *start_message(const struct data_cipher *cipher,
                                                 struct context *context, enum direction direction,
                                                 const struct cipher_label *label,
                                                 const uint8_t *nonce, struct message *out)
{
    const uint64_t counter = get_u64(nonce + SALT_BYTES);
    uint8_t name[NONCE_BYTES];

    put_u64(out->label, label->purpose);
    for (size_t i = 0; i < sizeof label->fields / sizeof *label->fields; i++)
        put_u64(out->label + 8 + 8 * i, MUTANT(cipher_label_ignored) ? 0 : label->fields[i]);
    put_u64(out->iv, counter);
    put_u32(out->iv + 8, 0);
    memcpy(name, nonce, SALT_BYTES);
    put_u64(name + SALT_BYTES, counter >> SUBKEY_SHIFT);
    if (context->current && has_name(context->current, name)) return context->current;
    return select_subkey(cipher, context, direction, name) ? context->current : NULL;
}

/* SDB_CORRUPT if the last step fails, which in decryption compares the tag. */
static sdb_status transform_message(const struct subkey *subkey, const struct message *message,
                                    const uint8_t *from, uint8_t *to, size_t size)
{
    const struct aead *aead = subkey->aead;
    size_t done = 0, ignored;

    if (!aead->update(subkey->state, NULL, &ignored, LABEL_BYTES, message->label, LABEL_BYTES) ||
        (size && !aead->update(subkey->state, to, &done, size, from, size)))
        return SDB_NOMEM;
    assert(size - done < AES_BLOCK_BYTES);
    return aead->final(subkey->state, to + done, &ignored, size - done) ? SDB_OK : SDB_CORRUPT;
}

/* An error that stays in OpenSSL's queue would be blamed on this thread's next TLS call. */
static sdb_status end_message(struct context *context, sdb_status status)
{
    if (status != SDB_OK && context->current) free_subkey(context->current);
    atomic_store_explicit(&context->is_busy, false, memory_order_release);
    if (status == SDB_OK) return SDB_OK;
    sdb__crypto.ERR_clear_error();
    return FAIL(status, status == SDB_CORRUPT ? "encrypted data failed authentication"
                                              : "the cipher failed, probably for lack of memory");
}

static bool encrypt_with(const struct subkey *subkey, const struct message *message,
                         const void *from, void *to, size_t size, uint8_t *out_tag)
{
    if (!subkey->aead)
        return sdb__crypto.crypto_aead_aes256gcm_encrypt_detached_afternm(
                   to, out_tag, NULL, from, size, message->label, LABEL_BYTES, NULL, message->iv,
                   subkey->state) == 0;
    OSSL_PARAM tag[] = {OSSL_PARAM_octet_string(OSSL_CIPHER_PARAM_AEAD_TAG, out_tag, TAG_BYTES),
                        OSSL_PARAM_END};

    return subkey->aead->encrypt_init(subkey->state, NULL, 0, message->iv, IV_BYTES, NULL) &&
           transform_message(subkey, message, from, to, size) == SDB_OK &&
           subkey->aead->get_ctx_params(subkey->state, tag);
}

static sdb_status encrypt_message(struct cipher *base, const struct cipher_label *label,
                                  const void *from, void *to, size_t size, uint8_t *out_seal)
{
    struct data_cipher *cipher = (struct data_cipher *)base;
    struct context *context = take_context(cipher, ENCRYPTING);
    uint64_t counter = atomic_fetch_add_explicit(&cipher->counter, !MUTANT(nonce_counter_stuck),
                                                 memory_order_relaxed);
    const struct subkey *subkey;
    struct message message;
    bool is_done;

    assert(counter < COUNTER_GCM);
    if (label->purpose == CIPHER_LOG && size <= GCM_MAX_BYTES && sdb__crypto.has_sodium_gcm)
        counter |= COUNTER_GCM;
    memcpy(out_seal, cipher->salt, SALT_BYTES);
    put_u64(out_seal + SALT_BYTES, counter);
    subkey = start_message(cipher, context, ENCRYPTING, label, out_seal, &message);
    is_done = subkey && encrypt_with(subkey, &message, from, to, size, out_seal + NONCE_BYTES);
    return end_message(context, is_done ? SDB_OK : SDB_NOMEM);
}

/* After SDB_CORRUPT, `to` has the decrypted bytes, which are not authentic. */
static inline sdb_status decrypt_in_context(const struct data_cipher *cipher,
                                            struct context *context,
                                            const struct cipher_label *label, const void *from,
                                            void *to, size_t size, const uint8_t *seal)
{
    const OSSL_PARAM tag[] = {
        OSSL_PARAM_octet_string(OSSL_CIPHER_PARAM_AEAD_TAG, (void *)(seal + NONCE_BYTES),
                                TAG_BYTES),
        OSSL_PARAM_END};
    struct message message;
    const struct subkey *subkey = start_message(cipher, context, DECRYPTING, label, seal, &message);

    if (!subkey || !subkey->aead->decrypt_init(subkey->state, NULL, 0, message.iv, IV_BYTES, tag))
        return SDB_NOMEM;
    return transform_message(subkey, &message, from, to, size);
}

static sdb_status decrypt_message(struct cipher *base, const struct cipher_label *label,
                                  const void *from, void *to, size_t size, const uint8_t *seal)
{
    struct data_cipher *cipher = (struct data_cipher *)base;
    struct context *context = take_context(cipher, DECRYPTING);
    sdb_status status = decrypt_in_context(cipher, context, label, from, to, size, seal);

    if (status == SDB_CORRUPT && MUTANT(cipher_tag_ignored)) status = SDB_OK;
    if (status == SDB_CORRUPT) sdb__crypto.sodium_memzero(to, size);
    return end_message(context, status);
}

/* The label affects only the tag, so any will do. */
static sdb_status decrypt_unverified(struct cipher *base, const void *from, void *to, size_t size,
                                     const uint8_t *seal)
{
    struct data_cipher *cipher = (struct data_cipher *)base;
    struct context *context = take_context(cipher, DECRYPTING);
    const sdb_status status = decrypt_in_context(
        cipher, context, &(struct cipher_label){CIPHER_PAGE, {0}}, from, to, size, seal);

    if (status == SDB_CORRUPT) sdb__crypto.ERR_clear_error();
    return end_message(context, status == SDB_CORRUPT ? SDB_OK : status);
}

/* ---- opening and closing ------------------------------------------------------------------ */

static void free_subkeys(struct context *context)
{
    for (size_t i = 0; context->subkeys && i < SUBKEYS; i++) free_subkey(&context->subkeys[i]);
    sdb__mem_free(&sdb__mem_default, context->subkeys);
}

static void close_cipher(struct cipher *base)
{
    struct data_cipher *cipher = (struct data_cipher *)base;

    for (size_t i = 0; i < CONTEXTS; i++) {
        free_subkeys(&cipher->contexts[DECRYPTING][i]);
        free_subkeys(&cipher->contexts[ENCRYPTING][i]);
    }
    sdb__fork_watch_remove(&cipher->watch);
    sdb__crypto.sodium_free(cipher->data_key);
    sdb__user_key_release(cipher->user_key);
    sdb__mem_free(&sdb__mem_default, cipher);
}

static sdb_status open_with_data_key(const sdb_encryption_key *key, const uint8_t *header,
                                     struct cipher **out_cipher)
{
    const struct data_cipher *cipher = (const struct data_cipher *)key;
    const uint8_t *own = cipher->base.header;

    if (header && memcmp(header + KEY_ID_AT, own + KEY_ID_AT, KEY_ID_BYTES) != 0)
        return sdb__user_key_open(cipher->user_key, header, out_cipher);
    return sdb__data_cipher_new(cipher->user_key, cipher->data_key, header ? header : own,
                                out_cipher);
}

/* The child of a fork inherits no memory locks. */
static void lock_data_key(void *data_key)
{
    (void)sdb__crypto.sodium_mlock(data_key, DATA_KEY_BYTES);
}

sdb_status sdb__data_cipher_new(struct user_key *user_key, const uint8_t *data_key,
                                const uint8_t *header, struct cipher **out_cipher)
{
    struct data_cipher *cipher = sdb__mem_zalloc(&sdb__mem_default, 1, sizeof *cipher);

    if (!cipher) return SDB_NOMEM;
    cipher->data_key = sdb__crypto.sodium_malloc(DATA_KEY_BYTES);
    if (!cipher->data_key) {
        sdb__mem_free(&sdb__mem_default, cipher);
        return FAIL(SDB_NOMEM, "out of memory for a key");
    }
    sdb__fork_watch_add(&cipher->watch, lock_data_key, cipher->data_key);
    cipher->base = (struct cipher){.key = {open_with_data_key}, .close = close_cipher,
                                   .encrypt = encrypt_message, .decrypt = decrypt_message,
                                   .sign = sign_data, .verify = verify_data,
                                   .write_run = sdb__sealed_run_write,
                                   .read_run = sdb__sealed_run_read,
                                   .decrypt_unverified = decrypt_unverified};
    memcpy(cipher->base.header, header, KEY_HEADER_BYTES);
    memcpy(cipher->data_key, data_key, DATA_KEY_BYTES);
    if (!MUTANT(nonce_salt_constant)) sdb__crypto.randombytes_buf(cipher->salt, SALT_BYTES);
    cipher->user_key = sdb__user_key_retain(user_key);
    *out_cipher = &cipher->base;
    return SDB_OK;
}

#endif
