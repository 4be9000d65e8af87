/* SPDX-License-Identifier: Apache-2.0 */
/* inv_format.h: the keys and constants of the stored format (docs/format/text.md). */
#ifndef SDB_INDEX_INVERTED_STORE_INV_FORMAT_H
#define SDB_INDEX_INVERTED_STORE_INV_FORMAT_H

#include "engine/base/bitpack.h"
#include "engine/base/status.h"
#include "index/inverted/store/inv_reader.h"

enum {
    INV_FORMAT_VERSION = 1,
    INV_DOCS_MAX = INT32_MAX, /* documents, and tombstones, in one segment */
    INV_CHUNK_MIN = 16,
    INV_CHUNK_MAX = 65536,
    INV_SHORT = 8,       /* a block of fewer postings or positions is stored as varints */
    INV_NIBBLE_MAX = 15, /* a longer term prefix or suffix continues in a varint */
    INV_HAS_GAPS = 128   /* flag in the width of a column's token counts */
};

/* The first byte of a key. Numbers in keys are big-endian. */
enum inv_prefix {
    INV_KEY_SEGMENT = 1, /* rank, id */
    INV_KEY_CHUNK = 2,   /* segment id, stream u8, chunk number u32 */
    INV_KEY_MERGE = 3,   /* output id, rank of the first input, rank of the last */
    INV_KEY_GARBAGE = 4, /* segment id */
    INV_KEY_LOCK = 15    /* rowid; never stored */
};

enum {
    INV_ID_KEY_SIZE = 9,
    INV_SEGMENT_KEY_SIZE = 17,
    INV_CHUNK_KEY_SIZE = 14,
    INV_MERGE_KEY_SIZE = 25
};

enum inv_stream {
    INV_ROWIDS,
    INV_LENGTHS,
    INV_TOMBSTONES,
    INV_TERM_INDEX,
    INV_TERMS,
    INV_SKIP,
    INV_POSTINGS,
    INV_POSITIONS,
    INV_STREAM_COUNT
};

/* ---- keys --------------------------------------------------------------------------------- */

struct inv_key {
    uint8_t bytes[INV_MERGE_KEY_SIZE];
    size_t size;
};

static inline sdb_slice inv_key_slice(const struct inv_key *key)
{
    return (sdb_slice){key->bytes, key->size};
}

static inline void inv_key_append(struct inv_key *key, uint64_t number)
{
    put_u64(key->bytes + key->size, __builtin_bswap64(number));
    key->size += sizeof number;
}

/* The i-th uint64 after the prefix. */
static inline uint64_t inv_key_number(sdb_slice key, size_t i)
{
    return __builtin_bswap64(get_u64((const uint8_t *)key.data + 1 + i * sizeof(uint64_t)));
}

static inline struct inv_key inv_prefix_key(uint8_t prefix)
{
    return (struct inv_key){{prefix}, 1};
}

static inline struct inv_key inv_id_key(enum inv_prefix prefix, uint64_t number)
{
    struct inv_key key = inv_prefix_key((uint8_t)prefix);

    inv_key_append(&key, number);
    return key;
}

static inline struct inv_key inv_segment_key(uint64_t rank, uint64_t id)
{
    struct inv_key key = inv_id_key(INV_KEY_SEGMENT, rank);

    inv_key_append(&key, id);
    return key;
}

static inline struct inv_key inv_chunk_key(uint64_t id, enum inv_stream stream, uint32_t number)
{
    struct inv_key key = inv_id_key(INV_KEY_CHUNK, id);

    key.bytes[INV_ID_KEY_SIZE] = (uint8_t)stream;
    put_u32(key.bytes + INV_ID_KEY_SIZE + 1, __builtin_bswap32(number));
    key.size = INV_CHUNK_KEY_SIZE;
    return key;
}

static inline struct inv_key inv_lock_key(int64_t rowid)
{
    return inv_id_key(INV_KEY_LOCK, (uint64_t)rowid ^ UINT64_C(1) << 63);
}

/* ---- decoding ----------------------------------------------------------------------------- */

/* Untrusted bytes. A read that fails sets `bad` and returns 0 or NULL. */
struct inv_input {
    const uint8_t *at, *end;
    bool bad;
};

static inline struct inv_input inv_input_of(const uint8_t *data, size_t size)
{
    static const uint8_t nothing[1];

    return data ? (struct inv_input){data, data + size, false}
                : (struct inv_input){nothing, nothing, false};
}

static inline uint64_t inv_read(struct inv_input *in)
{
    uint64_t value = 0;
    size_t size;

    if (in->at < in->end && *in->at < 0x80) return *in->at++;
    if (in->end - in->at > 1 && in->at[1] < 0x80) {
        in->at += 2;
        return (in->at[-2] & 0x7fu) | (uint64_t)in->at[-1] << 7;
    }
    size = sdb__varint_get_long(in->at, in->end, &value);
    in->at += size;
    in->bad |= size == 0;
    return size ? value : 0;
}

/* Reads a varint that must not exceed `max`. */
static inline uint64_t inv_read_max(struct inv_input *in, uint64_t max)
{
    const uint64_t value = inv_read(in);

    in->bad |= value > max;
    return value > max ? 0 : value;
}

static inline const uint8_t *inv_read_bytes(struct inv_input *in, size_t size)
{
    const uint8_t *bytes = in->at;

    if (size > (size_t)(in->end - in->at)) {
        in->bad = true;
        return NULL;
    }
    in->at += size;
    return bytes;
}

static inline unsigned inv_read_byte(struct inv_input *in)
{
    in->bad |= in->at == in->end;
    return in->at == in->end ? 0 : *in->at++;
}

/* True if every read succeeded and nothing is left. */
static inline bool inv_input_is_done(const struct inv_input *in)
{
    return !in->bad && in->at == in->end;
}

/* ---- encoding and errors ------------------------------------------------------------------ */

static inline uint8_t *inv_write(uint8_t *to, uint64_t value)
{
    return to + sdb__varint_put(to, value);
}

static inline sdb_status inv_append(const sdb_allocator *allocator, struct buffer *to,
                                    uint64_t value)
{
    TRY(sdb__buffer_reserve(allocator, to, to->size + VARINT_MAX));
    to->size += sdb__varint_put(to->data + to->size, value);
    return SDB_OK;
}

/* The size of the block that begins at item `first` of `count`. */
static inline uint32_t inv_block_size(uint64_t count, uint64_t first)
{
    return count - first < INV_BLOCK ? (uint32_t)(count - first) : INV_BLOCK;
}

/* Records a message about segment `id`, or about the whole index if that is 0. */
void sdb__inv_report_corrupt(const sdb_keyspace *keyspace, uint64_t id, const char *problem)
    __attribute__((cold));

static inline sdb_status inv_corrupt(const sdb_keyspace *keyspace, uint64_t id, const char *problem)
{
    sdb__inv_report_corrupt(keyspace, id, problem);
    return SDB_CORRUPT;
}

#endif
