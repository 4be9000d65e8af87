/* SPDX-License-Identifier: Apache-2.0 */
/* ws_frame.h: WebSocket frame headers, masking and UTF-8 validation, without I/O. */
#ifndef SDB_ENGINE_NET_WS_FRAME_H
#define SDB_ENGINE_NET_WS_FRAME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum ws_opcode { WS_OP_CONTINUATION = 0, WS_OP_CLOSE = 8, WS_OP_PING = 9, WS_OP_PONG = 10 };

/* The first byte of a frame. */
enum { WS_FINAL = 0x80, WS_COMPRESSED = 0x40, WS_RESERVED = 0x30, WS_OPCODE = 0x0f };

enum { WS_MAX_HEADER = 14, WS_MAX_CONTROL = 125 };

struct ws_header {
    uint8_t first;
    bool is_masked;
    uint8_t mask[4];
    uint64_t size;     /* of the payload */
    const char *error; /* static; not NULL if the header is invalid in any context */
};

/* Returns the size of the header, or 0 if it is incomplete. */
size_t sdb__ws_parse_header(const uint8_t *data, size_t size, struct ws_header *out_header);
/* Returns the size of the header. `mask` may be NULL. */
size_t sdb__ws_put_header(uint8_t *to, unsigned first, uint64_t size, const uint8_t *mask);

/* Masks or unmasks bytes that start at `offset` in their payload. */
void sdb__ws_mask(uint8_t *data, size_t size, const uint8_t mask[4], uint64_t offset);

/* True for a code that may be sent in a close frame. */
bool sdb__ws_is_close_code(int code);

#endif
