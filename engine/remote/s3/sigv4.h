/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sigv4.h: AWS Signature Version 4. It does no I/O and reads no clock, so a server can verify a
 * request by signing its signed headers again. A presigned URL is a request whose X-Amz-*
 * parameters are in the query. As S3 requires, the path is encoded once and not normalized.
 */
#ifndef SDB_ENGINE_REMOTE_S3_SIGV4_H
#define SDB_ENGINE_REMOTE_S3_SIGV4_H

#include <stdbool.h>

#include "engine/base/mem.h"
#include "engine/base/sha256.h"

enum { SIGV4_PAIRS_MAX = 64, SIGV4_HEX_SIZE = 65 };

/* A header, or a query parameter that is not percent-encoded. */
struct sigv4_pair {
    const char *name, *value;
};

struct sigv4_request {
    const char *method;
    const char *path; /* not percent-encoded */
    const struct sigv4_pair *query;
    size_t query_count;
    const struct sigv4_pair *headers; /* all are signed; any case, any order */
    size_t header_count;
    const char *payload_hash; /* SHA-256 in hexadecimal, or "UNSIGNED-PAYLOAD" */
    const char *timestamp;    /* as in 20150830T123600Z */
    const char *region, *service;
    bool is_google; /* GCS's variant, which differs only in its names */
};

static inline const char *sigv4_prefix(const struct sigv4_request *request)
{
    return request->is_google ? "GOOG4" : "AWS4";
}

/* The strings belong to the arena that sdb__sigv4_sign was given. */
struct sigv4_result {
    const char *path, *query; /* percent-encoded, as they must be sent */
    const char *canonical_request, *string_to_sign;
    const char *scope, *signed_headers;
    char signature[SIGV4_HEX_SIZE];
    uint8_t key[32]; /* derived from the secret and the scope */
};

/* SDB_LIMIT: over SIGV4_PAIRS_MAX headers or parameters. SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__sigv4_sign(struct arena *arena, const struct sigv4_request *request,
                                        const char *secret, struct sigv4_result *out_result);
/* Replaces the signature with that of another string, as for the chunks of a streamed body. */
void sdb__sigv4_sign_next(struct sigv4_result *result, const char *string_to_sign);

void sdb__sigv4_hash(const void *data, size_t size, char out_hex[SIGV4_HEX_SIZE]);

#endif
