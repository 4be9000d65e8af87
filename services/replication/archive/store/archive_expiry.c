/* SPDX-License-Identifier: Apache-2.0 */
/*
 * archive_expiry.c: deletes old generations.
 *
 * Checkpoints go before their log, so an interrupted run leaves no checkpoint with a hole after it.
 * Fences are never deleted: each one occupies the key that the writer before it would create next,
 * however long that writer is paused.
 */
#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "services/replication/archive/store/archive_bucket.h"

struct expiry {
    struct bucket *bucket;
    uint64_t first_kept; /* log object */
    uint64_t deleted;
};

static sdb_status delete_object(struct expiry *expiry, const char *key)
{
    struct bucket *bucket = expiry->bucket;

    TRY(bucket->store->ops->remove(bucket->store, key, &bucket->cancel));
    expiry->deleted++;
    return SDB_OK;
}

static sdb_status expire_log_object(void *context, uint64_t sequence, uint64_t bytes)
{
    struct expiry *expiry = context;
    char key[ARCHIVE_KEY_BYTES];

    if (sequence >= expiry->first_kept) return SDB_END;
    if (bytes == ARCHIVE_HEADER_BYTES && !MUTANT(fence_expires)) return SDB_OK;
    sdb__archive_log_key(sequence, key);
    return delete_object(expiry, key);
}

static sdb_status expire(struct expiry *expiry, const struct checkpoint_list *list,
                         uint64_t cutoff_ms)
{
    struct archive_header header;
    char key[ARCHIVE_KEY_BYTES];
    size_t kept = 0;

    while (kept + 1 < list->count && list->items[kept + 1].created_ms <= cutoff_ms) kept++;
    /* Nothing is given up for an object that only has the name of a checkpoint. */
    TRY(sdb__bucket_checkpoint_header(expiry->bucket, &list->items[kept], &header));
    for (size_t i = 0; i < kept; i++) {
        sdb__archive_checkpoint_key(&list->items[i], key);
        TRY(delete_object(expiry, key));
    }
    expiry->first_kept = header.at.sequence - 1;
    return sdb__bucket_walk_log(expiry->bucket, 1, expire_log_object, expiry);
}

sdb_status sdb__bucket_expire(struct bucket *bucket, uint64_t cutoff_ms, uint64_t *deleted,
                              struct archive_checkpoint *out_newest)
{
    struct expiry expiry = {.bucket = bucket};
    struct checkpoint_list list = {0};
    sdb_status status = sdb__bucket_checkpoints(bucket, &list);

    *out_newest = list.count ? list.items[list.count - 1] : (struct archive_checkpoint){0};
    if (status == SDB_OK && list.count) status = expire(&expiry, &list, cutoff_ms);
    sdb__mem_free(bucket->store->allocator, list.items);
    *deleted += expiry.deleted;
    return status;
}
