/* SPDX-License-Identifier: Apache-2.0 */
/* query_values.c: converts between JSON and the values of statements. */
#include "services/protocols/rest/query_values.h"

#include <inttypes.h>
#include <sdb/cypher.h>

#include "engine/base/c_locale.h"
#include "engine/base/status.h"
#include "engine/text/base64.h"
#include "engine/text/json_fields.h"
#include "engine/text/utf8.h"

#define MAX_SAFE_INTEGER ((INT64_C(1) << 53) - 1)

/* Padding is optional. */
sdb_status sdb__query_decode_base64(sdb_slice text, struct arena *arena, sdb_slice *out_bytes)
{
    uint8_t *bytes = sdb__arena_alloc(arena, text.size + 1);
    size_t size = 0;

    if (!bytes) return SDB_NOMEM;
    if (!sdb__base64_read(text.data, text.size, BASE64_STANDARD | BASE64_PADDING, bytes, &size))
        return FAIL(SDB_INVALID, "malformed base64");
    *out_bytes = (sdb_slice){bytes, size};
    return SDB_OK;
}

static sdb_status decode_base64(sdb_slice text, struct arena *arena, struct value *out_blob)
{
    TRY(sdb__query_decode_base64(text, arena, &text));
    *out_blob = value_blob(text.data, text.size);
    return SDB_OK;
}

static sdb_status read_integer(const void *text, size_t size, struct value *out_value)
{
    int64_t integer;

    if (!sdb__fields_decode_integer(text, size, &integer))
        return FAIL(SDB_INVALID, "%.*s is not a 64-bit integer", (int)(size < 40 ? size : 40),
                    (const char *)text);
    *out_value = value_int(integer);
    return SDB_OK;
}

static sdb_status read_number(struct json json, struct arena *arena, struct value *out_value)
{
    const struct json_field field = {"", json};
    const char *text = "";

    TRY(sdb__field_json(&field, arena, &text));
    if (!strpbrk(text, ".eE")) return read_integer(text, json_size(json), out_value);
    *out_value = value_real(c_strtod(text, NULL));
    return SDB_OK;
}

static sdb_status read_tagged(struct json json, struct arena *arena, struct value *out_value)
{
    enum { BLOB, TEXT, INTEGER, TAGS };
    struct json_field tags[TAGS] = {{.name = "base64"}, {.name = "text_base64"},
                                    {.name = "integer"}};
    sdb_slice text = {"", 0};
    int tag = 0, count = 0;

    if (*json.from == '{' && sdb__fields_find(json, tags, TAGS) == SDB_OK)
        for (int i = 0; i < TAGS; i++)
            if (tags[i].value.from && !count++) tag = i;
    if (count != 1)
        return FAIL(SDB_INVALID, "SQL has no arrays or objects; pass JSON as a string, and a blob "
                                 "as {\"base64\":\"...\"}");
    TRY(sdb__fields_decode_string(tags[tag].value, arena, &text));
    if (tag == INTEGER) return read_integer(text.data, text.size, out_value);
    TRY(decode_base64(text, arena, out_value));
    if (tag == TEXT) out_value->type = VALUE_TEXT;
    return SDB_OK;
}

sdb_status sdb__query_value_read(struct json json, struct arena *arena, struct value *out_value)
{
    sdb_slice text = {"", 0};

    switch (*json.from) {
    case 'n': *out_value = value_null(); return SDB_OK;
    case 't':
    case 'f': *out_value = value_int(*json.from == 't'); return SDB_OK;
    case '"':
        TRY(sdb__fields_decode_string(json, arena, &text));
        *out_value = value_text(text.data, text.size);
        return SDB_OK;
    case '[':
    case '{': return read_tagged(json, arena, out_value);
    default: return read_number(json, arena, out_value);
    }
}

void sdb__query_integer_write(struct text_writer *out, int64_t value, bool tags_integers)
{
    if (tags_integers && (value > MAX_SAFE_INTEGER || value < -MAX_SAFE_INTEGER))
        sdb__write_format(out, "{\"integer\":\"%" PRId64 "\"}", value);
    else
        sdb__write_int(out, value);
}

void sdb__query_value_write(struct text_writer *out, sdb_stmt *stmt, unsigned column,
                            bool tags_integers)
{
    const sdb_type type = sdb_stmt_type(stmt, column);
    const sdb_cypher_type cypher_type = sdb_cypher_column_type(stmt, column);
    const sdb_slice bytes = type >= SDB_TEXT ? sdb_stmt_text(stmt, column) : (sdb_slice){NULL, 0};

    if (type == SDB_NULL) {
        write_text(out, "null");
    } else if (cypher_type == SDB_CYPHER_BOOLEAN) {
        write_text(out, sdb_stmt_int(stmt, column) ? "true" : "false");
    } else if (type == SDB_INTEGER) {
        sdb__query_integer_write(out, sdb_stmt_int(stmt, column), tags_integers);
    } else if (type == SDB_REAL) {
        sdb__write_real(out, sdb_stmt_real(stmt, column));
    } else if (cypher_type >= SDB_CYPHER_LIST) {
        out->failed |= !bytes.size; /* JSON is never empty, so there was no memory for it */
        sdb__write_bytes(out, bytes.data, bytes.size);
    } else if (type == SDB_TEXT && utf8_is_valid(bytes.data, bytes.size)) {
        sdb__write_string(out, bytes.data, bytes.size);
    } else {
        write_text(out, type == SDB_TEXT ? "{\"text_base64\":" : "{\"base64\":");
        sdb__write_base64(out, bytes.data, bytes.size);
        write_text(out, "}");
    }
}
