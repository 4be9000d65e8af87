/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_json.c: JSON text for the values of leaves. */
#include "engine/formats/parquet/parquet_json.h"

#include <math.h>

#include "engine/base/ascii.h"
#include "engine/base/c_locale.h"
#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_convert.h"
#include "engine/text/ascii_text.h"
#include "engine/text/hex.h"
#include "engine/text/json.h"

sdb_status sdb__parquet_json_add(struct json_writer *w, const void *text, size_t size)
{
    if (size > w->env->value_max - w->text.size)
        return FAIL(SDB_LIMIT, "a row's JSON text exceeds the limit of %u bytes for a value",
                    w->env->value_max);
    return sdb__buffer_append(&w->env->allocator, &w->text, text, size);
}

static sdb_status add_word(struct json_writer *w, const char *word)
{
    return sdb__parquet_json_add(w, word, strlen(word));
}

/* A byte of a blob that is not printable, or is a quote or a backslash, is written as \xHH. */
static unsigned escape_blob_byte(uint8_t byte, char to[6])
{
    if (ascii_is_print(byte) && byte != '\\' && byte != '"' && byte != '\'') return 0;
    to[0] = to[1] = '\\';
    to[2] = 'x';
    hex_encode_with(HEX_UPPER, &byte, 1, to + 3);
    return 5;
}

static sdb_status add_quoted(struct json_writer *w, const uint8_t *bytes, size_t size, bool is_blob)
{
    size_t start = 0;

    TRY(json_add_char(w, '"'));
    for (size_t i = 0; i < size; i++) {
        char escape[6];
        unsigned count;

        if (!is_blob && bytes[i] > '"' && bytes[i] != '\\') continue;
        count = is_blob ? escape_blob_byte(bytes[i], escape) : sdb__json_escape(bytes[i], escape);
        if (!count) continue;
        TRY(sdb__parquet_json_add(w, bytes + start, i - start));
        TRY(sdb__parquet_json_add(w, escape, count));
        start = i + 1;
    }
    if (size > start) TRY(sdb__parquet_json_add(w, bytes + start, size - start));
    return json_add_char(w, '"');
}

sdb_status sdb__parquet_json_string(struct json_writer *w, const void *text, size_t size)
{
    return add_quoted(w, text, size, false);
}

static sdb_status add_integer(struct json_writer *w, int64_t n)
{
    char digits[ASCII_INTEGER_MAX], *end = digits + sizeof digits;
    const char *start = ascii_format_integer(n, end);

    return sdb__parquet_json_add(w, start, (size_t)(end - start));
}

/* Uses the fewest of 15, 16 or 17 digits that read back as the same number. */
static sdb_status add_real(struct json_writer *w, double r)
{
    char text[NUMERAL_MOST + 1];

    if (isinf(r)) return add_word(w, r < 0 ? "-9e999" : "9e999");
    text[sdb__numeral_write(text, r)] = '\0';
    for (int digits = 16; digits <= 17 && c_strtod(text, NULL) != r; digits++)
        (void)c_snprintf(text, sizeof text, "%.*g", digits, r);
    TRY(add_word(w, text));
    return strpbrk(text, ".e") ? SDB_OK : add_word(w, ".0");
}

sdb_status sdb__parquet_json_value(struct json_writer *w, const struct parquet_type *type,
                                   struct value raw)
{
    struct json document;

    sdb__arena_reset(&w->scratch);
    TRY(sdb__parquet_convert(type, &w->scratch, &raw));
    if (raw.type == VALUE_NULL) return add_word(w, "null");
    if (type->kind == KIND_BOOLEAN) return add_word(w, raw.i ? "true" : "false");
    if (raw.type == VALUE_INT) return add_integer(w, raw.i);
    if (raw.type == VALUE_REAL) return add_real(w, raw.r);
    if (type->kind == KIND_DECIMAL || type->kind == KIND_UINT64)
        return sdb__parquet_json_add(w, raw.data, raw.size);
    if (type->kind == KIND_JSON && sdb__json_whole(raw.data, raw.size, &document))
        return sdb__parquet_json_add(w, document.from, (size_t)(document.to - document.from));
    return add_quoted(w, raw.data, raw.size, raw.type == VALUE_BLOB);
}

sdb_status sdb__parquet_json_make_key(struct json_writer *w, size_t start)
{
    struct value key = value_text(w->text.data + start, w->text.size - start);

    if (key.data[0] == '"') return SDB_OK;
    sdb__arena_reset(&w->scratch);
    TRY(sdb__value_keep(&w->scratch, &key));
    w->text.size = start;
    return sdb__parquet_json_string(w, key.data, key.size);
}
