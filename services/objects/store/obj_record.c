/* SPDX-License-Identifier: Apache-2.0 */
/* obj_record.c: encodes and decodes the record of a version, an upload or a part. */
#include <inttypes.h>
#include <stdio.h>

#include "engine/base/clock.h"
#include "engine/text/hex.h"
#include "services/objects/store/obj_store.h"

enum { FLAG_MARKER = 1, FLAG_NULL = 2, FLAG_INLINE = 4, FLAG_UPLOAD = 8 };
enum {
    AT_FLAGS = 1, AT_STORAGE = 2, AT_PARTS = 3, AT_SIZE = 5, AT_MODIFIED = 13, AT_SEQUENCE = 21,
    AT_NULL_SEQUENCE = 29, AT_CONTENT = 37, AT_MD5 = 53, HEADER_BYTES = 69
};
enum { FIXED_STRINGS = 6, MAX_STRINGS = FIXED_STRINGS + 2 * SDB_OBJECT_METADATA_MAX };

sdb_status sdb__obj_decode(sdb_slice value, struct obj_record *out_record)
{
    const uint8_t *at = value.data;
    const bool has_upload = value.size > AT_FLAGS && at[AT_FLAGS] & FLAG_UPLOAD;
    const size_t header = HEADER_BYTES + has_upload * sizeof(uint64_t);

    if (value.size < header || at[0] != OBJ_FORMAT || at[AT_STORAGE] > SDB_STORAGE_ERASURE ||
        (value.size > header && at[value.size - 1]))
        return obj_damaged();
    *out_record = (struct obj_record){
        .is_marker = at[AT_FLAGS] & FLAG_MARKER,
        .is_null = at[AT_FLAGS] & FLAG_NULL,
        .is_inline = at[AT_FLAGS] & FLAG_INLINE,
        .storage = at[AT_STORAGE],
        .parts = get_u16(at + AT_PARTS),
        .size = get_u64(at + AT_SIZE),
        .modified_ms = get_u64(at + AT_MODIFIED),
        .sequence = get_u64(at + AT_SEQUENCE),
        .null_sequence = get_u64(at + AT_NULL_SEQUENCE),
        .upload = has_upload ? get_u64(at + HEADER_BYTES) : 0,
        .attributes = {at + header, value.size - header}};
    memcpy(&out_record->content, at + AT_CONTENT, OBJ_ID_BYTES);
    memcpy(out_record->md5, at + AT_MD5, MD5_SIZE);
    return SDB_OK;
}

sdb_status sdb__obj_load(struct obj_store *store, sdb_slice key, struct obj_record *out_record)
{
    void *copy;

    TRY(sdb__obj_get(store, key));
    TRY(sdb__obj_decode(obj_value(store), out_record));
    copy = sdb__arena_alloc(&store->arena, out_record->attributes.size + 1);
    if (!copy) return SDB_NOMEM;
    memcpy(copy, out_record->attributes.data, out_record->attributes.size);
    out_record->attributes.data = copy;
    return SDB_OK;
}

sdb_status sdb__obj_save(struct obj_store *store, sdb_slice key, const struct obj_record *record)
{
    const sdb_slice attributes = record->attributes;
    const bool has_upload = record->upload != 0;
    const size_t header = HEADER_BYTES + has_upload * sizeof(uint64_t);
    uint8_t *at = sdb__arena_alloc(&store->arena, header + attributes.size);

    if (!at) return SDB_NOMEM;
    at[0] = OBJ_FORMAT;
    at[AT_FLAGS] = (uint8_t)(record->is_marker * FLAG_MARKER | record->is_null * FLAG_NULL |
                             record->is_inline * FLAG_INLINE | has_upload * FLAG_UPLOAD);
    at[AT_STORAGE] = (uint8_t)record->storage;
    put_u16(at + AT_PARTS, (uint16_t)record->parts);
    put_u64(at + AT_SIZE, record->size);
    put_u64(at + AT_MODIFIED, record->modified_ms);
    put_u64(at + AT_SEQUENCE, record->sequence);
    put_u64(at + AT_NULL_SEQUENCE, record->null_sequence);
    memcpy(at + AT_CONTENT, &record->content, OBJ_ID_BYTES);
    memcpy(at + AT_MD5, record->md5, MD5_SIZE);
    if (has_upload) put_u64(at + HEADER_BYTES, record->upload);
    if (attributes.size) memcpy(at + header, attributes.data, attributes.size);
    return obj_put(store, key, (sdb_slice){at, header + attributes.size});
}

