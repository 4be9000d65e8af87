/* SPDX-License-Identifier: Apache-2.0 */
/* notify_crypto.h: the signatures and the encryption that providers require, with OpenSSL. */
#ifndef SDB_SERVICES_MESSAGING_NOTIFY_HTTP_NOTIFY_CRYPTO_H
#define SDB_SERVICES_MESSAGING_NOTIFY_HTTP_NOTIFY_CRYPTO_H

#include "services/messaging/notify/store/notify_store.h"

const char *sdb__notify_base64(struct notify_pool *pool, sdb_slice bytes);
/* In base64. `digest` is "SHA1" or "SHA256". A failure sets pool->failed. */
const char *sdb__notify_hmac(struct notify_pool *pool, const char *digest, sdb_slice key,
                             const char *text);
/* The "v1,..." of Standard Webhooks. `secret` starts with "whsec_". */
const char *sdb__notify_sign_webhook(struct notify_pool *pool, const char *secret, const char *id,
                                     const char *timestamp, const char *body);

struct notify_jwt {
    const char *token;
    const char *public_key; /* of a P-256 key, in base64url */
};

/* Signs with the provider's private_key and key_id: RS256 for FCM, and otherwise ES256. */
sdb_status sdb__notify_sign_jwt(struct notify_pool *pool, struct json provider, const char *claims,
                                struct notify_jwt *out_jwt);
/* Encrypts for the p256dh and auth of an address, as one aes128gcm record (RFC 8291). */
sdb_status sdb__notify_encrypt_push(struct notify_pool *pool, struct json address, const char *text,
                                    sdb_slice *out_body);

#endif
