/* SPDX-License-Identifier: Apache-2.0 */
/* chunks.c: reads, writes and deletes the chunks of one value. */
#include "sql-lite-frontend/schema/chunks.h"

#include <assert.h>
#include <limits.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/heap_local.h"
#include "engine/base/status.h"
#include "index/kv/core/above.h"
#include "sql-lite-frontend/schema/rowkey.h"

enum {
    /* After so many changed chunks in a row, the rest of a new value is written without a look. */
    COMPARED_CHANGES_MAX = 2,
    /* A larger value's last chunk is read first, so that a corrupt size allocates no memory. */
    TRUSTED_VALUE_BYTES = 1 << 20
};

struct key_bytes {
    uint8_t data[CHUNK_ROW_KEY_MAX + CHUNK_KEY_SUFFIX_BYTES];
};

uint64_t sdb__chunk_digest(uint32_t number, sdb_slice chunk)
{
    return sdb__digest(chunk.data, chunk.size, number);
}

static sdb_slice chunk_key_make(const struct chunked_row *row, uint16_t slot, uint32_t number,
                                struct key_bytes *out)
{
    const size_t size = row->key.size + CHUNK_KEY_SUFFIX_BYTES;
    uint64_t suffix = (uint64_t)slot << (sizeof number * CHAR_BIT) | number;

    assert(row->key.size <= CHUNK_ROW_KEY_MAX);
    memcpy(out->data, row->key.data, row->key.size);
    for (size_t i = size; i-- > row->key.size; suffix >>= CHAR_BIT) out->data[i] = (uint8_t)suffix;
    return (sdb_slice){out->data, size};
}

bool sdb__chunk_key_parse(sdb_slice key, struct chunk_key *out)
{
    const uint8_t *bytes = key.data;
    uint64_t suffix = 0;

    if (key.size <= CHUNK_KEY_SUFFIX_BYTES) return false;
    out->row = (sdb_slice){bytes, key.size - CHUNK_KEY_SUFFIX_BYTES};
    for (size_t i = out->row.size; i < key.size; i++) suffix = suffix << CHAR_BIT | bytes[i];
    out->slot = (uint16_t)(suffix >> (sizeof out->number * CHAR_BIT));
    out->number = (uint32_t)suffix;
    return true;
}

static sdb_status fail_missing_chunk(const struct chunked_row *row, uint32_t number)
{
    if (!row->table)
        return FAIL(SDB_CORRUPT, "chunk %u of a large value in keyspace \"%s\" is missing or "
                    "corrupt; run sdb check and restore a backup", number,
                    sdb_keyspace_name(row->chunks));
    if (row->table->without_rowid || row->key.size != ROW_NUMBER_SIZE)
        return FAIL(SDB_CORRUPT, "chunk %u of a large value in table \"%s\" is missing or corrupt; "
                    "run sdb check and restore a backup", number, row->table->name);
    return FAIL(SDB_CORRUPT, "chunk %u of a large value in row %lld of table \"%s\" is missing or "
                "corrupt; run sdb check and restore a backup", number,
                (long long)get_row_number(row->key.data), row->table->name);
}

/* Whether the row, which has a reference, can have chunks at all. It sets row->chunks. */
static bool find_chunks(struct chunked_row *row)
{
    if (!row->chunks) row->chunks = sdb__chunk_keyspace(row->txn, row->table->keyspace);
    return row->chunks && row->key.size <= CHUNK_ROW_KEY_MAX;
}

sdb_status sdb__chunk_get(struct chunked_row *row, const struct value *reference, uint32_t number,
                          sdb_slice *out)
{
    struct key_bytes key;
    sdb_status status;

    assert(value_is_reference(reference) && number < chunk_count(reference->size));
    if (!find_chunks(row)) return fail_missing_chunk(row, number);
    status = sdb_get(row->txn, row->chunks, chunk_key_make(row, reference->spare, number, &key),
                     out);
    if (status == SDB_OK ? out->size != chunk_size(reference->size, number)
                         : status == SDB_NOTFOUND)
        return fail_missing_chunk(row, number);
    return status;
}

static sdb_status put_chunk(const struct chunked_row *row, uint16_t slot, uint32_t number,
                            sdb_slice chunk)
{
    struct key_bytes key;
    const sdb_status status =
        sdb_put(row->txn, row->chunks, chunk_key_make(row, slot, number, &key), chunk);

    /* A process of 0.6.0 that shares the file can drop an empty chunk keyspace. */
    return status == SDB_NOTFOUND ? sdb__status_add(SDB_CONFLICT, "retry this transaction")
                                  : status;
}

/* How many of `size` bytes from `offset` on lie in one chunk. */
static size_t piece_in_chunk(size_t offset, size_t size)
{
    const size_t rest = CHUNK_BYTES - offset % CHUNK_BYTES;

    return size < rest ? size : rest;
}

