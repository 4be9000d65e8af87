/* SPDX-License-Identifier: Apache-2.0 */
/*
 * site_table.h: counts the visits to places in the code.
 *
 * No choice depends on the value of a key, so a run stays the same when an edit only moves code.
 */
#ifndef SDB_TESTS_ENGINE_SIM_KERNEL_SITE_TABLE_H
#define SDB_TESTS_ENGINE_SIM_KERNEL_SITE_TABLE_H

#include "tests/engine/sim/sim.h"

enum { SITE_BITS = 16, SITES_MAX = 1 << SITE_BITS };

struct site {
    uint64_t key;
    int32_t until_choice;
    uint32_t visits;
    bool is_focus;
};

/* The sites are dense, so that few cache lines and pages hold those in use. */
struct site_table {
    uint16_t slots[SITES_MAX]; /* a hash table of indexes of `sites`; 0: empty */
    struct site sites[SITES_MAX];
    unsigned count;
};

/* Adds the site if it is new. The key is not 0. */
static inline struct site *site_find(struct site_table *table, uint64_t key)
{
    for (uint64_t at = key * UINT64_C(0x9e3779b97f4a7c15) >> (64 - SITE_BITS);; at++) {
        uint16_t *const slot = &table->slots[at % SITES_MAX];

        if (!*slot) {
            if (++table->count == SITES_MAX) sim_fail("the table of sites is full");
            *slot = (uint16_t)table->count;
            table->sites[*slot].key = key;
        }
        if (table->sites[*slot].key == key) return &table->sites[*slot];
    }
}

#endif
