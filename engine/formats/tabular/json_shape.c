/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_shape.c: see json_shape.h.
 *
 * A member gets a type only if that keeps its value, so a string is a date or a timestamp only in
 * the form that SQL stores. A member that is always null, or has both numbers and strings, is ANY.
 * Any other mix is JSON. But a JSON member reads a string as a document, so a mix that includes
 * strings leaves the whole column without a type.
 */
#include "engine/formats/tabular/json_shape.h"

#include <assert.h>

#include "engine/base/ascii.h"
#include "engine/base/status.h"
#include "engine/formats/tabular/cell_parse.h"
#include "engine/text/json_walk.h"
#include "engine/text/text_writer.h"
#include "engine/text/utf8.h"

enum {
    SEEN_BOOLEAN = 1 << 0,
    SEEN_INTEGER = 1 << 1,
    SEEN_FRACTION = 1 << 2,
    SEEN_WIDE = 1 << 3,     /* a number whose digits a double would lose */
    SEEN_OVERFLOW = 1 << 4, /* an integer beyond 64 bits */
    SEEN_EXTREME = 1 << 5,  /* a number that a DECIMAL cannot hold */
    SEEN_DATE = 1 << 6,
    SEEN_TIMESTAMP = 1 << 7,
    SEEN_TEXT = 1 << 8,
    SEEN_LIST = 1 << 9,
    SEEN_STRUCT = 1 << 10,
    SEEN_OPAQUE = 1 << 11, /* a value that no list or struct type describes */
    SEEN_NUMBERS = SEEN_INTEGER | SEEN_FRACTION | SEEN_WIDE | SEEN_OVERFLOW | SEEN_EXTREME,
    SEEN_STRINGS = SEEN_DATE | SEEN_TIMESTAMP | SEEN_TEXT
};

enum { DECIMAL_DIGITS_MAX = 100, FIELD_NAME_BYTES_MAX = 1024, TYPE_NAME_BYTES_MAX = 60000 };

struct shape_walk {
    struct json_shape *shape;
    struct arena *arena; /* NULL: the shape must not change */
    bool has_grown;
    const uint8_t *at, *end; /* `at` is NULL after malformed text */
    struct json_notes notes;
};

/* ---- adding values ------------------------------------------------------------------------ */

static APART unsigned kind_of_any_number(const char *text, size_t size)
{
    struct number n;
    unsigned kind;

    if (!sdb__number_parse(text, size, &n)) return SEEN_OPAQUE;
    kind = n.fraction & MARK_POINT ? SEEN_FRACTION : SEEN_INTEGER;
    if (n.traits & NUMBER_WIDE) kind |= SEEN_WIDE;
    if (n.traits & NUMBER_OVERFLOW && kind & SEEN_INTEGER) kind |= SEEN_OVERFLOW;
    if (n.traits & NUMBER_INFINITE ||
        size + (size_t)(n.exponent < 0 ? -(int64_t)n.exponent : n.exponent) > DECIMAL_DIGITS_MAX)
        kind |= SEEN_EXTREME;
    return kind;
}

/* The text is a valid number. One that is short and has no exponent needs no parsing. */
static INLINE unsigned kind_of_number(const char *text, size_t size)
{
    unsigned kind = SEEN_INTEGER;

    if (size > NUMBER_DOUBLE_DIGITS) return kind_of_any_number(text, size);
    for (size_t i = 1; i < size; i++) {
        if (text[i] > '9') return kind_of_any_number(text, size);
        if (text[i] == '.') kind = SEEN_FRACTION;
    }
    return kind;
}

static APART unsigned kind_of_digit_string(const char *text, size_t size)
{
    struct moment m;

    if (!sdb__moment_parse(text, size, ORDER_YMD, &m) ||
        m.traits & (MOMENT_RESPELLED | MOMENT_ZONED) ||
        (m.fraction_size && m.fraction[m.fraction_size - 1] == '0'))
        return SEEN_TEXT;
    return m.traits & MOMENT_TIME ? SEEN_TIMESTAMP : SEEN_DATE;
}

static INLINE unsigned kind_of_scalar(struct json value)
{
    const char *text = (const char *)value.from;
    const size_t size = (size_t)(value.to - value.from);

    switch (*text) {
    case 'n': return 0;
    case 't':
    case 'f': return SEEN_BOOLEAN;
    case '"':
        return ascii_is_digit(text[1]) ? kind_of_digit_string(text + 1, size - 2) : SEEN_TEXT;
    default: return kind_of_number(text, size);
    }
}

static inline sdb_status note_kinds(struct shape_walk *w, struct shape_node *node, unsigned kinds)
{
    if (!(kinds & ~node->kinds)) return SDB_OK;
    if (!w->arena) return SDB_END;
    node->kinds |= kinds;
    w->has_grown = true;
    return SDB_OK;
}

