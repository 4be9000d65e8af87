/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_pages.c: page headers, checksums, decompression and dictionaries.
 *
 * A chunk ends when its pages have supplied the entries that the footer states. Every page must
 * begin within the chunk, whose size is taken to exclude the dictionary's header, as old writers
 * have it.
 */
#include "engine/formats/parquet/parquet_pages.h"

#include "engine/base/mutant.h"
#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_codec.h"

enum { READ_AHEAD = 64 << 10, HEADER_GUESS = 256 };

struct page_header {
    int64_t type, encoding, count, crc;
    int64_t repetition_encoding, definition_encoding; /* version 1 */
    int64_t repetition_size, definition_size;         /* version 2 */
    int64_t size, uncompressed_size;
    uint64_t body_offset;
    bool has_crc, is_compressed;
};

/* Discards the contents. Unlike doubling, it asks the budget for no more than is needed. */
static sdb_status make_room(const struct page_reader *r, struct buffer *buffer, size_t size)
{
    const size_t capacity = size + (size < READ_AHEAD ? size : READ_AHEAD) + BITPACK_PADDING;

    buffer->size = 0;
    if (size + BITPACK_PADDING <= buffer->capacity) return SDB_OK;
    sdb__buffer_done(&r->env->allocator, buffer);
    buffer->data = sdb__mem_alloc(&r->env->allocator, capacity);
    if (!buffer->data) return SDB_NOMEM;
    buffer->capacity = capacity;
    return SDB_OK;
}

/* Points *out at `size` bytes of the file, which lie before the footer. */
static sdb_status fetch(struct page_reader *r, uint64_t offset, size_t size, const uint8_t **out)
{
    if (!r->window.data || offset < r->window_offset ||
        offset + size > r->window_offset + r->window.size) {
        uint64_t end = offset + (size < READ_AHEAD ? READ_AHEAD : size + HEADER_GUESS);

        if (end > r->chunk_end) end = r->chunk_end > offset + size ? r->chunk_end : offset + size;
        if (end > r->data_end) end = r->data_end;
        TRY(make_room(r, &r->window, (size_t)(end - offset)));
        TRY(r->source->read(r->source, offset, r->window.data, (size_t)(end - offset)));
        r->window_offset = offset;
        r->window.size = (size_t)(end - offset);
    }
    *out = r->window.data + (offset - r->window_offset);
    return SDB_OK;
}

/* ---- headers ------------------------------------------------------------------------------ */

static void read_details(const struct thrift_field *fields, struct page_header *h)
{
    struct thrift_field details[V2_FIELDS];
    const unsigned id = h->type == PAGE_TYPE_DATA         ? HEADER_DATA
                        : h->type == PAGE_TYPE_DICTIONARY ? HEADER_DICTIONARY
                                                          : HEADER_DATA_V2;

    (void)sdb__thrift_open(&fields[id], details, V2_FIELDS);
    h->count = thrift_int(&details[V1_VALUES], -1);
    if (h->type == PAGE_TYPE_DATA_V2) {
        h->encoding = thrift_int(&details[V2_ENCODING], -1);
        h->repetition_size = thrift_int(&details[V2_REPETITION_BYTES], -1);
        h->definition_size = thrift_int(&details[V2_DEFINITION_BYTES], -1);
        h->is_compressed = details[V2_IS_COMPRESSED].type != THRIFT_FALSE;
    } else {
        h->encoding = thrift_int(&details[V1_ENCODING], -1);
        h->repetition_encoding = thrift_int(&details[V1_REPETITION_ENCODING], -1);
        h->definition_encoding = thrift_int(&details[V1_DEFINITION_ENCODING], -1);
    }
}

static bool is_size(int64_t n) { return n >= 0 && n <= INT32_MAX; }

