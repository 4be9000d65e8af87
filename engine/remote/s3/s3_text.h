/* SPDX-License-Identifier: Apache-2.0 */
/* s3_text.h: the URLs, dates and tags in S3 requests and replies. No I/O. */
#ifndef SDB_ENGINE_REMOTE_S3_S3_TEXT_H
#define SDB_ENGINE_REMOTE_S3_S3_TEXT_H

#include "engine/remote/s3/object_store.h"

enum { S3_BUCKET_MAX = 255, S3_HOST_MAX = 261, S3_BASE_PATH_MAX = 255 };

struct s3_url {
    char bucket[S3_BUCKET_MAX + 1];
    const char *key; /* points into the text; may be empty */
};

/* Parses s3://BUCKET[/KEY]. An error does not quote the text, which may hold a password. */
SDB_MUST_USE sdb_status sdb__s3_parse_url(const char *text, struct s3_url *out_url);

struct s3_endpoint {
    bool is_secure;
    bool is_loopback;
    char host[S3_HOST_MAX + 1];      /* with the port, unless that is the scheme's default */
    char path[S3_BASE_PATH_MAX + 1]; /* empty, or begins with '/' and does not end with one */
};

/* Parses http[s]://HOST[:PORT][/PATH]. An error does not quote the text. */
SDB_MUST_USE sdb_status sdb__s3_parse_endpoint(const char *text, struct s3_endpoint *out_endpoint);

/* Formats into an arena. Returns NULL if memory runs out. */
char *sdb__s3_format(struct arena *arena, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Percent-encodes all but letters, digits and "-._~". Returns NULL if memory runs out. */
char *sdb__s3_encode(struct arena *arena, const char *text, bool keeps_slashes);

/* Removes the quotes. Returns false if the tag is too long or has unprintable characters. */
bool sdb__s3_parse_etag(const char *text, struct object_etag *out_etag);

/* The headers of a reply that the client uses. Zero-initialize. */
struct s3_reply_head {
    unsigned status;
    bool has_length, has_range;
    uint64_t length;
    uint64_t range_first, range_last, range_total;
    uint64_t modified_ms, date_ms;
    uint64_t retry_after_s; /* at most a day */
    struct object_etag etag;
    char write_id[OBJECT_WRITE_ID_SIZE]; /* S3_WRITE_ID_HEADER */
    char region[64];                     /* where the bucket really is */
};

/* User metadata that lets a retried write recognize the object of its earlier attempt. */
#define S3_WRITE_ID_HEADER "x-amz-meta-sdb-write-id"

/* Adds one line of a reply's head. A status line starts over. Malformed values are left unset. */
void sdb__s3_parse_header(struct s3_reply_head *head, const char *line, size_t size);

#endif
