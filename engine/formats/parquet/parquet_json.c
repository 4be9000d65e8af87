/* SPDX-License-Identifier: Apache-2.0 */
/* parquet_json.c: JSON text for the values of leaves. */
#include "engine/formats/parquet/parquet_json.h"

#include <math.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/formats/parquet/parquet_convert.h"
#include "engine/text/hex.h"
#include "engine/text/json.h"
#include "engine/value/real_text.h"

static sdb_status status_of(const struct json_writer *w)
{
    if (!w->out.failed) return SDB_OK;
    if (!w->out.is_too_long) return SDB_NOMEM; /* the allocation has set the message */
    return FAIL(SDB_LIMIT, "a row's JSON text exceeds the limit of %zu bytes for a value",
                w->out.max_size);
}

sdb_status sdb__parquet_json_add(struct json_writer *w, const void *text, size_t size)
{
    sdb__write_bytes(&w->out, text, size);
    return status_of(w);
}

static sdb_status add_word(struct json_writer *w, const char *word)
{
    return sdb__parquet_json_add(w, word, strlen(word));
}

/* A byte of a blob that is not printable, or is a quote or a backslash, is written as \xHH. */
static sdb_status add_blob(struct json_writer *w, const uint8_t *bytes, size_t size)
{
    size_t start = 0;

    write_text(&w->out, "\"");
    for (size_t i = 0; i < size && !w->out.failed; i++) {
        const uint8_t byte = bytes[i];
        char escape[5] = "\\\\x";

        if (ascii_is_print(byte) && byte != '\\' && byte != '"' && byte != '\'') continue;
        hex_encode_with(HEX_UPPER, &byte, 1, escape + 3);
        sdb__write_bytes(&w->out, bytes + start, i - start);
        sdb__write_bytes(&w->out, escape, sizeof escape);
        start = i + 1;
    }
    if (size > start) sdb__write_bytes(&w->out, bytes + start, size - start);
    return json_add_char(w, '"');
}

sdb_status sdb__parquet_json_string(struct json_writer *w, const void *text, size_t size)
{
    sdb__write_string_replacing(&w->out, text, size, NULL);
    return status_of(w);
}

static sdb_status add_integer(struct json_writer *w, int64_t n)
{
    sdb__write_int(&w->out, n);
    return status_of(w);
}

/* Unlike sdb__write_real, it spells numbers as SQL does: 1.0e+20. */
static sdb_status add_real(struct json_writer *w, double r)
{
    const struct real_notation notation = {-4, 14, .keeps_whole_part = true, .has_point = true,
                                           .has_point_before_e = true};
    char text[REAL_TEXT_MAX];

    if (isinf(r)) return add_word(w, r < 0 ? "-9e999" : "9e999");
    (void)real_write_shortest(text, r == 0 ? 0 : r, notation);
    return add_word(w, text);
}

sdb_status sdb__parquet_json_value(struct json_writer *w, const struct parquet_type *type,
                                   struct value raw)
{
    struct parquet_type plain = *type;
    struct json document;

    /* Text in JSON has no type, and SQLite's date functions do not read "+00". */
    if (plain.kind == KIND_INSTANT) plain.kind = KIND_TIMESTAMP;
    sdb__arena_reset(&w->scratch);
    TRY(sdb__parquet_convert(&plain, &w->scratch, &raw));
    if (raw.type == VALUE_NULL) return add_word(w, "null");
    if (type->kind == KIND_BOOLEAN) return add_word(w, raw.i ? "true" : "false");
    if (raw.type == VALUE_INT) return add_integer(w, raw.i);
    if (raw.type == VALUE_REAL) return add_real(w, raw.r);
    if (type->kind == KIND_DECIMAL || type->kind == KIND_UINT64)
        return sdb__parquet_json_add(w, raw.data, raw.size);
    if (type->kind == KIND_JSON && sdb__json_whole(raw.data, raw.size, &document))
        return sdb__parquet_json_add(w, document.from, (size_t)(document.to - document.from));
    if (raw.type == VALUE_BLOB) return add_blob(w, raw.data, raw.size);
    return sdb__parquet_json_string(w, raw.data, raw.size);
}

sdb_status sdb__parquet_json_make_key(struct json_writer *w, size_t start)
{
    struct value key = value_text(w->out.buffer.data + start, w->out.buffer.size - start);

    if (key.data[0] == '"') return SDB_OK;
    sdb__arena_reset(&w->scratch);
    TRY(sdb__value_keep(&w->scratch, &key));
    w->out.buffer.size = start;
    return sdb__parquet_json_string(w, key.data, key.size);
}
