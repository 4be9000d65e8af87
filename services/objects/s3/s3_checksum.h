/* SPDX-License-Identifier: Apache-2.0 */
/* s3_checksum.h: the checksum algorithms of S3, whose values are big-endian and in base64. */
#ifndef SDB_SERVICES_OBJECTS_S3_S3_CHECKSUM_H
#define SDB_SERVICES_OBJECTS_S3_S3_CHECKSUM_H

#include <openssl/evp.h>
#include <sdb/status.h>
#include <stdbool.h>
#include <stdint.h>

enum s3_algorithm { S3_NO_CHECKSUM, S3_CRC32, S3_CRC32C, S3_CRC64NVME, S3_SHA1, S3_SHA256 };
enum { S3_DIGEST_MAX = 32, S3_CHECKSUM_TEXT = 45 };

struct s3_algorithm_info {
    const char *name;    /* "CRC32" */
    const char *header;  /* "x-amz-checksum-crc32" */
    const char *element; /* "ChecksumCRC32" */
    size_t size;
    uint64_t polynomial; /* bit-reflected; 0 for a hash */
};

#define S3_CHECKSUM_HEADER "x-amz-checksum-"

extern const struct s3_algorithm_info sdb__s3api_algorithms[S3_SHA256 + 1];

/* Zero it and set `algorithm`. With S3_NO_CHECKSUM, the functions do nothing. */
struct s3_checksum {
    enum s3_algorithm algorithm;
    uint64_t crc;
    EVP_MD_CTX *hash;
    bool has_failed;
};

/* The name may be in any case, and ends at a colon. Returns S3_NO_CHECKSUM if it is unknown. */
enum s3_algorithm sdb__s3api_algorithm_find(const char *name);

void sdb__s3api_checksum_add(struct s3_checksum *sum, const void *data, size_t size);
/* Extends a CRC by `size` bytes whose own CRC is `digest`, in logarithmic time. */
void sdb__s3api_checksum_combine(struct s3_checksum *sum, const uint8_t *digest, uint64_t size);
/* These three free the state and start over. */
sdb_status sdb__s3api_checksum_digest(struct s3_checksum *sum, uint8_t out_digest[S3_DIGEST_MAX]);
sdb_status sdb__s3api_checksum_text(struct s3_checksum *sum, char out_text[S3_CHECKSUM_TEXT]);
void sdb__s3api_checksum_reset(struct s3_checksum *sum);

/* Returns false unless `text` is the base64 of exactly `size` bytes, at most S3_DIGEST_MAX. */
bool sdb__s3api_digest_decode(const char *text, size_t size, uint8_t *out_digest);

#endif
