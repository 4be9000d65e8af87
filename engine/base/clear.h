/* SPDX-License-Identifier: Apache-2.0 */
/* clear.h: zeroes a struct of a few hundred bytes on a hot path. */
#ifndef SDB_ENGINE_BASE_CLEAR_H
#define SDB_ENGINE_BASE_CLEAR_H

#include <string.h>

/* For a size that it knows, gcc would use a string instruction, which is slow to start. */
static inline void clear_memory(void *memory, size_t size)
{
    const volatile size_t opaque_size = size;

    memset(memory, 0, opaque_size);
}

#endif
