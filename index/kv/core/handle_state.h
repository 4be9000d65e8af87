/* SPDX-License-Identifier: Apache-2.0 */
/*
 * handle_state.h: memory that a higher layer keeps for each database handle, such as counters that
 * its connections share. The core allocates and frees it, and does not know its layout.
 */
#ifndef SDB_INDEX_KV_CORE_HANDLE_STATE_H
#define SDB_INDEX_KV_CORE_HANDLE_STATE_H

#include <sdb/db.h>

/* A constant, whose address identifies the state. */
struct handle_state_type {
    size_t size;
    /* Sets this layer's fields of sdb_stat. Any thread calls it. May be NULL. */
    void (*stat)(const void *state, sdb_stats *stats);
    /* Frees what the state refers to, when the handle is closed. May be NULL. */
    void (*done)(void *state, const sdb_allocator *allocator);
};

/*
 * Returns the handle's state of this type, which the first call allocates and zeroes. It is valid
 * until the handle is closed. Any thread may call it, so the state must be safe to share.
 */
SDB_MUST_USE sdb_status sdb__handle_state(sdb_db *db, const struct handle_state_type *type,
                                          void **out_state);
/* The same, but NULL if it has not been allocated. */
void *sdb__handle_state_find(sdb_db *db, const struct handle_state_type *type);
void sdb__handle_states_stat(sdb_db *db, sdb_stats *stats);
void sdb__handle_states_free(sdb_db *db);

#endif
