/* SPDX-License-Identifier: Apache-2.0 */
/* salvage_value.c: see salvage_value.h. */
#include "index/kv/salvage/salvage_value.h"

#include <assert.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "engine/pager/value_codec.h"
#include "index/kv/salvage/salvage_rebuild.h"

static sdb_status read_table_entry(struct salvage *s, uint64_t block, uint64_t offset,
                                   uint64_t *out_entry)
{
    uint8_t entry[VALUE_OFFSET_BYTES];

    TRY(sdb__salvage_read_raw(s, block * SPACE_BLOCK + offset, entry, sizeof entry));
    *out_entry = get_u32(entry);
    return SDB_OK;
}

sdb_status sdb__salvage_value_length(struct salvage *s, uint64_t block, uint64_t size,
                                     uint64_t *out_length)
{
    const uint64_t table_bytes = value_table_bytes(size);
    uint64_t first;

    assert(!s->seals);
    TRY(read_table_entry(s, block, 0, &first));
    if (first != table_bytes) return SDB_CORRUPT;
    TRY(read_table_entry(s, block, table_bytes - VALUE_OFFSET_BYTES, out_length));
    return *out_length > table_bytes && *out_length <= SDB_VALUE_MAX &&
                   block * SPACE_BLOCK + *out_length <= s->file_bytes ? SDB_OK : SDB_CORRUPT;
}

static sdb_status read_from_memory(void *stored, uint64_t offset, void *to, size_t size)
{
    memcpy(to, (const uint8_t *)stored + offset, size);
    return SDB_OK;
}

/* An encrypted run is authenticated whole. A plain one has a checksum over its length. */
static sdb_status read_stored_form(struct salvage *s, struct salvage_id *id, uint64_t size,
                                   uint8_t *to, uint64_t capacity)
{
    uint64_t length = capacity;

    if (!s->seals)
        TRY(read_table_entry(s, place_first(id->entry.place),
                             value_table_bytes(size) - VALUE_OFFSET_BYTES, &length));
    if (!length || length > capacity) return SDB_CORRUPT;
    if (id->has_no_tag)
        return sdb__salvage_decrypt_run(s, id->entry.place, NONCE_DISTANCE_NONE, to,
                                        (size_t)length);
    return sdb__salvage_read(s, id, to, (size_t)length);
}

sdb_status sdb__salvage_value(struct salvage *s, struct salvage_id *id, uint64_t size,
                              struct buffer *to)
{
    const sdb_allocator *allocator = s->options.allocator;
    const uint64_t capacity = run_capacity(sdb__io_cipher(s->file), place_bytes(id->entry.place));

    if (!place_fits_value(s->file, id->entry.place, size) || capacity > s->file_bytes)
        return SDB_CORRUPT;
    uint8_t *stored = sdb__mem_zalloc(allocator, (size_t)capacity, 1);
    const struct value_decoder decoder = {allocator, s->room, {read_from_memory, stored, capacity},
                                          size};
    sdb_status status = stored ? read_stored_form(s, id, size, stored, capacity) : SDB_NOMEM;

    if (status == SDB_OK) status = sdb__buffer_reserve(allocator, to, (size_t)size);
    if (status == SDB_OK) status = sdb__value_decode(&decoder, to->data, &(uint64_t){0});
    if (status == SDB_OK) to->size = (size_t)size;
    sdb__mem_free(allocator, stored);
    return status;
}
