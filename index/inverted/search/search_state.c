/* SPDX-License-Identifier: Apache-2.0 */
/* search_state.c: the memory budget of a search, and polling for cancellation. */
#include "index/inverted/search/search_state.h"
#include "engine/base/status.h"

enum { POLL_BYTES = 256 * 1024 }; /* growth that is reported at once */

bool sdb__search_poll(struct search_state *state)
{
    state->work = 0;
    state->polled_memory = state->memory;
    if (state->status != SDB_OK || !state->options.poll) return state->status == SDB_OK;
    return search_check(state, state->options.poll(state->options.context, state->memory));
}

bool sdb__search_charge(struct search_state *state, size_t count, size_t size)
{
    size_t bytes;

    if (state->status != SDB_OK) return false;
    if (__builtin_mul_overflow(count, size, &bytes) ||
        bytes > state->options.memory_max - state->memory)
        return search_check(state, FAIL(SDB_LIMIT,
                                        "the full-text query exceeds its memory limit of %zu bytes",
                                        state->options.memory_max));
    state->memory += bytes;
    return state->memory < state->polled_memory + POLL_BYTES || sdb__search_poll(state);
}

static bool out_of_memory(struct search_state *state)
{
    return search_check(state, FAIL(SDB_NOMEM, "out of memory in a full-text query"));
}

void *sdb__search_keep(struct search_state *state, size_t count, size_t size)
{
    void *memory;

    if (!count) count = 1;
    if (!sdb__search_charge(state, count, size)) return NULL;
    memory = sdb__arena_alloc(&state->arena, count * size);
    if (memory) return memset(memory, 0, count * size);
    (void)out_of_memory(state);
    return NULL;
}

bool sdb__search_grow(struct search_state *state, void *array_pointer, size_t *capacity,
                      size_t need, size_t size)
{
    size_t wanted = need > 2 * *capacity ? need : 2 * *capacity;
    void *array;

    if (!sdb__search_charge(state, wanted - *capacity, size)) return false;
    memcpy(&array, array_pointer, sizeof array);
    array = sdb__mem_resize(state->options.allocator, array, wanted * size);
    if (!array) return out_of_memory(state);
    memcpy(array_pointer, &array, sizeof array);
    *capacity = wanted;
    return true;
}

void sdb__search_free(struct search_state *state, void *array, size_t capacity, size_t size)
{
    if (!array) return;
    sdb__mem_free(state->options.allocator, array);
    state->memory -= capacity * size;
}
