/* SPDX-License-Identifier: Apache-2.0 */
/* sha256.c: hashes two pieces of memory with libmd. */
#include "engine/base/sha256.h"

#include <sha2.h>

void sdb__sha256(const void *a, size_t a_size, const void *b, size_t b_size,
                 uint8_t out[SHA256_SIZE])
{
    SHA2_CTX context;

    SHA256Init(&context);
    if (a_size) SHA256Update(&context, a, a_size);
    if (b_size) SHA256Update(&context, b, b_size);
    SHA256Final(out, &context);
}
