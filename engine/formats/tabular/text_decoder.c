/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_decoder.c: UTF-8, UTF-16 and Windows-1252.
 *
 * Without a byte order mark the choice between UTF-8 and Windows-1252 waits for the first byte
 * above 127, which may come late in a file. Any bytes are valid Windows-1252, so that guess is made
 * only if they also look like Western text: Cyrillic, Greek and East Asian code pages have long
 * runs of high bytes, and Mac Roman and DOS put letters where Windows has punctuation.
 */
#include "engine/formats/tabular/text_decoder.h"

#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/lanes.h"
#include "engine/text/utf8.h"
#include "engine/value/value.h"

/* Code points of the bytes 0x80 to 0x9f; 0: undefined. */
static const uint16_t windows_1252[32] = {
    0x20ac, 0,      0x201a, 0x0192, 0x201e, 0x2026, 0x2020, 0x2021, 0x02c6, 0x2030, 0x0160,
    0x2039, 0x0152, 0,      0x017d, 0,      0,      0x2018, 0x2019, 0x201c, 0x201d, 0x2022,
    0x2013, 0x2014, 0x02dc, 0x2122, 0x0161, 0x203a, 0x0153, 0,      0x017e, 0x0178};

const char *sdb__decoder_name(const struct text_decoder *d)
{
    static const char *const names[] = {"UTF-8", "UTF-8", "UTF-16LE", "UTF-16BE", "Windows-1252"};

    return names[d->encoding];
}

static bool starts_with(const uint8_t *data, size_t size, const char *magic, size_t length)
{
    return size >= length && memcmp(data, magic, length) == 0;
}

#define STARTS_WITH(data, size, magic) starts_with((data), (size), (magic), sizeof(magic) - 1)

const char *sdb__decoder_foreign_format(const uint8_t *data, size_t size)
{
    if (STARTS_WITH(data, size, "\xd0\xcf\x11\xe0\xa1\xb1"))
        return "an xls or encrypted Excel workbook; save the sheet as CSV or plain xlsx";
    if (STARTS_WITH(data, size, "PAR1\x15"))
        return "Parquet, which must be read from a regular file, by read_parquet() or --table";
    if (STARTS_WITH(data, size, "SQLite format 3\0"))
        return "an SQLite database; import it with: sdb import FILE SOURCE --format sqlite";
    if (STARTS_WITH(data, size, "\xfd" "7zXZ\0")) return "compressed with xz; decompress it first";
    if (size >= 10 && STARTS_WITH(data, size, "BZh") && memcmp(data + 4, "1AY&SY", 6) == 0)
        return "compressed with bzip2; decompress it first";
    if (STARTS_WITH(data, size, "\xff\xfe\0\0") || STARTS_WITH(data, size, "\0\0\xfe\xff"))
        return "UTF-32; convert it to UTF-8 with iconv";
    return STARTS_WITH(data, size, "%PDF-1.") ? "a PDF document" : NULL;
}

/* Separators and digits are ASCII, so UTF-16 has zero bytes, nearly all on one side. */
static sdb_import_encoding guess_utf16(const uint8_t *data, size_t size)
{
    enum { SAMPLE_BYTES = 1024 };
    size_t zeros[2] = {0, 0};

    if (size > SAMPLE_BYTES) size = SAMPLE_BYTES;
    for (size_t i = 0; i < size; i++) zeros[i % 2] += data[i] == 0;
    if (zeros[1] >= 2 && zeros[1] > size / 8 + zeros[0] * 8) return SDB_IMPORT_UTF16LE;
    return zeros[0] >= 2 && zeros[0] > size / 8 + zeros[1] * 8 ? SDB_IMPORT_UTF16BE : 0;
}

