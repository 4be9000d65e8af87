/* SPDX-License-Identifier: Apache-2.0 */
/*
 * page_charset.c: converts a page to UTF-8.
 *
 * A byte order mark decides first, then Content-Type, then <meta> or the XML declaration. Without
 * any of them, the text must be UTF-8 or look like Windows-1252.
 */
#include <errno.h>
#include <iconv.h>

#include "engine/formats/tabular/text_decoder.h"
#include "services/web/search/page_content.h"

enum { LABEL_BYTES = 40, PRESCAN_BYTES = 4096 };

/* Finds NAME=LABEL before `end` in a NUL-terminated text. */
static void find_label(const char *at, const char *end, const char *name, char label[LABEL_BYTES])
{
    for (size_t size = 0; at < end && !size; at++) {
        const char *value;

        if (ascii_ncasecmp(at, name, strlen(name)) != 0) continue;
        value = at + strlen(name);
        if (value[strspn(value, " \t")] != '=') continue;
        value += strspn(value, " \t=\"'");
        while (size + 1 < LABEL_BYTES && (ascii_is_alnum(*value) || *value == '-' || *value == '_'))
            label[size++] = (char)ascii_to_lower(*value++);
        label[size] = '\0';
    }
}

static void prescan(sdb_slice bytes, char label[LABEL_BYTES])
{
    char head[PRESCAN_BYTES + 1] = {0};

    memcpy(head, bytes.data, bytes.size < PRESCAN_BYTES ? bytes.size : PRESCAN_BYTES);
    for (const char *at = head; at && !*label && (at = strchr(at, '<'));) {
        const char *end = at + strcspn(at, ">");

        if (!ascii_ncasecmp(at, "<meta", 5)) find_label(at, end, "charset", label);
        at = !strncmp(at, "<!--", 4) ? strstr(at, "-->") : end;
    }
    if (!*label && !strncmp(head, "<?xml", 5))
        find_label(head, head + strcspn(head, ">"), "encoding", label);
    if (!strncmp(label, "utf-16", 6)) *label = '\0'; /* it was just read as ASCII */
}

/* On the web, these labels stand for a superset. */
static const char *iconv_name(const char *label)
{
    static const char *const aliases[][2] = {
        {"iso-8859-1", "CP1252"}, {"latin1", "CP1252"},   {"us-ascii", "CP1252"},
        {"ascii", "CP1252"},      {"iso-8859-9", "CP1254"}, {"gb2312", "GB18030"},
        {"gbk", "GB18030"},       {"shift_jis", "CP932"}, {"x-sjis", "CP932"},
        {"euc-kr", "CP949"},      {"ks_c_5601-1987", "CP949"}, {"utf-16", "UTF-16LE"},
        {"iso-8859-8-i", "ISO-8859-8"}};

    for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++)
        if (!strcmp(label, aliases[i][0])) return aliases[i][1];
    return label;
}

/* Invalid bytes become U+FFFD. */
static sdb_status convert(sdb_slice bytes, const char *charset, struct text_writer *out)
{
    const size_t unit = ascii_ncasecmp(charset, "utf-16", 6) ? 1 : 2;
    iconv_t converter = iconv_open("UTF-8", charset);
    char *from;

    if ((intptr_t)converter == -1) return FAIL(SDB_INVALID, "unknown charset %s", charset);
    memcpy((void *)&from, (const void *)&bytes.data, sizeof from); /* iconv() lacks const */
    for (bool is_last = false; !is_last;) {
        char chunk[16384], *to = chunk;
        size_t room = sizeof chunk;
        bool is_invalid;

        is_last = bytes.size < unit;
        is_invalid = iconv(converter, is_last ? NULL : &from, &bytes.size, &to, &room) ==
                         (size_t)-1 && errno != E2BIG;
        sdb__write_bytes(out, chunk, sizeof chunk - room);
        if (!is_invalid || bytes.size < unit) continue;
        write_text(out, "\xef\xbf\xbd");
        from += unit;
        bytes.size -= unit;
    }
    (void)iconv_close(converter);
    return SDB_OK;
}

/* Reads text that is not valid UTF-8, although it says so or names no charset. */
static sdb_status guess(sdb_slice bytes, bool claims_utf8, struct text_writer *out)
{
    const uint8_t *from = bytes.data, *end = from + bytes.size;
    struct text_decoder decoder = {0};
    enum decode_event event;
    uint8_t *to;

    TRY(sdb__buffer_reserve(out->allocator, &out->buffer, DECODER_GROWTH * bytes.size));
    to = out->buffer.data;
    do {
        event = sdb__decoder_run(&decoder, &from, end, true, &to);
    } while (event == DECODE_GUESSED_1252);
    if (event == DECODE_OK) {
        out->buffer.size = (size_t)(to - out->buffer.data);
        return SDB_OK;
    }
    if (claims_utf8) return convert(bytes, "UTF-8", out);
    return FAIL(SDB_INVALID, "the text is not UTF-8, UTF-16 or Windows-1252, and names no charset");
}

/* Text may have a few stray NUL bytes. */
static bool is_binary(sdb_slice bytes)
{
    size_t zeros = 0;

    for (size_t i = 0; i < bytes.size && i < PRESCAN_BYTES; i++)
        zeros += !((const char *)bytes.data)[i];
    return zeros > 8;
}

sdb_status sdb__content_decode(sdb_slice bytes, bool is_html, const char *content_type,
                               struct text_writer *out)
{
    struct text_decoder decoder = {0};
    char label[LABEL_BYTES] = "";
    size_t mark;

    if (slice_starts_with(bytes, (sdb_slice){"\xff\xfe\0\0", 4}) ||
        slice_starts_with(bytes, (sdb_slice){"\0\0\xfe\xff", 4}))
        return convert(bytes, "UTF-32", out);
    mark = sdb__decoder_start(&decoder, bytes.data, bytes.size);
    bytes = (sdb_slice){(const char *)bytes.data + mark, bytes.size - mark};
    if (decoder.encoding) return convert(bytes, sdb__decoder_name(&decoder), out);
    if (content_type) find_label(content_type, strchr(content_type, 0), "charset", label);
    if (!*label && is_html) prescan(bytes, label);
    if (*label && strcmp(label, "utf-8") != 0) return convert(bytes, iconv_name(label), out);
    if (!*label && is_binary(bytes)) return FAIL(SDB_INVALID, "the content is binary");
    if (!utf8_is_valid(bytes.data, bytes.size)) return guess(bytes, *label, out);
    sdb__write_bytes(out, bytes.data, bytes.size);
    return SDB_OK;
}
