/* SPDX-License-Identifier: Apache-2.0 */
/*
 * nested_type.h: list and struct types.
 *
 * Each distinct type is interned in the process, and is immutable. So a `struct strict` refers to
 * it by number, and equal types have equal numbers. A type lives while an arena owns it or another
 * type contains it. Numbers are reused, and never stored. Any thread may call these.
 */
#ifndef SDB_SQL_SCHEMA_NESTED_TYPE_H
#define SDB_SQL_SCHEMA_NESTED_TYPE_H

#include "sql-lite-frontend/schema/strict.h"

enum { NESTED_DEPTH_MAX = 32, NESTED_FIELDS_MAX = 1000, NESTED_NAME_MAX = 65536 };

struct nested_field {
    const char *name;   /* empty for the element of a list, and for the fields of row() */
    struct strict type; /* STRICT_NONE: it is always NULL, as in [] */
    const struct integer_range *range; /* of a narrow integer; otherwise NULL */
};

struct nested_type {
    const char *name, *standard_name; /* the second has VARCHAR for TEXT, and so on */
    unsigned depth, count; /* a list has one field */
    struct nested_field fields[];
};

const struct nested_type *sdb__nested_type(struct strict type);
/* `kind` is STRICT_LIST or STRICT_STRUCT. The fields are copied. SDB_INVALID, SDB_LIMIT. */
SDB_MUST_USE sdb_status sdb__nested_type_make(struct arena *owner, unsigned kind,
                                              const struct nested_field *fields, unsigned count,
                                              struct strict *out);
/* Reads INT[], ARRAY<INT> or STRUCT(a INT). */
SDB_MUST_USE sdb_status sdb__nested_type_parse(struct arena *owner, const char *name,
                                               struct strict *out);
/*
 * Gives a column its declared type if that is a list or struct, and then returns true. Unless
 * `is_strict`, INT[] keeps the meaning that it has in SQLite.
 */
struct column;
struct parse;
bool sdb__nested_column_define(struct parse *p, struct column *column, bool is_strict);
/* The position of a field, ignoring case. It is `count` if there is none. */
unsigned sdb__nested_field_find(const struct nested_field *fields, unsigned count,
                                const char *name);

SDB_MUST_USE static inline sdb_status list_type_make(struct arena *owner, struct strict element,
                                                     struct strict *out)
{
    return sdb__nested_type_make(owner, STRICT_LIST, &(struct nested_field){"", element, NULL}, 1,
                                 out);
}

static inline struct strict list_element_type(struct strict list)
{
    assert(list.type == STRICT_LIST);
    return sdb__nested_type(list)->fields[0].type;
}

/* JSON can have the number of a list or struct type, which is its shape (column_note.h). */
static inline bool strict_has_shape(struct strict type)
{
    return type.type == STRICT_JSON && type.nested;
}

static inline struct strict json_with_shape(struct strict shape)
{
    assert(strict_is_nested(shape));
    return (struct strict){.type = STRICT_JSON, .nested = shape.nested};
}

static inline struct strict json_shape_of(struct strict json)
{
    struct strict shape = {.type = STRICT_STRUCT, .nested = json.nested};

    assert(strict_has_shape(json));
    if (!*sdb__nested_type(shape)->fields->name) shape.type = STRICT_LIST;
    return shape;
}

static inline struct strict type_or_shape(struct strict type)
{
    return strict_has_shape(type) ? json_shape_of(type) : type;
}

/* A type without its flags or shape, as a constant argument of a call. */
static inline int64_t strict_to_code(struct strict t)
{
    if (!strict_is_nested(t)) t.nested = 0;
    return (int64_t)t.nested << 24 | (t.precision ? t.places << 16 | t.precision << 8 : 0) | t.type;
}

static inline struct strict strict_from_code(int64_t code)
{
    return (struct strict){.type = (uint8_t)code, (uint8_t)(code >> 8), (uint8_t)(code >> 16),
                           .nested = (uint32_t)(code >> 24) & 0xffffff};
}

/* The one form that a type has within a list or struct. */
static inline struct strict member_type(struct strict type)
{
    return strict_from_code(type.type == STRICT_INT ? STRICT_INTEGER : strict_to_code(type));
}

/* ---- nested_registry.c -------------------------------------------------------------------- */

/* Finds or adds the type with the name in `head`. Only *out's number is set. */
SDB_MUST_USE sdb_status sdb__nested_type_intern(struct arena *owner, const struct nested_type *head,
                                                const struct nested_field *fields,
                                                struct strict *out);
/* Adds an owner to a live type. */
SDB_MUST_USE sdb_status sdb__nested_type_keep(struct arena *owner, struct strict type);
/* The size of the types that were new when the arena took them. */
size_t sdb__nested_type_bytes(const struct arena *owner);

#endif