static sdb_status check_header(const struct page_reader *r, const struct page_header *h)
{
    if (h->type < 0 || h->type > PAGE_TYPE_DATA_V2)
        return FAIL(SDB_CORRUPT, "unknown page type %lld", (long long)h->type);
    if (!is_size(h->size) || !is_size(h->uncompressed_size) || !is_size(h->count) ||
        !is_size(h->repetition_size) || !is_size(h->definition_size))
        return FAIL(SDB_CORRUPT, "the page header has a missing or negative size");
    if ((uint64_t)h->size > r->data_end - h->body_offset)
        return FAIL(SDB_CORRUPT, "the page claims %lld bytes, which run past the end of the data",
                    (long long)h->size);
    if (h->repetition_size + h->definition_size > h->size ||
        h->repetition_size + h->definition_size > h->uncompressed_size)
        return FAIL(SDB_CORRUPT, "the levels are larger than the page");
    if (h->type != PAGE_TYPE_DICTIONARY && (uint64_t)h->count > r->unread)
        return FAIL(SDB_CORRUPT, "the page claims %lld values, but the column chunk has %llu left",
                    (long long)h->count, (unsigned long long)r->unread);
    return SDB_OK;
}

/* A header does not state its size, so a larger window is tried until one holds it. */
static sdb_status read_header(struct page_reader *r, struct page_header *out)
{
    const uint64_t room = r->data_end - r->next_offset;
    struct thrift_field fields[HEADER_FIELDS];
    const uint8_t *from = NULL, *at = NULL;

    r->page_offset = r->next_offset;
    if (!room || r->next_offset >= r->chunk_end)
        return FAIL(SDB_CORRUPT, "the column chunk ends before its last value");
    for (size_t size = HEADER_GUESS;; size *= 16) {
        const size_t tried = size < room ? size : (size_t)room;

        TRY(fetch(r, r->page_offset, tried, &from));
        at = from;
        if (sdb__thrift_read(&at, from + tried, fields, HEADER_FIELDS)) break;
        if (size >= room || size >= PARQUET_PAGE_HEADER_MAX)
            return FAIL(SDB_CORRUPT, "the page header is damaged, or is larger than 16 MiB");
    }
    *out = (struct page_header){.type = thrift_int(&fields[HEADER_TYPE], -1),
                                .size = thrift_int(&fields[HEADER_COMPRESSED], -1),
                                .uncompressed_size = thrift_int(&fields[HEADER_UNCOMPRESSED], -1),
                                .crc = thrift_int(&fields[HEADER_CRC], 0),
                                .has_crc = fields[HEADER_CRC].type != THRIFT_STOP,
                                .body_offset = r->page_offset + (uint64_t)(at - from),
                                .is_compressed = true};
    if (out->type != PAGE_TYPE_INDEX) read_details(fields, out);
    TRY(check_header(r, out));
    r->next_offset = out->body_offset + (uint64_t)out->size;
    return SDB_OK;
}

/* ---- pages -------------------------------------------------------------------------------- */

/* The levels of a version 2 page are never compressed. */
static sdb_status read_body(struct page_reader *r, const struct page_header *h, struct buffer *to)
{
    const enum parquet_codec codec = h->is_compressed ? (enum parquet_codec)r->chunk->codec
                                                      : PARQUET_UNCOMPRESSED;
    const size_t levels = (size_t)(h->repetition_size + h->definition_size), size = (size_t)h->size;
    const size_t to_size = codec == PARQUET_UNCOMPRESSED ? size : (size_t)h->uncompressed_size;
    const uint8_t *body = NULL;

    TRY(fetch(r, h->body_offset, size, &body));
    if (h->has_crc && !r->env->skips_checksums && !MUTANT(parquet_checksum_ignored) &&
        sdb__parquet_crc(body, size) != (uint32_t)h->crc)
        return FAIL(SDB_CORRUPT, "the page's checksum does not match its contents");
    TRY(make_room(r, to, to_size));
    memcpy(to->data, body, levels);
    memset(to->data + to_size, 0, BITPACK_PADDING);
    to->size = to_size;
    return sdb__parquet_decompress(codec, body + levels, size - levels, to->data + levels,
                                   to_size - levels);
}

static sdb_status decode_raw(struct value_decoder *d, unsigned count, struct arena *texts,
                             void *out)
{
    return parquet_is_bytes(d->type) ? sdb__parquet_decode_bytes(d, count, texts, out)
                                     : sdb__parquet_decode_ints(d, count, out);
}

