/* SPDX-License-Identifier: Apache-2.0 */
/* crypto_library.c: loads libsodium and libcrypto. */
#include "engine/crypto/crypto_library.h"

#include <pthread.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/dynamic_library.h"
#include "engine/base/status.h"

#ifdef HAS_ENCRYPTION

struct crypto_library sdb__crypto;

static struct library_problem load_problem;

static void take_functions(const OSSL_DISPATCH *entry, struct aead *aead)
{
#define TAKE(id, name)                                                                             \
    if (entry->function_id == OSSL_FUNC_CIPHER_##id) aead->name = OSSL_FUNC_cipher_##name(entry)
    for (; entry->function_id; entry++) {
        TAKE(NEWCTX, newctx);
        TAKE(FREECTX, freectx);
        TAKE(ENCRYPT_INIT, encrypt_init);
        TAKE(DECRYPT_INIT, decrypt_init);
        TAKE(UPDATE, update);
        TAKE(FINAL, final);
        TAKE(GET_CTX_PARAMS, get_ctx_params);
    }
#undef TAKE
}

/* `names` has colons between them. */
static bool lists_algorithm(const char *names, const char *name)
{
    for (size_t size; *names; names += size + (names[size] == ':')) {
        size = strcspn(names, ":");
        if (size == strlen(name) && ascii_ncasecmp(names, name, size) == 0) return true;
    }
    return false;
}

/* OpenSSL's configuration chooses the provider. */
static bool load_aead(const char *name, struct aead *aead)
{
    const OSSL_ALGORITHM *algorithms;
    const OSSL_PROVIDER *provider;
    int no_cache;

    aead->fetched = sdb__crypto.EVP_CIPHER_fetch(NULL, name, NULL);
    if (!aead->fetched) return false;
    provider = sdb__crypto.EVP_CIPHER_get0_provider(aead->fetched);
    aead->provider = sdb__crypto.OSSL_PROVIDER_get0_provider_ctx(provider);
    algorithms = sdb__crypto.OSSL_PROVIDER_query_operation(provider, OSSL_OP_CIPHER, &no_cache);
    for (const OSSL_ALGORITHM *at = algorithms; at && at->algorithm_names && !aead->newctx; at++)
        if (lists_algorithm(at->algorithm_names, name)) take_functions(at->implementation, aead);
    sdb__crypto.OSSL_PROVIDER_unquery_operation(provider, OSSL_OP_CIPHER, algorithms);
    return aead->newctx && aead->freectx && aead->encrypt_init && aead->decrypt_init &&
           aead->update && aead->final && aead->get_ctx_params;
}

static void load_libraries(void)
{
#define CRYPTO_SYMBOL(name) {#name, (void *)&sdb__crypto.name, false},
    const struct library_symbol sodium[] = {SODIUM_FUNCTIONS(CRYPTO_SYMBOL)};
    const struct library_symbol openssl[] = {OPENSSL_FUNCTIONS(CRYPTO_SYMBOL)};
#undef CRYPTO_SYMBOL

    sdb__library_load(SODIUM_LIBRARY_VERSION_MAJOR < 26 ? "libsodium.so.23" : "libsodium.so.26",
                      sodium, sizeof sodium / sizeof *sodium, &load_problem);
    if (load_problem.text[0]) return;
    sdb__library_load("libcrypto.so." OPENSSL_MSTR(OPENSSL_SHLIB_VERSION), openssl,
                      sizeof openssl / sizeof *openssl, &load_problem);
    if (load_problem.text[0]) return;
    if (sdb__crypto.sodium_init() < 0) {
        load_problem = (struct library_problem){"libsodium cannot be initialized"};
        return;
    }
    sdb__crypto.has_sodium_gcm = sdb__crypto.crypto_aead_aes256gcm_is_available();
    /* A background thread or an exit handler may still write a database while the program ends. */
    if (sdb__crypto.OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, NULL) &&
        load_aead("AES-256-OCB", &sdb__crypto.aes_ocb) &&
        load_aead("AES-256-GCM", &sdb__crypto.aes_gcm))
        return;
    sdb__crypto.ERR_clear_error();
    load_problem = (struct library_problem){"OpenSSL's configuration lacks AES-256-OCB or -GCM"};
}

sdb_status sdb__crypto_load(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, load_libraries);
    if (!load_problem.text[0]) return SDB_OK;
    return FAIL(SDB_INVALID, "encryption is not available: %s", load_problem.text);
}

#else

sdb_status sdb__crypto_load(void)
{
    return FAIL(SDB_INVALID, "encryption is not available: sdb was built without libsodium or "
                             "OpenSSL");
}

#endif
