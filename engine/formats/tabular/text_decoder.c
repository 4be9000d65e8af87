/* SPDX-License-Identifier: Apache-2.0 */
/*
 * text_decoder.c: converts text with iconv, and validates UTF-8, which needs no conversion.
 *
 * An encoding is never guessed, because nearly any bytes are valid in most code pages.
 */
#include "engine/formats/tabular/text_decoder.h"

#include <assert.h>
#include <errno.h>
#include <pthread.h>

#include "engine/base/ascii.h"
#include "engine/base/dynamic_library.h"
#include "engine/base/lanes.h"
#include "engine/base/status.h"
#include "engine/platform/os.h"

/* ---- iconv -------------------------------------------------------------------------------- */

#ifdef OS_ICONV_SONAME /* iconv is not in the C library, so it is loaded at first use */

static struct {
    void *(*start)(const char *to, const char *from);
    size_t (*convert)(void *converter, char **from, size_t *size, char **to, size_t *room);
    int (*finish)(void *converter);
} iconv_calls;
static struct library_problem iconv_problem;

static void load_iconv_once(void)
{
    static const struct library_symbol symbols[] = {
        {OS_ICONV_PREFIX "iconv_open", (void *)&iconv_calls.start, false},
        {OS_ICONV_PREFIX "iconv", (void *)&iconv_calls.convert, false},
        {OS_ICONV_PREFIX "iconv_close", (void *)&iconv_calls.finish, false}};

    sdb__library_load(OS_ICONV_SONAME, symbols, sizeof symbols / sizeof *symbols, &iconv_problem);
}

static sdb_status load_iconv(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void)pthread_once(&once, load_iconv_once);
    if (!*iconv_problem.text) return SDB_OK;
    return FAIL(SDB_INVALID, "text that is not UTF-8 needs iconv: %s", iconv_problem.text);
}

#else

#include <iconv.h>

static const struct {
    __typeof__(iconv_open) *start;
    __typeof__(iconv) *convert;
    __typeof__(iconv_close) *finish;
} iconv_calls = {iconv_open, iconv, iconv_close};

static sdb_status load_iconv(void)
{
    return SDB_OK;
}

#endif

/* ---- choosing the encoding ---------------------------------------------------------------- */

size_t sdb__decoder_mark(const void *data, size_t size, const char **out_encoding)
{
    static const struct {
        const char *bytes, *encoding;
        size_t size;
    } marks[] = {{"\xef\xbb\xbf", "UTF-8", 3},
                 {"\xff\xfe\0\0", "UTF-32LE", 4},
                 {"\0\0\xfe\xff", "UTF-32BE", 4},
                 {"\xff\xfe", "UTF-16LE", 2},
                 {"\xfe\xff", "UTF-16BE", 2}};

    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++) {
        if (size < marks[i].size || memcmp(data, marks[i].bytes, marks[i].size) != 0) continue;
        *out_encoding = marks[i].encoding;
        return marks[i].size;
    }
    return 0;
}

bool sdb__decoder_looks_wide(const void *data, size_t size)
{
    const char *bytes = data;
    size_t at = 0;

    while (at < size && bytes[at] && bytes[at] != '\n' && bytes[at] != '\r') at++;
    return at < size && (!bytes[at] || (at + 1 < size && !bytes[at + 1]));
}

sdb_status sdb__decoder_open(struct text_decoder *d, const char *encoding)
{
    void *converter;

    sdb__decoder_close(d);
    if (!encoding || !ascii_casecmp(encoding, "UTF-8") || !ascii_casecmp(encoding, "UTF8"))
        return SDB_OK;
    /* To iconv, an empty name means the encoding of the locale. */
    if (!*encoding) return FAIL(SDB_INVALID, "the name of the encoding is empty");
    TRY(load_iconv());
    converter = iconv_calls.start("UTF-8", encoding);
    if ((intptr_t)converter == -1)
        return errno == ENOMEM ? SDB_NOMEM
                               : FAIL(SDB_INVALID, "unknown encoding \"%.60s\"; use a name that "
                                      "iconv -l lists, such as " LIKELY_ENCODINGS, encoding);
    d->name = encoding;
    d->converter = converter;
    return SDB_OK;
}

void sdb__decoder_close(struct text_decoder *d)
{
    if (d->name) (void)iconv_calls.finish(d->converter);
    d->name = NULL;
}

/* ---- decoding ----------------------------------------------------------------------------- */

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

static const uint8_t *skip_utf8(const uint8_t *at, const uint8_t *end)
{
    int length = 1;

    while (length > 0 && (at = skip_ascii(at, end)) < end)
        while (at < end && *at >= 0x80 && (length = utf8_sequence(at, end)) > 0) at += length;
    return at;
}

static enum decode_result copy_utf8(bool is_unchecked, const uint8_t **from, const uint8_t *end,
                                    bool is_last, uint8_t **to, const uint8_t *to_end)
{
    const uint8_t *limit = end - *from > to_end - *to ? *from + (to_end - *to) : end;
    const uint8_t *stop = is_unchecked ? limit : skip_utf8(*from, limit);

    memcpy(*to, *from, (size_t)(stop - *from));
    *to += stop - *from;
    *from = stop;
    if (stop < limit && utf8_sequence(stop, limit) == 0) return DECODE_INVALID;
    if (limit < end) return DECODE_FULL;
    return stop < end && is_last ? DECODE_INVALID : DECODE_DONE;
}

enum decode_result sdb__decoder_run(struct text_decoder *d, const uint8_t **from,
                                    const uint8_t *end, bool is_last, uint8_t **to,
                                    const uint8_t *to_end)
{
    size_t size = (size_t)(end - *from), room = (size_t)(to_end - *to), valid;
    char *in, *out = (char *)*to;
    int error = 0;

    assert(*from <= end && *to <= to_end);
    if (!d->name) return copy_utf8(d->is_unchecked, from, end, is_last, to, to_end);
    memcpy((void *)&in, (const void *)from, sizeof in); /* iconv() lacks const */
    /* The second call writes a letter that was held back in case an accent followed. */
    if (iconv_calls.convert(d->converter, &in, &size, &out, &room) == (size_t)-1 ||
        (is_last && iconv_calls.convert(d->converter, NULL, NULL, &out, &room) == (size_t)-1))
        error = errno;
    *from = end - size;
    /* From UCS-4, glibc passes numbers that are beyond Unicode. */
    valid = (size_t)(skip_utf8(*to, (uint8_t *)out) - *to);
    *to += valid;
    if (*to != (uint8_t *)out) return DECODE_INVALID;
    if (error == E2BIG) return DECODE_FULL;
    return !error || (error == EINVAL && !is_last) ? DECODE_DONE : DECODE_INVALID;
}