size_t sdb__decoder_start(struct text_decoder *d, const uint8_t *data, size_t size)
{
    const bool is_utf16 = d->encoding == SDB_IMPORT_UTF16LE || d->encoding == SDB_IMPORT_UTF16BE;
    const bool is_little = STARTS_WITH(data, size, "\xff\xfe");

    if (!is_utf16 && STARTS_WITH(data, size, "\xef\xbb\xbf")) {
        if (!d->encoding) d->encoding = SDB_IMPORT_UTF8;
        d->has_bom = true;
        return 3;
    }
    if ((is_utf16 || !d->encoding) && (is_little || STARTS_WITH(data, size, "\xfe\xff"))) {
        d->encoding = is_little ? SDB_IMPORT_UTF16LE : SDB_IMPORT_UTF16BE;
        d->has_bom = true;
        return 2;
    }
    if (!d->encoding) d->encoding = d->is_unchecked ? SDB_IMPORT_UTF8 : guess_utf16(data, size);
    return 0;
}

/* ---- UTF-8 -------------------------------------------------------------------------------- */

static const uint8_t *skip_ascii(const uint8_t *at, const uint8_t *end)
{
    enum { LANE_BYTES = sizeof(lanes), STRIDE_BYTES = 4 * LANE_BYTES };

    while (end - at >= LANE_BYTES) {
        const unsigned high = lanes_bits((lanes)(lanes_at(at) >= 0x80));

        if (high) return at + __builtin_ctz(high);
        for (at += LANE_BYTES; end - at >= STRIDE_BYTES; at += STRIDE_BYTES)
            if (lanes_bits((lanes)((lanes_at(at) | lanes_at(at + 16) | lanes_at(at + 32) |
                                    lanes_at(at + 48)) >= 0x80)))
                break;
    }
    while (at < end && *at < 0x80) at++;
    return at;
}

static void copy_until(const uint8_t **from, const uint8_t *stop, uint8_t **to)
{
    memcpy(*to, *from, (size_t)(stop - *from));
    *to += stop - *from;
    *from = stop;
}

static enum decode_event run_utf8(const uint8_t **from, const uint8_t *end, bool is_last,
                                  uint8_t **to)
{
    const uint8_t *at = *from;
    int length = 1;

    while (length > 0 && (at = skip_ascii(at, end)) < end)
        while (at < end && *at >= 0x80 && (length = utf8_sequence(at, end)) > 0) at += length;
    copy_until(from, at, to);
    return length == 0 || (length < 0 && is_last) ? DECODE_INVALID : DECODE_OK;
}

/* Is more of the text that is not ASCII invalid UTF-8 than valid? */
static bool is_mostly_invalid(const uint8_t *at, const uint8_t *end, bool is_last)
{
    size_t valid = 0, invalid = 0;

    while ((at = skip_ascii(at, end)) < end) {
        const int length = utf8_sequence(at, end);

        if (length < 0 && !is_last) break;
        valid += length > 0;
        invalid += length <= 0;
        at += length > 0 ? length : 1;
    }
    return invalid > valid;
}

/* ---- Windows-1252 ------------------------------------------------------------------------- */

/* Does the high byte at `at` make no sense between its neighbours? */
static bool is_implausible(const uint8_t *at, const uint8_t *begin, const uint8_t *end)
{
    enum { LETTER_RUN_MAX = 3 };
    /* Signs and capitals that do not occur inside a lower-case word. */
    static const char not_in_words[] = "\x82\x83\x84\x86\x87\x88\x89\x8a\x8b\x8c\x8e\x93\x94\x98"
                                       "\x9b\x9f\xa1\xa2\xa4\xa5\xb1\xb3\xb6\xb9\xbc\xbe\xbf";
    /* äöüÄÖÜßáàéèêíóúçñÉ. */
    static const char common[] = "\xe4\xf6\xfc\xc4\xd6\xdc\xdf\xe1\xe0\xe9\xe8\xea\xed\xf3\xfa\xe7"
                                 "\xf1\xc9";
    bool is_common = true;
    int run = 0, kinds = 0;

    if (*at < 0xa0 && !windows_1252[*at - 0x80]) return true;
    if (at > begin && at + 1 < end && ascii_is_lower(at[-1]) && ascii_is_lower(at[1]))
        return strchr(not_in_words, *at) != NULL;
    /* Repeated bytes are rules and padding, not words. */
    for (; at + run < end && at[run] > 0xa0 && run <= LETTER_RUN_MAX; run++) {
        kinds += !run || at[run] != at[run - 1];
        is_common = is_common && strchr(common, at[run]);
    }
    return kinds > LETTER_RUN_MAX && !is_common;
}

