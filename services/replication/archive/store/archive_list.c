/* SPDX-License-Identifier: Apache-2.0 */
/* archive_list.c: summarizes the generations of an archive, in one pass over its listing. */
#include "engine/base/status.h"
#include "services/replication/archive/store/archive_restore.h"
#include "services/replication/archive/store/folder_store.h"

struct listing {
    struct bucket *bucket;
    archive_generation_fn fn;
    void *context;
    struct checkpoint_list checkpoints;
    size_t current;   /* the checkpoint whose generation is being summed up */
    uint64_t history; /* of the generation before it */
    uint64_t next;    /* the sequence number that should come next */
    uint64_t last;    /* the generation's last object with commits; 0 if there is none */
    sdb_archive_generation generation;
    char key[ARCHIVE_KEY_BYTES];
};

static sdb_status finish_generation(struct listing *listing)
{
    const struct archive_checkpoint *checkpoint = &listing->checkpoints.items[listing->current];
    sdb_archive_generation *generation = &listing->generation;
    struct archive_header header;

    sdb__archive_checkpoint_key(checkpoint, listing->key);
    TRY(sdb__bucket_checkpoint_header(listing->bucket, checkpoint, &header));
    generation->checkpoint = listing->key;
    generation->checkpoint_bytes = checkpoint->bytes;
    generation->first_commit = generation->last_commit = checkpoint->commit;
    generation->first_ms = generation->last_ms = checkpoint->created_ms;
    generation->starts_history = header.history != listing->history;
    listing->history = header.history;
    if (listing->last) {
        TRY(sdb__bucket_log_header(listing->bucket, listing->last, &header));
        if (header.end.commit > checkpoint->commit) {
            generation->last_commit = header.end.commit;
            generation->last_ms = header.created_ms;
        }
    }
    if (listing->fn(listing->context, generation) != 0)
        return FAIL(SDB_CANCELLED, "the listing was cancelled");
    *generation = (sdb_archive_generation){0};
    listing->last = 0;
    listing->current++;
    return SDB_OK;
}

/* Finishes the generations that end at or before `sequence`. */
static sdb_status advance_to(struct listing *listing, uint64_t sequence)
{
    const struct checkpoint_list *list = &listing->checkpoints;

    while (listing->current + 1 < list->count &&
           list->items[listing->current + 1].sequence <= sequence) {
        const uint64_t end = list->items[listing->current + 1].sequence;

        listing->generation.missing_objects += end - listing->next;
        listing->next = end;
        TRY(finish_generation(listing));
    }
    return SDB_OK;
}

static sdb_status add_log_object(void *context, uint64_t sequence, uint64_t bytes)
{
    struct listing *listing = context;

    TRY(advance_to(listing, sequence));
    listing->generation.missing_objects += sequence - listing->next;
    listing->generation.log_objects++;
    listing->generation.log_bytes += bytes;
    listing->next = sequence + 1;
    if (bytes != ARCHIVE_HEADER_BYTES) listing->last = sequence;
    return SDB_OK;
}

static sdb_status list(struct listing *listing)
{
    TRY(sdb__bucket_checkpoints(listing->bucket, &listing->checkpoints));
    if (listing->checkpoints.count == 0) return sdb__bucket_empty(listing->bucket);
    listing->next = listing->checkpoints.items[0].sequence;
    TRY(sdb__bucket_walk_log(listing->bucket, listing->next, add_log_object, listing));
    TRY(advance_to(listing, UINT64_MAX));
    return finish_generation(listing);
}

sdb_status sdb__archive_list(struct object_store *store, archive_generation_fn fn, void *context)
{
    struct watched_bucket watched;
    struct listing listing = {.bucket = &watched.bucket, .fn = fn, .context = context};
    sdb_status status;

    sdb__bucket_watch(&watched, store, NULL, NULL);
    status = list(&listing);
    sdb__mem_free(store->allocator, listing.checkpoints.items);
    return status;
}

sdb_status sdb_archive_list(const char *url, const sdb_s3_options *s3, archive_generation_fn fn,
                            void *context)
{
    struct object_store *store;
    sdb_status status;

    if (!url || !fn) return FAIL(SDB_INVALID, "sdb_archive_list: an argument is NULL");
    TRY(sdb__archive_store_open(url, s3, NULL, &store));
    status = sdb__archive_list(store, fn, context);
    store->ops->close(store);
    return status;
}
