/* SPDX-License-Identifier: Apache-2.0 */
/*
 * parquet_pages.h: reads the pages of one column chunk.
 *
 * An entry is a pair of a repetition and a definition level. It has a value if its definition level
 * is the leaf's. The reader holds one page and the chunk's dictionary in memory.
 */
#ifndef SDB_ENGINE_FORMATS_PARQUET_PARQUET_PAGES_H
#define SDB_ENGINE_FORMATS_PARQUET_PARQUET_PAGES_H

#include "engine/formats/parquet/parquet_decode.h"

enum { PARQUET_PAGE_HEADER_MAX = 16 << 20 };

/* Zero-initialize it once; it keeps its buffers from chunk to chunk. */
struct page_reader {
    struct parquet_env *env;
    struct parquet_source *source;
    const struct parquet_node *leaf;
    const struct parquet_chunk *chunk;
    uint64_t data_end, chunk_end, page_offset, next_offset;
    uint64_t unread;      /* entries in the pages after the current one */
    uint32_t left;        /* entries of the current page that have not been consumed */
    struct buffer window; /* bytes of the file, from window_offset */
    uint64_t window_offset;
    struct buffer page, dictionary_page;
    /* The raw values of the dictionary: int64_t, or struct value for byte strings. */
    struct buffer dictionary;
    uint32_t dictionary_count;
    bool has_dictionary;
    struct rle_decoder repetitions, definitions;
    struct value_decoder values;
};

/* Does no I/O. Fails if the chunk is encrypted, damaged or has an unsupported codec. */
SDB_MUST_USE sdb_status sdb__parquet_pages_start(struct page_reader *r, struct parquet_env *env,
                                                 struct parquet_source *source,
                                                 const struct parquet_file *file, size_t group,
                                                 const struct parquet_node *leaf);
void sdb__parquet_pages_done(struct page_reader *r);

/*
 * Loads the next data page that has entries; there must be some left. Pages with at most *skip
 * entries are passed without being read, and subtracted from *skip. SDB_END: that left no entries.
 */
SDB_MUST_USE sdb_status sdb__parquet_pages_next(struct page_reader *r, uint64_t *skip);

/* Decodes levels, and fails if one exceeds `max`. */
SDB_MUST_USE sdb_status sdb__parquet_pages_levels(struct rle_decoder *d, unsigned count,
                                                  unsigned max, uint32_t *out);
/* Decodes raw values, looking them up in the dictionary if the page has codes. */
SDB_MUST_USE sdb_status sdb__parquet_pages_values(struct page_reader *r, unsigned count,
                                                  struct arena *texts, void *out);
/* Replaces `codes` by their raw values, at `out`. */
void sdb__parquet_pages_gather(const struct page_reader *r, const uint32_t *codes, unsigned count,
                               void *out);

/* Adds the column and the page's offset to the current error. Returns the status to report. */
sdb_status sdb__parquet_pages_blame(const struct page_reader *r, sdb_status status);

/* The size of a raw value in an array. */
static inline size_t raw_size(const struct parquet_type *type)
{
    return parquet_is_bytes(type) ? sizeof(struct value) : sizeof(int64_t);
}

#endif
