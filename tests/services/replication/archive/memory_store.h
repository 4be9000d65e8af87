/* SPDX-License-Identifier: Apache-2.0 */
/* memory_store.h: an object store in memory, and clients of it that fail on request. */
#ifndef SDB_TESTS_SERVICES_REPLICATION_ARCHIVE_MEMORY_STORE_H
#define SDB_TESTS_SERVICES_REPLICATION_ARCHIVE_MEMORY_STORE_H

#include <pthread.h>
#include <stdatomic.h>

#include "engine/remote/s3/object_store.h"

struct stored_object {
    char key[128];
    uint8_t *data;
    size_t size;
};

/* Zero it, and initialize the mutex. */
struct memory_bucket {
    pthread_mutex_t mutex;
    struct stored_object *objects; /* sorted by key */
    size_t count;
    char aborted[128]; /* the longest prefix of an abort_uploads */
};

/* A test may change the faults while other threads use the client. */
struct memory_client {
    struct object_store store;
    struct memory_bucket *bucket;
    _Atomic bool is_down;
    _Atomic bool ignores_create; /* OBJECT_CREATE replaces */
    _Atomic bool denies_replace; /* OBJECT_REPLACE fails, as under a bucket policy */
    _Atomic int lost_replies;    /* this many PUTs take effect, and then fail */
    _Atomic int puts_left;       /* if it is not negative: the client goes down after this many */
    _Atomic bool fails_checkpoints;
};

void memory_client_init(struct memory_client *client, struct memory_bucket *bucket);
void memory_bucket_clear(struct memory_bucket *bucket);

size_t memory_bucket_count(struct memory_bucket *bucket, const char *prefix);
/* Object number `index` with the prefix, or NULL. Valid while no client writes. */
struct stored_object *memory_bucket_at(struct memory_bucket *bucket, const char *prefix,
                                       size_t index);
void memory_bucket_remove(struct memory_bucket *bucket, const char *key);

#endif
