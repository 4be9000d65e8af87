/* SPDX-License-Identifier: Apache-2.0 */
/*
 * sdb/heap.h: the first of many, at any time: deadlines, priorities, the best hundred. Works
 * without a database.
 *
 *     heap     an array: the quickest; O(log n) to put, take and move; 16 bytes a thing
 *     minmax   the same with the last at hand, too: a bounded queue that drops its worst
 *     pairing  made of nodes within your things, so nothing can fail; O(1) to put, and to join two
 *
 * Things have a rank; the lowest is the first, and of equal ones any. To have the highest first,
 * put UINT64_MAX - rank. Things are pointers of yours, never NULL.
 *
 * Threads: not locked. Any number may look, or one may change.
 */
#ifndef SDB_HEAP_H
#define SDB_HEAP_H

#include <sdb/db.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sdb_heap sdb_heap;

/*
 * If things change their rank, or leave before their turn, each has a member of type size_t where
 * the heap notes its place: `place_offset` is offsetof(struct yours, member). SDB_HEAP_NO_PLACE:
 * they do not. *out_heap is owned: sdb_heap_free.
 */
#define SDB_HEAP_NO_PLACE SIZE_MAX
SDB_API SDB_MUST_USE sdb_status sdb_heap_new(const sdb_allocator *allocator, size_t place_offset,
                                             sdb_heap **out_heap);
SDB_API void sdb_heap_free(sdb_heap *heap); /* NULL is allowed; things are left alone */

SDB_API size_t sdb_heap_count(const sdb_heap *heap);

SDB_API SDB_MUST_USE sdb_status sdb_heap_put(sdb_heap *heap, uint64_t rank, void *thing);
/* Puts `count` things, with their ranks: all or none. O(n) of all that it has then. */
SDB_API SDB_MUST_USE sdb_status sdb_heap_put_all(sdb_heap *heap, const uint64_t *ranks,
                                                 void *const *things, size_t count);
/* The first, which stays; NULL: there is none. *out_rank (NULL is allowed): its rank. */
SDB_API void *sdb_heap_first(const sdb_heap *heap, uint64_t *out_rank);
/* The same, and takes it out. */
SDB_API void *sdb_heap_take(sdb_heap *heap, uint64_t *out_rank);
/*
 * Takes the first out and puts another, in one step. So a heap keeps the best of many: whoever
 * ranks above its first takes that one's place. NULL: it was empty, and is.
 */
SDB_API void *sdb_heap_replace(sdb_heap *heap, uint64_t rank, void *thing);

/* Gives the thing at a place, which it has noted, another rank; or takes it out. */
SDB_API void sdb_heap_move(sdb_heap *heap, size_t place, uint64_t rank);
SDB_API void *sdb_heap_remove(sdb_heap *heap, size_t place);

/* ---- with two ends -------------------------------------------------------------------------- */

typedef struct sdb_minmax sdb_minmax;

typedef enum sdb_minmax_end { SDB_MINMAX_LOWEST = 0, SDB_MINMAX_HIGHEST } sdb_minmax_end;

/* *out_heap is owned: sdb_minmax_free. */
SDB_API SDB_MUST_USE sdb_status sdb_minmax_new(const sdb_allocator *allocator,
                                               sdb_minmax **out_heap);
SDB_API void sdb_minmax_free(sdb_minmax *heap); /* NULL is allowed; things are left alone */
SDB_API size_t sdb_minmax_count(const sdb_minmax *heap);

SDB_API SDB_MUST_USE sdb_status sdb_minmax_put(sdb_minmax *heap, uint64_t rank, void *thing);
/* As sdb_heap_first and sdb_heap_take, from either end. */
SDB_API void *sdb_minmax_first(const sdb_minmax *heap, sdb_minmax_end end, uint64_t *out_rank);
SDB_API void *sdb_minmax_take(sdb_minmax *heap, sdb_minmax_end end, uint64_t *out_rank);

/* ---- without memory of its own -------------------------------------------------------------- */

/* A member of a thing; borrowed while that is in a heap. `rank` may be read. */
typedef struct sdb_pairing_node {
    uint64_t rank;
    struct sdb_pairing_node *child, *next, *before; /* the library's */
} sdb_pairing_node;

/* Begin with zeros; there is nothing to free. `first` may be read; NULL: it is empty. */
typedef struct sdb_pairing {
    sdb_pairing_node *first;
} sdb_pairing;

SDB_API void sdb_pairing_put(sdb_pairing *heap, sdb_pairing_node *node, uint64_t rank);
/* Takes a node out: the first, or any. O(log n) as a mean; a single call may take O(n). */
SDB_API void sdb_pairing_remove(sdb_pairing *heap, sdb_pairing_node *node);
/* Gives it another rank: a lower one at once, a higher one by taking it out first. */
SDB_API void sdb_pairing_move(sdb_pairing *heap, sdb_pairing_node *node, uint64_t rank);
/* Takes over all that another heap has. */
SDB_API void sdb_pairing_join(sdb_pairing *heap, sdb_pairing *other);

#ifdef __cplusplus
}
#endif
#endif
