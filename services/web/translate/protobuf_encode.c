/* SPDX-License-Identifier: Apache-2.0 */
/*
 * protobuf_encode.c: converts JSON and URL parameters to the wire format.
 *
 * Fields are written in the order of the JSON. The JSON reader scans a value once for each level
 * around it, so a budget bounds the product of size and depth.
 */
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/text/json_fields.h"
#include "engine/text/utf8.h"
#include "services/web/translate/protobuf.h"

enum { MAX_SCANNED = 48 << 20 };

struct encoder {
    const struct pb_mapping *mapping;
    struct text_writer *out;
    struct arena scratch; /* holds the last result of read_text */
    size_t scanned;
    unsigned depth;
    bool is_parameter;
    char where[200]; /* the path of a mistake, as ".items[2].id", built while unwinding */
};

static sdb_status encode_message(struct encoder *e, const struct pb_type *type, struct json value);

static sdb_status locate(struct encoder *e, sdb_status status, const char *before, sdb_slice step,
                         const char *after)
{
    char path[sizeof e->where];

    if (status != SDB_OK &&
        snprintf(path, sizeof path, "%s%.*s%s%s", before, SHOWN(step), after, e->where) > 0)
        memcpy(e->where, path, strlen(path) + 1);
    return status;
}

static sdb_status fail_expected(const char *what, struct json value)
{
    return FAIL(SDB_INVALID, "expected %s, got %.*s", what, SHOWN(slice_of_json(value)));
}

static void write_varint(struct encoder *e, uint64_t value)
{
    uint8_t bytes[VARINT_MAX];

    sdb__write_bytes(e->out, bytes, sdb__varint_put(bytes, value));
}

static void write_tag(struct encoder *e, int32_t number, enum pb_wire wire)
{
    write_varint(e, (uint64_t)number << 3 | wire);
}

/* Starts a length-delimited record. Pass the result to end_record, which inserts the length. */
static size_t begin_record(struct encoder *e, int32_t number)
{
    write_tag(e, number, PB_LEN);
    return e->out->buffer.size;
}

static sdb_status end_record(struct encoder *e, size_t start)
{
    struct buffer *buffer = &e->out->buffer;
    const size_t size = buffer->size - start;

    write_varint(e, size);
    if (e->out->failed) return SDB_NOMEM;
    memmove(buffer->data + buffer->size - size, buffer->data + start, size);
    (void)sdb__varint_put(buffer->data + start, size);
    return SDB_OK;
}

/* The characters of a string, or the text of another value. It is valid until the next call. */
static sdb_status read_text(struct encoder *e, struct json value, sdb_slice *out_text)
{
    sdb__arena_reset(&e->scratch);
    if (*value.from == '"') return sdb__fields_decode_string(value, &e->scratch, out_text);
    *out_text = (sdb_slice){arena_join(&e->scratch, "", slice_of_json(value)), json_size(value)};
    return out_text->data ? SDB_OK : SDB_NOMEM;
}

static sdb_status parse_enum(const struct pb_type *type, struct json value, sdb_slice text,
                             uint64_t *out_number)
{
    const struct pb_field *named = *value.from == '"' ? sdb__pb_field_by_name(type, text) : NULL;

    *out_number = named ? (uint64_t)(int64_t)named->number : 0;
    if (named || (*value.from == 'n' && type->form == PB_FORM_NULL)) return SDB_OK;
    if (sdb__pb_parse_number(PB_ENUM, text, out_number) &&
        (type->is_proto3 || sdb__pb_field_by_number(type, (int32_t)*out_number)))
        return SDB_OK;
    return FAIL(SDB_INVALID, "%.*s has no value %.*s", SHOWN(type->name),
                SHOWN(slice_of_json(value)));
}

