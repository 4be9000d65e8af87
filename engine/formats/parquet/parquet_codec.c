/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_codec.c: the compression codecs of Parquet.
 *
 * Every codec writes into a buffer of the size that the page header states, so a page cannot expand
 * beyond what the memory budget has granted.
 */
#include "engine/formats/parquet/parquet_codec.h"

#include <lz4.h>
#include <pthread.h>
#include <zstd.h>
#ifdef HAVE_ZLIB
#define ZLIB_CONST
#include <zlib.h>
#endif
#ifdef HAVE_SNAPPY
#include <snappy-c.h>
#endif
#ifdef HAVE_BROTLI
#include <brotli/decode.h>
#include <brotli/encode.h>
#endif

#include "engine/base/bytes.h"
#include "engine/base/dynamic_library.h"
#include "engine/base/status.h"

/* On entry *to_size is the room at `to`; on success it is the size of the result. */
struct transfer {
    const uint8_t *from;
    size_t size;
    uint8_t *to;
    size_t to_size;
    int level;
};

/* ---- libraries that are loaded at first use ----------------------------------------------- */

#ifdef HAVE_SNAPPY
static __typeof__(snappy_compress) *snappy_encode;
static __typeof__(snappy_uncompress) *snappy_decode;
static struct library_problem snappy_problem;

static void load_snappy(void)
{
    const struct library_symbol symbols[] = {{"snappy_compress", (void *)&snappy_encode, false},
                                             {"snappy_uncompress", (void *)&snappy_decode, false}};

    sdb__library_load("libsnappy.so.1", symbols, sizeof symbols / sizeof *symbols, &snappy_problem);
}

static const char *missing_snappy(bool is_writing)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, load_snappy);
    return (is_writing ? snappy_encode : snappy_decode) ? NULL : snappy_problem.text;
}

static bool compress_snappy(struct transfer *t)
{
    return snappy_encode((const char *)t->from, t->size, (char *)t->to, &t->to_size) == SNAPPY_OK;
}

static bool decompress_snappy(struct transfer *t)
{
    return snappy_decode((const char *)t->from, t->size, (char *)t->to, &t->to_size) == SNAPPY_OK;
}
#endif

#ifdef HAVE_BROTLI
static __typeof__(BrotliEncoderCompress) *brotli_encode;
static __typeof__(BrotliDecoderDecompress) *brotli_decode;
static struct library_problem brotli_encoder_problem, brotli_decoder_problem;

static void load_brotli(void)
{
    const struct library_symbol encode = {"BrotliEncoderCompress", (void *)&brotli_encode, false};
    const struct library_symbol decode = {"BrotliDecoderDecompress", (void *)&brotli_decode, false};

    sdb__library_load("libbrotlienc.so.1", &encode, 1, &brotli_encoder_problem);
    sdb__library_load("libbrotlidec.so.1", &decode, 1, &brotli_decoder_problem);
}

static const char *missing_brotli(bool is_writing)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, load_brotli);
    if (is_writing) return brotli_encode ? NULL : brotli_encoder_problem.text;
    return brotli_decode ? NULL : brotli_decoder_problem.text;
}

static bool compress_brotli(struct transfer *t)
{
    return brotli_encode(t->level ? t->level : 5, BROTLI_DEFAULT_WINDOW, BROTLI_MODE_GENERIC,
                         t->size, t->from, &t->to_size, t->to);
}

static bool decompress_brotli(struct transfer *t)
{
    return brotli_decode(t->size, t->from, &t->to_size, t->to) == BROTLI_DECODER_RESULT_SUCCESS;
}
#endif

/* ---- linked libraries --------------------------------------------------------------------- */

#ifdef HAVE_ZLIB
enum { GZIP_WINDOW = 15 + 16, GZIP_OR_ZLIB_WINDOW = 15 + 32 };

static z_stream stream_of(const struct transfer *t)
{
    return (z_stream){.next_in = t->from, .avail_in = (uInt)t->size, .next_out = t->to,
                      .avail_out = (uInt)t->to_size};
}

static bool compress_gzip(struct transfer *t)
{
    z_stream z = stream_of(t);
    int result = deflateInit2(&z, t->level ? t->level : Z_DEFAULT_COMPRESSION, Z_DEFLATED,
                              GZIP_WINDOW, 8, Z_DEFAULT_STRATEGY);

    if (result != Z_OK) return false;
    result = deflate(&z, Z_FINISH);
    t->to_size -= z.avail_out;
    (void)deflateEnd(&z);
    return result == Z_STREAM_END;
}

/* A page may hold several gzip members. */
static bool decompress_gzip(struct transfer *t)
{
    z_stream z = stream_of(t);
    int result = inflateInit2(&z, GZIP_OR_ZLIB_WINDOW);

    if (result != Z_OK) return false;
    do result = inflate(&z, Z_FINISH);
    while (result == Z_STREAM_END && z.avail_in && z.avail_out && inflateReset(&z) == Z_OK);
    t->to_size -= z.avail_out;
    (void)inflateEnd(&z);
    return result == Z_STREAM_END;
}
#endif

static bool compress_zstd(struct transfer *t)
{
    t->to_size = ZSTD_compress(t->to, t->to_size, t->from, t->size, t->level);
    return !ZSTD_isError(t->to_size);
}

static bool decompress_zstd(struct transfer *t)
{
    t->to_size = ZSTD_decompress(t->to, t->to_size, t->from, t->size);
    return !ZSTD_isError(t->to_size);
}

