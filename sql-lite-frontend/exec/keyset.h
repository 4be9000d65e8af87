/* SPDX-License-Identifier: Apache-2.0 */
/*
 * keyset.h: keys that operators keep in memory, each with a number: 0, 1, 2 … in the order in which
 * they came.
 *
 * Idea: open addressing. A key of up to eight bytes, as most whole numbers are, lies in its slot:
 *   one look at memory finds it. Of others the slot has a digest, and they are looked at if it is
 *   the same.
 * Costs: 24 bytes a key and 16 a slot, of which up to three quarters are in use; what longer keys
 *   have. It counts towards the statement's memory.
 */
#ifndef SDB_SQL_KEYSET_H
#define SDB_SQL_KEYSET_H

#include "sql-lite-frontend/expr/code.h"

struct keyset {
    struct arena arena;
    struct key {
        uint64_t head;       /* its first bytes, as a number that has their order */
        const uint8_t *data; /* NULL: it has no more */
        uint32_t size;
    } *keys;
    size_t count, capacity;
    struct key_slot {
        uint64_t word;   /* the head; of a longer key its digest */
        uint32_t number; /* + 1; 0: it is free */
        uint32_t size;
    } *slots;
    size_t slot_count;
    uint64_t counted;
};

void sdb__keyset_init(struct keyset *set, struct run *run);
/* The number of a key; SIZE_MAX: it is not there. */
size_t sdb__keyset_find(const struct keyset *set, const void *data, size_t size);
/* The number of a key, entered if need be: *out_new. */
SDB_MUST_USE sdb_status sdb__keyset_add(struct keyset *set, struct run *run, const void *data,
                                        size_t size, size_t *out_number, bool *out_new);
/* Key `number`. Borrowed; of a short one `room` has the bytes. */
sdb_slice sdb__keyset_key(const struct keyset *set, size_t number, uint8_t room[8]);
void sdb__keyset_done(struct keyset *set, struct run *run);
/* The numbers of all keys in the keys' order. Owned: sdb__mem_free. */
SDB_MUST_USE sdb_status sdb__keyset_order(const struct keyset *set, const sdb_allocator *allocator,
                                          uint32_t **out);

#endif
