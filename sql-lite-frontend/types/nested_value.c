/* SPDX-License-Identifier: Apache-2.0 */
/* nested_value.c: converts between SQL values and the members of lists and structs. */
#include "sql-lite-frontend/types/nested_value.h"

#include <math.h>

#include "engine/base/status.h"
#include "engine/text/hex.h"
#include "engine/text/json_walk.h"
#include "engine/value/real_text.h"
#include "sql-lite-frontend/types/typed_value.h"

bool sdb__nested_has_json(struct strict type)
{
    const struct nested_type *nested = strict_is_nested(type) ? sdb__nested_type(type) : NULL;

    for (unsigned i = 0; nested && i < nested->count; i++) {
        const struct strict member = nested->fields[i].type;

        if (member.type == STRICT_JSON || sdb__nested_has_json(member)) return true;
    }
    return false;
}

static sdb_status fail_malformed_nested(void)
{
    return FAIL(SDB_INVALID, "malformed list or struct");
}

sdb_status sdb__nested_open(const struct value *v, struct json_steps *out)
{
    const struct value text = v->type == VALUE_NULL ? value_text("[]", 2) : *v;

    *out = (struct json_steps){0};
    if (text.type == VALUE_TEXT && text.size && sdb__json_whole(text.data, text.size, &out->of) &&
        (*out->of.from == '[' || *out->of.from == '{'))
        return SDB_OK;
    return fail_malformed_nested();
}

sdb_status sdb__nested_count(const struct value *v, int64_t position, int64_t *out_count,
                             struct json *out_member)
{
    struct json_notes notes = {0};
    const uint8_t *at, *end;
    struct json_items items;
    int64_t count = 0;

    *out_count = 0;
    if (v->type == VALUE_NULL) return SDB_OK;
    if (v->type != VALUE_TEXT || !v->size) return fail_malformed_nested();
    end = v->data + v->size;
    at = json_blanks_end(v->data, end, &notes);
    if (at == end || !json_opens_items(*at)) return fail_malformed_nested();
    for (items = json_items_at(at); json_advance(&at, end, &items, &notes);) {
        const uint8_t *const from = at;

        at = json_value_end(from, end, 1, &notes);
        if (++count == position) *out_member = (struct json){from, at};
    }
    *out_count = count;
    return at && sdb__json_blanks_end(at, end, &notes) == end ? SDB_OK : fail_malformed_nested();
}

sdb_status sdb__nested_finish(struct text_writer *w, sdb_status status, struct arena *arena,
                              struct value *out)
{
    struct value text = value_text(w->buffer.size ? w->buffer.data : (const void *)"",
                                   w->buffer.size);

    if (status == SDB_OK && w->is_too_long)
        status = FAIL(SDB_LIMIT, "a value exceeds the limit of %zu bytes", w->max_size);
    if (status == SDB_OK) status = w->failed ? SDB_NOMEM : sdb__value_keep(arena, &text);
    if (status == SDB_OK) *out = text;
    sdb__buffer_done(w->allocator, &w->buffer);
    return status;
}

sdb_status sdb__blob_escape(struct arena *arena, size_t max_size, struct value *v)
{
    struct text_writer w = nested_writer(arena, max_size);
    char escape[] = "\\xHH";

    if (v->type != VALUE_BLOB) return SDB_OK;
    for (uint32_t i = 0; i < v->size && !w.failed; i++) {
        const uint8_t *at = &v->data[i];

        hex_encode_with(HEX_UPPER, at, 1, escape + 2);
        if (ascii_is_print(*at) && !strchr("\\'\"", *at))
            sdb__write_bytes(&w, at, 1);
        else
            write_text(&w, escape);
    }
    return sdb__nested_finish(&w, SDB_OK, arena, v);
}