static sdb_status add_shape_node(struct shape_walk *w, struct shape_node **link)
{
    assert(!*link);
    if (!w->arena) return SDB_END;
    *link = sdb__arena_alloc(w->arena, sizeof **link);
    if (!*link) return SDB_NOMEM;
    **link = (struct shape_node){0};
    w->shape->node_count++;
    w->has_grown = true;
    return SDB_OK;
}

/* SQL needs names that are not empty, and that differ even when case is ignored. */
static bool is_usable_field_name(const struct shape_node *object, const char *name, size_t size)
{
    if (!size || strlen(name) != size || !utf8_is_valid(name, size)) return false;
    for (const struct shape_node *field = object->children; field; field = field->next)
        if (ascii_casecmp(field->name, name) == 0) return false;
    return true;
}

/* Leaves *link NULL if the key cannot be a field. */
static sdb_status add_shape_field(struct shape_walk *w, struct shape_node *object,
                                  struct json key, struct shape_node **link)
{
    const size_t room = (size_t)(key.to - key.from);
    size_t size;
    char *name;

    if (!w->arena) return SDB_END;
    if (room > FIELD_NAME_BYTES_MAX || w->shape->node_count >= SHAPE_NODES_MAX) return SDB_OK;
    name = sdb__arena_alloc(w->arena, room);
    if (!name) return SDB_NOMEM;
    size = sdb__json_unescape(key, (uint8_t *)name);
    name[size] = '\0';
    if (!is_usable_field_name(object, name, size)) return SDB_OK;
    TRY(add_shape_node(w, link));
    (*link)->name = name;
    (*link)->name_size = size;
    object->field_count++;
    return SDB_OK;
}

static sdb_status add_shape_items(struct shape_walk *w, struct shape_node *node, unsigned depth);

/* Adds the value at w->at, and moves past it. */
static INLINE sdb_status add_shape_value(struct shape_walk *w, struct shape_node *node,
                                         unsigned depth)
{
    const uint8_t *const from = w->at;

    if (json_opens_items(*from)) return add_shape_items(w, node, depth);
    w->at = json_value_end(from, w->end, 0, &w->notes);
    return w->at ? note_kinds(w, node, kind_of_scalar((struct json){from, w->at})) : SDB_OK;
}

/* Objects mostly list their members in one order, so the search continues after the last match. */
static sdb_status add_shape_members(struct shape_walk *w, struct shape_node *node, unsigned depth,
                                    bool is_first)
{
    bool is_present[SHAPE_FIELDS_MAX] = {false};
    const uint8_t *const object = w->at;
    struct json_items items = {.is_object = true};
    struct shape_node **link = &node->children;
    const unsigned known = node->field_count;
    unsigned count = 0;

    for (unsigned at = 0; json_advance(&w->at, w->end, &items, &w->notes);
         link = &(*link)->next, at++, count++) {
        if (!*link || !json_key_equals(&items, &w->notes, (*link)->name, (*link)->name_size))
            for (link = &node->children, at = 0;
                 *link && !json_key_equals(&items, &w->notes, (*link)->name, (*link)->name_size);
                 at++)
                link = &(*link)->next;
        if (!*link && at < SHAPE_FIELDS_MAX) TRY(add_shape_field(w, node, items.key, link));
        if (!*link || is_present[at]) {
            w->at = sdb__json_nested_end(object, w->end, 0, &w->notes);
            return note_kinds(w, node, SEEN_OPAQUE);
        }
        is_present[at] = true;
        TRY(add_shape_value(w, *link, depth + 1));
    }
    if (is_first || node->is_varied || (count == known && count == node->field_count))
        return SDB_OK;
    if (!w->arena) return SDB_END;
    node->is_varied = w->has_grown = true;
    return SDB_OK;
}

static sdb_status add_shape_items(struct shape_walk *w, struct shape_node *node, unsigned depth)
{
    const unsigned kind = *w->at == '{' ? SEEN_STRUCT : SEEN_LIST;
    const bool is_first = !node->kinds;
    struct json_items items = {.is_object = false};

    TRY(note_kinds(w, node, kind));
    if (node->kinds == kind && depth == SHAPE_DEPTH_MAX) TRY(note_kinds(w, node, SEEN_OPAQUE));
    if (node->kinds != kind) {
        w->at = sdb__json_nested_end(w->at, w->end, 0, &w->notes);
        return SDB_OK;
    }
    if (kind == SEEN_STRUCT) return add_shape_members(w, node, depth, is_first);
    if (!node->children) TRY(add_shape_node(w, &node->children));
    while (json_advance(&w->at, w->end, &items, &w->notes))
        TRY(add_shape_value(w, node->children, depth + 1));
    return SDB_OK;
}

