/* SPDX-License-Identifier: Apache-2.0 */
/* data_form.c: converts keys and values to and from hex, base64, tuples and counters. */
#include "tools/commands/data_form.h"

#include <assert.h>
#include <string.h>

#include "engine/base/ascii.h"
#include "engine/base/bytes.h"
#include "engine/text/utf8.h"
#include "tools/common/encode.h"
#include "tools/common/tuple_text.h"

enum {
    READABLE_MAX = 48, /* bytes whose hex digits fit a cell of a table */
    TEXT_PREFIX = 4    /* so many printable bytes, as in "user:\0\1", are easier to read as text */
};

/* Larger numbers are more likely to be hashes, reals or big-endian integers. */
#define LIKELY_COUNTER_LIMIT (INT64_C(1) << 48)

struct data_forms data_forms_of(const struct args *args)
{
    const enum data_form both = args_has(args, OPTION_HEX)      ? DATA_HEX
                                : args_has(args, OPTION_BASE64) ? DATA_BASE64
                                                                : DATA_PLAIN;

    return (struct data_forms){args_has(args, OPTION_TUPLE) ? DATA_TUPLE : both,
                               args_has(args, OPTION_COUNTER) ? DATA_COUNTER : both};
}

/* ---- output ------------------------------------------------------------------------------- */

static bool read_counter(sdb_slice bytes, long long *out_number)
{
    if (bytes.size != sizeof(int64_t)) return false;
    *out_number = (int64_t)get_u64(bytes.data);
    return true;
}

static bool is_clearer_in_hex(const uint8_t *data, size_t size)
{
    size_t printable = 0;

    if (size > READABLE_MAX) return false;
    if (size >= 2 && memcmp(data, "x'", 2) == 0) return true; /* text that would look like hex */
    while (printable < size && ascii_is_print(data[printable])) printable++;
    if (printable >= TEXT_PREFIX) return false;
    for (size_t i = 0; i < size; i++)
        if (data[i] < ' ' && data[i] != '\t' && data[i] != '\n' && data[i] != '\r') return true;
    return !utf8_is_valid(data, size);
}

static void encode_readably(struct bytebuf *out, sdb_slice bytes, bool may_be_counter)
{
    long long number = 0;
    const bool is_counter = may_be_counter && read_counter(bytes, &number) &&
                            number > -LIKELY_COUNTER_LIMIT && number < LIKELY_COUNTER_LIMIT;

    if (!is_counter && !is_clearer_in_hex(bytes.data, bytes.size)) {
        bytebuf_add(out, bytes.data, bytes.size);
        return;
    }
    bytebuf_add_text(out, "x'");
    encode_hex(out, bytes.data, bytes.size);
    bytebuf_add_byte(out, '\'');
    if (is_counter) bytebuf_add_format(out, " (%lld)", number);
}

static void encode_prefixed_hex(struct bytebuf *out, sdb_slice bytes)
{
    bytebuf_add_text(out, "0x");
    encode_hex(out, bytes.data, bytes.size);
}

void data_encode(struct bytebuf *out, enum data_form form, sdb_slice bytes)
{
    long long number = 0;

    switch (form) {
    case DATA_PLAIN: bytebuf_add(out, bytes.data, bytes.size); break;
    case DATA_HEX: encode_hex(out, bytes.data, bytes.size); break;
    case DATA_BASE64: encode_base64(out, bytes.data, bytes.size); break;
    case DATA_TUPLE:
        if (!tuple_text_format(out, bytes)) encode_prefixed_hex(out, bytes);
        break;
    case DATA_COUNTER:
        if (read_counter(bytes, &number))
            bytebuf_add_format(out, "%lld", number);
        else
            encode_prefixed_hex(out, bytes);
        break;
    case DATA_READABLE_KEY: encode_readably(out, bytes, false); break;
    case DATA_READABLE_VALUE: encode_readably(out, bytes, true); break;
    }
}

/* ---- input -------------------------------------------------------------------------------- */

bool data_has_hex_prefix(const struct word *word)
{
    return word->size >= 2 && word->text[0] == '0' && ascii_to_lower(word->text[1]) == 'x';
}

int data_decode(const struct tool *tool, enum data_form form, const struct word *word,
                struct bytebuf *out)
{
    const size_t prefix = data_has_hex_prefix(word) ? 2 : 0;

    assert(form <= DATA_TUPLE);
    if (form == DATA_HEX || (form == DATA_TUPLE && prefix)) {
        if (!encode_from_hex(out, word->text + prefix, word->size - prefix))
            return tool_misuse(tool, "'%s' is not valid hex; use two digits per byte", word->text);
    } else if (form == DATA_TUPLE) {
        const char *problem = tuple_text_parse(out, word->text, word->size);

        if (problem)
            return tool_misuse(tool, "invalid tuple '%.100s': %s; a tuple looks like "
                               "'(\"ann\", 42 desc)'", word->text, problem);
    } else if (form == DATA_BASE64) {
        if (!encode_from_base64(out, word->text, word->size))
            return tool_misuse(tool, "'%s' is not base64", word->text);
    } else {
        bytebuf_add(out, word->text, word->size);
    }
    return out->failed ? tool_fail(tool, "out of memory") : STATUS_DONE;
}
