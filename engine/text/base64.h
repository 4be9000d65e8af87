/* SPDX-License-Identifier: Apache-2.0 */
/* base64.h: base64 (RFC 4648). */
#ifndef SDB_ENGINE_TEXT_BASE64_H
#define SDB_ENGINE_TEXT_BASE64_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define BASE64_LENGTH(size) (((size) + 2) / 3 * 4)

/* Writes BASE64_LENGTH(size) characters and a NUL. Returns the length. */
size_t sdb__base64_write(const void *data, size_t size, char *out);
/* The same in the URL alphabet, without padding. */
size_t sdb__base64_write_url(const void *data, size_t size, char *out);

/* What the decoder accepts. */
enum base64_flags {
    BASE64_STANDARD = 1, /* '+' and '/' */
    BASE64_URL = 2,      /* '-' and '_' */
    BASE64_PADDING = 4,  /* the last group may be filled to 4 characters with '=' */
    BASE64_CANONICAL = 8 /* the unused bits of the last digit must be 0 */
};

/*
 * `out` needs 3/4 of a byte for each character before the padding, rounded down, and may be `text`.
 * Returns false for malformed text, and then leaves *out_size unchanged.
 */
bool sdb__base64_read(const void *text, size_t size, unsigned flags, void *out, size_t *out_size);

#endif
