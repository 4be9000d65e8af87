/* SPDX-License-Identifier: Apache-2.0 */
/* s3_credentials.h: obtains keys from the source that the settings select, and renews them. */
#ifndef SDB_ENGINE_REMOTE_S3_S3_CREDENTIALS_H
#define SDB_ENGINE_REMOTE_S3_S3_CREDENTIALS_H

#include <pthread.h>

#include "engine/remote/s3/s3_config.h"

enum { S3_CREDENTIAL_REPLY_MAX = 64 * 1024 };

/* One attempt to obtain keys. Set the first three fields and zero the rest. */
struct s3_lookup {
    const struct s3_config *config;
    struct arena *arena; /* receives the strings */
    struct object_cancel cancel;
    struct s3_keys keys; /* out */
    bool is_transient;   /* out: after an error, whether another attempt may succeed */
};

/* The keys of one store, shared by its threads. Zero it, and set the mutex and the allocator. */
struct s3_key_cache {
    pthread_mutex_t mutex;
    struct arena arena;
    struct s3_keys keys;
    uint64_t renew_at_ms; /* by the store's clock */
    uint64_t rejected_ns; /* when a rejection last caused a renewal */
    bool is_renewing;     /* only one thread at a time asks the source */
};

/*
 * Copies the current keys to `lookup`, after renewing them if they expire soon or are equal to
 * `rejected`, which may be NULL. While the old keys are valid, a failed renewal is not an error.
 */
SDB_MUST_USE sdb_status sdb__s3_keys_get(struct s3_key_cache *cache, struct s3_lookup *lookup,
                                         uint64_t now_ms, const struct s3_keys *rejected);
bool sdb__s3_keys_equal(const struct s3_keys *a, const struct s3_keys *b);

/* Reads the JSON of a process, a container or an instance. An error quotes no part of it. */
SDB_MUST_USE sdb_status sdb__s3_parse_keys(struct arena *arena, const void *text, size_t size,
                                           bool is_from_process, struct s3_keys *out_keys);
/* Reads the XML reply of STS. Call sdb__s3_xml_load first. */
SDB_MUST_USE sdb_status sdb__s3_parse_role_keys(struct arena *arena, const void *text, size_t size,
                                                struct s3_keys *out_keys);

/* The sources. Their replies are limited to S3_CREDENTIAL_REPLY_MAX bytes. */
SDB_MUST_USE sdb_status sdb__s3_ask_sts(struct s3_lookup *lookup);
SDB_MUST_USE sdb_status sdb__s3_ask_container(struct s3_lookup *lookup);
SDB_MUST_USE sdb_status sdb__s3_ask_instance(struct s3_lookup *lookup);
SDB_MUST_USE sdb_status sdb__s3_ask_process(struct s3_lookup *lookup);

#endif
