/* SPDX-License-Identifier: Apache-2.0 */
/*
 * page_charset.c: converts a page to UTF-8.
 *
 * A byte order mark decides first, then Content-Type, then <meta> or the XML declaration. A label
 * that the web does not know gives way to the next source (HTML, 13.2.3.2), and counts at last if
 * iconv knows it. Without any label, the text must be UTF-8.
 */
#include "engine/formats/tabular/text_decoder.h"
#include "services/web/search/page_content.h"
#include "services/web/search/web_encodings.h"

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
        while (size + 1 < LABEL_BYTES && *value &&
               (ascii_is_alnum(*value) || strchr("-_:.", *value)))
            label[size++] = (char)ascii_to_lower(*value++);
        label[size] = '\0';
    }
}

/* `label` keeps the last label that was found. */
static const char *prescan(sdb_slice bytes, char label[LABEL_BYTES])
{
    char head[PRESCAN_BYTES + 1] = {0};
    const char *encoding = NULL;

    memcpy(head, bytes.data, bytes.size < PRESCAN_BYTES ? bytes.size : PRESCAN_BYTES);
    for (const char *at = head; at && !encoding && (at = strchr(at, '<'));) {
        const char *end = at + strcspn(at, ">");

        if (!ascii_ncasecmp(at, "<meta", 5)) {
            find_label(at, end, "charset", label);
            encoding = sdb__encoding_of_label(label);
        }
        at = !strncmp(at, "<!--", 4) ? strstr(at, "-->") : end;
    }
    if (!encoding && !strncmp(head, "<?xml", 5)) {
        find_label(head, head + strcspn(head, ">"), "encoding", label);
        encoding = sdb__encoding_of_label(label);
    }
    if (!encoding || strncmp(encoding, "UTF-16", 6) != 0) return encoding;
    *label = '\0'; /* it was just read as ASCII */
    return NULL;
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
                               struct text_writer *out, const char **out_encoding)
{
    char label[LABEL_BYTES] = "";
    const char *encoding = NULL;
    const size_t mark = sdb__decoder_mark(bytes.data, bytes.size, &encoding);

    bytes = (sdb_slice){(const char *)bytes.data + mark, bytes.size - mark};
    if (mark) return sdb__encoding_decode(bytes, encoding, out);
    if (content_type) find_label(content_type, strchr(content_type, 0), "charset", label);
    encoding = sdb__encoding_of_label(label);
    if (!encoding && is_html) encoding = prescan(bytes, label);
    if (encoding) {
        *out_encoding = strncmp(encoding, "UTF-", 4) ? encoding : NULL;
        return sdb__encoding_decode(bytes, encoding, out);
    }
    if (*label && sdb__encoding_decode(bytes, label, out) == SDB_OK) return SDB_OK;
    if (is_binary(bytes)) return FAIL(SDB_INVALID, "the content is binary, or UTF-16 without a "
                                                   "byte order mark");
    if (!utf8_is_valid(bytes.data, bytes.size))
        return FAIL(SDB_INVALID, "the text is not UTF-8; declare its charset, such as "
                                 "windows-1252, in Content-Type or <meta>, or save it as UTF-8");
    sdb__write_bytes(out, bytes.data, bytes.size);
    return SDB_OK;
}
