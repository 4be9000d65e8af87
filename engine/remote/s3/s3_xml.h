/* SPDX-License-Identifier: Apache-2.0 */
/* s3_xml.h: the XML documents that S3 replies with, parsed by expat. */
#ifndef SDB_ENGINE_REMOTE_S3_S3_XML_H
#define SDB_ENGINE_REMOTE_S3_S3_XML_H

#include "engine/remote/s3/object_store.h"

enum {
    S3_XML_MAX = 16 << 20, /* bytes of a document */
    S3_XML_TEXT_MAX = 4096,
    S3_XML_TOKEN_MAX = 16384, /* instead, for a session token */
    S3_XML_DEPTH_MAX = 8,
    S3_XML_ENTRIES_MAX = 10000
};

/* An object, a folder or an unfinished upload in a listing. */
struct s3_entry {
    char *key;
    char *upload_id;
    struct object_info info;
};

/* The fields of all documents that the client reads. Absent ones are NULL. Zero-initialize. */
struct s3_document {
    struct arena arena; /* holds the strings; the caller sets its allocator */
    const char *root;
    char *code, *message, *region;                             /* of an Error */
    char *access_key_id, *secret, *session_token, *expiration; /* from STS */
    char *upload_id;
    bool is_truncated;
    char *next_token;
    struct s3_entry *entries; /* sorted by key, and percent-decoded */
    size_t count, capacity;
};

/* Loads expat. SDB_INVALID if the build or the system does not have it. */
SDB_MUST_USE sdb_status sdb__s3_xml_load(void);

/* Call sdb__s3_xml_load first. SDB_IO if the document is malformed or past a limit. SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__s3_xml_parse(const void *data, size_t size,
                                          struct s3_document *document);
/* Frees the contents, also after an error. The document can then be used again. */
void sdb__s3_document_done(struct s3_document *document);

#endif