sdb_status sdb__shape_add(struct json_shape *shape, struct arena *arena,
                          const struct text_cell *cell)
{
    const uint8_t *const text = (const uint8_t *)cell->text;
    struct shape_walk w = {shape, arena, .end = cell->size ? text + cell->size : text};
    const uint8_t *const first = json_blanks_end(text, w.end, &w.notes);

    if (shape->root.kinds & SEEN_OPAQUE) return SDB_OK;
    w.at = first == w.end ? NULL : first;
    if (w.at) TRY(add_shape_value(&w, &shape->root, 0));
    if (!w.at || (w.at < w.end && sdb__json_blanks_end(w.at, w.end, &w.notes) < w.end))
        TRY(note_kinds(&w, &shape->root, SEEN_OPAQUE));
    return w.has_grown ? SDB_END : SDB_OK;
}

/* ---- the type ----------------------------------------------------------------------------- */

static bool has_shape_field(const struct shape_node *node, const char *name)
{
    const struct shape_node *field = node->children;

    while (field && strcmp(field->name, name) != 0) field = field->next;
    return field != NULL;
}

/* The spatial functions take a GeoJSON geometry as JSON. */
static bool is_list_or_struct(const struct shape_node *node)
{
    if (node->kinds != SEEN_STRUCT) return node->kinds == SEEN_LIST;
    return node->children &&
           !(has_shape_field(node, "type") &&
             (has_shape_field(node, "coordinates") || has_shape_field(node, "geometries")));
}

/* NULL: no type keeps all the values. */
static const char *scalar_type_name(unsigned kinds)
{
    const unsigned inexact = kinds & SEEN_FRACTION ? SEEN_WIDE | SEEN_OVERFLOW : SEEN_OVERFLOW;

    if (!kinds) return "ANY";
    if (kinds == SEEN_BOOLEAN) return "BOOLEAN";
    if (kinds == SEEN_DATE) return "DATE";
    if (kinds == SEEN_TIMESTAMP) return "TIMESTAMP";
    if (!(kinds & ~(unsigned)SEEN_STRINGS)) return "TEXT";
    if (kinds & SEEN_STRINGS)
        return kinds & ~(unsigned)(SEEN_STRINGS | SEEN_INTEGER | SEEN_FRACTION) ? NULL : "ANY";
    if (kinds & ~(unsigned)SEEN_NUMBERS) return "JSON";
    if (kinds & inexact) return kinds & SEEN_EXTREME ? "JSON" : "DECIMAL";
    return kinds & SEEN_FRACTION ? "REAL" : "INTEGER";
}

static bool has_mixed_node(const struct shape_node *node)
{
    const unsigned kinds = node->kinds;

    if (kinds & (kinds - 1) && kinds & ~(unsigned)SEEN_NUMBERS && kinds & ~(unsigned)SEEN_STRINGS)
        return true;
    for (const struct shape_node *child = node->children; child; child = child->next)
        if (has_mixed_node(child)) return true;
    return false;
}

bool sdb__shape_is_mixed(const struct json_shape *shape) { return has_mixed_node(&shape->root); }

static bool has_wide_integer_node(const struct shape_node *node)
{
    for (const struct shape_node *child = node->children; child; child = child->next)
        if (has_wide_integer_node(child)) return true;
    return node->kinds == (SEEN_INTEGER | SEEN_WIDE);
}

bool sdb__shape_has_wide_integer(const struct json_shape *shape)
{
    return has_wide_integer_node(&shape->root);
}

static bool has_varied_node(const struct shape_node *node)
{
    if (!is_list_or_struct(node)) return false;
    for (const struct shape_node *child = node->children; child; child = child->next)
        if (has_varied_node(child)) return true;
    return node->is_varied;
}

bool sdb__shape_varies(const struct json_shape *shape) { return has_varied_node(&shape->root); }

static bool write_shape_type(struct text_writer *out, const struct shape_node *node)
{
    const bool is_struct = node->kinds == SEEN_STRUCT;

    if (!is_list_or_struct(node)) {
        const char *name = scalar_type_name(node->kinds);

        if (name) write_text(out, name);
        return name != NULL;
    }
    for (const struct shape_node *child = node->children; child; child = child->next) {
        if (is_struct) {
            write_text(out, child == node->children ? "STRUCT(\"" : ", \"");
            for (const char *at = child->name; *at; at++)
                sdb__write_bytes(out, *at == '"' ? "\"\"" : at, *at == '"' ? 2 : 1);
            write_text(out, "\" ");
        }
        if (!write_shape_type(out, child)) return false;
    }
    write_text(out, is_struct ? ")" : "[]");
    return true;
}

sdb_status sdb__shape_type(const struct json_shape *shape, struct arena *arena,
                           const char **out_name)
{
    struct text_writer out = {.arena = arena, .has_max_size = true,
                              .max_size = TYPE_NAME_BYTES_MAX};

    *out_name = NULL;
    if (!is_list_or_struct(&shape->root) || !write_shape_type(&out, &shape->root)) return SDB_OK;
    sdb__write_terminated(&out, "", 0);
    if (out.failed) return out.is_too_long ? SDB_OK : SDB_NOMEM;
    *out_name = (const char *)out.buffer.data;
    return SDB_OK;
}
