/* SPDX-License-Identifier: Apache-2.0 */
/*
 * ordered_nested.c: the order of SQL's lists and structs, which are JSON text (ORDERED_NESTED).
 *
 * One generator turns text into key bytes, so comparisons and stored keys cannot disagree. It
 * accepts any text. docs/format/sql.md defines the bytes, none of which is 0.
 */
#include "engine/base/ascii.h"
#include "engine/base/decimal.h"
#include "engine/base/ordered.h"
#include "engine/base/status.h"

enum { KEY_CLOSE = 1, KEY_ESCAPE, KEY_WORD, KEY_NUMBER, KEY_STRING, KEY_OPEN, KEY_NULL };

struct nested_key {
    const uint8_t *at, *end;
    const uint8_t *content, *content_end; /* of the current number or word; NULL outside one */
    bool in_string;
    uint8_t pending; /* the byte that follows KEY_ESCAPE, or 0 */
    uint8_t *number; /* DECIMAL_KEY bytes */
};

static uint8_t content_byte(struct nested_key *k, uint8_t byte)
{
    if (byte > KEY_ESCAPE) return byte;
    k->pending = (uint8_t)(byte + 1);
    return KEY_ESCAPE;
}

/* Canonical text uses \u only for control characters. */
static uint8_t unescaped_byte(struct nested_key *k)
{
    static const char letters[] = "bfnrt", controls[] = "\b\f\n\r\t";
    const uint8_t c = *k->at++;
    const char *letter = memchr(letters, c, sizeof letters - 1);

    if (letter) return (uint8_t)controls[letter - letters];
    if (c != 'u' || k->end - k->at < 4 || memcmp(k->at, "00", 2) != 0) return c;
    k->at += 4;
    return (uint8_t)(16 * ascii_hex_value(k->at[-2]) + ascii_hex_value(k->at[-1]));
}

static uint8_t string_byte(struct nested_key *k)
{
    const uint8_t c = k->at < k->end ? *k->at++ : '"';

    k->in_string = c != '"';
    if (!k->in_string) return KEY_CLOSE;
    return content_byte(k, c == '\\' && k->at < k->end ? unescaped_byte(k) : c);
}

static uint8_t begin_word(struct nested_key *k)
{
    const uint8_t *word = k->at - 1;
    struct decimal d;

    while (k->at < k->end && *k->at != ',' && *k->at != ']' && *k->at != '}') k->at++;
    if (k->at - word == 4 && memcmp(word, "null", 4) == 0) return KEY_NULL;
    k->content = word;
    k->content_end = k->at;
    if (!sdb__decimal_read(word, (size_t)(k->at - word), &d)) return KEY_WORD;
    k->content = k->number;
    k->content_end = k->number + sdb__decimal_key(&d, k->number);
    return KEY_NUMBER;
}

/* Returns 0 at the end. */
static uint8_t next_key_byte(struct nested_key *k)
{
    const uint8_t pending = k->pending;

    k->pending = 0;
    if (pending) return pending;
    if (k->in_string) return string_byte(k);
    if (k->content) {
        if (k->content < k->content_end) return content_byte(k, *k->content++);
        k->content = NULL;
        return KEY_CLOSE;
    }
    while (k->at < k->end && (*k->at == ',' || *k->at == ':')) k->at++;
    if (k->at == k->end) return 0;
    switch (*k->at++) {
    case '[':
    case '{': return KEY_OPEN;
    case ']':
    case '}': return KEY_CLOSE;
    case '"': k->in_string = true; return KEY_STRING;
    default: return begin_word(k);
    }
}

int sdb__ordered_nested_compare(const uint8_t *a, size_t a_size, const uint8_t *b, size_t b_size)
{
    uint8_t a_number[DECIMAL_KEY], b_number[DECIMAL_KEY];
    struct nested_key x = {a, a_size ? a + a_size : a, .number = a_number};
    struct nested_key y = {b, b_size ? b + b_size : b, .number = b_number};

    if (a_size == b_size && (!a_size || memcmp(a, b, a_size) == 0)) return 0;
    for (;;) {
        const int first = next_key_byte(&x), second = next_key_byte(&y);

        if (first != second || !first) return first - second;
    }
}

sdb_status sdb__ordered_nested(const sdb_allocator *a, struct buffer *to, const uint8_t *text,
                               size_t size)
{
    static const uint8_t end[] = {0, 1};
    uint8_t number[DECIMAL_KEY];
    struct nested_key k = {text, size ? text + size : text, .number = number};

    for (uint8_t byte = ORDERED_TAG_TEXT; byte; byte = next_key_byte(&k))
        TRY(sdb__buffer_append(a, to, &byte, 1));
    return sdb__buffer_append(a, to, end, sizeof end);
}
