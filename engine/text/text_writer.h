/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_writer.h: builds text in memory, with functions for JSON values.
 *
 * A failure is remembered, and later writes are ignored, so the caller checks once.
 */
#ifndef SDB_ENGINE_TEXT_TEXT_WRITER_H
#define SDB_ENGINE_TEXT_TEXT_WRITER_H

#include <sdb/kv.h>
#include <stdbool.h>

#include "engine/base/mem.h"
#include "engine/text/percent.h"

/* Zero it and set `allocator` or `arena`. The text is not NUL-terminated. */
struct text_writer {
    const sdb_allocator *allocator;
    struct buffer buffer;
    bool failed;
    bool is_too_long; /* the cause of `failed` is `max_size`, and not a lack of memory */
    bool has_max_size;
    size_t max_size;
    struct arena *arena; /* owns the text, so that writer_done is not needed */
};

void sdb__write_bytes(struct text_writer *out, const void *data, size_t size);
/* The same, followed by a NUL that the size does not count. */
void sdb__write_terminated(struct text_writer *out, const void *data, size_t size);

static inline void write_text(struct text_writer *out, const char *text)
{
    sdb__write_bytes(out, text, strlen(text));
}

/* Empties the writer, forgets its failure, and keeps its memory. */
static inline void writer_reset(struct text_writer *out)
{
    out->buffer.size = 0;
    out->failed = out->is_too_long = false;
}

static inline void writer_done(struct text_writer *out)
{
    if (!out->arena) sdb__buffer_done(out->allocator, &out->buffer);
    writer_reset(out);
}

/* Not for floating-point conversions, which depend on the locale. */
void sdb__write_format(struct text_writer *out, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void sdb__write_int(struct text_writer *out, int64_t value);
/* Reads back unchanged and has a point or an exponent. Infinity is 9e999, and NaN is null. */
void sdb__write_real(struct text_writer *out, double value);

/* A JSON string. Bytes that are not UTF-8 become U+FFFD. */
void sdb__write_string(struct text_writer *out, const void *text, size_t size);
/* The same, with `replacement` written for each such byte. NULL keeps those bytes. */
void sdb__write_string_replacing(struct text_writer *out, const void *text, size_t size,
                                 const char *replacement);

static inline void write_cstring(struct text_writer *out, const char *text)
{
    sdb__write_string(out, text, strlen(text));
}

/* These two write no quotes. `kept` is that of sdb__percent_encode. */
void sdb__write_hex(struct text_writer *out, const void *data, size_t size);
void sdb__write_percent(struct text_writer *out, const void *data, size_t size, const char *kept);

/* The bytes in base64, as a JSON string. */
void sdb__write_base64(struct text_writer *out, const void *data, size_t size);
/* "NAME":"text" if the bytes are UTF-8, and otherwise "NAME_base64":"...". */
void sdb__write_bytes_member(struct text_writer *out, const char *name, sdb_slice bytes);

#endif
