/* SPDX-License-Identifier: Apache-2.0 */
/* endian.h: the header of POSIX.1-2024, for macOS, whose processors are all little-endian. */
#ifndef SDB_ENGINE_PLATFORM_DARWIN_INCLUDE_ENDIAN_H
#define SDB_ENGINE_PLATFORM_DARWIN_INCLUDE_ENDIAN_H

#include <stdint.h>

#define htole16(x) ((uint16_t)(x))
#define le16toh(x) ((uint16_t)(x))
#define htobe16(x) __builtin_bswap16(x)
#define be16toh(x) __builtin_bswap16(x)
#define htole32(x) ((uint32_t)(x))
#define le32toh(x) ((uint32_t)(x))
#define htobe32(x) __builtin_bswap32(x)
#define be32toh(x) __builtin_bswap32(x)
#define htole64(x) ((uint64_t)(x))
#define le64toh(x) ((uint64_t)(x))
#define htobe64(x) __builtin_bswap64(x)
#define be64toh(x) __builtin_bswap64(x)

#endif