sdb_status sdb__blob_unescape(struct arena *arena, struct value *v)
{
    uint8_t *bytes;
    size_t size = 0;

    if (v->type != VALUE_TEXT) return SDB_OK;
    bytes = sdb__arena_alloc(arena, (size_t)v->size + 1);
    if (!bytes) return SDB_NOMEM;
    for (uint32_t i = 0; i < v->size; i++) {
        int byte = v->data[i];

        if (byte == '\\') {
            byte = v->size - i >= 4 && v->data[i + 1] == 'x' ? hex_byte(v->data + i + 2) : -1;
            i += 3;
        }
        if (byte < 0)
            return FAIL(SDB_INVALID, "cannot convert text to BLOB: a backslash must begin \\xHH");
        bytes[size++] = (uint8_t)byte;
    }
    *v = value_blob(bytes, size);
    return SDB_OK;
}

static sdb_status read_string_member(struct arena *arena, struct json member, bool is_blob,
                                     struct value *out)
{
    *out = value_text(member.from + 1, member_size(member) - 2);
    if (memchr(out->data, '\\', out->size)) {
        uint8_t *bytes = sdb__arena_alloc(arena, member_size(member));

        if (!bytes) return SDB_NOMEM;
        *out = value_text(bytes, sdb__json_unescape(member, bytes));
    }
    return is_blob ? sdb__blob_unescape(arena, out) : SDB_OK;
}

sdb_status sdb__member_read(struct arena *arena, struct json member, struct strict type,
                            struct value *out)
{
    const uint8_t first = *member.from;

    if (first == '"') return read_string_member(arena, member, type.type == STRICT_BLOB, out);
    if (first == 'n')
        *out = value_null();
    else if (first == 't' || first == 'f')
        *out = value_int(first == 't');
    else if (first == '[' || first == '{' || type.type == STRICT_DECIMAL)
        *out = member_text(member);
    else
        (void)sdb__numeral_read(member.from, member_size(member), out);
    return SDB_OK;
}

static void write_real_member(struct text_writer *w, double r)
{
    char text[REAL_TEXT_MAX];

    if (isfinite(r))
        sdb__write_bytes(w, text,
                         sdb__real_write(text, sdb__real_shortest(r, REAL_STORED), NOTATION_JSON));
    else
        sdb__write_real(w, r);
}

/* Every byte is escaped, so that the text has the order of the bytes. */
static void write_blob_member(struct text_writer *w, struct value v)
{
    char escape[] = "\\\\xHH";

    write_text(w, "\"");
    for (uint32_t i = 0; i < v.size && !w->failed; i++) {
        hex_encode_with(HEX_UPPER, &v.data[i], 1, escape + 3);
        write_text(w, escape);
    }
    write_text(w, "\"");
}

sdb_status sdb__member_write(struct text_writer *w, struct arena *arena, struct strict type,
                             struct value v)
{
    if (v.type == VALUE_NULL) {
        write_text(w, "null");
        return SDB_OK;
    }
    if ((v.type == VALUE_BLOB) != (type.type == STRICT_BLOB) ||
        (strict_is_integer(type) && v.type != VALUE_INT) ||
        (strict_is_nested(type) && v.type != VALUE_TEXT))
        return FAIL(SDB_INVALID, "a value does not fit a list element or struct field of type %s; "
                    "cast it", sdb__strict_base_name(type));
    if (!strict_is_nested(type)) TRY(sdb__typed_cast(arena, type, strict_of(type.type), &v));
    if (type.type == STRICT_BOOLEAN)
        write_text(w, v.i ? "true" : "false");
    else if (v.type == VALUE_INT)
        sdb__write_int(w, v.i);
    else if (v.type == VALUE_REAL)
        write_real_member(w, v.r);
    else if (v.type == VALUE_BLOB)
        write_blob_member(w, v);
    else if (type.type == STRICT_DECIMAL || strict_is_nested(type))
        sdb__write_bytes(w, v.data, v.size);
    else
        sdb__write_string_replacing(w, v.data, v.size, NULL);
    return SDB_OK;
}
