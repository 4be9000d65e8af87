/* SPDX-License-Identifier: Apache-2.0 */
/* s3_signing.h: the URL and the signed headers of one attempt of a request. It does no I/O. */
#ifndef SDB_ENGINE_REMOTE_S3_S3_SIGNING_H
#define SDB_ENGINE_REMOTE_S3_S3_SIGNING_H

#include "engine/remote/s3/s3_request.h"

struct s3_signing {
    const struct s3_request *request;
    const struct s3_config *config; /* with the region, the endpoint and the keys of this attempt */
    const char *payload_hash;
    const char *content_md5; /* in base64, or NULL */
    uint64_t now_ms;         /* by the store's clock */
};

/* Sets the exchange's URL and header lines, which belong to the arena. */
SDB_MUST_USE sdb_status sdb__s3_sign_request(struct arena *arena, const struct s3_signing *signing,
                                             struct s3_exchange *exchange);

#endif
