/* SPDX-License-Identifier: Apache-2.0 */
/*
 * skipmap.c: a skip list as programs have it, with memory for its entries (sdb/skiplist.h).
 *
 * Idea: entries are cut from chunks, which all threads share: one atomic addition finds a place.
 *   Who finds a chunk full puts another in front; of several who do at once one wins, and the
 *   others take theirs back.
 *
 *     entry  │ node, its links │ value's size │ value, up to a multiple of 8 │ key │
 *
 *   Those of more than two lanes, a sixteenth, have chunks of their own: most steps of a search are
 *   among them, and so in few pages.
 * Costs: beside key and value 51 bytes an entry on average; an entry of more than a KiB has a chunk
 *   for itself. Not here: the list (skiplist.c).
 */
#include <sdb/skiplist.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/mem.h"
#include "engine/base/skiplist.h"
#include "engine/base/status.h"

enum { CHUNK_FIRST = 4096, CHUNK_MOST = 16 << 20, LARGE = CHUNK_FIRST / 4, ALIGN = 8 };
enum { TALL = 3 };

struct chunk {
    struct chunk *next;
    size_t capacity;
    _Atomic size_t used; /* above capacity: somebody found no room */
    _Alignas(ALIGN) uint8_t data[];
};

struct sdb_skiplist {
    const sdb_allocator *allocator;
    struct skiplist list;
    struct chunk *_Atomic chunks; /* the first one is cut from */
    struct chunk *_Atomic tall;   /* the same, for entries of TALL lanes or more */
    struct chunk *_Atomic large;  /* of one entry each */
    _Atomic uint64_t bytes;
};

/* Behind the node and its links. */
struct value {
    size_t size;
    uint8_t data[];
};

static struct value *value_of(const struct skip_node *node)
{
    return (struct value *)((uintptr_t)node + skip_node_size(node->levels));
}

static sdb_skiplist_entry *entry_of(struct skip_node *node)
{
    return (sdb_skiplist_entry *)(void *)node;
}

static const struct skip_node *node_of(const sdb_skiplist_entry *entry)
{
    return (const struct skip_node *)(const void *)entry;
}

/* ---- memory ------------------------------------------------------------------------------- */

static struct chunk *make_chunk(const sdb_skiplist *l, size_t capacity, size_t used)
{
    struct chunk *chunk = sdb__mem_alloc(l->allocator, sizeof *chunk + capacity);

    if (!chunk) return NULL;
    chunk->capacity = capacity;
    atomic_store_explicit(&chunk->used, used, memory_order_relaxed);
    return chunk;
}

/* Puts a chunk in front of *next; or false, and *next is the one that has come before it. */
static bool push(sdb_skiplist *l, struct chunk *_Atomic *first, struct chunk **next,
                 struct chunk *chunk)
{
    chunk->next = *next;
    if (!atomic_compare_exchange_strong(first, next, chunk)) return false;
    atomic_fetch_add_explicit(&l->bytes, sizeof *chunk + chunk->capacity, memory_order_relaxed);
    return true;
}

static void *take_large(sdb_skiplist *l, size_t size)
{
    struct chunk *next = atomic_load(&l->large), *chunk = make_chunk(l, size, size);

    if (!chunk) return NULL;
    while (!push(l, &l->large, &next, chunk));
    return chunk->data;
}

/* `size` bytes, a multiple of ALIGN, for as long as the list lasts; or NULL. */
static void *take(sdb_skiplist *l, struct chunk *_Atomic *first, size_t size)
{
    struct chunk *chunk = atomic_load(first), *another;

    if (size > LARGE) return take_large(l, size);
    for (;;) {
        size_t capacity = CHUNK_FIRST;

        if (chunk) {
            size_t at = atomic_fetch_add_explicit(&chunk->used, size, memory_order_relaxed);

            if (at + size <= chunk->capacity) return chunk->data + at;
            capacity = chunk->capacity < CHUNK_MOST ? 2 * chunk->capacity : CHUNK_MOST;
        }
        another = make_chunk(l, capacity, size);
        if (!another || push(l, first, &chunk, another)) return another ? another->data : NULL;
        sdb__mem_free(l->allocator, another);
    }
}

static void free_chunks(const sdb_skiplist *l, struct chunk *chunk)
{
    while (chunk) {
        struct chunk *next = chunk->next;

        sdb__mem_free(l->allocator, chunk);
        chunk = next;
    }
}

