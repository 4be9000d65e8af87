/* SPDX-License-Identifier: Apache-2.0 */
/* node_bucket.c: the object store. "object" in a request is a bucket, a key and a version. */
#include <assert.h>
#include <sdb/objects.h>

#include "bindings/node/src/node_session.h"

/* ---- buckets ------------------------------------------------------------------------------ */

/* bucket -> its versioning, or NULL if it does not exist */
static sdb_status find_bucket(struct session *s, struct wire_reader *in)
{
    sdb_bucket bucket = {0};
    const sdb_status status = sdb_bucket_get(session_database(s), s->txn, take_string(in), &bucket);

    return put_if_found(s, status, bucket.versioning);
}

/* bucket, versioning or NULL. The bucket may exist. */
static sdb_status create_bucket(struct session *s, struct wire_reader *in)
{
    sdb_db *db = session_database(s);
    const char *name = take_string(in);
    const sdb_status status = sdb_bucket_create(db, s->txn, name, SDB_STORAGE_DEFAULT);

    if (status != SDB_OK && status != SDB_EXISTS) return status;
    return sdb_bucket_update(db, s->txn, name, (sdb_versioning)take_count(in), SDB_STORAGE_DEFAULT);
}

static sdb_status drop_bucket(struct session *s, struct wire_reader *in)
{
    return sdb_bucket_drop(session_database(s), s->txn, take_string(in));
}

/* -> names... */
static sdb_status list_buckets(struct session *s, struct wire_reader *in)
{
    sdb_bucket bucket = {0};
    sdb_status status;

    (void)in;
    while ((status = sdb_bucket_next(session_database(s), s->txn, &bucket)) == SDB_OK)
        put_string(&s->reply, bucket.name);
    put_tag(&s->reply, TAG_END);
    return status == SDB_END ? SDB_OK : status;
}

/* bucket -> objects, bytes */
static sdb_status measure_bucket(struct session *s, struct wire_reader *in)
{
    uint64_t objects, bytes;

    PROPAGATE(sdb_bucket_usage(session_database(s), s->txn, take_string(in), &objects, &bytes));
    put_int(&s->reply, (int64_t)objects);
    put_int(&s->reply, (int64_t)bytes);
    return SDB_OK;
}

/* grace period -> the number of freed blobs */
static sdb_status collect_objects(struct session *s, struct wire_reader *in)
{
    sdb_objects_task task = {.size = sizeof task, .grace_ms = take_count(in)};

    if (s->txn) return sdb_call_fail(NULL, SDB_INVALID, "cannot reclaim objects in a transaction");
    PROPAGATE(sdb_objects_collect(session_database(s), &task));
    put_int(&s->reply, (int64_t)task.collected_blobs);
    return SDB_OK;
}

/* ---- writing ------------------------------------------------------------------------------ */

struct put_request {
    sdb_object_name name;
    sdb_object_options options;
    sdb_object_pair metadata[SDB_OBJECT_METADATA_MAX];
};

static sdb_object_name take_object(struct wire_reader *in)
{
    const char *bucket = take_string(in), *key = take_string(in);

    return (sdb_object_name){.bucket = bucket, .key = key, .version = take_string(in)};
}

/* object, content type, if match, if absent, metadata count, metadata */
static void take_put_request(struct wire_reader *in, struct put_request *out)
{
    sdb_object_attributes *attributes = &out->options.attributes;

    out->name = take_object(in);
    out->options = (sdb_object_options){.size = sizeof out->options};
    attributes->content_type = take_string(in);
    out->options.if_match = take_string(in);
    out->options.if_absent = take_flag(in);
    attributes->metadata = out->metadata;
    attributes->metadata_count = take_count(in);
    assert(attributes->metadata_count <= SDB_OBJECT_METADATA_MAX);
    for (size_t i = 0; i < attributes->metadata_count; i++) {
        out->metadata[i].name = take_string(in);
        out->metadata[i].value = take_string(in);
    }
}

static sdb_status put_result(struct session *s, const sdb_object_result *result)
{
    put_string(&s->reply, result->version);
    put_string(&s->reply, result->etag);
    put_int(&s->reply, (int64_t)result->size);
    put_int(&s->reply, (int64_t)result->modified_ms);
    return SDB_OK;
}

/* as take_put_request, data -> result */
static sdb_status put_object(struct session *s, struct wire_reader *in)
{
    struct put_request request;
    sdb_object_result result;

    take_put_request(in, &request);
    PROPAGATE(sdb_object_put(session_database(s), s->txn, &request.name, take_bytes(in),
                             &request.options, &result));
    return put_result(s, &result);
}

static void close_writer(void *writer)
{
    sdb_object_writer_close(writer);
}

/* slot. Opens the writer at its first use. */
static sdb_status take_writer(struct session *s, struct wire_reader *in, const char *bucket_name,
                              sdb_object_writer **out)
{
    const uint64_t slot = take_count(in);
    sdb_bucket bucket;

    *out = slot_get(s, slot, close_writer);
    if (*out) return SDB_OK;
    PROPAGATE(sdb_bucket_get(session_database(s), s->txn, bucket_name, &bucket));
    PROPAGATE(sdb_object_writer_open(session_database(s), bucket.storage, out));
    return slot_set(s, slot, *out, close_writer);
}

