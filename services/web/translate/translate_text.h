/* SPDX-License-Identifier: Apache-2.0 */
/* translate_text.h: small functions on slices, arenas and JSON that both protocols use. */
#ifndef SDB_SERVICES_WEB_TRANSLATE_TRANSLATE_TEXT_H
#define SDB_SERVICES_WEB_TRANSLATE_TRANSLATE_TEXT_H

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/text/json_fields.h"
#include "engine/text/text_writer.h"
#include "services/core/slice_compare.h"

enum { TRANSLATE_MAX_REPLY = 32 << 20 };

/* The arguments of "%.*s" that show a slice in a message. */
#define SHOWN(slice) (int)((slice).size < 100 ? (slice).size : 100), (const char *)(slice).data

static inline sdb_slice slice_of_text(const char *text) { return (sdb_slice){text, strlen(text)}; }

static inline sdb_slice slice_of_json(struct json value)
{
    return (sdb_slice){value.from, json_size(value)};
}

static inline sdb_slice slice_of_writer(const struct text_writer *out)
{
    return out->buffer.size ? (sdb_slice){out->buffer.data, out->buffer.size} : (sdb_slice){"", 0};
}

static inline bool slice_is_text(sdb_slice a, const char *text)
{
    return slices_equal(a, slice_of_text(text));
}

static inline bool has_prefix(const char *text, const char *lower_case_prefix)
{
    return ascii_ncasecmp(text, lower_case_prefix, strlen(lower_case_prefix)) == 0;
}

/* Returns a zeroed array, or NULL. */
static inline void *arena_array(struct arena *arena, size_t count, size_t size)
{
    void *memory = sdb__arena_alloc(arena, count ? count * size : 1);

    return memory ? memset(memory, 0, count * size) : NULL;
}

/* Returns a NUL-terminated copy of both texts, or NULL. */
static inline char *arena_join(struct arena *arena, const char *prefix, sdb_slice text)
{
    char *copy = arena_array(arena, strlen(prefix) + text.size + 1, 1);
    char *rest = copy ? stpcpy(copy, prefix) : NULL;

    if (rest && text.size) memcpy(rest, text.data, text.size);
    return copy;
}

/* True if the value exists and starts with this character. */
static inline bool json_starts(struct json value, int first)
{
    return value.from && *value.from == first;
}

static inline bool json_key_is(struct json key, const char *name)
{
    return sdb__json_is_key(key, name, strlen(name));
}

static inline void write_slice(struct text_writer *out, sdb_slice text)
{
    sdb__write_bytes(out, text.data, text.size);
}

/* Writes a comma, except at the start of the text, an array or an object. */
static inline void write_separator(struct text_writer *out)
{
    const uint8_t last = out->buffer.size ? out->buffer.data[out->buffer.size - 1] : '[';

    if (last != '[' && last != '{') write_text(out, ",");
}

static inline void write_member_key(struct text_writer *out, sdb_slice name)
{
    write_separator(out);
    sdb__write_string(out, name.data, name.size);
    write_text(out, ":");
}

static inline sdb_status check_reply_size(const struct text_writer *out)
{
    if (out->failed) return SDB_NOMEM;
    if (out->buffer.size <= TRANSLATE_MAX_REPLY) return SDB_OK;
    return FAIL(SDB_LIMIT, "the JSON is larger than %d bytes", TRANSLATE_MAX_REPLY);
}

#endif
