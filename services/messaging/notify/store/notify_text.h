/* SPDX-License-Identifier: Apache-2.0 */
/*
 * notify_text.h: strings and JSON members that live as long as one operation.
 *
 * When memory runs out, these functions return "" and set `failed`. The owner of the pool checks
 * that once, before it commits or sends anything.
 */
#ifndef SDB_SERVICES_MESSAGING_NOTIFY_STORE_NOTIFY_TEXT_H
#define SDB_SERVICES_MESSAGING_NOTIFY_STORE_NOTIFY_TEXT_H

#include <sdb/kv.h>

#include "engine/base/mem.h"
#include "engine/text/json.h"
#include "engine/text/json_fields.h"
#include "engine/text/text_writer.h"

struct notify_pool {
    struct arena arena;
    bool failed;
};

/* Returns NULL once the pool has failed. */
char *sdb__notify_allocate(struct notify_pool *pool, size_t size);

/* A NUL-terminated string whose failure is that of its pool. Zero it and set `pool`. */
struct notify_text {
    struct notify_pool *pool;
    struct text_writer writer;
};

void sdb__notify_append(struct notify_text *text, const void *data, size_t size);

static inline void notify_add(struct notify_text *text, const char *more)
{
    sdb__notify_append(text, more, strlen(more));
}

static inline const char *notify_string(const struct notify_text *text)
{
    return text->writer.buffer.data ? (const char *)text->writer.buffer.data : "";
}

static inline size_t notify_length(const struct notify_text *text)
{
    return text->writer.buffer.size;
}

static inline sdb_slice notify_bytes(const struct notify_text *text)
{
    return (sdb_slice){notify_string(text), notify_length(text)};
}

static inline sdb_slice notify_slice(const char *text)
{
    return (sdb_slice){text, strlen(text)};
}

/* Adds an item to a JSON array or object, after a comma unless only its bracket precedes it. */
void sdb__notify_add_item(struct notify_text *list, const char *item);

const char *sdb__notify_copy(struct notify_pool *pool, const void *data, size_t size);
const char *sdb__notify_format(struct notify_pool *pool, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Returns a JSON string. Bytes that are not UTF-8 become '?'. */
const char *sdb__notify_quote(struct notify_pool *pool, const char *text);
const char *sdb__notify_percent_encode(struct notify_pool *pool, const char *text);

/* ---- JSON; an absent value has a NULL `from` ---------------------------------------------- */

static inline bool notify_is(struct json value, char first)
{
    return value.from && *value.from == (uint8_t)first;
}

static inline size_t notify_size(struct json value)
{
    return value.from ? (size_t)(value.to - value.from) : 0;
}

/* Returns an absent value unless the text is JSON in UTF-8. */
struct json sdb__notify_parse(sdb_slice text);
/* Like sdb__json_next, but accepts any value. */
bool sdb__notify_next(struct json_steps *steps);
/* Returns the characters of a string, "" for null or an absent value, and otherwise the JSON. */
const char *sdb__notify_decode(struct notify_pool *pool, struct json value);
/* False for anything but a string without NUL characters or unpaired surrogates. */
bool sdb__notify_is_text(struct notify_pool *pool, struct json value);
/* Returns `otherwise` unless the member is a whole number of at most 18 digits. */
uint64_t sdb__notify_number(struct json object, const char *name, uint64_t otherwise);
/* Returns the object with a member set to `json`, or without the member if that is NULL. */
struct json sdb__notify_replace(struct notify_pool *pool, struct json object, const char *name,
                                const char *json);

static inline const char *notify_field(struct notify_pool *pool, struct json object,
                                       const char *name)
{
    return sdb__notify_decode(pool, json_member(object, name));
}

#endif
