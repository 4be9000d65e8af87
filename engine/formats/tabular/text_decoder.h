/* SPDX-License-Identifier: Apache-2.0 */
/* text_decoder.h: detects the encoding of a byte stream and converts it to UTF-8. */
#ifndef SDB_ENGINE_FORMATS_TABULAR_TEXT_DECODER_H
#define SDB_ENGINE_FORMATS_TABULAR_TEXT_DECODER_H

#include <stdbool.h>
#include <sdb/import.h>

#include "engine/text/utf8.h"

enum { DECODER_GROWTH = 3 }; /* output bytes per input byte, at most */

/* What stopped the decoder. The byte at fault is the first that it did not consume. */
enum decode_event {
    DECODE_OK,
    DECODE_INVALID,      /* not valid in the encoding */
    DECODE_UNKNOWN,      /* neither UTF-8 nor plausible as Windows-1252 */
    DECODE_GUESSED_1252, /* the first byte above 127 is not UTF-8; decoding can continue */
    DECODE_MIXED         /* UTF-8 in a file that was taken for Windows-1252 */
};

struct text_decoder {
    sdb_import_encoding encoding; /* 0: only ASCII so far */
    bool is_guessed;
    bool is_unchecked; /* UTF-8 is copied without validation */
    bool has_bom;
};

/*
 * Looks at the start of a file. Returns the size of its byte order mark. Sets the encoding if the
 * mark or a pattern of zero bytes shows it, unless it is set already.
 */
size_t sdb__decoder_start(struct text_decoder *d, const uint8_t *data, size_t size);
/* Describes a file that starts like a known format other than text; otherwise NULL. */
const char *sdb__decoder_foreign_format(const uint8_t *data, size_t size);
/*
 * Converts from *from, and advances both pointers. A character that `end` cuts is left for the next
 * call, unless `is_last`. *to needs room for DECODER_GROWTH times the input.
 */
enum decode_event sdb__decoder_run(struct text_decoder *d, const uint8_t **from, const uint8_t *end,
                                   bool is_last, uint8_t **to);
const char *sdb__decoder_name(const struct text_decoder *d);

#endif
