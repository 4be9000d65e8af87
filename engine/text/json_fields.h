/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_fields.h: reads the members of JSON requests. Any thread may call these functions.
 *
 * Mistakes are SDB_INVALID, with a message that names the member. A member that is absent or null
 * leaves the output unchanged.
 */
#ifndef SDB_ENGINE_TEXT_JSON_FIELDS_H
#define SDB_ENGINE_TEXT_JSON_FIELDS_H

#include <sdb/kv.h>

#include "engine/base/mem.h"
#include "engine/text/json.h"

struct json_field {
    const char *name;
    struct json value; /* `from` is NULL if the member is absent or null */
};

static inline size_t json_size(struct json value)
{
    return (size_t)(value.to - value.from);
}

static inline bool json_has_members(struct json object)
{
    struct json_steps steps = {.of = object};

    return object.from && *object.from == '{' && sdb__json_next(&steps);
}

/* Checks that the text is one JSON value in UTF-8. A byte order mark is skipped. */
sdb_status sdb__fields_parse(const void *text, size_t size, struct json *out_value);
/* Finds the values of `fields` in an object. An unknown or repeated member is a mistake. */
sdb_status sdb__fields_find(struct json object, struct json_field *fields, size_t count);
/* Both of the above, for a request's body. An empty body counts as {}. */
sdb_status sdb__fields_of_body(const char *body, size_t size, struct json_field *fields,
                               size_t count);

sdb_status sdb__field_require(const struct json_field *field);
sdb_status sdb__field_flag(const struct json_field *field, bool *out_flag);
sdb_status sdb__field_number(const struct json_field *field, uint64_t min, uint64_t max,
                             uint64_t *out_number);
/* A positive number of seconds, or a string with a duration. */
sdb_status sdb__field_duration(const struct json_field *field, uint64_t max_s, uint64_t *out_ms);
/* A string without NUL characters, in the arena. */
sdb_status sdb__field_text(const struct json_field *field, struct arena *arena,
                           const char **out_text);
/* The member's JSON text, NUL-terminated, in the arena. */
sdb_status sdb__field_json(const struct json_field *field, struct arena *arena,
                           const char **out_json);

/* The UTF-8 of a JSON string, NUL-terminated, in the arena. A lone surrogate is a mistake. */
sdb_status sdb__fields_decode_string(struct json string, struct arena *arena, sdb_slice *out_text);
/* Reads decimal digits with an optional '-'. Returns false for other text, or beyond 64 bits. */
bool sdb__fields_decode_integer(const void *text, size_t size, int64_t *out_integer);

/*
 * Returns the last member of this name, as JavaScript does. `from` is NULL if there is none, or if
 * `object` is absent or not an object. The paths of json.h take the first, as SQLite does.
 */
struct json sdb__json_member(struct json object, sdb_slice name);

static inline struct json json_member(struct json object, const char *name)
{
    return sdb__json_member(object, (sdb_slice){name, strlen(name)});
}

#endif