/* The UTF-8 forms of Latin letters and of typographic punctuation. */
static bool is_surely_utf8(const uint8_t *at, const uint8_t *end)
{
    const int length = utf8_sequence(at, end);

    return (length == 2 && *at == 0xc3) || (length == 3 && *at == 0xe2 && at[1] <= 0x82);
}

static enum decode_event run_1252(const struct text_decoder *d, const uint8_t **from,
                                  const uint8_t *end, uint8_t **to)
{
    const uint8_t *begin = *from;

    for (;;) {
        uint32_t code;

        copy_until(from, skip_ascii(*from, end), to);
        if (*from == end) return DECODE_OK;
        if (d->is_guessed && is_surely_utf8(*from, end)) return DECODE_MIXED;
        if (d->is_guessed && is_implausible(*from, begin, end)) return DECODE_UNKNOWN;
        code = *(*from)++;
        if (code < 0xa0 && windows_1252[code - 0x80]) code = windows_1252[code - 0x80];
        *to += utf8_put(*to, code);
    }
}

/* ---- UTF-16 ------------------------------------------------------------------------------- */

static enum decode_event run_utf16(bool is_big, const uint8_t **from, const uint8_t *end,
                                   bool is_last, uint8_t **to)
{
    while (end - *from >= 2) {
        const uint8_t *at = *from;
        uint32_t code = (uint32_t)at[!is_big] << 8 | at[is_big], low;

        if (code < 0x80) {
            *(*to)++ = (uint8_t)code;
            *from += 2;
            continue;
        }
        if (code >= 0xd800 && code < 0xe000) {
            if (end - at < 4) break;
            low = (uint32_t)at[2 + !is_big] << 8 | at[2 + is_big];
            if (code >= 0xdc00 || low < 0xdc00 || low >= 0xe000) return DECODE_INVALID;
            code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
            *from += 2;
        }
        *from += 2;
        *to += utf8_put(*to, code);
    }
    return is_last && *from < end ? DECODE_INVALID : DECODE_OK;
}

enum decode_event sdb__decoder_run(struct text_decoder *d, const uint8_t **from, const uint8_t *end,
                                   bool is_last, uint8_t **to)
{
    enum { EVIDENCE_BYTES = 64 };
    const uint8_t *high;

    if (d->encoding == SDB_IMPORT_UTF16LE || d->encoding == SDB_IMPORT_UTF16BE)
        return run_utf16(d->encoding == SDB_IMPORT_UTF16BE, from, end, is_last, to);
    if (d->encoding == SDB_IMPORT_WINDOWS_1252) return run_1252(d, from, end, to);
    if (d->encoding && !d->is_unchecked) return run_utf8(from, end, is_last, to);
    high = d->encoding ? end : skip_ascii(*from, end);
    copy_until(from, high, to);
    if (high == end || (!is_last && end - high < EVIDENCE_BYTES && !memchr(high, '\n',
                                                                          (size_t)(end - high))))
        return DECODE_OK;
    d->is_guessed = is_mostly_invalid(high, end, is_last);
    d->encoding = d->is_guessed ? SDB_IMPORT_WINDOWS_1252 : SDB_IMPORT_UTF8;
    return d->is_guessed ? DECODE_GUESSED_1252 : run_utf8(from, end, is_last, to);
}