sdb_status sdb__chunks_read(struct chunked_row *row, const struct value *reference, size_t offset,
                            void *to, size_t size)
{
    assert(offset <= reference->size && size <= reference->size - offset);
    for (size_t done = 0; done < size;) {
        const size_t at = offset + done, piece = piece_in_chunk(at, size - done);
        sdb_slice chunk;

        TRY(sdb__chunk_get(row, reference, (uint32_t)(at / CHUNK_BYTES), &chunk));
        memcpy((uint8_t *)to + done, (const uint8_t *)chunk.data + at % CHUNK_BYTES, piece);
        done += piece;
    }
    return SDB_OK;
}

sdb_status sdb__chunks_write(struct chunked_row *row, struct value *reference, size_t offset,
                             const void *from, size_t size)
{
    assert(offset <= reference->size && size <= reference->size - offset);
    for (size_t done = 0; done < size;) {
        const size_t at = offset + done, piece = piece_in_chunk(at, size - done);
        const uint32_t number = (uint32_t)(at / CHUNK_BYTES);
        sdb_slice old, chunk = {(const uint8_t *)from + done, piece};
        uint64_t digest = (uint64_t)reference->i;

        TRY(sdb__chunk_get(row, reference, number, &old));
        HEAP_LOCAL(uint8_t, patched, piece < old.size ? old.size : 0,
                   sdb__db_allocator(sdb__keyspace_db(row->chunks)));

        if (piece < old.size) {
            if (!patched) return SDB_NOMEM;
            memcpy(patched, old.data, old.size);
            memcpy(patched + at % CHUNK_BYTES, chunk.data, piece);
            chunk = (sdb_slice){patched, old.size};
        }
        digest += sdb__chunk_digest(number, chunk) - sdb__chunk_digest(number, old);
        TRY(put_chunk(row, reference->spare, number, chunk));
        reference->i = (int64_t)digest;
        done += piece;
    }
    return SDB_OK;
}

sdb_status sdb__chunks_load(struct chunked_row *row, struct arena *arena, struct value *v)
{
    sdb_slice last;
    uint8_t *data;

    if (!value_is_reference(v)) return SDB_OK;
    if (v->size > TRUSTED_VALUE_BYTES) TRY(sdb__chunk_get(row, v, chunk_count(v->size) - 1, &last));
    data = sdb__arena_alloc(arena, v->size);
    if (!data) return SDB_NOMEM;
    TRY(sdb__chunks_read(row, v, 0, data, v->size));
    *v = (struct value){.data = data, .size = v->size, .type = v->type};
    return SDB_OK;
}

static sdb_status delete_chunks_from(struct chunked_row *row, const struct value *reference,
                                     uint32_t first)
{
    struct key_bytes key;

    assert(value_is_reference(reference));
    if (!find_chunks(row)) return SDB_OK; /* a corrupt row can still be deleted */
    for (uint32_t number = first; number < chunk_count(reference->size); number++)
        TRY(sdb__del_known(row->txn, row->chunks,
                           chunk_key_make(row, reference->spare, number, &key)));
    return SDB_OK;
}

sdb_status sdb__chunks_delete(struct chunked_row *row, const struct value *reference)
{
    return delete_chunks_from(row, reference, 0);
}

/* A corrupt chunk counts as different, so that assigning a new value repairs it. */
static sdb_status is_chunk_stored(struct chunked_row *row, const struct value *old,
                                  uint32_t number, sdb_slice chunk, bool *out)
{
    sdb_slice stored;
    sdb_status status;

    *out = false;
    if (number >= chunk_count(old->size) || chunk_size(old->size, number) != chunk.size)
        return SDB_OK;
    status = sdb__chunk_get(row, old, number, &stored);
    *out = status == SDB_OK && memcmp(stored.data, chunk.data, chunk.size) == 0;
    return status == SDB_CORRUPT ? SDB_OK : status;
}

sdb_status sdb__chunks_store(struct chunked_row *row, const struct value *old, uint16_t slot,
                             struct value *v)
{
    const uint32_t count = chunk_count(v->size);
    unsigned changes = 0;
    uint64_t digest = 0;

    assert(row->chunks && value_is_bytes(v) && !value_is_reference(v) && v->size);
    assert(!old || old->spare == slot);
    if (v->size > SDB_VALUE_MAX)
        return FAIL(SDB_LIMIT, "a value can have at most %u bytes, got %u", SDB_VALUE_MAX, v->size);
    for (uint32_t number = 0; number < count; number++) {
        const sdb_slice chunk = {v->data + (size_t)number * CHUNK_BYTES,
                                 chunk_size(v->size, number)};
        bool is_stored = false;

        if (old && changes < COMPARED_CHANGES_MAX)
            TRY(is_chunk_stored(row, old, number, chunk, &is_stored));
        changes = is_stored ? 0 : changes + 1;
        digest += sdb__chunk_digest(number, chunk);
        if (!is_stored) TRY(put_chunk(row, slot, number, chunk));
    }
    if (old) TRY(delete_chunks_from(row, old, count));
    *v = (struct value){.i = (int64_t)digest, .size = v->size, .type = v->type,
                        .subtype = SUBTYPE_REFERENCE, .spare = slot};
    return SDB_OK;
}
