/* SPDX-License-Identifier: Apache-2.0 */
/* value_interner.h: numbers distinct values from 0, so that they can serve as a dictionary. */
#ifndef SDB_ENGINE_BATCH_VALUE_INTERNER_H
#define SDB_ENGINE_BATCH_VALUE_INTERNER_H

#include "engine/batch/vector.h"

/* Zero-initialize it, and set the allocator of `texts` to a memory pool, which frees it. */
struct value_interner {
    struct value *entries; /* they may move when one is added */
    uint32_t *slots;       /* twice the capacity; 1 + the number of an entry, or 0 */
    uint32_t count, capacity;
    struct arena texts;
};

/* Finds the entry with the same type and bytes, or adds a copy. Fails only with SDB_NOMEM. */
SDB_MUST_USE sdb_status sdb__value_intern(struct value_interner *interner, const struct value *v,
                                          uint32_t *out_number);
void sdb__value_interner_clear(struct value_interner *interner);

#endif
