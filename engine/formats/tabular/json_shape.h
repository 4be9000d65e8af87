/* SPDX-License-Identifier: Apache-2.0 */
/*
 * json_shape.h: infers a list or struct type from JSON arrays and objects.
 *
 * A shape is a tree that records which kinds of value occur at each path. It only grows, so a value
 * that fits a shape also fits each later state of it.
 */
#ifndef SDB_ENGINE_FORMATS_TABULAR_JSON_SHAPE_H
#define SDB_ENGINE_FORMATS_TABULAR_JSON_SHAPE_H

#include "engine/base/mem.h"
#include "engine/text/text_cell.h"

/* Beyond these limits, a member has the type JSON. */
enum { SHAPE_DEPTH_MAX = 32, SHAPE_FIELDS_MAX = 200, SHAPE_NODES_MAX = 4096 };

struct shape_node {
    const char *name; /* of a field */
    size_t name_size;
    struct shape_node *children, *next; /* the element of a list, or the fields of a struct */
    unsigned kinds;
    unsigned field_count;
    bool is_varied; /* some of its objects lack a field that another has */
};

/* Zero it. Its nodes are in the arena that sdb__shape_add is given. */
struct json_shape {
    struct shape_node root;
    unsigned node_count;
};

/*
 * Adds an array or object. Returns SDB_OK if it already fits, and SDB_END if the shape has grown.
 * With a NULL arena, the shape is only read, and SDB_END says that it would have to grow.
 */
SDB_MUST_USE sdb_status sdb__shape_add(struct json_shape *shape, struct arena *arena,
                                       const struct text_cell *cell);
/* The SQL type, such as STRUCT("a" INTEGER[]). *out_name is NULL if the values must stay JSON. */
SDB_MUST_USE sdb_status sdb__shape_type(const struct json_shape *shape, struct arena *arena,
                                        const char **out_name);
/* Whether a struct of that type has a field that some objects lack. */
bool sdb__shape_varies(const struct json_shape *shape);
/* Whether some member has only integers, of which a REAL would round one. */
bool sdb__shape_has_wide_integer(const struct json_shape *shape);
/* Whether some member has values of different kinds, such as numbers and strings. */
bool sdb__shape_is_mixed(const struct json_shape *shape);

#endif
