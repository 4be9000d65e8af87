/* SPDX-License-Identifier: Apache-2.0 */
/* cypher_growing.h: a list or string that grows at either end in amortized constant time. */
#ifndef SDB_SQL_MODELS_CYPHER_VALUE_CYPHER_GROWING_H
#define SDB_SQL_MODELS_CYPHER_VALUE_CYPHER_GROWING_H

#include "sql-lite-frontend/models/cypher/value/cypher_value.h"

/* The storage of one value. Set arena.allocator and zero the rest; free the arena at the end. */
struct cy_growing {
    struct arena arena;
    uint8_t *data;          /* NULL: the value has no free space around it */
    size_t first, capacity; /* in items of a list, or in bytes of a string */
    size_t bytes_end;       /* of the bytes of a list's items */
};

/* Replaces the stored value with a copy of *v, which must not borrow from it. */
SDB_MUST_USE sdb_status sdb__cy_growing_set(const struct cy_eval *e, struct cy_growing *g,
                                            struct value *v);
/*
 * Adds an item to the stored list, or a string to the stored string. *v is that value, and earlier
 * copies of it become invalid. `more` must not borrow from it. A list gets a new stamp.
 */
SDB_MUST_USE sdb_status sdb__cy_growing_add(const struct cy_eval *e, struct cy_growing *g,
                                            struct value *v, struct value more, bool at_front);

#endif