sdb_status sdb__obj_encode_attributes(struct arena *arena, const sdb_object_attributes *attributes,
                                      sdb_slice *out_encoded)
{
    const char *strings[MAX_STRINGS] = {attributes->content_type, attributes->checksum,
                                        attributes->acl,          attributes->owner,
                                        attributes->tags,         attributes->label};
    size_t count = FIXED_STRINGS, size = 0;
    char *to;

    if (attributes->metadata_count > SDB_OBJECT_METADATA_MAX)
        return FAIL(SDB_LIMIT, "an object has at most %d metadata pairs", SDB_OBJECT_METADATA_MAX);
    for (size_t i = 0; i < attributes->metadata_count; i++) {
        strings[count++] = attributes->metadata[i].name;
        strings[count++] = attributes->metadata[i].value;
    }
    for (size_t i = 0; i < count; i++)
        for (const char *at = strings[i]; at && *at; at++, size++)
            if (((uint8_t)*at < ' ' && *at != '\t') || *at == 0x7f)
                return FAIL(SDB_INVALID, "object metadata must not contain control characters");
    if (size > SDB_OBJECT_ATTRIBUTES_MAX)
        return FAIL(SDB_LIMIT, "object metadata has at most %d bytes", SDB_OBJECT_ATTRIBUTES_MAX);
    to = sdb__arena_alloc(arena, size + count);
    if (!to) return SDB_NOMEM;
    *out_encoded = (sdb_slice){to, size + count};
    for (size_t i = 0; i < count; i++) to = stpcpy(to, strings[i] ? strings[i] : "") + 1;
    return SDB_OK;
}

static const char *take_string(sdb_slice *rest)
{
    const char *text = rest->data;
    size_t size;

    if (!rest->size) return "";
    size = strlen(text) + 1;
    *rest = (sdb_slice){text + size, rest->size - size};
    return text;
}

static sdb_status decode_attributes(struct arena *arena, sdb_slice rest, sdb_object_attributes *out)
{
    const char **const fixed[FIXED_STRINGS] = {&out->content_type, &out->checksum, &out->acl,
                                               &out->owner,        &out->tags,     &out->label};
    sdb_object_pair *pair;
    size_t strings = 0;

    for (size_t i = 0; i < FIXED_STRINGS; i++) *fixed[i] = take_string(&rest);
    for (sdb_slice copy = rest; copy.size; strings++) (void)take_string(&copy);
    if (!strings) return SDB_OK;
    out->metadata_count = strings / 2;
    if (strings % 2 || out->metadata_count > SDB_OBJECT_METADATA_MAX) return obj_damaged();
    out->metadata = pair = sdb__arena_alloc(arena, out->metadata_count * sizeof *pair);
    if (!pair) return SDB_NOMEM;
    for (; rest.size; pair++) {
        pair->name = take_string(&rest);
        pair->value = take_string(&rest);
    }
    return SDB_OK;
}

void sdb__obj_result(const struct obj_record *record, sdb_object_result *out_result)
{
    enum { DIGITS = 2 * MD5_SIZE };

    if (!out_result) return;
    *out_result = (sdb_object_result){"null", "", record->size, record->modified_ms,
                                      record->is_marker};
    if (!record->is_null)
        (void)snprintf(out_result->version, SDB_OBJECT_ID_SIZE, "%016" PRIx64, record->sequence);
    if (!record->is_marker) hex_encode(record->md5, sizeof record->md5, out_result->etag);
    if (record->parts)
        (void)snprintf(out_result->etag + DIGITS, SDB_OBJECT_ID_SIZE - DIGITS, "-%u",
                       (uint16_t)record->parts);
}

sdb_status sdb__obj_describe(struct arena *arena, const char *key, const struct obj_record *record,
                             sdb_object *out_object)
{
    sdb_object_result result;

    sdb__obj_result(record, &result);
    *out_object = (sdb_object){.key = key, .size = record->size, .modified_ms = record->modified_ms,
                               .parts = record->parts, .storage = record->storage,
                               .is_latest = record->is_latest,
                               .is_delete_marker = record->is_marker};
    memcpy(out_object->version, result.version, SDB_OBJECT_ID_SIZE);
    memcpy(out_object->etag, result.etag, SDB_OBJECT_ID_SIZE);
    return decode_attributes(arena, record->attributes, &out_object->attributes);
}

bool sdb__obj_parse_sequence(const char *text, uint64_t *out_sequence)
{
    if (!text || strspn(text, "0123456789abcdef") != 16 || text[16]) return false;
    for (*out_sequence = 0; *text; text++)
        *out_sequence = *out_sequence << 4 | (uint64_t)(*text - (*text > '9' ? 'a' - 10 : '0'));
    return true;
}

/* The random step keeps a deleted id from returning within the same millisecond. */
uint64_t sdb__obj_next_sequence(uint64_t now_ms, uint64_t previous)
{
    enum { RANDOM_BITS = 20 };
    const uint64_t floor = now_ms << RANDOM_BITS;

    return (floor > previous ? floor : previous) + 1 + (sdb__random_seed() >> (64 - RANDOM_BITS));
}
