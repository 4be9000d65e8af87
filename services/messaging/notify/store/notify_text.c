/* SPDX-License-Identifier: Apache-2.0 */
/* notify_text.c: builds strings and reads JSON members in a pool. */
#include "services/messaging/notify/store/notify_text.h"

#include <stdarg.h>
#include <stdio.h>

#include "engine/base/ascii.h"
#include "engine/text/json_fields.h"
#include "engine/text/percent.h"
#include "engine/text/utf8.h"

char *sdb__notify_allocate(struct notify_pool *pool, size_t size)
{
    char *memory = pool->failed ? NULL : sdb__arena_alloc(&pool->arena, size);

    pool->failed = !memory;
    return memory;
}

void sdb__notify_append(struct notify_text *text, const void *data, size_t size)
{
    text->writer.arena = &text->pool->arena;
    text->writer.failed = text->pool->failed;
    sdb__write_terminated(&text->writer, data, size);
    text->pool->failed = text->writer.failed;
}

void sdb__notify_add_item(struct notify_text *list, const char *item)
{
    if (notify_length(list) > 1) notify_add(list, ",");
    notify_add(list, item);
}

const char *sdb__notify_copy(struct notify_pool *pool, const void *data, size_t size)
{
    struct notify_text text = {.pool = pool};

    sdb__notify_append(&text, data, size);
    return notify_string(&text);
}

const char *sdb__notify_format(struct notify_pool *pool, const char *format, ...)
{
    va_list arguments;
    char *text;
    int size;

    va_start(arguments, format);
    size = vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);
    text = size > 0 ? sdb__notify_allocate(pool, (size_t)size + 1) : NULL;
    if (!text) return "";
    va_start(arguments, format);
    (void)vsnprintf(text, (size_t)size + 1, format, arguments);
    va_end(arguments);
    return text;
}

const char *sdb__notify_quote(struct notify_pool *pool, const char *text)
{
    struct text_writer out = {.allocator = pool->arena.allocator};
    const char *quoted;

    sdb__write_string_replacing(&out, text, strlen(text), "?");
    pool->failed |= out.failed;
    quoted = sdb__notify_copy(pool, out.buffer.data, out.buffer.size);
    writer_done(&out);
    return quoted;
}

const char *sdb__notify_percent_encode(struct notify_pool *pool, const char *text)
{
    char *encoded = sdb__notify_allocate(pool, 3 * strlen(text) + 1);

    if (encoded) sdb__percent_encode(text, strlen(text), PERCENT_UNRESERVED, encoded);
    return encoded ? encoded : "";
}

struct json sdb__notify_parse(sdb_slice text)
{
    struct json value;

    if (text.size && utf8_is_valid(text.data, text.size) && !memchr(text.data, 0, text.size) &&
        sdb__json_whole(text.data, text.size, &value))
        return value;
    return (struct json){0};
}

bool sdb__notify_next(struct json_steps *steps)
{
    return (notify_is(steps->of, '{') || notify_is(steps->of, '[')) && sdb__json_next(steps);
}

static sdb_slice unescape(struct notify_pool *pool, struct json string)
{
    char *text = sdb__notify_allocate(pool, notify_size(string));
    size_t size;

    if (!text) return notify_slice("");
    size = sdb__json_unescape(string, (uint8_t *)text);
    text[size] = '\0';
    return (sdb_slice){text, size};
}

const char *sdb__notify_decode(struct notify_pool *pool, struct json value)
{
    if (!value.from || notify_is(value, 'n')) return "";
    if (notify_is(value, '"')) return unescape(pool, value).data;
    return sdb__notify_copy(pool, value.from, notify_size(value));
}

bool sdb__notify_is_text(struct notify_pool *pool, struct json value)
{
    sdb_slice text;

    if (!notify_is(value, '"')) return false;
    text = unescape(pool, value);
    return strlen(text.data) == text.size && utf8_is_valid(text.data, text.size);
}

uint64_t sdb__notify_number(struct json object, const char *name, uint64_t otherwise)
{
    const struct json value = json_member(object, name);
    uint64_t number = 0;

    if (!value.from || notify_size(value) > 18) return otherwise;
    for (const uint8_t *at = value.from; at < value.to; at++) {
        if (!ascii_is_digit(*at)) return otherwise;
        number = number * 10 + (uint64_t)(*at - '0');
    }
    return number;
}

struct json sdb__notify_replace(struct notify_pool *pool, struct json object, const char *name,
                                const char *json)
{
    struct notify_text out = {.pool = pool};

    notify_add(&out, "{");
    for (struct json_steps steps = {.of = object};
         notify_is(object, '{') && sdb__json_next(&steps);) {
        if (sdb__json_is_key(steps.key, name, strlen(name))) continue;
        sdb__notify_add_item(&out, "");
        sdb__notify_append(&out, steps.key.from, (size_t)(steps.value.to - steps.key.from));
    }
    if (json) sdb__notify_add_item(&out, sdb__notify_format(pool, "\"%s\":%s", name, json));
    notify_add(&out, "}");
    return sdb__notify_parse(notify_bytes(&out));
}
