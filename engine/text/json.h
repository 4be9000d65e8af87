/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json.h: JSON as text: what is a value, and the steps of a path ($.a."b c"[2][#-1]).
 *
 * Nothing is built of a document: whoever looks for something reads over what is before it.
 */
#ifndef SDB_SQL_JSON_H
#define SDB_SQL_JSON_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { DEPTH_JSON = 1000 }; /* of arrays and objects within each other */

/* A piece of a document: a value, without blanks around it. */
struct json {
    const uint8_t *from, *to;
};

/* The value that begins behind blanks at *at, which goes behind it. False: there is none. */
bool sdb__json_read(const uint8_t **at, const uint8_t *end, struct json *out);
/* A whole text. */
bool sdb__json_whole(const uint8_t *text, size_t size, struct json *out);

/* Steps through an array or object, which has been read once. Zeroed but for `of`. */
struct json_steps {
    struct json of;
    struct json key, value; /* key: of an object, with its quotes */
    const uint8_t *at;
};
bool sdb__json_next(struct json_steps *steps);

/* Is a key, in its quotes, this name? */
bool sdb__json_is_key(struct json key, const char *name, size_t size);
/* The characters of a string, in its quotes; to: room for as many bytes as it has. */
size_t sdb__json_unescape(struct json string, uint8_t *to);

/* How a byte is written in a string. Returns the size: 0: as it is. */
unsigned sdb__json_escape(uint8_t byte, char to[6]);

/* A step of a path: a name, or a number. */
struct json_step {
    const char *name;
    size_t size;
    struct json string;      /* the name with its quotes, if it is a JSON string; else NULLs */
    int64_t number;          /* below 0: from the end; the one behind the last: INT64_MAX */
};
bool sdb__json_step(const char **at, const char *end, struct json_step *out);

#endif
