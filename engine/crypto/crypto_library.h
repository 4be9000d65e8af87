/* SPDX-License-Identifier: Apache-2.0 */
/* crypto_library.h: the functions of libsodium and libcrypto, which are loaded at first use. */
#ifndef SDB_ENGINE_CRYPTO_CRYPTO_LIBRARY_H
#define SDB_ENGINE_CRYPTO_CRYPTO_LIBRARY_H

#include <sdb/status.h>
#include <stdbool.h>

#if defined(HAVE_SODIUM) && defined(HAVE_OPENSSL)
#define HAS_ENCRYPTION 1

#include <openssl/core_dispatch.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/provider.h>
#include <sodium.h>

#define SODIUM_FUNCTIONS(X)                                                                        \
    X(sodium_init) X(sodium_malloc) X(sodium_free) X(sodium_memzero) X(sodium_memcmp)              \
    X(sodium_hex2bin) X(randombytes_buf) X(crypto_pwhash) X(crypto_generichash)                    \
    X(crypto_generichash_init) X(crypto_generichash_update) X(crypto_generichash_final)            \
    X(crypto_aead_aes256gcm_is_available) X(crypto_aead_aes256gcm_beforenm)                        \
    X(crypto_aead_aes256gcm_encrypt_detached_afternm) X(sodium_mlock)                              \
    X(crypto_aead_xchacha20poly1305_ietf_encrypt) X(crypto_aead_xchacha20poly1305_ietf_decrypt)
#define OPENSSL_FUNCTIONS(X)                                                                       \
    X(OPENSSL_init_crypto) X(ERR_clear_error) X(EVP_CIPHER_fetch) X(EVP_CIPHER_get0_provider)      \
    X(OSSL_PROVIDER_get0_provider_ctx) X(OSSL_PROVIDER_query_operation)                            \
    X(OSSL_PROVIDER_unquery_operation)

/*
 * A cipher as its OpenSSL provider exports it; see provider-cipher(7). The EVP functions would look
 * up the length of the IV by name for each message.
 */
struct aead {
    EVP_CIPHER *fetched; /* keeps the provider loaded */
    void *provider;
    OSSL_FUNC_cipher_newctx_fn *newctx;
    OSSL_FUNC_cipher_freectx_fn *freectx;
    OSSL_FUNC_cipher_encrypt_init_fn *encrypt_init;
    OSSL_FUNC_cipher_decrypt_init_fn *decrypt_init;
    OSSL_FUNC_cipher_update_fn *update;
    OSSL_FUNC_cipher_final_fn *final;
    OSSL_FUNC_cipher_get_ctx_params_fn *get_ctx_params;
};

struct crypto_library {
#define CRYPTO_MEMBER(name) __typeof__(name) *(name);
    SODIUM_FUNCTIONS(CRYPTO_MEMBER)
    OPENSSL_FUNCTIONS(CRYPTO_MEMBER)
#undef CRYPTO_MEMBER
    struct aead aes_ocb, aes_gcm;
    bool has_sodium_gcm; /* it needs AES instructions */
};

/* Valid after sdb__crypto_load has succeeded, which it has wherever a key exists. */
extern struct crypto_library sdb__crypto;
#endif

/* SDB_INVALID, with the reason, if encryption is not available. */
SDB_MUST_USE sdb_status sdb__crypto_load(void);

#endif
