/* SPDX-License-Identifier: Apache-2.0 */
/* text_decoder.h: turns the bytes of a text file into UTF-8, for every reader of such files. */
#ifndef SDB_ENGINE_FORMATS_TABULAR_TEXT_DECODER_H
#define SDB_ENGINE_FORMATS_TABULAR_TEXT_DECODER_H

#include <sdb/status.h>
#include <stdbool.h>

#include "engine/text/utf8.h"

/* For a message that names the option, after "such as". */
#define LIKELY_ENCODINGS                                                                           \
    "windows-1252 (Western), windows-1250 (Central European), windows-1251 (Cyrillic), cp932 "     \
    "(Japanese) or gb18030 (Chinese)"

enum { DECODER_MARK_MAX = 4 }; /* bytes of a byte order mark */

enum decode_result {
    DECODE_DONE,
    DECODE_FULL,   /* the output needs more room */
    DECODE_INVALID /* the first byte that was not consumed is not valid in the encoding */
};

/* With zeros, it checks and copies UTF-8. It is for one thread at a time. */
struct text_decoder {
    const char *name;  /* NULL: UTF-8 */
    void *converter;   /* iconv's, if there is a name */
    bool is_unchecked; /* UTF-8 is copied without validation */
    bool has_bom;
};

/* Returns the size of the byte order mark at `data`, or 0. A mark sets *out_encoding. */
size_t sdb__decoder_mark(const void *data, size_t size, const char **out_encoding);
/* Whether a file starts as UTF-16 and UTF-32 do: with a NUL in or right after its first line. */
bool sdb__decoder_looks_wide(const void *data, size_t size);
/*
 * Starts over in `encoding`, which is NULL for UTF-8 or a name that iconv knows, and must outlive
 * the decoder. Errors: SDB_INVALID, SDB_NOMEM.
 */
SDB_MUST_USE sdb_status sdb__decoder_open(struct text_decoder *d, const char *encoding);
void sdb__decoder_close(struct text_decoder *d);
/*
 * Converts [*from, end) into [*to, to_end), and advances both pointers. A character that `end` cuts
 * is left for the next call, unless `is_last`.
 */
enum decode_result sdb__decoder_run(struct text_decoder *d, const uint8_t **from,
                                    const uint8_t *end, bool is_last, uint8_t **to,
                                    const uint8_t *to_end);

static inline const char *decoder_name(const struct text_decoder *d)
{
    return d->name ? d->name : "UTF-8";
}

#endif
