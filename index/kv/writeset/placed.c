/* SPDX-License-Identifier: Apache-2.0 */
/*
 * placed.c
 *
 * Idea: most keys differ in their first eight bytes. By these and the keyspace the list is parted,
 *   a byte at a time and where it is, until few are left to compare. Where many begin alike, the
 *   next eight bytes stand in for their heads meanwhile.
 * Invariants: I1 the order is total: no two operations are equal in it, so what qsort makes of them
 *   is the same everywhere.
 * Costs: 40 bytes an operation. Not here: applying (apply_sorted.c, recover_batch.c).
 * Source: McIlroy, Bostic, McIlroy 1993, Engineering Radix Sort: American flag sort.
 */
#include "index/kv/writeset/placed.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/inline.h"

enum { FEW = 16, BYTES = 12, LEVELS_MOST = 32 };

static int compare_placed(const void *left, const void *right)
{
    const struct placed *a = left, *b = right;
    int order;

    if (a->keyspace != b->keyspace) return a->keyspace < b->keyspace ? -1 : 1;
    if (a->head != b->head) return a->head < b->head ? -1 : 1;
    order = compare_bytes(a->key, a->key_size, b->key, b->key_size);
    if (order) return order;
    if (a->rank != b->rank) return a->rank < b->rank ? -1 : 1;
    return (a->at > b->at) - (a->at < b->at);
}

/* Byte number `place` of what is compared first: the keyspace has four, then the head eight. */
static inline uint8_t byte_at(const struct placed *p, unsigned place)
{
    return place < 4 ? (uint8_t)(p->keyspace >> (24 - 8 * place))
                     : (uint8_t)(p->head >> (88 - 8 * place));
}

/* The first byte in which not all are the same; BYTES: there is none. */
static unsigned differing_byte(const struct placed *placed, size_t count)
{
    uint32_t keyspace = 0;
    uint64_t head = 0;

    for (size_t i = 1; i < count; i++) {
        keyspace |= placed[i].keyspace ^ placed->keyspace;
        head |= placed[i].head ^ placed->head;
    }
    if (keyspace) return (unsigned)__builtin_clz(keyspace) / 8;
    return head ? 4 + (unsigned)__builtin_clzll(head) / 8 : BYTES;
}

static void insert_few(struct placed *placed, size_t count)
{
    for (size_t i = 1; i < count; i++) {
        struct placed p = placed[i];
        size_t to = i;

        for (; to && compare_placed(&p, &placed[to - 1]) < 0; to--) placed[to] = placed[to - 1];
        placed[to] = p;
    }
}

/* Orders them by one byte. Not inlined, to keep its arrays off the stack of the recursion. */
static APART void part(struct placed *placed, size_t count, unsigned place)
{
    uint32_t next[256], ends[256] = {0}, sum = 0;

    for (size_t i = 0; i < count; i++) ends[byte_at(&placed[i], place)]++;
    for (unsigned b = 0; b < 256; b++) {
        next[b] = sum;
        sum += ends[b];
        ends[b] = sum;
    }
    for (unsigned b = 0; b < 256; b++)
        while (next[b] < ends[b]) {
            struct placed p = placed[next[b]];

            for (uint8_t to; (to = byte_at(&p, place)) != b;) {
                struct placed there = placed[next[to]];

                placed[next[to]++] = p;
                p = there;
            }
            placed[next[b]++] = p;
        }
}

/*
 * Has the heads of keys that have `skip` bytes in common be their next ones. False: none has any.
 */
static bool take_heads(struct placed *placed, size_t count, size_t skip)
{
    bool has_more = false;

    for (struct placed *p = placed; p < placed + count; p++) {
        p->head = node_word_behind((struct bytes){p->key, p->key_size}, skip);
        has_more |= p->key_size > skip;
    }
    return has_more;
}

/* Goes down a level for each byte that differs. Heads are of what stands behind `skip` bytes. */
static void sort(struct placed *placed, size_t count, size_t skip, unsigned level)
{
    const uint64_t head = placed->head;
    unsigned place;

    if (count <= FEW) {
        insert_few(placed, count);
        return;
    }
    place = differing_byte(placed, count);
    if (level < LEVELS_MOST && place < BYTES) {
        part(placed, count, place);
        for (size_t from = 0, to = 0; from < count; from = to) {
            const uint8_t byte = byte_at(&placed[from], place);

            while (++to < count && byte_at(&placed[to], place) == byte) continue;
            if (to - from > 1) sort(placed + from, to - from, skip, level + 1);
        }
    } else if (level < LEVELS_MOST && take_heads(placed, count, skip + sizeof head)) {
        sort(placed, count, skip + sizeof head, level + 1);
    } else {
        qsort(placed, count, sizeof *placed, compare_placed);
    }
    for (size_t i = 0; place == BYTES && i < count; i++) placed[i].head = head;
}

void sdb__placed_sort(struct placed *placed, size_t count)
{
    size_t in_order = 1;

    while (in_order < count && compare_placed(&placed[in_order - 1], &placed[in_order]) < 0)
        in_order++;
    if (in_order < count) sort(placed, count, 0, 0);
}

bool sdb__placed_same_key(const struct placed *a, const struct placed *b)
{
    return a->keyspace == b->keyspace && a->head == b->head &&
           compare_bytes(a->key, a->key_size, b->key, b->key_size) == 0;
}
