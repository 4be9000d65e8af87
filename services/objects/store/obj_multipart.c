/* SPDX-License-Identifier: Apache-2.0 */
/* obj_multipart.c: multipart uploads. Each part is a blob, and completion only lists them. */
#include <inttypes.h>

#include "engine/text/hex.h"
#include "services/objects/store/obj_blob.h"

/* The arguments of the functions in this file; each uses some. */
struct upload_call {
    sdb_object_options options;
    sdb_object_result *result;
    const sdb_object_writer *writer;
    unsigned number;
    const sdb_object_part *parts;
    size_t count;
    uint64_t min_part_size;
    sdb_object_fn fn;
    void *context;
};

static sdb_slice upload_key(struct obj_key *key, enum obj_table table,
                            const struct obj_store *store, uint64_t sequence)
{
    (void)obj_object_key(key, table, store);
    return obj_key_number(key, sequence);
}

static sdb_slice part_key(struct obj_key *key, const struct obj_store *store,
                          const struct obj_record *upload, unsigned number)
{
    (void)upload_key(key, OBJ_PARTS, store, upload->sequence);
    return obj_key_number(key, number);
}

sdb_status sdb__obj_find_upload(struct obj_store *store, struct obj_record *out_record)
{
    sdb_status status = SDB_NOTFOUND;
    struct obj_key key;
    uint64_t sequence;

    if (sdb__obj_parse_sequence(store->name.version, &sequence))
        status = sdb__obj_load(store, upload_key(&key, OBJ_UPLOADS, store, sequence), out_record);
    if (status == SDB_NOTFOUND) (void)FAIL(status, "there is no such multipart upload");
    return status;
}

static sdb_status begin_upload(struct obj_store *store, void *context)
{
    const struct upload_call *call = context;
    struct obj_record upload = {.modified_ms = store->now_ms, .storage = call->options.storage};
    struct obj_key key;
    sdb_status status;

    TRY(sdb__obj_check_storage(upload.storage));
    if (!upload.storage) upload.storage = store->bucket.storage;
    TRY(sdb__obj_encode_attributes(&store->arena, &call->options.attributes, &upload.attributes));
    do {
        upload.sequence = sdb__obj_next_sequence(store->now_ms, upload.sequence);
        status = sdb__obj_get(store, upload_key(&key, OBJ_UPLOADS, store, upload.sequence));
    } while (status == SDB_OK);
    if (status != SDB_NOTFOUND) return status;
    sdb__obj_result(&upload, call->result);
    return sdb__obj_save(store, (sdb_slice){key.bytes, key.size}, &upload);
}

sdb_status sdb_multipart_begin(sdb_db *db, sdb_txn *txn, const sdb_object_name *name,
                               const sdb_object_options *options, sdb_object_result *out_result)
{
    struct upload_call call = {.result = out_result};

    TRY(sdb__obj_copy_options(options, &call.options, sizeof *options));
    return sdb__obj_with(db, txn, name, OBJ_KEY | OBJ_WRITE, begin_upload, &call);
}

sdb_status sdb__obj_drop_parts(struct obj_store *store, sdb_slice prefix)
{
    struct obj_key key = {0};
    struct obj_record part;
    sdb_status status;

    TRY(sdb__obj_guard_prefix(store, obj_key_add(&key, prefix.data, prefix.size)));
    while ((status = sdb__obj_seek(store, &key, prefix.size)) == SDB_OK) {
        TRY(sdb__obj_decode(obj_value(store), &part));
        TRY(sdb__obj_release_content(store, &part));
        TRY(obj_delete(store, (sdb_slice){key.bytes, key.size}));
    }
    return status == SDB_END ? SDB_OK : status;
}

static sdb_status put_part(struct obj_store *store, void *context)
{
    const struct upload_call *call = context;
    struct obj_record upload, part = {.modified_ms = store->now_ms};
    struct obj_key key;

    TRY(sdb__obj_find_upload(store, &upload));
    TRY(sdb__obj_guard_prefix(store, upload_key(&key, OBJ_UPLOADS, store, upload.sequence)));
    TRY(sdb__obj_encode_attributes(&store->arena, &call->options.attributes, &part.attributes));
    TRY(sdb__obj_attach(store, call->writer, false, &part));
    TRY(sdb__obj_drop_parts(store, part_key(&key, store, &upload, call->number)));
    part.sequence = call->number;
    sdb__obj_result(&part, call->result);
    return sdb__obj_save(store, (sdb_slice){key.bytes, key.size}, &part);
}

