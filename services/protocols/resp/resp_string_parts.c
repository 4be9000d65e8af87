/* SPDX-License-Identifier: Apache-2.0 */
/*
 * resp_string_parts.c: reads and writes parts of a string.
 *
 * A change to a plain string rewrites all of it. A long string can therefore be stored in chunks,
 * where a missing chunk or the missing end of one is zeros. Other interfaces do not see such a
 * string, so that is the default only for bitmaps; see resp.chunk_strings.
 */
#include <assert.h>

#include "services/protocols/resp/resp_eviction.h"
#include "services/protocols/resp/resp_store.h"

/* A chunked string is too long for a number or a HyperLogLog. */
enum { PLAIN_STRING_MAX = 32 * 1024 };

#define BITMAP_MAX (UINT64_C(1) << 29)

static sdb_status get_chunk(struct resp_call *call, const struct resp_entry *string,
                            uint64_t number, uint8_t out_chunk[RESP_CHUNK_SIZE])
{
    uint8_t name[8];
    sdb_slice stored;

    resp_put_ordered(name, number);
    TRY(sdb__member_get(call, string, RESP_SECTION_MEMBERS, (sdb_slice){name, 8}, &stored));
    if (stored.size > RESP_CHUNK_SIZE) return FAIL(SDB_CORRUPT, "a chunk of a string is too long");
    if (stored.size) memcpy(out_chunk, stored.data, stored.size);
    memset(out_chunk + stored.size, 0, RESP_CHUNK_SIZE - stored.size);
    return SDB_OK;
}

static size_t size_in_chunk(uint64_t offset, size_t left)
{
    const size_t room = RESP_CHUNK_SIZE - offset % RESP_CHUNK_SIZE;

    return left < room ? left : room;
}

static sdb_status reserve_value(struct resp_call *call, size_t size, uint8_t **out_bytes)
{
    struct buffer *value = &call->service->value;
    const sdb_status status =
        sdb__buffer_reserve(call->service->server->allocator, value, size + 1);

    *out_bytes = value->data;
    return status == SDB_OK ? SDB_OK : FAIL(SDB_NOMEM, "out of memory for a value");
}

sdb_status sdb__string_read(struct resp_call *call, const struct resp_entry *string,
                            uint64_t offset, size_t size, sdb_slice *out_part)
{
    uint8_t chunk[RESP_CHUNK_SIZE], *to;
    struct resp_entry whole;

    assert(offset + size <= string->count);
    *out_part = RESP_EMPTY;
    if (!size) return SDB_OK;
    if (!string->id) {
        TRY(sdb__resp_lookup(call, string->key, &whole));
        assert(whole.value.size == string->count);
        *out_part = (sdb_slice){(const uint8_t *)whole.value.data + offset, size};
        return SDB_OK;
    }
    if (size > call->reply->max_size)
        return FAIL(SDB_LIMIT, "the string is larger than resp.max_reply (%zu bytes)",
                    call->reply->max_size);
    TRY(reserve_value(call, size, &to));
    for (size_t done = 0, part; done < size; done += part, offset += part) {
        part = size_in_chunk(offset, size - done);
        TRY(get_chunk(call, string, offset / RESP_CHUNK_SIZE, chunk));
        memcpy(to + done, chunk + offset % RESP_CHUNK_SIZE, part);
    }
    *out_part = (sdb_slice){to, size};
    return SDB_OK;
}

static sdb_status write_chunks(struct resp_call *call, struct resp_entry *string, uint64_t offset,
                               sdb_slice bytes)
{
    uint8_t chunk[RESP_CHUNK_SIZE], name[8];

    for (size_t done = 0, part, size; done < bytes.size; done += part, offset += part) {
        part = size_in_chunk(offset, bytes.size - done);
        TRY(get_chunk(call, string, offset / RESP_CHUNK_SIZE, chunk));
        memcpy(chunk + offset % RESP_CHUNK_SIZE, (const uint8_t *)bytes.data + done, part);
        for (size = RESP_CHUNK_SIZE; size && !chunk[size - 1];) size--;
        resp_put_ordered(name, offset / RESP_CHUNK_SIZE);
        TRY(sdb__member_put(call, string, RESP_SECTION_MEMBERS, (sdb_slice){name, 8},
                            (sdb_slice){chunk, size}));
    }
    if (offset > string->count) string->bytes = string->count = offset;
    return SDB_OK;
}

static sdb_status split_into_chunks(struct resp_call *call, struct resp_entry *string)
{
    struct resp_entry chunked = {.type = RESP_STRING, .key = string->key};
    sdb_keyspace *strings;
    uint64_t ttl_ms = 0;
    sdb_slice whole;
    bool existed;

    TRY(sdb__resp_get_expiry(call, string, &chunked.expiry_ms));
    TRY(sdb__resp_open(call, RESP_STRINGS, &strings));
    if (chunked.expiry_ms == RESP_DEFAULT_EXPIRY) {
        if (strings) TRY(sdb_keyspace_ttl(strings, &ttl_ms));
        chunked.expiry_ms = ttl_ms ? (uint64_t)sdb__resp_start_ms(call) + ttl_ms : 0;
    }
    TRY(sdb__string_read(call, string, 0, string->count, &whole));
    TRY(sdb__resp_keep(call, &call->service->value, &whole));
    TRY(sdb__resp_delete(call, string->key, &existed));
    TRY(sdb__member_new_id(call, &chunked));
    TRY(write_chunks(call, &chunked, 0, whole));
    *string = chunked;
    return sdb__expiry_record(call, string, true);
}

sdb_status sdb__string_prefer_chunks(struct resp_call *call, struct resp_entry *string)
{
    const bool is_long = string->count > PLAIN_STRING_MAX && string->count <= BITMAP_MAX;

    return is_long && call->service->chunks_strings ? split_into_chunks(call, string) : SDB_OK;
}

static sdb_status rewrite_plain(struct resp_call *call, struct resp_entry *string, uint64_t offset,
                                sdb_slice part, size_t size)
{
    uint64_t expiry_ms;
    uint8_t *joined;
    sdb_slice old;

    TRY(reserve_value(call, size, &joined));
    TRY(sdb__string_read(call, string, 0, string->count, &old));
    memcpy(joined, old.data, old.size);
    if (offset > old.size) memset(joined + old.size, 0, offset - old.size);
    if (part.size) memcpy(joined + offset, part.data, part.size);
    TRY(sdb__resp_get_expiry(call, string, &expiry_ms));
    string->type = RESP_STRING;
    string->count = size;
    return sdb__resp_put_string(call, string->key, (sdb_slice){joined, size}, expiry_ms);
}

sdb_status sdb__string_write(struct resp_call *call, struct resp_entry *string, uint64_t offset,
                             sdb_slice part, bool is_bitmap)
{
    const uint64_t size = offset + part.size > string->count ? offset + part.size : string->count;
    const bool is_chunked =
        string->id || (size > PLAIN_STRING_MAX && (is_bitmap || call->service->chunks_strings));

    if (is_chunked && size > BITMAP_MAX)
        return REFUSE(call, "ERR string exceeds maximum allowed size (proto-max-bulk-len)");
    if (!is_chunked && size > call->service->max_request)
        return REFUSE(call, "ERR string exceeds maximum allowed size (resp.max_request)");
    if (!is_chunked) return rewrite_plain(call, string, offset, part, size);
    TRY(resp_check_room(call));
    if (!string->id) TRY(split_into_chunks(call, string));
    TRY(write_chunks(call, string, offset, part));
    return sdb__resp_save(call, string);
}
