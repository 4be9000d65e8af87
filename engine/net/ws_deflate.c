/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ws_deflate.c: permessage-deflate (RFC 7692) without context takeover.
 *
 * Each message is compressed on its own. That costs some ratio on short messages, but all
 * connections of a loop share one zlib state instead of holding 300 KiB each, a broadcast is
 * compressed once, and a secret in one message cannot leak through the size of another.
 */
#define ZLIB_CONST
#include <limits.h>
#include <zlib.h>

#include "engine/net/ws_connection.h"

enum { WINDOW_BITS = 15, MEMORY_LEVEL = 7, KEPT_CAPACITY = 64 * 1024, MIN_OUTPUT = 4096 };

/* The end of a sync flush, which the sender removes and the receiver restores. */
static const uint8_t flush_marker[] = {0, 0, 0xff, 0xff};

struct ws_codec {
    z_stream deflater, inflater;
    bool has_deflater, has_inflater;
    struct buffer deflated, inflated;
};

static void *zlib_alloc(void *context, unsigned count, unsigned size)
{
    return sdb__mem_zalloc(((struct net_loop *)context)->allocator, count, size);
}

static void zlib_free(void *context, void *memory)
{
    sdb__mem_free(((struct net_loop *)context)->allocator, memory);
}

static void free_codec(struct net_loop *loop)
{
    struct ws_codec *codec = loop->ws_codec;

    if (codec->has_deflater) (void)deflateEnd(&codec->deflater);
    if (codec->has_inflater) (void)inflateEnd(&codec->inflater);
    sdb__buffer_done(loop->allocator, &codec->deflated);
    sdb__buffer_done(loop->allocator, &codec->inflated);
    sdb__mem_free(loop->allocator, codec);
}

static struct ws_codec *codec_of(struct net_loop *loop)
{
    const z_stream initial = {.zalloc = zlib_alloc, .zfree = zlib_free, .opaque = loop};

    if (loop->ws_codec) return loop->ws_codec;
    loop->ws_codec = sdb__mem_alloc(loop->allocator, sizeof *loop->ws_codec);
    if (!loop->ws_codec) return NULL;
    *loop->ws_codec = (struct ws_codec){.deflater = initial, .inflater = initial};
    loop->free_ws_codec = free_codec;
    return loop->ws_codec;
}

void sdb__ws_trim_codec(struct net_loop *loop, const struct buffer *result)
{
    struct ws_codec *codec = loop->ws_codec;

    if (result->capacity <= KEPT_CAPACITY) return;
    sdb__buffer_done(loop->allocator,
                     result == &codec->deflated ? &codec->deflated : &codec->inflated);
}

const struct buffer *sdb__ws_deflate(struct net_loop *loop, const void *data, size_t size)
{
    struct ws_codec *codec = codec_of(loop);
    z_stream *z;

    if (!codec || size > UINT_MAX) return NULL;
    z = &codec->deflater;
    codec->has_deflater = codec->has_deflater ||
                          deflateInit2(z, Z_BEST_SPEED, Z_DEFLATED, -WINDOW_BITS, MEMORY_LEVEL,
                                       Z_DEFAULT_STRATEGY) == Z_OK;
    if (!codec->has_deflater || deflateReset(z) != Z_OK ||
        sdb__buffer_reserve(loop->allocator, &codec->deflated, size) != SDB_OK)
        return NULL;
    z->next_in = data;
    z->next_out = codec->deflated.data;
    z->avail_in = z->avail_out = (unsigned)size;
    if (deflate(z, Z_SYNC_FLUSH) != Z_OK || !z->avail_out) {
        sdb__ws_trim_codec(loop, &codec->deflated);
        return NULL;
    }
    codec->deflated.size = size - z->avail_out - sizeof flush_marker;
    return &codec->deflated;
}

/* Inflates all of `data`. *out_is_complete says whether it ended with a final block. */
static int inflate_input(struct net_loop *loop, const uint8_t *data, size_t size, size_t max_size,
                         bool *out_is_complete)
{
    z_stream *z = &loop->ws_codec->inflater;
    struct buffer *out = &loop->ws_codec->inflated;

    z->next_in = data;
    z->avail_in = (unsigned)size;
    while (z->avail_in) {
        size_t room;
        int result;

        if (sdb__buffer_reserve(loop->allocator, out, out->size + MIN_OUTPUT) != SDB_OK)
            return WS_INTERNAL_ERROR;
        room = min_size(min_size(out->capacity, max_size + 1) - out->size, UINT_MAX);
        z->next_out = out->data + out->size;
        z->avail_out = (unsigned)room;
        result = inflate(z, Z_SYNC_FLUSH);
        out->size += room - z->avail_out;
        if (out->size > max_size) return WS_TOO_BIG;
        if (result == Z_MEM_ERROR) return WS_INTERNAL_ERROR;
        if (result != Z_OK && result != Z_STREAM_END) return WS_INVALID_DATA;
        *out_is_complete = result == Z_STREAM_END;
        /* More blocks may follow a final one, and refer to the same window. */
        if (*out_is_complete && inflateResetKeep(z) != Z_OK) return WS_INTERNAL_ERROR;
    }
    return 0;
}

int sdb__ws_inflate(struct net_loop *loop, const uint8_t *data, size_t size, size_t max_size,
                    const struct buffer **out_result)
{
    enum { AT_BLOCK_BOUNDARY = 128 };
    struct ws_codec *codec = codec_of(loop);
    bool is_complete = true;
    int code;

    if (!codec) return WS_INTERNAL_ERROR;
    if (size > UINT_MAX) return WS_TOO_BIG;
    codec->has_inflater = codec->has_inflater ||
                          inflateInit2(&codec->inflater, -WINDOW_BITS) == Z_OK;
    if (!codec->has_inflater || inflateReset(&codec->inflater) != Z_OK) return WS_INTERNAL_ERROR;
    codec->inflated.size = 0;
    code = inflate_input(loop, data, size, max_size, &is_complete);
    if (!code && !is_complete)
        code = inflate_input(loop, flush_marker, sizeof flush_marker, max_size, &is_complete);
    if (!code && !is_complete && !(codec->inflater.data_type & AT_BLOCK_BOUNDARY))
        code = WS_INVALID_DATA;
    if (code) sdb__ws_trim_codec(loop, &codec->inflated);
    *out_result = &codec->inflated;
    return code;
}