sdb_status sdb_multipart_put(sdb_object_writer *writer, sdb_txn *txn, const sdb_object_name *upload,
                             unsigned number, const char *checksum, sdb_object_result *out_result)
{
    struct upload_call call = {.options.attributes.checksum = checksum, .result = out_result,
                               .writer = writer, .number = number};

    if (!number || number > SDB_OBJECT_PARTS_MAX)
        return FAIL(SDB_INVALID, "a part number must be from 1 to %d", SDB_OBJECT_PARTS_MAX);
    TRY(sdb_object_writer_finish(writer, NULL));
    return sdb__obj_with(sdb__obj_writer_db(writer), txn, upload, OBJ_KEY | OBJ_WRITE, put_part,
                         &call);
}

static sdb_status list_parts(struct obj_store *store, void *context)
{
    const struct upload_call *call = context;
    struct obj_record record;
    struct obj_key key;
    sdb_object entry;
    size_t prefix;

    TRY(sdb__obj_find_upload(store, &record));
    prefix = part_key(&key, store, &record, call->number).size - sizeof(uint64_t);
    for (;;) {
        (void)obj_key_add(&key, "", 1);
        TRY(sdb__obj_seek(store, &key, prefix));
        TRY(sdb__obj_decode(obj_value(store), &record));
        TRY(sdb__obj_describe(&store->arena, store->name.key, &record, &entry));
        entry.parts = (unsigned)record.sequence;
        TRY(call->fn(call->context, &entry));
    }
}

sdb_status sdb_multipart_list(sdb_db *db, sdb_txn *txn, const sdb_object_name *upload,
                              unsigned after, sdb_object_fn fn, void *context)
{
    struct upload_call call = {.number = after, .fn = fn, .context = context};
    const sdb_status status = sdb__obj_with(db, txn, upload, OBJ_KEY, list_parts, &call);

    return status == SDB_END ? SDB_OK : status;
}

static sdb_status drop_upload(struct obj_store *store, void *context)
{
    struct obj_record upload;
    struct obj_key key;

    (void)context;
    TRY(sdb__obj_find_upload(store, &upload));
    TRY(sdb__obj_drop_parts(store, upload_key(&key, OBJ_PARTS, store, upload.sequence)));
    return obj_delete(store, upload_key(&key, OBJ_UPLOADS, store, upload.sequence));
}

sdb_status sdb_multipart_abort(sdb_db *db, sdb_txn *txn, const sdb_object_name *upload)
{
    return sdb__obj_with(db, txn, upload, OBJ_KEY | OBJ_WRITE, drop_upload, NULL);
}

static sdb_status load_part(struct obj_store *store, const struct upload_call *call,
                            const struct obj_record *upload, size_t index,
                            struct obj_record *out_part)
{
    const sdb_object_part *wanted = &call->parts[index];
    struct obj_key key;
    const sdb_status status =
        sdb__obj_load(store, part_key(&key, store, upload, wanted->number), out_part);
    sdb_object_result found;

    if (status == SDB_NOTFOUND)
        return FAIL(SDB_INVALID, "part %u was not uploaded", wanted->number);
    TRY(status);
    if (index && wanted->number <= wanted[-1].number)
        return FAIL(SDB_INVALID, "the parts must be in ascending order");
    sdb__obj_result(out_part, &found);
    if (wanted->etag && strcmp(wanted->etag, found.etag) != 0)
        return FAIL(SDB_INVALID, "part %u has another ETag", wanted->number);
    if (index + 1 < call->count && out_part->size < call->min_part_size)
        return FAIL(SDB_LIMIT, "part %u is smaller than %" PRIu64 " bytes", wanted->number,
                    call->min_part_size);
    return out_part->is_inline ? obj_damaged() : SDB_OK;
}

