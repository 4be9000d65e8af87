/* SPDX-License-Identifier: Apache-2.0 */
/* writeindex.c */
#include "index/kv/writeset/writeindex.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/status.h"

enum { BUCKETS_FIRST = 64, BUCKETS_KEPT = 1024 };
/* Here the table grows fourfold: rehashing misses the CPU's cache, and spare buckets cost 1 MB. */
enum { FOURFOLD_FROM = 16 * 1024, FOURFOLD_TO = 64 * 1024 };
enum { AHEAD = 16 }; /* buckets, whose entries are asked for before they are moved */

struct write_entry *sdb__write_chain_find(struct write_entry *first, uint32_t keyspace,
                                          struct bytes key, uint32_t hash)
{
    struct write_entry *e = first;

    while (e && (e->hash != hash || !write_entry_is_for(e, keyspace, key))) e = e->chain;
    return e;
}

/* The head of the hash's chain, or NULL if the bucket's filter excludes it. */
static struct write_entry *first_candidate(const struct write_index *index, uint32_t hash)
{
    const size_t place = hash & (index->capacity - 1);

    return index->marks[place] & write_bucket_mark(hash) ? index->buckets[place] : NULL;
}

void sdb__write_index_expect(const struct write_index *index, const uint32_t *hashes,
                             unsigned count)
{
    const size_t mask = index->capacity - 1;

    if (index->capacity <= BUCKETS_KEPT) return; /* it is near */
    for (unsigned i = 0; i < count; i++) {
        __builtin_prefetch(&index->buckets[hashes[i] & mask]);
        __builtin_prefetch(&index->marks[hashes[i] & mask]);
    }
    for (unsigned i = 0; i < count; i++) __builtin_prefetch(first_candidate(index, hashes[i]));
    for (unsigned i = 0; i < count; i++) {
        const struct write_entry *e = first_candidate(index, hashes[i]);

        if (e) __builtin_prefetch(e->hash == hashes[i] ? (const void *)e->link.at : e->chain);
    }
}

static void link_entry(struct write_index *index, struct write_entry *entry)
{
    const size_t place = entry->hash & (index->capacity - 1);

    entry->chain = index->buckets[place];
    index->buckets[place] = entry;
    index->marks[place] |= write_bucket_mark(entry->hash);
}

sdb_status sdb__write_index_grow(struct write_index *index, const sdb_allocator *a)
{
    struct write_index grown = *index;

    grown.capacity = index->capacity ? 2 * index->capacity : BUCKETS_FIRST;
    if (index->capacity >= FOURFOLD_FROM && index->capacity <= FOURFOLD_TO) grown.capacity *= 2;
    grown.buckets = sdb__mem_zalloc(a, grown.capacity, BUCKET_BYTES);
    if (!grown.buckets) return SDB_NOMEM;
    grown.marks = (uint8_t *)(grown.buckets + grown.capacity);
    for (size_t i = 0; i < index->capacity; i++) {
        const struct write_entry *soon = index->buckets[(i + AHEAD) & (index->capacity - 1)];

        __builtin_prefetch(index->buckets[(i + 2 * AHEAD) & (index->capacity - 1)]);
        if (soon) __builtin_prefetch(soon->chain);
        for (struct write_entry *e = index->buckets[i], *next; e; e = next) {
            next = e->chain;
            link_entry(&grown, e);
        }
    }
    sdb__mem_free(a, index->buckets);
    *index = grown;
    return SDB_OK;
}

void sdb__write_index_add(struct write_index *index, struct write_entry *entry, uint32_t keyspace,
                          struct bytes key, uint32_t hash)
{
    entry->key = key.data;
    entry->key_size = (uint32_t)key.size;
    entry->keyspace = keyspace;
    entry->hash = hash;
    entry->node = NULL;
    entry->removed = entry->is_visited = false;
    entry->later = index->fresh[keyspace % WRITE_GROUPS];
    index->fresh[keyspace % WRITE_GROUPS] = entry;
    write_index_note(index, keyspace);
    link_entry(index, entry);
    index->count++;
}

void sdb__write_index_remove(struct write_index *index, struct write_entry *entry)
{
    struct write_entry **at = &index->buckets[entry->hash & (index->capacity - 1)];

    while (*at != entry) at = &(*at)->chain;
    *at = entry->chain;
    index->count--;
    entry->removed = true;
    if (entry->node) sdb__skip_remove(&index->list, entry->node);
}