/* bucket, slot, data */
static sdb_status write_object(struct session *s, struct wire_reader *in)
{
    sdb_object_writer *writer;
    sdb_slice data;

    PROPAGATE(take_writer(s, in, take_string(in), &writer));
    data = take_bytes(in);
    return sdb_object_write(writer, data.data, data.size);
}

/* as take_put_request, slot -> result */
static sdb_status commit_object(struct session *s, struct wire_reader *in)
{
    struct put_request request;
    sdb_object_writer *writer;
    sdb_object_result result;

    take_put_request(in, &request);
    PROPAGATE(take_writer(s, in, request.name.bucket, &writer));
    PROPAGATE(sdb_object_writer_commit(writer, s->txn, &request.name, &request.options, &result));
    return put_result(s, &result);
}

/* object, object -> result */
static sdb_status copy_object(struct session *s, struct wire_reader *in)
{
    const sdb_object_name from = take_object(in), to = take_object(in);
    sdb_object_result result;

    PROPAGATE(sdb_object_copy(session_database(s), s->txn, &from, &to, NULL, &result));
    return put_result(s, &result);
}

/* object -> result */
static sdb_status delete_object(struct session *s, struct wire_reader *in)
{
    const sdb_object_name name = take_object(in);
    sdb_object_result result;

    PROPAGATE(sdb_object_delete(session_database(s), s->txn, &name, NULL, &result));
    return put_result(s, &result);
}

/* ---- reading ------------------------------------------------------------------------------ */

static void put_description(struct wire_writer *out, const sdb_object *object)
{
    put_string(out, object->key);
    put_string(out, object->version);
    put_string(out, object->etag);
    put_int(out, (int64_t)object->size);
    put_int(out, (int64_t)object->modified_ms);
    put_int(out, object->is_prefix);
    put_int(out, object->is_delete_marker);
    put_string(out, object->attributes.content_type);
    for (size_t i = 0; i < object->attributes.metadata_count; i++) {
        put_string(out, object->attributes.metadata[i].name);
        put_string(out, object->attributes.metadata[i].value);
    }
    put_tag(out, TAG_END);
}

static void close_reader(void *reader)
{
    sdb_object_close(reader);
}

/* object, a slot for its reader or NULL -> its description, or an empty list */
static sdb_status open_object(struct session *s, struct wire_reader *in)
{
    const sdb_object_name name = take_object(in);
    const uint64_t slot = take_count(in);
    sdb_object_reader *reader;
    sdb_bucket bucket;
    const sdb_status status =
        sdb_object_open(session_database(s), s->txn, &name, slot ? 0 : SDB_OBJECT_HEAD, &reader);

    if (status == SDB_NOTFOUND) { /* an error only if the bucket is missing */
        put_tag(&s->reply, TAG_END);
        return sdb_bucket_get(session_database(s), s->txn, name.bucket, &bucket);
    }
    PROPAGATE(status);
    put_description(&s->reply, sdb_object_info(reader));
    if (slot) return slot_set_pinned(s, slot, reader, close_reader);
    sdb_object_close(reader);
    return SDB_OK;
}

/* slot, offset, maximum size -> data */
static sdb_status read_object(struct session *s, struct wire_reader *in)
{
    sdb_object_reader *reader = slot_get(s, take_count(in), close_reader);
    const uint64_t offset = take_count(in), max = take_count(in);
    sdb_slice data;

    assert(reader);
    PROPAGATE(sdb_object_read(reader, offset, &data));
    if (data.size > max) data.size = max;
    put_blob(&s->reply, data);
    return SDB_OK;
}

static sdb_status put_listed(void *session, const sdb_object *object)
{
    struct session *s = session;

    put_description(&s->reply, object);
    return session_reply_is_full(s) ? SDB_END : SDB_OK;
}

/*
 * bucket, as take_reading_txn, with versions, prefix, delimiter, after this key, and this version
 * -> descriptions..., whether more may follow
 */
static sdb_status list_objects(struct session *s, struct wire_reader *in)
{
    sdb_list_options options = {.size = sizeof options};
    const char *bucket = take_string(in);
    sdb_txn *txn = take_reading_txn(s, in);

    options.what = take_flag(in) ? SDB_LIST_VERSIONS : SDB_LIST_OBJECTS;
    options.prefix = take_string(in);
    options.delimiter = take_string(in);
    options.after = take_string(in);
    options.after_version = take_string(in);
    PROPAGATE(sdb_object_list(session_database(s), txn, bucket, &options, put_listed, s));
    put_tag(&s->reply, TAG_END);
    put_int(&s->reply, session_reply_is_full(s));
    return SDB_OK;
}

const struct operation bucket_operations[] = {
    {"findBucket", find_bucket, ACCESS_READ},
    {"createBucket", create_bucket, ACCESS_WRITE},
    {"dropBucket", drop_bucket, ACCESS_WRITE},
    {"listBuckets", list_buckets, ACCESS_READ},
    {"measureBucket", measure_bucket, ACCESS_READ},
    {"collectObjects", collect_objects, ACCESS_SQL_WRITE},
    {"putObject", put_object, ACCESS_WRITE},
    {"writeObject", write_object, ACCESS_SQL_WRITE},
    {"commitObject", commit_object, ACCESS_WRITE},
    {"copyObject", copy_object, ACCESS_WRITE},
    {"deleteObject", delete_object, ACCESS_WRITE},
    {"openObject", open_object, ACCESS_READ},
    {"readObject", read_object, ACCESS_NONE},
    {"listObjects", list_objects, ACCESS_READ},
    {0},
};
