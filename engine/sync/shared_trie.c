/* SPDX-License-Identifier: Apache-2.0 */
/*
 * shared_trie.c: a trie that is read while it changes (sdb/trie.h).
 *
 * Idea: nothing that a reader can reach is ever written. A change copies the way to its key, is
 *   made in the copies as in any trie, and becomes visible with the new root. The trie's allocator
 *   notes what the change makes and what it frees: one of the two is freed in the end.
 *
 *     old root ─► a ─► leaf 1         it succeeds: old root and a go when their readers have left
 *                  ╲                  it fails: new root, a' and leaf 2 go at once
 *     new root ─► a' ─► leaf 2
 *
 * Invariants: I1 changes are made under the lock; between them both lists are empty.
 * Costs: an epoch to read; a copy of each node on the way to change; 16 bytes more a node and key.
 * Source: path copying, Driscoll et al., Making data structures persistent, 1989. Optimistic lock
 *   coupling (Leis et al. 2016) would let writers work side by side, but walks could not rely on
 *   what they have passed. Not here: the trie (engine/base/trie.c), epochs (epoch.c).
 */
#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sdb/lock.h>

#include "engine/base/mem.h"
#include "engine/base/status.h"
#include "engine/base/trie.h"

enum { MADE, FREED, LISTS };

/* In front of all memory of the trie's. */
struct block {
    struct block *next[LISTS];
};

/* The trie at one time. */
struct edition {
    sdb_trie trie; /* first; with the caller's allocator, for searches that need memory */
    sdb_retired retired;
    struct block *freed; /* by the change that has replaced it; it is among them */
};

struct sdb_shared_trie {
    const sdb_allocator *allocator;
    sdb_epoch *epoch;
    struct edition *_Atomic current;
    pthread_mutex_t lock;
    sdb_allocator noting;
    struct block *lists[LISTS];
};

/* ---- memory ------------------------------------------------------------------------------- */

static void *resize_noting(void *context, void *memory, size_t size)
{
    sdb_shared_trie *s = context;
    int list = size ? MADE : FREED;
    struct block *block = size ? sdb__mem_alloc(s->allocator, sizeof *block + size)
                               : (struct block *)memory - 1;

    assert(!memory || !size); /* nothing of a trie grows in place */
    if (!block) return NULL;
    block->next[list] = s->lists[list];
    s->lists[list] = block;
    return size ? block + 1 : NULL;
}

static void free_blocks(const sdb_allocator *allocator, struct block *block, int list)
{
    for (struct block *next; block; block = next) {
        next = block->next[list];
        sdb__mem_free(allocator, block);
    }
}

static void free_edition(sdb_retired *retired)
{
    const struct edition *e = (void *)((char *)retired - offsetof(struct edition, retired));

    free_blocks(e->trie.allocator, e->freed, FREED);
}

/* ---- changes ------------------------------------------------------------------------------ */

/* Has readers find this from now on. */
static sdb_status publish(sdb_shared_trie *s, const sdb_trie *draft)
{
    struct edition *e = sdb__mem_alloc(&s->noting, sizeof *e), *old;

    if (!e) return SDB_NOMEM;
    *e = (struct edition){.trie = *draft, .retired.free = free_edition};
    e->trie.allocator = s->allocator;
    old = atomic_exchange(&s->current, e);
    s->lists[MADE] = NULL;
    if (!old) return SDB_OK;
    sdb__mem_free(&s->noting, old);
    old->freed = s->lists[FREED];
    sdb_epoch_retire(s->epoch, &old->retired);
    return SDB_OK;
}

static sdb_status set_locked(sdb_shared_trie *s, sdb_slice key, void *value, void **out_old)
{
    sdb_trie draft = atomic_load(&s->current)->trie;

    *out_old = sdb_trie_get(&draft, key);
    if (*out_old == value) return SDB_OK;
    draft.allocator = &s->noting;
    if (!sdb__trie_copy_way(&draft, key)) return SDB_NOMEM;
    if (value)
        TRY(sdb_trie_put(&draft, key, value, NULL));
    else
        (void)sdb_trie_del(&draft, key);
    return publish(s, &draft);
}

sdb_status sdb_shared_trie_set(sdb_shared_trie *s, sdb_slice key, void *value, void **out_old)
{
    sdb_status status;
    void *old;

    if (!s || (key.size && !key.data))
        return FAIL(SDB_INVALID, "sdb_shared_trie_set: the trie or the key is NULL");
    (void)pthread_mutex_lock(&s->lock);
    status = set_locked(s, key, value, &old);
    free_blocks(s->allocator, s->lists[MADE], MADE); /* what was not published */
    s->lists[MADE] = s->lists[FREED] = NULL;
    (void)pthread_mutex_unlock(&s->lock);
    if (status == SDB_OK && out_old) *out_old = old;
    return status;
}

/* ---- reading ------------------------------------------------------------------------------ */

const sdb_trie *sdb_shared_trie_enter(sdb_shared_trie *s, unsigned *out_visit)
{
    *out_visit = sdb_epoch_enter(s->epoch);
    return &atomic_load(&s->current)->trie;
}

void sdb_shared_trie_leave(sdb_shared_trie *s, unsigned visit)
{
    sdb_epoch_leave(s->epoch, visit);
}

void sdb_shared_trie_wait(sdb_shared_trie *s)
{
    sdb_epoch_wait(s->epoch);
}

/* ---- all of it ---------------------------------------------------------------------------- */

sdb_status sdb_shared_trie_new(const sdb_allocator *allocator, sdb_shared_trie **out_shared)
{
    sdb_shared_trie *s;
    sdb_status status;

    if (!out_shared) return FAIL(SDB_INVALID, "sdb_shared_trie_new: out_shared is NULL");
    if (!allocator) allocator = &sdb__mem_default;
    s = sdb__mem_zalloc(allocator, 1, sizeof *s);
    if (!s) return SDB_NOMEM;
    s->allocator = allocator;
    s->noting = (sdb_allocator){resize_noting, s};
    (void)pthread_mutex_init(&s->lock, NULL);
    status = sdb_epoch_new(allocator, &s->epoch);
    if (status == SDB_OK) status = publish(s, &(sdb_trie){0});
    if (status == SDB_OK)
        *out_shared = s;
    else
        sdb_shared_trie_free(s);
    return status;
}

void sdb_shared_trie_free(sdb_shared_trie *s)
{
    struct edition *e;

    if (!s) return;
    sdb_epoch_free(s->epoch);
    e = atomic_load(&s->current);
    if (e) {
        e->trie.allocator = &s->noting;
        sdb_trie_free(&e->trie);
    }
    free_blocks(s->allocator, s->lists[FREED], FREED);
    (void)pthread_mutex_destroy(&s->lock);
    sdb__mem_free(s->allocator, s);
}
