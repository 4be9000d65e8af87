/* SPDX-License-Identifier: Apache-2.0 */
/* archive_format.c: encodes and decodes headers, blocks, frames and keys. */
#include "services/replication/archive/store/archive_format.h"

#include <inttypes.h>
#include <lz4.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/status.h"
#include "index/kv/writeset/ops.h"

static const uint8_t magic[8] = {'s', 'd', 'b', ' ', 'a', 'r', 'c', 'h'};

enum { CHECKSUM_AT = ARCHIVE_HEADER_BYTES - 8, FRAME_FIRST = 1, FRAME_LAST = 2, FRAME_BITS = 2 };

/* Numbers in keys have a fixed width, so that byte order is numeric order. */
enum { KEY_DIGITS = 16 };
#define KEY_NUMBER     "%016" PRIu64
#define KEY_NUMBER_MAX UINT64_C(9999999999999999)

/* ---- headers ------------------------------------------------------------------------------ */

void sdb__archive_header_encode(struct archive_header *header, uint8_t to[ARCHIVE_HEADER_BYTES])
{
    memset(to, 0, ARCHIVE_HEADER_BYTES);
    memcpy(to, magic, sizeof magic);
    put_u32(to + 8, ARCHIVE_VERSION);
    put_u32(to + 12, header->kind);
    put_u64(to + 16, header->at.sequence);
    put_u64(to + 24, header->at.previous);
    put_u64(to + 32, header->archive_id);
    put_u64(to + 40, header->writer);
    put_u64(to + 48, header->history);
    put_u64(to + 56, header->created_ms);
    put_u64(to + 64, header->end.commit);
    put_u64(to + 72, header->end.commit_ms);
    put_u64(to + 80, header->end.log_id);
    put_u64(to + 88, header->end.lsn);
    put_u64(to + 96, header->size);
    put_u64(to + 104, header->salt);
    put_u32(to + 112, header->features);
    header->checksum = sdb__digest(to, CHECKSUM_AT, 0);
    put_u64(to + CHECKSUM_AT, header->checksum);
}

static bool is_plausible(const struct archive_header *header)
{
    if (header->at.sequence > KEY_NUMBER_MAX || header->history == 0 ||
        header->history > header->at.sequence)
        return false;
    switch (header->kind) {
    case ARCHIVE_COMMITS:
        return header->size > 0 && header->size <= ARCHIVE_LOG_MAX - ARCHIVE_HEADER_BYTES;
    case ARCHIVE_FENCE: return header->size == 0;
    case ARCHIVE_HISTORY: return header->size == 0 && header->history == header->at.sequence;
    case ARCHIVE_CHECKPOINT: return header->size > 0;
    }
    return false;
}

sdb_status sdb__archive_header_decode(const uint8_t *from, size_t size,
                                      struct archive_header *out_header)
{
    struct archive_header header;

    if (size < ARCHIVE_HEADER_BYTES) return FAIL(SDB_CORRUPT, "its header is truncated");
    if (memcmp(from, magic, sizeof magic) != 0)
        return FAIL(SDB_CORRUPT, "it does not begin like an sdb archive object");
    if (sdb__digest(from, CHECKSUM_AT, 0) != get_u64(from + CHECKSUM_AT))
        return FAIL(SDB_CORRUPT, "the checksum of its header does not match");
    if (get_u32(from + 8) != ARCHIVE_VERSION)
        return FAIL(SDB_INVALID, "it has format version %" PRIu32 ", and this sdb reads version %d",
                    get_u32(from + 8), ARCHIVE_VERSION);
    header = (struct archive_header){
        .kind = (enum archive_kind)get_u32(from + 12),
        .at = {get_u64(from + 16), get_u64(from + 24)},
        .archive_id = get_u64(from + 32),
        .writer = get_u64(from + 40),
        .history = get_u64(from + 48),
        .created_ms = get_u64(from + 56),
        .end = {get_u64(from + 64), get_u64(from + 72), get_u64(from + 80), get_u64(from + 88)},
        .size = get_u64(from + 96),
        .salt = get_u64(from + 104),
        .features = get_u32(from + 112),
        .checksum = get_u64(from + CHECKSUM_AT)};
    if (!is_plausible(&header) || get_u32(from + 116) != 0)
        return FAIL(SDB_CORRUPT, "its header has invalid fields");
    *out_header = header;
    return SDB_OK;
}

/* ---- blocks ------------------------------------------------------------------------------- */

size_t sdb__archive_block_encode(const uint8_t *data, size_t size, uint64_t seed, uint8_t *to)
{
    uint8_t *payload = to + ARCHIVE_BLOCK_HEADER;
    size_t stored =
        (size_t)LZ4_compress_default((const char *)data, (char *)payload, (int)size, (int)size - 1);

    if (stored == 0) {
        memcpy(payload, data, size);
        stored = size;
    }
    put_u32(to + 8, (uint32_t)size);
    put_u32(to + 12, (uint32_t)stored);
    put_u64(to, sdb__digest(to + 8, 8 + stored, seed));
    return ARCHIVE_BLOCK_HEADER + stored;
}

