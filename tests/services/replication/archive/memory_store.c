/* SPDX-License-Identifier: Apache-2.0 */
/* memory_store.c: the operations of the store in memory. */
#include "tests/services/replication/archive/memory_store.h"

#include <stdio.h>
#include <stdlib.h>

#include "engine/base/status.h"

/* The index of the first object whose key is not before `key`. */
static size_t lower_bound(const struct memory_bucket *bucket, const char *key)
{
    size_t low = 0, high = bucket->count;

    while (low < high) {
        const size_t middle = (low + high) / 2;

        if (strcmp(bucket->objects[middle].key, key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct stored_object *find(const struct memory_bucket *bucket, const char *key)
{
    const size_t at = lower_bound(bucket, key);

    return at < bucket->count && strcmp(bucket->objects[at].key, key) == 0 ? &bucket->objects[at]
                                                                           : NULL;
}

static struct stored_object *with_prefix(const struct memory_bucket *bucket, const char *prefix,
                                         size_t at)
{
    return at < bucket->count && strncmp(bucket->objects[at].key, prefix, strlen(prefix)) == 0
               ? &bucket->objects[at] : NULL;
}

static struct memory_bucket *bucket_of(struct object_store *store)
{
    return ((struct memory_client *)store)->bucket;
}

static sdb_status reach(struct object_store *store, const char *key,
                        const struct object_cancel *cancel)
{
    if (cancel) TRY(cancel->check(cancel->context));
    if (!((struct memory_client *)store)->is_down) return SDB_OK;
    return FAIL(SDB_IO, "%s/%s: the store is unreachable", store->url, key);
}

static sdb_status copy_range(struct object_store *store, const struct stored_object *object,
                             struct object_read *read)
{
    const size_t offset = read->offset < object->size ? (size_t)read->offset : object->size;

    read->done = object->size - offset < read->size ? object->size - offset : read->size;
    read->info = (struct object_info){.size = object->size};
    if (read->buffer) {
        read->buffer->size = 0;
        return sdb__buffer_append(store->allocator, read->buffer, object->data + offset,
                                  read->done);
    }
    memcpy(read->memory, object->data + offset, read->done);
    return SDB_OK;
}

static sdb_status get_object(struct object_store *store, const char *key, struct object_read *read,
                             const struct object_cancel *cancel)
{
    struct memory_bucket *bucket = bucket_of(store);
    const struct stored_object *object;
    sdb_status status;

    TRY(reach(store, key, cancel));
    pthread_mutex_lock(&bucket->mutex);
    object = find(bucket, key);
    status = object ? copy_range(store, object, read)
                    : FAIL(SDB_NOTFOUND, "%s/%s does not exist", store->url, key);
    pthread_mutex_unlock(&bucket->mutex);
    return status;
}

static void store_copy(struct memory_bucket *bucket, const char *key, const void *data, size_t size)
{
    struct stored_object *object = find(bucket, key);

    if (!object) {
        const size_t at = lower_bound(bucket, key);

        object = realloc(bucket->objects, (bucket->count + 1) * sizeof *object);
        if (!object) abort();
        bucket->objects = object;
        object += at;
        memmove(object + 1, object, (bucket->count++ - at) * sizeof *object);
        *object = (struct stored_object){0};
        (void)snprintf(object->key, sizeof object->key, "%s", key);
    }
    free(object->data);
    object->data = malloc(size + 1);
    if (!object->data) abort();
    if (size) memcpy(object->data, data, size);
    object->size = size;
}

static sdb_status put_object(struct object_store *store, const char *key, const void *data,
                             size_t size, enum object_put_mode mode,
                             const struct object_cancel *cancel)
{
    struct memory_client *client = (struct memory_client *)store;
    struct memory_bucket *bucket = client->bucket;
    sdb_status status = SDB_OK;

    if (client->puts_left >= 0 && client->puts_left-- == 0) client->is_down = true;
    TRY(reach(store, key, cancel));
    if (client->fails_checkpoints && strncmp(key, "checkpoints/", 12) == 0)
        return FAIL(SDB_PEER, "%s/%s: the store has an internal error", store->url, key);
    pthread_mutex_lock(&bucket->mutex);
    if (mode == OBJECT_REPLACE && client->denies_replace)
        status = FAIL(SDB_DENIED, "PUT %s: the policy requires If-None-Match", key);
    else if (mode == OBJECT_CREATE && !client->ignores_create && find(bucket, key))
        status = FAIL(SDB_EXISTS, "%s/%s already exists", store->url, key);
    else
        store_copy(bucket, key, data, size);
    pthread_mutex_unlock(&bucket->mutex);
    if (client->lost_replies <= 0) return status;
    client->lost_replies--;
    return FAIL(SDB_TIMEOUT, "%s/%s: the reply was lost", store->url, key);
}

static sdb_status remove_object(struct object_store *store, const char *key,
                                const struct object_cancel *cancel)
{
    TRY(reach(store, key, cancel));
    memory_bucket_remove(bucket_of(store), key);
    return SDB_OK;
}

/* The mutex is not held during a visit, which may call the store. */
static sdb_status list_objects(struct object_store *store, const struct object_list *list,
                               const struct object_cancel *cancel)
{
    struct memory_bucket *bucket = bucket_of(store);
    struct stored_object entry = {0};
    sdb_status status = reach(store, list->prefix, cancel);

    (void)snprintf(entry.key, sizeof entry.key, "%s", list->after ? list->after : list->prefix);
    while (status == SDB_OK) {
        const struct stored_object *next;

        pthread_mutex_lock(&bucket->mutex);
        next = with_prefix(bucket, list->prefix,
                           lower_bound(bucket, entry.key) + (find(bucket, entry.key) != NULL));
        if (next) entry = *next;
        pthread_mutex_unlock(&bucket->mutex);
        if (!next) break;
        status = list->visit(list->context, entry.key, &(struct object_info){.size = entry.size});
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status abort_uploads(struct object_store *store, const char *prefix,
                                const struct object_cancel *cancel)
{
    struct memory_bucket *bucket = bucket_of(store);

    TRY(reach(store, prefix, cancel));
    pthread_mutex_lock(&bucket->mutex);
    if (strlen(prefix) > strlen(bucket->aborted))
        (void)snprintf(bucket->aborted, sizeof bucket->aborted, "%s", prefix);
    pthread_mutex_unlock(&bucket->mutex);
    return SDB_OK;
}

void memory_client_init(struct memory_client *client, struct memory_bucket *bucket)
{
    static const struct object_store_ops ops = {.get = get_object,
                                                .put = put_object,
                                                .remove = remove_object,
                                                .list = list_objects,
                                                .abort_uploads = abort_uploads};

    *client = (struct memory_client){
        .store = {.ops = &ops, .allocator = &sdb__mem_default, .url = "s3://test/db"},
        .bucket = bucket, .puts_left = -1};
}

void memory_bucket_clear(struct memory_bucket *bucket)
{
    pthread_mutex_lock(&bucket->mutex);
    while (bucket->count) free(bucket->objects[--bucket->count].data);
    free(bucket->objects);
    bucket->objects = NULL;
    bucket->aborted[0] = '\0';
    pthread_mutex_unlock(&bucket->mutex);
}

size_t memory_bucket_count(struct memory_bucket *bucket, const char *prefix)
{
    size_t first, count = 0;

    pthread_mutex_lock(&bucket->mutex);
    first = lower_bound(bucket, prefix);
    while (with_prefix(bucket, prefix, first + count)) count++;
    pthread_mutex_unlock(&bucket->mutex);
    return count;
}

struct stored_object *memory_bucket_at(struct memory_bucket *bucket, const char *prefix,
                                       size_t index)
{
    return with_prefix(bucket, prefix, lower_bound(bucket, prefix) + index);
}

void memory_bucket_remove(struct memory_bucket *bucket, const char *key)
{
    struct stored_object *object;

    pthread_mutex_lock(&bucket->mutex);
    object = find(bucket, key);
    if (object) {
        free(object->data);
        bucket->count--;
        memmove(object, object + 1,
                (size_t)(bucket->objects + bucket->count - object) * sizeof *object);
    }
    pthread_mutex_unlock(&bucket->mutex);
}
