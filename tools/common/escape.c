/* SPDX-License-Identifier: Apache-2.0 */
/* escape.c: escaping for terminals, spreadsheets and Markdown (escape.h). */
#include "tools/common/escape.h"

#include <ctype.h>
#include <string.h>
#include <unistd.h>

#include "engine/text/utf8.h"
#include "tools/common/encode.h"

/* ---- terminals ---------------------------------------------------------------------------- */

/* The size of the text before its first control character. */
static size_t printable_prefix(const uint8_t *text, size_t size)
{
    size_t at = 0;

    while (at < size) {
        uint32_t code = text[at];
        size_t length = code < 0x80 ? 1 : utf8_decode(text + at, size - at, &code);

        if (!length) {
            code = text[at]; /* an 8-bit terminal reads 0x80 to 0x9f as controls */
            length = 1;
        }
        if (code >= 0x7f && code < 0xa0) break;
        if (code < ' ' && code != '\t' && code != '\n' &&
            !(code == '\r' && at + 1 < size && text[at + 1] == '\n'))
            break;
        at += length;
    }
    return at;
}

bool escape_write(FILE *out, const void *text, size_t size)
{
    if (printable_prefix(text, size) == size || !isatty(fileno(out)))
        return !size || fwrite(text, 1, size, out) == size;
    return escape_write_visible(out, text, size);
}

bool escape_write_visible(FILE *out, const void *text, size_t size)
{
    const uint8_t *at = text;
    size_t plain = printable_prefix(at, size);

    for (;;) {
        (void)fwrite(at, 1, plain, out);
        if (plain == size) return !ferror(out);
        if (at[plain] == 0xc2) plain++; /* U+0080 to U+009F */
        if (at[plain] < 0x80)
            (void)fprintf(out, "^%c", at[plain] ^ 0x40);
        else
            (void)fprintf(out, "\\x%02x", at[plain]);
        at += plain + 1;
        size -= plain + 1;
        plain = printable_prefix(at, size);
    }
}

/* ---- spreadsheets ------------------------------------------------------------------------- */

/* The end of the cell at `at`: a separator or line end outside quotes. */
static size_t cell_end(const struct bytebuf *row, size_t at, char separator)
{
    for (bool quoted = false; at < row->size; at++) {
        if (row->data[at] == '"') quoted = !quoted;
        if (!quoted && (row->data[at] == separator || row->data[at] == '\n')) break;
    }
    return at;
}

void escape_guard_row(struct bytebuf *row, size_t from, char separator)
{
    for (size_t at = from; at < row->size && !row->failed; at++) {
        size_t start = row->data[at] == '"' ? at + 1 : at;

        at = cell_end(row, at, separator);
        if (!formula_needs_guard(row->data + start, at - start)) continue;
        bytebuf_add_byte(row, '\'');
        if (row->failed) return;
        memmove(row->data + start + 1, row->data + start, row->size - 1 - start);
        row->data[start] = '\'';
        at++;
    }
}

/* ---- Markdown ----------------------------------------------------------------------------- */

static bool occurs_twice(const char *text, size_t size, char byte)
{
    const char *first = memchr(text, byte, size);

    return first && memchr(first + 1, byte, size - (size_t)(first + 1 - text));
}

void escape_markdown(struct bytebuf *out, const char *text, size_t size)
{
    /* A delimiter needs a partner to be markup, so count(*) and first_name stay readable. */
    static const char paired[] = "*_`~$";
    bool is_markup[sizeof paired], has_link, has_entity;

    if (!size) return;
    for (size_t i = 0; paired[i]; i++) is_markup[i] = occurs_twice(text, size, paired[i]);
    has_link = memmem(text, size, "](", 2) || memmem(text, size, "][", 2);
    has_entity = memchr(text, ';', size);
    for (size_t i = 0; i < size; i++) {
        unsigned char byte = (unsigned char)text[i];
        unsigned char next = i + 1 < size ? (unsigned char)text[i + 1] : ' ';
        const char *pair = byte ? strchr(paired, byte) : NULL;
        bool in_word = byte == '_' && i && isalnum((unsigned char)text[i - 1]) && isalnum(next);

        if (byte == '\r' && next == '\n') continue;
        if (byte == '\n') {
            bytebuf_add_text(out, "<br>");
            continue;
        }
        if (byte == '|' || (byte == '\\' && (ispunct(next) || next == '\n' || next == '\r')) ||
            (byte == '<' && next != ' ' && next != '=') || (byte == '[' && has_link) ||
            (byte == '&' && has_entity && next != ' ') ||
            (pair && is_markup[pair - paired] && !in_word))
            bytebuf_add_byte(out, '\\');
        bytebuf_add_byte(out, (char)byte);
    }
}
