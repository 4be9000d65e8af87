/* SPDX-License-Identifier: Apache-2.0 */
/* sql_objects.c: the bucket_ and object_ functions of docs/objects/objects.md. */
#include <stdio.h>

#include "engine/base/status.h"
#include "index/model/data_kind.h"
#include "services/objects/store/obj_hooks.h"
#include "services/objects/store/obj_json.h"
#include "sql-lite-frontend/exec/builtin.h"
#include "sql-lite-frontend/expr/sql_feature.h"

#define DB_AND_TXN(call) sdb__builtin_db(call), sdb__builtin_txn(call)

enum { MAX_GET_MIB = 64 };

static sdb_status optional_text(sdb_call *call, unsigned arg, const char **out_text)
{
    if (arg >= sdb_call_args(call) || sdb_arg_type(call, arg) == SDB_NULL) return SDB_OK;
    return sdb__builtin_text(call, arg, out_text);
}

static sdb_status read_name(sdb_call *call, sdb_object_name *out_name)
{
    *out_name = (sdb_object_name){0};
    TRY(sdb__builtin_text(call, 0, &out_name->bucket));
    return sdb__builtin_text(call, 1, &out_name->key);
}

static sdb_status bucket_create(sdb_call *call)
{
    struct json settings;
    const char *bucket;

    TRY(sdb__builtin_text(call, 0, &bucket));
    TRY(sdb__builtin_object(call, 1, &settings));
    sdb_give_int(call, 1);
    return sdb__obj_configure(DB_AND_TXN(call), bucket, SDB_STORAGE_DEFAULT, settings,
                              sdb__builtin_arena(call));
}

static sdb_status bucket_drop(sdb_call *call)
{
    const char *bucket;

    TRY(sdb__builtin_text(call, 0, &bucket));
    sdb_give_int(call, 1);
    return sdb_bucket_drop(DB_AND_TXN(call), bucket);
}

static sdb_status bucket_list(sdb_call *call)
{
    sdb_bucket *bucket = sdb_call_state(call, sizeof *bucket);
    uint64_t objects, bytes;

    if (!bucket) return SDB_NOMEM;
    TRY(sdb_bucket_next(DB_AND_TXN(call), bucket));
    TRY(sdb_bucket_usage(DB_AND_TXN(call), bucket->name, &objects, &bytes));
    sdb__builtin_give_string(call, bucket->name);
    sdb_give_int(call, (int64_t)objects);
    sdb_give_int(call, (int64_t)bytes);
    sdb__builtin_give_string(call, sdb_storage_class_name(bucket->storage));
    sdb__builtin_give_string(call, obj_versioning_name(bucket->versioning));
    sdb_give_int(call, (int64_t)bucket->created_ms);
    return sdb_give_row(call);
}

static sdb_status object_put(sdb_call *call)
{
    enum { CONTENT_TYPE, TAGS, STORAGE, IF_MATCH, IF_ABSENT, COUNT };
    struct json_field fields[COUNT] = {{.name = "content_type"}, {.name = "tags"},
                                       {.name = "storage"}, {.name = "if_match"},
                                       {.name = "if_absent"}};
    struct arena *arena = sdb__builtin_arena(call);
    sdb_object_options options = {.size = sizeof options};
    const char *storage = NULL;
    sdb_object_result result;
    sdb_object_name name;
    struct json object;
    sdb_slice data;

    TRY(read_name(call, &name));
    TRY(sdb__builtin_object(call, 3, &object));
    TRY(sdb__fields_find(object, fields, COUNT));
    TRY(sdb__field_text(&fields[CONTENT_TYPE], arena, &options.attributes.content_type));
    TRY(sdb__field_text(&fields[TAGS], arena, &options.attributes.tags));
    TRY(sdb__field_text(&fields[STORAGE], arena, &storage));
    TRY(sdb__field_text(&fields[IF_MATCH], arena, &options.if_match));
    TRY(sdb__field_flag(&fields[IF_ABSENT], &options.if_absent));
    if (storage) TRY(sdb_storage_class_parse(storage, &options.storage));
    TRY(sdb__builtin_bytes(call, 2, &data));
    TRY(sdb_object_put(DB_AND_TXN(call), &name, data, &options, &result));
    sdb__builtin_give_string(call, result.etag);
    return SDB_OK;
}

static sdb_status give_range(sdb_call *call, sdb_object_reader *reader, struct buffer *buffer)
{
    const sdb_allocator *allocator = sdb__builtin_arena(call)->allocator;
    const uint64_t size = sdb_object_info(reader)->size;
    uint64_t offset = 0, length = size;
    sdb_slice block;

    TRY(sdb__builtin_number(call, 2, 0, INT64_MAX, &offset));
    TRY(sdb__builtin_number(call, 3, 0, INT64_MAX, &length));
    if (offset > size) offset = size;
    if (length > size - offset) length = size - offset;
    if (length > (uint64_t)MAX_GET_MIB << 20)
        return FAIL(SDB_LIMIT, "object_get returns at most %d MiB; pass an offset and a length",
                    MAX_GET_MIB);
    while (buffer->size < length) {
        TRY(sdb_object_read(reader, offset + buffer->size, &block));
        if (block.size > length - buffer->size) block.size = length - buffer->size;
        TRY(sdb__buffer_append(allocator, buffer, block.data, block.size));
    }
    sdb_give_blob(call, length ? (const void *)buffer->data : "", length);
    return SDB_OK;
}

