/* SPDX-License-Identifier: Apache-2.0 */
/* rows_text.h: the readers of text dumps, which rows.c calls, and what they share. */
#ifndef SDB_TOOLS_FORMATS_ROWS_TEXT_H
#define SDB_TOOLS_FORMATS_ROWS_TEXT_H

#include <string.h>

#include "tools/formats/rows.h"

enum rows_answer rows__mdb_next(struct rows *rows, struct row *out_row);
enum rows_answer rows__ldb_next(struct rows *rows, struct row *out_row);
enum rows_answer rows__hex_next(struct rows *rows, struct row *out_row);

/* ROWS_FATAL if rows->line, the first line of a file of keys, looks like that of a dump. */
enum rows_answer rows__refuse_dump(struct rows *rows);

/* Reads the next line into rows->line, and returns ROWS_ROW if there is one. */
enum rows_answer rows__line(struct rows *rows, uint64_t *out_number);
/* Whether that line ended with LF. Only the last one can lack it. */
bool rows__line_is_complete(const struct rows *rows);
/* Whether that line ended with CR LF. The CR follows rows->line in memory. */
bool rows__line_had_cr(const struct rows *rows);
/* Whether the source starts with a byte order mark, which is in no line. */
bool rows__has_bom(const struct rows *rows);
/* Replaces the contents of `out` by the decoded digits. Returns ROWS_ROW or ROWS_FATAL. */
enum rows_answer rows__decode_hex(struct rows *rows, struct bytebuf *out, sdb_slice digits);
/* Requires a key above the previous one, unless the caller has accepted another order. */
enum rows_answer rows__check_order(struct rows *rows, sdb_slice key, const char *cause);
/* Sends a warning to the notice callback, in the first pass only. */
void rows__warn(const struct rows *rows, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static inline sdb_slice slice_of_buffer(const struct bytebuf *buffer)
{
    return (sdb_slice){bytebuf_text(buffer), buffer->size};
}

static inline sdb_slice slice_after(sdb_slice slice, size_t size)
{
    return (sdb_slice){(const char *)slice.data + size, slice.size - size};
}

static inline bool slice_starts_with(sdb_slice slice, const char *text)
{
    return slice.size >= strlen(text) && memcmp(slice.data, text, strlen(text)) == 0;
}

static inline bool slice_is_text(sdb_slice slice, const char *text)
{
    return slice.size == strlen(text) && slice_starts_with(slice, text);
}

#endif