/* Writes a value that is no message, without its tag. */
static sdb_status encode_scalar(struct encoder *e, const struct pb_field *field, struct json value,
                                bool is_key)
{
    const struct pb_traits *traits = sdb__pb_traits(field->kind);
    const bool is_string = *value.from == '"';
    uint64_t number = 0;
    uint8_t fixed[8];
    sdb_slice text;

    if (field->kind == PB_GROUP) return FAIL(SDB_INVALID, "groups are not supported");
    TRY(read_text(e, value, &text));
    if (traits->wire == PB_LEN) {
        if (!is_string) return fail_expected("a string", value);
        if (field->kind == PB_BYTES) TRY(sdb__pb_parse_base64(text, &e->scratch, &text));
        write_varint(e, text.size);
        write_slice(e->out, text);
        return SDB_OK;
    }
    if (field->kind == PB_BOOL) {
        number = slice_is_text(text, "true");
        if ((!number && !slice_is_text(text, "false")) || is_string != (is_key || e->is_parameter))
            return fail_expected("true or false", value);
    } else if (field->type) {
        TRY(parse_enum(field->type, value, text, &number));
    } else if (!sdb__pb_parse_number(field->kind, text, &number)) {
        return FAIL(SDB_INVALID, "%.*s is not a valid %s", SHOWN(slice_of_json(value)),
                    traits->name);
    }
    put_u64(fixed, number);
    if (traits->wire == PB_VARINT)
        write_varint(e, number);
    else
        sdb__write_bytes(e->out, fixed, traits->wire == PB_I32 ? 4 : 8);
    return SDB_OK;
}

static sdb_status encode_record(struct encoder *e, const struct pb_field *field, struct json value)
{
    size_t start;

    if (field->kind != PB_MESSAGE || !field->type) {
        write_tag(e, field->number, sdb__pb_traits(field->kind)->wire);
        return encode_scalar(e, field, value, false);
    }
    start = begin_record(e, field->number);
    TRY(encode_message(e, field->type, value));
    return end_record(e, start);
}

static sdb_status encode_map(struct encoder *e, const struct pb_field *field, struct json object)
{
    const struct pb_field *key = &field->type->fields[0], *value = &field->type->fields[1];

    if (*object.from != '{') return fail_expected("an object", object);
    for (struct json_steps steps = {.of = object}; sdb__json_next(&steps);) {
        const size_t start = begin_record(e, field->number);

        write_tag(e, key->number, sdb__pb_traits(key->kind)->wire);
        TRY(encode_scalar(e, key, steps.key, true));
        TRY(locate(e, encode_record(e, value, steps.value), "[", slice_of_json(steps.key), "]"));
        TRY(end_record(e, start));
    }
    return SDB_OK;
}

static sdb_status encode_list(struct encoder *e, const struct pb_field *field, struct json array)
{
    const size_t start = field->is_packed ? begin_record(e, field->number) : 0;
    struct json_steps steps = {.of = array};

    if (*array.from != '[') return fail_expected("an array", array);
    for (size_t i = 0; sdb__json_next(&steps); i++) {
        const sdb_status status = field->is_packed ? encode_scalar(e, field, steps.value, false)
                                                   : encode_record(e, field, steps.value);
        char index[24];

        if (status == SDB_OK) continue;
        (void)snprintf(index, sizeof index, "%zu", i);
        return locate(e, status, "[", slice_of_text(index), "]");
    }
    return field->is_packed ? end_record(e, start) : SDB_OK;
}

static sdb_status encode_field(struct encoder *e, const struct pb_field *field, struct json value)
{
    if (!field->is_repeated || e->is_parameter) return encode_record(e, field, value);
    return pb_has_form(field, PB_FORM_MAP_ENTRY) ? encode_map(e, field, value)
                                                 : encode_list(e, field, value);
}

static sdb_status skip_unknown(const struct encoder *e, const struct pb_type *type, sdb_slice name)
{
    if (e->mapping->ignore_unknown) return SDB_OK;
    return FAIL(SDB_INVALID, "%.*s has no field \"%.*s\"", SHOWN(type->name), SHOWN(name));
}

static bool test_and_set(uint8_t *bits, size_t index)
{
    const bool was_set = bits[index / 8] >> index % 8 & 1;

    bits[index / 8] |= (uint8_t)(1 << index % 8);
    return was_set;
}

