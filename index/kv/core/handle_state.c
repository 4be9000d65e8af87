/* SPDX-License-Identifier: Apache-2.0 */
/* handle_state.c: see handle_state.h. The list only grows, so it needs no lock. */
#include "index/kv/core/handle_state.h"

#include "index/kv/core/database.h"

struct handle_state {
    struct handle_state *next;
    const struct handle_state_type *type;
    uint64_t data[];
};

sdb_status sdb__handle_state(sdb_db *db, const struct handle_state_type *type, void **out_state)
{
    struct handle_state *first = atomic_load(&db->states), *created = NULL;

    do {
        for (struct handle_state *state = first; state; state = state->next) {
            if (state->type != type) continue;
            sdb__mem_free(db->allocator, created);
            *out_state = state->data;
            return SDB_OK;
        }
        if (!created) created = sdb__mem_zalloc(db->allocator, 1, sizeof *created + type->size);
        if (!created) return SDB_NOMEM;
        created->next = first;
        created->type = type;
    } while (!atomic_compare_exchange_strong(&db->states, &first, created));
    *out_state = created->data;
    return SDB_OK;
}

void *sdb__handle_state_find(sdb_db *db, const struct handle_state_type *type)
{
    for (struct handle_state *state = atomic_load(&db->states); state; state = state->next)
        if (state->type == type) return state->data;
    return NULL;
}

void sdb__handle_states_stat(sdb_db *db, sdb_stats *stats)
{
    for (const struct handle_state *state = atomic_load(&db->states); state; state = state->next)
        if (state->type->stat) state->type->stat(state->data, stats);
}

void sdb__handle_states_free(sdb_db *db)
{
    for (struct handle_state *state = atomic_load(&db->states), *next; state; state = next) {
        next = state->next;
        if (state->type->done) state->type->done(state->data, db->allocator);
        sdb__mem_free(db->allocator, state);
    }
}
