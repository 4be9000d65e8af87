/* SPDX-License-Identifier: Apache-2.0 */
/* sha256.h: SHA-256, which cannot fail. */
#ifndef SDB_ENGINE_BASE_SHA256_H
#define SDB_ENGINE_BASE_SHA256_H

#include <stddef.h>
#include <stdint.h>

enum { SHA256_SIZE = 32 };

/* Hashes `a` followed by `b`. */
void sdb__sha256(const void *a, size_t a_size, const void *b, size_t b_size,
                 uint8_t out[SHA256_SIZE]);

#endif