static bool compress_lz4(struct transfer *t)
{
    const int room = t->to_size < INT32_MAX ? (int)t->to_size : INT32_MAX;
    const int size = LZ4_compress_default((const char *)t->from, (char *)t->to, (int)t->size, room);

    t->to_size = (size_t)size;
    return size > 0;
}

static bool decompress_lz4(struct transfer *t)
{
    const int size = LZ4_decompress_safe((const char *)t->from, (char *)t->to, (int)t->size,
                                         (int)t->to_size);

    t->to_size = (size_t)size;
    return size >= 0;
}

static bool read_length(const struct transfer *t, size_t *at, size_t *out)
{
    if (t->size - *at < 4) return false;
    *out = __builtin_bswap32(get_u32(t->from + *at));
    *at += 4;
    return true;
}

/* Each block is its big-endian size, then one or more LZ4 blocks, each after its own size. */
static bool decompress_hadoop_blocks(const struct transfer *t)
{
    size_t at = 0, done = 0, left = 0;

    while (at < t->size) {
        struct transfer part = {.to = t->to + done};

        if (!left && (!read_length(t, &at, &left) || left > t->to_size - done)) return false;
        if (!left) continue;
        if (!read_length(t, &at, &part.size) || part.size > t->size - at) return false;
        part.from = t->from + at;
        part.to_size = left;
        if (!decompress_lz4(&part)) return false;
        at += part.size;
        done += part.to_size;
        left -= part.to_size;
    }
    return done == t->to_size;
}

/* Older C++ writers used this codec number for bare LZ4 blocks. */
static bool decompress_hadoop(struct transfer *t)
{
    return decompress_hadoop_blocks(t) || decompress_lz4(t);
}

/* ---- all codecs --------------------------------------------------------------------------- */

static bool copy_bytes(struct transfer *t)
{
    if (t->size > t->to_size) return false;
    if (t->size) memcpy(t->to, t->from, t->size);
    t->to_size = t->size;
    return true;
}

static const char *const names[] = {"uncompressed", "Snappy", "gzip", "LZO",
                                    "Brotli",       "LZ4",    "zstd", "LZ4_RAW"};

static const struct codec {
    bool (*compress)(struct transfer *t), (*decompress)(struct transfer *t);
    const char *(*missing_library)(bool is_writing); /* NULL, or why it cannot be loaded */
} codecs[] = {
    [PARQUET_UNCOMPRESSED] = {copy_bytes, copy_bytes, NULL},
#ifdef HAVE_SNAPPY
    [PARQUET_SNAPPY] = {compress_snappy, decompress_snappy, missing_snappy},
#endif
#ifdef HAVE_ZLIB
    [PARQUET_GZIP] = {compress_gzip, decompress_gzip, NULL},
#endif
#ifdef HAVE_BROTLI
    [PARQUET_BROTLI] = {compress_brotli, decompress_brotli, missing_brotli},
#endif
    [PARQUET_LZ4_HADOOP] = {NULL, decompress_hadoop, NULL},
    [PARQUET_ZSTD] = {compress_zstd, decompress_zstd, NULL},
    [PARQUET_LZ4_RAW] = {compress_lz4, decompress_lz4, NULL}};

sdb_status sdb__parquet_codec_check(int64_t codec, int is_writing)
{
    const char *problem;

    if (codec < 0 || codec > PARQUET_LZ4_RAW)
        return FAIL(SDB_INVALID, "unknown compression codec %lld", (long long)codec);
    if (codec == PARQUET_LZO || (is_writing && codec == PARQUET_LZ4_HADOOP))
        return FAIL(SDB_INVALID, "%s compression is not supported", names[codec]);
    if (!codecs[codec].decompress)
        return FAIL(SDB_INVALID, "sdb was built without %s compression", names[codec]);
    problem = codecs[codec].missing_library ? codecs[codec].missing_library(is_writing) : NULL;
    if (!problem) return SDB_OK;
    return FAIL(SDB_INVALID, "%s compression is not available: %s", names[codec], problem);
}

sdb_status sdb__parquet_decompress(enum parquet_codec codec, const uint8_t *from, size_t size,
                                   uint8_t *to, size_t to_size)
{
    struct transfer t = {from, size, NULL, to_size, 0};

    t.to = to;
    /* Writers disagree on whether nothing is compressed to nothing. */
    if (!to_size || (codecs[codec].decompress(&t) && t.to_size == to_size)) return SDB_OK;
    return FAIL(SDB_CORRUPT, "the %s data is damaged, or is not the stated %zu bytes long",
                names[codec], to_size);
}

sdb_status sdb__parquet_compress(enum parquet_codec codec, int level, const uint8_t *from,
                                 size_t size, const sdb_allocator *a, struct buffer *to)
{
    /* Snappy has the largest worst case: 32 + size + size / 6. */
    struct transfer t = {from, size, NULL, size + size / 6 + 1024, level};

    TRY(sdb__buffer_reserve(a, to, to->size + t.to_size));
    t.to = to->data + to->size;
    if (!codecs[codec].compress(&t))
        return FAIL(SDB_INVALID, "%s compression at level %d failed", names[codec], level);
    to->size += t.to_size;
    return SDB_OK;
}

uint32_t sdb__parquet_crc(const uint8_t *data, size_t size)
{
#ifdef HAVE_ZLIB
    return (uint32_t)crc32_z(0, data, size);
#else
    uint32_t crc = UINT32_MAX;

    for (size_t i = 0; i < size; i++) {
        crc ^= data[i];
        for (unsigned bit = 0; bit < 8; bit++) crc = crc >> 1 ^ (0xedb88320u & (0 - (crc & 1)));
    }
    return ~crc;
#endif
}
