/* SPDX-License-Identifier: Apache-2.0 */
/* id_key.h: a signed 64-bit id as 8 bytes of a key, which sort as the ids do. */
#ifndef SDB_INDEX_GEO_ID_KEY_H
#define SDB_INDEX_GEO_ID_KEY_H

#include "engine/base/bytes.h"

static inline void id_key_put(uint8_t *to, int64_t id)
{
    put_u64(to, __builtin_bswap64((uint64_t)id ^ UINT64_C(1) << 63));
}

static inline int64_t id_key_get(const uint8_t *from)
{
    return (int64_t)(__builtin_bswap64(get_u64(from)) ^ UINT64_C(1) << 63);
}

#endif