sdb_status sdb_skiplist_new(const sdb_allocator *allocator, sdb_skiplist **out_list)
{
    sdb_skiplist *l;

    if (!out_list) return FAIL(SDB_INVALID, "sdb_skiplist_new: out_list is NULL");
    if (!allocator) allocator = &sdb__mem_default;
    l = sdb__mem_zalloc(allocator, 1, sizeof *l);
    if (!l) return SDB_NOMEM;
    l->allocator = allocator;
    atomic_init(&l->list.random, sdb__random_seed());
    atomic_init(&l->bytes, sizeof *l);
    *out_list = l;
    return SDB_OK;
}

void sdb_skiplist_free(sdb_skiplist *l)
{
    if (!l) return;
    free_chunks(l, atomic_load(&l->chunks));
    free_chunks(l, atomic_load(&l->tall));
    free_chunks(l, atomic_load(&l->large));
    sdb__mem_free(l->allocator, l);
}

uint64_t sdb_skiplist_count(const sdb_skiplist *l)
{
    return atomic_load_explicit(&l->list.count, memory_order_relaxed);
}

uint64_t sdb_skiplist_bytes(const sdb_skiplist *l)
{
    return atomic_load_explicit(&l->bytes, memory_order_relaxed);
}

/* ---- entries ------------------------------------------------------------------------------ */

/* An entry that is not linked yet; NULL: no memory. */
static struct skip_node *make_node(sdb_skiplist *l, sdb_slice key, sdb_slice value)
{
    unsigned height = sdb__skip_height(&l->list);
    size_t head = skip_node_size(height) + sizeof(struct value), room;
    struct skip_node *node;
    struct value *v;

    if (__builtin_add_overflow(value.size, ALIGN - 1, &room) ||
        __builtin_add_overflow(room & ~(size_t)(ALIGN - 1), key.size, &room) ||
        room > SIZE_MAX / 2) {
        (void)FAIL(SDB_NOMEM, "skip list entry is too large: key of %zu bytes, value of %zu bytes",
                   key.size, value.size);
        return NULL;
    }
    node = take(l, height < TALL ? &l->chunks : &l->tall,
                (head + room + ALIGN - 1) & ~(size_t)(ALIGN - 1));
    if (!node) return NULL;
    node->levels = height;
    v = value_of(node);
    v->size = value.size;
    if (value.data) memcpy(v->data, value.data, value.size);
    else memset(v->data, 0, value.size);
    room -= key.size;
    if (key.size) memcpy(v->data + room, key.data, key.size);
    sdb__skip_name(node, 0, v->data + room, key.size);
    return node;
}

sdb_status sdb_skiplist_add(sdb_skiplist *l, sdb_slice key, sdb_slice value,
                            sdb_skiplist_entry **out_entry)
{
    struct skip_node *node, *there;
    struct skip_path path;

    if (!l || (!key.data && key.size))
        return FAIL(SDB_INVALID, "sdb_skiplist_add: the list or the key is NULL");
    there = sdb__skip_find_path(&l->list, 0, key.data, key.size, &path);
    node = there ? NULL : make_node(l, key, value);
    if (!there && !node) return SDB_NOMEM;
    if (node) there = sdb__skip_insert_at(&l->list, node, &path);
    if (out_entry) *out_entry = entry_of(there);
    return there == node ? SDB_OK : SDB_EXISTS;
}

sdb_skiplist_entry *sdb_skiplist_find(const sdb_skiplist *l, sdb_slice key)
{
    return entry_of(sdb__skip_find(&l->list, 0, key.data, key.size));
}

sdb_skiplist_entry *sdb_skiplist_seek(const sdb_skiplist *l, sdb_slice key)
{
    return entry_of(sdb__skip_seek(&l->list, 0, key.data, key.size));
}

sdb_skiplist_entry *sdb_skiplist_before(const sdb_skiplist *l, sdb_slice key)
{
    return entry_of(sdb__skip_seek_before(&l->list, 0, key.data, key.size));
}

sdb_skiplist_entry *sdb_skiplist_last(const sdb_skiplist *l)
{
    return entry_of(sdb__skip_seek_before(&l->list, 1, NULL, 0));
}

sdb_skiplist_entry *sdb_skiplist_next(const sdb_skiplist_entry *entry)
{
    return entry_of(skip_next(node_of(entry)));
}

sdb_slice sdb_skiplist_key(const sdb_skiplist_entry *entry)
{
    return (sdb_slice){node_of(entry)->key, node_of(entry)->key_size};
}

sdb_slice sdb_skiplist_value(const sdb_skiplist_entry *entry)
{
    const struct value *v = value_of(node_of(entry));

    return (sdb_slice){v->data, v->size};
}