sdb_status sdb__archive_block_decode(const uint8_t *from, size_t size, uint64_t seed, uint8_t *to,
                                     size_t *out_used, size_t *out_size)
{
    size_t raw, stored;

    if (size < ARCHIVE_BLOCK_HEADER) return SDB_END;
    raw = get_u32(from + 8);
    stored = get_u32(from + 12);
    if (raw > ARCHIVE_BLOCK_MAX || stored == 0 || stored > raw)
        return FAIL(SDB_CORRUPT, "a block has an invalid size");
    if (stored > size - ARCHIVE_BLOCK_HEADER) return SDB_END;
    if (sdb__digest(from + 8, 8 + stored, seed) != get_u64(from))
        return FAIL(SDB_CORRUPT, "the checksum of a block does not match");
    from += ARCHIVE_BLOCK_HEADER;
    if (stored == raw)
        memcpy(to, from, raw);
    else if (LZ4_decompress_safe((const char *)from, (char *)to, (int)stored, (int)raw) != (int)raw)
        return FAIL(SDB_CORRUPT, "a block cannot be decompressed");
    *out_used = ARCHIVE_BLOCK_HEADER + stored;
    *out_size = raw;
    return SDB_OK;
}

/* ---- frames ------------------------------------------------------------------------------- */

size_t sdb__archive_frame_encode(const struct archive_frame *frame, uint8_t *to)
{
    const size_t used = sdb__varint_put(to, (uint64_t)frame->size << FRAME_BITS |
                                                (frame->first ? FRAME_FIRST : 0) |
                                                (frame->last ? FRAME_LAST : 0));

    if (frame->size) memcpy(to + used, frame->bytes, frame->size);
    return used + frame->size;
}

static sdb_status walk_block(const uint8_t *at, const uint8_t *end, archive_frame_fn fn,
                             void *context)
{
    while (at < end) {
        uint64_t word = 0;
        const size_t used = sdb__varint_get(at, end, &word);
        const struct archive_frame frame = {at + used, (size_t)(word >> FRAME_BITS),
                                            word & FRAME_FIRST, word & FRAME_LAST};

        if (!used || word >> FRAME_BITS > (uint64_t)(end - frame.bytes) ||
            (frame.first && frame.size < BODY_HEAD))
            return FAIL(SDB_CORRUPT, "a frame has an invalid size");
        TRY(fn(context, &frame));
        at = frame.bytes + frame.size;
    }
    return SDB_OK;
}

sdb_status sdb__archive_frames_walk(const struct archive_header *header, const uint8_t *object,
                                    size_t size, uint8_t *scratch, archive_frame_fn fn,
                                    void *context)
{
    uint64_t seed = header->salt;

    if (size - ARCHIVE_HEADER_BYTES != header->size)
        return FAIL(SDB_CORRUPT, "it has %zu bytes instead of %" PRIu64, size,
                    ARCHIVE_HEADER_BYTES + header->size);
    for (size_t at = ARCHIVE_HEADER_BYTES, used = 0, raw = 0; at < size; at += used) {
        const sdb_status status =
            sdb__archive_block_decode(object + at, size - at, seed++, scratch, &used, &raw);

        if (status == SDB_END) return FAIL(SDB_CORRUPT, "its last block is truncated");
        TRY(status);
        TRY(walk_block(scratch, scratch + raw, fn, context));
    }
    return SDB_OK;
}

/* ---- keys --------------------------------------------------------------------------------- */

void sdb__archive_log_key(uint64_t sequence, char out_key[ARCHIVE_KEY_BYTES])
{
    (void)snprintf(out_key, ARCHIVE_KEY_BYTES, ARCHIVE_LOG_PREFIX KEY_NUMBER, sequence);
}

void sdb__archive_checkpoint_key(const struct archive_checkpoint *checkpoint,
                                 char out_key[ARCHIVE_KEY_BYTES])
{
    (void)snprintf(out_key, ARCHIVE_KEY_BYTES,
                   ARCHIVE_CHECKPOINT_PREFIX KEY_NUMBER "-" KEY_NUMBER "-" KEY_NUMBER,
                   checkpoint->sequence, checkpoint->created_ms, checkpoint->commit);
}

/* Reads a number that is followed by `end`, and moves past both. */
static bool parse_number(const char **text, char end, uint64_t *out_number)
{
    const char *at = *text;

    *out_number = 0;
    for (int i = 0; i < KEY_DIGITS; i++, at++) {
        if (*at < '0' || *at > '9') return false;
        *out_number = *out_number * 10 + (uint64_t)(*at - '0');
    }
    *text = at + 1;
    return *at == end;
}

bool sdb__archive_parse_log_key(const char *key, uint64_t *out_sequence)
{
    if (strncmp(key, ARCHIVE_LOG_PREFIX, strlen(ARCHIVE_LOG_PREFIX)) != 0) return false;
    key += strlen(ARCHIVE_LOG_PREFIX);
    return parse_number(&key, '\0', out_sequence) && *out_sequence > 0;
}

bool sdb__archive_parse_checkpoint_key(const char *key, struct archive_checkpoint *out_checkpoint)
{
    if (strncmp(key, ARCHIVE_CHECKPOINT_PREFIX, strlen(ARCHIVE_CHECKPOINT_PREFIX)) != 0)
        return false;
    key += strlen(ARCHIVE_CHECKPOINT_PREFIX);
    return parse_number(&key, '-', &out_checkpoint->sequence) &&
           parse_number(&key, '-', &out_checkpoint->created_ms) &&
           parse_number(&key, '\0', &out_checkpoint->commit) && out_checkpoint->sequence > 1;
}