void sdb__write_index_restore(struct write_index *index, struct write_entry *entry)
{
    entry->removed = false;
    link_entry(index, entry);
    index->count++;
    (void)sdb__skip_insert(&index->list, entry->node);
}

/* ---- order -------------------------------------------------------------------------------- */

static int compare_entries(const void *a, const void *b)
{
    const struct skip_node *x = *(struct skip_node *const *)a, *y = *(struct skip_node *const *)b;

    if (x->group != y->group) return x->group < y->group ? -1 : 1;
    if (x->head != y->head) return x->head < y->head ? -1 : 1;
    return compare_bytes(x->key, x->key_size, y->key, y->key_size);
}

/* Makes the node by which the list will have an entry. */
static struct skip_node *new_node(struct write_index *index, struct arena *arena,
                                  struct write_entry *entry)
{
    unsigned height = sdb__skip_height(&index->list);
    struct skip_node *node = sdb__arena_alloc(arena, skip_node_size(height) + sizeof entry);

    if (!node) return NULL;
    node->levels = height;
    sdb__skip_name(node, entry->keyspace, entry->key, entry->key_size);
    *(struct write_entry **)(void *)((char *)node + skip_node_size(height)) = entry;
    return node;
}

/* Links many nodes in their order, so that each is found near the one before it. */
static sdb_status link_all(struct write_index *index, struct write_entry *fresh,
                           const sdb_allocator *a, struct arena *arena)
{
    struct skip_node **nodes;
    struct skip_path path;
    size_t count = 0;
    bool is_sorted = true;

    for (const struct write_entry *e = fresh; e; e = e->later) count += !e->removed;
    nodes = sdb__mem_alloc(a, count * sizeof(struct skip_node *));
    if (!nodes) return SDB_NOMEM;
    for (size_t i = count; i; fresh = fresh->later) { /* the newest comes first */
        if (fresh->removed) continue;
        nodes[--i] = new_node(index, arena, fresh);
        if (!nodes[i]) {
            sdb__mem_free(a, nodes);
            return SDB_NOMEM;
        }
        is_sorted = is_sorted && (i + 1 == count || compare_entries(&nodes[i], &nodes[i + 1]) < 0);
    }
    if (!is_sorted) qsort(nodes, count, sizeof(struct skip_node *), compare_entries);
    for (size_t i = 0; i < count; i++) {
        struct skip_node *node = nodes[i], *next = i ? skip_next(nodes[i - 1]) : NULL;

        /* The path to the previous node also leads here, unless an older node lies between. */
        if (!i || (next && compare_entries(&next, &node) < 0))
            (void)sdb__skip_find_path(&index->list, node->group, node->key, node->key_size, &path);
        write_entry_of(node)->node = node;
        (void)sdb__skip_insert_at(&index->list, node, &path);
    }
    sdb__mem_free(a, nodes);
    return SDB_OK;
}

sdb_status sdb__write_index_order(struct write_index *index, uint32_t keyspace,
                                  const sdb_allocator *a, struct arena *arena)
{
    struct write_entry **fresh = &index->fresh[keyspace % WRITE_GROUPS];

    if (!*fresh) return SDB_OK;
    if ((*fresh)->later) {
        TRY(link_all(index, *fresh, a, arena));
    } else if (!(*fresh)->removed) {
        struct skip_node *node = new_node(index, arena, *fresh);

        if (!node) return SDB_NOMEM;
        (*fresh)->node = node;
        (void)sdb__skip_insert(&index->list, node);
    }
    *fresh = NULL;
    return SDB_OK;
}

void sdb__write_index_empty(struct write_index *index, const sdb_allocator *a)
{
    struct write_index empty = {.buckets = index->buckets, .marks = index->marks,
                                .capacity = index->capacity,
                                .list = {.random = index->list.random}};

    if (index->capacity > BUCKETS_KEPT) {
        sdb__mem_free(a, index->buckets);
        empty.buckets = NULL;
        empty.marks = NULL;
        empty.capacity = 0;
    } else if (index->buckets && index->keyspaces) {
        memset(index->buckets, 0, index->capacity * BUCKET_BYTES);
    }
    *index = empty;
}
