/* SPDX-License-Identifier: Apache-2.0 */
/* json_fields.c: typed access to the members of a JSON object, over engine/text/json.h. */
#include "engine/text/json_fields.h"

#include <inttypes.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/duration.h"
#include "engine/text/utf8.h"

sdb_status sdb__fields_parse(const void *text, size_t size, struct json *out_value)
{
    const uint8_t *start = text, *at = start, *end;
    bool is_valid;

    if (!size) return FAIL(SDB_INVALID, "expected JSON, but the body is empty");
    if (!utf8_is_valid(text, size)) return FAIL(SDB_INVALID, "the JSON is not UTF-8");
    end = start + size;
    if (size >= 3 && memcmp(at, "\xef\xbb\xbf", 3) == 0) at += 3;
    is_valid = sdb__json_read(&at, end, out_value);
    while (is_valid && at < end && *at && strchr(" \t\r\n", *at)) at++;
    if (is_valid && at == end) return SDB_OK;
    if (at < end && at > start && (*at == '[' || *at == '{') && !is_valid)
        return FAIL(SDB_INVALID, "malformed JSON at byte %zu, or more than %d levels of nesting",
                    (size_t)(at - start), DEPTH_JSON);
    return FAIL(SDB_INVALID, "malformed JSON at byte %zu", (size_t)(at - start));
}

struct json sdb__json_member(struct json object, sdb_slice name)
{
    struct json_steps steps = {.of = object};
    struct json found = {NULL, NULL};

    while (object.from && *object.from == '{' && sdb__json_next(&steps))
        if (sdb__json_is_key(steps.key, name.data, name.size)) found = steps.value;
    return found;
}

static sdb_status fail_unknown(struct json key, const struct json_field *fields, size_t count)
{
    char names[256] = "";
    size_t size = 0;

    for (size_t i = 0; i < count && size < sizeof names; i++)
        size += (size_t)snprintf(names + size, sizeof names - size, "%s%s", i ? ", " : "",
                                 fields[i].name);
    return FAIL(SDB_INVALID, "unknown member %.*s; the members are: %s",
                (int)(json_size(key) < 80 ? json_size(key) : 80), key.from, names);
}

sdb_status sdb__fields_find(struct json object, struct json_field *fields, size_t count)
{
    struct json_steps steps = {.of = object};

    if (*object.from != '{') return FAIL(SDB_INVALID, "expected a JSON object");
    while (sdb__json_next(&steps)) {
        size_t i = 0;

        while (i < count && !sdb__json_is_key(steps.key, fields[i].name, strlen(fields[i].name)))
            i++;
        if (i == count) return fail_unknown(steps.key, fields, count);
        if (fields[i].value.from)
            return FAIL(SDB_INVALID, "\"%s\" is given twice", fields[i].name);
        if (*steps.value.from != 'n') fields[i].value = steps.value;
    }
    return SDB_OK;
}

sdb_status sdb__fields_of_body(const char *body, size_t size, struct json_field *fields,
                               size_t count)
{
    struct json object = {NULL, NULL};

    if (!size) return SDB_OK;
    TRY(sdb__fields_parse(body, size, &object));
    return sdb__fields_find(object, fields, count);
}

sdb_status sdb__field_require(const struct json_field *field)
{
    return field->value.from ? SDB_OK : FAIL(SDB_INVALID, "\"%s\" is required", field->name);
}

sdb_status sdb__field_flag(const struct json_field *field, bool *out_flag)
{
    if (!field->value.from) return SDB_OK;
    if (*field->value.from != 't' && *field->value.from != 'f')
        return FAIL(SDB_INVALID, "\"%s\" must be true or false", field->name);
    *out_flag = *field->value.from == 't';
    return SDB_OK;
}

bool sdb__fields_decode_integer(const void *text, size_t size, int64_t *out_integer)
{
    const char *digits = text;
    const bool is_negative = size && digits[0] == '-';
    int64_t value = 0;

    if (size == (size_t)is_negative) return false;
    for (size_t i = is_negative; i < size; i++) {
        const int digit = digits[i] - '0';

        if (!ascii_is_digit(digits[i]) || __builtin_mul_overflow(value, 10, &value) ||
            __builtin_add_overflow(value, is_negative ? -digit : digit, &value))
            return false;
    }
    *out_integer = value;
    return true;
}

sdb_status sdb__field_duration(const struct json_field *field, uint64_t max_s, uint64_t *out_ms)
{
    size_t quote;

    if (!field->value.from) return SDB_OK;
    quote = *field->value.from == '"';
    return sdb__duration_or_seconds(field->name, field->value.from + quote,
                                    json_size(field->value) - 2 * quote, max_s, out_ms);
}

sdb_status sdb__field_number(const struct json_field *field, uint64_t min, uint64_t max,
                             uint64_t *out_number)
{
    int64_t value;

    if (!field->value.from) return SDB_OK;
    if (!sdb__fields_decode_integer(field->value.from, json_size(field->value), &value) ||
        value < 0 || (uint64_t)value < min || (uint64_t)value > max)
        return FAIL(SDB_INVALID, "\"%s\" must be a whole number from %" PRIu64 " to %" PRIu64,
                    field->name, min, max);
    *out_number = (uint64_t)value;
    return SDB_OK;
}

sdb_status sdb__fields_decode_string(struct json string, struct arena *arena, sdb_slice *out_text)
{
    uint8_t *room;
    size_t size;

    if (*string.from != '"') return FAIL(SDB_INVALID, "expected a string");
    room = sdb__arena_alloc(arena, json_size(string));
    if (!room) return SDB_NOMEM;
    size = sdb__json_unescape(string, room);
    room[size] = '\0';
    if (!utf8_is_valid(room, size))
        return FAIL(SDB_INVALID, "a string has half of a surrogate pair, or is not UTF-8");
    *out_text = (sdb_slice){room, size};
    return SDB_OK;
}

sdb_status sdb__field_text(const struct json_field *field, struct arena *arena,
                           const char **out_text)
{
    sdb_slice text = {"", 0};
    sdb_status status;

    if (!field->value.from) return SDB_OK;
    status = sdb__fields_decode_string(field->value, arena, &text);
    if (status != SDB_OK) return sdb__status_add(status, "\"%s\"", field->name);
    if (strlen(text.data) != text.size)
        return FAIL(SDB_INVALID, "\"%s\" may not contain NUL characters", field->name);
    *out_text = text.data;
    return SDB_OK;
}

sdb_status sdb__field_json(const struct json_field *field, struct arena *arena,
                           const char **out_json)
{
    char *copy;

    if (!field->value.from) return SDB_OK;
    copy = sdb__arena_alloc(arena, json_size(field->value) + 1);
    if (!copy) return SDB_NOMEM;
    memcpy(copy, field->value.from, json_size(field->value));
    copy[json_size(field->value)] = '\0';
    *out_json = copy;
    return SDB_OK;
}