static sdb_status read_dictionary(struct page_reader *r, const struct page_header *h)
{
    const struct parquet_type *type = &r->leaf->type;
    const uint64_t bits = type->physical == PHYSICAL_BOOLEAN ? 1
                          : type->width                      ? UINT64_C(8) * type->width
                                                             : 32;
    const size_t count = (size_t)h->count, size = raw_size(type);
    struct value_decoder d = {0};

    if (r->has_dictionary) return FAIL(SDB_CORRUPT, "the column chunk has a second dictionary");
    if (h->encoding != ENCODING_PLAIN && h->encoding != ENCODING_PLAIN_DICTIONARY)
        return FAIL(SDB_INVALID, "dictionary encoding %lld is not supported",
                    (long long)h->encoding);
    TRY(read_body(r, h, &r->dictionary_page));
    if (count > UINT64_C(8) * r->dictionary_page.size / bits)
        return FAIL(SDB_CORRUPT, "a dictionary of %zu bytes claims %zu values",
                    r->dictionary_page.size, count);
    TRY(make_room(r, &r->dictionary, count * size));
    TRY(sdb__parquet_decoder_start(&d, type, ENCODING_PLAIN, r->dictionary_page.data,
                                   r->dictionary_page.size));
    for (size_t done = 0; done < count; done += VECTOR_ROWS)
        TRY(decode_raw(&d, count - done < VECTOR_ROWS ? (unsigned)(count - done) : VECTOR_ROWS,
                       NULL, r->dictionary.data + done * size));
    r->dictionary_count = (uint32_t)count;
    r->has_dictionary = true;
    r->chunk_end += h->body_offset - r->page_offset;
    return SDB_OK;
}

/* Starts the levels of a version 1 page, at offset *at, and moves past them. */
static sdb_status start_levels(const struct page_reader *r, int64_t encoding, unsigned max,
                               size_t *at, struct rle_decoder *out)
{
    const uint8_t *from = r->page.data + *at;
    const unsigned width = bitpack_width(max);
    size_t size;

    if (!max) return SDB_OK;
    if (encoding != ENCODING_RLE && encoding != ENCODING_BIT_PACKED)
        return FAIL(SDB_INVALID, "level encoding %lld is not supported", (long long)encoding);
    size = encoding == ENCODING_RLE ? 4 + (size_t)get_u32(from) : bitpack_size(r->left, width);
    if (size > r->page.size - *at) return FAIL(SDB_CORRUPT, "the levels are larger than the page");
    *at += size;
    if (encoding == ENCODING_RLE)
        *out = rle_decoder_of(from + 4, size - 4, width);
    else
        *out = (struct rle_decoder){.at = from, .end = from, .packed = from, .left = r->left,
                                    .width = (uint8_t)width, .is_big_endian = true};
    return SDB_OK;
}

static sdb_status read_data(struct page_reader *r, const struct page_header *h)
{
    const struct parquet_node *leaf = r->leaf;
    size_t at = (size_t)(h->repetition_size + h->definition_size);

    TRY(read_body(r, h, &r->page));
    r->left = (uint32_t)h->count;
    if (h->type == PAGE_TYPE_DATA) {
        TRY(start_levels(r, h->repetition_encoding, leaf->repetition, &at, &r->repetitions));
        TRY(start_levels(r, h->definition_encoding, leaf->definition, &at, &r->definitions));
    } else {
        r->repetitions = rle_decoder_of(r->page.data, (size_t)h->repetition_size,
                                        bitpack_width(leaf->repetition));
        r->definitions = rle_decoder_of(r->repetitions.end, (size_t)h->definition_size,
                                        bitpack_width(leaf->definition));
    }
    return sdb__parquet_decoder_start(&r->values, &leaf->type, h->encoding, r->page.data + at,
                                      r->page.size - at);
}