static bool can_hold_null(const struct pb_field *field)
{
    return !field->is_repeated &&
           (pb_has_form(field, PB_FORM_VALUE) || pb_has_form(field, PB_FORM_NULL));
}

static sdb_status encode_object(struct encoder *e, const struct pb_type *type, struct json object,
                                bool is_in_any)
{
    uint8_t fields[PB_MAX_FIELDS / 8] = {0}, oneofs[PB_MAX_FIELDS / 8] = {0};

    if (*object.from != '{') return fail_expected("an object", object);
    for (struct json_steps steps = {.of = object}; sdb__json_next(&steps);) {
        const struct pb_field *field;
        sdb_slice name;

        TRY(read_text(e, steps.key, &name));
        field = sdb__pb_field_by_name(type, name);
        if (!field) {
            if (!is_in_any || !slice_is_text(name, "@type")) TRY(skip_unknown(e, type, name));
            continue;
        }
        if (test_and_set(fields, (size_t)(field - type->fields)))
            return FAIL(SDB_INVALID, "\"%.*s\" is given twice", SHOWN(name));
        if (*steps.value.from == 'n' && !can_hold_null(field)) continue;
        if (field->oneof && test_and_set(oneofs, field->oneof - 1))
            return FAIL(SDB_INVALID, "\"%.*s\" is the second field of its oneof", SHOWN(name));
        TRY(locate(e, encode_field(e, field, steps.value), ".", field->json_name, ""));
    }
    return SDB_OK;
}

static sdb_status encode_time(struct encoder *e, enum pb_form form, struct json value)
{
    struct pb_time time;
    sdb_slice text;

    TRY(read_text(e, value, &text));
    if (!sdb__pb_parse_time(form, text, &time))
        return fail_expected(form == PB_FORM_DURATION ? "a duration such as \"1.5s\""
                                                      : "a time such as \"2030-01-31T12:00:00Z\"",
                             value);
    write_tag(e, 1, PB_VARINT);
    write_varint(e, (uint64_t)time.seconds);
    write_tag(e, 2, PB_VARINT);
    write_varint(e, (uint64_t)(int64_t)time.nanos);
    return SDB_OK;
}

/* "userId,a.b" becomes the paths "user_id" and "a.b". A URL may use either spelling. */
static sdb_status encode_field_mask(struct encoder *e, struct json value)
{
    const char *paths;
    sdb_slice text;

    TRY(read_text(e, value, &text));
    paths = text.data;
    if (*value.from != '"' || (!e->is_parameter && memchr(paths, '_', text.size)))
        return fail_expected("a string of paths in lowerCamelCase", value);
    for (size_t i = 0; i < text.size; i++) {
        const size_t start = begin_record(e, 1);

        for (; i < text.size && paths[i] != ','; i++) {
            const char lower = (char)ascii_to_lower(paths[i]);

            if (lower != paths[i]) write_text(e->out, "_");
            sdb__write_bytes(e->out, &lower, 1);
        }
        TRY(end_record(e, start));
    }
    return SDB_OK;
}

static sdb_status encode_any(struct encoder *e, const struct pb_type *any, struct json object)
{
    const struct json url = json_member(object, "@type");
    const struct pb_type *type;
    sdb_slice name;
    size_t start;

    if (*object.from == '{' && !sdb__json_next(&(struct json_steps){.of = object})) return SDB_OK;
    if (!url.from) return fail_expected("an object with \"@type\"", object);
    TRY(read_text(e, url, &name));
    type = sdb__pb_find_message(&e->mapping->schema, name);
    if (!type) return FAIL(SDB_INVALID, "%.*s is not in the descriptor set", SHOWN(name));
    TRY(encode_record(e, &any->fields[0], url));
    start = begin_record(e, 2);
    if (type->form == PB_FORM_OBJECT) {
        TRY(encode_object(e, type, object, true));
    } else {
        const struct json value = json_member(object, "value");

        if (!value.from) return fail_expected("an object with \"value\"", object);
        TRY(encode_message(e, type, value));
    }
    return end_record(e, start);
}

