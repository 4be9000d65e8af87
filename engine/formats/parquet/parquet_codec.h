/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_codec.h: page compression and checksums. Snappy and Brotli are loaded at first use. */
#ifndef SDB_ENGINE_FORMATS_PARQUET_PARQUET_CODEC_H
#define SDB_ENGINE_FORMATS_PARQUET_PARQUET_CODEC_H

#include "engine/base/mem.h"
#include "engine/formats/parquet/parquet_format.h"

/* SDB_INVALID, with the reason, if this process cannot read or write a codec. */
SDB_MUST_USE sdb_status sdb__parquet_codec_check(int64_t codec, int is_writing);

/* The codec has passed the check. SDB_CORRUPT unless the result has exactly `to_size` bytes. */
SDB_MUST_USE sdb_status sdb__parquet_decompress(enum parquet_codec codec, const uint8_t *from,
                                                size_t size, uint8_t *to, size_t to_size);
/* Appends to `to`. Level 0 is the codec's default. `size` is less than 2^31. */
SDB_MUST_USE sdb_status sdb__parquet_compress(enum parquet_codec codec, int level,
                                              const uint8_t *from, size_t size,
                                              const sdb_allocator *a, struct buffer *to);

/* The CRC-32 of gzip. */
uint32_t sdb__parquet_crc(const uint8_t *data, size_t size);

#endif
