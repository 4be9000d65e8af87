/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sortkeys.h: rows as ORDER BY compares them: each by bytes that memcmp orders (ordered.h), made
 * once; rows that are equal stay as they came. Sorted all at once, or kept as a heap.
 */
#ifndef SDB_SQL_SORTKEYS_H
#define SDB_SQL_SORTKEYS_H

#include "sql-lite-frontend/exec/spool.h"

struct sort_key {
    const uint8_t *data;
    uint32_t size, row;
};

struct sort_keys {
    const struct order *orders;
    unsigned order_count;
    struct arena texts;
    struct sort_key *keys;
    size_t count, capacity;
    struct buffer made;     /* by sdb__sort_make */
    struct sort_key held;
    uint64_t counted;       /* bytes told to the run */
};

void sdb__sort_init(struct sort_keys *s, struct run *run, const struct order *orders,
                    unsigned count);
void sdb__sort_done(struct sort_keys *s, struct run *run);

/* Makes the key of a row of a batch. */
SDB_MUST_USE sdb_status sdb__sort_make(struct sort_keys *s, struct run *run,
                                       const struct binding *bindings, unsigned row);
/* The same by the first `terms` of the order alone: what that key begins with. */
SDB_MUST_USE sdb_status sdb__sort_make_first(struct sort_keys *s, struct run *run,
                                             const struct binding *bindings, unsigned row,
                                             unsigned terms);
/* The whole key, behind what `made` has. */
SDB_MUST_USE sdb_status sdb__sort_append(struct sort_keys *s, struct run *run,
                                         const struct binding *bindings, unsigned row);
/* Adds it, as that of row number `number`. */
SDB_MUST_USE sdb_status sdb__sort_add(struct sort_keys *s, struct run *run, uint32_t number);

void sdb__sort_all(struct sort_keys *s);
/* Puts the rows whose keys it has into the file, and leaves both empty. */
SDB_MUST_USE sdb_status sdb__sort_spill(struct sort_keys *s, struct run *run, struct rowset *rows,
                                        struct spool *to);
/* Adds the one that was made to a heap. */
SDB_MUST_USE sdb_status sdb__sort_push(struct sort_keys *s, struct run *run, uint32_t number);
/* Takes the one at place 0 out of a heap, which is not empty: the number of its row. */
uint32_t sdb__sort_pop(struct sort_keys *s);

#endif
