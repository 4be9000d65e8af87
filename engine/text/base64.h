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

#endif
