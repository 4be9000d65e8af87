/* SPDX-License-Identifier: Apache-2.0 */
/* nested_text.c: writes and reads lists and structs as DuckDB's casts to and from text do. */
#include <math.h>

#include "engine/base/status.h"
#include "sql-lite-frontend/types/nested_value.h"

static bool spells_null(const uint8_t *text, size_t size)
{
    return size == 4 && ascii_ncasecmp((const char *)text, "null", size) == 0;
}

static bool needs_display_quotes(struct value v)
{
    if (!v.size || ascii_is_space(*v.data) || ascii_is_space(v.data[v.size - 1])) return true;
    for (uint32_t i = 0; i < v.size; i++)
        if (v.data[i] && strchr("\"'(),:=[]{}", v.data[i])) return true;
    return spells_null(v.data, v.size);
}

static void display_quoted(struct text_writer *w, struct value v)
{
    write_text(w, "'");
    for (uint32_t i = 0; i < v.size; i++) {
        if (v.data[i] == '\'' || v.data[i] == '\\') write_text(w, "\\");
        sdb__write_bytes(w, &v.data[i], 1);
    }
    write_text(w, "'");
}

static sdb_status display_scalar(struct text_writer *w, struct arena *arena, struct strict type,
                                 struct json member)
{
    struct value v;

    TRY(sdb__member_read(arena, member, type, &v));
    TRY(sdb__blob_escape(arena, NESTED_BYTES_MAX, &v));
    if (v.type == VALUE_NULL)
        write_text(w, "NULL");
    else if (v.type == VALUE_REAL && isinf(v.r))
        write_text(w, v.r < 0 ? "-inf" : "inf");
    else if (v.type != VALUE_TEXT)
        sdb__write_bytes(w, member.from, member_size(member));
    else if (type.type != STRICT_JSON && needs_display_quotes(v))
        display_quoted(w, v);
    else
        sdb__write_bytes(w, v.data, v.size);
    return SDB_OK;
}

sdb_status sdb__nested_display(struct text_writer *w, struct arena *arena, struct strict type,
                               struct json member)
{
    struct json_steps steps = {.of = member};
    const struct nested_type *nested;
    const char *brackets;

    if (!strict_is_nested(type) || !strchr("[{", *member.from))
        return display_scalar(w, arena, type, member);
    nested = sdb__nested_type(type);
    brackets = type.type == STRICT_LIST ? "[]" : *nested->fields->name ? "{}" : "()";
    sdb__write_bytes(w, brackets, 1);
    for (unsigned i = 0; sdb__json_next(&steps); i++) {
        const struct nested_field *field = &nested->fields[i % nested->count];

        if (i) write_text(w, ", ");
        if (*field->name) display_quoted(w, value_text(field->name, strlen(field->name)));
        if (*field->name) write_text(w, ": ");
        TRY(sdb__nested_display(w, arena, field->type, steps.value));
    }
    sdb__write_bytes(w, brackets + 1, 1);
    return SDB_OK;
}

/* ---- reading ------------------------------------------------------------------------------ */

struct display_reader {
    const uint8_t *at, *end; /* between the outer brackets */
    uint8_t *item;           /* room for all of that */
    size_t size;
};

/* Reads up to the closing quote. Within inner brackets, text stays as it is for the next level. */
static bool read_quoted_item(struct display_reader *r, uint8_t quote, bool is_inner)
{
    if (is_inner) r->item[r->size++] = quote;
    while (r->at < r->end && *r->at != quote) {
        if (*r->at == '\\' && r->at + 1 < r->end) {
            if (is_inner) r->item[r->size++] = '\\';
            r->at++;
        }
        r->item[r->size++] = *r->at++;
    }
    if (r->at == r->end) return false;
    if (is_inner) r->item[r->size++] = quote;
    r->at++;
    return true;
}

/* Writes the text up to `separator` or the end as a JSON string, or a value as null. */
static bool copy_display_item(struct display_reader *r, uint8_t separator, struct text_writer *w)
{
    size_t depth = 0, trimmed_size = 0;
    bool has_quotes = false;

    while (r->at < r->end && ascii_is_space(*r->at)) r->at++;
    for (r->size = 0; r->at < r->end && (depth || *r->at != separator);) {
        const uint8_t c = *r->at++;

        if (c == '\'' || c == '"') {
            has_quotes = true;
            if (!read_quoted_item(r, c, depth != 0)) return false;
        } else if (c == '\\' && r->at < r->end && (*r->at == '\'' || *r->at == '"')) {
            if (depth) r->item[r->size++] = c;
            r->item[r->size++] = *r->at++;
        } else {
            depth += c == '[' || c == '{' || c == '(';
            if ((c == ']' || c == '}' || c == ')') && !depth--) return false;
            r->item[r->size++] = c;
        }
        if (!ascii_is_space(c)) trimmed_size = r->size;
    }
    if (separator == ',' && !has_quotes && spells_null(r->item, trimmed_size))
        write_text(w, "null");
    else
        sdb__write_string_replacing(w, r->item, trimmed_size, NULL);
    return !depth;
}

static bool copy_display_items(struct display_reader *r, uint8_t open, struct text_writer *w)
{
    while (r->at < r->end && ascii_is_space(*r->at)) r->at++;
    if (r->at == r->end) return true;
    for (;; r->at++) {
        if (open == '{') {
            if (!copy_display_item(r, ':', w) || r->at == r->end) return false;
            r->at++;
        }
        if (open != '[') write_text(w, open == '{' ? ":" : "\"\":");
        if (!copy_display_item(r, ',', w)) return false;
        if (r->at == r->end) return true;
        write_text(w, ",");
    }
}

sdb_status sdb__nested_text_to_json(struct arena *arena, struct value *v)
{
    struct display_reader r = {v->data, v->data + v->size, sdb__arena_alloc(arena, v->size), 0};
    struct text_writer w = nested_writer(arena, NESTED_BYTES_MAX);
    uint8_t open, close;
    bool is_valid;

    if (!r.item) return SDB_NOMEM;
    while (r.at < r.end && ascii_is_space(*r.at)) r.at++;
    while (r.at < r.end && ascii_is_space(r.end[-1])) r.end--;
    if (r.end - r.at < 2) return SDB_END;
    open = *r.at++;
    close = *--r.end;
    if (close != (open == '[' ? ']' : open == '{' ? '}' : open == '(' ? ')' : -1)) return SDB_END;
    write_text(&w, open == '[' ? "[" : "{");
    is_valid = copy_display_items(&r, open, &w);
    write_text(&w, open == '[' ? "]" : "}");
    return sdb__nested_finish(&w, is_valid ? SDB_OK : SDB_END, arena, v);
}