/* The field of google.protobuf.Value that holds this kind of JSON. */
static size_t value_index(struct json value)
{
    switch (*value.from) {
    case 'n': return 0;
    case '"': return 2;
    case 't': case 'f': return 3;
    case '{': return 4;
    case '[': return 5;
    default: return 1;
    }
}

static sdb_status descend(struct encoder *e, size_t size)
{
    e->scanned += size;
    if (++e->depth > PB_MAX_DEPTH)
        return FAIL(SDB_LIMIT, "messages are nested more than %d deep", PB_MAX_DEPTH);
    if (e->scanned > MAX_SCANNED)
        return FAIL(SDB_LIMIT, "the sizes of all nested messages add up to more than %d bytes",
                    MAX_SCANNED);
    return SDB_OK;
}

static sdb_status encode_message(struct encoder *e, const struct pb_type *type, struct json value)
{
    TRY(descend(e, json_size(value)));
    switch (type->form) {
    case PB_FORM_WRAPPER: TRY(encode_field(e, type->fields, value)); break;
    case PB_FORM_VALUE: TRY(encode_record(e, &type->fields[value_index(value)], value)); break;
    case PB_FORM_TIMESTAMP:
    case PB_FORM_DURATION: TRY(encode_time(e, type->form, value)); break;
    case PB_FORM_FIELD_MASK: TRY(encode_field_mask(e, value)); break;
    case PB_FORM_ANY: TRY(encode_any(e, type, value)); break;
    default: TRY(encode_object(e, type, value, false));
    }
    e->depth--;
    return SDB_OK;
}

static sdb_status encode_at_path(struct encoder *e, const struct pb_type *type, const char *path,
                                 struct json value)
{
    const sdb_slice name = {path, strcspn(path, ".")};
    const struct pb_field *field = sdb__pb_field_by_name(type, name);
    size_t start;

    TRY(descend(e, 0));
    if (!field) return skip_unknown(e, type, name);
    if (!path[name.size]) return locate(e, encode_field(e, field, value), ".", name, "");
    if (field->kind != PB_MESSAGE || field->is_repeated)
        return FAIL(SDB_INVALID, "\"%.*s\" is not a singular message field", SHOWN(name));
    start = begin_record(e, field->number);
    TRY(locate(e, encode_at_path(e, field->type, path + name.size + 1, value), ".", name, ""));
    return end_record(e, start);
}

static sdb_status encode(struct encoder *e, const struct pb_type *type, const char *path,
                         struct json value)
{
    sdb_status status;

    e->scratch.allocator = e->out->allocator;
    status = *path || e->is_parameter ? encode_at_path(e, type, path, value)
                                      : encode_message(e, type, value);
    sdb__arena_done(&e->scratch);
    if (*e->where) return sdb__status_add(status, "%s", e->where + (*e->where == '.'));
    return e->out->failed ? SDB_NOMEM : status;
}

sdb_status sdb__pb_from_json(const struct pb_mapping *mapping, const struct pb_type *type,
                             const char *path, struct json value, struct text_writer *out)
{
    return encode(&(struct encoder){.mapping = mapping, .out = out}, type, path, value);
}

sdb_status sdb__pb_from_parameter(const struct pb_mapping *mapping, const struct pb_type *type,
                                  const char *path, sdb_slice text, struct text_writer *out)
{
    struct encoder e = {.mapping = mapping, .out = out, .is_parameter = true};
    struct text_writer string = {.allocator = out->allocator};
    sdb_status status = SDB_NOMEM;

    if (!utf8_is_valid(text.data, text.size))
        return FAIL(SDB_INVALID, "%.100s: the value is not UTF-8", path);
    sdb__write_string(&string, text.data, text.size);
    if (!string.failed)
        status = encode(&e, type, path,
                        (struct json){string.buffer.data, string.buffer.data + string.buffer.size});
    writer_done(&string);
    return status;
}