sdb_status sdb__parquet_pages_next(struct page_reader *r, uint64_t *skip)
{
    while (r->unread) {
        struct page_header h = {0};

        TRY(parquet_env_check(r->env));
        TRY(read_header(r, &h));
        if (h.type == PAGE_TYPE_DICTIONARY) {
            TRY(read_dictionary(r, &h));
            continue;
        }
        r->unread -= (uint64_t)h.count;
        if ((uint64_t)h.count > *skip) return read_data(r, &h);
        *skip -= (uint64_t)h.count;
    }
    return SDB_END;
}

sdb_status sdb__parquet_pages_start(struct page_reader *r, struct parquet_env *env,
                                    struct parquet_source *source, const struct parquet_file *file,
                                    size_t group, const struct parquet_node *leaf)
{
    r->env = env;
    r->source = source;
    r->leaf = leaf;
    r->chunk = &file->groups[group].chunks[leaf->first_leaf];
    r->data_end = file->data_end;
    r->next_offset = r->chunk->offset;
    r->chunk_end = r->chunk->offset + r->chunk->size;
    r->unread = r->chunk->value_count;
    r->page_offset = r->window.size = 0;
    r->left = r->dictionary_count = 0;
    r->has_dictionary = false;
    switch (r->chunk->state) {
    case CHUNK_READABLE: return sdb__parquet_codec_check(r->chunk->codec, false);
    case CHUNK_IS_ENCRYPTED: return FAIL(SDB_INVALID, "encrypted columns are not supported");
    case CHUNK_IS_EXTERNAL: return FAIL(SDB_INVALID, "data in another file is not supported");
    default: return FAIL(SDB_CORRUPT, "its metadata in row group %zu is damaged", group);
    }
}

void sdb__parquet_pages_done(struct page_reader *r)
{
    struct buffer *buffers[] = {&r->window, &r->page, &r->dictionary_page, &r->dictionary,
                                &r->values.previous};

    for (size_t i = 0; r->env && i < sizeof buffers / sizeof buffers[0]; i++)
        sdb__buffer_done(&r->env->allocator, buffers[i]);
}

/* ---- entries ------------------------------------------------------------------------------ */

sdb_status sdb__parquet_pages_levels(struct rle_decoder *d, unsigned count, unsigned max,
                                     uint32_t *out)
{
    bool is_too_large = false;

    if (!max) {
        memset(out, 0, count * sizeof *out);
        return SDB_OK;
    }
    if (!sdb__parquet_rle_get(d, count, out))
        return FAIL(SDB_CORRUPT, "the levels are malformed or end early");
    for (unsigned i = 0; i < count; i++) is_too_large |= out[i] > max;
    return is_too_large ? FAIL(SDB_CORRUPT, "a level exceeds the maximum of %u", max) : SDB_OK;
}

void sdb__parquet_pages_gather(const struct page_reader *r, const uint32_t *codes, unsigned count,
                               void *out)
{
    const void *entries = r->dictionary.data;

    if (parquet_is_bytes(&r->leaf->type))
        for (unsigned i = 0; i < count; i++)
            ((struct value *)out)[i] = ((const struct value *)entries)[codes[i]];
    else
        for (unsigned i = 0; i < count; i++)
            ((int64_t *)out)[i] = ((const int64_t *)entries)[codes[i]];
}

sdb_status sdb__parquet_pages_values(struct page_reader *r, unsigned count, struct arena *texts,
                                     void *out)
{
    uint32_t codes[VECTOR_ROWS];

    if (!decoder_has_codes(&r->values)) return decode_raw(&r->values, count, texts, out);
    TRY(sdb__parquet_decode_codes(&r->values, count, r->dictionary_count, codes));
    sdb__parquet_pages_gather(r, codes, count, out);
    return SDB_OK;
}

sdb_status sdb__parquet_pages_blame(const struct page_reader *r, sdb_status status)
{
    if (status >= SDB_OK || status == SDB_CANCELLED || status == SDB_TIMEOUT) return status;
    status = sdb__parquet_env_explain(r->env, status);
    if (r->page_offset)
        (void)sdb__status_add(status, "page at offset %llu", (unsigned long long)r->page_offset);
    return sdb__parquet_blame(r->leaf, status);
}
