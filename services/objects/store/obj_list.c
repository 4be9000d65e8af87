/* SPDX-License-Identifier: Apache-2.0 */
/* obj_list.c: lists objects, versions and uploads. A common prefix costs one seek. */
#include "services/objects/store/obj_store.h"

struct listing {
    struct obj_store *store;
    sdb_list_options options; /* its strings are not NULL */
    obj_entry_fn *fn;
    void *context;
    struct arena arena; /* for one entry */
    char key[SDB_OBJECT_KEY_MAX + 1];
};

static sdb_status emit(struct listing *listing, const struct obj_record *record)
{
    static const struct obj_record none;
    sdb_object entry;

    sdb__arena_reset(&listing->arena);
    TRY(sdb__obj_describe(&listing->arena, listing->key, record ? record : &none, &entry));
    entry.is_prefix = !record;
    if (!record) *entry.version = *entry.etag = 0;
    return listing->fn(listing->context, &entry, record);
}

/* Emits the versions of the current key whose sequence is below `limit`. */
static sdb_status emit_versions(struct listing *listing, struct obj_record record, uint64_t limit)
{
    struct obj_store *store = listing->store;
    struct obj_key key;
    size_t prefix;

    if (record.sequence < limit) TRY(emit(listing, &record));
    if (!store->bucket.versioning) return SDB_OK;
    (void)obj_bucket_key(&key, OBJ_NONCURRENT, store);
    prefix = obj_key_add(&key, listing->key, strlen(listing->key) + 1).size;
    (void)obj_key_number(&key, ~limit);
    for (;;) {
        sdb_status status;

        (void)obj_key_add(&key, "", 1);
        status = sdb__obj_seek(store, &key, prefix);
        if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
        TRY(sdb__obj_decode(obj_value(store), &record));
        TRY(emit(listing, &record));
    }
}

static sdb_status emit_key(struct listing *listing, const struct obj_record *record)
{
    const sdb_list_options *options = &listing->options;
    uint64_t after = UINT64_MAX;

    if (strcmp(listing->key, options->after) <= 0) {
        if (options->what == SDB_LIST_OBJECTS || !*options->after_version) return SDB_OK;
        if (strcmp(options->after_version, "null") == 0) after = record->null_sequence;
        else if (!sdb__obj_parse_sequence(options->after_version, &after))
            return FAIL(SDB_INVALID, "the version or upload id to continue after is malformed");
        if (options->what == SDB_LIST_UPLOADS && record->sequence <= after) return SDB_OK;
    }
    return options->what == SDB_LIST_VERSIONS ? emit_versions(listing, *record, after)
                                              : emit(listing, record);
}

/* `seek` starts as the key of the bucket. The scan ends with SDB_END. */
static sdb_status scan(struct listing *listing, sdb_cursor *cursor, struct obj_key *seek)
{
    const sdb_list_options *options = &listing->options;
    const size_t start = seek->size, prefix = strlen(options->prefix);
    const char *first = strcmp(options->after, options->prefix) > 0 ? options->after
                                                                    : options->prefix;
    sdb_slice key, value;

    TRY(sdb_cursor_seek(cursor, obj_key_add(seek, first, strnlen(first, SDB_OBJECT_KEY_MAX)), &key,
                        &value));
    for (;;) {
        const char *name = (const char *)key.data + start;
        const size_t size = strnlen(name, key.size - start);
        struct obj_record record;
        char *end = NULL;

        if (size > SDB_OBJECT_KEY_MAX || size == key.size - start || memchr(name, 0xff, size))
            return obj_damaged();
        memcpy(listing->key, name, size + 1);
        TRY(sdb__obj_decode(value, &record));
        record.is_latest = true;
        if (!record.is_marker || options->what != SDB_LIST_OBJECTS) {
            if (*options->delimiter) end = strstr(listing->key + prefix, options->delimiter);
            if (!end) TRY(emit_key(listing, &record));
        }
        if (!end) {
            TRY(sdb_cursor_next(cursor, &key, &value));
            continue;
        }
        end[strlen(options->delimiter)] = 0;
        if (strcmp(listing->key, options->after) > 0) TRY(emit(listing, NULL));
        seek->size = start;
        (void)obj_key_add(seek, listing->key, strlen(listing->key));
        TRY(sdb_cursor_seek(cursor, obj_key_add(seek, "\xff", 1), &key, &value)); /* not UTF-8 */
    }
}

sdb_status sdb__obj_list(struct obj_store *store, const sdb_list_options *options, obj_entry_fn *fn,
                         void *context)
{
    struct listing listing = {store, *options, fn, context,
                              .arena.allocator = store->db->allocator};
    const enum obj_table table = options->what == SDB_LIST_UPLOADS ? OBJ_UPLOADS : OBJ_LATEST;
    const char *prefix = options->prefix ? options->prefix : "";
    struct obj_key key;
    sdb_cursor *cursor;
    sdb_status status;

    listing.options.prefix = prefix;
    if (!options->delimiter) listing.options.delimiter = "";
    if (!options->after) listing.options.after = "";
    if (!options->after_version) listing.options.after_version = "";
    if (strlen(prefix) > SDB_OBJECT_KEY_MAX) return SDB_OK;
    (void)obj_bucket_key(&key, table, store);
    TRY(sdb_cursor_open(store->txn, store->keyspace,
                        &(sdb_range){.prefix = obj_key_add(&key, prefix, strlen(prefix))},
                        &cursor));
    key.size -= strlen(prefix);
    status = scan(&listing, cursor, &key);
    sdb_cursor_close(cursor);
    sdb__arena_done(&listing.arena);
    return status == SDB_END ? SDB_OK : status;
}

struct list_call {
    sdb_list_options options;
    sdb_object_fn fn;
    void *context;
};

static sdb_status pass_entry(void *context, const sdb_object *entry,
                             const struct obj_record *record)
{
    const struct list_call *call = context;

    (void)record;
    return call->fn(call->context, entry);
}

static sdb_status list_bucket(struct obj_store *store, void *call)
{
    return sdb__obj_list(store, &((struct list_call *)call)->options, pass_entry, call);
}

sdb_status sdb_object_list(sdb_db *db, sdb_txn *txn, const char *bucket,
                           const sdb_list_options *options, sdb_object_fn fn, void *context)
{
    struct list_call call = {.fn = fn, .context = context};

    if (!fn) return FAIL(SDB_INVALID, "sdb_object_list: the callback is NULL");
    TRY(sdb__obj_copy_options(options, &call.options, sizeof *options));
    return sdb__obj_with(db, txn, &(sdb_object_name){bucket, .is_private = call.options.is_private},
                         OBJ_BUCKET, list_bucket, &call);
}
