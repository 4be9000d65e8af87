/* SPDX-License-Identifier: Apache-2.0 */
/* writeset_inner.h: what adding operations (writeset.c) and rolling them back have in common. */
#ifndef SDB_INDEX_KV_WRITESET_INNER_H
#define SDB_INDEX_KV_WRITESET_INNER_H

#include "index/kv/writeset/writeset.h"

static inline void free_chunks(struct write_set *w, struct write_chunk *chunk)
{
    while (chunk) {
        struct write_chunk *next = chunk->next;

        w->chunk_bytes -= chunk->capacity;
        sdb__mem_free(w->allocator, chunk);
        w->chunks--;
        chunk = next;
    }
}

/* Marks all that a link leads to as superseded, or not. */
static inline void set_superseded(const struct write_link *link, bool superseded)
{
    for (; link; link = link->before)
        *link->at = (uint8_t)(superseded ? *link->at | OP_SUPERSEDED : *link->at & ~OP_SUPERSEDED);
}

/* Savepoints that have no more than `count` operations before them: all of these are indexed. */
static inline void know_marks(struct write_set *w, size_t count)
{
    while (w->marks_known < w->mark_count && w->marks[w->marks_known].count <= count)
        w->marks[w->marks_known++].undo_count = w->undo_count;
}

#endif