/* Whether the listed parts give this version's ETag. If one has no ETag, their count decides. */
static bool has_same_parts(const struct upload_call *call, const struct obj_record *record,
                           uint8_t *digests)
{
    enum { DIGITS = 2 * MD5_SIZE };
    uint8_t md5[MD5_SIZE], *next = digests;

    if (call->count != record->parts) return false;
    for (size_t i = 0; i < call->count; i++) {
        const char *hex = call->parts[i].etag;

        if (!hex) return true;
        if (strspn(hex, "0123456789abcdef") != DIGITS || hex[DIGITS]) return false;
        next += hex_decode(hex, DIGITS, next);
    }
    sdb__md5(digests, call->count * MD5_SIZE, "", 0, md5);
    return memcmp(md5, record->md5, MD5_SIZE) == 0;
}

/* The record is written again, so that this commit is not durable before the first one is. */
static sdb_status repeat_completion(struct obj_store *store, const struct upload_call *call,
                                    uint8_t *digests)
{
    struct obj_record latest;
    struct obj_key key;
    const sdb_slice name = obj_object_key(&key, OBJ_LATEST, store);
    const sdb_status status = sdb__obj_load(store, name, &latest);
    uint64_t upload;

    if (status < SDB_OK) return status;
    if (status != SDB_OK || !sdb__obj_parse_sequence(store->name.version, &upload) || !upload ||
        upload != latest.upload || !has_same_parts(call, &latest, digests))
        return FAIL(SDB_NOTFOUND, "there is no such multipart upload");
    sdb__obj_result(&latest, call->result);
    return sdb__obj_save(store, name, &latest);
}

static sdb_status complete_upload(struct obj_store *store, void *context)
{
    const struct upload_call *call = context;
    struct obj_segment *segments = sdb__arena_alloc(&store->arena, call->count * sizeof *segments);
    uint8_t *digests = sdb__arena_alloc(&store->arena, call->count * MD5_SIZE);
    const sdb_slice manifest = {segments, call->count * sizeof *segments};
    struct obj_record record, part;
    sdb_slice content;
    sdb_object upload;
    sdb_status status;

    if (!segments || !digests) return SDB_NOMEM;
    status = sdb__obj_find_upload(store, &record);
    if (status == SDB_NOTFOUND) return repeat_completion(store, call, digests);
    TRY(status);
    record.upload = record.sequence;
    for (size_t i = 0; i < call->count; i++) {
        TRY(load_part(store, call, &record, i, &part));
        TRY(sdb__obj_load_content(store, &part, &content));
        memcpy(&segments[i], content.data, sizeof *segments);
        memcpy(digests + i * MD5_SIZE, part.md5, MD5_SIZE);
        record.size += part.size;
    }
    sdb__md5(digests, call->count * MD5_SIZE, "", 0, record.md5);
    record.parts = (unsigned)call->count;
    TRY(sdb__obj_describe(&store->arena, "", &record, &upload));
    upload.attributes.checksum = call->options.attributes.checksum;
    TRY(sdb__obj_encode_attributes(&store->arena, &upload.attributes, &record.attributes));
    TRY(sdb__obj_reference(store, manifest, 1));
    TRY(sdb__obj_save_content(store, &record, manifest));
    TRY(drop_upload(store, NULL));
    TRY(sdb__obj_add_version(store, &call->options, &record));
    sdb__obj_result(&record, call->result);
    return SDB_OK;
}

sdb_status sdb_multipart_complete(sdb_db *db, sdb_txn *txn, const sdb_object_name *upload,
                                  const sdb_object_part *parts, size_t count,
                                  uint64_t min_part_size, const sdb_object_options *options,
                                  sdb_object_result *out_result)
{
    struct upload_call call = {.result = out_result, .parts = parts, .count = count,
                               .min_part_size = min_part_size};

    if (!parts || !count || count > SDB_OBJECT_PARTS_MAX)
        return FAIL(SDB_INVALID, "an upload must have 1 to %d parts", SDB_OBJECT_PARTS_MAX);
    TRY(sdb__obj_copy_options(options, &call.options, sizeof *options));
    return sdb__obj_with(db, txn, upload, OBJ_KEY | OBJ_WRITE, complete_upload, &call);
}