static sdb_status object_get(sdb_call *call)
{
    struct buffer buffer = {0};
    sdb_object_reader *reader;
    sdb_object_name name;
    sdb_bucket bucket;
    sdb_status status;

    if (sdb_arg_type(call, 1) == SDB_NULL) return SDB_OK;
    TRY(read_name(call, &name));
    TRY(optional_text(call, 4, &name.version));
    status = sdb_object_open(DB_AND_TXN(call), &name, 0, &reader);
    /* A missing object is NULL, but a missing bucket is an error. */
    if (status == SDB_NOTFOUND) return sdb_bucket_get(DB_AND_TXN(call), name.bucket, &bucket);
    TRY(status);
    status = give_range(call, reader, &buffer);
    sdb__buffer_done(sdb__builtin_arena(call)->allocator, &buffer);
    sdb_object_close(reader);
    return status;
}

static sdb_status object_delete(sdb_call *call)
{
    sdb_object_result result;
    sdb_object_name name;

    TRY(read_name(call, &name));
    TRY(optional_text(call, 2, &name.version));
    TRY(sdb_object_delete(DB_AND_TXN(call), &name, NULL, &result));
    sdb_give_int(call, *result.version != 0);
    return SDB_OK;
}

/* ---- listings ----------------------------------------------------------------------------- */

#define OBJECT_COLUMNS                                                                             \
    "key, size, etag, modified_ms, content_type, tags, storage, version, is_latest, "              \
    "is_delete_marker"

struct object_scan {
    sdb_call *call;
    uint64_t rows_left;
    char key[SDB_OBJECT_KEY_MAX + 1], version[SDB_OBJECT_ID_SIZE];
};

static sdb_status give_object(void *context, const sdb_object *entry)
{
    struct object_scan *scan = context;
    sdb_call *call = scan->call;

    sdb__builtin_give_string(call, entry->key);
    if (!entry->is_prefix) {
        sdb_give_int(call, (int64_t)entry->size);
        sdb__builtin_give_string(call, entry->etag);
        sdb_give_int(call, (int64_t)entry->modified_ms);
        sdb__builtin_give_string(call, entry->attributes.content_type);
        sdb__builtin_give_string(call, entry->attributes.tags);
        sdb__builtin_give_string(call, sdb_storage_class_name(entry->storage));
        sdb__builtin_give_string(call, entry->version);
        sdb_give_int(call, entry->is_latest);
        sdb_give_int(call, entry->is_delete_marker);
    }
    TRY(sdb_give_row(call));
    if (--scan->rows_left) return SDB_OK;
    (void)snprintf(scan->key, sizeof scan->key, "%s", entry->key);
    memcpy(scan->version, entry->version, sizeof scan->version);
    return SDB_END;
}

static sdb_status give_listing(sdb_call *call, sdb_listing what)
{
    struct object_scan *scan = sdb_call_state(call, sizeof *scan);
    sdb_list_options options = {sizeof options, .what = what};
    const char *bucket;

    if (!scan) return SDB_NOMEM;
    TRY(sdb__builtin_text(call, 0, &bucket));
    TRY(optional_text(call, 1, &options.prefix));
    TRY(optional_text(call, 2, &options.delimiter));
    options.after = scan->key;
    options.after_version = scan->version;
    scan->call = call;
    /* A writer gets all rows at once, so that the scan does not meet the statement's own puts. */
    scan->rows_left = sdb__obj_may_write(sdb__builtin_txn(call)) ? UINT64_MAX : ROWS;
    TRY(sdb_object_list(DB_AND_TXN(call), bucket, &options, give_object, scan));
    return scan->rows_left ? SDB_END : SDB_OK;
}

static sdb_status object_list(sdb_call *call)
{
    return give_listing(call, SDB_LIST_OBJECTS);
}

static sdb_status object_versions(sdb_call *call)
{
    return give_listing(call, SDB_LIST_VERSIONS);
}

static const struct builtin objects_functions[] = {
    BUILTIN_SCALAR("bucket_create", 1, 2, BUILTIN_WRITES, bucket_create),
    BUILTIN_SCALAR("bucket_drop", 1, 1, BUILTIN_WRITES, bucket_drop),
    BUILTIN_SCALAR("object_put", 3, 4, BUILTIN_WRITES, object_put),
    BUILTIN_SCALAR("object_get", 2, 5, BUILTIN_READS, object_get),
    BUILTIN_SCALAR("object_delete", 2, 3, BUILTIN_WRITES, object_delete),
    BUILTIN_TABLE("bucket_list", 0, 0, BUILTIN_READS, bucket_list,
                  "name, objects, bytes, storage, versioning, created_ms"),
    BUILTIN_TABLE("object_list", 1, 3, BUILTIN_READS, object_list, OBJECT_COLUMNS),
    BUILTIN_TABLE("object_versions", 1, 3, BUILTIN_READS, object_versions, OBJECT_COLUMNS),
    BUILTIN_END};

extern const struct data_kind sdb__kind_objects, sdb__kind_object_drives;

const struct sql_feature sdb__feature_objects = {
    .txn_functions = objects_functions,
    .kinds = FEATURE_KINDS(&sdb__kind_objects, &sdb__kind_object_drives),
};
