/* SPDX-License-Identifier: Apache-2.0 */
/*
 * reader_base64.c: decodes the JSON members that hold bytes for a column of an existing table.
 *
 *     sdb export                  the HTTP API and the console
 *     "b_base64":"AP8="           "b":{"base64":"AP8="}           a blob
 *     "b_text_base64":"/w=="      "b":{"text_base64":"/w=="}      text that is not UTF-8
 *
 * Other files use such members as ordinary data, so the table's columns decide what they mean.
 */
#include "engine/formats/tabular/row_reader.h"
#include "engine/text/base64.h"
#include "engine/text/json.h"
#include "engine/text/utf8.h"

static bool cut_cell_suffix(struct text_cell *cell, const char *suffix)
{
    const uint32_t size = (uint32_t)strlen(suffix);

    if (cell->size < size || memcmp(cell->text + cell->size - size, suffix, size) != 0)
        return false;
    cell->size -= size;
    return true;
}

/* Skips white space, and then the token if it is next. */
static bool cut_cell_token(struct text_cell *cell, const char *token)
{
    const char *end = cell->text + cell->size, *at = json_skip_spaces(cell->text, end);
    const size_t size = strlen(token);

    if ((size_t)(end - at) < size || memcmp(at, token, size) != 0) return false;
    cell->text = at + size;
    cell->size = (uint32_t)(end - cell->text);
    return true;
}

/* Returns SDB_END, and leaves *out unchanged, if the digits are not base64. */
static sdb_status decode_base64_cell(sdb_reader *r, struct text_cell digits, bool is_text,
                                     struct text_cell *out)
{
    char *bytes = sdb__arena_alloc(&r->texts, (size_t)digits.size + 1);
    size_t size = 0;

    if (!bytes) return SDB_NOMEM;
    if (!sdb__base64_read(digits.text, digits.size, BASE64_STANDARD | BASE64_PADDING, bytes, &size))
        return SDB_END;
    bytes[size] = '\0';
    *out = (struct text_cell){bytes, (uint32_t)size, is_text ? CELL_STRING : CELL_BLOB, false};
    return SDB_OK;
}

/* An object stays JSON text unless its column is for blobs, or its text is not UTF-8. */
static sdb_status decode_tagged_value(sdb_reader *r, struct json_member *m)
{
    struct text_cell rest = m->value, digits, decoded;
    const struct target_column *column;
    sdb_status status;
    bool is_text;

    if (!cut_cell_token(&rest, "{")) return SDB_OK;
    is_text = cut_cell_token(&rest, "\"text_base64\"");
    if (!is_text && !cut_cell_token(&rest, "\"base64\"")) return SDB_OK;
    if (!cut_cell_token(&rest, ":") || !cut_cell_token(&rest, "\"")) return SDB_OK;
    for (digits = rest; rest.size && *rest.text != '"'; rest.size--) rest.text++;
    digits.size -= rest.size;
    if (!cut_cell_token(&rest, "\"") || !cut_cell_token(&rest, "}")) return SDB_OK;
    column = sdb__target_find(r->target, m->key.text, m->key.size);
    if (!column || column->is_json || !(is_text || column->is_blob || column->is_embedding))
        return SDB_OK;
    status = decode_base64_cell(r, digits, is_text, &decoded);
    if (status != SDB_OK) return status == SDB_END ? SDB_OK : status;
    if (!is_text || !utf8_is_valid((const uint8_t *)decoded.text, decoded.size)) m->value = decoded;
    return SDB_OK;
}

sdb_status sdb__json_decode_bytes(sdb_reader *r, struct json_member *m, bool *out_is_renamed)
{
    struct text_cell name = m->key;
    const struct target_column *column;
    sdb_status status;
    bool is_text;

    *out_is_renamed = false;
    if (m->value.kind == CELL_NESTED) return decode_tagged_value(r, m);
    if (m->value.kind != CELL_STRING || !cut_cell_suffix(&name, "_base64") ||
        sdb__target_find(r->target, m->key.text, m->key.size))
        return SDB_OK;
    is_text = !sdb__target_find(r->target, name.text, name.size) && cut_cell_suffix(&name, "_text");
    column = sdb__target_find(r->target, name.text, name.size);
    if (!column) return SDB_OK;
    status = decode_base64_cell(r, m->value, is_text || column->refuses_blobs, &m->value);
    if (status == SDB_END)
        return READER_BAD_ROW(r, "the member %s is not valid base64",
                              EXCERPT(m->key.text, m->key.size));
    m->key = name;
    *out_is_renamed = true;
    return status;
}
