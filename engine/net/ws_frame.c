/* SPDX-License-Identifier: Apache-2.0 */
#include "engine/net/ws_frame.h"

#include "engine/base/bytes.h"
#include "engine/net/websocket.h"

enum { MASKED = 0x80, LENGTH_16 = 126, LENGTH_64 = 127 };

static const char *check_header(const struct ws_header *header, size_t length_bytes)
{
    unsigned opcode = header->first & WS_OPCODE;

    if (header->first & WS_RESERVED) return "reserved bits are set";
    if (opcode > WS_OP_PONG || (opcode > WS_BINARY && opcode < WS_OP_CLOSE))
        return "unknown opcode";
    if (opcode >= WS_OP_CLOSE && !(header->first & WS_FINAL)) return "fragmented control frame";
    if (opcode >= WS_OP_CLOSE && header->size > WS_MAX_CONTROL)
        return "control frame longer than 125 bytes";
    if ((header->first & WS_COMPRESSED) && opcode != WS_TEXT && opcode != WS_BINARY)
        return "only the first frame of a message can be marked as compressed";
    if ((length_bytes == 2 && header->size < LENGTH_16) ||
        (length_bytes == 8 && (header->size <= UINT16_MAX || header->size > INT64_MAX)))
        return "invalid encoding of the frame length";
    return NULL;
}

size_t sdb__ws_parse_header(const uint8_t *data, size_t size, struct ws_header *out_header)
{
    struct ws_header header;
    size_t length_bytes, header_size;

    if (size < 2) return 0;
    header = (struct ws_header){
        .first = data[0], .is_masked = data[1] & MASKED, .size = data[1] & LENGTH_64};
    length_bytes = header.size == LENGTH_64 ? 8 : header.size == LENGTH_16 ? 2 : 0;
    header_size = 2 + length_bytes + (header.is_masked ? sizeof header.mask : 0);
    if (size < header_size) return 0;
    if (length_bytes) header.size = 0;
    for (size_t i = 0; i < length_bytes; i++) header.size = header.size << 8 | data[2 + i];
    if (header.is_masked) memcpy(header.mask, data + 2 + length_bytes, sizeof header.mask);
    header.error = check_header(&header, length_bytes);
    *out_header = header;
    return header_size;
}

size_t sdb__ws_put_header(uint8_t *to, unsigned first, uint64_t size, const uint8_t *mask)
{
    size_t length_bytes = size > UINT16_MAX ? 8 : size >= LENGTH_16 ? 2 : 0;

    to[0] = (uint8_t)first;
    to[1] = (uint8_t)(length_bytes == 8 ? LENGTH_64 : length_bytes ? LENGTH_16 : size);
    for (size_t i = length_bytes; i > 0; i--, size >>= 8) to[1 + i] = (uint8_t)size;
    if (!mask) return 2 + length_bytes;
    to[1] |= MASKED;
    memcpy(to + 2 + length_bytes, mask, 4);
    return 2 + length_bytes + 4;
}

void sdb__ws_mask(uint8_t *data, size_t size, const uint8_t mask[4], uint64_t offset)
{
    uint64_t word = (uint64_t)get_u32(mask) << 32 | get_u32(mask);
    unsigned shift = (unsigned)(offset & 3) * 8;
    size_t at = 0;

    if (shift) word = word >> shift | word << (64 - shift);
    for (; size - at >= 16; at += 16) { /* two words, which compilers turn into one vector */
        put_u64(data + at, get_u64(data + at) ^ word);
        put_u64(data + at + 8, get_u64(data + at + 8) ^ word);
    }
    for (; at < size; at++) data[at] ^= mask[(offset + at) & 3];
}

bool sdb__ws_is_close_code(int code)
{
    return (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) ||
           (code >= 3000 && code <= 4999);
}
